/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What people use is a device of the device mapper on top of DRBD's (rule U1): it keeps its name
 * and can be taken away from whoever does not let go of it. */
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <time.h>

#define MAPPER	  "/dev/mapper/"
#define SYS_BLOCK "/sys/class/block/"
#define SECTOR	  512
/* Tries before the users of a busy device are ended: udev opens each new one for a moment. */
#define PATIENCE_NS 20000000L
#define PATIENCE    10
#define HOLD_MS	    2000

void top_path(const struct volume *v, char ret[static TOP_SIZE])
{
	(void)snprintf(ret, TOP_SIZE, MAPPER "%s", v->top);
}

bool top_exists(const struct volume *v)
{
	char path[TOP_SIZE];
	struct stat st;

	top_path(v, path);
	return stat(path, &st) == 0;
}

#define LINK_SIZE (sizeof VOLUME_DEVICES + NAME_SIZE)

/* The name that the configuration has. */
static void link_path(const struct volume *v, char ret[static LINK_SIZE])
{
	(void)snprintf(ret, LINK_SIZE, VOLUME_DEVICES "%s", v->name);
}

bool top_is_meant(const struct volume *v)
{
	char link[LINK_SIZE];
	struct stat st;

	link_path(v, link);
	return lstat(link, &st) == 0;
}

static bool make_link(struct work *w)
{
	char link[LINK_SIZE], path[TOP_SIZE];

	top_path(w->v, path);
	link_path(w->v, link);
	for (char *slash = strchr(link + strlen("/dev/"), '/'); slash;
	     slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		(void)mkdir(link, 0755); /* -EEXIST: fine; what else fails shows at the link */
		*slash = '/';
	}
	(void)unlink(link);
	return symlink(path, link) == 0 ||
	       work_fail(w, "cannot make %.48s: %.32s", link, strerror(errno));
}

static void remove_link(const struct volume *v)
{
	char link[LINK_SIZE];

	link_path(v, link);
	(void)unlink(link);
}

/* DRBD's device may be smaller while the other copy is not enlarged yet. */
static void print_table(const struct volume *v, uint64_t room_kib, char ret[static 80])
{
	uint64_t bytes = v->size;

	if (room_kib && room_kib * 1024 < bytes)
		bytes = room_kib * 1024;
	(void)snprintf(ret, 80, "0 %" PRIu64 " linear %s 0", bytes / SECTOR, v->device);
}

/* Whether the top device lies on this DRBD device: its table is "0 SECTORS linear 147:7207 0". */
static bool leads_here(struct work *w)
{
	char device[16];

	(void)snprintf(device, sizeof device, ":%s ", w->v->minor);
	return work_run(w, WORK_US, WORDS("dmsetup", "table", w->v->top)) == 0 &&
	       strstr(w->said, device);
}

/* Gives the top device a new table. Its users notice only that their writes wait for a moment. */
static bool lead_here(struct work *w, const char *what, const char *table)
{
	return DO(w, what, "dmsetup", "load", w->v->top, "--table", table) &&
	       DO(w, what, "dmsetup", "resume", "--noudevsync", w->v->top);
}

/* True: this device of the kernel, "/sys/class/block/dm-3/dm/name", has that name. */
static bool has_name(const char *file, const char *name)
{
	_cleanup_close_ int fd = open(file, O_RDONLY | O_CLOEXEC);
	char text[128] = "";

	if (fd < 0 || read(fd, text, sizeof text - 1) < 0)
		return false;
	text[strcspn(text, "\n")] = '\0';
	return strcmp(text, name) == 0;
}

/* Makes the link in /dev/mapper: udev does so only after its look at this device and DRBD's. */
static bool name_device(struct work *w)
{
	char path[TOP_SIZE], node[80] = "";
	glob_t found;

	top_path(w->v, path);
	if (top_exists(w->v))
		return true;
	if (glob(SYS_BLOCK "dm-*/dm/name", 0, NULL, &found) == 0)
		for (size_t i = 0; i < found.gl_pathc && !*node; i++)
			if (has_name(found.gl_pathv[i], w->v->top)) {
				const char *name = found.gl_pathv[i] + strlen(SYS_BLOCK);

				(void)snprintf(node, sizeof node, "../%.*s",
					       (int)strcspn(name, "/"), name);
			}
	globfree(&found);
	if (*node && symlink(node, path) < 0 && errno != EEXIST) /* udev may have been faster */
		return work_fail(w, "cannot make %.48s: %.32s", path, strerror(errno));
	return top_exists(w->v) || work_fail(w, "its device has no name");
}

