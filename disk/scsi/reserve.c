/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reserves disks so that only one node can write to them (docs/design/disk.md, E1 to E10).
 *
 * The status that a disk returns for a command is not trusted, whether success or error. After each
 * command the registrations and the reservation are read back, and they alone determine the next
 * step.
 */
#include "disk/scsi/backing.h"
#include "disk/scsi/scsi.h"
#include "disk/scsi/sysfs.h"

#include "lib/util/errmsg.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define REPEATS_MAX 7 /* limit on repeating a command that has no effect; the attempts take 6.3 s */
#define PAUSE_MS    100U /* pause after the first attempt; it doubles with each further one */
#define REPAIRS_MAX 3
#define APTPL_TRIES 3

static uint64_t local_node_key(const struct scsi_pr_node *node)
{
	return scsi_pr_make_key(node->cluster, node->name, node->epoch);
}

/* ---- owners of keys ---- */

/*
 * Returns whether two reservation keys belong to the same node. The epoch, in their lower 32 bits,
 * is ignored.
 */
static bool is_same_node_key(uint64_t a, uint64_t b)
{
	return a >> 32 == b >> 32;
}

/*
 * Finds the node to which a reservation key belongs in a comma-separated list of node names.
 * Returns false if it belongs to none.
 */
static bool find_key_owner_name(const char *cluster, const char *list, uint64_t key,
				char ret[static 32])
{
	while (*list) {
		size_t n = strcspn(list, ",");

		(void)snprintf(ret, 32, "%.*s", (int)n, list);
		if (is_same_node_key(scsi_pr_make_key(cluster, ret, 0), key))
			return true;
		list += n + (list[n] == ',');
	}
	return false;
}

/*
 * Returns the name of the node that owns a reservation key, or a description of an unknown owner,
 * for use in an error message.
 */
static const char *describe_key_owner(const struct scsi_pr_node *node, uint64_t key,
				      char buf[static 64])
{
	char name[32];

	if (find_key_owner_name(node->cluster, node->nodes, key, name))
		(void)snprintf(buf, 64, "%s", name);
	else
		(void)snprintf(buf, 64, "another cluster or program (key 0x%016" PRIx64 ")", key);
	return buf;
}

static bool is_epoch_newer(uint32_t epoch, uint32_t than)
{
	return epoch && (!than || (int32_t)(epoch - than) > 0);
}

/*
 * Returns a registered key that this node must not preempt, or 0 if there is none. Such a key
 * belongs to another cluster, or has a newer epoch and belongs to a node that is not fenced (E4).
 */
static uint64_t find_unpreemptable_key(const struct scsi_pr_node *node,
				       const struct scsi_pr_state *state)
{
	const uint64_t local_key = local_node_key(node);
	char name[32];

	for (size_t i = 0; i < state->n; i++) {
		uint64_t key = state->key[i];

		if (!is_same_node_key(key, local_key) &&
		    !find_key_owner_name(node->cluster, node->fenced, key, name) &&
		    (key >> 48 != local_key >> 48 || is_epoch_newer((uint32_t)key, node->epoch)))
			return key;
	}
	return 0;
}

static bool find_registered_node_key(const struct scsi_pr_state *state, uint64_t key,
				     uint64_t *ret_key)
{
	for (size_t i = 0; i < state->n; i++)
		if (is_same_node_key(state->key[i], key)) {
			*ret_key = state->key[i];
			return true;
		}
	return false;
}

/* ---- commands ---- */

/* The state of a reservation operation on one disk. */
struct pr_operation {
	const struct scsi_pr_node *node;
	const char *victim; /* the node to lock out; NULL: none */
	const char *name;
	struct scsi_disk disk;
	struct scsi_pr_state state;
	struct scsi_pr_command last;
	unsigned int repeats;	      /* how many times in a row `last` was sent */
	char error[DISK_ERRMSG_SIZE]; /* the error message from the last command */
	char *errmsg;
};

static int open_and_read_reservation(struct pr_operation *op)
{
	int r = scsi_open(op->name, &op->disk, op->errmsg);

	return r < 0 ? r : scsi_read_pr_state(&op->disk, true, &op->state, op->errmsg);
}

/*
 * Some disks reject APTPL, the flag that keeps a key across a power loss, so every second attempt
 * is made without it. That ends the persistence for the whole disk. A disk that supports it
 * therefore gets several attempts with the flag first, in case the failure is transient (E7).
 */
