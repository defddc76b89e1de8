/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Orders about volumes: what each changes in the configuration, and when that is done. */
#include "manage/order.h"

#include "util/clock.h"
#include "util/hash.h"
#include "util/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEPT_S	      (8 * 3600) /* a deleted volume */
#define ID_WANTED_MAX 65279	 /* of a Hitachi LDEV: none is left if somebody takes the last */
#define RESIZE_US     (180 * USEC_PER_SEC) /* until its new size is in the configuration */
#define PATIENCE_US   (5 * USEC_PER_SEC)   /* for a copy that cannot be made */

static uint64_t now_s(void)
{
	return clock_wall_us() / USEC_PER_SEC;
}

/* The parameter `bytes` in whole units; 0: there is none. */
static uint64_t given_size(const struct question *q)
{
	json_int_t bytes = json_integer_value(given(q, "bytes"));

	if (given(q, "bytes") && (bytes <= 0 || bytes > (json_int_t)VOLUME_BYTES_MAX))
		refuse("bad-value", "a volume has 4 MiB to 1024 TiB");
	return ((uint64_t)bytes + VOLUME_BYTES_UNIT - 1) / VOLUME_BYTES_UNIT * VOLUME_BYTES_UNIT;
}

static void check_not_deleted(const struct volume_config *volume)
{
	if (volume->deleted_s)
		refuse("offline", "volume %s is deleted", volume->name);
}

/* ---- create ---- */

static void check_name(const struct config *config, const char *name)
{
	uint64_t number;
	int i = config_find(config, CONFIG_VOLUME, name);

	if (parse_name(name) < 0 || parse_u64(name, 0, UINT64_MAX, &number) >= 0)
		refuse("bad-value",
		       "the name of a volume has 1 to %d of the characters A-Z a-z 0-9 "
		       "_ - . and is no number",
		       NAME_SIZE - 1);
	if (i >= 0 && !config->volumes[i].purged_s)
		refuse("exists", "there is a volume %s already%s%s", name,
		       config->volumes[i].deleted_s
			       ? ". It is deleted; to remove its data: holdfast volume "
				 "delete --purge "
			       : "",
		       config->volumes[i].deleted_s ? name : "");
	if (config_find_group(config, name) >= 0 || config_find_resource(config, name) >= 0)
		refuse("exists", "there is a group or resource %s already. Choose another name",
		       name);
}

static void set_nodes(struct order *order, const struct config *config,
		      struct volume_config *volume)
{
	const json_t *names = given(order->q, "servers");
	const char *name;

	for (uint8_t n = 0; !names && n < config->n_nodes && volume->n_nodes < VOLUME_COPIES; n++)
		if (!config->nodes[n].witness)
			volume->nodes[volume->n_nodes++] = n;
	for (size_t i = 0; (name = json_string_value(json_array_get(names, i))); i++) {
		int n = config_find_node(config, name);

		if (n < 0 || config->nodes[n].witness || i >= VOLUME_COPIES ||
		    memchr(volume->nodes, n, volume->n_nodes))
			refuse("bad-target", "a volume needs two nodes that run groups; %.40s %s",
			       name, n < 0 ? "is no node" : "cannot be one of them");
		volume->nodes[volume->n_nodes++] = (uint8_t)n;
	}
	if (volume->n_nodes < VOLUME_COPIES)
		refuse("no-target", "a volume needs two nodes that run groups");
}

/* The volume was created by this order's first try, though the answer was lost. */
static bool is_created(const struct order *order, const struct config *config)
{
	for (uint8_t i = 0; order->id && i < config->n_volumes; i++)
		if (config->volumes[i].id == order->id &&
		    config->volumes[i].created_s == order->wall_s)
			return strcmp(config->volumes[i].name, order->object) == 0;
	return false;
}

/* Gives the volume its id: a new one, or the one that the client has chosen. */
static void set_id(struct order *order, struct config *config, struct volume_config *volume)
{
	json_int_t wanted = json_integer_value(given(order->q, "id"));
	uint32_t next = order_next_id(config, 0);

	if (!given(order->q, "id")) {
		volume->id = order_new_id(config);
		return;
	}
	if (wanted <= 0 || wanted > ID_WANTED_MAX ||
	    order_next_id(config, (uint32_t)wanted) != wanted)
		refuse("bad-value",
		       "a new volume cannot have this number: it was given already, "
		       "or is not free. The next one is %" PRIu32,
		       next);
	volume->id = config->managed.last_id = (uint32_t)wanted;
}

