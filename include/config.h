/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_H
#define HF_INCLUDE_CONFIG_H

/*
 * The configuration file (libconfig syntax, holdfast.conf(5)): parsed whole into a fresh object,
 * every error collected with file and line, then derived and cross-checked by pure functions.
 */

#include "include/core.h"
#include "include/ctl.h"
#include "include/net.h"
#include "util/cleanup.h"

#include <stdio.h>
#include <sys/socket.h>

#define CONFIG_PATH "/etc/holdfast/holdfast.conf" /* where nothing else is said */

struct resource_type; /* include/resource.h */

/* The parts of the file. */
enum config_section {
	CONFIG_FILE, /* what stands at its top level */
	CONFIG_CLUSTER,
	CONFIG_AGENT,
	CONFIG_WATCHDOG,
	CONFIG_QUORUM_DISK,
	CONFIG_FENCING,
	CONFIG_DEVICE,
	CONFIG_NODE,
	CONFIG_LEVEL, /* of fencing, in a node */
	CONFIG_GROUP,
	CONFIG_RESOURCE,
	CONFIG_EXCLUSION,
	CONFIG_MONITOR,
	CONFIG_STORAGE,
	CONFIG_LOCAL_SITE,
	/* what follows is written by agents, not by people (config/managed.c) */
	CONFIG_MANAGED,
	CONFIG_VOLUME,
	CONFIG_SITE,
	CONFIG_PAIR,
	CONFIG_ACCOUNT,
	CONFIG_SECTION_COUNT_
};

/* Every object of a list begins with its name, and most with all that the core is told of them;
 * what no key sets there is for config_to_core(). Strings and argument vectors are allocated, the
 * latter ended by a NULL. */
struct resource_config {
	struct core_resource_config;
	unsigned int line; /* where it stands in the file */
	char comment[128];
	const struct resource_type *type;
	uint8_t volume;	  /* index of the volume that the resource is; UINT8_MAX: it is none */
	void *priv;	  /* what only its type knows, by that type's keys */
	bool verify_stop; /* a stop counts only if the kernel confirms it (rule G33) */
	/* Within `own`: it is a floating IP; NULL: it is none. */
	const struct net_fip_config *fip;
};

struct group_config {
	struct core_group_config;
	unsigned int line;
	char comment[128];
	bool accept_split_brain_risk; /* the risk is accepted by name */
	char **notify;		      /* told when its role here changes; NULL: nobody is */
	uint64_t notify_timeout_us;
};

enum kernel_support { KERNEL_SUPPORT_AUTO, KERNEL_SUPPORT_OFF };

struct exclusion_config {
	char name[NAME_SIZE];
	unsigned int line;
	bool absolute;
	uint8_t groups[GROUPS_MAX / 8]; /* bit i: group i */
};

enum monitor_type {
	MONITOR_FIP,	   /* the address of a fip resource is there, and its link is up */
	MONITOR_PING,	   /* ICMP echo: one of the addresses answers */
	MONITOR_LINK,	   /* an interface has carrier */
	MONITOR_SCRIPT,	   /* a program ends with exit code 0 */
	MONITOR_PID,	   /* the process of a pid file lives */
	MONITOR_PROCESS,   /* so many processes of a name live */
	MONITOR_USERSPACE, /* user space makes progress; may feed a watchdog */
	MONITOR_SYSTEMD,   /* a unit is active */
	MONITOR_TCP,	   /* a TCP connection is accepted */
	MONITOR_HTTP,	   /* a web server answers */
	MONITOR_DISK,	   /* a file system has space, a device or file can be read or written */
	MONITOR_TYPE_COUNT_
};

enum disk_method { DISK_SPACE, DISK_READ, DISK_WRITE };

