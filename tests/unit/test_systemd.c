/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The driver of units against a manager made here: a real D-Bus connection over a socket, with the
 * few methods of org.freedesktop.systemd1 that the driver calls. */
#include "resource/mounts.h"
#include "resource/systemd.h"
#include "resource/types.h"
#include "include/core.h"
#include "tests/unit/support.h"

#include <sys/syscall.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>

#define UNIT	  "nginx.service"
#define UNIT_PATH "/org/freedesktop/systemd1/unit/nginx_2eservice"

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

	assert_string_equal(unit, UNIT);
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

/* As the bus would pass it on: the client cannot tell names apart, and trusts it. */
static void send_signal(struct world *w, sd_bus_message *m)
{
	assert_true(sd_bus_message_set_sender(m, ":1.0") >= 0);
	assert_true(sd_bus_send(w->server, m, NULL) >= 0);
	sd_bus_message_unref(m);
}

static const char *newest_job(const struct world *w)
{
	return text_of("/org/freedesktop/systemd1/job/%u", w->jobs);
}

static void job_removed(struct world *w, const char *result)
{
	sd_bus_message *m = NULL;

	assert_true(sd_bus_message_new_signal(w->server, &m, "/org/freedesktop/systemd1",
					      "org.freedesktop.systemd1.Manager",
					      "JobRemoved") >= 0);
	assert_true(sd_bus_message_append(m, "uoss", w->jobs, newest_job(w), UNIT, result) >= 0);
	send_signal(w, m);
}

static int play_job(struct world *w, sd_bus_message *m, bool stop)
{
	const char *unit, *mode;
	bool good = w->play == PLAY_GOOD || w->play == PLAY_EARLY;

	assert_true(sd_bus_message_read(m, "ss", &unit, &mode) >= 0);
	assert_string_equal(unit, UNIT);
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
	if (w->play == PLAY_EARLY)
		job_removed(w, "done");
	assert_true(sd_bus_reply_method_return(m, "o", newest_job(w)) >= 0);
	if (w->play == PLAY_FAILS)
		w->state = stop ? "deactivating" : "failed";
	if (w->play == PLAY_GOOD || w->play == PLAY_LIES)
		job_removed(w, "done");
	if (w->play == PLAY_FAILS)
		job_removed(w, "failed");
	return 0;
}

#define PROGRAM "/sys/fs/bpf/run-holdfast"

static void changes(struct world *w, const char *state)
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

/* What the unit's own folder says. */
static void read_files(struct world *w)
{
	bool named =
		strstr(scratch_read(UNIT ".d/50-holdfast.conf"),
		       "\n[Service]\nIPIngressFilterPath=" PROGRAM "\nIPEgressFilterPath=" PROGRAM
		       "\nRestrictAddressFamilies=~AF_PACKET AF_XDP ");

	w->reloads++;
	w->program = named && !w->keeps ? PROGRAM : NULL;
}

#define is_call(m, member) sd_bus_message_is_method_call(m, NULL, member)

