/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the secret values of this node, so that they can be removed wherever they appear (BK2). */
#include "lib/collect/internal.h"

#include "include/config_refs.h"
#include "lib/util/file.h"
#include "lib/util/lines.h"
#include "lib/util/hex.h"

#include <glob.h>
#include <string.h>

#define SECRET_FILE_MAX (16 * 1024)
/* Further lines that are shorter than this could be guessed on their own. */
#define LINE_MIN 8

static void add_lines_of_file(struct redactor *redactor, const char *path)
{
	_cleanup_free_ char *text = NULL;
	char *rest = NULL;
	size_t n, min = 1; /* The first line is a whole password, however short it is. */

	if (file_load(path, SECRET_FILE_MAX, &text, &n, NULL) < 0)
		return;
	n = lines_normalize(text, n, LONE_CR_ENDS_LINE);
	for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
		size_t length;

		line += strspn(line, " \t");
		for (length = strlen(line); length && strchr(" \t", line[length - 1]);)
			length--;
		if (length >= min)
			redactor_add_secret(redactor, line, length);
		min = length ? LINE_MIN : min;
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

static void add_reference(enum config_ref kind, const char *path, void *redactor)
{
	if (kind == CONFIG_REF_SECRET_FILE)
		add_lines_of_file(redactor, path);
}

static void add_witness_keys(struct redactor *redactor, const struct config *config)
{
	char text[2 * CONFIG_WITNESS_KEY_BYTES + 1];

	for (uint8_t n = 0; n < config->n_nodes; n++) {
		if (!config_is_keyless(config, n))
			continue;
		hex_encode(config->nodes[n].witness_key, CONFIG_WITNESS_KEY_BYTES, text);
		redactor_add_secret(redactor, text, strlen(text));
	}
	explicit_bzero(text, sizeof text);
}

struct redactor *collect_load_secrets(const struct config *config)
{
	struct redactor *redactor = require_memory(redactor_new());

	add_private_files(redactor);
	if (config) {
		config_visit_refs(config, add_reference, redactor);
		add_witness_keys(redactor, config);
	}
	return redactor;
}

void collect_filter_json(const struct redactor *redactor, json_t *json)
{
	const char *key;
	json_t *child;
	size_t i;

	if (json_is_string(json)) {
		_cleanup_free_ char *text =
			require_memory(redactor_filter_text(redactor, json_string_value(json)));

		/*
		 * Removing a binary secret can split a multibyte character. If the result is
		 * invalid UTF-8, hide the whole string.
		 */
		if (json_string_set(json, text) < 0 && json_string_set(json, REDACTED) < 0)
			(void)require_memory(NULL);
	}
	json_array_foreach (json, i, child) {
		collect_filter_json(redactor, child);
	}
	json_object_foreach (json, key, child) {
		collect_filter_json(redactor, child);
	}
}

void collect_public_config(const struct collector *c, const struct config *config)
{
	struct config_printer printer = {.config = config, .hide_secrets = true};
	_cleanup_free_ char *text = config_print_with_options(&printer, CONFIG_FILE, config);

	collect_text(c, "holdfast.conf", require_memory(text));
}
