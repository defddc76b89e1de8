/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The status summary. Every ':' is in column 22:
 *
 *    *name ...........: Online          three blanks, then '*' (this node) or a blank;
 *                                       name, a blank and dots fill 17 columns
 *       name          : Normal comment  six blanks, name in 15 columns
 *     name            : Normal          monitors: four blanks, name in 17 columns
 */
#include "cli/render/render.h"

#include "cli/text.h"

#include <string.h>
#include <strings.h>

#define HEAD_WIDTH    17
#define MONITOR_WIDTH 18 /* Width of a monitor's status. */

/* Shows whether the node can be fenced, or is being fenced. */
static void print_node_fencing_line(const struct render *render, const json_t *status,
				    const json_t *server)
{
	const json_t *row = render_find_node_fencing(status, field_get_string(server, "name"));

	if (!row)
		return;
	render_item_status(render, "fence", field_get_string(row, "check"));
	if (!render_fence_operation_state(render, row))
		text_printf(render->out, "Fencing devices%s%s",
			    *field_get_string(row, "verification") ? ", " : "",
			    field_get_string(row, "verification"));
	fputc('\n', render->out);
}

static void print_node_section(const struct render *render, const json_t *status)
{
	const json_t *server;
	struct heartbeat_resource h;

	fputs("  <server>\n", render->out);
	field_each (server, status, "nodes") {
		render_summary_heading(render, server, field_get_string(server, "status"));
		for (unsigned int i = 0; heartbeat_get_by_index(status, i, &h); i++)
			render_summary_item(render, h.name, heartbeat_get_status(status, server, i),
					    h.comment);
		print_node_fencing_line(render, status, server);
	}
}

static void print_group_section(const struct render *render, const json_t *status)
{
	const json_t *group, *name;

	fputs("  <group>\n", render->out);
	field_each (group, status, "groups") {
		const char *current = field_get_string(group, "current");

		render_summary_heading(render, group, field_get_string(group, "status"));
		render_item_name(render, "current");
		text_printf(render->out, "%s\n", *current ? current : "None");
		field_each (name, group, "resources") {
			const char *text = json_string_value(name);
			const json_t *resource =
				field_find_by_name(status, "resources", text ? text : "");

			render_summary_item(render, text, field_get_string(resource, "status"),
					    field_get_string(resource, "comment"));
		}
	}
}

/*
 * Prints the volumes and the states of their replicas. The section is omitted if there are no
 * volumes.
 */
static void print_volume_section(const struct render *render, const json_t *status)
{
	const json_t *volume, *replica;

	if (json_array_size(json_object_get(status, "volumes")))
		fputs("  <volume>\n", render->out);
	field_each (volume, status, "volumes") {
		render_summary_heading(render, volume, field_get_string(volume, "status"));
		field_each (replica, volume, "replicas") {
			render_item_name(render, field_get_string(replica, "node"));
			render_replica_state(render, replica);
			fputc('\n', render->out);
		}
		replica = json_object_get(volume, "pair");
		if (!json_is_object(replica))
			continue;
		render_item_name(render, *field_get_string(replica, "site")
						 ? field_get_string(replica, "site")
						 : "(no site yet)");
		render_replica_state(render, replica);
		fputc('\n', render->out);
	}
}

static void print_database_section(const struct render *render, const json_t *status)
{
	const json_t *database, *replica;

	if (json_array_size(json_object_get(status, "databases")))
		fputs("  <database>\n", render->out);
	field_each (database, status, "databases") {
		render_summary_heading(render, database, field_get_string(database, "status"));
		field_each (replica, database, "replicas") {
			const char *server = field_get_string(replica, "node");
			bool primary = field_equals(database, "current", server);

			render_item_name(render, server);
			render_replica_state(render, replica);
			if (primary)
				fputs(", primary", render->out);
			else if (json_is_integer(json_object_get(database, "lag_bytes")))
				fprintf(render->out, ", standby, lag %lld bytes",
					field_get_int(database, "lag_bytes"));
			fputc('\n', render->out);
		}
	}
}

static void print_monitor_section(const struct render *render, const json_t *status)
{
	const json_t *monitor;

	fputs("  <monitor>\n", render->out);
	field_each (monitor, status, "monitors") {
		fputs("    ", render->out);
		text_put_padded(render->out, field_get_string(monitor, "name"),
				render_name_width(render, HEAD_WIDTH), HEAD_WIDTH);
		fputs(": ", render->out);
		render_colored_status(render, field_get_string(monitor, "status"), MONITOR_WIDTH);
		fputc('\n', render->out);
	}
}

