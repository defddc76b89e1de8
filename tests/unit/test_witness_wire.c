/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The formats between data nodes and a witness, and the witness's state file. */
#include "tests/unit/test.h"

#include "hb/internal.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"
#include "tests/unit/hb_random.h"
#include "tests/unit/store_sample.h"
#include "witness/budget.h"
#include "witness/state_file.h"

#include <errno.h>

#define CLUSTER_ID 7
#define SAMPLE_ID  ((struct snapshot_id){.incarnation = 5, .number = 6, .node = 1})

static const struct hb_keys WITNESS_KEY = {.n = 1, .id = {0x01020304}, .key = {{1, 2, 3}}};

static struct witness_settings make_settings(void)
{
	return (struct witness_settings){
		.timing = {.interval_us = 50000, .timeout_us = 300000, .lease_us = 400000},
		.objects_hash = 9,
		.n_nodes = 3,
		.self = 2,
		.n_links = 2,
		.takeover = TAKEOVER_LEASE,
		.nodes = {{.name = "n1", .votes = 1, .hosts = true},
			  {.name = "n2", .votes = 1, .hosts = true},
			  {.name = "w", .votes = 1, .keyless = true}}};
}

static struct snapshot_offer make_offer(void)
{
	return (struct snapshot_offer){
		.base = {.incarnation = 3, .number = 4},
		.witness_incarnation = 8,
		.label = {.id = SAMPLE_ID,
			  .digest = 11,
			  .newest_epoch = 12,
			  .cluster = {.ratio = 2, .voters = 3, .site_term = 4},
			  .ratio_left_us = 13,
			  .removes = 2,
			  .groups = {1, 2},
			  .owned_since = {14, 15}},
		.settings = make_settings()};
}

static struct witness_ticket make_ticket(void)
{
	return (struct witness_ticket){
		.cluster_name = "web", .key = {1}, .settings = make_settings()};
}

/* Returns a snapshot of a pair with one group, in static memory. */
static struct witness_snapshot *make_small_snapshot(void)
{
	static struct witness_snapshot snapshot;

	snapshot = (struct witness_snapshot){.id = SAMPLE_ID,
					     .state = {.generation = 1,
						       .n_groups = 1,
						       .n_nodes = 3,
						       .n_resources = 2,
						       .group_names = {"web"},
						       .node_names = {"n1", "n2", "w"},
						       .resource_names = {"address", "server"}}};
	return &snapshot;
}

/* Returns the sealed snapshot in static memory. */
static struct sealed_snapshot seal(const struct witness_snapshot *snapshot,
				   const struct hb_keys *keys)
{
	static uint8_t bytes[WITNESS_SEALED_MAX];
	size_t n = witness_seal_snapshot(snapshot, CLUSTER_ID, keys, bytes);

	return (struct sealed_snapshot){.id = snapshot->id, .data = bytes, .n = n};
}

static int unseal(const struct sealed_snapshot *sealed, uint64_t cluster_id, struct hb_keys keys)
{
	static struct witness_snapshot snapshot;

	return witness_unseal_snapshot(sealed, cluster_id, &keys, &snapshot);
}

static enum hb_drop_reason decode(const uint8_t *data, size_t n, const struct hb_limits *limits,
				  struct hb_decoded *ret)
{
	static struct heartbeat_records records;

	return hb_wire_decode(&(struct hb_datagram){data, n}, limits, &WITNESS_KEY, &records, ret);
}

/* ---- heartbeats ---- */

TEST(heartbeat_has_no_records_and_no_commands)
{
	static struct heartbeat_records records;
	static struct hb_decoded decoded;
	struct rng rng = {1};

	for (uint8_t n_nodes = 2; n_nodes <= NODES_MAX; n_nodes++) {
		struct hb_limits limits = SMALL_LIMITS,
				 bare = {.cluster_id = 7, .n_nodes = n_nodes};
		uint8_t datagram[HB_DATAGRAM_MAX], link = n_nodes % LINKS_MAX;
		struct heartbeat sent;
		size_t n;

		limits.n_nodes = n_nodes;
		rng_heartbeat(&rng, &limits, true, &records, &sent);
		sent.header.snapshot = n_nodes % 4 == 1 ? (struct snapshot_id){} : SAMPLE_ID;
		n = witness_encode_heartbeat(&sent.header, link, &limits, &WITNESS_KEY, datagram);
		assert_int_equal(decode(datagram, n, &bare, &decoded), HB_OK);
		assert_int_equal(decoded.link, link);
		assert_int_equal(decoded.heartbeat.n_nodes + decoded.heartbeat.n_fences, 0);
		assert_int_equal(decoded.heartbeat.header.n_replies, 0);
		sent.header.request = (struct request){};
		sent.header.macs = (struct mac_list){};
		sent.header.hardware = HARDWARE_ABSENT;
		assert_same_header(&sent.header, &decoded.heartbeat.header);
	}
}

