/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_STANDBY_CHECK_H
#define HF_AGENT_DAEMON_NODE_STANDBY_CHECK_H

/*
 * Periodically rehearses the start of the services for which this node is a standby, and compares
 * them with the owner's (G16c). holdfast-tool does the work (agent/operations/steps/standby.c).
 */

#include "agent/daemon/context.h"
#include "include/ipc/status_shm.h"

#include <jansson.h>

/* The texts are "" if there is no such finding. */
struct standby_result {
	char resource[NAME_SIZE];
	char failure[EVENT_TEXT_SIZE], found[STANDBY_TOPIC_COUNT_][EVENT_TEXT_SIZE];
	bool saw_failure, saw[STANDBY_TOPIC_COUNT_]; /* in the last check, even if unconfirmed */
	bool differs_in_files;
	ha_time due; /* zero: not scheduled yet */
};

/* All fields but `ctx` start as zero. */
struct standby_check {
	struct daemon_context *ctx;
	struct standby_result results[RESOURCES_MAX]; /* indexed by resource */
	struct standby_result launcher;
	/* the differences of all nodes, according to their events */
	struct standby_difference differences[STANDBY_DIFFERENCES_MAX];
	uint32_t job;	   /* 0 if none runs */
	int output;	   /* the memory file of that job */
	uint16_t resource; /* of the latest job */
	bool outdated;	   /* the result of that job is to be discarded */
	bool unreported;   /* `results` may have other differences than the events show */
	ha_time idle_until;
};

void standby_check_start_if_due(struct standby_check *check, ha_time now);
/* Checks all services again soon, because their files or the accepted findings have changed. */
void standby_check_repeat(struct standby_check *check);
/* Call this after a reload, which changes the resource indexes. */
void standby_check_reload(struct standby_check *check);
/* Call this with the events of all nodes, in order. */
void standby_check_apply_event(struct standby_check *check, const struct event *event);
/* Returns the node's finding about the group, or with a `group` of NULL an unused entry. */
struct standby_difference *standby_check_find(struct standby_check *check, const char *group,
					      uint8_t node, uint8_t topic);
/* Returns why the start of the group would fail on this node, or NULL if no reason is known. */
const char *standby_check_get_failure(const struct standby_check *check, uint16_t group);

/*
 * Returns the "context" of a unit's steps (agent/operations/steps/standby.h), which is empty if the
 * unit is not a resource. Returns NULL if memory is short.
 */
json_t *standby_check_describe_unit(const struct daemon_context *ctx, const char *unit);
json_t *standby_check_describe_resource(const struct daemon_context *ctx, uint16_t index);
/* Likewise for the node's own files (G16f). It is empty if this node does not share them. */
json_t *standby_check_describe_node(const struct daemon_context *ctx);
#define SUBJECT_SIZE (NAME_SIZE + sizeof FOLLOWED_DATABASE_SUFFIX)
/* Returns the name under which the steps know a resource, or "/" if they do not. */
const char *standby_check_get_subject(const struct resource_config *r,
				      char ret[static SUBJECT_SIZE]);
/* Returns the node on which the group is online, or NODE_NONE. */
uint8_t standby_check_find_owner(const struct daemon_context *ctx, uint16_t group);
/* Returns the members of the installed view, and this node. */
node_mask standby_check_get_members(const struct daemon_context *ctx);

#endif
