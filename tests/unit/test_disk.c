/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* File systems on loop devices: mounted, used by others, unmounted; taken over from a node that has
 * died. Each test has mounts of its own (root). */
#include "disk/mount.h"

#include <errno.h>
#include <sched.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>

#include "scsi_target.h"
#include "include/lvm.h"
#include "tests/unit/loop_device.h"
#include "tests/unit/test.h"

struct fixture {
	char folder[64], device[64], mount_point[80], note[80], why[MOUNT_WHY_SIZE];
	struct mount wanted;
};

/* Runs a script in the folder; its output's first line goes to `ret`. */
static int shell(const struct fixture *f, const char *script, char *ret, size_t size)
{
	char whole[1024];
	FILE *out;

	snprintf(whole, sizeof whole, "cd %s && L=%s && M=%s && { %s\n}", f->folder, f->device,
		 f->mount_point, script);
	out = popen(whole, "r");
	assert_non_null(out);
	if (ret && fgets(ret, (int)size, out))
		ret[strcspn(ret, "\n")] = '\0';
	return pclose(out);
}

#define do_(f, script) assert_int_equal(shell(f, script, NULL, 0), 0)

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	if (geteuid() != 0) {
		free(f);
		skip();
	}
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	strcpy(f->folder, "/var/tmp/hf-disk-XXXXXX");
	assert_non_null(mkdtemp(f->folder));
	snprintf(f->mount_point, sizeof f->mount_point, "%s/a/b", f->folder);
	snprintf(f->note, sizeof f->note, "%s/note", f->folder);
	assert_int_equal(
		shell(f,
		      "truncate -s 16M img; mkfs.ext4 -q -F -O mmp -E mmp_update_interval=1 img; "
		      "$ATTACH img",
		      f->device, sizeof f->device),
		0);
	f->wanted = (struct mount){.device = f->device,
				   .mount_point = f->mount_point,
				   .filesystem = "",
				   .options = "noatime",
				   .note = f->note,
				   .quorum = "",
				   .node = {.cluster = "", .name = "", .nodes = "", .off = ""},
				   .check = true};
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	if (!f)
		return 0;
	shell(f, "umount -R $M 2>&-; losetup -d $L; rm -rf $PWD", NULL, 0);
	free(f);
	return 0;
}

#define start(f) mount_start(&(f)->wanted, (f)->why)
#define stop(f)	 mount_stop(&(f)->wanted, (f)->why)
#define look(f)	 mount_look(&(f)->wanted, true, (f)->why)

TEST(mount, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(look(f), MOUNT_GONE);
	assert_int_equal(start(f), MOUNT_DONE);
	assert_string_equal(f->why, "");
	assert_int_equal(start(f), MOUNT_DONE); /* what is so already is no error */
	assert_int_equal(look(f), MOUNT_DONE);
	do_(f, "grep -q \"$M .*noatime\" /proc/mounts");
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_int_equal(look(f), MOUNT_GONE);
	assert_int_equal(stop(f), MOUNT_DONE);
}

/* A process that was started by a script. */
static void run_user(const struct fixture *f, const char *user, char pid[static 16])
{
	char script[160];

	/* sleep is there when it has been executed: then its shell is gone */
	snprintf(script, sizeof script,
		 "( %s ) & until grep -q ^sleep /proc/$!/comm; do :; done; echo $!", user);
	assert_int_equal(shell(f, script, pid, 16), 0);
}

/* Processes that use it, that are in it, or have it mounted as containers do. */
TEST(users, setup, teardown)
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

		assert_int_equal(start(f), MOUNT_DONE);
		run_user(f, users[i], pid);
		assert_int_equal(stop(f), MOUNT_DONE);
		assert_non_null(strstr(f->why, "ended sleep ("));
		assert_non_null(strstr(f->why, pid));
	}
}

