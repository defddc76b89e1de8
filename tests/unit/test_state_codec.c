/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the store's on-disk formats: the state, event records and the ring header. */
#include "tests/unit/store_sample.h"
#include "tests/unit/test.h"
#include "lib/util/hash.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>

static void put_u32(uint8_t *p, uint32_t v)
{
	for (int i = 0; i < 4; i++)
		p[i] = (uint8_t)(v >> (24 - 8 * i));
}

/* Recomputes the checksum of a modified sector. */
static void update_sector_checksum(uint8_t slot[STATE_SLOT_BYTES], unsigned int sector)
{
	uint8_t *p = slot + (size_t)sector * STATE_SECTOR_BYTES;

	put_u32(p + STATE_SECTOR_BYTES - 4, crc32c(0, p, STATE_SECTOR_BYTES - 4));
}

/* The test vectors are from RFC 3720, appendix B.4. */
TEST(crc32c_test_vectors)
{
	uint8_t bytes[32];

	assert_true(crc32c(0, "123456789", 9) == 0xe3069283);
	memset(bytes, 0, sizeof bytes);
	assert_true(crc32c(0, bytes, sizeof bytes) == 0x8a9136aa);
	memset(bytes, 0xff, sizeof bytes);
	assert_true(crc32c(0, bytes, sizeof bytes) == 0x62a8ab43);
	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = (uint8_t)i;
	assert_true(crc32c(0, bytes, sizeof bytes) == 0x46dd794e);
	assert_true(crc32c(crc32c(0, bytes, 11), bytes + 11, 21) == 0x46dd794e);
	assert_true(crc32c(5, bytes, 0) == 5);
}

/* A bit-by-bit reference implementation. */
static uint32_t slow_crc32c(uint32_t crc, const uint8_t *p, size_t n)
{
	for (crc = ~crc; n > 0; n--) {
		crc ^= *p++;
		for (int k = 0; k < 8; k++)
			crc = crc >> 1 ^ (crc & 1 ? 0x82f63b78 : 0);
	}
	return ~crc;
}

TEST(checksum_of_any_length)
{
	struct sample_random random = sample_seed(1);
	uint8_t bytes[1500];

	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = (uint8_t)sample_next(&random);
	for (size_t n = 0; n <= 100; n++)
		for (size_t at = 0; at < 9; at++)
			assert_true(crc32c((uint32_t)n * 99, bytes + at, n) ==
				    slow_crc32c((uint32_t)n * 99, bytes + at, n));
	assert_true(crc32c(0, bytes, sizeof bytes) == slow_crc32c(0, bytes, sizeof bytes));
}

TEST(state_round_trip)
{
	uint8_t slot[STATE_SLOT_BYTES], again[STATE_SLOT_BYTES];
	struct durable_state in, out;

	for (uint64_t generation = 1; generation < 200; generation++) {
		struct slot_info info;

		sample_state(generation, &in);
		assert_true(state_is_valid(&in));
		state_encode_slot(&in, generation / 2, slot);
		assert_int_equal(state_decode_slot(slot, &out), 0);
		assert_memory_equal(&in, &out, sizeof in);
		state_encode_slot(&out, generation / 2, again);
		assert_memory_equal(slot, again, sizeof slot);
		state_slot_inspect(slot, &info);
		assert_int_equal(info.condition, SLOT_VALID);
		assert_int_equal(info.generation, generation);
		assert_int_equal(info.base, generation / 2);
	}
}

/* The state can be encoded without its on-disk slot, which is the form that traces use. */
TEST(only_reduced_voters_need_the_newest_version)
{
	uint8_t slot[STATE_SLOT_BYTES];
	struct durable_state in, out;
	struct slot_info info;

	for (node_mask voters = 0; voters < 3; voters++) {
		sample_state(1, &in);
		in.cluster.next_voters = voters;
		state_encode_slot(&in, 0, slot);
		assert_int_equal(state_decode_slot(slot, &out), 0);
		assert_memory_equal(&in, &out, sizeof in);
		state_slot_inspect(slot, &info);
		assert_int_equal(info.version > STATE_VERSION_ALL_VOTERS, voters != 0);
	}
}

