/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Determines the guests that a resource declares (G34a), and whether it needs to (G34b). */
#include "include/config_guests.h"

#include "lib/config/resource/exec.h"
#include "lib/config/resource/ocf.h"
#include "lib/util/file.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#define SCRIPT_MAX ((size_t)256 << 10)

static bool matches(const char *text, const char *pattern)
{
	return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

/* ---- the search for clients ---- */

/* In descending order of precedence. A very short name needs its verb to be recognized. */
static const struct guest_client clients[] = {
	{"docker-compose", "project"},
	{"docker compose", "project"},
	{"docker", "docker"},
	{"podman", "podman"},
	{"virsh", "libvirt"},
	{"machinectl", "machine"},
	{"lxc-stop", "lxc"},
	{"podman-compose", NULL},
	{"podman-remote", NULL},
	{"nerdctl", NULL},
	{"kubectl", NULL},
	{"incus", NULL},
	{"vzctl", NULL},
	{"VBoxManage", NULL},
	{"vboxmanage", NULL},
	{"lxc stop", NULL},
	{"qm stop", NULL},
	{"qm shutdown", NULL},
	{"pct stop", NULL},
	{"pct shutdown", NULL},
	{"xl destroy", NULL},
	{"xl shutdown", NULL},
	{NULL, NULL},
};

static bool is_in_comment_line(const char *text, const char *at)
{
	const char *newline = memrchr(text, '\n', (size_t)(at - text));
	const char *line = newline ? newline + 1 : text;

	return line[strspn(line, " \t")] == '#';
}

static bool continues_word(char c, const char *punctuation)
{
	return isalnum((unsigned char)c) || (c && strchr(punctuation, c));
}

struct guest_client guest_find_client(const char *text)
{
	for (const struct guest_client *client = clients; client->command; client++) {
		const char *command = client->command;

		/* A directory or the "-" of ${NAME:-default} may precede the command. */
		for (const char *at = text; (at = strstr(at, command)); at++)
			if ((at == text || !continues_word(at[-1], "_.")) &&
			    !continues_word(at[strlen(command)], "_./-") &&
			    !is_in_comment_line(text, at))
				return *client;
	}
	return (struct guest_client){0};
}

struct guest_client guest_find_client_in_script(const char *path)
{
	_cleanup_free_ char *text = NULL;
	size_t size;

	if (file_load(path, SCRIPT_MAX, &text, &size, NULL) < 0)
		return (struct guest_client){0};
	/* The search ends at the first null byte, which a compiled program has in its header. */
	return guest_find_client(text);
}

static struct guest_client find_client_in_words(char *const *words)
{
	struct guest_client found = {0};

	for (char *const *word = words; word && *word && !found.engine; word++) {
		struct guest_client client = guest_find_client(*word);

		if (client.command)
			found = client;
	}
	return found;
}

/* ---- the guests of a resource ---- */

static void describe_stop_command(char *const *stop, struct resource_guests *ret)
{
	const char *program = basename(stop[0]);
	bool is_shell = stop[1] && *stop[1] != '-' && matches(program, "@(sh|bash|dash)");
	char call[64];

	(void)snprintf(call, sizeof call, "%s %s", program, stop[1] ?: "");
	ret->client = guest_find_client(call);
	if (!ret->client.command)
		ret->client = find_client_in_words(stop);
	else if (matches(call, "@(docker|podman|virsh|machinectl) !(compose)") && stop[1] &&
		 stop[2] && !stop[3])
		ret->likely_name = stop[2];
	(void)snprintf(ret->script, sizeof ret->script, "%s", is_shell ? stop[1] : stop[0]);
}

/* The provider is ignored, because users keep modified copies of the standard agents. */
static bool read_agent_parameters(const struct resource_config *r, const char *agent,
				  struct resource_guests *ret)
{
	const char *name = ocf_get_parameter(r, "container") ?: ocf_get_parameter(r, "name");
	const char *uri = ocf_get_parameter(r, "hypervisor") ?: "qemu:///system";
	const char *directory = ocf_get_parameter(r, "dirpath");
	const char *file = ocf_get_parameter(r, "ymlfile") ?: "docker-compose.yml";

	if (matches(agent, "VirtualDomain*") && matches(uri, "@(qemu:///system|lxc:///)*"))
		ret->domain_file = ocf_get_parameter(r, "config");
	else if (matches(agent, "docker-compose*") && *file == '/')
		(void)snprintf(ret->agent_key, GUEST_KEY_SIZE, "compose%s", file);
	else if (matches(agent, "docker-compose*") && directory)
		(void)snprintf(ret->agent_key, GUEST_KEY_SIZE, "compose%s/%s", directory, file);
	else if (matches(agent, "@(docker|podman|lxc)"))
		(void)snprintf(ret->agent_key, GUEST_KEY_SIZE, "%s/%s", agent, name ?: r->name);
	return ret->domain_file || *ret->agent_key;
}

static void describe_agent(const struct resource_config *r, struct resource_guests *ret)
{
	const struct ocf_priv *priv = r->priv;
	const char *agent = strrchr(priv->agent, ':') + 1;

	if (read_agent_parameters(r, agent, ret) || !r->verify_stop)
		return;
	if (matches(agent, "@(VirtualDomain*|Xen|ManageVE|rkt|vmware)"))
		ret->client.command = agent;
	else if (ocf_agent_path(priv->agent, ret->script) >= 0)
		ret->client = find_client_in_words(priv->parameters);
}

void config_get_guests(const struct resource_config *r, struct resource_guests *ret)
{
	*ret = (struct resource_guests){0};
	/* The guests of a clone run on all nodes, and outlast a demotion. */
	if (r->everywhere)
		return;
	if (r->type == &resource_exec) {
		const struct exec_priv *priv = r->priv;

		ret->declared = priv->guests;
		if (!ret->declared && r->verify_stop)
			describe_stop_command(priv->stop, ret);
	} else if (r->type == &resource_ocf) {
		ret->declared = ((const struct ocf_priv *)r->priv)->guests;
		if (!ret->declared)
			describe_agent(r, ret);
	}
}

/* ---- warnings ---- */

void config_warn_unverifiable_guest(struct config_report *report,
				    const struct resource_config *resource, const char *command)
{
	config_warning(report, CONFIG_RESOURCE, resource,
		       "Holdfast cannot verify the stop of the container or virtual machine that "
		       "is controlled with %s. If a stop leaves it running, it can run on two "
		       "nodes. See \"Containers and virtual machines\" in resource-agents.md",
		       command);
}

void config_check_undeclared_guests(const struct config *config, struct config_report *report)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		struct guest_client in_script = {0}, client;
		struct resource_guests guests;

		config_get_guests(r, &guests);
		if (*guests.script && !guests.client.engine)
			in_script = guest_find_client_in_script(guests.script);
		client = in_script.command ? in_script : guests.client;
		if (client.engine)
			config_warning(
				report, CONFIG_RESOURCE, r,
				"Holdfast cannot verify the stop of a container or virtual machine "
				"that is not declared, and the resource mentions %s. Add guests = "
				"[ \"%s/%.100s\" ], or guests = \"none\" if it stops no guest",
				client.command, client.engine, guests.likely_name ?: "NAME");
		else if (client.command)
			config_warn_unverifiable_guest(report, r, client.command);
	}
}