TEST(heartbeat_with_invalid_link_or_snapshot_is_rejected)
{
	struct heartbeat_header header = {
		.incarnation = 1, .mode = NODE_MODE_ONLINE, .n_peers = 3, .snapshot = SAMPLE_ID};
	static struct hb_decoded decoded;
	uint8_t datagram[HB_DATAGRAM_MAX];
	size_t n;

	n = witness_encode_heartbeat(&header, 0, &SMALL_LIMITS, &WITNESS_KEY, datagram);
	assert_int_equal(decode(datagram, n, &SMALL_LIMITS, &decoded), HB_OK);
	n = witness_encode_heartbeat(&header, LINKS_MAX, &SMALL_LIMITS, &WITNESS_KEY, datagram);
	assert_int_equal(decode(datagram, n, &SMALL_LIMITS, &decoded), HB_DROP_FORMAT);
	header.snapshot.node = 3;
	n = witness_encode_heartbeat(&header, 0, &SMALL_LIMITS, &WITNESS_KEY, datagram);
	assert_int_equal(decode(datagram, n, &SMALL_LIMITS, &decoded), HB_DROP_FORMAT);
}

/* ---- seals ---- */

TEST(snapshot_survives_sealing)
{
	static struct witness_snapshot written, read;
	const struct hb_keys keys = make_test_keys('a', 'b');

	for (uint64_t generation = 1; generation <= 20; generation++) {
		struct sealed_snapshot sealed;

		written.id = SAMPLE_ID;
		written.safety_hash = 1;
		written.objects_hash = 2;
		written.current_volumes = generation;
		sample_state(generation, &written.state);
		sealed = seal(&written, &keys);
		assert_int_equal(witness_unseal_snapshot(&sealed, CLUSTER_ID, &keys, &read), 0);
		assert_true(sample_same_state(&written.state, &read.state));
		assert_int_equal(read.safety_hash, 1);
		assert_int_equal(read.objects_hash, 2);
		assert_int_equal(read.current_volumes, generation);
	}
}

TEST(seal_needs_a_key_of_this_cluster)
{
	const struct hb_keys rotating = make_test_keys('a', 'b');
	struct sealed_snapshot sealed = seal(make_small_snapshot(), &rotating);

	assert_int_equal(unseal(&sealed, CLUSTER_ID, make_test_keys('a', 0)), 0);
	assert_int_equal(unseal(&sealed, CLUSTER_ID, make_test_keys('c', 'b')), 0);
	assert_int_equal(unseal(&sealed, CLUSTER_ID, make_test_keys('c', 'd')), -EKEYREJECTED);
	assert_int_equal(unseal(&sealed, CLUSTER_ID + 1, rotating), -EKEYREJECTED);
	sealed.id.number++;
	assert_int_equal(unseal(&sealed, CLUSTER_ID, rotating), -EBADMSG);
}

/* -EKEYREJECTED also shows that the parser has not seen the changed bytes. */
TEST(every_change_breaks_the_seal)
{
	const struct hb_keys keys = make_test_keys('a', 0);
	struct sealed_snapshot sealed = seal(make_small_snapshot(), &keys);
	uint8_t *bytes = codec_unconst(sealed.data);

	for (size_t i = 0; i < sealed.n; i++) {
		struct sealed_snapshot truncated = {sealed.id, sealed.data, i};

		assert_int_equal(unseal(&truncated, CLUSTER_ID, keys), -EKEYREJECTED);
		bytes[i] ^= 1;
		assert_int_equal(unseal(&sealed, CLUSTER_ID, keys), -EKEYREJECTED);
		bytes[i] ^= 1;
	}
}

