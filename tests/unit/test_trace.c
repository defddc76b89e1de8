/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that a trace records exactly the core's input, and that a replay produces the same actions.
 */
#include "tests/trace_read.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define STEPS_MAX 4000

static char path[64];
static struct trace_start written, read_back; /* the start entry as written and as read */
static struct trace *trace;
static struct trace_reader *reader;
static struct trace_entry entry;

static void make_objects(struct core_config *c)
{
	c->groups[0] = (struct core_group_config){
		.name = "g",
		.autostart = true,
		.failover_manual = true,
		.failback = true,
		.failover_limit = 5,
		.failover_window_us = 600000000,
		.n_nodes = 2,
		.nodes = {1, 0},
		.has_priorities = true,
		.priorities = {100, PRIORITY_MAX},
		.stickiness = 20,
		.failback_delay_us = 300000000,
		.n_start_after = 1,
		.n_stop_after = 2,
		.stop_after = {0, 0},
		.start_same_node = true,
		.start_wait_continue = true,
		.stop_wait_when = STOP_WAIT_CLUSTER | STOP_WAIT_GROUP,
		.start_wait_us = 1800000000,
		.stop_wait_us = 1,
	};
	c->monitors[0] = (struct core_monitor_config){
		.name = "cpu",
		.nodes = 3,
		.active_group = 0,
		.active_resource = UINT16_MAX,
		.recovery = RECOVER_RESOURCE,
		.target = 1,
		.restarts = 3,
		.failovers = FAILOVERS_NODES,
		.final = FINAL_STOP_GROUP,
		.final_alone = true,
		.critical = true,
		.weight = 200,
		.scripts = 5,
		.script_timeout_us = 180000000,
	};
	c->monitors[1] = (struct core_monitor_config){
		.name = "idle", .nodes = 1, .active_group = UINT16_MAX, .active_resource = 1};
	c->exclusions[0] = (struct core_exclusion_config){.absolute = true, .groups = {1}};
	c->resources[0] = (struct core_resource_config){.name = "ip",
							.address = true,
							.start_retries = 2,
							.stop_retries = 3,
							.failovers = FAILOVERS_NODES,
							.start_final = FINAL_CONTINUE,
							.stop_final = FINAL_REBOOT,
							.final_alone = true,
							.reset_if_blocking = true,
							.reserved = true,
							.parks_only_checked = true,
							.restart_if_found = true,
							.purpose = PURPOSE_SERVICE,
							.start_timeout_us = 5,
							.stop_timeout_us = 6};
	c->resources[1] = (struct core_resource_config){.name = "exec",
							.n_deps = 1,
							.start_timeout_us = 30000000,
							.stop_timeout_us = 30000000};
}

static void make_durable(struct trace_start *start)
{
	start->orphans[1] = true;
	start->now = (ha_time){123456789};
	start->has_durable = true;
	start->durable =
		(struct durable_state){.generation = 5,
				       .incarnation = 6,
				       .epoch_reserve = 1000,
				       .lease_max_us = 400000,
				       .n_groups = 1,
				       .n_nodes = 2,
				       .n_monitors = 1,
				       .n_resources = 1,
				       .ratio_left_us = 5000000,
				       .cluster = {.version = {3, 1}, .ratio = 2},
				       .resource_names[0] = "ip",
				       .monitor_names[0] = "cpu",
				       .desired_monitors[0] = {.version = {3, 2}, .suspended = 1}};
	(void)strcpy(start->durable.group_names[0], "g");
	(void)strcpy(start->durable.node_names[0], "alpha");
	(void)strcpy(start->durable.node_names[1], "a-name-with-31-characters-in-it");
	start->durable.desired_groups[0] = (struct group_desired){.version = {3, 4},
								  .request = {6, 7, 1},
								  .target_state = TARGET_ONLINE,
								  .owner = 1,
								  .target = NODE_NONE,
								  .cause = CAUSE_ADMIN,
								  .attempt = 9};
	start->durable.desired_nodes[1] = (struct node_desired){.version = {3, 5},
								.request = {6, 8, 0},
								.incarnation = 6,
								.target_state = TARGET_ONLINE};
	start->durable.desired_nodes[0].request.node = NODE_NONE;
}

