/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_SYSTEMD_H
#define HF_INCLUDE_CONFIG_SYSTEMD_H

struct resource_config;

/* Returns the key compared_paths, which ends with NULL, or NULL if the resource has none. */
char *const *systemd_get_compared_paths(const struct resource_config *r);

#endif
