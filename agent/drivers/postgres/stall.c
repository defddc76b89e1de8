/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/stall.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#define INTERVAL_MS	      500
#define SUSPENDED_POLL_MS     50
#define ROUNDS_PER_CONNECTION 4
#define DISKS_MAX	      16
#define TIMEOUT_MIN_US	      (3 * USEC_PER_SEC)
/* Freezing a file system first flushes it, so device activity in this period is ignored. */
#define SETTLE_US USEC_PER_SEC
/* A longer gap between two checks means that the supervisor itself was not running. */
#define STEP_MAX_US (250 * USEC_PER_MSEC)

/* The warning about a nearly full disk ends at a lower level, so that it does not flap. */
#define WARN_PERCENT	 90
#define WARN_END_PERCENT 88
/* A replica lacks space if it is beyond both of these limits. */
#define LOW_PERCENT 95
#define LOW_BYTES   (1U << 30)
/* File systems refuse to extend files before their free space reaches zero. */
#define FULL_BYTES (1U << 20)

enum probe_kind { PROBE_NONE, PROBE_WRITE, PROBE_CONNECT, PROBE_PROCESS };
enum disk_space { SPACE_UNKNOWN, SPACE_ENOUGH, SPACE_LOW, SPACE_NONE };

struct stall_probe {
	const struct pg_instance *instance;
	atomic_uint sequence, kind, major, minor;
	atomic_uint space; /* enum disk_space of the worst disk */
	bool warned;	   /* PG_WARNING_SPACE is set; used only by the child */
};

static bool is_suspended(pid_t pid)
{
	char line[128] = "";
	const char *name_end;

	(void)file_read_line(PG_PATH("/proc/%d/stat", (int)pid), line, sizeof line);
	name_end = strrchr(line, ')');
	return name_end && strncmp(name_end, ") T", 3) == 0;
}

/* ---- the child process ---- */

static struct stall_probe *current;

static void begin_probe(enum probe_kind kind)
{
	current->sequence++;
	current->kind = kind;
}

/* One unnamed file on each file system of the database. */
static struct probe_file {
	dev_t device;
	int fd;	   /* -errno if the file could not be created */
	bool used; /* the file was written in the current round of probes */
} files[DISKS_MAX];

static struct probe_file *find_probe_file(dev_t device)
{
	for (size_t i = 0; i < DISKS_MAX; i++)
		if (files[i].device == device)
			return &files[i];
	return NULL;
}

/* The worst results in one round of probes. */
struct disk_usage {
	enum disk_space space;
	uint64_t percent;
	const char *name; /* what is on the disk with that percentage */
};

/* Counts as df does: the blocks that are reserved for root are neither used nor free. */
static void add_disk_usage(struct disk_usage *worst, int fd, const char *name)
{
	uint64_t used, percent, free_bytes;
	struct statvfs fs;

	if (fstatvfs(fd, &fs) < 0 || fs.f_blocks <= fs.f_bfree)
		return;
	used = fs.f_blocks - fs.f_bfree;
	percent = 100 * used / (used + fs.f_bavail);
	free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	if (free_bytes < FULL_BYTES || (fs.f_files && !fs.f_favail))
		worst->space = SPACE_NONE;
	else if (worst->space == SPACE_ENOUGH && percent >= LOW_PERCENT && free_bytes < LOW_BYTES)
		worst->space = SPACE_LOW;
	if (percent > worst->percent) {
		worst->percent = percent;
		worst->name = name;
	}
}

/*
 * Probes whether the directory's file system completes a write. The write reuses one block, because
 * allocating a new one would also wait for the file system's journal.
 */
static void probe_directory(const char *directory, const char *name, struct disk_usage *worst)
{
	char *path = PG_PATH("%s/pgsql_tmp.holdfast", directory);
	struct probe_file *file;
	struct stat st;
	int r;

	begin_probe(PROBE_WRITE);
	if (stat(directory, &st) < 0)
		return;
	current->major = major(st.st_dev);
	current->minor = minor(st.st_dev);
	file = find_probe_file(st.st_dev);
	if (!file) {
		file = find_probe_file(0);
		if (!file)
			return;
		file->device = st.st_dev;
		file->fd = open(path, O_WRONLY | O_CREAT | O_DSYNC | O_CLOEXEC, 0600);
		file->fd = file->fd < 0 ? -errno : file->fd;
		(void)unlink(path);
	}
	if (file->used)
		return;
	r = file->fd < 0 ? file->fd : pwrite(file->fd, "", 1, 0) < 0 ? -errno : 0;
	file->used = r == 0;
	if (r == -ENOSPC || r == -EDQUOT || r == -EROFS || r == -EIO)
		worst->space = SPACE_NONE;
	add_disk_usage(worst, file->fd, name);
}

