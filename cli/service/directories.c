/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: chooses the directories to move, the node whose data count, and the file
 * system that receives them. Nothing is changed here; migrate.c carries the plan out.
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/parse.h"

#include <sys/param.h>

#define NEW_STORAGE_OPTIONS                                                                     \
	"--disk DEVICE for a shared disk with a file system, or --replicate for a volume that " \
	"DRBD replicates"

void service_read_storage_options(struct service *s, const struct cli_args *args)
{
	bool replicate = cli_has_option(args, "replicate"), disk = cli_has_option(args, "disk");
	bool moves = replicate || cli_has_option(args, "data") || (disk && !s->mount_point);
	const char *size = cli_option_value(args, "size");
	uint64_t bytes = 0;

	if (replicate && disk)
		cli_usage_error(s->cli, "--replicate and --disk exclude each other");
	if (moves && cli_has_option(args, "clone"))
		cli_usage_error(s->cli, "--clone excludes --data and --replicate");
	if (!replicate &&
	    (size || cli_has_option(args, "volume-group") || cli_has_option(args, "empty-disk")))
		cli_usage_error(s->cli, "--size, --volume-group and --empty-disk need --replicate");
	if (!moves && cli_has_option(args, "from"))
		cli_usage_error(
			s->cli,
			"--from needs --data, --replicate, or --disk without --mount-point");
	if (size && (parse_size(size, &bytes) < 0 || !bytes || bytes > INT64_MAX / 16))
		cli_usage_error(s->cli, "--size needs a number and a unit, such as 100G");
	if (!moves)
		return;
	s->migration = calloc(1, sizeof *s->migration);
	if (!s->migration)
		service_refuse(s, "out of memory");
	if (replicate)
		s->migration->kind = STORAGE_NEW_VOLUME;
	else if (disk)
		s->migration->kind = STORAGE_NEW_DISK;
	s->migration->volume_bytes = (json_int_t)bytes;
	s->migration->volume_group = cli_option_value(args, "volume-group");
	s->migration->empty_disk = cli_option_value(args, "empty-disk");
	s->migration->direct_volumes = json_array();
	(void)json_object_set_new(s->options, "binds", json_array());
}

/* ---- nodes ---- */

static bool is_protected(const struct service *s)
{
	return field_get_bool(s->plan, "protected");
}

/* Returns the node that runs the service's group, or NULL. */
static const char *get_owner(const struct service *s)
{
	const json_t *group = field_find_by_name(call_get_status(s->cli), "groups",
						 field_get_string(s->plan, "group"));

	return *field_get_string(group, "current") ? field_get_string(group, "current") : NULL;
}

/* Any unit of a protected service may use the data, so all of them stop for the move. */
static void include_all_units(struct service *s)
{
	json_t *units = json_object_get(s->plan, "service_units");

	if (json_array_size(units) < 2)
		return;
	(void)snprintf(s->name, sizeof s->name, "%s", json_string_value(json_array_get(units, 0)));
	s->resolved = NULL;
	service_resolve_units(s, units);
	service_make_plan(s, "add-service");
}

/* The first node is the likely source: that of --from, the service's owner, or this node. */
static void choose_nodes(struct service *s, const char *from)
{
	struct migration *m = s->migration;
	const json_t *nodes = field_get_array(s->plan, "nodes"), *node;
	const char *owner = is_protected(s) ? get_owner(s) : NULL;
	const char *first = from ?: owner ?: field_get_string(call_get_status(s->cli), "self");
	size_t limit = m->kind == STORAGE_NEW_VOLUME ? 2 : NODES_MAX;

	if (from && owner && strcmp(from, owner) != 0)
		service_refuse(s,
			       "%s runs on %s. To use the data of %s, first run: "
			       "holdfast group move %s %s",
			       s->unit, owner, from, field_get_string(s->plan, "group"), from);
	if (!from && !owner && json_array_size(nodes) > limit)
		service_refuse(s,
			       "more than two nodes can run %s. Choose the data with --from NODE",
			       s->unit);
	if (from && !string_array_contains(nodes, from))
		service_refuse(s, "--from: %s cannot run the service", from);
	if (string_array_contains(nodes, first))
		m->nodes[m->n_nodes++] = first;
	field_each (node, s->plan, "nodes")
		if (m->n_nodes < limit && strcmp(json_string_value(node), first) != 0)
			m->nodes[m->n_nodes++] = json_string_value(node);
	if (m->kind == STORAGE_NEW_VOLUME && m->n_nodes < 2)
		service_refuse(s, "a volume needs two nodes that can run the service");
}

