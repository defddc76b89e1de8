/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Writes on the board (include/board.h) what the modules of this agent know, and what events say.
 * It only copies: the sentences are made by the manager. */
#include "agent/api/internal.h"

#include "util/clock.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#define FRESH_US USEC_PER_SEC	       /* while nothing happens, only counters get old */
#define STATS_US (100 * USEC_PER_MSEC) /* between two questions to the monitors */
#define LINK_US	 USEC_PER_MSEC /* for each link: their figures take long, and are not made anew */

#define COUNT(list)	    (sizeof(list) / sizeof *(list))
#define COPY_TEXT(to, text) (void)snprintf(to, sizeof(to), "%s", or_empty(text))

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

/* ---- signs ---- */

/* Makes a count odd, or even again. */
static void count_on(uint64_t *count)
{
	__atomic_thread_fence(__ATOMIC_RELEASE);
	__atomic_store_n(count, *count + 1, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_RELEASE);
}

bool board_is_in_turn(const struct board *board)
{
	return board->signs.core_count % 2;
}

void board_turn_begins(struct board *board, ha_time now)
{
	if (!board_is_in_turn(board))
		count_on(&board->signs.core_count);
	board->signs.turn_at = now;
}

void board_turn_ends(struct board *board, ha_time next_turn_at)
{
	__atomic_store_n(&board->signs.next_turn_at.us, next_turn_at.us, __ATOMIC_RELEASE);
	if (board_is_in_turn(board))
		count_on(&board->signs.core_count);
}

/* ---- what events say ---- */

static void hear_monitor(struct api *api, const struct event *event, uint64_t wall_us)
{
	if ((event->id != EVENT_MONITOR_NORMAL && event->id != EVENT_MONITOR_CAUTION &&
	     event->id != EVENT_MONITOR_ERROR) ||
	    event->origin != api->host->self || event->arg[0] >= api->host->config->n_monitors)
		return;
	api->board->monitors[event->arg[0]].wall_us = wall_us;
	COPY_TEXT(api->board->monitors[event->arg[0]].text, event->text);
}

/* A node, or something of the group, has failed. Planned moves do not count. */
static void count_failover(struct api *api, const struct event *event)
{
	static const bool counts[CAUSE_COUNT_] = {
		[CAUSE_FAILOVER] = true, [CAUSE_FAILURE] = true, [CAUSE_MONITOR] = true,
		[CAUSE_GATE] = true,	 [CAUSE_LINK] = true,
	};

	if (event->id == EVENT_GROUP_PLACED && event->node != NODE_NONE &&
	    event->group < GROUPS_MAX && event->arg[0] < CAUSE_COUNT_ && counts[event->arg[0]])
		api->board->failovers[event->group]++;
}

static bool is_there(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (config->databases[i].id == id)
			return true;
	return config_volume_by_id(config, id) >= 0;
}

/* The id of the volume or database whose copy has a problem, or no more; 0: another event. */
static uint32_t id_of(const struct config *config, const struct event *event)
{
	if (event->id == EVENT_VOLUME_PROBLEM || event->id == EVENT_VOLUME_WORKS)
		return event->arg[0] < config->n_volumes ? config->volumes[event->arg[0]].id : 0;
	if (event->id != EVENT_DATABASE_PROBLEM && event->id != EVENT_DATABASE_WORKS)
		return 0;
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (config->databases[i].resource == event->resource)
			return config->databases[i].id;
	return 0;
}

/* A new agent tells the problems of its databases anew, but not that a former one is over. */
static void forget_troubles(struct api *api, uint8_t node)
{
	for (size_t i = 0; i < TROUBLES_MAX; i++)
		if (api->board->troubles[i].node == node &&
		    config_volume_by_id(api->host->config, api->board->troubles[i].id) < 0)
			api->board->troubles[i].id = 0;
}

