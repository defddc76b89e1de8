/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/disk_link.h"

#include "agent/peers/companion.h"
#include "include/disk.h"
#include "include/store.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* While this node runs alone, its groups depend on the next answer. */
#define PAUSE_FIRST_US (50 * USEC_PER_MSEC)
#define PAUSE_MAX_US   USEC_PER_SEC

#define ARGUMENTS 9

struct disk_link {
	struct host *host;
	char program[PATH_MAX]; /* "": it is not installed */
	char *arguments[ARGUMENTS + 1];
	struct companion process;
	uint32_t round; /* not answered yet; 0: none */
	char problem[DISK_TEXT_SIZE];
	struct durable_state persisted; /* here */
	/* the newest message, which the core is shown, and what it says of another node */
	struct {
		struct disk_reply reply;
		uint8_t state[STATE_SLOT_BYTES];
	} message;
	struct durable_state theirs;
	uint8_t task[sizeof(struct disk_task) + STATE_SLOT_BYTES];
};

/* ---- answers ---- */

static void set_problem(struct disk_link *l, const char *why)
{
	if (why != l->problem)
		(void)snprintf(l->problem, sizeof l->problem, "%s", why);
}

static void fail(struct disk_link *l, int result, const char *why)
{
	const struct core_event event = {
		.type = CORE_EVENT_DISK,
		.disk = {.round = l->round, .result = result, .text = l->problem}};

	set_problem(l, why);
	l->round = 0;
	l->host->post(l->host, &event);
}

static void done(struct disk_link *l)
{
	const struct disk_reply *reply = &l->message.reply;
	const struct core_event event = {
		.type = CORE_EVENT_DISK,
		.disk = {.round = l->round, .beats = reply->beats, .order = reply->order}};

	if (reply->result < 0) {
		fail(l, reply->result, reply->text[0] ? reply->text : strerror(-reply->result));
		return;
	}
	l->problem[0] = '\0';
	l->round = 0;
	l->host->post(l->host, &event);
}

/* Who cannot read what another node has decided must not go on without it (rule B12). */
static void take_state(struct disk_link *l)
{
	const struct core_event event = {.type = CORE_EVENT_DISK_ROWS,
					 .disk_rows = {.state = &l->theirs}};
	const char *name = names_node(l->host->config, l->message.reply.node);
	char why[DISK_TEXT_SIZE];

	if (state_decode(l->message.state, &l->theirs) >= 0) {
		l->host->post(l->host, &event);
		return;
	}
	(void)snprintf(why, sizeof why, "what node %s has written there cannot be read",
		       name ? name : "?");
	fail(l, -EBADMSG, why);
}

