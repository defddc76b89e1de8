/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_REST_GATEWAY_H
#define HF_TESTS_REST_GATEWAY_H

/*
 * The whole gateway in this process, on a Unix socket; keeper and agent are played here, in the
 * loop of its first thread. One a process.
 */

#include "rest/certificate.h"
#include "rest/gateway.h"
#include "util/clock.h"
#include "util/log.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define GENEROUS_US (60 * USEC_PER_SEC)
#define IDLE_TURNS  3

static struct gateway gateway;
static struct sockaddr_un address; /* of the gateway */
static int keeper = -1;
static json_t *status, *volumes; /* what the agent answers */
static char folder[] = "/tmp/hf-rest-XXXXXX";

/* ---- the agent ---- */

static void get_status(struct ctl_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	ctl_reply(call, json_pack("{s:O}", "status", status));
}

/* That the agent has; `event_text` makes each of them long. */
static int n_events = 1;
static const char *event_text = "";

static json_t *one_event(int number)
{
	return json_pack("{s:[{s:i, s:s, s:s}]}", "events", "number", number, "name", "x", "text",
			 event_text);
}

/* The last one ends the answer, as an agent does that stops; the next agent has one more. */
static bool events_end;

static void get_events(struct ctl_call *call, json_t *parameters, void *userdata)
{
	int since = (int)json_integer_value(json_object_get(parameters, "since"));

	(void)userdata;
	if (!ctl_call_wants_more(call)) {
		ctl_reply(call, one_event(n_events));
		return;
	}
	for (int i = since + 1; i < n_events + !events_end; i++)
		(void)ctl_reply_more(call, one_event(i));
	if (events_end)
		ctl_reply(call, one_event(n_events++));
	events_end = false;
}

static void accept_order(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *group = json_string_value(json_object_get(parameters, "group"));

	(void)userdata;
	if (group && strcmp(group, "none") == 0)
		ctl_reply_error(call, "io.holdfast.Agent.NoSuchGroup",
				json_pack("{s:s}", "group", group));
	else
		ctl_reply(call, json_pack("{s:s}", "answer", "accepted"));
}

/* Explanations that the agent does not give yet. */
static struct ctl_call *waiting[32];
static size_t n_waiting;
static bool explain_later;

static void explain(struct ctl_call *call, json_t *parameters, void *userdata)
{
	if (explain_later && n_waiting < sizeof waiting / sizeof *waiting)
		waiting[n_waiting++] = call;
	else
		accept_order(call, parameters, userdata);
}

static void call_gone(struct ctl_call *call, void *userdata)
{
	(void)call;
	(void)userdata;
}

/* All that can be asked about volumes has one answer: everybody finds his members in it. */
static void about_volumes(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *volume = json_string_value(json_object_get(parameters, "volume"));

	(void)userdata;
	if (volume && strcmp(volume, "99") == 0)
		ctl_reply_error(call, "io.holdfast.Agent.NoSuchVolume",
				json_pack("{s:s}", "volume", volume));
	else
		ctl_reply(call, json_incref(volumes));
}

/* Which site is active; NULL: it cannot be asked. */
static json_t *roles;
static int n_asked;
static ha_time told_at;

/* After a switch this node still tells the old role a few times, then this one. */
static const char *next_role;
static int n_before_next;

static void site_status(struct ctl_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	n_asked++;
	if (roles)
		told_at = clock_boot();
	if (roles && next_role && n_before_next-- == 0) {
		(void)json_object_set_new(roles, "status", json_string(next_role));
		next_role = NULL;
	}
	if (roles)
		ctl_reply(call, json_incref(roles));
	else
		ctl_reply_error(call, "io.holdfast.Agent.Busy", NULL);
}

static void switch_to(const char *role)
{
	next_role = role;
	n_before_next = 2;
}

static void site_demote(struct ctl_call *call, json_t *parameters, void *userdata)
{
	switch_to("passive");
	accept_order(call, parameters, userdata);
}

