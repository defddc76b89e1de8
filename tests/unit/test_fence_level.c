/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the process that runs the fence agents of one fence level, with scripts as fake agents. The
 * code accepts only agents and secret files that root owns, so the test's files must appear to
 * belong to root.
 */
#include "fence/run/level.h"
#include "include/fence.h"
#include "tests/unit/as_root.h"
#include "tests/unit/support.h"

#include <sysexits.h>

#define SECRET "s3cr3t-w0rd"

/*
 * A fake fence agent. Its parameter `mode` selects its behaviour, and a file holds the power state
 * of its device.
 */
static const char fake_agent_script[] =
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
	"nocycle) [ $action != cycle ] || exit 1;;\n"
	"slowon) sleep 0.4;;\n"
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
	"check) cat identity; echo 'Status: ON';;\n"
	"reboot|reset|cycle|diag) echo on >$state;;\n"
	"status) case $mode in back) echo on >$state;;\n"
	"slow) sleep 0.6;;\n"
	"broken) echo 'sh: syntax error' >&2; exit 2;; mute) exit 2;; esac\n"
	"[ \"$(cat $state 2>/dev/null)\" = off ] && { echo 'Status: OFF'; exit 2; }\n"
	"echo 'Status: ON';;\n"
	"*) exit 1;;\n"
	"esac\n";

#define UNFENCE_ON_TARGET "<action name='on' on_target='1' automatic='1'/>"
#define DEVICES		  3

