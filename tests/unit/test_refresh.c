/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests which storage state a start refreshes, and how reservations follow changes to a volume
 * group (docs/design/disk-paths.md). Each test has its own /sys, /dev and /etc, with the fake tools
 * of fake_storage.sh. The logical volume vg/data is a loop device, so that it can really be
 * mounted.
 */
#include "disk/fs/mount.h"
#include "disk/fs/refresh.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <scsi/sg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <time.h>

#include <scsi/sg_cmds_extra.h>
#include <scsi/sg_pt.h>

/* The wrappers below give each disk its own simulated SCSI target. */
static int one_target_out(int, int, int, unsigned int, void *, int, bool, int);
static int one_target_do(struct sg_pt_base *, int, int, int);
#define sg_ll_persistent_reserve_out one_target_out
#define do_scsi_pt		     one_target_do
#include "scsi_target.h"
#undef sg_ll_persistent_reserve_out
#undef do_scsi_pt

#include "tests/unit/loop_device.h"
#include "tests/unit/test.h"

#define SECTORS 1000

static struct lun {
	struct target target;
	uint64_t sectors;
	enum { ACCEPTS, DEAD_SESSION, CONFLICTS, PROTECTED, STANDBY } writes;
	unsigned int write_checks;
} luns[4]; /* sda, sdb, sdc, and one for all other devices */
static struct lun *const sda = &luns[0], *const sdb = &luns[1];

static char directory[32], state_file[64], mount_point[64], errmsg[MOUNT_ERRMSG_SIZE];
static struct mount_spec mount_config;

static struct lun *lun_for_fd(int fd)
{
	char link[32], path[32] = "";

	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	assert_true(readlink(link, path, sizeof path - 1) > 0);
	return &luns[strncmp(path, "/dev/sd", 7) == 0 ? path[7] - 'a' : 3];
}

int sg_ll_persistent_reserve_out(int fd, int action, int scope, unsigned int type, void *param,
				 int size, bool noisy, int verbose)
{
	struct lun *lun = lun_for_fd(fd);
	int result;

	target = lun->target;
	result = one_target_out(fd, action, scope, type, param, size, noisy, verbose);
	lun->target = target;
	if (lun->writes == DEAD_SESSION && action == 5 && memcmp(param, (char *)param + 8, 8) == 0)
		lun->writes = ACCEPTS;
	return result;
}

int do_scsi_pt(struct sg_pt_base *command, int fd, int timeout_s, int verbose)
{
	target = lun_for_fd(fd)->target;
	return one_target_do(command, fd, timeout_s, verbose);
}

static void set_check_condition(struct sg_io_hdr *io, uint8_t key, uint8_t code)
{
	const uint8_t sense[18] = {0x70, [2] = key, [7] = 10, [12] = code};

	memcpy(io->sbp, sense, sizeof sense);
	io->sb_len_wr = sizeof sense;
	io->status = 2;
}

/*
 * Emulates a SCSI command. Any command other than READ CAPACITY(16) must be an empty WRITE(10)
 * without data.
 */
static void emulate_scsi_command(struct lun *lun, struct sg_io_hdr *io)
{
	static const uint8_t empty_write[10] = {0x2a};

	if (io->cmdp[0] == 0x9e) {
		sg_put_unaligned_be64(lun->sectors - 1, io->dxferp);
		sg_put_unaligned_be32(512, (uint8_t *)io->dxferp + 8);
		return;
	}
	assert_int_equal(io->cmd_len, sizeof empty_write);
	assert_memory_equal(io->cmdp, empty_write, sizeof empty_write);
	assert_int_equal(io->dxfer_direction, SG_DXFER_NONE);
	assert_int_equal(io->dxfer_len, 0);
	if (lun->write_checks++ == 0)
		set_check_condition(io, SPC_SK_UNIT_ATTENTION, 0x2a);
	else if (lun->writes == PROTECTED)
		set_check_condition(io, SPC_SK_DATA_PROTECT, 0x27);
	else if (lun->writes == STANDBY)
		set_check_condition(io, SPC_SK_NOT_READY, 0x04);
	else if (lun->writes != ACCEPTS)
		io->status = 0x18;
}

int ioctl(int fd, unsigned long request, ...)
{
	va_list arguments;
	void *argument;

	va_start(arguments, request);
	argument = va_arg(arguments, void *);
	va_end(arguments);
	if (request != SG_IO)
		return (int)syscall(SYS_ioctl, fd, request, argument);
	emulate_scsi_command(lun_for_fd(fd), argument);
	return 0;
}

