/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The maps: groups by server, monitors by server, and who hears whom. */
#include "cli/render.h"

#include "cli/text.h"

#include <string.h>

/* ---- a monitor: what it says where, how its checks went ---- */

static bool is_configured(const json_t *monitor, const json_t *server)
{
	const json_t *nodes = field_array(monitor, "nodes");

	return nodes ? names_have(nodes, field_string(server, "name"))
		     : field_bool(server, "hosts");
}

const char *render_monitor_on(const json_t *monitor, const json_t *server, const json_t **ret_row)
{
	const json_t *row;

	field_each (row, monitor, "servers")
		if (field_is(row, "server", field_string(server, "name")))
			break;
	if (ret_row)
		*ret_row = row;
	if (row)
		return field_string(row, "status");
	return is_configured(monitor, server) ? field_string(monitor, "elsewhere") : "";
}

static void count(FILE *out, const json_t *place, const char *member, const char *what)
{
	json_int_t n = field_integer(place, member);

	if (n > 0)
		fprintf(out, ", %lld %s%s", n, what, n > 1 ? "s" : "");
}

/* What is to be known of a monitor on one server beside its status. */
static void render_monitor_counters(const struct render *render, const json_t *place)
{
	FILE *out = render->out;

	count(out, place, "restarts", "restart");
	count(out, place, "failovers", "failover");
	fputs(field_bool(place, "final") ? ", final action taken" : "", out);
	fputs(field_bool(place, "failing") ? ", test failure" : "", out);
	fputs(field_bool(place, "suspended") ? ", paused" : "", out);
}

void render_monitor_state(const struct render *render, const json_t *monitor, const json_t *status)
{
	const json_t *server, *row, *checks = field_object(monitor, "statistics");

	field_each (server, status, "servers") {
		const char *word = render_monitor_on(monitor, server, &row);
		char label[96];

		if (!*word)
			continue;
		snprintf(label, sizeof(label), "On %s", field_string(server, "name"));
		render_label(render, label);
		render_status(render, word, 0);
		render_monitor_counters(render, row);
		fputc('\n', render->out);
	}
	if (checks)
		render_fields(render, fields_of_statistics, checks, false);
}

#define MAP_RULE_WIDTH 68

static void map_rule(const struct render *render)
{
	fputs("  ", render->out);
	text_put_repeated(render->out, '-', MAP_RULE_WIDTH);
	fputc('\n', render->out);
}

/* ---- groups ---- */

static char group_mark(const char *status)
{
	if (strcmp(status, "Online") == 0)
		return 'o';
	if (strcmp(status, "Online Pending") == 0 || strcmp(status, "Offline Pending") == 0)
		return 'p';
	return strcmp(status, "Error") == 0 ? 'e' : '-';
}

/* The group is there, or is about to be. */
static bool is_on(const json_t *group, const json_t *server)
{
	const char *current = field_string(group, "current"), *name = field_string(server, "name");

	return strcmp(*current ? current : field_string(group, "owner"), name) == 0;
}

void render_groups(const struct render *render, const json_t *status)
{
	const json_t *server, *group;

	render_title(render, 22, "  GROUPMAP INFORMATION  ", 23);
	render_cluster_line(render, status);
	render_server_list(render, status);
	map_rule(render);
	field_each (server, status, "servers") {
		fprintf(render->out, "    server%zu [%c] : ", server_i, render_server_mark(server));
		field_each (group, status, "groups") {
			const char *word = render_status_word(field_string(group, "status"));

			if (strcmp(word, "Offline") != 0 && is_on(group, server))
				text_print(render->out, "%s[%c] ", field_string(group, "name"),
					   group_mark(word));
		}
		fputc('\n', render->out);
	}
	render_end(render);
}

/* ---- monitors ---- */

/* What `monitor` says on that server; "-" if it is not configured there. The original's map calls a
 * monitor that is well Online. */
static void monitor_on(const struct render *render, const json_t *monitor, const json_t *server)
{
	const json_t *row;
	const char *word = render_monitor_on(monitor, server, &row);

	if (!*word) {
		fputc('-', render->out);
		return;
	}
	render_status(render, strcmp(word, "Normal") == 0 ? "Online" : word, 0);
	if (render->detail)
		render_monitor_counters(render, row);
}

void render_monitors(const struct render *render, const json_t *status)
{
	const json_t *monitor, *server;

	render_title(render, 20, "  MONITOR RESOURCE STATUS  ", 22);
	render_cluster_line(render, status);
	render_server_list(render, status);
	field_each (monitor, status, "monitors") {
		fputs(monitor_i > 0 ? "\n" : "", render->out);
		text_print(render->out, "  Monitor%zu [%s : ", monitor_i,
			   field_string(monitor, "name"));
		render_status(render, field_string(monitor, "status"), 0);
		fputs("]\n", render->out);
		map_rule(render);
		field_each (server, status, "servers") {
			fprintf(render->out, "    server%zu [%c] : ", server_i,
				render_server_mark(server));
			monitor_on(render, monitor, server);
			fputc('\n', render->out);
		}
	}
	render_end(render);
}

/* ---- heartbeats: who hears whom on which link, and whose kernel answers this node ---- */

