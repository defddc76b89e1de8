/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of the TLS proxy between sites. */
#include "agent/helpers/site/internal.h"

#include "lib/util/capability.h"

#include <linux/capability.h>

/*
 * The capabilities that the proxy keeps. It must switch its children to another user, kill them,
 * and listen for DRBD on privileged ports.
 */
#define CAPS_SWITCH_USER CAPABILITY(CAP_SETUID) | CAPABILITY(CAP_SETGID)
#define CAPS_KEPT	 CAPS_SWITCH_USER | CAPABILITY(CAP_KILL) | CAPABILITY(CAP_NET_BIND_SERVICE)

int main(int argc, char **)
{
	return proxy_helper_main(argc, SITE_PROGRAM, CAPS_KEPT, site_proxy_run);
}
