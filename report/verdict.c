/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "report/verdict.h"

#include "util/parse.h"

#include <stdio.h>

const char *verdict_level_to_string(enum verdict_level level)
{
	static const char *const names[VERDICT_LEVEL_COUNT_] = {
		[VERDICT_HEALTHY] = "healthy",
		[VERDICT_DEGRADED] = "degraded",
		[VERDICT_DOWN] = "down",
		[VERDICT_UNPROTECTED] = "unprotected",
	};

	return level < VERDICT_LEVEL_COUNT_ ? names[level] : "unknown";
}

/* ---- what clients get of a group ---- */

/* Of this table are the first line of a status, the state of a group for clients of the socket, the
 * page and the REST API, and the metrics. */
static const struct {
	const char *word, *one, *many; /* "1 of 3 groups " one, "2 of 3 groups " many */
	bool served;
} services[SERVICE_COUNT_] = {
	[SERVICE_OFF] = {"off", "is not wanted", "are not wanted", false},
	[SERVICE_ELSEWHERE] = {"elsewhere", "runs at the other site", "run at the other site",
			       false},
	[SERVICE_ONLINE] = {"online", "is online", "are online", true},
	[SERVICE_PARTLY] = {"partly", "is partly stopped by command",
			    "are partly stopped by command", true},
	[SERVICE_FULL] = {"full", "has a full disk", "have a full disk", true},
	[SERVICE_STOPPED] = {"stopped", "is stopped by command", "are stopped by command", false},
	[SERVICE_ANSWERED] = {"answered", "is served by another machine",
			      "are served by another machine", false},
	[SERVICE_STARTING] = {"starting", "is starting", "are starting", false},
	[SERVICE_UNREACHED] = {"unreached", "cannot be reached by clients",
			       "cannot be reached by clients", false},
	[SERVICE_UNKNOWN] = {"unknown", "does not answer", "do not answer", false},
	[SERVICE_DOWN] = {"down", "is down", "are down", false},
};

const char *service_word(enum group_service service)
{
	return service < SERVICE_COUNT_ ? services[service].word : "unknown";
}

bool service_is_served(enum group_service service)
{
	return service < SERVICE_COUNT_ && services[service].served;
}

/* The node of the group is a member by its last word only: nobody knows what its kernel still lets
 * answer. Until the others are a majority or half without it, that may last (V2, X9). */
static bool service_is_lost(const struct verdict_facts *f, const struct verdict_group *g)
{
	return g->current < f->n_nodes && g->current != f->self && f->nodes[g->current].member &&
	       f->nodes[g->current].state == PEER_SILENT;
}

static enum group_service of_running(const struct verdict_facts *f, const struct verdict_group *g)
{
	uint8_t obstacle = g->current < f->n_nodes ? g->obstacle[g->current] : OBSTACLE_NONE;

	if (obstacle == OBSTACLE_LINK) /* rule G16 */
		return SERVICE_UNREACHED;
	if (obstacle == OBSTACLE_MISSING) /* it waits for a path to its disk (rule E21) */
		return SERVICE_UNKNOWN;
	if (g->n_stopped && g->n_stopped == g->n_resources)
		return SERVICE_STOPPED;
	if (obstacle == OBSTACLE_FULL)
		return SERVICE_FULL;
	return g->n_stopped ? SERVICE_PARTLY : SERVICE_ONLINE;
}

enum group_service service_of(const struct verdict_facts *f, const struct verdict_group *g)
{
	if (!g->wanted)
		return g->stopped_by_command ? SERVICE_STOPPED : SERVICE_OFF;
	if (f->passive && g->blocked == GROUP_BLOCK_SITE)
		return SERVICE_ELSEWHERE;
	if (service_is_lost(f, g))
		return SERVICE_UNKNOWN;
	if (g->state == GROUP_ONLINE && !g->failed)
		return of_running(f, g);
	if (!f->quorate && !verdict_all_stopped(f))
		return SERVICE_UNKNOWN; /* it may run where this node does not see it */
	if (g->blocked == GROUP_BLOCK_ANSWERED)
		return SERVICE_ANSWERED;
	if (g->state == GROUP_STARTING && g->stopping) /* the first half of a restart */
		return SERVICE_DOWN;
	return g->state == GROUP_STARTING || verdict_waits_for_volume(f, g) ? SERVICE_STARTING
									    : SERVICE_DOWN;
}

