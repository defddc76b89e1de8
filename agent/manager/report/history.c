/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Follows each group through the events, and records its interruptions (docs/design/history.md). */
#include "agent/manager/report/history.h"

#include "agent/manager/report/timeline_internal.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECOND_US ((int64_t)USEC_PER_SEC)
/* If a stop takes longer, it is worth saying that the service may have answered meanwhile. */
#define SLOW_STOP_US (SECOND_US / 4)
/* The longest time from a command, or another reason for a stop, to that stop. */
#define REASON_US (600 * SECOND_US)
/* The time in which the probes after maintenance mode find a resource that is down. */
#define PROBE_US (20 * SECOND_US)
/* A package upgrade that has caused no warning within this time has ended. */
#define UPGRADE_US (5 * SECOND_US)
/* A daemon skips event numbers within this time of its start. */
#define START_US     (10 * SECOND_US)
#define DROP_ENTRIES (HISTORY_ENTRIES_MAX / 16)

struct dated_record {
	const struct event_record *record;
	int64_t at_us;
};

/* The state of one pass. `event` and the fields after it describe records[index]. */
struct pass {
	struct history *history;
	const struct history_input *input;
	struct dated_record *records;
	size_t n, index;
	const struct event *event;
	int64_t now_us, number;
	struct history_node *origin;
};

#define set_cause(entry, ...) utf8_format((entry)->cause, sizeof((entry)->cause), __VA_ARGS__)

static int64_t later_of(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

/* Returns the time that lies a duration from the current event's arguments before that event. */
static int64_t time_before_event(const struct pass *p, uint64_t duration_us)
{
	return duration_us < (uint64_t)p->now_us ? p->now_us - (int64_t)duration_us : 1;
}

/* ---- Names, and lists of names ---- */

static const char *name_of(const struct pass *p, enum event_name_kind kind, uint64_t index)
{
	return event_resolve_object_name(p->input->source->names, kind, index) ?: "";
}

static void copy_name(char to[NAME_SIZE], const char *name)
{
	(void)snprintf(to, NAME_SIZE, "%.*s", NAME_SIZE - 1, name);
}

static const char *find_in_list(const char *list, const char *name)
{
	size_t n = strlen(name);

	for (const char *at = list; *at; at += strspn(at, " ")) {
		size_t length = strcspn(at, " ");

		if (length == n && strncmp(at, name, n) == 0)
			return at;
		at += length;
	}
	return NULL;
}

bool history_list_has(const char *list, const char *name)
{
	return find_in_list(list, name);
}

/* Returns false if the name does not fit. */
static bool add_to_list(char list[HISTORY_NAMES_SIZE], const char *name)
{
	size_t n = strlen(list);

	if (find_in_list(list, name))
		return true;
	if (!*name || n + 1 + strlen(name) >= HISTORY_NAMES_SIZE)
		return false;
	(void)snprintf(list + n, HISTORY_NAMES_SIZE - n, "%s%s", n ? " " : "", name);
	return true;
}

static void remove_from_list(char list[HISTORY_NAMES_SIZE], const char *name)
{
	const char *found = find_in_list(list, name), *rest;
	size_t at;

	if (!found)
		return;
	at = (size_t)(found - list);
	rest = found + strlen(name);
	if (*rest)
		memmove(list + at, rest + 1, strlen(rest));
	else
		list[at ? at - 1 : 0] = '\0';
}

static struct history_node *find_node(struct history *h, const char *name)
{
	for (size_t i = 0; i < h->n_nodes; i++)
		if (strcmp(h->nodes[i].name, name) == 0)
			return &h->nodes[i];
	return NULL;
}

/* If the table is full, the node that has been absent longest makes room. */
static struct history_node *find_or_add_node(struct history *h, const char *name)
{
	struct history_node *node = find_node(h, name);

	if (node || !*name)
		return node;
	if (h->n_nodes < sizeof h->nodes / sizeof *h->nodes) {
		node = &h->nodes[h->n_nodes++];
	} else {
		node = h->nodes;
		for (size_t i = 1; i < h->n_nodes; i++)
			if (h->nodes[i].heard_us < node->heard_us)
				node = &h->nodes[i];
	}
	*node = (struct history_node){0};
	copy_name(node->name, name);
	return node;
}

/* Returns NULL if the table is full. A removed group has left its place empty. */
static struct history_group *find_or_add_group(struct history *h, const char *name)
{
	struct history_group *unused = NULL;

	if (!*name)
		return NULL;
	for (size_t i = 0; i < h->n_groups; i++) {
		if (strcmp(h->groups[i].name, name) == 0)
			return &h->groups[i];
		if (!h->groups[i].name[0])
			unused = &h->groups[i];
	}
	if (!unused && h->n_groups < sizeof h->groups / sizeof *h->groups)
		unused = &h->groups[h->n_groups++];
	if (unused)
		copy_name(unused->name, name);
	return unused;
}

static bool is_owner(const struct history_group *g, const struct history_node *node)
{
	return node && strcmp(g->owner, node->name) == 0;
}

#define for_each_group(g, h) \
	for (struct history_group *g = (h)->groups; g < (h)->groups + (h)->n_groups; g++)

/* ---- Searching the events around the current one ---- */

typedef bool match_fn(const struct pass *p, const struct event *candidate);

static const struct dated_record *find_later(const struct pass *p, int64_t us, match_fn *match)
{
	for (size_t i = p->index; i < p->n && p->records[i].at_us <= p->now_us + us; i++)
		if (match(p, &p->records[i].record->event))
			return &p->records[i];
	return NULL;
}

/* Returns the latest matching event since `from_us`, or else one that was ordered too late. */
static const struct dated_record *find_earlier(const struct pass *p, int64_t from_us,
					       match_fn *match)
{
	from_us = later_of(from_us, p->now_us - REASON_US);
	for (size_t i = p->index; i-- > 0 && p->records[i].at_us >= from_us;)
		if (match(p, &p->records[i].record->event))
			return &p->records[i];
	return find_later(p, SLACK_US, match);
}

static bool is_group_command(const struct pass *p, const struct event *e)
{
	if (e->id != EVENT_REQUEST_RECEIVED)
		return false;
	if (e->arg[0] == REQUEST_NODE_STANDBY)
		return e->node == p->event->origin;
	return e->group == p->event->group &&
	       (e->arg[0] == REQUEST_GROUP_STOP || e->arg[0] == REQUEST_GROUP_MOVE ||
		e->arg[0] == REQUEST_GROUP_PAUSE);
}

static bool is_resource_stop_command(const struct pass *p, const struct event *e)
{
	return e->id == EVENT_REQUEST_RECEIVED && e->group == p->event->group &&
	       e->arg[0] == REQUEST_RESOURCE_STOP;
}

static bool is_monitor_recovery(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_MONITOR_RESTART || e->id == EVENT_MONITOR_FAILOVER) &&
	       e->origin == p->event->origin &&
	       (e->group == p->event->group || e->group == UINT16_MAX);
}

