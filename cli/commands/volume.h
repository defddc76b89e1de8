/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_COMMANDS_VOLUME_H
#define HF_CLI_COMMANDS_VOLUME_H

#include "cli/cli.h"

/*
 * Writes the LVM volume group that stores the volumes to the configuration, unless it is there
 * already. `location` is "vg0", or "vg0/pool" with a thin pool. Exits on an error.
 */
void volume_configure_storage(struct cli *cli, const char *location);

#endif
