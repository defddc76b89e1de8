/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Receive windows, which distinguish new datagrams from duplicates and replays, and link
 * statistics.
 */
#include "hb/udp/replay_window.h"

#include <string.h>

#define MISSES_OF_EIGHT	   5
#define REPLIES_TO_RECOVER 4

static bool is_part_received(const struct rx_position *s, uint16_t part)
{
	return s->parts[part / 64] >> part % 64 & 1;
}

enum rx_order rx_classify_datagram(const struct rx_position *s, const struct datagram_id *id)
{
	if (id->incarnation != s->incarnation)
		return id->incarnation > s->incarnation ? RX_NEWER : RX_OLDER;
	if (id->sequence != s->sequence)
		return id->sequence > s->sequence ? RX_NEWER : RX_OLDER;
	return is_part_received(s, id->part) ? RX_DUPLICATE : RX_NEW_PART;
}

void rx_record_datagram(struct rx_position *s, const struct datagram_id *id)
{
	if (id->incarnation != s->incarnation || id->sequence != s->sequence)
		*s = (struct rx_position){.incarnation = id->incarnation, .sequence = id->sequence};
	s->parts[id->part / 64] |= (uint64_t)1 << id->part % 64;
}

/*
 * Advances the window by `step` sequence numbers. Returns the number of heartbeats that drop out of
 * the window without having arrived.
 */
static uint64_t advance_link_window(struct link_window *w, uint64_t step)
{
	uint32_t all = (1U << LINK_WINDOW) - 1;
	uint64_t missing;

	if (step >= LINK_WINDOW) {
		missing = LINK_WINDOW - (unsigned int)__builtin_popcount(w->seen) +
			  (step - LINK_WINDOW);
		w->seen = 0;
	} else {
		uint32_t leaving = ~w->seen & all & ~(all >> step);

		missing = (unsigned int)__builtin_popcount(leaving);
		w->seen = w->seen << step & all;
	}
	w->seen |= 1;
	return missing;
}

enum link_order link_window_record_datagram(struct link_window *w, const struct datagram_id *id,
					    uint64_t *lost)
{
	enum rx_order order = rx_classify_datagram(&w->newest, id);
	uint64_t age;

	switch (order) {
	case RX_NEWER:
		if (id->incarnation != w->newest.incarnation)
			w->seen = (1U << LINK_WINDOW) - 1;
		else
			*lost += advance_link_window(w, id->sequence - w->newest.sequence);
		rx_record_datagram(&w->newest, id);
		return LINK_NEW;
	case RX_NEW_PART:
		rx_record_datagram(&w->newest, id);
		return LINK_NEW;
	case RX_DUPLICATE:
		return LINK_DUPLICATE;
	case RX_OLDER:
	default:
		break;
	}
	age = w->newest.sequence - id->sequence;
	if (id->incarnation != w->newest.incarnation || age >= LINK_WINDOW || w->seen >> age & 1)
		return LINK_REPLAY;
	w->seen |= 1U << age;
	return LINK_REORDERED;
}

enum rx_order event_window_record_message(struct event_msg_window *w, const struct datagram_id *id)
{
	uint64_t age;

	if (id->incarnation < w->incarnation)
		return RX_OLDER;
	if (id->incarnation > w->incarnation) {
		*w = (struct event_msg_window){id->incarnation, id->sequence, 1};
		return RX_NEWER;
	}
	if (id->sequence > w->newest) {
		age = id->sequence - w->newest;
		w->seen = age < 64 ? w->seen << age | 1 : 1;
		w->newest = id->sequence;
		return RX_NEWER;
	}
	age = w->newest - id->sequence;
	if (age >= 64)
		return RX_OLDER;
	if (w->seen >> age & 1)
		return RX_DUPLICATE;
	w->seen |= (uint64_t)1 << age;
	return RX_NEWER;
}

/*
 * Records that a probe is being sent, and updates whether the link counts as lossy. The link
 * recovers only after several consecutive replies, because even a link that loses 90% of its
 * packets delivers an occasional reply.
 */
void probe_loss_record_send(struct probe_loss *loss, ha_time stamp)
{
	if (loss->pending && ha_time_since(stamp, loss->stamp) < 2 * loss->rtt_us)
		return;
	loss->missed = (uint8_t)(loss->missed << 1 | loss->pending);
	loss->pending = true;
	loss->stamp = stamp;
	if (!(loss->missed & ((1U << REPLIES_TO_RECOVER) - 1)))
		loss->lossy = false;
	else if (__builtin_popcount(loss->missed) >= MISSES_OF_EIGHT)
		loss->lossy = true;
}

void probe_loss_record_reply(struct probe_loss *loss, ha_time stamp, ha_time now)
{
	loss->rtt_us = ha_time_since(now, stamp);
	if (stamp.us == loss->stamp.us)
		loss->pending = false;
}

void rtt_add_sample(struct rtt *rtt, const struct peer_entry *entry, ha_time arrival)
{
	uint64_t us = ha_time_since(arrival, entry->stamp);

	if (entry->age_us == UINT32_MAX || !ha_time_before(rtt->echoed, entry->stamp))
		return;
	rtt->echoed = entry->stamp;
	us = us > entry->age_us ? us - entry->age_us : 0;
	if (us == 0)
		us = 1; /* Use at least 1, because 0 means that there is no sample. */
	rtt->us[rtt->next] = us < UINT32_MAX ? (uint32_t)us : UINT32_MAX;
	rtt->next = (uint16_t)((rtt->next + 1) % RTT_SAMPLES);
	if (rtt->n < RTT_SAMPLES)
		rtt->n++;
}

static int compare_u32(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

void rtt_compute_percentiles(const struct rtt *rtt, struct hb_link_stats *ret)
{
	uint32_t sorted[RTT_SAMPLES];

	ret->rtt_us_p50 = ret->rtt_us_p99 = ret->rtt_us_max = 0;
	if (rtt->n == 0)
		return;
	memcpy(sorted, rtt->us, rtt->n * sizeof *sorted);
	qsort(sorted, rtt->n, sizeof *sorted, compare_u32);
	ret->rtt_us_p50 = sorted[(rtt->n - 1) * 50 / 100];
	ret->rtt_us_p99 = sorted[(rtt->n - 1) * 99 / 100];
	ret->rtt_us_max = sorted[rtt->n - 1];
}
