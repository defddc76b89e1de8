/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the systemd monitor against a fake systemd that serves unit properties over real D-Bus. */
#include "tests/unit/monitor_fixture.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>

struct fake_systemd {
	struct monitor_fixture *world;
	int listener;
	sd_event_source *source;
	sd_bus *server; /* the most recent connection */
	unsigned int connections, calls;
	unsigned int absent_calls; /* so many calls fail as if systemd had left the bus */
	bool ignore_calls;	   /* never reply to property requests */
	bool ignore_connections;
	const char *error_text; /* if set, every call fails with this text */
	const char *active, *load, *sub;
	char bus_address[128];
};

static struct fake_systemd manager;

static int on_call(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
	const char *interface, *property;

	(void)userdata;
	(void)error;
	if (sd_bus_message_is_method_call(m, NULL, "Hello"))
		return sd_bus_reply_method_return(m, "s", ":1.1");
	if (!sd_bus_message_is_method_call(m, "org.freedesktop.DBus.Properties", "Get"))
		return 0;
	manager.calls++;
	if (manager.ignore_calls)
		return 1;
	if (manager.calls <= manager.absent_calls)
		return sd_bus_reply_method_errorf(m, SD_BUS_ERROR_NO_REPLY, "disconnected");
	if (manager.error_text)
		return sd_bus_reply_method_errorf(m, SD_BUS_ERROR_ACCESS_DENIED, "%s",
						  manager.error_text);
	assert_string_equal(sd_bus_message_get_destination(m), "org.freedesktop.systemd1");
	assert_string_equal(sd_bus_message_get_path(m),
			    "/org/freedesktop/systemd1/unit/pg_4014_2eservice");
	assert_true(sd_bus_message_read(m, "ss", &interface, &property) >= 0);
	assert_string_equal(interface, "org.freedesktop.systemd1.Unit");
	return sd_bus_reply_method_return(m, "v", "s",
					  strcmp(property, "ActiveState") == 0 ? manager.active
					  : strcmp(property, "LoadState") == 0 ? manager.load
									       : manager.sub);
}

static int on_connect(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	sd_id128_t id =
		SD_ID128_MAKE(00, 11, 22, 33, 44, 55, 66, 77, 88, 99, aa, bb, cc, dd, ee, ff);
	int peer = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	(void)source;
	(void)events;
	(void)userdata;
	assert_true(peer >= 0);
	manager.connections++;
	manager.server = sd_bus_close_unref(manager.server);
	if (manager.ignore_connections)
		return 0; /* the connection stays open but is never read */
	assert_true(sd_bus_new(&manager.server) >= 0);
	assert_true(sd_bus_set_fd(manager.server, peer, peer) >= 0);
	assert_true(sd_bus_set_server(manager.server, 1, id) >= 0);
	assert_true(sd_bus_set_trusted(manager.server, 1) >= 0);
	assert_true(sd_bus_add_filter(manager.server, NULL, on_call, NULL) >= 0);
	assert_true(sd_bus_start(manager.server) >= 0);
	assert_true(sd_bus_attach_event(manager.server, manager.world->event, 0) >= 0);
	return 0;
}

static void start_fake_systemd(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s/bus",
		       manager.world->directory);
	(void)unlink(address.sun_path);
	manager.listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	assert_true(manager.listener >= 0);
	assert_int_equal(bind(manager.listener, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(manager.listener, 4), 0);
	assert_true(sd_event_add_io(manager.world->event, &manager.source, manager.listener,
				    EPOLLIN, on_connect, NULL) >= 0);
}

static void stop_fake_systemd(void)
{
	manager.source = sd_event_source_disable_unref(manager.source);
	manager.server = sd_bus_close_unref(manager.server);
	if (manager.listener >= 0)
		assert_int_equal(close(manager.listener), 0);
	manager.listener = -1;
}

static int setup(void **state)
{
	int r = monitor_fixture_setup(state);
	struct monitor_config *m;

	manager = (struct fake_systemd){
		.world = *state, .active = "active", .load = "loaded", .sub = "running"};
	start_fake_systemd();
	(void)snprintf(manager.bus_address, sizeof manager.bus_address, "unix:path=%s/bus",
		       manager.world->directory);
	assert_int_equal(setenv("DBUS_SYSTEM_BUS_ADDRESS", manager.bus_address, 1), 0);
	m = add_monitor(manager.world, MONITOR_SYSTEMD);
	m->unit = (char *)(uintptr_t) "pg@14.service";
	return r;
}

