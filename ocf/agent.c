/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the agent, and tells it what Pacemaker would. */
#include "include/proc.h"
#include "ocf/ocf.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define META	  "OCF_RESKEY_CRM_meta_"
#define TOOLS	  "pacemaker" /* the folder beside this program */
#define LIST_SIZE 2048

static void set_meta(const char *name, const char *value)
{
	char variable[128];

	(void)snprintf(variable, sizeof variable, META "%s", name);
	(void)setenv(variable, value, 1);
}

static void set_number(const char *name, size_t n)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%zu", n);
	set_meta(name, text);
}

int agent_prepare(struct ocf *o)
{
	char tools[PATH_MAX], path[2 * PATH_MAX];
	const char *before = getenv("PATH");
	const json_t *node;
	size_t i;
	int r = program_find(TOOLS, tools);

	if (r < 0)
		return ocf_fail(o, r, "the folder %s of Holdfast is not installed", TOOLS);
	(void)snprintf(path, sizeof path, "%s:%s", tools, before ? before : "/usr/bin");
	if (setenv("PATH", path, 1) < 0 || setenv("HA_SBIN_DIR", tools, 1) < 0 ||
	    setenv("SHELL", "/bin/bash", 1) <
		    0 || /* ocf-shellfuncs gives it what only bash reads */
	    setenv("OCF_RESKEY_crm_feature_set", "3.16.2", 1) < 0)
		return ocf_fail(o, -ENOMEM, "no memory");
	json_array_foreach (o->nodes, i, node)
		if (strcmp(json_string_value(node), o->self) == 0)
			set_number("clone", i);
	set_number("clone_max", json_array_size(o->nodes));
	set_number("clone_node_max", 1);
	set_meta("globally_unique", "false");
	set_meta("notify", "true");
	if (!o->promotable)
		return 0;
	set_number("master_max", 1);
	set_number("master_node_max", 1);
	set_number("promoted_max", 1);
	set_number("promoted_node_max", 1);
	return 0;
}

/* Through a pipe, as under Pacemaker. */
static void hand_on(const char *data, size_t n, void *)
{
	(void)fwrite(data, 1, n, stderr);
}

/* A monitor without an interval would be a probe, at which agents reset their scores. */
int agent_run(struct ocf *o, const char *action)
{
	const char *interval = strcmp(action, "monitor") == 0 ? getenv(OCF_ENV_MONITOR) : NULL;
	char *argv[] = {o->agent, (char *)(uintptr_t)action, NULL};
	struct proc_program program = {.argv = argv, .ends_with_us = true, .in_our_group = true};
	struct proc_watch watch;

	set_meta("interval", interval ? interval : "0");
	if (o->promotable)
		set_meta("role", field_bool(o->memory, "promoted") ? "Promoted" : "Unpromoted");
	program.env = environ;
	proc_watch_start(&watch, &program, &(struct proc_output){.take = hand_on});
	proc_watch_wait(&watch);
	if (watch.end.how == PROC_EXITED)
		return watch.end.code;
	(void)fprintf(stderr, OCF_REASON "%s\n", watch.end.text);
	return 1;
}

/* ---- notifications ---- */

static bool is_promoted(const struct ocf *o, const char *node)
{
	return strcmp(node, o->self) == 0 ? field_bool(o->memory, "promoted")
					  : strcmp(node, scene_promoted(SCENE(o))) == 0;
}

/* pgsql forgets that it was promoted if there is no other one. So each counts that could be
 * promoted next, also one of which this node has heard nothing. */
static bool is_unpromoted(const struct ocf *o, const char *node, const struct operation *operation)
{
	if (is_promoted(o, node))
		return false;
	return scene_is_active(SCENE(o), node) ||
	       (strcmp(operation->action, "demote") == 0 && strcmp(node, operation->node) != 0 &&
		!values_get(o->values, FOREVER(node, VALUE_BEHIND)));
}

