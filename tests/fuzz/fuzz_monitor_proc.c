/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of PID files, /proc/PID/stat and program output. They must not crash, and
 * accepted values must be plausible.
 */
#include "agent/helpers/monitor/parse.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_line_splitter(const char *data, size_t size)
{
	struct line_buffer lines = {0};
	bool line;

	for (size_t at = 0; at < size;) {
		size_t n = line_buffer_feed(&lines, data + at, size - at, &line);

		assert(n > 0 && n <= size - at);
		if (line)
			assert(lines.last[0] && strlen(lines.last) < sizeof lines.last &&
			       !strchr(lines.last, '\n'));
		at += n;
	}
	if (line_buffer_flush(&lines))
		assert(lines.last[0] && strlen(lines.last) < sizeof lines.last);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	struct proc_stat stat;
	int32_t pid;

	if (pid_file_parse(text, size, &pid) >= 0)
		assert(pid >= 1 && pid <= 4194304);
	if (proc_stat_parse(text, size, &stat) >= 0)
		assert(stat.pid >= 1 && memchr(stat.name, '\0', sizeof stat.name));
	fuzz_line_splitter(text, size);
	return 0;
}
