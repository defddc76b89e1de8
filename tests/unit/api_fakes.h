/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_API_FAKES_H
#define HF_TESTS_UNIT_API_FAKES_H

/*
 * A fake core that answers queries from a table, and a fake client that records the replies it
 * receives. These functions replace the real ones (tests/unit/fake.h).
 */
#include "include/predict.h"
#include "tests/unit/api_fixture.h"
#include "tests/unit/fake.h"

#define NODES 3
#define ANY   NODE_NONE

enum { WEB, DB, LOG, GROUPS };
enum { FIP1, EXEC1, RESOURCES }; /* Both resources belong to the group web. */

/* ---- fake core ---- */

static struct fake_core_state {
	struct core_self_info self;
	struct core_peer_info peer[NODES];
	struct core_fence_info fence[NODES];
	struct core_group_info group[GROUPS];
	enum resource_state resource[RESOURCES][NODES];
	struct core_cluster_info cluster;
	struct core_monitor_info monitor;
	struct core_event posted; /* The most recently posted request. */
	unsigned int n_posted;
} fake_core;

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = fake_core.self;
}

FAKE(void, core_get_peer_info)
(const struct core *, uint8_t node, ha_time, struct core_peer_info *ret)
{
	*ret = fake_core.peer[node];
}

FAKE(void, core_get_fence_info)
(const struct core *, uint8_t target, ha_time, struct core_fence_info *ret)
{
	*ret = fake_core.fence[target];
}

FAKE(struct hold, core_find_hold)(const struct core *, uint8_t, uint16_t, uint8_t)
{
	return (struct hold){.kind = HOLD_NONE};
}

FAKE(void, core_get_group_info)
(const struct core *, uint16_t group, ha_time, struct core_group_info *ret)
{
	*ret = fake_core.group[group];
}

FAKE(void, core_predict)
(const struct core *, enum node_loss, void *, struct prediction ret[static NODES_MAX])
{
	for (unsigned int n = 0; n < NODES; n++)
		for (unsigned int g = 0; g < GROUPS; g++)
			ret[n].groups[g] = (struct group_prediction){.node = NODE_NONE,
								     .outage = OUTAGE_NOT_PLACED,
								     .waits_for = UINT16_MAX};
}

FAKE(void, core_get_cluster_info)(const struct core *, ha_time, struct core_cluster_info *ret)
{
	*ret = fake_core.cluster;
}

FAKE(void, core_get_monitor_info)
(const struct core *, uint16_t monitor, struct core_monitor_info *ret)
{
	assert_int_equal(monitor, 0);
	*ret = fake_core.monitor;
}

FAKE(void, core_get_site_info)(const struct core *, ha_time, struct core_site_info *ret)
{
	*ret = (struct core_site_info){};
}

FAKE(void, core_get_disk_info)(const struct core *, ha_time, struct core_disk_info *ret)
{
	*ret = (struct core_disk_info){};
}

FAKE(enum resource_state, core_get_resource_state)
(const struct core *, uint16_t resource, uint8_t node)
{
	return fake_core.resource[resource][node];
}

FAKE(node_mask, core_get_failed_probes)(const struct core *, uint16_t)
{
	return 0;
}

FAKE(uint8_t, core_get_working_links)(const struct core *, uint8_t, uint8_t)
{
	return 1;
}

FAKE(uint64_t, core_get_request_revision)(const struct core *, const struct request *about)
{
	return 100U + about->kind;
}

/* Resets the fake core to three members, with all groups running on the first node. */
static inline void reset_to_healthy_cluster(void)
{
	fake_core = (struct fake_core_state){.self = {.quorate = true, .view.members = 7}};
	for (unsigned int n = 0; n < NODES; n++) {
		fake_core.peer[n] = (struct core_peer_info){
			.state = PEER_MEMBER, .mode = NODE_MODE_ONLINE, .incarnation = 7};
		fake_core.fence[n].executor = NODE_NONE;
		fake_core.monitor.on[n].status = MONITOR_NORMAL;
		fake_core.resource[FIP1][n] = fake_core.resource[EXEC1][n] =
			n == 0 ? RESOURCE_ONLINE : RESOURCE_OFFLINE;
	}
	for (unsigned int g = 0; g < GROUPS; g++)
		fake_core.group[g] = (struct core_group_info){.desired.target_state = TARGET_ONLINE,
							      .state = GROUP_ONLINE,
							      .may_run_on = NODE_NONE,
							      .waits_for = UINT16_MAX};
}

/* ---- fake client ---- */

