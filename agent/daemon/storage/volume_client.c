/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Connects the core with the helper `holdfast-volume watch`. The daemon sends the helper the
 * settings of each local replica, the core's decisions about the replica, and commands. The daemon
 * also posts the helper's reports to the core, logs events for them, and keeps them for the status.
 */
#include "agent/daemon/storage/volume_client.h"

#include "agent/daemon/supervise.h"
#include "agent/daemon/storage/replica_links.h"
#include "include/ipc/proxy.h"
#include "include/config_replicas.h"
#include "lib/util/clock.h"
#include "lib/util/digest.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US	      (100 * USEC_PER_MSEC)
#define PAUSE_MAX_US	      (10 * USEC_PER_SEC)
#define DISCONNECT_TIMEOUT_MS 2500
/* minimum interval between events when one problem of a replica replaces another */
#define PROBLEM_LOG_INTERVAL_US (60 * USEC_PER_SEC)
#define PENDING_COMMANDS_MAX	32
#define LINK_CHECK_INTERVAL_US	(100 * USEC_PER_MSEC)

struct snapshots {
	uint8_t n;
	struct volume_snapshot all[VOLUME_SNAPSHOTS_MAX];
};

/* The state of one local replica. */
struct volume_replica {
	struct volume_report report; /* the helper's last report; its id is 0 if there is none */
	struct snapshots snapshots;
	char logged_problem[VOLUME_PROBLEM_SIZE]; /* the problem in the last event; "": none */
	uint8_t logged_kind;			  /* its enum volume_problem_kind */
	bool logged_hung;
	ha_time logged_at;
	bool released; /* The helper has been told to discard the suspended writes. */
};

/* The local state of a volume's replication to or from another site. */
struct pair_endpoint {
	uint32_t id;		 /* ID of the volume; 0: the slot is free */
	bool wanted;		 /* this site should use the volume */
	bool reported_serving;	 /* the core was told that this site may use the volume */
	bool sent;		 /* `pair` was sent to the helper */
	struct volume_pair pair; /* the desired state */
	/* the helper's last report; its id is 0 if there is none */
	struct volume_pair_report report;
};

struct pending_volume_command {
	uint32_t number; /* 0: the slot is free */
	struct volume_command command;
	volumes_done_fn *done;
	void *userdata;
};

struct volumes {
	struct daemon_context *ctx;
	struct proxy_secret secret; /* authenticates the connections between replicas */
	char program[PATH_MAX]; /* path of the helper; "": not needed so far, or not installed */
	char directory_arg[PATH_MAX + 16];
	char *argv[4];
	struct supervised_helper process;
	char problem[VOLUME_PROBLEM_SIZE];
	struct volume_replica replicas[VOLUMES_MAX];
	struct replica_links links;
	/* until this time, the daemon wakes up periodically to check the replication links */
	ha_time check_links_until;
	struct pair_endpoint endpoints[VOLUMES_MAX];
	uint32_t last_command;
	struct pending_volume_command commands[PENDING_COMMANDS_MAX];
};

/* Any message from the helper. */
union message {
	uint8_t kind;
	struct volume_report report;
	struct volume_snapshot snapshot;
	struct volume_done done;
	struct volume_pair_report pair;
};

/* ---- local replicas ---- */

/* Returns this node's index among the volume's replicas, or -1. */
static int local_replica_position(const struct daemon_context *ctx,
				  const struct volume_config *volume)
{
	for (uint8_t i = 0; i < volume->n_nodes; i++)
		if (volume->nodes[i] == ctx->self)
			return i;
	return -1;
}

/*
 * Returns whether this node has a replica of the volume, including one that is being created or has
 * not been removed yet.
 */
static bool has_local_replica(const struct daemon_context *ctx, const struct volume_config *volume)
{
	return config_get_replica_role(ctx->config, volume, ctx->self) != CONFIG_REPLICA_NONE;
}

static uint8_t count_local_replicas(const struct daemon_context *ctx)
{
	uint8_t n = 0;

	for (uint8_t i = 0; i < ctx->config->n_volumes; i++)
		n = (uint8_t)(n + has_local_replica(ctx, &ctx->config->volumes[i]));
	return n;
}

static int find_local_volume_index(const struct volumes *v, uint32_t id)
{
	int i = config_find_volume_by_id(v->ctx->config, id);

	return i >= 0 && has_local_replica(v->ctx, &v->ctx->config->volumes[i]) ? i : -1;
}