/* "2 of 3 groups do not answer, 1 is starting", the worst first. Returns how many kinds there are:
 * 0 if all that should be online are, and then the text is empty. */
static unsigned int service_sum(const struct verdict_facts *f, char text[VERDICT_TEXT_SIZE])
{
	unsigned int n[SERVICE_COUNT_] = {0}, all = 0, kinds = 0;
	size_t at = 0;

	text[0] = '\0';
	for (uint16_t g = 0; g < f->n_groups; g++)
		n[service_of(f, &f->groups[g])]++;
	for (unsigned int s = SERVICE_ONLINE; s < SERVICE_COUNT_; s++)
		all += n[s];
	for (unsigned int s = SERVICE_COUNT_; s-- > SERVICE_ONLINE + 1;) {
		const char *words = n[s] == 1 ? services[s].one : services[s].many;

		if (!n[s] || at >= VERDICT_TEXT_SIZE)
			continue;
		if (kinds++ == 0)
			at += (size_t)snprintf(text, VERDICT_TEXT_SIZE, "%u of %u group%s %s", n[s],
					       all, all == 1 ? "" : "s", words);
		else
			at += (size_t)snprintf(text + at, VERDICT_TEXT_SIZE - at, ", %u %s", n[s],
					       words);
	}
	return kinds;
}

/* ---- monitors, and what is so in the whole cluster ---- */

#define CONSEQUENCE_SIZE (VERDICT_TEXT_SIZE / 2)

static void verdict_check_mode(const struct verdict_facts *f, struct verdict *v)
{
	char time[DURATION_STRLEN];

	if (f->suspended)
		verdict_worse(v, VERDICT_UNPROTECTED,
			      "the cluster is in maintenance mode: no automatic start, stop or "
			      "failover. To end it: holdfast cluster resume");
	if (f->ratio > 1)
		verdict_add(v, "timeouts are multiplied by %u for %s more", f->ratio,
			    format_time_span(time, f->ratio_left_us));
}

/* Rule M9: it runs somewhere in any case. */
static const char *preference(const struct verdict_facts *f, const struct verdict_monitor *m,
			      char text[CONSEQUENCE_SIZE])
{
	const struct verdict_group *g = m->group < f->n_groups ? &f->groups[m->group] : NULL;

	if (!g)
		return ": groups run on other nodes if they can";
	if (g->state == GROUP_ONLINE && node_mask_has(m->in_error, g->current))
		(void)snprintf(text, CONSEQUENCE_SIZE, ": group %s keeps running on %s", g->name,
			       f->nodes[g->current].name);
	else
		(void)snprintf(text, CONSEQUENCE_SIZE, ": group %s runs on another node if it can",
			       g->name);
	return text;
}

static const char *consequence(const struct verdict_facts *f, const struct verdict_monitor *m,
			       char text[CONSEQUENCE_SIZE])
{
	if (m->gate == GATE_NONE)
		return m->critical ? ": no group starts there" : "";
	if (m->gate == GATE_PREFER)
		return preference(f, m, text);
	if (m->group >= f->n_groups)
		return ": no group runs there";
	(void)snprintf(text, CONSEQUENCE_SIZE, ": group %s does not run there",
		       f->groups[m->group].name);
	return text;
}

static void check_monitor(const struct verdict_facts *f, const struct verdict_monitor *m,
			  struct verdict *v)
{
	char nodes[VERDICT_NAMES_SIZE], text[CONSEQUENCE_SIZE];

