/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Collects the input of the health evaluation (agent/manager/report/health.h) from the core and the
 * status snapshot.
 */
#include "agent/manager/request.h"

#include "include/config_guests.h"
#include "include/config_mounts.h"
#include "include/config_systemd.h"
#include "include/fence_agents.h"
#include "include/resource_type.h"
#include "lib/net/return_route.h"
#include "lib/status/command.h"
#include "lib/util/clock.h"
#include "lib/util/echo.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/*
 * Returns the links that are configured on both nodes and that fail to carry heartbeats in at least
 * one direction.
 */
static uint8_t links_down_between(const struct request_context *req, uint8_t a, uint8_t b)
{
	uint8_t working = core_get_working_links(req->core, a, b) &
			  core_get_working_links(req->core, b, a),
		down = 0;
	const struct config *config = req->config;

	for (uint8_t k = 0; k < config->n_links; k++) {
		bool used = config->nodes[a].link[k].ss_family != AF_UNSPEC &&
			    config->nodes[b].link[k].ss_family != AF_UNSPEC;

		if (used && !(working & 1U << k))
			down |= (uint8_t)(1U << k);
	}
	return down;
}

/*
 * Records which links are down between node `a` and each node with a lower index. Only members
 * whose daemons respond are considered, because other nodes do not report their links.
 */
static void collect_down_links(const struct request_context *req, uint8_t a)
{
	struct health_node *nodes = req->health->nodes;

	for (uint8_t b = 0; b < a; b++) {
		bool both_report = nodes[a].member && nodes[b].member &&
				   !nodes[a].unresponsive_us && !nodes[b].unresponsive_us;
		uint8_t down = both_report ? links_down_between(req, a, b) : 0;

		nodes[a].links_down[b] = nodes[b].links_down[a] = down;
	}
}

/*
 * How long a detected link problem is still considered current. Some problems are detected only
 * once per second.
 */
#define LINK_PROBLEM_RECENT_US (4 * USEC_PER_SEC)

/*
 * Returns true if the problem at `at` is recent, and no valid heartbeat has arrived on that link
 * since.
 */
static bool is_link_problem_current(const struct hb_link_stats *s, ha_time at, ha_time now)
{
	return ha_time_before(s->last_received, at) &&
	       ha_time_since(now, at) < LINK_PROBLEM_RECENT_US;
}

/*
 * Collects hints on why node `n` is unreachable, from the packets and errors that arrive from its
 * addresses on any link. The hints are used only in messages.
 */
static void collect_unreachable_hints(const struct request_context *req, uint8_t n)
{
	struct health_node *fact = &req->health->nodes[n];

	for (uint8_t k = 0; k < req->config->n_links && !fact->reachable; k++) {
		const struct hb_link_stats s = req->shm->nodes[n].links[k];

		fact->one_way |= is_link_problem_current(&s, s.no_echo_at, req->now);
		if (is_link_problem_current(&s, s.dropped_at, req->now)) {
			fact->refused = (uint8_t)s.drop_reason;
			(void)config_format_link(&s.unexpected_address, fact->unexpected_address);
		}
		if (is_link_problem_current(&s, s.closed_at, req->now)) {
			fact->closed = true;
			fact->firewall = s.firewall;
		}
	}
}