static struct volume_replica *find_replica_or_free_slot(struct volumes *v, uint32_t id)
{
	struct volume_replica *slot = NULL;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (v->replicas[i].report.id == id)
			return &v->replicas[i];
		if (!slot && !v->replicas[i].report.id)
			slot = &v->replicas[i];
	}
	return slot;
}

/* ---- endpoints of site replication ---- */

/* Returns the endpoint of volume `id`, or NULL. With `add`, a missing one is created. */
static struct pair_endpoint *find_pair_endpoint(struct volumes *v, uint32_t id, bool add)
{
	struct pair_endpoint *slot = NULL;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (v->endpoints[i].id == id)
			return &v->endpoints[i];
		if (!slot && !v->endpoints[i].id)
			slot = &v->endpoints[i];
	}
	if (!add || !slot)
		return NULL;
	*slot = (struct pair_endpoint){.id = id};
	return slot;
}

static bool is_pair_already_sent(const struct pair_endpoint *endpoint,
				 const struct volume_pair *pair)
{
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): it is cleared as a whole */
	return endpoint->sent && memcmp(&endpoint->pair, pair, sizeof *pair) == 0;
}

/*
 * Drops the site replication endpoints of volumes that no longer have an active replica here. The
 * helper does the same, so the endpoint must be sent again if the replica returns.
 */
static void drop_obsolete_endpoints(struct volumes *v)
{
	const struct config *config = v->ctx->config;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		int k = v->endpoints[i].id ? config_find_volume_by_id(config, v->endpoints[i].id)
					   : -1;

		if (k < 0 || config_get_replica_role(config, &config->volumes[k], v->ctx->self) !=
				     CONFIG_REPLICA_ACTIVE)
			v->endpoints[i] = (struct pair_endpoint){0};
	}
}

/*
 * Marks all site replication endpoints as unsent and discards their reports, because a restarted
 * helper knows none of them.
 */
static void reset_endpoints(struct volumes *v)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		v->endpoints[i].sent = false;
		v->endpoints[i].report = (struct volume_pair_report){0};
	}
}

/*
 * Returns whether services at this site may use the volume. The result is reported to the core
 * (Y5).
 */
static bool site_may_use_volume(struct volumes *v, uint8_t volume)
{
	const struct volume_config *config = &v->ctx->config->volumes[volume];
	const struct pair_endpoint *endpoint = find_pair_endpoint(v, config->id, false);
	struct core_volume_info info;

	if (!endpoint)
		return !config->target && !config->back &&
		       !config_get_volume_pair(v->ctx->config, volume);
	if (!endpoint->wanted || !endpoint->pair.uuid[0])
		return endpoint->wanted;
	if (endpoint->report.id)
		return endpoint->report.up && endpoint->report.serves;
	/*
	 * There is no report because the helper is restarting. Keep the previous answer, so that
	 * running services continue.
	 */
	core_get_volume_info(v->ctx->core, volume, &info);
	return !info.at_other_site;
}

/* ---- settings for the helper ---- */

/*
 * Returns this node's index among the volume's replicas, like local_replica_position(). During a
 * move, the new replica and the one that it replaces share an index.
 */
static int effective_replica_position(const struct daemon_context *ctx,
				      const struct volume_config *volume)
{
	int position = local_replica_position(ctx, volume);

	for (int i = 0; position < 0 && i < volume->n_nodes; i++)
		if (config_get_replica_role(ctx->config, volume, ctx->self) ==
				    CONFIG_REPLICA_INCOMING
			    ? strcmp(ctx->config->nodes[volume->nodes[i]].name, volume->from) == 0
			    : volume->to && strcmp(ctx->config->nodes[volume->nodes[i]].name,
						   volume->to) == 0)
			return i;
	return position < 0 ? 0 : position;
}

static uint8_t desired_replica_state(const struct daemon_context *ctx,
				     const struct volume_config *volume)
{
	bool goes =
		config_get_replica_role(ctx->config, volume, ctx->self) == CONFIG_REPLICA_OUTGOING;

	if (volume->purged_s || (goes && !volume->to))
		return VOLUME_PURGED;
	return volume->deleted_s || goes ? VOLUME_KEPT : VOLUME_IN_USE;
}

static void fill_replica_address(const struct node_config *node, uint8_t link,
				 struct volume_settings *s, int i)
{
	memcpy(s->replica[i].name, node->name, NAME_SIZE);
	s->replica[i].address = node->link[link];
}

/*
 * Derives the shared secret of the volume's DRBD connection from the cluster key and the volume ID.
 */
