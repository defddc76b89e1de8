/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_LIMITS_H
#define HF_AGENT_DRIVERS_POSTGRES_LIMITS_H

/*
 * The limits are settings such as max_connections. Each limit must be at least as high on a hot
 * standby as on the standby's primary (U55).
 */

#include <stdbool.h>

#define PG_LIMITS 5

struct pg_instance;

struct pg_limits {
	unsigned int value[PG_LIMITS]; /* in the order of pg_limit_names; 0: none */
};

extern const char *const pg_limit_names[PG_LIMITS];

/* Parses the output of pg_controldata in the C locale. */
struct pg_limits pg_limits_parse_control_data(const char *text);
/* Returns the primary's values from the control file, or zeros. Waits for pg_controldata. */
struct pg_limits pg_limits_read_required(const struct pg_instance *instance);
/*
 * Sets `overrides` to each of the primary's limits that exceeds the locally configured value.
 * Returns true if an override has increased. This is slow, because it runs up to six programs.
 */
bool pg_limits_update_overrides(struct pg_limits *overrides, const struct pg_instance *instance);

#endif
