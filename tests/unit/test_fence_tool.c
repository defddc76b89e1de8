/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The process that runs the fence agents of a level, against scripts that play agents. Needs root,
 * for agents and secrets are files of root. */
#include "fence/tool.h"
#include "include/fence.h"
#include "tests/unit/as_root.h"
#include "tests/unit/support.h"

#include <sysexits.h>

#define SECRET "s3cr3t-w0rd"

/* Plays a fence agent: how is its parameter `mode`, its device's state is a file. */
static const char player[] =
	"#!/bin/sh\n"
	"cd \"${0%/*}\" || exit 1\n"
	"if [ \"$1\" = -o ]; then cat metadata; exit 0; fi\n"
	"[ $# = 0 ] || exit 1\n"
	"plug=x\n"
	"while IFS= read -r l; do case $l in\n"
	"action=*) action=${l#*=};; plug=*) plug=${l#*=};; mode=*) mode=${l#*=};;\n"
	"method=*) method=-${l#*=};; nodename=*) node=${l#*=};; password=*) password=${l#*=};;\n"
	"esac; done\n"
	"[ \"$node\" = n2 ] || [ \"$node\" = n1 ] || { echo no node; exit 1; }\n"
	"echo \"$mode $plug $action$method\" >>log\n"
	"state=state.$mode.$plug\n"
	"case $mode in\n"
	"hang) setsid sleep 977 & echo $! >stray; echo $$ >pid; sleep 978;;\n"
	"echo) echo \"login failed for $password, $(env | grep -c w0rd) in env\" >&2; exit 1;;\n"
	"split) head -c 8185 /dev/zero | tr '\\0' x; printf %s \"$password\"; exit 1;;\n"
	"huge) yes 0123456789 | head -c 1000000; echo; echo the end; exit 1;;\n"
	"meet) until [ $(grep -c off log) -ge 2 ]; do sleep 0.01; done;;\n"
	"flood) exec yes;;\n"
	"signal) kill -SEGV $$;;\n"
	"fail) echo first; echo 'ERROR: Failed: no plug'; echo; exit 1;;\n"
	"secret) [ \"$password\" = " SECRET " ] || exit 1;;\n"
	"late) if [ $action = off ]; then rm -f up; "
	"setsid sh -c \"touch up; sleep 1; echo off >$state\" & "
	"while [ ! -e up ]; do sleep 0.01; done; fi;;\n"
	"esac\n"
	"case $action in\n"
	"off) case $mode in lying|late|broken|mute) ;; *) echo off >$state;; esac\n"
	"echo 'Success: Powered OFF';;\n"
	"on) echo on >$state; echo 'Success: Powered ON';;\n"
	"monitor) ;;\n"
	"identify) cat identity;;\n"
	"reboot|reset|cycle|diag) echo on >$state;;\n"
	"status) case $mode in back) echo on >$state;;\n"
	"slow) sleep 0.6;;\n"
	"broken) echo 'sh: syntax error' >&2; exit 2;; mute) exit 2;; esac\n"
	"[ \"$(cat $state 2>/dev/null)\" = off ] && { echo 'Status: OFF'; exit 2; }\n"
	"echo 'Status: ON';;\n"
	"*) exit 1;;\n"
	"esac\n";

#define NODE_GIVES_BACK "<action name='on' on_target='1' automatic='1'/>"
#define DEVICES		3

struct world {
	char *agent;
	char *parameters[DEVICES][3], *secrets[2];
	struct config config;
	uint8_t self; /* the node that runs it; the target is always n2 */
	/* of the newest run */
	pid_t pid;
	int fd;
	char output[64 * 1024];
	struct fence_line end;
	uint64_t took_us;
};

