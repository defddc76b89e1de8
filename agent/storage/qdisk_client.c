/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's side of the quorum disk (docs/design/disk.md). */
#include "agent/storage/qdisk_client.h"

#include "agent/daemon/supervise.h"
#include "include/ipc/disk.h"
#include "include/store.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/*
 * Delays before the helper is restarted. They are short, because a node that has lost its peer can
 * keep its groups running only while it can access the quorum disk.
 */
#define PAUSE_FIRST_US (50 * USEC_PER_MSEC)
#define PAUSE_MAX_US   USEC_PER_SEC

#define N_ARGUMENTS 9

struct qdisk_client {
	struct daemon_context *ctx;
	char program[PATH_MAX]; /* path of the helper program; "" if it is not installed */
	char *arguments[N_ARGUMENTS + 1];
	struct supervised_helper process;
	uint32_t cycle; /* number of the I/O cycle that awaits a reply; 0: none */
	char problem[QDISK_TEXT_SIZE];
	/* copy of the state that was last written to the local disk */
	struct durable_state persisted;
	/*
	 * The newest message, and the peer state decoded from it. Events for the core point into
	 * both.
	 */
	struct {
		struct qdisk_reply reply;
		uint8_t state[STATE_SLOT_BYTES];
	} message;
	struct durable_state peer_state;
	uint8_t task[sizeof(struct qdisk_task) + STATE_SLOT_BYTES];
};

/* ---- replies ---- */

static void set_last_error(struct qdisk_client *l, const char *errmsg)
{
	if (errmsg != l->problem)
		(void)snprintf(l->problem, sizeof l->problem, "%s", errmsg);
}

static void fail_io_cycle(struct qdisk_client *l, int result, const char *errmsg)
{
	const struct core_event event = {
		.type = CORE_EVENT_DISK,
		.disk = {.round = l->cycle, .result = result, .text = l->problem}};

	set_last_error(l, errmsg);
	l->cycle = 0;
	l->ctx->post_event(l->ctx, &event);
}

static void complete_io_cycle(struct qdisk_client *l)
{
	const struct qdisk_reply *reply = &l->message.reply;
	const struct core_event event = {.type = CORE_EVENT_DISK,
					 .disk = {.round = l->cycle,
						  .slots = reply->heartbeats,
						  .poison_pill = reply->pill}};

	if (reply->result < 0) {
		fail_io_cycle(l, reply->result,
			      reply->text[0] ? reply->text : strerror(-reply->result));
		return;
	}
	l->problem[0] = '\0';
	l->cycle = 0;
	l->ctx->post_event(l->ctx, &event);
}

/*
 * Passes the state that another node has saved on the quorum disk to the core. If it cannot be
 * decoded, the I/O cycle fails, because this node must not continue without knowing the other
 * node's decisions (B12).
 */
static void post_peer_state(struct qdisk_client *l)
{
	const struct core_event event = {.type = CORE_EVENT_DISK_RECORDS,
					 .disk_records = {.state = &l->peer_state}};
	const char *name = config_node_name(l->ctx->config, l->message.reply.node);
	char errmsg[QDISK_TEXT_SIZE];

	if (state_decode_slot(l->message.state, &l->peer_state) >= 0) {
		l->ctx->post_event(l->ctx, &event);
		return;
	}
	(void)snprintf(errmsg, sizeof errmsg, "the heartbeat slot of node %s is unreadable",
		       name ? name : "?");
	fail_io_cycle(l, -EBADMSG, errmsg);
}

/*
 * Reads and handles one message from the helper. Only one is read at a time, because the event for
 * the core points into the message buffer.
 */
