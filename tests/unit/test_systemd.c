/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The driver of units against a manager made here: a real D-Bus connection over a socket, with the
 * few methods of org.freedesktop.systemd1 that the driver calls. */
#include "resource/mounts.h"
#include "resource/systemd.h"
#include "resource/types.h"
#include "include/core.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>
#include <time.h>
#include <unistd.h>

#define PATIENCE_US 20000000ULL

/* An hour passes when a test says so. */
static uint64_t ahead_s;

int clock_gettime(clockid_t id, struct timespec *ts)
{
	int r = (int)syscall(SYS_clock_gettime, id, ts);

	if (id == CLOCK_BOOTTIME)
		ts->tv_sec += (time_t)ahead_s;
	return r;
}

/* What the manager does with the next job. */
enum play {
	PLAY_GOOD,
	PLAY_EARLY,   /* JobRemoved before the reply */
	PLAY_FAILS,   /* the job ends "failed", the unit too */
	PLAY_LIES,    /* the job ends "done", but the unit is not what was asked for */
	PLAY_UNKNOWN, /* NoSuchUnit */
	PLAY_REFUSES, /* access denied */
	PLAY_HANGS,   /* the job never ends */
	PLAY_DIES     /* the connection goes */
};

struct world {
	sd_event *event;
	char directory[64], path[96];
	int listen_fd;
	sd_event_source *listener;
	sd_bus *server;
	struct systemd *systemd;
	enum play play;
	unsigned int jobs, cancelled, subscribed;
	const char *state, *detail; /* ActiveState, SubState */
	bool limited;		    /* it has failed so often that it is not started again */
	unsigned int answers;
	uint32_t operation;
	uint8_t result;
	char text[EVENT_TEXT_SIZE];
	unsigned int lost;
	/* of a unit under lease */
	const char *trigger, *program, *loose; /* `loose`: why it is not held */
	bool keeps;			       /* another file takes the program away again */
	unsigned int looked, reloads;
};

static void lost(const char *unit, const char *text, void *userdata)
{
	struct world *w = userdata;

	assert_string_equal(unit, "nginx.service");
	w->lost++;
	(void)snprintf(w->text, sizeof w->text, "%s", text);
}

static void done(uint32_t operation, uint8_t result, const char *text, void *userdata)
{
	struct world *w = userdata;

	w->answers++;
	w->operation = operation;
	w->result = result;
	(void)snprintf(w->text, sizeof w->text, "%s", text ? text : "");
}

static bool holds(uint32_t process, char why[static EVENT_TEXT_SIZE], void *userdata)
{
	struct world *w = userdata;

	assert_int_equal(process, 4711);
	w->looked++;
	(void)snprintf(why, EVENT_TEXT_SIZE, "%s", w->loose ? w->loose : "");
	return !w->loose && w->program;
}

/* ---- the manager ---- */

static void job_removed(struct world *w, const char *unit, const char *result)
{
	sd_bus_message *m = NULL;
	char job[64];

	(void)snprintf(job, sizeof job, "/org/freedesktop/systemd1/job/%u", w->jobs);
	assert_true(sd_bus_message_new_signal(w->server, &m, "/org/freedesktop/systemd1",
					      "org.freedesktop.systemd1.Manager",
					      "JobRemoved") >= 0);
	assert_true(sd_bus_message_append(m, "uoss", w->jobs, job, unit, result) >= 0);
	/* as the bus would: the client cannot tell names apart, and trusts it */
	assert_true(sd_bus_message_set_sender(m, ":1.0") >= 0);
	assert_true(sd_bus_send(w->server, m, NULL) >= 0);
	sd_bus_message_unref(m);
}

