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
static enum cli_exit storage_set(struct cli *cli, const char *place)
{
	_cleanup_json_ json_t *answer = NULL;
	enum cli_exit code = config_ask_changed(cli, "storage", "storage", place, &answer);

	if (code != CLI_OK || !*field_string(answer, "text"))
		return code;
	return config_apply_text(cli, field_string(answer, "text"));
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

static enum cli_exit finish(const struct run *run, const json_t *job, bool waited)
{
	const char *message = field_string(job, "message");
	bool failed = field_is(job, "state", "failed"), done = field_is(job, "state", "succeeded");

	if (run->cli->json)
		return cli_print_json(run->cli,
				      json_pack("{s:s, s:s, s:I, s:b, s:b, s:s*}", "command",
						run->cli->command, "volume", run->name, "job",
						run->job, "done", done, "failed", failed, "reason",
						failed ? message : NULL)) != CLI_OK ||
				       failed
			       ? CLI_FAILED
			       : CLI_OK;
	if (failed)
		return cli_fail(run->cli, CLI_FAILED, "Failed", "%s failed: %s", run->cli->command,
				*message ? message : "for the reason: holdfast events");
	say(run, waited ? "done" : "accepted by the cluster");
	return CLI_OK;
}

/* Who waits is told what is wrong with the volume, and what to do; `said` is the last of it. */
static void say_why(const struct run *run, char said[static WHY_SIZE])
{
	_cleanup_json_ json_t *reply = NULL;
	const char *why;

	if (call_agent(run->cli, "VolumeList", json_pack("{s:s}", "volume", run->name),
		       CALL_TIMEOUT_US, &reply) != CLI_OK)
		return;
	why = field_string(json_array_get(json_object_get(reply, "volumes"), 0), "message");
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
		_cleanup_json_ json_t *reply = NULL;
		enum cli_exit code = call_agent(
			run->cli, "JobGet",
			json_pack("{s:I, s:I}", "job", run->job, "wait_us", (json_int_t)LOOK_US),
			LOOK_US + CALL_TIMEOUT_US, &reply);
		const json_t *job = json_object_get(reply, "job");
		json_int_t percent = field_integer(job, "percent");
		char text[32];

		if (code != CLI_OK)
			return code;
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
			return cli_fail(run->cli, CLI_TIMEOUT, "Timeout",
					"volume %s: not finished in time. It continues. Check: "
					"holdfast volume list",
					run->name);
	}
}

/* Takes over `parameters`. `wait`: also without --wait, for what is done soon. */
static enum cli_exit give(struct cli *cli, const struct cli_args *args, const char *method,
			  json_t *parameters, bool wait)
{
	_cleanup_json_ json_t *reply = NULL;
	struct run run = {.cli = cli, .name = args->arg[0]};
	uint64_t timeout_us = cli_has(args, "wait") ? WAIT_TIMEOUT_US : ACCEPT_TIMEOUT_US;
	enum cli_exit code = cli_time(cli, args, "timeout", &timeout_us);

	run.deadline = ha_time_add(clock_boot(), timeout_us);
	if (code != CLI_OK) {
		json_decref(parameters);
		return code;
	}
	call_member(cli, cli->err);
	code = call_agent(cli, method, parameters,
			  timeout_us < ACCEPT_TIMEOUT_US ? timeout_us : ACCEPT_TIMEOUT_US, &reply);
	if (code != CLI_OK)
		return code;
	run.job = field_integer(reply, "job");
	return wait || cli_has(args, "wait") ? follow(&run) : finish(&run, NULL, false);
}

static enum cli_exit order(struct cli *cli, const struct cli_args *args, const char *method,
			   json_t *parameters)
{
	return give(cli, args, method, parameters, false);
}

/* ---- the commands ---- */

static enum cli_exit read_size(struct cli *cli, const char *text, json_int_t *ret)
{
	uint64_t bytes;

	if (parse_size(text, &bytes) < 0 || bytes == 0)
		return cli_usage(cli, "'%s' is not a size; give a unit, as in 100G or 1.5T", text);
	*ret = (json_int_t)bytes;
	return CLI_OK;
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
	json_int_t bytes = 0;
	enum cli_exit code = read_size(cli, args->arg[1], &bytes);
	json_t *p;

	if (code == CLI_OK && storage)
		code = storage_set(cli, storage);
	if (code != CLI_OK)
		return code;
	p = json_pack("{s:s, s:I, s:b}", "name", args->arg[0], "bytes", bytes, "thin",
		      cli_has(args, "thin"));
	if (nodes)
		(void)json_object_set_new(p, "servers", split(nodes));
	return order(cli, args, "VolumeCreate", p);
}