static void make_start(struct trace_start *start)
{
	struct core_config *c = &start->config;

	memset(start, 0, sizeof *start);
	c->n_nodes = 2;
	c->self = 1;
	c->n_links = 2;
	c->n_groups = 1;
	c->n_resources = 2;
	c->n_monitors = 2;
	c->n_exclusions = 1;
	c->n_volumes = 1;
	c->volumes[0] = (struct core_volume_config){"v", 3, UINT16_MAX, true, true, true, true, 7};
	c->objects_hash = 0xaabb;
	c->config_generation = 12;
	c->failure_expiry_us = 77;
	c->stall_timeout_us = 5000000;
	c->kernel = true;
	c->probes = true;
	c->takeover = TAKEOVER_LEASE;
	c->arbiter = true;
	c->disk_timeout_us = 5000000;
	c->config_hash = 0x1122334455667788;
	c->safety_hash = 0x99;
	c->interval_us = 100000;
	c->timeout_us = 300000;
	c->lease_us = 400000;
	c->lease_margin_us = 10000;
	c->drift_ppm = 1000;
	c->late_percent = 80;
	c->startup_wait_us = 1000000;
	c->request_timeout_us = 2000000;
	c->flap_limit = 3;
	c->flap_window_us = 60000000;
	c->quarantine_us = 60000000;
	c->quarantine_max_us = 600000000;
	for (uint8_t n = 0; n < c->n_nodes; n++)
		c->nodes[n] = (struct core_node_config){.votes = n + 1U, .hosts = true};
	(void)strcpy(c->nodes[0].name, "alpha");
	(void)strcpy(c->nodes[1].name, "a-name-with-31-characters-in-it");
	c->fence_reboot = true;
	c->fence_retries = 2;
	c->quorum_loss = FINAL_REBOOT;
	c->fence_retry_wait_us = 10000000;
	c->fence_priority_us = 3000000;
	c->fence_grace_us = 2000000;
	c->nodes[0].n_fence_levels = 2;
	c->nodes[0].fence_timeout_us[0] = 20000000;
	c->nodes[0].fence_timeout_us[1] = 1ULL << 40;
	c->nodes[0].fence_delay_us = 1500000;
	make_objects(c);
	make_durable(start);
}

static int setup(void **)
{
	int fd = mkstemp(strcpy(path, "/tmp/hf-trace-XXXXXX"));

	make_start(&written);
	return close(fd);
}

static int teardown(void **)
{
	reader = trace_close(reader);
	return unlink(path);
}

static void begin_trace(void)
{
	assert_int_equal(trace_new(path, &written, &trace), 0);
}

/* Finishes the trace and returns the result of trace_open(). */
static int finish_and_reopen(void)
{
	trace_free(trace);
	reader = trace_close(reader);
	return trace_open(path, &read_back, &reader);
}

static void check_start_round_trip(void)
{
	begin_trace();
	assert_int_equal(finish_and_reopen(), 0);
	assert_memory_equal(&read_back.config, &written.config, sizeof read_back.config);
	assert_memory_equal(read_back.orphans, written.orphans, sizeof read_back.orphans);
	assert_int_equal(read_back.now.us, written.now.us);
	assert_int_equal(read_back.has_durable, written.has_durable);
	assert_int_equal(trace_read_entry(reader, &entry), 0);
}

TEST(start_entry_round_trip, setup, teardown)
{
	check_start_round_trip();
	assert_memory_equal(&read_back.durable, &written.durable, sizeof read_back.durable);
	written.has_durable = false;
	check_start_round_trip();
	written.config.nodes[1].n_fence_levels = FENCE_LEVELS_MAX + 1;
	begin_trace();
	assert_int_equal(finish_and_reopen(), -EBADMSG);
}

