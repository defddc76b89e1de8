/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the stream of connection lists between nodes. The first byte is the size of the pieces in
 * which the rest arrives. An accepted batch must be valid, and must survive a round trip.
 */
#include "agent/helpers/tcp/list.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_same_list(const struct tcp_list *a, const struct tcp_list *b)
{
	assert(a->n == b->n);
	for (size_t i = 0; i < a->n; i++) {
		assert(tcp_connection_is_valid(&a->item[i]));
		assert(memcmp(&a->item[i], &b->item[i], TCP_IDENTITY_BYTES) == 0);
	}
}

static void check_round_trip(const struct tcp_batch *batch)
{
	struct tcp_decoder again = {0};
	size_t size = 0;
	_cleanup_free_ uint8_t *bytes = tcp_batch_encode(batch, &size);
	const uint8_t *at = bytes;
	int r = tcp_decoder_feed(&again, &at, &size);

	assert(r == 1 && size == 0);
	check_same_list(&batch->add, &again.batch.add);
	check_same_list(&batch->remove, &again.batch.remove);
	check_same_list(&batch->stale, &again.batch.stale);
	tcp_batch_clear(&again.batch);
}

static void apply_batch(struct tcp_list *copy, const struct tcp_batch *batch)
{
	_tcp_list_ struct tcp_list missing = {0};

	tcp_list_subtract(copy, &batch->remove);
	tcp_list_merge(copy, &batch->add, NULL, NULL);
	tcp_list_difference(&missing, &batch->add, copy);
	assert(missing.n == 0 || copy->n == TCP_LIST_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_tcp_list_ struct tcp_list copy = {0};
	struct tcp_decoder decoder = {0};
	const uint8_t *at, *end;
	int r = 0;

	if (size == 0)
		return 0;
	for (at = data + 1, end = data + size; r >= 0 && at < end;) {
		size_t left = (size_t)(end - at), piece = data[0] + 1U;

		piece = piece < left ? piece : left;
		r = tcp_decoder_feed(&decoder, &at, &piece);
		if (r <= 0)
			continue;
		check_round_trip(&decoder.batch);
		apply_batch(&copy, &decoder.batch);
		tcp_batch_clear(&decoder.batch);
	}
	tcp_batch_clear(&decoder.batch);
	return 0;
}
