/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/*
 * Tests the etcd helper against a real etcd on loopback. The helper must keep working when
 * authentication is enabled, when the password changes, and when name resolution fails. It must
 * also compact etcd's history. Requires root for a private /etc/hosts and network namespace.
 */

#include "agent/helpers/worker/worker.h"
#include "agent/daemon/site/etcd_client.h"
#include "include/ipc/etcd.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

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

#define ETCD	    "/usr/local/lib/holdfast-test/etcd" /* Installed by packaging/install-deps. */
#define CALL	    "curl -s -f -m 60 -H \"Authorization: $(cat token 2>/dev/null)\" " URL "/v3/"
#define URL	    "http://127.0.0.1:23979"
#define LOCAL_SITE  "00000000-0000-4000-8000-000000000001"
#define REMOTE_SITE "00000000-0000-4000-8000-000000000002"

static struct {
	char dir[32];
	pid_t etcd, process;
	int fd;
	uint32_t round;
	struct site_record record;
	char errmsg[ETCD_TEXT_SIZE];
	char second_url[ETCD_URL_SIZE]; /* Another member for the settings, or empty. */
	uint64_t *skipped_us;		/* Clock offset, shared with the helper. */
} fixture;

static uint64_t read_us(clockid_t id)
{
	struct timespec now;

	assert_int_equal(clock_gettime(id, &now), 0);
	return (uint64_t)now.tv_sec * USEC_PER_SEC + (uint64_t)now.tv_nsec / 1000 +
	       *fixture.skipped_us;
}

/* These two functions replace lib/util/clock.c, so that a test can advance the clock by hours. */
ha_time clock_boottime(void)
{
	return (ha_time){read_us(CLOCK_BOOTTIME)};
}

uint64_t clock_wall_us(void)
{
	return read_us(CLOCK_REALTIME);
}

static void advance_clock_s(uint64_t seconds)
{
	*fixture.skipped_us += seconds * USEC_PER_SEC;
}

static void run_shell(const char *command)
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
	fixture.etcd = fork();
	if (fixture.etcd == 0) {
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

static void kill_and_reap(pid_t *pid)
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
				  .site = {LOCAL_SITE, REMOTE_SITE},
				  .pair = LOCAL_SITE,
				  .writer = 5,
				  .secret = "that both have"};

	(void)snprintf(s.url[0], sizeof s.url[0], "%s", url);
	memcpy(s.url[1], fixture.second_url, sizeof s.url[1]);
	(void)snprintf(s.user, sizeof s.user, "%s", user);
	(void)snprintf(s.password_file, sizeof s.password_file, "%s/password", fixture.dir);
	assert_int_equal(send(fixture.fd, &s, sizeof s, 0), sizeof s);
}

static void start_helper(const char *url, const char *user)
{
	int fds[2];

	kill_and_reap(&fixture.process);
	if (fixture.fd > 0)
		(void)close(fixture.fd);
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
	fixture.process = fork();
	if (fixture.process == 0) {
		(void)close(fds[0]);
		_exit(etcd_helper_run(fds[1]));
	}
	(void)close(fds[1]);
	fixture.fd = fds[0];
	send_settings(url, user);
}

/* Tries once to renew the site lease record in etcd, as the active site does. */
static int try_renew_lease(void)
{
	struct etcd_round round = {.kind = ETCD_ROUND, .round = ++fixture.round, .write = true};
	struct etcd_reply reply;

	round.record = (struct site_record){.revision = fixture.record.revision,
					    .term = 2,
					    .ours = true,
					    .held = true,
					    .wait_us = USEC_PER_SEC};
	assert_int_equal(send(fixture.fd, &round, sizeof round, 0), sizeof round);
	assert_int_equal(recv(fixture.fd, &reply, sizeof reply, 0), sizeof reply);
	memcpy(fixture.errmsg, reply.text, sizeof fixture.errmsg);
	if (reply.result < 0)
		return reply.result;
	fixture.record = reply.record;
	return reply.written ? 0 : -EAGAIN;
}

static void assert_renewal_succeeds(void)
{
	int r = try_renew_lease();

	if (r == -EAGAIN) /* The first attempt had a stale revision. */
		r = try_renew_lease();
	if (r < 0)
		fail_msg("%s: %s", strerror(-r), fixture.errmsg);
}

