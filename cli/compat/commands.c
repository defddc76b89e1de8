/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The CLUSTERPRO-compatible commands. */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/compat/compat.h"
#include "cli/text.h"

#include "include/event.h"
#include "include/status.h"
#include "lib/util/utf8.h"

#include <limits.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>

/*
 * Fetches the status into c->status, and returns the name of the node given with -h, or else of the
 * local node.
 */
static const char *get_target_node(struct compat *c)
{
	struct cli trying = cli_copy_nonfatal(&c->cli);

	c->status = call_get_status(&trying);
	if (!c->status)
		cli_flush_and_exit(&c->cli, CLI_FAILED);
	return field_get_string(c->status, "self");
}

/* ---- clpgrp ---- */

/*
 * Implements clpgrp without a group name. It starts all stopped groups that can run on node `self`,
 * or it stops or moves all groups that run there.
 */
static int start_stop_or_move_all_groups(struct compat *c, const char *self, const char *verb)
{
	bool start = strcmp(verb, "start") == 0;
	const json_t *group;
	int code = CLI_OK, one;

	field_each (group, c->status, "groups") {
		const char *name = field_get_string(group, "name");
		const char *current = field_get_string(group, "current");

		if (start ? *current ||
				    !string_array_contains(field_get_array(group, "nodes"), self)
			  : strcmp(current, self) != 0)
			continue;
		one = compat_run(c, "group", verb, name, "--wait",
				 start ? self : c->options.value['a']);
		code = one ? one : code;
	}
	return code;
}

static int start_stop_or_move_group(struct compat *c, const char *self, const char *name)
{
	if (compat_has_option(c, 's'))
		return name ? compat_run(c, "group", "start", name, self, "--wait")
			    : start_stop_or_move_all_groups(c, self, "start");
	if (compat_has_option(c, 't'))
		return name ? compat_run(c, "group", "stop", name, "--wait")
			    : start_stop_or_move_all_groups(c, self, "stop");
	return name ? compat_run(c, "group", "move", name, "--wait", c->options.value['a'])
		    : start_stop_or_move_all_groups(c, self, "move");
}

/*
 * Prints the name of the node on which a group or resource runs, or an empty line if it is not
 * running. Nothing else is printed, because scripts compare the output with their host name.
 */
static int print_node_running_object(struct compat *c, const char *kind)
{
	const char *name = c->options.name;
	const json_t *row = field_find_by_name(c->status, kind, name);

	if (!row)
		cli_fail_exit(&c->cli, CLI_FAILED, "NoSuchObject", "there is no %.*s '%s'",
			      (int)strlen(kind) - 1, kind, name);
	text_printf(stdout, "%s\n", field_get_string(row, "current"));
	return CLI_OK;
}

static int run_clpgrp(struct compat *c)
{
	const char *self;

	if (compat_has_option(c, 's') + compat_has_option(c, 't') +
			    (compat_has_option(c, 'm') || compat_has_option(c, 'l')) +
			    compat_has_option(c, 'n') !=
		    1 ||
	    (compat_has_option(c, 'n') && !c->options.name))
		compat_usage_error(c);
	self = get_target_node(c);
	return compat_has_option(c, 'n')
		       ? print_node_running_object(c, "groups")
		       : compat_report_success(start_stop_or_move_group(c, self, c->options.name));
}

/* ---- clprsc ---- */

static int run_clprsc(struct compat *c)
{
	const char *name = c->options.name, *self;

	if (!name || compat_has_option(c, 's') + compat_has_option(c, 't') +
				     compat_has_option(c, 'n') + compat_has_option(c, 'v') !=
			     1)
		compat_usage_error(c);
	self = get_target_node(c);
	if (compat_has_option(c, 'n'))
		return print_node_running_object(c, "resources");
	if (compat_has_option(c, 't'))
		return compat_report_success(compat_run(c, "resource", "stop", name, "--wait"));
	if (compat_has_option(c, 's'))
		return compat_report_success(
			compat_run(c, "resource", "start", name, "--wait", "--node", self));
	if (!field_find_by_name(c->status, "resources", name))
		return print_node_running_object(c, "resources");
	text_printf(stdout, "%s\n",
		    field_get_string(field_find_by_name(c->status, "resources", name), "status"));
	return CLI_OK;
}

/* ---- clpcl ---- */

static int stop_cluster_service(struct compat *c, const char *self, const char *wait)
{
	if (compat_has_option(c, 'a'))
		return compat_run(c, "cluster", "stop", "--yes", wait);
	if (compat_has_option(c, 'F'))
		return compat_run(c, "node", "stop", self, "--yes", "--force", wait);
	return compat_run(c, "node", "stop", self, "--yes", wait);
}

