/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Makes the cluster's certificate authority, for `holdfast setup` and `holdfast certificate renew`
 * (docs/design/rest.md, Certificates).
 */
#include "cli/setup/internal.h"

#include "include/config.h"
#include "include/net.h"
#include "include/status.h"
#include "lib/util/address.h"
#include "lib/util/errmsg.h"
#include "lib/util/hostname.h"
#include "lib/x509/x509.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#define CALL_US (30 * USEC_PER_SEC)
/* A shorter prefix describes no network that a cluster could call its own. */
#define PREFIX_MIN 8

/* ---- what the authority may vouch for ---- */

static void add_name(json_t *names, const char *name)
{
	if (*name && !string_array_contains(names, name))
		(void)json_array_append_new(names, json_string(name));
}

/* A client rejects the whole certificate if one of its names cannot be a host name. */
static void add_host(json_t *names, const char *host, const char *domain)
{
	char name[HOSTNAME_SIZE];

	(void)snprintf(name, sizeof name, "%s%s", host, domain);
	for (char *c = name; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	if (hostname_is_valid(name) && !strchr(name, '_'))
		add_name(names, name);
}

static void add_network(json_t *names, const char *address, unsigned int prefix)
{
	int family = strchr(address, ':') ? AF_INET6 : AF_INET;
	char text[INET6_ADDRSTRLEN], network[INET6_ADDRSTRLEN + 16];
	uint8_t bytes[16] = {};

	if (prefix < PREFIX_MIN || inet_pton(family, address, bytes) != 1) {
		add_name(names, address);
		return;
	}
	for (unsigned int bit = prefix; bit < 8 * sizeof bytes; bit++)
		bytes[bit / 8] &= (uint8_t) ~(0x80 >> bit % 8);
	(void)snprintf(network, sizeof network, "%s/%u",
		       inet_ntop(family, bytes, text, sizeof text), prefix);
	add_name(names, network);
}

/* Finds the domain of this machine with its leading dot, or "". The other nodes share it. */
static void find_domain(char ret[static HOSTNAME_SIZE])
{
	struct addrinfo *found = NULL;
	char host[HOSTNAME_SIZE] = "";
	const char *full = host;

	(void)gethostname(host, sizeof host - 1);
	if (!strchr(host, '.') &&
	    getaddrinfo(host, NULL, &(struct addrinfo){.ai_flags = AI_CANONNAME}, &found) == 0)
		full = found->ai_canonname ?: host;
	(void)snprintf(ret, HOSTNAME_SIZE, "%s", strchrnul(full, '.'));
	if (found)
		freeaddrinfo(found);
}

static json_t *list_names(const struct config *config, const struct machine *machines, size_t n)
{
	char domain[HOSTNAME_SIZE], text[INET6_ADDRSTRLEN];
	json_t *names = json_pack("[s, s, s]", "localhost", "127.0.0.1", "::1");

	find_domain(domain);
	for (const struct machine *m = machines; m < machines + n; m++)
		for (uint8_t i = 0; !m->witness && i < m->n_addresses; i++)
			add_network(names, m->address[i].text, m->address[i].prefix);
	for (uint8_t i = 0; i < config->n_nodes; i++) {
		const struct node_config *node = &config->nodes[i];

		if (node->removed || node->witness)
			continue;
		add_host(names, node->name, "");
		add_host(names, node->name, strchr(node->name, '.') ? "" : domain);
		for (uint8_t k = 0; k < config->n_links; k++)
			add_name(names, address_format(&node->link[k], text));
	}
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;

		if (fip)
			add_network(names, inet_ntop(fip->family, &fip->address, text, sizeof text),
				    fip->prefix);
	}
	return names;
}

json_t *authority_generate(const struct config *config, const struct machine *machines, size_t n,
			   json_t **ret_names)
{
	_cleanup_(certificate_cleanup) struct certificate c = {};
	json_auto_t *names = list_names(config, machines, n);

	if (!names || x509_make_authority(config->cluster_name, names, &c) < 0)
		return NULL;
	if (ret_names)
		*ret_names = json_incref(names);
	return json_sprintf("%s%s", c.key, c.certificate);
}

/* ---- holdfast certificate renew ---- */

struct renewal {
	const char *socket;
	struct config *config;
	struct varlink_client *local, *clients[NODES_MAX]; /* NULL for a witness */
	json_t *names;
	char errmsg[SETUP_ERRMSG_SIZE];
};

