/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The host part of a URL. */
#include "fence/agents/https_host.h"

#include <string.h>

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static bool consists_of(const char *text, size_t n, const char *characters)
{
	return n > 0 && strspn(text, characters) >= n;
}

/*
 * Formats an IPv6 address such as "fd00::1", "[fd00::1]" or "fe80::1%eth0", with the port, for use
 * in a URL. A URL needs brackets, and "%25" before the zone. Returns false if the address is
 * malformed.
 */
static bool format_ipv6_authority(const char *ip, unsigned int port, char ret[HTTPS_HOST_SIZE])
{
	size_t n = strlen(ip), address;

	if (ip[0] == '[' && ip[n - 1] == ']') {
		ip++;
		n -= 2;
	}
	address = strspn(ip, "0123456789abcdefABCDEF:.");
	if (address == n)
		(void)snprintf(ret, HTTPS_HOST_SIZE, "[%.*s]:%u", (int)n, ip, port);
	else if (ip[address] == '%' &&
		 consists_of(ip + address + 1, n - address - 1, ALPHANUMERIC ".-_"))
		(void)snprintf(ret, HTTPS_HOST_SIZE, "[%.*s%%25%.*s]:%u", (int)address, ip,
			       (int)(n - address - 1), ip + address + 1, port);
	else
		return false;
	return true;
}

int https_format_host(const char *ip, unsigned int port, char ret[HTTPS_HOST_SIZE],
		      struct fence_error *error)
{
	if (strlen(ip) > 255)
		return fence_set_error(error, true, "ip is longer than 255 characters");
	if (consists_of(ip, strlen(ip), ALPHANUMERIC ".-_"))
		(void)snprintf(ret, HTTPS_HOST_SIZE, "%s:%u", ip, port);
	else if (strchr(ip, ':') == strrchr(ip, ':') || !format_ipv6_authority(ip, port, ret))
		return fence_set_error(
			error, true,
			"ip=%.64s is not an address or a hostname; use ipport for the port", ip);
	return 0;
}
