/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Value types that name things on a node: interfaces, systemd units, processes, commands and fence
 * agents.
 */
#include "lib/config/internal.h"

#include "lib/util/unit_name.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#define UNIT_LEN_MAX  255
#define COMM_LEN_MAX  15 /* The kernel truncates process names to this length. */
#define AGENT_LEN_MAX 255
#define DIGITS	      "0123456789"
#define LETTERS	      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* ---- interfaces ---- */

bool config_is_valid_interface(const char *text)
{
	size_t n = strlen(text);

	return n > 0 && n < NET_IFNAME_MAX && !strpbrk(text, "/: ") && strcmp(text, ".") != 0 &&
	       strcmp(text, "..") != 0;
}

/*
 * Validates the name of a network interface, and stores it in a character array, an allocated
 * string or a list, depending on the key's type.
 */
static int parse_interface(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	const struct config_type *type = slot->key->type;
	char *const *words = type == &config_type_interfaces ? *(char ***)slot->field : NULL;

	if (!config_is_valid_interface(text))
		return config_set_errmsg(
			errmsg,
			"not a valid interface name (1 to %d characters without /, : or spaces)",
			NET_IFNAME_MAX - 1);
	for (size_t i = 0; words && words[i]; i++)
		if (strcmp(words[i], text) == 0)
			return config_set_errmsg(errmsg, "interface \"%s\" is listed twice", text);
	if (type == &config_type_interfaces)
		return config_append_string(slot, text);
	if (type == &config_type_interface)
		return config_set_text(slot, text);
	(void)snprintf(slot->field, NET_IFNAME_MAX, "%s", text);
	return 0;
}

static void print_interface_name(struct config_slot *slot)
{
	config_put_text(slot, slot->field);
}

/* ---- systemd ---- */

/* The first SUFFIXES_STARTABLE entries are the unit types that can be started and stopped. */
static const char *const unit_suffixes[] = {".service", ".socket", ".mount", ".automount",
					    ".swap",	".target", ".path",  ".timer",
					    ".device",	".slice",  ".scope"};
#define SUFFIXES_STARTABLE 8
#define SUFFIXES_ALL	   (sizeof unit_suffixes / sizeof *unit_suffixes)

/* Returns whether the unit name ends in `suffix` and has at least one character before it. */
static bool unit_has_suffix(const char *text, const char *suffix)
{
	size_t n = strlen(text), k = strlen(suffix);

	return n > k && strcmp(text + n - k, suffix) == 0;
}

static int check_unit_name(const char *text, size_t n_suffixes, struct config_errmsg *errmsg)
{
	size_t n = strlen(text), i = 0;

	if (n > UNIT_LEN_MAX || text[0] == '.' || strspn(text, LETTERS DIGITS ":-_.\\@") != n)
		return config_set_errmsg(errmsg, "not a valid systemd unit name");
	while (i < SUFFIXES_ALL && !unit_has_suffix(text, unit_suffixes[i]))
		i++;
	if (i == SUFFIXES_ALL)
		return config_set_errmsg(
			errmsg, "the unit type suffix is missing, as in \"%.100s.service\"", text);
	if (i >= n_suffixes)
		return config_set_errmsg(errmsg,
					 "units of this type cannot be started and stopped");
	if (text[n - strlen(unit_suffixes[i]) - 1] == '@')
		return config_set_errmsg(errmsg,
					 "a template cannot be used without an instance, such as "
					 "\"name@instance.service\"");
	return 0;
}

static int parse_unit_name(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	bool started = slot->key->type == &config_type_unit;
	int r = check_unit_name(text, started ? SUFFIXES_STARTABLE : SUFFIXES_ALL, errmsg);

	return r < 0 ? r : config_set_text(slot, text);
}

/* As on the command line, a name without a type is that of a service. */
static int parse_unit_list_item(const struct config_slot *slot, const char *text,
				struct config_errmsg *errmsg)
{
	char unit[UNIT_NAME_SIZE];
	int r;

	if (!unit_name_complete(text, unit))
		return config_set_errmsg(errmsg, "\"%.100s\" is not the name of a unit", text);
	r = check_unit_name(unit, SUFFIXES_STARTABLE, errmsg);
	return r < 0 ? r : config_append_string(slot, unit);
}

/* ---- programs ---- */

static int parse_process_name(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	size_t n = strlen(text);

	if (text[0] == '/' && n < 1024)
		return config_set_text(slot, text);
	if (n == 0 || strchr(text, '/'))
		return config_set_errmsg(
			errmsg,
			"must be the name of a program without /, or the full path of the program");
	if (n > COMM_LEN_MAX)
		return config_set_errmsg(
			errmsg,
			"the name has %zu bytes, but the kernel truncates process names to %d "
			"bytes. Use the full path of the program",
			n, COMM_LEN_MAX);
	return config_set_text(slot, text);
}

static int parse_fence_agent(const struct config_slot *slot, const char *text,
			     struct config_errmsg *errmsg)
{
	size_t n = strlen(text);
	bool name = strspn(text, LETTERS DIGITS "._-") == n && text[0] != '.' && text[0] != '-';

	if (n == 0 || n > AGENT_LEN_MAX || (text[0] != '/' && !name))
		return config_set_errmsg(
			errmsg,
			"must be the name of a fence agent, such as \"fence_ipmilan\", or the full "
			"path of one");
	return config_set_text(slot, text);
}

static int parse_command_word(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	if (!*(char ***)slot->field && text[0] != '/')
		return config_set_errmsg(
			errmsg, "program \"%.60s\" must be a full path, beginning with /", text);
	return config_append_string(slot, text);
}

static void print_command(struct config_slot *slot)
{
	char *const *words = *(char *const *const *)slot->field;

	for (size_t i = 0; words && words[i]; i++)
		config_put_list_element(slot, slot->hide_secrets && i > 0 ? REDACTED : words[i]);
}

/* ---- types ---- */

TYPE(interface, STRING("a name in quotes"), .parse = parse_interface, TEXT);
TYPE(interface_name, STRING("a name in quotes"), .parse = parse_interface,
     .print = print_interface_name);
TYPE(interfaces, STRINGS("a list of interface names, such as [ \"eth1\", \"eth2\" ]"),
     .parse = parse_interface, STRING_VECTOR);
TYPE(unit, STRING("the name of a unit in quotes"), .parse = parse_unit_name, TEXT);
TYPE(units, STRINGS("a list of unit names in quotes"), .parse = parse_unit_list_item,
     STRING_VECTOR);
TYPE(unit_watched, STRING("the name of a unit in quotes"), .parse = parse_unit_name, TEXT);
TYPE(process, STRING("a name in quotes"), .parse = parse_process_name, TEXT);
TYPE(fence_agent, STRING("the name of a fence agent in quotes"), .parse = parse_fence_agent, TEXT);
TYPE(command,
     .expect = "a list of strings, the program first, such as [ \"/usr/bin/app\", \"--daemon\" ]",
     .kinds = KIND_LIST, .any_text = true, .parse = parse_command_word, .print = print_command,
     .free = config_free_string_list);
