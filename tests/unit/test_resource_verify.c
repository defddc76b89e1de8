/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests how the results of probes and verification jobs are evaluated (G33 to G35), and the search
 * for ways around the lease filter (K18). No job is started.
 */
#include "lib/resource/footprint.h"
#include "lib/resource/internal.h"
#include "lib/resource/isolation.h"
#include "lib/resource/ocf.h"
#include "tests/unit/loop_device.h"
#include "tests/unit/support.h"

#include <sys/prctl.h>
#include <sys/socket.h>

/* The ways in which a program can end without an answer. */
static const struct proc_result inconclusive[] = {
	{.outcome = PROC_EXITED, .code = OCF_ERR_UNIMPLEMENTED},
	{.outcome = PROC_SIGNALLED, .code = SIGKILL},
	{.outcome = PROC_SIGNALLED, .code = SIGTERM, .aborted = true},
};
static const struct proc_result success = {.outcome = PROC_EXITED};

/* Returns the driver's `result` as the verification job of `stage` has changed it. */
static uint8_t finish_stage(enum verify_stage stage, uint8_t result, const struct proc_result *end)
{
	static struct config config = {.n_resources = 1,
				       .resources = {{.name = "db", .verify_stop = true}}};
	static struct resources resources = {.ctx.config = &config};
	struct verification v = {.stage = stage, .job = 1, .result = result};

	resources.verifications[0] = &v;
	assert_ptr_equal(verify_collect_job(&resources, 1, end), &v);
	return v.result;
}

TEST(stop_that_cannot_be_verified_fails)
{
	assert_int_equal(finish_stage(STAGE_VERIFY, RESOURCE_RESULT_OK, &success),
			 RESOURCE_RESULT_OK);
	EACH (end, inconclusive)
		assert_int_equal(finish_stage(STAGE_VERIFY, RESOURCE_RESULT_OK, end),
				 end->aborted ? RESOURCE_RESULT_TIMEOUT : RESOURCE_RESULT_FAILED);
}

TEST(probe_that_cannot_be_verified_is_unconfirmed)
{
	assert_int_equal(finish_stage(STAGE_PROBE, RESOURCE_RESULT_FAILED, &success),
			 RESOURCE_RESULT_FAILED);
	EACH (end, inconclusive)
		assert_int_equal(finish_stage(STAGE_PROBE, RESOURCE_RESULT_FAILED, end),
				 RESOURCE_RESULT_UNCONFIRMED);
}

/* Without the baseline, the stop could not tell which mounts and addresses the start has added. */
TEST(start_without_a_baseline_fails)
{
	assert_int_equal(finish_stage(STAGE_BEFORE, RESOURCE_RESULT_OK, &success),
			 RESOURCE_RESULT_OK);
	EACH (end, inconclusive)
		assert_int_equal(finish_stage(STAGE_BEFORE, RESOURCE_RESULT_OK, end),
				 RESOURCE_RESULT_FAILED);
}

/* ---- probes by an OCF agent ---- */

static enum resource_probe_result probe_exiting_with(int code)
{
	return ocf_driver.evaluate_probe(
		&(struct proc_result){.outcome = PROC_EXITED, .code = code});
}

TEST(ocf_probe_without_an_answer_is_unknown)
{
	EACH (end, inconclusive)
		assert_int_equal(ocf_driver.evaluate_probe(end), RESOURCE_PROBE_UNKNOWN);
}

TEST(promoted_or_degraded_ocf_resource_is_running)
{
	static const int running[] = {OCF_SUCCESS, OCF_RUNNING_PROMOTED, OCF_DEGRADED,
				      OCF_DEGRADED_PROMOTED};

	EACH (code, running)
		assert_int_equal(probe_exiting_with(*code), RESOURCE_PROBE_RUNNING);
	assert_int_equal(probe_exiting_with(OCF_NOT_RUNNING), RESOURCE_PROBE_STOPPED);
}

/* ---- isolation ---- */

static char reason[PROC_TEXT_SIZE];

/* Inspects a directory that stands for a cgroup with this process as its only member. */
static enum isolation_result inspect_own_process(pid_t main_pid)
{
	_cleanup_close_ int cgroup = open(scratch, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	scratch_write("cgroup.procs", format_text("%d\n", getpid()), 0600);
	return isolation_find_leak(cgroup, main_pid, SHARES_WRITTEN, reason);
}

TEST(main_process_outside_the_cgroup_is_a_leak, scratch_new, scratch_remove)
{
	assert_int_not_equal(inspect_own_process(getpid()), ISOLATION_BYPASSED);
	assert_int_equal(inspect_own_process(getppid()), ISOLATION_BYPASSED);
	assert_has(reason, "its main process has moved");
}

/* pytest: root */
TEST(packet_socket_is_a_leak, scratch_new, scratch_remove)
{
	_cleanup_close_ int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	assert_int_equal(inspect_own_process(0), ISOLATION_BYPASSED);
	assert_has(reason, "has a PACKET socket");
}

TEST(empty_or_missing_cgroup_is_not_isolated, scratch_new, scratch_remove)
{
	_cleanup_close_ int cgroup = open(scratch, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	scratch_write("cgroup.procs", "", 0600);
	assert_int_equal(isolation_find_leak(cgroup, 0, SHARES_WRITTEN, reason), ISOLATION_EMPTY);
	assert_int_equal(isolation_find_leak(-1, 0, SHARES_WRITTEN, reason), ISOLATION_EMPTY);
}

TEST(client_of_a_container_engine_is_a_leak, scratch_new, scratch_remove)
{
	static const char *const clients[] = {
		"docker", "docker-compose", "podman-remote", "nerdctl", "ctr", "kubectl"};
	char name[16];

	assert_int_equal(prctl(PR_GET_NAME, name), 0);
	EACH (client, clients) {
		enum isolation_result result;

		assert_int_equal(prctl(PR_SET_NAME, *client), 0);
		result = inspect_own_process(0);
		assert_int_equal(prctl(PR_SET_NAME, name), 0);
		assert_int_equal(result, ISOLATION_BYPASSED);
		assert_has(reason, "leaves its work to a container engine");
	}
}

static enum isolation_result inspect_with_open_device(const char *path, int mode)
{
	_cleanup_close_ int fd = open(path, mode | O_CLOEXEC);

	assert_true(fd >= 0);
	return inspect_own_process(0);
}

/* pytest: root */
TEST(writable_device_is_a_leak, scratch_new, scratch_remove)
{
	_cleanup_close_ int holder = -1;
	const char *disk;

	shell("cd %s && truncate -s 1M disk && printf %%s $($ATTACH disk) >device", scratch);
	disk = strdupa(scratch_read("device"));
	holder = open(disk, O_RDONLY | O_CLOEXEC);
	shell("losetup -d %s", disk); /* The kernel detaches the device when `holder` is closed. */
	assert_true(holder >= 0);
	assert_int_not_equal(inspect_with_open_device("/dev/null", O_RDWR), ISOLATION_BYPASSED);
	assert_int_not_equal(inspect_with_open_device(disk, O_RDONLY), ISOLATION_BYPASSED);
	assert_int_equal(inspect_with_open_device(disk, O_RDWR), ISOLATION_BYPASSED);
	assert_has(reason, "can write to the device /dev/loop");
}