static int on_call(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct world *w = userdata;

	if (is_call(m, "Hello"))
		return sd_bus_reply_method_return(m, "s", ":1.1");
	if (is_call(m, "AddMatch") || is_call(m, "RemoveMatch"))
		return sd_bus_reply_method_return(m, NULL);
	if (is_call(m, "Subscribe")) {
		w->subscribed++;
		return sd_bus_reply_method_return(m, NULL);
	}
	if (is_call(m, "ResetFailedUnit"))
		w->limited = false;
	if (is_call(m, "StartUnit"))
		return play_job(w, m, false);
	if (is_call(m, "StopUnit"))
		return play_job(w, m, true);
	if (is_call(m, "Cancel")) {
		w->cancelled++;
		return sd_bus_reply_method_return(m, NULL);
	}
	if (is_call(m, "Reload")) {
		read_files(w);
		return sd_bus_reply_method_return(m, NULL);
	}
	if (is_call(m, "Get")) {
		const char *interface, *property;

		assert_string_equal(sd_bus_message_get_path(m), UNIT_PATH);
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

static int on_connect(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct world *w = userdata;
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

static int set_up(void **state)
{
	static struct world world;
	struct world *w = *state = &world;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct systemd_config config = {
		.folder = scratch, .done = done, .lost = lost, .holds = holds, .userdata = w};

	*w = (struct world){.state = "inactive", .trigger = "web.path"};
	scratch_new(state);
	(void)strcpy(address.sun_path, in_scratch("bus"));
	w->listen_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	assert_int_equal(bind(w->listen_fd, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(w->listen_fd, 4), 0);
	setenv("DBUS_SYSTEM_BUS_ADDRESS", text_of("unix:path=%s", address.sun_path), 1);
	assert_true(sd_event_new(&w->event) >= 0);
	assert_true(sd_event_add_io(w->event, &w->listener, w->listen_fd, POLLIN, on_connect, w) >=
		    0);
	config.event = w->event;
	return systemd_new(&config, &w->systemd);
}

static int tear_down(void **state)
{
	struct world *w = *state;

	systemd_free(w->systemd);
	sd_event_source_disable_unref(w->listener);
	if (w->server)
		sd_bus_detach_event(w->server);
	sd_bus_close_unref(w->server);
	sd_event_unref(w->event);
	(void)close(w->listen_fd);
	return scratch_remove(state);
}

#define UNIT_TEST(what) TEST_WITH(what, struct world *w, set_up, tear_down)

static void turn(struct world *w, uint64_t within_ms)
{
	assert_true(sd_event_run(w->event, within_ms * USEC_PER_MSEC) >= 0);
}

/* Enough for what is on its way between the two. */
static void run_turns(struct world *w)
{
	for (int i = 0; i < 20; i++)
		turn(w, 5);
}

static void passes(struct world *w, const char *state)
{
	changes(w, state);
	run_turns(w);
}

static void stays(struct world *w, const char *state, uint64_t ms)
{
	changes(w, state);
	for (ha_time end = in_ms(ms); ha_time_before(clock_boot(), end);)
		turn(w, 20);
}

/* Runs the loop until there are so many answers. */
static void wait_for(struct world *w, unsigned int answers)
{
	UNTIL (w->answers >= answers)
		turn(w, 100);
	assert_int_equal(w->answers, answers);
}

static void run(struct world *w, bool stop, uint8_t result)
{
	unsigned int answers = w->answers;

	assert_int_equal(systemd_run(w->systemd, 100 + answers, UNIT, stop), 0);
	wait_for(w, answers + 1);
	assert_int_equal(w->operation, 100 + answers);
	assert_int_equal(w->result, result);
}

/* The manager has the first job, which never ends. */
static void hang(struct world *w, uint32_t operation, bool stop)
{
	w->play = PLAY_HANGS;
	assert_int_equal(systemd_run(w->systemd, operation, UNIT, stop), 0);
	UNTIL (w->jobs > 0)
		turn(w, 100);
	run_turns(w); /* the reply, too */
	assert_int_equal(w->jobs, 1);
}

UNIT_TEST(every_outcome)
{
	static const struct {
		enum play play;
		bool stop;
		uint8_t result;
		const char *text; /* part of it */
	} stories[] = {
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

	EACH (s, stories) {
		w->play = s->play;
		w->state = s->stop ? "active" : "inactive";
		run(w, s->stop, s->result);
		assert_has(w->text, s->text);
	}
	assert_int_equal(w->subscribed, 1);
}

/* Its cause was mended, and somebody has it started; but right after it has failed systemd is the
 * one to know whether another try is of use. */
UNIT_TEST(start_after_failures)
{
	w->state = "failed";
	w->limited = true;
	systemd_watch(w->systemd, 5, UNIT);
	UNTIL (w->lost)
		turn(w, 100);
	run(w, false, RESOURCE_RESULT_FAILED);
	ahead_s += 2;
	run(w, false, RESOURCE_RESULT_OK);
}

/* Found running where it is to start, while it reads its configuration again. */
UNIT_TEST(start_while_it_reloads)
{
	w->play = PLAY_LIES;
	w->state = "reloading";
	run(w, false, RESOURCE_RESULT_OK);
	run(w, true, RESOURCE_RESULT_FAILED);
}

UNIT_TEST(kill_cancels_the_job)
{
	hang(w, 9, false);
	assert_int_equal(w->answers, 0);
	systemd_kill(w->systemd, 8); /* not one of ours */
	assert_int_equal(w->answers, 0);
	systemd_kill(w->systemd, 9);
	assert_int_equal(w->answers, 1);
	assert_int_equal(w->result, RESOURCE_RESULT_TIMEOUT);
	UNTIL (w->cancelled)
		turn(w, 100);
	assert_int_equal(w->cancelled, 1);
	/* the late end of the job belongs to nobody any more */
	job_removed(w, "canceled");
	w->play = PLAY_GOOD;
	run(w, true, RESOURCE_RESULT_OK);
}

/* A manager that goes away may have done it or not: never a success; and the next one is used. */
UNIT_TEST(lost_connection)
{
	w->state = "active";
	hang(w, 1, true);
	w->play = PLAY_DIES;
	assert_int_equal(systemd_run(w->systemd, 2, UNIT, true), 0);
	wait_for(w, 2);
	assert_int_equal(w->result, RESOURCE_RESULT_FAILED);
	w->play = PLAY_GOOD;
	run(w, true, RESOURCE_RESULT_OK);
	assert_int_equal(w->subscribed, 2);
}

UNIT_TEST(no_bus)
{
	assert_int_equal(setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path=/nonexistent/bus", 1), 0);
	assert_true(systemd_run(w->systemd, 1, UNIT, false) < 0);
	assert_int_equal(w->answers, 0);
}

/* A unit that stops by itself is lost; one that is restarted, or stopped by order, is not. */
UNIT_TEST(watched)
{
	systemd_watch(w->systemd, 5, UNIT);
	run(w, false, RESOURCE_RESULT_OK);
	stays(w, "inactive", 100); /* systemctl restart */
	stays(w, "activating", 1000);
	stays(w, "active", 1000);
	assert_int_equal(w->lost, 0);
	changes(w, "failed");
	UNTIL (w->lost)
		turn(w, 100);
	assert_int_equal(w->lost, 1);
	assert_string_equal(w->text, "nginx.service is failed");
	systemd_unwatch(w->systemd, 5);
	stays(w, "inactive", 1000);
	assert_int_equal(w->lost, 1);
}

/* A unit that systemd restarts for ever, and that never runs for long, is lost; one that recovers
 * for as long is not. */
UNIT_TEST(restarted_for_ever)
{
	systemd_watch(w->systemd, 5, UNIT);
	run(w, false, RESOURCE_RESULT_OK);
	w->detail = "start";
	passes(w, "activating");
	ahead_s = 3600;
	passes(w, "activating");
	passes(w, "active");
	w->detail = "auto-restart";
	for (int i = 0; i < 3; i++) { /* it has run for an hour before each */
		passes(w, "activating");
		passes(w, "active");
		ahead_s += 3600;
	}
	assert_int_equal(w->lost, 0);
	for (int i = 0; i < 4; i++) { /* it has run for a moment before each */
		passes(w, "activating");
		assert_int_equal(w->lost, i == 3);
		ahead_s += 7;
		passes(w, "active");
	}
	assert_string_equal(w->text, "nginx.service is restarted by systemd again and again");
	ahead_s += 3600;
	passes(w, "activating"); /* and then systemd waits for long, and says nothing */
	assert_int_equal(w->lost, 1);
	ahead_s += 21;
	run_turns(w);
	assert_int_equal(w->lost, 2);
}

/* ---- under lease (rule K18) ---- */

static void run_held(struct world *w, bool stop, uint8_t result, const char *text)
{
	unsigned int answers = w->answers;

	assert_int_equal(systemd_run_held(w->systemd, 1, UNIT, stop, PROGRAM), 0);
	wait_for(w, answers + 1);
	assert_int_equal(w->result, result);
	assert_has(w->text, text);
}

/* Systemd reads its files once, at best when the agent starts. */
UNIT_TEST(held)
{
	assert_int_equal(systemd_look_held(w->systemd, 7, UNIT, PROGRAM), 0);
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
	/* The drop-in of an older version names the program, but restricts no address families. */
	scratch_write(UNIT ".d/50-holdfast.conf", "[Service]\n", 0644);
	run_held(w, false, RESOURCE_RESULT_OK, "");
	assert_int_equal(w->reloads, 3);
}

UNIT_TEST(cannot_be_held)
{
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
UNIT_TEST(held_no_more)
{
	run_held(w, false, RESOURCE_RESULT_OK, "");
	systemd_watch(w->systemd, 5, UNIT);
	systemd_watch_held(w->systemd, 5);
	for (unsigned int i = 0; i < 3; i++) {
		unsigned int looked = w->looked;

		assert_int_equal(w->lost, 0);
		w->loose = i == 2 ? "it can write to /mnt (nfs4)" : NULL;
		ahead_s += 30;
		UNTIL (w->looked > looked)
			turn(w, 100);
	}
	run_turns(w);
	/* one that is just being restarted is not held for a moment */
	assert_int_equal(w->lost, 0);
	ahead_s += 3;
	UNTIL (w->lost)
		turn(w, 100);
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

	EACH (c, cases) {
		const char *where = NULL, *type = NULL;

		assert_int_equal(mounts_line_is_shared(text_of("%s\n", c->line), &where, &type),
				 !!c->where);
		if (c->where)
			assert_string_equal(where, c->where);
	}
}

/* ---- as a type of resources ---- */

static void post(const struct core_event *event, void *userdata)
{
	((struct world *)userdata)->lost += event->type == CORE_EVENT_RESOURCE_LOST;
}

static void count_turn(void *userdata)
{
	((struct world *)userdata)->answers++;
}

static void describe(uint16_t, struct exec_context *, void *)
{
}

/* What was watched for a resource that has gone says nothing of the one that has its place. */
UNIT_TEST(another_configuration)
{
	static const struct resource_type *const types[] = {&resource_systemd, &resource_exec,
							    NULL};
	struct {
		char *unit;
		bool isolated;
	} own = {(char[]){UNIT}, false};
	static struct config before, after;
	struct resources *resources = NULL;
	const struct resource_host host = {.types = types,
					   .config = &before,
					   .event = w->event,
					   .userdata = w,
					   .post = post,
					   .turn = count_turn,
					   .describe = describe};

	before.n_groups = after.n_groups = before.n_resources = after.n_resources = 1;
	before.resources[0] =
		(struct resource_config){.name = "web", .type = &resource_systemd, .own = &own};
	after.resources[0] = (struct resource_config){.name = "db", .type = &resource_exec};
	assert_int_equal(resources_new(&host, scratch, &resources), 0);
	w->state = "active";
	resources_look(resources, 0);
	wait_for(w, 1);
	resources_reload(resources, &after);
	stays(w, "inactive", 1000);
	assert_int_equal(w->lost, 0);
	(void)resources_free(resources);
	assert_int_equal(rmdir(in_scratch("held")), 0);
}

/* Freed with a job in progress: nothing is answered, nothing is leaked. */
UNIT_TEST(free_in_progress)
{
	hang(w, 1, false);
	w->systemd = systemd_free(w->systemd);
	assert_int_equal(w->answers, 0);
}
