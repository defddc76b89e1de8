/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/config/public_text.h"

#include <stdlib.h>
#include <string.h>

char *config_print_with_stand_ins(const struct config *config)
{
	/* A shallow copy, which owns none of its pointers. */
	_cleanup_free_ struct config *copy = malloc(sizeof *copy);

	if (!copy)
		return NULL;
	*copy = *config;
	/* REDACTED is a valid value for every other secret, but a key must be hexadecimal. */
	for (uint8_t n = 0; n < copy->n_nodes; n++)
		memset(copy->nodes[n].witness_key, 0, sizeof copy->nodes[n].witness_key);
	return config_print_with_options(
		&(struct config_printer){.config = copy, .hide_secrets = true}, CONFIG_FILE, copy);
}
