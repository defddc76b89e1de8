/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: chooses the directories to move, the node whose data count, and the file
 * system that receives them. Nothing is changed here; migrate.c carries the plan out.
 */
#include "agent/operations/service/service.h"
#include "lib/util/parse.h"

#include <sys/param.h>

#define NEW_STORAGE_OPTIONS                                                                     \
	"--disk DEVICE for a shared disk with a file system, or --replicate for a volume that " \
	"DRBD replicates"

void service_read_storage_options(struct service *s)
{
	bool replicate = operation_has_option(s->op, "replicate"),
	     disk = operation_has_option(s->op, "disk");
	bool moves = replicate || operation_has_option(s->op, "data") || (disk && !s->mount_point);
	const char *size = operation_get_option(s->op, "size");
	uint64_t bytes = 0;

	if (replicate && disk)
		service_refuse_usage(s, "--replicate and --disk exclude each other");
	if (moves && operation_has_option(s->op, "clone"))
		service_refuse_usage(s, "--clone excludes --data and --replicate");
	if (!replicate && (size || operation_has_option(s->op, "volume-group") ||
			   operation_has_option(s->op, "empty-disk")))
		service_refuse_usage(s, "--size, --volume-group and --empty-disk need --replicate");
	if (!replicate && operation_has_option(s->op, "snapshots"))
		service_refuse_usage(s, "--snapshots needs --replicate");
	if (!moves && operation_has_option(s->op, "from"))
		service_refuse_usage(
			s, "--from needs --data, --replicate, or --disk without --mount-point");
	if (size && (parse_size(size, &bytes) < 0 || !bytes || bytes > INT64_MAX / 16))
		service_refuse_usage(s, "--size needs a number and a unit, such as 100G");
	if (!moves)
		return;
	s->migration = operation_require(calloc(1, sizeof *s->migration));
	if (replicate)
		s->migration->kind = STORAGE_NEW_VOLUME;
	else if (disk)
		s->migration->kind = STORAGE_NEW_DISK;
	s->migration->volume_bytes = (json_int_t)bytes;
	s->migration->volume_group = operation_get_option(s->op, "volume-group");
	s->migration->snapshots = operation_has_option(s->op, "snapshots");
	s->migration->empty_disk = operation_get_option(s->op, "empty-disk");
	s->request.binds = message_keep(json_array());
}

/* ---- nodes ---- */

/* Returns the node that runs the service's group, or NULL. */
static const char *get_owner(const struct service *s)
{
	const json_t *group = field_find_by_name(s->op->status, "groups", s->draft.group);

	return *field_get_string(group, "current") ? field_get_string(group, "current") : NULL;
}

/* Any unit of a protected service may use the data, so all of them stop for the move. */
static void include_all_units(struct service *s)
{
	json_t *units = s->draft.units;

	if (json_array_size(units) < 2)
		return;
	s->name = strings_get(units, 0);
	s->resolved = message_empty(resolution);
	service_resolve_units(s, units);
	service_redraft(s);
}

/* The first node is the likely source: that of --from, the service's owner, or this node. */
static void choose_nodes(struct service *s, const char *from)
{
	struct migration *m = s->migration;
	const json_t *nodes = s->draft.nodes;
	const char *node;
	const char *owner = s->draft.is_protected ? get_owner(s) : NULL;
	const char *first = from ?: owner ?: field_get_string(s->op->status, "self");
	size_t limit = m->kind == STORAGE_NEW_VOLUME ? 2 : NODES_MAX;

	if (from && owner && strcmp(from, owner) != 0)
		service_refuse(s,
			       "%s runs on %s. To use the data of %s, first run: "
			       "holdfast group move %s %s",
			       s->unit, owner, from, s->draft.group, from);
	if (!from && !owner && json_array_size(nodes) > limit)
		service_refuse(s,
			       "more than two nodes can run %s. Choose the data with --from NODE",
			       s->unit);
	if (from && !string_array_contains(nodes, from))
		service_refuse(s, "--from: %s cannot run the service", from);
	if (string_array_contains(nodes, first))
		m->nodes[m->n_nodes++] = first;
	each_string (node, s->draft.nodes)
		if (m->n_nodes < limit && strcmp(node, first) != 0)
			m->nodes[m->n_nodes++] = node;
	if (m->kind == STORAGE_NEW_VOLUME && m->n_nodes < 2)
		service_refuse(s, "a volume needs two nodes that can run the service");
}

