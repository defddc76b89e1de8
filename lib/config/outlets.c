/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Expands a fencing level into the list of outlets on which it acts. An outlet is a fence device
 * together with one of its plugs.
 */
#include "include/config.h"

#include <string.h>

const char *config_get_fence_parameter(const struct fence_device_config *device, const char *name)
{
	size_t n = strlen(name);

	for (size_t i = 0; device->parameters && device->parameters[i]; i++)
		if (strncmp(device->parameters[i], name, n) == 0 && device->parameters[i][n] == '=')
			return device->parameters[i] + n + 1;
	return NULL;
}

bool config_fence_agent_is(const struct fence_device_config *device, const char *agent)
{
	const char *slash = device->agent ? strrchr(device->agent, '/') : NULL;
	const char *name = slash ? slash + 1 : device->agent;

	return name && strcmp(name, agent) == 0;
}

struct outlets {
	struct fence_outlet *all;
	uint8_t n;
};

/*
 * Adds an outlet to the list unless it is already there. `plug` is `length` bytes long. Returns
 * false if the list is full or the plug name is too long.
 */
static bool add_outlet(struct outlets *outlets, const struct fence_device_config *device,
		       const char *plug, size_t length)
{
	struct fence_outlet outlet = {.device = device};

	if (length > FENCE_PLUG_MAX)
		return false;
	memcpy(outlet.plug, plug, length);
	for (uint8_t i = 0; i < outlets->n; i++)
		if (outlets->all[i].device == device &&
		    strcmp(outlets->all[i].plug, outlet.plug) == 0)
			return true;
	if (outlets->n == FENCE_LEVEL_DEVICES_MAX)
		return false;
	outlets->all[outlets->n++] = outlet;
	return true;
}

/*
 * Adds one outlet for each plug in a delimited list. Returns false if an outlet cannot be added or
 * an entry is empty, because a fence agent might treat an empty plug as its default outlet.
 */
static bool add_outlets_from_list(struct outlets *outlets, const struct fence_device_config *device,
				  const char *list, const char *separator)
{
	for (;;) {
		const char *next = strstr(list, separator), *end = next ? next : strchr(list, '\0');

		while (list < end && *list == ' ')
			list++;
		while (list < end && end[-1] == ' ')
			end--;
		if (list == end || !add_outlet(outlets, device, list, (size_t)(end - list)))
			return false;
		if (!next)
			return true;
		list = next + strlen(separator);
	}
}

static bool add_device_outlets(struct outlets *outlets, const struct fence_device_config *device,
			       const char *plug)
{
	const char *separator = config_get_fence_parameter(device, "plug_separator");
	const char *list = plug ? plug : config_get_fence_parameter(device, "plug");

	if (!list)
		/* `port` is the old name of `plug`. */
		list = config_get_fence_parameter(device, "port");
	if (!separator || !*separator)
		separator = ",";
	if (list && strstr(list, separator))
		return add_outlets_from_list(outlets, device, list, separator);
	return add_outlet(outlets, device, plug ? plug : "", plug ? strlen(plug) : 0);
}

uint8_t config_list_fence_outlets(const struct config *config,
				  const struct fence_level_config *level,
				  struct fence_outlet ret[FENCE_LEVEL_DEVICES_MAX])
{
	struct outlets outlets = {.all = ret};

	for (uint8_t i = 0; i < level->n_devices; i++)
		if (!add_device_outlets(&outlets,
					&config->fencing.devices[level->devices[i].device],
					level->devices[i].plug))
			return 0;
	return outlets.n;
}
