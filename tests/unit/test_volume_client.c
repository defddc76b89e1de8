/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the daemon's client for the helper that manages the local volume replicas. This program
 * also acts as that helper.
 */

#include "agent/daemon/storage/volume_client.h"
#include "tests/unit/context_fixture.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEST_TIMEOUT_US (20 * USEC_PER_SEC)
#define GIB		(1ULL << 30)
#define RESYNCING_BYTES (3 * GIB) /* At this size, the fake helper reports a resync. */

/* Replaces the function in lib/util/program.c. */
int program_find_executable(const char *name, char ret[PATH_MAX])
{
	ssize_t n = readlink("/proc/self/exe", ret, PATH_MAX - 1);

	assert_string_equal(name, VOLUME_PROGRAM);
	ret[n < 0 ? 0 : n] = '\0';
	return 0;
}

/* ---- the fake helper ---- */

static union {
	uint8_t kind;
	struct volume_settings settings;
	struct volume_directive directive;
	struct volume_command order;
	struct volume_pair pair;
} received;

static void send_to_agent(const void *message, size_t n)
{
	if (send(STDIN_FILENO, message, n, MSG_NOSIGNAL) < 0)
		_exit(2);
}

static struct volume_report report = {.kind = VOLUME_MESSAGE_REPORT,
				      .replica_state = REPLICA_CONSISTENT,
				      .change = 1,
				      .promoted = true,
				      .connected = true,
				      .in_sync = true,
				      .percent = 100};

/*
 * Acts as the volume helper. Each reply echoes the content of the request, so that the tests can
 * check what the daemon has sent.
 */
static int run_fake_helper(void)
{
	while (recv(STDIN_FILENO, &received, sizeof received, 0) > 0) {
		struct volume_done done = {.kind = VOLUME_MESSAGE_DONE};

		if (received.kind == VOLUME_MESSAGE_SETTINGS && received.settings.n == 0) {
			send_to_agent(&done, sizeof done); /* acknowledges the shutdown */
		} else if (received.kind == VOLUME_MESSAGE_SETTINGS) {
			report.id = received.settings.id;
			report.bytes = received.settings.bytes;
			report.percent = received.settings.target_state;
			report.in_sync = report.bytes != RESYNCING_BYTES;
			report.pool_bytes = received.settings.replica[0].address.ss_family;
			(void)snprintf(report.problem, sizeof report.problem, "%s%s %s %zu %s",
				       received.settings.target_state == VOLUME_IN_USE ? ""
										       : "deleted ",
				       received.settings.replica[0].name,
				       received.settings.replica[1].name,
				       strlen(received.settings.secret), received.settings.pool);
			send_to_agent(&report, sizeof report);
		} else if (received.kind == VOLUME_MESSAGE_PAIR) {
			const struct volume_pair_report pair_report = {
				.kind = VOLUME_MESSAGE_PAIR_REPORT,
				.id = received.pair.id,
				.up = true,
				.serves = received.pair.serves};

			send_to_agent(&pair_report, sizeof pair_report);
		} else if (received.kind == VOLUME_MESSAGE_COMMAND) {
			if (strcmp(received.order.name, "dies") == 0)
				return 3;
			done.number = received.order.number;
			done.ok = strcmp(received.order.name, "good") == 0;
			(void)snprintf(done.problem, sizeof done.problem, "no room");
			send_to_agent(&done, sizeof done);
		}
	}
	return 0;
}

/* ---- the daemon's side ---- */

struct fixture {
	struct context_fixture w;
	struct config config;
	struct volumes *volumes;
	char result[VOLUME_PROBLEM_SIZE];
};

static struct volume_config make_volume_config(const char *name, uint32_t id)
{
	struct volume_config v = {
		.id = id, .bytes = GIB, .n_nodes = 2, .nodes = {1, 0}, .thin = id == 3};

	(void)snprintf(v.name, sizeof v.name, "%s", name);
	return v;
}

static int setup(void **state)
{
	static const struct hb_keys keys = {.n = 1};
	struct fixture *f = calloc(1, sizeof *f);

	assert_non_null(f);
	f->config.n_nodes = 3;
	(void)strcpy(f->config.nodes[0].name, "n1");
	(void)strcpy(f->config.nodes[1].name, "n2");
	(void)strcpy(f->config.nodes[2].name, "n3");
	(void)strcpy(f->config.cluster_name, "c");
	f->config.run_directory = (char *)(uintptr_t) "/run/x";
	f->config.storage = (struct storage_config){.volume_group = (char *)(uintptr_t) "vg0",
						    .thin_pool = (char *)(uintptr_t) "pool",
						    .link = 1};
	f->config.volumes[0] = make_volume_config("elsewhere", 1);
	f->config.volumes[0].nodes[1] = 2;
	f->config.volumes[1] = make_volume_config("db", 3);
	f->config.n_volumes = 2;
	context_fixture_init(&f->w, &f->config);
	assert_int_equal(volumes_new(&f->w.host, &keys, &f->volumes), 0);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	f->volumes = volumes_free(f->volumes, true);
	context_fixture_done(&f->w);
	free(f);
	return 0;
}

