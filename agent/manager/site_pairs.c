/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Site replication: a pair of volumes, one at each site, of which one is the source
 * (docs/design/volumes.md, Y3 to Y9). This file has the administrator's commands, the jobs that
 * holdfastd starts in response to the other site (agent/daemon/site/pair_*.c), and the status.
 */
#include "agent/manager/config_job.h"

#include "lib/status/command.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* how long to wait for the other site to announce a pairing key */
#define OFFER_TIMEOUT_US (10 * USEC_PER_SEC)
/* how long to wait for the other site to confirm that its pairing key was used */
#define BIND_TIMEOUT_US (30 * USEC_PER_SEC)
#define PAIR_SWITCH_S	120 /* a switchover between sites is abandoned after this time */
/* value of job.value for a PairModify job that resolves a split brain */
#define PAIR_VALUE_HEAL 100

/* ---- lookups ---- */

static const struct shm_pair *get_pair_status(const struct request_context *req, uint32_t id)
{
	return &req->shm->volumes[config_find_volume_by_id(req->config, id)].pair;
}

/*
 * Returns the last known state of the other site of `pair`, or NULL if no site has used the pairing
 * key yet.
 */
static const struct remote_site_state *get_remote_site_state(const struct request_context *req,
							     const struct pair_config *pair)
{
	int site = config_find_object(req->config, CONFIG_SITE, pair->site);

	return site < 0 ? NULL : &req->shm->sites[site];
}

/* Returns what the other site has reported about the pair, or NULL. */
static const struct pair_report *get_remote_pair_info(const struct request_context *req,
						      const struct pair_config *pair)
{
	return site_find_pair_report(get_remote_site_state(req, pair), pair->uuid);
}

static bool is_remote_site_connected(const struct request_context *req,
				     const struct pair_config *pair)
{
	return get_remote_site_state(req, pair) &&
	       site_is_connected(get_remote_site_state(req, pair), req->now);
}

void pair_check_remote_size(const struct request_context *req, const struct volume_config *volume,
			    uint64_t bytes)
{
	const struct pair_config *pair = pair_find_by_volume_id(req->config, volume->id);
	const struct pair_report *remote =
		pair && pair->source ? get_remote_pair_info(req, pair) : NULL;
	char size[SIZE_STRLEN];

	if (remote && remote->bytes < bytes)
		fail_exit("too-small",
			  "the replica at site %s is only %s in size. Enlarge it at that site "
			  "first: holdfast volume resize %s SIZE",
			  pair->site, format_size(size, remote->bytes), remote->name);
}

/* ---- parameters ---- */

static const struct volume_config *get_volume_param(const struct request_context *req)
{
	const struct volume_config *volume = param_required_volume(req);

	if (volume->deleted_s)
		fail_exit_no_such_object("volume", param_required_string(req, "volume"));
	return volume;
}

/*
 * Returns the site replication of `volume`. Fails the request if there is none, or if no other site
 * has used its pairing key yet.
 */
static const struct pair_config *get_bound_pair_or_fail(const struct request_context *req,
							const struct volume_config *volume)
{
	const struct pair_config *pair = pair_find_by_volume_id(req->config, volume->id);

	if (!pair)
		fail_exit("not-paired", "volume %s has no replica at another site", volume->name);
	if (!pair->site[0])
		fail_exit("not-paired",
			  "the pairing key of volume %s has not been used at another site yet",
			  volume->name);
	return pair;
}

static uint8_t get_mode_param(const struct request_context *req, uint8_t default_mode)
{
	const char *text = param_optional_string(req, "mode");

	for (uint8_t i = 0; text && i <= PAIR_SNAPSHOTS_ONLY; i++)
		if (strcasecmp(pair_mode_name(i), text) == 0)
			return i;
	if (text)
		fail_exit_invalid_param("mode");
	return default_mode;
}

static struct pair_config *find_pair_or_fail(const struct config_job *change,
					     const struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);

	if (!pair)
		fail_exit("not-paired", "volume %s is no longer paired", change->object);
	return pair;
}

