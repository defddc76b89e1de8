/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Formats the cluster status as Prometheus metrics.
 *
 * All objects of one kind, such as all nodes or all links, are first collected as rows with their
 * labels. Each field that has a metric in include/schema/status.h is then written for all rows,
 * which keeps the samples of a metric together as the format requires. Fields that an agent of
 * another version omits are skipped.
 */
#include "rest/metrics.h"

#include "include/cluster.h"
#include "include/status.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PREFIX	      "holdfast_"
#define METRIC_LABELS 4

struct metric_row {
	const json_t *object;
	struct {
		const char *name, *value;
	} labels[METRIC_LABELS];
};

struct metric_rows {
	struct metric_row *row;
	size_t n, size;
	bool failed; /* An allocation has failed. */
	/* Dummy row that add_metric_row() returns if an allocation fails. */
	struct metric_row spare;
};

/* ---- rows ---- */

static struct metric_row *add_metric_row(struct metric_rows *rows, const json_t *object)
{
	if (rows->n == rows->size) {
		size_t size = rows->size ? 2 * rows->size : 64;
		struct metric_row *row = reallocarray(rows->row, size, sizeof *row);

		if (!row) {
			rows->failed = true;
			rows->spare = (struct metric_row){.object = NULL};
			return &rows->spare;
		}
		rows->row = row;
		rows->size = size;
	}
	rows->row[rows->n] = (struct metric_row){.object = object};
	return &rows->row[rows->n++];
}

static void add_row_label(struct metric_row *row, const char *name, const char *value)
{
	size_t i = 0;

	while (i < METRIC_LABELS - 1 && row->labels[i].name)
		i++;
	row->labels[i].name = name;
	row->labels[i].value = value ? value : "";
}

struct section {
	void (*collect)(struct metric_rows *rows, const json_t *source,
			const struct section *section);
	const struct status_field *fields;
	const char *key, *label;
};

/*
 * Adds one row for the field of `source` named by section->key, or for `source` itself if the key
 * is NULL.
 */
static void collect_single_object(struct metric_rows *rows, const json_t *source,
				  const struct section *section)
{
	(void)add_metric_row(rows, section->key ? json_object_get(source, section->key) : source);
}

/* Adds one row for each object in a list, labeled with the object's name. */
static void collect_named_objects(struct metric_rows *rows, const json_t *source,
				  const struct section *section)
{
	const json_t *object;

	field_each (object, source, section->key) {
		const char *name = field_get_string(object, "name");

		add_row_label(add_metric_row(rows, object), section->label,
			      *name ? name : field_get_string(object, section->label));
	}
}

/*
 * Adds one row for each entry of a JSON object that maps names to numbers, labeled with the entry's
 * name.
 */
static void collect_counter_map(struct metric_rows *rows, const json_t *source,
				const struct section *section)
{
	const char *key;
	json_t *value;

	json_object_foreach (json_object_get(source, section->key), key, value) {
		add_row_label(add_metric_row(rows, value), section->label, key);
	}
}

static void collect_info_labels(struct metric_rows *rows, const json_t *status,
				const struct section *)
{
	struct metric_row *row = add_metric_row(rows, json_true());

	add_row_label(row, "cluster", field_get_string(status, "cluster"));
	add_row_label(row, "node", field_get_string(status, "self"));
	add_row_label(row, "version", field_get_string(status, "version"));
	add_row_label(row, "config_hash", field_get_string(status, "config_hash"));
}

/*
 * Adds one row for each heartbeat link to each peer. A link that is not configured on both nodes is
 * skipped.
 */
static void collect_link_rows(struct metric_rows *rows, const json_t *status,
			      const struct section *)
{
	static const char digits[][2] = {"0", "1", "2", "3", "4", "5", "6", "7", "8", "9"};
	const json_t *server, *link;

	static_assert(LINKS_MAX <= sizeof digits / sizeof *digits, "a name for each link");
	field_each (server, status, "nodes")
		field_each (link, server, "links") {
			struct metric_row *row;

			if (link_i >= LINKS_MAX || !*field_get_string(link, "status") ||
			    field_equals(link, "status", "Unused"))
				continue;
			row = add_metric_row(rows, link);
			add_row_label(row, "node", field_get_string(server, "name"));
			add_row_label(row, "link", digits[link_i]);
		}
}