static bool is_injection(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_MONITOR_FAILING || e->id == EVENT_MONITOR_FAILING_ENDED) &&
	       e->origin == p->event->origin && e->arg[0] == p->event->arg[0];
}

static bool is_final_action(const struct pass *p, const struct event *e)
{
	return e->id == EVENT_FINAL_ACTION && e->origin == p->event->origin;
}

static bool is_upgrade_wait(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_UPGRADE_WAIT || e->id == EVENT_UNIT_STOP_REQUESTED) &&
	       e->origin == p->event->origin && e->group == p->event->group;
}

static bool is_leave_or_return(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_NODE_LEAVING || e->id == EVENT_NODE_STOP_CANCELLED) &&
	       e->node == p->event->origin;
}

static bool is_lease_end(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_LEASE_EXPIRED || e->id == EVENT_LEASE_REFUSED ||
		e->id == EVENT_DISK_LOCK_LOST || e->id == EVENT_VIEW_LOST) &&
	       e->origin == p->event->origin;
}

static bool is_site_failure(const struct pass *p, const struct event *e)
{
	return e->id == EVENT_SITE_LEASE_LOST && e->origin == p->event->origin;
}

static bool is_stall(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_NODE_STALLED || e->id == EVENT_NODE_STALL_EXPIRED) &&
	       e->node == p->event->node;
}

static bool is_daemon_start(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_AGENT_STARTED || e->id == EVENT_AGENT_RESUMED) &&
	       e->origin == p->event->origin;
}

/* Returns false if the node's next event is from another run of its daemon. */
static bool survives_current_event(const struct pass *p, const struct history_node *node)
{
	for (size_t i = p->index; i < p->n; i++) {
		const struct event_record *r = p->records[i].record;

		if (strcmp(name_of(p, NAMED_NODE, r->event.origin), node->name) == 0)
			return (int64_t)r->origin_incarnation == node->incarnation &&
			       r->event.id != EVENT_AGENT_STARTED;
	}
	return false;
}

/* Returns whether another daemon has run without a break since the node's latest event. */
static bool was_watched(const struct pass *p, const struct history_node *node)
{
	const struct history *h = p->history;

	for (const struct history_node *peer = h->nodes; peer < h->nodes + h->n_nodes; peer++)
		if (peer != node && !peer->stopped && peer->started_us <= node->heard_us &&
		    survives_current_event(p, peer))
			return true;
	return false;
}

/*
 * Returns when the node's daemon was last known to run, or 0. The node reports that when it
 * returns, so that the history of a node that failed earlier has it too.
 */
static int64_t find_last_sign_of_life(const struct pass *p, const struct history_node *node)
{
	for (size_t i = p->index; i < p->n; i++) {
		const struct event *e = &p->records[i].record->event;

		if (e->id == EVENT_AGENT_STARTED &&
		    strcmp(name_of(p, NAMED_NODE, e->origin), node->name) == 0)
			return e->arg[2] && e->arg[2] < (uint64_t)p->records[i].at_us
				       ? later_of(p->records[i].at_us - (int64_t)e->arg[2],
						  node->watched_us)
				       : node->watched_us;
	}
	return node->watched_us;
}

/* ---- Entries ---- */

static void append_entry(struct history *h, const struct history_entry *entry)
{
	if (h->n_entries == HISTORY_ENTRIES_MAX) {
		h->since_us = later_of(h->since_us, h->entries[DROP_ENTRIES - 1].end_us);
		h->n_entries -= DROP_ENTRIES;
		memmove(h->entries, h->entries + DROP_ENTRIES, h->n_entries * sizeof *h->entries);
	}
	h->entries[h->n_entries++] = *entry;
}

/* `group` is "" for all groups, and `end_us` is 0 if the blind spot lasts. */
static void add_blind_spot(struct history *h, enum history_kind kind, const char *group,
			   int64_t start_us, int64_t end_us)
{
	struct history_entry entry = {
		.kind = (uint8_t)kind, .start_us = start_us, .end_us = end_us};

	if (!start_us || (end_us && end_us <= start_us))
		return;
	copy_name(entry.group, group);
	append_entry(h, &entry);
}

static void close_interruption(struct pass *p, struct history_group *g, int64_t end_us)
{
	g->open.end_us = g->served_us = later_of(end_us, g->open.start_us);
	g->open.last_number = p->number;
	append_entry(p->history, &g->open);
	g->open = (struct history_entry){0};
}

/*
 * Begins an interruption of `resource`, or of the whole group if that is NULL, and returns it for
 * the caller to set its cause. If one is under way, it is widened, and NULL is returned. A resource
 * that stays stopped for days must not hide other interruptions, so its entry is ended instead.
 */
static struct history_entry *begin_interruption(struct pass *p, struct history_group *g,
						enum history_kind kind, const char *resource,
						int64_t start_us)
{
	struct history_entry *open = &g->open;

	if (open->start_us && open->kind == HISTORY_STOP && open->resources[0] &&
	    !(kind == HISTORY_STOP && resource))
		close_interruption(p, g, start_us);
	if (open->start_us) {
		if (!resource || (open->resources[0] && !add_to_list(open->resources, resource)))
			open->resources[0] = '\0';
		return NULL;
	}
	*open = (struct history_entry){.kind = (uint8_t)kind,
				       .planned = kind == HISTORY_RESTART || kind == HISTORY_STOP ||
						  kind == HISTORY_MOVE,
				       .start_us = later_of(start_us, g->served_us),
				       .first_number = p->number,
				       .number = p->number};
	copy_name(open->group, g->name);
	copy_name(open->from, g->owner);
	if (resource)
		(void)snprintf(open->resources, sizeof open->resources, "%s", g->stopped);
	if (resource && !add_to_list(open->resources, resource))
		open->resources[0] = '\0';
	return open;
}

/* The start cannot lie before the time at which the group was last served. */
static void set_unnoticed(const struct history_group *g, struct history_entry *entry, int64_t us)
{
	int64_t served_for_us = entry->start_us - g->served_us;

	entry->unnoticed_us = us < served_for_us ? us : served_for_us;
}

/* The kind is provisional until it is known where the group is served again. */
static void settle_kind(struct history_entry *entry)
{
	bool moved = strcmp(entry->from, entry->to) != 0;

	if (entry->kind == HISTORY_STOP || entry->kind == HISTORY_BLACKOUT)
		return;
	if (moved)
		entry->kind = entry->planned ? HISTORY_MOVE : HISTORY_FAILOVER;
	else if (entry->kind == HISTORY_MOVE || entry->kind == HISTORY_FAILOVER)
		entry->kind = HISTORY_RESTART;
}

