/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the privileged parent process of the API server. Its child is a fake server that executes
 * one command per connection and sends one reply.
 */
#include "tests/unit/rest_users.h"

#include "rest/privsep_internal.h"
#include "tests/unit/support.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/un.h>
#include <sysexits.h>

#define PORT 29009

/* Values of `connections` that select a behaviour of the fake server. */
#define FAIL_AT_STARTUP 1001 /* exit before becoming ready */
#define IGNORE_SIGTERM	1002

/* ---- the fake server ---- */

static uint32_t request_login(const struct gateway_params *s, const char *user,
			      const char *password)
{
	struct login_request q = {.id = 7, .source = "::1"};
	struct login_reply a = {0};

	snprintf(q.user, sizeof q.user, "%s", user);
	snprintf(q.password, sizeof q.password, "%s", password);
	if (send(s->parent_fd, &q, sizeof q, 0) != sizeof q)
		return 1000;
	while (recv(s->parent_fd, &a, sizeof a, 0) < 0)
		(void)readable(s->parent_fd, -1);
	return a.id == q.id ? a.bits : 1001;
}

/* Sends requests that the parent must ignore. */
static void send_invalid_requests(const struct gateway_params *s)
{
	struct login_request good = {
		.id = 1, .user = "first", .password = PASSWORD, .source = "::1"};
	struct login_request bad[5] = {good, good, good, good, good};
	const struct login_reply late = {0};

	bad[0].id = 0;
	bad[1].user[0] = '\0';
	memset(bad[2].user, 'a', sizeof bad[2].user);
	memset(bad[3].password, 'a', sizeof bad[3].password);
	strcpy(bad[4].source, "::1 x");
	EACH (request, bad)
		send(s->parent_fd, request, sizeof *request, 0);
	send(s->parent_fd, &good, sizeof good - 1, 0);
	send(s->parent_fd, &late, sizeof late, 0);
}

/* Returns "none", or a description of a privilege that this process should not have. */
static const char *find_excess_privileges(const struct gateway_params *s)
{
	const char *status = read_text_file("/proc/self/status");
	struct rlimit limit;
	int files = 0;

	for (int i = 3; i < 1024; i++)
		files += fcntl(i, F_GETFD) >= 0;
	if (files != 3) /* the listener, the parent's socket and the client */
		return "has other descriptors";
	if (getuid() != GATEWAY_UID || setuid(0) >= 0 || setgid(0) >= 0)
		return "root";
	if (open(users_path("shadow"), O_RDONLY) >= 0 || open("/etc/shadow", O_RDONLY) >= 0)
		return "reads what is root's";
	if (open("/etc/rest-test", O_WRONLY | O_CREAT, 0600) >= 0)
		return "writes to /etc";
	if (kill(getppid(), 0) >= 0)
		return "signals the keeper";
	if (getrlimit(RLIMIT_CORE, &limit) < 0 || limit.rlim_max != 0)
		return "a core dump";
	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_max != s->config->connections + 128)
		return "descriptors";
	if (!strstr(status, "NoNewPrivs:\t1\n") || !strstr(status, "CapBnd:\t0000000000000000\n") ||
	    !strstr(status, "CapPrm:\t0000000000000000\n") ||
	    !strstr(status, "Groups:\t7100 7200 \n"))
		return status;
	return "none";
}

static void serve_client(const struct gateway_params *s, int client)
{
	char line[256] = "", reply[8300] = "", user[64], password[64];

	if (read(client, line, sizeof line - 1) <= 0)
		return;
	if (strcmp(line, "who") == 0)
		snprintf(reply, sizeof reply, "%d %u", getpid(), s->config->connections);
	else if (sscanf(line, "login %63s %63[^\n]", user, password) == 2)
		snprintf(reply, sizeof reply, "%u", request_login(s, user, password));
	else if (strcmp(line, "rights") == 0)
		snprintf(reply, sizeof reply, "%s", find_excess_privileges(s));
	else if (strcmp(line, "key") == 0)
		snprintf(reply, sizeof reply, "%.27s %.27s", s->certificate, s->key);
	else if (strcmp(line, "noise") == 0)
		send_invalid_requests(s);
	else if (strcmp(line, "die") == 0)
		abort();
	(void)!write(client, reply, strlen(reply));
}

