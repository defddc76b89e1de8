/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Disks that only one node can write to (docs/disk.md, rules E1 to E10).
 *
 * What a disk answers to an order is not believed, be it a success or an error: after each one it
 * is asked who is registered and who has the reservation, and that alone says what comes next.
 */
#include "disk/below.h"
#include "disk/scsi.h"

#include "util/why.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define SAME_MAX    7	 /* orders without effect, one after the other: in 6.3 s */
#define PAUSE_MS    100U /* after the first one; then it doubles */
#define REPAIRS_MAX 3

static uint64_t own_key(const struct reserve_node *node)
{
	return reserve_key(node->cluster, node->name, node->epoch);
}

/* ---- whose key it is ---- */

/* Of the same node, whatever the epoch. */
static bool is_same_node(uint64_t a, uint64_t b)
{
	return a >> 32 == b >> 32;
}

/* The name in a list with commas that a key belongs to. */
static bool find_name(const char *cluster, const char *list, uint64_t key, char ret[static 32])
{
	while (*list) {
		size_t n = strcspn(list, ",");

		(void)snprintf(ret, 32, "%.*s", (int)n, list);
		if (is_same_node(reserve_key(cluster, ret, 0), key))
			return true;
		list += n + (list[n] == ',');
	}
	return false;
}

/* Who it is, before " has taken the disk". */
static const char *describe(const struct reserve_node *node, uint64_t key, char buf[static 64])
{
	char name[32];

	if (find_name(node->cluster, node->nodes, key, name))
		(void)snprintf(buf, 64, "%s", name);
	else
		(void)snprintf(buf, 64, "another cluster or program (key 0x%016" PRIx64 ")", key);
	return buf;
}

static bool is_newer(uint32_t epoch, uint32_t than)
{
	return epoch && (!than || (int32_t)(epoch - than) > 0);
}

/* Rule E4: a key that must stay; 0: there is none. */
static uint64_t find_obstacle(const struct reserve_node *node, const struct scsi_holders *now)
{
	const uint64_t own = own_key(node);
	char name[32];

	for (size_t i = 0; i < now->n; i++) {
		uint64_t key = now->key[i];

		if (!is_same_node(key, own) && !find_name(node->cluster, node->off, key, name) &&
		    (key >> 48 != own >> 48 || is_newer((uint32_t)key, node->epoch)))
			return key;
	}
	return 0;
}

static bool has_node(const struct scsi_holders *now, uint64_t key, uint64_t *ret_key)
{
	for (size_t i = 0; i < now->n; i++)
		if (is_same_node(now->key[i], key)) {
			*ret_key = now->key[i];
			return true;
		}
	return false;
}

/* ---- orders ---- */

/* One disk, and what is done with it. */
struct claim {
	const struct reserve_node *node;
	const char *victim; /* who is to lose it; NULL: nobody */
	const char *name;
	struct scsi_disk disk;
	struct scsi_holders now;
	struct scsi_order last;
	unsigned int same;	      /* times that `last` was given, one after the other */
	char error[RESERVE_WHY_SIZE]; /* its answer */
	char *why;
};

static int begin(struct claim *claim)
{
	int r = scsi_open(claim->name, &claim->disk, claim->why);

	return r < 0 ? r : scsi_ask(&claim->disk, true, &claim->now, claim->why);
}

/* Gives an order, and asks what is so now. -EIO: it has no effect, or the disk does not answer. */
static int give(struct claim *claim, struct scsi_order order)
{
	struct timespec pause;
	unsigned int ms;

	if (order.action != claim->last.action || order.other != claim->last.other)
		claim->same = 0;
	if (claim->same == SAME_MAX)
		return say_why(claim->why, RESERVE_WHY_SIZE, -EIO, "cannot reserve %.80s",
			       claim->error);
	ms = claim->same > 0 ? PAUSE_MS << (claim->same - 1) : 0;
	pause = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};
	(void)nanosleep(&pause, NULL);
	claim->last = order;
	/* not every disk keeps a key without power (E7): every other try does not ask for that */
	order.lasts = order.action == SCSI_REGISTER && order.other && claim->same % 2 == 0;
	claim->same++;
	(void)snprintf(claim->error, sizeof claim->error, "%s: orders have no effect",
		       claim->disk.path);
	(void)scsi_order(&claim->disk, &order, claim->error);
	return scsi_ask(&claim->disk, true, &claim->now, claim->why);
}

