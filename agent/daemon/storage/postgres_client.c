/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's side of the local PostgreSQL replicas (docs/design/postgres.md). */
#include "agent/daemon/storage/postgres_client.h"

#include "include/ipc/proxy.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/digest.h"
#include "lib/util/hash.h"
#include "lib/util/hex.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#define CONNECT_US (20 * USEC_PER_MSEC)

/*
 * The part of the instructions for a supervisor (struct postgres_directive) that changes at run
 * time. The instructions are sent again whenever this changes. It has no padding, so that
 * memcmp() can compare it.
 */
struct directive_state {
	uint32_t chosen, change, number;
	node_mask members, in_record, unusable, out_of_service, successors;
	uint32_t working_links; /* the working links to `peer`, one bit per link */
	uint32_t ratio;
	uint8_t dead_links[NODES_MAX]; /* postgres_peer.dead_links, by node */
	uint8_t peer;
	bool follow, stale, maybe_stale, recorded, stays_online, in_maintenance, blocked;
	uint32_t clients_cut_off; /* a flag, as wide as the alignment requires */
};

struct pg_replica {
	struct databases *client;
	uint32_t id; /* 0: the slot is free */
	int fd;	     /* socket to the replica's supervisor; -1: not connected */
	sd_event_source *source;
	ha_time connect_at;
	/*
	 * the supervisor's last report; replica_state is REPLICA_UNKNOWN until the first one
	 * arrives
	 */
	struct postgres_report report;
	struct directive_state last_sent;
	bool needs_resend;	  /* send the instructions even if `last_sent` is unchanged */
	node_mask warned_members; /* the members that have been sent the current warnings */
};

struct databases {
	struct daemon_context *ctx;
	struct proxy_secret secret;
	struct pg_replica replicas[VOLUMES_MAX];
};

/* ---- lookups ---- */

static node_mask get_replica_nodes(const struct config *config,
				   const struct database_config *database)
{
	const struct group_config *group =
		&config->groups[config->resources[database->resource].group];
	node_mask nodes = 0;

	for (uint8_t i = 0; i < group->n_nodes; i++)
		nodes |= node_bit(group->nodes[i]);
	return nodes;
}

static bool has_local_replica(const struct daemon_context *ctx,
			      const struct database_config *database)
{
	return node_mask_has(get_replica_nodes(ctx->config, database), ctx->self);
}

/*
 * Returns the nodes that a report names as in sync. Returns 0 if one of them has no replica, which
 * means that the report is for an earlier configuration.
 */
static node_mask parse_in_sync_nodes(const struct config *config,
				     const struct database_config *database,
				     const struct postgres_report *report)
{
	char names[sizeof report->in_sync], *rest = memcpy(names, report->in_sync, sizeof names);
	node_mask nodes = 0;

	while (rest) {
		int node = config_find_object(config, CONFIG_NODE, strsep(&rest, " "));

		if (node < 0)
			return 0;
		nodes |= node_bit((unsigned int)node);
	}
	return nodes & ~get_replica_nodes(config, database) ? 0 : nodes;
}

/*
 * Returns the configuration of the replica's database, or NULL if the database was removed or no
 * longer has a replica here.
 */
static const struct database_config *find_database_config(const struct pg_replica *replica)
{
	const struct daemon_context *ctx = replica->client->ctx;

	for (uint8_t i = 0; i < ctx->config->n_databases; i++)
		if (ctx->config->databases[i].id == replica->id &&
		    has_local_replica(ctx, &ctx->config->databases[i]))
			return &ctx->config->databases[i];
	return NULL;
}

static struct pg_replica *find_replica_by_id(const struct databases *d, uint32_t id)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++)
		if (d->replicas[i].id == id)
			return (struct pg_replica *)(uintptr_t)&d->replicas[i];
	return NULL;
}

/* ---- from the supervisor ---- */

