/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Exchanges encrypted copies of the configuration with a witness (docs/design/witness.md, WT14). */
#include "hb/udp/udp.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

static int prepare_put(struct hb_udp *udp, struct udp_witness *witness,
		       const struct config_version *version, const char *text)
{
	struct config_plaintext plain = {.version = *version, .text = text};
	_cleanup_free_ uint8_t *data = malloc(WITNESS_COPY_MAX);
	int n;

	if (!data)
		return -ENOMEM;
	if (getrandom(plain.nonce, sizeof plain.nonce, GRND_NONBLOCK) != sizeof plain.nonce)
		return -EAGAIN;
	n = witness_encrypt_config(&plain, udp->limits.cluster_id, &udp->keys, data);
	if (n < 0)
		return n;
	witness_prepare_copy(HB_MESSAGE_CONFIG_PUT, udp->self,
			     &(struct config_copy){*version, data, (size_t)n}, &witness->put);
	witness->put_version = *version;
	witness->has_put = true;
	return 0;
}

int hb_udp_send_config(struct hb_udp *udp, uint8_t node, const struct config_version *version,
		       const char *text)
{
	struct udp_witness *witness = udp->peer[node].witness;

	if (!witness)
		return -EINVAL;
	if (!witness->has_put || !config_version_equal(&witness->put_version, version)) {
		int r = prepare_put(udp, witness, version, text);

		if (r < 0)
			return r;
	}
	udp_send_transfer(udp, node, &witness->put);
	return 0;
}

void hb_udp_query_config(struct hb_udp *udp, uint8_t node, const struct hb_config_query *query)
{
	struct udp_witness *witness = udp->peer[node].witness;
	size_t size;

	if (!witness)
		return;
	/* A complete reply is about to be delivered, and another chunk would overwrite it. */
	if (witness->query != FETCH_COMPLETE)
		witness->query = FETCH_SENT;
	size = witness_encode_config_query(udp->self, query, &udp->limits, &witness->key, udp->out);
	udp_send_on_all_links(udp, size, node_bit(node));
}

void udp_receive_config_chunk(struct udp_witness *witness, const struct hb_chunk *chunk)
{
	if (witness->query == FETCH_SENT && witness_assemble_chunk(&witness->config_reply, chunk))
		witness->query = FETCH_COMPLETE;
}

/* Returns false if the reply is malformed. */
static bool open_config_reply(const struct hb_udp *udp, struct udp_witness *witness,
			      struct hb_config_reply *ret)
{
	struct config_copy copy;

	if (witness_decode_copy(witness->config_reply.data, witness->config_reply.size, &copy) < 0)
		return false;
	*ret = (struct hb_config_reply){.version = copy.version,
					.is_held = witness_copy_has_known_key(&copy, &udp->keys)};
	free(TAKE_PTR(witness->config_text));
	if (copy.n > WITNESS_COPY_KEY_ID_BYTES)
		witness->config_text = malloc(WITNESS_COPY_MAX);
	if (witness->config_text && witness_decrypt_config(&copy, udp->limits.cluster_id,
							   &udp->keys, witness->config_text) >= 0)
		ret->text = witness->config_text;
	return true;
}

bool udp_next_config_reply(struct hb_udp *udp, struct hb_udp_message *ret)
{
	unsigned int n;

	node_mask_for_each (n, udp->witnesses) {
		struct udp_witness *witness = udp->peer[n].witness;

		if (witness->query != FETCH_COMPLETE)
			continue;
		witness->query = FETCH_NONE;
		if (!open_config_reply(udp, witness, &ret->config)) {
			udp->dropped[HB_DROP_FORMAT]++;
			continue;
		}
		ret->decoded.type = HB_MESSAGE_CONFIG_REPLY;
		ret->decoded.from = (uint8_t)n;
		ret->link = 0;
		ret->repeated = false;
		return true;
	}
	return false;
}
