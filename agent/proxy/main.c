/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/proxy/internal.h"

int main(int argc, char **)
{
	return proxy_helper_main(argc, PROXY_PROGRAM, 0, node_proxy_run);
}
