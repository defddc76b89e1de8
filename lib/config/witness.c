/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The configuration keys of a witness that lacks the cluster key (docs/design/witness.md). */
#include "lib/config/internal.h"

#include "lib/util/hex.h"

#include <string.h>

/* ---- queries ---- */

bool config_is_keyless(const struct config *config, uint8_t node)
{
	return config->nodes[node].keyless;
}

node_mask config_get_keyless_nodes(const struct config *config)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (config_is_keyless(config, n))
			mask |= node_bit(n);
	return mask;
}

bool config_runs_daemon(const struct config *config, uint8_t node)
{
	return !config->nodes[node].removed && !config_is_keyless(config, node);
}

node_mask config_get_daemon_nodes(const struct config *config)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (config_runs_daemon(config, n))
			mask |= node_bit(n);
	return mask;
}

bool config_has_same_witness_access(const struct node_config *a, const struct node_config *b)
{
	return a->keyless == b->keyless && a->witness_port == b->witness_port &&
	       memcmp(a->witness_key, b->witness_key, sizeof a->witness_key) == 0;
}

/* ---- value types ---- */

static int parse_witness_key(const struct config_slot *slot, const char *text,
			     struct config_errmsg *errmsg)
{
	struct node_config *node = slot->object;

	if (hex_decode(text, sizeof node->witness_key, node->witness_key) < 0)
		return config_set_errmsg(errmsg,
					 "must be 64 lower-case hexadecimal digits, such as the "
					 "output of 'openssl rand -hex 32'");
	node->keyless = true;
	return 0;
}

static void print_witness_key(struct config_slot *slot)
{
	const struct node_config *node = slot->object;
	char text[2 * sizeof node->witness_key + 1];

	if (!node->keyless)
		return;
	hex_encode(node->witness_key, sizeof node->witness_key, text);
	/* A key of zeros is the stand-in of config_print_with_stand_ins(). */
	config_put_text(slot, slot->hide_secrets && text[strspn(text, "0")] ? REDACTED : text);
	explicit_bzero(text, sizeof text);
}

static int parse_witness_port(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	return config_type_number16.parse(slot, text, errmsg);
}

/* Other nodes have no such port, and version 0.10.0 must be able to read their entries. */
static void print_witness_port(struct config_slot *slot)
{
	const struct node_config *node = slot->object;

	if (node->keyless)
		config_type_number16.print(slot);
}

TYPE(witness_key, STRING("64 hexadecimal digits in quotes"), .hidden = true, .secret = true,
     .parse = parse_witness_key, .print = print_witness_key);
TYPE(witness_port, .expect = "a number without quotes", .kinds = KIND_NUMBER,
     .width = sizeof(uint16_t), .parse = parse_witness_port, .print = print_witness_port);
