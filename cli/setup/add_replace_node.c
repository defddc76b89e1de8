/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * With `holdfast node replace`, a new machine takes the name, addresses and slot of a lost node
 * while the cluster runs. It receives this node's files, and learns the remaining state from the
 * other nodes' heartbeats (docs/design/protocol.md, P6 and P7).
 *
 * With `holdfast node add`, the machine becomes an additional node, and waits until the cluster
 * applies the configuration that includes it (J3).
 */
#include "cli/setup/internal.h"

#include "include/config.h"
#include "lib/util/address.h"
#include "lib/util/confwrite.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define AGENT	  "io.holdfast.Agent."
#define CALL_US	  (10 * USEC_PER_SEC)
#define FILE_MAX_ (4096 * 1024)

struct new_node {
	/* The node's name. When adding a node, it is NULL until the machine has connected. */
	const char *name;
	bool is_addition;
	struct config *config;
	json_t *files;
	struct machine self, machine;
	struct varlink_client *client;
	char errmsg[SETUP_ERRMSG_SIZE];
};

/* ---- The existing cluster ---- */

static int load_file_for_transfer(struct new_node *s, const char *path)
{
	_cleanup_free_ char *text = NULL;
	size_t n = 0;
	int r = file_load(path, FILE_MAX_, &text, &n, &(mode_t){0});

	if (r < 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, r, "cannot read %s: %s", path,
				  strerror(-r));
	r = json_object_set_new(s->files, strrchr(path, '/') + 1, json_string(text));
	explicit_bzero(text, n);
	return r < 0 ? set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL, "%s is not a text file",
				  path)
		     : 0;
}

/*
 * Loads the cluster key and all password files for transfer, including any that administrators have
 * added. Called only after the new machine has authenticated.
 */
static int load_secret_files(struct new_node *s)
{
	glob_t found;
	int r = load_file_for_transfer(s, SETUP_DIRECTORY "/" SETUP_KEY);

	if (r < 0 || glob(SETUP_DIRECTORY "/*" SETUP_SECRET, 0, NULL, &found) != 0)
		return r;
	for (size_t i = 0; i < found.gl_pathc && r >= 0; i++)
		if (install_is_allowed_file_name(strrchr(found.gl_pathv[i], '/') + 1))
			r = load_file_for_transfer(s, found.gl_pathv[i]);
		else
			log_warning("%s has an unsupported file name and is not copied",
				    found.gl_pathv[i]);
	globfree(&found);
	return r;
}

static int load_cluster_config(struct new_node *s)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	const char *text = json_string_value(json_object_get(s->files, SETUP_CONFIG));
	int r = report ? config_load_text(SETUP_CONFIG, text, &s->config, report) : -ENOMEM;

	if (r < 0)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, r,
			"the configuration of this node has errors. To list them: holdfast "
			"config check");
	if (s->is_addition)
		return 0;
	if (config_find_node(s->config, s->name) < 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -ENOENT,
				  "there is no node %.31s. To list them: holdfast node list",
				  s->name);
	if (strcmp(s->name, s->self.name) == 0)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"%s is this machine. Run this command on one of the remaining nodes",
			s->name);
	return 0;
}

/*
 * Checks that the local daemon runs and that the node to be replaced is no longer reachable. If the
 * old machine were still running, it would compete with the new machine for the same addresses.
 */
static int check_old_node_is_gone(struct new_node *s)
{
	struct varlink_client *client = NULL;
	json_t *reply = NULL, *server;
	const char *state = s->is_addition ? "unknown" : "";
	size_t i;
	int r = varlink_client_connect(s->config->socket_path, &client);

	if (r >= 0)
		r = varlink_client_call(client, AGENT "GetStatus", NULL, CALL_US, &reply);
	json_array_foreach (json_object_get(json_object_get(reply, "status"), "nodes"), i, server)
		if (!s->is_addition &&
		    strcmp(json_string_value(json_object_get(server, "name")), s->name) == 0)
			state = json_string_value(json_object_get(server, "state"));
	if (r < 0)
		r = set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, r,
			       "holdfastd is not running on this machine. Run this command on a "
			       "working node");
	else if (strcmp(state, "unreachable") != 0 && strcmp(state, "unknown") != 0 &&
		 strcmp(state, "left") != 0)
		r = set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EBUSY,
			       "%s is still running. Power it off first: holdfast node "
			       "shutdown %s",
			       s->name, s->name);
	json_decref(reply);
	(void)varlink_client_free(client);
	return r;
}

