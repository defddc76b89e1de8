/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the line parser for the output of DRBD's tools. Also exercises the code that derives the
 * next step and the status report from the parsed replica state.
 */
#include "disk/volume/plan.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct drbd_state *lookup_fake_device(uint32_t id, bool, void *userdata)
{
	assert(id != 0);
	return userdata;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct replica c = {
		.listed = true, .ever_queried = true, .queried = true, .resync_total_kib = 1000};
	struct volume_report report;
	char line[1024], text[1024] = "";
	struct drbd_path path;

	memcpy(text, data, size < sizeof text ? size : sizeof text - 1);
	drbd_parse_show_addresses(text, &path);
	while (size > 0) {
		const uint8_t *end = memchr(data, '\n', size);
		size_t n = end ? (size_t)(end - data) : size;
		size_t kept = n < sizeof line ? n : sizeof line - 1;

		memcpy(line, data, kept);
		line[kept] = '\0';
		(void)drbd_apply_event_line(line, lookup_fake_device, &c.drbd);
		assert(plan_next_replica_step(&c) < STEP_COUNT_);
		plan_build_replica_report(&c, &report);
		assert(report.replica_state < REPLICA_STATE_COUNT_ && report.percent <= 100);
		data += n + (end != NULL);
		size -= n + (end != NULL);
	}
	return 0;
}
