/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_SCSI_TARGET_H
#define HF_TESTS_SCSI_TARGET_H

/*
 * A fake SCSI disk with persistent reservations, implemented by replacing functions of libsgutils2.
 * It models one LUN according to SPC-4, and the ways in which real targets misbehave: a REGISTER
 * that takes effect but returns an error, unit attentions, a restart that loses all registrations,
 * and a lost path.
 */

#include <stdbool.h>

#include <scsi/sg_cmds_basic.h>
#include <scsi/sg_cmds_extra.h>
#include <scsi/sg_lib.h>
#include <scsi/sg_pt.h>
#define HAVE_BYTESWAP_H /* The generic code in this header overflows an int. */
#include <scsi/sg_unaligned.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define TARGET_HOSTS 4

enum target_fault {
	FAULT_NONE,
	/*
	 * The command takes effect but returns an error. LIO does this if its directory for
	 * registrations is missing.
	 */
	FAULT_DONE_BUT_ERROR,
	FAULT_NOT_DONE, /* The command fails and has no effect. */
	/*
	 * The command never reaches the target. For PERSISTENT RESERVE OUT, libsgutils2
	 * nevertheless reports success.
	 */
	FAULT_LOST,
	FAULT_ATTENTION,
	FAULT_RESTARTED, /* The target restarts just before the command. */
	FAULT_COUNT_
};

struct target {
	/* The reservation key of each host; 0 if it is not registered. */
	uint64_t key[TARGET_HOSTS];
	int holder; /* The host that holds the reservation, or -1. */
	uint8_t type;
	uint32_t generation;
	bool unreachable;      /* No command reaches the target. */
	bool no_aptpl;	       /* The target rejects APTPL (persistence through power loss). */
	bool persists;	       /* The last registration has set APTPL. */
	bool no_capabilities;  /* The target rejects REPORT CAPABILITIES. */
	bool no_preempt_abort; /* Supports PREEMPT but not PREEMPT AND ABORT, like tgt. */
	uint32_t length; /* Overrides the length field of every response; 0 for the true length. */
	/* The remaining fields control the test. */
	int host;	       /* The host that sends the commands. */
	unsigned int commands; /* Number of commands so far. */
	unsigned int at;       /* Number of the command that gets the fault, counted from 1. */
	/*
	 * If not 0, the fault is also injected into every PERSISTENT RESERVE OUT command from this
	 * command number on.
	 */
	unsigned int from;
	enum target_fault fault; /* The fault to inject. */
	void (*before)(void *);	 /* Called before command number `at`. */
	void *userdata;
};

static struct target target;

static void target_clear_state(void)
{
	memset(target.key, 0, sizeof target.key);
	target.holder = -1;
	target.type = 0;
	target.generation = 0;
}

static void target_reset(void)
{
	target = (struct target){0};
	target_clear_state();
}

/* Removes the registration of a host, and the reservation if that host holds it. */
static void target_remove(int host)
{
	target.key[host] = 0;
	if (target.holder == host)
		target.holder = -1;
}

static int target_register(uint64_t new_key, bool persistent)
{
	if (persistent && target.no_aptpl)
		return SG_LIB_CAT_ILLEGAL_REQ;
	target.persists = persistent;
	if (new_key)
		target.key[target.host] = new_key;
	else
		target_remove(target.host);
	return 0;
}

static int target_reserve(unsigned int type)
{
	if (target.holder >= 0 && (target.holder != target.host || target.type != type))
		return SG_LIB_CAT_RES_CONFLICT;
	target.holder = target.host;
	target.type = (uint8_t)type;
	return 0;
}

static int target_preempt(uint64_t victim, unsigned int type)
{
	bool had = target.holder >= 0 && target.key[target.holder] == victim, found = false;

	for (int i = 0; i < TARGET_HOSTS; i++)
		if (target.key[i] == victim) {
			found = true;
			if (i != target.host)
				target_remove(i);
		}
	if (!found)
		return SG_LIB_CAT_RES_CONFLICT;
	if (had) {
		target.holder = target.host;
		target.type = (uint8_t)type;
	}
	return 0;
}

static int target_execute_pr_out(int action, unsigned int type, const uint8_t *p)
{
	uint64_t key = sg_get_unaligned_be64(p), other = sg_get_unaligned_be64(p + 8);

	if (action == 5 && target.no_preempt_abort)
		return SG_LIB_CAT_ILLEGAL_REQ;
	target.generation++;
	if (action == 6)
		return target_register(other, p[20] & 1);
	if (!target.key[target.host] || target.key[target.host] != key)
		return SG_LIB_CAT_RES_CONFLICT;
	return action == 1		    ? target_reserve(type)
	       : action == 4 || action == 5 ? target_preempt(other, type)
					    : SG_LIB_CAT_INVALID_OP;
}

