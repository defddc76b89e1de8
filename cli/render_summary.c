/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The summary. Every ':' stands in column 22:
 *    *name .......: Online           	three blanks and '*' (this node) or a blank; name, a
 *					blank and dots fill 17 columns
 *       name      : Normal           comment	six blanks, name in 15 columns
 *     name        : Normal            		monitors: four blanks, name in 17 columns
 */
#include "cli/render.h"

#include "cli/text.h"

#include <string.h>
#include <strings.h>

#define HEAD_WIDTH    17
#define MONITOR_WIDTH 18 /* of a monitor's status */

/* Whether the server could be switched off, and whether that is being done. */
static void fencing_item(const struct render *render, const json_t *status, const json_t *server)
{
	const json_t *row = render_fencing_of(status, field_string(server, "name"));

	if (!row)
		return;
	render_item_status(render, "fence", field_string(row, "check"));
	if (!render_fence_state(render, row))
		text_print(render->out, "Fencing devices%s%s",
			   *field_string(row, "verification") ? ", " : "",
			   field_string(row, "verification"));
	fputc('\n', render->out);
}

static void servers(const struct render *render, const json_t *status)
{
	const json_t *server;
	struct heartbeat h;

	fputs("  <server>\n", render->out);
	field_each (server, status, "servers") {
		render_head(render, server, field_string(server, "status"));
		for (unsigned int i = 0; heartbeat_get(status, i, &h); i++)
			render_item(render, h.name, heartbeat_status(status, server, i), h.comment);
		fencing_item(render, status, server);
	}
}

static void groups(const struct render *render, const json_t *status)
{
	const json_t *group, *name;

	fputs("  <group>\n", render->out);
	field_each (group, status, "groups") {
		const char *current = field_string(group, "current");

		render_head(render, group, field_string(group, "status"));
		render_item_name(render, "current");
		text_print(render->out, "%s\n", *current ? current : "None");
		field_each (name, group, "resources") {
			const char *text = json_string_value(name);
			const json_t *resource = field_find(status, "resources", text ? text : "");

			render_item(render, text, field_string(resource, "status"),
				    field_string(resource, "comment"));
		}
	}
}

/* As long as there are any. */
static void volumes(const struct render *render, const json_t *status)
{
	const json_t *volume, *copy;

	if (json_array_size(json_object_get(status, "volumes")))
		fputs("  <volume>\n", render->out);
	field_each (volume, status, "volumes") {
		render_head(render, volume, field_string(volume, "status"));
		field_each (copy, volume, "copies") {
			render_item_name(render, field_string(copy, "server"));
			render_copy(render, copy);
			fputc('\n', render->out);
		}
		copy = json_object_get(volume, "pair");
		if (!json_is_object(copy))
			continue;
		render_item_name(render, *field_string(copy, "site") ? field_string(copy, "site")
								     : "(no site yet)");
		render_copy(render, copy);
		fputc('\n', render->out);
	}
}

static void databases(const struct render *render, const json_t *status)
{
	const json_t *database, *copy;

	if (json_array_size(json_object_get(status, "databases")))
		fputs("  <database>\n", render->out);
	field_each (database, status, "databases") {
		render_head(render, database, field_string(database, "status"));
		field_each (copy, database, "copies") {
			const char *server = field_string(copy, "server");
			bool primary = field_is(database, "current", server);

			render_item_name(render, server);
			render_copy(render, copy);
			if (primary)
				fputs(", primary", render->out);
			else if (json_is_integer(json_object_get(database, "behind_bytes")))
				fprintf(render->out, ", standby, lag %lld bytes",
					field_integer(database, "behind_bytes"));
			fputc('\n', render->out);
		}
	}
}

