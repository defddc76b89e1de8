/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The daemon's single-threaded event loop. One iteration serves overdue deadlines, reads one file
 * descriptor, runs the core state machine, executes its actions and computes the next wake-up.
 * After a stall, the core first checks its own lease, then queued heartbeats are read, and only
 * then can a peer be declared unreachable.
 *
 * Most wake-ups are for a heartbeat. Unless the heartbeat changes something, the iteration takes a
 * fast path: only the core runs, and sd-event, which watches all other descriptors, is not polled.
 *
 * The first sections implement one step, that is, one call of core_step(). Results that a driver
 * returns immediately are queued and processed before the loop waits again, so a complete failover
 * fits into one wake-up. The sections from "file descriptors" on combine steps into iterations.
 */
#include "agent/daemon/agent.h"

#include "agent/daemon/api/script.h"
#include "agent/daemon/api/config_txn.h"
#include "agent/daemon/fence/fence.h"
#include "agent/daemon/worker_client.h"
#include "agent/daemon/fence/power.h"
#include "agent/daemon/fence/watchdog.h"
#include "agent/daemon/node/readiness.h"
#include "agent/daemon/node/realtime.h"
#include "agent/daemon/shutdown_timeout.h"
#include "agent/daemon/node/bpf.h"
#include "agent/daemon/node/prereq.h"
#include "agent/daemon/node/port_conflict.h"
#include "agent/daemon/modules.h"
#include "agent/daemon/peer/arbiter_ping.h"
#include "agent/daemon/storage/qdisk_client.h"
#include "agent/daemon/site/etcd_client.h"
#include "include/witness.h"
#include "lib/startup/hot_restart.h"
#include "agent/daemon/resource/recovery_hook.h"
#include "lib/status/event_names.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <systemd/sd-daemon.h>
#include <systemd/sd-event.h>

/*
 * Maximum number of consecutive extra calls of core_step() for deadlines that have already passed.
 */
#define OVERDUE_STEPS_MAX 4

#define HOUSEKEEPING_INTERVAL_US USEC_PER_SEC
#define DRAIN_BATCHES_MAX	 8 /* batches of datagrams to read after a stall */
#define STALL_MIN_US		 (10 * USEC_PER_MSEC)
#define STORE_REPLIES_MAX	 16 /* maximum number of replies read per iteration */
#define SHUTDOWN_MARGIN_US	 (10 * USEC_PER_SEC)
/* maximum time between two iterations that run all modules */
#define FULL_PASS_INTERVAL_US (20 * USEC_PER_MSEC)

static const struct core_event tick = {.type = CORE_EVENT_TICK};

/* ---- callbacks for modules ---- */

static void log_local_event(struct daemon_context *ctx, const struct event *event)
{
	event_log_append(&agent_from_context(ctx)->event_log, event);
	network_on_local_event(&agent_from_context(ctx)->network, event);
	path_monitor_on_local_event(&agent_from_context(ctx)->prereqs.storage, event);
}

static void post_core_event(struct daemon_context *ctx, const struct core_event *event)
{
	event_queue_push(&agent_from_context(ctx)->queue, event);
}

static void on_event_published(const struct event_record *record, void *userdata)
{
	struct agent *agent = userdata;
	/* The indexes in an event from another node may refer to a different configuration. */
	struct event event = event_names_map_to_config(record, agent->ctx.config);

	prereq_apply_event(&agent->prereqs, &event);
	failed_start_apply_event(&agent->prereqs.failed_starts, &agent->ctx, &event);
	restart_check_apply_event(&agent->prereqs.restart, &event);
	system_disk_apply_event(&agent->prereqs.system_disk, &event);
	hardware_check_apply_event(&agent->prereqs.hardware, &event);
	standby_check_apply_event(&agent->prereqs.standby, &event);
	observer_client_apply_event(&agent->prereqs.observer, &event);
	follower_client_apply_event(&agent->prereqs.follower, &event);
	readiness_apply_event(&agent->prereqs, &event);
	network_apply_event(&agent->network, &event);
	path_monitor_apply_event(&agent->prereqs.storage, &event);
	fill_monitor_apply_event(&agent->prereqs.fill, &event);
	fill_monitor_update(&agent->prereqs.fill, clock_boottime()); /* if the event calls for it */
	status_shm_apply_event(&agent->api, &event, record);
}

static void publish_logged_events(struct daemon_context *ctx)
{
	struct agent *agent = agent_from_context(ctx);

	if (event_log_publish(&agent->event_log, clock_boottime(), on_event_published, agent))
		store_wake_event_readers(agent->store);
}

int loop_init_stepping(struct agent *agent)
{
	agent->ctx.log_event = log_local_event;
	agent->ctx.post_event = post_core_event;
	agent->ctx.publish_events = publish_logged_events;
	agent->actions = calloc(1, sizeof *agent->actions);
	agent->more_actions = calloc(1, sizeof *agent->more_actions);
	if (!agent->actions || !agent->more_actions)
		return -ENOMEM;
	return event_queue_init(&agent->queue, agent->ctx.config);
}

/* ---- actions ---- */

/*
 * Starts, stops or kills a resource. The lease is checked before each start, because the core may
 * request many starts at once and each takes time. The lease can expire meanwhile, and the core
 * would notice that only when it runs again.
 */
static void execute_resource_action(struct agent *agent, const struct core_action *action)
{
	const struct core_event too_late = {
		.type = CORE_EVENT_RESOURCE_DONE,
		.resource_done = {.operation = action->resource.operation,
				  .result = RESOURCE_RESULT_FAILED,
				  .text = "the node lost quorum before the resource started"}};
	const struct resource_config *resource =
		&agent->ctx.config->resources[action->resource.resource];

	if (action->type == CORE_ACTION_RESOURCE_START && !resource->type->is_address)
		standby_units_lower_group(&agent->prereqs.standby_units, agent->ctx.config,
					  resource->group);
	if (action->type == CORE_ACTION_RESOURCE_START &&
	    !ha_time_before(clock_boottime(), agent->bpf.lease_until))
		event_queue_push(&agent->queue, &too_late);
	else if (!tcp_client_postpone_stop(agent->tcp, action))
		resources_execute_action(agent->resources, action);
}

