/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The main loop of `holdfast-disk paths`. It reads only sysfs and the device mapper, so it keeps
 * reporting while disks hang. Threads probe the paths (path_probe.c), and child processes run the
 * tools that can block on a disk (takeover.c).
 */
#include "disk/scsi/paths.h"
#include "disk/scsi/backing.h"
#include "disk/scsi/exposure.h"
#include "disk/scsi/sysfs.h"

#include "include/ipc/disk.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define REPORT_MS  1000
#define INSPECT_US (30 * USEC_PER_SEC)
/* interval at which the takeover prerequisites are checked again while any prerequisite is unmet */
#define INSPECT_SOON_US	 (5 * USEC_PER_SEC)
#define INSPECT_LIMIT_US (120 * USEC_PER_SEC)
/* How long multipathd may be absent, as during a restart, before it is reported as stopped. */
#define RESTART_US (3 * USEC_PER_SEC)
#define LABEL_SIZE 40

struct target {
	uint64_t number;
	const char *device;
	bool lvm, reservation;
	/* the disks below the device, as of the last time that it existed */
	struct disk_list below;
	bool watched;	  /* a disk in `below` is or was a SCSI disk or a multipath map */
	ha_time answered; /* when every disk in `below` last had a working path */

	struct takeover_needs takeover; /* result of the last check of takeover prerequisites */
	/* result of the running check, in memory shared with its child process */
	struct takeover_needs *result;
	pid_t inspector; /* the child process that checks the takeover prerequisites; 0: none */
	/* when the last takeover check began; HA_TIME_ZERO if a new check is due */
	ha_time inspected;
	bool has_problem;
};

/* The combined path state of a set of disks. */
struct summary {
	/*
	 * `n` is the number of watched disks. `lost` counts the disks without a working path, and
	 * `silent` counts the disks on which no working path has answered recently.
	 */
	unsigned int n, lost, silent;
	bool multipath;
	/* each disk without a working path has an unused path that answers probes */
	bool answering;
	ha_time answered; /* when the disk named in `label` last answered */
	/* name of the first disk without a working path, or else of the first silent one */
	char label[LABEL_SIZE];
};

struct report {
	FILE *out;
	ha_time now;
	bool multipathd_stopped;
	uint32_t listed[DISK_PATHS_DISKS_MAX];
	size_t n_listed;
};

/* ---- disks ---- */

static void report_disk_once(struct report *report, const char *disk, const char *label,
			     const struct path_count *count)
{
	/* report at least one path, because a map can outlive all of its paths */
	unsigned int total = count->total ?: 1;
	char wwid[SYSFS_TEXT_SIZE];
	uint32_t id;

	if (!*sysfs_read_text(disk, "dm/uuid", wwid) &&
	    !*sysfs_read_text(disk, "device/wwid", wwid))
		(void)snprintf(wwid, sizeof wwid, "%s", disk);
	id = crc32c(0, wwid, strlen(wwid));
	for (size_t i = 0; i < report->n_listed; i++)
		if (report->listed[i] == id)
			return;
	if (report->n_listed == DISK_PATHS_DISKS_MAX)
		return;
	report->listed[report->n_listed++] = id;
	(void)fprintf(report->out, "disk %" PRIu32 " %u %u %s\n", id, count->working, total, label);
}

static void summarize_disk_paths(struct report *report, const struct disk_list *disks,
				 struct summary *ret)
{
	*ret = (struct summary){.answering = true};
	for (size_t i = 0; i < disks->n; i++) {
		struct path_count count;
		char label[LABEL_SIZE], text[SYSFS_TEXT_SIZE];

		if (!paths_probe_and_count(disks->name[i], report->now, &count))
			continue;
		(void)snprintf(label, sizeof label, "%.39s",
			       sysfs_display_name(disks->name[i], text));
		report_disk_once(report, disks->name[i], label, &count);
		if (!ret->lost && (!count.working || (!count.prompt && !ret->silent))) {
			memcpy(ret->label, label, sizeof label);
			ret->answered = count.answered;
		}
		ret->n++;
		ret->lost += !count.working;
		ret->silent += !count.prompt;
		ret->answering &= count.working || count.answering;
		ret->multipath |= disk_is_multipath(disks->name[i]);
	}
}

/* ---- checks of takeover prerequisites ---- */

