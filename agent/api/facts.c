/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies from the core what the verdict is made from. */
#include "agent/api/fence.h"
#include "agent/api/internal.h"
#include "agent/machine/obstacle.h"
#include "util/clock.h"
#include "util/echo.h"

#include <stdio.h>
#include <string.h>

/* The links that are configured for both nodes, and on which one does not hear the other. */
static uint8_t links_down(const struct host *host, uint8_t a, uint8_t b)
{
	uint8_t heard = core_paths(host->core, a, b) & core_paths(host->core, b, a), down = 0;
	const struct config *config = host->config;

	for (uint8_t k = 0; k < config->n_links; k++) {
		bool used = config->nodes[a].link[k].ss_family != AF_UNSPEC &&
			    config->nodes[b].link[k].ss_family != AF_UNSPEC;

		if (used && !(heard & 1U << k))
			down |= (uint8_t)(1U << k);
	}
	return down;
}

/* Links that are down, only between members whose agents run: other nodes tell nothing. */
static void collect_links(struct api *api, uint8_t a)
{
	struct verdict_node *nodes = api->facts->nodes;

	for (uint8_t b = 0; b < a; b++) {
		bool told = nodes[a].member && nodes[b].member && !nodes[a].stalled_us &&
			    !nodes[b].stalled_us;
		uint8_t down = told ? links_down(api->host, a, b) : 0;

		nodes[a].links_down[b] = nodes[b].links_down[a] = down;
	}
}

#define STRANGE_US (4 * USEC_PER_SEC) /* some of it is looked for once a second */

/* The trouble at `at` is recent, and no good heartbeat has come on that link since. */
static bool is_new(const struct hb_link_stats *s, ha_time at, ha_time now)
{
	return ha_time_before(s->last_heard, at) && ha_time_since(now, at) < STRANGE_US;
}

/* What comes from the addresses of a node that is not heard, on any link: words only. */
static void collect_strange(struct api *api, uint8_t n, ha_time now)
{
	struct verdict_node *fact = &api->facts->nodes[n];
	struct hb_link_stats s;

	for (uint8_t k = 0; k < api->host->config->n_links && !fact->reached; k++) {
		hb_lan_link_stats(api->lan, n, k, &s);
		fact->unheard |= is_new(&s, s.unheard_at, now);
		if (is_new(&s, s.refused_at, now)) {
			fact->refused = (uint8_t)s.refusal;
			(void)config_link_text(&s.strange_address, fact->strange_address);
		}
		if (is_new(&s, s.closed_at, now)) {
			fact->closed = true;
			fact->firewall = s.firewall;
		}
	}
}

/* The node starts or stops. One that is heard but in no view is "starting" while that lasts. */
static bool is_changing(const struct core_peer_info *info)
{
	bool starting = info->phase == NODE_MODE_STARTING,
	     stopping = info->phase == NODE_MODE_STOPPING;

	return (starting || stopping) && (info->phase != info->mode || info->state == PEER_MEMBER ||
					  info->state == PEER_HEARD);
}

