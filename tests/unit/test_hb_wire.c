/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Tests that everything that is encoded for the wire decodes to the same values, in any number of
 * fragments.
 */

#include "hb/internal.h"
#include "tests/unit/hb_random.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdio.h>

static const struct hb_limits LARGEST = {.cluster_id = ~0ULL,
					 .n_nodes = NODES_MAX,
					 .n_groups = GROUPS_MAX,
					 .n_resources = RESOURCES_MAX,
					 .n_monitors = MONITORS_MAX,
					 .n_volumes = VOLUMES_MAX,
					 .objects_hash = ~1ULL};

/* The records that a receiver has reassembled from the fragments. */
struct assembly {
	struct heartbeat_records rows;
	/* Number of records received, including duplicates. */
	unsigned int groups, resources, nodes, monitors, fences, volumes;
};

/* Starts with no records. A fence record that never arrives counts as empty. */
static void start_assembly(struct assembly *as)
{
	*as = (struct assembly){};
	for (unsigned int i = 0; i < NODES_MAX; i++)
		as->rows.fences[i].executor = NODE_NONE;
}

static void add_fragment(struct assembly *as, const struct heartbeat *part)
{
	memcpy(as->rows.desired_groups + part->first_group, part->desired_groups,
	       part->n_groups * sizeof *part->desired_groups);
	memcpy(as->rows.observed_groups + part->first_group, part->observed_groups,
	       part->n_groups * sizeof *part->observed_groups);
	memcpy(as->rows.observed_resources + part->first_resource, part->observed_resources,
	       part->n_resources * sizeof *part->observed_resources);
	memcpy(as->rows.desired_nodes + part->first_node, part->desired_nodes,
	       part->n_nodes * sizeof *part->desired_nodes);
	memcpy(as->rows.desired_monitors + part->first_monitor, part->desired_monitors,
	       part->n_monitors * sizeof *part->desired_monitors);
	memcpy(as->rows.observed_monitors + part->first_monitor, part->observed_monitors,
	       part->n_monitors * sizeof *part->observed_monitors);
	memcpy(as->rows.fences + part->first_fence, part->fences,
	       part->n_fences * sizeof *part->fences);
	memcpy(as->rows.desired_volumes + part->first_volume, part->desired_volumes,
	       part->n_volumes * sizeof *part->desired_volumes);
	memcpy(as->rows.observed_volumes + part->first_volume, part->observed_volumes,
	       part->n_volumes * sizeof *part->observed_volumes);
	as->volumes += part->n_volumes;
	as->monitors += part->n_monitors;
	as->fences += part->n_fences;
	as->groups += part->n_groups;
	as->resources += part->n_resources;
	as->nodes += part->n_nodes;
}

static bool has_fence_records(const struct heartbeat_records *rows, const struct hb_limits *limits)
{
	for (unsigned int i = 0; i < limits->n_nodes; i++) {
		const struct fence_target_record *row = &rows->fences[i];

		if (row->executor_epoch || row->off_incarnation || row->state || row->check)
			return true;
	}
	return false;
}

/* Clears the fields that the previous wire version cannot express. */
static void clear_site_fields(struct heartbeat_header *head)
{
	head->etcd_ok = false;
	head->site_lease_left = 0;
	head->cluster.site = SITE_PASSIVE;
	head->cluster.site_term = 0;
	if (head->request.kind == REQUEST_SITE_PROMOTE || head->request.kind == REQUEST_SITE_DEMOTE)
		head->request = (struct request){};
}