/* A switch that fails says why. */
static void site_promote(struct ctl_call *call, json_t *parameters, void *userdata)
{
	bool failed = !json_is_true(json_object_get(parameters, "accept_data_loss"));

	(void)userdata;
	if (!failed)
		switch_to("active");
	assert(json_is_true(json_object_get(parameters, "wait")));
	ctl_reply(call, json_pack("{s:s, s:b, s:s}", "answer", "accepted", "failed", failed,
				  "progress", "site \"b\" is away"));
}

#define METHOD(name) "io.holdfast.Agent." name
#define ABOUT_VOLUMES(name)                                  \
	{                                                    \
		METHOD(name), CTL_ACCESS_NONE, about_volumes \
	}

static const struct ctl_method methods[] = {
	{METHOD("GetStatus"), CTL_ACCESS_NONE, get_status},
	{METHOD("GetEvents"), CTL_ACCESS_NONE, get_events},
	{METHOD("Explain"), CTL_ACCESS_NONE, explain},
	{METHOD("GroupMove"), CTL_ACCESS_NONE, accept_order},
	{METHOD("GroupStop"), CTL_ACCESS_NONE, accept_order},
	{METHOD("RatioSet"), CTL_ACCESS_NONE, accept_order},
	/* not VolumeRestore: it is of another version */
	ABOUT_VOLUMES("VolumeList"),
	ABOUT_VOLUMES("VolumeCreate"),
	ABOUT_VOLUMES("VolumeModify"),
	ABOUT_VOLUMES("VolumeDelete"),
	ABOUT_VOLUMES("VolumeSnapshot"),
	ABOUT_VOLUMES("VolumeSnapshots"),
	{METHOD("SiteStatus"), CTL_ACCESS_NONE, site_status},
	{METHOD("SitePromote"), CTL_ACCESS_NONE, site_promote},
	{METHOD("SiteDemote"), CTL_ACCESS_NONE, site_demote},
	ABOUT_VOLUMES("SiteList"),
	ABOUT_VOLUMES("SiteStart"),
	ABOUT_VOLUMES("SiteComplete"),
	ABOUT_VOLUMES("SiteRemove"),
	ABOUT_VOLUMES("PairStart"),
	ABOUT_VOLUMES("PairComplete"),
	ABOUT_VOLUMES("PairModify"),
	ABOUT_VOLUMES("PairRemove"),
	ABOUT_VOLUMES("PairSwitch"),
	ABOUT_VOLUMES("JobGet"),
	ABOUT_VOLUMES("JobList"),
	ABOUT_VOLUMES("AccountList"),
	ABOUT_VOLUMES("AccountAdd"),
	ABOUT_VOLUMES("AccountRemove"),
	{NULL, CTL_ACCESS_NONE, NULL},
};

/* ---- the beginning ---- */

static int listen_on(const char *path)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	assert(ctl_address(path, &address) >= 0);
	assert(fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0);
	assert(listen(fd, 8) == 0);
	return fd;
}

static void clear_away(void)
{
	static const char *const files[] = {"agent", "http", CERTIFICATE_FILE, CERTIFICATE_KEY};
	char path[64];

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		(void)snprintf(path, sizeof path, "%s/%s", folder, files[i]);
		(void)unlink(path);
	}
	(void)rmdir(folder);
}

