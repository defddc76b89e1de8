/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_METHODS_H
#define HF_AGENT_DAEMON_API_METHODS_H

/*
 * The daemon's Varlink API (io.holdfast.Agent): its state, and the functions that the main loop
 * calls.
 */

#include "agent/daemon/api/pending.h"
#include "agent/daemon/api/config_txn.h"
#include "agent/daemon/fence/fence.h"
#include "agent/daemon/fence/watchdog.h"
#include "agent/daemon/context.h"
#include "agent/daemon/node/bpf.h"
#include "agent/daemon/node/network.h"
#include "agent/daemon/node/prereq.h"
#include "agent/daemon/peer/arbiter_ping.h"
#include "agent/daemon/storage/postgres_client.h"
#include "agent/daemon/storage/qdisk_client.h"
#include "agent/daemon/site/etcd_client.h"
#include "agent/daemon/site/site_client.h"
#include "agent/daemon/storage/volume_client.h"
#include "agent/daemon/warnings.h"
#include "include/ipc/status_shm.h"
#include "include/store.h"
#include "include/varlink.h"
#include "include/hb.h"
#include "include/ipc/monitor.h"
#include "lib/util/notify.h"

/* Records when a condition of a volume became true. */
struct volume_condition {
	uint32_t id; /* volume ID; 0: the condition does not hold */
	ha_time since;
};

struct api {
	struct daemon_context *ctx;

	/* Modules that the methods use. */
	struct config_txn *config_txn;
	const struct arbiters *arbiters;
	const struct qdisk_client *qdisk; /* NULL: no quorum disk is configured */
	struct fencing *fencing;
	struct hb_udp *lan;
	struct monitors *monitors;
	struct site_client *sites;
	struct etcd_client_process *etcd;
	struct volumes *volumes;
	struct databases *databases;
	struct notify *notify;
	struct store *store;
	const struct bpf_datapath *bpf;
	const struct prereqs *prereqs;
	struct standby_check *standby;
	const struct network *network;
	const struct daemon_watchdog *watchdog;
	const struct resources *resources;

	/* Daemon properties that the status shows. */
	const struct warnings *warnings;
	bool realtime, memory_locked;
	uint64_t late_us_max; /* largest wake-up latency of the loop so far */
	int core_fd;	      /* the shared memory that holds the core */

	/* Calls in progress. */
	struct varlink_server *ctl;
	struct manager *manager;
	uint64_t last_token;
	struct pending_command pending_commands[COMMANDS_MAX];
	struct fault_injection injections[INJECTIONS_MAX];
	struct script scripts[SCRIPTS_MAX];
	struct step steps[STEPS_MAX];
	struct ocf_exchange *exchanges; /* pending OcfExchange calls */
	struct login_lookup *logins;
	struct config_calls config_calls;
	struct config_check config_checks[CONFIG_CHECKS_MAX];
	struct fence_client fence_clients[FENCE_CLIENTS_MAX];
	struct site_pairing site_pairing;
	struct remote_demotion remote_demotion;
	struct varlink_call *failover_call; /* pending SiteFailover call; NULL: none */

	/* Other sites. */
	struct remote_site_state remote_sites[SITES_MAX];
	struct pair_runtime pairs[VOLUMES_MAX];
	/* when this daemon first evaluated the site replications */
	ha_time pairs_started_at;
	ha_time pairs_at, sites_at, volume_move_at; /* next run of each periodic task */

	/* State for the manager. */
	struct status_shm *shm;
	int shm_fd;
	struct volume_condition deleted[VOLUMES_MAX], create_failed[VOLUMES_MAX];
	/* for each node, the time since which it has been missing from the quorum disk, or zero */
	ha_time off_disk_since[NODES_MAX];
	node_mask session_peers;    /* the nodes with which the logouts have been exchanged */
	ha_time cycle_at;	    /* start of the manager's last poll cycle */
	uint64_t cycle_event_count; /* the snapshot's event count at `cycle_at` */
	bool healthy;		    /* the last poll cycle found the cluster healthy */
	ha_time stats_at;   /* when monitor statistics were last requested for the snapshot */
	ha_time history_at; /* start of the last update of the history */
	uint64_t history_event_count; /* the snapshot's event count at `history_at` */
	ha_time peer_check_at;	      /* time of the next check that commands can reach the peers */
};

/*
 * Starts listening on the API socket. Returns 0, -EADDRINUSE if another daemon is running on this
 * node, or another -errno.
 */
_must_check_ int api_start(struct api *api);
void api_stop(struct api *api);

/*
 * Begin and end the seqlock write section. The core's state changes only between these two calls,
 * and the manager copies that state outside of them.
 */
void status_shm_lock_core(struct status_shm *shm, ha_time now);
void status_shm_unlock_core(struct status_shm *shm, ha_time next_turn_at);
/*
 * Invalidates the snapshot, so that the next status request refreshes it. This is needed for state
 * changes that log no event.
 */
void status_shm_invalidate(struct status_shm *shm);
/*
 * Updates the snapshot from an event. The indexes in `event` refer to this node's active
 * configuration.
 */
void status_shm_apply_event(struct api *api, const struct event *event,
			    const struct event_record *record);
/*
 * Records when each member stopped appearing on the quorum disk, provided that the disk works on
 * this node. Called once per second.
 */
void status_shm_track_qdisk_absence(struct api *api, ha_time now);

/* These functions handle CORE_ACTION_REPLY, the core's result for the request with `token`. */
void command_on_core_result(struct api *api, uint64_t token, uint8_t code,
			    const struct request_id *id);
void fault_inject_on_core_result(struct api *api, uint64_t token, uint8_t code);
/*
 * Returns true if an injected fault is the only reason why this node is stopped. Such a stop does
 * not persist: after a restart, the daemon rejoins the cluster.
 */
bool fault_inject_has_stopped_node(const struct api *api);
/*
 * api_run_pending_work() runs pending work for sites, site replications and the manager at the end
 * of each loop iteration. api_deadline() returns the latest time at which it must run again.
 */
void api_run_pending_work(struct api *api, ha_time now);
ha_time api_deadline(const struct api *api);
/*
 * Returns true if a local client is still waiting for the reply that the cluster has agreed on the
 * new configuration.
 */
bool config_txn_has_waiting_client(const struct api *api);
/*
 * Discards state that refers to objects by index. Call this before a new configuration becomes
 * active.
 */
void api_on_config_change(struct api *api);

#endif