/* ---- copies of the configuration ---- */

#define SAMPLE_VERSION ((struct config_version){.generation = 4, .hash = 0xbeef})
#define SAMPLE_TEXT    "password = \"secret\";"

static char decrypted[WITNESS_COPY_MAX];

/* Returns the copy in static memory. */
static struct config_copy encrypt_text(const char *text, struct hb_keys keys)
{
	static uint8_t bytes[WITNESS_COPY_MAX];
	const struct config_plaintext plain = {SAMPLE_VERSION, text, {9}};
	int n = witness_encrypt_config(&plain, CLUSTER_ID, &keys, bytes);

	assert_true(n > 0);
	return (struct config_copy){SAMPLE_VERSION, bytes, (size_t)n};
}

static int decrypt_copy(struct config_copy copy, uint64_t cluster_id, struct hb_keys keys)
{
	return witness_decrypt_config(&copy, cluster_id, &keys, decrypted);
}

TEST(copy_opens_only_with_its_key_cluster_and_version)
{
	const struct hb_keys keys = make_test_keys('a', 0);
	const struct config_copy copy = encrypt_text(SAMPLE_TEXT, keys);
	struct config_copy older = copy, other = copy;

	assert_null(memmem(copy.data, copy.n, "secret", strlen("secret")));
	assert_int_equal(decrypt_copy(copy, CLUSTER_ID, make_test_keys('b', 'a')), 0);
	assert_string_equal(decrypted, SAMPLE_TEXT);
	assert_int_equal(decrypt_copy(copy, CLUSTER_ID, make_test_keys('b', 0)), -EKEYREJECTED);
	assert_int_equal(decrypt_copy(copy, CLUSTER_ID + 1, keys), -EBADMSG);
	older.version.generation++;
	other.version.hash++;
	assert_int_equal(decrypt_copy(older, CLUSTER_ID, keys), -EBADMSG);
	assert_int_equal(decrypt_copy(other, CLUSTER_ID, keys), -EBADMSG);
}

TEST(every_change_breaks_a_copy)
{
	const struct hb_keys keys = make_test_keys('a', 0);
	const struct config_copy copy = encrypt_text(SAMPLE_TEXT, keys);
	uint8_t *bytes = codec_unconst(copy.data);

	for (size_t i = 0; i < copy.n; i++) {
		assert_true(decrypt_copy((struct config_copy){copy.version, bytes, i}, CLUSTER_ID,
					 keys) < 0);
		bytes[i] ^= 1;
		assert_true(decrypt_copy(copy, CLUSTER_ID, keys) < 0);
		bytes[i] ^= 1;
	}
}

TEST(longest_copy_fits_a_transfer_and_the_file)
{
	static char text[WITNESS_COPY_MAX];
	static uint8_t file[WITNESS_COPIES_FILE_MAX];
	static struct witness_transfer put;
	const struct hb_keys keys = make_test_keys('a', 0);
	struct config_copy copies[WITNESS_COPIES], read[WITNESS_COPIES];
	int n;

	memset(text, '#', WITNESS_COPY_MAX - WITNESS_COPY_OVERHEAD);
	copies[0] = encrypt_text(text, keys);
	witness_prepare_copy(HB_MESSAGE_CONFIG_PUT, 0, &copies[0], &put);
	assert_int_equal(witness_decode_copy(put.data, put.size, &copies[1]), 0);
	n = witness_copies_encode(copies, file);
	assert_true(n > 0);
	assert_int_equal(witness_copies_decode(file, (size_t)n, read), 0);
	assert_int_equal(decrypt_copy(read[1], CLUSTER_ID, keys), 0);
	assert_string_equal(decrypted, text);
	assert_int_equal(witness_copies_decode(file, (size_t)n - 1, read), -EBADMSG);
	text[strlen(text)] = '#';
	assert_int_equal(witness_encrypt_config(&(struct config_plaintext){.text = text},
						CLUSTER_ID, &keys, file),
			 -EMSGSIZE);
}

/* ---- transfers ---- */

static struct witness_transfer transfer;
static struct witness_assembly assembly;

