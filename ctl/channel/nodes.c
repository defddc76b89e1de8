/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The nodes of the settings: their names, their addresses, and what is said about them. */
#include "ctl/channel/internal.h"

#include "util/address.h"
#include "util/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

void channel_address_text(const struct sockaddr_storage *address, char ret[CHANNEL_ADDRESS_SIZE])
{
	char text[INET6_ADDRSTRLEN];

	(void)snprintf(ret, CHANNEL_ADDRESS_SIZE,
		       address->ss_family == AF_INET6 ? "[%s]:%u" : "%s:%u",
		       address_text(address, text),
		       ntohs(((const struct sockaddr_in *)address)->sin_port));
}

/* A node that was cut off sends nothing, not even an end: its connections must go by themselves. */
int channel_keep_alive(int fd)
{
	const int on = 1, idle_s = 10, interval_s = 5, count = 3;
	const unsigned int unacknowledged_ms = 20000;

	if (setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms,
		       sizeof unacknowledged_ms) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0)
		return -errno;
	return 0;
}

const char *channel_name(const struct channel *channel, uint8_t node)
{
	return node < channel->settings.n_nodes ? channel->settings.node[node].name : "?";
}

static bool has_address(const struct channel_settings *s, uint8_t node,
			const struct sockaddr_storage *address)
{
	for (uint8_t i = 0; i < s->n_links; i++)
		if (address_equal(&s->node[node].link[i], address))
			return true;
	return false;
}

int channel_find(const struct channel *channel, const char *target)
{
	const struct channel_settings *s = &channel->settings;
	struct sockaddr_storage address = {0};

	for (uint8_t n = 0; n < s->n_nodes; n++)
		if (strcmp(s->node[n].name, target) == 0)
			return n;
	if (address_parse(target, &address) < 0)
		return -ENOENT;
	for (uint8_t n = 0; n < s->n_nodes; n++)
		if (has_address(s, n, &address))
			return n;
	return -ENOENT;
}

void channel_say(struct log_ratelimit *limit, enum log_level level, const char *format, ...)
{
	unsigned int suppressed;
	char text[768];
	va_list ap;

	if (!log_ratelimit(limit, clock_boot().us, &suppressed))
		return;
	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	if (suppressed)
		log_at(level, "%s (%u more like it were not logged)", text, suppressed);
	else
		log_at(level, "%s", text);
}
