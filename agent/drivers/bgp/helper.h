/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_BGP_HELPER_H
#define HF_AGENT_DRIVERS_BGP_HELPER_H

/* The two processes of `holdfast-bgp watch` (docs/design/bgp.md). */

#include "include/ipc/bgp.h"

/* Serves the daemon on standard input. Returns 0 when the daemon has gone, or -errno. */
_must_check_ int bgp_watch_run(const char *run_directory);

/*
 * Starts the guard process. Returns the socket on which the guard receives struct bgp_settings, or
 * -errno. The socket reports the end of input when the guard has died.
 */
_must_check_ int bgp_guard_start(const char *run_directory);

/*
 * Receives settings and the descriptor of the lease, which the caller closes. Returns that
 * descriptor, -EPIPE at the end of input, or -EPROTO for a message from another build.
 */
_must_check_ int bgp_receive_settings(int socket, struct bgp_settings *ret);

#endif