struct fixture {
	char *agent;
	char *parameters[DEVICES][3], *secrets[2];
	struct config config;
	uint8_t self; /* The executing node. The target is always n2. */
	/* The remaining fields describe the latest run. */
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

static void write_metadata(const char *more_actions)
{
	scratch_write("metadata",
		      format_text("%s%s</actions></resource-agent>\n", metadata_head, more_actions),
		      0600);
}

static void set_mode(struct fixture *w, uint8_t device, const char *mode)
{
	w->parameters[device][0] = format_text("mode=%s", mode);
}

static void set_timeouts(struct fixture *w, uint64_t ms)
{
	for (int i = 0; i < DEVICES; i++)
		w->config.fencing.devices[i].timeout_us = ms * USEC_PER_MSEC;
}

/* Adds a device, with an optional plug, to level 1 of n2. */
static void add_plug(struct fixture *w, uint8_t device, const char *plug)
{
	struct fence_level_config *level = &w->config.nodes[1].fence[0];

	level->devices[level->n_devices++] =
		(struct fence_device_ref){device, *plug ? format_text("%s", plug) : NULL};
	w->config.nodes[1].n_fence_levels = 1;
}

/* Defines the next device, starting with d1, and adds it to level 1 of n2. */
static void add_device(struct fixture *w, const char *mode, const char *plug)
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

static void use_agent(struct fixture *w, const char *name)
{
	scratch_write(name, fake_agent_script, 0700);
	w->agent = in_scratch(name);
}

static int setup(void **state)
{
	static struct fixture w;

	w = (struct fixture){.config = {.n_nodes = 2, .nodes = {{.name = "n1"}, {.name = "n2"}}}};
	scratch_new(state);
	use_agent(&w, "fence_player");
	write_metadata("");
	scratch_write("secret", SECRET "\nsecond line\n", 0600);
	w.secrets[0] = format_text("password=%s", in_scratch("secret"));
	*state = &w;
	return 0;
}

#define LEVEL_TEST(what) TEST_WITH(what, struct fixture *w, setup, scratch_remove)

/* ---- running a fence level ---- */

static void start_level(struct fixture *w, enum fence_op verb)
{
	struct fence_task task = {.config = &w->config, .self = w->self, .target = 1, .op = verb};
	int fds[2];

	(void)unlink(in_scratch("log"));
	assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
	w->pid = must_fork();
	if (w->pid == 0) {
		(void)close(fds[0]);
		task.out = fds[1];
		task.check = fence_metadata_check_device;
		_exit(fence_level_run_task(&task));
	}
	(void)close(fds[1]);
	w->fd = fds[0];
}

/*
 * Reads the output of the run and returns whether it succeeded. The last line and the exit code
 * must agree.
 */
static bool collect_level_result(struct fixture *w)
{
	size_t n = 0;
	char *last;

	for (ssize_t got = 1; got > 0; n += (size_t)got) {
		assert_true(readable(w->fd, WAIT_LIMIT_MS));
		got = read(w->fd, w->output + n, sizeof w->output - n - 1);
		assert_true(got >= 0);
	}
	w->output[n] = '\0';
	(void)close(w->fd);
	assert_true(n > 0 && w->output[n - 1] == '\n');
	last = memrchr(w->output, '\n', n - 1);
	last = last ? last + 1 : w->output;
	assert_int_equal(fence_parse_result_line(last, strlen(last), &w->end), 0);
	assert_true(w->end.is_end);
	assert_in_range(wait_exit_code(w->pid), !w->end.end.ok, w->end.end.ok ? 0 : 255);
	assert_lacks(w->output, SECRET);
	return w->end.end.ok;
}

static bool run_level(struct fixture *w, enum fence_op verb)
{
	ha_time begin = clock_boottime();

	start_level(w, verb);
	collect_level_result(w);
	w->took_us = us_since(begin);
	assert_true(w->took_us < 20 * USEC_PER_SEC); /* The limit is longer than any timeout. */
	return w->end.end.ok;
}

static void assert_off_confirmed(struct fixture *w)
{
	assert_true(run_level(w, FENCE_OP_OFF) && w->end.confirmed);
}

static void assert_action_fails(struct fixture *w, enum fence_op verb, const char *expected)
{
	assert_false(run_level(w, verb) || w->end.confirmed);
	assert_has(w->output, expected);
}

/* Checks the calls that the fake agents received in the latest run. */
#define assert_calls(lines) assert_string_equal(scratch_read("log"), lines)

/* ---- off ---- */

LEVEL_TEST(off_is_confirmed_by_status)
{
	add_device(w, "ok", "");
	assert_off_confirmed(w);
	assert_int_equal(w->end.end.power, FENCE_READ_OFF);
	assert_calls("ok x off\nok x status\n");
	assert_has(w->output, "\"step\":\"off\"");
	run_level(w, FENCE_OP_STATUS);
	assert_int_equal(w->end.end.power, FENCE_READ_OFF);
	run_level(w, FENCE_OP_ON);
	assert_false(w->end.confirmed);
	run_level(w, FENCE_OP_STATUS);
	assert_int_equal(w->end.end.power, FENCE_READ_ON);
}

/* For every kind of agent misbehaviour, the power-off is unconfirmed and the reason is reported. */
LEVEL_TEST(faulty_agent_is_never_confirmed)
{
	static const struct {
		const char *mode, *says;
		uint64_t timeout_ms;
	} table[] = {
		{"lying", "still on after the power-off command", 1000},
		{"back", "still on after the power-off command", 1000},
		{"fail", "off: ‹ERROR: Failed: no plug›", 5000},
		{"signal", "killed by signal 11", 5000},
		{"huge", "the end", 5000},
		{"flood", "excessive output", 5000},
		{"hang", "s and was killed", 500},
		{"echo", "login failed for ***, 0 in env", 5000},
		{"split", "exit status 1", 5000},
		{"broken", "sh: syntax error", 1000},
	};

	add_device(w, "", "");
	EACH (row, table) {
		set_mode(w, 0, row->mode);
		set_timeouts(w, row->timeout_ms);
		assert_action_fails(w, FENCE_OP_OFF, row->says);
		assert_int_not_equal(w->end.end.power, FENCE_READ_OFF);
	}
}

/*
 * A power-off is confirmed by reading the power state. This must also work if the agent's `status`
 * action exits with code 2 and prints nothing, or if the state changes some time after the command.
 */
LEVEL_TEST(confirmed_by_reading)
{
	add_device(w, "mute", "");
	assert_off_confirmed(w);
	set_mode(w, 0, "late");
	assert_off_confirmed(w);
	assert_true(w->took_us >= USEC_PER_SEC);
	assert_has(w->output, "Status: ON");
}

/*
 * Holdfast's own fence agents confirm the power-off themselves. With two devices, however, each
 * device is read again after both have been switched off.
 */
LEVEL_TEST(builtin_agent_confirms_itself)
{
	use_agent(w, "fence_holdfast_player");
	add_device(w, "lying", "");
	assert_off_confirmed(w);
	assert_calls("lying x off\n");
	add_device(w, "ok", "");
	set_timeouts(w, 1000);
	assert_action_fails(w, FENCE_OP_OFF, "d1: still on after the power-off command");
}

/* A vCenter that ignores the filter lists a suspended guest as powered off too (X26). */
LEVEL_TEST(failed_query_does_not_rule_out_a_suspended_guest)
{
	static const char script[] = "#!/bin/sh\n"
				     "cd \"${0%/*}\" || exit 1\n"
				     "if [ \"$1\" = -o ]; then cat metadata; exit 0; fi\n"
				     "case $(cat) in\n"
				     "*states=POWERED_OFF*) echo guest,;;\n"
				     "*states=SUSPENDED*) test -e answers;;\n"
				     "*action=status*) echo 'Status: OFF'; exit 2;;\n"
				     "esac\n";

	scratch_write("fence_vmware_rest", script, 0700);
	w->agent = in_scratch("fence_vmware_rest");
	add_device(w, "ok", "guest");
	assert_action_fails(w, FENCE_OP_OFF, "may only be suspended");
	scratch_write("answers", "", 0600);
	assert_off_confirmed(w);
}

/* The node counts as off only if both devices of the fence level are off. */
LEVEL_TEST(all_devices_must_be_off)
{
	add_device(w, "ok", "1");
	add_device(w, "fail", "2");
	assert_action_fails(w, FENCE_OP_OFF, "d2:2: off: ‹ERROR: Failed: no plug›");
	assert_int_equal(w->end.end.power, FENCE_READ_UNKNOWN);
	set_mode(w, 1, "ok");
	assert_off_confirmed(w);
	set_mode(w, 1, "lying");
	set_timeouts(w, 1000);
	assert_action_fails(w, FENCE_OP_OFF, "");
}

/* The plugs of one device are switched sequentially. */
LEVEL_TEST(plugs_are_switched_in_sequence)
{
	add_device(w, "ok", "3");
	add_plug(w, 0, "4");
	assert_off_confirmed(w);
	assert_calls("ok 3 off\nok 4 off\nok 3 status\nok 4 status\n");
	assert_int_equal(config_fence_level_timeout_us(&w->config, 1, 0), 10 * USEC_PER_SEC);
	assert_int_equal(config_fence_level_timeout_us(&w->config, 1, 1), 0);
	assert_int_equal(config_fence_level_timeout_us(&w->config, 0, 0), 0);
}

/* A list of plugs is split, because many agents switch and read only one entry of a list. */
LEVEL_TEST(plug_list_is_split)
{
	static const char calls[] = "ok 1 off\nok 2 off\nok 1 status\nok 2 status\n";

	add_device(w, "ok", "1, 2");
	assert_off_confirmed(w);
	assert_calls(calls);
	assert_int_equal(config_fence_level_timeout_us(&w->config, 1, 0), 10 * USEC_PER_SEC);
	w->config.nodes[1].fence[0].devices[0].plug = NULL;
	w->parameters[0][1] = format_text("plug=1,2");
	assert_off_confirmed(w);
	assert_calls(calls);
	w->parameters[0][1] = format_text("port=1,2");
	assert_off_confirmed(w);
	assert_calls(calls);
	w->config.nodes[1].fence[0].devices[0].plug = format_text("1;2");
	w->parameters[0][1] = format_text("plug_separator=;");
	assert_off_confirmed(w);
	assert_calls(calls);
	w->config.nodes[1].fence[0].devices[0].plug = format_text("1;");
	assert_action_fails(w, FENCE_OP_OFF, "");
	assert_calls("");
}

/* Devices are switched concurrently: neither agent finishes until both have started. */
LEVEL_TEST(devices_are_switched_concurrently)
{
	add_device(w, "meet", "1");
	add_device(w, "meet", "2");
	assert_off_confirmed(w);
}

/* ---- secrets ---- */

LEVEL_TEST(secret_file_checks)
{
	static const struct {
		const char *text;
		mode_t mode;
		const char *says; /* NULL if the file is accepted. */
	} table[] = {
		{SECRET "\n", 0600, NULL},
		{SECRET, 0400, NULL},
		{SECRET "\n", 0640, "can be read by users other than root"},
		{SECRET "\n", 0604, "can be read by users other than root"},
		{SECRET "\n", 0620, "can be written by users other than root"},
		{"\n" SECRET, 0600, "is empty"},
	};

	add_device(w, "secret", "");
	EACH (row, table) {
		(void)unlink(in_scratch("secret")); /* The file may be read-only. */
		scratch_write("secret", row->text, row->mode);
		if (row->says) {
			assert_action_fails(w, FENCE_OP_OFF, row->says);
			assert_calls("");
		} else {
			assert_off_confirmed(w);
		}
	}
	(void)unlink(in_scratch("secret"));
	assert_action_fails(w, FENCE_OP_OFF, "No such file");
}

/* pytest: root */
LEVEL_TEST(secret_of_another_user)
{
	add_device(w, "secret", "");
	scratch_write("secret", SECRET "\n", 0600);
	assert_int_equal(chown(in_scratch("secret"), 1, 0), 0);
	assert_action_fails(w, FENCE_OP_OFF, "does not belong to root");
}

/*
 * A fence agent is not run if a user other than root could have modified it, or if it is missing.
 */
LEVEL_TEST(unsafe_or_missing_agent_is_not_run)
{
	add_device(w, "ok", "");
	assert_int_equal(chmod(w->agent, 0777), 0);
	assert_action_fails(w, FENCE_OP_OFF, "can be written by users other than root");
	assert_calls("");
	assert_int_equal(chmod(w->agent, 0600), 0);
	assert_action_fails(w, FENCE_OP_OFF, "cannot execute the program");
	assert_calls("");
	(void)unlink(w->agent);
	assert_action_fails(w, FENCE_OP_OFF, "No such file");
	assert_calls("");
	w->config.fencing.devices[0].agent = format_text("fence_of_nobody");
	assert_action_fails(w, FENCE_OP_OFF, "there is no fence agent fence_of_nobody in /usr/");
	assert_calls("");
}

/* ---- termination ---- */

/* Waits until an agent has written a PID to the file, and returns it. */
static pid_t read_pid_file(const char *name)
{
	WAIT_FOR(atoi(scratch_read(name)) > 1);
	return atoi(scratch_read(name));
}

/*
 * Starts a fence level whose agent hangs and has a very long timeout. Returns the PID of the agent.
 */
static pid_t start_hanging_agent(struct fixture *w)
{
	add_device(w, "hang", "");
	set_timeouts(w, 10 * WAIT_LIMIT_MS);
	start_level(w, FENCE_OP_OFF);
	return read_pid_file("pid");
}

/* SIGTERM kills all descendants, even those in another session. */
LEVEL_TEST(sigterm_kills_all_descendants)
{
	pid_t agent = start_hanging_agent(w), stray = read_pid_file("stray");

	assert_int_equal(kill(w->pid, SIGTERM), 0);
	assert_false(collect_level_result(w));
	assert_has(w->output, "was stopped");
	WAIT_FOR(kill(agent, 0) < 0 && kill(stray, 0) < 0);
}

LEVEL_TEST(closed_output_stops_agents)
{
	pid_t agent = start_hanging_agent(w);

	(void)close(w->fd);
	wait_exit_code(w->pid);
	WAIT_FOR(kill(agent, 0) < 0);
}

/* The fence process cannot clean up after SIGKILL, so the kernel must kill the fence agents. */
LEVEL_TEST(sigkill_also_kills_agents)
{
	pid_t agent = start_hanging_agent(w);

	kill_child(w->pid);
	WAIT_FOR(kill(agent, 0) < 0);
	(void)kill(-agent, SIGKILL); /* Clean up the agent's own children, which survive. */
	(void)kill(read_pid_file("stray"), SIGKILL); /* This child is in a separate session. */
	(void)close(w->fd);
}

/* ---- other actions ---- */

/*
 * Runs a read-only action, which must not switch anything off. It must fail with the text
 * `expected`, or succeed if that is NULL.
 */
static void check_read_only_action(struct fixture *w, enum fence_op verb, const char *expected)
{
	if (expected)
		assert_action_fails(w, verb, expected);
	else
		assert_true(run_level(w, verb));
	assert_lacks(scratch_read("log"), "off");
}

LEVEL_TEST(check_runs_monitor_and_status)
{
	add_device(w, "ok", "1");
	check_read_only_action(w, FENCE_OP_CHECK, NULL);
	assert_calls("ok 1 monitor\nok 1 status\n");
	add_device(w, "fail", "2");
	check_read_only_action(w, FENCE_OP_CHECK, "d2:2: monitor: ‹ERROR: Failed: no plug›");
}

/* Each call of the Redfish agent costs logins, which BMCs record. */
LEVEL_TEST(check_of_redfish)
{
	use_agent(w, "fence_holdfast_redfish");
	add_device(w, "ok", "1");
	write_metadata("<action name='identify'/>");
	w->config.fencing.devices[0].check_identity = true;
	scratch_write("identity", "uuid=0011\nlacks=PowerCycle\n", 0600);
	check_read_only_action(w, FENCE_OP_CHECK, NULL);
	assert_calls("ok 1 check\n");
	assert_non_null(strstr(w->output, "UUID 0011"));
	assert_non_null(strstr(w->output, "does not offer PowerCycle"));
}

LEVEL_TEST(missing_power_cycle_is_replaced)
{
	use_agent(w, "fence_holdfast_redfish");
	add_device(w, "nocycle", "1");
	write_metadata("<action name='cycle'/><action name='reset'/>");
	assert_true(run_level(w, FENCE_OP_CYCLE));
	assert_calls("nocycle 1 cycle\nnocycle 1 off\nnocycle 1 on\n");
	w->self = 1;
	assert_true(run_level(w, FENCE_OP_CYCLE));
	assert_calls("nocycle 1 cycle\nnocycle 1 reset\n");
}

LEVEL_TEST(power_on_has_a_limit_of_its_own)
{
	add_device(w, "slowon", "1");
	set_timeouts(w, 200);
	assert_true(run_level(w, FENCE_OP_ON));
}

LEVEL_TEST(parameters_are_checked_by_metadata)
{
	add_device(w, "ok", "1");
	/* Use long timeouts, so that they are not reported as too short on a loaded machine. */
	set_timeouts(w, 60000);
	check_read_only_action(w, FENCE_OP_TEST, NULL);
	w->parameters[0][1] = format_text("ipport=many");
	check_read_only_action(w, FENCE_OP_TEST, "ipport must be a number, not");
	w->parameters[0][1] = format_text("colour=red");
	check_read_only_action(w, FENCE_OP_TEST, "the fence agent has no parameter colour");
	w->parameters[0][1] = NULL;
	w->config.nodes[1].fence[0].devices[0].plug = NULL;
	check_read_only_action(w, FENCE_OP_TEST, "the fence agent needs a plug");
	scratch_write("metadata", "<resource-agent><nonsense>", 0600);
	check_read_only_action(w, FENCE_OP_TEST, "is not XML");
}

LEVEL_TEST(check_reads_identity)
{
	add_device(w, "ok", "1");
	write_metadata("<action name='identify'/>");
	scratch_write("identity", "name=rack 4\nuuid=00112233-4455-6677-8899-aabbccddeeff\n", 0600);
	check_read_only_action(w, FENCE_OP_CHECK, NULL);
	assert_calls("ok 1 monitor\nok 1 status\nok 1 identify\n");
	assert_has(w->output, "\"uuid\":\"00112233-4455-6677-8899-aabbccddeeff\"");
	assert_has(w->output, "rack 4, UUID 00112233");
	assert_int_equal(unlink(in_scratch("identity")), 0);
	check_read_only_action(w, FENCE_OP_CHECK, "identify:");
	w->config.fencing.devices[0].check_identity = false;
	check_read_only_action(w, FENCE_OP_CHECK, NULL);
}

/*
 * A power-off needs four sessions with the device. A timeout that allows one status reading but not
 * four sessions is reported as too short.
 */
LEVEL_TEST(timeout_too_short)
{
	add_device(w, "slow", "1");
	set_timeouts(w, 2300);
	check_read_only_action(w, FENCE_OP_TEST, "the timeout of 2.3 s is too short");
	assert_has(w->output, "Set timeout = ");
}

LEVEL_TEST(actions_follow_agent_metadata)
{
	add_device(w, "ok", "1");
	write_metadata("<action name='reset'/><action name='cycle'/><action name='diag'/>");
	run_level(w, FENCE_OP_RESET);
	assert_calls("ok 1 reset\n");
	run_level(w, FENCE_OP_CYCLE);
	assert_calls("ok 1 cycle\n");
	run_level(w, FENCE_OP_DIAG);
	assert_calls("ok 1 diag\n");
	write_metadata("<action name='reboot'/>");
	run_level(w, FENCE_OP_RESET);
	assert_calls("ok 1 reboot-cycle\n");
	assert_has(w->output, "the power state was not verified");
	/*
	 * A power cycle uses "off" and "on", because fence_pve reports a rejected cycle as a
	 * success.
	 */
	run_level(w, FENCE_OP_CYCLE);
	assert_calls("ok 1 off\nok 1 status\nok 1 on\n");
	assert_action_fails(w, FENCE_OP_DIAG, "does not support the diag action");
	/*
	 * If the agent has no reset action, Holdfast uses "off" and "on", but never for the local
	 * node.
	 */
	write_metadata("");
	run_level(w, FENCE_OP_RESET);
	assert_calls("ok 1 off\nok 1 status\nok 1 on\n");
	w->self = 1;
	assert_action_fails(w, FENCE_OP_RESET, "cannot switch itself on again");
	assert_calls("");
}

/* In a power cycle, all devices of a fence level must read off before any is switched on. */
LEVEL_TEST(cycle_needs_all_devices_off)
{
	add_device(w, "ok", "1");
	add_device(w, "lying", "2");
	set_timeouts(w, 1000);
	assert_action_fails(w, FENCE_OP_CYCLE, "");
	assert_lacks(scratch_read("log"), " on\n");
}

/* ---- configuration check ---- */

/* Checks the configuration and returns its last problem, or "". */
static const char *last_config_problem(const struct fixture *w)
{
	struct config_report report = {0};
	const struct config_problem *last;

	fence_check_device_parameters(&w->config, &report);
	if (report.n == 0)
		return "";
	last = &report.problem[report.n - 1];
	return format_text("%u%s: %s", last->line, last->warning ? "" : " refused", last->text);
}

LEVEL_TEST(config_check_finds_missing_parameter)
{
	add_device(w, "ok", "1");
	w->config.fencing.devices[0].line = 7;
	assert_string_equal(last_config_problem(w), "");
	w->parameters[0][0] = (char[]){"colour=red"};
	assert_string_equal(last_config_problem(w),
			    "7: device \"d1\": the fence agent needs the parameter mode");
}

/*
 * A configured plug is rejected if the fence agent would ignore it. The fake agent imitates
 * fence_redfish, which treats the plug as an alias for the address.
 */
LEVEL_TEST(agent_that_ignores_plug_is_rejected)
{
	add_device(w, "ok", "1");
	write_metadata(
		"</actions><parameters><parameter name='port_as_ip'/></parameters><actions>");
	assert_has(last_config_problem(w),
		   "refused: device \"d1\": the fence agent ignores the plug");
	assert_action_fails(w, FENCE_OP_CHECK, "ignores the plug");
	assert_action_fails(w, FENCE_OP_OFF, "ignores the plug");
	w->parameters[0][1] = format_text("port_as_ip=1");
	assert_off_confirmed(w);
	w->parameters[0][1] = NULL;
	/* This agent has the same metadata, but does use the plug. */
	use_agent(w, "fence_powerman");
	w->config.fencing.devices[0].agent = w->agent;
	assert_off_confirmed(w);
}

/*
 * The target's node name is not passed to fence_pve, because that agent would interpret it as the
 * name of the Proxmox host.
 */
LEVEL_TEST(proxmox_gets_no_nodename)
{
	use_agent(w, "fence_pve");
	add_device(w, "ok", "1");
	assert_action_fails(w, FENCE_OP_STATUS, "no node");
}

/*
 * The metadata is requested on standard input too. The fake agent reads its parameters only from
 * there, and would otherwise reboot a node. Its interpreter also prints warnings around the
 * metadata.
 */
LEVEL_TEST(metadata_is_also_requested_on_stdin)
{
	static const char script[] =
		"#!/bin/sh\ncd \"${0%/*}\" || exit 1\naction=reboot\n"
		"while read -r l; do case $l in action=*) action=${l#*=};; esac; done\n"
		"echo \"$action $PYTHONWARNINGS\" >>log\n[ $action = metadata ] || exit 0\n"
		"echo warned before >&2; cat metadata; echo warned after >&2\n";
	static struct fence_metadata meta;
	char errmsg[FENCE_METADATA_ERRMSG_SIZE] = "";

	scratch_write("fence_player", script, 0700);
	assert_int_equal(fence_metadata_read(w->agent, &meta, errmsg), 0);
	assert_string_equal(errmsg, "");
	assert_calls("metadata ignore\n");
}

/*
 * An agent that cuts off storage or network is not accepted for power fencing. The fake models
 * fence_scsi and fence_brocade: the device reads off, but the node keeps running.
 */
LEVEL_TEST(fabric_agent_is_not_power_fencing)
{
	static const char errmsg[] = "blocks storage or network access";

	add_device(w, "ok", "1");
	write_metadata(UNFENCE_ON_TARGET);
	assert_action_fails(w, FENCE_OP_OFF, errmsg);
	assert_calls("ok 1 off\nok 1 status\n");
	assert_int_equal(w->end.end.power, FENCE_READ_UNKNOWN);
	assert_action_fails(w, FENCE_OP_TEST, errmsg);
	/*
	 * The periodic device check reports the unsuitable agent before any node has to be fenced.
	 */
	assert_action_fails(w, FENCE_OP_CHECK, errmsg);
	assert_has(last_config_problem(w), "0 refused: device \"d1\": the fence agent blocks");
	/* An agent whose metadata is unreadable is not trusted either. */
	scratch_write("metadata", "<resource-agent><nonsense>", 0600);
	assert_action_fails(w, FENCE_OP_OFF, "is not XML");
	assert_action_fails(w, FENCE_OP_CHECK, "is not XML");
	assert_has(last_config_problem(w), "0 refused: device \"d1\": cannot read the metadata");
	/* An agent that is missing on this machine may exist on others. */
	(void)unlink(w->agent);
	assert_string_equal(last_config_problem(w), "");
}

/*
 * The device is declared to cut off storage, and only the fenced node itself restores its access
 * (X13, X14).
 */
LEVEL_TEST(storage_fencing_and_unfencing)
{
	add_device(w, "ok", "1");
	w->config.fencing.devices[0].cuts = FENCE_CUTS_STORAGE;
	assert_action_fails(w, FENCE_OP_OFF, "does not declare unfencing");
	write_metadata(UNFENCE_ON_TARGET);
	assert_off_confirmed(w);
	assert_has(w->output, "the node itself keeps running");
	assert_string_equal(last_config_problem(w), "");
	assert_true(run_level(w, FENCE_OP_ON));
	assert_calls("");
	w->self = 1;
	assert_true(run_level(w, FENCE_OP_ON));
	assert_calls("ok 1 on\n");
}

LEVEL_TEST(action_names_and_time_limits)
{
	uint64_t off_us;

	for (int i = 0; i < FENCE_OP_COUNT_; i++)
		assert_int_equal(fence_op_from_string(fence_op_to_string((enum fence_op)i)), i);
	assert_int_equal(fence_op_from_string("explode"), -EINVAL);
	assert_string_equal(fence_power_state_to_string(FENCE_READ_OFF), "off");
	add_device(w, "ok", "1");
	off_us = fence_op_timeout_us(&w->config, 1, 0, FENCE_OP_OFF);
	assert_true(off_us > 0 && fence_op_timeout_us(&w->config, 1, 0, FENCE_OP_TEST) > off_us);
}

TEST(missing_arguments_are_usage_error)
{
	char *argv[] = {(char[]){"--fence"}, (char[]){"n2"}, (char[]){"1"}, (char[]){"off"}, NULL};

	assert_int_equal(fence_level_main(4, argv), EX_USAGE); /* The local node is not named. */
	assert_int_equal(fence_test_main(4, argv), EX_USAGE);
}

/* ---- output ---- */

static const char *sanitize_output(const char *printed, const char *secret)
{
	static char text[64], data[48];
	const struct fence_secrets secrets = {.n = secret ? 1 : 0, .value = {secret}};
	struct proc_output output = {.data = data, .size = sizeof data};

	proc_output_append(&output, printed, strlen(printed));
	fence_output_last_line(&output, &secrets, text, sizeof text);
	return text;
}

TEST(output_is_sanitized_and_redacted)
{
	static char text[8], data[8];
	const struct fence_secrets two = {.n = 2, .value = {"pass", "password"}};

	assert_string_equal(sanitize_output("", NULL), "");
	assert_string_equal(sanitize_output("\n \n", NULL), "");
	assert_string_equal(sanitize_output("a\nb c\r\n\n", NULL), "b c");
	assert_string_equal(sanitize_output("tab\there \x01\xff \xc3\xa4", NULL),
			    "tab?here ?? \xc3\xa4");
	assert_string_equal(sanitize_output("user x, password hunter2!", "hunter2"),
			    "user x, password ***!");
	assert_string_equal(sanitize_output("aaaa", "a"), "************");
	/* Agents strip the trailing whitespace of a secret. */
	assert_string_equal(sanitize_output("password hunter2!", "hunter2 \r"), "password ***!");
	assert_string_equal(sanitize_output("a b", " "), "a b");
	/* If truncation may have split a secret, the whole line is omitted. */
	assert_string_equal(
		sanitize_output("hunter2 0123456789012345678901234567890123456789\nend", "hunter2"),
		"end");
	assert_string_equal(
		sanitize_output("hunter2 01234567890123456789012345678901234567890123", "hunter2"),
		"");
	fence_redact_last_line("password", 8, &two, text, sizeof text);
	assert_string_equal(text, "***");
	fence_redact_last_line("0123456789", 10, &two, text, sizeof text);
	assert_string_equal(text, "0123456");
	for (int i = 0; i < 3; i++) {
		struct proc_output output = {.data = data, .size = sizeof data};
		static const char *const words[] = {"", "Status: OFF\n", "the offset"};

		proc_output_append(&output, words[i], strlen(words[i]));
		assert_int_equal(fence_output_consistent_with_off(&output), i < 2);
	}
}

TEST(result_line_parsing)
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
		assert_int_equal(fence_parse_result_line(*text, strlen(*text), &line), -EBADMSG);
	assert_int_equal(fence_parse_result_line(step, strlen(step), &line), 0);
	assert_false(line.is_end);
	assert_true(line.step.ok);
	assert_int_equal(line.step.took_us, 7);
	assert_string_equal(line.step.plug, "");
}
