/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests initializing, showing and wiping a quorum disk on loop devices. A rejected operation must
 * leave the disk unchanged. Requires root.
 */
#include "disk/quorum/quorum.h"

#include "tests/unit/loop_device.h"
#include "tests/unit/test.h"
#include "lib/util/hash.h"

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
	/* Both devices map the same file, like a disk shared by two nodes. */
	char directory[64], device[2][64];
	struct qdisk_device medium;
	struct qdisk_label label;
};

/*
 * Runs a script in the test directory, with the first device in $L. Stores the first line of its
 * output in `ret`.
 */
static int run_script(const struct fixture *f, const char *script, char *ret, size_t size)
{
	char command[1024];
	FILE *out;

	snprintf(command, sizeof command, "cd %s && L=%s && { %s\n}", f->directory, f->device[0],
		 script);
	out = popen(command, "r");
	assert_non_null(out);
	if (ret && fgets(ret, (int)size, out))
		ret[strcspn(ret, "\n")] = '\0';
	return pclose(out);
}

#define must_run(f, script) assert_int_equal(run_script(f, script, NULL, 0), 0)

static int setup(void **state)
{
	struct fixture *f = aligned_alloc(QDISK_BLOCK, (sizeof *f / QDISK_BLOCK + 1) * QDISK_BLOCK);

	if (geteuid() != 0) {
		free(f);
		skip();
	}
	memset(f, 0, sizeof *f);
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	strcpy(f->directory, "/var/tmp/hf-prepare-XXXXXX");
	assert_non_null(mkdtemp(f->directory));
	for (unsigned int i = 0; i < 2; i++)
		assert_int_equal(run_script(f,
					    "truncate -s 20M img && $ATTACH img | tee -a devices",
					    f->device[i], sizeof f->device[i]),
				 0);
	f->medium.device = f->device[0];
	f->label = (struct qdisk_label){.cluster = "demo", .name = "q"};
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	if (!f)
		return 0;
	run_script(f, "umount -R mnt 2>&-; xargs losetup -d <devices; rm -rf $PWD", NULL, 0);
	free(f);
	return 0;
}

static uint32_t image_checksum(const struct fixture *f, off_t from)
{
	static uint8_t bytes[1 << 20];
	char path[80];
	uint32_t crc = 0;
	ssize_t n;
	int fd;

	snprintf(path, sizeof path, "%s/img", f->directory);
	fd = open(path, O_RDONLY);
	assert_true(fd >= 0);
	while ((n = pread(fd, bytes, sizeof bytes, from)) > 0) {
		crc = crc32c(crc, bytes, (size_t)n);
		from += n;
	}
	close(fd);
	return crc;
}

#define init_qdisk(f, force) qdisk_format(&(f)->medium, &(f)->label, force)

TEST(init_and_wipe, setup, teardown)
{
	struct fixture *f = *state;
	struct qdisk_label label;
	uint32_t rest;
	uint64_t id;

	assert_int_equal(init_qdisk(f, false), 0);
	id = f->label.id;
	f->medium.device = f->device[1];
	assert_int_equal(qdisk_open(&f->medium, O_RDONLY), 0);
	assert_int_equal(qdisk_read_label(&f->medium), 0);
	label = f->medium.label;
	qdisk_close(&f->medium);
	assert_memory_equal(&label, &f->label, sizeof label);

	assert_int_equal(init_qdisk(f, false), -EEXIST);
	assert_non_null(strstr(f->medium.errmsg, "is already a quorum disk: q of cluster demo"));
	assert_int_equal(init_qdisk(f, true), 0);
	assert_true(f->label.id != id);

	/*
	 * Corrupt the label. fsync makes the change visible through the other loop device, which
	 * would otherwise see it only after the last close.
	 */
	must_run(f, "printf x | dd of=$L bs=1 seek=40 conv=notrunc,fsync status=none");
	assert_int_equal(init_qdisk(f, false), -EEXIST);
	assert_non_null(strstr(f->medium.errmsg, "damaged or incompatible"));
	assert_int_equal(init_qdisk(f, true), 0);

	rest = image_checksum(f, QDISK_BLOCK);
	assert_int_equal(qdisk_wipe_label(&f->medium), 0);
	assert_int_equal(qdisk_wipe_label(&f->medium), -ENOENT);
	assert_int_equal(image_checksum(f, QDISK_BLOCK), rest);
	/* Initializing needs no force, because the disk holds only Holdfast's own data. */
	assert_int_equal(init_qdisk(f, false), 0);
}

