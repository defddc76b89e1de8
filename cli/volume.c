/* SPDX-License-Identifier: GPL-3.0-or-later */
/* volume create, resize, snapshot, snapshots, delete, restore, promote, heal; pair, pause, resume,
 * switch, unpair. What takes long is a job, which --wait follows. */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define ACCEPT_TIMEOUT_US    (120 * USEC_PER_SEC) /* every node checks the configuration */
#define WAIT_TIMEOUT_US	     (24 * 3600 * USEC_PER_SEC)
#define LOOK_US		     (USEC_PER_SEC)
#define SNAPSHOTS_TIMEOUT_US (30 * USEC_PER_SEC) /* other nodes are asked */
#define LOOKS		     5 /* without progress, until it says what it waits for */
#define WHY_SIZE	     320

/* ---- where volumes are kept, for the first one: the configuration says so from then on ---- */

/* Has the cluster keep volumes in a volume group, "vg0" or, with a thin pool, "vg0/pool". */
static void storage_set(struct cli *cli, const char *place)
{
	const char *text =
		field_string(config_ask_changed(cli, "storage", "storage", place), "text");

	if (*text)
		config_apply_text(cli, text);
}

/* ---- following a job ---- */

struct run {
	struct cli *cli;
	const char *name;
	json_int_t job;
	ha_time deadline;
};

static void say(const struct run *run, const char *text)
{
	if (!run->cli->json)
		text_print(run->cli->out, "volume %s: %s\n", run->name, text);
	fflush(run->cli->out);
}

/* Returns only if the job has not failed. */
static enum cli_exit finish(const struct run *run, const json_t *job, bool waited)
{
	const char *message = field_string(job, "message");
	bool failed = field_is(job, "state", "failed"), done = field_is(job, "state", "succeeded");

	if (run->cli->json)
		cli_print_json(run->cli, json_pack("{s:s, s:s, s:I, s:b, s:b, s:s*}", "command",
						   run->cli->command, "volume", run->name, "job",
						   run->job, "done", done, "failed", failed,
						   "reason", failed ? message : NULL));
	else if (failed)
		cli_fail(run->cli, CLI_FAILED, "Failed", "%s failed: %s", run->cli->command,
			 *message ? message : "for the reason: holdfast events");
	if (failed)
		cli_end(run->cli, CLI_FAILED);
	say(run, waited ? "done" : "accepted by the cluster");
	return CLI_OK;
}

/* Who waits is told what is wrong with the volume, and what to do; `said` is the last of it. */
static void say_why(const struct run *run, char said[static WHY_SIZE])
{
	struct cli trying = cli_trying(run->cli);
	_cleanup_json_ json_t *reply = call_agent(
		&trying, "VolumeList", json_pack("{s:s}", "volume", run->name), CALL_TIMEOUT_US);
	const char *why =
		field_string(json_array_get(json_object_get(reply, "volumes"), 0), "message");

	if (!*why || strncmp(why, said, WHY_SIZE - 1) == 0)
		return;
	(void)snprintf(said, WHY_SIZE, "%s", why);
	if (!run->cli->json)
		text_print(run->cli->out, "%s\n", said); /* it names the volume */
	fflush(run->cli->out);
}

static enum cli_exit follow(const struct run *run)
{
	char why[WHY_SIZE] = "";
	json_int_t said = 0;
	int looks = 0;

	for (;;) {
		_cleanup_json_ json_t *reply = call_agent(
			run->cli, "JobGet",
			json_pack("{s:I, s:I}", "job", run->job, "wait_us", (json_int_t)LOOK_US),
			LOOK_US + CALL_TIMEOUT_US);
		const json_t *job = json_object_get(reply, "job");
		json_int_t percent = field_integer(job, "percent");
		char text[32];

		if (!field_is(job, "state", "running"))
			return finish(run, job, true);
		if (percent > said) {
			(void)snprintf(text, sizeof text, "%d %%", (int)percent);
			say(run, text);
			said = percent;
			looks = 0;
		}
		if (++looks % LOOKS == 0)
			say_why(run, why);
		if (!ha_time_before(clock_boot(), run->deadline))
			cli_fail(run->cli, CLI_TIMEOUT, "Timeout",
				 "volume %s: not finished in time. It continues. Check: "
				 "holdfast volume list",
				 run->name);
	}
}