/*
 * Adds the pending floating IPs, but stops if the lease expires, which can happen while hundreds of
 * addresses are being added. The remaining addresses stay pending until the core stops them or the
 * lease is renewed.
 */
static void add_pending_fips(struct agent *agent)
{
	ha_time now = clock_boottime();

	while (ha_time_before(now, agent->bpf.lease_until) && net_add_pending_fips(agent->net, now))
		now = clock_boottime();
}

static void persist_core_state(struct agent *agent)
{
	int r;

	core_get_durable_state(agent->ctx.core, &agent->durable);
	r = store_write_state(agent->store, &agent->durable);
	agent->persist_pending = r == -EBUSY; /* retried when the previous write completes */
	if (r < 0 && r != -EBUSY)
		event_queue_push(
			&agent->queue,
			&(struct core_event){.type = CORE_EVENT_PERSISTED,
					     .persisted = {.generation = agent->durable.generation,
							   .result = r}});
}

static void handle_store_reply(struct agent *agent, const struct store_result *answer)
{
	if (answer->generation == 0) {
		if (answer->result < 0)
			log_warning("cannot write the event file: %s", strerror(-answer->result));
		return;
	}
	if (answer->result >= 0 && answer->generation == agent->durable.generation)
		qdisk_client_set_local_state(agent->qdisk, &agent->durable);
	event_queue_push(&agent->queue,
			 &(struct core_event){.type = CORE_EVENT_PERSISTED,
					      .persisted = {.generation = answer->generation,
							    .result = answer->result}});
	if (agent->persist_pending)
		persist_core_state(agent);
}

static void handle_lease_event(struct agent *agent, const struct event *event)
{
	if (event->id == EVENT_LEASE_VALID)
		fencing_on_lease_regained(agent->fencing, &agent->bpf.lease_until);
	if (event->id == EVENT_LEASE_EXPIRED || event->id == EVENT_LEASE_REFUSED)
		resources_on_lease_lost(agent->resources);
	if (event->id == EVENT_GROUP_PARKED)
		resources_freeze_group(agent->resources, event->group);
	if (event->id == EVENT_PARKING_ENDED && event->arg[1])
		resources_thaw_group(agent->resources, event->group);
	if (event->id == EVENT_GROUP_UNPARKED) {
		monitor_on_group_resumed(agent->monitors, event->group);
		resources_on_group_resumed(agent->resources, event->group);
	}
	if (event->id == EVENT_GROUP_PARKED || event->id == EVENT_GROUP_UNPARKED) {
		agent->resources_changed = true;
		prereq_schedule_check(&agent->prereqs, clock_boottime());
	}
}

static void handle_emitted_event(struct agent *agent, const struct event *event)
{
	/* These events report that a peer has appeared, disappeared or changed. */
	if (event->id >= EVENT_NODE_REACHABLE && event->id < EVENT_VIEW_PROPOSED) {
		agent->peers_changed = true;
		fencing_peers_changed(agent->fencing);
	}
	if (event->id >= EVENT_RESOURCE_STARTING && event->id <= EVENT_RESOURCE_LOST)
		agent->resources_changed = true;
	handle_lease_event(agent, event);
	if (event->id == EVENT_LINK_UP || event->id == EVENT_LINK_DOWN)
		volumes_links_changed(agent->volumes, clock_boottime());
	if (event->id == EVENT_NODE_LATE)
		fencing_on_peer_late(agent->fencing, event->node);
	if (event->id == EVENT_FENCE_DELAYED)
		fencing_on_fence_delayed(agent->fencing, event->node);
	if (event->id == EVENT_MAINTENANCE_ENDED ||
	    (event->id == EVENT_GROUP_MAINTENANCE && !event->arg[0]))
		resource_end_maintenance(agent, event->group);
	if (event->id == EVENT_GROUP_RECHECK)
		resource_probe_group(agent, event->group);
	/*
	 * `node start` after `node stop` increments the node's incarnation number without
	 * restarting the process. Later events must carry the new number.
	 */
	if (event->id == EVENT_AGENT_STARTED)
		event_log_set_incarnation(&agent->event_log, event->arg[0]);
	agent->roles.dirty = true;
	log_local_event(&agent->ctx, event);
}

/* Queues probes for the peers' BPF responders, which reply even if their daemon hangs. */
static void queue_bpf_probes(struct agent *agent, ha_time now)
{
	struct bpf_probe_request probe;

	if (agent->ctx.config->kernel_support == KERNEL_SUPPORT_OFF)
		return;
	for (uint8_t n = 0; n < agent->ctx.config->n_nodes; n++) {
		if (n == agent->ctx.self || config_is_keyless(agent->ctx.config, n) ||
		    !core_probe_is_due(agent->ctx.core, n))
			continue;
		hot_restart_begin_update(agent->hot_restart);
		core_build_probe(agent->ctx.core, n, now, &probe);
		hot_restart_end_update(agent->hot_restart);
		hb_udp_queue_probe(agent->lan, n, &probe, now);
	}
}

/*
 * Extends the kernel's address lifetime (valid_lft) of the floating IPs while this node holds its
 * lease. Called with each heartbeat, so that addresses with a finite lifetime expire if the daemon
 * hangs.
 */
static void renew_fip_lifetimes(struct agent *agent, ha_time now)
{
	if (ha_time_before(now, agent->bpf.lease_until))
		net_renew_lifetimes(agent->net, now);
}

static void update_detours(struct agent *agent)
{
	bool wanted = core_seeks_peer_through_gateway(agent->ctx.core);
	struct sockaddr_storage router;

	for (uint8_t k = 0; k < agent->ctx.config->n_links; k++) {
		bool found = wanted && arbiters_find_router(agent->arbiters, k, &router);

		hb_udp_set_detour(agent->lan, k, found ? &router : NULL);
	}
}

