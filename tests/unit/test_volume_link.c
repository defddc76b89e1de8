/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The agent's side of this node's copies of volumes. Its program is this one. */

#include "agent/peers/volumes.h"
#include "tests/unit/host_world.h"
#include "tests/unit/test.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATIENCE_US (20 * USEC_PER_SEC)
#define GIB	    (1ULL << 30)

/* In the place of util/program.c. */
int program_find(const char *name, char ret[PATH_MAX])
{
	ssize_t n = readlink("/proc/self/exe", ret, PATH_MAX - 1);

	assert_string_equal(name, VOLUME_PROGRAM);
	ret[n < 0 ? 0 : n] = '\0';
	return 0;
}

/* ---- the program ---- */

static union {
	uint8_t kind;
	struct volume_settings settings;
	struct volume_clearance clearance;
	struct volume_order order;
	struct volume_pair pair;
} got;

static void say(const void *message, size_t n)
{
	if (send(STDIN_FILENO, message, n, MSG_NOSIGNAL) < 0)
		_exit(2);
}

static struct volume_report report = {.kind = VOLUME_MESSAGE_REPORT,
				      .copy = COPY_WHOLE,
				      .change = 1,
				      .promoted = true,
				      .connected = true,
				      .in_sync = true,
				      .percent = 100};

/* All that it is told comes back in some way. */
static int be_program(void)
{
	while (recv(STDIN_FILENO, &got, sizeof got, 0) > 0) {
		struct volume_done done = {.kind = VOLUME_MESSAGE_DONE};

		if (got.kind == VOLUME_MESSAGE_SETTINGS && got.settings.n == 0) {
			say(&done, sizeof done); /* goodbye */
		} else if (got.kind == VOLUME_MESSAGE_SETTINGS) {
			report.id = got.settings.id;
			report.bytes = got.settings.bytes;
			report.pool_bytes = got.settings.copy[0].address.ss_family;
			(void)snprintf(report.problem, sizeof report.problem, "%s%s %s %zu %s",
				       got.settings.wanted == VOLUME_IN_USE ? "" : "deleted ",
				       got.settings.copy[0].name, got.settings.copy[1].name,
				       strlen(got.settings.secret), got.settings.pool);
			say(&report, sizeof report);
		} else if (got.kind == VOLUME_MESSAGE_PAIR) {
			const struct volume_pair_report told = {
				.kind = VOLUME_MESSAGE_PAIR_REPORT, .id = got.pair.id, .up = true};

			say(&told, sizeof told);
		} else if (got.kind == VOLUME_MESSAGE_ORDER) {
			if (strcmp(got.order.name, "dies") == 0)
				return 3;
			done.number = got.order.number;
			done.good = strcmp(got.order.name, "good") == 0;
			(void)snprintf(done.problem, sizeof done.problem, "no room");
			say(&done, sizeof done);
		}
	}
	return 0;
}

/* ---- the agent's side ---- */

struct fixture {
	struct host_world w;
	struct config config;
	struct volumes *volumes;
	char answer[VOLUME_PROBLEM_SIZE];
};

static struct volume_config volume(const char *name, uint32_t id)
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
	f->config.storage = (struct storage_config){(char *)(uintptr_t) "vg0",
						    (char *)(uintptr_t) "pool", 1, 1};
	f->config.volumes[0] = volume("elsewhere", 1);
	f->config.volumes[0].nodes[1] = 2;
	f->config.volumes[1] = volume("db", 3);
	f->config.n_volumes = 2;
	world_begin(&f->w, &f->config);
	assert_int_equal(volumes_new(&f->w.host, &keys, &f->volumes), 0);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	f->volumes = volumes_free(f->volumes, true);
	world_end(&f->w);
	free(f);
	return 0;
}

static void run(struct fixture *f)
{
	volumes_dispatch(f->volumes, clock_boot());
	assert_true(sd_event_run(f->w.host.event, 1000) >= 0);
}

static struct core_event next(struct fixture *f)
{
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);
	struct pending_event item;

	while (!queue_take(&f->w.queue, &item)) {
		assert_true(ha_time_before(clock_boot(), end));
		run(f);
	}
	return item.event;
}

TEST(reports, setup, teardown)
{
	struct fixture *f = *state;
	struct core_event e = next(f);
	ha_time later;

	assert_int_equal(e.type, CORE_EVENT_VOLUME);
	assert_int_equal(e.volume.volume, 1);
	assert_int_equal(e.volume.copy, COPY_WHOLE);
	assert_int_equal(e.volume.promoted, 1);
	assert_int_equal(e.volume.in_sync, 2);
	assert_string_equal(volumes_report(f->volumes, 3)->problem, "n1 n2 32 pool");
	assert_null(volumes_report(f->volumes, 1));
	assert_int_equal(f->w.said[0].id, EVENT_VOLUME_PROBLEM);
	assert_int_equal(f->w.said[0].arg[0], 1);
	/* It has grown, and is no longer wanted. */
	f->config.volumes[1].bytes = 2 * GIB;
	f->config.volumes[1].deleted_s = 1;
	volumes_reload(f->volumes);
	(void)next(f);
	assert_string_equal(volumes_report(f->volumes, 3)->problem, "deleted n1 n2 32 pool");
	assert_int_equal(f->w.said[1].id, EVENT_VOLUME_GROWN);
	assert_int_equal(f->w.said[1].arg[1], 2 * GIB);
	assert_int_equal(f->w.n_said, 2); /* another problem is not told so soon */
	later = volumes_deadline(f->volumes);
	assert_true(ha_time_since(later, clock_boot()) <= 60 * USEC_PER_SEC);
	volumes_dispatch(f->volumes, later); /* but then, if it lasts; and once */
	volumes_dispatch(f->volumes, ha_time_add(later, 600 * USEC_PER_SEC));
	assert_int_equal(f->w.n_said, 3);
	assert_string_equal(f->w.said[2].text, "deleted n1 n2 32 pool");
	f->config.n_volumes = 0;
	volumes_reload(f->volumes);
	assert_null(volumes_report(f->volumes, 3));
}

