/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: copies the data to their disk or volume (docs/design/applications.md,
 * "Moving data to the storage"). The guards say whether a copy is complete. Until then the original
 * counts, and afterwards only the copy.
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

bool service_run_quietly(const struct service *s, const char *const words[])
{
	FILE *err = cli_capture_open();
	json_auto_t *result = service_run_command(s->cli, words, err ?: s->cli->err);
	_cleanup_free_ char *messages = err ? cli_capture_finish(err) : NULL;

	if (!result && messages)
		fputs(messages, s->cli->err);
	return result;
}

/* ---- volumes ---- */

static json_t *make_notes(const struct service *s, bool complete)
{
	json_auto_t *notes = message_json(volume_notes, .unit = s->unit, .complete = complete);
	_cleanup_free_ char *text = json_dumps(notes, JSON_COMPACT);

	return json_string(text);
}

static bool create_volume(struct service *s)
{
	const struct migration *m = s->migration;
	const char *name = m->volume;
	struct cli cli = cli_copy_nonfatal(s->cli);
	char what[SERVICE_LINE_SIZE];
	json_int_t job;
	int shown = -1;

	cli.json = false;
	job = field_get_int(
		call_agent(&cli, "VolumeCreate",
			   json_pack("{s:s, s:I, s:b, s:[s, s], s:o}", "name", name, "bytes",
				     m->volume_bytes >> 22 << 22, "thin", m->snapshots, "nodes",
				     m->nodes[m->source], m->nodes[!m->source], "notes",
				     make_notes(s, false)),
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

static bool prepare_volume(struct service *s)
{
	struct migration *m = s->migration;

	for (size_t i = 0; i < 2; i++)
		if (m->lacks_group[i] &&
		    !service_run_step(s, m->nodes[i], s->unit, "use-empty-disk",
				      message_json(storage_request, .device = m->empty_disk,
						   .volume_group = m->volume_group)))
			return fail(s, "cannot create volume group %s", m->volume_group);
	for (size_t i = 0; i < 2; i++)
		if (m->lacks_pool[i] &&
		    !service_run_step(s, m->nodes[i], s->unit, "create-pool",
				      message_json(storage_request, .volume_group = m->volume_group,
						   .thin_pool = m->thin_pool,
						   .bytes = m->pool_bytes)))
			return fail(s, "cannot create thin pool %s", m->thin_pool);
	if (m->thin_pool)
		volume_configure_storage(s->cli,
					 message_format("%s/%s", m->volume_group, m->thin_pool));
	else
		volume_configure_storage(s->cli, m->volume_group);
	return m->volume_exists || create_volume(s);
}

static bool start_volume_on_source(struct service *s)
{
	const struct migration *m = s->migration;
	const char *node = m->nodes[m->source];

	if (!service_run_quietly(s,
				 (const char *[]){"group", "start", m->volume, "--wait", NULL}) ||
	    !service_run_quietly(
		    s, (const char *[]){"group", "move", m->volume, node, "--wait", NULL}))
		return fail(s, "cannot use volume %s on %s", m->volume, node);
	return true;
}

static bool mark_volume_complete(struct service *s)
{
	struct cli cli = cli_copy_nonfatal(s->cli);

	cli.json = false;
	(void)call_agent(&cli, "VolumeModify",
			 json_pack("{s:s, s:o}", "volume", s->migration->volume, "notes",
				   make_notes(s, true)),
			 JOB_TIMEOUT_US);
	return !cli.failure ||
	       fail(s, "cannot record that volume %s is complete", s->migration->volume);
}

/* ---- the copy ---- */

enum job { FIRST_PASS, LAST_PASS, DISCARD };

static bool has_complete_directory(const struct migration *m)
{
	for (size_t i = 0; i < m->n_directories; i++)
		if (m->directories[i].complete)
			return true;
	return false;
}

static bool is_volume_unused(const struct migration *m)
{
	return *m->volume && !m->volume_complete && !has_complete_directory(m);
}

static struct copy_job describe_job(const struct migration *m, const struct data_directory *d,
				    enum job job)
{
	return (struct copy_job){
		.directory = d->path,
		.device = m->device,
		.mount_point = m->mount_point,
		.since = job == LAST_PASS ? d->since : 0,
		.format = job == FIRST_PASS && d == m->directories && is_volume_unused(m),
		.replace = job != LAST_PASS && d->guarded,
		.discard = job == DISCARD,
	};
}

static struct copy_progress run_copy_step(const struct service *s, const char *node,
					  const char *step, const struct copy_job *job)
{
	return message_decode(copy_progress, service_run_step(s, node, s->unit, step,
							      message_encode(copy_job, job)));
}

static bool end_copy(const struct service *s, const char *node, const char *device)
{
	return service_run_step(s, node, s->unit, "end-copy",
				message_json(storage_request, .device = device));
}

bool service_run_copy(struct service *s, const char *node, const struct copy_job *job,
		      json_int_t *ret_since)
{
	struct copy_progress state = run_copy_step(s, node, "begin-copy", job);
	char what[SERVICE_LINE_SIZE];
	int shown = job->discard ? 100 : -1;

	(void)snprintf(what, sizeof what, "%s %s",
		       job->since ? "Copying the last changes of" : "Copying", job->directory);
	*ret_since = state.since;
	while (state.present && !state.done) {
		(void)poll(NULL, 0, POLL_MS);
		if (!job->discard && service_is_interrupted(s))
			break;
		show_progress(s, what, (int)state.percent % 100, &shown);
		state = run_copy_step(s, node, "describe-copy", job);
	}
	(void)end_copy(s, node, job->device);
	if (state.done)
		show_progress(s, what, 100, &shown);
	return state.done;
}

static bool run_job(struct service *s, struct data_directory *d, enum job job)
{
	const struct copy_job input = describe_job(s->migration, d, job);

	return service_run_copy(s, s->migration->nodes[s->migration->source], &input, &d->since);
}

static bool copy_directories(struct service *s, enum job pass)
{
	struct migration *m = s->migration;

	for (struct data_directory *d = m->directories; d < m->directories + m->n_directories;
	     d++) {
		if (d->complete)
			continue;
		if (m->kind == STORAGE_NEW_VOLUME && !start_volume_on_source(s))
			return false;
		d->attempted = true;
		if (!run_job(s, d, pass))
			return !s->interrupted && fail(s, "cannot copy %s", d->path);
	}
	return true;
}

/* The copy of a command that was killed may still have the disk mounted on another node. */
static bool end_earlier_copies(struct service *s)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; m->n_directories && i < m->n_nodes; i++) {
		const json_t *disk;

		if (!end_copy(s, m->nodes[i], m->device))
			return fail(s, "%s has not answered", m->nodes[i]);
		if (m->kind != STORAGE_NEW_DISK)
			continue;
		disk = service_run_step(s, m->nodes[i], s->unit, "inspect-storage",
					message_json(storage_request, .device = m->device));
		if (!message_decode(storage_state, disk).usable)
			return fail(s, "%s may be in use on %s", m->device, m->nodes[i]);
	}
	return true;
}

static bool add_guard(struct service *s, const char *node, const char *unit,
		      const struct data_directory *d)
{
	const struct migration *m = s->migration;
	const struct guard guard = {.directory = d->path,
				    .device = m->device,
				    .mount_point = m->mount_point,
				    .source = m->nodes[m->source],
				    .complete = d->complete};

	if (!service_run_step(s, node, unit, "add-guard", message_encode(guard, &guard)))
		return fail(s, "cannot keep the service from starting without its storage");
	return true;
}

static bool add_guards(struct service *s)
{
	struct migration *m = s->migration;
	const char *node;

	for (struct data_directory *d = m->directories; d < m->directories + m->n_directories;
	     d++) {
		d->guarded = true;
		each_string (node, s->plan.nodes)
			each_item (entry, s->resolved.units)
				if (!add_guard(s, node, entry->unit, d))
					return false;
	}
	return true;
}

/* Plans the configuration with the storage, from the text that is now in force. */
static bool plan_with_storage(struct service *s)
{
	const struct plan checked = s->plan;

	s->old_text = config_fetch_text(s->cli);
	s->request.volumes_exist = true;
	service_make_plan(s, "add-service");
	/* The checks of the nodes and of the address hold only for that group. */
	if (strcmp(s->plan.group, checked.group) != 0 ||
	    s->plan.is_protected != checked.is_protected) {
		s->plan = checked;
		return fail(s, "the group of the service has changed meanwhile");
	}
	return service_apply_text(s->cli, s->plan.text, "--dry-run", PRINT_ON_FAILURE) ||
	       fail(s, "the nodes did not accept the new configuration");
}

bool service_copy_while_running(struct service *s)
{
	if (*s->migration->volume && !prepare_volume(s))
		return false;
	return plan_with_storage(s) && end_earlier_copies(s) && copy_directories(s, FIRST_PASS);
}

bool service_stop_units(struct service *s)
{
	each_item (entry, s->plan.resources)
		if (!service_run_quietly(s, (const char *[]){"resource", "stop", entry->resource,
							     "--wait", NULL}))
			return fail(s, "cannot stop %s", entry->unit);
	return true;
}

/* A process that still wrote to the original would lose those writes. */
static bool is_stopped_everywhere(struct service *s)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_nodes; i++)
		each_item (entry, s->resolved.units) {
			const char *unit = entry->unit;
			const struct unit_state state = service_inspect_unit(s, m->nodes[i], unit);

			if (!state.present || state.running)
				return fail(s, "%s has not stopped on %s", unit, m->nodes[i]);
		}
	return true;
}

