/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfastd --hand-over, which packages run after an upgrade. The running daemon exits as if it had
 * been killed, and the service manager starts the new version, which continues from the saved state
 * (docs/design/kernel.md, K16).
 */
#include "agent/helpers/admin/admin.h"
#include "lib/startup/hot_restart.h"
#include "include/ipc/worker.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/pidfd.h"
#include "lib/util/program.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define SIGNAL_INTERVAL_MS   500
#define POLL_INTERVAL_MS     50
#define CONFIRM_TIMEOUT_US   (5 * USEC_PER_SEC)
#define HAND_OVER_TIMEOUT_US (60 * USEC_PER_SEC)

/*
 * Returns whether process `pid` runs holdfastd. After a crash, another program may have reused the
 * daemon's process ID.
 */
static bool is_holdfastd_process(pid_t pid)
{
	char path[40], program[PATH_MAX] = "";

	(void)snprintf(path, sizeof path, "/proc/%d/exe", (int)pid);
	return readlink(path, program, sizeof program - 1) > 0 && strstr(program, "/holdfastd");
}

/*
 * Sends SIGUSR2 to the daemon repeatedly until it exits, because the daemon ignores the signal
 * while a resource starts or stops. Returns 0, -ETIMEDOUT at `deadline`, or another -errno.
 */
static int signal_daemon_until_exit(pid_t pid, ha_time deadline)
{
	_cleanup_close_ int fd = pidfd_open(pid, 0);
	struct pollfd ended = {.fd = fd, .events = POLLIN};

	if (fd < 0)
		return -errno;
	while (poll(&ended, 1, 0) == 0) {
		if (ha_time_reached(deadline, clock_boottime()))
			return -ETIMEDOUT;
		if (pidfd_send_signal(fd, SIGUSR2, NULL, 0) < 0 && errno != ESRCH)
			return -errno;
		(void)poll(&ended, 1, SIGNAL_INTERVAL_MS);
	}
	return 0;
}

enum successor_result {
	SUCCESSOR_NONE, /* no daemon started in time */
	SUCCESSOR_HOT_START,
	SUCCESSOR_COLD_START,
};

/*
 * Waits for a new daemon to replace `old`. The result says whether the new daemon did a hot
 * restart, started cold, or did not start in time.
 */
static enum successor_result wait_for_next_daemon(const char *run_directory,
						  const struct running_daemon_info *old,
						  ha_time deadline)
{
	struct running_daemon_info now = *old;

	while (!ha_time_reached(deadline, clock_boottime())) {
		const char *blocker = hot_restart_inspect_daemon(run_directory, &now);

		if ((!blocker || *blocker) && now.pid != old->pid)
			return now.n_restarts <= old->n_restarts ? SUCCESSOR_COLD_START
								 : SUCCESSOR_HOT_START;
		(void)poll(NULL, 0, POLL_INTERVAL_MS);
	}
	return SUCCESSOR_NONE;
}

/* Returns why the lease could end while no daemon runs (K16a), or NULL. The string is static. */
static const char *find_threat_to_lease(const char *run_directory)
{
	_cleanup_free_ struct core *core = hot_restart_read_core(run_directory);

	if (core && core_lease_needs_daemon(core))
		return "The other node is unreachable and did not stop cleanly, so this node keeps "
		       "quorum only while holdfastd pings the arbiter";
	if (core && core_lease_needs_witness(core))
		return "Another node is down, so this node keeps quorum only while holdfastd "
		       "exchanges heartbeats with the witness";
	return NULL;
}

/* The groups that were online on this node when the old daemon exited. */
struct local_groups {
	ha_time at;
	uint8_t self;
	bool online[GROUPS_MAX];
};

/* Returns whether the group has been online on this node since `local->at`. */
static bool has_stayed_online(const struct core *core, uint16_t group,
			      const struct local_groups *local)
{
	ha_time now = clock_boottime();
	struct core_group_info info;

	core_get_group_info(core, group, now, &info);
	return info.state == GROUP_ONLINE && info.current == local->self &&
	       info.online_us >= ha_time_since(now, local->at);
}

static void list_local_groups(const struct config *config, const char *node,
			      struct local_groups *ret)
{
	_cleanup_free_ struct core *core = hot_restart_read_core(config->run_directory);
	int self = *node ? config_find_node(config, node) : config_find_local_node(config);

	*ret = (struct local_groups){.at = clock_boottime(), .self = (uint8_t)self};
	for (uint16_t g = 0; core && g < config->n_groups; g++)
		ret->online[g] = has_stayed_online(core, g, ret);
}

static bool has_lease_and_groups(const struct config *config, const struct local_groups *local)
{
	_cleanup_free_ struct core *core = hot_restart_read_core(config->run_directory);
	struct core_self_info self;

	if (!core)
		return false;
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (local->online[g] && !has_stayed_online(core, g, local))
			return false;
	core_get_self_info(core, clock_boottime(), &self);
	return self.lease_valid;
}

