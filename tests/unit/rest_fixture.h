/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_REST_FIXTURE_H
#define HF_TESTS_UNIT_REST_FIXTURE_H

/*
 * Runs the whole API server in this process, on a Unix socket. Its privileged parent and the daemon
 * are faked in the event loop of its main thread. There can be only one instance per process.
 */

#include "rest/certificate.h"
#include "rest/gateway.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define TEST_TIMEOUT_US (60 * USEC_PER_SEC)
#define IDLE_ITERATIONS 3

static struct gateway gateway;
static struct sockaddr_un address; /* Address of the API server. */
static int privsep_fd = -1;
static json_t *status, *volumes; /* The replies of the fake daemon. */
static char test_directory[] = "/tmp/hf-rest-XXXXXX";

/* ---- fake daemon ---- */

static void get_status(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	varlink_reply(call, json_pack("{s:O}", "status", status));
}

/* Number of events that the fake daemon has. A test can set `event_text` to make them long. */
static int n_events = 1;
static const char *event_text = "";

static json_t *make_event_reply(int number)
{
	return json_pack("{s:[{s:i, s:s, s:s}]}", "events", "number", number, "name", "x", "text",
			 event_text);
}

/*
 * If set, the reply stream ends after the last event, as it does when the daemon stops. The
 * restarted daemon then has one more event.
 */
static bool events_end;

static void get_events(struct varlink_call *call, json_t *parameters, void *userdata)
{
	int since = (int)json_integer_value(json_object_get(parameters, "since"));

	(void)userdata;
	if (!varlink_call_wants_more(call)) {
		varlink_reply(call, make_event_reply(n_events));
		return;
	}
	for (int i = since + 1; i < n_events + !events_end; i++)
		(void)varlink_reply_more(call, make_event_reply(i));
	if (events_end)
		varlink_reply(call, make_event_reply(n_events++));
	events_end = false;
}

static void accept_command(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *group = json_string_value(json_object_get(parameters, "group"));

	(void)userdata;
	if (group && strcmp(group, "none") == 0)
		varlink_reply_error(call, "io.holdfast.Agent.NoSuchGroup",
				    json_pack("{s:s}", "group", group));
	else
		varlink_reply(call, json_pack("{s:s}", "outcome", "accepted"));
}

/* Calls of the method Explain whose reply is deferred. */
static struct varlink_call *waiting[32];
static size_t n_waiting;
static bool explain_later;

static void handle_explain(struct varlink_call *call, json_t *parameters, void *userdata)
{
	if (explain_later && n_waiting < sizeof waiting / sizeof *waiting)
		waiting[n_waiting++] = call;
	else
		accept_command(call, parameters, userdata);
}

static void call_gone(struct varlink_call *call, void *userdata)
{
	(void)call;
	(void)userdata;
}

/*
 * Handles all volume methods with the same reply, which contains every member that any of the
 * callers needs.
 */
static void reply_with_volumes(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *volume = json_string_value(json_object_get(parameters, "volume"));

	(void)userdata;
	if (volume && strcmp(volume, "99") == 0)
		varlink_reply_error(call, "io.holdfast.Agent.NoSuchVolume",
				    json_pack("{s:s}", "volume", volume));
	else
		varlink_reply(call, json_incref(volumes));
}

/* The reply to SiteStatus, which names the active site. If NULL, the call fails. */
static json_t *roles;
static int n_site_queries;
static ha_time role_reported_at;

/*
 * The site's role after a switchover. The fake daemon first reports the old role a few more times.
 */
static const char *next_role;
static int n_before_next;

static void site_status(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	n_site_queries++;
	if (roles)
		role_reported_at = clock_boottime();
	if (roles && next_role && n_before_next-- == 0) {
		(void)json_object_set_new(roles, "status", json_string(next_role));
		next_role = NULL;
	}
	if (roles)
		varlink_reply(call, json_incref(roles));
	else
		varlink_reply_error(call, "io.holdfast.Agent.Busy", NULL);
}

static void schedule_role_change(const char *role)
{
	next_role = role;
	n_before_next = 2;
}

static void site_demote(struct varlink_call *call, json_t *parameters, void *userdata)
{
	schedule_role_change("passive");
	accept_command(call, parameters, userdata);
}

/* Handles SitePromote. The switchover fails, with a reason, unless the caller accepts data loss. */
static void site_promote(struct varlink_call *call, json_t *parameters, void *userdata)
{
	bool failed = !json_is_true(json_object_get(parameters, "accept_data_loss"));

	(void)userdata;
	if (!failed)
		schedule_role_change("active");
	assert(json_is_true(json_object_get(parameters, "wait")));
	varlink_reply(call, json_pack("{s:s, s:b, s:s}", "outcome", "accepted", "failed", failed,
				      "progress", "site \"b\" is away"));
}

