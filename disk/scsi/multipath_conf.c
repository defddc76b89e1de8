/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parsers for the output of multipath-tools. */
#include "disk/scsi/multipath_conf.h"

#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

#define TOKEN_SIZE	  160
#define DEFAULT_POLLING_S 5
#define NUMBER_MAX	  1000000

static const char *skip_to_next_line(const char *line)
{
	line += strcspn(line, "\n");
	return line + (*line == '\n');
}

/* Copies the next word of the line without its quotes, and returns the position after it. */
static const char *read_token(const char *at, char ret[static TOKEN_SIZE])
{
	bool quoted;
	size_t n;

	at += strspn(at, " \t");
	quoted = *at == '"';
	at += quoted;
	n = strcspn(at, quoted ? "\"\n" : " \t\n");
	(void)snprintf(ret, TOKEN_SIZE, "%.*s", (int)(n < TOKEN_SIZE ? n : TOKEN_SIZE - 1), at);
	return at + n + (quoted && at[n] == '"');
}

static enum multipath_key parse_reservation_key(const char *value)
{
	return strcmp(value, "file") == 0 ? MULTIPATH_KEY_FILE : MULTIPATH_KEY_FIXED;
}

struct parser {
	const char *wwid;
	struct multipath_settings *settings;
	unsigned int depth;
	bool in_defaults, in_multipaths, saw_defaults;
	/*
	 * The state of the current entry in the section "multipaths". It is evaluated at the end of
	 * the entry, because the wwid may follow the reservation key.
	 */
	bool entry_matches;
	enum multipath_key entry_key;
};

static void enter_config_section(struct parser *p, const char *name)
{
	if (p->depth++ == 0) {
		p->in_defaults = strcmp(name, "defaults") == 0;
		p->in_multipaths = strcmp(name, "multipaths") == 0;
	}
	p->entry_matches = false;
	p->entry_key = MULTIPATH_KEY_NONE;
}

static void leave_config_section(struct parser *p)
{
	if (p->depth == 2 && p->entry_matches && p->entry_key != MULTIPATH_KEY_NONE) {
		p->settings->key = p->entry_key;
		p->settings->key_is_per_map = true;
	}
	p->saw_defaults |= p->depth == 1 && p->in_defaults;
	p->depth -= p->depth > 0;
}

static void apply_config_setting(struct parser *p, const char *name, const char *value)
{
	bool is_key = strcmp(name, "reservation_key") == 0;
	uint64_t number;

	if (p->depth == 1 && p->in_defaults) {
		if (is_key && !p->settings->key_is_per_map)
			p->settings->key = parse_reservation_key(value);
		if (strcmp(name, "polling_interval") == 0 &&
		    parse_u64(value, 1, NUMBER_MAX, &number) >= 0)
			p->settings->polling_interval_s = (unsigned int)number;
	} else if (p->depth == 2 && p->in_multipaths) {
		if (is_key)
			p->entry_key = parse_reservation_key(value);
		if (strcmp(name, "wwid") == 0)
			p->entry_matches = strcmp(value, p->wwid) == 0;
	}
}

bool multipath_conf_parse(const char *text, const char *wwid, struct multipath_settings *ret)
{
	struct parser p = {.wwid = wwid, .settings = ret};

	*ret = (struct multipath_settings){.polling_interval_s = DEFAULT_POLLING_S};
	for (const char *line = text; *line; line = skip_to_next_line(line)) {
		char name[TOKEN_SIZE], value[TOKEN_SIZE];
		const char *rest = read_token(line, name);

		(void)read_token(rest, value);
		if (name[0] == '#')
			continue;
		if (strcmp(name, "}") == 0)
			leave_config_section(&p);
		else if (rest[strspn(rest, " \t")] == '{')
			enter_config_section(&p, name);
		else
			apply_config_setting(&p, name, value);
	}
	if (!p.saw_defaults)
		*ret = (struct multipath_settings){.polling_interval_s = DEFAULT_POLLING_S};
	return p.saw_defaults;
}

enum multipath_queueing multipath_queueing_parse(const char *text, const char *device,
						 unsigned int *ret_checks)
{
	size_t n = strlen(device);

	*ret_checks = 0;
	for (const char *line = text; *line; line = skip_to_next_line(line)) {
		char value[TOKEN_SIZE], unit[TOKEN_SIZE];
		uint64_t number;

		if (strncmp(line, device, n) != 0 || line[n] != '|')
			continue;
		(void)read_token(read_token(line + n + 1, value), unit);
		if (strcmp(value, "on") == 0)
			return MULTIPATH_QUEUE_FOREVER;
		if (parse_u64(value, 0, NUMBER_MAX, &number) < 0)
			return MULTIPATH_QUEUE_NEVER;
		if (strcmp(unit, "chk") == 0)
			*ret_checks = (unsigned int)number;
		return MULTIPATH_QUEUE_LIMITED;
	}
	return MULTIPATH_MAP_UNKNOWN;
}