static void publish_disk_usage(const struct disk_usage *worst)
{
	current->space = worst->space;
	if (worst->percent >= WARN_PERCENT && !current->warned)
		pg_warning_set(PG_WARNING_SPACE, "the disk of %s is more than %d %% full",
			       worst->name, WARN_PERCENT);
	current->warned = worst->percent >= (current->warned ? WARN_END_PERCENT : WARN_PERCENT);
	if (!current->warned)
		pg_warning_clear(PG_WARNING_SPACE);
}

static void probe_disks(const char *data)
{
	_cleanup_glob_ glob_t tablespaces = {0};
	struct disk_usage worst = {.space = SPACE_ENOUGH};

	probe_directory(data, "the data directory", &worst);
	probe_directory(PG_PATH("%s/pg_wal", data), "pg_wal", &worst);
	pg_files_list(&tablespaces, data, "/pg_tblspc/*");
	for (size_t i = 0; i < tablespaces.gl_pathc; i++)
		probe_directory(tablespaces.gl_pathv[i], tablespaces.gl_pathv[i] + strlen(data) + 1,
				&worst);
	publish_disk_usage(&worst);
	for (struct probe_file *file = files; file < files + DISKS_MAX; file++) {
		if (file->device && !file->used) {
			if (file->fd >= 0)
				(void)close(file->fd);
			file->device = 0;
		}
		file->used = false;
	}
}

/*
 * Returns a new connection, which may have failed. A rejection, such as "too many clients", counts
 * as a response. A new backend can block on a disk that has just stalled, so the disks are probed
 * once more if the response is late.
 */
static PGconn *probe_connection(void)
{
	PostgresPollingStatusType status = PGRES_POLLING_WRITING;
	int timeout_ms = INTERVAL_MS;
	PGconn *conn;

	begin_probe(PROBE_CONNECT);
	conn = prober_connect(current->instance, PQconnectStartParams);
	while (PQsocket(conn) >= 0 && status != PGRES_POLLING_OK &&
	       status != PGRES_POLLING_FAILED) {
		struct pollfd fd = {.fd = PQsocket(conn),
				    .events = status == PGRES_POLLING_WRITING ? POLLOUT : POLLIN};
		int r = poll(&fd, 1, timeout_ms);

		if (r > 0) {
			status = PQconnectPoll(conn);
		} else if (r == 0) {
			probe_disks(current->instance->data.path);
			begin_probe(PROBE_CONNECT);
			timeout_ms = -1;
		}
	}
	return conn;
}

/*
 * Connects and runs a query, as a client would. Then waits for any suspended process that a
 * failover needs, because such a process does not affect clients until then.
 */
static void probe_server(void)
{
	PGconn *conn = probe_connection();
	_cleanup_rows_ PGresult *rows =
		pg_query_rows(conn,
			      "SELECT pid FROM pg_stat_get_activity(NULL) "
			      "WHERE backend_type IN ('startup', 'walreceiver', 'checkpointer')",
			      NULL);

	PQfinish(conn);
	for (int i = 0; i < PQntuples(rows); i++) {
		begin_probe(PROBE_PROCESS);
		while (is_suspended((pid_t)strtol(PQgetvalue(rows, i, 0), NULL, 10)))
			(void)poll(NULL, 0, SUSPENDED_POLL_MS);
	}
}

_Noreturn static int run_probes(int, char **)
{
	for (unsigned int round = 1;; round++) {
		begin_probe(PROBE_NONE);
		(void)poll(NULL, 0, INTERVAL_MS);
		probe_disks(current->instance->data.path);
		if (round % ROUNDS_PER_CONNECTION == 0)
			probe_server();
	}
}

/* ---- the supervisor ---- */

