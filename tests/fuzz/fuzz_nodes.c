/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks that a node can be added to the node list of any configuration text and removed again
 * without other changes.
 */
#include "lib/config/internal.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
const char *__lsan_default_suppressions(void);

/* Suppresses a known leak in libconfig; see fuzz_config.c. */
const char *__lsan_default_suppressions(void)
{
	return "leak:libconfig.so\n";
}

#define NEW_NODE "added-by-test"

static struct config_report report;

/*
 * Loads `text`. If `reference` is given, checks that both configurations have the same nodes, apart
 * from NEW_NODE.
 */
static struct config *load_and_compare_nodes(const char *text, const struct config *reference)
{
	struct config *config = NULL;

	if (config_load_text("fuzz", text, &config, &report) < 0)
		return NULL;
	for (uint8_t n = 0; reference && n < reference->n_nodes; n++)
		assert(strcmp(reference->nodes[n].name, config->nodes[n].name) == 0);
	return config;
}

static void rename_new_node(const char *text)
{
	static const struct node_config from = {.name = NEW_NODE, .n_links = 1},
					to = {.name = "renamed", .n_links = 1};
	_cleanup_free_ char *same = config_text_replace_node(text, &from, &from);
	_cleanup_free_ char *renamed = config_text_replace_node(text, &from, &to);

	assert(renamed && same && strcmp(same, text) == 0);
}

/* The edits of `service add` and `service remove`. An added entry can always be removed again. */
static void edit_groups(const char *text)
{
	static const char entry[] =
		"{ name = \"" NEW_NODE "\"; resources = ( { name = \"r\"; } ); }";
	_cleanup_free_ char *more = config_text_add_entry(text, NULL, "groups", entry);
	struct config *config = load_and_compare_nodes(text, NULL);

	for (int nested = 0; more && nested < 2; nested++) {
		_cleanup_free_ char *less =
			nested ? config_text_remove_entry(more, NEW_NODE, "resources", "r")
			       : config_text_remove_entry(more, NULL, "groups", NEW_NODE);

		assert(less || !config);
	}
	(void)config_free(config);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size), *more = NULL, *less = NULL;
	struct config *config, *grown = NULL, *shrunk = NULL;
	char entry[] = "{ name = \"" NEW_NODE "\"; links = [ \"203.0.113.77\" ]; }";

	assert(text);
	edit_groups(text);
	config = load_and_compare_nodes(text, NULL);
	more = config_text_add_node(text, NEW_NODE, entry);
	if (!more) {
		(void)config_free(config);
		return 0;
	}
	rename_new_node(more);
	less = config_text_remove_node(more, NEW_NODE);
	assert(less &&
	       !strstr(less, "203.0.113.77\" ]; }") == !strstr(text, "203.0.113.77\" ]; }"));
	if (config && config->n_nodes < NODES_MAX && config_find_node_slot(config, NEW_NODE) < 0) {
		grown = load_and_compare_nodes(more, config);
		shrunk = load_and_compare_nodes(less, config);
		/* Loading may fail if the number of links differs or only two votes remain. */
		assert(!grown || config_find_node(grown, NEW_NODE) == config->n_nodes);
		assert(!shrunk || (config_find_node(shrunk, NEW_NODE) < 0 &&
				   config_find_node_slot(shrunk, NEW_NODE) == config->n_nodes));
	}
	(void)config_free(config);
	(void)config_free(grown);
	(void)config_free(shrunk);
	return 0;
}
