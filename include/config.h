/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_H
#define HF_INCLUDE_CONFIG_H

/*
 * The configuration file (libconfig syntax, see holdfast.conf(5)). The whole file is parsed into a
 * new object, and all errors are collected with their line numbers. Pure functions then derive the
 * remaining values and cross-check them.
 */

#include "include/core.h"
#include "include/varlink.h"
#include "include/net.h"
#include "lib/util/cleanup.h"

#include <stdio.h>
#include <sys/socket.h>

#define CONFIG_PATH "/etc/holdfast/holdfast.conf" /* The default path. */

struct resource_type; /* defined in include/resource_type.h */

/* The sections of the file. */
enum config_section {
	CONFIG_FILE, /* The top level. */
	CONFIG_CLUSTER,
	CONFIG_AGENT,
	CONFIG_WATCHDOG,
	CONFIG_QUORUM_DISK,
	CONFIG_FENCING,
	CONFIG_DEVICE,
	CONFIG_NODE,
	CONFIG_LEVEL, /* A fencing level of a node. */
	CONFIG_GROUP,
	CONFIG_RESOURCE,
	CONFIG_EXCLUSION,
	CONFIG_MONITOR,
	CONFIG_STORAGE,
	CONFIG_LOCAL_SITE,
	/*
	 * The remaining sections are written by the Holdfast daemons, not by the administrator
	 * (lib/config/managed.c).
	 */
	CONFIG_MANAGED,
	CONFIG_VOLUME,
	CONFIG_SITE,
	CONFIG_PAIR,
	CONFIG_ACCOUNT,
	CONFIG_TOKEN,
	CONFIG_SECTION_COUNT_
};

/*
 * The configuration of one resource. Like every object in a list, it starts with its name. Most
 * objects embed the corresponding struct of the core, and config_to_core() fills in the members
 * that do not come from the file. The configuration owns all strings and NULL-terminated string
 * vectors.
 */
struct resource_config {
	struct core_resource_config;
	unsigned int line; /* Line number in the file. */
	const struct resource_type *type;
	uint8_t volume; /* For a volume resource, the index of the volume; otherwise UINT8_MAX. */
	void *priv;	/* Type-specific settings, described by the keys of the resource type. */
	/* After a stop, verify from the kernel's state that the resource has stopped (rule G33). */
	bool verify_stop;
	/*
	 * The resource's network traffic is blocked while its node has no lease. A new lease would
	 * unblock the traffic, so the resource must be stopped first (rule K18).
	 */
	bool isolated;
	/* The isolation only allows parking. It replaces no watchdog, and fails no start (K26). */
	bool best_effort_isolation;
	bool read_only_shares; /* Shared file systems are made read-only for the unit (K24). */
	bool local_data;       /* The administrator accepts that its data stay behind in a move. */
	char **local_directories; /* the same for these paths only; NULL-terminated, or NULL */
	/* Points into `priv` for a floating IP; otherwise NULL. */
	const struct net_fip_config *fip;
#include "include/schema/as_members.h"
#include "include/schema/resource.h"
};

struct group_config {
	struct core_group_config;
	unsigned int line;
#include "include/schema/as_members.h"
#include "include/schema/group.h"
};

enum kernel_support { KERNEL_SUPPORT_AUTO, KERNEL_SUPPORT_OFF };

struct exclusion_config {
#include "include/schema/as_members.h"
#include "include/schema/exclusion.h"
	unsigned int line;
};

enum monitor_type {
	MONITOR_FIP,	 /* the address of a floating IP resource is assigned and its link is up */
	MONITOR_PING,	 /* ICMP echo: one of the addresses answers */
	MONITOR_LINK,	 /* an interface has carrier */
	MONITOR_SCRIPT,	 /* a program exits with status 0 */
	MONITOR_PID,	 /* the process named in a PID file is running */
	MONITOR_PROCESS, /* a minimum number of processes with a given name are running */
	MONITOR_USERSPACE, /* user space makes progress; may feed a watchdog */
	MONITOR_SYSTEMD,   /* a systemd unit is active */
	MONITOR_TCP,	   /* a TCP connection is accepted, and the server answers if asked */
	MONITOR_HTTP,	   /* a web server answers */
	MONITOR_DISK,	   /* a file system has space, a device or file can be read or written */
	MONITOR_UDP,	   /* a UDP server answers */
	MONITOR_TYPE_COUNT_
};

enum disk_method { DISK_SPACE, DISK_READ, DISK_WRITE };

struct monitor_config {
	struct core_monitor_config;
	unsigned int line;
	/* for a fip monitor: the monitored resource; UINT16_MAX for other types */
	uint16_t resource;
#include "include/schema/as_members.h"
#include "include/schema/monitor.h"
#include "include/schema/monitor_types.h"
};

#define FENCE_DEVICES_MAX 32
/* Maximum number of parameters per fence device. The same limit applies to its secrets. */
#define FENCE_PARAMETERS_MAX 32
#define FENCE_PLUG_MAX	     100 /* Maximum length of a plug name in bytes. */

enum fence_cuts { FENCE_CUTS_POWER, FENCE_CUTS_STORAGE };

