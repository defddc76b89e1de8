/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/call.h"

#include "cli/text.h"
#include "include/status.h"
#include "util/cleanup.h"

#include <errno.h>
#include <string.h>

void call_cleanup_json(json_t **json)
{
	json_decref(*json);
}

void call_cleanup_client(struct ctl_client **client)
{
	*client = ctl_client_free(*client);
}

/* ---- errors of the connection ---- */

static enum cli_exit no_connection(struct cli *cli, int r)
{
	const char *hint =
		r == -ENOENT || r == -ECONNREFUSED
			? ". To start it: systemctl start holdfast. If this machine is in no "
			  "cluster yet: holdfast setup"
			: "";

	if (r == -EACCES || r == -EPERM)
		return cli_fail(cli, CLI_DENIED, "PermissionDenied",
				"permission denied: cannot open %s%s%s",
				cli->host ? CTL_PEER_SOCKET " beside " : "the socket ", cli->socket,
				cli->host ? "" : " of holdfastd");
	return cli_fail(cli, CLI_NO_AGENT, "NoAgent", "%s %s: %s%s",
			cli->host ? "cannot reach other nodes through " CTL_PEER_SOCKET " beside"
				  : "holdfastd not reachable at",
			cli->socket, strerror(-r), hint);
}

enum cli_exit call_connect(struct cli *cli, struct ctl_client **ret)
{
	char error[CTL_HOST_ERROR_SIZE] = "";
	int r = cli->host ? ctl_client_connect_host(cli->socket, cli->host, error, ret)
			  : ctl_client_connect(cli->socket, ret);

	if (*error)
		return cli_fail(cli, CLI_NO_AGENT, "NoAgent", "%s", error);
	return r < 0 ? no_connection(cli, r) : CLI_OK;
}

void call_member(struct cli *cli, FILE *say)
{
	struct ctl_member *member = &cli->member;
	int r;

	if (cli->host == member->name) /* a picture is drawn again: it may have come back */
		cli->host = NULL;
	if (cli->host)
		return;
	r = ctl_find_member(cli->socket, member);
	if (r > 0) {
		cli->host = member->name;
		text_print(say, "asked node %s, since %s is not in the cluster\n", member->name,
			   member->self);
	} else if (r == -EHOSTUNREACH) {
		text_print(cli->err, /* what follows begins as ever */
			   "%s is not in the cluster, and no node that is can be reached: this is "
			   "what %s knows\n",
			   member->self, member->self);
	}
}

/* ---- errors the agent replied ---- */

static enum cli_exit fail_denied(struct cli *cli, const json_t *p)
{
	static const char *const rights[CTL_ACCESS_COUNT_] = {
		[CTL_ACCESS_NONE] = "act for others",
		[CTL_ACCESS_VIEW] = "read the status",
		[CTL_ACCESS_OPERATE] = "give commands",
		[CTL_ACCESS_ADMIN] = "change the configuration"};
	const char *right = rights[ctl_access_from_string(field_string(p, "needs"))];
	const char *group = field_string(p, "group");

	return cli_fail(cli, CLI_DENIED, "PermissionDenied",
			"permission denied: '%s' needs the right to %s, which %s%s%s", cli->command,
			right, *group ? "root and the members of group '" : "only root has", group,
			*group ? "' have" : "");
}

