/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/unit/core_fixture.h"

/*
 * A free list of equally sized blocks. Every step and every datagram needs a large block, and under
 * a sanitizer allocating them would dominate the run time.
 */
struct pool {
	void *free[64];
	unsigned int n;
};
static struct pool datagrams, action_lists;

static void *pool_alloc(struct pool *pool, size_t size)
{
	void *block = pool->n ? pool->free[--pool->n] : malloc(size);

	assert_non_null(block);
	return block;
}

static void pool_release(struct pool *pool, void *block)
{
	if (pool->n < sizeof pool->free / sizeof *pool->free)
		pool->free[pool->n++] = block;
	else
		free(block);
}

/*
 * Occupies the shared link for `count` datagrams that are sent now, and returns their arrival time.
 */
static ha_time reserve_link_time(struct world *w, unsigned int count)
{
	w->line_free = ha_time_add(ha_time_max(w->now, w->line_free), count * w->datagram_us);
	return ha_time_add(w->line_free, DELAY_US + w->line_us);
}

static ha_time local_now(const struct world *w, uint8_t i)
{
	return ha_time_add(w->now, w->ahead_us[i]);
}

static ha_time to_world_time(const struct world *w, uint8_t i, ha_time local)
{
	return local.us == HA_TIME_NEVER.us
		       ? local
		       : (ha_time){ha_time_since(local, (ha_time){w->ahead_us[i]})};
}

static void send_heartbeat(struct world *w, uint8_t from)
{
	const struct heartbeat *v = core_build_heartbeat(w->core[from], local_now(w, from));

	/*
	 * The lease duration in a heartbeat must not exceed the duration recorded on disk (P4), and
	 * the timeout must not exceed the lease duration (R5).
	 */
	assert_true(v->header.lease_us <= w->disk[from].lease_max_us);
	assert_true(v->header.timeout_us <= v->header.lease_us);
	for (uint8_t to = 0; to < w->n; to++) {
		if (to == from || w->cut[from][to] || w->lose[from][to])
			continue;
		struct datagram *d = pool_alloc(&datagrams, sizeof *d);
		d->at = ha_time_add(reserve_link_time(w, 1), w->queue_us[from]);
		d->from = from;
		d->to = to;
		d->vector = *v;
		/* The decoder leaves arbitrary values in the entries that were not sent. */
		for (unsigned int n = v->header.n_peers; n < NODES_MAX; n++)
			d->vector.header.peer[n] =
				(struct peer_entry){.incarnation = 1ULL << 40, .reachable = true};
		if (w->no_answers[from])
			d->vector.header.n_replies = 0;
		if (w->previous_release[from]) {
			d->vector.header.knows_continuity = d->vector.header.may_continue = false;
			d->vector.header.system_disk = SYSTEM_DISK_UNKNOWN;
			d->vector.header.hardware = HARDWARE_ABSENT;
		}
		if (w->config.nodes[to].keyless)
			d->vector = (struct heartbeat){.header = d->vector.header};
		memcpy(d->rows.desired_groups, v->desired_groups,
		       v->n_groups * sizeof *v->desired_groups);
		memcpy(d->rows.observed_groups, v->observed_groups,
		       v->n_groups * sizeof *v->observed_groups);
		memcpy(d->rows.observed_resources, v->observed_resources,
		       v->n_resources * sizeof *v->observed_resources);
		memcpy(d->rows.desired_nodes, v->desired_nodes,
		       v->n_nodes * sizeof *v->desired_nodes);
		memcpy(d->rows.desired_monitors, v->desired_monitors,
		       v->n_monitors * sizeof *v->desired_monitors);
		memcpy(d->rows.observed_monitors, v->observed_monitors,
		       v->n_monitors * sizeof *v->observed_monitors);
		memcpy(d->rows.fences, v->fences, v->n_fences * sizeof *v->fences);
		memcpy(d->rows.desired_volumes, v->desired_volumes,
		       v->n_volumes * sizeof *v->desired_volumes);
		memcpy(d->rows.observed_volumes, v->observed_volumes,
		       v->n_volumes * sizeof *v->observed_volumes);
		d->vector.desired_groups = d->rows.desired_groups;
		d->vector.observed_groups = d->rows.observed_groups;
		d->vector.observed_resources = d->rows.observed_resources;
		d->vector.desired_nodes = d->rows.desired_nodes;
		d->vector.desired_monitors = d->rows.desired_monitors;
		d->vector.observed_monitors = d->rows.observed_monitors;
		d->vector.fences = d->rows.fences;
		d->vector.desired_volumes = d->rows.desired_volumes;
		d->vector.observed_volumes = d->rows.observed_volumes;
		assert_true(w->n_queue < QUEUE);
		w->queue[w->n_queue++] = d;
	}
}

