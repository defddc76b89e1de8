/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast simulate`: reads the question, plays it, and prints the decisions in their order. */
#include "tools/simulate/simulate.h"
#include "tools/tools.h"

#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#define FUTURE_SIZE 256
#define BRIEFLY_S   5 /* of processor time */

struct play {
	struct config *config;
	struct core_seed *seed;
	struct simulate_question question;
	struct simulate_answer answer;
};

/* ---- the question ---- */

static uint8_t find_node(const struct play *p, const char *option, const char *name)
{
	int n = config_find_node(p->config, name);

	if (n < 0)
		errx(EX_DATAERR, "--%s: there is no node \"%s\"", option, name);
	return (uint8_t)n;
}

static void ask_node(struct play *p, const char *option, char *name)
{
	uint8_t node = find_node(p, option, name);

	if (!node_mask_has(p->seed->up, node))
		errx(EX_DATAERR, "--%s: node %s is down already", option, name);
	*(*option == 'd' ? &p->question.down : &p->question.leave) |= node_bit(node);
}

/* "A,B": these two do not hear each other; "A": nobody hears it. */
static void ask_cut(struct play *p, const char *option, char *text)
{
	char *second = text, *first = strsep(&second, ",");
	uint8_t a = find_node(p, option, first);
	node_mask others = ~0U;
	unsigned int other;

	if (second) {
		others = node_bit(find_node(p, option, second));
		if (others == node_bit(a))
			errx(EX_DATAERR, "--%s: \"%s,%s\" names one node twice", option, first,
			     second);
	}
	others &= ~node_bit(a);
	p->question.cut_off |= second ? 0 : node_bit(a);
	p->question.cut[a] |= others;
	node_mask_for_each (other, others)
		p->question.cut[other] |= node_bit(a);
}

/* Where a monitor works now: what it follows runs there, else the first server of its list. */
static uint8_t place_of(const struct play *p, uint16_t monitor)
{
	for (uint8_t n = 0; n < p->config->n_nodes; n++) {
		uint8_t s = p->seed->monitor_actuals[n][monitor].status;

		if (node_mask_has(p->seed->up, n) && s != MONITOR_OFFLINE && s != MONITOR_UNUSED)
			return n;
	}
	return (uint8_t)node_mask_first(p->config->monitors[monitor].nodes);
}

/* "MONITOR" or "MONITOR@NODE" */
static void ask_fail(struct play *p, const char *option, char *text)
{
	struct simulate_question *q = &p->question;
	char *node = text, *name = strsep(&node, "@");
	int m = config_find_monitor(p->config, name);

	if (m < 0)
		errx(EX_DATAERR, "--%s: there is no monitor \"%s\"", option, name);
	if (q->n_fails == SIMULATE_FAILS_MAX)
		errx(EX_DATAERR, "--%s names more than %d", option, SIMULATE_FAILS_MAX);
	q->fail[q->n_fails].monitor = (uint16_t)m;
	q->fail[q->n_fails++].node = node ? find_node(p, option, node) : place_of(p, (uint16_t)m);
}

/* "GROUP" or "GROUP@NODE" */
static void ask_order(struct play *p, const char *option, char *text)
{
	struct simulate_question *q = &p->question;
	char *node = text, *name = strsep(&node, "@");
	int g = config_find_group(p->config, name);

	if (g < 0)
		errx(EX_DATAERR, "--%s: there is no group \"%s\"", option, name);
	if (q->n_orders == SIMULATE_ORDERS_MAX)
		errx(EX_DATAERR, "more than %d commands", SIMULATE_ORDERS_MAX);
	q->order[q->n_orders].group = (uint16_t)g;
	q->order[q->n_orders].kind = strcmp(option, "move") == 0   ? REQUEST_GROUP_MOVE
				     : strcmp(option, "stop") == 0 ? REQUEST_GROUP_STOP
								   : REQUEST_GROUP_START;
	q->order[q->n_orders++].node = node ? find_node(p, option, node) : (uint8_t)NODE_NONE;
}

static void ask_time(struct play *p, const char *option, char *text)
{
	uint64_t *us = *option == 'f' ? &p->question.horizon_us : &p->question.times.program_us;

	if (parse_duration_us(text, us) < 0)
		errx(EX_USAGE, "--%s needs a duration such as \"2s\", not \"%s\"", option, text);
}

static void ask(struct play *p, char *argument)
{
	static const struct {
		const char *option;
		bool list; /* each of "A,B,C" by itself */
		void (*take)(struct play *p, const char *option, char *value);
	} rows[] = {
		{"down", true, ask_node},   {"leave", true, ask_node},
		{"cut", false, ask_cut},    {"fail", true, ask_fail},
		{"move", true, ask_order},  {"stop", true, ask_order},
		{"start", true, ask_order}, {"program-time", false, ask_time},
		{"for", false, ask_time},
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

static json_t *read_input(void)
{
	json_error_t error;
	json_t *root = json_loadf(stdin, JSON_REJECT_DUPLICATES | JSON_DISABLE_EOF_CHECK, &error);

	if (!root)
		errx(EX_DATAERR, "the state on standard input, line %d: %s", error.line,
		     error.text);
	if (!json_is_string(json_object_get(root, "config")) ||
	    !json_is_object(json_object_get(root, "status")))
		errx(EX_DATAERR, "the state on standard input needs a text \"config\" and an "
				 "object \"status\"");
	return root;
}

/* `path`: of another configuration than that of the state; NULL. */
static struct config *load_config(const char *path, const json_t *state)
{
	static struct config_report report;
	struct config *config = NULL;
	const char *name = path ? path : "the live configuration";
	_cleanup_free_ char *text = NULL;
	int r = path ? config_load_keep(path, &config, &report, &text)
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

/* ---- the answer ---- */

static const char *node_name(const struct play *p, uint8_t node)
{
	const char *name = names_node(p->config, node);

	return name ? name : "nowhere";
}

static bool is_told_to_stop(const struct play *p, uint16_t group)
{
	const struct simulate_question *q = &p->question;

	for (uint8_t i = 0; i < q->n_orders; i++)
		if (q->order[i].group == group && q->order[i].kind == REQUEST_GROUP_STOP)
			return true;
	return false;
}

static void foresee_end(const struct play *p, uint16_t group, char text[FUTURE_SIZE])
{
	const struct simulate_question *q = &p->question;
	const char *name = p->config->groups[group].name;
	uint8_t node = p->answer.before[group];

	if (is_told_to_stop(p, group))
		(void)snprintf(text, FUTURE_SIZE, "group %s will stop on %s", name,
			       node_name(p, node));
	else if (node_mask_has(q->down | q->leave | q->cut_off, node))
		(void)snprintf(text, FUTURE_SIZE, "group %s will stop: no other node can run it",
			       name);
	else
		(void)snprintf(text, FUTURE_SIZE, "group %s will stop on %s, too", name,
			       node_name(p, node));
}

/* For how long it does not run, as far as that can be told: how long its programs take, nobody
 * knows. */
static void foresee_outage(const struct play *p, uint16_t group, char *text, size_t size)
{
	char time[DURATION_STRLEN];
	bool programs = false;

	for (uint16_t i = 0; i < p->config->n_resources; i++)
		programs |= p->config->resources[i].group == group && !p->config->resources[i].fip;
	(void)snprintf(text, size, ", out of service for %s%s",
		       format_time_span(time, p->answer.outage_us[group]),
		       programs ? " and the time that its programs take" : "");
}

/* What becomes of a group, for people who are about to cause it; "": nothing. */
static const char *foresee(const struct play *p, uint16_t group, char text[FUTURE_SIZE])
{
	const char *name = p->config->groups[group].name;
	uint8_t before = p->answer.before[group], after = p->answer.after[group];
	size_t n;

	*text = '\0';
	if (before == after && (before == NODE_NONE || p->answer.outage_us[group] == 0 ||
				p->answer.unreachable[group]))
		return text;
	if (p->answer.unreachable[group]) {
		(void)snprintf(text, FUTURE_SIZE,
			       "group %s will start on %s, where clients cannot reach it", name,
			       node_name(p, after));
		return text;
	}
	if (after == NODE_NONE) {
		foresee_end(p, group, text);
		return text;
	}
	(void)snprintf(text, FUTURE_SIZE, "group %s will %s %s", name,
		       before == NODE_NONE ? "start on"
		       : before == after   ? "restart on"
					   : "probably move to",
		       node_name(p, after));
	n = strlen(text);
	if (before != NODE_NONE)
		foresee_outage(p, group, text + n, FUTURE_SIZE - n);
	return text;
}

static void print_text(const struct play *p, const char *budget)
{
	struct event_names names = names_of(p->config);
	const struct simulate_answer *a = &p->answer;
	char message[512];

	for (size_t i = 0; i < a->n; i++) {
		const struct simulate_line *l = &a->lines[i];

		(void)printf("%+10.3f s  %-12s %s\n", (double)l->at_us / 1e6,
			     node_name(p, l->event.origin),
			     event_format(&l->event, &names, message, sizeof message));
	}
	if (!a->n)
		(void)printf("Nothing would happen.\n");
	(void)printf("\n%-16s %-12s %-12s %s\n", "GROUP", "BEFORE", "AFTER", "OUT OF SERVICE");
	for (uint16_t g = 0; g < p->config->n_groups; g++) {
		(void)printf("%-16s %-12s %-12s ", p->config->groups[g].name,
			     node_name(p, a->before[g]), node_name(p, a->after[g]));
		if (a->before[g] == NODE_NONE && a->after[g] == NODE_NONE)
			(void)printf("-\n");
		else if (a->outage_us[g] == UINT64_MAX)
			(void)printf("until an administrator acts\n");
		else
			(void)printf("%.3f s\n", (double)a->outage_us[g] / 1e6);
	}
	if (!a->quiet)
		(void)printf("\nStill changing after %.0f s. To simulate more: --for\n",
			     (double)a->end_us / 1e6);
	(void)printf("\n%s", budget);
}

static void print_json(const struct play *p, const char *budget)
{
	json_t *decisions = json_array(), *groups = json_array(), *root;
	struct event_names names = names_of(p->config);
	const struct simulate_answer *a = &p->answer;
	char message[512], future[FUTURE_SIZE];

	for (size_t i = 0; i < a->n; i++) {
		const struct event *event = &a->lines[i].event;
		const struct event_info *info = event_info(event->id);

		(void)json_array_append_new(
			decisions,
			json_pack("{s:I,s:s,s:i,s:s,s:s}", "at_us", (json_int_t)a->lines[i].at_us,
				  "origin", node_name(p, event->origin), "id", (int)event->id,
				  "name", info ? info->name : "", "message",
				  event_format(event, &names, message, sizeof message)));
	}
	for (uint16_t g = 0; g < p->config->n_groups; g++)
		(void)json_array_append_new(
			groups,
			json_pack("{s:s,s:s?,s:s?,s:o,s:s,s:o*}", "name", p->config->groups[g].name,
				  "before", names_node(p->config, a->before[g]), "after",
				  names_node(p->config, a->after[g]), "outage_us",
				  a->outage_us[g] == UINT64_MAX
					  ? json_null()
					  : json_integer((json_int_t)a->outage_us[g]),
				  "text", foresee(p, g, future), "unreachable",
				  a->unreachable[g] ? json_true() : NULL));
	root = need(json_pack("{s:i,s:o,s:o,s:b,s:I,s:s}", "schema", 1, "decisions", decisions,
			      "groups", groups, "quiet", a->quiet, "end_us", (json_int_t)a->end_us,
			      "budget", budget));
	(void)json_dumpf(root, stdout, JSON_INDENT(2));
	(void)fputc('\n', stdout);
	json_decref(root);
}

int simulate_main(int argc, char **argv)
{
	static struct play p = {.question = {.horizon_us = 3600 * USEC_PER_SEC,
					     .times = {.network_us = 200,
						       .disk_us = 2000,
						       .address_us = 1000,
						       .fence_us = USEC_PER_SEC}}};
	const char *path = NULL, *why;
	struct rlimit processor = {0};
	bool json = false;
	_cleanup_free_ char *budget = NULL;
	json_t *state;

	program_invocation_short_name = (char *)"holdfast simulate";
	for (int i = 1; i < argc; i++) {
		json |= strcmp(argv[i], "json") == 0;
		if (strncmp(argv[i], "config=", strlen("config=")) == 0)
			path = argv[i] + strlen("config=");
		if (strcmp(argv[i], "briefly") == 0) /* for who answers many, and cannot wait */
			processor = (struct rlimit){BRIEFLY_S, BRIEFLY_S};
	}
	if (processor.rlim_max)
		(void)setrlimit(RLIMIT_CPU, &processor);
	state = read_input();
	p.config = load_config(path, state);
	p.seed = need(calloc(1, sizeof *p.seed));
	why = simulate_seed(p.config, json_object_get(state, "status"), p.seed);
	if (why)
		errx(EX_DATAERR, "%s", why);
	json_decref(state);
	for (int i = 1; i < argc; i++)
		ask(&p, argv[i]);
	if (simulate_run(p.config, p.seed, &p.question, &p.answer) < 0)
		errx(EX_DATAERR, "the configuration and the state do not fit together");
	budget = need(config_budget(p.config));
	(json ? print_json : print_text)(&p, budget);
	return fflush(stdout) == 0 ? EX_OK : EX_IOERR;
}
