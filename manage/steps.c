/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What several nodes do together about a volume, in an order: snapshots, and the end of a split
 * (docs/volumes.md, U13 and U14). Each step is asked of a node's agent by VolumeStep. Snapshots
 * that follow each other are made at once.
 */
#include "manage/order.h"

#include "include/steps.h"
#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define STEP_TIMEOUT_US (30 * USEC_PER_SEC)

struct step *steps_add(struct steps *steps, const char *node, enum volume_order_kind what,
		       const char *name)
{
	struct step *step = &steps->of[steps->n++];

	*step = (struct step){.what = what};
	(void)snprintf(step->node, sizeof step->node, "%s", node);
	(void)snprintf(step->name, sizeof step->name, "%s", name);
	return step;
}

/* ---- carrying them out ---- */

struct run {
	const char *socket;
	uint32_t id;
	char why[256]; /* of the first failure; "": there was none */
	bool held;
	struct steps made;	    /* what takes the snapshots back */
	json_int_t checked_wall_us; /* the snapshot of the last check was made then; 0: none was */
};

/* A step that is under way. */
struct begun {
	const struct step *step;
	struct ctl_client *client; /* NULL: it is not */
};

static void fail(struct run *run, const struct begun *b, int r, const char *text)
{
	if (r == -EREMOTEIO && b->client)
		text = field_string(ctl_client_error_parameters(b->client), "message");
	if (!*run->why)
		(void)snprintf(run->why, sizeof run->why, "%s: %.200s", b->step->node,
			       *text ? text : strerror(-r));
}

static struct begun begin(struct run *run, const struct step *step)
{
	char error[CTL_HOST_ERROR_SIZE] = "";
	struct begun b = {.step = step};
	int r = ctl_client_connect_host(run->socket, step->node, error, &b.client);

	if (r >= 0)
		r = ctl_client_call_more(b.client, "VolumeStep",
					 json_pack("{s:I, s:s, s:b, s:s*}", "volume",
						   (json_int_t)run->id, "step",
						   step_words[step->what], "force", step->force,
						   "name", *step->name ? step->name : NULL));
	if (r < 0) {
		fail(run, &b, r, error);
		b.client = ctl_client_free(b.client);
	}
	return b;
}

/* Rule U14b: either node may be the one that writes the snapshot back. */
static void compare(struct run *run, const struct begun *b)
{
	json_int_t before = run->checked_wall_us;
	const json_t *snapshot;
	json_t *reply = NULL;
	int r = ctl_client_call(b->client, "VolumeSnapshots", json_pack("{s:b}", "own", 1),
				STEP_TIMEOUT_US, &reply);

	if (r < 0)
		fail(run, b, r, "");
	field_each (snapshot, reply, "snapshots")
		if (field_integer(snapshot, "id") == run->id &&
		    field_is(snapshot, "name", b->step->name))
			run->checked_wall_us = field_integer(snapshot, "created_wall_us");
	if (before && llabs(run->checked_wall_us - before) > VOLUME_SNAPSHOT_APART_US)
		fail(run, b, -ENOTUNIQ,
		     "its snapshot of this name is of another time than that of the other copy");
}

/* Waits for the end of a step, if it is under way. */
static void finish(struct run *run, struct begun *b)
{
	json_t *reply = NULL;
	int r;

	if (!b->client)
		return;
	r = ctl_client_next(b->client, STEP_TIMEOUT_US, &reply);
	if (r < 0)
		fail(run, b, r, "");
	else if (b->step->what == VOLUME_CHECK)
		compare(run, b);
	b->client = ctl_client_free(b->client);
	run->held |= r >= 0 && b->step->what == VOLUME_HOLD;
	if (r != -EREMOTEIO &&
	    b->step->what == VOLUME_SNAPSHOT) /* without an answer it may be made */
		(void)steps_add(&run->made, b->step->node, VOLUME_SNAPSHOT_REMOVE, b->step->name);
}

static void carry_out(struct run *run, const struct steps *steps)
{
	struct begun before = {0}, b; /* the first: a snapshot that is being made */

	for (const struct step *step = steps->of; step < steps->of + steps->n; step++) {
		if (step->what == VOLUME_GO_ON)
			finish(run, &before);
		/* a volume that is held goes on in any case; nothing else does after a failure */
		if (*run->why && !(step->what == VOLUME_GO_ON && run->held) &&
		    !(step->what == VOLUME_SNAPSHOT && steps->part))
			continue;
		b = begin(run, step);
		if (b.client && step->what == VOLUME_SNAPSHOT && !before.client) {
			before = b;
			continue;
		}
		finish(run, &b);
		finish(run, &before);
	}
	finish(run, &before);
	/* A snapshot that only some copies have, or that is not of one moment, is none: its name
	 * would be taken, and somebody might rely on it. */
	while (*run->why && !steps->part && run->made.n > 0) {
		b = begin(run, &run->made.of[--run->made.n]);
		finish(run, &b);
	}
}

