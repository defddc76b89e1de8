/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Renders the fence devices of each node, the results of their checks, and fence operations in
 * progress. As in the summary, the ':' is in column 22. Messages from devices appear below their
 * line.
 */
#include "cli/render/render.h"
#include "cli/text.h"
#include "lib/util/time.h"

#include <string.h>

#define TEXT_LEFT  23 /* Indentation of continuation lines. */
#define TEXT_RIGHT 80

/* Prints a text, wrapped and indented by `left` columns. Prints nothing if the text is empty. */
static void print_indented_text(FILE *out, const char *text, size_t left)
{
	if (!*text)
		return;
	text_put_repeated(out, ' ', left);
	text_put_wrapped(out, text, left, TEXT_RIGHT);
	fputc('\n', out);
}

/* ---- Fence operations ---- */

bool render_fence_operation_state(const struct render *render, const json_t *row)
{
	const char *state = field_get_string(row, "state"), *by = field_get_string(row, "executor");
	json_int_t wait_us = field_get_int(row, "wait_us");
	const char *wait = wait_us > 0 ? text_duration(wait_us) : "";
	FILE *out = render->out;

	by = *by ? by : "nobody";
	if (strcmp(state, "delayed") == 0) {
		text_printf(out, "to be fenced by %s %s%s", by, wait_us > 0 ? "in " : "at once",
			    wait);
	} else if (strcmp(state, "running") == 0) {
		text_printf(out, "being fenced by %s", by);
		if (field_get_int(row, "level") > 0)
			fprintf(out, ", level %lld, attempt %lld", field_get_int(row, "level"),
				field_get_int(row, "attempt"));
	} else if (strcmp(state, "failed") == 0) {
		text_printf(out, "fencing by %s failed%s%s", by,
			    wait_us > 0 ? ", next attempt in " : "", wait);
	} else if (strcmp(state, "confirmed") == 0) {
		text_printf(out, "fenced by %s", by);
	} else {
		return false;
	}
	return true;
}

/* ---- Fencing information within other status views ---- */

const json_t *render_find_node_fencing(const json_t *status, const char *server)
{
	const json_t *row;

	field_each (row, status, "fencing")
		if (field_equals(row, "node", server))
			break;
	return row;
}

static void print_watchdog_state(const struct render *render, const json_t *status)
{
	const json_t *watchdog = field_get_object(status, "watchdog");
	const char *state = field_get_string(watchdog, "state");
	FILE *out = render->out;

	if (!watchdog || strcmp(state, "off") == 0)
		return;
	text_printf(out, "\n  [watchdog : %s]\n", *state ? state : "unknown");
	if (*field_get_string(watchdog, "device"))
		text_printf(out, "    %s (%s), %g s\n", field_get_string(watchdog, "device"),
			    field_get_string(watchdog, "identity"),
			    field_get_double(watchdog, "timeout_us") / 1e6);
	print_indented_text(out, field_get_string(watchdog, "text"), 4);
}

void render_fence_checks_and_watchdog(const struct render *render, const json_t *status)
{
	const json_t *server;
	size_t n = 0;

	field_each (server, status, "nodes") {
		const json_t *row =
			render_find_node_fencing(status, field_get_string(server, "name"));

		if (!row)
			continue;
		if (n++ == 0)
			fputs("\n  [fencing devices]\n", render->out);
		fprintf(render->out, "    server%zu : ", server_i);
		render_colored_status(render, field_get_string(row, "check"), 0);
		if (*field_get_string(row, "check_text")) {
			fputs(", ", render->out);
			text_put_wrapped(render->out, field_get_string(row, "check_text"), 22,
					 TEXT_RIGHT);
		}
		fputc('\n', render->out);
	}
	print_watchdog_state(render, status);
}

/* ---- fence status ---- */

/*
 * Prints how long ago `wall_us` was. If it is in the future, as happens after the clock has been
 * set back, prints the date and time instead.
 */
