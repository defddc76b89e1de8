/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What stands in a trace (docs/trace.md), for writer and reader. */
#include "agent/trace/format.h"

#include "include/store.h"

#include <string.h>

/* ---- the configuration of a core ---- */

static void code_name(struct codec *c, char name[NAME_SIZE])
{
	uint8_t n = (uint8_t)strnlen(name, NAME_SIZE - 1);

	codec_u8(c, &n);
	if (n >= NAME_SIZE) {
		c->bad = true;
		n = 0;
	}
	if (c->reads)
		memset(name, 0, NAME_SIZE);
	codec_bytes(c, (uint8_t *)name, n);
}

/* After a count that is over its limit nothing behind it means anything. */
static uint16_t count(struct codec *c, uint16_t n, uint16_t limit)
{
	c->bad = c->bad || n > limit;
	return c->bad ? 0 : n;
}

static void code_list(struct codec *c, uint16_t *list, uint8_t *n, uint8_t limit)
{
	codec_u8(c, n);
	for (uint16_t i = 0; i < count(c, *n, limit); i++)
		codec_u16(c, &list[i]);
}

static void code_head(struct codec *c, struct core_config *config)
{
	codec_u8(c, &config->n_nodes);
	codec_u8(c, &config->self);
	codec_u8(c, &config->n_links);
	codec_u16(c, &config->n_groups);
	codec_u16(c, &config->n_resources);
	codec_u16(c, &config->n_monitors);
	codec_u8(c, &config->n_exclusions);
	codec_u8(c, &config->n_volumes);
	codec_u8(c, &config->takeover);
	codec_bool(c, &config->arbiter);
	codec_bool(c, &config->pings_arbiter);
	codec_bool(c, &config->site);
	codec_bool(c, &config->site_odd);
	(void)count(c, config->n_nodes, NODES_MAX);
	(void)count(c, config->n_groups, GROUPS_MAX);
	(void)count(c, config->n_resources, RESOURCES_MAX);
	(void)count(c, config->n_monitors, MONITORS_MAX);
	(void)count(c, config->n_exclusions, EXCLUSIONS_MAX);
	(void)count(c, config->n_volumes, VOLUMES_MAX);
}

static void code_numbers(struct codec *c, struct core_config *config)
{
	uint64_t *us[] = {
		&config->config_hash,	     &config->safety_hash,	 &config->objects_hash,
		&config->config_generation,  &config->interval_us,	 &config->timeout_us,
		&config->lease_us,	     &config->lease_margin_us,	 &config->startup_wait_us,
		&config->request_timeout_us, &config->flap_window_us,	 &config->quarantine_us,
		&config->quarantine_max_us,  &config->failure_expiry_us, &config->stall_timeout_us,
		&config->disk_timeout_us,    &config->site_lease_us,	 &config->site_margin_us,
		&config->site_failover_us,   &config->site_wait_us,	 &config->lull_us,
	};

	for (size_t i = 0; i < sizeof us / sizeof us[0]; i++)
		codec_u64(c, us[i]);
	codec_u32(c, &config->drift_ppm);
	codec_u32(c, &config->late_percent);
	codec_u32(c, &config->flap_limit);
	codec_bool(c, &config->kernel);
	codec_bool(c, &config->probes);
	codec_bool(c, &config->fence_tie);
	codec_bool(c, &config->fence_reboot);
	codec_u8(c, &config->fence_retries);
	codec_u8(c, &config->quorum_loss);
	codec_u64(c, &config->fence_retry_wait_us);
	codec_u64(c, &config->fence_priority_us);
}

static void code_node(struct codec *c, struct core_node_config *n)
{
	code_name(c, n->name);
	codec_u32(c, &n->votes);
	codec_bool(c, &n->hosts);
	codec_bool(c, &n->removed);
	codec_u64(c, &n->fence_delay_us);
	codec_u8(c, &n->n_fence_levels);
	codec_u8(c, &n->storage_levels);
	codec_u8(c, &n->unverified_levels);
	for (size_t i = 0; i < count(c, n->n_fence_levels, FENCE_LEVELS_MAX); i++)
		codec_u64(c, &n->fence_timeout_us[i]);
}