static bool should_request_aptpl(struct pr_operation *op)
{
	struct scsi_pr_persistence persistence;
	char ignored[DISK_ERRMSG_SIZE];

	return op->repeats % 2 == 0 ||
	       (op->repeats < APTPL_TRIES &&
		scsi_read_pr_persistence(&op->disk, &persistence, ignored) == 0 &&
		persistence.capable);
}

/*
 * Sends a reservation command and reads the disk's reservation state back. Returns -EIO if repeated
 * attempts have no effect, or if the disk does not respond.
 */
static int send_command_and_reread(struct pr_operation *op, struct scsi_pr_command cmd)
{
	struct timespec pause;
	unsigned int ms;

	if (cmd.action != op->last.action || cmd.action_key != op->last.action_key)
		op->repeats = 0;
	if (op->repeats == REPEATS_MAX)
		return set_errmsg(op->errmsg, DISK_ERRMSG_SIZE, -EIO, "cannot reserve %.80s",
				  op->error);
	ms = op->repeats > 0 ? PAUSE_MS << (op->repeats - 1) : 0;
	pause = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};
	(void)nanosleep(&pause, NULL);
	op->last = cmd;
	cmd.aptpl = cmd.action == SCSI_REGISTER && cmd.action_key && should_request_aptpl(op);
	op->repeats++;
	(void)snprintf(op->error, sizeof op->error, "%s: reservation commands are ignored",
		       op->disk.path);
	(void)scsi_send_pr_command(&op->disk, &cmd, op->error);
	return scsi_read_pr_state(&op->disk, true, &op->state, op->errmsg);
}

/*
 * Determines the next command that is needed to make `key` the only registered key and the holder
 * of the reservation. Returns false if no command is needed.
 */
static bool next_acquire_command(const struct scsi_pr_state *state, uint64_t key,
				 struct scsi_pr_command *ret)
{
	bool registered = false;

	*ret = (struct scsi_pr_command){.action = SCSI_RESERVE, .key = key};
	for (size_t i = 0; i < state->n; i++) {
		registered |= state->key[i] == key;
		if (state->key[i] != key)
			*ret = (struct scsi_pr_command){
				.action = SCSI_PREEMPT, .key = key, .action_key = state->key[i]};
	}
	if (!registered)
		*ret = (struct scsi_pr_command){.action = SCSI_REGISTER, .action_key = key};
	return ret->action != SCSI_RESERVE || state->type != SCSI_WRITE_REGISTRANTS ||
	       state->holder != key;
}

/* ---- one disk ---- */

/* Sends the reservation commands that the callback `find` chooses, until it returns false. */
static enum scsi_pr_result send_commands_until_done(struct pr_operation *op,
						    bool (*find)(const struct pr_operation *op,
								 struct scsi_pr_command *ret))
{
	struct scsi_pr_command cmd;

	while (find(op, &cmd))
		if (send_command_and_reread(op, cmd) < 0)
			return SCSI_PR_FAILED;
	return SCSI_PR_OK;
}

static bool next_release_command(const struct pr_operation *op, struct scsi_pr_command *ret)
{
	*ret = (struct scsi_pr_command){.action = SCSI_REGISTER};
	return find_registered_node_key(&op->state, local_node_key(op->node), &ret->key) &&
	       !disk_is_in_use(op->name);
}

static enum scsi_pr_result release_disk(struct pr_operation *op)
{
	return open_and_read_reservation(op) < 0
		       ? SCSI_PR_FAILED
		       : send_commands_until_done(op, next_release_command);
}

static enum scsi_pr_result fail_as_reserved_by_other(struct pr_operation *op, uint64_t blocking_key)
{
	struct pr_operation end = {
		.node = op->node, .name = op->name, .disk.fd = -1, .errmsg = op->error};
	char name[64];

	if (op->last.action)
		(void)release_disk(&end);
	scsi_close(&end.disk);
	(void)snprintf(op->errmsg, DISK_ERRMSG_SIZE, "%s has taken the disk",
		       describe_key_owner(op->node, blocking_key, name));
	return SCSI_PR_TAKEN;
}

/*
 * Returns whether this node has lost its registration while the disk is still in use here. The node
 * must then not register again, because writes that the disk has rejected could be retried and
 * succeed (E6).
 */
static bool is_preempted_but_in_use(const struct pr_operation *op)
{
	uint64_t key;

	if (find_registered_node_key(&op->state, local_node_key(op->node), &key) ||
	    !disk_is_in_use(op->name))
		return false;
	(void)snprintf(op->errmsg, DISK_ERRMSG_SIZE,
		       "%s is still in use on this node, but is reserved elsewhere", op->disk.path);
	return true;
}

