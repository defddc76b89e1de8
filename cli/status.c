/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast status, and the option --watch. */
#include "cli/cli.h"

#include "cli/call.h"
#include "cli/render.h"
#include "cli/text.h"
#include "util/clock.h"

#include <string.h>
#include <time.h>

/* ---- --watch ---- */

#define WATCH_DEFAULT_US (2 * USEC_PER_SEC)
#define WATCH_MIN_US	 (100 * USEC_PER_MSEC)

/* Draws over what is there: clearing the screen first would flicker. */
static void redraw(FILE *out, const char *text)
{
	fputs("\x1b[H", out);
	for (const char *s = text; *s;) {
		size_t n = strcspn(s, "\n");

		fwrite(s, 1, n, out);
		fputs("\x1b[K\n", out);
		s += n + (s[n] == '\n');
	}
	fputs("\x1b[J", out);
}

/* One picture, with the agent's absence as a picture too. */
static void show_once(struct cli *cli, const struct cli_args *args, cli_function *picture)
{
	_cleanup_free_ char *text = NULL;
	struct cli inner = *cli;

	inner.out = cli_capture();
	if (!inner.out)
		return; /* no memory now: the next round tries again */
	inner.json_lines = true;
	if (!cli->json) {
		inner.err = inner.out;
		fprintf(inner.out, "%s\n", text_clock((int64_t)clock_wall_us()));
	}
	(void)cli_apart(&inner, picture, args, false);
	text = cli_captured(inner.out);
	if (!text)
		return;
	if (cli->json)
		fputs(text, cli->out);
	else if (cli->terminal)
		redraw(cli->out, text);
	else
		fprintf(cli->out, "%s\n", text);
}

enum cli_exit watch_show(struct cli *cli, const struct cli_args *args, cli_function *picture)
{
	const char *text = cli_value(args, "watch");
	uint64_t us = text && *text ? cli_time(cli, args, "watch", 0) : WATCH_DEFAULT_US;
	struct timespec pause = {(time_t)(us / USEC_PER_SEC), (long)(us % USEC_PER_SEC) * 1000};

	if (!text)
		return picture(cli, args);
	if (us < WATCH_MIN_US)
		cli_usage(cli, "--watch: at least 0.1 seconds");
	for (;;) { /* until a signal ends the program, or nobody reads any more */
		show_once(cli, args, picture);
		if (fflush(cli->out) != 0)
			return CLI_FAILED;
		(void)nanosleep(&pause, NULL);
	}
}

/* ---- status ---- */

struct view_option {
	const char *name;
	void (*render)(const struct render *render, const json_t *status);
	unsigned int parts; /* of render_info() */
};

/* The maps begin with their title, as those who parse them expect; the verdict is for people. */
static const struct view_option views[] = {
	{"summary", render_summary, 0},		 {"groups", render_groups, 0},
	{"heartbeats", render_heartbeats, 0},	 {"monitors", render_monitors, 0},
	{"info", render_info, RENDER_ALL},	 {"cl", render_info, RENDER_CLUSTER},
	{"vol", render_info, RENDER_VOLUMES},	 {"sv", render_info, RENDER_SERVERS},
	{"hb", render_info, RENDER_HEARTBEATS},	 {"grp", render_info, RENDER_GROUPS},
	{"rsc", render_info, RENDER_RESOURCES},	 {"mon", render_info, RENDER_MONITORS},
	{"xcl", render_info, RENDER_EXCLUSIONS},
};

/* What a view is about if it is about one kind; else the row without a kind at the end. */
static const struct render_kind *kind_of(const struct view_option *view)
{
	const struct render_kind *kind = render_kinds;

	while (kind->part && (unsigned int)kind->part != view->parts)
		kind++;
	return kind;
}

static const struct view_option *choose_view(struct cli *cli, const struct cli_args *args)
{
	const struct view_option *chosen = NULL;

	for (size_t i = 0; i < sizeof(views) / sizeof(*views); i++) {
		if (!cli_has(args, views[i].name))
			continue;
		if (chosen)
			cli_usage(cli, "choose one of --%s and --%s", chosen->name, views[i].name);
		chosen = &views[i];
	}
	chosen = chosen ? chosen : &views[0];
	if (args->arg[0] && !kind_of(chosen)->member)
		cli_usage(cli, "--%s takes no name: '%s' is one argument too many", chosen->name,
			  args->arg[0]);
	return chosen;
}