	if (m->in_error) {
		verdict_set_level(v, VERDICT_DEGRADED);
		verdict_add(v, "%smonitor %s reports an error on %s%s",
			    m->critical ? "critical " : "", m->name,
			    verdict_names(f, m->in_error, nodes), consequence(f, m, text));
	}
	if (m->failing)
		verdict_add(v, "monitor %s has a test failure on %s", m->name,
			    verdict_names(f, m->failing, nodes));
	if (m->suspended)
		verdict_add(v, "monitor %s is paused on %s", m->name,
			    verdict_names(f, m->suspended, nodes));
}

static void verdict_check_monitors(const struct verdict_facts *facts, struct verdict *verdict)
{
	/* The critical ones first: they take servers away. */
	for (uint16_t i = 0; i < facts->n_monitors; i++)
		if (facts->monitors[i].critical)
			check_monitor(facts, &facts->monitors[i], verdict);
	for (uint16_t i = 0; i < facts->n_monitors; i++)
		if (!facts->monitors[i].critical)
			check_monitor(facts, &facts->monitors[i], verdict);
}

char *verdict_block(enum group_block block, const char *other, char text[VERDICT_TEXT_SIZE])
{
	if (other && block == GROUP_BLOCK_WAIT)
		(void)snprintf(text, VERDICT_TEXT_SIZE, "it waits for group %s", other);
	else if (other && block == GROUP_BLOCK_ANSWERED)
		(void)snprintf(text, VERDICT_TEXT_SIZE,
			       "another machine answers for its floating IP (%s)", other);
	else if (other && block == GROUP_BLOCK_WAIT_FAILED)
		(void)snprintf(text, VERDICT_TEXT_SIZE, "group %s did not come online in time",
			       other);
	else
		(void)snprintf(text, VERDICT_TEXT_SIZE, "%s", group_block_reason(block));
	return text;
}

static void check_blocked(const struct verdict_facts *f, const struct verdict_group *g,
			  struct verdict *v)
{
	const char *other = g->waits_for < f->n_groups ? f->groups[g->waits_for].name : NULL;
	bool command = group_block_needs_start((enum group_block)g->blocked);
	char why[VERDICT_TEXT_SIZE];

	if (f->unconfirmed && g->blocked == GROUP_BLOCK_SITE)
		return; /* check_site() */
	if (g->blocked == GROUP_BLOCK_ANSWERED && g->waits_node < f->n_nodes) {
		other = f->nodes[g->waits_node].name;
		verdict_add(
			v,
			"group %s is not started: the MAC of node %s (%.17s) answers for its IP. "
			"If that node has no power: holdfast fence confirm %s",
			g->name, other, g->answered_by, other);
		return;
	}
	if (g->blocked == GROUP_BLOCK_ANSWERED)
		other = g->answered_by;
	verdict_add(v, "group %s is not started: %.120s%s%s", g->name,
		    verdict_block((enum group_block)g->blocked, other, why),
		    command ? ". To start it: holdfast group start " : "", command ? g->name : "");
}

/* The coordinator knows when. */
static void check_retry(const struct verdict_group *g, struct verdict *v)
{
	char when[DURATION_STRLEN];

	if (g->retry_us)
		verdict_add(v, "group %s will be tried again in %s", g->name,
			    format_time_span(when, g->retry_us));
}

static bool is_elsewhere(const struct verdict_facts *f, const struct verdict_group *g)
{
	return service_of(f, g) == SERVICE_ELSEWHERE;
}

/* The resources of the group say the rest: check_resources(), check_obstacles(). */
static bool is_online(const struct verdict_facts *f, const struct verdict_group *g)
{
	return service_is_served(service_of(f, g)) ||
	       (service_of(f, g) == SERVICE_STOPPED && g->state == GROUP_ONLINE);
}

