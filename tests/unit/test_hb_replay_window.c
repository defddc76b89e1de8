/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the replay windows of heartbeats, links and event messages, and the link statistics for
 * loss and round-trip time.
 */

#include "hb/udp/replay_window.h"
#include "tests/unit/test.h"

struct step {
	uint64_t incarnation, sequence;
	uint8_t part;
	int result;
	uint64_t lost; /* Expected total of lost heartbeats so far. */
};

static const struct step HEARTBEAT_STEPS[] = {
	{1, 10, 0, RX_NEWER, 0},     {1, 10, 0, RX_DUPLICATE, 0},  {1, 10, 127, RX_NEW_PART, 0},
	{1, 10, 64, RX_NEW_PART, 0}, {1, 10, 64, RX_DUPLICATE, 0}, {1, 9, 1, RX_OLDER, 0},
	{1, 11, 3, RX_NEWER, 0},     {1, 10, 1, RX_OLDER, 0},	   {1, 11, 0, RX_NEW_PART, 0},
	{2, 0, 3, RX_NEWER, 0},	     {1, 99, 0, RX_OLDER, 0},	   {2, 0, 3, RX_DUPLICATE, 0},
	{2, 0, 0, RX_NEW_PART, 0},   {3, 0, 0, RX_NEWER, 0},
};

TEST(heartbeat_and_fragment_ordering)
{
	struct rx_position s = {};

	for (size_t i = 0; i < sizeof HEARTBEAT_STEPS / sizeof *HEARTBEAT_STEPS; i++) {
		const struct step *t = &HEARTBEAT_STEPS[i];
		struct datagram_id id = {t->incarnation, t->sequence, t->part};
		enum rx_order order = rx_classify_datagram(&s, &id);

		if ((int)order != t->result)
			fail_msg("step %zu: %d, not %d", i, (int)order, t->result);
		if (order == RX_NEWER || order == RX_NEW_PART)
			rx_record_datagram(&s, &id);
	}
}

static const struct step LINK_STEPS[] = {
	{5, 100, 0, LINK_NEW, 0}, /* Earlier numbers do not count as lost. */
	{5, 99, 0, LINK_REPLAY, 0},
	{5, 101, 0, LINK_NEW, 0},
	{5, 101, 1, LINK_NEW, 0},
	{5, 101, 1, LINK_DUPLICATE, 0},
	{5, 104, 0, LINK_NEW, 0}, /* 102 and 103 are missing. */
	{5, 103, 0, LINK_REORDERED, 0},
	{5, 103, 0, LINK_REPLAY, 0},
	{5, 100, 0, LINK_REPLAY, 0},
	{5, 117, 0, LINK_NEW, 0}, /* 105 to 116 are missing; 102 may still arrive. */
	{5, 118, 0, LINK_NEW, 1}, /* 102 has left the window. */
	{5, 102, 0, LINK_REPLAY, 1},
	{5, 105, 0, LINK_REORDERED, 1},
	{5, 133, 0, LINK_NEW, 12}, /* 106 to 116 are counted as lost. */
	{4, 9999, 0, LINK_REPLAY, 12},
	{6, 0, 0, LINK_NEW, 12}, /* A restart is not counted as loss. */
	{5, 2000, 0, LINK_REPLAY, 12},
	{6, 1, 0, LINK_NEW, 12},
};

TEST(link_window_classification)
{
	struct link_window w = {};
	uint64_t lost = 0;

	for (size_t i = 0; i < sizeof LINK_STEPS / sizeof *LINK_STEPS; i++) {
		const struct step *t = &LINK_STEPS[i];
		struct datagram_id id = {t->incarnation, t->sequence, t->part};
		enum link_order order = link_window_record_datagram(&w, &id, &lost);

		if ((int)order != t->result || lost != t->lost)
			fail_msg("step %zu: %d, lost %llu", i, (int)order,
				 (unsigned long long)lost);
	}
}

/*
 * Compares the window with a model that records every sequence number. A number is lost if it
 * leaves the window without having arrived.
 */
TEST(loss_count_matches_model)
{
	enum { NUMBERS = 20000 };
	static bool came[NUMBERS + LINK_WINDOW];
	struct link_window w = {};
	uint64_t lost = 0, seed = 1, newest = LINK_WINDOW;

	for (uint64_t n = 0; n <= newest; n++)
		came[n] = true;
	assert_int_equal(
		link_window_record_datagram(&w, &(struct datagram_id){1, newest, 0}, &lost),
		LINK_NEW);
	while (newest < NUMBERS - 100) {
		uint64_t missing = 0, n;
		enum link_order order;

		seed = seed * 6364136223846793005ULL + 1442695040888963407ULL;
		n = seed >> 62 ? newest + 1 + (seed >> 40) % (seed >> 61 == 7 ? 60 : 3)
			       : newest - (seed >> 40) % LINK_WINDOW;
		order = link_window_record_datagram(&w, &(struct datagram_id){1, n, 0}, &lost);
		if (n > newest)
			assert_int_equal(order, LINK_NEW);
		else if (n == newest)
			assert_int_equal(order, LINK_DUPLICATE);
		else
			assert_int_equal(order, came[n] ? LINK_REPLAY : LINK_REORDERED);
		came[n] = true;
		newest = n > newest ? n : newest;
		for (uint64_t i = 0; i + LINK_WINDOW <= newest; i++)
			missing += !came[i];
		assert_int_equal(lost, missing);
	}
	assert_true(lost > 1000);
}

