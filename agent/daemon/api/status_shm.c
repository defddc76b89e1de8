/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Writes the status snapshot (include/ipc/status_shm.h) from the daemon's modules and from events.
 * It only copies data; the manager formats it.
 */
#include "agent/daemon/api/internal.h"

#include "lib/util/clock.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

/* how long a snapshot stays valid; on an idle node, only its counters become stale */
#define SNAPSHOT_VALID_US USEC_PER_SEC
/* minimum interval between requests for statistics from the monitor process */
#define MONITOR_STATS_INTERVAL_US (100 * USEC_PER_MSEC)
/*
 * Link statistics are slow to collect, so the minimum time between refreshes grows by this amount
 * for each link to each peer.
 */
#define LINK_STATS_INTERVAL_US USEC_PER_MSEC

#define COUNT(list) (sizeof(list) / sizeof *(list))
#define COPY_TEXT(to, text) \
	(void)utf8_sanitize(to, sizeof(to), string_or_empty(text), strlen(string_or_empty(text)))

static const char *string_or_empty(const char *text)
{
	return text ? text : "";
}

/* ---- seqlocks ---- */

/* Increments a sequence counter, which is odd while a write is in progress. */
static void seqlock_increment(uint64_t *count)
{
	__atomic_thread_fence(__ATOMIC_RELEASE);
	__atomic_store_n(count, *count + 1, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_RELEASE);
}

bool status_shm_is_core_locked(const struct status_shm *shm)
{
	return shm->seqlock.core_seq % 2;
}

void status_shm_lock_core(struct status_shm *shm, ha_time now)
{
	if (!status_shm_is_core_locked(shm))
		seqlock_increment(&shm->seqlock.core_seq);
	shm->seqlock.iteration_at = now;
}

void status_shm_unlock_core(struct status_shm *shm, ha_time next_turn_at)
{
	__atomic_store_n(&shm->seqlock.next_iteration_at.us, next_turn_at.us, __ATOMIC_RELEASE);
	if (status_shm_is_core_locked(shm))
		seqlock_increment(&shm->seqlock.core_seq);
}

/* ---- data from events ---- */

static void record_monitor_event(struct api *api, const struct event *event, uint64_t wall_us)
{
	if ((event->id != EVENT_MONITOR_NORMAL && event->id != EVENT_MONITOR_CAUTION &&
	     event->id != EVENT_MONITOR_ERROR) ||
	    event->origin != api->ctx->self || event->arg[0] >= api->ctx->config->n_monitors)
		return;
	api->shm->monitors[event->arg[0]].wall_us = wall_us;
	COPY_TEXT(api->shm->monitors[event->arg[0]].text, event->text);
}

/*
 * Counts a move of a group as a failover if a node or the group itself has failed. Planned moves
 * are not counted.
 */
static void count_failover(struct api *api, const struct event *event)
{
	static const bool counts[CAUSE_COUNT_] = {
		[CAUSE_FAILOVER] = true, [CAUSE_FAILURE] = true, [CAUSE_MONITOR] = true,
		[CAUSE_GATE] = true,	 [CAUSE_LINK] = true,
	};

	if (event->id == EVENT_GROUP_PLACED && event->node != NODE_NONE &&
	    event->group < GROUPS_MAX && event->arg[0] < CAUSE_COUNT_ && counts[event->arg[0]])
		api->shm->failovers[event->group]++;
}

static bool volume_or_database_exists(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (config->databases[i].id == id)
			return true;
	return config_find_volume_by_id(config, id) >= 0;
}

/*
 * Returns the ID of the volume or database whose replica failed or recovered, or 0 for any other
 * event.
 */
static uint32_t replica_id_from_event(const struct config *config, const struct event *event)
{
	if (event->id == EVENT_VOLUME_PROBLEM || event->id == EVENT_VOLUME_RECOVERED)
		return event->arg[0] < config->n_volumes ? config->volumes[event->arg[0]].id : 0;
	if (event->id != EVENT_DATABASE_PROBLEM && event->id != EVENT_DATABASE_RECOVERED)
		return 0;
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (config->databases[i].resource == event->resource)
			return config->databases[i].id;
	return 0;
}