/* The group is not wanted, but who looks for it should learn that it may still be there. */
static void check_stopped(const struct verdict_facts *f, const struct verdict_group *g,
			  struct verdict *v)
{
	if (!g->wanted && g->state == GROUP_STOPPING && g->stopping && g->current < f->n_nodes)
		verdict_add(v, "group %s is waiting for resource %s to stop on %s", g->name,
			    g->stopping, f->nodes[g->current].name);
	if (g->wanted || g->state != GROUP_STOP_FAILED || g->current >= f->n_nodes)
		return;
	verdict_worse(v, VERDICT_DEGRADED,
		      "group %s could not be stopped on %s%s%s%s and may still run there", g->name,
		      f->nodes[g->current].name, g->failure ? " (" : "", g->failure ?: "",
		      g->failure ? ")" : "");
}

/* Rule E16. */
static void check_late_writers(const struct verdict_facts *f, const struct verdict_group *g,
			       struct verdict *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (node_mask_has(g->late_writers, n))
			verdict_worse(v, VERDICT_UNPROTECTED,
				      "node %s has not released a disk of group %s and may still "
				      "have writes queued for it. Do not clear the reservation or "
				      "restart the storage before %s is rebooted or off",
				      f->nodes[n].name, g->name, f->nodes[n].name);
}

/* After a start of the whole cluster they wait for all nodes (S2). */
static void check_starting(const struct verdict_facts *f, struct verdict *v)
{
	char time[DURATION_STRLEN];

	if (f->quorate && f->starting && f->startup_left_us)
		verdict_add(v, "groups start when all nodes are there, or in %s (startup_wait)",
			    format_time_span(time, f->startup_left_us));
}

static void check_site(const struct verdict_facts *f, struct verdict *v)
{
	unsigned int n = 0;

	if (f->etcd_warning)
		verdict_worse(v, VERDICT_DEGRADED, "etcd: %s", f->etcd_warning);
	if (f->by_word)
		verdict_worse(v, VERDICT_UNPROTECTED,
			      "etcd does not answer: this site stays active, since the other one "
			      "promises to stay passive. If they lose each other too, its groups "
			      "stop");
	if (f->unconfirmed)
		verdict_add(v, "this site was the active one, but neither etcd nor the other site "
			       "confirms it now. What to do: holdfast site status");
	for (uint16_t g = 0; g < f->n_groups; g++)
		n += f->groups[g].wanted && is_elsewhere(f, &f->groups[g]);
	if (n)
		verdict_add(v, "this site is passive: %u %s only at the active one", n,
			    n == 1 ? "group runs" : "groups run");
}

/* Rule G30. While it is so nobody else can have the group. */
static void check_in_use(const struct verdict_facts *f, const struct verdict_group *g,
			 struct verdict *v)
{
	for (uint8_t n = 0; g->wanted && n < f->n_nodes; n++) {
		if (g->obstacle[n] != OBSTACLE_IN_USE)
			continue;
		verdict_worse(v, VERDICT_UNPROTECTED,
			      "a disk of group %s is in use on %s, but not by Holdfast%s. To free "
			      "it there: %s",
			      g->name, f->nodes[n].name,
			      is_online(f, g) ? ", and two nodes that write to it destroy it" : "",
			      g->obstacle_text[n] ?: "umount");
	}
}

/* In a tie the silent half is being fenced; else nobody can do anything about it. */
static void check_lost(const struct verdict_facts *f, const struct verdict_group *g,
		       struct verdict *v)
{
	const char *node = f->nodes[g->current].name;

	if (f->tie)
		verdict_add_may_run(f, g->name, g->current, v);
	else
		verdict_add(v, "group %s does not answer: node %s, which ran it, does not respond",
			    g->name, node);
}

