/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Monitors on this node: when they check, what they say, what others are told of it (rules M1, M3,
 * M4, M6, M7). In events of a monitor arg[0] is its index. What follows an error is in recover.c.
 */
#include "core/internal.h"

#include <string.h>

/* ---- when it checks (rule M1) ---- */

/* The monitor's target runs here and is not on its way to anything else. */
static bool target_active(const struct core *c, const struct core_monitor_config *cfg)
{
	if (cfg->active_resource != UINT16_MAX) {
		const struct resource *r = &c->groups.resources[cfg->active_resource];
		uint16_t group = c->cfg.resources[cfg->active_resource].group;

		return r->state == RESOURCE_ONLINE && !r->stop && !r->restart &&
		       c->groups.entries[group].run;
	}
	if (cfg->active_group != UINT16_MAX)
		return c->groups.entries[cfg->active_group].state == GROUP_ONLINE &&
		       !copies_away(c, cfg->active_group);
	return true;
}

static bool is_suspended(const struct core *c, uint16_t monitor)
{
	return node_mask_has(c->desired.monitors[monitor].suspended, c->self);
}

static bool should_run(const struct core *c, uint16_t monitor)
{
	return own(c)->mode == NODE_MODE_ONLINE && c->node.incarnation_stored &&
	       !is_suspended(c, monitor) && target_active(c, &c->cfg.monitors[monitor]) &&
	       !recover_pauses(c, monitor);
}

static void clear_counters(struct monitor *m)
{
	m->restarts = m->failovers = 0;
	m->final = false;
	m->skips = 0;
}

static void update_suspended(struct core *c, uint16_t monitor)
{
	struct monitor *m = &c->monitors.entries[monitor];
	bool suspended = is_suspended(c, monitor);

	if (suspended == m->suspended)
		return;
	monitor_say(c, suspended ? EVENT_MONITOR_SUSPENDED : EVENT_MONITOR_RESUMED, monitor);
	m->suspended = suspended;
	if (!suspended)
		clear_counters(m); /* somebody has looked after it: its recovery begins anew (M7) */
}

static void update_run(struct core *c, uint16_t monitor)
{
	struct monitor *m = &c->monitors.entries[monitor];
	bool run = should_run(c, monitor);
	bool failing = node_mask_has(c->desired.monitors[monitor].failing, c->self);

	update_suspended(c, monitor);
	if (failing != m->failing)
		monitor_say(c, failing ? EVENT_MONITOR_FAILING : EVENT_MONITOR_FAILING_ENDED,
			    monitor);
	if (run != m->run) {
		monitor_say(c, run ? EVENT_MONITOR_STARTED : EVENT_MONITOR_STOPPED, monitor);
		m->due = m->said = false;
	}
	/* what it said still holds while its target is recovered: that is no reason to be well */
	if (!run && !recover_pauses(c, monitor)) {
		m->verdict = MONITOR_OFFLINE;
		m->untried = false;
	}
	if (run == m->run && failing == m->failing)
		return;
	m->run = run;
	m->failing = failing;
	struct core_action *a = core_act(c, CORE_ACTION_MONITOR);
	a->monitor.monitor = monitor;
	a->monitor.run = run;
	a->monitor.failing = failing;
}

/* ---- what it says ---- */

static bool is_here(const struct core *c, uint16_t monitor)
{
	return node_mask_has(c->cfg.monitors[monitor].nodes, c->self);
}

/* Rule M3: a gate that is new, and has never been passed, ends nothing that runs here. */
static bool is_doubted(const struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];

	if (!cfg->gate || !c->monitors.entries[monitor].untried)
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].run && (cfg->gated == UINT16_MAX || cfg->gated == g))
			return true;
	return false;
}

static uint8_t status(const struct core *c, uint16_t monitor)
{
	uint8_t verdict = c->monitors.entries[monitor].verdict;

	if (!is_here(c, monitor))
		return MONITOR_UNUSED;
	if (is_suspended(c, monitor))
		return MONITOR_SUSPENDED;
	return verdict == MONITOR_ERROR && is_doubted(c, monitor) ? (uint8_t)MONITOR_CAUTION
								  : verdict;
}

static void say_verdict(struct core *c, uint16_t monitor, uint8_t verdict, const char *text)
{
	static const enum event_id ids[MONITOR_STATUS_COUNT_] = {
		[MONITOR_NORMAL] = EVENT_MONITOR_NORMAL,
		[MONITOR_CAUTION] = EVENT_MONITOR_CAUTION,
		[MONITOR_ERROR] = EVENT_MONITOR_ERROR,
	};
	core_say_text(monitor_say(c, ids[verdict], monitor, c->monitors.entries[monitor].verdict),
		      text);
}

