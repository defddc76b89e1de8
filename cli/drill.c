/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * drill: a real failover, on purpose, with each step checked: is the cluster fit for it, what will
 * happen, do it, did it happen, put everything back. Steps are said as they end; the first that
 * fails ends the drill, but what the drill changed is put back all the same: if this program is
 * killed by the node that it has changed, which sees the connection end.
 */
#include "cli/call.h"
#include "cli/change.h"
#include "include/status.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "util/clock.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#define DRILL_TIMEOUT_US  (300 * USEC_PER_SEC)
#define POLL_MS		  50
#define RECORD_TIMEOUT_US (5 * USEC_PER_SEC)

enum drill_way { WAY_MOVE, WAY_MONITOR, WAY_SERVER, WAY_HAND, WAY_COUNT_ };

/* How the failover is caused: what the agent is told, and what mends it. */
static const struct {
	const char *name;
	const char *fault; /* as an option of `simulate`; NULL: it goes where the cluster says */
	const char *method, *begun, *undo, *undone;
} ways[WAY_COUNT_] = {
	[WAY_MOVE] = {"move", NULL, "GroupMove", "the group is moving", NULL, NULL},
	[WAY_MONITOR] = {"monitor", "fail", "MonitorFail", "the monitor reports an error",
			 "MonitorUnfail", "the test failure has ended"},
	[WAY_SERVER] = {"server", "leave", "ServerStop", "the node is stopping", "ServerStart",
			"the node is starting"},
	[WAY_HAND] = {"hand", "down", NULL, NULL, NULL, NULL},
};

struct drill {
	struct cli *cli;
	const struct cli_args *args;
	const char *group;
	enum drill_way way;
	char from[64], to[64], expected[64]; /* servers */
	char monitor[64];
	struct ctl_client *client; /* to `from`: the fault ends with it; NULL: there is none */
	uint64_t outage_us;
	uint64_t timeout_us; /* of each step */
	json_t *before;	     /* status */
	json_t *steps;
	unsigned int n;
	bool failed;
};

/* ---- steps ---- */

static void say(struct drill *d, bool ok, const char *what, const char *detail)
{
	FILE *f = cli_progress(d->cli);

	d->n++;
	d->failed |= !ok;
	fprintf(f, "%2u. ", d->n);
	text_print_color(f, d->cli->color, ok ? TEXT_GOOD : TEXT_BAD, ok ? "ok    " : "FAILED");
	text_print(f, "  %s%s%s\n", what, *detail ? ": " : "", detail);
	fflush(f);
	(void)json_array_append_new(
		d->steps, json_pack("{s:s, s:b, s:s}", "step", what, "ok", ok, "detail", detail));
}

static void copy(char *to, size_t size, const char *from)
{
	snprintf(to, size, "%s", from);
}

/* ---- before ---- */

static size_t other_servers(const struct drill *d, const json_t *group)
{
	const json_t *server;
	size_t n = 0;

	field_each (server, d->before, "servers")
		n += names_have(field_array(group, "servers"), field_string(server, "name")) &&
		     !field_is(server, "name", d->from) && field_is(server, "status", "Online") &&
		     json_array_size(field_array(server, "critical_in_error")) == 0;
	return n;
}

static bool check_cluster(struct drill *d)
{
	const json_t *verdict = field_object(d->before, "verdict");
	bool healthy = field_is(verdict, "level", "healthy") || cli_has(d->args, "force");

	say(d, healthy, "the cluster is healthy", field_string(verdict, "text"));
	if (field_is(d->before, "mode", "suspended"))
		say(d, false, "maintenance mode is off",
		    "there is no failover in maintenance mode. To end it: holdfast cluster resume");
	if (field_integer(d->before, "ratio") > 1)
		say(d, false, "timeouts are as configured",
		    "the times would not be the real ones. To restore them: holdfast "
		    "toratio reset");
	return !d->failed;
}

static bool check_group(struct drill *d)
{
	const json_t *group = field_find(d->before, "groups", d->group);

	if (!group) {
		say(d, false, "the group exists", d->group);
		return false;
	}
	copy(d->from, sizeof d->from, field_string(group, "current"));
	say(d, field_is(group, "status", "Online"), "the group is online on", d->from);
	if (d->failed)
		return false;
	if (d->args->arg[1] && strcmp(d->args->arg[1], d->from) == 0) {
		say(d, false, "the group can move to the given node", "it is online there already");
		return false;
	}
	say(d, other_servers(d, group) > 0, "another node can run the group",
	    other_servers(d, group) ? "" : "no other node of its list is available");
	return !d->failed;
}