static void collect_takeover_check(struct target *t)
{
	int status;

	if (!t->inspector || waitpid(t->inspector, &status, WNOHANG) != t->inspector)
		return;
	t->inspector = 0;
	if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
		return;
	/*
	 * Keep the previous list of disks. LVM does not find a volume group on disks without paths,
	 * but those disks must still be watched.
	 */
	if (*t->result->lvm_problem && t->result->group.n < t->takeover.group.n)
		t->result->group = t->takeover.group;
	t->takeover = *t->result;
}

/*
 * Starts a child process that checks the prerequisites of a takeover. Returns false, and does
 * nothing, if no check is due. A hung check is left running: its LVM command cannot be killed, so
 * replacing it would only pile up hung processes.
 */
static bool start_takeover_check(struct target *t, ha_time now, int fd)
{
	uint64_t interval_us = t->has_problem ? INSPECT_SOON_US : INSPECT_US;
	pid_t pid;

	if (t->inspector || !(t->lvm || (t->reservation && t->watched)) ||
	    (t->inspected.us && ha_time_since(now, t->inspected) < interval_us))
		return false;
	t->inspected = now;
	pid = fork();
	if (pid == 0) {
		/* close the socket here, so that the daemon sees EOF if the parent exits */
		(void)dup2(STDERR_FILENO, fd);
		/* close the path devices that probe threads have open */
		(void)close_range(STDERR_FILENO + 1, UINT_MAX, 0);
		takeover_check_prerequisites(t->device, t->lvm, t->reservation, t->result);
		_exit(0);
	}
	t->inspector = pid > 0 ? pid : 0;
	return true;
}

/*
 * Returns a hash of the names of all block devices, which changes when a disk or a multipath map
 * appears or disappears.
 */
static uint32_t hash_disk_names(void)
{
	DIR *all = opendir(SYSFS_BLOCK);
	const struct dirent *entry;
	uint32_t sum = 0;

	while (all && (entry = readdir(all)))
		if (strncmp(entry->d_name, "loop", 4) != 0)
			sum += crc32c(0, entry->d_name, strlen(entry->d_name));
	if (all)
		(void)closedir(all);
	return sum;
}

/* ---- watched devices ---- */

/*
 * Updates the list of disks below the device, and returns whether the device exists. If it does
 * not, the last known disks are kept, because udev removes the links to a disk whose paths have
 * failed. The exception is a logical volume, which has no device while it is inactive.
 */
static bool update_backing_disks(struct target *t)
{
	struct disk_list below = {0};
	char errmsg[DISK_ERRMSG_SIZE];
	bool found = disk_list_add_backing(&below, t->device, errmsg) >= 0;

	if (found || t->lvm) {
		t->below = below;
		t->watched = false;
	}
	return found;
}

static void report_lost_disk(struct report *report, const struct target *t, const struct summary *s)
{
	/*
	 * Find when the outage began. A reply on a path that multipath is not using does not end
	 * the outage.
	 */
	ha_time since = s->answered.us ? ha_time_min(s->answered, t->answered) : t->answered;

	(void)fprintf(report->out, "%s %" PRIu64 " %" PRIu64 " disk %s has no working path\n",
		      s->lost && s->answering ? "recovering" : "lost", t->number,
		      ha_time_since(report->now, since) / (uint64_t)USEC_PER_MSEC, s->label);
}

/*
 * Reports a problem that would prevent or endanger a takeover of the device by this node. Returns
 * whether a problem was found.
 */
static bool report_takeover_problem(struct report *report, const struct target *t, bool exists,
				    bool multipath)
{
	const char *kind = t->reservation ? "blocked" : "warning", *text = "";

	if (multipath && report->multipathd_stopped) {
		text = "multipathd is not running. Run: systemctl start multipathd";
	} else if (*t->takeover.problem) {
		text = t->takeover.problem;
	} else if (*t->takeover.lvm_problem && (t->reservation || !exists)) {
		/* only a warning, because a start rescans for missing disks (rule E32) */
		kind = "warning";
		text = t->takeover.lvm_problem;
	} else if (t->inspector && ha_time_since(report->now, t->inspected) >= INSPECT_LIMIT_US) {
		kind = "warning";
		text = "an LVM command is hung. Check the disk paths with: multipath -ll";
	}
	if (*text)
		(void)fprintf(report->out, "%s %" PRIu64 " %s\n", kind, t->number, text);
	return *text;
}

/*
 * Reports lost paths and takeover problems of one device. Returns whether every disk directly below
 * the device has a working path.
 */