static void check_group(const struct verdict_facts *f, const struct verdict_group *g,
			struct verdict *v)
{
	check_stopped(f, g, v);
	check_late_writers(f, g, v);
	if (service_of(f, g) == SERVICE_STOPPED && !g->wanted)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"group %s is stopped by command. To start it: holdfast group start %s",
			g->name, g->name);
	if (!g->wanted || is_online(f, g) || is_elsewhere(f, g) || verdict_waits_for_volume(f, g))
		return;
	if (verdict_all_stopped(f))
		verdict_set_level(v, VERDICT_DOWN);
	if (!f->quorate && g->current >= f->n_nodes)
		return; /* it may run elsewhere */
	if (f->quorate) /* what answers is served, by the other node most likely */
		verdict_set_level(v, g->blocked == GROUP_BLOCK_ANSWERED ? VERDICT_UNPROTECTED
									: VERDICT_DOWN);
	if (service_is_lost(f, g))
		check_lost(f, g, v);
	else if (g->blocked != GROUP_BLOCK_NONE)
		check_blocked(f, g, v);
	else if (g->failed)
		verdict_add(
			v,
			"group %s is down: it failed on every available node%s%s%s. Fix the cause, "
			"then: holdfast group start %s",
			g->name, g->failure ? " (" : "", g->failure ?: "", g->failure ? ")" : "",
			g->name);
	else if ((g->state == GROUP_ONLINE || g->state == GROUP_STARTING) &&
		 g->current < f->n_nodes && g->obstacle[g->current] == OBSTACLE_MISSING)
		verdict_add(v, "group %s waits on %s: %s", g->name, f->nodes[g->current].name,
			    g->obstacle_text[g->current] ?: "a disk has no working path");
	else if (g->state == GROUP_ONLINE && g->current < f->n_nodes)
		verdict_add(v, "clients cannot reach group %s on %s%s%s", g->name,
			    f->nodes[g->current].name, g->obstacle_text[g->current] ? ": " : "",
			    g->obstacle_text[g->current] ?: "");
	else if (g->state == GROUP_STARTING && g->stopping && g->current < f->n_nodes)
		verdict_add(v, "group %s is waiting for resource %s to stop on %s, to restart it",
			    g->name, g->stopping, f->nodes[g->current].name);
	else if (g->state == GROUP_STARTING && g->current < f->n_nodes)
		verdict_add(v, "group %s is starting on %s", g->name, f->nodes[g->current].name);
	else if (g->state == GROUP_STOPPING)
		verdict_add(v, "group %s is stopping and will start again", g->name);
	else if (g->state == GROUP_STOP_FAILED)
		verdict_add(
			v,
			"group %s did not stop%s%s%s%s%s and cannot start on another node until it "
			"has",
			g->name, g->current < f->n_nodes ? " on " : "",
			g->current < f->n_nodes ? f->nodes[g->current].name : "",
			g->failure ? " (" : "", g->failure ?: "", g->failure ? ")" : "");
	else if (g->may_run_on < f->n_nodes)
		verdict_add_may_run(f, g->name, g->may_run_on, v);
	else if (g->state == GROUP_UNKNOWN && g->current < f->n_nodes)
		verdict_add(v, "group %s may still run on %s, which is looking", g->name,
			    f->nodes[g->current].name);
	else if (!f->starting || !f->startup_left_us)
		verdict_add(v, "group %s is not online", g->name);
	check_retry(g, v);
}

/* Exactly half goes on: the other half is fenced, or does not have the vote of the disk. */
static bool half_goes_on(const struct verdict_facts *f)
{
	return f->fence_tie || f->disk.state != DISK_STATE_NONE;
}

/* Would the votes of the view without `node` still be a quorum? And of all nodes without it: if
 * not, the configuration has no redundancy, which is no news to anybody. */
static bool quorum_depends_on(const struct verdict_facts *f, unsigned int node)
{
	uint32_t left = 2 * (f->votes_view - f->nodes[node].votes);

	return f->nodes[node].member &&
	       (half_goes_on(f) ? left < f->votes_total : left <= f->votes_total);
}

static bool quorum_always_depends_on(const struct verdict_facts *f, unsigned int node)
{
	uint32_t left = 2 * (f->votes_total - f->nodes[node].votes);

	return half_goes_on(f) ? left < f->votes_total : left <= f->votes_total;
}