struct monitor_config {
	struct core_monitor_config;
	unsigned int line;
	char comment[128];
	enum monitor_type type;
	uint64_t interval_us, timeout_us, first_wait_us;
	uint8_t retries;	 /* failed checks in a row before it is an error: retries + 1 */
	uint8_t rise;		 /* good checks in a row that end an error */
	bool retry_on_timeout;	 /* else a check that timed out is an error at once */
	bool recover_on_timeout; /* else a timeout is only reported */
	uint8_t timing; /* 0: it checks always; 1: while its active group or resource is online */
	char **before_restart, **before_failover, **before_final; /* programs; NULL: none */
	uint16_t resource;					  /* fip: which; UINT16_MAX else */
	bool check_link;					  /* fip */
	char **addresses;					  /* ping; any of them */
	char *interface;					  /* link */
	char **command;						  /* script */
	char *user;						  /* script */
	char *pid_file;						  /* pid */
	char *process;	      /* process: name of the program, or its whole path */
	uint32_t minimum;     /* process */
	char *watchdog;	      /* userspace: device to feed; NULL: none */
	char *unit;	      /* systemd */
	char *address;	      /* tcp: numeric */
	uint16_t port;	      /* tcp */
	char *url;	      /* http: http://numeric-address[:port]/path */
	uint16_t http_status; /* http: expected; 0: any below 400 */
	char *path;	      /* disk: mount point, file or block device */
	enum disk_method method;
	uint8_t limit_percent; /* disk: used space that is an error */
};

#define FENCE_DEVICES_MAX    32
#define FENCE_PARAMETERS_MAX 32	 /* of a device, and as many secrets */
#define FENCE_PLUG_MAX	     100 /* bytes */

enum fence_cuts { FENCE_CUTS_POWER, FENCE_CUTS_STORAGE };

/* A fence agent with its parameters (docs/fencing.md). Strings are allocated. */
struct fence_device_config {
	char name[NAME_SIZE];
	unsigned int line;
	char comment[128];
	char *agent;	     /* a name in /usr/sbin or /usr/libexec/holdfast, or a path */
	uint8_t cuts;	     /* enum fence_cuts */
	bool check_identity; /* compare the identity that it reports with the node's (rule X18) */
	uint64_t timeout_us; /* of one try of what is ordered, with the reading of its state */
	char **parameters;   /* "name=value", NULL-terminated; NULL: none */
	char **secrets;	     /* "name=file": what stands in the file's first line */
};

/* One device of a level, as "device:plug". */
struct fence_device_ref {
	uint8_t device; /* index in fencing.devices */
	char *plug;	/* parameter `plug`, before that of the device; NULL: none */
};

struct fence_level_config {
	char name[NAME_SIZE]; /* its number: "1" is tried first */
	unsigned int line;
	uint8_t n_devices;
	struct fence_device_ref devices[FENCE_LEVEL_DEVICES_MAX];
};

/* What one call of a fence agent acts on: a device and at most one plug. */
struct fence_outlet {
	const struct fence_device_config *device;
	char plug[FENCE_PLUG_MAX + 1]; /* "": the parameters of the device select it */
};

struct fencing_config {
	uint8_t off; /* action: 0 reboot, switch on again what is confirmed off; 1 off */
	uint8_t retries;
	uint64_t retry_wait_us, priority_us, check_interval_us;
	uint8_t n_devices;
	struct fence_device_config devices[FENCE_DEVICES_MAX];
	unsigned int line; /* 0: the file has no such section */
};

/* agent.watchdog; no device: none. */
struct watchdog_config {
	char *device;
	uint64_t timeout_us;
	unsigned int line;
};

#define DISK_ID_SIZE 17 /* 16 hexadecimal digits */

/* docs/disk.md; no device: there is none. */
struct quorum_disk_config {
	char *device;
	char id[DISK_ID_SIZE]; /* of the label that the device must have */
	uint64_t timeout_us;
	unsigned int line;
};

/* ---- replicated volumes (docs/volumes.md) ---- */

#define VOLUME_REPLICAS	  2
#define VOLUME_BYTES_UNIT (4U << 20) /* sizes are whole numbers of it */
#define VOLUME_BYTES_MAX  (1ULL << 50)
#define NOTES_MAX	  1024 /* bytes that clients keep with an object */
#define SITES_MAX	  4    /* others */
#define ACCOUNTS_MAX	  64

/* Where the copies of volumes are, on every node; no volume_group: there are none. */
struct storage_config {
	char *volume_group, *thin_pool;
	uint8_t link; /* the best one between copies, from 1; 0: config_copy_links() chooses */
	unsigned int line;
};

