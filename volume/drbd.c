/* SPDX-License-Identifier: GPL-3.0-or-later */
/* DRBD 8.4 and 9, by drbdsetup and drbdmeta: what drbdadm would run for a resource of its
 * configuration. 9 names resources and peers, 8.4 devices and addresses. */
#include "volume/helper.h"
#include "volume/volume.h"

#include "util/file.h"
#include "util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define VERSION	    "/sys/module/drbd/version"
#define STATES	    "/proc/drbd"
#define STATES_MAX  (1U << 20)
#define NO_METADATA 1 /* exit status of drbdmeta; of some versions 255 */

#define LOOK_NS 20000000L
#define LOOKS	250 /* for a disk that is given up */
/* A link between copies is lost after ping-int and ping-timeout, 2.5 s (rule U16). What DRBD sends
 * to another site is taken at once, and a slow link seen by holdfast-site (Y3): no write counts as
 * late there. */
static const char *const timing[][5] = {
	{"--timeout=15", "--ping-int=2", "--ping-timeout=5", "--connect-int=3", "--ko-count=7"},
	{"--timeout=25", "--ping-int=5", "--ping-timeout=30", "--connect-int=3", "--ko-count=0"}};
#define TIMING_OF(v)                                                               \
	timing[(v)->between][0], timing[(v)->between][1], timing[(v)->between][2], \
		timing[(v)->between][3], timing[(v)->between][4]
/* A copy that is brought up to date gets 20 MiB/s also while programs write, and 1 GiB/s at most;
 * 1 MiB is under way. By default it gets 250 KiB/s, and 100 GB take days with a single copy. In KiB
 * and sectors. */
#define RESYNC "--c-min-rate=20480", "--c-max-rate=1048576"
#define FILL   "--c-fill-target=2048"
/* More is under way between sites, where a round trip takes longer. */
#define SITE_FILL "--c-fill-target=8192"

/* The first digit; 0: it is not known. */
static char read_version(void)
{
	_cleanup_close_ int fd = open(VERSION, O_RDONLY | O_CLOEXEC);
	char first;

	return fd >= 0 && read(fd, &first, 1) == 1 ? first : 0;
}

static bool is_9(void)
{
	return read_version() == '9';
}

bool drbd_is_84(void)
{
	return read_version() == '8';
}

/* Of the two nodes, as 9 numbers them. */
static const char *self(const struct volume *v)
{
	return *v->first == '1' ? "0" : "1";
}

static const char *other(const struct volume *v)
{
	return *v->first == '1' ? "1" : "0";
}

static const char *protocol(const struct volume *v, bool always)
{
	return v->between && *v->sync != '1' && !always ? "--protocol=A" : "--protocol=C";
}

/* Between sites it is not DRBD that knows who may go on. */
static const char *fencing(const struct volume *v)
{
	return v->between ? "--fencing=dont-care" : "--fencing=resource-and-stonith";
}

/* ---- looks ---- */

/* The resource that is asked for, and where its state goes. */
struct asked {
	uint32_t id;
	bool site;
	struct drbd *state;
};

static struct drbd *find(uint32_t id, bool site, void *userdata)
{
	const struct asked *asked = userdata;

	return id == asked->id && site == asked->site ? asked->state : NULL;
}

bool drbd_look(struct work *w, struct drbd *ret)
{
	struct asked asked = {.state = ret};
	char *rest = w->said, *line;
	bool known = false;
	int r;

	asked.id = events_id(w->v->resource, &asked.site);
	*ret = (struct drbd){.other_disk = DISK_UNKNOWN};
	r = work_run(w, WORK_US,
		     WORDS("drbdsetup", "events2", "--now", "--statistics", w->v->resource));
	while ((line = strsep(&rest, "\n")))
		known |= events_take(line, find, &asked) == EVENTS_KNOWN;
	if (r == 0 && known)
		return true;
	return work_fail(w, r == -ENOENT ? "drbdsetup is not installed"
					 : "DRBD does not tell its state");
}

static uint64_t read_size(const struct volume *v)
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

/* 8.4 has the state in /proc/drbd, which saves a program while somebody waits for a start. */
bool drbd_glance(struct work *w, struct drbd *ret)
{
	_cleanup_free_ char *text = NULL;
	mode_t mode;
	size_t n;

	if (file_load(STATES, STATES_MAX, &text, &n, &mode) < 0 ||
	    !events_take_file(text, w->v->minor, ret))
		return drbd_look(w, ret);
	ret->size_kib = read_size(w->v);
	return ret->size_kib || drbd_look(w, ret);
}

