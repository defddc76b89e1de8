/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/call.h"
#include "cli/compat/compat.h"
#include "cli/text.h"

#include "include/status.h"

#include <string.h>
#include <strings.h>
#include <syslog.h>

/* The node that a command is for: that of -h, else this one. */
static const char *node_of(struct compat *c)
{
	struct cli trying = cli_trying(&c->cli);

	c->status = call_status(&trying);
	if (!c->status)
		cli_end(&c->cli, CLI_FAILED);
	return field_string(c->status, "self");
}

/* ---- clpgrp ---- */

/* Without a name: all that can be started here, or run here. */
static int each_group(struct compat *c, const char *self, const char *verb)
{
	bool start = strcmp(verb, "start") == 0;
	const json_t *group;
	int code = CLI_OK, one;

	field_each (group, c->status, "groups") {
		const char *name = field_string(group, "name");
		const char *current = field_string(group, "current");

		if (start ? *current || !names_have(field_array(group, "servers"), self)
			  : strcmp(current, self) != 0)
			continue;
		one = compat_run(c, "group", verb, name, "--wait",
				 start ? self : c->given.value['a']);
		code = one ? one : code;
	}
	return code;
}

static int change_group(struct compat *c, const char *self, const char *name)
{
	if (has(c, 's'))
		return name ? compat_run(c, "group", "start", name, self, "--wait")
			    : each_group(c, self, "start");
	if (has(c, 't'))
		return name ? compat_run(c, "group", "stop", name, "--wait")
			    : each_group(c, self, "stop");
	return name ? compat_run(c, "group", "move", name, "--wait", c->given.value['a'])
		    : each_group(c, self, "move");
}

/* The node on which it runs, as scripts compare it with their host name; nothing: on none. */
static int print_current(struct compat *c, const char *kind)
{
	const char *name = c->given.name;
	const json_t *row = field_find(c->status, kind, name);

	if (!row)
		cli_fail(&c->cli, CLI_FAILED, "NoSuchObject", "there is no %.*s '%s'",
			 (int)strlen(kind) - 1, kind, name);
	text_print(stdout, "%s\n", field_string(row, "current"));
	return CLI_OK;
}

static int run_group(struct compat *c)
{
	const char *self;

	if (has(c, 's') + has(c, 't') + (has(c, 'm') || has(c, 'l')) + has(c, 'n') != 1 ||
	    (has(c, 'n') && !c->given.name))
		compat_usage(c);
	self = node_of(c);
	return has(c, 'n') ? print_current(c, "groups")
			   : compat_done(change_group(c, self, c->given.name));
}

/* ---- clprsc ---- */

static int run_resource(struct compat *c)
{
	const char *name = c->given.name, *self;

	if (!name || has(c, 's') + has(c, 't') + has(c, 'n') + has(c, 'v') != 1)
		compat_usage(c);
	self = node_of(c);
	if (has(c, 'n'))
		return print_current(c, "resources");
	if (has(c, 't'))
		return compat_done(compat_run(c, "resource", "stop", name, "--wait"));
	if (has(c, 's'))
		return compat_done(
			compat_run(c, "resource", "start", name, "--wait", "--server", self));
	if (!field_find(c->status, "resources", name))
		return print_current(c, "resources");
	text_print(stdout, "%s\n",
		   field_string(field_find(c->status, "resources", name), "status"));
	return CLI_OK;
}

/* ---- clpcl ---- */

static int stop_service(struct compat *c, const char *self, const char *wait)
{
	if (has(c, 'a'))
		return compat_run(c, "cluster", "stop", "--yes", wait);
	if (has(c, 'F'))
		return compat_run(c, "server", "stop", self, "--yes", "--force", wait);
	return compat_run(c, "server", "stop", self, "--yes", wait);
}

