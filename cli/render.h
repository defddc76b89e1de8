/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_RENDER_H
#define HF_CLI_RENDER_H

/*
 * Renders a Status object as text, in the layouts that existing clpstat scripts parse. Their
 * columns are fixed; see holdfast(8), OUTPUT.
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

/* Describes the object type of a part. */
struct render_kind {
	enum render_part part;
	const char *title;		   /* "Server" */
	const char *kind;		   /* The kind passed to GetSettings, or NULL. */
	const char *member;		   /* Name of the list in the Status object, or NULL. */
	const struct status_field *fields; /* Fields of its objects. */
};
extern const struct render_kind render_kinds[]; /* Terminated by an entry whose part is 0. */
/*
 * Returns a new array with all objects of the kind, or only the one called `name`. The caller owns
 * it.
 */
json_t *render_select_objects(const json_t *status, const struct render_kind *kind,
			      const char *name);

struct render {
	FILE *out;
	bool color;
	bool long_names;      /* Do not truncate names, even if columns shift. */
	bool detail;	      /* Include settings and counters. */
	unsigned int parts;   /* Parts that render_config_list() shows; 0 means all. */
	const char *only;     /* the one object that render_config_list() shows; NULL: all */
	const json_t *status; /* In lists, the Status object that contains the rows. */
};

/* Prints the health line and its notes, without the summary block. */
void render_health_report(const struct render *render, const json_t *status);
void render_status_summary(const struct render *render, const json_t *status);
void render_group_map(const struct render *render, const json_t *status);
void render_heartbeat_map(const struct render *render, const json_t *status);
void render_monitor_map(const struct render *render, const json_t *status);
void render_config_list(const struct render *render, const json_t *status);
/* Renders a FenceStatus reply, limited to the node `render->only` if that is set. */
void render_fence_status(const struct render *render, const json_t *fencing);
/* Renders a FenceHistory reply. */
void render_fence_history(const struct render *render, const json_t *reply);
/* Renders the contents of a quorum disk as reported by holdfast-disk. */
void render_quorum_disk(const struct render *render, const json_t *disk);

/* Prints a table with headings and one line per row, using the columns defined in `fields`. */
void render_table(const struct render *render, const struct status_field *fields,
		  const json_t *rows);

/* ---- Helpers shared by render_*.c ---- */

/* Returns the status if it is one of the twelve known states, and "Unknown" otherwise. */
const char *render_normalize_status(const char *status);
/* Prints a status in its color, padded to `width`. */
void render_colored_status(const struct render *render, const char *status, size_t width);
/* Prints a field according to its type. Lists of names are joined with `between`. */
void render_field_value(const struct render *render, const struct status_field *field,
			const json_t *row, const char *between);
/*
 * Prints a title with `left` and `right` '=' characters around it. The closing line has no title.
 */
void render_title(const struct render *render, size_t left, const char *title, size_t right);
void render_closing_rule(const struct render *render);
/* For the configuration list: print a label, or all labeled fields whose `detail` flag matches. */
void render_label(const struct render *render, const char *text);
void render_labeled_fields(const struct render *render, const struct status_field *fields,
			   const json_t *row, bool detail);
/* Prints a monitor's status on each node, and the statistics of its checks. */
void render_monitor_state(const struct render *render, const json_t *monitor, const json_t *status);
/*
 * Returns the monitor's status on a node, or "" if it is not configured there. If `ret_row` is not
 * NULL, it receives the entry for that node, if any.
 */
const char *render_get_monitor_status(const json_t *monitor, const json_t *server,
				      const json_t **ret_row);
/* Print the line "Cluster : name" and the list of "*server0 : name" lines. */
void render_cluster_line(const struct render *render, const json_t *status);
void render_server_list(const struct render *render, const json_t *status);
/* Returns 'o' for up, 'x' for down and '-' for unknown. */
char render_node_symbol(const json_t *server);
/* Returns how many characters of a name are shown in a column of this width. */
size_t render_name_width(const struct render *render, size_t width);
/*
 * Print the lines of the summary: a heading ("*name .......: Online") or an item ("name : Normal
 * comment"). The last two print only the start of an item.
 */
void render_summary_heading(const struct render *render, const json_t *object, const char *status);
void render_summary_item(const struct render *render, const char *name, const char *status,
			 const char *comment);
void render_item_name(const struct render *render, const char *name);
void render_item_status(const struct render *render, const char *name, const char *status);

/*
 * Prints the state of a local or remote replica, such as "complete" or "copying 43 %, 2 min left".
 */
void render_replica_state(const struct render *render, const json_t *replica);

/* ---- render_fence.c ---- */

/* Returns the fencing status of `server`, or NULL if it has no device and is not being fenced. */
const json_t *render_find_node_fencing(const json_t *status, const char *server);
/* Describes the fence operation in `row`. Returns false if there is none. */
bool render_fence_state(const struct render *render, const json_t *row);
/* Prints the device checks and the watchdog, below the heartbeat map. */
void render_fence_checks(const struct render *render, const json_t *status);

/* ---- Heartbeat connectivity as seen by this node ---- */

#define HEARTBEATS_MAX 8

/*
 * Heartbeats are numbered: first the links, then the BPF responder on each link, then the quorum
 * disk.
 */
struct heartbeat_resource {
	enum { HEARTBEAT_LAN, HEARTBEAT_KERNEL, HEARTBEAT_DISK } kind;
	const char *type, *comment;
	unsigned int link;
	char name[24]; /* "lanhb1" */
};
unsigned int heartbeat_link_count(const json_t *status);
/* Returns false if `number` is out of range. */
bool heartbeat_get_by_index(const json_t *status, unsigned int number,
			    struct heartbeat_resource *ret);
/* Returns the state of the link, BPF responder or disk heartbeat of `server`. */
const char *heartbeat_get_status(const json_t *status, const json_t *server, unsigned int number);
/* Returns 'o' if `from` receives this heartbeat from `to`, 'x' if not, and '-' if unknown. */
char heartbeat_map_symbol(const json_t *status, const json_t *from, const json_t *to,
			  unsigned int number);

#endif
