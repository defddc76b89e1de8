/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The main program of a fence agent, from reading its input to its exit code. */
#include "fence/agents/power_sequence.h"

#include "fence/agents/api_internal.h"
#include "fence/agents/deadline.h"
#include "fence/agents/sensors.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

/* ---- secrets: loading them, and keeping them in protected memory ---- */

int fence_check_path_permissions(const char *path, bool secret, char ret_path[FENCE_PATH_SIZE],
				 struct fence_error *error)
{
	char errmsg[SECRET_ERRMSG_SIZE];
	int r = secret_check_path_perms(path, secret, ret_path, errmsg);

	return r < 0 ? fence_set_error(error, true, "%s", errmsg) : 0;
}

#define SECRET_INPUT_MAX (FENCE_SECRET_MAX + 6) /* with a byte order mark, CRLF and one more byte */

/* Returns arena space for SECRET_INPUT_MAX bytes and a NUL, or NULL if it is full. */
static char *get_secret_buffer(struct secret_arena *arena)
{
	if (arena->size - arena->used < SECRET_INPUT_MAX + 1)
		return NULL;
	return arena->data + arena->used;
}

static int store_secret_value(struct fence_args *args, struct secret_arena *arena, size_t i,
			      size_t n, struct fence_error *error)
{
	char *text = arena->data + arena->used;
	const char *name = args->params[i]->name;
	int length;

	text[n] = '\0';
	length = secret_keep_first_line(text, n);
	if (length < 0)
		return fence_set_error(error, true, "%s has a NUL byte. Save it as UTF-8", name);
	if (length > FENCE_SECRET_MAX)
		return fence_set_error(error, true, "%s is longer than %d bytes", name,
				       FENCE_SECRET_MAX);
	args->values[i] = text;
	arena->used += (size_t)length + 1;
	return 0;
}