static bool set_original_aside(struct service *s, const char *directory)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_nodes; i++)
		if (!service_run_step(s, m->nodes[i], s->unit, "set-aside",
				      message_json(storage_request, .directory = directory)))
			return fail(s, "cannot rename %s on %s", directory, m->nodes[i]);
	return true;
}

static bool set_originals_aside(struct service *s)
{
	const struct migration *m = s->migration;

	each_item (volume, m->direct_volumes)
		if (!set_original_aside(s, volume->notes.directory))
			return false;
	for (size_t i = 0; i < m->n_directories && service_is_volume(m->device); i++)
		if (!set_original_aside(s, m->directories[i].path))
			return false;
	return true;
}

bool service_switch_to_storage(struct service *s)
{
	struct migration *m = s->migration;

	if (!add_guards(s))
		return false;
	if (!is_stopped_everywhere(s) || !copy_directories(s, LAST_PASS) ||
	    service_is_interrupted(s))
		return false;
	/* A guard may change even if the reply is lost. */
	for (size_t i = 0; i < m->n_directories; i++)
		m->directories[i].complete = true;
	if (!add_guards(s))
		return false;
	if (*m->volume && !m->volume_complete && !mark_volume_complete(s))
		return false;
	return set_originals_aside(s) && plan_with_storage(s);
}