int pg_stall_init(struct pg_stall *stall)
{
	*stall = (struct pg_stall){.probe = mmap(NULL, sizeof *stall->probe, PROT_READ | PROT_WRITE,
						 MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
	return stall->probe == MAP_FAILED ? -errno : 0;
}

void pg_stall_start(struct pg_stall *stall, const struct pg_instance *instance)
{
	char *argv[] = {(char *)POSTGRES_PROGRAM, NULL};

	if (stall->process.pid > 0)
		return;
	current = stall->probe;
	current->instance = instance;
	current->space = SPACE_UNKNOWN;
	begin_probe(PROBE_NONE);
	proc_watch_start(&stall->process,
			 &(struct proc_program){.name = "pg-probe",
						.argv = argv,
						.entry = run_probes,
						.dies_with_parent = true},
			 NULL);
}

void pg_stall_stop(struct pg_stall *stall)
{
	if (stall->process.pid <= 0)
		return;
	proc_watch_kill(&stall->process);
	proc_watch_wait(&stall->process);
}

/* Reads the kernel's counters of completed writes and of requests in flight. */
static enum device_activity sample_device(struct pg_stall *stall)
{
	uint64_t before = stall->writes, in_flight;
	char line[512] = "";

	(void)file_read_line(
		PG_PATH("/sys/dev/block/%u:%u/stat", stall->probe->major, stall->probe->minor),
		line, sizeof line);
	/* NOLINTNEXTLINE(cert-err34-c): the kernel has written the numbers */
	if (sscanf(line, "%*s %*s %*s %*s %" SCNu64 " %*s %*s %*s %" SCNu64, &stall->writes,
		   &in_flight) != 2 ||
	    stall->writes != before)
		return DEVICE_WORKING;
	return in_flight ? DEVICE_WAITING : DEVICE_IDLE;
}

/* Returns why the current probe has taken too long, or STALL_NONE. */
static enum pg_stall_kind check_current_probe(struct pg_stall *stall, pid_t postmaster,
					      const struct pg_probe *last, uint64_t step_us,
					      uint64_t limit_us)
{
	static const unsigned int factors[] = {
		[DEVICE_IDLE] = 1, [DEVICE_WAITING] = 3, [DEVICE_WORKING] = 10};
	unsigned int kind = stall->probe->kind, sequence = stall->probe->sequence;
	bool progress = sequence != stall->sequence ||
			(kind == PROBE_WRITE && last->local_lsn != stall->lsn);
	enum device_activity activity;

	stall->sequence = sequence;
	stall->lsn = last->local_lsn;
	if (stall->process.pid <= 0 || kind == PROBE_NONE || progress) {
		stall->waited_us = 0;
		return STALL_NONE;
	}
	stall->waited_us += step_us;
	activity = sample_device(stall);
	if (stall->waited_us < SETTLE_US)
		stall->activity = kind == PROBE_CONNECT ? DEVICE_WAITING : DEVICE_IDLE;
	else if (activity > stall->activity)
		stall->activity = activity;
	/* A busy disk does not explain a suspended process. */
	if (kind == PROBE_PROCESS || (kind == PROBE_CONNECT && is_suspended(postmaster)))
		return stall->waited_us >= limit_us ? STALL_SUSPENDED : STALL_NONE;
	if (stall->waited_us < factors[stall->activity] * limit_us)
		return STALL_NONE;
	if (kind == PROBE_WRITE)
		return STALL_DISK_HANGS;
	/* A starting postmaster answers only when it has removed all old temporary files. */
	return last->sent_at.us ? STALL_CONNECTIONS : STALL_NONE;
}

enum pg_stall_kind pg_stall_check(struct pg_stall *stall, pid_t postmaster,
				  const struct pg_probe *last,
				  const struct postgres_directive *directive)
{
	uint64_t limit_us = MAX(postgres_standby_timeout_us(directive),
				ha_time_scale(TIMEOUT_MIN_US, directive->ratio));
	uint64_t step_us = ha_time_since(clock_boottime(), stall->checked_at);
	enum pg_stall_kind kind;
	unsigned int space;

	step_us = step_us < STEP_MAX_US ? step_us : STEP_MAX_US;
	stall->checked_at = clock_boottime();
	if (stall->process.pid > 0)
		proc_watch_process_events(&stall->process);
	space = stall->process.pid > 0 ? stall->probe->space : SPACE_UNKNOWN;
	stall->has_space = space == SPACE_ENOUGH;
	stall->full_us = space == SPACE_NONE ? stall->full_us + step_us : 0;
	kind = check_current_probe(stall, postmaster, last, step_us, limit_us);
	if (!kind && stall->full_us >= limit_us)
		kind = STALL_DISK_FULL;
	pg_warning_set(PG_WARNING_STALL, "%s", pg_stall_describe(kind));
	return kind;
}

const char *pg_stall_describe(enum pg_stall_kind kind)
{
	static const char *const texts[] = {
		[STALL_NONE] = "",
		[STALL_DISK_HANGS] = "writes to the PostgreSQL disk are hanging",
		[STALL_DISK_FULL] = "PostgreSQL cannot write: a disk is full or has failed",
		[STALL_CONNECTIONS] = "PostgreSQL is not responding to new connections",
		[STALL_SUSPENDED] = "a PostgreSQL process is suspended",
	};

	return texts[kind];
}
