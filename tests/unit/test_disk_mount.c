/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests file systems on loop devices: mounting, unmounting while other processes use them, and
 * takeover from a dead node. Each test has a private mount namespace. Requires root.
 */
#include "disk/fs/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
/* With glibc before 2.36, this must follow <sys/mount.h>. */
#include <linux/fs.h>

#include "scsi_target.h"
#include "include/lvm.h"
#include "lib/util/ext4.h"
#include "tests/unit/loop_device.h"
#include "tests/unit/support.h"
#include "tests/unit/test.h"

struct fixture {
	char directory[64], device[64], mount_point[80], state_file[80], errmsg[MOUNT_ERRMSG_SIZE];
	struct mount_spec spec;
};

/* Runs a script in the test directory and stores the first line of its output in `ret`. */
static int run_script(const struct fixture *f, const char *script, char *ret, size_t size)
{
	char command[1024];
	FILE *out;

	snprintf(command, sizeof command, "cd %s && L=%s && M=%s && { %s\n}", f->directory,
		 f->device, f->mount_point, script);
	out = popen(command, "r");
	assert_non_null(out);
	if (ret && fgets(ret, (int)size, out))
		ret[strcspn(ret, "\n")] = '\0';
	return pclose(out);
}

#define must_run(f, script) assert_int_equal(run_script(f, script, NULL, 0), 0)

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	if (geteuid() != 0) {
		free(f);
		skip();
	}
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	strcpy(f->directory, "/var/tmp/hf-disk-XXXXXX");
	assert_non_null(mkdtemp(f->directory));
	snprintf(f->mount_point, sizeof f->mount_point, "%s/a/b", f->directory);
	snprintf(f->state_file, sizeof f->state_file, "%s/note", f->directory);
	assert_int_equal(
		run_script(
			f,
			"truncate -s 16M img; mkfs.ext4 -q -F -O mmp -E mmp_update_interval=1 img; "
			"$ATTACH img",
			f->device, sizeof f->device),
		0);
	f->spec =
		(struct mount_spec){.device = f->device,
				    .mount_point = f->mount_point,
				    .filesystem = "",
				    .options = "noatime",
				    .record_path = f->state_file,
				    .quorum = "",
				    .node = {.cluster = "", .name = "", .nodes = "", .fenced = ""},
				    .check = true};
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	if (!f)
		return 0;
	run_script(f, "umount -R $M 2>&-; losetup -d $L; rm -rf $PWD", NULL, 0);
	free(f);
	return 0;
}

#define start_mount(f) mount_start(&(f)->spec, (f)->errmsg)
#define stop_mount(f)  mount_stop(&(f)->spec, (f)->errmsg)
#define probe_mount(f) mount_check_health(&(f)->spec, true, (f)->errmsg)

TEST(mount_and_unmount_are_idempotent, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(probe_mount(f), MOUNT_GONE);
	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_string_equal(f->errmsg, "");
	assert_int_equal(start_mount(f), MOUNT_DONE); /* Starting again is not an error. */
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	must_run(f, "grep -q \"$M .*noatime\" /proc/mounts");
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_int_equal(probe_mount(f), MOUNT_GONE);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
}

/* A holder that no mount table shows, such as a detached file system, can still write (E13). */
TEST(busy_device_does_not_count_as_stopped, setup, teardown)
{
	struct fixture *f = *state;
	int fd = open(f->device, O_RDONLY | O_EXCL | O_CLOEXEC);

	assert_true(fd >= 0);
	f->spec.was_in_use = true;
	assert_int_equal(mount_probe(&f->spec, f->errmsg), MOUNT_IN_USE);
	assert_int_equal(stop_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "is still in use by others"));
	close(fd);
}

TEST(mount_of_a_user_is_not_taken_for_the_disk, setup, teardown)
{
	struct fixture *f = *state;

	if (access("/dev/fuse", W_OK) < 0)
		skip();
	must_run(f, "mkdir user && " MOUNT_AS_USER "$L user");
	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "umount -c $PWD/user");
}

TEST(busy_mount_of_a_user_does_not_prevent_the_stop, setup, teardown)
{
	struct fixture *f = *state;
	enum mount_result result;
	char path[100];
	int fd;

	if (access("/dev/fuse", W_OK) < 0)
		skip();
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "mkdir $M/user && " MOUNT_AS_USER "sshfs $M/user");
	snprintf(path, sizeof path, "%s/user", f->mount_point);
	fd = open(path, O_PATH | O_CLOEXEC);
	assert_true(fd >= 0);
	result = stop_mount(f);
	close(fd);
	assert_int_equal(result, MOUNT_DONE);
}

/* Starts the shell command `user` in the background and stores its PID in `pid`. */
static void start_user_process(const struct fixture *f, const char *user, char pid[static 16])
{
	char script[512];

	/* Wait until the shell has been replaced by sleep. */
	snprintf(script, sizeof script,
		 "( %s ) & until grep -q ^sleep /proc/$!/comm; do :; done; echo $!", user);
	assert_int_equal(run_script(f, script, pid, 16), 0);
}

