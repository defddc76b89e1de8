/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides whether a hot restart can apply a configuration change while groups run. */
#include "agent/daemon/api/config_restart.h"

#include "agent/daemon/api/config_txn.h"
#include "include/config_key.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define MAY_HAVE_POWER                                                                     \
	"a node is unreachable and may still be running. Start it, or if it is off, run: " \
	"holdfast fence confirm NODE"

int config_restart_check_members(const struct daemon_context *ctx, const struct config *config)
{
	_cleanup_free_ struct core_config *next = calloc(1, sizeof *next);

	if (!next)
		return -ENOMEM;
	config_to_core(config, ctx->self, next);
	return core_check_member_change(ctx->core, next);
}

node_mask config_restart_removed_nodes(const struct daemon_context *ctx,
				       const struct config *config)
{
	const struct config *from = ctx->config;
	node_mask mask = 0;

	for (uint8_t n = 0; n < from->n_nodes && n < config->n_nodes; n++)
		mask |= !from->nodes[n].removed && config->nodes[n].removed ? node_bit(n) : 0;
	return mask;
}

node_mask config_restart_replaced_nodes(const struct daemon_context *ctx,
					const struct config *config)
{
	node_mask changed = config_find_replaced_nodes(ctx->config, config);
	struct core_peer_info info;

	if (__builtin_popcount(changed) != 1 || node_mask_has(changed, ctx->self))
		return 0;
	core_get_peer_info(ctx->core, (uint8_t)__builtin_ctz(changed), clock_boottime(), &info);
	return info.paths || info.state == PEER_MEMBER ? 0 : changed;
}

bool config_restart_replaces_only_peer(const struct daemon_context *ctx,
				       const struct config *config)
{
	node_mask replaced = config_restart_replaced_nodes(ctx, config), peers = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		peers |= n == ctx->self || config->nodes[n].removed ? 0 : node_bit(n);
	return replaced && replaced == peers;
}

bool config_restart_is_node_stopped(const struct daemon_context *ctx)
{
	struct core_self_info self = {0};

	if (ctx->core)
		core_get_self_info(ctx->core, clock_boottime(), &self);
	return self.mode == NODE_MODE_STOPPED;
}

/*
 * Returns whether a node in `removed` may still run groups. A node that has just stopped stays in
 * the view for a moment, so the check uses the node's state and not the view (J8).
 */
static bool removed_node_may_run_groups(const struct daemon_context *ctx, node_mask removed)
{
	struct core_peer_info info;
	unsigned int n;

	node_mask_for_each (n, removed) {
		core_get_peer_info(ctx->core, (uint8_t)n, clock_boottime(), &info);
		if (info.state == PEER_LEFT || down_implies_stopped(info.down_confirmation))
			continue;
		if (info.down_confirmation == DOWN_UNCONFIRMED ||
		    config_has_group_needing_fencing(ctx->config))
			return true;
	}
	return false;
}

/*
 * Returns whether a node outside the view is not known to be powered off. An expired lease does not
 * prove that a node is off (J9).
 */
static bool absent_node_may_have_power(const struct daemon_context *ctx)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_get_self_info(ctx->core, clock_boottime(), &self);
	for (uint8_t n = 0; self.view.epoch && n < ctx->config->n_nodes; n++) {
		if (node_mask_has(self.view.members, n) || ctx->config->nodes[n].removed)
			continue;
		core_get_peer_info(ctx->core, n, clock_boottime(), &info);
		if (!down_implies_stopped(info.down_confirmation))
			return true;
	}
	return false;
}

/*
 * Returns the message that explains why the `takeover` setting cannot change while groups run (J9).
 */
static const char *takeover_change_error(const struct config *from, const struct config *to)
{
	for (uint8_t n = 0; from->takeover == TAKEOVER_FENCE && n < from->n_nodes; n++)
		if (n < to->n_nodes && from->nodes[n].n_fence_levels &&
		    !to->nodes[n].n_fence_levels)
			return "the takeover setting can be changed online only if the nodes keep "
			       "their fencing devices. Remove the devices in a separate holdfast "
			       "config apply";
	return "the takeover setting cannot be changed online together with nodes or votes. Apply "
	       "the changes separately";
}

