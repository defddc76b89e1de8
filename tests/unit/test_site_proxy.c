/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests two real site proxy processes with minimal fake daemons: how they connect, which calls a
 * site may make, and which clients are rejected. The daemons log the calls they receive to a file.
 */
#include "include/ipc/site.h"
#include "tests/unit/as_root.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define GENEROUS_US 30000000ULL

struct site {
	struct site_settings settings;
	pid_t agent, process;
	int control; /* socket for sending settings */
};

struct fixture {
	char directory[64], log[96];
	uint16_t port;
	struct site site[2]; /* site 0 issued the pairing key */
};

static const uint8_t seed[SITE_SECRET_BYTES] = {7, 7, 7}, tag[SITE_TAG_BYTES] = {1, 2, 3};

/* ---- fake daemons ---- */

static void log_call(const char *label, const char *me, const json_t *parameters)
{
	char *text = json_dumps(parameters, JSON_COMPACT | JSON_SORT_KEYS);

	log_notice("%s %s %s", me, label, text);
	free(text);
}

static void agent_talk(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const struct site_settings *s = userdata;
	bool first = s->site[0].state == SITE_USING && !json_object_get(parameters, "reply");

	log_call("reply", s->cluster, parameters);
	varlink_reply(call, json_pack("{s:s, s:{s:s}, s:i}", "method",
				      first ? "io.holdfast.Agent.PeerPair"
					    : "io.holdfast.Agent.PeerHello",
				      "request", "name", s->cluster, "wait_ms", 20));
}

static void agent_hello(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const struct site_settings *s = userdata;

	(void)parameters;
	varlink_reply(call,
		      json_pack("{s:s, s:s, s:i}", "me", s->cluster, "you",
				varlink_call_origin(call), "access", varlink_call_access(call)));
}

static const struct varlink_method agent_methods[] = {
	{"io.holdfast.Agent.DropPrivileges", VARLINK_ACCESS_NONE, varlink_handle_lower_access},
	{"io.holdfast.Agent.PeerExchange", VARLINK_ACCESS_NONE, agent_talk},
	{"io.holdfast.Agent.PeerHello", VARLINK_ACCESS_NONE, agent_hello},
	/* A remote site lacks the permission for this method. */
	{"io.holdfast.Agent.PeerPair", VARLINK_ACCESS_VIEW, agent_hello},
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

static _Noreturn void run_agent(const struct site_settings *s, int ready)
{
	struct varlink_server_config config = {
		.path = s->agent_socket,
		.interface_description = "interface io.test\n",
		.methods = agent_methods,
		.userdata = (void *)(uintptr_t)s,
	};
	struct varlink_server *server;
	sd_event *event;

	if (sd_event_new(&event) < 0 || varlink_server_new(event, &config, &server) < 0 ||
	    write(ready, "x", 1) != 1)
		_exit(1);
	(void)sd_event_loop(event);
	_exit(0);
}

/* ---- the fixture ---- */

static void init_child_process(const struct fixture *w)
{
	int fd = open(w->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

	if (fd < 0 || dup2(fd, STDERR_FILENO) < 0)
		_exit(1);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (int i = 0; i < 2; i++)
		if (w->site[i].control > 0)
			(void)close(w->site[i].control);
}

static void send_settings(const struct site *site)
{
	assert_int_equal(send(site->control, &site->settings, sizeof site->settings, MSG_NOSIGNAL),
			 sizeof site->settings);
}

static void start_site(struct fixture *w, struct site *site)
{
	int ready[2], control[2];
	char c;

	assert_int_equal(pipe(ready), 0);
	site->agent = fork();
	if (site->agent == 0) {
		init_child_process(w);
		run_agent(&site->settings, ready[1]);
	}
	assert_int_equal(read(ready[0], &c, 1), 1);
	(void)close(ready[0]);
	(void)close(ready[1]);
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, control), 0);
	site->process = fork();
	if (site->process == 0) {
		init_child_process(w);
		(void)signal(SIGPIPE, SIG_IGN);
		(void)close(control[0]);
		exit(site_proxy_run(control[1])); /* exit() runs the leak check */
	}
	(void)close(control[1]);
	site->control = control[0];
	send_settings(site);
}

/* Closes the settings socket, and checks that the proxy then exits successfully. */
static void stop_site(struct site *site)
{
	int status = -1;

	if (site->process > 0) {
		(void)close(site->control);
		site->control = 0;
		assert_int_equal(waitpid(site->process, &status, 0), site->process);
		assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 0);
		(void)kill(site->agent, SIGKILL);
		assert_int_equal(waitpid(site->agent, NULL, 0), site->agent);
		site->process = 0;
	}
	(void)unlink(site->settings.agent_socket);
}

