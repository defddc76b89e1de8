/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Feeds the core and carries out its actions. Answers that a driver gives at once are queued and
 * stepped before the loop waits again, so a whole failover happens in one wake-up. */
#include "agent/agent.h"
#include "report/names.h"
#include "agent/machine/obstacle.h"
#include "agent/apply/apply.h"
#include "agent/fence/fence.h"
#include "agent/peers/disk_link.h"
#include "agent/peers/etcd.h"
#include "agent/machine/kernel.h"
#include "agent/guard/power.h"
#include "agent/resume.h"
#include "agent/stage.h"

#include "util/clock.h"
#include "util/log.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <systemd/sd-event.h>

/* Deadlines of the core that are already past are served at once, so often at most. */
#define OVERDUE_STEPS_MAX 4

static void record(struct host *host, const struct event *event)
{
	record_add(&agent_of(host)->records, event);
}

static void post(struct host *host, const struct core_event *event)
{
	queue_add(&agent_of(host)->queue, event);
}

static void heard(const struct event_record *record, void *userdata)
{
	struct agent *agent = userdata;
	/* An event of another node may have the indexes of another configuration. */
	struct event event = names_now(record, agent->host.config);

	obstacles_note(&agent->obstacles, &event);
	board_heard(&agent->api, &event, record);
}

static void publish(struct host *host)
{
	struct agent *agent = agent_of(host);

	if (record_publish(&agent->records, clock_boot(), heard, agent))
		store_call_readers(agent->store);
}

int step_init(struct agent *agent)
{
	agent->host.record = record;
	agent->host.post = post;
	agent->host.publish = publish;
	agent->actions = calloc(1, sizeof *agent->actions);
	agent->more_actions = calloc(1, sizeof *agent->more_actions);
	if (!agent->actions || !agent->more_actions)
		return -ENOMEM;
	return queue_init(&agent->queue, agent->host.config);
}

/* ---- actions ---- */

/* One step may order many programs, and to start each takes time: the lease may end meanwhile,
 * which the core can only see at its next step. */
static void order_resource(struct agent *agent, const struct core_action *action)
{
	const struct core_event too_late = {
		.type = CORE_EVENT_RESOURCE_DONE,
		.resource_done = {.operation = action->resource.operation,
				  .result = RESOURCE_RESULT_FAILED,
				  .text = "the node lost quorum before it was started"}};

	if (action->type == CORE_ACTION_RESOURCE_START &&
	    !ha_time_before(clock_boot(), agent->kernel.lease_until))
		queue_add(&agent->queue, &too_late);
	else
		resources_action(agent->resources, action);
}

/* The lease may end while hundreds of addresses are added. Those that are left are stopped by the
 * core, or added after the step in which it hears that its lease goes on. */
void step_add_addresses(struct agent *agent)
{
	ha_time now = clock_boot();

	while (ha_time_before(now, agent->kernel.lease_until) && net_add(agent->net, now))
		now = clock_boot();
}

static void persist(struct agent *agent)
{
	int r;

	core_durable(agent->host.core, &agent->durable);
	r = store_write_state(agent->store, &agent->durable);
	agent->persist_waits = r == -EBUSY; /* for the answer to the one before */
	if (r < 0 && r != -EBUSY)
		queue_add(
			&agent->queue,
			&(struct core_event){.type = CORE_EVENT_PERSISTED,
					     .persisted = {.generation = agent->durable.generation,
							   .result = r}});
}

void step_store_answered(struct agent *agent, const struct store_answer *answer)
{
	if (answer->generation == 0) {
		if (answer->result < 0)
			log_warning("cannot write the event file: %s", strerror(-answer->result));
		return;
	}
	if (answer->result >= 0 && answer->generation == agent->durable.generation)
		disk_link_persisted(agent->disk, &agent->durable);
	queue_add(&agent->queue,
		  &(struct core_event){.type = CORE_EVENT_PERSISTED,
				       .persisted = {.generation = answer->generation,
						     .result = answer->result}});
	if (agent->persist_waits)
		persist(agent);
}

