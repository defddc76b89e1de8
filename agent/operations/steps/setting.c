/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the lines that probably set the address and the port of a server. */
#include "agent/operations/steps/standby.h"

#include <fnmatch.h>
#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
#define NAME_SIZE_MAX	40

struct search {
	const char *address; /* on which the server listens now */
	int score;
	char text[PATH_LENGTH_MAX + 100];
};

static bool matches(const char *pattern, const char *text)
{
	return fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static void rate_line(const struct manifest_line *line, void *userdata)
{
	struct search *search = userdata;
	const char *start = line->text + strspn(line->text, " \t\"<");
	const size_t length = strspn(start, NAME_CHARACTERS);
	bool is_loopback = matches("@(127.*|::1)", search->address);
	bool has_address =
		strstr(start, search->address) || (is_loopback && strstr(start, "localhost"));
	char name[NAME_SIZE_MAX];
	int score = 0;

	(void)snprintf(name, sizeof name, "%.*s", (int)length, start);
	/* A comment counts only if it looks like a default setting, and not like a sentence. */
	if (line->is_comment && start != line->text && !strspn(start + length, "=:"))
		return;
	if (matches("*@(listen|bind|interface)*", name))
		score += 4;
	else if (matches("*@(address|host|local)*", name))
		score += 1;
	if (has_address)
		score += 3;
	if (score < 3)
		return;
	if (!line->is_comment)
		score += 2;
	if (score <= search->score || !*name)
		return;
	search->score = score;
	/* The rest of the line may have a secret. */
	(void)snprintf(search->text, sizeof search->text, "'%s' in %s, line %u", name,
		       line->file->path, line->number);
}

json_t *setting_find_address(const struct standby *s, const json_t *)
{
	_cleanup_(manifest_free) struct manifest manifest = {0};
	const struct listening_socket_list listeners = application_list_listeners(s->unit);
	json_auto_t *words = unit_list_start_words(s->unit);
	struct search search = {.address = "0.0.0.0"};

	if (listeners.n)
		search.address = listeners.items[0].address;
	for (size_t i = 0; i < json_array_size(words); i++)
		if (strstr(strings_get(words, i), search.address))
			return message_json(address_setting,
					    .setting = message_format("ExecStart= of %s", s->unit));
	manifest_collect(s, &manifest);
	manifest_for_each_line(s, &manifest.files, rate_line, &search);
	for (size_t i = 0; !*search.text && i < manifest.files.n; i++)
		if (matches("*.@(cfg|cnf|conf|ini|toml|yaml|yml)", manifest.files.files[i]->path) &&
		    !strstr(manifest.files.files[i]->path, "/systemd/"))
			(void)snprintf(search.text, sizeof search.text, "%s",
				       manifest.files.files[i]->path);
	return message_json(address_setting, .setting = search.text);
}

struct port_search {
	char pattern[40];
	bool found;
};

static void look_for_port(const struct manifest_line *line, void *userdata)
{
	struct port_search *search = userdata;

	search->found |= !line->is_comment && matches(search->pattern, line->text);
}

bool setting_mentions_port(const char *unit, uint16_t port)
{
	char *none[] = {NULL};
	const struct standby s = {.unit = unit,
				  .profile = profile_find(unit, false),
				  .mounts = none,
				  .compared_paths = none,
				  .local_directories = none};
	_cleanup_(manifest_free) struct manifest manifest = {0};
	json_auto_t *words = unit_list_start_words(unit);
	struct port_search search = {0};
	const char *word;

	(void)snprintf(search.pattern, sizeof search.pattern, "?(*[!0-9])%u?([!0-9]*)", port);
	each_string (word, words)
		if (matches(search.pattern, word))
			return true;
	manifest_collect(&s, &manifest);
	manifest_for_each_line(&s, &manifest.files, look_for_port, &search);
	return search.found;
}
