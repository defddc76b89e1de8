/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who can write to a disk (docs/disk.md, E1 to E12), while any command goes wrong. */
#include "include/reserve.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "scsi_target.h"
#include "tests/unit/test.h"

#define COMMANDS 40 /* more than any of it takes */

static const struct reserve_disks disk = {.n = 1, .name = {"null"}}; /* any that can be opened */
static char why[RESERVE_WHY_SIZE];

/* In the place of the system's. */
int nanosleep(const struct timespec *time, struct timespec *left)
{
	(void)time, (void)left;
	return 0;
}

/* Host i is node i + 1. */
static struct reserve_node node(int i, uint32_t epoch)
{
	static const char *const names[] = {"n1", "n2", "n3", "n4"};

	target.host = i;
	return (struct reserve_node){
		.cluster = "c", .name = names[i], .epoch = epoch, .nodes = "n1,n2,n3", .off = ""};
}

static enum reserve_result take(int i, uint32_t epoch)
{
	struct reserve_node n = node(i, epoch);

	return reserve_take(&disk, &n, why);
}

static enum reserve_result look(int i)
{
	struct reserve_node n = node(i, 0);

	return reserve_look(&disk, &n, why);
}

static enum reserve_result leave(int i)
{
	struct reserve_node n = node(i, 0);

	return reserve_leave(&disk, &n, why);
}

/* Only host i can write. */
static bool has_it(int i)
{
	for (int k = 0; k < TARGET_HOSTS; k++)
		if ((target.key[k] != 0) != (k == i))
			return false;
	return target.holder == i && target.type == 5;
}

static int setup(void **state)
{
	(void)state;
	target_reset();
	return 0;
}

TEST(one_node, setup)
{
	assert_int_equal(look(0), RESERVE_TAKEN);
	assert_non_null(strstr(why, "reservation is gone"));
	assert_int_equal(take(0, 7), RESERVE_DONE);
	assert_true(has_it(0));
	assert_int_equal(target.key[0], reserve_key("c", "n1", 7));
	assert_int_equal(look(0), RESERVE_DONE);
	assert_int_equal(take(0, 9), RESERVE_DONE); /* another resource of the group */
	assert_true(has_it(0));
	assert_int_equal(leave(0), RESERVE_DONE);
	assert_int_equal(target.key[0], 0);
	assert_int_equal(target.holder, -1);
	assert_int_equal(leave(0), RESERVE_DONE);
}

/* Who was cut off finds out, and does not take it back: the cluster has gone on without it. */
TEST(taken_over, setup)
{
	assert_int_equal(take(0, 7), RESERVE_DONE);
	assert_int_equal(take(1, 8), RESERVE_DONE);
	assert_true(has_it(1));
	assert_int_equal(look(0), RESERVE_TAKEN);
	assert_string_equal(why, "n2 has taken the disk");
	assert_int_equal(take(0, 7), RESERVE_TAKEN);
	assert_string_equal(why, "n2 has taken the disk");
	assert_int_equal(leave(0), RESERVE_DONE);
	assert_true(has_it(1));
	assert_int_equal(take(0, 9), RESERVE_DONE);
	assert_true(has_it(0));
}

/* A disk that is not reached has not said that the reservation is gone, nor that somebody is cut
 * off. */
TEST(out_of_reach, setup)
{
	struct reserve_node n;

	assert_int_equal(take(0, 7), RESERVE_DONE);
	target.away = true;
	assert_int_equal(look(0), RESERVE_FAILED);
	assert_string_equal(why, "/dev/null: no answer");
	n = node(1, 0);
	assert_int_equal(reserve_expel(&disk, &n, "n1", why), RESERVE_FAILED);
	assert_int_equal(reserve_see(&disk, &n, "n1", why), RESERVE_FAILED);
	assert_int_equal(take(1, 8), RESERVE_FAILED);
	target.away = false;
	assert_int_equal(look(0), RESERVE_DONE);
}