/* The next order, until our key is the only one and has the reservation. False: none is left. */
static bool find_order(const struct scsi_holders *now, uint64_t key, struct scsi_order *ret)
{
	bool registered = false;

	*ret = (struct scsi_order){.action = SCSI_RESERVE, .key = key};
	for (size_t i = 0; i < now->n; i++) {
		registered |= now->key[i] == key;
		if (now->key[i] != key)
			*ret = (struct scsi_order){
				.action = SCSI_PREEMPT, .key = key, .other = now->key[i]};
	}
	if (!registered)
		*ret = (struct scsi_order){.action = SCSI_REGISTER, .other = key};
	return ret->action != SCSI_RESERVE || now->type != SCSI_WRITE_REGISTRANTS ||
	       now->holder != key;
}

/* ---- one disk ---- */

/* Gives orders for as long as `find` finds one. */
static enum reserve_result pursue(struct claim *claim,
				  bool (*find)(const struct claim *claim, struct scsi_order *ret))
{
	struct scsi_order order;

	while (find(claim, &order))
		if (give(claim, order) < 0)
			return RESERVE_FAILED;
	return RESERVE_DONE;
}

static bool find_leave(const struct claim *claim, struct scsi_order *ret)
{
	*ret = (struct scsi_order){.action = SCSI_REGISTER};
	return has_node(&claim->now, own_key(claim->node), &ret->key) && !disk_is_used(claim->name);
}

static enum reserve_result leave(struct claim *claim)
{
	return begin(claim) < 0 ? RESERVE_FAILED : pursue(claim, find_leave);
}

static enum reserve_result refuse(struct claim *claim, uint64_t obstacle)
{
	struct claim end = {
		.node = claim->node, .name = claim->name, .disk.fd = -1, .why = claim->error};
	char name[64];

	if (claim->last.action)
		(void)leave(&end);
	scsi_close(&end.disk);
	(void)snprintf(claim->why, RESERVE_WHY_SIZE, "%s has taken the disk",
		       describe(claim->node, obstacle, name));
	return RESERVE_TAKEN;
}

/* Rule E6: this node has lost its key while the disk is still in use here. With a new key, what it
 * could not write any more would be written after all. */
static bool is_stale(const struct claim *claim)
{
	uint64_t key;

	if (has_node(&claim->now, own_key(claim->node), &key) || !disk_is_used(claim->name))
		return false;
	(void)snprintf(claim->why, RESERVE_WHY_SIZE,
		       "%s was taken by another node, but is still in use here", claim->disk.path);
	return true;
}

static enum reserve_result acquire(struct claim *claim)
{
	const uint64_t key = own_key(claim->node);
	/* the key is always registered first, for a path may have come since */
	struct scsi_order order = {.action = SCSI_REGISTER, .other = key};
	uint64_t other;

	if (scsi_test(&claim->disk, key, claim->why) < 0)
		return RESERVE_FAILED;
	do {
		other = find_obstacle(claim->node, &claim->now);
		if (other)
			return refuse(claim, other);
		if (give(claim, order) < 0)
			return RESERVE_FAILED;
	} while (find_order(&claim->now, key, &order));
	return RESERVE_DONE;
}

/* Preempting our own key removes the registrations of sessions that no longer exist, and moves the
 * reservation to a live session without a gap. It also unregisters our other paths for a moment, so
 * it is not done while the disk is in use. */
static enum reserve_result register_afresh(struct claim *claim)
{
	const uint64_t key = own_key(claim->node);
	const struct scsi_order preempt = {.action = SCSI_PREEMPT, .key = key, .other = key};

	if (!disk_is_used(claim->name) && give(claim, preempt) < 0)
		return RESERVE_FAILED;
	return acquire(claim);
}

/* Rule E33. After a reboot this node's sessions have new identifiers, and a path may refuse writes
 * although the disk lists our key for it. */
static enum reserve_result repair_paths(struct claim *claim)
{
	char conflict[RESERVE_WHY_SIZE];