/* ---- directories ---- */

static bool is_inside(const char *path, const char *directory)
{
	size_t n = strlen(directory);

	return strncmp(path, directory, n) == 0 && (!path[n] || path[n] == '/');
}

static bool is_on_storage(const struct service *s, const char *path)
{
	const json_t *point;
	json_t *notes;
	size_t i;

	field_each (point, s->plan, "mount_points")
		if (is_inside(path, json_string_value(point)))
			return true;
	json_array_foreach (s->migration->direct_volumes, i, notes) {
		if (is_inside(path, field_get_string(notes, "directory")))
			return true;
	}
	return false;
}

/* Returns the directory that holds `path` on that node. */
static const char *inspect_directory(const struct service *s, size_t node, const char *path,
				     struct contents *ret)
{
	const json_t *found =
		service_run_step(s, s->migration->nodes[node], s->unit, "inspect-directory",
				 json_pack("{s:s, s:b}", "directory", path, "format",
					   s->migration->kind == STORAGE_NEW_VOLUME));

	if (!found)
		service_refuse(s, "nothing was changed, because %s cannot be moved", path);
	*ret = (struct contents){.bytes = field_get_int(found, "bytes"),
				 .used_bytes = field_get_int(found, "used_bytes"),
				 .files = field_get_int(found, "files"),
				 .changed_wall_us = field_get_int(found, "changed_wall_us"),
				 .was_moved = field_get_bool(found, "was_moved"),
				 .has_private_parent = field_get_bool(found, "has_private_parent")};
	return field_get_string(found, "directory");
}

static bool is_covered(const struct service *s, const char *path)
{
	for (size_t i = 0; i < s->migration->n_directories; i++)
		if (is_inside(path, s->migration->directories[i].path))
			return true;
	return is_on_storage(s, path);
}

static void drop_directories_inside(struct service *s, const char *outer)
{
	struct migration *m = s->migration;

	for (size_t i = m->n_directories; i-- > 0;) {
		if (!is_inside(m->directories[i].path, outer))
			continue;
		if (m->directories[i].guarded)
			service_refuse(s, "%s cannot be moved, because %s has a copy of its own",
				       outer, m->directories[i].path);
		m->directories[i] = m->directories[--m->n_directories];
	}
}

/* Adds the directory that holds `path`. Returns it, or NULL if another one covers it. */
static struct data_directory *add_directory(struct service *s, const char *path)
{
	struct migration *m = s->migration;
	struct data_directory new = {0};

	if (!strstr(path, "/..") && is_covered(s, path))
		return NULL;
	new.path = inspect_directory(s, 0, path, &new.contents[0]);
	if (is_covered(s, new.path))
		return NULL;
	for (size_t i = 1; i < m->n_nodes; i++) {
		const char *there = inspect_directory(s, i, new.path, &new.contents[i]);

		if (strcmp(there, new.path) != 0)
			service_refuse(s, "%s leads to %s on %s, but to %s on %s", path, new.path,
				       m->nodes[0], there, m->nodes[i]);
	}
	drop_directories_inside(s, new.path);
	if (m->n_directories == DIRECTORIES_MAX)
		service_refuse(
			s,
			"more than %d directories would move. Name one that contains several "
			"with --data DIR",
			DIRECTORIES_MAX);
	m->directories[m->n_directories] = new;
	return &m->directories[m->n_directories++];
}

/* The standby needs the other directories itself, as it needs /home for logins. */
static bool may_choose_directory(const char *path)
{
	return !strstr(path, "/../") &&
	       (is_inside(path, "/var") || is_inside(path, "/srv") || is_inside(path, "/opt"));
}

