/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes event replication. The first byte selects the peer; the rest is its event message. */
#include "agent/daemon/peer/event_sync.h"

#include "include/hb.h"

#include <stdlib.h>

#define NODES 3

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t newest_number[NODES_MAX];

static uint64_t fake_journal_newest(void *userdata, uint8_t origin)
{
	(void)userdata;
	if (origin >= NODES)
		abort();
	return newest_number[origin];
}

static const struct event_record *fake_journal_next(void *userdata, uint8_t origin, uint64_t after)
{
	(void)userdata;
	(void)origin;
	(void)after;
	return NULL;
}

static void fake_journal_export(void *userdata, struct event_record *copy)
{
	(void)userdata;
	(void)copy;
}

/* Checks that an event record accepted from a peer is valid for the journal. */
static void check_appended_record(void *userdata, const struct event_record *record)
{
	uint8_t bytes[EVENT_RECORD_BYTES];
	struct codec w = codec_writer(bytes, sizeof bytes), r = codec_reader(bytes, sizeof bytes);
	struct event_record again;

	(void)userdata;
	if (record->event.origin >= NODES || record->origin_number == 0 ||
	    record->origin_number <= newest_number[record->event.origin] || record->local_us < 0)
		abort();
	newest_number[record->event.origin] = record->origin_number;
	codec_event_record(&w, codec_unconst(record));
	codec_event_record(&r, &again);
	if (r.failed)
		abort();
}

static void check_sent_message(void *userdata, uint8_t peer, const void *data, size_t n)
{
	(void)userdata;
	(void)data;
	if (peer >= NODES || n > HB_EVENT_MSG_MAX)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct event_sync_config config = {
		.self = 0,
		.n_nodes = NODES,
		.message_max = HB_EVENT_MSG_MAX,
		.storage = {.newest = fake_journal_newest,
			    .next = fake_journal_next,
			    .prepare_copy = fake_journal_export,
			    .append = check_appended_record},
		.cipher = &(const struct event_cipher){.n = HB_KEYS_MAX},
		.send = check_sent_message,
	};
	ha_time now = {USEC_PER_SEC};
	struct event_sync *re;

	if (size < 1 || event_sync_new(&config, now, &re) < 0)
		return 0;
	for (unsigned int i = 0; i < NODES; i++)
		newest_number[i] = 0;
	event_sync_set_peer_reachable(re, 1, true);
	if (event_sync_receive(re, data[0] % 4, data + 1, size - 1, now) >= 0)
		event_sync_run_timers(re, ha_time_add(now, 2 * USEC_PER_SEC));
	event_sync_free(re);
	return 0;
}