TEST(payload_without_slot)
{
	static uint8_t payload[STATE_PAYLOAD_BYTES];
	struct durable_state in, out = {0};
	struct codec c = codec_writer(payload, sizeof payload);

	sample_state(7, &in);
	codec_durable_state(&c, &in);
	assert_false(c.failed);
	assert_int_equal(codec_bytes_left(&c), 0);
	out.generation = in.generation;
	c = codec_reader(payload, sizeof payload);
	codec_durable_state(&c, &out);
	assert_false(c.failed);
	assert_memory_equal(&in, &out, sizeof in);
	payload[sizeof payload - 1] = 1; /* unused bytes must be zero */
	c = codec_reader(payload, sizeof payload);
	codec_durable_state(&c, &out);
	assert_true(c.failed);
}

TEST(full_state_fits)
{
	uint8_t slot[STATE_SLOT_BYTES];
	struct durable_state in, out;

	sample_state(3, &in);
	in.n_groups = GROUPS_MAX;
	in.n_nodes = NODES_MAX;
	in.n_resources = RESOURCES_MAX;
	in.n_monitors = MONITORS_MAX;
	in.n_volumes = VOLUMES_MAX;
	for (unsigned int i = 0; i < VOLUMES_MAX; i++)
		(void)snprintf(in.volumes[i].name, NAME_SIZE, "a-name-of-31-characters-for-%03u",
			       i);
	for (unsigned int i = 0; i < GROUPS_MAX; i++) {
		(void)snprintf(in.group_names[i], NAME_SIZE, "a-name-of-31-characters-for-%03u", i);
		memset(in.desired_groups[i].stopped, 0xff, sizeof in.desired_groups[i].stopped);
		in.desired_groups[i].restarting = 0; /* shares the space of `stopped` */
	}
	for (unsigned int i = 0; i < RESOURCES_MAX; i++) {
		(void)snprintf(in.resource_names[i], NAME_SIZE, "a-name-of-31-characters-for-%03u",
			       i);
		in.resource_groups[i] = (uint16_t)(i % GROUPS_MAX);
	}
	for (unsigned int i = 0; i < MONITORS_MAX; i++) {
		(void)snprintf(in.monitor_names[i], NAME_SIZE, "a-name-of-31-characters-for-%03u",
			       i);
		in.desired_monitors[i].version.epoch = 1;
		in.desired_monitors[i].failing = 0xffffffff;
	}
	for (unsigned int i = 0; i < NODES_MAX; i++)
		(void)snprintf(in.node_names[i], NAME_SIZE, "node-%u", i);
	in.desired_nodes[NODES_MAX - 1].incarnation = 0x0123456789abcdef;
	in.desired_groups[GROUPS_MAX - 1].attempt = 200;
	state_encode_slot(&in, 0, slot);
	assert_int_equal(state_decode_slot(slot, &out), 0);
	assert_memory_equal(&in, &out, sizeof in);
}

/* The exact bytes of a small state, so that the format cannot change by accident. */
static const uint8_t layout_header[] = {
	'H', 'F', 's', 't', 0, 0, 0, 0, /* magic, sector 0 */
	0,   0,	  0,   0,   0, 0, 0, 9, /* generation */
	0,   0,	  0,   0,   0, 0, 0, 8, /* base generation */
	0,   0,	  0,   6,		/* version */
};
static const uint8_t layout_body[] = {
	0,    0,   0,	0,  0, 0, 0,	7,    /* incarnation */
	0,    0,   0,	0,  0, 0, 0x10, 0,    /* epoch reserve */
	0,    0,   0,	0,  0, 1, 0x86, 0xa0, /* longest lease */
	0,    1,   0,	0,  0, 1, 0,	1,    /* groups, nodes, monitors, resources */
	0,    0,   0,	0,  0, 0, 0,	99,   /* remaining time of the timeout multiplier */
	0,    0,   0,	0,  0, 0, 0,	4,    0, 0, 0, 3,      /* cluster record: version */
	0,    0,   0,	0,  0, 0, 0,	0,    0, 0, 0, 0, 255, /* cluster record: request */
	0x21, 0,   10,					       /* active, suspended, ratio */
	0,    0,   0,	0,  0, 0, 0,	12,		       /* configuration: generation */
	0xa0, 0,   0,	0,  0, 0, 0,	13,		       /* configuration: hash */
	0,    0,   0,	14,				       /* site term */
	'd',  'b', 0,	0,  0, 0, 0,	0,		       /* group name */
	0,    0,   0,	0,  0, 0, 0,	0,    0, 0, 0, 0, 0,   0, 0, 0,
	0,    0,   0,	0,  0, 0, 0,	0,    0, 0, 0, 0, 0,   0, 0, 5, /* group record: epoch */
	0,    0,   0,	6,						/* group record: counter */
	0,    0,   0,	0,  0, 0, 0,	3,				/* request: incarnation */
	0,    0,   0,	2,						/* request: number */
	1,								/* request: node */
	1,    2,   255, 3,  4,		   /* wanted, owner, target, cause, attempt */
	8,    2,   0,	1,		   /* failovers; two bytes of "stopped" bits */
	'i',  'p', 0,	0,  0, 0, 0,	0, /* resource name */
	0,    0,   0,	0,  0, 0, 0,	0,    0, 0, 0, 0, 0,   0, 0, 0,
	0,    0,   0,	0,  0, 0, 0,	0,    0, 0, /* the resource's group */
	'm',  0,   0,	0,  0, 0, 0,	0,	    /* monitor name */
	0,    0,   0,	0,  0, 0, 0,	0,    0, 0, 0, 0, 0,   0, 0, 0,
	0,    0,   0,	0,  0, 0, 0,	0,    0, 0, 0, 0, 0,   0, 0, 5, /* monitor record: epoch */
	0,    0,   0,	6,		   /* monitor record: counter */
	0,    0,   0,	0,  0, 0, 0,	3, /* request: incarnation */
	0,    0,   0,	2,		   /* request: number */
	1,				   /* request: node */
	0,    0,   0,	3,  0, 0, 0,	4, /* node masks: suspended, failing */
	0,
};

