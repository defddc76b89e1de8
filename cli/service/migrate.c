/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add --replicate`: creates the volumes and copies the data
 * (docs/design/applications.md, "Moving data to a volume"). A volume's notes say whether it is
 * complete. Until then the original counts, and afterwards only the volume.
 */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "cli/commands/volume.h"
#include "include/status.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

#define JOB_TIMEOUT_US (120 * USEC_PER_SEC)
#define POLL_MS	       250
#define BAR_WIDTH      30
#define PROGRESS_STEP  10

/* Stores why the migration has failed, and evaluates to false. */
#define fail(s, ...) ((void)snprintf((s)->failure, sizeof(s)->failure, __VA_ARGS__), false)
#define for_each_replica(s, replica)                                                         \
	for (size_t replica##_i = 0; (replica = json_array_get((s)->replicas, replica##_i)); \
	     replica##_i++)

/* Draws a bar on a terminal, and otherwise prints a line for each tenth. */
static void show_progress(const struct service *s, const char *what, int percent, int *shown)
{
	static const char bar[BAR_WIDTH + 1] = "##############################";
	FILE *out = cli_progress_stream(s->cli);

	if (percent <= *shown || percent > 100)
		return;
	if (isatty(fileno(out)))
		fprintf(out, "\r%s [%-*.*s] %3d %%%s", what, BAR_WIDTH, percent * BAR_WIDTH / 100,
			bar, percent, percent == 100 ? "\n" : "");
	else if (*shown < 0 || percent / PROGRESS_STEP > *shown / PROGRESS_STEP)
		fprintf(out, "%s: %d %%\n", what, percent);
	fflush(out);
	*shown = percent;
}

static bool pause_briefly(struct service *s)
{
	(void)poll(NULL, 0, POLL_MS);
	return !service_is_interrupted(s);
}

/* Prints the messages of the command only if it fails. */
static bool run_command(const struct service *s, const char *const words[])
{
	FILE *err = cli_capture_open();
	json_auto_t *result = service_run_command(s->cli, words, err ?: s->cli->err);
	_cleanup_free_ char *messages = err ? cli_capture_finish(err) : NULL;

	if (!result && messages)
		fputs(messages, s->cli->err);
	return result;
}

/* ---- volumes ---- */

static json_t *make_notes(const struct service *s, const json_t *replica, bool complete)
{
	json_auto_t *notes =
		json_pack("{s:s, s:s, s:b}", "unit", s->unit, "directory",
			  field_get_string(replica, "directory"), "complete", complete);
	_cleanup_free_ char *text = json_dumps(notes, JSON_COMPACT);

	return json_string(text);
}

static bool create_volume(struct service *s, json_t *replica)
{
	const char *name = field_get_string(replica, "volume");
	struct cli cli = cli_copy_nonfatal(s->cli);
	char what[SERVICE_LINE_SIZE];
	json_int_t job;
	int shown = -1;

	cli.json = false;
	job = field_get_int(
		call_agent(&cli, "VolumeCreate",
			   json_pack("{s:s, s:I, s:[s, s], s:o}", "name", name, "bytes",
				     field_get_int(replica, "bytes") >> 22 << 22, "nodes",
				     s->replica_nodes[s->source], s->replica_nodes[!s->source],
				     "notes", make_notes(s, replica, false)),
			   JOB_TIMEOUT_US),
		"job");
	(void)snprintf(what, sizeof what, "Creating volume %s", name);
	while (!cli.failure) {
		_cleanup_json_ json_t *reply =
			call_agent(&cli, "JobGet", json_pack("{s:I}", "job", job), CALL_TIMEOUT_US);
		const json_t *state = json_object_get(reply, "job");
		bool done = field_equals(state, "state", "succeeded");

		if (!done && !field_equals(state, "state", "running"))
			return fail(s, "cannot create volume %s: %s", name,
				    field_get_string(state, "message"));
		show_progress(s, what, done ? 100 : (int)field_get_int(state, "percent"), &shown);
		if (done || !pause_briefly(s))
			return done;
	}
	return fail(s, "cannot create volume %s", name);
}

static bool create_volumes(struct service *s)
{
	json_t *replica;

	for (size_t i = 0; i < 2; i++)
		if (s->lacks_group[i] &&
		    !service_run_step(s, s->replica_nodes[i], s->unit, "use-empty-disk",
				      json_pack("{s:s, s:s}", "device", s->empty_disk,
						"volume_group", s->volume_group)))
			return fail(s, "cannot create volume group %s", s->volume_group);
	volume_configure_storage(s->cli, s->volume_group);
	for_each_replica (s, replica)
		if (!field_get_bool(replica, "exists") && !create_volume(s, replica))
			return false;
	return true;
}

/* ---- the copy ---- */

static const json_t *run_replica_step(const struct service *s, const char *node, const char *unit,
				      const char *step, const json_t *replica)
{
	return service_run_step(s, node, unit, step,
				json_pack("{s:s, s:s, s:I, s:b}", "volume",
					  field_get_string(replica, "volume"), "directory",
					  field_get_string(replica, "directory"), "since",
					  field_get_int(replica, "since"), "copied",
					  field_get_bool(replica, "copied")));
}

/* The first pass notes "since" in `replica`, which makes the next pass the last one. */
static bool copy_directory(struct service *s, json_t *replica)
{
	const char *node = s->replica_nodes[s->source];
	bool last = json_object_get(replica, "since");
	const json_t *state, *begun;
	char what[SERVICE_LINE_SIZE];
	int shown = -1;

	if (field_get_bool(replica, "complete"))
		return true;
	if (!run_command(s, (const char *[]){"group", "start", field_get_string(replica, "volume"),
					     "--wait", NULL}) ||
	    !run_command(s, (const char *[]){"group", "move", field_get_string(replica, "volume"),
					     node, "--wait", NULL}))
		return fail(s, "cannot use volume %s on %s", field_get_string(replica, "volume"),
			    node);
	(void)snprintf(what, sizeof what, "%s %s", last ? "Copying the last changes of" : "Copying",
		       field_get_string(replica, "directory"));
	state = begun = run_replica_step(s, node, s->unit, "begin-copy", replica);
	while (state && !field_get_bool(state, "done") && pause_briefly(s)) {
		show_progress(s, what, (int)field_get_int(state, "percent") % 100, &shown);
		state = run_replica_step(s, node, s->unit, "describe-copy", replica);
	}
	if (last && field_get_bool(state, "done"))
		(void)json_object_set_new(replica, "copied", json_true());
	(void)run_replica_step(s, node, s->unit, "end-copy", replica);
	if (!field_get_bool(state, "done"))
		return !s->interrupted &&
		       fail(s, "cannot copy %s", field_get_string(replica, "directory"));
	show_progress(s, what, 100, &shown);
	(void)json_object_set(replica, "since", json_object_get(begun, "since"));
	return true;
}

static bool copy_directories(struct service *s)
{
	json_t *replica;

	for_each_replica (s, replica)
		if (!copy_directory(s, replica))
			return false;
	return true;
}

static bool add_guards(struct service *s, const json_t *replica)
{
	const json_t *node, *entry;

	field_each (node, s->plan, "nodes")
		field_each (entry, s->resolved, "units")
			if (!run_replica_step(s, json_string_value(node),
					      field_get_string(entry, "unit"), "add-guard",
					      replica))
				return fail(
					s,
					"cannot keep the service from starting without its volume");
	return true;
}

/* Plans the configuration with the volumes, from the text that is now in force. */
static bool plan_with_volumes(struct service *s)
{
	s->old_text = config_fetch_text(s->cli);
	(void)json_object_set_new(s->options, "volumes_exist", json_true());
	service_make_plan(s, "add-service");
	return service_apply_text(s->cli, field_get_string(s->plan, "text"), "--dry-run",
				  PRINT_ON_FAILURE) ||
	       fail(s, "the nodes did not accept the new configuration");
}

bool service_copy_while_running(struct service *s)
{
	return create_volumes(s) && plan_with_volumes(s) && copy_directories(s);
}

/* A process that still wrote to the original would lose those writes. */
static bool is_stopped_everywhere(struct service *s)
{
	const json_t *entry;

	for (size_t i = 0; i < 2; i++)
		field_each (entry, s->resolved, "units") {
			const char *unit = field_get_string(entry, "unit");
			const json_t *state =
				service_run_step(s, s->replica_nodes[i], unit, "inspect", NULL);

			if (!state || field_get_bool(state, "running"))
				return fail(s, "%s has not stopped on %s", unit,
					    s->replica_nodes[i]);
		}
	return true;
}

static bool mark_complete(struct service *s, json_t *replica)
{
	struct cli cli = cli_copy_nonfatal(s->cli);

	cli.json = false;
	/* The change may take effect even if its reply is lost. */
	(void)json_object_set_new(replica, "complete", json_true());
	(void)call_agent(&cli, "VolumeModify",
			 json_pack("{s:s, s:o}", "volume", field_get_string(replica, "volume"),
				   "notes", make_notes(s, replica, true)),
			 JOB_TIMEOUT_US);
	return !cli.failure || fail(s, "cannot record that volume %s is complete",
				    field_get_string(replica, "volume"));
}

bool service_switch_to_volumes(struct service *s)
{
	json_t *replica;

	for_each_replica (s, replica)
		if (!add_guards(s, replica))
			return false;
	if (!is_stopped_everywhere(s) || !copy_directories(s) || service_is_interrupted(s))
		return false;
	for_each_replica (s, replica)
		if (!field_get_bool(replica, "complete") && !mark_complete(s, replica))
			return false;
	for_each_replica (s, replica)
		for (size_t i = 0; i < 2; i++)
			if (!run_replica_step(s, s->replica_nodes[i], s->unit, "set-aside",
					      replica))
				return fail(s, "cannot rename %s on %s",
					    field_get_string(replica, "directory"),
					    s->replica_nodes[i]);
	return plan_with_volumes(s);
}

/* ---- undoing ---- */

bool service_has_moved_data(const struct service *s)
{
	json_t *replica;

	for_each_replica (s, replica)
		if (field_get_bool(replica, "complete") && !field_get_bool(replica, "in_use"))
			return true;
	return false;
}

void service_abandon_copies(struct service *s)
{
	struct cli quiet = cli_copy_quiet(s->cli);
	const json_t *list = call_agent(&quiet, "VolumeList", json_object(), CALL_TIMEOUT_US),
		     *node;
	json_t *replica;

	for_each_replica (s, replica) {
		json_auto_t *notes = service_read_volume_notes(
			field_find_by_name(list, "volumes", field_get_string(replica, "volume")),
			s->unit);
		bool done = list;

		if (list && (!notes || field_get_bool(notes, "complete")))
			continue;
		/* A node that answers gets its service back, whatever the others do. */
		field_each (node, s->plan, "nodes")
			done &= list && run_replica_step(s, json_string_value(node), s->unit,
							 "undo-copy", replica);
		(void)json_object_set_new(replica, "abandoned", json_boolean(done));
	}
}

/* The volume goes last, because its notes are how a later command finds the rest. */
void service_delete_copies(struct service *s)
{
	json_t *replica;

	for_each_replica (s, replica) {
		const char *name = field_get_string(replica, "volume");
		const char *words[] = {"volume", "delete", name, "--purge",
				       "--yes",	 "--wait", NULL};

		if (!json_object_get(replica, "abandoned") ||
		    (field_get_bool(replica, "abandoned") && run_command(s, words)))
			continue;
		text_printf(s->cli->err,
			    "Volume %s is left. To remove it: holdfast service remove %s\n", name,
			    s->unit);
		s->problems++;
	}
}
