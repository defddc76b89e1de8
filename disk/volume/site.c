/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The DRBD resource between two sites, on the node where the volume is promoted (Y3 to Y9):
 *
 *   /dev/drbd7207  <-  holdfast-+7  <-  /dev/drbd7463  <-  holdfast-db
 *   within cluster     dm-linear        between sites      the public device
 *
 * The dm-linear layer is needed because DRBD opens its backing device exclusively, while the device
 * mapper allows shared access. The layer has exactly the size of the volume plus the metadata, so
 * the metadata stay in place when the replicas grow.
 */
#include "disk/volume/plan.h"
#include "disk/volume/volume.h"

#include "lib/util/log.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#define MAPPER	   "/dev/mapper/"
#define SECTOR	   512
#define RESTORE_US (7 * 24 * 3600 * USEC_PER_SEC)

static bool is_flag_set(const char *flag)
{
	return *flag == '1';
}

/* Calls `act` with op->v temporarily set to the inter-site DRBD resource `site`. */
static bool run_on_site_resource(struct volume_op *op, const struct volume *site,
				 bool (*act)(struct volume_op *op))
{
	const struct volume *v = op->v;
	bool done;

	op->v = site;
	done = act(op);
	op->v = v;
	return done;
}

static bool query_site_resource(struct volume_op *op, const struct volume *site,
				struct drbd_state *ret)
{
	const struct volume *v = op->v;
	bool known;

	op->v = site;
	known = drbd_query_state(op, ret);
	op->v = v;
	return known;
}

/*
 * Describes the volume's inter-site DRBD resource in *ret. Returns false if that resource does not
 * exist on this node.
 */
static bool find_site_resource(const struct volume *v, struct volume *ret)
{
	volume_make_site_resource(v, ret);
	return access(ret->backing, F_OK) == 0;
}

static bool query_site_state_and_ahead(struct volume_op *op, const struct volume *site,
				       struct drbd_state *ret, bool *ret_ahead)
{
	const struct volume *v = op->v;
	bool known;

	op->v = site;
	known = drbd_query_state(op, ret) && drbd_was_written_without_peer(op, ret, ret_ahead);
	op->v = v;
	return known;
}

bool site_query_drbd(struct volume_op *op, struct drbd_state *ret, bool *ret_ahead)
{
	struct volume site;

	*ret = (struct drbd_state){0};
	*ret_ahead = false;
	return !find_site_resource(op->v, &site) ||
	       query_site_state_and_ahead(op, &site, ret, ret_ahead);
}

/* ---- the backing device ---- */

/*
 * Creates or resizes the dm-linear device under the inter-site resource, for a volume of `bytes`.
 * Only the creation has to wait for udev.
 */
static bool map_site_backing_device(struct volume_op *op, const struct volume *site, uint64_t bytes)
{
	static const char error_prefix[] = "cannot prepare the replica for another site";
	const char *name = site->backing + strlen(MAPPER);
	char table[80];

	(void)snprintf(table, sizeof table, "0 %" PRIu64 " linear %s 0",
		       volume_size_with_metadata(bytes) / SECTOR, op->v->device);
	if (access(site->backing, F_OK) < 0)
		return RUN_TOOL(op, error_prefix, "dmsetup", "create", name, "--table", table);
	return RUN_TOOL(op, error_prefix, "dmsetup", "load", name, "--table", table) &&
	       RUN_TOOL(op, error_prefix, "dmsetup", "resume", "--noudevsync", name);
}

static int check_site_metadata(struct volume_op *op, const struct volume *site)
{
	const struct volume *v = op->v;
	int found;

	op->v = site;
	found = drbd_check_site_metadata_uuid(op);
	op->v = v;
	return found;
}

/*
 * Searches for the metadata of the inter-site resource. Their position depends on the size that the
 * volume had when they were written, so all earlier sizes are tried too. `capacity` is the size of
 * the replicas in bytes. Returns 1 if the metadata were found, 0 if not, or -1 on error.
 */
static int search_site_metadata(struct volume_op *op, const struct volume *site, uint64_t capacity)
{
	uint64_t sizes[LVM_SIZES + 1] = {op->v->size};
	size_t n = 1, more = 0;

	for (size_t i = 0; i < n; i++) {
		int found = 0;

		if (volume_size_with_metadata(sizes[i]) <= capacity)
			found = map_site_backing_device(op, site, sizes[i])
					? check_site_metadata(op, site)
					: -1;
		if (found != 0)
			return found;
		if (i == 0 && !lvm_get_size_history(op, sizes + 1, &more))
			return -1;
		n = 1 + more;
	}
	return 0;
}

