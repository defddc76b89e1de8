/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Dependencies between objects: detects cycles, and sorts resources into start order. */
#include "lib/config/internal.h"

#include "include/resource_type.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- cycles ---- */

struct graph {
	const struct config *config;
	enum config_section section;
	const struct config_key *key;  /* The key that lists an object's dependencies. */
	bool remaining[RESOURCES_MAX]; /* The object is in a cycle or depends on one. */
};

/* Returns the first dependency of object `i` that is still in the graph, or UINT16_MAX. */
static uint16_t first_remaining_dependency(const struct graph *graph, uint16_t i)
{
	const char *object = config_get_object(graph->config, graph->section, i);
	const uint16_t *waits = (const void *)(object + graph->key->offset);
	uint8_t n = *(const uint8_t *)(object + graph->key->aux_offset);

	for (uint8_t k = 0; k < n; k++)
		if (graph->remaining[waits[k]])
			return waits[k];
	return UINT16_MAX;
}

/* Repeatedly removes objects that have no remaining dependency, and returns the number left. */
static uint16_t remove_acyclic_objects(struct graph *graph)
{
	uint16_t n = 0, left;
	bool again = true;

	while (config_get_object(graph->config, graph->section, n))
		graph->remaining[n++] = true;
	for (left = n; again;) {
		again = false;
		for (uint16_t i = 0; i < n; i++)
			if (graph->remaining[i] &&
			    first_remaining_dependency(graph, i) == UINT16_MAX) {
				graph->remaining[i] = false;
				left--;
				again = true;
			}
	}
	return left;
}

bool config_check_cycle(const struct config *config, enum config_section section, const char *key,
			struct config_report *report)
{
	struct graph graph = {config, section, config_key_find(section, config, key), {false}};
	uint16_t left = remove_acyclic_objects(&graph), start = 0, at;
	char path[200] = "";
	int n = 0;

	if (left == 0)
		return false;
	while (!graph.remaining[start])
		start++;
	while (left-- > 0)
		/*
		 * `start` may only depend on a cycle without being part of it. After as many steps
		 * as there are remaining objects, it must be inside the cycle.
		 */
		start = first_remaining_dependency(&graph, start);
	at = start;
	do {
		n += snprintf(path + n, sizeof path - (size_t)n, "%s -> ",
			      (const char *)config_get_object(config, section, at));
		at = first_remaining_dependency(&graph, at);
	} while (at != start && n < (int)(sizeof path - NAME_SIZE - 8));
	config_error(report, section, config_get_object(config, section, start),
		     "%s creates a dependency cycle between %ss (%s%s). Remove one of these "
		     "dependencies",
		     key, config_section_to_string(section), path,
		     at == start ? (const char *)config_get_object(config, section, start) : "...");
	return true;
}

/* ---- order ---- */

struct sequence {
	uint16_t n;
	uint16_t old[RESOURCES_MAX]; /* Maps new indexes to old ones. */
	uint16_t new[RESOURCES_MAX]; /* Maps old indexes to new ones. */
	bool placed[RESOURCES_MAX];
};

static bool are_dependencies_placed(const struct resource_config *resource,
				    const struct sequence *sequence)
{
	for (uint8_t i = 0; i < resource->n_deps; i++)
		if (!sequence->placed[resource->deps[i]])
			return false;
	return true;
}

/*
 * Appends to the start order the first resource of the group whose dependencies are already in that
 * order. Returns false if no resource is left. Always taking the first eligible resource preserves
 * the order of the file wherever the dependencies allow. Only with `last` are the resources that
 * start last eligible.
 */
static bool place_next_resource(const struct config *config, uint16_t group, bool last,
				struct sequence *sequence)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != group || sequence->placed[i] ||
		    (resource->type->starts_last && !last) ||
		    !are_dependencies_placed(resource, sequence))
			continue;
		sequence->placed[i] = true;
		sequence->new[i] = sequence->n;
		sequence->old[sequence->n++] = i;
		return true;
	}
	return false;
}

static void sort_dependency_indexes(struct resource_config *resource)
{
	for (uint8_t i = 1; i < resource->n_deps; i++) {
		uint16_t moving = resource->deps[i];
		uint8_t to = i;

		for (; to > 0 && resource->deps[to - 1] > moving; to--)
			resource->deps[to] = resource->deps[to - 1];
		resource->deps[to] = moving;
	}
}