static void run_loop_once(struct fixture *f)
{
	volumes_run_timers(f->volumes, clock_boottime());
	assert_true(sd_event_run(f->w.host.event, 1000) >= 0);
}

static struct core_event next_core_event(struct fixture *f)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	struct pending_event item;

	while (!event_queue_pop(&f->w.queue, &item)) {
		assert_true(ha_time_before(clock_boottime(), end));
		run_loop_once(f);
	}
	return item.event;
}

TEST(helper_reports_reach_core_and_log, setup, teardown)
{
	struct fixture *f = *state;
	struct core_event e = next_core_event(f);
	ha_time later;

	assert_int_equal(e.type, CORE_EVENT_VOLUME);
	assert_int_equal(e.volume.volume, 1);
	assert_int_equal(e.volume.state, REPLICA_CONSISTENT);
	assert_int_equal(e.volume.promoted, 1);
	assert_int_equal(e.volume.in_sync, 2);
	assert_string_equal(volumes_get_report(f->volumes, 3)->problem, "n1 n2 32 pool");
	assert_null(volumes_get_report(f->volumes, 1));
	assert_int_equal(f->w.events[0].id, EVENT_VOLUME_PROBLEM);
	assert_int_equal(f->w.events[0].arg[0], 1);
	/* The volume has grown and is marked as deleted. */
	f->config.volumes[1].bytes = 2 * GIB;
	f->config.volumes[1].deleted_s = 1;
	volumes_reload(f->volumes);
	(void)next_core_event(f);
	assert_string_equal(volumes_get_report(f->volumes, 3)->problem, "deleted n1 n2 32 pool");
	assert_int_equal(f->w.events[1].id, EVENT_VOLUME_GROWN);
	assert_int_equal(f->w.events[1].arg[1], 2 * GIB);
	assert_int_equal(f->w.n_events, 2); /* a second problem is rate-limited */
	later = volumes_deadline(f->volumes);
	assert_true(ha_time_since(later, clock_boottime()) <= 60 * USEC_PER_SEC);
	/* the problem is logged later, once, if it persists */
	volumes_run_timers(f->volumes, later);
	volumes_run_timers(f->volumes, ha_time_add(later, 600 * USEC_PER_SEC));
	assert_int_equal(f->w.n_events, 3);
	assert_string_equal(f->w.events[2].text, "deleted n1 n2 32 pool");
	f->config.n_volumes = 0;
	volumes_reload(f->volumes);
	assert_null(volumes_get_report(f->volumes, 3));
}

static void on_done(void *userdata, bool good, const char *problem)
{
	struct fixture *f = userdata;

	(void)snprintf(f->result, sizeof f->result, "%s", good ? "good" : problem);
}

static void expect_snapshot_result(struct fixture *f, const char *name, const char *expected)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	struct volume_command request = {.type = VOLUME_SNAPSHOT, .id = 3};

	(void)snprintf(request.name, sizeof request.name, "%s", name);
	f->result[0] = '\0';
	assert_int_equal(volumes_send_command(f->volumes, &request, on_done, f), 0);
	while (!f->result[0] && ha_time_before(clock_boottime(), end))
		run_loop_once(f);
	assert_string_equal(f->result, expected);
}

TEST(request_results_and_helper_restart, setup, teardown)
{
	struct fixture *f = *state;

	(void)next_core_event(f);
	expect_snapshot_result(f, "good", "good");
	expect_snapshot_result(f, "bad", "no room");
	expect_snapshot_result(f, "dies", "its helper has exited");
	assert_non_null(strstr(volumes_helper_error(f->volumes), "exited"));
	assert_int_equal(f->w.events[f->w.n_events - 1].id, EVENT_VOLUME_HELPER_EXITED);
	/* The restarted helper receives all settings again. */
	assert_int_equal(next_core_event(f).type, CORE_EVENT_VOLUME);
	assert_string_equal(volumes_helper_error(f->volumes), "");
}

static void send_pair_and_await_report(struct fixture *f)
{
	const struct volume_pair pair = {.id = 3, .serves = true};
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	volumes_set_pair_state(f->volumes, &pair, true);
	while (!volumes_get_pair_report(f->volumes, 3) && ha_time_before(clock_boottime(), end))
		run_loop_once(f);
	assert_non_null(volumes_get_pair_report(f->volumes, 3));
}

