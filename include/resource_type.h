/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_RESOURCE_TYPE_H
#define HF_INCLUDE_RESOURCE_TYPE_H

/*
 * The resource types as the configuration sees them: their keys, their validation, and the facts
 * that follow from a resource's settings. They are defined in lib/config/resource. Nothing here
 * acts on a resource; that is the task of the type's driver (include/resource.h).
 */

#include "include/config_key.h"
#include "include/clone.h"

#define RESOURCE_PREREQ_SIZE 300

struct shared_disk {
	char device[RESOURCE_PREREQ_SIZE]; /* a path in /dev */
	bool lvm, reservation;
};

#define RESOURCE_DESCRIPTION_SIZE 160

struct resource_type {
	const char *name; /* as in the configuration file: type = "fip" */

	/*
	 * The type's configuration keys, in addition to the keys common to all resources
	 * (lib/config/keys.c).
	 */
	const struct config_key *keys;
	size_t priv_size;    /* size of the private struct that the keys fill */
	bool is_address;     /* the private struct begins with a struct net_fip_config */
	bool precedes_units; /* all units of the group depend on it */
	bool starts_last;    /* it runs only while all other resources of the group do */
	bool starts_quickly; /* a start takes only milliseconds, like that of a floating IP */
	/* What the resources are for (G20a). The callback, if set, takes precedence. */
	enum resource_purpose purpose;
	enum resource_purpose (*get_purpose)(const struct resource_config *resource);
	/*
	 * Validates resource `index` as a whole, beyond its individual values. It must do no I/O.
	 * May be NULL.
	 */
	void (*check)(const struct config *config, uint16_t index, struct config_report *report);
	/*
	 * Writes what the resource provides, such as its address, unit or mount point, for the
	 * status. The text must contain no secret, and so no arguments of a command. May be NULL.
	 */
	void (*describe)(const struct config *config, const struct resource_config *resource,
			 char ret[static RESOURCE_DESCRIPTION_SIZE]);
	/*
	 * Writes prerequisite `i` of the resource to `ret`: "program PATH", "device PATH" or "unit
	 * NAME". Returns false if there are no more. The callback is NULL if the type has no
	 * prerequisites or, as for floating IPs, other code checks them.
	 */
	bool (*get_prerequisite)(const struct resource_config *resource, unsigned int i,
				 char ret[static RESOURCE_PREREQ_SIZE]);

	/*
	 * Fills `ret` with the shared disk whose paths are checked (docs/design/disk-paths.md), and
	 * returns false if there is none. May be NULL.
	 */
	bool (*shared_disk)(const struct resource_config *resource, struct shared_disk *ret);
	/* Optional. Returns a block device that the agent of the resource mounts, or NULL. */
	const char *(*get_mounted_device)(const struct resource_config *resource);

	/*
	 * Returns whether another node can safely take the resource over even if it is still
	 * running on the old node (E5, U10). A NULL callback means false.
	 */
	bool (*is_self_fencing)(const struct resource_config *resource);
	/*
	 * Returns whether the resource reaches neither a client nor a successor while its node has
	 * no lease, so that its group can be parked (L30). A NULL callback means false.
	 */
	bool (*is_contained)(const struct resource_config *resource);
	/*
	 * Returns whether the resource is self-fencing only through a SCSI reservation. The storage
	 * may lose a reservation, so a failed stop cannot be ignored and the node is reset (E13). A
	 * NULL callback means false.
	 */
	bool (*uses_reservation)(const struct resource_config *resource);
	/*
	 * Returns the systemd unit whose cgroup has the resource's processes. NULL for types whose
	 * programs run in a cgroup of holdfastd.
	 */
	const char *(*get_unit)(const struct resource_config *resource);

	/*
	 * Returns whether a clone is promotable (G42). Promotion and demotion call start_stop()
	 * with `role_change` set. A NULL callback means false.
	 */
	bool (*is_promotable)(const struct resource_config *resource);
	/* For a clone: how its replicas are verified (G80). NULL means REPLICATION_NONE. */
	enum clone_replication (*get_replication)(const struct resource_config *resource);

	/*
	 * Returns the settings of a database resource, with all fields except `resource` filled in.
	 * The callback is NULL for other resource types.
	 */
	struct database_config (*database)(const struct resource_config *resource);

	/*
	 * Returns the account that runs the resource's programs, or NULL for root. If this callback
	 * is set, the result of a failed start quotes the program's last line in the journal.
	 */
	const char *(*output_user)(const struct resource_config *resource);
	/* Required with `output_user`: returns the command line of a start or a promotion. */
	char *const *(*start_command)(const struct resource_config *resource, bool promote);

