/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_SERVICE_H
#define HF_WITNESS_SERVICE_H

/*
 * The running witness service (docs/design/witness-service.md): one event loop, and one core for
 * each cluster. Only the event loop uses these types.
 */

#include "hb/udp/replay_window.h"
#include "lib/util/log.h"
#include "witness/budget.h"
#include "witness/sockets.h"
#include "witness/writer.h"

#include <jansson.h>

#define WITNESS_CLUSTERS_MAX 1024
/* Two, because the old and the new coordinator may both be offering. */
#define WITNESS_ASSEMBLIES 2

/* One link to a data node. */
struct witness_path {
	struct rx_position verified, unverified; /* the newest heartbeat of each kind */
	bool has_route;
	/* `route` is from the state file. It gets heartbeats, but is not trusted as a route. */
	bool has_saved_route;
	struct witness_route route;
	int fd;		  /* With a route: its connected socket, or -1 for the shared one. */
	ha_time heard_at; /* when a current heartbeat last came by the route */
};

/* A data node from which an authentic heartbeat has arrived. */
struct witness_node_state {
	struct witness_path paths[LINKS_MAX];
	struct heartbeat_header newest; /* the newest verified heartbeat */
	uint64_t reused_incarnation;	/* Two runs of the daemon have had this incarnation. */
	ha_time heard_at;		/* when `newest` arrived */
};

/* An offer or a copy of the configuration of which some chunks have arrived. */
struct witness_incoming {
	struct witness_assembly *assembly; /* NULL if the entry is unused */
	uint8_t node;
	ha_time updated_at;
};

struct witness_kept_copy {
	struct config_version version;
	uint8_t *data; /* NULL if the entry is unused */
	size_t n;
};

enum witness_budget {
	BUDGET_HEARTBEATS_IN,
	BUDGET_HEARTBEATS_OUT,
	BUDGET_CHUNKS_IN,
	BUDGET_CHUNKS_OUT,
	BUDGET_UNKNOWN_PEERS, /* datagrams to addresses from which no current heartbeat has come */
	BUDGET_OFFERS,
	BUDGET_NEW_ROUTES,
	BUDGET_WRITES,
	BUDGET_COUNT_
};

struct witness_cluster {
	struct witness_service *service;
	char id[WITNESS_ID_SIZE];
	int error; /* Why the state file could not be loaded, as -errno. There is no core then. */
	struct core *core;
	bool has_left;	  /* The core has finished, and is not stepped any more. */
	bool is_removed;  /* The cluster is freed when its write has finished. */
	ha_time deadline; /* for witness_cluster_run_timers() */

	struct witness_ticket ticket; /* with the core's present settings */
	struct hb_keys key;
	struct hb_limits limits;

	struct witness_node_state *nodes[NODES_MAX];
	unsigned int n_sockets;
	struct heartbeat_header sent; /* the newest heartbeat; its incarnation is 0 if none */

	uint8_t *sealed; /* the snapshot of the core's label */
	uint32_t n_sealed;
	uint32_t n_chunks_sent;
	struct witness_incoming offers[WITNESS_ASSEMBLIES], puts[WITNESS_ASSEMBLIES];

	struct witness_kept_copy copies[WITNESS_COPIES];
	bool copies_due;     /* The copies wait to be written. */
	bool copies_unsaved; /* Their last write has failed, and the next query repeats it. */

	struct witness_write *delayed_write; /* waits for BUDGET_WRITES */
	bool is_writing;		     /* The writer has a write of this cluster. */
	/* A write that could not be prepared. The core learns of that in the next round. */
	uint64_t failed_generation;

	struct budget budgets[BUDGET_COUNT_];
	uint64_t n_throttled; /* how often a budget was exhausted */
	struct log_ratelimit log_limit;
};

/* Large buffers that all clusters share. Each is valid only during one call. */
struct witness_scratch {
	struct witness_datagram datagrams[WITNESS_RECEIVE_BATCH];
	struct heartbeat_records records;
	struct hb_decoded decoded;
	struct core_actions actions;
	struct witness_file file;
	uint8_t file_bytes[WITNESS_FILE_MAX];
	struct witness_transfer reply;
	struct witness_assembly small_offer;
};

struct witness_service {
	ha_time now;
	uint16_t port;
	int epoll_fd, shared_fd, control_fd, signal_fd;
	struct witness_writer *writer;
	struct notify *notify;
	struct witness_scratch *scratch;
	bool is_stopping;
	ha_time stop_at; /* While stopping: when the service no longer waits for the cores. */
	ha_time housekeeping_at;
	uint64_t n_rejected; /* datagrams that were not authentic for any cluster */
	unsigned int n_clusters;
	struct witness_cluster *clusters[WITNESS_CLUSTERS_MAX];
};

/* ---- witness/service.c ---- */

/* Runs the service in the state directory until SIGTERM or SIGINT. Returns 0 or -errno. */
_must_check_ int witness_service_run(const struct sockaddr_storage *address, uint16_t port);

/* ---- witness/cluster_list.c ---- */

/* Loads all clusters of the state directory. It blocks on the disk. */
_must_check_ int witness_service_load_all(struct witness_service *service);
/*
 * Begins to serve the cluster whose state file has these bytes, unless it is served already.
 * Returns 0, -EBUSY if the call must be repeated, or another -errno.
 */
_must_check_ int witness_service_load(struct witness_service *service, const char *id,
				      const uint8_t *data, size_t n);
void witness_service_unload(struct witness_service *service, const char *id);
/* Frees a removed cluster, which has no write in progress. */
void witness_service_delete_cluster(struct witness_service *service,
				    struct witness_cluster *cluster);

