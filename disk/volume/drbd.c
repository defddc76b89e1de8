/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Controls DRBD 8.4 and 9 with drbdsetup and drbdmeta, using the commands that drbdadm would run.
 * DRBD 9 identifies objects by resource and peer, and 8.4 by device and address.
 */
#include "disk/volume/drbd_helper.h"
#include "disk/volume/volume.h"

#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define VERSION_FILE  "/sys/module/drbd/version"
#define PROC_DRBD     "/proc/drbd"
#define PROC_DRBD_MAX (1U << 20)
/* exit status of drbdmeta if the disk has no metadata; 255 in some versions */
#define NO_METADATA 1

#define POLL_NS	   20000000L
#define POLL_TRIES 250 /* maximum number of polls while waiting for a DRBD state */
/*
 * DRBD's network timing options. The first row is for the connection within the cluster, which
 * counts as lost after ping-int plus ping-timeout, or 2.5 s (U16). The second row is for the
 * connection between sites, where writes never time out: holdfast-site accepts the data at once,
 * and detects a slow link itself (Y3).
 */
static const char *const timing[][5] = {
	{"--timeout=15", "--ping-int=2", "--ping-timeout=5", "--connect-int=3", "--ko-count=7"},
	{"--timeout=25", "--ping-int=5", "--ping-timeout=30", "--connect-int=3", "--ko-count=0"}};
#define TIMING_OF(v)                                                                \
	timing[(v)->is_site_resource][0], timing[(v)->is_site_resource][1],         \
		timing[(v)->is_site_resource][2], timing[(v)->is_site_resource][3], \
		timing[(v)->is_site_resource][4]
/*
 * A resync gets at least 20 MiB/s even under application load, and at most 1 GiB/s, with 1 MiB in
 * flight. At DRBD's default of 250 KiB/s, resynchronizing 100 GB would take days. Rates are in
 * KiB/s, and the fill target is in sectors.
 */
#define RESYNC "--c-min-rate=20480", "--c-max-rate=1048576"
#define FILL   "--c-fill-target=2048"
/*
 * The resync fill target between sites. It allows more data in flight, because a round trip takes
 * longer there.
 */
#define SITE_FILL "--c-fill-target=8192"

/*
 * Returns the first digit of the DRBD kernel module's version as a character, or 0 if it is
 * unknown.
 */
static char read_major_version(void)
{
	_cleanup_close_ int fd = open(VERSION_FILE, O_RDONLY | O_CLOEXEC);
	char first;

	return fd >= 0 && read(fd, &first, 1) == 1 ? first : 0;
}

bool drbd_is_version_9(void)
{
	return read_major_version() == '9';
}

bool drbd_is_version_84(void)
{
	return read_major_version() == '8';
}

/* Returns this node's DRBD 9 node ID. The two replicas use the IDs 0 and 1. */
static const char *local_node_id(const struct volume *v)
{
	return *v->first == '1' ? "0" : "1";
}

static const char *peer_node_id(const struct volume *v)
{
	return *v->first == '1' ? "1" : "0";
}

static const char *protocol_option(const struct volume *v, bool force_sync)
{
	return v->is_site_resource && *v->sync != '1' && !force_sync ? "--protocol=A"
								     : "--protocol=C";
}

/*
 * Returns DRBD's fencing option. Within the cluster, DRBD suspends writes when it loses its peer.
 * Between sites, DRBD's fencing is off, because Holdfast decides which site may continue.
 */
static const char *fencing_option(const struct volume *v)
{
	return v->is_site_resource ? "--fencing=dont-care" : "--fencing=resource-and-stonith";
}

/* ---- queries ---- */

/* The resource to query, and where to store its state. */
struct state_query {
	uint32_t id;
	bool site;
	struct drbd_state *state;
};

static struct drbd_state *match_queried_resource(uint32_t id, bool site, void *userdata)
{
	const struct state_query *query = userdata;

	return id == query->id && site == query->site ? query->state : NULL;
}

