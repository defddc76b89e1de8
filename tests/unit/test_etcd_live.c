/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/*
 * The process that asks etcd, with a real one on loopback: it goes on when logins are switched on,
 * when the password changes, and when nobody knows names any more; it leaves no history behind.
 * Root, for its own /etc/hosts and network.
 */

#include "agent/peers/etcd.h"
#include "include/etcd.h"
#include "tests/unit/test.h"
#include "util/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define ETCD  "/usr/local/lib/holdfast-test/etcd" /* packaging/install-deps */
#define CALL  "curl -s -f -m 60 -H \"Authorization: $(cat token 2>/dev/null)\" " URL "/v3/"
#define URL   "http://127.0.0.1:23979"
#define HERE  "00000000-0000-4000-8000-000000000001"
#define THERE "00000000-0000-4000-8000-000000000002"

static struct {
	char dir[32];
	pid_t etcd, process;
	int fd;
	uint32_t round;
	struct site_record record;
	char why[ETCD_TEXT_SIZE];
	uint64_t *skipped_us; /* shared with the process */
} t;

static uint64_t read_us(clockid_t id)
{
	struct timespec now;

	assert_int_equal(clock_gettime(id, &now), 0);
	return (uint64_t)now.tv_sec * USEC_PER_SEC + (uint64_t)now.tv_nsec / 1000 + *t.skipped_us;
}

/* These two stand in for util/clock.c, so that hours can pass. */
ha_time clock_boot(void)
{
	return (ha_time){read_us(CLOCK_BOOTTIME)};
}

uint64_t clock_wall_us(void)
{
	return read_us(CLOCK_REALTIME);
}

static void skip_s(uint64_t seconds)
{
	*t.skipped_us += seconds * USEC_PER_SEC;
}

static void run(const char *command)
{
	int r = system(command);

	if (r != 0)
		fail_msg("exit %d of: %s", r, command);
}

static void write_file(const char *name, const char *text)
{
	FILE *f = fopen(name, "we");

	assert_non_null(f);
	assert_true(fputs(text, f) >= 0);
	assert_int_equal(fclose(f), 0);
}

static void start_etcd(void)
{
	t.etcd = fork();
	if (t.etcd == 0) {
		(void)!freopen("log", "ae", stdout);
		(void)!freopen("log", "ae", stderr);
		execlp(access(ETCD, X_OK) == 0 ? ETCD : "etcd", "etcd", "--data-dir", "data",
		       "--listen-client-urls", URL, "--advertise-client-urls", URL,
		       "--listen-peer-urls", "http://127.0.0.1:23980",
		       "--initial-advertise-peer-urls", "http://127.0.0.1:23980",
		       "--initial-cluster", "default=http://127.0.0.1:23980", NULL);
		_exit(127);
	}
	for (int i = 0; system("curl -s -f -m 1 " URL "/health >/dev/null") != 0; i++) {
		assert_true(i < 300);
		(void)poll(NULL, 0, 100);
	}
}

static void end(pid_t *pid)
{
	if (*pid > 0) {
		(void)kill(*pid, SIGKILL);
		(void)waitpid(*pid, NULL, 0);
	}
	*pid = 0;
}

static void send_settings(const char *url, const char *user)
{
	struct etcd_settings s = {.timeout_us = 20 * USEC_PER_SEC,
				  .site = {HERE, THERE},
				  .pair = HERE,
				  .writer = 5,
				  .secret = "that both have"};

	(void)snprintf(s.url[0], sizeof s.url[0], "%s", url);
	(void)snprintf(s.user, sizeof s.user, "%s", user);
	(void)snprintf(s.password_file, sizeof s.password_file, "%s/password", t.dir);
	assert_int_equal(send(t.fd, &s, sizeof s, 0), sizeof s);
}

static void start_process(const char *url, const char *user)
{
	int fds[2];

	end(&t.process);
	if (t.fd > 0)
		(void)close(t.fd);
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
	t.process = fork();
	if (t.process == 0) {
		(void)close(fds[0]);
		_exit(etcd_run(fds[1]));
	}
	(void)close(fds[1]);
	t.fd = fds[0];
	send_settings(url, user);
}

