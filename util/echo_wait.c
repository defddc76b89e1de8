/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Pings of who may wait for the answers. */
#include "util/clock.h"
#include "util/echo.h"

#include <errno.h>
#include <poll.h>
#include <sys/random.h>

#define TRIES	    3
#define TRY_MS	    400
#define SHARE_OF    20 /* questions, */
#define SHARE_WAITS 4  /* and so many times as long as between two of them for late answers */

static bool answers_now(const struct echo_socket *s, uint64_t cookie)
{
	ha_time end = ha_time_add(clock_boot(), TRY_MS * USEC_PER_MSEC);
	struct pollfd ready = {.fd = s->fd, .events = POLLIN};
	struct sockaddr_storage from;
	struct echo echo;

	for (;;) {
		uint64_t left = ha_time_since(end, clock_boot());
		int r = echo_answer(s, &from, &echo);

		if (r > 0 && echo.cookie == cookie)
			return true;
		if (left == 0)
			return false;
		if (r == -EAGAIN)
			(void)poll(&ready, 1, (int)(left / USEC_PER_MSEC) + 1);
	}
}

bool echo_answers(const struct sockaddr_storage *to)
{
	struct echo echo = {.id = (uint16_t)getpid()};
	struct echo_socket s;
	bool good = false;

	if (getrandom(&echo.cookie, sizeof echo.cookie, 0) < 0 ||
	    echo_open(to->ss_family == AF_INET6, &s) < 0)
		return true;
	for (int i = 0; i < TRIES && !good; i++) {
		echo.sequence++;
		if (echo_ask(&s, to, &echo) >= 0)
			good = answers_now(&s, echo.cookie);
	}
	(void)close(s.fd);
	return good;
}

unsigned int echo_percent(const struct sockaddr_storage *to, unsigned int every_ms)
{
	struct echo echo = {.id = (uint16_t)getpid()}, answer;
	unsigned int answered = 0;
	struct sockaddr_storage from;
	struct echo_socket s;
	int r;

	if (getrandom(&echo.cookie, sizeof echo.cookie, 0) < 0 ||
	    echo_open(to->ss_family == AF_INET6, &s) < 0)
		return 100;
	for (int i = 0; i < SHARE_OF + SHARE_WAITS; i++) {
		echo.sequence++;
		if (i < SHARE_OF)
			(void)!echo_ask(&s, to, &echo); /* no route: that is silence */
		(void)poll(NULL, 0, (int)every_ms);
		while ((r = echo_answer(&s, &from, &answer)) != -EAGAIN)
			answered += r > 0 && answer.cookie == echo.cookie;
	}
	(void)close(s.fd);
	return answered < SHARE_OF ? answered * 100 / SHARE_OF : 100;
}