/* A monitor whose recovery moves this group: of the group, or of a resource of it. */
static bool find_monitor(struct drill *d)
{
	const char *asked = cli_value(d->args, "monitor");
	const json_t *m;

	field_each (m, d->before, "monitors") {
		const char *target = field_string(m, "recovery");
		const json_t *resource = field_find(d->before, "resources", target);

		if (d->monitor[0] ||
		    (asked && *asked ? !field_is(m, "name", asked)
				     : strcmp(target, d->group) != 0 &&
					       !field_is(resource, "group", d->group)))
			continue;
		copy(d->monitor, sizeof d->monitor, field_string(m, "name"));
	}
	say(d, d->monitor[0], "a monitor recovers the group",
	    d->monitor[0] ? d->monitor : "no monitor watches this group or a resource of it");
	return !d->failed;
}

/* What the same code says will happen. A move goes where the cluster says, so it needs none. */
static bool predict(struct drill *d)
{
	char place[2 * sizeof d->from];
	const json_t *answer, *group;

	if (!ways[d->way].fault) {
		copy(d->expected, sizeof d->expected, d->args->arg[1] ? d->args->arg[1] : "");
		return true;
	}
	snprintf(place, sizeof place, "%s%s%s", d->monitor, *d->monitor ? "@" : "", d->from);
	answer = tool_foresee(d->cli, ways[d->way].fault, place);
	if (!answer) {
		say(d, false, "what will happen can be simulated", "");
		return false;
	}
	group = field_find(answer, "groups", d->group);
	if (field_bool(group, "unreachable") && !field_is(group, "after", d->from)) {
		say(d, false, "expected node, by simulation", field_string(group, "text"));
		return false;
	}
	copy(d->expected, sizeof d->expected, field_string(group, "after"));
	say(d, d->expected[0] && strcmp(d->expected, d->from) != 0, "expected node, by simulation",
	    d->expected[0] ? d->expected : "none: the group would stay down");
	return !d->failed;
}

static bool confirmed(struct drill *d)
{
	d->failed |= confirm(d->cli, d->args, "Group %s will be interrupted on %s. Continue",
			     d->group, d->from) != CLI_OK;
	return !d->failed;
}

/* ---- the fault ---- */

static bool answered(struct drill *d, bool ok, const json_t *reply, const char *what)
{
	say(d, ok, what, ok ? field_string(reply, "answer") : "refused");
	return ok;
}

static bool call(struct drill *d, const char *method, json_t *parameters, const char *what)
{
	const json_t *reply = call_agent(d->cli, method, parameters, DRILL_TIMEOUT_US);

	return answered(d, reply != NULL, reply, what);
}

static bool reach_node(struct drill *d)
{
	char error[CTL_HOST_ERROR_SIZE] = "";
	int r = 0;

	if (field_bool(field_find(d->before, "servers", d->from), "self"))
		d->client = call_connect(d->cli);
	else
		r = ctl_client_connect_host(d->cli->socket, d->from, error, &d->client);
	if (!d->client)
		say(d, false, "the node can be given commands", *error ? error : strerror(-r));
	return !d->failed;
}

/* Of the call that makes the fault, and of the one that mends it. */
static json_t *fault_parameters(const struct drill *d)
{
	return json_pack("{s:s, s:s*}", "server", d->from, "monitor",
			 d->way == WAY_MONITOR ? d->monitor : NULL);
}

/* One that is to be mended. */
static bool make_fault(struct drill *d)
{
	json_t *parameters = fault_parameters(d), *reply = NULL;
	int r;

	if (!reach_node(d))
		return false;
	(void)json_object_set_new(parameters, "while_connected", json_true());
	r = ctl_client_call(d->client, ways[d->way].method, parameters, DRILL_TIMEOUT_US, &reply);
	if (r < 0)
		(void)call_failed(d->cli, d->client, r);
	return answered(d, r >= 0, reply, ways[d->way].begun);
}

