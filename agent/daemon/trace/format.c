/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Encodes and decodes the entries of a trace (docs/design/trace.md). */
#include "agent/daemon/trace/format.h"

#include "include/store.h"

#include <string.h>

/* ---- the core's configuration ---- */

static void serialize_name(struct codec *c, char name[NAME_SIZE])
{
	uint8_t n = (uint8_t)strnlen(name, NAME_SIZE - 1);

	codec_u8(c, &n);
	if (n >= NAME_SIZE) {
		c->failed = true;
		n = 0;
	}
	if (c->is_reader)
		memset(name, 0, NAME_SIZE);
	codec_bytes(c, (uint8_t *)name, n);
}

/*
 * Returns `n` if it is at most `limit`. Otherwise marks the codec as failed and returns 0, because
 * nothing after an invalid count can be interpreted.
 */
static uint16_t check_count_limit(struct codec *c, uint16_t n, uint16_t limit)
{
	c->failed = c->failed || n > limit;
	return c->failed ? 0 : n;
}

static void serialize_index_list(struct codec *c, uint16_t *list, uint8_t *n, uint8_t limit)
{
	codec_u8(c, n);
	for (uint16_t i = 0; i < check_count_limit(c, *n, limit); i++)
		codec_u16(c, &list[i]);
}

static void serialize_config_header(struct codec *c, struct core_config *config)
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
	codec_bool(c, &config->manual_mode);
	codec_bool(c, &config->site);
	codec_bool(c, &config->site_odd);
	(void)check_count_limit(c, config->n_nodes, NODES_MAX);
	(void)check_count_limit(c, config->n_groups, GROUPS_MAX);
	(void)check_count_limit(c, config->n_resources, RESOURCES_MAX);
	(void)check_count_limit(c, config->n_monitors, MONITORS_MAX);
	(void)check_count_limit(c, config->n_exclusions, EXCLUSIONS_MAX);
	(void)check_count_limit(c, config->n_volumes, VOLUMES_MAX);
}

