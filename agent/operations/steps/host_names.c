/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the names and addresses of nodes in a file, which a copy would get wrong (G16f). */
#include "agent/operations/steps/ledger.h"

#include <ctype.h>
#include <string.h>

uint64_t host_names_get_bit(const struct standby *s, const char *node)
{
	uint64_t bit = 1;
	const char *name;
	json_t *addresses;

	json_object_foreach (s->following.addresses, name, addresses) {
		if (strcmp(name, node) == 0)
			return bit;
		bit <<= 1;
	}
	return 0;
}

static bool is_name_character(char c)
{
	return isalnum((unsigned char)c) || c == '-' || c == '_';
}

/* Returns the length of `word` if it stands at `at`, and not as a part of a longer one. */
static size_t match_word(const char *at, const char *word)
{
	const size_t n = strlen(word);

	return n && strncasecmp(at, word, n) == 0 && !is_name_character(at[n]) ? n : 0;
}

/* Returns how many characters at `at` name this very node. */
static size_t match_nodes(const struct standby *s, const char *at, struct record *record)
{
	const char *name, *address;
	json_t *addresses;
	uint64_t bit = 1;
	size_t own = 0;

	json_object_foreach (s->following.addresses, name, addresses) {
		size_t n = match_word(at, name);

		if (n)
			record->names |= bit;
		each_string (address, addresses) {
			if (!match_word(at, address))
				continue;
			record->addresses |= bit;
			n = strlen(address);
		}
		if (strcmp(name, s->following.self) == 0)
			own = n;
		bit <<= 1;
	}
	return own;
}

void host_names_find(const struct standby *s, const char *text, struct record *record)
{
	_cleanup_free_ char *neutral = check_alloc(malloc(strlen(text) + 1));
	char fingerprint[FINGERPRINT_SIZE];
	size_t n = 0;

	/* The lines of a certificate are random text. */
	if (strstr(text, "-----BEGIN "))
		return;
	for (const char *at = text; *at;) {
		const bool begins_word = at == text || !is_name_character(at[-1]);
		const size_t own = begins_word ? match_nodes(s, at, record) : 0;

		if (*at == '#' || (*at == ';' && (at == text || at[-1] == '\n'))) {
			at += strcspn(at, "\n");
			continue;
		}
		neutral[n++] = own ? '\1' : *at;
		at += own ?: 1;
	}
	if (!record->names && !record->addresses)
		return;
	fingerprint_data(neutral, n, fingerprint);
	record->neutral = ledger_keep_text(fingerprint);
}
