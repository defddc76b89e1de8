/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The names of enum values for displays, events and machine-readable output. They are stable, in
 * lower case, and joined with '-'.
 */
#include "include/core.h"
#include "include/event.h"

#define NAME_OR(table, value, other) \
	((size_t)(value) < sizeof(table) / sizeof *(table) ? (table)[value] : (other))
#define NAME_OF(table, value) NAME_OR(table, value, "?")

/*
 * Defines a function that returns the name of an enum value from a list in enum order, or `other`
 * for a value out of range.
 */
#define DEFINE_ENUM_TO_STRING(function, type, value, count, other, ...) \
	const char *function(enum type value)                           \
	{                                                               \
		static const char *const words[count] = {__VA_ARGS__};  \
                                                                        \
		return NAME_OR(words, value, other);                    \
	}

DEFINE_ENUM_TO_STRING(event_severity_to_string, event_severity, severity, EVENT_SEVERITY_COUNT_,
		      "unknown", "info", "notice", "warning", "error")

DEFINE_ENUM_TO_STRING(down_confirmation_to_string, down_confirmation, proof, DOWN_COUNT_, "unknown",
		      "not-confirmed", "lease", "fenced", "left", "released", "never-hosts",
		      "arbiter", "cut-off", "fips-blocked")

DEFINE_ENUM_TO_STRING(placement_cause_to_string, placement_cause, cause, CAUSE_COUNT_, "unknown",
		      "none", "start", "admin", "failover", "failure", "leave", "conflict",
		      "monitor", "failback", "restart", "location-constraint", "colocation", "link",
		      "site", "change", "follow-standby")

DEFINE_ENUM_TO_STRING(peer_state_to_string, peer_state, state, PEER_STATE_COUNT_, "?", "unknown",
		      "reachable", "member", "stalled", "unreachable", "left", "isolated",
		      "quarantined", "mismatch")

DEFINE_ENUM_TO_STRING(node_mode_to_string, node_mode, mode, NODE_MODE_COUNT_, "?", "unknown",
		      "starting", "online", "stopping", "stopped")

DEFINE_ENUM_TO_STRING(group_state_to_string, group_state, state, GROUP_STATE_COUNT_, "?", "unknown",
		      "offline", "starting", "online", "stopping", "stop-failed", "parked")

DEFINE_ENUM_TO_STRING(group_block_to_string, group_block, block, GROUP_BLOCK_COUNT_, "?", "none",
		      "maintenance", "manual", "limit", "excluded", "monitor-error", "wait",
		      "wait-failed", "stalled", "missing", "address-in-use", "unchecked", "halted",
		      "data", "site", "in-use", "change", "standby", "owner-absent")

const char *group_block_description(enum group_block block)
{
	static const char *const reasons[GROUP_BLOCK_COUNT_] = {
		[GROUP_BLOCK_NONE] = "",
		[GROUP_BLOCK_SUSPENDED] = "maintenance mode is on",
		[GROUP_BLOCK_STANDBY] = "all available nodes are in standby or maintenance mode",
		[GROUP_BLOCK_MANUAL] = "its failover is manual",
		[GROUP_BLOCK_LIMIT] = "it has failed over too often (failover_limit)",
		[GROUP_BLOCK_EXCLUDED] = "an exclusion rule bans it from every available node",
		[GROUP_BLOCK_MONITOR_ERROR] = "a monitor reports an error on every available node",
		[GROUP_BLOCK_WAIT] = "it is waiting for another group",
		[GROUP_BLOCK_WAIT_FAILED] = "a group that it depends on did not start in time",
		[GROUP_BLOCK_UNRESPONSIVE] = "holdfastd on another node is not responding",
		[GROUP_BLOCK_MISSING] = "a prerequisite is missing on every available node",
		[GROUP_BLOCK_ADDRESS_IN_USE] = "its floating IP is in use by another machine",
		[GROUP_BLOCK_UNCHECKED] = "a placement monitor or replica check is still pending",
		[GROUP_BLOCK_HALTED] = "it was stopped by the final action of a failed recovery",
		[GROUP_BLOCK_DATA] = "no available node is known to have up-to-date data",
		[GROUP_BLOCK_SITE] = "this site is not the active site",
		[GROUP_BLOCK_IN_USE] = "its disk is mounted outside the cluster",
		[GROUP_BLOCK_CONFIG_CHANGE] = "its configuration is being changed",
		[GROUP_BLOCK_OWNER_ABSENT] = "its node is absent, but may return and resume it",
	};
	return NAME_OR(reasons, block, "");
}

