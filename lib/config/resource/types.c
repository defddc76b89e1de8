/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The table of all resource types. */
#include "include/resource_type.h"

const struct resource_type *const resource_types[] = {
	&resource_fip,
	&resource_exec,
	&resource_systemd,
	&resource_ocf,
	&resource_disk,
	&resource_volume,
	&resource_connections,
	&resource_postgres,
	&resource_nfs,
	&resource_bind,
	NULL,
};