static void fill_link_secret(const struct proxy_secret *secret, uint32_t id,
			     struct volume_settings *s)
{
	uint8_t digest[DIGEST_BYTES];

	digest_hmac(secret->bytes, sizeof secret->bytes, &id, sizeof id, digest);
	for (size_t i = 0; i < sizeof digest / 2; i++)
		(void)snprintf(s->secret + 2 * i, 3, "%02x", digest[i]);
}

/*
 * Builds the helper's settings for one local replica. The caller sets the fields `index` and `n`.
 */
static void build_replica_settings(struct volumes *v, uint8_t index, struct volume_settings *ret)
{
	const struct daemon_context *ctx = v->ctx;
	const struct config *config = ctx->config;
	const struct volume_config *volume = &config->volumes[index];
	uint8_t link = replica_links_get(&v->links, ctx, volume->id);
	int position = effective_replica_position(ctx, volume);
	const char *self = config->nodes[ctx->self].name;

	*ret = (struct volume_settings){
		.kind = VOLUME_MESSAGE_SETTINGS,
		.target_state = desired_replica_state(ctx, volume),
		.id = volume->id,
		.bytes = volume->bytes,
		.moved = volume->to && strcmp(volume->to, self) == 0 ? volume->moved_s : 0,
		.first = position == 0,
		.link = (uint8_t)(link + 1),
	};
	memcpy(ret->name, volume->name, NAME_SIZE);
	(void)snprintf(ret->group, sizeof ret->group, "%s", config->storage.volume_group);
	if (volume->thin)
		(void)snprintf(ret->pool, sizeof ret->pool, "%s", config->storage.thin_pool);
	fill_replica_address(&config->nodes[ctx->self], link, ret, 0);
	fill_replica_address(&config->nodes[volume->nodes[!position]], link, ret, 1);
	fill_link_secret(&v->secret, volume->id, ret);
}