/* Renews the record, as the active site does. */
static int renew(void)
{
	struct etcd_round round = {.kind = ETCD_ROUND, .round = ++t.round, .write = true};
	struct etcd_reply reply;

	round.record = (struct site_record){.revision = t.record.revision,
					    .term = 2,
					    .ours = true,
					    .held = true,
					    .wait_us = USEC_PER_SEC};
	assert_int_equal(send(t.fd, &round, sizeof round, 0), sizeof round);
	assert_int_equal(recv(t.fd, &reply, sizeof reply, 0), sizeof reply);
	memcpy(t.why, reply.text, sizeof t.why);
	if (reply.result < 0)
		return reply.result;
	t.record = reply.record;
	return reply.written ? 0 : -EAGAIN;
}

static void renews(void)
{
	int r = renew();

	if (r == -EAGAIN) /* it did not know the revision */
		r = renew();
	if (r < 0)
		fail_msg("%s: %s", strerror(-r), t.why);
}

static int setup(void **)
{
	t.skipped_us = mmap(NULL, sizeof *t.skipped_us, PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(t.skipped_us != MAP_FAILED);
	(void)strcpy(t.dir, "/tmp/hf-XXXXXX");
	assert_non_null(mkdtemp(t.dir));
	assert_int_equal(chdir(t.dir), 0);
	assert_int_equal(unshare(CLONE_NEWNS | CLONE_NEWNET), 0); /* the ports are its own */
	run("ip link set lo up");
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	write_file("hosts", "127.0.0.1 etcd.example\n");
	assert_int_equal(mount("hosts", "/etc/hosts", NULL, MS_BIND, NULL), 0);
	write_file("resolv", "nameserver 127.0.0.1\noptions timeout:30 attempts:2\n");
	/* without that file it is the same server */
	assert_true(mount("resolv", "/etc/resolv.conf", NULL, MS_BIND, NULL) == 0 ||
		    errno == ENOENT);
	start_etcd();
	return 0;
}

static int teardown(void **)
{
	char command[64];

	end(&t.process);
	end(&t.etcd);
	(void)snprintf(command, sizeof command, "rm -rf %s", t.dir);
	assert_int_equal(chdir("/"), 0);
	return system(command);
}

/* Asked of etcd itself. */
static bool is_kept(uint64_t revision)
{
	char command[256];

	(void)snprintf(command, sizeof command,
		       "curl -s -m 20 -o range " URL
		       "/v3/kv/range -d '{\"key\":\"AA==\",\"revision\":%" PRIu64 "}'",
		       revision);
	run(command);
	if (system("grep -q 'has been compacted' range") == 0)
		return false;
	run("grep -q header range");
	return true;
}

/* What a new configuration names is asked before it is put in force (rule C8 of operations.md). */
TEST(tried)
{
	char *good[] = {(char[]){URL}, NULL}, *wrong[] = {(char[]){"http://127.0.0.1:9"}, NULL};
	struct config *config = calloc(1, sizeof *config);
	char here[] = HERE, there[] = THERE, pair[] = HERE, why[ETCD_TEXT_SIZE];

	assert_non_null(config);
	config->managed.uuid = here;
	config->n_sites = 1;
	config->sites[0].uuid = pair;
	config->sites[0].cluster_uuid = there;
	config->site.lease_us = 5 * USEC_PER_SEC;
	config->site.etcd = good;
	if (!etcd_answers(config, why))
		fail_msg("%s", why);
	config->site.etcd = wrong;
	assert_false(etcd_answers(config, why));
	assert_non_null(strstr(why, "connect"));
	free(config);
}

/* What is older than an hour goes, and what is newer stays: others may watch it. */
TEST(history)
{
	uint64_t old, newer;

	start_process(URL, "");
	renews();
	old = t.record.revision;
	renews();
	for (int hour = 0; hour < 2; hour++) {
		assert_true(is_kept(old));
		newer = t.record.revision;
		skip_s(3600);
		renews();
		renews(); /* it compacts after it has answered */
	}
	assert_false(is_kept(old));
	assert_true(is_kept(newer));
}

/* With the alarm that etcd raises when it has no room. */
TEST(full)
{
	start_process(URL, "");
	renews();
	run(CALL
	    "maintenance/alarm -d '{\"action\":\"ACTIVATE\",\"alarm\":\"NOSPACE\"}' >/dev/null");
	assert_true(renew() < 0);
	run(CALL
	    "maintenance/alarm -d '{\"action\":\"DEACTIVATE\",\"alarm\":\"NOSPACE\"}' >/dev/null");
	assert_string_equal(t.why, "it is full. Run there: etcdctl defrag; etcdctl alarm disarm");
	renews();
}

/* In this order nothing stops: the user in our configuration, then logins in etcd; the new password
 * above the old one in the file, then in etcd. */
TEST(logins)
{
	write_file("password", "one\n");
	start_process(URL, "hf");
	renews();
	run(CALL "auth/user/add -d '{\"name\":\"root\",\"password\":\"r\"}' >/dev/null &&" CALL
		 "auth/user/add -d '{\"name\":\"hf\",\"password\":\"one\"}' >/dev/null &&" CALL
		 "auth/role/add -d '{\"name\":\"root\"}' >/dev/null &&" CALL
		 "auth/user/grant -d '{\"user\":\"root\",\"role\":\"root\"}' >/dev/null &&" CALL
		 "auth/user/grant -d '{\"user\":\"hf\",\"role\":\"root\"}' >/dev/null &&" CALL
		 "auth/enable -d '{}' >/dev/null");
	renews();
	run(CALL "auth/authenticate -d '{\"name\":\"root\",\"password\":\"r\"}' |"
		 "sed 's/.*\"token\":\"\\([^\"]*\\).*/\\1/' >token");
	write_file("password", "two\none\n");
	renews();
	run(CALL "auth/user/changepw -d '{\"name\":\"hf\",\"password\":\"two\"}' >/dev/null");
	renews();
	write_file("password", "two\n");
	start_process(URL, "hf");
	renews();
	/* who has no user is told what to do */
	start_process(URL, "");
	assert_true(renew() < 0);
	assert_non_null(strstr(t.why, "Set etcd_user"));
	run(CALL "auth/disable -d '{}' >/dev/null");
	renews();
	start_process(URL, "hf");
	renews();
}

/* Its member restarts while no name server answers, and another configuration is applied. */
TEST(names)
{
	start_process("http://etcd.example:23979", "");
	renews();
	write_file("hosts", "\n");
	end(&t.etcd);
	start_etcd();
	renews();
	send_settings("http://etcd.example:23979", "");
	renews();
	start_process("http://etcd.example:23979", "");
	assert_true(renew() < 0);
	assert_string_equal(t.why, "no address is known of etcd.example");
}

/* The name server takes questions and answers none, for a week. */
TEST(silent_name_server)
{
	const struct sockaddr_in address = {AF_INET, htons(53), {htonl(INADDR_LOOPBACK)}, {0}};
	struct pollfd server = {.events = POLLIN};
	ha_time begin;

	write_file("hosts", "127.0.0.1 etcd.example\n");
	start_process("http://etcd.example:23979", "");
	renews();
	server.fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(server.fd, (const struct sockaddr *)&address, sizeof address), 0);
	write_file("hosts", "\n");
	for (int i = 0; poll(&server, 1, 100) == 0; i++) {
		assert_true(i < 300);
		skip_s(i % 100 == 2 ? 60 : 0); /* it looks once a minute */
		renews();
	}
	begin = clock_boot();
	renews();
	renews();
	/* each would wait for half of its 20 s */
	assert_true(ha_time_since(clock_boot(), begin) < 10 * USEC_PER_SEC);
	skip_s(7 * 24 * 3600);
	renews(); /* it ends the look-up that hangs */
	assert_int_equal(close(server.fd), 0);
}

int main(void)
{
	if (access(ETCD, X_OK) < 0 && system("command -v etcd >/dev/null") != 0)
		return 77; /* packaging/install-deps takes it out of its package */
	return tests_run(setup, teardown);
}
