/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_SYSTEMD_H
#define HF_INCLUDE_CONFIG_SYSTEMD_H

#include <stdbool.h>
#include <stdint.h>

struct config;
struct config_type;
struct resource_config;

/* Return these keys, which end with NULL, or NULL if the resource has none. */
char *const *systemd_get_compared_paths(const struct resource_config *r);
char *const *systemd_get_content_paths(const struct resource_config *r);

/* The key follow_owner (G16f). */
enum following { FOLLOWING_UNSET, FOLLOWING_ON, FOLLOWING_OFF };
extern const struct config_type config_type_following;
/* These return FOLLOWING_OFF for a resource that is neither a service unit nor a database. */
enum following systemd_get_following(const struct resource_config *r);
enum following config_get_following(const struct resource_config *r);
bool config_is_postgres(const struct resource_config *r);
bool config_group_is_followed(const struct config *config, uint16_t group);

#endif
