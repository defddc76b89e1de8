/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add --replicate`: chooses the directories, the node whose data count, and the
 * volumes. Nothing is changed here; migrate.c carries the plan out.
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/cluster.h"
#include "include/status.h"
#include "lib/util/parse.h"

#include <string.h>
#include <sys/param.h>

#define MIB		 ((json_int_t)1 << 20)
#define DIRECTORIES_MAX	 6
#define DEFAULT_GROUP	 "holdfast"
#define CHECK_TIMEOUT_US (90 * USEC_PER_SEC)

#define refuse(s, ...) cli_fail_exit((s)->cli, CLI_FAILED, "CheckFailed", __VA_ARGS__)

json_t *service_read_volume_notes(const json_t *volume, const char *unit)
{
	json_auto_t *notes = json_loads(field_get_string(volume, "notes"), 0, NULL);

	return field_equals(notes, "unit", unit) && !field_get_int(volume, "deleted_wall_us")
		       ? json_incref(notes)
		       : NULL;
}

void service_find_copies(struct service *s)
{
	const json_t *list = call_agent(s->cli, "VolumeList", json_object(), CALL_TIMEOUT_US),
		     *volume;

	field_each (volume, list, "volumes") {
		json_t *notes = service_read_volume_notes(volume, s->unit);
		const char *name = field_get_string(volume, "name");

		if (notes && json_object_update_new(
				     notes, json_pack("{s:s, s:b}", "volume", name, "in_use",
						      !field_equals(volume, "group", name))) == 0)
			(void)json_array_append_new(s->replicas, notes);
	}
}

/* ---- nodes and directories ---- */

static const char *get_protected_owner(const struct service *s)
{
	const json_t *group = field_find_by_name(call_get_status(s->cli), "groups",
						 field_get_string(s->plan, "group"));

	return field_get_bool(s->plan, "protected") && *field_get_string(group, "current")
		       ? field_get_string(group, "current")
		       : NULL;
}

/* The first node is the likely source: that of --from, the service's owner, or this node. */
static void choose_nodes(struct service *s, const char *from)
{
	const json_t *nodes = field_get_array(s->plan, "nodes"), *node;
	const char *owner = get_protected_owner(s);
	const char *first = from ?: owner ?: field_get_string(call_get_status(s->cli), "self");

	if (from && owner && strcmp(from, owner) != 0)
		refuse(s,
		       "%s runs on %s. To use the data of %s, first run: holdfast group move %s %s",
		       s->unit, owner, from, field_get_string(s->plan, "group"), from);
	if (!from && !owner && json_array_size(nodes) > 2)
		refuse(s, "more than two nodes can run %s. Choose the data with --from NODE",
		       s->unit);
	if (from && !string_array_contains(nodes, from))
		refuse(s, "--from: %s cannot run the service", from);
	s->replica_nodes[0] = string_array_contains(nodes, first)
				      ? first
				      : json_string_value(json_array_get(nodes, 0));
	field_each (node, s->plan, "nodes")
		if (!s->replica_nodes[1] &&
		    strcmp(json_string_value(node), s->replica_nodes[0]) != 0)
			s->replica_nodes[1] = json_string_value(node);
	if (!s->replica_nodes[1])
		refuse(s, "a volume needs two nodes that can run the service");
}

static bool is_inside(const char *path, const char *directory)
{
	size_t n = strlen(directory);

	return strncmp(path, directory, n) == 0 && (!path[n] || path[n] == '/');
}

static const json_t *inspect_directory(const struct service *s, size_t node, const char *path)
{
	const json_t *found =
		service_run_step(s, s->replica_nodes[node], s->unit, "inspect-directory",
				 json_pack("{s:s}", "directory", path));

	if (!found)
		refuse(s, "nothing was changed, because %s cannot be replicated", path);
	return found;
}

/* Adds the directory that holds `path` to s->replicas, and drops those that are inside it. */
static void add_directory(struct service *s, const char *path)
{
	const json_t *here, *there;
	const char *directory;

	for (size_t i = 0; i < json_array_size(s->replicas); i++)
		if (is_inside(path, field_get_string(json_array_get(s->replicas, i), "directory")))
			return;
	here = inspect_directory(s, 0, path);
	there = inspect_directory(s, 1, path);
	directory = field_get_string(here, "directory");
	if (!field_equals(there, "directory", directory))
		refuse(s, "%s leads to %s on %s, but to %s on %s", path, directory,
		       s->replica_nodes[0], field_get_string(there, "directory"),
		       s->replica_nodes[1]);
	for (size_t i = json_array_size(s->replicas); i-- > 0;)
		if (is_inside(field_get_string(json_array_get(s->replicas, i), "directory"),
			      directory))
			(void)json_array_remove(s->replicas, i);
	(void)json_array_append_new(s->replicas, json_pack("{s:s, s:[O, O]}", "directory",
							   directory, "contents", here, there));
}

/* The standby needs the other directories itself, as it needs /home for logins. */
static bool may_choose_directory(const char *path)
{
	return !strstr(path, "/../") &&
	       (is_inside(path, "/var") || is_inside(path, "/srv") || is_inside(path, "/opt"));
}

/*
 * Operators can write the notes of a volume, so the directory in them counts only if a guard on one
 * of the nodes names it too. An earlier run has written the guards before it completed the volume.
 */
static bool is_confirmed_by_guard(const struct service *s, const json_t *notes)
{
	const char *volume = field_get_string(notes, "volume");
	const char *directory = field_get_string(notes, "directory");
	bool complete = field_get_bool(notes, "complete"), found = false;
	const json_t *guard = NULL;

	for (size_t i = 0; i < 2; i++) {
		guard = service_run_step(
			s, s->replica_nodes[i], s->unit, "find-guard",
			json_pack("{s:s, s:s}", "volume", volume, "directory", directory));
		if (!guard)
			refuse(s,
			       "cannot verify the notes of volume %s on %s. Both nodes must run "
			       "and have this version of Holdfast",
			       volume, s->replica_nodes[i]);
		if (complete && json_object_get(guard, "unfinished"))
			refuse(s,
			       "the notes of volume %s say that it is complete, but the file %s "
			       "on %s says that it is not. Delete the volume to begin again, or "
			       "that file if you know that the last pass has succeeded",
			       volume, field_get_string(guard, "unfinished"), s->replica_nodes[i]);
		found |= field_get_bool(guard, "found");
	}
	if (complete && !found)
		refuse(s,
		       "the notes of volume %s say that it has the data of %.200s, but neither "
		       "node has the file %s for that directory. Restore the file if you have "
		       "removed it. Otherwise clear the notes, or delete the volume",
		       volume, directory, field_get_string(guard, "path"));
	return found;
}

/* Adds the directories of an earlier run. Returns whether the service uses volumes already. */
static bool add_earlier_directories(struct service *s)
{
	struct service earlier = {.cli = s->cli, .unit = s->unit, .replicas = json_array()};
	bool in_use = false;
	json_t *notes;
	size_t i;

	service_find_copies(&earlier);
	json_array_foreach (earlier.replicas, i, notes) {
		if (field_get_bool(notes, "in_use"))
			in_use = true;
		else if (is_confirmed_by_guard(s, notes))
			add_directory(s, field_get_string(notes, "directory"));
	}
	return in_use;
}

static void add_found_directories(struct service *s)
{
	json_t *path;
	size_t i;

	s->chooses_directories = true;
	for (i = 0; i < 2; i++)
		if (!service_find_data(s, s->replica_nodes[i]) || s->problems)
			refuse(s, "nothing was changed. Correct these problems, and repeat this "
				  "command");
	s->chooses_directories = false;
	json_array_foreach (s->data, i, path) {
		if (may_choose_directory(json_string_value(path)))
			add_directory(s, json_string_value(path));
	}
	(void)json_array_clear(s->data);
}

static void choose_directories(struct service *s, const char *list)
{
	_cleanup_free_ char *copy = strdup(list);
	bool has_volumes = add_earlier_directories(s);

	for (char *rest = *list ? copy : NULL, *word; (word = strsep(&rest, ","));)
		add_directory(s, word);
	if (!*list)
		add_found_directories(s);
	if (!json_array_size(s->replicas) && has_volumes)
		refuse(s,
		       "the data of %s are already on volumes. If it is stopped, run: holdfast "
		       "group start %s",
		       s->unit, field_get_string(s->plan, "group"));
	if (!json_array_size(s->replicas))
		refuse(s,
		       "no data of %s were found in /var, /srv or /opt. Name their directories: "
		       "--replicate=DIR,...",
		       s->unit);
	if (json_array_size(s->replicas) > DIRECTORIES_MAX)
		refuse(s,
		       "more than %d directories would be replicated. Move the data into fewer, "
		       "and name them: --replicate=DIR,...",
		       DIRECTORIES_MAX);
}

/* ---- volumes ---- */

static json_t *find_replica(const struct service *s, const char *key, const char *value)
{
	json_t *replica;
	size_t i;

	json_array_foreach (s->replicas, i, replica) {
		if (field_equals(replica, key, value))
			return replica;
	}
	return NULL;
}

/* An earlier run may have left a volume, which has the only current data once it is complete. */
static void adopt_volume(struct service *s, const json_t *volume, const json_t *notes)
{
	json_t *replica = find_replica(s, "directory", field_get_string(notes, "directory"));
	const char *name = field_get_string(volume, "name");

	if (!field_equals(volume, "group", name))
		return; /* The service uses it already. */
	if (!replica)
		refuse(s,
		       "the notes of volume %s say that it was created for %.200s. If that is "
		       "right, name that directory, and none above it, in --replicate=DIR,...; "
		       "otherwise clear the notes, or delete the volume",
		       name, field_get_string(notes, "directory"));
	for (size_t i = 0; i < 2; i++)
		if (!json_array_size(field_get_array(volume, "replicas")) ||
		    (!field_equals(json_array_get(field_get_array(volume, "replicas"), 0), "node",
				   s->replica_nodes[i]) &&
		     !field_equals(json_array_get(field_get_array(volume, "replicas"), 1), "node",
				   s->replica_nodes[i])))
			refuse(s, "volume %s has no replica on %s. Choose another node with --from",
			       name, s->replica_nodes[i]);
	(void)json_object_update_new(replica,
				     json_pack("{s:s, s:b, s:b, s:I}", "volume", name, "exists",
					       true, "complete", field_get_bool(notes, "complete"),
					       "bytes", field_get_int(volume, "bytes")));
}

static void name_volumes(struct service *s)
{
	const json_t *list = call_agent(s->cli, "VolumeList", json_object(), CALL_TIMEOUT_US),
		     *volume;
	unsigned int number = 0;
	char name[NAME_SIZE];
	json_t *replica;
	size_t i;

	field_each (volume, list, "volumes") {
		json_auto_t *notes = service_read_volume_notes(volume, s->unit);

		if (notes)
			adopt_volume(s, volume, notes);
	}
	json_array_foreach (s->replicas, i, replica) {
		while (!json_object_get(replica, "volume")) {
			/* The resources of a volume add "-vol" and "-fs" to its name. */
			(void)snprintf(name, sizeof name, "%.20s-data%.0u",
				       field_get_string(s->plan, "stem"),
				       ++number > 1 ? number : 0);
			volume = field_find_by_name(list, "volumes", name);
			if (!volume || field_get_int(volume, "purged_wall_us"))
				(void)json_object_set_new(replica, "volume", json_string(name));
		}
	}
}

/* ---- the node whose data count ---- */

static json_int_t sum_contents(const struct service *s, size_t node, const char *key)
{
	bool newest = strcmp(key, "changed_wall_us") == 0;
	json_int_t sum = 0;
	json_t *replica;
	size_t i;

	json_array_foreach (s->replicas, i, replica) {
		json_int_t value = field_get_int(
			json_array_get(field_get_array(replica, "contents"), node), key);

		if (!field_get_bool(replica, "complete"))
			sum = newest ? MAX(sum, value) : sum + value;
	}
	return sum;
}

static void choose_source(struct service *s, bool given)
{
	char question[NAME_SIZE + 32];

	s->source = !given && !sum_contents(s, 0, "files") && sum_contents(s, 1, "files");
	if (given || !sum_contents(s, 0, "files") || !sum_contents(s, 1, "files"))
		return;
	fputs("Both nodes have data, and the service will use only those of one:\n", s->cli->err);
	for (size_t i = 0; i < 2; i++)
		text_printf(s->cli->err, "  %s: %d files, %s, last changed %s\n",
			    s->replica_nodes[i], (int)sum_contents(s, i, "files"),
			    text_bytes(sum_contents(s, i, "bytes")),
			    text_timestamp(sum_contents(s, i, "changed_wall_us")));
	(void)snprintf(question, sizeof question, "Use the data of %s", s->replica_nodes[0]);
	confirm_prompt(s->cli, "--from NODE", question);
}

/* An earlier command may have left only the mount point, and the data on some other volume. */
static void check_source(const struct service *s)
{
	json_t *replica;
	size_t i;

	json_array_foreach (s->replicas, i, replica) {
		const json_t *there =
			json_array_get(field_get_array(replica, "contents"), s->source);
		const char *directory = field_get_string(replica, "directory");

		if (field_get_bool(replica, "complete"))
			continue;
		if (!field_get_int(there, "bytes"))
			refuse(s, "%s does not exist on %s", directory,
			       s->replica_nodes[s->source]);
		if (!field_get_int(there, "files") && field_get_bool(there, "was_moved"))
			refuse(s,
			       "%s is empty on %s, because its data were moved to a volume of "
			       "another unit, or to a deleted one. To begin without them, rename "
			       "%s.before-holdfast",
			       directory, s->replica_nodes[s->source], directory);
	}
}

void service_refuse_unused_volumes(struct service *s)
{
	struct service earlier = {.cli = s->cli, .unit = s->unit, .replicas = json_array()};
	json_t *notes;
	size_t i;

	if (json_array_size(field_get_array(call_get_status(s->cli), "volumes")))
		service_find_copies(&earlier);
	json_array_foreach (earlier.replicas, i, notes) {
		if (!field_get_bool(notes, "in_use"))
			refuse(s,
			       "the data of %s were %scopied to volume %s. Add --replicate, or %s",
			       s->unit, field_get_bool(notes, "complete") ? "" : "partly ",
			       field_get_string(notes, "volume"),
			       field_get_bool(notes, "complete")
				       ? "delete the volume if its data are obsolete"
				       : "undo that with holdfast service remove");
	}
}

/* ---- space ---- */

static const json_t *ask_storage(const struct service *s, size_t node, const char *group)
{
	struct cli target = *s->cli;

	target.host = s->replica_nodes[node];
	return json_object_get(
		call_agent(&target, "StorageCheck",
			   json_pack("{s:s, s:i}", "volume_group", group, "bytes", 0),
			   CHECK_TIMEOUT_US),
		"output");
}

/* Returns the node's "free_bytes" and "sector_bytes", even without a volume group yet. */
static const json_t *check_storage(struct service *s, size_t node)
{
	const json_t *found = ask_storage(s, node, s->volume_group);

	s->lacks_group[node] = s->empty_disk && json_object_get(found, "failure");
	if (s->lacks_group[node])
		found = ask_storage(s, node, "");
	if (json_object_get(found, "failure"))
		refuse(s, "%s: %s", s->replica_nodes[node], field_get_string(found, "failure"));
	if (field_get_bool(found, "drbd_9"))
		text_printf(s->cli->err,
			    "%s has DRBD 9, with which Holdfast has never been tested.\n",
			    s->replica_nodes[node]);
	if (s->lacks_group[node])
		found = service_run_step(s, s->replica_nodes[node], s->unit, "inspect-empty-disk",
					 json_pack("{s:s}", "device", s->empty_disk));
	if (!found)
		refuse(s, "nothing was changed, because the disk cannot be used");
	return found;
}

/* Returns the free space of the node that has less. */
static json_int_t check_both_storages(struct service *s)
{
	const char *configured = field_get_string(s->plan, "volume_group");
	const json_t *a, *b;

	if (*configured && s->volume_group && strcmp(configured, s->volume_group) != 0)
		refuse(s, "the cluster keeps its volumes in volume group %s", configured);
	if (!s->volume_group && !*configured && !s->empty_disk)
		refuse(s,
		       "the cluster has no storage for volumes. Add --volume-group VG for an LVM "
		       "volume group on both nodes, or --empty-disk DEVICE for an empty disk in "
		       "each");
	s->volume_group = s->volume_group ?: *configured ? configured : DEFAULT_GROUP;
	a = check_storage(s, 0);
	b = check_storage(s, 1);
	if (s->empty_disk && *field_get_string(a, "uuid") &&
	    field_equals(b, "uuid", field_get_string(a, "uuid")))
		refuse(s,
		       "both nodes see the same volume group %s, but each replica needs its own "
		       "disk",
		       s->volume_group);
	if (field_get_int(a, "sector_bytes") != field_get_int(b, "sector_bytes"))
		refuse(s,
		       "the disks of %s have sectors of %d bytes, and those of %s of %d bytes. Use "
		       "disks with the same logical sector size",
		       s->replica_nodes[0], (int)field_get_int(a, "sector_bytes"),
		       s->replica_nodes[1], (int)field_get_int(b, "sector_bytes"));
	return MIN(field_get_int(a, "free_bytes"), field_get_int(b, "free_bytes"));
}

static json_int_t get_data_size(const struct service *s, const json_t *replica)
{
	return field_get_int(json_array_get(field_get_array(replica, "contents"), s->source),
			     "bytes");
}

/* The file system needs its journal, and the last pass a second copy of one file. */
static json_int_t get_minimum_size(const struct service *s, const json_t *replica)
{
	return get_data_size(s, replica) / 2 * 3 + 32 * MIB;
}

/* Without --size, a volume gets room to grow, as far as the disks have it. */
static void choose_sizes(struct service *s, json_int_t given)
{
	json_int_t available = check_both_storages(s), needed = 0, n = 0;
	json_t *replica;
	size_t i;

	json_array_foreach (s->replicas, i, replica) {
		if (field_get_bool(replica, "exists"))
			continue;
		if (given && given < get_minimum_size(s, replica))
			refuse(s, "--size is too small: %s needs at least %s",
			       field_get_string(replica, "directory"),
			       text_bytes(get_minimum_size(s, replica)));
		/* DRBD's metadata and the stamp take a few extents. */
		needed += (given ?: get_minimum_size(s, replica)) + 16 * MIB;
		n++;
	}
	available -= available / 1024;
	if (needed > available)
		refuse(s, "the volumes need %s, but volume group %s has only %s free on both nodes",
		       text_bytes(needed), s->volume_group, text_bytes(available));
	json_array_foreach (s->replicas, i, replica) {
		json_int_t used = get_data_size(s, replica);

		if (!field_get_bool(replica, "exists"))
			(void)json_object_set_new(
				replica, "bytes",
				json_integer(
					given
						?: MIN(used + MAX(used, 1024 * MIB),
						       get_minimum_size(s, replica) +
							       (available - needed) / MAX(n, 1))));
	}
}

void service_plan_replicas(struct service *s, const struct cli_args *args)
{
	const char *from = cli_option_value(args, "from"), *size = cli_option_value(args, "size");
	uint64_t bytes = 0;

	if (size && (parse_size(size, &bytes) < 0 || !bytes || bytes > INT64_MAX / 16))
		cli_usage_error(s->cli, "--size needs a number and a unit, such as 100G");
	s->volume_group = cli_option_value(args, "volume-group");
	s->empty_disk = cli_option_value(args, "empty-disk");
	choose_nodes(s, from);
	choose_directories(s, cli_option_value(args, "replicate"));
	name_volumes(s);
	choose_source(s, from || get_protected_owner(s));
	check_source(s);
	choose_sizes(s, (json_int_t)bytes);
}

void service_print_replicas(const struct service *s, FILE *out)
{
	json_t *replica;
	size_t i;

	for (i = 0; i < 2; i++)
		if (s->lacks_group[i])
			text_printf(out, "On %s, %s will become volume group %s.\n",
				    s->replica_nodes[i], s->empty_disk, s->volume_group);
	json_array_foreach (s->replicas, i, replica) {
		const char *directory = field_get_string(replica, "directory");

		if (field_get_bool(replica, "complete"))
			text_printf(out, "Volume %s already has the data of %s, and keeps them.\n",
				    field_get_string(replica, "volume"), directory);
		else
			text_printf(
				out,
				"%s will be copied from %s to volume %s (%s). The originals will "
				"be kept as %s.before-holdfast.\n",
				directory, s->replica_nodes[s->source],
				field_get_string(replica, "volume"),
				text_bytes(field_get_int(replica, "bytes")), directory);
	}
	if (json_array_size(s->replicas))
		text_printf(out, "The service will be stopped for the last pass of the copy.\n");
}
