/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses the reports of `holdfast-disk paths`. */
#include "agent/daemon/storage/path_report.h"

#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

/*
 * Parses the next space-separated field as a number of at most `max`, and advances *rest. Returns
 * false if it is invalid or if no further field follows.
 */
static bool parse_number_field(char **rest, uint64_t max, uint64_t *ret)
{
	const char *field = strsep(rest, " ");

	return *rest && parse_u64(field, 0, max, ret) >= 0;
}

static bool parse_disk_line(char *rest, struct disk_paths *ret)
{
	uint64_t id, working, total;

	if (!parse_number_field(&rest, UINT32_MAX, &id) ||
	    !parse_number_field(&rest, UINT8_MAX, &working) ||
	    !parse_number_field(&rest, UINT8_MAX, &total) || total == 0 || working > total)
		return false;
	*ret = (struct disk_paths){
		.id = (uint32_t)id, .working = (uint8_t)working, .total = (uint8_t)total};
	(void)snprintf(ret->name, sizeof ret->name, "%s", rest);
	return true;
}

static void parse_target_line(const char *kind, char *rest, struct storage_report *report)
{
	bool lost = strcmp(kind, "lost") == 0, blocked = strcmp(kind, "blocked") == 0;
	struct storage_target *target;
	uint64_t number, ms;

	if (!parse_number_field(&rest, STORAGE_QUORUM_TARGET, &number))
		return;
	target = &report->targets[number];
	if (lost || strcmp(kind, "recovering") == 0) {
		if (!parse_number_field(&rest, UINT64_MAX / USEC_PER_SEC, &ms))
			return;
		target->access = lost ? STORAGE_LOST : STORAGE_RECOVERING;
		target->silent_us = ms * USEC_PER_MSEC;
		(void)snprintf(target->no_path, sizeof target->no_path, "%s", rest);
	} else if (strcmp(kind, "silent") == 0 && !target->access) {
		(void)snprintf(target->no_path, sizeof target->no_path, "%s", rest);
	} else if (blocked || (strcmp(kind, "warning") == 0 && !target->blocked)) {
		target->blocked = blocked;
		(void)snprintf(target->problem, sizeof target->problem, "%s", rest);
	}
}

void path_report_parse(char *text, struct storage_report *ret)
{
	size_t n_disks = 0;
	char *line;

	memset(ret, 0, sizeof *ret);
	while ((line = strsep(&text, "\n"))) {
		const char *kind = strsep(&line, " ");

		if (!line)
			continue;
		if (strcmp(kind, "machine") == 0)
			ret->pausable = strcmp(line, "pausable") == 0;
		else if (strcmp(kind, "disk") != 0)
			parse_target_line(kind, line, ret);
		else if (n_disks < DISK_PATHS_DISKS_MAX &&
			 parse_disk_line(line, &ret->disks[n_disks]))
			n_disks++;
	}
}
