/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_API_H
#define HF_AGENT_API_API_H

/* What clients of the socket ask for (io.holdfast.Agent): the modules that are asked, and what the
 * daemon calls. */

#include "agent/api/kept.h"
#include "agent/api/apply.h"
#include "agent/fence/fence.h"
#include "agent/guard/watchdog.h"
#include "agent/host.h"
#include "agent/machine/kernel.h"
#include "agent/machine/network.h"
#include "agent/machine/obstacle.h"
#include "agent/peers/arbiter.h"
#include "agent/peers/databases.h"
#include "agent/peers/disk_link.h"
#include "agent/peers/etcd.h"
#include "agent/peers/sites.h"
#include "agent/peers/volumes.h"
#include "report/warnings.h"
#include "include/board.h"
#include "include/store.h"
#include "include/ctl.h"
#include "include/hb.h"
#include "include/monitor.h"
#include "util/notify.h"

/* Since when something is so of a volume. */
struct volume_condition {
	uint32_t id; /* of the volume; 0: it is not so */
	ha_time since;
};

struct api {
	struct daemon_context *ctx;

	/* who is asked */
	struct config_txn *config_txn;
	const struct arbiters *arbiters;
	const struct qdisk_client *qdisk; /* NULL: none is configured */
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
	const struct network *network;
	const struct daemon_watchdog *watchdog;
	const struct resources *resources;

	/* of the daemon, to be shown */
	const struct warnings *warnings;
	bool realtime, memory_locked;
	uint64_t late_us_max; /* the loop, ever */
	int core_fd;	      /* the memory of the core */

	/* calls in hand */
	struct varlink_server *ctl;
	struct manager *manager;
	uint64_t last_token;
	struct pending_command pending_commands[COMMANDS_MAX];
	struct fault_injection injections[INJECTIONS_MAX];
	struct script scripts[SCRIPTS_MAX];
	struct ocf_exchange *exchanges; /* of values of OCF agents */
	struct config_calls config_calls;
	struct fence_client fence_clients[FENCE_CLIENTS_MAX];
	struct site_pairing site_pairing;
	struct remote_demotion remote_demotion;
	struct varlink_call *failover_call; /* switches site failover off, or on; NULL: none */

	/* other sites */
	struct remote_site_state remote_sites[SITES_MAX];
	struct pair_runtime pairs[VOLUMES_MAX];
	ha_time pairs_started_at;			    /* this agent has looked at pairs since then */
	ha_time pairs_at, sites_at, volume_move_at; /* when each is looked at again */

	/* for the manager */
	struct status_shm *shm;
	int shm_fd;
	struct volume_condition deleted[VOLUMES_MAX], create_failed[VOLUMES_MAX];
	ha_time off_disk_since[NODES_MAX]; /* ZERO: it is not */
	ha_time cycle_at;		   /* of the last round, */
	uint64_t cycle_event_count;		   /* and the board's news then */
	bool healthy;			   /* by its verdict */
	ha_time stats_at;		   /* when monitors were asked last for the shortcut */
	ha_time peer_check_at;		   /* when the ways of commands are tried next */
};

/* Listens. -EADDRINUSE: another agent runs on this node. */
_must_check_ int api_start(struct api *api);
void api_stop(struct api *api);

/* The core is changed only between these two: the manager copies it at other times. */
void status_shm_lock_core(struct status_shm *shm, ha_time now);
void status_shm_unlock_core(struct status_shm *shm, ha_time next_turn_at);
/* Something may change that is no event: the next status needs a new board. */
void status_shm_invalidate(struct status_shm *shm);
/* Keeps what the status tells of an event. `event`: as this node counts now. */
void status_shm_apply_event(struct api *api, const struct event *event, const struct event_record *record);
/* Once a second: notes since when members are missing on a quorum disk that works here. */
void status_shm_track_qdisk_absence(struct api *api, ha_time now);

/* CORE_ACTION_ANSWER. */
void command_on_core_result(struct api *api, uint64_t token, uint8_t code, const struct request_id *id);
void fault_inject_on_core_result(struct api *api, uint64_t token, uint8_t code);
/* This node is stopped only as long as somebody is connected: the next agent takes part. */
bool fault_inject_has_stopped_node(const struct api *api);
/* At the end of each turn: what is next for sites, pairs and the manager; and when at the
 * latest. */
void api_run_pending_work(struct api *api, ha_time now);
ha_time api_deadline(const struct api *api);
/* A client here is yet to hear that the new configuration was agreed on. */
bool config_txn_has_waiting_client(const struct api *api);
/* Numbers of objects mean other ones from now on: call it before the new configuration is used. */
void api_on_config_change(struct api *api);

#endif