static bool on_helper_message(void *userdata)
{
	struct qdisk_client *l = userdata;
	struct qdisk_reply *reply = &l->message.reply;
	ssize_t n = recv(l->process.fd, &l->message, sizeof l->message, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	reply->text[sizeof reply->text - 1] = '\0';
	if (n < (ssize_t)sizeof *reply || !l->cycle || reply->cycle != l->cycle)
		return true; /* ignore a reply for an I/O cycle that has already failed */
	if (reply->kind == QDISK_REPLY_RECORDS && n == sizeof l->message)
		post_peer_state(l);
	else if (reply->kind == QDISK_REPLY_DONE)
		complete_io_cycle(l);
	l->ctx->run_iteration(l->ctx);
	return true;
}

/* ---- I/O cycles ---- */

/* Builds the helper's request for one I/O cycle in l->task, and returns its length in bytes. */
static size_t build_io_task(struct qdisk_client *l, const struct core_action *a)
{
	const struct qdisk_task task = {
		.cycle = a->disk.round,
		.state = a->disk.state,
		.write = a->disk.write,
		.read_records = a->disk.read_records,
		.pill_target = a->disk.command_to,
		.pill = a->disk.command,
		.heartbeat = a->disk.beat,
		.timeout_us = a->disk.timeout_us,
	};

	memcpy(l->task, &task, sizeof task);
	if (!task.state)
		return sizeof task;
	state_encode_slot(&l->persisted, 0, l->task + sizeof task);
	return sizeof l->task;
}

void qdisk_client_start_cycle(struct qdisk_client *l, const struct core_action *action)
{
	size_t n;

	if (!l)
		return;
	qdisk_client_start_if_due(l, clock_boottime());
	l->cycle = action->disk.round;
	if (l->process.fd < 0) {
		fail_io_cycle(l, -ENOTCONN,
			      l->problem[0] ? l->problem : "its helper process is not running");
		return;
	}
	n = build_io_task(l, action);
	if (send(l->process.fd, l->task, n, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		fail_io_cycle(l, -errno, strerror(errno));
}

void qdisk_client_set_local_state(struct qdisk_client *l, const struct durable_state *state)
{
	if (l)
		l->persisted = *state;
}

/* ---- the process ---- */

static int on_helper_starting(void *)
{
	return 0;
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	struct qdisk_client *l = userdata;
	char text[QDISK_TEXT_SIZE];

	/*
	 * Log only the first few exits of the helper. Later ones appear only in the status, to
	 * avoid flooding the journal.
	 */
	if (pause_us < PAUSE_MAX_US)
		log_warning("the quorum disk helper exited (%s). Restarting it", errmsg);
	(void)snprintf(text, sizeof text, "its helper exited: %s", errmsg);
	if (l->cycle)
		fail_io_cycle(l, -EPIPE, text);
	else
		set_last_error(l, text);
}

ha_time qdisk_client_deadline(const struct qdisk_client *l)
{
	return l ? supervise_next_start_time(&l->process) : HA_TIME_NEVER;
}

void qdisk_client_start_if_due(struct qdisk_client *l, ha_time now)
{
	if (l)
		supervise_start_if_due(&l->process, now);
}

const char *qdisk_client_last_error(const struct qdisk_client *l)
{
	return l ? l->problem : "";
}

/* ---- life cycle ---- */

/* Returns "NAME=VALUE" in allocated memory, or NULL if out of memory. */
static char *format_key_value(const char *name, const char *value)
{
	char *ret;

	return asprintf(&ret, "%s=%s", name, value) < 0 ? NULL : ret;
}

/*
 * Builds the helper's command line. This is done only once, because none of the arguments changes
 * while the daemon runs.
 */
static int build_helper_argv(struct qdisk_client *l)
{
	const struct config *config = l->ctx->config;
	char lock[PATH_MAX], node[8], nodes[8];

	(void)snprintf(node, sizeof node, "%u", l->ctx->self);
	(void)snprintf(nodes, sizeof nodes, "%u", config->n_nodes);
	(void)snprintf(lock, sizeof lock, "%s/quorum-disk.lock", config->run_directory);
	l->arguments[0] = l->program;
	l->arguments[1] = strdup("quorum");
	l->arguments[2] = format_key_value("device", config->quorum_disk.device);
	l->arguments[3] = format_key_value("id", config->quorum_disk.id);
	l->arguments[4] = format_key_value("cluster", config->cluster_name);
	l->arguments[5] = format_key_value("node", node);
	l->arguments[6] = format_key_value("nodes", nodes);
	l->arguments[7] = format_key_value("lock", lock);
	l->arguments[8] = format_key_value("name", config->nodes[l->ctx->self].name);
	for (size_t i = 1; i < N_ARGUMENTS; i++)
		if (!l->arguments[i])
			return -ENOMEM;
	return 0;
}

int qdisk_client_new(struct daemon_context *ctx, struct qdisk_client **ret)
{
	struct qdisk_client *l;

	if (!config_has_quorum_disk(ctx->config))
		return 0;
	l = calloc(1, sizeof *l);
	if (!l)
		return -ENOMEM;
	l->ctx = ctx;
	l->process = (struct supervised_helper){.ctx = ctx,
						.name = "disk",
						.argv = l->arguments,
						.pause_first_us = PAUSE_FIRST_US,
						.pause_max_us = PAUSE_MAX_US,
						.userdata = l,
						.on_starting = on_helper_starting,
						.on_message = on_helper_message,
						.on_exited = on_helper_exited,
						.fd = -1};
	*ret = l;
	if (program_find_executable(DISK_PROGRAM, l->program) < 0)
		(void)snprintf(l->problem, sizeof l->problem, DISK_PROGRAM " is not installed");
	return build_helper_argv(l);
}

struct qdisk_client *qdisk_client_free(struct qdisk_client *l)
{
	if (!l)
		return NULL;
	supervise_close_socket(&l->process);
	for (size_t i = 1; i < N_ARGUMENTS; i++)
		free(l->arguments[i]);
	free(l);
	return NULL;
}
