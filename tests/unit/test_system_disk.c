/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the verdict about the system disk (P12). The worker, sysfs and the core are fakes. */
#include "agent/daemon/node/system_disk.h"

#include "agent/daemon/worker_client.h"
#include "lib/util/file.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#include <errno.h>

static struct config config;
static struct daemon_context ctx;
static struct system_disk_check check;
static struct {
	int error;
	bool hangs, worker_fails, pending;
	unsigned int in_flight, busy_ms, progress_ms, jobs;
	struct worker_job job;
	uint8_t state;
} fake;

FAKE(void, core_get_peer_info)(const struct core *, uint8_t, ha_time, struct core_peer_info *ret)
{
	*ret = (struct core_peer_info){.system_disk = fake.state};
}

FAKE(int, worker_submit_job)(struct worker_client *, const struct worker_job *job)
{
	fake.job = *job;
	fake.pending = true;
	fake.jobs++;
	return 0;
}

FAKE(bool, file_read_line)(const char *path, char *ret, size_t size)
{
	(void)snprintf(ret, size, "1 0 8 %u 1 0 8 7 %u 0 0", fake.busy_ms, fake.in_flight);
	return strcmp(path, "/sys/dev/block/8:2/stat") == 0;
}

static void post_event(struct daemon_context *, const struct core_event *event)
{
	fake.state = event->system_disk.state;
}

static enum system_disk run_for(unsigned int seconds)
{
	const struct system_disk_reading readings[SYSTEM_DISK_ROLE_COUNT_] = {
		{fake.error, 8, 2, "/dev/sda2 on /var"}, {0, 8, 1, "/dev/sda1 on /"}};

	while (seconds-- > 0) {
		fake.busy_ms += fake.progress_ms;
		system_disk_tick(&check);
		if (!fake.pending || fake.hangs)
			continue;
		fake.pending = false;
		fake.job.done(fake.job.userdata, !fake.worker_fails, (const char *)readings,
			      sizeof readings);
	}
	return fake.state;
}

static void start_sound(void)
{
	memset(&fake, 0, sizeof fake);
	ctx = (struct daemon_context){.config = &config, .post_event = post_event};
	system_disk_init(&check, &ctx, NULL);
	assert_int_equal(run_for(1), SYSTEM_DISK_UNKNOWN);
	assert_int_equal(run_for(1), SYSTEM_DISK_SOUND);
}

TEST(lasting_errors_are_a_failure_and_recovery_takes_time)
{
	for (const int *error = (const int[]){EIO, EROFS, 0}; *error; error++) {
		start_sound();
		fake.error = *error;
		assert_int_equal(run_for(14), SYSTEM_DISK_SUSPECT);
		assert_int_equal(run_for(7), SYSTEM_DISK_FAILED);
		assert_non_null(strstr(check.reason, "/dev/sda2 on /var"));
		fake.error = 0;
		assert_int_equal(run_for(25), SYSTEM_DISK_SUSPECT);
		assert_int_equal(run_for(10), SYSTEM_DISK_SOUND);
	}
}

TEST(short_errors_do_not_add_up)
{
	start_sound();
	for (int i = 0; i < 5; i++) {
		fake.error = EIO;
		assert_int_equal(run_for(14), SYSTEM_DISK_SUSPECT);
		fake.error = 0;
		assert_int_equal(run_for(1), SYSTEM_DISK_SUSPECT);
	}
}

TEST(other_errors_say_nothing_about_the_disk)
{
	for (const int *error = (const int[]){ENOSPC, ENOMEM, ENOENT, EACCES, 0}; *error; error++) {
		start_sound();
		fake.error = *error;
		assert_int_equal(run_for(100), SYSTEM_DISK_UNKNOWN);
	}
}

TEST(failed_worker_neither_begins_nor_ends_a_failure)
{
	start_sound();
	fake.worker_fails = true;
	assert_int_equal(run_for(100), SYSTEM_DISK_UNKNOWN);
	fake.worker_fails = false;
	fake.error = EIO;
	assert_int_equal(run_for(21), SYSTEM_DISK_FAILED);
	fake.worker_fails = true;
	assert_int_equal(run_for(100), SYSTEM_DISK_FAILED);
}

TEST(hung_disk_fails_and_holds_up_one_job)
{
	start_sound();
	fake.hangs = true;
	fake.in_flight = 1;
	assert_int_equal(run_for(7), SYSTEM_DISK_UNKNOWN);
	assert_int_equal(run_for(23), SYSTEM_DISK_SUSPECT);
	assert_int_equal(run_for(6), SYSTEM_DISK_FAILED);
	assert_non_null(strstr(check.reason, "/dev/sda2 on /var"));
	assert_int_equal(fake.jobs, 2);
}

TEST(slow_disk_and_starved_worker_are_no_failure)
{
	for (unsigned int busy = 0; busy <= 1; busy++) {
		start_sound();
		fake.hangs = true;
		fake.in_flight = fake.progress_ms = busy;
		assert_int_equal(run_for(1000), SYSTEM_DISK_SUSPECT);
	}
}

TEST(hot_restart_keeps_the_failure)
{
	start_sound();
	fake.error = EIO;
	assert_int_equal(run_for(21), SYSTEM_DISK_FAILED);
	system_disk_init(&check, &ctx, NULL);
	assert_int_equal(run_for(3), SYSTEM_DISK_FAILED);
}