/* ---- directories ---- */

static bool is_inside(const char *path, const char *directory)
{
	size_t n = strlen(directory);

	return strncmp(path, directory, n) == 0 && (!path[n] || path[n] == '/');
}

bool service_paths_overlap(const char *a, const char *b)
{
	return is_inside(a, b) || is_inside(b, a);
}

static bool is_on_storage(const struct service *s, const char *path)
{
	const char *point;

	each_string (point, s->draft.mount_points)
		if (is_inside(path, point))
			return true;
	each_item (volume, s->migration->direct_volumes)
		if (is_inside(path, volume->notes.directory))
			return true;
	return false;
}

/* Returns the directory that holds `path` on that node. */
static const char *inspect_directory(const struct service *s, size_t node, const char *path,
				     struct directory_contents *ret)
{
	const struct migration *m = s->migration;
	json_t *input = message_json(storage_request, .directory = path,
				     .format = m->kind == STORAGE_NEW_VOLUME);

	*ret = message_decode(directory_contents, service_run_step(s, m->nodes[node], s->unit,
								   "inspect-directory", input));
	if (!ret->present)
		service_refuse(s, "nothing was changed, because %s cannot be moved", path);
	return ret->directory;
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
	const char *path;

	s->chooses_directories = true;
	for (size_t i = 0; i < s->migration->n_nodes; i++)
		if (!service_find_data(s, s->migration->nodes[i]) || s->problems)
			service_refuse(
				s, "nothing was changed. Correct these problems, and repeat this "
				   "command");
	s->chooses_directories = false;
	each_string (path, s->data)
		if (may_choose_directory(path))
			(void)add_directory(s, path);
	(void)json_array_clear(s->data);
}

static void add_named_directories(struct service *s, const char *list)
{
	_cleanup_free_ char *copy = strdup(list ?: "");

	for (char *rest = copy, *word; (word = strsep(&rest, ","));)
		if (*word)
			(void)add_directory(s, word);
}

static void add_guarded_directories(struct service *s, const struct guard_list *guards)
{
	each_item (g, *guards) {
		struct data_directory *d = add_directory(s, g->directory);

		if (!d || strcmp(d->path, g->directory) != 0)
			service_refuse(s, "%s names %s, which cannot be a mount point any more",
				       g->path, g->directory);
		d->guarded = true;
		d->complete = g->complete;
	}
}

static void choose_directories(struct service *s)
{
	const char *replicate = operation_get_option(s->op, "replicate") ?: "";
	bool keeps_found = s->local_data && s->mount_point;

	add_named_directories(s, replicate);
	add_named_directories(s, operation_get_option(s->op, "data"));
	s->migration->only_named = s->draft.is_protected && operation_has_option(s->op, "data");
	if (!*replicate && !s->migration->only_named && !keeps_found)
		add_found_directories(s);
}

static bool overlaps_chosen_directory(const struct migration *m, const char *path)
{
	for (size_t i = 0; i < m->n_directories; i++)
		if (service_paths_overlap(m->directories[i].path, path))
			return true;
	return false;
}

/*
 * A package upgrade may rename a unit, and its data are still those on the storage. This adds the
 * guards that other units have on the chosen directories to guards->own, and then returns true.
 */
