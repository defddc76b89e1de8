/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the journal of an operation on all members, whose managers store it
 * (agent/manager/journals.c). A node of version 0.11.0 stores none, and so takes over none.
 */
#include "agent/operations/internal.h"

#include "lib/util/clock.h"
#include "lib/util/hex.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>

/* It outlasts the restart of a daemon and a change of the view. */
#define QUORUM_WAIT_US (60 * USEC_PER_SEC)
#define POLL_MS	       200

const char *const journal_state_names[JOURNAL_STATE_COUNT_] = {"running", "undoing", "finished",
							       "undone", "failed"};

/* ---- the record ---- */

static json_t *make_record(const struct operation *op)
{
	const struct journal *j = op->journal;

	return operation_require(
		json_pack("{s:s, s:s, s:s, s:I, s:I, s:s, s:b, s:O, s:I, s:O, s:O*}", "operation",
			  op->name, "title", j->title, "node", j->node, "term", j->term, "sequence",
			  j->sequence, "state", journal_state_names[j->state], "ended",
			  j->state >= JOURNAL_FINISHED, "steps", j->steps, "position",
			  (json_int_t)j->position, "notes", op->notes, "failure", op->failure));
}

bool journal_read(struct operation *op, const json_t *record)
{
	struct journal *j = op->journal;

	op->name = field_get_string(record, "operation");
	op->notes = json_object_get(record, "notes");
	op->failure = json_object_get(record, "failure");
	j->title = field_get_string(record, "title");
	j->term = field_get_int(record, "term");
	j->steps = json_object_get(record, "steps");
	j->position = (size_t)field_get_int(record, "position");
	j->state = field_equals(record, "state", journal_state_names[JOURNAL_UNDOING])
			   ? JOURNAL_UNDOING
			   : JOURNAL_RUNNING;
	return json_is_object(op->notes) && j->position < json_array_size(j->steps);
}

/* ---- storing it ---- */

/* Returns the reply, or NULL with the reason in *ret_failure. */
static json_t *put_record(const struct operation *op, const char *node, json_t *record,
			  json_t **ret_failure)
{
	struct operation direct = {.socket = op->socket};
	json_t *reply = cluster_call(
		&direct, strcmp(node, op->journal->node) == 0 ? NULL : node, "JournalPut",
		json_pack("{s:s, s:O*}", "id", op->journal->id, "journal", record),
		OPERATION_CALL_US);

	*ret_failure = direct.failure;
	return reply;
}

/*
 * A runner that is cut off must not act on its node while the others take over. It makes way at
 * the next step, and returns the status with which it may continue.
 */
static json_t *wait_for_quorum(struct operation *op)
{
	const ha_time deadline = ha_time_add(clock_boottime(), QUORUM_WAIT_US);

	for (bool has_told = false; !ha_time_reached(deadline, clock_boottime()); has_told = true) {
		json_auto_t *status = cluster_get_status(op);

		if (status && (field_get_bool(status, "quorate") || !op->journal->needs_quorum))
			return TAKE_PTR(status);
		if (!has_told)
			operation_say(op, OPERATION_PROGRESS, "waiting for the cluster");
		(void)poll(NULL, 0, POLL_MS);
	}
	operation_refuse(op, OPERATION_NO_QUORUM, "NoQuorum",
			 "this node has lost the cluster, which finishes or undoes the operation "
			 "when it has quorum. To see how it ends: holdfast events");
}

/* All runners write in the same order, so the first node decides between two takeovers. */
void journal_save(struct operation *op)
{
	struct journal *j = op->journal;
	json_auto_t *status = NULL, *record = NULL;
	const json_t *node;

	if (!*j->id)
		return;
	status = wait_for_quorum(op);
	j->sequence++;
	record = make_record(op);
	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");
		json_auto_t *failure = NULL, *reply = NULL;
		bool is_own = strcmp(name, j->node) == 0;

		if (!is_own &&
		    (!status_node_runs_daemon(node) || !field_equals(node, "state", "member") ||
		     string_array_contains(j->silent_nodes, name)))
			continue;
		reply = put_record(op, name, record, &failure);
		if (field_get_bool(reply, "superseded"))
			operation_refuse(op, OPERATION_FAILED, "TakenOver",
					 "another process has taken over this operation. To see "
					 "how it ends: holdfast events");
		/* Its watcher asks this node for the rest. */
		if (!reply)
			(void)json_array_append_new(j->silent_nodes, json_string(name));
	}
}

/* The descriptor stays open, so the kernel tells the watcher when this process has died. */
static bool hold_lock(struct operation *op)
{
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof path, "%s" JOURNAL_LOCKS_SUFFIX "/%s", op->socket,
		       op->journal->id);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	return (fd >= 0 && flock(fd, LOCK_SH) == 0) ||
	       operation_fail(op, OPERATION_FAILED, "NoJournal",
			      "nothing was changed, because %s cannot be locked: %m", path);
}

bool journal_begin(struct operation *op)
{
	const struct operation local = {.socket = op->socket};
	const json_t *status = op->host || !op->status ? cluster_get_status(&local) : op->status;
	struct journal *j = op->journal;
	uint8_t random[JOURNAL_ID_LENGTH / 2];
	json_auto_t *reply = NULL;
	json_t *failure;

	if (!*j->id) {
		if (getrandom(random, sizeof random, 0) != sizeof random)
			return operation_fail(op, OPERATION_FAILED, "Error",
					      "cannot generate random numbers");
		hex_encode(random, sizeof random, j->id);
	}
	j->node = field_get_string(status, "self");
	j->silent_nodes = operation_require(json_array());
	j->term++;
	reply = put_record(op, j->node, NULL, &failure);
	if (!reply) {
		op->failure = failure;
		return false;
	}
	return hold_lock(op);
}