/* ---- undoing ---- */

bool service_has_moved_data(const struct service *s)
{
	const struct migration *m = s->migration;

	return m && (has_complete_directory(m) || m->direct_volumes.n);
}

static bool undo_copy(const struct service *s, const char *node)
{
	const struct migration *m = s->migration;
	json_auto_t *directories = json_array();
	const struct storage_request request = {.volume = m->volume, .directories = directories};

	for (size_t i = 0; i < m->n_directories; i++)
		strings_append(directories, m->directories[i].path);
	if (!service_run_step(s, node, s->unit, "undo-copy",
			      message_encode(storage_request, &request)))
		return false;
	return end_copy(s, node, m->device);
}

void service_abandon_copies(struct service *s)
{
	const char *node;

	s->migration->abandoned = true;
	/* A node that answers gets its service back, whatever the others do. */
	each_string (node, s->plan.nodes)
		s->migration->abandoned &= undo_copy(s, node);
}

static bool volume_may_exist(const struct service *s)
{
	struct cli quiet = cli_copy_quiet(s->cli);
	const json_t *list = call_agent(&quiet, "VolumeList", json_object(), CALL_TIMEOUT_US);
	const json_t *volume = field_find_by_name(list, "volumes", s->migration->volume);
	const struct volume_notes notes = service_parse_notes(field_get_string(volume, "notes"));

	s->migration->abandoned &= list != NULL;
	return !list ||
	       (strcmp(notes.unit, s->unit) == 0 && !field_get_int(volume, "deleted_wall_us"));
}

/* The volume goes last, because its notes are how a later command finds the rest. */
static void delete_volume(struct service *s)
{
	const char *name = s->migration->volume;
	const char *words[] = {"volume", "delete", name, "--purge", "--yes", "--wait", NULL};

	if (!volume_may_exist(s) || (s->migration->abandoned && service_run_quietly(s, words)))
		return;
	text_printf(s->cli->err, "Volume %s is left. To remove it: holdfast service remove %s\n",
		    name, s->unit);
	s->problems++;
}

void service_delete_copies(struct service *s)
{
	struct migration *m = s->migration;

	if (is_volume_unused(m)) {
		delete_volume(s);
		return;
	}
	for (struct data_directory *d = m->directories; d < m->directories + m->n_directories;
	     d++) {
		if (!d->attempted || run_job(s, d, DISCARD))
			continue;
		text_printf(s->cli->err,
			    "An unused copy of %s is left in the directory " COPIES_DIRECTORY
			    " on %s.\n",
			    d->path, m->device);
		s->problems++;
	}
	s->problems += !m->abandoned;
}
