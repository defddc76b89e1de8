/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks that commands can reach the other nodes. Without this check, a blocked TCP connection
 * between two nodes would be noticed only when a command needs it. holdfastd requests the check of
 * the command channel (docs/design/channel.md) periodically, and the status shows the result.
 */
#include "agent/manager/changes.h"

#include <errno.h>
#include <stdio.h>

#define RETRY_DELAY_S 2

/*
 * Connects to node msg->id through the proxy. Sets msg->text to the error, or to "" on success.
 * Returns false if there is no result because the local proxy is not running, which is reported
 * elsewhere.
 */
static bool probe_proxy_connection(const struct config *config, struct manager_msg *msg)
{
	char errmsg[VARLINK_HOST_ERROR_SIZE] = "no response";
	struct varlink_client *client = NULL;
	int r = varlink_client_connect_host(config->socket_path, config->nodes[msg->id].name,
					    errmsg, &client);

	(void)varlink_client_free(client);
	(void)snprintf(msg->text, sizeof msg->text, "%.220s", r < 0 ? errmsg : "");
	return r >= 0 || r == -EREMOTEIO || r == -ENXIO || r == -ETIMEDOUT || r == -EBADMSG;
}

/* Returns the incarnation of a member whose heartbeats arrive, and 0 for any other node. */
static uint64_t get_member_incarnation(const struct request_context *req, uint8_t node)
{
	struct core_peer_info info;

	core_get_peer_info(req->core, node, req->now, &info);
	return info.state == PEER_MEMBER ? info.incarnation : 0;
}

/* A failed connection to a node that was down or restarting says nothing about the network. */
static void check_and_report_peer(struct request_context *req, uint8_t node)
{
	struct manager_msg msg = {.kind = MANAGER_MSG_PEER_CHECK, .id = node};
	uint64_t incarnation = get_member_incarnation(req, node);
	bool known = !incarnation || probe_proxy_connection(req->config, &msg);

	if (known && *msg.text && !*req->shm->nodes[node].command_error) {
		(void)sleep(RETRY_DELAY_S); /* a single failure may be transient */
		known = probe_proxy_connection(req->config, &msg);
		state_copy_refresh(req);
		if (get_member_incarnation(req, node) != incarnation)
			*msg.text = '\0';
	}
	if (known)
		(void)agent_conn_send(msg);
}

json_t *handle_peer_check(struct request_context *req)
{
	/* This request also follows each start of the daemon, and so a reboot. */
	journals_look_after(req);
	for (uint8_t n = 0; n < req->config->n_nodes; n++)
		if (n != req->self && config_runs_daemon(req->config, n))
			check_and_report_peer(req, n);
	/* This catches up on the logouts that a blocked connection has held back. */
	return handle_session_exchange(req);
}
