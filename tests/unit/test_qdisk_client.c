/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the daemon's client of the quorum disk helper. This program also acts as the helper, whose
 * behaviour is selected by the device name.
 */

#include "agent/daemon/storage/qdisk_client.h"
#include "include/store.h"
#include "tests/unit/context_fixture.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define TEST_TIMEOUT_US (20 * USEC_PER_SEC)

/* Replaces the function in lib/util/program.c. */
int program_find_executable(const char *name, char ret[PATH_MAX])
{
	ssize_t n = readlink("/proc/self/exe", ret, PATH_MAX - 1);

	assert_string_equal(name, "holdfast-disk");
	ret[n < 0 ? 0 : n] = '\0';
	return 0;
}

/* ---- fake helper ---- */

static struct {
	struct qdisk_task task;
	uint8_t state[STATE_SLOT_BYTES];
} received;

static void send_reply(const struct qdisk_reply *reply, const uint8_t *state)
{
	struct iovec part[2] = {{(void *)(uintptr_t)reply, sizeof *reply},
				{(void *)(uintptr_t)state, STATE_SLOT_BYTES}};
	const struct msghdr message = {.msg_iov = part, .msg_iovlen = state ? 2 : 1};

	if (sendmsg(STDIN_FILENO, &message, MSG_NOSIGNAL) < 0)
		_exit(2);
}

/*
 * Acts as the quorum disk helper. It returns the state that it was asked to write, as if node 1 had
 * written that state.
 */
static int fake_helper_main(const char *device)
{
	while (recv(STDIN_FILENO, &received, sizeof received, 0) > 0) {
		struct qdisk_reply reply = {.cycle = received.task.cycle, .kind = QDISK_REPLY_DONE};
		struct qdisk_reply rows = {.cycle = received.task.cycle, .node = 1};
		struct qdisk_reply old = {.cycle = received.task.cycle - 1,
					  .kind = QDISK_REPLY_DONE};

		if (strstr(device, "dies"))
			return 3;
		send_reply(&old, NULL);
		if (strstr(device, "garbage"))
			memset(received.state, 'x', sizeof received.state);
		if (received.task.read_records)
			send_reply(&rows, received.state);
		if (strstr(device, "fails")) {
			reply.result = -EIO;
			(void)snprintf(reply.text, sizeof reply.text, "cannot read it");
		}
		reply.heartbeats[0] = received.task.heartbeat;
		reply.pill = received.task.pill;
		send_reply(&reply, NULL);
	}
	return 0;
}

/* ---- daemon side ---- */

struct fixture {
	struct context_fixture w;
	struct config config;
	struct qdisk_client *link;
	struct durable_state state;
	char device[32];
};

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	assert_non_null(f);
	f->config.n_nodes = 2;
	(void)strcpy(f->config.nodes[0].name, "n1");
	(void)strcpy(f->config.nodes[1].name, "n2");
	(void)strcpy(f->config.cluster_name, "c");
	(void)strcpy(f->config.quorum_disk.id, "0123456789abcdef");
	f->config.quorum_disk.device = f->device;
	f->config.quorum_disk.timeout_us = 5 * USEC_PER_SEC;
	f->config.run_directory = f->device;
	f->state = (struct durable_state){.generation = 7, .incarnation = 3, .n_nodes = 1};
	(void)strcpy(f->state.node_names[0], "n1");
	f->state.desired_nodes[0].request.node = NODE_NONE;
	context_fixture_init(&f->w, &f->config);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	f->link = qdisk_client_free(f->link);
	context_fixture_done(&f->w);
	free(f);
	return 0;
}

static void start_client(struct fixture *f, const char *device)
{
	(void)strcpy(f->device, device);
	assert_int_equal(qdisk_client_new(&f->w.host, &f->link), 0);
	qdisk_client_set_local_state(f->link, &f->state);
}

static void request_cycle(struct fixture *f, uint32_t round)
{
	const struct core_action action = {.type = CORE_ACTION_DISK,
					   .disk = {.round = round,
						    .state = true,
						    .write = true,
						    .read_records = true,
						    .command_to = NODE_NONE,
						    .command = {.incarnation = 5},
						    .beat = {.number = round}}};

	qdisk_client_start_cycle(f->link, &action);
}