static void collect_node(struct api *api, uint8_t n, const struct core_self_info *self, ha_time now)
{
	const struct node_config *config = &api->host->config->nodes[n];
	struct verdict_node *fact = &api->facts->nodes[n];
	struct core_peer_info info;

	core_peer_info(api->host->core, n, now, &info);
	*fact = (struct verdict_node){
		.votes = config->votes,
		.hosts = !config->witness,
		.removed = config->removed,
		.member = node_mask_has(self->view.members, n),
		.state = info.state,
		.config_differs = info.config_differs,
		.no_commands = api->reach ? reach_problem(api->reach, n) : NULL,
		.changing = is_changing(&info),
		.leaving = info.mode == NODE_MODE_STOPPING || info.mode == NODE_MODE_STOPPED,
		.reached = n == api->host->self || info.paths,
		.agent_gone = info.agent_gone,
		.keeps_us_out = info.keeps_us_out,
		.hears = info.hears,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	fact->stalled_us = info.state == PEER_STALLED ? info.stalled_us : 0;
	fact->usable = fact->member && info.mode == NODE_MODE_ONLINE && !fact->stalled_us;
	collect_links(api, n);
	collect_strange(api, n, now);
}

/* The newest view that somebody tells of, while this node is in none. */
static void collect_elsewhere(struct api *api, ha_time now)
{
	struct verdict_facts *facts = api->facts;
	struct core_peer_info info;
	uint64_t newest = 0;

	facts->elsewhere = 0;
	for (uint8_t n = 0; n < facts->n_nodes && !facts->quorate; n++) {
		core_peer_info(api->host->core, n, now, &info);
		if (!info.paths || info.installed.epoch <= newest)
			continue;
		newest = info.installed.epoch;
		facts->elsewhere = info.installed.members;
	}
	if (node_mask_has(facts->elsewhere, api->host->self))
		facts->elsewhere = 0; /* it is about to be in it */
}

static void collect_fencing(struct api *api, uint8_t n, ha_time now)
{
	struct verdict_node *fact = &api->facts->nodes[n];
	struct core_fence_info info;

	fence_look(api->host, n, now, &info);
	fact->fence_check = (uint8_t)fence_check_now(api->host, n, &info, now);
	fact->fence_state = info.state;
	fact->fence_executor = info.executor;
	fact->with = info.with;
}

static void collect_group(struct api *api, uint16_t g, ha_time now)
{
	const struct group_config *config = &api->host->config->groups[g];
	struct verdict_group *fact = &api->facts->groups[g];

	*fact = (struct verdict_group){.failover_manual = config->failover_manual};
	core_group_info(api->host->core, g, now, (struct core_group_info *)fact);
	fact->wanted = fact->intent.wanted == WANTED_ONLINE;
	fact->owner = fact->intent.owner;
	fact->failed_on |= fact->shut_out;
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	for (uint8_t n = 0; n < api->host->config->n_nodes; n++)
		if (fact->obstacle[n] != OBSTACLE_NONE)
			fact->obstacle_text[n] = obstacles_text(api->obstacles, g, n);
	if (fact->failed || fact->state == GROUP_STOP_FAILED)
		fact->failure = obstacles_text(api->obstacles, g, NODE_NONE);
	for (uint8_t i = 0; i < config->n_nodes; i++)
		fact->allowed |= node_bit(config->nodes[i]);
	fact->stopped_by_command = config->autostart && !fact->wanted &&
				   fact->intent.cause == CAUSE_ADMIN &&
				   fact->state == GROUP_OFFLINE;
}

/* Resources that a command stopped alone (rule G12); one that did not stop is told first. */
static void collect_resources(struct api *api)
{
	const struct config *config = api->host->config;
	unsigned int bit = 0; /* within its group: they stand in the order of groups */

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];
		struct verdict_group *group = &api->facts->groups[resource->group];
		bool runs;

		bit = i > 0 && resource[-1].group == resource->group ? bit + 1 : 0;
		group->n_resources++;
		if (!(group->intent.stopped[bit / 8] & 1U << bit % 8))
			continue;
		runs = group->current < config->n_nodes &&
		       core_resource_state(api->host->core, i, group->current) ==
			       RESOURCE_STOP_FAILED;
		if (group->n_stopped++ == 0 || (runs && !group->still_runs))
			(void)snprintf(group->stopped, NAME_SIZE, "%s", resource->name);
		group->still_runs |= runs;
	}
}