int nanosleep(const struct timespec *time, struct timespec *left)
{
	(void)time, (void)left;
	return 0;
}

static int run_storage_script(const char *script)
{
	char command[1024];

	snprintf(command, sizeof command, "set -e; cd %s; . ./fake_storage.sh; %s", directory,
		 script);
	return system(command);
}

#define run(script)	  assert_int_equal(run_storage_script(script), 0)
#define start()		  mount_start(&mount_config, errmsg)
#define stop()		  mount_stop(&mount_config, errmsg)
#define check_mount()	  mount_check_health(&mount_config, false, errmsg)
#define assert_errmsg(is) assert_string_equal(errmsg, is)

static char *saved_path;
static int saved_mount_ns;

static int setup(void **state)
{
	char text[PATH_MAX];

	(void)state;
	if (geteuid() != 0)
		skip();
	saved_mount_ns = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
	saved_path = strdup(getenv("PATH"));
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	strcpy(directory, "/var/tmp/hf-refresh-XXXXXX");
	assert_non_null(mkdtemp(directory));
	snprintf(text, sizeof text, "cp tests/unit/fake_storage.sh %s", directory);
	assert_int_equal(system(text), 0);
	run("set_up");
	snprintf(text, sizeof text, "%s/bin:%s", directory, saved_path);
	assert_int_equal(setenv("PATH", text, 1), 0);
	snprintf(state_file, sizeof state_file, "%s/note", directory);
	snprintf(mount_point, sizeof mount_point, "%s/mnt", directory);
	mount_config = (struct mount_spec){.device = "/dev/vg/data",
					   .mount_point = mount_point,
					   .filesystem = "ext4",
					   .options = "",
					   .record_path = state_file,
					   .quorum = "",
					   .node = {"c", "n1", 7, "n1,n2", ""},
					   .lvm = true};
	target_reset();
	for (size_t i = 0; i < sizeof luns / sizeof *luns; i++)
		luns[i] = (struct lun){.target = target, .sectors = SECTORS};
	return 0;
}

static int teardown(void **state)
{
	char here[PATH_MAX];

	(void)state;
	if (!saved_path)
		return 0;
	assert_int_equal(setenv("PATH", saved_path, 1), 0);
	assert_non_null(getcwd(here, sizeof here));
	(void)umount2(mount_point, 0);
	assert_int_equal(setns(saved_mount_ns, CLONE_NEWNS), 0);
	assert_int_equal(chdir(here), 0);
	run("losetup -d $(cat loop); rm -rf $PWD");
	close(saved_mount_ns);
	free(saved_path);
	saved_path = NULL;
	return 0;
}

static bool is_reserved(const struct lun *lun)
{
	return lun->target.holder == 0 && lun->target.key[0] == scsi_pr_make_key("c", "n1", 7);
}

/*
 * A stale LVM mapping is refreshed. The volume was activated at boot, and another node has since
 * moved it to sdb.
 */
TEST(stale_lvm_mapping_is_refreshed, setup, teardown)
{
	run("lvchange -ay; echo sdb >extents; echo sda sdb >pvs");
	assert_int_equal(start(), MOUNT_DONE);
	run("test $(ls $B/data/slaves) = sdb; : >log");
	assert_int_equal(start(), MOUNT_DONE); /* a mounted volume is left alone */
	assert_int_equal(stop(), MOUNT_DONE);
	run("! grep dmsetup.remove log");

	run("lvchange -ay; echo sda >extents; touch dmsetup.fails");
	assert_int_equal(start(), MOUNT_FAILED);
	assert_errmsg("cannot remove the old LVM mapping vg-data: it may still be in use");

	/* The mapping is also refreshed for a volume that Holdfast does not activate. */
	mount_config.lvm = false;
	run("touch lvchange.fails");
	assert_int_equal(start(), MOUNT_FAILED);
	assert_non_null(strstr(errmsg, "cannot refresh the logical volume"));
	run("rm lvchange.fails");
	assert_int_equal(start(), MOUNT_DONE);
	run("test $(ls $B/data/slaves) = sda");
}

/*
 * A start also removes the device-mapper mappings that the volume shares with other volumes. A thin
 * pool, for example, caches its metadata in the kernel even while the resource's volume is
 * inactive.
 */
