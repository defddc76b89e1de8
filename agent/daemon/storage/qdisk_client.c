/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's side of the quorum disk (docs/design/disk.md). */
#include "agent/daemon/storage/qdisk_client.h"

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

static void set_last_error(struct qdisk_client *client, const char *errmsg)
{
	if (errmsg != client->problem)
		(void)snprintf(client->problem, sizeof client->problem, "%s", errmsg);
}

static void fail_io_cycle(struct qdisk_client *client, int result, const char *errmsg)
{
	const struct core_event event = {
		.type = CORE_EVENT_DISK,
		.disk = {.round = client->cycle, .result = result, .text = client->problem}};

	set_last_error(client, errmsg);
	client->cycle = 0;
	client->ctx->post_event(client->ctx, &event);
}

static void complete_io_cycle(struct qdisk_client *client)
{
	const struct qdisk_reply *reply = &client->message.reply;
	const struct core_event event = {.type = CORE_EVENT_DISK,
					 .disk = {.round = client->cycle,
						  .slots = reply->heartbeats,
						  .poison_pill = reply->pill}};

	if (reply->result < 0) {
		fail_io_cycle(client, reply->result,
			      reply->text[0] ? reply->text : strerror(-reply->result));
		return;
	}
	client->problem[0] = '\0';
	client->cycle = 0;
	client->ctx->post_event(client->ctx, &event);
}

/*
 * Passes the state that another node has saved on the quorum disk to the core. If it cannot be
 * decoded, the I/O cycle fails, because this node must not continue without knowing the other
 * node's decisions (B12).
 */
static void post_peer_state(struct qdisk_client *client)
{
	const struct core_event event = {.type = CORE_EVENT_DISK_RECORDS,
					 .disk_records = {.state = &client->peer_state}};
	const char *name = config_node_name(client->ctx->config, client->message.reply.node);
	char errmsg[QDISK_TEXT_SIZE];

	if (state_decode_slot(client->message.state, &client->peer_state) >= 0) {
		client->ctx->post_event(client->ctx, &event);
		return;
	}
	(void)snprintf(errmsg, sizeof errmsg, "the heartbeat slot of node %s is unreadable",
		       name ? name : "?");
	fail_io_cycle(client, -EBADMSG, errmsg);
}

/*
 * Reads and handles one message from the helper. Only one is read at a time, because the event for
 * the core points into the message buffer.
 */
static bool on_helper_message(void *userdata)
{
	struct qdisk_client *client = userdata;
	struct qdisk_reply *reply = &client->message.reply;
	ssize_t n =
		recv(client->process.fd, &client->message, sizeof client->message, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	reply->text[sizeof reply->text - 1] = '\0';
	if (n < (ssize_t)sizeof *reply || !client->cycle || reply->cycle != client->cycle)
		return true; /* ignore a reply for an I/O cycle that has already failed */
	if (reply->kind == QDISK_REPLY_RECORDS && n == sizeof client->message)
		post_peer_state(client);
	else if (reply->kind == QDISK_REPLY_DONE)
		complete_io_cycle(client);
	client->ctx->run_iteration(client->ctx);
	return true;
}

/* ---- I/O cycles ---- */

/* Builds the helper's request for one I/O cycle in client->task. Returns its length in bytes. */
static size_t build_io_task(struct qdisk_client *client, const struct core_action *a)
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

	memcpy(client->task, &task, sizeof task);
	if (!task.state)
		return sizeof task;
	state_encode_slot(&client->persisted, 0, client->task + sizeof task);
	return sizeof client->task;
}

