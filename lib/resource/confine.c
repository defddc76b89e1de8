/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Confines the programs of an isolated resource, and checks the result for every type (K18). */
#include "lib/resource/confine.h"

#include "lib/resource/footprint.h"
#include "lib/resource/isolation.h"
#include "include/hb_bpf.h"
#include "lib/proc/cgroup.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

/*
 * A finding counts only if it lasts. systemd reports a unit as active before the new process has
 * joined the cgroup, and a service may run a short command in another cgroup.
 */
#define CHECK_US       (3 * USEC_PER_SEC)
#define CHECK_MAX_US   (3 * CHECK_US)
#define CHECK_PAUSE_US 100000

const char *confine_this_process(const char *filter)
{
	_cleanup_close_ int cgroup = proc_open_cgroup(getpid());
	bool optional = filter[0] == '-';
	int r = cgroup < 0 ? cgroup : hb_bpf_is_cgroup_filtered(filter + optional, cgroup);

	/* Keep an attached filter, which knows the sockets that it has blocked. */
	if (r == 0)
		r = hb_bpf_attach_unit_filter(filter + optional, cgroup);
	errno = -r;
	return r < 0 && !optional ? "cannot attach the lease filter" : NULL;
}

enum {
	ARG_FILTER,
	ARG_UNIT,
	ARG_SHARES,
	ARG_ACTION,
	ARG_RUN_DIRECTORY,
	ARG_RESOURCE,
	ARG_GROUP,
	ARG_COUNT
};

static enum isolation_result report_error(int error, char ret[static PROC_TEXT_SIZE])
{
	(void)snprintf(ret, PROC_TEXT_SIZE, "%s", strerror(-error));
	return ISOLATION_UNKNOWN;
}

/* Returns 1 if the filter is in force for the cgroup, 0 if it is not, or -errno. */
static int secure_filter(char **argv, int cgroup)
{
	int r = *argv[ARG_FILTER] ? hb_bpf_is_cgroup_filtered(argv[ARG_FILTER], cgroup) : 0;
	char name[PATH_MAX];

	if (r <= 0 || !*argv[ARG_UNIT])
		return r;
	/* systemd owns its attachment, and may replace it while the unit runs without a lease. */
	isolation_format_link_name(argv[ARG_FILTER], argv[ARG_RESOURCE], name);
	return hb_bpf_link_unit_filter(argv[ARG_FILTER], cgroup, name) ?: 1;
}

static enum isolation_result check_once(char **argv, char ret[static PROC_TEXT_SIZE])
{
	pid_t main_pid = 0;
	_cleanup_close_ int cgroup =
		*argv[ARG_UNIT] ? isolation_open_unit_cgroup(argv[ARG_UNIT], &main_pid)
				: cgroup_open_by_name(argv[ARG_RUN_DIRECTORY], argv[ARG_RESOURCE]);
	int filtered = cgroup < 0 ? 0 : secure_filter(argv, cgroup), r;
	enum isolation_result result;

	(void)snprintf(ret, PROC_TEXT_SIZE, "no process runs in its cgroup");
	if (cgroup == -ESRCH)
		return ISOLATION_INACTIVE;
	if (cgroup < 0 && cgroup != -ENOENT)
		return report_error(cgroup, ret);
	r = footprint_find_recorded_item(argv + ARG_ACTION, ret);
	if (r != 0)
		return r < 0 ? report_error(r, ret) : ISOLATION_BYPASSED;
	result = isolation_find_leak(cgroup, main_pid,
				     *argv[ARG_SHARES] ? SHARES_PROTECT : SHARES_VISIBLE, ret);
	if (result != ISOLATION_OK || filtered > 0)
		return result;
	(void)snprintf(ret, PROC_TEXT_SIZE, "the lease filter is not attached to its cgroup");
	return filtered < 0 ? report_error(filtered, ret) : ISOLATION_EXPOSED;
}

/* Repeats the check until it passes, or has had the same result for CHECK_US. */
static enum isolation_result check_until_stable(char **argv, char ret[static PROC_TEXT_SIZE])
{
	enum isolation_result result = check_once(argv, ret);
	ha_time began = clock_boottime(), since = began;

	while (result != ISOLATION_OK && ha_time_since(clock_boottime(), since) < CHECK_US) {
		enum isolation_result previous = result;

		if (ha_time_since(clock_boottime(), began) > CHECK_MAX_US)
			return ISOLATION_EXPOSED;
		(void)usleep(CHECK_PAUSE_US);
		result = check_once(argv, ret);
		since = result == previous ? since : clock_boottime();
	}
	return result;
}