bool drbd_query_state(struct volume_op *op, struct drbd_state *ret)
{
	struct state_query query = {.state = ret};
	char *rest = op->output, *line;
	bool known = false;
	int r;

	query.id = drbd_parse_resource_name(op->v->resource, &query.site);
	*ret = (struct drbd_state){.peer_disk = DRBD_DISK_UNKNOWN};
	r = volume_op_run_tool(
		op, TOOL_TIMEOUT_US,
		ARGV("drbdsetup", "events2", "--now", "--statistics", op->v->resource));
	while ((line = strsep(&rest, "\n")))
		known |= drbd_apply_event_line(line, match_queried_resource, &query) ==
			 DRBD_EVENT_INITIAL_DONE;
	if (r == 0 && known)
		return true;
	return volume_op_fail(op, r == -ENOENT ? "drbdsetup is not installed"
					       : "cannot read the DRBD state");
}

static uint64_t read_device_size_kib(const struct volume *v)
{
	_cleanup_free_ char *text = NULL;
	char path[64];
	uint64_t sectors;
	mode_t mode;
	size_t n;

	(void)snprintf(path, sizeof path, "/sys/class/block/drbd%s/size", v->minor);
	if (file_load(path, sizeof path, &text, &n, &mode) < 0)
		return 0;
	text[strcspn(text, "\n")] = '\0';
	return parse_u64(text, 0, UINT64_MAX, &sectors) < 0 ? 0 : sectors / 2;
}

/*
 * Reads the resource's state from /proc/drbd if possible, which saves running a program during a
 * start. Only DRBD 8.4 lists resources in that file.
 */
bool drbd_query_state_fast(struct volume_op *op, struct drbd_state *ret)
{
	_cleanup_free_ char *text = NULL;
	mode_t mode;
	size_t n;

	if (file_load(PROC_DRBD, PROC_DRBD_MAX, &text, &n, &mode) < 0 ||
	    !drbd_parse_proc_entry(text, op->v->minor, ret))
		return drbd_query_state(op, ret);
	ret->size_kib = read_device_size_kib(op->v);
	return ret->size_kib || drbd_query_state(op, ret);
}

/*
 * Returns DRBD's data generation UUIDs as "CURRENT:BITMAP:HISTORY:...", or "" if the query fails.
 * An all-zero UUID means "not set".
 */
static const char *read_generation_uuids(struct volume_op *op)
{
	const struct volume *v = op->v;
	int r = drbd_is_version_9() ? volume_op_run_tool(op, TOOL_TIMEOUT_US,
							 ARGV("drbdsetup", "get-gi", v->resource,
							      peer_node_id(v), "0"))
				    : volume_op_run_tool(op, TOOL_TIMEOUT_US,
							 ARGV("drbdsetup", "get-gi", v->minor));

	return r == 0 ? op->output : "";
}

bool drbd_was_written_without_peer(struct volume_op *op, const struct drbd_state *d, bool *ret)
{
	const char *bitmap;

	*ret = false;
	if (!d->up || d->disk < DRBD_INCONSISTENT)
		return true; /* without a disk there are no UUIDs */
	bitmap = strchr(read_generation_uuids(op), ':');
	if (!bitmap)
		return volume_op_fail(op,
				      "cannot tell whether the replica changed while disconnected");
	*ret = bitmap[1 + strspn(bitmap + 1, "0")] != ':';
	return true;
}

bool drbd_has_fresh_metadata(struct volume_op *op)
{
	const char *uuids = read_generation_uuids(op);

	return strncmp(uuids + strspn(uuids, "0"), "4:", 2) == 0;
}

/* ---- up and down ---- */

/*
 * Creates the peer and its network path in DRBD 9. The shared secret is set later, in
 * drbd_connect().
 */