/* Epochs are compared as serial numbers; whoever is off has no say. */
TEST(whose_key, setup)
{
	struct reserve_node n;

	assert_int_equal(take(0, UINT32_MAX), RESERVE_DONE);
	assert_int_equal(take(1, UINT32_MAX - 1), RESERVE_TAKEN);
	assert_int_equal(take(1, 3), RESERVE_DONE);
	n = node(2, 2);
	n.off = "n1,n2";
	assert_int_equal(reserve_take(&disk, &n, why), RESERVE_DONE);
	assert_true(has_it(2));

	target_reset();
	target.key[3] = 0x123abc; /* what fence_scsi makes is as short */
	assert_int_equal(take(0, 5), RESERVE_TAKEN);
	assert_string_equal(
		why, "another cluster or program (key 0x0000000000123abc) has taken the disk");
	assert_int_equal(target.key[0], 0);
	assert_int_equal(target.key[3], 0x123abc);
}

/* Whatever length an answer claims, nothing is read beyond it. */
TEST(nonsense, setup)
{
	static const uint32_t lengths[] = {1, 7, 15, 17, 8000, 8001, 65536, UINT32_MAX};

	for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
		target_reset();
		target.length = lengths[i];
		assert_int_not_equal(take(0, 7), RESERVE_DONE);
		assert_string_not_equal(why, "");
	}
}

/* After a reboot the node has a new session, while the old one holds the reservation under the same
 * key. A stop could never release that one. */
TEST(session_from_before_a_reboot, setup)
{
	struct reserve_node n = node(0, 7);

	assert_int_equal(take(0, 7), RESERVE_DONE);
	target.host = 3;
	assert_int_equal(reserve_take(&disk, &n, why), RESERVE_DONE);
	assert_true(has_it(3));
	assert_int_equal(reserve_leave(&disk, &n, why), RESERVE_DONE);
	assert_int_equal(target.holder, -1);
}

/* Rule E34: a new disk gets the key that this node already has, and only while it has one. */
TEST(extend, setup)
{
	struct reserve_node n = node(0, 0);

	assert_int_equal(reserve_extend(&disk, "null", &n, why), RESERVE_TAKEN);
	assert_int_equal(target.key[0], 0);
	assert_int_equal(take(0, 7), RESERVE_DONE);
	assert_int_equal(reserve_extend(&disk, "null", &n, why), RESERVE_DONE);
	assert_int_equal(target.key[0], reserve_key("c", "n1", 7));
}

/* It is told before the failover that would need it. */
TEST(unable, setup)
{
	assert_int_equal(reserve_test(&disk, why), RESERVE_DONE);
	target.gentle = true;
	assert_int_equal(reserve_test(&disk, why), RESERVE_FAILED);
	assert_non_null(strstr(why, "has no PREEMPT AND ABORT"));
	assert_int_equal(take(0, 7), RESERVE_FAILED);
	assert_int_equal(target.holder, -1);
}

/* Whatever goes wrong with one command: nobody is told that he has it who has not, and it is
 * overcome, but for an answer to a question that is an error of the disk. */
TEST(each_command_fails, setup)
{
	for (int fault = FAULT_NONE; fault < FAULT_COUNT_; fault++)
		for (unsigned int at = 1; at < COMMANDS; at++) {
			enum reserve_result result;

			target_reset();
			assert_int_equal(take(0, 7), RESERVE_DONE);
			target.at = target.commands + at;
			target.fault = (enum target_fault)fault;
			result = take(1, 8);
			if (result == RESERVE_DONE)
				assert_true(has_it(1));
			else
				assert_true(fault == FAULT_NOT_DONE || fault == FAULT_LOST);
		}
}

TEST(all_orders_fail, setup)
{
	static const bool overcome[FAULT_COUNT_] = {[FAULT_DONE_BUT_ERROR] = true};

	for (int fault = FAULT_DONE_BUT_ERROR; fault < FAULT_FORGETS; fault++) {
		target_reset();
		target.from = 1;
		target.fault = (enum target_fault)fault;
		assert_int_equal(take(0, 7), overcome[fault] ? RESERVE_DONE : RESERVE_FAILED);
		assert_int_equal(has_it(0), overcome[fault]);
	}
	assert_string_equal(why, "cannot reserve /dev/null: Unit attention");
	target_reset();
	target.forgetful = true;
	assert_int_equal(take(0, 7), RESERVE_DONE);
	assert_true(has_it(0));
}

/* ---- two at once ---- */

struct other {
	int host;
	uint32_t epoch;
	enum reserve_result result;
};

static void take_in_between(void *userdata)
{
	struct other *other = userdata;
	int host = target.host;

	target.at = 0;
	other->result = take(other->host, other->epoch);
	target.host = host;
}

