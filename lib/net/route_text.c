/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Parses and formats routes and routing rules in the syntax of ip-route(8) and ip-rule(8). These
 * functions perform no I/O.
 */
#include "include/net.h"
#include "lib/net/ip.h"
#include "lib/util/parse.h"
#include "lib/util/errmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* The size of a token buffer, which is larger than any valid token. */
#define WORD_SIZE   (NET_IFNAME_MAX + 1)
#define TABLE_MAIN  254
#define TABLE_LOCAL 255

/* ---- reading ---- */

#define reject_route(why, ...) set_errmsg(why, NET_ROUTE_ERRMSG_SIZE, -EINVAL, __VA_ARGS__)

static struct net_prefix mask_host_bits(const struct net_prefix *prefix)
{
	struct net_prefix p = {.family = prefix->family, .length = prefix->length};

	memcpy(p.bytes, prefix->bytes, (p.length + 7U) / 8);
	if (p.length % 8)
		p.bytes[p.length / 8] &= (uint8_t)(0xff00 >> p.length % 8);
	return p;
}

static char *format_prefix(char buf[static NET_IP_STRLEN + 4], const struct net_prefix *prefix)
{
	struct net_ip ip = net_ip_from(prefix->family, prefix->bytes);

	net_ip_format(buf, &ip);
	if (prefix->length < net_ip_bits(prefix->family))
		(void)snprintf(buf + strlen(buf), 5, "/%u", prefix->length);
	return buf;
}

static int parse_prefix(const char *text, struct net_prefix *ret,
			char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	struct net_prefix p = {.family = strchr(text, ':') ? AF_INET6 : AF_INET}, net;
	char host[WORD_SIZE], corrected[NET_IP_STRLEN + 4];
	size_t n = strcspn(text, "/");
	uint64_t length = net_ip_bits(p.family);

	(void)snprintf(host, sizeof host, "%.*s", (int)n, text);
	if (inet_pton(p.family, host, p.bytes) != 1 ||
	    (text[n] && parse_u64(text + n + 1, 0, length, &length) < 0))
		return reject_route(errmsg, "\"%s\" is not a valid IPv4 or IPv6 address or prefix",
				    text);
	p.length = (uint8_t)length;
	net = mask_host_bits(&p);
	if (memcmp(net.bytes, p.bytes, sizeof p.bytes) != 0)
		return reject_route(errmsg, "%s is not a network address. Use %s", text,
				    format_prefix(corrected, &net));
	*ret = p;
	return 0;
}

static int parse_plain_address(const char *text, struct net_prefix *ret,
			       char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	return strchr(text, '/')
		       ? reject_route(errmsg, "%s must be an address without a prefix", text)
		       : parse_prefix(text, ret, errmsg);
}

static int parse_ranged_number(const char *text, uint32_t min, uint32_t max, uint32_t *ret,
			       char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	uint64_t n;

	if (parse_u64(text, min, max, &n) < 0)
		return reject_route(errmsg, "\"%s\" must be a number from %u to %u", text, min,
				    max);
	*ret = (uint32_t)n;
	return 0;
}

static int parse_via_option(const char *text, struct net_route *r,
			    char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	return parse_plain_address(text, &r->via, errmsg);
}

static int parse_src_option(const char *text, struct net_route *r,
			    char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	r->any_source = strcmp(text, "none") == 0;
	return r->any_source ? 0 : parse_plain_address(text, &r->from, errmsg);
}

static int parse_from_option(const char *text, struct net_route *r,
			     char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	r->any_source = strcmp(text, "all") == 0;
	return r->any_source ? 0 : parse_prefix(text, &r->from, errmsg);
}

static int parse_to_option(const char *text, struct net_route *r,
			   char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	return parse_prefix(text, &r->to, errmsg);
}

static int parse_interface_option(const char *text, struct net_route *r,
				  char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	if (strlen(text) >= sizeof r->interface || strchr(text, '/'))
		return reject_route(errmsg, "\"%s\" is not a valid interface name", text);
	(void)snprintf(r->interface, sizeof r->interface, "%s", text);
	return 0;
}

static int parse_table_option(const char *text, struct net_route *r,
			      char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	int k = 0;

	r->table = TABLE_MAIN;
	if (strcmp(text, "main") != 0)
		k = parse_ranged_number(text, 1, UINT32_MAX, &r->table, errmsg);
	return r->table == TABLE_LOCAL
		       ? reject_route(errmsg, "table 255 is reserved for the kernel")
		       : k;
}

