/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-volume does everything for a replicated volume that may block, with one action for each
 * process:
 *
 *   watch                    runs continuously and chooses the steps (watch.c)
 *   make, connect, ...       executes one such step (this file)
 *   hold                     suspends writes for a snapshot (dm_device.c)
 *   stamp                    reads and advances the replica's stamp (stamp.c)
 *   start, stop, find, look  operations of a resource of type volume (start.c)
 *   checksums, storage       answer the methods of holdfastd (inspect.c)
 *   keep, keep-site          for holdfast-drbd, before a replica is overwritten
 *
 * Steps print their results for `watch`: the lines "state AHEAD LEFT" and
 * "site AHEAD LEFT", one line for each snapshot, "room BYTES FREE",
 * "verified SECONDS BYTES", "zeroed PERCENT" and "sizes KIB SITE_KIB".
 */
#include "disk/volume/plan.h"
#include "disk/volume/stamp.h"
#include "disk/volume/volume.h"

#include "lib/util/log.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define EXIT_USAGE 64
/*
 * Poll interval and number of polls while a start waits for holdfastd to send the volume's site
 * replication settings.
 */
#define PAIR_WAIT_NS	20000000L
#define PAIR_WAIT_TRIES 1000

static const char usage[] =
	"Usage: holdfast-volume start|stop|find|look id=ID name=NAME directory=DIRECTORY "
	"NAME=VALUE...\n"
	"start promotes a replicated volume on this node; stop kills its users and demotes it.\n"
	"find and look check whether it is primary here (exit status 0, otherwise 7).\n"
	"Names: alone, force (start without the peer replica), urgent (stop at once).\n"
	"holdfastd runs it for resources of type volume: see holdfast.conf(5).\n\n"
	"       holdfast-volume watch directory=DIRECTORY\n"
	"Manages all volumes for holdfastd, which is connected to standard input.\n";

/* ---- steps in the life cycle of a replica ---- */

static bool print_replication_state(struct volume_op *op)
{
	struct drbd_state d, site;
	bool ahead, site_ahead;

	dm_device_resume_if_left_suspended(op);
	return drbd_query_state(op, &d) && drbd_was_written_without_peer(op, &d, &ahead) &&
	       printf("state %d %" PRIu64 "\n", ahead, d.behind_kib) > 0 &&
	       site_query_drbd(op, &site, &site_ahead) &&
	       printf("site %d %" PRIu64 "\n", site_ahead, site.behind_kib) > 0;
}

static bool print_space_and_snapshots(struct volume_op *op)
{
	uint64_t bytes, left;

	if (lvm_get_free_space(op, &bytes, &left))
		(void)printf("room %" PRIu64 " %" PRIu64 "\n", bytes, left);
	else if (op->timed_out)
		return volume_op_fail(op, "LVM does not answer");
	return lvm_print_verification(op) && lvm_print_snapshots(op);
}

/*
 * When a replica is moved to this node, an obsolete replica of the same volume may still be here.
 * Takes its DRBD resource down, because the metadata cannot be recreated while the resource is up.
 */
static bool release_obsolete_replica(struct volume_op *op)
{
	struct drbd_state d;
	bool recreate;

	if (strcmp(op->v->moved, "0") == 0)
		return true;
	if (!lvm_invalidate_old_replica(op, &recreate) || !drbd_query_state(op, &d))
		return false;
	if (recreate && d.promoted)
		return volume_op_fail(
			op, "the previous replica of the volume is still in use on this node");
	return !recreate || !d.up || drbd_take_down(op);
}

static bool create_and_attach_replica(struct volume_op *op)
{
	return (release_obsolete_replica(op) && lvm_ensure_replica(op) && drbd_bring_up(op)) ||
	       op->incomplete;
}

/*
 * Gives a rolled-back replica new metadata, so that DRBD copies all data to it (U18c). The stamp is
 * raised only afterwards: after an interruption, the replica must still count as rolled back.
 */
static bool reinitialize_replica(struct volume_op *op)
{
	const struct stamp_request raise = {.minimum = op->required_stamp + STAMP_MARGIN};
	struct drbd_state d;
	uint64_t stamp;

	if (!stamp_update(op, (struct stamp_request){0}, &stamp) || !drbd_query_state(op, &d))
		return false;
	if (stamp >= op->required_stamp)
		return true;
	if (d.promoted)
		return volume_op_fail(op, "the volume is in use on this node");
	return (!d.up || drbd_take_down(op)) && lvm_mark_replica_unfinished(op) &&
	       lvm_ensure_replica(op) && stamp_update(op, raise, &stamp) && drbd_bring_up(op);
}