	for (int i = 0; scsi_check_writes(claim->name, conflict) == -EBADE; i++) {
		enum reserve_result result;

		if (i == REPAIRS_MAX)
			return say_why(claim->why, RESERVE_WHY_SIZE, RESERVE_FAILED, "%s",
				       conflict);
		(void)fprintf(stderr, "%s; registering it again\n", conflict);
		result = register_afresh(claim);
		if (result != RESERVE_DONE)
			return result;
	}
	return RESERVE_DONE;
}

static unsigned int count_own_keys(const struct claim *claim)
{
	unsigned int n = 0;

	for (size_t i = 0; i < claim->now.n; i++)
		n += claim->now.key[i] == own_key(claim->node);
	return n;
}

static enum reserve_result take(struct claim *claim)
{
	const unsigned int paths = disk_count_paths(claim->name);
	enum reserve_result result;
	bool was_registered;

	if (begin(claim) < 0 || is_stale(claim))
		return RESERVE_FAILED;
	was_registered = count_own_keys(claim) > 0;
	result = acquire(claim);
	/* A stop cannot unregister the sessions from before a reboot, so they are removed now. */
	if (result == RESERVE_DONE && was_registered && count_own_keys(claim) > (paths ? paths : 1))
		result = register_afresh(claim);
	return result == RESERVE_DONE ? repair_paths(claim) : result;
}

/* Rule E34. Unlike take(), this preempts no other node: the cluster has not decided that this node
 * may have the disk. */
static enum reserve_result take_unclaimed(struct claim *claim)
{
	enum reserve_result result;

	if (begin(claim) < 0)
		return RESERVE_FAILED;
	for (size_t i = 0; i < claim->now.n; i++)
		if (!is_same_node(claim->now.key[i], own_key(claim->node)))
			return refuse(claim, claim->now.key[i]);
	result = acquire(claim);
	return result == RESERVE_DONE ? repair_paths(claim) : result;
}

static enum reserve_result look(struct claim *claim)
{
	const struct scsi_holders *now = &claim->now;
	char name[64];

	if (scsi_open(claim->name, &claim->disk, claim->why) < 0 ||
	    scsi_ask(&claim->disk, false, &claim->now, claim->why) < 0)
		return RESERVE_FAILED;
	if (now->type == SCSI_WRITE_REGISTRANTS && is_same_node(now->holder, own_key(claim->node)))
		return RESERVE_DONE;
	if (now->type == SCSI_FREE)
		(void)snprintf(claim->why, RESERVE_WHY_SIZE,
			       "its reservation is gone, as after a restart of the storage");
	else
		(void)snprintf(claim->why, RESERVE_WHY_SIZE, "%s has taken the disk",
			       describe(claim->node, now->holder, name));
	return RESERVE_TAKEN;
}

/* ---- for fence agents ---- */

/* Rule E11. */
static bool find_join(const struct claim *claim, struct scsi_order *ret)
{
	uint64_t own = own_key(claim->node);

	*ret = (struct scsi_order){.action = SCSI_REGISTER, .other = own};
	if (has_node(&claim->now, own, &ret->key))
		*ret = (struct scsi_order){.action = SCSI_RESERVE, .key = ret->key};
	return ret->action == SCSI_REGISTER || claim->now.type != SCSI_WRITE_REGISTRANTS;
}

static enum reserve_result join(struct claim *claim)
{
	const struct scsi_holders *now = &claim->now;
	char name[64];

	if (begin(claim) < 0 || is_stale(claim))
		return RESERVE_FAILED;
	/* a key with an epoch is that of a node which the cluster has given the disk for itself */
	if (now->type != SCSI_FREE && (uint32_t)now->holder &&
	    !is_same_node(now->holder, own_key(claim->node))) {
		(void)snprintf(claim->why, RESERVE_WHY_SIZE, "%s has the disk for itself",
			       describe(claim->node, now->holder, name));
		return RESERVE_TAKEN;
	}
	return pursue(claim, find_join);
}

/* Only those who are registered can write, and the victim is not. */
static bool is_cut_off(const struct claim *claim, uint64_t *ret_key)
{
	uint64_t victim = reserve_key(claim->node->cluster, claim->victim, 0);

	return !has_node(&claim->now, victim, ret_key) && claim->now.type == SCSI_WRITE_REGISTRANTS;
}

