/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the heartbeat decoder. The first byte selects the limits; the rest is a datagram. It is
 * decoded raw, and again with a corrected length, key ID and HMAC, so that the fuzzer gets past
 * those checks. Accepted input must be in range and encode to the same bytes.
 */
#include "hb/internal.h"
#include "include/request.h"
#include "include/witness_wire.h"

#include <assert.h>
#include <gnutls/crypto.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const struct hb_limits LIMITS[] = {
	{7, 3, 2, 5, 4, 2, 0},
	{7, 32, 128, 512, 512, 64, 0},
	{7, 1, 0, 0, 0, 0, 0},
	{7, 8, 16, 40, 60, 3, 0},
};

static bool is_valid_node_id(uint8_t node, const struct hb_limits *limits)
{
	return node < limits->n_nodes || node == NODE_NONE;
}

static void check_header_ranges(const struct heartbeat_header *h, const struct hb_limits *limits)
{
	uint64_t all = ((uint64_t)1 << limits->n_nodes) - 1;

	assert(h->node < limits->n_nodes && h->n_peers > 0 && h->n_peers <= NODES_MAX);
	assert(h->incarnation > 0 && h->incarnation < EPOCH_MAX && h->sequence < EPOCH_MAX);
	assert(h->stamp.us < EPOCH_MAX && h->lease_us < EPOCH_MAX && h->promised < EPOCH_MAX);
	assert(h->lease_epoch < EPOCH_MAX && h->timeout_us < EPOCH_MAX);
	assert(h->ratio_left_us <= RATIO_TIME_MAX_US && h->cluster.version.epoch < EPOCH_MAX);
	assert(h->cluster.mode < CLUSTER_MODE_COUNT_ && h->cluster.ratio <= RATIO_MAX);
	assert(h->cluster.config_generation < EPOCH_MAX);
	assert(h->accepted.epoch < EPOCH_MAX && h->installed.epoch < EPOCH_MAX);
	assert(!((h->accepted.members | h->installed.members | h->proposed | h->quarantined |
		  h->released) &
		 ~all));
	assert(is_valid_node_id(h->accepted.coordinator, limits) &&
	       is_valid_node_id(h->installed.coordinator, limits));
	assert(h->snapshot.incarnation < EPOCH_MAX && h->snapshot.node < h->n_peers);
	assert(h->mode > NODE_MODE_UNKNOWN && h->mode < NODE_MODE_COUNT_);
	for (unsigned int i = 0; i < h->n_peers; i++)
		assert(h->peer[i].stamp.us < EPOCH_MAX && h->peer[i].incarnation < EPOCH_MAX);
	assert(h->request.kind < REQUEST_KIND_COUNT_ &&
	       is_valid_node_id(h->request.target, limits));
	assert(!request_kind_is_local(h->request.kind));
	assert(h->request.group == 0 || h->request.group < limits->n_groups);
	assert(h->request.object == 0 || h->request.object < limits->n_monitors ||
	       h->request.object < limits->n_resources || h->request.object < limits->n_volumes);
	assert(h->n_replies <= HB_REPLIES_PER_PART && h->n_replies <= limits->n_nodes);
	for (unsigned int i = 0; i < h->n_replies; i++)
		assert(h->replies[i].code < REPLY_CODE_COUNT_);
}