/* Another file system is lent to it, as /dev is to a chroot: its users are no users of ours. */
TEST(lent, setup, teardown)
{
	struct fixture *f = *state;
	char pid[2][16], script[80];

	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "mkdir other $M/in && mount -t tmpfs other other && mount --bind other $M/in");
	run_user(f, "cd other && exec sleep 1000 >&- 2>&-", pid[0]);
	run_user(f, "cd $M/in && exec sleep 1000 >&- 2>&-", pid[1]);
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_string_equal(f->why, "");
	snprintf(script, sizeof script, "kill %s %s && umount -l other", pid[0], pid[1]);
	do_(f, script);
}

/* When a path to the disk fails udev takes its links away, and the file system is written to. */
TEST(link, setup, teardown)
{
	struct fixture *f = *state;
	char link[80];

	do_(f, "ln -s $L link");
	snprintf(link, sizeof link, "%s/link", f->folder);
	f->wanted.device = link;
	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "rm link");
	assert_int_equal(look(f), MOUNT_DONE);
	f->wanted.note = ""; /* as while it is online */
	assert_int_equal(look(f), MOUNT_DONE);
	f->wanted.note = f->note;
	assert_int_equal(mount_find(&f->wanted, f->why), MOUNT_DONE);
	assert_int_equal(stop(f), MOUNT_DONE);
	do_(f, "! grep -q $PWD /proc/mounts");
	assert_int_equal(mount_find(&f->wanted, f->why), MOUNT_GONE);

	/* what is mounted there without us is not ours */
	do_(f, "mount -t tmpfs tmpfs $M");
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_int_equal(stop(f), MOUNT_DONE);
	do_(f, "umount $M");
}

TEST(refused, setup, teardown)
{
	struct fixture *f = *state;
	struct mount none = f->wanted, other = f->wanted;

	none.device = "UUID=00000000-0000-0000-0000-000000000001";
	assert_int_equal(mount_start(&none, f->why), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "there is no device UUID="));
	assert_int_equal(start(f), MOUNT_DONE);
	other.mount_point = "/mnt";
	assert_int_equal(mount_start(&other, f->why), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "already mounted on /var/tmp/hf-disk-"));
	assert_int_equal(mount_look(&other, false, f->why), MOUNT_GONE);
	assert_int_equal(mount_find(&other, f->why), MOUNT_DONE);
	other.note = ""; /* as if it were another one's */
	assert_int_equal(mount_stop(&other, f->why), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "but not by Holdfast"));
	assert_int_equal(look(f), MOUNT_DONE);
	assert_int_equal(stop(f), MOUNT_DONE);
	do_(f, "blockdev --setro $L");
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "write-protected"));
	do_(f, "blockdev --setrw $L");

	do_(f, "mount -t tmpfs tmpfs $M");
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_string_equal(f->why, "tmpfs is already mounted on it");
	assert_int_equal(stop(f), MOUNT_DONE); /* which is not ours */
	do_(f, "umount $M && wipefs -aq $L");
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "has no file system"));
}

/* Mounted within it, and over it. */
TEST(nested, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "mkdir $M/in && mount -t tmpfs in $M/in && mount -t tmpfs over $M");
	assert_int_equal(look(f), MOUNT_GONE);
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_int_equal(start(f), MOUNT_DONE);
	f->wanted.device = "UUID=00000000-0000-0000-0000-000000000001"; /* which udev has removed */
	assert_int_equal(stop(f), MOUNT_DONE);
	do_(f, "! grep -q $PWD /proc/mounts");

	f->wanted.device = f->device;
	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "mount -t tmpfs over a");
	assert_int_equal(stop(f), MOUNT_DONE);
	do_(f, "umount a && ! grep -q $PWD /proc/mounts");
	assert_int_equal(stop(f), MOUNT_DONE);
}