void config_sort_resources(struct config *config, struct config_report *report)
{
	_cleanup_free_ struct resource_config *sorted = NULL;
	struct sequence sequence = {.n = 0};

	if (config->n_resources == 0 ||
	    config_check_cycle(config, CONFIG_RESOURCE, "depends", report))
		return;
	for (uint16_t group = 0; group < config->n_groups; group++)
		while (place_next_resource(config, group, false, &sequence) ||
		       place_next_resource(config, group, true, &sequence))
			;
	sorted = calloc(sequence.n + 1U, sizeof *sorted);
	if (!sorted) {
		config_report_error(report, 0, "out of memory");
		return;
	}
	for (uint16_t i = 0; i < sequence.n; i++) {
		sorted[i] = config->resources[sequence.old[i]];
		for (uint8_t k = 0; k < sorted[i].n_deps; k++)
			sorted[i].deps[k] = sequence.new[sorted[i].deps[k]];
		sort_dependency_indexes(&sorted[i]);
	}
	memcpy(config->resources, sorted, sequence.n * sizeof *sorted);
}

/* ---- resources that start last ---- */

/*
 * These dependencies are given only to the core. In the configuration, they would make each new
 * resource of the group a change of the resource that starts last.
 */
unsigned int config_find_last_dependencies(const struct config *config, uint16_t group,
					   uint16_t ret[static DEPS_MAX])
{
	bool is_needed[RESOURCES_MAX] = {false};
	unsigned int n = 0;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		for (uint8_t k = 0; !r->type->starts_last && k < r->n_deps; k++)
			is_needed[r->deps[k]] = true;
	}
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group != group || r->type->starts_last || is_needed[i])
			continue;
		if (n < DEPS_MAX)
			ret[n] = i;
		n++;
	}
	return n;
}

void config_check_start_order(const struct config *config, const struct resource_config *r,
			      struct config_report *report)
{
	uint16_t deps[DEPS_MAX];

	for (uint8_t k = 0; k < r->n_deps; k++)
		if (config->resources[r->deps[k]].type->starts_last)
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" starts last. Remove it from depends",
				     config->resources[r->deps[k]].name);
	if (r->type->starts_last &&
	    config_find_last_dependencies(config, r->group, deps) > DEPS_MAX)
		config_error(report, CONFIG_RESOURCE, r,
			     "it can wait for at most %d resources on which no other resource "
			     "depends. Use depends to chain some resources of the group",
			     DEPS_MAX);
}

/* ---- nested mounts ---- */

/*
 * A file system must be mounted before any mounts and programs inside it are started, and unmounted
 * after they have stopped. In the wrong order, the outer mount hides the inner mount and data goes
 * to the wrong disk. Within a group, the functions below derive the order from the paths. Between
 * groups, the administrator must configure the order (lib/config/check_mounts.c, rule G31).
 */

void config_free_mounts(struct config_mounts **m)
{
	for (size_t i = 0; *m && i < RESOURCES_MAX; i++)
		free((*m)->path[i]);
	free(*m);
}

static const char *get_resource_string(const struct resource_config *r, const char *name)
{
	const struct config_key *key = config_key_find(CONFIG_RESOURCE, r, name);

	return key ? *(char **)config_get_field(key, (void *)(uintptr_t)r) : NULL;
}

const char *config_get_mount_point(const struct resource_config *resource)
{
	return get_resource_string(resource, "mount_point");
}

/*
 * Converts a unit name such as "srv-my\x2ddb.mount" to /srv/my-db. The caller frees the result.
 * Returns NULL for other unit types.
 */
static char *mount_unit_to_path(const char *unit)
{
	size_t n = strlen(unit), suffix = strlen(".mount"), to = 0;
	char *path;

	if (n <= suffix || strcmp(unit + n - suffix, ".mount") != 0 || !(path = malloc(n + 2)))
		return NULL;
	path[to++] = '/';
	for (size_t i = unit[0] == '-'; i < n - suffix; i++) {
		if (unit[i] == '\\' && i + 3 < n - suffix) {
			path[to++] = (char)strtoul((char[]){unit[i + 2], unit[i + 3], 0}, NULL, 16);
			i += 3;
		} else {
			path[to++] = unit[i] == '-' ? '/' : unit[i];
		}
	}
	path[to] = '\0';
	return path;
}

struct config_mounts *config_collect_mounts(const struct config *config)
{
	struct config_mounts *m = calloc(1, sizeof *m);