/* "CURRENT:BITMAP:HISTORY:...", where zeros are none; "": nobody knows. */
static const char *get_numbers(struct work *w)
{
	const struct volume *v = w->v;
	int r = is_9() ? work_run(w, WORK_US,
				  WORDS("drbdsetup", "get-gi", v->resource, other(v), "0"))
		       : work_run(w, WORK_US, WORDS("drbdsetup", "get-gi", v->minor));

	return r == 0 ? w->said : "";
}

bool drbd_is_ahead(struct work *w, const struct drbd *d, bool *ret)
{
	const char *bitmap;

	*ret = false;
	if (!d->up || d->disk < DISK_PARTIAL)
		return true; /* there are no numbers */
	bitmap = strchr(get_numbers(w), ':');
	if (!bitmap)
		return work_fail(w, "DRBD does not tell whether it was written alone");
	*ret = bitmap[1 + strspn(bitmap + 1, "0")] != ':';
	return true;
}

bool drbd_is_new(struct work *w)
{
	const char *numbers = get_numbers(w);

	return strncmp(numbers + strspn(numbers, "0"), "4:", 2) == 0;
}

/* ---- up and down ---- */

/* DRBD 9: the peer gets its secret later, in drbd_connect(). */
static bool make_peer(struct work *w)
{
	const struct volume *v = w->v;
	char name[48];

	(void)snprintf(name, sizeof name, "--_name=%s", v->peer);
	return DO(w, "cannot prepare its connection", "drbdsetup", "new-peer", v->resource,
		  other(v), name, protocol(v, false), fencing(v), "--cram-hmac-alg=sha256",
		  TIMING_OF(v)) &&
	       DO(w, "cannot prepare its connection", "drbdsetup", "new-path", v->resource,
		  other(v), v->here, v->there);
}

static bool make_resource(struct work *w)
{
	static const char what[] = "cannot prepare DRBD";
	const struct volume *v = w->v;

	if (!is_9())
		return DO(w, what, "drbdsetup", "new-resource", v->resource) &&
		       DO(w, what, "drbdsetup", "new-minor", v->resource, v->minor, "0");
	return DO(w, what, "drbdsetup", "new-resource", v->resource, self(v),
		  "--auto-promote=no") &&
	       DO(w, what, "drbdsetup", "new-minor", v->resource, v->minor, "0") && make_peer(w);
}

bool drbd_write_metadata(struct work *w)
{
	const struct volume *v = w->v;

	return DO(w, "cannot prepare the copy", "drbdmeta", "--force", v->minor,
		  is_9() ? "v09" : "v08", v->lower, "internal", "create-md", is_9() ? "1" : NULL);
}

/* The first 16 digits of the pair's identity. */
static void print_mark(const struct volume *v, char ret[static 17])
{
	size_t n = 0;

	for (const char *c = v->pair; *c && n < 16; c++)
		if (*c != '-')
			ret[n++] = *c;
	ret[n] = '\0';
}

int drbd_find_metadata(struct work *w)
{
	const struct volume *v = w->v;
	char mark[17];
	int r = work_run(w, WORK_US,
			 WORDS("drbdmeta", v->minor, is_9() ? "v09" : "v08", v->lower, "internal",
			       "read-dev-uuid"));

	print_mark(v, mark);
	if (r == 0)
		return strncasecmp(w->said, mark, strlen(mark)) == 0;
	if (r == NO_METADATA || r == 255)
		return 0;
	(void)work_fail(w, "cannot read DRBD's record of the other site");
	return -1;
}

bool drbd_mark_metadata(struct work *w)
{
	const struct volume *v = w->v;
	char mark[17];

	print_mark(v, mark);
	return DO(w, "cannot prepare the copy", "drbdmeta", "--force", v->minor,
		  is_9() ? "v09" : "v08", v->lower, "internal", "write-dev-uuid", mark);
}

/* Before a disk is used the metadata are where its size says, and tell what a crash has left. */
static bool attach(struct work *w)
{
	static const char what[] = "cannot use the disk of the copy";
	const struct volume *v = w->v;
	const char *format = is_9() ? "v09" : "v08";

	/* A system that was installed anew does not know the size that the disk had: then this
	 * fails without a word. The next command refuses if metadata are not where they belong. */
	if (!DO(w, what, "drbdmeta", v->minor, format, v->lower, "internal", "check-resize") &&
	    w->said[0] != '\0')
		return false;
	w->why[0] = '\0';
	if (!DO(w, what, "drbdmeta", v->minor, format, v->lower, "internal", "apply-al"))
		return false;
	if (is_9())
		return DO(w, what, "drbdsetup", "attach", v->minor, v->lower, v->lower, "internal",
			  "--on-io-error=detach");
	return DO(w, what, "drbdsetup", "attach", v->minor, v->lower, v->lower, "internal",
		  "--on-io-error=detach", fencing(v), RESYNC, v->between ? SITE_FILL : FILL);
}