/* One message at a time: the core's event points into it, and the next one overwrites it. */
static bool on_message(void *userdata)
{
	struct disk_link *l = userdata;
	struct disk_reply *reply = &l->message.reply;
	ssize_t n = recv(l->process.fd, &l->message, sizeof l->message, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	reply->text[sizeof reply->text - 1] = '\0';
	if (n < (ssize_t)sizeof *reply || !l->round || reply->round != l->round)
		return true; /* of a round that has failed already */
	if (reply->kind == DISK_REPLY_ROWS && n == sizeof l->message)
		take_state(l);
	else if (reply->kind == DISK_REPLY_DONE)
		done(l);
	l->host->turn(l->host);
	return true;
}

/* ---- rounds ---- */

/* Returns how many bytes of `task` are used. */
static size_t make_task(struct disk_link *l, const struct core_action *a)
{
	const struct disk_task task = {
		.round = a->disk.round,
		.state = a->disk.state,
		.write = a->disk.write,
		.rows = a->disk.rows,
		.order_to = a->disk.order_to,
		.order = a->disk.order,
		.beat = a->disk.beat,
		.timeout_us = a->disk.timeout_us,
	};

	memcpy(l->task, &task, sizeof task);
	if (!task.state)
		return sizeof task;
	state_encode(&l->persisted, 0, l->task + sizeof task);
	return sizeof l->task;
}

void disk_link_round(struct disk_link *l, const struct core_action *action)
{
	size_t n;

	if (!l)
		return;
	disk_link_dispatch(l, clock_boot());
	l->round = action->disk.round;
	if (l->process.fd < 0) {
		fail(l, -ENOTCONN, l->problem[0] ? l->problem : "its process does not run");
		return;
	}
	n = make_task(l, action);
	if (send(l->process.fd, l->task, n, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		fail(l, -errno, strerror(errno));
}

void disk_link_persisted(struct disk_link *l, const struct durable_state *state)
{
	if (l)
		l->persisted = *state;
}

/* ---- the process ---- */

static int on_opened(void *)
{
	return 0;
}

static void on_ended(void *userdata, uint64_t pause_us, const char *why)
{
	struct disk_link *l = userdata;
	char text[DISK_TEXT_SIZE];

	if (pause_us < PAUSE_MAX_US) /* then the status says it, and the journal is not filled */
		log_warning("the process that uses the quorum disk has ended (%s). Starting it "
			    "again",
			    why);
	(void)snprintf(text, sizeof text, "its process ended: %s", why);
	if (l->round)
		fail(l, -EPIPE, text);
	else
		set_problem(l, text);
}

ha_time disk_link_deadline(const struct disk_link *l)
{
	return l ? companion_deadline(&l->process) : HA_TIME_NEVER;
}

void disk_link_dispatch(struct disk_link *l, ha_time now)
{
	if (l)
		companion_dispatch(&l->process, now);
}

const char *disk_link_problem(const struct disk_link *l)
{
	return l ? l->problem : "";
}

/* ---- life cycle ---- */

/* NULL: no memory. */
static char *argument(const char *name, const char *value)
{
	char *ret;

	return asprintf(&ret, "%s=%s", name, value) < 0 ? NULL : ret;
}

/* None of it changes while the agent runs. */
static int make_arguments(struct disk_link *l)
{
	const struct config *config = l->host->config;
	char lock[PATH_MAX], node[8], nodes[8];

	(void)snprintf(node, sizeof node, "%u", l->host->self);
	(void)snprintf(nodes, sizeof nodes, "%u", config->n_nodes);
	(void)snprintf(lock, sizeof lock, "%s/quorum-disk.lock", config->run_directory);
	l->arguments[0] = l->program;
	l->arguments[1] = strdup("quorum");
	l->arguments[2] = argument("device", config->quorum_disk.device);
	l->arguments[3] = argument("id", config->quorum_disk.id);
	l->arguments[4] = argument("cluster", config->cluster_name);
	l->arguments[5] = argument("node", node);
	l->arguments[6] = argument("nodes", nodes);
	l->arguments[7] = argument("lock", lock);
	l->arguments[8] = argument("name", config->nodes[l->host->self].name);
	for (size_t i = 1; i < ARGUMENTS; i++)
		if (!l->arguments[i])
			return -ENOMEM;
	return 0;
}

int disk_link_new(struct host *host, struct disk_link **ret)
{
	struct disk_link *l;

	if (!config_has_quorum_disk(host->config))
		return 0;
	l = calloc(1, sizeof *l);
	if (!l)
		return -ENOMEM;
	l->host = host;
	l->process = (struct companion){.host = host,
					.name = "disk",
					.argv = l->arguments,
					.pause_first_us = PAUSE_FIRST_US,
					.pause_max_us = PAUSE_MAX_US,
					.userdata = l,
					.opened = on_opened,
					.spoke = on_message,
					.ended = on_ended,
					.fd = -1};
	*ret = l;
	if (program_find(DISK_PROGRAM, l->program) < 0)
		(void)snprintf(l->problem, sizeof l->problem, DISK_PROGRAM " is not installed");
	return make_arguments(l);
}

struct disk_link *disk_link_free(struct disk_link *l)
{
	if (!l)
		return NULL;
	companion_close(&l->process);
	for (size_t i = 1; i < ARGUMENTS; i++)
		free(l->arguments[i]);
	free(l);
	return NULL;
}
