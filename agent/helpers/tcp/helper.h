/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_TCP_HELPER_H
#define HF_AGENT_HELPERS_TCP_HELPER_H

/* The state of holdfast-tcp, and the functions that its source files share. */

#include "agent/helpers/tcp/list.h"
#include "include/ipc/tcp.h"
#include "include/varlink.h"
#include "lib/util/time.h"

#include <poll.h>

/* What the next scan must do with the connections of an address. */
enum tcp_scan_task {
	TCP_SCAN_SKIP,
	TCP_SCAN_LIST,	/* Replace the address's entries in the live list. */
	TCP_SCAN_RESET, /* The same, and reset the connections (TC1). */
	/* The address has just gone: add the connections that were opened at the last moment. */
	TCP_SCAN_FINAL,
	TCP_SCAN_DISCARD, /* The same, and abort the sockets that were left behind (TC6). */
};

struct tcp_watched_address {
	struct tcp_address settings;
	enum tcp_scan_task task;
	bool released; /* This node had the address, and no other node has been assigned it yet. */
	unsigned int interface;
	ha_time tickle_from;
	uint32_t unreported; /* resets or first tickles that the daemon has not been told of */
	/* The UDP flows in connection tracking (TC9). */
	bool flows_outdated; /* All flows may stem from an earlier time with this address. */
	ha_time sweep_until; /* Flows without a reply are deleted until then; zero: not at all. */
};

/* The stream on which this node sends its list to a peer. */
struct tcp_outbound {
	enum { TCP_CLOSED, TCP_OPENING, TCP_IDLE, TCP_SENDING } state;
	int fd;
	/* When to reconnect, to give up waiting for the peer, or to close an unused stream. */
	ha_time deadline;
	ha_time paced_until;
	uint64_t pause_us;	     /* the last wait before reconnecting */
	bool changed;		     /* The lists may have changed since the last batch. */
	struct tcp_list shared;	     /* the peer's copy of the live list, after the current batch */
	struct tcp_list handed_over; /* the stale connections in the current batch */
	uint8_t *bytes;
	size_t size, written;
};

/* The stream on which a peer sends its list. */
struct tcp_inbound {
	int fd; /* -1 if the stream is closed */
	struct tcp_decoder decoder;
	struct tcp_list copy;
};

enum tcp_problem {
	TCP_PROBLEM_SOCKETS,
	TCP_PROBLEM_TRACKING,
	TCP_PROBLEM_FULL,
	TCP_PROBLEM_RESET,
	TCP_PROBLEM_TICKLE,
	TCP_PROBLEM_SEND,
	TCP_PROBLEM_RECEIVE,
	TCP_PROBLEM_COUNT_
};

struct tcp_helper {
	int daemon_fd;
	struct tcp_settings settings;
	struct tcp_watched_address
		*address; /* settings.n_addresses entries, sorted by IP address */
	/* The connections of the addresses that this node has, or has released (TC2). */
	struct tcp_list live;
	/* Connections whose server may be gone. Their clients are to be tickled (TC4). */
	struct tcp_list stale;
	ha_time scan_at, scanned_at;
	struct tcp_counters counters; /* at the last scan of the sockets */
	ha_time tickle_at, sweep_at;
	size_t tickle_position; /* where the current pass through `stale` continues */
	/* A bit for each local port that only outgoing connections use, as of this pass (TC10). */
	uint8_t outgoing_ports[(UINT16_MAX + 1) / 8];
	struct varlink_listener listener;
	int accepted_fd; /* a stream whose first byte has not arrived, or -1 */
	struct tcp_outbound out[NODES_MAX];
	struct tcp_inbound in[NODES_MAX];
	ha_time quiet_until[TCP_PROBLEM_COUNT_];
};

/* ---- state.c ---- */

/* Returns NULL if `ip` is not a floating IP that the helper watches. */
struct tcp_watched_address *tcp_find_address(const struct tcp_helper *h, const struct in6_addr *ip);
/* A tcp_filter_fn for connections to an address that is held here. `helper` is the helper. */
bool tcp_is_held_here(const struct tcp_connection *connection, const void *helper);
/* Adds the connections that `filter` accepts (NULL: all) to the stale list. */
void tcp_mark_stale(struct tcp_helper *h, const struct tcp_list *list, tcp_filter_fn *filter);
/* Makes the streams to other nodes compare their lists again. */
void tcp_mark_changed(struct tcp_helper *h);
void tcp_report(const struct tcp_helper *h, const struct tcp_report *report);
/* Reports and clears the counter `unreported` of each address that has this state. */
void tcp_report_counts(struct tcp_helper *h, enum tcp_address_state state,
		       enum tcp_report_type type);
/* Reports each kind of problem at most once an hour. */
void tcp_report_problem(struct tcp_helper *h, enum tcp_problem problem, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* ---- scan.c ---- */

/*
 * Carries out the `task` of each address, and sets `scan_at`. Unless `forced` is set, the sockets
 * are listed only if the kernel's counters have changed. After the resets, `on_reset` is called
 * unless it is NULL.
 */
void tcp_scan(struct tcp_helper *h, bool forced, void (*on_reset)(struct tcp_helper *));
/* Aborts the sockets of this node that are the clients of stale connections (TC5). */
void tcp_abort_local_clients(struct tcp_helper *h);

/* ---- tickle.c ---- */

/* Sends a bounded number of the tickles that are due, and sets `tickle_at`. */
void tcp_send_due_tickles(struct tcp_helper *h, ha_time now);

/* ---- udp.c ---- */

/* Schedules the sweeps that a change of an address's settings from `old` needs (TC9). */
void tcp_schedule_udp_sweeps(struct tcp_helper *h, struct tcp_watched_address *a,
			     const struct tcp_address *old);
/* Deletes the tracked UDP flows that would keep clients from the service, and sets `sweep_at`. */
void tcp_sweep_udp_flows(struct tcp_helper *h, ha_time now);

/* ---- share.c ---- */

#define TCP_SHARE_POLL_COUNT (2 + 2 * NODES_MAX)

/* Listens for the lists of other nodes. Returns 0 or -errno. */
_must_check_ int tcp_share_listen(struct tcp_helper *h);
/* Closes both streams with a node that has left the cluster. */
void tcp_share_drop_node(struct tcp_helper *h, uint8_t node);
/* Starts the transfers that are due, fills `p`, and returns the time of the next call. */
ha_time tcp_share_prepare_poll(struct tcp_helper *h, struct pollfd p[TCP_SHARE_POLL_COUNT]);
void tcp_share_dispatch(struct tcp_helper *h, const struct pollfd p[TCP_SHARE_POLL_COUNT]);

#endif
