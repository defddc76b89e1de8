/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "ocf/judge.h"

#include <stdio.h>
#include <string.h>

#define SCORE_MAX 1000000 /* INFINITY */

/* ---- the status ---- */

static const json_t *row_of(const struct scene *s)
{
	return field_find(s->status, "resources", s->resource);
}

json_int_t scene_epoch(const struct scene *s)
{
	return field_bool(s->status, "lease_valid")
		       ? field_integer(field_object(s->status, "view"), "epoch")
		       : 0;
}

bool scene_is_member(const struct scene *s, const char *node)
{
	return names_have(field_array(field_object(s->status, "view"), "members"), node);
}

const json_t *scene_group(const struct scene *s)
{
	return field_find(s->status, "groups", field_string(row_of(s), "group"));
}

const char *scene_promoted(const struct scene *s)
{
	return field_is(row_of(s), "status", "Online") ? field_string(row_of(s), "current") : "";
}

bool scene_is_demoting(const struct scene *s, const char *node)
{
	return field_is(row_of(s), "status", "Offline Pending") &&
	       field_is(row_of(s), "current", node);
}

bool scene_is_active(const struct scene *s, const char *node)
{
	const json_t *row = row_of(s);
	bool has_group =
		field_is(row, "current", node) &&
		(field_is(row, "status", "Online") || field_is(row, "status", "Online Pending") ||
		 field_is(row, "status", "Offline Pending"));

	return scene_is_member(s, node) &&
	       (has_group || names_have(field_array(row, "standby"), node));
}

/* ---- rule G72 ---- */

/* With an arbiter both nodes can have a view of their own, each with the next epoch. */
static bool follows_directly(const struct scene *s, const json_t *server)
{
	const json_t *known = field_object(s->values, "known");
	json_int_t step = scene_epoch(s) - field_integer(known, "epoch");
	const json_t *disk = json_object_get(s->status, "disk_epoch");
	bool by_disk =
		json_is_integer(disk) && json_integer_value(disk) <= field_integer(known, "epoch");

	return (step == 0 || (step == 1 && !field_bool(s->status, "alone")) || by_disk) &&
	       field_integer(field_object(known, "lives"), field_string(server, "name")) ==
		       field_integer(server, "incarnation");
}

bool judge_current(const struct scene *s, const json_t *knowing)
{
	const json_t *lives = field_object(field_object(s->values, "known"), "lives"), *server;
	json_int_t votes = 0, total = 0;
	bool all = true, last = true, direct = false, any = false;

	field_each (server, s->status, "servers") {
		const char *name = field_string(server, "name");
		bool member = scene_is_member(s, name), knows = member && names_have(knowing, name);
		bool was_there = json_object_get(lives, name);

		total += field_integer(server, "votes");
		votes += knows ? field_integer(server, "votes") : 0;
		all &= member;
		any |= was_there;
		last &= knows || !was_there;
		direct |= knows && was_there && follows_directly(s, server);
	}
	return scene_epoch(s) && (all || 2 * votes > total || (any && last) || direct);
}

bool judge_still_current(const struct scene *s)
{
	const json_t *known = field_object(s->values, "known"), *server;
	bool same = scene_epoch(s) && scene_epoch(s) == field_integer(known, "epoch");

	/* two halves that never met may have used the same number */
	field_each (server, s->status, "servers") {
		const char *name = field_string(server, "name");

		same &= field_integer(field_object(known, "lives"), name) ==
			(scene_is_member(s, name) ? field_integer(server, "incarnation") : 0);
	}
	return same;
}

/* ---- rules G76 and G77 ---- */

/* False: it has none. What is no number counts as 0. */
static bool score_of(const struct scene *s, const char *node, long *ret)
{
	char name[VALUE_NAME_MAX];
	const char *text;

	(void)snprintf(name, sizeof name, SCORE_PREFIX "%s", s->resource);
	text = values_get(s->values, REBOOT(node, name));
	if (!text)
		text = values_get(s->values, FOREVER(node, name));
	if (!text)
		return false;
	*ret = strcasecmp(text + (*text == '+'), "INFINITY") == 0 ? SCORE_MAX
								  : strtol(text, NULL, 10);
	return true;
}

bool judge_has_word(const struct scene *s, const char *node)
{
	const char *word = values_get(s->values, FOREVER(node, VALUE_WORD));

	return word && scene_epoch(s) && strtoll(word, NULL, 10) == scene_epoch(s);
}

enum fitness judge_fitness(const struct scene *s, const char *node)
{
	long score = 0;

	if (values_get(s->values, FOREVER(node, VALUE_BANNED)))
		return UNFIT_BANNED;
	if (!values_get(s->values, FOREVER(node, VALUE_UP)))
		return UNFIT_STOPPED;
	if (judge_has_word(s, node))
		return FIT;
	if (values_get(s->values, FOREVER(node, VALUE_BEHIND)))
		return UNFIT_BEHIND;
	if (!score_of(s, node, &score))
		return UNFIT_NO_SCORE;
	return score > 0 ? FIT : UNFIT_SCORE;
}

static bool has_obstacle(const struct scene *s, const char *node)
{
	const json_t *obstacle;

	field_each (obstacle, scene_group(s), "obstacles")
		if (field_is(obstacle, "server", node) &&
		    (field_is(obstacle, "what", "missing") || field_is(obstacle, "what", "gate")))
			return true;
	return false;
}

/* To wait for one that the cluster would not choose were to wait for ever. */
static bool could_have_it(const struct scene *s, const char *node, bool patient)
{
	const json_t *server = field_find(s->status, "servers", node);

	return scene_is_active(s, node) && field_is(server, "mode", "online") &&
	       !field_bool(server, "unfit") &&
	       !names_have(field_array(scene_group(s), "failed_on"), node) &&
	       (patient || !has_obstacle(s, node)) && judge_fitness(s, node) == FIT;
}

const char *judge_better(const struct scene *s, const char *node, bool fell, bool patient)
{
	const char *best = NULL;
	const json_t *name;
	long most = 0;

	if (judge_has_word(s, node))
		return NULL;
	if (!fell)
		(void)score_of(s, node, &most);
	field_each (name, scene_group(s), "servers") {
		const char *other = json_string_value(name);
		long score = 0;

		if (other && strcmp(other, node) != 0 && could_have_it(s, other, patient) &&
		    score_of(s, other, &score) && score > most) {
			best = other;
			most = score;
		}
	}
	return best;
}