static void end_interruption_if_served(struct pass *p, struct history_group *g)
{
	struct history_entry *entry = &g->open;

	if (!g->online || g->blocked || g->recovering[0] || g->failing[0] ||
	    find_in_list(g->cut_off, g->owner) || g->link_unknown_us)
		return;
	if (entry->start_us && entry->kind == HISTORY_STOP && entry->resources[0] && g->stopped[0])
		return;
	if (entry->start_us) {
		copy_name(entry->to, g->owner);
		settle_kind(entry);
		close_interruption(p, g, p->now_us);
	}
	if (g->stopped[0]) {
		entry = begin_interruption(p, g, HISTORY_STOP, NULL, p->now_us);
		(void)snprintf(entry->resources, sizeof entry->resources, "%s", g->stopped);
		set_cause(entry, "by an earlier command");
	}
}

/* Clients may have been served while the state of the owner's link was unknown. */
static void end_unknown_link(const struct pass *p, struct history_group *g)
{
	if (g->link_unknown_us && g->open.start_us)
		g->open.unconfirmed_us += p->now_us - g->link_unknown_us;
	g->link_unknown_us = 0;
}

/* Forgets the group's state. An interruption is known to have lasted until `end_us`. */
static void forget_group(struct pass *p, struct history_group *g, int64_t end_us)
{
	if (g->open.start_us)
		close_interruption(p, g, end_us);
	add_blind_spot(p->history, HISTORY_MAINTENANCE, g->name, g->maintenance_us, end_us);
	*g = (struct history_group){0};
}

/* ---- The owner stops the group ---- */

static void begin_stop_for_cause(struct pass *p, struct history_group *g, uint64_t cause)
{
	static const struct {
		uint8_t kind;
		const char *text;
	} causes[CAUSE_COUNT_] = {
		[CAUSE_FAILOVER] = {HISTORY_QUORUM_LOSS, "its node was considered failed"},
		[CAUSE_FAILURE] = {HISTORY_CRASH, "it failed on its node"},
		[CAUSE_CONFLICT] = {HISTORY_FAILOVER, "it ran on more than one node"},
		[CAUSE_FAILBACK] = {HISTORY_MOVE, "it failed back to a preferred node"},
		[CAUSE_GATE] = {HISTORY_FAILOVER,
				"a placement monitor or the hardware reported an error"},
		[CAUSE_COLOCATION] = {HISTORY_MOVE, "it is colocated with another group"},
		[CAUSE_LINK] = {HISTORY_NETWORK, "its node lost the client link or the disk"},
		[CAUSE_SITE] = {HISTORY_STOP, "this site is no longer the active one"},
		[CAUSE_CONFIG_CHANGE] = {HISTORY_RESTART, "its configuration was changed"},
		[CAUSE_FOLLOW_STANDBY] = {HISTORY_FAILOVER,
					  "it must run on a usable database standby"},
	};
	struct history_entry *entry;

	if (cause >= CAUSE_COUNT_ || !causes[cause].text) {
		entry = begin_interruption(p, g, HISTORY_STOP, NULL, p->now_us);
		if (entry) {
			entry->planned = false;
			set_cause(entry, "no event gives the reason");
		}
		return;
	}
	entry = begin_interruption(p, g, causes[cause].kind, NULL, p->now_us);
	if (entry)
		set_cause(entry, "%s", causes[cause].text);
	if (entry && find_earlier(p, g->served_us, is_site_failure))
		entry->planned = false;
}

static void set_command_cause(struct history_entry *entry, const char *command,
			      const struct dated_record *received)
{
	const char *requester = received->record->event.text;

	/* The requester may end with the command as it was typed. */
	if (strstr(requester, command))
		set_cause(entry, "by a command from %s", requester);
	else
		set_cause(entry, "by the command '%s'%s%s", command, *requester ? " from " : "",
			  requester);
}

static void begin_stop_by_command(struct pass *p, struct history_group *g)
{
	const struct dated_record *received = find_earlier(p, g->served_us, is_group_command);
	enum history_kind kind = HISTORY_STOP;
	const char *name = "group stop";
	struct history_entry *entry;

	/* A paused group keeps the cause of a command that has chosen its node (C7). */
	if (received && received->record->event.arg[0] == REQUEST_GROUP_PAUSE) {
		begin_stop_for_cause(p, g, CAUSE_CONFIG_CHANGE);
		return;
	}
	if (received && received->record->event.arg[0] != REQUEST_GROUP_STOP) {
		kind = HISTORY_MOVE;
		name = received->record->event.arg[0] == REQUEST_GROUP_MOVE ? "group move"
									    : "node standby";
	} else if (received && received->record->event.arg[3]) {
		kind = HISTORY_RESTART;
		name = "group restart";
	}
	entry = begin_interruption(p, g, kind, NULL, p->now_us);
	if (entry && received)
		set_command_cause(entry, name, received);
	else if (entry)
		set_cause(entry, "by a command");
}

static void begin_lease_loss(struct pass *p, struct history_group *g, enum history_kind kind)
{
	int64_t start_us = p->origin->lease_lost_us ?: p->now_us, silent_us = p->origin->silent_us;
	bool was_silent = silent_us && silent_us < start_us;
	struct history_entry *entry =
		begin_interruption(p, g, kind, NULL, was_silent ? silent_us : start_us);

	if (entry) {
		entry->unconfirmed_us = later_of(start_us - entry->start_us, 0);
		set_cause(entry, "%s lost quorum", g->owner);
	} else if (g->open.kind == HISTORY_PARKING || g->open.kind == HISTORY_NODE_LOSS) {
		g->open.kind = (uint8_t)kind;
	}
}

static void begin_monitor_recovery(struct pass *p, struct history_group *g, const char *resource)
{
	const struct dated_record *recovery = find_earlier(p, g->served_us, is_monitor_recovery);
	struct history_entry *entry = begin_interruption(p, g, HISTORY_CHECK, resource, p->now_us);

	if (entry && recovery)
		set_cause(entry, "monitor %s reported an error on %s",
			  name_of(p, NAMED_MONITOR, recovery->record->event.arg[0]), g->owner);
	else if (entry)
		set_cause(entry, "a monitor reported an error on %s", g->owner);
}

static void begin_node_stop(struct pass *p, struct history_group *g, bool is_recovery)
{
	struct history_entry *entry = begin_interruption(p, g, HISTORY_NODE_STOP, NULL, p->now_us);

	if (!entry)
		return;
	entry->planned = !is_recovery;
	if (is_recovery)
		set_cause(entry, "%s took a final action after a failed recovery", g->owner);
	else
		set_cause(entry, "the cluster service on %s was stopped", g->owner);
}

