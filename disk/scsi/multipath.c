/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Sends reservation commands over all paths of a disk (docs/design/disk.md, E9). It uses
 * mpathpersist, which also informs multipathd, so that a returning path is registered before it is
 * used. This file also registers paths that appear during a command, and repairs multipathd's key
 * file.
 */
#include "disk/scsi/backing.h"
#include "disk/scsi/scsi.h"

#include "include/ipc/disk.h"
#include "include/proc.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#define KEYS "/etc/multipath/prkeys"
/* exit status of mpathpersist if reservation_key in multipath.conf is wrong or missing */
#define BAD_CONFIG 1

/*
 * Replaces NUL bytes in multipathd's file of reservation keys with newlines. Returns 1 if the file
 * was repaired, 0 if it was intact, or -errno. multipathd appends keys without syncing the file, so
 * after a power failure the file may contain zeros. multipathd cannot read past the zeros, and
 * would reject every key from then on.
 */
int multipath_repair_prkeys_file(const char *path)
{
	struct flock lock = {.l_type = F_WRLCK}; /* the same lock that multipathd takes */
	_cleanup_close_ int fd = open(path, O_RDWR | O_CLOEXEC);
	char block[4096], *zero;
	int repaired = 0;
	ssize_t n;

	if (fd < 0 || fcntl(fd, F_SETLKW, &lock) < 0)
		return -errno;
	for (off_t at = 0; (n = pread(fd, block, sizeof block, at)) > 0; at += n) {
		if (!memchr(block, '\0', (size_t)n))
			continue;
		while ((zero = memchr(block, '\0', (size_t)n)))
			*zero = '\n';
		if (pwrite(fd, block, (size_t)n, at) != n)
			return -EIO;
		repaired = 1;
	}
	return fsync(fd) < 0 ? -errno : repaired;
}

/*
 * Returns the cause of an error from the output of mpathpersist. It is on the first line, sometimes
 * after a timestamp and " | ".
 */
static const char *extract_error_cause(char *printed)
{
	const char *bar;

	printed[strcspn(printed, "\n")] = '\0';
	bar = strstr(printed, "| ");
	return bar ? bar + 2 : *printed ? printed : "failed";
}

static int run_mpathpersist(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
			    char errmsg[static DISK_ERRMSG_SIZE])
{
	static const char *const options[] = {[SCSI_RESERVE] = "--reserve",
					      [SCSI_PREEMPT] = "--preempt-abort",
					      [SCSI_REGISTER] = "--register-ignore"};
	char key[40], other[40], printed[1024];
	const char *argv[] = {MULTIPATH_PROGRAM,
			      "--out",
			      options[cmd->action],
			      key,
			      other,
			      cmd->aptpl ? "--param-aptpl" : "--prout-type=5",
			      disk->path,
			      NULL};
	struct proc_output output = {.data = printed, .size = sizeof printed - 1};
	int status;

	(void)snprintf(key, sizeof key, "--param-rk=%" PRIx64, cmd->key);
	(void)snprintf(other, sizeof other, "--param-sark=%" PRIx64, cmd->action_key);
	status = proc_run_command(&(struct proc_program){.argv = (char *const *)(uintptr_t)argv},
				  &output);
	printed[output.n] = '\0';
	if (status == 0)
		return 0;
	if (status == -ENOENT)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, status,
				  "%s: " MULTIPATH_PROGRAM " is not installed", disk->path);
	if (status == BAD_CONFIG)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EINVAL,
				  "%s: multipath.conf needs \"reservation_key file\"", disk->path);
	return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EIO, "%s: " MULTIPATH_PROGRAM ": %.42s",
			  disk->path, extract_error_cause(printed));
}

/*
 * Returns whether `key` is registered on fewer paths than the disk has. That happens if a path has
 * appeared during the registration. A failed path also counts as unregistered.
 */
static bool has_unregistered_path(const struct scsi_disk *disk, uint64_t key)
{
	char errmsg[DISK_ERRMSG_SIZE];
	struct scsi_pr_state now;
	unsigned int n = 0;

	if (scsi_read_pr_state(disk, true, &now, errmsg) < 0)
		return false;
	for (size_t i = 0; i < now.n; i++)
		n += now.key[i] == key;
	return n < disk_count_paths(disk->path + strlen("/dev/"));
}

static int register_on_all_paths(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
				 char errmsg[static DISK_ERRMSG_SIZE])
{
	int r;

	if (multipath_repair_prkeys_file(KEYS) > 0)
		(void)fprintf(stderr, DISK_REASON KEYS
			      " was damaged by a power cut and has been repaired\n");
	r = run_mpathpersist(disk, cmd, errmsg);
	return r == 0 && cmd->action_key && has_unregistered_path(disk, cmd->action_key)
		       ? run_mpathpersist(disk, cmd, errmsg)
		       : r;
}

int multipath_send_pr_command(const struct scsi_disk *disk, const struct scsi_pr_command *cmd,
			      char errmsg[static DISK_ERRMSG_SIZE])
{
	struct scsi_pr_command reregister = {
		.action = SCSI_REGISTER, .action_key = cmd->key, .aptpl = true};
	char ignored[DISK_ERRMSG_SIZE];
	int r;

	if (cmd->action == SCSI_REGISTER)
		return register_on_all_paths(disk, cmd, errmsg);
	r = run_mpathpersist(disk, cmd, errmsg);
	if (r == 0)
		return 0;
	/*
	 * mpathpersist may have chosen a path that has just recovered and is not registered yet.
	 * Register again, so that the next attempt works.
	 */
	if (register_on_all_paths(disk, &reregister, ignored) < 0) {
		reregister.aptpl = false;
		(void)register_on_all_paths(disk, &reregister, ignored);
	}
	return r;
}