static const char metadata_head[] =
	"<?xml version='1.0' ?>\n<resource-agent name='fence_player' shortdesc='x'><parameters>\n"
	"<parameter name='action' unique='0' required='1'>"
	"<content type='string' default='reboot'/></parameter>\n"
	"<parameter name='mode' required='1'><content type='string'/></parameter>\n"
	"<parameter name='password' required='0' obsoletes='passwd'>"
	"<content type='string'/></parameter>\n"
	"<parameter name='ipport' required='0'><content type='integer' default='1'/></parameter>\n"
	"<parameter name='plug' required='1' obsoletes='port'>"
	"<content type='string'/></parameter>\n"
	"<parameter name='method' required='0'><content type='select' default='onoff'>"
	"<option value='onoff'/><option value='cycle'/></content></parameter>\n"
	"</parameters><actions><action name='on' automatic='0'/><action name='off'/>\n"
	"<action name='status'/><action name='monitor'/>";

static void metadata(const char *more_actions)
{
	scratch_write("metadata",
		      text_of("%s%s</actions></resource-agent>\n", metadata_head, more_actions),
		      0600);
}

static void set_mode(struct world *w, uint8_t device, const char *mode)
{
	w->parameters[device][0] = text_of("mode=%s", mode);
}

static void set_timeouts(struct world *w, uint64_t ms)
{
	for (int i = 0; i < DEVICES; i++)
		w->config.fencing.devices[i].timeout_us = ms * USEC_PER_MSEC;
}

/* One more use of a device in level 1 of n2. */
static void add_plug(struct world *w, uint8_t device, const char *plug)
{
	struct fence_level_config *level = &w->config.nodes[1].fence[0];

	level->devices[level->n_devices++] =
		(struct fence_use_config){device, *plug ? text_of("%s", plug) : NULL};
	w->config.nodes[1].n_fence_levels = 1;
}

/* The next device, d1 at first, and its use. */
static void add(struct world *w, const char *mode, const char *plug)
{
	uint8_t i = w->config.fencing.n_devices++;

	w->config.fencing.devices[i] = (struct fence_device_config){.name = {'d', (char)('1' + i)},
								    .agent = w->agent,
								    .timeout_us = 5 * USEC_PER_SEC,
								    .check_identity = true,
								    .parameters = w->parameters[i],
								    .secrets = w->secrets};
	set_mode(w, i, mode);
	add_plug(w, i, plug);
}

static void use_agent(struct world *w, const char *name)
{
	scratch_write(name, player, 0700);
	w->agent = in_scratch(name);
}

static int set_up(void **state)
{
	static struct world w;

	w = (struct world){.config = {.n_nodes = 2, .nodes = {{.name = "n1"}, {.name = "n2"}}}};
	scratch_new(state);
	use_agent(&w, "fence_player");
	metadata("");
	scratch_write("secret", SECRET "\nsecond line\n", 0600);
	w.secrets[0] = text_of("password=%s", in_scratch("secret"));
	*state = &w;
	return 0;
}

#define TOOL_TEST(what) TEST_WITH(what, struct world *w, set_up, scratch_remove)

/* ---- runs ---- */

static void launch(struct world *w, enum fence_verb verb)
{
	struct fence_task task = {.config = &w->config, .self = w->self, .target = 1, .verb = verb};
	int fds[2];

	(void)unlink(in_scratch("log"));
	assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
	w->pid = forked();
	if (w->pid == 0) {
		(void)close(fds[0]);
		task.out = fds[1];
		task.check = fence_metadata_check;
		_exit(fence_tool_do(&task));
	}
	(void)close(fds[1]);
	w->fd = fds[0];
}

