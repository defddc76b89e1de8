/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the user-space decoder of BPF probe replies. The first byte selects the expected sender
 * and receiver. The rest is a datagram, which is decoded both raw and with a corrected key ID and
 * MAC. An accepted reply must be in range and addressed to this node.
 */
#include "tests/unit/hb_probe.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const struct hb_probe_keys KEYS = {
	.n = 2, .id = {0x01020304, 0x05060708}, .key = {{1, 2}, {3, 4}}};

static void decode_and_check_reply(const uint8_t *data, size_t n,
				   const struct hb_probe_route *route)
{
	uint8_t back[HB_PROBE_BYTES];
	struct bpf_probe_reply answer;
	enum hb_drop_reason r =
		hb_probe_decode_reply(&(struct hb_datagram){data, n}, route, &KEYS, &answer);

	assert(r < HB_DROP_REASON_COUNT_ && r != HB_DROP_REPLAY && r != HB_DROP_STALE);
	assert(hb_is_probe_datagram(data, n) || r == HB_DROP_MAGIC);
	if (r != HB_OK)
		return;
	assert(n == HB_PROBE_BYTES && data[PROBE_AT_LINK] == route->link);
	assert(answer.from == route->to && data[PROBE_AT_TO] == route->from);
	assert(answer.incarnation > 0 && answer.incarnation < EPOCH_MAX);
	assert(answer.from_incarnation > 0 && answer.from_incarnation < EPOCH_MAX);
	assert(answer.stamp.us < EPOCH_MAX && answer.lease_epoch < EPOCH_MAX);
	assert(answer.lease_us < EPOCH_MAX && answer.progress < EPOCH_MAX);
	assert(answer.age_us < EPOCH_MAX && (answer.grant || answer.lease_us == 0));
	/* Encoding the decoded reply must reproduce the input. */
	memcpy(back, data, sizeof back);
	back[PROBE_AT_FROM] = route->from;
	back[PROBE_AT_TO] = route->to;
	probe_make_answer(back, &answer, &KEYS);
	assert(memcmp(back, data, sizeof back) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct hb_probe_route route = {.cluster_id = 7};
	uint8_t *copy;

	if (n < 1)
		return 0;
	route.from = data[0] & 3;
	route.to = data[0] >> 2 & 7;
	route.link = data[0] >> 5;
	decode_and_check_reply(++data, --n, &route);
	if (n < HB_PROBE_BYTES)
		return 0;
	copy = malloc(HB_PROBE_BYTES); /* exact size, so that a sanitizer detects any overrun */
	assert(copy);
	memcpy(copy, data, HB_PROBE_BYTES);
	if (copy[PROBE_AT_KEY] != 5)
		memcpy(copy + PROBE_AT_KEY, "\1\2\3\4", 4);
	probe_put(copy, PROBE_AT_CLUSTER, route.cluster_id);
	probe_sign(copy, &KEYS);
	decode_and_check_reply(copy, HB_PROBE_BYTES, &route);
	free(copy);
	return 0;
}
