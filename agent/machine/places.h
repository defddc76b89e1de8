/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_PLACES_H
#define HF_AGENT_MACHINE_PLACES_H

/* The files and folders that the agent trusts as root's. */

#include "include/config.h"

/* Makes the folders of state and sockets if only they are missing. -EPERM: others than root could
 * change what the agent believes, or what runs as root; the log has the command that mends it. */
_must_check_ int path_perms_check_all(const struct config *config, const char *config_path);

#endif