#define MODE_AT 65 /* MODE_AT and TERM_AT are byte offsets in layout_body. */
#define TERM_AT 84

TEST(state_layout)
{
	struct durable_state s = {.generation = 9,
				  .incarnation = 7,
				  .epoch_reserve = 0x1000,
				  .lease_max_us = 100000,
				  .n_groups = 1,
				  .n_monitors = 1,
				  .n_resources = 1,
				  .ratio_left_us = 99,
				  .cluster = {.version = {4, 3},
					      .request.node = NODE_NONE,
					      .mode = CLUSTER_SUSPENDED,
					      .ratio = 10,
					      .config_generation = 12,
					      .config_hash = 0xa00000000000000d,
					      .site = SITE_ACTIVE,
					      .site_term = 14},
				  .resource_names[0] = "ip",
				  .monitor_names[0] = "m",
				  .desired_monitors[0] = {.version = {5, 6},
							  .request = {3, 2, 1},
							  .suspended = 3,
							  .failing = 4},
				  .group_names[0] = "db",
				  .desired_groups[0] = {.version = {5, 6},
							.request = {3, 2, 1},
							.target_state = TARGET_ONLINE,
							.owner = 2,
							.target = NODE_NONE,
							.cause = CAUSE_FAILOVER,
							.attempt = 4,
							.failovers = 8,
							.stopped = {0, 1}}};
	uint8_t slot[STATE_SLOT_BYTES], version5[sizeof layout_body - 4];
	struct durable_state decoded;

	state_encode_slot(&s, 8, slot);
	assert_memory_equal(slot, layout_header, sizeof layout_header);
	assert_memory_equal(slot + sizeof layout_header + 4, layout_body, sizeof layout_body);
	assert_int_equal(slot[STATE_SECTOR_BYTES + 5], 1); /* index of the second sector */

	/* Without sites the state is written in version 5. */
	s.cluster.site = SITE_PASSIVE;
	s.cluster.site_term = 0;
	memcpy(version5, layout_body, TERM_AT);
	memcpy(version5 + TERM_AT, layout_body + TERM_AT + 4, sizeof version5 - TERM_AT);
	version5[MODE_AT] = CLUSTER_SUSPENDED;
	state_encode_slot(&s, 8, slot);
	assert_int_equal(slot[sizeof layout_header - 1], 5);
	assert_memory_equal(slot + sizeof layout_header + 4, version5, sizeof version5);
	assert_int_equal(state_decode_slot(slot, &decoded), 0);
	assert_memory_equal(&s, &decoded, sizeof s);
}

TEST(every_damaged_byte_is_noticed)
{
	uint8_t slot[STATE_SLOT_BYTES];
	struct durable_state in, out;
	struct slot_info info;

	sample_state(77, &in);
	state_encode_slot(&in, 76, slot);
	for (unsigned int at = 0; at < STATE_SLOT_BYTES; at += at % 512 < 24 ? 1 : 37) {
		slot[at] ^= 0x20;
		assert_int_equal(state_decode_slot(slot, &out), -EBADMSG);
		state_slot_inspect(slot, &info);
		assert_int_equal(info.condition, SLOT_DAMAGED);
		assert_int_equal(info.sector, at / STATE_SECTOR_BYTES);
		slot[at] ^= 0x20;
	}
	assert_int_equal(state_decode_slot(slot, &out), 0);
	memset(slot, 0, sizeof slot);
	assert_int_equal(state_decode_slot(slot, &out), -EBADMSG);
}