bool drbd_up(struct work *w)
{
	struct drbd d;

	if (!drbd_look(w, &d))
		return false;
	if (d.up && d.disk != DISK_NONE)
		return true;
	if (d.promoted && (d.link != LINK_UP || d.other_disk != DISK_NEWEST))
		return work_fail(w, "its disk has failed, and the other copy is not connected");
	if (d.promoted)
		return attach(w);
	if (d.up && !drbd_down(w))
		return false;
	if (make_resource(w) && attach(w))
		return true;
	/* what is half up says nothing of use; `why` stays */
	(void)work_run(w, WORK_US, WORDS("drbdsetup", "down", w->v->resource));
	return false;
}

bool drbd_down(struct work *w)
{
	return DO(w, "cannot take DRBD down", "drbdsetup", "down", w->v->resource);
}

/* Rule U9: any other helper than ours would drop each resync, and let nobody be promoted. */
static bool set_helper(struct work *w)
{
	int r = helper_install(w->v->folder);

	return r >= 0 || work_fail(w, "cannot set the program that DRBD asks: %.32s", strerror(-r));
}

/* ---- the connection ---- */

static bool find_path(struct work *w, struct drbd_path *ret)
{
	if (!DO(w, "DRBD does not tell its addresses", "drbdsetup", "show", w->v->resource))
		return false;
	events_take_path(w->said, ret);
	return true;
}

static bool is_path(const struct volume *v, const struct drbd_path *path)
{
	return strcmp(path->here, v->here) == 0 && strcmp(path->there, v->there) == 0;
}

/* 9 keeps what the peer was made with, also when it is disconnected. */
static bool renew_peer(struct work *w)
{
	static const char what[] = "cannot change the addresses of its connection";
	const struct volume *v = w->v;
	struct drbd_path path;
	char secret[96];

	if (!find_path(w, &path))
		return false;
	(void)snprintf(secret, sizeof secret, DRBD_SECRET "%s", v->secret);
	if (strcmp(path.secret, v->secret) != 0 &&
	    !DO(w, what, "drbdsetup", "net-options", v->resource, other(v), secret))
		return false;
	if (is_path(v, &path))
		return true;
	return (!*path.here || DO(w, what, "drbdsetup", "del-path", v->resource, other(v),
				  path.here, path.there)) &&
	       DO(w, what, "drbdsetup", "new-path", v->resource, other(v), v->here, v->there);
}

bool drbd_connect(struct work *w, bool discard)
{
	static const char what[] = "cannot connect to the other copy";
	const struct volume *v = w->v;
	const char *more = discard ? "--discard-my-data" : NULL;
	char secret[96];

	if (!set_helper(w))
		return false;
	if (is_9())
		return renew_peer(w) &&
		       DO(w, what, "drbdsetup", "connect", v->resource, other(v), more);
	(void)snprintf(secret, sizeof secret, DRBD_SECRET "%s", v->secret);
	return DO(w, what, "drbdsetup", "connect", v->resource, v->here, v->there,
		  protocol(v, false), "--cram-hmac-alg=sha256", secret, TIMING_OF(v), more);
}

static bool disconnect(struct work *w, const char *here, const char *there, bool force)
{
	static const char what[] = "cannot cut the connection to the other copy";
	const struct volume *v = w->v;
	const char *more = force ? "--force" : NULL;

	return is_9() ? DO(w, what, "drbdsetup", "disconnect", v->resource, other(v), more)
		      : DO(w, what, "drbdsetup", "disconnect", here, there, more);
}

/* A failed disconnect is no failure if the state shows no connection. One that was made with other
 * addresses than the configuration has now is cut by those that DRBD knows. */
bool drbd_cut(struct work *w, bool force)
{
	struct work after = *w;
	struct drbd_path path;
	struct drbd d;

	if (disconnect(w, w->v->here, w->v->there, force))
		return true;
	if (drbd_look(&after, &d) && d.link == LINK_NONE)
		return true;
	return find_path(&after, &path) && *path.here && !is_path(w->v, &path) &&
	       disconnect(w, path.here, path.there, force);
}

bool drbd_renew(struct work *w)
{
	struct drbd_path path;

	return find_path(w, &path) && (is_path(w->v, &path) || drbd_cut(w, true));
}

/* ---- who uses it ---- */