static void send_bpf_probes(struct agent *agent, const struct core_action *action, ha_time now)
{
	queue_bpf_probes(agent, now);
	hb_udp_flush_probes(agent->lan);
	if (!action->send.beat)
		return;
	datapath_record_progress(&agent->bpf, now);
	renew_fip_lifetimes(agent, now);
}

static void send_heartbeat(struct agent *agent, const struct core_action *action, ha_time now)
{
	const struct heartbeat *v;

	/* add the floating IPs first, because clients are waiting for them */
	add_pending_fips(agent);
	if (agent->trace)
		trace_record_heartbeat_sent(agent->trace, now);
	hot_restart_begin_update(agent->hot_restart);
	v = core_build_heartbeat(agent->ctx.core, now);
	hot_restart_end_update(agent->hot_restart);
	queue_bpf_probes(agent, now);
	update_detours(agent);
	hb_udp_send_heartbeat(agent->lan, v, action->send.full_sync, action->send.beat, now);
	datapath_on_heartbeat_sent(&agent->bpf, v, now);
	renew_fip_lifetimes(agent, now);
}

static void deliver_command_result(struct api *api, const struct core_action *action)
{
	command_on_core_result(api, action->reply.token, action->reply.code, &action->reply.id);
	fault_inject_on_core_result(api, action->reply.token, action->reply.code);
}

/*
 * Exits once this node has left the cluster, its clone instances have stopped, and the final role
 * notifications have been delivered (G23). The clone instances are stopped last, because no peer
 * waits for them (G45).
 */
static void exit_if_shutdown_done(struct agent *agent)
{
	if (agent->left && roles_notify_exit(&agent->roles) &&
	    !resources_have_active_clones(agent->resources))
		/* sd_event_exit() fails only if the event loop has already ended. */
		(void)sd_event_exit(agent->ctx.event, AGENT_EXIT_OK);
}

/*
 * Passes the core's instructions for a replicated volume to the volume module. Indexes from
 * n_volumes upwards denote PostgreSQL databases, which databases_update_supervisors() handles
 * instead.
 */
static void apply_replica_directive(struct agent *agent, const struct core_action *action)
{
	if (action->volume.volume < agent->ctx.config->n_volumes)
		volumes_apply_directive(agent->volumes, action);
}

static void execute_core_action(struct agent *agent, const struct core_action *action, ha_time now)
{
	switch (action->type) {
	case CORE_ACTION_SEND:
		send_heartbeat(agent, action, now);
		break;
	case CORE_ACTION_PROBE:
		send_bpf_probes(agent, action, now);
		break;
	case CORE_ACTION_PERSIST:
		persist_core_state(agent);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
	case CORE_ACTION_RESOURCE_KILL:
		execute_resource_action(agent, action);
		break;
	case CORE_ACTION_PROBE_ADDRESS:
		resources_probe_addresses(agent->resources, action);
		break;
	case CORE_ACTION_PROBE_CANCEL:
		resources_cancel_probe(agent->resources, action);
		break;
	case CORE_ACTION_READ_RESERVATION:
		resources_read_reservation(agent->resources, action);
		break;
	case CORE_ACTION_PING:
		arbiters_send_control_ping(agent->arbiters, action->ping.operation);
		break;
	case CORE_ACTION_DISK:
		qdisk_client_start_cycle(agent->qdisk, action);
		break;
	case CORE_ACTION_LEASE:
		agent->config_txn->survives_restart = datapath_set_lease(&agent->bpf, action);
		hot_restart_record_lease(agent->hot_restart, action->lease.number,
					 action->lease.until, agent->config_txn->survives_restart);
		break;
	case CORE_ACTION_EVENT:
		handle_emitted_event(agent, &action->event);
		break;
	case CORE_ACTION_REPLY:
		deliver_command_result(&agent->api, action);
		break;
	case CORE_ACTION_LEFT:
		agent->left = true;
		exit_if_shutdown_done(agent);
		break;
	case CORE_ACTION_POWER:
		power_execute_action(&agent->power, action);
		break;
	case CORE_ACTION_MONITOR:
		monitor_set_running(agent->monitors, action->monitor.monitor, action->monitor.run,
				    action->monitor.failing);
		break;
	case CORE_ACTION_SCRIPT:
		recovery_hook_run(&agent->recovery_hooks, action);
		break;
	case CORE_ACTION_RATIO:
		agent->ctx.timeout_ratio = action->ratio.ratio;
		monitor_set_timeout_ratio(agent->monitors, action->ratio.ratio);
		resources_set_timeout_ratio(agent->resources, action->ratio.ratio);
		break;
	case CORE_ACTION_CONFIG:
		config_txn_on_agreed(agent->config_txn, action);
		break;
	case CORE_ACTION_VOLUME:
		apply_replica_directive(agent, action);
		break;
	case CORE_ACTION_FENCE:
	case CORE_ACTION_FENCE_CANCEL:
		fencing_execute_action(agent->fencing, action);
		break;
	case CORE_ACTION_SITE:
		etcd_client_start_cycle(agent->etcd, action);
		break;
	case CORE_ACTION_FETCH_SNAPSHOT:
		hb_udp_send_fetch(agent->lan, action->snapshot.node);
		break;
	case CORE_ACTION_DELEGATE:	 /* handled in step_and_execute_actions() */
	case CORE_ACTION_OFFER_SNAPSHOT: /* handled in step_core_locked() */
	case CORE_ACTION_TYPE_COUNT_:
	default:
		break;
	}
}

/*
 * Returns whether `action` is part of routine heartbeat processing, and so leaves no work for any
 * other module.
 */
static bool is_heartbeat_action(const struct core_action *action)
{
	return action->type == CORE_ACTION_SEND || action->type == CORE_ACTION_PROBE ||
	       action->type == CORE_ACTION_LEASE;
}