static bool begin_fault(struct drill *d)
{
	if (ways[d->way].undo)
		return make_fault(d);
	if (ways[d->way].method)
		return call(d, ways[d->way].method,
			    json_pack("{s:s, s:s*}", "group", d->group, "server", d->args->arg[1]),
			    ways[d->way].begun);
	fprintf(d->cli->err,
		"Now cut the power of %s, or its network, or whatever is to be tested.\n", d->from);
	return true;
}

/* ---- watching ---- */

static bool online_elsewhere(struct drill *d, const json_t *status)
{
	const json_t *group = field_find(status, "groups", d->group);

	if (!field_is(group, "status", "Online") || field_is(group, "current", d->from) ||
	    !*field_string(group, "current"))
		return false;
	copy(d->to, sizeof d->to, field_string(group, "current"));
	return true;
}

/*
 * Polls until the group is online elsewhere. The outage is what an operator sees: from the last
 * look at which it was online, or from the order, to the first at which it is again.
 */
static bool watch(struct drill *d, ha_time ordered)
{
	ha_time last_good = ordered, until = ha_time_add(clock_boot(), d->timeout_us);

	while (ha_time_before(clock_boot(), until)) {
		_cleanup_json_ json_t *status = call_status(d->cli);

		if (!status) {
			say(d, false, "holdfastd answers", "run the drill on another node");
			return false;
		}
		if (online_elsewhere(d, status)) {
			d->outage_us = ha_time_since(clock_boot(), last_good);
			return true;
		}
		if (field_is(field_find(status, "groups", d->group), "status", "Online"))
			last_good = clock_boot();
		(void)poll(NULL, 0, POLL_MS);
	}
	say(d, false, "the group started on another node", "not in time");
	return false;
}

/* What the cluster says of it: how long nobody was served; 0: not known yet. */
static uint64_t recorded(const struct drill *d, struct ctl_client *client)
{
	_cleanup_json_ json_t *reply = NULL;
	const json_t *row;

	if (ctl_client_call(client, "GetFailovers", json_object(), CALL_TIMEOUT_US, &reply) < 0)
		return 0;
	field_each (row, reply, "failovers") /* the newest first */
		if (field_is(row, "group", d->group))
			return field_integer(row, "began_wall_us") >
					       field_integer(d->before, "now_wall_us")
				       ? (uint64_t)field_integer(row, "outage_us")
				       : 0;
	return 0;
}

/* A look each 50 ms is coarse: the nodes know better, as soon as their events have arrived here. */
static void take_record(struct drill *d)
{
	ha_time until = ha_time_add(clock_boot(), RECORD_TIMEOUT_US);
	_cleanup_client_ struct ctl_client *client = call_connect(d->cli);
	uint64_t outage_us = 0;

	if (!client)
		return;
	while (!(outage_us = recorded(d, client)) && ha_time_before(clock_boot(), until))
		(void)poll(NULL, 0, POLL_MS);
	d->outage_us = outage_us ?: d->outage_us;
}

/* Groups that ran on other servers are to run there still. */
static void check_others(struct drill *d, const json_t *status)
{
	char detail[256] = "";
	const json_t *was;

	field_each (was, d->before, "groups") {
		const char *name = field_string(was, "name");
		const json_t *now = field_find(status, "groups", name);

		if (strcmp(name, d->group) != 0 && field_is(was, "status", "Online") &&
		    !field_is(was, "current", d->from) &&
		    (!field_is(now, "status", "Online") ||
		     !field_is(now, "current", field_string(was, "current"))))
			snprintf(detail, sizeof detail, "%s was disturbed", name);
	}
	say(d, !detail[0], "groups on other nodes kept running", detail);
}

/* A group that is online is of no use on a node that clients cannot reach (rules G16, A23). */
static void check_reachable(struct drill *d, const json_t *status)
{
	const json_t *group = field_find(status, "groups", d->group);
	const json_t *from = field_find(d->before, "servers", d->from);
	const json_t *to = field_find(status, "servers", d->to);

	if (field_is(group, "service", "unreached") ||
	    (field_is(from, "arbiter", "good") && field_is(to, "arbiter", "lost")))
		say(d, false, "clients can reach the group", "for the reason: holdfast status");
}

