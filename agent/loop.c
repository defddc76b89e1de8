/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * One thread, one loop. A turn is: serve what is overdue, read one descriptor, step the core with
 * it, carry out the actions, choose when to wake up. After a stall the core looks at its own lease
 * first, then the waiting heartbeats are taken in, and only then is anybody judged.
 *
 * Most wake-ups are for a heartbeat. Unless one changes something, its turn is a short one: nobody
 * but the core looks, and the event loop, which has all other descriptors, is not asked.
 *
 * The first sections are one step: the core is fed, and its actions are carried out. Answers that a
 * driver gives at once are queued and stepped before the loop waits again, so a whole failover
 * happens in one wake-up. From "descriptors" on follows what makes a turn of such steps.
 */
#include "agent/agent.h"

#include "agent/api/script.h"
#include "agent/api/apply.h"
#include "agent/fence/fence.h"
#include "agent/files/files.h"
#include "agent/guard/power.h"
#include "agent/guard/watchdog.h"
#include "agent/leave.h"
#include "agent/machine/kernel.h"
#include "agent/machine/obstacle.h"
#include "agent/machine/ports.h"
#include "agent/modules.h"
#include "agent/peers/arbiter.h"
#include "agent/peers/disk_link.h"
#include "agent/peers/etcd.h"
#include "agent/resume.h"
#include "agent/stage.h"
#include "report/names.h"

#include "util/clock.h"
#include "util/log.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <systemd/sd-daemon.h>
#include <systemd/sd-event.h>

/* Deadlines of the core that are already past are served at once, so often at most. */
#define OVERDUE_STEPS_MAX 4

#define HOUSE_US       USEC_PER_SEC
#define DRAIN_ROUNDS   8 /* batches of datagrams taken in after a stall before going on */
#define STALL_MIN_US   (10 * USEC_PER_MSEC)
#define STORE_ANSWERS  16 /* of one turn */
#define LEAVE_EXTRA_US (10 * USEC_PER_SEC)
#define WHOLE_US       (20 * USEC_PER_MSEC) /* short turns at most, one after the other */

static const struct core_event tick = {.type = CORE_EVENT_TICK};

/* ---- what modules call ---- */