	/* Whether the driver has the callbacks probe() and reconcile() (include/resource.h). */
	bool has_probe, has_reconcile;
	/* With `has_probe`: whether this resource has what a probe needs. NULL means true. */
	bool (*can_probe)(const struct resource_config *resource);
	/*
	 * The driver is not notified when the resource fails, so a monitor polls it. See
	 * resource_get_monitor_ops().
	 */
	bool has_monitor;
};

/*
 * The list of all types. Each NAME has a `resource_NAME` in lib/config/resource, and a
 * `NAME_driver` in lib/resource.
 */
#define RESOURCE_TYPES(X) \
	X(fip)            \
	X(exec)           \
	X(systemd)        \
	X(ocf)            \
	X(disk)           \
	X(volume)         \
	X(connections)    \
	X(postgres)       \
	X(nfs)            \
	X(bind)           \
	X(probe_port)

#define DECLARE_TYPE(name) extern const struct resource_type resource_##name;
RESOURCE_TYPES(DECLARE_TYPE)
#undef DECLARE_TYPE
/* All resource types, in a NULL-terminated array. */
extern const struct resource_type *const resource_types[];

/*
 * Returns whether the resource is a clone without promotion. Its instances keep running unchanged
 * when the group moves between nodes.
 */
static inline bool resource_is_plain_clone(const struct resource_config *resource)
{
	return resource->everywhere && resource->type &&
	       !(resource->type->is_promotable && resource->type->is_promotable(resource));
}

/* Returns whether the resource is a clone that the lease filter contains while promoted (L40). */
static inline bool resource_is_filtered_while_promoted(const struct resource_config *resource)
{
	return resource->everywhere && resource->type && !resource_is_plain_clone(resource) &&
	       resource->type->is_contained && resource->type->is_contained(resource);
}

static inline bool resource_has_probe(const struct resource_config *resource)
{
	return resource->type->has_probe &&
	       (!resource->type->can_probe || resource->type->can_probe(resource));
}

static inline bool resource_is_self_fencing(const struct resource_config *resource)
{
	return resource_is_plain_clone(resource) ||
	       (resource->type && resource->type->is_self_fencing &&
		resource->type->is_self_fencing(resource));
}

static inline bool resource_uses_reservation(const struct resource_config *resource)
{
	return resource->type && resource->type->uses_reservation &&
	       resource->type->uses_reservation(resource);
}

/*
 * Returns whether the resource starts within milliseconds because it runs no external program. The
 * type may be NULL, if the configuration file does not give one.
 */
static inline bool resource_starts_quickly(const struct resource_config *resource)
{
	return resource->fip || resource_is_plain_clone(resource) ||
	       (resource->type && resource->type->starts_quickly);
}

/* clang-format off */
/* Key table entries for start_timeout and stop_timeout. */
#define RESOURCE_TIMEOUT_KEY(word, least, most, standard) \
	{KEY(#word "_timeout", duration), AT(resource_config, word##_timeout_us), .live = true, \
	 .min = least, .max = most, .default_value = standard, \
	 .help = "Time after which a " #word " has failed."}
#define RESOURCE_TIMEOUT_KEYS(least, most, standard) \
	RESOURCE_TIMEOUT_KEY(start, least, most, standard), \
	RESOURCE_TIMEOUT_KEY(stop, least, most, standard)

/* Key table entry for `clone`, for types that can run as clones (G40). */
#define RESOURCE_CLONE_KEY \
	{KEY("clone", bool), .alias = "everywhere", AT(resource_config, everywhere), \
	 .default_value = "false", .help = "Runs the resource on all nodes of the group."}

/* Key table entry for verify_stop, for types whose driver has a footprint(). */
#define RESOURCE_VERIFY_STOP \
	{KEY("verify_stop", bool), AT(resource_config, verify_stop), .live = true, \
	 .default_value = "true", \
	 .help = "Fails a stop that leaves processes, mounts, addresses or guests behind."}

/* Key table entry for isolate_on_quorum_loss, for types that run processes (K18). */
#define RESOURCE_ISOLATE \
	{KEY("isolate_on_quorum_loss", bool), AT(resource_config, isolated), \
	 .default_value = "false", \
	 .help = "Lets the kernel block the service's traffic when its node loses quorum.", \
	 MANUAL("A takeover then waits for no watchdog, except with an arbiter. Shared data " \
		"must be on volumes or reserved disks of the group. The start must leave a " \
		"process running, and the stop must work without a network. A script or agent " \
		"must not use su(1) or start a unit, and a unit must not be socket-activated. " \
		"`/usr/share/doc/holdfast/guarantees.md` lists the ways around the isolation.")}
/* clang-format on */

#endif
