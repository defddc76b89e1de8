/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast-volume watch` manages the replicas on this node for as long as holdfastd runs. For each
 * volume it repeats this cycle:
 *
 *   1. holdfastd sends the desired state and directives, and DRBD the actual state.
 *   2. plan.c chooses the next step. A command, such as a snapshot, is also a step.
 *   3. A child process executes it (main.c), so a hung step blocks only its volume.
 *   4. The result is applied, and changes are reported to holdfastd. A failed step
 *      is retried with exponential backoff.
 *
 * The sections from "messages from holdfastd" on follow this order. The loop is last.
 */
#include "disk/volume/plan.h"
#include "disk/volume/stamp.h"
#include "disk/volume/volume.h"

#include "lib/util/backoff.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

/*
 * Size of the table of volumes. It has room for the current volumes, and for removed ones that are
 * still being taken down.
 */
#define SLOTS_MAX	(2 * VOLUMES_MAX)
#define EVENTS_PAUSE_US USEC_PER_SEC
#define LINE_SIZE	1024
/* maximum number of volumes whose writes are suspended at the same time */
#define SUSPENDS_MAX 8
#define OUTPUT_SIZE  8192

/* timeout of a whole step; each tool within it has a shorter one */
#define STEP_LIMIT_US  (300 * USEC_PER_SEC)
#define PAUSE_FIRST_US USEC_PER_SEC
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)
/* A replica's disk counts as healthy again once it has stayed attached for this long. */
#define DISK_STABLE_US	 (300 * USEC_PER_SEC)
#define SETTLE_US	 (200 * USEC_PER_MSEC)
#define LIST_INTERVAL_US (300 * USEC_PER_SEC) /* maximum age of the reported free space */
/* A thin pool may fill up, so its space is read more often, and sooner if much is written. */
#define POOL_INTERVAL_US     (60 * USEC_PER_SEC)
#define POOL_INTERVAL_MIN_US (2 * USEC_PER_SEC)
#define PROGRESS_US	     (2 * USEC_PER_SEC)
#define STOP_CHECK_US	     (5 * USEC_PER_SEC) /* maximum delay in noticing a failed stop */
/* how long the watcher waits for a starting volume to set up its site replication */
#define START_US (3 * USEC_PER_SEC)

/* The message with which a command is rejected while the volume's writes are blocked (U9c). */
#define WRITES_WAIT "writes are currently blocked: try again"

/*
 * Backoff state: the operation `step` is not run again before `retry_at`. Other operations on the
 * volume are not delayed.
 */
struct retry {
	enum replica_step step;
	ha_time retry_at;
	uint64_t pause_us;
};

/* The progress of a resync. */
struct progress {
	ha_time at;
	uint64_t kib; /* amount of data that remained to be copied at the time `at` */
	uint64_t left_us;
};

/* The state of one volume, and the work in progress for it. */
struct volume_state {
	struct replica replica;
	const char *directory; /* VOLUME_RUN_SUBDIR below the run directory */
	int daemon_fd;	       /* the socket to holdfastd */

	struct volume_report last_report;
	enum replica_step running_step;
	/* The running step was killed to make way for an urgent step; see is_urgent_step(). */
	bool preempted;
	/*
	 * Whether DRBD has reported a change of the connection to the peer, or to the other site,
	 * since the running step began.
	 */
	bool link_changed, site_link_changed;
	/* the replica move (settings.moved) for which the last STEP_UP was started */
	uint64_t creating_for_move;
	uint64_t step_bytes; /* the volume size (settings.bytes) when the running step began */
	struct proc_watch child;
	struct proc_output output;
	char printed[OUTPUT_SIZE];
	/*
	 * The process that runs STEP_SITE_RESTORE or STEP_ROLL_BACK, in parallel with other steps.
	 */
	struct proc_watch restorer;
	/* the snapshot that STEP_ROLL_BACK restores; "" for STEP_SITE_RESTORE */
	char restored[NAME_SIZE];
	/* the site replication settings have changed since the running step began */
	bool pair_changed;
	/*
	 * Retry delays for the steps on the replica (`retry`) and for those on the site replication
	 * (`pair_retry`).
	 */
	struct retry retry, pair_retry;
	ha_time up_at; /* when the last STEP_UP ended */
	char problem[PROC_TEXT_SIZE], pair_problem[PROC_TEXT_SIZE];
	/* the pending command from holdfastd; its `number` is 0 if there is none */
	struct volume_command command;
	/*
	 * A queued request to abort blocked writes. The request arrived while `command` was
	 * pending, and will run next. Its `number` is 0 if no request is queued.
	 */
	struct volume_command pending_abort;
	bool runs_command;  /* the running step executes `command` */
	ha_time queried_at; /* when the last STEP_QUERY ended */
	struct progress progress, pair_progress;
	ha_time listed_at;	 /* when the last STEP_LIST ended */
	ha_time stop_checked_at; /* when the last check for an incomplete stop was made */
	uint64_t listed_sectors; /* how much had been written to the replica by then */
	struct stamp_watch stamp;
};

/* A process that suspends the writes of one volume for a snapshot. */
struct io_suspend {
	uint32_t id; /* ID of the volume */
	struct proc_watch child;
	struct proc_output output;
	char printed[256];
	int resume_fd; /* pipe to the child, closed to resume writes; -1: none */
	/* Request IDs of holdfastd's unanswered suspend and resume commands, or 0 for none. */
	uint32_t suspend_number;
	uint32_t resume_number;
};

struct volume_watcher {
	int daemon_fd;
	const char *directory;
	struct volume_state *volumes[SLOTS_MAX];
	struct proc_watch events; /* the process that runs `drbdsetup events2` */
	struct proc_output output;
	char line[LINE_SIZE]; /* the incomplete current line */
	size_t filled;
	bool has_settings;   /* holdfastd has listed all volumes */
	bool has_drbd_state; /* DRBD's initial state has been read completely */
	/*
	 * DRBD reported changes while it was printing its initial state, so parts of that state may
	 * be outdated.
	 */
	bool mixed;
	struct volume_state *found; /* the volume that the current line of DRBD events is about */
	bool site;		  /* the current line is about that volume's inter-site resource */
	struct drbd_state before; /* the DRBD state before the current line was applied */
	ha_time events_at;
	struct io_suspend suspends[SUSPENDS_MAX];
	bool leaving; /* the node is leaving; reply to holdfastd once all volumes are down */
};

static struct volume_state *find_volume_state(const struct volume_watcher *w, uint32_t id)
{
	for (size_t i = 0; i < SLOTS_MAX; i++)
		if (w->volumes[i] && w->volumes[i]->replica.settings.id == id)
			return w->volumes[i];
	return NULL;
}

static struct volume_state *find_or_add_volume_state(struct volume_watcher *w, uint32_t id)
{
	struct volume_state *v = find_volume_state(w, id);

	for (size_t i = 0; !v && i < SLOTS_MAX; i++) {
		if (w->volumes[i])
			continue;
		v = w->volumes[i] = calloc(1, sizeof *v);
		if (!v)
			return NULL;
		v->replica.settings.id = id;
		v->directory = w->directory;
		v->daemon_fd = w->daemon_fd;
		stamp_watch_init(&v->stamp);
		return v;
	}
	return v;
}

static bool is_resyncing(const struct drbd_state *d)
{
	return d->resync == RESYNC_TARGET || d->resync == RESYNC_SOURCE;
}

/*
 * Returns whether the replica is promoted and connected, but its peer receives no writes because
 * DRBD has not begun a resync (U11c).
 */
static bool is_withholding_writes(const struct drbd_state *d)
{
	return d->promoted && d->disk == DRBD_UP_TO_DATE && d->peer_disk == DRBD_INCONSISTENT &&
	       d->link == DRBD_CONNECTED &&
	       (d->resync == RESYNC_ESTABLISHED || d->resync == RESYNC_OTHER);
}

/* ---- messages to holdfastd ---- */

static void send_to_daemon(int daemon_fd, const void *message, size_t n)
{
	/* Ignore EPIPE: it means that holdfastd has exited, which the main loop detects. */
	if (send(daemon_fd, message, n, MSG_NOSIGNAL) < 0 && errno != EPIPE)
		log_err("cannot report the volume state to holdfastd: %m");
}

static void reply_to_command(int daemon_fd, uint32_t number, const char *problem)
{
	struct volume_done done = {.kind = VOLUME_MESSAGE_DONE, .number = number, .ok = !*problem};

	(void)snprintf(done.problem, sizeof done.problem, "%s", problem);
	send_to_daemon(daemon_fd, &done, sizeof done);
}

/*
 * Returns a sequence number for the next state change that is reported to holdfastd. It is derived
 * from the clock, so that a restarted watcher does not reuse numbers.
 */
static uint32_t next_state_change_number(const struct replica *c)
{
	uint32_t now = (uint32_t)(clock_boottime().us / USEC_PER_MSEC);

	return now > c->change ? now : c->change + 1;
}

static void report_replica_if_changed(struct volume_state *v)
{
	struct replica *c = &v->replica;
	struct volume_report report;
	enum report_change difference;

	if (!c->ever_queried || c->ahead_unknown ||
	    (plan_needs_stamp(c) && c->stamp_state == STAMP_UNREAD))
		return;
	plan_build_replica_report(c, &report);
	report.left_us = report.percent < 100 ? v->progress.left_us : 0;
	plan_describe_problem(c, *v->problem ? v->problem : v->stamp.problem, &report);
	difference = v->last_report.kind ? plan_compare_reports(&v->last_report, &report)
					 : REPORT_STATE_CHANGED;
	if (difference == REPORT_UNCHANGED)
		return;
	report.change =
		difference == REPORT_STATE_CHANGED ? next_state_change_number(c) : c->change;
	c->change = report.change;
	c->executed_directive = report.directive;
	c->reported_state = report.replica_state;
	v->last_report = report;
	send_to_daemon(v->daemon_fd, &report, sizeof report);
}

static void report_site_if_changed(struct volume_state *v)
{
	struct site_replication *p = &v->replica.pair;
	struct volume_pair_report report;

	if (!plan_build_site_report(&v->replica, &report))
		return;
	report.left_us = report.percent < 100 ? v->pair_progress.left_us : 0;
	(void)snprintf(report.problem, sizeof report.problem, "%s", v->pair_problem);
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): it is cleared as a whole */
	if (p->last_report.kind && memcmp(&p->last_report, &report, sizeof report) == 0)
		return;
	memcpy(&p->last_report, &report, sizeof report);
	send_to_daemon(v->daemon_fd, &report, sizeof report);
}

/*
 * Reports to holdfastd that the state of the replica is unknown, because DRBD does not work on this
 * node.
 */
static void report_drbd_unavailable(struct volume_state *v, const char *problem)
{
	struct volume_report unknown = {.kind = VOLUME_MESSAGE_REPORT,
					.id = v->replica.settings.id,
					.replica_state = REPLICA_UNKNOWN};

	if (strcmp(v->problem, problem) == 0)
		return;
	(void)snprintf(v->problem, sizeof v->problem, "%s", problem);
	(void)snprintf(unknown.problem, sizeof unknown.problem, "%s", problem);
	send_to_daemon(v->daemon_fd, &unknown, sizeof unknown);
}

static void send_snapshot_list(struct volume_state *v)
{
	struct volume_snapshot all[VOLUME_SNAPSHOTS_MAX];
	uint8_t n = 0;

	v->replica.has_consistent_snapshot = false;
	v->replica.pair.snapshot_wall_us = 0;
	for (const char *line = v->printed; line && n < VOLUME_SNAPSHOTS_MAX;
	     line = strchr(line, '\n')) {
		uint64_t time_s;

		line += *line == '\n';
		all[n] = (struct volume_snapshot){.kind = VOLUME_MESSAGE_SNAPSHOT,
						  .id = v->replica.settings.id};
		/* NOLINTNEXTLINE(cert-err34-c) */
		if (sscanf(line, "snapshot %31s %" SCNu64 " %" SCNu64, all[n].name, &time_s,
			   &all[n].bytes) != 3)
			continue;
		if (strcmp(all[n].name, CONSISTENT_SNAPSHOT) == 0)
			v->replica.has_consistent_snapshot = true;
		else if (strcmp(all[n].name, SITE_SNAPSHOT) == 0)
			v->replica.pair.snapshot_wall_us = time_s * USEC_PER_SEC;
		else
			all[n++].created_wall_us = time_s * USEC_PER_SEC;
	}
	if (n == 0)
		all[0] = (struct volume_snapshot){.kind = VOLUME_MESSAGE_SNAPSHOT,
						  .id = v->replica.settings.id};
	for (uint8_t i = 0; i < n || i == 0; i++) {
		all[i].index = i;
		all[i].n = n;
		send_to_daemon(v->daemon_fd, &all[i], sizeof all[i]);
	}
}

/* ---- retries ---- */

static bool is_site_step(enum replica_step step)
{
	return step == STEP_SITE_CONFIGURE || step == STEP_SITE_CONNECT ||
	       step == STEP_SITE_DISCONNECT || step == STEP_SITE_DROP_SNAPSHOT ||
	       step == STEP_SITE_RESTORE || step == STEP_ROLL_BACK;
}

static struct retry *get_retry_for_step(struct volume_state *v, enum replica_step step)
{
	return is_site_step(step) ? &v->pair_retry : &v->retry;
}

static void delay_step_retry(struct volume_state *v, enum replica_step step)
{
	struct retry *r = get_retry_for_step(v, step);

	r->pause_us = backoff_next_us(r->pause_us, PAUSE_FIRST_US, PAUSE_MAX_US);
	r->step = step;
	r->retry_at = ha_time_add(clock_boottime(), r->pause_us);
}

static void reset_backoff(struct retry *r)
{
	*r = (struct retry){0};
}

/*
 * Clears an expired retry delay, even if the delayed step is no longer needed. If the delay stayed
 * set, next_volume_deadline() would keep returning a past time, and the main loop would spin.
 */
static void expire_backoff(struct retry *r)
{
	if (ha_time_reached(r->retry_at, clock_boottime()))
		r->step = STEP_NONE;
}

/* Returns `step`, or STEP_NONE if its retry delay has not expired yet. */
static enum replica_step step_unless_backed_off(struct volume_state *v, enum replica_step step)
{
	return step == get_retry_for_step(v, step)->step ? STEP_NONE : step;
}

/*
 * Records that STEP_UP has just attached the disk. Returns true if the previous attach was less
 * than DISK_STABLE_US ago, which suggests that the disk keeps failing.
 */
static bool record_attach_and_check_flapping(struct volume_state *v)
{
	ha_time before = v->up_at;

	v->up_at = clock_boottime();
	return ha_time_since(v->up_at, before) < DISK_STABLE_US;
}

/*
 * Briefly prevents a step that has just succeeded from running again. Until DRBD's event arrives,
 * the cached state still looks as if the step were needed.
 */
static void delay_step_repeat(struct volume_state *v, enum replica_step step)
{
	*get_retry_for_step(v, step) =
		(struct retry){.step = step, .retry_at = ha_time_add(clock_boottime(), SETTLE_US)};
}

/* ---- simultaneous snapshots (U14) ---- */

/*
 * Closes the standard input of the suspending child process, which makes it resume the volume's
 * writes.
 */
static void resume_suspended_writes(struct io_suspend *h)
{
	if (h->resume_fd >= 0)
		(void)close(h->resume_fd);
	h->resume_fd = -1;
}

/*
 * Returns the entry of the process that has suspended the volume's writes, or NULL if there is
 * none.
 */
static struct io_suspend *find_volume_suspend(struct volume_watcher *w, uint32_t id)
{
	for (size_t i = 0; i < SUSPENDS_MAX; i++)
		if (w->suspends[i].child.pid > 0 && w->suspends[i].id == id)
			return &w->suspends[i];
	return NULL;
}

static struct io_suspend *find_free_suspend_slot(struct volume_watcher *w)
{
	for (size_t i = 0; i < SUSPENDS_MAX; i++)
		if (w->suspends[i].child.pid <= 0)
			return &w->suspends[i];
	return NULL;
}

static void start_suspend_process(struct volume_watcher *w, const struct volume_command *cmd,
				  const char *name)
{
	struct io_suspend *h = find_volume_suspend(w, cmd->id) ? NULL : find_free_suspend_slot(w);
	char id[24], named[NAME_SIZE + 8], directory[PATH_MAX];
	char *argv[] = {(char[]){"/proc/self/exe"}, (char[]){"hold"}, id, named, directory, NULL};
	struct proc_program program = {.argv = argv, .env = environ};
	int fds[2];

	if (!h || pipe2(fds, O_CLOEXEC) < 0) {
		reply_to_command(w->daemon_fd, cmd->number,
				 "another snapshot is in progress: try again");
		return;
	}
	(void)snprintf(id, sizeof id, "id=%u", cmd->id);
	(void)snprintf(named, sizeof named, "name=%s", name);
	(void)snprintf(directory, sizeof directory, "directory=%s", w->directory);
	program.input = fds[0];
	h->id = cmd->id;
	h->resume_fd = fds[1];
	h->suspend_number = cmd->number;
	h->output = (struct proc_output){.data = h->printed, .size = sizeof h->printed - 1};
	proc_watch_start(&h->child, &program, &h->output);
	(void)close(fds[0]);
}

static void poll_suspend_process(const struct volume_watcher *w, struct io_suspend *h)
{
	char errmsg[PROC_TEXT_SIZE];

	if (h->child.pid <= 0)
		return;
	proc_watch_process_events(&h->child);
	h->printed[h->output.n] = '\0';
	if (h->suspend_number && strstr(h->printed, "held\n")) {
		reply_to_command(w->daemon_fd, h->suspend_number, "");
		h->suspend_number = 0;
	}
	if (h->child.pid > 0)
		return;
	resume_suspended_writes(h);
	proc_find_failure_reason(h->printed, h->output.n, DISK_REASON, errmsg);
	if (!proc_succeeded(&h->child.result) && !*errmsg)
		(void)snprintf(errmsg, sizeof errmsg, "%s", h->child.result.text);
	if (h->suspend_number || h->resume_number)
		reply_to_command(w->daemon_fd,
				 h->suspend_number ? h->suspend_number : h->resume_number, errmsg);
	h->suspend_number = h->resume_number = 0;
}

/* ---- messages from holdfastd ---- */

union message {
	uint8_t kind;
	struct volume_settings settings;
	struct volume_directive directive;
	struct volume_command order;
	struct volume_pair pair;
};

static void save_volume_settings(const struct volume_state *v)
{
	struct volume described;
	int r;

	volume_init_from_settings(&v->replica.settings, &v->replica.pair.desired, v->directory,
				  &described);
	r = volume_write_settings(&described);
	if (r < 0)
		log_err("cannot write to %s: %s", v->directory, strerror(-r));
}

static void apply_volume_settings(struct volume_state *v, const struct volume_settings *settings)
{
	/*
	 * Detect changed addresses. The first settings after start-up always count as a change,
	 * because the previous watcher process may have connected DRBD with different addresses.
	 */
	for (size_t i = 0; i < 2; i++)
		v->replica.addresses_changed |= memcmp(&v->replica.settings.replica[i].address,
						       &settings->replica[i].address,
						       sizeof settings->replica[i].address) != 0;
	v->replica.peer_removed |=
		*v->replica.settings.replica[1].name && v->replica.drbd.link != DRBD_STANDALONE &&
		strcmp(v->replica.settings.replica[1].name, settings->replica[1].name) != 0;
	v->replica.settings = *settings;
	v->replica.listed = v->replica.in_new_list = true;
	reset_backoff(&v->retry);
	save_volume_settings(v);
}

/*
 * Handles the end of holdfastd's list of volumes. Only now is it known which volumes are no longer
 * listed.
 */
static void finish_settings_list(struct volume_watcher *w)
{
	w->has_settings = true;
	for (size_t i = 0; i < SLOTS_MAX; i++)
		if (w->volumes[i]) {
			w->volumes[i]->replica.listed = w->volumes[i]->replica.in_new_list;
			w->volumes[i]->replica.in_new_list = false;
		}
}

static void on_settings_message(struct volume_watcher *w, const struct volume_settings *s)
{
	struct volume_state *v = s->n ? find_or_add_volume_state(w, s->id) : NULL;

	w->leaving = s->n == 0;
	if (v)
		apply_volume_settings(v, s);
	else if (s->n)
		log_err("cannot set up volume %s: too many other volumes are still shutting down",
			s->name);
	if (s->index + 1 >= s->n)
		finish_settings_list(w);
}

static void on_directive_message(struct volume_state *v, const struct volume_directive *directive)
{
	if (directive->link && !v->replica.directive.link && v->retry.step == STEP_CONNECT)
		reset_backoff(&v->retry);
	v->replica.directive = *directive;
}

static void on_site_replication_message(struct volume_state *v, const struct volume_pair *pair)
{
	struct site_replication *p = &v->replica.pair;
	bool same = p->desired.kind && p->desired.serves == pair->serves &&
		    p->desired.sync == pair->sync && p->desired.wait == pair->wait &&
		    strcmp(p->desired.uuid, pair->uuid) == 0 &&
		    strcmp(p->desired.rollback, pair->rollback) == 0;

	if (*pair->uuid && strcmp(p->desired.uuid, pair->uuid) != 0)
		/* discard the last report, which belongs to the previous replication UUID */
		p->last_report.kind = 0;
	if (pair->link && !p->desired.link)
		/*
		 * Clear the split-brain flag: holdfastd has seen the split brain and requests a
		 * connection anyway.
		 */
		p->drbd.split = false;
	if (!*pair->rollback)
		p->rolled_back_to[0] = '\0';
	p->desired = *pair;
	p->configured &= same;
	v->pair_changed |= !same;
	reset_backoff(&v->pair_retry);
	save_volume_settings(v);
}

/*
 * Accepts a command from holdfastd, or rejects it if another one is pending. Each command is
 * answered with a struct volume_done.
 */
static void queue_volume_command(struct volume_state *v, const struct volume_command *cmd)
{
	if (cmd->type == VOLUME_KEEP) {
		v->replica.drbd.split = false;
		reset_backoff(&v->retry);
		reply_to_command(v->daemon_fd, cmd->number, "");
	} else if (cmd->type == VOLUME_ABORT_IO && v->command.number && !v->pending_abort.number) {
		/*
		 * If the new command is an abort, queue it instead of rejecting it, because
		 * holdfastd sends an abort only once.
		 */
		v->pending_abort = *cmd;
	} else if (v->command.number) {
		reply_to_command(v->daemon_fd, cmd->number, "the volume is busy: try again");
	} else {
		v->command = *cmd;
	}
}

static void on_resume_command(struct volume_watcher *w, const struct volume_command *cmd)
{
	struct io_suspend *h = find_volume_suspend(w, cmd->id);

	if (!h) {
		reply_to_command(w->daemon_fd, cmd->number, VOLUME_SUSPENDED_TOO_LONG);
		return;
	}
	h->resume_number = cmd->number;
	resume_suspended_writes(h);
}

static void on_command_message(struct volume_watcher *w, const struct volume_command *cmd)
{
	struct volume_state *v = find_volume_state(w, cmd->id);

	if (cmd->type == VOLUME_RESUME_IO) {
		on_resume_command(w, cmd);
	} else if (!v || cmd->type >= VOLUME_COMMAND_COUNT_) {
		reply_to_command(w->daemon_fd, cmd->number, "there is no such volume on this node");
	} else if (cmd->type == VOLUME_SUSPEND_IO &&
		   (v->replica.drbd.frozen || v->replica.pair.drbd.frozen)) {
		/*
		 * Reject the command, because dmsetup would hang on the blocked writes and later
		 * leave the device suspended.
		 */
		reply_to_command(w->daemon_fd, cmd->number, WRITES_WAIT);
	} else if (cmd->type == VOLUME_SUSPEND_IO) {
		start_suspend_process(w, cmd, v->replica.settings.name);
	} else {
		queue_volume_command(v, cmd);
	}
}

/* Receives and handles one message from holdfastd. Returns false if holdfastd has exited. */
static bool receive_daemon_message(struct volume_watcher *w)
{
	union message m;
	ssize_t n = recv(w->daemon_fd, &m, sizeof m, MSG_DONTWAIT);
	struct volume_state *v;

	if (n < 0)
		return errno == EAGAIN || errno == EINTR;
	if (n == sizeof m.settings && m.kind == VOLUME_MESSAGE_SETTINGS)
		on_settings_message(w, &m.settings);
	else if (n == sizeof m.order && m.kind == VOLUME_MESSAGE_COMMAND)
		on_command_message(w, &m.order);
	else if (n == sizeof m.directive && m.kind == VOLUME_MESSAGE_DIRECTIVE &&
		 (v = find_volume_state(w, m.directive.id)))
		on_directive_message(v, &m.directive);
	else if (n == sizeof m.pair && m.kind == VOLUME_MESSAGE_PAIR &&
		 (v = find_volume_state(w, m.pair.id)))
		on_site_replication_message(v, &m.pair);
	return n > 0;
}

/* ---- events from DRBD ---- */

/*
 * Reacts to a change of DRBD's state, which has already been applied to v->replica.drbd. Adjusts
 * the retry delays, and marks the information that must be queried again.
 */
static void on_drbd_state_change(struct volume_state *v, const struct drbd_state *before)
{
	struct replica *c = &v->replica;
	const struct drbd_state *d = &c->drbd;

	if (d->link != before->link)
		v->link_changed = true;
	c->peer_removed &= d->link != DRBD_STANDALONE;
	/*
	 * If writes are reaching only this replica, remember that a resync is needed. After the
	 * next reconnection, DRBD's state will no longer show the missing writes (U11c).
	 */
	c->needs_resync |= is_withholding_writes(d) && drbd_is_version_84();
	c->needs_resync &= d->up && !is_resyncing(d);
	/*
	 * Forget the completed rollback after a demotion, because another node may write to the
	 * volume before it is promoted here again.
	 */
	if (!d->promoted)
		c->pair.rolled_back_to[0] = '\0';
	/*
	 * The volume has just been promoted, so the resource's start operation is still running and
	 * will create the volume's device. Delay STEP_SITE_CONFIGURE, which would only do the same
	 * for a volume without site replication.
	 */
	if (d->promoted && !before->promoted && !*c->pair.desired.uuid)
		v->pair_retry = (struct retry){.step = STEP_SITE_CONFIGURE,
					       .retry_at = ha_time_add(clock_boottime(), START_US)};
	/*
	 * The connection has succeeded, so STEP_CONNECT need not be delayed after the next
	 * disconnect.
	 */
	if (d->link == DRBD_CONNECTED && d->resync != RESYNC_OFF && v->retry.step == STEP_CONNECT)
		reset_backoff(&v->retry);
	if (is_resyncing(d) && d->resync != before->resync) {
		c->resync_total_kib = d->behind_kib;
		v->progress = (struct progress){0};
	}
	/*
	 * An incoming resync has completed. Query DRBD's UUIDs again, and list the snapshots, so
	 * that the snapshot taken before the resync is found and removed.
	 */
	if (d->resync == RESYNC_ESTABLISHED && before->resync == RESYNC_TARGET)
		c->queried = c->snapshots_listed = false;
	if (d->resync == RESYNC_ESTABLISHED)
		c->ahead = false;
	if (before->verifying && !d->verifying && d->resync == RESYNC_ESTABLISHED) {
		c->marks_unread = true;
		c->queried = false;
	}
	if (d->link == DRBD_CONNECTED && d->resync != RESYNC_OFF)
		c->was_in_sync = d->resync == RESYNC_ESTABLISHED && d->disk == DRBD_UP_TO_DATE &&
				 d->peer_disk == DRBD_UP_TO_DATE;
	/*
	 * A replica that was demoted or attached while disconnected may have been written without
	 * its peer. Only DRBD's UUIDs reveal such writes, so nothing is reported until STEP_QUERY
	 * has read the UUIDs.
	 */
	if (!d->promoted && d->link != DRBD_CONNECTED &&
	    (before->promoted ||
	     (before->disk < DRBD_INCONSISTENT && d->disk >= DRBD_INCONSISTENT)))
		c->ahead_unknown = true;
	c->ahead_unknown &= d->up; /* a resource that is down cannot be queried */
	/*
	 * Schedule STEP_QUERY for a disconnected replica that was just demoted, that lost its peer
	 * while the two were not in sync, or whose disk state has changed. No query is needed after
	 * merely losing a peer that was in sync: the replica has not been written since, and a
	 * takeover must not wait for a query.
	 */
	if (!d->promoted && d->link != DRBD_CONNECTED &&
	    (before->promoted || (before->link == DRBD_CONNECTED && !c->was_in_sync) ||
	     before->disk != d->disk))
		c->queried = false;
}

/* Like on_drbd_state_change(), for the inter-site resource. */
static void on_site_drbd_state_change(struct volume_state *v, const struct drbd_state *before)
{
	struct site_replication *p = &v->replica.pair;
	const struct drbd_state *d = &p->drbd;

	if (d->link != before->link)
		v->site_link_changed = true;
	if (d->link == DRBD_CONNECTED && d->resync != RESYNC_OFF &&
	    v->pair_retry.step == STEP_SITE_CONNECT)
		reset_backoff(&v->pair_retry);
	if (is_resyncing(d) && d->resync != before->resync) {
		p->resync_total_kib = d->behind_kib;
		v->pair_progress = (struct progress){0};
		/*
		 * List the snapshots again, because holdfast-drbd creates a snapshot before an
		 * incoming resync.
		 */
		v->replica.snapshots_listed &= d->resync != RESYNC_TARGET;
	}
	if (d->promoted != before->promoted || d->resync != before->resync ||
	    d->disk != before->disk)
		p->queried = p->ahead_known = false;
}

static struct drbd_state *find_drbd_state_for_event(uint32_t id, bool site, void *userdata)
{
	struct volume_watcher *w = userdata;
	struct drbd_state *state;

	w->found = find_or_add_volume_state(w, id);
	if (!w->found)
		return NULL;
	w->site = site;
	state = site ? &w->found->replica.pair.drbd : &w->found->replica.drbd;
	w->before = *state;
	return state;
}

/*
 * Kills `drbdsetup events2`, and schedules its restart after `pause_us`. The new process prints the
 * full state again.
 */
static void restart_event_reader(struct volume_watcher *w, uint64_t pause_us)
{
	proc_watch_kill(&w->events);
	w->events_at = ha_time_add(clock_boottime(), pause_us);
	w->has_drbd_state = false;
}

static void handle_event_line(struct volume_watcher *w, char *line)
{
	bool first = strncmp(line, "exists ", 7) == 0;
	enum drbd_event_result result = drbd_apply_event_line(line, find_drbd_state_for_event, w);

	if (result == DRBD_EVENT_CHANGE) {
		w->mixed |= !first && !w->has_drbd_state;
		if (w->site)
			on_site_drbd_state_change(w->found, &w->before);
		else
			on_drbd_state_change(w->found, &w->before);
	} else if (result == DRBD_EVENT_LOST || (result == DRBD_EVENT_INITIAL_DONE && w->mixed)) {
		restart_event_reader(w, 0);
	} else if (result == DRBD_EVENT_INITIAL_DONE) {
		w->has_drbd_state = true;
	}
}

static void on_event_reader_output(const char *data, size_t n, void *userdata)
{
	struct volume_watcher *w = userdata;

	for (size_t i = 0; i < n; i++) {
		if (data[i] != '\n') {
			if (w->filled < LINE_SIZE - 1)
				w->line[w->filled++] = data[i];
			continue;
		}
		w->line[w->filled] = '\0';
		w->filled = 0;
		handle_event_line(w, w->line);
	}
}

static void report_all_unavailable(struct volume_watcher *w, const char *problem)
{
	for (size_t i = 0; i < SLOTS_MAX; i++)
		if (w->volumes[i])
			report_drbd_unavailable(w->volumes[i], problem);
}

static void start_event_reader(struct volume_watcher *w)
{
	char path[PATH_MAX];
	char *argv[] = {path, (char[]){"events2"}, (char[]){"--statistics"}, NULL};
	const struct proc_program program = {.argv = argv,
					     .env = environ,
					     .shares_process_group = true,
					     .dies_with_parent = true};

	w->events_at = ha_time_add(clock_boottime(), EVENTS_PAUSE_US);
	if (!proc_find_in_path("drbdsetup", path)) {
		report_all_unavailable(w,
				       "DRBD is not installed on this node (package drbd-utils)");
		return;
	}
	for (size_t i = 0; i < SLOTS_MAX; i++)
		if (w->volumes[i])
			w->volumes[i]->replica.drbd = w->volumes[i]->replica.pair.drbd =
				(struct drbd_state){.peer_disk = DRBD_DISK_UNKNOWN};
	w->filled = 0;
	w->mixed = false;
	w->output = (struct proc_output){
		.inherit_stderr = true, .on_data = on_event_reader_output, .userdata = w};
	proc_watch_start(&w->events, &program, &w->output);
}

static void poll_event_reader(struct volume_watcher *w)
{
	if (w->events.pid > 0) {
		proc_watch_process_events(&w->events);
		if (w->events.pid > 0)
			return;
		if (!w->has_drbd_state && !w->events.result.aborted)
			report_all_unavailable(
				w, "DRBD is not responding on this node. Run: modprobe drbd");
		restart_event_reader(w, w->events.result.aborted ? 0 : EVENTS_PAUSE_US);
	} else if (ha_time_reached(w->events_at, clock_boottime())) {
		start_event_reader(w);
	}
}

/* ---- starting a step ---- */

/* Formats the step's argument, which is usually the name of a snapshot. */
static void format_step_argument(const struct volume_state *v, enum replica_step step,
				 char ret[static NAME_SIZE + 16])
{
	const char *name = v->runs_command ? v->command.name : CONSISTENT_SNAPSHOT;

	if (step == STEP_STORE_VERIFICATION && !v->runs_command)
		(void)snprintf(ret, NAME_SIZE + 16, "snapshot=%" PRIu64, v->replica.marked_bytes);
	else
		(void)snprintf(ret, NAME_SIZE + 16, "snapshot=%s",
			       step == STEP_ROLL_BACK ? v->restored : name);
}

static void spawn_step_process(const struct volume_state *v, enum replica_step step,
			       struct proc_watch *child, struct proc_output *output)
{
	const struct volume_settings *s = &v->replica.settings;
	char id[24], name[NAME_SIZE + 8], directory[PATH_MAX], snapshot[NAME_SIZE + 16];
	char path[VOLUME_PATH_SIZE + 8], stamp[32];
	char force[] = "force=true", needs_resync[32], needs_zeroing[32];
	char *argv[] = {(char[]){"/proc/self/exe"},
			(char *)(uintptr_t)replica_step_to_string(step),
			id,
			name,
			directory,
			snapshot,
			path,
			stamp,
			needs_resync,
			needs_zeroing,
			v->runs_command && v->command.force ? force : NULL,
			NULL};
	const struct proc_program program = {
		.argv = argv,
		.env = environ,
		.timeout_us =
			step == STEP_SITE_RESTORE || step == STEP_ROLL_BACK ? 0 : STEP_LIMIT_US,
		.shares_process_group = true,
		.dies_with_parent = true};

	(void)snprintf(id, sizeof id, "id=%" PRIu32, s->id);
	(void)snprintf(name, sizeof name, "name=%s", s->name);
	(void)snprintf(directory, sizeof directory, "directory=%s", v->directory);
	format_step_argument(v, step, snapshot);
	(void)snprintf(path, sizeof path, "path=%s", v->runs_command ? v->command.path : "");
	(void)snprintf(stamp, sizeof stamp, "stamp=%" PRIu64, v->replica.directive.required_stamp);
	(void)snprintf(needs_resync, sizeof needs_resync, "needs_resync=%s",
		       v->replica.needs_resync ? "true" : "false");
	(void)snprintf(needs_zeroing, sizeof needs_zeroing, "needs_zeroing=%s",
		       s->moved || v->replica.directive.was_assigned ? "false" : "true");
	proc_watch_start(child, &program, output);
}

static void begin_step(struct volume_state *v, enum replica_step step)
{
	if (step == STEP_SITE_RESTORE || step == STEP_ROLL_BACK) {
		(void)snprintf(v->pair_problem, sizeof v->pair_problem,
			       "the replica is being restored to its last consistent state");
		(void)snprintf(v->restored, sizeof v->restored, "%s",
			       step == STEP_ROLL_BACK ? v->replica.pair.desired.rollback : "");
		v->replica.pair.restoring = true;
		spawn_step_process(v, step, &v->restorer, NULL);
		return;
	}
	v->running_step = step;
	v->step_bytes = v->replica.settings.bytes;
	v->replica.busy = step != STEP_LIST;
	v->link_changed = v->site_link_changed = v->pair_changed = v->preempted = false;
	v->replica.attaching = step == STEP_UP;
	if (step == STEP_UP || step == STEP_DOWN || step == STEP_REMOVE ||
	    step == STEP_REINITIALIZE || step == STEP_ABORT_IO)
		v->replica.detaching = step != STEP_UP;
	if (step == STEP_UP)
		v->creating_for_move = v->replica.settings.moved;
	if (step == STEP_QUERY)
		/*
		 * Mark the state as queried now. A change of DRBD's state during the query clears
		 * these flags again.
		 */
		v->replica.queried = v->replica.pair.queried = true;
	if (step == STEP_READDRESS || step == STEP_CONNECT)
		/*
		 * Clear the flag before the step runs, so that an address change during the step is
		 * not lost.
		 */
		v->replica.addresses_changed = false;
	if (step == STEP_SITE_CONNECT)
		v->replica.pair.discarding = v->replica.pair.desired.discard;
	v->output = (struct proc_output){.data = v->printed, .size = sizeof v->printed - 1};
	spawn_step_process(v, step, &v->child, &v->output);
}

static enum replica_step step_for_command(const struct volume_state *v)
{
	static const enum replica_step steps[] = {[VOLUME_SNAPSHOT] = STEP_SNAPSHOT,
						  [VOLUME_SNAPSHOT_REMOVE] = STEP_REMOVE_SNAPSHOT,
						  [VOLUME_DISCARD] = STEP_DISCARD,
						  [VOLUME_ABORT_IO] = STEP_ABORT_IO,
						  [VOLUME_CHECK_SPACE] = STEP_CHECK_SPACE,
						  [VOLUME_MOUNT] = STEP_MOUNT,
						  [VOLUME_CHECK_SNAPSHOT] = STEP_CHECK_SNAPSHOT,
						  [VOLUME_STORE_VERIFICATION] =
							  STEP_STORE_VERIFICATION,
						  [VOLUME_OVERWRITE] = STEP_OVERWRITE};

	return v->command.number ? steps[v->command.type] : STEP_NONE;
}

/*
 * Returns whether STEP_QUERY must be repeated to follow a resync, whose progress DRBD reports only
 * on request.
 */
static bool needs_progress_query(const struct volume_state *v)
{
	return v->retry.step != STEP_QUERY &&
	       (is_resyncing(&v->replica.drbd) || is_resyncing(&v->replica.pair.drbd));
}

/*
 * Returns the next step for the site replication. If there is nothing to set up,
 * STEP_SITE_CONFIGURE is marked as done without spawning a process.
 */
static enum replica_step next_site_step(struct volume_state *v)
{
	enum replica_step step = step_unless_backed_off(v, plan_next_site_step(&v->replica));
	struct volume described;

	if (step != STEP_SITE_CONFIGURE)
		return step;
	volume_init_from_settings(&v->replica.settings, &v->replica.pair.desired, v->directory,
				  &described);
	v->replica.pair.configured = site_needs_no_setup(&described);
	return v->replica.pair.configured
		       ? step_unless_backed_off(v, plan_next_site_step(&v->replica))
		       : step;
}

/*
 * Checks periodically whether a stop of the volume has failed or was killed. No event reports that,
 * so the stop's marker file is polled.
 */
static void check_for_abandoned_stop(struct volume_state *v, ha_time now)
{
	if (ha_time_since(now, v->stop_checked_at) < STOP_CHECK_US)
		return;
	v->stop_checked_at = now;
	v->replica.stop_abandoned = v->replica.drbd.promoted &&
				    volume_is_stop_abandoned(v->directory, v->replica.settings.id);
}

/* Returns whether the step is urgent, because blocked writes or a takeover are waiting for it. */
static bool is_urgent_step(enum replica_step step)
{
	return step == STEP_RESUME_IO || step == STEP_FORCE_DISCONNECT;
}

/* Returns the step that releases writes waiting for the other site, if one is due. */
static enum replica_step step_to_unblock_site_writes(struct volume_state *v)
{
	enum replica_step step = step_unless_backed_off(v, plan_next_site_step(&v->replica));

	return v->replica.ever_queried && v->replica.pair.drbd.frozen &&
			       (step == STEP_SITE_DISCONNECT || step == STEP_SITE_CONNECT)
		       ? step
		       : STEP_NONE;
}

/*
 * Kills a running query that could delay an urgent step (U9c). Two queries can block without limit.
 * STEP_LIST makes LVM read every disk of the machine, including unresponsive ones. STEP_QUERY needs
 * the I/O lock, and another tool may hold that lock while its writes are blocked.
 */
static void preempt_blocking_query(struct volume_state *v)
{
	bool stops = step_for_command(v) == STEP_ABORT_IO || v->pending_abort.number;
	bool frozen = v->replica.drbd.frozen || v->replica.pair.drbd.frozen;
	enum replica_step next = step_unless_backed_off(v, plan_next_replica_step(&v->replica));
	bool unfreezes =
		stops || is_urgent_step(next) || step_to_unblock_site_writes(v) != STEP_NONE;

	if (v->preempted ||
	    !((v->running_step == STEP_LIST && (unfreezes || next == STEP_RESYNC)) ||
	      (v->running_step == STEP_QUERY && unfreezes && frozen)))
		return;
	v->preempted = true;
	proc_watch_kill(&v->child);
}

/*
 * Returns the step for the pending command, or STEP_NONE if it may not begin now. While writes are
 * blocked, only the command that aborts them may begin. The removal of a snapshot then waits, and
 * all other commands are rejected (U9c).
 */
static enum replica_step next_command_step(struct volume_state *v)
{
	bool frozen = v->replica.drbd.promoted && v->replica.drbd.frozen;
	enum replica_step step = step_for_command(v);

	if (step != STEP_NONE && (v->pending_abort.number || (frozen && step != STEP_ABORT_IO &&
							      step != STEP_REMOVE_SNAPSHOT))) {
		reply_to_command(v->daemon_fd, v->command.number, WRITES_WAIT);
		v->command.number = 0;
	}
	if (v->pending_abort.number) {
		v->command = v->pending_abort;
		v->pending_abort.number = 0;
	}
	return frozen && step_for_command(v) == STEP_REMOVE_SNAPSHOT ? STEP_NONE
								     : step_for_command(v);
}

static bool is_listing_outdated(const struct volume_state *v, ha_time now)
{
	uint64_t age_us = ha_time_since(now, v->listed_at);
	uint64_t written = (v->stamp.activity.written_sectors - v->listed_sectors) * 512;

	if (!*v->replica.settings.pool)
		return age_us >= LIST_INTERVAL_US;
	return age_us >= POOL_INTERVAL_US ||
	       (age_us >= POOL_INTERVAL_MIN_US &&
		(written > v->replica.pool_free / 4 || v->replica.hung ||
		 v->replica.reported_state == REPLICA_FAILED));
}

static void begin_next_step(struct volume_state *v)
{
	ha_time now = clock_boottime();
	enum replica_step step;

	check_for_abandoned_stop(v, now);
	v->replica.snapshots_listed &= !is_listing_outdated(v, now);
	step = plan_next_replica_step(&v->replica);
	expire_backoff(&v->retry);
	expire_backoff(&v->pair_retry);
	v->runs_command = !is_urgent_step(step) && next_command_step(v) != STEP_NONE;
	step = v->runs_command ? step_for_command(v) : step_unless_backed_off(v, step);
	if ((step == STEP_QUERY || step == STEP_LIST) &&
	    step_to_unblock_site_writes(v) != STEP_NONE)
		step = step_to_unblock_site_writes(v);
	if (step == STEP_NONE)
		step = next_site_step(v);
	if (step == STEP_NONE && needs_progress_query(v) &&
	    ha_time_since(now, v->queried_at) >= PROGRESS_US)
		step = STEP_QUERY;
	if (step != STEP_NONE)
		begin_step(v, step);
}

/* ---- the end of a step ---- */

/*
 * Records how much data a resync still has to copy, and estimates the remaining time from the rate
 * since the last query.
 */
static void update_resync_progress(struct progress *p, uint64_t left_kib, struct drbd_state *d,
				   uint64_t *total_kib)
{
	ha_time now = clock_boottime();

	if (p->kib > left_kib)
		p->left_us = left_kib * ha_time_since(now, p->at) / (p->kib - left_kib);
	d->behind_kib = left_kib;
	if (left_kib > *total_kib)
		*total_kib = left_kib;
	p->kib = left_kib;
	p->at = now;
}

static void parse_query_output(struct volume_state *v)
{
	const char *site = strstr(v->printed, "site ");
	struct site_replication *p = &v->replica.pair;
	uint64_t left_kib;
	int ahead;

	/* NOLINTNEXTLINE(cert-err34-c) */
	if (sscanf(v->printed, "state %d %" SCNu64, &ahead, &left_kib) != 2)
		return;
	v->replica.ahead = ahead;
	v->replica.ever_queried = true;
	/*
	 * If DRBD's state changed during the query, `queried` has been cleared and the value of
	 * `ahead` may be stale. `ahead_unknown` then stays set.
	 */
	v->replica.ahead_unknown &= !v->replica.queried;
	if (v->replica.marks_unread && v->replica.queried) {
		v->replica.marks_unread = false;
		v->replica.marked_bytes =
			v->replica.drbd.resync == RESYNC_ESTABLISHED ? left_kib * 1024 : 0;
	}
	v->queried_at = clock_boottime();
	update_resync_progress(&v->progress, left_kib, &v->replica.drbd,
			       &v->replica.resync_total_kib);
	/* NOLINTNEXTLINE(cert-err34-c) */
	if (!site || sscanf(site, "site %d %" SCNu64, &ahead, &left_kib) != 2)
		return;
	p->ahead = ahead;
	p->ahead_known = p->queried; /* false if DRBD's state has changed while the query ran */
	update_resync_progress(&v->pair_progress, left_kib, &p->drbd, &p->resync_total_kib);
}

static void parse_list_output(struct volume_state *v)
{
	const char *verified = strstr(v->printed, "verified ");
	struct replica *c = &v->replica;

	/* NOLINTNEXTLINE(cert-err34-c) */
	(void)sscanf(v->printed, "room %" SCNu64 " %" SCNu64, &c->pool_bytes, &c->pool_free);
	/* NOLINTNEXTLINE(cert-err34-c) */
	(void)sscanf(verified ?: "", "verified %" SCNu64 " %" SCNu64, &c->verified_s,
		     &c->differing_bytes);
	v->listed_sectors = v->stamp.activity.written_sectors;
	send_snapshot_list(v);
	v->replica.snapshots_listed = true;
	v->listed_at = clock_boottime();
}

/*
 * Returns whether `needs_resync` may be cleared after a successful STEP_RESYNC (U11c). DRBD's
 * events can arrive after the step has ended, so the cached state may still show a peer that is in
 * sync. If the step has requested a resync, only the event for its start clears the flag.
 */
static bool is_resync_settled(const struct volume_state *v)
{
	const struct drbd_state *d = &v->replica.drbd;

	if (v->link_changed || is_withholding_writes(d))
		return false;
	return strstr(v->printed, RESYNC_NOT_NEEDED) ||
	       (strstr(v->printed, RESYNC_RECORDED) && d->link == DRBD_STANDALONE);
}

static void apply_step_success(struct volume_state *v, enum replica_step step)
{
	struct replica *c = &v->replica;

	if (step == STEP_QUERY)
		parse_query_output(v);
	if (step == STEP_LIST)
		parse_list_output(v);
	if (step == STEP_GROW) /* NOLINTNEXTLINE(cert-err34-c) */
		(void)sscanf(v->printed, "sizes %" SCNu64 " %" SCNu64, &c->drbd.size_kib,
			     &c->pair.drbd.size_kib);
	if (step == STEP_UP || step == STEP_GROW)
		c->capacity = v->step_bytes;
	if (step == STEP_UP)
		c->created_for_move = v->creating_for_move;
	if (step == STEP_REMOVE)
		c->removed = true;
	if (step == STEP_FINISH_STOP)
		c->stop_abandoned = false;
	/*
	 * The connect command has succeeded, but DRBD's event for it may not have arrived. Update
	 * the cached state now, so that the replica is not taken for disconnected.
	 */
	if (step == STEP_CONNECT && !v->link_changed)
		c->drbd.link = DRBD_CONNECTING;
	if (step == STEP_SITE_CONNECT && !v->site_link_changed && c->pair.drbd.up)
		c->pair.drbd.link = DRBD_CONNECTING;
	/*
	 * The resync step runs again while `needs_resync` is set. Clearing `queried` causes DRBD's
	 * new UUIDs to be read.
	 */
	if (step == STEP_RESYNC && c->needs_resync && is_resync_settled(v))
		c->needs_resync = c->queried = false;
	if (step == STEP_SITE_CONFIGURE)
		c->pair.configured = !v->pair_changed;
	if (step == STEP_SNAPSHOT || step == STEP_REMOVE_SNAPSHOT || step == STEP_DISCARD ||
	    step == STEP_SITE_DROP_SNAPSHOT || step == STEP_OVERWRITE ||
	    step == STEP_STORE_VERIFICATION)
		c->snapshots_listed = false;
	if (step == STEP_STORE_VERIFICATION)
		c->marked_bytes = 0;
}

/* Returns whether STEP_UP has only zeroed a part of a new replica, and notes its progress. */
static bool note_zeroing(struct volume_state *v)
{
	const char *line = strstr(v->printed, "zeroed ");

	v->replica.zeroed_percent =
		line ? (uint8_t)strtoul(line + strlen("zeroed "), NULL, 10) ?: 1 : 0;
	return line;
}

static void on_step_exit(struct volume_state *v)
{
	enum replica_step step = v->running_step;
	bool ok = proc_succeeded(&v->child.result);
	char errmsg[PROC_TEXT_SIZE], *problem = is_site_step(step) ? v->pair_problem : v->problem;

	v->printed[v->output.n] = '\0';
	proc_find_failure_reason(v->printed, v->output.n, DISK_REASON, errmsg);
	if (!ok && !*errmsg)
		(void)snprintf(errmsg, sizeof errmsg, "%s", v->child.result.text);
	v->running_step = STEP_NONE;
	v->replica.busy = false;
	v->replica.attaching &= ok;
	if (step == STEP_UP && note_zeroing(v)) {
		v->problem[0] = '\0';
		return;
	}
	/* These steps may have raised the stamp. */
	if (step == STEP_REINITIALIZE || step == STEP_DISCARD)
		stamp_watch_reset(&v->stamp, &v->replica);
	if (step == STEP_QUERY && (v->preempted || !ok))
		v->replica.queried = v->replica.pair.queried = false;
	/*
	 * A step that preempt_blocking_query() has killed does not count as failed. It will be
	 * scheduled again.
	 */
	if (v->preempted)
		return;
	if (ok)
		apply_step_success(v, step);
	else if (step == STEP_READDRESS)
		v->replica.addresses_changed = true;
	if (v->runs_command) {
		reply_to_command(v->daemon_fd, v->command.number, ok ? "" : errmsg);
		v->command.number = 0;
		v->runs_command = false;
		return;
	}
	if (!ok && strcmp(problem, errmsg) != 0)
		log_warning("volume %s: %s", v->replica.settings.name, errmsg);
	if (!ok || (step != STEP_QUERY && step != STEP_LIST))
		(void)snprintf(problem, sizeof v->problem, "%s", ok ? "" : errmsg);
	/*
	 * Back off after a failure. Also back off after a successful connect or resync command,
	 * because the peer may still reject the command. Finally, back off after attaching a disk
	 * that keeps failing.
	 */
	if (!ok || step == STEP_CONNECT || step == STEP_SITE_CONNECT || step == STEP_RESYNC ||
	    (step == STEP_UP && record_attach_and_check_flapping(v)))
		delay_step_retry(v, step);
	else if (step != STEP_QUERY)
		delay_step_repeat(v, step);
}

static void poll_restore_process(struct volume_state *v)
{
	struct site_replication *p = &v->replica.pair;

	if (!p->restoring)
		return;
	proc_watch_process_events(&v->restorer);
	if (v->restorer.pid > 0)
		return;
	p->restoring = false;
	p->configured &= *v->restored != '\0';
	if (proc_succeeded(&v->restorer.result)) {
		memcpy(p->rolled_back_to, v->restored, sizeof p->rolled_back_to);
		return;
	}
	(void)snprintf(v->pair_problem, sizeof v->pair_problem, "%s: %.48s",
		       *v->restored ? "cannot restore its snapshot"
				    : "cannot roll back to the last consistent state",
		       v->restorer.result.text);
	delay_step_retry(v, *v->restored ? STEP_ROLL_BACK : STEP_SITE_RESTORE);
}

/* ---- the loop ---- */

/*
 * Collects the results of the volume's processes, reports changes, and begins the next step.
 * `known` says whether the initial state has been received from both DRBD and holdfastd.
 */
static void poll_volume_and_begin_next_step(struct volume_state *v, bool known)
{
	poll_restore_process(v);
	if (v->running_step != STEP_NONE) {
		proc_watch_process_events(&v->child);
		if (v->child.pid <= 0)
			on_step_exit(v);
	}
	if (!known)
		return;
	stamp_watch_poll(&v->stamp, &v->replica, v->directory);
	report_replica_if_changed(v);
	report_site_if_changed(v);
	preempt_blocking_query(v);
	if (v->running_step == STEP_NONE)
		begin_next_step(v);
}

/* Returns the latest time at which the volume must be processed again. */
static ha_time next_volume_deadline(const struct volume_state *v, bool known)
{
	ha_time due = v->replica.pair.restoring ? v->restorer.deadline : HA_TIME_NEVER;

	if (v->running_step != STEP_NONE)
		return ha_time_min(due, v->child.deadline);
	if (known && v->retry.step != STEP_NONE)
		due = v->retry.retry_at;
	if (known && v->pair_retry.step != STEP_NONE)
		due = ha_time_min(due, v->pair_retry.retry_at);
	if (known && v->replica.drbd.promoted)
		due = ha_time_min(due, ha_time_add(v->stop_checked_at, STOP_CHECK_US));
	if (known && needs_progress_query(v))
		due = ha_time_min(due, ha_time_add(v->queried_at, PROGRESS_US));
	return due;
}

/* Returns whether holdfastd no longer lists the volume, and no work remains for it. */
static bool is_volume_unlisted_and_idle(const struct volume_state *v)
{
	return !v->replica.listed && v->running_step == STEP_NONE && !v->replica.pair.restoring &&
	       v->stamp.child.pid <= 0 && plan_next_replica_step(&v->replica) == STEP_NONE;
}

static void free_unlisted_volumes(struct volume_watcher *w)
{
	bool busy = false;

	for (size_t i = 0; i < SLOTS_MAX; i++) {
		struct volume_state *v = w->volumes[i];

		if (!v || v->replica.listed)
			continue;
		if (!is_volume_unlisted_and_idle(v))
			busy = true;
		else if (!v->replica.drbd.up) {
			free(v);
			w->volumes[i] = NULL;
		}
	}
	if (w->leaving && !busy) {
		reply_to_command(w->daemon_fd, 0, "");
		w->leaving = false;
	}
}

static void wait_for_events(const struct volume_watcher *w)
{
	struct pollfd fds[3 + 2 * SUSPENDS_MAX + 7 * SLOTS_MAX];
	ha_time due = w->events.pid > 0 ? w->events.deadline : w->events_at;
	nfds_t n = 0;

	fds[n++] = (struct pollfd){.fd = w->daemon_fd, .events = POLLIN};
	fds[n++] = (struct pollfd){.fd = w->events.pidfd, .events = POLLIN};
	fds[n++] = (struct pollfd){.fd = w->events.output, .events = POLLIN};
	for (size_t i = 0; i < SUSPENDS_MAX; i++) {
		fds[n++] = (struct pollfd){.fd = w->suspends[i].child.pidfd, .events = POLLIN};
		fds[n++] = (struct pollfd){.fd = w->suspends[i].child.output, .events = POLLIN};
	}
	for (size_t i = 0; i < SLOTS_MAX; i++) {
		const struct volume_state *v = w->volumes[i];

		if (!v)
			continue;
		due = ha_time_min(due,
				  next_volume_deadline(v, w->has_drbd_state && w->has_settings));
		if (w->has_drbd_state && w->has_settings) {
			due = ha_time_min(due, stamp_watch_deadline(&v->stamp, &v->replica));
			fds[n++] = (struct pollfd){.fd = v->stamp.waiting ? v->stamp.fd : -1,
						   .events = POLLIN};
			fds[n++] = (struct pollfd){.fd = v->stamp.child.pidfd, .events = POLLIN};
			fds[n++] = (struct pollfd){.fd = v->stamp.child.output, .events = POLLIN};
		}
		if (v->replica.pair.restoring) {
			fds[n++] = (struct pollfd){.fd = v->restorer.pidfd, .events = POLLIN};
			fds[n++] = (struct pollfd){.fd = v->restorer.output, .events = POLLIN};
		}
		if (v->running_step == STEP_NONE)
			continue;
		fds[n++] = (struct pollfd){.fd = v->child.pidfd, .events = POLLIN};
		fds[n++] = (struct pollfd){.fd = v->child.output, .events = POLLIN};
	}
	(void)poll(fds, n, ha_time_poll_timeout_ms(due, clock_boottime()));
}

int volume_run_watcher(const char *directory, int daemon_fd)
{
	static struct volume_watcher w = {.events = {.pidfd = -1, .output = -1}};

	for (size_t i = 0; i < SUSPENDS_MAX; i++)
		w.suspends[i] =
			(struct io_suspend){.resume_fd = -1, .child = {.pidfd = -1, .output = -1}};
	w.daemon_fd = daemon_fd;
	w.directory = directory;
	while (receive_daemon_message(&w)) {
		poll_event_reader(&w);
		for (size_t i = 0; i < SUSPENDS_MAX; i++)
			poll_suspend_process(&w, &w.suspends[i]);
		for (size_t i = 0; i < SLOTS_MAX; i++)
			if (w.volumes[i])
				poll_volume_and_begin_next_step(w.volumes[i],
								w.has_drbd_state && w.has_settings);
		free_unlisted_volumes(&w);
		wait_for_events(&w);
	}
	return 0;
}