static struct pair_config *add_pair_to_config(struct config_job *change, struct config *config,
					      const struct volume_config *volume)
{
	struct pair_config *pair = &config->pairs[config->n_pairs];

	if (config->n_pairs == VOLUMES_MAX)
		fail_exit("busy", "there are too many paired volumes");
	*pair = (struct pair_config){.line = 1, .since_s = change->wall_s, .term = 1};
	memcpy(pair->name, volume->name, NAME_SIZE);
	config->n_pairs++;
	return pair;
}

static _Noreturn void fail_already_paired(const struct volume_config *volume)
{
	fail_exit_with_error("AlreadyPaired", json_pack("{s:s}", "volume", volume->name));
}

static _Noreturn void fail_key_rejected(const char *reason)
{
	fail_exit_with_error("KeyRefused", json_pack("{s:s}", "reason", reason));
}

/* ---- PairStart ---- */

/*
 * Offers the volume for site replication and builds the pairing key for the other site. A new key
 * invalidates the previous one.
 */
static void edit_offer_pair(struct config_job *change, struct config *config)
{
	int volume = config_find_volume_by_id(config, change->id);
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);
	struct pair_key key = {.volume = change->id};

	if (volume < 0 || (pair && pair->site[0]))
		fail_exit("paired", "volume %.40s %s", change->object,
			  pair ? "is already paired" : "no longer exists");
	if (!pair)
		pair = add_pair_to_config(change, config, &config->volumes[volume]);
	pair->uuid = config_job_string_param(change, "uuid");
	pair->mode = get_mode_param(change->req, PAIR_ASYNC);
	pair->source = true;
	site_format_endpoint(config->site.address, config->site.port, key.address);
	memcpy(key.name, change->object, NAME_SIZE);
	(void)snprintf(key.uuid, sizeof key.uuid, "%s", pair->uuid);
	(void)json_object_set_new(change->req->parameters, "key",
				  json_string(pair_key_format(&key)));
	config_job_set_notes(change, &pair->notes);
}

json_t *handle_pair_start(struct request_context *req)
{
	const struct config *config = req->config;
	const struct volume_config *volume = get_volume_param(req);
	const struct pair_config *pair = pair_find_by_volume_id(config, volume->id);
	struct config_job change = config_job_for_volume(volume);

	(void)get_mode_param(req, PAIR_ASYNC);
	if (pair && pair->site[0])
		fail_already_paired(volume);
	if (volume->target)
		fail_exit("not-ready",
			  "volume %s is a replication target of another site. To use it at this "
			  "site, first run: holdfast volume unpair %s",
			  volume->name, volume->name);
	if (config->n_sites == 0 || !config->site.address)
		fail_exit("not-ready",
			  "volume %s cannot be paired yet: this cluster is not paired with another "
			  "one. To pair the clusters: holdfast site pair",
			  volume->name);
	(void)json_object_set_new(req->parameters, "uuid", json_string(config_job_new_uuid()));
	config_job_apply(req, &change, edit_offer_pair);
	return json_pack("{s:O}", "key", param_get(req, "key"));
}

/* ---- PairComplete ---- */

static void edit_join_pair(struct config_job *change, struct config *config)
{
	int volume = config_find_volume_by_id(config, change->id);
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);
	const json_t *p = change->req->parameters;

	if (pair && field_equals(p, "uuid", pair->uuid))
		return; /* the first attempt of this job has already added the pair */
	if (volume < 0 || pair)
		fail_exit("paired", "volume %.40s is already paired", change->object);
	pair = add_pair_to_config(change, config, &config->volumes[volume]);
	config->volumes[volume].target = true;
	pair->uuid = config_job_string_param(change, "uuid");
	pair->remote_name = config_job_string_param(change, "name");
	pair->remote_id = (uint32_t)field_get_int(p, "id");
	pair->mode = (uint8_t)change->value;
	(void)snprintf(pair->site, sizeof pair->site, "%s", field_get_string(p, "site"));
	config_job_set_notes(change, &pair->notes);
}

/*
 * Returns the name of the running group that uses the volume, or NULL. The volume's data must not
 * be overwritten while a service uses it.
 */
static const char *find_group_using_volume(const struct request_context *req,
					   const struct volume_config *volume)
{
	uint16_t g = volume_owning_group(req->config, (uint8_t)(volume - req->config->volumes));

	if (g == UINT16_MAX || config_group_is_implicit(&req->config->groups[g]) || volume->target)
		return NULL;
	return req->health->groups[g].current == NODE_NONE ? NULL : req->config->groups[g].name;
}

