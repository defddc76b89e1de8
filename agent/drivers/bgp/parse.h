/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_BGP_PARSE_H
#define HF_AGENT_DRIVERS_BGP_PARSE_H

/* Parsers for the replies of BIRD and FRR. They do no I/O, and accept any text. */

#include "include/ipc/bgp.h"

#define BGP_SESSIONS_MAX 32
#define BGP_NAME_SIZE	 65 /* BIRD limits names to 64 characters */

struct bgp_session {
	char name[BGP_NAME_SIZE];
	char neighbour[BGP_NAME_SIZE]; /* BIRD only: the address, without an interface */
	unsigned int hold_time_s;      /* as negotiated; 0 if the session never times out */
	bool bfd_up;		       /* for BIRD, set only by bird_parse_bfd() */
	bool graceful_restart; /* the router may keep this node's routes when the session ends */
};

/* The established sessions that can export one address family. Further sessions are ignored. */
struct bgp_sessions {
	unsigned int n;
	struct bgp_session list[BGP_SESSIONS_MAX];
};

/* These return whether the `n` bytes of `data` end with the last line or marker of a reply. */
bool bird_is_reply_complete(const char *data, size_t n);
bool frr_is_reply_complete(const char *data, size_t n);

/*
 * These parse the replies to "show protocols all" and to "show bgp neighbors json". `ret` is
 * indexed by enum bgp_family. They return 0, or -EBADMSG if the text is not such a reply.
 */
_must_check_ int bird_parse_sessions(const char *reply,
				     struct bgp_sessions ret[static BGP_FAMILY_COUNT_]);
_must_check_ int frr_parse_sessions(const char *reply,
				    struct bgp_sessions ret[static BGP_FAMILY_COUNT_]);

/* Sets `bfd_up` in the sessions that the reply to "show bfd sessions" lists as up. */
void bird_parse_bfd(const char *reply, struct bgp_sessions *sessions);

/*
 * These parse the replies to "show route PREFIX exported SESSION" and to "show bgp FAMILY unicast
 * PREFIX json". They return 1 if this node originates a route for the prefix and announces it, 0 if
 * it does not, or -EBADMSG.
 */
_must_check_ int bird_parse_announced(const char *reply);
_must_check_ int frr_parse_announced(const char *reply);

#endif