/* Sends the probes that accompany each heartbeat, one to each peer (K6). */
static void send_due_probes(struct world *w, uint8_t from)
{
	if (!w->kernels)
		return;
	for (uint8_t to = 0; to < w->n; to++) {
		struct bpf_probe_request p;

		if (to == from || !core_probe_is_due(w->core[from], to))
			continue;
		core_build_probe(w->core[from], to, w->now, &p);
		if (!w->cut[from][to])
			/* The probe and its reply occupy the link for two datagrams. */
			kernel_send_probe(w->kernels, from, to, &p, reserve_link_time(w, 2));
	}
}

/*
 * Counts one action against the number that the daemon may execute before it freezes. Returns true
 * if the daemon freezes before this action.
 */
static bool freeze_if_budget_spent(struct world *w, uint8_t i)
{
	if (w->budget[i] == 0)
		w->frozen[i] = true;
	else if (w->budget[i] > 0)
		w->budget[i]--;
	return w->frozen[i];
}

static struct deferred_work *add_deferred_work(struct world *w, uint8_t i)
{
	assert_true(w->n_rest[i] < 8);
	memset(&w->rest[i][w->n_rest[i]], 0, sizeof w->rest[i][0]);
	return &w->rest[i][w->n_rest[i]++];
}

static void execute_delegation(struct world *w, uint8_t i)
{
	struct delegation d;
	struct core_event e;

	if (!w->kernels)
		return;
	core_get_delegation(w->core[i], &d);
	e = kernel_delegate(w->kernels, i, &d);
	if (w->hold_taken_back[i])
		w->taken_back[i] = e;
	else if (freeze_if_budget_spent(w, i))
		add_deferred_work(w, i)->event = e;
	else
		step(w, i, &e);
}

static void execute_resource_action(struct world *w, uint8_t i, const struct core_action *a)
{
	bool start = a->type == CORE_ACTION_RESOURCE_START;
	uint8_t bit = (uint8_t)(1U << a->resource.resource);
	bool stuck = w->fail_stop[i] || (w->stuck[i] & bit) || (!start && w->misses[i]);
	bool fail = start ? w->fail_start[i] || (w->broken[i] & bit) : stuck;
	struct core_event e = {.type = CORE_EVENT_RESOURCE_DONE};

	w->misses[i] = (uint8_t)(w->misses[i] - (!start && w->misses[i]));
	w->cause[i] = a->resource.cause;
	w->proven[i] = a->resource.exclusive;
	if (start && a->resource.resource == 0) {
		w->alone[i] = a->resource.standalone;
		w->by_force[i] = a->resource.force;
	}
	if (start)
		w->starts++;
	else if (w->n_stopped < 64)
		w->stopped[w->n_stopped++] = a->resource.resource;
	if ((start ? w->slow_start[i] : w->slow[i]) & bit) {
		w->unanswered[i][a->resource.resource] = a->resource.operation;
		w->unanswered_start[i][a->resource.resource] = start;
		return;
	}
	if (!fail || start)
		w->running[i][a->resource.resource] = start && !fail;
	e.resource_done.operation = a->resource.operation;
	e.resource_done.result = fail ? RESOURCE_RESULT_FAILED : RESOURCE_RESULT_OK;
	step(w, i, &e);
}

static void read_reservation(struct world *w, uint8_t i, const struct core_action *a)
{
	const struct core_event e = {.type = CORE_EVENT_RESERVATION,
				     .reservation = {.resource = a->reservation.resource,
						     .held = !node_mask_has(w->reservation_lost, i),
						     .sent_at = a->reservation.sent_at}};

	w->readings++;
	w->reading_sent_us = a->reservation.sent_at.us;
	if (!node_mask_has(w->reservation_silent, i))
		step(w, i, &e);
}

