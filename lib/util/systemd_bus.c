/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/systemd_bus.h"

#include <stdlib.h>

/* The socket that systemctl uses. Only root can create it or connect to it. */
#define DIRECT_ADDRESS "unix:path=/run/systemd/private"

int systemd_bus_open(sd_bus **ret)
{
	_cleanup_(sd_bus_unrefp) sd_bus *bus = NULL;
	int r = sd_bus_open_system(ret);

	if (r >= 0)
		return 0;
	/* A bus with another address may lead to another systemd. */
	if (getenv("DBUS_SYSTEM_BUS_ADDRESS") || sd_bus_new(&bus) < 0 ||
	    sd_bus_set_address(bus, DIRECT_ADDRESS) < 0 || sd_bus_start(bus) < 0)
		return r;
	*ret = TAKE_PTR(bus);
	return 0;
}
