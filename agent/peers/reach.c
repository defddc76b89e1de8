/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/reach.h"

#include "util/clock.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>

#define FIRST_US (5 * USEC_PER_SEC)
#define ROUND_US (30 * USEC_PER_SEC) /* for all nodes */
#define AGAIN_US (2 * USEC_PER_SEC)  /* after a failure; the second one is told */
#define LIMIT_US (20 * USEC_PER_SEC) /* the channel says why it failed before that */

struct reach {
	struct host *host;
	ha_time next, until;
	uint8_t node; /* that is asked, or was last */
	sd_event_source *source;
	int fd; /* -1: nobody is asked */
	size_t n;
	char line[128];
	struct {
		uint8_t failures;
		char why[64];
	} of[NODES_MAX];
};

static void end(struct reach *r)
{
	r->source = sd_event_source_disable_unref(r->source);
	if (r->fd >= 0)
		(void)close(r->fd);
	r->fd = -1;
}

static void note(struct reach *r, const char *why)
{
	end(r);
	if (!why) {
		r->of[r->node].failures = 0;
		return;
	}
	(void)snprintf(r->of[r->node].why, sizeof r->of[r->node].why, "%.63s", why);
	if (++r->of[r->node].failures > 2)
		r->of[r->node].failures = 2; /* it is known, and not asked more often */
	else
		r->next = ha_time_add(clock_boot(), AGAIN_US);
}

/* "ok", or "error WORD SENTENCE". */
static int on_answer(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct reach *r = userdata;
	ssize_t n = recv(fd, r->line + r->n, sizeof r->line - 1 - r->n, MSG_DONTWAIT);
	const char *why;

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0) {
		end(r); /* our own channel has ended: nobody knows */
		return 0;
	}
	r->n += (size_t)n;
	r->line[r->n] = '\0';
	if (!strchr(r->line, '\n') && r->n < sizeof r->line - 1)
		return 0;
	r->line[strcspn(r->line, "\n")] = '\0';
	why = strncmp(r->line, "error ", 6) == 0 ? strchr(r->line + 6, ' ') : NULL;
	note(r, strcmp(r->line, "ok") == 0 ? NULL : why ? why + 1 : "it gives no answer");
	return 0;
}

static void ask(struct reach *r)
{
	const struct config *config = r->host->config;
	struct sockaddr_un address;
	char line[NAME_SIZE + 1];
	int n = snprintf(line, sizeof line, "%s\n", config->nodes[r->node].name);

	r->n = 0;
	r->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (r->fd < 0 || ctl_peer_path(config->socket_path, &address) < 0 ||
	    connect(r->fd, (struct sockaddr *)&address, sizeof address) < 0 ||
	    send(r->fd, line, (size_t)n, MSG_DONTWAIT | MSG_NOSIGNAL) != n ||
	    sd_event_add_io(r->host->event, &r->source, r->fd, EPOLLIN, on_answer, r) < 0)
		end(r); /* the channel does not run now, which is told elsewhere */
}

/* The node that was asked last, again, while one failure may be chance. False: there is no other
 * node. */
static bool choose(struct reach *r)
{
	const struct config *config = r->host->config;

	if (r->node < config->n_nodes && !config->nodes[r->node].removed &&
	    r->of[r->node].failures == 1)
		return true;
	for (uint8_t i = 1; i <= config->n_nodes; i++) {
		uint8_t node = (uint8_t)((r->node + i) % config->n_nodes);

		if (node == r->host->self || config->nodes[node].removed)
			continue;
		r->node = node;
		return true;
	}
	return false;
}

void reach_dispatch(struct reach *r, ha_time now)
{
	unsigned int nodes = config_count_nodes(r->host->config);

	if (r->fd >= 0 && ha_time_reached(r->until, now))
		note(r, "it gives no answer");
	if (r->fd >= 0 || !ha_time_reached(r->next, now))
		return;
	r->next = ha_time_add(now, ROUND_US / (nodes > 1 ? nodes - 1 : 1));
	r->until = ha_time_add(now, LIMIT_US);
	if (choose(r))
		ask(r);
}

ha_time reach_deadline(const struct reach *r)
{
	return r->fd >= 0 ? r->until : r->next;
}

const char *reach_problem(const struct reach *r, uint8_t node)
{
	return r->of[node].failures > 1 ? r->of[node].why : NULL;
}

int reach_new(struct host *host, struct reach **ret)
{
	struct reach *r = calloc(1, sizeof *r);

	if (!r)
		return -ENOMEM;
	r->host = host;
	r->fd = -1;
	r->node = host->self;
	r->next = ha_time_add(clock_boot(), FIRST_US);
	*ret = r;
	return 0;
}

struct reach *reach_free(struct reach *r)
{
	if (r)
		end(r);
	free(r);
	return NULL;
}
