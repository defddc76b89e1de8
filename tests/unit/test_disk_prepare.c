/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* A quorum disk is made, shown and unmade, on loop devices (root). What is refused stays as it
 * is. */
#include "disk/quorum.h"

#include "tests/unit/loop_device.h"
#include "tests/unit/test.h"
#include "util/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

struct fixture {
	char folder[64], device[2][64]; /* both are the same file, as on two nodes */
	struct medium medium;
	struct area_label label;
};

/* Runs a script in the folder; $L is the first device. Its output's first line goes to `ret`. */
static int shell(const struct fixture *f, const char *script, char *ret, size_t size)
{
	char whole[1024];
	FILE *out;

	snprintf(whole, sizeof whole, "cd %s && L=%s && { %s\n}", f->folder, f->device[0], script);
	out = popen(whole, "r");
	assert_non_null(out);
	if (ret && fgets(ret, (int)size, out))
		ret[strcspn(ret, "\n")] = '\0';
	return pclose(out);
}

#define do_(f, script) assert_int_equal(shell(f, script, NULL, 0), 0)

static int setup(void **state)
{
	struct fixture *f = aligned_alloc(AREA_BLOCK, (sizeof *f / AREA_BLOCK + 1) * AREA_BLOCK);

	if (geteuid() != 0) {
		free(f);
		skip();
	}
	memset(f, 0, sizeof *f);
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	strcpy(f->folder, "/var/tmp/hf-prepare-XXXXXX");
	assert_non_null(mkdtemp(f->folder));
	for (unsigned int i = 0; i < 2; i++)
		assert_int_equal(shell(f, "truncate -s 20M img && $ATTACH img | tee -a devices",
				       f->device[i], sizeof f->device[i]),
				 0);
	f->medium.device = f->device[0];
	f->label = (struct area_label){.cluster = "demo", .name = "q"};
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	if (!f)
		return 0;
	shell(f, "umount -R mnt 2>&-; xargs losetup -d <devices; rm -rf $PWD", NULL, 0);
	free(f);
	return 0;
}

static uint32_t checksum(const struct fixture *f, off_t from)
{
	static uint8_t bytes[1 << 20];
	char path[80];
	uint32_t crc = 0;
	ssize_t n;
	int fd;

	snprintf(path, sizeof path, "%s/img", f->folder);
	fd = open(path, O_RDONLY);
	assert_true(fd >= 0);
	while ((n = pread(fd, bytes, sizeof bytes, from)) > 0) {
		crc = crc32c(crc, bytes, (size_t)n);
		from += n;
	}
	close(fd);
	return crc;
}

#define init(f, force) prepare_init(&(f)->medium, &(f)->label, force)

TEST(made, setup, teardown)
{
	struct fixture *f = *state;
	struct area_label label;
	uint32_t rest;
	uint64_t id;

	assert_int_equal(init(f, false), 0);
	id = f->label.id;
	f->medium.device = f->device[1];
	assert_int_equal(medium_open(&f->medium, O_RDONLY), 0);
	assert_int_equal(medium_look(&f->medium), 0);
	label = f->medium.label;
	medium_close(&f->medium);
	assert_memory_equal(&label, &f->label, sizeof label);

	assert_int_equal(init(f, false), -EEXIST);
	assert_non_null(strstr(f->medium.why, "is already a quorum disk: q of cluster demo"));
	assert_int_equal(init(f, true), 0);
	assert_true(f->label.id != id);

	/* Damages the label. Without fsync the other device sees that only at the last close of
	 * this one. */
	do_(f, "printf x | dd of=$L bs=1 seek=40 conv=notrunc,fsync status=none");
	assert_int_equal(init(f, false), -EEXIST);
	assert_non_null(strstr(f->medium.why, "damaged or of another version"));
	assert_int_equal(init(f, true), 0);

	rest = checksum(f, AREA_BLOCK);
	assert_int_equal(prepare_wipe(&f->medium), 0);
	assert_int_equal(prepare_wipe(&f->medium), -ENOENT);
	assert_int_equal(checksum(f, AREA_BLOCK), rest);
	assert_int_equal(init(f, false), 0); /* what is left is ours */
}