static bool connect_to_peer(struct volume_op *op)
{
	return drbd_connect(op, false);
}

static bool disconnect_gracefully(struct volume_op *op)
{
	return drbd_disconnect(op, false);
}

/*
 * Returns whether this replica has blocks that are marked out of sync, or is primary while the
 * peer's disk is inconsistent. In the second case DRBD 8.4 may not replicate new writes. The state
 * of a standalone resource may lack both facts, so the watcher's knowledge counts instead.
 */
static bool has_unreplicated_writes(const struct volume_op *op, const struct drbd_state *d)
{
	return d->disk == DRBD_UP_TO_DATE && !d->peer_promoted &&
	       (d->behind_kib || (d->promoted && d->peer_disk == DRBD_INCONSISTENT) ||
		(d->link == DRBD_STANDALONE && op->needs_resync));
}

/*
 * Forces a resync of writes that DRBD 8.4 has failed to replicate (U11c). If the peer is connected,
 * a full resync is started. If the peer is disconnected, a new data generation is created, so that
 * DRBD copies the out-of-sync blocks at the next connection. DRBD's state is queried afresh,
 * because its events report the local and the remote disk at different times.
 */
static bool resync_writes_that_drbd_missed(struct volume_op *op)
{
	struct drbd_state d;
	bool ahead;

	if (!drbd_is_version_84())
		return printf(RESYNC_NOT_NEEDED) > 0;
	if (!drbd_query_state(op, &d))
		return false;
	if (!plan_is_resync_stuck(&d) && !has_unreplicated_writes(op, &d))
		return printf(RESYNC_NOT_NEEDED) > 0;
	if (d.link == DRBD_CONNECTED && d.resync != RESYNC_OFF)
		return d.resync != RESYNC_ESTABLISHED || drbd_invalidate_peer(op);
	return volume_disconnect(op) && drbd_was_written_without_peer(op, &d, &ahead) &&
	       (ahead || drbd_new_current_uuid(op)) && printf(RESYNC_RECORDED) > 0;
}

static bool enlarge_all_layers(struct volume_op *op)
{
	uint64_t needed = volume_size_with_metadata(op->v->size);
	struct drbd_state d;

	if (!lvm_ensure_replica(op) || !drbd_query_state(op, &d))
		return false;
	if (!d.promoted)
		/* only the node where the volume is promoted resizes the DRBD device */
		return true;
	if (d.size_kib * 1024 < needed && d.link != DRBD_CONNECTED)
		return volume_op_fail(
			op, "the volume will be resized when the peer replica is connected");
	if (d.size_kib * 1024 < needed && (!drbd_resize(op) || !drbd_query_state(op, &d)))
		return false;
	return d.size_kib * 1024 >= needed
		       ? site_grow_resource(op)
		       : volume_op_fail(op, "the peer replica has not been resized yet");
}

/*
 * Enlarges the volume and prints the new sizes for the watcher, because DRBD 8.4 sends no event
 * when a size changes.
 */
static bool enlarge_and_print_sizes(struct volume_op *op)
{
	struct drbd_state d, site;
	bool ahead;

	return enlarge_all_layers(op) && drbd_query_state(op, &d) &&
	       site_query_drbd(op, &site, &ahead) &&
	       printf("sizes %" PRIu64 " %" PRIu64 "\n", d.size_kib, site.size_kib) > 0;
}

static bool purge_replica(struct volume_op *op)
{
	if (!lvm_remove_replica(op))
		return false;
	volume_remove_run_files(op->v);
	return true;
}

/* ---- steps for site replication ---- */

static bool configure_site_if_promoted(struct volume_op *op)
{
	struct drbd_state d;

	return drbd_query_state(op, &d) && (!d.promoted || site_apply_replication_settings(op, &d));
}

static bool remove_site_snapshot(struct volume_op *op)
{
	return lvm_remove_snapshot(op, SITE_SNAPSHOT);
}

/* ---- steps requested by commands ---- */

static bool check_space_for_size(struct volume_op *op, const char *name)
{
	uint64_t bytes;

	return parse_u64(name, 1, UINT64_MAX / 2, &bytes) < 0 ? volume_op_fail(op, "invalid size")
							      : lvm_has_space_to_grow(op, bytes);
}

