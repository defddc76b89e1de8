/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A copy of a volume moves to another node (docs/volumes.md, rule U17). Each step is a change of
 * the configuration (enum config_move), ordered by the node that has done its part. So it goes on
 * whoever dies.
 */
#include "manage/order.h"

#include "include/copies.h"
#include "util/clock.h"

#include <string.h>

/* For a copy that cannot be made: who waits is told why before the move is given up. */
#define TELL_US	    (5 * USEC_PER_SEC)
#define PATIENCE_US (8 * USEC_PER_SEC)

/* ---- what the configuration says ---- */

/* Where that node has its copy among those of the volume; -1: it has none. */
static int place_of(const struct config *config, const struct volume_config *volume,
		    const char *node)
{
	for (int i = 0; i < volume->n_nodes; i++)
		if (strcmp(config->nodes[volume->nodes[i]].name, node) == 0)
			return i;
	return -1;
}

/* The move that is under way is to be taken back. */
static bool is_back(const struct volume_config *volume, const char *from, const char *to)
{
	return volume->from && volume->to && strcmp(volume->from, to) == 0 &&
	       strcmp(volume->to, from) == 0;
}

static void replace(struct config *config, struct volume_config *volume, const char *from,
		    const char *to)
{
	int place = place_of(config, volume, from), node = config_find_node(config, to);

	if (place >= 0 && node >= 0)
		volume->nodes[place] = (uint8_t)node;
}

/* ---- the order ---- */

static void move(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);
	char *from = order_text(order, "from");
	char *to = order_text(order, "to");
	enum config_move stage = config_move_of(config, volume);

	if (order->value && volume->moved_s == order->value)
		return; /* by the first try, though its answer was lost */
	if (volume->deleted_s)
		refuse("offline", "volume %s is deleted", volume->name);
	if (is_back(volume, from, to) && stage == CONFIG_MOVE_MAKES)
		to = NULL; /* nothing has left yet */
	else if (is_back(volume, from, to))
		replace(config, volume, from, to);
	else if (stage == CONFIG_MOVE_MAKES || stage == CONFIG_MOVE_COPIES)
		refuse("busy", "a copy of volume %s is moving from %s to %s already", volume->name,
		       volume->from, volume->to);
	else if (place_of(config, volume, from) < 0 || place_of(config, volume, to) >= 0)
		refuse("bad-target", "volume %s has no copy on %s, or one on %s already",
		       volume->name, from, to);
	volume->from = from;
	volume->to = to;
	/* no two moves have the same number */
	order->value = order->wall_s > volume->moved_s ? order->wall_s : volume->moved_s + 1;
	volume->moved_s = order->value;
}

/* ---- the steps: nothing is changed if another order came first ---- */

static struct volume_config *find_at(struct order *order, struct config *config,
				     enum config_move stage)
{
	struct volume_config *volume = order_volume(order, config);

	return volume->moved_s == order->value && config_move_of(config, volume) == stage ? volume
											  : NULL;
}

static void begin_copy(struct order *order, struct config *config)
{
	struct volume_config *volume = find_at(order, config, CONFIG_MOVE_MAKES);

	if (volume)
		replace(config, volume, volume->from, volume->to);
}

static void give_up(struct order *order, struct config *config)
{
	struct volume_config *volume = find_at(order, config, CONFIG_MOVE_MAKES);

	if (!volume)
		return;
	volume->from = volume->to;
	volume->to = NULL;
	volume->moved_s++;
}

static void begin_remove(struct order *order, struct config *config)
{
	struct volume_config *volume = find_at(order, config, CONFIG_MOVE_COPIES);

	if (volume)
		volume->to = NULL;
}

static void end(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (volume->moved_s == order->value &&
	    (volume->purged_s || config_move_of(config, volume) == CONFIG_MOVE_REMOVES))
		volume->from = volume->to = NULL;
}

/* ---- who orders them ---- */