#define METHOD(name) "io.holdfast.Agent." name
#define VOLUME_METHOD(name)                                           \
	{                                                             \
		METHOD(name), VARLINK_ACCESS_NONE, reply_with_volumes \
	}

static void list_no_logouts(struct varlink_call *call, json_t *, void *)
{
	varlink_reply(call, json_pack("{s:{s:i, s:[]}}", "ended", "all_until_s", 0, "sessions"));
}

static const struct varlink_method methods[] = {
	{METHOD("SessionList"), VARLINK_ACCESS_NONE, list_no_logouts},
	{METHOD("GetStatus"), VARLINK_ACCESS_NONE, get_status},
	{METHOD("GetEvents"), VARLINK_ACCESS_NONE, get_events},
	{METHOD("Explain"), VARLINK_ACCESS_NONE, handle_explain},
	{METHOD("GroupMove"), VARLINK_ACCESS_NONE, accept_command},
	{METHOD("GroupStop"), VARLINK_ACCESS_NONE, accept_command},
	{METHOD("RatioSet"), VARLINK_ACCESS_NONE, accept_command},
	/* VolumeRestore is left out to imitate a daemon of a different version. */
	VOLUME_METHOD("VolumeList"),
	VOLUME_METHOD("VolumeCreate"),
	VOLUME_METHOD("VolumeModify"),
	VOLUME_METHOD("VolumeDelete"),
	VOLUME_METHOD("VolumeSnapshot"),
	VOLUME_METHOD("VolumeSnapshots"),
	{METHOD("SiteStatus"), VARLINK_ACCESS_NONE, site_status},
	{METHOD("SitePromote"), VARLINK_ACCESS_NONE, site_promote},
	{METHOD("SiteDemote"), VARLINK_ACCESS_NONE, site_demote},
	VOLUME_METHOD("SiteList"),
	VOLUME_METHOD("SiteStart"),
	VOLUME_METHOD("SiteComplete"),
	VOLUME_METHOD("SiteRemove"),
	VOLUME_METHOD("PairStart"),
	VOLUME_METHOD("PairComplete"),
	VOLUME_METHOD("PairModify"),
	VOLUME_METHOD("PairRemove"),
	VOLUME_METHOD("PairSwitch"),
	VOLUME_METHOD("JobGet"),
	VOLUME_METHOD("JobList"),
	VOLUME_METHOD("AccountList"),
	VOLUME_METHOD("AccountAdd"),
	VOLUME_METHOD("AccountRemove"),
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

/* ---- start-up ---- */

static int listen_on(const char *path)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	assert(varlink_make_address(path, &address) >= 0);
	assert(fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0);
	assert(listen(fd, 8) == 0);
	return fd;
}

static void remove_test_directory(void)
{
	static const char *const files[] = {"agent", "http", CERTIFICATE_FILE, CERTIFICATE_KEY};
	char path[64];

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		(void)snprintf(path, sizeof path, "%s/%s", test_directory, files[i]);
		(void)unlink(path);
	}
	(void)rmdir(test_directory);
}

static void start_api_server(void)
{
	static char agent[64], http[64];
	static char *groups[] = {NULL}, none[] = "";
	static struct rest_config config = {.api_version = API_VERSION_MAX,
					    .read_groups = groups,
					    .operate_groups = groups,
					    .anonymous_role = ROLE_INFO,
					    .connections = 8,
					    .login_cache_us = USEC_PER_SEC,
					    .certificate = none,
					    .key = none,
					    .socket = agent,
					    .storage_id = none,
					    .state_directory = test_directory};
	const struct varlink_server_config server = {
		.path = agent, .methods = methods, .on_call_aborted = call_gone};
	struct certificate certificate;
	struct varlink_server *ignored;
	int fds[2];

	log_set_level(LOG_LEVEL_ERR);
	assert(mkdtemp(test_directory) && atexit(remove_test_directory) == 0);
	(void)snprintf(agent, sizeof agent, "%s/agent", test_directory);
	(void)snprintf(http, sizeof http, "%s/http", test_directory);
	status = json_load_file("tests/golden/rest/status.json", 0, NULL);
	volumes = json_load_file("tests/golden/rest/volumes.json", 0, NULL);
	assert(status && volumes && certificate_load(&config, &certificate) >= 0);
	assert(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) == 0);
	privsep_fd = fds[0];
	assert(gateway_init(&gateway,
			    &(struct gateway_params){.config = &config,
						     .listen_fd = {listen_on(http), -1},
						     .parent_fd = fds[1],
						     .certificate = certificate.certificate,
						     .key = certificate.key}) >= 0);
	assert(varlink_server_new(gateway.event, &server, &ignored) >= 0);
}

/* ---- event loop ---- */

static bool logins_wait;

/* The headers of two users who lack permissions. Every other user may read and operate. */
#define READER_LOGIN "Authorization: Basic cmVhZGVyOnBhc3N3b3Jk\r\n"
#define GUEST_LOGIN  "Authorization: Basic Z3Vlc3Q6cGFzc3dvcmQ=\r\n"

