/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Orders about volumes: what each changes in the configuration, and when that is done. */
#include "agent/api/jobs.h"
#include "agent/api/order.h"
#include "agent/api/pair.h"

#include "util/clock.h"
#include "util/hash.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEPT_S	      (8 * 3600) /* a deleted volume */
#define ID_WANTED_MAX 65279	 /* of a Hitachi LDEV: none is left if somebody takes the last */
#define KEEPER_US     (10 * USEC_PER_SEC)
#define RESIZE_US     (180 * USEC_PER_SEC) /* until its new size is in the configuration */
#define PATIENCE_US   (5 * USEC_PER_SEC)   /* for a copy that cannot be made */

static uint64_t now_s(void)
{
	return clock_wall_us() / USEC_PER_SEC;
}

/* ---- parameters ---- */

static const json_t *given(const struct order *order, const char *name)
{
	const json_t *value = json_object_get(order->parameters, name);

	return json_is_null(value) ? NULL : value;
}

struct volume_config *order_volume(struct order *order, struct config *config)
{
	const char *name = json_string_value(given(order, "volume"));
	char id[12];
	int i;

	(void)snprintf(id, sizeof id, "%" PRIu32, order->id);
	i = config_find_volume(config, order->id || !name ? id : name);
	if (i < 0) {
		(void)order_refuse(order, "in-use", "volume %.40s is not there any more",
				   order->object[0] ? order->object : name);
		return NULL;
	}
	order->id = config->volumes[i].id;
	memcpy(order->object, config->volumes[i].name, NAME_SIZE);
	return &config->volumes[i];
}

static int set_notes(struct order *order, struct volume_config *volume)
{
	const json_t *notes = given(order, "notes");

	if (notes && json_string_length(notes) > NOTES_MAX)
		return order_refuse(order, "bad-value", "notes have at most %d bytes", NOTES_MAX);
	if (notes)
		volume->notes = (char *)(uintptr_t)json_string_value(notes);
	return 0;
}

uint64_t volume_new_size(const json_t *parameters)
{
	uint64_t bytes = (uint64_t)json_integer_value(json_object_get(parameters, "bytes"));

	return (bytes + VOLUME_BYTES_UNIT - 1) / VOLUME_BYTES_UNIT * VOLUME_BYTES_UNIT;
}

static int set_size(struct order *order, struct volume_config *volume)
{
	const json_t *value = given(order, "bytes");
	json_int_t bytes = json_integer_value(value);
	char now[SIZE_STRLEN];

	if (!value)
		return 0;
	if (bytes <= 0 || bytes > (json_int_t)VOLUME_BYTES_MAX)
		return order_refuse(order, "bad-value", "a volume has 4 MiB to 1024 TiB");
	order->value = volume_new_size(order->parameters);
	if (order->value < volume->bytes)
		return order_refuse(order, "too-small",
				    "volume %s has %s already, and cannot shrink", volume->name,
				    format_size(now, volume->bytes));
	volume->bytes = order->value;
	return 0;
}

/* ---- create ---- */

static int check_name(struct order *order, const struct config *config, const char *name)
{
	uint64_t number;
	int i = config_find(config, CONFIG_VOLUME, name);

	if (parse_name(name) < 0 || parse_u64(name, 0, UINT64_MAX, &number) >= 0)
		return order_refuse(
			order, "bad-value",
			"the name of a volume has 1 to %d of the characters A-Z a-z 0-9 "
			"_ - . and is no number",
			NAME_SIZE - 1);
	if (i >= 0 && !config->volumes[i].purged_s)
		return order_refuse(
			order, "exists", "there is a volume %s already%s%s", name,
			config->volumes[i].deleted_s
				? ". It is deleted; to remove its data: holdfast volume "
				  "delete --purge "
				: "",
			config->volumes[i].deleted_s ? name : "");
	if (config_find_group(config, name) >= 0 || config_find_resource(config, name) >= 0)
		return order_refuse(order, "exists",
				    "there is a group or resource %s already. Choose another name",
				    name);
	return 0;
}