struct volume_config {
	char name[NAME_SIZE];
	unsigned int line;
	uint32_t id;
	uint64_t bytes;
	uint8_t n_nodes, nodes[VOLUME_REPLICAS];
	bool thin;
	bool target; /* it takes the data of another site's, and cannot be used here */
	uint64_t created_s, deleted_s, purged_s, moved_s; /* wall clock; 0: it was not */
	char *notes, *back, *from, *to; /* of clients; a snapshot to come; include/copies.h */
};

/* A resource with copies of its own (docs/postgres.md). To the core it is one more volume. */
struct database_config {
	uint16_t resource;
	uint32_t id;	     /* as that of a volume, and never the same */
	uint64_t timeout_us; /* for which commits wait for a standby that hangs */
};

#define ETCD_MEMBERS_MAX 8
#define ETCD_URL_SIZE	 128

/* This cluster, as other sites reach it; no address: it has none. */
struct local_site_config {
	char *address;
	uint16_t port;
	uint32_t buffer_mib;
	uint64_t start_wait_us;
	bool operators_pair; /* accepted: who pairs a site of his own can become root */
	/* of two sites one is active (docs/sites.md) */
	uint64_t lease_us;
	char **etcd; /* URLs of its members; NULL: there is none */
	char *etcd_ca, *etcd_certificate, *etcd_key, *etcd_user, *etcd_password_file;
	bool failover_manual;
	uint64_t failover_after_us, failover_hold_us;
	uint8_t failover_limit;
	unsigned int line;
};

struct site_config {
	char name[NAME_SIZE]; /* of that cluster; until its key is used "waiting-ID" */
	unsigned int line;
	uint32_t id;
	char *uuid;	    /* of the pair of clusters */
	char *cluster_uuid; /* NULL: its key is not used yet */
	char **addresses;
	uint16_t port;
	char *secret; /* sealed with the cluster's key */
	bool key_here;
	uint64_t key_until_s; /* 0: it has been used */
	char *notes;
};

enum pair_mode { PAIR_SYNC, PAIR_ASYNC, PAIR_SNAPSHOTS_ONLY };

struct pair_config {
	char name[NAME_SIZE]; /* of the volume here */
	unsigned int line;
	char site[NAME_SIZE]; /* "": its key is not used yet */
	char *uuid, *remote_name;
	uint32_t remote_id;
	uint8_t mode; /* enum pair_mode */
	bool wait_when_cut;
	uint64_t changes; /* counts changes of the two above, at either site: the newest win */
	bool paused;
	uint64_t term; /* number of the term that says which site is the source */
	bool source;   /* this site is the source */
	bool over;     /* the other site's data may be thrown away for ours, or ours for theirs */
	bool taken;    /* without the other site, which may not know it yet (rule Y7) */
	bool resigns;  /* of a split: the other site's data are kept */
	char *refresh; /* SnapshotsOnly: is copied for the snapshot of this name; NULL: not now */
	char *kept;    /* the newest such snapshot that the other site has */
	uint64_t until_s; /* it is to change to the other site by then (rule Y6); 0: it is not */
	bool accept_loss; /* even if the site that has it is lost before it gives it away (Y7) */
	uint64_t since_s;
	char *notes;
};

#define ACCOUNT_SIZE 65 /* of a name, with its NUL */

struct account_config {
	char name[ACCOUNT_SIZE];
	unsigned int line;
	uint32_t id;
};

struct managed_config {
	char *uuid;	  /* of this cluster; NULL: nothing was ever written by an agent */
	uint32_t last_id; /* ever given to a volume, site or account */
	unsigned int line;
};

struct node_config {
	char name[NAME_SIZE];
	unsigned int line;
	uint32_t votes;
	bool witness;
	/* Only its name is kept, and its place, which numbers it (docs/protocol.md, J8). It is like
	 * a witness without a vote or an address. */
	bool removed;
	uint8_t n_links;
	struct sockaddr_storage link[LINKS_MAX];
	uint64_t fence_delay_us;
	uint8_t n_fence_levels;
	struct fence_level_config fence[FENCE_LEVELS_MAX];
};

/* Zero where the file does not set it, until config_derive(). */
struct timing_config {
	struct core_timing;
	uint64_t detection_us; /* the one number */
};

#define CONFIG_CLUSTER_KEYS_MAX 24
#define CONFIG_ARBITERS_MAX	4