/* Returns whether it went well, which its last line and its exit code say alike. */
static bool collect(struct world *w)
{
	size_t n = 0;
	char *last;

	for (ssize_t got = 1; got > 0; n += (size_t)got) {
		assert_true(readable(w->fd, PATIENCE_MS));
		got = read(w->fd, w->output + n, sizeof w->output - n - 1);
		assert_true(got >= 0);
	}
	w->output[n] = '\0';
	(void)close(w->fd);
	assert_true(n > 0 && w->output[n - 1] == '\n');
	last = memrchr(w->output, '\n', n - 1);
	last = last ? last + 1 : w->output;
	assert_int_equal(fence_line_parse(last, strlen(last), &w->end), 0);
	assert_true(w->end.is_end);
	assert_in_range(exit_of(w->pid), !w->end.end.ok, w->end.end.ok ? 0 : 255);
	assert_lacks(w->output, SECRET);
	return w->end.end.ok;
}

static bool run(struct world *w, enum fence_verb verb)
{
	ha_time begin = clock_boot();

	launch(w, verb);
	collect(w);
	w->took_us = us_since(begin);
	assert_true(w->took_us < 20 * USEC_PER_SEC); /* no timeout is as long */
	return w->end.end.ok;
}

static void confirms(struct world *w)
{
	assert_true(run(w, FENCE_VERB_OFF) && w->end.confirmed);
}

static void fails(struct world *w, enum fence_verb verb, const char *says)
{
	assert_false(run(w, verb) || w->end.confirmed);
	assert_has(w->output, says);
}

/* What agents were asked in the newest run. */
#define assert_calls(lines) assert_string_equal(scratch_read("log"), lines)

/* ---- off ---- */

TOOL_TEST(off)
{
	add(w, "ok", "");
	confirms(w);
	assert_int_equal(w->end.end.power, FENCE_READ_OFF);
	assert_calls("ok x off\nok x status\n");
	assert_has(w->output, "\"step\":\"off\"");
	run(w, FENCE_VERB_STATUS);
	assert_int_equal(w->end.end.power, FENCE_READ_OFF);
	run(w, FENCE_VERB_ON);
	assert_false(w->end.confirmed);
	run(w, FENCE_VERB_STATUS);
	assert_int_equal(w->end.end.power, FENCE_READ_ON);
}

/* Whatever an agent does wrong: not confirmed, and why. */
TOOL_TEST(never_confirmed)
{
	static const struct {
		const char *mode, *says;
		uint64_t timeout_ms;
	} table[] = {
		{"lying", "told to switch off, but still on", 1000},
		{"back", "told to switch off, but still on", 1000},
		{"fail", "off: ERROR: Failed: no plug", 5000},
		{"signal", "killed by signal 11", 5000},
		{"huge", "the end", 5000},
		{"flood", "printed too much", 5000},
		{"hang", "s and was killed", 500},
		{"echo", "login failed for ***, 0 in env", 5000},
		{"split", "exit status 1", 5000},
		{"broken", "sh: syntax error", 1000},
	};

	add(w, "", "");
	EACH (row, table) {
		set_mode(w, 0, row->mode);
		set_timeouts(w, row->timeout_ms);
		fails(w, FENCE_VERB_OFF, row->says);
		assert_int_not_equal(w->end.end.power, FENCE_READ_OFF);
	}
}

/* Exit code 2 of `status` without a word, and a state that comes a while after the order. */
TOOL_TEST(confirmed_by_reading)
{
	add(w, "mute", "");
	confirms(w);
	set_mode(w, 0, "late");
	confirms(w);
	assert_true(w->took_us >= USEC_PER_SEC);
	assert_has(w->output, "Status: ON");
}

/* Ours have read it by themselves; but of two, each is read when all have been ordered. */
TOOL_TEST(own)
{
	use_agent(w, "fence_holdfast_player");
	add(w, "lying", "");
	confirms(w);
	assert_calls("lying x off\n");
	add(w, "ok", "");
	set_timeouts(w, 1000);
	fails(w, FENCE_VERB_OFF, "d1: told to switch off, but still on");
}