static void print_relative_time(const struct render *render, const json_t *fencing,
				json_int_t wall_us)
{
	int64_t us = time_diff_saturated_us(wall_us, field_get_int(fencing, "now_wall_us"));

	if (us < 0)
		fprintf(render->out, "at %s", text_timestamp(wall_us));
	else
		fprintf(render->out, "%s ago", text_duration(us));
}

/* Prints the result and time of the latest check of one fence device by the queried node. */
static void print_device_check(const struct render *render, const json_t *fencing,
			       const json_t *row, const char *label)
{
	json_int_t wall_us = field_get_int(row, "checked_wall_us");
	json_int_t off_us = field_get_int(row, "longest_off_us");

	render_item_status(render, label, field_get_string(row, "status"));
	text_put_escaped(render->out, field_get_string(row, "name"));
	if (wall_us > 0) {
		fputs(", ", render->out);
		print_relative_time(render, fencing, wall_us);
		fprintf(render->out, ", %s", text_duration(field_get_int(row, "took_us")));
	}
	if (off_us > 0)
		fprintf(render->out, "; off %s", text_duration(off_us));
	fputc('\n', render->out);
	if (!field_equals(row, "status", "Normal"))
		print_indented_text(render->out, field_get_string(row, "text"), TEXT_LEFT);
}

static void print_fence_devices(const struct render *render, const json_t *fencing,
				const json_t *target)
{
	const json_t *level, *row;
	char label[128];

	field_each (level, target, "levels")
		field_each (row, level, "devices") {
			snprintf(label, sizeof(label), row_i == 0 ? "level%zu" : "level%zu and",
				 level_i + 1);
			print_device_check(render, fencing, row, label);
		}
	field_each (row, target, "checks") {
		snprintf(label, sizeof(label), "from %.100s", field_get_string(row, "node"));
		render_summary_item(render, label, field_get_string(row, "status"), "");
	}
}

/* Prints whether and how the node's fence devices have been verified. */
static void print_verification_state(const struct render *render, const json_t *target)
{
	static const char *const meanings[][2] = {
		{"unverified", "no, so the fence devices cannot confirm that the node is off"},
		{"reads-off", "no, a device reports power off for the running node"},
		{"wrong-machine", "no, a fence device controls the wrong machine"},
		{"test-failed", "no, fencing or the power-cycle test failed"},
		{"script",
		 "not independently; Holdfast relies on the result of the fencing script"},
		{"seen-on", "yes, the devices reported power on while the node was running"},
		{"identified",
		 "yes, the devices reported power on and the correct machine identity"},
		{"power-cycled", "by a power-cycle test"},
	};

	if (json_array_size(field_get_array(target, "levels")) == 0)
		return;
	for (size_t i = 0; i < sizeof meanings / sizeof *meanings; i++)
		if (field_equals(target, "verification", meanings[i][0])) {
			render_item_name(render, "verified");
			fprintf(render->out, "%s\n", meanings[i][1]);
		}
	print_indented_text(render->out, field_get_string(target, "fault"), TEXT_LEFT);
	if (*field_get_string(target, "on_failure")) {
		render_item_name(render, "power");
		fputs("not switched on again\n", render->out);
		print_indented_text(render->out, field_get_string(target, "on_failure"), TEXT_LEFT);
	}
}

static void print_fence_operation(const struct render *render, const json_t *fencing,
				  const json_t *target)
{
	const char *state = field_get_string(target, "state");
	FILE *out = render->out;

	if (*state && strcmp(state, "idle") != 0) {
		render_item_name(render, "operation");
		if (!render_fence_operation_state(render, target))
			text_put_escaped(out, state);
		fputc('\n', out);
	}
	if (field_get_int(target, "failure_wall_us") > 0) {
		render_item_name(render, "last failure");
		print_relative_time(render, fencing, field_get_int(target, "failure_wall_us"));
		fputc('\n', out);
		print_indented_text(out, field_get_string(target, "failure_text"), TEXT_LEFT);
	}
}

/*
 * Prints whether the node has been confirmed off. Each start of the node's daemon increases the
 * incarnation number. A number above the fenced incarnation therefore means that the node is
 * running again.
 */
