/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether the data of replicated volumes are safe, and where they are (docs/volumes.md). */
#include "report/verdict.h"

#include "util/parse.h"

#include <stdio.h>
#include <string.h>

#define FULL_PERCENT 90

const char *verdict_noun(const struct verdict_volume *volume)
{
	return volume->database ? "database" : "volume";
}

/* The first word of its commands. */
static const char *command(const struct verdict_volume *volume)
{
	return volume->database ? "postgres" : "volume";
}

/* ---- one copy ---- */

const char *verdict_copy(const struct verdict_facts *f, const struct verdict_volume *volume,
			 uint8_t node)
{
	const struct volume_actual *on = &volume->on[node];
	bool current = node_mask_has(volume->intent.current, node);

	if (!f->nodes[node].member || f->nodes[node].state == PEER_SILENT)
		return current || volume->fresh ? "unknown" : "old";
	switch ((enum copy_state)on->copy) {
	case COPY_WHOLE:
		return current || volume->fresh ? "complete" : "old";
	case COPY_PARTIAL:
		return "copying";
	case COPY_OLD:
		return on->percent ? "copying" : "old";
	case COPY_FAILED:
		return "failed";
	case COPY_SPLIT:
		return "split";
	case COPY_NONE:
		return "missing";
	case COPY_UNKNOWN:
	case COPY_STATE_COUNT_:
	default:
		return "unknown";
	}
}

/* ---- what is wrong ---- */

static bool is_usable(const struct verdict_facts *f, uint8_t node)
{
	return f->nodes[node].usable && f->nodes[node].hosts;
}

static node_mask split_copies(const struct verdict_volume *volume)
{
	node_mask split = 0;
	unsigned int n;

	node_mask_for_each (n, volume->copies)
		if (volume->on[n].copy == COPY_SPLIT)
			split |= node_bit(n);
	return split;
}

/* "copying, 43 %, 2 min left": how far a copy is, for brackets. */
static void describe(const struct verdict_volume *volume, uint8_t node, const char *word,
		     char text[VERDICT_NAMES_SIZE])
{
	char left[DURATION_STRLEN], percent[16] = "";

	if (volume->on[node].percent)
		(void)snprintf(percent, sizeof percent, ", %u %%", volume->on[node].percent);
	(void)snprintf(text, VERDICT_NAMES_SIZE, "%s%s%s%s", word, percent,
		       volume->left_us && *percent ? ", " : "",
		       volume->left_us && *percent ? format_time_span(left, volume->left_us) : "");
	if (volume->left_us && *percent)
		(void)snprintf(text + strlen(text), VERDICT_NAMES_SIZE - strlen(text), " left");
}

/* Why one copy alone cannot take over. */
static void add_copy(const struct verdict_facts *f, const struct verdict_volume *volume,
		     uint8_t node, struct verdict *v)
{
	const char *name = f->nodes[node].name, *word = verdict_copy(f, volume, node);
	char how[VERDICT_NAMES_SIZE];

	if (!f->nodes[node].member)
		return; /* who is away is told of elsewhere */
	if (strcmp(word, "complete") == 0) {
		if (volume->database && volume->trouble[node]) /* it may not take over */
			verdict_worse(v, VERDICT_UNPROTECTED, "database %s has a problem on %s: %s",
				      volume->name, name, volume->trouble[node]);
		return;
	}
	describe(volume, node, word, how);
	verdict_worse(v, VERDICT_UNPROTECTED,
		      "%s %s has only one complete copy: the copy on %s cannot be used (%s)%s%s",
		      verdict_noun(volume), volume->name, name, how,
		      volume->trouble[node] ? ": " : "",
		      volume->trouble[node] ? volume->trouble[node] : "");
}

/* A copy that is there and cannot be used, with the newest data or, if nobody knows, any. */
static void add_broken(const struct verdict_facts *f, const struct verdict_volume *volume,
		       uint8_t node, uint8_t other, struct verdict *v)
{
	const char *trouble = volume->trouble[node];
	char way_out[2 * NAME_SIZE + 96] = "";

	if (volume->database && volume->on[node].copy == COPY_OLD) {
		verdict_worse(v, VERDICT_DOWN,
			      "database %s: the data on %s were replaced, as by a restore. To use "
			      "them: holdfast postgres promote %s %s --accept-data-loss",
			      volume->name, f->nodes[node].name, volume->name, f->nodes[node].name);
		return;
	}
	if (other != NODE_NONE)
		(void)snprintf(way_out, sizeof way_out,
			       ". If they are lost for good: holdfast %s promote %s %s "
			       "--accept-data-loss",
			       command(volume), volume->name, f->nodes[other].name);
	verdict_worse(v, VERDICT_DOWN, "%s %s: the newest data are on %s and cannot be used%s%s%s",
		      verdict_noun(volume), volume->name, f->nodes[node].name, trouble ? ": " : "",
		      trouble ? trouble : "", way_out);
}

