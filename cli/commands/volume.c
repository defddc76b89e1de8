/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The `holdfast volume` commands. Long operations run as jobs, which --wait follows. */

#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/operation.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/*
 * Timeout for the cluster to accept a command. It includes the time in which every node validates
 * the configuration.
 */
#define ACCEPT_TIMEOUT_US (120 * USEC_PER_SEC)
#define WAIT_TIMEOUT_US	  (24 * 3600 * USEC_PER_SEC)
#define POLL_US		  (USEC_PER_SEC)
/*
 * Timeout for listing snapshots. It includes the time in which the agent queries the other nodes.
 */
#define SNAPSHOTS_TIMEOUT_US (30 * USEC_PER_SEC)
/* After this many polls without progress, print the volume's error message, if any. */
#define IDLE_POLLS   5
#define MESSAGE_SIZE 320

/* ---- Following the progress of a job ---- */

struct volume_job {
	struct cli *cli;
	const char *name;
	json_int_t job;
	ha_time deadline;
	bool grows_file_system; /* when the job has succeeded */
};

static const json_t *fetch_volume(struct cli *cli, const char *name)
{
	const json_t *reply =
		call_agent(cli, "VolumeList", json_pack("{s:s}", "volume", name), CALL_TIMEOUT_US);

	return json_array_get(json_object_get(reply, "volumes"), 0);
}

static void print_job_progress(const struct volume_job *ctx, const char *text)
{
	if (!ctx->cli->json)
		text_printf(ctx->cli->out, "volume %s: %s\n", ctx->name, text);
	fflush(ctx->cli->out);
}

/* Prints the result of the job. If the job has failed, exits the process. */
static enum cli_exit report_job_result(const struct volume_job *ctx, const json_t *job, bool waited)
{
	const char *message = field_get_string(job, "message");
	bool failed = field_equals(job, "state", "failed"),
	     done = field_equals(job, "state", "succeeded");

	if (ctx->cli->json)
		cli_print_json(ctx->cli, json_pack("{s:s, s:s, s:I, s:b, s:b, s:s*}", "command",
						   ctx->cli->command, "volume", ctx->name, "job",
						   ctx->job, "done", done, "failed", failed,
						   "reason", failed ? message : NULL));
	else if (failed)
		cli_fail_exit(ctx->cli, CLI_FAILED, "Failed", "%s failed: %s", ctx->cli->command,
			      *message ? message : "for details: holdfast events");
	if (failed)
		cli_flush_and_exit(ctx->cli, CLI_FAILED);
	print_job_progress(ctx, waited ? "done" : "accepted by the cluster");
	return CLI_OK;
}

/*
 * Prints the volume's problem with advice on fixing it. Prints nothing if the message is the same
 * as `last_shown`.
 */
static void print_volume_problem(const struct volume_job *ctx, char last_shown[static MESSAGE_SIZE])
{
	struct cli nonfatal = cli_copy_nonfatal(ctx->cli);
	_cleanup_json_ json_t *reply = call_agent(
		&nonfatal, "VolumeList", json_pack("{s:s}", "volume", ctx->name), CALL_TIMEOUT_US);
	const char *problem =
		field_get_string(json_array_get(json_object_get(reply, "volumes"), 0), "message");

	if (!*problem || strncmp(problem, last_shown, MESSAGE_SIZE - 1) == 0)
		return;
	(void)snprintf(last_shown, MESSAGE_SIZE, "%s", problem);
	if (!ctx->cli->json)
		/* The message already names the volume. */
		text_printf(ctx->cli->out, "%s\n", last_shown);
	fflush(ctx->cli->out);
}