/*
 * A node that loses its lease or leaves does not wait for the coordinator. The event then carries
 * the cause of the group's last placement, so the node's own reasons are tried first.
 */
static void on_group_stopping(struct pass *p, struct history_group *g)
{
	const struct dated_record *leave = find_earlier(p, g->served_us, is_leave_or_return);
	bool is_recovery = find_earlier(p, g->served_us, is_final_action);
	bool has_no_lease = p->origin->lease_lost_us &&
			    (g->open.start_us || find_earlier(p, g->served_us, is_lease_end));
	uint64_t cause = p->event->arg[0];

	g->online = false;
	g->is_stopping = !g->open.start_us && !has_no_lease;
	if (has_no_lease)
		begin_lease_loss(p, g, HISTORY_QUORUM_LOSS);
	else if (cause == CAUSE_LEAVE || (leave && leave->record->event.id == EVENT_NODE_LEAVING))
		begin_node_stop(p, g, is_recovery);
	else if (cause == CAUSE_ADMIN)
		begin_stop_by_command(p, g);
	else if (cause == CAUSE_MONITOR || cause == CAUSE_RESTART)
		begin_monitor_recovery(p, g, NULL);
	else
		begin_stop_for_cause(p, g, cause);
}

/* ---- Resources and checks on the owner ---- */

/* If the list is full, the next start of the whole group ends the interruption. */
static void mark_recovering(struct history_group *g, const char *resource)
{
	if (!add_to_list(g->recovering, resource))
		g->online = false;
}

static bool is_in_maintenance(const struct pass *p, const struct history_group *g)
{
	return g->maintenance_us || p->history->maintenance_us;
}

static void on_resource_lost(struct pass *p, struct history_group *g, const char *resource)
{
	/* A crash that systemd has repaired is logged at its end, with its length. */
	uint64_t repaired_after_us = p->event->arg[2];
	struct history_entry *entry = begin_interruption(p, g, HISTORY_CRASH, resource,
							 time_before_event(p, repaired_after_us));
	const char *text = p->event->text;

	if (!repaired_after_us)
		mark_recovering(g, resource);
	/* A check may notice the crash first. */
	if (!entry && g->open.kind == HISTORY_CHECK && g->open.start_us > p->now_us - SECOND_US) {
		entry = &g->open;
		entry->kind = HISTORY_CRASH;
	}
	if (entry) {
		entry->planned = is_in_maintenance(p, g);
		set_cause(entry, "resource %s stopped unexpectedly on %s%s%s", resource, g->owner,
			  *text ? ": " : "", text);
	}
	if (repaired_after_us)
		end_interruption_if_served(p, g);
}

/*
 * Begins an interruption if a package upgrade has stopped a resource of the group, and returns that
 * resource or NULL. The upgrade's own event cannot do that, because none marks the end of a short
 * upgrade.
 */
static const char *begin_package_upgrade(struct pass *p, struct history_group *g)
{
	int64_t from_us = g->open.start_us ? 0 : p->now_us - UPGRADE_US;
	const struct dated_record *wait =
		find_earlier(p, later_of(from_us, g->served_us), is_upgrade_wait);
	struct history_entry *entry;
	const char *resource;

	if (!wait)
		return NULL;
	resource = name_of(p, NAMED_RESOURCE, wait->record->event.resource);
	entry = begin_interruption(p, g, HISTORY_RESTART, resource, wait->at_us);
	if (entry && wait->record->event.id == EVENT_UNIT_STOP_REQUESTED)
		set_cause(entry, "resource %s was stopped with systemctl", resource);
	else if (entry)
		set_cause(entry, "a package upgrade stopped resource %s", resource);
	return resource;
}

/* The owner has a warning for as long as a package upgrade keeps the resource stopped. */
static void follow_package_upgrade(struct pass *p, struct history_group *g)
{
	const char *resource = begin_package_upgrade(p, g);

	if (!resource)
		return;
	if (p->event->id == EVENT_PREREQUISITE_UNMET && !find_in_list(g->failing, resource))
		(void)add_to_list(g->failing, resource);
	else
		remove_from_list(g->failing, resource);
}

static void on_resource_stopping(struct pass *p, struct history_group *g, const char *resource)
{
	const struct dated_record *received;
	struct history_entry *entry;
	bool restarts;

	if (g->recovering[0] || g->blocked || begin_package_upgrade(p, g)) {
		(void)begin_interruption(p, g, HISTORY_CRASH, resource, p->now_us);
		mark_recovering(g, resource);
		return;
	}
	received = find_earlier(p, g->served_us, is_resource_stop_command);
	restarts = received && received->record->event.arg[3];
	entry = begin_interruption(p, g, restarts ? HISTORY_RESTART : HISTORY_STOP, resource,
				   p->now_us);
	if (restarts)
		mark_recovering(g, resource);
	else
		(void)add_to_list(g->stopped, resource);
	if (entry && received)
		set_command_cause(entry, restarts ? "resource restart" : "resource stop", received);
	else if (entry)
		set_cause(entry, "by a command or a change of the configuration");
}

static void on_monitor_event(struct pass *p, bool fails)
{
	const char *monitor = name_of(p, NAMED_MONITOR, p->event->arg[0]), *text = p->event->text;
	const struct dated_record *injection;
	struct history_entry *entry;
	struct history_check check;
	struct history_group *g;

	for_each_group(other, p->history) if (!fails && is_owner(other, p->origin) &&
					      find_in_list(other->failing, monitor))
	{
		remove_from_list(other->failing, monitor);
		end_interruption_if_served(p, other);
	}
	if (!fails || !p->input->find_check(p->input->userdata, monitor, &check))
		return;
	g = find_or_add_group(p->history, check.group);
	if (!g || !g->online || !is_owner(g, p->origin))
		return;
	/* An injected failure does not affect the service until the recovery begins. */
	injection = find_earlier(p, 0, is_injection);
	if (injection && injection->record->event.id == EVENT_MONITOR_FAILING)
		return;
	(void)add_to_list(g->failing, monitor);
	entry = begin_interruption(p, g, HISTORY_CHECK, check.resource, p->now_us);
	if (!entry)
		return;
	entry->planned = is_in_maintenance(p, g);
	set_unnoticed(g, entry, check.delay_us);
	set_cause(entry, "check %s failed on %s%s%s", monitor, g->owner, *text ? ": " : "", text);
}

