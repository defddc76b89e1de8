/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_RESOURCE_H
#define HF_INCLUDE_RESOURCE_H

/*
 * The resource layer of this node: it executes the core's start and stop operations, keeps run
 * markers, and reports the results.
 *
 * Each resource type (include/resource_type.h) has a driver in its own file. Its struct
 * resource_driver defines how a resource is started, stopped and probed. Code that waits for
 * programs is not part of holdfastd, and is kept in
 * lib/resource/inspect/inspect.c and agent/helpers/monitor/resource_checks.c.
 *
 * A resource has two identifiers. Its "index" is its position in the configuration, and may change
 * on a reload. Its "number" stays the same across reloads.
 */

#include "include/resource_type.h"
#include "include/event.h"
#include "include/proc.h"

/* ---- Resource drivers ---- */

/* The circumstances of a start or stop. Programs receive them as environment variables. */
struct exec_context {
	const char *group, *resource;
	const char *user;    /* the user that runs the programs; NULL: root */
	uint8_t cause;	     /* enum placement_cause of the operation */
	uint8_t priority;    /* 1-based position of this node in the group's node list */
	uint16_t ratio;	     /* the timeout ratio */
	bool stop;	     /* true for a stop, false for a start */
	bool urgent;	     /* the resource is being stopped because the lease was lost */
	bool leaving;	     /* the daemon or its node is shutting down */
	bool wanted_online;  /* the group should run somewhere, so a stop is part of a move */
	bool restart;	     /* the resource failed and is stopped for a local restart */
	bool in_maintenance; /* the group is in maintenance mode */
	bool hung;	     /* a monitor of the resource has failed by a timeout (G97) */
	/* Bit mask of the nodes that cannot be using the resource: fenced nodes, and this node. */
	uint32_t fenced_nodes;
	uint8_t node;	/* index of this node */
	uint64_t epoch; /* epoch of the record that assigns the group to this node */
	/*
	 * For the start of a volume. `standalone`: start without the other replica. `force`: start
	 * although this replica is not consistent (U6, U12).
	 */
	bool standalone, force;
	/* a stop that includes the resource is not complete; see core_resource_must_stop() */
	bool must_stop;
	/* Bit mask of the nodes on which the resource is not confirmed to have stopped (E8). */
	uint32_t unconfirmed;
};
/*
 * Builds the environment with the CLP_ variables that existing start and stop scripts test. Returns
 * a NULL-terminated vector that the caller frees with exec_env_free(), or NULL if memory is short.
 */
char **exec_env_new(const struct exec_context *context);
char **exec_env_free(char **env);

/* One periodic health check of a resource, as recommended by its resource agent. */
struct resource_check {
	/* Depth of the check. 0 is the quickest, and a deeper check includes the shallower ones. */
	uint8_t depth;
	uint32_t interval_s, timeout_s;
};
#define RESOURCE_CHECKS_MAX 3

enum resource_probe_result {
	RESOURCE_PROBE_UNKNOWN, /* the default: the probe did not confirm a stop */
	RESOURCE_PROBE_RUNNING,
	RESOURCE_PROBE_STOPPED,
	/*
	 * The resource is in use outside the cluster, and neither a start nor a stop can resolve
	 * that (G30).
	 */
	RESOURCE_PROBE_IN_USE
};

/*
 * Callback that runs a program for a health check and waits for it. `ret_reason` receives the rest
 * of the last output line that began with `mark`.
 */
struct resource_runner {
	const struct config *config;
	void (*run)(struct proc_program *program, const char *mark, struct proc_result *ret,
		    char ret_reason[static EVENT_TEXT_SIZE], void *userdata);
	void *userdata;
};

struct resources;
struct env_builder;

