/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: copies the data to their disk or volume (docs/design/applications.md,
 * "Moving data to the storage"). The guards say whether a copy is complete. Until then the original
 * counts, and afterwards only the copy.
 */
#include "agent/operations/service/service.h"

#include <poll.h>
#include <string.h>

#define JOB_TIMEOUT_US (120 * USEC_PER_SEC)
#define POLL_MS	       250
#define PROGRESS_STEP  10

/* Reports each tenth. *shown is negative at first. */
static void show_progress(const struct service *s, const char *what, int percent, int *shown)
{
	if (percent <= *shown || percent > 100)
		return;
	if (*shown < 0 || percent / PROGRESS_STEP > *shown / PROGRESS_STEP)
		service_report(s, "%s: %d %%", what, percent);
	*shown = percent;
}

/* ---- the journal ---- */

/* ---- volumes ---- */

static json_t *make_notes(const struct service *s, bool complete)
{
	json_auto_t *notes = message_json(volume_notes, .unit = s->unit, .complete = complete);
	_cleanup_free_ char *text = json_dumps(notes, JSON_COMPACT);

	return json_string(text);
}

/* `what` names the job in reports of its progress. NULL reports none, and cannot be interrupted. */
static bool run_volume_job(struct service *s, const char *method, json_t *parameters,
			   const char *what)
{
	const json_t *begun = service_call(s, NULL, method, parameters, JOB_TIMEOUT_US);
	int shown = what ? -1 : 100;

	while (begun && !(what && service_is_interrupted(s))) {
		const json_t *state = json_object_get(
			service_call(s, NULL, "JobGet",
				     json_pack("{s:I, s:I}", "job", field_get_int(begun, "job"),
					       "wait_us", (json_int_t)USEC_PER_SEC),
				     JOB_TIMEOUT_US),
			"job");
		bool done = field_equals(state, "state", "succeeded");

		if (!done && !field_equals(state, "state", "running")) {
			if (state)
				service_warn(s, "%s", field_get_string(state, "message"));
			break;
		}
		show_progress(s, what, done ? 100 : (int)field_get_int(state, "percent"), &shown);
		if (done)
			return true;
	}
	return false;
}

static bool create_volume(struct service *s)
{
	const struct migration *m = s->migration;
	json_t *parameters =
		json_pack("{s:s, s:I, s:b, s:[s, s], s:o}", "name", m->volume, "bytes",
			  m->volume_bytes >> 22 << 22, "thin", m->snapshots, "nodes",
			  m->nodes[m->source], m->nodes[!m->source], "notes", make_notes(s, false));

	return run_volume_job(s, "VolumeCreate", parameters,
			      message_format("Creating volume %s", m->volume)) ||
	       (!s->interrupted && service_fail(s, "cannot create volume %s", m->volume));
}

/* The section stays even if the addition is undone, as does the volume group. */
static bool configure_storage(struct service *s)
{
	const struct config_place place = {.section = CONFIG_STORAGE};
	const struct migration *m = s->migration;
	const char *active;
	char *text;

	if (*s->draft.volume_group && (*s->draft.thin_pool || !m->thin_pool))
		return true;
	active = cluster_get_text(s->op);
	text = active ? operation_require(strdup(active)) : NULL;
	if (text &&
	    config_editor_set(&text, place, "volume_group", json_string(m->volume_group)) >= 0 &&
	    config_editor_set(&text, place, "thin_pool", json_string(m->thin_pool)) >= 0 &&
	    commit_apply(s->op, (struct commit){.text = text, .base = active}))
		return true;
	return service_fail(s, "cannot configure the storage: %s", operation_get_cause(s->op));
}

static bool prepare_volume(struct service *s)
{
	struct migration *m = s->migration;

	for (size_t i = 0; i < 2; i++)
		if (m->lacks_group[i] &&
		    !service_run_step(s, m->nodes[i], s->unit, "use-empty-disk",
				      message_json(storage_request, .device = m->empty_disk,
						   .volume_group = m->volume_group)))
			return service_fail(s, "cannot create volume group %s", m->volume_group);
	for (size_t i = 0; i < 2; i++)
		if (m->lacks_pool[i] &&
		    !service_run_step(s, m->nodes[i], s->unit, "create-pool",
				      message_json(storage_request, .volume_group = m->volume_group,
						   .thin_pool = m->thin_pool,
						   .bytes = m->pool_bytes)))
			return service_fail(s, "cannot create thin pool %s", m->thin_pool);
	return m->volume_exists || (configure_storage(s) && create_volume(s));
}

static bool start_volume_on_source(struct service *s)
{
	const struct migration *m = s->migration;
	const char *node = m->nodes[m->source];
	struct operation attempt = service_begin_attempt(s);
	bool runs = cluster_command_group(&attempt, "GroupStart", m->volume, NULL) &&
		    cluster_command_group(&attempt, "GroupMove", m->volume, node);

	return service_note_failure(s, &attempt, runs) ||
	       service_fail(s, "cannot use volume %s on %s", m->volume, node);
}

