/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides, for each volume with a replica on this node, whether it may be used and whether it is
 * replicated to the other site (docs/design/volumes.md, Y3 to Y9). The inputs are the configuration
 * and the other site's messages. The node that uses the volume also executes the next step of the
 * switchover protocol between the sites (lib/site/terms.c).
 */
#include "agent/daemon/site/methods.h"

#include "lib/util/clock.h"

#include <stdio.h>
#include <string.h>

#define POLL_INTERVAL_US (100 * USEC_PER_MSEC)

/* The state of one paired volume at one moment. */
struct pair_snapshot {
	uint8_t volume; /* the volume's index in the configuration */
	uint32_t id;
	const struct pair_config *pair;
	struct pair_runtime *live;
	bool here;   /* the volume is promoted on this node */
	bool frozen; /* writes are suspended, and another node may take the volume over (U2) */
	/*
	 * the local replica's report; NULL if the volume is not promoted here or has no report yet
	 */
	const struct volume_pair_report *report;
	struct core_volume_info info;
	struct pair_local_state local; /* if `report` is NULL, only the configured fields are set */
};

/* ---- collecting the state ---- */

static struct pair_snapshot collect_pair_snapshot(struct api *api, uint8_t volume,
						  const struct pair_config *pair)
{
	struct pair_snapshot snap = {.volume = volume,
				     .id = api->ctx->config->volumes[volume].id,
				     .pair = pair,
				     .local = pair_state_from_config(pair)};
	const struct volume_report *replica = volumes_get_report(api->volumes, snap.id);

	snap.live = pair_get_runtime(api, snap.id);
	core_get_volume_info(api->ctx->core, volume, &snap.info);
	snap.here = replica && replica->promoted;
	snap.frozen = snap.here && replica->frozen;
	if (snap.here)
		snap.report = volumes_get_pair_report(api->volumes, snap.id);
	if (!snap.report)
		return snap;
	snap.local.diverged = snap.report->ahead || snap.report->split;
	snap.local.stopped = snap.local.leaving && snap.info.quiesced && !snap.report->serves &&
			     snap.report->in_sync;
	return snap;
}

bool pair_get_local_side(struct api *api, const struct pair_config *pair,
			 struct pair_local_state *ret)
{
	int volume = config_find_object(api->ctx->config, CONFIG_VOLUME, pair->name);
	struct pair_snapshot snap;

	if (volume < 0)
		return false;
	snap = collect_pair_snapshot(api, (uint8_t)volume, pair);
	*ret = snap.local;
	return snap.report;
}

/* ---- whether the volume may be used here ---- */

/*
 * Returns whether the volume no longer has to wait for the other site after start-up. A cluster
 * that has just started does not know whether the other site was made the source meanwhile, so it
 * waits to hear from that site. A cluster that is already running does not wait (Y5).
 */
static bool is_startup_wait_over(const struct api *api, const struct pair_snapshot *snap,
				 ha_time now)
{
	const struct config *config = api->ctx->config;
	uint16_t resource = config_get_volume_resource(config, snap->volume);
	int site = config_find_object(config, CONFIG_SITE, snap->pair->site);
	struct core_group_info group = {.current = NODE_NONE};

	if (resource != UINT16_MAX)
		core_get_group_info(api->ctx->core, config->resources[resource].group, now, &group);
	/*
	 * The wait is over if the volume is online on another node. A node that is only about to
	 * start it may still be waiting itself.
	 */
	if (group.current != NODE_NONE && group.current != api->ctx->self &&
	    core_get_resource_state(api->ctx->core, resource, group.current) == RESOURCE_ONLINE)
		return true;
	for (uint8_t i = 0; site >= 0 && i < SITES_MAX; i++)
		if (api->remote_sites[i].id == config->sites[site].id &&
		    api->remote_sites[i].pairs_at.us)
			return true;
	return snap->live->has_remote || !snap->info.at_other_site ||
	       ha_time_since(now, api->pairs_started_at) >= config->site.start_wait_us;
}

/*
 * Returns whether this site may use the volume. After a forced takeover, both sites may consider
 * themselves the replication source. A site that already uses the volume then keeps using it. But a
 * site that knows of the other site's newer claim (a higher term) must not start using its stale
 * data.
 */
static bool should_serve_volume(struct api *api, const struct pair_snapshot *snap, ha_time now)
{
	struct pair_term newest = pair_newest_remote_term(api, snap->pair);

	snap->live->startup_done = snap->live->startup_done || is_startup_wait_over(api, snap, now);
	return pair_may_serve(&snap->local, snap->live->startup_done) &&
	       (!snap->info.at_other_site || !newest.source ||
		newest.number <= snap->local.term.number);
}