enum cli_exit cli_volume_resize(struct cli *cli, const struct cli_args *args)
{
	json_int_t bytes = 0;
	enum cli_exit code = read_size(cli, args->arg[1], &bytes);

	return code == CLI_OK
		       ? order(cli, args, "VolumeModify",
			       json_pack("{s:s, s:I}", "volume", args->arg[0], "bytes", bytes))
		       : code;
}

enum cli_exit cli_volume_move(struct cli *cli, const struct cli_args *args)
{
	enum cli_exit code = CLI_OK;
	char question[240];

	(void)snprintf(question, sizeof question,
		       "Move the copy of volume %.40s from %.40s to %.40s (until the new one is "
		       "complete, the volume has only one complete copy)",
		       args->arg[0], args->arg[1], args->arg[2]);
	if (!cli_has(args, "yes"))
		code = confirm_ask(cli, "--yes", question);
	return code == CLI_OK ? order(cli, args, "VolumeMove",
				      json_pack("{s:s, s:s, s:s}", "volume", args->arg[0], "from",
						args->arg[1], "to", args->arg[2]))
			      : code;
}

/* ---- snapshots ---- */

static enum cli_exit ask_snapshots(struct cli *cli, const char *volume, json_t **ret)
{
	call_member(cli, cli->err);
	return call_agent(cli, "VolumeSnapshots", json_pack("{s:s*}", "volume", volume),
			  SNAPSHOTS_TIMEOUT_US, ret);
}

static size_t width_of(const json_t *list, const char *key, size_t least)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		size_t n = text_width(field_string(json_array_get(list, i), key));

		least = n > least ? n : least;
	}
	return least;
}

