/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_RENDER_H
#define HF_CLI_RENDER_H

/*
 * Text from a Status object, in the layouts that scripts of clpstat's users parse. They are
 * fixed column by column: holdfast(8), OUTPUT.
 */

#include "include/status.h"

#include <stdio.h>

/* Parts of the configuration list, as bits. */
enum render_part {
	RENDER_CLUSTER = 1 << 0,
	RENDER_SERVERS = 1 << 1,
	RENDER_HEARTBEATS = 1 << 2,
	RENDER_GROUPS = 1 << 3,
	RENDER_RESOURCES = 1 << 4,
	RENDER_MONITORS = 1 << 5,
	RENDER_EXCLUSIONS = 1 << 6,
	RENDER_VOLUMES = 1 << 7,
	RENDER_ALL = (1 << 8) - 1,
};

/* What the parts are about. */
struct render_kind {
	enum render_part part;
	const char *title;		   /* "Server" */
	const char *kind;		   /* of GetSettings; NULL: it has none */
	const char *member;		   /* the list in the Status object; NULL: none */
	const struct status_field *fields; /* of its objects */
};
extern const struct render_kind render_kinds[]; /* ended by part 0 */
/* The objects of a kind that has a list, or the one of that name. The caller's. */
json_t *render_select_objects(const json_t *status, const struct render_kind *kind, const char *name);

struct render {
	FILE *out;
	bool color;
	bool long_names;      /* not cut: the columns move */
	bool detail;	      /* settings, counters */
	unsigned int parts;   /* of render_info(); 0: all */
	const char *only;     /* the one object that render_info() shows; NULL: all */
	const json_t *status; /* in lists: what a row is a part of */
};

/* The verdict line and what to know beside it, without the block that follows. */
void render_health_report(const struct render *render, const json_t *status);
void render_status_summary(const struct render *render, const json_t *status);
void render_group_map(const struct render *render, const json_t *status);
void render_heartbeat_map(const struct render *render, const json_t *status);
void render_monitor_map(const struct render *render, const json_t *status);
void render_config_list(const struct render *render, const json_t *status);
/* Of a reply of FenceStatus; only about the server called `only`, NULL: all. */
void render_fence_status(const struct render *render, const json_t *fencing);
/* Of a reply of FenceHistory. */
void render_fence_history(const struct render *render, const json_t *reply);
/* What stands on a quorum disk, as holdfast-disk tells it. */
void render_quorum_disk(const struct render *render, const json_t *disk);

/* A line each, the name first, under titles: the columns that `fields` have. */
void render_table(const struct render *render, const struct status_field *fields,
		 const json_t *rows);

/* ---- inside: render_*.c ---- */

/* The status if it is one of the twelve words, else "Unknown". */
const char *render_normalize_status(const char *status);
/* The word in its colour, filled up with blanks to `width`. */
void render_colored_status(const struct render *render, const char *status, size_t width);
/* A member of the status as its type is shown; names with `between` them. */
void render_field_value(const struct render *render, const struct status_field *field, const json_t *row,
		  const char *between);
/* " ====== TITLE ====" with this many '=' on either side; the end line without a title. */
void render_title(const struct render *render, size_t left, const char *title, size_t right);
void render_closing_rule(const struct render *render);
/* Of the configuration list: "   Label      : ", and all members that have a label, those for
 * `detail` or the others. */
void render_label(const struct render *render, const char *text);
void render_labeled_fields(const struct render *render, const struct status_field *fields,
		   const json_t *row, bool detail);
/* Of one monitor there: what it says where, and how its checks went. */
void render_monitor_state(const struct render *render, const json_t *monitor, const json_t *status);
/* What the monitor says on that server, "" if it is not configured there; *ret_row (may be NULL):
 * the row about that server, if there is one. */
const char *render_get_monitor_status(const json_t *monitor, const json_t *server, const json_t **ret_row);
/* "  Cluster : name" and the list "   *server0 : name". */
void render_cluster_line(const struct render *render, const json_t *status);
void render_server_list(const struct render *render, const json_t *status);
/* 'o' up, 'x' down, '-' unknown */
char render_node_symbol(const json_t *server);
/* How many columns of a name are shown where it has `width`. */
size_t render_name_width(const struct render *render, size_t width);
/* Lines of the summary: "   *name .......: Online", "      name      : Normal           comment";
 * of the latter the name with its ':', or that and the status. */
void render_summary_heading(const struct render *render, const json_t *object, const char *status);
void render_summary_item(const struct render *render, const char *name, const char *status,
		 const char *comment);
void render_item_name(const struct render *render, const char *name);
void render_item_status(const struct render *render, const char *name, const char *status);

/* "complete", "copying 43 %, 2 min left": one copy of a volume, or that at another site. */
void render_replica_state(const struct render *render, const json_t *replica);

/* ---- render_fence.c ---- */

/* What the status says of the fencing of `server`; NULL: it has no device, and no order. */
const json_t *render_find_node_fencing(const json_t *status, const char *server);
/* "n1 fences it, level 1 try 2": the order in `row`. False: there is none. */
bool render_fence_state(const struct render *render, const json_t *row);
/* With the map of heartbeats: what the checks say, and the watchdog. */
void render_fence_checks(const struct render *render, const json_t *status);

/* ---- heartbeat.c: what this node knows of who hears whom ---- */

#define HEARTBEATS_MAX 8

/* Heartbeats have numbers: first the links, then the kernel on each link, then the quorum disk. */
struct heartbeat_resource {
	enum { HEARTBEAT_LAN, HEARTBEAT_KERNEL, HEARTBEAT_DISK } kind;
	const char *type, *comment;
	unsigned int link;
	char name[24]; /* "lanhb1" */
};
/* How many links there are. */
unsigned int heartbeat_link_count(const json_t *status);
/* False: there are not so many. */
bool heartbeat_get_by_index(const json_t *status, unsigned int number, struct heartbeat_resource *ret);
/* Whether the link of `server` works, its kernel answers, or it writes to the disk. */
const char *heartbeat_get_status(const json_t *status, const json_t *server, unsigned int number);
/* Whether `from` hears `to`: 'o', 'x', or '-' if it is not known here. */
char heartbeat_map_symbol(const json_t *status, const json_t *from, const json_t *to,
		    unsigned int number);

#endif
