/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What holdfastd has done with an instance, one step at a time (rules G73 to G77). The memory has:
 *
 *   promoted        the agent was told to promote, and has not demoted since
 *   fell            it was stopped while it was promoted, and nobody has been promoted since
 *   promoted_one    what the agent was told last: who is promoted,
 *   active          and where it runs
 *   last_promoted   the last one that was, since it has started
 *   monitored_us    when its monitor was good last
 *   outranked_us    since when another one has a greater score
 *   agreed          of the values as all members had them last
 */
#include "ocf/ocf.h"

#include "include/proc.h"
#include "util/clock.h"
#include "util/hash.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- runs the agent, and tells it what Pacemaker would ---- */

/* What is done, and where. */
struct operation {
	const char *action, *node;
};

#define META	  "OCF_RESKEY_CRM_meta_"
#define TOOLS	  "pacemaker" /* the folder beside this program */
#define LIST_SIZE 2048

static void set_meta(const char *name, const char *value)
{
	char variable[128];

	(void)snprintf(variable, sizeof variable, META "%s", name);
	(void)setenv(variable, value, 1);
}

static void set_number(const char *name, size_t n)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%zu", n);
	set_meta(name, text);
}

/* What Pacemaker tells an agent of its clone, and where the tools are. -errno. */
static int agent_prepare(struct ocf *o)
{
	char tools[PATH_MAX], path[2 * PATH_MAX];
	const char *before = getenv("PATH");
	const json_t *node;
	size_t i;
	int r = program_find(TOOLS, tools);

	if (r < 0)
		return ocf_fail(o, r, "the folder %s of Holdfast is not installed", TOOLS);
	(void)snprintf(path, sizeof path, "%s:%s", tools, before ? before : "/usr/bin");
	if (setenv("PATH", path, 1) < 0 || setenv("HA_SBIN_DIR", tools, 1) < 0 ||
	    setenv("SHELL", "/bin/bash", 1) <
		    0 || /* ocf-shellfuncs gives it what only bash reads */
	    setenv("OCF_RESKEY_crm_feature_set", "3.16.2", 1) < 0)
		return ocf_fail(o, -ENOMEM, "no memory");
	json_array_foreach (o->nodes, i, node)
		if (strcmp(json_string_value(node), o->self) == 0)
			set_number("clone", i);
	set_number("clone_max", json_array_size(o->nodes));
	set_number("clone_node_max", 1);
	set_meta("globally_unique", "false");
	set_meta("notify", "true");
	if (!o->promotable)
		return 0;
	set_number("master_max", 1);
	set_number("master_node_max", 1);
	set_number("promoted_max", 1);
	set_number("promoted_node_max", 1);
	return 0;
}

/* Through a pipe, as under Pacemaker. */
static void hand_on(const char *data, size_t n, void *)
{
	(void)fwrite(data, 1, n, stderr);
}

/*
 * Its exit status; 1 if it had none. A monitor without an interval would be a probe, at which
 * agents reset their scores.
 */
static int agent_run(struct ocf *o, const char *action)
{
	const char *interval = strcmp(action, "monitor") == 0 ? getenv(OCF_ENV_MONITOR) : NULL;
	char *argv[] = {o->agent, (char *)(uintptr_t)action, NULL};
	struct proc_program program = {.argv = argv, .ends_with_us = true, .in_our_group = true};
	struct proc_watch watch;

	set_meta("interval", interval ? interval : "0");
	if (o->promotable)
		set_meta("role", field_bool(o->memory, "promoted") ? "Promoted" : "Unpromoted");
	program.env = environ;
	proc_watch_start(&watch, &program, &(struct proc_output){.take = hand_on});
	proc_watch_wait(&watch);
	if (watch.end.how == PROC_EXITED)
		return watch.end.code;
	(void)fprintf(stderr, OCF_REASON "%s\n", watch.end.text);
	return 1;
}

/* ---- notifications ---- */

static bool is_promoted(const struct ocf *o, const char *node)
{
	return strcmp(node, o->self) == 0 ? field_bool(o->memory, "promoted")
					  : strcmp(node, scene_promoted(SCENE(o))) == 0;
}

