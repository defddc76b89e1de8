/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the systemd resource driver against a fake systemd. It uses a real D-Bus connection and
 * implements the few methods of org.freedesktop.systemd1 that the driver calls.
 */
#include "lib/resource/mounts.h"
#include "lib/resource/systemd.h"
#include "lib/resource/driver.h"
#include "include/core.h"
#include "tests/unit/support.h"

#include <sys/syscall.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>

#define UNIT	  "nginx.service"
#define UNIT_PATH "/org/freedesktop/systemd1/unit/nginx_2eservice"
#define PART	  "part.service" /* a unit with PartOf=nginx.service */

/* Tests advance the boot clock by raising this offset. */
static uint64_t clock_offset_s;

int clock_gettime(clockid_t id, struct timespec *ts)
{
	int r = (int)syscall(SYS_clock_gettime, id, ts);

	if (id == CLOCK_BOOTTIME)
		ts->tv_sec += (time_t)clock_offset_s;
	return r;
}

/* How the fake systemd handles the next job. */
enum job_behaviour {
	JOB_SUCCEEDS,
	JOB_ENDS_EARLY,	  /* the signal JobRemoved is sent before the method reply */
	JOB_FAILS,	  /* the job ends "failed", and so does the unit */
	JOB_WRONG_STATE,  /* the job ends "done", but the unit is in the wrong state */
	JOB_NO_SUCH_UNIT, /* the call fails with the error NoSuchUnit */
	JOB_DENIED,	  /* access denied */
	JOB_HANGS,	  /* the job never ends */
	JOB_DISCONNECTS	  /* the connection is closed */
};

struct fixture {
	sd_event *event;
	int listen_fd;
	sd_event_source *listener;
	sd_bus *server;
	struct systemd *systemd;
	enum job_behaviour behaviour;
	unsigned int jobs, cancelled, subscribed;
	const char *state, *detail; /* ActiveState, SubState */
	const char *type;	    /* Type=, or NULL */
	bool start_limit_hit;	    /* the unit has hit its start rate limit */
	unsigned int completions;
	uint32_t operation;
	uint8_t result;
	char text[EVENT_TEXT_SIZE];
	unsigned int lost;
	/* State of a unit that is isolated by the lease filter. */
	const char *trigger, *program;
	bool overrides_filter;	  /* another drop-in removes the filter program */
	const char *other_filter; /* the program that this drop-in sets instead, or NULL */
	bool hides_triggers;
	unsigned int reloads;
	/* Work that outlasts the unit. */
	const char *cgroup, *part_state; /* `part_state` is NULL if PART does not exist. */
	bool cgroup_reported;
};

static void on_unit_lost(const char *unit, const char *text, void *userdata)
{
	struct fixture *w = userdata;

	assert_string_equal(unit, UNIT);
	w->lost++;
	(void)snprintf(w->text, sizeof w->text, "%s", text);
}

static void on_operation_done(uint32_t operation, uint8_t result, const char *text, void *userdata)
{
	struct fixture *w = userdata;

	w->completions++;
	w->operation = operation;
	w->result = result;
	w->cgroup_reported = systemd_remaining_cgroup(w->systemd) != NULL;
	(void)snprintf(w->text, sizeof w->text, "%s", text ? text : "");
}

/* ---- the fake systemd ---- */

/* Sends a D-Bus signal. There is no bus daemon in this test, so the sender name is set here. */
static void send_signal(struct fixture *w, sd_bus_message *m)
{
	assert_true(sd_bus_message_set_sender(m, ":1.0") >= 0);
	assert_true(sd_bus_send(w->server, m, NULL) >= 0);
	sd_bus_message_unref(m);
}

static const char *newest_job(const struct fixture *w)
{
	return format_text("/org/freedesktop/systemd1/job/%u", w->jobs);
}

static void emit_job_removed(struct fixture *w, const char *result)
{
	sd_bus_message *m = NULL;

	assert_true(sd_bus_message_new_signal(w->server, &m, "/org/freedesktop/systemd1",
					      "org.freedesktop.systemd1.Manager",
					      "JobRemoved") >= 0);
	assert_true(sd_bus_message_append(m, "uoss", w->jobs, newest_job(w), UNIT, result) >= 0);
	send_signal(w, m);
}