static int set_nodes(struct order *order, const struct config *config, struct volume_config *volume)
{
	const json_t *names = given(order, "servers");
	const char *name;

	for (uint8_t n = 0; !names && n < config->n_nodes && volume->n_nodes < VOLUME_COPIES; n++)
		if (!config->nodes[n].witness)
			volume->nodes[volume->n_nodes++] = n;
	for (size_t i = 0; (name = json_string_value(json_array_get(names, i))); i++) {
		int n = config_find_node(config, name);

		if (n < 0 || config->nodes[n].witness || i >= VOLUME_COPIES ||
		    memchr(volume->nodes, n, volume->n_nodes))
			return order_refuse(order, "bad-target",
					    "a volume needs two nodes that run groups; %.40s %s",
					    name, n < 0 ? "is no node" : "cannot be one of them");
		volume->nodes[volume->n_nodes++] = (uint8_t)n;
	}
	return volume->n_nodes == VOLUME_COPIES
		       ? 0
		       : order_refuse(order, "no-target",
				      "a volume needs two nodes that run groups");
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
static int set_id(struct order *order, struct config *config, struct volume_config *volume)
{
	json_int_t wanted = json_integer_value(given(order, "id"));
	uint32_t next = order_next_id(config, 0);

	if (!given(order, "id")) {
		volume->id = order_new_id(config);
		return 0;
	}
	if (wanted <= 0 || wanted > ID_WANTED_MAX ||
	    order_next_id(config, (uint32_t)wanted) != wanted)
		return order_refuse(order, "bad-value",
				    "a new volume cannot have this number: it was given already, "
				    "or is not free. The next one is %" PRIu32,
				    next);
	volume->id = config->managed.last_id = (uint32_t)wanted;
	return 0;
}

/* Frees the name of a purged volume that is not gone on all nodes yet: that may take for ever. */
static void free_name(struct config *config, const char *name)
{
	int i = config_find(config, CONFIG_VOLUME, name);

	if (i >= 0)
		(void)snprintf(config->volumes[i].name, sizeof config->volumes[i].name,
			       "purged-%" PRIu32, config->volumes[i].id);
}

static int create(struct order *order, struct config *config)
{
	const char *name = json_string_value(given(order, "name"));
	struct volume_config *volume = &config->volumes[config->n_volumes];
	int r;

	if (is_created(order, config))
		return 0;
	r = check_name(order, config, name ? name : "");
	if (r >= 0 && config_has_arbiter(config))
		r = order_refuse(
			order, "no-device",
			"with an arbiter alone both nodes could change a volume while they cannot "
			"reach each other. Add a third node, of any size, while all keeps running: "
			"holdfast node add. Other ways: holdfast-two-nodes(7)");
	if (r >= 0 && !config->storage.volume_group)
		r = order_refuse(order, "no-device",
				 "the cluster has no storage for volumes. Name a volume group of "
				 "LVM that its nodes have: holdfast volume create %s SIZE "
				 "--volume-group VG",
				 name);
	if (r >= 0 && config->n_volumes == VOLUMES_MAX)
		r = order_refuse(order, "too-long", "a cluster has at most %d volumes",
				 VOLUMES_MAX);
	if (r < 0)
		return r;
	*volume = (struct volume_config){
		.line = 1, .thin = json_is_true(given(order, "thin")), .created_s = order->wall_s};
	(void)snprintf(volume->name, sizeof volume->name, "%s", name);
	r = set_size(order, volume);
	if (r >= 0 && !volume->bytes)
		r = order_refuse(order, "bad-value", "the size is missing");
	if (r >= 0)
		r = set_nodes(order, config, volume);
	if (r >= 0)
		r = set_notes(order, volume);
	if (r >= 0)
		r = set_id(order, config, volume);
	if (r < 0)
		return r;
	order->id = volume->id;
	memcpy(order->object, volume->name, NAME_SIZE);
	free_name(config, volume->name);
	config->n_volumes++;
	return 0;
}

static json_t *reply_created(const struct order *order, uint64_t job)
{
	return json_pack("{s:I, s:I}", "job", (json_int_t)job, "id", (json_int_t)order->id);
}

/* ---- modify, delete, restore ---- */

/* Refuses the order if the volume is paired: the other site depends on what it would change. */
static int check_pair(struct order *order, const struct config *config,
		      const struct volume_config *volume, const char *what)
{
	return config_find(config, CONFIG_PAIR, volume->name) < 0
		       ? 0
		       : order_refuse(order, "paired",
				      "volume %s is paired with one at another site%s",
				      volume->name, what);
}

static int modify(struct order *order, struct config *config)
{
	const json_t *target = given(order, "target");
	struct volume_config *volume = order_volume(order, config);
	int r = volume ? set_notes(order, volume) : -EINVAL;

	if (r >= 0 && volume->deleted_s)
		r = order_refuse(order, "offline", "volume %s is deleted", volume->name);
	if (r >= 0)
		r = set_size(order, volume);
	if (r >= 0 && target && volume->target != json_is_true(target))
		r = check_pair(order, config, volume,
			       ". To use it at the other one: holdfast volume switch");
	if (r >= 0 && target && volume->target && !json_is_true(target))
		volume->back = (char *)VOLUME_BACK_NOW;
	if (r >= 0 && target)
		volume->target = json_is_true(target);
	return r;
}

void volume_resize(struct api *api, json_t *parameters)
{
	order_enter(api, NULL, parameters, &(struct order){.edit = modify});
}

/* Refuses the order if a resource that people wrote uses the volume: that is for them to change. */
static int check_unused(struct order *order, const struct config *config, uint8_t volume)
{
	uint16_t resource = config_volume_resource(config, volume);
	const struct group_config *group;

	if (resource == UINT16_MAX)
		return 0;
	group = &config->groups[config->resources[resource].group];
	return config_group_is_own(group)
		       ? 0
		       : order_refuse(
				 order, "in-use",
				 "volume %s is used by resource %s of group %s. Remove that from "
				 "holdfast.conf first",
				 config->volumes[volume].name, config->resources[resource].name,
				 group->name);
}

static int delete (struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);
	int r = volume ? check_unused(order, config, (uint8_t)(volume - config->volumes)) : -EINVAL;

	if (r >= 0)
		r = check_pair(order, config, volume, ". First: holdfast volume unpair");
	if (r < 0)
		return r;
	order->value = json_is_true(given(order, "purge"));
	if (!volume->deleted_s)
		volume->deleted_s = now_s();
	if (order->value && !volume->purged_s)
		volume->purged_s = now_s();
	return 0;
}