static int setup(void **)
{
	fixture.skipped_us = mmap(NULL, sizeof *fixture.skipped_us, PROT_READ | PROT_WRITE,
				  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(fixture.skipped_us != MAP_FAILED);
	(void)strcpy(fixture.dir, "/tmp/hf-XXXXXX");
	assert_non_null(mkdtemp(fixture.dir));
	assert_int_equal(chdir(fixture.dir), 0);
	/* A private network namespace avoids port conflicts. */
	assert_int_equal(unshare(CLONE_NEWNS | CLONE_NEWNET), 0);
	run_shell("ip link set lo up");
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	write_file("hosts", "127.0.0.1 etcd.example\n");
	assert_int_equal(mount("hosts", "/etc/hosts", NULL, MS_BIND, NULL), 0);
	write_file("resolv", "nameserver 127.0.0.1\noptions timeout:30 attempts:2\n");
	/* If /etc/resolv.conf does not exist, the resolver uses the same server by default. */
	assert_true(mount("resolv", "/etc/resolv.conf", NULL, MS_BIND, NULL) == 0 ||
		    errno == ENOENT);
	start_etcd();
	return 0;
}

static int teardown(void **)
{
	char command[64];

	kill_and_reap(&fixture.process);
	kill_and_reap(&fixture.etcd);
	(void)snprintf(command, sizeof command, "rm -rf %s", fixture.dir);
	assert_int_equal(chdir("/"), 0);
	return system(command);
}

/* Returns whether the revision has survived compaction, by asking etcd directly. */
static bool is_revision_retained(uint64_t revision)
{
	char command[256];

	(void)snprintf(command, sizeof command,
		       "curl -s -m 20 -o range " URL
		       "/v3/kv/range -d '{\"key\":\"AA==\",\"revision\":%" PRIu64 "}'",
		       revision);
	run_shell(command);
	if (system("grep -q 'has been compacted' range") == 0)
		return false;
	run_shell("grep -q header range");
	return true;
}

/* Before a new configuration is applied, its etcd endpoints are probed (operations.md, C8). */
TEST(new_endpoints_are_probed)
{
	char *good[] = {(char[]){URL}, NULL}, *wrong[] = {(char[]){"http://127.0.0.1:9"}, NULL};
	struct config *config = calloc(1, sizeof *config);
	char here[] = LOCAL_SITE, there[] = REMOTE_SITE, pair[] = LOCAL_SITE,
	     errmsg[ETCD_TEXT_SIZE];

	assert_non_null(config);
	config->managed.uuid = here;
	config->n_sites = 1;
	config->sites[0].uuid = pair;
	config->sites[0].cluster_uuid = there;
	config->site.lease_us = 5 * USEC_PER_SEC;
	config->site.etcd = good;
	if (!etcd_is_reachable(config, errmsg))
		fail_msg("%s", errmsg);
	config->site.etcd = wrong;
	assert_false(etcd_is_reachable(config, errmsg));
	assert_non_null(strstr(errmsg, "connect"));
	free(config);
}

/*
 * History older than an hour is compacted. Newer history is kept, because other clients may be
 * watching it.
 */
TEST(old_history_is_compacted)
{
	uint64_t old, newer;

	start_helper(URL, "");
	assert_renewal_succeeds();
	old = fixture.record.revision;
	assert_renewal_succeeds();
	for (int hour = 0; hour < 2; hour++) {
		assert_true(is_revision_retained(old));
		newer = fixture.record.revision;
		advance_clock_s(3600);
		assert_renewal_succeeds();
		assert_renewal_succeeds(); /* The helper compacts after it has replied. */
	}
	assert_false(is_revision_retained(old));
	assert_true(is_revision_retained(newer));
}

/* The helper explains the NOSPACE alarm, which etcd raises when it runs out of space. */
TEST(nospace_alarm_is_explained)
{
	start_helper(URL, "");
	assert_renewal_succeeds();
	run_shell(CALL "maintenance/alarm -d '{\"action\":\"ACTIVATE\",\"alarm\":\"NOSPACE\"}' "
		       ">/dev/null");
	assert_true(try_renew_lease() < 0);
	run_shell(CALL "maintenance/alarm -d '{\"action\":\"DEACTIVATE\",\"alarm\":\"NOSPACE\"}' "
		       ">/dev/null");
	assert_string_equal(
		fixture.errmsg,
		"its database is full. On the etcd server, run: etcdctl defrag; etcdctl alarm "
		"disarm");
	assert_renewal_succeeds();
}

/*
 * Lease renewals continue while authentication is changed in the right order. To enable it, first
 * configure the user in Holdfast, then enable authentication in etcd. To change the password, first
 * add the new one above the old one in the file, then change it in etcd.
 */
TEST(auth_changes_do_not_interrupt)
{
	write_file("password", "one\n");
	start_helper(URL, "hf");
	assert_renewal_succeeds();
	run_shell(CALL
		  "auth/user/add -d '{\"name\":\"root\",\"password\":\"r\"}' >/dev/null &&" CALL
		  "auth/user/add -d '{\"name\":\"hf\",\"password\":\"one\"}' >/dev/null &&" CALL
		  "auth/role/add -d '{\"name\":\"root\"}' >/dev/null &&" CALL
		  "auth/user/grant -d '{\"user\":\"root\",\"role\":\"root\"}' >/dev/null &&" CALL
		  "auth/user/grant -d '{\"user\":\"hf\",\"role\":\"root\"}' >/dev/null &&" CALL
		  "auth/enable -d '{}' >/dev/null");
	assert_renewal_succeeds();
	run_shell(CALL "auth/authenticate -d '{\"name\":\"root\",\"password\":\"r\"}' |"
		       "sed 's/.*\"token\":\"\\([^\"]*\\).*/\\1/' >token");
	write_file("password", "two\none\n");
	assert_renewal_succeeds();
	run_shell(CALL "auth/user/changepw -d '{\"name\":\"hf\",\"password\":\"two\"}' >/dev/null");
	assert_renewal_succeeds();
	write_file("password", "two\n");
	start_helper(URL, "hf");
	assert_renewal_succeeds();
	/* If no etcd user is configured, the error message names the configuration key to set. */
	start_helper(URL, "");
	assert_true(try_renew_lease() < 0);
	assert_non_null(strstr(fixture.errmsg, "Set etcd_user"));
	run_shell(CALL "auth/disable -d '{}' >/dev/null");
	assert_renewal_succeeds();
	start_helper(URL, "hf");
	assert_renewal_succeeds();
}

/*
 * The helper keeps using the cached address of an etcd member whose name can no longer be resolved,
 * even if that member restarts and a new configuration is applied.
 */
TEST(cached_address_survives_dns_loss)
{
	start_helper("http://etcd.example:23979", "");
	assert_renewal_succeeds();
	write_file("hosts", "\n");
	kill_and_reap(&fixture.etcd);
	start_etcd();
	assert_renewal_succeeds();
	send_settings("http://etcd.example:23979", "");
	assert_renewal_succeeds();
	start_helper("http://etcd.example:23979", "");
	assert_true(try_renew_lease() < 0);
	assert_string_equal(fixture.errmsg, "cannot resolve etcd.example");
}

/*
 * Lease renewals continue for a simulated week while the name server receives queries but never
 * answers.
 */
TEST(silent_name_server_does_not_block)
{
	const struct sockaddr_in address = {AF_INET, htons(53), {htonl(INADDR_LOOPBACK)}, {0}};
	struct pollfd server = {.events = POLLIN};
	ha_time begin;

	write_file("hosts", "127.0.0.1 etcd.example\n");
	start_helper("http://etcd.example:23979", "");
	assert_renewal_succeeds();
	server.fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(server.fd, (const struct sockaddr *)&address, sizeof address), 0);
	write_file("hosts", "\n");
	for (int i = 0; poll(&server, 1, 100) == 0; i++) {
		assert_true(i < 300);
		/* The helper resolves the name once a minute. */
		advance_clock_s(i % 100 == 2 ? 60 : 0);
		assert_renewal_succeeds();
	}
	begin = clock_boottime();
	assert_renewal_succeeds();
	assert_renewal_succeeds();
	/* If the renewals waited for the lookup, each would take half of its 20 s timeout. */
	assert_true(ha_time_since(clock_boottime(), begin) < 10 * USEC_PER_SEC);
	advance_clock_s(7 * 24 * 3600);
	assert_renewal_succeeds(); /* The helper abandons the hanging lookup. */
	assert_int_equal(close(server.fd), 0);
}