static void offer_snapshot(struct agent *agent, const struct core_action *action)
{
	static struct witness_snapshot snapshot; /* too large for the stack */
	struct snapshot_offer offer;
	uint8_t witness = action->snapshot.node;

	/* After a hot restart, the transport lacks the offer that the core wants to repeat. */
	if (action->snapshot.repeat && hb_udp_repeat_offer(agent->lan, witness))
		return;
	core_get_snapshot_offer(agent->ctx.core, witness, &offer, &snapshot);
	hb_udp_send_offer(agent->lan, witness, &offer, &snapshot);
}

/*
 * Offers are sent here, because they describe the core as this step has left it. The core may be
 * stepped again while the other actions are executed.
 */
static void step_core_locked(struct agent *agent, const struct core_event *event, ha_time now,
			     struct core_actions *actions)
{
	if (agent->trace)
		trace_record_event(agent->trace, now, event);
	hot_restart_begin_update(agent->hot_restart);
	core_step(agent->ctx.core, event, now, actions);
	hot_restart_end_update(agent->hot_restart);
	for (size_t i = 0; i < actions->n; i++)
		if (actions->action[i].type == CORE_ACTION_OFFER_SNAPSHOT)
			offer_snapshot(agent, &actions->action[i]);
}

/*
 * Passes `event` to the core and executes the resulting actions. CORE_ACTION_DELEGATE changes which
 * peers' leases the eBPF heartbeat responder may renew. The core must learn the outcome immediately
 * (K9), so it is called again, and the actions from that call are executed last.
 */
static void step_and_execute_actions(struct agent *agent, const struct core_event *event,
				     ha_time now)
{
	struct core_actions *actions = agent->actions, *more = agent->more_actions;
	struct core_event revoked;

	step_core_locked(agent, event, now, actions);
	do {
		struct core_actions *done = actions;
		bool answered = false;

		for (size_t i = 0; i < actions->n; i++) {
			agent->needs_full_pass |= !is_heartbeat_action(&actions->action[i]);
			if (actions->action[i].type != CORE_ACTION_DELEGATE) {
				execute_core_action(agent, &actions->action[i], now);
				continue;
			}
			assert(!answered); /* core_step() emits at most one CORE_ACTION_DELEGATE */
			answered = true;
			datapath_update_delegations(&agent->bpf, &revoked);
			step_core_locked(agent, &revoked, now, more);
		}
		actions = answered ? more : NULL;
		more = done;
	} while (actions);
	add_pending_fips(agent);
}

static void process_core_event(struct agent *agent, const struct core_event *event)
{
	ha_time now = clock_boottime();
	struct core_event bpf_update;

	agent->stepped = true;
	if (datapath_poll_lease_update(&agent->bpf, now, &bpf_update))
		step_and_execute_actions(agent, &bpf_update, now);
	step_and_execute_actions(agent, event, now);
}

/* ---- processing queued events ---- */

static void process_queued_events(struct agent *agent)
{
	struct pending_event item;

	while (event_queue_pop(&agent->queue, &item))
		if (!resource_defer_loss(agent, &item.event))
			process_core_event(agent, &item.event);
}

static void serve_overdue_deadlines(struct agent *agent)
{
	for (int i = 0; i < OVERDUE_STEPS_MAX; i++) {
		if (!ha_time_reached(core_next_deadline(agent->ctx.core), clock_boottime()))
			return;
		process_core_event(agent, &tick);
		process_queued_events(agent);
	}
}

static void update_event_sync_peers(struct agent *agent, ha_time now)
{
	struct core_peer_info info;

	agent->peers_changed = false;
	for (uint8_t n = 0; n < agent->ctx.config->n_nodes; n++) {
		if (n == agent->ctx.self || config_is_keyless(agent->ctx.config, n))
			continue;
		core_get_peer_info(agent->ctx.core, n, now, &info);
		event_sync_set_peer_reachable(agent->event_log.sync, n, info.paths != 0);
	}
}

/* Processes `event`, which may point to the caller's data, and then all queued events. */
static void process_event_and_queue(struct agent *agent, const struct core_event *event)
{
	process_core_event(agent, event);
	process_queued_events(agent);
}

/*
 * Returns true if this node of a two-node cluster runs without its peer (K16a). A graceful stop of
 * both nodes does not count, because the next start is then a cold start that must wait for both
 * nodes.
 */
static bool is_two_node_survivor(const struct agent *agent, const struct core_self_info *self,
				 ha_time now)
{
	struct core_peer_info peer;

	if (!self->arbiter_quorum || !self->startup_done)
		return false;
	for (uint8_t n = 0; agent->leaving && n < agent->ctx.config->n_nodes; n++) {
		core_get_peer_info(agent->ctx.core, n, now, &peer);
		if (n != agent->ctx.self && peer.state == PEER_LEFT)
			return false;
	}
	return true;
}

/* Processes all queued events and their consequences until no work is left. */
static void settle_pending_work(struct agent *agent)
{
	struct core_self_info self;
	ha_time now;

	process_queued_events(agent);
	serve_overdue_deadlines(agent);
	now = clock_boottime();
	if (agent->resources_changed || agent->prereqs.storage.pause_changed)
		resource_update_health_checks(agent);
	if (agent->peers_changed)
		update_event_sync_peers(agent, now);
	if (agent->roles.dirty) {
		roles_notify_changes(&agent->roles);
		resources_advance_clones(agent->resources);
		process_queued_events(agent);
		tcp_client_update(agent->tcp);
		exit_if_shutdown_done(agent);
	}
	core_get_self_info(agent->ctx.core, now, &self);
	hot_restart_record_stopped(agent->hot_restart,
				   !self.service_stopped || agent->restarts_for_config ||
						   fault_inject_has_stopped_node(&agent->api)
					   ? ADMIN_STOP_NONE
				   : self.mode == NODE_MODE_STOPPED ? ADMIN_STOP_DONE
								    : ADMIN_STOP_IN_PROGRESS);
	/*
	 * Record whether the peer is absent only while this node has quorum. Without quorum, its
	 * membership information is out of date.
	 */
	if (self.quorate)
		hot_restart_record_peerless(agent->hot_restart,
					    is_two_node_survivor(agent, &self, now) ? now
										    : HA_TIME_ZERO);
	if (realtime_update_suspension(now))
		context_log_event(&agent->ctx, EVENT_REALTIME_SUSPENDED, 0, 0, "");
	publish_logged_events(&agent->ctx);
	api_run_pending_work(&agent->api, now);
}