static void check_record_ranges(const struct heartbeat *v, const struct hb_limits *limits)
{
	uint64_t all = ((uint64_t)1 << limits->n_nodes) - 1;

	assert(v->first_group + v->n_groups <= limits->n_groups);
	assert(v->first_resource + v->n_resources <= limits->n_resources);
	assert(v->first_node + v->n_nodes <= limits->n_nodes);
	for (unsigned int i = 0; i < v->n_groups; i++) {
		const struct group_desired *record = &v->desired_groups[i];

		assert(record->version.epoch < EPOCH_MAX &&
		       record->target_state < TARGET_STATE_COUNT_);
		assert(is_valid_node_id(record->owner, limits) &&
		       is_valid_node_id(record->target, limits));
		assert(record->cause < CAUSE_COUNT_ &&
		       v->observed_groups[i].state < GROUP_STATE_COUNT_);
		assert(v->observed_groups[i].since.us < EPOCH_MAX);
		for (unsigned int k = limits->n_resources; k < RESOURCES_MAX; k++)
			assert(!(record->stopped[k / 8] & 1U << k % 8));
	}
	for (unsigned int i = 0; i < v->n_resources; i++)
		assert(v->observed_resources[i].state < RESOURCE_STATE_COUNT_);
	for (unsigned int i = 0; i < v->n_nodes; i++)
		assert(v->desired_nodes[i].version.epoch < EPOCH_MAX &&
		       v->desired_nodes[i].incarnation < EPOCH_MAX &&
		       v->desired_nodes[i].target_state < TARGET_STATE_COUNT_ &&
		       v->desired_nodes[i].power < POWER_ACTION_COUNT_);
	assert(v->first_monitor + v->n_monitors <= limits->n_monitors);
	for (unsigned int i = 0; i < v->n_monitors; i++) {
		const struct monitor_desired *record = &v->desired_monitors[i];

		assert(record->version.epoch < EPOCH_MAX);
		assert(!((record->suspended | record->failing) & ~all));
		assert(v->observed_monitors[i].status < MONITOR_STATUS_COUNT_);
	}
	assert(v->first_fence + v->n_fences <= limits->n_nodes);
	for (unsigned int i = 0; i < v->n_fences; i++) {
		const struct fence_target_record *record = &v->fences[i];

		assert(record->executor_epoch < EPOCH_MAX && record->off_incarnation < EPOCH_MAX);
		assert(is_valid_node_id(record->executor, limits) &&
		       (record->executor == NODE_NONE) == !record->executor_epoch);
		assert(record->state < FENCE_STATE_COUNT_ && record->check < FENCE_CHECK_COUNT_);
	}
	assert(v->first_volume + v->n_volumes <= limits->n_volumes);
	for (unsigned int i = 0; i < v->n_volumes; i++) {
		const struct volume_desired *record = &v->desired_volumes[i];

		assert(record->version.epoch < EPOCH_MAX &&
		       is_valid_node_id(record->last_owner, limits));
		assert(!((record->up_to_date | v->observed_volumes[i].in_sync) & ~all));
		assert(v->observed_volumes[i].replica_state < REPLICA_STATE_COUNT_);
	}
}

static uint16_t read_fragment_number(const uint8_t *body)
{
	struct codec r = codec_reader(body + WIRE_ORIGIN_BYTES - 2, 2);

	return codec_get_u16(&r);
}

/*
 * Re-encodes a decoded heartbeat and compares it with the original body. The decoder drops sections
 * of unknown type and sections of empty fence records, so the re-encoded body may be shorter. It
 * must not differ otherwise.
 */
static void check_round_trip(const struct heartbeat *v, const struct hb_limits *limits,
			     const uint8_t *body, size_t n)
{
	static struct heartbeat_records rows;
	static struct heartbeat back;
	static uint8_t once[HB_BODY_MAX], twice[HB_BODY_MAX];
	struct hb_cursor cursor = {.part = read_fragment_number(body),
				   .use_continuation = wire_is_continuation(body, n)};
	size_t n_once, n_twice;

	n_once = hb_wire_body_encode(v, limits, &cursor, once, sizeof once);
	/*
	 * The result can be longer than the input: a site request in the old wire format is
	 * re-encoded in the current format.
	 */
	assert(n_once > 0 && (n_once <= n || wire_needs_site_format(&v->header)));
	assert(cursor.part == 0);
	assert(cursor.section + cursor.record == 0);
	assert(n_once != n || memcmp(once, body, n) == 0);
	assert(hb_wire_body_decode(once, n_once, limits, &rows, &back));
	cursor.part = read_fragment_number(once);
	cursor.use_continuation = wire_is_continuation(once, n_once);
	n_twice = hb_wire_body_encode(&back, limits, &cursor, twice, sizeof twice);
	assert(n_twice == n_once && memcmp(once, twice, n_once) == 0);
}