static int load_secret_from_file(struct fence_args *args, struct secret_arena *arena, size_t i,
				 const char *path, struct fence_error *error)
{
	char real[FENCE_PATH_SIZE];
	_cleanup_close_ int fd = -1;
	char *text = get_secret_buffer(arena);
	ssize_t n;
	int r = fence_check_path_permissions(path, true, real, error);

	if (r < 0)
		return r;
	if (!text)
		return fence_set_error(error, true, "too many parameters");
	fd = open(real, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return fence_set_error(error, true, "%.200s: %s", path, strerror(errno));
	n = file_read(fd, text, SECRET_INPUT_MAX);
	if (n < 0)
		return fence_set_error(error, true, "%.200s: %s", path, strerror((int)-n));
	return store_secret_value(args, arena, i, (size_t)n, error);
}

static int load_secret_from_script(struct fence_args *args, struct secret_arena *arena, size_t i,
				   const char *path, struct fence_error *error)
{
	char real[FENCE_PATH_SIZE];
	struct proc_output output = {.inherit_stderr = true,
				     .data = get_secret_buffer(arena),
				     .size = SECRET_INPUT_MAX,
				     .max_total = SECRET_INPUT_MAX};
	const struct proc_program program = {
		.argv = (char *[]){real, NULL},
		.timeout_us = fence_args_get_duration_us(args, "login_timeout"),
		.dies_with_parent = true};
	struct proc_result end;
	int r = fence_check_path_permissions(path, false, real, error);

	if (r < 0)
		return r;
	if (!output.data)
		return fence_set_error(error, true, "too many parameters");
	fence_run_program(&program, &output, &end);
	if (!proc_succeeded(&end))
		return fence_set_error(error, true, "%.200s: %s", path, end.text);
	return store_secret_value(args, arena, i, output.n, error);
}

int fence_secrets_load(struct fence_args *args, struct secret_arena *arena,
		       struct fence_error *error)
{
	char file[64], script[64];

	for (size_t i = 0; i < args->n; i++) {
		const char *name = args->params[i]->name, *path;
		int r = 0;

		if (!args->params[i]->secret || args->values[i])
			continue;
		(void)snprintf(file, sizeof file, "%s_file", name);
		(void)snprintf(script, sizeof script, "%s_script", name);
		path = fence_args_find_param(args, file) ? fence_args_get_string(args, file) : NULL;
		if (path) {
			r = load_secret_from_file(args, arena, i, path, error);
		} else {
			path = fence_args_find_param(args, script)
				       ? fence_args_get_string(args, script)
				       : NULL;
			r = path ? load_secret_from_script(args, arena, i, path, error) : 0;
		}
		if (r < 0)
			return r;
	}
	return 0;
}

/* ---- metadata in the XML schema of fence-agents, and --help ---- */

static void print_xml_escaped(FILE *out, const char *s)
{
	static const char special[] = "&<>\"";
	static const char *const entities[] = {"&amp;", "&lt;", "&gt;", "&quot;"};

	for (; *s; s++) {
		const char *at = strchr(special, *s);

		if (at)
			(void)fputs(entities[at - special], out);
		else
			(void)fputc(*s, out);
	}
}

static void print_option_syntax(FILE *out, const struct fence_param *p)
{
	bool value = p->kind != FENCE_KIND_BOOLEAN || strcmp(p->name, "verbose") != 0;

	if (p->letter)
		(void)fprintf(out, "-%c, ", p->letter);
	(void)fputs("--", out);
	for (const char *at = p->name; *at; at++)
		(void)fputc(*at == '_' ? '-' : *at, out);
	if (value)
		(void)fprintf(out, "=[%s]", p->name);
}

static void print_content_element(FILE *out, const struct fence_param *p)
{
	static const char *const kinds[] = {
		[FENCE_KIND_STRING] = "string",	  [FENCE_KIND_BOOLEAN] = "boolean",
		[FENCE_KIND_INTEGER] = "integer", [FENCE_KIND_SECOND] = "second",
		[FENCE_KIND_SELECT] = "select",
	};

	(void)fprintf(out, "\t\t<content type=\"%s\"", kinds[p->kind]);
	if (p->default_value) {
		(void)fputs(" default=\"", out);
		print_xml_escaped(out, p->default_value);
		(void)fputc('"', out);
	}
	if (p->kind != FENCE_KIND_SELECT) {
		(void)fputs(" />\n", out);
		return;
	}
	(void)fputs(">\n", out);
	for (const char *at = p->options; *at;) {
		size_t n = strcspn(at, "|");

		(void)fprintf(out, "\t\t\t<option value=\"%.*s\" />\n", (int)n, at);
		at += n + (at[n] == '|');
	}
	(void)fputs("\t\t</content>\n", out);
}

static void print_parameter_element(FILE *out, const struct fence_param *p, bool old)
{
	bool required = strcmp(p->name, "action") == 0;

	(void)fprintf(out, "\t<parameter name=\"%s\" unique=\"0\" required=\"%d\"",
		      old ? p->old_name : p->name, required && !old);
	if (old)
		(void)fputs(" deprecated=\"1\"", out);
	else if (p->old_name)
		(void)fprintf(out, " obsoletes=\"%s\"", p->old_name);
	(void)fputs(">\n\t\t<getopt mixed=\"", out);
	print_option_syntax(out, p);
	(void)fputs("\" />\n", out);
	print_content_element(out, p);
	(void)fputs("\t\t<shortdesc lang=\"en\">", out);
	print_xml_escaped(out, p->text);
	(void)fputs("</shortdesc>\n\t</parameter>\n", out);
}

void fence_print_metadata_xml(const struct fence_args *args, FILE *out)
{
	const struct fence_driver *driver = args->driver;
	unsigned int actions = fence_supported_actions(driver);

	(void)fprintf(out,
		      "<?xml version=\"1.0\" ?>\n<resource-agent name=\"%s\" shortdesc=\"%s\">\n",
		      driver->name, driver->short_text);
	(void)fputs("<longdesc>", out);
	print_xml_escaped(out, driver->long_text);
	(void)fputs("</longdesc>\n<vendor-url></vendor-url>\n<parameters>\n", out);
	for (size_t i = 0; i < args->n; i++) {
		print_parameter_element(out, args->params[i], false);
		if (args->params[i]->old_name)
			print_parameter_element(out, args->params[i], true);
	}
	(void)fputs("</parameters>\n<actions>\n", out);
	for (unsigned int a = FENCE_ACTION_NONE + 1; a < FENCE_ACTION_COUNT; a++) {
		if (actions & FENCE_ACTION_BIT(a))
			(void)fprintf(out, "\t<action name=\"%s\"%s />\n",
				      fence_action_name((enum fence_action)a),
				      a != FENCE_ACTION_ON ? ""
				      : driver->isolates   ? " on_target=\"1\" automatic=\"1\""
							   : " automatic=\"0\"");
	}
	(void)fputs("</actions>\n</resource-agent>\n", out);
}

void fence_print_help(const struct fence_args *args, FILE *out)
{
	unsigned int actions = fence_supported_actions(args->driver);

	(void)fprintf(out, "usage: %s OPTIONS, or NAME=VALUE lines on the standard input\n%s\n",
		      args->driver->name, args->driver->short_text);
	(void)fputs("actions:", out);
	for (unsigned int a = FENCE_ACTION_NONE + 1; a < FENCE_ACTION_COUNT; a++) {
		if (actions & FENCE_ACTION_BIT(a))
			(void)fprintf(out, " %s", fence_action_name((enum fence_action)a));
	}
	(void)fputc('\n', out);
	for (size_t i = 0; i < args->n; i++) {
		const struct fence_param *p = args->params[i];

		(void)fputs("  ", out);
		print_option_syntax(out, p);
		(void)fprintf(out, "\n        %s%s%s%s%s\n", p->text, p->options ? ": " : "",
			      p->options ? p->options : "", p->default_value ? "; default " : "",
			      p->default_value ? p->default_value : "");
		if (p->secret)
			(void)fputs("        (on the standard input only)\n", out);
	}
}

#define ARENA_SIZE (FENCE_INPUT_MAX + 4096)
/* the power-on command is repeated if the node is still off after this time */
#define REPEAT_ON_US (5 * USEC_PER_SEC)
/* pause after an error, so as not to flood a failing BMC with sessions */
#define FAIL_US USEC_PER_SEC
/* margin that is added to the timeouts to give the overall deadline */
#define SPARE_US (2 * USEC_PER_SEC)
/* the part of the overall deadline that is kept for explaining a failure */
#define EXPLAIN_US (100 * USEC_PER_MSEC)
/* how long a device that answers may take to switch, unless a parameter limits that */
#define OFF_LIMIT_US (60 * USEC_PER_SEC)
#define ON_LIMIT_US  (90 * USEC_PER_SEC)

struct fence_agent_state {
	const struct fence_driver *driver;
	struct secret_arena arena; /* protected memory for standard input and secrets */
	struct secret_arena state; /* protected memory for the driver's state */
	struct fence_args args;
	struct fence_sequence sequence;
	void *device;
};

static void print_agent_error(const struct fence_agent_state *p, const char *what, const char *text)
{
	(void)fprintf(stderr, "%s: %s%s%s\n", p->driver->name, what, what[0] ? ": " : "", text);
}

static ha_time read_real_clock(void *)
{
	return clock_boottime();
}

static void sleep_real_time(void *, uint64_t us)
{
	fence_sleep_us(us);
}

static void trace_to_stderr(void *userdata, const char *line)
{
	print_agent_error(userdata, "", line);
}

static int read_stdin_parameters(struct fence_agent_state *p, struct fence_error *error)
{
	char *text = p->arena.data;
	ssize_t n = file_read(STDIN_FILENO, text, FENCE_INPUT_MAX);

	if (n < 0)
		return fence_set_error(error, true, "cannot read the standard input: %s",
				       strerror((int)-n));
	if (n == FENCE_INPUT_MAX)
		return fence_set_error(error, true, "the standard input is longer than %u bytes",
				       FENCE_INPUT_MAX);
	p->arena.used = (size_t)n + 1;
	return fence_args_parse_stdin(&p->args, text, (size_t)n, error);
}

/*
 * Reads the agent's parameters from the command line or from standard input. Returns 0, -errno, or
 * 1 if the request (such as --help or metadata) has already been answered.
 */
static int read_parameters(struct fence_agent_state *p, int argc, char **argv,
			   struct fence_error *error)
{
	bool stop = false;
	int r = fence_args_init(&p->args, p->driver, error);

	if (r < 0)
		return r;
	r = argc > 1 ? fence_args_parse_argv(&p->args, argc, argv, &stop, error)
		     : read_stdin_parameters(p, error);
	if (r < 0 || stop)
		return r < 0 ? r : 1;
	r = fence_args_validate(&p->args, error);
	if (r < 0)
		return r;
	if (p->args.action == FENCE_ACTION_METADATA) {
		fence_print_metadata_xml(&p->args, stdout);
		return 1;
	}
	if (p->args.unknown) {
		(void)fprintf(stderr, "%s: ignoring unknown parameter %.64s\n", p->driver->name,
			      p->args.unknown);
	}
	return 0;
}

static void init_power_sequence(struct fence_agent_state *p)
{
	const struct fence_args *a = &p->args;

	p->sequence = (struct fence_sequence){
		.driver = p->driver,
		.device = p->device,
		.timing = {.power_timeout_us = fence_args_get_duration_us(a, "power_timeout"),
			   .power_wait_us = fence_args_get_duration_us(a, "power_wait"),
			   .poll_us = fence_args_get_duration_us(a, "stonith_status_sleep"),
			   .confirm_us = fence_args_get_duration_us(a, "confirm_wait"),
			   .always_confirm_wait = fence_args_is_set(a, "confirm_wait"),
			   .fail_us = FAIL_US,
			   .repeat_on_us = REPEAT_ON_US,
			   .retry_on = (unsigned int)fence_args_get_integer(a, "retry_on")},
		.now = read_real_clock,
		.sleep = sleep_real_time,
		.trace = fence_args_get_bool(a, "verbose") ? trace_to_stderr : NULL,
		.userdata = p,
	};
	if (!fence_args_is_set(a, "power_timeout")) {
		uint64_t deadline_us = fence_args_get_duration_us(a, "deadline");

		p->sequence.timing.off_limit_us = deadline_us ? deadline_us : OFF_LIMIT_US;
		p->sequence.timing.on_limit_us = deadline_us ? deadline_us : ON_LIMIT_US;
	}
	/* a minimum pause, so that polling is never a busy loop */
	if (p->sequence.timing.poll_us < 10 * USEC_PER_MSEC)
		p->sequence.timing.poll_us = 10 * USEC_PER_MSEC;
}

static enum fence_confirmation power_off_and_confirm(struct fence_agent_state *p,
						     enum fence_power_command how,
						     struct fence_error *error)
{
	enum fence_confirmation confirmation;

	if (p->driver->off)
		confirmation = p->driver->off(
			p->device,
			ha_time_add(clock_boottime(), p->sequence.timing.power_timeout_us), error);
	else
		confirmation = fence_sequence_power_off(&p->sequence, how, error);
	if (confirmation == FENCE_CONFIRMED_OFF)
		fence_deadline_set_confirmed();
	return confirmation;
}

static int run_off_action(struct fence_agent_state *p, enum fence_power_command how,
			  struct fence_error *error)
{
	if (power_off_and_confirm(p, how, error) != FENCE_CONFIRMED_OFF)
		return -EIO;
	(void)puts(how == FENCE_CMD_CYCLE ? "Success: Power cycled (power off was confirmed)"
					  : "Success: Powered OFF");
	return FENCE_EXIT_OK;
}

/*
 * Runs the action `reboot`. It succeeds once the node is confirmed to be off; whether the node
 * comes back does not matter for fencing.
 */
static int run_reboot_action(struct fence_agent_state *p, enum fence_power_command how,
			     struct fence_error *error)
{
	const struct fence_param *method = fence_args_find_param(&p->args, "method");
	bool cycle = method && strcmp(fence_args_get_string(&p->args, "method"), "cycle") == 0;
	enum fence_power power = FENCE_POWER_UNKNOWN;
	int r = 0;

	if (cycle) {
		r = fence_sequence_read_power(&p->sequence, &power, error);
		if (r < 0)
			return r;
		if (power == FENCE_POWER_ON)
			return run_off_action(p, FENCE_CMD_CYCLE, error);
	}
	if (power_off_and_confirm(p, how, error) != FENCE_CONFIRMED_OFF)
		return -EIO;
	r = fence_sequence_power_on(&p->sequence, error);
	if (r < 0)
		print_agent_error(p, "powered off, but failed to power on again", error->text);
	(void)puts(r < 0 ? "Success: Powered OFF" : "Success: Rebooted");
	return FENCE_EXIT_OK;
}

static int run_on_action(struct fence_agent_state *p, enum fence_power_command,
			 struct fence_error *error)
{
	int r = fence_sequence_power_on(&p->sequence, error);

	if (r >= 0)
		(void)puts("Success: Powered ON");
	return r;
}

static int run_reset_or_diag_action(struct fence_agent_state *p, enum fence_power_command how,
				    struct fence_error *error)
{
	int r = fence_sequence_send_unconfirmed(&p->sequence, how, error);

	if (r < 0)
		return r;
	(void)printf(
		"%s was accepted, but its effect is not confirmed; wait for the node to rejoin\n",
		how == FENCE_CMD_RESET ? "Reset" : "Diagnostic interrupt");
	return FENCE_EXIT_OK;
}

static int print_power_state(enum fence_power power)
{
	(void)printf("Status: %s\n", power == FENCE_POWER_OFF ? "OFF" : "ON");
	return power == FENCE_POWER_OFF ? FENCE_EXIT_STATUS_OFF : FENCE_EXIT_OK;
}

static ha_time get_query_deadline(const struct fence_agent_state *p)
{
	return ha_time_min(ha_time_add(clock_boottime(), p->sequence.timing.power_timeout_us),
			   p->sequence.end);
}

static int run_status_action(struct fence_agent_state *p, enum fence_power_command,
			     struct fence_error *error)
{
	enum fence_power power;
	int r = fence_sequence_read_power(&p->sequence, &power, error);

	return r < 0 ? r : print_power_state(power);
}

static int run_check_action(struct fence_agent_state *p, enum fence_power_command,
			    struct fence_error *error)
{
	enum fence_power power;
	int r = p->driver->inspect(p->device, get_query_deadline(p), stdout, &power, error);

	return r < 0 ? r : print_power_state(power);
}

static int run_monitor_action(struct fence_agent_state *p, enum fence_power_command,
			      struct fence_error *error)
{
	enum fence_power power;

	if (p->driver->monitor)
		return p->driver->monitor(p->device, get_query_deadline(p), error);
	return fence_sequence_read_power(&p->sequence, &power, error);
}

static int run_driver_query(struct fence_agent_state *p, fence_query_fn *query,
			    struct fence_error *error)
{
	return query(p->device, get_query_deadline(p), stdout, error);
}

static int run_list_action(struct fence_agent_state *p, enum fence_power_command,
			   struct fence_error *error)
{
	if (p->driver->list)
		return run_driver_query(p, p->driver->list, error);
	(void)puts("N/A");
	return FENCE_EXIT_OK;
}

static int run_identify_action(struct fence_agent_state *p, enum fence_power_command,
			       struct fence_error *error)
{
	return run_driver_query(p, p->driver->identify, error);
}

static int run_sensors_action(struct fence_agent_state *p, enum fence_power_command,
			      struct fence_error *error)
{
	struct fence_faults faults = {0};
	int r = p->driver->sensors(p->device, p->sequence.end, &faults, error);

	for (unsigned int i = 0; r >= 0 && i < BMC_CONDITIONS; i++)
		if (faults.text[i][0])
			(void)printf("%s=%s\n", hardware_sensor_key(i), faults.text[i]);
	return r;
}

static int run_certificate_action(struct fence_agent_state *p, enum fence_power_command,
				  struct fence_error *error)
{
	return run_driver_query(p, p->driver->certificate, error);
}

/*
 * Runs the action `validate-all`, which has nothing to do: the parameters were validated when they
 * were read.
 */
static int run_validate_action(struct fence_agent_state *, enum fence_power_command,
			       struct fence_error *)
{
	return FENCE_EXIT_OK;
}

/* ---- all actions ---- */

static const struct {
	/* Runs the action. Returns an exit code, or -errno with the reason in `error`. */
	int (*run)(struct fence_agent_state *p, enum fence_power_command how,
		   struct fence_error *error);
	enum fence_power_command how;
	unsigned int waits; /* how many times the action waits for a power state */
	bool off;	    /* the action interrupts the node, so the parameter `delay` applies */
	bool on;	    /* the action powers the node on, with retries */
} actions[FENCE_ACTION_COUNT] = {
	[FENCE_ACTION_VALIDATE] = {.run = run_validate_action},
	[FENCE_ACTION_STATUS] = {.run = run_status_action},
	[FENCE_ACTION_MONITOR] = {.run = run_monitor_action},
	[FENCE_ACTION_LIST] = {.run = run_list_action},
	[FENCE_ACTION_IDENTIFY] = {.run = run_identify_action},
	[FENCE_ACTION_CERTIFICATE] = {.run = run_certificate_action},
	[FENCE_ACTION_CHECK] = {.run = run_check_action},
	[FENCE_ACTION_SENSORS] = {.run = run_sensors_action, .waits = 1},
	[FENCE_ACTION_OFF] = {run_off_action, FENCE_CMD_OFF, 1, true, false},
	[FENCE_ACTION_ON] = {run_on_action, FENCE_CMD_ON, 1, false, true},
	[FENCE_ACTION_REBOOT] = {run_reboot_action, FENCE_CMD_OFF, 2, true, true},
	[FENCE_ACTION_RESET] = {run_reset_or_diag_action, FENCE_CMD_RESET, 1, true, false},
	[FENCE_ACTION_CYCLE] = {run_off_action, FENCE_CMD_CYCLE, 1, true, false},
	[FENCE_ACTION_DIAG] = {run_reset_or_diag_action, FENCE_CMD_DIAG, 1, true, false},
	[FENCE_ACTION_SOFT] = {run_off_action, FENCE_CMD_SOFT, 1, true, false},
};

/*
 * Returns the overall deadline: as configured, or else the longest time that the action may need.
 */
static uint64_t compute_deadline_us(const struct fence_agent_state *p)
{
	const struct fence_timing *t = &p->sequence.timing;
	uint64_t session = fence_args_get_duration_us(&p->args, "login_timeout") +
			   fence_args_get_duration_us(&p->args, "shell_timeout");
	enum fence_action a = p->args.action;
	uint64_t limit = actions[a].on ? t->on_limit_us : t->off_limit_us;
	uint64_t attempt = MAX(t->power_timeout_us, limit) + t->power_wait_us + session;
	uint64_t us = fence_args_get_duration_us(&p->args, "deadline");

	if (us > 0)
		return us;
	return SPARE_US + session +
	       attempt * (actions[a].waits + (actions[a].on ? t->retry_on : 0)) +
	       (actions[a].off ? fence_args_get_duration_us(&p->args, "delay") : 0);
}

static int load_secrets_and_init_driver(struct fence_agent_state *p, struct fence_error *error)
{
	uint64_t deadline_us;
	int r;

	p->device = p->state.data;
	init_power_sequence(p);
	deadline_us = compute_deadline_us(p);
	fence_deadline_arm(p->driver->name, deadline_us);
	p->sequence.end =
		ha_time_add(clock_boottime(), deadline_us - MIN(EXPLAIN_US, deadline_us / 10));
	r = fence_secrets_load(&p->args, &p->arena, error);
	return r < 0 ? r : p->driver->check(&p->args, p->device, error);
}

int fence_agent_main(const struct fence_driver *driver, int argc, char **argv)
{
	struct fence_agent_state p = {.driver = driver};
	struct fence_error error = {0};
	int r;

	secret_harden_process();
	r = secret_arena_open(&p.arena, ARENA_SIZE);
	if (r >= 0)
		r = secret_arena_open(&p.state, driver->device_size);
	if (r < 0) {
		print_agent_error(&p, "out of memory", strerror(-r));
		return FENCE_EXIT_FAILED;
	}
	r = read_parameters(&p, argc, argv, &error);
	if (r == 0) {
		r = load_secrets_and_init_driver(&p, &error);
		if (r >= 0 && actions[p.args.action].off)
			fence_sleep_us(fence_args_get_duration_us(&p.args, "delay"));
		if (r >= 0)
			r = actions[p.args.action].run(&p, actions[p.args.action].how, &error);
	} else if (r == 1) {
		r = FENCE_EXIT_OK;
	}
	if (r < 0) {
		print_agent_error(&p, fence_action_name(p.args.action), error.text);
		r = FENCE_EXIT_FAILED;
	}
	if (fflush(stdout) != 0 && r == FENCE_EXIT_OK && !actions[p.args.action].off)
		r = FENCE_EXIT_FAILED; /* the output could not be written */
	if (driver->close)
		driver->close(p.state.data);
	secret_arena_close(&p.arena);
	secret_arena_close(&p.state);
	return r;
}