/* Not both: not off. */
TOOL_TEST(two_devices)
{
	add(w, "ok", "1");
	add(w, "fail", "2");
	fails(w, FENCE_VERB_OFF, "d2:2: off: ERROR: Failed: no plug");
	assert_int_equal(w->end.end.power, FENCE_READ_UNKNOWN);
	set_mode(w, 1, "ok");
	confirms(w);
	set_mode(w, 1, "lying");
	set_timeouts(w, 1000);
	fails(w, FENCE_VERB_OFF, "");
}

/* Plugs of one device come one after the other. */
TOOL_TEST(order)
{
	add(w, "ok", "3");
	add_plug(w, 0, "4");
	confirms(w);
	assert_calls("ok 3 off\nok 4 off\nok 3 status\nok 4 status\n");
	assert_int_equal(config_fence_level_us(&w->config, 1, 0), 10 * USEC_PER_SEC);
	assert_int_equal(config_fence_level_us(&w->config, 1, 1), 0);
	assert_int_equal(config_fence_level_us(&w->config, 0, 0), 0);
}

/* Many agents switch and read only one entry of a list. */
TOOL_TEST(list_of_plugs)
{
	static const char calls[] = "ok 1 off\nok 2 off\nok 1 status\nok 2 status\n";

	add(w, "ok", "1, 2");
	confirms(w);
	assert_calls(calls);
	assert_int_equal(config_fence_level_us(&w->config, 1, 0), 10 * USEC_PER_SEC);
	w->config.nodes[1].fence[0].devices[0].plug = NULL;
	w->parameters[0][1] = text_of("plug=1,2");
	confirms(w);
	assert_calls(calls);
	w->parameters[0][1] = text_of("port=1,2");
	confirms(w);
	assert_calls(calls);
	w->config.nodes[1].fence[0].devices[0].plug = text_of("1;2");
	w->parameters[0][1] = text_of("plug_separator=;");
	confirms(w);
	assert_calls(calls);
	w->config.nodes[1].fence[0].devices[0].plug = text_of("1;");
	fails(w, FENCE_VERB_OFF, "");
	assert_calls("");
}

/* Devices are switched concurrently: neither agent finishes until both have started. */
TOOL_TEST(side_by_side)
{
	add(w, "meet", "1");
	add(w, "meet", "2");
	confirms(w);
}

/* ---- secrets ---- */

TOOL_TEST(secrets)
{
	static const struct {
		const char *text;
		mode_t mode;
		const char *says; /* NULL: it is taken */
	} table[] = {
		{SECRET "\n", 0600, NULL},
		{SECRET, 0400, NULL},
		{SECRET "\n", 0640, "can be read by users other than root"},
		{SECRET "\n", 0604, "can be read by users other than root"},
		{SECRET "\n", 0620, "can be written by users other than root"},
		{"\n" SECRET, 0600, "is empty"},
	};

	add(w, "secret", "");
	EACH (row, table) {
		(void)unlink(in_scratch("secret")); /* it may be read-only */
		scratch_write("secret", row->text, row->mode);
		if (row->says) {
			fails(w, FENCE_VERB_OFF, row->says);
			assert_calls("");
		} else {
			confirms(w);
		}
	}
	(void)unlink(in_scratch("secret"));
	fails(w, FENCE_VERB_OFF, "No such file");
}

/* pytest: root */
TOOL_TEST(secret_of_another_user)
{
	add(w, "secret", "");
	scratch_write("secret", SECRET "\n", 0600);
	assert_int_equal(chown(in_scratch("secret"), 1, 0), 0);
	fails(w, FENCE_VERB_OFF, "does not belong to root");
}

/* Nor is an agent run that somebody else could have written, or that is not there. */
TOOL_TEST(agent_file)
{
	add(w, "ok", "");
	assert_int_equal(chmod(w->agent, 0777), 0);
	fails(w, FENCE_VERB_OFF, "can be written by users other than root");
	assert_calls("");
	assert_int_equal(chmod(w->agent, 0600), 0);
	fails(w, FENCE_VERB_OFF, "cannot execute the program");
	assert_calls("");
	(void)unlink(w->agent);
	fails(w, FENCE_VERB_OFF, "No such file");
	assert_calls("");
	w->config.fencing.devices[0].agent = text_of("fence_of_nobody");
	fails(w, FENCE_VERB_OFF, "there is no fence agent fence_of_nobody in /usr/");
	assert_calls("");
}

