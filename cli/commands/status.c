/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast status, and the option --watch. */
#include "cli/cli.h"

#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/render/render.h"
#include "cli/text.h"
#include "include/ipc/witness.h"
#include "lib/util/clock.h"
#include "lib/util/program.h"

#include <errno.h>
#include <string.h>
#include <time.h>

/* ---- --watch ---- */

#define WATCH_DEFAULT_US (2 * USEC_PER_SEC)
#define WATCH_MIN_US	 (100 * USEC_PER_MSEC)

/*
 * Writes `text` over the previous contents of the screen. Clearing the screen first would cause
 * flicker.
 */
static void redraw_screen(FILE *out, const char *text)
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

/*
 * Performs one refresh for --watch. `draw` runs in a child process, so that an error such as a
 * missing agent is displayed and does not end the command.
 */
static void draw_watch_frame(struct cli *cli, const struct cli_args *args, cli_function *draw)
{
	_cleanup_free_ char *text = NULL;
	struct cli inner = *cli;

	inner.out = cli_capture_open();
	if (!inner.out)
		return; /* Out of memory; the next refresh will try again. */
	inner.json_lines = true;
	if (!cli->json) {
		inner.err = inner.out;
		fprintf(inner.out, "%s\n", text_timestamp((int64_t)clock_wall_us()));
	}
	(void)cli_run_function_in_child(&inner, draw, args, false);
	text = cli_capture_finish(inner.out);
	if (!text)
		return;
	if (cli->json)
		fputs(text, cli->out);
	else if (cli->terminal)
		redraw_screen(cli->out, text);
	else
		fprintf(cli->out, "%s\n", text);
}

enum cli_exit cli_show_once_or_periodically(struct cli *cli, const struct cli_args *args,
					    cli_function *draw)
{
	const char *text = cli_option_value(args, "watch");
	uint64_t us =
		text && *text ? cli_option_duration_us(cli, args, "watch", 0) : WATCH_DEFAULT_US;
	struct timespec pause = {(time_t)(us / USEC_PER_SEC), (long)(us % USEC_PER_SEC) * 1000};

	if (!text)
		return draw(cli, args);
	if (us < WATCH_MIN_US)
		cli_usage_error(cli, "--watch: the interval must be at least 0.1 seconds");
	for (;;) { /* Runs until a signal arrives or the output is closed. */
		draw_watch_frame(cli, args, draw);
		if (fflush(cli->out) != 0)
			return CLI_FAILED;
		(void)nanosleep(&pause, NULL);
	}
}

/* ---- status ---- */

struct view_option {
	const char *name;
	void (*render)(const struct render *render, const json_t *status);
	unsigned int parts; /* Sections for render_config_list() to show, as render_part bits. */
};

/* The map itself has the format of CLUSTERPRO, which clpstat prints without a legend. */
static void render_heartbeats_with_legend(const struct render *render, const json_t *status)
{
	render_heartbeat_map(render, status);
	fputs("\nEach table shows which nodes the node in its heading can hear.\n"
	      "  serverN  a node, as listed at the top; * marks the queried node\n"
	      "  lanhbN   heartbeats of holdfastd on network link N\n"
	      "  lankhbN  replies of the eBPF heartbeat responder on network link N\n"
	      "  diskhb1  heartbeats on the quorum disk\n"
	      "  o working, x failed, - unused or not known to the queried node\n",
	      render->out);
}

/*
 * The views of `holdfast status`, by option name. The first is the default. The overview and the
 * summary begin with the cluster health line. The map views omit that line, because scripts expect
 * their title first.
 */
static const struct view_option views[] = {
	{NULL, render_overview, 0},
	{"summary", render_status_summary, 0},
	{"groups", render_group_map, 0},
	{"heartbeats", render_heartbeats_with_legend, 0},
	{"monitors", render_monitor_map, 0},
	{"info", render_config_list, RENDER_ALL},
	{"cl", render_config_list, RENDER_CLUSTER},
	{"vol", render_config_list, RENDER_VOLUMES},
	{"sv", render_config_list, RENDER_SERVERS},
	{"hb", render_config_list, RENDER_HEARTBEATS},
	{"grp", render_config_list, RENDER_GROUPS},
	{"rsc", render_config_list, RENDER_RESOURCES},
	{"mon", render_config_list, RENDER_MONITORS},
	{"xcl", render_config_list, RENDER_EXCLUSIONS},
};

/*
 * Returns the type of object that the view lists. If the view does not list exactly one type,
 * returns the terminating entry of render_kinds.
 */
