/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for IPv4 and IPv6 socket addresses. */
#include "lib/util/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

int address_parse(const char *text, struct sockaddr_storage *ret)
{
	bool v6 = strchr(text, ':');
	void *to = v6 ? (void *)&((struct sockaddr_in6 *)ret)->sin6_addr
		      : &((struct sockaddr_in *)ret)->sin_addr;

	*ret = (struct sockaddr_storage){.ss_family = v6 ? AF_INET6 : AF_INET};
	return inet_pton(ret->ss_family, text, to) == 1 ? 0 : -EINVAL;
}

const char *address_format(const void *address, char ret[INET6_ADDRSTRLEN])
{
	const struct sockaddr_in *v4 = address;
	const struct sockaddr_in6 *v6 = address;
	const void *bytes =
		v4->sin_family == AF_INET ? (const void *)&v4->sin_addr : &v6->sin6_addr;

	ret[0] = '\0';
	(void)inet_ntop(v4->sin_family, bytes, ret, INET6_ADDRSTRLEN);
	return ret;
}

void address_format_unmapped(const struct sockaddr_storage *address, char ret[INET6_ADDRSTRLEN])
{
	const struct in6_addr *v6 = &((const struct sockaddr_in6 *)address)->sin6_addr;

	if (address->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(v6))
		(void)inet_ntop(AF_INET, &v6->s6_addr[12], ret, INET6_ADDRSTRLEN);
	else
		(void)address_format(address, ret);
}

socklen_t address_size(const struct sockaddr_storage *address)
{
	return address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
					      : sizeof(struct sockaddr_in);
}

void address_set_port(struct sockaddr_storage *address, uint16_t port)
{
	/* The port has the same offset in both address families. */
	((struct sockaddr_in *)address)->sin_port = htons(port);
}

bool address_equal(const void *a, const void *b)
{
	const struct sockaddr_in *a4 = a, *b4 = b;
	const struct sockaddr_in6 *a6 = a, *b6 = b;

	if (a4->sin_family != b4->sin_family)
		return false;
	if (a4->sin_family == AF_INET)
		return a4->sin_addr.s_addr == b4->sin_addr.s_addr;
	return a4->sin_family == AF_INET6 && IN6_ARE_ADDR_EQUAL(&a6->sin6_addr, &b6->sin6_addr) &&
	       (!a6->sin6_scope_id || !b6->sin6_scope_id || a6->sin6_scope_id == b6->sin6_scope_id);
}

bool interface_is_port(const char *kind)
{
	static const char *const kinds[] = {"bridge", "bond", "team", "openvswitch"};

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strcmp(kind, kinds[i]) == 0)
			return true;
	return false;
}