/* Takes over `parameters`. `wait`: also without --wait, for what is done soon. */
static enum cli_exit give(struct cli *cli, const struct cli_args *args, const char *method,
			  json_t *parameters, bool wait)
{
	uint64_t us = cli_time(cli, args, "timeout",
			       cli_has(args, "wait") ? WAIT_TIMEOUT_US : ACCEPT_TIMEOUT_US);
	struct run run = {
		.cli = cli, .name = args->arg[0], .deadline = ha_time_add(clock_boot(), us)};

	call_member(cli, cli->err);
	us = us < ACCEPT_TIMEOUT_US ? us : ACCEPT_TIMEOUT_US;
	run.job = field_integer(call_agent(cli, method, parameters, us), "job");
	return wait || cli_has(args, "wait") ? follow(&run) : finish(&run, NULL, false);
}

static enum cli_exit order(struct cli *cli, const struct cli_args *args, const char *method,
			   json_t *parameters)
{
	return give(cli, args, method, parameters, false);
}

/* ---- the commands ---- */

static json_int_t read_size(struct cli *cli, const char *text)
{
	uint64_t bytes;

	if (parse_size(text, &bytes) < 0 || bytes == 0)
		cli_usage(cli, "'%s' is not a size; give a unit, as in 100G or 1.5T", text);
	return (json_int_t)bytes;
}

/* "n1,n2" */
static json_t *split(const char *names)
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
	const char *nodes = cli_value(args, "nodes"), *storage = cli_value(args, "volume-group");
	json_int_t bytes = read_size(cli, args->arg[1]);

	if (storage)
		storage_set(cli, storage);
	return order(cli, args, "VolumeCreate",
		     json_pack("{s:s, s:I, s:b, s:o*}", "name", args->arg[0], "bytes", bytes,
			       "thin", cli_has(args, "thin"), "servers",
			       nodes ? split(nodes) : NULL));
}

enum cli_exit cli_volume_resize(struct cli *cli, const struct cli_args *args)
{
	json_int_t bytes = read_size(cli, args->arg[1]);

	return order(cli, args, "VolumeModify",
		     json_pack("{s:s, s:I}", "volume", args->arg[0], "bytes", bytes));
}

enum cli_exit cli_volume_move(struct cli *cli, const struct cli_args *args)
{
	const char *volume = args->arg[0], *from = args->arg[1], *to = args->arg[2];

	confirm(cli, args,
		"Move the copy of volume %.40s from %.40s to %.40s (until the new one is "
		"complete, the volume has only one complete copy)",
		volume, from, to);
	return order(cli, args, "VolumeMove",
		     json_pack("{s:s, s:s, s:s}", "volume", volume, "from", from, "to", to));
}

/* ---- snapshots ---- */

static json_t *ask_snapshots(struct cli *cli, const char *volume)
{
	call_member(cli, cli->err);
	return call_agent(cli, "VolumeSnapshots", json_pack("{s:s*}", "volume", volume),
			  SNAPSHOTS_TIMEOUT_US);
}

enum cli_exit cli_volume_snapshots(struct cli *cli, const struct cli_args *args)
{
	json_t *reply = ask_snapshots(cli, args->arg[0]);
	const json_t *snapshot, *list = field_array(reply, "snapshots");
	int volumes = text_widest(list, "volume", "VOLUME"),
	    names = text_widest(list, "name", "SNAPSHOT");