/* The arguments of a call to a driver. */
struct resource_command {
	/* handle that the driver passes to the functions in lib/resource/driver.h */
	struct resources *resources;
	const struct resource_config *config;
	void *priv;	    /* the driver's part of the configuration */
	void *state;	    /* per-type state, as created by init() */
	uint32_t operation; /* ID to pass back with the result */
	uint16_t number;    /* resource number, which is stable across reloads */
	bool stop;	    /* true for a stop, false for a start */
	bool role_change;   /* demote (`stop`) or promote the running instance (G42) */
	bool exclusive;	    /* for a start: no other node can be running the resource */
	/*
	 * For a stop: a previous daemon may have started the resource, so this daemon has no state
	 * for it.
	 */
	bool orphan;
	bool was_found; /* the last conclusive probe found the resource, and no stop has followed */
	/*
	 * For reconcile(): the reason, if any, that the previous call gave for delaying the
	 * instance's start or promotion.
	 */
	const char *wait_reason;
	/* For an isolated resource: the path of its filter; NULL in a stop if there is none. */
	const char *lease_filter;
	bool pending; /* for kill(): the operation has no result yet */
	struct exec_context context;
};

/* Returned by a driver if the operation is complete and no result will be reported later. */
#define RESOURCE_DONE 1

/* The operations on the resources of one type. None of them may block. */
struct resource_driver {
	const struct resource_type *type;

	/*
	 * For a clone: starts the program that checks and repairs the local instance. This is
	 * called periodically, and `up` says whether the instance is running. The program exits
	 * with an enum reconcile_result (G48). May be NULL.
	 */
	int (*reconcile)(const struct resource_command *order, bool up);
	/* Create and free the state shared by all resources of the type. May be NULL. */
	int (*init)(struct resources *resources, void **ret_state);
	void (*destroy)(void *state);
	/*
	 * Called when a resource of any type begins to stop, or its operation is aborted. May be
	 * NULL.
	 */
	void (*stop_begins)(void *state);
	/*
	 * Starts or stops a resource. Returns 0 if the result will be reported later, RESOURCE_DONE
	 * if the operation is complete, or -errno if it could not begin. The error message then
	 * begins with `error_prefix` (index 0 for a start, 1 for a stop).
	 */
	int (*start_stop)(const struct resource_command *order);
	const char *error_prefix[2];
	/*
	 * Aborts an operation. Normally the driver still reports a result later. A return value of
	 * RESOURCE_DONE means that the operation has already ended, and `timeout_text` is then used
	 * as the result message.
	 */
	int (*kill)(const struct resource_command *order);
	const char *timeout_text;
	/*
	 * Checks whether the resource is running. The result is reported later, and is UNCONFIRMED
	 * in case of doubt. Returns -errno if the probe cannot begin, or RESOURCE_PROBE_STOPPED if
	 * nobody can have started the resource on this machine. NULL if the type cannot be probed.
	 */
	int (*probe)(const struct resource_command *order);
	/*
	 * These are for types whose driver cannot see when a resource is started outside Holdfast.
	 * On nodes where the resource should be stopped, probe() is called periodically if
	 * needs_polling() is set and returns true, and with `probe_on_mount_change` whenever the
	 * mount table changes.
	 */
	bool (*needs_polling)(const struct resource_config *resource);
	bool probe_on_mount_change;
	/*
	 * Whether a probe is meaningful even on a node that never runs the resource's group. NULL
	 * means false.
	 */
	bool (*can_probe_anywhere)(const struct resource_config *resource);
	/*
	 * For types whose probe runs a program: interprets its exit. If NULL, exit status 0 means
	 * running.
	 */
	enum resource_probe_result (*evaluate_probe)(const struct proc_result *end);
	/*
	 * probe() runs a third-party program, which may wrongly report a stopped resource as
	 * running (G22a).
	 */
	bool untrusted_probe;
	/*
	 * Returns whether the exit status of the probe program says only that it cannot work on
	 * this node, and not whether the resource runs (G37a). A NULL callback means false.
	 */
	bool (*is_unusable_status)(int status);
	/*
	 * Returns whether to watch the processes that the start program leaves behind. If there are
	 * any, the resource counts as running until they exit. A NULL callback means false.
	 */
	bool (*watches_processes)(const struct resource_config *resource);
	/*
	 * Adds options (lib/resource/footprint.h) that describe how the running resource is
	 * visible in the kernel, for example as a mount or a process. The options are used to
	 * verify that a start or stop has taken effect (G33 to G35). `state` is the per-type state
	 * while the driver is reporting a result, and NULL otherwise. Drivers that query the kernel
	 * themselves leave this callback NULL.
	 */
	void (*footprint)(const struct resource_config *resource, const void *state,
			  struct env_builder *options);
	/*
	 * Describes the exit of one of the type's programs for the administrator. If NULL, the
	 * generic text is used.
	 */
	const char *(*describe_exit)(const struct proc_result *end,
				     char buf[static EVENT_TEXT_SIZE]);
	/* The exit status of a promotion that means RESOURCE_RESULT_REFUSED, or 0. */
	int refusal_status;
	/*
	 * Called after a configuration reload to apply the settings that may change while the
	 * resource runs (config_key.live). Drivers that read these settings on demand leave the
	 * callback NULL.
	 */
	void (*reload)(const struct resource_command *order);
	/* Called once for the type, before the configuration `next` is loaded. May be NULL. */
	void (*before_reload)(struct resources *resources, const struct config *next);
	/*
	 * Processes the pending events of this type; called by resources_dispatch_events(). May be
	 * NULL.
	 */
	void (*dispatch)(struct resources *resources);
};