static uint32_t get_permissions(const char *user)
{
	if (strcmp(user, "guest") == 0)
		return 0;
	return strcmp(user, "reader") == 0 ? LOGIN_MAY_READ : LOGIN_MAY_READ | LOGIN_MAY_OPERATE;
}

/*
 * Answers the pending login requests. Every password is accepted, because a rejected login would
 * delay the test by a second.
 */
static void answer_logins(void)
{
	struct login_request q;

	while (!logins_wait && recv(privsep_fd, &q, sizeof q, MSG_DONTWAIT) == sizeof q) {
		const struct login_reply a = {q.id, LOGIN_PASSWORD_OK | get_permissions(q.user)};

		assert(memchr(q.user, '\0', sizeof q.user) && *q.user);
		assert(memchr(q.password, '\0', sizeof q.password));
		assert(send(privsep_fd, &a, sizeof a, MSG_NOSIGNAL) == sizeof a);
	}
}

/*
 * The open /proc stat file of a thread. It stays open, because opening it costs far more than
 * reading it.
 */
struct thread_stat {
	pid_t tid; /* 0 if no file is open. */
	int fd;
};

static bool thread_sleeps(struct thread_stat *file, pid_t tid)
{
	char text[128];
	const char *name_end;
	ssize_t n;

	if (file->tid != tid) {
		if (file->tid)
			(void)close(file->fd);
		(void)snprintf(text, sizeof text, "/proc/self/task/%d/stat", (int)tid);
		file->fd = open(text, O_RDONLY | O_CLOEXEC);
		file->tid = file->fd < 0 ? 0 : tid;
		if (file->fd < 0)
			return true; /* The thread has exited. */
	}
	n = pread(file->fd, text, sizeof text, 0);
	if (n <= 0) {
		(void)close(file->fd);
		file->tid = 0;
		return false;
	}
	name_end = memrchr(text, ')', (size_t)n);
	return name_end && name_end + 2 < text + n && name_end[2] == 'S';
}

/* Returns whether all threads except this one are blocked. */
static bool other_threads_sleep(void)
{
	static struct thread_stat files[256];
	static DIR *tasks;
	const struct dirent *task;
	pid_t self = getpid();
	size_t n = 0;

	if (!tasks)
		tasks = opendir("/proc/self/task");
	assert(tasks);
	rewinddir(tasks);
	while ((task = readdir(tasks))) {
		pid_t tid = (pid_t)strtol(task->d_name, NULL, 10);

		if (tid == 0 || tid == self)
			continue;
		assert(n < sizeof files / sizeof *files);
		if (!thread_sleeps(&files[n++], tid)) {
			(void)sched_yield(); /* The thread may be waiting for this CPU. */
			return false;
		}
	}
	return true;
}

/* Runs one loop iteration. Returns true if it processed an event. */
static bool run_once(void)
{
	int r;

	gateway_lock();
	r = gateway_run_iteration(&gateway, 0);
	gateway_unlock();
	assert(r >= 0);
	answer_logins();
	return r > 0;
}

/* Runs the loop until all threads are idle. */
static void run_until_idle(void)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	for (int idle = 0; idle < IDLE_ITERATIONS;) {
		assert(!ha_time_reached(end, clock_boottime()));
		idle = run_once() || !other_threads_sleep() ? 0 : idle + 1;
	}
}

static int connect_client(void)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert(fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof address) == 0);
	return fd;
}

/*
 * Sends a request and returns the response, which is read until the server closes the connection.
 */
static inline const char *http_exchange(const char *request)
{
	static char reply[65536];
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	int fd = connect_client();
	size_t n = 0;
	ssize_t got;

	assert(send(fd, request, strlen(request), MSG_NOSIGNAL) == (ssize_t)strlen(request));
	do {
		run_until_idle();
		got = recv(fd, reply + n, sizeof reply - 1 - n, MSG_DONTWAIT);
		n += got > 0 ? (size_t)got : 0;
	} while (got != 0 && !ha_time_reached(end, clock_boottime()));
	reply[n] = '\0';
	(void)close(fd);
	return reply;
}

/*
 * Checks that disconnected clients leave no connection, command or stream behind once their
 * timeouts have passed.
 */
static void expect_no_leftovers(void)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	unsigned int left;

	do {
		gateway_lock();
		listener_expire_connections(&gateway,
					    ha_time_add(clock_boottime(), 3600 * USEC_PER_SEC));
		gateway_unlock();
		run_until_idle();
		gateway_lock();
		left = gateway.n_connections + gateway.n_operations;
		for (size_t i = 0; i < STREAMS_MAX; i++)
			left += gateway.streams[i].used;
		gateway_unlock();
		assert(!ha_time_reached(end, clock_boottime()));
		if (left) /* A stream's thread may be waiting for a timer. */
			(void)usleep(2000);
	} while (left);
}

#endif