/* The largest possible configuration fits into one entry. */
TEST(largest_config_fits, setup, teardown)
{
	struct core_config *c = &written.config;

	c->n_nodes = NODES_MAX;
	c->n_groups = GROUPS_MAX;
	c->n_resources = RESOURCES_MAX;
	c->n_monitors = MONITORS_MAX;
	c->n_exclusions = EXCLUSIONS_MAX;
	c->n_volumes = VOLUMES_MAX;
	for (unsigned int i = 0; i < NODES_MAX; i++) {
		c->nodes[i] = c->nodes[1];
		c->nodes[i].n_fence_levels = FENCE_LEVELS_MAX;
	}
	for (unsigned int i = 0; i < GROUPS_MAX; i++) {
		c->groups[i] = c->groups[0];
		c->groups[i].n_nodes = NODES_MAX;
		c->groups[i].n_start_after = c->groups[i].n_stop_after = GROUP_WAITS_MAX;
		(void)strcpy(c->groups[i].name, c->nodes[1].name);
	}
	for (unsigned int i = 0; i < RESOURCES_MAX; i++) {
		c->resources[i] = c->resources[0];
		c->resources[i].n_deps = DEPS_MAX;
		(void)strcpy(c->resources[i].name, c->nodes[1].name);
	}
	for (unsigned int i = 0; i < MONITORS_MAX; i++) {
		c->monitors[i] = c->monitors[0];
		(void)strcpy(c->monitors[i].name, c->nodes[1].name);
	}
	check_start_round_trip();
}

/*
 * trace_event_text_field() finds the text field of every event type that has one. The daemon's
 * event queue relies on this function to copy the text.
 */
TEST(event_text_field_is_located)
{
	struct core_event event = {.type = CORE_EVENT_TICK};

	assert_null(trace_event_text_field(&event));
	event.type = CORE_EVENT_UNMANAGED;
	assert_ptr_equal(trace_event_text_field(&event), &event.unmanaged.text);
	event.type = CORE_EVENT_SITE_RECORD;
	assert_ptr_equal(trace_event_text_field(&event), &event.site_record.text);
}

/* Every field has a distinct value, so that swapped fields are detected. */
#define PROBE_REPLY_FIELDS                                                              \
	.incarnation = 1, .stamp = {2}, .from_incarnation = 3, .token = UINT64_MAX - 4, \
	.lease_us = 5, .lease_epoch = 6, .progress = 7, .age_us = 8, .from = 1
static const struct qdisk_heartbeat disk_heartbeats[2] = {
	{.incarnation = 1,
	 .number = 2,
	 .claim = 3,
	 .lock_us = 4,
	 .renewal = 5,
	 .epoch = 6,
	 .installed = 7,
	 .reachable = 8,
	 .mode = NODE_MODE_ONLINE,
	 .empty = true},
	{.incarnation = 9, .eligible = true},
};
static struct witness_snapshot written_snapshot = {
	.id = {5, 6, 0},
	.safety_hash = 7,
	.objects_hash = 8,
	.current_volumes = 9,
	.state = {.generation = 1, .incarnation = 5, .epoch_reserve = 10},
};