static void check_volume_can_join_pair(const struct request_context *req,
				       const struct volume_config *volume,
				       const struct pair_report *remote)
{
	const char *user = find_group_using_volume(req, volume);
	char size[SIZE_STRLEN];
	bool overwrite = param_optional_flag(req, "overwrite");

	if (!remote->waiting)
		fail_key_rejected("used");
	if (remote->bytes > volume->bytes)
		fail_exit("too-small",
			  "volume %s is too small: the volume at the other site has a size of %s. "
			  "To enlarge it: holdfast volume resize",
			  volume->name, format_size(size, remote->bytes));
	if (!overwrite && !volume->target)
		fail_exit("data-loss",
			  "all data on volume %s will be overwritten by volume %s of the other "
			  "site. To confirm, add --overwrite",
			  volume->name, remote->name);
	if (user)
		fail_exit("in-use",
			  "group %s uses volume %s. Stop it first: holdfast group stop %s", user,
			  volume->name, user);
}

/* Fails the request because no site has announced the pairing key in time. */
static _Noreturn void fail_key_not_announced(const struct request_context *req,
					     const struct pair_key *key)
{
	const struct config *config = req->config;
	char address[SITE_ENDPOINT_SIZE];

	for (uint8_t i = 0; i < config->n_sites; i++) {
		const struct site_config *site = &config->sites[i];

		if (!site->addresses)
			continue;
		site_format_endpoint(site->addresses[0], site->port, address);
		if (strcmp(address, key->address) == 0 &&
		    !site_is_connected(&req->shm->sites[i], req->now))
			fail_exit("target-down", "site %s cannot be reached", site->name);
	}
	fail_key_rejected("used");
}

/*
 * Returns the parsed parameter "key". Fails the request if the key is malformed or is already in
 * use in this cluster.
 */
static struct pair_key get_pairing_key_param(const struct request_context *req)
{
	const struct pair_config *pairs = req->config->pairs;
	struct pair_key key;
	int r = pair_key_parse(param_required_string(req, "key"), &key);

	if (r < 0)
		fail_key_rejected(r == -EBADMSG ? "other" : "damaged");
	for (uint8_t i = 0; i < req->config->n_pairs; i++)
		if (strcmp(pairs[i].uuid, key.uuid) == 0)
			fail_key_rejected(pairs[i].source && !pairs[i].site[0] ? "local" : "used");
	return key;
}

/*
 * Waits until a site announces the pairing key, and returns that site's index. Each site announces
 * its unused keys every few seconds. Fails the request after OFFER_TIMEOUT_US.
 */
static uint8_t wait_for_key_announcement(struct request_context *req, const struct pair_key *key)
{
	ha_time until = ha_time_add(clock_boottime(), OFFER_TIMEOUT_US);

	for (; ha_time_before(clock_boottime(), until); state_copy_sleep_and_refresh(req))
		for (uint8_t i = 0; i < req->config->n_sites; i++)
			if (site_find_pair_report(&req->shm->sites[i], key->uuid))
				return i;
	fail_key_not_announced(req, key);
}

/*
 * Handles PairComplete, which makes a local volume the replica of the volume that the pairing key
 * names. The key is checked first, so that a wrong key is reported even if the volume is unsuitable
 * too.
 */
json_t *handle_pair_complete(struct request_context *req)
{
	const struct pair_key key = get_pairing_key_param(req);
	const struct pair_report *remote;
	struct config_job change;
	uint8_t site;

	if (pair_find_by_volume_id(req->config, get_volume_param(req)->id))
		fail_already_paired(get_volume_param(req));
	site = wait_for_key_announcement(req, &key);
	/*
	 * The wait above can take seconds, in which the user may have pressed Ctrl-C after noticing
	 * a wrong volume name. Do not overwrite the volume in that case.
	 */
	if (request_client_disconnected(req))
		fail_exit("failed", "the command was interrupted");
	remote = site_find_pair_report(&req->shm->sites[site], key.uuid);
	check_volume_can_join_pair(req, get_volume_param(req), remote);
	change = config_job_for_volume(get_volume_param(req));
	change.value = remote->mode;
	(void)json_object_update_new(req->parameters,
				     json_pack("{s:s, s:s, s:s, s:I}", "uuid", key.uuid, "site",
					       req->config->sites[site].name, "name", remote->name,
					       "id", (json_int_t)remote->id));
	return config_job_apply_and_track(req, change, edit_join_pair, JOB_PAIR_COMPLETE);
}