/*
 * Clears the replica problems that `node` reported before its daemon restarted. The new daemon
 * reports current problems again, but never reports that an earlier problem has ended.
 */
static void clear_replica_problems(struct api *api, uint8_t node)
{
	for (size_t i = 0; i < REPLICA_PROBLEMS_MAX; i++)
		if (api->shm->replica_problems[i].node == node)
			api->shm->replica_problems[i].id = 0;
}

static void record_replica_problem(struct api *api, const struct event *event)
{
	const struct config *config = api->ctx->config;
	struct replica_problem *slot = NULL;
	uint32_t id = replica_id_from_event(config, event);

	if (event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED)
		clear_replica_problems(api, event->origin);
	if (!id || event->node >= NODES_MAX)
		return;
	for (size_t i = 0; i < REPLICA_PROBLEMS_MAX; i++) {
		struct replica_problem *problem = &api->shm->replica_problems[i];
		bool same = problem->id == id && problem->node == event->node;

		if (same || (!slot && !volume_or_database_exists(config, problem->id)))
			slot = problem;
		if (same)
			break;
	}
	if (!slot)
		return;
	*slot = (struct replica_problem){.node = event->node};
	if (event->id == EVENT_VOLUME_RECOVERED || event->id == EVENT_DATABASE_RECOVERED)
		return;
	slot->id = id;
	if (event->id == EVENT_VOLUME_PROBLEM)
		slot->kind = (uint8_t)event->arg[1];
	memcpy(slot->text, event->text, sizeof slot->text);
}

static void record_database_warning(struct api *api, const struct event *event)
{
	const struct config *config = api->ctx->config;
	bool restarted = event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED;
	struct database_warning next = {.node = event->origin, .topic = (uint8_t)event->arg[0]};
	struct database_warning *slot = NULL;

	if (!restarted && event->id != EVENT_DATABASE_WARNING &&
	    event->id != EVENT_DATABASE_WARNING_CLEARED)
		return;
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (config->databases[i].resource == event->resource)
			next.id = config->databases[i].id;
	for (size_t i = 0; i < DATABASE_WARNINGS_MAX; i++) {
		struct database_warning *w = &api->shm->database_warnings[i];

		if (w->id && w->node == next.node &&
		    (restarted || (w->id == next.id && w->topic == next.topic)))
			w->id = 0;
		if (!slot && !volume_or_database_exists(config, w->id))
			slot = w;
	}
	memcpy(next.text, event->text, sizeof next.text);
	if (slot && event->id == EVENT_DATABASE_WARNING && next.node < NODES_MAX)
		*slot = next;
}

void status_shm_apply_event(struct api *api, const struct event *event,
			    const struct event_record *record)
{
	seqlock_increment(&api->shm->seqlock.status_seq);
	api->shm->seqlock.event_count++;
	record_monitor_event(api, event, record->wall_us);
	count_failover(api, event);
	record_replica_problem(api, event);
	record_database_warning(api, event);
	pair_apply_event(api, event, record);
	jobs_apply_event(api, event, record);
	seqlock_increment(&api->shm->seqlock.status_seq);
}

void status_shm_on_config_change(struct api *api)
{
	struct status_shm *b = api->shm;

	b->seqlock.config_number++;
	memset(b->monitors, 0, api->ctx->config->n_monitors * sizeof *b->monitors);
	memset(b->failovers, 0, sizeof b->failovers);
}

/* ---- this node ---- */

static void append_counter(struct shm_counters *counts, const char *name, uint64_t value)
{
	if (counts->n == COUNT(counts->entries))
		return;
	if (!*counts->entries[counts->n].name)
		COPY_TEXT(counts->entries[counts->n].name, name);
	counts->entries[counts->n++].value = value;
}