/* Of two nodes each can go on alone, if an arbiter answers it. */
static void check_arbiter(const struct verdict_facts *f, struct verdict *v)
{
	const char *silent = f->arbiter_silent;

	if (f->arbiter_answers && *f->arbiter_partly)
		verdict_worse(v, VERDICT_DEGRADED,
			      "arbiter %s answers only %u %% of pings. Groups keep running, but if "
			      "it answers less and a node fails, they stop. Add a second address "
			      "to arbiter, such as a switch or a name server",
			      f->arbiter_partly, f->arbiter_percent);
	if (!*silent)
		return;
	verdict_set_level(v, f->arbiter_answers ? VERDICT_DEGRADED : VERDICT_UNPROTECTED);
	if (f->arbiter_own)
		verdict_add(v,
			    "arbiter %s is an address of this node, so it decides nothing. Set "
			    "arbiter to an address outside both nodes",
			    silent);
	else if (f->arbiter_answers)
		verdict_add(v, "arbiter %s does not answer. Test it: ping %s", silent, silent);
	else
		verdict_add(v,
			    "arbiter %s does not answer: if a node fails now, all groups stop. "
			    "Test it: ping %s",
			    silent, silent);
}

/* Silent nodes are members still, since the others are no majority for a view without them: the
 * kernels of all keep the leases, but nothing can be decided. */
static bool check_silent(const struct verdict_facts *f, struct verdict *v)
{
	uint32_t present = f->votes_view;
	char names[VERDICT_NAMES_SIZE];
	node_mask silent = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (f->nodes[n].member && f->nodes[n].state == PEER_SILENT) {
			silent |= node_bit(n);
			present -= f->nodes[n].votes;
		}
	if (!silent || f->tie || 2 * present > f->votes_total)
		return false;
	verdict_worse(v, VERDICT_UNPROTECTED,
		      "no failover or command is possible: holdfastd does not respond on %s (%u "
		      "of %u votes present). To start it there: systemctl start holdfast",
		      verdict_names(f, silent, names), present, f->votes_total);
	return true;
}

static void check_votes(const struct verdict_facts *f, struct verdict *v)
{
	if (f->arbiter) {
		check_arbiter(f, v);
		return;
	}
	if (check_silent(f, v) || verdict_check_disk(f, v))
		return;
	for (uint8_t n = 0; n < f->n_nodes; n++) {
		if (!quorum_depends_on(f, n))
			continue;
		if (quorum_always_depends_on(f, n)) {
			verdict_add(v,
				    "if node %s fails, all groups stop: the other nodes never "
				    "have a majority",
				    f->nodes[n].name);
			continue;
		}
		verdict_worse(v, VERDICT_UNPROTECTED,
			      "if node %s fails too, the cluster loses quorum and all groups stop "
			      "(%u of %u votes present)",
			      f->nodes[n].name, f->votes_view, f->votes_total);
		return;
	}
}

static void check_spare(const struct verdict_facts *f, const struct verdict_group *g,
			struct verdict *v)
{
	node_mask spare = g->allowed & ~g->failed_on;

	if (!g->wanted || g->state != GROUP_ONLINE || g->current >= f->n_nodes)
		return;
	spare &= ~node_bit(g->current);
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (!f->nodes[n].usable || !f->nodes[n].hosts || f->nodes[n].unfit ||
		    g->obstacle[n] == OBSTACLE_LINK || g->obstacle[n] == OBSTACLE_MISSING)
			spare &= ~node_bit(n);
	if (g->failover_manual)
		verdict_add(v, "group %s does not fail over by itself: its failover is manual",
			    g->name);
	if (spare || g->failover_manual)
		return; /* what is missing of its data says verdict_check_volumes() */
	if (node_mask_count(g->allowed) < 2) {
		verdict_add(v, "group %s can run on one node only", g->name);
		return;
	}
	verdict_worse(v, VERDICT_UNPROTECTED,
		      "if node %s fails, group %s stops: no other node can run it",
		      f->nodes[g->current].name, g->name);
}