static void hear_trouble(struct api *api, const struct event *event)
{
	const struct config *config = api->host->config;
	struct volume_trouble *free = NULL;
	uint32_t id = id_of(config, event);

	if (event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED)
		forget_troubles(api, event->origin);
	if (!id || event->node >= NODES_MAX)
		return;
	for (size_t i = 0; i < TROUBLES_MAX; i++) {
		struct volume_trouble *trouble = &api->board->troubles[i];
		bool same = trouble->id == id && trouble->node == event->node;

		if (same || (!free && !is_there(config, trouble->id)))
			free = trouble;
		if (same)
			break;
	}
	if (!free)
		return;
	*free = (struct volume_trouble){.node = event->node};
	if (event->id == EVENT_VOLUME_WORKS || event->id == EVENT_DATABASE_WORKS)
		return;
	free->id = id;
	memcpy(free->text, event->text, sizeof free->text);
}

void board_heard(struct api *api, const struct event *event, const struct event_record *record)
{
	count_on(&api->board->signs.board_count);
	api->board->signs.news++;
	hear_monitor(api, event, record->wall_us);
	count_failover(api, event);
	hear_trouble(api, event);
	pairs_heard(api, event, record);
	jobs_heard(api, event, record);
	count_on(&api->board->signs.board_count);
}

void board_config_changed(struct api *api)
{
	struct board *b = api->board;

	b->signs.config_number++;
	memset(b->monitors, 0, api->host->config->n_monitors * sizeof *b->monitors);
	memset(b->failovers, 0, sizeof b->failovers);
}

/* ---- this node ---- */

static void add_count(struct board_counts *counts, const char *name, uint64_t value)
{
	if (counts->n == COUNT(counts->of))
		return;
	if (!*counts->of[counts->n].name)
		COPY_TEXT(counts->of[counts->n].name, name);
	counts->of[counts->n++].value = value;
}

static void write_kernel(const struct api *api, ha_time now, struct board_kernel *to)
{
	const struct hb_kernel *programs = api->kernel->programs;
	struct hb_kernel_lease lease = {.valid = false};
	const struct hb_kernel_problem *problem;
	const char *name;

	if (programs)
		hb_kernel_read(programs, now, &lease);
	to->on = programs != NULL;
	to->refused = api->kernel->refused != 0;
	to->lease_valid = lease.valid;
	to->interfaces = programs ? attacher_interfaces(api->kernel->attacher) : 0;
	COPY_TEXT(to->reason, api->kernel->problem);
	to->counts.n = to->n_programs = to->n_problems = 0;
	for (unsigned int i = 0; (name = hb_kernel_count_name(i)); i++)
		add_count(&to->counts, name, programs ? hb_kernel_count(programs, i) : 0);
	while (programs && to->n_programs < COUNT(to->programs) &&
	       hb_kernel_program(programs, to->n_programs, &to->programs[to->n_programs]) >= 0)
		to->n_programs++;
	while (programs && to->n_problems < COUNT(to->problems) &&
	       (problem = attacher_problem(api->kernel->attacher, to->n_problems)))
		to->problems[to->n_problems++] = *problem;
	for (uint16_t g = 0; g < api->host->config->n_groups; g++)
		to->enforces[g] = kernel_enforces_group(api->kernel, g);
}

static void write_watchdog(const struct api *api, ha_time now, struct board_watchdog *to)
{
	struct watchdog_status w;

	watchdog_status(api->watchdog, now, &w);
	to->armed = w.armed;
	to->silent = w.silent;
	to->nowayout = w.nowayout;
	to->timeout_us = w.timeout_us;
	COPY_TEXT(to->device, w.device);
	COPY_TEXT(to->identity, w.identity);
	COPY_TEXT(to->error, w.error);
}

static void write_config(const struct api *api, struct board *b)
{
	const struct apply *apply = api->apply;

	if (b->config_number != b->signs.config_number) {
		COPY_TEXT(b->text, api->host->text);
		b->config_number = b->signs.config_number;
	}
	b->applied_wall_us = apply->wall_us;
	b->pending_hash =
		apply->state == APPLY_READY && !apply->given_up ? apply->pending->hash : 0;
	COPY_TEXT(b->config_problem, apply->problem);
	for (b->n_warnings = 0; b->n_warnings < api->warnings->n; b->n_warnings++)
		COPY_TEXT(b->warnings[b->n_warnings], api->warnings->text[b->n_warnings]);
	if (apply->edited)
		(void)snprintf(b->warnings[b->n_warnings++], BOARD_TEXT_SIZE,
			       "%.200s was changed by hand and is not in force. To apply it: "
			       "holdfast config apply %.200s",
			       apply->path, apply->path);
}

