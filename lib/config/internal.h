/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_INTERNAL_H
#define HF_LIB_CONFIG_INTERNAL_H

/*
 * Internal interfaces of the configuration code. A text passes through these stages: pre-check
 * (lib/util/conftext.h), libconfig, parsing by the key tables and sorting of resources, derivation
 * of defaults, validation, printing and hashing. holdfastd skips the pre-check and the validation
 * (include/config_values.h).
 */

#include "include/config.h"
#include "include/config_key.h"

#define CONFIG_TEXT_MAX	    4095 /* Maximum length of a string in bytes. */
#define CONFIG_DRIFT_PPM    1000
#define CONFIG_LATE_PERCENT 80
#define CONFIG_FLAP_LIMIT   3
#define CONFIG_INTERVAL_MIN MS(10)
#define CONFIG_INTERVAL_MAX SECONDS(60)
#define CONFIG_DURATION_MAX (24 * 3600 * USEC_PER_SEC)
#define CONFIG_MANAGED_HEADER \
	"# Holdfast writes what follows. To change it: holdfast volume --help\n"

/* ---- values ---- */

uint64_t config_load_number(const void *field, uint8_t width);
void config_store_number(void *field, uint8_t width, uint64_t v);
/* Prints "key = value;", or nothing if the field is empty. */
void config_print_field(struct config_slot *slot);
/* Returns true if the parameter name (`n` bytes) suggests that its value is a secret. */
bool config_is_secret_name(const char *name, size_t n);
/* Returns true if a value embeds a secret, as in "user=a,password=b" or "http://a:b@host/". */
bool config_contains_secret(const char *text);

/* Helpers for defining value types. */
#define TYPE(name, ...) const struct config_type config_type_##name = {__VA_ARGS__}
#define STRING(text)	.expect = (text), .kinds = KIND_STRING
#define STRINGS(text)	.expect = (text), .kinds = KIND_LIST | KIND_STRING
#define TEXT		.print = config_print_text, .free = config_free_text
#define STRING_VECTOR	.print = config_print_string_list, .free = config_free_string_list

extern const struct config_type config_type_name, config_type_comment, config_type_socket,
	config_type_links, config_type_cuts, config_type_takeover, config_type_kernel_support,
	config_type_failover, config_type_failback, config_type_failovers, config_type_wait_end,
	config_type_stop_wait, config_type_exclusion, config_type_method, config_type_timing,
	config_type_gate, config_type_resource, config_type_monitor;
extern const struct config_type config_type_disk_id, config_type_endpoints, config_type_group_site;
extern const struct config_type config_type_size, config_type_instant, config_type_lvm_name,
	config_type_text, config_type_notes, config_type_sealed, config_type_pair_mode,
	config_type_account_name;
extern const struct config_type config_type_quorum_loss, config_type_start_final,
	config_type_stop_final, config_type_monitor_final;
extern const struct config_type config_type_fence_action, config_type_fence_agent,
	config_type_fence_parameters, config_type_fence_secrets, config_type_uses;
/* References to other objects, stored as an array of indexes with a count, or as a bit set. */
extern const struct config_type config_type_members, config_type_groups, config_type_depends,
	config_type_node_mask, config_type_group_bits, config_type_target, config_type_recovery,
	config_type_watched;

/* ---- objects and their keys ---- */

bool config_section_is_list(enum config_section section);
/* Appends an object to a list and returns it. The list must not be full. */
void *config_object_add(void *parent, enum config_section section);
void config_set_line(enum config_section section, void *object, unsigned int line);

extern const struct config_key *const config_section_keys[CONFIG_SECTION_COUNT_];

struct config_monitor_type {
	const char *name;
	const struct config_key *keys;
	/* Default of `first_wait` for monitors that check only while their target is online. */
	uint64_t first_wait_us;
};
extern const struct config_monitor_type config_monitor_types[MONITOR_TYPE_COUNT_ + 1];

/* A key table: either the common keys of a section, or the keys of one type within it. */
struct config_keys {
	enum config_section section;
	const char *location; /* Describes the position in the file, for messages. */
	const char *type;     /* NULL for the common keys. */
	const struct config_key *keys;
};
/* Returns the i-th key table, or false if `i` is out of range. */
bool config_get_key_table(size_t i, struct config_keys *ret);
/*
 * Iterates over the keys of an object: first those of its section, then those of its type. Pass
 * NULL to get the first key. Returns NULL after the last.
 */
const struct config_key *config_key_next(enum config_section section, const void *object,
					 const struct config_key *key);
/* Returns the object's key with this name, or NULL. */
const struct config_key *config_key_find(enum config_section section, const void *object,
					 const char *name);
/* Returns the field of `object` that stores the key's value. */
void *config_get_field(const struct config_key *key, void *object);
struct config_slot config_make_slot(const struct config *config, enum config_section section,
				    const struct config_key *key, const void *object);
