/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the programs of LVM, DRBD and the device mapper for one volume: locks, limits, failures. */
#include "volume/volume.h"

#include "include/lvm.h"
#include "util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

#define TRY_NS	  20000000L
#define ARGUMENTS 30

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
