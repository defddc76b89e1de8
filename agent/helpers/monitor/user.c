/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The userspace monitor checks that the node can still run programs. A child process forks,
 * allocates memory, and writes and reads a file. The monitor feeds a watchdog only after these
 * tests have passed. If they do not pass within the timeout, the watchdog resets the machine, even
 * if the monitor process itself hangs.
 */
#include "lib/util/watchdog.h"
#include "agent/helpers/monitor/worker.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#define MEMORY_BYTES (1024 * 1024)
#define MARK_SIZE    64
/*
 * Time limit and retry interval for opening a busy watchdog device. The device may still be held by
 * the monitor process of the previous configuration, which is exiting.
 */
#define BUSY_WAIT_US  (2 * USEC_PER_SEC)
#define BUSY_PAUSE_US (100 * USEC_PER_MSEC)

struct userspace_check {
	struct watchdog watchdog;
	bool open;
	sd_event_source *retry; /* timer for the next attempt to open the watchdog */
	ha_time busy_since;
};

/* ---- tests in a child; each returns NULL, or describes the failure and sets errno ---- */

static const char *test_memory_allocation(void)
{
	volatile uint8_t *memory = mmap(NULL, MEMORY_BYTES, PROT_READ | PROT_WRITE,
					MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (memory == MAP_FAILED)
		return "cannot allocate memory";
	for (size_t i = 0; i < MEMORY_BYTES; i += 4096)
		memory[i] = 1;
	(void)munmap((void *)(uintptr_t)memory, MEMORY_BYTES);
	return NULL;
}

static const char *test_fork(void)
{
	pid_t pid = fork();

	if (pid < 0)
		return "cannot create a process";
	if (pid == 0)
		_exit(0);
	return waitpid(pid, NULL, 0) < 0 ? "cannot wait for the test process" : NULL;
}

static const char *test_write_and_read_back(int fd)
{
	char mark[MARK_SIZE] = "", back[MARK_SIZE] = "";

	(void)snprintf(mark, sizeof mark, "%d", (int)getpid());
	if (write(fd, mark, sizeof mark) != sizeof mark)
		return "cannot write a test file in the run directory";
	if (pread(fd, back, sizeof back, 0) != sizeof back)
		return "cannot read a test file in the run directory";
	errno = EIO;
	return memcmp(mark, back, sizeof mark) == 0
		       ? NULL
		       : "a test file in the run directory has the wrong content";
}

static const char *test_run_directory_file(const struct monitor *m)
{
	_cleanup_close_ int directory = -1, fd = -1;
	char name[NAME_SIZE + 32];
	const char *fault;

	directory = open(m->worker->config->run_directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		return "cannot open the run directory";
	(void)snprintf(name, sizeof name, "%s.check", m->config->name);
	/* remove any file of an aborted check, or O_EXCL would fail */
	(void)unlinkat(directory, name, 0);
	fd = openat(directory, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return "cannot create a test file in the run directory";
	fault = test_write_and_read_back(fd);
	if (!fault && unlinkat(directory, name, 0) < 0)
		fault = "cannot remove a test file in the run directory";
	return fault;
}

static void run_userspace_tests(const struct monitor *m, struct job_result *ret)
{
	const char *fault = test_fork();

	if (!fault)
		fault = test_memory_allocation();
	if (!fault)
		fault = test_run_directory_file(m);
	if (fault)
		job_failed(ret, "%s: %s", fault, lowercase_strerror(errno));
}

/* ---- the watchdog ---- */

static unsigned int to_watchdog_seconds(uint64_t us)
{
	uint64_t s = us / USEC_PER_SEC + (us % USEC_PER_SEC != 0);

	/* the longest timeout that watchdog drivers accept */
	return s > 65535 ? 65535 : (unsigned int)s;
}

static struct watchdog_times get_watchdog_times(const struct monitor *m)
{
	/*
	 * The watchdog's timeout must exceed the time between two successful checks, which is one
	 * interval plus about a second.
	 */
	return (struct watchdog_times){
		.timeout_s = to_watchdog_seconds(monitor_plan_timeout_us(&m->plan)),
		.min_s = to_watchdog_seconds(m->config->interval_us) + 1,
	};
}

static int open_watchdog(struct monitor *m, char error[EVENT_TEXT_SIZE])
{
	const struct watchdog_times times = get_watchdog_times(m);
	struct userspace_check *user = m->priv;
	int r;

	if (times.timeout_s < times.min_s) {
		(void)snprintf(error, EVENT_TEXT_SIZE,
			       "a timeout of %u s is too short: the watchdog needs at least %u s",
			       times.timeout_s, times.min_s);
		return -EINVAL;
	}
	r = watchdog_open(&watchdog_io_kernel, m->config->watchdog, times, &user->watchdog, error);
	if (r < 0)
		return r;
	user->open = true;
	log_notice("monitor %s: the watchdog %s resets this node if the check hangs for %u s",
		   m->config->name, m->config->watchdog, user->watchdog.timeout_s);
	return 0;
}

static int feed_watchdog(struct monitor *m)
{
	struct userspace_check *user = m->priv;
	int r = watchdog_set_timeout(&user->watchdog, get_watchdog_times(m).timeout_s);

	if (r < 0)
		log_warning("monitor %s: cannot change the timeout of the watchdog: %s",
			    m->config->name, strerror(-r));
	return watchdog_feed(&user->watchdog);
}

/* ---- the check ---- */

static void on_userspace_tests_passed(struct monitor *m, const struct job_result *)
{
	const struct userspace_check *user = m->priv;
	int r = user->open ? feed_watchdog(m) : 0;

	if (r < 0)
		check_fail(m, "cannot reset the timer of %.50s: %s", m->config->watchdog,
			   lowercase_strerror(-r));
	else
		check_succeed(m);
}

static const struct check_job user_job = {.run = run_userspace_tests,
					  .done = on_userspace_tests_passed,
					  .timeout_text = "the user space check timed out"};

static void open_watchdog_and_check(struct monitor *m);

static int on_watchdog_retry(sd_event_source *, uint64_t, void *userdata)
{
	struct monitor *m = userdata;

	if (check_is_running(m))
		open_watchdog_and_check(m);
	return 0;
}

/*
 * Schedules another attempt to open the busy watchdog device. Returns false if no further attempt
 * is made.
 */
static bool schedule_watchdog_retry(struct monitor *m)
{
	struct userspace_check *user = m->priv;

	if (!ha_time_before(clock_boottime(), ha_time_add(user->busy_since, BUSY_WAIT_US)))
		return false;
	user->retry = sd_event_source_disable_unref(user->retry);
	return sd_event_add_time_relative(m->worker->event, &user->retry, CLOCK_BOOTTIME,
					  BUSY_PAUSE_US, USEC_PER_MSEC, on_watchdog_retry, m) >= 0;
}

static void open_watchdog_and_check(struct monitor *m)
{
	const struct userspace_check *user = m->priv;
	char error[EVENT_TEXT_SIZE] = "";
	int r = 0;

	if (m->config->watchdog && !user->open)
		r = open_watchdog(m, error);
	if (r == -EBUSY && schedule_watchdog_retry(m))
		check_set_timeout_text(m, "%.60s is busy", m->config->watchdog);
	else if (r < 0)
		check_fail(m, "%s", error);
	else
		child_pool_start_job(m, &user_job);
}

static void begin_userspace_check(struct monitor *m)
{
	struct userspace_check *user = m->priv;

	user->busy_since = clock_boottime();
	open_watchdog_and_check(m);
}

static void cancel_watchdog_retry(struct monitor *m)
{
	struct userspace_check *user = m->priv;

	user->retry = sd_event_source_disable_unref(user->retry);
}

static void stop_userspace_monitor(struct monitor *m)
{
	struct userspace_check *user = m->priv;

	if (user->open) {
		watchdog_close(&user->watchdog);
		log_notice("monitor %s: disarmed the watchdog %s", m->config->name,
			   m->config->watchdog);
	}
	*user = (struct userspace_check){0};
}

/*
 * The driver of the userspace monitor. Its check also runs while an administrator injects a
 * failure, so that the watchdog is still fed: an injected failure is meant to test the recovery,
 * not the watchdog.
 */
const struct monitor_driver monitor_driver_userspace = {.priv_size = sizeof(struct userspace_check),
							.begin = begin_userspace_check,
							.end = cancel_watchdog_retry,
							.stop = stop_userspace_monitor,
							.runs_when_failing = true};
