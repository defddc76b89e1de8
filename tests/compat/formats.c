/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * compat_formats CONFIG_FILE...
 *
 * Prints fixed sample values in the wire and disk formats, and the hashes that heartbeats carry for
 * each configuration file (README.md). Fails if a sample cannot be decoded again.
 *
 * Never change a sample. A field that is added later stays zero here, and zero must leave the bytes
 * unchanged. Add a new sample for the new field.
 */
#include "disk/quorum/layout.h"
#include "hb/internal.h"
#include "include/config.h"
#include "lib/store/internal.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BYTES_PER_LINE 32
/* The fields with which every desired-state record begins. */
#define RECORD(n) \
	.version = {0x1100 + (n), 0x1200 + (n)}, .request = {0x1300 + (n), 0x1400 + (n), 1}

/* clang-format off */
static const struct cluster_desired cluster = {RECORD(1), .mode = CLUSTER_SUSPENDED,
	.ratio = 0x0203, .config_generation = 0x0405, .config_hash = 0xf1f2f3f4f5f6f7f8};

static const struct heartbeat_records records = {
	.desired_groups = {{RECORD(2), .target_state = TARGET_ONLINE, .owner = 2,
		.target = NODE_NONE, .cause = CAUSE_FAILOVER, .attempt = 4, .failovers = 8,
		.stopped = {1}}},
	.observed_groups = {{.since = {0x2122}, .state = GROUP_ONLINE, .failed_attempt = 3,
		.halted = true}},
	.observed_resources = {{.state = RESOURCE_ONLINE, .failures = 5}},
	.desired_nodes = {{RECORD(3), .incarnation = 0x3132, .target_state = TARGET_ONLINE},
		{RECORD(4), .incarnation = 0x3334, .target_state = TARGET_OFFLINE, .power = 1},
		{RECORD(5)}},
	.desired_monitors = {{RECORD(6), .suspended = 3, .failing = 4}},
	.observed_monitors = {{.status = 1, .restarts = 2, .failovers = 3, .final = true}},
	.fences = {{.state = 1, .check = 2, .executor = 1, .executor_epoch = 0x4142,
		.off_incarnation = 0x4344}, {.executor = NODE_NONE}, {.executor = NODE_NONE}},
	.desired_volumes = {{RECORD(7), .up_to_date = 5, .last_owner = 2, .report_seq = 0x5152,
		.lost_s = 0x5354, .force = true, .history = 0x5556,
		.acknowledged = {.timeline = 0x5758, .lsn = 0x595a}}},
	.observed_volumes = {{.report_seq = 0x6162, .lost_s = 0x6364, .in_sync = 6,
		.replica_state = 2, .percent = 77, .maybe_stale = 1,
		.database = {.position = {.timeline = 0x6566, .lsn = 0x6768}, .verified = true,
			.readable = true}}},
};

static const struct heartbeat_header header = {
	.node = 1, .incarnation = 0x0102, .sequence = 0x0304, .stamp = {0x0506},
	.config_hash = 0xa1a2a3a4a5a6a7a8, .safety_hash = 0xb1b2b3b4b5b6b7b8,
	.objects_hash = 0xc1c2, .pending_hash = 0xd1d2, .promised = 0x0708,
	.accepted = {.epoch = 0x0707, .members = 7, .coordinator = 0},
	.installed = {.epoch = 0x0706, .members = 6, .coordinator = 1},
	.proposed = 7, .quarantined = 4, .released = 1, .left_out_epochs = 0x090a,
	.lease_us = 0x0b0c, .lease_epoch = 0x0d0e, .timeout_us = 0x0f10, .ratio_left_us = 0x1112,
	.desired_digest = 0xe1e2, .durable_digest = 0xe3e4, .observed_digest = 0xe5e6,
	.mode = NODE_MODE_ONLINE, .startup_done = true, .agreed = true, .qdisk_ok = true,
	.n_peers = 3,
	.peer = {{.incarnation = 0x7172, .stamp = {0x7374}, .age_us = 0x7576,
		.grant_expiry_us = 0x7778, .paths = 3, .reachable = true, .grant = true},
		{.incarnation = 0x0102}, {.incarnation = 0x797a, .reachable = true}},
	.request = {.id = {0x8182, 0x8384, 1}, .kind = REQUEST_GROUP_MOVE, .target = 2,
		.value = 0x8586},
	.n_replies = 1, .replies = {{.id = {0x9192, 0x9394, 2}, .code = 1}},
	.macs = {.n = 1, .mac = {{2, 0, 1, 2, 3, 4}}},
	.knows_continuity = true, .may_continue = true,
};

