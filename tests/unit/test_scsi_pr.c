/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests which node can write to a disk under SCSI persistent reservations, including when any
 * single command fails (docs/design/disk.md, E1 to E12).
 */
#include "disk/scsi/backing.h"
#include "include/scsi_pr.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "scsi_target.h"
#include "tests/unit/fake.h"
#include "tests/unit/test.h"

#define MAX_COMMANDS 40 /* more than any operation issues */

static const struct disk_list disk = {.n = 1, .name = {"null"}}; /* any device that can be opened */
static char errmsg[DISK_ERRMSG_SIZE];

/* Replaces the C library's function, so that retries do not wait. */
int nanosleep(const struct timespec *time, struct timespec *left)
{
	(void)time, (void)left;
	return 0;
}

static bool is_mounted; /* on the node that acts */

FAKE(bool, disk_is_in_use)(const char *)
{
	return is_mounted;
}

/* Makes host `i` the initiator, and returns its description as node i + 1. */
static struct scsi_pr_node act_as_node(int i, uint32_t epoch)
{
	static const char *const names[] = {"n1", "n2", "n3", "n4"};

	target.host = i;
	return (struct scsi_pr_node){.cluster = "c",
				     .name = names[i],
				     .epoch = epoch,
				     .nodes = "n1,n2,n3",
				     .fenced = ""};
}

static enum scsi_pr_result reserve_as(int i, uint32_t epoch)
{
	struct scsi_pr_node n = act_as_node(i, epoch);

	return scsi_pr_acquire(&disk, &n, errmsg);
}

static enum scsi_pr_result check_as(int i)
{
	struct scsi_pr_node n = act_as_node(i, 0);

	return scsi_pr_check_held(&disk, &n, errmsg);
}

static enum scsi_pr_result release_as(int i)
{
	struct scsi_pr_node n = act_as_node(i, 0);

	return scsi_pr_release(&disk, &n, errmsg);
}

/* Returns true if host `i` holds the reservation and no other host is registered. */
static bool is_sole_holder(int i)
{
	for (int k = 0; k < TARGET_HOSTS; k++)
		if ((target.key[k] != 0) != (k == i))
			return false;
	return target.holder == i && target.type == 5;
}

static int setup(void **state)
{
	(void)state;
	is_mounted = false;
	target_reset();
	return 0;
}

TEST(reserve_and_release, setup)
{
	assert_int_equal(check_as(0), SCSI_PR_TAKEN);
	assert_non_null(strstr(errmsg, "reservation was lost"));
	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	assert_true(is_sole_holder(0));
	assert_int_equal(target.key[0], scsi_pr_make_key("c", "n1", 7));
	assert_int_equal(check_as(0), SCSI_PR_OK);
	assert_int_equal(reserve_as(0, 9), SCSI_PR_OK); /* for another resource of the group */
	assert_true(is_sole_holder(0));
	assert_int_equal(release_as(0), SCSI_PR_OK);
	assert_int_equal(target.key[0], 0);
	assert_int_equal(target.holder, -1);
	assert_int_equal(release_as(0), SCSI_PR_OK);
}

/*
 * A node whose reservation was preempted detects the loss. It does not reserve the disk again,
 * because the cluster has given the disk to another node.
 */
TEST(preempted_node_cannot_reclaim, setup)
{
	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	assert_int_equal(reserve_as(1, 8), SCSI_PR_OK);
	assert_true(is_sole_holder(1));
	assert_int_equal(check_as(0), SCSI_PR_TAKEN);
	assert_string_equal(errmsg, "n2 has taken the disk");
	assert_int_equal(reserve_as(0, 7), SCSI_PR_TAKEN);
	assert_string_equal(errmsg, "n2 has taken the disk");
	assert_int_equal(release_as(0), SCSI_PR_OK);
	assert_true(is_sole_holder(1));
	assert_int_equal(reserve_as(0, 9), SCSI_PR_OK);
	assert_true(is_sole_holder(0));
}

TEST(disk_in_use_keeps_its_reservation, setup)
{
	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	is_mounted = true;
	assert_int_equal(release_as(0), SCSI_PR_OK);
	assert_true(is_sole_holder(0));
}

/* The old mount has cached data from before the other node wrote to the disk. */
TEST(preempted_node_does_not_register_while_the_disk_is_in_use, setup)
{
	struct scsi_pr_node n;

	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	assert_int_equal(reserve_as(1, 8), SCSI_PR_OK);
	assert_int_equal(release_as(1), SCSI_PR_OK);
	is_mounted = true;
	assert_int_equal(reserve_as(0, 9), SCSI_PR_FAILED);
	n = act_as_node(0, 0);
	assert_int_equal(scsi_pr_register_node(&disk, &n, errmsg), SCSI_PR_FAILED);
	assert_int_equal(target.key[0], 0);
}