static int change_service(struct compat *c, const char *title)
{
	const char *self = node_of(c);
	const char *wait = has(c, 'w') || has(c, 'r') ? "--wait" : NULL;
	const json_t *server;
	int code;

	if (strcmp(title, "Stop") == 0)
		code = stop_service(c, self, wait);
	else if (has(c, 'a'))
		code = compat_run(c, "cluster", "start", wait);
	else
		code = compat_run(c, "server", "start", self, wait);
	field_each (server, code == CLI_OK ? c->status : NULL, "servers")
		if (has(c, 'a') || field_is(server, "name", self))
			text_print(stdout, "%s %s : Command succeeded.\n", title,
				   field_string(server, "name"));
	return code;
}

static int run_cluster(struct compat *c)
{
	bool side = has(c, 'I') || has(c, 'W') || has(c, 'A');
	int code;

	if (has(c, 's') + has(c, 't') + has(c, 'r') + has(c, 'S') + has(c, 'R') != 1)
		compat_usage(c);
	if (has(c, 'S') || has(c, 'R'))
		return compat_done(compat_run(c, "cluster", has(c, 'S') ? "suspend" : "resume"));
	if (side) /* services that there are not */
		return compat_done(CLI_OK);
	code = has(c, 's') ? CLI_OK : change_service(c, "Stop");
	return code || has(c, 't') ? code : change_service(c, "Start");
}

/* ---- clpdown, clpstdn ---- */

static int run_down(struct compat *c)
{
	return compat_done(
		compat_run(c, "server", has(c, 'r') ? "reboot" : "shutdown", node_of(c), "--yes"));
}

static int run_down_all(struct compat *c)
{
	return compat_done(compat_run(c, "cluster", has(c, 'r') ? "reboot" : "shutdown", "--yes"));
}

/* ---- clpmonctrl ---- */

static int change_monitor(struct compat *c, const char *name, const char *self)
{
	int code = CLI_OK;

	if (has(c, 'e'))
		return compat_run(c, "monitor", "fail", name, "--server", self);
	if (has(c, 'n'))
		return compat_run(c, "monitor", "unfail", name, "--server", self);
	/* The end of a pause sets the counters to 0. */
	if (has(c, 's') || has(c, 'c'))
		code = compat_run(c, "monitor", "suspend", name, "--server", self);
	if (code == CLI_OK && !has(c, 's'))
		code = compat_run(c, "monitor", "resume", name, "--server", self);
	return code;
}

/* A script looks for "Resource", and takes the third word. */
static void print_monitor(const json_t *monitor, const char *self)
{
	const json_t *row;

	text_print(stdout, " Resource : %s\n", field_string(monitor, "name"));
	field_each (row, monitor, "servers")
		if (field_is(row, "server", self))
			fprintf(stdout, "   restart count : %lld\n   failover count : %lld\n",
				field_integer(row, "restarts"), field_integer(row, "failovers"));
}

static int run_monitor(struct compat *c)
{
	const char *only = c->given.value['m'], *self;
	const json_t *monitor;
	int code = CLI_OK;

	if (has(c, 's') + has(c, 'r') + has(c, 'v') + has(c, 'c') + has(c, 'e') + has(c, 'n') != 1)
		compat_usage(c);
	self = node_of(c);
	if (only && !field_find(c->status, "monitors", only))
		cli_fail(&c->cli, CLI_FAILED, "NoSuchMonitor", "there is no monitor '%s'", only);
	field_each (monitor, c->status, "monitors") {
		const char *name = field_string(monitor, "name");

		if (code || (only && strcmp(name, only) != 0))
			continue;
		if (has(c, 'v'))
			print_monitor(monitor, self);
		else
			code = change_monitor(c, name, self);
	}
	return has(c, 'v') ? code : compat_done(code);
}

/* ---- clptoratio ---- */

static int run_ratio(struct compat *c)
{
	if (has(c, 'r') + has(c, 'i') + has(c, 's') != 1)
		compat_usage(c);
	if (has(c, 'i'))
		return compat_done(compat_run(c, "toratio", "reset"));
	if (has(c, 'r'))
		return compat_done(
			compat_run(c, "toratio", "set", c->given.value['r'], c->given.value['t']));
	fprintf(stdout, "present toratio : %lld\n",
		field_integer(call_agent(&c->cli, "RatioGet", NULL, CALL_TIMEOUT_US), "ratio"));
	return CLI_OK;
}