/* Sends the next chunk of `transfer`. Returns true if it has completed the assembly. */
static bool send_chunk(bool is_lost)
{
	static struct hb_decoded decoded;
	uint8_t datagram[HB_DATAGRAM_MAX];
	size_t n = witness_encode_next_chunk(&transfer, &SMALL_LIMITS, &WITNESS_KEY, datagram);

	assert_int_equal(decode(datagram, n, &SMALL_LIMITS, &decoded), HB_OK);
	assert_int_equal(decoded.type, transfer.type);
	assert_int_equal(decoded.from, transfer.from);
	return !is_lost && witness_assemble_chunk(&assembly, &decoded.chunk);
}

static void prepare_largest_reply(uint64_t seed)
{
	static uint8_t bytes[WITNESS_SEALED_MAX];
	struct rng rng = {seed};

	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = (uint8_t)rng_next(&rng);
	witness_prepare_reply(2, &(struct sealed_snapshot){SAMPLE_ID, bytes, sizeof bytes},
			      &transfer);
	assert_int_equal(witness_count_chunks(&transfer), witness_count_reply_chunks(sizeof bytes));
	memset(&assembly, 0, sizeof assembly);
}

TEST(offer_of_a_small_cluster_is_one_datagram)
{
	const struct hb_keys keys = make_test_keys('a', 0);
	struct sealed_snapshot sealed = seal(make_small_snapshot(), &keys), received;
	struct snapshot_offer offer = make_offer(), decoded;

	witness_prepare_offer(1, &offer, sealed.data, sealed.n, &transfer);
	assert_true(send_chunk(false));
	assert_true(send_chunk(false)); /* The witness may have refused the first one. */
	assert_int_equal(witness_decode_offer(assembly.data, assembly.size, &decoded, &received),
			 0);
	ASSERT_SAME(&offer, &decoded, 1);
	assert_int_equal(unseal(&received, CLUSTER_ID, keys), 0);
}

TEST(chunks_accumulate_over_repetitions)
{
	struct sealed_snapshot received;
	struct rng rng = {2};
	unsigned int sent = 0;

	prepare_largest_reply(1);
	while (!send_chunk(rng_below(&rng, 100) < 20))
		assert_true(++sent < 8 * witness_count_chunks(&transfer));
	assert_true(sent > witness_count_chunks(&transfer));
	assert_memory_equal(assembly.data, transfer.data, transfer.size);
	assert_int_equal(witness_decode_reply(assembly.data, assembly.size, &received), 0);
	assert_int_equal(received.n, WITNESS_SEALED_MAX);
	assert_int_equal(received.id.number, SAMPLE_ID.number);
}

TEST(path_that_drops_the_end_of_each_burst_delivers_all)
{
	unsigned int sent = 0, n_chunks;

	prepare_largest_reply(1);
	n_chunks = witness_count_chunks(&transfer);
	while (!send_chunk(sent % n_chunks >= 10))
		assert_true(++sent < n_chunks * n_chunks);
}

TEST(chunks_of_two_transfers_do_not_mix)
{
	static struct witness_assembly begun;

	prepare_largest_reply(1);
	assert_false(send_chunk(false));
	begun = assembly;
	prepare_largest_reply(2);
	assembly = begun;
	for (unsigned int i = 1; i < witness_count_chunks(&transfer); i++)
		assert_false(send_chunk(false));
	assert_true(send_chunk(false));
	assert_memory_equal(assembly.data, transfer.data, transfer.size);
}

static enum hb_drop_reason decode_chunk(uint32_t size, uint16_t index, size_t n)
{
	const struct wire_frame frame = {WIRE_MAJOR_NO_SITES, HB_MESSAGE_SNAPSHOT};
	uint8_t datagram[HB_DATAGRAM_MAX] = {};
	struct codec w = codec_writer(datagram + WIRE_HEADER_BYTES, HB_BODY_MAX);
	static struct hb_decoded decoded;

	codec_zeros(&w, 1 + HB_TRANSFER_HASH_BYTES);
	codec_put_u32(&w, size);
	codec_put_u16(&w, index);
	n = wire_add_header_and_hmac(frame, WIRE_ORIGIN_BYTES + n, &SMALL_LIMITS, &WITNESS_KEY,
				     datagram);
	return decode(datagram, n, &SMALL_LIMITS, &decoded);
}

