/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_SERVICES_H
#define HF_INCLUDE_CONFIG_SERVICES_H

/*
 * The services of a configuration, and its placement rules as conditions on the present state
 * (docs/design/settings.md). No function here performs I/O.
 */

#include "include/config.h"

/* `service add` names the objects of a service after it, with these suffixes. */
#define SERVICE_MAIN_SUFFIX    "-service"
#define SERVICE_FURTHER_SUFFIX "-unit" /* followed by a digit, for each unit but the main one */
#define SERVICE_ADDRESS_SUFFIX "-ip"
#define SERVICE_DISK_SUFFIX    "-disk"
#define SERVICE_BIND_SUFFIX    "-dir" /* followed by a number */
#define SERVICE_CHECK_SUFFIX   "-check"
#define SERVICE_ALIVE_SUFFIX   "-alive" /* the monitor of a unit's containers */

#define SERVICE_NAME_SIZE 256 /* as for a unit */

struct config_service {
	char name[SERVICE_NAME_SIZE];
	/*
	 * The key service_id, which outlasts a change of any name, or "". If a service has one, all
	 * nodes can read the key `service`.
	 */
	char id[NAME_SIZE];
	uint16_t group;
	uint16_t resource; /* the main resource, or UINT16_MAX if the service is a whole group */
	bool shares_group; /* The group has another service. */
};

/*
 * Iterates over the services, in the order of the groups. *cursor must be 0 at first. Returns false
 * after the last service.
 */
bool config_next_service(const struct config *config, size_t *cursor, struct config_service *ret);
/* Finds a service by its name or by the name of its main unit. Returns false if there is none. */
bool config_find_service(const struct config *config, const char *name, struct config_service *ret);
/* Describes a whole group as one service, even if it has several. */
struct config_service config_group_as_service(const struct config *config, uint16_t group);
/* Returns the key `service` for a new part of the service, or NULL if it must have none. */
static inline const char *config_service_get_record(const struct config_service *service)
{
	return *service->id ? service->name : NULL;
}
/* `resource` must be a systemd resource. */
struct config_service config_get_service_of_unit(const struct config *config, uint16_t resource);
/* Whether it is an address or a probe port, which all services of its group share. */
bool config_resource_attracts_clients(const struct resource_config *resource);
/* Whether the object is removed with the service, unless another resource needs it. */
bool config_service_owns_resource(const struct config *config, const struct config_service *service,
				  uint16_t resource);
bool config_service_owns_monitor(const struct config *config, const struct config_service *service,
				 uint16_t monitor);
/* Whether the service owns the resource or uses it. */
bool config_service_has_resource(const struct config *config, const struct config_service *service,
				 uint16_t resource);
/* Whether the resource is the main unit or a further one. The service must have a main resource. */
bool config_service_has_unit(const struct config *config, const struct config_service *service,
			     uint16_t resource);
/* `name` is that of a unit, with or without ".service". */
bool config_resource_runs_unit(const struct resource_config *resource, const char *name);
bool config_service_has_monitor(const struct config *config, const struct config_service *service,
				uint16_t monitor);
/* Whether `service add` has put a unit into the group. */
bool config_is_group_of_added_service(const struct config *config, uint16_t group);
/* Reports records that contradict each other. */
void config_check_services(const struct config *config, struct config_report *report);
/*
 * Returns what keeps a resource from running on two nodes: "isolation", "watchdog", "fencing",
 * "replication" for a database, "lease" as for an address, "clone" if it may do so, or "none".
 */
const char *config_name_protection(const struct config *config,
				   const struct resource_config *resource);
/* Returns a check in short and without secrets, such as "smtp:25". The caller frees it. */
char *config_describe_check(const struct monitor_config *monitor);

/* ---- placement rules ---- */

/* In ascending order of weight. */
enum violation_kind {
	VIOLATION_NONE,
	VIOLATION_DISCOURAGED, /* It shares its node with `other` against a normal exclusion. */
	VIOLATION_SEPARATED,   /* It follows `other`, which runs on another node (G21). */
	VIOLATION_EXCLUDED,    /* It shares its node with `other` against an absolute one (G11). */
	VIOLATION_BANNED,      /* Its node is not in its list. */
};

struct config_violation {
	enum violation_kind kind;
	uint16_t other; /* a group, or UINT16_MAX */
};

/*
 * Returns the weightiest rule that the group violates. `placement` has the node of each group, or
 * NODE_NONE if the group does not run.
 */
struct config_violation config_find_violation(const struct config *config,
					      const uint8_t placement[GROUPS_MAX], uint16_t group);
/*
 * Returns whether the group violates a rule with `to` and `after` that it did not violate with
 * `from` and `before`. Both configurations must have the same groups and nodes.
 */
bool config_adds_violation(const struct config *from, const uint8_t before[GROUPS_MAX],
			   const struct config *to, const uint8_t after[GROUPS_MAX],
			   uint16_t group);
/* Returns whether one rule puts the groups on the same node, and another keeps them apart. */
bool config_rules_contradict(const struct config *config, uint16_t a, uint16_t b);
/*
 * Finds a node among `usable` on which the group and its colocated groups would violate no rule,
 * and updates `placement` for that move. Returns the node, or NODE_NONE.
 */
uint8_t config_plan_correction(const struct config *config, uint8_t placement[GROUPS_MAX],
			       uint16_t group, node_mask usable);

#endif
