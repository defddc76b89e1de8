/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `group list`, `resource list`, `monitor list` and `node list`. Each object gets one line that
 * starts with its name, to suit awk and shell completion. The columns are defined in
 * include/schema/status.h.
 */
#include "cli/call.h"
#include "cli/render/render.h"
#include "cli/text.h"

#include <string.h>

const struct render_kind cli_databases = {0, "Database", "database", "databases",
					  fields_of_database};

const struct render_kind cli_nodes = {0, "Server", "node", "nodes", fields_of_node};

/* Prints the monitor's status on each node, separated by commas. */
static void print_monitor_status_per_node(const struct render *render, const json_t *monitor)
{
	const json_t *server;
	size_t n = 0;

	field_each (server, render->status, "nodes") {
		const char *state = render_get_monitor_status(monitor, server, NULL);

		if (!*state)
			continue;
		text_printf(render->out, "%s%s=", n++ > 0 ? "," : "",
			    field_get_string(server, "name"));
		render_colored_status(render, state, 0);
	}
}

/* Prints the state of each replica of a volume, such as "n1=complete,n2=copying 43 %". */
static void print_replica_states(const struct render *render, const json_t *volume)
{
	const json_t *replica;

	field_each (replica, volume, "replicas") {
		text_printf(render->out, "%s%s=", replica_i ? "," : "",
			    field_get_string(replica, "node"));
		render_replica_state(render, replica);
	}
}

/*
 * Prints the state of a volume's replication to another site, such as "osaka=active" or "waiting".
 */
static void print_site_replication(const struct render *render, const json_t *volume)
{
	const json_t *pair = json_object_get(volume, "pair");
	const char *site = field_get_string(pair, "site");

	text_printf(render->out, "%s%s", json_is_object(pair) ? site : "-", *site ? "=" : "");
	if (json_is_object(pair))
		render_replica_state(render, pair);
}

/* Prints the field `condition` of a service. The states that are not listed are faults. */
static void print_condition(const struct render *render, const char *condition)
{
	static const char *const intended[] = {"starting", "stopped", "partial", "off",
					       "elsewhere"};
	enum text_color color = strcmp(condition, "online") == 0 ? TEXT_GOOD : TEXT_BAD;

	for (size_t i = 0; i < sizeof intended / sizeof *intended; i++)
		color = strcmp(condition, intended[i]) == 0 ? TEXT_WARNING : color;
	text_printf_color(render->out, render->color, color, "%s", condition);
}

/* Prints an interruption such as "2027-01-05 13:18:53 crash, 1.2 s". */
static void print_interruption(const struct render *render, const json_t *interruption)
{
	if (!json_is_object(interruption)) {
		fputc('-', render->out);
		return;
	}
	text_printf(render->out, "%s %s, %s%s",
		    text_timestamp(field_get_int(interruption, "started_wall_us")),
		    field_get_string(interruption, "kind"),
		    text_duration(field_get_int(interruption, "length_us")),
		    field_get_bool(interruption, "ongoing") ? " so far" : "");
}

/* Prints one table cell, or the column heading if `row` is NULL. */
static void print_cell(const struct render *render, const struct status_field *column,
		       const json_t *row)
{
	if (!row)
		fputs(column->column, render->out);
	else if (json_object_get(row, "default_status") && strcmp(column->name, "nodes") == 0)
		print_monitor_status_per_node(render, row);
	else if (strcmp(column->name, "replicas") == 0)
		print_replica_states(render, row);
	else if (strcmp(column->name, "mode") == 0 &&
		 (field_get_bool(row, "standby") || field_get_bool(row, "maintenance")))
		fputs(field_get_bool(row, "standby") ? "standby" : "maintenance", render->out);
	else if (strcmp(column->name, "condition") == 0)
		print_condition(render, field_get_string(row, "condition"));
	else if (strcmp(column->name, "last_interruption") == 0)
		print_interruption(render, json_object_get(row, "last_interruption"));
	else if (strcmp(column->name, "pair") == 0)
		print_site_replication(render, row);
	else
		render_field_value(render, column, row, ",");
	if (row && strcmp(column->name, "can_host") == 0 && field_get_bool(row, "self"))
		fputs(",self", render->out);
}

/* Returns the width of a cell without color codes. */
static size_t measure_cell_width(const struct render *render, const struct status_field *column,
				 const json_t *row)
{
	_cleanup_free_ char *text = NULL;
	struct render plain = {.status = render->status};
	size_t n = 0;

	plain.out = open_memstream(&text, &n);
	if (!plain.out)
		return 0;
	print_cell(&plain, column, row);
	return fclose(plain.out) == 0 ? text_display_width(text) : 0;
}

void render_table(const struct render *render, const struct status_field *fields,
		  const json_t *rows)
{
	size_t width[32] = {0}, n_rows = json_array_size(rows);
	const struct status_field *last = NULL;

	for (const struct status_field *f = fields; f->name; f++)
		for (size_t i = 0; f->column && i <= n_rows; i++) {
			size_t n = measure_cell_width(render, f, json_array_get(rows, i));

			width[f - fields] = n > width[f - fields] ? n : width[f - fields];
			last = f;
		}
	for (size_t i = 0; i <= n_rows; i++) {
		/* The first line holds the headings. */
		const json_t *row = i ? json_array_get(rows, i - 1) : NULL;

		for (const struct status_field *f = fields; f <= last; f++) {
			size_t n = f->column ? measure_cell_width(render, f, row) : 0;

			if (!f->column)
				continue;
			print_cell(render, f, row);
			text_put_repeated(render->out, ' ',
					  f < last ? width[f - fields] - n + 2 : 0);
		}
		fputc('\n', render->out);
	}
}

enum cli_exit cli_list_objects(struct cli *cli, const struct cli_args *args)
{
	json_t *status = call_get_display_status(cli, cli->err), *rows;
	const struct render_kind *kind = render_kinds;
	const char *name = args->arg[0];
	struct render render = {.out = cli->out, .color = cli->color, .status = status};
	char error[32];

	if (args->userdata)
		kind = args->userdata;
	while (!args->userdata &&
	       (!kind->kind || strncmp(cli->command, kind->kind, strlen(kind->kind)) != 0))
		kind++;
	/* The shared status hides the path of a URL, even from root. */
	if (cli->json && kind->fields == fields_of_monitor)
		status = json_deep_copy(call_get_status_with_services(cli, CALL_TIMEOUT_US));
	rows = render_select_objects(status, kind, name);
	snprintf(error, sizeof error, "NoSuch%s", kind->title);
	if (name && json_array_size(rows) == 0)
		cli_fail_exit(cli, CLI_FAILED, error, "there is no %s '%s'", kind->kind, name);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:O}", kind->member, rows));
	render_table(&render, kind->fields, rows);
	return CLI_OK;
}
