/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * With `holdfast node replace`, a new machine takes the slot of a lost node
 * while the cluster runs. It receives this node's files, and learns the remaining state from the
 * other nodes' heartbeats (docs/design/protocol.md, P6 and P7).
 *
 * With `holdfast node add`, the machine becomes an additional node, and waits until the cluster
 * applies the configuration that includes it (J3).
 *
 * holdfast-operation applies a changed configuration. All nodes have validated it when the runner
 * asks its question, and only then does the machine receive the cluster key. A witness receives
 * only a ticket with a key of its own (docs/design/witness.md).
 */
#include "cli/setup/internal.h"

#include "include/config_editor.h"
#include "include/config.h"
#include "include/config_values.h"
#include "include/operation_client.h"
#include "include/status.h"
#include "lib/util/address.h"
#include "lib/util/authority_file.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define AGENT	  "io.holdfast.Agent."
#define CALL_US	  (10 * USEC_PER_SEC)
#define FILE_MAX_ (4096 * 1024)

struct new_node {
	/* The node to replace, or NULL. */
	const char *name;
	bool is_addition;
	/* The administrator expects a witness, so no machine may be given the cluster key. */
	bool needs_witness;
	/* The witness `name` becomes a full node again, as version 0.10.0 requires. */
	bool with_cluster_key;
	struct config *config;
	json_t *files;
	struct machine self, machine;
	struct varlink_client *client;
	/* The machine is a witness, and `links` has its measured paths. */
	bool is_measured;
	struct witness_link links[LINKS_MAX];
	char *next_config; /* NULL if the configuration does not change */
	struct operation_client runner;
	bool may_have_changed; /* The cluster was told to apply next_config. */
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

static const struct node_config *get_replaced_node(const struct new_node *s)
{
	return &s->config->nodes[config_find_node(s->config, s->name)];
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
	s->needs_witness = get_replaced_node(s)->witness && !s->with_cluster_key;
	if (s->with_cluster_key && !get_replaced_node(s)->witness)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "--with-cluster-key applies only to a witness, and %s is none",
				  s->name);
	return 0;
}

/*
 * A node that is replaced must be gone, or it would compete with the new machine. A change of the
 * node list completes only when all other nodes take part (J4).
 */
static int check_node_state(struct new_node *s, const json_t *node)
{
	const char *name = field_get_string(node, "name");

	if (s->is_addition || strcmp(name, s->name) != 0) {
		if ((!s->is_addition && !s->next_config) || field_equals(node, "state", "member"))
			return 0;
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EBUSY,
				  "all nodes must be online for this change, but %s is not. Start "
				  "it, or if it is lost, run: holdfast node replace %s",
				  name, name);
	}
	if (field_equals(node, "state", "unreachable") || field_equals(node, "state", "unknown") ||
	    field_equals(node, "state", "left"))
		return 0;
	if (get_replaced_node(s)->keyless)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EBUSY,
				  "%s is still voting. Run there: holdfast-witness remove %s", name,
				  s->config->cluster_name);
	if (get_replaced_node(s)->witness)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -EBUSY,
			"%s is still running. Run there: systemctl disable --now holdfast", name);
	return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EBUSY,
			  "%s is still running. Power it off first: holdfast node shutdown %s",
			  name, name);
}

static int check_cluster_is_ready(struct new_node *s)
{
	struct varlink_client *client = NULL;
	json_auto_t *reply = NULL;
	const json_t *status, *node;
	int r = varlink_client_connect(s->config->socket_path, &client);

	if (r >= 0)
		r = varlink_client_call(client, AGENT "GetStatus", NULL, CALL_US, &reply);
	(void)varlink_client_free(client);
	if (r < 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, r,
				  "holdfastd is not running on this machine. Run this command on a "
				  "working node");
	status = json_object_get(reply, "status");
	if (strtoull(field_get_string(status, "config_hash"), NULL, 16) != s->config->hash)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -ESTALE,
			SETUP_DIRECTORY
			"/" SETUP_CONFIG " has edits that were not applied, or the configuration "
			"has just changed. Apply or revert any edits, and repeat this command");
	field_each (node, status, "nodes")
		r = r < 0 ? r : check_node_state(s, node);
	return r;
}

/* ---- The new machine ---- */