/* ---- whether the volume is replicated ---- */

static bool has_same_replication_mode(const struct pair_config *pair,
				      const struct pair_report *remote)
{
	return pair->mode == remote->mode && pair->wait_when_cut == remote->wait_when_cut;
}

/*
 * Returns whether data should be replicated now. Replication is continuous in all modes except
 * SnapshotsOnly, where the source requests it once for each snapshot.
 */
static bool is_replication_due(const struct pair_snapshot *snap)
{
	return snap->pair->mode != PAIR_SNAPSHOTS_ONLY ||
	       (snap->pair->source ? snap->pair->refresh != NULL
				   : snap->live->remote_config.refresh[0] != '\0');
}

/*
 * Returns whether the two sites' replication modes allow a connection. An established link can
 * change between Sync and Async, but DRBD needs the same mode at both sites to connect.
 */
static bool are_modes_compatible(const struct pair_snapshot *snap, bool connected)
{
	const struct pair_report *remote = &snap->live->remote_config;

	return has_same_replication_mode(snap->pair, remote) ||
	       (connected && snap->pair->mode != PAIR_SNAPSHOTS_ONLY &&
		remote->mode != PAIR_SNAPSHOTS_ONLY);
}

static bool may_connect_sites(const struct pair_snapshot *snap)
{
	const struct pair_runtime *live = snap->live;
	bool connected = snap->report && snap->report->connected;

	/* no message from the other site has arrived yet, so neither connect nor disconnect */
	if (!live->has_remote)
		return connected;
	return !snap->pair->paused && !live->remote_config.paused &&
	       are_modes_compatible(snap, connected) && is_replication_due(snap) &&
	       pair_may_resync(&snap->local, &live->remote);
}

static void send_pair_directive(struct api *api, const struct pair_snapshot *snap, ha_time now)
{
	const struct config *config = api->ctx->config;
	const struct pair_config *pair = snap->pair;
	int site = config_find_object(config, CONFIG_SITE, pair->site);
	bool wanted = should_serve_volume(api, snap, now);
	struct volume_pair to;

	if (site < 0)
		return;
	/* clear the padding too, because the struct is compared bytewise */
	memset(&to, 0, sizeof to);
	to.kind = VOLUME_MESSAGE_PAIR;
	to.id = snap->id;
	/*
	 * When this site gives the volume up, keep it available until the services that use it have
	 * stopped.
	 */
	to.serves = wanted || (snap->report && snap->report->serves && !snap->info.quiesced);
	to.first = config->sites[site].key_here;
	to.link = may_connect_sites(snap);
	to.sync = pair->mode == PAIR_SYNC;
	to.wait = pair->wait_when_cut && !pair->paused && !snap->live->remote_config.paused;
	to.discard = !pair->source && pair->over && snap->local.diverged;
	(void)snprintf(to.uuid, sizeof to.uuid, "%s", pair->uuid);
	site_client_derive_drbd_secret(api->sites, &config->sites[site], pair->uuid, to.secret);
	volumes_set_pair_state(api->volumes, &to, wanted);
	explicit_bzero(to.secret, sizeof to.secret);
}

/* ---- the next step of a switchover between sites ---- */

/*
 * Returns whether this site must adopt the other site's replication mode. Each site counts the
 * changes of the mode, and the site with the higher count wins. If the counts are equal, the source
 * site wins.
 */
static bool is_local_mode_outdated(const struct pair_snapshot *snap)
{
	const struct pair_report *remote = &snap->live->remote_config;

	return !has_same_replication_mode(snap->pair, remote) &&
	       (remote->changes > snap->pair->changes ||
		(remote->changes == snap->pair->changes && !snap->pair->source));
}