static bool is_fault_of_origin(const struct pass *p, const struct event *e)
{
	return (e->id == EVENT_RESOURCE_LOST || e->id == EVENT_GROUP_FAILED) &&
	       e->origin == p->event->origin;
}

/* No event records that an administrator has started a resource by hand during maintenance. */
static void on_maintenance_end(struct pass *p, struct history_group *g)
{
	if (!is_owner(g, p->origin) || !g->recovering[0] || !g->open.planned ||
	    g->open.kind != HISTORY_CRASH || find_later(p, PROBE_US, is_fault_of_origin))
		return;
	g->recovering[0] = '\0';
	g->open.unconfirmed_us = p->now_us - g->open.start_us;
	end_interruption_if_served(p, g);
}

/* ---- Failures of the owner ---- */

static void on_node_unreachable(struct pass *p, struct history_node *node)
{
	const struct event *e = p->event;
	int64_t heartbeat_us = time_before_event(p, e->arg[0]);
	int64_t silent_us = time_before_event(p, e->arg[0] - timeline_failure_offset_us(e));
	const struct dated_record *stall = find_earlier(p, heartbeat_us, is_stall);

	/*
	 * The kernel serves the clients of a hung daemon until the lease ends (Q6), or until it
	 * stops answering too, which was one timeout ago.
	 */
	if (stall && stall->record->event.id == EVENT_NODE_STALLED)
		silent_us = later_of(time_before_event(p, e->arg[1]), heartbeat_us);
	else if (stall || e->arg[0] < timeline_failure_offset_us(e))
		silent_us = p->now_us;
	if (silent_us < node->silent_us)
		return;
	node->silent_us = silent_us;
	node->unnoticed_us = stall ? silent_us - heartbeat_us : 0;
}

static void end_silence(struct pass *p, struct history_node *node, bool was_blind)
{
	for_each_group(g, p->history) if (was_blind && is_owner(g, node) && !g->open.start_us &&
					  node->silent_us > g->served_us)
		add_blind_spot(p->history, HISTORY_UNREACHABLE, g->name, node->silent_us,
			       p->now_us);
	node->silent_us = node->unnoticed_us = 0;
}

/* Called when an event proves that the owner no longer serves the group. */
static void begin_node_loss(struct pass *p, struct history_group *g,
			    const struct history_node *node)
{
	int64_t start_us = node->silent_us ?: p->now_us;
	bool is_blackout = !node->silent_us && !was_watched(p, node);
	int64_t alive_us = find_last_sign_of_life(p, node);
	bool is_dated = alive_us > node->heard_us - HISTORY_ALIVE_US && alive_us <= p->now_us;
	struct history_entry *entry;

	if (is_blackout && is_dated)
		start_us = later_of(alive_us, node->heard_us);
	entry = begin_interruption(p, g, is_blackout ? HISTORY_BLACKOUT : HISTORY_NODE_LOSS, NULL,
				   start_us);
	g->blocked = true;
	if (!entry)
		return;
	entry->unconfirmed_us = p->now_us - entry->start_us;
	set_unnoticed(g, entry, node->unnoticed_us);
	if (is_blackout && !is_dated)
		set_unnoticed(g, entry, p->now_us - node->heard_us);
	if (is_blackout)
		set_cause(entry, "%s failed while no other node was running, as in a power cut",
			  node->name);
	else if (node->unnoticed_us)
		set_cause(entry, "holdfastd on %s did not respond", node->name);
	else if (node->silent_us)
		set_cause(entry, "%s was unreachable", node->name);
	else
		set_cause(entry, "%s or its daemon was restarted", node->name);
}

static void on_node_confirmed_down(struct pass *p, const struct history_node *node)
{
	for_each_group(g, p->history) if (node->silent_us && is_owner(g, node) && g->online &&
					  !g->blocked) begin_node_loss(p, g, node);
}

static void on_cluster_service_started(struct pass *p)
{
	for_each_group(g, p->history)
	{
		remove_from_list(g->cut_off, p->origin->name);
		if (!is_owner(g, p->origin))
			continue;
		if (g->online && !g->blocked)
			begin_node_loss(p, g, p->origin);
		g->online = false;
	}
	end_silence(p, p->origin, false);
	p->origin->lease_lost_us = p->origin->watched_us = 0;
	p->origin->started_us = p->now_us;
}

/* In maintenance mode, a node stops without stopping its groups. */
static void on_cluster_service_stopped(struct pass *p)
{
	p->origin->stopped = true;
	for_each_group(g, p->history) if (is_owner(g, p->origin) && g->online)
	{
		begin_node_stop(p, g, false);
		g->online = false;
	}
}

/* ---- Events of a group ---- */

/* For a group whose start is older than the records. */
static void assume_running(const struct history *h, struct history_group *g, const char *owner)
{
	copy_name(g->owner, owner);
	g->online = *owner;
	g->first_us = g->first_us ?: h->since_us;
	g->served_us = g->served_us ?: h->since_us;
}

static void on_group_online(struct pass *p, struct history_group *g)
{
	const struct history_node *previous = find_node(p->history, g->owner);

	/* The event that ended the service on the previous owner is lost, or ordered too late. */
	if (previous && previous != p->origin && g->online && !g->blocked) {
		if (p->event->arg[0] == CAUSE_FAILOVER || p->event->arg[0] == CAUSE_START)
			begin_node_loss(p, g, previous);
		else if (p->event->arg[0] == CAUSE_ADMIN)
			begin_stop_by_command(p, g);
		else
			begin_stop_for_cause(p, g, p->event->arg[0]);
	}
	if (!is_owner(g, p->origin))
		end_unknown_link(p, g);
	copy_name(g->owner, p->origin->name);
	g->first_us = g->first_us ?: p->now_us;
	g->online = true;
	g->blocked = g->is_new = g->is_stopping = false;
	g->recovering[0] = g->failing[0] = '\0';
	if (!g->open.start_us)
		g->served_us = p->now_us;
	end_interruption_if_served(p, g);
}

static void on_group_placed(struct pass *p, struct history_group *g)
{
	const struct event *e = p->event;
	const struct history_node *owner;

	if (!g->owner[0] && !g->is_new && e->arg[0] == CAUSE_FAILOVER && e->arg[1] < NODES_MAX)
		assume_running(p->history, g, name_of(p, NAMED_NODE, e->arg[1]));
	owner = find_node(p->history, g->owner);
	if (owner && g->online && !g->blocked &&
	    strcmp(g->owner, name_of(p, NAMED_NODE, e->node)) != 0 &&
	    (e->arg[0] == CAUSE_FAILOVER || e->arg[0] == CAUSE_START))
		begin_node_loss(p, g, owner);
	if (g->open.start_us && !g->open.resources[0] && e->node != NODE_NONE)
		g->open.number = p->number;
}