/* Returns the new machine's address in the network of link `k`, or NULL with a message. */
static const char *find_link_address(struct new_node *s, uint8_t k)
{
	int self = config_find_node(s->config, s->self.name);
	const struct machine_address *local = NULL;
	char text[INET6_ADDRSTRLEN] = "";

	if (s->is_measured && *s->links[k].address)
		return s->links[k].address;
	if (!*address_format(&s->config->nodes[self < 0 ? 0 : self].link[k], text)) {
		(void)set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -ENOENT,
				 "%s lacks link %u. Run this command on a node that has all links",
				 s->self.name, k + 1U);
		return NULL;
	}
	for (uint8_t i = 0; i < s->self.n_addresses; i++)
		if (strcmp(s->self.address[i].text, text) == 0)
			local = &s->self.address[i];
	for (uint8_t i = 0; local && !s->is_measured && i < s->machine.n_addresses; i++)
		if (plan_is_same_network(local, &s->machine.address[i]))
			return s->machine.address[i].text;
	(void)set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -ENOENT,
			 "%s has no address in the heartbeat network of %s. Connect the "
			 "machine to that network, then run 'holdfast join' again",
			 s->machine.name, text);
	return NULL;
}

/* Returns a node's entry for the node list. `key` is that of a witness, or NULL. */
static json_t *make_node_entry(const struct new_node *s, const struct node_config *node,
			       const char *key)
{
	char address[INET6_ADDRSTRLEN];
	json_t *links = json_array();

	for (uint8_t k = 0; k < s->config->n_links; k++)
		(void)json_array_append_new(links,
					    json_string(address_format(&node->link[k], address)));
	return json_pack("{s:s, s:o, s:o*, s:o*, s:s*, s:o*}", "name", node->name, "links", links,
			 "votes", node->votes != 1 ? json_integer(node->votes) : NULL, "witness",
			 node->witness ? json_true() : NULL, "witness_key", key, "witness_port",
			 key && node->witness_port != CONFIG_WITNESS_PORT
				 ? json_integer(node->witness_port)
				 : NULL);
}

/* Makes `next` the configuration that the new machine receives and all other nodes apply. */
static int set_next_config(struct new_node *s, const char *next)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	char error[CONFIG_BRIEF_SIZE];
	int r;

	if (!next || !report)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -ENOENT,
				  "cannot edit the node list in " SETUP_CONFIG);
	r = config_load_text(SETUP_CONFIG, next, &config, report);
	if (r < 0)
		(void)set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, r,
				 "adding %s makes the configuration invalid: %s", s->machine.name,
				 config_report_first_error(report, error));
	else if (s->is_measured) /* A third node can change the default timers. */
		r = witness_check_timing(config, s->links, s->machine.name, s->errmsg);
	(void)config_free(config);
	if (r < 0)
		return r;
	s->next_config = strdup(next);
	if (!s->next_config)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -ENOMEM, "out of memory");
	return 0;
}

static int reject_taken_name(struct new_node *s)
{
	return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EEXIST,
			  "node %s already exists. Give the new machine another name: "
			  "hostnamectl set-hostname NAME",
			  s->machine.name);
}

/* Makes the next configuration from `text`, in which the entry of `node` is added or rewritten. */
static int set_node_entry(struct new_node *s, const char *text, const struct node_config *node)
{
	const struct config_place place = {CONFIG_NODE, node->name, NULL};
	_cleanup_free_ char *next = strdup(text);
	char key[WITNESS_KEY_TEXT_SIZE];
	int r = node->keyless ? witness_generate_key(key, s->errmsg) : 0;
	json_auto_t *entry = NULL;

	if (r < 0)
		return r;
	entry = make_node_entry(s, node, node->keyless ? key : NULL);
	/* A node that was removed gets its place, and so its ID, back. */
	r = next && entry ? config_editor_replace(&next, place, json_incref(entry)) : -ENOMEM;
	if (r == -ENOENT)
		r = config_editor_add(&next, place, json_incref(entry));
	return set_next_config(s, r < 0 ? NULL : next);
}