	if (cli->json)
		return cli_print_json(cli, reply);
	text_print(cli->out, "%-*s  %-*s  CREATED              SIZE      NODES\n", volumes,
		   "VOLUME", names, "SNAPSHOT");
	field_each (snapshot, reply, "snapshots") {
		json_int_t bytes = field_integer(snapshot, "bytes");

		text_print(cli->out, "%-*s  %-*s  %s  %-8s  ", volumes,
			   field_string(snapshot, "volume"), names, field_string(snapshot, "name"),
			   text_clock(field_integer(snapshot, "created_wall_us")),
			   bytes > 0 ? text_bytes(bytes) : "-");
		text_put_names(cli->out, field_array(snapshot, "servers"), ",");
		fputc('\n', cli->out);
	}
	if (json_array_size(field_array(reply, "missing"))) {
		fputs("not asked, and may have others: ", cli->err);
		text_put_names(cli->err, field_array(reply, "missing"), ", ");
		fputc('\n', cli->err);
	}
	return CLI_OK;
}

static const json_t *find_snapshot(struct cli *cli, const char *volume, const char *name)
{
	const json_t *reply = ask_snapshots(cli, volume), *other;
	const json_t *snapshot = field_find(reply, "snapshots", name);

	field_each (other, reply, "snapshots")
		if (other != snapshot && field_is(other, "name", name))
			cli_fail(cli, CLI_FAILED, "AmbiguousSnapshot",
				 "volume %s has two snapshots %s, of different times (or the "
				 "clocks of its nodes differed): holdfast volume snapshots %s. To "
				 "use one, first stop the node that has the other: holdfast server "
				 "stop NODE",
				 volume, name, volume);
	if (!snapshot)
		cli_fail(cli, CLI_FAILED, "NoSuchSnapshot",
			 "volume %s has no snapshot %s. To list them: holdfast volume snapshots %s",
			 volume, name, volume);
	return snapshot;
}

/* On the node that is asked, if it has the snapshot. */
static enum cli_exit mount_snapshot(struct cli *cli, const struct cli_args *args, const char *path)
{
	const json_t *snapshot, *places;
	struct cli there;
	const char *on;

	if (path[0] != '/')
		cli_usage(cli, "--mount: '%s' is no full path", path);
	snapshot = find_snapshot(cli, args->arg[0], args->arg[1]);
	there = *cli; /* only now: outside of the cluster, a member was asked */
	places = field_array(snapshot, "servers");
	on = field_string(call_status(cli), "self");
	if (!names_have(places, on))
		there.host = on = json_string_value(json_array_get(places, 0));
	(void)call_agent(&there, "VolumeStep",
			 json_pack("{s:I, s:s, s:s, s:s}", "volume", field_integer(snapshot, "id"),
				   "step", "mount", "name", args->arg[1], "path", path),
			 ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s, s:s, s:s, s:s}", "volume", args->arg[0],
						     "snapshot", args->arg[1], "server", on, "path",
						     path));
	text_print(cli->out, "snapshot %s can be read on %s in %s. To end that, there: umount %s\n",
		   args->arg[1], on, path, path);
	return CLI_OK;
}

#define TIME_NAME_SIZE sizeof "20261231-235959"

static bool is_by_time(const char *name)
{
	return strlen(name) == TIME_NAME_SIZE - 1 &&
	       strspn(name, "0123456789-") == TIME_NAME_SIZE - 1;
}

enum old_way {
	OLD_COUNT, /* all but the newest */
	OLD_REMOVE_ALL_BUT_NEWEST,
	OLD_REMOVE
};

/* The snapshots called by a time before `oldest`. A removal goes on after its answer. */
static size_t find_old(struct cli *cli, const char *volume, const char *oldest, enum old_way way)
{
	_cleanup_json_ json_t *list = ask_snapshots(cli, volume);
	const char *newest = "";
	const json_t *old;
	size_t n = 0;

	field_each (old, list, "snapshots") {
		const char *name = field_string(old, "name");

		if (is_by_time(name) && strcmp(name, newest) > 0)
			newest = name;
	}
	field_each (old, list, "snapshots") {
		const char *name = field_string(old, "name");

		if (cli->failure || !is_by_time(name) || strcmp(name, oldest) >= 0 ||
		    (way != OLD_REMOVE && strcmp(name, newest) == 0))
			continue;
		n++;
		if (way != OLD_COUNT)
			(void)call_agent(cli, "VolumeSnapshot",
					 json_pack("{s:s, s:s, s:b}", "volume", volume, "name",
						   name, "delete", true),
					 ACCEPT_TIMEOUT_US);
	}
	return n;
}