static bool create_peer_and_path(struct volume_op *op)
{
	const struct volume *v = op->v;
	char name[48];

	(void)snprintf(name, sizeof name, "--_name=%s", v->peer);
	return RUN_TOOL(op, "cannot set up the DRBD connection", "drbdsetup", "new-peer",
			v->resource, peer_node_id(v), name, protocol_option(v, false),
			fencing_option(v), "--cram-hmac-alg=sha256", TIMING_OF(v)) &&
	       RUN_TOOL(op, "cannot set up the DRBD connection", "drbdsetup", "new-path",
			v->resource, peer_node_id(v), v->here, v->there);
}

static bool create_resource(struct volume_op *op)
{
	static const char error_prefix[] = "cannot prepare DRBD";
	const struct volume *v = op->v;

	if (!drbd_is_version_9())
		return RUN_TOOL(op, error_prefix, "drbdsetup", "new-resource", v->resource) &&
		       RUN_TOOL(op, error_prefix, "drbdsetup", "new-minor", v->resource, v->minor,
				"0");
	return RUN_TOOL(op, error_prefix, "drbdsetup", "new-resource", v->resource,
			local_node_id(v), "--auto-promote=no") &&
	       RUN_TOOL(op, error_prefix, "drbdsetup", "new-minor", v->resource, v->minor, "0") &&
	       create_peer_and_path(op);
}

bool drbd_create_metadata(struct volume_op *op)
{
	const struct volume *v = op->v;

	return RUN_TOOL(op, "cannot prepare the replica", "drbdmeta", "--force", v->minor,
			drbd_is_version_9() ? "v09" : "v08", v->backing, "internal", "create-md",
			drbd_is_version_9() ? "1" : NULL);
}

/*
 * Extracts the first 16 hexadecimal digits of the UUID that identifies the volume's site
 * replication.
 */
static void format_pair_uuid_prefix(const struct volume *v, char ret[static 17])
{
	size_t n = 0;

	for (const char *c = v->pair; *c && n < 16; c++)
		if (*c != '-')
			ret[n++] = *c;
	ret[n] = '\0';
}

int drbd_check_site_metadata_uuid(struct volume_op *op)
{
	const struct volume *v = op->v;
	char mark[17];
	int r = volume_op_run_tool(op, TOOL_TIMEOUT_US,
				   ARGV("drbdmeta", v->minor, drbd_is_version_9() ? "v09" : "v08",
					v->backing, "internal", "read-dev-uuid"));

	format_pair_uuid_prefix(v, mark);
	if (r == 0)
		return strncasecmp(op->output, mark, strlen(mark)) == 0;
	if (r == NO_METADATA || r == 255)
		return 0;
	(void)volume_op_fail(op, "cannot read the DRBD metadata for site replication");
	return -1;
}

bool drbd_write_site_metadata_uuid(struct volume_op *op)
{
	const struct volume *v = op->v;
	char mark[17];

	format_pair_uuid_prefix(v, mark);
	return RUN_TOOL(op, "cannot prepare the replica", "drbdmeta", "--force", v->minor,
			drbd_is_version_9() ? "v09" : "v08", v->backing, "internal",
			"write-dev-uuid", mark);
}

/*
 * Attaches the backing disk to DRBD. Before that, drbdmeta moves the metadata if the disk was
 * resized, and applies the activity log left by a crash.
 */
static bool attach_backing_disk(struct volume_op *op)
{
	static const char error_prefix[] = "cannot attach the backing disk";
	const struct volume *v = op->v;
	const char *format = drbd_is_version_9() ? "v09" : "v08";

	/*
	 * Ignore the failure if check-resize prints nothing. That happens when a reinstalled system
	 * does not know the previous size of the disk. If the metadata are really in the wrong
	 * place, the next command fails.
	 */
	if (!RUN_TOOL(op, error_prefix, "drbdmeta", v->minor, format, v->backing, "internal",
		      "check-resize") &&
	    op->output[0] != '\0')
		return false;
	op->errmsg[0] = '\0';
	if (!RUN_TOOL(op, error_prefix, "drbdmeta", v->minor, format, v->backing, "internal",
		      "apply-al"))
		return false;
	if (drbd_is_version_9())
		return RUN_TOOL(op, error_prefix, "drbdsetup", "attach", v->minor, v->backing,
				v->backing, "internal", "--on-io-error=detach");
	return RUN_TOOL(op, error_prefix, "drbdsetup", "attach", v->minor, v->backing, v->backing,
			"internal", "--on-io-error=detach", fencing_option(v), RESYNC,
			v->is_site_resource ? SITE_FILL : FILL);
}

