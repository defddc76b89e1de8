/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Events go into the store's ring buffer immediately. The journal, clients and peers receive them
 * after the loop has executed the actions that they describe.
 */
#include "agent/daemon/event_log.h"

#include "lib/status/event_names.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/quote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_SIZE 512
#define NUMBER_SIZE  24
/* The smallest jump of the wall clock that is reported. Gradual NTP corrections stay below it. */
#define CLOCK_STEP_US ((int64_t)USEC_PER_SEC)
/* MESSAGE_ID in the journal; the last four digits are the event ID. */
#define MESSAGE_ID_FORMAT "5c7a0c7e4f0b4c6f9a5ad1f3b0e1%04x"

void event_log_set_incarnation(struct event_log *r, uint64_t incarnation)
{
	r->incarnation = incarnation;
	if (r->local_number < STORE_NUMBERS_PER_RUN * incarnation)
		r->local_number = STORE_NUMBERS_PER_RUN * incarnation;
}

/*
 * Logs an event if the wall clock has jumped. No cluster decision depends on the wall clock, but
 * the jump shows in the timestamps of events.
 */
static void detect_wall_clock_step(struct event_log *r)
{
	int64_t ahead = (int64_t)clock_wall_us() - (int64_t)clock_boottime().us;
	int64_t step = ahead - r->wall_ahead_us;
	bool set = r->wall_ahead_us && llabs(step) >= CLOCK_STEP_US;

	r->wall_ahead_us = ahead;
	if (set)
		context_log_event(r->ctx, EVENT_CLOCK_SET, step < 0, (uint64_t)llabs(step), "");
}

void event_log_append(struct event_log *r, const struct event *event)
{
	uint64_t floor = event_sync_highest_at_peers(r->sync);
	const struct event_names names = config_event_names(r->ctx->config);
	struct event_record record = {.event = *event,
				      .origin_incarnation = r->incarnation,
				      .wall_us = clock_wall_us(),
				      .local_us = (int64_t)event->at.us,
				      .local_incarnation = r->incarnation};

	detect_wall_clock_step(r);
	/* If the event file was lost, skip the event numbers that peers may already have stored. */
	if (r->local_number < floor)
		r->local_number = floor;
	record.origin_number = ++r->local_number;
	event_filter_record(&r->filter, event, r->local_number);
	record.local_wall_us = record.wall_us;
	quote_clean_text(record.event.text, sizeof record.event.text);
	event_names_store(&record, &names);
	(void)store_append_event(r->store, &record);
}

/* ---- journal ---- */

static int severity_to_log_level(enum event_severity severity)
{
	switch (severity) {
	case EVENT_ERROR:
		return LOG_LEVEL_ERR;
	case EVENT_WARNING:
		return LOG_LEVEL_WARNING;
	case EVENT_NOTICE:
		return LOG_LEVEL_NOTICE;
	case EVENT_INFO:
	case EVENT_SEVERITY_COUNT_:
	default:
		return LOG_LEVEL_INFO;
	}
}

static void write_event_to_journal(struct event_log *r, const struct event_record *record)
{
	const struct event *event = &record->event;
	const struct event_info *info = event_lookup_info(event->id);
	const struct event_names names = config_event_names(r->ctx->config);
	char message[MESSAGE_SIZE], priority[NUMBER_SIZE], id[NUMBER_SIZE], number[NUMBER_SIZE],
		epoch[NUMBER_SIZE], message_id[40];
	int level = severity_to_log_level(event_get_severity(event));

	(void)event_format_message(event, &names, message, sizeof message);
	(void)snprintf(priority, sizeof priority, "%d", level);
	(void)snprintf(id, sizeof id, "%u", event->id);
	(void)snprintf(number, sizeof number, "%" PRIu64, record->number);
	(void)snprintf(epoch, sizeof epoch, "%" PRIu64, event->epoch);
	(void)snprintf(message_id, sizeof message_id, MESSAGE_ID_FORMAT, event->id);
	const struct notify_field fields[] = {
		{"MESSAGE", message},
		{"PRIORITY", priority},
		{"SYSLOG_IDENTIFIER", "holdfastd"},
		{"MESSAGE_ID", message_id},
		{"HOLDFAST_EVENT", info ? info->name : NULL},
		{"HOLDFAST_EVENT_ID", id},
		{"HOLDFAST_NUMBER", number},
		{"HOLDFAST_EPOCH", event->epoch ? epoch : NULL},
		{"HOLDFAST_CLUSTER", r->ctx->config->cluster_name},
		{"HOLDFAST_NODE", config_node_name(r->ctx->config, event->node)},
		{"HOLDFAST_GROUP", event_resolve_object_name(&names, NAMED_GROUP, event->group)},
		{"HOLDFAST_RESOURCE",
		 event_resolve_object_name(&names, NAMED_RESOURCE, event->resource)},
		{"HOLDFAST_MONITOR",
		 event_resolve_object_name(&names, NAMED_MONITOR, event_monitor_index(event))},
		{"HOLDFAST_TEXT", event->text[0] ? event->text : NULL},
	};
	int k = notify_journal(r->notify, fields, sizeof fields / sizeof fields[0]);

	if (k == -ENOTCONN)
		log_at_level((enum log_level)level, "%s", message);
	else if (k < 0)
		r->dropped++;
}