static int play_job(struct world *w, sd_bus_message *m, bool stop)
{
	char job[64];
	const char *unit, *mode;
	bool good = w->play == PLAY_GOOD || w->play == PLAY_EARLY;

	assert_true(sd_bus_message_read(m, "ss", &unit, &mode) >= 0);
	assert_string_equal(unit, "nginx.service");
	if (w->play == PLAY_UNKNOWN)
		return sd_bus_reply_method_errorf(m, "org.freedesktop.systemd1.NoSuchUnit",
						  "Unit %s not loaded.", unit);
	if (w->play == PLAY_REFUSES)
		return sd_bus_reply_method_errorf(m, SD_BUS_ERROR_ACCESS_DENIED, "Access denied");
	if (w->play == PLAY_DIES) {
		sd_bus_close(w->server);
		return 0;
	}
	w->jobs++;
	good = good && !w->limited;
	if (good)
		w->state = stop ? "inactive" : "active";
	(void)snprintf(job, sizeof job, "/org/freedesktop/systemd1/job/%u", w->jobs);
	if (w->play == PLAY_EARLY)
		job_removed(w, unit, "done");
	assert_true(sd_bus_reply_method_return(m, "o", job) >= 0);
	if (w->play == PLAY_FAILS)
		w->state = stop ? "deactivating" : "failed";
	if (w->play == PLAY_GOOD || w->play == PLAY_LIES)
		job_removed(w, unit, "done");
	if (w->play == PLAY_FAILS)
		job_removed(w, unit, "failed");
	return 0;
}

#define PROGRAM "/sys/fs/bpf/run-holdfast"

/* What the unit's own folder says. */
static void read_files(struct world *w)
{
	char path[160], text[512] = "";
	FILE *in;

	(void)snprintf(path, sizeof path, "%s/nginx.service.d/50-holdfast.conf", w->directory);
	in = fopen(path, "r");
	if (in) {
		text[fread(text, 1, sizeof text - 1, in)] = '\0';
		(void)fclose(in);
	}
	w->reloads++;
	w->program = !w->keeps && strstr(text, "\n[Service]\nIPIngressFilterPath=" PROGRAM
					       "\nIPEgressFilterPath=" PROGRAM "\n")
			     ? PROGRAM
			     : NULL;
}

static int on_call(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
	struct world *w = userdata;

	(void)error;
	if (sd_bus_message_is_method_call(m, NULL, "Hello"))
		return sd_bus_reply_method_return(m, "s", ":1.1");
	if (sd_bus_message_is_method_call(m, NULL, "AddMatch") ||
	    sd_bus_message_is_method_call(m, NULL, "RemoveMatch"))
		return sd_bus_reply_method_return(m, NULL);
	if (sd_bus_message_is_method_call(m, NULL, "Subscribe")) {
		w->subscribed++;
		return sd_bus_reply_method_return(m, NULL);
	}
	if (sd_bus_message_is_method_call(m, NULL, "ResetFailedUnit"))
		w->limited = false;
	if (sd_bus_message_is_method_call(m, NULL, "StartUnit"))
		return play_job(w, m, false);
	if (sd_bus_message_is_method_call(m, NULL, "StopUnit"))
		return play_job(w, m, true);
	if (sd_bus_message_is_method_call(m, NULL, "Cancel")) {
		w->cancelled++;
		return sd_bus_reply_method_return(m, NULL);
	}
	if (sd_bus_message_is_method_call(m, NULL, "Reload")) {
		read_files(w);
		return sd_bus_reply_method_return(m, NULL);
	}
	if (sd_bus_message_is_method_call(m, NULL, "Get")) {
		const char *interface, *property;

		assert_string_equal(sd_bus_message_get_path(m),
				    "/org/freedesktop/systemd1/unit/nginx_2eservice");
		assert_true(sd_bus_message_read(m, "ss", &interface, &property) >= 0);
		if (strcmp(property, "MainPID") == 0)
			return sd_bus_reply_method_return(m, "v", "u", 4711);
		if (strcmp(property, "IPEgressFilterPath") == 0)
			return sd_bus_reply_method_return(m, "v", "as", !!w->program, w->program);
		if (strcmp(property, "TriggeredBy") == 0)
			return sd_bus_reply_method_return(m, "v", "as", 2, "web.timer", w->trigger);
		return sd_bus_reply_method_return(
			m, "v", "s", strcmp(property, "SubState") == 0 ? w->detail : w->state);
	}
	return 0;
}