/* ---- ends ---- */

/* A number that an agent writes to a file. */
static pid_t pid_in(const char *name)
{
	WAIT_FOR(atoi(scratch_read(name)) > 1);
	return atoi(scratch_read(name));
}

/* Returns the process of an agent that hangs, with no timeout in sight. */
static pid_t launch_hanging(struct world *w)
{
	add(w, "hang", "");
	set_timeouts(w, 10 * PATIENCE_MS);
	launch(w, FENCE_VERB_OFF);
	return pid_in("pid");
}

/* What it started ends with it, even in a session of its own. */
TOOL_TEST(ended)
{
	pid_t agent = launch_hanging(w), stray = pid_in("stray");

	assert_int_equal(kill(w->pid, SIGTERM), 0);
	assert_false(collect(w));
	assert_has(w->output, "was stopped");
	WAIT_FOR(kill(agent, 0) < 0 && kill(stray, 0) < 0);
}

TOOL_TEST(nobody_listens)
{
	pid_t agent = launch_hanging(w);

	(void)close(w->fd);
	exit_of(w->pid);
	WAIT_FOR(kill(agent, 0) < 0);
}

/* Killed as nothing can be caught: its agents are killed by the kernel. */
TOOL_TEST(killed)
{
	pid_t agent = launch_hanging(w);

	kill_child(w->pid);
	WAIT_FOR(kill(agent, 0) < 0);
	(void)kill(-agent, SIGKILL);	      /* what the agent itself had started is left, */
	(void)kill(pid_in("stray"), SIGKILL); /* and this one has a session of its own */
	(void)close(w->fd);
}

/* ---- the other orders ---- */

/* An order that only looks: it says this, or with NULL goes well, and switches nothing off. */
static void looks(struct world *w, enum fence_verb verb, const char *says)
{
	if (says)
		fails(w, verb, says);
	else
		assert_true(run(w, verb));
	assert_lacks(scratch_read("log"), "off");
}

TOOL_TEST(check)
{
	add(w, "ok", "1");
	looks(w, FENCE_VERB_CHECK, NULL);
	assert_calls("ok 1 monitor\nok 1 status\n");
	add(w, "fail", "2");
	looks(w, FENCE_VERB_CHECK, "d2:2: monitor: ERROR: Failed: no plug");
}

/* Only its "monitor" notices a BMC that does not offer ForceOff. */
TOOL_TEST(check_of_redfish)
{
	use_agent(w, "fence_holdfast_redfish");
	add(w, "ok", "1");
	looks(w, FENCE_VERB_CHECK, NULL);
	assert_calls("ok 1 monitor\nok 1 status\n");
}

TOOL_TEST(test)
{
	add(w, "ok", "1");
	set_timeouts(w, 60000); /* a loaded machine must not fail the test of the timeout */
	looks(w, FENCE_VERB_TEST, NULL);
	w->parameters[0][1] = text_of("ipport=many");
	looks(w, FENCE_VERB_TEST, "ipport must be a number, not");
	w->parameters[0][1] = text_of("colour=red");
	looks(w, FENCE_VERB_TEST, "the fence agent has no parameter colour");
	w->parameters[0][1] = NULL;
	w->config.nodes[1].fence[0].devices[0].plug = NULL;
	looks(w, FENCE_VERB_TEST, "the fence agent needs a plug");
	scratch_write("metadata", "<resource-agent><nonsense>", 0600);
	looks(w, FENCE_VERB_TEST, "is not XML");
}