void monitor_verdict(struct core *c, const struct core_event *event)
{
	uint16_t i = event->monitor.monitor;
	uint8_t verdict = event->monitor.status;
	struct monitor *m;

	if (i >= c->cfg.n_monitors || !c->monitors.entries[i].run ||
	    (verdict != MONITOR_NORMAL && verdict != MONITOR_CAUTION && verdict != MONITOR_ERROR))
		return; /* said before it was told to stop */
	m = &c->monitors.entries[i];
	if (verdict != m->verdict || !m->said)
		say_verdict(c, i, verdict, event->monitor.text);
	m->said = true;
	if (verdict == MONITOR_NORMAL && m->verdict != MONITOR_NORMAL) {
		m->normal_since = c->now;
		m->skips = 0;
		m->untried = false;
	}
	m->verdict = verdict;
	m->due = verdict == MONITOR_ERROR;
}

/*
 * Clears a monitor's counters, but only when it was well for long enough: a service that dies a
 * second after each start must get to the next step of its recovery (M4).
 */
static void forget(struct core *c, uint16_t monitor)
{
	struct monitor *m = &c->monitors.entries[monitor];
	ha_time at;

	if (!m->run || m->verdict != MONITOR_NORMAL || !c->cfg.failure_expiry_us ||
	    (!m->restarts && !m->failovers && !m->final))
		return;
	at = ha_time_add(m->normal_since, c->cfg.failure_expiry_us);
	if (!ha_time_reached(at, c->now)) {
		c->monitors.deadline = ha_time_min(c->monitors.deadline, at);
		return;
	}
	monitor_say(c, EVENT_MONITOR_FORGOT, monitor, m->restarts, m->failovers);
	clear_counters(m);
}

/* Rule G20: the monitor that sent the group away is well again, so the group's mark here ends. */
static void forgive(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	if (!place_failed(c, group, c->self) || !g->failed_by || g->state != GROUP_OFFLINE ||
	    c->desired.groups[group].owner == c->self ||
	    c->monitors.entries[g->failed_by - 1].verdict != MONITOR_NORMAL)
		return;
	g->failed_attempt = c->peers[c->self].groups[group].failed_attempt = 0;
	todo(c, TODO_GROUPS | TODO_PLACE | TODO_AGAIN);
}

/* ---- what others are told, and what is known of others ---- */

static void publish(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct monitor *m = &c->monitors.entries[i];
		struct monitor_actual *told = &c->peers[c->self].monitors[i];
		struct monitor_actual a = {.status = status(c, i),
					   .restarts = m->restarts,
					   .failovers = m->failovers,
					   .final = m->final};

		if (memcmp(&a, told, sizeof a) == 0)
			continue;
		*told = a;
		todo(c, TODO_MONITORS);
	}
}

static node_mask where(const struct core *c, uint16_t monitor, enum monitor_status status)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, c->cfg.monitors[monitor].nodes)
		mask |= c->peers[n].monitors[monitor].status == status ? node_bit(n) : 0;
	return mask;
}

/* By node: whether some monitor is in error there, and a critical one. True: that has changed. */
static bool find_errors(struct core *c)
{
	node_mask error = 0, critical = 0;
	bool changed;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		node_mask on = where(c, i, MONITOR_ERROR);

		error |= on;
		critical |= c->cfg.monitors[i].critical ? on : 0;
	}
	changed = error != c->monitors.error_on || critical != c->monitors.critical_on;
	c->monitors.error_on = error;
	c->monitors.critical_on = critical;
	return changed;
}

/* Rule M8: by group, where its gates keep it out. True: that has changed. */
static bool find_gates(struct core *c)
{
	node_mask shut[GROUPS_MAX + 1] = {0}, unchecked[GROUPS_MAX + 1] = {0};
	bool changed = false;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct core_monitor_config *cfg = &c->cfg.monitors[i];
		uint16_t g = cfg->gated == UINT16_MAX ? GROUPS_MAX : cfg->gated; /* for all */

		if (cfg->gate != GATE_REQUIRED)
			continue;
		shut[g] |= where(c, i, MONITOR_ERROR);
		unchecked[g] |= where(c, i, MONITOR_OFFLINE);
	}
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];
		const struct group former = *g;

		g->shut = shut[i] | shut[GROUPS_MAX];
		g->unchecked = unchecked[i] | unchecked[GROUPS_MAX];
		changed |= g->shut != former.shut || g->unchecked != former.unchecked;
	}
	return changed;
}