/* pgsql forgets that it was promoted if there is no other one. So each counts that could be
 * promoted next, also one of which this node has heard nothing. */
static bool is_unpromoted(const struct ocf *o, const char *node, const struct operation *operation)
{
	if (is_promoted(o, node))
		return false;
	return scene_is_active(SCENE(o), node) ||
	       (strcmp(operation->action, "demote") == 0 && strcmp(node, operation->node) != 0 &&
		!values_get(o->values, FOREVER(node, VALUE_BEHIND)));
}

static bool is_in(const struct ocf *o, const char *list, const char *node,
		  const struct operation *operation)
{
	if (strcmp(list, "master") == 0 || strcmp(list, "promoted") == 0)
		return is_promoted(o, node);
	if (strcmp(list, "slave") == 0 || strcmp(list, "unpromoted") == 0)
		return o->promotable && is_unpromoted(o, node, operation);
	if (strcmp(list, "active") == 0)
		return scene_is_active(SCENE(o), node);
	if (strcmp(list, "inactive") == 0)
		return !scene_is_active(SCENE(o), node);
	if (strcmp(list, "available") == 0)
		return scene_is_member(SCENE(o), node);
	return strcmp(list, "all") == 0 ||
	       (strcmp(list, operation->action) == 0 && strcmp(node, operation->node) == 0);
}

static void add_word(char list[static LIST_SIZE], const char *word)
{
	size_t n = strlen(list);

	(void)snprintf(list + n, LIST_SIZE - n, "%s%s", n ? " " : "", word);
}

/* An empty list is one space. */
static void set_list(const struct ocf *o, const char *list, const struct operation *operation)
{
	char nodes[LIST_SIZE] = "", instances[LIST_SIZE] = "", name[96];
	const json_t *node;
	size_t i;

	json_array_foreach (o->nodes, i, node) {
		if (!is_in(o, list, json_string_value(node), operation))
			continue;
		add_word(nodes, json_string_value(node));
		(void)snprintf(name, sizeof name, "%s:%zu", o->resource, i);
		add_word(instances, name);
	}
	(void)snprintf(name, sizeof name, "notify_%s_uname", list);
	set_meta(name, *nodes ? nodes : " ");
	(void)snprintf(name, sizeof name, "notify_%s_resource", list);
	set_meta(name, *instances ? instances : " ");
}

/* `type`: "pre", "post", or NULL for the variables of the operation itself. What the agent answers
 * changes nothing, as in Pacemaker. */
static void agent_notify(struct ocf *o, const char *type, const struct operation *operation)
{
	static const char *const lists[] = {"start",  "stop",	  "promote",   "demote",
					    "master", "promoted", "slave",     "unpromoted",
					    "active", "inactive", "available", "all"};

	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		set_list(o, lists[i], operation);
	if (!type)
		return;
	set_meta("notify_type", type);
	set_meta("notify_operation", operation->action);
	(void)agent_run(o, "notify");
	(void)unsetenv(META "notify_type");
	(void)unsetenv(META "notify_operation");
}

static bool tell_both(struct ocf *o, const char *action, const char *node)
{
	if (!*node || strcmp(node, o->self) == 0)
		return false;
	agent_notify(o, "pre", &(struct operation){action, node});
	agent_notify(o, "post", &(struct operation){action, node});
	return true;
}

/* One that is being demoted may still send what it has. */
static const char *promoted_one(const struct ocf *o)
{
	const char *was = field_string(o->memory, "promoted_one");

	if (!o->promotable)
		return "";
	return scene_is_demoting(SCENE(o), was) ? was : scene_promoted(SCENE(o));
}

/* It knows how things are now. */
static void agent_is_told(struct ocf *o)
{
	const char *promoted = o->promotable ? scene_promoted(SCENE(o)) : "";
	json_t *active = json_array(), *node;
	size_t i;

	json_array_foreach (o->nodes, i, node)
		if (scene_is_active(SCENE(o), json_string_value(node)))
			(void)json_array_append(active, node);
	(void)json_object_set_new(o->memory, "active", active);
	(void)json_object_set_new(o->memory, "promoted_one", json_string(promoted_one(o)));
	if (!*promoted)
		return;
	(void)json_object_set_new(o->memory, "last_promoted", json_string(promoted));
	(void)json_object_del(o->memory, "fell");
}

