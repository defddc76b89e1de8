/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the line protocol of holdfast-channel. The first byte selects the type of line. An
 * accepted line must survive a round trip or be within its limits.
 */
#include "lib/proxy/proxy.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_target_line(const char *text, size_t n)
{
	char target[PROXY_TARGET_SIZE];

	if (line_parse_target(text, n, target) < 0)
		return;
	assert(strlen(target) > 0 && strlen(target) <= n);
	assert(memcmp(target, text, strlen(target)) == 0);
	assert(!strpbrk(target, " \r\n/\"'\\"));
}

static void fuzz_open_line(const char *text, size_t n)
{
	char line[PROXY_LINE_MAX];
	struct proxy_open_request open, again;
	size_t length;

	if (line_parse_open_request(text, n, &open) < 0)
		return;
	assert(open.uid != (uid_t)-1);
	length = line_format_open_request(&open, line);
	assert(length < sizeof line && line[length - 1] == '\n');
	assert(line_parse_open_request(line, length - 1, &again) == 0);
	assert(again.access == open.access && again.uid == open.uid);
}

static void fuzz_reply_line(const char *text, size_t n)
{
	char line[PROXY_LINE_MAX], message[PROXY_LINE_MAX * 2];
	size_t length;

	assert(line_parse_reply(text, n) <= 0);
	/* Any message text must yield exactly one line, which parses as an error. */
	n = n < sizeof message - 1 ? n : sizeof message - 1;
	memcpy(message, text, n);
	message[n] = '\0';
	length = line_format_error("word", message, line);
	assert(length < sizeof line && strlen(line) == length);
	assert(strchr(line, '\n') == line + length - 1);
	assert(line_parse_reply(line, length - 1) < 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0)
		return 0;
	if (data[0] % 3 == 0)
		fuzz_target_line((const char *)data + 1, size - 1);
	else if (data[0] % 3 == 1)
		fuzz_open_line((const char *)data + 1, size - 1);
	else
		fuzz_reply_line((const char *)data + 1, size - 1);
	return 0;
}