/* ext4 makes itself read-only when the disk errs, and remembers that it must be checked. */
TEST(errors, setup, teardown)
{
	struct fixture *f = *state;

	assert_false(ext_needs_check(f->device));
	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "mount -o remount,ro $M");
	assert_int_equal(look(f), MOUNT_GONE);
	assert_non_null(strstr(f->why, "read-only"));
	assert_int_equal(stop(f), MOUNT_DONE);
	do_(f, "tune2fs -O ^mmp $L >&- && debugfs -w -R 'ssv state 3' $L 2>&-");
	assert_true(ext_needs_check(f->device));
	assert_int_equal(start(f), MOUNT_DONE);
	assert_false(ext_needs_check(f->device));
	do_(f, "mount -o remount,errors=remount-ro $M && "
	       "echo test >/sys/fs/ext4/${L##*/}/trigger_fs_error");
	assert_int_equal(look(f), MOUNT_GONE);
}

/* The image of a node that lost its power: only if just that one is off the wait is not needed. */
TEST(taken_over, setup, teardown)
{
	struct fixture *f = *state;
	char host[80] = "", off[200], dead[64] = "";

	assert_int_equal(start(f), MOUNT_DONE);
	assert_int_equal(shell(f, "sync; cp img dead; $ATTACH dead", dead, sizeof dead), 0);
	assert_int_equal(shell(f, "uname -n", host, sizeof host), 0);
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_int_equal(ext_release(f->device, ""), 0); /* it was unmounted */
	assert_int_equal(ext_release(dead, ""), -EBUSY);
	snprintf(off, sizeof off, "%s1,x%s", host, host);
	assert_int_equal(ext_release(dead, off), -EBUSY);
	snprintf(off, sizeof off, "another,%s", host);
	assert_int_equal(start(f), MOUNT_DONE);
	assert_int_equal(ext_release(f->device, off), -EBUSY); /* it was off, and has it again */
	assert_int_equal(stop(f), MOUNT_DONE);
	do_(f, "cp dead dead2");
	assert_int_equal(ext_release(dead, off), 0);
	assert_int_equal(ext_release(dead, ""), 0); /* it is told so now */
	do_(f, "cat dead2 >dead");
	assert_int_equal(ext_release(dead, NULL), 0); /* nobody else can write to it */
	snprintf(off, sizeof off, "losetup -d %s", dead);
	do_(f, off);
}

/* By the disk's word: who has lost it finds out, ends what uses it, and does not take it back. */
TEST(reserved, setup, teardown)
{
	struct fixture *f = *state;
	const uint64_t other = reserve_key("c", "n2", 8);
	struct mount *v = &f->wanted;
	char pid[16];

	target_reset();
	v->node = (struct reserve_node){
		.cluster = "c", .name = "n1", .nodes = "n1,n2", .off = "", .epoch = 7};
	assert_int_equal(mount_test(v, f->why), MOUNT_DONE);
	assert_int_equal(start(f), MOUNT_DONE);
	assert_int_equal(target.key[0], reserve_key("c", "n1", 7));
	assert_int_equal(target.holder, 0);
	v->node.cluster = v->node.name = ""; /* the note knows, for a look */
	assert_int_equal(look(f), MOUNT_DONE);
	run_user(f, "trap '' TERM; cd $M && exec sleep 1000 >&- 2>&-", pid);

	target.key[0] = 0;
	target.key[1] = other;
	target.holder = 1;
	assert_int_equal(look(f), MOUNT_GONE);
	assert_string_equal(f->why, "n2 has taken the disk");
	v->node.cluster = "c";
	v->node.name = "n1";
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_non_null(strstr(f->why, "ended sleep ("));
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_string_equal(f->why, "n2 has taken the disk");
	assert_int_equal(target.key[1], other);
	assert_int_equal(target.holder, 1);

	v->node.epoch = 9;
	v->quorum = f->device;
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "the quorum disk is on the same disk (loop"));
	assert_int_equal(target.holder, 1);
	v->quorum = "/dev/null";
	assert_int_equal(start(f), MOUNT_DONE);
	assert_int_equal(target.holder, 0);

	/* taken again: what is left of it is ended by the next start, unless that fails */
	target.key[0] = 0;
	target.key[1] = other;
	target.holder = 1;
	do_(f, "truncate -s 1M $M/inner && $ATTACH $M/inner >inner.device");
	assert_int_equal(stop(f), MOUNT_FAILED);
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "is still in use here"));
	assert_int_equal(target.key[1], other);
	do_(f, "losetup -d $(cat inner.device)");
	assert_int_equal(start(f), MOUNT_DONE);
	assert_int_equal(target.holder, 0);
	assert_int_equal(look(f), MOUNT_DONE);
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_int_equal(target.key[0], 0);
}

