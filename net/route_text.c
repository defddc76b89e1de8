/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Routes and rules as people write them, in the words of ip-route(8) and ip-rule(8). Pure. */
#include "include/net.h"
#include "net/ip.h"
#include "util/parse.h"
#include "util/why.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define WORD_SIZE   (NET_IFNAME_MAX + 1) /* no valid one is as long */
#define TABLE_MAIN  254
#define TABLE_LOCAL 255

/* ---- reading ---- */

#define refuse(why, ...) say_why(why, NET_ROUTE_WHY, -EINVAL, __VA_ARGS__)

static struct net_prefix without_host_part(const struct net_prefix *prefix)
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

static int read_prefix(const char *text, struct net_prefix *ret, char why[static NET_ROUTE_WHY])
{
	struct net_prefix p = {.family = strchr(text, ':') ? AF_INET6 : AF_INET}, net;
	char host[WORD_SIZE], right[NET_IP_STRLEN + 4];
	size_t n = strcspn(text, "/");
	uint64_t length = net_ip_bits(p.family);

	(void)snprintf(host, sizeof host, "%.*s", (int)n, text);
	if (inet_pton(p.family, host, p.bytes) != 1 ||
	    (text[n] && parse_u64(text + n + 1, 0, length, &length) < 0))
		return refuse(why, "\"%s\" is not an IPv4 or IPv6 address with or without prefix",
			      text);
	p.length = (uint8_t)length;
	net = without_host_part(&p);
	if (memcmp(net.bytes, p.bytes, sizeof p.bytes) != 0)
		return refuse(why, "%s is an address within a network. Write %s", text,
			      format_prefix(right, &net));
	*ret = p;
	return 0;
}

static int read_address(const char *text, struct net_prefix *ret, char why[static NET_ROUTE_WHY])
{
	return strchr(text, '/') ? refuse(why, "%s must be an address without a prefix", text)
				 : read_prefix(text, ret, why);
}

static int read_number(const char *text, uint32_t least, uint32_t most, uint32_t *ret,
		       char why[static NET_ROUTE_WHY])
{
	uint64_t n;

	if (parse_u64(text, least, most, &n) < 0)
		return refuse(why, "\"%s\" must be a number from %u to %u", text, least, most);
	*ret = (uint32_t)n;
	return 0;
}

static int read_via(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	return read_address(text, &r->via, why);
}

static int read_source(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	r->any_source = strcmp(text, "none") == 0;
	return r->any_source ? 0 : read_address(text, &r->from, why);
}

static int read_from(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	r->any_source = strcmp(text, "all") == 0;
	return r->any_source ? 0 : read_prefix(text, &r->from, why);
}

static int read_to(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	return read_prefix(text, &r->to, why);
}

static int read_interface(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	if (strlen(text) >= sizeof r->interface || strchr(text, '/'))
		return refuse(why, "\"%s\" is not a valid name of an interface", text);
	(void)snprintf(r->interface, sizeof r->interface, "%s", text);
	return 0;
}

static int read_table(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	int k = 0;

	r->table = TABLE_MAIN;
	if (strcmp(text, "main") != 0)
		k = read_number(text, 1, UINT32_MAX, &r->table, why);
	return r->table == TABLE_LOCAL ? refuse(why, "table 255 belongs to the kernel") : k;
}

static int read_metric(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	return read_number(text, 1, UINT32_MAX, &r->metric, why);
}

static int read_mtu(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	return read_number(text, 68, 65535, &r->mtu, why);
}

static int read_suppress(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	uint32_t length = 0;
	int k = read_number(text, 0, 128, &length, why);

	r->suppress = (uint8_t)(length + 1);
	return k;
}

/* "1", "0x10" or "0x10/0xf0" */
static int read_mark(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY])
{
	char *end;
	unsigned long mark = strtoul(text, &end, 0), mask = UINT32_MAX;

	if (end != text && *end == '/')
		mask = strtoul(end + 1, &end, 0);
	if (!strchr("0123456789", *text) || *end || mark == 0 || mark > UINT32_MAX || mask == 0 ||
	    mask > UINT32_MAX)
		return refuse(why, "\"%s\" is not a mark, such as 1 or 0x10/0xf0", text);
	r->mark = (uint32_t)mark;
	r->mark_mask = (uint32_t)mask;
	return 0;
}

enum { ROUTE = 1, RULE = 2 };

static const struct word {
	const char *name;
	unsigned int of;
	int (*read)(const char *text, struct net_route *r, char why[static NET_ROUTE_WHY]);
} words[] = {
	{"via", ROUTE, read_via},	 {"src", ROUTE, read_source},
	{"dev", ROUTE, read_interface},	 {"metric", ROUTE, read_metric},
	{"mtu", ROUTE, read_mtu},	 {"from", RULE, read_from},
	{"to", RULE, read_to},		 {"iif", RULE, read_interface},
	{"fwmark", RULE, read_mark},	 {"suppress_prefixlength", RULE, read_suppress},
	{"priority", RULE, read_metric}, {"table", ROUTE | RULE, read_table},
	{"lookup", RULE, read_table}, /* as `ip rule` shows it */
};
#define WORDS (sizeof words / sizeof *words)

/* The next word of a text, "" at its end. */
static const char *take_word(const char **text, char ret[static WORD_SIZE])
{
	size_t n;

	*text += strspn(*text, " \t");
	n = strcspn(*text, " \t");
	(void)snprintf(ret, WORD_SIZE, "%.*s", (int)n, *text);
	*text += n;
	return ret;
}