static void add_found_directories(struct service *s)
{
	json_t *path;
	size_t i;

	s->chooses_directories = true;
	for (i = 0; i < s->migration->n_nodes; i++)
		if (!service_find_data(s, s->migration->nodes[i]) || s->problems)
			service_refuse(
				s, "nothing was changed. Correct these problems, and repeat this "
				   "command");
	s->chooses_directories = false;
	json_array_foreach (s->data, i, path) {
		if (may_choose_directory(json_string_value(path)))
			(void)add_directory(s, json_string_value(path));
	}
	(void)json_array_clear(s->data);
}

static void add_named_directories(struct service *s, const char *list)
{
	_cleanup_free_ char *copy = strdup(list ?: "");

	for (char *rest = copy, *word; (word = strsep(&rest, ","));)
		if (*word)
			(void)add_directory(s, word);
}

/* Returns the guards of the moves that earlier commands have not brought into the configuration. */
static struct guards read_pending_guards(const struct service *s)
{
	struct guards all = {0}, pending = {0};
	const json_t *entry;

	field_each (entry, s->resolved, "units")
		service_read_guards(s, field_get_string(entry, "unit"),
				    field_get_array(s->plan, "nodes"), &all);
	if (all.silent_node)
		service_refuse(
			s,
			"data can move only while %s is online, and has this version of Holdfast",
			all.silent_node);
	for (size_t i = 0; i < all.n; i++)
		if (!string_array_contains(field_get_array(s->plan, "mount_points"),
					   all.entries[i].directory))
			pending.entries[pending.n++] = all.entries[i];
	return pending;
}

static void add_guarded_directories(struct service *s, const struct guards *guards)
{
	for (const struct guard *g = guards->entries; g < guards->entries + guards->n; g++) {
		struct data_directory *d = add_directory(s, g->directory);

		if (!d || strcmp(d->path, g->directory) != 0)
			service_refuse(s, "%s names %s, which cannot be a mount point any more",
				       g->path, g->directory);
		d->guarded = true;
		d->complete = g->complete;
	}
}

static void choose_directories(struct service *s, const struct cli_args *args)
{
	const char *replicate = cli_option_value(args, "replicate") ?: "";
	bool keeps_found = s->local_data && s->mount_point;

	add_named_directories(s, replicate);
	add_named_directories(s, cli_option_value(args, "data"));
	s->migration->only_named = is_protected(s) && cli_has_option(args, "data");
	if (!*replicate && !s->migration->only_named && !keeps_found)
		add_found_directories(s);
}

/* ---- the node whose data count ---- */

static void choose_source(struct service *s)
{
	struct migration *m = s->migration;
	char question[NAME_SIZE + 32];
	size_t with_data = 0;

	for (size_t i = m->n_nodes; i-- > 0;)
		if (service_sum_contents(m, i).files) {
			m->source = i;
			with_data++;
		}
	if (with_data < 2)
		return;
	fputs("Several nodes have data, and the service will use only those of one:\n",
	      s->cli->err);
	for (size_t i = 0; i < m->n_nodes; i++) {
		const struct contents sum = service_sum_contents(m, i);

		text_printf(s->cli->err, "  %s: %d files, %s, last changed %s\n", m->nodes[i],
			    (int)sum.files, text_bytes(sum.used_bytes),
			    text_timestamp(sum.changed_wall_us));
	}
	(void)snprintf(question, sizeof question, "Use the data of %s", m->nodes[m->source]);
	confirm_prompt(s->cli, "--from NODE", question);
}

/* An earlier command may have left only the mount point, and the data on some other volume. */
static void check_source(const struct service *s)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_directories; i++) {
		const struct data_directory *d = &m->directories[i];
		const struct contents *there = &d->contents[m->source];

		if (d->complete)
			continue;
		for (size_t k = 0; there->has_private_parent && k < m->n_nodes; k++)
			if (!d->contents[k].has_private_parent)
				service_refuse(
					s,
					"a directory above %s keeps other accounts out on %s, "
					"but not on %s. Create or restrict it there",
					d->path, m->nodes[m->source], m->nodes[k]);
		if (!there->bytes)
			service_refuse(
				s, "%s does not exist on %s. Create it there with the right owner",
				d->path, m->nodes[m->source]);
		if (!there->files && there->was_moved)
			service_refuse(
				s,
				"%s is empty on %s, because its data were moved to a volume of "
				"another unit, or to a deleted one. To begin without them, rename "
				"%s.before-holdfast",
				d->path, m->nodes[m->source], d->path);
	}
}

