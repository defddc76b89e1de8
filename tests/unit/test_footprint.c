/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* The footprint of a resource against the real kernel, in namespaces of its own. */
#include "include/net.h"
#include "resource/footprint.h"
#include "tests/unit/loop_device.h"
#include "tests/unit/support.h"

#include <sched.h>
#include <sys/mount.h>

static char *evidence;

/* Runs an action for a resource; the name of its group is the first letter of its own. */
static int run_action(const char *action, const char *resource, const char *const *options)
{
	const char *argv[16] = {action, scratch, resource, text_of("%.1s", resource),
				"window=600000000"};
	int argc = 5, status;
	pid_t pid;

	while (*options)
		argv[argc++] = *options++;
	pid = forked();
	if (pid == 0) {
		dup2(open(in_scratch("stderr"), O_WRONLY | O_CREAT | O_TRUNC, 0600), STDERR_FILENO);
		_exit(footprint_main(argc, (char **)argv));
	}
	status = exit_of(pid);
	evidence = scratch_read("stderr");
	return status;
}
#define run(action, resource, ...) \
	run_action(action, resource, (const char *const[]){__VA_ARGS__ __VA_OPT__(, ) NULL})
#define passes(...) assert_int_equal(run(__VA_ARGS__), 0)
#define finds(text, ...)                                               \
	do {                                                           \
		assert_int_equal(run(__VA_ARGS__), FOOTPRINT_PRESENT); \
		assert_has(evidence, text);                            \
	} while (0)

/* The retries of a failed verification need not take their time here. */
int usleep(useconds_t)
{
	return 0;
}