void answer(struct world *w, uint8_t i, uint16_t resource, bool ok)
{
	struct core_event e = {.type = CORE_EVENT_RESOURCE_DONE};

	assert_int_not_equal(w->unanswered[i][resource], 0);
	e.resource_done.operation = w->unanswered[i][resource];
	e.resource_done.result = ok ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED;
	w->unanswered[i][resource] = 0;
	if (ok)
		w->running[i][resource] = w->unanswered_start[i][resource];
	step(w, i, &e);
}

/* Executes a monitor action, and asserts that it changes the state of the monitor (M1). */
static void execute_monitor_action(struct world *w, uint8_t i, const struct core_action *a)
{
	uint16_t m = a->monitor.monitor;

	assert_true(a->monitor.run != w->checks[i][m] || a->monitor.failing != w->failing[i][m]);
	w->begun[i] += a->monitor.run && !w->checks[i][m];
	w->checks[i][m] = a->monitor.run;
	w->failing[i][m] = a->monitor.failing;
}

void finish_write(struct world *w, uint8_t i)
{
	struct core_event e = {.type = CORE_EVENT_PERSISTED};

	if (!w->unwritten[i])
		return;
	e.persisted.generation = w->unwritten[i];
	e.persisted.result = w->disk_fails[i] ? -5 : 0;
	w->unwritten[i] = 0;
	if (!w->disk_fails[i]) {
		w->disk[i] = w->next[i];
		w->on_disk[i] = true;
		if (w->config.nodes[i].keyless)
			w->held_on_disk = w->held_next;
	}
	step(w, i, &e);
}

void power_off(struct world *w, uint8_t i)
{
	w->dead[i] = true;
	memset(w->running[i], 0, sizeof w->running[i]);
	for (uint8_t t = 0; t < w->n; t++)
		if (w->fencing[i][t].order != FENCE_COMMAND_OFF)
			w->fencing[i][t].busy = false;
}

/* If the target is off, reports it as fenced and powers it on, as the daemon does (X15). */
static void power_on_if_found_off(struct world *w, uint8_t i, uint8_t target)
{
	struct core_event e = {.type = CORE_EVENT_FENCED};

	w->looks[target]++;
	if (!w->dead[target] || w->unable[i])
		return;
	e.fenced.node = target;
	e.fenced.since = w->now;
	step(w, i, &e);
	w->ons[target]++;
	boot(w, target);
}

/*
 * Starts a fence action. Once a fence device has received a command, it completes the command even
 * if the executing node has lost power in the meantime.
 */
static void begin_fence_action(struct world *w, uint8_t i, const struct core_action *a)
{
	struct fencing *f = &w->fencing[i][a->fence.target];
	bool off = a->fence.command == FENCE_COMMAND_OFF;

	assert_int_not_equal(a->fence.target, i);
	assert_false(f->busy); /* Only one fence action per target may run at a time. */
	if (a->fence.command == FENCE_COMMAND_ON_IF_OFF) {
		power_on_if_found_off(w, i, a->fence.target);
		return;
	}
	if (off) {
		w->offs[i][a->fence.target]++;
		w->tried[w->n_tried++ % sizeof w->tried] = a->fence.level;
	}
	*f = (struct fencing){.busy = true,
			      .level = a->fence.level,
			      .order = a->fence.command,
			      .operation = a->fence.operation,
			      .at = ha_time_add(w->now, w->device_us)};
	if (off && w->device[a->fence.target][a->fence.level] == DEVICE_SILENT)
		f->at = HA_TIME_NEVER;
}

static void complete_fence_action(struct world *w, uint8_t i, uint8_t target)
{
	struct fencing f = w->fencing[i][target];
	struct core_event e = {.type = CORE_EVENT_FENCE_DONE};
	uint8_t device = w->unable[i] ? DEVICE_FAILS : w->device[target][f.level];
	bool ok = !f.cancelled && (device == DEVICE_WORKS || f.order == FENCE_COMMAND_ON);

	w->fencing[i][target].busy = false;
	e.fence_done.operation = f.operation;
	e.fence_done.result = ok ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED;
	e.fence_done.text = ok ? "read" : "not read";
	if (f.order == FENCE_COMMAND_ON && ok) {
		w->ons[target]++;
		boot(w, target);
	} else if (!f.cancelled && (ok || device == DEVICE_UNREAD) &&
		   !(w->config.nodes[target].storage_levels & 1U << f.level)) {
		power_off(w, target);
	}
	if (w->core[i] && !w->dead[i] && !w->frozen[i])
		step(w, i, &e);
}