uint64_t steps_job(struct question *q, const struct steps *steps, uint8_t kind, struct order order)
{
	struct run run = {.id = steps->id};
	uint64_t job = job_begin(kind, order.object, order.id, order.value);

	reply(json_pack("{s:I}", "job", (json_int_t)job));
	take_turn(LANE_STEPS);
	if (steps->check) {
		look(q);
		steps->check(q, steps->id);
	}
	run.socket = q->config->socket_path;
	carry_out(&run, steps);
	if (*run.why)
		refuse("failed", "%s", run.why);
	return job;
}

/* ---- snapshots ---- */

/* What can be a name of a snapshot, by the time of day. */
static void name_by_time(const char *prefix, char ret[NAME_SIZE])
{
	time_t now = (time_t)(clock_wall_us() / USEC_PER_SEC);
	struct tm tm;
	size_t n = (size_t)snprintf(ret, NAME_SIZE, "%s", prefix);

	if (gmtime_r(&now, &tm))
		(void)strftime(ret + n, NAME_SIZE - n, "%Y%m%d-%H%M%S", &tm);
}

static bool has_snapshot(const struct board_volume *here, const char *name)
{
	for (size_t i = 0; i < here->n_snapshots; i++)
		if (strcmp(here->snapshots[i].name, name) == 0)
			return true;
	return false;
}

static void check_thin(const struct volume_config *volume)
{
	if (!volume->thin)
		refuse("not-thin",
		       "volume %s is not thin, so it cannot have snapshots. They need a volume "
		       "that was created with --thin",
		       volume->name);
}

/* A step at each complete copy that can be reached; to remove something, at each copy. */
static void add_to_copies(const struct question *q, struct steps *steps,
			  enum volume_order_kind what, const char *name)
{
	const struct verdict_volume *fact =
		&q->facts->volumes[config_volume_by_id(q->config, steps->id)];
	unsigned int n;

	node_mask_for_each (n, fact->copies)
		if (q->facts->nodes[n].member &&
		    (what == VOLUME_SNAPSHOT_REMOVE ||
		     strcmp(verdict_copy(q->facts, fact, (uint8_t)n), "complete") == 0))
			(void)steps_add(steps, q->facts->nodes[n].name, what, name);
}

/* A snapshot of all complete copies, while whoever writes is held. Returns the job. */
static uint64_t make_snapshot(struct question *q, uint8_t i, const char *name)
{
	const struct volume_config *volume = &q->config->volumes[i];
	uint16_t group = q->facts->volumes[i].group;
	/* what nobody has asked for is not asked for again either */
	struct steps steps = {.id = volume->id, .part = q->own};
	const char *writer = NULL;

	if (group < q->facts->n_groups && !volume->target)
		writer = names_node(q->config, q->facts->groups[group].current);
	if (writer)
		(void)steps_add(&steps, writer, VOLUME_HOLD, "");
	add_to_copies(q, &steps, VOLUME_SNAPSHOT, name);
	if (writer)
		(void)steps_add(&steps, writer, VOLUME_GO_ON, "");
	return steps_job(q, &steps, JOB_VOLUME_SNAPSHOT, order_about(volume));
}

/* At the site that is copied to at snapshots only, when all data have come. */
json_t *volume_keep(struct question *q)
{
	const char *name = needed_text(q, "name");
	int i = config_volume_by_id(q->config, q->id);

	if (i >= 0 && q->config->volumes[i].thin && !has_snapshot(&q->board->volumes[i], name) &&
	    q->board->volumes[i].n_snapshots < VOLUME_SNAPSHOTS_MAX)
		job_end(make_snapshot(q, (uint8_t)i, name), "");
	return NULL;
}

static json_t *remove_snapshot(struct question *q, const struct volume_config *volume,
			       const char *name)
{
	struct steps steps = {.id = volume->id};

	if (volume->back && strcmp(volume->back, name) == 0)
		refuse("in-use", "volume %s gets the data of snapshot %s when its group starts",
		       volume->name, name);
	add_to_copies(q, &steps, VOLUME_SNAPSHOT_REMOVE, name);
	job_end(steps_job(q, &steps, JOB_VOLUME_SNAPSHOT, order_about(volume)), "");
	return NULL;
}

json_t *volume_snapshot(struct question *q)
{
	uint8_t i = (uint8_t)needed_object(q, "volume", "volume");
	const struct volume_config *volume = &q->config->volumes[i];
	const char *name = given_text(q, "name");
	bool remove = given_flag(q, "delete");
	uint32_t id = volume->id;
	char by_time[NAME_SIZE];

	if (name ? parse_name(name) < 0 : remove)
		refuse_invalid("name");
	check_thin(volume);
	if (remove)
		return remove_snapshot(q, volume, name);
	if (name && has_snapshot(&q->board->volumes[i], name))
		refuse("exists", "volume %s has a snapshot %s already", volume->name, name);
	if (q->board->volumes[i].n_snapshots == VOLUME_SNAPSHOTS_MAX)
		refuse("too-long", "volume %s has %d snapshots already. Delete one first",
		       volume->name, VOLUME_SNAPSHOTS_MAX);
	name_by_time("", by_time);
	job_end(make_snapshot(q, i, name ?: by_time), "");
	pair_refresh(q, id, name ?: by_time);
	return NULL;
}

