/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates a node whose disk is replaced or restored from an old backup (P6, P7). Unrecoverable
 * cases are not generated: the other nodes must have their state and be a quorum without this node.
 */
#include "tests/sim/world.h"

#define STATE_LOSS_STREAM 7

/*
 * Returns whether `other` has durably recorded both the incarnation of `n` and the fact that `n`
 * has been in a view.
 */
static bool peer_remembers_node(const struct world *w, const struct node *other,
				const struct node *n)
{
	if (w->inv.history[n->id].installed && other->disk.last_seen_never_joined[n->id])
		return false;
	return other->has_state_file && !other->disk.lost_state &&
	       !w->inv.history[other->id].state_lost &&
	       other->disk.last_seen[n->id] >= w->inv.history[n->id].incarnation;
}

/*
 * Returns whether the node's disk may be replaced in a cluster with a quorum disk. Two cases are
 * excluded. First, the node would recover from its slot on the quorum disk, but the slot may not
 * contain the node's last view yet. Second, the half of the cluster that has the node's state may
 * be waiting for a node that is being removed (P7, J8).
 */
static bool qdisk_allows_replacement(const struct world *w, const struct node *n)
{
	const struct qdisk_heartbeat *slot = &w->qdisk.slot[n->id];
	const struct node_history *history = &w->inv.history[n->id];

	return !w->s->config.disk_timeout_us ||
	       (!w->s->removes_node && slot->incarnation >= history->incarnation &&
		slot->installed >= history->installed);
}

static bool can_replace_disk(const struct world *w, const struct node *n)
{
	uint32_t total = 0;

	if (!n->has_state_file || n->disk.lost_state || w->s->absent ||
	    w->inv.history[n->id].state_lost || !qdisk_allows_replacement(w, n))
		return false;
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		total += world_node_votes(w, i);
		if (i != n->id && !peer_remembers_node(w, &w->node[i], n))
			return false;
	}
	return w->s->config.nodes[n->id].votes * 2 < total;
}

static bool any_node_has_records(const struct world *w)
{
	for (unsigned int i = 0; i < w->n_nodes; i++)
		for (unsigned int g = 0; g < w->s->config.n_groups; g++)
			if (w->node[i].disk.desired_groups[g].version.epoch)
				return true;
	return false;
}

/* Replaces the node's disk with an empty one or an old backup. The node must be powered off. */
void sim_replace_node_disk(struct world *w, struct node *n, const struct fault *f)
{
	if (!can_replace_disk(w, n))
		return;
	w->inv.history[n->id].state_lost = true;
	w->stats.disks_replaced++;
	/* A sole voter may have the only copy of the commands that it has accepted (V15). */
	if (n->disk.cluster.voters == node_bit(n->id))
		invariant_forget_accepted_commands(w);
	/*
	 * Restore only a backup of an earlier incarnation. A node could not detect that it runs on
	 * a backup of its last incarnation, so that case is not supported.
	 */
	n->has_state_file = f->value && n->has_backup &&
			    n->backup.incarnation < w->inv.history[n->id].incarnation;
	if (n->has_state_file) {
		n->disk = n->backup;
		sim_witness_copy_file(&n->witness.disk, &n->witness.backup);
	}
	n->has_backup = n->has_state_file; /* A backup from before a new disk is refused (P11). */
	w->inv.history[n->id].restored_backup = n->has_state_file;
	/* A node that was never in a view has promised nothing, and so has nothing to lose. */
	w->inv.history[n->id].had_records =
		w->inv.history[n->id].installed && any_node_has_records(w);
	ops_copy_newest_config(w, n);
	sim_trace(w, n->id, "has %s", n->has_state_file ? "an old copy of its disk" : "a new disk");
}

/* Takes a backup at every third start of the daemon. */
void sim_back_up_node_disk(struct node *n)
{
	if (!n->has_state_file || n->run_id % 3)
		return;
	n->backup = n->disk;
	sim_witness_copy_file(&n->witness.backup, &n->witness.disk);
	n->has_backup = true;
}

void schedule_add_disk_replacements(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, STATE_LOSS_STREAM);

	if (!rng_chance(&rng, 250))
		return;
	for (size_t i = 0; i < s->n_faults; i++) {
		struct fault *f = &s->faults[i];

		if (f->type != FAULT_CRASH_NODE || !rng_chance(&rng, 600))
			continue;
		f->type = FAULT_REPLACE_DISK;
		f->value = rng_chance(&rng, 400);
	}
}
