/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What becomes of the instance of a service that runs on all nodes (rules G40 to G47). */
#include "include/instance.h"
#include "tests/unit/test.h"

#define SECOND 1000000ULL

static const struct instance_facts wanted = {.settled = true, .wanted = true, .leased = true};
static const struct instance_facts stopped = {.settled = true, .leased = true};
static const struct instance_facts alone = {.wanted = true}; /* no quorum */

static ha_time at(uint64_t seconds)
{
	return (ha_time){seconds * SECOND};
}

#define assert_next(i, facts, seconds, step) \
	assert_int_equal(instance_next(i, &(facts), at(seconds)), step)

static struct instance make_up(void)
{
	struct instance i = {0};

	assert_next(&i, wanted, 1, INSTANCE_START);
	assert_next(&i, wanted, 1, INSTANCE_NOTHING);
	instance_done(&i, true, at(2));
	assert_next(&i, wanted, 2, INSTANCE_NOTHING);
	return i;
}

static struct instance make_promoted(void)
{
	struct instance i = make_up();

	instance_order(&i, INSTANCE_PROMOTE);
	assert_next(&i, wanted, 3, INSTANCE_PROMOTE);
	instance_done(&i, true, at(4));
	assert_next(&i, wanted, 4, INSTANCE_SUCCEEDED);
	assert_next(&i, wanted, 4, INSTANCE_NOTHING);
	return i;
}

TEST(by_itself)
{
	struct instance i = {0};
	struct instance_facts facts = wanted;

	assert_next(&i, alone, 1, INSTANCE_NOTHING);
	facts.alone = true; /* what it depends on is not up */
	assert_next(&i, facts, 1, INSTANCE_NOTHING);
	i = make_up();
	assert_next(&i, alone, 3, INSTANCE_NOTHING);
	facts = stopped;
	facts.used = true;
	assert_next(&i, facts, 3, INSTANCE_NOTHING);
	assert_next(&i, stopped, 3, INSTANCE_STOP);
	instance_done(&i, true, at(4));
	assert_next(&i, stopped, 4, INSTANCE_NOTHING);
	assert_int_equal(instance_mark(&i), 0);
	i = make_up();
	facts = alone; /* its node leaves, and nobody waits for a quorum */
	facts.leaves = true;
	assert_next(&i, facts, 3, INSTANCE_STOP);
}

TEST(promoted)
{
	struct instance i = make_promoted();

	assert_next(&i, stopped, 5, INSTANCE_NOTHING); /* the core orders that */
	instance_order(&i, INSTANCE_DEMOTE);
	assert_next(&i, alone, 5, INSTANCE_DEMOTE);
	instance_done(&i, true, at(6));
	assert_next(&i, alone, 6, INSTANCE_SUCCEEDED);
	assert_true(i.up);
	instance_order(&i, INSTANCE_DEMOTE);
	assert_next(&i, alone, 6, INSTANCE_SUCCEEDED);
}

TEST(started_for_it)
{
	struct instance i = {0};
	struct instance_facts late = wanted;

	instance_order(&i, INSTANCE_PROMOTE);
	assert_next(&i, wanted, 1, INSTANCE_START);
	instance_done(&i, true, at(2));
	late.leased = false; /* the lease has ended, and the core does not know it yet */
	assert_next(&i, late, 2, INSTANCE_FAILED);
	assert_false(i.promoted);
	instance_order(&i, INSTANCE_PROMOTE);
	assert_next(&i, wanted, 3, INSTANCE_PROMOTE);
}

TEST(not_demoted)
{
	struct instance i = make_promoted();

	instance_order(&i, INSTANCE_DEMOTE);
	assert_next(&i, wanted, 5, INSTANCE_DEMOTE);
	instance_done(&i, false, at(6));
	assert_next(&i, wanted, 6, INSTANCE_STOP);
	instance_done(&i, false, at(7));
	assert_next(&i, wanted, 7, INSTANCE_FAILED);
	assert_true(i.promoted);
	assert_next(&i, wanted, 70, INSTANCE_NOTHING); /* until the core tries again */
	instance_order(&i, INSTANCE_DEMOTE);
	assert_next(&i, wanted, 70, INSTANCE_STOP);
	instance_done(&i, true, at(71));
	assert_next(&i, wanted, 71, INSTANCE_SUCCEEDED);
	assert_next(&i, wanted, 71, INSTANCE_START);
}

