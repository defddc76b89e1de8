/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_WITNESS_PAIRS_H
#define HF_TESTS_WITNESS_PAIRS_H

/*
 * Simulated pairs of data nodes. Each node is a real core that talks to a real witness through UDP
 * sockets. The two nodes of a pair talk to each other in memory, and their disks and resources
 * respond at once.
 */

#include "include/witness_wire.h"

#include <sys/socket.h>

#define DATA_NODES 2
#define WITNESS	   2 /* the witness's node index */

struct pairs_options {
	const char *name;		 /* of every cluster */
	struct sockaddr_storage witness; /* with the port */
	unsigned int seed;		 /* for the keys */
	uint8_t n_links;
	uint16_t n_monitors; /* Each makes a snapshot 65 bytes larger. */
	uint64_t interval_us, timeout_us;
};

struct node_counters {
	uint64_t starts, stops;	 /* of the resource */
	uint64_t witness_losses; /* how often the witness became unreachable */
	uint64_t commands;	 /* accepted, and therefore stored on all members */
	uint64_t snapshots;	 /* fetched, with a valid seal */
};

struct pair_node {
	struct pair *pair;
	uint8_t self;
	struct core *core;	    /* NULL while the node is off */
	struct durable_state *disk; /* NULL before the first write */
	int fd[LINKS_MAX];
	bool runs_resource;
	struct node_counters counters;
	struct witness_transfer offer;
	struct witness_assembly reply;
	struct heartbeat_header sent;
	struct snapshot_id witness_snapshot; /* from the witness's newest heartbeat */
	uint64_t witness_incarnation;
};

struct pair {
	const struct pairs_options *options;
	int epoll_fd;
	struct witness_ticket ticket;
	struct hb_keys cluster_keys, witness_key;
	struct hb_limits limits;
	unsigned int chunk_loss_percent; /* of offers and replies */
	uint64_t overlaps;		 /* how often the resource started while it ran elsewhere */
	struct pair_node nodes[DATA_NODES];
};

/* ---- pair.c ---- */

/* Prepares a pair whose nodes are off. Sockets are added to `epoll_fd`, with their node. */
void pair_init(struct pair *pair, const struct pairs_options *options, unsigned int index,
	       int epoll_fd);
void node_power_on(struct pair_node *node);
void node_power_off(struct pair_node *node);
/* Gives the node new source ports, as a NAT router does after a restart. */
void node_open_sockets(struct pair_node *node);
void node_step(struct pair_node *node, const struct core_event *event);
void node_receive(struct pair_node *node);
/* Returns a UDP socket that is connected to the witness. */
int pair_connect(const struct pair *pair);

/* ---- flood.c ---- */

/*
 * Sends authentic, forged and meaningless datagrams in the name of `node` as fast as it can, and
 * counts them in *sent.
 */
_Noreturn void node_flood(struct pair_node *node, volatile uint64_t *sent);

#endif