static void write_checks(const struct api *api, struct board *b)
{
	const struct config *config = api->host->config;
	struct monitor_stats stats;

	for (uint16_t m = 0; m < config->n_monitors; m++)
		monitor_stats(api->monitors, m, &b->monitors[m].stats);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		monitor_stats(api->monitors, monitor_of_resource(config, i), &stats);
		b->found_at[i] = stats.good;
		b->blind_monitors[i] =
			api->resources && resources_monitor_is_blind(api->resources, i);
	}
}

/* ---- other nodes ---- */

static void write_links(const struct api *api, ha_time now, struct board *b)
{
	const struct config *config = api->host->config;

	if (ha_time_since(now, b->links_at) < (config->n_nodes - 1U) * config->n_links * LINK_US)
		return;
	b->links_at = now;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t k = 0; k < config->n_links; k++)
			hb_lan_link_stats(api->lan, n, k, &b->nodes[n].links[k]);
}

/* The newest order to switch the node off, if that has failed. */
static void write_fence_failure(const struct api *api, const char *node, struct board_node *to)
{
	const struct fence_record *r;

	for (size_t i = 0; (r = fencing_record(api->fencing, i)); i++)
		if (r->verb == FENCE_VERB_OFF && strcmp(r->target, node) == 0)
			break;
	to->fence_failed_wall_us = r && !r->ok ? r->wall_us : 0;
	COPY_TEXT(to->fence_failure, r ? r->text : NULL);
}

static void write_nodes(const struct api *api, ha_time now, struct board *b)
{
	const struct config *config = api->host->config;
	const struct fence_device *device;

	for (uint8_t n = 0; n < config->n_nodes; n++) {
		b->nodes[n].off_disk =
			api->off_disk_since[n].us && ha_time_since(now, api->off_disk_since[n]) >=
							     config->quorum_disk.timeout_us;
		b->nodes[n].network = api->network->nodes[n];
		b->nodes[n].storage = api->obstacles->storage.nodes[n];
		write_fence_failure(api, config->nodes[n].name, &b->nodes[n]);
		fencing_summary(api->fencing, n, &b->nodes[n].fence);
	}
	for (b->n_devices = 0; (device = fencing_device(api->fencing, b->n_devices));)
		b->devices[b->n_devices++] = *device;
	for (b->n_arbiters = 0;
	     arbiters_info(api->arbiters, b->n_arbiters, &b->arbiters[b->n_arbiters]);)
		b->n_arbiters++;
	b->refused.n = 0;
	for (enum hb_refusal r = HB_OK + 1; r < HB_REFUSAL_COUNT_; r++)
		add_count(&b->refused, hb_refusal_to_string(r), hb_lan_refused(api->lan, r));
	COPY_TEXT(b->disk_problem, disk_link_problem(api->disk));
	write_links(api, now, b);
}

void board_note_reach(struct board *board, uint8_t node, const char *why)
{
	count_on(&board->signs.board_count);
	COPY_TEXT(board->nodes[node].no_commands, why);
	count_on(&board->signs.board_count);
}

void board_watch_disk(struct api *api, ha_time now)
{
	const struct host *host = api->host;
	struct core_disk_info disk;
	struct core_peer_info peer;

	core_disk_info(host->core, now, &disk);
	for (uint8_t n = 0; n < host->config->n_nodes; n++) {
		core_peer_info(host->core, n, now, &peer);
		if (disk.state != DISK_STATE_WORKS || n == host->self ||
		    peer.state != PEER_MEMBER || peer.mode != NODE_MODE_ONLINE ||
		    node_mask_has(disk.fresh, n))
			api->off_disk_since[n] = HA_TIME_ZERO;
		else if (!api->off_disk_since[n].us)
			api->off_disk_since[n] = now;
	}
}

/* ---- volumes and sites ---- */