/* Only the node that has the mount can do this. Otherwise the next mount does it (E37). */
static void grow_file_system(const struct volume_job *ctx)
{
	const json_t *volume = fetch_volume(ctx->cli, ctx->name), *output = NULL;
	struct cli target = cli_copy_nonfatal(ctx->cli);

	target.json = false;
	target.host = field_get_string(volume, "current");
	if (*target.host)
		output = json_object_get(
			call_agent(&target, "UnitStep",
				   json_pack("{s:s, s:s, s:{s:s}}", "unit", "", "step",
					     "grow-file-system", "input", "volume", ctx->name),
				   WAIT_TIMEOUT_US),
			"output");
	if (*field_get_string(output, "failure"))
		text_printf(ctx->cli->err, "%s: %s\n", target.host,
			    field_get_string(output, "failure"));
	if (target.failure || *field_get_string(output, "failure"))
		cli_fail_exit(ctx->cli, CLI_FAILED, "Failed",
			      "volume %s has grown, but its file system on %s has not. Correct the "
			      "error above, and repeat this command",
			      ctx->name, target.host);
	if (output && !field_get_bool(output, "unmounted"))
		print_job_progress(ctx, "its file system has grown too");
	else if (!ctx->cli->json)
		text_printf(ctx->cli->out,
			    "volume %s is not mounted. Its file system will grow when group %s "
			    "next mounts it.\n",
			    ctx->name, field_get_string(volume, "group"));
}

static enum cli_exit wait_for_job(const struct volume_job *ctx)
{
	char problem[MESSAGE_SIZE] = "";
	json_int_t last_shown = 0;
	int looks = 0;

	for (;;) {
		_cleanup_json_ json_t *reply = call_agent(
			ctx->cli, "JobGet",
			json_pack("{s:I, s:I}", "job", ctx->job, "wait_us", (json_int_t)POLL_US),
			POLL_US + CALL_TIMEOUT_US);
		const json_t *job = json_object_get(reply, "job");
		json_int_t percent = field_get_int(job, "percent");
		char text[32];

		if (ctx->grows_file_system && field_equals(job, "state", "succeeded"))
			grow_file_system(ctx);
		if (!field_equals(job, "state", "running"))
			return report_job_result(ctx, job, true);
		if (percent > last_shown) {
			(void)snprintf(text, sizeof text, "%d %%", (int)percent);
			print_job_progress(ctx, text);
			last_shown = percent;
			looks = 0;
		}
		if (++looks % IDLE_POLLS == 0)
			print_volume_problem(ctx, problem);
		if (!ha_time_before(clock_boottime(), ctx->deadline))
			cli_fail_exit(
				ctx->cli, CLI_TIMEOUT, "Timeout",
				"volume %s: timed out waiting; the operation continues in the "
				"background. Check: holdfast volume list",
				ctx->name);
	}
}

/* Takes ownership of `parameters`. */
static struct volume_job start_job(struct cli *cli, const struct cli_args *args, const char *method,
				   json_t *parameters)
{
	uint64_t us = cli_option_duration_us(cli, args, "timeout",
					     cli_has_option(args, "wait") ? WAIT_TIMEOUT_US
									  : ACCEPT_TIMEOUT_US);
	struct volume_job ctx = {
		.cli = cli, .name = args->arg[0], .deadline = ha_time_add(clock_boottime(), us)};

	call_redirect_to_member(cli, cli->err);
	us = us < ACCEPT_TIMEOUT_US ? us : ACCEPT_TIMEOUT_US;
	ctx.job = field_get_int(call_agent(cli, method, parameters, us), "job");
	return ctx;
}

/*
 * Submits a job to the agent and prints the result. If `wait` is set, as it is for short jobs,
 * waits for the job to finish even without --wait. Takes ownership of `parameters`.
 */
static enum cli_exit submit_job(struct cli *cli, const struct cli_args *args, const char *method,
				json_t *parameters, bool wait)
{
	const struct volume_job ctx = start_job(cli, args, method, parameters);

	return wait || cli_has_option(args, "wait") ? wait_for_job(&ctx)
						    : report_job_result(&ctx, NULL, false);
}

static enum cli_exit submit_job_wait_if_requested(struct cli *cli, const struct cli_args *args,
						  const char *method, json_t *parameters)
{
	return submit_job(cli, args, method, parameters, false);
}

/* ---- create, resize, move ---- */

static json_int_t parse_size_argument(struct cli *cli, const char *text)
{
	uint64_t bytes;

	if (parse_size(text, &bytes) < 0 || bytes == 0)
		cli_usage_error(
			cli,
			"'%s' is not a valid size. Specify a number and a unit, such as 100G or "
			"1.5T",
			text);
	return (json_int_t)bytes;
}