static struct sockaddr_storage make_address(const char *address, uint16_t port)
{
	struct sockaddr_storage ret = {0};
	struct sockaddr_in *in = (struct sockaddr_in *)&ret;

	*in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
	assert_int_equal(inet_pton(AF_INET, address, &in->sin_addr), 1);
	return ret;
}

static uint16_t free_port(void)
{
	struct sockaddr_in in = {.sin_family = AF_INET};
	socklen_t n = sizeof in;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&in, sizeof in), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&in, &n), 0);
	(void)close(fd);
	return ntohs(in.sin_port);
}

/*
 * Fills in the settings of a site. Site i is "city<i+1>" at 127.6.0.<i+1>, and knows the other site
 * by the ID i+5.
 */
static void init_site_settings(struct fixture *w, int i)
{
	struct site_settings *s = &w->site[i].settings;
	struct site_link *other = &s->site[0];
	char text[32], path[PROXY_PATH_SIZE];

	*s = (struct site_settings){.size = sizeof *s, .buffer_mib = 1, .n = 1};
	(void)snprintf(s->cluster, sizeof s->cluster, "city%d", i + 1);
	(void)snprintf(path, sizeof path, "%s/%d.sock", w->directory, i + 1);
	memcpy(s->agent_socket, path, sizeof path);
	(void)snprintf(text, sizeof text, "127.6.0.%d", i + 1);
	s->address = make_address(text, w->port);
	(void)snprintf(text, sizeof text, "127.6.0.%d", 2 - i);
	*other = (struct site_link){.id = (uint32_t)i + 5,
				    .uuid = "1cea1362-4c8f-461a-be72-74566a953d2f",
				    .state = SITE_PAIRED,
				    .made_here = i == 0,
				    .n_addresses = 1,
				    .address = {make_address(text, w->port)}};
	site_derive_secret(seed, tag, other->secret);
}

static int setup(void **state)
{
	struct fixture *w = calloc(1, sizeof *w);

	assert_non_null(w);
	w->port = free_port();
	(void)snprintf(w->directory, sizeof w->directory, "/tmp/test_site.XXXXXX");
	assert_non_null(mkdtemp(w->directory));
	(void)snprintf(w->log, sizeof w->log, "%s/log", w->directory);
	init_site_settings(w, 0);
	init_site_settings(w, 1);
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *w = *state;

	stop_site(&w->site[0]);
	stop_site(&w->site[1]);
	(void)unlink(w->log);
	assert_int_equal(rmdir(w->directory), 0);
	free(w);
	return 0;
}

static bool is_logged(const struct fixture *w, const char *needle)
{
	char *text = calloc(1, 1 << 20);
	FILE *f = fopen(w->log, "r");
	bool found;

	assert_non_null(text);
	if (f) {
		text[fread(text, 1, (1 << 20) - 1, f)] = '\0';
		(void)fclose(f);
	}
	found = strstr(text, needle);
	free(text);
	return found;
}

static void wait_for_log(const struct fixture *w, const char *needle)
{
	ha_time end = ha_time_add(clock_boottime(), GENEROUS_US);

	while (!is_logged(w, needle) && ha_time_before(clock_boottime(), end))
		(void)poll(NULL, 0, 20);
	if (is_logged(w, needle))
		return;
	print_error("\"%s\" is not in the log\n", needle);
	fail();
}

/* ---- tests ---- */

/*
 * Each site can call the other. The called daemon sees the caller's site ID, and grants the caller
 * no permissions.
 */
TEST(paired_sites_call_each_other, setup, teardown)
{
	struct fixture *w = *state;

	start_site(w, &w->site[0]);
	start_site(w, &w->site[1]);
	wait_for_log(w, "city1 reply {\"latency_us\":");
	wait_for_log(w, "\"reply\":{\"parameters\":{\"access\":0,\"me\":\"city2\","
			"\"you\":\"site-6\"}}");
	wait_for_log(w, "city2 reply {\"latency_us\":");
	wait_for_log(w, "\"reply\":{\"parameters\":{\"access\":0,\"me\":\"city1\","
			"\"you\":\"site-5\"}}");
}

/*
 * A site can exchange an unused pairing key for a secret. From then on, the secret authenticates
 * the site.
 */
