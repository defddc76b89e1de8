/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The follower, `holdfast-tool follow` (G16f; include/ipc/follower.h). It sleeps until inotify or
 * another node reports a change, and then runs a pass (follow.c) in a child process. The child adds
 * the watches to the parent's descriptor before it reads each directory, and tells which they are.
 */
#include "agent/operations/steps/ledger.h"
#include "include/ipc/follower.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define PASSES_MAX 3 /* at a time, so that the owner's daemon has room for other steps */
/* A pass waits until the files have been still for a moment, but not for ever. */
#define QUIET_US     (200 * USEC_PER_MSEC)
#define QUIET_MAX_US (2 * USEC_PER_SEC)
#define RETRY_US     (2 * USEC_PER_SEC)
#define GRACE_US     (60 * USEC_PER_SEC)   /* for retries, before the state is FILES_BEHIND */
#define OVERDUE_US   (120 * USEC_PER_SEC)  /* for one pass, likewise */
#define RECHECK_US   (30 * USEC_PER_SEC)   /* without watches, or while the files differ */
#define RESCAN_US    (3600 * USEC_PER_SEC) /* for what inotify misses, such as a new mount */
/* Files that change all the time must not push the other events out of the log. */
#define EVENT_BURST	  30
#define EVENT_INTERVAL_US (300 * USEC_PER_SEC)

struct followed {
	const char *unit;
	json_t *request; /* NULL while the daemon has not named the unit */
	json_t *watches; /* for each watch descriptor, true or the names that matter */
	enum files_state reported;
	pid_t pid; /* of the pass, or 0 */
	int output;
	/* All are 0 if they do not apply. */
	uint64_t due_us, changed_us, began_us, slow_us, overdue_us, failing_since_us;
	uint64_t rest_until_us;	  /* Passes take at most a third of the time. */
	uint64_t events_until_us; /* when the allowance of events is full again */
};

static struct {
	int inotify, wake_watch;
	struct followed *all;
	size_t n;
	json_t *unclaimed; /* the descriptors with events that a running pass may have added */
} follower;

static const json_t *get_context(const struct followed *f)
{
	return field_get_object(f->request, "context");
}

static bool is_owner(const struct followed *f)
{
	return field_get_bool(field_get_object(get_context(f), "following"), "is_owner");
}

/* While a group has no owner, a pass must not compete with its failover. */
static bool is_active(const struct followed *f)
{
	return f->request && (is_owner(f) || *field_get_string(get_context(f), "owner"));
}

static void get_signal_path(const char *run_directory, const char *unit, const char *suffix,
			    char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/" FOLLOW_DIRECTORY "/%s.%s", run_directory, unit, suffix);
}

static _Noreturn void run_pass(const struct followed *f, int output)
{
	json_t *result;

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)setpriority(PRIO_PROCESS, 0, 5);
	(void)sigprocmask(SIG_SETMASK, &(sigset_t){0}, NULL);
	if (dup2(output, STDOUT_FILENO) < 0)
		_exit(EX_OSERR);
	watch_begin(follower.inotify);
	result = standby_run_step(f->unit, "follow", f->request);
	if (!json_object_size(result)) /* The node has no systemd. */
		(void)json_object_set_new(result, "state", json_integer(FILES_IN_STEP));
	watch_describe(result);
	_exit(step_reply(result));
}

/* ---- reports ---- */

static void send_report(const struct followed *f, json_t *fields)
{
	json_auto_t *report = fields;
	_cleanup_free_ char *text = NULL;

	(void)json_object_set(report, "resource", json_object_get(f->request, "resource"));
	text = check_alloc(json_dumps(report, JSON_COMPACT));
	if (send(STDOUT_FILENO, text, strlen(text), MSG_NOSIGNAL) < 0)
		exit(EX_IOERR);
}

static void report_state(struct followed *f, enum files_state state, const char *text)
{
	f->reported = state;
	send_report(f, json_pack("{s:i, s:s}", "state", state, "text", text));
}

static bool may_log_event(struct followed *f, uint64_t now_us)
{
	if (f->events_until_us > now_us + EVENT_BURST * EVENT_INTERVAL_US)
		return false;
	f->events_until_us = MAX(f->events_until_us, now_us) + EVENT_INTERVAL_US;
	return true;
}

