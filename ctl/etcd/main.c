/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "ctl/channel/internal.h"
#include "include/etcd.h"

int main(int argc, char **)
{
	return proxy_helper_main(argc, ETCD_PROGRAM, 0, etcd_helper_run);
}
