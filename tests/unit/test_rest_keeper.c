/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The privileged half of the REST gateway as a process, with a gateway made here, which does what a
 * client tells it: one line, one answer. */
#include "tests/unit/rest_users.h"

#include "rest/keeper_internal.h"
#include "util/clock.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sysexits.h>

#define PORT	    29009
#define PATIENCE_MS 60000 /* for what must happen: a loaded machine may be slow */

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
		if (errno == EAGAIN) {
			struct pollfd p = {.fd = s->keeper_fd, .events = POLLIN};

			poll(&p, 1, -1);
		}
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
	for (size_t i = 0; i < 5; i++)
		send(s->keeper_fd, &bad[i], sizeof bad[i], 0);
	send(s->keeper_fd, &good, sizeof good - 1, 0);
	send(s->keeper_fd, &late, sizeof late, 0);
}

static bool line_is(const char *status, const char *line)
{
	const char *at = strstr(status, line);

	return at && at[strlen(line)] == '\n';
}

/* "none", or what this process may that it should not. */
static const char *find_rights(const struct gateway_start *s)
{
	static char status[8192];
	struct rlimit limit;
	int fd = open("/proc/self/status", O_RDONLY), files = 0;

	if (fd < 0 || read(fd, status, sizeof status - 1) <= 0)
		return "no status";
	close(fd);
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
	if (!line_is(status, "NoNewPrivs:\t1") || !line_is(status, "CapBnd:\t0000000000000000") ||
	    !line_is(status, "CapPrm:\t0000000000000000") ||
	    !line_is(status, "Groups:\t7100 7200 "))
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

static void on_term(int signal)
{
	(void)signal;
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

static int dial(const char *address, uint16_t port)
{
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	assert_int_equal(inet_pton(AF_INET, address, &to.sin_addr), 1);
	if (connect(fd, (struct sockaddr *)&to, sizeof to) < 0) {
		close(fd);
		return -errno;
	}
	return fd;
}

static const char *say_to(const char *address, uint16_t port, const char *line)
{
	static char reply[8300];
	struct timeval limit = {.tv_sec = PATIENCE_MS / 1000};
	int fd = dial(address, port);
	size_t n = 0;
	ssize_t r;

	assert_true(fd >= 0);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit), 0);
	assert_int_equal(send(fd, line, strlen(line), 0), strlen(line));
	while ((r = recv(fd, reply + n, sizeof reply - 1 - n, 0)) > 0)
		n += (size_t)r;
	if (r < 0)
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
static pid_t running; /* the keeper; 0: none */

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
	struct pollfd p = {.fd = notifications, .events = POLLIN};
	char text[512];
	ssize_t n;

	do {
		if (poll(&p, 1, PATIENCE_MS) <= 0)
			fail_msg("the service manager was not told %s", part);
		n = recv(notifications, text, sizeof text - 1, 0);
		assert_true(n >= 0);
		text[n] = '\0';
	} while (!strstr(text, part));
}

static struct keeper_options patient(void)
{
	static char conf[128];

	snprintf(conf, sizeof conf, "%s", in_folder("conf"));
	return (struct keeper_options){.config_path = conf,
				       .gateway = gateway,
				       .ready_us = PATIENCE_MS * USEC_PER_MSEC,
				       .drain_us = PATIENCE_MS * USEC_PER_MSEC,
				       .pause_first_us = USEC_PER_MSEC,
				       .pause_max_us = 4 * USEC_PER_MSEC,
				       .login_us = PATIENCE_MS * USEC_PER_MSEC};
}

static void configure(const char *more)
{
	char text[512];

	snprintf(text, sizeof text, "state_directory = \"%s\";\n%s\n", in_folder("state"), more);
	put("conf", text);
}

