/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Value types for addresses and URLs: node links, monitor targets and etcd endpoints. */
#include "lib/config/internal.h"
#include "include/config_values.h"
#include "lib/util/address.h"
#include "lib/util/hostname.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

/*
 * Returns a message that explains why this address cannot belong to a host, or NULL if the address
 * is usable.
 */
static const char *host_address_problem(int family, const union config_address *address)
{
	uint32_t v4 = ntohl(address->v4.s_addr);

	if (family == AF_INET) {
		if (v4 >> 24 == 0)
			return "this is not a valid host address";
		if (v4 >> 28 >= 0xe)
			return "multicast, broadcast and reserved addresses are not allowed";
		return NULL;
	}
	if (IN6_IS_ADDR_UNSPECIFIED(&address->v6))
		return "this is not a valid host address";
	if (IN6_IS_ADDR_MULTICAST(&address->v6))
		return "multicast addresses are not allowed";
	if (IN6_IS_ADDR_V4MAPPED(&address->v6))
		return "IPv4 addresses must be written in the form 10.0.0.1";
	return NULL;
}

int config_address_parse(const char *text, union config_address *ret, const char **ret_problem)
{
	int family = strchr(text, ':') ? AF_INET6 : AF_INET;

	if (inet_pton(family, text, ret) != 1)
		return -EINVAL;
	*ret_problem = host_address_problem(family, ret);
	return family;
}

/*
 * Parses a unicast IP address. Link-local IPv6 addresses are rejected, because they need an
 * interface. Returns the address family or -EINVAL.
 */
static int parse_host_address(const char *text, union config_address *ret,
			      struct config_errmsg *errmsg)
{
	const char *problem = NULL;
	int family = config_address_parse(text, ret, &problem);

	if (family < 0)
		return config_set_errmsg(errmsg, "%.60s is not an IPv4 or IPv6 address%s", text,
					 strpbrk(text, "/%") ? ". Remove the prefix or zone"
					 : hostname_is_valid(text)
						 ? ". Host names are not supported"
						 : "");
	if (problem)
		return config_set_errmsg(errmsg, "%s cannot be used: %s", text, problem);
	if (family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&ret->v6))
		return config_set_errmsg(
			errmsg,
			"%s is a link-local address, which is valid on one interface only. Use a "
			"global or unique local (fd00::/8) address",
			text);
	return family;
}

/* ---- links of nodes ---- */

static int parse_link_address(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	struct node_config *node = slot->object;
	struct sockaddr_storage *link = &node->link[node->n_links];
	union config_address address;
	int family = parse_host_address(text, &address, errmsg);

	if (!*text) { /* A witness may lack a link. */
		*link = (struct sockaddr_storage){.ss_family = AF_UNSPEC};
		node->n_links++;
		return 0;
	}
	if (hostname_is_valid(text))
		return config_set_errmsg(
			errmsg, "holdfastd does not resolve host names. To replace them "
				"with addresses, run: holdfast config apply --offline FILE");
	if (family < 0)
		return family;
	memset(link, 0, sizeof *link);
	link->ss_family = (sa_family_t)family;
	if (family == AF_INET)
		((struct sockaddr_in *)link)->sin_addr = address.v4;
	else
		((struct sockaddr_in6 *)link)->sin6_addr = address.v6;
	node->n_links++;
	return 0;
}

const char *config_format_link(const struct sockaddr_storage *link, char out[INET6_ADDRSTRLEN])
{
	return address_format(link, out);
}

static void print_links(struct config_slot *slot)
{
	const struct node_config *node = slot->object;
	char text[INET6_ADDRSTRLEN];

	for (uint8_t i = 0; i < node->n_links; i++)
		config_put_list_element(slot, config_format_link(&node->link[i], text));
}

/* ---- monitor targets ---- */

/*
 * Parses an IP address and stores it in canonical text form, so that different spellings of an
 * address compare equal.
 */
static int parse_canonical_address(const struct config_slot *slot, const char *text,
				   struct config_errmsg *errmsg)
{
	bool list = slot->key->type == &config_type_addresses;
	char *const *words = list ? *(char ***)slot->field : NULL;
	char out[INET6_ADDRSTRLEN] = "";
	union config_address address;
	int family = parse_host_address(text, &address, errmsg);

	if (family < 0)
		return family;
	(void)inet_ntop(family, &address, out, sizeof out);
	for (size_t i = 0; words && words[i]; i++)
		if (strcmp(words[i], out) == 0)
			return config_set_errmsg(errmsg, "%s is listed twice", out);
	return list ? config_append_string(slot, out) : config_set_text(slot, out);
}

#define URL_EXAMPLE "such as \"http://10.0.0.9:8080/health\" or \"http://[fd00::9]/\""

/* Extracts the host of a URL without its brackets, and advances `*at` past it. */
static int parse_url_host(const char **at, char out[INET6_ADDRSTRLEN + 1],
			  struct config_errmsg *errmsg)
{
	bool bracket = **at == '[';
	const char *start = *at + bracket;
	size_t n = strcspn(start, bracket ? "]/" : ":/"), authority_len = strcspn(start, "/");