static void check_round_trip(uint64_t seed, const struct hb_limits *limits, bool most)
{
	static struct heartbeat_records rows, scratch;
	static struct assembly as;
	struct rng rng = {seed};
	struct heartbeat v;
	struct hb_cursor cursor = {};
	struct hb_keys keys = make_test_keys('1', '2');
	unsigned int part = 0;

	rng_heartbeat(&rng, limits, most, &rows, &v);
	if (seed % 3 == 0)
		clear_site_fields(&v.header);
	if (seed % 3 == 2 && limits->n_nodes < NODES_MAX) {
		v.header.cluster.voters = node_bit(v.header.node);
		v.header.cluster.may_lack_records = seed & 1;
	}
	for (unsigned int i = 0; i < limits->n_groups; i++)
		rows.observed_groups[i].unmet_prereq = (uint8_t)((i + seed) % PREREQ_COUNT_);
	keys.sign = seed & 1;
	start_assembly(&as);
	do {
		uint8_t datagram[HB_DATAGRAM_MAX];
		size_t n = hb_wire_encode_heartbeat(&v, limits, &keys, &cursor, datagram);
		struct hb_decoded d;

		assert_true(n <= HB_DATAGRAM_MAX);
		assert_true(part < HB_PARTS_MAX);
		assert_int_equal(datagram[4], v.header.cluster.voters ? WIRE_MAJOR
					      : seed % 3	      ? WIRE_MAJOR_ALL_VOTERS
								      : WIRE_MAJOR_NO_SITES);
		memset(&d, POISON_BYTE, sizeof d);
		memset(&scratch, POISON_BYTE, sizeof scratch);
		assert_int_equal(hb_wire_decode(&(struct hb_datagram){datagram, n}, limits, &keys,
						&scratch, &d),
				 HB_OK);
		assert_int_equal(d.type, HB_MESSAGE_HEARTBEAT);
		assert_int_equal(d.part, part++);
		assert_int_equal(d.from, v.header.node);
		assert_int_equal(d.newest_key, keys.id[0]);
		assert_true(d.incarnation == v.header.incarnation);
		assert_true(d.sequence == v.header.sequence);
		assert_same_header(&v.header, &d.heartbeat.header);
		add_fragment(&as, &d.heartbeat);
	} while (cursor.part > 0);
	assert_int_equal(cursor.section + cursor.record, 0);
	assert_same_records(&rows, &as.rows, limits);
	assert_int_equal(as.groups, limits->n_groups);
	assert_int_equal(as.resources, limits->n_resources);
	assert_int_equal(as.nodes, limits->n_nodes);
	assert_int_equal(as.monitors, limits->n_monitors);
	assert_int_equal(as.volumes, limits->n_volumes);
	assert_int_equal(as.fences, has_fence_records(&rows, limits) ? limits->n_nodes : 0);
}

/* Even when every record has its maximum size, each fragment carries at least one record. */
TEST(roundtrip_fullest)
{
	static struct heartbeat_records rows, scratch;
	static struct assembly as;
	struct rng rng = {4};
	struct hb_cursor cursor = {};
	uint8_t body[HB_BODY_MAX];
	struct heartbeat v, back = {};
	unsigned int parts = 0;

	rng_heartbeat(&rng, &LARGEST, true, &rows, &v);
	v.header.request = (struct request){.kind = REQUEST_NODE_STOP};
	for (unsigned int i = 0; i < GROUPS_MAX; i++) {
		memset(rows.desired_groups[i].stopped, 0xff, RESOURCES_MAX / 8);
		rows.desired_groups[i].restarting = 0;
	}
	for (unsigned int i = 0; i < MONITORS_MAX; i++) {
		rows.desired_monitors[i].version.epoch = 1;
		rows.observed_monitors[i].restarts = 1;
	}
	for (unsigned int i = 0; i < NODES_MAX; i++)
		rows.fences[i] = (struct fence_target_record){
			.executor_epoch = EPOCH_MAX - 1, .off_incarnation = 1, .executor = 31};
	start_assembly(&as);
	do {
		size_t n = hb_wire_body_encode(&v, &LARGEST, &cursor, body, sizeof body);

		assert_true(hb_wire_body_decode(body, n, &LARGEST, &scratch, &back));
		assert_true(back.header.n_replies > 0);
		assert_true(back.n_groups + back.n_resources + back.n_nodes + back.n_monitors +
				    back.n_fences + back.n_volumes >
			    0);
		add_fragment(&as, &back);
		assert_true(++parts < HB_PARTS_MAX);
	} while (cursor.part > 0);
	assert_same_records(&rows, &as.rows, &LARGEST);
	print_message("fullest vector: %u parts\n", parts);
}

static void make_realistic(const struct hb_limits *limits, struct heartbeat_records *rows,
			   struct heartbeat *v)
{
	struct rng rng = {5};

	rng_heartbeat(&rng, limits, false, rows, v);
	v->header.request = (struct request){};
	v->header.n_replies = 0;
	for (unsigned int i = 0; i < limits->n_groups; i++) {
		memset(rows->desired_groups[i].stopped, 0, RESOURCES_MAX / 8);
		rows->desired_groups[i].restarting = 0;
	}
	for (unsigned int i = 0; i < limits->n_monitors; i++) {
		rows->desired_monitors[i] = (struct monitor_desired){};
		rows->observed_monitors[i] = (struct monitor_observed){.status = MONITOR_NORMAL};
	}
	for (unsigned int i = 0; i < limits->n_nodes; i++)
		rows->fences[i] = (struct fence_target_record){.executor = NODE_NONE,
							       .check = FENCE_CHECK_NORMAL};
}

