/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_AGENT_H
#define HF_AGENT_AGENT_H

/*
 * The daemon's own state and the calls between its files: start.c builds it, loop.c waits for
 * descriptors and the one timer, feeds the core and carries out its actions, resource.c
 * serves the drivers of resources, record.c keeps events, api/ is the door for clients.
 */

#include "agent/api/api.h"
#include "agent/host.h"
#include "agent/load.h"
#include "agent/machine/kernel.h"
#include "include/resource.h"
#include "include/monitor.h"
#include "agent/machine/network.h"
#include "agent/machine/obstacle.h"
#include "agent/machine/ports.h"
#include "agent/queue.h"
#include "agent/record.h"
#include "agent/role.h"
#include "agent/stage.h"
#include "agent/guard/power.h"
#include "agent/guard/watchdog.h"
#include "agent/refusals.h"
#include "agent/trace/trace.h"
#include "include/ctl.h"
#include "include/hb.h"
#include "include/net.h"

struct agent_options {
	const char *config_path;
	const char *node;	/* NULL: the host name */
	const char *trace_path; /* NULL: none */
	bool debug;
};

struct resume;

/* A descriptor that the loop waits for, and what is done about it within a turn. */
#define LOOP_SOURCES 2
struct loop_source {
	struct agent *agent;
	void (*serve)(struct agent *agent);
};

struct agent {
	struct host host; /* first: it is found by this */
	const struct agent_options *options;
	struct notify *notify;
	struct store *store;
	struct records records;
	struct net *net;
	struct hb_lan *lan;
	struct kernel_path kernel;
	struct resume *resume;		   /* NULL: nothing is left for a successor */
	bool resumed;			   /* goes on where a killed agent was, */
	bool replaces;			   /* which had ended for this one */
	char not_resumed[EVENT_TEXT_SIZE]; /* why not, although one was killed */
	bool stays_stopped;		   /* an order had stopped the node before */
	bool comes_back;		   /* it ends only for another configuration */
	struct monitors *monitors;
	struct stages stages;
	struct roles roles;
	struct obstacles obstacles;
	struct network network;
	struct resources *resources;
	struct own_watchdog watchdog;
	struct power power;
	struct channel_process *channel;
	struct arbiters *arbiters;
	struct mac_list macs; /* as last reported to the core */
	struct disk_link *disk;
	struct volumes *volumes;
	struct databases *databases;
	struct site_process *sites;
	struct etcd_link *etcd;
	struct files *files;
	struct fencing *fencing;
	struct apply *apply;
	struct trace *trace; /* NULL: none asked for */

	/* stepping */
	struct queue queue;
	struct core_actions *actions, *more_actions; /* the second: of what is answered at once */
	struct durable_state durable;
	bool persist_waits;
	bool stepped; /* since the watchdogs were last looked at */
	bool in_turn; /* within one wake-up of the loop */
	bool peers_changed;
	bool resources_changed;	   /* one has started or stopped */
	bool aside[RESOURCES_MAX]; /* by resource: resource_set_aside() */

	/* the loop */
	struct loop_source sources[LOOP_SOURCES];
	bool news;	   /* this turn had more than heartbeats that change nothing */
	bool looks;	   /* datagrams do not wake this agent: they are read together, */
	ha_time look_at;   /* at this time; ZERO: they just were */
	ha_time armed;	   /* when to wake up */
	ha_time others_at; /* the same for all but the core */
	ha_time whole_at;  /* from then on a turn is no short one */
	ha_time house_at;  /* next housekeeping */
	ha_time watchdog_at;
	uint64_t watchdog_us; /* 0: the service manager does not want pings */
	struct refusals refusals;
	struct ports ports;
	bool leaving;
	bool left; /* in good order */
	ha_time leave_deadline;
	bool leaves_last; /* it held nothing when the deadline was set: it waits for others */

	struct api api; /* what clients ask for */
	struct warnings warnings;
};

static inline struct agent *agent_of(struct host *host)
{
	return (struct agent *)host;
}

/* start.c: everything is logged there; *ret_exit is an enum agent_exit. */
int agent_new(const struct agent_options *options, struct agent **ret);
struct agent *agent_free(struct agent *agent);
/* Removes what a dead agent left on the interfaces (holdfastd --cleanup). */
int agent_cleanup(const char *config_path);

/* loop.c */
/* What modules need to post events to the core; before any of them runs. */
int step_init(struct agent *agent);
int loop_init(struct agent *agent);
/* The first turn. */
void loop_begin(struct agent *agent);
/* A resource here is on its way: a successor would have to begin it anew. */
bool loop_starts_or_stops(const struct agent *agent);
/* host->turn. */
void loop_turn(struct host *host);
/* Puts a new configuration in force if one is due. Only for the top of the main loop. */
void loop_reload(struct agent *agent);
/* A turn for a heartbeat, or when it is time for something. */
void loop_beat(struct agent *agent);

/* wait.c: the loop itself, until the agent ends. Returns the exit code. */
int wait_run(struct agent *agent);

/* swap.c: puts what the cluster has agreed on in the place of the configuration in force, if it is
 * due: between two steps, with no event in the queue. True: the core is a new one. */
bool swap_settle(struct agent *agent, ha_time now);
/* Has holdfast-work find the warnings of the configuration in force, for the status. */
void swap_find_warnings(struct agent *agent, bool log);

/* resource.c */
int resource_new(struct agent *agent);
/* Resources with a check of their own are checked from now on if they are online, else not. */
void resource_watch(struct agent *agent);
/* Tells the core with which hardware addresses this node answers, if that has changed (A8). */
void resource_report_macs(struct agent *agent);
/* Tells the core what runs here, and what of it should not, or does not any more (rule G22). */
void resource_look(struct agent *agent);
/* True: it is a loss in maintenance mode, which the core is not told of. A person may have stopped
 * the resource, and start it again: it is looked at when that mode ends (resource_look_aside()). */
bool resource_set_aside(struct agent *agent, const struct core_event *event);
void resource_look_aside(struct agent *agent);
/* After a change from another configuration: what is new, or another thing now, may run already.
 * That is often why it was configured (rule G22). */
void resource_look_new(struct agent *agent, const struct config *old);
/* resource_look() after a killed agent, whose floating IPs are taken over. */
void resource_resume(struct agent *agent);

#endif