/*
 * The nodes switch one after the other, so each pair needs a working link that both configurations
 * have. An absent node needs such a link to fetch the configuration (C10).
 */
static const char *find_link_blocker(const struct daemon_context *ctx, const struct config *to)
{
	const struct config *from = ctx->config;
	node_mask replaced = config_restart_replaced_nodes(ctx, to);
	struct core_peer_info info;

	for (uint8_t n = 0; n < from->n_nodes; n++) {
		uint8_t kept = config_find_kept_links(from, to, ctx->self, n);

		if (n == ctx->self || from->nodes[n].removed || to->nodes[n].removed ||
		    node_mask_has(replaced, n))
			continue;
		if (!kept)
			return "two nodes would keep no heartbeat link in common. To avoid a stop, "
			       "first add the new addresses as a further link, and then remove the "
			       "old link";
		core_get_peer_info(ctx->core, n, clock_boottime(), &info);
		if (info.paths && !(info.paths & kept))
			return "the heartbeat links that remain unchanged are down. Repair one of "
			       "them to avoid a stop";
	}
	return NULL;
}

const char *config_restart_find_blocker(const struct daemon_context *ctx,
					const struct config *config, bool survives_restart)
{
	int r;

	if (!ctx->core)
		return NULL; /* start-up: the check is repeated once the core exists */
	if (config_restart_is_node_stopped(ctx))
		return "";
	if (config_restart_replaced_nodes(ctx, config) && absent_node_may_have_power(ctx))
		return MAY_HAVE_POWER;
	if (find_link_blocker(ctx, config))
		return find_link_blocker(ctx, config);
	if (context_restart_blocker(ctx))
		return context_restart_blocker(ctx);
	if (!survives_restart)
		return "groups would stop: the eBPF lease filter does not protect all floating IPs "
		       "on this node";
	r = config_restart_check_members(ctx, config);
	/* Ties are broken during a change of the margin, so the votes must stay the same (J11). */
	if (r && config->takeover == ctx->config->takeover &&
	    config_changes_takeover(ctx->config, config))
		return "the wait for watchdogs or for fencing cannot change online together with "
		       "the nodes, their votes or the tie-breaker. Apply the changes separately";
	if (r == -EBUSY)
		return "the nodes that are up now would not have a majority of the votes";
	if (r == -EADDRINUSE)
		return removed_node_may_run_groups(ctx, config_restart_removed_nodes(ctx, config))
			       ? CONFIG_TXN_MAY_STILL_RUN
			       : NULL;
	if (r < 0 && config->takeover != ctx->config->takeover)
		return takeover_change_error(ctx->config, config);
	if (config_changes_takeover(ctx->config, config) && absent_node_may_have_power(ctx))
		return MAY_HAVE_POWER;
	return r < 0 ? "this change is not possible online. Add or remove only one node or one "
		       "vote at a time, and do not give a single node the majority of the votes"
		     : NULL;
}

/* ---- new addresses and ports (C10) ---- */

/* Returns 0 if a socket of this type could receive at the address and port, or -errno. */
static int try_local_port(int type, struct sockaddr_storage address, uint16_t port)
{
	_cleanup_close_ int fd = socket(address.ss_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	const int reuse = type == SOCK_STREAM;

	address_set_port(&address, port);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse) < 0 ||
	    bind(fd, (struct sockaddr *)&address, address_size(&address)) < 0)
		return -errno;
	return 0;
}

static bool check_local_port(int type, const struct sockaddr_storage *address, uint16_t port,
			     struct config_report *report)
{
	int r = try_local_port(type, *address, port);
	char text[INET6_ADDRSTRLEN];

	if (r == -EADDRNOTAVAIL)
		config_report_error(
			report, 0, "links: this node does not have the address %s. Assign it first",
			address_format(address, text));
	else if (r < 0)
		config_report_error(report, 0, "this node cannot use %s port %u on %s: %s",
				    type == SOCK_STREAM ? "TCP" : "UDP", port,
				    address_format(address, text), strerror(-r));
	return r >= 0;
}