static int send_to_helper(const struct volumes *v, const void *message, size_t n)
{
	ssize_t r = send(v->process.fd, message, n, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (r < 0)
		return -errno;
	return r == (ssize_t)n ? 0 : -EMSGSIZE;
}

static int send_empty_settings(const struct volumes *v)
{
	const struct volume_settings none = {.kind = VOLUME_MESSAGE_SETTINGS};

	return send_to_helper(v, &none, sizeof none);
}

static int send_all_replica_settings(struct volumes *v)
{
	const struct config *config = v->ctx->config;
	uint8_t n = count_local_replicas(v->ctx), index = 0;
	int r = n ? 0 : send_empty_settings(v);

	for (uint8_t i = 0; r >= 0 && i < config->n_volumes; i++) {
		struct volume_settings s;

		if (!has_local_replica(v->ctx, &config->volumes[i]))
			continue;
		if (local_replica_position(v->ctx, &config->volumes[i]) >= 0)
			(void)replica_links_select(&v->links, v->ctx, i,
						   volumes_get_report(v, config->volumes[i].id));
		build_replica_settings(v, i, &s);
		s.index = index++;
		s.n = n;
		r = send_to_helper(v, &s, sizeof s);
		explicit_bzero(s.secret, sizeof s.secret);
	}
	return r;
}

/* ---- reports from the helper ---- */

/*
 * Posts the state of a local replica to the core. A replica that is being moved to or from this
 * node is not reported, because the core does not know of it (U17).
 */
static void post_replica_state(struct volumes *v, uint8_t index, const struct volume_report *r)
{
	const struct volume_config *volume = &v->ctx->config->volumes[index];
	bool serves = site_may_use_volume(v, index);
	struct pair_endpoint *endpoint = find_pair_endpoint(v, volume->id, false);
	node_mask self = node_bit(v->ctx->self);
	node_mask other = node_bit(volume->nodes[!local_replica_position(v->ctx, volume)]);
	const struct core_event event = {
		.type = CORE_EVENT_VOLUME,
		.volume = {.volume = index,
			   .state = r->replica_state,
			   .percent = r->percent,
			   .frozen = r->frozen,
			   .hung = r->hung,
			   .deadlocked = r->deadlocked,
			   .ahead = r->ahead,
			   .site_may_use = serves,
			   .seq = r->change,
			   .applied_directive = r->directive,
			   .connected = r->connected ? other : 0,
			   .in_sync = r->in_sync ? other : 0,
			   .promoted = (r->promoted ? self : 0) | (r->peer_promoted ? other : 0),
			   .stamp = r->stamp,
			   .wall_s = clock_wall_us() / USEC_PER_SEC}};

	if (local_replica_position(v->ctx, volume) < 0)
		return;
	v->ctx->post_event(v->ctx, &event);
	if (endpoint)
		endpoint->reported_serving = serves;
}

static bool is_problem_worse(const struct volume_replica *replica)
{
	uint8_t kind = replica->report.problem_kind;

	return (kind != replica->logged_kind &&
		(kind == VOLUME_PROBLEM_OTHER || replica->logged_kind == VOLUME_PROBLEM_POOL)) ||
	       replica->report.hung > replica->logged_hung;
}

/*
 * Returns when a change of the replica's problem should be logged. The start and the end of a
 * problem are logged at once, but a problem that replaces an equal or worse one is rate-limited.
 */
static ha_time problem_event_due_at(const struct volume_replica *replica)
{
	if (strcmp(replica->report.problem, replica->logged_problem) == 0)
		return HA_TIME_NEVER;
	return *replica->report.problem && *replica->logged_problem && !is_problem_worse(replica)
		       ? ha_time_add(replica->logged_at, PROBLEM_LOG_INTERVAL_US)
		       : HA_TIME_ZERO;
}

static void log_replica_problem(struct volumes *v, struct volume_replica *replica, ha_time now)
{
	const char *problem = replica->report.problem;
	int index;

	if (!ha_time_reached(problem_event_due_at(replica), now))
		return;
	memcpy(replica->logged_problem, problem, sizeof replica->logged_problem);
	replica->logged_kind = replica->report.problem_kind;
	replica->logged_hung = replica->report.hung;
	replica->logged_at = now;
	index = find_local_volume_index(v, replica->report.id);
	if (index >= 0)
		context_log_event(v->ctx, *problem ? EVENT_VOLUME_PROBLEM : EVENT_VOLUME_RECOVERED,
				  (uint64_t)index, replica->logged_kind, problem);
}

/*
 * Logs that the volume has grown. Only the node where the volume is promoted logs this, or every
 * node if it is promoted nowhere.
 */
static void log_volume_growth(struct daemon_context *ctx, uint8_t index, uint64_t before,
			      const struct volume_report *r)
{
	if (before && r->bytes > before && (r->promoted || !r->peer_promoted))
		context_log_event(ctx, EVENT_VOLUME_GROWN, index, r->bytes, "");
}

/*
 * Logs the start or the end of a split brain. Both nodes notice it, but only the node with the
 * first replica logs it. A split brain in the very first report has already been logged by an
 * earlier daemon.
 */
static void log_split_brain_change(struct daemon_context *ctx, uint8_t index, uint8_t before,
				   uint8_t now)
{
	if (before == now || before == REPLICA_UNKNOWN || now == REPLICA_UNKNOWN ||
	    local_replica_position(ctx, &ctx->config->volumes[index]) != 0)
		return;
	if (now == REPLICA_SPLIT_BRAIN)
		context_log_event(ctx, EVENT_VOLUME_SPLIT, index, 0, "");
	else if (before == REPLICA_SPLIT_BRAIN)
		context_log_event(ctx, EVENT_VOLUME_HEALED, index, 0, "");
}

static void handle_replica_report(struct volumes *v, struct volume_report *report)
{
	int index = find_local_volume_index(v, report->id);
	struct volume_replica *replica =
		report->id ? find_replica_or_free_slot(v, report->id) : NULL;

	report->problem[sizeof report->problem - 1] = '\0';
	if (index < 0 || !replica || report->replica_state >= REPLICA_STATE_COUNT_)
		return; /* the volume has just been removed from the configuration */
	/* Log no events for a replica that is being moved to or from this node. */
	if (local_replica_position(v->ctx, &v->ctx->config->volumes[index]) >= 0) {
		log_volume_growth(v->ctx, (uint8_t)index, replica->report.bytes, report);
		log_split_brain_change(v->ctx, (uint8_t)index, replica->report.replica_state,
				       report->replica_state);
	}
	if (local_replica_position(v->ctx, &v->ctx->config->volumes[index]) == 0 &&
	    replica->report.pool_bytes &&
	    report->verified_wall_s > replica->report.verified_wall_s &&
	    report->problem_kind != VOLUME_PROBLEM_DIFFERS)
		context_log_event(v->ctx, EVENT_VOLUME_VERIFIED, (uint64_t)index, 0, "");
	replica->report = *report;
	/* with REPLICA_UNKNOWN, only the report's `problem` is valid */
	if (report->replica_state != REPLICA_UNKNOWN)
		post_replica_state(v, (uint8_t)index, report);
	replica->released &= report->promoted && report->frozen;
	log_replica_problem(v, replica, clock_boottime());
}

/*
 * Posts the replica's state to the core again if this site's permission to use the volume has
 * changed.
 */
static void repost_if_serving_changed(struct volumes *v, const struct pair_endpoint *endpoint)
{
	int index = find_local_volume_index(v, endpoint->id);
	const struct volume_report *report = volumes_get_report(v, endpoint->id);

	if (index >= 0 && report && report->replica_state != REPLICA_UNKNOWN &&
	    site_may_use_volume(v, (uint8_t)index) != endpoint->reported_serving)
		post_replica_state(v, (uint8_t)index, report);
}

static void handle_pair_report(struct volumes *v, struct volume_pair_report *report)
{
	struct pair_endpoint *endpoint =
		report->id ? find_pair_endpoint(v, report->id, false) : NULL;

	report->problem[sizeof report->problem - 1] = '\0';
	if (!endpoint)
		return;
	if (report->rolled_back && !endpoint->report.rolled_back &&
	    strcmp(endpoint->pair.rollback, VOLUME_ROLLBACK_NONE) != 0 &&
	    find_local_volume_index(v, report->id) >= 0)
		context_log_event(v->ctx, EVENT_VOLUME_ROLLED_BACK,
				  (uint64_t)find_local_volume_index(v, report->id), 0,
				  endpoint->pair.rollback);
	endpoint->report = *report;
	repost_if_serving_changed(v, endpoint);
}

static void handle_snapshot_report(struct volumes *v, struct volume_snapshot *snapshot)
{
	struct volume_replica *replica =
		snapshot->id ? find_replica_or_free_slot(v, snapshot->id) : NULL;

	snapshot->name[sizeof snapshot->name - 1] = '\0';
	if (!replica || find_local_volume_index(v, snapshot->id) < 0 ||
	    snapshot->n > VOLUME_SNAPSHOTS_MAX)
		return;
	replica->report.id = snapshot->id;
	replica->snapshots.n = snapshot->n;
	if (snapshot->index < snapshot->n)
		replica->snapshots.all[snapshot->index] = *snapshot;
}

/*
 * Applies a completed snapshot command to the cached list of snapshots. This is needed because the
 * client looks for the snapshot at once, but the helper's new list arrives later. `bytes` is the
 * volume's size.
 */
static void update_snapshot_list(struct snapshots *s, const struct volume_command *command,
				 uint64_t bytes)
{
	struct volume_snapshot *last = &s->all[s->n % VOLUME_SNAPSHOTS_MAX];
	uint8_t i = 0;

	while (i < s->n && strcmp(s->all[i].name, command->name) != 0)
		i++;
	if (command->type == VOLUME_SNAPSHOT && i == s->n && i < VOLUME_SNAPSHOTS_MAX) {
		*last = (struct volume_snapshot){
			.id = command->id, .created_wall_us = clock_wall_us(), .bytes = bytes};
		memcpy(last->name, command->name, sizeof last->name);
		s->n++;
	} else if (command->type == VOLUME_SNAPSHOT_REMOVE && i < s->n) {
		s->n--;
		memmove(&s->all[i], &s->all[i + 1], (size_t)(s->n - i) * sizeof s->all[i]);
	}
}

static void handle_command_result(struct volumes *v, struct volume_done *done)
{
	done->problem[sizeof done->problem - 1] = '\0';
	for (size_t i = 0; i < PENDING_COMMANDS_MAX; i++) {
		struct pending_volume_command command = v->commands[i];
		int volume = command.number ? find_local_volume_index(v, command.command.id) : -1;

		if (!done->number || command.number != done->number)
			continue;
		v->commands[i] = (struct pending_volume_command){0};
		if (done->ok && volume >= 0)
			update_snapshot_list(
				&find_replica_or_free_slot(v, command.command.id)->snapshots,
				&command.command, v->ctx->config->volumes[volume].bytes);
		command.done(command.userdata, done->ok, done->problem);
		return;
	}
}

static bool on_helper_message(void *userdata)
{
	struct volumes *v = userdata;
	union message message = {0};
	ssize_t n = recv(v->process.fd, &message, sizeof message, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	if (message.kind == VOLUME_MESSAGE_REPORT && n == sizeof message.report)
		handle_replica_report(v, &message.report);
	else if (message.kind == VOLUME_MESSAGE_SNAPSHOT && n == sizeof message.snapshot)
		handle_snapshot_report(v, &message.snapshot);
	else if (message.kind == VOLUME_MESSAGE_PAIR_REPORT && n == sizeof message.pair)
		handle_pair_report(v, &message.pair);
	else if (message.kind == VOLUME_MESSAGE_DONE && n == sizeof message.done)
		handle_command_result(v, &message.done);
	v->ctx->run_iteration(v->ctx);
	return true;
}

/* ---- the process ---- */

static int on_helper_starting(void *userdata)
{
	struct volumes *v = userdata;

	v->problem[0] = '\0';
	reset_endpoints(v);
	return send_all_replica_settings(v);
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	struct volumes *v = userdata;

	for (size_t i = 0; i < PENDING_COMMANDS_MAX; i++) {
		struct pending_volume_command command = v->commands[i];

		v->commands[i] = (struct pending_volume_command){0};
		if (command.number)
			command.done(command.userdata, false, "its helper has exited");
	}
	(void)snprintf(v->problem, sizeof v->problem, "holdfast-volume exited: %.80s", errmsg);
	context_log_event(v->ctx, EVENT_VOLUME_HELPER_EXITED, pause_us, 0, errmsg);
}

/*
 * Finds the helper's executable once this node has a replica. The helper is not started before
 * that.
 */
static void locate_helper_if_needed(struct volumes *v)
{
	if (v->program[0] || count_local_replicas(v->ctx) == 0)
		return;
	if (program_find_executable(VOLUME_PROGRAM, v->program) < 0) {
		v->program[0] = '\0';
		(void)snprintf(v->problem, sizeof v->problem, VOLUME_PROGRAM " is not installed");
		log_err("cannot find " VOLUME_PROGRAM ": volumes cannot be used on this node");
	}
}

void volumes_set_keys(struct volumes *v, const struct hb_keys *keys)
{
	char purpose[NAME_SIZE + 16];

	(void)snprintf(purpose, sizeof purpose, "volumes of %s", v->ctx->config->cluster_name);
	proxy_derive_secret(keys->key[0], keys->id[0], purpose, &v->secret);
	if (v->process.fd >= 0 && send_all_replica_settings(v) < 0)
		supervise_close_socket(&v->process);
}

int volumes_new(struct daemon_context *ctx, const struct hb_keys *keys, struct volumes **ret)
{
	struct volumes *v = calloc(1, sizeof *v);

	if (!v)
		return -ENOMEM;
	*ret = v;
	v->ctx = ctx;
	(void)snprintf(v->directory_arg, sizeof v->directory_arg, "directory=%s/" VOLUME_RUN_SUBDIR,
		       ctx->config->run_directory);
	v->argv[0] = v->program;
	v->argv[1] = (char *)"watch";
	v->argv[2] = v->directory_arg;
	v->process = (struct supervised_helper){.ctx = ctx,
						.name = "volumes",
						.argv = v->argv,
						.pause_first_us = PAUSE_FIRST_US,
						.pause_max_us = PAUSE_MAX_US,
						.userdata = v,
						.on_starting = on_helper_starting,
						.on_message = on_helper_message,
						.on_exited = on_helper_exited,
						.fd = -1};
	locate_helper_if_needed(v);
	volumes_set_keys(v, keys);
	return 0;
}

/*
 * Waits until the helper has disconnected from the other replicas, so that their writes need not
 * wait for a timeout.
 */
static void disconnect_replicas_gracefully(const struct volumes *v)
{
	ha_time deadline = ha_time_add(clock_boottime(), DISCONNECT_TIMEOUT_MS * USEC_PER_MSEC);
	union message message = {.kind = VOLUME_MESSAGE_REPORT};

	if (v->process.fd < 0 || send_empty_settings(v) < 0)
		return;
	while (!(message.kind == VOLUME_MESSAGE_DONE && message.done.number == 0)) {
		ha_time now = clock_boottime();
		struct pollfd p = {.fd = v->process.fd, .events = POLLIN};
		int left_ms = (int)(ha_time_since(deadline, now) / USEC_PER_MSEC);

		if (!ha_time_before(now, deadline) || poll(&p, 1, left_ms) <= 0 ||
		    recv(v->process.fd, &message, sizeof message, MSG_DONTWAIT) <= 0)
			return;
	}
}

struct volumes *volumes_free(struct volumes *v, bool left)
{
	if (!v)
		return NULL;
	if (left)
		disconnect_replicas_gracefully(v);
	supervise_close_socket(&v->process);
	explicit_bzero(v, sizeof *v);
	free(v);
	return NULL;
}

/*
 * Updates a replica's cached state after a configuration change, which may have moved the replica
 * to or from this node.
 */
static void refresh_replica_after_reload(struct volumes *v, uint8_t index, struct volume_report *r)
{
	const struct volume_config *volume = &v->ctx->config->volumes[index];

	if (config_get_replica_role(v->ctx->config, volume, v->ctx->self) ==
	    CONFIG_REPLICA_OUTGOING)
		r->replica_state = REPLICA_UNKNOWN; /* unknown until the next report */
	else if (r->replica_state != REPLICA_UNKNOWN && (volume->purged_s || volume->to))
		/*
		 * post the state again, because the core treats a renamed volume, or one with a new
		 * replica, as a new volume
		 */
		post_replica_state(v, index, r);
}

void volumes_reload(struct volumes *v)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		const struct volume_report *r = &v->replicas[i].report;
		int index = r->id ? find_local_volume_index(v, r->id) : -1;

		if (r->id && index < 0)
			v->replicas[i] = (struct volume_replica){0};
		else if (r->id)
			refresh_replica_after_reload(v, (uint8_t)index, &v->replicas[i].report);
	}
	drop_obsolete_endpoints(v);
	locate_helper_if_needed(v);
	if (v->process.fd >= 0 && send_all_replica_settings(v) < 0)
		/* the helper is not reading; closing the socket makes it exit */
		supervise_close_socket(&v->process);
	/*
	 * For the first local replica, the helper starts now and gets its settings from
	 * on_helper_starting().
	 */
	supervise_start_if_due(&v->process, clock_boottime());
}