/* Rule G79: notes whom its instance follows, "" for nobody. -errno. */
static int agent_follows(struct ocf *o, const char *node)
{
	return cluster_keep(
		o, change_one,
		&(struct setting){{LIFETIME_REBOOT, o->self, VALUE_FOLLOWS}, *node ? node : NULL});
}

/*
 * Tells it what has happened on other nodes since it was told last. True: something has. In the
 * order of Pacemaker.
 */
static bool agent_catch_up(struct ocf *o)
{
	const char *was = field_string(o->memory, "promoted_one");
	const char *is = promoted_one(o);
	bool other = strcmp(was, is) != 0, any = other && tell_both(o, "demote", was);
	const json_t *name;
	size_t i;

	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool active = scene_is_active(SCENE(o), node);

		if (active != names_have(field_array(o->memory, "active"), node))
			any |= tell_both(o, active ? "start" : "stop", node);
	}
	if (agent_follows(o, is) < 0)
		return any; /* it is told again */
	any |= other && tell_both(o, "promote", is);
	agent_is_told(o);
	return any;
}

#define TRIES	     20 /* of a start or promotion that waits for other nodes, */
#define PAUSE_US     (500 * USEC_PER_MSEC)
#define OUTRANKED_US (5 * USEC_PER_SEC) /* for the obstacle of a better one to go */

enum { GOOD = 0, FAILED = 1, STOPPED = 7, PROMOTED = 8, DEGRADED = 190, DEGRADED_PROMOTED = 191 };

static int refuse(const struct ocf *o, int code)
{
	const char *known = getenv(OCF_ENV_WAITS);

	/* else the journal would get it once a second */
	if (code >= TENDED_NO_PROMOTION && known && strcmp(known, o->why) == 0)
		return TENDED_UNSURE;
	(void)fprintf(stderr, OCF_REASON "%s\n", o->why);
	return code;
}

static void remember(struct ocf *o, const char *name, json_t *value)
{
	(void)json_object_set_new(o->memory, name, value);
}

static uint64_t since_us(const struct ocf *o, const char *name)
{
	return clock_boot().us - (uint64_t)field_integer(o->memory, name);
}

static const char *own_value(const struct ocf *o, const char *name)
{
	return values_get(o->values, FOREVER(o->self, name));
}

static void set_value(struct ocf *o, const char *node, const char *name, const char *text)
{
	values_set(o->values, FOREVER(node, name), text, scene_epoch(SCENE(o)));
}

/* ---- the agent ---- */

static int monitor(struct ocf *o)
{
	int code = agent_run(o, "monitor");

	return code == DEGRADED ? GOOD : code == DEGRADED_PROMOTED ? PROMOTED : code;
}

/* What its monitor has said, as the exit status of a step. */
static int expect(struct ocf *o, int code, int wanted)
{
	if (code == wanted)
		return GOOD;
	if (code != GOOD && code != PROMOTED)
		return code < TENDED_NO_PROMOTION ? code : FAILED;
	return refuse(o,
		      ocf_fail(o, FAILED, "its agent says that it is %s",
			       code == GOOD ? "not promoted" : "promoted, which it must not be"));
}

static int act(struct ocf *o, const char *action)
{
	agent_notify(o, NULL, &(struct operation){action, o->self});
	return agent_run(o, action);
}

static void notify(struct ocf *o, const char *type, const char *action)
{
	agent_notify(o, type, &(struct operation){action, o->self});
}

/* ---- the values ---- */

static json_int_t digest(const struct ocf *o)
{
	_cleanup_free_ char *text = values_print(o->values);

	return text ? (json_int_t)(hash64(0, text, strlen(text)) >> 1) : 0;
}