static void post_replica_state(const struct pg_replica *replica)
{
	const struct database_config *database = find_database_config(replica);
	const struct postgres_report *r = &replica->report;
	struct daemon_context *ctx = replica->client->ctx;
	const struct replica_report report = {
		.volume = config_database_volume_index(ctx->config, database),
		.state = r->replica_state,
		.percent = r->percent,
		.frozen = r->frozen,
		.ahead = r->ahead,
		.site_may_use = true,
		.seq = r->change,
		.applied_directive = r->applied,
		.in_sync = parse_in_sync_nodes(ctx->config, database, r),
		.promoted = r->database.primary ? node_bit(ctx->self) : 0,
		.wall_s = clock_wall_us() / USEC_PER_SEC,
		.database = r->database,
		.history = r->history,
		.acknowledged = r->acknowledged,
	};

	ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = report});
}

static void log_warning_event(const struct pg_replica *replica, uint16_t id, size_t topic,
			      const char *text)
{
	struct daemon_context *ctx = replica->client->ctx;
	struct event event = context_make_event(ctx, id);

	event.resource = find_database_config(replica)->resource;
	event.group = ctx->config->resources[event.resource].group;
	event.arg[0] = topic;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	ctx->log_event(ctx, &event);
}

static void log_changed_warnings(const struct pg_replica *replica,
				 const struct postgres_report *last)
{
	for (size_t i = 0; i < PG_WARNING_COUNT_; i++) {
		const char *text = replica->report.warnings[i];

		if (strcmp(text, last->warnings[i]) == 0)
			continue;
		if (i != PG_LAST_ACTION && *text)
			log_warning_event(replica, EVENT_DATABASE_WARNING, i, text);
		else if (i != PG_LAST_ACTION)
			log_warning_event(replica, EVENT_DATABASE_WARNING_CLEARED, i,
					  last->warnings[i]);
		else if (*text && last->replica_state != REPLICA_UNKNOWN)
			log_warning_event(replica, EVENT_DATABASE_ACTION, 0, text);
	}
}

/*
 * Logs the replica's warnings again when a node has joined, because other nodes learn of warnings
 * only through events.
 */
static void repeat_warnings_for_new_members(struct pg_replica *replica, ha_time now)
{
	struct core_self_info self;

	core_get_self_info(replica->client->ctx->core, now, &self);
	if (self.view.members & ~replica->warned_members)
		log_changed_warnings(replica, &(struct postgres_report){0});
	replica->warned_members = self.view.members;
}

static void handle_supervisor_report(struct pg_replica *replica,
				     const struct postgres_report *report)
{
	struct postgres_report last = replica->report;
	struct daemon_context *ctx = replica->client->ctx;
	struct event event = context_make_event(ctx, *report->problem ? EVENT_DATABASE_PROBLEM
								      : EVENT_DATABASE_RECOVERED);

	replica->report = *report;
	if (last.replica_state != report->replica_state || last.change != report->change ||
	    last.percent != report->percent || last.applied != report->applied ||
	    strcmp(last.in_sync, report->in_sync) != 0 ||
	    !database_observed_equal(&last.database, &report->database) ||
	    !log_position_equal(last.acknowledged, report->acknowledged))
		post_replica_state(replica);
	log_changed_warnings(replica, &last);
	if (report->stalled && !last.stalled)
		ctx->post_event(
			ctx, &(struct core_event){
				     .type = CORE_EVENT_RESOURCE_LOST,
				     .resource_lost = {
					     .resource = find_database_config(replica)->resource,
					     .text = replica->report.warnings[PG_WARNING_STALL]}});
	if (strcmp(last.problem, report->problem) == 0)
		return;
	event.resource = find_database_config(replica)->resource;
	event.group = ctx->config->resources[event.resource].group;
	(void)snprintf(event.text, sizeof event.text, "%s", report->problem);
	ctx->log_event(ctx, &event);
}

static void disconnect_supervisor(struct pg_replica *replica)
{
	replica->source = sd_event_source_disable_unref(replica->source);
	if (replica->fd >= 0)
		(void)close(TAKE_FD(replica->fd));
}

/*
 * Handles a report from a supervisor, or the loss of its connection. If the supervisor has exited,
 * its PostgreSQL server has stopped too, but the state of the data is unchanged.
 */