TEST(given_up)
{
	struct instance i = {0};

	instance_order(&i, INSTANCE_PROMOTE);
	assert_next(&i, wanted, 1, INSTANCE_START);
	assert_false(instance_give_up(&i)); /* the start goes on, as a standby */
	assert_next(&i, wanted, 2, INSTANCE_FAILED);
	instance_order(&i, INSTANCE_DEMOTE);
	assert_next(&i, wanted, 2, INSTANCE_SUCCEEDED);
	instance_done(&i, true, at(3));
	assert_true(i.up);
	instance_order(&i, INSTANCE_PROMOTE);
	assert_next(&i, wanted, 4, INSTANCE_PROMOTE);
	assert_true(instance_give_up(&i));
	assert_next(&i, wanted, 5, INSTANCE_NOTHING);
	instance_done(&i, false, at(5));
	assert_next(&i, wanted, 5, INSTANCE_FAILED);
	instance_order(&i, INSTANCE_DEMOTE); /* it may be promoted */
	assert_next(&i, wanted, 5, INSTANCE_DEMOTE);
}

TEST(lost)
{
	struct instance i = make_promoted();

	assert_true(instance_lost(&i, at(5)));
	assert_next(&i, wanted, 5, INSTANCE_NOTHING); /* the core restarts it */
	instance_order(&i, INSTANCE_DEMOTE);
	assert_next(&i, wanted, 5, INSTANCE_STOP);
	instance_done(&i, true, at(5));
	assert_next(&i, wanted, 5, INSTANCE_SUCCEEDED);
	i = make_up();
	assert_false(instance_lost(&i, at(5)));
	assert_next(&i, wanted, 5, INSTANCE_STOP);
	instance_done(&i, true, at(5));
	assert_next(&i, wanted, 5, INSTANCE_START); /* the first time at once */
}

/* Each failure waits for longer, but for a group that nobody has. */
TEST(again)
{
	struct instance_facts needed = wanted;
	struct instance i = {0};

	for (uint64_t k = 0, now = 100, wait = 0; k < 8; k++) {
		assert_int_equal(instance_is_down(&i), k > 1);
		if (wait)
			assert_next(&i, wanted, now + wait - 1, INSTANCE_NOTHING);
		now += wait;
		assert_next(&i, wanted, now, INSTANCE_START);
		instance_done(&i, false, at(now));
		assert_next(&i, wanted, now, INSTANCE_STOP);
		instance_done(&i, true, at(now));
		wait = !wait && k == 0 ? 0 : k == 1 ? 10 : wait >= 160 ? 300 : 2 * wait;
	}
	needed.needed = true;
	assert_next(&i, needed, 5000, INSTANCE_START);
	instance_done(&i, false, at(5000));
	assert_next(&i, needed, 5000, INSTANCE_STOP);
	instance_done(&i, true, at(5000));
	assert_next(&i, needed, 5000, INSTANCE_NOTHING);
	assert_next(&i, needed, 5001, INSTANCE_START);
	instance_done(&i, true, at(5002));
	assert_false(instance_is_down(&i));
}

TEST(next_agent)
{
	struct instance i = make_promoted(), next;

	instance_restore(&next, instance_mark(&i));
	assert_true(next.up && next.promoted);
	instance_order(&next, INSTANCE_DEMOTE);
	assert_next(&next, wanted, 5, INSTANCE_DEMOTE);
	instance_restore(&next, instance_mark(&next)); /* died meanwhile */
	assert_true(next.up && next.promoted);
	i = (struct instance){0};
	assert_next(&i, wanted, 1, INSTANCE_START);
	instance_restore(&next, instance_mark(&i));
	assert_true(!next.up && next.dirty);
	assert_next(&next, wanted, 1, INSTANCE_STOP);
}