static bool inherit_guards(struct service *s, struct guards *guards)
{
	size_t before = guards->own.n;

	each_item (guard, guards->foreign) {
		bool is_known = false;

		each_item (own, guards->own)
			is_known |= strcmp(own->directory, guard->directory) == 0;
		if (is_known || !overlaps_chosen_directory(s->migration, guard->directory))
			continue;
		if (!guard->complete)
			service_refuse(s,
				       "%s was partly copied for %s. Undo that: "
				       "holdfast service remove %s",
				       guard->directory, guard->unit, guard->unit);
		if (s->migration->kind == STORAGE_NEW_VOLUME)
			service_adopt_volume_of_guard(s, guard);
		list_append(guards->own, *guard);
	}
	return guards->own.n > before;
}

/* ---- the node whose data count ---- */

static void choose_source(struct service *s)
{
	struct migration *m = s->migration;
	size_t with_data = 0;

	for (size_t i = m->n_nodes; i-- > 0;)
		if (service_sum_contents(m, i).files) {
			m->source = i;
			with_data++;
		}
	if (with_data < 2)
		return;
	service_warn(s, "Several nodes have data, and the service will use only those of one:");
	for (size_t i = 0; i < m->n_nodes; i++) {
		const struct directory_contents sum = service_sum_contents(m, i);

		service_warn(s, "  %s: %d files, %s, last changed %s", m->nodes[i], (int)sum.files,
			     text_bytes(sum.used_bytes), text_timestamp(sum.changed_wall_us));
	}
	operation_ask(s->op, "from NODE",
		      message_format("Use the data of %s", m->nodes[m->source]));
}

/* An earlier command may have left only the mount point, and the data on some other volume. */
static void check_source(const struct service *s)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_directories; i++) {
		const struct data_directory *d = &m->directories[i];
		const struct directory_contents *there = &d->contents[m->source];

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
static void check_files_of_standby(const struct service *s, const struct data_directory *d,
				   size_t node)
{
	const struct migration *m = s->migration;
	const char *owner = m->nodes[m->source], *standby = m->nodes[node];
	bool owner_has_files = d->contents[m->source].files > 0;

	if (d->complete || node == m->source || !d->contents[node].files)
		return;
	if (!owner_has_files || m->only_named)
		service_refuse(s,
			       "%s has %s on %s, and some on %s. To use those, first run: "
			       "holdfast group move %s %s. To do without them, add --from %s",
			       d->path, owner_has_files ? "files" : "no files", owner, standby,
			       s->draft.group, standby, owner);
}

static void check_owner_has_data(const struct service *s)
{
	for (size_t i = 0; i < s->migration->n_directories; i++)
		for (size_t node = 0; node < s->migration->n_nodes; node++)
			check_files_of_standby(s, &s->migration->directories[i], node);
}

/* ---- the storage ---- */

static struct storage_state inspect_storage(const struct service *s, size_t node,
					    const char *device, const char *mount_point)
{
	const json_t *found = service_run_step(
		s, s->migration->nodes[node], s->unit, "inspect-storage",
		message_json(storage_request, .device = device, .mount_point = mount_point));

	if (!found)
		service_refuse(s, "nothing was changed, because %s cannot be used", device);
	return message_decode(storage_state, found);
}

/* The service may already have data on the file system, and would fail if it became full. */
static void check_free_space(const struct service *s, const struct storage_state *storage)
{
	const struct migration *m = s->migration;
	json_int_t needed = service_sum_contents(m, m->source).used_bytes;

	if (needed > storage->free_bytes)
		service_refuse(
			s,
			"the data need %s, but %s has only %s free. Enlarge it, or delete what an "
			"interrupted copy has left in its directory " COPIES_DIRECTORY,
			text_bytes(needed), m->device, text_bytes(storage->free_bytes));
}

static void check_new_disk(const struct service *s)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < m->n_nodes; i++) {
		const struct storage_state found = inspect_storage(s, i, m->device, "");

		if (found.copying)
			continue;
		if (!found.usable)
			service_refuse(
				s,
				"the top directory of %s must belong to root, and be writable "
				"only by root. If it has the data of one directory, name that with "
				"--mount-point DIR, and leave out --data",
				m->device);
		/* Those may be the current data, and the node's own an outdated original. */
		if (!s->mount_point && *found.other_entry)
			service_refuse(s,
				       "%s already has files, such as %s. Name the directory to "
				       "which they belong with --mount-point DIR, or delete them",
				       m->device, found.other_entry);
		if (i == m->source)
			check_free_space(s, &found);
	}
}

