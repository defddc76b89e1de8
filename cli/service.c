/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add` and `service remove`. holdfast-tool computes the new configuration (the
 * plan; cli/tool/service.c), and `config apply` installs it on all nodes or on none.
 */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

#define STEP_TIMEOUT_US	 (60 * USEC_PER_SEC)
#define START_TIMEOUT_US (300 * USEC_PER_SEC)
/* A new group is briefly blocked while the nodes probe it. A longer block counts as a failure. */
#define BLOCKED_MAX_US (15 * USEC_PER_SEC)
#define POLL_MS	       100
#define UNIT_SIZE      256
#define LINE_SIZE      400
/* A wrapper script gets this long to begin its real work. A finding must then last (K18). */
#define LEAK_SETTLE_MS 2000
#define LEAK_LASTS_US  (3 * USEC_PER_SEC)

#define ISOLATION_LIMITS                                                                           \
	"Isolation makes the kernel block the service's network traffic when its node loses\n"     \
	"quorum. It does not cover work that other programs do for the service, such as a\n"       \
	"container engine or a relay behind a Unix socket, or a virtual machine that is paused.\n" \
	"See \"Isolation\" in the manual's guarantees.\n"

#define CLONE_OFFER                                                                       \
	"With only an arbiter, both nodes could run the service at once. A stateless\n"   \
	"service can run on both nodes as a clone, so that only the address moves. For\n" \
	"any other service, add a witness first: run 'holdfast node add' here, and\n"     \
	"'holdfast join --witness' on a third machine.\n"

struct service {
	struct cli *cli;
	char unit[UNIT_SIZE];
	const char *old_text;	 /* the configuration from which the plan was made */
	const char *mount_point; /* of the disk to add, or NULL */
	json_t *options;	 /* the input of the plan */
	const json_t *plan;
	bool joins_group;	/* the address belongs to a group that already runs */
	bool had_leak;		/* that group had a leak before */
	bool needs_host_mounts; /* a node cannot give the unit its own mount namespace */
	const char *running_on; /* the node on which the unit already runs, or NULL */
	unsigned int problems;
};

static void begin_command(struct service *s, const struct cli_args *args)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789:-_.\\@";
	static const char *const types[] = {".service", ".socket", ".timer",  ".path",
					    ".mount",	".swap",   ".target", ".automount"};
	const char *name = args->arg[0], *suffix = ".service";

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(strrchr(name, '.') ?: "", types[i]) == 0)
			suffix = "";
	if (!*name || name[strspn(name, allowed)] ||
	    snprintf(s->unit, sizeof s->unit, "%s%s", name, suffix) >= (int)sizeof s->unit)
		cli_usage_error(s->cli, "'%s' is not the name of a systemd unit", name);
	call_redirect_to_member(s->cli, s->cli->err);
	s->old_text = config_fetch_text(s->cli);
}

static void make_plan(struct service *s, const char *subcommand, json_t *input)
{
	char *argv[] = {(char *)TOOL, (char *)(uintptr_t)subcommand, NULL};

	if (json_object_update_new(
		    input, json_pack("{s:s, s:s}", "text", s->old_text, "unit", s->unit)) < 0)
		cli_usage_error(s->cli, "the options must be valid UTF-8");
	s->plan = tool_run_and_parse_json(s->cli, argv, input);
}

/*
 * Runs another holdfast command with --json, and returns its output. On a failure, prints the
 * message of that command and returns NULL.
 */
static json_t *run_command(struct cli *cli, const char *const words[], FILE *err)
{
	const char *argv[16] = {"holdfast"};
	FILE *out = cli_capture_open();
	_cleanup_free_ char *text = NULL;
	size_t n = 1;

	if (!out)
		cli_fail_exit(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	while (*words)
		argv[n++] = *words++;
	memcpy(argv + n,
	       (const char *[]){"--json", "--socket", cli->socket, cli->host ? "--host" : NULL,
				cli->host},
	       5 * sizeof *argv);
	cli->failure = cli->run_nested((char **)argv, cli->in, out, err);
	text = cli_capture_finish(out);
	return cli->failure == CLI_OK && text ? json_loads(text, 0, NULL) : NULL;
}

/* When the messages of `config apply` are printed. */
enum apply_output {
	PRINT_ALWAYS,
	PRINT_ON_FAILURE, /* It would warn that a removal reverts the last change. */
	PRINT_NEVER,	  /* A refusal is expected from older nodes, and the caller explains it. */
};

static json_t *apply_text(struct cli *cli, const char *text, const char *option,
			  enum apply_output output)
{
	_cleanup_close_ int fd = file_create_memfd("service", text, strlen(text));
	FILE *err = output == PRINT_ALWAYS ? NULL : cli_capture_open();
	_cleanup_free_ char *messages = NULL;
	json_t *result;
	char path[32];

	if (fd < 0)
		cli_fail_exit(cli, CLI_FAILED, "Error", "%s", strerror(-fd));
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	result = run_command(cli, (const char *[]){"config", "apply", path, "--yes", option, NULL},
			     err ?: cli->err);
	messages = err ? cli_capture_finish(err) : NULL;
	if (!result && messages && output == PRINT_ON_FAILURE)
		fputs(messages, cli->err);
	return result;
}

static bool is_config_active(struct cli *cli, const char *expected)
{
	_cleanup_free_ char *text = config_fetch_text(cli);

	return strcmp(text, expected) == 0;
}

/* Has every node validate the plan, and refuses a plan that needs a cluster stop. */
static void validate_plan(struct service *s)
{
	const json_t *result = apply_text(s->cli, field_get_string(s->plan, "text"), "--dry-run",
					  PRINT_ON_FAILURE);
	const json_t *reason;

	if (!result)
		cli_fail_exit(s->cli, s->cli->failure ?: CLI_FAILED, "NotApplied",
			      "the nodes did not accept the new configuration");
	field_each (reason, result, "restart")
		text_printf(s->cli->err, "  %s\n", json_string_value(reason));
	if (json_array_size(field_get_array(result, "restart")))
		cli_fail_exit(s->cli, CLI_FAILED, "NeedsClusterStop",
			      "nothing was changed, because this change is not possible while the "
			      "cluster runs. See \"Changes that need a cluster stop\" in the "
			      "service guide");
}

static void apply_plan(struct service *s, bool removes)
{
	if (!is_config_active(s->cli, s->old_text))
		cli_fail_exit(s->cli, CLI_FAILED, "Conflict",
			      "the configuration has changed meanwhile. Repeat this command");
	if (!apply_text(s->cli, field_get_string(s->plan, "text"), removes ? "--stop-groups" : NULL,
			removes ? PRINT_ON_FAILURE : PRINT_ALWAYS))
		cli_fail_exit(s->cli, s->cli->failure ?: CLI_FAILED, "NotApplied",
			      "the new configuration was not confirmed. Check: holdfast status");
}

/* Prints the plan without the configuration text, which may contain secrets. */
static enum cli_exit print_json_result(const struct service *s, bool applied, const char *node)
{
	json_t *result = json_deep_copy(s->plan);

	(void)json_object_del(result, "text");
	(void)json_object_del(result, "needs");
	(void)json_object_del(result, "monitor");
	(void)json_object_del(result, "parkable");
	(void)json_object_update_new(result, json_pack("{s:s, s:b, s:s*}", "unit", s->unit,
						       "applied", applied, "node", node));
	return cli_print_json(s->cli, result);
}

/* ---- service add: checks ---- */

static json_t *run_step(const struct service *s, const char *node, const char *step)
{
	struct cli target = cli_copy_nonfatal(s->cli);

	target.json = false; /* Standard output is reserved for the final result. */
	target.host = node;
	return json_object_get(call_agent(&target, "UnitStep",
					  json_pack("{s:s, s:s, s:s*}", "unit", s->unit, "step",
						    step, "mount_point", s->mount_point),
					  STEP_TIMEOUT_US),
			       "output");
}

#define add_problem(s, node, format, ...) \
	((s)->problems++, text_printf((s)->cli->err, "%s: " format "\n", node, __VA_ARGS__))

static void keep_longest_limit(const struct service *s, const json_t *unit, const char *key)
{
	if (field_get_int(unit, key) > field_get_int(s->options, key))
		(void)json_object_set(s->options, key, json_object_get(unit, key));
}

/* Checks that the unit can start on the node, and that only Holdfast will start it. */
static void check_unit(struct service *s, const char *node, const json_t *unit)
{
	const json_t *other;

	keep_longest_limit(s, unit, "start_limit_us");
	keep_longest_limit(s, unit, "stop_limit_us");
	s->needs_host_mounts |= !field_get_bool(unit, "allows_private_mounts");
	if (field_equals(unit, "load_state", "not-found"))
		add_problem(s, node, "%s is not installed", s->unit);
	else if (!field_equals(unit, "load_state", "loaded"))
		add_problem(s, node, "%s cannot be loaded (%s)", s->unit,
			    field_get_string(unit, "load_state"));
	if (field_get_bool(unit, "enabled"))
		add_problem(s, node, "%s starts at boot. Run there: systemctl disable %s", s->unit,
			    s->unit);
	field_each (other, unit, "started_by")
		if (json_string_length(other) && !field_get_bool(unit, "enabled"))
			add_problem(s, node, "%s is started by %s. Remove that dependency", s->unit,
				    json_string_value(other));
	if (field_get_bool(s->plan, "isolated") && *field_get_string(unit, "leak"))
		add_problem(s, node, "%s cannot be isolated: %s", s->unit,
			    field_get_string(unit, "leak"));
}

/* `owner` runs the group that the service joins, or is "". */
static void check_node(struct service *s, const char *node, const char *owner)
{
	bool listed = string_array_contains(field_get_array(s->plan, "nodes"), node);
	const json_t *unit = run_step(s, node, "inspect");

	if (!unit)
		add_problem(s, node, "cannot check %s on this node", s->unit);
	else if (listed)
		check_unit(s, node, unit);
	if (!field_get_bool(unit, "running") || field_equals(s->plan, "protection", "clone"))
		return;
	if (s->mount_point && !field_get_bool(unit, "mounted"))
		add_problem(
			s, node,
			"%s runs here without the disk, which would hide its files in %s. Stop the "
			"unit, and move the files to the disk",
			s->unit, s->mount_point);
	if (!listed)
		add_problem(s, node,
			    "%s runs here, but its group cannot. Run there: systemctl stop %s",
			    s->unit, s->unit);
	else if (*owner && strcmp(owner, node) != 0)
		add_problem(s, node,
			    "%s runs here, but its floating IP is on %s. Stop the unit here, or "
			    "run: holdfast group move %s %s",
			    s->unit, owner, field_get_string(s->plan, "group"), node);
	else if (s->running_on)
		add_problem(s, node,
			    "%s runs here and on %s. Run on one of them: systemctl stop %s",
			    s->unit, s->running_on, s->unit);
	else
		s->running_on = node;
}

static bool group_has_leak(const struct service *s, const json_t *status)
{
	const json_t *problem;

	field_each (problem, field_get_object(status, "verdict"), "problems")
		if (field_equals(problem, "code", "isolation-leak") &&
		    field_equals(problem, "object", field_get_string(s->plan, "group")))
			return true;
	return false;
}

static void check_nodes(struct service *s)
{
	const json_t *status = call_get_status(s->cli), *node;
	const json_t *group =
		field_find_by_name(status, "groups", field_get_string(s->plan, "group"));

	if (field_equals(status, "mode", "maintenance") || field_get_bool(group, "maintenance"))
		cli_fail_exit(s->cli, CLI_FAILED, "InMaintenance",
			      "no service starts in maintenance mode. End it first");
	if (group && !field_equals(group, "status", "Online"))
		cli_fail_exit(s->cli, CLI_FAILED, "NotOnline",
			      "the address belongs to group %s, which is not online",
			      field_get_string(group, "name"));
	s->joins_group = group;
	s->had_leak = group_has_leak(s, status);
	field_each (node, status, "nodes")
		if (field_get_bool(node, "can_host"))
			check_node(s, field_get_string(node, "name"),
				   field_get_string(group, "current"));
	if (s->problems)
		cli_fail_exit(
			s->cli, CLI_FAILED, "CheckFailed",
			"nothing was changed. Correct these problems, and repeat this command");
}

/* An absent node may have a version that rejects new keys. */
static bool are_all_nodes_present(struct cli *cli)
{
	const json_t *status = call_get_status(cli), *node;

	field_each (node, status, "nodes")
		if (!field_equals(node, "status", "Online") &&
		    !field_equals(node, "status", "Caution"))
			return false;
	return true;
}

/* Adds read_only_shares to the plan, if the unit allows that and all nodes accept the key (K24). */
static void plan_read_only_shares(struct service *s)
{
	const json_t *plan = s->plan;

	if (!field_get_bool(plan, "isolated") || s->needs_host_mounts ||
	    !are_all_nodes_present(s->cli))
		return;
	(void)json_object_set_new(s->options, "read_only_shares", json_true());
	make_plan(s, "add-service", json_incref(s->options));
	if (apply_text(s->cli, field_get_string(s->plan, "text"), "--dry-run", PRINT_NEVER))
		return;
	text_printf(s->cli->err, "Not all nodes accept read_only_shares, so it is left out. "
				 "Set it when all are upgraded.\n");
	(void)json_object_del(s->options, "read_only_shares");
	s->plan = plan;
}

/*
 * Asks for consent if the cluster can protect the service only in a way that was not requested.
 * --yes does not answer this question, because it needs knowledge of the service.
 */
static void offer_protection(const struct service *s)
{
	struct cli *cli = s->cli;

	if (field_equals(s->plan, "needs", "isolate")) {
		text_printf(cli->err, "The cluster has neither fencing nor watchdogs.\n");
		fputs(ISOLATION_LIMITS, cli->err);
		confirm_prompt(cli, "--isolate", "Protect the service by isolation");
	} else if (field_equals(s->plan, "needs", "clone")) {
		fputs(CLONE_OFFER, cli->err);
		confirm_prompt(cli, "--clone", "Run the service on both nodes");
	}
}

static bool needs_restart(const struct service *s)
{
	return s->running_on && field_get_bool(s->plan, "isolated");
}

static void print_plan(const struct service *s, FILE *out)
{
	static const char *const texts[][2] = {
		{"isolation", "the kernel blocks its network traffic when its node loses quorum"},
		{"watchdog", "the watchdog resets a node that cannot stop it in time"},
		{"fencing", "a failed node is fenced before another node starts it"},
		{"clone", "none is needed; it runs on all nodes, and only the address moves"},
		{"none", "none; nothing prevents a second instance"}};
	bool clone = field_equals(s->plan, "protection", "clone");

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (field_equals(s->plan, "protection", texts[i][0]))
			text_printf(out, "Protection of %s: %s.\n", s->unit, texts[i][1]);
	if (field_get_bool(s->options, "read_only_shares"))
		text_printf(out, "Network file systems will be read-only for it.\n");
	else if (field_equals(s->plan, "protection", "isolation"))
		text_printf(
			out,
			"While it can write to a network file system, a takeover needs fencing.\n");
	if (json_array_size(field_get_array(s->plan, "nodes")) < 2)
		text_printf(out, "No other node can take it over.\n");
	else
		text_printf(out, "A failover takes about %s%s%s.\n",
			    text_duration(field_get_int(s->plan, "failover_us")),
			    field_get_bool(s->plan, "waits_for_watchdog")
				    ? " (the cluster waits for watchdogs)"
				    : "",
			    clone ? "" : ", plus the time that the service needs to start");
	if (s->running_on)
		text_printf(out, "It runs on %s, and %s.\n", s->running_on,
			    needs_restart(s) ? "will be restarted once to isolate it"
					     : "will be adopted there");
	if (s->joins_group)
		text_printf(
			out,
			"It joins group %s, which is interrupted if the service fails to start.\n",
			field_get_string(s->plan, "group"));
	fflush(out);
}

/* ---- service add: the start ---- */

static json_int_t get_last_event_number(struct cli *cli)
{
	const json_t *reply =
		call_agent(cli, "GetEvents", json_pack("{s:i}", "limit", 1), CALL_TIMEOUT_US);

	return field_get_int(json_array_get(field_get_array(reply, "events"), 0), "number");
}

/* Looks for an event of the group after number `since`, and copies its field `key`. */
static bool find_event(const struct service *s, json_int_t since, const char *name, const char *key,
		       char ret[static LINE_SIZE])
{
	struct cli quiet = cli_copy_quiet(s->cli);
	_cleanup_json_ json_t *reply = call_agent(
		&quiet, "GetEvents", json_pack("{s:I}", "since", since), CALL_TIMEOUT_US);
	const json_t *event;

	field_each (event, reply, "events")
		if (field_equals(event, "name", name) &&
		    field_equals(event, "group", field_get_string(s->plan, "group"))) {
			(void)snprintf(ret, LINE_SIZE, "%s", field_get_string(event, key));
			return true;
		}
	return false;
}

static void pause_or_time_out(const struct service *s, ha_time deadline)
{
	if (ha_time_reached(deadline, clock_boottime()))
		cli_fail_exit(s->cli, CLI_TIMEOUT, "Timeout",
			      "%s was added, but has not started yet. Check: holdfast status",
			      s->unit);
	(void)poll(NULL, 0, POLL_MS);
}

/* Returns the node on which the service has started, or NULL with the reason in `ret_failure`. */
static const char *wait_for_start(const struct service *s, json_int_t since, uint64_t timeout_us,
				  char ret_failure[static LINE_SIZE])
{
	const ha_time deadline = ha_time_add(clock_boottime(), timeout_us);
	struct cli quiet = cli_copy_quiet(s->cli);
	ha_time unblocked_at = clock_boottime();

	while (!find_event(s, since, "resource-start-failed", "message", ret_failure)) {
		_cleanup_json_ json_t *status = call_get_status(&quiet);
		const json_t *group =
			field_find_by_name(status, "groups", field_get_string(s->plan, "group"));
		const json_t *resource = field_find_by_name(status, "resources",
							    field_get_string(s->plan, "resource"));
		const char *blocked = field_get_string(field_get_object(group, "blocked"), "text");

		if (field_equals(group, "status", "Online") &&
		    field_equals(resource, "status", "Online"))
			return json_incref(status), field_get_string(group, "current");
		(void)snprintf(ret_failure, LINE_SIZE, "%s", blocked);
		if (!*blocked)
			unblocked_at = clock_boottime();
		else if (ha_time_since(clock_boottime(), unblocked_at) > BLOCKED_MAX_US)
			break;
		pause_or_time_out(s, deadline);
	}
	return NULL;
}

/* `new_text` is the configuration as the node has installed it. */
static _Noreturn void undo_addition(const struct service *s, const char *new_text,
				    const char *failure)
{
	struct cli *cli = s->cli;

	text_printf(cli->err, "%s\nRemoving %s from the cluster again.\n", failure, s->unit);
	if (!is_config_active(cli, new_text) ||
	    !apply_text(cli, s->old_text, "--stop-groups", PRINT_ON_FAILURE))
		cli_fail_exit(cli, CLI_FAILED, "UndoFailed",
			      "%s did not start, and is still configured. To remove it: holdfast "
			      "service remove %s",
			      s->unit, s->unit);
	if (s->joins_group && !s->had_leak && group_has_leak(s, call_get_status(cli)))
		(void)run_command(cli,
				  (const char *[]){"group", "clear-leak",
						   field_get_string(s->plan, "group"), NULL},
				  cli->err);
	/* The stop has unmounted the disk, and the service must not start on an empty directory. */
	if (s->running_on && s->mount_point)
		text_printf(cli->err, "%s has stopped on %s. Mount %s there, and start it again.\n",
			    s->unit, s->running_on, s->mount_point);
	else if (s->running_on && !run_step(s, s->running_on, "start"))
		text_printf(cli->err, "%s has stopped on %s. Start it there with systemctl.\n",
			    s->unit, s->running_on);
	cli_fail_exit(cli, CLI_FAILED, "Undone", "%s was not added: %s", s->unit, failure);
}

/* When the service last began to start, came online and passed its check, by its node's clock. */
struct start_times {
	json_int_t began, online, checked;
};

/* Reads the events after number `since`. Returns false and the reason if the check has failed. */
static bool read_start_times(const struct service *s, json_int_t since, struct start_times *ret,
			     char ret_failure[static LINE_SIZE])
{
	const char *resource = field_get_string(s->plan, "resource");
	struct cli quiet = cli_copy_quiet(s->cli);
	_cleanup_json_ json_t *reply = call_agent(
		&quiet, "GetEvents", json_pack("{s:I}", "since", since), CALL_TIMEOUT_US);
	const json_t *event;

	*ret_failure = '\0';
	field_each (event, reply, "events") {
		bool is_check = json_equal(json_object_get(event, "monitor"),
					   json_object_get(s->plan, "monitor"));
		json_int_t at = field_get_int(event, "boot_us");

		if (!is_check && !field_equals(event, "resource", resource))
			continue;
		if (field_equals(event, "name", "resource-starting"))
			*ret = (struct start_times){.began = at};
		else if (field_equals(event, "name", "resource-online"))
			ret->online = at;
		else if (is_check && field_equals(event, "name", "monitor-normal"))
			ret->checked = ret->checked ?: at;
		else if (field_equals(event, "name", is_check ? "monitor-error" : "resource-lost"))
			(void)snprintf(ret_failure, LINE_SIZE, "%s",
				       field_get_string(event, "message"));
	}
	return !*ret_failure;
}

/* Waits for the first passed check. Returns the duration of the start in microseconds, or -1. */
static json_int_t measure_start(const struct service *s, json_int_t since, uint64_t timeout_us,
				char ret_failure[static LINE_SIZE])
{
	const ha_time deadline = ha_time_add(clock_boottime(), timeout_us);
	bool has_check = json_object_get(s->plan, "monitor");
	struct start_times t = {0};

	for (unsigned int polls = 0; read_start_times(s, since, &t, ret_failure); polls++) {
		/* The check runs once a second, so it may pass up to a second late. */
		if (t.began && t.online && (t.checked || !has_check))
			return MAX(t.online, t.checked - (json_int_t)USEC_PER_SEC) - t.began;
		if (polls == 2000 / POLL_MS && has_check)
			text_printf(s->cli->err, "Waiting for %s to pass its check.\n", s->unit);
		pause_or_time_out(s, deadline);
	}
	return -1;
}

/* Returns true, with the reason, if the service that has just started on `node` has a leak. */
static bool find_leak(const struct service *s, const char *node, json_int_t since,
		      char ret_failure[static LINE_SIZE])
{
	char leak[LINE_SIZE];
	ha_time began;

	(void)poll(NULL, 0, LEAK_SETTLE_MS);
	began = clock_boottime();
	while (!find_event(s, since, "leak-found", "text", leak)) {
		(void)snprintf(leak, sizeof leak, "%s",
			       field_get_string(run_step(s, node, "inspect"), "leak"));
		if (!*leak)
			return false;
		if (ha_time_since(clock_boottime(), began) > LEAK_LASTS_US)
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	(void)snprintf(ret_failure, LINE_SIZE, "%s cannot be isolated: %.100s", s->unit, leak);
	return true;
}

/*
 * Adds the keys for parking. This is a change of its own, because it needs the start time, and
 * because a node with an older version rejects the keys.
 */
static void enable_parking(struct service *s, json_int_t start_us)
{
	const json_t *added = s->plan;
	FILE *out = cli_progress_stream(s->cli);
	bool all_present = are_all_nodes_present(s->cli);

	s->old_text = config_fetch_text(s->cli);
	make_plan(s, "park-service", json_pack("{s:I}", "start_us", start_us));
	if (!field_equals(s->plan, "text", s->old_text) &&
	    (!all_present ||
	     !apply_text(s->cli, field_get_string(s->plan, "text"), "--dry-run", PRINT_NEVER) ||
	     !is_config_active(s->cli, s->old_text) ||
	     !apply_text(s->cli, field_get_string(s->plan, "text"), NULL, PRINT_ON_FAILURE))) {
		s->plan = added;
		text_printf(s->cli->err,
			    "A loss of quorum will restart the service. "
			    "When all nodes are online and upgraded,\n"
			    "set park_timeout in group %s, as 'holdfast config check' suggests.\n",
			    field_get_string(added, "group"));
		return;
	}
	text_printf(out, "With the start of the service, a failover takes about %s.\n",
		    text_duration(field_get_int(s->plan, "failover_us") + start_us));
	text_printf(out, "A pause of its node of up to %s causes no failover.\n",
		    text_duration(field_get_int(s->plan, "tolerated_pause_us")));
}

static json_t *read_add_options(struct cli *cli, const struct cli_args *args)
{
	const char *disk = cli_option_value(args, "disk");
	bool isolate = cli_has_option(args, "isolate"), clone = cli_has_option(args, "clone");

	if (!disk != !cli_has_option(args, "mount-point"))
		cli_usage_error(cli, "--disk and --mount-point must be given together");
	if (clone && (isolate || disk || !cli_has_option(args, "address")))
		cli_usage_error(cli, "--clone needs --address, and excludes --isolate and --disk");
	return json_pack("{s:s?, s:s?, s:s?, s:s?, s:s}", "address",
			 cli_option_value(args, "address"), "disk", disk, "mount_point",
			 cli_option_value(args, "mount-point"), "check",
			 cli_option_value(args, "check"), "mode",
			 isolate ? "isolate"
			 : clone ? "clone"
				 : "");
}

enum cli_exit cli_service_add(struct cli *cli, const struct cli_args *args)
{
	uint64_t timeout_us = cli_option_duration_us(cli, args, "timeout", START_TIMEOUT_US);
	struct service s = {.cli = cli,
			    .options = read_add_options(cli, args),
			    .mount_point = cli_option_value(args, "mount-point")};
	const char *new_text, *node;
	char failure[LINE_SIZE];
	json_int_t since, start_us = 0;

	begin_command(&s, args);
	make_plan(&s, "add-service", json_incref(s.options));
	check_nodes(&s);
	make_plan(&s, "add-service", json_incref(s.options)); /* now with the unit's timeouts */
	if (!cli_has_option(args, "timeout"))
		timeout_us += (uint64_t)field_get_int(s.options, "start_limit_us");
	validate_plan(&s);
	plan_read_only_shares(&s);
	offer_protection(&s);
	print_plan(&s, cli_progress_stream(cli));
	if (cli_has_option(args, "dry-run") && cli->json)
		return print_json_result(&s, false, s.running_on);
	if (cli_has_option(args, "dry-run")) {
		text_printf(cli->out, "All checks passed. Nothing was changed.\n");
		return CLI_OK;
	}
	if (needs_restart(&s))
		confirm_unless_yes(cli, args, "Add and restart %s", s.unit);
	else if (s.joins_group && cli->interactive)
		confirm_unless_yes(cli, args, "Add %s", s.unit);
	since = get_last_event_number(cli);
	apply_plan(&s, false);
	new_text = config_fetch_text(cli);
	node = wait_for_start(&s, since, timeout_us, failure);
	if (!node)
		undo_addition(&s, new_text, failure);
	since = needs_restart(&s) ? get_last_event_number(cli) : since;
	/* The filter is attached already, but the socket restrictions need a new process. */
	if (needs_restart(&s) &&
	    !run_command(cli,
			 (const char *[]){"resource", "restart",
					  field_get_string(s.plan, "resource"), NULL},
			 cli->err))
		undo_addition(&s, new_text, "the restart has failed");
	if (needs_restart(&s) || (!s.running_on && !field_equals(s.plan, "protection", "clone")))
		start_us = measure_start(&s, since, timeout_us, failure);
	if (start_us < 0 ||
	    (field_get_bool(s.plan, "isolated") && find_leak(&s, node, since, failure)))
		undo_addition(&s, new_text, failure);
	if (field_get_bool(s.plan, "parkable"))
		enable_parking(&s, start_us);
	if (cli->json)
		return print_json_result(&s, true, node);
	text_printf(cli->out, "%s runs on %s, in group %s.\n", s.unit, node,
		    field_get_string(s.plan, "group"));
	return CLI_OK;
}

/* ---- service remove ---- */

enum cli_exit cli_service_remove(struct cli *cli, const struct cli_args *args)
{
	bool dry_run = cli_has_option(args, "dry-run");
	struct service s = {.cli = cli};

	begin_command(&s, args);
	make_plan(&s, "remove-service", json_object());
	validate_plan(&s);
	text_printf(
		cli_progress_stream(cli),
		field_get_bool(s.plan, "removes_group")
			? "%s will be stopped, and group %s removed with its address.\n"
			: "%s will be stopped and removed. The rest of group %s will restart.\n",
		s.unit, field_get_string(s.plan, "group"));
	fflush(NULL);
	if (!dry_run) {
		confirm_unless_yes(cli, args, "Remove %s", s.unit);
		apply_plan(&s, true);
	}
	if (cli->json)
		return print_json_result(&s, !dry_run, NULL);
	text_printf(cli->out, dry_run ? "%s was not changed.\n" : "%s was removed.\n", s.unit);
	return CLI_OK;
}