static void collect_node_health(const struct request_context *req, uint8_t n,
				const struct core_self_info *self)
{
	const struct node_config *config = &req->config->nodes[n];
	struct health_node *fact = &req->health->nodes[n];
	const char *no_commands = req->shm->nodes[n].command_error;
	struct core_peer_info info;

	core_get_peer_info(req->core, n, req->now, &info);
	*fact = (struct health_node){
		.votes = config->votes,
		.hosts = !config->witness,
		.removed = config->removed,
		.keyless = config_is_keyless(req->config, n),
		.witness_port = config->witness_port,
		.member = node_mask_has(self->view.members, n),
		.state = info.state,
		.config_differs = info.config_differs,
		.command_error = *no_commands ? no_commands : NULL,
		.changing = node_is_starting_or_stopping(&info),
		.leaving = info.mode == NODE_MODE_STOPPING || info.mode == NODE_MODE_STOPPED,
		.reachable = n == req->self || info.paths,
		.agent_gone = info.daemon_gone,
		.keeps_us_out = info.quarantines_us,
		.n_fence_levels = config->n_fence_levels,
		.lease_expired = info.down_confirmation == DOWN_LEASE_EXPIRED ||
				 info.down_confirmation == DOWN_BY_ARBITER,
		.receives_from = info.reachable_peers,
		.connectivity = info.connectivity,
		.lacks_lease = info.lacks_lease,
		.has_reboot_lock = info.has_reboot_lock,
		.standby = info.standby,
		.maintenance = info.maintenance,
		.delay_us = info.delay_us,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	fact->unresponsive_us = info.state == PEER_UNRESPONSIVE ? info.unresponsive_us : 0;
	fact->usable = fact->member && info.mode == NODE_MODE_ONLINE && !fact->unresponsive_us &&
		       !info.lacks_lease;
	/*
	 * Report lost probes only for a peer that has the BPF responder, because other peers never
	 * answer probes.
	 */
	for (uint8_t k = 0; info.kernel_known && k < req->config->n_links; k++)
		fact->links_lossy |= (uint8_t)(req->shm->nodes[n].links[k].lossy << k);
	for (unsigned int kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++) {
		const char *text = req->shm->nodes[n].network.text[kind];

		fact->network[kind] = *text ? text : NULL;
	}
	fact->disks = req->shm->nodes[n].storage.disks;
	fact->n_disks = NODE_DISKS_MAX;
	fact->storage_problem = req->shm->nodes[n].storage.problem;
	fact->pausable = config->machine == MACHINE_DETECTED ? req->shm->nodes[n].storage.pausable
							     : config->machine == MACHINE_VIRTUAL;
	fact->restart_problem = req->shm->nodes[n].restart_problem;
	fact->store_failed = info.store_failed;
	for (size_t i = 0; i < CONDITION_COUNT_; i++)
		fact->hardware_faults[i] = req->shm->nodes[n].hardware_faults[i];
	if (info.system_disk == SYSTEM_DISK_FAILED)
		fact->failed_disk = req->shm->nodes[n].failed_disk;
	collect_down_links(req, n);
	collect_unreachable_hints(req, n);
}

/*
 * If this node has no quorum, records the members of the newest view that a reachable peer reports,
 * which shows where the cluster is still running.
 */
static void collect_remote_view(const struct request_context *req)
{
	struct health_input *facts = req->health;
	struct core_peer_info info;
	uint64_t newest = 0;

	facts->elsewhere = 0;
	for (uint8_t n = 0; n < facts->n_nodes && !facts->quorate; n++) {
		core_get_peer_info(req->core, n, req->now, &info);
		if (!info.paths || info.installed.epoch <= newest)
			continue;
		newest = info.installed.epoch;
		facts->elsewhere = info.installed.members;
	}
	if (node_mask_has(facts->elsewhere, req->self))
		/*
		 * The peer's view includes this node, so this node is joining rather than excluded.
		 */
		facts->elsewhere = 0;
}

static const struct fence_device_config *find_blind_device(const struct config *config, uint8_t n)
{
	const struct fence_device_config *device = NULL;

	for (uint8_t l = 0; l < config->nodes[n].n_fence_levels; l++) {
		device = fence_level_blind_device(config, n, l);
		if (!device)
			break;
	}
	return device;
}

static const char *find_device_error(const struct request_context *req, uint8_t n)
{
	for (size_t i = 0; i < req->shm->n_devices; i++) {
		const struct fence_device *device = &req->shm->devices[i];

		if (device->target == n && device->state == FENCE_DEVICE_ERROR && device->text[0])
			return device->text;
	}
	return NULL;
}

static void collect_fencing_health(const struct request_context *req, uint8_t n)
{
	struct health_node *fact = &req->health->nodes[n];
	const struct fence_summary *summary = &req->shm->nodes[n].fence;
	const struct fence_device_config *blind = find_blind_device(req->config, n);
	struct core_fence_info info;

	fence_get_effective_info(req, n, &info);
	fact->fence_check = (uint8_t)fence_combined_check(req, n, &info);
	fact->fence_pending = fence_check_is_pending(req, n, &info);
	fact->fence_survived = fence_is_recorded_off(req, n, &info);
	fact->fence_fault = *summary->fault ? summary->fault : NULL;
	fact->fence_on_failure = *summary->on_failure ? summary->on_failure : NULL;
	fact->fence_error = find_device_error(req, n);
	fact->blind_agent = blind ? blind->agent : NULL;
	fact->better_agent = blind ? fence_agent_find(blind)->advice : NULL;
	fact->fence_race = *summary->race ? summary->race : NULL;
	fact->fence_state = info.state;
	fact->fence_executor = info.executor;
	fact->shared_view = info.was_synced_member;
}

const char *health_input_prereq_message(const struct request_context *req, uint16_t group,
					uint8_t node)
{
	for (size_t i = 0; i < PREREQ_MESSAGES_MAX; i++) {
		const struct prereq_message *message = &req->shm->prereq_messages[i];

		if (message->text[0] && message->group == group && message->node == node)
			return message->text;
	}
	return NULL;
}

/* Returns whether the last failure in the resource's group was a failure of this resource. */
static bool is_last_failed_resource(const struct request_context *req, uint16_t resource)
{
	for (size_t i = 0; i < PREREQ_MESSAGES_MAX; i++) {
		const struct prereq_message *m = &req->shm->prereq_messages[i];

		if (m->text[0] && m->node == NODE_NONE && m->resource == resource)
			return m->group == req->config->resources[resource].group;
	}
	return false;
}

static void read_followed_files(const struct followed_files *all, const struct health_group *fact,
				uint8_t node, struct health_standby *ret)
{
	const struct followed_group *group = all->groups;

	while (strcmp(group->name, fact->name) != 0)
		if (++group == all->groups + GROUPS_MAX)
			return;
	/* An owner that cannot list its files leaves all standbys behind. */
	if (group->states[node] < FILES_BEHIND && fact->current < NODES_MAX &&
	    group->states[fact->current] == FILES_BEHIND)
		node = fact->current;
	if (group->states[node] < FILES_BEHIND)
		return;
	ret->has_conflict = group->states[node] == FILES_CONFLICT;
	ret->files_reason = "its files differ";
	for (size_t i = 0; i < STANDBY_DIFFERENCES_MAX; i++)
		if (*all->reasons[i].text && all->reasons[i].node == node &&
		    strcmp(all->reasons[i].group, fact->name) == 0)
			ret->files_reason = all->reasons[i].text;
}

static void collect_standbys(const struct request_context *req, uint16_t g,
			     struct health_group *fact)
{
	const struct group_config *group = &req->config->groups[g];
	const bool is_followed = config_group_is_followed(req->config, g);

	for (uint8_t i = 0; is_followed && i < group->n_nodes; i++)
		if (group->nodes[i] != fact->current)
			read_followed_files(&req->shm->followed, fact, group->nodes[i],
					    &fact->standbys[group->nodes[i]]);
	for (uint16_t i = 0; group->n_nodes > 1 && i < req->config->n_resources; i++) {
		const struct resource_config *r = &req->config->resources[i];

		if (r->group == g && config_get_following(r) == FOLLOWING_UNSET)
			fact->unfollowed = r->name;
	}
}

static void collect_group_health(const struct request_context *req, uint16_t g)
{
	const struct group_config *config = &req->config->groups[g];
	struct health_group *fact = &req->health->groups[g];

	*fact = (struct health_group){.failover_manual = config->failover_manual,
				      .needs_fencing = config_group_needs_fencing(req->config, g),
				      .failover = {.node = NODE_NONE, .waits_for = UINT16_MAX}};
	core_get_group_info(req->core, g, req->now, (struct core_group_info *)fact);
	fact->wanted = fact->desired.target_state == TARGET_ONLINE;
	fact->owner = fact->desired.owner;
	fact->failed_on |= fact->banned_on;
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	for (uint8_t n = 0; n < req->config->n_nodes; n++)
		if (fact->unmet_prereq[n] != PREREQ_OK)
			fact->prereq_text[n] = health_input_prereq_message(req, g, n);
	for (uint16_t r = 0; r < req->config->n_resources; r++) {
		const struct resource_config *resource = &req->config->resources[r];

		fact->local_data |= resource->group == g && resource->local_data;
		fact->best_effort_isolation |=
			resource->group == g && resource->best_effort_isolation;
	}
	for (size_t i = 0; i < STANDBY_DIFFERENCES_MAX; i++) {
		const struct standby_difference *d = &req->shm->differences[i];

		if (!*d->text || d->node >= NODES_MAX || strcmp(d->group, config->name) != 0)
			continue;
		if (d->topic == STANDBY_RISK)
			fact->risk = d->text;
		else if (d->topic == STANDBY_OBSTACLE)
			fact->obstacle[d->node] = d->text;
		else if (d->topic == STANDBY_UNCHECKED)
			fact->unchecked[d->node] = d->text;
		else
			fact->difference[d->node] = d->text;
	}
	collect_standbys(req, g, fact);
	fact->leak_text = health_input_prereq_message(req, g, PREREQ_MESSAGE_LEAK);
	if (fact->failed || fact->state == GROUP_STOP_FAILED)
		fact->failure = health_input_prereq_message(req, g, NODE_NONE);
	for (uint8_t i = 0; i < config->n_nodes; i++)
		fact->allowed |= node_bit(config->nodes[i]);
	fact->stopped_by_command = config->autostart && !fact->wanted &&
				   fact->desired.cause == CAUSE_ADMIN &&
				   fact->state == GROUP_OFFLINE;
}

/* A node that has parked the group keeps feeding its watchdog (L43). */
static bool is_reset_by_watchdog(const struct config *config, uint16_t group)
{
	return config_watchdog_enforces(config) && !config_parks_group(config, group);
}

/*
 * Returns the nodes that may still try to write to the shared disk, and are blocked only by a SCSI
 * reservation (E16). The reservation may belong to the resource itself, or to a fence device that
 * has cut the node off from its storage (X13).
 */
static node_mask find_possible_disk_writers(const struct request_context *req, uint16_t disk)
{
	const struct resource_config *r = &req->config->resources[disk];
	struct shared_disk shared;
	node_mask found = 0;

	if (!r->type || !r->type->shared_disk || !r->type->shared_disk(r, &shared))
		return 0;
	for (uint8_t n = 0; n < req->config->n_nodes; n++) {
		enum resource_state state = core_get_resource_state(req->core, disk, n);
		struct core_peer_info peer;

		if (state == RESOURCE_OFFLINE)
			continue;
		core_get_peer_info(req->core, n, req->now, &peer);
		if (!shared.reservation && peer.down_confirmation != DOWN_STORAGE_FENCED)
			continue;
		/*
		 * The node is not confirmed down. It counts as a possible writer only if it failed
		 * to stop the resource.
		 */
		if (peer.down_confirmation == DOWN_UNCONFIRMED)
			found |= state == RESOURCE_STOP_FAILED ? node_bit(n) : 0;
		else if ((!down_implies_stopped(peer.down_confirmation) ||
			  peer.down_confirmation == DOWN_STORAGE_FENCED) &&
			 !is_reset_by_watchdog(req->config, r->group))
			found |= node_bit(n);
	}
	return found;
}

/* The node that has reported the directory may be down, and cannot withdraw its report then. */
static bool is_moved_or_accepted(const struct config *config, uint16_t group, const char *directory)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts = config_collect_mounts(config);

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group != group)
			continue;
		if (mounts && mounts->path[i] && config_path_is_within(directory, mounts->path[i]))
			return true;
		for (char **path = r->local_directories; path && *path; path++)
			if (config_path_is_within(directory, *path))
				return true;
	}
	return false;
}