/*
 * A stop kills processes that have their working directory, an open file or their executable on the
 * file system, or that have it mounted in another namespace, as containers do.
 */
TEST(stop_kills_processes_using_mount, setup, teardown)
{
	static const char *const users[] = {
		"cd $M && exec sleep 1000 >&- 2>&-",
		"exec sleep 1000 3>$M/file >&- 2>&-",
		"cp /bin/sleep $M/sleep && exec $M/sleep 1000 >&- 2>&-",
		"exec unshare -m --propagation private sleep 1000 >&- 2>&-",
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof users / sizeof *users; i++) {
		char pid[16] = "";

		assert_int_equal(start_mount(f), MOUNT_DONE);
		start_user_process(f, users[i], pid);
		assert_int_equal(stop_mount(f), MOUNT_DONE);
		assert_non_null(strstr(f->errmsg, "killed sleep ("));
		assert_non_null(strstr(f->errmsg, pid));
	}
}

TEST(file_that_is_named_like_the_device_is_not_taken_for_it, setup, teardown)
{
	struct fixture *f = *state;
	char bystander[16], user[16];

	assert_int_equal(start_mount(f), MOUNT_DONE);
	start_user_process(
		f,
		"d=$(printf 'a %02x:%02x b' 0x$(stat -Lc %t $L) 0x$(stat -Lc %T $L)); "
		"mkdir \"$d\" && cp /bin/sleep \"$d\" && exec \"$d/sleep\" 1000 >&- 2>&-",
		bystander);
	start_user_process(f, "cd $M && exec sleep 1000 >&- 2>&-", user);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_null(strstr(f->errmsg, bystander));
	assert_int_equal(kill((pid_t)strtol(bystander, NULL, 10), SIGKILL), 0);
}

#define PYTHON_USER(code)                                                     \
	"python3 -c \"import os, socket as S; s = S.socket(S.AF_UNIX); " code \
	"; s.set_inheritable(True); os.execlp('sleep', 'sleep', '1000')\" >&- 2>&-"

/* A bound socket keeps the mount busy, although its descriptor belongs to no file system. */
TEST(stop_kills_processes_with_a_socket_on_the_mount, setup, teardown)
{
	static const char *const users[] = {
		"exec " PYTHON_USER("s.bind('$M/a')"),
		"exec " PYTHON_USER("s = S.socket(S.AF_UNIX, S.SOCK_DGRAM); s.bind('$M/b')"),
		"exec " PYTHON_USER("os.chdir('$M'); s.bind('c'); os.unlink('c'); os.chdir('/')"),
		"exec unshare --net " PYTHON_USER("s.bind('$M/d')"),
		"exec " PYTHON_USER("s.bind('$M/e'); s.listen(); c = S.socket(S.AF_UNIX); "
				    "c.connect('$M/e'); s = s.accept()[0]"),
	};
	struct fixture *f = *state;
	char bystander[16];

	start_user_process(f, "exec " PYTHON_USER("s.bind('beside')"), bystander);
	EACH (user, users) {
		char pid[16] = "";

		assert_int_equal(start_mount(f), MOUNT_DONE);
		start_user_process(f, *user, pid);
		assert_int_equal(stop_mount(f), MOUNT_DONE);
		assert_non_null(strstr(f->errmsg, pid));
		assert_null(strstr(f->errmsg, bystander));
	}
	assert_int_equal(kill((pid_t)strtol(bystander, NULL, 10), SIGKILL), 0);
}

/* A client of a FIFO waits in open(2) once its server has stopped, and has no descriptor yet. */
TEST(stop_kills_processes_that_wait_for_a_fifo, setup, teardown)
{
	static const char *const scripts[][2] = {
		{"$M/fifo", ":"}, {"a/b/fifo", "rm $M/fifo"}, {"link", ":"}};
	struct fixture *f = *state;

	must_run(f, "ln -s $M/fifo link");
	EACH (row, scripts) {
		char script[200], pid[16] = "";

		assert_int_equal(start_mount(f), MOUNT_DONE);
		snprintf(script, sizeof script,
			 "rm -f $M/fifo; mkfifo $M/fifo; timeout 60 cat %s >/dev/null 2>&1 & "
			 "until p=$(pgrep -P $!) && grep -q 'fifo\\|partner' /proc/$p/wchan; "
			 "do :; done; %s; echo $p",
			 (*row)[0], (*row)[1]);
		assert_int_equal(run_script(f, script, pid, sizeof pid), 0);
		assert_int_equal(stop_mount(f), MOUNT_DONE);
		assert_non_null(strstr(f->errmsg, pid));
	}
}