static void fence_cancel(struct world *w, uint8_t i, const struct core_action *a)
{
	struct fencing *f = &w->fencing[i][a->fence.target];

	w->cancels[i]++;
	if (!f->busy || f->operation != a->fence.operation || w->deaf)
		return;
	f->cancelled = true;
	complete_fence_action(w, i, a->fence.target);
}

static void deliver_qdisk_records(struct world *w, uint8_t i)
{
	for (uint8_t n = 0; n < w->n; n++) {
		struct core_event e = {.type = CORE_EVENT_DISK_RECORDS};

		e.disk_records.state = &w->shared[n];
		if (n != i && w->is_shared[n])
			step(w, i, &e);
	}
}

static struct qdisk_heartbeat *qdisk_slots_seen_by(struct world *w, uint8_t i)
{
	return w->uses_copy[i] ? w->copy : w->slot;
}

static void write_qdisk_cycle(struct world *w, uint8_t i)
{
	const struct core_action *a = &w->round[i].action;

	if (w->disk_cut[i])
		return;
	if (a->disk.state) {
		w->shared[i] = w->disk[i];
		w->is_shared[i] = true;
	}
	if (a->disk.command_to != NODE_NONE)
		w->order[a->disk.command_to] = a->disk.command;
	if (a->disk.write)
		qdisk_slots_seen_by(w, i)[i] = a->disk.beat;
	if (w->doubled[i])
		qdisk_slots_seen_by(w, i)[i].incarnation = 99;
}

static void begin_qdisk_cycle(struct world *w, uint8_t i, const struct core_action *a)
{
	assert_true(w->round[i].at.us == UINT64_MAX); /* Only one I/O cycle may run at a time. */
	w->round[i].action = *a;
	w->round[i].done = false;
	w->round[i].at = ha_time_add(w->now, w->round_us);
}

/*
 * Completes an I/O cycle on the quorum disk. A cycle that has started completes even if its daemon
 * has died in the meantime.
 */
static void complete_qdisk_cycle(struct world *w, uint8_t i)
{
	struct core_action a = w->round[i].action;
	struct core_event e = {.type = CORE_EVENT_DISK};

	if (!w->round[i].done) {
		write_qdisk_cycle(w, i);
		w->round[i].failed = w->disk_cut[i];
	}
	w->round[i].done = true;
	w->round[i].at =
		w->frozen[i] && !w->dead[i] ? ha_time_add(w->now, DELAY_US) : HA_TIME_NEVER;
	if (!w->core[i] || w->dead[i] || w->frozen[i])
		return;
	if (a.disk.read_records && !w->round[i].failed)
		deliver_qdisk_records(w, i);
	e.disk.round = a.disk.round;
	e.disk.result = w->round[i].failed ? -5 : 0;
	e.disk.slots = qdisk_slots_seen_by(w, i);
	e.disk.poison_pill = w->order[i];
	step(w, i, &e);
}

static void record_event(struct world *w, uint8_t i, const struct event *event)
{
	assert_in_range(event->id, 0, EVENT_IDS - 1);
	w->seen[event->id]++;
	w->last[event->id] = *event;
	if (getenv("TRACE"))
		printf("%10.3f n%u %u node %u group %u args %lx %lx\n", (double)w->now.us / 1000, i,
		       event->id, event->node, event->group, event->arg[0], event->arg[1]);
}

uint64_t life_of(const struct world *w, uint8_t i)
{
	struct core_self_info info;

	core_get_self_info(w->core[i], w->now, &info);
	return info.incarnation;
}

static void execute_send_action(struct world *w, uint8_t i, const struct core_action *a)
{
	if (a->type == CORE_ACTION_SEND) {
		w->sent[i]++;
		send_heartbeat(w, i);
	}
	if ((a->type == CORE_ACTION_SEND || a->send.beat) && w->kernels) {
		w->kernels->node[i].progress++;
		w->kernels->node[i].progress_at = w->now.us;
	}
	send_due_probes(w, i);
}

static void begin_write(struct world *w, uint8_t i)
{
	core_get_durable_state(w->core[i], &w->next[i]);
	w->unwritten[i] = w->next[i].generation;
	if (w->config.nodes[i].keyless) {
		w->held_next = w->held;
		w->held_next.label = *core_witness_get_label(w->core[i]);
		core_witness_get_settings(w->core[i], &w->held_next.settings);
	}
	if (!w->disk_slow[i])
		finish_write(w, i);
}

