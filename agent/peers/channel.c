/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/channel.h"

#include "agent/peers/companion.h"
#include "include/channel.h"
#include "util/hash.h"
#include "util/log.h"
#include "util/program.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (USEC_PER_SEC)
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)

struct channel_process {
	struct host *host;
	char program[PATH_MAX]; /* "": it is not installed */
	char *argv[2];
	struct channel_settings settings;
	struct companion process;
};

/* ---- settings ---- */

static void fill_settings(const struct host *host, struct channel_settings *s)
{
	const struct config *config = host->config;

	s->size = sizeof *s;
	s->self = host->self;
	s->n_nodes = config->n_nodes;
	s->n_links = config->n_links;
	s->port = config->channel_port;
	(void)snprintf(s->cluster, sizeof s->cluster, "%s", config->cluster_name);
	(void)snprintf(s->agent_socket, sizeof s->agent_socket, "%s", config->socket_path);
	for (size_t i = 0; i < CTL_ACCESS_COUNT_; i++)
		(void)snprintf(s->group[i], sizeof s->group[i], "%s",
			       config->access_group[i] ? config->access_group[i] : "");
	memset(s->node, 0, sizeof s->node);
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		if (config->nodes[n].removed)
			continue;
		memcpy(s->node[n].name, config->nodes[n].name, NAME_SIZE);
		memcpy(s->node[n].link, config->nodes[n].link, sizeof s->node[n].link);
	}
}

/* The key that signs comes first: a node that does not have it yet is offered the other one. */
static void fill_secrets(struct channel_settings *s, const char *cluster,
			 const struct hb_keys *keys)
{
	for (uint8_t i = 0; i < keys->n; i++)
		channel_secret_derive(keys->key[i], keys->id[i], cluster, &s->secret[i]);
	s->n_secrets = keys->n;
}

static int send_settings(const struct channel_process *p)
{
	ssize_t n =
		send(p->process.fd, &p->settings, sizeof p->settings, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (n < 0)
		return -errno;
	return n == (ssize_t)sizeof p->settings ? 0 : -EMSGSIZE;
}

/* ---- the process ---- */

static int on_opened(void *userdata)
{
	return send_settings(userdata);
}

static void on_ended(void *userdata, uint64_t pause_us, const char *why)
{
	const struct channel_process *p = userdata;

	host_say(p->host, EVENT_CHANNEL_ENDED, pause_us, 0, why);
}

int channel_new(struct host *host, const struct hb_keys *keys, struct channel_process **ret)
{
	struct channel_process *p = calloc(1, sizeof *p);
	int r;

	if (!p)
		return -ENOMEM;
	p->host = host;
	p->argv[0] = p->program;
	p->process = (struct companion){.host = host,
					.name = "channel",
					.argv = p->argv,
					.pause_first_us = PAUSE_FIRST_US,
					.pause_max_us = PAUSE_MAX_US,
					.userdata = p,
					.opened = on_opened,
					.ended = on_ended,
					.fd = -1};
	*ret = p;
	r = program_find(CHANNEL_PROGRAM, p->program);
	if (r < 0) {
		log_warning("cannot find " CHANNEL_PROGRAM ": no commands to and from other nodes");
		host->warn(host, CHANNEL_PROGRAM " is not installed: no commands to and from "
						 "other nodes");
		return 0;
	}
	fill_settings(host, &p->settings);
	fill_secrets(&p->settings, host->config->cluster_name, keys);
	return 0; /* the loop starts it, when the agent's own socket is there */
}

struct channel_process *channel_free(struct channel_process *p)
{
	if (!p)
		return NULL;
	companion_close(&p->process); /* it ends by that */
	explicit_bzero(p, sizeof *p);
	free(p);
	return NULL;
}

/* The process takes the settings over, or ends where it cannot; without a process they are for the
 * next one. */
static void tell(struct channel_process *p)
{
	if (p->process.fd >= 0 && send_settings(p) < 0)
		companion_close(&p->process); /* it does not read: the end of its input ends it */
}

void channel_keys(struct channel_process *p, const struct hb_keys *keys)
{
	if (!p->program[0])
		return;
	fill_secrets(&p->settings, p->host->config->cluster_name, keys);
	tell(p);
}

/* Most configurations change none of the channel's settings: then the process is not told. */
void channel_reload(struct channel_process *p)
{
	uint64_t told = hash64(HASH64_INIT, &p->settings, sizeof p->settings);

	if (!p->program[0])
		return;
	fill_settings(p->host, &p->settings);
	if (hash64(HASH64_INIT, &p->settings, sizeof p->settings) != told)
		tell(p);
}

ha_time channel_deadline(const struct channel_process *p)
{
	return companion_deadline(&p->process);
}

void channel_dispatch(struct channel_process *p, ha_time now)
{
	companion_dispatch(&p->process, now);
}