/* Its log goes to the file `log`. */
static pid_t start(const struct keeper_options *options)
{
	pid_t pid;

	assert_int_equal(running, 0);
	if (notifications >= 0)
		close(notifications);
	notifications = open_notifications();
	put("log", "");
	fflush(NULL);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		int log = open(in_folder("log"), O_WRONLY | O_APPEND);

		dup2(log, STDERR_FILENO);
		exit(keeper_run_with(options)); /* and tell what has leaked */
	}
	running = pid;
	return pid;
}

static pid_t start_ready(const struct keeper_options *options)
{
	pid_t pid = start(options);

	await_notification("READY=1");
	return pid;
}

static int ended(pid_t pid)
{
	int status = 0;

	assert_int_equal(waitpid(pid, &status, 0), pid);
	running = 0;
	return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

static void stop(pid_t keeper)
{
	assert_int_equal(kill(keeper, SIGTERM), 0);
	assert_int_equal(ended(keeper), 0);
	assert_int_equal(dial("127.0.0.1", PORT), -ECONNREFUSED);
}

static bool logged(const char *part)
{
	int fd = open(in_folder("log"), O_RDONLY);
	char *text = NULL;
	bool found;
	size_t n;

	assert_true(fd >= 0);
	assert_int_equal(file_read_all(fd, 65536, &text, &n), 0);
	found = strstr(text, part);
	close(fd);
	free(text);
	return found;
}

/* After a test that has failed; its gateways go with it. */
static int kill_keeper(void **state)
{
	(void)state;
	if (running) {
		kill(running, SIGKILL);
		waitpid(running, NULL, 0);
	}
	running = 0;
	return 0;
}

/* ---- tests ---- */

TEST(serve, NULL, kill_keeper)
{
	struct keeper_options options = patient();
	pid_t keeper;

	configure("");
	keeper = start_ready(&options);
	assert_string_equal(say("rights"), "none");
	assert_string_equal(say("key"), "-----BEGIN CERTIFICATE----- -----BEGIN EC PRIVATE KEY--");
	assert_string_equal(say("login first " PASSWORD), "7");
	assert_string_equal(say("login viewer " PASSWORD), "3");
	assert_string_equal(say("login guest " PASSWORD), "1");
	assert_string_equal(say("login first wrong"), "0");
	assert_string_equal(say("noise"), "");
	assert_string_equal(say("login first " PASSWORD), "7"); /* none of the noise is answered */
	assert_true(logged("sent an invalid request, which is ignored"));
	assert_false(logged(PASSWORD));
	stop(keeper);
	await_notification("STOPPING=1");
}

TEST(reload, NULL, kill_keeper)
{
	struct keeper_options options = patient();
	pid_t keeper, first, now;
	int connections = 0;

	configure("connections = 10; operate_groups = [];");
	keeper = start_ready(&options);
	first = who(&connections);
	assert_int_equal(connections, 10);
	assert_string_equal(say("login first " PASSWORD), "3");

	configure("connections = 0;"); /* an error */
	kill(keeper, SIGHUP);
	await_notification("RELOADING=1");
	await_notification("READY=1");
	assert_true(logged("conf:2: gateway: connections = 0: must be a number from 1 to 4096"));
	assert_true(logged("the old settings stay in use"));
	assert_int_equal(who(&connections), first);

	configure("connections = 1001;"); /* a gateway that does not come to life */
	kill(keeper, SIGHUP);
	await_notification("RELOADING=1");
	await_notification("READY=1");
	assert_true(logged("has ended with status 3 before it was ready"));
	assert_int_equal(who(&connections), first);

	configure("connections = 11;");
	kill(keeper, SIGHUP);
	do /* no client is refused or without an answer at any time */
		now = who(&connections);
	while (now == first);
	assert_int_equal(connections, 11);
	await_notification(
		"READY=1"); /* till then the former one serves, too, by its own settings */
	assert_string_equal(say("login first " PASSWORD), "7");
	stop(keeper);
}

TEST(reload_address, NULL, kill_keeper)
{
	struct keeper_options options = patient();
	pid_t keeper;

	configure("address = \"127.0.0.1\";");
	keeper = start_ready(&options);
	assert_string_equal(say("login first " PASSWORD), "7");
	assert_int_equal(dial("127.0.0.2", PORT), -ECONNREFUSED);

	configure("");
	kill(keeper, SIGHUP);
	await_notification("RELOADING=1");
	await_notification("READY=1");
	assert_string_equal(say_to("127.0.0.2", PORT, "login first " PASSWORD), "7");

	configure("port = 29010;");
	kill(keeper, SIGHUP);
	await_notification("RELOADING=1");
	await_notification("READY=1");
	assert_string_equal(say_to("127.0.0.1", PORT + 1, "login first " PASSWORD), "7");
	stop(keeper);
}

TEST(crash, NULL, kill_keeper)
{
	struct keeper_options options = patient();
	pid_t keeper, last, now;
	int connections;

	configure("");
	keeper = start_ready(&options);
	last = who(&connections);
	for (int i = 0; i < 5; i++) {
		assert_string_equal(say("die"), "");
		now = who(&connections); /* it waits, and is served by the next one */
		assert_int_not_equal(now, last);
		last = now;
	}
	assert_true(logged("was ended by signal 6 (Aborted)"));
	stop(keeper);
}

TEST(stubborn, NULL, kill_keeper)
{
	struct keeper_options options = patient();
	pid_t keeper;

	configure("connections = 1002;");
	options.drain_us = 50 * USEC_PER_MSEC;
	keeper = start_ready(&options);
	stop(keeper);
	assert_true(logged("did not end in time: it is killed"));

	options.drain_us = PATIENCE_MS * USEC_PER_MSEC;
	keeper = start_ready(&options);
	kill(keeper, SIGTERM);
	await_notification("STOPPING=1");
	kill(keeper, SIGTERM); /* twice: at once */
	assert_int_equal(ended(keeper), 0);
	assert_false(logged("did not end in time"));
}

/* Without its keeper a gateway is of no use, and has the port. */
TEST(keeper_killed, NULL, kill_keeper)
{
	struct keeper_options options = patient();
	pid_t keeper;
	int r;

	configure("connections = 1002;");
	keeper = start_ready(&options);
	assert_true(who(&r) > 0);
	kill(keeper, SIGKILL);
	assert_int_equal(ended(keeper), -SIGKILL);
	for (int i = 0; (r = dial("127.0.0.1", PORT)) >= 0 && i < PATIENCE_MS / 10; i++) {
		close(r);
		usleep(10000);
	}
	assert_int_equal(r, -ECONNREFUSED);
}

TEST(exit_codes, NULL, kill_keeper)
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
	struct sockaddr_in taken = {.sin_family = AF_INET, .sin_port = htons(29011)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct keeper_options options = patient();

	assert_int_equal(bind(fd, (struct sockaddr *)&taken, sizeof taken), 0);
	assert_int_equal(listen(fd, 1), 0);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		int code;

		configure(cases[i].settings);
		code = ended(start(&options));
		if (code != cases[i].code || !logged(cases[i].said))
			fail_msg("%s: %d", cases[i].settings, code);
	}
	close(fd);
	options.config_path = in_folder("no-file");
	assert_int_equal(ended(start(&options)), EX_NOINPUT);
	assert_int_equal(seteuid(GATEWAY_UID), 0);
	assert_int_equal(keeper_run_with(&options), EX_NOPERM);
	assert_int_equal(seteuid(0), 0);
}