static void write_bpf_status(const struct api *api, ha_time now, struct shm_bpf *to)
{
	const struct hb_bpf *programs = api->bpf->programs;
	struct hb_bpf_lease lease = {.valid = false};
	const struct hb_bpf_problem *problem;
	const char *name;

	if (programs)
		hb_bpf_read_lease(programs, now, &lease);
	to->on = programs != NULL;
	to->refused = api->bpf->load_error != 0;
	to->lease_valid = lease.valid;
	to->interfaces = programs ? attacher_interface_count(api->bpf->attacher) : 0;
	COPY_TEXT(to->reason, api->bpf->problem);
	to->counts.n = to->n_programs = to->n_problems = 0;
	for (unsigned int i = 0; (name = hb_bpf_counter_name(i)); i++)
		append_counter(&to->counts, name, programs ? hb_bpf_read_counter(programs, i) : 0);
	while (programs && to->n_programs < COUNT(to->programs) &&
	       hb_bpf_get_program_info(programs, to->n_programs, &to->programs[to->n_programs]) >=
		       0)
		to->n_programs++;
	while (programs && to->n_problems < COUNT(to->problems) &&
	       (problem = attacher_get_problem(api->bpf->attacher, to->n_problems)))
		to->problems[to->n_problems++] = *problem;
	for (uint16_t g = 0; g < api->ctx->config->n_groups; g++)
		to->enforces[g] = datapath_enforces_group(api->bpf, g);
}

static void write_watchdog_status(const struct api *api, ha_time now, struct shm_watchdog *to)
{
	struct watchdog_status w;

	watchdog_get_status(api->watchdog, now, &w);
	to->armed = w.armed;
	to->expiring = w.expiring;
	to->nowayout = w.nowayout;
	to->timeout_us = w.timeout_us;
	COPY_TEXT(to->device, w.device);
	COPY_TEXT(to->identity, w.identity);
	COPY_TEXT(to->error, w.error);
}

static void write_config_status(const struct api *api, struct status_shm *b)
{
	const struct config_txn *apply = api->config_txn;

	if (b->config_number != b->seqlock.config_number) {
		(void)snprintf(b->text, sizeof b->text, "%s",
			       string_or_empty(api->ctx->config_text));
		b->config_number = b->seqlock.config_number;
	}
	b->applied_wall_us = apply->wall_us;
	b->pending_hash = apply->state == CONFIG_TXN_READY && !apply->abandoned
				  ? apply->pending.config->hash
				  : 0;
	COPY_TEXT(b->config_problem, apply->problem);
	for (b->n_warnings = 0; b->n_warnings < api->warnings->n; b->n_warnings++)
		COPY_TEXT(b->warnings[b->n_warnings], api->warnings->text[b->n_warnings]);
	if (apply->edited)
		(void)snprintf(b->warnings[b->n_warnings++], STATUS_SHM_TEXT_SIZE,
			       "%.200s was changed by hand and has not been applied. To apply "
			       "it: holdfast config apply %.200s",
			       apply->path, apply->path);
}

static void write_monitor_stats(const struct api *api, struct status_shm *b)
{
	const struct config *config = api->ctx->config;
	struct monitor_stats stats;

	for (uint16_t m = 0; m < config->n_monitors; m++)
		monitor_get_stats(api->monitors, m, &b->monitors[m].stats);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		monitor_get_stats(api->monitors, monitor_index_of_resource(config, i), &stats);
		b->check_passed_at[i] = stats.last_good_at;
		b->blind_monitors[i] =
			api->resources && resources_monitor_always_running(api->resources, i);
	}
}

/* ---- other nodes ---- */

static void write_link_stats(const struct api *api, ha_time now, struct status_shm *b)
{
	const struct config *config = api->ctx->config;

	if (ha_time_since(now, b->links_at) <
	    (config->n_nodes - 1U) * config->n_links * LINK_STATS_INTERVAL_US)
		return;
	b->links_at = now;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t k = 0; k < config->n_links; k++)
			hb_udp_get_link_stats(api->lan, n, k, &b->nodes[n].links[k]);
}

/*
 * Copies the time and error of the most recent attempt to power off `node` into the snapshot, if
 * that attempt failed.
 */
static void write_fence_failure(const struct api *api, const char *node, struct shm_node *to)
{
	const struct fence_record *r;

	for (size_t i = 0; (r = fencing_get_history_record(api->fencing, i)); i++)
		if (r->action == FENCE_OP_OFF && strcmp(r->target, node) == 0)
			break;
	to->fence_failed_wall_us = r && !r->ok ? r->wall_us : 0;
	COPY_TEXT(to->fence_failure, r ? r->text : NULL);
}