TOOL_TEST(identify)
{
	add(w, "ok", "1");
	metadata("<action name='identify'/>");
	scratch_write("identity", "name=rack 4\nuuid=00112233-4455-6677-8899-aabbccddeeff\n", 0600);
	looks(w, FENCE_VERB_CHECK, NULL);
	assert_calls("ok 1 monitor\nok 1 status\nok 1 identify\n");
	assert_has(w->output, "\"uuid\":\"00112233-4455-6677-8899-aabbccddeeff\"");
	assert_has(w->output, "rack 4, UUID 00112233");
	assert_int_equal(unlink(in_scratch("identity")), 0);
	looks(w, FENCE_VERB_CHECK, "identify:");
	w->config.fencing.devices[0].check_identity = false;
	looks(w, FENCE_VERB_CHECK, NULL);
}

/* One reading fits into the timeout; the four sessions of an "off" would not. */
TOOL_TEST(timeout_too_short)
{
	add(w, "slow", "1");
	set_timeouts(w, 2300);
	looks(w, FENCE_VERB_TEST, "the timeout of 2.3 s is too short");
	assert_has(w->output, "Set timeout = ");
}

TOOL_TEST(as_the_agent_offers)
{
	add(w, "ok", "1");
	metadata("<action name='reset'/><action name='cycle'/><action name='diag'/>");
	run(w, FENCE_VERB_RESET);
	assert_calls("ok 1 reset\n");
	run(w, FENCE_VERB_CYCLE);
	assert_calls("ok 1 cycle\n");
	run(w, FENCE_VERB_DIAG);
	assert_calls("ok 1 diag\n");
	metadata("<action name='reboot'/>");
	run(w, FENCE_VERB_RESET);
	assert_calls("ok 1 reboot-cycle\n");
	assert_has(w->output, "which was not confirmed");
	/* fence_pve reports a refused cycle as a success */
	run(w, FENCE_VERB_CYCLE);
	assert_calls("ok 1 off\nok 1 status\nok 1 on\n");
	fails(w, FENCE_VERB_DIAG, "has no action diag");
	/* off and on by us, but never of this server itself */
	metadata("");
	run(w, FENCE_VERB_RESET);
	assert_calls("ok 1 off\nok 1 status\nok 1 on\n");
	w->self = 1;
	fails(w, FENCE_VERB_RESET, "cannot switch itself on again");
	assert_calls("");
}

/* All of a level are read off before anything is switched on. */
TOOL_TEST(cycle_of_two)
{
	add(w, "ok", "1");
	add(w, "lying", "2");
	set_timeouts(w, 1000);
	fails(w, FENCE_VERB_CYCLE, "");
	assert_lacks(scratch_read("log"), " on\n");
}

/* ---- of the whole configuration ---- */

/* The last problem of it, or "". */
static const char *inspect(const struct world *w)
{
	struct config_report report = {0};
	const struct config_problem *last;

	fence_inspect(&w->config, &report);
	if (report.n == 0)
		return "";
	last = &report.problem[report.n - 1];
	return text_of("%u%s: %s", last->line, last->warning ? "" : " refused", last->text);
}

TOOL_TEST(configuration)
{
	add(w, "ok", "1");
	w->config.fencing.devices[0].line = 7;
	assert_string_equal(inspect(w), "");
	w->parameters[0][0] = (char[]){"colour=red"};
	assert_string_equal(inspect(w),
			    "7: device \"d1\": the fence agent needs the parameter mode");
}

/* As fence_redfish, whose plug is only another name for its address. */
TOOL_TEST(plug_is_ignored)
{
	add(w, "ok", "1");
	metadata("</actions><parameters><parameter name='port_as_ip'/></parameters><actions>");
	assert_has(inspect(w), "refused: device \"d1\": the fence agent ignores plugs");
	fails(w, FENCE_VERB_CHECK, "ignores plugs");
	fails(w, FENCE_VERB_OFF, "ignores plugs");
	w->parameters[0][1] = text_of("port_as_ip=1");
	confirms(w);
	w->parameters[0][1] = NULL;
	use_agent(w, "fence_powerman"); /* it has the same metadata, but does use the plug */
	w->config.fencing.devices[0].agent = w->agent;
	confirms(w);
}

