/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Warns about an SSH session that uses a floating IP, and lets the command outlive it. */
#include "cli/ssh_session.h"

#include "cli/call.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/address.h"
#include "lib/util/file.h"

#include <poll.h>
#include <signal.h>
#include <string.h>

#define ANCESTORS_MAX	16
#define ENVIRONMENT_MAX ((size_t)256 * 1024)
/* Time for sshd to send the warning before its connection is reset. */
#define DELIVERY_MS 200

/* Reads the server's address from SSH_CONNECTION in the environment of a process. */
static bool read_server_address(pid_t pid, struct sockaddr_storage *ret)
{
	_cleanup_free_ char *text = NULL;
	char path[64], address[INET6_ADDRSTRLEN];
	size_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/environ", (int)pid);
	if (file_load(path, ENVIRONMENT_MAX, &text, &n, NULL) < 0)
		return false;
	for (const char *at = text; at < text + n; at += strlen(at) + 1)
		if (sscanf(at, "SSH_CONNECTION=%*s %*s %45[^ %]", address) == 1)
			return address_parse(address, ret) >= 0;
	return false;
}

/* Returns 0 if the parent is unknown. */
static pid_t get_parent(pid_t pid)
{
	static const char label[] = "\nPPid:";
	_cleanup_free_ char *text = NULL;
	const char *at;
	char path[64];
	size_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
	at = file_load(path, ENVIRONMENT_MAX, &text, &n, NULL) < 0 ? NULL : strstr(text, label);
	return at ? (pid_t)strtol(at + strlen(label), NULL, 10) : 0;
}

/* sudo and su remove the variable, so the ancestors of this process are searched too. */
static bool find_server_address(struct sockaddr_storage *ret)
{
	pid_t pid = getpid();

	for (int i = 0; i < ANCESTORS_MAX && pid > 1; i++, pid = get_parent(pid))
		if (read_server_address(pid, ret))
			return true;
	return false;
}

static bool is_floating_ip(const json_t *resource, const struct sockaddr_storage *server)
{
	const char *provides = field_get_string(resource, "provides");
	struct sockaddr_storage address;
	char text[INET6_ADDRSTRLEN];

	(void)snprintf(text, sizeof text, "%.*s", (int)strcspn(provides, "/ "), provides);
	return field_equals(resource, "type", "fip") && address_parse(text, &address) >= 0 &&
	       address_equal(&address, server);
}

static void block_hangup_signals(void)
{
	struct sigaction hangup;
	sigset_t signals;

	(void)sigemptyset(&signals);
	/* A blocked signal becomes pending even if it is ignored, as SIGHUP is under nohup. */
	if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
		(void)sigaddset(&signals, SIGHUP);
	(void)sigaddset(&signals, SIGPIPE);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
}

static bool is_prepared(void)
{
	sigset_t blocked;

	return sigprocmask(SIG_BLOCK, NULL, &blocked) == 0 && sigismember(&blocked, SIGPIPE) == 1;
}

void ssh_session_prepare_for_loss(struct cli *cli)
{
	_cleanup_json_ json_t *reply = NULL;
	struct sockaddr_storage server;
	char text[INET6_ADDRSTRLEN];
	const json_t *resource;

	/* A nested command has inherited the preparation. */
	if (is_prepared() || !find_server_address(&server))
		return;
	reply = varlink_read_cached_status(cli->socket);
	field_each (resource, json_object_get(reply, "status"), "resources") {
		if (!is_floating_ip(resource, &server))
			continue;
		block_hangup_signals();
		text_printf(
			cli->err,
			"warning: this SSH session uses the floating IP %s, and ends if group %s "
			"moves or stops. To see the result, log in to a node's own address\n",
			address_format(&server, text), field_get_string(resource, "group"));
		(void)fflush(cli->err);
		(void)poll(NULL, 0, DELIVERY_MS);
		return;
	}
}

/* Without a terminal there is no SIGHUP, but sshd closes the pipes. */
bool ssh_session_is_lost(const struct cli *cli)
{
	struct pollfd output = {.fd = fileno(cli->out)};
	sigset_t pending;

	return is_prepared() && (poll(&output, 1, 0) > 0 ||
				 (sigpending(&pending) == 0 && sigismember(&pending, SIGHUP) == 1));
}