/* ---- The new machine ---- */

static int check_replacement_addresses(struct new_node *s)
{
	const struct node_config *node = &s->config->nodes[config_find_node(s->config, s->name)];
	char address[INET6_ADDRSTRLEN];

	for (uint8_t k = 0; k < node->n_links; k++) {
		if (*address_format(&node->link[k], address) &&
		    !machine_has_address(&s->machine, address))
			return set_errmsg(
				s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				"%s has the address %s in the configuration. Assign this address "
				"to the new machine, then run 'holdfast join' again",
				s->name, address);
	}
	return 0;
}

/*
 * Prints the new machine's entry for the configuration's node list, with its address on each
 * heartbeat network.
 */
static int print_new_node_entry(struct new_node *s, FILE *out)
{
	int self = config_find_node(s->config, s->self.name);
	const struct node_config *node = &s->config->nodes[self < 0 ? 0 : self];

	confwrite_print(out, "{ name = \"%s\"; links = [", s->machine.name);
	for (uint8_t k = 0; k < node->n_links; k++) {
		const struct machine_address *local = NULL, *found = NULL;
		char text[INET6_ADDRSTRLEN] = "";

		(void)address_format(&node->link[k], text);
		for (uint8_t i = 0; i < s->self.n_addresses; i++)
			if (strcmp(s->self.address[i].text, text) == 0)
				local = &s->self.address[i];
		for (uint8_t i = 0; local && i < s->machine.n_addresses; i++)
			if (plan_is_same_network(local, &s->machine.address[i]))
				found = &s->machine.address[i];
		if (!found)
			return set_errmsg(
				s->errmsg, SETUP_ERRMSG_SIZE, -ENOENT,
				"%s has no address in the heartbeat network of %s. Connect the "
				"machine to that network, then run 'holdfast join' again",
				s->machine.name, text);
		confwrite_print(out, k ? ", \"%s\"" : " \"%s\"", found->text);
	}
	(void)fputs(s->machine.witness ? " ]; witness = true; }" : " ]; }", out);
	return 0;
}

/*
 * Builds the configuration that includes the new node. This configuration is installed on the new
 * machine first, and then applied on all other nodes.
 */
static int add_node_to_config(struct new_node *s)
{
	const char *text = json_string_value(json_object_get(s->files, SETUP_CONFIG));
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *next = NULL;
	struct config *config = NULL;
	_cleanup_free_ char *entry = NULL;
	size_t size;
	FILE *out = open_memstream(&entry, &size);
	int r = out ? print_new_node_entry(s, out) : 0;

	if (!out || fclose(out) != 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -ENOMEM, "out of memory");
	if (r < 0)
		return r;
	if (config_find_node(s->config, s->machine.name) >= 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EEXIST,
				  "node %s already exists. Give the new machine another name: "
				  "hostnamectl set-hostname NAME",
				  s->machine.name);
	next = config_text_add_node(text, s->machine.name, entry);
	if (!next || !report)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -ENOENT,
			"cannot find the node list in %s. Add this entry to a copy of the file, "
			"and apply the copy: %s",
			SETUP_CONFIG, entry);
	r = config_load_text(SETUP_CONFIG, next, &config, report);
	(void)config_free(config);
	if (r < 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, r,
				  "adding %s makes the configuration invalid: %s", s->machine.name,
				  report->n ? report->problem[0].text : "");
	r = json_object_set_new(s->files, SETUP_CONFIG, json_string(next));
	s->name = s->machine.name;
	return r < 0 ? -ENOMEM
		     : file_replace_with_backup(SETUP_DIRECTORY "/" SETUP_NEXT, next, strlen(next));
}