static const struct hb_limits limits = {.cluster_id = 0x0123456789abcdef, .n_nodes = 3,
	.n_groups = 1, .n_resources = 1, .n_monitors = 1, .n_volumes = 1, .objects_hash = 0xc1c2};
/* clang-format on */

static void require(bool condition, const char *sample)
{
	if (!condition)
		errx(EXIT_FAILURE, "the sample \"%s\" is rejected", sample);
}

/* Prints the size, a hash and the bytes. Lines that contain only zeros are omitted. */
static void print_bytes(const char *sample, const uint8_t *data, size_t n)
{
	static const uint8_t zeros[BYTES_PER_LINE];

	printf("%s: %zu bytes, hash %016" PRIx64 "\n", sample, n, hash64(HASH64_INIT, data, n));
	for (size_t at = 0; at < n; at += BYTES_PER_LINE) {
		size_t length = n - at < BYTES_PER_LINE ? n - at : BYTES_PER_LINE;

		if (memcmp(data + at, zeros, length) == 0)
			continue;
		printf("%s at %03zu: ", sample, at);
		for (size_t i = 0; i < length; i++)
			printf("%02x", data[at + i]);
		putchar('\n');
	}
}

/*
 * Prints each section separately, and omits the minor version, the length and the HMAC. A new
 * section therefore changes no existing line.
 */
static void print_heartbeat(const char *sample, bool with_sites)
{
	static const char key[] =
		"000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
	static struct heartbeat_records scratch;
	/* clang-format off */
	struct heartbeat heartbeat = {
		.header = header, .n_groups = 1, .n_resources = 1, .n_nodes = 3, .n_monitors = 1,
		.n_fences = 3, .n_volumes = 1, .fences = records.fences,
		.desired_groups = records.desired_groups,
		.observed_groups = records.observed_groups,
		.observed_resources = records.observed_resources,
		.desired_nodes = records.desired_nodes,
		.desired_monitors = records.desired_monitors,
		.observed_monitors = records.observed_monitors,
		.desired_volumes = records.desired_volumes,
		.observed_volumes = records.observed_volumes};
	/* clang-format on */
	uint8_t datagram[HB_DATAGRAM_MAX];
	char error[HB_ERROR_SIZE], name[64];
	struct hb_decoded decoded;
	struct hb_keys keys;
	size_t n;

	heartbeat.header.cluster = cluster;
	if (with_sites) {
		heartbeat.header.site_lease_left = 0x1516;
		heartbeat.header.cluster.site = SITE_ACTIVE;
		heartbeat.header.cluster.site_term = 0x1718;
	}
	require(hb_keys_parse(key, strlen(key), &keys, error) == 0, sample);
	n = hb_wire_encode_heartbeat(&heartbeat, &limits, &keys, &(struct hb_cursor){}, datagram);
	require(hb_wire_decode(&(struct hb_datagram){datagram, n}, &limits, &keys, &scratch,
			       &decoded) == HB_OK,
		sample);
	memset(datagram + 5, 0, 3);
	print_bytes(sample, datagram, WIRE_HEADER_BYTES + WIRE_ORIGIN_BYTES);
	for (size_t at = WIRE_HEADER_BYTES + WIRE_ORIGIN_BYTES; at < n - WIRE_MAC_BYTES;) {
		size_t length = (size_t)datagram[at + 1] << 8 | datagram[at + 2];

		(void)snprintf(name, sizeof name, "%s, section %u", sample, datagram[at]);
		if (!with_sites || datagram[at] == SECTION_HEADER)
			print_bytes(name, datagram + at + SECTION_BYTES, length);
		at += SECTION_BYTES + length;
	}
}

static void print_state(const char *sample, bool with_sites)
{
	static uint8_t slot[STATE_SLOT_BYTES];
	static struct durable_state state, decoded;

	/* clang-format off */
	state = (struct durable_state){
		.generation = 9, .incarnation = 0x0102, .epoch_reserve = 0x0304,
		.lease_max_us = 0x0506, .ratio_left_us = 0x0708, .cluster = cluster,
		.n_groups = 1, .group_names = {"web"},
		.desired_groups = {records.desired_groups[0]},
		.n_nodes = 2, .node_names = {"n1", "n2"},
		.desired_nodes = {records.desired_nodes[0], records.desired_nodes[1]},
		.last_seen = {0x090a, 0x0b0c}, .last_seen_stamp = {{0x0d0e}, {0x0f10}},
		.last_seen_never_joined = {false, true}, .lost_state = true,
		.n_resources = 1, .resource_names = {"ip"},
		.n_monitors = 1, .monitor_names = {"ping"},
		.desired_monitors = {records.desired_monitors[0]},
		.n_volumes = 1,
		.volumes = {{.name = "data", .id = 0x1112, .desired = records.desired_volumes[0]}}};
	/* clang-format on */
	if (with_sites) {
		state.cluster.site = SITE_ACTIVE;
		state.cluster.site_term = 0x1718;
	}
	state_encode_slot(&state, 8, slot);
	require(state_decode_slot(slot, &decoded) == 0, sample);
	printf("%s, slot: %zu bytes\n", sample, sizeof slot);
	print_bytes(sample, slot, (size_t)2 * STATE_SECTOR_BYTES); /* The payload ends there. */
}