bool group_block_needs_start(enum group_block block)
{
	return block == GROUP_BLOCK_MANUAL || block == GROUP_BLOCK_LIMIT ||
	       block == GROUP_BLOCK_WAIT_FAILED || block == GROUP_BLOCK_HALTED;
}

bool group_block_is_error(enum group_block block)
{
	return block != GROUP_BLOCK_MANUAL && group_block_needs_start(block);
}

DEFINE_ENUM_TO_STRING(unmet_prereq_to_string, unmet_prereq, obstacle, PREREQ_COUNT_, "?", "none",
		      "warning", "lease", "full", "conflict", "link", "missing", "in-use")

const char *unmet_prereq_description(enum unmet_prereq obstacle)
{
	static const char *const reasons[PREREQ_COUNT_] = {
		[PREREQ_OK] = "can run",
		[PREREQ_LEASE_UNENFORCED] = "is not protected if holdfastd hangs",
		[PREREQ_WARNING] = "has a warning",
		/* The disk can belong to another node, such as the witness of a clone (G87). */
		[PREREQ_DISK_FULL] = "is affected by a full disk while running",
		[PREREQ_ADDRESS_CONFLICT] = "has an address conflict",
		[PREREQ_NO_LINK] = "cannot be reached",
		[PREREQ_MISSING] = "cannot run",
		[PREREQ_DISK_IN_USE] = "cannot run because its disk is in use",
	};
	return NAME_OR(reasons, obstacle, "cannot run");
}

DEFINE_ENUM_TO_STRING(resource_state_to_string, resource_state, state, RESOURCE_STATE_COUNT_, "?",
		      "unknown", "offline", "starting", "online", "stopping", "start-failed",
		      "stop-failed", "standby")

DEFINE_ENUM_TO_STRING(monitor_status_to_string, monitor_status, status, MONITOR_STATUS_COUNT_, "?",
		      "offline", "normal", "caution", "error", "suspended", "unused")

/* Returns the name that the configuration uses for a final action. */
const char *final_action_to_string(enum final_action action)
{
	static const char *const names[FINAL_ACTION_COUNT_] = {
		[FINAL_NONE] = "none",
		[FINAL_CONTINUE] = "continue",
		[FINAL_STOP_GROUP] = "stop-group",
		[FINAL_STOP_SERVICE] = "stop-service",
		[FINAL_SHUTDOWN] = "shutdown",
		[FINAL_REBOOT] = "reboot",
		[FINAL_STOP_RESOURCE] = "stop-resource",
		[FINAL_PANIC] = "panic",
		[FINAL_WATCHDOG_RESET] = "watchdog-reset",
		[FINAL_WATCHDOG_PANIC] = "watchdog-panic",
		[FINAL_BMC_RESET] = "bmc-reset",
		[FINAL_BMC_OFF] = "bmc-off",
		[FINAL_BMC_CYCLE] = "bmc-cycle",
		[FINAL_BMC_NMI] = "bmc-nmi",
		[FINAL_IO_FENCE] = "io-fence",
	};
	return NAME_OF(names, action);
}