TEST(refused, setup, teardown)
{
	static const struct {
		const char *script;
		int result, forced;
		const char *text;
	} cases[] = {
		{"mkfs.ext4 -q -L data $L", -EEXIST, 0, "contains data: ext4 data. To overwrite"},
		{"mkswap -q $L", -EEXIST, 0, "contains data: swap"},
		{"mkfs.ext4 -q $L; mkdir -p mnt; mount -r $L mnt", -EBUSY, -EBUSY, "/mnt"},
		{"{ head -c 450 /dev/zero; "
		 "printf '\\203\\0\\0\\0\\0\\010\\0\\0\\0\\020\\0\\0'; "
		 "head -c 48 /dev/zero; printf '\\125\\252'; } >$L",
		 -EEXIST, -EEXIST, "has a partition table (dos)"},
		{"echo secret | dd of=$L seek=9 bs=1M conv=notrunc status=none", -EEXIST, 0,
		 "is not empty. To overwrite"},
		{"blockdev --setro $L", -EROFS, -EROFS, "it is read-only"},
		{"truncate -s 15M img; losetup -c $L", -ENOSPC, -ENOSPC,
		 "is too small: a quorum disk needs 16 MiB, it has 15"},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		uint32_t before;
		int r;

		do_(f, "umount mnt 2>&-; blockdev --setrw $L; truncate -s 0 img; "
		       "truncate -s 20M img; losetup -c $L");
		assert_int_equal(shell(f, cases[i].script, NULL, 0), 0);
		do_(f, "sync $L");
		before = checksum(f, 0);
		r = init(f, false);
		if (r != cases[i].result || !strstr(f->medium.why, cases[i].text))
			fail_msg("%s: %d, %s", cases[i].script, r, f->medium.why);
		assert_int_equal(checksum(f, 0), before);
		assert_int_equal(init(f, true), cases[i].forced);
		if (cases[i].forced < 0)
			assert_int_equal(checksum(f, 0), before);
	}
	f->medium.device = f->folder;
	assert_int_equal(init(f, true), -ENOTBLK);
	f->medium.device = "/dev/no-such-disk";
	assert_int_equal(init(f, true), -ENOENT);
	assert_non_null(strstr(f->medium.why, "/dev/no-such-disk: No such file"));
}

/* ---- beside nodes ---- */

/* Node 0 has the second device, node 1 the first one. */
static pid_t start_node(const struct fixture *f, uint8_t node, int *ret_socket)
{
	const struct quorum quorum = {.device = f->device[!node],
				      .cluster = "demo",
				      .name = node ? "beta" : "alpha",
				      .lock = f->device[!node],
				      .id = f->label.id,
				      .node = node,
				      .n_nodes = 2};
	int pair[2];
	pid_t pid;

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair), 0);
	pid = fork();
	if (pid == 0) {
		close(pair[0]);
		_exit(quorum_serve(&quorum, pair[1]) < 0);
	}
	close(pair[1]);
	*ret_socket = pair[0];
	return pid;
}

/* Returns the number that the other node has written. */
static uint64_t do_round(int socket, uint8_t node, uint64_t number)
{
	struct disk_task task = {.round = (uint32_t)number,
				 .write = true,
				 .order_to = number == 3 ? 1 : NODE_NONE,
				 .order = {.incarnation = 5},
				 .timeout_us = 1000000,
				 .beat = {.incarnation = 7,
					  .number = number,
					  .hold_us = 60000000,
					  .heard = 3,
					  .mode = NODE_MODE_ONLINE}};
	struct disk_reply reply;

	assert_int_equal(send(socket, &task, sizeof task, 0), sizeof task);
	assert_int_equal(recv(socket, &reply, sizeof reply, 0), sizeof reply);
	assert_int_equal(reply.result, 0);
	return reply.beats[!node].number;
}

