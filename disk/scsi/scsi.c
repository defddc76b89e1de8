/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The commands PERSISTENT RESERVE IN and OUT of SPC-4, for one disk or multipath device. */
#include "disk/scsi/scsi.h"
#include "disk/scsi/backing.h"
#include "disk/scsi/sysfs.h"

#include "include/proc.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <scsi/sg.h>
#include <scsi/sg_cmds_basic.h>
#include <scsi/sg_cmds_extra.h>
#include <scsi/sg_lib.h>
#include <scsi/sg_pt.h>
#define HAVE_BYTESWAP_H /* The generic code in this header overflows an int. */
#include <scsi/sg_unaligned.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <time.h>

#define COMMAND_READ	    0x5e /* PERSISTENT RESERVE IN */
#define READ_KEYS	    0
#define READ_RESERVATION    1
#define REPORT_CAPABILITIES 2
/* Size of the header of a reply, which holds the generation and the number of bytes that follow. */
#define HEADER_SIZE	      8
#define REPLY_SIZE	      (HEADER_SIZE + 8 * SCSI_KEYS_MAX)
#define RESERVATION_SIZE      16
#define PARAMETERS_SIZE	      24
#define FLAG_APTPL	      1
#define PREEMPT_WITHOUT_ABORT 4
#define TIMEOUT_S	      60 /* timeout of one SCSI command */
#define TRIES		      250
/* Pause between attempts of a command. All pauses together take 5 s. */
#define PAUSE_NS 20000000L
#define NO_REPLY (-1)
#define LOST_MAX 3 /* unanswered commands tolerated on a multipath device */

int scsi_open(const char *name, struct scsi_disk *ret, char errmsg[static DISK_ERRMSG_SIZE])
{
	*ret = (struct scsi_disk){.multipath = disk_is_multipath(name)};
	(void)snprintf(ret->path, sizeof ret->path, "/dev/%s", name);
	/* Open read-only: closing a writable descriptor would make udev rescan the whole disk. */
	ret->fd = open(ret->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	return ret->fd < 0 ? set_errmsg(errmsg, DISK_ERRMSG_SIZE, -errno, "cannot open %s: %.40s",
					ret->path, strerror(errno))
			   : 0;
}

void scsi_close(const struct scsi_disk *disk)
{
	if (disk->fd >= 0)
		(void)close(disk->fd);
}

/*
 * Returns whether the status means that the disk does not know the command, or accepts no SCSI
 * commands at all, like many virtual disks.
 */
static bool is_unsupported_status(int status)
{
	return status == SG_LIB_CAT_INVALID_OP || status == SG_LIB_CAT_ILLEGAL_REQ ||
	       status == SG_LIB_OS_BASE_ERR + EINVAL || status == SG_LIB_OS_BASE_ERR + ENOTTY ||
	       status == SG_LIB_OS_BASE_ERR + EOPNOTSUPP;
}

/* Describes the status of a command in `errmsg`, and returns -errno. */
static int format_scsi_error(const struct scsi_disk *disk, int status,
			     char errmsg[static DISK_ERRMSG_SIZE])
{
	char text[56] = "no answer";

	if (is_unsupported_status(status))
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EOPNOTSUPP,
				  "%s does not support SCSI-3 persistent reservations", disk->path);
	if (status > 0)
		(void)sg_get_category_sense_str(status, sizeof text, text, 0);
	return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EIO, "%s: %s", disk->path, text);
}

/* ---- reading ---- */

/*
 * Returns whether the status is a failure that may clear by itself, such as a unit attention or a
 * busy disk.
 */
static bool is_transient_status(int status)
{
	return status == SG_LIB_CAT_UNIT_ATTENTION || status == SG_LIB_CAT_NOT_READY ||
	       status == SG_LIB_CAT_BUSY || status == SG_LIB_CAT_TS_FULL ||
	       status == SG_LIB_CAT_ABORTED_COMMAND || status == SG_LIB_CAT_TASK_ABORTED;
}

/*
 * Converts the outcome of a SCSI command to one status. The status is 0 on success. On failure, it
 * is the sense category, the error of a device that accepts no SCSI commands, or NO_REPLY.
 */
static int classify_command_result(const struct sg_pt_base *command, int n, int category)
{
	int error = sg_convert_errno(get_scsi_pt_os_err(command));

	if (n >= HEADER_SIZE || category == SG_LIB_CAT_RECOVERED || category == SG_LIB_CAT_NO_SENSE)
		return 0;
	return category ? category : error ? error : NO_REPLY;
}

/*
 * Sends PERSISTENT RESERVE IN. This does not use sg_ll_persistent_reserve_in(), because before
 * sg3_utils 1.47 that function reports success when the disk was not reached and nothing was read
 * (see tests/findings/).
 */