static int add_node_to_config(struct new_node *s)
{
	struct node_config node = {.votes = 1,
				   .witness = s->machine.witness,
				   .keyless = s->machine.witness,
				   .witness_port = CONFIG_WITNESS_PORT};

	memcpy(node.name, s->machine.name, sizeof node.name);
	for (uint8_t k = 0; k < s->config->n_links; k++) {
		const char *address =
			s->is_measured ? s->links[k].address : find_link_address(s, k);

		/* A witness need not have every link. */
		if (!address || (*address && address_parse(address, &node.link[k]) < 0))
			return -ENOENT;
	}
	if (config_find_node(s->config, s->machine.name) >= 0)
		return reject_taken_name(s);
	return set_node_entry(s, field_get_string(s->files, SETUP_CONFIG), &node);
}

/* DRBD and the databases identify their peers by name and address, outside the configuration. */
static bool node_has_replicas(const struct config *config, int node)
{
	for (uint8_t i = 0; i < config->n_volumes; i++)
		if (memchr(config->volumes[i].nodes, node, config->volumes[i].n_nodes))
			return true;
	return !config->nodes[node].witness && (config->n_databases || config->n_promotable);
}

/* Gives the lost node's entry the name and addresses of the new machine, if they differ (J10). */
static int replace_node_in_config(struct new_node *s)
{
	int n = config_find_node(s->config, s->name);
	struct node_config node = s->config->nodes[n];
	bool differs = strcmp(s->machine.name, s->name) != 0;
	/* The old machine has the old witness key, so every replacement changes that key. */
	bool changes_key = node.keyless || s->machine.witness;
	_cleanup_free_ char *next = NULL;
	char old[INET6_ADDRSTRLEN];

	if (differs && config_find_node_slot(s->config, s->machine.name) >= 0)
		return reject_taken_name(s);
	memcpy(node.name, s->machine.name, sizeof node.name);
	for (uint8_t k = 0; k < node.n_links; k++) {
		const char *address;

		if (!*address_format(&node.link[k], old) || machine_has_address(&s->machine, old))
			continue;
		address = find_link_address(s, k);
		if (!address || address_parse(address, &node.link[k]) < 0)
			return -ENOENT;
		differs = true;
	}
	if (!differs && !changes_key)
		return 0;
	if (node_has_replicas(s->config, n))
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"%s may store replicas, so the new machine needs its addresses and "
			"its name: hostnamectl set-hostname %s",
			s->name, s->name);
	/* No model or test covers an old machine that returns and claims the disk's vote. */
	if (*s->config->quorum_disk.id && s->machine.witness)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "with a quorum disk, the witness must be a full node. Use: "
				  "holdfast node replace %s --with-cluster-key",
				  s->name);
	if (*s->config->quorum_disk.id)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"%s has a slot on the quorum disk, so the new machine needs its addresses "
			"and its name: hostnamectl set-hostname %s",
			s->name, s->name);
	if (node.n_fence_levels && !changes_key)
		log_warning(
			"%s inherits the fence devices of %s. They must switch the new machine. "
			"To check: holdfast fence test %s",
			node.name, s->name, node.name);
	next = config_text_replace_node(field_get_string(s->files, SETUP_CONFIG),
					&s->config->nodes[n], &node);
	if (!next || !changes_key)
		return set_next_config(s, next);
	node.keyless = s->machine.witness;
	return set_node_entry(s, next, &node);
}

/* A witness needs only a route to each node, so its links are found by measurement. */
static int measure_witness(struct new_node *s)
{
	int old = s->is_addition ? NODE_NONE : config_find_node(s->config, s->name);
	const struct witness_survey survey = {s->config, &s->machine, s->client, (uint8_t)old};
	char text[INET6_ADDRSTRLEN];

	s->is_measured = s->is_addition && s->machine.witness;
	for (uint8_t k = 0; !s->is_addition && k < s->config->n_links; k++)
		s->is_measured |= s->config->nodes[old].witness &&
				  *address_format(&s->config->nodes[old].link[k], text) &&
				  !machine_has_address(&s->machine, text);
	return s->is_measured ? witness_find_links(&survey, s->links, s->errmsg) : 0;
}

/* The machine states its own role, so an untrusted one could otherwise ask for the cluster key. */
static int check_role(struct new_node *s)
{
	if (s->needs_witness && !s->machine.witness)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "%s is expected to be a witness. Run 'holdfast join' there with "
				  "--witness",
				  s->machine.name);
	if (!s->is_addition && !s->needs_witness && s->machine.witness)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"the replacement of %s needs the cluster key. Run 'holdfast join' "
			"on %s without --witness",
			s->name, s->machine.name);
	return 0;
}