static void code_group(struct codec *c, struct core_group_config *g)
{
	code_name(c, g->name);
	codec_bool(c, &g->site);
	codec_bool(c, &g->autostart);
	codec_bool(c, &g->failover_manual);
	codec_bool(c, &g->failback);
	codec_u8(c, &g->failover_limit);
	codec_u64(c, &g->failover_window_us);
	codec_u8(c, &g->n_nodes);
	codec_bytes(c, g->nodes, count(c, g->n_nodes, NODES_MAX));
	code_list(c, g->start_after, &g->n_start_after, GROUP_WAITS_MAX);
	code_list(c, g->stop_after, &g->n_stop_after, GROUP_WAITS_MAX);
	codec_bool(c, &g->start_same_node);
	codec_bool(c, &g->start_wait_continue);
	codec_u8(c, &g->stop_wait_when);
	codec_u64(c, &g->start_wait_us);
	codec_u64(c, &g->stop_wait_us);
}

static void code_resource(struct codec *c, struct core_resource_config *r, bool *leftover)
{
	code_name(c, r->name);
	codec_u16(c, &r->group);
	codec_bool(c, &r->address);
	codec_u8(c, &r->start_retries);
	codec_u8(c, &r->stop_retries);
	codec_u8(c, &r->failovers);
	codec_u8(c, &r->start_final);
	codec_u8(c, &r->stop_final);
	codec_bool(c, &r->final_alone);
	codec_bool(c, &r->reset_if_blocking);
	code_list(c, r->deps, &r->n_deps, DEPS_MAX);
	codec_u64(c, &r->start_timeout_us);
	codec_u64(c, &r->stop_timeout_us);
	codec_bool(c, leftover);
}

static void code_monitor(struct codec *c, struct core_monitor_config *m)
{
	code_name(c, m->name);
	codec_u32(c, &m->nodes);
	codec_u16(c, &m->active_group);
	codec_u16(c, &m->active_resource);
	codec_u8(c, &m->recovery);
	codec_u16(c, &m->target);
	codec_u8(c, &m->restarts);
	codec_u8(c, &m->failovers);
	codec_u8(c, &m->final);
	codec_bool(c, &m->final_alone);
	codec_bool(c, &m->critical);
	codec_u8(c, &m->gate);
	codec_u16(c, &m->gated);
	codec_u64(c, &m->lag_us);
	codec_u8(c, &m->scripts);
	codec_u64(c, &m->script_timeout_us);
}

static void code_exclusion(struct codec *c, struct core_exclusion_config *e)
{
	codec_bool(c, &e->absolute);
	codec_bytes(c, e->groups, sizeof e->groups);
}

static void code_volume(struct codec *c, struct core_volume_config *v)
{
	code_name(c, v->name);
	codec_u32(c, &v->copies);
	codec_u16(c, &v->resource);
	codec_bool(c, &v->paired);
	codec_bool(c, &v->database);
	codec_u32(c, &v->id);
}

void trace_code_config(struct codec *c, struct core_config *config, bool *leftovers,
		       struct hb_limits *ret_limits)
{
	code_head(c, config);
	if (c->bad)
		return;
	code_numbers(c, config);
	for (uint8_t i = 0; i < config->n_nodes; i++)
		code_node(c, &config->nodes[i]);
	for (uint16_t i = 0; i < config->n_groups; i++)
		code_group(c, &config->groups[i]);
	for (uint16_t i = 0; i < config->n_resources; i++)
		code_resource(c, &config->resources[i], &leftovers[i]);
	for (uint16_t i = 0; i < config->n_monitors; i++)
		code_monitor(c, &config->monitors[i]);
	for (uint8_t i = 0; i < config->n_exclusions; i++)
		code_exclusion(c, &config->exclusions[i]);
	for (uint8_t i = 0; i < config->n_volumes; i++)
		code_volume(c, &config->volumes[i]);
	*ret_limits = (struct hb_limits){
		.n_nodes = config->n_nodes,
		.n_groups = config->n_groups,
		.n_resources = config->n_resources,
		.n_monitors = config->n_monitors,
		.n_volumes = config->n_volumes,
		.objects_hash = config->objects_hash,
	};
}

