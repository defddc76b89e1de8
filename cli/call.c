/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Calls from the CLI to the agent. */
#include "cli/call.h"

#include "cli/text.h"
#include "include/status.h"
#include "lib/util/cleanup.h"
#include "lib/util/secret.h"

#include <errno.h>
#include <string.h>

/* With the wait on the status socket, a hung daemon is reported within 5 s. */
#define DISPLAY_TIMEOUT_US 4000000ULL

void call_cleanup_json(json_t **json)
{
	json_decref(*json);
}

void call_cleanup_client(struct varlink_client **client)
{
	*client = varlink_client_free(*client);
}

/* ---- Connection errors ---- */

static enum cli_exit report_connect_error(struct cli *cli, int r)
{
	const char *hint =
		r == -ENOENT || r == -ECONNREFUSED
			? ". To start it: systemctl start holdfast. To create a new cluster: "
			  "holdfast setup"
			: "";

	if (r == -EACCES || r == -EPERM)
		return cli_report_error(cli, CLI_DENIED, "PermissionDenied",
					"permission denied: cannot open %s%s%s",
					cli->host ? VARLINK_PEER_SOCKET " beside " : "the socket ",
					cli->socket, cli->host ? "" : " of holdfastd");
	return cli_report_error(cli, CLI_NO_AGENT, "NoAgent", "%s %s: %s%s",
				cli->host ? "cannot reach other nodes through " VARLINK_PEER_SOCKET
					    " beside"
					  : "holdfastd not reachable at",
				cli->socket, strerror(-r), hint);
}

struct varlink_client *call_connect_agent(struct cli *cli)
{
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	struct varlink_client *client = NULL;
	int r = cli->host ? varlink_client_connect_host(cli->socket, cli->host, error, &client)
			  : varlink_client_connect(cli->socket, &client);

	if (*error)
		(void)cli_report_error(cli, CLI_NO_AGENT, "NoAgent", "%s", error);
	else if (r < 0)
		(void)report_connect_error(cli, r);
	return client;
}

void call_redirect_to_member(struct cli *cli, FILE *notice)
{
	struct varlink_member *member = &cli->member;
	/* Print the notice to stderr only once, but repeat it in a display that is redrawn. */
	bool announced = notice == cli->err && cli->host == member->name;
	int r;

	/*
	 * Forget the member that was chosen earlier, because the local node may have rejoined the
	 * cluster since the display was last refreshed.
	 */
	if (cli->host == member->name)
		cli->host = NULL;
	if (cli->host)
		return;
	r = varlink_find_member(cli->socket, member);
	if (r > 0) {
		cli->host = member->name;
		if (!announced)
			text_printf(notice, "using node %s, because %s is not a cluster member\n",
				    member->name, member->self);
	} else if (r == -EHOSTUNREACH) {
		text_printf(
			cli->err, /* Use stderr so that the normal output is unchanged. */
			"%s has no quorum and cannot reach a cluster member; using the local view "
			"of %s\n",
			member->self, member->self);
	}
}

/* ---- Error replies ---- */

static enum cli_exit report_permission_denied(struct cli *cli, const json_t *p)
{
	static const char *const rights[VARLINK_ACCESS_COUNT_] = {
		[VARLINK_ACCESS_NONE] = "act on behalf of other users",
		[VARLINK_ACCESS_VIEW] = "read the status",
		[VARLINK_ACCESS_OPERATE] = "run commands",
		[VARLINK_ACCESS_ADMIN] = "change the configuration"};
	const char *right = rights[varlink_access_from_string(field_get_string(p, "needs"))];
	const char *group = field_get_string(p, "group");

	return cli_report_error(cli, CLI_DENIED, "PermissionDenied",
				"permission denied: '%s' needs the right to %s, which %s%s%s",
				cli->command, right,
				*group ? "root and the members of group '" : "only root has", group,
				*group ? "' have" : "");
}

/*
 * Reports NoSuchGroup and similar errors, whose only parameter is the unknown name. Returns CLI_OK
 * without reporting anything if `error` is not of this kind.
 */
static enum cli_exit report_unknown_object(struct cli *cli, const char *error, const json_t *p)
{
	static const struct {
		const char *error, *parameter, *kind, *shown_by;
	} entries[] = {
		{"NoSuchGroup", "group", "group", "group list"},
		{"NoSuchNode", "node", "node", "node list"},
		{"NoSuchResource", "resource", "resource", "resource list"},
		{"NoSuchMonitor", "monitor", "monitor", "monitor list"},
		{"NoSuchExclusion", "exclusion", "exclusion", "status --xcl"},
		{"NoSuchVolume", "volume", "volume", "volume list"},
		{"NoSuchSite", "site", "site", "site list"},
	};

	for (size_t i = 0; i < sizeof(entries) / sizeof(*entries); i++)
		if (strcmp(error, entries[i].error) == 0)
			return cli_report_error(
				cli, CLI_FAILED, error,
				"there is no %s '%s'. To list them: holdfast %s", entries[i].kind,
				field_get_string(p, entries[i].parameter), entries[i].shown_by);
	return CLI_OK; /* The error is not about an unknown object. */
}