/* ---- PairModify, PairRemove ---- */

static void edit_modify_pair(struct config_job *change, struct config *config)
{
	struct pair_config *pair = find_pair_or_fail(change, config);
	const json_t *paused = param_get(change->req, "paused");
	const char *cut = config_job_string_param(change, "on_disconnect");
	bool wait = cut && strcmp(cut, "wait") == 0;
	uint8_t mode = get_mode_param(change->req, pair->mode);

	if (cut && !wait && strcmp(cut, "continue") != 0)
		fail_exit("bad-value", "on_disconnect must be 'wait' or 'continue'");
	wait = cut ? wait : pair->wait_when_cut && mode == PAIR_SYNC;
	if (wait && mode != PAIR_SYNC)
		fail_exit("bad-value", "on_disconnect can be 'wait' only in Sync mode");
	if (mode != pair->mode || wait != pair->wait_when_cut)
		pair->changes++;
	pair->mode = mode;
	pair->wait_when_cut = wait;
	if (json_is_boolean(paused))
		pair->paused = json_is_true(paused);
}

json_t *handle_pair_modify(struct request_context *req)
{
	const struct volume_config *volume = get_volume_param(req);
	const struct pair_config *pair = get_bound_pair_or_fail(req, volume);
	const struct shm_pair *status = get_pair_status(req, volume->id);
	const json_t *paused = param_get(req, "paused");

	if (json_is_false(paused) && !pair->paused && status->paused_remotely)
		fail_exit("wrong-node",
			  "replication of volume %s was paused at site %s. Resume it there",
			  volume->name, pair->site);
	if (json_is_true(paused) && status->state == PAIR_STATE_SPLIT)
		fail_exit("busy",
			  "volume %s is not being replicated: it was modified at both sites (split "
			  "brain)",
			  volume->name);
	if (json_is_true(paused) && status->state == PAIR_STATE_SWITCHING)
		fail_exit("busy", "volume %s is being switched over to the other site",
			  volume->name);
	return config_job_apply_and_track(req, config_job_for_volume(volume), edit_modify_pair,
					  JOB_PAIR_MODIFY);
}

/*
 * Ends the site replication of a volume. The local volume becomes independent, regardless of which
 * site was the source.
 */
static void edit_remove_pair(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);
	int volume = config_find_volume_by_id(config, change->id);

	if (volume < 0)
		return;
	if (config->volumes[volume].target || (pair && !pair->source))
		config->volumes[volume].back = (char *)VOLUME_ROLLBACK_NONE;
	config->volumes[volume].target = false;
	if (!pair)
		return;
	if (pair->until_s)
		fail_exit("busy", "volume %s is being switched over to the other site", pair->name);
	CONFIG_LIST_REMOVE(config->pairs, config->n_pairs, pair);
}

json_t *handle_pair_remove(struct request_context *req)
{
	const struct volume_config *volume = get_volume_param(req);

	if (!volume->target && !pair_find_by_volume_id(req->config, volume->id))
		fail_exit("not-paired", "volume %s has no replica at another site", volume->name);
	return config_job_apply_and_track(req, config_job_for_volume(volume), edit_remove_pair,
					  JOB_PAIR_REMOVE);
}

/* ---- changing the source: gracefully (Y6), or without the other site (Y7) ---- */

/*
 * Stores in the pair's configuration which site is the replication source, and the term, which
 * counts the changes of source. This is the inverse of pair_state_from_config().
 */
static void store_pair_term(struct config *config, struct pair_config *pair,
			    const struct pair_local_state *local)
{
	int volume = config_find_object(config, CONFIG_VOLUME, pair->name);

	if (local->term.number != pair->term)
		pair->taken = pair->resigns = false;
	pair->term = local->term.number;
	pair->source = local->term.source;
	pair->over = local->term.overrides;
	if (!local->leaving) {
		pair->until_s = 0;
		pair->accept_loss = false;
	} else if (!pair->until_s) {
		pair->until_s = clock_wall_us() / USEC_PER_SEC + PAIR_SWITCH_S;
	}
	if (volume >= 0)
		config->volumes[volume].target = !pair->source;
}