TEST(pairing_key_is_exchanged_for_secret, setup, teardown)
{
	struct fixture *w = *state;
	struct site_link *there = &w->site[0].settings.site[0],
			 *here = &w->site[1].settings.site[0];

	there->state = SITE_OFFERED;
	there->n_addresses = 0;
	memcpy(there->secret, seed, sizeof seed);
	memset(there->bootstrap_secret, 3, sizeof there->bootstrap_secret);
	here->state = SITE_USING;
	memset(here->bootstrap_secret, 3, sizeof here->bootstrap_secret);
	start_site(w, &w->site[0]);
	start_site(w, &w->site[1]);
	/* The fake daemon denies this method to sites. */
	wait_for_log(w, "\"reply\":{\"error\":\"io.holdfast.Agent.PermissionDenied\"");
	wait_for_log(w, "\"me\":\"city1\",\"you\":\"first-5\"");
	here->state = SITE_PAIRED;
	send_settings(&w->site[1]);
	wait_for_log(w, "\"me\":\"city1\",\"you\":\"site-5\"");
}

TEST(wrong_key_is_rejected, setup, teardown)
{
	struct fixture *w = *state;

	w->site[0].settings.site[0].secret[20] ^= 1;
	start_site(w, &w->site[0]);
	start_site(w, &w->site[1]);
	wait_for_log(w, "the peer has a different key with this ID");
	/* Now the secret is entirely different. */
	memset(w->site[0].settings.site[0].secret, 9, SITE_SECRET_BYTES);
	send_settings(&w->site[0]);
	wait_for_log(w, "its key does not belong to a paired site");
	wait_for_log(w, "it is no longer paired with this cluster\",\"site\":6,\"unknown\":true");
}

/* The first address is unreachable and the second one works. Then the pairing is removed. */
TEST(falls_back_to_second_address, setup, teardown)
{
	struct fixture *w = *state;
	struct site_link *there = &w->site[1].settings.site[0];

	there->address[1] = there->address[0];
	there->address[0] = make_address("127.6.0.9", w->port);
	there->n_addresses = 2;
	start_site(w, &w->site[1]);
	wait_for_log(w, "127.6.0.9:");
	wait_for_log(w, "Connection refused\",\"site\":6,\"unknown\":false");
	start_site(w, &w->site[0]);
	wait_for_log(w, "\"me\":\"city1\",\"you\":\"site-5\"");
	w->site[0].settings.n = 0;
	send_settings(&w->site[0]);
	wait_for_log(w, "it is no longer paired with this cluster");
}

/* Returns whether the real, effective, saved and file system UIDs of the process are all `uid`. */
static bool runs_as_user(long pid, unsigned int uid)
{
	char path[64], line[128] = "";
	unsigned int is[4] = {0};
	FILE *f;

	(void)snprintf(path, sizeof path, "/proc/%ld/status", pid);
	f = fopen(path, "r");
	while (f && strncmp(line, "Uid:", 4) != 0 && fgets(line, sizeof line, f))
		;
	if (f)
		(void)fclose(f);
	(void)sscanf(line, "Uid: %u %u %u %u", &is[0], &is[1], &is[2], &is[3]);
	return is[0] == uid && is[1] == uid && is[2] == uid && is[3] == uid;
}

/* An attacker who compromises the process that reads untrusted input must not gain root. */
/* pytest: root */
TEST(connection_handler_drops_root, setup, teardown)
{
	struct fixture *w = *state;
	struct sockaddr_storage to = w->site[0].settings.address;
	ha_time end = ha_time_add(clock_boottime(), GENEROUS_US);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char path[64], text[32] = "";
	long pid = 0;

	if (geteuid() != 0)
		skip();
	w->site[0].settings.site[0].n_addresses = 0; /* no outgoing connections */
	start_site(w, &w->site[0]);
	while (connect(fd, (struct sockaddr *)&to, sizeof(struct sockaddr_in)) < 0)
		(void)poll(NULL, 0, 10);
	(void)snprintf(path, sizeof path, "/proc/%d/task/%d/children", w->site[0].process,
		       w->site[0].process);
	while (!pid && ha_time_before(clock_boottime(), end)) {
		FILE *f = fopen(path, "r");

		assert_non_null(f);
		if (fgets(text, sizeof text, f))
			pid = strtol(text, NULL, 10);
		(void)fclose(f);
	}
	assert_true(pid > 0);
	while (!runs_as_user(pid, 65534) && ha_time_before(clock_boottime(), end))
		(void)poll(NULL, 0, 1);
	assert_true(runs_as_user(pid, 65534));
	(void)close(fd);
}