/* After a failover, the data that the status reports are on a node that is now a standby. */
static void check_owner_has_data(const struct service *s)
{
	const struct migration *m = s->migration;

	for (const struct data_directory *d = m->directories; d < m->directories + m->n_directories;
	     d++)
		for (size_t i = 0; i < m->n_nodes; i++)
			if (!d->complete && !d->contents[m->source].files && d->contents[i].files)
				service_refuse(s,
					       "%s has no files on %s, but has some on %s. To use "
					       "those, first run: holdfast group move %s %s. To "
					       "begin without them, add --from %s",
					       d->path, m->nodes[m->source], m->nodes[i],
					       field_get_string(s->plan, "group"), m->nodes[i],
					       m->nodes[m->source]);
}

/* ---- the storage ---- */

static const json_t *inspect_storage(const struct service *s, size_t node, const char *device,
				     const char *mount_point)
{
	const json_t *found = service_run_step(
		s, s->migration->nodes[node], s->unit, "inspect-storage",
		json_pack("{s:s, s:s}", "device", device, "mount_point", mount_point));

	if (!found)
		service_refuse(s, "nothing was changed, because %s cannot be used", device);
	return found;
}

/* The service may already have data on the file system, and would fail if it became full. */
static void check_free_space(const struct service *s, const json_t *storage)
{
	const struct migration *m = s->migration;
	json_int_t needed = service_sum_contents(m, m->source).used_bytes;

	if (needed > field_get_int(storage, "free_bytes"))
		service_refuse(
			s,
			"the data need %s, but %s has only %s free. Enlarge it, or delete what an "
			"interrupted copy has left in its directory " COPIES_DIRECTORY,
			text_bytes(needed), m->device,
			text_bytes(field_get_int(storage, "free_bytes")));
}

static void check_new_disk(const struct service *s)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_nodes; i++) {
		const json_t *found = inspect_storage(s, i, m->device, "");

		if (field_get_bool(found, "copying"))
			continue;
		if (!field_get_bool(found, "usable"))
			service_refuse(
				s,
				"the top directory of %s must belong to root, and be writable "
				"only by root. If it has the data of one directory, name that with "
				"--mount-point DIR, and leave out --data",
				m->device);
		/* Those may be the current data, and the node's own an outdated original. */
		if (!s->mount_point && json_object_get(found, "other_entry"))
			service_refuse(s,
				       "%s already has files, such as %s. Name the directory to "
				       "which they belong with --mount-point DIR, or delete them",
				       m->device, field_get_string(found, "other_entry"));
		if (i == m->source)
			check_free_space(s, found);
	}
}

static void use_disk_of_group(struct migration *m, const json_t *disk)
{
	m->kind = STORAGE_OF_GROUP;
	m->device = field_get_string(disk, "device");
	m->mount_point = field_get_string(disk, "mount_point");
}

/* Uses a file system of the group if only root controls it. Returns whether it does. */
static bool try_disk_of_group(struct service *s, const json_t *disk)
{
	struct migration *m = s->migration;
	const json_t *found = inspect_storage(s, m->source, field_get_string(disk, "device"),
					      field_get_string(disk, "mount_point"));
	const char *group = field_get_string(s->plan, "group");

	if (field_get_bool(found, "unmounted") && get_owner(s) &&
	    strcmp(get_owner(s), m->nodes[m->source]) != 0)
		service_refuse(s, "the data are on %s. First run: holdfast group move %s %s",
			       m->nodes[m->source], group, m->nodes[m->source]);
	if (field_get_bool(found, "unmounted"))
		service_refuse(s,
			       "the storage of group %s is not mounted. First run: "
			       "holdfast resource start %s",
			       group, field_get_string(disk, "resource"));
	if (!field_get_bool(found, "usable"))
		return false;
	use_disk_of_group(m, disk);
	check_free_space(s, found);
	return true;
}

