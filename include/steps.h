/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_STEPS_H
#define HF_INCLUDE_STEPS_H

/* The words of the method VolumeStep, by enum volume_order_kind; NULL: nobody can ask for it. */

#include "include/volume.h"

static const char *const step_words[] = {
	[VOLUME_HOLD] = "hold",	      [VOLUME_SNAPSHOT] = "snapshot",
	[VOLUME_GO_ON] = "go-on",     [VOLUME_SNAPSHOT_REMOVE] = "remove",
	[VOLUME_DISCARD] = "discard", [VOLUME_KEEP] = "keep",
	[VOLUME_FIT] = "fit",	      [VOLUME_MOUNT] = "mount",
	[VOLUME_CHECK] = "check",
};

#endif
