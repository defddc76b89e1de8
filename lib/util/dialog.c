/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/dialog.h"

#include "lib/util/address.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define ZERO4  "%00%00%00%00"
#define ZERO16 ZERO4 ZERO4 ZERO4 ZERO4
/* A greeting can have several lines. A client that speaks before the last one may be blocked. */
#define GREETING_220 .expect = "*220 ", .quit = "QUIT%0D%0A"

/* A server that refuses a client without credentials has still answered. */
const struct dialog_protocol dialog_protocols[] = {
	/* The protocol header, answered by a method frame on channel 0 (AMQP 0-9-1, 4.2.2). */
	{"amqp", 5672, false, {.send = "AMQP%00%00%09%01", .expect = "%01%00%00"}},
	/*
	 * Only a running server greets, or closes a connection that its client has closed. That
	 * also holds if it speaks TLS, or has banned the client.
	 */
	{"any", 0, false, {.expect = "?", .takes_any_reaction = true}},
	/* A query for version.bind in class CH, which no resolver forwards (RFC 4892). */
	{"dns",
	 53,
	 true,
	 {.send = "HF%00%00%00%01%00%00" ZERO4 "%07version%04bind%00%00%10%00%03", .expect = "HF"}},
	{"ftp", 21, false, {GREETING_220}},
	/*
	 * A request that a proxy answers itself, even if its back ends hang (RFC 9110, 9.3.7). CUPS
	 * logs an error unless Host is one of its own names or a numeric address.
	 */
	{"http",
	 80,
	 false,
	 {.send = "OPTIONS * HTTP/1.0%0D%0AHost: 127.0.0.1%0D%0AMax-Forwards: 0%0D%0A%0D%0A",
	  .expect = "HTTP/"}},
	{"imap", 143, false, {.expect = "%2A OK", .quit = "a LOGOUT%0D%0A"}},
	/* An anonymous bind, and an unbind (RFC 4511, 4.2 and 4.3). */
	{"ldap",
	 389,
	 false,
	 {.send = "%30%0C%02%01%01%60%07%02%01%03%04%00%80%00",
	  .expect = "%30",
	  .quit = "%30%05%02%01%02%42%00"}},
	/* CONNECT without a client identifier, CONNACK and DISCONNECT (MQTT 3.1.1, section 3). */
	{"mqtt",
	 1883,
	 false,
	 {.send = "%10%0C%00%04MQTT%04%02%00%3C%00%00", .expect = "%20%02", .quit = "%E0%00"}},
	{"pop3", 110, false, {.expect = "+OK", .quit = "QUIT%0D%0A"}},
	{"redis", 6379, false, {.send = "PING%0D%0A", .expect = "?*%0D%0A"}},
	/* A header and a NEGOTIATE request for the dialects 2.1 and 3.0.2 (MS-SMB2, 2.2.3). */
	{"smb",
	 445,
	 false,
	 {.send = "%00%00%00%68%FESMB%40%00%00%00" ZERO4 ZERO4 ZERO16 ZERO16 ZERO16
		  "%24%00%02%00%01%00%00%00" ZERO4 "holdfast-monitor" ZERO4 ZERO4 "%10%02%02%03",
	  .expect = "%00???%FESMB"}},
	{"smtp", 25, false, {GREETING_220}},
	{0},
};

const struct dialog_protocol *dialog_find_protocol(const char *name)
{
	for (const struct dialog_protocol *p = dialog_protocols; name && p->name; p++)
		if (strcmp(p->name, name) == 0)
			return p;
	return NULL;
}

/* ---- texts ---- */

bool dialog_is_valid_text(const char *text)
{
	for (const char *c = text; (c = strchr(c, '%')); c++)
		if (!isxdigit((unsigned char)c[1]) || !isxdigit((unsigned char)c[2]))
			return false;
	return strlen(text) <= DIALOG_TEXT_MAX;
}

/* Returns the next byte of a valid text, and advances *text past it. */
static char take_byte(const char **text)
{
	const char *c = *text;

	*text += *c == '%' ? 3 : 1;
	if (*c != '%')
		return *c;
	return (char)strtoul((const char[]){c[1], c[2], '\0'}, NULL, 16);
}