TEST(init_rejects_unsuitable_disks, setup, teardown)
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
		 "is too small: a quorum disk needs 16 MiB, but the device has 15 MiB"},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		uint32_t before;
		int r;

		must_run(f, "umount mnt 2>&-; blockdev --setrw $L; truncate -s 0 img; "
			    "truncate -s 20M img; losetup -c $L");
		assert_int_equal(run_script(f, cases[i].script, NULL, 0), 0);
		must_run(f, "sync $L");
		before = image_checksum(f, 0);
		r = init_qdisk(f, false);
		if (r != cases[i].result || !strstr(f->medium.errmsg, cases[i].text))
			fail_msg("%s: %d, %s", cases[i].script, r, f->medium.errmsg);
		assert_int_equal(image_checksum(f, 0), before);
		assert_int_equal(init_qdisk(f, true), cases[i].forced);
		if (cases[i].forced < 0)
			assert_int_equal(image_checksum(f, 0), before);
	}
	f->medium.device = f->directory;
	assert_int_equal(init_qdisk(f, true), -ENOTBLK);
	f->medium.device = "/dev/no-such-disk";
	assert_int_equal(init_qdisk(f, true), -ENOENT);
	assert_non_null(strstr(f->medium.errmsg, "/dev/no-such-disk: No such file"));
}

/* ---- with running nodes ---- */

/*
 * Starts the quorum disk helper of a node and returns its PID. Node 0 uses the second device, and
 * node 1 the first.
 */
static pid_t start_node(const struct fixture *f, uint8_t node, int *ret_socket)
{
	const struct qdisk_settings quorum = {.device = f->device[!node],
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
		_exit(qdisk_serve_daemon(&quorum, pair[1]) < 0);
	}
	close(pair[1]);
	*ret_socket = pair[0];
	return pid;
}

/* Runs one I/O cycle and returns the heartbeat number that the other node has written. */
static uint64_t run_cycle(int socket, uint8_t node, uint64_t number)
{
	struct qdisk_task task = {.cycle = (uint32_t)number,
				  .write = true,
				  .pill_target = number == 3 ? 1 : NODE_NONE,
				  .pill = {.incarnation = 5},
				  .timeout_us = 1000000,
				  .heartbeat = {.incarnation = 7,
						.number = number,
						.lock_us = 60000000,
						.reachable = 3,
						.mode = NODE_MODE_ONLINE}};
	struct qdisk_reply reply;

	assert_int_equal(send(socket, &task, sizeof task, 0), sizeof task);
	assert_int_equal(recv(socket, &reply, sizeof reply, 0), sizeof reply);
	assert_int_equal(reply.result, 0);
	return reply.heartbeats[!node].number;
}

TEST(disk_in_use_is_not_overwritten, setup, teardown)
{
	struct fixture *f = *state;
	struct qdisk_device second = {.device = f->device[1]};
	int socket, status;
	pid_t pid, writer;

	assert_int_equal(init_qdisk(f, false), 0);
	pid = start_node(f, 0, &socket);
	run_cycle(socket, 0, 1);
	/* The disk is in use on the same machine. */
	assert_int_equal(qdisk_wipe_label(&second), -EBUSY);
	assert_non_null(strstr(second.errmsg, "is in use by another program, such as holdfastd"));

	writer = fork();
	if (writer == 0)
		for (uint64_t number = 2;; number++)
			run_cycle(socket, 0, number);
	assert_int_equal(qdisk_wipe_label(&f->medium), -EBUSY);
	assert_non_null(strstr(f->medium.errmsg, "node alpha is still writing to /dev/loop"));
	assert_int_equal(init_qdisk(f, true), -EBUSY);
	kill(writer, SIGKILL);
	assert_int_equal(waitpid(writer, &status, 0), writer);
	close(socket);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_int_equal(qdisk_wipe_label(&f->medium), 0);
}

