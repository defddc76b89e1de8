/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Whether commands reach the other nodes. Nothing but a command would notice that TCP is closed
 * between two of them, or carries nothing: so holdfastd has the way that commands take
 * (docs/channel.md) tried again and again, and the status tells before one is needed.
 */
#include "manage/question.h"

#include <errno.h>
#include <stdio.h>

#define RETRY_DELAY_S 2

/* Fills in why there is no way to the node of `word`, or "". False: nobody knows, since the channel
 * of this node does not run, which is told elsewhere. */
static bool probe_proxy_connection(const struct config *config, struct manager_msg *msg)
{
	char errmsg[VARLINK_HOST_ERROR_SIZE] = "it gives no answer";
	struct varlink_client *client = NULL;
	int r = varlink_client_connect_host(config->socket_path, config->nodes[msg->id].name, errmsg,
					&client);

	(void)varlink_client_free(client);
	(void)snprintf(msg->text, sizeof msg->text, "%.63s", r < 0 ? errmsg : "");
	return r >= 0 || r == -EREMOTEIO || r == -ENXIO || r == -ETIMEDOUT || r == -EBADMSG;
}

static void check_and_report_peer(const struct request_context *q, uint8_t node)
{
	struct manager_msg msg = {.kind = MANAGER_MSG_PEER_CHECK, .id = node};
	bool known = probe_proxy_connection(q->config, &msg);

	if (known && *msg.text && !*q->shm->nodes[node].command_error) {
		(void)sleep(RETRY_DELAY_S); /* one failure may be chance */
		known = probe_proxy_connection(q->config, &msg);
	}
	if (known)
		(void)agent_conn_send(msg);
}

json_t *handle_peer_check(struct request_context *q)
{
	for (uint8_t n = 0; n < q->config->n_nodes; n++)
		if (n != q->self && !q->config->nodes[n].removed)
			check_and_report_peer(q, n);
	return NULL;
}