static int parse_metric_option(const char *text, struct net_route *r,
			       char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	return parse_ranged_number(text, 1, UINT32_MAX, &r->metric, errmsg);
}

static int parse_mtu_option(const char *text, struct net_route *r,
			    char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	return parse_ranged_number(text, 68, 65535, &r->mtu, errmsg);
}

static int parse_suppress_option(const char *text, struct net_route *r,
				 char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	uint32_t length = 0;
	int k = parse_ranged_number(text, 0, 128, &length, errmsg);

	r->suppress = (uint8_t)(length + 1);
	return k;
}

/* Parses a firewall mark with an optional mask, such as "1", "0x10" or "0x10/0xf0". */
static int parse_fwmark_option(const char *text, struct net_route *r,
			       char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	char *end;
	unsigned long mark = strtoul(text, &end, 0), mask = UINT32_MAX;

	if (end != text && *end == '/')
		mask = strtoul(end + 1, &end, 0);
	if (!strchr("0123456789", *text) || *end || mark == 0 || mark > UINT32_MAX || mask == 0 ||
	    mask > UINT32_MAX)
		return reject_route(errmsg, "\"%s\" is not a valid fwmark, such as 1 or 0x10/0xf0",
				    text);
	r->mark = (uint32_t)mark;
	r->mark_mask = (uint32_t)mask;
	return 0;
}

enum { ROUTE = 1, RULE = 2 };

static const struct keyword {
	const char *name;
	unsigned int applies_to;
	int (*read)(const char *text, struct net_route *r,
		    char errmsg[static NET_ROUTE_ERRMSG_SIZE]);
} keywords[] = {
	{"via", ROUTE, parse_via_option},
	{"src", ROUTE, parse_src_option},
	{"dev", ROUTE, parse_interface_option},
	{"metric", ROUTE, parse_metric_option},
	{"mtu", ROUTE, parse_mtu_option},
	{"from", RULE, parse_from_option},
	{"to", RULE, parse_to_option},
	{"iif", RULE, parse_interface_option},
	{"fwmark", RULE, parse_fwmark_option},
	{"suppress_prefixlength", RULE, parse_suppress_option},
	{"priority", RULE, parse_metric_option},
	{"table", ROUTE | RULE, parse_table_option},
	{"lookup", RULE, parse_table_option}, /* `ip rule` prints "lookup" for "table". */
};
#define KEYWORD_COUNT (sizeof keywords / sizeof *keywords)

/* Extracts the next token, or "" at the end of the text. */
static const char *next_token(const char **text, char ret[static WORD_SIZE])
{
	size_t n;

	*text += strspn(*text, " \t");
	n = strcspn(*text, " \t");
	(void)snprintf(ret, WORD_SIZE, "%.*s", (int)n, *text);
	*text += n;
	return ret;
}

static int reject_unknown_route_keyword(const char *name, unsigned int of,
					char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	int n = snprintf(errmsg, NET_ROUTE_ERRMSG_SIZE,
			 "unknown keyword \"%s\". Valid keywords:", name);

	for (size_t i = 0; i < KEYWORD_COUNT && n < NET_ROUTE_ERRMSG_SIZE; i++)
		if (keywords[i].applies_to & of && keywords[i].read != parse_table_option)
			n += snprintf(errmsg + n, NET_ROUTE_ERRMSG_SIZE - (size_t)n, " %s,",
				      keywords[i].name);
	if (n < NET_ROUTE_ERRMSG_SIZE)
		(void)snprintf(errmsg + n, NET_ROUTE_ERRMSG_SIZE - (size_t)n, " table%s",
			       of == ROUTE ? ", onlink" : "");
	return -EINVAL;
}

static int parse_keyword_and_value(const char *name, const char **text, struct net_route *r,
				   unsigned int *seen, char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	unsigned int of = r->rule ? RULE : ROUTE;
	char value[WORD_SIZE];
	size_t i = 0;

	if (!r->rule && strcmp(name, "onlink") == 0) {
		r->onlink = true;
		return 0;
	}
	while (i < KEYWORD_COUNT &&
	       (!(keywords[i].applies_to & of) || strcmp(keywords[i].name, name) != 0))
		i++;
	if (i == KEYWORD_COUNT)
		return reject_unknown_route_keyword(name, of, errmsg);
	if (*seen & 1U << i)
		return reject_route(errmsg, "\"%s\" is given twice", name);
	*seen |= 1U << i;
	if (!*next_token(text, value))
		return reject_route(errmsg, "a value is missing after \"%s\"", name);
	return keywords[i].read(value, r, errmsg);
}