static void collect_monitor(struct api *api, uint16_t m)
{
	const struct monitor_config *config = &api->host->config->monitors[m];
	struct verdict_monitor *fact = &api->facts->monitors[m];
	struct core_monitor_info info;

	core_monitor_info(api->host->core, m, &info);
	*fact = (struct verdict_monitor){
		.critical = config->critical,
		.gate = config->gate,
		.group = config_monitor_group(api->host->config, config),
		.suspended = info.intent.suspended & config->nodes,
		.failing = info.intent.failing & config->nodes,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	for (uint8_t n = 0; n < api->host->config->n_nodes; n++) {
		if (info.on[n].status != MONITOR_ERROR)
			continue;
		fact->in_error |= node_bit(n);
		api->facts->nodes[n].unfit |= config->critical;
	}
}

/* What the core and the nodes say of volume `i`, which may be a database. */
static void collect_copies(struct api *api, uint8_t i, uint32_t id,
			   const uint8_t nodes[static VOLUME_COPIES])
{
	struct verdict_volume *fact = &api->facts->volumes[i];
	uint64_t now_s = clock_wall_us() / USEC_PER_SEC;

	core_volume_info(api->host->core, i, (struct core_volume_info *)fact);
	if (fact->intent.lost_s && fact->intent.lost_s < now_s)
		fact->old_us = (now_s - fact->intent.lost_s) * USEC_PER_SEC;
	for (uint8_t k = 0; k < VOLUME_COPIES; k++)
		fact->copies |= node_bit(nodes[k]);
	for (size_t k = 0; k < VOLUMES_MAX * VOLUME_COPIES; k++)
		if (api->troubles[k].id == id)
			fact->trouble[api->troubles[k].node] = api->troubles[k].text;
	if (fact->group != UINT16_MAX)
		api->facts->groups[fact->group].allowed &= fact->copies;
}

static void collect_volume(struct api *api, uint8_t i)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = &config->volumes[i];
	const struct volume_report *report = volumes_report(api->volumes, volume->id);
	uint16_t resource = config_volume_resource(config, i);
	struct verdict_volume *fact = &api->facts->volumes[i];

	*fact = (struct verdict_volume){
		.group = resource == UINT16_MAX ? UINT16_MAX : config->resources[resource].group,
		.deleted = volume->deleted_s != 0,
		.back = volume->back && strcmp(volume->back, VOLUME_BACK_NOW) != 0 ? volume->back
										   : NULL,
		.left_us = report && report->percent < 100 ? report->left_us : 0,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", volume->name);
	collect_copies(api, i, volume->id, volume->nodes);
	pair_facts(api, fact, volume->id);
}

static void collect_database(struct api *api, const struct database_config *database)
{
	const struct config *config = api->host->config;
	const struct resource_config *r = &config->resources[database->resource];
	uint8_t i = config_database_volume(config, database);

	api->facts->volumes[i] = (struct verdict_volume){.group = r->group, .database = true};
	memcpy(api->facts->volumes[i].name, r->name, NAME_SIZE);
	collect_copies(api, i, database->id, config->groups[r->group].nodes);
}

/* All thin volumes are in the same pool. */
static uint8_t used_percent(const struct api *api)
{
	const struct config *config = api->host->config;
	uint64_t used = 0;

	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_report *r = volumes_report(api->volumes, config->volumes[i].id);

		if (config->volumes[i].thin && r && r->pool_bytes > r->pool_free)
			used = 100 - r->pool_free * 100 / r->pool_bytes;
	}
	return (uint8_t)used;
}

/* One arbiter is enough: so the one that answers most often counts. */
static void collect_share(struct verdict_facts *facts, const struct arbiter_info *info)
{
	if (info->state == ARBITER_SILENT || info->percent <= facts->arbiter_percent)
		return;
	facts->arbiter_percent = info->percent;
	(void)snprintf(facts->arbiter_partly, sizeof facts->arbiter_partly, "%s",
		       info->percent < ECHO_GOOD_PERCENT ? info->address : "");
}

static void collect_arbiters(struct api *api)
{
	struct verdict_facts *facts = api->facts;
	struct arbiter_info info;

	facts->arbiter = config_has_arbiter(api->host->config);
	facts->arbiter_answers = facts->arbiter_own = false;
	facts->arbiter_silent[0] = facts->arbiter_partly[0] = '\0';
	facts->arbiter_percent = 0;
	for (size_t i = 0; arbiters_info(api->arbiters, i, &info); i++) {
		collect_share(facts, &info);
		facts->arbiter_answers |= info.state != ARBITER_SILENT;
		if (info.state != ARBITER_SILENT || facts->arbiter_silent[0])
			continue;
		facts->arbiter_own = info.own;
		(void)snprintf(facts->arbiter_silent, sizeof facts->arbiter_silent, "%s",
			       info.address);
	}
}

/* A member is not on the quorum disk, for longer than it takes to join or to find its slot. */
static bool is_off_disk(struct api *api, uint8_t n, ha_time now)
{
	const struct verdict_node *fact = &api->facts->nodes[n];

	if (!fact->member || !fact->usable || fact->on_disk || n == api->host->self ||
	    api->facts->disk.state != DISK_STATE_WORKS)
		api->on_disk_at[n] = now;
	return ha_time_since(now, api->on_disk_at[n]) >= api->host->config->quorum_disk.timeout_us;
}