struct config {
	char cluster_name[NAME_SIZE];
	uint16_t port;
	enum takeover takeover;
	char **arbiters;	/* addresses, any of which will do; NULL: none */
	uint8_t kernel_support; /* enum kernel_support */
	uint8_t quorum_loss;	/* enum final_action; FINAL_STOP_GROUP: no more than that (W5) */
	struct timing_config timing;
	uint8_t n_nodes, n_links;
	uint16_t n_groups, n_resources;
	struct node_config nodes[NODES_MAX];
	struct group_config groups[GROUPS_MAX];
	struct resource_config resources[RESOURCES_MAX]; /* by group, dependencies first */
	uint16_t n_monitors;
	struct monitor_config monitors[MONITORS_MAX];
	uint8_t n_exclusions;
	struct exclusion_config exclusions[EXCLUSIONS_MAX];
	struct fencing_config fencing;
	struct watchdog_config watchdog;
	struct quorum_disk_config quorum_disk;
	struct storage_config storage;
	struct local_site_config site;
	struct managed_config managed;
	uint8_t n_volumes, n_databases, n_sites, n_pairs, n_accounts;
	struct volume_config volumes[VOLUMES_MAX];
	struct database_config databases[VOLUMES_MAX]; /* together at most as many */
	struct site_config sites[SITES_MAX];
	struct pair_config pairs[VOLUMES_MAX];
	struct account_config accounts[ACCOUNTS_MAX];
	uint16_t channel_port;	/* TCP, between agents */
	char *script_directory; /* of `holdfast script run` */
	char *power_command;	/* stand-in for power off and reboot (tests); NULL: logind */
	char *key_file, *state_directory, *socket_path, *run_directory;
	char *access_group[VARLINK_ACCESS_COUNT_]; /* by right: the system group that has it */
	bool realtime;			       /* ask for it */
	uint32_t event_records;
	/* Filled by config_load(): of everything; of nodes and votes; of the lists of objects. */
	uint64_t hash, safety_hash, objects_hash;
	/* Line of each key of `cluster`, in the order of the key table; 0: not set. */
	unsigned int key_line[CONFIG_CLUSTER_KEYS_MAX];
};

/* The core counts databases behind the volumes. */
static inline uint8_t config_database_volume_index(const struct config *config,
					     const struct database_config *database)
{
	return (uint8_t)(config->n_volumes + (database - config->databases));
}

static inline uint8_t config_count_core_volumes(const struct config *config)
{
	return (uint8_t)(config->n_volumes + config->n_databases);
}

struct config_problem {
	bool warning;	   /* accepted, but said */
	unsigned int line; /* 0: the file as a whole */
	char text[400];	   /* what is wrong, naming key and value, and what to do about it */
};

#define CONFIG_PROBLEMS_MAX 64
struct config_report {
	size_t n;
	size_t errors;
	bool truncated; /* there were more */
	struct config_problem problem[CONFIG_PROBLEMS_MAX];
};

void config_report_add(struct config_report *report, bool warning, unsigned int line,
		       const char *format, ...) __attribute__((format(printf, 4, 5)));
