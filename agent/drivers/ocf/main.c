/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-ocf has three kinds of callers: holdfastd (include/ipc/ocf.h), resource agents, which
 * call it by the names of Pacemaker's tools, and administrators.
 */
#include "agent/drivers/ocf/io.h"

#include "include/varlink.h"
#include "lib/util/file.h"
#include "lib/util/time.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define PROMOTE_TIMEOUT_US (60 * USEC_PER_SEC)
#define PROMOTE_POLL_US	   (200 * USEC_PER_MSEC)

/* ---- commands for administrators: holdfast-ocf(8) ---- */

#define USAGE                                                                                   \
	"Usage: holdfast-ocf [--socket PATH] COMMAND\n"                                         \
	"  show RESOURCE                        show the node attributes set by its agent\n"    \
	"  promote RESOURCE --accept-data-loss  allow its promotion on this node, even if its " \
	"data is stale\n"                                                                       \
	"  unban RESOURCE                       allow the resource to run on this node again\n"

static int show_attributes(struct ocf *o)
{
	int r = attr_sync_gather(o);
	_cleanup_free_ char *text = NULL;
	_cleanup_json_ json_t *sorted = NULL;
	const json_t *name;
	const char *key;
	json_t *entry;

	if (r < 0 && r != -ESTALE)
		return r;
	text = attrs_to_string(json_object_get(o->values, "values"));
	sorted = text ? json_loads(text, 0, NULL) : NULL;
	json_object_foreach (sorted, key, entry)
		if (json_is_string(json_array_get(entry, 2)))
			(void)printf("%s = %s\n", key, json_string_value(json_array_get(entry, 2)));
	if (!o->promotable)
		return r;
	(void)fputs("in-sync =", stdout);
	field_each (name, ocf_core_record(OCF_CONTEXT(o)), "in_sync")
		(void)printf(" %s", json_string_value(name));
	(void)puts(json_array_size(field_get_array(ocf_core_record(OCF_CONTEXT(o)), "in_sync"))
			   ? ""
			   : " none");
	return r;
}

static bool is_role_changing(const struct ocf *o)
{
	return json_object_get(o->status, "promoting") || json_object_get(o->status, "demoting");
}

/* Has the core write a record that names only this node, and waives all comparisons (G78). */
static int force_promotion(struct ocf *o)
{
	_cleanup_json_ json_t *reply = NULL;
	struct varlink_client *client = NULL;
	int r;

	/* The group may be in the middle of another attempt, which usually fails soon. */
	for (uint64_t waited_us = 0; is_role_changing(o) && waited_us < PROMOTE_TIMEOUT_US;
	     waited_us += PROMOTE_POLL_US) {
		ocf_io_sleep(PROMOTE_POLL_US);
		ocf_refresh_status(o);
	}
	if (*ocf_promoted_node(OCF_CONTEXT(o)))
		return ocf_set_error(o, -EBUSY,
				     "the resource is promoted on %s. Stop its group first",
				     ocf_promoted_node(OCF_CONTEXT(o)));
	r = varlink_client_connect(o->socket, &client);
	if (r >= 0)
		r = varlink_client_call(client, "VolumePromote",
					json_pack("{s:s, s:s, s:b, s:b}", "volume", o->resource,
						  "node", o->self, "accept_data_loss", true, "wait",
						  false),
					PROMOTE_TIMEOUT_US, &reply);
	if (r >= 0)
		(void)printf("resource %s may be promoted on %s now. If its group has failed in "
			     "the meantime: holdfast group start %s\n",
			     o->resource, o->self, field_get_string(o->status, "group"));
	else
		(void)ocf_set_error(
			o, r, "%s",
			r == -EREMOTEIO ? field_get_string(varlink_client_error_parameters(client),
							   "message")
					: strerror(-r));
	(void)varlink_client_free(client);
	return r;
}

static int unban_local_node(struct ocf *o)
{
	return attr_sync_replicate(
		o, attr_change_set,
		&(struct attr_setting){{LIFETIME_FOREVER, o->self, ATTR_BANNED}, NULL});
}

