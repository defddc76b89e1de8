/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_RENDER_RENDER_H
#define HF_CLI_RENDER_RENDER_H

/*
 * Renders a Status object as text. Except for the overview, the layouts are those that existing
 * clpstat scripts parse, and their columns are fixed; see holdfast(8), OUTPUT.
 */

#include "include/status.h"

#include <stdio.h>

/* Bit flags for the sections of the configuration list (`holdfast status --info`). */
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

/* Describes the type of object that one section of the configuration list shows. */
struct render_kind {
	enum render_part part;
	const char *title; /* Heading of each object, such as "Server". */
	/* Value of the "kind" parameter of the agent's GetSettings method, or NULL. */
	const char *kind;
	const char *member;		   /* Name of the list in the Status object, or NULL. */
	const struct status_field *fields; /* Fields of its objects. */
};
extern const struct render_kind render_kinds[]; /* Terminated by an entry whose part is 0. */
/*
 * Returns a new array with all objects of the kind, or only the one called `name`. The caller owns
 * the array.
 */
json_t *render_select_objects(const json_t *status, const struct render_kind *kind,
			      const char *name);

struct render {
	FILE *out;
	bool color;
	bool long_names; /* Do not truncate names, even if columns shift. */
	bool detail;	 /* Include settings and counters. */
	/* Sections that render_config_list() shows, as render_part bits; 0 means all. */
	unsigned int parts;
	const char *only; /* Name of the only object to show, or NULL to show all. */
	/* When a table is printed, the Status object from which its rows come. */
	const json_t *status;
};

/* Prints the one-line cluster health summary, followed by any warnings. */
void render_health_report(const struct render *render, const json_t *status);
/* Prints the tables of nodes and groups; with `only` or `detail`, also resources and monitors. */
void render_overview(const struct render *render, const json_t *status);
/*
 * Returns a new object with the lists "nodes", "groups", "resources" and "monitors". The lists
 * contain the objects related to `name`, or all objects if `name` is NULL. `name` may also be the
 * address, unit or mount point of a resource. Returns NULL if nothing matches. The caller owns the
 * result.
 */
json_t *render_select_related(const json_t *status, const char *name);
/* Prints the status summary in the format of clpstat. */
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

/* ---- common.c: helpers for the other files ---- */

/*
 * Returns `status` if it is one of the twelve known status names, such as "Online" or "Normal", and
 * "Unknown" otherwise.
 */
const char *render_normalize_status(const char *status);
/* Prints a status in its color, padded to `width`. */
void render_colored_status(const struct render *render, const char *status, size_t width);
/* Prints a field according to its type. Lists of names are joined with `between`. */
void render_field_value(const struct render *render, const struct status_field *field,
			const json_t *row, const char *between);
/*
 * render_title() prints a title between `left` and `right` '=' characters.
 * render_closing_separator_line() prints the line of '=' that ends a block.
 */
void render_title(const struct render *render, size_t left, const char *title, size_t right);
void render_closing_separator_line(const struct render *render);
/*
 * Helpers for the configuration list. render_label() prints one label. render_labeled_fields()
 * prints the label and value of each field whose `detail` flag equals `detail`.
 */
void render_label(const struct render *render, const char *text);
void render_labeled_fields(const struct render *render, const struct status_field *fields,
			   const json_t *row, bool detail);
/* Prints a monitor's status on each node, and the statistics of its checks. */
void render_monitor_state(const struct render *render, const json_t *monitor, const json_t *status);
/*
 * Returns the monitor's status on a node, or "" if it is not configured there. If `ret_row` is not
 * NULL, it receives the monitor's status entry for that node, or NULL if there is none.
 */
const char *render_get_monitor_status(const json_t *monitor, const json_t *server,
				      const json_t **ret_row);
/*
 * These functions print the line "Cluster : name", and one line such as "*server0 : name" for each
 * node.
 */
void render_cluster_line(const struct render *render, const json_t *status);
void render_server_list(const struct render *render, const json_t *status);
/*
 * Returns the node's symbol in the maps: 'o' if it is up, 'x' if it is down, and '-' if its state
 * is unknown.
 */
char render_get_node_status_symbol(const json_t *server);
/* Returns how many characters of a name are shown in a column of this width. */
size_t render_name_width(const struct render *render, size_t width);
/*
 * These functions print lines of the status summary: a heading ("*name .......: Online") or an item
 * ("name : Normal comment"). render_item_name() and render_item_status() print only the start of an
 * item, up to the name or the status.
 */
void render_summary_heading(const struct render *render, const json_t *object, const char *status);
void render_summary_item(const struct render *render, const char *name, const char *status,
			 const char *comment);
void render_item_name(const struct render *render, const char *name);
void render_item_status(const struct render *render, const char *name, const char *status);

/*
 * Prints the state of a local or remote replica, such as "in-sync" or "copying 43 %, 2 min left".
 */
void render_replica_state(const struct render *render, const json_t *replica);

/* ---- fence.c ---- */

/* Returns the fencing status of `server`, or NULL if it has no device and is not being fenced. */
const json_t *render_find_node_fencing(const json_t *status, const char *server);
/*
 * Prints the state of the fence operation against the node in `row`. Returns false and prints
 * nothing if there is no such operation.
 */
bool render_fence_operation_state(const struct render *render, const json_t *row);
/*
 * Prints the results of the fence device checks and the state of the watchdog, which appear below
 * the heartbeat map.
 */
void render_fence_checks_and_watchdog(const struct render *render, const json_t *status);

/* ---- Heartbeat connectivity as seen by this node ---- */

#define HEARTBEATS_MAX 8

/*
 * One heartbeat path as shown in the status. The paths are numbered in this order: the network
 * links, the eBPF heartbeat responder on each link, and the quorum disk.
 */
struct heartbeat_resource {
	enum { HEARTBEAT_LAN, HEARTBEAT_KERNEL, HEARTBEAT_DISK } kind;
	const char *type, *comment;
	unsigned int link;
	char name[24]; /* Display name, such as "lanhb1". */
};
unsigned int heartbeat_link_count(const json_t *status);
/*
 * Stores the description of heartbeat path `number` in *ret. Returns false if `number` is out of
 * range.
 */
bool heartbeat_get_by_index(const json_t *status, unsigned int number,
			    struct heartbeat_resource *ret);
/*
 * Returns the status of heartbeat path `number` (a link, an eBPF responder or the quorum disk) for
 * the node `server`.
 */
const char *heartbeat_get_status(const json_t *status, const json_t *server, unsigned int number);
/* Returns 'o' if `from` receives this heartbeat from `to`, 'x' if not, and '-' if unknown. */
char heartbeat_map_symbol(const json_t *status, const json_t *from, const json_t *to,
			  unsigned int number);

#endif