static const char *find_volume_of_disk(const struct config *config, const struct resource_config *r)
{
	for (size_t i = 0; i < r->n_deps; i++) {
		const struct resource_config *below = &config->resources[r->deps[i]];

		if (below->type == &resource_volume && below->volume < config->n_volumes)
			return config->volumes[below->volume].name;
	}
	return NULL;
}

static void collect_filling_file_systems(const struct request_context *req)
{
	struct health_input *health = req->health;

	health->n_filling = 0;
	for (uint16_t i = 0; i < req->config->n_resources; i++) {
		const struct resource_config *r = &req->config->resources[i];
		const struct fill_level *level = &req->shm->fill_levels[i];
		bool mounted = false;

		if (level->state != FILL_LOW_SPACE && level->state != FILL_LOW_INODES)
			continue;
		for (uint8_t n = 0; n < req->config->n_nodes; n++)
			mounted |= core_get_resource_state(req->core, i, n) == RESOURCE_ONLINE;
		health->filling[health->n_filling++] = (struct health_file_system){
			.mount_point = config_get_mount_point(r) ?: r->name,
			.volume = find_volume_of_disk(req->config, r),
			.size_bytes = level->size_bytes,
			.available_bytes = level->available_bytes,
			.full_in_us = level->full_in_us,
			.group = r->group,
			.lacks_inodes = level->state == FILL_LOW_INODES,
			.mounted = mounted};
	}
}