bool drbd_bring_up(struct volume_op *op)
{
	struct drbd_state d;

	if (!drbd_query_state(op, &d))
		return false;
	if (d.up && d.disk != DRBD_DISKLESS)
		return true;
	if (d.promoted && (d.link != DRBD_CONNECTED || d.peer_disk != DRBD_UP_TO_DATE))
		return volume_op_fail(
			op, "the backing disk has failed, and the peer replica is not connected");
	if (d.promoted)
		return attach_backing_disk(op);
	if (d.up && !drbd_take_down(op))
		return false;
	if (create_resource(op) && attach_backing_disk(op))
		return true;
	/*
	 * Do not leave the resource half configured. RUN_TOOL() is not used, because it could
	 * overwrite the original error message.
	 */
	(void)volume_op_run_tool(op, TOOL_TIMEOUT_US, ARGV("drbdsetup", "down", op->v->resource));
	return false;
}

bool drbd_take_down(struct volume_op *op)
{
	return RUN_TOOL(op, "cannot take DRBD down", "drbdsetup", "down", op->v->resource);
}

/*
 * Makes the kernel use holdfast-drbd as DRBD's usermode helper. Any other helper would abort every
 * resync, and prevent every promotion (U9).
 */
static bool install_usermode_helper(struct volume_op *op)
{
	int r = drbd_helper_install(op->v->directory);

	return r >= 0 ||
	       volume_op_fail(op, "cannot set the DRBD user-mode helper: %.32s", strerror(-r));
}

/* ---- the connection ---- */

static bool query_current_addresses(struct volume_op *op, struct drbd_path *ret)
{
	if (!RUN_TOOL(op, "cannot read the DRBD addresses", "drbdsetup", "show", op->v->resource))
		return false;
	drbd_parse_show_addresses(op->output, ret);
	return true;
}

static bool has_configured_addresses(const struct volume *v, const struct drbd_path *path)
{
	return strcmp(path->local, v->here) == 0 && strcmp(path->remote, v->there) == 0;
}

/*
 * Updates the peer's shared secret and addresses in DRBD 9, which keeps the old ones even while the
 * peer is disconnected.
 */
static bool update_peer_settings(struct volume_op *op)
{
	static const char error_prefix[] = "cannot change the DRBD connection addresses";
	const struct volume *v = op->v;
	struct drbd_path path;
	char secret[96];

	if (!query_current_addresses(op, &path))
		return false;
	(void)snprintf(secret, sizeof secret, DRBD_SECRET "%s", v->secret);
	if (strcmp(path.secret, v->secret) != 0 &&
	    !RUN_TOOL(op, error_prefix, "drbdsetup", "net-options", v->resource, peer_node_id(v),
		      secret))
		return false;
	if (has_configured_addresses(v, &path))
		return true;
	return (!*path.local || RUN_TOOL(op, error_prefix, "drbdsetup", "del-path", v->resource,
					 peer_node_id(v), path.local, path.remote)) &&
	       RUN_TOOL(op, error_prefix, "drbdsetup", "new-path", v->resource, peer_node_id(v),
			v->here, v->there);
}

bool drbd_connect(struct volume_op *op, bool discard)
{
	static const char error_prefix[] = "cannot connect to the peer replica";
	const struct volume *v = op->v;
	const char *more = discard ? "--discard-my-data" : NULL;
	char secret[96];

	if (!install_usermode_helper(op))
		return false;
	if (drbd_is_version_9())
		return update_peer_settings(op) &&
		       RUN_TOOL(op, error_prefix, "drbdsetup", "connect", v->resource,
				peer_node_id(v), more);
	(void)snprintf(secret, sizeof secret, DRBD_SECRET "%s", v->secret);
	return RUN_TOOL(op, error_prefix, "drbdsetup", "connect", v->resource, v->here, v->there,
			protocol_option(v, false), "--cram-hmac-alg=sha256", secret, TIMING_OF(v),
			more);
}