/* ---- timers ---- */

ha_time volumes_deadline(const struct volumes *v)
{
	bool checking = ha_time_before(v->links.checked_at, v->check_links_until);
	ha_time due =
		checking ? ha_time_add(v->links.checked_at, LINK_CHECK_INTERVAL_US) : HA_TIME_NEVER;

	for (size_t i = 0; i < VOLUMES_MAX; i++)
		if (v->replicas[i].report.id)
			due = ha_time_min(due, problem_event_due_at(&v->replicas[i]));
	return ha_time_min(due, supervise_next_start_time(&v->process));
}

void volumes_links_changed(struct volumes *v, ha_time now)
{
	if (v->process.fd >= 0)
		v->check_links_until = ha_time_add(now, 10 * LINK_CHECK_INTERVAL_US);
}

static void on_writes_released(void *, bool ok, const char *problem)
{
	if (!ok)
		log_warning("writes to a volume are still blocked: %s", problem);
}

static bool must_release_suspended_writes(const struct volumes *v,
					  const struct volume_replica *replica)
{
	int volume = find_local_volume_index(v, replica->report.id);
	struct core_volume_info info;

	if (volume < 0 || !v->ctx->core)
		return false;
	core_get_volume_info(v->ctx->core, (uint8_t)volume, &info);
	return info.discards_writes;
}