static void collect_unprotected_data(const struct request_context *req)
{
	const struct config *config = req->config;
	struct health_input *health = req->health;

	static_assert(UNPROTECTED_DATA_MAX <= HEALTH_UNPROTECTED_MAX, "each entry must fit");
	health->n_unprotected = 0;
	for (size_t i = 0; i < UNPROTECTED_DATA_MAX; i++) {
		const struct unprotected_data *data = &req->shm->unprotected_data[i];
		int index = *data->resource ? config_find_resource(config, data->resource) : -1;
		const struct resource_config *r;

		if (index < 0 || data->node >= config->n_nodes ||
		    !config_is_observed(config, (uint16_t)index))
			continue;
		r = &config->resources[index];
		if (!is_moved_or_accepted(config, r->group, data->directory))
			health->unprotected[health->n_unprotected++] =
				(struct health_unprotected_data){.unit = r->type->get_unit(r),
								 .directory = data->directory,
								 .group = r->group,
								 .node = data->node};
	}
	for (uint8_t n = 0; n < req->config->n_nodes; n++)
		if (*req->shm->followed.node_differences[n])
			health->node_differences[n] = req->shm->followed.node_differences[n];
	health->observer_limitation =
		*req->shm->observer_limitation ? req->shm->observer_limitation : NULL;
}