/* Rule E8: a former owner that is unreachable may still have writes queued. */
TEST(reservation_kept, setup, teardown)
{
	struct fixture *f = *state;

	target_reset();
	f->wanted.node = (struct reserve_node){
		.cluster = "c", .name = "n1", .nodes = "n1,n2", .off = "", .epoch = 7};
	assert_int_equal(start(f), MOUNT_DONE);
	f->wanted.unconfirmed = "n2";
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_string_equal(f->why, "its reservation is kept, because n2 may still write to it");
	assert_int_equal(target.key[0], reserve_key("c", "n1", 7));
	assert_int_equal(target.holder, 0);
	f->wanted.unconfirmed = "";
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_int_equal(target.key[0], 0);
}

/* After `umount -l` the file system is in no list of mounts, and its users still write to it. */
TEST(lazy_unmount, setup, teardown)
{
	struct fixture *f = *state;
	char pid[16];

	assert_int_equal(start(f), MOUNT_DONE);
	run_user(f, "exec sleep 1000 3>$M/file >&- 2>&-", pid);
	do_(f, "umount -l $M");
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_non_null(strstr(f->why, "ended sleep ("));
}

/* Failed I/O shuts XFS down (rule E14), and stat(2) then fails for each of its files. */
TEST(xfs_shutdown, setup, teardown)
{
	struct fixture *f = *state;
	char pid[16];

	if (shell(f, "grep -qw xfs /proc/filesystems && command -v mkfs.xfs >/dev/null", NULL, 0))
		skip();
	do_(f, "truncate -s 320M img; losetup -c $L; mkfs.xfs -q -f $L");
	assert_int_equal(start(f), MOUNT_DONE);
	run_user(f, "exec sleep 1000 3>$M/file >&- 2>&-", pid);
	do_(f, "xfs_io -x -c shutdown $M");
	assert_int_equal(mount_look(&f->wanted, false, f->why), MOUNT_GONE);
	assert_non_null(strstr(f->why, "has shut down"));
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_non_null(strstr(f->why, "ended sleep ("));

	/* a start does not go on with such a mount */
	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "xfs_io -x -c shutdown $M");
	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "touch $M/file");
}

/* One of several devices of btrfs: not all could be reserved. */
TEST(parts, setup, teardown)
{
	struct fixture *f = *state;

	assert_false(btrfs_has_parts(f->device));
	do_(f,
	    "wipefs -aq $L; printf _BHRfS_M | dd of=img bs=1 seek=65600 conv=notrunc status=none; "
	    "printf '\\2' | dd of=img bs=1 seek=65672 conv=notrunc status=none");
	assert_true(btrfs_has_parts(f->device));
	f->wanted.node = (struct reserve_node){
		.cluster = "c", .name = "n1", .nodes = "n1", .off = "", .epoch = 7};
	assert_int_equal(start(f), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "btrfs has several devices"));
}

/* What was mounted before a reboot is not ours because of it. */
TEST(reboot, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(start(f), MOUNT_DONE);
	f->wanted.mount_point = "/mnt";
	do_(f, "sed -i 1s/.*/another-boot/ note");
	assert_int_equal(stop(f), MOUNT_FAILED);
	assert_non_null(strstr(f->why, "but not by Holdfast"));
}

