/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The group map, the monitor map and the heartbeat map. */
#include "cli/render/render.h"

#include "cli/text.h"

#include <string.h>

/* ---- Status and check statistics of a monitor ---- */

static bool is_monitor_on_node(const json_t *monitor, const json_t *server)
{
	const json_t *nodes = field_get_array(monitor, "configured_nodes");

	return nodes ? string_array_contains(nodes, field_get_string(server, "name"))
		     : field_get_bool(server, "can_host");
}

const char *render_get_monitor_status(const json_t *monitor, const json_t *server,
				      const json_t **ret_row)
{
	const json_t *row;

	field_each (row, monitor, "nodes")
		if (field_equals(row, "node", field_get_string(server, "name")))
			break;
	if (ret_row)
		*ret_row = row;
	if (row)
		return field_get_string(row, "status");
	return is_monitor_on_node(monitor, server) ? field_get_string(monitor, "default_status")
						   : "";
}

static void print_counter(FILE *out, const json_t *entry, const char *member, const char *noun)
{
	json_int_t n = field_get_int(entry, member);

	if (n > 0)
		fprintf(out, ", %lld %s%s", n, noun, n > 1 ? "s" : "");
}

/* Prints the counters and flags of a monitor on one node. */
static void render_monitor_counters(const struct render *render, const json_t *entry)
{
	FILE *out = render->out;

	print_counter(out, entry, "restarts", "restart");
	print_counter(out, entry, "failovers", "failover");
	fputs(field_get_bool(entry, "final") ? ", final action taken" : "", out);
	fputs(field_get_bool(entry, "failing") ? ", test failure" : "", out);
	fputs(field_get_bool(entry, "suspended") ? ", paused" : "", out);
}

void render_monitor_state(const struct render *render, const json_t *monitor, const json_t *status)
{
	const json_t *server, *row, *checks = field_get_object(monitor, "statistics");

	field_each (server, status, "nodes") {
		const char *state = render_get_monitor_status(monitor, server, &row);
		char label[96];

		if (!*state)
			continue;
		snprintf(label, sizeof(label), "On %s", field_get_string(server, "name"));
		render_label(render, label);
		render_colored_status(render, state, 0);
		render_monitor_counters(render, row);
		fputc('\n', render->out);
	}
	if (checks)
		render_labeled_fields(render, fields_of_statistics, checks, false);
}

#define MAP_RULE_WIDTH 68

static void print_map_separator(const struct render *render)
{
	fputs("  ", render->out);
	text_put_repeated(render->out, '-', MAP_RULE_WIDTH);
	fputc('\n', render->out);
}

/* ---- groups ---- */

static char get_group_symbol(const char *status)
{
	if (strcmp(status, "Online") == 0)
		return 'o';
	if (strcmp(status, "Online Pending") == 0 || strcmp(status, "Offline Pending") == 0)
		return 'p';
	return strcmp(status, "Error") == 0 ? 'e' : '-';
}

/*
 * Returns whether the group runs on the node, or is assigned to the node and not yet running
 * anywhere.
 */
static bool is_group_on_node(const json_t *group, const json_t *server)
{
	const char *current = field_get_string(group, "current"),
		   *name = field_get_string(server, "name");

	return strcmp(*current ? current : field_get_string(group, "owner"), name) == 0;
}

void render_group_map(const struct render *render, const json_t *status)
{
	const json_t *server, *group;

	render_title(render, 22, "  GROUPMAP INFORMATION  ", 23);
	render_cluster_line(render, status);
	render_server_list(render, status);
	print_map_separator(render);
	field_each (server, status, "nodes") {
		fprintf(render->out, "    server%zu [%c] : ", server_i,
			render_get_node_status_symbol(server));
		field_each (group, status, "groups") {
			const char *state =
				render_normalize_status(field_get_string(group, "status"));

			if (strcmp(state, "Offline") != 0 && is_group_on_node(group, server))
				text_printf(render->out, "%s[%c] ", field_get_string(group, "name"),
					    get_group_symbol(state));
		}
		fputc('\n', render->out);
	}
	render_closing_separator_line(render);
}

/* ---- monitors ---- */

/*
 * Prints the monitor's status on the node, or "-" if it is not configured there. As in CLUSTERPRO's
 * map, a healthy monitor is shown as Online.
 */
static void print_monitor_cell(const struct render *render, const json_t *monitor,
			       const json_t *server)
{
	const json_t *row;
	const char *state = render_get_monitor_status(monitor, server, &row);

	if (!*state) {
		fputc('-', render->out);
		return;
	}
	render_colored_status(render, strcmp(state, "Normal") == 0 ? "Online" : state, 0);
	if (render->detail)
		render_monitor_counters(render, row);
}

void render_monitor_map(const struct render *render, const json_t *status)
{
	const json_t *monitor, *server;

	render_title(render, 20, "  MONITOR RESOURCE STATUS  ", 22);
	render_cluster_line(render, status);
	render_server_list(render, status);
	field_each (monitor, status, "monitors") {
		fputs(monitor_i > 0 ? "\n" : "", render->out);
		text_printf(render->out, "  Monitor%zu [%s : ", monitor_i,
			    field_get_string(monitor, "name"));
		render_colored_status(render, field_get_string(monitor, "status"), 0);
		fputs("]\n", render->out);
		print_map_separator(render);
		field_each (server, status, "nodes") {
			fprintf(render->out, "    server%zu [%c] : ", server_i,
				render_get_node_status_symbol(server));
			print_monitor_cell(render, monitor, server);
			fputc('\n', render->out);
		}
	}
	render_closing_separator_line(render);
}