#define config_report_error(report, line, ...)	 config_report_add(report, false, line, __VA_ARGS__)
#define config_report_warning(report, line, ...) config_report_add(report, true, line, __VA_ARGS__)
/* ... about an object, one of the structs above: with its name, and the line where it begins. */
#define config_error(report, section, object, format, ...)                              \
	config_report_error(report, config_get_line(section, object), "%s \"%s\": " format, \
			    config_section_to_string(section), (const char *)(object),  \
			    ##__VA_ARGS__)
#define config_warning(report, section, object, format, ...)                              \
	config_report_warning(report, config_get_line(section, object), "%s \"%s\": " format, \
			      config_section_to_string(section), (const char *)(object),  \
			      ##__VA_ARGS__)
/* By line; problems of one line stay in the order in which they were found. */
void config_report_sort(struct config_report *report);
/* "name:line: error: text" for each problem, and a line if there were more. */
void config_report_write(const struct config_report *report, const char *name, FILE *out);

/* ---- load and check ---- */

#define CONFIG_FILE_MAX (1024 * 1024)

/*
 * Reads, derives and checks. Always fills `report`; 0 with *ret, or -EINVAL if it holds errors,
 * -errno if the file cannot be read.
 */
_must_check_ int config_load(const char *path, struct config **ret, struct config_report *report);
/* As config_load(), for a file named on a command line: it waits for the writer of a pipe or FIFO.
 * *ret_text is the text of the file, allocated (on success only). */
_must_check_ int config_load_with_text(const char *path, struct config **ret,
				  struct config_report *report, char **ret_text);
/* As config_load(), from memory. `name` stands in messages. */
_must_check_ int config_load_text(const char *name, const char *text, struct config **ret,
				  struct config_report *report);
struct config *config_free(struct config *config);

/* Pure: everything that one value alone does not show (protocol.md: enforcement, quorum, sums). */
void config_validate(const struct config *config, struct config_report *report);
/* Things that may be right on another node, or may be put right before they are needed. `mode`: of
 * the file. Looks at files, so it may wait. */
void config_check_local_machine(const struct config *config, mode_t mode,
			       struct config_report *report);
/* Whether the quorum disk is there. Not for an agent, which always tells whether it answers. */
void config_check_quorum_device(const struct config *config, struct config_report *report);
/* Rule W3 with the watchdog of `own`, which a server keeps when it is given `config`. */
void config_check_local_watchdog(const struct config *config, const struct config *local,
			       struct config_report *report);

/* ---- questions; all pure ---- */

/* The takeover of this group relies on leases that only the agent enforces: the risk that
 * accept_split_brain_risk accepts, to be shown for as long as it stands. */
bool config_is_group_unenforced(const struct config *config, uint16_t group);
/* The lease of this group is enforced by the watchdog of this node (rule W3), which must not be
 * missing then. */
bool config_group_needs_watchdog(const struct config *config, uint16_t group);
/* This group has addresses whose lease the kernel enforces; where the kernel cannot, only the agent
 * does. */
bool config_group_needs_bpf(const struct config *config, uint16_t group);
/* The group of what a monitor follows, else of what it recovers; UINT16_MAX: none. */
uint16_t config_get_monitor_group(const struct config *config, const struct monitor_config *monitor);
/* Rule X13. Bit by level of a node: it cuts off storage alone, so that its leases count as well. */
uint8_t config_storage_fence_levels(const struct config *config, uint8_t node);
/* Whether a takeover may rely on the end of a lease; whether it then also leaves time for a
 * watchdog (W3, K18). */
bool config_relies_on_leases(const struct config *config);
bool config_waits_for_watchdogs(const struct config *config);
/* Rule X8: exactly half of the votes goes on when the other half is fenced. */
bool config_fencing_breaks_tie(const struct config *config);
/* Rule A1: a node that is alone goes on while an arbiter answers. */
bool config_has_arbiter(const struct config *config);
/* Rule A23: nodes ping the arbiter and compare the results, whether or not it has a vote. */
bool config_pings_arbiter(const struct config *config);
/* docs/disk.md, B10: of two halves the one goes on that has the vote of a disk. */
bool config_has_quorum_disk(const struct config *config);
/* Rule W3: this server's watchdog ends programs before anybody may take over by a lease. */
bool config_watchdog_enforces(const struct config *config);
/* A takeover of some group relies on the watchdog of the node that held it: then all must agree on
 * lease_margin. */
bool config_relies_on_watchdogs(const struct config *config);
/* The time of one try of a level: its devices are ordered side by side, several plugs of one device
 * one after the other. 0: there is no such level. */
uint64_t config_fence_level_timeout_us(const struct config *config, uint8_t node, uint8_t level);
/*
 * The outlets of a level. A list of plugs ("pdu:1,2", or the same in the parameter `plug`) gives
 * one outlet for each, because many agents act on only one entry of a list. Returns their number,
 * or 0 if they do not fit, which the check of a configuration refuses. `ret` points into `config`.
 */
uint8_t config_list_fence_outlets(const struct config *config, const struct fence_level_config *level,
			     struct fence_outlet ret[FENCE_LEVEL_DEVICES_MAX]);
/* The value of a parameter that is not a secret, owned by `device`; NULL: it is not set. */
const char *config_get_fence_parameter(const struct fence_device_config *device, const char *name);
/* Whether the file name of the device's agent is `agent`. */
bool config_fence_agent_is(const struct fence_device_config *device, const char *agent);

const char *config_monitor_type_to_string(enum monitor_type type);

/* For core_new(). */
void config_to_core(const struct config *config, uint8_t self, struct core_config *ret);

/* ---- the time budget: all spans count from the moment at which a node is cut off ---- */

struct config_span {
	uint64_t best_us, typical_us, worst_us;
};

struct config_failover_times {
	struct config_span detection; /* its silence counts as failure */
	struct config_span view;      /* from there to the view without it */
	struct config_span lease;     /* its lease has surely run out */
	struct config_span fenced;   /* with takeover = "fence": confirmed off by its first level */
	struct config_span last_level;     /* ... or by its last one */
	struct config_span takeover; /* its groups are started elsewhere */
	/* with an arbiter or a quorum disk: from the start of one node alone to its groups */
	uint64_t solo_start_us;
	uint64_t disk_lock_wait_us; /* so much longer if the node that is lost had the vote of the disk */
};
void config_compute_failover_times(const struct config *config, struct config_failover_times *ret);
/* The longest time that the start of a group may take: limits and retries along its longest chain
 * of dependencies. *ret_programs: whether programs are part of it. */
uint64_t config_group_max_start_us(const struct config *config, uint16_t group, bool *ret_programs);
/* The whole time budget for people. Allocated, NULL on -ENOMEM. */
char *config_format_failover_times(const struct config *config);

/* ---- two sites, one active (docs/sites.md) ---- */

/* The other site of the two; NULL: none is paired. */
const struct site_config *config_get_paired_site(const struct config *config);
/* At the end of the site's lease something must end the group. */
bool config_group_needs_site_lease(const struct config *config, uint16_t group);
/* How long after etcd has last answered one site another one can become active. */
uint64_t config_site_takeover_wait_us(const struct config *config);

/* ---- volumes ---- */

/* The volume that a resource is, or whose file system it mounts; NULL: neither. */
const struct volume_config *config_get_resource_volume(const struct config *config, uint16_t resource);
/* The resource that a volume is; UINT16_MAX: none, since it is deleted. */
uint16_t config_get_volume_resource(const struct config *config, uint8_t volume);
_must_check_ int config_find_volume_by_id(const struct config *config, uint32_t id); /* -ENOENT */
/* What a volume is paired with at another site; NULL: nothing, or nobody has used the key yet. */
const struct pair_config *config_get_volume_pair(const struct config *config, uint8_t volume);
/* Links (from 0) that the copies of a volume can use, the best first; how many. */
uint8_t config_rank_replica_links(const struct config *config, const struct volume_config *volume,
			  uint8_t ret[static LINKS_MAX]);
/* A volume by its name or id; -ENOENT. */
_must_check_ int config_find_volume(const struct config *config, const char *name);
/* Only volumes need this group, so it is nowhere in the file. */
bool config_group_is_implicit(const struct group_config *group);

/*
 * ---- the last part of the file, which agents write: from CONFIG_MANAGED on ----
 *
 * Nodes agree on it as on all of the configuration, but each puts it behind its own text, which so
 * keeps its comments.
 */

/* The agents' part as it stands in the file. Allocated, NULL on -ENOMEM. */
char *config_print_managed(const struct config *config);
/* `text` with the agents' part of `from`, if any, in the place of its own. Allocated too. */
char *config_replace_managed_part(const char *text, const char *from);
/* All that people write: as config_print(), without what follows from volumes. Likewise. */
char *config_print_file(const struct config *config);

/* ---- objects of the file ---- */

/* What a section is called: "node". */
const char *config_section_to_string(enum config_section section);
/* Where an object begins in the file; 0: that is not known. */
unsigned int config_get_line(enum config_section section, const void *object);
/* Object `i` of a section, one of the structs above; NULL: there are fewer. Of sections that are
 * there once, 0 is `config` itself. `within`: the node whose levels are meant, else `config`. */
void *config_get_object(const void *parent, enum config_section section, size_t i);
/* Index of the object with this name, or -ENOENT. */
_must_check_ int config_find_object(const struct config *config, enum config_section section,
			     const char *name);
/* These four find no node that was removed. */
#define config_find_node(config, name)	   config_find_object(config, CONFIG_NODE, name)
#define config_find_group(config, name)	   config_find_object(config, CONFIG_GROUP, name)
#define config_find_resource(config, name) config_find_object(config, CONFIG_RESOURCE, name)
#define config_find_monitor(config, name)  config_find_object(config, CONFIG_MONITOR, name)
/* The index of a node, whether it is there or was removed, or -ENOENT. */
_must_check_ int config_find_node_slot(const struct config *config, const char *name);
/* Node `i` of those that were not removed; NULL: there are fewer. */
const struct node_config *config_get_present_node(const struct config *config, size_t i);
uint8_t config_count_nodes(const struct config *config); /* that were not removed */
/* The name of a node; NULL: there is no such node. */
const char *config_node_name(const struct config *config, uint8_t node);
/* For event_format(); valid as long as `config`. */
struct event_names config_event_names(const struct config *config);

/* ---- nodes in the text of a file; all else stays as it is ---- */

/* `text` with `entry` behind all nodes, or in the place of the entry that `name` has. Allocated;
 * NULL: the text has no nodes, or no memory. */
char *config_text_add_node(const char *text, const char *name, const char *entry);
/* With the entry of that node cut down to its name and `removed`, so that it keeps its number.
 * Allocated; NULL: it is not found, or no memory. */
char *config_text_remove_node(const char *text, const char *name);
/* `text` with `entry` behind its other groups. The caller's; NULL: no memory. */
char *config_text_add_group(const char *text, const char *entry);

/* ---- printing, in the file's own syntax ---- */

#define CONFIG_HIDDEN "(hidden)"
struct config_printer {
	const struct config *config;
	bool hide_secrets;    /* values that may hold a secret: CONFIG_HIDDEN stands there */
	bool shared_only;  /* without what is each node's own business */
	bool omit_implicit;    /* without groups that are nowhere in the file */
	bool managed_only; /* only the part that agents write */
	bool omit_defaults;   /* without keys that have their default */
	FILE *out;    /* of config_print_by() itself, which writes to `text` */
	char *text;
};
/* The keys of one object, a line each; of CONFIG_FILE: everything. Allocated, NULL on -ENOMEM. */
char *config_print_with_options(struct config_printer *printer, enum config_section section,
		      const void *object);
/* The resolved configuration, which parses back to the same. Allocated, NULL on -ENOMEM. */
char *config_print(const struct config *config);

/* ---- two configurations: what is between them, and may one take the place of the other ---- */

#define CONFIG_DIFFERENCES_MAX 1000 /* lines; the rest is counted */

/*
 * A line each: "group web: failback: manual -> auto", "resource db added: ...". Paths that are
 * each node's own business are left out. Allocated, "" if there are none; NULL on -ENOMEM.
 */
char *config_format_differences(const struct config *from, const struct config *to);
/* What `to` makes of a resource of `from`. */
enum config_resource_change { CONFIG_RESOURCE_CHANGED, CONFIG_RESOURCE_REMOVED, CONFIG_RESOURCE_UNCHANGED };
enum config_resource_change config_classify_change(const struct config *from, const struct config *to, uint16_t resource);
/* Bit g: group g of `from` has a resource that `to` does not have, or has otherwise: it must be
 * offline when `to` is taken (docs/operations.md, C4). */
void config_find_affected_groups(const struct config *from, const struct config *to,
		     uint8_t ret[GROUPS_MAX / 8]);
/* Why `to` cannot take the place of `from` in a process that runs, a line each. "" if it can.
 * `regroups`: in a process that goes on where the former one was, and so can take other nodes,
 * votes and links, too (docs/protocol.md, J1). NULL on -ENOMEM. */
char *config_list_restart_reasons(const struct config *from, const struct config *to, bool hot_restart);
/* Each node's own business (the hash leaves it out) becomes that of `own`. 1: some of it was
 * otherwise, 0: none, -ENOMEM. */
_must_check_ int config_keep_local_settings(struct config *config, const struct config *local);

/* The address of a node on a link; "" if it has none there. Returns `out`. */
const char *config_format_link(const struct sockaddr_storage *link, char out[INET6_ADDRSTRLEN]);

#endif
