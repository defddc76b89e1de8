/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/resource/unit_jobs.h"

#include "lib/resource/systemd_internal.h"
#include "include/proc.h"
#include "lib/proc/cgroup.h"
#include "lib/util/file.h"
#include "lib/util/systemd_bus.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>

#define SAMPLE_US	 (100 * USEC_PER_MSEC)
#define BLOCKED_IDLE_US	 USEC_PER_SEC
#define HUNG_IDLE_US	 (5 * USEC_PER_SEC)
#define UPGRADE_POLL_US	 (250 * USEC_PER_MSEC)
#define QUERY_TIMEOUT_US (20 * USEC_PER_SEC)
#define DPKG_DIRECTORY	 "/var/lib/dpkg"

struct unit {
	sd_bus *bus;
	char *path;
	char *value; /* the last result of get_property() */
};

static void unit_close(const struct unit *u)
{
	(void)sd_bus_flush_close_unref(u->bus);
	free(u->path);
	free(u->value);
}

static bool unit_open(const char *name, struct unit *ret)
{
	return systemd_bus_open(&ret->bus) >= 0 &&
	       sd_bus_path_encode(UNIT_PREFIX, name, &ret->path) >= 0;
}

/* Returns a string that is valid until the next call, or "" on an error. */
static const char *get_property(struct unit *u, const char *interface, const char *name)
{
	free(TAKE_PTR(u->value));
	return sd_bus_get_property_string(u->bus, MANAGER_NAME, u->path, interface, name, NULL,
					  &u->value) < 0
		       ? ""
		       : u->value;
}

static bool property_is(struct unit *u, const char *name, const char *value)
{
	return strcmp(get_property(u, UNIT_INTERFACE, name), value) == 0;
}

/* ---- stops that make no progress (G97) ---- */

static int open_unit_cgroup(struct unit *u)
{
	const char *path = get_property(u, SERVICE_INTERFACE, "ControlGroup");

	return path[0] == '/' && path[1] ? cgroup_open_by_path(path) : -1;
}

/*
 * Waits until the unit has been idle for `limit_us` in the state that `property` and `value` name.
 * Returns false if its processes exit first. Samples are counted instead of time, so that a pause
 * of the whole machine does not count.
 */
static bool wait_until_idle(struct unit *u, int cgroup, const char *property, const char *value,
			    uint64_t limit_us)
{
	uint64_t idle_us = 0, cpu_us = cgroup_read_cpu_usage_us(cgroup);

	while (idle_us < limit_us) {
		(void)usleep(SAMPLE_US);
		enum proc_activity activity = proc_sample_activity(cgroup, 0);

		if (activity == PROC_ACTIVITY_UNKNOWN)
			return false;
		idle_us += SAMPLE_US;
		if (activity == PROC_ACTIVITY_WORKING || !property_is(u, property, value) ||
		    cgroup_read_cpu_usage_us(cgroup) - cpu_us >
			    limit_us / 1000 * CGROUP_IDLE_PER_MILLE) {
			idle_us = 0;
			cpu_us = cgroup_read_cpu_usage_us(cgroup);
		}
	}
	return true;
}

int unit_job_stop_blocked(int, char **argv)
{
	_cleanup_(unit_close) struct unit u = {0};
	_cleanup_close_ int cgroup = unit_open(argv[0], &u) ? open_unit_cgroup(&u) : -1;
	uint32_t pid = 0;

	if (!wait_until_idle(&u, cgroup, "SubState", "stop", BLOCKED_IDLE_US) ||
	    sd_bus_get_property_trivial(u.bus, MANAGER_NAME, u.path, SERVICE_INTERFACE,
					"ControlPID", NULL, 'u', &pid) < 0 ||
	    !pid || kill((pid_t)pid, SIGKILL) < 0)
		return UNIT_JOB_NOTHING;
	return UNIT_JOB_KILLED_COMMAND;
}

