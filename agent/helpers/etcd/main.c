/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of holdfast-etcd. */
#include "lib/proxy/proxy.h"
#include "include/ipc/etcd.h"

int main(int argc, char **)
{
	return proxy_helper_main(argc, ETCD_PROGRAM, 0, etcd_helper_run);
}