static int agree(struct ocf *o, change_fn *change)
{
	int r = cluster_agree(o, change, NULL);

	if (r >= 0)
		remember(o, "agreed", json_integer(digest(o)));
	else
		cluster_load(o); /* not what was only meant to be */
	return r;
}

/* Other nodes are asked only if something is new. */
static int agree_on_news(struct ocf *o, change_fn *change)
{
	cluster_load(o);
	if (change)
		(void)change(o, NULL);
	if (judge_still_current(SCENE(o)) && digest(o) == field_integer(o->memory, "agreed"))
		return 0;
	return agree(o, change);
}

static int note_stopped(struct ocf *o, const void *)
{
	if (own_value(o, VALUE_UP))
		values_forget(o->values, o->self, scene_epoch(SCENE(o)));
	return 0;
}

/* Rule G79. */
static int note_started(struct ocf *o, const void *)
{
	const char *promoted = o->promotable ? scene_promoted(SCENE(o)) : "";
	const json_t *name;
	size_t i;

	values_forget(o->values, o->self, scene_epoch(SCENE(o)));
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		const char *follows = values_get(o->values, REBOOT(node, VALUE_FOLLOWS));

		if (follows && strcmp(follows, o->self) == 0)
			return ocf_fail(o, -EAGAIN, "%s still takes it for the promoted one", node);
	}
	if (*promoted)
		values_set(o->values, REBOOT(o->self, VALUE_FOLLOWS), promoted,
			   scene_epoch(SCENE(o)));
	set_value(o, o->self, VALUE_UP, "1");
	return 0;
}

/* Rule G75. */
static int note_promoted(struct ocf *o, const void *)
{
	const json_t *name;
	size_t i;

	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);

		set_value(o, node, VALUE_WORD, NULL);
		if (strcmp(node, o->self) == 0)
			set_value(o, node, VALUE_BEHIND, NULL);
		else if (!scene_is_active(SCENE(o), node) ||
			 !values_get(o->values, FOREVER(node, VALUE_UP)))
			set_value(o, node, VALUE_BEHIND, o->self);
	}
	return 0;
}

/* Not if the one that it follows has gone meanwhile, or has been without it again. */
static int note_following(struct ocf *o, const void *)
{
	const char *promoted = scene_promoted(SCENE(o));

	if (*promoted && field_is(o->memory, "promoted_one", promoted) && own_value(o, VALUE_UP))
		set_value(o, o->self, VALUE_BEHIND, NULL);
	return 0;
}

/* ---- may it be promoted? ---- */

/* Rule G77: the former one is well, so the group was sent away from it. */
static bool is_planned(const struct ocf *o)
{
	const char *last = field_string(o->memory, "last_promoted");

	return *last && !field_bool(o->memory, "fell") && scene_is_member(SCENE(o), last) &&
	       !names_have(field_array(scene_group(SCENE(o)), "failed_on"), last);
}

static bool is_outranked(struct ocf *o, bool patient)
{
	bool fell = field_bool(o->memory, "fell");
	const char *better = *scene_promoted(SCENE(o)) || is_planned(o)
				     ? NULL
				     : judge_better(SCENE(o), o->self, fell, patient);

	if (better && fell)
		(void)ocf_fail(o, 0, "it has failed, and %s can be promoted", better);
	else if (better)
		(void)ocf_fail(o, 0, "its agent gives %s a greater score", better);
	return better;
}

static enum fitness fitness(struct ocf *o)
{
	static const char *const words[] = {
		[UNFIT_BANNED] = "its agent has banned it, see holdfast-ocf(8)",
		[UNFIT_STOPPED] = "its node was out of the cluster, so it is started anew",
		[UNFIT_NO_SCORE] = "waits for its agent to give a score",
		[UNFIT_SCORE] = "its agent does not allow a promotion, its data may be old"};
	enum fitness fit = judge_fitness(SCENE(o), o->self);

	if (fit == UNFIT_BEHIND)
		(void)ocf_fail(o, 0, "its data are older than those of node %s",
			       own_value(o, VALUE_BEHIND));
	else if (fit != FIT)
		(void)ocf_fail(o, 0, "%s", words[fit]);
	return fit;
}