static void report_pending(struct followed *f, uint64_t now_us)
{
	if (f->reported == FILES_UNREPORTED ||
	    (f->reported == FILES_IN_STEP && may_log_event(f, now_us)))
		report_state(f, FILES_PENDING, "");
}

/* ---- passes ---- */

static void schedule(struct followed *f, uint64_t due_us)
{
	f->due_us = f->due_us ? MIN(f->due_us, due_us) : due_us;
}

static void note_change(struct followed *f, uint64_t now_us)
{
	f->changed_us = f->changed_us ?: now_us;
	f->due_us = MIN(now_us + QUIET_US, f->changed_us + QUIET_MAX_US);
	if (is_owner(f))
		report_pending(f, now_us);
}

static void note_wake(struct followed *f, uint64_t now_us)
{
	schedule(f, now_us);
	if (!is_owner(f) && !f->slow_us)
		f->slow_us = now_us + SLOW_US;
}

static void start_pass(struct followed *f, uint64_t now_us)
{
	f->output = file_create_memfd("pass", "", 0);
	f->pid = f->output < 0 ? -1 : fork();
	if (f->pid < 0)
		err(EX_OSERR, "cannot start a pass");
	if (f->pid == 0)
		run_pass(f, f->output);
	f->began_us = now_us;
	f->overdue_us = now_us + OVERDUE_US;
	f->due_us = f->changed_us = 0;
}

static bool is_watched(const char *key)
{
	for (size_t i = 0; i < follower.n; i++)
		if (follower.all[i].pid || json_object_get(follower.all[i].watches, key))
			return true;
	return false;
}

/* Takes ownership of `watches`. */
static void replace_watches(struct followed *f, json_t *watches)
{
	json_auto_t *old = f->watches;
	const char *key;
	json_t *value;

	f->watches = watches;
	json_object_foreach (old, key, value) {
		if (!is_watched(key))
			(void)inotify_rm_watch(follower.inotify, (int)strtol(key, NULL, 10));
	}
}

static bool matters(const json_t *names, const char *name)
{
	return json_is_true(names) ? !manifest_is_leftover(name)
				   : names && (!*name || json_object_get(names, name));
}

static void claim_events(struct followed *f, uint64_t now_us)
{
	const char *key, *name;
	json_t *names, *value;

	json_object_foreach (follower.unclaimed, key, names) {
		json_object_foreach (names, name, value) {
			if (matters(json_object_get(f->watches, key), name))
				note_change(f, now_us);
		}
	}
}

static void record_end(const struct followed *f)
{
	char path[PATH_MAX];
	FILE *done;

	get_signal_path(field_get_string(get_context(f), "run_directory"), f->unit, "done", path);
	done = fopen(path, "we");
	if (done) {
		(void)fprintf(done, "%ju\n", (uintmax_t)f->began_us);
		(void)fclose(done);
	}
}

static void report_result(struct followed *f, const json_t *result, uint64_t now_us)
{
	enum files_state state = (enum files_state)field_get_int(result, "state") ?: FILES_PENDING;
	const char *text =
		field_get_string(result, json_object_get(result, "state") ? "text" : "failure");
	const bool has_failed = state == FILES_PENDING;

	if (json_object_get(result, "copied") && may_log_event(f, now_us))
		send_report(f, json_pack("{s:s}", "copied", field_get_string(result, "copied")));
	else if (json_object_get(result, "copied"))
		warnx("copied %s", field_get_string(result, "copied"));
	f->failing_since_us = has_failed ? f->failing_since_us ?: now_us : 0;
	if (has_failed && now_us - f->failing_since_us >= GRACE_US)
		state = FILES_BEHIND;
	/* An owner whose files have changed again is not done. A finding outlasts a failed pass. */
	if (state == FILES_PENDING ? f->reported < FILES_PENDING
				   : !(is_owner(f) && f->due_us && f->reported == FILES_PENDING &&
				       state == FILES_IN_STEP && may_log_event(f, now_us)))
		report_state(f, state, state == FILES_PENDING ? "" : text);
	if (state == FILES_PENDING)
		schedule(f, now_us + RETRY_US);
	else if (state != FILES_IN_STEP || field_get_bool(result, "needs_polling"))
		schedule(f, now_us + RECHECK_US);
	else
		schedule(f, now_us + RESCAN_US);
}