/*
 * The new daemon may adopt the state and still be too late to renew the lease. Its state therefore
 * counts only after the inherited lease would have ended.
 */
static bool confirm_groups_kept_running(const struct config *config,
					const struct local_groups *local)
{
	struct running_daemon_info next = {0};
	ha_time deadline;

	(void)poll(NULL, 0, (int)(config->timing.lease_us / USEC_PER_MSEC) + POLL_INTERVAL_MS);
	deadline = ha_time_add(clock_boottime(), CONFIRM_TIMEOUT_US);
	while (!has_lease_and_groups(config, local)) {
		if (ha_time_reached(deadline, clock_boottime()))
			return false;
		(void)poll(NULL, 0, POLL_INTERVAL_MS);
	}
	(void)!hot_restart_inspect_daemon(config->run_directory, &next);
	return is_holdfastd_process(next.pid);
}

static int replace_daemon(const struct config *config, const struct running_daemon_info *old)
{
	struct local_groups local = {0};
	ha_time deadline = ha_time_add(clock_boottime(), HAND_OVER_TIMEOUT_US);
	int r;

	r = signal_daemon_until_exit(old->pid, deadline);
	if (r == -ETIMEDOUT)
		log_warning("the running holdfastd was not replaced: groups are still starting, "
			    "stopping or parked, or a node is being fenced. Try again later: "
			    "holdfastd --hand-over");
	else if (r < 0)
		log_err("cannot stop the running holdfastd: %s", strerror(-r));
	if (r < 0)
		return r == -ETIMEDOUT ? -EBUSY : r;
	if (!old->stopped)
		list_local_groups(config, old->identity.node, &local);
	enum successor_result next = wait_for_next_daemon(
		config->run_directory, old, ha_time_add(clock_boottime(), HAND_OVER_TIMEOUT_US));
	if (next == SUCCESSOR_NONE) {
		log_err("the old holdfastd exited, but no new one has started. To see why: "
			"systemctl status holdfast");
		return -ECHILD;
	}
	if (old->stopped) {
		log_notice("version %s of holdfastd has taken over. The cluster service on this "
			   "node was stopped before the restart and remains stopped",
			   HOLDFAST_VERSION);
		return 0;
	}
	if (next == SUCCESSOR_COLD_START) {
		log_warning("the new holdfastd did not resume the saved state. For the reason, "
			    "run: holdfast events");
		return -ECHILD;
	}
	if (!confirm_groups_kept_running(config, &local)) {
		log_warning("the new holdfastd resumed the saved state, but this node has not "
			    "kept its lease or its groups. For the reason, run: holdfast events");
		return -ECHILD;
	}
	log_notice("version %s of holdfastd has taken over. The groups of this node kept running",
		   HOLDFAST_VERSION);
	return 0;
}

/*
 * The hot restart is refused if the configuration file was edited, because the next daemon would
 * then start cold and restart the groups.
 */
int hot_restart_running_daemon(const struct config *config, const char *path)
{
	const char *run_directory = config->run_directory;
	struct running_daemon_info old = {0};
	const char *blocker = hot_restart_inspect_daemon(run_directory, &old);

	if ((blocker && !*blocker) || (old.pid && !is_holdfastd_process(old.pid))) {
		log_notice("holdfastd is not running on this node");
		return 0;
	}
	if (blocker && !old.stopped) {
		log_warning("the running holdfastd was not replaced, and its groups keep running: "
			    "%s. To move the groups to another node and start the new version, "
			    "run: systemctl restart holdfast",
			    blocker);
		return -EBUSY;
	}
	if (old.config_hash != config->hash && !old.stopped) {
		log_warning("the running holdfastd was not replaced: its configuration file has "
			    "changes that were not applied. Apply them (holdfast config apply) or "
			    "revert them, then run: holdfastd --hand-over");
		return -EBUSY;
	}
	blocker = old.stopped ? NULL : find_threat_to_lease(run_directory);
	if (blocker) {
		log_warning("the running holdfastd was not replaced, because a restart could "
			    "interrupt its groups. %s. When the other node is back, run: holdfastd "
			    "--hand-over. To restart the groups and use this version now: "
			    "systemctl restart holdfast",
			    blocker);
		return -EBUSY;
	}
	if (program_find_executable(WORKER_PROGRAM, (char[PATH_MAX]){0}) < 0) {
		log_warning("the running holdfastd was not replaced: " WORKER_PROGRAM
			    " is missing, so the new version could not run monitors. Reinstall "
			    "Holdfast");
		return -EBUSY;
	}
	if (!successor_can_start(config, path, &old.identity)) {
		log_warning("the running holdfastd was not replaced, because the new one could "
			    "not start. Correct the problem, then run: holdfastd --hand-over");
		return -EBUSY;
	}
	return replace_daemon(config, &old);
}