/*
 * One called by the time (UTC), and none called so that is older than `keep_us`. Old ones go first,
 * since a volume has so many at most and its pool may be full; but never the last one before there
 * is another.
 */
static enum cli_exit renew_snapshots(struct cli *cli, const struct cli_args *args, uint64_t keep_us)
{
	time_t since = (time_t)((clock_wall_us() - keep_us) / USEC_PER_SEC);
	ha_time until = ha_time_add(clock_boot(), ACCEPT_TIMEOUT_US);
	struct cli trying = cli_trying(cli); /* the new one is made even if old ones stay */
	char oldest[TIME_NAME_SIZE];
	struct tm tm;
	size_t n;

	(void)strftime(oldest, sizeof oldest, "%Y%m%d-%H%M%S", gmtime_r(&since, &tm));
	n = find_old(&trying, args->arg[0], oldest, OLD_REMOVE_ALL_BUT_NEWEST);
	while (!trying.failure && n && !ha_time_reached(until, clock_boot())) {
		(void)usleep(200000);
		n = find_old(&trying, args->arg[0], oldest, OLD_COUNT);
	}
	give(cli, args, "VolumeSnapshot",
	     json_pack("{s:s, s:b}", "volume", args->arg[0], "delete", false), true);
	(void)find_old(cli, args->arg[0], oldest, OLD_REMOVE);
	return CLI_OK;
}

enum cli_exit cli_volume_snapshot(struct cli *cli, const struct cli_args *args)
{
	const char *path = cli_value(args, "mount");
	bool remove = cli_has(args, "delete");
	uint64_t keep_us = cli_time(cli, args, "keep-for", 0);

	if (keep_us && (remove || path || args->arg[1]))
		cli_usage(cli, "--keep-for is for snapshots without a name");
	if (keep_us)
		return renew_snapshots(cli, args, keep_us);
	if ((remove || path) && !args->arg[1])
		cli_usage(cli, "%s: which snapshot?", remove ? "--delete" : "--mount");
	if (remove && path)
		cli_usage(cli, "--delete does not go with --mount");
	return path ? mount_snapshot(cli, args, path)
		    : order(cli, args, "VolumeSnapshot",
			    json_pack("{s:s, s:s*, s:b}", "volume", args->arg[0], "name",
				      args->arg[1], "delete", remove));
}

enum cli_exit cli_volume_delete(struct cli *cli, const struct cli_args *args)
{
	bool purge = cli_has(args, "purge");

	confirm(cli, args, "Stop volume %.40s and %s", args->arg[0],
		purge ? "remove its data for good" : "delete it (it can be restored for 8 hours)");
	return order(cli, args, "VolumeDelete",
		     json_pack("{s:s, s:b}", "volume", args->arg[0], "purge", purge));
}

enum cli_exit cli_volume_restore(struct cli *cli, const struct cli_args *args)
{
	const char *volume = args->arg[0], *name = args->arg[1];
	const json_t *snapshot = name ? find_snapshot(cli, volume, name) : NULL;

	if (snapshot) /* what would be lost is said first */
		confirm(cli, args,
			"Give volume %.40s the data of %s back, and keep what was written since "
			"then only as another snapshot",
			volume, text_clock(field_integer(snapshot, "created_wall_us")));
	give(cli, args, "VolumeRestore",
	     json_pack("{s:s, s:s*}", "volume", volume, "snapshot", name), name != NULL);
	if (snapshot && !cli->json)
		fputs("The data are written when its group starts, before anything uses them.\n",
		      cli->out);
	return CLI_OK;
}

enum cli_exit cli_volume_heal(struct cli *cli, const struct cli_args *args)
{
	const char *keep = cli_value(args, "keep");