static int start_or_stop_service(struct compat *c, const char *title)
{
	const char *self = get_target_node(c);
	const char *wait = compat_has_option(c, 'w') || compat_has_option(c, 'r') ? "--wait" : NULL;
	const json_t *server;
	int code;

	if (strcmp(title, "Stop") == 0)
		code = stop_cluster_service(c, self, wait);
	else if (compat_has_option(c, 'a'))
		code = compat_run(c, "cluster", "start", wait);
	else
		code = compat_run(c, "node", "start", self, wait);
	field_each (server, code == CLI_OK ? c->status : NULL, "nodes")
		if (status_node_runs_daemon(server) &&
		    (compat_has_option(c, 'a') || field_equals(server, "name", self)))
			text_printf(stdout, "%s %s : Command succeeded.\n", title,
				    field_get_string(server, "name"));
	return code;
}

static int run_clpcl(struct compat *c)
{
	bool side =
		compat_has_option(c, 'I') || compat_has_option(c, 'W') || compat_has_option(c, 'A');
	int code;

	if (compat_has_option(c, 's') + compat_has_option(c, 't') + compat_has_option(c, 'r') +
		    compat_has_option(c, 'S') + compat_has_option(c, 'R') !=
	    1)
		compat_usage_error(c);
	if (compat_has_option(c, 'S') || compat_has_option(c, 'R'))
		return compat_report_success(
			compat_run(c, "maintenance", compat_has_option(c, 'S') ? "on" : "off"));
	/*
	 * The options --ib, --web and --alert select CLUSTERPRO services that Holdfast does not
	 * have.
	 */
	if (side)
		return compat_report_success(CLI_OK);
	code = compat_has_option(c, 's') ? CLI_OK : start_or_stop_service(c, "Stop");
	return code || compat_has_option(c, 't') ? code : start_or_stop_service(c, "Start");
}

/* ---- clpdown, clpstdn ---- */

static int run_clpdown(struct compat *c)
{
	return compat_report_success(compat_run(c, "node",
						compat_has_option(c, 'r') ? "reboot" : "shutdown",
						get_target_node(c), "--yes"));
}

static int run_clpstdn(struct compat *c)
{
	return compat_report_success(compat_run(
		c, "cluster", compat_has_option(c, 'r') ? "reboot" : "shutdown", "--yes"));
}

/* ---- clpmonctrl ---- */

static int run_monitor_control_action(struct compat *c, const char *name, const char *self)
{
	int code = CLI_OK;

	if (compat_has_option(c, 'e'))
		return compat_run(c, "monitor", "fail", name, "--node", self);
	if (compat_has_option(c, 'n'))
		return compat_run(c, "monitor", "unfail", name, "--node", self);
	/* -c clears the monitor's recovery counters by suspending and then resuming it. */
	if (compat_has_option(c, 's') || compat_has_option(c, 'c'))
		code = compat_run(c, "monitor", "suspend", name, "--node", self);
	if (code == CLI_OK && !compat_has_option(c, 's'))
		code = compat_run(c, "monitor", "resume", name, "--node", self);
	return code;
}

/*
 * Prints a monitor's restart and failover counts on node `self`. The format is fixed: scripts
 * search for "Resource" and take the third word as the monitor's name.
 */
static void print_monitor_counters(const json_t *monitor, const char *self)
{
	const json_t *row;

	text_printf(stdout, " Resource : %s\n", field_get_string(monitor, "name"));
	field_each (row, monitor, "nodes")
		if (field_equals(row, "node", self))
			fprintf(stdout, "   restart count : %lld\n   failover count : %lld\n",
				field_get_int(row, "restarts"), field_get_int(row, "failovers"));
}

static int run_clpmonctrl(struct compat *c)
{
	const char *only = c->options.value['m'], *self;
	const json_t *monitor;
	int code = CLI_OK;

	if (compat_has_option(c, 's') + compat_has_option(c, 'r') + compat_has_option(c, 'v') +
		    compat_has_option(c, 'c') + compat_has_option(c, 'e') +
		    compat_has_option(c, 'n') !=
	    1)
		compat_usage_error(c);
	self = get_target_node(c);
	if (only && !field_find_by_name(c->status, "monitors", only))
		cli_fail_exit(&c->cli, CLI_FAILED, "NoSuchMonitor", "there is no monitor '%s'",
			      only);
	field_each (monitor, c->status, "monitors") {
		const char *name = field_get_string(monitor, "name");

		if (code || (only && strcmp(name, only) != 0))
			continue;
		if (compat_has_option(c, 'v'))
			print_monitor_counters(monitor, self);
		else
			code = run_monitor_control_action(c, name, self);
	}
	return compat_has_option(c, 'v') ? code : compat_report_success(code);
}