static const struct core_event samples[] = {
	{.type = CORE_EVENT_TICK},
	{.type = CORE_EVENT_PERSISTED, .persisted = {.generation = 77, .result = -ENOSPC}},
	{.type = CORE_EVENT_RESOURCE_DONE,
	 .resource_done = {0xfffffff0, RESOURCE_RESULT_FAILED, "exit status 3"}},
	{.type = CORE_EVENT_RESOURCE_DONE, .resource_done = {1, RESOURCE_RESULT_OK, NULL}},
	{.type = CORE_EVENT_RESOURCE_LOST, .resource_lost = {1, "gone"}},
	{.type = CORE_EVENT_REQUEST,
	 .request = {.kind = REQUEST_GROUP_MOVE, .target = NODE_NONE, .token = 1ULL << 40}},
	{.type = CORE_EVENT_REQUEST,
	 .request = {.kind = REQUEST_NODE_STOP, .target = 1, .token = 2}},
	{.type = CORE_EVENT_REQUEST,
	 .request = {REQUEST_MONITOR_FAIL, NODE_NONE, UINT16_MAX, 1, 0, 0, 3, "root"}},
	{.type = CORE_EVENT_REQUEST,
	 .request = {REQUEST_RATIO_SET, NODE_NONE, 0, 0, 20, 60000000, 4, NULL}},
	{.type = CORE_EVENT_MONITOR, .monitor = {1, MONITOR_ERROR, "no answer"}},
	{.type = CORE_EVENT_SCRIPT_DONE, .script_done = {9, true, NULL}},
	{.type = CORE_EVENT_CONFIG_READY,
	 .config_ready = {0xfedcba9876543210, true, true, true, 4}},
	{.type = CORE_EVENT_FENCED, .fenced = {1, 12, {990}}},
	{.type = CORE_EVENT_LEAVE},
	{.type = CORE_EVENT_STAY_STOPPED},
	{.type = CORE_EVENT_PEER_WAS_ABSENT},
	{.type = CORE_EVENT_MACS, .macs = {2, {{2, 0, 0, 0, 0, 1}, {2, 3, 4, 5, 6, 7}}}},
	{.type = CORE_EVENT_FENCE_DONE,
	 .fence_done = {0xfffffff1, RESOURCE_RESULT_TIMEOUT, "still on"}},
	{.type = CORE_EVENT_FENCE_CHECK, .fence_check = {1, FENCE_CHECK_ERROR, "wrong password"}},
	{.type = CORE_EVENT_REQUEST, .request = {.kind = REQUEST_FENCE_CONFIRM, .target = 1}},
	{.type = CORE_EVENT_STORAGE, .storage = {0, STORAGE_LOST, 9000000}},
	{.type = CORE_EVENT_UPGRADE, .upgrade = {1, UPGRADE_RUNNING}},
	{.type = CORE_EVENT_PREREQ,
	 .prereq = {0, PREREQ_NO_LINK, true, true, 300000, "no carrier"}},
	{.type = CORE_EVENT_LEAK, .leak = {1, LEAK_PROVEN, "docker"}},
	{.type = CORE_EVENT_RESERVATION, .reservation = {1, true, {77}, "n2 has taken the disk"}},
	{.type = CORE_EVENT_SYSTEM_DISK, .system_disk = {SYSTEM_DISK_FAILED, "/dev/sda1 on /"}},
	{.type = CORE_EVENT_UNMANAGED, .unmanaged = {1, UNMANAGED_RUNNING, "by hand"}},
	{.type = CORE_EVENT_ARBITER, .arbiter = {{5}}},
	{.type = CORE_EVENT_ADDRESS_PROBED,
	 .asked = {7, ADDRESS_PROBE_REPLIED, "02:00:00:00:00:01"}},
	{.type = CORE_EVENT_PROBE_REPLY, .probe = {{PROBE_REPLY_FIELDS, .grant = true}, 7}},
	{.type = CORE_EVENT_PROBE_REPLY, .probe = {{PROBE_REPLY_FIELDS, .daemon_gone = true}, 0}},
	{.type = CORE_EVENT_PROBE_REPLY, .probe = {{PROBE_REPLY_FIELDS, .lease_valid = true}, 0}},
	{.type = CORE_EVENT_BPF_STATE, .kernel = {9, {{10}, {UINT64_MAX}}, 11, 1}},
	{.type = CORE_EVENT_BPF_STATE, .kernel = {12, {{13}, {14}}, 0, NODE_NONE}},
	{.type = CORE_EVENT_DELEGATION_REVOKED, .revoked = {15, {{16}, {17}}}},
	{.type = CORE_EVENT_DISK_RECORDS, .disk_records = {&written.durable}},
	{.type = CORE_EVENT_SNAPSHOT, .snapshot = {1, {5, 6, 0}, &written_snapshot}},
	{.type = CORE_EVENT_SNAPSHOT, .snapshot = {1, {7, 8, 1}, NULL}},
	{.type = CORE_EVENT_KEYS_CHANGED},
	{.type = CORE_EVENT_HOLD, .hold = {.node = 1, .kind = HOLD_DIFFERS}},
	{.type = CORE_EVENT_CLIENT_LINKS, .client_links = {.links = 5}},
	{.type = CORE_EVENT_CONFIG_BLOCKED},
	{.type = CORE_EVENT_DISK,
	 .disk = {.round = 10, .slots = disk_heartbeats, .poison_pill = {11, 1}}},
	{.type = CORE_EVENT_DISK, .disk = {.round = 12, .result = -EIO, .text = "gone"}},
	{.type = CORE_EVENT_VOLUME,
	 .volume = {.state = REPLICA_PARTIAL,
		    .percent = 40,
		    .frozen = true,
		    .seq = 1,
		    .applied_directive = 2,
		    .connected = 2,
		    .in_sync = 2,
		    .promoted = 1,
		    .wall_s = 1ULL << 40}},
};
#define SAMPLES (sizeof samples / sizeof *samples)

