/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_API_FAKES_H
#define HF_TESTS_UNIT_API_FAKES_H

/* A core whose answers are a table, and a client that keeps what it is told. These functions stand
 * in for the real ones (tests/unit/fake.h). */
#include "tests/unit/api_world.h"
#include "tests/unit/fake.h"

#define NODES 3
#define ANY   NODE_NONE

enum { WEB, DB, LOG, GROUPS };
enum { FIP1, EXEC1, RESOURCES }; /* both of web */

/* ---- the core ---- */

static struct world {
	struct core_self_info self;
	struct core_peer_info peer[NODES];
	struct core_fence_info fence[NODES];
	struct core_group_info group[GROUPS];
	enum resource_state resource[RESOURCES][NODES];
	struct core_cluster_info cluster;
	struct core_monitor_info monitor;
	struct core_event posted; /* the newest request */
	unsigned int n_posted;
} world;

FAKE(void, core_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = world.self;
}

FAKE(void, core_peer_info)(const struct core *, uint8_t node, ha_time, struct core_peer_info *ret)
{
	*ret = world.peer[node];
}

FAKE(void, core_fence_info)
(const struct core *, uint8_t target, ha_time, struct core_fence_info *ret)
{
	*ret = world.fence[target];
}

FAKE(void, core_group_info)
(const struct core *, uint16_t group, ha_time, struct core_group_info *ret)
{
	*ret = world.group[group];
}

FAKE(void, core_cluster_info)(const struct core *, ha_time, struct core_cluster_info *ret)
{
	*ret = world.cluster;
}

FAKE(void, core_monitor_info)(const struct core *, uint16_t monitor, struct core_monitor_info *ret)
{
	assert_int_equal(monitor, 0);
	*ret = world.monitor;
}

FAKE(void, core_site_info)(const struct core *, ha_time, struct core_site_info *ret)
{
	*ret = (struct core_site_info){};
}

FAKE(void, core_disk_info)(const struct core *, ha_time, struct core_disk_info *ret)
{
	*ret = (struct core_disk_info){};
}

FAKE(enum resource_state, core_resource_state)(const struct core *, uint16_t resource, uint8_t node)
{
	return world.resource[resource][node];
}

FAKE(uint8_t, core_paths)(const struct core *, uint8_t, uint8_t)
{
	return 1;
}

FAKE(uint64_t, core_newest)(const struct core *, const struct request *about)
{
	return 100U + about->kind;
}

/* Three members, and all runs on the first one. */
static inline void calm(void)
{
	world = (struct world){.self = {.quorate = true, .view.members = 7}};
	for (unsigned int n = 0; n < NODES; n++) {
		world.peer[n] = (struct core_peer_info){
			.state = PEER_MEMBER, .mode = NODE_MODE_ONLINE, .incarnation = 7};
		world.fence[n].executor = NODE_NONE;
		world.monitor.on[n].status = MONITOR_NORMAL;
		world.resource[FIP1][n] = world.resource[EXEC1][n] =
			n == 0 ? RESOURCE_ONLINE : RESOURCE_OFFLINE;
	}
	for (unsigned int g = 0; g < GROUPS; g++)
		world.group[g] = (struct core_group_info){.intent.wanted = WANTED_ONLINE,
							  .state = GROUP_ONLINE,
							  .may_run_on = NODE_NONE,
							  .waits_for = UINT16_MAX};
}

/* ---- the client ---- */

struct ctl_call {
	char method[64];
	bool more, oneway, viewer;
	/* what it was told */
	unsigned int n_more;
	json_t *last;	   /* the parameters of the newest reply or error */
	const char *error; /* without its interface; NULL: none */
	bool ended, dropped;
};

static json_t *replies; /* all of a test, to be freed */

FAKE(bool, ctl_reply_more)(struct ctl_call *call, json_t *parameters)
{
	assert_false(call->ended);
	(void)json_array_append_new(replies, parameters);
	call->last = parameters;
	call->n_more++;
	return true;
}

FAKE(void, ctl_replied)(struct ctl_call *call, bool whole)
{
	assert_false(call->ended);
	call->ended = true;
	call->dropped = !whole;
}

FAKE(void, ctl_reply)(struct ctl_call *call, json_t *parameters)
{
	(void)json_array_append_new(replies, parameters);
	call->last = parameters;
	ctl_replied(call, true);
}

FAKE(void, ctl_reply_error)(struct ctl_call *call, const char *error, json_t *parameters)
{
	call->error = strrchr(error, '.') + 1;
	ctl_reply(call, parameters);
}

FAKE(void, ctl_reply_invalid)(struct ctl_call *call, const char *)
{
	ctl_reply_error(call, "org.varlink.service.InvalidParameter", NULL);
}

FAKE(const char *, ctl_call_method)(const struct ctl_call *call)
{
	return call->method;
}

FAKE(bool, ctl_call_wants_more)(const struct ctl_call *call)
{
	return call->more;
}

FAKE(const void *, ctl_call_client)(const struct ctl_call *call)
{
	return call;
}

FAKE(uid_t, ctl_call_uid)(const struct ctl_call *)
{
	return 1017;
}

/* A member of what the client was told last; "": there is none. */
static inline const char *said(const struct ctl_call *call, const char *member)
{
	return json_string_value(json_object_get(call->last, member)) ?: "";
}

/* A new call of `method`, such as "GroupStart". `parameters`: for json_of(). */
static inline void call_method(struct ctl_call *call, ctl_handler *handler, const char *method,
			       const char *parameters)
{
	json_t *json = json_of(parameters);

	*call = (struct ctl_call){.more = call->more};
	(void)snprintf(call->method, sizeof call->method, CTL_INTERFACE "%s", method);
	handler(call, json, &api);
	json_decref(json);
}

/* ---- the agent, and what the manager sees of it ---- */

static struct config config;
static struct host host;
static struct question q;

static inline void host_post(struct host *, const struct core_event *event)
{
	world.posted = *event;
	world.n_posted++;
}

static inline void host_stays(struct host *)
{
}

FAKE(uint64_t, store_events_lost)(const struct store *)
{
	return 0;
}

FAKE(void, look)(struct question *question)
{
	board_write(&api, false);
	facts_collect(question);
}

static inline int world_begin(void **)
{
	static struct verdict_facts facts;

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
	host = (struct host){
		.config = &config, .post = host_post, .turn = host_stays, .publish = host_stays};
	api_begin(&host);
	assert_int_equal(board_open(&api), 0);
	assert_int_equal(manager_new(&api, &api.manager), 0);
	q = (struct question){
		.config = &config, .board = api.board, .facts = &facts, .now = {USEC_PER_SEC}};
	replies = json_array();
	calm();
	return 0;
}

static inline int world_end(void **)
{
	api.manager = manager_free(api.manager);
	board_close(&api);
	json_decref(replies);
	return 0;
}

#define WORLD_TEST(name) TEST(name, world_begin, world_end)

#endif
