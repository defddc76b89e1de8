/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/ports.h"

#include "util/address.h"
#include "util/log.h"
#include "util/port.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

static struct sockaddr_storage address_of(const struct host *host, uint8_t link)
{
	struct sockaddr_storage address = host->config->nodes[host->self].link[link];

	address_set_port(&address, host->config->port);
	return address;
}

static bool is_held(const struct ports *ports, uint8_t link)
{
	struct hb_link_stats stats;

	hb_lan_link_stats(ports->lan, ports->host->self, link, &stats);
	return !stats.open && stats.error == -EADDRINUSE;
}

/* A name can be chosen, being root cannot. One that root hides could be an agent. */
static bool is_agent(const struct port_holder *holder)
{
	return holder->uid == 0 && (holder->pid == 0 || strcmp(holder->name, "holdfastd") == 0);
}

int ports_check(struct ports *ports)
{
	struct port_holder holder;
	char who[PORT_TEXT_SIZE];

	for (uint8_t k = 0; k < ports->host->config->n_links; k++) {
		struct sockaddr_storage address = address_of(ports->host, k);

		if (!is_held(ports, k) || port_find_holder(false, &address, &holder) < 0)
			continue;
		port_describe(&holder, who);
		if (is_agent(&holder)) {
			log_err("UDP port %u is in use: another holdfastd runs on this node, %s",
				ports->host->config->port, who);
			return -EADDRINUSE;
		}
		log_err("UDP port %u is in use by %s: no heartbeat on link %u until that ends. "
			"Trying again every second",
			ports->host->config->port, who, k + 1U);
		ports->held |= (uint8_t)(1U << k);
		(void)snprintf(ports->holder, sizeof ports->holder, "%s", who);
	}
	return 0;
}

void ports_say(struct ports *ports)
{
	for (uint8_t k = 0; k < ports->host->config->n_links; k++)
		if (ports->held & 1U << k)
			host_say(ports->host, EVENT_PORT_HELD, ports->host->config->port, k,
				 ports->holder);
}

void ports_look(struct ports *ports)
{
	for (uint8_t k = 0; ports->held && k < ports->host->config->n_links; k++) {
		if (!(ports->held & 1U << k) || is_held(ports, k))
			continue;
		ports->held &= (uint8_t) ~(1U << k);
		host_say(ports->host, EVENT_PORT_FREE, ports->host->config->port, k, "");
	}
}