/* A fence agent with its parameters (docs/design/fencing.md). Strings are allocated. */
struct fence_device_config {
#include "include/schema/as_members.h"
#include "include/schema/fence_device.h"
	unsigned int line;
};

/* One device of a fencing level, written as "device:plug". */
struct fence_device_ref {
	uint8_t device; /* index of the device in fencing.devices */
	char *plug;	/* Overrides the device's `plug` parameter, unless NULL. */
};

struct fence_level_config {
	char name[NAME_SIZE]; /* The level number; "1" is tried first. */
	unsigned int line;
	uint8_t n_devices;
	struct fence_device_ref devices[FENCE_LEVEL_DEVICES_MAX];
};

/* The target of one call of a fence agent: a device and at most one plug. */
struct fence_outlet {
	const struct fence_device_config *device;
	char plug[FENCE_PLUG_MAX + 1]; /* "" if the device's parameters select the target. */
};

/* The value of "auto" for priority_delay and a device's timeout: 20 s and a margin (X43). */
#define CONFIG_FENCE_AUTO_US (30 * USEC_PER_SEC)
/* The defaults of version 0.11.0, which mean "auto" too. */
#define CONFIG_FORMER_PRIORITY_US      (5 * USEC_PER_SEC)
#define CONFIG_FORMER_FENCE_TIMEOUT_US (20 * USEC_PER_SEC)
/* The least time that a power-on gets. Some BMCs refuse it for a minute after a power-off (X40). */
#define CONFIG_FENCE_POWER_ON_US (90 * USEC_PER_SEC)

struct fencing_config {
	uint8_t n_devices;
	struct fence_device_config devices[FENCE_DEVICES_MAX];
	unsigned int line; /* line of the section in the file, or 0 if it is absent */
#include "include/schema/as_members.h"
#include "include/schema/fencing.h"
};

/* The settings of a watchdog. `device` is NULL if there is no watchdog. */
struct watchdog_config {
	char *device;
	uint64_t timeout_us;
	unsigned int line;
};

#define DISK_ID_SIZE 17 /* 16 hexadecimal digits and a NUL */

/* The quorum disk (docs/design/disk.md). `device` is NULL if there is none. */
struct quorum_disk_config {
	unsigned int line;
#include "include/schema/as_members.h"
#include "include/schema/quorum_disk.h"
};

/* ---- replicated volumes (docs/design/volumes.md) ---- */

#define VOLUME_REPLICAS	  2
#define VOLUME_BYTES_UNIT (4U << 20) /* Volume sizes are multiples of this. */
#define VOLUME_BYTES_MAX  (1ULL << 50)
/* Maximum size in bytes of the metadata that a storage client can attach to an object. */
#define NOTES_MAX    1024
#define SITES_MAX    4 /* Maximum number of remote sites. */
#define ACCOUNTS_MAX 64

/* Where each node stores volume replicas. `volume_group` is NULL if volumes are not configured. */
struct storage_config {
	unsigned int line;
#include "include/schema/as_members.h"
#include "include/schema/storage.h"
};

struct volume_config {
	char name[NAME_SIZE];
	unsigned int line;
	uint32_t id;
	uint64_t bytes;
	uint8_t n_nodes, nodes[VOLUME_REPLICAS];
	bool thin;
	/*
	 * The volume is the replication target of a volume at another site, and cannot be used
	 * here.
	 */
	bool target;
	/* Wall-clock times in seconds; 0 if the event has not happened. */
	uint64_t created_s, deleted_s, purged_s, moved_s;
	/*
	 * `notes` is client metadata, and `back` is the snapshot to roll back to. `from` and `to`
	 * are the nodes between which a replica is moving (include/config_replicas.h).
	 */
	char *notes, *back, *from, *to;
};

/*
 * A resource that replicates its own data (docs/design/postgres.md). The core treats it as an
 * additional volume.
 */
struct database_config {
	/* These strings belong to the resource. `config_file` is NULL for the default location. */
	const char *data_directory, *config_file, *user;
	uint16_t resource;
	uint32_t id;	     /* The database's ID, which differs from every volume ID. */
	uint64_t timeout_us; /* How long commits wait for a hung standby. */
	bool strict;	     /* Commits always need a standby. */
};

#define ETCD_MEMBERS_MAX 8
#define ETCD_URL_SIZE	 128

/* How other sites reach this cluster. `address` is NULL if sites are not configured. */
struct local_site_config {
	unsigned int line;
#include "include/schema/as_members.h"
#include "include/schema/site.h"
};

struct site_config {
	/* Name of the remote cluster; "waiting-ID" until the pairing key has been used. */
	char name[NAME_SIZE];
	unsigned int line;
	uint32_t id;
	char *uuid;	    /* Identifies the pair of clusters. */
	char *cluster_uuid; /* NULL until the pairing key has been used. */
	char **addresses;
	uint16_t port;
	char *secret; /* The secret shared with the remote site, encrypted with the cluster key. */
	bool key_here;
	uint64_t key_until_s; /* When the pairing key expires; 0 once it has been used. */
	char *notes;
};