static int fetch_config(struct renewal *s)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	json_auto_t *reply = NULL;
	int r = report ? varlink_client_connect(s->socket, &s->local) : -ENOMEM;

	if (r >= 0)
		r = varlink_client_call(s->local, "GetConfig", NULL, CALL_US, &reply);
	if (r < 0 && r != -EREMOTEIO)
		return set_errmsg(s->errmsg, sizeof s->errmsg, r,
				  "cannot query holdfastd: %s. Run this command as root on a "
				  "working node",
				  strerror(-r));
	if (r < 0 || field_get_bool(reply, "hidden"))
		return set_errmsg(s->errmsg, sizeof s->errmsg, -EPERM,
				  "only an administrator may replace the certificate authority. "
				  "Run this command as root");
	r = config_load_text(SETUP_CONFIG, field_get_string(reply, "text"), &s->config, report);
	return r < 0 ? set_errmsg(s->errmsg, sizeof s->errmsg, r,
				  "cannot read the active configuration. To check it: holdfast "
				  "config check")
		     : 0;
}

/* A node that kept the old authority would be refused by the clients that trust the new one. */
static int connect_to_node(struct renewal *s, uint8_t n)
{
	const char *name = s->config->nodes[n].name;
	char why[VARLINK_HOST_ERROR_SIZE] = "";
	json_auto_t *reply = NULL;
	int r = varlink_client_connect_host(s->socket, name, why, &s->clients[n]);

	if (r >= 0)
		r = varlink_client_call(s->clients[n], "AuthorityGet", NULL, CALL_US, &reply);
	if (r == -EREMOTEIO && s->clients[n]) {
		if (strcmp(varlink_client_error(s->clients[n]),
			   "org.varlink.service.MethodNotFound") != 0)
			return 0; /* The node has no authority yet. */
		return set_errmsg(s->errmsg, sizeof s->errmsg, r,
				  "nothing was changed, because %s runs an older version of "
				  "Holdfast. Upgrade it first",
				  name);
	}
	return r >= 0 ? 0
		      : set_errmsg(s->errmsg, sizeof s->errmsg, r,
				   "nothing was changed, because %s cannot be reached. Start it, "
				   "or if it is lost, run: holdfast node replace %s",
				   name, name);
}

static int store_on_node(struct renewal *s, uint8_t n, json_t *text)
{
	json_auto_t *reply = NULL;
	int r = varlink_client_call(s->clients[n], "AuthorityPut", json_pack("{s:O}", "text", text),
				    CALL_US, &reply);

	if (r >= 0)
		return 0;
	return set_errmsg(s->errmsg, sizeof s->errmsg, r,
			  "%s did not store the new authority: %s. The nodes may now differ, so "
			  "repeat this command",
			  s->config->nodes[n].name,
			  r == -EREMOTEIO
				  ? field_get_string(varlink_client_error_parameters(s->clients[n]),
						     "message")
				  : strerror(-r));
}

static int renew_authority(struct renewal *s)
{
	json_auto_t *text = NULL;
	struct machine self = {};
	int r = fetch_config(s);

	for (uint8_t n = 0; r >= 0 && n < s->config->n_nodes; n++)
		if (!s->config->nodes[n].removed && !s->config->nodes[n].witness)
			r = connect_to_node(s, n);
	if (r < 0)
		return r;
	if (machine_collect_addresses(&self) >= 0)
		text = authority_generate(s->config, &self, 1, &s->names);
	if (!text)
		return set_errmsg(s->errmsg, sizeof s->errmsg, -EIO,
				  "cannot generate the certificate authority");
	for (uint8_t n = 0; r >= 0 && n < s->config->n_nodes; n++)
		if (s->clients[n])
			r = store_on_node(s, n, text);
	return r;
}

int authority_renew_main(const struct setup_options *options)
{
	struct renewal s = {.socket = setup_get_option(options, "socket") ?: VARLINK_SOCKET_PATH};
	int r = renew_authority(&s);
	json_auto_t *reply =
		r < 0 ? json_pack("{s:{s:s, s:s}}", "error", "name",
				  r == -EPERM ? "PermissionDenied" : "Refused", "message", s.errmsg)
		      : json_pack("{s:O}", "names", s.names);

	for (size_t n = 0; n < NODES_MAX; n++)
		(void)varlink_client_free(s.clients[n]);
	(void)varlink_client_free(s.local);
	(void)config_free(s.config);
	json_decref(s.names);
	return json_dumpf(reply, stdout, 0) < 0 || r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