TEST(chunk_outside_its_transfer_is_rejected)
{
	const size_t full = WITNESS_CHUNK_BYTES;

	assert_int_equal(decode_chunk(WITNESS_TRANSFER_MAX, 0, full), HB_OK);
	assert_int_equal(decode_chunk(WITNESS_TRANSFER_MAX + 1, 0, full), HB_DROP_FORMAT);
	assert_int_equal(decode_chunk(WITNESS_TRANSFER_MAX, WITNESS_CHUNKS_MAX - 1, full),
			 HB_DROP_FORMAT);
	assert_int_equal(decode_chunk(WITNESS_TRANSFER_MAX, WITNESS_CHUNKS_MAX, full),
			 HB_DROP_FORMAT);
	assert_int_equal(decode_chunk(10, 0, 10), HB_OK);
	assert_int_equal(decode_chunk(10, 0, 9), HB_DROP_FORMAT);
	assert_int_equal(decode_chunk(0, 0, 0), HB_DROP_FORMAT);
}

static int transmit_offer(const struct snapshot_offer *offer)
{
	struct sealed_snapshot sealed;
	struct snapshot_offer decoded;

	witness_prepare_offer(0, offer, (const uint8_t *)"sealed", 6, &transfer);
	return witness_decode_offer(transfer.data, transfer.size, &decoded, &sealed);
}

#define ASSERT_OFFER_REJECTED(change)                               \
	do {                                                        \
		struct snapshot_offer offer = make_offer();         \
                                                                    \
		change;                                             \
		assert_int_equal(transmit_offer(&offer), -EBADMSG); \
	} while (0)

TEST(nonsense_in_an_offer_is_rejected)
{
	const struct snapshot_offer valid = make_offer();

	assert_int_equal(transmit_offer(&valid), 0);
	ASSERT_OFFER_REJECTED(offer.settings.timing.interval_us = 1);
	ASSERT_OFFER_REJECTED(offer.settings.timing.lease_margin_us = UINT64_MAX);
	ASSERT_OFFER_REJECTED(offer.settings.timing.drift_ppm = 1000000);
	ASSERT_OFFER_REJECTED(offer.settings.self = 3);
	ASSERT_OFFER_REJECTED(offer.settings.n_links = LINKS_MAX + 1);
	ASSERT_OFFER_REJECTED(offer.settings.nodes[0].votes = UINT32_MAX);
	ASSERT_OFFER_REJECTED(offer.settings.nodes[0].name[0] = '\x1b');
	ASSERT_OFFER_REJECTED(offer.label.id = (struct snapshot_id){});
	ASSERT_OFFER_REJECTED(offer.label.id.node = 3);
	ASSERT_OFFER_REJECTED(offer.label.cluster.ratio = RATIO_MAX + 1);
	ASSERT_OFFER_REJECTED(offer.label.cluster.voters = 8);
	ASSERT_OFFER_REJECTED(offer.label.removes = 8);
	ASSERT_OFFER_REJECTED(offer.label.newest_epoch = EPOCH_MAX);
}

/* ---- tickets and state files ---- */

TEST(largest_ticket_is_one_word)
{
	struct witness_ticket ticket = make_ticket(), decoded;
	char text[WITNESS_TICKET_SIZE + 1];

	ticket.settings.n_nodes = NODES_MAX;
	memset(ticket.cluster_name, 'c', NAME_SIZE - 1);
	for (unsigned int i = 0; i < NODES_MAX; i++)
		memset(ticket.settings.nodes[i].name, 'n', NAME_SIZE - 1);
	witness_encode_ticket(&ticket, text);
	assert_null(strpbrk(text, " \n'\"$\\"));
	strcat(text, "\n");
	assert_int_equal(witness_decode_ticket(text, strlen(text), &decoded), 0);
	ASSERT_SAME(&ticket, &decoded, 1);
}

