/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What a process works with that does something for one volume:
 *
 *   - its note, a file in the run directory with a line for each of its settings, which
 *     `holdfast-volume watch` writes. Only root can read it: it has the secret of the link;
 *   - the files beside it: marks of its pair and of a stop, and locks;
 *   - the programs of LVM, DRBD and the device mapper, run with these locks and with limits.
 */
#include "volume/volume.h"

#include "include/lvm.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/parse.h"
#include "volume/helper.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define NOTE_MAX  4096
#define TRY_NS	  20000000L
#define ARGUMENTS 30

/* ---- the note ---- */

#define LINE(member)                                                                         \
	{                                                                                    \
#member, offsetof(struct volume, member), sizeof((struct volume *)0)->member \
	}
static const struct {
	const char *key;
	size_t offset, size;
} lines[] = {LINE(id),	    LINE(name),	      LINE(bytes),	 LINE(group),  LINE(pool),
	     LINE(here),    LINE(there),      LINE(peer),	 LINE(secret), LINE(first),
	     LINE(told),    LINE(pair),	      LINE(serves),	 LINE(sync),   LINE(wait),
	     LINE(discard), LINE(site_first), LINE(site_secret), LINE(moved),  LINE(link)};
#define LINES (sizeof lines / sizeof *lines)

static void print_address(const struct sockaddr_storage *address, unsigned int port,
			  char ret[static ADDRESS_SIZE])
{
	char text[INET6_ADDRSTRLEN] = "";

	if (address->ss_family == AF_INET6) {
		(void)inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)address)->sin6_addr, text,
				sizeof text);
		(void)snprintf(ret, ADDRESS_SIZE, "ipv6:[%s]:%u", text, port);
	} else {
		(void)inet_ntop(AF_INET, &((const struct sockaddr_in *)address)->sin_addr, text,
				sizeof text);
		(void)snprintf(ret, ADDRESS_SIZE, "ipv4:%s:%u", text, port);
	}
}

/* Fills in the names and paths that follow from the volume's id, name and group. */
static void name_parts(struct volume *v, const char *folder)
{
	uint64_t id;

	if (parse_u64(v->id, 1, UINT32_MAX, &id) < 0)
		id = 0; /* no resource has it */
	if (parse_u64(v->bytes, 0, UINT64_MAX / 2, &v->size) < 0)
		v->size = 0;
	(void)snprintf(v->folder, sizeof v->folder, "%s", folder);
	(void)snprintf(v->resource, sizeof v->resource, "hf-%" PRIu64, id);
	(void)snprintf(v->minor, sizeof v->minor, "%" PRIu64, HELPER_MINOR + id % VOLUME_PORTS);
	(void)snprintf(v->device, sizeof v->device, "/dev/drbd%s", v->minor);
	(void)snprintf(v->lower, sizeof v->lower, "/dev/%s/%s", v->group, v->resource);
	(void)snprintf(v->top, sizeof v->top, "holdfast-%s", v->name);
}

static void describe_pair(const struct volume_pair *p, struct volume *v)
{
	const struct {
		char *flag;
		bool set;
	} flags[] = {{v->told, p->kind != 0}, {v->serves, p->serves},	{v->sync, p->sync},
		     {v->wait, p->wait},      {v->discard, p->discard}, {v->site_first, p->first}};

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		flags[i].flag[0] = flags[i].set ? '1' : '0';
	(void)snprintf(v->pair, sizeof v->pair, "%s", p->uuid);
	(void)snprintf(v->site_secret, sizeof v->site_secret, "%s", p->secret);
}

void volume_between(const struct volume *v, struct volume *ret)
{
	struct sockaddr_in loopback = {.sin_family = AF_INET};
	uint64_t id;

	*ret = *v;
	if (parse_u64(v->id, 1, UINT32_MAX, &id) < 0)
		id = 0;
	ret->between = true;
	(void)snprintf(ret->resource, sizeof ret->resource, "hf-%" PRIu64 "-site", id);
	(void)snprintf(ret->minor, sizeof ret->minor, "%" PRIu64,
		       HELPER_MINOR + VOLUME_PORTS + id % VOLUME_PORTS);
	(void)snprintf(ret->device, sizeof ret->device, "/dev/drbd%s", ret->minor);
	/* no name that people give begins so */
	(void)snprintf(ret->lower, sizeof ret->lower, "/dev/mapper/holdfast-+%" PRIu64, id);
	loopback.sin_addr.s_addr = htonl(VOLUME_LOOPBACK + (uint32_t)(id % VOLUME_PORTS));
	print_address((const struct sockaddr_storage *)&loopback, VOLUME_SITE_PORT, ret->here);
	print_address((const struct sockaddr_storage *)&loopback, VOLUME_CARRIER_PORT, ret->there);
	(void)snprintf(ret->peer, sizeof ret->peer, "site");
	memcpy(ret->secret, v->site_secret, sizeof ret->secret);
	memcpy(ret->first, v->site_first, sizeof ret->first);
}