static bool find_disk_of_group(struct service *s, const struct guard *earlier)
{
	struct migration *m = s->migration;
	const json_t *disk;

	field_each (disk, s->plan, "disks") {
		const char *device = field_get_string(disk, "device");

		if (earlier && strcmp(earlier->device, device) != 0)
			continue;
		if (m->kind == STORAGE_NEW_VOLUME && !service_is_volume(device))
			continue;
		/* A complete copy needs no mounted file system. */
		if (earlier && !service_sum_contents(m, m->source).bytes) {
			use_disk_of_group(m, disk);
			return true;
		}
		if (try_disk_of_group(s, disk))
			return true;
	}
	return false;
}

static _Noreturn void refuse_without_storage(const struct service *s)
{
	const char *group = field_get_string(s->plan, "group");

	if (json_array_size(field_get_array(s->plan, "disks")))
		service_refuse(
			s,
			"the storage of group %s cannot take another directory, because an account "
			"other than root can change its top directory. Add " NEW_STORAGE_OPTIONS,
			group);
	service_refuse(s, "group %s has no storage yet. Add " NEW_STORAGE_OPTIONS, group);
}

/* `earlier` is a guard of a move that must be continued, or NULL. */
static void choose_storage(struct service *s, const struct guard *earlier)
{
	struct migration *m = s->migration;
	const json_t *new_disk = field_get_object(s->plan, "new_disk");

	if (new_disk) {
		m->device = field_get_string(new_disk, "device");
		check_new_disk(s);
	} else if (m->kind == STORAGE_NEW_VOLUME) {
		if (!m->volume_exists && is_protected(s) && find_disk_of_group(s, earlier))
			return;
		if (!m->volume_exists && earlier)
			service_refuse_guard(s, earlier);
		if (!m->volume_exists)
			service_name_volume(s);
		service_size_volume(s);
	} else if (!find_disk_of_group(s, earlier)) {
		if (earlier)
			service_refuse_guard(s, earlier);
		refuse_without_storage(s);
	}
}

/* ---- the plan ---- */

static void set_input_of_plan(const struct service *s)
{
	const struct migration *m = s->migration;
	json_t *volumes = json_copy(m->direct_volumes), *binds = json_array();
	json_auto_t *storage = json_string(m->mount_point);

	for (size_t i = 0; i < m->n_directories; i++)
		(void)json_array_append_new(binds, json_string(m->directories[i].path));
	if (*m->volume) {
		storage = json_sprintf(STORAGE_MOUNT_POINTS "/%s", m->volume);
		(void)json_array_append_new(volumes, json_pack("{s:s, s:O}", "volume", m->volume,
							       "directory", storage));
	}
	(void)json_object_update_new(s->options, json_pack("{s:o, s:o, s:O*}", "replicas", volumes,
							   "binds", binds, "storage", storage));
}

static void accept_or_refuse_no_directory(struct service *s)
{
	if (is_protected(s) && json_array_size(field_get_array(s->plan, "mount_points")))
		service_refuse(s,
			       "these data of %s are already on the storage of its group. If it is "
			       "stopped, run: holdfast group start %s",
			       s->unit, field_get_string(s->plan, "group"));
	if (is_protected(s) || s->migration->kind == STORAGE_NEW_VOLUME)
		service_refuse(
			s,
			"no data of %s were found in /var, /srv or /opt. Name their directories: "
			"--data DIR,...",
			s->unit);
	/* The disk is still added, and can receive directories later. */
	free(s->migration);
	s->migration = NULL;
}

void service_plan_migration(struct service *s, const struct cli_args *args)
{
	struct migration *m = s->migration;
	const char *from = cli_option_value(args, "from");
	struct guards guards;

	include_all_units(s);
	guards = read_pending_guards(s);
	for (size_t i = 0; i < guards.n; i++)
		if (!from && !guards.entries[i].complete)
			from = guards.entries[i].source;
	choose_nodes(s, from);
	if (m->kind == STORAGE_NEW_VOLUME)
		service_adopt_volumes(s);
	else
		service_refuse_unused_volumes(s);
	add_guarded_directories(s, &guards);
	choose_directories(s, args);
	if (!m->n_directories && !json_array_size(m->direct_volumes)) {
		accept_or_refuse_no_directory(s);
		return;
	}
	if (!from && !(is_protected(s) && get_owner(s)))
		choose_source(s);
	else if (!from)
		check_owner_has_data(s);
	check_source(s);
	if (m->n_directories)
		choose_storage(s, guards.n ? &guards.entries[0] : NULL);
	for (size_t i = 0; i < guards.n; i++)
		if (strcmp(guards.entries[i].device, m->device) != 0)
			service_refuse_guard(s, &guards.entries[i]);
	set_input_of_plan(s);
}

