/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The watcher's side of the process that keeps a replica's stamp (U18). */
#include "disk/volume/stamp.h"

#include "disk/volume/drbd_helper.h"
#include "lib/util/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define STAMP_INTERVAL_US USEC_PER_SEC
#define STAMP_TIMEOUT_US  (30 * USEC_PER_SEC)
/* Samples are counted instead of time, so that a paused machine does not look like a hung disk. */
#define HUNG_SAMPLES 10
/* This is well above the time after which DRBD gives up on a peer that completes no write. */
#define DEADLOCKED_SAMPLES 20

void stamp_watch_init(struct stamp_watch *watch)
{
	*watch = (struct stamp_watch){.fd = -1, .child = {.pidfd = -1, .output = -1}};
}

/* The process exits when its socket is closed. */
static void close_stamp_socket(struct stamp_watch *watch)
{
	if (watch->fd >= 0)
		(void)close(TAKE_FD(watch->fd));
	watch->waiting = false;
}

void stamp_watch_reset(struct stamp_watch *watch, struct replica *replica)
{
	close_stamp_socket(watch);
	proc_watch_kill(&watch->child);
	watch->due = HA_TIME_ZERO;
	watch->step = 0;
	watch->problem[0] = '\0';
	watch->stalled_samples = watch->deadlocked_samples = 0;
	replica->hung = replica->deadlocked = false;
	replica->stamp_state = STAMP_UNREAD;
}

/*
 * A stamp that was read before stays valid, because no higher one has been published. Otherwise the
 * replica is reported without a stamp, and the core decides whether it had one.
 */
static void note_failure(struct stamp_watch *watch, struct replica *replica, const char *problem)
{
	(void)snprintf(watch->problem, sizeof watch->problem, "%s", problem);
	if (replica->stamp_state != STAMP_UNREAD)
		return;
	replica->stamp_state = STAMP_UNREADABLE;
	replica->stamp = 0;
}