static void print_event_ring(void)
{
	/* clang-format off */
	struct ring_record decoded, record = {.sequence = 0x0103, .confirmed = 0x0102, .record = {
		.number = 0x0304, .origin_number = 0x0506, .origin_incarnation = 0x0708,
		.wall_us = 0x090a, .local_wall_us = 0x0b0c, .local_us = -0x0d0e,
		.local_incarnation = 0x0f10,
		.event = {.id = EVENT_STORE_RECOVERED, .at = {0x1112}, .origin = 1, .node = 2,
			.group = 3, .resource = 4, .arg = {0x1314, 0x1516, 0x1718, 0x191a},
			.text = "text"}}};
	/* clang-format on */
	uint8_t bytes[RING_HEADER_BYTES];
	struct codec writer = codec_writer(bytes, EVENT_RECORD_BYTES);
	struct codec reader = codec_reader(bytes, EVENT_RECORD_BYTES);

	codec_ring_record(&writer, &record);
	codec_ring_record(&reader, &decoded);
	require(!reader.failed, "event record");
	print_bytes("event record", bytes, EVENT_RECORD_BYTES);
	ring_header_encode(8192, bytes);
	print_bytes("event ring header", bytes, RING_HEADER_BYTES);
}

static void print_quorum_disk(void)
{
	/* clang-format off */
	const struct qdisk_label label = {.id = 0x0123456789abcdef, .bytes = QDISK_BYTES,
		.cluster = "demo", .name = "q"};
	const struct qdisk_record samples[] = {
		[QDISK_KIND_SLOT] = {.serial = 0x0102, .wall_us = 0x0304, .timeout_us = 0x0506,
			.writer = "n1", .heartbeat = {.incarnation = 0x10, .number = 0x11,
				.claim = 0x12, .lock_us = 0x13, .renewal = 0x14, .epoch = 0x15,
				.installed = 0x16, .reachable = 0x17, .mode = NODE_MODE_ONLINE,
				.eligible = true}},
		[QDISK_KIND_PILL] = {.serial = 0x0708, .writer = "n2",
			.pill = {.incarnation = 0x090a, .by = 1}}};
	/* clang-format on */
	uint8_t block[QDISK_BLOCK];
	struct qdisk_record decoded;

	qdisk_encode_label(&label, block);
	print_bytes("quorum disk label", block, sizeof block);
	for (enum qdisk_record_kind kind = 0; kind <= QDISK_KIND_PILL; kind++) {
		const char *sample = kind ? "quorum disk poison pill" : "quorum disk slot";

		qdisk_encode_record(label.id, kind, &samples[kind], block);
		require(qdisk_decode_record(label.id, kind, block, &decoded) == QDISK_RECORD_VALID,
			sample);
		print_bytes(sample, block, sizeof block);
	}
	for (enum qdisk_record_kind kind = 0; kind <= QDISK_KIND_STATE; kind++)
		printf("quorum disk bank of kind %u: at %" PRIu64 " for node 5, bank 1\n", kind,
		       qdisk_bank_offset(kind, 5, 1));
}

/* Nodes whose hashes differ treat each other as differently configured, even for the same file. */
static void print_config_hashes(const char *path)
{
	static struct config_report report;
	static char text[CONFIG_FILE_MAX + 1];
	struct config *config = NULL;
	FILE *file = fopen(path, "re");

	require(file, path);
	text[fread(text, 1, CONFIG_FILE_MAX, file)] = '\0';
	(void)fclose(file);
	if (config_load_text(path, text, &config, &report) < 0)
		config_report_write(&report, path, stderr);
	require(config, path);
	printf("%s: hash %016" PRIx64 ", safety hash %016" PRIx64 ", objects hash %016" PRIx64 "\n",
	       basename(path), config->hash, config->safety_hash, config->objects_hash);
	config_free(config);
}

int main(int argc, char **argv)
{
	print_heartbeat("heartbeat", false);
	print_heartbeat("heartbeat with sites", true);
	print_state("state", false);
	print_state("state with sites", true);
	print_event_ring();
	print_quorum_disk();
	for (int i = 1; i < argc; i++)
		print_config_hashes(argv[i]);
	return EXIT_SUCCESS;
}
