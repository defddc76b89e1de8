/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_BGP_QUERY_H
#define HF_AGENT_DRIVERS_BGP_QUERY_H

/* Queries BIRD and FRR through their control sockets. Each query may block for a few seconds. */

#include "agent/drivers/bgp/parse.h"

#include <stdio.h>

enum bgp_daemon { BGP_BIRD, BGP_FRR, BGP_DAEMON_COUNT_ };

/* The connection to one routing daemon, and its sessions. */
struct bgp_connection {
	int fd;	   /* -1 if not connected */
	int error; /* 0, or -errno of the last query of the sessions; -ENOENT: not running */
	struct bgp_sessions sessions[BGP_FAMILY_COUNT_];
};

struct bgp_state {
	struct bgp_connection daemons[BGP_DAEMON_COUNT_];
	/* FRR's zebra, from which bgpd learns the addresses. `error` is 0 unless bgpd answers. */
	struct bgp_connection zebra;
};

void bgp_state_init(struct bgp_state *state);
/* Reads the sessions of all routing daemons, and connects to those that have started. */
void bgp_query_sessions(struct bgp_state *state);
/*
 * Returns false if a session for `family` is established. Otherwise returns true, with the problem
 * in `ret_text` and a static sentence that tells how to fix it in *ret_remedy.
 */
bool bgp_find_problem(const struct bgp_state *state, enum bgp_family family,
		      char ret_text[static EVENT_TEXT_SIZE], const char **ret_remedy);
/*
 * Prints a line, with its remedy, for each setting of the sessions for `family` that would leave a
 * stale route on the router after a failure.
 */
void bgp_print_unsafe_settings(struct bgp_state *state, enum bgp_family family, FILE *out);
/*
 * Returns 1 if an established session announces `ip`, 0 if sessions exist and none announces it, or
 * -errno if that is unknown.
 */
_must_check_ int bgp_query_announced(struct bgp_state *state, const struct net_ip *ip);

#endif
