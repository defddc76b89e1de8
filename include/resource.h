/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_RESOURCE_H
#define HF_INCLUDE_RESOURCE_H

/*
 * Resources of this node: what is common to all (operations of the core, marks of what runs,
 * answers), and their types. A type is a file of its own in resource/ and a row in
 * resource/types.c: its struct says how it is configured, checked, started, stopped and looked at,
 * and nothing else knows it. What waits for programs is no part of holdfastd, and stands apart:
 * resource/inspect.c, resource/looks.c.
 */

#include "include/config_key.h"
#include "include/event.h"
#include "include/instance.h"
#include "include/proc.h"

/* ---- types ---- */

/* Why something is started or stopped: programs are told by variables. */
struct exec_context {
	const char *group, *resource;
	const char *user;   /* NULL: root */
	uint8_t cause;	    /* enum intent_cause of the operation */
	uint8_t priority;   /* place of this node in the group's list, from 1 */
	bool stop;	    /* else start */
	bool urgent;	    /* stop because the lease was lost */
	bool leaving;	    /* this agent or its node is stopping */
	bool wanted_online; /* the group is to run somewhere: a stop is part of a move */
	bool restart;	    /* the resource failed and is stopped to be started again here */
	uint32_t fenced_nodes;	    /* bit by node: it is fenced, or is this one; what it did has ended */
	uint8_t node;	    /* this one */
	uint64_t epoch;	    /* of the row that gives it the group */
	/* start of a volume. `alone`: without its other copy; `force`: though this one is not whole
	 * (rules U6, U12) */
	bool standalone, force;
	bool must_stop; /* it is stopping here, or will be once its dependents have stopped */
	/* Bit by node: it is not confirmed that the resource has stopped there (rule E8). */
	uint32_t unconfirmed;
};
/* The CLP_ names that existing start and stop scripts test. Allocated NULL-terminated vector, NULL
 * on -ENOMEM. */
char **exec_env_new(const struct exec_context *context);
char **exec_env_free(char **env);

/* One way to look at a resource, as its agent advises it. */
struct resource_check {
	uint8_t depth; /* 0: the quickest; deeper ones look at all that quicker ones do */
	uint32_t interval_s, timeout_s;
};
#define RESOURCE_CHECKS_MAX 3

enum resource_probe_result {
	RESOURCE_PROBE_UNKNOWN, /* zero: who looked has not said that it is gone */
	RESOURCE_PROBE_RUNNING,
	RESOURCE_PROBE_STOPPED,
	RESOURCE_PROBE_IN_USE /* by others, in a way that its start and stop cannot change (rule G30) */
};

/* Runs a program for who looks, and waits for it. `reason`: the rest of the last line that it
 * printed and that began with `mark`. */
struct resource_runner {
	const struct config *config;
	void (*run)(struct proc_program *program, const char *mark, struct proc_result *ret,
		    char ret_reason[static EVENT_TEXT_SIZE], void *userdata);
	void *userdata;
};

struct resources;
struct env_builder;

/* What a driver is told to do. */
struct resource_command {
	struct resources *resources; /* to tell them more: resource/types.h */
	const struct resource_config *config;
	void *priv;	    /* config->own */
	void *state;	    /* what the type keeps (begin()) */
	uint32_t operation; /* to be answered */
	uint16_t number;    /* of the resource, also when its index becomes another one */
	bool stop;	    /* else start */
	bool role_change;	    /* the instance that runs is demoted (`stop`) or promoted (rule G42) */
	bool exclusive;	    /* start: nobody else can have it */
	bool orphan; /* stop: it may be from a former agent, which this one knows nothing of */
	const char *wait_reason; /* tend: the reason that it gave last */
	bool pending;	   /* kill: the operation has not been answered */
	struct exec_context context;
};

#define RESOURCE_DONE	   1 /* there is nothing to wait for: no answer follows */
#define RESOURCE_PREREQ_SIZE 300

struct shared_disk {
	char device[RESOURCE_PREREQ_SIZE]; /* a path in /dev */
	bool lvm, reservation;
};

struct resource_type {
	const char *name; /* in the file: type = "fip" */

