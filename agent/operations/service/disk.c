/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: checks a disk's reservations, what it hides, and the data's owners. */
#include "agent/operations/service/service.h"

#include <string.h>

void service_choose_reservation(struct service *s)
{
	const struct reservation_request *request = &s->draft.reservation;
	const char *node;

	if (!request->present)
		return;
	each_string (node, s->draft.nodes) {
		json_t *input = message_encode(reservation_request, request);
		const struct reservation_report found = message_decode(
			reservation_report,
			service_try_step(s, node, s->unit, "test-reservation", input));

		if (!found.present)
			service_refuse(s,
				       "a disk can be added only while %s is online, and has this "
				       "version of Holdfast",
				       node);
		if (*found.obstacle)
			s->request.not_reserved_because = message_format(
				"%s cannot reserve %s (%s)", node, request->device, found.obstacle);
		else if (!found.possible)
			service_refuse(s,
				       "nothing was changed, because %s cannot use %s: %s. Correct "
				       "that, and repeat this command",
				       node, request->device, found.error);
	}
	if (*s->request.not_reserved_because)
		service_redraft(s);
}

void service_print_reservation(const struct service *s, json_t *out)
{
	if (*s->request.not_reserved_because)
		plan_add_line(out, "Its disk gets no reservation, because %s.",
			      s->request.not_reserved_because);
	else if (s->draft.new_disk.present)
		plan_add_line(out, "%s will be reserved, so that only the owner can write to it.",
			      s->draft.new_disk.device);
}

/* Returns the directories whose files must have the same owners on all nodes, or NULL. */
static json_t *get_moving_paths(const struct service *s)
{
	if (s->migration)
		return s->draft.mount_points;
	return s->local_data ? NULL : s->data;
}

/* Returns a sample of the node's files below the mount point, and adds to `accounts`. */
static json_t *survey_node(struct service *s, const char *node, json_t *accounts)
{
	struct file_survey survey = {0};

	each_item (entry, s->resolved.units) {
		json_t *input = message_json(storage_request, .paths = get_moving_paths(s)), *value;
		const char *account;

		survey = message_decode(
			file_survey, service_run_step(s, node, entry->unit, "survey-files", input));
		if (!survey.present)
			s->problems++;
		json_object_foreach (survey.accounts, account, value) {
			strings_add(accounts, account);
		}
	}
	return survey.files;
}

/* A disk that is mounted is read where it is, because the other nodes may see an old state. */
static const char *choose_reader(const struct service *s, const char *node)
{
	each_item (instance, s->instances)
		if (instance->mounted)
			return instance->node;
	return node;
}

static void check_hidden_files(struct service *s, const char *node, json_t *files)
{
	json_t *input = message_json(storage_request, .device = s->request.disk, .files = files);
	const struct disk_search result =
		message_decode(disk_search, service_run_step(s, choose_reader(s, node), s->unit,
							     "search-disk", input));

	if (result.found)
		return;
	s->problems++;
	service_warn(s,
		     "%s: the disk would hide the files in %s, such as %s, and %s. Copy the "
		     "contents of that directory to the top of the disk, or rename the directory "
		     "if they are obsolete",
		     node, s->mount_point, strings_get(files, 0),
		     result.present ? "has no copy of them" : "cannot be compared with them");
}

/* Returns whether the account has one ID. `nodes` has the reply of each node of the plan. */
static bool compare_account(const struct service *s, const char *account,
			    const struct account_ids *nodes)
{
	const char *node, *first_node = NULL;
	json_int_t first_id = 0;
	bool same = true;

	each_string (node, s->draft.nodes) {
		const json_t *id = json_object_get(nodes[node_i].ids, account);

		/* The files of a missing account would belong to any account with its ID. */
		if (!id && nodes[node_i].present && s->migration) {
			service_warn(s, "%s: %s does not exist here", node, account);
			same = false;
		} else if (id && !first_node) {
			first_node = node;
			first_id = json_integer_value(id);
		} else if (id && json_integer_value(id) != first_id) {
			service_warn(s, "%s: %s has the ID %u here, but %u on %s", node, account,
				     (unsigned int)json_integer_value(id), (unsigned int)first_id,
				     first_node);
			same = false;
		}
	}
	return same;
}

/* Returns whether each account has the same numeric ID on all nodes. */
static bool compare_accounts(struct service *s, json_t *accounts)
{
	struct account_ids nodes[NODES_MAX] = {0};
	const char *node, *account;
	bool same = true;

	each_string (node, s->draft.nodes) {
		const json_t *reply =
			service_run_step(s, node, s->unit, "resolve-accounts",
					 message_json(storage_request, .accounts = accounts));

		if (!reply)
			s->problems++;
		nodes[node_i] = message_decode(account_ids, reply);
	}
	each_string (account, accounts)
		same &= compare_account(s, account, nodes);
	return same;
}

void service_check_disk(struct service *s)
{
	json_auto_t *accounts = json_array();
	const char *node;

	if (!s->mount_point && !s->migration && (s->local_data || !json_array_size(s->data)))
		return;
	each_string (node, s->draft.nodes) {
		json_t *files = survey_node(s, node, accounts);

		if (json_array_size(files))
			check_hidden_files(s, node, files);
	}
	if (compare_accounts(s, accounts))
		return;
	service_warn(
		s,
		"Files that move between nodes need the same numeric IDs on all. Stop the service, "
		"change the IDs with usermod --uid or groupmod --gid, and then change the owner of "
		"the account's files with chown.");
	s->problems += s->mount_point || s->migration;
}