static bool reaches_witness(const struct world *w, uint8_t i, uint8_t witness)
{
	return !w->lose_snapshots && !w->cut[i][witness] && !w->dead[witness] &&
	       !w->frozen[witness];
}

static void offer_snapshot(struct world *w, uint8_t i, uint8_t witness)
{
	static struct witness_snapshot snapshot;
	struct snapshot_offer offer;
	int taken;

	w->offers++;
	if (!reaches_witness(w, i, witness))
		return;
	core_get_snapshot_offer(w->core[i], witness, &offer, &snapshot);
	taken = core_witness_take_offer(&w->core[witness], &offer);
	assert_in_range(taken, 0, 1);
	if (!taken)
		return;
	w->held.snapshot = snapshot;
	w->held.seal = w->cluster_key;
	step(w, witness, &(struct core_event){.type = CORE_EVENT_TICK});
}

static void fetch_snapshot(struct world *w, uint8_t i, uint8_t witness)
{
	struct core_event e = {.type = CORE_EVENT_SNAPSHOT, .snapshot.node = witness};

	if (!reaches_witness(w, i, witness) || w->cut[witness][i])
		return;
	e.snapshot.id = core_witness_get_label(w->core[witness])->id;
	if (w->held.seal == w->cluster_key)
		e.snapshot.snapshot = &w->held.snapshot;
	if (e.snapshot.id.number)
		step(w, i, &e);
}

static void execute_action(struct world *w, uint8_t i, const struct core_action *a)
{
	switch ((unsigned int)a->type) {
	case CORE_ACTION_SEND:
	case CORE_ACTION_PROBE:
		execute_send_action(w, i, a);
		break;
	case CORE_ACTION_PERSIST:
		begin_write(w, i);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
		execute_resource_action(w, i, a);
		break;
	case CORE_ACTION_LEASE:
		w->lease[i] = to_world_time(w, i, a->lease.until);
		if (!w->kernels)
			break;
		kernel_update_votes(w->kernels, i, w->core[i]);
		kernel_set_lease(w->kernels, i, a);
		break;
	case CORE_ACTION_EVENT:
		record_event(w, i, &a->event);
		break;
	case CORE_ACTION_REPLY:
		w->answered[w->last_answer = a->reply.code]++;
		break;
	case CORE_ACTION_LEFT:
		w->dead[i] = true;
		break;
	case CORE_ACTION_POWER:
		w->power[i] = a->power.action;
		w->dead[i] = w->dead[i] || w->power_is_quick;
		break;
	case CORE_ACTION_SCRIPT:
		w->script[i] = a->script.operation;
		w->stage[i] = a->script.step;
		break;
	/* A frozen daemon may not have started the operation yet. */
	case CORE_ACTION_RESOURCE_KILL:
		if (w->unanswered[i][a->resource.resource])
			answer(w, i, a->resource.resource, false);
		break;
	case CORE_ACTION_RATIO:
		w->ratio[i] = a->ratio.ratio;
		break;
	case CORE_ACTION_CONFIG:
		w->applied[i]++;
		w->apply_generation[i] = a->config.generation;
		w->apply_hash[i] = a->config.hash;
		break;
	case CORE_ACTION_DELEGATE:
		execute_delegation(w, i);
		break;
	case CORE_ACTION_FENCE:
		begin_fence_action(w, i, a);
		break;
	case CORE_ACTION_FENCE_CANCEL:
		fence_cancel(w, i, a);
		break;
	case CORE_ACTION_DISK:
		begin_qdisk_cycle(w, i, a);
		break;
	case CORE_ACTION_VOLUME:
		w->directive[i] = a->volume;
		break;
	case CORE_ACTION_READ_RESERVATION:
		read_reservation(w, i, a);
		break;
	case CORE_ACTION_FETCH_SNAPSHOT:
		fetch_snapshot(w, i, a->snapshot.node);
		break;
	case CORE_ACTION_MONITOR: /* Already executed in step(). */
	case CORE_ACTION_OFFER_SNAPSHOT:
		break;
	case CORE_ACTION_PING:
	/*
	 * Pings and address probes are never answered, so the arbiter never breaks a tie between
	 * two nodes.
	 */
	case CORE_ACTION_PROBE_ADDRESS:
	case CORE_ACTION_PROBE_CANCEL:
		assert_true(w->config.arbiter);
		break;
	case CORE_ACTION_TYPE_COUNT_:
		fail();
	}
}