/* Frees the name of a purged volume that is not gone on all nodes yet: that may take for ever. */
static void free_name(struct config *config, const char *name)
{
	int i = config_find(config, CONFIG_VOLUME, name);

	if (i >= 0)
		(void)snprintf(config->volumes[i].name, sizeof config->volumes[i].name,
			       "purged-%" PRIu32, config->volumes[i].id);
}

static void create(struct order *order, struct config *config)
{
	const char *name = field_string(order->q->parameters, "name");
	struct volume_config *volume = &config->volumes[config->n_volumes];

	if (is_created(order, config))
		return;
	check_name(config, name);
	if (config_has_arbiter(config))
		refuse("no-device",
		       "with an arbiter alone both nodes could change a volume while they cannot "
		       "reach each other. Add a third node, of any size, while all keeps running: "
		       "holdfast node add. Other ways: holdfast-two-nodes(7)");
	if (!config->storage.volume_group)
		refuse("no-device",
		       "the cluster has no storage for volumes. Name a volume group of "
		       "LVM that its nodes have: holdfast volume create %s SIZE "
		       "--volume-group VG",
		       name);
	if (config->n_volumes == VOLUMES_MAX)
		refuse("too-long", "a cluster has at most %d volumes", VOLUMES_MAX);
	*volume = (struct volume_config){.line = 1,
					 .thin = json_is_true(given(order->q, "thin")),
					 .created_s = order->wall_s};
	(void)snprintf(volume->name, sizeof volume->name, "%s", name);
	order->value = volume->bytes = given_size(order->q);
	if (!volume->bytes)
		refuse("bad-value", "the size is missing");
	set_nodes(order, config, volume);
	order_notes(order, &volume->notes);
	set_id(order, config, volume);
	order->id = volume->id;
	memcpy(order->object, volume->name, NAME_SIZE);
	free_name(config, volume->name);
	config->n_volumes++;
}

json_t *volume_create(struct question *q)
{
	return order_job(q, (struct order){0}, create, JOB_VOLUME_CREATE);
}

/* ---- modify ---- */

/* Refuses the order if the volume is paired: the other site depends on what it would change. */
static void check_pair(const struct config *config, const struct volume_config *volume,
		       const char *advice)
{
	if (config_find(config, CONFIG_PAIR, volume->name) >= 0)
		refuse("paired", "volume %s is paired with one at another site. %s", volume->name,
		       advice);
}

static void modify(struct order *order, struct config *config)
{
	const json_t *target = given(order->q, "target");
	struct volume_config *volume = order_volume(order, config);
	char now[SIZE_STRLEN];

	order_notes(order, &volume->notes);
	check_not_deleted(volume);
	if (order->value && order->value < volume->bytes)
		refuse("too-small", "volume %s has %s already, and cannot shrink", volume->name,
		       format_size(now, volume->bytes));
	if (order->value)
		volume->bytes = order->value;
	if (!target || volume->target == json_is_true(target))
		return;
	check_pair(config, volume, "To use it at the other one: holdfast volume switch");
	if (volume->target)
		volume->back = (char *)VOLUME_BACK_NOW;
	volume->target = !volume->target;
}

/* Before it gets larger, all its nodes are asked whether they have room. */
json_t *volume_modify(struct question *q)
{
	const struct volume_config *volume = needed_volume(q);
	struct order order = order_about(volume);
	struct steps steps = {.id = volume->id};
	char bytes[24];

	order.value = given_size(q);
	pair_check_size(q, volume, given_number(q, "bytes", 0));
	if (volume->deleted_s || order.value <= volume->bytes)
		return order_job(q, order, modify, JOB_VOLUME_MODIFY);
	(void)snprintf(bytes, sizeof bytes, "%" PRIu64, order.value);
	for (uint8_t i = 0; i < volume->n_nodes; i++)
		(void)steps_add(&steps, q->config->nodes[volume->nodes[i]].name, VOLUME_FIT, bytes);
	(void)steps_job(q, &steps, JOB_VOLUME_MODIFY, order);
	order_carry_out(q, &order, modify);
	return NULL;
}