/* ---- clptoratio ---- */

static int run_clptoratio(struct compat *c)
{
	if (compat_has_option(c, 'r') + compat_has_option(c, 'i') + compat_has_option(c, 's') != 1)
		compat_usage_error(c);
	if (compat_has_option(c, 'i'))
		return compat_report_success(compat_run(c, "toratio", "reset"));
	if (compat_has_option(c, 'r'))
		return compat_report_success(compat_run(c, "toratio", "set", c->options.value['r'],
							c->options.value['t']));
	fprintf(stdout, "present toratio : %lld\n",
		field_get_int(call_agent(&c->cli, "RatioGet", NULL, CALL_TIMEOUT_US), "ratio"));
	return CLI_OK;
}

/* ---- clprexec ---- */

static int run_clprexec(struct compat *c)
{
	const char *script = c->options.value['S'], *group = c->options.value['F'];
	const char *timeout = c->options.value['w'], *log = c->options.value['o'];

	if (!c->cli.host || compat_has_option(c, 'S') + compat_has_option(c, 'F') +
					    compat_has_option(c, 'N') + compat_has_option(c, 'C') !=
				    1)
		compat_usage_error(c);
	if (group)
		return compat_report_success(compat_run(c, "group", "move", group));
	if (!script)
		cli_fail_exit(&c->cli, CLI_FAILED, "NotSupported",
			      "Holdfast has no message receive monitors. Use a monitor of "
			      "type script, or: holdfast monitor fail NAME");
	if (timeout && log)
		return compat_report_success(
			compat_run(c, "script", "run", script, "--timeout", timeout, "--log", log));
	if (timeout || log)
		return compat_report_success(compat_run(c, "script", "run", script,
							timeout ? "--timeout" : "--log",
							timeout ? timeout : log));
	return compat_report_success(compat_run(c, "script", "run", script));
}

/* ---- clplogcmd ---- */

/* Scripts call this while the cluster is down too, so a missing event is only a warning. */
static void log_cluster_event(struct compat *c, int priority)
{
	const char *severity = priority == LOG_ERR	 ? "error"
			       : priority == LOG_WARNING ? "warning"
							 : "notice";
	const char *message = c->options.value['m'];
	struct cli trying = cli_copy_nonfatal(&c->cli);
	char text[2 * EVENT_TEXT_SIZE]; /* The daemon marks the truncation. */
	_cleanup_json_ json_t *reply = NULL;

	(void)utf8_sanitize(text, sizeof text, message, strlen(message));
	reply = call_agent(&trying, "LogMessage",
			   json_pack("{s:s, s:s}", "message", text, "severity", severity),
			   CALL_TIMEOUT_US);
	if (!reply)
		(void)fputs("clplogcmd: the message was written only to the system log\n", stderr);
}

static int run_clplogcmd(struct compat *c)
{
	const char *level = compat_has_option(c, 'l') ? c->options.value['l'] : "INFO";
	int priority = strncasecmp(level, "err", 3) == 0    ? LOG_ERR
		       : strncasecmp(level, "warn", 4) == 0 ? LOG_WARNING
							    : LOG_INFO;

	if (!compat_has_option(c, 'm'))
		compat_usage_error(c);
	syslog(priority, "%s", c->options.value['m']);
	log_cluster_event(c, priority);
	return CLI_OK;
}

/* ---- clplogcc ---- */

static int run_clplogcc(struct compat *c)
{
	const char *directory = compat_has_option(c, 'o') ? c->options.value['o'] : ".";
	struct stat st;

	/* `holdfast report` would take a missing directory for the name of the archive. */
	if (stat(directory, &st) < 0 || !S_ISDIR(st.st_mode))
		cli_fail_exit(&c->cli, CLI_FAILED, "NotFound", "%s is not a directory", directory);
	return compat_report_success(compat_run(c, "report", "--", directory));
}

/* ---- clpcfctrl ---- */