/*
 * Aborts the suspended writes of a volume whose group must stop, because services cannot be stopped
 * while their writes are suspended (U7).
 */
static void release_suspended_writes(struct volumes *v, struct volume_replica *replica)
{
	const struct volume_command command = {.type = VOLUME_ABORT_IO, .id = replica->report.id};

	if (!replica->report.promoted || !replica->report.frozen || replica->released ||
	    !must_release_suspended_writes(v, replica))
		return;
	if (volumes_send_command(v, &command, on_writes_released, v) >= 0)
		replica->released = true;
}

/*
 * Selects another replication link if the current one has failed, or if a better one works again
 * (U9b).
 */
static void reselect_replica_links(struct volumes *v, ha_time now)
{
	const struct config *config = v->ctx->config;
	bool changed = false;

	if (ha_time_since(now, v->links.checked_at) < LINK_CHECK_INTERVAL_US)
		return;
	v->links.checked_at = now;
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		uint32_t id = config->volumes[i].id;
		int position = local_replica_position(v->ctx, &config->volumes[i]);

		if (position < 0 ||
		    !replica_links_select(&v->links, v->ctx, i, volumes_get_report(v, id)))
			continue;
		changed = true;
		/* both nodes change the link, but only the first replica's node logs it */
		if (position == 0)
			context_log_event(v->ctx, EVENT_VOLUME_LINK, i,
					  replica_links_get(&v->links, v->ctx, id) + 1U, "");
	}
	if (changed && v->process.fd >= 0 && send_all_replica_settings(v) < 0)
		supervise_close_socket(&v->process);
}