static struct core_event wait_for_core_event(struct fixture *f)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	struct pending_event item;

	while (!event_queue_pop(&f->w.queue, &item)) {
		assert_true(ha_time_before(clock_boottime(), end));
		qdisk_client_start_if_due(f->link, clock_boottime());
		assert_true(sd_event_run(f->w.host.event, 1000) >= 0);
	}
	(void)snprintf(f->w.events[0].text, sizeof f->w.events[0].text, "%s",
		       item.event.type == CORE_EVENT_DISK && item.event.disk.text
			       ? item.event.disk.text
			       : "");
	return item.event;
}

static void expect_successful_cycle(struct fixture *f, uint32_t round)
{
	struct core_event e = wait_for_core_event(f);

	assert_int_equal(e.type, CORE_EVENT_DISK_RECORDS);
	assert_memory_equal(e.disk_records.state, &f->state, sizeof f->state);
	e = wait_for_core_event(f);
	assert_int_equal(e.type, CORE_EVENT_DISK);
	assert_true(e.disk.round == round && e.disk.result == 0);
	assert_true(e.disk.slots[0].number == round && e.disk.poison_pill.incarnation == 5);
}

TEST(replies_become_core_events, setup, teardown)
{
	struct fixture *f = *state;

	start_client(f, "/works");
	request_cycle(f, 1);
	expect_successful_cycle(f, 1);
	f->state.generation++;
	qdisk_client_set_local_state(f->link, &f->state);
	request_cycle(f, 2);
	expect_successful_cycle(f, 2);
	assert_string_equal(qdisk_client_last_error(f->link), "");
}

static void expect_failure(struct fixture *f, uint32_t round, const char *errmsg)
{
	struct core_event e = wait_for_core_event(f);

	assert_int_equal(e.type, CORE_EVENT_DISK);
	assert_true(e.disk.round == round && e.disk.result < 0);
	assert_string_equal(f->w.events[0].text, errmsg);
	assert_string_equal(qdisk_client_last_error(f->link), errmsg);
}

TEST(helper_error_is_reported, setup, teardown)
{
	struct fixture *f = *state;

	start_client(f, "/fails");
	request_cycle(f, 1);
	assert_int_equal(wait_for_core_event(f).type, CORE_EVENT_DISK_RECORDS);
	expect_failure(f, 1, "cannot read it");
}

/* When the helper dies, the client fails the pending cycle and starts a new helper. */
TEST(dead_helper_is_restarted, setup, teardown)
{
	struct fixture *f = *state;

	start_client(f, "/dies");
	for (uint32_t round = 1; round < 7; round++) {
		request_cycle(f, round);
		expect_failure(f, round, "its helper exited: exit status 3");
		/* Until the restart, every cycle fails immediately. */
		request_cycle(f, 100 + round);
		expect_failure(f, 100 + round, "its helper exited: exit status 3");
		/*
		 * The restart must be prompt: a node that runs alone keeps its groups only while
		 * the disk's vote is valid.
		 */
		assert_true(ha_time_since(qdisk_client_deadline(f->link), clock_boottime()) <=
			    USEC_PER_SEC);
		while (!ha_time_reached(qdisk_client_deadline(f->link), clock_boottime()))
			assert_true(sd_event_run(f->w.host.event, 1000) >= 0);
	}
}

/*
 * A cycle fails if another node's state is unreadable. That state must not be skipped, because it
 * may hold the node's decisions.
 */
TEST(unreadable_state_fails_cycle, setup, teardown)
{
	struct fixture *f = *state;

	start_client(f, "/garbage");
	request_cycle(f, 1);
	expect_failure(f, 1, "the heartbeat slot of node n2 is unreadable");
}

TEST(no_quorum_disk_configured, setup, teardown)
{
	struct fixture *f = *state;

	f->config.quorum_disk.device = NULL;
	assert_int_equal(qdisk_client_new(&f->w.host, &f->link), 0);
	assert_null(f->link);
	qdisk_client_set_local_state(f->link, &f->state);
	qdisk_client_start_if_due(f->link, clock_boottime());
	assert_true(qdisk_client_deadline(f->link).us == HA_TIME_NEVER.us);
	assert_string_equal(qdisk_client_last_error(f->link), "");
}

int main(int argc, char **argv)
{
	if (argc > 2 && strcmp(argv[1], "quorum") == 0)
		return fake_helper_main(argv[2]);
	return tests_run(NULL, NULL);
}