/* Each subvolume has a device number of its own. */
TEST(stop_kills_processes_in_a_btrfs_subvolume, setup, teardown)
{
	static const char *const users[] = {
		"cd $M/sub && exec sleep 1000 >&- 2>&-",
		"exec unshare -m --propagation private sleep 1000 >&- 2>&-",
	};
	struct fixture *f = *state;
	char pid[16];

	if (run_script(f, "grep -qw btrfs /proc/filesystems && command -v btrfs >/dev/null", NULL,
		       0))
		skip();
	must_run(f, "truncate -s 128M img; losetup -c $L; mkfs.btrfs -q -f $L >/dev/null");
	EACH (user, users) {
		assert_int_equal(start_mount(f), MOUNT_DONE);
		must_run(f, "test -d $M/sub || btrfs -q subvolume create $M/sub");
		start_user_process(f, *user, pid);
		assert_int_equal(stop_mount(f), MOUNT_DONE);
		assert_non_null(strstr(f->errmsg, pid));
	}
}

TEST(failed_stop_names_a_loop_device_or_a_swap_file, setup, teardown)
{
	struct fixture *f = *state;
	char loop[64], release[100];
	enum mount_result result;

	f->spec.urgent = true;
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "umask 077; head -c 1M /dev/zero >$M/file; mkswap -q $M/file");
	assert_int_equal(run_script(f, "$ATTACH $M/file", loop, sizeof loop), 0);
	result = stop_mount(f);
	snprintf(release, sizeof release, "losetup -d %s", loop);
	must_run(f, release);
	assert_int_equal(result, MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, loop));

	if (run_script(f, "swapon $M/file", NULL, 0) != 0)
		skip();
	result = stop_mount(f);
	must_run(f, "swapoff $M/file");
	assert_int_equal(result, MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "swap file file"));
}

enum hideout { IN_CHROOT, THREAD_IN_NAMESPACE, THREAD_WITH_OWN_FILES, MAIN_THREAD_EXITED };

static struct {
	const struct fixture *fixture;
	enum hideout hideout;
	int ready[2];
} holder;

static void *hold_file_system(void *)
{
	static const int unshared[] = {CLONE_NEWNS, CLONE_NEWNS, CLONE_FILES, 0};
	const struct fixture *f = holder.fixture;

	if (unshare(unshared[holder.hideout]) < 0 || chdir(f->directory) < 0 ||
	    (holder.hideout == IN_CHROOT && (mkdir("jail", 0700) < 0 || chroot("jail") < 0)) ||
	    (holder.hideout >= THREAD_WITH_OWN_FILES && open(f->mount_point, O_RDONLY) < 0) ||
	    write(holder.ready[1], "", 1) < 0)
		_exit(1);
	sleep(60);
	_exit(0);
}

static pid_t start_holder(const struct fixture *f, enum hideout hideout)
{
	pthread_t thread;
	pid_t pid;
	char byte;

	holder.fixture = f;
	holder.hideout = hideout;
	assert_int_equal(pipe(holder.ready), 0);
	pid = fork();
	if (pid == 0) {
		if (hideout == IN_CHROOT || pthread_create(&thread, NULL, hold_file_system, NULL))
			hold_file_system(NULL);
		if (hideout == MAIN_THREAD_EXITED)
			syscall(SYS_exit, 0);
		pthread_join(thread, NULL);
	}
	close(holder.ready[1]);
	assert_int_equal(read(holder.ready[0], &byte, 1), 1);
	close(holder.ready[0]);
	return pid;
}

/* Ends the child, and checks that nothing else has ended it before. */
static void check_survived(pid_t child)
{
	int status;

	assert_int_equal(kill(child, SIGUSR1), 0);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(WTERMSIG(status), SIGUSR1);
}

/* /proc/PID shows neither the mounts outside a chroot, nor what only another thread holds. */
static void check_holder_is_killed(struct fixture *f, enum hideout hideout)
{
	pid_t bystander = start_holder(f, THREAD_IN_NAMESPACE), pid; /* it predates the mount */
	char name[16];
	int status;

	assert_int_equal(start_mount(f), MOUNT_DONE);
	pid = start_holder(f, hideout);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	snprintf(name, sizeof name, "(%d)", (int)pid);
	assert_non_null(strstr(f->errmsg, name));
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(WTERMSIG(status), SIGTERM);
	check_survived(bystander);
}

TEST(stop_kills_holder_in_chroot, setup, teardown)
{
	check_holder_is_killed(*state, IN_CHROOT);
}

TEST(stop_kills_thread_in_own_namespace, setup, teardown)
{
	check_holder_is_killed(*state, THREAD_IN_NAMESPACE);
}

TEST(stop_kills_thread_with_own_files, setup, teardown)
{
	check_holder_is_killed(*state, THREAD_WITH_OWN_FILES);
}

TEST(stop_kills_holder_without_main_thread, setup, teardown)
{
	check_holder_is_killed(*state, MAIN_THREAD_EXITED);
}

/*
 * Another file system is bind-mounted inside the resource's file system, like /dev in a chroot. A
 * stop must not kill the processes that use the other file system.
 */
TEST(users_of_bind_mount_are_spared, setup, teardown)
{
	struct fixture *f = *state;
	char pid[2][16], script[80];

	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "mkdir other $M/in && mount -t tmpfs other other && mount --bind other $M/in");
	start_user_process(f, "cd other && exec sleep 1000 >&- 2>&-", pid[0]);
	start_user_process(f, "cd $M/in && exec sleep 1000 >&- 2>&-", pid[1]);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_string_equal(f->errmsg, "");
	snprintf(script, sizeof script, "kill %s %s && umount -l other", pid[0], pid[1]);
	must_run(f, script);
}