static bool run_disconnect(struct volume_op *op, const char *here, const char *there, bool force)
{
	static const char error_prefix[] = "cannot disconnect from the peer replica";
	const struct volume *v = op->v;
	const char *more = force ? "--force" : NULL;

	return drbd_is_version_9()
		       ? RUN_TOOL(op, error_prefix, "drbdsetup", "disconnect", v->resource,
				  peer_node_id(v), more)
		       : RUN_TOOL(op, error_prefix, "drbdsetup", "disconnect", here, there, more);
}

/*
 * Disconnects from the peer. A failure is ignored if there is no connection. If the connection uses
 * other addresses than the configured ones, the command is repeated with the addresses that DRBD
 * reports.
 */
bool drbd_disconnect(struct volume_op *op, bool force)
{
	struct volume_op after = *op;
	struct drbd_path path;
	struct drbd_state d;

	if (run_disconnect(op, op->v->here, op->v->there, force))
		return true;
	if (drbd_query_state(&after, &d) && d.link == DRBD_STANDALONE)
		return true;
	return query_current_addresses(&after, &path) && *path.local &&
	       !has_configured_addresses(op->v, &path) &&
	       run_disconnect(op, path.local, path.remote, force);
}

bool drbd_is_readdressed(struct volume_op *op, bool *ret)
{
	struct drbd_path path;

	if (!query_current_addresses(op, &path))
		return false;
	*ret = !has_configured_addresses(op->v, &path);
	return true;
}

/* ---- roles and suspended I/O ---- */

bool drbd_promote(struct volume_op *op, bool force)
{
	const struct volume *v = op->v;

	return install_usermode_helper(op) &&
	       RUN_TOOL(op, "cannot be promoted", "drbdsetup", "primary",
			drbd_is_version_9() ? v->resource : v->minor, force ? "--force" : NULL);
}

bool drbd_demote(struct volume_op *op)
{
	const struct volume *v = op->v;

	return RUN_TOOL(op, "cannot be demoted", "drbdsetup", "secondary",
			drbd_is_version_9() ? v->resource : v->minor);
}

bool drbd_resume_io(struct volume_op *op)
{
	return RUN_TOOL(op, "writes are still blocked", "drbdsetup", "resume-io", op->v->minor);
}

static bool is_diskless(const struct drbd_state *d)
{
	return d->disk == DRBD_DISKLESS;
}

static bool has_no_pending_disk_io(const struct drbd_state *d)
{
	return d->idle || is_diskless(d);
}

static bool wait_for_drbd_state(struct volume_op *op, bool (*condition)(const struct drbd_state *d),
				const char *timeout_text)
{
	const struct timespec pause = {.tv_nsec = POLL_NS};
	struct drbd_state d;

	for (int i = 0; i < POLL_TRIES; i++) {
		if (!drbd_query_state(op, &d))
			return false;
		if (condition(&d))
			return true;
		(void)nanosleep(&pause, NULL);
	}
	return volume_op_fail(op, "%s", timeout_text);
}

/*
 * Detaches the local disk and then resumes the suspended writes. The disk must be idle first,
 * because I/O that completes after the detach crashes the kernel. The detach must come before the
 * resume. In the opposite order, DRBD would record in the disk's metadata that this replica has
 * continued without its peer.
 */
bool drbd_detach_and_resume_io(struct volume_op *op)
{
	return wait_for_drbd_state(op, has_no_pending_disk_io,
				   "the backing disk is not responding: reboot this node") &&
	       RUN_TOOL(op, "cannot detach its disk", "drbdsetup", "detach", op->v->minor,
			"--force") &&
	       wait_for_drbd_state(op, is_diskless, "DRBD cannot detach its disk") &&
	       drbd_resume_io(op);
}