/* The line of a key of `cluster`; 0: not set there. */
unsigned int config_cluster_key_line(const struct config *config, const char *name);
/* Produces a hint for the error message about an unknown key. */
#define CONFIG_HINT_SIZE 100
typedef void config_key_guess(enum config_section section, const void *object, const char *name,
			      char ret[CONFIG_HINT_SIZE]);
config_key_guess config_suggest_key;
void config_print_key(const struct config_printer *printer, const struct config_key *key,
		      const void *object, int depth);

/* ---- loading stages ---- */

/* Hooks that are used only for text that has not been validated yet. */
struct config_checker {
	config_key_guess *guess_key;
	/* `parts` are the parts of the configuration that were parsed without errors. */
	void (*check)(const struct config *config, unsigned int parts,
		      struct config_report *report);
};
/* Runs all stages from libconfig on. `checker` may be NULL. Returns like config_load_text(). */
_must_check_ int config_build_from_text(const char *text, const struct config_checker *checker,
					struct config **ret, struct config_report *report);
/*
 * Returns 0 if the text could be parsed, even if `report` contains errors. *ret_parts is the mask
 * of the parts (CHECK_...) that are free of errors and can be validated further.
 */
_must_check_ int config_parse(const char *text, const struct config_checker *checker,
			      struct config *config, struct config_report *report,
			      unsigned int *ret_parts);
/*
 * Detects a cycle in the dependencies that `key` lists between objects of a section. Reports one
 * cycle and returns true if there is any.
 */
bool config_check_cycle(const struct config *config, enum config_section section, const char *key,
			struct config_report *report);
/* Sorts the resources of each group, dependencies first, else in the order of the file. */
void config_sort_resources(struct config *config, struct config_report *report);
/* Fills in config->databases. Call it after the resources have been sorted. */
void config_collect_databases(struct config *config, struct config_report *report);
/* Derives the times that the file does not set from timing.detection_us. Pure. */
void config_derive_timing(struct timing_config *timing);
/* Fills hash, safety_hash and objects_hash. 0 or -ENOMEM. */
_must_check_ int config_compute_hashes(struct config *config);

#define CHECK_CLUSTER  1u
#define CHECK_NODES    2u
#define CHECK_GROUPS   4u
#define CHECK_MONITORS 8u
#define CHECK_ALL      15u
void config_add_warnings(const struct config *config, unsigned int parts,
			 struct config_report *report);
void config_check_timing(const struct config *config, struct config_report *report);

/* The mount point of each resource, or NULL. */
struct config_mounts {
	char *path[RESOURCES_MAX];
};
struct config_mounts *config_collect_mounts(const struct config *config);
void config_free_mounts(struct config_mounts **m);
bool config_path_is_inside(const char *path, const char *outer);
/* Adds a dependency from each resource to the mount that contains its files. */
void config_add_mount_dependencies(struct config *config, struct config_report *report);
void config_check_mounts(const struct config *config, struct config_report *report);

/* Checks devices, levels and delays. The groups must have been parsed. */
void config_check_fencing(const struct config *config, struct config_report *report);
void config_check_watchdog(const struct config *config, struct config_report *report);
void config_check_sites(const struct config *config, struct config_report *report);
/* Checks volumes and the resources that use them. The groups must have been parsed. */
void config_check_volumes(const struct config *config, struct config_report *report);
/* Calls `check` for each value of each object. */
typedef void config_field_check(const struct config_slot *slot, struct config_report *report);
void config_check_each_field(const struct config *config, enum config_section section,
			     config_field_check *check, struct config_report *report);

/* ---- queries ---- */

static inline node_mask group_node_mask(const struct group_config *group)
{
	node_mask mask = 0;

	for (uint8_t i = 0; i < group->n_nodes; i++)
		mask |= node_bit(group->nodes[i]);
	return mask;
}

static inline bool exclusion_has_group(const struct exclusion_config *exclusion, uint16_t group)
{
	return exclusion->groups[group / 8] & 1 << group % 8;
}

/* Returns true if the votes can be split into two equal halves. */
bool config_is_even_split_possible(const struct config *config);
/*
 * Returns the minimum lease_margin for this watchdog (rule W3), or 0 if failover does not wait for
 * it.
 */
uint64_t config_watchdog_margin_us(const struct config *config,
				   const struct watchdog_config *watchdog);
/* Returns the time beyond the site lease that a site allows its nodes for stopping. */
uint64_t config_site_margin_us(const struct config *config);
/* The kinds of resources in a group that only the agent stops when the lease expires. */
struct config_unenforced {
	bool addresses, programs;
};
struct config_unenforced config_find_unenforced(const struct config *config, uint16_t group);

#endif