/* Rule G76. -EAGAIN: not yet. */
static int try_promotion(struct ocf *o)
{
	int r = agree(o, NULL);
	const char *chosen;
	enum fitness fit;

	if (r < 0)
		return r == -ESTALE ? r : -EAGAIN;
	fit = fitness(o);
	if ((fit != FIT && fit != UNFIT_NO_SCORE) || is_outranked(o, false))
		return -EPERM;
	(void)agent_catch_up(o);
	if (fit == FIT)
		return 0;
	chosen = judge_better(SCENE(o), o->self, true, true);
	if (chosen)
		return ocf_fail(o, -EPERM, "its agent has chosen %s", chosen);
	return monitor(o) == GOOD ? -EAGAIN : -EPERM;
}

static int try_start(struct ocf *o)
{
	int r = agree(o, note_started);

	return !o->promotable ? 0 : r < 0 && r != -ESTALE ? -EAGAIN : r;
}

static int keep_trying(struct ocf *o, int (*attempt)(struct ocf *o))
{
	int r = attempt(o);

	for (int i = 1; r == -EAGAIN && i < TRIES; i++) {
		(void)usleep(PAUSE_US);
		r = attempt(o);
	}
	return r;
}

/* ---- the four steps ---- */

/* Some agents stop the service for it, which the next tending finds. */
static int demote(struct ocf *o)
{
	int code = GOOD;

	if (field_bool(o->memory, "promoted")) {
		notify(o, "pre", "demote");
		code = act(o, "demote");
	}
	if (code != GOOD)
		return code;
	code = monitor(o);
	if (code != STOPPED && code != GOOD)
		return expect(o, code, GOOD);
	remember(o, "promoted", json_false());
	remember(o, "monitored_us", json_integer(0));
	if (code == GOOD)
		notify(o, "post", "demote");
	return GOOD;
}

static int start(struct ocf *o)
{
	int code;

	if (keep_trying(o, try_start) < 0)
		return refuse(o, FAILED);
	(void)json_object_del(o->memory, "last_promoted");
	agent_is_told(o);
	code = act(o, "start");
	if (code != GOOD)
		return code;
	notify(o, "post", "start");
	code = monitor(o);
	if (code != PROMOTED || !o->promotable)
		return expect(o, code, GOOD);
	remember(o, "promoted", json_true()); /* somebody else had started it */
	return demote(o);
}

static int stop(struct ocf *o)
{
	bool promoted = field_bool(o->memory, "promoted");
	int code;

	if (!promoted) /* else another node may wait */
		notify(o, "pre", "stop");
	code = act(o, "stop");
	if (code != GOOD)
		return code;
	(void)agent_follows(o, ""); /* else with the next tending */
	if (promoted)
		remember(o, "fell", json_true());
	remember(o, "promoted", json_false());
	return GOOD;
}

static int promote(struct ocf *o)
{
	int code;

	if (keep_trying(o, try_promotion) < 0)
		return refuse(o, FAILED);
	notify(o, "pre", "promote");
	remember(o, "promoted", json_true());
	if (memory_save(o) < 0)
		return refuse(o, FAILED);
	cluster_look(o); /* the lease may have ended meanwhile (rule G42) */
	if (!scene_epoch(SCENE(o)) || !field_is(scene_group(SCENE(o)), "owner", o->self))
		return refuse(o,
			      ocf_fail(o, FAILED, "the node lost quorum before it was promoted"));
	code = act(o, "promote");
	if (code != GOOD)
		return code;
	notify(o, "post", "promote");
	for (int i = 1; agree(o, note_promoted) < 0; i++) {
		if (i == TRIES)
			return refuse(o, FAILED);
		(void)usleep(PAUSE_US);
	}
	remember(o, "last_promoted", json_string(o->self));
	remember(o, "monitored_us", json_integer(0));
	(void)json_object_del(o->memory, "fell");
	return GOOD;
}

/* ---- tending ---- */