enum cli_exit cli_volume_snapshots(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *reply = NULL;
	enum cli_exit code = ask_snapshots(cli, args->arg[0], &reply);
	const json_t *snapshot, *list = field_array(reply, "snapshots");
	size_t volumes = width_of(list, "volume", strlen("VOLUME"));
	size_t names = width_of(list, "name", strlen("SNAPSHOT"));

	if (code != CLI_OK)
		return code;
	if (cli->json)
		return cli_print_json(cli, json_incref(reply));
	text_put_column(cli->out, "VOLUME", TEXT_ALL, volumes + 2);
	text_put_column(cli->out, "SNAPSHOT", TEXT_ALL, names + 2);
	fputs("CREATED              SIZE      NODES\n", cli->out);
	field_each (snapshot, reply, "snapshots") {
		_cleanup_free_ char *size = NULL;
		size_t n = 0;
		FILE *out = open_memstream(&size, &n);

		if (!out)
			return cli_fail(cli, CLI_FAILED, "Error", "no memory");
		if (field_integer(snapshot, "bytes") > 0)
			text_put_bytes(out, field_integer(snapshot, "bytes"));
		else
			fputc('-', out);
		fclose(out);
		text_put_column(cli->out, field_string(snapshot, "volume"), TEXT_ALL, volumes + 2);
		text_put_column(cli->out, field_string(snapshot, "name"), TEXT_ALL, names + 2);
		text_put_clock(cli->out, field_integer(snapshot, "created_wall_us"), false);
		text_print(cli->out, "  %-8s  ", size);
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

static enum cli_exit find_snapshot(struct cli *cli, const struct cli_args *args, json_t **ret_reply,
				   const json_t **ret)
{
	enum cli_exit code = ask_snapshots(cli, args->arg[0], ret_reply);
	const json_t *other;

	if (code != CLI_OK)
		return code;
	*ret = field_find(*ret_reply, "snapshots", args->arg[1]);
	field_each (other, *ret_reply, "snapshots")
		if (other != *ret && field_is(other, "name", args->arg[1]))
			return cli_fail(
				cli, CLI_FAILED, "AmbiguousSnapshot",
				"volume %s has two snapshots %s, of different times (or the "
				"clocks of its nodes differed): holdfast volume snapshots %s. To "
				"use one, first stop the node that has the other: holdfast server "
				"stop NODE",
				args->arg[0], args->arg[1], args->arg[0]);
	return *ret ? CLI_OK
		    : cli_fail(cli, CLI_FAILED, "NoSuchSnapshot",
			       "volume %s has no snapshot %s. To list them: holdfast volume "
			       "snapshots %s",
			       args->arg[0], args->arg[1], args->arg[0]);
}

/* On the node that is asked, if it has the snapshot. */
static enum cli_exit mount_snapshot(struct cli *cli, const struct cli_args *args, const char *path)
{
	_cleanup_json_ json_t *snapshots = NULL, *status = NULL, *reply = NULL;
	const json_t *snapshot = NULL, *server, *places;
	const char *on = NULL;
	struct cli there = *cli;
	enum cli_exit code;

	if (path[0] != '/')
		return cli_usage(cli, "--mount: '%s' is no full path", path);
	code = find_snapshot(cli, args, &snapshots, &snapshot);
	if (code == CLI_OK)
		code = call_status(cli, &status);
	if (code != CLI_OK)
		return code;
	places = field_array(snapshot, "servers");
	field_each (server, status, "servers")
		for (size_t i = 0; field_bool(server, "self") && i < json_array_size(places); i++)
			if (field_is(server, "name", json_string_value(json_array_get(places, i))))
				on = field_string(server, "name");
	if (!on)
		there.host = on = json_string_value(json_array_get(places, 0));
	code = call_agent(&there, "VolumeStep",
			  json_pack("{s:I, s:s, s:s, s:s}", "volume", field_integer(snapshot, "id"),
				    "step", "mount", "name", args->arg[1], "path", path),
			  ACCEPT_TIMEOUT_US, &reply);
	if (code != CLI_OK)
		return code;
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
static size_t find_old(struct cli *cli, const char *volume, const char *oldest, enum old_way way,
		       enum cli_exit *ret)
{
	_cleanup_json_ json_t *list = NULL;
	enum cli_exit code = ask_snapshots(cli, volume, &list);
	const char *newest = "";
	const json_t *old;
	size_t n = 0;

	field_each (old, list, "snapshots") {
		const char *name = field_string(old, "name");

		if (is_by_time(name) && strcmp(name, newest) > 0)
			newest = name;
	}
	field_each (old, list, "snapshots") {
		_cleanup_json_ json_t *reply = NULL;
		const char *name = field_string(old, "name");

		if (code != CLI_OK || !is_by_time(name) || strcmp(name, oldest) >= 0 ||
		    (way != OLD_REMOVE && strcmp(name, newest) == 0))
			continue;
		n++;
		if (way != OLD_COUNT)
			code = call_agent(cli, "VolumeSnapshot",
					  json_pack("{s:s, s:s, s:b}", "volume", volume, "name",
						    name, "delete", true),
					  ACCEPT_TIMEOUT_US, &reply);
	}
	*ret = code;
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
	char oldest[TIME_NAME_SIZE];
	enum cli_exit code;
	struct tm tm;
	size_t n;

	(void)strftime(oldest, sizeof oldest, "%Y%m%d-%H%M%S", gmtime_r(&since, &tm));
	n = find_old(cli, args->arg[0], oldest, OLD_REMOVE_ALL_BUT_NEWEST, &code);
	while (code == CLI_OK && n && !ha_time_reached(until, clock_boot())) {
		(void)usleep(200000);
		n = find_old(cli, args->arg[0], oldest, OLD_COUNT, &code);
	}
	code = give(cli, args, "VolumeSnapshot",
		    json_pack("{s:s, s:b}", "volume", args->arg[0], "delete", false), true);
	if (code == CLI_OK)
		(void)find_old(cli, args->arg[0], oldest, OLD_REMOVE, &code);
	return code;
}

enum cli_exit cli_volume_snapshot(struct cli *cli, const struct cli_args *args)
{
	const char *path = cli_value(args, "mount");
	bool remove = cli_has(args, "delete");
	uint64_t keep_us = 0;
	enum cli_exit code = cli_time(cli, args, "keep-for", &keep_us);

	if (code != CLI_OK)
		return code;
	if (keep_us && (remove || path || args->arg[1]))
		return cli_usage(cli, "--keep-for is for snapshots without a name");
	if (keep_us)
		return renew_snapshots(cli, args, keep_us);
	if ((remove || path) && !args->arg[1])
		return cli_usage(cli, "%s: which snapshot?", remove ? "--delete" : "--mount");
	if (remove && path)
		return cli_usage(cli, "--delete does not go with --mount");
	return path ? mount_snapshot(cli, args, path)
		    : order(cli, args, "VolumeSnapshot",
			    json_pack("{s:s, s:s*, s:b}", "volume", args->arg[0], "name",
				      args->arg[1], "delete", remove));
}

enum cli_exit cli_volume_delete(struct cli *cli, const struct cli_args *args)
{
	bool purge = cli_has(args, "purge");
	enum cli_exit code = CLI_OK;
	char question[160];

	(void)snprintf(question, sizeof question,
		       purge ? "Stop volume %.40s and remove its data for good"
			     : "Stop volume %.40s and delete it (it can be restored for 8 hours)",
		       args->arg[0]);
	if (!cli_has(args, "yes"))
		code = confirm_ask(cli, "--yes", question);
	return code == CLI_OK
		       ? order(cli, args, "VolumeDelete",
			       json_pack("{s:s, s:b}", "volume", args->arg[0], "purge", purge))
		       : code;
}

/* What would be lost is said first. */
static enum cli_exit confirm_back(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *reply = NULL;
	_cleanup_free_ char *since = NULL;
	const json_t *snapshot = NULL;
	enum cli_exit code = find_snapshot(cli, args, &reply, &snapshot);
	char question[240];
	size_t n = 0;
	FILE *out = open_memstream(&since, &n);

	if (!out)
		return cli_fail(cli, CLI_FAILED, "Error", "no memory");
	text_put_clock(out, field_integer(snapshot, "created_wall_us"), false);
	fclose(out);
	if (code != CLI_OK || cli_has(args, "yes"))
		return code;
	(void)snprintf(
		question, sizeof question,
		"Give volume %.40s the data of %s back, and keep what was written since then only "
		"as another snapshot",
		args->arg[0], since);
	return confirm_ask(cli, "--yes", question);
}

enum cli_exit cli_volume_restore(struct cli *cli, const struct cli_args *args)
{
	enum cli_exit code = args->arg[1] ? confirm_back(cli, args) : CLI_OK;

	if (code == CLI_OK)
		code = give(
			cli, args, "VolumeRestore",
			json_pack("{s:s, s:s*}", "volume", args->arg[0], "snapshot", args->arg[1]),
			args->arg[1] != NULL);
	if (code == CLI_OK && args->arg[1] && !cli->json)
		fputs("The data are written when its group starts, before anything uses them.\n",
		      cli->out);
	return code;
}

enum cli_exit cli_volume_heal(struct cli *cli, const struct cli_args *args)
{
	const char *keep = cli_value(args, "keep");

	if (!keep)
		return cli_usage(cli, "--keep: the node or site whose data are kept is missing");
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

/* Of a pair that is there; CLI_USAGE: there is none. */
static enum cli_exit change_pair(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *reply = NULL;
	enum cli_exit code =
		call_agent(cli, "VolumeList", json_pack("{s:s}", "volume", args->arg[0]),
			   CALL_TIMEOUT_US, &reply);
	const json_t *volume = json_array_get(json_object_get(reply, "volumes"), 0);

	if (code != CLI_OK)
		return code;
	if (!*field_string(json_object_get(volume, "pair"), "site"))
		return CLI_USAGE;
	return order(cli, args, "PairModify",
		     json_pack("{s:s, s:s*, s:s*}", "volume", args->arg[0], "mode",
			       cli_value(args, "mode"), "when_cut", cli_value(args, "when-cut")));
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
	enum cli_exit code = key_read(cli, args, key);

	if (code == CLI_OK)
		code = order(cli, args, "PairComplete",
			     json_pack("{s:s, s:s, s:b}", "volume", args->arg[0], "key", key,
				       "overwrite", overwrite));
	explicit_bzero(key, sizeof key);
	return code;
}

enum cli_exit cli_volume_pair(struct cli *cli, const struct cli_args *args)
{
	bool overwrite = cli_has(args, "overwrite");
	bool changes = cli_has(args, "mode") || cli_has(args, "when-cut");
	enum cli_exit code;

	if (args->arg[1])
		return key_refuse(cli, "--key");
	if (cli_has(args, "key") && changes)
		return cli_usage(cli, "--mode and --when-cut do not go with --key");
	if (cli_has(args, "key"))
		return use_key(cli, args, overwrite);
	call_member(cli, cli->err);
	if (overwrite)
		return cli_usage(cli, "--overwrite goes with --key");
	code = changes ? change_pair(cli, args) : CLI_USAGE;
	if (code == CLI_USAGE && cli_has(args, "when-cut"))
		return cli_usage(cli, "--when-cut is for a volume that is paired");
	return code == CLI_USAGE ? make_key(cli, args) : code;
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
	enum cli_exit code = CLI_OK;
	char question[120];

	(void)snprintf(question, sizeof question, "End the copying of volume %.40s to another site",
		       args->arg[0]);
	if (!cli_has(args, "yes"))
		code = confirm_ask(cli, "--yes", question);
	return code == CLI_OK
		       ? order(cli, args, "PairRemove", json_pack("{s:s}", "volume", args->arg[0]))
		       : code;
}