static int on_supervisor_message(sd_event_source *, int, uint32_t, void *userdata)
{
	struct pg_replica *replica = userdata;
	struct postgres_report report = replica->report;
	json_t *json = NULL;
	int r = postgres_receive_message(replica->fd, &json);

	if (r == -EAGAIN)
		return 0;
	if (r < 0 || postgres_report_from_json(json, &report) < 0) {
		disconnect_supervisor(replica);
		report.database = (struct database_observed){0};
		report.in_sync[0] = '\0';
		report.frozen = false;
		report.behind_bytes = -1;
		memset(report.warnings, 0, sizeof report.warnings);
	}
	json_decref(json);
	handle_supervisor_report(replica, &report);
	replica->client->ctx->run_iteration(replica->client->ctx);
	return 0;
}

/* ---- to the supervisor ---- */

static void classify_peers(const struct core_volume_info *info, node_mask peers,
			   struct directive_state *ret)
{
	unsigned int n;

	ret->in_record = info->desired.up_to_date;
	ret->out_of_service = info->out_of_service & peers;
	node_mask_for_each (n, peers) {
		uint8_t state = info->on[n].replica_state;

		if (info->on[n].database.diverged ||
		    (state != REPLICA_UNKNOWN && state != REPLICA_CONSISTENT))
			ret->unusable |= node_bit(n);
	}
}

static struct directive_state compute_directive_state(const struct pg_replica *replica,
						      const struct database_config *database,
						      ha_time now)
{
	const struct daemon_context *ctx = replica->client->ctx;
	node_mask peers = get_replica_nodes(ctx->config, database) & ~node_bit(ctx->self);
	struct directive_state state = {.working_links = replica->last_sent.working_links,
					.chosen = replica->last_sent.chosen,
					.ratio = ctx->timeout_ratio};
	struct core_volume_info info;
	struct core_self_info self;
	struct core_group_info group;
	struct core_peer_info node;
	const struct request_id *by = &info.desired.request;
	unsigned int n;

	core_get_self_info(ctx->core, now, &self);
	core_get_peer_info(ctx->core, ctx->self, now, &node);
	core_get_volume_info(ctx->core, config_database_volume_index(ctx->config, database), &info);
	core_get_group_info(ctx->core, ctx->config->resources[database->resource].group, now,
			    &group);
	state.stays_online = group.desired.target_state == TARGET_ONLINE;
	state.in_maintenance = group.in_maintenance || node.maintenance;
	state.blocked =
		!self.lease_valid &&
		config_filters_primary(ctx->config, &ctx->config->resources[database->resource]);
	state.clients_cut_off = group.local_unmet_prereq == PREREQ_NO_LINK;
	state.successors = group.successors & peers;
	state.number = info.directive.number;
	state.peer = node_mask_has(peers, info.desired.last_owner)
			     ? info.desired.last_owner
			     : (uint8_t)node_mask_first(peers);
	state.follow = node_mask_has(info.directive.may_connect, state.peer);
	state.members = self.view.epoch ? self.view.members & peers : peers;
	classify_peers(&info, peers, &state);
	node_mask_for_each (n, peers)
		state.dead_links[n] = context_find_dead_links(
			ctx, (uint8_t)n, replica->last_sent.dead_links[n], now);
	/*
	 * The cluster's record of the in-sync replicas is not confirmed for the current view. Allow
	 * at most an existing stream to continue, and no replica to be overwritten.
	 */
	if (!self.view.epoch || info.desired.version.epoch != self.view.epoch || info.maybe_stale) {
		state.follow &= !info.maybe_stale && replica->report.behind_bytes >= 0;
		state.maybe_stale = self.view.epoch && info.maybe_stale && state.members &&
				    node_mask_count(peers) == 1;
		return state;
	}
	state.working_links = context_get_working_links(ctx, state.peer);
	state.stale = !node_mask_has(info.desired.up_to_date, ctx->self);
	state.chosen = by->number ? 1U | (uint32_t)hash64_u64(hash64_u64(by->node, by->number),
							      by->incarnation)
				  : 0;
	state.recorded = info.directive.resume_io;
	state.change = state.recorded ? info.directive.report_seq : 0;
	return state;
}

