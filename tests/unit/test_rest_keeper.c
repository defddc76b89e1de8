/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* The privileged half of the REST gateway as a process, with a gateway made here, which does what a
 * client tells it: one line, one answer. */
#include "tests/unit/rest_users.h"

#include "rest/keeper_internal.h"
#include "tests/unit/support.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/un.h>
#include <sysexits.h>

#define PORT 29009

/* Numbers of `connections` that the gateway below takes for orders. */
#define FAILS	 1001 /* before it is ready */
#define STUBBORN 1002 /* does not end when it is told to */

/* ---- the gateway ---- */

static uint32_t ask_keeper(const struct gateway_start *s, const char *user, const char *password)
{
	struct login_question q = {.id = 7, .source = "::1"};
	struct login_answer a = {0};

	snprintf(q.user, sizeof q.user, "%s", user);
	snprintf(q.password, sizeof q.password, "%s", password);
	if (send(s->keeper_fd, &q, sizeof q, 0) != sizeof q)
		return 1000;
	while (recv(s->keeper_fd, &a, sizeof a, 0) < 0)
		(void)readable(s->keeper_fd, -1);
	return a.id == q.id ? a.bits : 1001;
}

/* What a gateway must not ask. */
static void send_noise(const struct gateway_start *s)
{
	struct login_question good = {
		.id = 1, .user = "first", .password = PASSWORD, .source = "::1"};
	struct login_question bad[5] = {good, good, good, good, good};
	const struct login_answer late = {0};

	bad[0].id = 0;
	bad[1].user[0] = '\0';
	memset(bad[2].user, 'a', sizeof bad[2].user);
	memset(bad[3].password, 'a', sizeof bad[3].password);
	strcpy(bad[4].source, "::1 x");
	EACH (question, bad)
		send(s->keeper_fd, question, sizeof *question, 0);
	send(s->keeper_fd, &good, sizeof good - 1, 0);
	send(s->keeper_fd, &late, sizeof late, 0);
}

/* "none", or what this process may that it should not. */
static const char *find_rights(const struct gateway_start *s)
{
	const char *status = content_of("/proc/self/status");
	struct rlimit limit;
	int files = 0;

	for (int i = 3; i < 1024; i++)
		files += fcntl(i, F_GETFD) >= 0;
	if (files != 3) /* listener, keeper, client */
		return "has other descriptors";
	if (getuid() != GATEWAY_UID || setuid(0) >= 0 || setgid(0) >= 0)
		return "root";
	if (open(in_folder("shadow"), O_RDONLY) >= 0 || open("/etc/shadow", O_RDONLY) >= 0)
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

static void serve(const struct gateway_start *s, int client)
{
	char line[256] = "", reply[8300] = "", user[64], password[64];

	if (read(client, line, sizeof line - 1) <= 0)
		return;
	if (strcmp(line, "who") == 0)
		snprintf(reply, sizeof reply, "%d %u", getpid(), s->config->connections);
	else if (sscanf(line, "login %63s %63[^\n]", user, password) == 2)
		snprintf(reply, sizeof reply, "%u", ask_keeper(s, user, password));
	else if (strcmp(line, "rights") == 0)
		snprintf(reply, sizeof reply, "%s", find_rights(s));
	else if (strcmp(line, "key") == 0)
		snprintf(reply, sizeof reply, "%.27s %.27s", s->certificate, s->key);
	else if (strcmp(line, "noise") == 0)
		send_noise(s);
	else if (strcmp(line, "die") == 0)
		abort();
	(void)!write(client, reply, strlen(reply));
}

static volatile sig_atomic_t told_to_end;

static void on_term(int)
{
	told_to_end = 1;
}

/* Ends between two clients, never within one. */
static int gateway(const struct gateway_start *s)
{
	const struct login_answer ready = {0};
	struct pollfd p = {.fd = s->listen_fd[0], .events = POLLIN};
	sigset_t none, term;

	if (s->config->connections == FAILS)
		return 3;
	sigemptyset(&none);
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, NULL);
	signal(SIGTERM, s->config->connections == STUBBORN ? SIG_IGN : on_term);
	if (send(s->keeper_fd, &ready, sizeof ready, 0) < 0)
		return 4;
	while (!told_to_end) {
		int client;

		if (ppoll(&p, 1, NULL, &none) <= 0)
			continue;
		client = accept(s->listen_fd[0], NULL, NULL);
		if (client < 0)
			continue; /* another gateway was quicker */
		serve(s, client);
		close(client);
	}
	return 0;
}

