/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Each node that has an open journal runs a watcher for it. The watcher starts a new runner when
 * the former one has died, or when its node is gone (docs/design/changes.md).
 */
#include "agent/operations/internal.h"

#include "lib/util/clock.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <sysexits.h>

#define POLL_MS 100
#define ASK_US	(2 * USEC_PER_SEC)
/* The runner's node is also silent while its daemon restarts, and knows better whether it lives. */
#define SILENCE_US (10 * USEC_PER_SEC)

struct watcher {
	struct operation op;
	struct journal journal;
	char record_path[PATH_MAX], lock_path[PATH_MAX];
	ha_time heard_at; /* when the runner was last known to live */
};

static bool is_runner_alive_here(const struct watcher *w)
{
	_cleanup_close_ int fd = open(w->lock_path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0;
}

static bool is_newer(const json_t *record, const json_t *own)
{
	json_int_t term = field_get_int(record, "term"), own_term = field_get_int(own, "term");

	if (term != own_term)
		return term > own_term;
	return field_get_int(record, "sequence") > field_get_int(own, "sequence");
}

/*
 * Asks the other nodes, because this one may have missed steps, a takeover or the end. Returns true
 * if it has stored a newer record.
 */
static bool catch_up(struct watcher *w, const json_t *status, const json_t *own)
{
	const json_t *node;

	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");
		json_auto_t *reply = NULL;

		if (field_get_bool(node, "self") || !status_node_runs_daemon(node) ||
		    (!field_equals(node, "state", "member") && !field_equals(own, "node", name)))
			continue;
		reply = cluster_try(&w->op, name, "GetJournal",
				    json_pack("{s:s}", "id", w->journal.id), ASK_US);
		if (field_get_bool(reply, "has_runner"))
			w->heard_at = clock_boottime();
		if (!is_newer(field_get_object(reply, "journal"), own))
			continue;
		json_decref(cluster_try(&w->op, NULL, "JournalPut",
					json_pack("{s:s, s:O}", "id", w->journal.id, "journal",
						  json_object_get(reply, "journal")),
					OPERATION_CALL_US));
		return true;
	}
	return false;
}

static bool is_orphaned(const struct watcher *w, const json_t *status, const json_t *own)
{
	if (!field_get_bool(status, "quorate"))
		return false;
	return field_equals(own, "node", field_get_string(status, "self")) ||
	       ha_time_since(clock_boottime(), w->heard_at) > SILENCE_US;
}

/* The runner is a process of its own, so that this one notices its death too. */
static void resume(struct watcher *w, const json_t *record)
{
	pid_t pid = fork();

	if (pid == 0)
		runner_resume(&w->op, record);
	if (pid > 0)
		(void)waitpid(pid, NULL, 0);
	w->heard_at = clock_boottime();
}

/* Returns false if the daemon is gone. Its successor starts a new watcher. */
static bool look_after(struct watcher *w)
{
	json_auto_t *own = json_load_file(w->record_path, 0, NULL);
	json_auto_t *status = own ? cluster_get_status(&w->op) : NULL;

	if (status && !catch_up(w, status, own) && is_orphaned(w, status, own))
		resume(w, own);
	return status;
}

/* A node that has just returned knows the cluster's configuration only once it has quorum. */
static void complete_undo(struct watcher *w, const char *directory)
{
	json_auto_t *record = NULL;

	(void)snprintf(w->record_path, PATH_MAX, "%s/%s.ended", directory, w->journal.id);
	record = json_load_file(w->record_path, 0, NULL);
	if (!json_object_get(field_get_object(record, "notes"), "postponed"))
		return;
	while (cluster_load_status(&w->op) && !field_get_bool(w->op.status, "quorate")) {
		json_decref((json_t *)(uintptr_t)w->op.status);
		(void)sleep(1);
	}
	runner_complete_undo(&w->op, record);
}

/* Returns the lock that keeps a second watcher away, or -1. */
static int claim(const struct watcher *w)
{
	char path[PATH_MAX + 8];
	_cleanup_close_ int fd = -1;

	(void)snprintf(path, sizeof path, "%s.watch", w->lock_path);
	fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 ? TAKE_FD(fd) : -1;
}

int watcher_run(const char *socket, const char *directory, const char *id)
{
	static struct watcher w;
	_cleanup_close_ int claimed = -1;
	bool was_alive = false;
	ha_time ask_at;

	w.op = (struct operation){.socket = socket, .journal = &w.journal};
	(void)snprintf(w.journal.id, sizeof w.journal.id, "%s", id);
	(void)snprintf(w.record_path, PATH_MAX, "%s/%s.open", directory, id);
	(void)snprintf(w.lock_path, PATH_MAX, "%s" JOURNAL_LOCKS_SUFFIX "/%s", socket, id);
	claimed = claim(&w);
	if (claimed < 0)
		return EX_OK;
	if (daemon(1, 1) < 0)
		return EX_OSERR;
	w.heard_at = clock_boottime();
	/* Most operations have ended before anybody needs to be asked. */
	for (ask_at = ha_time_add(w.heard_at, ASK_US); access(w.record_path, F_OK) == 0;) {
		bool is_alive = is_runner_alive_here(&w);

		if (!is_alive && (was_alive || ha_time_reached(ask_at, clock_boottime()))) {
			if (!look_after(&w))
				break;
			ask_at = ha_time_add(clock_boottime(), ASK_US);
		}
		was_alive = is_alive;
		(void)poll(NULL, 0, POLL_MS);
	}
	complete_undo(&w, directory);
	return EX_OK;
}