static bool check_snapshot_usable(struct volume_op *op, const char *name)
{
	uint64_t bytes;

	return lvm_get_snapshot_size(op, name, &bytes) &&
	       (bytes ||
		volume_op_fail(op, "cannot determine the size of the volume in snapshot %s", name));
}

/* Lets the peer overwrite the local replica, after saving the local data as the snapshot `name`. */
static bool discard_local_data(struct volume_op *op, const char *name)
{
	struct drbd_state d;

	if ((!lvm_create_snapshot(op, name) && !op->force) || !drbd_query_state(op, &d))
		return false;
	if (d.promoted)
		return volume_op_fail(op, "the volume is in use on this node");
	if (op->required_stamp)
		return reinitialize_replica(op);
	return (d.link == DRBD_STANDALONE || volume_disconnect(op)) && drbd_connect(op, true);
}

/* Like discard_local_data(), for replicas that DRBD takes for identical (U19). */
static bool overwrite_local_data(struct volume_op *op, const char *name)
{
	struct drbd_state d;

	if (!drbd_query_state(op, &d))
		return false;
	if (d.promoted)
		return volume_op_fail(op, "the volume is in use on this node");
	if (d.link != DRBD_CONNECTED || d.peer_disk != DRBD_UP_TO_DATE)
		return volume_op_fail(op, "the other replica is not connected and in sync");
	return (lvm_create_snapshot(op, name) || op->force) && drbd_invalidate(op);
}

/* ---- all steps ---- */

/* Which locks a step takes against other processes; see volume_op_lock(). */
enum locks {
	LOCKS_BOTH,
	LOCKS_NONE,	     /* the step only queries, or touches only the logical volume */
	LOCKS_UNFREEZE,	     /* the step resumes or aborts suspended writes (U9c) */
	LOCKS_UNFREEZE_SITE, /* the step resumes or aborts writes that wait for the other site */
};

static const struct {
	bool (*run)(struct volume_op *op);
	/* Used instead of `run` by steps that take an argument, usually the name of a snapshot. */
	bool (*run_named)(struct volume_op *op, const char *name);
	enum locks locks;
} steps[STEP_COUNT_] = {
	[STEP_QUERY] = {.run = print_replication_state},
	[STEP_LIST] = {.run = print_space_and_snapshots, .locks = LOCKS_NONE},
	[STEP_UP] = {.run = create_and_attach_replica},
	[STEP_FINISH_STOP] = {.run = volume_finish_abandoned_stop},
	[STEP_DOWN] = {.run = drbd_take_down},
	[STEP_REMOVE] = {.run = purge_replica},
	[STEP_GROW] = {.run = enlarge_and_print_sizes},
	[STEP_SKIP_INITIAL_SYNC] = {.run = drbd_skip_initial_sync},
	[STEP_RESYNC] = {.run = resync_writes_that_drbd_missed},
	[STEP_REINITIALIZE] = {.run = reinitialize_replica},
	[STEP_CONNECT] = {.run = connect_to_peer},
	[STEP_READDRESS] = {.run = volume_disconnect_if_readdressed},
	[STEP_YIELD] = {.run = volume_disconnect_after_owner},
	[STEP_FORCE_DISCONNECT] = {.run = volume_disconnect, .locks = LOCKS_UNFREEZE},
	[STEP_DISCONNECT] = {.run = disconnect_gracefully},
	[STEP_RESUME_IO] = {.run = drbd_resume_io, .locks = LOCKS_UNFREEZE},
	[STEP_SITE_CONFIGURE] = {.run = configure_site_if_promoted},
	[STEP_SITE_CONNECT] = {.run = site_connect_resource, .locks = LOCKS_UNFREEZE_SITE},
	[STEP_SITE_DISCONNECT] = {.run = site_disconnect_resource, .locks = LOCKS_UNFREEZE_SITE},
	[STEP_SITE_DROP_SNAPSHOT] = {.run = remove_site_snapshot},
	[STEP_SITE_RESTORE] = {.run = site_restore_snapshot, .locks = LOCKS_NONE},
	[STEP_ROLL_BACK] = {.run_named = snapshot_roll_back_volume, .locks = LOCKS_NONE},
	[STEP_SNAPSHOT] = {.run_named = lvm_create_snapshot, .locks = LOCKS_NONE},
	[STEP_REMOVE_SNAPSHOT] = {.run_named = lvm_remove_snapshot, .locks = LOCKS_NONE},
	[STEP_DISCARD] = {.run_named = discard_local_data},
	[STEP_OVERWRITE] = {.run_named = overwrite_local_data},
	[STEP_STORE_VERIFICATION] = {.run_named = lvm_store_verification, .locks = LOCKS_NONE},
	[STEP_ABORT_IO] = {.run = volume_abort_blocked_writes, .locks = LOCKS_UNFREEZE},
	[STEP_CHECK_SPACE] = {.run_named = check_space_for_size},
	[STEP_MOUNT] = {.run_named = snapshot_mount_readonly, .locks = LOCKS_NONE},
	[STEP_CHECK_SNAPSHOT] = {.run_named = check_snapshot_usable, .locks = LOCKS_NONE},
};