static bool mark_volume_complete(struct service *s)
{
	const char *volume = s->migration->volume;

	return service_call(s, NULL, "VolumeModify",
			    json_pack("{s:s, s:o}", "volume", volume, "notes", make_notes(s, true)),
			    JOB_TIMEOUT_US) ||
	       service_fail(s, "cannot record that volume %s is complete", volume);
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
	const char *what = message_format(
		"%s %s", job->since ? "Copying the last changes of" : "Copying", job->directory);
	int shown = job->discard ? 100 : -1;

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
		service_save(s);
		if (!run_job(s, d, pass))
			return !s->interrupted && service_fail(s, "cannot copy %s", d->path);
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
			return service_fail(s, "%s has not answered", m->nodes[i]);
		if (m->kind != STORAGE_NEW_DISK)
			continue;
		disk = service_run_step(s, m->nodes[i], s->unit, "inspect-storage",
					message_json(storage_request, .device = m->device));
		if (!message_decode(storage_state, disk).usable)
			return service_fail(s, "%s may be in use on %s", m->device, m->nodes[i]);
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
		return service_fail(s, "cannot keep the service from starting without its storage");
	return true;
}

static bool add_guards(struct service *s)
{
	struct migration *m = s->migration;
	const char *node;

	for (struct data_directory *d = m->directories; d < m->directories + m->n_directories;
	     d++) {
		d->guarded = true;
		service_save(s);
		each_string (node, s->draft.nodes)
			each_item (entry, s->resolved.units)
				if (!add_guard(s, node, entry->unit, d))
					return false;
	}
	return true;
}

/* The nodes can check the resources of a volume only when it exists. */
static bool check_draft_with_storage(struct service *s)
{
	const struct draft checked = s->draft;
	bool is_valid;

	s->request.volumes_exist = true;
	is_valid = service_try_draft(s, draft_addition, cluster_get_text(s->op)) &&
		   (commit_check(s->op, (struct commit){.text = s->draft.text}) ||
		    service_fail(s, "the nodes did not accept the new configuration"));
	if (is_valid && (strcmp(s->draft.group, checked.group) != 0 ||
			 s->draft.is_protected != checked.is_protected))
		is_valid = service_fail(s, "the group of the service has changed meanwhile");
	s->draft = checked;
	service_save(s);
	return is_valid;
}

bool service_copy_while_running(struct service *s)
{
	if (*s->migration->volume && !prepare_volume(s))
		return false;
	return check_draft_with_storage(s) && end_earlier_copies(s) &&
	       copy_directories(s, FIRST_PASS);
}

bool service_stop_units(struct service *s)
{
	each_item (entry, s->draft.resources)
		if (!service_command(s, "ResourceStop", "resource", entry->resource))
			return service_fail(s, "cannot stop %s", entry->unit);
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
				return service_fail(s, "%s has not stopped on %s", unit,
						    m->nodes[i]);
		}
	return true;
}

static bool set_original_aside(struct service *s, const char *directory)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_nodes; i++)
		if (!service_run_step(s, m->nodes[i], s->unit, "set-aside",
				      message_json(storage_request, .directory = directory)))
			return service_fail(s, "cannot rename %s on %s", directory, m->nodes[i]);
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

bool service_copy_last_changes(struct service *s)
{
	return add_guards(s) && is_stopped_everywhere(s) && copy_directories(s, LAST_PASS);
}

bool service_switch_to_storage(struct service *s)
{
	struct migration *m = s->migration;

	/* A guard may change even if the reply is lost. */
	for (size_t i = 0; i < m->n_directories; i++)
		m->directories[i].complete = true;
	service_save(s);
	if (!add_guards(s))
		return false;
	if (*m->volume && !m->volume_complete && !mark_volume_complete(s))
		return false;
	return set_originals_aside(s);
}

/* ---- undoing ---- */

bool service_has_moved_data(const struct service *s)
{
	const struct migration *m = s->migration;

	return m && (has_complete_directory(m) || m->direct_volumes.n);
}

bool service_has_complete_data(const struct service *s)
{
	for (size_t i = 0; i < s->migration->n_directories; i++)
		if (!s->migration->directories[i].complete)
			return false;
	return true;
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
	each_string (node, s->draft.nodes)
		s->migration->abandoned &= undo_copy(s, node);
}

static bool volume_may_exist(const struct service *s)
{
	const json_t *list = service_fetch_volumes(s);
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

	if (!volume_may_exist(s) ||
	    (s->migration->abandoned &&
	     run_volume_job(s, "VolumeDelete",
			    json_pack("{s:s, s:b}", "volume", name, "purge", true), NULL)))
		return;
	service_warn(s, "Volume %s is left. To remove it: holdfast service remove %s", name,
		     s->unit);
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
		service_warn(s,
			     "An unused copy of %s is left in the directory " COPIES_DIRECTORY
			     " on %s.",
			     d->path, m->device);
		s->problems++;
	}
	s->problems += !m->abandoned;
}
