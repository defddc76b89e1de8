/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/scsi.h"
#include "disk/below.h"
#include "disk/sysfs.h"

#include "include/proc.h"
#include "util/why.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <scsi/sg.h>
#include <scsi/sg_cmds_basic.h>
#include <scsi/sg_cmds_extra.h>
#include <scsi/sg_lib.h>
#include <scsi/sg_pt.h>
#include <scsi/sg_unaligned.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <time.h>

#define COMMAND_READ	 0x5e /* PERSISTENT RESERVE IN */
#define READ_KEYS	 0
#define READ_RESERVATION 1
#define HEAD		 8 /* of an answer: a generation, and how many bytes follow */
#define ANSWER_SIZE	 (HEAD + 8 * SCSI_KEYS_MAX)
#define RESERVATION_SIZE 16
#define PARAMETERS_SIZE	 24
#define FLAG_LASTS	 1 /* APTPL */
#define PREEMPT_ALONE	 4
#define TIMEOUT_S	 60 /* of one command */
#define TRIES		 250
#define PAUSE_NS	 20000000L /* so 5 s in all */
#define NO_ANSWER	 (-1)
#define LOST_MAX	 3 /* commands without an answer, through several paths */

int scsi_open(const char *name, struct scsi_disk *ret, char why[static RESERVE_WHY_SIZE])
{
	*ret = (struct scsi_disk){.multipath = disk_is_multipath(name)};
	(void)snprintf(ret->path, sizeof ret->path, "/dev/%s", name);
	/* read-only: after a close for writing udev would look at the whole disk again */
	ret->fd = open(ret->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	return ret->fd < 0 ? say_why(why, RESERVE_WHY_SIZE, -errno, "cannot open %s: %.40s",
				     ret->path, strerror(errno))
			   : 0;
}

void scsi_close(const struct scsi_disk *disk)
{
	if (disk->fd >= 0)
		(void)close(disk->fd);
}

/* The disk does not know the command, or takes none, as virtual disks do. */
static bool is_unable(int answer)
{
	return answer == SG_LIB_CAT_INVALID_OP || answer == SG_LIB_CAT_ILLEGAL_REQ ||
	       answer == SG_LIB_OS_BASE_ERR + EINVAL || answer == SG_LIB_OS_BASE_ERR + ENOTTY ||
	       answer == SG_LIB_OS_BASE_ERR + EOPNOTSUPP;
}

/* The answer of a command, as words. */
static int fail(const struct scsi_disk *disk, int answer, char why[static RESERVE_WHY_SIZE])
{
	char text[56] = "no answer";

	if (is_unable(answer))
		return say_why(why, RESERVE_WHY_SIZE, -EOPNOTSUPP,
			       "%s has no SCSI-3 persistent reservations", disk->path);
	if (answer > 0)
		(void)sg_get_category_sense_str(answer, sizeof text, text, 0);
	return say_why(why, RESERVE_WHY_SIZE, -EIO, "%s: %s", disk->path, text);
}

/* ---- reading ---- */

/* A failure that may pass: something has happened to the disk, or it is busy. */
static bool passes(int answer)
{
	return answer == SG_LIB_CAT_UNIT_ATTENTION || answer == SG_LIB_CAT_NOT_READY ||
	       answer == SG_LIB_CAT_BUSY || answer == SG_LIB_CAT_TS_FULL ||
	       answer == SG_LIB_CAT_ABORTED_COMMAND || answer == SG_LIB_CAT_TASK_ABORTED;
}

/* The category of `sense`, or the answer of a device that takes no such commands. */
static int judge(const struct sg_pt_base *command, int n, int category)
{
	int error = sg_convert_errno(get_scsi_pt_os_err(command));

	if (n >= HEAD || category == SG_LIB_CAT_RECOVERED || category == SG_LIB_CAT_NO_SENSE)
		return 0;
	return category ? category : error ? error : NO_ANSWER;
}

/* sg_ll_persistent_reserve_in() is good for this only from sg3_utils 1.47 on: before, it calls it a
 * success when the disk was not reached, and has read nothing (findings/). */
static int receive(int fd, int what, uint8_t *ret)
{
	uint8_t block[10] = {COMMAND_READ, (uint8_t)what}, sense[64] = {0};
	struct sg_pt_base *command = construct_scsi_pt_obj();
	int n, category = 0, answer;

	if (!command)
		return NO_ANSWER;
	sg_put_unaligned_be16(ANSWER_SIZE, block + 7);
	set_scsi_pt_cdb(command, block, sizeof block);
	set_scsi_pt_sense(command, sense, sizeof sense);
	set_scsi_pt_data_in(command, ret, ANSWER_SIZE);
	n = do_scsi_pt(command, fd, TIMEOUT_S, 0);
	n = sg_cmds_process_resp(command, "", n, false, 0, &category);
	answer = judge(command, n, n == -2 ? category : 0);
	destruct_scsi_pt_obj(command);
	return answer;
}

/* Returns how many bytes follow the head. */
static int ask(const struct scsi_disk *disk, int what, uint8_t *ret, char why[RESERVE_WHY_SIZE])
{
	const struct timespec pause = {.tv_nsec = PAUSE_NS};
	uint32_t n;
	int answer = 0, losses = disk->multipath ? LOST_MAX : 1;

	for (int i = 0; i < TRIES; i++) {
		memset(ret, 0, ANSWER_SIZE);
		answer = receive(disk->fd, what, ret);
		if (answer == NO_ANSWER ? --losses == 0 : !passes(answer))
			break;
		(void)nanosleep(&pause, NULL);
	}
	if (answer != 0)
		return fail(disk, answer, why);
	n = sg_get_unaligned_be32(ret + 4);
	return n <= ANSWER_SIZE - HEAD ? (int)n
				       : say_why(why, RESERVE_WHY_SIZE, -EIO,
						 "%s: has too many registrations", disk->path);
}

/* The reservation last: if the disk has forgotten everything since, it has none. */
int scsi_ask(const struct scsi_disk *disk, bool keys, struct scsi_holders *ret,
	     char why[static RESERVE_WHY_SIZE])
{
	uint8_t answer[ANSWER_SIZE];
	int n = keys ? ask(disk, READ_KEYS, answer, why) : 0;

	*ret = (struct scsi_holders){0};
	for (int i = 0; i + 8 <= n; i += 8)
		ret->key[ret->n++] = sg_get_unaligned_be64(answer + HEAD + i);
	if (n >= 0)
		n = ask(disk, READ_RESERVATION, answer, why);
	if (n >= RESERVATION_SIZE) {
		ret->holder = sg_get_unaligned_be64(answer + HEAD);
		ret->type = answer[HEAD + 13] & 15;
	}
	return n < 0 ? n : 0;
}

/* ---- orders ---- */

static int send_order(const struct scsi_disk *disk, const struct scsi_order *order, int action)
{
	uint8_t parameters[PARAMETERS_SIZE] = {0};

	sg_put_unaligned_be64(order->key, parameters);
	sg_put_unaligned_be64(order->other, parameters + 8);
	parameters[20] = order->lasts ? FLAG_LASTS : 0;
	return sg_ll_persistent_reserve_out(disk->fd, action, 0, SCSI_WRITE_REGISTRANTS, parameters,
					    sizeof parameters, false, 0);
}

int scsi_order(const struct scsi_disk *disk, const struct scsi_order *order,
	       char why[static RESERVE_WHY_SIZE])
{
	int answer;

	if (disk->multipath)
		return multipath_order(disk, order, why);
	answer = send_order(disk, order, (int)order->action);
	return answer == 0 ? 0 : fail(disk, answer, why);
}

/* Preempts a key that nobody has, which is only a conflict. A disk fails the test only if it knows
 * PREEMPT but not PREEMPT AND ABORT; what else it complains of is none of our business here. */
int scsi_test(const struct scsi_disk *disk, uint64_t key, char why[static RESERVE_WHY_SIZE])
{
	const struct scsi_order order = {.key = key, .other = ~key};
	char path[PATH_MAX];

	if (disk->multipath && !proc_find(MULTIPATH_PROGRAM, path))
		return say_why(why, RESERVE_WHY_SIZE, -ENOENT,
			       "%s is a multipath device, and " MULTIPATH_PROGRAM
			       " is not installed",
			       disk->path);
	if (!is_unable(send_order(disk, &order, SCSI_PREEMPT)) ||
	    is_unable(send_order(disk, &order, PREEMPT_ALONE)))
		return 0;
	return say_why(why, RESERVE_WHY_SIZE, -EOPNOTSUPP,
		       "%s has no PREEMPT AND ABORT, which a failover needs", disk->path);
}

/* ---- checks before a mount ---- */

#define CHECK_TIMEOUT_MS 10000
#define CHECK_TRIES	 8 /* each pending unit attention fails one command */
#define STATUS_CHECK	 0x02
#define STATUS_CONFLICT	 0x18
#define CAPACITY_SIZE	 32
#define SECTOR		 512

/* Sends a command that transfers no data to the disk. Returns 0, a category of sg_lib.h, or
 * NO_ANSWER. */
static int inquire(const char *name, uint8_t *command, uint8_t length, uint8_t *ret,
		   unsigned int size)
{
	_cleanup_(scsi_close) struct scsi_disk disk;
	int answer = SG_LIB_CAT_UNIT_ATTENTION;
	char why[RESERVE_WHY_SIZE];

	if (scsi_open(name, &disk, why) < 0)
		return NO_ANSWER;
	for (int i = 0; answer == SG_LIB_CAT_UNIT_ATTENTION && i < CHECK_TRIES; i++) {
		uint8_t sense[64] = {0};
		struct sg_io_hdr io = {.interface_id = 'S',
				       .dxfer_direction = size ? SG_DXFER_FROM_DEV : SG_DXFER_NONE,
				       .cmd_len = length,
				       .cmdp = command,
				       .dxfer_len = size,
				       .dxferp = ret,
				       .mx_sb_len = sizeof sense,
				       .sbp = sense,
				       .timeout = CHECK_TIMEOUT_MS};

		if (ioctl(disk.fd, SG_IO, &io) < 0)
			return NO_ANSWER;
		if (io.status == STATUS_CONFLICT)
			return SG_LIB_CAT_RES_CONFLICT;
		if (io.status != STATUS_CHECK)
			return io.status == 0 && io.host_status == 0 ? 0 : NO_ANSWER;
		answer = sg_err_category_sense(sense, io.sb_len_wr);
	}
	return answer;
}

uint64_t scsi_capacity(const char *name)
{
	uint8_t read_capacity_16[16] = {0x9e, 0x10, [13] = CAPACITY_SIZE};
	uint8_t answer[CAPACITY_SIZE] = {0};

	if (inquire(name, read_capacity_16, sizeof read_capacity_16, answer, sizeof answer) != 0)
		return 0;
	return (sg_get_unaligned_be64(answer) + 1) * (sg_get_unaligned_be32(answer + 8) / SECTOR);
}

/*
 * SBC defines WRITE(10) with a transfer length of 0 to write nothing and to be no error, yet it is
 * subject to reservations. No other write command may be used here: a length of 0 means 256 blocks
 * for WRITE(6), and the whole disk for WRITE SAME. The command has no data buffer.
 *
 * Only an explicit refusal counts. A path that does not answer, or is in ALUA standby, is left to
 * multipath, and a disk may reject the empty write as an illegal request.
 */
int scsi_check_writes(const char *name, char why[static RESERVE_WHY_SIZE])
{
	char label[SYSFS_TEXT_SIZE];
	struct reserve_disks paths;

	sysfs_running_paths(name, &paths);
	for (size_t i = 0; i < paths.n; i++) {
		uint8_t empty_write_10[10] = {0x2a};
		int answer = inquire(paths.name[i], empty_write_10, sizeof empty_write_10, NULL, 0);
		bool conflict = answer == SG_LIB_CAT_RES_CONFLICT;

		if (conflict || answer == SG_LIB_CAT_DATA_PROTECT)
			return say_why(why, RESERVE_WHY_SIZE, conflict ? -EBADE : -EROFS,
				       "%.32s refuses writes on path %.12s: %s",
				       sysfs_label(name, label), paths.name[i],
				       conflict ? "reservation conflict" : "write-protected");
	}
	return 0;
}