TEST(in_use, setup, teardown)
{
	struct fixture *f = *state;
	struct medium second = {.device = f->device[1]};
	int socket, status;
	pid_t pid, writer;

	assert_int_equal(init(f, false), 0);
	pid = start_node(f, 0, &socket);
	do_round(socket, 0, 1);
	assert_int_equal(prepare_wipe(&second), -EBUSY); /* on the same machine */
	assert_non_null(strstr(second.why, "is in use by another program, such as holdfastd"));

	writer = fork();
	if (writer == 0)
		for (uint64_t number = 2;; number++)
			do_round(socket, 0, number);
	assert_int_equal(prepare_wipe(&f->medium), -EBUSY);
	assert_non_null(strstr(f->medium.why, "node alpha writes to /dev/loop"));
	assert_int_equal(init(f, true), -EBUSY);
	kill(writer, SIGKILL);
	assert_int_equal(waitpid(writer, &status, 0), writer);
	close(socket);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_int_equal(prepare_wipe(&f->medium), 0);
}

/* Both write and read at once: what the other one had finished before a round is seen by it. */
static void take_part(int socket, uint8_t node, volatile uint64_t finished[2])
{
	uint64_t last = 0;

	for (uint64_t number = 1; number <= 100; number++) {
		uint64_t least = finished[!node], seen = do_round(socket, node, number);

		assert_in_range(seen, least > last ? least : last, 100);
		last = seen;
		finished[node] = number;
	}
}

TEST(together, setup, teardown)
{
	struct fixture *f = *state;
	volatile uint64_t *finished = mmap(NULL, 2 * sizeof *finished, PROT_READ | PROT_WRITE,
					   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int socket[2], status;
	pid_t pid[2], other;

	assert_int_equal(init(f, false), 0);
	for (uint8_t node = 0; node < 2; node++)
		pid[node] = start_node(f, node, &socket[node]);
	other = fork();
	if (other == 0) {
		take_part(socket[1], 1, finished);
		_exit(finished[1] != 100);
	}
	take_part(socket[0], 0, finished);
	assert_int_equal(waitpid(other, &status, 0), other);
	assert_int_equal(status, 0);
	for (unsigned int node = 0; node < 2; node++)
		close(socket[node]);
	for (unsigned int node = 0; node < 2; node++)
		assert_int_equal(waitpid(pid[node], &status, 0), pid[node]);
}

static const char *text_of(const json_t *list, size_t i, const char *name)
{
	return json_string_value(json_object_get(json_array_get(list, i), name));
}

TEST(shown, setup, teardown)
{
	struct fixture *f = *state;
	json_t *shown, *list;
	int socket, status;
	pid_t pid;

	assert_int_equal(show(&f->medium, false, &shown), -ENOENT);
	assert_int_equal(init(f, false), 0);
	assert_int_equal(show(&f->medium, false, &shown), 0);
	assert_int_equal(json_array_size(json_object_get(shown, "nodes")), 0);
	json_decref(shown);

	pid = start_node(f, 0, &socket);
	for (uint64_t number = 1; number <= 3; number++)
		do_round(socket, 0, number);
	assert_int_equal(show(&f->medium, false, &shown), 0);
	list = json_object_get(shown, "nodes");
	assert_int_equal(json_array_size(list), 1);
	assert_string_equal(text_of(list, 0, "name"), "alpha");
	assert_string_equal(text_of(list, 0, "mode"), "online");
	assert_string_equal(text_of(list, 0, "condition"), "whole");
	json_decref(shown);

	assert_int_equal(show(&f->medium, true, &shown), 0);
	list = json_object_get(shown, "places");
	assert_int_equal(json_array_size(list), 3);
	assert_string_equal(text_of(list, 1, "what"), "slot");
	assert_string_equal(text_of(list, 2, "what"), "order");
	assert_string_equal(text_of(list, 2, "node"), "node 2");
	assert_string_equal(text_of(list, 2, "ends_by"), "alpha");
	json_decref(shown);

	close(socket);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	do_(f, "dd if=/dev/urandom of=$L seek=16 bs=4k count=2 conv=notrunc status=none");
	assert_int_equal(show(&f->medium, false, &shown), 0);
	assert_string_equal(text_of(json_object_get(shown, "nodes"), 0, "condition"), "damaged");
	json_decref(shown);
}