static void end_pass(struct followed *f, const struct rusage *usage, uint64_t now_us)
{
	_cleanup_close_ int output = f->output;
	json_auto_t *result = lseek(output, 0, SEEK_SET) == 0 ? json_loadfd(output, 0, NULL) : NULL;
	const uint64_t used_us =
		(uint64_t)(usage->ru_utime.tv_sec + usage->ru_stime.tv_sec) * USEC_PER_SEC +
		(uint64_t)(usage->ru_utime.tv_usec + usage->ru_stime.tv_usec);

	f->pid = 0;
	f->overdue_us = 0;
	if (!f->request)
		return;
	if (!result)
		result = json_pack("{s:s}", "failure", "the comparison has crashed");
	if (json_object_size(field_get_object(result, "watches")))
		replace_watches(f, json_incref(json_object_get(result, "watches")));
	claim_events(f, now_us);
	f->rest_until_us = now_us + MIN(2 * used_us, RECHECK_US);
	if (!f->due_us || f->changed_us)
		f->slow_us = 0;
	report_result(f, result, now_us);
	record_end(f);
}

static void reap_passes(int signals, uint64_t now_us)
{
	struct signalfd_siginfo info;
	struct rusage usage;
	bool has_passes = false;

	while (read(signals, &info, sizeof info) > 0) {
	}
	for (size_t i = 0; i < follower.n; i++) {
		struct followed *f = &follower.all[i];

		if (f->pid && wait4(f->pid, NULL, WNOHANG, &usage) == f->pid)
			end_pass(f, &usage, now_us);
		has_passes |= f->pid != 0;
	}
	if (!has_passes)
		(void)json_object_clear(follower.unclaimed);
}

/* Returns the time of the next thing to do. */
static uint64_t run_timers(uint64_t now_us)
{
	uint64_t next_us = now_us + RESCAN_US;
	size_t running = 0;

	for (size_t i = 0; i < follower.n; i++)
		running += follower.all[i].pid != 0;
	for (size_t i = 0; i < follower.n; i++) {
		struct followed *f = &follower.all[i];
		const uint64_t due_us = MAX(f->due_us, f->rest_until_us);

		if (!is_active(f))
			continue;
		if (f->slow_us && f->slow_us <= now_us) {
			f->slow_us = 0;
			report_pending(f, now_us);
		}
		if (f->slow_us)
			next_us = MIN(next_us, f->slow_us);
		/* It may hang, and moves must not be refused while the status is healthy. */
		if (f->overdue_us && f->overdue_us <= now_us) {
			f->overdue_us = 0;
			report_state(f, FILES_BEHIND,
				     "its comparison or copy has run for two minutes");
		}
		if (f->overdue_us)
			next_us = MIN(next_us, f->overdue_us);
		if (f->pid || !f->due_us || running == PASSES_MAX)
			continue;
		if (due_us <= now_us) {
			start_pass(f, now_us);
			running++;
		} else {
			next_us = MIN(next_us, due_us);
		}
	}
	return next_us;
}

/* ---- input ---- */

static void dispatch_event(const struct inotify_event *event, uint64_t now_us)
{
	const char *name = event->len ? event->name : "";
	char key[16], wake[PATH_MAX];
	bool is_claimed = false;

	(void)snprintf(key, sizeof key, "%d", event->wd);
	for (size_t i = 0; i < follower.n && !(event->mask & IN_IGNORED); i++) {
		struct followed *f = &follower.all[i];

		(void)snprintf(wake, sizeof wake, "%s.wake", f->unit);
		if (event->wd == follower.wake_watch && strcmp(name, wake) == 0)
			note_wake(f, now_us);
		if (f->request && (event->mask & IN_Q_OVERFLOW ||
				   matters(json_object_get(f->watches, key), name)))
			note_change(f, now_us);
		else if (f->pid && event->wd != follower.wake_watch && !is_claimed) {
			if (!json_object_get(follower.unclaimed, key))
				(void)json_object_set_new(follower.unclaimed, key, json_object());
			(void)json_object_set_new_nocheck(json_object_get(follower.unclaimed, key),
							  name, json_true());
			is_claimed = true;
		}
	}
}