static enum cli_exit report_rejected_pairing_key(struct cli *cli, const json_t *p)
{
	static const struct {
		const char *reason, *text;
	} entries[] = {
		{"damaged", "it is damaged. Copy it again, as one line"},
		{"used",
		 "it has already been used or revoked. To create a new key, run on the other "
		 "cluster: holdfast site pair"},
		{"expired",
		 "it is older than 24 hours. To create a new key, run on the other cluster: "
		 "holdfast site pair"},
		{"local", "it was created by this cluster. Enter it on the other cluster"},
		{"other", "it is of the wrong type; sites and volumes use different pairing keys"},
	};

	for (size_t i = 0; i < sizeof entries / sizeof *entries; i++)
		if (field_equals(p, "reason", entries[i].reason))
			return cli_report_error(cli, CLI_FAILED, "KeyRefused",
						"this pairing key cannot be used: %s",
						entries[i].text);
	return cli_report_error(cli, CLI_FAILED, "KeyRefused", "this pairing key cannot be used");
}

static enum cli_exit report_rejected_request(struct cli *cli, const json_t *p)
{
	const char *message = field_get_string(p, "message"),
		   *answer = field_get_string(p, "outcome");
	/* Such a command may have taken effect (N4). */
	bool unconfirmed = strcmp(answer, "timeout") == 0 || strcmp(answer, "store-failed") == 0;
	enum cli_exit code = CLI_FAILED;

	if (strcmp(answer, "timeout") == 0)
		code = CLI_TIMEOUT;
	else if (strcmp(answer, "no-quorum") == 0)
		code = CLI_DOWN;
	return cli_report_error(cli, code, *answer ? answer : "Refused", "%s%s",
				unconfirmed ? "" : "refused: ", *message ? message : answer);
}

/* Returns the error name without the interface, or "" if it belongs to another interface. */
static const char *strip_interface_prefix(const char *error, const char *interface)
{
	return strncmp(error, interface, strlen(interface)) == 0 ? error + strlen(interface) : "";
}

enum cli_exit call_report_error_reply(struct cli *cli, const char *error, const json_t *p)
{
	const char *agent_error = strip_interface_prefix(error, VARLINK_INTERFACE),
		   *other = strip_interface_prefix(error, "org.varlink.service.");

	if (strcmp(agent_error, "PermissionDenied") == 0)
		return report_permission_denied(cli, p);
	if (strcmp(agent_error, "Refused") == 0)
		return report_rejected_request(cli, p);
	if (strcmp(agent_error, "KeyRefused") == 0)
		return report_rejected_pairing_key(cli, p);
	if (strcmp(agent_error, "NoSuchEvent") == 0)
		return cli_report_error(
			cli, CLI_FAILED, agent_error,
			"there is no event %lld in this node's event log. To list the events: "
			"holdfast events",
			field_get_int(p, "number"));
	if (strcmp(agent_error, "TooMany") == 0)
		return cli_report_error(cli, CLI_FAILED, agent_error,
					"the limit of %lld objects of this type has been reached",
					field_get_int(p, "limit"));
	if (strcmp(agent_error, "Busy") == 0)
		return cli_report_error(
			cli, CLI_NO_AGENT, agent_error,
			"this user has too many connections to holdfastd. Stop another holdfast "
			"command, such as holdfast events --follow");
	if (strcmp(other, "InvalidParameter") == 0)
		return cli_report_error(cli, CLI_FAILED, other,
					"holdfastd rejected the value of '%s'",
					field_get_string(p, "parameter"));
	if (strcmp(other, "MethodNotFound") == 0 || strcmp(other, "MethodNotImplemented") == 0 ||
	    strcmp(other, "InterfaceNotFound") == 0)
		return cli_report_error(
			cli, CLI_FAILED, "NotImplemented",
			"holdfastd does not support '%s': its version differs from that of this "
			"command (%s)",
			cli->command, HOLDFAST_VERSION);
	if (report_unknown_object(cli, agent_error, p) != CLI_OK)
		return CLI_FAILED;
	return cli_report_error(cli, CLI_FAILED, "AgentError", "holdfastd returned the error %s",
				error);
}

enum cli_exit call_report_error(struct cli *cli, const struct varlink_client *client, int r)
{
	switch (-r) {
	case EREMOTEIO:
		return call_report_error_reply(cli, varlink_client_error(client),
					       varlink_client_error_parameters(client));
	case ETIMEDOUT:
		return cli_report_error(cli, CLI_TIMEOUT, "Timeout",
					"timed out waiting for holdfastd");
	case ECONNRESET:
		return cli_report_error(
			cli, CLI_NO_AGENT, "NoAgent",
			"holdfastd closed the connection (it may have been stopped)");
	case EBADMSG:
		return cli_report_error(
			cli, CLI_NO_AGENT, "BadMessage",
			"the program at %s is not holdfastd: its reply is not a valid Varlink "
			"message",
			cli->socket);
	case EMSGSIZE:
		return cli_report_error(cli, CLI_USAGE, "TooLong", "the request is too long");
	default:
		return cli_report_error(cli, CLI_FAILED, "Error",
					"the request to holdfastd failed: %s", strerror(-r));
	}
}