/* ---- events and the durable state ---- */

/* As in the state file, but for the zeros at its end. */
void trace_code_durable(struct codec *c, struct durable_state *durable)
{
	uint8_t payload[STATE_PAYLOAD_BYTES] = {0};
	struct codec whole = codec_writer(payload, sizeof payload);
	size_t n = sizeof payload;

	codec_u64(c, &durable->generation);
	if (c->reads) {
		n = codec_left(c);
		codec_check(c, n <= sizeof payload);
		if (c->bad)
			return;
		codec_bytes(c, payload, n);
		whole = codec_reader(payload, sizeof payload);
	}
	state_code(&whole, durable);
	c->bad = c->bad || whole.bad;
	if (c->reads)
		return;
	while (n > 0 && payload[n - 1] == 0)
		n--;
	codec_bytes(c, payload, n);
}

/* ---- how a field is written or read ---- */

typedef void code_field(struct codec *c, struct trace_scratch *scratch, struct core_event *event,
			void *field);

static void code_bool(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_bool(c, field);
}

static void code_u8(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u8(c, field);
}

static void code_u16(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u16(c, field);
}

static void code_u32(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u32(c, field);
}

static void code_u64(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u64(c, field);
}

static void code_time(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u64(c, &((ha_time *)field)->us);
}

/* One a node. */
static void code_times(struct codec *c, struct trace_scratch *scratch, struct core_event *,
		       void *field)
{
	ha_time *times = field;

	for (uint8_t n = 0; n < scratch->limits.n_nodes; n++)
		codec_u64(c, &times[n].us);
}

static void code_macs(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	struct mac_list *list = field;

	codec_u8(c, &list->n);
	codec_check(c, list->n <= MAC_LIST_MAX);
	for (uint8_t i = 0; !c->bad && i < list->n; i++)
		codec_bytes(c, list->mac[i], MAC_LIST_BYTES);
}

static void code_paced(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	ha_time *times = field;

	for (uint8_t n = 0; n < LULL_NODES_MAX; n++)
		codec_u64(c, &times[n].us);
}

static void code_text(struct codec *c, struct trace_scratch *scratch, struct core_event *,
		      void *field)
{
	const char **text = field;
	uint8_t n = !c->reads && *text ? (uint8_t)strnlen(*text, UINT8_MAX) : 0;

	codec_u8(c, &n);
	if (!c->reads) {
		codec_put_bytes(c, *text, n);
		return;
	}
	codec_bytes(c, scratch->text, n);
	scratch->text[n] = '\0';
	*text = scratch->text;
}

/* The vector ends the entry: a heartbeat's body does not tell its length. */
static void code_vector(struct codec *c, struct trace_scratch *scratch, struct core_event *event,
			void *)
{
	struct hb_cursor cursor = {0};
	size_t n;

	if (c->reads) {
		event->vector.vector = &scratch->vector;
		codec_check(c, hb_wire_body_decode(c->at, codec_left(c), &scratch->limits,
						   &scratch->rows, &scratch->vector));
		n = codec_left(c);
	} else {
		n = hb_wire_body_encode(event->vector.vector, &scratch->limits, &cursor, c->at,
					codec_left(c));
		c->bad = c->bad || n == 0;
	}
	(void)codec_take(c, n);
}

static void code_beat(struct codec *c, struct disk_beat *beat)
{
	struct codec_bits flags;

	codec_u64(c, &beat->incarnation);
	codec_u64(c, &beat->number);
	codec_u64(c, &beat->claim);
	codec_u64(c, &beat->hold_us);
	codec_u64(c, &beat->renewal);
	codec_u64(c, &beat->epoch);
	codec_u64(c, &beat->installed);
	codec_u32(c, &beat->heard);
	codec_u8(c, &beat->mode);
	flags = codec_bits(c);
	codec_bit(c, &flags, &beat->empty);
	codec_bit(c, &flags, &beat->fit);
	codec_bits_end(c, &flags);
}