static bool is_in(const struct ocf *o, const char *list, const char *node,
		  const struct operation *operation)
{
	if (strcmp(list, "master") == 0 || strcmp(list, "promoted") == 0)
		return is_promoted(o, node);
	if (strcmp(list, "slave") == 0 || strcmp(list, "unpromoted") == 0)
		return o->promotable && is_unpromoted(o, node, operation);
	if (strcmp(list, "active") == 0)
		return scene_is_active(SCENE(o), node);
	if (strcmp(list, "inactive") == 0)
		return !scene_is_active(SCENE(o), node);
	if (strcmp(list, "available") == 0)
		return scene_is_member(SCENE(o), node);
	return strcmp(list, "all") == 0 ||
	       (strcmp(list, operation->action) == 0 && strcmp(node, operation->node) == 0);
}

static void add_word(char list[static LIST_SIZE], const char *word)
{
	size_t n = strlen(list);

	(void)snprintf(list + n, LIST_SIZE - n, "%s%s", n ? " " : "", word);
}

/* An empty list is one space. */
static void set_list(const struct ocf *o, const char *list, const struct operation *operation)
{
	char nodes[LIST_SIZE] = "", instances[LIST_SIZE] = "", name[96];
	const json_t *node;
	size_t i;

	json_array_foreach (o->nodes, i, node) {
		if (!is_in(o, list, json_string_value(node), operation))
			continue;
		add_word(nodes, json_string_value(node));
		(void)snprintf(name, sizeof name, "%s:%zu", o->resource, i);
		add_word(instances, name);
	}
	(void)snprintf(name, sizeof name, "notify_%s_uname", list);
	set_meta(name, *nodes ? nodes : " ");
	(void)snprintf(name, sizeof name, "notify_%s_resource", list);
	set_meta(name, *instances ? instances : " ");
}

void agent_notify(struct ocf *o, const char *type, const struct operation *operation)
{
	static const char *const lists[] = {"start",  "stop",	  "promote",   "demote",
					    "master", "promoted", "slave",     "unpromoted",
					    "active", "inactive", "available", "all"};

	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		set_list(o, lists[i], operation);
	if (!type)
		return;
	set_meta("notify_type", type);
	set_meta("notify_operation", operation->action);
	(void)agent_run(o, "notify");
	(void)unsetenv(META "notify_type");
	(void)unsetenv(META "notify_operation");
}

static bool tell_both(struct ocf *o, const char *action, const char *node)
{
	if (!*node || strcmp(node, o->self) == 0)
		return false;
	agent_notify(o, "pre", &(struct operation){action, node});
	agent_notify(o, "post", &(struct operation){action, node});
	return true;
}

/* One that is being demoted may still send what it has. */
static const char *promoted_one(const struct ocf *o)
{
	const char *was = field_string(o->memory, "promoted_one");

	if (!o->promotable)
		return "";
	return scene_is_demoting(SCENE(o), was) ? was : scene_promoted(SCENE(o));
}

void agent_is_told(struct ocf *o)
{
	const char *promoted = o->promotable ? scene_promoted(SCENE(o)) : "";
	json_t *active = json_array(), *node;
	size_t i;

	json_array_foreach (o->nodes, i, node)
		if (scene_is_active(SCENE(o), json_string_value(node)))
			(void)json_array_append(active, node);
	(void)json_object_set_new(o->memory, "active", active);
	(void)json_object_set_new(o->memory, "promoted_one", json_string(promoted_one(o)));
	if (!*promoted)
		return;
	(void)json_object_set_new(o->memory, "last_promoted", json_string(promoted));
	(void)json_object_del(o->memory, "fell");
}

int agent_follows(struct ocf *o, const char *node)
{
	return cluster_keep(
		o, change_one,
		&(struct setting){{LIFETIME_REBOOT, o->self, VALUE_FOLLOWS}, *node ? node : NULL});
}

/* In the order of Pacemaker. */
bool agent_catch_up(struct ocf *o)
{
	const char *was = field_string(o->memory, "promoted_one");
	const char *is = promoted_one(o);
	bool other = strcmp(was, is) != 0, any = other && tell_both(o, "demote", was);
	const json_t *name;
	size_t i;

	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool active = scene_is_active(SCENE(o), node);

		if (active != names_have(field_array(o->memory, "active"), node))
			any |= tell_both(o, active ? "start" : "stop", node);
	}
	if (agent_follows(o, is) < 0)
		return any; /* it is told again */
	any |= other && tell_both(o, "promote", is);
	agent_is_told(o);
	return any;
}