/* Rule U5: who is left has old data, and a person may have to decide. */
static void add_old(const struct verdict_facts *f, const struct verdict_volume *volume,
		    node_mask newest, uint8_t node, struct verdict *v)
{
	bool half = volume->on[node].copy == COPY_PARTIAL;
	char names[VERDICT_NAMES_SIZE], since[DURATION_STRLEN];

	(void)verdict_names(f, newest, names);
	if (half && volume->database) { /* no server starts on that */
		verdict_worse(v, VERDICT_DOWN,
			      "database %s: the copy on %s is half written. Start %s, or, if it is "
			      "lost for good, restore a backup: man holdfast-postgres",
			      volume->name, f->nodes[node].name, names);
		return;
	}
	verdict_worse(v, VERDICT_DOWN,
		      "%s %s: the copy on %s %s%s%s, %s %s newer data. Start %s, or, if it is "
		      "lost for good: holdfast %s promote %s %s --accept-data-loss",
		      verdict_noun(volume), volume->name, f->nodes[node].name,
		      half	      ? "is half written"
		      : volume->doubt ? "may be old"
				      : "is old",
		      volume->old_us ? " for " : "",
		      volume->old_us ? format_time_span(since, volume->old_us) : "", names,
		      volume->doubt ? "may have" : "has", names, command(volume), volume->name,
		      f->nodes[node].name);
}

static void add_blocked(const struct verdict_facts *f, const struct verdict_volume *volume,
			struct verdict *v)
{
	node_mask newest = volume->intent.current & volume->copies, there = 0;
	unsigned int n, broken, other;

	node_mask_for_each (n, volume->copies)
		if (is_usable(f, (uint8_t)n))
			there |= node_bit(n);
	if (!newest || volume->doubt)
		newest = volume->copies & ~there;
	if (!newest && volume->doubt) {
		verdict_worse(
			v, VERDICT_DOWN,
			"%s %s: no node remembers which copy is the newest. It is used "
			"again when its copies %s. To use one as it is: holdfast %s promote %s "
			"NODE --accept-data-loss",
			verdict_noun(volume), volume->name,
			volume->database ? "turn out to be the same"
					 : "have been compared, which they do by themselves",
			command(volume), volume->name);
		return;
	}
	broken = node_mask_first(newest & there);
	other = node_mask_first(there & ~newest);
	if (newest & there)
		add_broken(f, volume, (uint8_t)broken, there & ~newest ? (uint8_t)other : NODE_NONE,
			   v);
	else if (newest && there)
		add_old(f, volume, newest, (uint8_t)other, v);
}

/* The copy at another site. */
static void add_pair(const struct verdict_volume *volume, struct verdict *v)
{
	static const char *const reasons[PAIR_STATE_COUNT_] = {
		[PAIR_STATE_PAUSED] = "copying is paused. To continue: holdfast volume resume NAME",
		[PAIR_STATE_CUT] = "the sites have no connection for it",
		[PAIR_STATE_SLOW] = "the link cannot take what is written",
		[PAIR_STATE_TAKEN_OVER] = "it was taken over, and that site has not returned yet",
		[PAIR_STATE_BROKEN] = "the volume there is not as large",
	};
	char old[DURATION_STRLEN];

	if (volume->pair == PAIR_STATE_SPLIT)
		verdict_worse(
			v, VERDICT_UNPROTECTED,
			"volume %s has different data here and at site %s: both were written "
			"without the other (split brain). Decide which site has the right data, "
			"and replace the other copy: holdfast volume heal %s --keep SITE",
			volume->name, volume->site, volume->name);
	else if (reasons[volume->pair])
		verdict_worse(
			v, VERDICT_UNPROTECTED,
			"volume %s and its copy at another site (%s) are not the same%s%s: %s",
			volume->name, volume->site, volume->pair_old_us ? " for " : "",
			volume->pair_old_us ? format_time_span(old, volume->pair_old_us) : "",
			reasons[volume->pair]);
}

/* Nobody can look at it, so nobody knows whose data are the newest. */
static bool is_unseen(const struct verdict_facts *f, const struct verdict_volume *volume,
		      uint8_t blocked)
{
	unsigned int n;

	if (blocked != GROUP_BLOCK_UNCHECKED)
		return false;
	node_mask_for_each (n, volume->copies)
		if (is_usable(f, (uint8_t)n) && volume->trouble[n])
			return true;
	return false;
}