static void record(struct host *host, const struct event *event)
{
	record_add(&agent_of(host)->records, event);
	network_note_event(&agent_of(host)->network, event);
	storage_note_event(&agent_of(host)->obstacles.storage, event);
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
	network_hear_event(&agent->network, &event);
	storage_hear_event(&agent->obstacles.storage, &event);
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
static void step_add_addresses(struct agent *agent)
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

static void step_store_answered(struct agent *agent, const struct store_answer *answer)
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
	if (event->id >= EVENT_NODE_HEARD && event->id < EVENT_VIEW_PROPOSED) {
		agent->peers_changed = true;
		fencing_peers_changed(agent->fencing);
	}
	if (event->id >= EVENT_RESOURCE_STARTING && event->id <= EVENT_RESOURCE_LOST)
		agent->resources_changed = true;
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
	record(&agent->host, event);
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
	case CORE_ACTION_PING:
		arbiters_ping(agent->arbiters, action->ping.operation);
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

/* Steps one event, which may point to data of the caller, and all that is queued. */
static void step_now(struct agent *agent, const struct core_event *event)
{
	step(agent, event);
	step_queued(agent);
}

/* This node of a pair runs without its peer (K16a). If both stop cleanly, the next start is one of
 * the whole cluster, which waits for both. */
static bool misses_peer(const struct agent *agent, const struct core_self_info *self, ha_time now)
{
	struct core_peer_info peer;

	if (!self->alone || !self->warm)
		return false;
	for (uint8_t n = 0; agent->leaving && n < agent->host.config->n_nodes; n++) {
		core_peer_info(agent->host.core, n, now, &peer);
		if (n != agent->host.self && peer.state == PEER_LEFT)
			return false;
	}
	return true;
}

/* Steps everything queued, and what comes of it, until nothing is left. */
static void step_settle(struct agent *agent)
{
	struct core_self_info self;
	ha_time now;

	step_queued(agent);
	serve_overdue(agent);
	now = clock_boot();
	if (agent->resources_changed || agent->obstacles.storage.pause_changed)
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
	if (self.quorate) /* a view that has just lapsed says nothing about the peer */
		resume_note_alone(agent->resume,
				  misses_peer(agent, &self, now) ? now : HA_TIME_ZERO);
	publish(&agent->host);
	api_progress(&agent->api, now);
}

/* ---- descriptors ---- */

static void take_message(struct agent *agent, const struct hb_lan_message *m, ha_time now)
{
	const struct hb_decoded *d = &m->decoded;

	switch (d->type) {
	case HB_MESSAGE_VECTOR:
		step_now(agent,
			 &(struct core_event){.type = CORE_EVENT_VECTOR,
					      .vector = {.vector = &d->vector, .link = m->link}});
		break;
	case HB_MESSAGE_ANSWER:
		step_now(agent,
			 &(struct core_event){.type = CORE_EVENT_PROBE_ANSWER,
					      .probe = {.answer = d->answer, .link = m->link}});
		break;
	case HB_MESSAGE_BLOB:
	default:
		agent->news = true;
		if (fencing_receive(agent->fencing, d->from, d->blob.data, d->blob.n))
			break;
		if (replicate_receive(agent->records.replicate, d->from, d->blob.data, d->blob.n,
				      now) < 0)
			log_debug("malformed event records from node %u, ignoring", d->from);
		break;
	}
}

/* One bounded batch. Returns how many messages there were. */
static unsigned int receive(struct agent *agent)
{
	struct hb_lan_message message;
	ha_time now = clock_boot();
	unsigned int n = 0;

	while (hb_lan_receive(agent->lan, now, &message) > 0) {
		take_message(agent, &message, now);
		n++;
	}
	return n;
}

static void serve_store(struct agent *agent)
{
	struct store_answer answer;

	for (int i = 0; i < STORE_ANSWERS; i++) {
		int r = store_dispatch(agent->store, &answer);

		if (r == -EPIPE)
			log_err("the process that writes to disk has ended. The next write starts "
				"it again");
		else if (r < 0)
			log_err("cannot talk to the process that writes to disk: %s", strerror(-r));
		if (r <= 0)
			return;
		step_store_answered(agent, &answer);
	}
}

static void serve_heartbeats(struct agent *agent)
{
	(void)receive(agent);
	agent->look_at = HA_TIME_ZERO;
}

static void serve_net(struct agent *agent)
{
	net_dispatch(agent->net, clock_boot());
	step_add_addresses(agent); /* those that nobody else has */
	resources_dispatch(agent->resources);
	network_report_gateways(&agent->network);
}

/* ---- the timer ---- */

static bool life_is_due(const struct agent *agent, ha_time now)
{
	return (agent->watchdog_us && ha_time_reached(agent->watchdog_at, now)) ||
	       ha_time_reached(watchdog_deadline(&agent->watchdog), now);
}

/* Both watchdogs are fed only by a core that was stepped and has nothing overdue (rule W2). */
static void show_life(struct agent *agent)
{
	ha_time now = clock_boot();
	bool progress = agent->stepped && !ha_time_reached(core_deadline(agent->host.core), now);

	watchdog_turn(&agent->watchdog, progress);
	if (!progress)
		return;
	agent->stepped = false;
	if (!agent->watchdog_us || !ha_time_reached(agent->watchdog_at, now))
		return;
	notify_manager(agent->notify, "WATCHDOG=1");
	agent->watchdog_at = ha_time_add(now, agent->watchdog_us / 2);
}

static void tell_refusals(struct agent *agent, ha_time now)
{
	uint64_t counts[HB_REFUSAL_COUNT_];
	char text[REFUSALS_TEXT_SIZE];

	for (unsigned int r = 0; r < HB_REFUSAL_COUNT_; r++)
		counts[r] = hb_lan_refused(agent->lan, (enum hb_refusal)r);
	if (refusals_tell(&agent->refusals, counts, now, text))
		log_warning("%s. If a node is missing, holdfast status says why", text);
}

static void housekeeping(struct agent *agent, ha_time now)
{
	if (!ha_time_reached(agent->house_at, now))
		return;
	agent->house_at = ha_time_add(now, HOUSE_US);
	agent->peers_changed = agent->roles.due = true; /* looked at again, for it is cheap */
	(void)hb_lan_retry(agent->lan);
	ports_look(&agent->ports);
	network_check(&agent->network);
	record_housekeeping(&agent->records);
	tell_refusals(agent, now);
	log_report_dropped();
	obstacles_look(&agent->obstacles);
	board_watch_disk(&agent->api, now);
}

/* ---- leaving ---- */

/*
 * What the coordinator has given to this node may be about to begin. A node that holds nothing is
 * here for the others: they may need its vote until theirs have stopped (rule O3).
 */
static uint64_t leave_us(const struct agent *agent, ha_time now, bool for_others)
{
	const struct config *config = agent->host.config;
	struct leave_group groups[GROUPS_MAX] = {{false, false}};

	for (uint16_t g = 0; g < config->n_groups; g++) {
		struct core_group_info info;

		core_group_info(agent->host.core, g, now, &info);
		groups[g].running = info.state != GROUP_OFFLINE;
		groups[g].here =
			info.intent.owner == agent->host.self || (for_others && groups[g].running);
	}
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (core_resource_state(agent->host.core, i, agent->host.self) != RESOURCE_OFFLINE)
			groups[config->resources[i].group].here = true;
	return leave_limit_us(config, groups) + 2 * config->timing.timeout_us + LEAVE_EXTRA_US;
}

static void set_leave_deadline(struct agent *agent, ha_time now)
{
	struct core_self_info self;
	uint64_t us;

	core_self_info(agent->host.core, now, &self);
	agent->leaves_last = self.holds_nothing;
	us = leave_us(agent, now, agent->leaves_last);
	agent->leave_deadline = ha_time_add(now, us);
	notify_manager(agent->notify, "STOPPING=1\nEXTEND_TIMEOUT_USEC=%" PRIu64,
		       (uint64_t)(us + LEAVE_EXTRA_US));
}

static void check_leave(struct agent *agent, ha_time now)
{
	struct core_self_info self;

	if (!agent->leaving || !ha_time_reached(agent->leave_deadline, now))
		return;
	core_self_info(agent->host.core, now, &self);
	if (self.holds_nothing &&
	    !agent->leaves_last) { /* all is stopped here, but not elsewhere */
		set_leave_deadline(agent, now);
		return;
	}
	log_err("some groups or resources did not stop in time. For details: holdfast events");
	(void)sd_event_exit(agent->host.event, AGENT_EXIT_FAILURE); /* fails only if it has ended */
	agent->leave_deadline = HA_TIME_NEVER;
}

static void serve_timers(struct agent *agent, ha_time now)
{
	if (ha_time_reached(net_deadline(agent->net), now))
		serve_net(agent);
	modules_run_timers(agent, now);
	housekeeping(agent, now);
	if (ha_time_reached(agent->obstacles.look_at, now))
		obstacles_look(&agent->obstacles);
	check_leave(agent, now);
}

/* The earliest deadline of all modules but the core. */
static ha_time others_deadline(const struct agent *agent)
{
	ha_time t = net_deadline(agent->net);

	t = ha_time_min(t, modules_next_deadline(agent));
	t = ha_time_min(t, agent->house_at);
	t = ha_time_min(t, agent->obstacles.look_at);
	t = ha_time_min(t, watchdog_deadline(&agent->watchdog));
	if (agent->watchdog_us)
		t = ha_time_min(t, agent->watchdog_at);
	if (agent->leaving)
		t = ha_time_min(t, agent->leave_deadline);
	return t;
}

/* ---- turns ---- */

static void enter_turn(struct agent *agent, ha_time now)
{
	agent->in_turn = true;
	board_turn_begins(agent->api.board, now);
}

static void leave_turn(struct agent *agent)
{
	agent->in_turn = false;
	board_turn_ends(agent->api.board, agent->armed);
}

/* What waited in the sockets while this process did not run is news of others, to be heard
 * before they are judged; but not without end, should it come faster than it is read. */
static void drain(struct agent *agent)
{
	for (int i = 0; i < DRAIN_ROUNDS; i++)
		if (receive(agent) == 0)
			return;
}

/* True: it is time for something. */
static bool wake_up(struct agent *agent)
{
	ha_time now = clock_boot();
	uint64_t late_us = ha_time_since(now, agent->armed);
	uint64_t stall_us = agent->host.config->timing.interval_us;

	enter_turn(agent, now);
	if (core_sleeps(agent->host.core)) /* only the kernel knows what was meanwhile */
		step_now(agent, &tick);
	if (!ha_time_reached(agent->armed, now))
		return false;
	if (late_us > agent->api.late_us_max)
		agent->api.late_us_max = late_us;
	if (stall_us < STALL_MIN_US)
		stall_us = STALL_MIN_US;
	if (late_us > stall_us) {
		step_now(agent, &tick); /* our own lease, first of all */
		drain(agent);
	}
	now = clock_boot();
	if (ha_time_reached(core_deadline(agent->host.core), now) || life_is_due(agent, now))
		step_now(agent, &tick);
	return true;
}

static void turn_begin(struct agent *agent)
{
	if (wake_up(agent))
		serve_timers(agent, clock_boot());
}

/* Each of many nodes would wake this one with each beat: while nothing happens, the beats are read
 * together. */
static void choose_wakes(struct agent *agent)
{
	ha_time look_at;
	bool looks = core_is_calm(agent->host.core, clock_boot(), &look_at);

	if (looks && (!agent->looks || !agent->look_at.us))
		agent->look_at = look_at;
	agent->looks = looks;
}

/* Returns false if the core has more to do at once. */
static bool choose_time(struct agent *agent)
{
	ha_time now = clock_boot(), at = core_deadline(agent->host.core);
	bool done = !ha_time_reached(at, now);

	at = ha_time_min(at, agent->others_at);
	if (agent->looks)
		at = ha_time_min(at, agent->look_at);
	agent->armed = ha_time_max(at, now);
	return done;
}

static void turn_end(struct agent *agent)
{
	step_settle(agent);
	databases_settle(agent->databases, clock_boot());
	show_life(agent);
	choose_wakes(agent);
	agent->others_at = others_deadline(agent);
	agent->whole_at = ha_time_add(clock_boot(), WHOLE_US);
	(void)choose_time(agent);
	agent->news = true; /* there may be other descriptors, or timers */
	leave_turn(agent);
}

void loop_beat(struct agent *agent)
{
	bool whole = ha_time_reached(ha_time_min(agent->others_at, agent->whole_at), clock_boot());

	if (whole)
		turn_begin(agent);
	else
		(void)wake_up(agent);
	serve_heartbeats(agent);
	choose_wakes(agent);
	if (whole || agent->news || !choose_time(agent))
		turn_end(agent);
	leave_turn(agent);
}

void loop_turn(struct host *host)
{
	struct agent *agent = agent_of(host);

	if (agent->in_turn)
		return;
	turn_begin(agent);
	turn_end(agent);
}

void loop_reload(struct agent *agent)
{
	if (!apply_is_due(agent->apply, clock_boot()))
		return;
	/* no handler is on the stack, so nothing points into the configuration */
	assert(!agent->in_turn && sd_event_get_state(agent->host.event) == SD_EVENT_INITIAL);
	turn_begin(agent);
	step_queued(agent);
	serve_overdue(agent);
	if (swap_settle(agent, clock_boot()))
		step_now(agent, &tick);
	turn_end(agent);
}

static int on_ready(sd_event_source *, int, uint32_t, void *userdata)
{
	const struct loop_source *ready = userdata;

	turn_begin(ready->agent);
	ready->serve(ready->agent);
	turn_end(ready->agent);
	return 0;
}

/* ---- signals ---- */

static int on_leave(sd_event_source *, const struct signalfd_siginfo *si, void *userdata)
{
	struct agent *agent = userdata;

	if (agent->leaving)
		return 0;
	log_notice("stopping the cluster service, because of signal %" PRIu32, si->ssi_signo);
	turn_begin(agent);
	agent->leaving = true;
	set_leave_deadline(agent, clock_boot());
	agent->host.post(&agent->host, &(struct core_event){.type = CORE_EVENT_LEAVE});
	turn_end(agent);
	return 0;
}

bool loop_starts_or_stops(const struct agent *agent)
{
	const struct host *host = &agent->host;

	for (uint16_t i = 0; i < host->config->n_resources; i++) {
		enum resource_state state = core_resource_state(host->core, i, host->self);

		if (state == RESOURCE_STARTING || state == RESOURCE_STOPPING)
			return true;
	}
	return false;
}

/* From holdfastd --hand-over, which asks again: what is only half started would begin anew. */
static int on_hand_over(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct agent *agent = userdata;

	if (agent->leaving || loop_starts_or_stops(agent))
		return 0;
	log_notice("ending, so that another version of holdfastd goes on");
	resume_hand_over(agent->resume);
	return 0;
}

/* The key file is read by the loop itself: it is small, and on the disk that holds /etc. */
static int on_reload(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct agent *agent = userdata;
	struct hb_keys keys;

	if (agent_load_keys(agent->host.config->key_file, &keys) < 0)
		return 0; /* the old keys stay in force, and the reason was logged */
	turn_begin(agent);
	hb_lan_set_keys(agent->lan, &keys);
	modules_set_keys(agent, &keys);
	log_notice("read %s again: %u key%s, signing with %08" PRIx32, agent->host.config->key_file,
		   keys.n, keys.n == 1 ? "" : "s", keys.id[0]);
	hb_keys_wipe(&keys);
	turn_end(agent);
	return 0;
}

/* ---- life cycle ---- */

/* The event loop owns `source` from now on. `r`: the result of the call that made it. */
static int give_source(int r, sd_event_source *source, int64_t priority)
{
	if (r < 0)
		return r;
	r = sd_event_source_set_priority(source, priority);
	if (r >= 0)
		r = sd_event_source_set_floating(source, 1);
	sd_event_source_unref(source);
	return r < 0 ? r : 0;
}

static int add_descriptors(struct agent *agent)
{
	const struct {
		int fd; /* -1: there is none */
		int64_t priority;
		void (*serve)(struct agent *agent);
	} all[] = {
		{net_fd(agent->net), AGENT_PRIORITY_NET, serve_net},
		{store_fd(agent->store), AGENT_PRIORITY_STORE, serve_store},
	};
	int r = 0;

	for (size_t i = 0; r >= 0 && i < LOOP_SOURCES; i++) {
		struct loop_source *to = &agent->sources[i];
		sd_event_source *source = NULL;

		*to = (struct loop_source){agent, all[i].serve};
		if (all[i].fd < 0)
			continue;
		r = sd_event_add_io(agent->host.event, &source, all[i].fd, EPOLLIN, on_ready, to);
		r = give_source(r, source, all[i].priority);
	}
	return r;
}

static int add_signal(struct agent *agent, int number, sd_event_signal_handler_t handler)
{
	sd_event_source *source = NULL;
	int r = sd_event_add_signal(agent->host.event, &source, number, handler, agent);

	return give_source(r, source, AGENT_PRIORITY_SIGNAL);
}

static int add_sources(struct agent *agent)
{
	int r;

	r = add_descriptors(agent);
	if (r >= 0)
		r = add_signal(agent, SIGTERM, on_leave);
	if (r >= 0)
		r = add_signal(agent, SIGINT, on_leave);
	if (r >= 0)
		r = add_signal(agent, SIGHUP, on_reload);
	if (r >= 0)
		r = add_signal(agent, SIGUSR2, on_hand_over);
	return r;
}

int loop_init(struct agent *agent)
{
	int r;

	agent->armed = agent->others_at = HA_TIME_NEVER;
	agent->house_at = clock_boot();
	obstacles_recall(&agent->obstacles, agent->store);
	network_recall(&agent->network, agent->store);
	agent->leave_deadline = HA_TIME_NEVER;
	r = sd_watchdog_enabled(0, &agent->watchdog_us);
	if (r <= 0)
		agent->watchdog_us = 0;
	r = add_sources(agent);
	if (r < 0)
		log_err("cannot set up the event loop: %s", strerror(-r));
	return r;
}

void loop_begin(struct agent *agent)
{
	enter_turn(agent, clock_boot());
	step_now(agent, &tick);
	turn_end(agent);
	notify_manager(agent->notify, "READY=1");
}
