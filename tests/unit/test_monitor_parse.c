/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the parsers for the external input of monitors. */
#include "agent/helpers/monitor/parse.h"
#include "tests/unit/test.h"
#include "lib/util/echo.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* ---- URLs ---- */

TEST(parse_urls)
{
	static const struct {
		const char *text, *host, *port, *path; /* host is NULL if the URL is invalid */
	} urls[] = {
		{"http://10.0.0.9", "10.0.0.9", "80", "/"},
		{"http://10.0.0.9/", "10.0.0.9", "80", "/"},
		{"http://10.0.0.9:8080/a/b?c=d&e", "10.0.0.9", "8080", "/a/b?c=d&e"},
		{"http://[fd00::9]/x", "fd00::9", "80", "/x"},
		{"http://[fe80::1%eth0]:81/x", "fe80::1%eth0", "81", "/x"},
		{"https://10.0.0.9/", "10.0.0.9", "443", "/"},
		{"ftp://10.0.0.9/", NULL, NULL, NULL},
		{"10.0.0.9", NULL, NULL, NULL},
		{"", NULL, NULL, NULL},
		{"http://", NULL, NULL, NULL},
		{"http:///x", NULL, NULL, NULL},
		{"http://[fd00::9/x", NULL, NULL, NULL},
		{"http://[]/x", NULL, NULL, NULL},
		{"http://[fd00::9]x", NULL, NULL, NULL},
		{"http://10.0.0.9:/", NULL, NULL, NULL},
		{"http://10.0.0.9:0/", NULL, NULL, NULL},
		{"http://10.0.0.9:65536/", NULL, NULL, NULL},
		{"http://10.0.0.9:80x/", NULL, NULL, NULL},
		{"http://10.0.0.9:000000080/", NULL, NULL, NULL},
		{"http://10.0.0.9?x", NULL, NULL, NULL},
		{"http://10.0.0.9/a b", NULL, NULL, NULL},
		{"http://10.0.0.9/a\r\nHost: x", NULL, NULL, NULL},
		{"http://10.0.0.9/a#b", NULL, NULL, NULL},
		{"http://10.0.\n9/", NULL, NULL, NULL},
	};
	char longest[HTTP_PATH_MAX + 32];
	struct http_url url;

	for (size_t i = 0; i < sizeof urls / sizeof *urls; i++) {
		int r = http_url_parse(urls[i].text, &url);

		if (r != (urls[i].host ? 0 : -EINVAL))
			fail_msg("%s: %d", urls[i].text, r);
		if (r < 0)
			continue;
		assert_string_equal(url.host, urls[i].host);
		assert_string_equal(url.port, urls[i].port);
		assert_string_equal(url.path, urls[i].path);
	}
	(void)snprintf(longest, sizeof longest, "http://10.0.0.9/%0*d", HTTP_PATH_MAX - 2, 0);
	assert_int_equal(http_url_parse(longest, &url), 0);
	(void)strcat(longest, "0");
	assert_int_equal(http_url_parse(longest, &url), -EINVAL);
}

/* ---- HTTP replies ---- */

/*
 * Checks the result of parsing an HTTP reply. The result must be the same whether the reply arrives
 * at once or byte by byte.
 */
static void check_reply(const char *text, int want, unsigned int status)
{
	struct http_reply whole = {0}, bytes = {0};
	int r = 0;

	assert_int_equal(http_reply_feed(&whole, text, strlen(text)), want);
	for (size_t i = 0; r == 0 && text[i]; i++)
		r = http_reply_feed(&bytes, text + i, 1);
	assert_int_equal(r, want);
	if (want == 1) {
		assert_int_equal(whole.status, status);
		assert_int_equal(bytes.status, status);
	}
}

TEST(parse_http_replies)
{
	struct http_reply reply = {0};

	check_reply("HTTP/1.1 200 OK\r\nA: b\r\n\r\nbody", 1, 200);
	check_reply("HTTP/1.0 404\n\n", 1, 404);
	check_reply("HTTP/1.1 599 \r\n\r\n", 1, 599);
	check_reply("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nA: b\r\n\r\n"
		    "HTTP/1.1 500 Broken\r\n\r\n",
		    1, 500);
	check_reply("HTTP/1.1 101 Switching\r\n\r\n", 1, 101);
	check_reply("HTTP/1.1 200 OK\r\nA: b\r\n", 0, 0);
	check_reply("HTTP/1.1 200 OK", 0, 0);
	check_reply("HTTP/2 200\r\n", -EBADMSG, 0);
	check_reply("HTTP/1.1 20 OK\r\n", -EBADMSG, 0);
	check_reply("HTTP/1.1 2000 OK\r\n", -EBADMSG, 0);
	check_reply("HTTP/1.1 600 OK\r\n", -EBADMSG, 0);
	check_reply("HTTP/1.1  200 OK\r\n", -EBADMSG, 0);
	check_reply("HTTP/1.1 -20 OK\r\n", -EBADMSG, 0);
	check_reply("\r\nHTTP/1.1 200 OK\r\n\r\n", -EBADMSG, 0);
	check_reply("220 mail.example ESMTP\r\n", -EBADMSG, 0);
	/* A parse error is permanent. */
	assert_int_equal(http_reply_feed(&reply, "x\n", 2), -EBADMSG);
	assert_int_equal(http_reply_feed(&reply, "HTTP/1.1 200 OK\r\n\r\n", 19), -EBADMSG);
}