/*
 * Creates the metadata for a new replication to another site. All data will then have to be copied.
 */
static bool create_site_metadata(struct volume_op *op, const struct volume *site)
{
	return map_site_backing_device(op, site, op->v->size) &&
	       run_on_site_resource(op, site, drbd_create_metadata) &&
	       run_on_site_resource(op, site, drbd_write_site_metadata_uuid);
}

int site_lock_for_restore(struct volume_op *op)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = -1;

	(void)snprintf(path, sizeof path, "%s/%s.restore", op->v->directory, op->v->id);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
		return TAKE_FD(fd);
	(void)volume_op_fail(op, "a rollback is in progress");
	return -1;
}

static bool bring_up_site_resource(struct volume_op *op, const struct volume *site,
				   uint64_t capacity)
{
	_cleanup_close_ int lock = site_lock_for_restore(op);
	int found = lock < 0 ? -1 : search_site_metadata(op, site, capacity),
	    r = volume_save_replication_uuid(op->v);

	if (r < 0)
		return volume_op_fail(op, "cannot write to %.40s: %.32s", op->v->directory,
				      strerror(-r));
	return found >= 0 && (found > 0 || create_site_metadata(op, site)) &&
	       run_on_site_resource(op, site, drbd_bring_up);
}

/* ---- source and target roles ---- */

/*
 * Promotes the inter-site resource, with `primary --force` if its metadata are new or outdated.
 * That is safe, because the daemons have established that this site's data are authoritative.
 */
static bool promote_site_resource(struct volume_op *op, const struct drbd_state *d)
{
	bool is_new = d->disk == DRBD_INCONSISTENT && drbd_has_fresh_metadata(op);

	if (d->disk == DRBD_INCONSISTENT && !is_new)
		return volume_op_fail(op, "the resync from the other site is incomplete");
	return drbd_promote(op, is_new || d->disk == DRBD_OUTDATED);
}

/*
 * Connects to the other site before the promotion, if the volume is configured to block writes
 * while that site is disconnected (Y9).
 */
static bool connect_before_promotion(struct volume_op *op, const struct drbd_state *d)
{
	return !is_flag_set(op->v->wait) || d->promoted || d->link == DRBD_CONNECTED ||
	       ((d->link != DRBD_STANDALONE || drbd_connect(op, false)) && drbd_wait_connected(op));
}

static bool become_source_site(struct volume_op *op)
{
	struct drbd_state d;

	if (!drbd_query_state(op, &d) || !connect_before_promotion(op, &d) ||
	    (!d.promoted && !promote_site_resource(op, &d)) || !drbd_set_fencing_policy(op) ||
	    !drbd_query_state(op, &d) || !dm_device_map_and_publish(op, d.size_kib))
		return false;
	return (!d.frozen || is_flag_set(op->v->wait) || drbd_resume_io(op)) &&
	       (d.link == DRBD_STANDALONE || drbd_set_protocol(op, false));
}

/*
 * Demotes the inter-site resource once the other site has received all writes. If the sites are
 * disconnected, DRBD records which writes the other site lacks.
 */
static bool flush_and_demote(struct volume_op *op)
{
	struct drbd_state d;

	return drbd_query_state(op, &d) &&
	       (!d.promoted ||
		((d.link != DRBD_CONNECTED || drbd_flush_to_remote_site(op)) &&
		 dm_device_retry_killing_users(op, op->v->device, false, drbd_demote)));
}

/*
 * Demotes the inter-site resource without waiting for the other site. Any writes that the other
 * site lacks are sent the next time that the volume is started.
 */
static bool demote_without_flush(struct volume_op *op)
{
	struct drbd_state d;

	return drbd_query_state(op, &d) &&
	       (!d.promoted || dm_device_retry_killing_users(op, op->v->device, true, drbd_demote));
}

/*
 * Ends the replication to another site by removing the inter-site resource. The volume's public
 * device is first remapped onto the DRBD device within the cluster, so that running services are
 * not interrupted.
 */
static bool end_site_replication(struct volume_op *op, const struct drbd_state *lower, bool serves)
{
	return (!serves || dm_device_map_and_publish(op, lower->size_kib)) &&
	       site_remove_resource(op, false);
}