static int send_pr_in(int fd, int service_action, uint8_t *ret)
{
	uint8_t block[10] = {COMMAND_READ, (uint8_t)service_action}, sense[64] = {0};
	struct sg_pt_base *command = construct_scsi_pt_obj();
	int n, category = 0, status;

	if (!command)
		return NO_REPLY;
	sg_put_unaligned_be16(REPLY_SIZE, block + 7);
	set_scsi_pt_cdb(command, block, sizeof block);
	set_scsi_pt_sense(command, sense, sizeof sense);
	set_scsi_pt_data_in(command, ret, REPLY_SIZE);
	n = do_scsi_pt(command, fd, TIMEOUT_S, 0);
	n = sg_cmds_process_resp(command, "", n, false, 0, &category);
	status = classify_command_result(command, n, n == -2 ? category : 0);
	destruct_scsi_pt_obj(command);
	return status;
}

/* Sends PERSISTENT RESERVE IN, and repeats it after transient failures. Returns 0 or -errno. */
static int send_pr_in_with_retries(const struct scsi_disk *disk, int service_action, uint8_t *ret,
				   char errmsg[DISK_ERRMSG_SIZE])
{
	const struct timespec pause = {.tv_nsec = PAUSE_NS};
	int status = 0, losses = disk->multipath ? LOST_MAX : 1;

	for (int i = 0; i < TRIES; i++) {
		memset(ret, 0, REPLY_SIZE);
		status = send_pr_in(disk->fd, service_action, ret);
		if (status == NO_REPLY ? --losses == 0 : !is_transient_status(status))
			break;
		(void)nanosleep(&pause, NULL);
	}
	return status == 0 ? 0 : format_scsi_error(disk, status, errmsg);
}

/* Reads the keys or the reservation. Returns the number of bytes after the header, or -errno. */
static int read_pr_list(const struct scsi_disk *disk, int service_action, uint8_t *ret,
			char errmsg[DISK_ERRMSG_SIZE])
{
	int r = send_pr_in_with_retries(disk, service_action, ret, errmsg);

	if (r < 0)
		return r;
	uint32_t n = sg_get_unaligned_be32(ret + 4);

	return n <= REPLY_SIZE - HEADER_SIZE
		       ? (int)n
		       : set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EIO,
				    "%s: has too many registrations", disk->path);
}

/*
 * Reads the registered keys, and then the reservation. The order matters: if the disk loses its
 * state between the two reads, the result correctly shows that the reservation is gone.
 */
int scsi_read_pr_state(const struct scsi_disk *disk, bool keys, struct scsi_pr_state *ret,
		       char errmsg[static DISK_ERRMSG_SIZE])
{
	uint8_t reply[REPLY_SIZE];
	int n = keys ? read_pr_list(disk, READ_KEYS, reply, errmsg) : 0;

	*ret = (struct scsi_pr_state){0};
	for (int i = 0; i + 8 <= n; i += 8)
		ret->key[ret->n++] = sg_get_unaligned_be64(reply + HEADER_SIZE + i);
	if (n >= 0)
		n = read_pr_list(disk, READ_RESERVATION, reply, errmsg);
	if (n >= RESERVATION_SIZE) {
		ret->holder = sg_get_unaligned_be64(reply + HEADER_SIZE);
		ret->type = reply[HEADER_SIZE + 13] & 15;
	}
	return n < 0 ? n : 0;
}

int scsi_read_pr_persistence(const struct scsi_disk *disk, struct scsi_pr_persistence *ret,
			     char errmsg[static DISK_ERRMSG_SIZE])
{
	uint8_t reply[REPLY_SIZE];
	int r = send_pr_in_with_retries(disk, REPORT_CAPABILITIES, reply, errmsg);

	*ret = (struct scsi_pr_persistence){.capable = r == 0 && reply[2] & 1,
					    .active = r == 0 && reply[3] & 1};
	return r == -EOPNOTSUPP ? 0 : r;
}

/* ---- commands ---- */

static int send_pr_out(const struct scsi_disk *disk, const struct scsi_pr_command *cmd, int action)
{
	uint8_t parameters[PARAMETERS_SIZE] = {0};

	sg_put_unaligned_be64(cmd->key, parameters);
	sg_put_unaligned_be64(cmd->action_key, parameters + 8);
	parameters[20] = cmd->aptpl ? FLAG_APTPL : 0;
	return sg_ll_persistent_reserve_out(disk->fd, action, 0, SCSI_WRITE_REGISTRANTS, parameters,
					    sizeof parameters, false, 0);
}

int scsi_send_pr_command(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
			 char errmsg[static DISK_ERRMSG_SIZE])
{
	int status;

	if (disk->multipath)
		return multipath_send_pr_command(disk, cmd, errmsg);
	status = send_pr_out(disk, cmd, (int)cmd->action);
	return status == 0 ? 0 : format_scsi_error(disk, status, errmsg);
}

