/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides whether this node's system disk has failed, and tells the core (P12). */
#include "agent/daemon/node/system_disk.h"

#include "agent/daemon/worker_client.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define INTERVAL_TICKS 5
#define OVERDUE_TICKS  2  /* A node whose reading takes this long is no target for a move. */
#define SLOW_TICKS     10 /* A reading that takes this long makes the disk suspect. */
/*
 * If the disks of all nodes fail together, the standbys must have withdrawn SYSTEM_DISK_SOUND
 * before the owner reports the failure. This number of readings, one a second, therefore takes well
 * over INTERVAL_TICKS + OVERDUE_TICKS.
 */
#define ERRORS_TO_FAIL	15
#define STALLED_TO_FAIL 30 /* ticks; the default timeout of a SCSI command */
#define SUSPECT_TICKS	30 /* After a common outage, the disks do not return at the same time. */

void system_disk_init(struct system_disk_check *check, struct daemon_context *ctx,
		      struct worker_client *worker)
{
	*check = (struct system_disk_check){.ctx = ctx, .worker = worker, .age = INTERVAL_TICKS};
}

/* Other errors, such as a lack of memory or a missing file, say nothing about the disk. */
static bool is_disk_fault(int error)
{
	static const int faults[] = {EIO,     EROFS,   EUCLEAN,	  EBADMSG,   ENXIO, ENODEV,
				     ENODATA, ENOLINK, EREMOTEIO, ETIMEDOUT, EILSEQ};

	for (size_t i = 0; i < sizeof faults / sizeof *faults; i++)
		if (error == faults[i])
			return true;
	return false;
}

static void record_failure(struct system_disk_check *check, enum system_disk_role role,
			   const char *fault)
{
	const char *name = check->devices[role].reading.name;

	if (!*name)
		name = role == SYSTEM_DISK_STATE ? "the state directory" : WORKER_PROGRAM;
	check->failed = true;
	(void)snprintf(check->reason, sizeof check->reason, "%.59s: %.34s", name, fault);
}

static void on_reading_done(void *userdata, bool ok, const char *reply, size_t n)
{
	struct system_disk_check *check = userdata;
	struct system_disk_reading readings[SYSTEM_DISK_ROLE_COUNT_];
	int faulty = -1;

	check->running = false;
	check->passed = ok && n == sizeof readings;
	if (!check->passed)
		return;
	memcpy(readings, reply, sizeof readings);
	for (int i = SYSTEM_DISK_ROLE_COUNT_; i-- > 0;) {
		if (readings[i].name[0])
			check->devices[i].reading = readings[i];
		check->passed &= readings[i].error == 0;
		faulty = is_disk_fault(readings[i].error) ? i : faulty;
	}
	check->errors = faulty < 0 ? 0 : check->errors + 1;
	check->failed &= !check->passed;
	if (faulty >= 0)
		check->suspect = SUSPECT_TICKS;
	if (check->errors >= ERRORS_TO_FAIL)
		record_failure(check, (enum system_disk_role)faulty,
			       strerror(readings[faulty].error));
}

static void start_reading(struct system_disk_check *check)
{
	const struct worker_job job = {.queue = WORKER_QUEUE_SYSTEM_DISK,
				       .args = {"disks", check->ctx->config->state_directory},
				       .done = on_reading_done,
				       .userdata = check};

	for (int i = 0; i < SYSTEM_DISK_ROLE_COUNT_; i++)
		check->devices[i].stalled = 0;
	check->age = 0;
	check->running = worker_submit_job(check->worker, &job) >= 0;
	check->passed &= check->running;
}

/*
 * A slow disk still completes requests, and the disk of a worker that lacks CPU time has none in
 * flight. The device mapper may count a request when it begins, but adds its time only when it
 * ends. Reading these statistics involves no I/O.
 */
static void sample_device_activity(struct system_disk_device *device)
{
	uint64_t read_ms = 0, write_ms = 0, in_flight = 0;
	char path[64], line[512];

	(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/stat", device->reading.major,
		       device->reading.minor);
	if (file_read_line(path, line, sizeof line))
		/* NOLINTNEXTLINE(cert-err34-c): the kernel wrote it */
		(void)sscanf(line, "%*s %*s %*s %" SCNu64 " %*s %*s %*s %" SCNu64 " %" SCNu64,
			     &read_ms, &write_ms, &in_flight);
	device->stalled =
		in_flight && read_ms + write_ms == device->busy_ms ? device->stalled + 1 : 0;
	device->busy_ms = read_ms + write_ms;
}

static void watch_pending_reading(struct system_disk_check *check)
{
	for (int i = 0; i < SYSTEM_DISK_ROLE_COUNT_; i++) {
		sample_device_activity(&check->devices[i]);
		if (check->devices[i].stalled >=
			    ha_time_scale(STALLED_TO_FAIL, check->ctx->timeout_ratio) &&
		    !check->failed)
			record_failure(check, (enum system_disk_role)i, "it does not respond");
	}
	if (check->age >= SLOW_TICKS)
		check->suspect = SUSPECT_TICKS;
}

static enum system_disk judge_disk(const struct system_disk_check *check)
{
	if (check->failed)
		return SYSTEM_DISK_FAILED;
	if (check->suspect)
		return SYSTEM_DISK_SUSPECT;
	return check->passed && !(check->running && check->age >= OVERDUE_TICKS)
		       ? SYSTEM_DISK_SOUND
		       : SYSTEM_DISK_UNKNOWN;
}

void system_disk_tick(struct system_disk_check *check)
{
	struct daemon_context *ctx = check->ctx;
	struct core_peer_info self;
	enum system_disk state;

	core_get_peer_info(ctx->core, ctx->self, clock_boottime(), &self);
	/* After a hot restart, only the core remembers the verdict of the previous daemon. */
	if (!check->has_ticked && self.system_disk >= SYSTEM_DISK_SUSPECT) {
		check->failed = self.system_disk == SYSTEM_DISK_FAILED;
		check->suspect = SUSPECT_TICKS;
	}
	check->has_ticked = true;
	check->age++;
	check->suspect -= check->suspect && !check->failed;
	if (check->running)
		watch_pending_reading(check);
	else if (check->age >= INTERVAL_TICKS || check->errors)
		start_reading(check);
	state = judge_disk(check);
	if (state != self.system_disk)
		ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_SYSTEM_DISK,
							  .system_disk = {.state = (uint8_t)state,
									  .text = check->reason}});
}

void system_disk_apply_event(struct system_disk_check *check, const struct event *event)
{
	if (event->origin >= NODES_MAX)
		return;
	if (event->id == EVENT_SYSTEM_DISK_FAILED)
		memcpy(check->failures[event->origin], event->text, EVENT_TEXT_SIZE);
	else if (event->id == EVENT_SYSTEM_DISK_RECOVERED)
		check->failures[event->origin][0] = '\0';
}
