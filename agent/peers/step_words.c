/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/steps.h"

#include <string.h>

static const char *const words[] = {
	[VOLUME_HOLD] = "hold",	      [VOLUME_SNAPSHOT] = "snapshot",
	[VOLUME_GO_ON] = "go-on",     [VOLUME_SNAPSHOT_REMOVE] = "remove",
	[VOLUME_DISCARD] = "discard", [VOLUME_KEEP] = "keep",
	[VOLUME_FIT] = "fit",	      [VOLUME_MOUNT] = "mount",
	[VOLUME_CHECK] = "check",
};
#define WORDS (sizeof words / sizeof *words)

int steps_find(const char *word)
{
	for (size_t i = 0; i < WORDS; i++)
		if (words[i] && strcmp(words[i], word) == 0)
			return (int)i;
	return -1;
}

const char *steps_word(enum volume_order_kind what)
{
	return words[what];
}