bool event_log_publish(struct event_log *r, ha_time now,
		       void (*on_record)(const struct event_record *, void *), void *userdata)
{
	const struct event_record *record;
	bool any = false, any_local = false;

	while ((record = store_event_after(r->store, r->published))) {
		r->published = record->number;
		any = true;
		on_record(record, userdata);
		/* Other nodes' events are in their own journals. */
		if (record->event.origin != r->ctx->self)
			continue;
		write_event_to_journal(r, record);
		any_local = true;
	}
	if (any_local)
		event_sync_on_local_event(r->sync, now);
	return any;
}

void event_log_housekeeping(struct event_log *r)
{
	if (r->dropped)
		log_warning("%llu events were not written to the journal because it was too slow. "
			    "To see them: holdfast events",
			    r->dropped);
	r->dropped = 0;
	detect_wall_clock_step(r);
}

/* ---- storage callbacks for agent/daemon/peer/event_sync.c ---- */

static uint64_t get_newest_event_number(void *userdata, uint8_t origin)
{
	const struct event_log *r = userdata;

	return store_newest_from_origin(r->store, origin);
}

static const struct event_record *get_next_event_to_sync(void *userdata, uint8_t origin,
							 uint64_t after)
{
	const struct event_log *r = userdata;
	const struct event_record *record = store_next_from_origin(r->store, origin, after);

	if (origin != r->ctx->self || r->ctx->config->n_nodes <= EVENT_FILTER_NODES)
		return record;
	while (record && event_filter_is_local_only(&r->filter, record, r->incarnation))
		record = store_next_from_origin(r->store, origin, record->origin_number);
	return record;
}

/*
 * Prepares the copy of an event that is sent to a peer. The local timestamp is replaced with the
 * event's age, from which the peer computes the time on its own clock.
 */
static void prepare_event_for_peer(void *userdata, struct event_record *copy)
{
	const struct event_log *r = userdata;
	int64_t age = copy->local_incarnation == r->incarnation
			      ? (int64_t)clock_boottime().us - copy->local_us
			      : (int64_t)clock_wall_us() - (int64_t)copy->local_wall_us;

	copy->local_us = age > 0 ? age : 0;
	copy->local_wall_us = copy->local_incarnation = 0;
}

static void append_peer_event(void *userdata, const struct event_record *record)
{
	struct event_log *r = userdata;
	struct event_record here = *record;
	ha_time now = clock_boottime();
	/* The message has waited in the socket for as long as this daemon did not run. */
	int64_t age = here.local_us + (int64_t)ha_time_since(now, r->message_arrived);
	int64_t wall = (int64_t)clock_wall_us() - age;

	here.local_us = (int64_t)now.us - age;
	here.local_wall_us = wall > 0 ? (uint64_t)wall : 0;
	here.local_incarnation = r->incarnation;
	(void)store_append_event(r->store, &here);
}

int event_log_receive(struct event_log *r, const struct hb_udp_message *message, ha_time now)
{
	const struct hb_decoded *d = &message->decoded;

	r->message_arrived = message->arrived;
	return event_sync_receive(r->sync, d->from, d->event_msg.data, d->event_msg.n, now);
}

static void send_event_message(void *userdata, uint8_t peer, const void *data, size_t n)
{
	struct event_log *r = userdata;

	hb_udp_send_event_msg(r->lan, peer, data, n, clock_boottime());
}

int event_log_init(struct event_log *r)
{
	const struct event_sync_config config = {
		.self = r->ctx->self,
		.n_nodes = r->ctx->config->n_nodes,
		.message_max = HB_EVENT_MSG_MAX,
		.storage = {.newest = get_newest_event_number,
			    .next = get_next_event_to_sync,
			    .prepare_copy = prepare_event_for_peer,
			    .append = append_peer_event},
		.cipher = &r->cipher,
		.send = send_event_message,
		.userdata = r,
	};

	/*
	 * Peers may still have events that this node has lost in a crash or with its event file.
	 * Skip a range of event numbers, so that the numbers of those events are not reused. The
	 * store skips the same range in its own numbering.
	 */
	r->local_number = store_newest_from_origin(r->store, r->ctx->self) + STORE_NUMBER_GAP;
	r->published = store_next_event_number(r->store) - 1;
	return event_sync_new(&config, clock_boottime(), &r->sync);
}
