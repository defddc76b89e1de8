/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The agent's side of the quorum disk. Its program is this one, which does as the name of the
 * device says. */

#include "agent/peers/disk_link.h"
#include "include/store.h"
#include "tests/unit/host_world.h"
#include "tests/unit/test.h"
#include "util/clock.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PATIENCE_US (20 * USEC_PER_SEC)

/* In the place of util/program.c. */
int program_find(const char *name, char ret[PATH_MAX])
{
	ssize_t n = readlink("/proc/self/exe", ret, PATH_MAX - 1);

	assert_string_equal(name, "holdfast-disk");
	ret[n < 0 ? 0 : n] = '\0';
	return 0;
}

/* ---- the program ---- */

static struct {
	struct disk_task task;
	uint8_t state[STATE_SLOT_BYTES];
} got;

static void say(const struct disk_reply *reply, const uint8_t *state)
{
	struct iovec part[2] = {{(void *)(uintptr_t)reply, sizeof *reply},
				{(void *)(uintptr_t)state, STATE_SLOT_BYTES}};
	const struct msghdr message = {.msg_iov = part, .msg_iovlen = state ? 2 : 1};

	if (sendmsg(STDIN_FILENO, &message, MSG_NOSIGNAL) < 0)
		_exit(2);
}

/* What came with the task is what node 1 has written. */
static int be_program(const char *device)
{
	while (recv(STDIN_FILENO, &got, sizeof got, 0) > 0) {
		struct disk_reply reply = {.round = got.task.round, .kind = DISK_REPLY_DONE};
		struct disk_reply rows = {.round = got.task.round, .node = 1};
		struct disk_reply old = {.round = got.task.round - 1, .kind = DISK_REPLY_DONE};

		if (strstr(device, "dies"))
			return 3;
		say(&old, NULL);
		if (strstr(device, "garbage"))
			memset(got.state, 'x', sizeof got.state);
		if (got.task.rows)
			say(&rows, got.state);
		if (strstr(device, "fails")) {
			reply.result = -EIO;
			(void)snprintf(reply.text, sizeof reply.text, "cannot read it");
		}
		reply.beats[0] = got.task.beat;
		reply.order = got.task.order;
		say(&reply, NULL);
	}
	return 0;
}

/* ---- the agent's side ---- */

struct fixture {
	struct host_world w;
	struct config config;
	struct disk_link *link;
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
	f->state.node_intents[0].request.node = NODE_NONE;
	world_begin(&f->w, &f->config);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	f->link = disk_link_free(f->link);
	world_end(&f->w);
	free(f);
	return 0;
}

static void begin(struct fixture *f, const char *device)
{
	(void)strcpy(f->device, device);
	assert_int_equal(disk_link_new(&f->w.host, &f->link), 0);
	disk_link_persisted(f->link, &f->state);
}

static void order(struct fixture *f, uint32_t round)
{
	const struct core_action action = {.type = CORE_ACTION_DISK,
					   .disk = {.round = round,
						    .state = true,
						    .write = true,
						    .rows = true,
						    .order_to = NODE_NONE,
						    .order = {.incarnation = 5},
						    .beat = {.number = round}}};

	disk_link_round(f->link, &action);
}

static struct core_event next(struct fixture *f)
{
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);
	struct pending_event item;

	while (!queue_take(&f->w.queue, &item)) {
		assert_true(ha_time_before(clock_boot(), end));
		disk_link_dispatch(f->link, clock_boot());
		assert_true(sd_event_run(f->w.host.event, 1000) >= 0);
	}
	(void)snprintf(f->w.said[0].text, sizeof f->w.said[0].text, "%s",
		       item.event.type == CORE_EVENT_DISK && item.event.disk.text
			       ? item.event.disk.text
			       : "");
	return item.event;
}

static void expect_answer(struct fixture *f, uint32_t round)
{
	struct core_event e = next(f);

	assert_int_equal(e.type, CORE_EVENT_DISK_ROWS);
	assert_memory_equal(e.disk_rows.state, &f->state, sizeof f->state);
	e = next(f);
	assert_int_equal(e.type, CORE_EVENT_DISK);
	assert_true(e.disk.round == round && e.disk.result == 0);
	assert_true(e.disk.beats[0].number == round && e.disk.order.incarnation == 5);
}

TEST(answers, setup, teardown)
{
	struct fixture *f = *state;

	begin(f, "/works");
	order(f, 1);
	expect_answer(f, 1);
	f->state.generation++;
	disk_link_persisted(f->link, &f->state);
	order(f, 2);
	expect_answer(f, 2);
	assert_string_equal(disk_link_problem(f->link), "");
}

static void expect_failure(struct fixture *f, uint32_t round, const char *why)
{
	struct core_event e = next(f);

	assert_int_equal(e.type, CORE_EVENT_DISK);
	assert_true(e.disk.round == round && e.disk.result < 0);
	assert_string_equal(f->w.said[0].text, why);
	assert_string_equal(disk_link_problem(f->link), why);
}

TEST(fails, setup, teardown)
{
	struct fixture *f = *state;

	begin(f, "/fails");
	order(f, 1);
	assert_int_equal(next(f).type, CORE_EVENT_DISK_ROWS);
	expect_failure(f, 1, "cannot read it");
}

/* It is answered for, and another one takes its place. */
TEST(dies, setup, teardown)
{
	struct fixture *f = *state;

	begin(f, "/dies");
	for (uint32_t round = 1; round < 7; round++) {
		order(f, round);
		expect_failure(f, round, "its process ended: exit status 3");
		/* meanwhile each is answered at once */
		order(f, 100 + round);
		expect_failure(f, 100 + round, "its process ended: exit status 3");
		/* a node that runs alone has groups only for as long as its vote lasts */
		assert_true(ha_time_since(disk_link_deadline(f->link), clock_boot()) <=
			    USEC_PER_SEC);
		while (!ha_time_reached(disk_link_deadline(f->link), clock_boot()))
			assert_true(sd_event_run(f->w.host.event, 1000) >= 0);
	}
}

/* What another node has decided must not be passed over. */
TEST(garbage, setup, teardown)
{
	struct fixture *f = *state;

	begin(f, "/garbage");
	order(f, 1);
	expect_failure(f, 1, "what node n2 has written there cannot be read");
}

TEST(none, setup, teardown)
{
	struct fixture *f = *state;

	f->config.quorum_disk.device = NULL;
	assert_int_equal(disk_link_new(&f->w.host, &f->link), 0);
	assert_null(f->link);
	disk_link_persisted(f->link, &f->state);
	disk_link_dispatch(f->link, clock_boot());
	assert_true(disk_link_deadline(f->link).us == HA_TIME_NEVER.us);
	assert_string_equal(disk_link_problem(f->link), "");
}

int main(int argc, char **argv)
{
	if (argc > 2 && strcmp(argv[1], "quorum") == 0)
		return be_program(argv[2]);
	return tests_run(NULL, NULL);
}