/* ---- file descriptors ---- */

static void handle_peer_message(struct agent *agent, const struct hb_udp_message *m, ha_time now)
{
	const struct hb_decoded *d = &m->decoded;

	switch (d->type) {
	case HB_MESSAGE_HEARTBEAT:
		process_event_and_queue(
			agent, &(struct core_event){
				       .type = CORE_EVENT_HEARTBEAT,
				       .heartbeat = {.heartbeat = &d->heartbeat, .link = m->link}});
		break;
	case HB_MESSAGE_PROBE_REPLY:
		process_event_and_queue(
			agent,
			&(struct core_event){.type = CORE_EVENT_PROBE_REPLY,
					     .probe = {.reply = d->probe_reply, .link = m->link}});
		break;
	case HB_MESSAGE_SNAPSHOT:
		process_event_and_queue(
			agent, &(struct core_event){.type = CORE_EVENT_SNAPSHOT,
						    .snapshot = {.node = d->from,
								 .id = m->snapshot_id,
								 .snapshot = m->snapshot}});
		config_fetch_check_soon(agent->config_txn);
		break;
	case HB_MESSAGE_CONFIG_REPLY:
		agent->needs_full_pass = true;
		config_fetch_on_witness_reply(agent->config_txn, &m->config);
		config_witness_on_reply(agent->config_txn, &m->config, now);
		break;
	case HB_MESSAGE_OFFER: /* The transport drops these, which only a witness accepts. */
	case HB_MESSAGE_FETCH:
	case HB_MESSAGE_CONFIG_PUT:
	case HB_MESSAGE_CONFIG_QUERY:
		break;
	case HB_MESSAGE_EVENTS:
	default:
		agent->needs_full_pass = true;
		if (fencing_receive_report(agent->fencing, d->from, d->event_msg.data,
					   d->event_msg.n))
			break;
		if (event_log_receive(&agent->event_log, m, now) < 0)
			log_debug("ignoring malformed event records from node %u", d->from);
		break;
	}
}

/* Reads one bounded batch of datagrams. Returns the number of messages. */
static unsigned int receive_message_batch(struct agent *agent)
{
	struct hb_udp_message message;
	ha_time now = clock_boottime();
	unsigned int n = 0;

	while (hb_udp_receive(agent->lan, now, &message) > 0) {
		handle_peer_message(agent, &message, now);
		n++;
	}
	return n;
}

static void read_store_replies(struct agent *agent)
{
	struct store_result answer;

	for (int i = 0; i < STORE_REPLIES_MAX; i++) {
		int r = store_dispatch(agent->store, &answer);

		if (r == -EPIPE)
			log_err("holdfast-store exited; it is restarted on the next write");
		else if (r < 0)
			log_err("cannot communicate with holdfast-store: %s", strerror(-r));
		if (r <= 0)
			return;
		handle_store_reply(agent, &answer);
	}
}

static void read_heartbeats(struct agent *agent)
{
	(void)receive_message_batch(agent);
	agent->rx_batch_at = HA_TIME_ZERO;
}

static void dispatch_net_events(struct agent *agent)
{
	net_dispatch(agent->net, clock_boottime());
	/* add the addresses that have passed duplicate address detection */
	add_pending_fips(agent);
	resources_dispatch_events(agent->resources);
	network_report_gateways(&agent->network);
}

/* ---- timers ---- */

static bool is_watchdog_feed_due(const struct agent *agent, ha_time now)
{
	return (agent->watchdog_us && ha_time_reached(agent->watchdog_at, now)) ||
	       ha_time_reached(watchdog_deadline(&agent->watchdog), now);
}

/*
 * Feeds the watchdog device and systemd's watchdog, but only if the core has run since the last
 * feed and has no overdue deadline (W2).
 */
static void feed_watchdogs(struct agent *agent)
{
	ha_time now = clock_boottime();
	bool progress =
		agent->stepped && !ha_time_reached(core_next_deadline(agent->ctx.core), now);

	watchdog_feed_if_allowed(&agent->watchdog, progress);
	if (!progress)
		return;
	agent->stepped = false;
	if (!agent->watchdog_us || !ha_time_reached(agent->watchdog_at, now))
		return;
	notify_service_manager(agent->notify, "WATCHDOG=1");
	agent->watchdog_at = ha_time_add(now, agent->watchdog_us / 2);
}

static void log_dropped_datagrams(struct agent *agent, ha_time now)
{
	uint64_t counts[HB_DROP_REASON_COUNT_];
	char text[DROP_LOG_TEXT_SIZE];

	for (unsigned int r = 0; r < HB_DROP_REASON_COUNT_; r++)
		counts[r] = hb_udp_get_drop_count(agent->lan, (enum hb_drop_reason)r);
	if (drop_log_format_if_due(&agent->drop_log, counts, now, text))
		log_warning("%s. If a node cannot join the cluster, check: holdfast status", text);
}

static void run_housekeeping(struct agent *agent, ha_time now)
{
	if (!ha_time_reached(agent->housekeeping_at, now))
		return;
	agent->housekeeping_at = ha_time_add(now, HOUSEKEEPING_INTERVAL_US);
	/*
	 * Re-evaluate peers and roles periodically even without a known change, which costs little.
	 */
	agent->peers_changed = agent->roles.dirty = true;
	(void)hb_udp_reopen_links(agent->lan);
	port_conflict_recheck(&agent->ports);
	network_check_problems(&agent->network);
	event_log_housekeeping(&agent->event_log);
	log_dropped_datagrams(agent, now);
	log_report_dropped();
	agent->prereqs.storage_cut_off = fencing_is_storage_cut_off(agent->fencing);
	prereq_check_all(&agent->prereqs);
	system_disk_tick(&agent->prereqs.system_disk);
	hardware_check_tick(&agent->prereqs.hardware);
	status_shm_track_qdisk_absence(&agent->api, now);
}