struct varlink_call {
	char method[64];
	bool more, oneway, viewer;
	/* The remaining fields record the replies to the call. */
	unsigned int n_more;
	json_t *last;	   /* Parameters of the latest reply or error. */
	const char *error; /* Error name without the interface; NULL if none. */
	bool ended, dropped;
};

static json_t *replies; /* Every reply of the current test, freed in the teardown. */

FAKE(bool, varlink_reply_more)(struct varlink_call *call, json_t *parameters)
{
	assert_false(call->ended);
	(void)json_array_append_new(replies, parameters);
	call->last = parameters;
	call->n_more++;
	return true;
}

FAKE(void, varlink_finish_delegated_call)(struct varlink_call *call, bool whole)
{
	assert_false(call->ended);
	call->ended = true;
	call->dropped = !whole;
}

FAKE(void, varlink_reply)(struct varlink_call *call, json_t *parameters)
{
	(void)json_array_append_new(replies, parameters);
	call->last = parameters;
	varlink_finish_delegated_call(call, true);
}

FAKE(void, varlink_reply_error)(struct varlink_call *call, const char *error, json_t *parameters)
{
	call->error = strrchr(error, '.') + 1;
	varlink_reply(call, parameters);
}

FAKE(void, varlink_reply_invalid_param)(struct varlink_call *call, const char *)
{
	varlink_reply_error(call, "org.varlink.service.InvalidParameter", NULL);
}

FAKE(const char *, varlink_call_method)(const struct varlink_call *call)
{
	return call->method;
}

FAKE(bool, varlink_call_wants_more)(const struct varlink_call *call)
{
	return call->more;
}

FAKE(const void *, varlink_call_client)(const struct varlink_call *call)
{
	return call;
}

FAKE(const char *, varlink_call_command)(const struct varlink_call *)
{
	return "";
}

FAKE(uid_t, varlink_call_uid)(const struct varlink_call *)
{
	return 1017;
}

/* Returns a string member of the latest reply, or "" if the reply has no such member. */
static inline const char *last_reply_string(const struct varlink_call *call, const char *member)
{
	return json_string_value(json_object_get(call->last, member)) ?: "";
}

/*
 * Starts a new call of `method`, such as "GroupStart". `parameters` is in the syntax of
 * json_from_text().
 */
static inline void call_method(struct varlink_call *call, varlink_handler *handler,
			       const char *method, const char *parameters)
{
	json_t *json = json_from_text(parameters);

	*call = (struct varlink_call){.more = call->more};
	(void)snprintf(call->method, sizeof call->method, VARLINK_INTERFACE "%s", method);
	handler(call, json, &api);
	json_decref(json);
}

/* ---- the daemon, and the manager's view of it ---- */

static struct config config;
static struct daemon_context host;
static struct request_context q;

static inline void host_post(struct daemon_context *, const struct core_event *event)
{
	fake_core.posted = *event;
	fake_core.n_posted++;
}

static inline void host_noop(struct daemon_context *)
{
}

FAKE(uint64_t, store_count_lost_events)(const struct store *)
{
	return 0;
}

FAKE(void, state_copy_refresh)(struct request_context *question)
{
	status_shm_write(&api, false);
	health_input_collect(question);
}

static inline int api_fixture_setup(void **)
{
	static struct health_input facts;

	config = (struct config){
		.cluster_name = "cluster1",
		.n_nodes = NODES,
		.nodes = {{.name = "n1"}, {.name = "n2"}, {.name = "n3"}},
		.n_groups = GROUPS,
		.groups = {{.name = "web", .n_nodes = 2, .nodes = {0, 1}},
			   {.name = "db", .n_nodes = 2, .nodes = {0, 1}},
			   {.name = "log"}},
		.n_resources = RESOURCES,
		.resources = {{.name = "fip1"}, {.name = "exec1"}},
		.n_monitors = 1,
		.monitors = {{.name = "http", .nodes = 7}},
	};
	for (unsigned int n = 0; n < NODES; n++)
		config.nodes[n].votes = 1;
	host = (struct daemon_context){.config = &config,
				       .post_event = host_post,
				       .run_iteration = host_noop,
				       .publish_events = host_noop};
	init_idle_api(&host);
	assert_int_equal(status_shm_open(&api), 0);
	assert_int_equal(manager_new(&api, &api.manager), 0);
	q = (struct request_context){
		.config = &config, .shm = api.shm, .health = &facts, .now = {USEC_PER_SEC}};
	replies = json_array();
	reset_to_healthy_cluster();
	return 0;
}

static inline int api_fixture_teardown(void **)
{
	api.manager = manager_free(api.manager);
	status_shm_close(&api);
	json_decref(replies);
	return 0;
}

#define API_TEST(name) TEST(name, api_fixture_setup, api_fixture_teardown)

#endif