static int restore(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (!volume)
		return -EINVAL;
	if (volume->purged_s)
		return order_refuse(order, "offline", "the data of volume %s are removed already",
				    volume->name);
	volume->deleted_s = 0;
	return 0;
}

/* ---- data of a snapshot (rule U14a) ---- */

/* Nothing is written before its group starts: until then another one can be chosen. */
static int get_back(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (!volume)
		return -EINVAL;
	if (volume->deleted_s)
		return order_refuse(order, "offline", "volume %s is deleted", volume->name);
	volume->back = (char *)(uintptr_t)json_string_value(given(order, "snapshot"));
	return 0;
}

void volume_get_back(struct api *api, json_t *parameters)
{
	order_enter(api, NULL, parameters, &(struct order){.edit = get_back});
}

static int end_back(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);
	const char *name = json_string_value(given(order, "snapshot"));

	if (volume && volume->back && strcmp(volume->back, name) == 0)
		volume->back = NULL;
	return volume ? 0 : -EINVAL;
}

void volume_is_back(struct api *api, const struct volume_config *volume)
{
	json_t *p = json_pack("{s:s}", "snapshot", volume->back);

	order_enter(api, NULL, p, &(struct order){.id = volume->id, .edit = end_back});
	json_decref(p);
}

uint64_t volume_back_value(const char *snapshot)
{
	return 1 + (uint64_t)crc32c(0, snapshot, strlen(snapshot));
}

/* ---- by themselves ---- */

/* Deletes a volume that could not be made, and that nobody was given. It can still be restored. */
static int take_back(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (!volume)
		return -EINVAL;
	if (!volume->deleted_s)
		volume->deleted_s = now_s();
	return 0;
}

static bool is_over(const struct volume_config *volume)
{
	return volume->deleted_s && !volume->purged_s && volume->deleted_s + KEPT_S < now_s();
}

/* Gives up the data of a volume that was deleted long ago, unless it was restored meanwhile. */
static int purge(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (volume && is_over(volume))
		volume->purged_s = now_s();
	return volume ? 0 : -EINVAL;
}