/* One a node. After a round that failed nothing is known of them. */
static void code_beats(struct codec *c, struct trace_scratch *scratch, struct core_event *event,
		       void *)
{
	struct disk_beat *beats = c->reads ? scratch->beats : codec_source(event->disk.beats);

	for (uint8_t n = 0; n < scratch->limits.n_nodes && event->disk.result >= 0; n++)
		code_beat(c, &beats[n]);
	if (c->reads)
		event->disk.beats = beats;
}

/* The rows end the entry. */
static void code_rows(struct codec *c, struct trace_scratch *scratch, struct core_event *event,
		      void *)
{
	if (c->reads)
		event->disk_rows.state = &scratch->durable;
	trace_code_durable(c, codec_source(event->disk_rows.state));
}

/* ---- what each event has ---- */

/* Its type in C tells how a field is written. */
#define CODE_OF(field) \
	_Generic(((struct core_event *)NULL)->field,      \
		 bool: code_bool,                         \
		 uint8_t: code_u8,                        \
		 uint16_t: code_u16,                      \
		 uint32_t: code_u32,                      \
		 int: code_u32,                           \
		 uint64_t: code_u64,                      \
		 ha_time: code_time,                      \
		 ha_time *: code_times,                   \
		 const char *: code_text,                 \
		 const struct vector *: code_vector,      \
		 const struct disk_beat *: code_beats,    \
		 const struct durable_state *: code_rows)
#define HAS(type, field)                                                              \
	{                                                                             \
		CORE_EVENT_##type, offsetof(struct core_event, field), CODE_OF(field) \
	}