static void note_event(struct agent *agent, const struct event *event)
{
	/* 2xx: somebody came, went or changed */
	if (event->id >= EVENT_NODE_HEARD && event->id < EVENT_VIEW_PROPOSED)
		agent->peers_changed = true;
	if (event->id >= EVENT_RESOURCE_STARTING && event->id <= EVENT_RESOURCE_LOST)
		agent->resources_changed = true;
	/* both nodes may have served, each its side: the other's clients come back at once (A8) */
	if (event->id == EVENT_NODE_HEARD && config_has_arbiter(agent->host.config))
		net_announce(agent->net, clock_boot());
	if (event->id == EVENT_LINK_UP || event->id == EVENT_LINK_DOWN)
		volumes_links_changed(agent->volumes, clock_boot());
	if (event->id == EVENT_LEASE_VALID)
		fencing_returned(agent->fencing);
	if (event->id == EVENT_NODE_LATE)
		fencing_late(agent->fencing, event->node);
	if (event->id == EVENT_FENCE_DELAYED)
		fencing_waits(agent->fencing, event->node);
	if (event->id == EVENT_CLUSTER_RESUMED)
		resource_look_aside(agent);
	/* `server start` after `server stop`: a new incarnation of the same process */
	if (event->id == EVENT_AGENT_STARTED)
		record_life(&agent->records, event->arg[0]);
	agent->roles.due = true;
	record_add(&agent->records, event);
}

/* Asks the peers' kernels, which answer also where an agent hangs. */
static void add_probes(struct agent *agent, ha_time now)
{
	struct probe probe;

	if (agent->host.config->kernel_support == KERNEL_SUPPORT_OFF)
		return;
	for (uint8_t n = 0; n < agent->host.config->n_nodes; n++) {
		if (n == agent->host.self || !core_probe_is_due(agent->host.core, n))
			continue;
		resume_lock(agent->resume);
		core_probe(agent->host.core, n, now, &probe);
		resume_unlock(agent->resume);
		hb_lan_add_probe(agent->lan, n, &probe, now);
	}
}

/* Addresses with a lifetime live as long as there are beats, and the lease. */
static void confirm_addresses(struct agent *agent, ha_time now)
{
	if (ha_time_before(now, agent->kernel.lease_until))
		net_confirm(agent->net, now);
}

static void send_probes(struct agent *agent, const struct core_action *action, ha_time now)
{
	add_probes(agent, now);
	hb_lan_send_probes(agent->lan);
	if (!action->send.beat)
		return;
	kernel_beat(&agent->kernel, now);
	confirm_addresses(agent, now);
}

static void send_vector(struct agent *agent, const struct core_action *action, ha_time now)
{
	const struct vector *v;

	step_add_addresses(agent); /* clients wait for them */
	if (agent->trace)
		trace_sent(agent->trace, now);
	resume_lock(agent->resume);
	v = core_vector(agent->host.core, now);
	resume_unlock(agent->resume);
	add_probes(agent, now);
	hb_lan_send(agent->lan, v, action->send.whole, action->send.beat, now);
	kernel_sent(&agent->kernel, v, now);
	confirm_addresses(agent, now);
}

static void tell_answer(struct api *api, const struct core_action *action)
{
	commands_answered(api, action->answer.token, action->answer.code, &action->answer.id);
	trials_answered(api, action->answer.token, action->answer.code);
}

/* A node that has left ends when its instances have stopped. Of those, which run on all nodes, the
 * others know nothing (rule G45): they are stopped last. */
static void end_left(struct agent *agent)
{
	if (agent->left && !resources_have_instances(agent->resources))
		(void)sd_event_exit(agent->host.event,
				    AGENT_EXIT_OK); /* fails only if it has ended */
}

static void allow_copy(struct agent *agent, const struct core_action *action)
{
	if (action->volume.volume < agent->host.config->n_volumes)
		volumes_allow(agent->volumes, action);
	else
		databases_allow(agent->databases, action);
}

static void carry_out(struct agent *agent, const struct core_action *action, ha_time now)
{
	switch (action->type) {
	case CORE_ACTION_SEND:
		send_vector(agent, action, now);
		break;
	case CORE_ACTION_PROBE:
		send_probes(agent, action, now);
		break;
	case CORE_ACTION_PERSIST:
		persist(agent);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
	case CORE_ACTION_RESOURCE_KILL:
		order_resource(agent, action);
		break;
	case CORE_ACTION_ASK:
		resources_ask(agent->resources, action);
		break;
	case CORE_ACTION_DISK:
		disk_link_round(agent->disk, action);
		break;
	case CORE_ACTION_LEASE:
		agent->apply->lasts = kernel_lease(&agent->kernel, action);
		resume_note_lease(agent->resume, action->lease.number, action->lease.until,
				  agent->apply->lasts);
		break;
	case CORE_ACTION_EVENT:
		note_event(agent, &action->event);
		break;
	case CORE_ACTION_ANSWER:
		tell_answer(&agent->api, action);
		break;
	case CORE_ACTION_LEFT:
		agent->left = true;
		end_left(agent);
		break;
	case CORE_ACTION_POWER:
		power_action(&agent->power, action);
		break;
	case CORE_ACTION_MONITOR:
		monitor_order(agent->monitors, action->monitor.monitor, action->monitor.run,
			      action->monitor.failing);
		break;
	case CORE_ACTION_SCRIPT:
		stage_run(&agent->stages, action);
		break;
	case CORE_ACTION_RATIO:
		monitor_ratio(agent->monitors, action->ratio.ratio);
		break;
	case CORE_ACTION_CONFIG:
		apply_action(agent->apply, action);
		break;
	case CORE_ACTION_VOLUME:
		allow_copy(agent, action);
		break;
	case CORE_ACTION_FENCE:
	case CORE_ACTION_FENCE_CANCEL:
		fencing_action(agent->fencing, action);
		break;
	case CORE_ACTION_SITE:
		etcd_link_round(agent->etcd, action);
		break;
	case CORE_ACTION_DELEGATE: /* step_at() */
	case CORE_ACTION_TYPE_COUNT_:
	default:
		break;
	}
}