int net_route_family(const struct net_route *r)
{
	const uint8_t all[] = {r->to.family, r->from.family, r->via.family};
	int family = 0;

	for (size_t i = 0; i < sizeof all; i++) {
		if (family && all[i] && all[i] != family)
			return -EINVAL;
		family = all[i] ? all[i] : family;
	}
	return family;
}

static int check_route_consistency(const struct net_route *r,
				   char errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	if (net_route_family(r) < 0)
		return reject_route(errmsg,
				    "IPv4 and IPv6 addresses cannot be mixed in one route or rule");
	if (r->rule && !r->table)
		return reject_route(errmsg, "a rule needs a table, such as \"table 100\"");
	if (r->onlink && !r->via.family)
		return reject_route(errmsg, "onlink needs a gateway, such as \"via 10.0.0.1\"");
	return 0;
}

int net_route_parse(const char *text, bool rule, struct net_route *ret,
		    char ret_errmsg[static NET_ROUTE_ERRMSG_SIZE])
{
	struct net_route r = {.rule = rule};
	char word[WORD_SIZE];
	unsigned int seen = 0;
	int k = 0;

	if (!rule && strcmp(next_token(&text, word), "default") != 0)
		k = strpbrk(word, ".:")
			    ? parse_prefix(word, &r.to, ret_errmsg)
			    : reject_route(ret_errmsg, "must begin with its destination, such as "
						       "default or 10.9.0.0/16");
	while (k >= 0 && *next_token(&text, word))
		k = parse_keyword_and_value(word, &text, &r, &seen, ret_errmsg);
	if (k >= 0)
		k = check_route_consistency(&r, ret_errmsg);
	if (k >= 0)
		*ret = r;
	return k;
}

/* ---- writing ---- */

#define append_text(buf, ...) \
	(void)snprintf(strchr(buf, 0), NET_ROUTE_STRLEN - strlen(buf), __VA_ARGS__)

static void append_prefix_option(char buf[static NET_ROUTE_STRLEN], const char *word,
				 const struct net_prefix *prefix)
{
	char text[NET_IP_STRLEN + 4];

	if (prefix->family)
		append_text(buf, " %s %s", word, format_prefix(text, prefix));
}

static void append_number_option(char buf[static NET_ROUTE_STRLEN], const char *word, uint32_t n)
{
	if (n)
		append_text(buf, " %s %u", word, n);
}

static void append_table_option(char buf[static NET_ROUTE_STRLEN], const struct net_route *r)
{
	if (r->table == TABLE_MAIN)
		append_text(buf, " table main");
	else
		append_number_option(buf, "table", r->table);
}

static void append_rule_options(char buf[static NET_ROUTE_STRLEN], const struct net_route *r)
{
	if (r->any_source)
		append_text(buf, " from all");
	append_prefix_option(buf, "from", &r->from);
	append_prefix_option(buf, "to", &r->to);
	if (r->interface[0])
		append_text(buf, " iif %s", r->interface);
	if (r->mark)
		append_text(buf, " fwmark 0x%x", r->mark);
	if (r->mark && r->mark_mask != UINT32_MAX)
		append_text(buf, "/0x%x", r->mark_mask);
	append_table_option(buf, r);
	if (r->suppress)
		append_text(buf, " suppress_prefixlength %u", r->suppress - 1U);
	append_number_option(buf, "priority", r->metric);
}

char *net_route_format(char buf[static NET_ROUTE_STRLEN], const struct net_route *route)
{
	const struct net_route *r = route;
	char text[NET_IP_STRLEN + 4];

	buf[0] = '\0';
	if (r->rule) {
		append_rule_options(buf, r);
		return memmove(buf, buf + 1, strlen(buf)); /* Remove the leading blank. */
	}
	append_text(buf, "%s", r->to.family ? format_prefix(text, &r->to) : "default");
	append_prefix_option(buf, "via", &r->via);
	if (r->interface[0])
		append_text(buf, " dev %s", r->interface);
	if (r->any_source)
		append_text(buf, " src none");
	append_prefix_option(buf, "src", &r->from);
	append_table_option(buf, r);
	append_number_option(buf, "metric", r->metric);
	append_number_option(buf, "mtu", r->mtu);
	if (r->onlink)
		append_text(buf, " onlink");
	return buf;
}