static volatile sig_atomic_t got_sigterm;

static void on_term(int)
{
	got_sigterm = 1;
}

/* Acts as the API server. On SIGTERM it exits only between clients, never while serving one. */
static int fake_server_main(const struct gateway_params *s)
{
	const struct login_reply ready = {0};
	struct pollfd p = {.fd = s->listen_fd[0], .events = POLLIN};
	sigset_t none, term;

	if (s->config->connections == FAIL_AT_STARTUP)
		return 3;
	sigemptyset(&none);
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, NULL);
	signal(SIGTERM, s->config->connections == IGNORE_SIGTERM ? SIG_IGN : on_term);
	if (send(s->parent_fd, &ready, sizeof ready, 0) < 0)
		return 4;
	while (!got_sigterm) {
		int client;

		if (ppoll(&p, 1, NULL, &none) <= 0)
			continue;
		client = accept(s->listen_fd[0], NULL, NULL);
		if (client < 0)
			continue; /* another server process accepted it */
		serve_client(s, client);
		close(client);
	}
	return 0;
}

/* ---- the client ---- */

static bool is_connection_refused(const char *address)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), r = connect_to(fd, address, PORT);

	close(fd);
	return r == -ECONNREFUSED;
}

static const char *send_command_to(const char *address, uint16_t port, const char *line)
{
	static char reply[8300];
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	ssize_t n;

	assert_int_equal(connect_to(fd, address, port), 0);
	assert_int_equal(send(fd, line, strlen(line), 0), strlen(line));
	assert_true(readable(fd, WAIT_LIMIT_MS));
	n = recv(fd, reply, sizeof reply - 1, MSG_WAITALL);
	if (n < 0)
		fail_msg("no answer to \"%s\": %s", line, strerror(errno));
	reply[n] = '\0';
	close(fd);
	return reply;
}

static const char *send_command(const char *line)
{
	return send_command_to("127.0.0.1", PORT, line);
}

/* Returns the PID of the serving process, and its `connections` setting in *ret. */
static pid_t query_server_pid(int *ret)
{
	int pid = 0;

	assert_int_equal(sscanf(send_command("who"), "%d %d", &pid, ret), 2);
	return pid;
}

/* ---- the privileged parent ---- */

static int notifications = -1;
static struct privsep_options options;
static pid_t parent_pid; /* 0 if the parent process is not running */

