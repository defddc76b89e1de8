/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Calls a method on all nodes, several at a time so that unreachable nodes cause little delay. */
#include "cli/archive/archive.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#define STATUS_TIMEOUT_US (10 * USEC_PER_SEC)
#define REPLY_TIMEOUT_US  (30 * USEC_PER_SEC)
#define PARALLEL_CALLS	  8

static bool has_error(const struct varlink_client *client, int r, const char *name)
{
	return client && r == -EREMOTEIO && strstr(varlink_client_error(client), name);
}

static const char *describe_error(const struct varlink_client *client, int r)
{
	const char *message;

	if (!client && (r == -ENOENT || r == -ECONNREFUSED))
		return "holdfastd is not running";
	if (r == -ETIMEDOUT)
		return "holdfastd does not respond";
	if (!client || r != -EREMOTEIO)
		return strerror(-r);
	if (has_error(client, r, "MethodNotFound"))
		return "its version of Holdfast does not support this command";
	message = field_get_string(varlink_client_error_parameters(client), "message");
	return archive_format("%s", *message ? message : varlink_client_error(client));
}

static _Noreturn void fail_permission(void)
{
	archive_fail(EX_NOPERM, "PermissionDenied", "permission denied. Run this command as root");
}

const json_t *archive_get_status(const char **ret_problem)
{
	struct varlink_client *client = NULL;
	json_t *reply = NULL;
	int r = varlink_client_connect(archive_get_option("socket", VARLINK_SOCKET_PATH), &client);

	if (r >= 0)
		r = varlink_client_call(client, "GetStatus", json_object(), STATUS_TIMEOUT_US,
					&reply);
	if (r == -EACCES || has_error(client, r, "PermissionDenied"))
		fail_permission();
	*ret_problem = describe_error(client, r < 0 ? r : -EBADMSG);
	(void)varlink_client_free(client);
	return r < 0 ? NULL : field_get_object(archive_keep(reply), "status");
}

static json_t *call_node(const json_t *node, const char *method, json_t *parameters)
{
	const char *socket = archive_get_option("socket", VARLINK_SOCKET_PATH);
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	struct varlink_client *client = NULL;
	json_t *replies = check_alloc(json_array()), *reply;
	size_t size = 0;
	int r = field_get_bool(node, "self")
			? varlink_client_connect(socket, &client)
			: varlink_client_connect_host(socket, field_get_string(node, "name"), error,
						      &client);

	if (r >= 0)
		r = varlink_client_call_more(client, method, json_incref(parameters));
	while (r >= 0 && (r = varlink_client_next_reply(client, REPLY_TIMEOUT_US, &reply)) > 0) {
		size += json_dumpb(reply, NULL, 0, 0);
		if (json_array_append_new(replies, reply) < 0 || size > TAR_READ_MAX)
			r = -EFBIG;
	}
	if (r == 0)
		return json_pack("{s:o}", "replies", replies);
	return json_pack("{s:o, s:o, s:b}", "replies", replies, "error",
			 status_string_to_json(*error ? error : describe_error(client, r)),
			 "denied", has_error(client, r, "PermissionDenied"));
}

struct call {
	pid_t pid;
	FILE *result;
};

static struct call start_call(const json_t *node, const char *method, json_t *parameters)
{
	struct call call = {
		.result = check_alloc(fdopen(memfd_create("replies", MFD_CLOEXEC), "w+"))};

	call.pid = fork();
	if (call.pid < 0)
		archive_fail(EXIT_FAILURE, "Failed", "cannot start a process: %s", strerror(errno));
	if (call.pid == 0)
		_exit(json_dumpf(call_node(node, method, parameters), call.result, 0) < 0 ||
		      fflush(call.result) != 0);
	return call;
}

static json_t *finish_call(struct call call)
{
	json_t *result;

	(void)waitpid(call.pid, NULL, 0);
	result = fseek(call.result, 0, SEEK_SET) == 0 ? json_loadf(call.result, 0, NULL) : NULL;
	(void)fclose(call.result);
	return result ? result : json_pack("{s:s}", "error", "its reply could not be stored");
}

static json_t *list_daemon_nodes(const json_t *status)
{
	json_t *nodes = archive_keep(json_array()), *node;

	field_each (node, status, "nodes")
		if (status_node_runs_daemon(node) && json_array_append(nodes, node) < 0)
			(void)check_alloc(NULL);
	return nodes;
}

json_t *archive_gather(const json_t *status, const char *method, json_t *parameters)
{
	const json_t *nodes = list_daemon_nodes(status);
	json_t *results = archive_keep(json_object());
	struct call calls[PARALLEL_CALLS] = {0};
	size_t n = json_array_size(nodes), started = 0;

	for (size_t i = 0; i < n; i++) {
		for (; started < n && started < i + PARALLEL_CALLS; started++)
			calls[started % PARALLEL_CALLS] =
				start_call(json_array_get(nodes, started), method, parameters);
		(void)json_object_set_new(results,
					  field_get_string(json_array_get(nodes, i), "name"),
					  finish_call(calls[i % PARALLEL_CALLS]));
	}
	if (field_get_bool(field_get_object(results, field_get_string(status, "self")), "denied"))
		fail_permission();
	return results;
}
