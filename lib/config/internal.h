/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_INTERNAL_H
#define HF_LIB_CONFIG_INTERNAL_H

/*
 * Internal interfaces of the configuration code. The text of a configuration file passes through
 * these stages, in order: the syntax pre-check (lib/util/conftext.h); libconfig; parsing according
 * to the key tables; sorting of resources; derivation of defaults; validation; and finally
 * printing, from which the hashes are computed. holdfastd skips the pre-check and the validation
 * (include/config_values.h).
 */

#include "include/config.h"
#include "include/config_key.h"
#include "include/config_refs.h"
#include "include/config_mounts.h"
#include "lib/util/redact.h"

#define CONFIG_TEXT_MAX	    4095 /* Maximum length of a string in bytes. */
#define CONFIG_DRIFT_PPM    1000
#define CONFIG_LATE_PERCENT 80
#define CONFIG_FLAP_LIMIT   3
#define CONFIG_INTERVAL_MIN MS(10)
#define CONFIG_INTERVAL_MAX SECONDS(60)
#define CONFIG_DURATION_MAX (24 * 3600 * USEC_PER_SEC)

/* ---- values ---- */

uint64_t config_load_number(const void *field, uint8_t width);
void config_store_number(void *field, uint8_t width, uint64_t v);
/* Prints "key = value;", or nothing if the field is empty. */
void config_print_field(struct config_slot *slot);
/* Like config_print_text(), but hides the text from viewers. */
void config_print_secret_text(struct config_slot *slot);
/* Returns true if a value embeds a secret, as in "user=a,password=b" or "http://a:b@host/". */
bool config_contains_secret(const char *text);
/* Returns whether both entries have the same witness_key and witness_port, or no key. */
bool config_has_same_witness_access(const struct node_config *a, const struct node_config *b);
void config_check_witnesses(const struct config *config, struct config_report *report);
/* Sets config_problem.quotation in the problem that was just added. */
void config_report_mark_quotation(struct config_report *report, size_t offset);

/* Helpers for defining value types. */
#define TYPE(name, ...) const struct config_type config_type_##name = {__VA_ARGS__}
#define STRING(text)	.expect = (text), .kinds = KIND_STRING
#define STRINGS(text)	.expect = (text), .kinds = KIND_LIST | KIND_STRING
#define TEXT		.print = config_print_text, .free = config_free_text
#define STRING_VECTOR	.print = config_print_string_list, .free = config_free_string_list

extern const struct config_type config_type_name, config_type_comment, config_type_socket,
	config_type_links, config_type_cuts, config_type_takeover, config_type_kernel_support,
	config_type_failover, config_type_failback, config_type_optional_duration,
	config_type_failovers, config_type_wait_end, config_type_stop_wait, config_type_exclusion,
	config_type_method, config_type_timing, config_type_gate, config_type_resource,
	config_type_monitor;
/*
 * These types print nothing while their key is not set. A configuration that does not use them
 * therefore keeps the hash that it had before the keys existed.
 */
extern const struct config_type config_type_priorities, config_type_stickiness, config_type_weight;
/* A number that may be absent. The related field is a bool that says whether it is present. */
extern const struct config_type config_type_limit;
extern const struct config_type config_type_watchdog;
extern const struct config_type config_type_disk_id, config_type_endpoints, config_type_group_site;
extern const struct config_type config_type_size, config_type_instant, config_type_lvm_name,
	config_type_text, config_type_notes, config_type_sealed, config_type_pair_mode,
	config_type_account_name, config_type_token_role, config_type_units;
extern const struct config_type config_type_mail_addresses, config_type_snmp_receivers,
	config_type_snmp_community;
extern const struct config_type config_type_witness_key, config_type_witness_port;
extern const struct config_type config_type_quorum_loss, config_type_start_final,
	config_type_stop_final, config_type_monitor_final;
extern const struct config_type config_type_fence_action, config_type_fence_agent,
	config_type_fence_parameters, config_type_fence_secrets, config_type_uses;
/*
 * Value types for keys that name other objects. The references are stored either as an array of
 * indexes with a count, or as a bit set.
 */
extern const struct config_type config_type_members, config_type_groups, config_type_depends,
	config_type_node_mask, config_type_group_bits, config_type_target, config_type_recovery,
	config_type_watched;

/* ---- objects and their keys ---- */

bool config_section_is_list(enum config_section section);
/*
 * Appends an object to the list of `section` in `parent`, and returns the new object. The list must
 * not be full.
 */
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
/* Checks how the keys protocol, send, expect and quit are combined. */
void config_check_monitor_dialog(const struct monitor_config *m, struct config_report *report);

/* A key table: either the common keys of a section, or the keys of one type within it. */
struct config_keys {
	enum config_section section;
	/* Describes, for error messages, where in the file these keys belong. */
	const char *location;
	/* The name of the resource or monitor type, or NULL for the common keys of the section. */
	const char *type;
	const struct config_key *keys;
};
/* Stores the i-th key table in *ret. Returns false if `i` is out of range. */
bool config_get_key_table(size_t i, struct config_keys *ret);
/*
 * Iterates over the keys of an object: first the keys of its section, then the keys of its type.
 * Pass NULL to get the first key. Returns NULL after the last.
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
/*
 * Returns the number of the line that sets the key `name` in the `cluster` section, or 0 if the
 * file does not set that key.
 */