void volume_describe(const struct volume_settings *s, const struct volume_pair *pair,
		     const char *folder, struct volume *ret)
{
	unsigned int port = VOLUME_PORT + s->id % VOLUME_PORTS;

	*ret = (struct volume){.moved = "0", .first = "0"};
	(void)snprintf(ret->id, sizeof ret->id, "%" PRIu32, s->id);
	(void)snprintf(ret->name, sizeof ret->name, "%s", s->name);
	(void)snprintf(ret->bytes, sizeof ret->bytes, "%" PRIu64, s->bytes);
	(void)snprintf(ret->group, sizeof ret->group, "%s", s->group);
	(void)snprintf(ret->pool, sizeof ret->pool, "%s", s->pool);
	(void)snprintf(ret->peer, sizeof ret->peer, "%s", s->copy[1].name);
	(void)snprintf(ret->secret, sizeof ret->secret, "%s", s->secret);
	print_address(&s->copy[0].address, port, ret->here);
	print_address(&s->copy[1].address, port, ret->there);
	(void)snprintf(ret->moved, sizeof ret->moved, "%" PRIu64, s->moved);
	ret->first[0] = s->first ? '1' : '0';
	(void)snprintf(ret->link, sizeof ret->link, "%u", s->link);
	describe_pair(pair, ret);
	name_parts(ret, folder);
}

/* The volume's file with this ending. */
static void find_file(const struct volume *v, const char *ending, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s%s", v->folder, v->id, ending);
}

int volume_write(const struct volume *v)
{
	char text[NOTE_MAX], path[PATH_MAX];
	size_t n = 0;

	for (size_t i = 0; i < LINES; i++)
		n += (size_t)snprintf(text + n, sizeof text - n, "%s=%s\n", lines[i].key,
				      (const char *)v + lines[i].offset);
	find_file(v, VOLUME_NOTE, path);
	return file_put(path, text, n, NULL);
}

static void take_line(struct volume *v, char *line)
{
	char *value = strchr(line, '=');

	if (!value)
		return;
	*value++ = '\0';
	for (size_t i = 0; i < LINES; i++)
		if (strcmp(line, lines[i].key) == 0)
			(void)snprintf((char *)v + lines[i].offset, lines[i].size, "%s", value);
}

int volume_read(const char *folder, const char *id, const char *name, struct volume *ret)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], *rest, *line;
	mode_t mode;
	size_t n;
	int r;

	*ret = (struct volume){.moved = "0", .first = "0"};
	(void)snprintf(ret->id, sizeof ret->id, "%s", id);
	(void)snprintf(ret->name, sizeof ret->name, "%s", name);
	name_parts(ret, folder);
	find_file(ret, VOLUME_NOTE, path);
	r = file_load(path, NOTE_MAX, &text, &n, &mode);
	if (r < 0)
		return r;
	for (rest = text; (line = strsep(&rest, "\n"));)
		take_line(ret, line);
	name_parts(ret, folder);
	return 0;
}

/* ---- for which pair the resource between the sites is ---- */

int volume_note_pair(const struct volume *v)
{
	char path[PATH_MAX];

	find_file(v, ".pair", path);
	return file_put(path, v->pair, strlen(v->pair), NULL);
}

bool volume_is_of_pair(const struct volume *v)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	mode_t mode;
	size_t n;

	find_file(v, ".pair", path);
	/* no file: an earlier version of Holdfast has made the resource */
	return file_load(path, sizeof v->pair, &text, &n, &mode) < 0 || strcmp(text, v->pair) == 0;
}

/* ---- a stop that is not over ---- */

void volume_mark_stop(const struct volume *v, bool stops)
{
	char path[PATH_MAX];
	int fd;

	find_file(v, ".stop", path);
	if (!stops) {
		(void)unlink(path);
		return;
	}
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0) /* else nobody completes a stop that fails */
		(void)close(fd);
}

bool volume_stops(const struct volume *v)
{
	char path[PATH_MAX];

	find_file(v, ".stop", path);
	return access(path, F_OK) == 0;
}

bool volume_is_left(const char *folder, uint32_t id)
{
	struct volume v = {0};
	struct work w = {.v = &v, .lock = -1, .io_lock = -1};
	bool left;

	(void)snprintf(v.id, sizeof v.id, "%" PRIu32, id);
	(void)snprintf(v.folder, sizeof v.folder, "%s", folder);
	left = volume_stops(&v) && work_begin(&w, 0);
	work_end(&w);
	return left;
}

void volume_forget(const struct volume *v)
{
	static const char *const endings[] = {".stop", ".pair", VOLUME_NOTE, ".io-lock", ".lock"};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
		find_file(v, endings[i], path);
		(void)unlink(path);
	}
}

/* ---- failures and locks ---- */

bool work_fail(struct work *w, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(w->why, sizeof w->why, format, args);
	va_end(args);
	return false;
}