/* Converts a list such as "n1,n2" to a JSON array. */
static json_t *split_node_list(const char *names)
{
	_cleanup_free_ char *copy = strdup(names);
	char *rest = copy, *name;
	json_t *list = json_array();

	while ((name = strsep(&rest, ",")))
		(void)json_array_append_new(list, json_string(name));
	return list;
}

enum cli_exit cli_volume_create(struct cli *cli, const struct cli_args *args)
{
	const char *nodes = cli_option_value(args, "nodes");
	json_int_t bytes = parse_size_argument(cli, args->arg[1]);
	_cleanup_json_ json_t *result = NULL;

	if (cli_has_option(args, "volume-group"))
		(void)cli_call_operation(cli, cli->command, args, NULL, &result);
	return submit_job_wait_if_requested(cli, args, "VolumeCreate",
					    json_pack("{s:s, s:I, s:b, s:o*}", "name", args->arg[0],
						      "bytes", bytes, "thin",
						      cli_has_option(args, "thin"), "nodes",
						      nodes ? split_node_list(nodes) : NULL));
}

/* Returns whether the group of the volume mounts a file system. */
static bool may_have_file_system(struct cli *cli, const char *name)
{
	const char *group = field_get_string(fetch_volume(cli, name), "group");
	const json_t *status = call_get_status(cli), *resource;

	field_each (resource, status, "resources")
		if (field_equals(resource, "group", group) &&
		    field_equals(resource, "type", "disk"))
			return true;
	return false;
}

enum cli_exit cli_volume_resize(struct cli *cli, const struct cli_args *args)
{
	json_int_t bytes = parse_size_argument(cli, args->arg[1]);
	struct volume_job ctx =
		start_job(cli, args, "VolumeModify",
			  json_pack("{s:s, s:I}", "volume", args->arg[0], "bytes", bytes));

	ctx.grows_file_system = may_have_file_system(cli, ctx.name);
	if (ctx.grows_file_system || cli_has_option(args, "wait"))
		return wait_for_job(&ctx);
	return report_job_result(&ctx, NULL, false);
}

enum cli_exit cli_volume_move(struct cli *cli, const struct cli_args *args)
{
	const char *volume = args->arg[0], *from = args->arg[1], *to = args->arg[2];

	confirm_unless_yes(
		cli, args,
		"Move the replica of volume %.40s from %.40s to %.40s (the volume has no "
		"redundancy until the new replica is in sync)",
		volume, from, to);
	return submit_job_wait_if_requested(
		cli, args, "VolumeMove",
		json_pack("{s:s, s:s, s:s}", "volume", volume, "from", from, "to", to));
}

/* ---- snapshots ---- */

static json_t *fetch_snapshots(struct cli *cli, const char *volume)
{
	call_redirect_to_member(cli, cli->err);
	return call_agent(cli, "VolumeSnapshots", json_pack("{s:s*}", "volume", volume),
			  SNAPSHOTS_TIMEOUT_US);
}

enum cli_exit cli_volume_list_snapshots(struct cli *cli, const struct cli_args *args)
{
	json_t *reply = fetch_snapshots(cli, args->arg[0]);
	const json_t *snapshot, *list = field_get_array(reply, "snapshots");
	int volumes = text_max_field_width(list, "volume", "VOLUME"),
	    names = text_max_field_width(list, "name", "SNAPSHOT");

	if (cli->json)
		return cli_print_json(cli, reply);
	text_printf(cli->out, "%-*s  %-*s  CREATED              SIZE      NODES\n", volumes,
		    "VOLUME", names, "SNAPSHOT");
	field_each (snapshot, reply, "snapshots") {
		json_int_t bytes = field_get_int(snapshot, "bytes");

		text_printf(cli->out, "%-*s  %-*s  %s  %-8s  ", volumes,
			    field_get_string(snapshot, "volume"), names,
			    field_get_string(snapshot, "name"),
			    text_timestamp(field_get_int(snapshot, "created_wall_us")),
			    bytes > 0 ? text_bytes(bytes) : "-");
		text_put_joined(cli->out, field_get_array(snapshot, "nodes"), ",");
		fputc('\n', cli->out);
	}
	if (json_array_size(field_get_array(reply, "missing"))) {
		fputs("nodes that could not be queried and may have other snapshots: ", cli->err);
		text_put_joined(cli->err, field_get_array(reply, "missing"), ", ");
		fputc('\n', cli->err);
	}
	return CLI_OK;
}