/* The group counts as online without them: who misses one should learn why. */
static void check_resources(const struct verdict_facts *f, const struct verdict_group *g,
			    struct verdict *v)
{
	char more[32] = "";

	if (!f->quorate || !g->wanted || g->state != GROUP_ONLINE || g->n_stopped == 0)
		return;
	if (g->still_runs) {
		verdict_worse(v, VERDICT_DEGRADED,
			      "resource %s of group %s was told to stop and may still run on %s",
			      g->stopped, g->name, f->nodes[g->current].name);
		return;
	}
	if (g->n_stopped > 1)
		(void)snprintf(more, sizeof more, " (and %u more)", g->n_stopped - 1U);
	verdict_worse(v, VERDICT_DEGRADED,
		      "resource %s%s of group %s is stopped by command. To start it: holdfast "
		      "resource start %s",
		      g->stopped, more, g->name, g->stopped);
}

/* Rule G22a. Only a node that has stopped the resource knows this. */
static void check_blind_monitor(const struct verdict_group *g, struct verdict *v)
{
	if (g->blind_monitor)
		verdict_worse(v, VERDICT_DEGRADED,
			      "the resource agent of %s reports it as running here after a stop, "
			      "so a crash may go unnoticed. Correct the agent or its parameters, "
			      "then restart holdfastd here",
			      g->blind_monitor);
}

/* What would keep it from running on nodes of its list (G16). */
static void check_obstacles(const struct verdict_facts *f, const struct verdict_group *g,
			    struct verdict *v)
{
	for (uint8_t n = 0; g->wanted && n < f->n_nodes; n++) {
		if (!f->nodes[n].member || g->obstacle[n] == OBSTACLE_NONE ||
		    g->obstacle[n] == OBSTACLE_IN_USE || /* so has check_in_use() */
		    (n == g->current && g->state == GROUP_ONLINE &&
		     g->obstacle[n] == OBSTACLE_MISSING) ||
		    (n == g->current && g->obstacle[n] == OBSTACLE_LINK)) /* and check_group() */
			continue;
		verdict_worse(v, VERDICT_DEGRADED, "group %s %s on %s%s%s", g->name,
			      group_obstacle_reason((enum group_obstacle)g->obstacle[n]),
			      f->nodes[n].name, g->obstacle_text[n] ? ": " : "",
			      g->obstacle_text[n] ? g->obstacle_text[n] : "");
	}
}

/* When all groups are online. */
static const char *summary(enum verdict_level level)
{
	static const char *const words[VERDICT_LEVEL_COUNT_] = {
		[VERDICT_HEALTHY] = "all groups are online",
		[VERDICT_DEGRADED] =
			"all groups are online and protected, but something needs attention",
		[VERDICT_DOWN] = "all groups are online, but not all of them work",
		[VERDICT_UNPROTECTED] = "all groups are online, but one more failure can stop them",
	};

	return level < VERDICT_LEVEL_COUNT_ ? words[level] : "unknown";
}

static unsigned int count_nodes(const struct verdict_facts *f)
{
	unsigned int count = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		count += !f->nodes[n].removed;
	return count;
}

/* Groups may run elsewhere. */
static void write_outside(const struct verdict_facts *f, struct verdict *v)
{
	unsigned int reached = 0;
	int n;

	for (uint8_t i = 0; i < f->n_nodes; i++)
		reached += f->nodes[i].reached && i != f->self;
	n = snprintf(v->text, sizeof v->text, "%s",
		     f->self_mode == NODE_MODE_STOPPED
			     ? "the cluster service on this node is stopped"
			     : "this node has no quorum and runs no groups");
	if (f->self_mode != NODE_MODE_STOPPED)
		(void)snprintf(v->text + n, sizeof v->text - (size_t)n,
			       " (it reaches %u of %u other nodes)", reached, count_nodes(f) - 1);
}