/*
 * How a running resource is monitored. These functions run in a process that may block
 * (agent/helpers/monitor/resource.c).
 */
struct resource_monitor_ops {
	/*
	 * Fills `ret` with the available checks, quickest first, and returns their number. Returns
	 * 0 or -errno, with the reason in `errmsg`, if the resource cannot be monitored.
	 */
	int (*list_checks)(const struct resource_config *resource,
			   struct resource_check ret[static RESOURCE_CHECKS_MAX],
			   char errmsg[static EVENT_TEXT_SIZE]);
	enum resource_probe_result (*run_check)(const struct resource_config *resource,
						const struct resource_check *look,
						const struct resource_runner *runner,
						char text[static EVENT_TEXT_SIZE]);
	/*
	 * The resource is ready when its start returns, so RESOURCE_PROBE_STOPPED counts even
	 * during the monitor's initial grace period (E6).
	 */
	bool ready_after_start;
};
/* Returns the monitor operations of a type with `has_monitor`, or NULL for any other type. */
const struct resource_monitor_ops *resource_get_monitor_ops(const struct resource_type *type);

/* The driver of each resource type, in a NULL-terminated array. */
extern const struct resource_driver *const resource_drivers[];
#define RESOURCE_DRIVERS_MAX 16

/*
 * For `config check`: runs the checks that depend on this machine. Runs programs and waits for
 * them.
 */
void resource_check_on_machine(const struct config *config, struct config_report *report);
/*
 * Reads the quorum disk's label to verify that the device is the configured disk. Blocks for at
 * most 10 s. A missing disk is reported only if `must_be_there` is set.
 */
void resource_check_quorum_disk(const struct config *config, bool must_be_there,
				struct config_report *report);

/* ---- The resource layer ---- */

/* The services that the daemon provides to the resource layer. */
struct resource_context {
	const struct resource_driver *const *drivers; /* normally resource_drivers */
	const struct config *config;
	sd_event *event;
	int64_t priority; /* priority of the sd-event sources */
	struct net *net;
	struct proc_jobs *jobs;

