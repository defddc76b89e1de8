/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How long a command waits for OCF agents. */
#include "agent/api/command.h"
#include "include/resource.h"

uint64_t ocf_patience_us(const struct config *config, uint16_t group, uint8_t block)
{
	uint64_t us = 0;

	for (uint16_t i = 0; block == GROUP_BLOCK_MISSING && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group == group && r->everywhere && r->type->tend && r->start_timeout_us > us)
			us = r->start_timeout_us;
	}
	return us;
}
