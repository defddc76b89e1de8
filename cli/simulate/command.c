/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast simulate`: parses the scenario, runs it and prints the decisions in order. */
#include "cli/simulate/simulate.h"
#include "cli/tool/tools.h"

#include "include/status.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#define PREDICTION_SIZE 512
/* CPU time limit in seconds, which applies if the option "briefly" is given. */
#define CPU_LIMIT_S 5

struct simulation {
	struct config *config; /* the configuration to simulate */
	struct config *live;   /* the configuration that `seed` refers to */
	struct cluster_snapshot *seed;
	/* The predictor's description of each group's outage, or NULL. */
	const char *outages[GROUPS_MAX];
	struct simulate_scenario scenario;
	struct simulate_result result;
};

/* ---- The scenario ---- */

static uint8_t find_node_or_exit(const struct simulation *p, const char *option, const char *name)
{
	int n = config_find_node(p->config, name);

	if (n < 0)
		errx(EX_DATAERR, "--%s: there is no node \"%s\"", option, name);
	return (uint8_t)n;
}

static void parse_node_fault_option(struct simulation *p, const char *option, char *name)
{
	uint8_t node = find_node_or_exit(p, option, name);

	if (!node_mask_has(p->seed->up, (unsigned int)config_find_node(p->live, name)))
		errx(EX_DATAERR, "--%s: node %s is already down", option, name);
	*(*option == 'd' ? &p->scenario.down : &p->scenario.leave) |= node_bit(node);
}

/* Parses --cut. "A,B" disconnects these two nodes from each other; "A" isolates that node. */
static void parse_network_cut_option(struct simulation *p, const char *option, char *text)
{
	char *second = text, *first = strsep(&second, ",");
	uint8_t a = find_node_or_exit(p, option, first);
	node_mask others = ~0U;
	unsigned int other;

	if (second) {
		others = node_bit(find_node_or_exit(p, option, second));
		if (others == node_bit(a))
			errx(EX_DATAERR, "--%s: \"%s,%s\" names one node twice", option, first,
			     second);
	}
	others &= ~node_bit(a);
	p->scenario.cut_off |= second ? 0 : node_bit(a);
	p->scenario.cut[a] |= others;
	node_mask_for_each (other, others)
		p->scenario.cut[other] |= node_bit(a);
}

/* Parses one item of --fail: "MONITOR" or "MONITOR@NODE". */
static void parse_monitor_failure_option(struct simulation *p, const char *option, char *text)
{
	struct simulate_scenario *q = &p->scenario;
	char *node = text, *name = strsep(&node, "@");
	int m = config_find_monitor(p->config, name);

	if (m < 0)
		errx(EX_DATAERR, "--%s: there is no monitor \"%s\"", option, name);
	if (q->n_fails == SIMULATE_FAILS_MAX)
		errx(EX_DATAERR, "--%s names more than %d", option, SIMULATE_FAILS_MAX);
	q->fail[q->n_fails].monitor = (uint16_t)m;
	q->fail[q->n_fails++].node = node ? find_node_or_exit(p, option, node) : (uint8_t)NODE_NONE;
}

/* Parses one item of --move, --start or --stop: "GROUP" or "GROUP@NODE". */
static void parse_group_command_option(struct simulation *p, const char *option, char *text)
{
	struct simulate_scenario *q = &p->scenario;
	char *node = text, *name = strsep(&node, "@");
	int g = config_find_group(p->config, name);

	if (g < 0)
		errx(EX_DATAERR, "--%s: there is no group \"%s\"", option, name);
	if (q->n_commands == SIMULATE_COMMANDS_MAX)
		errx(EX_DATAERR, "more than %d commands", SIMULATE_COMMANDS_MAX);
	q->command[q->n_commands].group = (uint16_t)g;
	q->command[q->n_commands].kind = strcmp(option, "move") == 0   ? REQUEST_GROUP_MOVE
					 : strcmp(option, "stop") == 0 ? REQUEST_GROUP_STOP
								       : REQUEST_GROUP_START;
	q->command[q->n_commands++].node =
		node ? find_node_or_exit(p, option, node) : (uint8_t)NODE_NONE;
}

static void parse_duration_option(struct simulation *p, const char *option, char *text)
{
	uint64_t *us = *option == 'f' ? &p->scenario.horizon_us : &p->scenario.times.program_us;

	if (parse_duration_us(text, us) < 0)
		errx(EX_USAGE, "--%s needs a duration such as \"2s\", not \"%s\"", option, text);
}

static void parse_scenario_option(struct simulation *p, char *argument)
{
	static const struct {
		const char *option;
		/* The value is a comma-separated list whose items are parsed one by one. */
		bool list;
		void (*take)(struct simulation *p, const char *option, char *value);
	} rows[] = {
		{"down", true, parse_node_fault_option},
		{"leave", true, parse_node_fault_option},
		{"cut", false, parse_network_cut_option},
		{"fail", true, parse_monitor_failure_option},
		{"move", true, parse_group_command_option},
		{"stop", true, parse_group_command_option},
		{"start", true, parse_group_command_option},
		{"service-time", false, parse_duration_option},
		{"for", false, parse_duration_option},
	};
	char *value = argument, *option = strsep(&value, "=");

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		while (value && strcmp(option, rows[i].option) == 0) {
			char *one = rows[i].list ? strsep(&value, ",") : value;

			value = rows[i].list ? value : NULL;
			rows[i].take(p, option, one);
		}
}

/* ---- input ---- */

static json_t *read_state_from_stdin(void)
{
	json_error_t error;
	json_t *root = json_loadf(stdin, JSON_REJECT_DUPLICATES | JSON_DISABLE_EOF_CHECK, &error);

	if (!root)
		errx(EX_DATAERR, "cannot parse the cluster state on standard input: line %d: %s",
		     error.line, error.text);
	if (!json_is_string(json_object_get(root, "config")))
		errx(EX_DATAERR, "the cluster state has no string field \"config\"");
	return root;
}

/*
 * Loads the configuration from the file `path`, or from the input `state` if `path` is NULL. Exits
 * if it has errors.
 */
static struct config *load_config(const char *path, const json_t *state)
{
	static struct config_report report;
	struct config *config = NULL;
	const char *name = path ? path : "the live configuration";
	_cleanup_free_ char *text = NULL;
	int r = path ? config_load_with_text(path, &config, &report, &text)
		     : config_load_text(name, json_string_value(json_object_get(state, "config")),
					&config, &report);

	if (r >= 0)
		return config;
	for (size_t i = 0; i < report.n; i++)
		if (!report.problem[i].warning)
			warnx("%s:%u: %s", name, report.problem[i].line, report.problem[i].text);
	if (report.n == 0)
		warnx("%s: %s", name, strerror(-r));
	exit(EX_DATAERR);
}

/* ---- The result ---- */

static const char *get_node_name(const struct simulation *p, uint8_t node)
{
	const char *name = config_node_name(p->config, node);

	return name ? name : "nowhere";
}

/*
 * If the scenario is the loss of one node, looks up how the predictor describes the outages. These
 * texts name the cause, which the simulation does not know. They never change its result (G96).
 */
static void find_predicted_outages(struct simulation *p, const json_t *state)
{
	const struct simulate_scenario *q = &p->scenario;
	bool other_faults = q->n_fails || q->n_commands || p->config != p->live;
	const json_t *node, *outage;

	for (uint8_t n = 0; n < NODES_MAX; n++)
		other_faults |= q->cut[n] != 0;
	if (other_faults || node_mask_count(q->down | q->leave) != 1)
		return;
	node = field_find_by_name(state, "nodes",
				  p->config->nodes[node_mask_first(q->down | q->leave)].name);
	field_each (outage, node, q->down ? "crash_outages" : "stop_outages") {
		int g = config_find_group(p->config, field_get_string(outage, "name"));

		if (g >= 0 && !p->result.unreachable[g])
			p->outages[g] = field_get_string(outage, "text");
	}
}

static bool has_stop_command(const struct simulation *p, uint16_t group)
{
	const struct simulate_scenario *q = &p->scenario;

	for (uint8_t i = 0; i < q->n_commands; i++)
		if (q->command[i].group == group && q->command[i].kind == REQUEST_GROUP_STOP)
			return true;
	return false;
}

static void describe_group_stop(const struct simulation *p, uint16_t group,
				char text[PREDICTION_SIZE])
{
	const struct simulate_scenario *q = &p->scenario;
	const char *name = p->config->groups[group].name;
	uint8_t node = p->result.before[group];

	if (has_stop_command(p, group))
		(void)snprintf(text, PREDICTION_SIZE, "group %s will stop on %s", name,
			       get_node_name(p, node));
	else if (node_mask_has(q->down | q->leave | q->cut_off, node))
		(void)snprintf(text, PREDICTION_SIZE,
			       "group %s will stop: no other node can run it", name);
	else
		(void)snprintf(text, PREDICTION_SIZE, "group %s will also stop on %s", name,
			       get_node_name(p, node));
}

/*
 * Describes the group's predicted outage. The real start and stop times of services are unknown. If
 * the group has resources other than floating IPs, the text therefore notes that these times must
 * be added.
 */
static void describe_group_outage(const struct simulation *p, uint16_t group, char *text,
				  size_t size)
{
	char time[DURATION_STRLEN];
	bool programs = false;

	for (uint16_t i = 0; i < p->config->n_resources; i++)
		programs |= p->config->resources[i].group == group && !p->config->resources[i].fip;
	(void)snprintf(text, size, ", out of service for %s%s",
		       format_time_span(time, p->result.outage_us[group]),
		       programs ? " plus the time to stop and start its services" : "");
}

/*
 * Returns a sentence about what will happen to the group, for use in confirmation prompts. Returns
 * "" if the group is not affected.
 */
static const char *describe_group_outcome(const struct simulation *p, uint16_t group,
					  char text[PREDICTION_SIZE])
{
	const char *name = p->config->groups[group].name;
	uint8_t before = p->result.before[group], after = p->result.after[group];
	size_t n;

	if (p->outages[group] && after == NODE_NONE)
		return p->outages[group];
	if (p->outages[group]) {
		/* Only the simulation counts on a retry (G20), so show both answers. */
		(void)snprintf(text, PREDICTION_SIZE,
			       "%s; the simulation nevertheless ends with the group on %s",
			       p->outages[group], get_node_name(p, after));
		return text;
	}
	*text = '\0';
	if (before == after && (before == NODE_NONE || p->result.outage_us[group] == 0 ||
				p->result.unreachable[group]))
		return text;
	if (p->result.unreachable[group]) {
		(void)snprintf(text, PREDICTION_SIZE,
			       "group %s will start on %s, where clients cannot reach it", name,
			       get_node_name(p, after));
		return text;
	}
	if (after == NODE_NONE) {
		describe_group_stop(p, group, text);
		return text;
	}
	(void)snprintf(text, PREDICTION_SIZE, "group %s will %s %s", name,
		       before == NODE_NONE ? "start on"
		       : before == after   ? "restart on"
					   : "probably move to",
		       get_node_name(p, after));
	n = strlen(text);
	if (before != NODE_NONE)
		describe_group_outage(p, group, text + n, PREDICTION_SIZE - n);
	return text;
}

static void print_result_text(const struct simulation *p, const char *budget)
{
	struct event_names names = config_event_names(p->config);
	const struct simulate_result *a = &p->result;
	char message[512], prediction[PREDICTION_SIZE];

	for (size_t i = 0; i < a->n; i++) {
		const struct simulate_line *l = &a->lines[i];

		(void)printf("%+10.3f s  %-12s %s\n", (double)l->at_us / 1e6,
			     get_node_name(p, l->event.origin),
			     event_format_message(&l->event, &names, message, sizeof message));
	}
	if (!a->n)
		(void)printf("Nothing would happen.\n");
	(void)printf("\n%-16s %-12s %-12s %s\n", "GROUP", "BEFORE", "AFTER", "OUT OF SERVICE");
	for (uint16_t g = 0; g < p->config->n_groups; g++) {
		(void)printf("%-16s %-12s %-12s ", p->config->groups[g].name,
			     get_node_name(p, a->before[g]), get_node_name(p, a->after[g]));
		if (a->before[g] == NODE_NONE && a->after[g] == NODE_NONE)
			(void)printf("-\n");
		else if (a->outage_us[g] == UINT64_MAX)
			(void)printf("until an administrator acts\n");
		else
			(void)printf("%.3f s\n", (double)a->outage_us[g] / 1e6);
	}
	for (uint16_t g = 0; g < p->config->n_groups; g++)
		if (p->outages[g])
			(void)printf("  %s\n", describe_group_outcome(p, g, prediction));
	if (!a->settled)
		(void)printf(
			"\nThe cluster is still changing after %.0f s. Use --for to simulate a "
			"longer period\n",
			(double)a->end_us / 1e6);
	(void)printf("\n%s", budget);
}

static void print_result_json(const struct simulation *p, const char *budget)
{
	json_t *decisions = json_array(), *groups = json_array(), *root;
	struct event_names names = config_event_names(p->config);
	const struct simulate_result *a = &p->result;
	char message[512], prediction[PREDICTION_SIZE];

	for (size_t i = 0; i < a->n; i++) {
		const struct event *event = &a->lines[i].event;
		const struct event_info *info = event_lookup_info(event->id);

		(void)json_array_append_new(
			decisions,
			json_pack("{s:I,s:s,s:i,s:s,s:s}", "at_us", (json_int_t)a->lines[i].at_us,
				  "origin", get_node_name(p, event->origin), "id", (int)event->id,
				  "name", info ? info->name : "", "message",
				  event_format_message(event, &names, message, sizeof message)));
	}
	for (uint16_t g = 0; g < p->config->n_groups; g++)
		(void)json_array_append_new(
			groups,
			json_pack("{s:s,s:s?,s:s?,s:o,s:s,s:o*}", "name", p->config->groups[g].name,
				  "before", config_node_name(p->config, a->before[g]), "after",
				  config_node_name(p->config, a->after[g]), "outage_us",
				  a->outage_us[g] == UINT64_MAX
					  ? json_null()
					  : json_integer((json_int_t)a->outage_us[g]),
				  "text", describe_group_outcome(p, g, prediction), "unreachable",
				  a->unreachable[g] ? json_true() : NULL));
	root = check_alloc(json_pack("{s:i,s:o,s:o,s:b,s:I,s:s}", "schema", 1, "decisions",
				     decisions, "groups", groups, "quiet", a->settled, "end_us",
				     (json_int_t)a->end_us, "budget", budget));
	(void)json_dumpf(root, stdout, JSON_INDENT(2));
	(void)fputc('\n', stdout);
	json_decref(root);
}

int simulate_main(int argc, char **argv)
{
	static struct simulation p = {.scenario = {.horizon_us = 3600 * USEC_PER_SEC,
						   .times = {.network_us = 200,
							     .disk_us = 2000,
							     .address_us = 1000,
							     .fence_us = USEC_PER_SEC}}};
	const char *path = NULL, *errmsg;
	struct rlimit processor = {0};
	bool json = false;
	_cleanup_free_ char *budget = NULL;
	json_auto_t *state = NULL;

	program_invocation_short_name = (char *)"holdfast simulate";
	for (int i = 1; i < argc; i++) {
		json |= strcmp(argv[i], "json") == 0;
		if (strncmp(argv[i], "config=", strlen("config=")) == 0)
			path = argv[i] + strlen("config=");
		/* The API server passes "briefly", which limits the CPU time of a simulation. */
		if (strcmp(argv[i], "briefly") == 0)
			processor = (struct rlimit){CPU_LIMIT_S, CPU_LIMIT_S};
	}
	if (processor.rlim_max)
		(void)setrlimit(RLIMIT_CPU, &processor);
	state = read_state_from_stdin();
	p.live = load_config(NULL, state);
	p.config = path ? load_config(path, state) : p.live;
	/* `holdfast set` passes its result in "changed", which has the same form as the state. */
	if (json_object_get(state, "changed"))
		p.config = load_config(NULL, json_object_get(state, "changed"));
	p.seed = check_alloc(calloc(1, sizeof *p.seed));
	errmsg = simulate_load_state(p.live, state, p.seed);
	if (errmsg)
		errx(EX_DATAERR, "%s", errmsg);
	for (int i = 1; i < argc; i++)
		parse_scenario_option(&p, argv[i]);
	if (simulate_run_scenario(p.config, p.seed, &p.scenario, &p.result) < 0)
		errx(EX_DATAERR, "the saved state does not match the configuration");
	find_predicted_outages(&p, state);
	budget = check_alloc(config_format_failover_times(p.config));
	(json ? print_result_json : print_result_text)(&p, budget);
	return fflush(stdout) == 0 ? EX_OK : EX_IOERR;
}