static const json_t *find_snapshot(struct cli *cli, const char *volume, const char *name)
{
	const json_t *reply = fetch_snapshots(cli, volume), *other;
	const json_t *snapshot = field_find_by_name(reply, "snapshots", name);

	field_each (other, reply, "snapshots")
		if (other != snapshot && field_equals(other, "name", name))
			cli_fail_exit(
				cli, CLI_FAILED, "AmbiguousSnapshot",
				"volume %s has two snapshots named %s with different timestamps "
				"(see 'holdfast volume snapshots %s'). First stop the node that "
				"has the unwanted snapshot: holdfast node stop NODE",
				volume, name, volume);
	if (!snapshot)
		cli_fail_exit(
			cli, CLI_FAILED, "NoSuchSnapshot",
			"volume %s has no snapshot %s. To list them: holdfast volume snapshots %s",
			volume, name, volume);
	return snapshot;
}

/*
 * Mounts a snapshot on the queried node if that node has the snapshot. If not, uses another node
 * that has the snapshot.
 */
static enum cli_exit mount_snapshot(struct cli *cli, const struct cli_args *args, const char *path)
{
	const json_t *snapshot, *nodes;
	struct cli target;
	const char *on;

	if (path[0] != '/')
		cli_usage_error(cli, "--mount: '%s' is not an absolute path", path);
	snapshot = find_snapshot(cli, args->arg[0], args->arg[1]);
	/* Copy `cli` only now, because find_snapshot() may have redirected it to another node. */
	target = *cli;
	nodes = field_get_array(snapshot, "nodes");
	on = field_get_string(call_get_status(cli), "self");
	if (!string_array_contains(nodes, on))
		target.host = on = json_string_value(json_array_get(nodes, 0));
	(void)call_agent(&target, "VolumeStep",
			 json_pack("{s:I, s:s, s:s, s:s}", "volume", field_get_int(snapshot, "id"),
				   "step", "mount", "name", args->arg[1], "path", path),
			 ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s, s:s, s:s, s:s}", "volume", args->arg[0],
						     "snapshot", args->arg[1], "node", on, "path",
						     path));
	text_printf(
		cli->out,
		"snapshot %s is mounted read-only on %s at %s. To unmount it, run on that node: "
		"umount %s\n",
		args->arg[1], on, path, path);
	return CLI_OK;
}

#define TIME_NAME_SIZE sizeof "20261231-235959"

static bool is_timestamp_name(const char *name)
{
	return strlen(name) == TIME_NAME_SIZE - 1 &&
	       strspn(name, "0123456789-") == TIME_NAME_SIZE - 1;
}

enum prune_mode {
	PRUNE_COUNT_ONLY, /* Counts the old snapshots other than the newest, and removes none. */
	PRUNE_KEEP_NEWEST,
	PRUNE_ALL
};

/*
 * Returns the number of snapshots whose name is a timestamp earlier than `oldest`. Depending on
 * `mode`, these snapshots are also removed. The agent replies at once and completes each removal in
 * the background.
 */
static size_t prune_old_snapshots(struct cli *cli, const char *volume, const char *oldest,
				  enum prune_mode mode)
{
	_cleanup_json_ json_t *list = fetch_snapshots(cli, volume);
	const char *newest = "";
	const json_t *old;
	size_t n = 0;

	field_each (old, list, "snapshots") {
		const char *name = field_get_string(old, "name");

		if (is_timestamp_name(name) && strcmp(name, newest) > 0)
			newest = name;
	}
	field_each (old, list, "snapshots") {
		const char *name = field_get_string(old, "name");

		if (cli->failure || !is_timestamp_name(name) || strcmp(name, oldest) >= 0 ||
		    (mode != PRUNE_ALL && strcmp(name, newest) == 0))
			continue;
		n++;
		if (mode != PRUNE_COUNT_ONLY)
			(void)call_agent(cli, "VolumeSnapshot",
					 json_pack("{s:s, s:s, s:b}", "volume", volume, "name",
						   name, "delete", true),
					 ACCEPT_TIMEOUT_US);
	}
	return n;
}