bool leased(const struct world *w, uint8_t i)
{
	return w->kernels ? lease_is_valid_at(&w->kernels->node[i], w->now.us)
			  : ha_time_before(w->now, w->lease[i]);
}

static void assert_single_owner(const struct world *w)
{
	for (uint8_t r = 0; r < w->config.n_resources; r++) {
		unsigned int owners = 0;

		for (uint8_t i = 0; i < w->n; i++)
			owners += w->running[i][r] && (w->strict ? !w->dead[i] : leased(w, i));
		assert_true(owners <= 1);
	}
}

void drop_deferred_work(struct world *w, uint8_t i)
{
	while (w->n_rest[i])
		free(w->rest[i][--w->n_rest[i]].actions);
}

static void execute_actions_from(struct world *w, uint8_t i, struct core_actions *list, size_t at)
{
	for (size_t k = at; k < list->n; k++) {
		/*
		 * If the daemon freezes during an action, that action has completed by the time it
		 * resumes.
		 */
		if (freeze_if_budget_spent(w, i)) {
			struct deferred_work *r = add_deferred_work(w, i);

			r->actions = list;
			r->at = k;
			return;
		}
		execute_action(w, i, &list->action[k]);
	}
	pool_release(&action_lists, list);
}

void step(struct world *w, uint8_t i, const struct core_event *event)
{
	struct core_actions *mine = pool_alloc(&action_lists, sizeof *mine);
	struct core_self_info self;

	core_get_self_info(w->core[i], w->now, &self);
	if (w->kernels && event->type != CORE_EVENT_BPF_STATE && self.lease_until.us &&
	    (ha_time_reached(self.lease_until, w->now) || core_offload_probers(w->core[i]))) {
		/* Read the state map first (K7). */
		struct core_event e = kernel_read(w->kernels, i);

		step(w, i, &e);
	}
	core_step(w->core[i], event, local_now(w, i), mine);
	core_assert_invariants(w->core[i]);
	w->most_actions = mine->n > w->most_actions ? mine->n : w->most_actions;
	/*
	 * Execute monitor, site and offer actions first. Other actions may complete immediately and
	 * run a nested step of the core before the rest of this list is executed.
	 */
	for (size_t k = 0; k < mine->n; k++)
		if (mine->action[k].type == CORE_ACTION_MONITOR)
			execute_monitor_action(w, i, &mine->action[k]);
		else if (mine->action[k].type == CORE_ACTION_SITE)
			w->site[i] = mine->action[k];
		else if (mine->action[k].type == CORE_ACTION_OFFER_SNAPSHOT)
			offer_snapshot(w, i, mine->action[k].snapshot.node);
	execute_actions_from(w, i, mine, 0);
	assert_single_owner(w);
}

void thaw(struct world *w, uint8_t i)
{
	struct deferred_work rest[8];
	unsigned int n = w->n_rest[i];

	memcpy(rest, w->rest[i], sizeof rest);
	w->n_rest[i] = 0;
	w->frozen[i] = false;
	w->budget[i] = -1;
	for (unsigned int k = 0; k < n; k++) {
		if (rest[k].actions)
			execute_actions_from(w, i, rest[k].actions, rest[k].at);
		else
			step(w, i, &rest[k].event);
	}
	assert_single_owner(w);
}

static void deliver_heartbeat(struct world *w, unsigned int k)
{
	struct datagram *d = w->queue[k];
	struct core_event e = {.type = CORE_EVENT_HEARTBEAT};

	w->queue[k] = w->queue[--w->n_queue];
	e.heartbeat.heartbeat = &d->vector;
	e.heartbeat.link = w->dead_port[d->to] || w->dead_port[d->vector.header.node];
	for (; e.heartbeat.link <= w->second_link; e.heartbeat.link++)
		if (w->core[d->to] && !w->dead[d->to] && !w->frozen[d->to])
			step(w, d->to, &e);
	pool_release(&datagrams, d);
}