TEST(invalid_ticket_is_rejected)
{
	struct witness_ticket ticket = make_ticket(), decoded;
	char text[WITNESS_TICKET_SIZE];

	assert_int_equal(witness_decode_ticket("hello", 5, &decoded), -EINVAL);
	assert_int_equal(witness_decode_ticket("holdfast-witness-2:00", 21, &decoded),
			 -EPROTONOSUPPORT);
	witness_encode_ticket(&ticket, text);
	assert_int_equal(witness_decode_ticket(text, strlen(text) - 2, &decoded), -EBADMSG);
	text[40] = text[40] == '0' ? '1' : '0';
	assert_int_equal(witness_decode_ticket(text, strlen(text), &decoded), -EBADMSG);
	/* The name becomes that of a directory. */
	strcpy(ticket.cluster_name, "../web");
	witness_encode_ticket(&ticket, text);
	assert_int_equal(witness_decode_ticket(text, strlen(text), &decoded), -EBADMSG);
}

static size_t encode_state_file(uint32_t n_sealed, uint8_t out[WITNESS_FILE_MAX])
{
	static const uint8_t sealed[WITNESS_SEALED_MAX];
	static struct witness_file file;
	int n;

	file = (struct witness_file){.ticket = make_ticket(),
				     .has_state = true,
				     .n_routes = WITNESS_SAVED_ROUTES_MAX,
				     .label = make_offer().label,
				     .sealed = sealed,
				     .n_sealed = n_sealed,
				     .durable = {.generation = 2,
						 .incarnation = 3,
						 .n_nodes = 3,
						 .node_names = {"n1", "n2", "w"}}};
	for (uint8_t i = 0; i < file.n_routes; i++) {
		const union witness_address address = {
			.in6 = {AF_INET6, htons(7400 + i), 0, IN6ADDR_LOOPBACK_INIT, i}};

		file.routes[i] = (struct witness_saved_route){i, 1, {address, address}};
	}
	n = witness_file_encode(&file, out);
	assert_true(n > 0);
	return (size_t)n;
}

TEST(state_file_detects_every_damage)
{
	static uint8_t bytes[WITNESS_FILE_MAX];
	static struct witness_file file;
	size_t n = encode_state_file(WITNESS_SEALED_MAX, bytes);

	assert_int_equal(witness_file_decode(bytes, n, &file), 0);
	assert_int_equal(file.n_sealed, WITNESS_SEALED_MAX);
	assert_int_equal(file.durable.incarnation, 3);
	assert_int_equal(file.label.digest, 11);
	assert_int_equal(ntohs(file.routes[15].route.remote.in6.sin6_port), 7415);
	assert_int_equal(file.routes[15].route.local.in6.sin6_scope_id, 15);
	n = encode_state_file(10, bytes);
	for (size_t i = 0; i < n; i++) {
		assert_int_equal(witness_file_decode(bytes, i, &file), -EBADMSG);
		bytes[i] ^= 1;
		assert_int_equal(witness_file_decode(bytes, n, &file), -EBADMSG);
		bytes[i] ^= 1;
	}
}

TEST(budget_allows_a_burst_and_then_its_rate)
{
	const struct budget_rate rate = {.per_second = 100, .burst = 10};
	struct budget budget = {};
	unsigned int granted = 0;

	for (uint64_t ms = 5000; ms <= 6000; ms++)
		while (budget_spend(&budget, rate, 1, (ha_time){ms * USEC_PER_MSEC}))
			granted++;
	assert_int_equal(granted, 110);
}

/* ---- the seeds of the fuzz targets; to rewrite them: HB_WRITE_SEEDS=1 test_witness_wire ---- */

/* `selector` is the first byte, by which a fuzz target chooses its parser or its limits. */
static void check_seed(const char *name, uint8_t selector, const void *data, size_t n)
{
	_cleanup_free_ char *found = NULL;
	char expected[4096], path[128];
	size_t n_found;

	assert_true(n < sizeof expected);
	expected[0] = (char)selector;
	memcpy(expected + 1, data, n);
	(void)snprintf(path, sizeof path, "tests/fuzz/corpus/%s", name);
	if (getenv("HB_WRITE_SEEDS"))
		assert_int_equal(file_write_atomic(path, expected, n + 1, NULL), 0);
	assert_int_equal(file_load(path, sizeof expected, &found, &n_found, NULL), 0);
	assert_int_equal(n_found, n + 1);
	assert_memory_equal(found, expected, n + 1);
}