static void use_disk_of_group(struct migration *m, const struct planned_disk *disk)
{
	m->kind = STORAGE_OF_GROUP;
	m->device = disk->device;
	m->mount_point = disk->mount_point;
}

/* Uses a file system of the group if only root controls it. Returns whether it does. */
static bool try_disk_of_group(struct service *s, const struct planned_disk *disk)
{
	struct migration *m = s->migration;
	const struct storage_state found =
		inspect_storage(s, m->source, disk->device, disk->mount_point);
	const char *group = s->draft.group;

	if (found.unmounted && get_owner(s) && strcmp(get_owner(s), m->nodes[m->source]) != 0)
		service_refuse(s, "the data are on %s. First run: holdfast group move %s %s",
			       m->nodes[m->source], group, m->nodes[m->source]);
	if (found.unmounted)
		service_refuse(s,
			       "the storage of group %s is not mounted. First run: "
			       "holdfast resource start %s",
			       group, disk->resource);
	if (!found.usable)
		return false;
	use_disk_of_group(m, disk);
	check_free_space(s, &found);
	return true;
}

static bool find_disk_of_group(struct service *s, const struct guard *earlier)
{
	struct migration *m = s->migration;

	each_item (disk, s->draft.disks) {
		const char *device = disk->device;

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
	const char *group = s->draft.group;

	if (s->draft.disks.n)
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

	if (s->draft.new_disk.present) {
		m->device = s->draft.new_disk.device;
		check_new_disk(s);
	} else if (m->kind == STORAGE_NEW_VOLUME) {
		if (!m->volume_exists && s->draft.is_protected && find_disk_of_group(s, earlier))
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

static void set_input_of_plan(struct service *s)
{
	const struct migration *m = s->migration;
	struct draft_request *request = &s->request;

	s->volumes = m->direct_volumes;
	each_item (volume, m->direct_volumes)
		list_append(request->replicas,
			    (struct planned_volume){.volume = volume->name,
						    .directory = volume->notes.directory});
	for (size_t i = 0; i < m->n_directories; i++)
		strings_append(request->binds, m->directories[i].path);
	request->storage = m->mount_point ?: "";
	if (*m->volume) {
		request->storage = message_format(STORAGE_MOUNT_POINTS "/%s", m->volume);
		list_append(request->replicas,
			    (struct planned_volume){.volume = m->volume,
						    .directory = request->storage});
	}
}

static void accept_or_refuse_no_directory(struct service *s)
{
	if (s->draft.is_protected && json_array_size(s->draft.mount_points))
		service_refuse(s,
			       "these data of %s are already on the storage of its group. If it is "
			       "stopped, run: holdfast group start %s",
			       s->unit, s->draft.group);
	if (s->draft.is_protected || s->migration->kind == STORAGE_NEW_VOLUME)
		service_refuse(
			s,
			"no data of %s were found in /var, /srv or /opt. Name their directories: "
			"--data DIR,...",
			s->unit);
	/* The disk is still added, and can receive directories later. */
	free(s->migration);
	s->migration = NULL;
}

void service_plan_migration(struct service *s)
{
	struct migration *m = s->migration;
	const char *from = operation_get_option(s->op, "from");
	struct guards guards;

	include_all_units(s);
	guards = service_read_pending_guards(s);
	if (guards.silent_node)
		service_refuse(
			s,
			"data can move only while %s is online, and has this version of Holdfast",
			guards.silent_node);
	each_item (guard, guards.own)
		if (!from && !guard->complete)
			from = guard->source;
	choose_nodes(s, from);
	if (m->kind == STORAGE_NEW_VOLUME)
		service_adopt_volumes(s);
	else
		service_refuse_unused_volumes(s);
	do {
		m->n_directories = 0;
		add_guarded_directories(s, &guards.own);
		choose_directories(s);
	} while (inherit_guards(s, &guards));
	if (!m->n_directories && !m->direct_volumes.n) {
		accept_or_refuse_no_directory(s);
		return;
	}
	if (!from && !(s->draft.is_protected && get_owner(s)))
		choose_source(s);
	else if (!from)
		check_owner_has_data(s);
	check_source(s);
	if (m->n_directories)
		choose_storage(s, guards.own.items);
	each_item (guard, guards.own)
		if (strcmp(guard->device, m->device) != 0)
			service_refuse_guard(s, guard);
	set_input_of_plan(s);
}

static void print_directory(const struct service *s, const struct data_directory *d, json_t *out)
{
	const struct migration *m = s->migration;

	if (d->complete) {
		plan_add_line(out, "%s already has the data of %s, and keeps them.", m->device,
			      d->path);
		return;
	}
	plan_add_line(out, "%s will be copied from %s to %s.", d->path, m->nodes[m->source],
		      m->device);
	for (size_t i = 0; s->draft.is_protected && i < m->n_nodes; i++)
		if (i != m->source && d->contents[i].files)
			plan_add_line(out, "The %d files that %s has there will not be copied.",
				      (int)d->contents[i].files, m->nodes[i]);
}

void service_print_migration(const struct service *s, json_t *out)
{
	const struct migration *m = s->migration;

	for (size_t i = 0; i < 2; i++)
		if (m->lacks_group[i])
			plan_add_line(out, "On %s, %s will become volume group %s.", m->nodes[i],
				      m->empty_disk, m->volume_group);
	for (size_t i = 0; i < 2; i++)
		if (m->lacks_pool[i])
			plan_add_line(out, "On %s, thin pool %s/%s will be created (%s).",
				      m->nodes[i], m->volume_group, m->thin_pool,
				      text_bytes(m->pool_bytes));
	if (*m->volume && !m->volume_exists)
		plan_add_line(out, "Volume %s will be created (%s)%s.", m->volume,
			      text_bytes(m->volume_bytes),
			      m->snapshots ? ", and can have snapshots" : "");
	each_item (volume, m->direct_volumes)
		plan_add_line(out, "Volume %s already has the data of %s, and keeps them.",
			      volume->name, volume->notes.directory);
	for (size_t i = 0; i < m->n_directories; i++)
		print_directory(s, &m->directories[i], out);
	if (!service_sum_contents(m, m->source).bytes)
		return;
	plan_add_line(out,
		      service_is_volume(m->device)
			      ? "The originals will be kept as DIRECTORY.before-holdfast."
			      : "The originals will stay on each node, below the mount points.");
	plan_add_line(out, "The service will be stopped for the last pass of the copy.");
}

void service_advise_on_storage(const struct service *s)
{
	bool must_be_named = false;
	const char *path;

	if (json_array_size(s->draft.mount_points) || s->migration) {
		service_warn(s, "- Name them with --data DIR,... to move them to the storage of "
				"the group.");
		return;
	}
	service_warn(
		s, "- Add --disk DEVICE to move the data to a shared disk that has a file system.");
	service_warn(s, "- Add --replicate to move the data to a volume, which DRBD replicates.");
	each_string (path, s->data)
		must_be_named |= !may_choose_directory(path);
	if (must_be_named)
		service_warn(s,
			     "  With either, name the directories outside /var, /srv and /opt with "
			     "--data DIR,...");
}