TEST(each_of_several_disks_must_succeed, setup)
{
	static const struct disk_list lists[] = {{.n = 2, .name = {"no-such-disk", "null"}},
						 {.n = 2, .name = {"null", "no-such-disk"}}};
	const struct scsi_pr_node n = act_as_node(0, 7);

	for (const struct disk_list *disks = lists; disks < lists + 2; disks++) {
		assert_int_equal(scsi_pr_acquire(disks, &n, errmsg), SCSI_PR_FAILED);
		assert_int_equal(scsi_pr_preempt_node(disks, &n, "n2", errmsg), SCSI_PR_FAILED);
		assert_int_equal(scsi_pr_check_node_fenced(disks, &n, "n2", errmsg),
				 SCSI_PR_FAILED);
	}
}

/* The cluster has not assigned the new disk, so even a key with an older epoch stays (E34). */
TEST(extension_preempts_no_other_node, setup)
{
	const struct scsi_pr_node n = act_as_node(0, 7);
	const uint64_t other = scsi_pr_make_key("c", "n2", 3);

	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	target.key[1] = other;
	assert_int_equal(scsi_pr_extend_to_disk(&disk, "null", &n, errmsg), SCSI_PR_TAKEN);
	assert_int_equal(target.key[1], other);
}

/* An unreachable disk proves neither that the reservation is gone nor that a node is fenced. */
TEST(unreachable_disk_proves_nothing, setup)
{
	struct scsi_pr_node n;

	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	target.unreachable = true;
	assert_int_equal(check_as(0), SCSI_PR_FAILED);
	assert_string_equal(errmsg, "/dev/null: no answer");
	n = act_as_node(1, 0);
	assert_int_equal(scsi_pr_preempt_node(&disk, &n, "n1", errmsg), SCSI_PR_FAILED);
	assert_int_equal(scsi_pr_check_node_fenced(&disk, &n, "n1", errmsg), SCSI_PR_FAILED);
	assert_int_equal(reserve_as(1, 8), SCSI_PR_FAILED);
	target.unreachable = false;
	assert_int_equal(check_as(0), SCSI_PR_OK);
}

/*
 * Whether a node may preempt a key depends on the key's epoch and cluster. Epochs are compared with
 * serial number arithmetic. The key of a node that is known to be off is ignored.
 */
TEST(preemption_depends_on_epoch_and_cluster, setup)
{
	struct scsi_pr_node n;

	assert_int_equal(reserve_as(0, UINT32_MAX), SCSI_PR_OK);
	assert_int_equal(reserve_as(1, UINT32_MAX - 1), SCSI_PR_TAKEN);
	assert_int_equal(reserve_as(1, 3), SCSI_PR_OK);
	n = act_as_node(2, 2);
	n.fenced = "n1,n2";
	assert_int_equal(scsi_pr_acquire(&disk, &n, errmsg), SCSI_PR_OK);
	assert_true(is_sole_holder(2));

	target_reset();
	target.key[3] = 0x123abc; /* a short key, like those of fence_scsi */
	assert_int_equal(reserve_as(0, 5), SCSI_PR_TAKEN);
	assert_string_equal(
		errmsg, "another cluster or program (key 0x0000000000123abc) has taken the disk");
	assert_int_equal(target.key[0], 0);
	assert_int_equal(target.key[3], 0x123abc);
}

/* The parser never reads beyond the buffer, whatever length a reply claims. */
TEST(bogus_reply_lengths, setup)
{
	static const uint32_t lengths[] = {1, 7, 15, 17, 8000, 8001, 65536, UINT32_MAX};

	for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
		target_reset();
		target.length = lengths[i];
		assert_int_not_equal(reserve_as(0, 7), SCSI_PR_OK);
		assert_string_not_equal(errmsg, "");
	}
}

/*
 * After a reboot the node has a new SCSI session, while the old session holds the reservation under
 * the same key. A stop could never release that reservation, so the start must take it over.
 */
TEST(session_from_before_a_reboot, setup)
{
	struct scsi_pr_node n = act_as_node(0, 7);

	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	target.host = 3;
	assert_int_equal(scsi_pr_acquire(&disk, &n, errmsg), SCSI_PR_OK);
	assert_true(is_sole_holder(3));
	assert_int_equal(scsi_pr_release(&disk, &n, errmsg), SCSI_PR_OK);
	assert_int_equal(target.holder, -1);
}

/*
 * A disk that is added later is reserved with the node's existing key. This fails if the node no
 * longer has a registered key (E34).
 */