/* ---- clprexec ---- */

static int run_elsewhere(struct compat *c)
{
	const char *script = c->given.value['S'], *group = c->given.value['F'];
	const char *timeout = c->given.value['w'], *log = c->given.value['o'];

	if (!c->cli.host || has(c, 'S') + has(c, 'F') + has(c, 'N') + has(c, 'C') != 1)
		compat_usage(c);
	if (group)
		return compat_done(compat_run(c, "group", "move", group));
	if (!script)
		cli_fail(&c->cli, CLI_FAILED, "NotSupported",
			 "there are no monitors that wait for messages. Use a monitor of "
			 "type script, or: holdfast monitor fail NAME");
	if (timeout && log)
		return compat_done(
			compat_run(c, "script", "run", script, "--timeout", timeout, "--log", log));
	if (timeout || log)
		return compat_done(compat_run(c, "script", "run", script,
					      timeout ? "--timeout" : "--log",
					      timeout ? timeout : log));
	return compat_done(compat_run(c, "script", "run", script));
}

/* ---- clplogcmd ---- */

static int run_log(struct compat *c)
{
	const char *level = has(c, 'l') ? c->given.value['l'] : "INFO";
	int priority = strncasecmp(level, "err", 3) == 0    ? LOG_ERR
		       : strncasecmp(level, "warn", 4) == 0 ? LOG_WARNING
							    : LOG_INFO;

	if (!has(c, 'm'))
		compat_usage(c);
	syslog(priority, "%s", c->given.value['m']);
	return CLI_OK;
}

/* ---- all of them ---- */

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
static const struct long_option elsewhere_options[] = {{"script", 'S', true},
						       {"failover", 'F', true},
						       {"notice", 'N', true},
						       {"clear", 'C', true},
						       {0}};
static const struct long_option log_options[] = {{"syslog", 'S', false},
						 {"alert", 'A', false},
						 {"mail", 'M', false},
						 {"trap", 'T', false},
						 {0}};

const struct compat_command compat_commands[] = {
	{"clpstat", "sgmnpfirh:", stat_options, compat_stat,
	 "[-s|-g|-m [-r]|-n|-p|-f|-i] [--detail] [--long] [--local] [-h HOST]\n"
	 "       clpstat --cl|--sv|--svg|--hb|--fnc|--grp|--rsc|--mon|--xcl [NAME] [--detail]"},
	{"clpcl", "strah:w:", cluster_options, run_cluster,
	 "-s|-t|-r [-a|-h HOST] [-w SECONDS] [--force]\n       clpcl --suspend|--resume"},
	{"clpgrp", "stmnlfh:a:", timeout_options, run_group,
	 "-s|-t|-m [GROUP] [-h HOST] [-a DESTINATION]\n       clpgrp -n GROUP"},
	{"clprsc", "stnvfh:", timeout_options, run_resource, "-s|-t|-n|-v RESOURCE [-h HOST]"},
	{"clpmonctrl", "srvcenh:m:w:", timeout_options, run_monitor,
	 "-s|-r|-c|-e|-n|-v [-m MONITOR] [-h HOST]"},
	{"clptoratio", "r:t:is", timeout_options, run_ratio, "-r RATIO -t TIME | -i | -s"},
	{"clpdown", "rh:", NULL, run_down, "[-r] [-h HOST]"},
	{"clpstdn", "rh:", NULL, run_down_all, "[-r] [-h HOST]"},
	{"clprexec", "h:w:p:o:k:r:", elsewhere_options, run_elsewhere,
	 "--failover GROUP -h ADDRESS\n"
	 "       clprexec --script FILE -h ADDRESS [-w SECONDS] [-o FILE]"},
	{"clplogcmd", "m:l:i:", log_options, run_log, "-m MESSAGE [-l ERR|WARN|INFO]"},
	{0},
};