/* Rule M9: by group, where it had better not be. True: that has changed. */
static bool find_preferences(struct core *c)
{
	uint16_t against[GROUPS_MAX + 1][NODES_MAX] = {0};
	node_mask unsure[GROUPS_MAX + 1] = {0};
	bool changed = false;
	unsigned int n;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct core_monitor_config *cfg = &c->cfg.monitors[i];
		uint16_t g = cfg->gated == UINT16_MAX ? GROUPS_MAX : cfg->gated; /* for all */

		if (cfg->gate != GATE_PREFER)
			continue;
		node_mask_for_each (n, where(c, i, MONITOR_ERROR))
			against[g][n]++;
		unsure[g] |= where(c, i, MONITOR_OFFLINE);
	}
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];

		for (n = 0; n < c->cfg.n_nodes; n++) {
			uint16_t sum = (uint16_t)(against[i][n] + against[GROUPS_MAX][n]);

			changed |= g->against[n] != sum;
			g->against[n] = sum;
		}
		changed |= g->unsure != (unsure[i] | unsure[GROUPS_MAX]);
		g->unsure = unsure[i] | unsure[GROUPS_MAX];
	}
	return changed;
}

void monitor_step(struct core *c)
{
	c->monitors.deadline = HA_TIME_NEVER;
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (is_here(c, i))
			update_run(c, i);
	recover_step(c);
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		forget(c, i);
	for (uint16_t i = 0; i < c->cfg.n_groups; i++)
		forgive(c, i);
	publish(c);
	if (!todo_is(c, TODO_MONITORS))
		return;
	todo_done(c, TODO_MONITORS);
	own(c)->actual_digest = actual_digest(c, &c->peers[c->self]);
	bool errors = find_errors(c), gates = find_gates(c), preferences = find_preferences(c);
	if (errors || gates || preferences)
		todo(c, TODO_PLACE | TODO_AGAIN);
}

/* ---- rows (rule M7) ---- */

uint8_t monitor_request(struct core *c, const struct request *r)
{
	struct monitor_intent *row = &c->desired.monitors[r->object];
	node_mask all = c->cfg.monitors[r->object].nodes;
	node_mask nodes = r->target == NODE_NONE ? all : node_bit(r->target);
	bool dummy = r->kind == REQUEST_MONITOR_FAIL || r->kind == REQUEST_MONITOR_UNFAIL;
	bool set = r->kind == REQUEST_MONITOR_FAIL || r->kind == REQUEST_MONITOR_SUSPEND;
	node_mask *mask = dummy ? &row->failing : &row->suspended;
	node_mask now = set ? *mask | nodes : *mask & ~nodes;

	if (nodes & ~all)
		return ANSWER_BAD_TARGET;
	if (now == *mask)
		return ANSWER_NOTHING_TO_DO;
	*mask = now;
	row->version = intent_next_version(c);
	row->request = r->id;
	intent_changed(c);
	return ANSWER_NONE;
}

bool monitor_written(const struct core *c, const struct request *r)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (request_is(&c->desired.monitors[i].request, &r->id))
			return true;
	return false;
}

/* True if a row has changed. */
bool monitor_merge(struct core *c, const struct vector *v)
{
	bool changed = false;

	for (uint16_t i = 0; i < v->n_monitors; i++) {
		const struct monitor_intent *row = &v->monitor_intents[i];
		unsigned int m = v->first_monitor + i;

		if (m >= c->cfg.n_monitors || !lease_row_is_newer(c, v->head.node, &row->version,
								  &c->desired.monitors[m].version))
			continue;
		c->desired.monitors[m] = *row;
		changed = true;
	}
	return changed;
}

void monitor_reaffirm(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (c->desired.monitors[i].version.epoch)
			c->desired.monitors[i].version = intent_next_version(c);
}

/* ---- queries ---- */

/* One status over all nodes: an error only if nobody who checks finds it well (M6). */
static uint8_t over_all(const struct core_monitor_info *info, uint8_t n_nodes)
{
	unsigned int count[MONITOR_STATUS_COUNT_] = {0}, checking;

	for (uint8_t n = 0; n < n_nodes; n++)
		count[info->on[n].status]++;
	checking = count[MONITOR_NORMAL] + count[MONITOR_CAUTION] + count[MONITOR_ERROR];
	if (!checking && count[MONITOR_OFFLINE])
		return MONITOR_OFFLINE;
	if (!checking)
		return count[MONITOR_SUSPENDED] ? MONITOR_SUSPENDED : MONITOR_UNUSED;
	if (count[MONITOR_ERROR] == checking)
		return MONITOR_ERROR;
	return count[MONITOR_ERROR] || count[MONITOR_CAUTION] ? MONITOR_CAUTION : MONITOR_NORMAL;
}

void core_monitor_info(const struct core *c, uint16_t monitor, struct core_monitor_info *ret)
{
	*ret = (struct core_monitor_info){.intent = c->desired.monitors[monitor]};
	for (uint8_t n = 0; n < NODES_MAX; n++) {
		bool known = is_self(c, n) || node_mask_has(own(c)->installed.members, n);

		ret->on[n].status = MONITOR_UNUSED;
		if (n < c->cfg.n_nodes && known && node_mask_has(c->cfg.monitors[monitor].nodes, n))
			ret->on[n] = c->peers[n].monitors[monitor];
	}
	ret->status = over_all(ret, c->cfg.n_nodes);
}
