/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_SYSTEMD_H
#define HF_INCLUDE_CONFIG_SYSTEMD_H

#include <stdint.h>

struct config;
struct resource_config;

/* Return these keys, which end with NULL, or NULL if the resource has none. */
char *const *systemd_get_compared_paths(const struct resource_config *r);
char *const *systemd_get_content_paths(const struct resource_config *r);

/* The key follow_owner (G16f). */
enum following { FOLLOWING_UNSET, FOLLOWING_ON, FOLLOWING_OFF };
/* Returns FOLLOWING_OFF for a resource that is no service unit. */
enum following config_get_following(const struct resource_config *r);
bool config_group_is_followed(const struct config *config, uint16_t group);

#endif