static void monitors(const struct render *render, const json_t *status)
{
	const json_t *monitor;

	fputs("  <monitor>\n", render->out);
	field_each (monitor, status, "monitors") {
		fputs("    ", render->out);
		text_put_column(render->out, field_string(monitor, "name"),
				render_cut(render, HEAD_WIDTH), HEAD_WIDTH);
		fputs(": ", render->out);
		render_status(render, field_string(monitor, "status"), MONITOR_WIDTH);
		fputc('\n', render->out);
	}
}

void render_summary(const struct render *render, const json_t *status)
{
	render_title(render, 24, "  CLUSTER STATUS  ", 27);
	render_cluster_line(render, status);
	servers(render, status);
	groups(render, status);
	volumes(render, status);
	databases(render, status);
	monitors(render, status);
	render_end(render);
}

/* ---- before it: the verdict, and what a person should know ---- */

static void verdict_line(const struct render *render, const char *level, const char *text)
{
	enum text_color color = strcmp(level, "healthy") == 0	 ? TEXT_GOOD
				: strcmp(level, "degraded") == 0 ? TEXT_WARNING
								 : TEXT_BAD;
	size_t n = strlen(level);

	if (n > 0 && strncasecmp(text, level, n) == 0) /* the sentence begins with it */
		level = "";
	else if (n == 0)
		level = "unknown";
	text_print_color(render->out, render->color, color, "%s%s%s", level,
			 *level && *text ? ": " : "", text);
	fputc('\n', render->out);
}

static void lines(const struct render *render, const json_t *texts, const char *mark,
		  const char *but)
{
	for (size_t i = 0; i < json_array_size(texts); i++) {
		const char *text = json_string_value(json_array_get(texts, i));

		if (text && strcmp(text, but) != 0)
			text_print(render->out, "  %s %s\n", mark, text);
	}
}

static void members_line(const struct render *render, const json_t *status)
{
	const json_t *view = field_object(status, "view");
	FILE *out = render->out;

	if (!view) {
		text_print(out, "  members: none, node %s is not in the cluster\n",
			   field_string(status, "self"));
		return;
	}
	fputs("  members: ", out);
	text_put_names(out, field_array(view, "members"), " ");
	fprintf(out, " (%lld of %lld votes, %s", field_integer(status, "votes_view"),
		field_integer(status, "votes_total"),
		field_bool(status, "quorate") ? "quorum" : "no quorum");
	if (render->detail)
		text_print(out, ", epoch %lld of %s", field_integer(view, "epoch"),
			   field_string(view, "coordinator"));
	fputs(")\n", out);
}

static void lease_line(const struct render *render, const json_t *status)
{
	bool valid = field_bool(status, "lease_valid");
	FILE *out = render->out;

	text_print(out, "  node %s may %srun groups", field_string(status, "self"),
		   valid ? "" : "not ");
	if (render->detail && valid)
		fprintf(out, " for %.0f ms more", field_number(status, "lease_left_us") / 1000);
	if (render->detail)
		fprintf(out, " (lease %g ms, heartbeats every %g ms, timeout %g ms)",
			field_number(status, "lease_us") / 1000,
			field_number(status, "interval_us") / 1000,
			field_number(status, "timeout_us") / 1000);
	fputc('\n', out);
}

static void arbiter_lines(const struct render *render, const json_t *status)
{
	const json_t *arbiter;
	FILE *out = render->out;

	field_each (arbiter, status, "arbiters") {
		bool known = !field_is(arbiter, "status", "Unknown");

		text_print(out, "  arbiter %s: %s", field_string(arbiter, "address"),
			   field_is(arbiter, "status", "Normal") ? "answers"
			   : known				 ? "no answer"
								 : "not asked yet");
		if (known)
			fprintf(out, " since %s",
				text_clock(field_integer(arbiter, "since_wall_us")));
		if (render->detail)
			fprintf(out, " (%lld of %lld questions answered, round trip %.1f ms)",
				field_integer(arbiter, "answered"), field_integer(arbiter, "asked"),
				field_number(arbiter, "rtt_us") / 1000);
		fputc('\n', out);
	}
}

