/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Startup of the network-facing helpers, which holdfastd runs with their settings on standard
 * input. The helpers drop root's capabilities but keep UID 0, by which holdfastd recognizes them on
 * the API socket.
 */
#include "lib/proxy/proxy.h"

#include "lib/util/capability.h"

#include <errno.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>

#define NICENESS 5

static int drop_privileges(uint64_t kept)
{
	const struct rlimit no_core = {0}, files = {PROXY_FILES_MAX, PROXY_FILES_MAX};
	int r;

	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_DUMPABLE, 0) < 0 ||
	    setrlimit(RLIMIT_CORE, &no_core) < 0 || setrlimit(RLIMIT_NOFILE, &files) < 0)
		return -errno;
	/* Never compete with heartbeats for the CPU. */
	(void)setpriority(PRIO_PROCESS, 0, NICENESS);
	/*
	 * Keep CAP_NET_BIND_SERVICE: the settings have not arrived yet, and may specify a port
	 * below 1024.
	 */
	kept |= CAPABILITY(CAP_NET_BIND_SERVICE);
	r = capability_limit_bounding_set(kept);
	return r < 0 ? r : capability_drop_except(kept);
}

int proxy_helper_main(int argc, const char *name, uint64_t kept, int (*run)(int settings_fd))
{
	int type = 0, r;
	socklen_t n = sizeof type;

	log_set_name(name);
	if (argc > 1 || getsockopt(STDIN_FILENO, SOL_SOCKET, SO_TYPE, &type, &n) < 0 ||
	    type != SOCK_SEQPACKET) {
		(void)fprintf(stderr,
			      "%s: internal helper of holdfastd; expects its settings on "
			      "standard input\n",
			      name);
		return 64;
	}
	(void)signal(SIGPIPE, SIG_IGN);
	r = drop_privileges(kept);
	if (r < 0) {
		log_err("%s: cannot drop privileges: %s", name, strerror(-r));
		return 1;
	}
	return run(STDIN_FILENO);
}
