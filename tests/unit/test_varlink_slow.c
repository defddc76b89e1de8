/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests clients of the control socket that read slowly, disconnect, or flood it. */
#include "tests/unit/as_root.h"
#include "tests/unit/varlink_fixture.h"

#include <sys/resource.h>

/* A large reply is sent in parts as the client reads it. */
TEST(large_reply_is_sent_in_parts, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();
	json_t *reply;

	f->big = big_object(VARLINK_QUEUE_MAX - 1000);
	for (int i = 0; i < 2; i++)
		raw_send_text(f, &raw, "{\"method\":\"io.test.Big\"}");
	for (int i = 0; i < 2; i++) {
		reply = raw_next_reply(f, &raw);
		assert_true(json_equal(json_object_get(reply, "parameters"), f->big));
		json_decref(reply);
	}
	raw_close(&raw);
}

/*
 * The server processes no further requests from a client until that client has read the pending
 * reply. At most one reply is therefore queued.
 */
TEST(unread_replies_stop_requests, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	f->big = big_object(1 << 20);
	raw_send_text(f, &raw, "{\"method\":\"io.test.Big\"}");
	raw_send_text(f, &raw, "{\"method\":\"io.test.Shout\"}");
	for (int i = 0; i < 20; i++)
		run_once(f);
	assert_int_equal(f->shouts, 0);
	json_decref(raw_next_reply(f, &raw));
	expect_reply(f, &raw, "{\"parameters\":{}}");
	assert_int_equal(f->shouts, 1);
	raw_close(&raw);
}

TEST(stalled_reader_is_dropped, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw slow, other;
	ha_time start;

	varlink_set_slow_client_timeout(
		f->server,
		/* The timeout is long enough that a pause on a busy machine does not matter. */
		USEC_PER_SEC);
	f->big = big_object(1 << 20);
	slow = raw_connect();
	raw_send_text(f, &slow, "{\"method\":\"io.test.Big\"}");
	start = clock_boottime();
	other = raw_connect();
	run_until_clients(f, 2);
	/* Other clients are not affected. */
	while (varlink_server_client_count(f->server) != 1) {
		raw_send_text(f, &other, "{\"method\":\"io.test.Echo\"}");
		expect_reply(f, &other, "{\"parameters\":{}}");
		assert_true(ha_time_since(clock_boottime(), start) < TEST_TIMEOUT_US);
	}
	assert_true(ha_time_since(clock_boottime(), start) >= USEC_PER_SEC * 3 / 4);
	while (!slow.ended)
		raw_read(&slow);
	assert_true(slow.n > 0 && slow.n < 1 << 20);
	raw_close(&slow);

	/*
	 * A client that reads slowly but steadily stays connected, because every byte sent restarts
	 * the timeout.
	 */
	varlink_set_slow_client_timeout(f->server, USEC_PER_SEC);
	slow = raw_connect();
	raw_send_text(f, &slow, "{\"method\":\"io.test.Big\"}");
	start = clock_boottime();
	while (slow.n < 1 << 20) {
		char buf[32768];
		ssize_t n = recv(slow.fd, buf, sizeof(buf), 0);
		ha_time until = ha_time_add(clock_boottime(), 65000);

		assert_true(n > 0 || (n < 0 && errno == EAGAIN));
		slow.n += n > 0 ? (size_t)n : 0;
		while (ha_time_before(clock_boottime(), until))
			run_once(f);
	}
	assert_true(ha_time_since(clock_boottime(), start) > 2 * USEC_PER_SEC);
	slow.n = 0;
	raw_close(&slow);
	raw_close(&other);
}

TEST(reader_dropped_when_queue_is_full, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw slow = raw_connect();
	unsigned int sent = 0;
	bool fits = true;

	f->big = big_object(100000);
	raw_send_text(f, &slow, "{\"method\":\"io.test.Keep\",\"more\":true}");
	while (!f->kept)
		run_once(f);
	for (; fits && sent < 1000; sent++) {
		fits = varlink_reply_more(f->kept, json_incref(f->big));
		if (sent % 10 == 0)
			run_once(f);
	}
	assert_false(fits);
	assert_true(sent >= VARLINK_QUEUE_MAX / 100100);
	/* The margin allows for the kernel's socket buffer. */
	assert_true(sent <= VARLINK_QUEUE_MAX / 100000 + 10);
	assert_int_equal(f->gone, 0); /* The callback must not run within varlink_reply_more(). */
	assert_false(varlink_reply_more(f->kept, NULL));
	run_until_clients(f, 0);
	assert_int_equal(f->gone, 1);
	raw_close(&slow);
}

/*
 * If the final reply does not fit into the send queue, the server disconnects the client. The call
 * is complete, so the call_gone callback does not run.
 */
