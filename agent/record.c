/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Events: into the ring at once; to the journal, to clients and to peers when the loop has done
 * what they are about. */
#include "agent/record.h"

#include "report/names.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_SIZE  512
#define NUMBER_SIZE   24
#define CLOCK_STEP_US ((int64_t)USEC_PER_SEC) /* what time synchronization does in one go is less */
/* Message ids of the journal: this with the event's id as last four digits. */
#define MESSAGE_ID_FORMAT "5c7a0c7e4f0b4c6f9a5ad1f3b0e1%04x"

void record_life(struct records *r, uint64_t incarnation)
{
	r->incarnation = incarnation;
	if (r->own_number < STORE_NUMBERS_PER_RUN * incarnation)
		r->own_number = STORE_NUMBERS_PER_RUN * incarnation;
}

/* Reports a step of the wall clock: nothing in the cluster depends on it, but logged times jump. */
static void look_at_clock(struct records *r)
{
	int64_t ahead = (int64_t)clock_wall_us() - (int64_t)clock_boot().us;
	int64_t step = ahead - r->wall_ahead_us;
	bool set = r->wall_ahead_us && llabs(step) >= CLOCK_STEP_US;

	r->wall_ahead_us = ahead;
	if (set)
		host_say(r->host, EVENT_CLOCK_SET, step < 0, (uint64_t)llabs(step), "");
}

void record_add(struct records *r, const struct event *event)
{
	uint64_t floor = replicate_own_floor(r->replicate);
	const struct event_names names = names_of(r->host->config);
	struct event_record record = {.event = *event,
				      .origin_incarnation = r->incarnation,
				      .wall_us = clock_wall_us(),
				      .here_us = (int64_t)event->at.us,
				      .here_incarnation = r->incarnation};

	look_at_clock(r);
	/* Never a number again that a peer knows already, should the event file have been lost. */
	if (r->own_number < floor)
		r->own_number = floor;
	record.origin_number = ++r->own_number;
	met_note(&r->met, event, r->own_number);
	record.here_wall_us = record.wall_us;
	names_keep(&record, &names);
	(void)store_append_event(r->store, &record);
}

/* ---- journal ---- */

static int journal_priority(enum event_severity severity)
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

static void to_journal(struct records *r, const struct event_record *record)
{
	const struct event *event = &record->event;
	const struct event_info *info = event_info(event->id);
	const struct event_names names = names_of(r->host->config);
	char message[MESSAGE_SIZE], priority[NUMBER_SIZE], id[NUMBER_SIZE], number[NUMBER_SIZE],
		epoch[NUMBER_SIZE], message_id[40];
	int level = journal_priority(event_severity(event));

	(void)event_format(event, &names, message, sizeof message);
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
		{"HOLDFAST_CLUSTER", r->host->config->cluster_name},
		{"HOLDFAST_NODE", names_node(r->host->config, event->node)},
		{"HOLDFAST_GROUP", event_name(&names, NAMED_GROUP, event->group)},
		{"HOLDFAST_RESOURCE", event_name(&names, NAMED_RESOURCE, event->resource)},
		{"HOLDFAST_MONITOR", event_name(&names, NAMED_MONITOR, event_monitor(event))},
		{"HOLDFAST_TEXT", event->text[0] ? event->text : NULL},
	};
	int k = notify_journal(r->notify, fields, sizeof fields / sizeof fields[0]);

	if (k == -ENOTCONN)
		log_at((enum log_level)level, "%s", message);
	else if (k < 0)
		r->dropped++;
}

bool record_publish(struct records *r, ha_time now,
		    void (*heard)(const struct event_record *, void *), void *userdata)
{
	const struct event_record *record;
	bool any = false, own = false;

	while ((record = store_event_after(r->store, r->published))) {
		r->published = record->number;
		any = true;
		heard(record, userdata);
		/* Other nodes' events are in their own journals. */
		if (record->event.origin != r->host->self)
			continue;
		to_journal(r, record);
		own = true;
	}
	if (own)
		replicate_appended(r->replicate, now);
	return any;
}

void record_housekeeping(struct records *r)
{
	if (r->dropped)
		log_warning("the journal was too slow and misses %llu events. "
			    "To see them: holdfast events",
			    r->dropped);
	r->dropped = 0;
	look_at_clock(r);
}

/* ---- the store as the journal of replicate.c ---- */

static uint64_t journal_newest(void *userdata, uint8_t origin)
{
	const struct records *r = userdata;

	return store_origin_newest(r->store, origin);
}

static const struct event_record *journal_next(void *userdata, uint8_t origin, uint64_t after)
{
	const struct records *r = userdata;
	const struct event_record *record = store_origin_next(r->store, origin, after);

	if (origin != r->host->self || r->host->config->n_nodes <= MET_NODES)
		return record;
	while (record && met_keeps(&r->met, record, r->incarnation))
		record = store_origin_next(r->store, origin, record->origin_number);
	return record;
}

/* A copy for a peer carries the event's age, which gives the right moment on the peer's clock. */
static void journal_leave(void *userdata, struct event_record *copy)
{
	const struct records *r = userdata;
	int64_t age = copy->here_incarnation == r->incarnation
			      ? (int64_t)clock_boot().us - copy->here_us
			      : (int64_t)clock_wall_us() - (int64_t)copy->here_wall_us;

	copy->here_us = age > 0 ? age : 0;
	copy->here_wall_us = copy->here_incarnation = 0;
}

static void journal_append(void *userdata, const struct event_record *record)
{
	struct records *r = userdata;
	struct event_record here = *record;
	int64_t age = here.here_us, wall = (int64_t)clock_wall_us() - age;

	here.here_us = (int64_t)clock_boot().us - age;
	here.here_wall_us = wall > 0 ? (uint64_t)wall : 0;
	here.here_incarnation = r->incarnation;
	(void)store_append_event(r->store, &here);
}

static void send_blob(void *userdata, uint8_t peer, const void *data, size_t n)
{
	struct records *r = userdata;

	hb_lan_send_blob(r->lan, peer, data, n, clock_boot());
}

int record_begin(struct records *r)
{
	const struct replicate_config config = {
		.self = r->host->self,
		.n_nodes = r->host->config->n_nodes,
		.blob_max = HB_BLOB_MAX,
		.journal = {.newest = journal_newest,
			    .next = journal_next,
			    .leave = journal_leave,
			    .append = journal_append},
		.send = send_blob,
		.userdata = r,
	};

	/* Peers may know records that were lost here, with a crash or with the event file: their
	 * numbers are not used again, as the store does not use its own again. */
	r->own_number = store_origin_newest(r->store, r->host->self) + STORE_NUMBER_GAP;
	r->published = store_next_number(r->store) - 1;
	return replicate_new(&config, clock_boot(), &r->replicate);
}