/*
 * Fills in the addresses for replication. The peer's addresses on working links come first. Among
 * the working links, links without client traffic are preferred (U9b).
 */
static void fill_replication_addresses(const struct daemon_context *ctx, uint8_t other,
				       uint8_t working_links, struct postgres_directive *ret)
{
	const struct config *config = ctx->config;
	uint8_t links[LINKS_MAX], n = 0;
	uint8_t all =
		config_rank_replica_links(config, &(struct volume_config){.nodes = {other}}, links);

	for (int works = 1; works >= 0; works--)
		for (uint8_t i = 0; i < all; i++)
			if ((working_links >> links[i] & 1) == works)
				address_format(&config->nodes[other].link[links[i]],
					       ret->peer_addresses[n++]);
	for (uint8_t i = 0; i < config->n_links; i++)
		address_format(&config->nodes[ctx->self].link[i], ret->local_addresses[i]);
}

static void fill_peer_list(const struct daemon_context *ctx, const struct database_config *database,
			   const struct directive_state *state, struct postgres_directive *ret)
{
	unsigned int n;

	node_mask_for_each (n, get_replica_nodes(ctx->config, database) & ~node_bit(ctx->self)) {
		struct postgres_peer *peer = &ret->peers[ret->n_peers++];

		memcpy(peer->name, ctx->config->nodes[n].name, sizeof peer->name);
		for (uint8_t i = 0; i < ctx->config->n_links; i++)
			address_format(&ctx->config->nodes[n].link[i], peer->addresses[i]);
		peer->member = node_mask_has(state->members, n);
		peer->in_record = node_mask_has(state->in_record, n);
		peer->unusable = node_mask_has(state->unusable, n);
		peer->out_of_service = node_mask_has(state->out_of_service, n);
		peer->is_successor = node_mask_has(state->successors, n);
		peer->dead_links = state->dead_links[n];
	}
}

static void send_directive(struct pg_replica *replica, const struct database_config *database,
			   const struct directive_state *state)
{
	const struct databases *d = replica->client;
	uint8_t other = state->peer, digest[DIGEST_BYTES];
	struct postgres_directive directive = {
		.timeout_ms = (uint32_t)(database->timeout_us / USEC_PER_MSEC),
		.ratio = (uint16_t)state->ratio,
		.strict = database->strict,
		.number = state->number,
		.peer_is_member = node_mask_has(state->members, other),
		.follow = state->follow,
		.stays_online = state->stays_online,
		.in_maintenance = state->in_maintenance,
		.blocked = state->blocked,
		.clients_cut_off = state->clients_cut_off,
		.stale = state->stale,
		.chosen = state->chosen,
		.newest_unknown = state->maybe_stale,
		.recorded = state->recorded,
		.change = state->change};

	memcpy(directive.peer, d->ctx->config->nodes[other].name, sizeof directive.peer);
	fill_replication_addresses(d->ctx, other, (uint8_t)state->working_links, &directive);
	fill_peer_list(d->ctx, database, state, &directive);
	digest_hmac(d->secret.bytes, sizeof d->secret.bytes, &replica->id, sizeof replica->id,
		    digest);
	hex_encode(digest, POSTGRES_SECRET_SIZE / 2, directive.secret);
	replica->needs_resend =
		postgres_send_message(replica->fd, postgres_directive_to_json(&directive)) < 0;
	replica->last_sent = *state;
	explicit_bzero(directive.secret, sizeof directive.secret);
}

static void connect_to_supervisor(struct pg_replica *replica,
				  const struct database_config *database, ha_time now)
{
	const struct daemon_context *ctx = replica->client->ctx;
	int fd;

	if (ha_time_since(now, replica->connect_at) < CONNECT_US)
		return;
	replica->connect_at = now;
	fd = postgres_connect_supervisor(ctx->config->run_directory,
					 ctx->config->resources[database->resource].name);
	replica->fd = fd < 0 ? -1 : fd;
	replica->needs_resend = true;
	if (fd >= 0 && (sd_event_add_io(ctx->event, &replica->source, fd, EPOLLIN,
					on_supervisor_message, replica) < 0 ||
			sd_event_source_set_priority(replica->source, AGENT_PRIORITY_STORE) < 0))
		disconnect_supervisor(replica);
}