/*
 * A write interrupted at any sector by a power cut is classified as torn, not as damaged or valid.
 */
TEST(torn_slot_is_detected)
{
	uint8_t old[STATE_SLOT_BYTES], new[STATE_SLOT_BYTES], slot[STATE_SLOT_BYTES];
	struct durable_state s, out;
	struct slot_info info;

	sample_state(10, &s);
	state_encode_slot(&s, 9, old);
	sample_state(12, &s);
	state_encode_slot(&s, 11, new);
	for (unsigned int n = 1; n < STATE_SECTORS; n++) {
		memcpy(slot, old, sizeof slot);
		memcpy(slot, new, (size_t)n * STATE_SECTOR_BYTES);
		state_slot_inspect(slot, &info);
		assert_int_equal(info.condition, SLOT_TORN);
		assert_int_equal(info.generation, 12);
		assert_int_equal(info.base, 11);
		assert_int_equal(state_decode_slot(slot, &out), -EBADMSG);
	}
	/*
	 * The slot mixes sectors from two writes of the same generation. Each sector is valid, but
	 * the slot as a whole must be rejected.
	 */
	sample_state(13, &s);
	s.generation = 12;
	state_encode_slot(&s, 11, slot);
	memcpy(slot, new, STATE_SECTOR_BYTES);
	state_slot_inspect(slot, &info);
	assert_int_equal(info.condition, SLOT_TORN);
}

TEST(values_out_of_range)
{
	static const struct {
		unsigned int at; /* offset in the payload of sector 0 */
		uint8_t value;
	} cases[] = {
		{3, 7},	     /* version 7 */
		{3, 4},	     /* version 4 */
		{8, 0x40},   /* incarnation above its limit */
		{16, 0x40},  /* epoch reserve above its limit */
		{32, 1},     /* 257 groups */
		{35, 33},    /* 33 nodes */
		{36, 3},     /* 769 monitors */
		{38, 3},     /* 769 resources */
		{41, 0x10},  /* remaining time of the timeout multiplier too long */
		{48, 0x40},  /* epoch of the cluster record */
		{72, 32},    /* requesting node of the cluster record */
		{73, 2},     /* invalid cluster mode */
		{73, 0x40},  /* invalid role of the site */
		{74, 0x28},  /* invalid timeout multiplier */
		{76, 0x40},  /* generation of the configuration */
		{96, 0},     /* a group without a name */
		{127, 'x'},  /* an unterminated name */
		{128, 0x40}, /* epoch of a group record */
		{152, 32},   /* requesting node of a group record */
		{153, 2},    /* invalid target state of the group */
		{154, 32},   /* invalid owner */
		{155, 200},  /* invalid target node */
		{156, 200},  /* invalid cause */
		{159, 65},   /* 65 bytes of "stopped" bits */
		{159, 1},    /* the last byte of those bits is 0 */
		{160, 0},    /* a resource without a name */
		{193, 1},    /* invalid group of the resource */
		{194, 0},    /* a monitor without a name */
		{226, 0x40}, /* epoch of a monitor record */
		{250, 32},   /* requesting node of a monitor record */
		{259, 2},    /* invalid state loss flag */
		{260, 1},    /* 256 volumes */
		{261, 1},    /* a volume without a name */
		{262, 1},    /* data after the last record */
	};
	uint8_t clean[STATE_SLOT_BYTES], slot[STATE_SLOT_BYTES], payload[STATE_SECTORS * 484];
	struct durable_state s = {.generation = 1,
				  .n_groups = 1,
				  .n_resources = 1,
				  .n_monitors = 1,
				  .cluster.site_term = 1,
				  .group_names[0] = "g",
				  .resource_names[0] = "r",
				  .monitor_names[0] = "m"};
	struct durable_state out;
	struct slot_info info;

	state_encode_slot(&s, 0, clean);
	assert_int_equal(state_decode_slot(clean, &out), 0);
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		memcpy(slot, clean, sizeof slot);
		slot[24 + cases[i].at] = cases[i].value;
		for (unsigned int k = 0; k < STATE_SECTORS; k++)
			memcpy(payload + (size_t)k * 484, slot + (size_t)k * 512 + 24, 484);
		put_u32(slot + 28, crc32c(crc32c(0, payload, 4), payload + 8, sizeof payload - 8));
		update_sector_checksum(slot, 0);
		state_slot_inspect(slot, &info);
		assert_int_equal(info.condition, SLOT_UNSUPPORTED);
		assert_int_equal(state_decode_slot(slot, &out), -EBADMSG);
	}
}

