/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Supervises the TLS proxy between nodes (include/ipc/proxy.h). This file starts the proxy, sends
 * the settings, and restarts the proxy after an exit.
 */
#include "agent/daemon/peer/proxy_client.h"

#include "agent/daemon/supervise.h"
#include "include/ipc/proxy.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (USEC_PER_SEC)
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)

struct proxy_client {
	struct daemon_context *ctx;
	char program[PATH_MAX]; /* path of the proxy program; "" if it is not installed */
	char *argv[2];
	struct proxy_settings settings;
	struct supervised_helper process;
};

/* ---- settings ---- */

static void fill_proxy_settings(const struct daemon_context *ctx, struct proxy_settings *s)
{
	const struct config *config = ctx->config;

	s->size = sizeof *s;
	s->self = ctx->self;
	s->n_nodes = config->n_nodes;
	s->n_links = config->n_links;
	s->port = config->channel_port;
	(void)snprintf(s->cluster, sizeof s->cluster, "%s", config->cluster_name);
	(void)snprintf(s->agent_socket, sizeof s->agent_socket, "%s", config->socket_path);
	for (size_t i = 0; i < VARLINK_ACCESS_COUNT_; i++)
		(void)snprintf(s->group[i], sizeof s->group[i], "%s",
			       config->access_group[i] ? config->access_group[i] : "");
	memset(s->node, 0, sizeof s->node);
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		if (config->nodes[n].removed)
			continue;
		memcpy(s->node[n].name, config->nodes[n].name, NAME_SIZE);
		/* The proxy neither connects to nor admits a node that has no address (WT2). */
		if (config_runs_daemon(config, n))
			memcpy(s->node[n].link, config->nodes[n].link, sizeof s->node[n].link);
	}
}

/*
 * Derives one proxy secret from each cluster key, beginning with the signing key. The proxy tries
 * them in this order, so that it can still reach a node that does not have the signing key yet.
 */
static void derive_proxy_secrets(struct proxy_settings *s, const char *cluster,
				 const struct hb_keys *keys)
{
	for (uint8_t i = 0; i < keys->n; i++)
		proxy_derive_secret(keys->key[i], keys->id[i], cluster, &s->secret[i]);
	s->n_secrets = keys->n;
}

static int send_proxy_settings(const struct proxy_client *p)
{
	ssize_t n =
		send(p->process.fd, &p->settings, sizeof p->settings, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (n < 0)
		return -errno;
	return n == (ssize_t)sizeof p->settings ? 0 : -EMSGSIZE;
}

/* ---- the process ---- */

static int on_proxy_starting(void *userdata)
{
	return send_proxy_settings(userdata);
}

static void on_proxy_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	const struct proxy_client *p = userdata;

	context_log_event(p->ctx, EVENT_PROXY_EXITED, pause_us, 0, errmsg);
}

int proxy_client_new(struct daemon_context *ctx, const struct hb_keys *keys,
		     struct proxy_client **ret)
{
	struct proxy_client *p = calloc(1, sizeof *p);
	int r;

	if (!p)
		return -ENOMEM;
	p->ctx = ctx;
	p->argv[0] = p->program;
	p->process = (struct supervised_helper){.ctx = ctx,
						.name = "channel",
						.argv = p->argv,
						.pause_first_us = PAUSE_FIRST_US,
						.pause_max_us = PAUSE_MAX_US,
						.userdata = p,
						.on_starting = on_proxy_starting,
						.on_exited = on_proxy_exited,
						.fd = -1};
	*ret = p;
	r = program_find_executable(PROXY_PROGRAM, p->program);
	if (r < 0) {
		log_warning("cannot find " PROXY_PROGRAM ": commands cannot be forwarded between "
			    "nodes");
		ctx->warn(ctx, PROXY_PROGRAM " is not installed: commands cannot be forwarded "
					     "between nodes");
		return 0;
	}
	fill_proxy_settings(ctx, &p->settings);
	derive_proxy_secrets(&p->settings, ctx->config->cluster_name, keys);
	return 0; /* the main loop starts the proxy once the daemon's socket exists */
}

struct proxy_client *proxy_client_free(struct proxy_client *p)
{
	if (!p)
		return NULL;
	supervise_close_socket(&p->process); /* closing the socket makes the proxy exit */
	explicit_bzero(p, sizeof *p);
	free(p);
	return NULL;
}

/*
 * Sends the current settings to the proxy if it is running. The proxy exits if it cannot apply
 * them. A stopped proxy receives the settings at its next start.
 */
static void resend_proxy_settings(struct proxy_client *p)
{
	if (p->process.fd >= 0 && send_proxy_settings(p) < 0)
		/* the proxy is not reading; closing the socket makes it exit */
		supervise_close_socket(&p->process);
}

void proxy_client_set_keys(struct proxy_client *p, const struct hb_keys *keys)
{
	if (!p->program[0])
		return;
	derive_proxy_secrets(&p->settings, p->ctx->config->cluster_name, keys);
	resend_proxy_settings(p);
}

/* Sends new settings to the proxy, but only if the configuration change affects them. */
void proxy_client_reload(struct proxy_client *p)
{
	uint64_t old_hash = hash64(HASH64_INIT, &p->settings, sizeof p->settings);

	if (!p->program[0])
		return;
	fill_proxy_settings(p->ctx, &p->settings);
	if (hash64(HASH64_INIT, &p->settings, sizeof p->settings) != old_hash)
		resend_proxy_settings(p);
}

ha_time proxy_client_deadline(const struct proxy_client *p)
{
	return supervise_next_start_time(&p->process);
}

/* A connection would otherwise begin with a timeout on the first link, if that is dead. */
static void update_dead_links(struct proxy_client *p, ha_time now)
{
	bool changed = false;

	for (uint8_t n = 0; p->ctx->core && p->settings.n_links > 1 && n < p->settings.n_nodes;
	     n++) {
		uint8_t *links = &p->settings.dead_links[n];
		const uint8_t previous = *links;

		*links = context_find_dead_links(p->ctx, n, previous, now);
		changed |= *links != previous;
	}
	if (changed)
		resend_proxy_settings(p);
}

void proxy_client_update(struct proxy_client *p, ha_time now)
{
	update_dead_links(p, now);
	supervise_start_if_due(&p->process, now);
}