static int open_notifications(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	snprintf(address.sun_path, sizeof address.sun_path, "%s", users_path("notify"));
	unlink(address.sun_path);
	assert_true(fd >= 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(setenv("NOTIFY_SOCKET", address.sun_path, 1), 0);
	return fd;
}

static void await_notification(const char *part)
{
	char text[512] = "";

	while (!strstr(text, part)) {
		if (!readable(notifications, WAIT_LIMIT_MS))
			fail_msg("the service manager was not told %s", part);
		memset(text, 0, sizeof text);
		assert_true(recv(notifications, text, sizeof text - 1, 0) >= 0);
	}
}

static int setup_long_timeouts(void **)
{
	options = (struct privsep_options){.config_path = format_text("%s", users_path("conf")),
					   .gateway = fake_server_main,
					   .ready_us = WAIT_LIMIT_MS * USEC_PER_MSEC,
					   .drain_us = WAIT_LIMIT_MS * USEC_PER_MSEC,
					   .backoff_min_us = USEC_PER_MSEC,
					   .backoff_max_us = 4 * USEC_PER_MSEC,
					   .login_us = WAIT_LIMIT_MS * USEC_PER_MSEC};
	return 0;
}

static void write_config(const char *settings)
{
	write_users_file("conf", format_text("state_directory = \"%s\";\n%s\n", users_path("state"),
					     settings));
}

/* Starts the parent, which logs to the file `log`. */
static void start_parent(const char *settings)
{
	assert_int_equal(parent_pid, 0);
	write_config(settings);
	close(notifications);
	notifications = open_notifications();
	write_users_file("log", "");
	fflush(NULL);
	parent_pid = must_fork();
	if (parent_pid == 0) {
		dup2(open(users_path("log"), O_WRONLY | O_APPEND), STDERR_FILENO);
		exit(privsep_run_with_options(&options)); /* exit() runs the leak check */
	}
}

static void start_parent_and_wait(const char *settings)
{
	start_parent(settings);
	await_notification("READY=1");
}

static void reload_parent(const char *settings)
{
	write_config(settings);
	kill(parent_pid, SIGHUP);
	await_notification("RELOADING=1");
	await_notification("READY=1");
}

static int wait_for_parent_exit(void)
{
	int code = wait_exit_code(parent_pid);

	parent_pid = 0;
	return code;
}

static void stop_parent(void)
{
	assert_int_equal(kill(parent_pid, SIGTERM), 0);
	assert_int_equal(wait_for_parent_exit(), 0);
	assert_true(is_connection_refused("127.0.0.1"));
}

static const char *read_log(void)
{
	return read_text_file(users_path("log"));
}

/* Cleans up after a failed test. The server processes exit with the parent. */
static int kill_parent(void **)
{
	if (parent_pid)
		kill_child(parent_pid);
	parent_pid = 0;
	return 0;
}

/* ---- tests ---- */

TEST(server_is_unprivileged_and_checks_logins, setup_long_timeouts, kill_parent)
{
	start_parent_and_wait("");
	assert_string_equal(send_command("rights"), "none");
	assert_string_equal(send_command("key"),
			    "-----BEGIN CERTIFICATE----- -----BEGIN EC PRIVATE KEY--");
	assert_string_equal(send_command("login first " PASSWORD), "7");
	assert_string_equal(send_command("login viewer " PASSWORD), "3");
	assert_string_equal(send_command("login guest " PASSWORD), "0");
	assert_string_equal(send_command("login first wrong"), "0");
	assert_string_equal(send_command("noise"), "");
	/* None of the invalid requests was answered. */
	assert_string_equal(send_command("login first " PASSWORD), "7");
	assert_has(read_log(), "sent an invalid request, which is ignored");
	assert_lacks(read_log(), PASSWORD);
	stop_parent();
	await_notification("STOPPING=1");
}

/* The fake server has no lockout of its own, like a server that an attacker controls. */
TEST(parent_locks_out_password_guessing, setup_long_timeouts, kill_parent)
{
	start_parent_and_wait("lockout_failures = 2;");
	assert_string_equal(send_command("login first wrong"), "0");
	assert_string_equal(send_command("login first wrong again"), "0");
	assert_string_equal(send_command("login first " PASSWORD), "0");
	assert_string_equal(send_command("login viewer " PASSWORD), "3");
	stop_parent();
}

TEST(reload_replaces_server_without_gap, setup_long_timeouts, kill_parent)
{
	pid_t first, now;
	int connections = 0;

	start_parent_and_wait("connections = 10; operate_groups = [];");
	first = query_server_pid(&connections);
	assert_int_equal(connections, 10);
	assert_string_equal(send_command("login first " PASSWORD), "3");

	reload_parent("connections = 0;"); /* an invalid setting */
	assert_has(read_log(), "conf:2: gateway: connections = 0: must be a number from 1 to 4096");
	assert_has(read_log(), "The previous settings remain in effect");
	assert_int_equal(query_server_pid(&connections), first);

	reload_parent("connections = 1001;"); /* the new server fails to start */
	assert_has(read_log(), "exited with status 3 before it was ready");
	assert_int_equal(query_server_pid(&connections), first);

	write_config("connections = 11;");
	kill(parent_pid, SIGHUP);
	do /* every client is served during the reload */
		now = query_server_pid(&connections);
	while (now == first);
	assert_int_equal(connections, 11);
	/* Until the notification, the old server may still serve with its old settings. */
	await_notification("READY=1");
	assert_string_equal(send_command("login first " PASSWORD), "7");
	stop_parent();
}

TEST(reload_changes_listen_address, setup_long_timeouts, kill_parent)
{
	start_parent_and_wait("address = \"127.0.0.1\";");
	assert_string_equal(send_command("login first " PASSWORD), "7");
	assert_true(is_connection_refused("127.0.0.2"));

	reload_parent("");
	assert_string_equal(send_command_to("127.0.0.2", PORT, "login first " PASSWORD), "7");

	reload_parent("port = 29010;");
	assert_string_equal(send_command_to("127.0.0.1", PORT + 1, "login first " PASSWORD), "7");
	stop_parent();
}

TEST(crashed_server_is_restarted, setup_long_timeouts, kill_parent)
{
	pid_t last, now;
	int connections;

	start_parent_and_wait("");
	last = query_server_pid(&connections);
	for (int i = 0; i < 5; i++) {
		assert_string_equal(send_command("die"), "");
		now = query_server_pid(&connections); /* waits until the next server accepts */
		assert_int_not_equal(now, last);
		last = now;
	}
	assert_has(read_log(), "was killed by signal 6 (Aborted)");
	stop_parent();
}

TEST(server_ignoring_sigterm_is_killed, setup_long_timeouts, kill_parent)
{
	options.drain_us = 50 * USEC_PER_MSEC;
	start_parent_and_wait("connections = 1002;");
	stop_parent();
	assert_has(read_log(), "did not exit in time; killing it");

	options.drain_us = WAIT_LIMIT_MS * USEC_PER_MSEC;
	start_parent_and_wait("connections = 1002;");
	kill(parent_pid, SIGTERM);
	await_notification("STOPPING=1");
	kill(parent_pid, SIGTERM); /* a second signal kills the server at once */
	assert_int_equal(wait_for_parent_exit(), 0);
	assert_lacks(read_log(), "did not exit in time");
}

/*
 * The server exits with its parent. Without the parent it would be useless and would keep the port
 * bound.
 */
TEST(server_exits_with_parent, setup_long_timeouts, kill_parent)
{
	int r;

	start_parent_and_wait("connections = 1002;");
	assert_true(query_server_pid(&r) > 0);
	kill(parent_pid, SIGKILL);
	assert_int_equal(wait_for_parent_exit(), -SIGKILL);
	WAIT_FOR(is_connection_refused("127.0.0.1"));
}

TEST(exit_codes, setup_long_timeouts, kill_parent)
{
	static const struct {
		const char *settings, *expected_log;
		int code;
	} cases[] = {
		{"port = 0;", "conf:2: gateway: port = 0: must be", EX_CONFIG},
		{"user = \"stranger\";", "the API server's user \"stranger\"", EX_NOUSER},
		{"user = \"root\";", "must not run as root", EX_CONFIG},
		{"certificate = \"/none\"; key = \"/none\";", "/none: cannot be read", EX_NOINPUT},
		{"port = 29011;",
		 "another program is already listening on port 29011 of ::", EX_TEMPFAIL},
		{"connections = 1001;", "exited with status 3 before it was ready", 3},
	};
	int taken = listener_at("0.0.0.0", 29011);

	EACH (c, cases) {
		start_parent(c->settings);
		assert_int_equal(wait_for_parent_exit(), c->code);
		assert_has(read_log(), c->expected_log);
	}
	close(taken);
	options.config_path = users_path("no-file");
	start_parent("");
	assert_int_equal(wait_for_parent_exit(), EX_NOINPUT);
	assert_int_equal(seteuid(GATEWAY_UID), 0);
	assert_int_equal(privsep_run_with_options(&options), EX_NOPERM);
	assert_int_equal(seteuid(0), 0);
}

/* ---- PAM modules that hang ---- */

static bool accepts_login_requests(const struct gateway_process *g)
{
	int enabled = -1;

	assert_int_equal(sd_event_source_get_enabled(g->requests, &enabled) >= 0, 1);
	return enabled != SD_EVENT_OFF;
}

/* Creates a PAM service whose script appends its PID to the file `started` and then hangs. */
static void make_hanging_service(void)
{
	write_users_file_mode("hang",
			      format_text("#!/bin/sh\necho $$ >>%s\nexec sleep infinity\n",
					  users_path("started")),
			      0755);
	write_users_file("started", "");
	write_users_file("pam.d/hang",
			 format_text("auth required pam_exec.so quiet %s\n", users_path("hang")));
}

/* Expires the deadline of login `i` and waits for its process to exit. */
static void expire_login(struct privsep *k, size_t i)
{
	assert_true(sd_event_source_set_time(k->logins[i].deadline, 0) >= 0);
	UNTIL (!k->logins[i].pid)
		assert_true(sd_event_run(k->event, 10000) >= 0);
}

TEST(hanging_pam_module_times_out, setup_long_timeouts, kill_parent)
{
	struct rest_config config = {.pam_service = (char *)(uintptr_t) "hang",
				     .read_groups = (char *[]){(char[]){"holdfast"}, NULL}};
	struct settings settings = {.config = &config};
	struct privsep k = {.options = &options, .settings = &settings};
	struct gateway_process g = {.parent = &k, .state = GATEWAY_SERVING};
	struct login_reply a;
	int fds[2];

	make_hanging_service();
	k.gateways = &g;
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
	assert_true(sd_event_new(&k.event) >= 0);
	g.fd = fds[0];
	assert_true(sd_event_add_io(k.event, &g.requests, g.fd, POLLIN, NULL, NULL) >= 0);
	for (uint32_t id = 1; id <= PRIVSEP_LOGINS_MAX; id++) {
		struct login_request q = {
			.id = id, .user = "first", .password = "x", .source = "::1"};

		assert_true(accepts_login_requests(&g));
		privsep_start_login_check(&g, &q);
	}
	assert_false(accepts_login_requests(&g)); /* further requests wait in the socket */
	WAIT_FOR(succeeds("test $(wc -l <%s) = %d", users_path("started"), PRIVSEP_LOGINS_MAX));

	expire_login(&k, PRIVSEP_LOGINS_MAX - 1);
	assert_true(accepts_login_requests(&g));
	assert_int_equal(recv(fds[1], &a, sizeof a, MSG_DONTWAIT), sizeof a);
	assert_int_equal(a.id, PRIVSEP_LOGINS_MAX);
	assert_int_equal(a.bits, LOGIN_UNKNOWN);

	privsep_detach_logins_from_gateway(&k, &g);
	for (size_t i = 0; i < PRIVSEP_LOGINS_MAX - 1; i++)
		expire_login(&k, i);
	assert_false(readable(fds[1], 0)); /* the server is gone, so it gets no replies */
					   /* The scripts have been killed too. */
	for (char *pid = strtok(read_text_file(users_path("started")), "\n"); pid;
	     pid = strtok(NULL, "\n"))
		WAIT_FOR(waitpid(atoi(pid), NULL, WNOHANG) != 0);
	sd_event_source_disable_unref(g.requests);
	sd_event_unref(k.event);
	close(fds[0]);
	close(fds[1]);
}

int main(void)
{
	sigset_t child;

	if (!users_allowed() || unshare(CLONE_NEWNET) < 0 || !succeeds("ip link set lo up"))
		return 77;
	sigemptyset(&child); /* the parent's event loop needs SIGCHLD blocked */
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child, NULL);
	prctl(PR_SET_CHILD_SUBREAPER, 1); /* become a subreaper, to reap orphaned scripts */
	return tests_run(users_setup, users_teardown);
}
