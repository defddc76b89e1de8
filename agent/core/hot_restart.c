/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Hot restart: a new daemon continues with the core of the previous one (K16). Any action that the
 * old daemon did not live to complete is either issued again or counted as failed.
 */
#include "agent/core/state.h"

#include <errno.h>
#include <string.h>

size_t core_state_size(void)
{
	return sizeof(struct core);
}

struct core *core_move_to_memory(struct core *core, void *memory)
{
	memcpy(memory, core, sizeof *core);
	(void)core_free(core);
	return memory;
}

static bool has_same_config(const struct core_config *a, const struct core_config *b)
{
	return a->self == b->self && a->n_nodes == b->n_nodes && a->kernel && b->kernel &&
	       a->config_hash == b->config_hash && a->safety_hash == b->safety_hash &&
	       a->objects_hash == b->objects_hash && a->config_generation == b->config_generation;
}

/*
 * Returns whether the state file contains all state that this core has recorded as written, and has
 * not been overwritten by another incarnation of the daemon.
 */
static bool durable_state_matches(const struct core *c, const struct durable_state *durable)
{
	return c->node.incarnation_stored && durable &&
	       durable->incarnation == local_hb(c)->incarnation &&
	       durable->epoch_reserve >= c->persist.epoch_reserve &&
	       durable->generation <= c->persist.generation;
}

/*
 * Returns whether the node's mode allows a new daemon to resume this core. If the operating system
 * or a final recovery action stopped the old daemon, the new daemon must rejoin the cluster from
 * scratch instead. If the cluster requested the stop, the new daemon continues that stop, even if
 * the old daemon was killed partway through (O2).
 */
static bool is_resumable_mode(const struct core *c)
{
	uint8_t mode = local_hb(c)->mode;

	return (mode == NODE_MODE_ONLINE || mode == NODE_MODE_STOPPING) &&
	       !c->node.leave_requested && !c->node.stop_latched && !c->node.power_issued;
}

/*
 * Discards the progress of the ARP and ND probes for floating IPs. The replies to the old daemon's
 * probes are lost, so the evidence for a takeover must be collected again (A5).
 */
static void reset_address_probes(struct core *c)
{
	c->arbiter.quorate_since = HA_TIME_ZERO;
	c->arbiter.probing = (struct probing){.peer_alive = c->arbiter.probing.peer_alive};
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		c->groups.entries[g].address_probe = (struct address_probe_state){
			.holder = c->groups.entries[g].address_probe.holder};
}

/*
 * Marks the resources that the old daemon was starting or stopping as failed. Such a resource may
 * be partly running, so it is stopped first, even if it should run.
 */
static void fail_interrupted_operations(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		struct resource *r = &c->groups.resources[i];

		/*
		 * The old daemon's probe was interrupted. The new daemon repeats it for the groups
		 * that can run here, and the state stays unknown until then (G22b).
		 */
		if (r->unmanaged == UNMANAGED_PROBING &&
		    (c->cfg.resources[i].address ||
		     !placement_group_lists_node(c, c->cfg.resources[i].group, c->self)))
			r->unmanaged = UNMANAGED_NONE;
		r->probe_failed = false;
		r->upgrade = UPGRADE_NONE; /* The new daemon finds the upgrade itself. */
		if (!r->operation)
			continue;
		r->operation = 0;
		r->killed = false;
		r->state = RESOURCE_START_FAILED;
		r->deadline = HA_TIME_NEVER;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) { /* Let fence operations time out now. */
		struct fence_job *job = &c->fencing.jobs[n];

		if (job->state == FENCE_RUNNING)
			job->deadline = c->now;
		if (job->on_operation)
			job->on_deadline = c->now;
	}
}

/*
 * Marks all monitors as not running, so that they are restarted. Their last results remain in force
 * until they report new ones.
 */
static void reset_monitor_state(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		struct monitor *m = &c->monitors.entries[i];

		m->run = m->failing = m->result_logged = m->recovery_due = false;
		if (m->script)
			m->script_deadline = c->now;
	}
	c->monitors.deadline = c->now;
	c->ratio.reported = 0;
}

/*
 * Forgets which replica states were reported and which instructions were sent, because the volume
 * helper process is restarted and reports its full state again.
 */
static void reset_replica_reports(struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		c->replicas.entries[v].reported = c->replicas.entries[v].directive_sent = false;
}

/*
 * Treats a write of the state file that was in progress as failed, because the disk may hold either
 * the old or the new state (P2).
 */
static void fail_interrupted_write(struct core *c)
{
	c->persist.busy = false;
	core_set_pending(c, TODO_PERSIST);
	c->persist.reserve_in_flight = 0;
}

int core_resume_after_restart(struct core *c, const struct core_config *config,
			      const struct durable_state *durable)
{
	if (!has_same_config(&c->cfg, config))
		return -EINVAL;
	if (!durable_state_matches(c, durable))
		return -ESTALE;
	if (!is_resumable_mode(c))
		return -ESHUTDOWN;
	/* The configuration is unchanged, but an older build may have lacked some of its fields. */
	c->cfg = *config;
	c->reconfig.applied_epoch = local_hb(c)->promised;
	c->actions = NULL;
	memset(&c->heartbeat.out, 0, sizeof c->heartbeat.out);
	fail_interrupted_operations(c);
	fence_reset_verification(c);
	reset_monitor_state(c);
	reset_address_probes(c);
	reset_replica_reports(c);
	fail_interrupted_write(c);
	qdisk_after_hot_restart(c);
	site_after_hot_restart(c);
	/* End the heartbeat offload, because its wakeup timer belonged to the old daemon. */
	if (c->offload.probers)
		offload_end(c);
	/* Drop the queued requests: their clients have lost their connections. */
	c->requests.n_queued = 0;
	cluster_on_config_staged(c, &(struct core_event){0});
	/*
	 * Before any heartbeat is sent, tell the kernel again about this node's lease and about the
	 * grants that it may give (K9).
	 */
	memset(&c->lease.reported, 0, sizeof c->lease.reported);
	c->bpf.must_resend = c->node.input_missed = true;
	c->node.just_resumed = true;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_MONITORS);
	core_set_pending(c, TODO_SEND);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		/* Resend the records, since the last changes may not have been sent. */
		c->peers[n].sync_identity = 0;
	return 0;
}