/* Counts a command and returns the fault to inject into it. */
static enum target_fault target_next_fault(void)
{
	target.commands++;
	if (target.commands != target.at)
		return FAULT_NONE;
	if (target.before)
		target.before(target.userdata);
	if (target.fault == FAULT_RESTARTED)
		target_clear_state();
	return target.fault;
}

int sg_ll_persistent_reserve_out(int fd, int action, int scope, unsigned int type, void *param,
				 int size, bool noisy, int verbose)
{
	enum target_fault fault = target_next_fault();
	int answer;

	(void)fd, (void)scope, (void)size, (void)noisy, (void)verbose;
	if (target.from && target.commands >= target.from)
		fault = target.fault;
	if (fault == FAULT_NOT_DONE)
		return SG_LIB_CAT_MEDIUM_HARD;
	if (fault == FAULT_ATTENTION)
		return SG_LIB_CAT_UNIT_ATTENTION;
	if (fault == FAULT_LOST || target.unreachable)
		return 0;
	answer = target_execute_pr_out(action, type, param);
	return fault == FAULT_DONE_BUT_ERROR ? SG_LIB_CAT_NOT_READY : answer;
}

/* ---- PERSISTENT RESERVE IN, through the pass-through interface ---- */

struct sg_pt_base {
	uint8_t action;
	uint8_t *ret;
	int n; /* Length of the response; -1 if there is none, -2 if `category` holds an error. */
	int category;
};

struct sg_pt_base *construct_scsi_pt_obj(void)
{
	/* Not static, because a competitor sends its commands while this one is in progress. */
	return calloc(1, sizeof(struct sg_pt_base));
}

void destruct_scsi_pt_obj(struct sg_pt_base *command)
{
	free(command);
}

void set_scsi_pt_cdb(struct sg_pt_base *command, const uint8_t *block, int size)
{
	(void)size;
	command->action = block[1];
}

void set_scsi_pt_sense(struct sg_pt_base *command, uint8_t *sense, int size)
{
	(void)command, (void)sense, (void)size;
}

void set_scsi_pt_data_in(struct sg_pt_base *command, uint8_t *ret, int size)
{
	(void)size;
	command->ret = ret;
}

int get_scsi_pt_os_err(const struct sg_pt_base *command)
{
	(void)command;
	return 0;
}

static void target_fill_pr_in(struct sg_pt_base *command)
{
	uint8_t *at = command->ret;
	uint32_t n = 0;

	if (command->action == 2) {
		/* REPORT CAPABILITIES: the length, PTPL_C, TMV and PTPL_A, and the type mask. */
		memcpy(at, (uint8_t[]){0, 8, !target.no_aptpl, 0x80 | target.persists, 0xea, 1}, 6);
		command->n = 8;
		return;
	}
	sg_put_unaligned_be32(target.generation, at);
	for (int i = 0; command->action == 0 && i < TARGET_HOSTS; i++)
		if (target.key[i]) {
			sg_put_unaligned_be64(target.key[i], at + 8 + n);
			n += 8;
		}
	if (command->action == 1 && target.holder >= 0) {
		sg_put_unaligned_be64(target.key[target.holder], at + 8);
		at[21] = target.type;
		n = 16;
	}
	sg_put_unaligned_be32(target.length ? target.length : n, at + 4);
	command->n = 8 + (int)n;
}

int do_scsi_pt(struct sg_pt_base *command, int fd, int timeout_s, int verbose)
{
	static const int categories[FAULT_COUNT_] = {
		[FAULT_DONE_BUT_ERROR] = SG_LIB_CAT_UNIT_ATTENTION,
		[FAULT_ATTENTION] = SG_LIB_CAT_UNIT_ATTENTION,
		[FAULT_NOT_DONE] = SG_LIB_CAT_MEDIUM_HARD,
	};
	enum target_fault fault = target.unreachable ? FAULT_LOST : target_next_fault();

	(void)fd, (void)timeout_s, (void)verbose;
	command->category = categories[fault];
	if (command->action == 2 && target.no_capabilities)
		command->category = SG_LIB_CAT_ILLEGAL_REQ;
	command->n = command->category ? -2 : -1;
	if (!command->category && fault != FAULT_LOST)
		target_fill_pr_in(command);
	return 0;
}

int sg_cmds_process_resp(struct sg_pt_base *command, const char *name, int result, bool noisy,
			 int verbose, int *ret_category)
{
	(void)name, (void)result, (void)noisy, (void)verbose;
	*ret_category = command->category;
	return command->n;
}

#endif