void render_status_summary(const struct render *render, const json_t *status)
{
	render_title(render, 24, "  CLUSTER STATUS  ", 27);
	render_cluster_line(render, status);
	print_node_section(render, status);
	print_group_section(render, status);
	print_volume_section(render, status);
	print_database_section(render, status);
	print_monitor_section(render, status);
	render_closing_separator_line(render);
}

/* ---- The health line and notes that precede the summary ---- */

static void print_health_line(const struct render *render, const char *level, const char *text)
{
	enum text_color color =
		strcmp(level, "healthy") == 0					      ? TEXT_GOOD
		: strcmp(level, "degraded") == 0 || strcmp(level, "maintenance") == 0 ? TEXT_WARNING
										      : TEXT_BAD;
	size_t n = strlen(level);

	/* The text already starts with the health level. */
	if (n > 0 && strncasecmp(text, level, n) == 0)
		level = "";
	else if (n == 0)
		level = "unknown";
	text_printf_color(render->out, render->color, color, "%s%s%s", level,
			  *level && *text ? ": " : "", text);
	fputc('\n', render->out);
}

static void print_bulleted_messages(const struct render *render, const json_t *texts,
				    const char *bullet, const char *except)
{
	for (size_t i = 0; i < json_array_size(texts); i++) {
		const char *text = json_string_value(json_array_get(texts, i));

		if (text && strcmp(text, except) != 0)
			text_printf(render->out, "  %s %s\n", bullet, text);
	}
}

static void print_members_line(const struct render *render, const json_t *status)
{
	const json_t *view = field_get_object(status, "view");
	FILE *out = render->out;

	if (!view) {
		text_printf(out, "  members: none, node %s is not in the cluster\n",
			    field_get_string(status, "self"));
		return;
	}
	fputs("  members: ", out);
	text_put_joined(out, field_get_array(view, "members"), " ");
	fprintf(out, " (%lld of %lld votes, %s", field_get_int(status, "votes_view"),
		field_get_int(status, "votes_total"),
		field_get_bool(status, "quorate") ? "quorum" : "no quorum");
	if (field_get_array(status, "voters")) {
		fputs(" by the votes of ", out);
		text_put_joined(out, field_get_array(status, "voters"), " ");
	}
	if (render->detail)
		text_printf(out, ", epoch %lld of %s", field_get_int(view, "epoch"),
			    field_get_string(view, "coordinator"));
	fputs(")\n", out);
}

static void print_lease_line(const struct render *render, const json_t *status)
{
	bool valid = field_get_bool(status, "lease_valid");
	FILE *out = render->out;

	text_printf(out, "  node %s may %srun groups", field_get_string(status, "self"),
		    valid ? "" : "not ");
	if (render->detail && valid)
		fprintf(out, " for %.0f ms more", field_get_double(status, "lease_left_us") / 1000);
	if (render->detail)
		fprintf(out, " (lease %g ms, heartbeats every %g ms, timeout %g ms)",
			field_get_double(status, "lease_us") / 1000,
			field_get_double(status, "interval_us") / 1000,
			field_get_double(status, "timeout_us") / 1000);
	fputc('\n', out);
}

static void print_arbiter_lines(const struct render *render, const json_t *status)
{
	const json_t *arbiter;
	FILE *out = render->out;

	field_each (arbiter, status, "arbiters") {
		bool known = !field_equals(arbiter, "status", "Unknown");

		text_printf(out, "  arbiter %s: %s", field_get_string(arbiter, "address"),
			    field_equals(arbiter, "status", "Normal") ? "reachable"
			    : known				      ? "no answer"
								      : "not probed yet");
		if (known)
			fprintf(out, " since %s",
				text_timestamp(field_get_int(arbiter, "since_wall_us")));
		if (render->detail)
			fprintf(out, " (%lld of %lld pings answered, round trip %.1f ms)",
				field_get_int(arbiter, "replies"), field_get_int(arbiter, "pings"),
				field_get_double(arbiter, "rtt_us") / 1000);
		fputc('\n', out);
	}
}

static void print_quorum_disk_line(const struct render *render, const json_t *status)
{
	const json_t *disk = field_get_object(status, "quorum_disk");
	const json_t *voted_for = field_get_array(disk, "voted_for");
	const char *problem = field_get_string(disk, "problem");
	FILE *out = render->out;

	if (!disk)
		return;
	text_printf(out, "  quorum disk %s: %s%s%s", field_get_string(disk, "device"),
		    field_equals(disk, "status", "Normal")  ? "answers"
		    : field_equals(disk, "status", "Error") ? "not usable"
							    : "not read yet",
		    *problem ? ": " : "", problem);
	if (json_array_size(voted_for) > 0) {
		fputs(", its vote is held by ", out);
		text_put_joined(out, voted_for, ", ");
	}
	if (render->detail)
		fprintf(out, " (last write and read took %.1f ms, timeout %g ms)",
			field_get_double(disk, "round_us") / 1000,
			field_get_double(disk, "timeout_us") / 1000);
	fputc('\n', out);
}

