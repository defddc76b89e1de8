/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Whether commands reach the other nodes. Nothing but a command would notice that TCP is closed
 * between two of them, or carries nothing: so holdfastd has the way that commands take
 * (docs/channel.md) tried again and again, and the status tells before one is needed.
 */
#include "manage/question.h"

#include <errno.h>
#include <stdio.h>

#define AGAIN_S 2

/* Fills in why there is no way to the node of `word`, or "". False: nobody knows, since the channel
 * of this node does not run, which is told elsewhere. */
static bool try_way(const struct config *config, struct word *word)
{
	char why[CTL_HOST_ERROR_SIZE] = "it gives no answer";
	struct ctl_client *client = NULL;
	int r = ctl_client_connect_host(config->socket_path, config->nodes[word->id].name, why,
					&client);

	(void)ctl_client_free(client);
	(void)snprintf(word->text, sizeof word->text, "%.63s", r < 0 ? why : "");
	return r >= 0 || r == -EREMOTEIO || r == -ENXIO || r == -ETIMEDOUT || r == -EBADMSG;
}

static void try_node(const struct question *q, uint8_t node)
{
	struct word word = {.kind = WORD_REACH, .id = node};
	bool known = try_way(q->config, &word);

	if (known && *word.text && !*q->board->nodes[node].no_commands) {
		(void)sleep(AGAIN_S); /* one failure may be chance */
		known = try_way(q->config, &word);
	}
	if (known)
		(void)line_say(word);
}

json_t *try_reach(struct question *q)
{
	for (uint8_t n = 0; n < q->config->n_nodes; n++)
		if (n != q->self && !q->config->nodes[n].removed)
			try_node(q, n);
	return NULL;
}