TEST(invalid_states_are_detected)
{
	struct durable_state s;

	sample_state(5, &s);
	s.n_groups = s.n_nodes = s.n_monitors = s.n_resources = 1;
	s.resource_groups[0] = 0;
	(void)snprintf(s.resource_names[0], NAME_SIZE, "resource-0");
	(void)snprintf(s.monitor_names[0], NAME_SIZE, "monitor-0");
#define ASSERT_INVALID(field, value)                   \
	do {                                           \
		struct durable_state broken = s;       \
		broken.field = (value);                \
		assert_false(state_is_valid(&broken)); \
	} while (0)
	ASSERT_INVALID(generation, 0);
	ASSERT_INVALID(incarnation, EPOCH_MAX + 1);
	ASSERT_INVALID(epoch_reserve, EPOCH_MAX + 1);
	ASSERT_INVALID(n_groups, GROUPS_MAX + 1);
	ASSERT_INVALID(n_nodes, NODES_MAX + 1);
	ASSERT_INVALID(group_names[0][0], '\0');
	ASSERT_INVALID(group_names[0][NAME_SIZE - 1], 'x');
	ASSERT_INVALID(node_names[0][0], '\0');
	ASSERT_INVALID(desired_groups[0].version.epoch, EPOCH_MAX + 1);
	ASSERT_INVALID(desired_groups[0].target_state, TARGET_STATE_COUNT_);
	ASSERT_INVALID(desired_groups[0].cause, CAUSE_COUNT_);
	ASSERT_INVALID(desired_groups[0].owner, NODES_MAX);
	ASSERT_INVALID(desired_groups[0].target, 100);
	ASSERT_INVALID(desired_groups[0].request.node, 254);
	ASSERT_INVALID(desired_nodes[0].version.epoch, UINT64_MAX);
	ASSERT_INVALID(desired_nodes[0].target_state, 9);
	ASSERT_INVALID(desired_nodes[0].request.node, 32);
	ASSERT_INVALID(n_monitors, MONITORS_MAX + 1);
	ASSERT_INVALID(n_resources, RESOURCES_MAX + 1);
	ASSERT_INVALID(ratio_left_us, RATIO_TIME_MAX_US + 1);
	ASSERT_INVALID(cluster.version.epoch, EPOCH_MAX + 1);
	ASSERT_INVALID(cluster.request.node, 99);
	ASSERT_INVALID(cluster.mode, CLUSTER_MODE_COUNT_);
	ASSERT_INVALID(cluster.ratio, RATIO_MAX + 1);
	ASSERT_INVALID(cluster.config_generation, EPOCH_MAX + 1);
	ASSERT_INVALID(desired_nodes[0].power, POWER_ACTION_COUNT_);
	ASSERT_INVALID(last_seen[0], EPOCH_MAX + 1);
	ASSERT_INVALID(resource_names[0][0], '\0');
	ASSERT_INVALID(resource_groups[0], 1);
	ASSERT_INVALID(monitor_names[0][NAME_SIZE - 1], 'x');
	ASSERT_INVALID(desired_monitors[0].version.epoch, EPOCH_MAX + 1);
	ASSERT_INVALID(desired_monitors[0].request.node, 254);
	assert_true(state_is_valid(&s));
}

static void check_salvaged_values(const uint8_t *slot, const struct durable_state *s)
{
	uint8_t sector[STATE_SECTOR_BYTES];
	struct salvaged_values remains;

	memcpy(sector, slot, sizeof sector);
	assert_true(state_salvage_sector(sector, &remains));
	assert_true(remains.generation == s->generation);
	assert_true(remains.epoch_reserve == s->epoch_reserve);
	assert_true(remains.incarnation == s->incarnation);
	assert_true(remains.lease_max_us == s->lease_max_us);
	for (size_t at = 0; at < sizeof sector; at += 7) {
		sector[at] ^= 1;
		assert_false(state_salvage_sector(sector, &remains));
		sector[at] ^= 1;
	}
	memcpy(sector, slot + (size_t)5 * STATE_SECTOR_BYTES, sizeof sector);
	assert_true(state_salvage_sector(sector, &remains));
	assert_true(remains.generation == s->generation);
	assert_int_equal(remains.epoch_reserve, 0);
}

