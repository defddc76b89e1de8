/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_VOLUME_STEPS_H
#define HF_IPC_VOLUME_STEPS_H

/*
 * The step names of the method VolumeStep, indexed by enum volume_command_type. NULL: the step
 * cannot be requested.
 */

#include "include/ipc/volume.h"

static const char *const volume_step_names[] = {
	[VOLUME_SUSPEND_IO] = "hold",	   [VOLUME_SNAPSHOT] = "snapshot",
	[VOLUME_RESUME_IO] = "go-on",	   [VOLUME_SNAPSHOT_REMOVE] = "remove",
	[VOLUME_DISCARD] = "discard",	   [VOLUME_KEEP] = "keep",
	[VOLUME_CHECK_SPACE] = "fit",	   [VOLUME_MOUNT] = "mount",
	[VOLUME_CHECK_SNAPSHOT] = "check", [VOLUME_STORE_VERIFICATION] = "verified",
	[VOLUME_OVERWRITE] = "overwrite",
};

#endif
