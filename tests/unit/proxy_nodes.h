/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_PROXY_NODES_H
#define HF_TESTS_UNIT_PROXY_NODES_H

/*
 * Nodes for the tests of the node proxy. Each node has an address in 127.0.0.0/8 and consists of
 * two processes: a small fake daemon that speaks Varlink, and the real proxy. All of them log to
 * one file.
 */

#include "lib/proxy/proxy.h"
#include "tests/unit/support.h"

#include <grp.h>
#include <sys/prctl.h>

#define TEST_TIMEOUT_US 30000000ULL
#define NOBODY		65534
#define TEST_NODES	4

struct test_node {
	struct proxy_settings settings;
	pid_t agent, channel;
	int control; /* Socket on which the proxy receives its settings. */
};

static struct {
	uint16_t port;
	int taken; /* A descriptor that the node processes must close. */
	struct test_node node[TEST_NODES];
} fixture;

static struct test_node *const node1 = &fixture.node[0], *const node2 = &fixture.node[1];

/* ---- fake daemon ---- */

static void agent_echo(struct varlink_call *call, json_t *parameters, void *)
{
	varlink_reply(call, json_incref(parameters));
}

static void agent_identify_caller(struct varlink_call *call, json_t *, void *userdata)
{
	const char *origin = varlink_call_origin(call);

	varlink_reply(call,
		      json_pack("{s:s, s:s, s:i, s:i}", "me", (const char *)userdata, "origin",
				origin ? origin : "", "uid", (int)varlink_call_uid(call), "pid",
				(int)varlink_call_pid(call)));
}

static void agent_count(struct varlink_call *call, json_t *parameters, void *)
{
	json_int_t n = json_integer_value(json_object_get(parameters, "n"));

	for (json_int_t i = 1; i < n; i++)
		if (!varlink_reply_more(call, json_pack("{s:I}", "i", i)))
			break;
	varlink_reply(call, json_pack("{s:I}", "i", n));
}

/* A method that never replies. The server frees the call when the client disconnects. */
static void agent_hold(struct varlink_call *, json_t *, void *)
{
}

static void on_caller_gone(struct varlink_call *, void *userdata)
{
	log_notice("a caller of %s has gone", (const char *)userdata);
}