static int emulate_job(struct fixture *w, sd_bus_message *m, bool stop)
{
	const char *unit, *mode;
	bool good = w->behaviour == JOB_SUCCEEDS || w->behaviour == JOB_ENDS_EARLY;

	assert_true(sd_bus_message_read(m, "ss", &unit, &mode) >= 0);
	assert_string_equal(unit, UNIT);
	if (w->behaviour == JOB_NO_SUCH_UNIT)
		return sd_bus_reply_method_errorf(m, "org.freedesktop.systemd1.NoSuchUnit",
						  "Unit %s not loaded.", unit);
	if (w->behaviour == JOB_DENIED)
		return sd_bus_reply_method_errorf(m, SD_BUS_ERROR_ACCESS_DENIED, "Access denied");
	if (w->behaviour == JOB_DISCONNECTS) {
		sd_bus_close(w->server);
		return 0;
	}
	w->jobs++;
	good = good && !w->start_limit_hit;
	if (good)
		w->state = stop ? "inactive" : "active";
	if (w->behaviour == JOB_ENDS_EARLY)
		emit_job_removed(w, "done");
	assert_true(sd_bus_reply_method_return(m, "o", newest_job(w)) >= 0);
	if (w->behaviour == JOB_FAILS)
		w->state = stop ? "deactivating" : "failed";
	if (w->behaviour == JOB_SUCCEEDS || w->behaviour == JOB_WRONG_STATE)
		emit_job_removed(w, "done");
	if (w->behaviour == JOB_FAILS)
		emit_job_removed(w, "failed");
	return 0;
}

#define PROGRAM "/sys/fs/bpf/run-holdfast"

static void set_unit_state(struct fixture *w, const char *state)
{
	sd_bus_message *m = NULL;

	w->state = state;
	assert_true(sd_bus_message_new_signal(w->server, &m, UNIT_PATH,
					      "org.freedesktop.DBus.Properties",
					      "PropertiesChanged") >= 0);
	assert_true(sd_bus_message_append(m, "sa{sv}as", "org.freedesktop.systemd1.Unit", 0, 0) >=
		    0);
	send_signal(w, m);
}

/* Reads the unit's drop-in directory, as `systemctl daemon-reload` would. */
static void reload_drop_in(struct fixture *w)
{
	bool named = strstr(scratch_read(UNIT ".d/50-holdfast.conf"),
			    "\n[Service]\nIPIngressFilterPath=" PROGRAM
			    "\nIPEgressFilterPath=" PROGRAM "\n");

	w->reloads++;
	w->program = named && !w->overrides_filter ? PROGRAM : w->other_filter;
}

#define is_call(m, member) sd_bus_message_is_method_call(m, NULL, member)

static int on_call(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct fixture *w = userdata;

	if (is_call(m, "Hello"))
		return sd_bus_reply_method_return(m, "s", ":1.1");
	if (is_call(m, "AddMatch") || is_call(m, "RemoveMatch"))
		return sd_bus_reply_method_return(m, NULL);
	if (is_call(m, "Subscribe")) {
		w->subscribed++;
		return sd_bus_reply_method_return(m, NULL);
	}
	if (is_call(m, "ResetFailedUnit"))
		w->start_limit_hit = false;
	if (is_call(m, "StartUnit"))
		return emulate_job(w, m, false);
	if (is_call(m, "StopUnit"))
		return emulate_job(w, m, true);
	if (is_call(m, "Cancel")) {
		w->cancelled++;
		return sd_bus_reply_method_return(m, NULL);
	}
	if (is_call(m, "Reload")) {
		reload_drop_in(w);
		return sd_bus_reply_method_return(m, NULL);
	}
	if (is_call(m, "Get")) {
		const char *interface, *property;

		if (w->part_state && strstr(sd_bus_message_get_path(m), "/part_"))
			return sd_bus_reply_method_return(m, "v", "s", w->part_state);
		assert_string_equal(sd_bus_message_get_path(m), UNIT_PATH);
		assert_true(sd_bus_message_read(m, "ss", &interface, &property) >= 0);
		if (w->behaviour == JOB_DENIED ||
		    (w->hides_triggers && strcmp(property, "TriggeredBy") == 0))
			return sd_bus_reply_method_errorf(m, SD_BUS_ERROR_ACCESS_DENIED, "Denied");
		if (w->cgroup && strcmp(property, "ControlGroup") == 0)
			return sd_bus_reply_method_return(m, "v", "s", w->cgroup);
		if (w->part_state && strcmp(property, "ConsistsOf") == 0)
			return sd_bus_reply_method_return(m, "v", "as", 1, PART);
		if (strcmp(property, "Type") == 0)
			return sd_bus_reply_method_return(m, "v", "s", w->type);
		if (strcmp(property, "IPEgressFilterPath") == 0)
			return sd_bus_reply_method_return(m, "v", "as", !!w->program, w->program);
		if (strcmp(property, "ConsistsOf") == 0 || strcmp(property, "Triggers") == 0)
			return sd_bus_reply_method_return(m, "v", "as", 0);
		if (strcmp(property, "TriggeredBy") == 0)
			return sd_bus_reply_method_return(m, "v", "as", 2, "web.timer", w->trigger);
		return sd_bus_reply_method_return(
			m, "v", "s", strcmp(property, "SubState") == 0 ? w->detail : w->state);
	}
	return 0;
}