	/* ---- configuration ---- */
	const struct config_key *keys; /* beside those of all resources (config/keys.c) */
	size_t priv_size;	       /* of the struct that they fill: resource_config.own */
	bool is_address;		       /* `own` begins with a struct net_fip_config */
	bool starts_quickly;		       /* its start takes milliseconds, as that of an address */
	/* Pure: what no value alone shows, of resource `index`. NULL: nothing. */
	void (*check)(const struct config *config, uint16_t index, struct config_report *report);
	/* Thing `i` without which the resource cannot run here: "program PATH", "device PATH" or
	 * "unit NAME". False: there are fewer. NULL: it needs nothing, or others look (floating
	 * IPs: the network). */
	bool (*get_prerequisite)(const struct resource_config *resource, unsigned int i,
		     char ret[static RESOURCE_PREREQ_SIZE]);

	/* The shared disk whose paths are checked (docs/storage-paths.md). False, or NULL: none. */
	bool (*shared_disk)(const struct resource_config *resource, struct shared_disk *ret);

	/* What may be left of it on a node that has lost it cannot harm who has it next (rules E5,
	 * U10). NULL: it may. */
	bool (*is_self_fencing)(const struct resource_config *resource);
	/* `lets_go` holds only while the storage keeps a reservation, which it may forget. So a
	 * stop that fails does not count as done, and the node is reset (rule E13). NULL: false. */
	bool (*uses_reservation)(const struct resource_config *resource);
	/* What is left of it cannot harm while its node has no lease; so it has to stop before that
	 * node's next lease (rule K18). NULL: it may harm. */
	bool (*is_isolated)(const struct resource_config *resource);

	/* Of one that runs on all nodes of its group: it is promoted on one of them, by run() with
	 * `role`. NULL: it is the same on all (rule G42). */
	bool (*is_promotable)(const struct resource_config *resource);

	/* It keeps a copy of its data on each of the two nodes of its group, and runs on both.
	 * Returns all fields but `resource`. NULL: it is no database. */
	struct database_config (*database)(const struct resource_config *resource);

	/* ---- work: none of it waits ---- */
	/* Rule G48, of one that runs on all nodes: runs a program that looks after its instance,
	 * which is `up` or not, and ends as enum tended says. NULL: none needs that. */
	int (*reconcile)(const struct resource_command *order, bool up);
	/* What is kept for all of its type. NULL: nothing is. */
	int (*init)(struct resources *resources, void **ret_state);
	void (*destroy)(void *state);
	/* A resource of any type is being stopped, or its operation aborted. May be NULL. */
	void (*stop_begins)(void *state);
	/* Starts or stops a resource. -errno: that was not begun, and `cannot` (start, stop) says
	 * what; RESOURCE_DONE: it is done; 0: the answer follows. */
	int (*start_stop)(const struct resource_command *order);
	const char *error_prefix[2];
	/* Ends an operation, which still answers; RESOURCE_DONE: it is ended now, and `too_late` is
	 * the text of its answer. */
	int (*kill)(const struct resource_command *order);
	const char *timeout_text;
	/* Does the resource run? The answer follows, UNCONFIRMED in any doubt. -errno: it cannot be
	 * asked. NULL: the type cannot tell. */
	int (*probe)(const struct resource_command *order);
	/* Nothing tells the driver when others start one: look() is asked from time to time where
	 * it does not run, and at once when the mounts of this node change. */
	bool needs_polling, probe_on_mount_change;
	/* To look makes sense also on a node where the group of the resource never runs. NULL: it
	 * does not. */
	bool (*can_probe_anywhere)(const struct resource_config *resource);
	/* For types whose look runs a program: what its end says. NULL: status 0, or not. */
	enum resource_probe_result (*evaluate_probe)(const struct proc_result *end);
	/* No driver hears of its end: it is watched by asking, see resource_watcher(). */
	bool has_monitor;
	/* look() runs a third-party program, which may say "running" in any state (rule G22a). */
	bool untrusted_probe;
	/* The resource runs as long as a process does that its start has left, if one was left.
	 * NULL: other things show it. */
	bool (*watches_processes)(const struct resource_config *resource);
	/* For types whose word is compared with the kernel (rules G33 to G35): adds the options of
	 * resource/footprint.h that describe the resource. `state` is that of begin() while the
	 * driver answers, and otherwise NULL. NULL: the driver asks the kernel itself. */
	void (*footprint)(const struct resource_config *resource, const void *state,
			  struct env_builder *options);
	/* What the end of a program of its means, for people. NULL: it is told as it is. */
	const char *(*describe_exit)(const struct proc_result *end, char buf[static EVENT_TEXT_SIZE]);
	/* Another configuration was taken while the resource may run: its live keys
	 * (config_key.live) may have changed. NULL: its driver reads them when it needs them. */
	void (*reload)(const struct resource_command *order);
	/* Something may have happened to a resource of this type (resources_dispatch()). NULL:
	 * never. */
	void (*dispatch)(struct resources *resources);
};