enum pair_mode { PAIR_SYNC, PAIR_ASYNC, PAIR_SNAPSHOTS_ONLY };

struct pair_config {
	char name[NAME_SIZE]; /* Name of the local volume. */
	unsigned int line;
	char site[NAME_SIZE]; /* "" until the pairing key has been used. */
	char *uuid, *remote_name;
	uint32_t remote_id;
	uint8_t mode; /* enum pair_mode */
	bool wait_when_cut;
	/*
	 * The version of `mode` and `wait_when_cut`, incremented with each change at either site.
	 * If the sites disagree, the higher version wins.
	 */
	uint64_t changes;
	bool paused;
	uint64_t term; /* Increases each time the source site changes. */
	bool source;   /* this site is the source */
	bool over;     /* The source's data may overwrite the data of the other site. */
	/*
	 * This site became the replication source without the consent of the other site, which may
	 * still consider itself the source (Y7).
	 */
	bool taken;
	/* After a split brain, this site gives up its data in favour of the other site's. */
	bool resigns;
	char *refresh; /* In SnapshotsOnly mode: the snapshot that is being transferred, or NULL. */
	/* In SnapshotsOnly mode: the last snapshot that was transferred to the other site. */
	char *kept;
	/* Deadline of a switchover to the other site (rule Y6); 0 if none is in progress. */
	uint64_t until_s;
	/* Switch over even if the source site is lost before it has handed over (Y7). */
	bool accept_loss;
	uint64_t since_s;
	char *notes;
};

#define ACCOUNT_SIZE 65 /* Size of an account name, including the NUL. */

struct account_config {
	char name[ACCOUNT_SIZE];
	unsigned int line;
	uint32_t id;
};

#define TOKENS_MAX 64

/* What the holder of an API token may do. Each role includes the previous ones. */
enum token_role { TOKEN_VIEW, TOKEN_OPERATE, TOKEN_CONFIGURE };

/* An API token (docs/design/delegation.md). */
struct token_config {
	char name[NAME_SIZE];
	unsigned int line;
	uint8_t role;		       /* enum token_role */
	char *hash;		       /* the SHA-256 of the token, in hexadecimal */
	uint64_t created_s, expires_s; /* seconds since 1970 */
};

struct managed_config {
	char *uuid; /* Identifies this cluster; NULL if no daemon has written this section yet. */
	uint32_t last_id; /* The highest ID ever assigned to a volume, site or account. */
	unsigned int line;
};

#define CONFIG_WITNESS_PORT	 7414
#define CONFIG_WITNESS_KEY_BYTES 32

/* What root has declared a node to be. A virtual machine can be paused with its watchdog (E38). */
enum machine_kind { MACHINE_DETECTED, MACHINE_PHYSICAL, MACHINE_VIRTUAL };

struct node_config {
#include "include/schema/as_members.h"
#include "include/schema/node.h"
	unsigned int line;
	/* The witness has `witness_key` instead of the cluster key (docs/design/witness.md). */
	bool keyless;
	uint8_t n_links;
	struct sockaddr_storage link[LINKS_MAX];
	uint8_t n_fence_levels;
	struct fence_level_config fence[FENCE_LEVELS_MAX];
};

/* Values that the file does not set are zero until config_derive_timing() fills them in. */
struct timing_config {
	struct core_timing;
	/* The failure detection time, from which all other timing defaults are derived. */
	uint64_t detection_us;
};

#define CONFIG_CLUSTER_KEYS_MAX 32
#define CONFIG_ARBITERS_MAX	4

struct config {
	struct timing_config timing;
	uint8_t n_nodes, n_links;
	uint16_t n_groups, n_resources;
	struct node_config nodes[NODES_MAX];
	struct group_config groups[GROUPS_MAX];
	/* Sorted by group, with dependencies first. */
	struct resource_config resources[RESOURCES_MAX];
	uint16_t n_monitors;
	struct monitor_config monitors[MONITORS_MAX];
	uint8_t n_exclusions;
	struct exclusion_config exclusions[EXCLUSIONS_MAX];
	struct fencing_config fencing;
	/* The section agent.watchdog, and the keys of the cluster section that all nodes share. */
	struct watchdog_config agent_watchdog, cluster_watchdog;
	/* The watchdog that results from both. It borrows its `device` from one of them. */
	struct watchdog_config watchdog;
	struct quorum_disk_config quorum_disk;
	struct storage_config storage;
	struct local_site_config site;
	struct managed_config managed;
	uint8_t n_volumes, n_databases, n_promotable, n_sites, n_pairs, n_accounts, n_tokens;
	struct volume_config volumes[VOLUMES_MAX];
	/* Volumes, databases and promotable clones together are limited to VOLUMES_MAX. */
	struct database_config databases[VOLUMES_MAX];
	uint16_t promotable[VOLUMES_MAX]; /* the resources that are promotable OCF clones */
	struct site_config sites[SITES_MAX];
	struct pair_config pairs[VOLUMES_MAX];
	struct account_config accounts[ACCOUNTS_MAX];
	struct token_config tokens[TOKENS_MAX];
	struct {
		char **mail, **snmp, *community; /* each may be NULL */
	} alerts;
	/* The name of the system group that is granted each permission level. */
	char *access_group[VARLINK_ACCESS_COUNT_];
	/*
	 * Set by config_load(). `hash` covers all shared settings, `safety_hash` the nodes, votes
	 * and takeover settings, and `objects_hash` the lists of groups, resources and monitors.
	 */
	uint64_t hash, safety_hash, objects_hash;
	/* Line of each key of `cluster`, in the order of the key table; 0: not set. */
	unsigned int key_line[CONFIG_CLUSTER_KEYS_MAX];
#include "include/schema/as_members.h"
#include "include/schema/cluster.h"
};