TEST(endless_replies_are_rejected)
{
	struct http_reply reply = {0};
	char data[1000];
	int r;

	(void)memset(data, 'a', sizeof data);
	r = http_reply_feed(&reply, "HTTP/1.1 200 OK\r\n", 17);
	for (int i = 0; r == 0; i++) {
		assert_true(i < 20);
		r = http_reply_feed(&reply, data, sizeof data);
	}
	assert_int_equal(r, -EMSGSIZE);
	/* An endless status line and endless interim replies are rejected too. */
	reply = (struct http_reply){0};
	for (r = 0; r == 0;)
		r = http_reply_feed(&reply, data, sizeof data);
	assert_int_equal(r, -EMSGSIZE);
	reply = (struct http_reply){0};
	for (r = 0; r == 0;)
		r = http_reply_feed(&reply, "HTTP/1.1 100 Continue\r\n\r\n", 25);
	assert_int_equal(r, -EMSGSIZE);
}

/* ---- processes ---- */

TEST(parse_pid_files)
{
	static const struct {
		const char *text;
		int32_t pid; /* 0 if the file is invalid */
	} files[] = {
		{"1234\n", 1234},
		{"1234", 1234},
		{"  77 \r\n", 77},
		{"4194304\n", 4194304},
		{"31\n/var/lib/pgsql\n1700000000\n5432\n", 31},
		{"4194305\n", 0},
		{"", 0},
		{"\n12\n", 0},
		{"0\n", 0},
		{"-5\n", 0},
		{"12x\n", 0},
		{"12 13\n", 0},
		{"0x10\n", 0},
		{"99999999999999999999999999\n", 0},
	};

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		int32_t pid = -1;
		int r = pid_file_parse(files[i].text, strlen(files[i].text), &pid);

		if (r != (files[i].pid ? 0 : -EINVAL) || pid != (files[i].pid ? files[i].pid : -1))
			fail_msg("\"%s\": %d, %d", files[i].text, r, pid);
	}
}

#define STAT_TAIL \
	"1 42 42 0 -1 4194560 100 0 0 0 1 2 0 0 20 0 1 0 778899 12345 678 18446744073709551615\n"

TEST(parse_proc_stat)
{
	static const char *const bad[] = {
		"",
		"42",
		"42 (sh",
		"42 (sh)",
		"42 (sh) S",
		"42 (sh) S ",
		"x (sh) S " STAT_TAIL,
		"42 sh S " STAT_TAIL,
		"42 (sh) S 1 2 3",
		"0 (sh) S " STAT_TAIL,
		"42 (sh)S " STAT_TAIL,
	};
	char long_name[400];
	struct proc_stat stat;
	const char *text = "42 (sh) S " STAT_TAIL;

	assert_int_equal(proc_stat_parse(text, strlen(text), &stat), 0);
	assert_true(stat.pid == 42 && stat.state == 'S' && stat.start_ticks == 778899);
	assert_string_equal(stat.name, "sh");
	text = "7 (a) R (b) ) Z " STAT_TAIL;
	assert_int_equal(proc_stat_parse(text, strlen(text), &stat), 0);
	assert_string_equal(stat.name, "a) R (b) ");
	assert_int_equal(stat.state, 'Z');
	text = "7 () S " STAT_TAIL;
	assert_int_equal(proc_stat_parse(text, strlen(text), &stat), 0);
	assert_string_equal(stat.name, "");
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		if (proc_stat_parse(bad[i], strlen(bad[i]), &stat) != -EBADMSG)
			fail_msg("taken: \"%s\"", bad[i]);
	(void)snprintf(long_name, sizeof long_name, "9 (%0200d) S %s", 0, STAT_TAIL);
	assert_int_equal(proc_stat_parse(long_name, strlen(long_name), &stat), 0);
	assert_int_equal(strlen(stat.name), sizeof stat.name - 1);
}

