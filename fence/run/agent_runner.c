/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs fence agents in parallel. Several plugs of one device run in sequence, because many PDUs
 * accept only one session at a time.
 */
#include "fence/run/level.h"

#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/uio.h>

#define EXIT_OFF 2 /* exit code with which the action "status" reports that the power is off */
/* allows for the start and the exit of an agent */
#define AGENT_EXIT_US (250 * USEC_PER_MSEC)

/* ---- result lines ---- */

/*
 * Converts text to a JSON string, replacing invalid UTF-8. The text may have been truncated within
 * a character, or may not be UTF-8 at all.
 */
static json_t *to_clean_json_string(const char *text, size_t size)
{
	char copy[FENCE_TEXT];

	return json_stringn(copy, utf8_sanitize(copy, size, text, strlen(text)));
}

static void print_json_line(struct fence_runner *runner, json_t *line)
{
	char *text = line ? json_dumps(line, JSON_COMPACT) : NULL;
	size_t n = text ? strlen(text) : 0;

	json_decref(line);
	if (!text)
		return;
	text[n] = '\n'; /* the newline replaces the terminating NUL */
	if (file_write_all(runner->out, text, n + 1) < 0)
		runner->aborted = true;
	free(text);
}

void fence_runner_print_device_result(struct fence_runner *runner, size_t i, const char *step)
{
	const struct fence_result *r = &runner->result[i];
	const char *plug = runner->unit[i].plug;

	print_json_line(runner,
			json_pack("{s:s, s:o, s:i, s:s, s:b, s:I, s:o, s:s, s:o, s:o}", "device",
				  runner->unit[i].device->name, "plug",
				  plug ? to_clean_json_string(plug, NAME_SIZE) : json_null(),
				  "outlet", (int)i, "step", step, "ok", r->ok, "took_us",
				  (json_int_t)r->took_us, "text",
				  to_clean_json_string(r->text, sizeof r->text), "state",
				  fence_power_state_to_string(r->power), "uuid",
				  to_clean_json_string(r->uuid, sizeof r->uuid), "serial",
				  to_clean_json_string(r->serial, sizeof r->serial)));
}

void fence_runner_print_final_result(struct fence_runner *runner, const char *result,
				     const struct fence_end *end)
{
	print_json_line(runner,
			json_pack("{s:s, s:s, s:I, s:o}", "result", result, "state",
				  fence_power_state_to_string((enum fence_power_reading)end->power),
				  "took_us", (json_int_t)end->took_us, "text",
				  to_clean_json_string(end->text, sizeof end->text)));
}

/* ---- one agent ---- */

/*
 * Stores the UUID and the serial number that the action "identify" has printed, and describes the
 * machine.
 */
static void parse_identity_output(struct fence_runner *runner, size_t i)
{
	struct fence_result *r = &runner->result[i];
	char name[FENCE_IDENTIFIER_SIZE], text[FENCE_TEXT];

	fence_output_get_value(&runner->output[i], &runner->secrets, "name", name, sizeof name);
	fence_output_get_value(&runner->output[i], &runner->secrets, "uuid", r->uuid,
			       sizeof r->uuid);
	fence_output_get_value(&runner->output[i], &runner->secrets, "serial", r->serial,
			       sizeof r->serial);
	fence_output_get_value(&runner->output[i], &runner->secrets, "lacks", r->lacks,
			       sizeof r->lacks);
	(void)snprintf(text, sizeof text, "%.64s%s%s%.64s%sUUID %.64s", name, *name ? ", " : "",
		       *r->serial ? "serial number " : "", r->serial, *r->serial ? ", " : "",
		       *r->uuid ? r->uuid : "unknown");
	memcpy(r->machine, text, sizeof text);
}

/* The last line of another party's agent is only for administrators (BK10). */
static void get_last_line(const struct fence_runner *runner, size_t i, char ret[static FENCE_TEXT])
{
	_cleanup_(redactor_freep) struct redactor *redactor = NULL;
	char line[REDACT_LINE_SIZE];

	fence_output_last_line(&runner->output[i], &runner->secrets, line, sizeof line);
	if (runner->unit[i].kind != FENCE_UNIT_OWN) {
		redactor = redactor_new();
		for (char *const *p = runner->unit[i].device->parameters; p && *p; p++)
			redactor_add_parameter(redactor, *p);
		redactor_filter_line(redactor, line, ret, FENCE_TEXT);
	} else {
		(void)utf8_sanitize(ret, FENCE_TEXT, line, strlen(line));
	}
}