/*
 * Compares the data that `got` points to, then copies the pointers from `sample` so that the
 * structs can be compared.
 */
static void assert_same_event(struct core_event *got, const struct core_event *sample)
{
	const char **text = trace_event_text_field(got);

	assert_int_equal(got->type, sample->type);
	if (text) {
		const char *expected = *trace_event_text_field(codec_unconst(sample));

		assert_string_equal(*text, expected ? expected : "");
		*text = expected;
	}
	if (got->type == CORE_EVENT_DISK_RECORDS) {
		assert_memory_equal(got->disk_records.state, &written.durable,
				    sizeof written.durable);
		got->disk_records = sample->disk_records;
	}
	if (got->type == CORE_EVENT_SNAPSHOT && sample->snapshot.snapshot) {
		assert_memory_equal(got->snapshot.snapshot, &written_snapshot,
				    sizeof written_snapshot);
		got->snapshot.snapshot = sample->snapshot.snapshot;
	}
	if (got->type == CORE_EVENT_DISK) {
		if (sample->disk.slots)
			assert_memory_equal(got->disk.slots, disk_heartbeats,
					    sizeof disk_heartbeats);
		got->disk.slots = sample->disk.slots;
	}
	assert_memory_equal(got, sample, sizeof *got);
}

TEST(events_round_trip, setup, teardown)
{
	begin_trace();
	for (size_t i = 0; i < SAMPLES; i++)
		trace_record_event(trace, (ha_time){1000 + i}, &samples[i]);
	assert_int_equal(finish_and_reopen(), 0);
	for (size_t i = 0; i < SAMPLES; i++) {
		assert_int_equal(trace_read_entry(reader, &entry), 1);
		assert_int_equal(entry.now.us, 1000 + i);
		assert_null(entry.config);
		assert_same_event(&entry.event, &samples[i]);
	}
	assert_int_equal(trace_read_entry(reader, &entry), 0);
}