static void write_node_status(const struct api *api, ha_time now, struct status_shm *b)
{
	const struct config *config = api->ctx->config;
	const struct fence_device *device;

	for (uint8_t n = 0; n < config->n_nodes; n++) {
		b->nodes[n].off_disk =
			api->off_disk_since[n].us && ha_time_since(now, api->off_disk_since[n]) >=
							     config->quorum_disk.timeout_us;
		b->nodes[n].network = api->network->nodes[n];
		b->nodes[n].storage = api->prereqs->storage.nodes[n];
		memcpy(b->nodes[n].restart_problem, api->prereqs->restart.problems[n],
		       EVENT_TEXT_SIZE);
		memcpy(b->nodes[n].failed_disk, api->prereqs->system_disk.failures[n],
		       EVENT_TEXT_SIZE);
		memcpy(b->nodes[n].hardware_faults, api->prereqs->hardware.faults[n],
		       sizeof b->nodes[n].hardware_faults);
		write_fence_failure(api, config->nodes[n].name, &b->nodes[n]);
		fencing_get_summary(api->fencing, n, &b->nodes[n].fence);
	}
	for (b->n_devices = 0; (device = fencing_get_device(api->fencing, b->n_devices));)
		b->devices[b->n_devices++] = *device;
	for (b->n_arbiters = 0;
	     arbiters_get_info(api->arbiters, b->n_arbiters, &b->arbiters[b->n_arbiters]);)
		b->n_arbiters++;
	b->dropped.n = 0;
	for (enum hb_drop_reason r = HB_OK + 1; r < HB_DROP_REASON_COUNT_; r++)
		append_counter(&b->dropped, hb_drop_reason_to_string(r),
			       hb_udp_get_drop_count(api->lan, r));
	COPY_TEXT(b->disk_problem, qdisk_client_last_error(api->qdisk));
	write_link_stats(api, now, b);
}

void status_shm_set_peer_error(struct status_shm *shm, uint8_t node, const char *errmsg)
{
	seqlock_increment(&shm->seqlock.status_seq);
	COPY_TEXT(shm->nodes[node].command_error, errmsg);
	seqlock_increment(&shm->seqlock.status_seq);
}

void status_shm_track_qdisk_absence(struct api *api, ha_time now)
{
	const struct daemon_context *ctx = api->ctx;
	struct core_disk_info disk;
	struct core_peer_info peer;

	core_get_disk_info(ctx->core, now, &disk);
	for (uint8_t n = 0; n < ctx->config->n_nodes; n++) {
		core_get_peer_info(ctx->core, n, now, &peer);
		if (disk.state != QDISK_STATE_OK || n == ctx->self || peer.state != PEER_MEMBER ||
		    peer.mode != NODE_MODE_ONLINE || node_mask_has(disk.writers, n))
			api->off_disk_since[n] = HA_TIME_ZERO;
		else if (!api->off_disk_since[n].us)
			api->off_disk_since[n] = now;
	}
}

/* ---- volumes and sites ---- */

/* Returns how long the condition has held for volume `id`, as observed by this daemon. */
static uint64_t condition_duration_us(struct volume_condition *condition, uint32_t id, bool holds,
				      ha_time now)
{
	if (!holds || condition->id != id)
		*condition = (struct volume_condition){holds ? id : 0, now};
	return ha_time_since(now, condition->since);
}

static void write_volume_status(struct api *api, uint8_t i, ha_time now, struct shm_volume *to)
{
	const struct volume_config *volume = &api->ctx->config->volumes[i];
	const struct volume_report *report = volumes_get_report(api->volumes, volume->id);
	const struct volume_snapshot *snapshot;
	bool create_failed =
		volume->to && report && *report->problem && report->replica_state <= REPLICA_NONE;

	to->report = report ? *report : (struct volume_report){0};
	to->deleted_us =
		condition_duration_us(&api->deleted[i], volume->id, volume->deleted_s, now);
	to->create_failed_us =
		condition_duration_us(&api->create_failed[i], volume->id, create_failed, now);
	for (to->n_snapshots = 0;
	     (snapshot = volumes_get_snapshot(api->volumes, volume->id, to->n_snapshots));)
		to->snapshots[to->n_snapshots++] = *snapshot;
	pair_write_status(api, volume->id, &to->pair);
}