static void check_result(struct drill *d)
{
	const json_t *status;
	char detail[128];

	take_record(d);
	snprintf(detail, sizeof detail, "on %s after %.3f s", d->to, (double)d->outage_us / 1e6);
	say(d, true, "the group is online again", detail);
	if (d->expected[0])
		say(d, strcmp(d->expected, d->to) == 0, "it runs on the expected node",
		    d->expected);
	status = call_status(d->cli);
	if (!status)
		return;
	check_reachable(d, status);
	check_others(d, status);
}

/* ---- afterwards ---- */

static bool server_online(struct drill *d)
{
	ha_time until = ha_time_add(clock_boot(), d->timeout_us);

	while (ha_time_before(clock_boot(), until)) {
		_cleanup_json_ json_t *status = call_status(d->cli);

		if (field_is(field_find(status, "servers", d->from), "status", "Online")) {
			say(d, true, "the node is online", d->from);
			return true;
		}
		(void)poll(NULL, 0, POLL_MS);
	}
	say(d, false, "the node is online", "not in time");
	return false;
}

/* A connection that has failed has ended it, too. */
static void end_fault(struct drill *d)
{
	_cleanup_json_ json_t *reply = NULL;
	int r;

	if (!d->client)
		return;
	r = ctl_client_call(d->client, ways[d->way].undo, fault_parameters(d), DRILL_TIMEOUT_US,
			    &reply);
	if (r == -EREMOTEIO)
		(void)call_failed(d->cli, d->client, r);
	(void)answered(d, r != -EREMOTEIO, reply, ways[d->way].undone);
	d->client = ctl_client_free(d->client);
	if (d->way == WAY_SERVER)
		(void)server_online(d);
}

static void move_back(struct drill *d)
{
	uint64_t outage_us = d->outage_us; /* of the way there */
	ha_time ordered = clock_boot();
	char there[64];

	if (!cli_has(d->args, "back"))
		return;
	if (d->way == WAY_HAND && !server_online(d)) /* whoever made the fault mends it */
		return;
	if (!call(d, "GroupMove", json_pack("{s:s, s:s}", "group", d->group, "server", d->from),
		  "the group is moving back"))
		return;
	copy(there, sizeof there, d->from);
	copy(d->from, sizeof d->from, d->to); /* "elsewhere" is home now */
	if (watch(d, ordered))
		say(d, strcmp(d->to, there) == 0, "the group is back on", d->to);
	d->outage_us = outage_us;
}

/* ---- the whole ---- */

static enum drill_way choose_way(struct cli *cli, const char *by)
{
	for (enum drill_way way = WAY_MOVE; way < WAY_COUNT_; way++)
		if (strcmp(by ? by : "move", ways[way].name) == 0)
			return way;
	cli_usage(cli, "--by is move, monitor, server or hand, not '%s'", by);
}

static void play(struct drill *d)
{
	if (check_cluster(d) && check_group(d) && (d->way != WAY_MONITOR || find_monitor(d)) &&
	    predict(d) && confirmed(d)) {
		ha_time ordered = clock_boot();

		if (begin_fault(d) && watch(d, ordered))
			check_result(d);
	}
	end_fault(d);
	if (d->to[0] && !d->failed)
		move_back(d);
}

enum cli_exit cli_drill(struct cli *cli, const struct cli_args *args)
{
	struct drill d = {.cli = cli, .args = args, .group = args->arg[0], .steps = json_array()};
	enum cli_exit code = CLI_OK;

	d.way = choose_way(cli, cli_value(args, "by"));
	d.timeout_us = cli_time(cli, args, "timeout", DRILL_TIMEOUT_US);
	call_member(cli, cli->err);
	d.before = call_status(cli);
	cli->goes_on = true;
	play(&d);
	if (cli->json)
		code = cli_print_json(cli, json_pack("{s:s, s:b, s:s, s:s, s:I, s:O}", "group",
						     d.group, "passed", !d.failed, "from", d.from,
						     "to", d.to, "outage_us",
						     (json_int_t)d.outage_us, "steps", d.steps));
	else
		fprintf(cli->out, "\nThe drill %s.\n", d.failed ? "failed" : "succeeded");
	return d.failed ? CLI_FAILED : code;
}