/* ---- its client ---- */

static bool refuses(const char *address)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), r = connect_to(fd, address, PORT);

	close(fd);
	return r == -ECONNREFUSED;
}

static const char *say_to(const char *address, uint16_t port, const char *line)
{
	static char reply[8300];
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	ssize_t n;

	assert_int_equal(connect_to(fd, address, port), 0);
	assert_int_equal(send(fd, line, strlen(line), 0), strlen(line));
	assert_true(readable(fd, PATIENCE_MS));
	n = recv(fd, reply, sizeof reply - 1, MSG_WAITALL);
	if (n < 0)
		fail_msg("no answer to \"%s\": %s", line, strerror(errno));
	reply[n] = '\0';
	close(fd);
	return reply;
}

static const char *say(const char *line)
{
	return say_to("127.0.0.1", PORT, line);
}

/* Which process serves; *ret: its `connections`. */
static pid_t who(int *ret)
{
	int pid = 0;

	assert_int_equal(sscanf(say("who"), "%d %d", &pid, ret), 2);
	return pid;
}

/* ---- the keeper ---- */

static int notifications = -1;
static struct keeper_options options;
static pid_t keeper; /* 0: none */

static int open_notifications(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	snprintf(address.sun_path, sizeof address.sun_path, "%s", in_folder("notify"));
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
		if (!readable(notifications, PATIENCE_MS))
			fail_msg("the service manager was not told %s", part);
		memset(text, 0, sizeof text);
		assert_true(recv(notifications, text, sizeof text - 1, 0) >= 0);
	}
}

static int be_patient(void **)
{
	options = (struct keeper_options){.config_path = text_of("%s", in_folder("conf")),
					  .gateway = gateway,
					  .ready_us = PATIENCE_MS * USEC_PER_MSEC,
					  .drain_us = PATIENCE_MS * USEC_PER_MSEC,
					  .pause_first_us = USEC_PER_MSEC,
					  .pause_max_us = 4 * USEC_PER_MSEC,
					  .login_us = PATIENCE_MS * USEC_PER_MSEC};
	return 0;
}

static void configure(const char *settings)
{
	put("conf", text_of("state_directory = \"%s\";\n%s\n", in_folder("state"), settings));
}

/* Its log goes to the file `log`. */
static void start(const char *settings)
{
	assert_int_equal(keeper, 0);
	configure(settings);
	close(notifications);
	notifications = open_notifications();
	put("log", "");
	fflush(NULL);
	keeper = forked();
	if (keeper == 0) {
		dup2(open(in_folder("log"), O_WRONLY | O_APPEND), STDERR_FILENO);
		exit(keeper_run_with(&options)); /* and tell what has leaked */
	}
}

static void start_ready(const char *settings)
{
	start(settings);
	await_notification("READY=1");
}

static void reload(const char *settings)
{
	configure(settings);
	kill(keeper, SIGHUP);
	await_notification("RELOADING=1");
	await_notification("READY=1");
}

static int ended(void)
{
	int code = exit_of(keeper);

	keeper = 0;
	return code;
}

static void stop(void)
{
	assert_int_equal(kill(keeper, SIGTERM), 0);
	assert_int_equal(ended(), 0);
	assert_true(refuses("127.0.0.1"));
}

static const char *logged(void)
{
	return content_of(in_folder("log"));
}

/* After a test that has failed; its gateways go with it. */
static int kill_keeper(void **)
{
	if (keeper)
		kill_child(keeper);
	keeper = 0;
	return 0;
}

/* ---- tests ---- */