int unit_job_stop_hung(int, char **argv)
{
	_cleanup_(unit_close) struct unit u = {0};
	_cleanup_close_ int cgroup = unit_open(argv[0], &u) ? open_unit_cgroup(&u) : -1;
	int may_kill = false;

	/* ExecStopPost= runs after the service has exited, and may have to clean up. */
	if (!wait_until_idle(&u, cgroup, "ActiveState", "deactivating", HUNG_IDLE_US) ||
	    property_is(&u, "SubState", "stop-post") ||
	    strcmp(get_property(&u, SERVICE_INTERFACE, "KillMode"), "none") == 0 ||
	    sd_bus_get_property_trivial(u.bus, MANAGER_NAME, u.path, SERVICE_INTERFACE,
					"SendSIGKILL", NULL, 'b', &may_kill) < 0 ||
	    !may_kill)
		return UNIT_JOB_NOTHING;
	cgroup_kill(cgroup, ".");
	return UNIT_JOB_KILLED_SERVICE;
}

/* ---- package upgrades (G98) ---- */

bool unit_package_manager_runs(int fd)
{
	struct flock lock = {.l_type = F_RDLCK};

	return fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* Returns the output of dpkg-query, which is valid until the next call, or "" on an error. */
static char *query_packages(const char *option, const char *argument, const char *package)
{
	static char text[32 << 10];
	const char *argv[] = {"dpkg-query", option, argument, package, NULL};
	const struct proc_program program = {.argv = (char **)argv, .timeout_us = QUERY_TIMEOUT_US};
	struct proc_output output = {.discard_stderr = true, .data = text, .size = sizeof text - 1};

	text[proc_run_command(&program, &output) == 0 ? output.n : 0] = '\0';
	return text;
}

/*
 * Whether the package (any package if NULL) is unpacked, half installed or half configured.
 * dpkg-query reads the status file and then the journal. If dpkg merges the two in between, the
 * query reports the state before the upgrade, so that answer counts only if it is repeated.
 */
static bool is_unconfigured(const char *package)
{
	for (int i = 0; i < 2; i++)
		if (strpbrk(query_packages("-Wf", "${db:Status-Abbrev}", package), "UHF"))
			return true;
	return false;
}

/* Returns the name of the package that has installed the unit file or init script, or NULL. */
static char *find_package(struct unit *u)
{
	const char *file = strrchr(get_property(u, UNIT_INTERFACE, "FragmentPath"), '/');
	char pattern[PATH_MAX];

	/* With a merged /usr, dpkg and systemd may know the file by different paths. */
	(void)snprintf(pattern, sizeof pattern, "*/systemd/system%s", file ?: "/");
	file = get_property(u, UNIT_INTERFACE, "SourcePath");
	if (strstr(file, "/init.d/"))
		(void)snprintf(pattern, sizeof pattern, "%s", file);
	const char *found = query_packages("-S", pattern, NULL);
	return *found ? strndup(found, strcspn(found, ":, ")) : NULL;
}

/*
 * The answers of dpkg-query, which are kept until dpkg changes its database. Repeating the queries
 * in each round would slow the upgrade down, and the service is stopped meanwhile.
 */
struct packages {
	int changes; /* an inotify descriptor, or -1 if the database cannot be watched */
	char *own;   /* the package of the unit, or NULL */
	bool is_own_known, own_is_unconfigured;
	bool is_any_known, any_is_unconfigured;
};

static void packages_close(const struct packages *p)
{
	if (p->changes >= 0)
		(void)close(p->changes);
	free(p->own);
}

/* dpkg renames each new status file and each record of its journal into place. */
static int watch_database(void)
{
	_cleanup_close_ int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);

	if (fd < 0 || inotify_add_watch(fd, DPKG_DIRECTORY, IN_MOVED_TO) < 0 ||
	    inotify_add_watch(fd, DPKG_DIRECTORY "/updates", IN_MOVED_TO | IN_DELETE) < 0)
		return -1;
	return TAKE_FD(fd);
}

