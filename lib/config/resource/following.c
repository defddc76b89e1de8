/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys with which nodes follow each other's files (G16f). */
#include "include/config_systemd.h"
#include "lib/config/resource/postgres.h"
#include "lib/util/parse.h"

static int parse_following(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	const int value = parse_boolean(text);

	if (value < 0)
		return config_set_errmsg(errmsg, "must be true or false");
	*(uint8_t *)slot->field = value ? FOLLOWING_ON : FOLLOWING_OFF;
	return 0;
}

/* Prints nothing without the key, so that such a configuration keeps its hash. */
static void print_following(struct config_slot *slot)
{
	const uint8_t following = *(const uint8_t *)slot->field;
	bool value = following == FOLLOWING_ON;
	void *field = slot->field;

	slot->field = &value;
	if (following != FOLLOWING_UNSET)
		config_type_bool.print(slot);
	slot->field = field;
}

const struct config_type config_type_following = {.expect = "true or false",
						  .kinds = KIND_BOOL,
						  .parse = parse_following,
						  .print = print_following};

bool config_is_postgres(const struct resource_config *r)
{
	return r->type == &resource_postgres;
}

enum following config_get_following(const struct resource_config *r)
{
	if (config_is_postgres(r))
		return (enum following)((const struct postgres_priv *)r->priv)->following;
	return systemd_get_following(r);
}

bool config_group_is_followed(const struct config *config, uint16_t group)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group &&
		    config_get_following(&config->resources[i]) == FOLLOWING_ON)
			return true;
	return false;
}
