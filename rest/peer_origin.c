/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Builds the URLs of the other nodes' API servers, as a browser sees them. */
#include "rest/peer_origin.h"

#include "include/status.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define HOST_MAX 253

/*
 * Finds the host name or address in a Host header, without brackets or port. Stores its start in
 * *ret_name and returns its length, or 0 if the header is not valid in a URL.
 */
static size_t parse_host_header(const char *host, const char **ret_name)
{
	bool bracket = *host == '[';
	size_t n = strspn(host + bracket,
			  bracket ? "0123456789abcdefABCDEF:."
				  : "0123456789"
				    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_.");
	const char *end = host + bracket + n;

	if (n == 0 || n > HOST_MAX || (bracket && *end++ != ']'))
		return 0;
	if (*end && (*end != ':' || end[1 + strspn(end + 1, "0123456789")]))
		return 0;
	*ret_name = host + bracket;
	return n;
}

static bool equals_ignoring_case(const char *text, const char *part, size_t n)
{
	return strlen(text) == n && strncasecmp(text, part, n) == 0;
}

/*
 * Returns the address of `node` on the link whose local address is `name`, or "" if there is no
 * such link. `n` is the length of `name`.
 */
static const char *find_peer_address(const json_t *status, const char *node, const char *name,
				     size_t n)
{
	const json_t *server = field_find_by_name(status, "nodes", node), *link;

	field_each (link, server, "links")
		if (equals_ignoring_case(field_get_string(link, "address"), name, n))
			return field_get_string(link, "peer_address");
	return "";
}

bool peer_origin_build_url(const json_t *status, const char *scheme, const char *host,
			   const char *node, char ret[PEER_URL_SIZE])
{
	const char *self = field_get_string(status, "self"), *name = "", *other;
	size_t n = parse_host_header(host, &name), n_self = strlen(self), domain = n;
	const char *port;
	int size;

	/* A keyless witness runs no API server, and a page from its address must not be trusted. */
	if (!status_node_runs_daemon(field_find_by_name(status, "nodes", node)))
		return false;
	if (n == 0 || n_self == 0)
		return false;
	port = name + n + (*host == '[');
	if (n >= n_self && strncasecmp(name, self, n_self) == 0 &&
	    (n == n_self || name[n_self] == '.')) {
		other = node;
		domain = n_self;
	} else {
		other = find_peer_address(status, node, name, n);
	}
	if (!*other)
		return false;
	size = snprintf(ret, PEER_URL_SIZE, "%s://%s%s%s%.*s%s", scheme,
			strchr(other, ':') ? "[" : "", other, strchr(other, ':') ? "]" : "",
			(int)(n - domain), name + domain, port);
	for (char *c = ret; *c; c++) /* Browsers send the origin in lower case. */
		*c = (char)tolower((unsigned char)*c);
	return size < PEER_URL_SIZE;
}

enum origin_kind peer_origin_classify(const json_t *status, const char *scheme, const char *host,
				      const char *origin)
{
	const char *from = strstr(origin, "://");
	const json_t *server;
	char url[PEER_URL_SIZE];

	/* Ignore the scheme, which a TLS-terminating proxy changes. */
	if (from && strcasecmp(from + strlen("://"), host) == 0)
		return ORIGIN_SELF;
	field_each (server, status, "nodes")
		if (peer_origin_build_url(status, scheme, host, field_get_string(server, "name"),
					  url) &&
		    strcasecmp(url, origin) == 0)
			return ORIGIN_PEER;
	return ORIGIN_FOREIGN;
}