TEST(values_salvaged_from_damaged_slot)
{
	uint8_t slot[STATE_SLOT_BYTES];
	struct durable_state s;

	sample_state(40, &s);
	state_encode_slot(&s, 39, slot);
	check_salvaged_values(slot, &s);
}

TEST(record_round_trip)
{
	uint8_t bytes[EVENT_RECORD_BYTES];
	struct ring_record in, out;
	struct event_record plain;

	for (uint64_t number = 1; number < 500; number++) {
		memset(&in, 0, sizeof in);
		sample_record(number, &in.record);
		in.sequence = number + 5;
		in.confirmed = number;
		ring_record_encode(&in, bytes);
		assert_int_equal(ring_record_decode(bytes, &out), 0);
		assert_true(sample_same_record(&in.record, &out.record));
		assert_int_equal(out.sequence, in.sequence);
		assert_int_equal(out.confirmed, in.confirmed);
		assert_int_equal(event_record_decode(bytes, &plain), 0);
		assert_true(sample_same_record(&in.record, &plain));
		assert_true(plain.number == number && plain.wall_us == number * 1000003 &&
			    plain.event.at.us == in.record.event.at.us &&
			    plain.event.arg[3] == in.record.event.arg[3] &&
			    plain.local_us == 1000 - (int64_t)number * 7 &&
			    plain.local_incarnation == number / 3 &&
			    strcmp(plain.event.text, in.record.event.text) == 0);
	}
}

TEST(every_damaged_byte_of_a_record_is_noticed)
{
	uint8_t bytes[EVENT_RECORD_BYTES];
	struct event_record record;

	sample_record(4711, &record);
	event_record_encode(&record, bytes);
	for (unsigned int bit = 0; bit < 8 * EVENT_RECORD_BYTES; bit++) {
		bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
		assert_int_equal(event_record_decode(bytes, &record), -EBADMSG);
		bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
	}
	assert_int_equal(event_record_decode(bytes, &record), 0);
}

/* These records have valid checksums, but values that the store never writes. */
TEST(record_values_out_of_range)
{
	static const struct {
		unsigned int at;
		uint8_t value;
	} cases[] = {{6, 0},	 {8, 2},   {10, 32}, {11, 77}, {12, 1},	 {72, 64},
		     {207, 'x'}, {112, 0}, {56, 2},  {64, 2},  {208, 2}, {216, 2}};
	uint8_t bytes[EVENT_RECORD_BYTES];
	struct event_record record;

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		sample_record(3, &record);
		record.event.group = GROUPS_MAX - 1;
		record.event.resource = RESOURCES_MAX - 1;
		event_record_encode(&record, bytes);
		bytes[cases[i].at] = cases[i].value;
		if (cases[i].at == 6)
			bytes[7] = GROUPS_MAX;
		put_u32(bytes + 508, crc32c(0, bytes, 508));
		assert_int_equal(event_record_decode(bytes, &record), -EBADMSG);
	}
	sample_record(3, &record);
	record.number = 0;
	event_record_encode(&record, bytes);
	assert_int_equal(event_record_decode(bytes, &record), -EBADMSG);
}

TEST(ring_header)
{
	uint8_t header[RING_HEADER_BYTES];
	uint32_t records = 0;

	ring_header_encode(8192, header);
	assert_int_equal(ring_header_decode(header, &records), 0);
	assert_int_equal(records, 8192);
	for (unsigned int at = 0; at < RING_HEADER_BYTES; at++) {
		header[at] ^= 0x10;
		assert_int_equal(ring_header_decode(header, &records), -EBADMSG);
		header[at] ^= 0x10;
	}
	ring_header_encode(STORE_RING_MIN - 1, header);
	assert_int_equal(ring_header_decode(header, &records), -EBADMSG);
	ring_header_encode(STORE_RING_MAX + 1, header);
	assert_int_equal(ring_header_decode(header, &records), -EBADMSG);
	ring_header_encode(STORE_RING_MAX, header);
	header[11] = 1;
	put_u32(header + RING_HEADER_BYTES - 4, crc32c(0, header, RING_HEADER_BYTES - 4));
	assert_int_equal(ring_header_decode(header, &records), -EPROTONOSUPPORT);
}