/* It would take the name of the target for that of the Proxmox host. */
TOOL_TEST(proxmox_gets_no_nodename)
{
	use_agent(w, "fence_pve");
	add(w, "ok", "1");
	fails(w, FENCE_VERB_STATUS, "no node");
}

/* One that takes its parameters from standard input only, and would else reboot a node; and whose
 * interpreter has something to say after the end. */
TOOL_TEST(asked_both_ways)
{
	static const char script[] =
		"#!/bin/sh\ncd \"${0%/*}\" || exit 1\naction=reboot\n"
		"while read -r l; do case $l in action=*) action=${l#*=};; esac; done\n"
		"echo \"$action $PYTHONWARNINGS\" >>log\n[ $action = metadata ] || exit 0\n"
		"echo warned before >&2; cat metadata; echo warned after >&2\n";
	static struct fence_metadata meta;
	char why[FENCE_METADATA_WHY] = "";

	scratch_write("fence_player", script, 0700);
	assert_int_equal(fence_metadata_read(w->agent, &meta, why), 0);
	assert_string_equal(why, "");
	assert_calls("metadata ignore\n");
}

/* As fence_scsi and fence_brocade: off, and read off, but the node runs on. */
TOOL_TEST(cuts_no_power)
{
	static const char why[] = "cuts off storage or network, not power";

	add(w, "ok", "1");
	metadata(NODE_GIVES_BACK);
	fails(w, FENCE_VERB_OFF, why);
	assert_calls("ok 1 off\nok 1 status\n");
	assert_int_equal(w->end.end.power, FENCE_READ_UNKNOWN);
	fails(w, FENCE_VERB_TEST, why);
	fails(w, FENCE_VERB_CHECK, why); /* which tells it before a node dies */
	assert_has(inspect(w), "0 refused: device \"d1\": the fence agent cuts off");
	/* nor is its word taken if nobody can tell what it does */
	scratch_write("metadata", "<resource-agent><nonsense>", 0600);
	fails(w, FENCE_VERB_OFF, "is not XML");
	fails(w, FENCE_VERB_CHECK, "is not XML");
	assert_has(inspect(w), "0 refused: device \"d1\": cannot read the metadata");
	/* one that is not on this machine may be on others */
	(void)unlink(w->agent);
	assert_string_equal(inspect(w), "");
}

/* X13, X14: said to be so; its own node alone gives it back. */
TOOL_TEST(cuts_storage)
{
	add(w, "ok", "1");
	w->config.fencing.devices[0].cuts = FENCE_CUTS_STORAGE;
	fails(w, FENCE_VERB_OFF, "does not say that it cuts off storage");
	metadata(NODE_GIVES_BACK);
	confirms(w);
	assert_has(w->output, "the node itself runs on");
	assert_string_equal(inspect(w), "");
	assert_true(run(w, FENCE_VERB_ON));
	assert_calls("");
	w->self = 1;
	assert_true(run(w, FENCE_VERB_ON));
	assert_calls("ok 1 on\n");
}

TOOL_TEST(words)
{
	uint64_t off_us;

	for (int i = 0; i < FENCE_VERB_COUNT_; i++)
		assert_int_equal(fence_verb_from_string(fence_verb_to_string((enum fence_verb)i)),
				 i);
	assert_int_equal(fence_verb_from_string("explode"), -EINVAL);
	assert_string_equal(fence_power_word_to_string(FENCE_READ_OFF), "off");
	add(w, "ok", "1");
	off_us = fence_verb_limit_us(&w->config, 1, 0, FENCE_VERB_OFF);
	assert_true(off_us > 0 && fence_verb_limit_us(&w->config, 1, 0, FENCE_VERB_TEST) > off_us);
}