/* A planned interruption that a failure prolongs is no longer planned. */
static void on_group_failed(struct pass *p, struct history_group *g)
{
	const char *resource = name_of(p, NAMED_RESOURCE, p->event->resource);
	struct history_entry *entry = &g->open;
	char reason[HISTORY_CAUSE_SIZE];

	if (!entry->start_us || !entry->planned || g->online)
		return;
	if (entry->kind == HISTORY_STOP) {
		close_interruption(p, g, p->now_us);
		entry = begin_interruption(p, g, HISTORY_CRASH, NULL, p->now_us);
		set_cause(entry, "resource %s failed on %s", resource, p->origin->name);
		return;
	}
	entry->planned = false;
	memcpy(reason, entry->cause, sizeof reason);
	set_cause(entry, "%s; then resource %s failed on %s", reason, resource, p->origin->name);
}

static void on_prerequisite_changed(struct pass *p, struct history_group *g)
{
	const struct event *e = p->event;
	bool is_lost = e->id == EVENT_PREREQUISITE_UNMET && e->arg[0] == PREREQ_NO_LINK;
	struct history_entry *entry = NULL;
	bool serves;

	if (is_lost)
		(void)add_to_list(g->cut_off, p->origin->name);
	else
		remove_from_list(g->cut_off, p->origin->name);
	serves = is_owner(g, p->origin) && g->online;
	if (serves)
		follow_package_upgrade(p, g);
	if (serves && is_lost)
		end_unknown_link(p, g);
	else if (serves && e->arg[0] == PREREQ_NO_LINK && e->arg[2] && g->open.start_us)
		g->link_unknown_us = p->now_us;
	/* The owner reports a short loss of the link only when it has ended. */
	if (serves && e->arg[0] == PREREQ_NO_LINK &&
	    (is_lost || (e->arg[1] && time_before_event(p, e->arg[1]) > g->served_us)))
		entry = begin_interruption(p, g, HISTORY_NETWORK, NULL,
					   time_before_event(p, e->arg[1]));
	if (entry)
		set_cause(entry, "clients could not reach %s%s%s", g->owner, *e->text ? ": " : "",
			  e->text);
	if (serves && !is_lost && g->open.kind == HISTORY_NETWORK)
		g->open.number = p->number;
	if (serves)
		end_interruption_if_served(p, g);
}

/* The arbiter has answered the node, or may have been replaced, or the node has restarted. */
static void on_link_evidence(struct pass *p)
{
	for_each_group(g, p->history) if (g->link_unknown_us && is_owner(g, p->origin))
	{
		end_unknown_link(p, g);
		end_interruption_if_served(p, g);
	}
}

/* A switch may forward packets long after the owner has announced its floating IPs. */
static void on_gateway_recovered(struct pass *p)
{
	struct history *h = p->history;
	int64_t silent_us = time_before_event(p, p->event->arg[0]);

	for (size_t i = h->n_entries; i-- > 0 && h->entries[i].end_us >= silent_us - ANNOUNCE_US;) {
		struct history_entry *entry = &h->entries[i];
		struct history_group *g = find_or_add_group(h, entry->group);

		if (g && !history_is_blind_spot(entry) && is_owner(g, p->origin) &&
		    !g->open.start_us && g->served_us == entry->end_us) {
			entry->unconfirmed_us += p->now_us - entry->end_us;
			entry->end_us = g->served_us = p->now_us;
		}
	}
}

static void on_event_of_owner(struct pass *p, struct history_group *g)
{
	const char *resource = name_of(p, NAMED_RESOURCE, p->event->resource);

	switch (p->event->id) {
	case EVENT_GROUP_STOPPING:
		on_group_stopping(p, g);
		break;
	case EVENT_GROUP_PARKED:
		begin_lease_loss(p, g, HISTORY_PARKING);
		g->blocked = true;
		break;
	case EVENT_GROUP_UNPARKED:
		g->blocked = false;
		g->open.number = p->number;
		end_interruption_if_served(p, g);
		break;
	case EVENT_MONITOR_RESTART:
		begin_monitor_recovery(p, g, *resource ? resource : NULL);
		g->open.number = p->number;
		break;
	case EVENT_GROUP_RESTARTING:
		begin_monitor_recovery(p, g, NULL);
		g->online = false;
		break;
	case EVENT_RESOURCE_RESTARTING:
		begin_monitor_recovery(p, g, resource);
		mark_recovering(g, resource);
		break;
	case EVENT_RESOURCE_LOST:
		on_resource_lost(p, g, resource);
		break;
	case EVENT_RESOURCE_STOPPING:
		on_resource_stopping(p, g, resource);
		break;
	case EVENT_RESOURCE_STARTING:
		if (!g->open.start_us && begin_package_upgrade(p, g))
			mark_recovering(g, resource);
		break;
	default:
		break;
	}
}

/* These events show that a group was running, even if its start is older than the records. */
static bool implies_running_group(const struct event *e)
{
	return e->id == EVENT_GROUP_STOPPING || e->id == EVENT_GROUP_PARKED ||
	       e->id == EVENT_RESOURCE_LOST || e->id == EVENT_MONITOR_RESTART ||
	       e->id == EVENT_MONITOR_FAILOVER;
}

static void on_group_event(struct pass *p, struct history_group *g)
{
	const struct event *e = p->event;
	const char *resource = name_of(p, NAMED_RESOURCE, e->resource);

	if (!g->owner[0] && !g->is_new && implies_running_group(e))
		assume_running(p->history, g, p->origin->name);
	switch (e->id) {
	case EVENT_GROUP_STARTING:
		g->is_new = !g->owner[0];
		break;
	case EVENT_GROUP_ONLINE:
		on_group_online(p, g);
		break;
	case EVENT_GROUP_PLACED:
		on_group_placed(p, g);
		break;
	case EVENT_GROUP_FAILED:
		on_group_failed(p, g);
		break;
	case EVENT_GROUP_BLOCKED:
		if (!g->open.planned)
			g->open.number = p->number;
		break;
	case EVENT_PREREQUISITE_UNMET:
	case EVENT_PREREQUISITE_MET:
		on_prerequisite_changed(p, g);
		break;
	case EVENT_GROUP_MAINTENANCE:
		add_blind_spot(p->history, HISTORY_MAINTENANCE, g->name, g->maintenance_us,
			       p->now_us);
		g->maintenance_us = e->arg[0] ? p->now_us : 0;
		if (!e->arg[0])
			on_maintenance_end(p, g);
		break;
	case EVENT_RESOURCE_OFFLINE: /* A service that is slow to stop may answer until the end. */
		if (g->is_stopping && g->open.start_us &&
		    p->now_us > g->open.start_us + SLOW_STOP_US)
			g->open.unconfirmed_us = p->now_us - g->open.start_us;
		g->is_stopping = false;
		break;
	case EVENT_RESOURCE_ONLINE:
		remove_from_list(g->stopped, resource);
		if (is_owner(g, p->origin)) {
			remove_from_list(g->recovering, resource);
			end_interruption_if_served(p, g);
		}
		break;
	default:
		if (is_owner(g, p->origin) && g->online)
			on_event_of_owner(p, g);
	}
}

