/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of the TLS proxy between nodes. */
#include "lib/proxy/proxy.h"

int main(int argc, char **)
{
	return proxy_helper_main(argc, PROXY_PROGRAM, 0, node_proxy_run);
}