/* It runs on all nodes alike, so nothing begins or ends on a node with its group. */
static inline bool resource_is_plain_clone(const struct resource_config *resource)
{
	return resource->everywhere && resource->type &&
	       !(resource->type->is_promotable && resource->type->is_promotable(resource));
}

static inline bool resource_is_self_fencing(const struct resource_config *resource)
{
	return resource_is_plain_clone(resource) ||
	       (resource->type && resource->type->is_self_fencing && resource->type->is_self_fencing(resource));
}

static inline bool resource_uses_reservation(const struct resource_config *resource)
{
	return resource->type && resource->type->uses_reservation && resource->type->uses_reservation(resource);
}

/* What starts together with such a resource need not wait for a program, which takes seconds. A
 * file may name no type. */
static inline bool resource_starts_quickly(const struct resource_config *resource)
{
	return resource->fip || resource_is_plain_clone(resource) ||
	       (resource->type && resource->type->starts_quickly);
}

static inline bool resource_is_isolated(const struct resource_config *resource)
{
	return resource->type && resource->type->is_isolated && resource->type->is_isolated(resource);
}

/* How a resource is asked while it is online, in a process that may wait (monitor/resource.c). */
struct resource_monitor_ops {
	/* How to look at it, and how many ways there are, the quickest first; 0 or -errno: it
	 * cannot be watched, `why` says why not. */
	int (*list_checks)(const struct resource_config *resource,
		     struct resource_check ret[static RESOURCE_CHECKS_MAX],
		     char errmsg[static EVENT_TEXT_SIZE]);
	enum resource_probe_result (*run_check)(const struct resource_config *resource,
					const struct resource_check *look,
					const struct resource_runner *runner,
					char text[static EVENT_TEXT_SIZE]);
};
/* Of a type that is `asked`; else NULL. */
const struct resource_monitor_ops *resource_get_monitor_ops(const struct resource_type *type);

/* NULL-terminated. */
extern const struct resource_type *const resource_types[];
#define RESOURCE_TYPES_MAX 16

/* For `config check`: what only a look at this machine shows. Runs programs, and waits for them. */
void resource_check_on_machine(const struct config *config, struct config_report *report);
/* Whether the quorum disk is the one that is configured, by its label. Waits for the disk, 10 s at
 * most. One that is not there is told only if it `must_be_there`. */
void resource_check_quorum_disk(const struct config *config, bool must_be_there,
				struct config_report *report);