static void collect_problem_rows(struct metric_rows *rows, const json_t *status,
				 const struct section *)
{
	static const char *const labels[] = {"code", "object_type", "object", "severity"};
	const json_t *problem;

	field_each (problem, field_get_object(status, "verdict"), "problems") {
		struct metric_row *row = add_metric_row(rows, problem);

		for (size_t i = 0; i < sizeof labels / sizeof *labels; i++)
			add_row_label(row, labels[i], field_get_string(problem, labels[i]));
	}
}

static void collect_failed_monitors(struct metric_rows *rows, const json_t *status,
				    const struct section *)
{
	const json_t *server, *monitor;

	field_each (server, status, "nodes")
		field_each (monitor, server, "monitors_in_error") {
			struct metric_row *row = add_metric_row(rows, json_true());

			add_row_label(row, "node", field_get_string(server, "name"));
			add_row_label(row, "monitor", json_string_value(monitor));
		}
}

static void collect_unmet_prerequisites(struct metric_rows *rows, const json_t *status,
					const struct section *)
{
	const json_t *group, *obstacle;

	field_each (group, status, "groups")
		field_each (obstacle, group, "unmet_prerequisites") {
			struct metric_row *row = add_metric_row(rows, json_true());

			add_row_label(row, "group", field_get_string(group, "name"));
			add_row_label(row, "node", field_get_string(obstacle, "node"));
			add_row_label(row, "reason", field_get_string(obstacle, "reason"));
		}
}

/*
 * Adds a row for each group and each of its nodes, with the value 1 for the owner. Only cluster
 * members report this, because a partitioned node may wrongly believe that it is the owner.
 */
static void collect_group_owners(struct metric_rows *rows, const json_t *status,
				 const struct section *)
{
	const json_t *group, *name;

	if (!field_get_bool(status, "quorate") || !field_get_bool(status, "lease_valid"))
		return;
	field_each (group, status, "groups")
		field_each (name, group, "nodes") {
			const json_t *owner = json_object_get(group, "owner");
			struct metric_row *row =
				add_metric_row(rows, json_boolean(json_equal(name, owner)));

			add_row_label(row, "group", field_get_string(group, "name"));
			add_row_label(row, "node", json_string_value(name));
		}
}

/*
 * Adds a row for each group, with the value 1 if this node serves it. Each node reports only about
 * itself, so the sum over all nodes is the number of nodes that serve the group.
 */
static void collect_locally_served_groups(struct metric_rows *rows, const json_t *status,
					  const struct section *)
{
	const json_t *group;

	field_each (group, status, "groups") {
		bool here = field_get_bool(status, "lease_valid") &&
			    field_get_bool(group, "served") &&
			    field_equals(group, "current", field_get_string(status, "self"));

		add_row_label(add_metric_row(rows, json_boolean(here)), "group",
			      field_get_string(group, "name"));
	}
}

static void collect_replica_rows(struct metric_rows *rows, const json_t *status,
				 const struct section *)
{
	const json_t *volume, *replica;

	field_each (volume, status, "volumes")
		field_each (replica, volume, "replicas") {
			struct metric_row *row = add_metric_row(rows, replica);

			add_row_label(row, "volume", field_get_string(volume, "name"));
			add_row_label(row, "node", field_get_string(replica, "node"));
		}
}

static void collect_site_replication_rows(struct metric_rows *rows, const json_t *status,
					  const struct section *)
{
	const json_t *volume;

	field_each (volume, status, "volumes") {
		const json_t *pair = json_object_get(volume, "pair");
		struct metric_row *row = json_is_object(pair) ? add_metric_row(rows, pair) : NULL;

		if (!row)
			continue;
		add_row_label(row, "volume", field_get_string(volume, "name"));
		add_row_label(row, "site", field_get_string(pair, "site"));
	}
}