static int run_clpcfctrl(struct compat *c)
{
	const char *directory = c->options.value['x'];
	char ours[PATH_MAX], theirs[PATH_MAX];

	if (compat_has_option(c, 'P') == compat_has_option(c, 'G'))
		compat_usage_error(c);
	if (compat_has_option(c, 'P') && !directory)
		return compat_report_success(
			compat_run(c, "config", "apply", "--yes", CLI_DEFAULT_CONFIG));
	(void)snprintf(ours, sizeof ours, "%s/holdfast.conf", directory ?: ".");
	(void)snprintf(theirs, sizeof theirs, "%s/clp.conf", directory ?: ".");
	if (compat_has_option(c, 'G'))
		return compat_report_success(
			compat_run(c, "config", "export", "--yes", "--", ours));
	/* An import drops some settings and asks for others, so an administrator must review it. */
	if (access(theirs, F_OK) == 0)
		cli_fail_exit(&c->cli, CLI_FAILED, "NotChanged",
			      "%s cannot be applied as it is. Convert it with 'holdfast import -o "
			      "%s %s', review the result, and remove clp.conf from that directory",
			      theirs, ours, theirs);
	return compat_report_success(compat_run(c, "config", "apply", "--yes", "--", ours));
}

/* ---- Command table ---- */

static const struct long_option stat_options[] = {{"local", 'l', false},  {"long", 'L', false},
						  {"detail", 'D', false}, {"cl", 'C', false},
						  {"sv", 'S', false},	  {"svg", 'V', false},
						  {"hb", 'H', false},	  {"fnc", 'F', false},
						  {"np", 'F', false},	  {"grp", 'G', false},
						  {"rsc", 'R', false},	  {"mon", 'M', false},
						  {"xcl", 'X', false},	  {0}};
static const struct long_option cluster_options[] = {
	{"suspend", 'S', false}, {"resume", 'R', false}, {"force", 'F', false}, {"ib", 'I', false},
	{"web", 'W', false},	 {"alert", 'A', false},	 {"apito", 'T', true},	{0}};
static const struct long_option timeout_options[] = {{"apito", 'T', true}, {0}};
static const struct long_option clprexec_options[] = {{"script", 'S', true},
						      {"failover", 'F', true},
						      {"notice", 'N', true},
						      {"clear", 'C', true},
						      {0}};
static const struct long_option log_options[] = {{"syslog", 'S', false},
						 {"alert", 'A', false},
						 {"mail", 'M', false},
						 {"trap", 'T', false},
						 {0}};

static const struct long_option config_options[] = {{"push", 'P', false},
						    {"pull", 'G', false},
						    {"force", 'F', false},
						    {"nocheck", 'N', false},
						    {0}};

const struct compat_command compat_commands[] = {
	{"clpstat", "sgmnpfirh:", stat_options, compat_run_clpstat,
	 "[-s|-g|-m [-r]|-n|-p|-f|-i] [--detail] [--long] [--local] [-h HOST]\n"
	 "       clpstat --cl|--sv|--svg|--hb|--fnc|--grp|--rsc|--mon|--xcl [NAME] [--detail]"},
	{"clpcl", "strah:w:", cluster_options, run_clpcl,
	 "-s|-t|-r [-a|-h HOST] [-w SECONDS] [--force]\n       clpcl --suspend|--resume"},
	{"clpgrp", "stmnlfh:a:", timeout_options, run_clpgrp,
	 "-s|-t|-m [GROUP] [-h HOST] [-a DESTINATION]\n       clpgrp -n GROUP"},
	{"clprsc", "stnvfh:", timeout_options, run_clprsc, "-s|-t|-n|-v RESOURCE [-h HOST]"},
	{"clpmonctrl", "srvcenh:m:w:", timeout_options, run_clpmonctrl,
	 "-s|-r|-c|-e|-n|-v [-m MONITOR] [-h HOST]"},
	{"clptoratio", "r:t:is", timeout_options, run_clptoratio, "-r RATIO -t TIME | -i | -s"},
	{"clpdown", "rh:", NULL, run_clpdown, "[-r] [-h HOST]"},
	{"clpstdn", "rh:", NULL, run_clpstdn, "[-r] [-h HOST]"},
	{"clprexec", "h:w:p:o:k:r:", clprexec_options, run_clprexec,
	 "--failover GROUP -h ADDRESS\n"
	 "       clprexec --script FILE -h ADDRESS [-w SECONDS] [-o FILE]"},
	{"clplogcmd", "m:l:i:", log_options, run_clplogcmd, "-m MESSAGE [-l ERR|WARN|INFO]"},
	{"clplogcc", "o:t:r:n:l", NULL, run_clplogcc, "[-o DIRECTORY]"},
	{"clpcfctrl", "x:h:lw", config_options, run_clpcfctrl,
	 "--push|--pull [-x DIRECTORY] [-h HOST]"},
	{0},
};