int dialog_match(const char *expect, const char *answer, size_t n)
{
	const char *after_star = NULL;
	size_t at = 0, retry_at = 0;

	while (*expect) {
		if (*expect == '*') {
			after_star = ++expect;
			retry_at = at;
		} else if (at == n) {
			return 0;
		} else if (*expect == '?') {
			expect++;
			at++;
		} else if (take_byte(&expect) == answer[at]) {
			at++;
		} else if (after_star) {
			expect = after_star;
			at = ++retry_at;
		} else {
			return -EBADMSG;
		}
	}
	return 1;
}

/* ---- the connection ---- */

int dialog_connect(const struct sockaddr_storage *to, bool udp)
{
	_cleanup_close_ int fd = socket(
		to->ss_family, (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || (connect(fd, (const struct sockaddr *)to, address_size(to)) < 0 &&
		       errno != EINPROGRESS))
		return -errno;
	return TAKE_FD(fd);
}

/* A socket that connects to an unused local port in the ephemeral range can connect to itself. */
static bool is_self_connection(int fd)
{
	struct sockaddr_storage here = {0}, there = {0};
	socklen_t n = sizeof here, k = sizeof there;

	return getsockname(fd, (struct sockaddr *)&here, &n) == 0 &&
	       getpeername(fd, (struct sockaddr *)&there, &k) == 0 && n == k &&
	       memcmp(&here, &there, n) == 0;
}

int dialog_get_connect_result(int fd)
{
	int error = 0;
	socklen_t size = sizeof error;

	if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0)
		return -errno;
	return error == 0 && is_self_connection(fd) ? -ECONNREFUSED : -error;
}

/* The texts of a dialog are shorter than the smallest send buffer. */
static int send_text(int fd, const char *text)
{
	char data[DIALOG_TEXT_MAX];
	size_t n = 0;

	while (text && *text && n < sizeof data)
		data[n++] = take_byte(&text);
	return n && send(fd, data, n, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

static int read_answer(struct dialog_run *run, int fd)
{
	ssize_t n = recv(fd, run->answer + run->n, sizeof run->answer - run->n, 0);
	int r;

	if (run->dialog.takes_any_reaction && (n == 0 || (n < 0 && errno == ECONNRESET)))
		return 1;
	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	run->n += (size_t)n;
	r = dialog_match(run->dialog.expect, run->answer, run->n);
	if (r == 0 && (n == 0 || run->udp || run->n == sizeof run->answer))
		return run->n || run->udp ? -EBADMSG : -ENODATA;
	if (r <= 0 || run->udp)
		return r;
	/* Closing a socket with unread data resets the connection, which servers log as abuse. */
	run->phase = DIALOG_CLOSING;
	run->n = 0;
	return send_text(fd, run->dialog.quit) < 0 || shutdown(fd, SHUT_WR) < 0;
}

static bool has_server_finished(struct dialog_run *run, int fd)
{
	ssize_t n = recv(fd, run->answer + run->n, sizeof run->answer - run->n, 0);

	if (n < 0)
		return errno != EAGAIN && errno != EINTR;
	run->n += (size_t)n;
	return n == 0 || run->n == sizeof run->answer;
}

int dialog_continue(struct dialog_run *run, int fd)
{
	int r;

	if (run->phase == DIALOG_CLOSING)
		return has_server_finished(run, fd);
	if (run->phase == DIALOG_READING)
		return read_answer(run, fd);
	run->phase = DIALOG_READING;
	r = dialog_get_connect_result(fd);
	if (run->dialog.takes_any_reaction && (r == -ECONNRESET || r == -EPIPE))
		return 1;
	/* This fails only after a reset, which the next read reports. */
	if (run->dialog.takes_any_reaction && r >= 0)
		(void)shutdown(fd, SHUT_WR);
	if (r >= 0)
		r = send_text(fd, run->dialog.send);
	return r < 0 ? r : !run->dialog.expect;
}

const char *dialog_describe_error(int error)
{
	return error == -EBADMSG   ? "unexpected answer"
	       : error == -ENODATA ? "connection closed without an answer"
				   : NULL;
}
