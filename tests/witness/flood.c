/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A data node that has its witness key, and tries to disturb the witness's other clusters. */
#include "tests/witness/pairs.h"

#include "lib/util/clock.h"

#define EXTRA_SOCKETS 8
#define BURST	      64

struct flood {
	struct pair_node *node;
	struct heartbeat_header header;
	struct witness_transfer offer;
	uint32_t number; /* of the newest offer */
	uint64_t round;
};

/* Each new incarnation makes the witness log an event and write its state file. */
static size_t make_heartbeat(struct flood *flood, uint8_t out[HB_DATAGRAM_MAX])
{
	const struct pair *pair = flood->node->pair;

	flood->header.sequence++;
	flood->header.stamp = clock_boottime();
	if (flood->header.sequence % 16 == 0)
		flood->header.incarnation++;
	flood->header.peer[WITNESS].incarnation = flood->node->witness_incarnation;
	return witness_encode_heartbeat(&flood->header, 0, &pair->limits, &pair->witness_key, out);
}

/* The largest snapshot, in turn with the same settings, the shortest interval, and nonsense. */
static void prepare_offer(struct flood *flood)
{
	static const uint8_t sealed[WITNESS_SEALED_MAX];
	const struct pair_node *node = flood->node;
	struct snapshot_offer offer = {.base = node->witness_snapshot,
				       .witness_incarnation = node->witness_incarnation,
				       .settings = node->pair->ticket.settings};

	flood->number++;
	offer.label.id = (struct snapshot_id){node->sent.incarnation, flood->number, node->self};
	offer.label.digest = flood->number;
	if (flood->number % 3 == 1)
		offer.settings.timing.interval_us = 10 * USEC_PER_MSEC;
	else if (flood->number % 3 == 2)
		offer.settings.timing.interval_us = 1;
	witness_prepare_offer(node->self, &offer, sealed, sizeof sealed, &flood->offer);
}

static size_t make_datagram(struct flood *flood, unsigned int i, uint8_t out[HB_DATAGRAM_MAX])
{
	const struct pair *pair = flood->node->pair;
	size_t n;

	switch (i % 8) {
	case 0:
	case 1:
		return make_heartbeat(flood, out);
	case 2:
		return witness_encode_fetch(flood->node->self, &pair->limits, &pair->witness_key,
					    out);
	case 3: /* a wrong HMAC */
		n = make_heartbeat(flood, out);
		out[n - 1] ^= 1;
		return n;
	case 4:
		memset(out, (int)i, HB_DATAGRAM_MAX);
		return HB_DATAGRAM_MAX;
	default:
		return witness_encode_next_chunk(&flood->offer, &pair->limits, &pair->witness_key,
						 out);
	}
}

static uint64_t send_burst(struct flood *flood, int fd)
{
	static uint8_t data[BURST][HB_DATAGRAM_MAX];
	struct mmsghdr messages[BURST] = {};
	struct iovec buffers[BURST];
	int n;

	for (unsigned int i = 0; i < BURST; i++) {
		buffers[i] = (struct iovec){data[i], make_datagram(flood, i, data[i])};
		messages[i].msg_hdr.msg_iov = &buffers[i];
		messages[i].msg_hdr.msg_iovlen = 1;
	}
	n = sendmmsg(fd, messages, BURST, 0);
	return n > 0 ? (uint64_t)n : 0;
}

void node_flood(struct pair_node *node, volatile uint64_t *sent)
{
	static struct flood flood;
	int extra_sockets[EXTRA_SOCKETS];

	flood.node = node;
	flood.header = node->sent;
	flood.number = node->witness_snapshot.number + 1000;
	for (unsigned int i = 0; i < EXTRA_SOCKETS; i++)
		extra_sockets[i] = pair_connect(node->pair);
	for (;; flood.round++) {
		/* An offer lasts long enough for all of its chunks to pass a full queue. */
		if (flood.round % 512 == 0)
			prepare_offer(&flood);
		/* Half of the flood goes to the node's own queue, and half to the shared one. */
		*sent += send_burst(&flood, node->fd[0]);
		*sent += send_burst(&flood, extra_sockets[flood.round % EXTRA_SOCKETS]);
	}
}
