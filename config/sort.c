/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Objects that wait for others of their kind: there are no circles, and resources stand in an order
 * in which they can be started. */
#include "config/internal.h"

#include "include/resource.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- circles ---- */

struct graph {
	const struct config *config;
	enum config_section section;
	const struct config_key *key; /* the list of those that an object waits for */
	bool left[RESOURCES_MAX];     /* in a circle, or leads to one */
};

/* The first that `i` waits for of those that are left; UINT16_MAX: none. */
static uint16_t next_left(const struct graph *graph, uint16_t i)
{
	const char *object = config_object(graph->config, graph->section, i);
	const uint16_t *waits = (const void *)(object + graph->key->offset);
	uint8_t n = *(const uint8_t *)(object + graph->key->beside);

	for (uint8_t k = 0; k < n; k++)
		if (graph->left[waits[k]])
			return waits[k];
	return UINT16_MAX;
}

/* Takes away one after the other that waits for none of those that are left. */
static uint16_t peel(struct graph *graph)
{
	uint16_t n = 0, left;
	bool again = true;

	while (config_object(graph->config, graph->section, n))
		graph->left[n++] = true;
	for (left = n; again;) {
		again = false;
		for (uint16_t i = 0; i < n; i++)
			if (graph->left[i] && next_left(graph, i) == UINT16_MAX) {
				graph->left[i] = false;
				left--;
				again = true;
			}
	}
	return left;
}

bool config_check_circle(const struct config *config, enum config_section section, const char *key,
			 struct config_report *report)
{
	struct graph graph = {config, section, config_key_find(section, config, key), {false}};
	uint16_t left = peel(&graph), start = 0, at;
	char path[200] = "";
	int n = 0;

	if (left == 0)
		return false;
	while (!graph.left[start])
		start++;
	while (left-- > 0)
		start = next_left(&graph, start); /* now it is surely inside */
	at = start;
	do {
		n += snprintf(path + n, sizeof path - (size_t)n, "%s -> ",
			      (const char *)config_object(config, section, at));
		at = next_left(&graph, at);
	} while (at != start && n < (int)(sizeof path - NAME_SIZE - 8));
	config_error(
		report, section, config_object(config, section, start),
		"%s makes %ss wait for each other in a circle (%s%s). Remove one of these waits",
		key, config_section_to_string(section), path,
		at == start ? (const char *)config_object(config, section, start) : "...");
	return true;
}

/* ---- order ---- */

struct sequence {
	uint16_t n;
	uint16_t old[RESOURCES_MAX]; /* in the new order, the old indexes */
	uint16_t new[RESOURCES_MAX]; /* the reverse */
	bool placed[RESOURCES_MAX];
};

static bool ready(const struct resource_config *resource, const struct sequence *sequence)
{
	for (uint8_t i = 0; i < resource->n_deps; i++)
		if (!sequence->placed[resource->deps[i]])
			return false;
	return true;
}

/* Places the first resource of the group that can be started next. Taking the first one each time
 * keeps the order of the file wherever no dependency speaks against it. */
static bool place_next(const struct config *config, uint16_t group, struct sequence *sequence)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != group || sequence->placed[i] || !ready(resource, sequence))
			continue;
		sequence->placed[i] = true;
		sequence->new[i] = sequence->n;
		sequence->old[sequence->n++] = i;
		return true;
	}
	return false;
}

static void sort_deps(struct resource_config *resource)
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
	    config_check_circle(config, CONFIG_RESOURCE, "depends", report))
		return;
	for (uint16_t group = 0; group < config->n_groups; group++)
		while (place_next(config, group, &sequence))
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
		sort_deps(&sorted[i]);
	}
	memcpy(config->resources, sorted, sequence.n * sizeof *sorted);
}

/* ---- file systems in one another ---- */

/*
 * File systems that are mounted in one another, and programs that lie on one. What is around has to
 * be there first, and to go last: else the inner one is hidden, and data land on the wrong disk.
 * Within a group the paths tell that order; between groups it has to be configured (rule G31).
 */

/* By resource: where it mounts something; NULL: nowhere. */
struct mounts {
	char *path[RESOURCES_MAX];
};

static void free_mounts(struct mounts **m)
{
	for (size_t i = 0; *m && i < RESOURCES_MAX; i++)
		free((*m)->path[i]);
	free(*m);
}

static const char *text_of(const struct resource_config *r, const char *name)
{
	const struct config_key *key = config_key_find(CONFIG_RESOURCE, r, name);

	return key ? *(char **)config_field(key, (void *)(uintptr_t)r) : NULL;
}

const char *config_mount_point(const struct resource_config *resource)
{
	return text_of(resource, "mount_point");
}

/* "srv-my\x2ddb.mount" is mounted on /srv/my-db. Allocated; NULL: it is another unit. */
static char *path_of_unit(const char *unit)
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

static struct mounts *find_mounts(const struct config *config)
{
	struct mounts *m = calloc(1, sizeof *m);

	for (uint16_t i = 0; m && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		const char *point = text_of(r, "mount_point"), *unit = text_of(r, "unit");

		m->path[i] = point ? strdup(point) : unit ? path_of_unit(unit) : NULL;
	}
	return m;
}