static bool run_step_with_locks(struct volume_op *op, enum replica_step step, const char *name)
{
	op->unfreezes = steps[step].locks == LOCKS_UNFREEZE;
	op->unfreezes_site = steps[step].locks == LOCKS_UNFREEZE_SITE;
	if (steps[step].locks != LOCKS_NONE && !volume_op_lock(op, TOOL_LONG_TIMEOUT_US))
		return false;
	return steps[step].run ? steps[step].run(op) : steps[step].run_named(op, name);
}

/* ---- the command line ---- */

struct arguments {
	const char *id, *name, *directory, *snapshot, *path, *stamp;
	const char *offset, *bytes, *group, *pool;
	struct start_stop_options options;
	bool needs_resync, needs_zeroing;
};

static bool parse_argument(const char *arg, struct arguments *a)
{
	const struct {
		const char *name;
		const char **text;
		bool *flag;
	} all[] = {
		{"id=", &a->id, NULL},
		{"name=", &a->name, NULL},
		{"directory=", &a->directory, NULL},
		{"snapshot=", &a->snapshot, NULL},
		{"path=", &a->path, NULL},
		{"stamp=", &a->stamp, NULL},
		{"offset=", &a->offset, NULL},
		{"bytes=", &a->bytes, NULL},
		{"group=", &a->group, NULL},
		{"pool=", &a->pool, NULL},
		{"needs_zeroing=", NULL, &a->needs_zeroing},
		{"standalone=", NULL, &a->options.standalone},
		{"force=", NULL, &a->options.force},
		{"urgent=", NULL, &a->options.urgent},
		{"needs_resync=", NULL, &a->needs_resync},
	};

	for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
		size_t n = strlen(all[i].name);

		if (strncmp(arg, all[i].name, n) != 0)
			continue;
		if (all[i].text)
			*all[i].text = arg + n;
		else
			*all[i].flag = strcmp(arg + n, "true") == 0;
		return true;
	}
	(void)fprintf(stderr, "holdfast-volume: unknown argument \"%s\"\n", arg);
	return false;
}

static int run_inspection(struct volume_op *op, bool checksums, const struct arguments *a)
{
	struct volume planned = {0};
	uint64_t offset;

	if (parse_u64(a->offset, 0, UINT64_MAX / 2, &offset) < 0 ||
	    parse_u64(a->bytes, 0, UINT64_MAX / 2, &planned.size) < 0)
		return -1;
	if (checksums)
		return inspect_print_checksums(op, offset, planned.size);
	(void)snprintf(planned.group, sizeof planned.group, "%s", a->group);
	(void)snprintf(planned.pool, sizeof planned.pool, "%s", a->pool);
	return inspect_print_storage(&(struct volume_op){.v = &planned, .lock = -1, .io_lock = -1});
}

/*
 * Runs the action given on the command line. Returns the exit status, or -1 for an unknown action.
 * Some actions deliberately run without a lock, because they must not wait for another process.
 */