/* Starts a process that keeps the file system busy until it has run `act` during a stop. */
static pid_t run_during_stop(const struct fixture *f, long (*act)(const struct fixture *f))
{
	int fd = open(f->mount_point, O_RDONLY | O_CLOEXEC), number;
	sigset_t term, before;
	pid_t pid;

	assert_true(fd >= 0);
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, &before);
	pid = fork();
	if (pid == 0) {
		alarm(60);
		if (sigwait(&term, &number) == 0 && act(f) == 0 && close(fd) == 0)
			pause();
		_exit(1);
	}
	sigprocmask(SIG_SETMASK, &before, NULL);
	close(fd);
	return pid;
}

static long mount_again(const struct fixture *f)
{
	return mount(f->device, f->mount_point, "ext4", 0, NULL);
}

/*
 * Every process of the host sees a new mount, and so does every service with a namespace of its
 * own. They must not be taken for containers that hold the device.
 */
TEST(mount_during_stop_is_removed_without_killing_bystanders, setup, teardown)
{
	struct fixture *f = *state;
	char service[16], script[80];
	pid_t administrator;

	must_run(f, "mount --bind . . && mount --make-shared $PWD");
	start_user_process(f, "exec unshare -m --propagation slave sleep 60 >&- 2>&-", service);
	assert_int_equal(start_mount(f), MOUNT_DONE);
	administrator = run_during_stop(f, mount_again);
	must_run(f, "umount -l $M");
	enum mount_result result = stop_mount(f);

	check_survived(administrator);
	snprintf(script, sizeof script, "grep -q sleep /proc/%s/cmdline && kill %s", service,
		 service);
	must_run(f, script);
	assert_int_equal(result, MOUNT_DONE);
	must_run(f, "! grep -q $M /proc/mounts && umount -l $PWD");
}

/* The open descriptor makes the bind mount busy from the moment that it appears. */
static long cover_with_bind_mount(const struct fixture *f)
{
	long tree =
		chdir(f->directory) ?: syscall(SYS_open_tree, AT_FDCWD, "other", OPEN_TREE_CLONE);

	return syscall(SYS_move_mount, tree, "", AT_FDCWD, f->mount_point, MOVE_MOUNT_F_EMPTY_PATH);
}

/* The other file system could be the root file system, which every process uses. */
TEST(users_of_bind_mount_made_during_stop_are_spared, setup, teardown)
{
	struct fixture *f = *state;
	pid_t administrator;

	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "mkdir other && mount -t tmpfs other other");
	administrator = run_during_stop(f, cover_with_bind_mount);
	enum mount_result result = stop_mount(f);

	check_survived(administrator);
	assert_int_equal(result, MOUNT_DONE);
	must_run(f, "! grep -q $M /proc/mounts && umount other");
}

static long replace_directory_with_link(const struct fixture *f)
{
	return chdir(f->directory) || rename("a/b/dir", "a/b/old") ||
	       symlink(f->directory, "a/b/dir");
}

/* The owner of a directory above a mount must not be able to choose what root unmounts. */
TEST(link_made_during_stop_is_not_followed, setup, teardown)
{
	struct fixture *f = *state, inner = *f;
	pid_t attacker;

	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "mkdir -p in $M/dir/in && mount -t tmpfs a in && mount -t tmpfs b $M/dir/in");
	snprintf(inner.mount_point, sizeof inner.mount_point, "%s/a/b/dir/in", f->directory);
	attacker = run_during_stop(&inner, replace_directory_with_link);
	enum mount_result result = stop_mount(f);

	check_survived(attacker);
	must_run(f, "mountpoint -q in && umount in");
	assert_int_equal(result, MOUNT_DONE);
}

/*
 * A mounted file system can still be probed and stopped after its device symlink has disappeared.
 * udev removes the symlinks when a path to the disk fails, even while the file system is being
 * written to.
 */
TEST(device_symlink_may_disappear, setup, teardown)
{
	struct fixture *f = *state;
	char link[80];

	must_run(f, "ln -s $L link");
	snprintf(link, sizeof link, "%s/link", f->directory);
	f->spec.device = link;
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "rm link");
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	/* Probe without a state file, as the periodic check of an online resource does. */
	f->spec.record_path = "";
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	f->spec.record_path = f->state_file;
	assert_int_equal(mount_probe(&f->spec, f->errmsg), MOUNT_DONE);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "! grep -q $PWD /proc/mounts");
	assert_int_equal(mount_probe(&f->spec, f->errmsg), MOUNT_GONE);

	/* A file system that Holdfast did not mount there is left alone. */
	must_run(f, "mount -t tmpfs tmpfs $M");
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "umount $M");
}