/* ---- shutdown ---- */

/*
 * Returns the time allowed for the shutdown, which depends on the groups that must stop. A group
 * that is assigned to this node is included even if it has not started yet. With `for_others`,
 * groups on other nodes are included too, because the peers may need this node's vote until those
 * groups have stopped (O3). So is the wait for a change of the voters (V13).
 */
static uint64_t compute_shutdown_time_us(const struct agent *agent, ha_time now, bool for_others)
{
	const struct config *config = agent->ctx.config;
	uint64_t voters_us = core_voter_wait_us((const struct core_timing *)&config->timing);
	struct shutdown_group groups[GROUPS_MAX] = {{false, false}};

	for (uint16_t g = 0; g < config->n_groups; g++) {
		struct core_group_info info;

		core_get_group_info(agent->ctx.core, g, now, &info);
		groups[g].active_anywhere = info.state != GROUP_OFFLINE;
		groups[g].active_here = info.desired.owner == agent->ctx.self ||
					(for_others && groups[g].active_anywhere);
	}
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (core_get_resource_state(agent->ctx.core, i, agent->ctx.self) !=
		    RESOURCE_OFFLINE)
			groups[config->resources[i].group].active_here = true;
	return shutdown_timeout_us(config, groups) + (for_others ? voters_us : 0) +
	       2 * config->timing.timeout_us + SHUTDOWN_MARGIN_US;
}

static void set_shutdown_deadline(struct agent *agent, ha_time now)
{
	struct core_self_info self;
	uint64_t us;

	core_get_self_info(agent->ctx.core, now, &self);
	agent->waits_for_peers = self.holds_nothing;
	us = compute_shutdown_time_us(agent, now, agent->waits_for_peers);
	agent->leave_deadline = ha_time_add(now, us);
	notify_service_manager(agent->notify, "STOPPING=1\nEXTEND_TIMEOUT_USEC=%" PRIu64,
			       (uint64_t)(us + SHUTDOWN_MARGIN_US));
}

static void enforce_shutdown_deadline(struct agent *agent, ha_time now)
{
	struct core_self_info self;

	if (!agent->leaving || !ha_time_reached(agent->leave_deadline, now))
		return;
	core_get_self_info(agent->ctx.core, now, &self);
	/*
	 * The local groups have stopped. Extend the deadline, because the peers may need this
	 * node's vote while they stop theirs.
	 */
	if (self.holds_nothing && !agent->waits_for_peers) {
		set_shutdown_deadline(agent, now);
		return;
	}
	/* Wait for the notify programs. Each run is limited by notify_timeout. */
	if (agent->left && !roles_notify_exit(&agent->roles)) {
		set_shutdown_deadline(agent, now);
		return;
	}
	log_err("some groups or resources did not stop in time. For details: holdfast events");
	/* sd_event_exit() fails only if the event loop has already ended. */
	(void)sd_event_exit(agent->ctx.event, AGENT_EXIT_FAILURE);
	agent->leave_deadline = HA_TIME_NEVER;
}

static void dispatch_module_timers(struct agent *agent, ha_time now)
{
	if (ha_time_reached(net_deadline(agent->net), now))
		dispatch_net_events(agent);
	modules_run_timers(agent, now);
	run_housekeeping(agent, now);
	if (ha_time_reached(agent->prereqs.check_at, now))
		prereq_check_all(&agent->prereqs);
	enforce_shutdown_deadline(agent, now);
}

/* Returns the earliest deadline of all modules except the core. */
static ha_time earliest_module_deadline(const struct agent *agent)
{
	ha_time t = net_deadline(agent->net);

	t = ha_time_min(t, modules_next_deadline(agent));
	t = ha_time_min(t, agent->housekeeping_at);
	t = ha_time_min(t, agent->prereqs.check_at);
	t = ha_time_min(t, watchdog_deadline(&agent->watchdog));
	if (agent->watchdog_us)
		t = ha_time_min(t, agent->watchdog_at);
	if (agent->leaving)
		t = ha_time_min(t, agent->leave_deadline);
	return t;
}

/* ---- loop iterations ---- */

static void mark_iteration_start(struct agent *agent, ha_time now)
{
	agent->in_iteration = true;
	status_shm_lock_core(agent->api.shm, now);
}

static void mark_iteration_end(struct agent *agent)
{
	agent->in_iteration = false;
	status_shm_unlock_core(agent->api.shm, agent->wake_at);
}

/*
 * Reads the heartbeats that arrived while this process was stalled, so that their senders are not
 * declared unreachable. The number of batches is limited, in case heartbeats arrive faster than
 * they can be read.
 */
static void drain_heartbeat_sockets(struct agent *agent)
{
	for (int i = 0; i < DRAIN_BATCHES_MAX; i++)
		if (receive_message_batch(agent) == 0)
			return;
}

/* Begins an iteration and recovers from a stall. Returns true if a deadline has been reached. */
static bool catch_up_after_wakeup(struct agent *agent)
{
	ha_time now = clock_boottime();
	uint64_t late_us = ha_time_since(now, agent->wake_at);
	uint64_t stall_us = agent->ctx.config->timing.interval_us;

	mark_iteration_start(agent, now);
	/*
	 * While the kernel exchanges heartbeats for the daemon, the core's lease state goes stale.
	 * A tick refreshes it.
	 */
	if (core_is_offload_idle(agent->ctx.core))
		process_event_and_queue(agent, &tick);
	if (!ha_time_reached(agent->wake_at, now))
		return false;
	if (late_us > agent->api.late_us_max)
		agent->api.late_us_max = late_us;
	if (stall_us < STALL_MIN_US)
		stall_us = STALL_MIN_US;
	if (late_us > stall_us) {
		process_event_and_queue(agent, &tick); /* check our own lease first */
		drain_heartbeat_sockets(agent);
	}
	now = clock_boottime();
	if (ha_time_reached(core_next_deadline(agent->ctx.core), now) ||
	    is_watchdog_feed_due(agent, now))
		process_event_and_queue(agent, &tick);
	return true;
}