static bool take_lock(struct work *w, const char *kind, ha_time until, int *ret)
{
	const struct timespec pause = {.tv_nsec = TRY_NS};
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/%s.%s", w->v->folder, w->v->id, kind);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return work_fail(w, "cannot open %.48s: %.32s", path, strerror(errno));
	while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
		if (ha_time_reached(until, clock_boot()))
			return work_fail(w, "an earlier command for it hangs in the kernel");
		(void)nanosleep(&pause, NULL);
	}
	*ret = TAKE_FD(fd);
	return true;
}

/* io-lock first: who waits for it must not have the other lock, which is needed to thaw. */
bool work_begin(struct work *w, uint64_t limit_us)
{
	ha_time until = ha_time_add(clock_boot(), limit_us);

	if ((!w->thaws && !w->thaws_site && !take_lock(w, "io-lock", until, &w->io_lock)) ||
	    !take_lock(w, "lock", until, &w->lock)) {
		work_end(w);
		return false;
	}
	if (w->thaws_site && !take_lock(w, "io-lock", HA_TIME_ZERO, &w->io_lock))
		w->why[0] = '\0';
	return true;
}

void work_end(struct work *w)
{
	if (w->lock >= 0)
		(void)close(w->lock);
	if (w->io_lock >= 0)
		(void)close(w->io_lock);
	w->lock = w->io_lock = -1;
}

/* ---- programs ---- */

static bool is_lvm(const char *program)
{
	return strncmp(program, "lv", 2) == 0 || strncmp(program, "vg", 2) == 0;
}

/* Made once: this process does one step. */
static const char *lvm_config(void)
{
	static const char times[] = "report{time_format=\"%s\"} ";
	static char config[sizeof times + LVM_FILTER_SIZE];

	if (!*config)
		lvm_filter(LVM_HIDE_ALL, stpcpy(config, times));
	return config;
}

static bool only_looks(const char *program)
{
	return strcmp(program, "lvs") == 0 || strcmp(program, "vgs") == 0;
}

/* The lock that a program gets as standard input, and so keeps for as long as it hangs in the
 * kernel (rule U9c); 0: none. */
static int lock_for(const struct work *w, const char *program)
{
	bool on_top =
		w->v->between || strcmp(program, "dd") == 0 || strcmp(program, "dmsetup") == 0;

	if (only_looks(program) || w->lock < 0)
		return 0;
	if (!on_top || w->thaws)
		return w->lock;
	return w->io_lock < 0 ? 0 : w->io_lock;
}

/* With a module 8.4, drbdsetup of drbd-utils 9 only runs drbdsetup-84, which doubles the time. */
static const char *find_program(const char *name)
{
	static const char old[] = "drbdsetup-84";
	char path[PATH_MAX];

	return strcmp(name, "drbdsetup") == 0 && drbd_is_84() && proc_find(old, path) ? old : name;
}

static bool has_secret(const char *const argv[])
{
	size_t i = 1;

	while (argv[i] && strncmp(argv[i], DRBD_SECRET, strlen(DRBD_SECRET)) != 0)
		i++;
	return argv[i];
}

int work_run(struct work *w, uint64_t limit_us, const char *const argv[])
{
	const char *words[ARGUMENTS + 3] = {find_program(argv[0])};
	size_t n = 1;
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)words,
					     /* every user can read the arguments of programs */
					     .here = has_secret(argv) ? netlink_run : NULL,
					     .name = "drbd",
					     .input = lock_for(w, argv[0]),
					     .limit_us = limit_us};
	/* LVM warns of much, also of our filter if it has a devices file: that is no answer */
	struct proc_output output = {
		.errors_lost = only_looks(argv[0]), .data = w->said, .size = sizeof w->said - 1};
	int r;

	for (; n < ARGUMENTS && argv[n]; n++)
		words[n] = argv[n];
	if (is_lvm(argv[0])) {
		words[n++] = "--config";
		words[n++] = lvm_config();
	}
	words[n] = NULL;
	r = proc_run(&program, &output);
	w->said[output.n] = '\0';
	w->hung = r == -ETIME;
	return r;
}

/* "7207: State change failed: (-2) Need access to UpToDate data" and the like: what follows the
 * number, or the first line. */
static const char *reason_in(char *said)
{
	char *line = said + strspn(said, " \t\n"), *number;

	line[strcspn(line, "\n")] = '\0';
	number = strstr(line, ") ");
	return number ? number + 2 : line;
}

/* LVM waits for its locks; metadata of DRBD are 32 MiB for each TiB, and written at once. */
static bool takes_long(const char *program)
{
	return is_lvm(program) || strcmp(program, "drbdmeta") == 0;
}

bool work_do(struct work *w, const char *what, const char *const argv[])
{
	int r = work_run(w, takes_long(argv[0]) ? WORK_LONG_US : WORK_US, argv);

	if (r == 0)
		return true;
	if (r == -ENOENT)
		return work_fail(w, "%s is not installed", argv[0]);
	if (r == -ETIME)
		return work_fail(w, "%s: %s hangs", what, argv[0]);
	if (only_looks(argv[0]))
		return work_fail(w, "%s: %s fails", what, argv[0]);
	return work_fail(w, "%s: %.60s", what, reason_in(w->said));
}