/* NoSuchGroup and its like: their only parameter is the name that there is not. */
static enum cli_exit fail_name(struct cli *cli, const char *error, const json_t *p)
{
	static const struct {
		const char *error, *parameter, *kind, *shown_by;
	} rows[] = {
		{"NoSuchGroup", "group", "group", "group list"},
		{"NoSuchServer", "server", "node", "server list"},
		{"NoSuchResource", "resource", "resource", "resource list"},
		{"NoSuchMonitor", "monitor", "monitor", "monitor list"},
		{"NoSuchExclusion", "exclusion", "exclusion", "status --xcl"},
		{"NoSuchVolume", "volume", "volume", "volume list"},
		{"NoSuchSite", "site", "site", "site list"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		if (strcmp(error, rows[i].error) == 0)
			return cli_fail(cli, CLI_FAILED, error,
					"there is no %s '%s'. To list them: holdfast %s",
					rows[i].kind, field_string(p, rows[i].parameter),
					rows[i].shown_by);
	return CLI_OK; /* it is another error */
}

static enum cli_exit fail_event(struct cli *cli, const json_t *p)
{
	return cli_fail(cli, CLI_FAILED, "NoSuchEvent",
			"there is no event %lld"
			" in this node's journal. To list them: holdfast events",
			field_integer(p, "number"));
}

static enum cli_exit fail_key(struct cli *cli, const json_t *p)
{
	static const struct {
		const char *reason, *text;
	} rows[] = {
		{"damaged", "it is damaged. Copy it again, as one line"},
		{"used", "it was used already, or removed. To make a new one, at the other "
			 "cluster: holdfast site pair"},
		{"old", "it is older than 24 hours. To make a new one, at the other cluster: "
			"holdfast site pair"},
		{"own", "it was made in this cluster. Use it at the other one"},
		{"other", "it is for something else: sites and volumes have keys of their own"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		if (field_is(p, "reason", rows[i].reason))
			return cli_fail(cli, CLI_FAILED, "KeyRefused",
					"this key cannot be used: %s", rows[i].text);
	return cli_fail(cli, CLI_FAILED, "KeyRefused", "this key cannot be used");
}

static enum cli_exit fail_too_many(struct cli *cli, const json_t *p)
{
	return cli_fail(cli, CLI_FAILED, "TooMany", "there are %lld already, which is the limit",
			field_integer(p, "limit"));
}

static enum cli_exit fail_refused(struct cli *cli, const json_t *p)
{
	const char *message = field_string(p, "message"), *answer = field_string(p, "answer");
	enum cli_exit code = CLI_FAILED;

	if (strcmp(answer, "timeout") == 0)
		code = CLI_TIMEOUT;
	else if (strcmp(answer, "no-quorum") == 0)
		code = CLI_UNSAFE;
	return cli_fail(cli, code, *answer ? answer : "Refused", "refused: %s",
			*message ? message : answer);
}

static enum cli_exit fail_busy(struct cli *cli, const json_t *)
{
	return cli_fail(
		cli, CLI_NO_AGENT, "Busy",
		"too many connections of this user to holdfastd. End a command that waits or "
		"follows events");
}

static enum cli_exit fail_parameter(struct cli *cli, const json_t *p)
{
	return cli_fail(cli, CLI_FAILED, "InvalidParameter", "holdfastd does not accept this '%s'",
			field_string(p, "parameter"));
}

static enum cli_exit fail_method(struct cli *cli, const json_t *)
{
	return cli_fail(cli, CLI_FAILED, "NotImplemented",
			"holdfastd does not know '%s': it has another version than this command "
			"(%s)",
			cli->command, HOLDFAST_VERSION);
}

static enum cli_exit fail_reply(struct cli *cli, const char *error, const json_t *parameters)
{
	static const struct {
		const char *error;
		enum cli_exit (*fail)(struct cli *cli, const json_t *parameters);
	} rows[] = {
		{CTL_INTERFACE "PermissionDenied", fail_denied},
		{CTL_INTERFACE "NoSuchEvent", fail_event},
		{CTL_INTERFACE "Refused", fail_refused},
		{CTL_INTERFACE "KeyRefused", fail_key},
		{CTL_INTERFACE "TooMany", fail_too_many},
		{CTL_INTERFACE "Busy", fail_busy},
		{"org.varlink.service.InvalidParameter", fail_parameter},
		{"org.varlink.service.MethodNotFound", fail_method},
		{"org.varlink.service.MethodNotImplemented", fail_method},
		{"org.varlink.service.InterfaceNotFound", fail_method},
	};
	enum cli_exit code;

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		if (strcmp(error, rows[i].error) == 0)
			return rows[i].fail(cli, parameters);
	if (strncmp(error, CTL_INTERFACE, strlen(CTL_INTERFACE)) == 0) {
		code = fail_name(cli, error + strlen(CTL_INTERFACE), parameters);
		if (code != CLI_OK)
			return code;
	}
	return cli_fail(cli, CLI_FAILED, "AgentError", "holdfastd answered with the error %s",
			error);
}

enum cli_exit call_failed(struct cli *cli, const struct ctl_client *client, int r)
{
	switch (-r) {
	case EREMOTEIO:
		return fail_reply(cli, ctl_client_error(client),
				  ctl_client_error_parameters(client));
	case ETIMEDOUT:
		return cli_fail(cli, CLI_TIMEOUT, "Timeout", "no answer from holdfastd in time");
	case ECONNRESET:
		return cli_fail(cli, CLI_NO_AGENT, "NoAgent",
				"holdfastd closed the connection (it may have been stopped)");
	case EBADMSG:
		return cli_fail(cli, CLI_NO_AGENT, "BadMessage",
				"the program at %s is not holdfastd: it does not speak Varlink",
				cli->socket);
	case EMSGSIZE:
		return cli_fail(cli, CLI_USAGE, "TooLong", "the request is too long");
	default:
		return cli_fail(cli, CLI_FAILED, "Error", "cannot ask holdfastd: %s", strerror(-r));
	}
}

/* ---- calls ---- */

enum cli_exit call_agent(struct cli *cli, const char *method, json_t *parameters,
			 uint64_t timeout_us, json_t **ret)
{
	_cleanup_client_ struct ctl_client *client = NULL;
	enum cli_exit code;
	int r;

	code = call_connect(cli, &client);
	if (code != CLI_OK) {
		json_decref(parameters);
		return code;
	}
	r = ctl_client_call(client, method, parameters, timeout_us, ret);
	return r < 0 ? call_failed(cli, client, r) : CLI_OK;
}

enum cli_exit call_status(struct cli *cli, json_t **ret)
{
	_cleanup_json_ json_t *reply = NULL;
	json_t *status;
	enum cli_exit code = call_agent(cli, "GetStatus", NULL, CALL_TIMEOUT_US, &reply);

	if (code == CLI_TIMEOUT) /* it is there, but it hangs */
		return CLI_NO_AGENT;
	if (code != CLI_OK)
		return code;
	status = json_object_get(reply, "status");
	if (!json_is_object(status))
		return cli_fail(cli, CLI_FAILED, "BadMessage",
				"the answer of holdfastd has no status");
	*ret = json_incref(status);
	return CLI_OK;
}

enum cli_exit call_status_to_show(struct cli *cli, FILE *say, json_t **ret)
{
	_cleanup_json_ json_t *reply = cli->host ? NULL : ctl_client_shortcut(cli->socket);
	json_t *status = json_object_get(reply, "status");

	if (json_is_object(status) && (!say || field_bool(status, "quorate"))) {
		*ret = json_incref(status);
		return CLI_OK;
	}
	if (say)
		call_member(cli, say);
	return call_status(cli, ret);
}

struct cli call_quietly(const struct cli *cli)
{
	static FILE *nowhere;
	struct cli quiet = *cli;

	if (!nowhere)
		nowhere = fopen("/dev/null", "we");
	quiet.err = nowhere ? nowhere : cli->err;
	quiet.json = false;
	return quiet;
}

enum cli_exit call_for_key(struct cli *cli, const char *method, json_t *parameters,
			   uint64_t timeout_us, const char *next)
{
	_cleanup_json_ json_t *reply = NULL;
	enum cli_exit code = call_agent(cli, method, parameters, timeout_us, &reply);

	if (code != CLI_OK)
		return code;
	if (cli->json)
		return cli_print_json(cli, json_incref(reply));
	text_print(cli->out, "%s\n", field_string(reply, "key"));
	if (cli->interactive)
		text_print(cli->err, "%s\n", next);
	return CLI_OK;
}

/* ---- keys of other sites ---- */

static void close_file(FILE **f)
{
	if (*f)
		(void)fclose(*f);
}

enum cli_exit key_read(struct cli *cli, const struct cli_args *args, char ret[KEY_SIZE])
{
	const char *path = cli_value(args, "key");
	_cleanup_(close_file) FILE *f = *path ? fopen(path, "re") : NULL;

	if (*path && !f)
		return cli_fail(cli, CLI_FAILED, "NoKey", "cannot read %s: %s", path,
				strerror(errno));
	if (!f && cli->interactive) {
		text_print(cli->err, "Key of the other site: ");
		fflush(cli->err);
	}
	if (!fgets(ret, KEY_SIZE, f ? f : cli->in))
		*ret = '\0';
	ret[strcspn(ret, "\r\n")] = '\0';
	return *ret ? CLI_OK : cli_fail(cli, CLI_USAGE, "NoKey", "no key was given");
}

enum cli_exit key_refuse(struct cli *cli, const char *option)
{
	return cli_usage(cli,
			 "a secret is no part of a command, where every user of this machine can "
			 "read it. Have a new one made, and use %s",
			 option);
}
