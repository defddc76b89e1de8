/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/config/public_text.h"

#include "lib/util/hash.h"
#include "lib/util/redact.h"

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

uint64_t config_compute_public_hash(const struct config *config)
{
	struct config_printer printer = {
		.config = config, .shared_only = true, .omit_defaults = true, .hide_secrets = true};
	_cleanup_free_ char *public = config_print_with_options(&printer, CONFIG_FILE, config);

	if (!public)
		return 0;
	return strstr(public, REDACTED) ? hash64(HASH64_INIT, public, strlen(public))
					: config->hash;
}
