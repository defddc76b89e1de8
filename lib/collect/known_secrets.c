/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the secret values of this node, so that they can be removed wherever they appear (BK2). */
#include "lib/collect/internal.h"

#include "include/config_refs.h"
#include "lib/util/file.h"

#include <glob.h>
#include <string.h>

#define SECRET_FILE_MAX (16 * 1024)
/*
 * The minimum length of a text that is only a possible secret, or a part of one. Shorter texts,
 * such as the argument "start", are too common to redact, and could be guessed on their own.
 */
#define WORD_MIN 8

struct search {
	struct redactor *redactor;
	const char *public_config;
	bool expects_secret; /* The previous argument was an option such as --password. */
};

static void add_lines_of_file(struct redactor *redactor, const char *path)
{
	_cleanup_free_ char *text = NULL;
	char *rest = NULL;
	size_t n, min = 1; /* The first line is a whole password, however short it is. */

	if (file_load(path, SECRET_FILE_MAX, &text, &n, NULL) < 0)
		return;
	for (char *line = strtok_r(text, "\r\n", &rest); line;
	     line = strtok_r(NULL, "\r\n", &rest)) {
		size_t length;

		line += strspn(line, " \t");
		for (length = strlen(line); length && strchr(" \t", line[length - 1]);)
			length--;
		if (length >= min)
			redactor_add_secret(redactor, line, length);
		min = length ? WORD_MIN : min;
	}
	explicit_bzero(text, n);
}

/*
 * Treats the contents of private files in the configuration directory as secrets. This finds
 * passwords even if their device was removed or the configuration cannot be parsed.
 */
static void add_private_files(struct redactor *redactor)
{
	glob_t found;
	struct stat st;

	if (glob(CONFIG_DIRECTORY "/{*,*/*}", GLOB_BRACE, NULL, &found) != 0)
		return;
	for (char **path = found.gl_pathv; *path; path++)
		if (stat(*path, &st) == 0 && S_ISREG(st.st_mode) &&
		    !(st.st_mode & (S_IROTH | S_IXUSR)) && !strstr(*path, ".conf"))
			add_lines_of_file(redactor, *path);
	globfree(&found);
}

/*
 * Treats each word of a hidden configuration value as a possible password, except for paths and for
 * words that also appear in the public configuration.
 */
static void add_private_words(struct search *s, const char *value)
{
	static const char separators[] = " \t\n=&;:@'\"";

	for (const char *word = value; *(word += strspn(word, separators));) {
		size_t n = strcspn(word, separators);
		bool names_secret =
			config_is_secret_name(word, n) && (*word == '-' || word[n] == '=');

		if (s->expects_secret)
			/* The password may itself contain separators. */
			redactor_add_secret(s->redactor, word, strcspn(word, " \t\n'\""));
		if (strncmp(word, "-p", 2) == 0 && n >= WORD_MIN && !names_secret)
			/*
			 * The password may follow an option letter directly, as in mysql
			 * -pPASSWORD.
			 */
			redactor_add_secret(s->redactor, word + 2, n - 2);
		else if (n >= WORD_MIN &&
			 (s->expects_secret ||
			  (!names_secret && !strchr("/-", *word) &&
			   !memmem(s->public_config, strlen(s->public_config), word, n))))
			redactor_add_secret(s->redactor, word, n);
		s->expects_secret = names_secret;
		word += n;
	}
}

static void add_reference(enum config_ref kind, const char *value, void *userdata)
{
	struct search *s = userdata;

	if (kind != CONFIG_REF_ARGUMENT)
		s->expects_secret = false;
	if (s->expects_secret) {
		redactor_add_secret(s->redactor, value, strlen(value));
		s->expects_secret = false;
	}
	if (kind == CONFIG_REF_SECRET_FILE)
		add_lines_of_file(s->redactor, value);
	else if (kind == CONFIG_REF_ARGUMENT || kind == CONFIG_REF_PARAMETER)
		add_private_words(s, value);
}

static char *print_public_config(const struct config *config)
{
	struct config_printer printer = {.config = config, .hide_secrets = true};

	return require_memory(config_print_with_options(&printer, CONFIG_FILE, config));
}

void redactor_load_secrets(struct redactor *redactor, const struct config *config)
{
	_cleanup_free_ char *text = config ? print_public_config(config) : NULL;

	add_private_files(redactor);
	if (config)
		config_visit_refs(config, add_reference,
				  &(struct search){.redactor = redactor, .public_config = text});
}

void collect_public_config(const struct collector *c, const struct config *config)
{
	_cleanup_free_ char *text = print_public_config(config);

	collect_text(c, "holdfast.conf", text);
}