static void on_done(void *userdata, bool good, const char *problem)
{
	struct fixture *f = userdata;

	(void)snprintf(f->answer, sizeof f->answer, "%s", good ? "good" : problem);
}

static void expect(struct fixture *f, const char *name, const char *answer)
{
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);
	struct volume_order order = {.what = VOLUME_SNAPSHOT, .id = 3};

	(void)snprintf(order.name, sizeof order.name, "%s", name);
	f->answer[0] = '\0';
	assert_int_equal(volumes_order(f->volumes, &order, on_done, f), 0);
	while (!f->answer[0] && ha_time_before(clock_boot(), end))
		run(f);
	assert_string_equal(f->answer, answer);
}

TEST(orders, setup, teardown)
{
	struct fixture *f = *state;

	(void)next(f);
	expect(f, "good", "good");
	expect(f, "bad", "no room");
	expect(f, "dies", "its process has ended");
	assert_non_null(strstr(volumes_problem(f->volumes), "has ended"));
	assert_int_equal(f->w.said[f->w.n_said - 1].id, EVENT_VOLUMES_ENDED);
	/* The next one hears everything anew. */
	assert_int_equal(next(f).type, CORE_EVENT_VOLUME);
	assert_string_equal(volumes_problem(f->volumes), "");
}

static void tell_pair(struct fixture *f)
{
	const struct volume_pair pair = {.id = 3, .serves = true};
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);

	volumes_pair(f->volumes, &pair, true);
	while (!volumes_pair_report(f->volumes, 3) && ha_time_before(clock_boot(), end))
		run(f);
	assert_non_null(volumes_pair_report(f->volumes, 3));
}

/* Rule U17: the copy here goes to n3, and comes back. The program has forgotten it meanwhile. */
TEST(moves, setup, teardown)
{
	struct fixture *f = *state;
	struct volume_config *v = &f->config.volumes[1];
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);
	struct pending_event item;

	(void)next(f);
	tell_pair(f);
	while (queue_take(&f->w.queue, &item))
		;
	v->nodes[1] = 2;
	v->from = (char *)(uintptr_t) "n1";
	v->to = (char *)(uintptr_t) "n3";
	volumes_reload(f->volumes);
	while (strncmp(volumes_report(f->volumes, 3)->problem, "deleted n1 n2", 13) != 0 &&
	       ha_time_before(clock_boot(), end))
		run(f);
	assert_memory_equal(volumes_report(f->volumes, 3)->problem, "deleted n1 n2", 13);
	assert_false(queue_take(&f->w.queue, &item)); /* the core knows nothing of it */
	assert_null(volumes_pair_report(f->volumes, 3));
	v->from = v->to = NULL;
	volumes_reload(f->volumes);
	assert_null(volumes_report(f->volumes, 3));
	v->nodes[1] = 0;
	volumes_reload(f->volumes);
	(void)next(f);
	tell_pair(f);
}

/* Rule U9b: the last agent had gone to the second link, and DRBD is still connected there. */
TEST(inherits_link, setup, teardown)
{
	static const struct hb_keys keys = {.n = 1};
	struct fixture *f = *state;
	char run[] = "/tmp/hf-link-XXXXXX", folder[64], note[80];

	assert_non_null(mkdtemp(run));
	(void)snprintf(folder, sizeof folder, "%s/" VOLUME_FOLDER, run);
	(void)snprintf(note, sizeof note, "%s/3.volume", folder);
	assert_int_equal(mkdir(folder, 0700), 0);
	assert_int_equal(file_put(note, "id=3\nlink=2\n", 12, NULL), 0);
	f->config.run_directory = run;
	f->config.n_links = 2;
	f->config.nodes[0].link[1].ss_family = AF_INET6;
	f->volumes = volumes_free(f->volumes, false);
	assert_int_equal(volumes_new(&f->w.host, &keys, &f->volumes), 0);
	(void)next(f);
	assert_int_equal(unlink(note) | rmdir(folder) | rmdir(run), 0);
	assert_int_equal(volumes_report(f->volumes, 3)->pool_bytes, AF_INET6);
}

int main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], "watch") == 0)
		return be_program();
	return tests_run(NULL, NULL);
}