TEST(stat_of_this_process)
{
	struct proc_stat stat;
	char text[512];
	FILE *file = fopen("/proc/self/stat", "re");
	size_t n;

	assert_non_null(file);
	n = fread(text, 1, sizeof text, file);
	(void)fclose(file);
	assert_int_equal(proc_stat_parse(text, n, &stat), 0);
	assert_int_equal(stat.pid, getpid());
	assert_true(stat.state == 'R' && stat.start_ticks > 0);
}

/* ---- ICMP ---- */

/* Turns an echo request into the reply that the remote host would send. */
static void make_echo_reply(uint8_t packet[ECHO_SIZE], bool v6)
{
	uint32_t sum;

	packet[0] = v6 ? 129 : 0;
	if (v6)
		return;
	/* The type changed from 8 to 0, so the checksum increases by the same amount. */
	sum = ((uint32_t)packet[2] << 8 | packet[3]) + 0x0800;
	sum = (sum & 0xffff) + (sum >> 16);
	packet[2] = (uint8_t)(sum >> 8);
	packet[3] = (uint8_t)sum;
}

TEST(parse_echo_replies)
{
	const struct echo echo = {
		.id = 0x1234, .sequence = 0xfedc, .cookie = 0x0123456789abcdefULL};
	uint8_t packet[20 + 40 + ECHO_SIZE];
	struct echo got;

	for (int v6 = 0; v6 < 2; v6++) {
		echo_build_request(&echo, v6, packet);
		assert_int_equal(echo_parse_reply(packet, ECHO_SIZE, v6, false, &got), -EBADMSG);
		make_echo_reply(packet, v6);
		assert_int_equal(echo_parse_reply(packet, ECHO_SIZE, v6, false, &got), 0);
		assert_true(got.id == echo.id && got.sequence == echo.sequence &&
			    got.cookie == echo.cookie);
		for (size_t n = 0; n < ECHO_SIZE; n++)
			assert_int_equal(echo_parse_reply(packet, n, v6, false, &got), -EBADMSG);
		packet[1] = 3; /* a nonzero ICMP code */
		assert_int_equal(echo_parse_reply(packet, ECHO_SIZE, v6, false, &got), -EBADMSG);
	}
	/* A corrupted byte fails the checksum. */
	echo_build_request(&echo, false, packet);
	make_echo_reply(packet, false);
	packet[ECHO_SIZE - 1] ^= 1;
	assert_int_equal(echo_parse_reply(packet, ECHO_SIZE, false, false, &got), -EBADMSG);
}

TEST(parse_echo_after_ip_header)
{
	const struct echo echo = {.id = 1, .sequence = 2, .cookie = 3};
	uint8_t packet[60 + ECHO_SIZE] = {0};
	struct echo got;

	for (size_t words = 0; words < 16; words++) {
		size_t header = words * 4;

		packet[0] = (uint8_t)(0x40 | words);
		packet[9] = 1;
		if (words >= 5) {
			echo_build_request(&echo, false, packet + header);
			make_echo_reply(packet + header, false);
		}
		assert_int_equal(echo_parse_reply(packet, header + ECHO_SIZE, false, true, &got),
				 words >= 5 ? 0 : -EBADMSG);
		assert_int_equal(
			echo_parse_reply(packet, header + ECHO_SIZE - 1, false, true, &got),
			-EBADMSG);
	}
	packet[9] = 17; /* the IP protocol is UDP */
	assert_int_equal(echo_parse_reply(packet, sizeof packet, false, true, &got), -EBADMSG);
}

/* ---- lines ---- */

TEST(split_lines)
{
	static const char text[] = "first\n\n  \nsecond \r\nlast";
	struct line_buffer lines = {0};
	unsigned int n = 0;
	bool line;

	/* Feed the text in chunks of every size. */
	for (size_t piece = 1; piece < sizeof text; piece++) {
		lines = (struct line_buffer){0};
		n = 0;
		for (size_t at = 0; at < sizeof text - 1;) {
			size_t left = sizeof text - 1 - at;

			at += line_buffer_feed(&lines, text + at, left < piece ? left : piece,
					       &line);
			n += line;
		}
		assert_int_equal(n, 2);
		assert_string_equal(lines.last, "second");
		assert_true(line_buffer_flush(&lines));
		assert_string_equal(lines.last, "last");
		assert_false(line_buffer_flush(&lines));
	}
}

TEST(long_lines_are_truncated)
{
	struct line_buffer lines = {0};
	char data[1000];
	bool line = false;

	(void)memset(data, 'x', sizeof data);
	data[0] = '\0';
	for (int i = 0; i < 100; i++)
		assert_int_equal(line_buffer_feed(&lines, data, sizeof data, &line), sizeof data);
	assert_false(line);
	assert_int_equal(line_buffer_feed(&lines, "\nnext", 5, &line), 1);
	assert_true(line);
	assert_int_equal(strlen(lines.last), sizeof lines.last - 1);
	assert_int_equal(lines.last[0], '?');
}