static void collect_resource_rows(struct metric_rows *rows, const json_t *status,
				  const struct section *)
{
	const json_t *resource;

	field_each (resource, status, "resources") {
		struct metric_row *row = add_metric_row(rows, resource);

		add_row_label(row, "group", field_get_string(resource, "group"));
		add_row_label(row, "resource", field_get_string(resource, "name"));
	}
}

static void collect_resource_info(struct metric_rows *rows, const json_t *status,
				  const struct section *section)
{
	collect_resource_rows(rows, status, section);
	for (size_t i = 0; i < rows->n; i++) {
		struct metric_row *row = &rows->row[i];

		add_row_label(row, "type", field_get_string(row->object, "type"));
		add_row_label(row, "provides", field_get_string(row->object, "provides"));
		row->object = json_true();
	}
}

static void collect_monitor_statistics(struct metric_rows *rows, const json_t *status,
				       const struct section *section)
{
	collect_named_objects(rows, status, section);
	for (size_t i = 0; i < rows->n; i++)
		rows->row[i].object = json_object_get(rows->row[i].object, "statistics");
}

static void collect_bpf_counters(struct metric_rows *rows, const json_t *status,
				 const struct section *section)
{
	collect_counter_map(rows, json_object_get(status, "ebpf"), section);
}

static void collect_dropped_datagrams(struct metric_rows *rows, const json_t *status,
				      const struct section *section)
{
	collect_counter_map(rows, json_object_get(status, "counters"), section);
}

/* ---- sections ---- */

/* clang-format off */
#define METRIC(key, text, meaning) \
	{.name = key, .type = STATUS_NUMBER, .metric = text, .help = meaning}
/* Defines the metric of a row that is a single JSON value rather than an object. */
#define VALUE(text, meaning) \
	(const struct status_field[]){METRIC("", text, meaning), {.name = NULL}}
static const struct section status_sections[] = {
	{collect_info_labels, VALUE("info",
	 "Node information. The value is always 1; the labels identify this node and its "
	 "version."), NULL,
	 NULL},
	{collect_single_object, fields_of_cluster, NULL, NULL},
	{collect_single_object, fields_of_verdict, "verdict", NULL},
	{collect_problem_rows, fields_of_problem, NULL, NULL},
	{collect_single_object, fields_of_view, "view", NULL},
	{collect_named_objects, fields_of_node, "nodes", "node"},
	{collect_link_rows, fields_of_link, NULL, NULL},
	{collect_named_objects, fields_of_group, "groups", "group"},
	{collect_group_owners, VALUE("group_owner",
		       "Whether the group is assigned to the node. Not exported while the local "
		       "node is not a cluster member."),
	 NULL, NULL},
	{collect_locally_served_groups,
	 VALUE("group_online_local", "Whether a group is online on this node."), NULL, NULL},
	{collect_unmet_prerequisites, VALUE("group_unmet_prerequisite",
			  "Set to 1 for each problem that affects a group on a node, such as an "
			  "address conflict. Not exported if there is no problem."),
	 NULL, NULL},
	{collect_resource_rows, fields_of_resource, NULL, NULL},
	{collect_resource_info,
	 VALUE("resource_info", "Resource information. The value is always 1; the labels contain "
				"the address, unit or mount point."),
	 NULL, NULL},
	{collect_named_objects, fields_of_monitor, "monitors", "monitor"},
	{collect_failed_monitors, VALUE("monitor_in_error",
				  "Set to 1 for each monitor that reports an error on a node. Not "
				  "exported for other monitors."),
	 NULL, NULL},
	{collect_monitor_statistics, fields_of_statistics, "monitors", "monitor"},
	{collect_named_objects, fields_of_volume, "volumes", "volume"},
	{collect_replica_rows, fields_of_replica, NULL, NULL},
	{collect_site_replication_rows, fields_of_pair, NULL, NULL},
	{collect_named_objects, fields_of_database, "databases", "database"},
	{collect_named_objects, fields_of_arbiter, "arbiters", "address"},
	{collect_single_object, fields_of_quorum_disk, "quorum_disk", NULL},
	{collect_named_objects, fields_of_fencing, "fencing", "node"},
	{collect_single_object, fields_of_watchdog, "watchdog", NULL},
	{collect_single_object, fields_of_ebpf, "ebpf", NULL},
	{collect_bpf_counters, VALUE("ebpf_events_total", "Counters of the eBPF programs."),
	 "counters", "event"},
	{collect_single_object, fields_of_counters, "counters", NULL},
	{collect_dropped_datagrams,
	 VALUE("refused_datagrams_total", "Heartbeats that were refused."), "refused", "reason"},
	{.collect = NULL},
};

