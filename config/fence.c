/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Values of fencing (docs/fencing.md, Configuration): agents, and what levels use. */
#include "config/internal.h"

#include <errno.h>
#include <string.h>

#define AGENT_LEN_MAX 255
#define PLUG_LEN_MAX  100

static int parse_agent(const struct config_slot *slot, const char *text, struct config_why *why)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789._-";
	size_t n = strlen(text);
	bool name = strspn(text, allowed) == n && text[0] != '.' && text[0] != '-';

	if (n == 0 || n > AGENT_LEN_MAX || (text[0] != '/' && !name))
		return config_why_set(
			why,
			"must be the name of a fence agent, such as \"fence_ipmilan\", or the full "
			"path of one");
	return config_set_text(slot, text);
}

/* ---- "device" or "device:plug" ---- */

static int find_device(const struct config *config, const char *text, struct config_why *why)
{
	size_t n = strcspn(text, ":");

	for (uint8_t i = 0; i < config->fencing.n_devices; i++)
		if (strlen(config->fencing.devices[i].name) == n &&
		    strncmp(config->fencing.devices[i].name, text, n) == 0)
			return i;
	return config_why_set(why, "there is no device \"%.*s\" in fencing.devices",
			      (int)(n < 40 ? n : 40), text);
}

static int parse_use(const struct config_slot *slot, const char *text, struct config_why *why)
{
	struct fence_level_config *level = slot->object;
	struct fence_use_config *use = &level->devices[level->n_devices];
	int device = find_device(slot->config, text, why);
	const char *plug = strchr(text, ':');

	if (device < 0)
		return device;
	plug = plug ? plug + 1 : NULL;
	if (plug && (!*plug || strlen(plug) > PLUG_LEN_MAX))
		return config_why_set(why, "the plug after ':' must have 1 to %d bytes",
				      PLUG_LEN_MAX);
	for (uint8_t i = 0; i < level->n_devices; i++)
		if (level->devices[i].device == device &&
		    strcmp(level->devices[i].plug ? level->devices[i].plug : "",
			   plug ? plug : "") == 0)
			return config_why_set(why, "\"%.60s\" is listed twice", text);
	use->device = (uint8_t)device;
	use->plug = plug ? strdup(plug) : NULL;
	if (plug && !use->plug)
		return -ENOMEM;
	level->n_devices++;
	return 0;
}

static void print_uses(struct config_slot *slot)
{
	const struct fence_level_config *level = slot->object;

	for (uint8_t i = 0; i < level->n_devices; i++) {
		const struct fence_use_config *use = &level->devices[i];
		char text[NAME_SIZE + PLUG_LEN_MAX + 2];

		(void)snprintf(text, sizeof text, "%s%s%s",
			       slot->config->fencing.devices[use->device].name,
			       use->plug ? ":" : "", use->plug ? use->plug : "");
		config_put_element(slot, text);
	}
}

static void free_uses(void *field)
{
	struct fence_use_config *uses = field;

	for (uint8_t i = 0; i < FENCE_LEVEL_DEVICES_MAX; i++)
		free(uses[i].plug);
}

const struct config_type config_type_fence_agent = {.expect = "the name of a fence agent in quotes",
						    .kinds = KIND_STRING,
						    .parse = parse_agent,
						    .print = config_print_text,
						    .free = config_free_text};
const struct config_type config_type_uses = {
	.expect = "a list of names of devices, such as [ \"bmc1\" ] or [ \"pdu:3\", \"pdu:4\" ]",
	.kinds = KIND_LIST | KIND_STRING,
	.parse = parse_use,
	.print = print_uses,
	.free = free_uses};