TEST(unsafe_mounts_are_rejected, setup, teardown)
{
	struct fixture *f = *state;
	struct mount_spec none = f->spec, other = f->spec;

	none.device = "UUID=00000000-0000-0000-0000-000000000001";
	assert_int_equal(mount_start(&none, f->errmsg), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "there is no device UUID="));
	assert_int_equal(start_mount(f), MOUNT_DONE);
	other.mount_point = "/mnt";
	assert_int_equal(mount_start(&other, f->errmsg), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "already mounted on /var/tmp/hf-disk-"));
	assert_int_equal(mount_check_health(&other, false, f->errmsg), MOUNT_GONE);
	assert_int_equal(mount_probe(&other, f->errmsg), MOUNT_DONE);
	/*
	 * Without a state file, Holdfast assumes that another program has mounted the file system.
	 */
	other.record_path = "";
	assert_int_equal(mount_stop(&other, f->errmsg), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "but not by Holdfast"));
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "blockdev --setro $L");
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "write-protected"));
	must_run(f, "blockdev --setrw $L");

	must_run(f, "mount -t tmpfs tmpfs $M");
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_string_equal(f->errmsg, "tmpfs is already mounted on the mount point");
	assert_int_equal(stop_mount(f), MOUNT_DONE); /* Leaves the foreign tmpfs alone. */
	must_run(f, "umount $M && wipefs -aq $L");
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "has no file system"));
}

/*
 * A stop also unmounts the file systems that are mounted inside the resource's file system or on
 * top of it.
 */
TEST(stop_removes_nested_mounts, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "mkdir $M/in && mount -t tmpfs in $M/in && mount -t tmpfs over $M");
	assert_int_equal(probe_mount(f), MOUNT_GONE);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_int_equal(start_mount(f), MOUNT_DONE);
	/* The stop must succeed even if udev has removed the device's symlink. */
	f->spec.device = "UUID=00000000-0000-0000-0000-000000000001";
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "! grep -q $PWD /proc/mounts");

	f->spec.device = f->device;
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "mount -t tmpfs over a");
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "umount a && ! grep -q $PWD /proc/mounts");
	assert_int_equal(stop_mount(f), MOUNT_DONE);
}

/*
 * A disk error is detected from its effects: ext4 remounts itself read-only and records that it
 * needs a check.
 */
TEST(filesystem_errors_are_detected, setup, teardown)
{
	struct fixture *f = *state;
	char path[512];

	assert_false(ext_needs_fsck(f->device));
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "mount -o remount,ro $M");
	assert_int_equal(probe_mount(f), MOUNT_GONE);
	assert_non_null(strstr(f->errmsg, "read-only"));
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "tune2fs -O ^mmp $L >&- && debugfs -w -R 'ssv state 3' $L 2>&-");
	assert_true(ext_needs_fsck(f->device));
	/* Exit status 4 means that fsck has left errors uncorrected. */
	must_run(f, "printf '#!/bin/sh\\nexit 4\\n' >fsck.ext4; chmod +x fsck.ext4");
	snprintf(path, sizeof path, "%s:%s", f->directory, getenv("PATH"));
	assert_int_equal(setenv("PATH", path, 1), 0);
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "needs a manual check"));
	must_run(f, "rm fsck.ext4");
	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_false(ext_needs_fsck(f->device));
	must_run(f, "mount -o remount,errors=remount-ro $M && "
		    "echo test >/sys/fs/ext4/${L##*/}/trigger_fs_error");
	assert_int_equal(probe_mount(f), MOUNT_GONE);
}

/* The invalid option makes the mount fail before the kernel waits for the previous owner. */
static void check_start_keeps_mmp(struct fixture *f, const char *device)
{
	struct mount_spec spec = f->spec;

	spec.device = device;
	spec.options = "no-such-option";
	spec.check = false;
	assert_int_equal(mount_start(&spec, f->errmsg), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "cannot mount it"));
	assert_int_equal(unlink(spec.record_path), 0);
	assert_int_equal(ext_clear_mmp_if_safe(device, ""), -EBUSY);
}

/*
 * Uses the disk image of a node that lost power. The wait for ext4's multi-mount protection is
 * skipped only if the node that last mounted the file system is confirmed to be off.
 */
TEST(mmp_released_only_for_dead_node, setup, teardown)
{
	struct fixture *f = *state;
	char host[80] = "", off[200], dead[64] = "";

	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_int_equal(run_script(f, "sync; cp img dead; $ATTACH dead", dead, sizeof dead), 0);
	assert_int_equal(run_script(f, "uname -n", host, sizeof host), 0);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	/* The file system was unmounted cleanly. */
	assert_int_equal(ext_clear_mmp_if_safe(f->device, ""), 0);
	assert_int_equal(ext_clear_mmp_if_safe(dead, ""), -EBUSY);
	check_start_keeps_mmp(f, dead);
	snprintf(off, sizeof off, "%s1,x%s", host, host);
	assert_int_equal(ext_clear_mmp_if_safe(dead, off), -EBUSY);
	snprintf(off, sizeof off, "another,%s", host);
	assert_int_equal(start_mount(f), MOUNT_DONE);
	/* The node was confirmed off, but has since mounted the file system again. */
	assert_int_equal(ext_clear_mmp_if_safe(f->device, off), -EBUSY);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "cp dead dead2");
	assert_int_equal(ext_clear_mmp_if_safe(dead, off), 0);
	/* The protection block is now marked as released. */
	assert_int_equal(ext_clear_mmp_if_safe(dead, ""), 0);
	must_run(f, "cat dead2 >dead");
	/* NULL means that no other node can write to the disk. */
	assert_int_equal(ext_clear_mmp_if_safe(dead, NULL), 0);
	snprintf(off, sizeof off, "losetup -d %s", dead);
	must_run(f, off);
}