static const struct render_kind *get_object_kind_listed_by_view(const struct view_option *view)
{
	const struct render_kind *kind = render_kinds;

	while (kind->part && (unsigned int)kind->part != view->parts)
		kind++;
	return kind;
}

static const struct view_option *parse_view_option(struct cli *cli, const struct cli_args *args)
{
	const struct view_option *chosen = NULL;

	for (size_t i = 1; i < sizeof(views) / sizeof(*views); i++) {
		if (!cli_has_option(args, views[i].name))
			continue;
		if (chosen)
			cli_usage_error(cli, "choose one of --%s and --%s", chosen->name,
					views[i].name);
		chosen = &views[i];
	}
	if (!chosen)
		return &views[0];
	if (args->arg[0] && !get_object_kind_listed_by_view(chosen)->member)
		cli_usage_error(cli,
				"--%s does not accept an object name: unexpected argument '%s'",
				chosen->name, args->arg[0]);
	return chosen;
}

static enum cli_exit health_to_exit_code(const json_t *status)
{
	static const struct {
		const char *level;
		enum cli_exit code;
	} levels[] = {{"healthy", CLI_OK}, {"maintenance", CLI_FAILED}, {"degraded", CLI_FAILED}};

	for (size_t i = 0; i < sizeof(levels) / sizeof(*levels); i++)
		if (field_equals(field_get_object(status, "verdict"), "level", levels[i].level))
			return levels[i].code;
	return CLI_DOWN; /* "down", "no quorum", or a level that this version does not know. */
}

/* Adds the settings of all objects of one kind to their status entries. */
static void add_object_settings_to_status(struct cli *cli, json_t *status,
					  const struct render_kind *kind, const char *name)
{
	json_t *parameters = json_pack("{s:s, s:s*}", "kind", kind->kind, "name", name);
	const json_t *reply = call_agent(cli, "GetSettings", parameters, CALL_TIMEOUT_US), *object;

	field_each (object, reply, "objects") {
		json_t *row = status;

		if (kind->member)
			row = field_find_by_name(status, kind->member,
						 field_get_string(object, "name"));
		if (row)
			(void)json_object_set(row, "settings", json_object_get(object, "text"));
	}
}

/* Prints suggestions for making a healthy cluster more fault-tolerant. */
static void print_protection_advice(FILE *out, const json_t *status)
{
	const char *watchdog = field_get_string(field_get_object(status, "watchdog"), "state");
	bool fencing = json_array_size(field_get_array(status, "fencing")) > 0;
	/* True for a two-node cluster without fencing, whose tie-breaker is an arbiter. */
	bool arbiter = json_array_size(field_get_array(status, "arbiters")) > 0 && !fencing &&
		       json_array_size(field_get_array(status, "nodes")) == 2;
	const char *purpose = arbiter ? " (needed for services other than floating IPs)"
				      : " (needed for services that are not isolated)";
	const char *programs = arbiter ? "fencing, a third node or a quorum disk" : NULL;
	bool link = heartbeat_link_count(status) == 1;

	if (json_array_size(field_get_array(status, "nodes")) < 2)
		return;
	if (call_status_has_problem(status, "manual-mode")) {
		programs = "fencing, a third node or a quorum disk";
		purpose = " (needed for automatic failover)";
	} else if (!arbiter && !fencing && strcmp(watchdog, "off") == 0) {
		programs = "fencing or a watchdog";
	}
	if (!link && !programs)
		return;
	fprintf(out, "  for full protection, add %s%s%s%s\n",
		link ? "a second network for heartbeats (links)" : "", link && programs ? "; " : "",
		programs ? programs : "", programs ? purpose : "");
}

/* Monitoring systems accept only the exit codes 0 to 3, of which 3 means "unknown". */
static json_t *get_status_or_exit(struct cli *cli, FILE *notice)
{
	json_t *status;

	cli->keep_going = true;
	status = call_get_display_status(cli, notice);
	cli->keep_going = false;
	if (!status)
		(void)cli_exit_unless_keep_going(cli, cli->failure == CLI_DENIED ? CLI_NO_AGENT
										 : cli->failure);
	return status;
}

/* Queries the status once and prints it to cli->out. */
static enum cli_exit print_status_view(struct cli *cli, const struct cli_args *args)
{
	const struct view_option *view = parse_view_option(cli, args);
	const struct render_kind *kind = get_object_kind_listed_by_view(view);
	const char *name = args->arg[0];
	const struct render render = {.out = cli->out,
				      .color = cli->color,
				      .long_names = cli_has_option(args, "long"),
				      .detail = cli_has_option(args, "detail"),
				      .parts = view->parts,
				      .only = name};
	bool overview = view->render == render_overview;
	bool verdict = overview || view->render == render_status_summary;
	/* The output of a map view must start with its title, so notices go to standard error. */
	FILE *notice = verdict && !cli->json ? cli->out : cli->err;
	json_t *status = get_status_or_exit(cli, cli_has_option(args, "local") ? NULL : notice);

