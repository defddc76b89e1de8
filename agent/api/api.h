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
struct lasting {
	uint32_t id; /* of the volume; 0: it is not so */
	ha_time since;
};

struct api {
	struct host *host;

	/* who is asked */
	struct apply *apply;
	const struct arbiters *arbiters;
	const struct disk_link *disk; /* NULL: none is configured */
	struct fencing *fencing;
	struct hb_lan *lan;
	struct monitors *monitors;
	struct site_process *sites;
	struct etcd_link *etcd;
	struct volumes *volumes;
	struct databases *databases;
	struct notify *notify;
	struct store *store;
	const struct kernel_path *kernel;
	const struct obstacles *obstacles;
	const struct network *network;
	const struct own_watchdog *watchdog;
	const struct resources *resources;

	/* of the daemon, to be shown */
	const struct warnings *warnings;
	bool realtime, memory_locked;
	uint64_t late_us_max; /* the loop, ever */
	int core_fd;	      /* the memory of the core */

	/* calls in hand */
	struct ctl_server *ctl;
	struct manager *manager;
	uint64_t last_token;
	struct entered entered[COMMANDS_MAX];
	struct trial trials[TRIALS_MAX];
	struct script scripts[SCRIPTS_MAX];
	struct exchange *exchanges; /* of values of OCF agents */
	struct ctl_config ctl_config;
	struct fence_client fence_clients[FENCE_CLIENTS_MAX];
	struct site_pairing site_pairing;
	struct role_order role_order;
	struct ctl_call *failover_call; /* switches site failover off, or on; NULL: none */

	/* other sites */
	struct site_heard sites_heard[SITES_MAX];
	struct pair_live pairs[VOLUMES_MAX];
	ha_time pairs_begun;			    /* this agent has looked at pairs since then */
	ha_time pairs_at, sites_at, volumes_led_at; /* when each is looked at again */

	/* for the manager */
	struct board *board;
	int board_fd;
	struct lasting deleted[VOLUMES_MAX], unmade[VOLUMES_MAX];
	ha_time off_disk_since[NODES_MAX]; /* ZERO: it is not */
	ha_time round_at;		   /* of the last round, */
	uint64_t round_news;		   /* and the board's news then */
	bool well;			   /* by its verdict */
	ha_time stats_at;		   /* when monitors were asked last for the shortcut */
	ha_time reach_at;		   /* when the ways of commands are tried next */
};

/* Listens. -EADDRINUSE: another agent runs on this node. */
_must_check_ int ctl_start(struct api *api);
void ctl_stop(struct api *api);

/* The core is changed only between these two: the manager copies it at other times. */
void board_turn_begins(struct board *board, ha_time now);
void board_turn_ends(struct board *board, ha_time next_turn_at);
/* Something may change that is no event: the next status needs a new board. */
void board_spoil(struct board *board);
/* Keeps what the status tells of an event. `event`: as this node counts now. */
void board_heard(struct api *api, const struct event *event, const struct event_record *record);
/* Once a second: notes since when members are missing on a quorum disk that works here. */
void board_watch_disk(struct api *api, ha_time now);

/* CORE_ACTION_ANSWER. */
void commands_answered(struct api *api, uint64_t token, uint8_t code, const struct request_id *id);
void trials_answered(struct api *api, uint64_t token, uint8_t code);
/* This node is stopped only as long as somebody is connected: the next agent takes part. */
bool trials_stop_us(const struct api *api);
/* At the end of each turn: what is next for sites, pairs and the manager; and when at the
 * latest. */
void api_progress(struct api *api, ha_time now);
ha_time api_deadline(const struct api *api);
/* A client here is yet to hear that the new configuration was agreed on. */
bool ctl_config_is_awaited(const struct api *api);
/* Numbers of objects mean other ones from now on: call it before the new configuration is used. */
void ctl_config_changed(struct api *api);

#endif
