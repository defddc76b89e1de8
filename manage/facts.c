/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Puts together from core and board what the verdict is made from (report/verdict.h). */
#include "manage/question.h"

#include "include/resource.h"
#include "report/command.h"
#include "util/clock.h"
#include "util/echo.h"

#include <stdio.h>
#include <string.h>

/* The links that are configured for both nodes, and on which one does not hear the other. */
static uint8_t links_down(const struct question *q, uint8_t a, uint8_t b)
{
	uint8_t heard = core_paths(q->core, a, b) & core_paths(q->core, b, a), down = 0;
	const struct config *config = q->config;

	for (uint8_t k = 0; k < config->n_links; k++) {
		bool used = config->nodes[a].link[k].ss_family != AF_UNSPEC &&
			    config->nodes[b].link[k].ss_family != AF_UNSPEC;

		if (used && !(heard & 1U << k))
			down |= (uint8_t)(1U << k);
	}
	return down;
}

/* Links that are down, only between members whose agents run: other nodes tell nothing. */
static void collect_links(const struct question *q, uint8_t a)
{
	struct verdict_node *nodes = q->facts->nodes;

	for (uint8_t b = 0; b < a; b++) {
		bool told = nodes[a].member && nodes[b].member && !nodes[a].stalled_us &&
			    !nodes[b].stalled_us;
		uint8_t down = told ? links_down(q, a, b) : 0;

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
static void collect_strange(const struct question *q, uint8_t n)
{
	struct verdict_node *fact = &q->facts->nodes[n];

	for (uint8_t k = 0; k < q->config->n_links && !fact->reached; k++) {
		const struct hb_link_stats s = q->board->nodes[n].links[k];

		fact->unheard |= is_new(&s, s.unheard_at, q->now);
		if (is_new(&s, s.refused_at, q->now)) {
			fact->refused = (uint8_t)s.refusal;
			(void)config_link_text(&s.strange_address, fact->strange_address);
		}
		if (is_new(&s, s.closed_at, q->now)) {
			fact->closed = true;
			fact->firewall = s.firewall;
		}
	}
}

static void collect_node(const struct question *q, uint8_t n, const struct core_self_info *self)
{
	const struct node_config *config = &q->config->nodes[n];
	struct verdict_node *fact = &q->facts->nodes[n];
	const char *no_commands = q->board->nodes[n].no_commands;
	struct core_peer_info info;

	core_peer_info(q->core, n, q->now, &info);
	*fact = (struct verdict_node){
		.votes = config->votes,
		.hosts = !config->witness,
		.removed = config->removed,
		.member = node_mask_has(self->view.members, n),
		.state = info.state,
		.config_differs = info.config_differs,
		.no_commands = *no_commands ? no_commands : NULL,
		.changing = node_is_changing(&info),
		.leaving = info.mode == NODE_MODE_STOPPING || info.mode == NODE_MODE_STOPPED,
		.reached = n == q->self || info.paths,
		.agent_gone = info.agent_gone,
		.keeps_us_out = info.keeps_us_out,
		.hears = info.hears,
		.connectivity = info.connectivity,
		.lacks_lease = info.lacks_lease,
		.delay_us = info.delay_us,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	fact->stalled_us = info.state == PEER_STALLED ? info.stalled_us : 0;
	fact->usable = fact->member && info.mode == NODE_MODE_ONLINE && !fact->stalled_us &&
		       !info.lacks_lease;
	/* A peer without kernel support never answers a probe. */
	for (uint8_t k = 0; info.kernel_known && k < q->config->n_links; k++)
		fact->links_lossy |= (uint8_t)(q->board->nodes[n].links[k].lossy << k);
	for (unsigned int kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++) {
		const char *text = q->board->nodes[n].network.text[kind];

		fact->network[kind] = *text ? text : NULL;
	}
	fact->disks = q->board->nodes[n].storage.disks;
	fact->n_disks = NODE_DISKS_MAX;
	fact->storage_problem = q->board->nodes[n].storage.problem;
	collect_links(q, n);
	collect_strange(q, n);
}

/* The newest view that somebody tells of, while this node is in none. */
static void collect_elsewhere(const struct question *q)
{
	struct verdict_facts *facts = q->facts;
	struct core_peer_info info;
	uint64_t newest = 0;

	facts->elsewhere = 0;
	for (uint8_t n = 0; n < facts->n_nodes && !facts->quorate; n++) {
		core_peer_info(q->core, n, q->now, &info);
		if (!info.paths || info.installed.epoch <= newest)
			continue;
		newest = info.installed.epoch;
		facts->elsewhere = info.installed.members;
	}
	if (node_mask_has(facts->elsewhere, q->self))
		facts->elsewhere = 0; /* it is about to be in it */
}

static void collect_fencing(const struct question *q, uint8_t n)
{
	struct verdict_node *fact = &q->facts->nodes[n];
	const struct fence_summary *summary = &q->board->nodes[n].fence;
	struct core_fence_info info;

	fence_look(q, n, &info);
	fact->fence_check = (uint8_t)fence_check_now(q, n, &info);
	fact->fence_pending = fence_is_pending(q, n, &info);
	fact->fence_survived =
		fence_is_recorded_off(q, n, &info) && !config_storage_levels(q->config, n);
	fact->fence_fault = *summary->fault ? summary->fault : NULL;
	fact->fence_on_failure = *summary->on_failure ? summary->on_failure : NULL;
	fact->fence_state = info.state;
	fact->fence_executor = info.executor;
	fact->with = info.with;
}

const char *facts_obstacle(const struct question *q, uint16_t group, uint8_t node)
{
	for (size_t i = 0; i < OBSTACLE_WORDS_MAX; i++) {
		const struct obstacle_word *word = &q->board->obstacles[i];

		if (word->text[0] && word->group == group && word->node == node)
			return word->text;
	}
	return NULL;
}

static void collect_group(const struct question *q, uint16_t g)
{
	const struct group_config *config = &q->config->groups[g];
	struct verdict_group *fact = &q->facts->groups[g];

	*fact = (struct verdict_group){.failover_manual = config->failover_manual};
	core_group_info(q->core, g, q->now, (struct core_group_info *)fact);
	fact->wanted = fact->intent.wanted == WANTED_ONLINE;
	fact->owner = fact->intent.owner;
	fact->failed_on |= fact->shut_out;
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	for (uint8_t n = 0; n < q->config->n_nodes; n++)
		if (fact->obstacle[n] != OBSTACLE_NONE)
			fact->obstacle_text[n] = facts_obstacle(q, g, n);
	if (fact->failed || fact->state == GROUP_STOP_FAILED)
		fact->failure = facts_obstacle(q, g, NODE_NONE);
	for (uint8_t i = 0; i < config->n_nodes; i++)
		fact->allowed |= node_bit(config->nodes[i]);
	fact->stopped_by_command = config->autostart && !fact->wanted &&
				   fact->intent.cause == CAUSE_ADMIN &&
				   fact->state == GROUP_OFFLINE;
}

/* Rule E16: the nodes that only a reservation keeps from writing to a shared disk. That is the
 * resource's own reservation, or the one by which a fence device has cut the node off (X13). */
static node_mask late_writers(const struct question *q, uint16_t disk)
{
	const struct resource_config *r = &q->config->resources[disk];
	struct shared_disk shared;
	node_mask found = 0;

	if (!r->type || !r->type->shared_disk || !r->type->shared_disk(r, &shared))
		return 0;
	for (uint8_t n = 0; n < q->config->n_nodes; n++) {
		enum resource_state state = core_resource_state(q->core, disk, n);
		struct core_peer_info peer;

		if (state == RESOURCE_OFFLINE)
			continue;
		core_peer_info(q->core, n, q->now, &peer);
		if (!shared.reservation && peer.proof != PROOF_CUT_OFF)
			continue;
		if (peer.proof == PROOF_NOT_CONFIRMED) /* a member, or its lease may last */
			found |= state == RESOURCE_STOP_FAILED ? node_bit(n) : 0;
		else if ((!proof_is_off(peer.proof) || peer.proof == PROOF_CUT_OFF) &&
			 !config_watchdog_enforces(q->config))
			found |= node_bit(n);
	}
	return found;
}

/* Resources that a command stopped alone (rule G12); one that did not stop is told first. */
static void collect_resources(const struct question *q)
{
	const struct config *config = q->config;
	unsigned int bit = 0; /* within its group: they stand in the order of groups */

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];
		struct verdict_group *group = &q->facts->groups[resource->group];
		bool runs;

		bit = i > 0 && resource[-1].group == resource->group ? bit + 1 : 0;
		group->n_resources++;
		group->late_writers |= late_writers(q, i);
		if (group->current < config->n_nodes &&
		    core_resource_state(q->core, i, group->current) == RESOURCE_STOPPING)
			group->stopping = resource->name;
		if (q->board->blind_monitors[i])
			group->blind_monitor = resource->name;
		if (!(group->intent.stopped[bit / 8] & 1U << bit % 8))
			continue;
		runs = group->current < config->n_nodes &&
		       core_resource_state(q->core, i, group->current) == RESOURCE_STOP_FAILED;
		if (group->n_stopped++ == 0 || (runs && !group->still_runs))
			(void)snprintf(group->stopped, NAME_SIZE, "%s", resource->name);
		group->still_runs |= runs;
	}
}

static void collect_monitor(const struct question *q, uint16_t m)
{
	const struct monitor_config *config = &q->config->monitors[m];
	struct verdict_monitor *fact = &q->facts->monitors[m];
	struct core_monitor_info info;

	core_monitor_info(q->core, m, &info);
	*fact = (struct verdict_monitor){
		.critical = config->critical,
		.gate = config->gate,
		.group = config_monitor_group(q->config, config),
		.suspended = info.intent.suspended & config->nodes,
		.failing = info.intent.failing & config->nodes,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	for (uint8_t n = 0; n < q->config->n_nodes; n++) {
		if (info.on[n].status != MONITOR_ERROR)
			continue;
		fact->in_error |= node_bit(n);
		q->facts->nodes[n].unfit |= config->critical;
	}
}

/* What the core and the nodes say of volume `i`, which may be a database. */
static void collect_copies(const struct question *q, uint8_t i, uint32_t id,
			   const uint8_t nodes[static VOLUME_COPIES])
{
	struct verdict_volume *fact = &q->facts->volumes[i];
	uint64_t now_s = clock_wall_us() / USEC_PER_SEC;

	core_volume_info(q->core, i, (struct core_volume_info *)fact);
	if (fact->intent.lost_s && fact->intent.lost_s < now_s)
		fact->old_us = (now_s - fact->intent.lost_s) * USEC_PER_SEC;
	for (uint8_t k = 0; k < VOLUME_COPIES; k++)
		fact->copies |= node_bit(nodes[k]);
	for (size_t k = 0; k < TROUBLES_MAX; k++)
		if (q->board->troubles[k].id == id)
			fact->trouble[q->board->troubles[k].node] = q->board->troubles[k].text;
	if (fact->group != UINT16_MAX)
		q->facts->groups[fact->group].allowed &= fact->copies;
}

static void collect_pair(const struct question *q, uint8_t i)
{
	const struct pair_config *pair = pair_find(q->config, q->config->volumes[i].id);
	const struct board_pair *known = &q->board->volumes[i].pair;
	struct verdict_volume *fact = &q->facts->volumes[i];
	uint64_t now = clock_wall_us();

	if (!pair || !pair->site[0])
		return;
	fact->pair = known->state;
	fact->site = pair->site;
	if (known->complete_us && known->complete_us < now)
		fact->pair_old_us = now - known->complete_us;
}

static void collect_volume(const struct question *q, uint8_t i)
{
	const struct config *config = q->config;
	const struct volume_config *volume = &config->volumes[i];
	const struct volume_report *report = &q->board->volumes[i].report;
	struct verdict_volume *fact = &q->facts->volumes[i];

	*fact = (struct verdict_volume){
		.group = volume_group(config, i),
		.deleted = volume->deleted_s != 0,
		.back = volume->back && strcmp(volume->back, VOLUME_BACK_NOW) != 0 ? volume->back
										   : NULL,
		.left_us = report->percent < 100 ? report->left_us : 0,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", volume->name);
	collect_copies(q, i, volume->id, volume->nodes);
	collect_pair(q, i);
}

static void collect_database(const struct question *q, const struct database_config *database)
{
	const struct config *config = q->config;
	const struct resource_config *r = &config->resources[database->resource];
	uint8_t i = config_database_volume(config, database);

	q->facts->volumes[i] = (struct verdict_volume){.group = r->group, .database = true};
	memcpy(q->facts->volumes[i].name, r->name, NAME_SIZE);
	collect_copies(q, i, database->id, config->groups[r->group].nodes);
}

/* All thin volumes are in the same pool. */
static uint8_t used_percent(const struct question *q)
{
	const struct config *config = q->config;
	uint64_t used = 0;

	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_report *r = &q->board->volumes[i].report;

		if (config->volumes[i].thin && r->pool_bytes > r->pool_free)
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

static void collect_arbiters(const struct question *q)
{
	struct verdict_facts *facts = q->facts;

	facts->arbiter = config_has_arbiter(q->config);
	facts->arbiter_answers = facts->arbiter_own = false;
	facts->arbiter_silent[0] = facts->arbiter_partly[0] = '\0';
	facts->arbiter_percent = 0;
	facts->awaited = NULL;
	for (uint8_t n = 0; facts->awaits_peer && n < q->config->n_nodes; n++)
		if (n != facts->self && q->config->nodes[n].votes)
			facts->awaited = q->config->nodes[n].name;
	for (size_t i = 0; i < q->board->n_arbiters; i++) {
		const struct arbiter_info info = q->board->arbiters[i];

		collect_share(facts, &info);
		facts->arbiter_answers |= info.state != ARBITER_SILENT;
		if (info.state != ARBITER_SILENT || facts->arbiter_silent[0])
			continue;
		facts->arbiter_own = info.own;
		(void)snprintf(facts->arbiter_silent, sizeof facts->arbiter_silent, "%s",
			       info.address);
	}
}

static void collect_disk(const struct question *q)
{
	struct verdict_facts *facts = q->facts;
	struct core_disk_info info;

	core_disk_info(q->core, q->now, &info);
	facts->disk.state = info.state;
	facts->disk.holders = info.holders;
	facts->disk.problem = q->board->disk_problem;
	/* rule B9: it was in a view before it could read what a life that it has forgotten wrote */
	if (info.state == DISK_STATE_STARTING && info.answered_us != UINT64_MAX) {
		facts->disk.state = DISK_STATE_LOST;
		facts->disk.problem = "the state directory of this node was new. To use the disk, "
				      "restart holdfastd here";
	}
	for (uint8_t n = 0; n < NODES_MAX && n < facts->n_nodes; n++) {
		facts->nodes[n].on_disk = node_mask_has(info.fresh, n);
		facts->nodes[n].cut_off = node_mask_has(info.cut_off, n);
		facts->nodes[n].off_disk = q->board->nodes[n].off_disk;
	}
}

/* etcd answers, and yet something is wrong with it: the text, else NULL. */
static const char *etcd_warning(const struct question *q)
{
	const struct etcd_reply *etcd = &q->board->etcd;

	return q->config->site.etcd && etcd->result >= 0 && *etcd->text ? etcd->text : NULL;
}

static void collect_cluster(const struct question *q)
{
	struct core_cluster_info info;
	struct core_site_info site;

	core_cluster_info(q->core, q->now, &info);
	q->facts->suspended = info.intent.mode == CLUSTER_SUSPENDED;
	q->facts->ratio = info.intent.ratio;
	core_site_info(q->core, q->now, &site);
	q->facts->passive = site.known && !site.serves && site.term;
	q->facts->etcd_warning = etcd_warning(q);
	q->facts->by_word = site.by_word;
	q->facts->unconfirmed = site.role == SITE_ACTIVE && !site.serves && site.term &&
				q->config->site.etcd && site.read_us >= q->config->site.lease_us;
	q->facts->ratio_left_us = info.ratio_left_us;
}

void facts_collect(const struct question *q)
{
	struct verdict_facts *facts = q->facts;
	struct core_self_info *self = (struct core_self_info *)facts;

	core_self_info(q->core, q->now, self);
	facts->starting = !self->warm;
	facts->store_ok = !self->store_failed;
	facts->pool_used = used_percent(q);
	facts->self_mode = self->mode;
	facts->self = q->self;
	facts->port = q->config->port;
	facts->channel_port = q->config->channel_port;
	facts->key_file = q->config->key_file;
	facts->n_nodes = q->config->n_nodes;
	facts->n_groups = q->config->n_groups;
	facts->n_monitors = q->config->n_monitors;
	facts->n_volumes = config_core_volumes(q->config);
	collect_cluster(q);
	collect_elsewhere(q);
	collect_arbiters(q);
	facts->takeover_fence = q->config->takeover == TAKEOVER_FENCE;
	facts->fence_tie = config_fence_tie(q->config);
	for (uint8_t n = 0; n < facts->n_nodes; n++) {
		collect_node(q, n, self);
		facts->nodes[n].forgetful = node_mask_has(self->forgetful, n);
		collect_fencing(q, n);
	}
	collect_disk(q); /* after the nodes, which it marks, as monitors do */
	for (uint16_t g = 0; g < facts->n_groups; g++)
		collect_group(q, g);
	collect_resources(q);
	for (uint16_t m = 0; m < facts->n_monitors; m++)
		collect_monitor(q, m);
	for (uint8_t i = 0; i < q->config->n_volumes; i++)
		collect_volume(q, i);
	for (uint8_t i = 0; i < q->config->n_databases; i++)
		collect_database(q, &q->config->databases[i]);
}