static void deliver_probe_packet(struct world *w, unsigned int k)
{
	struct probe_packet n = w->kernels->notes[k];

	w->kernels->notes[k] = w->kernels->notes[--w->kernels->n_notes];
	if (w->cut[n.from][n.to])
		return;
	if (n.probe.type == KERNEL_PROBE) {
		kernel_answer_probe(w->kernels, &n, DELAY_US);
		assert_single_owner(w);
	} else if (w->core[n.to] && !w->dead[n.to] && !w->frozen[n.to]) {
		struct core_event e = kernel_reply_to_core_event(&n.probe);

		step(w, n.to, &e);
	}
}

/*
 * Returns when the node next wakes up, either at the core's deadline or by a BPF wakeup timer
 * (K21).
 */
static ha_time next_wakeup_at(const struct world *w, uint8_t i)
{
	ha_time at = to_world_time(w, i, core_next_deadline(w->core[i]));
	unsigned int n;

	node_mask_for_each (n,
			    core_is_offload_idle(w->core[i]) ? core_offload_probers(w->core[i]) : 0)
		at = ha_time_min(at, w->kernels->rings[i][n]);
	return at;
}

bool run_until(struct world *w, uint64_t us, bool (*done)(const struct world *))
{
	ha_time until = ha_time_add(w->now, us);

	for (;;) {
		ha_time next = until;
		int tick = -1, mail = -1, note = -1, device = -1, round = -1;

		if (done && done(w))
			return true;
		for (uint8_t i = 0; i < w->n; i++)
			if (w->core[i] && !w->dead[i] && !w->frozen[i] &&
			    ha_time_before(next_wakeup_at(w, i), next)) {
				next = next_wakeup_at(w, i);
				tick = i;
			}
		for (unsigned int k = 0; k < w->n_queue; k++)
			if (ha_time_before(w->queue[k]->at, next)) {
				next = w->queue[k]->at;
				mail = (int)k;
			}
		for (unsigned int k = 0; w->kernels && k < w->kernels->n_notes; k++)
			if (ha_time_before(w->kernels->notes[k].at, next)) {
				next = w->kernels->notes[k].at;
				note = (int)k;
			}
		for (int k = 0; k < w->n * w->n; k++) {
			const struct fencing *f = &w->fencing[k / w->n][k % w->n];

			if (f->busy && ha_time_before(f->at, next)) {
				next = f->at;
				device = k;
			}
		}
		for (uint8_t i = 0; i < w->n; i++)
			if (ha_time_before(w->round[i].at, next)) {
				next = w->round[i].at;
				round = i;
			}
		w->now = ha_time_max(next, w->now);
		if (round >= 0)
			complete_qdisk_cycle(w, (uint8_t)round);
		else if (device >= 0)
			complete_fence_action(w, (uint8_t)(device / w->n),
					      (uint8_t)(device % w->n));
		else if (note >= 0)
			deliver_probe_packet(w, (unsigned int)note);
		else if (mail >= 0)
			deliver_heartbeat(w, (unsigned int)mail);
		else if (tick >= 0)
			step(w, (uint8_t)tick, &(struct core_event){.type = CORE_EVENT_TICK});
		else
			return false;
	}
}

/* Makes the node's kernel answer probes for the current incarnation of the daemon. */
static void kernel_set_incarnation(struct world *w, uint8_t i)
{
	struct core_self_info self;

	core_get_self_info(w->core[i], w->now, &self);
	w->kernels->node[i].incarnation = self.incarnation;
	w->kernels->gone[i] = false;
}

/* A witness with an empty disk starts from a ticket for the present configuration. */
static int create_core(struct world *w, uint8_t i)
{
	const struct durable_state *durable = w->on_disk[i] ? &w->disk[i] : NULL;

	if (!w->config.nodes[i].keyless)
		return core_new(&w->config, durable, w->running[i], local_now(w, i), &w->core[i]);
	w->held = w->held_on_disk;
	if (!durable)
		witness_settings_from_config(&w->config, i, &w->held.settings);
	return core_witness_new(&w->held.settings, durable ? &w->held.label : NULL, durable,
				local_now(w, i), &w->core[i]);
}