/* Renews the lease until the helper's warning is `expected`. */
static void wait_for_warning(const char *expected)
{
	for (int i = 0; assert_renewal_succeeds(), strcmp(fixture.errmsg, expected) != 0; i++) {
		if (i == 600)
			fail_msg("the warning is \"%s\"", fixture.errmsg);
		advance_clock_s(30);
		(void)poll(NULL, 0, 50);
	}
}

/* The lease needs only one member, but a site failover may need each of them (case last-7). */
TEST(dead_member_is_reported)
{
	(void)strcpy(fixture.second_url, "http://127.0.0.1:9");
	start_helper(URL, "");
	wait_for_warning("http://127.0.0.1:9 does not answer. A site failover may be impossible");
	(void)strcpy(fixture.second_url, URL);
	send_settings(URL, "");
	for (int i = 0; i < 20; i++) {
		assert_renewal_succeeds();
		assert_string_equal(fixture.errmsg, "");
		advance_clock_s(30);
		(void)poll(NULL, 0, 50);
	}
	fixture.second_url[0] = '\0';
}

TEST(hanging_member_does_not_delay_renewals)
{
	const struct sockaddr_in address = {AF_INET, htons(99), {htonl(INADDR_LOOPBACK)}, {0}};
	struct pollfd member = {socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), POLLIN, 0};
	ha_time begin;

	assert_int_equal(bind(member.fd, (const struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(member.fd, 4), 0);
	(void)strcpy(fixture.second_url, "http://127.0.0.1:99");
	start_helper(URL, "");
	fixture.second_url[0] = '\0';
	assert_renewal_succeeds();
	assert_int_equal(poll(&member, 1, 30000), 1);
	begin = clock_boottime();
	assert_renewal_succeeds();
	/* A renewal that waited for the member would take half of its 20 s timeout. */
	assert_true(ha_time_since(clock_boottime(), begin) < 9 * USEC_PER_SEC);
	assert_int_equal(close(member.fd), 0);
}

int main(void)
{
	if (access(ETCD, X_OK) < 0 && system("command -v etcd >/dev/null") != 0)
		/* Skip the tests. packaging/install-deps extracts etcd from its package. */
		return 77;
	return tests_run(setup, teardown);
}
