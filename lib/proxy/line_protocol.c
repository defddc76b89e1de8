/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses and formats the lines that open a connection through the node proxy. */
#include "lib/proxy/proxy.h"

#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define WORD_SIZE 16

int line_parse_target(const char *text, size_t n, char ret[PROXY_TARGET_SIZE])
{
	static const char allowed[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
		"_-.:%";

	if (n > 0 && text[n - 1] == '\r')
		n--;
	if (n == 0 || n >= PROXY_TARGET_SIZE)
		return -EINVAL;
	for (size_t i = 0; i < n; i++)
		if (!text[i] || !strchr(allowed, text[i]))
			return -EINVAL;
	(void)snprintf(ret, PROXY_TARGET_SIZE, "%.*s", (int)n, text);
	return 0;
}

/*
 * Parses an "open" line, and then formats it again and compares, so that only the canonical
 * spelling is accepted.
 */
int line_parse_open_request(const char *text, size_t n, struct proxy_open_request *ret)
{
	char version[WORD_SIZE] = "", access[WORD_SIZE] = "", uid[WORD_SIZE] = "";
	char line[PROXY_LINE_MAX], canonical[PROXY_LINE_MAX];
	struct proxy_open_request open;
	uint64_t number, id;

	(void)snprintf(line, sizeof line, "%.*s\n", (int)n, text);
	(void)sscanf(line, "open %15s %15s %15s", version, access, uid);
	if (parse_u64(version, 0, UINT32_MAX, &number) < 0)
		return -EINVAL;
	if (number != PROXY_VERSION)
		return -EPROTONOSUPPORT;
	open.access = varlink_access_from_string(access);
	if (open.access == VARLINK_ACCESS_NONE || parse_u64(uid, 0, UINT32_MAX - 1, &id) < 0)
		return -EINVAL;
	open.uid = (uid_t)id;
	(void)line_format_open_request(&open, canonical);
	if (strcmp(line, canonical) != 0)
		return -EINVAL;
	*ret = open;
	return 0;
}

int line_parse_reply(const char *text, size_t n)
{
	static const char error[] = "error ";

	if (n == 2 && memcmp(text, "ok", 2) == 0)
		return 0;
	if (n < sizeof error || memcmp(text, error, sizeof error - 1) != 0)
		return -EINVAL;
	for (size_t i = 0; i < n; i++)
		if (text[i] < ' ' || text[i] > '~')
			return -EINVAL;
	return -EREMOTEIO;
}

size_t line_format_open_request(const struct proxy_open_request *open, char ret[PROXY_LINE_MAX])
{
	int n = snprintf(ret, PROXY_LINE_MAX, "open %d %s %lu\n", PROXY_VERSION,
			 varlink_access_to_string(open->access), (unsigned long)open->uid);

	return (size_t)n;
}

size_t line_format_error(const char *error_id, const char *message, char ret[PROXY_LINE_MAX])
{
	int n = snprintf(ret, PROXY_LINE_MAX - 1, "error %s %s", error_id, message);
	size_t used = n < PROXY_LINE_MAX - 1 ? (size_t)n : PROXY_LINE_MAX - 2, out = 0;

	for (size_t i = 0; i < used; i++)
		if (ret[i] >= ' ' && ret[i] <= '~')
			ret[out++] = ret[i];
	ret[out++] = '\n';
	ret[out] = '\0';
	return out;
}