/* ---- modules that hang ---- */

static void ask(struct gateway_process *g, uint32_t id)
{
	struct login_question q = {.id = id, .user = "first", .password = "x", .source = "::1"};

	login_ask(g, &q);
}

static bool listens(const struct gateway_process *g)
{
	int enabled = -1;

	assert_int_equal(sd_event_source_get_enabled(g->questions, &enabled) >= 0, 1);
	return enabled != SD_EVENT_OFF;
}

/* The script of `service` writes its number to the file `started`, then waits for ever. */
static void make_hanging_service(void)
{
	char text[300];

	snprintf(text, sizeof text, "#!/bin/sh\necho $$ >>%s\nexec sleep infinity\n",
		 in_folder("started"));
	put_mode("hang", text, 0755);
	put("started", "");
	snprintf(text, sizeof text, "auth required pam_exec.so quiet %s\n", in_folder("hang"));
	put("pam.d/hang", text);
}

static int count_started(int pids[8])
{
	FILE *in = fopen(in_folder("started"), "re");
	int n = 0;

	assert_non_null(in);
	while (n < 8 && fscanf(in, "%d", &pids[n]) == 1)
		n++;
	fclose(in);
	return n;
}

static void turn(struct keeper *k)
{
	assert_true(sd_event_run(k->event, 10000) >= 0);
}

