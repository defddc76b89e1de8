/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "rest/listen.h"

#include "util/address.h"
#include "util/log.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#define BACKLOG 256

char *listen_name(const struct rest_config *config, uint32_t port, char buf[LISTEN_NAME_SIZE])
{
	bool v6 = strchr(config->address, ':') != NULL;

	(void)snprintf(buf, LISTEN_NAME_SIZE, "%s%s%s:%u", v6 ? "[" : "", config->address,
		       v6 ? "]" : "", port);
	return buf;
}

static struct sockaddr_storage place_of(const char *address, uint32_t port)
{
	struct sockaddr_storage place;

	(void)!address_parse(address, &place); /* the settings are checked */
	address_set_port(&place, (uint16_t)port);
	return place;
}

static int set(int fd, int level, int option, int value)
{
	return setsockopt(fd, level, option, &value, sizeof value) < 0 ? -errno : 0;
}

static int try_bind(int fd, const struct sockaddr_storage *place)
{
	return bind(fd, (const struct sockaddr *)place, address_size(place)) < 0 ? -errno : 0;
}

/* A floating IP is of this server today and of another one tomorrow. */
static int bind_to(int fd, const struct sockaddr_storage *place, const char *name)
{
	int r = try_bind(fd, place);

	if (r != -EADDRNOTAVAIL)
		return r;
	r = set(fd, IPPROTO_IP, IP_FREEBIND, 1);
	if (r >= 0)
		r = try_bind(fd, place);
	if (r >= 0)
		log_warning("no interface has the address of %s. Serving it as soon as one has",
			    name);
	return r;
}

static int open_place(const struct sockaddr_storage *place, int old, const char *name, int *ret)
{
	_cleanup_close_ int fd =
		socket(place->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int r;

	if (fd < 0)
		return -errno;
	r = set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
	if (r >= 0 && place->ss_family == AF_INET6)
		r = set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
	if (r >= 0)
		r = bind_to(fd, place, name);
	/* Sockets that share a port by this option must both have it: nobody else gets in between,
	 * as they lose it again. */
	if (r == -EADDRINUSE && old >= 0 && set(old, SOL_SOCKET, SO_REUSEPORT, 1) >= 0) {
		r = set(fd, SOL_SOCKET, SO_REUSEPORT, 1);
		if (r >= 0)
			r = bind_to(fd, place, name);
	}
	if (r >= 0 && listen(fd, BACKLOG) < 0)
		r = -errno;
	if (old >= 0)
		(void)set(old, SOL_SOCKET, SO_REUSEPORT, 0);
	(void)set(fd, SOL_SOCKET, SO_REUSEPORT, 0);
	if (r >= 0)
		*ret = TAKE_FD(fd);
	return r;
}

int listen_open(const struct rest_config *config, uint32_t port, int old, int *ret)
{
	struct sockaddr_storage place = place_of(config->address, port);
	char name[LISTEN_NAME_SIZE];
	int r = open_place(&place, old, listen_name(config, port, name), ret);

	if (r == -EAFNOSUPPORT && strcmp(config->address, "::") == 0) { /* a kernel without IPv6 */
		place = place_of("0.0.0.0", port);
		r = open_place(&place, old, name, ret);
	}
	if (r == -EADDRINUSE)
		log_err("another program listens on port %u of %s already", port, config->address);
	else if (r < 0)
		log_err("cannot listen on %s: %s", name, strerror(-r));
	return r;
}
