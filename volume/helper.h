/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_VOLUME_HELPER_H
#define HF_VOLUME_HELPER_H

/* The program that the kernel runs for DRBD: what it answers, and how it is told (rule U9). */

#include "include/volume.h"
#include "util/cleanup.h"

/* The minor number of a volume's device is this + id % VOLUME_PORTS; that of its device between
 * sites is VOLUME_PORTS higher. */
#define VOLUME_MINOR_BASE 7200

/* Makes the kernel run holdfast-drbd, by a link in this folder. 1: it was not so before; -errno. */
_must_check_ int drbd_helper_install(const char *directory);
/* While this descriptor is open, by this process alone, the kernel is told that the other copy of a
 * volume is old: then it promotes ours. -errno. */
_must_check_ int drbd_helper_lock_standalone(const char *directory, const char *id);

/* What the kernel asks of "hf-ID" or "minor-N": the exit status; -ENOENT: it is none of ours.
 * *ret_site: it is about the other site. */
_must_check_ int drbd_helper_handle_request(const char *directory, const char *request, const char *object,
			       uint32_t *ret_id, bool *ret_site);

#endif
