/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A heartbeat link as an object. In the file, it is one position in the `links` of every node. */
#include "lib/config/settings.h"

#include "include/config_node_names.h"
#include "lib/util/address.h"
#include "lib/util/parse.h"

#include <string.h>

/* Returns the index of the link with this number or address, or -EINVAL. */
static int find_link(const struct config *config, const char *name,
		     struct config_settings_error *error)
{
	struct sockaddr_storage address;
	uint64_t number;

	if (parse_u64(name, 1, config->n_links, &number) >= 0)
		return (int)number - 1;
	for (uint8_t n = 0; address_parse(name, &address) >= 0 && n < config->n_nodes; n++)
		for (uint8_t k = 0; k < config->nodes[n].n_links; k++)
			if (address_equal(&config->nodes[n].link[k], &address))
				return k;
	return settings_set_error(error, "NoSuchObject",
				  "there is no link '%.100s'. Give its number from 1 to %u, or an "
				  "address on it",
				  name, config->n_links);
}

/* Only a witness may lack a link. */
static const char *format_link(const struct node_config *node, int k, char ret[INET6_ADDRSTRLEN])
{
	return k < node->n_links && node->link[k].ss_family
		       ? config_format_link(&node->link[k], ret)
		       : "";
}

/* `address` is NULL to remove the link, and "" if the node lacks it. */
static int write_link(struct settings_edit *edit, const struct node_config *node, int link,
		      const char *address)
{
	const struct config_place place = {CONFIG_NODE, node->name, NULL};
	json_auto_t *written = config_editor_get(edit->text, place, "links");
	json_auto_t *links = json_is_string(written) ? json_pack("[O]", written)
						     : json_deep_copy(written) ?: json_array();
	size_t n;

	while (json_array_size(links) <= (size_t)link)
		if (json_array_append_new(links, json_string("")) < 0)
			return settings_refuse(edit, "out of memory");
	if (address)
		(void)json_array_set_new(links, (size_t)link, json_string(address));
	else
		(void)json_array_remove(links, (size_t)link);
	while ((n = json_array_size(links)) && !json_string_length(json_array_get(links, n - 1)))
		(void)json_array_remove(links, n - 1);
	return settings_check_edit(edit,
				   config_editor_set(&edit->text, place, "links", TAKE_PTR(links)));
}

static int assign_addresses(struct settings_edit *edit, int link, node_mask *ret_nodes)
{
	int r = 0;

	for (size_t i = 0; r >= 0 && i < edit->change->n; i++) {
		const struct config_assignment *a = &edit->change->assignments[i];
		int n = config_match_node(edit->config, a->key);

		if (n < 0 || edit->config->nodes[n].removed)
			return settings_set_error(
				edit->error, "NoSuchKey",
				"there is no node '%.100s'. The keys of a link are "
				"the nodes, as in %s=10.1.0.1",
				a->key, edit->config->nodes[0].name);
		*ret_nodes |= node_bit((uint8_t)n);
		r = write_link(edit, &edit->config->nodes[n], link, a->value ?: "");
	}
	return r;
}

static int add_link(struct settings_edit *edit)
{
	const struct config *config = edit->config;
	node_mask assigned = 0;
	int r;

	if (config->n_links == LINKS_MAX)
		return settings_refuse(edit, "a cluster can have at most %d links", LINKS_MAX);
	r = assign_addresses(edit, config->n_links, &assigned);
	for (uint8_t n = 0; r >= 0 && n < config->n_nodes; n++)
		if (!config->nodes[n].witness && !config->nodes[n].removed &&
		    !node_mask_has(assigned, n))
			r = settings_refuse(edit,
					    "every node but a witness needs an address on the new "
					    "link. Add %s=ADDRESS",
					    config->nodes[n].name);
	return r;
}

/* The later links get lower numbers, and the volumes must keep theirs. */
static int remove_link(struct settings_edit *edit, int link)
{
	const struct config *config = edit->config;
	int r = 0;

	if (config->storage.link == link + 1)
		return settings_refuse(edit,
				       "the volumes replicate over link %d. Choose another one "
				       "first: holdfast set storage replication_link=NUMBER",
				       link + 1);
	for (uint8_t n = 0; r >= 0 && n < config->n_nodes; n++)
		if (link < config->nodes[n].n_links)
			r = write_link(edit, &config->nodes[n], link, NULL);
	if (r >= 0 && config->storage.link > link) {
		char number[4];

		(void)snprintf(number, sizeof number, "%u", config->storage.link - 1U);
		r = settings_write(edit, (struct settings_target){CONFIG_STORAGE, config},
				   "replication_link", number);
	}
	return r;
}

int settings_edit_link(struct settings_edit *edit, const char *name,
		       const struct config_settings_change *change)
{
	int link;

	if (change->verb == CONFIG_VERB_ADD)
		return add_link(edit);
	link = find_link(edit->config, name, edit->error);
	if (link < 0)
		return link;
	return change->verb == CONFIG_VERB_REMOVE ? remove_link(edit, link)
						  : assign_addresses(edit, link, &(node_mask){0});
}

json_t *settings_describe_link(const struct config *config, const char *name,
			       struct config_settings_error *error)
{
	int link = find_link(config, name, error);
	json_t *keys = link < 0 ? NULL : json_array();
	const struct node_config *node;

	for (size_t i = 0; keys && (node = config_get_present_node(config, i)); i++)
		(void)json_array_append_new(
			keys, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:[]}", "key", node->name,
					"object", name, "value",
					format_link(node, link, (char[INET6_ADDRSTRLEN]){}),
					"default", "", "expects", "an address", "help",
					"The address of this node on the link.", "choices"));
	return keys;
}