static int validate_new_machine(struct new_node *s, const struct join_connection *joiner)
{
	json_t *parameters =
		json_pack("{s:s, s:b}", "cluster", s->config->cluster_name, "fence", 0);
	int r = join_fetch_machine_info(joiner, parameters, &s->self, &s->machine, s->errmsg);

	if (r < 0)
		return r;
	if (!s->is_addition && strcmp(s->machine.name, s->name) != 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "the new machine is called %s. Give it the name of the old node: "
				  "hostnamectl set-hostname %s",
				  s->machine.name, s->name);
	return s->is_addition ? add_node_to_config(s) : check_replacement_addresses(s);
}

/*
 * Invites machines until an acceptable one has joined. If a machine is rejected, its join code is
 * used up and a new code is shown.
 */
static int wait_for_new_machine(struct new_node *s)
{
	struct join_connection joiner = {0};
	char target[64];
	int r;

	(void)snprintf(target, sizeof target, "the new %s", s->is_addition ? "machine" : s->name);
	while (!s->client) {
		r = join_invite_machine(target, s->self.address[0].text, SETUP_PORT_RUNNING,
					&joiner, s->errmsg);
		if (r < 0)
			return r;
		s->client = joiner.client;
		if (validate_new_machine(s, &joiner) >= 0)
			return 0;
		log_err("%s", s->errmsg);
		join_reject_machine(s->client, s->errmsg);
		s->client = varlink_client_free(s->client);
	}
	return 0;
}

static int call_new_machine(struct new_node *s, const char *method, json_t *parameters)
{
	json_auto_t *reply = NULL;
	int r = join_call_machine(s->client, method, parameters, &reply);

	return r < 0 ? join_format_call_error(s->client, s->name, r, s->errmsg) : 0;
}

static int provision_new_machine(struct new_node *s)
{
	int r = machine_inspect_local(false, &s->self, s->errmsg);

	if (r >= 0)
		r = load_file_for_transfer(s, SETUP_DIRECTORY "/" SETUP_CONFIG);
	if (r >= 0)
		r = load_cluster_config(s);
	if (r >= 0)
		r = check_old_node_is_gone(s);
	if (r >= 0)
		r = wait_for_new_machine(s);
	if (r >= 0)
		/* The old node may have come back in the meantime. */
		r = check_old_node_is_gone(s);
	if (r >= 0)
		r = load_secret_files(s);
	if (r >= 0)
		r = call_new_machine(s, SETUP_INTERFACE "Write",
				     json_pack("{s:O}", "files", s->files));
	if (r < 0 && s->client)
		join_reject_machine(s->client, s->errmsg);
	return r < 0 ? r : call_new_machine(s, SETUP_INTERFACE "Start", NULL);
}

static int add_or_replace_node(const struct setup_options *options, bool is_addition)
{
	struct new_node *s = calloc(1, sizeof *s);
	int r;

	if (!s)
		return EX_OSERR;
	s->is_addition = is_addition;
	s->name = is_addition ? NULL : setup_get_option(options, "node");
	s->files = json_object();
	r = provision_new_machine(s);
	if (r < 0)
		log_err("%s", s->errmsg);
	else if (is_addition)
		(void)printf("%s is waiting for the other nodes to accept it\n", s->name);
	else
		(void)printf("the new machine is node %s of the cluster\n", s->name);
	(void)varlink_client_free(s->client);
	(void)config_free(s->config);
	json_decref(s->files);
	free(s);
	return r == -EPERM ? EX_NOPERM : r == -ETIMEDOUT ? 124 : r < 0 ? EXIT_FAILURE : EX_OK;
}

int node_replace_main(const struct setup_options *options)
{
	return add_or_replace_node(options, false);
}

int node_add_main(const struct setup_options *options)
{
	return add_or_replace_node(options, true);
}
