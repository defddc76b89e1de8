/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Parsers for the external input of monitors: HTTP replies, PID files, /proc and program output.
 * They do no I/O.
 */
#include "agent/helpers/monitor/parse.h"

#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PID_MAX 4194304 /* the highest process ID that the kernel allows */

/* ---- HTTP ---- */

int http_url_parse(const char *text, struct http_url *ret)
{
	struct http_url url = {.port = "80", .path = "/"};
	uint64_t port;
	int n = 0, digits = 0;

	for (const char *c = text; *c; c++) /* reject characters that could end the request line */
		if (*c <= ' ' || *c == 0x7f || *c == '#')
			return -EINVAL;
	url.tls = strncmp(text, "https:", 6) == 0;
	if (url.tls)
		memcpy(url.port, "443", sizeof "443");
	else if (strncmp(text, "http:", 5) != 0)
		return -EINVAL;
	text += strcspn(text, ":");
	(void)sscanf(text, "://[%63[^]]]%n", url.host, &n);
	if (n == 0)
		(void)sscanf(text, "://%63[^][:/?]%n", url.host, &n);
	(void)sscanf(text + n, ":%7[0-9]%n", url.port, &digits);
	text += n + digits;
	if (n == 0 || (*text && *text != '/') || strlen(text) >= sizeof url.path ||
	    parse_u64(url.port, 1, 65535, &port) < 0)
		return -EINVAL;
	if (*text)
		(void)snprintf(url.path, sizeof url.path, "%s", text);
	*ret = url;
	return 0;
}

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/*
 * Parses an HTTP status line: "HTTP/1.x NNN", followed by a space or nothing. Returns 0 or
 * -EBADMSG.
 */
static int parse_status_line(struct http_reply *reply)
{
	static const char version[] = "HTTP/1.";
	const char *s = reply->line;

	if (reply->line_n < 12 || memcmp(s, version, 7) != 0 || !is_digit(s[7]) || s[8] != ' ')
		return -EBADMSG;
	if (s[9] < '1' || s[9] > '5' || !is_digit(s[10]) || !is_digit(s[11]))
		return -EBADMSG;
	if (reply->line_n > 12 && s[12] != ' ')
		return -EBADMSG;
	reply->status = (unsigned int)((s[9] - '0') * 100 + (s[10] - '0') * 10 + (s[11] - '0'));
	return 0;
}

/*
 * Processes one line of an HTTP reply, without its terminator. Returns 1 if the header is complete,
 * 0 if more lines follow, or -EBADMSG.
 */
static int parse_header_line(struct http_reply *reply)
{
	bool empty = reply->line_n == 0;

	if (!reply->in_header) {
		reply->in_header = true;
		return parse_status_line(reply);
	}
	if (!empty)
		return 0;
	reply->in_header = false;
	/* Interim replies such as 100 Continue precede the final one. */
	return reply->status < 200 && reply->status != 101 ? 0 : 1;
}

int http_reply_feed(struct http_reply *reply, const char *data, size_t n)
{
	int r = 0;

	if (reply->bad)
		return -EBADMSG;
	for (size_t i = 0; r == 0 && i < n; i++) {
		if (++reply->bytes > HTTP_HEADER_MAX)
			return -EMSGSIZE;
		if (data[i] == '\n') {
			r = parse_header_line(reply);
			reply->line_n = 0;
		} else if (data[i] != '\r' && reply->line_n < sizeof reply->line) {
			reply->line[reply->line_n++] = data[i];
		}
	}
	reply->bad = r < 0;
	return r;
}

/* ---- processes ---- */

/* Parses a PID file, whose first line must contain only a number. */
int pid_file_parse(const char *text, size_t n, int32_t *ret_pid)
{
	char line[64], token[16], more;
	uint64_t pid;

	(void)snprintf(line, sizeof line, "%.*s", (int)n, text);
	line[strcspn(line, "\n")] = '\0';
	if (sscanf(line, "%15s %c", token, &more) != 1 || parse_u64(token, 1, PID_MAX, &pid) < 0)
		return -EINVAL;
	*ret_pid = (int32_t)pid;
	return 0;
}

/*
 * Parses /proc/PID/stat. The process name may contain any character, so it ends at the last
 * parenthesis. Fields 3 to 22 of proc(5) follow it.
 */
int proc_stat_parse(const char *text, size_t n, struct proc_stat *ret)
{
	char line[PROC_STAT_SIZE + 1], number[16], ticks[24];
	struct proc_stat stat = {0};
	const char *close;
	uint64_t pid;
	int name = 0;

	(void)snprintf(line, sizeof line, "%.*s", (int)n, text);
	(void)sscanf(line, "%15[0-9] (%n", number, &name);
	close = strrchr(line, ')');
	if (!name || !close || parse_u64(number, 1, INT32_MAX, &pid) < 0 ||
	    sscanf(close,
		   ")%*1[ ]%c %*s %*s %*s %*s %*s %*s %*s %*s %*s "
		   "%*s %*s %*s %*s %*s %*s %*s %*s %*s %23[0-9]",
		   &stat.state, ticks) != 2 ||
	    parse_u64(ticks, 0, UINT64_MAX, &stat.start_ticks) < 0)
		return -EBADMSG;
	(void)snprintf(stat.name, sizeof stat.name, "%.*s", (int)(close - line - name),
		       line + name);
	stat.pid = (int32_t)pid;
	*ret = stat;
	return 0;
}

/* ---- output of programs ---- */

bool line_buffer_flush(struct line_buffer *lines)
{
	size_t n = lines->n;

	while (n > 0 && (lines->current[n - 1] == '\r' || lines->current[n - 1] == ' '))
		n--;
	lines->n = 0;
	if (n == 0)
		return false;
	memcpy(lines->last, lines->current, n);
	lines->last[n] = '\0';
	return true;
}

size_t line_buffer_feed(struct line_buffer *lines, const char *data, size_t n, bool *ret_line)
{
	const char *end = memchr(data, '\n', n);
	size_t all = end ? (size_t)(end - data) : n, space = sizeof lines->current - 1 - lines->n;

	for (size_t i = 0; i < all && i < space; i++)
		/* replace NUL, since the line becomes a string */
		lines->current[lines->n++] = data[i] ? data[i] : '?';
	*ret_line = end && line_buffer_flush(lines);
	return end ? all + 1 : all;
}