static int refuse_word(const char *name, unsigned int of, char why[static NET_ROUTE_WHY])
{
	int n = snprintf(why, NET_ROUTE_WHY, "\"%s\" is not known here. There are", name);

	for (size_t i = 0; i < WORDS && n < NET_ROUTE_WHY; i++)
		if (words[i].of & of && words[i].read != read_table)
			n += snprintf(why + n, NET_ROUTE_WHY - (size_t)n, " %s,", words[i].name);
	if (n < NET_ROUTE_WHY)
		(void)snprintf(why + n, NET_ROUTE_WHY - (size_t)n, " table%s",
			       of == ROUTE ? ", onlink" : "");
	return -EINVAL;
}

/* One word and its value. */
static int read_pair(const char *name, const char **text, struct net_route *r, unsigned int *seen,
		     char why[static NET_ROUTE_WHY])
{
	unsigned int of = r->rule ? RULE : ROUTE;
	char value[WORD_SIZE];
	size_t i = 0;

	if (!r->rule && strcmp(name, "onlink") == 0) {
		r->onlink = true;
		return 0;
	}
	while (i < WORDS && (!(words[i].of & of) || strcmp(words[i].name, name) != 0))
		i++;
	if (i == WORDS)
		return refuse_word(name, of, why);
	if (*seen & 1U << i)
		return refuse(why, "\"%s\" is there twice", name);
	*seen |= 1U << i;
	if (!*take_word(text, value))
		return refuse(why, "a value is missing after \"%s\"", name);
	return words[i].read(value, r, why);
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

static int check_whole(const struct net_route *r, char why[static NET_ROUTE_WHY])
{
	if (net_route_family(r) < 0)
		return refuse(why, "IPv4 and IPv6 addresses cannot be in one route or rule");
	if (r->rule && !r->table)
		return refuse(why, "a rule needs a table, such as \"table 100\"");
	if (r->onlink && !r->via.family)
		return refuse(why, "onlink needs a gateway, such as \"via 10.0.0.1\"");
	return 0;
}

int net_route_parse(const char *text, bool rule, struct net_route *ret,
		    char ret_why[static NET_ROUTE_WHY])
{
	struct net_route r = {.rule = rule};
	char word[WORD_SIZE];
	unsigned int seen = 0;
	int k = 0;

	if (!rule && strcmp(take_word(&text, word), "default") != 0)
		k = strpbrk(word, ".:")
			    ? read_prefix(word, &r.to, ret_why)
			    : refuse(ret_why, "must begin with its destination, such as "
					      "default or 10.9.0.0/16");
	while (k >= 0 && *take_word(&text, word))
		k = read_pair(word, &text, &r, &seen, ret_why);
	if (k >= 0)
		k = check_whole(&r, ret_why);
	if (k >= 0)
		*ret = r;
	return k;
}

/* ---- writing ---- */

#define add(buf, ...) (void)snprintf(strchr(buf, 0), NET_ROUTE_STRLEN - strlen(buf), __VA_ARGS__)

static void add_prefix(char buf[static NET_ROUTE_STRLEN], const char *word,
		       const struct net_prefix *prefix)
{
	char text[NET_IP_STRLEN + 4];

	if (prefix->family)
		add(buf, " %s %s", word, format_prefix(text, prefix));
}

static void add_number(char buf[static NET_ROUTE_STRLEN], const char *word, uint32_t n)
{
	if (n)
		add(buf, " %s %u", word, n);
}

static void add_table(char buf[static NET_ROUTE_STRLEN], const struct net_route *r)
{
	if (r->table == TABLE_MAIN)
		add(buf, " table main");
	else
		add_number(buf, "table", r->table);
}

static void add_rule(char buf[static NET_ROUTE_STRLEN], const struct net_route *r)
{
	if (r->any_source)
		add(buf, " from all");
	add_prefix(buf, "from", &r->from);
	add_prefix(buf, "to", &r->to);
	if (r->interface[0])
		add(buf, " iif %s", r->interface);
	if (r->mark)
		add(buf, " fwmark 0x%x", r->mark);
	if (r->mark && r->mark_mask != UINT32_MAX)
		add(buf, "/0x%x", r->mark_mask);
	add_table(buf, r);
	if (r->suppress)
		add(buf, " suppress_prefixlength %u", r->suppress - 1U);
	add_number(buf, "priority", r->metric);
}

char *net_route_format(char buf[static NET_ROUTE_STRLEN], const struct net_route *route)
{
	const struct net_route *r = route;
	char text[NET_IP_STRLEN + 4];

	buf[0] = '\0';
	if (r->rule) {
		add_rule(buf, r);
		return memmove(buf, buf + 1, strlen(buf)); /* without the first blank */
	}
	add(buf, "%s", r->to.family ? format_prefix(text, &r->to) : "default");
	add_prefix(buf, "via", &r->via);
	if (r->interface[0])
		add(buf, " dev %s", r->interface);
	if (r->any_source)
		add(buf, " src none");
	add_prefix(buf, "src", &r->from);
	add_table(buf, r);
	add_number(buf, "metric", r->metric);
	add_number(buf, "mtu", r->mtu);
	if (r->onlink)
		add(buf, " onlink");
	return buf;
}