static void start_next_pair_job(struct api *api, const struct pair_snapshot *snap)
{
	const struct pair_config *pair = snap->pair;
	const struct pair_runtime *live = snap->live;
	struct pair_remote_state theirs = live->remote;
	enum pair_step step;

	if (!snap->report || !live->has_remote || manager_is_changing_config(api->manager))
		return;
	/*
	 * Switch over only when the replicas are in sync. With a stale replica, I/O would be
	 * suspended for the whole resync (Y6).
	 */
	theirs.eligible &= snap->report->in_sync;
	step = pair_next_step(&snap->local, &theirs);
	if (step != PAIR_IDLE && step != PAIR_SPLIT)
		manager_start_job(api->manager, "pair-step", snap->id,
				  json_pack("{s:i, s:I, s:I, s:I, s:b, s:b}", "step", (int)step,
					    "until", (json_int_t)pair->until_s, "from",
					    (json_int_t)snap->local.term.number, "term",
					    (json_int_t)theirs.term.number, "source",
					    theirs.term.source, "overwrite",
					    theirs.term.overrides));
	else if (is_local_mode_outdated(snap))
		manager_start_job(api->manager, "pair-mode", snap->id,
				  json_pack("{s:i, s:b, s:I}", "mode", live->remote_config.mode,
					    "wait", live->remote_config.wait_when_cut, "changes",
					    (json_int_t)live->remote_config.changes));
	else if (pair->refresh && pair->source && snap->report->in_sync)
		manager_start_job(api->manager, "pair-keep", snap->id, NULL);
	else if ((pair->taken || pair->over || pair->resigns) && snap->report->in_sync)
		manager_start_job(api->manager, "pair-settle", snap->id,
				  json_pack("{s:I}", "term", (json_int_t)pair->term));
}

/*
 * Takes a local snapshot after the data of one of the source's snapshots has been received. Used
 * only in SnapshotsOnly mode.
 */
static void snapshot_received_data(struct api *api, const struct pair_snapshot *snap)
{
	struct pair_runtime *live = snap->live;
	const char *name = live->remote_config.kept;

	if (snap->pair->source || snap->pair->mode != PAIR_SNAPSHOTS_ONLY || !*name ||
	    strcmp(live->last_snapshot, name) == 0 || !snap->report || snap->report->connected ||
	    !snap->report->consistent)
		return;
	memcpy(live->last_snapshot, name, sizeof live->last_snapshot);
	manager_start_job(api->manager, "volume-keep", snap->id, json_pack("{s:s}", "name", name));
}

/* ---- all volumes ---- */

/*
 * Returns whether the volume should have a block device. The device is removed while a snapshot is
 * being restored. A restore of type VOLUME_ROLLBACK_NONE changes no data, so the device stays if a
 * service is already using it.
 */
static bool should_have_device(const struct api *api, uint8_t index)
{
	const char *back = api->ctx->config->volumes[index].back;
	struct core_volume_info info;

	core_get_volume_info(api->ctx->core, index, &info);
	return !back || (strcmp(back, VOLUME_ROLLBACK_NONE) == 0 && !info.at_other_site);
}

static void update_unpaired_volume(struct api *api, uint8_t index)
{
	const struct volume_config *volume = &api->ctx->config->volumes[index];
	struct volume_pair to;

	memset(&to, 0, sizeof to);
	to.kind = VOLUME_MESSAGE_PAIR;
	to.id = volume->id;
	to.serves = !volume->target && should_have_device(api, index);
	(void)snprintf(to.rollback, sizeof to.rollback, "%s", volume->back ? volume->back : "");
	volumes_set_pair_state(api->volumes, &to, to.serves);
	if (volume->back && volumes_is_snapshot_restored(api->volumes, volume->id) &&
	    !manager_is_changing_config(api->manager))
		manager_start_job(api->manager, "volume-back", volume->id,
				  json_pack("{s:s}", "snapshot", volume->back));
}

void pair_update_all(struct api *api, ha_time now)
{
	const struct config *config = api->ctx->config;
	uint32_t carried[VOLUMES_MAX];
	size_t n = 0;

	if (!ha_time_reached(api->pairs_at, now))
		return;
	api->pairs_at = ha_time_add(now, POLL_INTERVAL_US);
	pair_reconcile_with_remote(api, now);
	if (!api->pairs_started_at.us)
		api->pairs_started_at = now;
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_config *volume = &config->volumes[i];
		const struct pair_config *pair = config_get_volume_pair(config, i);
		struct pair_snapshot snap;

		if (!memchr(volume->nodes, api->ctx->self, volume->n_nodes))
			continue;
		if (!pair) {
			update_unpaired_volume(api, i);
			continue;
		}
		snap = collect_pair_snapshot(api, i, pair);
		send_pair_directive(api, &snap, now);
		if (!snap.here) {
			/* the node that uses the volume handles its site replication */
			snap.live->has_remote = false;
			continue;
		}
		/*
		 * Close the connections of a volume whose writes are suspended. They could
		 * otherwise keep sending buffered data after another node has taken the volume
		 * over.
		 */
		if (!snap.frozen)
			carried[n++] = volume->id;
		if (snap.report)
			pair_track_state(api, i, pair, &snap.local, now);
		start_next_pair_job(api, &snap);
		snapshot_received_data(api, &snap);
	}
	site_client_set_volumes(api->sites, carried, n);
}