/* An absent node would try to fetch the configuration from a port on which no node listens. */
static void check_channel_port_change(const struct daemon_context *ctx,
				      struct config_report *report)
{
	struct core_peer_info info;

	for (uint8_t n = 0; n < ctx->config->n_nodes; n++) {
		core_get_peer_info(ctx->core, n, clock_boottime(), &info);
		if (n != ctx->self && config_runs_daemon(ctx->config, n) &&
		    info.state != PEER_MEMBER)
			config_report_error(report, 0,
					    "cluster: channel_port cannot change while %s is "
					    "unreachable or stopped. Start that node first",
					    ctx->config->nodes[n].name);
	}
}

/* ---- settings that another party stores ---- */

static bool are_nodes_renumbered(const struct config *from, const struct config *to)
{
	for (uint8_t n = 0; n < from->n_nodes; n++) {
		int slot = config_find_node_slot(to, from->nodes[n].name);

		if (n >= to->n_nodes || (slot >= 0 && slot != n))
			return true;
	}
	return false;
}

/* A witness adopts most settings from the offers (WT8), but not those by which it finds them. */
static void check_witness_follows(const struct daemon_context *ctx, const struct config *to,
				  uint8_t node, struct config_report *report)
{
	const struct config *from = ctx->config;
	const struct node_config *was = &from->nodes[node];
	int n = config_find_node(to, was->name);
	const char *change = NULL;
	struct core_peer_info info;

	if (n < 0 || !config_is_keyless(to, (uint8_t)n))
		return;
	core_get_peer_info(ctx->core, node, clock_boottime(), &info);
	if (memcmp(was->witness_key, to->nodes[n].witness_key, sizeof was->witness_key) != 0)
		change = info.paths ? "its witness_key"
				    : NULL; /* An absent one is being replaced. */
	else if (strcmp(from->cluster_name, to->cluster_name) != 0)
		change = "the cluster's name";
	else if (are_nodes_renumbered(from, to))
		change = "the order of the nodes";
	else if (info.paths && was->witness_port != to->nodes[n].witness_port)
		change = "its witness_port";
	if (change)
		config_report_error(report, to->nodes[n].line,
				    "witness %s cannot follow a change of %s. Remove the witness, "
				    "apply the change, and add the witness again",
				    was->name, change);
}

static void check_other_parties_follow(const struct daemon_context *ctx, const struct config *to,
				       struct config_report *report)
{
	const struct config *from = ctx->config;
	unsigned int n;

	node_mask_for_each (n, config_get_keyless_nodes(from))
		check_witness_follows(ctx, to, (uint8_t)n, report);
	if (strcmp(from->cluster_name, to->cluster_name) != 0 && config_has_quorum_disk(to) &&
	    strcmp(from->quorum_disk.id, to->quorum_disk.id) == 0)
		config_report_error(
			report, 0,
			"cluster: the label of the quorum disk has the name \"%s\". To "
			"rename the cluster, stop it, initialize the disk again under the "
			"new name, and apply its new id too",
			from->cluster_name);
}

void config_restart_check_endpoints(const struct daemon_context *ctx, const struct config *to,
				    struct config_report *report)
{
	const struct config *from = ctx->config;
	const struct node_config *self = &from->nodes[ctx->self];
	int n = config_find_node(to, self->name);

	for (uint8_t k = 0; n >= 0 && k < to->nodes[n].n_links; k++) {
		const struct sockaddr_storage *address = &to->nodes[n].link[k];
		bool is_new = true;

		for (uint8_t old = 0; old < self->n_links; old++)
			is_new &= !address_equal(address, &self->link[old]);
		if (!address->ss_family ||
		    ((is_new || from->port != to->port) &&
		     !check_local_port(SOCK_DGRAM, address, to->port, report)))
			continue;
		if (is_new || from->channel_port != to->channel_port)
			(void)check_local_port(SOCK_STREAM, address, to->channel_port, report);
	}
	if (from->channel_port != to->channel_port && !config_restart_is_node_stopped(ctx))
		check_channel_port_change(ctx, report);
	check_other_parties_follow(ctx, to, report);
}