static enum scsi_pr_result acquire_reservation(struct pr_operation *op)
{
	const uint64_t key = local_node_key(op->node);
	/* Always register first, because a path may have appeared since the last registration. */
	struct scsi_pr_command cmd = {.action = SCSI_REGISTER, .action_key = key};
	uint64_t other;

	if (scsi_test_preempt_abort(&op->disk, key, op->errmsg) < 0)
		return SCSI_PR_FAILED;
	do {
		other = find_unpreemptable_key(op->node, &op->state);
		if (other)
			return fail_as_reserved_by_other(op, other);
		if (send_command_and_reread(op, cmd) < 0)
			return SCSI_PR_FAILED;
	} while (next_acquire_command(&op->state, key, &cmd));
	return SCSI_PR_OK;
}

/*
 * Preempts this node's own key and then acquires the reservation again. The preemption removes the
 * registrations of sessions that no longer exist, and moves the reservation to a live session
 * without a gap. The preemption also unregisters this node's other paths for a moment, so this step
 * is skipped while the disk is in use.
 */
static enum scsi_pr_result purge_keys_and_reacquire(struct pr_operation *op)
{
	const uint64_t key = local_node_key(op->node);
	const struct scsi_pr_command preempt = {
		.action = SCSI_PREEMPT, .key = key, .action_key = key};

	if (!disk_is_in_use(op->name) && send_command_and_reread(op, preempt) < 0)
		return SCSI_PR_FAILED;
	return acquire_reservation(op);
}

/*
 * Registers this node again until every path to the disk accepts writes. After a reboot this node's
 * sessions have new identifiers, so a path may reject writes although the disk lists the node's key
 * (E33).
 */
static enum scsi_pr_result repair_path_registrations(struct pr_operation *op)
{
	char conflict[DISK_ERRMSG_SIZE];

	for (int i = 0; scsi_check_writable(op->name, conflict) == -EBADE; i++) {
		enum scsi_pr_result result;

		if (i == REPAIRS_MAX)
			return set_errmsg(op->errmsg, DISK_ERRMSG_SIZE, SCSI_PR_FAILED, "%s",
					  conflict);
		(void)fprintf(stderr, "%s; registering it again\n", conflict);
		result = purge_keys_and_reacquire(op);
		if (result != SCSI_PR_OK)
			return result;
	}
	return SCSI_PR_OK;
}

static unsigned int count_local_registrations(const struct pr_operation *op)
{
	unsigned int n = 0;

	for (size_t i = 0; i < op->state.n; i++)
		n += op->state.key[i] == local_node_key(op->node);
	return n;
}

static enum scsi_pr_result reserve_disk(struct pr_operation *op)
{
	const unsigned int paths = disk_count_paths(op->name);
	enum scsi_pr_result result;
	bool was_registered;

	if (open_and_read_reservation(op) < 0 || is_preempted_but_in_use(op))
		return SCSI_PR_FAILED;
	was_registered = count_local_registrations(op) > 0;
	result = acquire_reservation(op);
	/*
	 * Remove registrations that are left over from before a reboot. This must be done now,
	 * because a stop can unregister only the current sessions.
	 */
	if (result == SCSI_PR_OK && was_registered &&
	    count_local_registrations(op) > (paths ? paths : 1))
		result = purge_keys_and_reacquire(op);
	return result == SCSI_PR_OK ? repair_path_registrations(op) : result;
}

/*
 * Reserves a disk only if no other node is registered on it. Unlike reserve_disk(), this preempts
 * no other node, because the cluster has not assigned the disk to this node (E34).
 */
static enum scsi_pr_result reserve_unclaimed_disk(struct pr_operation *op)
{
	enum scsi_pr_result result;

	if (open_and_read_reservation(op) < 0)
		return SCSI_PR_FAILED;
	for (size_t i = 0; i < op->state.n; i++)
		if (!is_same_node_key(op->state.key[i], local_node_key(op->node)))
			return fail_as_reserved_by_other(op, op->state.key[i]);
	result = acquire_reservation(op);
	return result == SCSI_PR_OK ? repair_path_registrations(op) : result;
}

static enum scsi_pr_result check_disk_reservation(struct pr_operation *op)
{
	const struct scsi_pr_state *state = &op->state;
	char name[64];