static int forget(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);
	size_t behind;

	if (!volume)
		return -EINVAL;
	if (!volume->purged_s)
		return order_refuse(order, "in-use", "volume %s is not purged", volume->name);
	behind = (size_t)(&config->volumes[--config->n_volumes] - volume);
	memmove(volume, volume + 1, behind * sizeof *volume);
	return 0;
}

/* No member has a copy of the volume any more. `all`: and all of its nodes are members. */
static bool is_gone(const struct api *api, uint8_t volume, bool all)
{
	const struct verdict_volume *fact = &api->facts->volumes[volume];
	unsigned int n;

	node_mask_for_each (n, fact->copies)
		if (api->facts->nodes[n].member ? fact->on[n].copy != COPY_NONE : all)
			return false;
	return true;
}

/* For how long this agent has seen it deleted: a clock that is wrong removes nothing too early. */
static bool was_long_deleted(struct api *api, uint8_t i, ha_time now)
{
	const struct volume_config *volume = &api->host->config->volumes[i];
	struct volume_deleted *seen = &api->deleted[i];

	if (!volume->deleted_s || seen->id != volume->id)
		*seen = (struct volume_deleted){volume->deleted_s ? volume->id : 0, now};
	return seen->id && ha_time_since(now, seen->since) >= KEPT_S * USEC_PER_SEC;
}

void volumes_keep(struct api *api, ha_time now)
{
	const struct config *config = api->host->config;
	struct core_self_info self;
	bool ours;

	if (!ha_time_reached(api->keep_at, now))
		return;
	api->keep_at = ha_time_add(now, KEEPER_US);
	core_self_info(api->host->core, now, &self);
	ours = self.quorate && self.view.coordinator == api->host->self &&
	       !orders_busy(api->orders);
	facts_collect(api, now);
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_config *volume = &config->volumes[i];
		bool long_deleted = was_long_deleted(api, i, now);
		struct order order = {.id = volume->id};

		if (volume->purged_s && !volume->from && is_gone(api, i, true))
			order.edit = forget;
		else if (is_over(volume) && long_deleted)
			order.edit = purge;
		if (order.edit && ours)
			order_enter(api, NULL, NULL, &order);
	}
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

/* This agent was asked, in this life. */
static bool is_own(const struct api *api, const struct job *job)
{
	struct core_self_info self;

	core_self_info(api->host->core, clock_boot(), &self);
	return job->number % NODES_MAX == api->host->self && job->life == self.incarnation &&
	       self.quorate;
}

/* What cannot be made is taken back (H2), by who was asked for it, and if it was never used. */
static enum job_state look_at_new(struct api *api, const struct job *job, uint8_t i,
				  uint8_t *ret_percent, char why[static EVENT_TEXT_SIZE])
{
	const struct verdict_facts *facts = api->facts;
	const struct verdict_volume *fact = &facts->volumes[i];
	const char *trouble = trouble_of(fact);
	unsigned int n, complete = 0;
	bool online;

	node_mask_for_each (n, fact->copies)
		complete += strcmp(verdict_copy(facts, fact, (uint8_t)n), "complete") == 0;
	*ret_percent = (uint8_t)(complete * 40);
	if (trouble && fact->fresh && is_own(api, job) &&
	    clock_wall_us() > job->began_wall_us + PATIENCE_US) {
		(void)snprintf(why, EVENT_TEXT_SIZE, "%s", trouble);
		order_enter(api, NULL, NULL, &(struct order){.id = job->id, .edit = take_back});
		return JOB_FAILED;
	}
	online = fact->group >= facts->n_groups || !facts->groups[fact->group].wanted ||
		 facts->suspended || facts->groups[fact->group].state == GROUP_ONLINE;
	return complete == node_mask_count(fact->copies) && online ? JOB_SUCCEEDED : JOB_RUNNING;
}

/* Said again if the agent was killed before it could say so, or if there was nothing to grow. */
static void say_grown(const struct api *api, const struct job *job, uint8_t i)
{
	const struct volume_report *report = volumes_report(api->volumes, job->id);

	if (!job->reached && report && report->bytes >= job->value &&
	    (report->promoted || !report->there))
		host_say(api->host, EVENT_VOLUME_GROWN, i, report->bytes, "");
}

static bool is_to_get_back(const struct volume_config *volume, const struct job *job)
{
	return job->kind == JOB_VOLUME_RESTORE && volume->back &&
	       volume_back_value(volume->back) == job->value;
}