static void print_confirmed_off_state(const struct render *render, const json_t *target)
{
	json_int_t off = field_get_int(target, "off"),
		   incarnation = field_get_int(target, "incarnation");
	FILE *out = render->out;

	if (off > 0) {
		render_item_name(render, "state");
		fprintf(out, "%s%s%s\n", off >= incarnation ? "" : "was ",
			field_get_bool(target, "confirmed_by_admin")
				? "confirmed off by an administrator"
				: "fenced by its devices",
			off >= incarnation ? "" : ", runs again");
	}
	if (field_get_bool(target, "votes_discounted")) {
		render_item_name(render, "quorum");
		fputs("the remaining half has quorum\n", out);
	}
}

/* Tells the administrator what to do after fencing has failed. */
static void print_failure_advice(const struct render *render, const json_t *target)
{
	char text[512];

	if (!field_equals(target, "state", "failed"))
		return;
	snprintf(text, sizeof(text),
		 "No device confirmed power off (attempts: %lld). The groups of the node stay "
		 "down. Repair a fence device, or make sure the node is off and run: holdfast "
		 "fence confirm %.64s",
		 field_get_int(target, "rounds"), field_get_string(target, "name"));
	print_indented_text(render->out, text, TEXT_LEFT);
}

static void print_takeover_policy(FILE *out, const json_t *fencing)
{
	fprintf(out, "  Takeover: %s\n",
		field_equals(fencing, "takeover", "fence")
			? "only from a node that is confirmed off or has stopped cleanly"
			: "after the failed node's lease has expired or the node is fenced");
	if (field_get_bool(fencing, "tie_breaking"))
		fputs("  Halves  : if the cluster is split into equal halves, one half fences the "
		      "other\n",
		      out);
	if (field_get_bool(fencing, "even_split"))
		fprintf(out, "  Now     : split into equal halves%s\n",
			field_get_bool(fencing, "lease_by_even_split")
				? "; the groups on this node keep running"
				: "");
}

void render_fence_status(const struct render *render, const json_t *fencing)
{
	const json_t *target;

	render_title(render, 23, "  FENCING INFORMATION  ", 23);
	render_cluster_line(render, fencing);
	print_takeover_policy(render->out, fencing);
	fputs("  <server>\n", render->out);
	field_each (target, fencing, "nodes") {
		if (render->only && !field_equals(target, "name", render->only))
			continue;
		render_summary_heading(render, target, field_get_string(target, "check"));
		print_fence_devices(render, fencing, target);
		print_verification_state(render, target);
		print_fence_operation(render, fencing, target);
		print_confirmed_off_state(render, target);
		print_failure_advice(render, target);
	}
	render_closing_separator_line(render);
}

/* ---- fence history ---- */

static void print_history_entry(const struct render *render, const json_t *row)
{
	bool ok = field_get_bool(row, "ok");
	const char *result = !ok				     ? "failed"
			     : field_equals(row, "operation", "off") ? "confirmed"
								     : "done";
	FILE *out = render->out;
	const json_t *step;

	text_printf(out, "%s  %-8s  %-6s  %-9s  %s, level %lld, %s\n",
		    text_timestamp(field_get_int(row, "wall_us")), field_get_string(row, "node"),
		    field_get_string(row, "operation"), result,
		    text_duration(field_get_int(row, "took_us")), field_get_int(row, "level"),
		    field_get_string(row, "by"));
	if (render->detail || !ok)
		print_indented_text(out, field_get_string(row, "text"), 21);
	field_each (step, render->detail ? row : NULL, "steps") {
		text_printf(out, "%-21s%s %s: %s, %s\n", "", field_get_string(step, "device"),
			    field_get_string(step, "step"),
			    field_get_bool(step, "ok") ? "ok" : "failed",
			    text_duration(field_get_int(step, "took_us")));
		print_indented_text(out, field_get_string(step, "text"), 23);
	}
}

/* Prints the fence operations with the oldest first, like the event log. */
void render_fence_history(const struct render *render, const json_t *reply)
{
	const json_t *rows = field_get_array(reply, "operations");

	for (size_t i = json_array_size(rows); i-- > 0;)
		print_history_entry(render, json_array_get(rows, i));
}