/*
 * The disk's SCSI reservation decides which node may write. When a node detects that it has lost
 * the reservation, it kills the processes that use the file system. It does not take the
 * reservation back.
 */
TEST(lost_reservation_is_not_retaken, setup, teardown)
{
	struct fixture *f = *state;
	const uint64_t other = scsi_pr_make_key("c", "n2", 8);
	struct mount_spec *v = &f->spec;
	char pid[16];

	target_reset();
	v->node = (struct scsi_pr_node){
		.cluster = "c", .name = "n1", .nodes = "n1,n2", .fenced = "", .epoch = 7};
	assert_int_equal(mount_test_reservation(v, false, f->errmsg), MOUNT_DONE);
	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_int_equal(target.key[0], scsi_pr_make_key("c", "n1", 7));
	assert_int_equal(target.holder, 0);
	/* A probe reads the cluster and node names from the state file. */
	v->node.cluster = v->node.name = "";
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	start_user_process(f, "trap '' TERM; cd $M && exec sleep 1000 >&- 2>&-", pid);

	target.key[0] = 0;
	target.key[1] = other;
	target.holder = 1;
	assert_int_equal(probe_mount(f), MOUNT_GONE);
	assert_string_equal(f->errmsg, "n2 has taken the disk");
	v->node.cluster = "c";
	v->node.name = "n1";
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_non_null(strstr(f->errmsg, "killed sleep ("));
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_string_equal(f->errmsg, "n2 has taken the disk");
	assert_int_equal(target.key[1], other);
	assert_int_equal(target.holder, 1);

	v->node.epoch = 9;
	v->quorum = f->device;
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "cannot reserve loop"));
	assert_non_null(strstr(f->errmsg, "because it also holds the quorum disk"));
	assert_int_equal(target.holder, 1);
	v->quorum = "/dev/null";
	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_int_equal(target.holder, 0);

	/*
	 * The reservation is lost again. The next start must first clean up the old mount, and
	 * fails if it cannot.
	 */
	target.key[0] = 0;
	target.key[1] = other;
	target.holder = 1;
	must_run(f, "truncate -s 1M $M/inner && $ATTACH $M/inner >inner.device");
	assert_int_equal(stop_mount(f), MOUNT_FAILED);
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "is still in use on this node"));
	assert_int_equal(target.key[1], other);
	must_run(f, "losetup -d $(cat inner.device)");
	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_int_equal(target.holder, 0);
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_int_equal(target.key[0], 0);
}

/* A parked group continues only with a reservation of this node that persists (L43). */
TEST(parked_mount_needs_persistent_reservation, setup, teardown)
{
	struct fixture *f = *state;
	struct mount_spec *v = &f->spec;

	target_reset();
	assert_int_equal(mount_check_held(v, f->errmsg), MOUNT_GONE);
	assert_int_equal(mount_start(v, f->errmsg), MOUNT_DONE);
	assert_int_equal(mount_check_held(v, f->errmsg), MOUNT_FAILED);
	assert_int_equal(mount_stop(v, f->errmsg), MOUNT_DONE);

	v->node = (struct scsi_pr_node){"c", "n1", 1, "n1,n2", ""};
	assert_int_equal(mount_start(v, f->errmsg), MOUNT_DONE);
	assert_int_equal(mount_check_held(v, f->errmsg), MOUNT_DONE);
	assert_int_equal(mount_flush(v, f->errmsg), MOUNT_DONE);
	target.persists = false;
	assert_int_equal(mount_check_held(v, f->errmsg), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "APTPL"));
	target.persists = true;
	target.key[1] = scsi_pr_make_key("c", "n2", 2);
	target.holder = 1;
	assert_int_equal(mount_check_held(v, f->errmsg), MOUNT_GONE);
	assert_string_equal(f->errmsg, "n2 has taken the disk");
	assert_int_equal(mount_stop(v, f->errmsg), MOUNT_DONE);
}

/*
 * A stop keeps the reservation while the previous owner is unreachable and not confirmed off,
 * because that node may still have writes queued (E8).
 */