/*
 * Begins a switchover between sites: either this site is the source and offers the volume, or it
 * requests the volume from the source. change->value is nonzero if this site should become the
 * source.
 */
static void edit_begin_switch(struct config_job *change, struct config *config)
{
	struct pair_config *pair = find_pair_or_fail(change, config);

	if (pair->source == (change->value != 0))
		return;
	pair->until_s = change->wall_s + PAIR_SWITCH_S;
	pair->accept_loss = param_optional_flag(change->req, "accept_data_loss");
}

/*
 * Makes this site the replication source without the other site's consent. The request parameter
 * "term" is the newest known term of the other site. If change->value is PAIR_VALUE_HEAL, the data
 * that the other site has written may be discarded.
 */
static void edit_become_source(struct config_job *change, struct config *config)
{
	struct pair_config *pair = find_pair_or_fail(change, config);
	const struct pair_remote_state theirs = {
		.term = {.number = param_optional_number(change->req, "term", 0)}};
	struct pair_local_state local = pair_state_from_config(pair);
	bool over = change->value == PAIR_VALUE_HEAL;

	if (pair->source && !over && !pair->until_s)
		return;
	pair_force_source(&local, &theirs, over);
	store_pair_term(config, pair, &local);
	pair->taken = !over;
}

static struct config_job make_volume_job(const struct request_context *req, uint32_t id,
					 uint64_t value)
{
	int i = config_find_volume_by_id(req->config, id);
	struct config_job change = {.id = id};

	if (i >= 0)
		change = config_job_for_volume(&req->config->volumes[i]);
	change.value = value;
	return change;
}

static json_t *start_become_source_job(struct request_context *req, uint32_t id, bool over)
{
	(void)json_object_set_new(req->parameters, "term",
				  json_integer((json_int_t)get_pair_status(req, id)->newest_term));
	return config_job_apply_and_track(req, make_volume_job(req, id, over ? PAIR_VALUE_HEAL : 1),
					  edit_become_source,
					  over ? JOB_PAIR_MODIFY : JOB_PAIR_SWITCH);
}

/*
 * Fails a takeover that was requested without --accept-data-loss. The message says how far the
 * local replica is behind, if that is known.
 */
static _Noreturn void fail_with_data_loss_warning(const struct pair_config *pair,
						  uint64_t complete_us)
{
	uint64_t now = clock_wall_us();
	char span[DURATION_STRLEN];

	if (complete_us && complete_us < now)
		fail_exit("data-loss",
			  "site %s cannot be reached. The local replica lacks the writes made "
			  "there in the last %s. To use it anyway: --accept-data-loss",
			  pair->site, format_time_span(span, now - complete_us));
	fail_exit("data-loss",
		  "site %s cannot be reached, and the lag of the local replica is unknown. To "
		  "use it anyway: --accept-data-loss",
		  pair->site);
}

static json_t *check_and_force_takeover(struct request_context *req,
					const struct volume_config *volume,
					const struct pair_config *pair)
{
	const struct shm_pair *status = get_pair_status(req, volume->id);
	const struct pair_report *remote = get_remote_pair_info(req, pair);

	/* a reachable site that still uses the volume must release it first */
	if (remote && remote->serves && is_remote_site_connected(req, pair))
		fail_exit("in-use",
			  "volume %s is in use at site %s, and the local replica is not in sync "
			  "yet. Wait for the resync ('holdfast volume list'), or stop the volume's "
			  "group there first. If that site has only just failed, retry in 10 s",
			  volume->name, pair->site);
	if (!status->consistent)
		fail_exit("data-loss",
			  "the local replica of volume %s is inconsistent and cannot be used",
			  volume->name);
	if (!param_optional_flag(req, "accept_data_loss"))
		fail_with_data_loss_warning(pair, status->complete_us);
	return start_become_source_job(req, volume->id, false);
}

