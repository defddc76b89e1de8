/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the core of one cluster, and carries out its actions. */
#include "witness/service.h"

#include <errno.h>
#include <sys/mman.h>

static const char *get_object_name(void *userdata, enum event_name_kind kind, uint16_t index)
{
	const struct witness_settings *settings = userdata;

	if (kind != NAMED_NODE || index >= settings->n_nodes)
		return NULL;
	return settings->nodes[index].name;
}

static void log_core_event(struct witness_cluster *cluster, const struct event *event)
{
	static const enum log_level levels[EVENT_SEVERITY_COUNT_] = {
		[EVENT_INFO] = LOG_LEVEL_INFO,
		[EVENT_NOTICE] = LOG_LEVEL_NOTICE,
		[EVENT_WARNING] = LOG_LEVEL_WARNING,
		[EVENT_ERROR] = LOG_LEVEL_ERR,
	};
	const struct event_names names = {get_object_name, &cluster->ticket.settings};
	char text[512];

	witness_cluster_log(cluster, levels[event_get_severity(event)], "%s",
			    event_format_message(event, &names, text, sizeof text));
}

/* ---- writes ---- */

/* Copies everything now, because the core may take another offer before the write begins. */
static void prepare_write(struct witness_cluster *cluster)
{
	struct witness_scratch *scratch = cluster->service->scratch;
	struct witness_file *file = &scratch->file;
	struct witness_write *job = NULL;
	int n;

	file->ticket = cluster->ticket;
	file->has_state = true;
	witness_routes_save(cluster, file);
	file->label = *core_witness_get_label(cluster->core);
	file->sealed = cluster->sealed;
	file->n_sealed = cluster->n_sealed;
	core_get_durable_state(cluster->core, &file->durable);
	n = witness_file_encode(file, scratch->file_bytes);
	if (n >= 0)
		job = malloc(sizeof *job + (size_t)n);
	if (!job) {
		cluster->failed_generation = file->durable.generation;
		return;
	}
	*job = (struct witness_write){
		.userdata = cluster, .generation = file->durable.generation, .n = (size_t)n};
	memcpy(job->id, cluster->id, sizeof job->id);
	memcpy(job->data, scratch->file_bytes, job->n);
	free(cluster->delayed_write);
	cluster->delayed_write = job;
}

/* Returns when the next write may begin. Two writes of one file must never overlap. */
static ha_time get_write_time(const struct witness_cluster *cluster)
{
	if ((!cluster->delayed_write && !cluster->copies_due) || cluster->is_writing)
		return HA_TIME_NEVER;
	return witness_cluster_available_at(cluster, BUDGET_WRITES);
}

static void submit_write_if_due(struct witness_cluster *cluster)
{
	struct witness_write *job;

	if (!ha_time_reached(get_write_time(cluster), cluster->service->now))
		return;
	/* The records on disk then never name a copy that has arrived but is not stored. */
	job = cluster->copies_due ? witness_copies_prepare_write(cluster)
				  : TAKE_PTR(cluster->delayed_write);
	if (!job)
		return;
	witness_cluster_charge(cluster, BUDGET_WRITES, 1);
	cluster->is_writing = true;
	witness_writer_submit(cluster->service->writer, job);
}

static void report_write_result(struct witness_cluster *cluster, uint64_t generation, int result)
{
	const struct core_event event = {.type = CORE_EVENT_PERSISTED,
					 .persisted = {.generation = generation, .result = result}};

	witness_cluster_step(cluster, &event);
}

void witness_cluster_finish_write(struct witness_cluster *cluster, const struct witness_write *job)
{
	cluster->is_writing = false;
	if (job->kind == WITNESS_FILE_STATE) {
		report_write_result(cluster, job->generation, job->result);
		return;
	}
	witness_copies_finish_write(cluster, job->result);
	witness_cluster_step(cluster, &(struct core_event){.type = CORE_EVENT_TICK});
}

/* ---- steps ---- */

bool witness_cluster_is_running(const struct witness_cluster *cluster)
{
	return cluster->core && !cluster->has_left;
}

static void execute_action(struct witness_cluster *cluster, const struct core_action *action)
{
	if (action->type == CORE_ACTION_SEND) {
		witness_routes_send_heartbeat(cluster);
	} else if (action->type == CORE_ACTION_PERSIST) {
		prepare_write(cluster);
	} else if (action->type == CORE_ACTION_EVENT) {
		log_core_event(cluster, &action->event);
	} else if (action->type == CORE_ACTION_LEFT) {
		cluster->has_left = true;
		if (!cluster->service->is_stopping)
			log_warning("cluster %s: this witness has left the cluster. If another "
				    "witness has replaced it, run: holdfast-witness remove %s",
				    cluster->id, cluster->id);
	}
}

static ha_time compute_deadline(const struct witness_cluster *cluster)
{
	if (cluster->has_left)
		return HA_TIME_NEVER;
	if (cluster->failed_generation > 0)
		return cluster->service->now;
	return ha_time_min(core_next_deadline(cluster->core), get_write_time(cluster));
}