static void write_replica_and_site_status(struct api *api, ha_time now, struct status_shm *b)
{
	const struct config *config = api->ctx->config;

	for (uint8_t i = 0; i < config->n_volumes; i++)
		write_volume_status(api, i, now, &b->volumes[i]);
	for (uint8_t i = 0; i < config->n_databases; i++) {
		const struct postgres_report *report =
			databases_get_report(api->databases, config->databases[i].id);

		b->database_behind[i] = report ? report->behind_bytes : -1;
	}
	for (uint8_t i = 0; i < config->n_sites; i++)
		b->sites[i] = *site_get_remote_state(api, config->sites[i].id);
	b->etcd = *etcd_client_last_reply(api->etcd);
}

/* ---- the complete snapshot ---- */

void status_shm_write(struct api *api, bool changing)
{
	struct status_shm *b = api->shm;
	ha_time now = clock_boottime();

	seqlock_increment(&b->seqlock.status_seq);
	b->at = now;
	b->wall_us = clock_wall_us();
	b->event_count = b->seqlock.event_count;
	b->changing = changing;
	b->self = api->ctx->self;
	b->realtime = api->realtime;
	b->memory_locked = api->memory_locked;
	b->late_us_max = api->late_us_max;
	b->events_lost = store_count_lost_events(api->store);
	memcpy(b->prereq_messages, api->prereqs->messages, sizeof b->prereq_messages);
	memcpy(b->differences, api->prereqs->standby.differences, sizeof b->differences);
	b->followed = api->prereqs->follower.all;
	memcpy(b->unprotected_data, api->prereqs->observer.directories, sizeof b->unprotected_data);
	fill_monitor_export(&api->prereqs->fill, b->fill_levels);
	memcpy(b->observer_limitation, api->prereqs->observer.limitation,
	       sizeof b->observer_limitation);
	memcpy(b->script_needs_guests, api->prereqs->scan.script_needs_guests,
	       sizeof b->script_needs_guests);
	status_shm_track_qdisk_absence(api, now);
	write_config_status(api, b);
	write_bpf_status(api, now, &b->bpf);
	write_watchdog_status(api, now, &b->watchdog);
	write_monitor_stats(api, b);
	write_node_status(api, now, b);
	write_replica_and_site_status(api, now, b);
	seqlock_increment(&b->seqlock.status_seq);
}

void status_shm_refresh(struct api *api, bool changing)
{
	struct shm_seqlock *seqlock = &api->shm->seqlock;
	ha_time now = clock_boottime();

	/*
	 * Limit the rate of these requests, because the monitor process's reply invalidates the
	 * snapshot and would trigger another refresh.
	 */
	if (api->ctx->config->n_monitors &&
	    ha_time_since(now, api->stats_at) >= MONITOR_STATS_INTERVAL_US) {
		api->stats_at = now;
		monitor_stats_refresh(api->monitors);
	}
	status_shm_write(api, changing);
	__atomic_store_n(&seqlock->valid_until.us, now.us + SNAPSHOT_VALID_US, __ATOMIC_RELEASE);
	seqlock_increment(&seqlock->refreshes);
}

void status_shm_invalidate(struct status_shm *shm)
{
	__atomic_store_n(&shm->seqlock.valid_until.us, 0, __ATOMIC_RELEASE);
}

int status_shm_open(struct api *api)
{
	void *at;

	api->shm_fd = memfd_create("holdfast-board", MFD_CLOEXEC);
	if (api->shm_fd < 0 || ftruncate(api->shm_fd, sizeof *api->shm) < 0)
		return -errno;
	at = mmap(NULL, sizeof *api->shm, PROT_READ | PROT_WRITE, MAP_SHARED, api->shm_fd, 0);
	if (at == MAP_FAILED)
		return -errno;
	api->shm = at;
	api->shm->core_size = core_state_size();
	api->shm->seqlock.config_number = 1;
	return 0;
}

void status_shm_close(struct api *api)
{
	if (!api->shm)
		return;
	(void)munmap(TAKE_PTR(api->shm), sizeof *api->shm);
	(void)close(api->shm_fd);
}