	for (uint16_t i = 0; m && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		const char *point = get_resource_string(r, "mount_point"),
			   *unit = get_resource_string(r, "unit");

		m->path[i] = point ? strdup(point) : unit ? mount_unit_to_path(unit) : NULL;
	}
	return m;
}

static bool resource_depends_on(const struct resource_config *r, uint16_t other)
{
	for (uint8_t k = 0; k < r->n_deps; k++)
		if (r->deps[k] == other)
			return true;
	return false;
}

/* Returns the innermost mount in the resource's group that contains `path`, or UINT16_MAX. */
static uint16_t find_enclosing_mount(const struct config *config, const struct config_mounts *m,
				     uint16_t index, const char *path)
{
	uint16_t found = UINT16_MAX;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (i != index && m->path[i] &&
		    config->resources[i].group == config->resources[index].group &&
		    config_path_is_inside(path, m->path[i]) &&
		    (found == UINT16_MAX || config_path_is_inside(m->path[i], m->path[found])))
			found = i;
	return found;
}

static void add_mount_dependency(struct config *config, const struct config_mounts *m,
				 uint16_t index, const char *path, struct config_report *report)
{
	uint16_t enclosing = find_enclosing_mount(config, m, index, path);
	struct resource_config *r = &config->resources[index];

	if (enclosing == UINT16_MAX || resource_depends_on(r, enclosing))
		return;
	if (resource_depends_on(&config->resources[enclosing], index))
		config_error(
			report, CONFIG_RESOURCE, r,
			"%.100s is on the file system of resource \"%s\", which must be mounted "
			"first. Remove \"%s\" from the depends list of that resource",
			path, config->resources[enclosing].name, r->name);
	else if (r->n_deps == DEPS_MAX)
		config_error(
			report, CONFIG_RESOURCE, r,
			"cannot add a dependency on resource \"%s\", whose file system contains "
			"%.100s: the depends list has too many entries",
			config->resources[enclosing].name, path);
	else
		r->deps[r->n_deps++] = enclosing;
}

/* Cycles are reported only later, so `seen` must end the search. */
static bool search_dependencies(const struct config *config, uint16_t from, uint16_t to, bool *seen)
{
	const struct resource_config *r = &config->resources[from];

	if (from == to)
		return true;
	if (seen[from])
		return false;
	seen[from] = true;
	for (uint8_t k = 0; k < r->n_deps; k++)
		if (search_dependencies(config, r->deps[k], to, seen))
			return true;
	return false;
}

static bool depends_indirectly(const struct config *config, uint16_t from, uint16_t to)
{
	bool seen[RESOURCES_MAX] = {0};

	return search_dependencies(config, from, to, seen);
}

/*
 * Any unit of a group may use its directories. A unit that started first would keep the original
 * open, and write below the bind mount. The last bind mount of a service depends on its others.
 */
static void add_bind_dependencies(struct config *config, uint16_t index,
				  struct config_report *report)
{
	struct resource_config *r = &config->resources[index];

	for (uint16_t i = config->n_resources; i-- > 0;) {
		const struct resource_config *bind = &config->resources[i];

		if (!bind->type->precedes_units || bind->group != r->group ||
		    depends_indirectly(config, index, i) || depends_indirectly(config, i, index))
			continue;
		if (r->n_deps == DEPS_MAX)
			config_error(
				report, CONFIG_RESOURCE, r,
				"cannot add a dependency on the bind mount \"%s\": the depends "
				"list has too many entries",
				bind->name);
		else
			r->deps[r->n_deps++] = i;
	}
}

void config_add_mount_dependencies(struct config *config, struct config_report *report)
{
	_cleanup_(config_free_mounts) struct config_mounts *m = config_collect_mounts(config);
	static const char program[] = "program ";
	char need[RESOURCE_PREREQ_SIZE];

	for (uint16_t i = 0; m && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (m->path[i])
			add_mount_dependency(config, m, i, m->path[i], report);
		if (r->type == &resource_bind)
			add_mount_dependency(config, m, i, get_resource_string(r, "source"),
					     report);
		for (unsigned int k = 0;
		     r->type->get_prerequisite && r->type->get_prerequisite(r, k, need); k++)
			if (strncmp(need, program, strlen(program)) == 0)
				add_mount_dependency(config, m, i, need + strlen(program), report);
	}
	for (uint16_t i = 0; m && i < config->n_resources; i++)
		if (config->resources[i].type->get_unit && !config->resources[i].everywhere &&
		    !m->path[i])
			add_bind_dependencies(config, i, report);
}
