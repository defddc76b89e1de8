/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps a copy of a node out of the cluster while the original runs (P8). The peers would take the
 * copy's heartbeats for a restart of the original, and so for proof that its groups have stopped.
 */
#include "agent/daemon/node/disk_copy.h"

#include "include/net.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

static int check_link(const struct config *config, uint8_t self, uint8_t k)
{
	const struct sockaddr_in *link = (const void *)&config->nodes[self].link[k];
	char path[PATH_MAX], previous[MAC_TEXT_SIZE] = "", mac[MAC_TEXT_SIZE];
	int r;

	/* For IPv6, the kernel's duplicate address detection keeps the copy off the network. */
	if (link->sin_family != AF_INET)
		return 0;
	(void)snprintf(path, sizeof path, "%s/mac.%u", config->state_directory, k);
	(void)file_read_line(path, previous, sizeof previous);
	r = net_find_twin(link->sin_addr, previous, mac);
	if (r > 0) {
		log_err("this machine is a copy of node %s, which is still running with the MAC "
			"address %s, so holdfastd will not start. Disconnect this machine, or "
			"power the other one off and start holdfast.service again",
			config->nodes[self].name, previous);
		return -EPERM;
	}
	if (r == 0 && strcmp(previous, mac) != 0)
		r = file_write_atomic(path, mac, strlen(mac), NULL);
	if (r < 0 && r != -ENODEV)
		log_warning(
			"cannot check whether this machine is a copy of node %s: %s; continuing",
			config->nodes[self].name, strerror(-r));
	return 0;
}

int disk_copy_check(const struct config *config, uint8_t self)
{
	int r = 0;

	for (uint8_t k = 0; r == 0 && k < config->n_links; k++)
		r = check_link(config, self, k);
	return r;
}
