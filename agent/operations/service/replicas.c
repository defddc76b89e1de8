/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add --replicate`: finds the volumes of earlier runs, and chooses the name and
 * size of a new one. Nothing is changed here; migrate.c carries the plan out.
 */
#include "agent/operations/service/service.h"

#include <string.h>
#include <sys/param.h>

#define MIB		 ((json_int_t)1 << 20)
#define DEFAULT_GROUP	 "holdfast"
#define DEFAULT_POOL	 "holdfast-pool"
#define CHECK_TIMEOUT_US (90 * USEC_PER_SEC)

struct volume_notes service_parse_notes(const char *text)
{
	return message_decode(volume_notes, message_keep(json_loads(text, 0, NULL) ?: json_null()));
}

const json_t *service_fetch_volumes(const struct service *s)
{
	const json_t *list;

	if (s->op->journal)
		return service_call(s, NULL, "VolumeList", json_object(), CHECK_TIMEOUT_US);
	list = cluster_call(s->op, NULL, "VolumeList", json_object(), CHECK_TIMEOUT_US);
	if (!list)
		operation_exit(s->op);
	return list;
}

struct service_volume_list service_list_volumes(const struct service *s, const char *unit)
{
	const json_t *list = service_fetch_volumes(s);
	struct service_volume_list volumes = {0};
	const json_t *entry;

	field_each (entry, list, "volumes") {
		const json_t *replicas = field_get_array(entry, "replicas");
		const struct service_volume volume = {
			.name = field_get_string(entry, "name"),
			.notes = service_parse_notes(field_get_string(entry, "notes")),
			.in_use = !field_equals(entry, "group", field_get_string(entry, "name")),
			.bytes = field_get_int(entry, "bytes"),
			.thin = field_get_bool(entry, "thin"),
			.nodes = {field_get_string(json_array_get(replicas, 0), "node"),
				  field_get_string(json_array_get(replicas, 1), "node")}};

		if (strcmp(volume.notes.unit, unit) == 0 &&
		    !field_get_int(entry, "deleted_wall_us"))
			list_append(volumes, volume);
	}
	return volumes;
}

/* ---- volumes of earlier runs ---- */

/*
 * An earlier version has mounted each volume directly on a directory, which its notes name.
 * Operators can write those, so they count only if a guard on one of the nodes agrees.
 */
static void confirm_direct_volume(const struct service *s, const struct service_volume *found)
{
	const struct migration *m = s->migration;
	const char *volume = found->name, *directory = found->notes.directory;
	struct volume_guard guard = message_empty(volume_guard);
	bool is_guarded = false;

	if (!found->notes.complete)
		service_refuse(
			s, "volume %s has an unfinished copy. Undo it: holdfast service remove %s",
			volume, s->unit);
	for (size_t i = 0; i < m->n_nodes; i++) {
		json_t *input =
			message_json(storage_request, .volume = volume, .directory = directory);

		guard = message_decode(volume_guard, service_run_step(s, m->nodes[i], s->unit,
								      "find-guard", input));
		if (!guard.present)
			service_refuse(
				s,
				"cannot verify the notes of volume %s on %s. Both nodes must run "
				"and have this version of Holdfast",
				volume, m->nodes[i]);
		if (*guard.unfinished)
			service_refuse(
				s,
				"the notes of volume %s say that it is complete, but the file %s "
				"on %s says that it is not. Delete the volume to begin again, or "
				"that file if you know that the last pass has succeeded",
				volume, guard.unfinished, m->nodes[i]);
		is_guarded |= guard.found;
	}
	if (!is_guarded)
		service_refuse(
			s,
			"the notes of volume %s say that it has the data of %.200s, but neither "
			"node has the file %s for that directory. Restore the file if you have "
			"removed it. Otherwise clear the notes, or delete the volume",
			volume, directory, guard.path);
}

static void check_replica_nodes(const struct service *s, const struct service_volume *found)
{
	for (size_t i = 0; i < 2; i++) {
		const char *node = s->migration->nodes[i];

		if (strcmp(found->nodes[0], node) != 0 && strcmp(found->nodes[1], node) != 0)
			service_refuse(
				s,
				"volume %s has no replica on %s. Choose another node with --from",
				found->name, node);
	}
}

void service_use_volume(struct migration *m, const char *name)
{
	(void)snprintf(m->volume, sizeof m->volume, "%s", name);
	(void)snprintf(m->volume_device, sizeof m->volume_device, VOLUME_DEVICES "%s", m->volume);
	m->device = m->volume_device;
}

static void adopt_volume(struct service *s, const struct service_volume *volume)
{
	struct migration *m = s->migration;

	if (m->volume_exists)
		service_refuse(s,
			       "volumes %s and %s both have data of %s. Delete the obsolete "
			       "volume, or clear its notes",
			       m->volume, volume->name, s->unit);
	if (m->snapshots && !volume->thin)
		service_refuse(s,
			       "volume %s already has data of %s, and cannot have snapshots. Leave "
			       "out --snapshots, or see \"Snapshots\" in the guide to volumes",
			       volume->name, s->unit);
	service_use_volume(m, volume->name);
	m->volume_exists = true;
	m->volume_complete = volume->notes.complete;
	m->volume_bytes = volume->bytes;
}

/* Returns the notes of all volumes that are not deleted, by name. */
static json_t *collect_volume_notes(const struct service *s)
{
	const json_t *list = service_fetch_volumes(s);
	json_t *notes = list ? message_keep(json_object()) : NULL;
	const json_t *entry;

	field_each (entry, list, "volumes")
		if (!field_get_int(entry, "deleted_wall_us"))
			(void)json_object_set_new(notes, field_get_string(entry, "name"),
						  json_string(field_get_string(entry, "notes")));
	return notes;
}

bool service_volumes_have_changed(const struct service *s)
{
	const json_t *planned = s->migration->planned_volumes;

	return planned && !json_equal(planned, collect_volume_notes(s));
}

void service_adopt_volumes(struct service *s)
{
	s->migration->planned_volumes = collect_volume_notes(s);

	const struct service_volume_list volumes = service_list_volumes(s, s->unit);

	each_item (volume, volumes) {
		if (volume->in_use)
			continue;
		check_replica_nodes(s, volume);
		if (*volume->notes.directory) {
			confirm_direct_volume(s, volume);
			list_append(s->migration->direct_volumes, *volume);
		} else {
			adopt_volume(s, volume);
		}
	}
}

void service_adopt_volume_of_guard(struct service *s, const struct guard *guard)
{
	struct migration *m = s->migration;
	struct service_volume_list volumes;

	if (m->volume_exists || !service_is_volume(guard->device))
		return;
	volumes = service_list_volumes(s, guard->unit);
	each_item (volume, volumes) {
		if (volume->in_use ||
		    strcmp(volume->name, guard->device + strlen(VOLUME_DEVICES)) != 0)
			continue;
		check_replica_nodes(s, volume);
		adopt_volume(s, volume);
		/* The notes must be written again, so that they name this unit. */
		m->volume_complete = false;
	}
}

void service_name_volume(struct service *s)
{
	const json_t *list = service_fetch_volumes(s);
	const char *stem = s->draft.stem;
	const json_t *taken;
	char name[NAME_SIZE];

	/* The resources of a volume add "-vol" and "-fs" to its name. */
	(void)snprintf(name, sizeof name, "%.20s-data", stem);
	for (unsigned int n = 2; (taken = field_find_by_name(list, "volumes", name)) &&
				 !field_get_int(taken, "purged_wall_us");
	     n++)
		(void)snprintf(name, sizeof name, "%.20s-data%u", stem, n % 1000);
	service_use_volume(s->migration, name);
}

/* ---- space ---- */

static struct storage_space ask_storage(const struct service *s, size_t node, const char *group,
					const char *pool)
{
	const json_t *reply = cluster_call(
		s->op, s->migration->nodes[node], "StorageCheck",
		json_pack("{s:s, s:s*, s:i}", "volume_group", group, "thin_pool", pool, "bytes", 0),
		CHECK_TIMEOUT_US);

	if (!reply)
		operation_exit(s->op);
	return message_decode(storage_space, json_object_get(reply, "output"));
}

/* Returns the node's space, even without a volume group yet. */
static struct storage_space check_storage(struct service *s, size_t node)
{
	struct migration *m = s->migration;
	struct storage_space found = ask_storage(s, node, m->volume_group, NULL);

	m->lacks_group[node] = m->empty_disk && *found.failure;
	if (m->lacks_group[node])
		found = ask_storage(s, node, "", NULL);
	if (*found.failure)
		service_refuse(s, "%s: %s", m->nodes[node], found.failure);
	if (found.drbd_9)
		service_warn(s, "%s has DRBD 9, with which Holdfast has never been tested.",
			     m->nodes[node]);
	if (m->lacks_group[node]) {
		json_t *input = message_json(storage_request, .device = m->empty_disk);

		found = message_decode(
			storage_space,
			service_run_step(s, m->nodes[node], s->unit, "inspect-empty-disk", input));
	}
	if (!found.present)
		service_refuse(s, "nothing was changed, because the disk cannot be used");
	return found;
}

/* Returns the free space of the node that has less. */
static json_int_t check_both_storages(struct service *s)
{
	struct migration *m = s->migration;
	const char *configured = s->draft.volume_group;
	struct storage_space a, b;

	if (*configured && m->volume_group && strcmp(configured, m->volume_group) != 0)
		service_refuse(s, "the cluster keeps its volumes in volume group %s", configured);
	if (!m->volume_group && !*configured && !m->empty_disk)
		service_refuse(
			s,
			"the cluster has no storage for volumes. Add --volume-group VG for an LVM "
			"volume group on both nodes, or --empty-disk DEVICE for an empty disk in "
			"each");
	if (!m->volume_group)
		m->volume_group = *configured ? configured : DEFAULT_GROUP;
	a = check_storage(s, 0);
	b = check_storage(s, 1);
	if (m->empty_disk && *a.uuid && strcmp(b.uuid, a.uuid) == 0)
		service_refuse(
			s,
			"both nodes see the same volume group %s, but each replica needs its own "
			"disk",
			m->volume_group);
	if (a.sector_bytes != b.sector_bytes)
		service_refuse(
			s,
			"the disks of %s have sectors of %d bytes, and those of %s of %d bytes. "
			"Use disks with the same logical sector size",
			m->nodes[0], (int)a.sector_bytes, m->nodes[1], (int)b.sector_bytes);
	return MIN(a.free_bytes, b.free_bytes);
}

/*
 * Returns the space for the volume in the thin pools of both nodes. A new pool takes most of
 * `group_bytes`. The rest is for its metadata, the stamps, and an extension in an emergency.
 */
static json_int_t plan_thin_pools(struct service *s, json_int_t group_bytes)
{
	struct migration *m = s->migration;
	json_int_t available = INT64_MAX;

	m->thin_pool = *s->draft.thin_pool ? s->draft.thin_pool : DEFAULT_POOL;
	m->pool_bytes = MAX(group_bytes / 10 * 9 - 32 * MIB, 0) / (4 * MIB) * (4 * MIB);
	for (size_t i = 0; i < 2; i++) {
		struct storage_space pool = message_empty(storage_space);

		if (!service_run_step(s, m->nodes[i], s->unit, "inspect-pool-tools", NULL))
			service_refuse(s, "nothing was changed, because %s cannot use a thin pool",
				       m->nodes[i]);
		if (!m->lacks_group[i])
			pool = ask_storage(s, i, m->volume_group, m->thin_pool);
		m->lacks_pool[i] = !pool.present || *pool.failure;
		available = MIN(available, m->lacks_pool[i] ? m->pool_bytes : pool.free_bytes);
	}
	/* A resync keeps a snapshot of the old data, which may need as much as the volume. */
	return available / 2;
}

/* A volume group that other volumes share must not go entirely to a small volume's pool. */
static void limit_thin_pools(struct migration *m)
{
	m->pool_bytes = MIN(m->pool_bytes, MAX(m->pool_bytes / 2, 4 * m->volume_bytes));
	m->pool_bytes -= m->pool_bytes % (4 * MIB);
}

/* Without --size, a volume gets room to grow, as far as the disks have it. */
void service_size_volume(struct service *s)
{
	struct migration *m = s->migration;
	json_int_t available = check_both_storages(s);
	json_int_t used = service_sum_contents(m, m->source).bytes;
	/* The file system needs its journal, and the last pass a second copy of one file. */
	json_int_t minimum = used / 2 * 3 + 32 * MIB;
	/* DRBD's metadata and the stamp take a few extents. */
	json_int_t overhead = 16 * MIB, needed = (m->volume_bytes ?: minimum) + overhead;

	if (m->volume_exists)
		return;
	if (m->volume_bytes && m->volume_bytes < minimum)
		service_refuse(s, "--size is too small: the data need at least %s",
			       text_bytes(minimum));
	available -= available / 1024;
	if (m->snapshots)
		available = plan_thin_pools(s, available);
	if (m->snapshots && needed > available)
		service_refuse(
			s,
			"the volume needs %s with room for its snapshots, but thin pool %s/%s "
			"would have only %s free on both nodes",
			text_bytes(2 * needed), m->volume_group, m->thin_pool,
			text_bytes(2 * available));
	if (needed > available)
		service_refuse(
			s,
			"the volume needs %s, but volume group %s has only %s free on both nodes",
			text_bytes(needed), m->volume_group, text_bytes(available));
	if (!m->volume_bytes)
		m->volume_bytes = MIN(used + MAX(used, 1024 * MIB), available - overhead);
	limit_thin_pools(m);
}

struct directory_contents service_sum_contents(const struct migration *m, size_t node)
{
	struct directory_contents sum = {0};

	for (size_t i = 0; i < m->n_directories; i++) {
		const struct directory_contents *c = &m->directories[i].contents[node];

		if (m->directories[i].complete)
			continue;
		sum.bytes += c->bytes;
		sum.used_bytes += c->used_bytes;
		sum.files += c->files;
		sum.changed_wall_us = MAX(sum.changed_wall_us, c->changed_wall_us);
	}
	return sum;
}