static bool needs_guest_declaration(const struct request_context *req, uint16_t resource)
{
	struct resource_guests guests;

	config_get_guests(&req->config->resources[resource], &guests);
	return guests.client.engine || req->shm->script_needs_guests[resource];
}

/*
 * Adds the state of each resource to the health input of its group. This includes resources that an
 * administrator has stopped individually (G12). Only one stopped resource is named per group, and a
 * resource that failed to stop takes precedence.
 */
static void collect_resource_health(const struct request_context *req)
{
	const struct config *config = req->config;
	unsigned int bit = 0; /* index within the group; resources are sorted by group */
	struct return_routes routes = {};

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];
		struct health_group *group = &req->health->groups[resource->group];
		bool runs;

		bit = i > 0 && resource[-1].group == resource->group ? bit + 1 : 0;
		group->n_resources++;
		if (resource->fip && !group->one_way && node_mask_has(group->allowed, req->self)) {
			int link = return_route_find_missing(&routes, resource->fip);

			group->one_way = link ? resource->name : NULL;
			group->one_way_table = return_route_choose_table(link);
		}
		group->late_writers |= find_possible_disk_writers(req, i);
		for (uint8_t n = 0; n < config->n_nodes; n++)
			if (node_mask_has(req->health->view.members, n) &&
			    core_get_resource_state(req->core, i, n) == RESOURCE_STOP_FAILED)
				group->stop_failed_on |= node_bit(n);
		if (!group->unknown_on) {
			group->unknown_on = core_get_failed_probes(req->core, i);
			group->unknown = group->unknown_on ? resource->name : NULL;
		}
		if (group->current < config->n_nodes &&
		    core_get_resource_state(req->core, i, group->current) == RESOURCE_STOPPING)
			group->stopping = resource->name;
		if (group->current < config->n_nodes && group->in_maintenance &&
		    core_get_resource_state(req->core, i, group->current) == RESOURCE_START_FAILED)
			group->left_failed = resource->name;
		if (group->partly_failed && group->failed_part == i)
			group->failed_part_name = resource->name;
		if (group->failure && is_last_failed_resource(req, i)) {
			group->failed_resource = resource->name;
			group->failed_has_journal =
				resource->type && (resource->type->output_user ||
						   strcmp(resource->type->name, "ocf") == 0);
			if (resource->type && resource->type->describe)
				resource->type->describe(config, resource, group->failed_service);
		}
		if (!group->undeclared_guest && needs_guest_declaration(req, i))
			group->undeclared_guest = resource->name;
		if (!group->exposed_disk && config_is_disk_exposed(config, resource)) {
			group->exposed_disk = resource->name;
			group->exposed_by_agent =
				resource->type && resource->type->get_mounted_device;
		}
		if (req->shm->blind_monitors[i])
			group->blind_monitor = resource->name;
		if (!(group->desired.stopped[bit / 8] & 1U << bit % 8))
			continue;
		runs = group->current < config->n_nodes &&
		       core_get_resource_state(req->core, i, group->current) ==
			       RESOURCE_STOP_FAILED;
		if (group->n_stopped++ == 0 || (runs && !group->still_runs))
			(void)snprintf(group->stopped, NAME_SIZE, "%s", resource->name);
		group->still_runs |= runs;
	}
}