/* That copy has all data, and is in use: so the other one can go. */
static bool is_served_by(const struct question *q, uint8_t index, uint8_t node)
{
	const struct verdict_volume *fact = &q->facts->volumes[index];

	return node_mask_has(fact->complete, node) && fact->group < q->facts->n_groups &&
	       q->facts->groups[fact->group].current == node &&
	       q->facts->groups[fact->group].state == GROUP_ONLINE;
}

/* The node whose copy stays. */
static uint8_t who_stays(const struct config *config, const struct volume_config *volume,
			 const char *goes)
{
	return volume->nodes[place_of(config, volume, goes) == 0];
}

static bool is_gone(const struct config *config, const char *node)
{
	return config_find_node(config, node) < 0;
}

/* The new copy is there, and the data can come from the copy that stays. */
static bool is_made(const struct question *q, uint8_t index, const struct volume_report *report)
{
	const struct config *config = q->config;
	const struct volume_config *volume = &config->volumes[index];

	return report->copy == COPY_PARTIAL && report->bytes >= volume->bytes &&
	       is_served_by(q, index, who_stays(config, volume, volume->from));
}

static order_edit *next_of_new(const struct question *q, uint8_t index)
{
	const struct volume_config *volume = &q->config->volumes[index];
	const struct verdict_volume *fact = &q->facts->volumes[index];
	const struct volume_report *report = &q->board->volumes[index].report;

	if (config_move_of(q->config, volume) == CONFIG_MOVE_COPIES)
		return fact->complete == fact->copies ? begin_remove : NULL;
	if (is_made(q, index, report))
		return begin_copy;
	return q->board->volumes[index].unmade_us >= PATIENCE_US ? give_up : NULL;
}

order_edit *volume_next_of_move(const struct question *q, uint8_t index)
{
	const struct config *config = q->config;
	const struct volume_config *volume = &config->volumes[index];
	const struct volume_report *report = &q->board->volumes[index].report;
	const char *self = config->nodes[q->self].name;
	enum config_move move = config_move_of(config, volume);
	bool coordinates = q->facts->view.coordinator == q->self;

	if (!volume->from)
		return NULL;
	if (move == CONFIG_MOVE_MAKES && coordinates &&
	    (volume->deleted_s || is_gone(config, volume->to)))
		return give_up;
	if (volume->to && strcmp(volume->to, self) == 0 && !volume->deleted_s)
		return next_of_new(q, index);
	if (move != CONFIG_MOVE_REMOVES && !volume->purged_s)
		return NULL;
	return (strcmp(volume->from, self) == 0 && report->copy == COPY_NONE) ||
			       (coordinates && is_gone(config, volume->from))
		       ? end
		       : NULL;
}

/* ---- the method ---- */

/* The volume's group may run on `node`: one that people wrote has its own list of nodes. */
static bool can_run(const struct config *config, uint16_t group, uint8_t node)
{
	const struct group_config *g = group < config->n_groups ? &config->groups[group] : NULL;

	return !g || config_group_is_own(g) || memchr(g->nodes, node, g->n_nodes);
}

static void check_back(const struct question *q, uint8_t i, uint8_t from)
{
	const struct config *config = q->config;
	const struct volume_config *volume = &config->volumes[i];
	const char *name = config->nodes[from].name;
	uint8_t stays = who_stays(config, volume, name);

	if (config_move_of(config, volume) != CONFIG_MOVE_COPIES ||
	    !node_mask_has(q->facts->volumes[i].complete, from) || is_served_by(q, i, stays))
		return;
	refuse("data-loss",
	       "the copy of volume %s on %s is complete, and has to stay until the group runs "
	       "on %s",
	       volume->name, name, config->nodes[stays].name);
}