/*
 * Runs I/O cycles while the other node does the same. A cycle must see every write that the other
 * node completed before that cycle began.
 */
static void run_concurrent_cycles(int socket, uint8_t node, volatile uint64_t finished[2])
{
	uint64_t last = 0;

	for (uint64_t number = 1; number <= 100; number++) {
		uint64_t least = finished[!node], seen = run_cycle(socket, node, number);

		assert_in_range(seen, least > last ? least : last, 100);
		last = seen;
		finished[node] = number;
	}
}

TEST(concurrent_nodes_see_each_other, setup, teardown)
{
	struct fixture *f = *state;
	volatile uint64_t *finished = mmap(NULL, 2 * sizeof *finished, PROT_READ | PROT_WRITE,
					   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int socket[2], status;
	pid_t pid[2], other;

	assert_int_equal(init_qdisk(f, false), 0);
	for (uint8_t node = 0; node < 2; node++)
		pid[node] = start_node(f, node, &socket[node]);
	other = fork();
	if (other == 0) {
		run_concurrent_cycles(socket[1], 1, finished);
		_exit(finished[1] != 100);
	}
	run_concurrent_cycles(socket[0], 0, finished);
	assert_int_equal(waitpid(other, &status, 0), other);
	assert_int_equal(status, 0);
	for (unsigned int node = 0; node < 2; node++)
		close(socket[node]);
	for (unsigned int node = 0; node < 2; node++)
		assert_int_equal(waitpid(pid[node], &status, 0), pid[node]);
}

static const char *list_string_at(const json_t *list, size_t i, const char *name)
{
	return json_string_value(json_object_get(json_array_get(list, i), name));
}

TEST(status_and_dump, setup, teardown)
{
	struct fixture *f = *state;
	json_t *shown, *list;
	int socket, status;
	pid_t pid;

	assert_int_equal(qdisk_dump_json(&f->medium, false, &shown), -ENOENT);
	assert_int_equal(init_qdisk(f, false), 0);
	assert_int_equal(qdisk_dump_json(&f->medium, false, &shown), 0);
	assert_int_equal(json_array_size(json_object_get(shown, "nodes")), 0);
	json_decref(shown);

	pid = start_node(f, 0, &socket);
	for (uint64_t number = 1; number <= 3; number++)
		run_cycle(socket, 0, number);
	assert_int_equal(qdisk_dump_json(&f->medium, false, &shown), 0);
	list = json_object_get(shown, "nodes");
	assert_int_equal(json_array_size(list), 1);
	assert_string_equal(list_string_at(list, 0, "name"), "alpha");
	assert_string_equal(list_string_at(list, 0, "mode"), "online");
	assert_string_equal(list_string_at(list, 0, "condition"), "valid");
	json_decref(shown);

	assert_int_equal(qdisk_dump_json(&f->medium, true, &shown), 0);
	list = json_object_get(shown, "records");
	assert_int_equal(json_array_size(list), 3);
	assert_string_equal(list_string_at(list, 1, "kind"), "slot");
	assert_string_equal(list_string_at(list, 2, "kind"), "poison-pill");
	assert_string_equal(list_string_at(list, 2, "node"), "node 2");
	assert_string_equal(list_string_at(list, 2, "sent_by"), "alpha");
	json_decref(shown);

	close(socket);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	must_run(f, "dd if=/dev/urandom of=$L seek=16 bs=4k count=2 conv=notrunc status=none");
	assert_int_equal(qdisk_dump_json(&f->medium, false, &shown), 0);
	assert_string_equal(list_string_at(json_object_get(shown, "nodes"), 0, "condition"),
			    "damaged");
	json_decref(shown);
}