static void print_directory(const struct service *s, const struct data_directory *d, FILE *out)
{
	const struct migration *m = s->migration;

	if (d->complete) {
		text_printf(out, "%s already has the data of %s, and keeps them.\n", m->device,
			    d->path);
		return;
	}
	text_printf(out, "%s will be copied from %s to %s.\n", d->path, m->nodes[m->source],
		    m->device);
	for (size_t i = 0; is_protected(s) && i < m->n_nodes; i++)
		if (i != m->source && d->contents[i].files)
			text_printf(out, "The %d files that %s has there will not be copied.\n",
				    (int)d->contents[i].files, m->nodes[i]);
}

void service_print_migration(const struct service *s, FILE *out)
{
	const struct migration *m = s->migration;
	json_t *notes;
	size_t i;

	for (i = 0; i < 2; i++)
		if (m->lacks_group[i])
			text_printf(out, "On %s, %s will become volume group %s.\n", m->nodes[i],
				    m->empty_disk, m->volume_group);
	if (*m->volume && !m->volume_exists)
		text_printf(out, "Volume %s will be created (%s).\n", m->volume,
			    text_bytes(m->volume_bytes));
	json_array_foreach (m->direct_volumes, i, notes) {
		text_printf(out, "Volume %s already has the data of %s, and keeps them.\n",
			    field_get_string(notes, "volume"),
			    field_get_string(notes, "directory"));
	}
	for (i = 0; i < m->n_directories; i++)
		print_directory(s, &m->directories[i], out);
	if (!service_sum_contents(m, m->source).bytes)
		return;
	fputs(service_is_volume(m->device)
		      ? "The originals will be kept as DIRECTORY.before-holdfast.\n"
		      : "The originals will stay on each node, below the mount points.\n",
	      out);
	fputs("The service will be stopped for the last pass of the copy.\n", out);
}

void service_describe_migration(const struct service *s, json_t *result)
{
	const struct migration *m = s->migration;
	json_t *volumes = json_array(), *directories = json_array();
	const json_t *notes;

	field_each (notes, s->options, "replicas")
		if (field_get_bool(notes, "complete") && json_object_get(notes, "directory"))
			(void)json_array_append_new(
				volumes,
				json_pack("{s:s, s:s}", "volume", field_get_string(notes, "volume"),
					  "directory", field_get_string(notes, "directory")));
	for (size_t i = 0; m && i < m->n_directories; i++) {
		const char *path = m->directories[i].path;

		(void)json_array_append_new(directories, json_string(path));
		if (service_is_volume(m->device))
			(void)json_array_append_new(volumes,
						    json_pack("{s:s, s:s}", "volume",
							      m->device + strlen(VOLUME_DEVICES),
							      "directory", path));
	}
	(void)json_object_set_new(result, "volumes", volumes);
	(void)json_object_set_new(result, "moved_data", directories);
}

void service_print_storage_advice(const struct service *s)
{
	FILE *err = s->cli->err;
	bool must_be_named = false;
	json_t *path;
	size_t i;

	if (json_array_size(field_get_array(s->plan, "mount_points")) || s->migration) {
		fputs("- Name them with --data DIR,... to move them to the storage of the group.\n",
		      err);
		return;
	}
	fputs("- Add --disk DEVICE to move the data to a shared disk that has a file system.\n"
	      "- Add --replicate to move the data to a volume, which DRBD replicates.\n",
	      err);
	json_array_foreach (s->data, i, path) {
		must_be_named |= !may_choose_directory(json_string_value(path));
	}
	if (must_be_named)
		fputs("  With either, name the directories outside /var, /srv and /opt with "
		      "--data DIR,...\n",
		      err);
}