static int on_connect(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct world *w = userdata;
	sd_id128_t id =
		SD_ID128_MAKE(00, 11, 22, 33, 44, 55, 66, 77, 88, 99, aa, bb, cc, dd, ee, ff);
	int peer = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	(void)source;
	(void)events;
	assert_true(peer >= 0);
	w->server = sd_bus_close_unref(w->server);
	assert_true(sd_bus_new(&w->server) >= 0);
	assert_true(sd_bus_set_fd(w->server, peer, peer) >= 0);
	assert_true(sd_bus_set_server(w->server, 1, id) >= 0);
	assert_true(sd_bus_set_trusted(w->server, 1) >= 0);
	assert_true(sd_bus_add_filter(w->server, NULL, on_call, w) >= 0);
	assert_true(sd_bus_start(w->server) >= 0);
	assert_true(sd_bus_attach_event(w->server, w->event, 0) >= 0);
	return 0;
}

static int set_up(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char where[128];

	assert_non_null(w);
	(void)snprintf(w->directory, sizeof w->directory, "/tmp/hf-systemd-XXXXXX");
	assert_non_null(mkdtemp(w->directory));
	(void)snprintf(w->path, sizeof w->path, "%s/bus", w->directory);
	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s", w->path);
	w->listen_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	assert_true(w->listen_fd >= 0);
	assert_int_equal(bind(w->listen_fd, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(w->listen_fd, 4), 0);
	(void)snprintf(where, sizeof where, "unix:path=%s", w->path);
	assert_int_equal(setenv("DBUS_SYSTEM_BUS_ADDRESS", where, 1), 0);
	assert_true(sd_event_new(&w->event) >= 0);
	assert_true(sd_event_add_io(w->event, &w->listener, w->listen_fd, 1 /* EPOLLIN */,
				    on_connect, w) >= 0);
	assert_int_equal(systemd_new(&(struct systemd_config){.folder = w->directory,
							      .event = w->event,
							      .done = done,
							      .lost = lost,
							      .holds = holds,
							      .userdata = w},
				     &w->systemd),
			 0);
	w->state = "inactive";
	w->trigger = "web.path";
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	w->systemd = systemd_free(w->systemd);
	sd_event_source_disable_unref(w->listener);
	if (w->server)
		sd_bus_detach_event(w->server);
	sd_bus_close_unref(w->server);
	sd_event_unref(w->event);
	(void)close(w->listen_fd);
	(void)unlink(w->path);
	(void)snprintf(w->text, sizeof w->text, "rm -rf %s", w->directory);
	assert_int_equal(system(w->text), 0);
	free(w);
	return 0;
}

/* Runs the loop until there are so many answers. */
static void wait_for(struct world *w, unsigned int answers)
{
	uint64_t now, until;

	assert_true(sd_event_now(w->event, CLOCK_BOOTTIME, &now) >= 0);
	until = now + PATIENCE_US;
	while (w->answers < answers) {
		assert_true(sd_event_run(w->event, 100000) >= 0);
		assert_true(sd_event_now(w->event, CLOCK_BOOTTIME, &now) >= 0);
		assert_true(now < until);
	}
	assert_int_equal(w->answers, answers);
}

static void run_until_job(struct world *w, unsigned int jobs)
{
	for (int i = 0; i < 1000 && w->jobs < jobs; i++)
		assert_true(sd_event_run(w->event, 100000) >= 0);
	for (int i = 0; i < 20; i++) /* the reply, too */
		assert_true(sd_event_run(w->event, 1000) >= 0);
	assert_int_equal(w->jobs, jobs);
}

struct story {
	enum play play;
	bool stop;
	uint8_t result;
	const char *text; /* part of it */
};

TEST(every_outcome, set_up, tear_down)
{
	static const struct story stories[] = {
		{PLAY_GOOD, false, RESOURCE_RESULT_OK, ""},
		{PLAY_GOOD, true, RESOURCE_RESULT_OK, ""},
		{PLAY_EARLY, false, RESOURCE_RESULT_OK, ""},
		{PLAY_EARLY, true, RESOURCE_RESULT_OK, ""},
		{PLAY_FAILS, false, RESOURCE_RESULT_FAILED,
		 "nginx.service has failed: journalctl -u nginx.service"},
		{PLAY_FAILS, true, RESOURCE_RESULT_FAILED, "nginx.service is deactivating"},
		{PLAY_LIES, false, RESOURCE_RESULT_FAILED, "is inactive, its job: done"},
		{PLAY_LIES, true, RESOURCE_RESULT_FAILED, "is active, its job: done"},
		{PLAY_UNKNOWN, false, RESOURCE_RESULT_FAILED, "not loaded"},
		{PLAY_UNKNOWN, true, RESOURCE_RESULT_OK, "not running"},
		{PLAY_REFUSES, false, RESOURCE_RESULT_FAILED, "Access denied"},
		{PLAY_REFUSES, true, RESOURCE_RESULT_FAILED, "Access denied"},
	};
	struct world *w = *state;

	for (size_t i = 0; i < sizeof stories / sizeof *stories; i++) {
		const struct story *s = &stories[i];

		w->play = s->play;
		w->state = s->stop ? "active" : "inactive";
		assert_int_equal(
			systemd_run(w->systemd, (uint32_t)(i + 7), "nginx.service", s->stop), 0);
		wait_for(w, (unsigned int)i + 1);
		assert_int_equal(w->operation, i + 7);
		assert_int_equal(w->result, s->result);
		if (!strstr(w->text, s->text))
			fail_msg("story %zu: \"%s\" does not contain \"%s\"", i, w->text, s->text);
	}
	assert_int_equal(w->subscribed, 1);
}

/* Its cause was mended, and somebody has it started; but right after it has failed systemd is the
 * one to know whether another try is of use. */
TEST(start_after_failures, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_GOOD;
	w->state = "failed";
	w->limited = true;
	systemd_watch(w->systemd, 5, "nginx.service");
	for (int i = 0; i < 1000 && !w->lost; i++)
		assert_true(sd_event_run(w->event, 100000) >= 0);
	assert_int_equal(systemd_run(w->systemd, 1, "nginx.service", false), 0);
	wait_for(w, 1);
	assert_int_equal(w->result, RESOURCE_RESULT_FAILED);
	ahead_s += 2;
	assert_int_equal(systemd_run(w->systemd, 2, "nginx.service", false), 0);
	wait_for(w, 2);
	assert_int_equal(w->result, RESOURCE_RESULT_OK);
}

/* Found running where it is to start, while it reads its configuration again. */
TEST(start_while_it_reloads, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_LIES;
	w->state = "reloading";
	assert_int_equal(systemd_run(w->systemd, 1, "nginx.service", false), 0);
	wait_for(w, 1);
	assert_int_equal(w->result, RESOURCE_RESULT_OK);
	assert_int_equal(systemd_run(w->systemd, 2, "nginx.service", true), 0);
	wait_for(w, 2);
	assert_int_equal(w->result, RESOURCE_RESULT_FAILED);
}

TEST(kill_cancels_the_job, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_HANGS;
	assert_int_equal(systemd_run(w->systemd, 9, "nginx.service", false), 0);
	run_until_job(w, 1);
	assert_int_equal(w->answers, 0);
	systemd_kill(w->systemd, 8); /* not one of ours */
	assert_int_equal(w->answers, 0);
	systemd_kill(w->systemd, 9);
	assert_int_equal(w->answers, 1);
	assert_int_equal(w->result, RESOURCE_RESULT_TIMEOUT);
	for (int i = 0; i < 1000 && !w->cancelled; i++)
		assert_true(sd_event_run(w->event, 100000) >= 0);
	assert_int_equal(w->cancelled, 1);
	/* the late end of the job belongs to nobody any more */
	job_removed(w, "nginx.service", "canceled");
	w->play = PLAY_GOOD;
	assert_int_equal(systemd_run(w->systemd, 10, "nginx.service", true), 0);
	wait_for(w, 2);
	assert_int_equal(w->operation, 10);
	assert_int_equal(w->result, RESOURCE_RESULT_OK);
}

/* A manager that goes away may have done it or not: never a success; and the next one is used. */
TEST(lost_connection, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_HANGS;
	w->state = "active";
	assert_int_equal(systemd_run(w->systemd, 1, "nginx.service", true), 0);
	run_until_job(w, 1);
	w->play = PLAY_DIES;
	assert_int_equal(systemd_run(w->systemd, 2, "nginx.service", true), 0);
	wait_for(w, 2);
	assert_int_equal(w->result, RESOURCE_RESULT_FAILED);
	w->play = PLAY_GOOD;
	assert_int_equal(systemd_run(w->systemd, 3, "nginx.service", true), 0);
	wait_for(w, 3);
	assert_int_equal(w->result, RESOURCE_RESULT_OK);
	assert_int_equal(w->subscribed, 2);
}

TEST(no_bus, set_up, tear_down)
{
	struct world *w = *state;

	assert_int_equal(setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path=/nonexistent/bus", 1), 0);
	assert_true(systemd_run(w->systemd, 1, "nginx.service", false) < 0);
	assert_int_equal(w->answers, 0);
}

static void changes(struct world *w, const char *state)
{
	sd_bus_message *m = NULL;

	w->state = state;
	assert_true(sd_bus_message_new_signal(
			    w->server, &m, "/org/freedesktop/systemd1/unit/nginx_2eservice",
			    "org.freedesktop.DBus.Properties", "PropertiesChanged") >= 0);
	assert_true(sd_bus_message_append(m, "sa{sv}as", "org.freedesktop.systemd1.Unit", 0, 0) >=
		    0);
	assert_true(sd_bus_message_set_sender(m, ":1.0") >= 0);
	assert_true(sd_bus_send(w->server, m, NULL) >= 0);
	sd_bus_message_unref(m);
}

static void run_for(struct world *w, uint64_t us)
{
	uint64_t now, until;

	assert_true(sd_event_now(w->event, CLOCK_BOOTTIME, &now) >= 0);
	for (until = now + us; now < until;
	     assert_true(sd_event_now(w->event, CLOCK_BOOTTIME, &now) >= 0))
		assert_true(sd_event_run(w->event, 20000) >= 0);
}

/* A unit that stops by itself is lost; one that is restarted, or stopped by order, is not. */
TEST(watched, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_GOOD;
	systemd_watch(w->systemd, 5, "nginx.service");
	assert_int_equal(systemd_run(w->systemd, 1, "nginx.service", false), 0);
	wait_for(w, 1);
	changes(w, "inactive"); /* systemctl restart */
	run_for(w, 100000);
	changes(w, "activating");
	run_for(w, 1000000);
	changes(w, "active");
	run_for(w, 1000000);
	assert_int_equal(w->lost, 0);
	changes(w, "failed");
	for (int i = 0; i < 1000 && !w->lost; i++)
		assert_true(sd_event_run(w->event, 100000) >= 0);
	assert_int_equal(w->lost, 1);
	assert_string_equal(w->text, "nginx.service is failed");
	systemd_unwatch(w->systemd, 5);
	changes(w, "inactive");
	run_for(w, 1000000);
	assert_int_equal(w->lost, 1);
}

static void run_turns(struct world *w)
{
	for (int i = 0; i < 20; i++)
		assert_true(sd_event_run(w->event, 5000) >= 0);
}

/* A unit that systemd restarts for ever, and that never runs for long, is lost; one that recovers
 * for as long is not. */
TEST(restarted_for_ever, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_GOOD;
	systemd_watch(w->systemd, 5, "nginx.service");
	assert_int_equal(systemd_run(w->systemd, 1, "nginx.service", false), 0);
	wait_for(w, 1);
	w->detail = "start";
	changes(w, "activating");
	run_turns(w);
	ahead_s = 3600;
	changes(w, "activating");
	run_turns(w);
	changes(w, "active");
	run_turns(w);
	w->detail = "auto-restart";
	for (int i = 0; i < 3; i++) { /* it has run for an hour before each */
		changes(w, "activating");
		run_turns(w);
		changes(w, "active");
		run_turns(w);
		ahead_s += 3600;
	}
	assert_int_equal(w->lost, 0);
	for (int i = 0; i < 4; i++) { /* it has run for a moment before each */
		changes(w, "activating");
		run_turns(w);
		assert_int_equal(w->lost, i == 3);
		ahead_s += 7;
		changes(w, "active");
		run_turns(w);
	}
	assert_string_equal(w->text, "nginx.service is restarted by systemd again and again");
	ahead_s += 3600;
	changes(w, "activating"); /* and then systemd waits for long, and says nothing */
	run_turns(w);
	assert_int_equal(w->lost, 1);
	ahead_s += 21;
	run_turns(w);
	assert_int_equal(w->lost, 2);
}

/* ---- under lease (rule K18) ---- */

static void run_held(struct world *w, bool stop, uint8_t result, const char *text)
{
	unsigned int answers = w->answers;

	assert_int_equal(systemd_run_held(w->systemd, 1, "nginx.service", stop, PROGRAM), 0);
	wait_for(w, answers + 1);
	assert_int_equal(w->result, result);
	if (!strstr(w->text, text))
		fail_msg("\"%s\" does not contain \"%s\"", w->text, text);
}

/* Systemd reads its files once, at best when the agent starts. */
TEST(held, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_GOOD;
	assert_int_equal(systemd_look_held(w->systemd, 7, "nginx.service", PROGRAM), 0);
	wait_for(w, 1);
	assert_int_equal(w->result, RESOURCE_RESULT_FAILED);
	assert_string_equal(w->text, "nginx.service is inactive");
	assert_int_equal(w->reloads, 1);
	for (int i = 0; i < 2; i++) {
		run_held(w, false, RESOURCE_RESULT_OK, "");
		assert_int_equal(w->looked, i + 1);
		run_held(w, true, RESOURCE_RESULT_OK, "");
	}
	assert_int_equal(w->reloads, 1);
	w->program = NULL;
	run_held(w, false, RESOURCE_RESULT_OK, "");
	assert_int_equal(w->reloads, 2);
}

TEST(cannot_be_held, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_GOOD;
	w->trigger = "nginx.socket";
	run_held(w, false, RESOURCE_RESULT_FAILED, "its sockets are those of nginx.socket");
	w->trigger = "web.path";
	w->keeps = true;
	run_held(w, false, RESOURCE_RESULT_FAILED, "a file of its unit has other IP filters");
	assert_int_equal(w->jobs, 0);
	w->keeps = false;
	w->loose = "it can write to /mnt (nfs4)";
	run_held(w, false, RESOURCE_RESULT_FAILED, "isolated: it can write to /mnt (nfs4)");
	assert_true(w->looked > 10); /* its process may still be on its way there */
}

/* Somebody mounts something while it runs. */
TEST(held_no_more, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_GOOD;
	run_held(w, false, RESOURCE_RESULT_OK, "");
	systemd_watch(w->systemd, 5, "nginx.service");
	systemd_watch_held(w->systemd, 5);
	for (unsigned int i = 0; i < 3; i++) {
		unsigned int looked = w->looked;

		assert_int_equal(w->lost, 0);
		w->loose = i == 2 ? "it can write to /mnt (nfs4)" : NULL;
		ahead_s += 30;
		for (int k = 0; k < 1000 && w->looked == looked; k++)
			assert_true(sd_event_run(w->event, 100000) >= 0);
	}
	run_turns(w);
	assert_int_equal(w->lost,
			 0); /* one that is just being restarted is not held for a moment */
	ahead_s += 3;
	for (int k = 0; k < 1000 && !w->lost; k++)
		assert_true(sd_event_run(w->event, 100000) >= 0);
	assert_int_equal(w->lost, 1);
	assert_string_equal(w->text, "not isolated: it can write to /mnt (nfs4)");
}

TEST(shared_mounts)
{
	static const struct {
		const char *line, *where; /* NULL: nobody else has it */
	} cases[] = {
		{"30 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw", NULL},
		{"31 30 0:41 / /mnt/backup rw,relatime shared:9 - nfs4 nas:/b rw,vers=4.2",
		 "/mnt/backup"},
		{"31 30 0:41 / /mnt/backup ro,relatime shared:9 - nfs4 nas:/b rw,vers=4.2", NULL},
		{"32 30 0:42 / /s rw - cifs //nas/s rw", "/s"},
		{"33 30 0:43 / /g rw,nosuid master:3 - fuse.glusterfs g:/v rw", "/g"},
		{"34 30 0:44 / /var/lib/lxcfs rw,nosuid - fuse.lxcfs lxcfs rw", NULL},
		{"35 30 0:45 / /proc/fs/nfsd rw - nfsd nfsd rw", NULL},
		{"36", NULL},
		{"36 30 - nfs", NULL},
		{"", NULL},
		{" - ", NULL},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const char *where = NULL, *type = NULL;
		char line[128];

		(void)snprintf(line, sizeof line, "%s\n", cases[i].line);
		assert_int_equal(mounts_line_is_shared(line, &where, &type), !!cases[i].where);
		if (cases[i].where)
			assert_string_equal(where, cases[i].where);
	}
}

/* ---- as a type of resources ---- */

static void post(const struct core_event *event, void *userdata)
{
	((struct world *)userdata)->lost += event->type == CORE_EVENT_RESOURCE_LOST;
}

static void turn(void *userdata)
{
	((struct world *)userdata)->answers++;
}

static void describe(uint16_t resource, struct exec_context *context, void *userdata)
{
	(void)resource;
	(void)context;
	(void)userdata;
}

/* What was watched for a resource that has gone says nothing of the one that has its place. */
TEST(another_configuration, set_up, tear_down)
{
	static const struct resource_type *const types[] = {&resource_systemd, &resource_exec,
							    NULL};
	struct world *w = *state;
	struct {
		char *unit;
		bool isolated;
	} own = {(char[]){"nginx.service"}, false};
	struct config *before = calloc(1, sizeof *before), *after = calloc(1, sizeof *after);
	struct resources *resources = NULL;
	const struct resource_host host = {.types = types,
					   .config = before,
					   .event = w->event,
					   .userdata = w,
					   .post = post,
					   .turn = turn,
					   .describe = describe};

	assert_true(before && after);
	before->n_groups = after->n_groups = before->n_resources = after->n_resources = 1;
	before->resources[0] =
		(struct resource_config){.name = "web", .type = &resource_systemd, .own = &own};
	after->resources[0] = (struct resource_config){.name = "db", .type = &resource_exec};
	assert_int_equal(resources_new(&host, w->directory, &resources), 0);
	w->state = "active";
	resources_look(resources, 0);
	wait_for(w, 1);
	resources_reload(resources, after);
	changes(w, "inactive");
	run_for(w, 1000000);
	assert_int_equal(w->lost, 0);
	(void)resources_free(resources);
	(void)snprintf(w->text, sizeof w->text, "%s/held", w->directory);
	assert_int_equal(rmdir(w->text), 0);
	free(before);
	free(after);
}

/* Freed with a job in progress: nothing is answered, nothing is leaked. */
TEST(free_in_progress, set_up, tear_down)
{
	struct world *w = *state;

	w->play = PLAY_HANGS;
	assert_int_equal(systemd_run(w->systemd, 1, "nginx.service", false), 0);
	run_until_job(w, 1);
	w->systemd = systemd_free(w->systemd);
	assert_int_equal(w->answers, 0);
}