static bool report_device_path_state(struct report *report, struct target *t)
{
	bool exists = update_backing_disks(t);
	struct summary below, group;
	const struct summary *lost = NULL;

	summarize_disk_paths(report, &t->below, &below);
	summarize_disk_paths(report, &t->takeover.group, &group);
	if (t->watched && !below.n) { /* the kernel has removed the disk */
		(void)snprintf(below.label, sizeof below.label, "%s", t->below.name[0]);
		lost = &below;
	} else if (below.lost) {
		lost = &below;
	} else if (!exists && group.n && group.lost == group.n) {
		lost = &group;
	}
	t->watched |= below.n > 0;
	if (lost)
		report_lost_disk(report, t, lost);
	else
		t->answered = report->now;
	/* A start reserves every disk of the volume group, even one that is unused. */
	if (below.silent || (group.silent && (t->reservation || group.silent == group.n)))
		(void)fprintf(report->out, "silent %" PRIu64 " no path to disk %s answers\n",
			      t->number, below.silent ? below.label : group.label);
	t->has_problem =
		report_takeover_problem(report, t, exists, below.multipath || group.multipath) ||
		group.lost;
	return !below.lost;
}

static bool parse_target(char *text, struct target *ret)
{
	const char *number = strsep(&text, ":"), *flags = strsep(&text, ":");

	if (!text || parse_u64(number, 0, UINT16_MAX, &ret->number) < 0)
		return false;
	ret->device = text;
	ret->lvm = strchr(flags, 'l');
	ret->reservation = strchr(flags, 'r');
	ret->answered = clock_boottime();
	return true;
}

/* ---- the loop ---- */

struct path_watch {
	struct target *targets;
	size_t n;
	size_t next; /* round robin: index of the device whose takeover check has priority */
	uint32_t disk_names;	 /* the last result of hash_disk_names() */
	ha_time multipathd_seen; /* when multipathd was last seen running */
	int fd;
};

static void check_all_watched_devices(struct path_watch *w, struct report *report)
{
	uint32_t disk_names = hash_disk_names();
	size_t first = w->next;
	bool started = false;

	if (multipathd_is_running())
		w->multipathd_seen = report->now;
	report->multipathd_stopped = ha_time_since(report->now, w->multipathd_seen) >= RESTART_US;
	for (size_t k = 0; k < w->n; k++) {
		struct target *t = &w->targets[(first + k) % w->n];

		collect_takeover_check(t);
		if (disk_names != w->disk_names && !t->inspector)
			t->inspected = HA_TIME_ZERO;
		/*
		 * Do not check a device with a lost disk: LVM would hang on it while holding a lock
		 * that the stop of the resource needs.
		 */
		if (report_device_path_state(report, t) && !started &&
		    start_takeover_check(t, report->now, w->fd)) {
			started = true;
			w->next = first + k + 1;
		}
	}
	w->disk_names = disk_names;
	paths_prune_unseen(report->now);
}

static int run_report_loop(struct path_watch *w)
{
	static char text[DISK_PATHS_REPORT_SIZE];
	struct pollfd daemon = {.fd = w->fd, .events = POLLIN};
	const bool pausable = exposure_detect_pausable();

	do {
		struct report report = {.out = fmemopen(text, sizeof text, "w"),
					.now = clock_boottime()};

		if (!report.out)
			return DISK_FAILED;
		(void)fputc('\n', report.out); /* an empty message would look like EOF */
		if (pausable)
			(void)fputs("machine pausable\n", report.out);
		check_all_watched_devices(w, &report);
		(void)fclose(report.out);
		if (send(w->fd, text, strnlen(text, sizeof text), MSG_DONTWAIT | MSG_NOSIGNAL) <
			    0 &&
		    errno != EAGAIN)
			break;
	} while (poll(&daemon, 1, REPORT_MS) <= 0);
	return 0;
}

int paths_run_monitor(char **targets, int fd)
{
	struct path_watch w = {.fd = fd, .multipathd_seen = clock_boottime()};
	_cleanup_free_ struct target *all = NULL;
	struct takeover_needs *results;

	while (targets[w.n])
		w.n++;
	w.targets = all = calloc(w.n + 1, sizeof *all);
	results = mmap(NULL, (w.n + 1) * sizeof *results, PROT_READ | PROT_WRITE,
		       MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (!all || results == MAP_FAILED)
		return DISK_FAILED;
	for (size_t i = 0; i < w.n; i++) {
		all[i].result = &results[i];
		if (!parse_target(targets[i], &all[i]))
			return -1;
	}
	return run_report_loop(&w);
}
