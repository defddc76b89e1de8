/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_DISTRIBUTION_H
#define HF_LIB_UTIL_DISTRIBUTION_H

/* The two families of distributions for which Holdfast knows package names and paths. */

#include <stdbool.h>
#include <unistd.h>

/* Returns true on RHEL and its rebuilds, which all have this file, and false elsewhere. */
static inline bool distribution_is_rhel(void)
{
	return access("/etc/redhat-release", F_OK) == 0;
}

/* The command that installs a package, given its two names as string literals. */
#define INSTALL_COMMAND(deb, rpm) (distribution_is_rhel() ? "dnf install " rpm : "apt install " deb)

#endif
