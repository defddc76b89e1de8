/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Confines the programs of an isolated resource, and checks the result for every type (K18). */
#include "agent/resource/confine.h"

#include "agent/resource/footprint.h"
#include "agent/resource/isolation.h"
#include "include/hb_bpf.h"
#include "lib/proc/cgroup.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>

/*
 * A finding counts only if it lasts. systemd reports a unit as active before the new process has
 * joined the cgroup, and a service may run a short command in another cgroup.
 */
#define CHECK_US       (3 * USEC_PER_SEC)
#define CHECK_PAUSE_US 100000

#define LIST_ITEM(family) family,

static int restrict_socket_families(void)
{
	static const int families[] = {ISOLATION_UNFILTERED_FAMILIES(LIST_ITEM)};
	scmp_filter_ctx rules = seccomp_init(SCMP_ACT_ALLOW);
	/* Without no_new_privs, set-user-ID programs such as sudo keep working. */
	int r = rules ? seccomp_attr_set(rules, SCMP_FLTATR_CTL_NNP, 0) : -ENOMEM;

	/* A program for another architecture must not be killed. The check finds its sockets. */
	if (r >= 0)
		r = seccomp_attr_set(rules, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ALLOW);
	for (size_t i = 0; r >= 0 && i < sizeof families / sizeof *families; i++)
		r = seccomp_rule_add(rules, SCMP_ACT_ERRNO(EAFNOSUPPORT), SCMP_SYS(socket), 1,
				     SCMP_A0_32(SCMP_CMP_EQ, (uint32_t)families[i], 0));
	if (r >= 0)
		r = seccomp_load(rules);
	seccomp_release(rules);
	return r;
}

const char *confine_this_process(const char *filter)
{
	_cleanup_close_ int cgroup = proc_open_cgroup(getpid());
	bool optional = filter[0] == '-';
	int r = cgroup < 0 ? cgroup : hb_bpf_is_cgroup_filtered(filter + optional, cgroup);
	const char *step = "cannot attach the lease filter";

	/* Keep an attached filter, which knows the sockets that it has blocked. */
	if (r == 0)
		r = hb_bpf_attach_unit_filter(filter + optional, cgroup);
	if (r >= 0) {
		step = "cannot restrict the socket families";
		r = restrict_socket_families();
	}
	errno = -r;
	return r < 0 && !optional ? step : NULL;
}

enum { ARG_FILTER, ARG_UNIT, ARG_ACTION, ARG_RUN_DIRECTORY, ARG_RESOURCE, ARG_GROUP, ARG_COUNT };

/* Returns 0, FOOTPRINT_PRESENT with the reason in `ret`, or -errno. */
static int check_once(char **argv, bool started_now, char ret[static PROC_TEXT_SIZE])
{
	pid_t main_pid = 0;
	_cleanup_close_ int cgroup =
		*argv[ARG_UNIT] ? isolation_open_unit_cgroup(argv[ARG_UNIT], &main_pid)
				: cgroup_open_by_name(argv[ARG_RUN_DIRECTORY], argv[ARG_RESOURCE]);
	char name[PATH_MAX];
	int r;

	if (cgroup == -ESRCH && !started_now)
		return 0; /* the watch of the unit decides whether it has failed */
	if (cgroup < 0 && cgroup != -ESRCH && cgroup != -ENOENT)
		return cgroup;
	r = footprint_find_recorded_item(argv + ARG_ACTION, ret);
	if (r != 0 || isolation_find_leak(cgroup, main_pid, ret))
		return r ?: FOOTPRINT_PRESENT;
	r = *argv[ARG_FILTER] ? hb_bpf_is_cgroup_filtered(argv[ARG_FILTER], cgroup) : 0;
	(void)snprintf(ret, PROC_TEXT_SIZE, "the lease filter is not attached to its cgroup");
	if (r <= 0)
		return r ?: FOOTPRINT_PRESENT;
	/* systemd owns its attachment, and may replace it while the unit runs without a lease. */
	isolation_format_link_name(argv[ARG_FILTER], argv[ARG_RESOURCE], name);
	return *argv[ARG_UNIT] ? hb_bpf_link_unit_filter(argv[ARG_FILTER], cgroup, name) : 0;
}

int confine_check_main(int argc, char **argv)
{
	bool started_now = argc >= ARG_COUNT && strcmp(argv[ARG_ACTION], "after") == 0;
	char reason[PROC_TEXT_SIZE] = "";
	ha_time until;
	int r;

	if (argc < ARG_COUNT ||
	    (started_now && footprint_main(argc - ARG_ACTION, argv + ARG_ACTION) != 0))
		return FOOTPRINT_ERROR;
	r = check_once(argv, started_now, reason);
	until = ha_time_add(clock_boottime(), CHECK_US);
	while (r != 0 && ha_time_before(clock_boottime(), until)) {
		(void)usleep(CHECK_PAUSE_US);
		r = check_once(argv, started_now, reason);
	}
	if (r != 0)
		(void)dprintf(STDERR_FILENO, FOOTPRINT_REASON "%s\n",
			      r < 0 ? strerror(-r) : reason);
	return r < 0 ? FOOTPRINT_ERROR : r;
}