static struct new_witness describe_witness(const struct new_node *s)
{
	return (struct new_witness){.name = s->machine.name,
				    .client = s->client,
				    .config_text = s->next_config,
				    .local_name = s->self.name};
}

static int test_witness(struct new_node *s)
{
	const struct new_witness witness = describe_witness(s);

	return witness_test_service(&witness, s->errmsg);
}

static int validate_new_machine(struct new_node *s, const struct join_connection *joiner)
{
	json_t *parameters = json_pack("{s:s, s:b, s:s}", "cluster", s->config->cluster_name,
				       "fence", 0, "watchdog", "none");
	int r = join_fetch_machine_info(joiner, parameters, &s->self, &s->machine, s->errmsg);

	if (r >= 0)
		r = check_role(s);
	if (r >= 0)
		r = measure_witness(s);
	if (r >= 0)
		r = s->is_addition ? add_node_to_config(s) : replace_node_in_config(s);
	if (r >= 0 && s->machine.witness)
		r = test_witness(s);
	return r;
}

/*
 * Invites machines until an acceptable one has joined. If a machine is rejected, its join code is
 * used up and a new code is shown.
 */
static int wait_for_new_machine(struct new_node *s)
{
	const struct invitation invitation = {.target = s->needs_witness ? "the witness"
									 : "the new machine",
					      .address = s->self.address[0].text,
					      .port = SETUP_PORT_RUNNING,
					      .witness = s->needs_witness};
	struct join_connection joiner = {0};
	int r;

	while (!s->client) {
		r = join_invite_machine(&invitation, &joiner, s->errmsg);
		if (r < 0)
			return r;
		s->client = joiner.client;
		if (validate_new_machine(s, &joiner) >= 0)
			return 0;
		log_err("%s", s->errmsg);
		join_reject_machine(s->client, s->errmsg);
		s->client = varlink_client_free(s->client);
		free(TAKE_PTR(s->next_config));
	}
	return 0;
}

static int call_new_machine(struct new_node *s, const char *method, json_t *parameters)
{
	json_auto_t *reply = NULL;
	int r = join_call_machine(s->client, method, parameters, &reply);

	return r < 0 ? join_format_call_error(s->client, s->machine.name, r, s->errmsg) : 0;
}

/* ---- The change ---- */

/* `error` is the runner's last message, or NULL if it has died. */
static int report_runner_failure(struct new_node *s, const json_t *error)
{
	const char *text = error ? field_get_string(error, "text") : OPERATION_PROGRAM " has died";

	s->may_have_changed &= !error || field_get_bool(error, "is_in_doubt");
	if (s->may_have_changed)
		return set_errmsg(
			s->errmsg, SETUP_ERRMSG_SIZE, -EINPROGRESS,
			"%.500s. The change may still complete. To check: holdfast status", text);
	if (*field_get_string(error, "detail"))
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EIO, "nothing was changed: %.600s",
				  field_get_string(error, "detail"));
	return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -EIO, "%.600s", text);
}

/* Returns 0 at the runner's question, and at its end. */
static int follow_runner(struct new_node *s)
{
	for (;;) {
		json_auto_t *message = operation_client_read(&s->runner);
		json_int_t kind = field_get_int(message, "kind");

		if (!message || kind == OPERATION_ERROR)
			return report_runner_failure(s, message);
		if (kind == OPERATION_QUESTION || kind == OPERATION_END)
			return 0;
		if (kind == OPERATION_NOTICE)
			(void)fprintf(stderr, "%s\n", field_get_string(message, "text"));
	}
}

static int prepare_config_change(struct new_node *s)
{
	json_auto_t *request = json_pack("{s:s, s:s, s:[s], s:{s:s, s:o}}", "operation",
					 s->is_addition ? "node add" : "node replace", "socket",
					 s->config->socket_path, "arguments", s->machine.name,
					 "input", "text", s->next_config, "base_hash",
					 json_sprintf("%016" PRIx64, s->config->hash));
	int r;

	(void)printf("waiting for all nodes to check the configuration with %s\n", s->machine.name);
	r = operation_client_start(&s->runner, request);
	return r < 0 ? set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, r,
				  "cannot run " OPERATION_PROGRAM ": %s", strerror(-r))
		     : follow_runner(s);
}