/*
 * Returns the volume index that the core uses for a database. The core numbers databases after the
 * volumes.
 */
static inline uint8_t config_database_volume_index(const struct config *config,
						   const struct database_config *database)
{
	return (uint8_t)(config->n_volumes + (database - config->databases));
}

static inline uint8_t config_count_core_volumes(const struct config *config)
{
	return (uint8_t)(config->n_volumes + config->n_databases + config->n_promotable);
}

/*
 * Returns the resource of a database or promotable clone, given its volume index in the core. The
 * core numbers promotable clones after the databases.
 */
static inline uint16_t config_replicated_resource(const struct config *config, uint8_t volume)
{
	unsigned int i = (unsigned int)volume - config->n_volumes;

	return i < config->n_databases ? config->databases[i].resource
				       : config->promotable[i - config->n_databases];
}

/* Returns the core's volume index for a database or promotable clone, or -1 for other resources. */
static inline int config_resource_volume_index(const struct config *config, uint16_t resource)
{
	for (uint8_t v = config->n_volumes; v < config_count_core_volumes(config); v++)
		if (config_replicated_resource(config, v) == resource)
			return v;
	return -1;
}

/* The problems that a program treats specially. */
enum config_problem_code {
	CONFIG_PROBLEM_OTHER,
	CONFIG_PROBLEM_REVERTS,	     /* The text reverts a part of the previous change. */
	CONFIG_PROBLEM_MANUAL_EDITS, /* The text would overwrite a file that was edited by hand. */
	CONFIG_PROBLEM_UNUSABLE_ADDRESS,
	CONFIG_PROBLEM_MISSING_SECRET,
	CONFIG_PROBLEM_CODE_COUNT_
};
/* As in the Varlink type ConfigProblem. The first one is NULL. */
extern const char *const config_problem_code_names[CONFIG_PROBLEM_CODE_COUNT_];

struct config_problem {
	uint8_t code;	   /* enum config_problem_code */
	bool warning;	   /* A warning does not make the configuration invalid. */
	unsigned int line; /* line number, or 0 if the problem concerns the whole file */
	char text[480];	   /* The problem, with its key and value, and how to fix it. */
	/* If not 0, the text from this offset on may quote a secret, and is not logged (BK11). */
	size_t quotation;
};

#define CONFIG_PROBLEMS_MAX 64
struct config_report {
	size_t n;
	size_t errors;
	bool truncated; /* More problems were found than fit. */
	struct config_problem problem[CONFIG_PROBLEMS_MAX];
};

void config_report_add(struct config_report *report, bool warning, unsigned int line,
		       const char *format, ...) __attribute__((format(printf, 4, 5)));
#define config_report_error(report, line, ...)	 config_report_add(report, false, line, __VA_ARGS__)
#define config_report_warning(report, line, ...) config_report_add(report, true, line, __VA_ARGS__)
/*
 * Reports a problem with a configuration object, such as a node or a group, and adds the object's
 * name and line number.
 */