static void collect_monitor_health(const struct request_context *req, uint16_t m)
{
	const struct monitor_config *config = &req->config->monitors[m];
	struct health_monitor *fact = &req->health->monitors[m];
	struct core_monitor_info info;

	core_get_monitor_info(req->core, m, &info);
	*fact = (struct health_monitor){
		.critical = config->critical,
		.gate = config->gate,
		.group = config_get_monitor_group(req->config, config),
		.suspended = info.desired.suspended & config->nodes,
		.failing = info.desired.failing & config->nodes,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", config->name);
	for (uint8_t n = 0; n < req->config->n_nodes; n++) {
		if (info.on[n].status == MONITOR_CAUTION)
			fact->in_caution |= node_bit(n);
		if (info.on[n].status == MONITOR_ERROR)
			fact->in_error |= node_bit(n);
	}
}

/*
 * Collects the replica states of a volume or database. `i` is its index in the core, which numbers
 * both together.
 */
static void collect_replica_health(const struct request_context *req, uint8_t i, uint32_t id,
				   const uint8_t *nodes, uint8_t n_nodes)
{
	struct health_volume *fact = &req->health->volumes[i];
	uint64_t now_s = clock_wall_us() / USEC_PER_SEC;

	core_get_volume_info(req->core, i, (struct core_volume_info *)fact);
	if (fact->desired.lost_s && fact->desired.lost_s < now_s)
		fact->stale_us = (now_s - fact->desired.lost_s) * USEC_PER_SEC;
	for (uint8_t k = 0; k < n_nodes; k++)
		fact->replicas |= node_bit(nodes[k]);
	for (size_t k = 0; k < REPLICA_PROBLEMS_MAX; k++) {
		const struct replica_problem *p = &req->shm->replica_problems[k];

		if (p->id != id)
			continue;
		if (p->kind == VOLUME_PROBLEM_POOL)
			req->health->nodes[p->node].pool_warning = p->text;
		else if (p->kind == VOLUME_PROBLEM_DIFFERS)
			fact->difference = p->text;
		else
			fact->problem[p->node] = p->text;
	}
	for (size_t k = 0; k < DATABASE_WARNINGS_MAX && fact->n_warnings < HEALTH_WARNINGS_MAX;
	     k++) {
		const struct database_warning *warning = &req->shm->database_warnings[k];

		if (warning->id != id || !node_mask_has(fact->replicas, warning->node))
			continue;
		fact->warning_nodes[fact->n_warnings] = warning->node;
		fact->warnings[fact->n_warnings++] = warning->text;
	}
	if (fact->group != UINT16_MAX)
		req->health->groups[fact->group].allowed &= fact->replicas;
}

static void collect_pair_health(const struct request_context *req, uint8_t i)
{
	const struct pair_config *pair =
		pair_find_by_volume_id(req->config, req->config->volumes[i].id);
	const struct shm_pair *status = &req->shm->volumes[i].pair;
	struct health_volume *fact = &req->health->volumes[i];
	uint64_t now = clock_wall_us();

	if (!pair || !pair->site[0])
		return;
	fact->pair = status->state;
	fact->site = pair->site;
	if (status->complete_us && status->complete_us < now)
		fact->pair_old_us = now - status->complete_us;
}

static void collect_volume_health(const struct request_context *req, uint8_t i)
{
	const struct config *config = req->config;
	const struct volume_config *volume = &config->volumes[i];
	const struct volume_report *report = &req->shm->volumes[i].report;
	struct health_volume *fact = &req->health->volumes[i];

	*fact = (struct health_volume){
		.group = volume_owning_group(config, i),
		.deleted = volume->deleted_s != 0,
		.restore_snapshot = volume->back && strcmp(volume->back, VOLUME_ROLLBACK_NONE) != 0
					    ? volume->back
					    : NULL,
		.left_us = report->percent < 100 ? report->left_us : 0,
	};
	(void)snprintf(fact->name, sizeof fact->name, "%s", volume->name);
	collect_replica_health(req, i, volume->id, volume->nodes, VOLUME_REPLICAS);
	collect_pair_health(req, i);
}

static void collect_database_health(const struct request_context *req,
				    const struct database_config *database)
{
	const struct config *config = req->config;
	const struct resource_config *r = &config->resources[database->resource];
	uint8_t i = config_database_volume_index(config, database);

	req->health->volumes[i] = (struct health_volume){.group = r->group, .database = true};
	memcpy(req->health->volumes[i].name, r->name, NAME_SIZE);
	collect_replica_health(req, i, database->id, config->groups[r->group].nodes,
			       config->groups[r->group].n_nodes);
}

/*
 * Records the reply rate of an arbiter if it is the best so far. Only the best rate counts, because
 * one working arbiter is enough.
 */
static void collect_arbiter_reply_rate(struct health_input *facts, const struct arbiter_info *info)
{
	if (info->state == ARBITER_UNREACHABLE || info->percent <= facts->arbiter_percent)
		return;
	facts->arbiter_percent = info->percent;
	(void)snprintf(facts->arbiter_partly, sizeof facts->arbiter_partly, "%s",
		       info->percent < ECHO_GOOD_PERCENT ? info->address : "");
}

static void collect_arbiter_health(const struct request_context *req)
{
	struct health_input *facts = req->health;

	facts->arbiter = config_has_arbiter(req->config);
	facts->arbiter_answers = facts->arbiter_is_local = false;
	facts->arbiter_silent[0] = facts->arbiter_partly[0] = '\0';
	facts->arbiter_percent = 0;
	facts->awaited = NULL;
	for (uint8_t n = 0; facts->awaits_peer && n < req->config->n_nodes; n++)
		if (n != facts->self && req->config->nodes[n].votes)
			facts->awaited = req->config->nodes[n].name;
	for (size_t i = 0; i < req->shm->n_arbiters; i++) {
		const struct arbiter_info info = req->shm->arbiters[i];

		collect_arbiter_reply_rate(facts, &info);
		facts->arbiter_answers |= info.state != ARBITER_UNREACHABLE;
		if (info.state != ARBITER_UNREACHABLE || facts->arbiter_silent[0])
			continue;
		facts->arbiter_is_local = info.is_local;
		(void)snprintf(facts->arbiter_silent, sizeof facts->arbiter_silent, "%s",
			       info.address);
	}
}

static void collect_qdisk_health(const struct request_context *req)
{
	struct health_input *facts = req->health;
	struct core_disk_info info;

	core_get_disk_info(req->core, req->now, &info);
	facts->disk.state = info.state;
	facts->disk.holders = info.holders;
	facts->disk.problem = req->shm->disk_problem;
	/*
	 * The quorum disk works but cannot be used: this node lost its state directory, and joined
	 * a view before it could read what its earlier incarnation had written to the disk (B9).
	 */
	if (info.state == QDISK_STATE_STARTING && info.since_success_us != UINT64_MAX) {
		facts->disk.state = QDISK_STATE_LOST;
		facts->disk.problem = "the state directory of this node was recreated. Restart "
				      "holdfastd to use the disk";
	}
	for (uint8_t n = 0; n < NODES_MAX && n < facts->n_nodes; n++) {
		facts->nodes[n].on_disk = node_mask_has(info.writers, n);
		facts->nodes[n].cut_off = node_mask_has(info.cut_off, n);
		facts->nodes[n].off_disk = req->shm->nodes[n].off_disk;
	}
}

/* Returns the message if etcd responds but has a problem, otherwise NULL. */
static const char *get_etcd_warning(const struct request_context *req)
{
	const struct etcd_reply *etcd = &req->shm->etcd;

	return req->config->site.etcd && etcd->result >= 0 && *etcd->text ? etcd->text : NULL;
}

static void collect_cluster_health(const struct request_context *req)
{
	struct core_cluster_info info;
	struct core_site_info site;

	core_get_cluster_info(req->core, req->now, &info);
	req->health->suspended = info.desired.mode == CLUSTER_SUSPENDED;
	req->health->ratio = info.desired.ratio;
	core_get_site_info(req->core, req->now, &site);
	req->health->passive = site.known && !site.serves && site.term;
	req->health->etcd_warning = get_etcd_warning(req);
	req->health->by_peer_lease = site.by_peer_lease;
	req->health->unconfirmed = site.role == SITE_ACTIVE && !site.serves && site.term &&
				   req->config->site.etcd &&
				   site.read_us >= req->config->site.lease_us;
	req->health->ratio_left_us = info.ratio_left_us;
}

/* The verdict is about the votes that count at present (V10). */
static void discount_non_voters(struct health_input *facts)
{
	for (uint8_t n = 0; facts->voters && n < facts->n_nodes; n++) {
		struct health_node *node = &facts->nodes[n];

		if (node_mask_has(facts->voters, n))
			continue;
		facts->votes_total -= node->votes;
		facts->votes_view -= node->member ? node->votes : 0;
		node->votes = 0;
	}
}

/* A group that is stopping or moving already violates no rule. */
static void collect_violations(const struct request_context *req)
{
	uint8_t placement[GROUPS_MAX];

	for (uint16_t g = 0; g < req->config->n_groups; g++) {
		const struct health_group *group = &req->health->groups[g];
		bool is_moving =
			group->desired.target != NODE_NONE && group->desired.target != group->owner;

		placement[g] = group->wanted && group->current == group->owner && !is_moving
				       ? group->current
				       : NODE_NONE;
	}
	for (uint16_t g = 0; g < req->config->n_groups; g++)
		req->health->groups[g].violation = config_find_violation(req->config, placement, g);
}

static bool has_missed_config(const struct request_context *req)
{
	struct core_cluster_info info;

	core_get_cluster_info(req->core, req->now, &info);
	return info.desired.config_hash && info.desired.config_hash != req->config->hash &&
	       !info.config_replaced;
}

void health_input_collect(const struct request_context *req)
{
	struct health_input *facts = req->health;
	struct core_self_info *self = (struct core_self_info *)facts;

	core_get_self_info(req->core, req->now, self);
	facts->starting = !self->startup_done;
	facts->store_ok = !self->store_failed;
	facts->self_mode = self->mode;
	facts->self = req->self;
	facts->port = req->config->port;
	facts->channel_port = req->config->channel_port;
	facts->key_file = req->config->key_file;
	facts->n_nodes = req->config->n_nodes;
	facts->n_groups = req->config->n_groups;
	facts->n_monitors = req->config->n_monitors;
	facts->n_volumes = (uint8_t)(req->config->n_volumes + req->config->n_databases);
	collect_cluster_health(req);
	collect_remote_view(req);
	collect_arbiter_health(req);
	facts->takeover_fence = req->config->takeover == TAKEOVER_FENCE;
	facts->fence_tie = config_fencing_breaks_tie(req->config);
	facts->could_use_lease = config_could_take_over_by_lease(req->config);
	facts->missed_config = has_missed_config(req);
	facts->manual_mode = config_is_manual_mode(req->config);
	for (uint8_t n = 0; n < facts->n_nodes; n++) {
		collect_node_health(req, n, self);
		facts->nodes[n].lost_state = node_mask_has(self->lost_state, n);
		collect_fencing_health(req, n);
	}
	discount_non_voters(facts);
	collect_qdisk_health(
		req); /* must come after the loop above, whose node entries it updates */
	for (uint16_t g = 0; g < facts->n_groups; g++)
		collect_group_health(req, g);
	collect_violations(req);
	collect_resource_health(req);
	collect_unprotected_data(req);
	collect_filling_file_systems(req);
	for (uint16_t m = 0; m < facts->n_monitors; m++)
		collect_monitor_health(req, m);
	for (uint8_t i = 0; i < req->config->n_volumes; i++)
		collect_volume_health(req, i);
	for (uint8_t i = 0; i < req->config->n_databases; i++)
		collect_database_health(req, &req->config->databases[i]);
}