/*
 * Sets a device's result from the exit of its agent. In the fence agent interface, exit code 0 is
 * success. For the action "status", 0 means that the power is on and 2 that it is off.
 */
static void evaluate_agent_exit(struct fence_runner *runner, size_t i,
				const struct fence_agent_call *action)
{
	const bool reads = action->reads;
	const struct proc_result end = runner->process[i].result;
	struct fence_result *r = &runner->result[i];
	bool exited = end.outcome == PROC_EXITED && !end.aborted;
	char printed[FENCE_TEXT];

	*r = (struct fence_result){.code = exited ? end.code : -1, .took_us = end.elapsed_us};
	r->ok = proc_succeeded(&end);
	r->matched = action->match && memmem(runner->output[i].data, runner->output[i].n,
					     action->match, strlen(action->match));
	if (reads && r->ok) {
		r->power = FENCE_READ_ON;
	} else if (reads && exited && end.code == EXIT_OFF &&
		   fence_output_consistent_with_off(&runner->output[i])) {
		r->power = FENCE_READ_OFF;
		r->ok = true;
	}
	get_last_line(runner, i, printed);
	if (r->ok && action->identifies)
		parse_identity_output(runner, i);
	for (unsigned int k = 0; r->ok && action->reads_sensors && k < BMC_CONDITIONS; k++)
		fence_output_get_value(&runner->output[i], &runner->secrets, hardware_sensor_key(k),
				       r->faults[k], sizeof r->faults[k]);
	explicit_bzero(runner->output_buffer[i], sizeof runner->output_buffer[i]);
	if (r->ok && action->identifies && !reads) {
		memcpy(r->text, r->machine, sizeof r->text);
		return;
	}
	if (r->ok && !strstr(printed, "Success") && !strstr(printed, "Status"))
		return; /* ignore interpreter warnings and the like */
	if (exited && printed[0])
		(void)snprintf(r->text, sizeof r->text, "%s", printed);
	else if (!r->ok)
		(void)snprintf(r->text, sizeof r->text, "%s%s%.150s", end.text,
			       printed[0] ? ": " : "", printed);
}

/*
 * Creates a pipe that contains the agent's whole input. The caller closes *ret_fd once the agent is
 * started. A pipe is used because the input contains secrets, and a pipe, unlike a memfd, is never
 * swapped out.
 */
static int create_agent_input_pipe(const struct fence_agent_call *action, const char *body,
				   uint64_t deadline_us, int *ret_fd)
{
	char header[128];
	int n = deadline_us ? snprintf(header, sizeof header, "action=%s\ndeadline=%.3f\n",
				       action->name, (double)deadline_us / USEC_PER_SEC)
			    : snprintf(header, sizeof header, "action=%s\n", action->name);
	int fds[2];
	const struct iovec parts[] = {{header, (size_t)n},
				      {(void *)(uintptr_t)body, strlen(body)},
				      {(void *)(uintptr_t)action->extra, strlen(action->extra)}};
	ssize_t size = (ssize_t)(parts[0].iov_len + parts[1].iov_len + parts[2].iov_len);

	if (pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0)
		return -errno;
	*ret_fd = fds[0];
	n = writev(fds[1], parts, 3) == size && fcntl(fds[0], F_SETFL, 0) >= 0 ? 0 : -EIO;
	(void)close(fds[1]);
	return n;
}

/* Holdfast's own agents end before they are killed, so that they can explain a failure (X40). */
static uint64_t get_agent_deadline_us(const struct fence_unit *unit, uint64_t timeout_us)
{
	return unit->kind == FENCE_UNIT_OWN ? timeout_us - MIN(AGENT_EXIT_US, timeout_us / 10) : 0;
}