	if (name && overview) {
		json_t *related = *name ? render_select_related(status, name) : NULL;

		if (!related)
			cli_fail_exit(
				cli, CLI_FAILED, "NoSuchObject",
				"there is no group, node, resource, monitor or floating IP '%s'",
				name);
		if (cli->json)
			(void)json_object_update(status, related);
	}
	if (name && !overview && !field_find_by_name(status, kind->member, name))
		cli_fail_exit(cli, CLI_FAILED, "NoSuchObject", "there is no %s '%s'", kind->kind,
			      name);
	for (const struct render_kind *k = render_kinds; k->part && render.detail; k++)
		if (k->kind && view->parts & k->part)
			add_object_settings_to_status(cli, status, k, name);
	if (cli->json) { /* If the view lists one type of object, print only those objects. */
		json_t *rows = kind->member ? render_select_objects(status, kind, name) : NULL;

		cli_print_json(cli,
			       rows ? json_pack("{s:o}", kind->member, rows) : json_incref(status));
		return health_to_exit_code(status);
	}
	if (verdict) {
		render_health_report(&render, status);
		print_protection_advice(cli->out, status);
	}
	view->render(&render, status);
	return health_to_exit_code(status);
}

/* Returns whether this machine has a witness, and is not itself a node of any cluster. */
static bool is_only_a_witness(const struct cli *cli)
{
	const char *state_dir = getenv(WITNESS_STATE_DIR_VARIABLE);

	if (cli->host || strcmp(cli->socket, VARLINK_SOCKET_PATH) != 0)
		return false;
	if (access(cli->socket, F_OK) >= 0 || errno != ENOENT)
		return false;
	if (access(CLI_DEFAULT_CONFIG, F_OK) >= 0 || errno != ENOENT)
		return false;
	return access(state_dir ? state_dir : WITNESS_STATE_DIR, F_OK) >= 0;
}

static enum cli_exit print_witness_status(struct cli *cli, const struct cli_args *)
{
	char *argv[] = {(char *)WITNESS_PROGRAM, (char *)"status", NULL, NULL};
	char reason[PROGRAM_REASON_SIZE];
	int r;

	if (cli->json)
		argv[2] = (char *)"--json";
	(void)fflush(NULL);
	r = program_run_and_wait(argv, STDIN_FILENO, fileno(cli->out), fileno(cli->err));
	if (r < 0)
		return cli_report_error(cli, CLI_NO_AGENT, "NoTool", "cannot run %s: %s",
					WITNESS_PROGRAM, program_strerror(r, reason));
	return (enum cli_exit)r;
}

enum cli_exit cli_show_status(struct cli *cli, const struct cli_args *args)
{
	const struct view_option *view = parse_view_option(cli, args); /* before --watch starts */

	/* With --local, the caller asks for holdfastd, and expects the status in its format. */
	if (view == &views[0] && !args->arg[0] && !cli_has_option(args, "local") &&
	    is_only_a_witness(cli))
		return cli_show_once_or_periodically(cli, args, print_witness_status);
	return cli_show_once_or_periodically(cli, args, print_status_view);
}

/* ---- group is-active ---- */

enum cli_exit cli_group_is_active(struct cli *cli, const struct cli_args *args)
{
	/* Another member cannot know whether this node still has its lease. */
	const json_t *status = call_get_status(cli);
	const char *name = args->arg[0], *self = field_get_string(status, "self");
	const json_t *group = field_find_by_name(status, "groups", name);
	bool active = field_get_bool(status, "lease_valid") && field_get_bool(group, "served") &&
		      field_equals(group, "current", self);

	if (!group)
		cli_fail_exit(cli, CLI_FAILED, "NoSuchGroup",
			      "there is no group '%s'. To list them: holdfast group list", name);
	if (cli->json)
		(void)cli_print_json(cli, json_pack("{s:s, s:s, s:b}", "group", name, "node", self,
						    "active", active));
	else if (!cli_has_option(args, "quiet"))
		text_printf(cli->out, "group %s is %s on %s\n", name,
			    active ? "active" : "not active", self);
	return active ? CLI_OK : CLI_FAILED;
}