static void begin_iteration(struct agent *agent)
{
	if (catch_up_after_wakeup(agent))
		dispatch_module_timers(agent, clock_boottime());
}

/*
 * Turns batched reading of heartbeats on while the cluster is quiescent, and off otherwise. In a
 * large cluster, every heartbeat of every peer would otherwise wake this daemon.
 */
static void update_rx_batching(struct agent *agent)
{
	ha_time batch_at;
	bool batching = core_is_quiescent(agent->ctx.core, clock_boottime(), &batch_at);

	if (batching && (!agent->rx_batching || !agent->rx_batch_at.us))
		agent->rx_batch_at = batch_at;
	agent->rx_batching = batching;
}

/* Sets the time of the next wake-up. Returns false if the core has more work to do immediately. */
static bool schedule_next_wakeup(struct agent *agent)
{
	ha_time now = clock_boottime(), at = core_next_deadline(agent->ctx.core);
	bool done = !ha_time_reached(at, now);

	at = ha_time_min(at, agent->modules_due_at);
	if (agent->rx_batching)
		at = ha_time_min(at, agent->rx_batch_at);
	agent->wake_at = ha_time_max(at, now);
	return done;
}

static void finish_iteration(struct agent *agent)
{
	settle_pending_work(agent);
	databases_update_supervisors(agent->databases, clock_boottime());
	feed_watchdogs(agent);
	update_rx_batching(agent);
	agent->modules_due_at = earliest_module_deadline(agent);
	agent->full_pass_at = ha_time_add(clock_boottime(), FULL_PASS_INTERVAL_US);
	(void)schedule_next_wakeup(agent);
	agent->needs_full_pass = true; /* other descriptors or timers may be ready */
	mark_iteration_end(agent);
}

void loop_run_heartbeat_iteration(struct agent *agent)
{
	bool full_pass = ha_time_reached(ha_time_min(agent->modules_due_at, agent->full_pass_at),
					 clock_boottime());

	if (full_pass)
		begin_iteration(agent);
	else
		(void)catch_up_after_wakeup(agent);
	read_heartbeats(agent);
	update_rx_batching(agent);
	if (full_pass || agent->needs_full_pass || !schedule_next_wakeup(agent))
		finish_iteration(agent);
	mark_iteration_end(agent);
}

void loop_run_iteration(struct daemon_context *ctx)
{
	struct agent *agent = agent_from_context(ctx);

	if (agent->in_iteration)
		return;
	begin_iteration(agent);
	finish_iteration(agent);
}

void loop_reload_if_due(struct agent *agent)
{
	if (!config_txn_is_due(agent->config_txn, clock_boottime()))
		return;
	/* No handler is on the stack, so nothing points into the configuration. */
	assert(!agent->in_iteration && sd_event_get_state(agent->ctx.event) == SD_EVENT_INITIAL);
	begin_iteration(agent);
	process_queued_events(agent);
	serve_overdue_deadlines(agent);
	while (tcp_client_execute_stops(agent->tcp))
		process_queued_events(agent);
	if (reload_apply_if_due(agent, clock_boottime()))
		process_event_and_queue(agent, &tick);
	finish_iteration(agent);
}

static int on_fd_readable(sd_event_source *, int, uint32_t, void *userdata)
{
	const struct loop_source *ready = userdata;

	begin_iteration(ready->agent);
	ready->handle(ready->agent);
	finish_iteration(ready->agent);
	return 0;
}

/* ---- signals ---- */

static int on_shutdown_signal(sd_event_source *, const struct signalfd_siginfo *si, void *userdata)
{
	struct agent *agent = userdata;

	if (agent->leaving)
		return 0;
	log_notice("received signal %" PRIu32 "; stopping the cluster service", si->ssi_signo);
	begin_iteration(agent);
	agent->leaving = true;
	set_shutdown_deadline(agent, clock_boottime());
	agent->ctx.post_event(&agent->ctx, &(struct core_event){.type = CORE_EVENT_LEAVE});
	finish_iteration(agent);
	return 0;
}

bool loop_has_resource_in_transition(const struct agent *agent)
{
	const struct daemon_context *ctx = &agent->ctx;

	for (uint16_t i = 0; i < ctx->config->n_resources; i++) {
		enum resource_state state = core_get_resource_state(ctx->core, i, ctx->self);

		if (state == RESOURCE_STARTING || state == RESOURCE_STOPPING)
			return true;
	}
	return false;
}

static bool has_parked_group(const struct daemon_context *ctx)
{
	for (uint16_t g = 0; g < ctx->config->n_groups; g++)
		if (core_group_is_parked(ctx->core, g))
			return true;
	return false;
}

/* After a rollback, the next daemon may know nothing of start barriers (G39c). */
static void exit_for_hot_restart(struct agent *agent)
{
	standby_units_lower_all(&agent->prereqs.standby_units, agent->ctx.config);
	hot_restart_exit(agent->hot_restart);
}

/*
 * Handles SIGUSR2, by which `holdfastd --hand-over` requests a hot restart. The signal is ignored
 * while a resource starts or stops, because the next daemon would have to repeat that operation.
 * It is also ignored during fencing, and while a group is parked, which the next daemon would stop
 * (S1). The sender repeats the signal until the daemon exits.
 */
static int on_hot_restart_signal(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct agent *agent = userdata;

	if (agent->leaving || loop_has_resource_in_transition(agent) ||
	    has_parked_group(&agent->ctx) || fencing_is_busy(agent->fencing))
		return 0;
	log_notice("exiting for a hot restart into another version of holdfastd");
	exit_for_hot_restart(agent);
	return 0;
}