const char *event_request_command_name(uint64_t kind)
{
	static const char *const words[REQUEST_KIND_COUNT_] = {
		[REQUEST_GROUP_START] = "group start",
		[REQUEST_GROUP_STOP] = "group stop",
		[REQUEST_GROUP_MOVE] = "group move",
		[REQUEST_NODE_START] = "node start",
		[REQUEST_NODE_STOP] = "node stop",
		[REQUEST_NODE_SHUTDOWN] = "node shutdown",
		[REQUEST_NODE_REBOOT] = "node reboot",
		[REQUEST_RESOURCE_START] = "resource start",
		[REQUEST_RESOURCE_STOP] = "resource stop",
		[REQUEST_MONITOR_SUSPEND] = "monitor suspend",
		[REQUEST_MONITOR_RESUME] = "monitor resume",
		[REQUEST_MONITOR_FAIL] = "monitor fail",
		[REQUEST_MONITOR_UNFAIL] = "monitor unfail",
		[REQUEST_CLUSTER_START] = "cluster start",
		[REQUEST_CLUSTER_STOP] = "cluster stop",
		[REQUEST_CLUSTER_SUSPEND] = "maintenance on",
		[REQUEST_CLUSTER_RESUME] = "maintenance off",
		[REQUEST_CLUSTER_SHUTDOWN] = "cluster shutdown",
		[REQUEST_CLUSTER_REBOOT] = "cluster reboot",
		[REQUEST_RATIO_SET] = "timeouts set",
		[REQUEST_RATIO_RESET] = "timeouts reset",
		[REQUEST_CONFIG] = "config apply",
		[REQUEST_VOLUME_PROMOTE] = "volume promote",
		[REQUEST_SITE_PROMOTE] = "site promote",
		[REQUEST_SITE_DEMOTE] = "site demote",
		[REQUEST_GROUP_PAUSE] = "group stop (for config apply)",
		[REQUEST_FENCE_CONFIRM] = "fence confirm",
		[REQUEST_NODE_STANDBY] = "node standby",
		[REQUEST_NODE_UNSTANDBY] = "node unstandby",
		[REQUEST_NODE_SUSPEND] = "maintenance on --node",
		[REQUEST_NODE_RESUME] = "maintenance off --node",
		[REQUEST_GROUP_SUSPEND] = "maintenance on --group",
		[REQUEST_GROUP_RESUME] = "maintenance off --group",
		[REQUEST_GROUP_CLEAR_LEAK] = "group clear-leak",
		[REQUEST_FORCE_QUORUM] = "cluster force-quorum",
	};

	return kind < REQUEST_KIND_COUNT_ && words[kind] ? words[kind] : "unknown";
}

DEFINE_ENUM_TO_STRING(reply_code_to_string, reply_code, code, REPLY_CODE_COUNT_, "?", "none",
		      "accepted", "nothing-to-do", "no-quorum", "busy", "bad-target", "target-down",
		      "no-target", "offline", "store-failed", "timeout", "maintenance", "excluded",
		      "monitor-error", "bad-value", "not-ready", "target-up", "not-confirmed-down",
		      "unmet-prerequisite", "colocated", "wrong-node", "needed", "stale-replica",
		      "old-version", "standby-not-ready")

DEFINE_ENUM_TO_STRING(switchover_state_to_string, switchover_state, state, SWITCHOVER_STATE_COUNT_,
		      "?", "safe", "not-in-sync", "unverified")

DEFINE_ENUM_TO_STRING(site_role_to_string, site_role, role, SITE_ROLE_COUNT_, "?", "passive",
		      "taking", "active", "leaving")

DEFINE_ENUM_TO_STRING(replica_state_to_string, replica_state, state, REPLICA_STATE_COUNT_, "?",
		      "unknown", "none", "whole", "old", "partial", "failed", "split",
		      "rolled-back")

DEFINE_ENUM_TO_STRING(fence_state_to_string, fence_state, state, FENCE_STATE_COUNT_, "?", "idle",
		      "delayed", "running", "failed", "confirmed")

DEFINE_ENUM_TO_STRING(fence_check_to_string, fence_check, check, FENCE_CHECK_COUNT_, "?", "none",
		      "unknown", "normal", "degraded", "error")