	if (scsi_open(op->name, &op->disk, op->errmsg) < 0 ||
	    scsi_read_pr_state(&op->disk, false, &op->state, op->errmsg) < 0)
		return SCSI_PR_FAILED;
	if (state->type == SCSI_WRITE_REGISTRANTS &&
	    is_same_node_key(state->holder, local_node_key(op->node)))
		return SCSI_PR_OK;
	if (state->type == SCSI_FREE)
		(void)snprintf(
			op->errmsg, DISK_ERRMSG_SIZE,
			"the disk reservation was lost, possibly because the storage restarted");
	else
		(void)snprintf(op->errmsg, DISK_ERRMSG_SIZE, "%s has taken the disk",
			       describe_key_owner(op->node, state->holder, name));
	return SCSI_PR_TAKEN;
}

/* ---- for fence agents ---- */

/*
 * Determines the next command that is needed to register this node and to create the shared
 * reservation if there is none (E11). Returns false if no command is needed.
 */
static bool next_join_command(const struct pr_operation *op, struct scsi_pr_command *ret)
{
	uint64_t local_key = local_node_key(op->node);

	*ret = (struct scsi_pr_command){.action = SCSI_REGISTER, .action_key = local_key};
	if (find_registered_node_key(&op->state, local_key, &ret->key))
		*ret = (struct scsi_pr_command){.action = SCSI_RESERVE, .key = ret->key};
	return ret->action == SCSI_REGISTER || op->state.type != SCSI_WRITE_REGISTRANTS;
}

static enum scsi_pr_result join_shared_reservation(struct pr_operation *op)
{
	const struct scsi_pr_state *state = &op->state;
	char name[64];

	if (open_and_read_reservation(op) < 0 || is_preempted_but_in_use(op))
		return SCSI_PR_FAILED;
	/*
	 * A nonzero epoch in the key's lower 32 bits means that the holder has reserved the disk
	 * exclusively for a disk resource. Such a reservation must not be joined.
	 */
	if (state->type != SCSI_FREE && (uint32_t)state->holder &&
	    !is_same_node_key(state->holder, local_node_key(op->node))) {
		(void)snprintf(op->errmsg, DISK_ERRMSG_SIZE, "%s has reserved the disk",
			       describe_key_owner(op->node, state->holder, name));
		return SCSI_PR_TAKEN;
	}
	return send_commands_until_done(op, next_join_command);
}

/*
 * Returns whether the node to be fenced is unable to write: it is not registered, and the
 * reservation admits only registered nodes.
 */
static bool is_victim_locked_out(const struct pr_operation *op, uint64_t *ret_key)
{
	uint64_t victim = scsi_pr_make_key(op->node->cluster, op->victim, 0);

	return !find_registered_node_key(&op->state, victim, ret_key) &&
	       op->state.type == SCSI_WRITE_REGISTRANTS;
}

/*
 * Determines the next command that is needed to lock the victim out. Returns false if no command is
 * needed. This node registers first, because only a registered node can preempt a key (E12).
 */
static bool next_preempt_command(const struct pr_operation *op, struct scsi_pr_command *ret)
{
	uint64_t local_key = local_node_key(op->node), victim = 0;

	*ret = (struct scsi_pr_command){.action = SCSI_REGISTER, .action_key = local_key};
	if (is_victim_locked_out(op, &victim))
		return false;
	if (find_registered_node_key(&op->state, local_key, &ret->key))
		*ret = (struct scsi_pr_command){.action = victim ? SCSI_PREEMPT : SCSI_RESERVE,
						.key = ret->key,
						.action_key = victim};
	return true;
}

static enum scsi_pr_result preempt_fenced_node_key(struct pr_operation *op)
{
	return open_and_read_reservation(op) < 0
		       ? SCSI_PR_FAILED
		       : send_commands_until_done(op, next_preempt_command);
}

static enum scsi_pr_result check_victim_locked_out(struct pr_operation *op)
{
	uint64_t key;

	if (open_and_read_reservation(op) < 0)
		return SCSI_PR_FAILED;
	return is_victim_locked_out(op, &key) ? SCSI_PR_OK : SCSI_PR_TAKEN;
}

/* ---- lists of disks ---- */

static enum scsi_pr_result apply_to_each_disk(
	enum scsi_pr_result (*action)(struct pr_operation *op), const struct disk_list *disks,
	const struct scsi_pr_node *node, const char *victim, char *errmsg)
{
	enum scsi_pr_result result = SCSI_PR_FAILED;

	for (size_t i = 0; i < disks->n; i++) {
		struct pr_operation op = {.node = node,
					  .victim = victim,
					  .name = disks->name[i],
					  .disk.fd = -1,
					  .errmsg = errmsg};

		result = action(&op);
		scsi_close(&op.disk);
		if (result != SCSI_PR_OK)
			break;
	}
	return result;
}