static const struct section gateway_sections[] = {
	{collect_single_object, (const struct status_field[]){
		METRIC("up", "up",
		       "Whether holdfastd is responding. If it is not, only the holdfast_rest_* "
		       "metrics are exported."),
		METRIC("connections", "rest_connections", "Open connections to the API server."),
		METRIC("refused", "rest_refused_connections_total",
		       "Connections that were refused because a connection limit was reached."),
		METRIC("logins_failed", "rest_failed_logins_total", "Logins that failed."),
		{.name = NULL},
	 }, NULL, NULL},
	{collect_counter_map, VALUE("rest_replies_total",
			"HTTP responses sent by the API server, by status code class."),
	 "replies", "class"},
	{.collect = NULL},
};
/* clang-format on */

/* ---- writing ---- */

static void write_label(FILE *out, const char *name, const char *value, bool first)
{
	fprintf(out, "%c%s=\"", first ? '{' : ',', name);
	for (; *value; value++)
		if (*value == '\n')
			fputs("\\n", out);
		else if (*value == '"' || *value == '\\')
			fprintf(out, "\\%c", *value);
		else
			fputc(*value, out);
	fputc('"', out);
}

/*
 * Writes a sample's name and labels. `state`, unless NULL, is the value of a final label named
 * after the field.
 */
static void write_sample_name(FILE *out, const struct status_field *field,
			      const struct metric_row *row, const char *state)
{
	size_t i;

	fprintf(out, PREFIX "%s", field->metric);
	for (i = 0; i < METRIC_LABELS && row->labels[i].name; i++)
		write_label(out, row->labels[i].name, row->labels[i].value, i == 0);
	if (state)
		write_label(out, field->name, state, i++ == 0);
	fputs(i ? "} " : " ", out);
}

/*
 * Writes the value of a sample; times are converted to seconds. Integer arithmetic keeps the output
 * exact and independent of the locale.
 */
static void write_sample_value(FILE *out, json_int_t value, enum status_type type)
{
	uint64_t size = value < 0 ? -(uint64_t)value : (uint64_t)value;
	const char *sign = value < 0 ? "-" : "";

	if (type == STATUS_MS)
		fprintf(out, "%s%" PRIu64 ".%03" PRIu64 "\n", sign, size / 1000, size % 1000);
	else if (type == STATUS_US || type == STATUS_LEFT || type == STATUS_WALL)
		fprintf(out, "%s%" PRIu64 ".%06" PRIu64 "\n", sign, size / 1000000, size % 1000000);
	else
		fprintf(out, "%s%" PRIu64 "\n", sign, size);
}

/*
 * Converts a status field to a number in *ret. Returns false if the field has no value to export.
 */
static bool get_metric_value(const struct status_field *field, const json_t *value, json_int_t *ret)
{
	bool text = field->type == STATUS_TEXT || field->type == STATUS_STATE;

	if (text && field->words)
		*ret = json_is_string(value) && strcmp(json_string_value(value), field->words) == 0;
	else if (json_is_boolean(value))
		*ret = json_is_true(value);
	else if (json_is_array(value))
		*ret = (json_int_t)json_array_size(value);
	else if (json_is_integer(value))
		*ret = json_integer_value(value);
	else if (text || field->type == STATUS_JSON)
		/* The metric is 1 if the field has a value, and 0 if it is null. */
		*ret = !json_is_null(value);
	else
		return false;
	return *ret != 0 || !field->rare || field->type != STATUS_US;
}