unsigned int config_cluster_key_line(const struct config *config, const char *name);
/*
 * A config_key_guess callback suggests a correction for an unknown key. Its hint, of at most
 * CONFIG_HINT_SIZE bytes, is appended to the error message.
 */
#define CONFIG_HINT_SIZE 100
typedef void config_key_guess(enum config_section section, const void *object, const char *name,
			      char ret[CONFIG_HINT_SIZE]);
config_key_guess config_suggest_key;
void config_print_key(const struct config_printer *printer, const struct config_key *key,
		      const void *object, int depth);

/* ---- loading stages ---- */

/*
 * Callbacks that validate a configuration while it is loaded. They are omitted when loading text
 * that has already been validated.
 */
struct config_checker {
	config_key_guess *guess_key;
	/*
	 * Validates the configuration. `parts` is the mask (CHECK_...) of the parts that were
	 * parsed without errors.
	 */
	void (*check)(const struct config *config, unsigned int parts,
		      struct config_report *report);
};
/*
 * Builds a configuration from `text` by running all loading stages except the syntax pre-check.
 * `checker` may be NULL to skip validation. The return values are the same as for
 * config_load_text().
 */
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
/*
 * Sorts the resources of each group so that every resource follows its dependencies. The order of
 * the file is kept wherever the dependencies allow.
 */
void config_sort_resources(struct config *config, struct config_report *report);
/*
 * Finds the resources of a group that one which starts last must wait for: those on which no other
 * resource depends. Returns their number, of which `ret` holds at most DEPS_MAX.
 */
unsigned int config_find_last_dependencies(const struct config *config, uint16_t group,
					   uint16_t ret[static DEPS_MAX]);
void config_check_start_order(const struct config *config, const struct resource_config *resource,
			      struct config_report *report);
/* Fills in config->databases. Call it after the resources have been sorted. */
void config_collect_databases(struct config *config, struct config_report *report);
/* Sets each timing value that the file leaves unset to a default derived from `detection_us`. */
void config_derive_timing(struct timing_config *timing);
/*
 * Computes the fields `hash`, `safety_hash` and `objects_hash` of the configuration. Returns 0 or
 * -ENOMEM.
 */
_must_check_ int config_compute_hashes(struct config *config);

#define CHECK_CLUSTER  1u
#define CHECK_NODES    2u
#define CHECK_GROUPS   4u
#define CHECK_MONITORS 8u
#define CHECK_ALL      15u
void config_add_warnings(const struct config *config, unsigned int parts,
			 struct config_report *report);
void config_check_timing(const struct config *config, struct config_report *report);

/* Adds a dependency from each resource to the mount that contains its files. */
void config_add_mount_dependencies(struct config *config, struct config_report *report);
void config_check_mounts(const struct config *config, struct config_report *report);

/*
 * Validates the fence devices, fencing levels and fencing delays. The groups must have been parsed
 * already.
 */
void config_check_fencing(const struct config *config, struct config_report *report);
void config_check_watchdog(const struct config *config, struct config_report *report);
void config_check_sites(const struct config *config, struct config_report *report);
/* Checks volumes and the resources that use them. The groups must have been parsed. */
void config_check_volumes(const struct config *config, struct config_report *report);
/*
 * config_check_each_field() calls a function of this type for each value of each object in a
 * section.
 */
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
 * Returns the smallest possible difference between the fencing delays of nodes `a` and `b`, in
 * microseconds. Either node may get the additional priority delay.
 */
uint64_t config_min_fence_delay_gap(const struct config *config, uint8_t a, uint8_t b);
/*
 * Returns the smallest lease_margin that is safe with this watchdog (rule W3), or 0 if a failover
 * does not wait for the watchdog to reset the node.
 */
uint64_t config_watchdog_margin_us(const struct config *config,
				   const struct watchdog_config *watchdog);
/* Sets config->watchdog from the two places in which the file can configure a watchdog. */
void config_resolve_watchdog(struct config *config);
/* Returns whether the resource's isolation is meant to replace the watchdog (rules K18, K26). */
bool config_relies_on_isolation(const struct resource_config *resource);
/* Returns a hash of the set of groups that need fencing, or 0 if there are none (rule Q8). */
uint64_t config_hash_fenced_groups(const struct config *config);
/* Returns whether isolate_on_quorum_loss makes a takeover in this group safe (rule K18). */
bool config_isolation_counts(const struct config *config, uint16_t group);
/* Returns how long the nodes may take to stop their groups after the site lease has expired. */
uint64_t config_site_margin_us(const struct config *config);
/*
 * The kinds of resources in a group that only the daemon can stop when the lease expires. They
 * would keep running if the daemon hung.
 */
struct config_unenforced {
	bool addresses, programs;
};
struct config_unenforced config_find_unenforced(const struct config *config, uint16_t group);

/* Returns whether an interface of this machine has the address. The port is ignored. */
bool config_is_local_address(const struct sockaddr_storage *to);

/* Sets `purpose` in the resources of `core`, which must be otherwise complete (G20a). */
void config_derive_purposes(const struct config *config, struct core_config *core);

/* Returns a copy without the part that quotes the file, and so may contain a secret (BK11). */
struct config_problem config_problem_unquote(struct config_problem problem);

#endif