bool site_apply_replication_settings(struct volume_op *op, const struct drbd_state *lower)
{
	bool serves = is_flag_set(op->v->serves) || !is_flag_set(op->v->told);
	struct volume site;
	struct drbd_state d;

	volume_make_site_resource(op->v, &site);
	if (!serves && !dm_device_remove(op, false))
		return false;
	if (!*op->v->pair)
		return end_site_replication(op, lower, serves);
	/* Remove an inter-site resource that still belongs to an earlier site replication. */
	if (find_site_resource(op->v, &site) && !volume_replication_uuid_matches(op->v) &&
	    !end_site_replication(op, lower, serves))
		return false;
	if (!query_site_resource(op, &site, &d) ||
	    ((!d.up || d.disk == DRBD_DISKLESS) &&
	     !bring_up_site_resource(op, &site, lower->size_kib * 1024)))
		return false;
	return run_on_site_resource(op, &site, serves ? become_source_site : flush_and_demote);
}

bool site_needs_no_setup(const struct volume *v)
{
	struct volume site;

	return !*v->pair && is_flag_set(v->serves) && dm_device_exists(v) &&
	       dm_device_is_published(v) && !find_site_resource(v, &site);
}

static bool remove_site_backing_device(struct volume_op *op)
{
	return RUN_TOOL(op, "cannot stop replication to the other site", "dmsetup", "remove",
			op->v->backing + strlen(MAPPER));
}

static bool take_down_site_resource(struct volume_op *op)
{
	struct drbd_state d;

	/* The removal of the backing device is retried, because udev may have it open. */
	return drbd_query_state(op, &d) && (!d.up || drbd_take_down(op)) &&
	       dm_device_retry_killing_users(op, op->v->backing, false, remove_site_backing_device);
}

bool site_remove_resource(struct volume_op *op, bool urgent)
{
	struct volume site;

	return !find_site_resource(op->v, &site) ||
	       (((!urgent && run_on_site_resource(op, &site, flush_and_demote)) ||
		 run_on_site_resource(op, &site, demote_without_flush)) &&
		run_on_site_resource(op, &site, take_down_site_resource));
}

/* ---- the connection ---- */

static bool connect_keeping_data(struct volume_op *op)
{
	return drbd_connect(op, false);
}

static bool connect_discarding_data(struct volume_op *op)
{
	return drbd_connect(op, true);
}

/*
 * Takes a snapshot of local data that the other site never received and is about to overwrite. The
 * name contains the first digits of DRBD's generation UUID, so that repeated attempts create only
 * one snapshot.
 */
static void snapshot_diverged_data(struct volume_op *op, const char *uuids)
{
	time_t now = time(NULL);
	char day[16], name[NAME_SIZE];
	struct tm tm;

	(void)strftime(day, sizeof day, "%Y%m%d", localtime_r(&now, &tm));
	(void)snprintf(name, sizeof name, "lost-%s-%.6s", day, uuids);
	if (*op->v->pool && !lvm_create_snapshot(op, name))
		log_warning("volume %s: %s", op->v->name, op->errmsg);
}

bool site_connect_resource(struct volume_op *op)
{
	struct volume site;
	char uuids[8];
	struct drbd_state d;
	bool lost, discard;

	if (!site_query_drbd(op, &d, &lost))
		return false;
	(void)snprintf(uuids, sizeof uuids, "%.7s",
		       op->output); /* DRBD's generation UUIDs, as read by site_query_drbd() */
	if (!d.up || d.link != DRBD_STANDALONE)
		return true;
	volume_make_site_resource(op->v, &site);
	/*
	 * Discard the local data even if DRBD no longer shows local writes, as after an interrupted
	 * attempt. If the data were kept, the sites would find the same split brain again.
	 */
	discard = is_flag_set(op->v->discard) && !d.promoted;
	if (discard && lost)
		snapshot_diverged_data(op, uuids);
	return run_on_site_resource(op, &site,
				    discard ? connect_discarding_data : connect_keeping_data);
}

/*
 * Disconnects from the other site and resumes any blocked writes. Writes must not wait for a site
 * that was disconnected on purpose.
 */
static bool disconnect_and_resume_io(struct volume_op *op)
{
	struct drbd_state d;

	return drbd_disconnect(op, false) && drbd_query_state(op, &d) &&
	       (!d.frozen || drbd_resume_io(op));
}

bool site_disconnect_resource(struct volume_op *op)
{
	struct volume site;

	return !find_site_resource(op->v, &site) ||
	       run_on_site_resource(op, &site, disconnect_and_resume_io);
}