/*
 * Writes the HELP and TYPE lines of a metric. Its type is counter if its name ends in _total, and
 * gauge otherwise.
 */
static void write_family_header(FILE *out, const struct status_field *field)
{
	size_t n = strlen(field->metric), end = strlen("_total");
	bool counter = n > end && strcmp(field->metric + n - end, "_total") == 0;

	fprintf(out, "# HELP " PREFIX "%s %s\n# TYPE " PREFIX "%s %s\n", field->metric, field->help,
		field->metric, counter ? "counter" : "gauge");
}

/* Writes one sample per possible state, with 1 for the current one. */
static void write_one_sample_per_state(FILE *out, const struct status_field *field,
				       const struct metric_row *row, const char *value)
{
	char states[128], *next = states, *state;

	(void)snprintf(states, sizeof states, "%s", field->words);
	while ((state = strsep(&next, "|"))) {
		write_sample_name(out, field, row, state);
		write_sample_value(out, strcmp(state, value) == 0, STATUS_NUMBER);
	}
}

/* Writes one metric with a sample for each row. The header is omitted if there are no samples. */
static void write_metric_family(FILE *out, const struct status_field *field,
				const struct metric_rows *rows)
{
	bool states = field->words && strchr(field->words, '|'), begun = false;

	for (size_t i = 0; i < rows->n; i++) {
		const struct metric_row *row = &rows->row[i];
		const json_t *value =
			*field->name ? json_object_get(row->object, field->name) : row->object;
		json_int_t number = 0;

		if (!value ||
		    !(states ? json_is_string(value) : get_metric_value(field, value, &number)))
			continue;
		if (!begun)
			write_family_header(out, field);
		begun = true;
		if (states) {
			write_one_sample_per_state(out, field, row, json_string_value(value));
			continue;
		}
		write_sample_name(out, field, row, NULL);
		write_sample_value(out, number, field->type);
	}
}

static int write_sections(FILE *out, const struct section *section, const json_t *source)
{
	struct metric_rows rows = {.n = 0};

	for (; section->collect; section++) {
		rows.n = 0;
		section->collect(&rows, source, section);
		for (const struct status_field *field = section->fields; field->name; field++)
			if (field->metric)
				write_metric_family(out, field, &rows);
	}
	free(rows.row);
	return rows.failed ? -ENOMEM : 0;
}

int metrics_format_prometheus(const json_t *status, const struct metrics_gateway *gateway,
			      char **ret, size_t *ret_n)
{
	json_t *gateway_json = json_pack(
		"{s:b, s:I, s:I, s:I, s:{s:I, s:I, s:I, s:I, s:I}}", "up", status != NULL,
		"connections", (json_int_t)gateway->connections, "refused",
		(json_int_t)gateway->refused, "logins_failed", (json_int_t)gateway->logins_failed,
		"replies", "1xx", (json_int_t)gateway->requests[1], "2xx",
		(json_int_t)gateway->requests[2], "3xx", (json_int_t)gateway->requests[3], "4xx",
		(json_int_t)gateway->requests[4], "5xx", (json_int_t)gateway->requests[5]);
	char *text = NULL;
	size_t n = 0;
	FILE *out = gateway_json ? open_memstream(&text, &n) : NULL;
	int r = -ENOMEM;

	if (out) {
		r = write_sections(out, gateway_sections, gateway_json);
		if (r >= 0 && status)
			r = write_sections(out, status_sections, status);
		if (fclose(out) != 0)
			r = -ENOMEM;
	}
	json_decref(gateway_json);
	if (r < 0) {
		free(text);
		return r;
	}
	*ret = text;
	*ret_n = n;
	return 0;
}
