/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the choice of a node to query about the cluster. Child processes simulate the local daemon
 * and the proxy to the other nodes.
 */
#include "include/varlink.h"
#include "include/find_member.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define STATUS(quorate, servers)                                                            \
	"{\"parameters\":{\"status\":{\"self\":\"n1\",\"quorate\":" quorate ",\"nodes\":[{" \
	"\"name\":\"n1\",\"self\":true,\"state\":\"left\"}," servers "]}}}"
#define SERVER(name, state) "{\"name\":\"" name "\",\"self\":false,\"state\":\"" state "\"}"

#define REACHABLE_PEERS \
	SERVER("n2", "unreachable") "," SERVER("n3", "reachable") "," SERVER("n4", "reachable")

static char directory[] = "/tmp/test_member.XXXXXX";
static pid_t children[2];

/* Reads up to the delimiter `end`, which is not stored. */
static bool read_until(int fd, char end, char *text, size_t size)
{
	for (size_t n = 0; n < size && read(fd, text + n, 1) == 1; n++)
		if (text[n] == end) {
			text[n] = '\0';
			return true;
		}
	return false;
}

/*
 * Answers a status query. Behind the proxy, n2 never replies, n3 has no quorum, and n4 has quorum.
 */
static void serve_status(int fd, const char *status)
{
	char text[1024];

	if (!status && read_until(fd, '\n', text, sizeof text)) {
		if (strcmp(text, "n2") == 0)
			pause();
		status = strcmp(text, "n4") == 0 ? STATUS("true", REACHABLE_PEERS)
						 : STATUS("false", REACHABLE_PEERS);
		(void)!write(fd, "ok\n", 3);
	}
	while (read_until(fd, '\0', text, sizeof text))
		(void)!write(fd, status, strlen(status) + 1);
	_exit(0);
}

/*
 * Starts a process that simulates the daemon or, if `status` is NULL, the proxy to the other nodes.
 */
static pid_t spawn_fake_server(const char *name, const char *status)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), client;
	pid_t pid;

	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s/%s", directory, name);
	(void)unlink(address.sun_path);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(fd, 16), 0);
	pid = fork();
	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)signal(SIGCHLD, SIG_IGN);
		while ((client = accept(fd, NULL, NULL)) >= 0) {
			if (fork() == 0) {
				(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
				serve_status(client, status);
			}
			(void)close(client);
		}
		_exit(0);
	}
	(void)close(fd);
	return pid;
}

static void kill_fake_servers(void)
{
	for (size_t i = 0; i < 2; i++)
		if (children[i] > 0) {
			(void)kill(children[i], SIGKILL);
			(void)waitpid(children[i], NULL, 0);
			children[i] = 0;
		}
}

TEST(finds_node_with_quorum)
{
	static const struct {
		const char *status;
		int result;
		const char *name;
	} cases[] = {
		{STATUS("true", REACHABLE_PEERS), 0, ""},
		{STATUS("false", REACHABLE_PEERS), 1, "n4"},
		{STATUS("false", SERVER("n3", "reachable")), -EHOSTUNREACH, ""},
		{STATUS("false", SERVER("n2", "unreachable")), -EHOSTUNREACH, ""},
		{STATUS("false", SERVER("n2", "left") "," SERVER("n4", "left")), 0, ""},
	};
	struct varlink_member member;
	char path[64];

	(void)snprintf(path, sizeof path, "%s/agent.sock", directory);
	assert_int_equal(varlink_find_member(path, &member), -ENOENT);
	children[1] = spawn_fake_server(VARLINK_PEER_SOCKET, NULL);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		ha_time started_at = clock_boottime();

		children[0] = spawn_fake_server("agent.sock", cases[i].status);
		assert_int_equal(varlink_find_member(path, &member), cases[i].result);
		assert_string_equal(member.name, cases[i].name);
		assert_true(ha_time_since(clock_boottime(), started_at) < 10 * USEC_PER_SEC);
		(void)kill(children[0], SIGKILL);
		(void)waitpid(children[0], NULL, 0);
	}
	children[0] = 0;
}

static int setup(void **state)
{
	(void)state;
	return mkdtemp(directory) ? 0 : -1;
}

static int teardown(void **state)
{
	char path[64];

	(void)state;
	kill_fake_servers();
	(void)snprintf(path, sizeof path, "%s/agent.sock", directory);
	(void)unlink(path);
	(void)snprintf(path, sizeof path, "%s/" VARLINK_PEER_SOCKET, directory);
	(void)unlink(path);
	return rmdir(directory);
}

int main(void)
{
	return tests_run(setup, teardown);
}