/* Values that a daemon never records are rejected. */
TEST(out_of_range_events_are_rejected, setup, teardown)
{
	static const struct qdisk_heartbeat bad[2] = {{.mode = NODE_MODE_COUNT_}};
	static const struct core_event events[] = {
		{.type = CORE_EVENT_REQUEST, .request = {.kind = REQUEST_KIND_COUNT_}},
		{.type = CORE_EVENT_REQUEST, .request = {.kind = REQUEST_GROUP_STOP, .group = 1}},
		{.type = CORE_EVENT_REQUEST, .request = {.kind = REQUEST_NODE_STOP, .target = 2}},
		{.type = CORE_EVENT_REQUEST,
		 .request = {.kind = REQUEST_NODE_STOP, .target = NODE_NONE}},
		{.type = CORE_EVENT_REQUEST,
		 .request = {.kind = REQUEST_RESOURCE_STOP, .object = 2}},
		{.type = CORE_EVENT_REQUEST,
		 .request = {.kind = REQUEST_MONITOR_UNFAIL, .object = 2}},
		{.type = CORE_EVENT_MONITOR, .monitor = {2, MONITOR_ERROR, NULL}},
		{.type = CORE_EVENT_MONITOR, .monitor = {0, MONITOR_SUSPENDED, NULL}},
		{.type = CORE_EVENT_RESOURCE_LOST, .resource_lost = {2, NULL}},
		{.type = CORE_EVENT_PROBE_REPLY, .probe = {{.from = 2}, 0}},
		{.type = CORE_EVENT_PROBE_REPLY, .probe = {{.from = 1}, LINKS_MAX}},
		{.type = CORE_EVENT_BPF_STATE, .kernel = {.refused_epoch = 1, .refused_by = 2}},
		{.type = CORE_EVENT_FENCE_CHECK, .fence_check = {2, FENCE_CHECK_NORMAL, NULL}},
		{.type = CORE_EVENT_FENCE_CHECK, .fence_check = {0, FENCE_CHECK_COUNT_, NULL}},
		{.type = CORE_EVENT_PREREQ,
		 .prereq = {.group = GROUPS_MAX, .prereq = PREREQ_NO_LINK}},
		{.type = CORE_EVENT_PREREQ, .prereq = {.group = 0, .prereq = PREREQ_COUNT_}},
		{.type = CORE_EVENT_UNMANAGED,
		 .unmanaged = {RESOURCES_MAX, UNMANAGED_RUNNING, NULL}},
		{.type = CORE_EVENT_UNMANAGED, .unmanaged = {0, UNMANAGED_STANDBY + 1, NULL}},
		{.type = CORE_EVENT_ADDRESS_PROBED,
		 .asked = {1, ADDRESS_PROBE_RESULT_COUNT_, NULL}},
		{.type = CORE_EVENT_DISK, .disk = {.round = 1, .slots = bad}},
		{.type = CORE_EVENT_VOLUME, .volume = {.volume = 1}},
		{.type = CORE_EVENT_VOLUME, .volume = {.state = REPLICA_STATE_COUNT_}},
		{.type = CORE_EVENT_REQUEST,
		 .request = {.kind = REQUEST_FENCE_CONFIRM, .target = 2}},
		{.type = CORE_EVENT_REQUEST,
		 .request = {.kind = REQUEST_FENCE_CONFIRM, .target = NODE_NONE}},
	};

	for (size_t i = 0; i < sizeof events / sizeof events[0]; i++) {
		begin_trace();
		trace_record_event(trace, written.now, &events[i]);
		assert_int_equal(finish_and_reopen(), 0);
		assert_int_equal(trace_read_entry(reader, &entry), -EBADMSG);
	}
}

/* After a reconfiguration, indexes refer to the new configuration. */
TEST(reconfiguration_changes_index_limits, setup, teardown)
{
	const struct core_event monitor_result = {.type = CORE_EVENT_MONITOR,
						  .monitor = {2, MONITOR_NORMAL, NULL}};
	struct core_config *c = &written.config;

	begin_trace();
	trace_record_event(trace, written.now, &(struct core_event){.type = CORE_EVENT_TICK});
	c->n_monitors = 3;
	c->objects_hash++;
	c->monitors[2] = c->monitors[1];
	(void)strcpy(c->monitors[2].name, "newer");
	trace_record_reconfigure(trace, (ha_time){99}, c);
	trace_record_event(trace, (ha_time){100}, &monitor_result);
	assert_int_equal(finish_and_reopen(), 0);
	assert_int_equal(trace_read_entry(reader, &entry), 1);
	assert_int_equal(trace_read_entry(reader, &entry), 1);
	assert_int_equal(entry.now.us, 99);
	assert_non_null(entry.config);
	assert_memory_equal(entry.config, c, sizeof *c);
	assert_int_equal(trace_read_entry(reader, &entry), 1);
	assert_null(entry.config);
	assert_int_equal(entry.event.monitor.monitor, 2);
	assert_int_equal(trace_read_entry(reader, &entry), 0);
}

/* ---- replay: two communicating cores, one of which is traced ---- */

struct history {
	size_t n;
	uint64_t hash[STEPS_MAX];
};

/* Appends a hash of the actions of one step. Pointers and padding are excluded. */
static void record_actions_hash(struct history *h, const struct core_actions *actions)
{
	uint64_t hash = 1469598103934665603ULL;

	for (size_t i = 0; i < actions->n; i++) {
		hash = (hash ^ actions->action[i].type) * 1099511628211ULL;
		if (actions->action[i].type == CORE_ACTION_EVENT)
			hash = (hash ^ actions->action[i].event.id ^
				actions->action[i].event.arg[0]) *
			       1099511628211ULL;
		if (actions->action[i].type == CORE_ACTION_LEASE)
			hash = (hash ^ actions->action[i].lease.until.us) * 1099511628211ULL;
	}
	assert_true(h->n < STEPS_MAX);
	h->hash[h->n++] = hash;
}

