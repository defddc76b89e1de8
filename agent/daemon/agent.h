/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_AGENT_H
#define HF_AGENT_DAEMON_AGENT_H

/*
 * The state of holdfastd, and the functions that its source files share. agent/daemon/startup.c
 * builds the state. agent/daemon/loop.c feeds events to the core state machine and executes the
 * resulting actions. agent/daemon/resource/resource_ops.c connects the resource drivers,
 * agent/daemon/event_log.c logs events, and agent/daemon/api/ serves clients.
 */

#include "agent/daemon/api/methods.h"
#include "agent/daemon/context.h"
#include "lib/startup/hot_restart.h"
#include "lib/startup/load_files.h"
#include "agent/daemon/node/bpf.h"
#include "include/resource.h"
#include "include/ipc/monitor.h"
#include "agent/daemon/node/network.h"
#include "agent/daemon/node/prereq.h"
#include "agent/daemon/node/port_conflict.h"
#include "agent/daemon/node/tcp_client.h"
#include "agent/daemon/event_queue.h"
#include "agent/daemon/event_log.h"
#include "agent/daemon/resource/role_notify.h"
#include "agent/daemon/resource/recovery_hook.h"
#include "agent/daemon/fence/power.h"
#include "agent/daemon/fence/watchdog.h"
#include "agent/daemon/drop_log.h"
#include "agent/daemon/trace/trace.h"
#include "include/varlink.h"
#include "include/hb.h"
#include "include/net.h"

struct agent_options {
	const char *config_path;
	const char *node;	/* NULL: see node_name_find() */
	const char *trace_path; /* NULL: do not write a trace */
	bool debug;
};

/* A file descriptor that the event loop watches, and its handler. */
#define LOOP_SOURCES 2
struct loop_source {
	struct agent *agent;
	void (*handle)(struct agent *agent);
};

struct agent {
	struct daemon_context ctx; /* must be first: agent_from_context() casts it back */
	const struct agent_options *options;
	struct notify *notify;
	struct store *store;
	struct event_log event_log;
	struct net *net;
	struct hb_udp *lan;
	struct bpf_datapath bpf;
	struct hot_restart *hot_restart; /* saved state for the next daemon; NULL: none */
	struct daemon_identity identity;
	bool hot_restarted; /* this daemon continues from the state of the previous one */
	bool handed_over;   /* the previous daemon exited on purpose, to be replaced by this one */
	/* why a hot restart was not possible after the previous daemon was killed */
	char cold_start_reason[EVENT_TEXT_SIZE];
	bool stays_stopped; /* an administrator had stopped the node before this daemon started */
	bool restarts_for_config; /* the daemon exits only to restart with a new configuration */
	struct monitors *monitors;
	struct recovery_hooks recovery_hooks;
	struct roles roles;
	struct prereqs prereqs;
	struct network network;
	struct resources *resources;
	struct daemon_watchdog watchdog;
	struct power power;
	struct proxy_client *proxy;
	struct tcp_client *tcp;
	struct arbiters *arbiters;
	struct mac_list macs; /* this node's MAC addresses, as last reported to the core */
	struct qdisk_client *qdisk;
	struct volumes *volumes;
	struct databases *databases;
	struct site_client *sites;
	struct etcd_client_process *etcd;
	struct worker_client *files;
	struct fencing *fencing;
	struct config_txn *config_txn;
	struct trace *trace; /* NULL: tracing is off */

	/* Input and output of core_step(). */
	struct event_queue queue;
	/* actions returned by core_step(); a nested call writes to more_actions */
	struct core_actions *actions, *more_actions;
	struct durable_state durable;
	bool persist_pending;
	bool stepped;	   /* core_step() has run since the watchdogs were last fed */
	bool in_iteration; /* a loop iteration is in progress */
	bool peers_changed;
	bool resources_changed;		   /* a resource has started or stopped */
	bool loss_deferred[RESOURCES_MAX]; /* indexed by resource; see resource_defer_loss() */

