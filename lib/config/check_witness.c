/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks the witnesses that lack the cluster key (docs/design/witness.md, WT1 and WT2). */
#include "lib/config/internal.h"

#include <inttypes.h>

static void check_keyless_node(const struct node_config *node, struct config_report *report)
{
	if (node->removed) {
		config_error(report, CONFIG_NODE, node,
			     "a node with removed = true cannot have a witness_key. Delete one of "
			     "the two settings");
		return;
	}
	if (!node->witness)
		config_error(report, CONFIG_NODE, node,
			     "only a witness can have a witness_key. Set witness = true, or remove "
			     "witness_key");
	if (node->n_fence_levels > 0)
		config_error(report, CONFIG_NODE, node,
			     "a witness with a witness_key is never fenced, because it runs "
			     "nothing and may serve other clusters. Remove its fence setting");
}

static void check_witness_is_no_majority(const struct config *config,
					 const struct node_config *witness,
					 struct config_report *report)
{
	uint32_t total = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		total += config->nodes[n].votes;
	if (2 * witness->votes > total)
		config_error(report, CONFIG_NODE, witness,
			     "a witness with a witness_key must not have a majority of its own "
			     "(%" PRIu32 " of %" PRIu32 " votes). Give it fewer votes",
			     witness->votes, total);
}

/*
 * An arbiter and manual mode apply only to two nodes that are no witnesses, and fencing breaks no
 * tie if a node lacks fence devices. Only the quorum disk therefore needs a check of its own.
 */
void config_check_witnesses(const struct config *config, struct config_report *report)
{
	const struct node_config *first = NULL;

	for (uint8_t n = 0; n < config->n_nodes; n++) {
		const struct node_config *node = &config->nodes[n];

		if (node->keyless)
			check_keyless_node(node, report);
		else if (node->witness_port != CONFIG_WITNESS_PORT)
			config_error(report, CONFIG_NODE, node,
				     "witness_port has no effect without witness_key. Set "
				     "witness_key, or remove witness_port");
		/* Members must reach each other, and two such witnesses share no key. */
		if (node->keyless && first)
			config_error(report, CONFIG_NODE, node,
				     "only one node can have a witness_key, and \"%s\" has one. "
				     "Remove one of the two witnesses",
				     first->name);
		else if (node->keyless)
			first = node;
	}
	if (!first)
		return;
	if (config_has_quorum_disk(config))
		config_error(report, CONFIG_NODE, first,
			     "a witness with a witness_key cannot be used together with a quorum "
			     "disk. Remove the witness or quorum_disk");
	check_witness_is_no_majority(config, first, report);
}