static int dispatch_action(struct volume_op *op, const char *action, const struct arguments *a)
{
	if (strcmp(action, "start") == 0)
		return volume_op_lock(op, TOOL_LONG_TIMEOUT_US)
			       ? volume_start_resource(op, &a->options)
			       : DISK_FAILED;
	if (strcmp(action, "stop") == 0) {
		volume_unblock_before_stop(op);
		return volume_op_lock(op, TOOL_LONG_TIMEOUT_US)
			       ? volume_stop_resource(op, &a->options)
			       : DISK_FAILED;
	}
	if (strcmp(action, "find") == 0)
		return volume_probe_in_use(op);
	if (strcmp(action, "look") == 0)
		return volume_check_health(op);
	if (strcmp(action, "checksums") == 0 || strcmp(action, "storage") == 0)
		return run_inspection(op, *action == 'c', a);
	if (strcmp(action, "hold") == 0)
		return dm_device_suspend_for_snapshot(op);
	if (strcmp(action, "stamp") == 0)
		return stamp_serve_requests(op);
	/*
	 * If the snapshot already exists, creating it fails and the existing snapshot is kept. That
	 * is intended: an interrupted resync may have overwritten part of the replica since that
	 * snapshot was taken.
	 */
	if (strcmp(action, "keep") == 0)
		return lvm_create_snapshot(op, CONSISTENT_SNAPSHOT) ? 0 : DISK_FAILED;
	if (strcmp(action, "keep-site") == 0)
		return site_snapshot_before_resync(op) ? 0 : DISK_FAILED;
	for (enum replica_step step = STEP_QUERY; step < STEP_COUNT_; step++)
		if (strcmp(action, replica_step_to_string(step)) == 0)
			return run_step_with_locks(op, step, a->snapshot) ? 0 : DISK_FAILED;
	return -1;
}

/*
 * Reads the volume's settings file. For a start, waits until it contains the site replication
 * settings, because another site may be using the volume (Y5).
 */
static int load_volume_settings(const char *action, const struct arguments *a, struct volume *ret)
{
	const struct timespec pause = {.tv_nsec = PAIR_WAIT_NS};
	int r = volume_read_settings(a->directory, a->id, a->name, ret);

	for (int i = 0;
	     i < PAIR_WAIT_TRIES && r == 0 && *ret->told != '1' && strcmp(action, "start") == 0;
	     i++) {
		(void)nanosleep(&pause, NULL);
		r = volume_read_settings(a->directory, a->id, a->name, ret);
	}
	return r;
}

/* Adds /lib/drbd to PATH. It contains the internal programs of drbd-utils, such as drbdsetup-84. */
static void add_drbd_dir_to_path(void)
{
	const char *path = getenv("PATH");
	char more[PATH_MAX];

	if (path && snprintf(more, sizeof more, "%s:/lib/drbd", path) < (int)sizeof more)
		/* if this fails, the DRBD commands are merely slower */
		(void)setenv("PATH", more, 1);
}

static int run_volume_action(const char *action, const struct arguments *a)
{
	struct volume volume;
	struct volume_op op = {.v = &volume,
			       .lock = -1,
			       .io_lock = -1,
			       .force = a->options.force,
			       .needs_resync = a->needs_resync,
			       .needs_zeroing = a->needs_zeroing,
			       .path = a->path};
	int r = load_volume_settings(action, a, &volume);

	if (parse_u64(a->stamp, 0, UINT64_MAX, &op.required_stamp) < 0)
		return -1;
	add_drbd_dir_to_path();
	if (r < 0 && r != -ENOENT) {
		(void)fprintf(stderr, DISK_REASON "cannot read %.40s: %s\n", a->directory,
			      strerror(-r));
		return DISK_FAILED;
	}
	r = dispatch_action(&op, action, a);
	if (r == 0 ? *op.killed_text : *op.errmsg)
		(void)fprintf(stderr, DISK_REASON "%s\n", r == 0 ? op.killed_text : op.errmsg);
	volume_op_unlock(&op);
	return r;
}

int main(int argc, char **argv)
{
	struct arguments a = {.name = "",
			      .snapshot = "",
			      .stamp = "0",
			      .offset = "0",
			      .bytes = "0",
			      .group = "",
			      .pool = ""};
	int r = -1;

	log_set_name("holdfast-volume");
	if (argc > 1 && strcmp(argv[1], "--help") == 0) {
		(void)fputs(usage, stdout);
		return fflush(stdout) == 0 ? 0 : 1;
	}
	for (int i = 2; i < argc; i++)
		if (!parse_argument(argv[i], &a))
			return EXIT_USAGE;
	if (argc > 1 && a.directory) {
		/* any error other than EEXIST will show when the directory is used */
		(void)mkdir(a.directory, 0700);
		if (strcmp(argv[1], "watch") == 0)
			r = volume_run_watcher(a.directory, STDIN_FILENO) < 0 ? DISK_FAILED : 0;
		else if (a.id)
			r = run_volume_action(argv[1], &a);
	}
	if (r < 0)
		(void)fputs(usage, stderr);
	return r < 0 ? EXIT_USAGE : r;
}
