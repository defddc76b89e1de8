/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the parsing of status lines of the multipath target, in the format of Linux 6.1. */
#include "disk/scsi/queueing.h"

#include "tests/unit/test.h"

TEST(working_paths_are_counted)
{
	static const struct {
		const char *status;
		unsigned int working;
	} rows[] = {
		{"2 0 1 0 1 1 A 0 2 2 8:0 A 0 0 1 8:48 A 0 0 1 ", 2},
		{"2 0 1 0 1 1 A 0 2 2 8:0 F 1 0 1 8:48 A 0 0 1 ", 1},
		/* All paths have failed, although the path group is still active ("A"). */
		{"2 1 0 0 1 1 A 0 2 2 8:0 F 1 0 1 8:48 F 1 0 1 ", 0},
		{"2 0 0 0 2 2 E 0 1 0 8:16 F 3 A 0 1 0 65:32 A 0 ", 1},
		{"2 0 0 0 0 0 ", 0},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char line[80];

		assert_int_equal(dm_map_count_working_paths(rows[i].status), rows[i].working);
		/* Truncate at every position. */
		for (size_t n = 0; n < strlen(rows[i].status); n++) {
			memcpy(line, rows[i].status, n);
			line[n] = '\0';
			assert_true(dm_map_count_working_paths(line) <= rows[i].working);
		}
	}
}