TEST(shared_lvm_layers_are_removed, setup, teardown)
{
	run("thin_pool pool; thin_pool spare; echo pool >pool_lv;"
	    "mapping move vg-pvmove0 LVM-m sda; mapping idle vg-idle LVM-i move;"
	    "mapping foreign vg--x-pvmove0 LVM-f sdc");
	assert_int_equal(start(), MOUNT_DONE);
	run("test \"$(mappings)\" = 'data foreign spare-data spare-meta spare-thin spare-tpool'");
	run("thin_pool pool");
	assert_int_equal(stop(), MOUNT_DONE);
	run("test \"$(mappings)\" = 'foreign spare-data spare-meta spare-thin spare-tpool'");
}

TEST(missing_lun_is_rescanned, setup, teardown)
{
	run("echo sdd >extents; echo sda sdd >pvs");
	assert_int_equal(start(), MOUNT_FAILED);
	assert_errmsg("a disk of volume group vg is missing; check LUN mapping and multipath -ll");
	run("echo sdd >unscanned");
	assert_int_equal(start(), MOUNT_DONE);
	assert_true(is_reserved(sda) && is_reserved(&luns[3]));
}

/* The previous owner has grown the LUN, and added a new partition on it to the volume group. */
TEST(new_partition_of_volume_group_is_found, setup, teardown)
{
	run("mapping map lun mpath-1 sda; mapping part lun1 part1-mpath-1 map;"
	    "ln -sfn $B/part /sys/dev/block/240:97; echo 2000 >$B/sda/size; echo sdd >lun.table;"
	    "echo sdd >extents; echo sdd sda >pvs; touch multipathd.fails");
	luns[3].sectors = sda->sectors = 2 * SECTORS;
	mount_config.node.cluster = "";
	assert_int_equal(start(), MOUNT_FAILED);
	assert_errmsg("the LUN's size has changed, and \"multipathd resize map lun\" failed");
	run("rm multipathd.fails; ! grep kpartx log");
	assert_int_equal(start(), MOUNT_DONE);
}

/* The new partition is on a LUN that was not part of the volume group before. */
TEST(new_partition_on_other_lun_is_found, setup, teardown)
{
	run("mapping map lun mpath-1 sdb; mapping part lun1 part1-mpath-1 map; echo sdd >lun.table;"
	    "mapping dead dead mpath-2 sdc; mapping part2 dead1 part1-mpath-2 dead;"
	    "echo blocked >$B/sdc/device/state; echo sdd >extents; echo sda sdd >pvs");
	assert_int_equal(start(), MOUNT_DONE);
	assert_true(is_reserved(sda) && is_reserved(&luns[3]));
	run("! grep kpartx.*dead log");
}

TEST(first_partition_of_lun_is_found, setup, teardown)
{
	run("mapping bare bare mpath-1 sdb; : >$B/bare/uevent; echo sdd >bare.table;"
	    "echo sdd >extents; echo sda sdd >pvs");
	assert_int_equal(start(), MOUNT_DONE);
}

TEST(foreign_system_id_is_named, setup, teardown)
{
	run("echo '  n2   ' >system_id");
	assert_int_equal(start(), MOUNT_FAILED);
	assert_errmsg(
		"volume group vg has another host's LVM system ID. Run: holdfast config check");
	run("! grep udevadm log");
}

TEST(resized_lun_is_rescanned, setup, teardown)
{
	const struct disk_list map = {.n = 1, .name = {"map"}};

	run("mapping map lun mpath-1 sda sdb sdc; mapping part lun-part12 part12-mpath-1 map;"
	    "echo blocked >$B/sdc/device/state");
	assert_int_equal(refresh_sizes_and_partitions(&map, errmsg), 0);
	run("! grep -q . $B/sd?/device/rescan &&"
	    "grep -qx 'kpartx -u -s /dev/mapper/lun -p -part' log");

	luns[3].sectors = 2 * SECTORS;
	assert_int_equal(refresh_sizes_and_partitions(&map, errmsg), -ESTALE);
	assert_errmsg("lun was resized, and rescanning its path sda failed");
	run("grep -q 1 $B/sda/device/rescan; grep -q 1 $B/sdb/device/rescan;"
	    "test ! -s $B/sdc/device/rescan;"
	    "echo 2000 >$B/sda/size; echo 2000 >$B/sdb/size; touch multipathd.fails");
	assert_int_equal(refresh_sizes_and_partitions(&map, errmsg), -ESTALE);
	assert_errmsg("the LUN's size has changed, and \"multipathd resize map lun\" failed");
	run("rm multipathd.fails");
	assert_int_equal(refresh_sizes_and_partitions(&map, errmsg), 0);
	run("grep -qx 2000 $B/map/size; touch kpartx.fails");
	assert_int_equal(refresh_sizes_and_partitions(&map, errmsg), -ESTALE);

	/* A disk with a stale size is never mounted, with or without a reservation. */
	sda->sectors = 3 * SECTORS;
	assert_int_equal(start(), MOUNT_FAILED);
	assert_non_null(strstr(errmsg, "sda was resized"));
	mount_config.node.cluster = "";
	assert_int_equal(start(), MOUNT_FAILED);
	assert_non_null(strstr(errmsg, "sda was resized"));
}