static void start_stamp_process(struct stamp_watch *watch, const struct replica *replica,
				const char *directory)
{
	char id[24], path[PATH_MAX];
	char *argv[] = {(char[]){"/proc/self/exe"}, (char[]){"stamp"}, id, path, NULL};
	struct proc_program program = {.argv = argv, .env = environ, .dies_with_parent = true};
	int fds[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return; /* the caller tries again */
	(void)snprintf(id, sizeof id, "id=%" PRIu32, replica->settings.id);
	(void)snprintf(path, sizeof path, "directory=%s", directory);
	program.input = fds[0];
	watch->fd = fds[1];
	watch->output =
		(struct proc_output){.data = watch->printed, .size = sizeof watch->printed - 1};
	proc_watch_start(&watch->child, &program, &watch->output);
	(void)close(fds[0]);
}

static void receive_reply(struct stamp_watch *watch, struct replica *replica, ha_time now)
{
	char errmsg[PROC_TEXT_SIZE];
	uint64_t stamp;

	if (watch->waiting && recv(watch->fd, &stamp, sizeof stamp, MSG_DONTWAIT) == sizeof stamp) {
		replica->stamp = stamp;
		replica->stamp_state = STAMP_READ;
		watch->problem[0] = '\0';
		watch->waiting = watch->waited = false;
		watch->due = ha_time_add(now, STAMP_INTERVAL_US);
	} else if (watch->fd >= 0 && watch->child.pid <= 0) {
		proc_find_failure_reason(watch->printed, watch->output.n, DISK_REASON, errmsg);
		note_failure(watch, replica, *errmsg ? errmsg : watch->child.result.text);
		close_stamp_socket(watch);
		watch->due = ha_time_add(now, STAMP_INTERVAL_US);
	} else if (watch->waiting && ha_time_reached(watch->due, now)) {
		note_failure(watch, replica,
			     "the disk that stores the replica's metadata is not responding");
		watch->due = HA_TIME_NEVER;
	}
}

static bool is_request_needed(const struct stamp_watch *watch, const struct replica *replica)
{
	return plan_needs_stamp(replica) && (replica->stamp_state != STAMP_READ || watch->step ||
					     plan_stamp_minimum(replica) || *watch->problem);
}

static void sample_disk(struct stamp_watch *watch, struct replica *replica, ha_time now)
{
	bool waits = watch->waiting && disk_activity_is_process_asleep(watch->child.pid);
	struct disk_activity before = watch->activity;
	char path[2 * VOLUME_LVM_SIZE];

	(void)snprintf(path, sizeof path, "/dev/%s/hf-%" PRIu32, replica->settings.group,
		       replica->settings.id);
	watch->activity = disk_activity_read(path);
	if (!disk_activity_is_stalled(&before, &watch->activity, waits && watch->waited))
		watch->stalled_samples = 0;
	else if (watch->stalled_samples < HUNG_SAMPLES)
		watch->stalled_samples++;
	replica->hung = watch->stalled_samples == HUNG_SAMPLES;
	watch->waited = waits;
	watch->sample_due = ha_time_add(now, STAMP_INTERVAL_US);
}

/* Counts the samples in which a write waits in DRBD for neither the disk nor the peer (U15d). */
static void sample_drbd(struct stamp_watch *watch, struct replica *replica)
{
	struct disk_activity before = watch->drbd_activity;
	char path[32];

	(void)snprintf(path, sizeof path, "/dev/drbd%" PRIu32,
		       VOLUME_MINOR_BASE + replica->settings.id % VOLUME_PORTS);
	watch->drbd_activity = disk_activity_read(path);
	if (!replica->drbd.promoted || plan_may_wait_for_peer(&replica->drbd) ||
	    watch->activity.pending_writes || watch->stalled_samples ||
	    !disk_activity_is_stalled(&before, &watch->drbd_activity, false))
		watch->deadlocked_samples = 0;
	else if (watch->deadlocked_samples < DEADLOCKED_SAMPLES)
		watch->deadlocked_samples++;
	replica->deadlocked = watch->deadlocked_samples == DEADLOCKED_SAMPLES;
}

void stamp_watch_poll(struct stamp_watch *watch, struct replica *replica, const char *directory)
{
	ha_time now = clock_boottime();
	struct stamp_request request;

	if (watch->child.pid > 0)
		proc_watch_process_events(&watch->child);
	if (!plan_needs_stamp(replica)) {
		if (watch->fd >= 0 || replica->stamp_state != STAMP_UNREAD)
			stamp_watch_reset(watch, replica);
		return;
	}
	receive_reply(watch, replica, now);
	if (ha_time_reached(watch->sample_due, now)) {
		sample_disk(watch, replica, now);
		sample_drbd(watch, replica);
	}
	/* Keep the step when the replica's use ends, so that its last writes are stamped too. */
	if (plan_stamp_step(replica) > watch->step)
		watch->step = plan_stamp_step(replica);
	if (replica->directive.stamp_action != STAMP_ADVANCE)
		watch->step = 0;
	if (watch->waiting || !is_request_needed(watch, replica) ||
	    !ha_time_reached(watch->due, now))
		return;
	if (watch->fd < 0 && watch->child.pid <= 0)
		start_stamp_process(watch, replica, directory);
	/* The stamp must be compared before it advances. */
	request =
		(struct stamp_request){.step = replica->stamp_state == STAMP_READ ? watch->step : 0,
				       .minimum = plan_stamp_minimum(replica)};
	watch->waiting = watch->fd >= 0 && send(watch->fd, &request, sizeof request,
						MSG_DONTWAIT | MSG_NOSIGNAL) == sizeof request;
	watch->due = ha_time_add(now, watch->waiting ? STAMP_TIMEOUT_US : STAMP_INTERVAL_US / 10);
	if (watch->waiting && request.step)
		watch->step = plan_stamp_step(replica);
}

ha_time stamp_watch_deadline(const struct stamp_watch *watch, const struct replica *replica)
{
	ha_time due = watch->child.pid > 0 ? watch->child.deadline : HA_TIME_NEVER;

	if (watch->waiting || is_request_needed(watch, replica))
		due = ha_time_min(due, watch->due);
	return plan_needs_stamp(replica) ? ha_time_min(due, watch->sample_due) : due;
}