static bool is_inside(const char *path, const char *outer)
{
	size_t n = strcmp(outer, "/") == 0 ? 0 : strlen(outer);

	return strncmp(path, outer, n) == 0 && path[n] == '/' && path[n + 1];
}

/* ---- within a group ---- */

static bool depends_on(const struct resource_config *r, uint16_t other)
{
	for (uint8_t k = 0; k < r->n_deps; k++)
		if (r->deps[k] == other)
			return true;
	return false;
}

/* The innermost mount of its group in which `path` lies; UINT16_MAX: none. */
static uint16_t find_around(const struct config *config, const struct mounts *m, uint16_t index,
			    const char *path)
{
	uint16_t found = UINT16_MAX;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (i != index && m->path[i] &&
		    config->resources[i].group == config->resources[index].group &&
		    is_inside(path, m->path[i]) &&
		    (found == UINT16_MAX || is_inside(m->path[i], m->path[found])))
			found = i;
	return found;
}

static void put_behind(struct config *config, const struct mounts *m, uint16_t index,
		       const char *path, struct config_report *report)
{
	uint16_t around = find_around(config, m, index, path);
	struct resource_config *r = &config->resources[index];

	if (around == UINT16_MAX || depends_on(r, around))
		return;
	if (depends_on(&config->resources[around], index))
		config_error(report, CONFIG_RESOURCE, r,
			     "%.100s is on the file system of resource \"%s\", which must be "
			     "mounted first. Remove \"%s\" from its depends",
			     path, config->resources[around].name, r->name);
	else if (r->n_deps == DEPS_MAX)
		config_error(report, CONFIG_RESOURCE, r,
			     "depends has no room for \"%s\", on whose file system %.100s is",
			     config->resources[around].name, path);
	else
		r->deps[r->n_deps++] = around;
}

void config_order_mounts(struct config *config, struct config_report *report)
{
	_cleanup_(free_mounts) struct mounts *m = find_mounts(config);
	static const char program[] = "program ";
	char need[RESOURCE_NEED_SIZE];

	for (uint16_t i = 0; m && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (m->path[i])
			put_behind(config, m, i, m->path[i], report);
		for (unsigned int k = 0; r->type->need && r->type->need(r, k, need); k++)
			if (strncmp(need, program, strlen(program)) == 0)
				put_behind(config, m, i, need + strlen(program), report);
	}
}

/* ---- between groups ---- */

static bool share_a_node(const struct config *config, uint16_t a, uint16_t b)
{
	const struct group_config *group = &config->groups[a], *other = &config->groups[b];
	bool share = false;

	for (uint8_t i = 0; i < group->n_nodes; i++)
		share |= memchr(other->nodes, group->nodes[i], other->n_nodes) != NULL;
	for (uint8_t x = 0; x < config->n_exclusions; x++) {
		const struct exclusion_config *rule = &config->exclusions[x];

		if (rule->absolute && rule->groups[a / 8] & 1 << a % 8 &&
		    rule->groups[b / 8] & 1 << b % 8)
			return false;
	}
	return share;
}

/* Rule G21: it runs only where the other one does, and stops before it. */
static bool follows(const struct config *config, uint16_t group, uint16_t other)
{
	bool with[GROUPS_MAX] = {false}, again = true;

	with[group] = true;
	while (again) {
		again = false;
		for (uint16_t g = 0; g < config->n_groups; g++) {
			const struct group_config *at = &config->groups[g];

			if (!with[g] || !at->start_same_node || at->start_wait_continue)
				continue;
			for (uint8_t k = 0; k < at->n_start_after; k++) {
				again |= !with[at->start_after[k]];
				with[at->start_after[k]] = true;
			}
		}
	}
	return with[other];
}

static void check_pair(const struct config *config, const struct mounts *m, uint16_t inner,
		       uint16_t outer, struct config_report *report)
{
	const struct resource_config *r = &config->resources[inner];
	const struct resource_config *around = &config->resources[outer];
	bool same = strcmp(m->path[inner], m->path[outer]) == 0;

	if (same && r->group == around->group && inner > outer)
		config_error(report, CONFIG_RESOURCE, r, "resource \"%s\" has the same mount_point",
			     around->name);
	if (r->group == around->group || !share_a_node(config, r->group, around->group))
		return;
	if (same && inner > outer)
		config_error(report, CONFIG_RESOURCE, r,
			     "resource \"%s\" of group \"%s\" has the same mount_point. Choose "
			     "another one, or keep the groups on different nodes (exclusions)",
			     around->name, config->groups[around->group].name);
	if (is_inside(m->path[inner], m->path[outer]) && !follows(config, r->group, around->group))
		config_error(
			report, CONFIG_RESOURCE, r,
			"%.100s is on the file system of group \"%s\" (resource \"%s\"), which "
			"can be on another node. Put both in one group, or set start_after = "
			"\"%s\" and start_after_same_node = true",
			m->path[inner], config->groups[around->group].name, around->name,
			config->groups[around->group].name);
}

void config_check_mounts(const struct config *config, struct config_report *report)
{
	_cleanup_(free_mounts) struct mounts *m = find_mounts(config);

	for (uint16_t i = 0; m && i < config->n_resources; i++)
		for (uint16_t k = 0; m->path[i] && k < config->n_resources; k++)
			if (k != i && m->path[k])
				check_pair(config, m, i, k, report);
}
