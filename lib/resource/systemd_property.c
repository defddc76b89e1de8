/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the properties of systemd units, for all parts of the driver. */
#include "lib/resource/systemd_internal.h"

int systemd_get_property(struct systemd *systemd, const char *unit, const char *interface,
			 const char *property, const struct systemd_call *call)
{
	_cleanup_free_ char *path = NULL;
	int r = sd_bus_path_encode(UNIT_PREFIX, unit, &path);

	return r < 0 ? r
		     : sd_bus_call_method_async(systemd->bus, call->slot, MANAGER_NAME, path,
						"org.freedesktop.DBus.Properties", "Get",
						call->on_reply, call->userdata, "ss", interface,
						property);
}

const char *systemd_read_string_reply(sd_bus_message *m)
{
	const char *state;

	return sd_bus_message_get_error(m) || sd_bus_message_enter_container(m, 'v', "s") < 0 ||
			       sd_bus_message_read(m, "s", &state) < 0
		       ? NULL
		       : state;
}