/* For how long something has been `so` of the volume `id`, as far as this agent has seen. */
static uint64_t lasted_us(struct lasting *lasting, uint32_t id, bool so, ha_time now)
{
	if (!so || lasting->id != id)
		*lasting = (struct lasting){so ? id : 0, now};
	return ha_time_since(now, lasting->since);
}

static void write_volume(struct api *api, uint8_t i, ha_time now, struct board_volume *to)
{
	const struct volume_config *volume = &api->host->config->volumes[i];
	const struct volume_report *report = volumes_report(api->volumes, volume->id);
	const struct volume_snapshot *snapshot;
	bool unmade = volume->to && report && *report->problem && report->copy <= COPY_NONE;

	to->report = report ? *report : (struct volume_report){0};
	to->deleted_us = lasted_us(&api->deleted[i], volume->id, volume->deleted_s, now);
	to->unmade_us = lasted_us(&api->unmade[i], volume->id, unmade, now);
	for (to->n_snapshots = 0;
	     (snapshot = volumes_snapshot(api->volumes, volume->id, to->n_snapshots));)
		to->snapshots[to->n_snapshots++] = *snapshot;
	pair_write_board(api, volume->id, &to->pair);
}

static void write_copies(struct api *api, ha_time now, struct board *b)
{
	const struct config *config = api->host->config;

	for (uint8_t i = 0; i < config->n_volumes; i++)
		write_volume(api, i, now, &b->volumes[i]);
	for (uint8_t i = 0; i < config->n_databases; i++) {
		const struct postgres_report *report =
			databases_report(api->databases, config->databases[i].id);

		b->database_behind[i] = report ? report->behind_bytes : -1;
	}
	for (uint8_t i = 0; i < config->n_sites; i++)
		b->sites[i] = *site_heard(api, config->sites[i].id);
	b->etcd = *etcd_link_reply(api->etcd);
}

/* ---- the whole ---- */

void board_write(struct api *api, bool changing)
{
	struct board *b = api->board;
	ha_time now = clock_boot();

	count_on(&b->signs.board_count);
	b->at = now;
	b->wall_us = clock_wall_us();
	b->news = b->signs.news;
	b->changing = changing;
	b->self = api->host->self;
	b->realtime = api->realtime;
	b->memory_locked = api->memory_locked;
	b->late_us_max = api->late_us_max;
	b->events_lost = store_events_lost(api->store);
	memcpy(b->obstacles, api->obstacles->words, sizeof b->obstacles);
	board_watch_disk(api, now);
	write_config(api, b);
	write_kernel(api, now, &b->kernel);
	write_watchdog(api, now, &b->watchdog);
	write_checks(api, b);
	write_nodes(api, now, b);
	write_copies(api, now, b);
	count_on(&b->signs.board_count);
}

void board_refresh(struct api *api, bool changing)
{
	struct board_signs *signs = &api->board->signs;
	ha_time now = clock_boot();

	/* Not each time: the monitors' answer spoils the board, which would be wanted again. */
	if (api->host->config->n_monitors && ha_time_since(now, api->stats_at) >= STATS_US) {
		api->stats_at = now;
		monitor_stats_refresh(api->monitors);
	}
	board_write(api, changing);
	__atomic_store_n(&signs->fresh_until.us, now.us + FRESH_US, __ATOMIC_RELEASE);
	count_on(&signs->refreshes);
}

void board_spoil(struct board *board)
{
	__atomic_store_n(&board->signs.fresh_until.us, 0, __ATOMIC_RELEASE);
}

int board_open(struct api *api)
{
	void *at;

	api->board_fd = memfd_create("holdfast-board", MFD_CLOEXEC);
	if (api->board_fd < 0 || ftruncate(api->board_fd, sizeof *api->board) < 0)
		return -errno;
	at = mmap(NULL, sizeof *api->board, PROT_READ | PROT_WRITE, MAP_SHARED, api->board_fd, 0);
	if (at == MAP_FAILED)
		return -errno;
	api->board = at;
	api->board->core_size = core_size();
	api->board->signs.config_number = 1;
	return 0;
}

void board_close(struct api *api)
{
	if (!api->board)
		return;
	(void)munmap(TAKE_PTR(api->board), sizeof *api->board);
	(void)close(api->board_fd);
}