enum {
	RESUME_FILTER,
	RESUME_UNIT,
	RESUME_RUN_DIRECTORY,
	RESUME_RESOURCE,
	RESUME_GENERATION,
	RESUME_SINCE,
	RESUME_COUNT
};

static int resume_connections(char **argv)
{
	_cleanup_close_ int cgroup = -1;
	uint64_t generation;
	pid_t main_pid;
	ha_time since;

	if (parse_u64(argv[RESUME_GENERATION], 0, UINT64_MAX, &generation) < 0 ||
	    parse_u64(argv[RESUME_SINCE], 0, UINT64_MAX, &since.us) < 0)
		return -EINVAL;
	if (*argv[RESUME_UNIT])
		cgroup = isolation_open_unit_cgroup(argv[RESUME_UNIT], &main_pid);
	else
		cgroup = cgroup_open_by_name(argv[RESUME_RUN_DIRECTORY], argv[RESUME_RESOURCE]);
	/* The service may have exited while it was parked, or not have begun to run (L30). */
	if (cgroup < 0)
		return cgroup == -ENOENT || cgroup == -ESRCH ? 0 : cgroup;
	return hb_bpf_resume_cgroup(argv[RESUME_FILTER], cgroup, cgroup_read_id(cgroup), generation,
				    since);
}

int confine_resume_main(int argc, char **argv)
{
	int r = argc < RESUME_COUNT ? -EINVAL : resume_connections(argv);

	if (r < 0)
		(void)dprintf(STDERR_FILENO, FOOTPRINT_REASON "%s\n", strerror(-r));
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

int confine_check_main(int argc, char **argv)
{
	char reason[PROC_TEXT_SIZE] = "";
	enum isolation_result result;

	if (argc < ARG_COUNT || (strcmp(argv[ARG_ACTION], "after") == 0 &&
				 footprint_main(argc - ARG_ACTION, argv + ARG_ACTION) != 0))
		return ISOLATION_UNKNOWN;
	result = check_until_stable(argv, reason);
	if (result != ISOLATION_OK)
		(void)dprintf(STDERR_FILENO, FOOTPRINT_REASON "%s\n", reason);
	return (int)result;
}

/* ---- promoted instances (L40) ---- */

enum { INSTANCE_ACTION, INSTANCE_FILTER, INSTANCE_RUN_DIRECTORY, INSTANCE_NAME, INSTANCE_COUNT };

/* Returns NULL, or why the instance would not be blocked. The reason may be stored in `buffer`. */
static const char *filter_instance(char **argv, int cgroup, char buffer[static PROC_TEXT_SIZE])
{
	int r = hb_bpf_is_cgroup_filtered(argv[INSTANCE_FILTER], cgroup);

	if (r == 0)
		r = hb_bpf_attach_unit_filter(argv[INSTANCE_FILTER], cgroup);
	if (r < 0)
		return strerror(-r);
	/* The agent's own processes are in child cgroups, and do not count. */
	if (cgroup_list_pids(cgroup, ".", &(pid_t){0}, 1) == 0 &&
	    faccessat(cgroup, CGROUP_PARKED, F_OK, 0) < 0 &&
	    cgroup_list_pids(cgroup, ".", &(pid_t){0}, 1) == 0) /* It may just have been thawed. */
		return "no process runs in its cgroup";
	if (cgroup_has_adopted_processes(cgroup))
		return "it was started by a daemon in another cgroup";
	/* A share that is merely mounted does not matter, because every instance could use it. */
	if (strcmp(argv[INSTANCE_ACTION], CONFINE_INSPECT) == 0 &&
	    isolation_find_leak(cgroup, 0, SHARES_WRITTEN, buffer) != ISOLATION_OK)
		return buffer;
	return NULL;
}

int confine_instance_main(int argc, char **argv)
{
	char buffer[PROC_TEXT_SIZE] = "";
	const char *problem;

	if (argc != INSTANCE_COUNT)
		return EXIT_FAILURE;
	_cleanup_close_ int cgroup =
		cgroup_open_by_name(argv[INSTANCE_RUN_DIRECTORY], argv[INSTANCE_NAME]);

	if (strcmp(argv[INSTANCE_ACTION], CONFINE_DETACH) == 0) {
		int r = cgroup < 0 ? cgroup : hb_bpf_detach_unit_filter(cgroup);

		problem = r < 0 && r != -ENOENT ? strerror(-r) : NULL;
	} else if (cgroup < 0) {
		problem = "it has no cgroup";
	} else {
		problem = filter_instance(argv, cgroup, buffer);
	}
	if (!problem)
		return EXIT_SUCCESS;
	(void)dprintf(STDERR_FILENO, FOOTPRINT_REASON "%s\n", problem);
	return EXIT_FAILURE;
}