static void forget_outdated_answers(struct packages *p)
{
	char events[4096];
	bool has_changed = p->changes < 0;

	while (p->changes >= 0 && read(p->changes, events, sizeof events) > 0)
		has_changed = true;
	if (has_changed)
		p->is_own_known = p->is_any_known = false;
}

static bool is_own_package_unconfigured(struct packages *p, struct unit *u)
{
	forget_outdated_answers(p);
	if (!p->is_own_known) {
		p->own = p->own ?: find_package(u);
		p->own_is_unconfigured = p->own && is_unconfigured(p->own);
		p->is_own_known = true;
	}
	return p->own_is_unconfigured;
}

static bool is_any_package_unconfigured(struct packages *p)
{
	forget_outdated_answers(p);
	if (!p->is_any_known) {
		p->any_is_unconfigured = is_unconfigured(NULL);
		p->is_any_known = true;
	}
	return p->any_is_unconfigured;
}

static bool has_job(struct unit *u)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
	uint32_t job = 0;

	if (sd_bus_get_property(u->bus, MANAGER_NAME, u->path, UNIT_INTERFACE, "Job", NULL, &reply,
				"(uo)") < 0)
		return false;
	return sd_bus_message_read(reply, "(uo)", &job, NULL) > 0 && job != 0;
}

/* A restart leaves a unit stopped, with a job, until the units that precede it have started. */
static bool stays_stopped(struct unit *u)
{
	return !has_job(u) && systemd_is_stopped(get_property(u, UNIT_INTERFACE, "ActiveState"));
}

static bool has_lost_server(struct unit *u)
{
	return property_is(u, "SubState", "exited") &&
	       strcmp(get_property(u, SERVICE_INTERFACE, "Type"), "oneshot") != 0;
}

static int await_upgrade(const char *name, bool ended_by_itself)
{
	_cleanup_close_ int lock = open(PACKAGE_LOCK, O_RDONLY | O_CLOEXEC);
	_cleanup_(unit_close) struct unit u = {0};
	_cleanup_(packages_close) struct packages packages = {.changes = watch_database()};
	bool is_own = false;

	if (!unit_open(name, &u))
		return UNIT_JOB_NOTHING;
	for (;; (void)usleep(UPGRADE_POLL_US)) {
		/* A start would do nothing to such a unit, so the usual recovery follows (G39b). */
		if (ended_by_itself && has_lost_server(&u)) {
			if (!unit_package_manager_runs(lock) ||
			    !is_own_package_unconfigured(&packages, &u))
				return UNIT_JOB_NOTHING;
			continue;
		}
		const char *state = get_property(&u, UNIT_INTERFACE, "ActiveState");
		bool stopped = systemd_is_stopped(state), failed = strcmp(state, "failed") == 0;

		if (!*state || systemd_is_running(state))
			return *state ? UNIT_JOB_RUNS_AGAIN : UNIT_JOB_NOTHING;
		bool pending = is_own_package_unconfigured(&packages, &u);

		is_own |= pending;
		/* An exit or a crash is excused only while the service's own files are replaced. */
		if (!is_own && (ended_by_itself || (failed && stays_stopped(&u)) ||
				property_is(&u, "SubState", "auto-restart")))
			return UNIT_JOB_NOTHING;
		/* An instance, such as postgresql@15-main, often needs another package too. */
		if (stopped &&
		    (!unit_package_manager_runs(lock) ||
		     !(is_own && !strchr(name, '@') ? pending
						    : is_any_package_unconfigured(&packages))) &&
		    stays_stopped(&u))
			return UNIT_JOB_NEEDS_START;
	}
}

int unit_job_await_upgrade(int, char **argv)
{
	return await_upgrade(argv[0], false);
}

int unit_job_await_own_upgrade(int, char **argv)
{
	return await_upgrade(argv[0], true);
}

/* ---- stops that an administrator has requested (G98a) ---- */