/*
 * Marks the state of an in-sync replica as unknown while its group is stopped, until the next
 * supervisor reports. An administrator may restore a backup during that time.
 */
static void reset_stopped_replica_state(struct pg_replica *replica,
					const struct database_config *database, ha_time now)
{
	const struct daemon_context *ctx = replica->client->ctx;
	struct core_volume_info volume;
	struct core_group_info group;

	core_get_group_info(ctx->core, ctx->config->resources[database->resource].group, now,
			    &group);
	core_get_volume_info(ctx->core, config_database_volume_index(ctx->config, database),
			     &volume);
	if (group.desired.target_state != TARGET_OFFLINE || volume.maybe_stale ||
	    !node_mask_has(volume.desired.up_to_date, ctx->self))
		return;
	replica->report.replica_state = REPLICA_UNKNOWN;
	post_replica_state(replica);
}

void databases_update_supervisors(struct databases *d, ha_time now)
{
	for (size_t i = 0; d->ctx->config->n_databases && d->ctx->core && i < VOLUMES_MAX; i++) {
		struct pg_replica *replica = &d->replicas[i];
		const struct database_config *database =
			replica->id ? find_database_config(replica) : NULL;
		struct directive_state state;

		if (database && replica->fd < 0)
			connect_to_supervisor(replica, database, now);
		if (database && replica->fd < 0 &&
		    replica->report.replica_state == REPLICA_CONSISTENT)
			reset_stopped_replica_state(replica, database, now);
		if (!database || replica->fd < 0)
			continue;
		repeat_warnings_for_new_members(replica, now);
		state = compute_directive_state(replica, database, now);
		if (replica->needs_resend || memcmp(&state, &replica->last_sent, sizeof state) != 0)
			send_directive(replica, database, &state);
	}
}

/* ---- life cycle ---- */

void databases_reload(struct databases *d)
{
	const struct config *config = d->ctx->config;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		struct pg_replica *replica = &d->replicas[i];

		replica->needs_resend = true;
		if (replica->id && find_database_config(replica))
			continue;
		disconnect_supervisor(replica);
		*replica = (struct pg_replica){.client = d, .fd = -1};
	}
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (has_local_replica(d->ctx, &config->databases[i]) &&
		    !find_replica_by_id(d, config->databases[i].id))
			find_replica_by_id(d, 0)->id = config->databases[i].id;
}

void databases_set_keys(struct databases *d, const struct hb_keys *keys)
{
	char purpose[NAME_SIZE + 16];

	(void)snprintf(purpose, sizeof purpose, "databases of %s", d->ctx->config->cluster_name);
	proxy_derive_secret(keys->key[0], keys->id[0], purpose, &d->secret);
	databases_reload(d);
}

int databases_new(struct daemon_context *ctx, const struct hb_keys *keys, struct databases **ret)
{
	struct databases *d = calloc(1, sizeof *d);

	if (!d)
		return -ENOMEM;
	d->ctx = ctx;
	for (size_t i = 0; i < VOLUMES_MAX; i++)
		d->replicas[i].fd = -1;
	databases_set_keys(d, keys);
	*ret = d;
	return 0;
}

struct databases *databases_free(struct databases *d)
{
	for (size_t i = 0; d && i < VOLUMES_MAX; i++)
		disconnect_supervisor(&d->replicas[i]);
	if (d)
		explicit_bzero(d, sizeof *d);
	free(d);
	return NULL;
}

const struct postgres_report *databases_get_report(const struct databases *d, uint32_t id)
{
	const struct pg_replica *replica = find_replica_by_id(d, id);

	return replica && replica->report.replica_state != REPLICA_UNKNOWN ? &replica->report
									   : NULL;
}
