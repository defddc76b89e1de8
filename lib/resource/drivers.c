/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The table of all resource drivers. */
#include "lib/resource/driver.h"

const struct resource_driver *const resource_drivers[] = {
	&fip_driver,	&exec_driver,	     &systemd_driver,  &ocf_driver, &disk_driver,
	&volume_driver, &connections_driver, &postgres_driver, &nfs_driver, &bind_driver,
	NULL,
};