void qdisk_client_start_cycle(struct qdisk_client *client, const struct core_action *action)
{
	size_t n;

	if (!client)
		return;
	qdisk_client_start_if_due(client, clock_boottime());
	client->cycle = action->disk.round;
	if (client->process.fd < 0) {
		fail_io_cycle(client, -ENOTCONN,
			      client->problem[0] ? client->problem
						 : "its helper process is not running");
		return;
	}
	n = build_io_task(client, action);
	if (send(client->process.fd, client->task, n, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		fail_io_cycle(client, -errno, strerror(errno));
}

void qdisk_client_set_local_state(struct qdisk_client *client, const struct durable_state *state)
{
	if (client)
		client->persisted = *state;
}

/* ---- the process ---- */

static int on_helper_starting(void *)
{
	return 0;
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	struct qdisk_client *client = userdata;
	char text[QDISK_TEXT_SIZE];

	/*
	 * Log only the first few exits of the helper. Later ones appear only in the status, to
	 * avoid flooding the journal.
	 */
	if (pause_us < PAUSE_MAX_US)
		log_warning("the quorum disk helper exited (%s). Restarting it", errmsg);
	(void)snprintf(text, sizeof text, "its helper exited: %s", errmsg);
	if (client->cycle)
		fail_io_cycle(client, -EPIPE, text);
	else
		set_last_error(client, text);
}

ha_time qdisk_client_deadline(const struct qdisk_client *client)
{
	return client ? supervise_next_start_time(&client->process) : HA_TIME_NEVER;
}

void qdisk_client_start_if_due(struct qdisk_client *client, ha_time now)
{
	if (client)
		supervise_start_if_due(&client->process, now);
}

const char *qdisk_client_last_error(const struct qdisk_client *client)
{
	return client ? client->problem : "";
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
static int build_helper_argv(struct qdisk_client *client)
{
	const struct config *config = client->ctx->config;
	char lock[PATH_MAX], node[8], nodes[8];

	(void)snprintf(node, sizeof node, "%u", client->ctx->self);
	(void)snprintf(nodes, sizeof nodes, "%u", config->n_nodes);
	(void)snprintf(lock, sizeof lock, "%s/quorum-disk.lock", config->run_directory);
	client->arguments[0] = client->program;
	client->arguments[1] = strdup("quorum");
	client->arguments[2] = format_key_value("device", config->quorum_disk.device);
	client->arguments[3] = format_key_value("id", config->quorum_disk.id);
	client->arguments[4] = format_key_value("cluster", config->cluster_name);
	client->arguments[5] = format_key_value("node", node);
	client->arguments[6] = format_key_value("nodes", nodes);
	client->arguments[7] = format_key_value("lock", lock);
	client->arguments[8] = format_key_value("name", config->nodes[client->ctx->self].name);
	for (size_t i = 1; i < N_ARGUMENTS; i++)
		if (!client->arguments[i])
			return -ENOMEM;
	return 0;
}

int qdisk_client_new(struct daemon_context *ctx, struct qdisk_client **ret)
{
	struct qdisk_client *client;

	if (!config_has_quorum_disk(ctx->config))
		return 0;
	client = calloc(1, sizeof *client);
	if (!client)
		return -ENOMEM;
	client->ctx = ctx;
	client->process = (struct supervised_helper){.ctx = ctx,
						     .name = "disk",
						     .argv = client->arguments,
						     .pause_first_us = PAUSE_FIRST_US,
						     .pause_max_us = PAUSE_MAX_US,
						     .userdata = client,
						     .on_starting = on_helper_starting,
						     .on_message = on_helper_message,
						     .on_exited = on_helper_exited,
						     .fd = -1};
	*ret = client;
	if (program_find_executable(DISK_PROGRAM, client->program) < 0)
		(void)snprintf(client->problem, sizeof client->problem,
			       DISK_PROGRAM " is not installed");
	return build_helper_argv(client);
}

struct qdisk_client *qdisk_client_free(struct qdisk_client *client)
{
	if (!client)
		return NULL;
	supervise_close_socket(&client->process);
	for (size_t i = 1; i < N_ARGUMENTS; i++)
		free(client->arguments[i]);
	free(client);
	return NULL;
}