	/* The event loop. */
	struct loop_source sources[LOOP_SOURCES];
	/* an event other than a routine heartbeat occurred, so all modules must run */
	bool needs_full_pass;
	bool rx_batching;	 /* heartbeat sockets are not polled, but read on a timer */
	ha_time rx_batch_at;	 /* time of the next batched read; zero if not scheduled yet */
	ha_time wake_at;	 /* next wake-up of the loop */
	ha_time modules_due_at;	 /* earliest deadline of all modules except the core */
	ha_time full_pass_at;	 /* the next iteration after this time runs all modules */
	ha_time housekeeping_at; /* time of the next periodic housekeeping */
	ha_time watchdog_at;
	uint64_t watchdog_us; /* watchdog timeout of the service manager; 0: it expects no pings */
	struct drop_log drop_log;
	struct port_conflicts ports;
	bool leaving;
	bool left; /* the node has left the cluster gracefully */
	ha_time leave_deadline;
	/*
	 * This node is leaving, and ran no resources when `leave_deadline` was set. It is only
	 * waiting for its peers to stop.
	 */
	bool waits_for_peers;

	struct api api; /* state of the client API */
	struct warnings warnings;
};

static inline struct agent *agent_from_context(struct daemon_context *host)
{
	return (struct agent *)host;
}

/*
 * agent/daemon/startup.c: creates and frees the daemon. Errors are logged and returned as -errno;
 * see agent_exit_code().
 */
int agent_new(const struct agent_options *options, struct agent **ret);
struct agent *agent_free(struct agent *agent);
/* Records the name and the keys with which this daemon runs, for the restart check (P10). */
void agent_record_identity(struct agent *agent, const struct hb_keys *keys);
/* Removes the floating IPs that a dead daemon left behind (holdfastd --cleanup). */
int agent_cleanup_fips(const char *config_path);

/* agent/daemon/loop.c */
/* Sets up the event queue and the context callbacks. Call this before any module runs. */
int loop_init_stepping(struct agent *agent);
int loop_init(struct agent *agent);
/* Runs the first loop iteration and reports readiness to the service manager. */
void loop_run_first_iteration(struct agent *agent);
/*
 * Returns true if a local resource is starting or stopping. A hot restart would have to repeat that
 * operation.
 */
bool loop_has_resource_in_transition(const struct agent *agent);
/*
 * Runs one full loop iteration, unless one is in progress. Implements the context's
 * `run_iteration`.
 */
void loop_run_iteration(struct daemon_context *ctx);
/* Activates a pending configuration if it is due. Call this only at the top of the main loop. */
void loop_reload_if_due(struct agent *agent);
/* Runs one iteration for incoming heartbeats or an expired deadline. */
void loop_run_heartbeat_iteration(struct agent *agent);

/* agent/daemon/poll.c: runs the main loop until the daemon exits. Returns the exit code. */
int poll_run_main_loop(struct agent *agent);

/*
 * agent/daemon/reload.c: activates the configuration that the cluster has agreed on, if it is due.
 * Call this between two calls of core_step(), with an empty event queue. Returns true if the core
 * was replaced.
 */
bool reload_apply_if_due(struct agent *agent, ha_time now);
/*
 * Asks holdfast-work to collect the warnings about the active configuration, which the status
 * shows.
 */
void reload_collect_warnings(struct agent *agent, bool log);

/* agent/daemon/resource/resource_ops.c */
int resource_ops_init(struct agent *agent);
/*
 * Enables the built-in health check of each online resource, and disables the checks of all other
 * resources.
 */
void resource_update_health_checks(struct agent *agent);
/* Reports this node's MAC addresses to the core if they have changed (A8). */
void resource_report_macs(struct agent *agent);
/*
 * Probes the local resources, so that the core learns which run unexpectedly and which have stopped
 * (G22).
 */
void resource_probe_all(struct agent *agent);
/* Probes the stopped resources of one group, for which the core is waiting (G37). */
void resource_probe_group(struct agent *agent, uint16_t group);
/*
 * Returns true if `event` reports a lost resource during maintenance mode, and must therefore be
 * withheld from the core. An administrator may have stopped the resource and may start it again, so
 * resource_probe_deferred() probes it when maintenance mode ends.
 */
bool resource_defer_loss(struct agent *agent, const struct core_event *event);
void resource_probe_deferred(struct agent *agent);
/* Finds out what an administrator has left running. `group` is UINT16_MAX for all groups. */
void resource_end_maintenance(struct agent *agent, uint16_t group);
/*
 * Probes the resources that are new or changed since configuration `old`. They may already be
 * running, because administrators often add an existing service to the configuration (G22).
 */
void resource_probe_changed(struct agent *agent, const struct config *old);
/*
 * Like resource_probe_all(), but after a hot restart: also adopts the previous daemon's floating
 * IPs.
 */
void resource_adopt_after_restart(struct agent *agent);

#endif
