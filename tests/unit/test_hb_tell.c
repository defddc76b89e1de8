/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who is sent which rows of a vector (docs/wire.md, Parts). */

#include "tests/unit/hb_vector.h"
#include "tests/unit/test.h"

static const struct hb_limits MANY = {.n_nodes = 32, .n_groups = 50, .n_resources = 50};

#define NEW	  node_bit(9) /* a node that lacks rows */
#define TO	  0xfffffffeU /* all but node 0, who sends */
#define PARTS_MAX 100

struct sending {
	struct hb_teller teller;
	struct vector_rows rows;
	struct vector v;
	/* the newest sending */
	unsigned int parts;	     /* all of them */
	unsigned int to[2];	     /* to node 1, and to NEW */
	node_mask has_group[50];     /* by group: who was sent its row */
	bool seen[2][PARTS_MAX + 1]; /* part numbers, likewise */
};

static void take(struct sending *s, const struct vector *part, node_mask to, uint16_t number)
{
	s->parts++;
	assert_true(number < PARTS_MAX);
	for (unsigned int i = 0; i < 2; i++) {
		if (!(to & (i ? NEW : node_bit(1))))
			continue;
		s->to[i]++;
		assert_false(s->seen[i][number]); /* else it would be taken for a repetition */
		s->seen[i][number] = true;
	}
	for (unsigned int g = 0; g < part->n_groups; g++)
		s->has_group[part->first_group + g] |= to;
}

static void send_rows(struct sending *s, node_mask whole, bool beat)
{
	static struct vector_rows rows;
	static struct vector part;
	struct hb_cursor *cursor;
	node_mask to;

	s->parts = s->to[0] = s->to[1] = 0;
	memset(s->has_group, 0, sizeof s->has_group);
	memset(s->seen, 0, sizeof s->seen);
	s->v.head.sequence++;
	hb_tell_begin(&s->teller, &s->v, &MANY, &(struct hb_telling){TO, whole, beat, false});
	while ((cursor = hb_tell_next(&s->teller, &to))) {
		uint8_t body[HB_BODY_MAX];
		uint16_t number = cursor->part;
		size_t n = hb_wire_body_encode(&s->v, &MANY, cursor, body, sizeof body);

		assert_true(hb_wire_body_decode(body, n, &MANY, &rows, &part));
		take(s, &part, to, number);
	}
}

static struct sending *start(void)
{
	static struct sending s;
	struct rng rng = {1};

	s = (struct sending){};
	rng_vector(&rng, &MANY, false, &s.rows, &s.v);
	s.v.head.node = 0;
	s.v.head.sequence = 1;
	s.v.head.n_answers = 0;
	s.v.head.installed = (struct view){.epoch = 7, .members = 3, .coordinator = 1};
	send_rows(&s, 0, true);
	return &s;
}

static void change_group(struct sending *s, unsigned int group)
{
	s->rows.group_actuals[group].since.us ^= 1;
	s->v.head.actual_digest++;
}

/* Nothing has changed: a part with each beat, and all rows after some of them. */
TEST(turn)
{
	struct sending *s = start();
	node_mask had[50] = {0};
	unsigned int beats = 0, missing;

	do {
		send_rows(s, 0, true);
		assert_int_equal(s->parts, 1);
		missing = 0;
		for (unsigned int g = 0; g < 50; g++) {
			had[g] |= s->has_group[g];
			missing += had[g] != TO;
		}
		assert_true(++beats < PARTS_MAX);
	} while (missing);
	assert_true(beats > 10);
}

/* What changes goes to all at once, and with the next beats; and nothing else does. */
TEST(change)
{
	struct sending *s = start();

	change_group(s, 3);
	change_group(s, 40);
	send_rows(s, 0, false);
	assert_int_equal(s->parts, 2);
	assert_int_equal(s->has_group[3], TO);
	assert_int_equal(s->has_group[40], TO);
	assert_int_equal(s->has_group[20], 0);
	for (unsigned int beat = 0; beat < HB_TELL_BEATS; beat++) {
		send_rows(s, 0, true);
		assert_int_equal(s->has_group[3], TO);
		assert_int_equal(s->parts, 3); /* and the next one in turn */
	}
	send_rows(s, 0, true);
	assert_int_equal(s->parts, 1);
}

/* Many nodes learn each row from its writer: were each to pass it on to all, their number squared
 * would be sent. */
TEST(passed_on)
{
	struct sending *s = start();

	s->rows.group_intents[3].version = (struct version){7, 1};
	s->v.head.intent_digest++;
	send_rows(s, 0, false);
	assert_int_equal(s->parts, 1);
	s->v.head.installed.coordinator = 0;
	s->rows.group_intents[4].version = (struct version){7, 2};
	s->v.head.intent_digest++;
	send_rows(s, 0, false);
	assert_int_equal(s->has_group[4], TO);
}

/* Who lacks rows gets all of them, and nobody else does. */
TEST(whole)
{
	struct sending *s = start();

	send_rows(s, NEW, true);
	for (unsigned int g = 0; g < 50; g++)
		assert_true(s->has_group[g] & NEW);
	assert_true(s->to[1] > 10);
	assert_int_equal(s->to[0], 1);
}

/* A small cluster has one datagram for all that there is to say. */
TEST(small)
{
	static struct vector_rows rows;
	struct hb_teller teller = {};
	struct rng rng = {1};
	struct vector v;
	node_mask to;

	rng_vector(&rng, &SMALL, false, &rows, &v);
	v.head.n_answers = 0;
	for (unsigned int i = 0; i < 5; i++) {
		uint8_t body[HB_BODY_MAX];
		unsigned int parts = 0;
		struct hb_cursor *cursor;

		v.head.actual_digest++;
		rows.group_actuals[0].since.us ^= 1;
		hb_tell_begin(&teller, &v, &SMALL,
			      &(struct hb_telling){6, i % 2 ? 4 : 0, i % 3, false});
		for (; (cursor = hb_tell_next(&teller, &to)); parts++)
			assert_true(hb_wire_body_encode(&v, &SMALL, cursor, body, sizeof body));
		assert_int_equal(parts, 1);
		assert_int_equal(to, 6);
	}
}