TEST(deleted_partition_is_removed_before_another_grows, setup, teardown)
{
	const struct disk_list disk = {.n = 1, .name = {"sda"}};

	/* The table has one partition of 8192 sectors, which begins at sector 2048. */
	run("rm /dev/sda; truncate -s 446 /dev/sda;"
	    "printf '\\0\\0\\0\\0\\203\\0\\0\\0\\0\\10\\0\\0\\0\\40\\0\\0' >>/dev/sda;"
	    "truncate -s 510 /dev/sda; printf '\\125\\252' >>/dev/sda; truncate -s 8M /dev/sda;"
	    "for n in 1 2; do p=$B/sda/sda$n; mkdir $p; ln -s $p $B; echo $n >$p/partition;"
	    "echo $((n * 2048)) >$p/start; echo 2048 >$p/size; done");
	assert_int_equal(refresh_sizes_and_partitions(&disk, errmsg), 0);
	run("grep -qx 8192 $B/sda1/size");
}

TEST(start_checks_that_disk_is_writable, setup, teardown)
{
	sda->writes = DEAD_SESSION;
	assert_int_equal(start(), MOUNT_DONE);
	assert_true(sda->writes == ACCEPTS && is_reserved(sda));
	assert_int_equal(stop(), MOUNT_DONE);

	sda->writes = CONFLICTS;
	assert_int_equal(start(), MOUNT_FAILED);
	assert_errmsg("sda refuses writes on path sda: reservation conflict");
	mount_config.node.cluster = "";
	assert_int_equal(start(), MOUNT_FAILED);
	assert_errmsg("sda refuses writes on path sda: reservation conflict");
	sda->writes = PROTECTED;
	assert_int_equal(start(), MOUNT_FAILED);
	assert_errmsg("sda refuses writes on path sda: write-protected");
	mount_config.options = "ro";
	assert_int_equal(start(), MOUNT_DONE);
	assert_int_equal(stop(), MOUNT_DONE);
	mount_config.options = "";
	sda->writes = STANDBY;
	assert_int_equal(start(), MOUNT_DONE);
}

/* The reservations follow vgextend, pvmove and vgreduce while the volume is mounted. */
TEST(reservations_follow_volume_group, setup, teardown)
{
	assert_int_equal(start(), MOUNT_DONE);
	run(": >log");
	assert_int_equal(check_mount(), MOUNT_DONE);
	run("test ! -s log; set_pvs sda sdb"); /* an ordinary check runs no LVM command */
	assert_int_equal(check_mount(), MOUNT_DONE);
	assert_true(is_reserved(sda) && is_reserved(sdb));
	run("echo sdb >extents; lvchange --refresh; set_pvs sdb");
	assert_int_equal(check_mount(), MOUNT_DONE);
	assert_true(sda->target.key[0] == 0 && is_reserved(sdb));

	/* Without LVM's backup file, a new disk is reserved when the volume begins to use it. */
	run("echo sda >extents; lvchange --refresh");
	assert_int_equal(check_mount(), MOUNT_DONE);
	assert_true(is_reserved(sda));

	/* A disk that has lost its reservation is not mistaken for a new one (E7). */
	sda->target = (struct target){.holder = -1};
	assert_int_equal(check_mount(), MOUNT_GONE);
	assert_int_equal(sda->target.key[0], 0);
}

TEST(new_disk_of_other_node_is_not_reserved, setup, teardown)
{
	const uint64_t other = scsi_pr_make_key("c", "n2", 1);

	assert_int_equal(start(), MOUNT_DONE);
	sdb->target = (struct target){.key[1] = other, .holder = 1, .type = 5};
	run("set_pvs sda sdb");
	assert_int_equal(check_mount(), MOUNT_DONE);
	run("echo sdb >extents; lvchange --refresh");
	assert_int_equal(check_mount(), MOUNT_GONE);
	assert_errmsg("n2 has taken the disk");
	assert_true(sdb->target.key[1] == other && sdb->target.key[0] == 0);

	/* If the old disk has lost its reservation, another node may have used the volume group. */
	sda->target = sdb->target = (struct target){.holder = -1};
	assert_int_equal(check_mount(), MOUNT_GONE);
	assert_int_equal(sdb->target.key[0], 0);
}