/* Nobody was ever given it, and its copies are not there yet. */
static bool is_being_made(const struct verdict_volume *volume)
{
	unsigned int n;

	node_mask_for_each (n, volume->copies)
		if (volume->trouble[n])
			return false;
	return volume->fresh && !volume->complete && !volume->deleted && !volume->database;
}

bool verdict_is_new_database(const struct verdict_volume *volume)
{
	unsigned int n;

	node_mask_for_each (n, volume->copies)
		if (volume->on[n].copy == COPY_WHOLE)
			return false;
	return volume->database && volume->intent.by == NODE_NONE && !volume->intent.word &&
	       !volume->intent.request.number;
}

bool verdict_waits_for_volume(const struct verdict_facts *f, const struct verdict_group *g)
{
	for (uint8_t i = 0; g->blocked == GROUP_BLOCK_UNCHECKED && i < f->n_volumes; i++)
		if (f->volumes[i].group == g - f->groups && is_being_made(&f->volumes[i]))
			return true;
	return false;
}

static void add_being_made(const struct verdict_facts *f, const struct verdict_volume *volume,
			   struct verdict *v)
{
	char names[VERDICT_NAMES_SIZE];
	node_mask away = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		away |= f->nodes[n].member ? 0 : volume->copies & node_bit(n);
	verdict_worse(v, VERDICT_DEGRADED, "volume %s is being created%s%s", volume->name,
		      away ? ", which waits for node " : "",
		      away ? verdict_names(f, away, names) : "");
}

/* False: all is said. The servers of a group that is stopped tell nothing. */
static bool add_database(const struct verdict_volume *volume, const struct verdict_group *g,
			 struct verdict *v)
{
	if (!g || !g->wanted)
		return false;
	if (!verdict_is_new_database(volume))
		return true;
	verdict_worse(v, VERDICT_DOWN,
		      "database %s has no data yet. On the node whose data it is to have: holdfast "
		      "postgres create %s",
		      volume->name, volume->name);
	return false;
}

void verdict_check_volume(const struct verdict_facts *f, const struct verdict_volume *volume,
			  struct verdict *v)
{
	const struct verdict_group *g =
		volume->group < f->n_groups ? &f->groups[volume->group] : NULL;
	node_mask split = split_copies(volume);
	char names[VERDICT_NAMES_SIZE];
	unsigned int n;

	if (!f->quorate || volume->deleted)
		return;
	add_pair(volume, v);
	if (volume->back && g && g->wanted)
		verdict_worse(v, VERDICT_DOWN,
			      "volume %s is getting the data of snapshot %s back. What uses it "
			      "starts when that is done",
			      volume->name, volume->back);
	if (volume->frozen)
		verdict_worse(v, VERDICT_DOWN,
			      "writes to %s %s wait: its other copy was lost a moment ago, and "
			      "the cluster has not agreed yet to continue without it",
			      verdict_noun(volume), volume->name);
	if (split) {
		verdict_worse(
			v, VERDICT_UNPROTECTED,
			"the copies of volume %s differ, as %s says: each was written "
			"without the other (split brain). Decide which node has the right "
			"data, and replace the other copy: holdfast volume heal %s --keep NODE",
			volume->name, verdict_names(f, split, names), volume->name);
		return;
	}
	if (volume->database && !add_database(volume, g, v))
		return;
	if (g && verdict_waits_for_volume(f, g)) {
		add_being_made(f, volume, v);
		return;
	}
	if (g && !volume->complete &&
	    (g->blocked == GROUP_BLOCK_DATA || is_unseen(f, volume, g->blocked))) {
		add_blocked(f, volume, v);
		return;
	}
	node_mask_for_each (n, volume->copies)
		add_copy(f, volume, (uint8_t)n, v);
}

void verdict_check_volumes(const struct verdict_facts *f, struct verdict *v)
{
	if (f->pool_used >= FULL_PERCENT)
		verdict_worse(v, VERDICT_UNPROTECTED,
			      "the thin pool of volumes on this node is %u %% full. When it is "
			      "full, the copies here fail. Enlarge it with lvextend, or remove "
			      "snapshots: holdfast volume snapshot NAME SNAPSHOT --delete",
			      f->pool_used);
	for (uint8_t i = 0; i < f->n_volumes; i++)
		verdict_check_volume(f, &f->volumes[i], v);
}