	if (!keep)
		cli_usage(cli, "--keep: the node or site whose data are kept is missing");
	return order(cli, args, "VolumeHeal",
		     json_pack("{s:s, s:s, s:b}", "volume", args->arg[0], "keep", keep,
			       "accept_data_loss", cli_has(args, "accept-data-loss")));
}

enum cli_exit cli_volume_promote(struct cli *cli, const struct cli_args *args)
{
	call_member(cli, cli->err);
	return change_run(
		cli, args,
		json_pack("{s:b}", "accept_data_loss", cli_has(args, "accept-data-loss")));
}

/* ---- with another site ---- */

static bool is_paired(struct cli *cli, const char *name)
{
	const json_t *reply =
		call_agent(cli, "VolumeList", json_pack("{s:s}", "volume", name), CALL_TIMEOUT_US);
	const json_t *volume = json_array_get(json_object_get(reply, "volumes"), 0);

	return *field_string(json_object_get(volume, "pair"), "site");
}

static enum cli_exit make_key(struct cli *cli, const struct cli_args *args)
{
	return call_for_key(
		cli, "PairStart",
		json_pack("{s:s, s:s*}", "volume", args->arg[0], "mode", cli_value(args, "mode")),
		ACCEPT_TIMEOUT_US,
		"At the other site, for the volume that is to be the copy: "
		"holdfast volume pair NAME --key --overwrite");
}

static enum cli_exit use_key(struct cli *cli, const struct cli_args *args, bool overwrite)
{
	char key[KEY_SIZE];
	json_t *parameters;

	key_read(cli, args, key);
	parameters = json_pack("{s:s, s:s, s:b}", "volume", args->arg[0], "key", key, "overwrite",
			       overwrite);
	explicit_bzero(key, sizeof key);
	return order(cli, args, "PairComplete", parameters);
}

enum cli_exit cli_volume_pair(struct cli *cli, const struct cli_args *args)
{
	const char *mode = cli_value(args, "mode"), *when_cut = cli_value(args, "when-cut");
	bool overwrite = cli_has(args, "overwrite");

	if (args->arg[1])
		key_refuse(cli, "--key");
	if (cli_has(args, "key") && (mode || when_cut))
		cli_usage(cli, "--mode and --when-cut do not go with --key");
	if (cli_has(args, "key"))
		return use_key(cli, args, overwrite);
	call_member(cli, cli->err);
	if (overwrite)
		cli_usage(cli, "--overwrite goes with --key");
	if ((mode || when_cut) && is_paired(cli, args->arg[0]))
		return order(cli, args, "PairModify",
			     json_pack("{s:s, s:s*, s:s*}", "volume", args->arg[0], "mode", mode,
				       "when_cut", when_cut));
	if (when_cut)
		cli_usage(cli, "--when-cut is for a volume that is paired");
	return make_key(cli, args);
}

static enum cli_exit pause_copying(struct cli *cli, const struct cli_args *args, bool pause)
{
	return order(cli, args, "PairModify",
		     json_pack("{s:s, s:b}", "volume", args->arg[0], "paused", pause));
}

enum cli_exit cli_volume_pause(struct cli *cli, const struct cli_args *args)
{
	return pause_copying(cli, args, true);
}

enum cli_exit cli_volume_resume(struct cli *cli, const struct cli_args *args)
{
	return pause_copying(cli, args, false);
}

enum cli_exit cli_volume_switch(struct cli *cli, const struct cli_args *args)
{
	return order(cli, args, "PairSwitch",
		     json_pack("{s:s, s:b}", "volume", args->arg[0], "accept_data_loss",
			       cli_has(args, "accept-data-loss")));
}

enum cli_exit cli_volume_unpair(struct cli *cli, const struct cli_args *args)
{
	confirm(cli, args, "End the copying of volume %.40s to another site", args->arg[0]);
	return order(cli, args, "PairRemove", json_pack("{s:s}", "volume", args->arg[0]));
}