static void decode_and_check(const uint8_t *data, size_t n, const struct hb_limits *limits,
			     const struct hb_keys *keys)
{
	static struct heartbeat_records rows;
	static struct hb_decoded d;
	enum hb_drop_reason r =
		hb_wire_decode(&(struct hb_datagram){data, n}, limits, keys, &rows, &d);

	assert(r < HB_DROP_REASON_COUNT_ && r != HB_DROP_REPLAY && r != HB_DROP_STALE);
	if (r != HB_OK)
		return;
	assert(d.from < limits->n_nodes && d.part < HB_PARTS_MAX);
	if (d.type == HB_MESSAGE_FETCH || d.type == HB_MESSAGE_CONFIG_QUERY)
		return;
	if (d.type == HB_MESSAGE_OFFER || d.type == HB_MESSAGE_SNAPSHOT ||
	    d.type == HB_MESSAGE_CONFIG_PUT || d.type == HB_MESSAGE_CONFIG_REPLY) {
		static struct witness_assembly assembly;

		assert(d.chunk.data + d.chunk.n == data + n - WIRE_MAC_BYTES);
		assert(d.chunk.index * (size_t)WITNESS_CHUNK_BYTES + d.chunk.n <= d.chunk.size);
		assert(d.chunk.size <= sizeof assembly.data);
		(void)witness_assemble_chunk(&assembly, &d.chunk);
		return;
	}
	if (d.type == HB_MESSAGE_EVENTS) {
		assert(d.event_msg.n <= HB_EVENT_MSG_MAX && d.event_msg.data >= data &&
		       d.event_msg.data + d.event_msg.n == data + n - WIRE_MAC_BYTES);
		return;
	}
	assert(d.type == HB_MESSAGE_HEARTBEAT);
	check_header_ranges(&d.heartbeat.header, limits);
	check_record_ranges(&d.heartbeat, limits);
	/*
	 * If the sender is configured with a different number of nodes, only a part of its
	 * heartbeat was decoded, so a round trip is impossible (J1).
	 */
	if (d.heartbeat.header.n_peers == limits->n_nodes)
		check_round_trip(&d.heartbeat, limits, data + WIRE_HEADER_BYTES,
				 n - WIRE_HEADER_BYTES - WIRE_MAC_BYTES);
}

static void fix_length_key_and_mac(uint8_t *data, size_t n, const struct hb_keys *keys)
{
	struct codec size = codec_writer(data + 6, 2), key = codec_writer(data + 16, 4);
	uint8_t digest[32];

	codec_put_u16(&size, (uint16_t)n);
	codec_put_u32(&key, keys->id[0]);
	assert(gnutls_hmac_fast(GNUTLS_MAC_SHA256, keys->key[0], HB_KEY_BYTES, data,
				n - WIRE_MAC_BYTES, digest) == 0);
	memcpy(data + n - WIRE_MAC_BYTES, digest, WIRE_MAC_BYTES);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	static const struct hb_keys keys = {.n = 1, .id = {0x01020304}, .key = {{1, 2, 3}}};
	const struct hb_limits *limits;
	uint8_t *copy;

	if (n < 1)
		return 0;
	limits = &LIMITS[data[0] % (sizeof LIMITS / sizeof *LIMITS)];
	decode_and_check(++data, --n, limits, &keys);
	if (n < WIRE_HEADER_BYTES + WIRE_MAC_BYTES || n > UINT16_MAX)
		return 0;
	copy = malloc(n);
	assert(copy);
	memcpy(copy, data, n);
	fix_length_key_and_mac(copy, n, &keys);
	decode_and_check(copy, n, limits, &keys);
	free(copy);
	return 0;
}