static struct replica_report reload_and_await_report(struct fixture *f)
{
	volumes_reload(f->volumes);
	return next_core_event(f).volume;
}

TEST(peer_is_not_in_sync_during_a_resync, setup, teardown)
{
	struct fixture *f = *state;
	struct replica_report r;

	(void)next_core_event(f);
	f->config.volumes[1].bytes = RESYNCING_BYTES;
	r = reload_and_await_report(f);
	assert_int_equal(r.connected, 2);
	assert_int_equal(r.in_sync, 0);
}

/* The fake helper returns the requested state of the replica in `percent`. */
TEST(deleted_volume_keeps_its_replica, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(next_core_event(f).volume.percent, VOLUME_IN_USE);
	f->config.volumes[1].deleted_s = 1;
	assert_int_equal(reload_and_await_report(f).percent, VOLUME_KEPT);
}

TEST(target_site_may_not_use_the_volume, setup, teardown)
{
	struct fixture *f = *state;
	struct volume_pair pair = {.id = 3, .uuid = "a"};

	assert_true(next_core_event(f).volume.site_may_use);
	f->config.volumes[1].target = true;
	assert_false(reload_and_await_report(f).site_may_use);
	volumes_set_pair_state(f->volumes, &pair, false);
	/* The helper answers in order, so its report on the pair has arrived after this one. */
	assert_false(reload_and_await_report(f).site_may_use);
	volumes_set_pair_state(f->volumes, &pair, true);
	assert_false(reload_and_await_report(f).site_may_use);
	pair.serves = true;
	volumes_set_pair_state(f->volumes, &pair, true);
	assert_true(next_core_event(f).volume.site_may_use);
}

/*
 * The local replica moves to n3 and back. In between, the helper drops its state for that replica
 * (U17).
 */
TEST(replica_moves_away_and_back, setup, teardown)
{
	struct fixture *f = *state;
	struct volume_config *v = &f->config.volumes[1];
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	struct pending_event item;

	(void)next_core_event(f);
	send_pair_and_await_report(f);
	while (event_queue_pop(&f->w.queue, &item))
		;
	v->nodes[1] = 2;
	v->from = (char *)(uintptr_t) "n1";
	v->to = (char *)(uintptr_t) "n3";
	volumes_reload(f->volumes);
	while (strncmp(volumes_get_report(f->volumes, 3)->problem, "deleted n1 n2", 13) != 0 &&
	       ha_time_before(clock_boottime(), end))
		run_loop_once(f);
	assert_memory_equal(volumes_get_report(f->volumes, 3)->problem, "deleted n1 n2", 13);
	assert_false(event_queue_pop(&f->w.queue, &item)); /* the core gets no event */
	assert_null(volumes_get_pair_report(f->volumes, 3));
	v->from = v->to = NULL;
	volumes_reload(f->volumes);
	assert_null(volumes_get_report(f->volumes, 3));
	v->nodes[1] = 0;
	volumes_reload(f->volumes);
	(void)next_core_event(f);
	send_pair_and_await_report(f);
}

/*
 * A daemon switches replication to the second link and then restarts. The new daemon must keep that
 * link, because DRBD is still connected over it (U9b).
 */
TEST(new_agent_keeps_current_link, setup, teardown)
{
	static const struct hb_keys keys = {.n = 1};
	struct fixture *f = *state;
	char run[] = "/tmp/hf-link-XXXXXX", dir[64], state_file[80];

	assert_non_null(mkdtemp(run));
	(void)snprintf(dir, sizeof dir, "%s/" VOLUME_RUN_SUBDIR, run);
	(void)snprintf(state_file, sizeof state_file, "%s/3.volume", dir);
	assert_int_equal(mkdir(dir, 0700), 0);
	assert_int_equal(file_write_atomic(state_file, "id=3\nlink=2\n", 12, NULL), 0);
	f->config.run_directory = run;
	f->config.n_links = 2;
	f->config.nodes[0].link[1].ss_family = AF_INET6;
	f->volumes = volumes_free(f->volumes, false);
	assert_int_equal(volumes_new(&f->w.host, &keys, &f->volumes), 0);
	(void)next_core_event(f);
	assert_int_equal(unlink(state_file) | rmdir(dir) | rmdir(run), 0);
	assert_int_equal(volumes_get_report(f->volumes, 3)->pool_bytes, AF_INET6);
}

int main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], "watch") == 0)
		return run_fake_helper();
	return tests_run(NULL, NULL);
}