static void write_text(const struct verdict_facts *f, struct verdict *v)
{
	unsigned int online = 0, members = 0, kinds;
	char sum[VERDICT_TEXT_SIZE];

	if ((!f->quorate && v->level == VERDICT_UNPROTECTED) ||
	    (!f->lease_valid && f->quorate && v->level == VERDICT_UNPROTECTED)) {
		write_outside(f, v);
		return;
	}
	kinds = service_sum(f, sum);
	for (uint16_t g = 0; g < f->n_groups; g++)
		online += service_of(f, &f->groups[g]) == SERVICE_ONLINE;
	for (uint8_t n = 0; n < f->n_nodes; n++)
		members += f->nodes[n].member;
	if (kinds)
		(void)snprintf(
			v->text, sizeof v->text, "%.150s%s%s (nodes %u of %u)", sum,
			f->unconfirmed ? ", since neither etcd nor the other site answers" : "",
			v->level == VERDICT_UNPROTECTED ? ", and one more failure can stop more"
							: "",
			members, count_nodes(f));
	else
		(void)snprintf(v->text, sizeof v->text, "%s (groups %u of %u, nodes %u of %u)",
			       f->by_word && v->level == VERDICT_UNPROTECTED
				       ? "all groups are online without etcd, and stop if the "
					 "sites lose each other"
				       : summary(v->level),
			       online, online, members, count_nodes(f));
}

/* In the place of the last reason that there is room for. */
static void count_rest(struct verdict *v)
{
	if (v->n_reasons <= VERDICT_REASONS_MAX)
		return;
	(void)snprintf(v->reasons[VERDICT_REASONS_MAX - 1], VERDICT_TEXT_SIZE,
		       "and %zu more reasons", v->n_reasons - VERDICT_REASONS_MAX + 1);
	v->n_reasons = VERDICT_REASONS_MAX;
}

void verdict_judge(const struct verdict_facts *facts, struct verdict *ret)
{
	*ret = (struct verdict){.level = VERDICT_HEALTHY};
	verdict_check_quorum(facts, ret);
	verdict_check_mode(facts, ret);
	check_starting(facts, ret);
	check_site(facts, ret);
	for (uint16_t g = 0; g < facts->n_groups; g++) {
		check_in_use(facts, &facts->groups[g], ret);
		check_group(facts, &facts->groups[g], ret);
	}
	verdict_check_volumes(facts, ret);
	verdict_check_tie(facts, ret); /* a group that is down is worse */
	verdict_check_connectivity(facts, ret);
	if (facts->quorate) {
		check_votes(facts, ret);
		for (uint16_t g = 0; g < facts->n_groups; g++)
			check_spare(facts, &facts->groups[g], ret);
	}
	if (!facts->store_ok)
		verdict_worse(ret, VERDICT_DEGRADED,
			      "this node cannot write its state directory. For the reason: "
			      "holdfast events");
	verdict_check_nodes(facts, ret);
	for (uint16_t g = 0; g < facts->n_groups; g++) {
		check_resources(facts, &facts->groups[g], ret);
		check_obstacles(facts, &facts->groups[g], ret);
		check_blind_monitor(&facts->groups[g], ret);
	}
	verdict_check_storage(facts, ret);
	verdict_check_fencing(facts, ret);
	verdict_check_monitors(facts, ret);
	write_text(facts, ret);
	count_rest(ret);
}

void verdict_waits(const struct verdict_facts *facts, struct verdict *ret)
{
	*ret = (struct verdict){.level = VERDICT_HEALTHY};
	verdict_check_quorum(facts, ret);
	verdict_check_volumes(facts, ret);
	for (uint8_t n = 0; n < facts->n_nodes; n++) {
		verdict_check_stalled(&facts->nodes[n], ret);
		verdict_check_order(facts, &facts->nodes[n], ret);
	}
	check_starting(facts, ret);
	for (uint16_t g = 0; g < facts->n_groups; g++)
		check_group(facts, &facts->groups[g], ret);
	count_rest(ret);
}
