/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks that a node can be added to the node list of any configuration text and removed again
 * without other changes.
 */
#include "include/config_editor.h"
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
static void edit_groups(const char *text, bool is_valid)
{
	const struct config_place group = {CONFIG_GROUP, NEW_NODE, NULL},
				  resource = {CONFIG_RESOURCE, "r", NEW_NODE};
	_cleanup_free_ char *edited = strdup(text);
	int r = config_editor_add(&edited, group, json_pack("{s:s}", "name", NEW_NODE))
		?: config_editor_add(&edited, resource, json_pack("{s:s}", "name", "r"))
		?: config_editor_remove(&edited, resource)
		?: config_editor_remove(&edited, group);

	assert(r == 0 || !is_valid);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct config_place node = {CONFIG_NODE, NEW_NODE, NULL};
	_cleanup_free_ char *text = strndup((const char *)data, size), *more = NULL, *less = NULL;
	struct config *config, *grown = NULL, *shrunk = NULL;
	int r;

	assert(text);
	config = load_and_compare_nodes(text, NULL);
	edit_groups(text, config);
	more = strdup(text);
	r = config_editor_add(&more, node,
			      json_pack("{s:s, s:[s]}", "name", NEW_NODE, "links", "203.0.113.77"));
	less = strdup(more);
	r = r
		    ?: config_editor_replace(
			       &less, node,
			       json_pack("{s:s, s:b}", "name", NEW_NODE, "removed", true));
	assert(r == 0 || !config);
	if (r == 0)
		rename_new_node(more);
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
