/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests replies to path probes, storage reports, and how path counts affect the health status
 * (E20).
 */
#include "agent/daemon/storage/path_monitor.h"
#include "disk/scsi/paths.h"
#include "agent/manager/report/health.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

#define CHECK_CONDITION	     0x02
#define RESERVATION_CONFLICT 0x18

static bool is_sense_good(uint8_t key, uint8_t asc, uint8_t ascq)
{
	const uint8_t sense[18] = {0x70, [2] = key, [7] = 10, [12] = asc, [13] = ascq};

	return path_reply_is_good(CHECK_CONDITION, sense, sizeof sense);
}

TEST(only_a_refusal_fails_a_path)
{
	assert_true(path_reply_is_good(RESERVATION_CONFLICT, NULL, 0));
	assert_true(is_sense_good(0x06, 0x29, 0x00));  /* unit attention after a reset */
	assert_true(is_sense_good(0x02, 0x04, 0x0b));  /* ALUA standby */
	assert_false(is_sense_good(0x02, 0x04, 0x0c)); /* ALUA unavailable */
	assert_false(is_sense_good(0x05, 0x25, 0x00)); /* the LUN is not mapped any more */
}

TEST(reports_skip_unknown_and_malformed_lines)
{
	char text[] = "\ndisk 7 3 2 impossible\nlater 1 2\ndisk 7 1 2 lun 1\nlost 3 1500 none\n"
		      "silent 3 slow\nlost 99999 1 x\nblocked 4 first\nwarning 4 second\nlost 5";
	static struct storage_report report;

	path_report_parse(text, &report);
	assert_string_equal(report.disks[0].name, "lun 1");
	assert_int_equal(report.disks[1].total, 0);
	assert_int_equal(report.targets[3].silent_us, 1500000);
	assert_string_equal(report.targets[3].no_path, "none");
	assert_string_equal(report.targets[4].problem, "first");
	assert_int_equal(report.targets[5].access, STORAGE_AVAILABLE);
}

static struct path_monitor storage;
static struct health_input health_input;

static void report_path_counts(uint8_t node, uint32_t id, uint8_t working, uint8_t total)
{
	struct event event = {.id = working < total ? EVENT_DISK_PATHS_FAILED : EVENT_DISK_PATHS,
			      .origin = node,
			      .arg = {working, total, id}};

	(void)snprintf(event.text, sizeof event.text, "lun%u", id);
	path_monitor_apply_event(&storage, &event);
}

static void reset_fixture(void)
{
	memset(&storage, 0, sizeof storage);
	health_input.n_nodes = 2;
	for (uint8_t n = 0; n < 2; n++)
		health_input.nodes[n] = (struct health_node){.name = {'n', (char)('0' + n)},
							     .member = true,
							     .disks = storage.nodes[n].disks,
							     .n_disks = NODE_DISKS_MAX};
}

/* Checks that the status gives this reason. If `reason` is NULL, the status must be healthy. */
static void expect_health(const char *reason)
{
	struct health_report health = {0};

	health_check_storage(&health_input, &health);
	assert_int_equal(health.level, reason ? HEALTH_DEGRADED : HEALTH_HEALTHY);
	assert_true(!reason || strstr(health.reasons[0], reason));
}

TEST(a_single_path_is_degraded_only_if_another_node_has_several)
{
	reset_fixture();
	report_path_counts(0, 1, 1, 1);
	report_path_counts(1, 1, 1, 1);
	report_path_counts(1, 2, 2, 2);
	expect_health(NULL);
	report_path_counts(1, 1, 2, 2);
	expect_health("node n0 has only one path to disk lun1, while n1 has several");
}

TEST(stale_counts_are_ignored)
{
	reset_fixture();
	report_path_counts(1, 1, 1, 2);
	expect_health("node n1 has 1 of 2 paths to disk lun1.");
	health_input.nodes[1].member = false;
	expect_health(NULL);
	health_input.nodes[1].member = true;
	path_monitor_apply_event(&storage, &(struct event){.id = EVENT_AGENT_STARTED, .origin = 1});
	expect_health(NULL);
	report_path_counts(1, 1, 0, 2);
	report_path_counts(1, 1, 0, 0); /* the disk was removed from the configuration */
	expect_health(NULL);
}

TEST(a_failed_path_is_shown_among_many_disks)
{
	reset_fixture();
	for (uint32_t id = 1; id <= 2 * NODE_DISKS_MAX; id++)
		report_path_counts(1, id, 2, 2);
	report_path_counts(1, 1, 1, 2);
	report_path_counts(1, 2 * NODE_DISKS_MAX, 0, 2);
	expect_health("has 0 of 2 paths to disk lun64, and paths to 1 more disk are missing.");
}

int main(void)
{
	return tests_run(NULL, NULL);
}