static void serialize_config_numbers(struct codec *c, struct core_config *config)
{
	uint64_t *us[] = {
		&config->config_hash,
		&config->safety_hash,
		&config->objects_hash,
		&config->config_generation,
		&config->interval_us,
		&config->timeout_us,
		&config->lease_us,
		&config->lease_margin_us,
		&config->startup_wait_us,
		&config->request_timeout_us,
		&config->flap_window_us,
		&config->quarantine_us,
		&config->quarantine_max_us,
		&config->failure_expiry_us,
		&config->stall_timeout_us,
		&config->disk_timeout_us,
		&config->site_lease_us,
		&config->site_margin_us,
		&config->site_failover_us,
		&config->site_wait_us,
		&config->offload_interval_us,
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
	codec_u64(c, &config->fence_former_priority_us);
	codec_u64(c, &config->fence_power_on_us);
	codec_u64(c, &config->fence_grace_us);
}

static void serialize_node_config(struct codec *c, struct core_node_config *n)
{
	serialize_name(c, n->name);
	codec_u32(c, &n->votes);
	struct codec_bits flags = codec_bits_begin(c);
	codec_bit(c, &flags, &n->hosts);
	codec_bit(c, &flags, &n->keyless);
	codec_bits_end(c, &flags);
	codec_bool(c, &n->removed);
	codec_u64(c, &n->fence_delay_us);
	codec_u8(c, &n->n_fence_levels);
	codec_u8(c, &n->storage_levels);
	codec_u8(c, &n->unverified_levels);
	for (size_t i = 0; i < check_count_limit(c, n->n_fence_levels, FENCE_LEVELS_MAX); i++)
		codec_u64(c, &n->fence_timeout_us[i]);
}

static void serialize_group_config(struct codec *c, struct core_group_config *g)
{
	serialize_name(c, g->name);
	codec_bool(c, &g->site);
	codec_bool(c, &g->autostart);
	codec_bool(c, &g->failover_manual);
	struct codec_bits flags = codec_bits_begin(c);
	codec_bit(c, &flags, &g->failback);
	codec_bit(c, &flags, &g->has_priorities);
	bool delayed = g->failback_delay_us != 0;
	codec_bit(c, &flags, &delayed);
	bool waits = g->park_timeout_us || g->failover_delay_us;
	codec_bit(c, &flags, &waits);
	codec_bit(c, &flags, &g->lease_suffices);
	bool resets = g->reset_action != FINAL_NONE;
	codec_bit(c, &flags, &resets);
	codec_bit(c, &flags, &g->parking_hashed);
	codec_bit(c, &flags, &g->limits_restarts);
	codec_bits_end(c, &flags);
	if (g->limits_restarts)
		codec_u8(c, &g->restarts);
	if (resets)
		codec_u8(c, &g->reset_action);
	if (waits) {
		codec_u64(c, &g->park_timeout_us);
		codec_u64(c, &g->failover_delay_us);
	}
	if (delayed)
		codec_u64(c, &g->failback_delay_us);
	codec_u8(c, &g->standby_of);
	struct codec_bits needs = codec_bits_begin(c);
	codec_bit(c, &needs, &g->needs_watchdog);
	codec_bit(c, &needs, &g->needs_fencing);
	codec_bits_end(c, &needs);
	codec_u8(c, &g->failover_limit);
	codec_u64(c, &g->failover_window_us);
	codec_u8(c, &g->n_nodes);
	codec_bytes(c, g->nodes, check_count_limit(c, g->n_nodes, NODES_MAX));
	serialize_index_list(c, g->start_after, &g->n_start_after, GROUP_WAITS_MAX);
	serialize_index_list(c, g->stop_after, &g->n_stop_after, GROUP_WAITS_MAX);
	codec_bool(c, &g->start_same_node);
	codec_bool(c, &g->start_wait_continue);
	codec_u8(c, &g->stop_wait_when);
	codec_u64(c, &g->start_wait_us);
	codec_u64(c, &g->stop_wait_us);
	if (!g->has_priorities)
		return;
	for (size_t i = 0; i < NODES_MAX; i++)
		codec_u32(c, &g->priorities[i]);
	codec_u32(c, &g->stickiness);
}

static void serialize_resource_config(struct codec *c, struct core_resource_config *r, bool *orphan)
{
	serialize_name(c, r->name);
	codec_u16(c, &r->group);
	struct codec_bits flags = codec_bits_begin(c);
	codec_bit(c, &flags, &r->address);
	codec_bits_u8(c, &flags, 2, &r->replication);
	codec_bits_u8(c, &flags, 2, &r->purpose);
	codec_bit(c, &flags, &r->restart_if_found);
	codec_bit(c, &flags, &r->reserved);
	codec_bit(c, &flags, &r->parks_only_checked);
	codec_bits_end(c, &flags);
	codec_u8(c, &r->start_retries);
	codec_u8(c, &r->stop_retries);
	codec_u8(c, &r->failovers);
	codec_u8(c, &r->start_final);
	codec_u8(c, &r->stop_final);
	codec_bool(c, &r->final_alone);
	codec_bool(c, &r->reset_if_blocking);
	codec_u8(c, &r->recheck);
	serialize_index_list(c, r->deps, &r->n_deps, DEPS_MAX);
	codec_u64(c, &r->start_timeout_us);
	codec_u64(c, &r->stop_timeout_us);
	codec_bool(c, orphan);
}

static void serialize_monitor_config(struct codec *c, struct core_monitor_config *m)
{
	serialize_name(c, m->name);
	codec_u32(c, &m->nodes);
	codec_u16(c, &m->active_group);
	codec_u16(c, &m->active_resource);
	codec_u8(c, &m->recovery);
	codec_u16(c, &m->target);
	codec_u8(c, &m->restarts);
	codec_u8(c, &m->failovers);
	codec_u8(c, &m->final);
	codec_bool(c, &m->final_alone);
	bool has_weight = m->weight;
	struct codec_bits flags = codec_bits_begin(c);
	codec_bit(c, &flags, &m->critical);
	codec_bit(c, &flags, &has_weight);
	codec_bits_end(c, &flags);
	if (has_weight)
		codec_u8(c, &m->weight);
	codec_u8(c, &m->gate);
	codec_u16(c, &m->gated_group);
	codec_u64(c, &m->lag_us);
	codec_u8(c, &m->scripts);
	codec_u64(c, &m->script_timeout_us);
}

static void serialize_exclusion_config(struct codec *c, struct core_exclusion_config *e)
{
	codec_bool(c, &e->absolute);
	codec_bytes(c, e->groups, sizeof e->groups);
}

static void serialize_volume_config(struct codec *c, struct core_volume_config *v)
{
	serialize_name(c, v->name);
	codec_u32(c, &v->replica_nodes);
	codec_u16(c, &v->resource);
	codec_bool(c, &v->paired);
	codec_bool(c, &v->database);
	codec_bool(c, &v->strict);
	codec_bool(c, &v->descending);
	codec_u32(c, &v->id);
}

void trace_serialize_config(struct codec *c, struct core_config *config, bool *orphans,
			    struct hb_limits *ret_limits)
{
	serialize_config_header(c, config);
	if (c->failed)
		return;
	serialize_config_numbers(c, config);
	for (uint8_t i = 0; i < config->n_nodes; i++)
		serialize_node_config(c, &config->nodes[i]);
	for (uint16_t i = 0; i < config->n_groups; i++)
		serialize_group_config(c, &config->groups[i]);
	for (uint16_t i = 0; i < config->n_resources; i++)
		serialize_resource_config(c, &config->resources[i], &orphans[i]);
	for (uint16_t i = 0; i < config->n_monitors; i++)
		serialize_monitor_config(c, &config->monitors[i]);
	for (uint8_t i = 0; i < config->n_exclusions; i++)
		serialize_exclusion_config(c, &config->exclusions[i]);
	for (uint8_t i = 0; i < config->n_volumes; i++)
		serialize_volume_config(c, &config->volumes[i]);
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

/* The encoding is the same as in the state file, but without the trailing zeros. */
void trace_serialize_durable_state(struct codec *c, struct durable_state *durable)
{
	uint8_t payload[STATE_PAYLOAD_BYTES] = {0};
	struct codec state_codec = codec_writer(payload, sizeof payload);
	size_t n = sizeof payload;

	codec_u64(c, &durable->generation);
	if (c->is_reader) {
		n = codec_bytes_left(c);
		codec_validate(c, n <= sizeof payload);
		if (c->failed)
			return;
		codec_bytes(c, payload, n);
		state_codec = codec_reader(payload, sizeof payload);
	}
	codec_durable_state(&state_codec, durable);
	c->failed = c->failed || state_codec.failed;
	if (c->is_reader)
		return;
	while (n > 0 && payload[n - 1] == 0)
		n--;
	codec_bytes(c, payload, n);
}

/* ---- field serializers ---- */

typedef void field_serializer_fn(struct codec *c, struct trace_scratch *scratch,
				 struct core_event *event, void *field);

static void serialize_bool(struct codec *c, struct trace_scratch *, struct core_event *,
			   void *field)
{
	codec_bool(c, field);
}

static void serialize_u8(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u8(c, field);
}

static void serialize_u16(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u16(c, field);
}

static void serialize_u32(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u32(c, field);
}

static void serialize_u64(struct codec *c, struct trace_scratch *, struct core_event *, void *field)
{
	codec_u64(c, field);
}

static void serialize_time(struct codec *c, struct trace_scratch *, struct core_event *,
			   void *field)
{
	codec_u64(c, &((ha_time *)field)->us);
}

/* Encodes or decodes an array with one timestamp per node. */
static void serialize_node_times(struct codec *c, struct trace_scratch *scratch,
				 struct core_event *, void *field)
{
	ha_time *times = field;

	for (uint8_t n = 0; n < scratch->limits.n_nodes; n++)
		codec_u64(c, &times[n].us);
}

static void serialize_mac_list(struct codec *c, struct trace_scratch *, struct core_event *,
			       void *field)
{
	struct mac_list *list = field;

	codec_u8(c, &list->n);
	codec_validate(c, list->n <= MAC_LIST_MAX);
	for (uint8_t i = 0; !c->failed && i < list->n; i++)
		codec_bytes(c, list->mac[i], MAC_LIST_BYTES);
}

static void serialize_probe_times(struct codec *c, struct trace_scratch *, struct core_event *,
				  void *field)
{
	ha_time *times = field;

	for (uint8_t n = 0; n < OFFLOAD_NODES_MAX; n++)
		codec_u64(c, &times[n].us);
}

static void serialize_text(struct codec *c, struct trace_scratch *scratch, struct core_event *,
			   void *field)
{
	const char **text = field;
	uint8_t n = !c->is_reader && *text ? (uint8_t)strnlen(*text, UINT8_MAX) : 0;

	codec_u8(c, &n);
	if (!c->is_reader) {
		codec_put_bytes(c, *text, n);
		return;
	}
	codec_bytes(c, scratch->text, n);
	scratch->text[n] = '\0';
	*text = scratch->text;
}

/*
 * Encodes or decodes a heartbeat. The heartbeat must be the last field of the entry, because the
 * length of the body is not encoded.
 */
static void serialize_heartbeat(struct codec *c, struct trace_scratch *scratch,
				struct core_event *event, void *)
{
	struct hb_cursor cursor = {0};
	size_t n;

	if (c->is_reader) {
		event->heartbeat.heartbeat = &scratch->vector;
		codec_validate(c, hb_wire_body_decode(c->at, codec_bytes_left(c), &scratch->limits,
						      &scratch->rows, &scratch->vector));
		n = codec_bytes_left(c);
	} else {
		n = hb_wire_body_encode(event->heartbeat.heartbeat, &scratch->limits, &cursor,
					c->at, codec_bytes_left(c));
		c->failed = c->failed || n == 0;
	}
	(void)codec_advance(c, n);
}

static void serialize_disk_heartbeat(struct codec *c, struct qdisk_heartbeat *beat)
{
	struct codec_bits flags;

	codec_u64(c, &beat->incarnation);
	codec_u64(c, &beat->number);
	codec_u64(c, &beat->claim);
	codec_u64(c, &beat->lock_us);
	codec_u64(c, &beat->renewal);
	codec_u64(c, &beat->epoch);
	codec_u64(c, &beat->installed);
	codec_u32(c, &beat->reachable);
	codec_u8(c, &beat->mode);
	flags = codec_bits_begin(c);
	codec_bit(c, &flags, &beat->empty);
	codec_bit(c, &flags, &beat->eligible);
	codec_bits_end(c, &flags);
}

/*
 * Encodes or decodes each node's heartbeat on the quorum disk. The event for a failed I/O cycle
 * contains no heartbeats.
 */
static void serialize_disk_heartbeats(struct codec *c, struct trace_scratch *scratch,
				      struct core_event *event, void *)
{
	struct qdisk_heartbeat *beats =
		c->is_reader ? scratch->beats : codec_unconst(event->disk.slots);

	for (uint8_t n = 0; n < scratch->limits.n_nodes && event->disk.result >= 0; n++)
		serialize_disk_heartbeat(c, &beats[n]);
	if (c->is_reader)
		event->disk.slots = beats;
}

/*
 * Encodes or decodes the state that another node has saved on the quorum disk. It must be the last
 * field of the entry.
 */
static void serialize_disk_records(struct codec *c, struct trace_scratch *scratch,
				   struct core_event *event, void *)
{
	if (c->is_reader)
		event->disk_records.state = &scratch->durable;
	trace_serialize_durable_state(c, codec_unconst(event->disk_records.state));
}

static void serialize_snapshot_id(struct codec *c, struct snapshot_id *id)
{
	codec_u64(c, &id->incarnation);
	codec_u32(c, &id->number);
	codec_u8(c, &id->node);
}

/* Encodes or decodes a witness's snapshot and its stated id. It must be the last field. */
static void serialize_snapshot(struct codec *c, struct trace_scratch *scratch,
			       struct core_event *event, void *)
{
	bool readable = !c->is_reader && event->snapshot.snapshot;
	struct witness_snapshot *s;

	serialize_snapshot_id(c, &event->snapshot.id);
	codec_bool(c, &readable);
	if (c->is_reader)
		event->snapshot.snapshot = readable ? &scratch->snapshot : NULL;
	if (!readable)
		return;
	s = codec_unconst(event->snapshot.snapshot);
	serialize_snapshot_id(c, &s->id);
	codec_u64(c, &s->safety_hash);
	codec_u64(c, &s->objects_hash);
	codec_u64(c, &s->current_volumes);
	trace_serialize_durable_state(c, &s->state);
}

/* ---- the fields of each event ---- */

/* Selects the serializer by the field's C type. */
#define SERIALIZER_FOR(field) \
	_Generic(((struct core_event *)NULL)->field,      \
		 bool: serialize_bool,                         \
		 uint8_t: serialize_u8,                        \
		 uint16_t: serialize_u16,                      \
		 uint32_t: serialize_u32,                      \
		 int: serialize_u32,                           \
		 uint64_t: serialize_u64,                      \
		 ha_time: serialize_time,                      \
		 ha_time *: serialize_node_times,                   \
		 const char *: serialize_text,                 \
		 const struct heartbeat *: serialize_heartbeat,      \
		 const struct qdisk_heartbeat *: serialize_disk_heartbeats,    \
		 const struct durable_state *: serialize_disk_records)
#define TRACED_FIELD(type, field)                                                            \
	{                                                                                    \
		CORE_EVENT_##type, offsetof(struct core_event, field), SERIALIZER_FOR(field) \
	}

/* clang-format off */
#define TRACED_ANCESTOR(i) \
	TRACED_FIELD(VOLUME, volume.history.ends[i].lsn), \
	TRACED_FIELD(VOLUME, volume.history.ends[i].timeline)
#define TRACED_ANCESTORS(i) \
	TRACED_ANCESTOR(i), TRACED_ANCESTOR((i) + 1), TRACED_ANCESTOR((i) + 2), \
	TRACED_ANCESTOR((i) + 3)
_Static_assert(GROUPS_MAX == 128, "the table below lists each word of affected_groups");
_Static_assert(LOG_HISTORY_DEPTH == 16, "the table below lists each ancestor");

static const struct {
	uint16_t type, at;
	field_serializer_fn *code;
} fields[] = {
	TRACED_FIELD(HEARTBEAT, heartbeat.link), TRACED_FIELD(HEARTBEAT, heartbeat.heartbeat),
	TRACED_FIELD(PERSISTED, persisted.generation), TRACED_FIELD(PERSISTED, persisted.result),
	TRACED_FIELD(RESOURCE_DONE, resource_done.operation),
	TRACED_FIELD(RESOURCE_DONE, resource_done.result),
	TRACED_FIELD(RESOURCE_DONE, resource_done.text),
	TRACED_FIELD(RESOURCE_LOST, resource_lost.resource),
	TRACED_FIELD(RESOURCE_LOST, resource_lost.text),
	TRACED_FIELD(UPGRADE, upgrade.resource), TRACED_FIELD(UPGRADE, upgrade.phase),
	TRACED_FIELD(LEAK, leak.resource), TRACED_FIELD(LEAK, leak.kind),
	TRACED_FIELD(LEAK, leak.text),
	TRACED_FIELD(REQUEST, request.kind), TRACED_FIELD(REQUEST, request.target),
	TRACED_FIELD(REQUEST, request.group),
	TRACED_FIELD(REQUEST, request.object), TRACED_FIELD(REQUEST, request.ratio),
	TRACED_FIELD(REQUEST, request.value),
	TRACED_FIELD(REQUEST, request.token), TRACED_FIELD(REQUEST, request.text),
	TRACED_FIELD(FENCED, fenced.node), TRACED_FIELD(FENCED, fenced.incarnation),
	TRACED_FIELD(FENCED, fenced.since),
	TRACED_FIELD(FENCED, fenced.by_admin), TRACED_FIELD(FENCED, fenced.level),
	TRACED_FIELD(MONITOR, monitor.monitor), TRACED_FIELD(MONITOR, monitor.status),
	TRACED_FIELD(MONITOR, monitor.text),
	TRACED_FIELD(SCRIPT_DONE, script_done.operation), TRACED_FIELD(SCRIPT_DONE, script_done.ok),
	TRACED_FIELD(SCRIPT_DONE, script_done.text),
	TRACED_FIELD(CONFIG_READY, config_ready.hash),
	TRACED_FIELD(CONFIG_READY, config_ready.abandoned),
	TRACED_FIELD(CONFIG_READY, config_ready.changes_members),
	TRACED_FIELD(CONFIG_READY, config_ready.changes_takeover),
	TRACED_FIELD(CONFIG_READY, config_ready.removes),
	TRACED_FIELD(CONFIG_READY, config_ready.affected_groups[0]),
	TRACED_FIELD(CONFIG_READY, config_ready.affected_groups[1]),
	TRACED_FIELD(PROBE_REPLY, probe.reply.incarnation),
	TRACED_FIELD(PROBE_REPLY, probe.reply.stamp),
	TRACED_FIELD(PROBE_REPLY, probe.reply.from_incarnation),
	TRACED_FIELD(PROBE_REPLY, probe.reply.token),
	TRACED_FIELD(PROBE_REPLY, probe.reply.lease_us),
	TRACED_FIELD(PROBE_REPLY, probe.reply.lease_epoch),
	TRACED_FIELD(PROBE_REPLY, probe.reply.progress),
	TRACED_FIELD(PROBE_REPLY, probe.reply.age_us),
	TRACED_FIELD(PROBE_REPLY, probe.reply.fips_blocked_epoch),
	TRACED_FIELD(PROBE_REPLY, probe.reply.from),
	TRACED_FIELD(PROBE_REPLY, probe.reply.grant),
	TRACED_FIELD(PROBE_REPLY, probe.reply.daemon_gone),
	TRACED_FIELD(PROBE_REPLY, probe.reply.lease_valid), TRACED_FIELD(PROBE_REPLY, probe.link),
	TRACED_FIELD(BPF_STATE, kernel.lease), TRACED_FIELD(BPF_STATE, kernel.until),
	TRACED_FIELD(BPF_STATE, kernel.refused_epoch),
	TRACED_FIELD(BPF_STATE, kernel.refused_by),
	{CORE_EVENT_BPF_STATE, offsetof(struct core_event, kernel.probed_at),
	 serialize_probe_times},
	TRACED_FIELD(DELEGATION_REVOKED, revoked.number),
	TRACED_FIELD(DELEGATION_REVOKED, revoked.granted_at),
	TRACED_FIELD(FENCE_DONE, fence_done.operation), TRACED_FIELD(FENCE_DONE, fence_done.result),
	TRACED_FIELD(FENCE_DONE, fence_done.text),
	TRACED_FIELD(FENCE_CHECK, fence_check.target), TRACED_FIELD(FENCE_CHECK, fence_check.check),
	TRACED_FIELD(FENCE_CHECK, fence_check.unverified),
	TRACED_FIELD(FENCE_CHECK, fence_check.text),
	TRACED_FIELD(PREREQ, prereq.group), TRACED_FIELD(PREREQ, prereq.prereq),
	TRACED_FIELD(PREREQ, prereq.last_start_failed), TRACED_FIELD(PREREQ, prereq.unfiltered),
	TRACED_FIELD(PREREQ, prereq.unreachable_us), TRACED_FIELD(PREREQ, prereq.text),
	TRACED_FIELD(CLIENT_LINKS, client_links.group),
	TRACED_FIELD(CLIENT_LINKS, client_links.links),
	TRACED_FIELD(HOLD, hold.group), TRACED_FIELD(HOLD, hold.node),
	TRACED_FIELD(HOLD, hold.kind),
	TRACED_FIELD(STORAGE, storage.group), TRACED_FIELD(STORAGE, storage.access),
	TRACED_FIELD(STORAGE, storage.silent_us),
	TRACED_FIELD(RESERVATION, reservation.resource),
	TRACED_FIELD(RESERVATION, reservation.sent_at),
	TRACED_FIELD(RESERVATION, reservation.held), TRACED_FIELD(RESERVATION, reservation.text),
	TRACED_FIELD(SYSTEM_DISK, system_disk.state), TRACED_FIELD(SYSTEM_DISK, system_disk.text),
	TRACED_FIELD(HARDWARE, hardware.state),
	TRACED_FIELD(UNMANAGED, unmanaged.resource), TRACED_FIELD(UNMANAGED, unmanaged.unmanaged),
	TRACED_FIELD(UNMANAGED, unmanaged.text),
	TRACED_FIELD(ARBITER, arbiter.asked), TRACED_FIELD(ARBITER, arbiter.operation),
	TRACED_FIELD(ARBITER, arbiter.loss_percent),
	{CORE_EVENT_MACS, offsetof(struct core_event, macs), serialize_mac_list},
	TRACED_FIELD(ADDRESS_PROBED, asked.operation), TRACED_FIELD(ADDRESS_PROBED, asked.result),
	TRACED_FIELD(ADDRESS_PROBED, asked.text),
	TRACED_FIELD(DISK_RECORDS, disk_records.state),
	TRACED_FIELD(SNAPSHOT, snapshot.node),
	{CORE_EVENT_SNAPSHOT, offsetof(struct core_event, snapshot.snapshot), serialize_snapshot},
	TRACED_FIELD(DISK, disk.round), TRACED_FIELD(DISK, disk.result),
	TRACED_FIELD(DISK, disk.poison_pill.incarnation),
	TRACED_FIELD(DISK, disk.poison_pill.by), TRACED_FIELD(DISK, disk.text),
	TRACED_FIELD(DISK, disk.slots),
	TRACED_FIELD(VOLUME, volume.volume), TRACED_FIELD(VOLUME, volume.state),
	TRACED_FIELD(VOLUME, volume.percent),
	TRACED_FIELD(VOLUME, volume.frozen), TRACED_FIELD(VOLUME, volume.ahead),
	TRACED_FIELD(VOLUME, volume.hung), TRACED_FIELD(VOLUME, volume.site_may_use),
	TRACED_FIELD(VOLUME, volume.seq), TRACED_FIELD(VOLUME, volume.applied_directive),
	TRACED_FIELD(VOLUME, volume.connected),
	TRACED_FIELD(VOLUME, volume.in_sync), TRACED_FIELD(VOLUME, volume.promoted),
	TRACED_FIELD(VOLUME, volume.wall_s), TRACED_FIELD(VOLUME, volume.deadlocked),
	TRACED_FIELD(VOLUME, volume.database.position.lsn),
	TRACED_FIELD(VOLUME, volume.database.position.timeline),
	TRACED_FIELD(VOLUME, volume.database.verified),
	TRACED_FIELD(VOLUME, volume.database.primary),
	TRACED_FIELD(VOLUME, volume.database.diverged),
	TRACED_FIELD(VOLUME, volume.database.readable),
	TRACED_FIELD(VOLUME, volume.database.has_slots),
	TRACED_FIELD(VOLUME, volume.database.has_space),
	TRACED_ANCESTORS(0), TRACED_ANCESTORS(4), TRACED_ANCESTORS(8), TRACED_ANCESTORS(12),
	TRACED_FIELD(VOLUME, volume.acknowledged.lsn),
	TRACED_FIELD(VOLUME, volume.acknowledged.timeline), TRACED_FIELD(VOLUME, volume.stamp),
	TRACED_FIELD(SITE_REPORT, site_report.term), TRACED_FIELD(SITE_REPORT, site_report.role),
	TRACED_FIELD(SITE_REPORT, site_report.has_all_data),
	TRACED_FIELD(SITE_REPORT, site_report.needs_peer_lease),
	TRACED_FIELD(SITE_REPORT, site_report.has_etcd_lease),
	TRACED_FIELD(SITE_REPORT, site_report.peer_lease_us),
	TRACED_FIELD(SITE_REPORT, site_report.requested_at),
	TRACED_FIELD(SITE_RECORD, site_record.round), TRACED_FIELD(SITE_RECORD, site_record.result),
	TRACED_FIELD(SITE_RECORD, site_record.written),
	TRACED_FIELD(SITE_RECORD, site_record.auto_failover),
	TRACED_FIELD(SITE_RECORD, site_record.record.ours),
	TRACED_FIELD(SITE_RECORD, site_record.record.held),
	TRACED_FIELD(SITE_RECORD, site_record.record.automatic),
	TRACED_FIELD(SITE_RECORD, site_record.record.written_locally),
	TRACED_FIELD(SITE_RECORD, site_record.record.revision),
	TRACED_FIELD(SITE_RECORD, site_record.record.term),
	TRACED_FIELD(SITE_RECORD, site_record.record.wait_us),
	TRACED_FIELD(SITE_RECORD, site_record.text),
};
/* clang-format on */
#define FIELDS (sizeof fields / sizeof *fields)

void trace_serialize_event(struct codec *c, struct trace_scratch *scratch, struct core_event *event)
{
	uint8_t type = (uint8_t)event->type;

	codec_u8(c, &type);
	codec_validate(c, type < CORE_EVENT_TYPE_COUNT_);
	if (c->is_reader)
		event->type = (enum core_event_type)type;
	for (size_t i = 0; i < FIELDS; i++)
		if (fields[i].type == type)
			fields[i].code(c, scratch, event, (char *)event + fields[i].at);
}

const char **trace_event_text_field(struct core_event *event)
{
	for (size_t i = 0; i < FIELDS; i++)
		if (fields[i].type == event->type && fields[i].code == serialize_text)
			return (const char **)(void *)((char *)event + fields[i].at);
	return NULL;
}