/* ---- between sites ---- */

static bool is_disconnected(const struct drbd_state *d)
{
	return d->link != DRBD_CONNECTED;
}

bool drbd_wait_disconnected(struct volume_op *op)
{
	return wait_for_drbd_state(op, is_disconnected,
				   "the volume is still connected to the other site");
}

bool drbd_set_protocol(struct volume_op *op, bool force_sync)
{
	static const char error_prefix[] = "cannot change the DRBD protocol for site replication";
	const struct volume *v = op->v;

	if (drbd_is_version_9())
		return RUN_TOOL(op, error_prefix, "drbdsetup", "net-options", v->resource,
				peer_node_id(v), protocol_option(v, force_sync));
	return RUN_TOOL(op, error_prefix, "drbdsetup", "net-options", v->here, v->there,
			protocol_option(v, force_sync));
}

bool drbd_set_fencing_policy(struct volume_op *op)
{
	static const char error_prefix[] = "cannot change the DRBD protocol for site replication";
	const struct volume *v = op->v;
	const char *policy =
		*v->wait == '1' ? "--fencing=resource-and-stonith" : "--fencing=dont-care";

	if (drbd_is_version_9())
		return RUN_TOOL(op, error_prefix, "drbdsetup", "net-options", v->resource,
				peer_node_id(v), policy);
	return RUN_TOOL(op, error_prefix, "drbdsetup", "disk-options", v->minor, policy);
}

static bool is_connected(const struct drbd_state *d)
{
	return d->link == DRBD_CONNECTED && d->resync != RESYNC_OFF;
}

bool drbd_wait_connected(struct volume_op *op)
{
	return wait_for_drbd_state(
		op, is_connected,
		"the other site is unreachable, and synchronous replication requires a connection");
}

/*
 * Flushes all writes to the other site by rewriting the first block synchronously. DRBD makes the
 * other site complete all earlier writes before this synchronous write (Y3b).
 */
bool drbd_flush_to_remote_site(struct volume_op *op)
{
	bool changes = *op->v->sync != '1';
	char from[40], to[40];

	(void)snprintf(from, sizeof from, "if=%s", op->v->device);
	(void)snprintf(to, sizeof to, "of=%s", op->v->device);
	return (!changes || drbd_set_protocol(op, true)) &&
	       RUN_TOOL(op, "cannot flush writes to the other site", "dd", from, to, "bs=4096",
			"count=1", "iflag=direct", "oflag=direct,dsync", "conv=notrunc",
			"status=none") &&
	       (!changes || drbd_set_protocol(op, false));
}

/* ---- initial state and size ---- */

bool drbd_skip_initial_sync(struct volume_op *op)
{
	return RUN_TOOL(op, "cannot initialise the empty replicas", "drbdsetup", "new-current-uuid",
			op->v->minor, "--clear-bitmap");
}

bool drbd_invalidate_peer(struct volume_op *op)
{
	return RUN_TOOL(op, "cannot start the initial sync", "drbdsetup", "invalidate-remote",
			op->v->minor);
}

bool drbd_invalidate(struct volume_op *op)
{
	return RUN_TOOL(op, "cannot start the resync", "drbdsetup", "invalidate", op->v->minor);
}

bool drbd_new_current_uuid(struct volume_op *op)
{
	return RUN_TOOL(op, "cannot mark the peer replica as stale", "drbdsetup",
			"new-current-uuid", op->v->minor);
}

/*
 * Enlarges the DRBD device. The added space of a thick replica holds whatever its extents held
 * before, so only that is resynchronized (U1b).
 */
bool drbd_resize(struct volume_op *op)
{
	return RUN_TOOL(op, "cannot be enlarged", "drbdsetup", "resize", op->v->minor,
			*op->v->pool || op->v->is_site_resource ? "--assume-clean" : NULL) &&
	       RUN_TOOL(op, "cannot be enlarged", "drbdsetup", "check-resize", op->v->minor);
}