/* clang-format off */
static const struct {
	uint16_t type, at;
	code_field *code;
} fields[] = {
	HAS(VECTOR, vector.link), HAS(VECTOR, vector.vector),
	HAS(PERSISTED, persisted.generation), HAS(PERSISTED, persisted.result),
	HAS(RESOURCE_DONE, resource_done.operation), HAS(RESOURCE_DONE, resource_done.result),
	HAS(RESOURCE_DONE, resource_done.text),
	HAS(RESOURCE_LOST, resource_lost.resource), HAS(RESOURCE_LOST, resource_lost.text),
	HAS(REQUEST, request.kind), HAS(REQUEST, request.target), HAS(REQUEST, request.group),
	HAS(REQUEST, request.object), HAS(REQUEST, request.ratio), HAS(REQUEST, request.value),
	HAS(REQUEST, request.token), HAS(REQUEST, request.text),
	HAS(FENCED, fenced.node), HAS(FENCED, fenced.incarnation), HAS(FENCED, fenced.since),
	HAS(FENCED, fenced.by_person), HAS(FENCED, fenced.level),
	HAS(MONITOR, monitor.monitor), HAS(MONITOR, monitor.status), HAS(MONITOR, monitor.text),
	HAS(SCRIPT_DONE, script_done.operation), HAS(SCRIPT_DONE, script_done.ok),
	HAS(SCRIPT_DONE, script_done.text),
	HAS(CONFIG_READY, config_ready.hash), HAS(CONFIG_READY, config_ready.given_up),
	HAS(CONFIG_READY, config_ready.regroups), HAS(CONFIG_READY, config_ready.fences),
	HAS(CONFIG_READY, config_ready.removes),
	HAS(PROBE_ANSWER, probe.answer.incarnation), HAS(PROBE_ANSWER, probe.answer.stamp),
	HAS(PROBE_ANSWER, probe.answer.from_incarnation), HAS(PROBE_ANSWER, probe.answer.token),
	HAS(PROBE_ANSWER, probe.answer.lease_us), HAS(PROBE_ANSWER, probe.answer.lease_epoch),
	HAS(PROBE_ANSWER, probe.answer.progress), HAS(PROBE_ANSWER, probe.answer.age_us),
	HAS(PROBE_ANSWER, probe.answer.dark), HAS(PROBE_ANSWER, probe.answer.from),
	HAS(PROBE_ANSWER, probe.answer.grant), HAS(PROBE_ANSWER, probe.answer.gone),
	HAS(PROBE_ANSWER, probe.answer.leased), HAS(PROBE_ANSWER, probe.link),
	HAS(KERNEL, kernel.lease), HAS(KERNEL, kernel.until), HAS(KERNEL, kernel.refused_epoch),
	HAS(KERNEL, kernel.refused_by),
	{CORE_EVENT_KERNEL, offsetof(struct core_event, kernel.paced), code_paced},
	HAS(TAKEN_BACK, taken_back.number), HAS(TAKEN_BACK, taken_back.granted_at),
	HAS(FENCE_DONE, fence_done.operation), HAS(FENCE_DONE, fence_done.result),
	HAS(FENCE_DONE, fence_done.text),
	HAS(FENCE_CHECK, fence_check.target), HAS(FENCE_CHECK, fence_check.check),
	HAS(FENCE_CHECK, fence_check.unverified), HAS(FENCE_CHECK, fence_check.text),
	HAS(OBSTACLE, obstacle.group), HAS(OBSTACLE, obstacle.obstacle),
	HAS(OBSTACLE, obstacle.unreached_us), HAS(OBSTACLE, obstacle.text),
	HAS(STORAGE, storage.group), HAS(STORAGE, storage.access), HAS(STORAGE, storage.silent_us),
	HAS(FOUND, found.resource), HAS(FOUND, found.found), HAS(FOUND, found.text),
	HAS(ARBITER, arbiter.asked), HAS(ARBITER, arbiter.operation),
	HAS(ARBITER, arbiter.loss_percent),
	{CORE_EVENT_MACS, offsetof(struct core_event, macs), code_macs},
	HAS(ASKED, asked.operation), HAS(ASKED, asked.result), HAS(ASKED, asked.text),
	HAS(DISK_ROWS, disk_rows.state),
	HAS(DISK, disk.round), HAS(DISK, disk.result), HAS(DISK, disk.order.incarnation),
	HAS(DISK, disk.order.by), HAS(DISK, disk.text), HAS(DISK, disk.beats),
	HAS(VOLUME, volume.volume), HAS(VOLUME, volume.copy), HAS(VOLUME, volume.percent),
	HAS(VOLUME, volume.frozen), HAS(VOLUME, volume.ahead), HAS(VOLUME, volume.serves),
	HAS(VOLUME, volume.change), HAS(VOLUME, volume.clearance), HAS(VOLUME, volume.connected),
	HAS(VOLUME, volume.in_sync), HAS(VOLUME, volume.promoted), HAS(VOLUME, volume.wall_s),
	HAS(SITE_WORD, site_word.term), HAS(SITE_WORD, site_word.role),
	HAS(SITE_WORD, site_word.complete), HAS(SITE_WORD, site_word.needs),
	HAS(SITE_WORD, site_word.serves),
	HAS(SITE_WORD, site_word.pledged_us), HAS(SITE_WORD, site_word.asked),
	HAS(SITE_RECORD, site_record.round), HAS(SITE_RECORD, site_record.result),
	HAS(SITE_RECORD, site_record.written), HAS(SITE_RECORD, site_record.fails_over),
	HAS(SITE_RECORD, site_record.record.ours), HAS(SITE_RECORD, site_record.record.held),
	HAS(SITE_RECORD, site_record.record.by_itself), HAS(SITE_RECORD, site_record.record.mine),
	HAS(SITE_RECORD, site_record.record.revision), HAS(SITE_RECORD, site_record.record.term),
	HAS(SITE_RECORD, site_record.record.wait_us), HAS(SITE_RECORD, site_record.text),
};
/* clang-format on */
#define FIELDS (sizeof fields / sizeof *fields)

void trace_code_event(struct codec *c, struct trace_scratch *scratch, struct core_event *event)
{
	uint8_t type = (uint8_t)event->type;

	codec_u8(c, &type);
	codec_check(c, type < CORE_EVENT_TYPE_COUNT_);
	if (c->reads)
		event->type = (enum core_event_type)type;
	for (size_t i = 0; i < FIELDS; i++)
		if (fields[i].type == type)
			fields[i].code(c, scratch, event, (char *)event + fields[i].at);
}

const char **trace_event_text(struct core_event *event)
{
	for (size_t i = 0; i < FIELDS; i++)
		if (fields[i].type == event->type && fields[i].code == code_text)
			return (const char **)(void *)((char *)event + fields[i].at);
	return NULL;
}