static int set_up(void **state)
{
	assert_int_equal(unshare(CLONE_NEWNS | CLONE_NEWNET), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	scratch_new(state);
	assert_int_equal(mount("scratch", scratch, "tmpfs", 0, NULL), 0);
	assert_int_equal(chdir(scratch), 0);
	shell("mkdir held a b 'my data' && ln -s 'my data' link && ip link set lo up && "
	      "ip link add eth0 up type veth peer name eth1 && ip addr add 10.0.0.1/24 dev eth0");
	return 0;
}

/* This also releases the loop devices. */
static int tear_down(void **state)
{
	assert_int_equal(chdir("/"), 0);
	assert_int_equal(umount2(scratch, MNT_DETACH), 0);
	return scratch_remove(state);
}

static void mount_disk(const char *directory)
{
	shell("truncate -s 2M %s.img && mkfs.ext4 -qF -O ^has_journal %s.img && "
	      "loop=$($ATTACH %s.img) && mount $loop %s && losetup -d $loop",
	      directory, directory, directory, directory);
}

/* The path may be a symbolic link, end with a slash, and need escapes in the mount table. */
TEST(declared_mount, set_up, tear_down)
{
	char *declared = strdupa(text_of("mount=%s/link/", scratch));

	passes("probe", "fs", declared);
	shell("mount -t tmpfs data 'my data'");
	finds("reported as stopped, but data is mounted on", "probe", "fs", declared);
	finds("/my data\n", "verify", "fs", declared, "device=server:/export");
	shell("umount 'my data'");
	passes("verify", "fs", declared);
}

TEST(another_disk_on_the_declared_mount_point, set_up, tear_down)
{
	char *declared = strdupa(text_of("mount=%s/a", scratch));

	mount_disk("a");
	mount_disk("b");
	shell("for d in a b; do printf device=%%s $(findmnt -no SOURCE $PWD/$d) >$d.device; done");
	finds("is mounted on", "verify", "fs", declared, scratch_read("a.device"));
	passes("verify", "fs", declared, scratch_read("b.device"));
}

TEST(declared_address, set_up, tear_down)
{
	struct net_local_address *list = NULL;

	shell("ip addr add fd00::9/64 dev eth0 nodad && ip addr add 10.0.0.9/32 dev lo");
	finds("the node has the address fd00::9", "verify", "ip", "address=FD00:0::0009/64");
	passes("verify", "ip", "address=10.0.0.9");
	finds("the address 10.0.0.9", "probe", "ip", "address=10.0.0.9", "nic=lo");
	assert_true(net_list_addresses(&list) >= 4);
	free(list);
}

/* The file system counts wherever it is mounted, and also when it is in no mount table. */
TEST(observed_disk, set_up, tear_down)
{
	int user;

	passes("before", "app");
	mount_disk("a");
	passes("after", "app");
	finds("reported success, but /dev/loop", "verify", "app");
	shell("mount --bind a b && umount a");
	finds("/b\n", "verify", "app");
	user = open("b", O_RDONLY | O_CLOEXEC);
	shell("umount -l b");
	finds("is in use (lazy unmount, or another namespace)", "verify", "app");
	close(user);
	UNTIL (run("verify", "app") == 0)
		;
	assert_int_equal(access("footprint-app", F_OK), -1);
}

/* A start that failed, or whose daemon was killed, has no "after". */
TEST(unfinished_start, set_up, tear_down)
{
	passes("before", "app");
	shell("ip addr add 10.0.0.7/24 dev eth0");
	finds("the address 10.0.0.7", "verify", "app");
	shell("ip addr add 10.0.0.8/24 dev eth0 && ip addr del 10.0.0.7/24 dev eth0");
	passes("verify", "app");
}

TEST(named_mount, set_up, tear_down)
{
	char *word = strdupa(text_of("word=path=%s/a", scratch));
	char *script = strdupa(text_of("script=%s/script", scratch));

	scratch_write("script", text_of("mount -t tmpfs x %s/b\n", scratch), 0700);
	passes("before", "app");
	shell("mount -t tmpfs first a && mount -t tmpfs second b");
	passes("after", "app", word, script);
	finds("first is mounted", "verify", "app");
	shell("umount a");
	finds("second is mounted", "verify", "app");
	passes("forget", "app");
	passes("verify", "app");
}

/* None of this is evidence against the resource, although all of it appears during its start. */
TEST(not_owned, set_up, tear_down)
{
	scratch_write("fstab", text_of("LABEL=local %s/b ext4 nofail 0 0\n", scratch), 0600);
	shell("[ ! -e /etc/fstab ] || mount --bind fstab /etc/fstab");
	passes("before", "app");
	mount_disk("a");
	if (access("/etc/fstab", F_OK) == 0)
		mount_disk("b");
	shell("mount -t tmpfs session 'my data' && ip addr add 10.88.0.1/16 dev eth1 && "
	      "ip addr add 10.0.0.50/24 dev eth0 valid_lft 600 preferred_lft 600 && "
	      "ip addr add 10.0.0.99/24 dev eth0");
	passes("after", "app", text_of("word=%s/my datas", scratch), "word=10.0.0.500");
	shell("ip addr add 10.0.0.51/24 dev eth0");
	passes("verify", "app", text_of("others=10.0.0.99\n%s/a\n", scratch));
	shell("[ ! -e /etc/fstab ] || umount /etc/fstab");
}

TEST(concurrent_starts, set_up, tear_down)
{
	static const char *const all[] = {"owner", "bystander", "last"};

	EACH (name, all) {
		scratch_write(text_of("held/%s", *name), "", 0600);
		passes("before", *name);
	}
	shell("ip addr add 10.0.0.7/24 dev eth0");
	passes("after", "owner", "word=10.0.0.7");
	passes("after", "bystander");
	passes("after", "last");
	finds("10.0.0.7", "verify", "owner");
	passes("verify", "bystander");
	shell("rm held/bystander held/owner");
	finds("10.0.0.7", "verify", "last");
}

/* A resource whose own stop is being verified, or has failed, excuses no other resource. */
TEST(concurrent_stops, set_up, tear_down)
{
	scratch_write("held/app", "", 0600);
	passes("before", "app");
	passes("before", "addon");
	shell("ip addr add 10.0.0.7/24 dev eth0");
	passes("after", "app");
	passes("after", "addon");
	finds("10.0.0.7", "verify", "app");
	scratch_write("held/addon", "", 0600);
	finds("10.0.0.7", "verify", "addon");
}

TEST(malformed_lines)
{
	static const char *const mounts[] = {"", "1 2 3:4 / /a - ext4 /dev/x rw",
					     "1 2 34 / /a rw - ext4 /dev/x rw",
					     "1 2 3:4 / /a rw - x"};
	static const char *const records[] = {"", "0 0 0 1 1 1 /a", "9 0 0 1 1 1 /a /dev/x"};
	struct footprint_item item;

	EACH (line, mounts)
		assert_false(footprint_parse_mount(strdupa(*line), &item));
	EACH (line, records)
		assert_false(footprint_parse_record(strdupa(*line), &item));
}