TEST(oversized_reply_drops_client, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	f->big = big_object(VARLINK_QUEUE_MAX);
	raw_send_text(f, &raw, "{\"method\":\"io.test.Big\"}");
	expect_disconnect(f, &raw);
	assert_int_equal(f->gone, 0);
	raw_close(&raw);
}

TEST(disconnect_cancels_deferred_call, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw = raw_connect();

	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\"}");
	while (!f->kept)
		run_once(f);
	raw_close(&raw);
	run_until_clients(f, 0);
	assert_int_equal(f->gone, 1);
	assert_null(f->kept);

	/* The disconnect is also noticed when further requests have filled the input buffer. */
	raw = raw_connect();
	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\"}");
	while (!f->kept)
		run_once(f);
	for (int i = 0; i < 3000; i++)
		(void)!send(raw.fd, "{\"method\":\"io.test.Shout\"}\0", 27, MSG_NOSIGNAL);
	for (int i = 0; i < 20; i++)
		run_once(f);
	raw_close(&raw);
	run_until_clients(f, 0);
	assert_int_equal(f->gone, 2);

	/* The callback also runs when the server is freed first. */
	raw = raw_connect();
	raw_send_text(f, &raw, "{\"method\":\"io.test.Keep\"}");
	while (!f->kept)
		run_once(f);
	f->server = varlink_server_free(f->server);
	assert_int_equal(f->gone, 3);
	raw_close(&raw);
}

/* ---- floods ---- */

static int on_tick(sd_event_source *source, uint64_t usec, void *userdata)
{
	unsigned int *ticks = userdata;

	(void)usec;
	(*ticks)++;
	assert_true(sd_event_source_set_time_relative(source, 1000) >= 0);
	return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

/*
 * For half a second, repeatedly connects, writes garbage or many requests, and disconnects without
 * reading.
 */
static int child_flood(void)
{
	static const char request[] = "{\"method\":\"io.test.Big\"}";
	static const char garbage[sizeof(request)] = "[[[[[[[[[[[[[[[[[[[[";
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	ha_time end = ha_time_add(clock_boottime(), 500000);

	strcpy(address.sun_path, path);
	for (unsigned int i = 0; ha_time_before(clock_boottime(), end); i++) {
		int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

		if (fd < 0)
			return 1;
		if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0) {
			for (int k = 0; k < 50 && i % 3; k++)
				(void)!send(fd, i % 3 == 1 ? request : garbage, sizeof(request),
					    MSG_NOSIGNAL);
		}
		close(fd);
	}
	return 0;
}

/* During a flood the daemon's timers keep firing, and no connection is left behind. */
TEST(flood_does_not_starve_timers, server_setup, server_teardown)
{
	struct fixture *f = *state;
	sd_event_source *tick;
	unsigned int ticks = 0, cpu_ms;
	struct raw raw;

	f->big = big_object(100000);
	clock_t cpu_before = clock();

	assert_true(sd_event_add_time_relative(f->event, &tick, CLOCK_MONOTONIC, 1000, 1, on_tick,
					       &ticks) >= 0);
	assert_true(sd_event_source_set_enabled(tick, SD_EVENT_ONESHOT) >= 0);
	assert_int_equal(run_as(f, geteuid(), (gid_t[]){getegid()}, 1, child_flood), 0);
	/* Unlike the daemon, this process has no priority, so only its own CPU time counts. */
	cpu_ms = (unsigned int)((clock() - cpu_before) * 1000 / CLOCKS_PER_SEC);
	print_message("%u ticks of 1 ms in %u ms of work on the flood\n", ticks, cpu_ms);
	assert_true(ticks > cpu_ms / 50);
	sd_event_source_disable_unref(tick);
	run_until_clients(f, 0);
	while (sd_event_run(f->event, 0) > 0)
		; /* Drain the closed connections in the listen queue. */
	raw = raw_connect();
	raw_send_text(f, &raw, "{\"method\":\"io.test.Echo\"}");
	expect_reply(f, &raw, "{\"parameters\":{}}");
	raw_close(&raw);
}

/*
 * When the server runs out of file descriptors, new clients wait and the server does not busy-loop.
 * It accepts them once descriptors are available again.
 */
TEST(no_busy_loop_without_descriptors, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct rlimit limit, low;
	struct raw raw = raw_connect();
	unsigned int iterations = 0;
	ha_time end;

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
	low = limit;
	low.rlim_cur = 3;
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
	end = ha_time_add(clock_boottime(), 200000);
	while (ha_time_before(clock_boottime(), end)) {
		assert_true(sd_event_run(f->event, 20000) >= 0);
		iterations++;
	}
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_true(iterations < 50);
	raw_send_text(f, &raw, "{\"method\":\"io.test.Echo\"}");
	expect_reply(f, &raw, "{\"parameters\":{}}");
	raw_close(&raw);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}