#define config_error(report, section, object, format, ...)                                  \
	config_report_error(report, config_get_line(section, object), "%s \"%s\": " format, \
			    config_section_to_string(section), (const char *)(object),      \
			    ##__VA_ARGS__)
#define config_warning(report, section, object, format, ...)                                  \
	config_report_warning(report, config_get_line(section, object), "%s \"%s\": " format, \
			      config_section_to_string(section), (const char *)(object),      \
			      ##__VA_ARGS__)
/* Gives the problem that was just added its code. */
void config_report_set_code(struct config_report *report, enum config_problem_code code);
/* Sorts the problems by line number. The sort is stable. */
void config_report_sort(struct config_report *report);
/* Prints "name:line: error: text" for each problem, and a note if the report was truncated. */
void config_report_write(const struct config_report *report, const char *name, FILE *out);

/* ---- load and check ---- */

#define CONFIG_FILE_MAX (1024 * 1024)

/*
 * Reads and validates a file, and always fills in `report`. Returns 0 and *ret, which the caller
 * frees with config_free(). Returns -EINVAL if the report contains errors, or -errno if the file
 * cannot be read.
 */
_must_check_ int config_load(const char *path, struct config **ret, struct config_report *report);
/*
 * Like config_load(), for a file named on a command line. The file may be a pipe or FIFO, and host
 * names in it are replaced with their addresses. On success, *ret_text is the resulting text; the
 * caller frees it.
 */
_must_check_ int config_load_with_text(const char *path, struct config **ret,
				       struct config_report *report, char **ret_text);
/* Like config_load(), but from memory. `name` is used in messages. */
_must_check_ int config_load_text(const char *name, const char *text, struct config **ret,
				  struct config_report *report);
struct config *config_free(struct config *config);
/*
 * Replaces the configuration file atomically, and keeps the old one as PATH.previous. The mode is
 * kept, except that other users lose their access if `text` has a witness key. Returns 0 or -errno.
 */
_must_check_ int config_replace_file(const char *path, const char *text);

/*
 * Runs all checks that involve more than one value, such as lease enforcement, quorum and timing
 * (protocol.md). It does no I/O and only adds to `report`.
 */
void config_validate(const struct config *config, struct config_report *report);
/*
 * Checks the configuration against this machine. Problems are reported as warnings, because they
 * may not exist on other nodes or may be fixed before the resource starts. `mode` is the file mode
 * of the configuration file. The function accesses files, so it may block.
 */
void config_check_local_machine(const struct config *config, mode_t mode,
				struct config_report *report);
/*
 * Warns if the quorum disk does not exist. The daemon does not need this check, because it reports
 * the state of the disk anyway.
 */
void config_check_quorum_device(const struct config *config, struct config_report *report);
/*
 * Checks that this node's watchdog is fast enough for the timing in `config` (W3). Watchdog
 * settings are node-local, so they are read from this node's own configuration, `local`.
 */
void config_check_local_watchdog(const struct config *config, const struct config *local,
				 struct config_report *report);

/* ---- queries, without side effects or I/O ---- */

/*
 * Returns true if this group fails over on lease expiry, but nothing would stop the group on the
 * old node if the daemon there hung. Such a group is valid only with accept_split_brain_risk, and
 * even then causes a warning.
 */
bool config_is_group_unenforced(const struct config *config, uint16_t group);
/*
 * Returns true if this group needs the node's watchdog to guarantee that the group stops when the
 * lease expires (rule W3).
 */
bool config_group_needs_watchdog(const struct config *config, uint16_t group);
/* Returns whether the resource is a service whose writes to local files are reported (G16d). */
bool config_is_observed(const struct config *config, uint16_t resource);
/* How long both halves of an even split wait for each other before they fence (rule X10). */
#define CONFIG_FENCE_GRACE_US (3 * USEC_PER_SEC)
#define CONFIG_OBSTACLE_SIZE  128
/*
 * Returns why this group is stopped and not parked when its node's lease ends, even with
 * park_timeout. The result is static or points to `text`. Returns NULL if the group can be parked
 * (rule L30).
 */
const char *config_find_parking_obstacle(const struct config *config, uint16_t group,
					 char text[static CONFIG_OBSTACLE_SIZE]);
/* Returns false for a single node and a fenced pair, whose running nodes always keep quorum. */
bool config_can_lose_quorum(const struct config *config);
bool config_can_park_group(const struct config *config, uint16_t group);
/* Whether the group can be parked and has a park_timeout. */
bool config_parks_group(const struct config *config, uint16_t group);
/* Whether this clone's promoted instance gets the lease filter, so that it can be parked (L40). */
bool config_filters_primary(const struct config *config, const struct resource_config *resource);
/* Returns a static text that says why failover_delay has no effect, or NULL (rule L34). */
const char *config_find_delay_obstacle(const struct config *config, uint16_t group);
/* Returns true if the volume is replicated to or from another site. */
bool config_is_volume_paired(const struct config *config, uint8_t volume);
bool config_group_has_volume(const struct config *config, uint16_t group);
/*
 * Returns true if takeovers rely on leases, but that of this group waits for fencing: neither
 * isolation nor a watchdog stops the group, or one of its nodes is declared virtual (rule Q8).
 */
bool config_group_needs_fencing(const struct config *config, uint16_t group);
bool config_has_group_needing_fencing(const struct config *config);
/* Returns true if each takeover of the group waits for fencing, by Q8 or by the takeover mode. */
bool config_fences_for_group(const struct config *config, uint16_t group);
/* Returns false if fencing breaks ties, or a node is declared virtual. */
bool config_could_take_over_by_lease(const struct config *config);
/*
 * Returns true if the resource is a shared disk to which a paused owner could write after a
 * takeover, because it has neither a reservation nor fencing (rule E38).
 */
bool config_is_disk_exposed(const struct config *config, const struct resource_config *resource);
/*
 * Returns true if the group has a volume, and may start on another node while its stop hangs on a
 * node without a lease (rule U15c).
 */
bool config_lease_suffices(const struct config *config, uint16_t group);
/* Returns true if version 0.10.0 would park the group, which the objects hash then shows (L35). */
bool config_is_parking_hashed(const struct config *config, uint16_t group);
/*
 * Returns true if the group has services that only a node with a watchdog may run. The result is
 * the same on all nodes, including a witness without a watchdog.
 */
bool config_group_has_watched_services(const struct config *config, uint16_t group);
/*
 * Returns true if the group relies on the BPF filter to block its floating IPs when the lease
 * expires. Without BPF, the daemon has to remove the addresses, which it cannot do if it hangs.
 */
bool config_group_needs_bpf(const struct config *config, uint16_t group);
/*
 * Returns the group that the monitor watches. If the monitor watches no group or resource, returns
 * the group that its recovery acts on. Returns UINT16_MAX if there is neither.
 */
uint16_t config_get_monitor_group(const struct config *config,
				  const struct monitor_config *monitor);
/* Returns the unit of the systemd resource that the monitor watches, or NULL. It is borrowed. */
const char *config_get_monitored_unit(const struct config *config,
				      const struct monitor_config *monitor);
/*
 * Returns a bit mask of the node's fencing levels that only cut off storage. After such a level has
 * succeeded, a takeover must still wait for the node's lease to expire (rule X13).
 */
uint8_t config_storage_fence_levels(const struct config *config, uint8_t node);
/*
 * config_relies_on_leases() returns whether a failover may rely on the expiry of a lease.
 * config_waits_for_watchdogs() returns whether such a failover also allows time for a watchdog
 * reset (W3, K18).
 */
bool config_relies_on_leases(const struct config *config);
bool config_waits_for_watchdogs(const struct config *config);
/*
 * Returns true if a partition with exactly half of the votes may continue after fencing the other
 * half (rule X8).
 */
bool config_fencing_breaks_tie(const struct config *config);
/* Returns true if one of two nodes may continue on its own while an arbiter answers (rule A1). */
bool config_has_arbiter(const struct config *config);
/* Returns true if only an administrator can replace the owner of two nodes (rule V18). */
bool config_is_manual_mode(const struct config *config);
/*
 * Returns true if the nodes ping the arbiter and compare the results, whether or not the arbiter is
 * a tie-breaker (A23).
 */
bool config_pings_arbiter(const struct config *config);
/* Returns true if a quorum disk breaks the tie in an even split (docs/design/disk.md, B10). */
bool config_has_quorum_disk(const struct config *config);
/*
 * Returns true if this node's watchdog stops its services before another node may take over on
 * lease expiry (rule W3).
 */
bool config_watchdog_enforces(const struct config *config);
/*
 * Returns true if the failover of some group relies on the watchdog of its previous node. All nodes
 * must then agree on lease_margin.
 */
bool config_relies_on_watchdogs(const struct config *config);
/*
 * Returns whether the two configurations differ in what a takeover waits for: in the mode (J9), or
 * in a margin that covers watchdogs (J11).
 */
bool config_changes_takeover(const struct config *from, const struct config *to);
/* Returns the device that this node opens, or NULL. A witness ignores the cluster's watchdog. */
const char *config_get_watchdog_device(const struct config *config, uint8_t node);
/*
 * Returns whether the group would need neither a watchdog nor fencing if all its services had
 * isolate_on_quorum_loss (rule K18).
 */
bool config_could_isolate_group(const struct config *config, uint16_t group);
/*
 * Returns the time limit for one attempt of a fencing level, or 0 if the level does not exist.
 * Devices run in parallel, and the plugs of one device in sequence.
 */
uint64_t config_fence_level_timeout_us(const struct config *config, uint8_t node, uint8_t level);
/*
 * Returns whether `target`, which takes `off_s` seconds to power off, would live long enough to
 * fence the other half of an even split (rule X10). If so, writes a message with advice to `ret`.
 */
bool config_explain_fence_race(const struct config *config, uint8_t target, unsigned int off_s,
			       char *ret, size_t size);
/* Returns the priority_delay for devices that need `off_s` seconds, or 0 if it has no effect. */
unsigned int config_advise_priority_delay_s(const struct config *config, unsigned int off_s);
/*
 * Lists the outlets of a fencing level. A list of plugs ("pdu:1,2", or the same in the parameter
 * `plug`) yields one outlet per plug, because many fence agents act on only one entry of a list.
 * Returns the number of outlets, or 0 if they do not fit, which validation rejects. The entries of
 * `ret` point into `config`.
 */
uint8_t config_list_fence_outlets(const struct config *config,
				  const struct fence_level_config *level,
				  struct fence_outlet ret[FENCE_LEVEL_DEVICES_MAX]);
/*
 * Returns the value of a fence device's parameter, or NULL if the parameter is not set. The
 * device's secrets are not searched. `device` owns the string.
 */
const char *config_get_fence_parameter(const struct fence_device_config *device, const char *name);
/* Whether the file name of the device's agent is `agent`. */
bool config_fence_agent_is(const struct fence_device_config *device, const char *agent);

const char *config_monitor_type_to_string(enum monitor_type type);

/* Builds the configuration for core_new(). */
void config_to_core(const struct config *config, uint8_t self, struct core_config *ret);

/* ---- expected failover times, measured from the moment a node is cut off ---- */

struct config_span {
	uint64_t best_us, typical_us, worst_us;
};

struct config_failover_times {
	struct config_span detection; /* The node is declared unreachable. */
	struct config_span view;      /* The view without the node is installed. */
	struct config_span lease;     /* The node's lease has certainly expired. */
	/* With takeover = "fence": the first fencing level has confirmed the node off. */
	struct config_span fenced;
	/* With takeover = "fence": the last fencing level has confirmed the node off. */
	struct config_span last_level;
	struct config_span takeover; /* The node's groups are started elsewhere. */
	/*
	 * How long a node that boots without its peers waits before it starts groups. Applies only
	 * to clusters with an arbiter or a quorum disk.
	 */
	uint64_t solo_start_us;
	/* Additional delay if the lost node held the lock on the quorum disk. */
	uint64_t disk_lock_wait_us;
};
void config_compute_failover_times(const struct config *config, struct config_failover_times *ret);
/* Returns the time from the failure of the group's node to its start elsewhere (rule L34). */
struct config_span config_group_takeover_time(const struct config *config, uint16_t group,
					      const struct config_failover_times *times);
/*
 * Returns the maximum start time of a group: the timeouts and retries along its longest dependency
 * chain. Sets *ret_programs if the start runs any program.
 */
uint64_t config_group_max_start_us(const struct config *config, uint16_t group, bool *ret_programs);
/* Formats all failover times as a report. The caller frees the result; NULL if out of memory. */
char *config_format_failover_times(const struct config *config);

/* ---- two sites, one active (docs/design/sites.md) ---- */

/* Returns the paired site, or NULL if there is none. */
const struct site_config *config_get_paired_site(const struct config *config);
/* Returns true if the group must stop when the site lease expires. */
bool config_group_needs_site_lease(const struct config *config, uint16_t group);
/* Returns the time from etcd's last reply to the active site until the other site may take over. */
uint64_t config_site_takeover_wait_us(const struct config *config);

/* ---- volumes ---- */

/* Returns the volume that a resource represents or mounts, or NULL. */
const struct volume_config *config_get_resource_volume(const struct config *config,
						       uint16_t resource);
/* Returns the resource that represents a volume, or UINT16_MAX if the volume is deleted. */
uint16_t config_get_volume_resource(const struct config *config, uint8_t volume);
/* Returns the index of the volume with this ID, or -ENOENT. */
_must_check_ int config_find_volume_by_id(const struct config *config, uint32_t id);
/*
 * Returns the site replication settings of a volume. Returns NULL if there are none, or if the
 * pairing key has not been used yet.
 */
const struct pair_config *config_get_volume_pair(const struct config *config, uint8_t volume);
/*
 * Lists the links (counted from 0) that a volume can use for replication, best first, and returns
 * their number.
 */
uint8_t config_rank_replica_links(const struct config *config, const struct volume_config *volume,
				  uint8_t ret[static LINKS_MAX]);
/* Returns the index of the volume with this name or ID, or -ENOENT. */
_must_check_ int config_find_volume(const struct config *config, const char *name);
/* Returns true if the group was created implicitly for a volume and does not appear in the file. */
bool config_group_is_implicit(const struct group_config *group);

/*
 * The managed part of the file consists of CONFIG_MANAGED and the later sections. The Holdfast
 * daemons write this part, and it is identical on all nodes. Each node appends the managed part to
 * the local file, so that the administrator's comments in that file are preserved.
 */

/* Prints the managed part. The caller frees the result; NULL if out of memory. */
char *config_print_managed(const struct config *config);
/*
 * Returns `text` with its managed part replaced by the managed part of `from`, if there is any.
 * What the user has written after its beginning moves before it. The caller frees the result, or
 * gets NULL.
 */
char *config_replace_managed_part(const char *text, const char *from);
/*
 * Like config_print(), but omits the implicit groups of volumes. The caller frees the result; NULL
 * if out of memory.
 */
char *config_print_file(const struct config *config);

/* ---- objects of the file ---- */

/* Returns the name of a section for messages, such as "node". */
const char *config_section_to_string(enum config_section section);
/* Returns the line at which an object starts, or 0 if it is unknown. */
unsigned int config_get_line(enum config_section section, const void *object);
/*
 * Returns object `i` of a section, or NULL if `i` is out of range. For a section that occurs only
 * once, object 0 is the configuration itself. `parent` is the node for CONFIG_LEVEL, and otherwise
 * the configuration.
 */
void *config_get_object(const void *parent, enum config_section section, size_t i);
/* Index of the object with this name, or -ENOENT. */
_must_check_ int config_find_object(const struct config *config, enum config_section section,
				    const char *name);
/* These return the index of the named object, or -ENOENT. Removed nodes are not found. */
#define config_find_node(config, name)	   config_find_object(config, CONFIG_NODE, name)
#define config_find_group(config, name)	   config_find_object(config, CONFIG_GROUP, name)
#define config_find_resource(config, name) config_find_object(config, CONFIG_RESOURCE, name)
#define config_find_monitor(config, name)  config_find_object(config, CONFIG_MONITOR, name)
/* Returns whether a floating IP of the configuration has the address of `fip`. */
bool config_has_address(const struct config *config, const struct net_fip_config *fip);
/* Returns the index of a node, even if it was removed, or -ENOENT. */
_must_check_ int config_find_node_slot(const struct config *config, const char *name);
/*
 * Returns the index of this machine among the configured nodes, or a negative number. The host name
 * is tried first. If no node has that name, the local addresses are compared with the nodes' link
 * addresses.
 */
int config_find_local_node(const struct config *config);
/* If this machine is a node, warns about each configured network interface that it lacks. */
void config_check_interfaces(const struct config *config, struct config_report *report);
/* Returns the i-th node that has not been removed, or NULL if `i` is out of range. */
const struct node_config *config_get_present_node(const struct config *config, size_t i);
/* Returns the number of nodes, excluding removed ones. */
uint8_t config_count_nodes(const struct config *config);
/* Returns whether the node is a witness that lacks the cluster key (docs/design/witness.md). */
bool config_is_keyless(const struct config *config, uint8_t node);
node_mask config_get_keyless_nodes(const struct config *config);
/*
 * Returns whether the node runs holdfastd, which excludes removed nodes and keyless witnesses. Only
 * such a node has the configuration, takes commands and answers on the channel.
 */
bool config_runs_daemon(const struct config *config, uint8_t node);
node_mask config_get_daemon_nodes(const struct config *config);
/* Returns the name of a node, or NULL if there is no such node. */
const char *config_node_name(const struct config *config, uint8_t node);
/*
 * Returns the callback that event_format_message() uses to look up object names. The result is
 * valid for the lifetime of `config`.
 */
struct event_names config_event_names(const struct config *config);

/* ---- editing the text of a file, preserving everything else ---- */

/*
 * Returns `text` with the name and link addresses of `to` in place of those of `from`, also in the
 * lists that refer to the node. The caller frees the result; NULL if the node is not found or
 * memory runs out.
 */
char *config_text_replace_node(const char *text, const struct node_config *from,
			       const struct node_config *to);

/* ---- printing, in the file's own syntax ---- */

struct config_printer {
	const struct config *config;
	bool hide_secrets;  /* Print REDACTED for values that may contain a secret. */
	bool shared_only;   /* Omit node-local settings. */
	bool omit_implicit; /* Omit groups that do not appear in the file. */
	bool managed_only;  /* Print only the managed part. */
	bool omit_defaults; /* Omit keys that have their default value. */
	FILE *out; /* Internal to config_print_with_options(): a stream that writes to `text`. */
	char *text;
};
/*
 * Prints the keys of one object, one per line, or the whole configuration for CONFIG_FILE. The
 * caller frees the result; NULL if out of memory.
 */
char *config_print_with_options(struct config_printer *printer, enum config_section section,
				const void *object);
/*
 * Prints the resolved configuration in a form that parses back to the same values. The caller frees
 * the result; NULL if out of memory.
 */
char *config_print(const struct config *config);

/* ---- comparing two configurations ---- */

/* Maximum number of differences to print. Further ones are only counted. */
#define CONFIG_DIFFERENCES_MAX 1000

/*
 * Describes the differences, one per line: "group web: failback: manual -> auto", "resource db
 * added: ...". Node-local settings are ignored. The caller frees the result, which is "" if there
 * is no difference, and NULL if out of memory.
 */
char *config_format_differences(const struct config *from, const struct config *to);
/* Likewise, but hides the values that a viewer may not see. */
char *config_format_public_differences(const struct config *from, const struct config *to);
/* How the configuration `to` affects a resource of `from`. */
enum config_resource_change {
	CONFIG_RESOURCE_CHANGED,
	CONFIG_RESOURCE_REMOVED,
	CONFIG_RESOURCE_UNCHANGED
};
enum config_resource_change config_classify_change(const struct config *from,
						   const struct config *to, uint16_t resource);
/*
 * Sets bit g if group g of `from` has a resource that `to` removes or changes. Such a group must be
 * offline when `to` is applied (docs/design/operations.md, C4).
 */
void config_find_affected_groups(const struct config *from, const struct config *to,
				 uint8_t ret[GROUPS_MAX / 8]);
/*
 * Returns whether the resource is a floating IP that `to` removes from a group that remains. It is
 * stopped alone, and does not make its group affected.
 */
bool config_removes_single_fip(const struct config *from, const struct config *to,
			       uint16_t resource);
/*
 * Returns a mask of the links of `from` on which the nodes `a` and `b` still reach each other when
 * one of them uses `to` (C10). Both configurations must have both node numbers.
 */
uint8_t config_find_kept_links(const struct config *from, const struct config *to, uint8_t a,
			       uint8_t b);
/* Returns the nodes that `to` gives a new name, or takes a link address from (J10). */
node_mask config_find_replaced_nodes(const struct config *from, const struct config *to);
/*
 * Lists the changes that a running process cannot apply, one per line, or "" if there are none. If
 * `hot_restart` is set, changes of nodes, votes and links are not listed, because a hot restart can
 * apply them (docs/design/protocol.md, J1). The caller frees the result; NULL if out of memory.
 */
char *config_list_restart_reasons(const struct config *from, const struct config *to,
				  bool hot_restart);
/*
 * Copies the node-local settings, which the hash excludes, from `local`. Returns 1 if any changed,
 * 0 if none did, or -ENOMEM.
 */
_must_check_ int config_keep_local_settings(struct config *config, const struct config *local);

/* Formats the address of a node on a link, or "" if it has none. Returns `out`. */
const char *config_format_link(const struct sockaddr_storage *link, char out[INET6_ADDRSTRLEN]);

#endif