/* Rule E12: by a key of ours, which must be registered first. */
static bool find_expel(const struct claim *claim, struct scsi_order *ret)
{
	uint64_t own = own_key(claim->node), victim = 0;

	*ret = (struct scsi_order){.action = SCSI_REGISTER, .other = own};
	if (is_cut_off(claim, &victim))
		return false;
	if (has_node(&claim->now, own, &ret->key))
		*ret = (struct scsi_order){.action = victim ? SCSI_PREEMPT : SCSI_RESERVE,
					   .key = ret->key,
					   .other = victim};
	return true;
}

static enum reserve_result expel(struct claim *claim)
{
	return begin(claim) < 0 ? RESERVE_FAILED : pursue(claim, find_expel);
}

static enum reserve_result see(struct claim *claim)
{
	uint64_t key;

	if (begin(claim) < 0)
		return RESERVE_FAILED;
	return is_cut_off(claim, &key) ? RESERVE_DONE : RESERVE_TAKEN;
}

/* ---- all of them ---- */

static enum reserve_result do_all(enum reserve_result (*what)(struct claim *claim),
				  const struct reserve_disks *disks,
				  const struct reserve_node *node, const char *victim, char *why)
{
	enum reserve_result result = RESERVE_FAILED;

	for (size_t i = 0; i < disks->n; i++) {
		struct claim claim = {.node = node,
				      .victim = victim,
				      .name = disks->name[i],
				      .disk.fd = -1,
				      .why = why};

		result = what(&claim);
		scsi_close(&claim.disk);
		if (result != RESERVE_DONE)
			break;
	}
	return result;
}

/* Reads it, and asks for what is needed later. */
static enum reserve_result test(struct claim *claim)
{
	return begin(claim) < 0 || scsi_test(&claim->disk, own_key(claim->node), claim->why) < 0
		       ? RESERVE_FAILED
		       : RESERVE_DONE;
}

enum reserve_result reserve_test(const struct reserve_disks *disks,
				 char why[static RESERVE_WHY_SIZE])
{
	const struct reserve_node nobody = {.cluster = "", .name = "", .nodes = "", .off = ""};

	return do_all(test, disks, &nobody, NULL, why);
}

enum reserve_result reserve_take(const struct reserve_disks *disks, const struct reserve_node *node,
				 char why[static RESERVE_WHY_SIZE])
{
	return do_all(take, disks, node, NULL, why);
}

enum reserve_result reserve_look(const struct reserve_disks *disks, const struct reserve_node *node,
				 char why[static RESERVE_WHY_SIZE])
{
	return do_all(look, disks, node, NULL, why);
}

enum reserve_result reserve_extend(const struct reserve_disks *held, const char *name,
				   const struct reserve_node *node,
				   char why[static RESERVE_WHY_SIZE])
{
	enum reserve_result result = RESERVE_TAKEN;
	struct reserve_node owner = *node;
	struct reserve_disks one = {0};

	(void)snprintf(why, RESERVE_WHY_SIZE, "the disks that were reserved for it are gone");
	for (size_t i = 0; result != RESERVE_DONE && i < held->n; i++) {
		struct claim claim = {
			.node = node, .name = held->name[i], .disk.fd = -1, .why = why};

		result = look(&claim);
		scsi_close(&claim.disk);
		owner.epoch = (uint32_t)claim.now.holder;
	}
	if (result != RESERVE_DONE)
		return result;
	why[0] = '\0';
	owner.off = "";
	(void)disks_add(&one, name);
	return do_all(take_unclaimed, &one, &owner, NULL, why);
}

enum reserve_result reserve_leave(const struct reserve_disks *disks,
				  const struct reserve_node *node,
				  char why[static RESERVE_WHY_SIZE])
{
	return do_all(leave, disks, node, NULL, why);
}

enum reserve_result reserve_join(const struct reserve_disks *disks, const struct reserve_node *node,
				 char why[static RESERVE_WHY_SIZE])
{
	return do_all(join, disks, node, NULL, why);
}

enum reserve_result reserve_expel(const struct reserve_disks *disks,
				  const struct reserve_node *node, const char *victim,
				  char why[static RESERVE_WHY_SIZE])
{
	return do_all(expel, disks, node, victim, why);
}

enum reserve_result reserve_see(const struct reserve_disks *disks, const struct reserve_node *node,
				const char *victim, char why[static RESERVE_WHY_SIZE])
{
	return do_all(see, disks, node, victim, why);
}