/* No other part of the agent has anything to do after these. */
static bool is_of_beats(const struct core_action *action)
{
	return action->type == CORE_ACTION_SEND || action->type == CORE_ACTION_PROBE ||
	       action->type == CORE_ACTION_LEASE;
}

static void ask_core(struct agent *agent, const struct core_event *event, ha_time now,
		     struct core_actions *actions)
{
	if (agent->trace)
		trace_event(agent->trace, now, event);
	resume_lock(agent->resume);
	core_step(agent->host.core, event, now, actions);
	resume_unlock(agent->resume);
}

/*
 * What comes behind a change of delegations is carried out when the core has heard what was taken
 * back (rule K9): its answer makes actions of its own, which are carried out after these.
 */
static void step_at(struct agent *agent, const struct core_event *event, ha_time now)
{
	struct core_actions *actions = agent->actions, *more = agent->more_actions;
	struct core_event taken_back;

	ask_core(agent, event, now, actions);
	do {
		struct core_actions *done = actions;
		bool answered = false;

		for (size_t i = 0; i < actions->n; i++) {
			agent->news |= !is_of_beats(&actions->action[i]);
			if (actions->action[i].type != CORE_ACTION_DELEGATE) {
				carry_out(agent, &actions->action[i], now);
				continue;
			}
			assert(!answered); /* one a step */
			answered = true;
			kernel_delegate(&agent->kernel, &taken_back);
			ask_core(agent, &taken_back, now, more);
		}
		actions = answered ? more : NULL;
		more = done;
	} while (actions);
	step_add_addresses(agent);
}

static void step(struct agent *agent, const struct core_event *event)
{
	ha_time now = clock_boot();
	struct core_event news;

	agent->stepped = true;
	if (kernel_news(&agent->kernel, now, &news))
		step_at(agent, &news, now);
	step_at(agent, event, now);
}

/* ---- settling ---- */

static void step_queued(struct agent *agent)
{
	struct pending_event item;

	while (queue_take(&agent->queue, &item))
		if (!resource_set_aside(agent, &item.event))
			step(agent, &item.event);
}

static const struct core_event tick = {.type = CORE_EVENT_TICK};

static void serve_overdue(struct agent *agent)
{
	for (int i = 0; i < OVERDUE_STEPS_MAX; i++) {
		if (!ha_time_reached(core_deadline(agent->host.core), clock_boot()))
			return;
		step(agent, &tick);
		step_queued(agent);
	}
}

static void refresh_peers(struct agent *agent, ha_time now)
{
	struct core_peer_info info;

	agent->peers_changed = false;
	for (uint8_t n = 0; n < agent->host.config->n_nodes; n++) {
		if (n == agent->host.self)
			continue;
		core_peer_info(agent->host.core, n, now, &info);
		replicate_peer(agent->records.replicate, n, info.paths != 0);
	}
}

void step_now(struct agent *agent, const struct core_event *event)
{
	step(agent, event);
	step_queued(agent);
}

void step_settle(struct agent *agent)
{
	struct core_self_info self;
	ha_time now;

	step_queued(agent);
	serve_overdue(agent);
	now = clock_boot();
	if (swap_settle(agent, now)) {
		step_now(agent, &tick);
		now = clock_boot();
	}
	if (agent->resources_changed)
		resource_watch(agent);
	if (agent->peers_changed)
		refresh_peers(agent, now);
	if (agent->roles.due) {
		roles_update(&agent->roles);
		resources_settle(agent->resources);
		step_queued(agent);
		end_left(agent);
	}
	core_self_info(agent->host.core, now, &self);
	resume_note_stopped(agent->resume,
			    !self.told_off || agent->comes_back || trials_stop_us(&agent->api)
				    ? RESUME_TAKES_PART
			    : self.mode == NODE_MODE_STOPPED ? RESUME_STOPPED
							     : RESUME_STOPS);
	publish(&agent->host);
	api_progress(&agent->api, now);
}
