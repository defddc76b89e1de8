/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_REQUEST_H
#define HF_INCLUDE_REQUEST_H

/*
 * Maps each kind of request to the type of object that it refers to. The core uses this mapping to
 * execute a request, holdfastd to submit it, and the manager to report its result. The heartbeat
 * format depends on the mapping too (docs/design/wire.md).
 */

#include "include/cluster.h"

enum request_object_type {
	REQUEST_ON_NOTHING,
	REQUEST_ON_GROUP,
	REQUEST_ON_RESOURCE,
	REQUEST_ON_MONITOR,
	REQUEST_ON_NODE,
	REQUEST_ON_CLUSTER, /* the request concerns all nodes */
	REQUEST_ON_MODE,    /* the request concerns maintenance mode */
	REQUEST_ON_RATIO,
	REQUEST_ON_CONFIG,
	REQUEST_ON_VOLUME,
	REQUEST_ON_SITE
};

/* `kind` is an enum request_kind. Returns REQUEST_ON_NOTHING for an unknown kind. */
static inline enum request_object_type request_kind_object_type(uint8_t kind)
{
	static const enum request_object_type types[REQUEST_KIND_COUNT_] = {
		[REQUEST_GROUP_START] = REQUEST_ON_GROUP,
		[REQUEST_GROUP_STOP] = REQUEST_ON_GROUP,
		[REQUEST_GROUP_MOVE] = REQUEST_ON_GROUP,
		[REQUEST_RESOURCE_START] = REQUEST_ON_RESOURCE,
		[REQUEST_RESOURCE_STOP] = REQUEST_ON_RESOURCE,
		[REQUEST_MONITOR_SUSPEND] = REQUEST_ON_MONITOR,
		[REQUEST_MONITOR_RESUME] = REQUEST_ON_MONITOR,
		[REQUEST_MONITOR_FAIL] = REQUEST_ON_MONITOR,
		[REQUEST_MONITOR_UNFAIL] = REQUEST_ON_MONITOR,
		[REQUEST_NODE_START] = REQUEST_ON_NODE,
		[REQUEST_NODE_STOP] = REQUEST_ON_NODE,
		[REQUEST_NODE_SHUTDOWN] = REQUEST_ON_NODE,
		[REQUEST_NODE_REBOOT] = REQUEST_ON_NODE,
		[REQUEST_FENCE_CONFIRM] = REQUEST_ON_NODE,
		[REQUEST_CLUSTER_START] = REQUEST_ON_CLUSTER,
		[REQUEST_CLUSTER_STOP] = REQUEST_ON_CLUSTER,
		[REQUEST_CLUSTER_SHUTDOWN] = REQUEST_ON_CLUSTER,
		[REQUEST_CLUSTER_REBOOT] = REQUEST_ON_CLUSTER,
		[REQUEST_CLUSTER_SUSPEND] = REQUEST_ON_MODE,
		[REQUEST_CLUSTER_RESUME] = REQUEST_ON_MODE,
		[REQUEST_RATIO_SET] = REQUEST_ON_RATIO,
		[REQUEST_RATIO_RESET] = REQUEST_ON_RATIO,
		[REQUEST_CONFIG] = REQUEST_ON_CONFIG,
		[REQUEST_VOLUME_PROMOTE] = REQUEST_ON_VOLUME,
		[REQUEST_SITE_PROMOTE] = REQUEST_ON_SITE,
		[REQUEST_SITE_DEMOTE] = REQUEST_ON_SITE,
		[REQUEST_GROUP_PAUSE] = REQUEST_ON_GROUP,
		[REQUEST_NODE_STANDBY] = REQUEST_ON_NODE,
		[REQUEST_NODE_UNSTANDBY] = REQUEST_ON_NODE,
		[REQUEST_NODE_SUSPEND] = REQUEST_ON_NODE,
		[REQUEST_NODE_RESUME] = REQUEST_ON_NODE,
		[REQUEST_GROUP_SUSPEND] = REQUEST_ON_GROUP,
		[REQUEST_GROUP_RESUME] = REQUEST_ON_GROUP,
		[REQUEST_GROUP_CLEAR_LEAK] = REQUEST_ON_GROUP,
		[REQUEST_FORCE_QUORUM] = REQUEST_ON_NODE,
	};

	return kind < REQUEST_KIND_COUNT_ ? types[kind] : REQUEST_ON_NOTHING;
}

/* Returns whether the receiving node executes a request of this kind itself (X11, V17). */
static inline bool request_kind_is_local(uint8_t kind)
{
	return kind == REQUEST_FENCE_CONFIRM || kind == REQUEST_FORCE_QUORUM;
}

/* Returns whether `kind` begins or ends standby or maintenance mode of a node or group. */
static inline bool request_kind_sets_service_mode(uint8_t kind)
{
	return kind >= REQUEST_NODE_STANDBY && kind <= REQUEST_GROUP_RESUME;
}

#endif
