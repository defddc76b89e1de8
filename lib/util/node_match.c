/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/node_match.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

enum { RANK_NONE, RANK_HOST, RANK_CASE, RANK_EXACT };

/* An IPv4 address has no domain. */
static bool adds_domain(const char *full, const char *host)
{
	size_t n = strlen(host);

	return n > 0 && !strchr(host, '.') && strncasecmp(full, host, n) == 0 && full[n] == '.' &&
	       full[strspn(full, "0123456789.")];
}

static int rank_name(const char *typed, const char *name)
{
	if (strcmp(typed, name) == 0)
		return RANK_EXACT;
	if (strcasecmp(typed, name) == 0)
		return RANK_CASE;
	return adds_domain(typed, name) || adds_domain(name, typed) ? RANK_HOST : RANK_NONE;
}

void node_match_offer(struct node_match *match, const char *name, int index)
{
	int rank = rank_name(match->typed, name);

	if (rank > match->rank)
		*match = (struct node_match){match->typed, rank, index};
	else if (rank == match->rank && rank != RANK_EXACT)
		match->index = -ENOTUNIQ;
}

int node_match_get(const struct node_match *match)
{
	return match->rank == RANK_NONE ? -ENOENT : match->index;
}