bool drbd_promote(struct work *w, bool force)
{
	const struct volume *v = w->v;

	return set_helper(w) && DO(w, "cannot be promoted", "drbdsetup", "primary",
				   is_9() ? v->resource : v->minor, force ? "--force" : NULL);
}

bool drbd_demote(struct work *w)
{
	const struct volume *v = w->v;

	return DO(w, "cannot be given up", "drbdsetup", "secondary",
		  is_9() ? v->resource : v->minor);
}

bool drbd_go_on(struct work *w)
{
	return DO(w, "writes still wait", "drbdsetup", "resume-io", w->v->minor);
}

static bool has_no_disk(const struct drbd *d)
{
	return d->disk == DISK_NONE;
}

static bool is_idle(const struct drbd *d)
{
	return d->idle || has_no_disk(d);
}

static bool await(struct work *w, bool (*is_so)(const struct drbd *d), const char *otherwise)
{
	const struct timespec pause = {.tv_nsec = LOOK_NS};
	struct drbd d;

	for (int i = 0; i < LOOKS; i++) {
		if (!drbd_look(w, &d))
			return false;
		if (is_so(&d))
			return true;
		(void)nanosleep(&pause, NULL);
	}
	return work_fail(w, "%s", otherwise);
}

/* The disk must be idle first: an answer of it after the detach crashes the kernel. And it must be
 * gone before writes go on: else DRBD would note on it that it has gone on alone. */
bool drbd_let_go(struct work *w)
{
	return await(w, is_idle, "its disk does not answer: reboot this node") &&
	       DO(w, "cannot give up its disk", "drbdsetup", "detach", w->v->minor, "--force") &&
	       await(w, has_no_disk, "DRBD cannot detach its disk") && drbd_go_on(w);
}

/* ---- between sites ---- */

static bool is_cut(const struct drbd *d)
{
	return d->link != LINK_UP;
}

bool drbd_await_cut(struct work *w)
{
	return await(w, is_cut, "it is still connected to the other site");
}

bool drbd_set_protocol(struct work *w, bool always)
{
	static const char what[] = "cannot set whether writes wait for the other site";
	const struct volume *v = w->v;

	if (is_9())
		return DO(w, what, "drbdsetup", "net-options", v->resource, other(v),
			  protocol(v, always));
	return DO(w, what, "drbdsetup", "net-options", v->here, v->there, protocol(v, always));
}

bool drbd_set_waiting(struct work *w)
{
	static const char what[] = "cannot set whether writes wait for the other site";
	const struct volume *v = w->v;
	const char *policy =
		*v->wait == '1' ? "--fencing=resource-and-stonith" : "--fencing=dont-care";

	if (is_9())
		return DO(w, what, "drbdsetup", "net-options", v->resource, other(v), policy);
	return DO(w, what, "drbdsetup", "disk-options", v->minor, policy);
}

static bool is_connected(const struct drbd *d)
{
	return d->link == LINK_UP && d->resync != RESYNC_OFF;
}

bool drbd_await_link(struct work *w)
{
	return await(w, is_connected,
		     "the other site cannot be reached, and writes are to wait for it");
}

/* Writes the first block again and waits for the other site, which DRBD has finish all earlier
 * writes first (rule Y3b). */
bool drbd_settle(struct work *w)
{
	bool changes = *w->v->sync != '1';
	char from[40], to[40];

	(void)snprintf(from, sizeof from, "if=%s", w->v->device);
	(void)snprintf(to, sizeof to, "of=%s", w->v->device);
	return (!changes || drbd_set_protocol(w, true)) &&
	       DO(w, "the other site does not have all writes yet", "dd", from, to, "bs=4096",
		  "count=1", "iflag=direct", "oflag=direct,dsync", "conv=notrunc", "status=none") &&
	       (!changes || drbd_set_protocol(w, false));
}

/* ---- size and beginning ---- */

bool drbd_declare_empty(struct work *w)
{
	return DO(w, "cannot begin with two empty copies", "drbdsetup", "new-current-uuid",
		  w->v->minor, "--clear-bitmap");
}

bool drbd_overwrite_other(struct work *w)
{
	return DO(w, "cannot begin to copy to the other node", "drbdsetup", "invalidate-remote",
		  w->v->minor);
}

bool drbd_go_ahead(struct work *w)
{
	return DO(w, "cannot note that the other copy is old", "drbdsetup", "new-current-uuid",
		  w->v->minor);
}

/* The added space holds nothing yet on either side, so it is not copied. */
bool drbd_grow(struct work *w)
{
	return DO(w, "cannot be enlarged", "drbdsetup", "resize", w->v->minor, "--assume-clean") &&
	       DO(w, "cannot be enlarged", "drbdsetup", "check-resize", w->v->minor);
}