/* Unauthenticated clients are disconnected, and do not disturb the paired site. */
TEST(non_tls_clients_are_rejected, setup, teardown)
{
	struct fixture *w = *state;
	struct sockaddr_storage to = w->site[0].settings.address;
	char c;

	start_site(w, &w->site[0]);
	for (int i = 0; i < 20; i++) {
		int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

		while (connect(fd, (struct sockaddr *)&to, sizeof(struct sockaddr_in)) < 0)
			(void)poll(NULL, 0, 10);
		(void)send(fd, "GET / HTTP/1.0\r\n\r\n", 18, MSG_NOSIGNAL);
		assert_true(recv(fd, &c, 1, 0) <= 0);
		(void)close(fd);
	}
	wait_for_log(w, "refused: the peer does not use TLS");
	start_site(w, &w->site[1]);
	wait_for_log(w, "\"me\":\"city1\",\"you\":\"site-5\"");
}

/* ---- volume data, with plain TCP connections instead of DRBD ---- */

#define CHUNK_SIZE 65536

static struct sockaddr_storage volume_loopback_address(const struct site *site, uint16_t port)
{
	struct sockaddr_storage ret = make_address("127.0.0.1", port);

	((struct sockaddr_in *)&ret)->sin_addr.s_addr = htonl(site->settings.volume[0].loopback);
	return ret;
}

static int listen_as_drbd(const struct site *site)
{
	struct sockaddr_storage to = volume_loopback_address(site, site->settings.volume[0].port);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	assert_int_equal(bind(fd, (struct sockaddr *)&to, sizeof(struct sockaddr_in)), 0);
	assert_int_equal(listen(fd, 8), 0);
	return fd;
}

/*
 * Connects through the proxy. Like DRBD in the kernel, it tries again until the connection reaches
 * the other site.
 */
static int connect_through_proxy(const struct fixture *w, int listener, int *ret_remote)
{
	struct sockaddr_storage to =
		volume_loopback_address(&w->site[0], w->site[0].settings.volume[0].proxy_port);
	ha_time end = ha_time_add(clock_boottime(), GENEROUS_US);

	while (ha_time_before(clock_boottime(), end)) {
		int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
		struct pollfd p[] = {{.fd = listener, .events = POLLIN},
				     {.fd = fd, .events = POLLIN}};

		if (connect(fd, (struct sockaddr *)&to, sizeof(struct sockaddr_in)) == 0 &&
		    poll(p, 2, 30000) > 0 && p[0].revents) {
			*ret_remote = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
			assert_true(*ret_remote >= 0);
			return fd;
		}
		(void)close(fd); /* the other site was not connected yet */
		(void)poll(NULL, 0, 20);
	}
	fail();
	return -1;
}

static void add_volume(struct fixture *w)
{
	for (int i = 0; i < 2; i++) {
		struct site_settings *s = &w->site[i].settings;

		s->volume[0] = (struct site_volume){.id = (uint32_t)i + 50,
						    .uuid = "0b1c2d3e-4f50-4172-8394-a5b6c7d8e9fa",
						    .loopback = 0x7f484632U + (uint32_t)i,
						    .port = free_port(),
						    .proxy_port = free_port()};
	}
}

/* Returns the next report about the volume that satisfies `done`. */
static struct site_transfer_stats wait_for_stream_report(
	const struct site *site, bool (*done)(const struct site_transfer_stats *report))
{
	ha_time end = ha_time_add(clock_boottime(), GENEROUS_US);
	struct pollfd p = {.fd = site->control, .events = POLLIN};
	struct site_transfer_stats report = {0};

	while (ha_time_before(clock_boottime(), end) && poll(&p, 1, 1000) >= 0)
		if (recv(site->control, &report, sizeof report, MSG_DONTWAIT) == sizeof report &&
		    done(&report))
			return report;
	fail();
	return report;
}

static bool is_complete(const struct site_transfer_stats *report)
{
	return report->complete_us && report->behind == 0 && report->written > 0;
}

static bool is_full(const struct site_transfer_stats *report)
{
	return report->full;
}

/*
 * Returns the byte at offset `i` of a stream. The value depends only on the offset, so that the
 * receiver can verify the stream.
 */
static char byte_at(uint64_t i)
{
	return (char)(i * 31 + (i >> 12));
}