static void check_target(const struct question *q, uint8_t i, uint8_t to)
{
	const struct config *config = q->config;
	const struct volume_config *volume = &config->volumes[i];
	const char *name = config->nodes[to].name;
	uint16_t group = q->facts->volumes[i].group;

	if (config->nodes[to].witness)
		refuse("bad-target", "node %s is a witness, which has no volumes", name);
	if (memchr(volume->nodes, to, volume->n_nodes))
		refuse("bad-target", "node %s has a copy of volume %s already", name, volume->name);
	if (!q->facts->nodes[to].member)
		refuse("target-down", "node %s is not in the cluster", name);
	if (!can_run(config, group, to))
		refuse("bad-target",
		       "group %s uses volume %s and cannot run on %s. First add %s to its "
		       "nodes in holdfast.conf: holdfast config apply",
		       config->groups[group].name, volume->name, name, name);
}

static void check_source(const struct question *q, uint8_t i, uint8_t from)
{
	const struct config *config = q->config;
	const struct volume_config *volume = &config->volumes[i];
	const struct verdict_volume *fact = &q->facts->volumes[i];
	const char *name = config->nodes[from].name, *stays, *group;
	int former = volume->from ? config_find_node(config, volume->from) : -1;

	if (!memchr(volume->nodes, from, volume->n_nodes))
		refuse("nothing-to-do", "node %s has no copy of volume %s", name, volume->name);
	stays = config->nodes[who_stays(config, volume, name)].name;
	group = fact->group < q->facts->n_groups ? q->facts->groups[fact->group].name : "";
	if (is_served_by(q, i, who_stays(config, volume, name))) {
		if (former < 0 || !q->facts->nodes[former].member)
			return;
		refuse("busy", "volume %s is moving already: see holdfast volume list",
		       volume->name);
	} else if (!node_mask_has(fact->complete, who_stays(config, volume, name))) {
		refuse("data-loss",
		       "the copy of volume %s on %s is not complete, so the one on %s has to "
		       "stay: see holdfast volume list",
		       volume->name, stays, name);
	} else {
		refuse("in-use",
		       "the new copy is made from the one on %s, where group %s has to run "
		       "meanwhile: holdfast group %s %s %s",
		       stays, group, q->facts->groups[fact->group].wanted ? "move" : "start", group,
		       stays);
	}
}

json_t *volume_move(struct question *q)
{
	uint8_t i = (uint8_t)needed_object(q, "volume", "volume");
	uint8_t from = (uint8_t)needed_object(q, "from", "server");
	uint8_t to = (uint8_t)needed_object(q, "to", "server");
	const struct config *config = q->config;

	if (is_back(&config->volumes[i], config->nodes[from].name, config->nodes[to].name)) {
		check_back(q, i, from);
	} else {
		check_source(q, i, from);
		check_target(q, i, to);
	}
	return order_job(q, order_about(&config->volumes[i]), move, JOB_VOLUME_MOVE);
}

/* ---- how far it is ---- */

struct progress move_job_look(const struct question *q, const struct job *job)
{
	int i = config_volume_by_id(q->config, job->id), node;
	const struct volume_config *volume = &q->config->volumes[i < 0 ? 0 : i];
	const struct verdict_volume *fact = &q->facts->volumes[i < 0 ? 0 : i];
	enum config_move stage;

	if (i < 0 || volume->deleted_s)
		return job_has_failed("the volume was deleted meanwhile");
	if (volume->moved_s != job->value)
		return job_has_failed("it was taken back");
	stage = config_move_of(q->config, volume);
	if (stage == CONFIG_MOVE_NONE)
		return job_is(true, 0);
	node = config_find_node(q->config,
				stage == CONFIG_MOVE_REMOVES ? volume->from : volume->to);
	if (stage == CONFIG_MOVE_REMOVES) /* whoever is away removes it later */
		return job_is(node < 0 || !q->facts->nodes[node].member, 99);
	if (node < 0)
		return job_is(false, 0);
	if (stage == CONFIG_MOVE_MAKES && fact->trouble[node] &&
	    clock_wall_us() >= job->began_wall_us + TELL_US)
		return job_has_failed("%s: %s", volume->to, fact->trouble[node]);
	/* until DRBD begins it says 100 */
	if (stage == CONFIG_MOVE_COPIES && fact->on[node].copy == COPY_PARTIAL)
		return job_is(false, fact->on[node].percent % 100U);
	return job_is(false, 0);
}
