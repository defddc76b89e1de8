/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_REPORT_HISTORY_H
#define HF_AGENT_MANAGER_REPORT_HISTORY_H

/*
 * The interruptions of all groups, derived from the event records without side effects
 * (docs/design/history.md). Times are microseconds since 1970 by this node's clock, and 0 means
 * none. Objects are named, because the history outlives the configuration.
 */

#include "agent/manager/report/timeline.h"

#include <jansson.h>

#define HISTORY_ENTRIES_MAX 4096
#define HISTORY_CAUSE_SIZE  224
#define HISTORY_NAMES_SIZE  256 /* for a list of names, separated by spaces */
/* The longest time between two notes that holdfastd runs. */
#define HISTORY_ALIVE_US ((int64_t)(60 * USEC_PER_SEC))
/* The largest time or number. As a time, it is in the year 2112. */
#define HISTORY_NUMBER_MAX ((int64_t)1 << 52)

enum history_kind {
	HISTORY_CRASH,	     /* A resource exited, and the group stayed on its node. */
	HISTORY_CHECK,	     /* A check failed, and the group stayed on its node. */
	HISTORY_RESTART,     /* The group or a resource was stopped in order to start it again. */
	HISTORY_STOP,	     /* The group or a resource was stopped. */
	HISTORY_NODE_STOP,   /* The owner was stopped, and no other node has taken over. */
	HISTORY_MOVE,	     /* The group changed its node as planned. */
	HISTORY_FAILOVER,    /* The group changed its node after a failure. */
	HISTORY_PARKING,     /* The group was parked and has not been stopped. */
	HISTORY_QUORUM_LOSS, /* The owner stopped the group for lack of quorum. */
	HISTORY_NODE_LOSS,   /* The owner failed, and no other node has taken over. */
	HISTORY_BLACKOUT,    /* The owner failed while no other node was watching. */
	HISTORY_NETWORK,     /* Clients could not reach the owner. */
	/* The remaining kinds are blind spots. */
	HISTORY_MAINTENANCE,
	HISTORY_NO_DAEMON,
	HISTORY_UNREACHABLE,
	HISTORY_PAUSED,
	HISTORY_NO_RECORDS,
	HISTORY_KIND_COUNT_
};

/* An interruption or a blind spot. */
struct history_entry {
	uint8_t kind; /* enum history_kind */
	bool planned;
	char group[NAME_SIZE];		    /* Empty for a blind spot of all groups. */
	char resources[HISTORY_NAMES_SIZE]; /* Empty if the whole group was affected. */
	char from[NAME_SIZE], to[NAME_SIZE];
	char cause[HISTORY_CAUSE_SIZE];
	int64_t start_us, end_us;
	int64_t unnoticed_us;	/* The interruption may have begun this much earlier. */
	int64_t unconfirmed_us; /* The group may have been served for this much of it. */
	/* In this node's event log: the first, the last and the central event of its timeline. */
	int64_t first_number, last_number, number;
};

static inline bool history_is_blind_spot(const struct history_entry *entry)
{
	return entry->kind >= HISTORY_MAINTENANCE;
}

/* What the events so far say about a group. */
struct history_group {
	char name[NAME_SIZE];
	char owner[NAME_SIZE]; /* The node on which it last came online; empty if unknown. */
	bool online;	       /* The owner has not begun to stop it since. */
	bool is_new;	       /* It is being started for the first time. */
	bool is_stopping; /* Its stop has begun the interruption, and no resource is down yet. */
	bool blocked;	  /* It is parked, or its owner is confirmed down. */
	/* The resources that are being recovered, and those that a command has stopped. */
	char recovering[HISTORY_NAMES_SIZE], stopped[HISTORY_NAMES_SIZE];
	char failing[HISTORY_NAMES_SIZE]; /* Failing checks, and units that are being upgraded. */
	char cut_off[HISTORY_NAMES_SIZE]; /* The nodes that its clients cannot reach. */
	int64_t first_us;		  /* When it was first known to run. */
	int64_t served_us;		  /* When it was last served again. */
	int64_t maintenance_us;		  /* When its own maintenance mode began. */
	/* Since then, nothing has shown whether clients can reach the owner again. */
	int64_t link_unknown_us;
	struct history_entry open; /* The current interruption, if `start_us` is set. */
};