/* A node that was paused in the middle of it does not take the disk from who was given it since;
 * nor does one that comes too late take it from who is in the middle of it. */
TEST(two_at_once, setup)
{
	for (unsigned int at = 1; at < COMMANDS; at++)
		for (uint32_t epoch = 8; epoch <= 10; epoch += 2) {
			struct other other = {.host = 2, .epoch = epoch};
			enum reserve_result result;

			target_reset();
			assert_int_equal(take(0, 7), RESERVE_DONE);
			target.at = target.commands + at;
			target.before = take_in_between;
			target.userdata = &other;
			result = take(1, 9);
			if (target.at) { /* it was done before that */
				assert_int_equal(result, RESERVE_DONE);
				assert_true(has_it(1));
			} else if (epoch > 9) {
				assert_int_equal(other.result, RESERVE_DONE);
				assert_int_equal(result, RESERVE_TAKEN);
				assert_true(has_it(2));
			} else {
				assert_int_equal(result, RESERVE_DONE);
				assert_true(has_it(1));
			}
		}
}

/* ---- for fence agents ---- */

static enum reserve_result join(int i)
{
	struct reserve_node n = node(i, 0);

	return reserve_join(&disk, &n, why);
}

static enum reserve_result expel(int i, const char *victim)
{
	struct reserve_node n = node(i, 0);

	return reserve_expel(&disk, &n, victim, why);
}

/* By the word of host i. */
static bool can_write(int i, const char *victim)
{
	struct reserve_node n = node(i, 0);
	enum reserve_result result = reserve_see(&disk, &n, victim, why);

	assert_int_not_equal(result, RESERVE_FAILED);
	return result == RESERVE_TAKEN;
}

TEST(fencing, setup)
{
	assert_true(can_write(0, "n2")); /* everybody can */
	assert_int_equal(join(0), RESERVE_DONE);
	assert_int_equal(join(1), RESERVE_DONE);
	assert_int_equal(join(2), RESERVE_DONE);
	assert_int_equal(target.holder, 0);
	assert_true(can_write(2, "n1") && can_write(2, "n2"));

	assert_int_equal(expel(2, "n1"), RESERVE_DONE); /* who had the reservation */
	assert_false(can_write(1, "n1"));
	assert_true(can_write(1, "n2"));
	assert_int_equal(target.holder, 2);
	assert_int_equal(expel(2, "n1"), RESERVE_DONE);
	assert_int_equal(expel(0, "n2"), RESERVE_DONE); /* it has registered for that */
	assert_false(can_write(0, "n2"));
}

/* Beside resources that have the disk for themselves. */
TEST(fencing_an_owner, setup)
{
	assert_int_equal(take(0, 7), RESERVE_DONE);
	assert_int_equal(join(1), RESERVE_TAKEN);
	assert_string_equal(why, "n1 has the disk for itself");
	assert_int_equal(join(0), RESERVE_DONE);
	assert_true(has_it(0));
	assert_false(can_write(1, "n2"));
	assert_int_equal(expel(1, "n1"), RESERVE_DONE);
	assert_true(has_it(1));
	assert_int_equal(look(0), RESERVE_TAKEN);
	assert_int_equal(take(2, 8), RESERVE_DONE);
	assert_true(has_it(2));
}

TEST(fencing_faults, setup)
{
	for (int fault = FAULT_NONE; fault < FAULT_COUNT_; fault++)
		for (unsigned int at = 1; at < COMMANDS; at++) {
			enum reserve_result result;

			target_reset();
			assert_int_equal(join(0), RESERVE_DONE);
			target.at = target.commands + at;
			target.fault = (enum target_fault)fault;
			result = expel(1, "n1");
			target.at = 0;
			if (result == RESERVE_DONE)
				assert_false(can_write(1, "n1"));
			else
				assert_true(fault == FAULT_NOT_DONE || fault == FAULT_LOST);
		}
}

/* ---- keys ---- */

TEST(names, setup)
{
	char a[8], b[8];

	for (int i = 1; i <= 32; i++)
		for (int k = 1; k < i; k++) {
			snprintf(a, sizeof a, "n%d", i);
			snprintf(b, sizeof b, "n%d", k);
			assert_int_not_equal(reserve_name_bits(a), reserve_name_bits(b));
		}
}
