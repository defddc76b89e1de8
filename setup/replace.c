/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast node replace`: a new machine takes the name, the addresses and the place of a node that
 * is lost, while the cluster runs. It gets the files of this node. What else it needs to know the
 * others tell it when it is heard (docs/protocol.md, P6 and P7).
 * `holdfast node add`: it is one more node, and waits until the cluster goes by the configuration
 * that has it (rule J3).
 */
#include "setup/internal.h"

#include "include/config.h"
#include "util/address.h"
#include "util/file.h"
#include "util/log.h"
#include "util/why.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define AGENT	  "io.holdfast.Agent."
#define ASK_US	  (10 * USEC_PER_SEC)
#define FILE_MAX_ (4096 * 1024)

struct successor {
	const char *name; /* of the node; NULL until a machine has come that is to be another one */
	bool adds;
	struct config *config;
	json_t *files;
	struct machine self, machine;
	struct ctl_client *client;
	char why[SETUP_WHY];
};

/* ---- what there is ---- */

static int read_file(struct successor *s, const char *path)
{
	_cleanup_free_ char *text = NULL;
	size_t n = 0;
	int r = file_load(path, FILE_MAX_, &text, &n, &(mode_t){0});

	if (r < 0)
		return say_why(s->why, SETUP_WHY, r, "cannot read %s: %s", path, strerror(-r));
	r = json_object_set_new(s->files, strrchr(path, '/') + 1, json_string(text));
	explicit_bzero(text, n);
	return r < 0 ? say_why(s->why, SETUP_WHY, -EINVAL, "%s is no text", path) : 0;
}

/* What is secret, when the new machine has shown its code. People may have made passwords under
 * names of their own. */
static int read_secrets(struct successor *s)
{
	glob_t found;
	int r = read_file(s, SETUP_FOLDER "/" SETUP_KEY);

	if (r < 0 || glob(SETUP_FOLDER "/*" SETUP_SECRET, 0, NULL, &found) != 0)
		return r;
	for (size_t i = 0; i < found.gl_pathc && r >= 0; i++)
		if (install_takes(strrchr(found.gl_pathv[i], '/') + 1))
			r = read_file(s, found.gl_pathv[i]);
		else
			log_warning("%s has a strange name, and is not copied", found.gl_pathv[i]);
	globfree(&found);
	return r;
}

static int read_cluster(struct successor *s)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	const char *text = json_string_value(json_object_get(s->files, SETUP_CONFIG));
	int r = report ? config_load_text(SETUP_CONFIG, text, &s->config, report) : -ENOMEM;

	if (r < 0)
		return say_why(s->why, SETUP_WHY, r,
			       "the configuration of this node has errors. To list them: holdfast "
			       "config check");
	if (s->adds)
		return 0;
	if (config_find_node(s->config, s->name) < 0)
		return say_why(s->why, SETUP_WHY, -ENOENT,
			       "there is no node %.31s. To list them: holdfast server list",
			       s->name);
	if (strcmp(s->name, s->self.name) == 0)
		return say_why(s->why, SETUP_WHY, -EINVAL,
			       "%s is this machine. Run this on a node that stays", s->name);
	return 0;
}

/* Two machines with one name would fight for its addresses. */
static int look_whether_lost(struct successor *s)
{
	struct ctl_client *client = NULL;
	json_t *reply = NULL, *server;
	const char *state = s->adds ? "unknown" : "";
	size_t i;
	int r = ctl_client_connect(s->config->socket_path, &client);

	if (r >= 0)
		r = ctl_client_call(client, AGENT "GetStatus", NULL, ASK_US, &reply);
	json_array_foreach (json_object_get(json_object_get(reply, "status"), "servers"), i, server)
		if (!s->adds &&
		    strcmp(json_string_value(json_object_get(server, "name")), s->name) == 0)
			state = json_string_value(json_object_get(server, "state"));
	if (r < 0)
		r = say_why(
			s->why, SETUP_WHY, r,
			"holdfastd does not run on this machine. Run this on a node that works");
	else if (strcmp(state, "silent") != 0 && strcmp(state, "unknown") != 0 &&
		 strcmp(state, "left") != 0)
		r = say_why(s->why, SETUP_WHY, -EBUSY,
			    "%s is still there. Power it off first: holdfast server shutdown %s",
			    s->name, s->name);
	json_decref(reply);
	(void)ctl_client_free(client);
	return r;
}

/* ---- the new machine ---- */

static int check_addresses(struct successor *s)
{
	const struct node_config *node = &s->config->nodes[config_find_node(s->config, s->name)];
	char address[INET6_ADDRSTRLEN];

	for (uint8_t k = 0; k < node->n_links; k++) {
		if (*address_text(&node->link[k], address) && !machine_has(&s->machine, address))
			return say_why(s->why, SETUP_WHY, -EINVAL,
				       "%s has the address %s in the configuration. Give it to the "
				       "new machine, then run 'holdfast join' again",
				       s->name, address);
	}
	return 0;
}

/* " \"10.0.0.4\"", ...: its address in each network that heartbeats have. */
static int find_links(struct successor *s, char *ret, size_t size)
{
	int self = config_find_node(s->config, s->self.name);
	const struct node_config *node = &s->config->nodes[self < 0 ? 0 : self];
	size_t n = 0;

	*ret = '\0';
	for (uint8_t k = 0; k < node->n_links; k++) {
		const struct own_address *own = NULL, *found = NULL;
		char text[INET6_ADDRSTRLEN] = "";

		(void)address_text(&node->link[k], text);
		for (uint8_t i = 0; i < s->self.n_addresses; i++)
			if (strcmp(s->self.address[i].text, text) == 0)
				own = &s->self.address[i];
		for (uint8_t i = 0; own && i < s->machine.n_addresses; i++)
			if (plan_same_network(own, &s->machine.address[i]))
				found = &s->machine.address[i];
		if (!found)
			return say_why(s->why, SETUP_WHY, -ENOENT,
				       "%s has no address in the network of %s, which heartbeats "
				       "use. Connect it, then run 'holdfast join' again",
				       s->machine.name, text);
		n += (size_t)snprintf(ret + n, size - n, "%s \"%s\"", k ? "," : "", found->text);
	}
	return 0;
}

/* The configuration with it, for the new machine and then for all others. */
static int write_in(struct successor *s)
{
	const char *text = json_string_value(json_object_get(s->files, SETUP_CONFIG));
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *next = NULL;
	struct config *config = NULL;
	char links[LINKS_MAX * (INET6_ADDRSTRLEN + 4)], entry[sizeof links + 2 * NAME_SIZE];
	int r = find_links(s, links, sizeof links);

	if (r < 0)
		return r;
	if (config_find_node(s->config, s->machine.name) >= 0)
		return say_why(s->why, SETUP_WHY, -EEXIST,
			       "there is a node %s already. Give the new machine another name: "
			       "hostnamectl set-hostname NAME",
			       s->machine.name);
	(void)snprintf(entry, sizeof entry, "{ name = \"%s\"; links = [%s ]; }", s->machine.name,
		       links);
	next = config_add_node(text, s->machine.name, entry);
	if (!next || !report)
		return say_why(s->why, SETUP_WHY, -ENOENT,
			       "%s has no list of nodes that could be added to. Write this into a "
			       "copy of it, and apply that: %s",
			       SETUP_CONFIG, entry);
	r = config_load_text(SETUP_CONFIG, next, &config, report);
	(void)config_free(config);
	if (r < 0)
		return say_why(s->why, SETUP_WHY, r, "with %s the configuration has an error: %s",
			       s->machine.name, report->n ? report->problem[0].text : "");
	r = json_object_set_new(s->files, SETUP_CONFIG, json_string(next));
	s->name = s->machine.name;
	return r < 0 ? -ENOMEM : file_replace(SETUP_FOLDER "/" SETUP_NEXT, next, strlen(next));
}

static int check(struct successor *s, const struct visitor *visitor)
{
	json_t *about = json_pack("{s:s, s:b}", "cluster", s->config->cluster_name, "fence", 0);
	int r = door_describe(visitor, about, &s->self, &s->machine, s->why);

	if (r < 0)
		return r;
	if (!s->adds && strcmp(s->machine.name, s->name) != 0)
		return say_why(s->why, SETUP_WHY, -EINVAL,
			       "the new machine is called %s. Name it as the old one: hostnamectl "
			       "set-hostname %s",
			       s->machine.name, s->name);
	return s->adds ? write_in(s) : check_addresses(s);
}

/* One that cannot be taken costs its code, and nothing else. */
static int let_in(struct successor *s)
{
	struct visitor visitor = {0};
	char who[64];
	int r;

	(void)snprintf(who, sizeof who, "the new %s", s->adds ? "machine" : s->name);
	while (!s->client) {
		r = door_invite(who, s->self.address[0].text, SETUP_AGAIN, &visitor, s->why);
		if (r < 0)
			return r;
		s->client = visitor.client;
		if (check(s, &visitor) >= 0)
			return 0;
		log_err("%s", s->why);
		door_turn_away(s->client, s->why);
		s->client = ctl_client_free(s->client);
	}
	return 0;
}

static int tell(struct successor *s, const char *method, json_t *parameters)
{
	json_auto_t *reply = NULL;
	int r = door_call(s->client, method, parameters, &reply);

	return r < 0 ? door_failed(s->client, s->name, r, s->why) : 0;
}

static int run(struct successor *s)
{
	int r = machine_look(false, &s->self, s->why);

	if (r >= 0)
		r = read_file(s, SETUP_FOLDER "/" SETUP_CONFIG);
	if (r >= 0)
		r = read_cluster(s);
	if (r >= 0)
		r = look_whether_lost(s);
	if (r >= 0)
		r = let_in(s);
	if (r >= 0)
		r = look_whether_lost(s); /* it may have come back meanwhile */
	if (r >= 0)
		r = read_secrets(s);
	if (r >= 0)
		r = tell(s, SETUP_INTERFACE "Write", json_pack("{s:O}", "files", s->files));
	if (r < 0 && s->client)
		door_turn_away(s->client, s->why);
	return r < 0 ? r : tell(s, SETUP_INTERFACE "Start", NULL);
}

static int take_machine(const struct options *options, bool adds)
{
	struct successor *s = calloc(1, sizeof *s);
	int r;

	if (!s)
		return EX_OSERR;
	s->adds = adds;
	s->name = adds ? NULL : options_value(options, "node");
	s->files = json_object();
	r = run(s);
	if (r < 0)
		log_err("%s", s->why);
	else if (adds)
		(void)printf("%s waits for the others to know it\n", s->name);
	else
		(void)printf("the new machine is node %s of the cluster\n", s->name);
	(void)ctl_client_free(s->client);
	(void)config_free(s->config);
	json_decref(s->files);
	free(s);
	return r == -EPERM ? EX_NOPERM : r == -ETIMEDOUT ? 124 : r < 0 ? EXIT_FAILURE : EX_OK;
}

int replace_main(const struct options *options)
{
	return take_machine(options, false);
}

int add_main(const struct options *options)
{
	return take_machine(options, true);
}