static int on_connect(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct fixture *w = userdata;
	sd_id128_t id =
		SD_ID128_MAKE(00, 11, 22, 33, 44, 55, 66, 77, 88, 99, aa, bb, cc, dd, ee, ff);
	int peer = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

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

static int setup(void **state)
{
	static struct fixture world;
	struct fixture *w = *state = &world;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct systemd_config config = {.directory = scratch,
					.done = on_operation_done,
					.lost = on_unit_lost,
					.userdata = w};

	*w = (struct fixture){.state = "inactive", .trigger = "web.path"};
	scratch_new(state);
	(void)strcpy(address.sun_path, in_scratch("bus"));
	w->listen_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	assert_int_equal(bind(w->listen_fd, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(w->listen_fd, 4), 0);
	setenv("DBUS_SYSTEM_BUS_ADDRESS", format_text("unix:path=%s", address.sun_path), 1);
	assert_true(sd_event_new(&w->event) >= 0);
	assert_true(sd_event_add_io(w->event, &w->listener, w->listen_fd, POLLIN, on_connect, w) >=
		    0);
	config.event = w->event;
	return systemd_new(&config, &w->systemd);
}

static int teardown(void **state)
{
	struct fixture *w = *state;

	systemd_free(w->systemd);
	sd_event_source_disable_unref(w->listener);
	if (w->server)
		sd_bus_detach_event(w->server);
	sd_bus_close_unref(w->server);
	sd_event_unref(w->event);
	(void)close(w->listen_fd);
	return scratch_remove(state);
}

#define UNIT_TEST(what) TEST_WITH(what, struct fixture *w, setup, teardown)

static void run_loop_once(struct fixture *w, uint64_t within_ms)
{
	assert_true(sd_event_run(w->event, within_ms * USEC_PER_MSEC) >= 0);
}

/* Runs the loop long enough to deliver all pending D-Bus messages. */
static void flush_bus(struct fixture *w)
{
	for (int i = 0; i < 20; i++)
		run_loop_once(w, 5);
}

static void enter_state(struct fixture *w, const char *state)
{
	set_unit_state(w, state);
	flush_bus(w);
}

static void stay_in_state(struct fixture *w, const char *state, uint64_t ms)
{
	set_unit_state(w, state);
	for (ha_time end = in_ms(ms); ha_time_before(clock_boottime(), end);)
		run_loop_once(w, 20);
}

/* Runs the loop until `completions` operations have completed in total. */
static void wait_for_completions(struct fixture *w, unsigned int completions)
{
	UNTIL (w->completions >= completions)
		run_loop_once(w, 100);
	assert_int_equal(w->completions, completions);
}

static void run_operation(struct fixture *w, bool stop, uint8_t result)
{
	unsigned int completions = w->completions;

	assert_int_equal(systemd_start_stop_unit(w->systemd, 100 + completions, UNIT, stop), 0);
	wait_for_completions(w, completions + 1);
	assert_int_equal(w->operation, 100 + completions);
	assert_int_equal(w->result, result);
}

/* Starts the first job, which the fake systemd never finishes. */
static void start_hanging_job(struct fixture *w, uint32_t operation, bool stop)
{
	w->behaviour = JOB_HANGS;
	assert_int_equal(systemd_start_stop_unit(w->systemd, operation, UNIT, stop), 0);
	UNTIL (w->jobs > 0)
		run_loop_once(w, 100);
	flush_bus(w); /* also deliver the method reply */
	assert_int_equal(w->jobs, 1);
}

UNIT_TEST(every_outcome)
{
	static const struct {
		enum job_behaviour play;
		bool stop;
		uint8_t result;
		const char *text; /* a substring of the message */
	} cases[] = {
		{JOB_SUCCEEDS, false, RESOURCE_RESULT_OK, ""},
		{JOB_SUCCEEDS, true, RESOURCE_RESULT_OK, ""},
		{JOB_ENDS_EARLY, false, RESOURCE_RESULT_OK, ""},
		{JOB_ENDS_EARLY, true, RESOURCE_RESULT_OK, ""},
		{JOB_FAILS, false, RESOURCE_RESULT_FAILED,
		 "nginx.service has failed: journalctl -u nginx.service"},
		{JOB_FAILS, true, RESOURCE_RESULT_FAILED, "nginx.service is deactivating"},
		{JOB_WRONG_STATE, false, RESOURCE_RESULT_FAILED, "is inactive, job result: done"},
		{JOB_WRONG_STATE, true, RESOURCE_RESULT_FAILED, "is active, job result: done"},
		{JOB_NO_SUCH_UNIT, false, RESOURCE_RESULT_FAILED, "not loaded"},
		{JOB_NO_SUCH_UNIT, true, RESOURCE_RESULT_OK, "not running"},
		{JOB_DENIED, false, RESOURCE_RESULT_FAILED, "Access denied"},
		{JOB_DENIED, true, RESOURCE_RESULT_FAILED, "Access denied"},
	};

	EACH (s, cases) {
		w->behaviour = s->play;
		w->state = s->stop ? "active" : "inactive";
		run_operation(w, s->stop, s->result);
		assert_has(w->text, s->text);
	}
	assert_int_equal(w->subscribed, 1);
}

/*
 * Immediately after a failure, systemd's start rate limit applies. A start that is requested some
 * time later resets the limit, because the cause of the failure may have been fixed.
 */
UNIT_TEST(start_after_failures)
{
	w->state = "failed";
	w->start_limit_hit = true;
	systemd_watch_unit(w->systemd, 5, UNIT);
	UNTIL (w->lost)
		run_loop_once(w, 100);
	run_operation(w, false, RESOURCE_RESULT_FAILED);
	clock_offset_s += 2;
	run_operation(w, false, RESOURCE_RESULT_OK);
}

/* A start succeeds if the unit is already running and is reloading its configuration. */
UNIT_TEST(start_while_it_reloads)
{
	w->behaviour = JOB_WRONG_STATE;
	w->state = "reloading";
	run_operation(w, false, RESOURCE_RESULT_OK);
	run_operation(w, true, RESOURCE_RESULT_FAILED);
}

/* RESOURCE_RESULT_FAILED means that the unit is stopped. */
static void expect_probe(struct fixture *w, uint8_t result)
{
	assert_int_equal(systemd_probe_unit(w->systemd, 1, UNIT), 0);
	wait_for_completions(w, w->completions + 1);
	assert_int_equal(w->result, result);
}

UNIT_TEST(probe_takes_no_unknown_state_for_stopped)
{
	static const char *const states[] = {"active", "activating", "deactivating", "maintenance"};

	expect_probe(w, RESOURCE_RESULT_FAILED);
	EACH (s, states) {
		w->state = *s;
		expect_probe(w, RESOURCE_RESULT_OK);
	}
	w->behaviour = JOB_DENIED;
	expect_probe(w, RESOURCE_RESULT_UNCONFIRMED);
}

UNIT_TEST(work_that_outlasts_the_unit_is_found)
{
	run_operation(w, true, RESOURCE_RESULT_OK);
	assert_false(w->cgroup_reported);
	w->cgroup = "/system.slice/" UNIT;
	run_operation(w, true, RESOURCE_RESULT_OK);
	assert_true(w->cgroup_reported);
	w->cgroup = NULL;
	w->part_state = "active";
	expect_probe(w, RESOURCE_RESULT_OK);
}

UNIT_TEST(kill_cancels_the_job)
{
	start_hanging_job(w, 9, false);
	assert_int_equal(w->completions, 0);
	systemd_cancel_operation(w->systemd, 8); /* an unknown operation */
	assert_int_equal(w->completions, 0);
	systemd_cancel_operation(w->systemd, 9);
	assert_int_equal(w->completions, 1);
	assert_int_equal(w->result, RESOURCE_RESULT_TIMEOUT);
	UNTIL (w->cancelled)
		run_loop_once(w, 100);
	assert_int_equal(w->cancelled, 1);
	/* The late end of the cancelled job is ignored. */
	emit_job_removed(w, "canceled");
	w->behaviour = JOB_SUCCEEDS;
	run_operation(w, true, RESOURCE_RESULT_OK);
}

/*
 * If the connection is lost, the job's outcome is unknown and never counts as a success. The next
 * operation reconnects.
 */
UNIT_TEST(lost_connection)
{
	w->state = "active";
	start_hanging_job(w, 1, true);
	w->behaviour = JOB_DISCONNECTS;
	assert_int_equal(systemd_start_stop_unit(w->systemd, 2, UNIT, true), 0);
	wait_for_completions(w, 2);
	assert_int_equal(w->result, RESOURCE_RESULT_FAILED);
	w->behaviour = JOB_SUCCEEDS;
	run_operation(w, true, RESOURCE_RESULT_OK);
	assert_int_equal(w->subscribed, 2);
}

UNIT_TEST(no_bus)
{
	assert_int_equal(setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path=/nonexistent/bus", 1), 0);
	assert_true(systemd_start_stop_unit(w->systemd, 1, UNIT, false) < 0);
	assert_int_equal(w->completions, 0);
}

/*
 * A unit is reported as lost if it stops by itself, but not if it is being restarted or if Holdfast
 * stops it.
 */
UNIT_TEST(unit_that_stops_itself_is_lost)
{
	systemd_watch_unit(w->systemd, 5, UNIT);
	run_operation(w, false, RESOURCE_RESULT_OK);
	stay_in_state(w, "inactive", 100); /* the states that `systemctl restart` goes through */
	stay_in_state(w, "activating", 1000);
	stay_in_state(w, "active", 1000);
	assert_int_equal(w->lost, 0);
	set_unit_state(w, "failed");
	UNTIL (w->lost)
		run_loop_once(w, 100);
	assert_int_equal(w->lost, 1);
	assert_string_equal(w->text, "nginx.service is failed");
	systemd_unwatch_unit(w->systemd, 5);
	stay_in_state(w, "inactive", 1000);
	assert_int_equal(w->lost, 1);
}

static void stay_active(struct fixture *w, const char *detail, uint64_t ms)
{
	w->detail = detail;
	enter_state(w, "active");
	stay_in_state(w, "active", ms);
}

/* G39b */
UNIT_TEST(server_that_remains_active_after_its_exit_is_lost)
{
	w->type = "simple";
	systemd_watch_unit(w->systemd, 5, UNIT);
	run_operation(w, false, RESOURCE_RESULT_OK);
	stay_active(w, "running", 2300);
	stay_active(w, "exited", 800);
	w->type = "forking";
	stay_active(w, "running", 0); /* a helper of the start command */
	stay_active(w, "exited", 800);
	assert_int_equal(w->lost, 0);

	stay_active(w, "running", 2300);
	systemd_watch_unit(w->systemd, 5, UNIT); /* as a probe does */
	w->detail = "exited";
	for (unsigned int starts = 0; starts < 2; starts++) {
		w->lost = 0;
		UNTIL (w->lost)
			run_loop_once(w, 100);
		assert_true(systemd_unit_ended_by_itself(w->systemd, 5));
		systemd_unwatch_unit(w->systemd, 5);
		systemd_watch_unit(w->systemd, 5, UNIT);
	}
	w->lost = 0;
	stay_active(w, "exited", 800);
	assert_int_equal(w->lost, 0);
}

/*
 * A unit is reported as lost if systemd keeps restarting it after short runs. Restarts that are far
 * apart are tolerated.
 */
UNIT_TEST(restart_loop_counts_as_lost)
{
	systemd_watch_unit(w->systemd, 5, UNIT);
	run_operation(w, false, RESOURCE_RESULT_OK);
	w->detail = "start";
	enter_state(w, "activating");
	clock_offset_s = 3600;
	enter_state(w, "activating");
	enter_state(w, "active");
	w->detail = "auto-restart";
	for (int i = 0; i < 3; i++) { /* an hour of uptime before each restart */
		enter_state(w, "activating");
		enter_state(w, "active");
		clock_offset_s += 3600;
	}
	assert_int_equal(w->lost, 0);
	for (int i = 0; i < 4; i++) { /* a few seconds of uptime before each restart */
		enter_state(w, "activating");
		assert_int_equal(w->lost, i == 3);
		clock_offset_s += 7;
		enter_state(w, "active");
	}
	assert_string_equal(w->text, "nginx.service is repeatedly restarted by systemd");
	clock_offset_s += 3600;
	enter_state(w, "activating"); /* systemd then stays in this state without a signal */
	assert_int_equal(w->lost, 1);
	clock_offset_s += 21;
	flush_bus(w);
	assert_int_equal(w->lost, 2);
}

/* ---- units isolated by the lease filter (K18) ---- */

static void run_isolated(struct fixture *w, bool stop, uint8_t result, const char *text)
{
	unsigned int completions = w->completions;
	int r = stop ? systemd_start_stop_unit(w->systemd, 1, UNIT, true)
		     : systemd_start_isolated_unit(w->systemd, 1, UNIT, PROGRAM, 0);

	assert_int_equal(r, 0);
	wait_for_completions(w, completions + 1);
	assert_int_equal(w->result, result);
	assert_has(w->text, text);
}

/* Installing the drop-in file causes only one systemd reload, preferably when holdfastd starts. */
UNIT_TEST(isolation_drop_in_is_loaded_once)
{
	assert_int_equal(systemd_probe_isolated_unit(w->systemd, 7, UNIT, PROGRAM, 0), 0);
	wait_for_completions(w, 1);
	assert_int_equal(w->result, RESOURCE_RESULT_FAILED);
	assert_string_equal(w->text, "nginx.service is inactive");
	assert_int_equal(w->reloads, 1);
	for (int i = 0; i < 2; i++) {
		run_isolated(w, false, RESOURCE_RESULT_OK, "");
		run_isolated(w, true, RESOURCE_RESULT_OK, "");
	}
	assert_int_equal(w->reloads, 1);
	w->program = NULL;
	run_isolated(w, false, RESOURCE_RESULT_OK, "");
	assert_int_equal(w->reloads, 2);
	/* A drop-in with other contents is rewritten. */
	scratch_write(UNIT ".d/50-holdfast.conf", "[Service]\n", 0644);
	run_isolated(w, false, RESOURCE_RESULT_OK, "");
	assert_int_equal(w->reloads, 3);
}

UNIT_TEST(probes_of_many_isolated_units_share_one_reload)
{
	for (uint32_t i = 1; i <= 30; i++)
		assert_int_equal(systemd_probe_isolated_unit(w->systemd, i, UNIT, PROGRAM, 0), 0);
	wait_for_completions(w, 30);
	assert_int_equal(w->reloads, 1);
}

UNIT_TEST(start_fails_without_isolation)
{
	w->trigger = "nginx.socket";
	run_isolated(w, false, RESOURCE_RESULT_FAILED, "it is socket-activated by nginx.socket");
	w->trigger = "web.path";
	w->overrides_filter = true;
	run_isolated(w, false, RESOURCE_RESULT_FAILED, "it already sets other IP filters");
	w->other_filter = "/sys/fs/bpf/firewall";
	run_isolated(w, false, RESOURCE_RESULT_FAILED, "it already sets other IP filters");
	assert_int_equal(w->jobs, 0);
}

static void start_with_best_effort(struct fixture *w)
{
	unsigned int completions = w->completions;

	assert_int_equal(
		systemd_start_isolated_unit(w->systemd, 1, UNIT, PROGRAM, SYSTEMD_BEST_EFFORT), 0);
	wait_for_completions(w, completions + 1);
	assert_int_equal(w->result, RESOURCE_RESULT_OK);
}

/* K26 */
UNIT_TEST(best_effort_isolation_fails_no_start)
{
	w->overrides_filter = true;
	start_with_best_effort(w);
	assert_has(scratch_read(UNIT ".d/50-holdfast.conf"), "IPEgressFilterPath=");
	/* A filter would hide that the sockets of this unit are not blocked. */
	w->trigger = "nginx.socket";
	start_with_best_effort(w);
	assert_int_equal(access(in_scratch(UNIT ".d/50-holdfast.conf"), F_OK), -1);
}

UNIT_TEST(isolation_fails_if_the_triggers_are_unknown)
{
	w->hides_triggers = true;
	run_isolated(w, false, RESOURCE_RESULT_FAILED, "cannot query the triggers");
}

UNIT_TEST(isolation_fails_if_the_drop_in_cannot_be_written)
{
	w->program = PROGRAM;
	scratch_write(UNIT ".d", "", 0644);
	assert_int_equal(
		systemd_start_isolated_unit(w->systemd, 1, UNIT, PROGRAM, SYSTEMD_PRIVATE_MOUNTS),
		-ENOTDIR);
}

UNIT_TEST(isolation_drop_in_sets_private_mounts)
{
	assert_int_equal(
		systemd_start_isolated_unit(w->systemd, 1, UNIT, PROGRAM, SYSTEMD_PRIVATE_MOUNTS),
		0);
	wait_for_completions(w, 1);
	assert_has(scratch_read(UNIT ".d/50-holdfast.conf"), "\nPrivateMounts=yes\n");
}

TEST(writable_network_mounts_are_detected)
{
	static const struct {
		/* the expected mount point, or NULL if the mount is not shared */
		const char *line, *where;
	} cases[] = {
		{"30 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw", NULL},
		{"31 30 0:41 / /mnt/backup rw,relatime shared:9 - nfs4 nas:/b rw,vers=4.2",
		 "/mnt/backup"},
		{"31 30 0:41 / /mnt/backup ro,relatime shared:9 - nfs4 nas:/b rw,vers=4.2", NULL},
		{"32 30 0:42 / /s rw - cifs //nas/s rw", "/s"},
		{"33 30 0:43 / /g rw,nosuid master:3 - fuse.glusterfs g:/v rw", "/g"},
		{"34 30 0:44 / /var/lib/lxcfs rw,nosuid - fuse.lxcfs lxcfs rw", NULL},
		{"35 30 0:46 / /dav rw,nosuid - fuse https://nas/dav rw", "/dav"},
		{"35 30 0:47 / /dev/emulated rw - fuse watchdog rw", NULL},
		{"35 30 0:45 / /proc/fs/nfsd rw - nfsd nfsd rw", NULL},
		{"36", NULL},
		{"36 30 - nfs", NULL},
		{"", NULL},
		{" - ", NULL},
	};

	EACH (c, cases) {
		struct mountinfo_entry mount;

		assert_int_equal(mountinfo_parse_line(format_text("%s\n", c->line), &mount) &&
					 mounts_is_writable_shared(&mount),
				 !!c->where);
		if (c->where)
			assert_string_equal(mount.target, c->where);
	}
}

/* ---- the resource type ---- */

static void on_core_event(const struct core_event *event, void *userdata)
{
	((struct fixture *)userdata)->lost += event->type == CORE_EVENT_RESOURCE_LOST;
}

static void count_iteration(void *userdata)
{
	((struct fixture *)userdata)->completions++;
}

static void describe_nothing(uint16_t, struct exec_context *, void *)
{
}

/*
 * A reload removes a resource and gives its index to another one. The watch on the removed unit
 * must not affect that other resource.
 */
UNIT_TEST(reload_drops_watch_of_removed_unit)
{
	static const struct resource_driver *const drivers[] = {&systemd_driver, &exec_driver,
								NULL};
	struct {
		char *unit;
	} priv = {(char[]){UNIT}};
	static struct config before, after;
	struct resources *resources = NULL;
	const struct resource_context host = {.drivers = drivers,
					      .config = &before,
					      .event = w->event,
					      .userdata = w,
					      .post = on_core_event,
					      .process_events = count_iteration,
					      .describe = describe_nothing};

	before.n_groups = after.n_groups = before.n_resources = after.n_resources = 1;
	before.resources[0] =
		(struct resource_config){.name = "web", .type = &resource_systemd, .priv = &priv};
	after.resources[0] = (struct resource_config){.name = "db", .type = &resource_exec};
	assert_int_equal(resources_new(&host, scratch, &resources), 0);
	w->state = "active";
	resources_probe(resources, 0);
	wait_for_completions(w, 1);
	resources_reload(resources, &after);
	stay_in_state(w, "inactive", 1000);
	assert_int_equal(w->lost, 0);
	(void)resources_free(resources);
	assert_int_equal(rmdir(in_scratch("held")), 0);
}

/* Freeing the driver with a job in progress calls no callback and leaks nothing. */
UNIT_TEST(free_with_job_in_progress)
{
	start_hanging_job(w, 1, false);
	w->systemd = systemd_free(w->systemd);
	assert_int_equal(w->completions, 0);
}