json_t *handle_pair_switch(struct request_context *req)
{
	const struct volume_config *volume = get_volume_param(req);
	const struct pair_config *pair = get_bound_pair_or_fail(req, volume);
	enum pair_state state = get_pair_status(req, volume->id)->state;
	bool accept = param_optional_flag(req, "accept_data_loss");

	if (state == PAIR_STATE_ACTIVE && !pair->source && !accept &&
	    !is_remote_site_connected(req, pair))
		/*
		 * Replication still looks active, but the source site is unreachable, so only a
		 * forced takeover is possible. With accept_data_loss, the graceful switchover below
		 * is tried first.
		 */
		state = PAIR_STATE_CUT;
	if (state == PAIR_STATE_ACTIVE || (state == PAIR_STATE_SWITCHING && !accept))
		return config_job_apply_and_track(req,
						  make_volume_job(req, volume->id, !pair->source),
						  edit_begin_switch, JOB_PAIR_SWITCH);
	if (state == PAIR_STATE_SPLIT)
		fail_exit("busy",
			  "volume %s was modified at both sites (split brain). First decide which "
			  "data to keep: holdfast volume heal %s --keep SITE",
			  volume->name, volume->name);
	if (state == PAIR_STATE_IDLE)
		fail_exit("busy",
			  "volume %s replicates only snapshots. Enable continuous replication "
			  "first: holdfast volume pair %s --mode Async",
			  volume->name, volume->name);
	if (pair->source)
		fail_exit("target-down",
			  "site %s has no in-sync replica of volume %s. See 'holdfast volume list'",
			  pair->site, volume->name);
	return check_and_force_takeover(req, volume, pair);
}

/*
 * Takes the volume over automatically. The job may have waited in a queue, so the conditions under
 * which holdfastd started it are checked again (Y7).
 */
static void edit_automatic_takeover(struct config_job *change, struct config *config)
{
	const struct pair_config *pair = find_pair_or_fail(change, config);
	const struct shm_pair *status = get_pair_status(change->req, change->id);

	if (!pair->source && !status->consistent)
		fail_exit("data-loss",
			  "volume %s was not promoted: the local replica is inconsistent",
			  change->object);
	if (!pair->source &&
	    (pair_state_has_link(status->state) || is_remote_site_connected(change->req, pair)))
		fail_exit("in-use", "volume %s was not promoted: site %s is reachable again",
			  change->object, pair->site);
	edit_become_source(change, config);
}

/* The next two handlers run a switchover and a takeover as internal jobs of holdfastd. */
json_t *handle_pair_auto_switch(struct request_context *req)
{
	return config_job_apply_and_track(
		req, make_volume_job(req, req->id, param_optional_flag(req, "here")),
		edit_begin_switch, JOB_PAIR_SWITCH);
}

json_t *handle_pair_auto_takeover(struct request_context *req)
{
	return config_job_apply_and_track(req, make_volume_job(req, req->id, 1),
					  edit_automatic_takeover, JOB_PAIR_SWITCH);
}

/* ---- after a split brain ---- */

/*
 * Records that this site discards its data to resolve a split brain. The other site completes the
 * recovery when it receives this decision.
 */
static void edit_discard_local_data(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);

	if (pair)
		pair->resigns = true;
}

json_t *pair_resolve_split_brain(struct request_context *req, const struct volume_config *volume,
				 bool ours)
{
	if (get_pair_status(req, volume->id)->state != PAIR_STATE_SPLIT)
		fail_exit("nothing-to-do", "volume %s has no split brain between sites",
			  volume->name);
	if (ours)
		return start_become_source_job(req, volume->id, true);
	if (!volume->thin && !param_optional_flag(req, "accept_data_loss"))
		fail_exit("data-loss",
			  "volume %s is not thin-provisioned, so the overwritten data cannot be "
			  "saved in a snapshot. To proceed anyway: --accept-data-loss",
			  volume->name);
	return config_job_apply_and_track(req, make_volume_job(req, volume->id, PAIR_VALUE_HEAL),
					  edit_discard_local_data, JOB_PAIR_MODIFY);
}

/* ---- snapshot-based replication ---- */

static void edit_request_snapshot_sync(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);

	if (pair)
		pair->refresh = config_job_string_param(change, "name");
}

void pair_replicate_snapshot(struct request_context *req, uint32_t id, const char *name)
{
	const struct pair_config *pair = pair_find_by_volume_id(req->config, id);

	if (!pair || !pair->source || pair->mode != PAIR_SNAPSHOTS_ONLY)
		return;
	req->parameters = json_pack("{s:s}", "name", name);
	config_job_apply(req, &(struct config_job){.id = id}, edit_request_snapshot_sync);
}