TEST(serve, be_patient, kill_keeper)
{
	start_ready("");
	assert_string_equal(say("rights"), "none");
	assert_string_equal(say("key"), "-----BEGIN CERTIFICATE----- -----BEGIN EC PRIVATE KEY--");
	assert_string_equal(say("login first " PASSWORD), "7");
	assert_string_equal(say("login viewer " PASSWORD), "3");
	assert_string_equal(say("login guest " PASSWORD), "1");
	assert_string_equal(say("login first wrong"), "0");
	assert_string_equal(say("noise"), "");
	assert_string_equal(say("login first " PASSWORD), "7"); /* none of the noise is answered */
	assert_has(logged(), "sent an invalid request, which is ignored");
	assert_lacks(logged(), PASSWORD);
	stop();
	await_notification("STOPPING=1");
}

TEST(reload, be_patient, kill_keeper)
{
	pid_t first, now;
	int connections = 0;

	start_ready("connections = 10; operate_groups = [];");
	first = who(&connections);
	assert_int_equal(connections, 10);
	assert_string_equal(say("login first " PASSWORD), "3");

	reload("connections = 0;"); /* an error */
	assert_has(logged(), "conf:2: gateway: connections = 0: must be a number from 1 to 4096");
	assert_has(logged(), "the old settings stay in use");
	assert_int_equal(who(&connections), first);

	reload("connections = 1001;"); /* a gateway that does not come to life */
	assert_has(logged(), "has ended with status 3 before it was ready");
	assert_int_equal(who(&connections), first);

	configure("connections = 11;");
	kill(keeper, SIGHUP);
	do /* no client is refused or without an answer at any time */
		now = who(&connections);
	while (now == first);
	assert_int_equal(connections, 11);
	/* till then the former one serves, too, by its own settings */
	await_notification("READY=1");
	assert_string_equal(say("login first " PASSWORD), "7");
	stop();
}

TEST(reload_address, be_patient, kill_keeper)
{
	start_ready("address = \"127.0.0.1\";");
	assert_string_equal(say("login first " PASSWORD), "7");
	assert_true(refuses("127.0.0.2"));

	reload("");
	assert_string_equal(say_to("127.0.0.2", PORT, "login first " PASSWORD), "7");

	reload("port = 29010;");
	assert_string_equal(say_to("127.0.0.1", PORT + 1, "login first " PASSWORD), "7");
	stop();
}

TEST(crash, be_patient, kill_keeper)
{
	pid_t last, now;
	int connections;

	start_ready("");
	last = who(&connections);
	for (int i = 0; i < 5; i++) {
		assert_string_equal(say("die"), "");
		now = who(&connections); /* it waits, and is served by the next one */
		assert_int_not_equal(now, last);
		last = now;
	}
	assert_has(logged(), "was ended by signal 6 (Aborted)");
	stop();
}

TEST(stubborn, be_patient, kill_keeper)
{
	options.drain_us = 50 * USEC_PER_MSEC;
	start_ready("connections = 1002;");
	stop();
	assert_has(logged(), "did not end in time: it is killed");

	options.drain_us = PATIENCE_MS * USEC_PER_MSEC;
	start_ready("connections = 1002;");
	kill(keeper, SIGTERM);
	await_notification("STOPPING=1");
	kill(keeper, SIGTERM); /* twice: at once */
	assert_int_equal(ended(), 0);
	assert_lacks(logged(), "did not end in time");
}

/* Without its keeper a gateway is of no use, and has the port. */
TEST(keeper_killed, be_patient, kill_keeper)
{
	int r;

	start_ready("connections = 1002;");
	assert_true(who(&r) > 0);
	kill(keeper, SIGKILL);
	assert_int_equal(ended(), -SIGKILL);
	WAIT_FOR(refuses("127.0.0.1"));
}