/* Creates a device without waiting for udev, for which a busy machine needs seconds. */
static bool create(struct work *w, const char *what, const char *table)
{
	return DO(w, what, "dmsetup", "create", w->v->top, "--noudevsync", "--table", table) &&
	       name_device(w);
}

bool top_prepare(struct work *w, uint64_t room_kib)
{
	static const char what[] = "cannot make its device";
	char table[80];

	print_table(w->v, room_kib, table);
	return top_exists(w->v) ? leads_here(w) || lead_here(w, what, table)
				: create(w, what, table);
}

bool top_make(struct work *w, uint64_t room_kib)
{
	return top_prepare(w, room_kib) && make_link(w);
}

static bool is_large(const struct volume *v)
{
	_cleanup_close_ int fd = -1;
	uint64_t bytes = 0;
	char path[TOP_SIZE];

	top_path(v, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	return fd >= 0 && ioctl(fd, BLKGETSIZE64, &bytes) == 0 && bytes >= v->size;
}

bool top_grow(struct work *w)
{
	char table[80];

	print_table(w->v, 0, table);
	return !top_exists(w->v) || is_large(w->v) ||
	       lead_here(w, "cannot enlarge its device", table);
}

/* This file is there while writes are held, and locked by who holds them. */
static int open_hold(const struct volume *v, int flags, char ret_path[static PATH_MAX])
{
	int fd;

	(void)snprintf(ret_path, PATH_MAX, "%s/%s.hold", v->folder, v->id);
	fd = open(ret_path, flags | O_RDWR | O_CLOEXEC, 0600);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0)
		(void)close(TAKE_FD(fd));
	return fd;
}

void top_end_hold(struct work *w)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = open_hold(w->v, 0, path);

	if (fd >= 0 &&
	    (!top_exists(w->v) || DO(w, "writes stay held", "dmsetup", "resume", w->v->top)))
		(void)unlink(path);
}

/* Whoever reads what this prints closes our standard input when all snapshots are made. */
int top_hold(struct work *w)
{
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	char path[PATH_MAX];
	_cleanup_close_ int fd = open_hold(w->v, O_CREAT, path);
	bool held = fd >= 0 && DO(w, "writes cannot be held", "dmsetup", "suspend", w->v->top) &&
		    site_settle(w),
	     called = false;

	if (held && printf("held\n") > 0 && fflush(stdout) == 0)
		called = poll(&input, 1, HOLD_MS) > 0;
	if (fd >= 0 && !top_exists(w->v)) {
		(void)unlink(path);
		(void)work_fail(w, "it was stopped or moved meanwhile");
		return DISK_FAILED;
	}
	if (fd < 0 || !DO(w, "writes stay held", "dmsetup", "resume", w->v->top))
		return DISK_FAILED;
	(void)unlink(path);
	if (held && !called)
		(void)work_fail(w, "it took longer than writes may wait");
	return called ? 0 : DISK_FAILED;
}

/* Whoever still has it open gets errors from now on, and never writes to what is started later. */
static bool take_away(struct work *w)
{
	static const char what[] = "its device is in use, and cannot be removed";
	char name[80];

	(void)snprintf(name, sizeof name, "%s-lost-%d", w->v->top, (int)getpid());
	return DO(w, what, "dmsetup", "wipe_table", "--noflush", "--nolockfs", w->v->top) &&
	       DO(w, what, "dmsetup", "rename", w->v->top, name);
}

bool top_free(struct work *w, const char *path, bool urgent, bool (*act)(struct work *w))
{
	const struct timespec pause = {.tv_nsec = PATIENCE_NS};
	struct proc_users users = {.of = PROC_USERS_OF_DEVICE, .urgent = urgent};
	struct stat st;

	for (int tries = 0; !act(w); tries++) {
		if (stat(path, &st) < 0)
			return false;
		users.device = st.st_rdev;
		if (tries < PATIENCE)
			(void)nanosleep(&pause, NULL);
		else if (!proc_users_press(&users))
			return false;
	}
	if (users.names[0])
		(void)snprintf(w->ended, sizeof w->ended, "ended %s%s, which still used it",
			       users.names, users.n > 2 ? " and others" : "");
	return true;
}

static bool remove_device(struct work *w)
{
	return !top_exists(w->v) ||
	       DO(w, "cannot remove its device", "dmsetup", "remove", w->v->top);
}

bool top_remove(struct work *w, bool urgent)
{
	char path[TOP_SIZE];

	top_path(w->v, path);
	remove_link(w->v);
	/* one whose command was cut by its time limit may have gone after that */
	return top_free(w, path, urgent, remove_device) || !top_exists(w->v) || take_away(w);
}