/*
 * Tests for PREEMPT AND ABORT by preempting a key that is not registered, which changes nothing on
 * the disk. A disk fails the test only if it supports PREEMPT but not PREEMPT AND ABORT; other
 * errors are ignored here.
 */
int scsi_test_preempt_abort(const struct scsi_disk *disk, uint64_t key,
			    char errmsg[static DISK_ERRMSG_SIZE])
{
	const struct scsi_pr_command cmd = {.key = key, .action_key = ~key};
	char path[PATH_MAX];

	if (disk->multipath && !proc_find_in_path(MULTIPATH_PROGRAM, path))
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -ENOENT,
				  "%s is a multipath device, and " MULTIPATH_PROGRAM
				  " is not installed",
				  disk->path);
	if (!is_unsupported_status(send_pr_out(disk, &cmd, SCSI_PREEMPT)) ||
	    is_unsupported_status(send_pr_out(disk, &cmd, PREEMPT_WITHOUT_ABORT)))
		return 0;
	return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EOPNOTSUPP,
			  "%s does not support SCSI PREEMPT AND ABORT for takeovers", disk->path);
}

/* ---- checks before a mount ---- */

#define CHECK_TIMEOUT_MS 10000
/* Maximum number of attempts of a command. Each pending unit attention makes one attempt fail. */
#define CHECK_TRIES	8
#define STATUS_CHECK	0x02
#define STATUS_CONFLICT 0x18
#define CAPACITY_SIZE	32
#define SECTOR		512

/*
 * Sends a SCSI command, and reads up to `size` bytes of its reply into `ret`. Returns 0, a sense
 * category from sg_lib.h, or NO_REPLY.
 */
static int send_sg_io_command(const char *name, uint8_t *command, uint8_t length, uint8_t *ret,
			      unsigned int size)
{
	_cleanup_(scsi_close) struct scsi_disk disk;
	int status = SG_LIB_CAT_UNIT_ATTENTION;
	char errmsg[DISK_ERRMSG_SIZE];

	if (scsi_open(name, &disk, errmsg) < 0)
		return NO_REPLY;
	for (int i = 0; status == SG_LIB_CAT_UNIT_ATTENTION && i < CHECK_TRIES; i++) {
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
			return NO_REPLY;
		if (io.status == STATUS_CONFLICT)
			return SG_LIB_CAT_RES_CONFLICT;
		if (io.status != STATUS_CHECK)
			return io.status == 0 && io.host_status == 0 ? 0 : NO_REPLY;
		status = sg_err_category_sense(sense, io.sb_len_wr);
	}
	return status;
}

uint64_t scsi_read_capacity(const char *name)
{
	uint8_t read_capacity_16[16] = {0x9e, 0x10, [13] = CAPACITY_SIZE};
	uint8_t reply[CAPACITY_SIZE] = {0};

	if (send_sg_io_command(name, read_capacity_16, sizeof read_capacity_16, reply,
			       sizeof reply) != 0)
		return 0;
	return (sg_get_unaligned_be64(reply) + 1) * (sg_get_unaligned_be32(reply + 8) / SECTOR);
}

/*
 * Tests whether each path accepts writes by sending WRITE(10) with a transfer length of 0 and no
 * data buffer. According to the SCSI Block Commands standard, such a command is valid and writes
 * nothing, but is still checked against reservations. No other write command may be used here: a
 * length of 0 means 256 blocks for WRITE(6), and the whole disk for WRITE SAME.
 *
 * Only a reservation conflict or write protection fails the test. A path that does not answer, or
 * is in ALUA standby, is left to multipath, and a disk may reject the empty write as an illegal
 * request.
 */
int scsi_check_writable(const char *name, char errmsg[static DISK_ERRMSG_SIZE])
{
	char label[SYSFS_TEXT_SIZE];
	struct disk_list paths;

	sysfs_list_running_paths(name, &paths);
	for (size_t i = 0; i < paths.n; i++) {
		uint8_t empty_write_10[10] = {0x2a};
		int status = send_sg_io_command(paths.name[i], empty_write_10,
						sizeof empty_write_10, NULL, 0);
		bool conflict = status == SG_LIB_CAT_RES_CONFLICT;

		if (conflict || status == SG_LIB_CAT_DATA_PROTECT)
			return set_errmsg(errmsg, DISK_ERRMSG_SIZE, conflict ? -EBADE : -EROFS,
					  "%.32s refuses writes on path %.12s: %s",
					  sysfs_display_name(name, label), paths.name[i],
					  conflict ? "reservation conflict" : "write-protected");
	}
	return 0;
}