/* The rows of start_timeout and stop_timeout. */
#define RESOURCE_TIMEOUT_KEY(word, least, most, standard)                                      \
	{                                                                                \
		KEY(#word "_timeout", duration), AT(resource_config, word##_timeout_us), \
			.live = true, .min = least, .max = most, .default_value = standard    \
	}
#define RESOURCE_TIMEOUT_KEYS(least, most, standard) \
	RESOURCE_TIMEOUT_KEY(start, least, most, standard), RESOURCE_TIMEOUT_KEY(stop, least, most, standard)

/* The row of everywhere, for types whose instances can run on all nodes (rule G40). */
#define RESOURCE_EVERYWHERE                                                                   \
	{                                                                                     \
		KEY("everywhere", bool), AT(resource_config, everywhere), .default_value = "false" \
	}

/* The key verify_stop, for types with a footprint(). */
#define RESOURCE_VERIFY_STOP                                                                   \
	{                                                                                      \
		KEY("verify_stop", bool), AT(resource_config, verify_stop), .live = true,      \
									    .default_value = "true" \
	}

/* ---- all of them ---- */

/* What the agent gives to resources. */
struct resource_context {
	const struct resource_type *const *types; /* resource_types */
	const struct config *config;
	sd_event *event;
	int64_t priority; /* of event sources */
	struct net *net;
	struct proc_jobs *jobs;

	void *userdata;
	/* For the core; the text is copied. */
	void (*post)(const struct core_event *event, void *userdata);
	/* An answer has come by itself: what was posted may be stepped now. */
	void (*process_events)(void *userdata);
	/* An event of this node about a resource. */
	void (*log_event)(enum event_id id, uint16_t resource, const char *text, void *userdata);
	/* Adds what the agent knows of the group and this node. */
	void (*describe)(uint16_t resource, struct exec_context *context, void *userdata);
	/* What there is to know of the instance of a resource that runs on all nodes. */
	void (*instance)(uint16_t resource, struct clone_input *ret, void *userdata);
	/* After a floating IP was removed (rule K12). */
	void (*unprotect)(const struct net_fip_config *fip, void *userdata);
	/* Rule K18. The program by which the kernel ends a unit's traffic with the lease, for
	 * systemd; -errno and `why`: there is none. */
	int (*get_lease_filter)(char ret_path[static PATH_MAX], char errmsg[static EVENT_TEXT_SIZE],
		     void *userdata);
	/* Whether the program of offer() is in force for this process; else `why`. */
	bool (*is_filter_attached)(pid_t process, char errmsg[static EVENT_TEXT_SIZE], void *userdata);
	/* Addresses of this machine, or only links, are others now. */
	void (*network_changed)(bool addresses, void *userdata);
};

/* `host` is copied. Marks of what runs are kept below `run_directory`, for the next agent if this
 * one dies. -errno. */
_must_check_ int resources_new(const struct resource_context *ctx, const char *run_directory,
			       struct resources **ret);
struct resources *resources_free(struct resources *resources);
/* Another configuration: what a resource had stays with it. Cannot fail. */
void resources_reload(struct resources *resources, const struct config *config);

/* By resource: a former agent may have left it running. It is stopped first, and that is said. */
bool *resources_get_orphans(struct resources *resources);
/* Finds the programs of a former agent that bear a mark. */
void resources_find_orphans(struct resources *resources);

/* CORE_ACTION_RESOURCE_START, STOP and KILL; answered by CORE_EVENT_RESOURCE_DONE. */
void resources_execute_action(struct resources *resources, const struct core_action *action);
/* Ends the stop of a resource that goes on, as if its time were over. */
void resources_abort_stop(struct resources *resources, uint16_t index);
/* CORE_ACTION_ASK; answered by CORE_EVENT_ADDRESS_PROBED. */
void resources_probe_addresses(struct resources *resources, const struct core_action *action);
/* The answer of a type that runs no programs: `operation` is that of its order, `result` an enum
 * resource_result. */
void resources_report_result(struct resources *resources, uint32_t operation, uint8_t result,
		    const char *text);
/* How a program ended, as an enum resource_result. */
uint8_t resource_result_from_exit(const struct proc_result *end);
/* Does this resource run? When an agent starts (rules K16, G22), and when something has happened to
 * it. CORE_EVENT_UNMANAGED follows, and RESOURCE_LOST if it does not. */
void resources_probe(struct resources *resources, uint16_t index);
/* Whether the resource's own monitor said "running" right after a successful stop (rule G22a). */
bool resources_monitor_is_blind(const struct resources *resources, uint16_t index);
void resources_dispatch_events(struct resources *resources);
/* Rules G40 to G47, when something has changed or a second is over: starts and stops the instances
 * of this node. */
void resources_advance_clones(struct resources *resources);
/* Something of an instance may run on this node. */
bool resources_have_active_clones(const struct resources *resources);
/* Why a group would fail here; NULL: it would not, as far as is known. */
const char *resources_clone_failure_reason(const struct resources *resources, uint16_t index);
/* Why it must not be promoted here now (rule G48); NULL: it may. */
const char *resources_clone_wait_reason(const struct resources *resources, uint16_t index);
/* Rule K12: `ip` (4 or 16 bytes in network order) is a floating IP of a group of which another
 * resource may still run here. Such a service can answer without the address, through DNAT. */
bool resources_fip_may_be_served(const struct resources *resources, int family, const void *ip);
/* The same for any floating IP, by the marks in the run directory, while no holdfastd runs. */
bool resources_orphans_may_serve(const struct config *config);
/* Takes down every floating IP, at the end: the agent cannot guard them any more. */
void resources_stop_all_fips(struct resources *resources);

#endif