/* Checks the fragment counts that docs/design/wire.md promises for realistic clusters. */
TEST(fragment_counts_match_documentation)
{
	static const struct {
		struct hb_limits limits;
		unsigned int parts;
		bool lean;
	} cases[] = {
		{{.n_nodes = 3, .n_groups = 10, .n_resources = 30, .n_monitors = 50}, 1, false},
		{{.n_nodes = 3, .n_groups = 4, .n_resources = 40, .n_monitors = 500}, 1, false},
		{{.n_nodes = 32, .n_groups = 128, .n_resources = 512, .n_monitors = 512},
		 61,
		 false},
		{{.n_nodes = 32, .n_groups = 128, .n_resources = 512, .n_monitors = 512}, 10, true},
	};
	static struct heartbeat_records rows;
	uint8_t body[HB_BODY_MAX];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct hb_cursor cursor = {.use_continuation = cases[i].lean};
		unsigned int parts = 0;
		struct heartbeat v;

		make_realistic(&cases[i].limits, &rows, &v);
		do {
			assert_true(hb_wire_body_encode(&v, &cases[i].limits, &cursor, body,
							sizeof body) > 0);
			parts++;
		} while (cursor.part > 0);
		assert_int_equal(parts, cases[i].parts);
	}
}

/*
 * The object indexes of a peer with a different configuration cannot be interpreted, but its
 * heartbeat is still accepted (C3).
 */
TEST(peer_with_other_objects_is_decoded)
{
	static struct heartbeat_records rows, scratch;
	static uint8_t body[65536];
	struct hb_limits smaller = LARGEST;
	struct rng rng = {6};
	struct hb_cursor cursor = {};
	struct heartbeat v, back = {};
	size_t n;

	rng_heartbeat(&rng, &LARGEST, true, &rows, &v);
	v.header.request = (struct request){.kind = REQUEST_GROUP_STOP, .group = GROUPS_MAX - 1};
	n = hb_wire_body_encode(&v, &LARGEST, &cursor, body, sizeof body);
	smaller.n_groups = smaller.n_resources = smaller.n_monitors = smaller.n_volumes = 1;
	assert_false(hb_wire_body_decode(body, n, &smaller, &scratch, &back));
	smaller.objects_hash++;
	assert_true(hb_wire_body_decode(body, n, &smaller, &scratch, &back));
	assert_int_equal(back.header.request.kind, REQUEST_NONE);
	assert_int_equal(back.n_groups + back.n_resources + back.n_monitors + back.n_volumes, 0);
	assert_int_equal(back.n_nodes, NODES_MAX);
	v.header.request = back.header.request;
	v.header.n_replies = back.header.n_replies;
	assert_same_header(&v.header, &back.header);
}

/* Each fragment carries the next replies in rotation, independently of the records. */
TEST(replies_rotate_through_fragments)
{
	static struct heartbeat_records rows, scratch;
	struct rng rng = {3};
	struct hb_cursor cursor = {};
	struct heartbeat v, back = {};
	uint8_t body[HB_BODY_MAX];
	unsigned int next = 0;

	rng_heartbeat(&rng, &LARGEST, true, &rows, &v);
	for (unsigned int iteration = 0; iteration < 500; iteration++) {
		size_t n;

		/* The number of replies changes as nodes send requests. */
		if (iteration % 100 == 0)
			v.header.n_replies = (uint8_t[]){32, 0, 8, 9, 31}[iteration / 100];
		n = hb_wire_body_encode(&v, &LARGEST, &cursor, body, sizeof body);
		assert_true(hb_wire_body_decode(body, n, &LARGEST, &scratch, &back));
		if (next >= v.header.n_replies)
			next = 0;
		assert_true(back.header.n_replies > 0 || v.header.n_replies == 0);
		for (unsigned int i = 0; i < back.header.n_replies; i++, next++) {
			assert_true(next < v.header.n_replies);
			ASSERT_SAME(&back.header.replies[i], &v.header.replies[next], 1);
		}
		if (next >= v.header.n_replies)
			next = 0;
	}
}

TEST(roundtrip_small)
{
	for (uint64_t seed = 0; seed < 3000; seed++)
		check_round_trip(seed, &SMALL_LIMITS, false);
}

TEST(roundtrip_largest)
{
	for (uint64_t seed = 0; seed < 100; seed++)
		check_round_trip(seed, &LARGEST, seed % 2);
}