/* Encodes the heartbeats with which two nodes install a view, in the form of fuzz_witness.c. */
static size_t encode_view_change(uint8_t *out, size_t size)
{
	const struct view view = {.epoch = 100, .members = 7};
	const struct peer_entry entry = {
		.incarnation = 1, .stamp = {USEC_PER_SEC}, .reachable = true, .paths = 1};
	struct codec w = codec_writer(out, size);

	for (uint8_t i = 0; i < 6; i++) {
		struct heartbeat heartbeat = {.header = {.node = i % 2,
							 .incarnation = 1,
							 .sequence = i,
							 .mode = NODE_MODE_ONLINE,
							 .objects_hash = 9,
							 .timeout_us = 300000,
							 .lease_us = 400000,
							 .proposed = 7,
							 .agreed = true,
							 .n_peers = 3,
							 .peer = {entry, entry, entry}}};
		uint8_t body[HB_BODY_MAX];
		size_t n;

		heartbeat.header.peer[2].stamp.us += 150000;
		if (i >= 2) {
			heartbeat.header.promised = view.epoch;
			heartbeat.header.accepted = view;
		}
		if (i >= 4)
			heartbeat.header.installed = view;
		n = hb_wire_body_encode(&heartbeat, &SMALL_LIMITS, &(struct hb_cursor){}, body,
					sizeof body);
		codec_put_u8(&w, 1);
		codec_put_u16(&w, (uint16_t)n);
		codec_put_bytes(&w, body, n);
	}
	assert_false(w.failed);
	return size - codec_bytes_left(&w);
}

TEST(fuzz_seeds_are_up_to_date)
{
	const struct heartbeat_header header = {
		.incarnation = 1, .mode = NODE_MODE_ONLINE, .n_peers = 3, .snapshot = SAMPLE_ID};
	const struct sealed_snapshot sealed = seal(make_small_snapshot(), &WITNESS_KEY);
	const struct snapshot_offer offer = make_offer();
	const struct witness_ticket ticket = make_ticket();
	static uint8_t bytes[WITNESS_FILE_MAX];
	char text[WITNESS_TICKET_SIZE], *digits;

	witness_prepare_offer(1, &offer, bytes, encode_view_change(bytes, sizeof bytes), &transfer);
	check_seed("witness/offer", 0, transfer.data, transfer.size);
	witness_prepare_reply(2, &sealed, &transfer);
	check_seed("witness/reply", 1, transfer.data, transfer.size);
	witness_encode_ticket(&ticket, text);
	check_seed("witness/ticket-text", 2, text, strlen(text));
	digits = strchr(text, ':') + 1;
	assert_int_equal(hex_decode(digits, strlen(digits) / 2, bytes), 0);
	check_seed("witness/ticket", 2, bytes, strlen(digits) / 2);
	check_seed("witness/state", 3, bytes, encode_state_file(10, bytes));
	check_seed("wire/witness-chunk", 0, bytes,
		   witness_encode_next_chunk(&transfer, &SMALL_LIMITS, &WITNESS_KEY, bytes));
	check_seed("wire/witness-fetch", 0, bytes,
		   witness_encode_fetch(0, &SMALL_LIMITS, &WITNESS_KEY, bytes));
	check_seed("wire/witness-config-query", 0, bytes,
		   witness_encode_config_query(0, &(struct hb_config_query){SAMPLE_VERSION, true},
					       &SMALL_LIMITS, &WITNESS_KEY, bytes));
	const struct config_copy copies[WITNESS_COPIES] = {encrypt_text(SAMPLE_TEXT, WITNESS_KEY)};

	witness_prepare_copy(HB_MESSAGE_CONFIG_REPLY, 2, &copies[0], &transfer);
	check_seed("witness/copy", 1, transfer.data, transfer.size);
	static uint8_t file[WITNESS_COPIES_FILE_MAX];

	check_seed("witness/copies", 3, file, (size_t)witness_copies_encode(copies, file));
	check_seed("wire/witness-heartbeat", 0, bytes,
		   witness_encode_heartbeat(&header, 1, &SMALL_LIMITS, &WITNESS_KEY, bytes));
}