/* Returns -EINPROGRESS if the change has not completed, but may still do so. */
static int commit_config_change(struct new_node *s)
{
	(void)printf("waiting for holdfastd to restart on one node after the other\n");
	s->may_have_changed = true;
	operation_client_agree(&s->runner);
	return follow_runner(s);
}

static int hand_over_files(struct new_node *s)
{
	int r = load_secret_files(s);

	if (r < 0)
		return r;
	if (s->with_cluster_key) /* The machine is a witness. */
		(void)json_object_del(s->files, AUTHORITY_FILE);
	if (s->next_config &&
	    json_object_set_new(s->files, SETUP_CONFIG, json_string(s->next_config)) < 0)
		return set_errmsg(s->errmsg, SETUP_ERRMSG_SIZE, -ENOMEM, "out of memory");
	return call_new_machine(s, SETUP_INTERFACE "Write", json_pack("{s:O}", "files", s->files));
}

/* Makes the machine vote. A witness does so as soon as it has its ticket. */
static int start_new_machine(struct new_node *s, bool provisional)
{
	if (s->machine.witness) {
		const struct new_witness witness = describe_witness(s);
		int r = witness_hand_over_ticket(&witness, s->errmsg);

		if (r < 0)
			return r;
	}
	return call_new_machine(s, SETUP_INTERFACE "Start",
				json_pack("{s:b}", "provisional", provisional));
}

/* The daemon starts first, because the cluster has no tie-breaker until it has joined (J4). */
static int admit_added_node(struct new_node *s)
{
	int r = start_new_machine(s, true);

	if (r >= 0)
		r = commit_config_change(s);
	if (r >= 0 && call_new_machine(s, SETUP_INTERFACE "Accept", NULL) < 0)
		log_warning("%s", s->errmsg);
	return r;
}

/* The daemon starts last, because it must not vote while any node accepts the old machine (J10). */
static int admit_replacement(struct new_node *s)
{
	int r = s->next_config ? commit_config_change(s) : 0;

	if (r >= 0)
		r = start_new_machine(s, false);
	if (r < 0 && s->may_have_changed)
		log_notice("if the cluster now lists %s, finish with: holdfast node replace %s",
			   s->machine.name, s->machine.name);
	return r;
}

static int hand_over_and_admit(struct new_node *s)
{
	/* An interruption would leave the new machine without the outcome. */
	(void)signal(SIGINT, SIG_IGN);
	(void)signal(SIGHUP, SIG_IGN);
	if (!s->machine.witness) {
		int r = hand_over_files(s);

		if (r < 0)
			return r;
	}
	return s->is_addition ? admit_added_node(s) : admit_replacement(s);
}

static int provision_new_machine(struct new_node *s)
{
	int r = machine_inspect_local(false, &s->self, s->errmsg);

	if (r >= 0)
		r = load_file_for_transfer(s, SETUP_DIRECTORY "/" SETUP_CONFIG);
	if (r >= 0)
		r = load_cluster_config(s);
	if (r >= 0)
		r = check_cluster_is_ready(s);
	if (r >= 0)
		r = wait_for_new_machine(s);
	if (r >= 0)
		/* Up to ten minutes have passed. */
		r = check_cluster_is_ready(s);
	if (r >= 0 && s->next_config)
		r = prepare_config_change(s);
	if (r >= 0)
		r = hand_over_and_admit(s);
	if (r < 0 && r != -EINPROGRESS && s->client)
		join_reject_machine(s->client, s->errmsg);
	return r;
}

static int add_or_replace_node(const struct setup_options *options, bool is_addition)
{
	struct new_node *s = calloc(1, sizeof *s);
	int r;

	if (!s)
		return EX_OSERR;
	s->is_addition = is_addition;
	s->name = is_addition ? NULL : setup_get_option(options, "node");
	s->needs_witness = setup_get_option(options, "witness");
	s->with_cluster_key = setup_get_option(options, "with-cluster-key");
	s->files = json_object();
	r = provision_new_machine(s);
	if (r < 0)
		log_err("%s", s->errmsg);
	else
		(void)printf("the new machine is %s %s of the cluster\n",
			     s->machine.witness ? "the witness" : "node", s->machine.name);
	operation_client_end(&s->runner);
	(void)varlink_client_free(s->client);
	(void)config_free(s->config);
	json_decref(s->files);
	free(s->next_config);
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