static enum cli_exit level_exit(const json_t *status)
{
	static const struct {
		const char *level;
		enum cli_exit code;
	} levels[] = {{"healthy", CLI_OK}, {"degraded", CLI_FAILED}, {"down", CLI_DOWN}};

	for (size_t i = 0; i < sizeof(levels) / sizeof(*levels); i++)
		if (field_is(field_object(status, "verdict"), "level", levels[i].level))
			return levels[i].code;
	return CLI_UNSAFE; /* "unprotected", or a word that this command does not know */
}

/* Puts the settings of the objects of one kind beside what the status says of them. */
static void add_settings(struct cli *cli, json_t *status, const struct render_kind *of,
			 const char *name)
{
	json_t *parameters = json_pack("{s:s, s:s*}", "kind", of->kind, "name", name);
	const json_t *reply = call_agent(cli, "GetSettings", parameters, CALL_TIMEOUT_US), *object;

	field_each (object, reply, "objects") {
		json_t *row = status;

		if (of->member)
			row = field_find(status, of->member, field_string(object, "name"));
		if (row)
			(void)json_object_set(row, "settings", json_object_get(object, "text"));
	}
}

/* What would protect a cluster better in which nothing is wrong. */
static void print_advice(FILE *out, const json_t *status)
{
	const char *watchdog = field_string(field_object(status, "watchdog"), "state");
	bool fencing = json_array_size(field_array(status, "fencing")) > 0;
	bool arbiter = json_array_size(field_array(status, "arbiters")) > 0 && !fencing &&
		       json_array_size(field_array(status, "servers")) == 2; /* it has a vote */
	const char *programs = arbiter ? "fencing, a third node or a quorum disk" : NULL;
	bool link = heartbeat_count(status) == 1;

	if (json_array_size(field_array(status, "servers")) < 2)
		return;
	if (!arbiter && !fencing && strcmp(watchdog, "off") == 0)
		programs = "fencing or a watchdog";
	if (!link && !programs)
		return;
	fprintf(out, "  for full protection: %s%s%s%s\n",
		link ? "a second network for heartbeats (links)" : "", link && programs ? "; " : "",
		programs ? programs : "", programs ? ", before it runs programs" : "");
}

/* Asks once and prints to cli->out. */
static enum cli_exit show(struct cli *cli, const struct cli_args *args)
{
	const struct view_option *view = choose_view(cli, args);
	const struct render_kind *kind = kind_of(view);
	const char *name = args->arg[0];
	const struct render render = {.out = cli->out,
				      .color = cli->color,
				      .long_names = cli_has(args, "long"),
				      .detail = cli_has(args, "detail"),
				      .parts = view->parts,
				      .only = name};
	/* maps begin with their title, as those who parse them expect */
	FILE *say = view->render == render_summary && !cli->json ? cli->out : cli->err;
	json_t *status = call_status_to_show(cli, cli_has(args, "local") ? NULL : say);

	if (name && !field_find(status, kind->member, name))
		cli_fail(cli, CLI_FAILED, "NoSuchObject", "there is no %s '%s'", kind->kind, name);
	for (const struct render_kind *k = render_kinds; k->part && render.detail; k++)
		if (k->kind && view->parts & k->part)
			add_settings(cli, status, k, name);
	if (cli->json) { /* of one kind only its list */
		json_t *rows = kind->member ? render_select(status, kind, name) : NULL;

		cli_print_json(cli,
			       rows ? json_pack("{s:o}", kind->member, rows) : json_incref(status));
		return level_exit(status);
	}
	if (view->render == render_summary) {
		render_verdict(&render, status);
		print_advice(cli->out, status);
	}
	view->render(&render, status);
	return level_exit(status);
}

enum cli_exit cli_status(struct cli *cli, const struct cli_args *args)
{
	(void)choose_view(cli, args); /* a wrong command line is no picture */
	return watch_show(cli, args, show);
}
