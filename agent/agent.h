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

struct hot_restart;

/* A descriptor that the loop waits for, and what is done about it within a turn. */
#define LOOP_SOURCES 2
struct loop_source {
	struct agent *agent;
	void (*handle)(struct agent *agent);
};

struct agent {
	struct daemon_context ctx; /* first: it is found by this */
	const struct agent_options *options;
	struct notify *notify;
	struct store *store;
	struct event_log event_log;
	struct net *net;
	struct hb_udp *lan;
	struct bpf_datapath bpf;
	struct hot_restart *hot_restart;		   /* NULL: nothing is left for a successor */
	bool hot_restarted;			   /* goes on where a killed agent was, */
	bool handed_over;			   /* which had ended for this one */
	char cold_start_reason[EVENT_TEXT_SIZE]; /* why not, although one was killed */
	bool stays_stopped;		   /* an order had stopped the node before */
	bool restarts_for_config;		   /* it ends only for another configuration */
	struct monitors *monitors;
	struct recovery_hooks recovery_hooks;
	struct roles roles;
	struct prereqs prereqs;
	struct network network;
	struct resources *resources;
	struct daemon_watchdog watchdog;
	struct power power;
	struct proxy_client *proxy;
	struct arbiters *arbiters;
	struct mac_list macs; /* as last reported to the core */
	struct qdisk_client *qdisk;
	struct volumes *volumes;
	struct databases *databases;
	struct site_client *sites;
	struct etcd_client_process *etcd;
	struct worker_client *files;
	struct fencing *fencing;
	struct config_txn *config_txn;
	struct trace *trace; /* NULL: none asked for */

	/* stepping */
	struct event_queue queue;
	struct core_actions *actions, *more_actions; /* the second: of what is answered at once */
	struct durable_state durable;
	bool persist_pending;
	bool stepped; /* since the watchdogs were last looked at */
	bool in_iteration; /* within one wake-up of the loop */
	bool peers_changed;
	bool resources_changed;	   /* one has started or stopped */
	bool loss_deferred[RESOURCES_MAX]; /* by resource: resource_set_aside() */

	/* the loop */
	struct loop_source sources[LOOP_SOURCES];
	bool needs_full_pass;	   /* this turn had more than heartbeats that change nothing */
	bool rx_batching;	   /* datagrams do not wake this agent: they are read together, */
	ha_time rx_batch_at;   /* at this time; ZERO: they just were */
	ha_time wake_at;	   /* when to wake up */
	ha_time modules_due_at; /* the same for all but the core */
	ha_time full_pass_at;  /* from then on a turn is no short one */
	ha_time housekeeping_at;  /* next housekeeping */
	ha_time watchdog_at;
	uint64_t watchdog_us; /* 0: the service manager does not want pings */
	struct drop_log drop_log;
	struct port_conflicts ports;
	bool leaving;
	bool left; /* in good order */
	ha_time leave_deadline;
	bool waits_for_peers; /* it held nothing when the deadline was set: it waits for others */

	struct api api; /* what clients ask for */
	struct warnings warnings;
};

static inline struct agent *agent_from_context(struct daemon_context *host)
{
	return (struct agent *)host;
}

/* start.c: everything is logged there; *ret_exit is an enum agent_exit. */
int agent_new(const struct agent_options *options, struct agent **ret);
struct agent *agent_free(struct agent *agent);
/* Removes what a dead agent left on the interfaces (holdfastd --cleanup). */
int agent_cleanup_fips(const char *config_path);

/* loop.c */
/* What modules need to post events to the core; before any of them runs. */
int loop_init_stepping(struct agent *agent);
int loop_init(struct agent *agent);
/* The first turn. */
void loop_run_first_iteration(struct agent *agent);
/* A resource here is on its way: a successor would have to begin it anew. */
bool loop_has_resource_in_transition(const struct agent *agent);
/* host->turn. */
void loop_run_iteration(struct daemon_context *ctx);
/* Puts a new configuration in force if one is due. Only for the top of the main loop. */
void loop_reload_if_due(struct agent *agent);
/* A turn for a heartbeat, or when it is time for something. */
void loop_run_heartbeat_iteration(struct agent *agent);

/* wait.c: the loop itself, until the agent ends. Returns the exit code. */
int poll_run_main_loop(struct agent *agent);

/* swap.c: puts what the cluster has agreed on in the place of the configuration in force, if it is
 * due: between two steps, with no event in the queue. True: the core is a new one. */
bool reload_apply_if_due(struct agent *agent, ha_time now);
/* Has holdfast-work find the warnings of the configuration in force, for the status. */
void reload_collect_warnings(struct agent *agent, bool log);

/* resource.c */
int resource_ops_init(struct agent *agent);
/* Resources with a check of their own are checked from now on if they are online, else not. */
void resource_update_health_checks(struct agent *agent);
/* Tells the core with which hardware addresses this node answers, if that has changed (A8). */
void resource_report_macs(struct agent *agent);
/* Tells the core what runs here, and what of it should not, or does not any more (rule G22). */
void resource_probe_all(struct agent *agent);
/* True: it is a loss in maintenance mode, which the core is not told of. A person may have stopped
 * the resource, and start it again: it is looked at when that mode ends (resource_look_aside()). */
bool resource_defer_loss(struct agent *agent, const struct core_event *event);
void resource_probe_deferred(struct agent *agent);
/* After a change from another configuration: what is new, or another thing now, may run already.
 * That is often why it was configured (rule G22). */
void resource_probe_changed(struct agent *agent, const struct config *old);
/* resource_look() after a killed agent, whose floating IPs are taken over. */
void resource_adopt_after_restart(struct agent *agent);

#endif
