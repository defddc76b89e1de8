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
#include "util/clock.h"
#include "util/hash.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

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
	if (field_is(o->status, "mode", "suspended")) /* a person may be at work on it */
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