TEST(reservation_kept_if_owner_unconfirmed, setup, teardown)
{
	struct fixture *f = *state;

	target_reset();
	f->spec.node = (struct scsi_pr_node){
		.cluster = "c", .name = "n1", .nodes = "n1,n2", .fenced = "", .epoch = 7};
	assert_int_equal(start_mount(f), MOUNT_DONE);
	f->spec.unconfirmed = "n2";
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_string_equal(f->errmsg, "the disk stays reserved, because n2 may still write to it");
	assert_int_equal(target.key[0], scsi_pr_make_key("c", "n1", 7));
	assert_int_equal(target.holder, 0);
	f->spec.unconfirmed = "";
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_int_equal(target.key[0], 0);
}

/* The daemon restores multipath queueing once the layers below the disk have stopped too (E15). */
TEST(stop_leaves_queueing_off, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "echo dm-9999 >note:queueing");
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	must_run(f, "test -s note:queueing && grep -q \"^${L##*/} \" note:disks");
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "test ! -s note:queueing");
}

/* After `umount -l` the file system is in no mount table, but its users can still write to it. */
TEST(stop_kills_users_after_lazy_unmount, setup, teardown)
{
	struct fixture *f = *state;
	char pid[16];

	assert_int_equal(start_mount(f), MOUNT_DONE);
	start_user_process(f, "exec sleep 1000 3>$M/file >&- 2>&-", pid);
	must_run(f, "umount -l $M");
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_non_null(strstr(f->errmsg, "killed sleep ("));
}

/* tests/lab/test_vm_journal.py covers the kernels whose mount options do not show the abort. */
TEST(ext4_has_aborted_only_if_it_rejects_changes, setup, teardown)
{
	static const char record_error[] =
		"cd /sys/fs/ext4/${L##*/}; echo test >trigger_fs_error; "
		"until grep -q '[1-9]' errors_count; do sleep 0.01; done";
	struct fixture *f = *state;
	bool has_aborted;

	if (access("/sys/fs/ext4", W_OK) < 0)
		skip();
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "fsfreeze --freeze $M");
	has_aborted = ext4_has_aborted(f->mount_point);
	must_run(f, "fsfreeze --unfreeze $M");
	assert_false(has_aborted);

	must_run(f, "mount -o remount,errors=continue $M");
	must_run(f, record_error);
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	must_run(f, "mount -o remount,ro $M");
	assert_false(ext4_has_aborted(f->mount_point));

	must_run(f, "mount -o remount,rw,errors=remount-ro $M");
	must_run(f, record_error);
	assert_true(ext4_has_aborted(f->mount_point) || run_script(f, "[ ! -w $M ]", NULL, 0) == 0);
	assert_int_equal(probe_mount(f), MOUNT_GONE);
}

/* Failed I/O shuts XFS down (rule E14), and stat(2) then fails for each of its files. */
TEST(xfs_shutdown, setup, teardown)
{
	struct fixture *f = *state;
	char pid[16];

	if (run_script(f, "grep -qw xfs /proc/filesystems && command -v mkfs.xfs >/dev/null", NULL,
		       0))
		skip();
	must_run(f, "truncate -s 320M img; losetup -c $L; mkfs.xfs -q -f $L");
	assert_int_equal(start_mount(f), MOUNT_DONE);
	start_user_process(f, "exec sleep 1000 3>$M/file >&- 2>&-", pid);
	must_run(f, "xfs_io -x -c shutdown $M");
	assert_int_equal(mount_check_health(&f->spec, false, f->errmsg), MOUNT_GONE);
	assert_non_null(strstr(f->errmsg, "has shut down"));
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_non_null(strstr(f->errmsg, "killed sleep ("));

	/* A start does not reuse a mount that has been shut down. */
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "xfs_io -x -c shutdown $M");
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "touch $M/file");
}

/*
 * A btrfs file system on several devices is rejected, because Holdfast would not reserve all of the
 * devices.
 */
TEST(multi_device_btrfs_is_rejected, setup, teardown)
{
	struct fixture *f = *state;

	assert_false(btrfs_is_multi_device(f->device));
	must_run(f,
		 "wipefs -aq $L; printf _BHRfS_M | dd of=img bs=1 seek=65600 conv=notrunc "
		 "status=none; printf '\\2' | dd of=img bs=1 seek=65672 conv=notrunc status=none");
	assert_true(btrfs_is_multi_device(f->device));
	f->spec.node = (struct scsi_pr_node){
		.cluster = "c", .name = "n1", .nodes = "n1", .fenced = "", .epoch = 7};
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "multi-device btrfs"));
}

/*
 * A state file from an earlier boot is not accepted as proof that Holdfast has mounted the file
 * system.
 */
TEST(state_file_of_old_boot_is_ignored, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(start_mount(f), MOUNT_DONE);
	f->spec.mount_point = "/mnt";
	must_run(f, "sed -i 1s/.*/another-boot/ note");
	assert_int_equal(stop_mount(f), MOUNT_FAILED);
	assert_non_null(strstr(f->errmsg, "but not by Holdfast"));
}

/*
 * A volume group is reserved before it is activated. The SCSI reservations are placed on the disks
 * that underlie a device.
 */