/* The owner logs no end of a group's maintenance mode if the group has stopped meanwhile. */
static void end_maintenance_of_stopped_group(struct pass *p, struct history_group *g)
{
	if (g->online)
		return;
	add_blind_spot(p->history, HISTORY_MAINTENANCE, g->name, g->maintenance_us, p->now_us);
	g->maintenance_us = 0;
}

/* ---- Events of a node or of the cluster ---- */

static void drop_removed_resources(const struct pass *p, char list[HISTORY_NAMES_SIZE])
{
	char names[HISTORY_NAMES_SIZE], *rest = names, *name;

	memcpy(names, list, sizeof names);
	while ((name = strsep(&rest, " ")))
		if (!p->input->exists(p->input->userdata, NAMED_RESOURCE, name))
			remove_from_list(list, name);
}

/* Whether the interruption is only the stop of floating IPs that a change has then removed. */
static bool is_removal(const struct pass *p, const struct history_entry *entry)
{
	char remaining[HISTORY_NAMES_SIZE];

	memcpy(remaining, entry->resources, sizeof remaining);
	drop_removed_resources(p, remaining);
	return entry->kind == HISTORY_RESTART && entry->resources[0] && !remaining[0];
}

/* A group or resource that was stopped in order to remove it is not down. */
static void on_config_applied(struct pass *p)
{
	for_each_group(g, p->history)
	{
		if (!g->online && !p->input->exists(p->input->userdata, NAMED_GROUP, g->name)) {
			forget_group(p, g, p->now_us);
			continue;
		}
		drop_removed_resources(p, g->stopped);
		drop_removed_resources(p, g->recovering);
		if (g->open.start_us && is_removal(p, &g->open))
			g->open = (struct history_entry){0};
		end_interruption_if_served(p, g);
	}
}

/* Only the daemon is known to have paused. A pause that has ended the lease is an interruption. */
static void on_daemon_paused(struct pass *p)
{
	int64_t start_us = time_before_event(p, p->event->arg[0]);

	if (find_later(p, SLACK_US, is_lease_end))
		return;
	for_each_group(g, p->history)
	{
		if (is_owner(g, p->origin) && g->online && !g->open.start_us)
			add_blind_spot(p->history, HISTORY_PAUSED, g->name,
				       later_of(start_us, g->served_us), p->now_us);
	}
}

static void on_event_about_peer(struct pass *p, struct history_node *node)
{
	const struct event *e = p->event;

	switch (e->id) {
	case EVENT_NODE_UNREACHABLE:
		on_node_unreachable(p, node);
		break;
	case EVENT_NODE_REACHABLE:
		if (node->incarnation == (int64_t)e->arg[0])
			end_silence(p, node, true);
		break;
	case EVENT_TAKEOVER_SAFE:
	case EVENT_FENCE_CONFIRMED:
	case EVENT_FENCE_MANUAL_CONFIRM:
		on_node_confirmed_down(p, node);
		break;
	default:
		return;
	}
	/* This node stopped watching its peers before they failed. */
	if (node->silent_us && strcmp(node->name, p->input->self) == 0)
		for (size_t i = 0; i < p->history->n_nodes; i++)
			p->history->nodes[i].watched_us = 0;
}

static void on_node_event(struct pass *p)
{
	struct history *h = p->history;
	const struct event *e = p->event;
	struct history_node *node;

	if (is_lease_end(p, e) && !p->origin->lease_lost_us)
		p->origin->lease_lost_us =
			time_before_event(p, e->id == EVENT_LEASE_EXPIRED ? e->arg[0] : 0);
	switch (e->id) {
	case EVENT_AGENT_STARTED:
		on_cluster_service_started(p);
		on_link_evidence(p);
		break;
	case EVENT_AGENT_STOPPED:
		on_cluster_service_stopped(p);
		break;
	case EVENT_AGENT_STALLED:
		on_daemon_paused(p);
		break;
	case EVENT_LEASE_VALID:
		p->origin->lease_lost_us = 0;
		break;
	case EVENT_VIEW_INSTALLED: /* The peer that has missed this node was itself cut off. */
		if (!p->origin->lease_lost_us)
			end_silence(p, p->origin, false);
		break;
	case EVENT_GATEWAY_RECOVERED:
		on_gateway_recovered(p);
		break;
	case EVENT_CONFIG_APPLIED:
		on_config_applied(p);
		on_link_evidence(p);
		break;
	case EVENT_ARBITER_REACHABLE:
		on_link_evidence(p);
		break;
	case EVENT_MAINTENANCE_STARTED:
		h->maintenance_us = h->maintenance_us ?: p->now_us;
		break;
	case EVENT_MAINTENANCE_ENDED:
		add_blind_spot(h, HISTORY_MAINTENANCE, "", h->maintenance_us, p->now_us);
		h->maintenance_us = 0;
		for_each_group(g, h) on_maintenance_end(p, g);
		break;
	case EVENT_MONITOR_CAUTION:
	case EVENT_MONITOR_ERROR:
		on_monitor_event(p, true);
		break;
	case EVENT_MONITOR_NORMAL:
	case EVENT_MONITOR_SUSPENDED:
	case EVENT_MONITOR_STOPPED:
		on_monitor_event(p, false);
		break;
	default:
		node = find_or_add_node(h, name_of(p, NAMED_NODE, e->node));
		if (node && node != p->origin)
			on_event_about_peer(p, node);
	}
}

/* ---- The pass ---- */

/* The time up to the current event is unknown if events of its origin are missing. */
static void notice_missing_events(struct pass *p, const struct event_record *r)
{
	struct history *h = p->history;
	int64_t skipped = (int64_t)r->origin_number - p->origin->origin_number - 1;
	int64_t known_us = h->now_us;

	if (!p->origin->origin_number || skipped <= p->input->unreplicated_max ||
	    p->origin->heard_us < h->complete_us || p->now_us - known_us < SECOND_US ||
	    find_later(p, START_US, is_daemon_start) ||
	    find_earlier(p, p->now_us - START_US, is_daemon_start))
		return;
	for_each_group(g, h)
	{
		struct history_group kept = {.first_us = g->first_us, .served_us = p->now_us};

		copy_name(kept.name, g->name);
		forget_group(p, g, known_us);
		*g = kept;
	}
	h->complete_us = p->now_us;
	h->has_asked_peers = false;
	add_blind_spot(h, HISTORY_MAINTENANCE, "", h->maintenance_us, known_us);
	h->maintenance_us = 0;
	add_blind_spot(h, HISTORY_NO_RECORDS, "", known_us, p->now_us);
}

