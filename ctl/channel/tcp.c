/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "ctl/channel/internal.h"

#include "util/address.h"
#include "util/port.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define ACCEPTS_PER_TURN 32
#define BACKLOG		 64

/*
 * Segments that fit through any network of IPv6, and so through a switch that does not know the
 * jumbo frames of the nodes, and a tunnel that does not say what it drops: there the connection
 * would be made, and nothing longer than a line ever arrive.
 */
#define SEGMENT 1220

void tcp_keep_small(int fd)
{
	const int segment = SEGMENT;

	(void)!setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &segment, sizeof segment);
}

static int open_socket(const struct sockaddr_storage *address, int *ret)
{
	_cleanup_close_ int fd =
		socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	socklen_t n = address_size(address);
	const int on = 1;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0)
		return -errno;
	tcp_keep_small(fd); /* accepted connections inherit this */
	if (bind(fd, (const struct sockaddr *)address, n) < 0 || listen(fd, BACKLOG) < 0)
		return -errno;
	*ret = TAKE_FD(fd);
	return 0;
}

/* Why the port cannot be opened. We see whose socket is in the way, but not which process. */
static void say_closed(const struct tcp_port *port, const char *text, int error)
{
	struct port_holder holder;
	char who[PORT_TEXT_SIZE];

	if (error != -EADDRINUSE || port_find_holder(true, &port->address, &holder) < 0) {
		log_warning("%s: cannot listen on %s%s: %s; trying again", port->carrier->label,
			    text, port->place, strerror(-error));
		return;
	}
	port_describe(&holder, who);
	/* both families have the port at the same place */
	log_err("TCP port %u is in use by %s: %s until that ends. Trying again every 2 s. To find "
		"it: ss -ltnp",
		ntohs(((const struct sockaddr_in *)&port->address)->sin_port), who, port->harm);
}

/* Until the next try. */
static int close_port(struct tcp_port *port)
{
	int r;

	port->io = sd_event_source_disable_unref(port->io);
	cleanup_closep(&port->fd);
	port->fd = -1;
	r = sd_event_source_set_time_relative(port->retry, CHANNEL_RETRY_US);
	return r < 0 ? r : sd_event_source_set_enabled(port->retry, SD_EVENT_ONESHOT);
}

/* Out of descriptors or memory: what waits keeps the socket readable, so without a pause the loop
 * would spin. Closing is the pause. */
static int on_waiting(sd_event_source *, int, uint32_t, void *userdata)
{
	struct tcp_port *port = userdata;
	int r = 0;

	for (unsigned int i = 0; i < ACCEPTS_PER_TURN && r >= 0; i++) {
		struct sockaddr_storage from = {0};
		socklen_t n = sizeof from;
		int fd = accept4(port->fd, (struct sockaddr *)&from, &n,
				 SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd >= 0)
			r = port->accepted(port, fd, &from);
		else if (errno != EINTR && errno != ECONNABORTED && errno != EPROTO)
			r = -errno;
	}
	if (r >= 0 || r == -EAGAIN)
		return 0;
	channel_say(&port->carrier->shared->members, LOG_LEVEL_WARNING,
		    "%s: cannot accept connections for now%s: %s", port->carrier->label,
		    port->place, strerror(-r));
	return close_port(port);
}

static int try_port(struct tcp_port *port)
{
	int r = open_socket(&port->address, &port->fd);
	char text[CHANNEL_ADDRESS_SIZE];

	if (r >= 0)
		r = sd_event_add_io(port->carrier->event, &port->io, port->fd, EPOLLIN, on_waiting,
				    port);
	channel_address_text(&port->address, text);
	if (r >= 0 && port->said)
		log_notice("%s: listening on %s%s", port->carrier->label, text, port->place);
	else if (r < 0 && !port->said)
		say_closed(port, text, r);
	port->said = r < 0;
	return r < 0 ? close_port(port) : 0;
}

static int on_retry(sd_event_source *, uint64_t, void *userdata)
{
	return try_port(userdata);
}

int tcp_open(struct tcp_port *port)
{
	int r = sd_event_add_time_relative(port->carrier->event, &port->retry, CLOCK_BOOTTIME,
					   CHANNEL_RETRY_US, 0, on_retry, port);

	port->fd = -1;
	if (r >= 0)
		r = sd_event_source_set_enabled(port->retry, SD_EVENT_OFF);
	return r < 0 ? r : try_port(port);
}

void tcp_close(struct tcp_port *port)
{
	if (!port->retry)
		return; /* it was never opened */
	port->io = sd_event_source_disable_unref(port->io);
	port->retry = sd_event_source_disable_unref(port->retry);
	cleanup_closep(&port->fd);
}