static int nothing(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	(void)source;
	(void)fd;
	(void)events;
	(void)userdata;
	return 0;
}

/* Its time is over; waits for its end. */
static void make_late(struct keeper *k, size_t i)
{
	assert_true(sd_event_source_set_time(k->logins[i].deadline, 0) >= 0);
	while (k->logins[i].pid)
		turn(k);
}

TEST(hanging, NULL, kill_keeper)
{
	struct keeper_options options = patient();
	struct rest_config config = {.pam_service = (char *)(uintptr_t) "hang"};
	struct settings settings = {.config = &config};
	struct keeper k = {.options = &options, .settings = &settings};
	struct gateway_process g = {.keeper = &k, .state = GATEWAY_SERVING};
	struct login_answer a;
	int fds[2], pids[8];

	make_hanging_service();
	k.gateways = &g;
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
	assert_true(sd_event_new(&k.event) >= 0);
	g.fd = fds[0];
	assert_true(sd_event_add_io(k.event, &g.questions, g.fd, POLLIN, nothing, NULL) >= 0);
	for (uint32_t id = 1; id <= KEEPER_LOGINS_MAX; id++) {
		assert_true(listens(&g));
		ask(&g, id);
	}
	assert_false(listens(&g)); /* more wait in the socket */
	for (int i = 0; count_started(pids) < KEEPER_LOGINS_MAX; i++)
		assert_true(i < PATIENCE_MS / 10 && usleep(10000) == 0);

	make_late(&k, KEEPER_LOGINS_MAX - 1);
	assert_true(listens(&g));
	assert_int_equal(recv(fds[1], &a, sizeof a, MSG_DONTWAIT), sizeof a);
	assert_int_equal(a.id, KEEPER_LOGINS_MAX);
	assert_int_equal(a.bits, LOGIN_UNKNOWN);

	logins_forget(&k, &g);
	for (size_t i = 0; i < KEEPER_LOGINS_MAX - 1; i++)
		make_late(&k, i);
	assert_int_equal(recv(fds[1], &a, sizeof a, MSG_DONTWAIT),
			 -1); /* nobody is there to tell */
	/* the scripts have gone, too */
	for (int i = 0; i < KEEPER_LOGINS_MAX; i++)
		for (int t = 0; waitpid(pids[i], NULL, WNOHANG) == 0; t++)
			assert_true(t < PATIENCE_MS / 10 && usleep(10000) == 0);
	sd_event_source_disable_unref(g.questions);
	sd_event_unref(k.event);
	close(fds[0]);
	close(fds[1]);
}

static bool network_of_its_own(void)
{
	struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
	int fd, r;

	if (unshare(CLONE_NEWNET) < 0)
		return false;
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	r = ioctl(fd, SIOCSIFFLAGS, &lo);
	close(fd);
	return r >= 0;
}

int main(void)
{
	sigset_t child;

	if (!users_allowed() || !network_of_its_own())
		return 77;
	sigemptyset(&child); /* as the keeper does it for its event loop */
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child, NULL);
	prctl(PR_SET_CHILD_SUBREAPER, 1); /* for scripts whose parent has gone */
	return tests_run(users_setup, users_teardown);
}