/* What the events so far say about a node. */
struct history_node {
	char name[NAME_SIZE];
	int64_t incarnation, origin_number; /* Those of its latest event. */
	int64_t heard_us;		    /* The time of its latest event. */
	int64_t started_us;   /* When its cluster service last started, if the records have that. */
	int64_t watched_us;   /* This node's daemon still ran then, and had not missed the node. */
	int64_t silent_us;    /* When it fell silent, if a peer finds it unreachable. */
	int64_t unnoticed_us; /* Its groups may have failed this much before `silent_us`. */
	int64_t lease_lost_us; /* When it lost its lease, if it has none. */
	bool stopped;	       /* Its cluster service has stopped cleanly. */
};

struct history {
	int64_t since_us;	/* The records begin here. */
	int64_t now_us;		/* The time of the latest event. */
	int64_t folded_number;	/* The highest number of an added event, in this node's log. */
	int64_t complete_us;	/* No event is known to be missing since then. */
	int64_t maintenance_us; /* When the cluster's maintenance mode began. */
	bool has_asked_peers;	/* for the periods of which this node has no records */
	size_t n_nodes, n_groups, n_entries;
	struct history_node nodes[2 * NODES_MAX];
	struct history_group groups[2 * GROUPS_MAX];
	struct history_entry entries[HISTORY_ENTRIES_MAX]; /* In the order of their ends. */
};

/* A check that shows whether a service works, as opposed to its node or the network. */
struct history_check {
	const char *group;
	const char *resource; /* NULL if the check covers the whole group. */
	int64_t delay_us;     /* The longest time for which it can miss a failure. */
};

struct history_input {
	const struct timeline_source *source;
	const char *self;
	/* For each earlier run of this node's daemon, when it was last seen running; ascending. */
	const int64_t *alive_us;
	size_t n_alive;
	/* How many consecutive events of a peer may be missing without having been lost. */
	int64_t unreplicated_max;
	/* The callbacks query the current configuration. `find_check` fails for other monitors. */
	bool (*exists)(const void *userdata, enum event_name_kind kind, const char *name);
	bool (*find_check)(const void *userdata, const char *monitor, struct history_check *ret);
	const void *userdata;
};

/*
 * Adds the events to `history` that it does not contain yet. The last `keep` events of the log are
 * left out, unless they happened before one of the others. The result can be saved and continued
 * later. Returns the number of added events, or -ENOMEM.
 */
_must_check_ int history_add_events(struct history *history, const struct history_input *input,
				    size_t keep);
/*
 * Notes that a group whose start is not among the events has been running on `owner` all along.
 * Returns false if the history knows the group's state already.
 */
bool history_learn_owner(struct history *history, const char *group, const char *owner);
/* Appends the entries that have not ended yet. The result must not be continued or saved. */
void history_finish(struct history *history);

/* Returns whether a list of names, such as history_entry.resources, contains `name`. */
bool history_list_has(const char *list, const char *name);

/* ---- history_report.c ---- */

const char *history_kind_name(enum history_kind kind);
/* Formats a sentence such as "group web was stopped for 2 min: ...". */
void history_describe(const struct history_entry *entry, char ret[TIMELINE_TEXT_SIZE]);
/* Returns the entry's length up to `now_us`. */
int64_t history_length_us(const struct history_entry *entry, int64_t now_us);

/* Selects the entries of a group in a period. */
struct history_query {
	const char *group;
	/* If not NULL, interruptions that affect only resources in this list are left out. */
	const char *ignored;
	int64_t since_us, until_us;
};
bool history_matches(const struct history_entry *entry, const struct history_query *query);

/* Sums over the part of each entry that lies within the period. */
struct history_totals {
	int64_t n_planned, n_unplanned, planned_us, unplanned_us;
	int64_t unnoticed_us, unconfirmed_us;
	int64_t blind_us; /* The time in blind spots. Overlapping ones count once. */
};
void history_sum(const struct history *history, const struct history_query *query,
		 struct history_totals *ret);
/* Returns the latest interruption that matches, or NULL. */
const struct history_entry *history_find_last(const struct history *history,
					      const struct history_query *query);

/* ---- history_import.c ---- */

/*
 * Copies the entries for the periods without records from a peer's reply to GetAvailability, which
 * has arrived at `now_us`. Returns false if the import should be repeated later.
 */
bool history_import(struct history *history, const json_t *reply, int64_t now_us);

/* ---- history_codec.c: the content of the history file ---- */

/* Returns NULL if out of memory. */
_must_check_ json_t *history_encode(const struct history *history);
/* `ret` must be zeroed. Returns -EBADMSG if a value is malformed or out of range. */
_must_check_ int history_decode(const json_t *json, struct history *ret);

#endif
