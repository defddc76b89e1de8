/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/resource/postgres/stall.h"

#include "agent/resource/postgres/files.h"
#include "agent/resource/postgres/prober.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

#define INTERVAL_MS	      500
#define ROUNDS_PER_CONNECTION 4
#define DISKS_MAX	      16
#define TIMEOUT_MIN_US	      (3 * USEC_PER_SEC)
/* Freezing a file system first flushes it, so device activity in this period is ignored. */
#define SETTLE_US USEC_PER_SEC
/* A longer gap between two checks means that the supervisor itself was not running. */
#define STEP_MAX_US (250 * USEC_PER_MSEC)

enum probe_kind { PROBE_NONE, PROBE_WRITE, PROBE_CONNECT };

struct stall_probe {
	const struct pg_instance *instance;
	atomic_uint sequence, kind, major, minor;
};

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
	int fd;
	bool used; /* the file was written in the current round of probes */
} files[DISKS_MAX];

static struct probe_file *find_probe_file(dev_t device)
{
	for (size_t i = 0; i < DISKS_MAX; i++)
		if (files[i].device == device)
			return &files[i];
	return NULL;
}

/*
 * Probes whether the directory's file system completes a write. An I/O error does not count as a
 * stall, because PostgreSQL exits by itself if it cannot write its WAL.
 */
static void probe_directory(const char *directory)
{
	char *path = PG_PATH("%s/pgsql_tmp.holdfast", directory);
	struct probe_file *file;
	struct stat st;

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
		(void)unlink(path);
	}
	if (!file->used)
		file->used = pwrite(file->fd, "", 1, 0) == 1;
}

static void probe_disks(const char *data)
{
	_cleanup_glob_ glob_t tablespaces = {0};

	probe_directory(data);
	probe_directory(PG_PATH("%s/pg_wal", data));
	pg_files_list(&tablespaces, data, "/pg_tblspc/*");
	for (size_t i = 0; i < tablespaces.gl_pathc; i++)
		probe_directory(tablespaces.gl_pathv[i]);
	for (struct probe_file *file = files; file < files + DISKS_MAX; file++) {
		if (file->device && !file->used) {
			(void)close(file->fd);
			file->device = 0;
		}
		file->used = false;
	}
}

/*
 * A rejection, such as "too many clients", counts as a response. A new backend can block on a disk
 * that has just stalled, so the disks are probed once more if the response is late.
 */
static void probe_connection(void)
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
	PQfinish(conn);
}

_Noreturn static int run_probes(int, char **)
{
	for (unsigned int round = 1;; round++) {
		begin_probe(PROBE_NONE);
		(void)poll(NULL, 0, INTERVAL_MS);
		probe_disks(current->instance->data.path);
		if (round % ROUNDS_PER_CONNECTION == 0)
			probe_connection();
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

/* Returns whether a child process has been stopped by a signal. */
static bool is_child_stopped(pid_t pid)
{
	siginfo_t info = {0};

	return pid > 0 && waitid(P_PID, (id_t)pid, &info, WSTOPPED | WNOHANG | WNOWAIT) == 0 &&
	       info.si_pid == pid;
}

const char *pg_stall_check(struct pg_stall *stall, pid_t postmaster, uint64_t lsn,
			   uint64_t timeout_us)
{
	static const unsigned int factors[] = {
		[DEVICE_IDLE] = 1, [DEVICE_WAITING] = 3, [DEVICE_WORKING] = 10};
	unsigned int kind = stall->probe->kind, sequence = stall->probe->sequence;
	uint64_t step_us = ha_time_since(clock_boottime(), stall->checked_at);
	bool progress = sequence != stall->sequence || (kind == PROBE_WRITE && lsn != stall->lsn);
	enum device_activity activity;

	stall->checked_at = clock_boottime();
	stall->sequence = sequence;
	stall->lsn = lsn;
	if (stall->process.pid > 0)
		proc_watch_process_events(&stall->process);
	if (stall->process.pid <= 0 || kind == PROBE_NONE || progress) {
		stall->waited_us = 0;
		return NULL;
	}
	stall->waited_us += step_us < STEP_MAX_US ? step_us : STEP_MAX_US;
	activity = sample_device(stall);
	if (stall->waited_us < SETTLE_US)
		stall->activity = kind == PROBE_CONNECT ? DEVICE_WAITING : DEVICE_IDLE;
	else if (activity > stall->activity)
		stall->activity = activity;
	/* A busy disk does not explain why a stopped postmaster accepts no connection. */
	activity = kind == PROBE_CONNECT && is_child_stopped(postmaster) ? DEVICE_IDLE
									 : stall->activity;
	if (stall->waited_us <
	    factors[activity] * (timeout_us > TIMEOUT_MIN_US ? timeout_us : TIMEOUT_MIN_US))
		return NULL;
	return kind == PROBE_WRITE ? "writes to the PostgreSQL disk are hanging"
				   : "PostgreSQL is not responding to new connections";
}