void volumes_run_timers(struct volumes *v, ha_time now)
{
	supervise_start_if_due(&v->process, now);
	reselect_replica_links(v, now);
	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (!v->replicas[i].report.id)
			continue;
		release_suspended_writes(v, &v->replicas[i]);
		log_replica_problem(v, &v->replicas[i], now);
	}
}

/* ---- messages to the helper ---- */

void volumes_apply_directive(struct volumes *v, const struct core_action *action)
{
	const struct volume_config *volume = &v->ctx->config->volumes[action->volume.volume];
	struct core_volume_info info;

	core_get_volume_info(v->ctx->core, action->volume.volume, &info);
	const struct volume_directive directive = {
		.kind = VOLUME_MESSAGE_DIRECTIVE,
		.id = volume->id,
		.number = action->volume.number,
		.change = action->volume.report_seq,
		.allow_standalone = action->volume.resume_io,
		.link = action->volume.may_connect != 0,
		.leaving = action->volume.leaving,
		.never_used = action->volume.never_used,
		.was_assigned = info.desired.last_owner != NODE_NONE,
		.stamp_action = action->volume.stamp_action,
		.required_stamp = action->volume.required_stamp,
	};

	replica_links_allow_connect(&v->links, v->ctx, volume->id, directive.link);
	if (v->process.fd >= 0 && send_to_helper(v, &directive, sizeof directive) < 0)
		/* the helper restarts and is sent everything again */
		supervise_close_socket(&v->process);
}