bool site_flush_writes(struct volume_op *op)
{
	struct volume site;
	struct drbd_state d;

	return !find_site_resource(op->v, &site) ||
	       (query_site_resource(op, &site, &d) &&
		(!d.promoted || d.link != DRBD_CONNECTED ||
		 run_on_site_resource(op, &site, drbd_flush_to_remote_site)));
}

bool site_wait_disconnected(struct volume_op *op)
{
	struct volume site;

	return !find_site_resource(op->v, &site) ||
	       run_on_site_resource(op, &site, drbd_wait_disconnected);
}

bool site_abort_blocked_writes(struct volume_op *op)
{
	struct volume site;
	struct drbd_state d;

	return !find_site_resource(op->v, &site) ||
	       (query_site_resource(op, &site, &d) &&
		(!d.frozen ||
		 (volume_kill_users(op) && run_on_site_resource(op, &site, drbd_resume_io))));
}

/*
 * Takes snapshots before a resync from the other site overwrites the volume. They preserve the last
 * consistent state, and any writes that the other site never received.
 *
 * Such writes can exist even if DRBD detects no split brain. This happens if this site was the
 * source of a resync, lost the connection before it learned that the resync had ended, and kept
 * writing.
 */
bool site_snapshot_before_resync(struct volume_op *op)
{
	struct volume site;
	struct drbd_state d;
	bool lost;

	volume_make_site_resource(op->v, &site);
	if (!*op->v->pool)
		return true;
	if (!query_site_state_and_ahead(op, &site, &d, &lost))
		return false;
	if (lost)
		snapshot_diverged_data(op, op->output);
	return d.disk < DRBD_OUTDATED || lvm_create_snapshot(op, SITE_SNAPSHOT);
}

bool site_is_inconsistent(struct volume_op *op)
{
	struct volume site;
	struct drbd_state d;

	return find_site_resource(op->v, &site) && query_site_resource(op, &site, &d) && d.up &&
	       !d.promoted && d.disk == DRBD_INCONSISTENT;
}

/*
 * Restores the snapshot SITE_SNAPSHOT over inconsistent data. The metadata are at the end of the
 * device and are copied last. Until then they mark the data as inconsistent, so an interrupted
 * restore starts again.
 */
bool site_restore_snapshot(struct volume_op *op)
{
	_cleanup_close_ int lock = -1;
	char from[LVM_PATH], in[LVM_PATH + 4], out[40], count[40];
	struct volume site;
	struct drbd_state d;

	if (!site_is_inconsistent(op))
		return true;
	volume_make_site_resource(op->v, &site);
	if (!drbd_query_state(op, &d) || !lvm_activate_snapshot(op, SITE_SNAPSHOT, from) ||
	    !run_on_site_resource(op, &site, drbd_take_down))
		return false;
	lock = site_lock_for_restore(op);
	(void)snprintf(in, sizeof in, "if=%s", from);
	(void)snprintf(out, sizeof out, "of=%s", op->v->device);
	(void)snprintf(count, sizeof count, "count=%" PRIu64, d.size_kib * 1024);
	return lock >= 0 &&
	       (volume_op_run_tool(op, RESTORE_US,
				   ARGV("dd", out, in, count, "bs=1M", "iflag=direct,count_bytes",
					"oflag=direct", "conv=notrunc", "status=none")) == 0 ||
		volume_op_fail(op, "cannot roll back the replica: %.58s", op->output));
}

/* ---- size ---- */

bool site_grow_resource(struct volume_op *op)
{
	struct volume site;
	struct drbd_state d = {0};

	if (find_site_resource(op->v, &site) && !query_site_resource(op, &site, &d))
		return false;
	if (!d.up)
		return dm_device_grow(op);
	if (d.size_kib * 1024 < op->v->size) {
		/* The metadata must move, which DRBD does only while the sites are in sync. */
		if (d.link != DRBD_CONNECTED || d.resync != RESYNC_ESTABLISHED)
			return volume_op_fail(
				op, "the volume will be resized when both sites are in sync");
		if (!map_site_backing_device(op, &site, op->v->size) ||
		    !run_on_site_resource(op, &site, drbd_resize) ||
		    !query_site_resource(op, &site, &d))
			return false;
	}
	if (d.size_kib * 1024 < op->v->size)
		return volume_op_fail(op, "the volume at the other site has not been resized yet");
	return !d.promoted || run_on_site_resource(op, &site, dm_device_grow);
}