	void *userdata;
	/* Queues an event for the core. The text is copied. */
	void (*post)(const struct core_event *event, void *userdata);
	/*
	 * Called after an asynchronous result: the daemon may now feed the queued events to the
	 * core.
	 */
	void (*process_events)(void *userdata);
	/* Optional callback, called when a clone instance's readiness for promotion changes. */
	void (*readiness_changed)(void *userdata);
	/* Logs an event of this node about a resource. */
	void (*log_event)(enum event_id id, uint16_t resource, const char *text, void *userdata);
	/* Logs a crash after which systemd has restarted the resource by itself. May be NULL. */
	void (*log_repair)(uint16_t resource, uint64_t down_us, const char *text, void *userdata);
	/*
	 * Fills in the fields of `context` that describe the state of the group and of this node.
	 */
	void (*describe)(uint16_t resource, struct exec_context *context, void *userdata);
	/* Returns core_resource_is_in_doubt() (G37a). A NULL callback means false. */
	bool (*is_in_doubt)(uint16_t resource, void *userdata);
	/* Fills `ret` with the cluster state that concerns the local instance of a clone. */
	void (*instance)(uint16_t resource, struct clone_input *ret, void *userdata);
	/*
	 * Removes a floating IP from the lease filter after the address has left its interface
	 * (K12).
	 */
	void (*unprotect)(const struct net_fip_config *fip, void *userdata);
	/*
	 * Returns the path of the BPF program that blocks the traffic of an isolated resource
	 * when the lease expires (K18). Returns -errno and sets `errmsg` on a failure, which
	 * is -EOPNOTSUPP if the daemon runs without BPF.
	 */
	int (*get_lease_filter)(char ret_path[static PATH_MAX], char errmsg[static EVENT_TEXT_SIZE],
				void *userdata);
	/* Returns a descriptor for hb_lease_open(), which the daemon owns, or -errno. */
	int (*get_lease_fd)(void *userdata);
	/* Returns the generation of the kernel's lease (K1). Call get_lease_filter() first. */
	uint64_t (*get_lease_generation)(void *userdata);
	/* The functions of lib/resource/confine.h, which run in the process of a job. */
	const char *(*confine)(const char *filter);
	int (*check_isolation)(int argc, char **argv);
	int (*resume_connections)(int argc, char **argv);
	int (*filter_instance)(int argc, char **argv);
	/*
	 * Called after a local network change. `addresses` is true if IP addresses have changed,
	 * and false if only interfaces have.
	 */
	void (*network_changed)(bool addresses, void *userdata);
};

/*
 * Creates the resource layer; the context is copied. Marker files below `run_directory` record
 * which resources are running, so that a new daemon can find them after a crash. Returns 0 or
 * -errno.
 */
_must_check_ int resources_new(const struct resource_context *ctx, const char *run_directory,
			       struct resources **ret);
struct resources *resources_free(struct resources *resources);
/* Switches to a new configuration. Resources that remain keep their state. Cannot fail. */
void resources_reload(struct resources *resources, const struct config *config);

/*
 * Returns one flag per resource, set if a previous daemon may have left the resource running. Such
 * orphans are logged and stopped at startup. `resources` owns the array.
 */
bool *resources_get_orphans(struct resources *resources);
/* Flags as orphans the resources for which a previous daemon left a run marker. */
void resources_find_orphans(struct resources *resources);

/*
 * Executes CORE_ACTION_RESOURCE_START, STOP or KILL. The result is posted as
 * CORE_EVENT_RESOURCE_DONE.
 */
void resources_execute_action(struct resources *resources, const struct core_action *action);
/* Aborts a stop in progress, as if it had timed out. */
void resources_abort_stop(struct resources *resources, uint16_t index);
/* Executes CORE_ACTION_PROBE_ADDRESS. The result is posted as CORE_EVENT_ADDRESS_PROBED. */
void resources_probe_addresses(struct resources *resources, const struct core_action *action);
/* Executes CORE_ACTION_READ_RESERVATION. The result is posted as CORE_EVENT_RESERVATION. */
void resources_read_reservation(struct resources *resources, const struct core_action *action);
/* Executes CORE_ACTION_PROBE_CANCEL. The probe ends with ADDRESS_PROBE_UNCONFIRMED. */
void resources_cancel_probe(struct resources *resources, const struct core_action *action);
/*
 * Reports the result of an operation, for drivers that run no programs. `operation` is the ID from
 * the command, and `result` is an enum resource_result.
 */
void resources_report_result(struct resources *resources, uint32_t operation, uint8_t result,
			     const char *text);
/* Converts the exit of a program to an enum resource_result. */
uint8_t resource_result_from_exit(const struct proc_result *end);
/*
 * Checks whether a resource is running. This is done when the daemon starts (K16, G22), and
 * whenever the resource's state may have changed. The result is posted as CORE_EVENT_UNMANAGED,
 * plus CORE_EVENT_RESOURCE_LOST if the resource is not running.
 */