static int run_admin_command(struct ocf *o, int (*command)(struct ocf *o))
{
	_cleanup_free_ char *self = NULL;

	if (geteuid() != 0)
		return ocf_set_error(o, -EPERM, "run this command as root");
	ocf_refresh_status(o);
	if (!o->status)
		return ocf_set_error(o, -EIO, "holdfastd is not responding on socket %s",
				     o->socket);
	if (!json_object_get(o->status, "self"))
		return ocf_set_error(o, -ENOENT, "there is no such resource of type ocf");
	o->self = self = strdup(field_get_string(o->status, "self"));
	if (!self)
		return ocf_set_error(o, -ENOMEM, "out of memory");
	if (command != show_attributes &&
	    !string_array_contains(field_get_array(o->status, "nodes"), self))
		return ocf_set_error(o, -EINVAL,
				     "the resource's group is not configured to run on %s", self);
	o->promotable = ocf_core_record(OCF_CONTEXT(o));
	if (command == force_promotion && !o->promotable)
		return ocf_set_error(o, -EINVAL, "the resource is not a promotable clone");
	return command(o);
}

static int parse_and_run_admin_command(struct ocf *o, int argc, char **argv)
{
	int (*command)(struct ocf * o) = NULL;

	if (argc == 2 && strcmp(argv[1], "--help") == 0)
		return fputs(USAGE, stdout) < 0;
	if (argc > 2 && strcmp(argv[1], "--socket") == 0) {
		o->socket = argv[2];
		argc -= 2;
		argv += 2;
	}
	if (argc == 3)
		command = strcmp(argv[1], "show") == 0	  ? show_attributes
			  : strcmp(argv[1], "unban") == 0 ? unban_local_node
							  : NULL;
	if (argc == 4 && strcmp(argv[1], "promote") == 0 &&
	    strcmp(argv[3], "--accept-data-loss") == 0)
		command = force_promotion;
	if (!command) {
		(void)fputs(USAGE, stderr);
		return EX_USAGE;
	}
	o->resource = argv[2];
	o->state_directory = NULL;
	if (run_admin_command(o, command) >= 0)
		return EXIT_SUCCESS;
	(void)fprintf(stderr, "holdfast-ocf: resource %s: %s\n", o->resource, o->errmsg);
	return EXIT_FAILURE;
}

/* ---- entry point ---- */

static json_t *split_at_spaces(const char *text)
{
	json_t *words = json_array();

	while (text && *text) {
		size_t n = strcspn(text, " ");

		if (n)
			(void)json_array_append_new(words, json_stringn(text, n));
		text += n + (text[n] == ' ');
	}
	return words;
}

static int merge_attrs_from_stdin(struct ocf *o)
{
	_cleanup_free_ char *text = NULL, *all = NULL;
	size_t n;

	if (file_read_all(STDIN_FILENO, OCF_VALUES_MAX + 1, &text, &n) < 0)
		return EXIT_FAILURE;
	all = attr_sync_receive(o, text, n);
	if (!all)
		(void)fprintf(stderr, "%s\n", o->errmsg);
	return !all || file_write_all(STDOUT_FILENO, all, strlen(all)) < 0;
}

static int dispatch_invocation(struct ocf *o, int argc, char **argv)
{
	const char *slash = strrchr(argv[0], '/'), *name = slash ? slash + 1 : argv[0];
	bool has_files = o->resource && o->state_directory && o->run_directory;
	int code;

	if (strcmp(name, OCF_ROLES_PROGRAM) != 0) {
		code = has_files && o->self ? ocf_run_pacemaker_tool(o, name, argc, argv) : -1;
		if (code < 0)
			(void)fprintf(stderr,
				      "%s: available only to resource agents run by Holdfast\n",
				      name);
		return code < 0 ? EX_USAGE : code;
	}
	if (has_files && argc == 2 && strcmp(argv[1], "--keep") == 0)
		return merge_attrs_from_stdin(o);
	if (!has_files || !o->self || argc < 4 || strcmp(argv[1], "--step") != 0)
		return parse_and_run_admin_command(o, argc, argv);
	o->agent = argv[3];
	o->check = argc > 4 ? argv + 4 : NULL;
	return ocf_run_step(o, argv[2]);
}

int main(int argc, char **argv)
{
	const char *socket = getenv(OCF_ENV_SOCKET), *promotable = getenv(OCF_ENV_PROMOTABLE);
	struct ocf o = {.resource = getenv(OCF_ENV_RESOURCE),
			.socket = socket ? socket : VARLINK_SOCKET_PATH,
			.state_directory = getenv(OCF_ENV_STATE),
			.run_directory = getenv(OCF_ENV_RUN),
			.self = getenv(OCF_ENV_NODE),
			.promotable = promotable && strcmp(promotable, "true") == 0,
			.nodes = split_at_spaces(getenv(OCF_ENV_NODES))};
	int code = argc > 0 ? dispatch_invocation(&o, argc, argv) : EX_USAGE;

	ocf_cleanup(&o);
	return code;
}