static uint8_t index_of(const struct question *q, uint32_t id)
{
	int i = config_volume_by_id(q->config, id);

	if (i < 0)
		refuse("in-use", "the volume is not there any more");
	return (uint8_t)i;
}

void snapshot_check_back(const struct question *q, uint32_t id)
{
	uint8_t index = index_of(q, id);
	const struct volume_config *volume = &q->config->volumes[index];
	const struct verdict_volume *fact = &q->facts->volumes[index];
	const struct verdict_group *group =
		fact->group < q->facts->n_groups ? &q->facts->groups[fact->group] : NULL;

	if (volume->deleted_s)
		refuse("offline", "volume %s is deleted. First: holdfast volume restore %s",
		       volume->name, volume->name);
	if (config_find(q->config, CONFIG_PAIR, volume->name) >= 0 || volume->target)
		refuse("paired",
		       "volume %s is paired with one at another site. First: holdfast volume "
		       "unpair %s",
		       volume->name, volume->name);
	if (group && (group->wanted || group->current != NODE_NONE))
		refuse("group-running",
		       "volume %s is in use. First stop its group: holdfast group stop %s",
		       volume->name, group->name);
	if (!fact->complete)
		refuse("target-down", "no complete copy of volume %s can be reached", volume->name);
	check_thin(volume);
}

/* The present data are kept as a snapshot, too. */
struct steps snapshot_steps_back(const struct question *q, uint8_t volume, const char *name)
{
	struct steps steps = {.id = q->config->volumes[volume].id, .check = snapshot_check_back};
	char lost[NAME_SIZE];

	snapshot_check_back(q, steps.id);
	name_by_time("lost-", lost);
	add_to_copies(q, &steps, VOLUME_CHECK, name);
	add_to_copies(q, &steps, VOLUME_SNAPSHOT, lost);
	return steps;
}

/* ---- the end of a split ---- */

/* A node with a copy that is no member: its copy stays cut off (U4). NODE_NONE: there is none. */
static uint8_t who_is_out(const struct question *q, const struct verdict_volume *fact)
{
	unsigned int n;

	node_mask_for_each (n, fact->copies) {
		if (!q->facts->nodes[n].member)
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static void check_heal(const struct question *q, uint32_t id)
{
	uint8_t index = index_of(q, id), keep = (uint8_t)needed_object(q, "keep", "server");
	const struct volume_config *volume = &q->config->volumes[index];
	const struct verdict_volume *fact = &q->facts->volumes[index];
	const char *name = q->config->nodes[keep].name;
	uint8_t out = who_is_out(q, fact);
	bool split = false;
	unsigned int n;

	node_mask_for_each (n, fact->copies)
		split |= fact->on[n].copy == COPY_SPLIT;
	if (!node_mask_has(fact->copies, keep))
		refuse("bad-target", "node %s has no copy of volume %s", name, volume->name);
	if (!split)
		refuse("nothing-to-do", "the copies of volume %s are not split", volume->name);
	if (out != NODE_NONE)
		refuse("target-down",
		       "node %s has a copy of volume %s, and is not in the cluster. Repeat "
		       "this command when it is",
		       q->config->nodes[out].name, volume->name);
	if (!node_mask_has(fact->intent.current, keep))
		refuse("in-use",
		       "volume %s works with the data of another node. To use those of %s "
		       "instead: holdfast group stop %s, then holdfast volume promote %s %s "
		       "--accept-data-loss, then repeat this command",
		       volume->name, name,
		       fact->group < q->facts->n_groups ? q->facts->groups[fact->group].name
							: volume->name,
		       volume->name, name);
	if (!volume->thin && !given_flag(q, "accept_data_loss"))
		refuse("data-loss",
		       "no snapshot can be kept of the data that are overwritten: volume %s is "
		       "not thin. To accept that: --accept-data-loss",
		       volume->name);
}

/* `keep` names a node, or a site. */
json_t *volume_heal(struct question *q)
{
	const struct volume_config *volume = needed_volume(q);
	const char *keep = needed_text(q, "keep");
	bool force = given_flag(q, "accept_data_loss");
	bool theirs = config_find(q->config, CONFIG_SITE, keep) >= 0;
	struct steps steps = {.id = volume->id, .check = check_heal};
	char lost[NAME_SIZE];
	uint8_t node;

	if (config_find_node(q->config, keep) < 0 &&
	    (theirs || strcmp(keep, q->config->cluster_name) == 0))
		return pair_heal(q, volume, !theirs);
	node = (uint8_t)needed_object(q, "keep", "server");
	check_heal(q, volume->id);
	name_by_time("lost-", lost);
	for (uint8_t k = 0; k < volume->n_nodes; k++)
		if (volume->nodes[k] != node)
			steps_add(&steps, q->config->nodes[volume->nodes[k]].name, VOLUME_DISCARD,
				  lost)
				->force = force;
	(void)steps_add(&steps, keep, VOLUME_KEEP, "");
	job_end(steps_job(q, &steps, JOB_VOLUME_HEAL, order_about(volume)), "");
	return NULL;
}