/* A volume group is reserved before it is activated, and what stands on a disk by that disk. */
TEST(reserved_group, setup, teardown)
{
	struct fixture *f = *state;
	struct reserve_disks disks = {0}, group = {0};
	char path[512];

	assert_int_equal(reserve_add_disks(&disks, f->device, f->why), 0);
	assert_int_equal(disks.n, 1);
	assert_string_equal(disks.name[0], f->device + strlen("/dev/"));
	assert_true(reserve_add_disks(&disks, f->folder, f->why) < 0);
	assert_non_null(strstr(f->why, " is no disk"));

	do_(f, "{ echo '#!/bin/sh'; echo \"echo \\$4 \\$5 >>$PWD/asked; echo '  '$L\"; } >vgs && "
	       "chmod +x vgs");
	snprintf(path, sizeof path, "%s:%s", f->folder, getenv("PATH"));
	assert_int_equal(setenv("PATH", path, 1), 0);
	assert_int_equal(reserve_add_group(&group, "/dev/my-vg/data", f->why), 0);
	assert_int_equal(reserve_add_group(&group, "/dev/mapper/my--vg-da--ta", f->why), 0);
	assert_int_equal(group.n, 1);
	assert_string_equal(group.name[0], disks.name[0]);
	do_(f, "test \"$(cat asked)\" = \"$(printf 'my-vg --config\\nmy-vg --config')\"");
}

/* The administrator's filter stays, in the form that lvmconfig 2.03.16 prints. */
TEST(filter_of_lvm, setup, teardown)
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

	do_(f, "printf '#!/bin/sh\\necho \"$FILTERS\"; exit 5\\n' >lvmconfig; chmod +x lvmconfig");
	snprintf(path, sizeof path, "%s:%s", f->folder, getenv("PATH"));
	assert_int_equal(setenv("PATH", path, 1), 0);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		assert_int_equal(setenv("FILTERS", rows[i].set, 1), 0);
		lvm_filter(LVM_HIDE_OURS, filter);
		assert_memory_equal(filter, rows[i].begin, strlen(rows[i].begin));
		assert_string_equal(filter + strlen(filter) - strlen(rows[i].end), rows[i].end);
	}
}

/* A logical volume appears when it is activated. This machine may have none: a script does it. */
TEST(lvm, setup, teardown)
{
	struct fixture *f = *state;
	char path[512], volume[80];

	do_(f,
	    "echo 'case $1 in -ay) ln -s '$L' $2;; *) test ! -e $2.lost && rm -f $2;; esac' >lv");
	do_(f, "echo 'echo $4 >>$2.hidden; test \"$4\" -a -e $2.on-volume && exit 5' >first");
	do_(f, "{ echo '#!/bin/sh'; cat first lv; } >lvchange");
	do_(f, "printf '#!/bin/sh\\nrm %s/volume\\n' $PWD >dmsetup; chmod +x lvchange dmsetup");
	snprintf(path, sizeof path, "%s:%s", f->folder, getenv("PATH"));
	assert_int_equal(setenv("PATH", path, 1), 0);
	snprintf(volume, sizeof volume, "%s/volume", f->folder);
	f->wanted.device = volume;
	assert_int_equal(start(f), MOUNT_FAILED);
	f->wanted.lvm = true;
	assert_int_equal(start(f), MOUNT_DONE);
	assert_int_equal(look(f), MOUNT_DONE);
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_int_equal(access(volume, F_OK), -1);
	assert_int_equal(stop(f), MOUNT_DONE);
	/* LVM never reads replicated volumes (rule U9c), unless the volume group is on one */
	do_(f, "test -s volume.hidden && ! grep -v /dev/drbd volume.hidden");
	do_(f, "touch volume.on-volume");
	assert_int_equal(start(f), MOUNT_DONE);
	do_(f, "touch volume.lost"); /* its disk: LVM knows it no more */
	assert_int_equal(stop(f), MOUNT_DONE);
	assert_int_equal(access(volume, F_OK), -1);
	assert_int_equal(stop(f), MOUNT_DONE);
}