static void start_agent(struct fence_runner *runner, const struct fence_agent_call *action,
			size_t i)
{
	const struct fence_unit *unit = &runner->unit[i];
	uint64_t left_us = ha_time_since(runner->until, clock_boottime());
	uint64_t timeout_us =
		MAX(unit->device->timeout_us * runner->timeout_factor, action->min_timeout_us);
	struct proc_program program = {
		.argv = (char *[]){(char *)(uintptr_t)unit->path, NULL},
		.env = fence_environment,
		.timeout_us = left_us < timeout_us ? left_us + 1 : timeout_us,
		.dies_with_parent = true,
	};
	_cleanup_close_ int input = -1;

	runner->output[i] = (struct proc_output){.data = runner->output_buffer[i],
						 .size = sizeof runner->output_buffer[i],
						 .max_total = FENCE_OUTPUT_MAX};
	runner->process[i] = (struct proc_watch){.result.text = "cannot create a pipe"};
	if (create_agent_input_pipe(action, unit->body,
				    get_agent_deadline_us(unit, program.timeout_us), &input) < 0)
		return;
	program.input = input;
	proc_watch_start(&runner->process[i], &program, &runner->output[i]);
}

/* ---- all agents ---- */

static bool device_is_busy(const struct fence_runner *runner, size_t i)
{
	for (size_t k = 0; k < runner->n; k++)
		if (runner->process[k].pid > 0 && runner->unit[k].device == runner->unit[i].device)
			return true;
	return false;
}

/*
 * Starts the agents that are waiting and whose device is free. Returns false if no agent is running
 * or waiting.
 */
static bool start_waiting_agents(struct fence_runner *runner, const struct fence_agent_call *action)
{
	bool running = false;

	for (size_t i = 0; i < runner->n; i++) {
		if (!(runner->waiting & 1U << i) || device_is_busy(runner, i))
			continue;
		runner->waiting &= ~(1U << i);
		start_agent(runner, action, i);
		if (runner->process[i].pid <= 0) {
			evaluate_agent_exit(runner, i, action);
			fence_runner_print_device_result(runner, i, action->step ?: action->name);
		}
	}
	for (size_t i = 0; i < runner->n; i++)
		running = running || runner->process[i].pid > 0;
	return running || runner->waiting;
}

static void wait_for_agent_events(struct fence_runner *runner)
{
	struct pollfd fds[2 + 2 * FENCE_LEVEL_DEVICES_MAX] = {
		{.fd = runner->signals, .events = POLLIN},
		/* POLLERR here means that the reader of the results has gone */
		{.fd = runner->out},
	};
	ha_time at = HA_TIME_NEVER;
	nfds_t n = 2;

	for (size_t i = 0; i < runner->n; i++) {
		const struct proc_watch *p = &runner->process[i];

		if (p->pid <= 0)
			continue;
		fds[n++] = (struct pollfd){.fd = p->pidfd, .events = POLLIN};
		fds[n++] = (struct pollfd){.fd = p->output, .events = POLLIN};
		at = ha_time_min(at, p->deadline);
	}
	if (poll(fds, n, ha_time_poll_timeout_ms(at, clock_boottime())) < 0)
		return;
	if ((fds[0].revents & POLLIN) || (fds[1].revents & (POLLERR | POLLHUP)))
		runner->aborted = true;
}

static void collect_finished_agents(struct fence_runner *runner,
				    const struct fence_agent_call *action)
{
	for (size_t i = 0; i < runner->n; i++) {
		struct proc_watch *p = &runner->process[i];

		if (p->pid <= 0)
			continue;
		proc_watch_process_events(p);
		if (p->pid > 0)
			continue;
		evaluate_agent_exit(runner, i, action);
		fence_runner_print_device_result(runner, i, action->step ?: action->name);
	}
}

static void kill_all_agents(struct fence_runner *runner)
{
	for (size_t i = 0; i < runner->n; i++) {
		proc_watch_kill(&runner->process[i]);
		runner->result[i] = (struct fence_result){.code = -1};
	}
	runner->waiting = 0;
}

bool fence_runner_run_action(struct fence_runner *runner, const struct fence_agent_call *action)
{
	bool ok = true;

	runner->waiting = action->mask;
	for (size_t i = 0; i < runner->n; i++)
		if (action->mask & 1U << i)
			runner->result[i] = (struct fence_result){.code = -1};
	while (!runner->aborted && start_waiting_agents(runner, action)) {
		wait_for_agent_events(runner);
		collect_finished_agents(runner, action);
	}
	if (runner->aborted)
		kill_all_agents(runner);
	for (size_t i = 0; i < runner->n; i++)
		if (action->mask & 1U << i)
			ok = ok && runner->result[i].ok;
	return ok && !runner->aborted;
}