struct sim_node {
	struct core *core;
	struct core_actions *actions;
	struct trace *trace;	 /* NULL if the node is not traced */
	struct history *history; /* NULL if its actions are not recorded */
	bool persist, send;
	uint32_t operation, fencing;
	struct durable_state durable;
};

static void step_node(struct sim_node *s, ha_time now, const struct core_event *event)
{
	if (s->trace)
		trace_record_event(s->trace, now, event);
	core_step(s->core, event, now, s->actions);
	if (s->history)
		record_actions_hash(s->history, s->actions);
	for (size_t i = 0; i < s->actions->n; i++) {
		const struct core_action *a = &s->actions->action[i];

		if (a->type == CORE_ACTION_SEND)
			s->send = true;
		if (a->type == CORE_ACTION_PERSIST) {
			s->persist = true;
			core_get_durable_state(s->core, &s->durable);
		}
		if (a->type == CORE_ACTION_RESOURCE_START || a->type == CORE_ACTION_RESOURCE_STOP)
			s->operation = a->resource.operation;
		if (a->type == CORE_ACTION_FENCE)
			s->fencing = a->fence.operation;
	}
}

static void service_node(struct sim_node *s, struct sim_node *other, ha_time now)
{
	if (s->persist) {
		s->persist = false;
		step_node(s, now,
			  &(struct core_event){.type = CORE_EVENT_PERSISTED,
					       .persisted = {s->durable.generation, 0}});
	}
	if (s->operation) {
		uint32_t operation = s->operation;

		s->operation = 0;
		step_node(s, now,
			  &(struct core_event){
				  .type = CORE_EVENT_RESOURCE_DONE,
				  .resource_done = {operation, RESOURCE_RESULT_OK, NULL}});
	}
	if (s->send) {
		s->send = false;
		if (s->trace)
			trace_record_heartbeat_sent(s->trace, now);
		step_node(
			other, now,
			&(struct core_event){.type = CORE_EVENT_HEARTBEAT,
					     .heartbeat = {core_build_heartbeat(s->core, now), 0}});
	}
	if (ha_time_reached(core_next_deadline(s->core), now))
		step_node(s, now, &(struct core_event){.type = CORE_EVENT_TICK});
}

static void init_node(struct sim_node *s, const struct trace_start *start, uint8_t self)
{
	struct core_config config = start->config;

	config.self = self;
	/* no arbiter is needed, because the two nodes have different votes */
	config.arbiter = false;
	config.disk_timeout_us = 0;
	s->actions = calloc(1, sizeof *s->actions);
	assert_non_null(s->actions);
	assert_int_equal(core_new(&config, &start->durable, start->orphans, start->now, &s->core),
			 0);
}

static void free_node(struct sim_node *s)
{
	core_free(s->core);
	free(s->actions);
}

TEST(replay_reproduces_actions, setup, teardown)
{
	static struct history history, again;
	struct sim_node a = {0}, b = {.history = &history}, replayed = {0};
	struct core_self_info info;
	ha_time now = written.now;
	int r;

	init_node(&a, &written, 0);
	init_node(&b, &written, 1);
	begin_trace();
	b.trace = trace;
	for (int i = 0; i < 4000; i++) {
		now = ha_time_add(now, 1000);
		service_node(&a, &b, now);
		service_node(&b, &a, now);
	}
	core_get_self_info(b.core, now, &info);
	/* The cluster has formed, so the replay is not trivial. */
	assert_int_equal(info.view.members, 3);
	assert_true(history.n > 50);

	assert_int_equal(finish_and_reopen(), 0);
	init_node(&replayed, &read_back, read_back.config.self);
	while ((r = trace_read_entry(reader, &entry)) > 0) {
		if (entry.sent) {
			(void)core_build_heartbeat(replayed.core, entry.now);
			continue;
		}
		core_step(replayed.core, &entry.event, entry.now, replayed.actions);
		record_actions_hash(&again, replayed.actions);
	}
	assert_int_equal(r, 0);
	assert_memory_equal(&again, &history, sizeof history);
	free_node(&a);
	free_node(&b);
	free_node(&replayed);
}

