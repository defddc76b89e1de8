/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A child process does the work. The process that faces the clients is a fork of its parent, whose
 * memory must therefore never hold the authority's key (docs/design/rest.md, Certificates).
 */
#include "rest/issuer.h"

#include "include/proc.h"
#include "include/status.h"
#include "include/varlink.h"
#include "lib/util/authority_file.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/secret.h"
#include "lib/util/time.h"
#include "rest/certificate.h"

#include <errno.h>
#include <strings.h>
#include <sys/wait.h>

#define CALL_US (2 * USEC_PER_SEC)
#define LIMIT_S 10

enum exit_bits { EXIT_REPLACED = 2, EXIT_INCOMPLETE = 4 };

static json_t *call_daemon(const struct rest_config *config, const char *method, json_t *parameters)
{
	json_auto_t *owned = parameters;
	struct varlink_client *client = NULL;
	json_t *reply = NULL;

	if (varlink_client_connect(config->socket, &client) >= 0)
		(void)!varlink_client_call(client, method, json_incref(owned), CALL_US, &reply);
	(void)varlink_client_free(client);
	return reply;
}

static bool has_same_first_label(const char *a, const char *b)
{
	size_t n = strcspn(a, ".");

	return strcspn(b, ".") == n && strncasecmp(a, b, n) == 0;
}

static void add_name(json_t *names, const char *name)
{
	if (!string_array_contains(names, name))
		(void)json_array_append_new(names, json_string(name));
}

/* Returns what the certificate must cover, or NULL if the authority is damaged. */
static json_t *list_names(const char *authority, const json_t *status)
{
	json_auto_t *hosts = x509_list_permitted_hosts(authority),
		    *local = certificate_list_local_names();
	json_t *names = hosts ? json_array() : NULL;
	const json_t *item, *resource;
	size_t i;

	if (!names)
		return NULL;
	json_array_foreach (hosts, i, item)
		if (has_same_first_label(json_string_value(item),
					 field_get_string(status, "self")) ||
		    has_same_first_label(json_string_value(item),
					 json_string_value(json_array_get(local, 0)) ?: ""))
			add_name(names, json_string_value(item));
	if (status && json_array_size(names) == 0)
		log_warning("the cluster's certificate authority does not cover the name of this "
			    "node, so clients must use its address. To include the name: holdfast "
			    "certificate renew");
	json_array_foreach (local, i, item)
		if (x509_permits(authority, json_string_value(item)))
			add_name(names, json_string_value(item));
	field_each (resource, status, "resources") {
		const char *address = field_get_string(resource, "provides");

		if (!field_equals(resource, "type", "fip"))
			continue;
		if (x509_permits(authority, address))
			add_name(names, address);
		else
			log_warning("the floating IP %s is outside the networks of the cluster's "
				    "certificate authority, so clients will refuse the certificate "
				    "at that address. To include it: holdfast certificate renew",
				    address);
	}
	return names;
}

static int issue_unless_current(const struct rest_config *config, const char *authority,
				const json_t *names)
{
	_cleanup_(certificate_cleanup) struct certificate old = {}, new = {};
	int r;

	if (certificate_read_generated(config, &old) >= 0 &&
	    x509_is_current(authority, &old, names))
		return 0;
	r = x509_make_server(authority, names, &new);
	if (r >= 0)
		r = certificate_store_generated(config, &new);
	if (r < 0)
		return r;
	json_decref(call_daemon(config, "LogMessage",
				json_pack("{s:s, s:s}", "severity", "notice", "message",
					  "the API server has a new certificate from the "
					  "cluster's authority")));
	return 1;
}

static void run_issuer(int, void *userdata)
{
	const struct rest_config *config = userdata;
	char path[PATH_MAX], *authority = NULL;
	const json_t *status;
	json_t *names = NULL;
	size_t n;
	int r;

	secret_harden_process();
	(void)alarm(LIMIT_S);
	status = field_get_object(
		call_daemon(config, "GetStatus", json_pack("{s:[s]}", "lists", "resources")),
		"status");
	r = file_load(authority_format_path(config->cluster_key, path), AUTHORITY_FILE_MAX,
		      &authority, &n, NULL);
	if (r >= 0)
		names = list_names(authority, status);
	if (r >= 0)
		r = names ? issue_unless_current(config, authority, names) : -EBADMSG;
	if (r == -EBADMSG)
		log_err("%s is damaged. To replace it: holdfast certificate renew", path);
	else if (r < 0)
		log_err("cannot issue a certificate from %s to %s: %s", path,
			config->state_directory, strerror(-r));
	_exit((r > 0 ? EXIT_REPLACED : 0) |
	      (!status || *field_get_string(status, "config_pending") ? EXIT_INCOMPLETE : 0));
}

struct issuer_result issuer_update_certificate(const struct rest_config *config)
{
	const struct proc_child child = {.name = "rest-issuer",
					 .run = run_issuer,
					 .userdata = (void *)(uintptr_t)config,
					 .reset_attributes = true,
					 .dies_with_parent = true};
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];
	int status;
	pid_t pid;

	if (*config->certificate || !*config->cluster_key ||
	    access(authority_format_path(config->cluster_key, path), F_OK) < 0)
		return (struct issuer_result){};
	pid = proc_fork_helper(&child, &fd);
	if (pid < 0)
		return (struct issuer_result){.incomplete = true};
	/* A child that was killed may have replaced the certificate first. */
	if (waitpid(pid, &status, 0) < 0 || !WIFEXITED(status))
		return (struct issuer_result){.replaced = true, .incomplete = true};
	return (struct issuer_result){.replaced = WEXITSTATUS(status) & EXIT_REPLACED,
				      .incomplete = WEXITSTATUS(status) & EXIT_INCOMPLETE};
}