/*
 * Records that the other site has received all data of the snapshot pair->refresh. The other site
 * then takes its own snapshot of that data. Used only in SnapshotsOnly mode.
 */
void pair_edit_snapshot_synced(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);

	if (!pair || !pair->refresh)
		return;
	pair->kept = pair->refresh;
	pair->refresh = NULL;
}

/* ---- jobs that holdfastd starts in response to the other site ---- */

/* Binds the site replication to the first site that reports having used its pairing key. */
void pair_edit_bind_to_site(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);
	const json_t *p = change->req->parameters;

	if (!pair || pair->site[0] || !field_equals(p, "uuid", pair->uuid))
		return;
	(void)snprintf(pair->site, sizeof pair->site, "%s", field_get_string(p, "site"));
	pair->remote_name = config_job_string_param(change, "name");
	pair->remote_id = (uint32_t)field_get_int(p, "id");
}

/*
 * Removes a site replication that the other site has ended. The volume itself is unchanged, so a
 * local replica stays unused until an administrator decides otherwise.
 */
void pair_edit_drop_ended(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);

	if (!pair || !field_equals(change->req->parameters, "uuid", pair->uuid))
		return;
	CONFIG_LIST_REMOVE(config->pairs, config->n_pairs, pair);
}

/* Cancels a switchover between sites that has not completed in time. */
void pair_edit_abort_switch(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);

	if (pair && field_get_int(change->req->parameters, "term") == (json_int_t)pair->term) {
		pair->until_s = 0;
		pair->accept_loss = false;
	}
}

void pair_edit_advance_switch(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);
	const json_t *p = change->req->parameters;
	struct pair_remote_state theirs = {.term = {.number = (uint64_t)field_get_int(p, "term"),
						    .source = field_get_bool(p, "source"),
						    .overrides = field_get_bool(p, "overwrite")}};
	enum pair_step step = (enum pair_step)field_get_int(p, "step");
	struct pair_local_state local;

	if (!pair || pair->term != (uint64_t)field_get_int(p, "from") ||
	    pair->until_s != (uint64_t)field_get_int(p, "until"))
		return; /* the pair has changed since holdfastd chose this switchover step */
	local = pair_state_from_config(pair);
	pair_apply_step(&local, &theirs, step);
	store_pair_term(config, pair, &local);
}

/*
 * Clears the flags of a forced takeover or a split-brain recovery, once the replicas at both sites
 * are identical again.
 */
void pair_edit_clear_recovery_flags(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);

	if (pair && pair->term == param_optional_number(change->req, "term", 0))
		pair->taken = pair->over = pair->resigns = false;
}

void pair_edit_adopt_remote_mode(struct config_job *change, struct config *config)
{
	struct pair_config *pair = pair_find_by_volume_id(config, change->id);
	const json_t *p = change->req->parameters;

	if (!pair)
		return;
	pair->mode = (uint8_t)field_get_int(p, "mode");
	pair->wait_when_cut = field_get_bool(p, "wait");
	pair->changes = (uint64_t)field_get_int(p, "changes");
}

/* ---- status ---- */

static const char *const pair_state_names[PAIR_STATE_COUNT_] = {
	[PAIR_STATE_NONE] = "disconnected",
	[PAIR_STATE_WAITING] = "waiting",
	[PAIR_STATE_COPYING] = "syncing",
	[PAIR_STATE_ACTIVE] = "active",
	[PAIR_STATE_IDLE] = "idle",
	[PAIR_STATE_PAUSED] = "paused",
	[PAIR_STATE_CUT] = "disconnected",
	[PAIR_STATE_SLOW] = "slow",
	[PAIR_STATE_FULL] = "full",
	[PAIR_STATE_SWITCHING] = "switching",
	[PAIR_STATE_TAKEN_OVER] = "taken-over",
	[PAIR_STATE_SPLIT] = "split",
	[PAIR_STATE_BROKEN] = "broken",
};