enum job_state volume_job_look(struct api *api, const struct job *job, uint8_t *ret_percent,
			       char why[static EVENT_TEXT_SIZE])
{
	const struct config *config = api->host->config;
	char id[12];
	int i;

	(void)snprintf(id, sizeof id, "%" PRIu32, job->id);
	i = config_find_volume(config, id);
	if (i < 0 && job->kind != JOB_VOLUME_DELETE) {
		(void)snprintf(why, EVENT_TEXT_SIZE, "the volume was deleted meanwhile");
		return JOB_FAILED;
	}
	if (i < 0)
		return JOB_SUCCEEDED;
	facts_collect(api, clock_boot());
	if (job->kind == JOB_VOLUME_CREATE)
		return look_at_new(api, job, (uint8_t)i, ret_percent, why);
	if (job->kind == JOB_VOLUME_DELETE && job->value)
		return is_gone(api, (uint8_t)i, true) ? JOB_SUCCEEDED : JOB_RUNNING;
	if ((job->kind != JOB_VOLUME_MODIFY && job->kind != JOB_VOLUME_RESTORE) || !job->value ||
	    job->reached || is_to_get_back(&config->volumes[i], job))
		return JOB_SUCCEEDED;
	if ((job->kind == JOB_VOLUME_RESTORE || config->volumes[i].bytes < job->value) &&
	    clock_wall_us() > job->began_wall_us + RESIZE_US) {
		(void)snprintf(why, EVENT_TEXT_SIZE,
			       "the nodes did not accept the change of the configuration");
		return JOB_FAILED;
	}
	if (job->kind == JOB_VOLUME_RESTORE)
		return JOB_RUNNING;
	say_grown(api, job, (uint8_t)i);
	return JOB_RUNNING;
}

/* ---- the methods ---- */

/* Forgets a purged volume without its absent nodes, so that one of them can be removed. Members
 * remove their copies first: nobody would, later. */
static void forget_now(struct api *api, struct ctl_call *call, json_t *parameters, uint8_t i)
{
	const struct volume_config *volume = &api->host->config->volumes[i];
	int from = volume->from ? config_find_node(api->host->config, volume->from) : -1;

	facts_collect(api, clock_boot());
	if (volume->purged_s &&
	    (!is_gone(api, i, false) || (from >= 0 && api->facts->nodes[from].member)))
		ctl_refuse(call, "busy",
			   "the data of volume %s are still being removed. Repeat this command "
			   "later. Details: holdfast volume list",
			   volume->name);
	else
		order_enter(api, call, parameters,
			    &(struct order){
				    .kind = JOB_VOLUME_DELETE, .id = volume->id, .edit = forget});
}

void ctl_volume_order(struct ctl_call *call, json_t *parameters, void *userdata)
{
	static const struct {
		const char *method;
		struct order order;
	} orders[] = {
		{"VolumeCreate",
		 {.kind = JOB_VOLUME_CREATE, .edit = create, .reply = reply_created}},
		{"VolumeModify", {.kind = JOB_VOLUME_MODIFY, .edit = modify}},
		{"VolumeDelete", {.kind = JOB_VOLUME_DELETE, .edit = delete}},
		{"VolumeRestore", {.kind = JOB_VOLUME_RESTORE, .edit = restore}},
	};
	const char *method = strrchr(ctl_call_method(call), '.') + 1;
	const char *name = json_string_value(json_object_get(parameters, "volume"));
	json_int_t bytes = json_integer_value(json_object_get(parameters, "bytes"));
	struct api *api = userdata;
	int volume = name ? config_find_volume(api->host->config, name) : -1;
	size_t i = 0;

	while (strcmp(orders[i].method, method) != 0)
		i++;
	if (i > 0 && !name)
		ctl_reply_invalid(call, "volume");
	else if (i > 0 && volume < 0)
		ctl_reply_no_such(call, kind_find("volume"), name);
	else if (orders[i].order.edit ==
		 delete &&json_is_true(json_object_get(parameters, "forget")))
		forget_now(api, call, parameters, (uint8_t)volume);
	else if (i == 0 || pair_fits(api, call, &api->host->config->volumes[volume],
				     bytes > 0 ? (uint64_t)bytes : 0))
		order_enter(api, call, parameters, &orders[i].order);
}