/*
 * Prints the state of the eBPF heartbeat responder and lease filter. Without --detail, only
 * problems are shown.
 */
static void print_bpf_support_line(const struct render *render, const json_t *status)
{
	const json_t *kernel = field_get_object(status, "ebpf"), *problem;
	const char *reason = field_get_string(kernel, "reason");
	bool on = field_equals(kernel, "state", "on"),
	     refused = field_equals(kernel, "state", "refused");
	json_int_t n = field_get_int(kernel, "interfaces");
	FILE *out = render->out;

	if (refused || *reason || render->detail) {
		fputs("  eBPF datapath: ", out);
		if (on)
			fprintf(out, "on %lld interface%s", n, n == 1 ? "" : "s");
		else
			fputs(refused ? "not available" : "disabled in the configuration", out);
		text_printf(out, "%s%s\n", *reason ? ": " : "", reason);
	}
	field_each (problem, kernel, "unenforced")
		text_printf(out, "  floating IPs are not protected if holdfastd hangs: %s\n",
			    field_get_string(problem, "reason"));
}

static void print_daemon_health_line(const struct render *render, const json_t *status)
{
	static const struct {
		const char *field, *good, *bad;
	} checks[] = {{"realtime", "real-time priority", "no real-time priority"},
		      {"memory_locked", "memory locked", "memory not locked"},
		      {"store_ok", "state directory ok", "state directory cannot be written"}};
	const char *before = "  holdfastd: ";

	for (size_t i = 0; i < sizeof checks / sizeof *checks; i++) {
		bool good = field_get_bool(status, checks[i].field);

		if (good && !render->detail)
			continue;
		fprintf(render->out, "%s%s", before, good ? checks[i].good : checks[i].bad);
		before = ", ";
	}
	fputs(*before == ',' ? "\n" : "", render->out);
}

/*
 * For each group with a problem, lists the nodes on which it has failed, and the node that must be
 * confirmed off before the group can start.
 */
static void print_group_problems(const struct render *render, const json_t *status)
{
	const json_t *group;
	FILE *out = render->out;

	field_each (group, status, "groups") {
		const json_t *failed = field_get_array(group, "failed_on");
		/* If the group is blocked, the reason is already among the notes printed above. */
		bool stated = field_get_object(group, "blocked");
		const char *where = stated ? "" : field_get_string(group, "may_run_on");
		bool has_failed = json_array_size(failed) > 0;

		if (!has_failed && !*where)
			continue;
		text_printf(out, "  - group %s: %s", field_get_string(group, "name"),
			    has_failed ? "failed on " : "");
		text_put_joined(out, failed, ", ");
		if (*where)
			text_printf(out, "%swaits until %s is confirmed off",
				    has_failed ? "; " : "", where);
		else if (field_equals(group, "status", "Online"))
			text_printf(out, ". To clear that: holdfast group start %s",
				    field_get_string(group, "name"));
		fputc('\n', out);
	}
}

static void print_maintenance_notes(const struct render *render, const json_t *verdict)
{
	const json_t *problem;

	field_each (problem, verdict, "problems") {
		const char *reason = field_get_string(problem, "reason");
		json_int_t until = field_get_int(problem, "until_wall_us");

		if (!*field_get_string(problem, "author"))
			continue;
		text_printf(render->out, "  - maintenance of %s %s by %s%s%s%s%s\n",
			    field_get_string(problem, "object_type"),
			    field_get_string(problem, "object"),
			    field_get_string(problem, "author"), until ? ", until " : "",
			    until ? text_timestamp(until) : "", *reason ? ": " : "", reason);
	}
}

void render_health_report(const struct render *render, const json_t *status)
{
	const json_t *health = field_get_object(status, "verdict");
	const char *text = field_get_string(health, "text");

	print_health_line(render, field_get_string(health, "level"), text);
	print_bulleted_messages(render, field_get_array(health, "reasons"), "-", text);
	print_maintenance_notes(render, health);
	print_bulleted_messages(render, field_get_array(status, "warnings"), "!", text);
	print_group_problems(render, status);
	print_members_line(render, status);
	if (render->detail)
		print_lease_line(render, status);
	print_arbiter_lines(render, status);
	print_quorum_disk_line(render, status);
	print_bpf_support_line(render, status);
	print_daemon_health_line(render, status);
}