/* Explains the pair's state and what to do about it; "" if there is nothing to say. */
static void describe_pair_state(const struct pair_config *pair, enum pair_state state,
				const struct pair_report *remote,
				const struct volume_pair_report *report, char text[static 320])
{
	text[0] = '\0';
	if (remote && pair_report_is_too_far_ahead(pair, remote))
		(void)snprintf(
			text, 320,
			"site %s reports an invalid switchover count for this volume. Unpair the "
			"volume at both sites, then pair it again: holdfast volume unpair %s",
			pair->site, pair->name);
	else if (state == PAIR_STATE_WAITING)
		(void)snprintf(text, 320,
			       "its pairing key has not been used yet. At the other site, run: "
			       "holdfast volume pair NAME --key");
	else if (state == PAIR_STATE_SPLIT)
		(void)snprintf(text, 320,
			       "split brain: the volume was modified at both sites independently. "
			       "To keep one site's data: holdfast volume heal %s --keep SITE",
			       pair->name);
	else if (state == PAIR_STATE_PAUSED && pair->paused)
		(void)snprintf(text, 320, "to resume replication: holdfast volume resume %s",
			       pair->name);
	else if (state == PAIR_STATE_TAKEN_OVER)
		(void)snprintf(
			text, 320,
			"the volume was forcibly promoted; site %s has not been informed yet",
			pair->site);
	else if (report)
		(void)snprintf(text, 320, "%s", report->problem);
}

json_t *pair_status_json_for_volume(const struct request_context *req, uint8_t volume)
{
	const struct config *config = req->config;
	uint32_t id = config->volumes[volume].id;
	const struct pair_config *pair = pair_find_by_volume_id(config, id);
	const struct shm_pair *status = get_pair_status(req, id);
	const struct volume_pair_report *report = status->report.up ? &status->report : NULL;
	int site = pair ? config_find_object(config, CONFIG_SITE, pair->site) : -1;
	enum pair_state state = status->state;
	bool copies = report && state == PAIR_STATE_COPYING;
	uint64_t now = clock_wall_us(), complete_us = status->complete_us;
	char message[320];

	if (!pair)
		return json_null();
	describe_pair_state(pair, state, get_remote_pair_info(req, pair), report, message);
	return status_json(
		pair, .uuid = pair->uuid, .site = pair->site,
		.site_id = site < 0 ? 0 : config->sites[site].id, .remote_id = pair->remote_id,
		.remote_name = pair->remote_name ? pair->remote_name : "",
		.mode = pair_mode_name(pair->mode),
		.on_disconnect = pair->wait_when_cut ? "wait" : "continue", .source = pair->source,
		.state = pair_state_names[state],
		.since_wall_us = status->since_us ? status->since_us : pair->since_s * USEC_PER_SEC,
		.paused = state != PAIR_STATE_PAUSED ? NULL
			  : pair->paused	     ? "here"
						     : "there",
		.lag_us = complete_us && complete_us < now ? now - complete_us : STATUS_NONE,
		.lag_bytes = report ? report->behind_bytes : STATUS_NONE,
		.synced_wall_us = complete_us ? complete_us : STATUS_NONE,
		.percent = copies ? report->percent : STATUS_NONE,
		.left_us = copies && report->left_us ? report->left_us : STATUS_NONE,
		.message = *message ? message : NULL, .notes = pair->notes ? pair->notes : "");
}

/*
 * Returns the progress of a job that concerns a site replication. For PairSwitch, job->value is
 * nonzero if this site should become the source.
 */
struct job_progress pair_job_progress(const struct request_context *req, const struct job *job)
{
	const struct pair_config *pair = pair_find_by_volume_id(req->config, job->id);
	const struct pair_report *remote = pair ? get_remote_pair_info(req, pair) : NULL;

	if (!pair)
		return job_progress_failed("the volume was unpaired in the meantime");
	if (job->kind == JOB_PAIR_COMPLETE)
		return job_progress_make((remote && !remote->waiting) ||
						 clock_wall_us() >
							 job->began_wall_us + BIND_TIMEOUT_US,
					 0);
	if (job->kind == JOB_PAIR_MODIFY)
		return job_progress_make(job->value != PAIR_VALUE_HEAL ||
						 get_pair_status(req, job->id)->state !=
							 PAIR_STATE_SPLIT,
					 0);
	if (pair->source == (job->value != 0))
		return job_progress_make(true, 0);
	if (pair->until_s)
		return job_progress_make(false, 0);
	return job_progress_failed("the switchover timed out. The volume stays at %s",
				   pair->source ? "this site" : pair->site);
}
