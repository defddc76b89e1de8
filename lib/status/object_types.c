/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The object types that clients can refer to by name. */
#include "lib/status/object_types.h"

#include <string.h>

const struct object_type *object_type_find(const char *name)
{
	static const struct object_type kinds[] = {
		{"group", "io.holdfast.Agent.NoSuchGroup", CONFIG_GROUP},
		{"resource", "io.holdfast.Agent.NoSuchResource", CONFIG_RESOURCE},
		{"monitor", "io.holdfast.Agent.NoSuchMonitor", CONFIG_MONITOR},
		{"node", "io.holdfast.Agent.NoSuchNode", CONFIG_NODE},
		{"exclusion", "io.holdfast.Agent.NoSuchExclusion", CONFIG_EXCLUSION},
		{"volume", "io.holdfast.Agent.NoSuchVolume", CONFIG_VOLUME},
		{"cluster", NULL, CONFIG_CLUSTER},
	};

	for (size_t i = 0; name && i < sizeof kinds / sizeof *kinds; i++)
		if (strcmp(kinds[i].name, name) == 0)
			return &kinds[i];
	return NULL;
}