static void read_events(uint64_t now_us)
{
	_Alignas(struct inotify_event) char buffer[1 << 16];
	const ssize_t n = read(follower.inotify, buffer, sizeof buffer);

	for (ssize_t at = 0; at < n;) {
		const struct inotify_event *event = (const void *)(buffer + at);

		dispatch_event(event, now_us);
		at += (ssize_t)(sizeof *event + event->len);
	}
}

/* A removed resource gets no request in the new generation. */
static struct followed *find_entry(const json_t *request)
{
	struct followed *found = NULL;

	for (size_t i = 0; i < follower.n; i++) {
		struct followed *f = &follower.all[i];

		if (field_get_int(f->request, "generation") !=
		    field_get_int(request, "generation")) {
			json_decref(f->request);
			f->request = NULL;
			f->reported = FILES_UNREPORTED;
		}
		if (field_equals(request, "unit", f->unit))
			found = f;
	}
	if (found)
		return found;
	follower.all = check_alloc(reallocarray(follower.all, follower.n + 1, sizeof *found));
	follower.all[follower.n] =
		(struct followed){.unit = message_keep_text(field_get_string(request, "unit"))};
	return &follower.all[follower.n++];
}

/* Returns false if the daemon has gone. */
static bool receive_request(uint64_t now_us)
{
	_cleanup_free_ char *text = check_alloc(malloc(FOLLOWER_MESSAGE_SIZE));
	const ssize_t n = recv(STDIN_FILENO, text, FOLLOWER_MESSAGE_SIZE, 0);
	json_t *request = n > 0 ? json_loadb(text, (size_t)n, 0, NULL) : NULL;
	char path[PATH_MAX];
	struct followed *f;

	if (!request)
		return false;
	f = find_entry(request);
	json_decref(f->request);
	f->request = request;
	(void)snprintf(path, sizeof path, "%s/" FOLLOW_DIRECTORY,
		       field_get_string(get_context(f), "run_directory"));
	(void)mkdir(path, 0700);
	follower.wake_watch = inotify_add_watch(follower.inotify, path, IN_CLOSE_WRITE);
	if (follower.wake_watch < 0)
		err(EX_OSERR, "cannot watch %s", path);
	get_signal_path(field_get_string(get_context(f), "run_directory"), f->unit, "matched",
			path);
	(void)unlink(path);
	f->failing_since_us = 0;
	schedule(f, now_us);
	/* This node may have been away. As a new owner, it no longer has a standby's findings. */
	if (is_active(f) && (f->reported < FILES_PENDING || is_owner(f)))
		report_state(f, FILES_PENDING, "");
	return true;
}

int follower_main(int argc, char **)
{
	struct pollfd inputs[3] = {{.fd = STDIN_FILENO}};
	sigset_t child;

	(void)sigemptyset(&child);
	(void)sigaddset(&child, SIGCHLD);
	(void)sigprocmask(SIG_BLOCK, &child, NULL);
	follower.unclaimed = check_alloc(json_object());
	follower.inotify = inputs[1].fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	inputs[2].fd = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
	if (argc != 1 || inputs[1].fd < 0 || inputs[2].fd < 0)
		err(EX_OSERR, "cannot watch files");
	inputs[0].events = inputs[1].events = inputs[2].events = POLLIN;
	for (uint64_t now_us = clock_boottime().us;;) {
		const uint64_t wait_us = run_timers(now_us) - now_us;

		if (poll(inputs, 3, (int)(wait_us / USEC_PER_MSEC + 1)) < 0 && errno != EINTR)
			return EX_OSERR;
		now_us = clock_boottime().us;
		if (inputs[0].revents && !receive_request(now_us))
			return EX_OK;
		if (inputs[1].revents)
			read_events(now_us);
		if (inputs[2].revents)
			reap_passes(inputs[2].fd, now_us);
	}
}