void boot(struct world *w, uint8_t i)
{
	w->config.self = i;
	w->dead[i] = w->frozen[i] = false;
	memset(w->checks[i], 0, sizeof w->checks[i]);
	memset(w->failing[i], 0, sizeof w->failing[i]);
	w->unwritten[i] = 0;
	w->ratio[i] = 0;
	w->core[i] = core_free(w->core[i]);
	if (w->round[i].at.us && w->round[i].at.us != UINT64_MAX && !w->round[i].done)
		/* The old cycle completes before any cycle of the new incarnation. */
		write_qdisk_cycle(w, i);
	w->round[i].at = HA_TIME_NEVER;
	if (w->kernels)
		kernel_boot(w->kernels, &w->config, i);
	assert_int_equal(create_core(w, i), 0);
	w->budget[i] = -1;
	drop_deferred_work(w, i);
	if (!w->kernels)
		return;
	kernel_update_votes(w->kernels, i, w->core[i]);
	kernel_set_incarnation(w, i);
}

struct world *world_new(uint8_t n, uint8_t witnesses)
{
	struct world *w = calloc(1, sizeof *w);

	assert_non_null(w);
	w->n = n;
	w->now.us = 1000000;
	w->round_us = 500;
	w->config = (struct core_config){
		.n_nodes = n,
		.n_links = 1,
		.n_groups = 1,
		.n_resources = 2,
		.takeover = TAKEOVER_LEASE,
		.interval_us = 10000,
		.timeout_us = 30000,
		.lease_us = 40000,
		.lease_margin_us = 2000,
		.drift_ppm = 1000,
		.late_percent = 80,
		.startup_wait_us = 1000000,
		.request_timeout_us = 1000000,
		.flap_limit = 3,
		.flap_window_us = 60000000,
		.failure_expiry_us = 60000000,
		.quarantine_us = 30000000,
		.quarantine_max_us = 300000000,
	};
	for (uint8_t i = 0; i < n; i++) {
		(void)snprintf(w->config.nodes[i].name, NAME_SIZE, "n%u", i);
		w->config.nodes[i].votes = 1;
		w->config.nodes[i].hosts = i < n - witnesses;
		if (w->config.nodes[i].hosts)
			w->config.groups[0].nodes[w->config.groups[0].n_nodes++] = i;
	}
	(void)snprintf(w->config.groups[0].name, NAME_SIZE, "g0");
	w->config.groups[0].autostart = true;
	for (uint8_t r = 0; r < 2; r++)
		w->config.resources[r] = (struct core_resource_config){.address = r == 0,
								       .failovers = FAILOVERS_NODES,
								       .start_timeout_us = 1000000,
								       .stop_timeout_us = 1000000};
	w->config.resources[1].n_deps = 1;
	for (uint8_t i = 0; i < n; i++)
		boot(w, i);
	return w;
}

void world_free(struct world *w)
{
	/* A test may have lowered `n` after the nodes had booted. */
	for (uint8_t i = 0; i < N_MAX; i++) {
		core_free(w->core[i]);
		drop_deferred_work(w, i);
	}
	while (w->n_queue)
		free(w->queue[--w->n_queue]);
	free(w->kernels);
	free(w);
}

int owner_of(const struct world *w, uint16_t group)
{
	for (uint8_t i = 0; i < w->n; i++) {
		unsigned int has = 0, runs = 0;

		for (uint16_t r = 0; r < w->config.n_resources; r++) {
			has += w->config.resources[r].group == group;
			runs += w->config.resources[r].group == group && w->running[i][r];
		}
		if (has && runs == has && !w->dead[i] && !w->frozen[i] &&
		    ha_time_before(w->now, w->lease[i]))
			return i;
	}
	return -1;
}

int owner(const struct world *w)
{
	return owner_of(w, 0);
}

bool on_0(const struct world *w)
{
	return owner(w) == 0;
}

void isolate(struct world *w, uint8_t node, bool cut)
{
	for (uint8_t i = 0; i < w->n; i++)
		w->cut[i][node] = w->cut[node][i] = cut;
}

void split(struct world *w, node_mask half, bool cut)
{
	for (uint8_t i = 0; i < w->n; i++)
		for (uint8_t k = 0; k < w->n; k++)
			w->cut[i][k] = cut && node_mask_has(half, i) != node_mask_has(half, k);
}

void reconfigure(struct world *w, uint8_t i)
{
	struct core *core;

	w->config.self = i;
	assert_int_equal(core_reconfigure(w->core[i], &w->config, &core), 0);
	core_free(w->core[i]);
	w->core[i] = core;
	if (w->kernels)
		kernel_update_votes(w->kernels, i, core);
}