static void collect_disk(struct api *api, ha_time now)
{
	struct verdict_facts *facts = api->facts;
	struct core_disk_info info;

	core_disk_info(api->host->core, now, &info);
	facts->disk.state = info.state;
	facts->disk.holders = info.holders;
	facts->disk.problem = disk_link_problem(api->disk);
	/* rule B9: it was in a view before it could read what a life that it has forgotten wrote */
	if (info.state == DISK_STATE_STARTING && info.answered_us != UINT64_MAX) {
		facts->disk.state = DISK_STATE_LOST;
		facts->disk.problem = "the state directory of this node was new. To use the disk, "
				      "restart holdfastd here";
	}
	for (uint8_t n = 0; n < NODES_MAX && n < facts->n_nodes; n++) {
		facts->nodes[n].on_disk = node_mask_has(info.fresh, n);
		facts->nodes[n].cut_off = node_mask_has(info.cut_off, n);
		facts->nodes[n].off_disk = is_off_disk(api, n, now);
	}
}

/* etcd answers, and yet something is wrong with it: the text, else NULL. */
static const char *etcd_warning(const struct api *api)
{
	const struct etcd_reply *reply =
		api->host->config->site.etcd ? etcd_link_reply(api->etcd) : NULL;

	return reply && reply->result >= 0 && *reply->text ? reply->text : NULL;
}

static void collect_cluster(struct api *api, ha_time now)
{
	struct core_cluster_info info;
	struct core_site_info site;

	core_cluster_info(api->host->core, now, &info);
	api->facts->suspended = info.intent.mode == CLUSTER_SUSPENDED;
	api->facts->ratio = info.intent.ratio;
	core_site_info(api->host->core, now, &site);
	api->facts->passive = site.known && !site.serves && site.term;
	api->facts->etcd_warning = etcd_warning(api);
	api->facts->by_word = site.by_word;
	api->facts->unconfirmed = site.role == SITE_ACTIVE && !site.serves && site.term &&
				  api->host->config->site.etcd &&
				  site.read_us >= api->host->config->site.lease_us;
	api->facts->ratio_left_us = info.ratio_left_us;
}

void facts_collect(struct api *api, ha_time now)
{
	struct verdict_facts *facts = api->facts;
	struct core_self_info *self = (struct core_self_info *)facts;

	core_self_info(api->host->core, now, self);
	facts->starting = !self->warm;
	facts->store_ok = !self->store_failed;
	facts->pool_used = used_percent(api);
	facts->self_mode = self->mode;
	facts->self = api->host->self;
	facts->port = api->host->config->port;
	facts->channel_port = api->host->config->channel_port;
	facts->key_file = api->host->config->key_file;
	facts->n_nodes = api->host->config->n_nodes;
	facts->n_groups = api->host->config->n_groups;
	facts->n_monitors = api->host->config->n_monitors;
	facts->n_volumes = config_core_volumes(api->host->config);
	collect_cluster(api, now);
	collect_elsewhere(api, now);
	collect_arbiters(api);
	facts->takeover_fence = api->host->config->takeover == TAKEOVER_FENCE;
	facts->fence_tie = config_fence_tie(api->host->config);
	for (uint8_t n = 0; n < facts->n_nodes; n++) {
		collect_node(api, n, self, now);
		facts->nodes[n].forgetful = node_mask_has(self->forgetful, n);
		collect_fencing(api, n, now);
	}
	collect_disk(api, now); /* after the nodes, which it marks, as monitors do */
	for (uint16_t g = 0; g < facts->n_groups; g++)
		collect_group(api, g, now);
	collect_resources(api);
	for (uint16_t m = 0; m < facts->n_monitors; m++)
		collect_monitor(api, m);
	for (uint8_t i = 0; i < api->host->config->n_volumes; i++)
		collect_volume(api, i);
	for (uint8_t i = 0; i < api->host->config->n_databases; i++)
		collect_database(api, &api->host->config->databases[i]);
}

void facts_tell_manager(struct api *api)
{
	struct verdict verdict;

	verdict_judge(api->facts, &verdict);
	notify_manager(api->notify, "STATUS=%s", verdict.text);
}
