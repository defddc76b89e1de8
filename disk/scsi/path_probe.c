/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Determines which paths to a disk work (E20). The kernel's view is not enough: on an idle standby
 * a dead path looks active until multipathd checks it, and forever if multipathd is stopped. Each
 * path is therefore probed by a thread, which may block for as long as the path hangs.
 */
#include "disk/scsi/backing.h"
#include "disk/scsi/paths.h"
#include "disk/scsi/queueing.h"
#include "disk/scsi/sysfs.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <scsi/sg.h>
#include <scsi/sg_lib.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/ioctl.h>

/*
 * A path counts as responsive if it has answered a probe this recently. HANDOVER_US in
 * agent/core/group/storage_loss.c relies on this value.
 */
#define PROMPT_US (5 * USEC_PER_SEC)
/*
 * A path counts as failed if a probe has had no reply for this long. A busy disk can take many
 * seconds to reply.
 */
#define SILENT_US (45 * USEC_PER_SEC)
/*
 * Timeout of the SCSI command that probes a path. It must not be short, because the kernel resets
 * the device when a command times out.
 */
#define COMMAND_TIMEOUT_MS 60000
#define BLOCK_SIZE	   4096
#define STACK_SIZE	   (256 * 1024)

enum probe_state { PROBE_IDLE, PROBE_RUNNING, PROBE_GOOD, PROBE_FAILED };

struct path {
	struct path *next;
	char name[DISK_NAME_SIZE];
	/* enum probe_state; while it is PROBE_RUNNING, a thread uses this structure */
	atomic_int probe;
	ha_time probe_started, seen;
	/* when the last successful probe began, or when the path was first seen */
	ha_time answered;
	bool failed; /* the path was found down, and has not answered since */
};

static struct path *paths;

/* ---- in a thread ---- */

bool path_reply_is_good(unsigned int status, const uint8_t *sense, size_t n)
{
	struct sg_scsi_sense_hdr header;

	/* any other status, even busy or reservation conflict, shows that the path works */
	if (status != SAM_STAT_CHECK_CONDITION)
		return true;
	if (!sg_scsi_normalize_sense(sense, (int)n, &header))
		return false;
	/* An ALUA port that is in transition or on standby serves I/O once multipath selects it. */
	if (header.sense_key == SPC_SK_NOT_READY)
		return header.asc == 0x04 && (header.ascq == 0x0a || header.ascq == 0x0b);
	return header.sense_key != SPC_SK_ILLEGAL_REQUEST &&
	       header.sense_key != SPC_SK_HARDWARE_ERROR;
}