void volumes_set_pair_state(struct volumes *v, const struct volume_pair *pair, bool wanted)
{
	struct pair_endpoint *endpoint = find_pair_endpoint(v, pair->id, true);

	if (!endpoint)
		return;
	if (!is_pair_already_sent(endpoint, pair)) {
		endpoint->pair = *pair;
		endpoint->pair.kind = VOLUME_MESSAGE_PAIR;
		endpoint->sent = v->process.fd >= 0 &&
				 send_to_helper(v, &endpoint->pair, sizeof endpoint->pair) >= 0;
	}
	endpoint->wanted = wanted;
	repost_if_serving_changed(v, endpoint);
}

int volumes_send_command(struct volumes *v, const struct volume_command *command,
			 volumes_done_fn *done, void *userdata)
{
	struct volume_command message = *command;
	int r;

	if (v->process.fd < 0)
		return -ENOTCONN;
	for (size_t i = 0; i < PENDING_COMMANDS_MAX; i++) {
		if (v->commands[i].number)
			continue;
		message.kind = VOLUME_MESSAGE_COMMAND;
		message.number = ++v->last_command;
		r = send_to_helper(v, &message, sizeof message);
		if (r >= 0)
			v->commands[i] = (struct pending_volume_command){message.number, *command,
									 done, userdata};
		return r;
	}
	return -EBUSY;
}

void volumes_cancel_callbacks(struct volumes *v, const void *userdata)
{
	for (size_t i = 0; i < PENDING_COMMANDS_MAX; i++)
		if (v->commands[i].userdata == userdata)
			v->commands[i] = (struct pending_volume_command){0};
}

/* ---- status ---- */

const struct volume_report *volumes_get_report(const struct volumes *v, uint32_t id)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++)
		if (v->replicas[i].report.id == id)
			return &v->replicas[i].report;
	return NULL;
}

const struct volume_pair_report *volumes_get_pair_report(struct volumes *v, uint32_t id)
{
	const struct pair_endpoint *endpoint = find_pair_endpoint(v, id, false);

	return endpoint && endpoint->report.id && endpoint->report.up ? &endpoint->report : NULL;
}

bool volumes_is_snapshot_restored(struct volumes *v, uint32_t id)
{
	const struct pair_endpoint *endpoint = find_pair_endpoint(v, id, false);

	return endpoint && endpoint->report.rolled_back;
}

const struct volume_snapshot *volumes_get_snapshot(const struct volumes *v, uint32_t id, size_t i)
{
	for (size_t k = 0; k < VOLUMES_MAX; k++)
		if (v->replicas[k].report.id == id && i < v->replicas[k].snapshots.n)
			return &v->replicas[k].snapshots.all[i];
	return NULL;
}

const char *volumes_helper_error(const struct volumes *v)
{
	return v->process.fd < 0 ? v->problem : "";
}