/* ---- Heartbeats: reachability per link, and BPF responders ---- */

#define NAME_WIDTH 7 /* Width of "server0"; the column is wider from server10 on. */

static void print_heartbeat_matrix(const struct render *render, const json_t *status,
				   const json_t *from, unsigned int n)
{
	bool many = json_array_size(field_get_array(status, "nodes")) > 10;
	int width = many ? NAME_WIDTH + 1 : NAME_WIDTH;
	const json_t *to;

	fprintf(render->out, "%*s", 2 + width + 2, "HB");
	for (unsigned int i = 0; i < n; i++)
		fprintf(render->out, "%5u", i);
	fputs("\n  ", render->out);
	text_put_repeated(render->out, '-', (size_t)width + 5 + 5 * (size_t)n);
	fputc('\n', render->out);
	field_each (to, status, "nodes") {
		char name[32];

		snprintf(name, sizeof(name), "server%zu", to_i);
		fprintf(render->out, "    %-*s :", width, name);
		for (unsigned int i = 0; i < n; i++)
			fprintf(render->out, "%*s%c", i == 0 ? 2 : 4, "",
				heartbeat_map_symbol(status, from, to, i));
		fputc('\n', render->out);
	}
}

/* Prints the number and name of each heartbeat path, and returns the number of paths. */
static unsigned int print_heartbeat_legend(const struct render *render, const json_t *status)
{
	const char *reason = field_get_string(field_get_object(status, "ebpf"), "reason");
	bool on = field_equals(field_get_object(status, "ebpf"), "state", "on");
	unsigned int n = 0;

	for (struct heartbeat_resource h; heartbeat_get_by_index(status, n, &h); n++)
		fprintf(render->out, "  HB%u : %s\n", n, h.name);
	if (*reason)
		text_printf(render->out, "  kernel support %s: %s\n",
			    on ? "not on all interfaces" : "not available", reason);
	return n;
}

/* ---- statistics ---- */

static void print_link_counters(const struct render *render, const json_t *server, size_t number,
				const json_t *link)
{
	FILE *out = render->out;

	text_printf(out, "\n  [lanhb%llu to server%zu : %s]\n",
		    (unsigned long long)field_get_int(link, "link") + 1, number,
		    field_get_string(link, "peer_address"));
	fprintf(out,
		"    lan    : sent %.0f, received %.0f, lost %.0f, late %.0f, duplicate %.0f, "
		"errors %.0f\n",
		field_get_double(link, "sent"), field_get_double(link, "received"),
		field_get_double(link, "lost"), field_get_double(link, "late"),
		field_get_double(link, "duplicate"), field_get_double(link, "send_errors"));
	fprintf(out, "             round trip p50 %.3f ms, p99 %.3f ms, max %.3f ms\n",
		field_get_double(link, "rtt_us_p50") / 1000,
		field_get_double(link, "rtt_us_p99") / 1000,
		field_get_double(link, "rtt_us_max") / 1000);
	if (!json_object_get(link, "responder_status"))
		return;
	fprintf(out, "    kernel : probes %.0f, answers %.0f",
		field_get_double(link, "responder_probes"),
		field_get_double(link, "responder_replies"));
	if (field_get_int(server, "responder_rtt_us") > 0)
		fprintf(out, ", newest round trip %.3f ms",
			field_get_double(server, "responder_rtt_us") / 1000);
	fputc('\n', out);
}

static void print_bpf_counters(const struct render *render, const json_t *status)
{
	const json_t *kernel = field_get_object(status, "ebpf"), *value, *p;
	FILE *out = render->out;
	const char *name;

	if (!kernel)
		return;
	text_printf(out, "\n  [kernel support : %s, %.0f interfaces]\n",
		    field_get_string(kernel, "state"), field_get_double(kernel, "interfaces"));
	json_object_foreach ((json_t *)(uintptr_t)field_get_object(kernel, "counters"), name,
			     value) {
		fputs("    ", out);
		text_put_padded(out, name, 12, 12);
		fprintf(out, ": %.0f\n", json_number_value(value));
	}
	field_each (p, kernel, "programs")
		text_printf(out,
			    "    %s: program %.0f, %.0f instructions, %.0f bytes of machine code, "
			    "verifier %.0f in %.3f ms\n",
			    field_get_string(p, "name"), field_get_double(p, "id"),
			    field_get_double(p, "instructions"), field_get_double(p, "jited_bytes"),
			    field_get_double(p, "verified"), field_get_double(p, "load_us") / 1000);
}

void render_heartbeat_map(const struct render *render, const json_t *status)
{
	const json_t *server, *link;
	unsigned int n;

	render_title(render, 18, " HEARTBEAT RESOURCE STATUS ", 20);
	render_cluster_line(render, status);
	render_server_list(render, status);
	n = print_heartbeat_legend(render, status);
	field_each (server, status, "nodes") {
		double stalled_us = field_get_double(server, "stalled_us");

		fprintf(render->out, "\n  [on server%zu : ", server_i);
		render_colored_status(render, field_get_string(server, "status"), 0);
		fputs("]\n", render->out);
		if (stalled_us > 0)
			fprintf(render->out, "    holdfastd has not responded for %.1f s\n",
				stalled_us / 1000000);
		print_heartbeat_matrix(render, status, server, n);
	}
	render_fence_checks_and_watchdog(render, status);
	field_each (server, render->detail ? status : NULL, "nodes")
		field_each (link, server, "links")
			print_link_counters(render, server, server_i, link);
	if (render->detail)
		print_bpf_counters(render, status);
	render_closing_separator_line(render);
}