TEST(extend_needs_existing_key, setup)
{
	struct scsi_pr_node n = act_as_node(0, 0);

	assert_int_equal(scsi_pr_extend_to_disk(&disk, "null", &n, errmsg), SCSI_PR_TAKEN);
	assert_int_equal(target.key[0], 0);
	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	assert_int_equal(scsi_pr_extend_to_disk(&disk, "null", &n, errmsg), SCSI_PR_OK);
	assert_int_equal(target.key[0], scsi_pr_make_key("c", "n1", 7));
}

/* A disk that lacks PREEMPT AND ABORT is reported early, before a failover needs that command. */
TEST(missing_preempt_abort_is_detected, setup)
{
	assert_int_equal(scsi_pr_test_support(&disk, errmsg), SCSI_PR_OK);
	target.no_preempt_abort = true;
	assert_int_equal(scsi_pr_test_support(&disk, errmsg), SCSI_PR_FAILED);
	assert_non_null(strstr(errmsg, "does not support SCSI PREEMPT AND ABORT"));
	assert_int_equal(reserve_as(0, 7), SCSI_PR_FAILED);
	assert_int_equal(target.holder, -1);
}

/*
 * Whichever command fails, success is reported only if the node really holds the disk. The
 * operation recovers from every fault, except when a query returns a disk error.
 */
TEST(fault_in_each_command, setup)
{
	for (int fault = FAULT_NONE; fault < FAULT_COUNT_; fault++)
		for (unsigned int at = 1; at < MAX_COMMANDS; at++) {
			enum scsi_pr_result result;

			target_reset();
			assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
			target.at = target.commands + at;
			target.fault = (enum target_fault)fault;
			result = reserve_as(1, 8);
			if (result == SCSI_PR_OK)
				assert_true(is_sole_holder(1));
			else
				assert_true(fault == FAULT_NOT_DONE || fault == FAULT_LOST);
		}
}

TEST(fault_in_all_out_commands, setup)
{
	static const bool recovers[FAULT_COUNT_] = {[FAULT_DONE_BUT_ERROR] = true};

	for (int fault = FAULT_DONE_BUT_ERROR; fault < FAULT_RESTARTED; fault++) {
		target_reset();
		target.from = 1;
		target.fault = (enum target_fault)fault;
		assert_int_equal(reserve_as(0, 7), recovers[fault] ? SCSI_PR_OK : SCSI_PR_FAILED);
		assert_int_equal(is_sole_holder(0), recovers[fault]);
	}
	assert_string_equal(errmsg, "cannot reserve /dev/null: Unit attention");
	target_reset();
	target.no_aptpl = true;
	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	assert_true(is_sole_holder(0));
}

TEST(persistence_is_read_from_the_disk, setup)
{
	assert_int_equal(scsi_pr_test_persistence(&disk, errmsg), SCSI_PR_OK);
	assert_int_equal(scsi_pr_check_persistent(&disk, errmsg), SCSI_PR_FAILED);
	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	assert_int_equal(scsi_pr_check_persistent(&disk, errmsg), SCSI_PR_OK);
	target.unreachable = true;
	assert_int_equal(scsi_pr_check_persistent(&disk, errmsg), SCSI_PR_FAILED);
	for (int old = 0; old < 2; old++) {
		target_reset();
		target.no_aptpl = true;
		target.no_capabilities = old;
		assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
		assert_int_equal(scsi_pr_test_persistence(&disk, errmsg), SCSI_PR_FAILED);
		assert_int_equal(scsi_pr_check_persistent(&disk, errmsg), SCSI_PR_FAILED);
		assert_string_equal(
			errmsg,
			"disk null does not keep reservations through a power loss (APTPL)");
	}
}

/* A registration without APTPL would end the persistence until the next start (E7). */
TEST(transient_failure_keeps_persistence, setup)
{
	for (unsigned int at = 1; at < MAX_COMMANDS; at++) {
		target_reset();
		target.at = at;
		target.fault = FAULT_ATTENTION;
		assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
		assert_true(target.persists);
	}
}

/* ---- concurrent reservations ---- */

struct competitor {
	int host;
	uint32_t epoch;
	enum scsi_pr_result result;
};

static void reserve_concurrently(void *userdata)
{
	struct competitor *other = userdata;
	int host = target.host;

	target.at = 0;
	other->result = reserve_as(other->host, other->epoch);
	target.host = host;
}

/*
 * Two nodes try to reserve the disk concurrently. The node with the newer epoch must get the disk,
 * whichever node starts first.
 */
