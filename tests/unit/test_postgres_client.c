/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests what the daemon on n1 passes between the core and a PostgreSQL supervisor. The test plays
 * both of them.
 */
#include "agent/daemon/storage/postgres_client.h"
#include "tests/unit/context_fixture.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static struct context_fixture fixture;
static struct config config;
static struct databases *databases;
static struct core_volume_info volume;
static bool has_lease, filters_primary;
static int sockets[2]; /* the daemon's end and the supervisor's */

FAKE(int, postgres_connect_supervisor)(const char *, const char *)
{
	return sockets[0];
}

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = (struct core_self_info){.view = {.epoch = 5, .members = 3},
				       .lease_valid = has_lease};
}

FAKE(void, core_get_peer_info)(const struct core *, uint8_t, ha_time, struct core_peer_info *ret)
{
	*ret = (struct core_peer_info){0};
}

FAKE(void, core_get_group_info)(const struct core *, uint16_t, ha_time, struct core_group_info *ret)
{
	*ret = (struct core_group_info){0};
}

FAKE(bool, config_filters_primary)(const struct config *, const struct resource_config *)
{
	return filters_primary;
}

FAKE(void, core_get_volume_info)(const struct core *, uint8_t, struct core_volume_info *ret)
{
	*ret = volume;
}

FAKE(uint8_t, core_get_working_links)(const struct core *, uint8_t, uint8_t)
{
	return 1;
}

static int setup(void **)
{
	static const struct hb_keys keys = {.n = 1};

	config.n_nodes = config.groups[0].n_nodes = 2;
	config.n_links = config.n_databases = 1;
	config.groups[0].nodes[1] = 1;
	config.databases[0] = (struct database_config){.id = 7};
	for (uint8_t i = 0; i < 2; i++) {
		(void)strcpy(config.nodes[i].name, i ? "n2" : "n1");
		config.nodes[i].link[0] = endpoint(i ? "10.0.0.2" : "10.0.0.1", 0);
	}
	volume = (struct core_volume_info){
		.desired = {.version.epoch = 5, .last_owner = 1, .up_to_date = 3},
		.directive.may_connect = 2};
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, sockets), 0);
	context_fixture_init(&fixture, &config);
	fixture.host.core = (struct core *)&volume; /* Only the fakes receive this pointer. */
	return databases_new(&fixture.host, &keys, &databases);
}

static int teardown(void **)
{
	databases = databases_free(databases);
	(void)close(sockets[1]);
	fixture.host.core = NULL;
	context_fixture_done(&fixture);
	return 0;
}

static struct postgres_directive next_directive(void)
{
	struct postgres_directive directive;
	json_auto_t *json = NULL;

	databases_reload(databases);
	databases_update_supervisors(databases, (ha_time){USEC_PER_SEC});
	assert_int_equal(postgres_receive_message(sockets[1], &json), 0);
	assert_int_equal(postgres_directive_from_json(json, &directive), 0);
	return directive;
}

static struct replica_report next_report(void)
{
	struct pending_event item;

	assert_true(sd_event_run(fixture.host.event, 0) > 0);
	assert_true(event_queue_pop(&fixture.queue, &item));
	assert_int_equal(item.event.type, CORE_EVENT_VOLUME);
	return item.event.volume;
}

TEST(unconfirmed_record_allows_no_overwrite, setup, teardown)
{
	struct postgres_directive d;

	assert_false(next_directive().stale);
	volume.desired.up_to_date = 2;
	volume.directive.resume_io = true;
	d = next_directive();
	assert_true(d.stale && d.recorded && d.follow);
	volume.desired.version.epoch = 4;
	d = next_directive();
	assert_false(d.stale || d.recorded);
	volume.desired.version.epoch = 5;
	volume.maybe_stale = true;
	d = next_directive();
	assert_false(d.stale || d.recorded || d.follow);
}

TEST(commit_rule_follows_core_and_configuration, setup, teardown)
{
	struct postgres_directive d = next_directive();

	assert_false(d.recorded || d.strict || d.peers[0].unusable);
	volume.directive.resume_io = config.databases[0].strict = true;
	volume.directive.report_seq = 9;
	d = next_directive();
	assert_true(d.recorded && d.change == 9 && d.strict);
	volume.on[1].replica_state = REPLICA_OUTDATED;
	assert_true(next_directive().peers[0].unusable);
	volume.on[1].replica_state = REPLICA_CONSISTENT;
	assert_false(next_directive().peers[0].unusable);
	volume.on[1].database.diverged = true;
	assert_true(next_directive().peers[0].unusable);
}

TEST(position_is_withdrawn_when_the_supervisor_exits, setup, teardown)
{
	const struct postgres_report sent = {.replica_state = REPLICA_CONSISTENT,
					     .database = {.position = {100, 1}, .verified = true},
					     .in_sync = "n1 n2"};
	struct replica_report report;

	(void)next_directive();
	assert_int_equal(postgres_send_message(sockets[1], postgres_report_to_json(&sent)), 0);
	report = next_report();
	assert_true(report.database.verified && report.database.position.lsn == 100);
	assert_int_equal(report.in_sync, 3);
	assert_int_equal(shutdown(sockets[1], SHUT_RDWR), 0);
	report = next_report();
	assert_false(report.database.verified || report.database.position.lsn || report.in_sync);
}

TEST(supervisor_learns_that_the_filter_blocks_a_primary, setup, teardown)
{
	assert_false(next_directive().blocked);
	filters_primary = true;
	assert_true(next_directive().blocked);
	has_lease = true;
	assert_false(next_directive().blocked);
}