static bool probe_path_device(const char *name)
{
	uint8_t block[BLOCK_SIZE] __attribute__((aligned(BLOCK_SIZE)));
	uint8_t test_unit_ready[6] = {0}, sense[32] = {0};
	struct sg_io_hdr io = {.interface_id = 'S',
			       .dxfer_direction = SG_DXFER_NONE,
			       .cmdp = test_unit_ready,
			       .cmd_len = sizeof test_unit_ready,
			       .sbp = sense,
			       .mx_sb_len = sizeof sense,
			       .timeout = COMMAND_TIMEOUT_MS};
	char device[DISK_NAME_SIZE + 8];
	_cleanup_close_ int fd = -1;

	(void)snprintf(device, sizeof device, "/dev/%s", name);
	fd = open(device, O_RDONLY | O_DIRECT | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return false;
	if (ioctl(fd, SG_IO, &io) == 0)
		return (io.status || !io.host_status) &&
		       path_reply_is_good(io.status, sense, io.sb_len_wr);
	/* The path is not a SCSI device, or this process may not send it commands. */
	return (errno == ENOTTY || errno == EINVAL || errno == EPERM) &&
	       pread(fd, block, sizeof block, 0) == (ssize_t)sizeof block;
}

static void *run_probe_thread(void *userdata)
{
	struct path *path = userdata;

	atomic_store(&path->probe, probe_path_device(path->name) ? PROBE_GOOD : PROBE_FAILED);
	return NULL;
}

/* ---- in the main loop ---- */

static void start_probe(struct path *path, ha_time now)
{
	pthread_attr_t attributes;
	pthread_t thread;

	if (pthread_attr_init(&attributes) != 0)
		return;
	(void)pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	(void)pthread_attr_setstacksize(&attributes, STACK_SIZE);
	path->probe_started = now;
	atomic_store(&path->probe, PROBE_RUNNING);
	if (pthread_create(&thread, &attributes, run_probe_thread, path) != 0) {
		atomic_store(&path->probe, PROBE_IDLE);
		/* out of memory; do not count this as a failure of the path */
		path->answered = now;
	}
	(void)pthread_attr_destroy(&attributes);
}

static struct path *find_or_add_path(const char *name, ha_time now)
{
	struct path *path = paths;

	while (path && strcmp(path->name, name) != 0)
		path = path->next;
	if (path || !(path = calloc(1, sizeof *path)))
		return path;
	(void)snprintf(path->name, sizeof path->name, "%.31s", name);
	path->answered = now;
	path->next = paths;
	return paths = path;
}

/*
 * Returns whether the kernel considers the transport of a path to be up. The SCSI state is
 * "blocked" while the transport reconnects, and "transport-offline" once it has given up; "quiesce"
 * is a short pause of a working device. For NVMe, the working state is "live".
 */
static bool transport_is_up(const char *name)
{
	char state[SYSFS_TEXT_SIZE];

	return !*sysfs_read_text(name, "device/state", state) || strcmp(state, "running") == 0 ||
	       strcmp(state, "quiesce") == 0 || strcmp(state, "live") == 0;
}

static void collect_and_restart_probe(struct path *path, ha_time now)
{
	int result = atomic_load(&path->probe);
	bool up = transport_is_up(path->name);

	path->seen = now;
	if (result == PROBE_GOOD)
		path->answered = path->probe_started;
	if (result == PROBE_GOOD || result == PROBE_FAILED) {
		path->failed = result == PROBE_FAILED;
		atomic_store(&path->probe, PROBE_IDLE);
	}
	path->failed |= !up;
	if (up && result != PROBE_RUNNING)
		start_probe(path, now);
}

static void add_path_to_count(const char *name, ha_time now, struct path_count *count)
{
	struct path *path = find_or_add_path(name, now);
	bool probing;

	if (!path)
		return;
	/* update each path only once, although several resources can share a disk */
	if (path->seen.us != now.us)
		collect_and_restart_probe(path, now);
	/*
	 * A path can only count as slow while a probe from an earlier pass is still outstanding.
	 * Without this condition, a scheduling delay of this process would be blamed on the path.
	 */
	probing = path->probe_started.us != now.us;
	count->total++;
	count->answered = ha_time_max(count->answered, path->answered);
	if (path->failed || (probing && ha_time_since(now, path->probe_started) >= SILENT_US))
		return;
	count->working++;
	count->answering |= !probing || ha_time_since(now, path->answered) < PROMPT_US;
}

static void count_multipath_paths(const char *disk, ha_time now, struct path_count *count)
{
	_cleanup_list_ struct sysfs_list slaves = sysfs_list_directory(disk, "slaves");
	struct dm_map map;

	for (int i = 0; i < slaves.n; i++)
		add_path_to_count(slaves.entry[i]->d_name, now, count);
	if (dm_map_read(disk, &map) >= 0 && map.working_paths < count->working)
		count->working = map.working_paths;
}

bool paths_probe_and_count(const char *disk, ha_time now, struct path_count *ret)
{
	char state[SYSFS_TEXT_SIZE];

	*ret = (struct path_count){0};
	if (disk_is_multipath(disk))
		count_multipath_paths(disk, now, ret);
	else if (strncmp(disk, "sd", 2) == 0 && *sysfs_read_text(disk, "device/state", state))
		add_path_to_count(disk, now, ret);
	else
		return false;
	ret->prompt = ret->working && ret->answering;
	return true;
}

void paths_prune_unseen(ha_time now)
{
	for (struct path **link = &paths, *path; (path = *link);) {
		if (path->seen.us == now.us || atomic_load(&path->probe) == PROBE_RUNNING) {
			link = &path->next;
			continue;
		}
		*link = path->next;
		free(path);
	}
}