TEST(roundtrip_any_size)
{
	for (uint64_t seed = 0; seed < 1000; seed++) {
		struct rng rng = {~seed};
		struct hb_limits limits = {
			.cluster_id = rng_next(&rng),
			.n_nodes = (uint8_t)(1 + rng_below(&rng, NODES_MAX)),
			.n_groups = (uint16_t)rng_below(&rng, GROUPS_MAX + 1),
			.n_resources = (uint16_t)rng_below(&rng, RESOURCES_MAX + 1),
			.n_monitors = (uint16_t)rng_below(&rng, MONITORS_MAX + 1),
			.n_volumes = (uint16_t)rng_below(&rng, VOLUMES_MAX + 1),
			.objects_hash = rng_next(&rng),
		};

		check_round_trip(seed, &limits, rng_below(&rng, 2));
	}
}

/* The simulator sends only the body, in a buffer that is large enough for all records. */
TEST(large_buffer_takes_all_records)
{
	static struct heartbeat_records rows, scratch;
	static uint8_t body[65536];
	struct rng rng = {1};
	struct hb_cursor cursor = {};
	struct heartbeat v, back = {};
	size_t n;

	rng_heartbeat(&rng, &LARGEST, false, &rows, &v);
	v.header.n_replies = 0;
	rows.fences[0].off_incarnation = 1;
	n = hb_wire_body_encode(&v, &LARGEST, &cursor, body, sizeof body);
	assert_int_equal(cursor.part, 0);
	assert_true(hb_wire_body_decode(body, n, &LARGEST, &scratch, &back));
	assert_same_header(&v.header, &back.header);
	assert_int_equal(back.n_groups, GROUPS_MAX);
	assert_same_records(&rows, &scratch, &LARGEST);
	for (size_t size = 0; size < 1000; size++)
		assert_int_equal(hb_wire_body_encode(&v, &LARGEST, &cursor, body, size), 0);
}

/*
 * When a fence request ends, its record becomes empty. As long as at least one fence record is in
 * use, the empty records must be sent too. This also applies to a fragment in which all fence
 * records are empty.
 */
TEST(empty_fence_records_are_sent_too)
{
	static struct heartbeat_records rows, scratch;
	struct rng rng = {9};
	struct hb_cursor cursor = {};
	struct heartbeat v, back = {};
	uint8_t body[HB_BODY_MAX];
	unsigned int parts = 0, received = 0;
	size_t bare;

	rng_heartbeat(&rng, &LARGEST, false, &rows, &v);
	v.header.request = (struct request){};
	v.header.n_replies = 0;
	v.n_groups = v.n_resources = v.n_nodes = v.n_monitors = v.n_volumes = 0;
	for (unsigned int i = 0; i < NODES_MAX; i++)
		rows.fences[i] = (struct fence_target_record){.executor = NODE_NONE};
	bare = hb_wire_body_encode(&v, &LARGEST, &cursor, body, sizeof body);
	assert_int_equal(cursor.part, 0);
	rows.fences[3].check = FENCE_CHECK_NORMAL;
	do {
		size_t n = hb_wire_body_encode(&v, &LARGEST, &cursor, body,
					       bare + SECTION_BYTES + RECORDS_FIXED_BYTES + 8);

		assert_true(hb_wire_body_decode(body, n, &LARGEST, &scratch, &back));
		assert_int_equal(back.first_fence, received);
		for (unsigned int i = 0; i < back.n_fences; i++, received++) {
			assert_int_equal(back.fences[i].executor, NODE_NONE);
			assert_int_equal(back.fences[i].check,
					 received == 3 ? FENCE_CHECK_NORMAL : 0);
		}
		parts++;
	} while (cursor.part > 0);
	assert_int_equal(received, NODES_MAX);
	assert_int_equal(parts, 4);
	rows.fences[3].check = FENCE_CHECK_NONE;
	assert_int_equal(hb_wire_body_encode(&v, &LARGEST, &cursor, body, sizeof body), bare);
}