/*
 * The fuzzer's seed is a trace of two nodes, one of which becomes unreachable and is fenced. The
 * whole seed must be valid, or the fuzzer would not get past the check of the magic number. After a
 * format change, regenerate it with: HB_WRITE_SEEDS=1 build/test/test_trace
 */
#define SEED "tests/fuzz/corpus/trace/agent"

static void write_seed(struct trace_start *start)
{
	struct sim_node a = {0}, b = {0};
	ha_time now = start->now;

	start->config.takeover = TAKEOVER_FENCE;
	start->config.arbiter = false;
	start->config.disk_timeout_us = 0;
	start->config.fence_tie = true;
	start->config.kernel = start->config.probes = false;
	start->config.startup_wait_us = 400000;
	start->config.nodes[1].votes = 1;
	start->config.nodes[0].fence_delay_us = 0;
	start->config.fence_priority_us = start->config.fence_grace_us = 0;
	init_node(&a, start, 0);
	init_node(&b, start, 1);
	assert_int_equal(trace_new(SEED, start, &b.trace), 0);
	step_node(&b, now,
		  &(struct core_event){.type = CORE_EVENT_FENCE_CHECK,
				       .fence_check = {0, FENCE_CHECK_NORMAL, "on"}});
	for (int i = 0; i < 1600 && !b.fencing; i++) {
		now = ha_time_add(now, 1000);
		if (i < 700)
			service_node(&a, &b, now);
		service_node(&b, &a, now);
	}
	assert_true(b.fencing);
	step_node(&b, now,
		  &(struct core_event){.type = CORE_EVENT_FENCE_DONE,
				       .fence_done = {b.fencing, RESOURCE_RESULT_OK, "off"}});
	trace_free(b.trace);
	free_node(&a);
	free_node(&b);
}

TEST(fuzz_seed_is_readable, setup, teardown)
{
	unsigned int n[CORE_EVENT_TYPE_COUNT_] = {0};
	int r;

	if (getenv("HB_WRITE_SEEDS"))
		write_seed(&written);
	assert_int_equal(trace_open(SEED, &read_back, &reader), 0);
	while ((r = trace_read_entry(reader, &entry)) > 0)
		n[entry.event.type]++;
	assert_int_equal(r, 0);
	assert_true(n[CORE_EVENT_HEARTBEAT] > 5 && n[CORE_EVENT_PERSISTED] > 0);
	assert_true(n[CORE_EVENT_FENCE_CHECK] == 1 && n[CORE_EVENT_FENCE_DONE] == 1);
}

TEST(truncated_and_corrupt_traces, setup, teardown)
{
	static uint8_t bytes[16384];
	size_t n;

	begin_trace();
	trace_record_event(trace, written.now, &(struct core_event){.type = CORE_EVENT_TICK});
	assert_int_equal(finish_and_reopen(), 0);
	n = reader->map_bytes;
	assert_in_range(n, 100, sizeof bytes);
	memcpy(bytes, reader->map, n);
	reader = trace_close(reader);
	for (size_t cut = 0; cut < n; cut++) {
		if (trace_open_bytes(bytes, cut, &read_back, &reader) < 0)
			continue;
		/* A truncated entry ends the trace. */
		assert_int_equal(trace_read_entry(reader, &entry), 0);
		reader = trace_close(reader);
	}
	assert_int_equal(trace_open("/nonexistent/trace", &read_back, &reader), -ENOENT);
	bytes[0] ^= 1;
	assert_int_equal(trace_open_bytes(bytes, n, &read_back, &reader), -EBADMSG);
	bytes[0] ^= 1;
	bytes[n - 1] = CORE_EVENT_TYPE_COUNT_;
	assert_int_equal(trace_open_bytes(bytes, n, &read_back, &reader), 0);
	assert_int_equal(trace_read_entry(reader, &entry), -EBADMSG);
}