/* ---- Calls to the agent ---- */

json_t *call_agent(struct cli *cli, const char *method, json_t *parameters, uint64_t timeout_us)
{
	_cleanup_client_ struct varlink_client *client = call_connect_agent(cli);
	json_t *reply = NULL;
	int r = client ? varlink_client_call(client, method, parameters, timeout_us, &reply) : 0;

	if (r < 0)
		(void)call_report_error(cli, client, r);
	return reply;
}

static json_t *query_within(struct cli *cli, const char *method, uint64_t timeout_us)
{
	struct cli trying = cli_copy_nonfatal(cli);
	json_t *reply = call_agent(&trying, method, NULL, timeout_us);

	if (!reply)
		(void)cli_exit_unless_keep_going(
			cli, trying.failure == CLI_TIMEOUT ? CLI_NO_AGENT : trying.failure);
	return reply;
}

json_t *call_read_only_method(struct cli *cli, const char *method)
{
	return query_within(cli, method, CALL_TIMEOUT_US);
}

json_t *call_get_status(struct cli *cli)
{
	_cleanup_json_ json_t *reply = call_read_only_method(cli, "GetStatus");
	json_t *status = json_object_get(reply, "status");

	if (reply && !json_is_object(status))
		(void)cli_report_error(cli, CLI_FAILED, "BadMessage",
				       "the reply from holdfastd contains no status");
	return json_is_object(status) ? json_incref(status) : NULL;
}

const json_t *call_get_status_with_services(struct cli *cli, uint64_t timeout_us)
{
	json_t *parameters =
		json_pack("{s:[s, s, s, s, s, s, s, s]}", "lists", "nodes", "groups", "resources",
			  "monitors", "volumes", "databases", "services", "check_urls");

	return json_object_get(call_agent(cli, "GetStatus", parameters, timeout_us), "status");
}

const json_t *call_status_find_service(const json_t *status, const char *name)
{
	const json_t *service = field_find_by_name(status, "services", name), *entry;
	size_t n = strlen(name);

	if (service)
		return service;
	field_each (service, status, "services") {
		field_each (entry, service, "units") {
			const char *unit = json_string_value(entry) ?: "";

			if (n && strncmp(unit, name, n) == 0 &&
			    (!unit[n] || strcmp(unit + n, ".service") == 0))
				return service;
		}
	}
	return NULL;
}

bool call_status_has_problem(const json_t *status, const char *code)
{
	const json_t *problem;

	field_each (problem, field_get_object(status, "verdict"), "problems")
		if (field_equals(problem, "code", code))
			return true;
	return false;
}

json_t *call_get_display_status(struct cli *cli, FILE *notice)
{
	json_t *status =
		cli->host ? NULL
			  : json_object_get(varlink_read_cached_status(cli->socket), "status");

	if (!status && !cli->host) {
		const json_t *reply = query_within(cli, "GetStatus", DISPLAY_TIMEOUT_US);

		if (!reply)
			return NULL;
		status = json_object_get(reply, "status");
	}
	if (json_is_object(status) && (!notice || field_get_bool(status, "quorate")))
		return status;
	if (notice)
		call_redirect_to_member(cli, notice);
	return call_get_status(cli);
}

enum cli_exit call_and_print_pairing_key(struct cli *cli, const char *method, json_t *parameters,
					 uint64_t timeout_us, const char *next)
{
	json_t *reply = call_agent(cli, method, parameters, timeout_us);

	if (cli->json)
		return cli_print_json(cli, reply);
	text_printf(cli->out, "%s\n", field_get_string(reply, "key"));
	if (cli->interactive)
		text_printf(cli->err, "%s\n", next);
	return CLI_OK;
}

/* ---- Pairing keys ---- */

void cli_read_pairing_key(struct cli *cli, const struct cli_args *args, char ret[KEY_SIZE])
{
	const char *path = cli_option_value(args, "key");
	FILE *f = *path ? fopen(path, "re") : cli->in;

	if (!f)
		cli_fail_exit(cli, CLI_FAILED, "NoKey", "cannot read %s: %s", path,
			      strerror(errno));
	if (!*path && cli->interactive) {
		text_printf(cli->err, "Pairing key from the other site: ");
		fflush(cli->err);
	}
	if (!fgets(ret, KEY_SIZE, f))
		*ret = '\0';
	if (*path)
		(void)fclose(f);
	if (secret_keep_first_line(ret, strlen(ret)) <= 0)
		cli_fail_exit(cli, CLI_USAGE, "NoKey", "no key was given");
}

void cli_reject_key_argument(struct cli *cli, const char *option)
{
	cli_usage_error(
		cli,
		"do not pass a secret on the command line, where every local user can read it. "
		"Create a new secret, and pass it with %s",
		option);
}