static const struct varlink_method agent_methods[] = {
	{"io.holdfast.Agent.DropPrivileges", VARLINK_ACCESS_NONE, varlink_handle_lower_access},
	{"io.test.Echo", VARLINK_ACCESS_VIEW, agent_echo},
	{"io.test.Who", VARLINK_ACCESS_VIEW, agent_identify_caller},
	{"io.test.Count", VARLINK_ACCESS_VIEW, agent_count},
	{"io.test.Hold", VARLINK_ACCESS_VIEW, agent_hold},
	{"io.test.Change", VARLINK_ACCESS_OPERATE, agent_echo},
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

static _Noreturn void run_agent(const struct proxy_settings *s, int ready)
{
	const char *name = s->node[s->self].name;
	struct varlink_server_config config = {
		.path = s->agent_socket,
		.interface_description = "interface io.test\n",
		.methods = agent_methods,
		.group = {NULL, s->group[VARLINK_ACCESS_VIEW], s->group[VARLINK_ACCESS_OPERATE],
			  s->group[VARLINK_ACCESS_ADMIN]},
		.on_call_aborted = on_caller_gone,
		.userdata = (void *)name,
	};
	struct varlink_server *server;
	sd_event *event;

	if (sd_event_new(&event) < 0 || varlink_server_new(event, &config, &server) < 0 ||
	    write(ready, "x", 1) != 1)
		_exit(1);
	(void)sd_event_loop(event);
	_exit(0);
}

/* ---- nodes ---- */

/*
 * Prepares a new child process. It redirects the log to the file and closes the control sockets,
 * because another node's proxy exits only when all copies of its control socket are closed.
 */
static void init_node_process(void)
{
	int fd = open(in_scratch("log"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

	if (fd < 0 || dup2(fd, STDERR_FILENO) < 0)
		_exit(1);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (fixture.taken > 0)
		(void)close(fixture.taken);
	for (int i = 0; i < TEST_NODES; i++)
		if (fixture.node[i].control > 0)
			(void)close(fixture.node[i].control);
}

static void send_settings(const struct test_node *node)
{
	assert_int_equal(send(node->control, &node->settings, sizeof node->settings, MSG_NOSIGNAL),
			 sizeof node->settings);
}

static void start_node(struct test_node *node)
{
	int ready[2], control[2];
	char c;

	assert_int_equal(pipe(ready), 0);
	node->agent = must_fork();
	if (node->agent == 0) {
		init_node_process();
		run_agent(&node->settings, ready[1]);
	}
	assert_int_equal(read(ready[0], &c, 1), 1);
	(void)close(ready[0]);
	(void)close(ready[1]);
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, control), 0);
	node->channel = must_fork();
	if (node->channel == 0) {
		init_node_process();
		(void)signal(SIGPIPE, SIG_IGN);
		(void)close(control[0]);
		/* Use exit(), not _exit(), so that the leak checker runs. */
		exit(node_proxy_run(control[1]));
	}
	(void)close(control[1]);
	node->control = control[0];
	send_settings(node);
}

static void kill_agent(struct test_node *node)
{
	if (node->agent > 0)
		kill_child(node->agent);
	node->agent = 0;
}

/* Closes the control socket, and checks that the proxy then exits with status 0. */
static void stop_node(struct test_node *node)
{
	if (node->control > 0)
		(void)close(node->control);
	if (node->channel > 0)
		assert_int_equal(wait_exit_code(node->channel), 0);
	node->channel = node->control = 0;
	kill_agent(node);
}

static void set_secret(struct proxy_settings *s, unsigned int at, uint8_t fill)
{
	uint8_t key[PROXY_SECRET_BYTES];

	memset(key, fill, sizeof key);
	proxy_derive_secret(key, fill, s->cluster, &s->secret[at]);
	if (s->n_secrets <= at)
		s->n_secrets = (uint8_t)(at + 1);
}

/* Returns a port that is currently free on all of 127.0.0.0/8. */
static uint16_t find_free_port(void)
{
	int fd = socket_at(SOCK_STREAM, "0.0.0.0", 0);
	struct sockaddr_in in = {};

	assert_int_equal(getsockname(fd, (struct sockaddr *)&in, &(socklen_t){sizeof in}), 0);
	(void)close(fd);
	return ntohs(in.sin_port);
}

/*
 * Fills in the proxy settings of node `self`. Node i is named "node<i+1>". Its first link is
 * 127.5.0.<i+1> and its second 127.5.1.<i+1>.
 */
static void fill_settings(int self, uint8_t n_links)
{
	struct proxy_settings *s = &fixture.node[self].settings;

	*s = (struct proxy_settings){.size = sizeof *s,
				     .cluster = "demo",
				     .self = (uint8_t)self,
				     .n_nodes = TEST_NODES,
				     .n_links = n_links,
				     .port = fixture.port,
				     .group = {"", "nogroup", "root", ""}};
	(void)strcpy(s->agent_socket, format_text("%s/%d/agent.sock", scratch, self + 1));
	for (int i = 0; i < TEST_NODES; i++) {
		(void)snprintf(s->node[i].name, NAME_SIZE, "node%d", i + 1);
		for (int k = 0; k < n_links; k++)
			s->node[i].link[k] = endpoint(format_text("127.5.%d.%d", k, i + 1), 1);
	}
	set_secret(s, 0, 1);
}

static void proxy_fixture_init(uint8_t n_links)
{
	(void)signal(SIGPIPE, SIG_IGN);
	memset(&fixture, 0, sizeof fixture);
	fixture.port = find_free_port();
	scratch_new(NULL);
	assert_int_equal(chmod(scratch, 0755), 0);
	for (int i = 0; i < TEST_NODES; i++) {
		assert_int_equal(mkdir(format_text("%s/%d", scratch, i + 1), 0755), 0);
		fill_settings(i, n_links);
	}
}

static int proxy_fixture_teardown(void **state)
{
	EACH (node, fixture.node) {
		stop_node(node);
		(void)unlink(node->settings.agent_socket);
	}
	shell("rmdir %s/[0-9]", scratch); /* Each proxy must have removed its own socket. */
	return scratch_remove(state);
}

/* ---- log file ---- */

static unsigned int count_in_log(const char *text)
{
	unsigned int n = 0;

	for (const char *s = scratch_read("log"); (s = strstr(s, text)); s++)
		n++;
	return n;
}

static void wait_for_log(const char *text)
{
	for (ha_time end = in_ms(WAIT_LIMIT_MS);
	     !count_in_log(text) && ha_time_before(clock_boottime(), end);)
		(void)usleep(10000);
	assert_has(scratch_read("log"), text);
}

/* ---- calls ---- */

static char connect_error[VARLINK_HOST_ERROR_SIZE]; /* Error text of the latest connect_host(). */

/* Connects to node `name` through the proxy of `from`. Retries until that proxy is listening. */
static int connect_host(const struct test_node *from, const char *name, struct varlink_client **ret)
{
	int r = -ENOENT;

	UNTIL (r != -ENOENT && r != -ECONNREFUSED) {
		connect_error[0] = '\0';
		r = varlink_client_connect_host(from->settings.agent_socket, name, connect_error,
						ret);
		if (r < 0)
			(void)usleep(1000);
	}
	return r;
}

/*
 * Connects to node `name`, trying again until the proxies of both nodes have started and applied
 * their settings.
 */
static struct varlink_client *connect_when_ready(const struct test_node *from, const char *name)
{
	struct varlink_client *client = NULL;

	UNTIL (connect_host(from, name, &client) == 0) {
		if (!strstr(connect_error, "Connection refused"))
			assert_has(connect_error, "rejected the cluster key");
		(void)usleep(20000);
	}
	return client;
}

static json_t *call_expect_ok(struct varlink_client *client, const char *method, json_t *parameters)
{
	json_t *reply = NULL;
	int r = varlink_client_call(client, method, parameters, TEST_TIMEOUT_US, &reply);

	if (r == -EREMOTEIO)
		print_error("%s: %s\n", method, varlink_client_error(client));
	assert_int_equal(r, 0);
	return reply;
}

/*
 * Opens a raw connection to `name` through the proxy of node1, for input that no real client would
 * send.
 */
static int open_proxied_socket(const char *name)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_un path;
	char answer[4] = "";

	assert_int_equal(varlink_proxy_address(node1->settings.agent_socket, &path), 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&path, sizeof path), 0);
	assert_true(dprintf(fd, "%s\n", name) > 0);
	assert_int_equal(recv(fd, answer, 3, MSG_WAITALL), 3);
	assert_string_equal(answer, "ok\n");
	return fd;
}

static void expect_alive(void)
{
	struct varlink_client *client = connect_when_ready(node1, "node2");

	json_decref(call_expect_ok(client, "io.test.Echo", NULL));
	varlink_client_free(client);
}

static int setup_two_nodes(void **)
{
	proxy_fixture_init(1);
	start_node(node1);
	start_node(node2);
	varlink_client_free(connect_when_ready(node1, "node2"));
	return 0;
}

#define PROXY_TEST(what) TEST(what, setup_two_nodes, proxy_fixture_teardown)

#endif
