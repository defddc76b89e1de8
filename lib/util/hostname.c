/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Converts host names to node names and link addresses. */
#include "lib/util/hostname.h"

#include "lib/util/conftext.h"
#include "lib/util/hash.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#define NODE_NAME_MAX 31
#define CHECKSUM_LEN  7 /* "-" and six hexadecimal digits */

bool hostname_is_valid(const char *text)
{
	size_t n =
		strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.");

	return !text[n] && n < HOSTNAME_SIZE && isalnum((unsigned char)*text) &&
	       strspn(text, "0123456789.") < n;
}

void hostname_to_node_name(char *name)
{
	size_t label = strcspn(name, ".");

	if (strlen(name) <= NODE_NAME_MAX)
		return;
	name[label] = '\0';
	if (label > NODE_NAME_MAX)
		(void)snprintf(name + NODE_NAME_MAX - CHECKSUM_LEN, CHECKSUM_LEN + 1, "-%06x",
			       crc32c(0, name, label) & 0xffffff);
}

int hostname_get_node_name(char ret[HOSTNAME_SIZE])
{
	if (gethostname(ret, HOSTNAME_SIZE) < 0)
		return -errno;
	ret[HOSTNAME_SIZE - 1] = '\0';
	hostname_to_node_name(ret);
	return 0;
}

const char *hostname_resolve(const char *name, char ret[HOSTNAME_SIZE])
{
	struct addrinfo hints = {.ai_socktype = SOCK_DGRAM}, *all = NULL;
	int r = getaddrinfo(name, NULL, &hints, &all), family = AF_INET6;
	bool ambiguous = false;

	if (r != 0)
		return r == EAI_NONAME ? "the host name is unknown" : gai_strerror(r);
	for (const struct addrinfo *a = all; a; a = a->ai_next)
		if (a->ai_family == AF_INET)
			family = AF_INET;
	*ret = '\0';
	for (const struct addrinfo *a = all; a; a = a->ai_next) {
		char address[HOSTNAME_SIZE] = "";

		/*
		 * Skip loopback addresses: Debian maps the machine's own name to 127.0.1.1, which
		 * no peer can reach.
		 */
		if (a->ai_family != family ||
		    getnameinfo(a->ai_addr, a->ai_addrlen, address, sizeof address, NULL, 0,
				NI_NUMERICHOST) != 0 ||
		    strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0)
			continue;
		ambiguous |= *ret && strcmp(ret, address) != 0;
		memcpy(ret, address, sizeof address);
	}
	freeaddrinfo(all);
	if (!*ret)
		return "it resolves to a loopback address (see /etc/hosts)";
	return ambiguous ? "it resolves to several addresses" : NULL;
}

struct rewrite {
	FILE *out;
	/*
	 * The most recently scanned top-level key, and the most recently scanned key at any level.
	 */
	const char *section, *key;
	unsigned int line;
	int depth;
	bool failed;
	hostname_report_fn *report;
	void *userdata;
};

static bool is_key(const char *token, const char *name)
{
	return strncmp(token, name, strlen(name)) == 0 &&
	       conftext_token_end(token) == token + strlen(name);
}

static void write_link(struct rewrite *w, const char *name)
{
	char address[HOSTNAME_SIZE] = "", message[3 * HOSTNAME_SIZE];
	const char *problem = hostname_resolve(name, address);

	if (problem)
		(void)snprintf(message, sizeof message,
			       "cannot use \"%s\" in links: %s. Use an IP address", name, problem);
	else
		(void)snprintf(message, sizeof message,
			       "'holdfast config apply' stores \"%s\" as %s, so that heartbeats "
			       "do not depend on DNS",
			       name, address);
	w->failed |= problem != NULL;
	w->report(problem != NULL, w->line, message, w->userdata);
	(void)fprintf(w->out, "\"%s\" /* %s */", address, name);
}

/*
 * If the string `value` (`n` bytes) is a host name that must be resolved or shortened, writes its
 * replacement and returns true.
 */
static bool replace_string(struct rewrite *w, const char *value, size_t n)
{
	bool in_nodes = is_key(w->section, "nodes"), defines = in_nodes && is_key(w->key, "name");
	char name[HOSTNAME_SIZE] = "", message[3 * HOSTNAME_SIZE];

	if (n < sizeof name)
		memcpy(name, value, n);
	if (!hostname_is_valid(name))
		return false;
	if (in_nodes && is_key(w->key, "links")) {
		write_link(w, name);
		return true;
	}
	if (n <= NODE_NAME_MAX || !(defines || is_key(w->key, "nodes")))
		return false;
	hostname_to_node_name(name);
	(void)fprintf(w->out, "\"%s\"", name);
	(void)snprintf(message, sizeof message,
		       "'holdfast config apply' shortens this node name to \"%s\" (at most %d "
		       "characters). The host name does not need to be changed",
		       name, NODE_NAME_MAX);
	if (defines)
		w->report(false, w->line, message, w->userdata);
	return true;
}

int hostname_replace_in_config(char **text, hostname_report_fn *report, void *userdata)
{
	struct rewrite w = {
		.section = "", .key = "", .line = 1, .report = report, .userdata = userdata};
	_cleanup_free_ char *result = NULL;
	const char *at = *text, *end;
	size_t size;

	w.out = open_memstream(&result, &size);
	if (!w.out)
		return -ENOMEM;
	while (*at && (end = conftext_token_end(at))) {
		if (isalpha((unsigned char)*at)) {
			w.key = at;
			w.section = w.depth == 0 ? at : w.section;
		}
		w.depth += (strchr("({[", *at) != NULL) - (strchr(")}]", *at) != NULL);
		if (*at != '"' || !replace_string(&w, at + 1, (size_t)(end - at) - 2))
			(void)fwrite(at, 1, (size_t)(end - at), w.out);
		for (; at < end; at++)
			w.line += *at == '\n';
	}
	/* Copy an unclosed string or comment unchanged; the parser reports the error later. */
	(void)fputs(at, w.out);
	if (fclose(w.out) != 0 || !result)
		return -ENOMEM;
	if (w.failed)
		return -EINVAL;
	free(*text);
	*text = TAKE_PTR(result);
	return 0;
}