	if (memchr(start, '@', authority_len))
		return config_set_errmsg(
			errmsg,
			"a URL with a user name or password is not supported. Use a monitor of "
			"type \"script\"");
	if (bracket && start[n] != ']')
		return config_set_errmsg(errmsg,
					 "the closing bracket of the IPv6 address is missing");
	if (!bracket && memrchr(start, ':', authority_len) != memchr(start, ':', authority_len))
		return config_set_errmsg(errmsg, "an IPv6 address needs brackets, " URL_EXAMPLE);
	if (n == 0 || n > INET6_ADDRSTRLEN)
		return config_set_errmsg(
			errmsg, "the host must be an IP address. Host names are not supported");
	(void)snprintf(out, INET6_ADDRSTRLEN + 1, "%.*s", (int)n, start);
	if (bracket && !strchr(out, ':'))
		return config_set_errmsg(errmsg, "only an IPv6 address can be in brackets");
	*at = start + n + bracket;
	return 0;
}

/* Validates the optional port of a URL, and advances `*at` past it. */
static int parse_url_port(const char **at, struct config_errmsg *errmsg)
{
	char port[8];
	uint64_t number;
	size_t n;

	if (**at != ':')
		return 0;
	n = strcspn(++*at, "/");
	(void)snprintf(port, sizeof port, "%.*s", n < sizeof port ? (int)n : 0, *at);
	*at += n;
	if (parse_u64(port, 1, 65535, &number) < 0)
		return config_set_errmsg(errmsg, "the port must be a number from 1 to 65535");
	return 0;
}

static int parse_http_url(const struct config_slot *slot, const char *text,
			  struct config_errmsg *errmsg)
{
	char host[INET6_ADDRSTRLEN + 1];
	const char *at = text + strlen("http://");
	union config_address address;
	int r;

	if (strncmp(text, "https://", 8) == 0)
		at++;
	else if (strncmp(text, "http://", 7) != 0)
		return config_set_errmsg(errmsg,
					 "must begin with http:// or https://, " URL_EXAMPLE);
	r = parse_url_host(&at, host, errmsg);
	if (r >= 0 && hostname_is_valid(host))
		return config_set_errmsg(
			errmsg,
			"a health check must not depend on DNS. Use an IP address in the URL, and "
			"set host = \"%s\"",
			host);
	if (r >= 0)
		r = parse_host_address(host, &address, errmsg);
	if (r >= 0)
		r = parse_url_port(&at, errmsg);
	if (r < 0)
		return r;
	if (*at && *at != '/')
		return config_set_errmsg(
			errmsg, "unexpected text after the address. Write a URL " URL_EXAMPLE);
	for (const char *p = at; *p; p++)
		if (*p <= ' ' || *p > '~' || *p == '#')
			return config_set_errmsg(errmsg,
						 "spaces, # and non-ASCII characters must be "
						 "written as %%XX in a path");
	return config_set_text(slot, text);
}

static int parse_host_name(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	if (!hostname_is_valid(text))
		return config_set_errmsg(errmsg, "must be a host name such as \"www.example.org\"");
	return config_set_text(slot, text);
}

char *config_hide_url_path(const char *url)
{
	const char *path = url ? strchr(url + strlen("https://"), '/') : NULL;
	char *shown;

	if (!path || !path[1])
		return url ? strdup(url) : NULL;
	return asprintf(&shown, "%.*s/" REDACTED, (int)(path - url), url) < 0 ? NULL : shown;
}

static void print_url(struct config_slot *slot)
{
	const char *url = *(char *const *)slot->field;
	_cleanup_free_ char *shown = config_hide_url_path(url);

	config_put_text(slot, slot->hide_secrets ? shown : url);
}

/* ---- etcd endpoints ---- */

static int parse_etcd_endpoint(const struct config_slot *slot, const char *text,
			       struct config_errmsg *errmsg)
{
	size_t n = strlen(text);

	if ((strncmp(text, "http://", 7) != 0 && strncmp(text, "https://", 8) != 0) ||
	    n >= ETCD_URL_SIZE || strpbrk(text, " \t@") || text[n - 1] == '/')
		return config_set_errmsg(
			errmsg,
			"must be a URL such as \"https://192.0.2.20:2379\", with at "
			"most %d characters",
			ETCD_URL_SIZE - 1);
	return config_append_string(slot, text);
}

/* ---- types ---- */

#define LIST STRINGS("a list of addresses, such as [ \"10.0.0.1\", \"10.1.0.1\" ]")

TYPE(links, LIST, .parse = parse_link_address, .print = print_links);
TYPE(addresses, LIST, .parse = parse_canonical_address, STRING_VECTOR);
TYPE(address, STRING("an address in quotes"), .parse = parse_canonical_address, TEXT);
TYPE(host_name, STRING("a host name in quotes"), .parse = parse_host_name, TEXT);
TYPE(url, STRING("a URL in quotes"), .parse = parse_http_url, .print = print_url,
     .free = config_free_text);
TYPE(endpoints, STRINGS("a list of URLs in quotes"), .parse = parse_etcd_endpoint, STRING_VECTOR);
