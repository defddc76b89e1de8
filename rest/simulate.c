/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast simulate` for API clients. holdfast-tool runs the agents' decision code on a copy of
 * the current state, without privileges and with a time limit.
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#define STATE_US   (5 * USEC_PER_SEC)
#define OUTPUT_MAX (4 * 1024 * 1024)
#define VALUE_MAX  512

/*
 * The accepted query parameters, which have the same names as the options of `holdfast simulate`.
 */
static const char *const scenario_options[] = {"down", "leave", "cut", "fail",
					       "move", "start", "stop"};
#define N_SCENARIO_OPTIONS (sizeof scenario_options / sizeof *scenario_options)

struct tool {
	char *argv[5 + N_SCENARIO_OPTIONS];
	size_t n;
	int in, out, error;
};

static void cleanup_tool(struct tool *t)
{
	for (size_t i = 0; i < t->n; i++)
		free(t->argv[i]);
	cleanup_closep(&t->in);
	cleanup_closep(&t->out);
	cleanup_closep(&t->error);
}

static void add_tool_argument(struct tool *t, const char *option, const char *value)
{
	if (asprintf(&t->argv[t->n], "%s%s%s", option, value ? "=" : "", value ? value : "") >= 0)
		t->n++;
}

/*
 * Builds the command line of holdfast-tool from the query parameters. Returns false and sets
 * r->failure if a parameter is invalid.
 */
static bool build_simulator_args(struct request *r, struct tool *t)
{
	add_tool_argument(t, "holdfast-tool", NULL);
	add_tool_argument(t, "simulate", NULL);
	add_tool_argument(t, "json", NULL);
	add_tool_argument(t, "briefly", NULL);
	for (size_t i = 0; i < N_SCENARIO_OPTIONS; i++) {
		const char *value = request_query(r, scenario_options[i]);

		if (value && strlen(value) > VALUE_MAX)
			return failure_set(&r->failure, FAILURE_URL, "\"%s\" is too long",
					   scenario_options[i]) >= 0;
		if (value)
			add_tool_argument(t, scenario_options[i], value);
	}
	return true;
}

static char *fetch_simulation_input(struct request *r)
{
	struct operate_call call = {.method = "GetPrediction", .timeout_us = STATE_US};
	json_auto_t *state = NULL;

	if (!status_cache_get(r->gateway, false, &r->failure))
		return NULL;
	status_cache_get_node_to_query(r->gateway, call.server);
	state = rest_call_agent(r->gateway, &call, &r->failure);
	return state ? json_dumps(state, JSON_COMPACT) : NULL;
}

static char *read_output_file(int fd)
{
	char *text = NULL;
	size_t n;

	if (lseek(fd, 0, SEEK_SET) < 0 || file_read_all(fd, OUTPUT_MAX, &text, &n) < 0)
		return NULL;
	return text;
}

/* Sets r->failure to the first line of the simulator's error output, without the program name. */
static void report_simulator_error(struct request *r, const struct tool *t)
{
	char *captured = read_output_file(t->error),
	     *text = captured ? strstr(captured, ": ") : NULL;

	if (text)
		text[strcspn(text, "\n")] = '\0';
	(void)failure_set(&r->failure, FAILURE_URL, "%s",
			  text ? text + 2 : "this cannot be simulated");
	free(captured);
}

/*
 * Runs the simulator with `state` as its input, and returns its exit status or -errno. Must be
 * called without the gateway lock.
 */
static int run_simulator(struct tool *t, const char *state)
{
	t->in = file_create_memfd("holdfast-state", state, strlen(state));
	t->out = memfd_create("holdfast-answer", MFD_CLOEXEC);
	t->error = memfd_create("holdfast-error", MFD_CLOEXEC);
	if (t->in < 0 || t->out < 0 || t->error < 0)
		return -ENOMEM;
	return program_run_and_wait(t->argv, t->in, t->out, t->error);
}

static void simulate_and_parse(struct request *r, struct tool *t)
{
	char *state = fetch_simulation_input(r), *output, reason[PROGRAM_REASON_SIZE];
	int e;

	if (!state)
		return;
	gateway_unlock();
	e = run_simulator(t, state);
	gateway_lock();
	free(state);
	if (e < 0)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "cannot run holdfast-tool: %s",
				  program_strerror(e, reason));
	else if (e > 0)
		report_simulator_error(r, t);
	if (e != 0)
		return;
	output = read_output_file(t->out);
	r->result = output ? json_loads(output, 0, NULL) : NULL;
	free(output);
	if (!r->result)
		(void)failure_set(&r->failure, FAILURE_ANALYZING, "invalid simulation result");
}

void rest_handle_simulate(struct request *r)
{
	struct gateway *g = r->gateway;
	struct tool t = {.in = -1, .out = -1, .error = -1};

	while (g->n_queries == QUERIES_MAX)
		gateway_cond_wait();
	g->n_queries++;
	if (build_simulator_args(r, &t))
		simulate_and_parse(r, &t);
	g->n_queries--;
	gateway_cond_broadcast();
	cleanup_tool(&t);
}