/*
 * Creates a snapshot named after the current UTC time, and removes the timestamp-named snapshots
 * that are older than `keep_us`. Old snapshots are removed first, because their number is limited
 * and the thin pool may be full. The most recent existing snapshot is kept until the new snapshot
 * exists.
 */
static enum cli_exit rotate_snapshots(struct cli *cli, const struct cli_args *args,
				      uint64_t keep_us)
{
	time_t since = (time_t)((clock_wall_us() - keep_us) / USEC_PER_SEC);
	ha_time until = ha_time_add(clock_boottime(), ACCEPT_TIMEOUT_US);
	/* Create the new snapshot even if removing old ones fails. */
	struct cli nonfatal = cli_copy_nonfatal(cli);
	char oldest[TIME_NAME_SIZE];
	struct tm tm;
	size_t n;

	(void)strftime(oldest, sizeof oldest, "%Y%m%d-%H%M%S", gmtime_r(&since, &tm));
	n = prune_old_snapshots(&nonfatal, args->arg[0], oldest, PRUNE_KEEP_NEWEST);
	while (!nonfatal.failure && n && !ha_time_reached(until, clock_boottime())) {
		(void)usleep(200000);
		n = prune_old_snapshots(&nonfatal, args->arg[0], oldest, PRUNE_COUNT_ONLY);
	}
	submit_job(cli, args, "VolumeSnapshot",
		   json_pack("{s:s, s:b}", "volume", args->arg[0], "delete", false), true);
	(void)prune_old_snapshots(cli, args->arg[0], oldest, PRUNE_ALL);
	return CLI_OK;
}

enum cli_exit cli_volume_snapshot(struct cli *cli, const struct cli_args *args)
{
	const char *path = cli_option_value(args, "mount");
	bool remove = cli_has_option(args, "delete");
	uint64_t keep_us = cli_option_duration_us(cli, args, "keep-for", 0);

	if (keep_us && (remove || path || args->arg[1]))
		cli_usage_error(cli, "--keep-for cannot be used with a snapshot name");
	if (keep_us)
		return rotate_snapshots(cli, args, keep_us);
	if ((remove || path) && !args->arg[1])
		cli_usage_error(cli, "%s needs the name of a snapshot",
				remove ? "--delete" : "--mount");
	if (remove && path)
		cli_usage_error(cli, "--delete cannot be combined with --mount");
	return path ? mount_snapshot(cli, args, path)
		    : submit_job_wait_if_requested(cli, args, "VolumeSnapshot",
						   json_pack("{s:s, s:s*, s:b}", "volume",
							     args->arg[0], "name", args->arg[1],
							     "delete", remove));
}

enum cli_exit cli_volume_delete(struct cli *cli, const struct cli_args *args)
{
	bool purge = cli_has_option(args, "purge");

	confirm_unless_yes(cli, args, "Stop volume %.40s and %s", args->arg[0],
			   purge ? "erase its data permanently"
				 : "delete it (it can be restored for 8 hours)");
	return submit_job_wait_if_requested(
		cli, args, "VolumeDelete",
		json_pack("{s:s, s:b}", "volume", args->arg[0], "purge", purge));
}

enum cli_exit cli_volume_restore(struct cli *cli, const struct cli_args *args)
{
	const char *volume = args->arg[0], *name = args->arg[1];
	const json_t *snapshot = name ? find_snapshot(cli, volume, name) : NULL;

	if (snapshot)
		confirm_unless_yes(
			cli, args,
			"Roll volume %.40s back to %s (the current data will be saved as a new "
			"snapshot)",
			volume, text_timestamp(field_get_int(snapshot, "created_wall_us")));
	submit_job(cli, args, "VolumeRestore",
		   json_pack("{s:s, s:s*}", "volume", volume, "snapshot", name), name != NULL);
	if (snapshot && !cli->json)
		fputs("The rollback takes place when the group next starts.\n", cli->out);
	return CLI_OK;
}

enum cli_exit cli_volume_heal_split_brain(struct cli *cli, const struct cli_args *args)
{
	const char *keep = cli_option_value(args, "keep");