static bool runs_group_in_maintenance(const struct agent *agent)
{
	for (uint16_t g = 0; g < agent->ctx.config->n_groups; g++) {
		struct core_group_info info;

		core_get_group_info(agent->ctx.core, g, clock_boottime(), &info);
		if (info.in_maintenance && info.current == agent->ctx.self)
			return true;
	}
	return false;
}

/*
 * Handles SIGUSR1, which systemd sends instead of SIGTERM if it is going to start the daemon again.
 * In maintenance mode no node would take the groups over, so they keep running if possible (O1).
 */
static int on_restart_signal(sd_event_source *source, const struct signalfd_siginfo *si,
			     void *userdata)
{
	struct agent *agent = userdata;

	if (!agent->leaving && runs_group_in_maintenance(agent) &&
	    hot_restart_is_possible(agent->hot_restart) &&
	    !core_lease_needs_daemon(agent->ctx.core)) {
		log_notice("exiting for a hot restart, because a group is in maintenance mode");
		exit_for_hot_restart(agent);
	}
	return on_shutdown_signal(source, si, userdata);
}

/* The snapshots that witnesses keep must be sealed with the present cluster keys (WT9). */
static void request_new_seals(struct agent *agent)
{
	config_witness_recheck(agent->config_txn);
	if (config_get_keyless_nodes(agent->ctx.config))
		post_core_event(&agent->ctx, &(struct core_event){.type = CORE_EVENT_KEYS_CHANGED});
}

/*
 * Handles SIGHUP by rereading the cluster keys. A blocking read in the event loop is acceptable
 * here, because the key file is small and on the same disk as /etc.
 */
static int on_reload_keys_signal(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct agent *agent = userdata;
	const struct daemon_identity before = agent->identity;
	struct hb_keys keys;

	agent->prereqs.restart.check_at = HA_TIME_ZERO;
	if (agent_load_keys(agent->ctx.config->key_file, &keys) < 0)
		return 0; /* the old keys stay active; the error has been logged */
	begin_iteration(agent);
	hb_udp_set_keys(agent->lan, &keys);
	modules_set_keys(agent, &keys);
	agent_record_identity(agent, &keys);
	if (memcmp(before.key_ids, agent->identity.key_ids, sizeof before.key_ids) != 0)
		request_new_seals(agent);
	log_notice("reloaded %s: %u key%s, signing with %08" PRIx32, agent->ctx.config->key_file,
		   keys.n, keys.n == 1 ? "" : "s", keys.id[0]);
	hb_keys_wipe(&keys);
	finish_iteration(agent);
	return 0;
}

/* ---- life cycle ---- */

/*
 * Transfers ownership of `source` to the event loop. `r` is the result of the call that created it.
 */
static int attach_event_source(int r, sd_event_source *source, int64_t priority)
{
	if (r < 0)
		return r;
	r = sd_event_source_set_priority(source, priority);
	if (r >= 0)
		r = sd_event_source_set_floating(source, 1);
	sd_event_source_unref(source);
	return r < 0 ? r : 0;
}

static int add_fd_sources(struct agent *agent)
{
	const struct {
		int fd; /* -1: none */
		int64_t priority;
		void (*serve)(struct agent *agent);
	} all[] = {
		{net_fd(agent->net), AGENT_PRIORITY_NET, dispatch_net_events},
		{store_fd(agent->store), AGENT_PRIORITY_STORE, read_store_replies},
	};
	int r = 0;

	for (size_t i = 0; r >= 0 && i < LOOP_SOURCES; i++) {
		struct loop_source *to = &agent->sources[i];
		sd_event_source *source = NULL;

		*to = (struct loop_source){agent, all[i].serve};
		if (all[i].fd < 0)
			continue;
		r = sd_event_add_io(agent->ctx.event, &source, all[i].fd, EPOLLIN, on_fd_readable,
				    to);
		r = attach_event_source(r, source, all[i].priority);
	}
	return r;
}

static int add_signal_source(struct agent *agent, int number, sd_event_signal_handler_t handler)
{
	sd_event_source *source = NULL;
	int r = sd_event_add_signal(agent->ctx.event, &source, number, handler, agent);

	return attach_event_source(r, source, AGENT_PRIORITY_SIGNAL);
}

static int add_event_sources(struct agent *agent)
{
	int r;

	r = add_fd_sources(agent);
	if (r >= 0)
		r = add_signal_source(agent, SIGTERM, on_shutdown_signal);
	if (r >= 0)
		r = add_signal_source(agent, SIGINT, on_shutdown_signal);
	if (r >= 0)
		r = add_signal_source(agent, SIGHUP, on_reload_keys_signal);
	if (r >= 0)
		r = add_signal_source(agent, SIGUSR1, on_restart_signal);
	if (r >= 0)
		r = add_signal_source(agent, SIGUSR2, on_hot_restart_signal);
	return r;
}

int loop_init(struct agent *agent)
{
	int r;

	agent->wake_at = agent->modules_due_at = HA_TIME_NEVER;
	agent->housekeeping_at = clock_boottime();
	prereq_replay_events(&agent->prereqs, agent->store);
	network_replay_events(&agent->network, agent->store);
	agent->leave_deadline = HA_TIME_NEVER;
	r = sd_watchdog_enabled(0, &agent->watchdog_us);
	if (r <= 0)
		agent->watchdog_us = 0;
	r = add_event_sources(agent);
	if (r < 0)
		log_err("cannot set up the event loop: %s", strerror(-r));
	return r;
}

void loop_run_first_iteration(struct agent *agent)
{
	mark_iteration_start(agent, clock_boottime());
	request_new_seals(agent); /* The previous daemon may have had other keys. */
	process_event_and_queue(agent, &tick);
	finish_iteration(agent);
	notify_service_manager(agent->notify, "READY=1");
}
