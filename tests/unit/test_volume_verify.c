/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast volume verify` (U19). The real command compares the real checksums of two files. The
 * daemons between them, DRBD, LVM and the pauses are faked.
 */
#include "cli/call.h"
#include "disk/volume/volume.h"
#include "include/status.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#include <sys/mman.h>

#define KIB	     1024ULL
#define MIB	     (1024 * KIB)
#define BLOCK	     (16 * KIB) /* the unit in which differences are counted */
#define NOT_STORED   (-1)
#define DAY_US	     (24 * 3600 * USEC_PER_SEC)
#define DRBD_WAIT_US (10500 * USEC_PER_MSEC) /* how long a write can wait for the peer (U16) */

static const struct drbd_state in_sync = {.link = DRBD_CONNECTED,
					  .resync = RESYNC_ESTABLISHED,
					  .disk = DRBD_UP_TO_DATE,
					  .peer_disk = DRBD_UP_TO_DATE};

/* The command runs in a child process, so this is in shared memory. */
static struct world {
	uint64_t bytes;
	uint64_t verified_wall_us;
	struct drbd_state drbd; /* on n2, from its query number `drbd_from` on */
	unsigned int drbd_from, drbd_queries;
	struct byte_range metadata[2]; /* former metadata, by node */
	bool unreadable[2];
	bool n2_is_silent, n2_cannot_store;
	void (*after_pause)(void);

	size_t node; /* the node whose step is running */
	uint64_t paused_us;
	json_int_t stored[2]; /* the number of differing bytes that each node has recorded */
} * w;

static char *get_replica_path(size_t node)
{
	return in_scratch(node == 0 ? "n1" : "n2");
}

static void write_byte(size_t node, uint64_t offset, char value)
{
	_cleanup_close_ int fd = open(get_replica_path(node), O_WRONLY | O_CLOEXEC);

	if (pwrite(fd, &value, 1, (off_t)offset) != 1)
		abort();
}

static void create_replicas(uint64_t bytes)
{
	*w = (struct world){.bytes = bytes, .drbd = in_sync};
	/* DRBD's metadata follow the data, and always differ. */
	shell("cd %s && rm -f n1 n2 && truncate -s %ju n1 n2 && echo 1 >>n1 && echo 2 >>n2",
	      scratch, (uintmax_t)bytes);
}

static int setup(void **state)
{
	w = mmap(NULL, sizeof *w, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(w != MAP_FAILED);
	(void)scratch_new(state);
	create_replicas(4 * MIB);
	return 0;
}

static int teardown(void **state)
{
	(void)munmap(w, sizeof *w);
	return scratch_remove(state);
}

/* ---- the nodes ---- */

FAKE(bool, drbd_query_state_fast)(struct volume_op *, struct drbd_state *ret)
{
	*ret = w->node == 1 && w->drbd_queries++ >= w->drbd_from ? w->drbd : in_sync;
	return true;
}

FAKE(bool, lvm_find_former_metadata)
(struct volume_op *, struct byte_range ret[static LVM_SIZES], size_t *ret_n)
{
	ret[0] = w->metadata[w->node];
	*ret_n = 1;
	return true;
}

__typeof__(pread) __real_pread;

FAKE(ssize_t, pread)(int fd, void *buffer, size_t n, off_t offset)
{
	if (!w->unreadable[w->node] || n == 0)
		return __real_pread(fd, buffer, n, offset);
	errno = EIO;
	return -1;
}

static json_t *compute_checksums(const json_t *parameters)
{
	struct volume volume = {.size = w->bytes, .first = {w->node == 0 ? '1' : '0'}};
	_cleanup_free_ char *text = NULL;
	FILE *original = stdout;
	size_t n;

	(void)snprintf(volume.backing, sizeof volume.backing, "%s", get_replica_path(w->node));
	stdout = open_memstream(&text, &n);
	(void)inspect_print_checksums(&(struct volume_op){.v = &volume},
				      (uint64_t)field_get_int(parameters, "offset"),
				      (uint64_t)field_get_int(parameters, "bytes"));
	(void)fclose(stdout);
	stdout = original;
	return json_pack("{s:o}", "output", json_loads(text, 0, NULL));
}

FAKE(json_t *, call_get_status)(struct cli *)
{
	return json_pack("{s:s}", "self", "n1");
}

FAKE(json_t *, call_agent)(struct cli *cli, const char *method, json_t *parameters, uint64_t)
{
	if (strcmp(method, "VolumeList") == 0)
		return json_pack("{s:[{s:s, s:i, s:I, s:I, s:[{s:s, s:s}, {s:s, s:s}]}]}",
				 "volumes", "name", "db", "id", 7, "bytes", (json_int_t)w->bytes,
				 "verified_wall_us", (json_int_t)w->verified_wall_us, "replicas",
				 "node", "n1", "state", "in-sync", "node", "n2", "state",
				 "in-sync");
	w->node = cli->host && strcmp(cli->host, "n2") == 0;
	if (field_get_int(parameters, "volume") != 7)
		abort();
	if (strcmp(method, "VolumeChecksums") == 0 && !(w->node == 1 && w->n2_is_silent))
		return compute_checksums(parameters);
	if (field_equals(parameters, "step", "verified") && !(w->node == 1 && w->n2_cannot_store)) {
		w->stored[w->node] = strtoll(field_get_string(parameters, "name"), NULL, 10);
		return json_object();
	}
	cli->failure = CLI_NO_AGENT;
	return NULL;
}

FAKE(int, usleep)(useconds_t us)
{
	w->paused_us += us;
	if (w->after_pause)
		w->after_pause();
	return 0;
}

/* ---- the command ---- */

/* Checks the exit code and what the nodes have stored, and returns all output. */
static const char *verify(const char *argument, enum cli_exit code, json_int_t on_n1,
			  json_int_t on_n2)
{
	const char *argv[] = {"holdfast", "volume", "verify", argument, NULL};
	FILE *out = cli_capture_open();
	enum cli_exit result;
	const char *text;

	w->stored[0] = w->stored[1] = NOT_STORED;
	result = cli_run_command_line_in_child((char **)argv, stdin, out, out);
	text = keep_until_exit(cli_capture_finish(out));
	if (result != code || w->stored[0] != on_n1 || w->stored[1] != on_n2)
		fail_msg("exit code %d, stored %lld and %lld: %s", result, w->stored[0],
			 w->stored[1], text);
	return text;
}

static void expect_identical(void)
{
	assert_has(verify("db", CLI_OK, 0, 0), "identical");
}

static void expect_difference(uint64_t first, uint64_t blocks)
{
	json_int_t bytes = (json_int_t)(blocks * BLOCK);

	assert_has(verify("db", CLI_FAILED, bytes, bytes),
		   format_text("byte %ju\n", (uintmax_t)(first / BLOCK * BLOCK)));
}

static void expect_no_result(void)
{
	assert_lacks(verify("db", CLI_FAILED, NOT_STORED, NOT_STORED), "identical");
}

TEST(equal_replicas_are_identical, setup, teardown)
{
	write_byte(0, 12345, 'x');
	write_byte(1, 12345, 'x');
	expect_identical();
}

TEST(one_differing_byte_is_found_anywhere, setup, teardown)
{
	/* The volume ends in the middle of a block. */
	const uint64_t bytes = 2 * MIB + 4 * KIB;
	const uint64_t offsets[] = {0,	     BLOCK - 1, BLOCK,	  40 * BLOCK + 5000,
				    MIB - 1, MIB,	bytes - 1};

	for (size_t i = 0; i < COUNT(offsets); i++) {
		create_replicas(bytes);
		write_byte(i % 2, offsets[i], 1);
		expect_difference(offsets[i], 1);
	}
}

TEST(all_ranges_of_a_large_volume_are_compared, setup, teardown)
{
	const uint64_t range = VOLUME_CHECKSUM_BYTES_MAX;

	create_replicas(range + MIB);
	write_byte(0, range - 1, 1);
	write_byte(1, range, 1);
	write_byte(1, range + MIB - 1, 1);
	expect_difference(range - 1, 3);
}

TEST(more_differences_than_the_list_of_suspects_holds, setup, teardown)
{
	create_replicas(5 * VOLUME_CHECKSUM_BYTES_MAX);
	w->unreadable[0] = w->unreadable[1] = true;
	expect_difference(0, 4 * VOLUME_CHECKSUM_BYTES_MAX / BLOCK);
}

TEST(unreadable_replica_differs, setup, teardown)
{
	for (size_t node = 0; node < 2; node++) {
		create_replicas(MIB);
		w->unreadable[node] = true;
		expect_difference(0, MIB / BLOCK);
	}
}

static void deliver_delayed_write(void)
{
	if (w->paused_us > DRBD_WAIT_US)
		write_byte(1, 0, 1);
}

TEST(write_that_waits_for_the_peer_is_no_difference, setup, teardown)
{
	write_byte(0, 0, 1);
	w->after_pause = deliver_delayed_write;
	expect_identical();
}

static void rewrite_two_blocks(void)
{
	static char value = 1;

	value++;
	write_byte(0, 0, value);
	write_byte(1, 2 * BLOCK, value);
}

TEST(busy_blocks_do_not_count_and_hide_no_neighbour, setup, teardown)
{
	rewrite_two_blocks();
	write_byte(1, BLOCK, 1);
	w->after_pause = rewrite_two_blocks;
	expect_difference(BLOCK, 1);
}

TEST(only_former_metadata_are_ignored, setup, teardown)
{
	for (size_t node = 0; node < 2; node++) {
		create_replicas(2 * MIB);
		w->metadata[node] = (struct byte_range){MIB, MIB + 2 * BLOCK};
		write_byte(0, MIB, 1);
		write_byte(0, MIB + 2 * BLOCK - 1, 1);
		expect_identical();
		write_byte(0, MIB - 1, 1);
		write_byte(0, MIB + 2 * BLOCK, 1);
		expect_difference(MIB - 1, 2);
	}
}

TEST(replicas_must_be_in_sync_before_and_after_each_read, setup, teardown)
{
	struct drbd_state states[] = {in_sync, in_sync, in_sync, in_sync};

	states[0].link = DRBD_CONNECTING;
	states[1].resync = RESYNC_SOURCE;
	states[2].disk = DRBD_OUTDATED;
	states[3].peer_disk = DRBD_INCONSISTENT;
	EACH (drbd, states) {
		for (unsigned int from = 0; from < 2; from++) {
			w->drbd = *drbd;
			w->drbd_from = from;
			w->drbd_queries = 0;
			expect_no_result();
		}
	}
}

static void silence_n2(void)
{
	w->n2_is_silent = true;
}

TEST(incomplete_comparison_fails_and_stores_nothing, setup, teardown)
{
	silence_n2();
	expect_no_result();

	create_replicas(4 * MIB);
	write_byte(0, 0, 1);
	w->after_pause = silence_n2;
	expect_no_result();

	create_replicas(4 * MIB);
	shell("truncate -s 3M %s %s", get_replica_path(0), get_replica_path(1));
	expect_no_result();
}

TEST(result_that_a_node_cannot_store_is_a_failure, setup, teardown)
{
	w->n2_cannot_store = true;
	(void)verify("db", CLI_FAILED, 0, NOT_STORED);
}

TEST(timer_verifies_a_volume_when_it_is_due, setup, teardown)
{
	write_byte(0, 0, 1);
	w->verified_wall_us = clock_wall_us() - DAY_US;
	(void)verify("--older-than=25h", CLI_OK, NOT_STORED, NOT_STORED);
	(void)verify("--older-than=23h", CLI_FAILED, BLOCK, BLOCK);
}
