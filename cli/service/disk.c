/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: checks what a disk would hide, and the owners of the data that move. */
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

#include <string.h>

/* Returns a sample of the node's files below the mount point, and adds to `accounts`. */
static const json_t *survey_node(struct service *s, const char *node, json_t *accounts)
{
	const json_t *entry, *survey = NULL;

	field_each (entry, s->resolved, "units") {
		const char *key;
		json_t *value;

		survey = service_run_step(
			s, node, field_get_string(entry, "unit"), "survey-files",
			json_pack("{s:O*}", "paths",
				  s->migration	  ? json_object_get(s->plan, "mount_points")
				  : s->local_data ? NULL
						  : s->data));
		s->problems += !survey;
		json_object_foreach (json_object_get(survey, "accounts"), key, value) {
			if (!string_array_contains(accounts, key))
				(void)json_array_append_new(accounts, json_string(key));
		}
	}
	return field_get_array(survey, "files");
}

/* A disk that is mounted is read where it is, because the other nodes may see an old state. */
static const char *choose_reader(const struct service *s, const char *node)
{
	json_t *instance;
	size_t i;

	json_array_foreach (s->instances, i, instance) {
		if (field_get_bool(instance, "mounted"))
			return field_get_string(instance, "node");
	}
	return node;
}

static void check_hidden_files(struct service *s, const char *node, const json_t *files)
{
	const json_t *result =
		service_run_step(s, choose_reader(s, node), s->unit, "search-disk",
				 json_pack("{s:s, s:O}", "device",
					   field_get_string(s->options, "disk"), "files", files));

	if (field_get_bool(result, "found"))
		return;
	s->problems++;
	text_printf(s->cli->err,
		    "%s: the disk would hide the files in %s, such as %s, and %s. Copy the "
		    "contents of that directory to the top of the disk, or rename the directory "
		    "if they are obsolete\n",
		    node, s->mount_point, json_string_value(json_array_get(files, 0)),
		    result ? "has no copy of them" : "cannot be compared with them");
}

/* Returns the number of accounts whose numeric ID differs between the nodes. */
static unsigned int compare_accounts(struct service *s, const json_t *accounts)
{
	json_auto_t *first = json_object();
	unsigned int differences = 0;
	const json_t *node, *name;

	field_each (node, s->plan, "nodes") {
		const json_t *result =
			service_run_step(s, json_string_value(node), s->unit, "resolve-accounts",
					 json_pack("{s:O}", "accounts", accounts));
		const char *account;
		json_t *id;

		s->problems += !result;
		/* The files of a missing account would belong to any account with its ID. */
		for (size_t i = 0; result && s->migration && (name = json_array_get(accounts, i));
		     i++)
			if (!json_object_get(json_object_get(result, "ids"),
					     json_string_value(name))) {
				differences++;
				text_printf(s->cli->err, "%s: %s does not exist here\n",
					    json_string_value(node), json_string_value(name));
			}
		json_object_foreach (json_object_get(result, "ids"), account, id) {
			const json_t *other = json_object_get(first, account);

			if (!other)
				(void)json_object_set_new(
					first, account,
					json_pack("{s:O, s:O}", "node", node, "id", id));
			if (!other || json_equal(id, json_object_get(other, "id")))
				continue;
			differences++;
			text_printf(s->cli->err, "%s: %s has the ID %u here, but %u on %s\n",
				    json_string_value(node), account,
				    (unsigned int)json_integer_value(id),
				    (unsigned int)field_get_int(other, "id"),
				    field_get_string(other, "node"));
		}
	}
	return differences;
}

void service_check_disk(struct service *s)
{
	json_auto_t *accounts = json_array();
	const json_t *node;

	if (!s->mount_point && !s->migration && (s->local_data || !json_array_size(s->data)))
		return;
	field_each (node, s->plan, "nodes") {
		const json_t *files = survey_node(s, json_string_value(node), accounts);

		if (json_array_size(files))
			check_hidden_files(s, json_string_value(node), files);
	}
	if (!compare_accounts(s, accounts))
		return;
	fputs("Files that move between nodes need the same numeric IDs on all. Stop the service,\n"
	      "change the IDs with usermod --uid or groupmod --gid, and then change the owner of\n"
	      "the account's files with chown.\n",
	      s->cli->err);
	s->problems += s->mount_point || s->migration;
}
