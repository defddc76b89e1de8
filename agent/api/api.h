/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_API_H
#define HF_AGENT_API_API_H

/* What clients of the socket ask for (io.holdfast.Agent): the modules that are asked, and what the
 * daemon calls. */

#include "agent/api/kept.h"
#include "agent/apply/apply.h"
#include "agent/fence/fence.h"
#include "agent/guard/watchdog.h"
#include "agent/host.h"
#include "agent/machine/kernel.h"
#include "agent/machine/obstacle.h"
#include "agent/peers/arbiter.h"
#include "agent/peers/databases.h"
#include "agent/peers/disk_link.h"
#include "agent/peers/reach.h"
#include "agent/peers/etcd.h"
#include "agent/peers/sites.h"
#include "agent/peers/volumes.h"
#include "report/verdict.h"
#include "report/warnings.h"
#include "agent/files/files.h"
#include "include/store.h"
#include "include/ctl.h"
#include "include/hb.h"
#include "include/monitor.h"
#include "util/notify.h"

/* What the last verdict of a monitor on this node said, and when. */
struct monitor_word {
	uint64_t wall_us; /* 0: nothing yet */
	char text[EVENT_TEXT_SIZE];
};

/* Why a copy of a volume does not work, by its node's word. */
struct volume_trouble {
	uint32_t id; /* of the volume; 0: none */
	uint8_t node;
	char text[EVENT_TEXT_SIZE];
};

/* Since when this agent has seen a volume deleted, or without the copy that is to move here. */
struct volume_deleted {
	uint32_t id; /* 0: it is not */
	ha_time since;
};

struct api {
	struct host *host;

	/* who is asked */
	struct apply *apply;
	const struct arbiters *arbiters;
	const struct reach *reach;    /* NULL: nobody asks (tests) */
	const struct disk_link *disk; /* NULL: none is configured */
	struct fencing *fencing;
	struct files *files;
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
	const struct own_watchdog *watchdog;

	/* of the daemon, to be shown */
	const struct warnings *warnings;
	bool realtime, memory_locked;
	uint64_t late_us_max; /* the loop, ever */

	/* calls in hand */
	struct ctl_server *ctl;
	struct commands commands;
	struct trial trials[TRIALS_MAX];
	struct script scripts[SCRIPTS_MAX];
	struct exchange *exchanges; /* of values of OCF agents */
	struct answers *answers;
	struct ctl_config ctl_config;
	struct fence_client fence_clients[FENCE_CLIENTS_MAX];
	struct orders *orders;
	struct jobs *jobs;
	struct asked *asked;	 /* those that the manager answers */
	ha_time manager_look_at; /* when to look again whether the manager runs */
	bool no_manager;
	int config_memory;    /* the manager reads the configuration from it; 0: none yet */
	uint64_t config_hash; /* of the text in config_memory */
	struct volume_deleted deleted[VOLUMES_MAX], unmade[VOLUMES_MAX];
	struct site_heard sites_heard[SITES_MAX];
	struct site_pairing site_pairing;
	struct role_order role_order;
	ha_time volumes_led_at;		/* when volumes follow the role of this site again */
	struct ctl_call *failover_call; /* switches site failover off, or on; NULL: none */
	struct pair_live pairs[VOLUMES_MAX];
	struct pairing pairings[PAIRINGS_MAX];
	ha_time pairs_begun; /* this agent has looked at pairs since then */
	ha_time pairs_at;    /* when pairs are looked at again */
	ha_time sites_at;    /* when sites are looked at */
	ha_time keep_at;     /* when deleted volumes are looked at, */
	ha_time move_at;     /* and copies that move */

	/* what is shown */
	struct verdict_facts *facts;
	struct monitor_word monitor_words[MONITORS_MAX];
	uint32_t failovers[GROUPS_MAX]; /* that this agent has heard of */
	struct volume_trouble troubles[VOLUMES_MAX * VOLUME_COPIES];
	ha_time on_disk_at[NODES_MAX]; /* when nothing was wrong with its quorum disk last */
};

/* Listens. -EADDRINUSE: another agent runs on this node. */
_must_check_ int ctl_start(struct api *api);
void ctl_stop(struct api *api);

/* What the verdict is made from, and the rows of the status. */
void facts_collect(struct api *api, ha_time now);
/* One line for `systemctl status`. */
void facts_tell_manager(struct api *api);
/* Keeps what the status tells of an event. `event`: as this node counts now. */
void status_heard(struct api *api, const struct event *event, const struct event_record *record);

/* CORE_ACTION_ANSWER. */
void commands_answered(struct api *api, uint64_t token, uint8_t code, const struct request_id *id);
void trials_answered(struct api *api, uint64_t token, uint8_t code);
/* This node is stopped only as long as somebody is connected: the next agent takes part. */
bool trials_stop_us(const struct api *api);
/* Tells the clients that wait how far their commands are. */
void commands_progress(struct api *api, ha_time now);
/* The same for orders that change what the cluster is to have, and carries them out. */
void api_progress(struct api *api, ha_time now);
/* A client here is yet to hear that the new configuration was agreed on. */
bool ctl_config_is_awaited(const struct api *api);
/* Numbers of objects mean other ones from now on: call it before the new configuration is used. */
void ctl_config_changed(struct api *api);

#endif