static void send_chunk(int fd, uint64_t from, size_t n)
{
	char part[CHUNK_SIZE];

	for (size_t i = 0; i < n; i++)
		part[i] = byte_at(from + i);
	for (size_t at = 0; at < n;) {
		ssize_t r = send(fd, part + at, n - at, MSG_NOSIGNAL);

		assert_true(r > 0);
		at += (size_t)r;
	}
}

static void expect_chunk(int fd, uint64_t from, size_t n)
{
	char part[CHUNK_SIZE];

	assert_int_equal(recv(fd, part, n, MSG_WAITALL), n);
	for (size_t i = 0; i < n; i++)
		assert_int_equal(part[i], byte_at(from + i));
}

/*
 * Sends data over two connections, as DRBD does, in both directions and in chunks of many sizes.
 * Afterwards both sites must report that all data has arrived.
 */
TEST(drbd_streams_are_relayed, setup, teardown)
{
	struct fixture *w = *state;
	int listener, local[2], remote[2];
	uint64_t at = 0;

	add_volume(w);
	listener = listen_as_drbd(&w->site[1]);
	start_site(w, &w->site[0]);
	start_site(w, &w->site[1]);
	wait_for_log(w, "\"me\":\"city1\",\"you\":\"pair-50\"");
	wait_for_log(w, "\"site\":5,\"volume\":50}");
	for (int i = 0; i < 2; i++)
		local[i] = connect_through_proxy(w, listener, &remote[i]);
	for (size_t n = 1; at < 8U << 20; n = n * 7 % CHUNK_SIZE + 1) {
		for (int i = 0; i < 2; i++) {
			send_chunk(local[i], at, n);
			send_chunk(remote[i], at + 5, n);
		}
		for (int i = 0; i < 2; i++) {
			expect_chunk(remote[i], at, n);
			expect_chunk(local[i], at + 5, n);
		}
		at += n;
	}
	(void)wait_for_stream_report(&w->site[0], is_complete);
	(void)wait_for_stream_report(&w->site[1], is_complete);
	/* Closing one end closes the other. */
	(void)close(local[0]);
	assert_int_equal(recv(remote[0], &(char){0}, 1, 0), 0);
	(void)close(local[1]);
	(void)close(remote[0]);
	(void)close(remote[1]);
	(void)close(listener);
}

/*
 * If the remote side does not read, data is accepted until the buffer is full, and then the
 * connection is closed. An immediate reconnect is rejected.
 */
TEST(full_buffer_disconnects_stream, setup, teardown)
{
	struct fixture *w = *state;
	int listener, local, remote;
	uint64_t at = 0;
	char part[CHUNK_SIZE] = {0};
	struct sockaddr_storage to;
	ssize_t r;

	add_volume(w);
	to = volume_loopback_address(&w->site[0], w->site[0].settings.volume[0].proxy_port);
	listener = listen_as_drbd(&w->site[1]);
	start_site(w, &w->site[0]);
	start_site(w, &w->site[1]);
	local = connect_through_proxy(w, listener, &remote);
	while ((r = send(local, part, sizeof part, MSG_NOSIGNAL)) > 0)
		at += (uint64_t)r;
	assert_true(at > 1U << 20);
	assert_true(wait_for_stream_report(&w->site[0], is_full).queued > 0);
	(void)close(local);
	local = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(connect(local, (struct sockaddr *)&to, sizeof(struct sockaddr_in)), 0);
	assert_int_equal(recv(local, part, 1, 0), 0);
	(void)close(local);
	(void)close(remote);
	(void)close(listener);
}

/* The other site stops and starts again. */
TEST(stream_reconnects_after_site_restart, setup, teardown)
{
	struct fixture *w = *state;
	int listener, local, remote;

	add_volume(w);
	listener = listen_as_drbd(&w->site[1]);
	start_site(w, &w->site[0]);
	start_site(w, &w->site[1]);
	local = connect_through_proxy(w, listener, &remote);
	stop_site(&w->site[1]);
	assert_true(recv(local, &(char){0}, 1, 0) <= 0);
	(void)close(local);
	(void)close(remote);
	start_site(w, &w->site[1]);
	local = connect_through_proxy(w, listener, &remote);
	send_chunk(local, 0, 1000);
	expect_chunk(remote, 0, 1000);
	(void)close(local);
	(void)close(remote);
	(void)close(listener);
}

int main(void)
{
	(void)signal(SIGPIPE, SIG_IGN);
	return tests_run(NULL, NULL);
}