#define NAME_WIDTH 7 /* "server0"; two more columns from server10 on */

static void heartbeat_rows(const struct render *render, const json_t *status, const json_t *from,
			   unsigned int n)
{
	bool many = json_array_size(field_array(status, "servers")) > 10;
	int width = many ? NAME_WIDTH + 1 : NAME_WIDTH;
	const json_t *to;

	fprintf(render->out, "%*s", 2 + width + 2, "HB");
	for (unsigned int i = 0; i < n; i++)
		fprintf(render->out, "%5u", i);
	fputs("\n  ", render->out);
	text_put_repeated(render->out, '-', (size_t)width + 5 + 5 * (size_t)n);
	fputc('\n', render->out);
	field_each (to, status, "servers") {
		char name[32];

		snprintf(name, sizeof(name), "server%zu", to_i);
		fprintf(render->out, "    %-*s :", width, name);
		for (unsigned int i = 0; i < n; i++)
			fprintf(render->out, "%*s%c", i == 0 ? 2 : 4, "",
				heartbeat_mark(status, from, to, i));
		fputc('\n', render->out);
	}
}

/* Returns how many heartbeats there are. */
static unsigned int names(const struct render *render, const json_t *status)
{
	const char *reason = field_string(field_object(status, "kernel"), "reason");
	bool on = field_is(field_object(status, "kernel"), "state", "on");
	unsigned int n = 0;

	for (struct heartbeat h; heartbeat_get(status, n, &h); n++)
		fprintf(render->out, "  HB%u : %s\n", n, h.name);
	if (*reason)
		text_print(render->out, "  kernel support %s: %s\n",
			   on ? "not on all interfaces" : "not available", reason);
	return n;
}

/* ---- statistics ---- */

static void link_counters(const struct render *render, const json_t *server, size_t number,
			  const json_t *link)
{
	FILE *out = render->out;

	text_print(out, "\n  [lanhb%llu to server%zu : %s]\n",
		   (unsigned long long)field_integer(link, "link") + 1, number,
		   field_string(link, "peer_address"));
	fprintf(out,
		"    lan    : sent %.0f, received %.0f, lost %.0f, late %.0f, duplicate %.0f, "
		"errors %.0f\n",
		field_number(link, "sent"), field_number(link, "received"),
		field_number(link, "lost"), field_number(link, "late"),
		field_number(link, "duplicate"), field_number(link, "send_errors"));
	fprintf(out, "             round trip p50 %.3f ms, p99 %.3f ms, max %.3f ms\n",
		field_number(link, "rtt_us_p50") / 1000, field_number(link, "rtt_us_p99") / 1000,
		field_number(link, "rtt_us_max") / 1000);
	if (!json_object_get(link, "kernel_status"))
		return;
	fprintf(out, "    kernel : probes %.0f, answers %.0f", field_number(link, "kernel_probes"),
		field_number(link, "kernel_answers"));
	if (field_integer(server, "kernel_rtt_us") > 0)
		fprintf(out, ", newest round trip %.3f ms",
			field_number(server, "kernel_rtt_us") / 1000);
	fputc('\n', out);
}

static void kernel_counters(const struct render *render, const json_t *status)
{
	const json_t *kernel = field_object(status, "kernel"), *value, *p;
	FILE *out = render->out;
	const char *name;

	if (!kernel)
		return;
	text_print(out, "\n  [kernel support : %s, %.0f interfaces]\n",
		   field_string(kernel, "state"), field_number(kernel, "interfaces"));
	json_object_foreach ((json_t *)(uintptr_t)field_object(kernel, "counters"), name, value) {
		fputs("    ", out);
		text_put_column(out, name, 12, 12);
		fprintf(out, ": %.0f\n", json_number_value(value));
	}
	field_each (p, kernel, "programs")
		text_print(out,
			   "    %s: program %.0f, %.0f instructions, %.0f bytes of machine code, "
			   "verifier %.0f in %.3f ms\n",
			   field_string(p, "name"), field_number(p, "id"),
			   field_number(p, "instructions"), field_number(p, "jited_bytes"),
			   field_number(p, "verified"), field_number(p, "load_us") / 1000);
}

void render_heartbeats(const struct render *render, const json_t *status)
{
	const json_t *server, *link;
	unsigned int n;

	render_title(render, 18, " HEARTBEAT RESOURCE STATUS ", 20);
	render_cluster_line(render, status);
	render_server_list(render, status);
	n = names(render, status);
	field_each (server, status, "servers") {
		double stalled_us = field_number(server, "stalled_us");

		fprintf(render->out, "\n  [on server%zu : ", server_i);
		render_status(render, field_string(server, "status"), 0);
		fputs("]\n", render->out);
		if (stalled_us > 0)
			fprintf(render->out, "    holdfastd has not responded for %.1f s\n",
				stalled_us / 1000000);
		heartbeat_rows(render, status, server, n);
	}
	render_fence_checks(render, status);
	field_each (server, render->detail ? status : NULL, "servers")
		field_each (link, server, "links")
			link_counters(render, server, server_i, link);
	if (render->detail)
		kernel_counters(render, status);
	render_end(render);
}