	if (!keep)
		cli_usage_error(cli, "use --keep to name the node or site whose data is kept");
	return submit_job_wait_if_requested(cli, args, "VolumeHeal",
					    json_pack("{s:s, s:s, s:b}", "volume", args->arg[0],
						      "keep", keep, "accept_data_loss",
						      cli_has_option(args, "accept-data-loss")));
}

enum cli_exit cli_volume_promote_stale_replica(struct cli *cli, const struct cli_args *args)
{
	call_redirect_to_member(cli, cli->err);
	return change_execute(
		cli, args,
		json_pack("{s:b}", "accept_data_loss", cli_has_option(args, "accept-data-loss")));
}

/* ---- Replication to another site ---- */

static bool is_volume_paired(struct cli *cli, const char *name)
{
	return *field_get_string(json_object_get(fetch_volume(cli, name), "pair"), "site");
}

static enum cli_exit create_volume_pairing_key(struct cli *cli, const struct cli_args *args)
{
	return call_and_print_pairing_key(
		cli, "PairStart",
		json_pack("{s:s, s:s*}", "volume", args->arg[0], "mode",
			  cli_option_value(args, "mode")),
		ACCEPT_TIMEOUT_US,
		"At the other site, run this command, where NAME is the volume that will become "
		"the replica: holdfast volume pair NAME --key --overwrite");
}

static enum cli_exit pair_volume_with_key(struct cli *cli, const struct cli_args *args,
					  bool overwrite)
{
	char key[KEY_SIZE];
	json_t *parameters;

	cli_read_pairing_key(cli, args, key);
	parameters = json_pack("{s:s, s:s, s:b}", "volume", args->arg[0], "key", key, "overwrite",
			       overwrite);
	explicit_bzero(key, sizeof key);
	return submit_job_wait_if_requested(cli, args, "PairComplete", parameters);
}

enum cli_exit cli_volume_pair(struct cli *cli, const struct cli_args *args)
{
	const char *mode = cli_option_value(args, "mode"),
		   *when_cut = cli_option_value(args, "on-disconnect");
	bool overwrite = cli_has_option(args, "overwrite");

	if (args->arg[1])
		cli_reject_key_argument(cli, "--key");
	if (cli_has_option(args, "key") && (mode || when_cut))
		cli_usage_error(cli, "--mode and --on-disconnect cannot be combined with --key");
	if (cli_has_option(args, "key"))
		return pair_volume_with_key(cli, args, overwrite);
	call_redirect_to_member(cli, cli->err);
	if (overwrite)
		cli_usage_error(cli, "--overwrite requires --key");
	if ((mode || when_cut) && is_volume_paired(cli, args->arg[0]))
		return submit_job_wait_if_requested(cli, args, "PairModify",
						    json_pack("{s:s, s:s*, s:s*}", "volume",
							      args->arg[0], "mode", mode,
							      "on_disconnect", when_cut));
	if (when_cut)
		cli_usage_error(cli,
				"--on-disconnect applies only to a volume that is already paired");
	return create_volume_pairing_key(cli, args);
}

static enum cli_exit set_replication_paused(struct cli *cli, const struct cli_args *args,
					    bool pause)
{
	return submit_job_wait_if_requested(
		cli, args, "PairModify",
		json_pack("{s:s, s:b}", "volume", args->arg[0], "paused", pause));
}

enum cli_exit cli_volume_pause_replication(struct cli *cli, const struct cli_args *args)
{
	return set_replication_paused(cli, args, true);
}

enum cli_exit cli_volume_resume_replication(struct cli *cli, const struct cli_args *args)
{
	return set_replication_paused(cli, args, false);
}

enum cli_exit cli_volume_switch_site(struct cli *cli, const struct cli_args *args)
{
	return submit_job_wait_if_requested(cli, args, "PairSwitch",
					    json_pack("{s:s, s:b}", "volume", args->arg[0],
						      "accept_data_loss",
						      cli_has_option(args, "accept-data-loss")));
}

enum cli_exit cli_volume_unpair(struct cli *cli, const struct cli_args *args)
{
	confirm_unless_yes(cli, args, "End the replication of volume %.40s to the other site",
			   args->arg[0]);
	return submit_job_wait_if_requested(cli, args, "PairRemove",
					    json_pack("{s:s}", "volume", args->arg[0]));
}