void witness_cluster_step(struct witness_cluster *cluster, const struct core_event *event)
{
	struct core_actions *actions = &cluster->service->scratch->actions;

	if (!witness_cluster_is_running(cluster))
		return;
	core_step(cluster->core, event, cluster->service->now, actions);
	/* A core that finds that it has lost state discards its snapshot (WT7). */
	if (core_witness_get_label(cluster->core)->id.number == 0) {
		free(TAKE_PTR(cluster->sealed));
		cluster->n_sealed = 0;
	}
	for (size_t i = 0; i < actions->n; i++)
		execute_action(cluster, &actions->action[i]);
	submit_write_if_due(cluster);
	cluster->deadline = compute_deadline(cluster);
}

void witness_cluster_run_timers(struct witness_cluster *cluster)
{
	uint64_t failed_generation = cluster->failed_generation;

	cluster->failed_generation = 0;
	if (failed_generation > 0)
		report_write_result(cluster, failed_generation, -ENOMEM);
	else
		witness_cluster_step(cluster, &(struct core_event){.type = CORE_EVENT_TICK});
}

/* ---- start and stop ---- */

static bool is_all_zeros(const uint8_t *bytes, size_t n)
{
	return bytes[0] == 0 && memcmp(bytes, bytes + 1, n - 1) == 0;
}

/*
 * Most of a core is room for groups, resources and monitors, which a witness does not have. The
 * kernel supplies a released page again, filled with zeros, if the core ever writes to it.
 */
static void release_zero_pages(void *memory, size_t size)
{
	size_t page_size = (size_t)sysconf(_SC_PAGESIZE);
	uint8_t *page = (uint8_t *)memory + (page_size - (uintptr_t)memory % page_size) % page_size;
	const uint8_t *end = (uint8_t *)memory + size;

	while (page + page_size <= end) {
		uint8_t *first = page;

		while (page + page_size <= end && is_all_zeros(page, page_size))
			page += page_size;
		if (page > first)
			(void)madvise(first, (size_t)(page - first), MADV_DONTNEED);
		else
			page += page_size;
	}
}

void witness_cluster_adopt_core(struct witness_cluster *cluster)
{
	struct witness_settings *settings = &cluster->ticket.settings;

	core_witness_get_settings(cluster->core, settings);
	cluster->limits = witness_get_limits(cluster->ticket.cluster_name, settings);
	/* Another machine may get the number of a removed node (J8). */
	for (uint8_t n = 0; n < NODES_MAX; n++)
		if (n >= settings->n_nodes || settings->nodes[n].removed)
			witness_routes_forget_node(cluster, n);
	release_zero_pages(cluster->core, core_state_size());
}

int witness_cluster_start(struct witness_cluster *cluster, const uint8_t *data, size_t n)
{
	struct witness_file *file = &cluster->service->scratch->file;
	_cleanup_free_ uint8_t *sealed = NULL;
	ha_time now = cluster->service->now;
	char id[WITNESS_ID_SIZE];
	int r;

	r = witness_file_decode(data, n, file);
	if (r < 0)
		return r;
	/* A copy under another name would be a second voter with the same identity. */
	witness_file_format_id(&file->ticket, id);
	if (strcmp(id, cluster->id) != 0)
		return -EBADMSG;
	if (file->n_sealed > 0) {
		sealed = malloc(file->n_sealed);
		if (!sealed)
			return -ENOMEM;
		memcpy(sealed, file->sealed, file->n_sealed);
	}
	if (file->has_state)
		r = core_witness_new(&file->ticket.settings, &file->label, &file->durable, now,
				     &cluster->core);
	else
		r = core_witness_new(&file->ticket.settings, NULL, NULL, now, &cluster->core);
	if (r < 0)
		return r;
	cluster->ticket = file->ticket;
	cluster->sealed = TAKE_PTR(sealed);
	cluster->n_sealed = file->n_sealed;
	cluster->deadline = now;
	hb_keys_from_bytes(cluster->ticket.key, &cluster->key);
	witness_routes_restore(cluster, file);
	witness_cluster_adopt_core(cluster);
	return 0;
}

void witness_cluster_discard_offers(struct witness_cluster *cluster, ha_time before)
{
	for (size_t i = 0; i < WITNESS_ASSEMBLIES; i++) {
		if (ha_time_before(cluster->offers[i].updated_at, before))
			free(TAKE_PTR(cluster->offers[i].assembly));
		if (ha_time_before(cluster->puts[i].updated_at, before))
			free(TAKE_PTR(cluster->puts[i].assembly));
	}
}

void witness_cluster_stop(struct witness_cluster *cluster)
{
	for (uint8_t n = 0; n < NODES_MAX; n++)
		witness_routes_forget_node(cluster, n);
	witness_cluster_discard_offers(cluster, HA_TIME_NEVER);
	witness_copies_free(cluster);
	free(TAKE_PTR(cluster->delayed_write));
	free(TAKE_PTR(cluster->sealed));
	cluster->core = core_free(cluster->core);
	cluster->deadline = HA_TIME_NEVER;
	hb_keys_wipe(&cluster->key);
	explicit_bzero(&cluster->ticket, sizeof cluster->ticket);
}
