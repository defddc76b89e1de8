/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides which of the configured nodes this machine is (P9). */
#include "lib/startup/node_name.h"

#include "include/config_local_node.h"
#include "include/config_node_names.h"
#include "lib/util/file.h"
#include "lib/util/hostname.h"
#include "lib/util/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define MACHINE_ID_SIZE 40
#define RECORD_SIZE	(NAME_SIZE + MACHINE_ID_SIZE)

struct name_file {
	char path[PATH_MAX], expected[RECORD_SIZE];
};

/* Returns whether this machine has stored the name of `node`. */
static bool is_remembered(const struct config *config, uint8_t node, struct name_file *ret)
{
	char machine[MACHINE_ID_SIZE] = "", stored[RECORD_SIZE] = "";

	(void)file_read_line("/etc/machine-id", machine, sizeof machine);
	(void)snprintf(ret->path, sizeof ret->path, "%s/node-name", config->state_directory);
	(void)snprintf(ret->expected, sizeof ret->expected, "%s %s", config->nodes[node].name,
		       machine);
	return file_read_line(ret->path, stored, sizeof stored) &&
	       strcmp(stored, ret->expected) == 0;
}

/* Returns the node whose name this machine has stored, or -1. */
static int find_remembered_node(const struct config *config)
{
	struct name_file file = {0};

	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (config_runs_daemon(config, n) && is_remembered(config, n, &file))
			return n;
	return -1;
}

int node_name_find(const struct config *config, const char *config_path, const char *name)
{
	char hostname[HOSTNAME_SIZE];
	int n, remembered = name ? -1 : find_remembered_node(config);

	/* A clone of a node has its files, but should not have its machine ID or addresses. */
	if (remembered >= 0 && config_has_local_link(&config->nodes[remembered]))
		return remembered;
	if (!name) {
		n = hostname_get_node_name(hostname);
		if (n < 0)
			return n;
		name = hostname;
	}
	n = config_match_object(config, CONFIG_NODE, name);
	if (n == -ENOTUNIQ) {
		log_err("%s has several nodes named \"%s\", apart from case and domain. Specify "
			"the node name with --node, or rename the host",
			config_path, name);
		return -EINVAL;
	}
	if (n >= 0 && config_is_keyless(config, (uint8_t)n)) {
		log_err("this node, %s, is a witness with a witness_key in cluster %s, so "
			"holdfastd will not start. Run holdfast-witness on this machine instead",
			name, config->cluster_name);
		return -EINVAL;
	}
	if (n >= 0)
		return n;
	if (remembered >= 0) {
		log_err("this machine was node %s, but has none of that node's addresses, and %s "
			"has no node named \"%s\" (the host name). Holdfast can start once the "
			"machine has such an address",
			config->nodes[remembered].name, config_path, name);
		return -EADDRNOTAVAIL;
	}
	if (config_match_node(config, name) >= 0)
		log_err("this node, %s, was removed from cluster %s, so holdfastd will not "
			"start. To add it again, run on a node of that cluster: holdfast node add",
			name, config->cluster_name);
	else
		log_err("%s has no node named \"%s\"%s", config_path, name,
			name == hostname ? " (the host name). Specify the node name with --node, "
					   "or rename the host"
					 : "");
	return -EINVAL;
}

void node_name_remember(const struct config *config, uint8_t self)
{
	struct name_file file = {0};
	int r;

	if (is_remembered(config, self, &file))
		return;
	r = file_write_atomic(file.path, file.expected, strlen(file.expected), NULL);
	if (r < 0)
		log_warning("cannot write %s: %s; continuing", file.path, strerror(-r));
}