static void disk_line(const struct render *render, const json_t *status)
{
	const json_t *disk = field_object(status, "quorum_disk");
	const json_t *voted_for = field_array(disk, "voted_for");
	const char *problem = field_string(disk, "problem");
	FILE *out = render->out;

	if (!disk)
		return;
	text_print(out, "  quorum disk %s: %s%s%s", field_string(disk, "device"),
		   field_is(disk, "status", "Normal")  ? "answers"
		   : field_is(disk, "status", "Error") ? "not usable"
						       : "not read yet",
		   *problem ? ": " : "", problem);
	if (json_array_size(voted_for) > 0) {
		fputs(", its vote is with ", out);
		text_put_names(out, voted_for, ", ");
	}
	if (render->detail)
		fprintf(out, " (newest write and read %.1f ms, timeout %g ms)",
			field_number(disk, "round_us") / 1000,
			field_number(disk, "timeout_us") / 1000);
	fputc('\n', out);
}

/* Without details only what is wrong. */
static void kernel_line(const struct render *render, const json_t *status)
{
	const json_t *kernel = field_object(status, "kernel"), *problem;
	const char *reason = field_string(kernel, "reason");
	bool on = field_is(kernel, "state", "on"), refused = field_is(kernel, "state", "refused");
	json_int_t n = field_integer(kernel, "interfaces");
	FILE *out = render->out;

	if (refused || *reason || render->detail) {
		fputs("  kernel support: ", out);
		if (on)
			fprintf(out, "on %lld interface%s", n, n == 1 ? "" : "s");
		else
			fputs(refused ? "not available" : "off, by the configuration", out);
		text_print(out, "%s%s\n", *reason ? ": " : "", reason);
	}
	field_each (problem, kernel, "unenforced")
		text_print(out, "  floating IPs are not protected if holdfastd hangs: %s\n",
			   field_string(problem, "reason"));
}

static void daemon_line(const struct render *render, const json_t *status)
{
	static const struct {
		const char *field, *good, *bad;
	} facts[] = {{"realtime", "real-time priority", "no real-time priority"},
		     {"memory_locked", "memory locked", "memory not locked"},
		     {"store_ok", "state directory ok", "state directory cannot be written"}};
	const char *before = "  holdfastd: ";

	for (size_t i = 0; i < sizeof facts / sizeof *facts; i++) {
		bool good = field_bool(status, facts[i].field);

		if (good && !render->detail)
			continue;
		fprintf(render->out, "%s%s", before, good ? facts[i].good : facts[i].bad);
		before = ", ";
	}
	fputs(*before == ',' ? "\n" : "", render->out);
}

/* Where a group cannot go, and what it waits for. */
static void group_lines(const struct render *render, const json_t *status)
{
	const json_t *group;
	FILE *out = render->out;

	field_each (group, status, "groups") {
		const json_t *failed = field_array(group, "failed_on");
		bool stated = field_object(group, "blocked"); /* its reason is among those above */
		const char *where = stated ? "" : field_string(group, "may_run_on");
		bool has_failed = json_array_size(failed) > 0;

		if (!has_failed && !*where)
			continue;
		text_print(out, "  - group %s: %s", field_string(group, "name"),
			   has_failed ? "failed on " : "");
		text_put_names(out, failed, ", ");
		if (*where)
			text_print(out, "%swaits until %s is confirmed off", has_failed ? "; " : "",
				   where);
		fputc('\n', out);
	}
}

void render_verdict(const struct render *render, const json_t *status)
{
	const json_t *verdict = field_object(status, "verdict");
	const char *text = field_string(verdict, "text");

	verdict_line(render, field_string(verdict, "level"), text);
	lines(render, field_array(verdict, "reasons"), "-", text);
	lines(render, field_array(status, "warnings"), "!", text);
	group_lines(render, status);
	members_line(render, status);
	lease_line(render, status);
	arbiter_lines(render, status);
	disk_line(render, status);
	kernel_line(render, status);
	daemon_line(render, status);
}