TEST(reservation_finds_backing_disks, setup, teardown)
{
	struct fixture *f = *state;
	struct disk_list disks = {0}, group = {0};
	char path[512];

	assert_int_equal(disk_list_add_backing(&disks, f->device, f->errmsg), 0);
	assert_int_equal(disks.n, 1);
	assert_string_equal(disks.name[0], f->device + strlen("/dev/"));
	assert_true(disk_list_add_backing(&disks, f->directory, f->errmsg) < 0);
	assert_non_null(strstr(f->errmsg, " is not a disk"));

	must_run(f,
		 "{ echo '#!/bin/sh'; echo \"echo \\$4 \\$5 >>$PWD/asked; echo '  '$L\"; } >vgs && "
		 "chmod +x vgs");
	snprintf(path, sizeof path, "%s:%s", f->directory, getenv("PATH"));
	assert_int_equal(setenv("PATH", path, 1), 0);
	assert_int_equal(disk_list_add_volume_group(&group, "/dev/my-vg/data", f->errmsg), 0);
	assert_int_equal(disk_list_add_volume_group(&group, "/dev/mapper/my--vg-da--ta", f->errmsg),
			 0);
	assert_int_equal(group.n, 1);
	assert_string_equal(group.name[0], disks.name[0]);
	must_run(f, "test \"$(cat asked)\" = \"$(printf 'my-vg --config\\nmy-vg --config')\"");
}

/* The administrator's LVM filter is preserved. The input is in the format of lvmconfig 2.03.16. */
TEST(admin_lvm_filter_is_preserved, setup, teardown)
{
	static const struct {
		const char *set, *begin, *end;
	} rows[] = {
		{"", "devices{filter=", "holdfast/|\"]}"},
		{"global_filter=[\"r|x|\"]", "devices{filter=", "holdfast/|\"]}"},
		{"filter=[\"r|x|\"]", "devices{global_filter=", "holdfast/|\"]}"},
		{"filter=[\"a|x|\",\"r|.*|\"]\nglobal_filter=\"r|y|\"",
		 "devices{filter=", "holdfast/|\",\"a|x|\",\"r|.*|\"]}"},
	};
	struct fixture *f = *state;
	char path[512], filter[LVM_FILTER_SIZE];

	must_run(
		f,
		"printf '#!/bin/sh\\necho \"$FILTERS\"; exit 5\\n' >lvmconfig; chmod +x lvmconfig");
	snprintf(path, sizeof path, "%s:%s", f->directory, getenv("PATH"));
	assert_int_equal(setenv("PATH", path, 1), 0);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		assert_int_equal(setenv("FILTERS", rows[i].set, 1), 0);
		lvm_build_filter_config(LVM_HIDE_OURS, filter);
		assert_memory_equal(filter, rows[i].begin, strlen(rows[i].begin));
		assert_string_equal(filter + strlen(filter) - strlen(rows[i].end), rows[i].end);
	}
}

/*
 * A logical volume appears when it is activated. Scripts imitate LVM, which this machine may lack.
 */
TEST(logical_volume_activation, setup, teardown)
{
	struct fixture *f = *state;
	char path[512], volume[80];

	must_run(f,
		 "echo 'case $1 in -ay) ln -s '$L' $2;; *) test ! -e $2.lost && rm -f $2;; esac' "
		 ">lv");
	must_run(f, "echo 'echo $4 >>$2.hidden; test \"$4\" -a -e $2.on-volume && exit 5' >first");
	must_run(f, "{ echo '#!/bin/sh'; cat first lv; } >lvchange");
	must_run(f,
		 "printf '#!/bin/sh\\nrm %s/volume\\n' $PWD >dmsetup; chmod +x lvchange dmsetup");
	snprintf(path, sizeof path, "%s:%s", f->directory, getenv("PATH"));
	assert_int_equal(setenv("PATH", path, 1), 0);
	snprintf(volume, sizeof volume, "%s/volume", f->directory);
	f->spec.device = volume;
	assert_int_equal(start_mount(f), MOUNT_FAILED);
	f->spec.lvm = true;
	assert_int_equal(start_mount(f), MOUNT_DONE);
	assert_int_equal(probe_mount(f), MOUNT_DONE);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_int_equal(access(volume, F_OK), -1);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	/*
	 * LVM must not scan replicated volumes, unless the volume group is stored on a replicated
	 * volume (U9c).
	 */
	must_run(f, "test -s volume.hidden && ! grep -v /dev/drbd volume.hidden");
	must_run(f, "touch volume.on-volume");
	assert_int_equal(start_mount(f), MOUNT_DONE);
	must_run(f, "touch volume.lost"); /* The disk is lost, so LVM no longer knows the volume. */
	must_run(f, "cp -p dmsetup working; printf '#!/bin/sh\\nexit 1\\n' >dmsetup");
	assert_int_equal(stop_mount(f), MOUNT_FAILED);
	assert_string_equal(f->errmsg, "cannot deactivate the logical volume");
	must_run(f, "mv working dmsetup");
	assert_int_equal(stop_mount(f), MOUNT_DONE);
	assert_int_equal(access(volume, F_OK), -1);
	assert_int_equal(stop_mount(f), MOUNT_DONE);
}