/* Returns 0 if the unit has never made that change of state, or on an error. */
static uint64_t get_timestamp(struct unit *u, const char *name)
{
	uint64_t us = 0;

	(void)sd_bus_get_property_trivial(u->bus, MANAGER_NAME, u->path, UNIT_INTERFACE, name, NULL,
					  't', &us);
	return us;
}

/* The times at which a unit last became active, and ceased to be. */
struct last_run {
	uint64_t began_us, ended_us;
};

/* An explicit stop ends the dependent unit first, whereas a failure begins with the dependency. */
static bool has_ended_first(sd_bus *bus, const char *name, struct last_run run, bool must_fail)
{
	_cleanup_(unit_close) struct unit other = {.bus = sd_bus_ref(bus)};
	bool found = sd_bus_path_encode(UNIT_PREFIX, name, &other.path) < 0;

	if (!found) {
		uint64_t ended_us = get_timestamp(&other, "ActiveExitTimestampMonotonic");

		found = ended_us >= run.began_us && ended_us <= run.ended_us &&
			(!must_fail || property_is(&other, "ActiveState", "failed") ||
			 property_is(&other, "SubState", "auto-restart"));
	}
	other.bus = sd_bus_unref(other.bus);
	return found;
}

static bool has_lost_dependency(struct unit *u)
{
	/* An umbrella such as postgresql.service stops before its parts, also on request. */
	static const struct {
		const char *property;
		bool must_fail;
	} kinds[] = {{"BindsTo", false},
		     {"StopPropagatedFrom", false},
		     {"Requires", false},
		     {"Requisite", false},
		     {"PartOf", true}};
	const struct last_run run = {get_timestamp(u, "ActiveEnterTimestampMonotonic"),
				     get_timestamp(u, "ActiveExitTimestampMonotonic")};
	bool found = false;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		_cleanup_free_ char **names = NULL;

		(void)sd_bus_get_property_strv(u->bus, MANAGER_NAME, u->path, UNIT_INTERFACE,
					       kinds[i].property, NULL, &names);
		for (char **name = names; name && *name; name++) {
			found = found || has_ended_first(u->bus, *name, run, kinds[i].must_fail);
			free(*name);
		}
	}
	return found;
}

/* Returns UNIT_JOB_STOP_REQUESTED for as long as systemd has not tried to start the unit again. */
static enum unit_job_exit inspect_stopped_unit(struct unit *u)
{
	/* In the opposite order, a start between the queries would look like a failed one. */
	bool was_started = get_timestamp(u, "InactiveExitTimestampMonotonic") >
			   get_timestamp(u, "ActiveExitTimestampMonotonic");
	const char *state = get_property(u, UNIT_INTERFACE, "ActiveState");

	if (systemd_is_running(state) || strcmp(state, "activating") == 0)
		return UNIT_JOB_RUNS_AGAIN;
	return *state && !was_started ? UNIT_JOB_STOP_REQUESTED : UNIT_JOB_NOTHING;
}

int unit_job_judge_stop(int, char **argv)
{
	_cleanup_(unit_close) struct unit u = {0};

	if (!unit_open(argv[0], &u))
		return UNIT_JOB_NOTHING;
	/* A quick restart deserves neither an event nor a change of the status. */
	(void)usleep(UPGRADE_POLL_US);
	enum unit_job_exit state = inspect_stopped_unit(&u);

	if (state == UNIT_JOB_STOP_REQUESTED && has_lost_dependency(&u))
		return UNIT_JOB_LOST_DEPENDENCY;
	return (int)state;
}

int unit_job_await_start(int, char **argv)
{
	_cleanup_(unit_close) struct unit u = {0};
	enum unit_job_exit state;

	if (!unit_open(argv[0], &u))
		return UNIT_JOB_NOTHING;
	while ((state = inspect_stopped_unit(&u)) == UNIT_JOB_STOP_REQUESTED)
		(void)usleep(UPGRADE_POLL_US);
	return (int)state;
}