static int tend_stopped(struct ocf *o)
{
	int r = agree_on_news(o, note_stopped);

	if (!o->promotable)
		return TENDED_READY;
	if (r < 0 || fitness(o) == UNFIT_BANNED)
		return refuse(o, TENDED_NO_START);
	return refuse(o, ocf_fail(o, TENDED_NO_PROMOTION, "it has not started yet"));
}

/* Agents need several monitors on all nodes before they give a score. */
static bool is_monitor_due(const struct ocf *o)
{
	const char *interval = getenv(OCF_ENV_MONITOR);

	if (o->promotable && (!*scene_promoted(SCENE(o)) || own_value(o, VALUE_BEHIND)))
		return true;
	return !field_integer(o->memory, "monitored_us") ||
	       since_us(o, "monitored_us") / USEC_PER_MSEC >=
		       strtoull(interval ? interval : "0", NULL, 10);
}

static int look_after(struct ocf *o)
{
	bool promoted = field_bool(o->memory, "promoted");
	ha_time began = clock_boot();
	int code;

	if (!agent_catch_up(o) && !is_monitor_due(o))
		return GOOD;
	code = expect(o, monitor(o), promoted ? PROMOTED : GOOD);
	if (code != GOOD)
		return code;
	remember(o, "monitored_us", json_integer((json_int_t)began.us));
	(void)agree_on_news(o, promoted ? NULL : note_following); /* else the next time */
	return GOOD;
}

static int verdict(struct ocf *o)
{
	enum fitness fit = fitness(o);
	bool patient = !field_integer(o->memory, "outranked_us") ||
		       since_us(o, "outranked_us") < OUTRANKED_US;

	if (fit == UNFIT_NO_SCORE && (*scene_promoted(SCENE(o)) || is_planned(o)))
		return TENDED_READY;
	if (fit != FIT)
		return refuse(o, TENDED_NO_PROMOTION);
	if (!is_outranked(o, true))
		remember(o, "outranked_us", json_integer(0));
	else if (!field_integer(o->memory, "outranked_us"))
		remember(o, "outranked_us", json_integer((json_int_t)clock_boot().us));
	return is_outranked(o, patient) ? refuse(o, TENDED_NO_PROMOTION) : TENDED_READY;
}

static int tend(struct ocf *o)
{
	bool promoted = field_bool(o->memory, "promoted");
	bool serves = promoted && field_is(scene_group(SCENE(o)), "wanted", "online");
	int r = agree_on_news(o, serves ? note_promoted : NULL), code;
	enum fitness fit;

	if (o->promotable && r < 0 && !judge_still_current(SCENE(o)))
		return r == -ENOLINK || r == -EAGAIN ? TENDED_UNSURE : refuse(o, TENDED_NO_START);
	if (field_bool(o->status, "suspended")) /* a person may be at work on it */
		return o->promotable ? verdict(o) : TENDED_READY;
	fit = o->promotable ? fitness(o) : FIT;
	if (fit == UNFIT_STOPPED || fit == UNFIT_BANNED)
		return refuse(o, FAILED);
	code = look_after(o);
	return code != GOOD || !o->promotable || promoted ? code : verdict(o);
}

int steps_main(struct ocf *o, const char *step)
{
	static const struct {
		const char *name;
		int (*run)(struct ocf *o);
	} steps[] = {{"start", start},	 {"stop", stop}, {"promote", promote},
		     {"demote", demote}, {"tend", tend}, {"tend-stopped", tend_stopped}};
	bool tends = strncmp(step, "tend", 4) == 0;
	size_t i = 0;
	int code;

	while (i < sizeof steps / sizeof *steps && strcmp(steps[i].name, step) != 0)
		i++;
	if (i == sizeof steps / sizeof *steps)
		return refuse(o, ocf_fail(o, FAILED, "there is no step %s", step));
	if (agent_prepare(o) < 0)
		return refuse(o, tends ? TENDED_NO_START : FAILED);
	memory_load(o);
	cluster_load(o);
	cluster_look(o);
	if (tends && !scene_epoch(SCENE(o)))
		return TENDED_UNSURE;
	code = steps[i].run(o);
	if (memory_save(o) < 0)
		(void)fprintf(stderr, "%s, ignoring\n", o->why);
	return code;
}
