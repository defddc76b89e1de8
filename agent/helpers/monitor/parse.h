/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_MONITOR_PARSE_H
#define HF_AGENT_HELPERS_MONITOR_PARSE_H

/*
 * Parsers for the external input of monitors: HTTP replies, PID files, /proc and program output.
 * They do no I/O.
 */

#include "lib/util/cleanup.h"
#include "lib/util/redact.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ---- HTTP ---- */

#define HTTP_PATH_MAX	1024
#define HTTP_HEADER_MAX 16384 /* maximum number of header bytes to read */

struct http_url {
	bool tls;      /* the scheme is https */
	char host[64]; /* a numeric IP address, without brackets */
	char port[8];
	char path[HTTP_PATH_MAX];
};
/*
 * Parses "http[s]://ADDRESS[:PORT][/PATH]", with an IPv6 address in brackets. Returns 0 or -EINVAL.
 */
_must_check_ int http_url_parse(const char *text, struct http_url *ret);

struct http_reply {
	unsigned int status; /* valid once the status line has been read */
	size_t bytes;
	bool in_header; /* the status line has been read, and header lines follow */
	bool bad;	/* the reply is not HTTP */
	size_t line_n;
	char line[64]; /* the first bytes of the current line */
};
/*
 * Consumes the next bytes of a reply; start with a zeroed struct. Returns 1 if the header is
 * complete and `status` is final, 0 if more data are needed, -EBADMSG if the reply is not HTTP, or
 * -EMSGSIZE if the header exceeds HTTP_HEADER_MAX bytes.
 */
_must_check_ int http_reply_feed(struct http_reply *reply, const char *data, size_t n);

/* ---- processes ---- */

/* Parses the first line of a PID file. Returns -EINVAL if it is not a valid PID. */
_must_check_ int pid_file_parse(const char *text, size_t n, int32_t *ret_pid);

#define PROC_STAT_SIZE 512 /* maximum number of bytes read from /proc/PID/stat */
struct proc_stat {
	int32_t pid;
	char name[64];
	char state;	      /* 'R', 'S', 'D', 'Z', ... */
	uint64_t start_ticks; /* start time of the process, in clock ticks since boot */
};
/* Parses the line of /proc/PID/stat. Returns 0 or -EBADMSG. */
_must_check_ int proc_stat_parse(const char *text, size_t n, struct proc_stat *ret);

/* ---- output of programs ---- */

#define LINE_MAX_BYTES 192 /* of a line in the log */

/*
 * Splits program output into lines. It holds the incomplete current line, and the last complete
 * line that was not empty.
 */
struct line_buffer {
	size_t n;
	char current[REDACT_LINE_SIZE], last[REDACT_LINE_SIZE];
};
/*
 * Consumes bytes up to the end of the next line, and returns their number. Sets *ret_line if a line
 * is complete and available in `last`. Long lines are truncated.
 */
size_t line_buffer_feed(struct line_buffer *lines, const char *data, size_t n, bool *ret_line);
/* Call this at the end of the input. Returns true if an unterminated line was moved to `last`. */
bool line_buffer_flush(struct line_buffer *lines);

#endif