TEST(event_message_round_trip)
{
	static uint8_t data[HB_EVENT_MSG_MAX + 1];
	uint8_t datagram[HB_DATAGRAM_MAX];
	struct hb_keys keys = make_test_keys('1', '2');
	static struct heartbeat_records scratch;
	struct hb_decoded d;

	for (size_t i = 0; i < sizeof data; i++)
		data[i] = (uint8_t)(i * 7);
	for (size_t n = 0; n <= HB_EVENT_MSG_MAX; n += 100) {
		struct hb_event_msg blob = {.from = 2,
					    .to = 1,
					    .incarnation = 5,
					    .to_incarnation = 6,
					    .sequence = n,
					    .data = data,
					    .n = n};
		int r = hb_wire_encode_event_msg(&blob, &SMALL_LIMITS, &keys, datagram);

		assert_true(r > 0);
		assert_int_equal(hb_wire_decode(&(struct hb_datagram){datagram, (size_t)r},
						&SMALL_LIMITS, &keys, &scratch, &d),
				 HB_OK);
		assert_int_equal(d.type, HB_MESSAGE_EVENTS);
		assert_int_equal(d.from, 2);
		assert_int_equal(d.event_msg.to, 1);
		assert_int_equal(d.incarnation, 5);
		assert_int_equal(d.event_msg.to_incarnation, 6);
		assert_int_equal(d.sequence, n);
		assert_int_equal(d.event_msg.n, n);
		assert_memory_equal(d.event_msg.data, data, n);
		blob.to = 3;
		r = hb_wire_encode_event_msg(&blob, &SMALL_LIMITS, &keys, datagram);
		assert_int_equal(hb_wire_decode(&(struct hb_datagram){datagram, (size_t)r},
						&SMALL_LIMITS, &keys, &scratch, &d),
				 HB_DROP_FORMAT);
	}
	assert_int_equal(
		hb_wire_encode_event_msg(&(struct hb_event_msg){.data = data, .n = sizeof data},
					 &SMALL_LIMITS, &keys, datagram),
		-EMSGSIZE);
}

/*
 * The directory of the fuzz target's seeds. They must be valid datagrams, or the target would fuzz
 * only the header. After a format change, run: HB_WRITE_SEEDS=1 build/test/test_hb_wire
 */
#define SEEDS "tests/fuzz/corpus/wire"

static const struct hb_keys SEED_KEYS = {.n = 1, .id = {0x01020304}, .key = {{1, 2, 3}}};
/* These entries must match the first entries of the limits in fuzz_wire.c. */
static const struct hb_limits SEED_LIMITS[] = {{7, 3, 2, 5, 4, 2, 0},
					       {7, 32, 128, 512, 512, 64, 0},
					       {7, 1, 0, 0, 0, 0, 0},
					       {7, 8, 16, 40, 60, 3, 0}};

static void check_seed(const char *name, size_t limits, const uint8_t *datagram, size_t n)
{
	uint8_t expected[HB_DATAGRAM_MAX + 1], found[HB_DATAGRAM_MAX + 2];
	static struct heartbeat_records scratch;
	struct hb_decoded d;
	char path[256];
	FILE *f;
	size_t r;

	expected[0] = (uint8_t)limits;
	memcpy(expected + 1, datagram, n);
	(void)snprintf(path, sizeof path, "%s/%s", SEEDS, name);
	f = fopen(path, getenv("HB_WRITE_SEEDS") ? "we" : "re");
	if (!f)
		fail_msg("%s: %s (run from the top folder)", path, strerror(errno));
	if (getenv("HB_WRITE_SEEDS")) {
		assert_int_equal(fwrite(expected, 1, n + 1, f), n + 1);
		assert_int_equal(fclose(f), 0);
		return;
	}
	r = fread(found, 1, sizeof found, f);
	assert_int_equal(fclose(f), 0);
	if (r != n + 1 || memcmp(found, expected, r) != 0)
		fail_msg("%s is of another format: write it again", path);
	assert_int_equal(hb_wire_decode(&(struct hb_datagram){found + 1, r - 1},
					&SEED_LIMITS[limits], &SEED_KEYS, &scratch, &d),
			 HB_OK);
}

TEST(fuzz_seeds_are_up_to_date)
{
	static struct heartbeat_records rows;
	uint8_t datagram[HB_DATAGRAM_MAX];
	struct hb_event_msg blob = {.from = 1,
				    .to = 2,
				    .incarnation = 5,
				    .to_incarnation = 6,
				    .sequence = 9,
				    .data = (const uint8_t *)"hello",
				    .n = 5};

	for (size_t i = 0; i < sizeof SEED_LIMITS / sizeof *SEED_LIMITS; i++) {
		struct rng rng = {i + 1};
		struct hb_cursor cursor = {};
		struct heartbeat v;
		unsigned int part = 0;
		char name[64];

		rng_heartbeat(&rng, &SEED_LIMITS[i], i != 3, &rows, &v);
		do {
			size_t n = hb_wire_encode_heartbeat(&v, &SEED_LIMITS[i], &SEED_KEYS,
							    &cursor, datagram);

			(void)snprintf(name, sizeof name, "vector-%u-nodes-part-%u",
				       SEED_LIMITS[i].n_nodes, part);
			if (i != 1 || part % 64 == 0 || cursor.part == 0)
				check_seed(name, i, datagram, n);
			part++;
		} while (cursor.part > 0);
	}
	check_seed("blob", 0, datagram,
		   (size_t)hb_wire_encode_event_msg(&blob, &SEED_LIMITS[0], &SEED_KEYS, datagram));
}