TEST(arguments)
{
	char *argv[] = {(char[]){"--fence"}, (char[]){"n2"}, (char[]){"1"}, (char[]){"off"}, NULL};

	assert_int_equal(fence_tool_main(4, argv), EX_USAGE); /* for whom? */
	assert_int_equal(fence_test_main(4, argv), EX_USAGE);
}

/* ---- what is printed ---- */

static const char *shown(const char *printed, const char *secret)
{
	static char text[64], data[48];
	const struct fence_secrets secrets = {.n = secret ? 1 : 0, .value = {secret}};
	struct proc_output output = {.data = data, .size = sizeof data};

	proc_output_add(&output, printed, strlen(printed));
	fence_output_text(&output, &secrets, text, sizeof text);
	return text;
}

TEST(text)
{
	static char text[8], data[8];
	const struct fence_secrets two = {.n = 2, .value = {"pass", "password"}};

	assert_string_equal(shown("", NULL), "");
	assert_string_equal(shown("\n \n", NULL), "");
	assert_string_equal(shown("a\nb c\r\n\n", NULL), "b c");
	assert_string_equal(shown("tab\there \x01\xff \xc3\xa4", NULL), "tab?here ?? \xc3\xa4");
	assert_string_equal(shown("user x, password hunter2!", "hunter2"), "user x, password ***!");
	assert_string_equal(shown("aaaa", "a"), "************");
	/* agents drop what stands behind it in its file */
	assert_string_equal(shown("password hunter2!", "hunter2 \r"), "password ***!");
	assert_string_equal(shown("a b", " "), "a b");
	/* cut in the middle of a secret: all of that line is left out */
	assert_string_equal(
		shown("hunter2 0123456789012345678901234567890123456789\nend", "hunter2"), "end");
	assert_string_equal(
		shown("hunter2 01234567890123456789012345678901234567890123", "hunter2"), "");
	fence_text_clean("password", 8, &two, text, sizeof text);
	assert_string_equal(text, "***");
	fence_text_clean("0123456789", 10, &two, text, sizeof text);
	assert_string_equal(text, "0123456");
	for (int i = 0; i < 3; i++) {
		struct proc_output output = {.data = data, .size = sizeof data};
		static const char *const words[] = {"", "Status: OFF\n", "the offset"};

		proc_output_add(&output, words[i], strlen(words[i]));
		assert_int_equal(fence_output_allows_off(&output), i < 2);
	}
}

TEST(lines)
{
	static const char *const bad[] = {
		"",
		"[]",
		"{}",
		"{\"result\":\"confirmed\",\"state\":\"on\",\"took_us\":1,\"text\":\"\"}",
		"{\"result\":\"confirmed\",\"took_us\":1}",
		"{\"result\":\"sure\",\"state\":\"off\",\"took_us\":1}",
		"{\"result\":\"done\",\"result\":\"failed\",\"state\":\"off\",\"took_us\":1}",
		"{\"result\":\"done\",\"state\":\"off\",\"took_us\":-1}",
		"{\"device\":\"d\",\"step\":\"off\"}",
		"{\"device\":\"d\",\"step\":\"a step of far too long a name\",\"took_us\":1}",
		"{\"device\":\"d\",\"step\":\"off\",\"took_us\":1} x",
	};
	static const char step[] = "{\"device\":\"d\",\"plug\":null,\"step\":\"off\",\"ok\":true,"
				   "\"took_us\":7,\"text\":\"t\"}";
	struct fence_line line;

	EACH (text, bad)
		assert_int_equal(fence_line_parse(*text, strlen(*text), &line), -EBADMSG);
	assert_int_equal(fence_line_parse(step, strlen(step), &line), 0);
	assert_false(line.is_end);
	assert_true(line.step.ok);
	assert_int_equal(line.step.took_us, 7);
	assert_string_equal(line.step.plug, "");
}