void resources_probe(struct resources *resources, uint16_t index);
/*
 * For a resource that is online: reports it as lost if it is isolated by its own cgroup, and has no
 * process there. A probe could still find a copy that was started by hand, without isolation (K18).
 */
void resources_check_isolated_processes(struct resources *resources, uint16_t index);
/* Whether the resource's own monitor reported "running" right after a successful stop (G22a). */
bool resources_monitor_always_running(const struct resources *resources, uint16_t index);
void resources_dispatch_events(struct resources *resources);
/*
 * Starts and stops the local instances of clones as needed. Call it after every change, and once a
 * second (G40 to G47).
 */
void resources_advance_clones(struct resources *resources);
/* Returns the time limit for one step of a clone instance. */
uint64_t resources_instance_timeout_us(const struct resource_command *cmd);
/*
 * Returns a warning that names a member which cannot store the clone's attributes (G87), or NULL.
 * The string is valid until the next reconciliation.
 */
const char *resources_clone_storage_warning(const struct resources *resources, uint16_t index);
/* Whether the local instance of a clone has stopped answering its checks (G89). */
bool resources_clone_is_silent(const struct resources *resources, uint16_t index);
/* Whether the local instance is promoted, and known to be blocked without a lease (L40). */
bool resources_clone_is_filtered(const struct resources *resources, uint16_t index);
/* Whether any clone instance may be running on this node. */
bool resources_have_active_clones(const struct resources *resources);
/*
 * Returns the problem with the local clone instance that would make the group fail on this node, or
 * NULL if none is known.
 */
const char *resources_clone_failure_reason(const struct resources *resources, uint16_t index);
/* Returns why the local clone instance must not be promoted now, or NULL if it may be (G48). */
const char *resources_clone_wait_reason(const struct resources *resources, uint16_t index);
/*
 * Returns whether `ip` (4 or 16 bytes in network order) is a floating IP whose group may still have
 * a resource running here. Through DNAT, that resource could answer clients even after the address
 * has been removed (K12).
 */
bool resources_fip_group_may_run(const struct resources *resources, int family, const void *ip);
/*
 * Returns whether any group with a floating IP may still have a resource running here. The function
 * reads the run marker files, so it works while holdfastd is not running.
 */
bool resources_fip_group_has_orphans(const struct config *config);
/* The resources that a previous daemon has started and not stopped, other than floating IPs. */
struct leftover_resources {
	bool any;
	char unknown[NAME_SIZE]; /* one that the configuration lacks; "": there is none */
};
/* Reads the run markers in the run directory of `config`. Returns 0 or -errno. */
_must_check_ int resources_find_leftovers(const struct config *config,
					  struct leftover_resources *ret);
/*
 * Removes every floating IP at shutdown, because no daemon will be left to remove them when the
 * lease expires.
 */
void resources_stop_all_fips(struct resources *resources);

/* Whether the resource's recovery waits for a package manager that has stopped it (G98). */
bool resources_is_upgrading(const struct resources *resources, uint16_t index);
/* Whether the resource's recovery waits because it was stopped with systemctl (G98a). */
bool resources_honours_stop(const struct resources *resources, uint16_t index);
/*
 * Drops the queued packets of isolated resources (G99a), and treats their pending stops as stops
 * without a network (G97).
 */
void resources_on_lease_lost(struct resources *resources);
/* Extends the limits of the operations and checks that begin from now on (R7). */
void resources_set_timeout_ratio(struct resources *resources, uint16_t ratio);
/*
 * Freezes the instances of a group that has been parked (L44). If one of them is then stopped
 * without having been thawed, it does not act again.
 */
void resources_freeze_group(struct resources *resources, uint16_t group);
/* Call this only if no other node can have run the group since it was parked. */
void resources_thaw_group(struct resources *resources, uint16_t group);
/* Thaws the group, and lets the connections continue that it has closed without a lease (K25). */
void resources_on_group_resumed(struct resources *resources, uint16_t group);

#endif
