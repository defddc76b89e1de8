/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STARTUP_PATH_PERMS_H
#define HF_LIB_STARTUP_PATH_PERMS_H

/* Checks that only root can modify the files and directories that the daemon trusts. */

#include "include/config.h"

/*
 * Checks the permissions of the configuration file, the key file and the daemon's directories.
 * Creates the state and run directories if only their last path component is missing. Returns
 * -EPERM if other users could change the daemon's files or the programs that it runs as root, and
 * logs the command that fixes the permissions.
 */
_must_check_ int path_perms_check_all(const struct config *config, const char *config_path);

#endif