/* ---- delete ---- */

/* Refuses the order if a resource that people wrote uses the volume: that is for them to change. */
static void check_unused(const struct config *config, const struct volume_config *volume)
{
	uint16_t i = config_volume_resource(config, (uint8_t)(volume - config->volumes));
	const struct resource_config *resource = i == UINT16_MAX ? NULL : &config->resources[i];

	if (resource && !config_group_is_own(&config->groups[resource->group]))
		refuse("in-use",
		       "volume %s is used by resource %s of group %s. Remove that from "
		       "holdfast.conf first",
		       volume->name, resource->name, config->groups[resource->group].name);
}

static void discard(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	check_unused(config, volume);
	check_pair(config, volume, "First: holdfast volume unpair");
	order->value = json_is_true(given(order->q, "purge"));
	if (!volume->deleted_s)
		volume->deleted_s = now_s();
	if (order->value && !volume->purged_s)
		volume->purged_s = now_s();
}

static void forget(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (!volume->purged_s)
		refuse("in-use", "volume %s is not purged", volume->name);
	ORDER_REMOVE(config->volumes, config->n_volumes, volume);
}

/* No member has a copy of the volume any more. `all`: and all of its nodes are members. */
static bool is_gone(const struct question *q, uint8_t volume, bool all)
{
	const struct verdict_volume *fact = &q->facts->volumes[volume];
	unsigned int n;

	node_mask_for_each (n, fact->copies)
		if (q->facts->nodes[n].member ? fact->on[n].copy != COPY_NONE : all)
			return false;
	return true;
}

/* `forget`: a purged volume is forgotten without its absent nodes, so that one of them can be
 * removed. Members remove their copies first: nobody would, later. */
json_t *volume_delete(struct question *q)
{
	const struct volume_config *volume = needed_volume(q);
	int from = volume->from ? config_find_node(q->config, volume->from) : -1;
	bool forgets = json_is_true(given(q, "forget"));

	if (forgets && volume->purged_s &&
	    (!is_gone(q, (uint8_t)(volume - q->config->volumes), false) ||
	     (from >= 0 && q->facts->nodes[from].member)))
		refuse("busy",
		       "the data of volume %s are still being removed. Repeat this command later. "
		       "Details: holdfast volume list",
		       volume->name);
	return order_job(q, order_about(volume), forgets ? forget : discard, JOB_VOLUME_DELETE);
}

static bool is_over(const struct volume_config *volume)
{
	return volume->deleted_s && !volume->purged_s && volume->deleted_s + KEPT_S < now_s();
}

/* Gives up the data of a volume that was deleted long ago, unless it was restored meanwhile. */
static void purge(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (is_over(volume))
		volume->purged_s = now_s();
}

/* By the coordinator. It has to have seen the volume deleted for as long as the calendar says: a
 * clock that is wrong removes nothing too early. */
order_edit *volume_next_of_deleted(const struct question *q, uint8_t i)
{
	const struct volume_config *volume = &q->config->volumes[i];

	if (q->facts->view.coordinator != q->self)
		return NULL;
	if (volume->purged_s && !volume->from && is_gone(q, i, true))
		return forget;
	return is_over(volume) && q->board->volumes[i].deleted_us >= KEPT_S * USEC_PER_SEC ? purge
											   : NULL;
}

/* ---- restore: what was deleted, or the data of a snapshot (rule U14a) ---- */

static void restore(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (volume->purged_s)
		refuse("offline", "the data of volume %s are removed already", volume->name);
	volume->deleted_s = 0;
}

/* Nothing is written before its group starts: until then another one can be chosen. */
static void get_back(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (!volume->back || !field_is(order->q->parameters, "snapshot", volume->back))
		snapshot_check_back(order->q, order->id);
	volume->back = order_text(order, "snapshot");
}

void volume_is_back(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (volume->back && field_is(order->q->parameters, "snapshot", volume->back))
		volume->back = NULL;
}