TEST(event_message_window)
{
	static const struct step steps[] = {
		{2, 7, 0, RX_NEWER, 0},	    {2, 7, 0, RX_DUPLICATE, 0}, {2, 5, 0, RX_NEWER, 0},
		{2, 5, 0, RX_DUPLICATE, 0}, {2, 70, 0, RX_NEWER, 0},	{2, 7, 0, RX_DUPLICATE, 0},
		{2, 6, 0, RX_OLDER, 0},	    {2, 8, 0, RX_NEWER, 0},	{1, 80, 0, RX_OLDER, 0},
		{2, 1000, 0, RX_NEWER, 0},  {2, 70, 0, RX_OLDER, 0},	{2, 999, 0, RX_NEWER, 0},
		{3, 1, 0, RX_NEWER, 0},	    {2, 1001, 0, RX_OLDER, 0},
	};
	struct event_msg_window w = {};

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		struct datagram_id id = {steps[i].incarnation, steps[i].sequence, 0};
		enum rx_order order = event_window_record_message(&w, &id);

		if ((int)order != steps[i].result)
			fail_msg("step %zu: %d", i, (int)order);
	}
}

TEST(rtt_percentiles)
{
	struct rtt rtt = {};
	struct hb_link_stats stats = {.rtt_us_max = 99};
	struct peer_entry entry = {};

	rtt_compute_percentiles(&rtt, &stats);
	assert_int_equal(stats.rtt_us_max, 0);
	for (uint64_t i = 1; i <= 1000; i++) { /* Round trips of 1001 to 2000 us. */
		entry = (struct peer_entry){.stamp = {i * 10000}, .age_us = 3000};
		rtt_add_sample(&rtt, &entry, (ha_time){i * 10000 + 3000 + 1000 + i});
		/* The same timestamp again yields no second sample. */
		rtt_add_sample(&rtt, &entry, (ha_time){i * 10000 + 900000});
	}
	/* The peer has never received a heartbeat. */
	entry = (struct peer_entry){.stamp = {1 << 30}, .age_us = UINT32_MAX};
	rtt_add_sample(&rtt, &entry, (ha_time){(1 << 30) + 5});
	/* The percentiles cover the latest 128 samples: 1873 to 2000. */
	rtt_compute_percentiles(&rtt, &stats);
	assert_int_equal(stats.rtt_us_max, 2000);
	assert_int_equal(stats.rtt_us_p50, 1873 + 63);
	assert_int_equal(stats.rtt_us_p99, 1873 + 125);
}

/*
 * Sends one probe for each character of `outcomes`. A '+' means that the probe is answered. One
 * extra probe follows, because a probe counts as lost only when the next is sent. Returns whether
 * the link is then considered lossy.
 */
static bool is_lossy_after(const char *outcomes)
{
	struct probe_loss loss = {0};
	ha_time now = {USEC_PER_SEC};

	for (; *outcomes; outcomes++, now.us += USEC_PER_SEC) {
		probe_loss_record_send(&loss, now);
		if (*outcomes == '+')
			probe_loss_record_reply(&loss, now, ha_time_add(now, USEC_PER_MSEC));
	}
	probe_loss_record_send(&loss, now);
	return loss.lossy;
}

/*
 * Probes every 10 ms over a link with a round trip of 65 ms, which answers one of `period` probes.
 * Returns whether the link ever counts as lossy after its first reply.
 */
static bool becomes_lossy_on_slow_link(unsigned int period)
{
	const uint64_t gap_us = 10 * USEC_PER_MSEC, rtt_us = 65 * USEC_PER_MSEC;
	struct probe_loss loss = {.rtt_us = rtt_us};

	for (uint64_t i = 1; i <= 200 && !loss.lossy; i++) {
		if (i > 7 && (i - 7) % period == 0) {
			ha_time stamp = {(i - 7) * gap_us};

			probe_loss_record_reply(&loss, stamp, ha_time_add(stamp, rtt_us));
		}
		probe_loss_record_send(&loss, (ha_time){i * gap_us});
	}
	return loss.lossy;
}

TEST(probe_loss_with_several_probes_in_flight)
{
	assert_false(becomes_lossy_on_slow_link(1));
	assert_true(becomes_lossy_on_slow_link(5));
}

TEST(probe_loss_threshold)
{
	assert_false(is_lossy_after(""));
	assert_false(is_lossy_after("++++----"));
	assert_false(is_lossy_after("+-+-+-+-+-+-"));
	assert_true(is_lossy_after("+++--+---"));
	assert_true(is_lossy_after("--------+++-+++-+++"));
	assert_false(is_lossy_after("--------++++"));
	assert_false(is_lossy_after("--------++++-"));
}