/* ---- witness/cluster.c ---- */

/* Creates the core from the bytes of a state file. Returns 0 or -errno. */
_must_check_ int witness_cluster_start(struct witness_cluster *cluster, const uint8_t *data,
				       size_t n);
/* Frees everything that the cluster holds, but not the cluster itself. */
void witness_cluster_stop(struct witness_cluster *cluster);
bool witness_cluster_is_running(const struct witness_cluster *cluster);
void witness_cluster_step(struct witness_cluster *cluster, const struct core_event *event);
void witness_cluster_run_timers(struct witness_cluster *cluster);
void witness_cluster_finish_write(struct witness_cluster *cluster, const struct witness_write *job);
/* Must follow each creation or replacement of the core. */
void witness_cluster_adopt_core(struct witness_cluster *cluster);
/* Frees the incomplete transfers whose newest chunk has arrived before `before`. */
void witness_cluster_discard_offers(struct witness_cluster *cluster, ha_time before);

/* ---- witness/cluster_limits.c ---- */

/* Returns the time from which one token is available. */
ha_time witness_cluster_available_at(const struct witness_cluster *cluster,
				     enum witness_budget budget);
/* Spends `n` tokens of a budget. If the result is false, the caller drops the work. */
bool witness_cluster_spend(struct witness_cluster *cluster, enum witness_budget budget, uint32_t n);
/* Spends `n` tokens for work that has been done, even if the budget goes into debt. */
void witness_cluster_charge(struct witness_cluster *cluster, enum witness_budget budget,
			    uint32_t n);
/* Logs a line with the cluster's id, within the cluster's own rate limit. */
void witness_cluster_log(struct witness_cluster *cluster, enum log_level level, const char *format,
			 ...) __attribute__((format(printf, 3, 4)));

/* ---- witness/heartbeats.c ---- */

void witness_heartbeats_receive(struct witness_cluster *cluster, const struct hb_decoded *decoded,
				const struct witness_datagram *datagram);

/* ---- witness/routes.c ---- */

/* Returns the state of a node, which is created if necessary, or NULL if memory is short. */
struct witness_node_state *witness_routes_ensure_node(struct witness_cluster *cluster,
						      uint8_t node);
bool witness_path_has_route(const struct witness_path *path, const struct witness_route *route);
/* Notes that a heartbeat which is newer than all others on this link has come by `route`. */
void witness_routes_learn(struct witness_cluster *cluster, struct witness_path *path,
			  const struct witness_route *route);
/*
 * Answers a heartbeat from an address that is not a route with the newest heartbeat. The sender may
 * be a node that has lost its state, and that learns of the loss only from our echo (P6).
 */
void witness_routes_answer_unknown_peer(struct witness_cluster *cluster, uint8_t link,
					const struct witness_route *route);
/* Sends the core's heartbeat by every known or saved route. */
void witness_routes_send_heartbeat(struct witness_cluster *cluster);
/* Returns the path of `node` that has this route, or NULL. */
const struct witness_path *witness_routes_find_path(const struct witness_cluster *cluster,
						    uint8_t node,
						    const struct witness_route *route);
/* Returns the socket for sending on `path`, which may be NULL for an unknown address. */
int witness_routes_get_socket(const struct witness_cluster *cluster,
			      const struct witness_path *path);
/* Copies the routes into a state file, and back after a restart. */
void witness_routes_save(const struct witness_cluster *cluster, struct witness_file *file);
void witness_routes_restore(struct witness_cluster *cluster, const struct witness_file *file);
void witness_routes_expire(struct witness_cluster *cluster);
void witness_routes_forget_node(struct witness_cluster *cluster, uint8_t node);

/* ---- witness/snapshots.c ---- */

/*
 * Adds a chunk to its sender's entry among `entries`. Returns the transfer if it is complete, which
 * is valid until the next chunk, and otherwise NULL.
 */
const struct witness_assembly *witness_snapshots_assemble(struct witness_cluster *cluster,
							  struct witness_incoming *entries,
							  const struct hb_decoded *decoded,
							  const struct witness_route *route);
/* Sends `n_chunks` chunks of the scratch space's reply by `route`. `path` may be NULL. */
void witness_snapshots_send_reply(struct witness_cluster *cluster, const struct witness_path *path,
				  const struct witness_route *route, unsigned int n_chunks);
void witness_snapshots_receive_offer(struct witness_cluster *cluster,
				     const struct hb_decoded *decoded,
				     const struct witness_route *route);
void witness_snapshots_answer_fetch(struct witness_cluster *cluster, uint8_t node,
				    const struct witness_route *route);

/* ---- witness/copies.c ---- */

/* Reads the cluster's copies of the configuration. It blocks on the disk. */
void witness_copies_load(struct witness_cluster *cluster);
void witness_copies_free(struct witness_cluster *cluster);
void witness_copies_receive(struct witness_cluster *cluster, const struct hb_decoded *decoded,
			    const struct witness_route *route);
void witness_copies_answer_query(struct witness_cluster *cluster, const struct hb_decoded *decoded,
				 const struct witness_route *route);
/* Returns a write of the copies, which the caller owns, or NULL if memory is short. */
struct witness_write *witness_copies_prepare_write(struct witness_cluster *cluster);
void witness_copies_finish_write(struct witness_cluster *cluster, int result);

/* ---- witness/report.c ---- */

/* Returns the result of `holdfast-witness status --json`, or NULL if memory is short. */
json_t *witness_report_status(const struct witness_service *service);

#endif
