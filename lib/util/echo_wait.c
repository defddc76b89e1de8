/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Blocking ping helpers, for processes that may wait for the replies. */
#include "lib/util/clock.h"
#include "lib/util/echo.h"

#include <errno.h>
#include <poll.h>
#include <sys/random.h>

#define TRIES		3
#define TRY_MS		400
#define SAMPLE_REQUESTS 20 /* Requests sent to measure the reply rate. */
/* The number of additional ping intervals to wait for late replies after the last request. */
#define SAMPLE_EXTRA_INTERVALS 4

static bool wait_for_reply(const struct echo_socket *s, uint64_t cookie)
{
	ha_time end = ha_time_add(clock_boottime(), TRY_MS * USEC_PER_MSEC);
	struct pollfd ready = {.fd = s->fd, .events = POLLIN};
	struct sockaddr_storage from;
	struct echo echo;

	for (;;) {
		uint64_t left = ha_time_since(end, clock_boottime());
		int r = echo_receive_reply(s, &from, &echo);

		if (r > 0 && echo.cookie == cookie)
			return true;
		if (left == 0)
			return false;
		if (r == -EAGAIN)
			(void)poll(&ready, 1, (int)(left / USEC_PER_MSEC) + 1);
	}
}

bool echo_is_reachable(const struct sockaddr_storage *to)
{
	struct echo echo = {.id = (uint16_t)getpid()};
	struct echo_socket s;
	bool good = false;

	if (getrandom(&echo.cookie, sizeof echo.cookie, 0) < 0 ||
	    echo_open_socket(to->ss_family == AF_INET6, &s) < 0)
		return true;
	for (int i = 0; i < TRIES && !good; i++) {
		echo.sequence++;
		if (echo_send_request(&s, to, &echo) >= 0)
			good = wait_for_reply(&s, echo.cookie);
	}
	(void)close(s.fd);
	return good;
}

unsigned int echo_measure_reply_rate(const struct sockaddr_storage *to, unsigned int every_ms)
{
	struct echo echo = {.id = (uint16_t)getpid()}, answer;
	unsigned int answered = 0;
	struct sockaddr_storage from;
	struct echo_socket s;
	int r;

	if (getrandom(&echo.cookie, sizeof echo.cookie, 0) < 0 ||
	    echo_open_socket(to->ss_family == AF_INET6, &s) < 0)
		return 100;
	for (int i = 0; i < SAMPLE_REQUESTS + SAMPLE_EXTRA_INTERVALS; i++) {
		echo.sequence++;
		if (i < SAMPLE_REQUESTS)
			/* A send error, such as a missing route, counts as a lost reply. */
			(void)!echo_send_request(&s, to, &echo);
		(void)poll(NULL, 0, (int)every_ms);
		while ((r = echo_receive_reply(&s, &from, &answer)) != -EAGAIN)
			answered += r > 0 && answer.cookie == echo.cookie;
	}
	(void)close(s.fd);
	return answered < SAMPLE_REQUESTS ? answered * 100 / SAMPLE_REQUESTS : 100;
}