/* The `value` of the job that brings this snapshot back. */
static uint64_t back_value(const char *snapshot)
{
	return 1 + (uint64_t)crc32c(0, snapshot, strlen(snapshot));
}

json_t *volume_restore(struct question *q)
{
	const struct volume_config *volume = needed_volume(q);
	const char *snapshot = given_text(q, "snapshot");
	struct order order = order_about(volume);
	struct steps steps;

	if (!snapshot)
		return order_job(q, order, restore, JOB_VOLUME_RESTORE);
	if (parse_name(snapshot) < 0)
		refuse_invalid("snapshot");
	steps = snapshot_steps_back(q, (uint8_t)(volume - q->config->volumes), snapshot);
	order.value = back_value(snapshot);
	(void)steps_job(q, &steps, JOB_VOLUME_RESTORE, order);
	order_carry_out(q, &order, get_back);
	return NULL;
}

/* ---- how far they are ---- */

static const char *trouble_of(const struct verdict_volume *fact)
{
	unsigned int n;

	node_mask_for_each (n, fact->copies)
		if (fact->trouble[n] && fact->on[n].copy <= COPY_NONE)
			return fact->trouble[n];
	return NULL;
}

/* Deletes a volume that could not be made, and that nobody was given. It can still be restored. */
static void take_back(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (!volume->deleted_s)
		volume->deleted_s = now_s();
}

/* What cannot be made is taken back (H2): by who was asked for it, in that life, and if it was
 * never used. */
static struct progress look_at_new(const struct question *q, const struct job *job, uint8_t i)
{
	const struct verdict_facts *facts = q->facts;
	const struct verdict_volume *fact = &facts->volumes[i];
	bool asked = job->number % NODES_MAX == q->self && job->life == facts->incarnation;
	const char *trouble = trouble_of(fact);
	unsigned int n, complete = 0;
	bool online;

	if (trouble && fact->fresh && asked && clock_wall_us() > job->began_wall_us + PATIENCE_US) {
		struct progress failed = job_has_failed("%s", trouble);

		failed.undo = take_back;
		return failed;
	}
	node_mask_for_each (n, fact->copies)
		complete += strcmp(verdict_copy(facts, fact, (uint8_t)n), "complete") == 0;
	online = fact->group >= facts->n_groups || !facts->groups[fact->group].wanted ||
		 facts->suspended || facts->groups[fact->group].state == GROUP_ONLINE;
	return job_is(complete == node_mask_count(fact->copies) && online, complete * 40);
}

/* Said again if the agent was killed before it could say so, or if there was nothing to grow. */
static void say_grown(const struct job *job, const struct volume_report *report)
{
	if (report->bytes >= job->value && (report->promoted || !report->there))
		(void)line_say(
			(struct word){.kind = WORD_GROWN, .id = job->id, .number = report->bytes});
}

static bool is_to_get_back(const struct volume_config *volume, const struct job *job)
{
	return job->kind == JOB_VOLUME_RESTORE && volume->back &&
	       back_value(volume->back) == job->value;
}

struct progress volume_job_look(const struct question *q, const struct job *job)
{
	int i = config_volume_by_id(q->config, job->id);

	if (i < 0)
		return job->kind == JOB_VOLUME_DELETE
			       ? job_is(true, 0)
			       : job_has_failed("the volume was deleted meanwhile");
	if (job->kind == JOB_VOLUME_CREATE)
		return look_at_new(q, job, (uint8_t)i);
	if (job->kind == JOB_VOLUME_DELETE)
		return job_is(!job->value || is_gone(q, (uint8_t)i, true), 0);
	if (!job->value || job->reached || is_to_get_back(&q->config->volumes[i], job))
		return job_is(true, 0);
	if ((job->kind == JOB_VOLUME_RESTORE || q->config->volumes[i].bytes < job->value) &&
	    clock_wall_us() > job->began_wall_us + RESIZE_US)
		return job_has_failed("the nodes did not accept the change of the configuration");
	if (job->kind == JOB_VOLUME_MODIFY && q->own)
		say_grown(job, &q->board->volumes[i].report);
	return job_is(false, 0);
}