TEST(exit_codes, be_patient, kill_keeper)
{
	static const struct {
		const char *settings, *said;
		int code;
	} cases[] = {
		{"port = 0;", "conf:2: gateway: port = 0: must be", EX_CONFIG},
		{"user = \"stranger\";", "there is no user \"stranger\"", EX_NOUSER},
		{"user = \"root\";", "must not run as root", EX_CONFIG},
		{"certificate = \"/none\"; key = \"/none\";", "/none: cannot be read", EX_NOINPUT},
		{"port = 29011;", "another program listens on port 29011 of :: already",
		 EX_TEMPFAIL},
		{"connections = 1001;", "has ended with status 3 before it was ready", 3},
	};
	int taken = listener_at("0.0.0.0", 29011);

	EACH (c, cases) {
		start(c->settings);
		assert_int_equal(ended(), c->code);
		assert_has(logged(), c->said);
	}
	close(taken);
	options.config_path = in_folder("no-file");
	start("");
	assert_int_equal(ended(), EX_NOINPUT);
	assert_int_equal(seteuid(GATEWAY_UID), 0);
	assert_int_equal(keeper_run_with(&options), EX_NOPERM);
	assert_int_equal(seteuid(0), 0);
}

/* ---- modules that hang ---- */

static bool listens(const struct gateway_process *g)
{
	int enabled = -1;

	assert_int_equal(sd_event_source_get_enabled(g->questions, &enabled) >= 0, 1);
	return enabled != SD_EVENT_OFF;
}

/* The script of `service` writes its number to the file `started`, then waits for ever. */
static void make_hanging_service(void)
{
	put_mode("hang",
		 text_of("#!/bin/sh\necho $$ >>%s\nexec sleep infinity\n", in_folder("started")),
		 0755);
	put("started", "");
	put("pam.d/hang", text_of("auth required pam_exec.so quiet %s\n", in_folder("hang")));
}

/* Its time is over; waits for its end. */
static void make_late(struct keeper *k, size_t i)
{
	assert_true(sd_event_source_set_time(k->logins[i].deadline, 0) >= 0);
	UNTIL (!k->logins[i].pid)
		assert_true(sd_event_run(k->event, 10000) >= 0);
}

TEST(hanging, be_patient, kill_keeper)
{
	struct rest_config config = {.pam_service = (char *)(uintptr_t) "hang"};
	struct settings settings = {.config = &config};
	struct keeper k = {.options = &options, .settings = &settings};
	struct gateway_process g = {.keeper = &k, .state = GATEWAY_SERVING};
	struct login_answer a;
	int fds[2];

	make_hanging_service();
	k.gateways = &g;
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
	assert_true(sd_event_new(&k.event) >= 0);
	g.fd = fds[0];
	assert_true(sd_event_add_io(k.event, &g.questions, g.fd, POLLIN, NULL, NULL) >= 0);
	for (uint32_t id = 1; id <= KEEPER_LOGINS_MAX; id++) {
		struct login_question q = {
			.id = id, .user = "first", .password = "x", .source = "::1"};

		assert_true(listens(&g));
		login_ask(&g, &q);
	}
	assert_false(listens(&g)); /* more wait in the socket */
	WAIT_FOR(succeeds("test $(wc -l <%s) = %d", in_folder("started"), KEEPER_LOGINS_MAX));

	make_late(&k, KEEPER_LOGINS_MAX - 1);
	assert_true(listens(&g));
	assert_int_equal(recv(fds[1], &a, sizeof a, MSG_DONTWAIT), sizeof a);
	assert_int_equal(a.id, KEEPER_LOGINS_MAX);
	assert_int_equal(a.bits, LOGIN_UNKNOWN);

	logins_forget(&k, &g);
	for (size_t i = 0; i < KEEPER_LOGINS_MAX - 1; i++)
		make_late(&k, i);
	assert_false(readable(fds[1], 0)); /* nobody is there to tell */
					   /* the scripts have gone, too */
	for (char *pid = strtok(content_of(in_folder("started")), "\n"); pid;
	     pid = strtok(NULL, "\n"))
		WAIT_FOR(waitpid(atoi(pid), NULL, WNOHANG) != 0);
	sd_event_source_disable_unref(g.questions);
	sd_event_unref(k.event);
	close(fds[0]);
	close(fds[1]);
}

int main(void)
{
	sigset_t child;

	if (!users_allowed() || unshare(CLONE_NEWNET) < 0 || !succeeds("ip link set lo up"))
		return 77;
	sigemptyset(&child); /* as the keeper does it for its event loop */
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child, NULL);
	prctl(PR_SET_CHILD_SUBREAPER, 1); /* for scripts whose parent has gone */
	return tests_run(users_setup, users_teardown);
}