static int teardown(void **state)
{
	stop_fake_systemd();
	return monitor_fixture_teardown(state);
}

TEST(unit_states_map_to_status, setup, teardown)
{
	struct monitor_fixture *w = *state;

	enable_all_monitors(w);
	expect_healthy(w, 0);
	manager.active = "failed";
	manager.sub = "failed";
	expect_error(w, 0, "pg@14.service is failed (failed, loaded)");
	manager.active = "reloading";
	(void)await_status(w, 0, MONITOR_NORMAL);
	manager.active = "inactive";
	manager.sub = "dead";
	manager.load = "not-found";
	expect_error(w, 0, "pg@14.service is inactive (dead, not-found)");
	manager.active = "active";
	(void)await_status(w, 0, MONITOR_NORMAL);
}

TEST(dbus_error_is_reported, setup, teardown)
{
	struct monitor_fixture *w = *state;

	manager.error_text = "not for you";
	enable_all_monitors(w);
	expect_error(w, 0, "pg@14.service: not for you");
}

TEST(check_waits_for_systemd_to_return, setup, teardown)
{
	manager.absent_calls = 2;
	enable_all_monitors(*state);
	assert_int_equal(await_result(*state, 0)->status, MONITOR_NORMAL);
}

TEST(absent_systemd_times_out, setup, teardown)
{
	struct monitor_fixture *w = *state;

	w->config->monitors[0].timeout_us = 200 * USEC_PER_MSEC;
	manager.absent_calls = UINT32_MAX;
	enable_all_monitors(w);
	expect_error(w, 0, "pg@14.service: no answer from systemd within 200ms");
}

TEST(hung_systemd_times_out, setup, teardown)
{
	struct monitor_fixture *w = *state;
	const struct seen_report *s;

	w->config->monitors[0].timeout_us = 200 * USEC_PER_MSEC;
	manager.ignore_calls = true;
	enable_all_monitors(w);
	s = await_result(w, 0);
	assert_int_equal(s->status, MONITOR_ERROR);
	assert_string_equal(s->text, "pg@14.service: no answer from systemd within 200ms");
	assert_true(fetch_monitor_stats(w, 0).timeouts >= 1);
	manager.ignore_calls = false;
	(void)await_status(w, 0, MONITOR_NORMAL);
}

/* If the bus accepts the connection but never replies, the monitor opens a new connection. */
TEST(reconnects_if_bus_never_greets, setup, teardown)
{
	struct monitor_fixture *w = *state;

	w->config->monitors[0].timeout_us = 200 * USEC_PER_MSEC;
	manager.ignore_connections = true;
	enable_all_monitors(w);
	assert_int_equal(await_result(w, 0)->status, MONITOR_ERROR);
	manager.ignore_connections = false;
	(void)await_status(w, 0, MONITOR_NORMAL);
	assert_true(manager.connections >= 2);
}

TEST(bus_is_restarted, setup, teardown)
{
	struct monitor_fixture *w = *state;
	const struct seen_report *s;

	enable_all_monitors(w);
	expect_healthy(w, 0);
	stop_fake_systemd();
	s = await_result(w, 0);
	assert_int_equal(s->status, MONITOR_ERROR);
	assert_true(strstr(s->text, "pg@14.service: ") == s->text);
	/* The error persists until the bus is back. */
	(void)await_result(w, 0);
	s = await_result(w, 0);
	assert_string_equal(s->text, "pg@14.service: no connection to systemd: connection refused");
	start_fake_systemd();
	(void)await_status(w, 0, MONITOR_NORMAL);
}

TEST(missing_bus_is_reported, setup, teardown)
{
	struct monitor_fixture *w = *state;
	char path[128];

	(void)snprintf(path, sizeof path, "%s/bus", w->directory);
	stop_fake_systemd();
	assert_int_equal(unlink(path), 0);
	enable_all_monitors(w);
	expect_error(w, 0, "pg@14.service: no connection to systemd: no such file or directory");
}