static void start_gateway(void)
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
					    .state_directory = folder};
	const struct ctl_server_config server = {
		.path = agent, .methods = methods, .call_gone = call_gone};
	struct certificate certificate;
	struct ctl_server *ignored;
	int fds[2];

	log_set_level(LOG_LEVEL_ERR);
	assert(mkdtemp(folder) && atexit(clear_away) == 0);
	(void)snprintf(agent, sizeof agent, "%s/agent", folder);
	(void)snprintf(http, sizeof http, "%s/http", folder);
	status = json_load_file("tests/golden/rest/status.json", 0, NULL);
	volumes = json_load_file("tests/golden/rest/volumes.json", 0, NULL);
	assert(status && volumes && certificate_load(&config, &certificate) >= 0);
	assert(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) == 0);
	keeper = fds[0];
	assert(gateway_open(&gateway,
			    &(struct gateway_start){.config = &config,
						    .listen_fd = {listen_on(http), -1},
						    .keeper_fd = fds[1],
						    .certificate = certificate.certificate,
						    .key = certificate.key}) >= 0);
	assert(ctl_server_new(gateway.event, &server, &ignored) >= 0);
}

/* ---- its loop ---- */

static bool logins_wait;

/* Every password is right: a wrong one would have to wait for a second. */
static void answer_logins(void)
{
	struct login_question q;

	while (!logins_wait && recv(keeper, &q, sizeof q, MSG_DONTWAIT) == sizeof q) {
		const struct login_answer a = {q.id,
					       LOGIN_RIGHT | LOGIN_MAY_READ | LOGIN_MAY_OPERATE};

		assert(memchr(q.user, '\0', sizeof q.user) && *q.user);
		assert(memchr(q.password, '\0', sizeof q.password));
		assert(send(keeper, &a, sizeof a, MSG_NOSIGNAL) == sizeof a);
	}
}

/* The stat file of a thread stays open, because opening it costs far more than reading it. */
struct thread_stat {
	pid_t tid; /* 0: no file is open */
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
			return true; /* the thread has exited */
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

/* Whether all threads except this one are blocked. */
static bool others_sleep(void)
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
			(void)sched_yield(); /* it may be waiting for this processor */
			return false;
		}
	}
	return true;
}

/* True: something has happened. */
static bool run_once(void)
{
	int r;

	gateway_enter();
	r = gateway_turn(&gateway, 0);
	gateway_leave();
	assert(r >= 0);
	answer_logins();
	return r > 0;
}

/* Until nothing happens any more. */
static void run_calm(void)
{
	ha_time end = ha_time_add(clock_boot(), GENEROUS_US);

	for (int idle = 0; idle < IDLE_TURNS;) {
		assert(!ha_time_reached(end, clock_boot()));
		idle = run_once() || !others_sleep() ? 0 : idle + 1;
	}
}

static int connect_client(void)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert(fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof address) == 0);
	return fd;
}

/* The reply to a request after which the connection ends. */
static inline const char *exchange(const char *request)
{
	static char reply[65536];
	ha_time end = ha_time_add(clock_boot(), GENEROUS_US);
	int fd = connect_client();
	size_t n = 0;
	ssize_t got;

	assert(send(fd, request, strlen(request), MSG_NOSIGNAL) == (ssize_t)strlen(request));
	do {
		run_calm();
		got = recv(fd, reply + n, sizeof reply - 1 - n, MSG_DONTWAIT);
		n += got > 0 ? (size_t)got : 0;
	} while (got != 0 && !ha_time_reached(end, clock_boot()));
	reply[n] = '\0';
	(void)close(fd);
	return reply;
}

/* Who has gone leaves nothing behind once time has passed. */
static void expect_nothing_left(void)
{
	ha_time end = ha_time_add(clock_boot(), GENEROUS_US);
	unsigned int left;

	do {
		gateway_enter();
		door_tick(&gateway, ha_time_add(clock_boot(), 3600 * USEC_PER_SEC));
		gateway_leave();
		run_calm();
		gateway_enter();
		left = gateway.n_connections + gateway.n_orders;
		for (size_t i = 0; i < STREAMS_MAX; i++)
			left += gateway.streams[i].used;
		gateway_leave();
		assert(!ha_time_reached(end, clock_boot()));
		if (left) /* a stream's thread may be waiting for a timer */
			(void)usleep(2000);
	} while (left);
}

#endif
