/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Gives a node another name and other addresses, wherever the text has them. */
#include "lib/config/internal.h"
#include "lib/config/scan.h"
#include "lib/util/address.h"
#include "lib/util/conftext.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* Prints the address of `to` if the string token is the address of `from` on the same link. */
static bool print_replaced_link(FILE *out, const char *at, const char *end,
				const struct node_config *from, const struct node_config *to)
{
	struct sockaddr_storage address;
	char text[INET6_ADDRSTRLEN];

	(void)snprintf(text, sizeof text, "%.*s", (int)(end - at - 2), at + 1);
	for (uint8_t k = 0; k < from->n_links; k++)
		if (address_parse(text, &address) >= 0 && address_equal(&address, &from->link[k]))
			return fprintf(out, "\"%s\"", address_format(&to->link[k], text)) > 0;
	return false;
}

/* Prints the string token with the name `to` if it is "FROM", or "FROM:PRIORITY". */
static bool print_replaced_name(FILE *out, const char *at, const char *end, const char *from,
				const char *to)
{
	size_t n = strlen(from);

	return strncmp(at + 1, from, n) == 0 && (at[n + 1] == '"' || at[n + 1] == ':') &&
	       fprintf(out, "\"%s%.*s", to, (int)(end - (at + n + 1)), at + n + 1) > 0;
}

char *config_text_replace_node(const char *text, const struct node_config *from,
			       const struct node_config *to)
{
	const char *nodes = scan_find_setting(text, "nodes");
	const char *entry = scan_is_name(nodes, "nodes")
				    ? scan_find_entry(scan_find_value(nodes), from->name)
				    : NULL;
	const char *entry_end = entry ? scan_skip_value(entry) : NULL;
	const char *key = "", *at = text, *end;
	char *ret = NULL;
	size_t size;
	int depth = 0; /* Deeper keys, such as the parameters of an agent, are not ours. */
	FILE *out = entry ? open_memstream(&ret, &size) : NULL;

	if (!out)
		return NULL;
	for (; *at && (end = conftext_token_end(at)); at = end) {
		bool is_value = *at == '"' && depth == 1, inside = at > entry && at < entry_end;
		bool replaced = false;

		depth += (*at == '{') - (*at == '}');
		key = isalpha((unsigned char)*at) ? at : key;
		if (is_value && inside && scan_is_name(key, "links"))
			replaced = print_replaced_link(out, at, end, from, to);
		else if (is_value && (scan_is_name(key, inside ? "name" : "nodes") ||
				      scan_is_name(key, "priorities")))
			replaced = print_replaced_name(out, at, end, from->name, to->name);
		if (!replaced)
			(void)fwrite(at, 1, (size_t)(end - at), out);
	}
	(void)fputs(at, out);
	if (fclose(out) == 0)
		return ret;
	free(ret);
	return NULL;
}
