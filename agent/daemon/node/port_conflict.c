/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reports when another process uses the UDP heartbeat port, and when the port becomes free. */
#include "agent/daemon/node/port_conflict.h"

#include "lib/util/address.h"
#include "lib/util/log.h"
#include "lib/util/port.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

static struct sockaddr_storage local_link_address(const struct daemon_context *ctx, uint8_t link)
{
	struct sockaddr_storage address = ctx->config->nodes[ctx->self].link[link];

	address_set_port(&address, ctx->config->port);
	return address;
}

static bool is_port_in_use(const struct port_conflicts *ports, uint8_t link)
{
	struct hb_link_stats stats;

	hb_udp_get_link_stats(ports->lan, ports->ctx->self, link, &stats);
	return !stats.open && stats.error == -EADDRINUSE;
}

/*
 * Returns whether the process that holds the port may be another holdfastd. Any user can choose a
 * process name, so the owner must also be root. A root process that cannot be identified is assumed
 * to be a daemon.
 */
static bool holder_may_be_holdfastd(const struct port_holder *holder)
{
	return holder->uid == 0 && (holder->pid == 0 || strcmp(holder->name, "holdfastd") == 0);
}

int port_conflict_detect(struct port_conflicts *ports)
{
	struct port_holder holder;
	char description[PORT_TEXT_SIZE];

	for (uint8_t k = 0; k < ports->ctx->config->n_links; k++) {
		struct sockaddr_storage address = local_link_address(ports->ctx, k);

		if (!is_port_in_use(ports, k) || port_find_holder(false, &address, &holder) < 0)
			continue;
		port_describe_holder(&holder, description);
		if (holder_may_be_holdfastd(&holder)) {
			log_err("UDP port %u is in use: another holdfastd runs on this node, %s",
				ports->ctx->config->port, description);
			return -EADDRINUSE;
		}
		log_err("UDP port %u is in use by %s, so link %u has no heartbeats until the port "
			"is free. Trying again every second",
			ports->ctx->config->port, description, k + 1U);
		ports->in_use |= (uint8_t)(1U << k);
		(void)snprintf(ports->holder, sizeof ports->holder, "%s", description);
	}
	return 0;
}

void port_conflict_log(struct port_conflicts *ports)
{
	for (uint8_t k = 0; k < ports->ctx->config->n_links; k++)
		if (ports->in_use & 1U << k)
			context_log_event(ports->ctx, EVENT_PORT_IN_USE, ports->ctx->config->port,
					  k, ports->holder);
}

void port_conflict_recheck(struct port_conflicts *ports)
{
	for (uint8_t k = 0; ports->in_use && k < ports->ctx->config->n_links; k++) {
		if (!(ports->in_use & 1U << k) || is_port_in_use(ports, k))
			continue;
		ports->in_use &= (uint8_t) ~(1U << k);
		context_log_event(ports->ctx, EVENT_PORT_FREE, ports->ctx->config->port, k, "");
	}
}