/*
 * Checks that the disk's reservation can be read, and that the disk supports the commands that a
 * failover needs.
 */
static enum scsi_pr_result test_disk_support(struct pr_operation *op)
{
	return open_and_read_reservation(op) < 0 ||
			       scsi_test_preempt_abort(&op->disk, local_node_key(op->node),
						       op->errmsg) < 0
		       ? SCSI_PR_FAILED
		       : SCSI_PR_OK;
}

enum scsi_pr_result scsi_pr_test_support(const struct disk_list *disks,
					 char errmsg[static DISK_ERRMSG_SIZE])
{
	const struct scsi_pr_node anonymous = {
		.cluster = "", .name = "", .nodes = "", .fenced = ""};

	return apply_to_each_disk(test_disk_support, disks, &anonymous, NULL, errmsg);
}

enum scsi_pr_result scsi_pr_acquire(const struct disk_list *disks, const struct scsi_pr_node *node,
				    char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(reserve_disk, disks, node, NULL, errmsg);
}

static enum scsi_pr_result check_disk_persistence(struct pr_operation *op, bool active)
{
	struct scsi_pr_persistence persistence;
	char label[SYSFS_TEXT_SIZE];

	if (scsi_open(op->name, &op->disk, op->errmsg) < 0 ||
	    scsi_read_pr_persistence(&op->disk, &persistence, op->errmsg) < 0)
		return SCSI_PR_FAILED;
	if (active ? persistence.active : persistence.capable)
		return SCSI_PR_OK;
	(void)snprintf(op->errmsg, DISK_ERRMSG_SIZE,
		       "disk %.32s does not keep reservations through a power loss (APTPL)",
		       sysfs_display_name(op->name, label));
	return SCSI_PR_FAILED;
}

static enum scsi_pr_result check_disk_persists(struct pr_operation *op)
{
	return check_disk_persistence(op, true);
}

static enum scsi_pr_result check_disk_can_persist(struct pr_operation *op)
{
	return check_disk_persistence(op, false);
}

enum scsi_pr_result scsi_pr_check_persistent(const struct disk_list *disks,
					     char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(check_disk_persists, disks, NULL, NULL, errmsg);
}

enum scsi_pr_result scsi_pr_test_persistence(const struct disk_list *disks,
					     char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(check_disk_can_persist, disks, NULL, NULL, errmsg);
}

enum scsi_pr_result scsi_pr_check_held(const struct disk_list *disks,
				       const struct scsi_pr_node *node,
				       char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(check_disk_reservation, disks, node, NULL, errmsg);
}

enum scsi_pr_result scsi_pr_extend_to_disk(const struct disk_list *held, const char *name,
					   const struct scsi_pr_node *node,
					   char errmsg[static DISK_ERRMSG_SIZE])
{
	enum scsi_pr_result result = SCSI_PR_TAKEN;
	struct scsi_pr_node owner = *node;
	struct disk_list one = {0};

	(void)snprintf(errmsg, DISK_ERRMSG_SIZE,
		       "the disks that were reserved for this resource no longer exist");
	for (size_t i = 0; result != SCSI_PR_OK && i < held->n; i++) {
		struct pr_operation op = {
			.node = node, .name = held->name[i], .disk.fd = -1, .errmsg = errmsg};

		result = check_disk_reservation(&op);
		scsi_close(&op.disk);
		owner.epoch = (uint32_t)op.state.holder;
	}
	if (result != SCSI_PR_OK)
		return result;
	errmsg[0] = '\0';
	owner.fenced = "";
	(void)disk_list_add(&one, name);
	return apply_to_each_disk(reserve_unclaimed_disk, &one, &owner, NULL, errmsg);
}

enum scsi_pr_result scsi_pr_release(const struct disk_list *disks, const struct scsi_pr_node *node,
				    char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(release_disk, disks, node, NULL, errmsg);
}

enum scsi_pr_result scsi_pr_register_node(const struct disk_list *disks,
					  const struct scsi_pr_node *node,
					  char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(join_shared_reservation, disks, node, NULL, errmsg);
}

enum scsi_pr_result scsi_pr_preempt_node(const struct disk_list *disks,
					 const struct scsi_pr_node *node, const char *victim,
					 char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(preempt_fenced_node_key, disks, node, victim, errmsg);
}

enum scsi_pr_result scsi_pr_check_node_fenced(const struct disk_list *disks,
					      const struct scsi_pr_node *node, const char *victim,
					      char errmsg[static DISK_ERRMSG_SIZE])
{
	return apply_to_each_disk(check_victim_locked_out, disks, node, victim, errmsg);
}