/* Records the time before the first daemon of the cluster has started. */
static void notice_time_without_daemon(struct pass *p)
{
	struct history *h = p->history;
	int64_t alive_us = h->now_us;

	if (p->event->id != EVENT_AGENT_STARTED || !p->event->arg[1] || !p->origin->heard_us)
		return;
	for (const struct history_node *node = h->nodes; node < h->nodes + h->n_nodes; node++) {
		if (survives_current_event(p, node))
			return;
		alive_us = later_of(alive_us, node->watched_us);
	}
	add_blind_spot(h, HISTORY_NO_DAEMON, "", alive_us, p->now_us);
}

static void note_signs_of_life(struct pass *p)
{
	struct history *h = p->history;
	const struct history_node *self = find_node(h, p->input->self);

	for (size_t k = 0; k < p->input->n_alive; k++) {
		int64_t at_us = p->input->alive_us[k];

		/* A run may have logged an event after its last note. */
		if (at_us < h->now_us - HISTORY_ALIVE_US || at_us >= p->now_us || !self ||
		    self->stopped || self->silent_us)
			continue;
		/* A daemon does not miss a node that it has never met. */
		for (struct history_node *node = h->nodes; node < h->nodes + h->n_nodes; node++)
			if (node->heard_us >= self->started_us)
				node->watched_us = later_of(node->watched_us, at_us);
	}
}

/*
 * A new daemon logs some events before its start, such as that of its watchdog. They must not count
 * as a sign of life of the previous daemon.
 */
static bool precedes_daemon_start(const struct pass *p, const struct event_record *r)
{
	const struct dated_record *start;

	if (p->origin->incarnation == (int64_t)r->origin_incarnation)
		return false;
	start = find_later(p, START_US, is_daemon_start);
	return start && start->record != r && start->record->event.id == EVENT_AGENT_STARTED &&
	       start->record->origin_incarnation == r->origin_incarnation;
}

static void add_event(struct pass *p)
{
	const struct event_record *r = p->records[p->index].record;
	struct history *h = p->history;
	struct history_group *g;

	p->event = &r->event;
	p->number = (int64_t)r->number;
	/* An event that arrives after its time has been folded can only count from now on. */
	p->now_us = later_of(p->records[p->index].at_us, h->now_us);
	p->origin = find_or_add_node(h, name_of(p, NAMED_NODE, r->event.origin));
	if (!p->origin || precedes_daemon_start(p, r))
		return;
	h->since_us = h->since_us ?: p->now_us;
	note_signs_of_life(p);
	notice_missing_events(p, r);
	notice_time_without_daemon(p);
	g = find_or_add_group(h, name_of(p, NAMED_GROUP, r->event.group));
	if (g) {
		on_group_event(p, g);
		end_maintenance_of_stopped_group(p, g);
	} else {
		on_node_event(p);
	}
	if (r->event.id == EVENT_AGENT_STARTED)
		p->origin->stopped = false;
	p->origin->incarnation = (int64_t)r->origin_incarnation;
	p->origin->origin_number = (int64_t)r->origin_number;
	p->origin->heard_us = h->now_us = p->now_us;
	h->folded_number = later_of(h->folded_number, p->number);
}

static int compare_dated_records(const void *a, const void *b)
{
	const struct dated_record *x = a, *y = b;

	if (x->at_us != y->at_us)
		return x->at_us < y->at_us ? -1 : 1;
	return x->record < y->record ? -1 : x->record > y->record;
}

/*
 * Dates the records by the boot-time clock, and converts that to the wall clock as it was set last
 * in each run of this node's daemon. A step of the wall clock thus changes no length. Each node's
 * events keep their order.
 */
static void date_records(struct pass *p)
{
	const struct timeline_source *source = p->input->source;
	int64_t latest_us[UINT8_MAX + 1] = {0}, offset_us = 0;

	for (size_t i = source->n; i-- > 0;) {
		const struct event_record *r = &source->records[i];

		if (i == source->n - 1 || r->local_incarnation != r[1].local_incarnation)
			offset_us = (int64_t)r->local_wall_us - r->local_us;
		p->records[i] = (struct dated_record){r, later_of(r->local_us + offset_us, 1)};
	}
	for (size_t i = 0; i < source->n; i++) {
		int64_t *latest = &latest_us[p->records[i].record->event.origin];

		*latest = p->records[i].at_us = later_of(p->records[i].at_us, *latest);
	}
	qsort(p->records, p->n, sizeof *p->records, compare_dated_records);
}

static bool is_folded(const struct pass *p, const struct event_record *r, int64_t folded_number)
{
	const struct history_node *origin =
		find_node(p->history, name_of(p, NAMED_NODE, r->event.origin));

	return (int64_t)r->number <= folded_number && origin &&
	       (int64_t)r->origin_number <= origin->origin_number;
}

int history_add_events(struct history *history, const struct history_input *input, size_t keep)
{
	const struct timeline_source *source = input->source;
	_cleanup_free_ struct dated_record *records = calloc(source->n + 1, sizeof *records);
	struct pass p = {.history = history, .input = input, .records = records, .n = source->n};
	int64_t folded_number = history->folded_number;
	size_t end = source->n;
	int added = 0;

	if (!records)
		return -ENOMEM;
	date_records(&p);
	while (end > 0 && (size_t)(records[end - 1].record - source->records) + keep >= source->n)
		end--;
	for (; p.index < end; p.index++) {
		if (is_folded(&p, records[p.index].record, folded_number))
			continue;
		add_event(&p);
		added++;
	}
	return added;
}

bool history_learn_owner(struct history *history, const char *group, const char *owner)
{
	struct history_group *g = find_or_add_group(history, group);

	if (!g || g->owner[0] || g->is_new)
		return false;
	assume_running(history, g, owner);
	return true;
}

void history_finish(struct history *history)
{
	add_blind_spot(history, HISTORY_MAINTENANCE, "", history->maintenance_us, 0);
	for_each_group(g, history)
	{
		const struct history_node *owner = find_node(history, g->owner);

		add_blind_spot(history, HISTORY_MAINTENANCE, g->name, g->maintenance_us, 0);
		if (g->open.start_us)
			append_entry(history, &g->open);
		else if (owner && g->online)
			add_blind_spot(history, HISTORY_UNREACHABLE, g->name, owner->silent_us, 0);
	}
}