TEST(newer_epoch_wins_race, setup)
{
	for (unsigned int at = 1; at < MAX_COMMANDS; at++)
		for (uint32_t epoch = 8; epoch <= 10; epoch += 2) {
			struct competitor other = {.host = 2, .epoch = epoch};
			enum scsi_pr_result result;

			target_reset();
			assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
			target.at = target.commands + at;
			target.before = reserve_concurrently;
			target.userdata = &other;
			result = reserve_as(1, 9);
			if (target.at) { /* the operation finished before the competitor started */
				assert_int_equal(result, SCSI_PR_OK);
				assert_true(is_sole_holder(1));
			} else if (epoch > 9) {
				assert_int_equal(other.result, SCSI_PR_OK);
				assert_int_equal(result, SCSI_PR_TAKEN);
				assert_true(is_sole_holder(2));
			} else {
				assert_int_equal(result, SCSI_PR_OK);
				assert_true(is_sole_holder(1));
			}
		}
}

/* ---- operations for fence agents ---- */

static enum scsi_pr_result register_as(int i)
{
	struct scsi_pr_node n = act_as_node(i, 0);

	return scsi_pr_register_node(&disk, &n, errmsg);
}

static enum scsi_pr_result fence_as(int i, const char *victim)
{
	struct scsi_pr_node n = act_as_node(i, 0);

	return scsi_pr_preempt_node(&disk, &n, victim, errmsg);
}

/* Returns whether `victim` can write, as seen from host `i`. */
static bool can_write(int i, const char *victim)
{
	struct scsi_pr_node n = act_as_node(i, 0);
	enum scsi_pr_result result = scsi_pr_check_node_fenced(&disk, &n, victim, errmsg);

	assert_int_not_equal(result, SCSI_PR_FAILED);
	return result == SCSI_PR_TAKEN;
}

TEST(fencing_removes_registration, setup)
{
	assert_true(can_write(0, "n2")); /* there is no reservation yet */
	assert_int_equal(register_as(0), SCSI_PR_OK);
	assert_int_equal(register_as(1), SCSI_PR_OK);
	assert_int_equal(register_as(2), SCSI_PR_OK);
	assert_int_equal(target.holder, 0);
	assert_true(can_write(2, "n1") && can_write(2, "n2"));

	assert_int_equal(fence_as(2, "n1"), SCSI_PR_OK); /* n1 was the reservation holder */
	assert_false(can_write(1, "n1"));
	assert_true(can_write(1, "n2"));
	assert_int_equal(target.holder, 2);
	assert_int_equal(fence_as(2, "n1"), SCSI_PR_OK);
	assert_int_equal(fence_as(0, "n2"), SCSI_PR_OK); /* n1 registers again in order to fence */
	assert_false(can_write(0, "n2"));
}

/* Fencing also works on a disk that a resource has reserved exclusively. */
TEST(fencing_an_exclusive_holder, setup)
{
	assert_int_equal(reserve_as(0, 7), SCSI_PR_OK);
	assert_int_equal(register_as(1), SCSI_PR_TAKEN);
	assert_string_equal(errmsg, "n1 has reserved the disk");
	assert_int_equal(register_as(0), SCSI_PR_OK);
	assert_true(is_sole_holder(0));
	assert_false(can_write(1, "n2"));
	assert_int_equal(fence_as(1, "n1"), SCSI_PR_OK);
	assert_true(is_sole_holder(1));
	assert_int_equal(check_as(0), SCSI_PR_TAKEN);
	assert_int_equal(reserve_as(2, 8), SCSI_PR_OK);
	assert_true(is_sole_holder(2));
}

TEST(fault_in_each_fencing_command, setup)
{
	for (int fault = FAULT_NONE; fault < FAULT_COUNT_; fault++)
		for (unsigned int at = 1; at < MAX_COMMANDS; at++) {
			enum scsi_pr_result result;

			target_reset();
			assert_int_equal(register_as(0), SCSI_PR_OK);
			target.at = target.commands + at;
			target.fault = (enum target_fault)fault;
			result = fence_as(1, "n1");
			target.at = 0;
			if (result == SCSI_PR_OK)
				assert_false(can_write(1, "n1"));
			else
				assert_true(fault == FAULT_NOT_DONE || fault == FAULT_LOST);
		}
}

/* ---- keys ---- */

TEST(node_names_give_distinct_keys, setup)
{
	char a[8], b[8];

	for (int i = 1; i <= 32; i++)
		for (int k = 1; k < i; k++) {
			snprintf(a, sizeof a, "n%d", i);
			snprintf(b, sizeof b, "n%d", k);
			assert_int_not_equal(scsi_pr_hash_name(a), scsi_pr_hash_name(b));
		}
}
