/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the containers of a unit that calls Docker, Podman or Compose. */
#include "lib/resource/guest.h"
#include "agent/operations/steps/standby.h"

#include <string.h>

#define ENGINE_TIMEOUT_US (20 * USEC_PER_SEC)
/* The monitor has 8 s, and must have time left to ask the kernel. */
#define CHECK_TIMEOUT_US (5 * USEC_PER_SEC)
#define PROJECT_LABEL	 "com.docker.compose.project"
/* Prints one object for each container. The names of the fields are those of both engines. */
#define INSPECT_ALL                                                                            \
	"ids=$(\"$0\" ps --all --quiet) || exit; [ -z \"$ids\" ] || \"$0\" container inspect " \
	"--format '{\"name\": {{json .Name}}, \"image\": {{json .Config.Image}}, "             \
	"\"labels\": {{json .Config.Labels}}, \"status\": {{json .State.Status}}, "            \
	"\"pid\": {{.State.Pid}}, \"exit_code\": {{.State.ExitCode}}, "                        \
	"\"restart\": {{json .HostConfig.RestartPolicy.Name}}, \"mounts\": {{json .Mounts}}, " \
	"\"ports\": {{json .NetworkSettings.Ports}}}' $ids || :"

/* The call of an engine in a unit's ExecStart=. */
struct engine_call {
	json_t *words;	    /* from the engine's client to the end of the command lines */
	const char *engine; /* "docker" or "podman"; NULL if the unit calls neither */
	bool compose;
};

static void free_call(struct engine_call *call)
{
	json_decref(call->words);
}

static const char *get_word(const struct engine_call *call, size_t i)
{
	return strings_get(call->words, i);
}

static bool has_word(const struct engine_call *call, const char *word)
{
	return string_array_contains(call->words, word);
}

static struct engine_call find_call(const char *unit)
{
	static const char *const clients[][2] = {{"docker", "docker"},
						 {"docker-compose", "docker"},
						 {"podman", "podman"},
						 {"podman-compose", "podman"}};
	struct engine_call call = {.words = unit_list_start_words(unit)};

	for (; json_array_size(call.words); (void)json_array_remove(call.words, 0))
		for (size_t i = 0; i < sizeof clients / sizeof *clients; i++) {
			if (strcmp(basename(get_word(&call, 0)), clients[i][0]) != 0)
				continue;
			call.compose = strchr(clients[i][0], '-') || has_word(&call, "compose");
			if (call.compose || has_word(&call, "run") || has_word(&call, "start"))
				call.engine = clients[i][1];
			return call;
		}
	return call;
}

/* Returns the value of the first option with one of these names, or NULL. */
static const char *get_option(const struct engine_call *call, const char *name, const char *letter)
{
	size_t n = strlen(name);

	for (size_t i = 1; i < json_array_size(call->words); i++) {
		const char *word = get_word(call, i);

		if (strcmp(word, name) == 0 || (letter && strcmp(word, letter) == 0))
			return get_word(call, i + 1);
		if (strncmp(word, name, n) == 0 && word[n] == '=')
			return word + n + 1;
	}
	return NULL;
}

/* ---- which containers belong to the unit ---- */

/* Returns the directory of the unit's Compose project, which the caller frees, or NULL. */
static char *resolve_project_directory(const char *unit, const struct engine_call *call)
{
	const char *option = get_option(call, "--project-directory", NULL);
	const char *file = option ? NULL : get_option(call, "--file", "-f");
	char full[PATH_MAX];

	(void)unit_make_full_path(unit, option ?: file ?: "", full);
	if (file)
		*basename(full) = '\0';
	return realpath(full, NULL);
}

static bool is_project_directory(const char *unit, const struct engine_call *call, const char *path)
{
	_cleanup_free_ char *ours = resolve_project_directory(unit, call);
	_cleanup_free_ char *theirs = realpath(path, NULL);

	return ours && theirs && strcmp(ours, theirs) == 0;
}

static bool belongs_to_unit(const char *unit, const struct engine_call *call,
			    const struct container *container)
{
	const json_t *labels = container->labels;
	const char *project = call->compose ? get_option(call, "--project-name", "-p") : NULL;

	if (field_equals(labels, "PODMAN_SYSTEMD_UNIT", unit))
		return true;
	/* `compose run` creates a container for one command of an administrator. */
	if (field_equals(labels, "com.docker.compose.oneoff", "True"))
		return false;
	if (project)
		return field_equals(labels, PROJECT_LABEL, project);
	if (call->compose)
		return is_project_directory(unit, call,
					    field_get_string(labels, PROJECT_LABEL ".working_dir"));
	if (get_option(call, "--name", NULL))
		return strcmp(container->name, get_option(call, "--name", NULL)) == 0;
	return has_word(call, has_word(call, "run") ? container->image : container->name);
}

bool container_is_engine_unit(const char *unit)
{
	_cleanup_(free_call) struct engine_call call = find_call(unit);

	return call.engine;
}

/* A query would start a stopped Docker daemon through its socket unit. */
static bool is_engine_stopped(const struct engine_call *call)
{
	return strcmp(call->engine, "docker") == 0 &&
	       strcmp(unit_get_string("docker.service", UNIT_INTERFACE, "LoadState"), "loaded") ==
		       0 &&
	       !unit_is_running("docker.service");
}

/*
 * Returns false if the engine has not answered. This runs the installed client, and never the one
 * in the unit's command line, which may be meant to run as another account.
 */
static bool ask_engine(const char *unit, const struct engine_call *call, uint64_t timeout_us,
		       struct container_list *ret)
{
	json_auto_t *command =
		json_pack("[s, s, s, s]", "/bin/sh", "-c", INSPECT_ALL, call->engine);
	_cleanup_free_ char *output = NULL;
	const char *user = unit_get_string(unit, SERVICE_INTERFACE, "User"), *line;

	if (!application_run(command, *user ? user : NULL, timeout_us, false, &output))
		return false;
	for (char *rest = output; (line = strsep(&rest, "\n"));) {
		json_t *values = json_loads(line, 0, NULL);
		struct container container;

		if (!values)
			continue;
		container = message_decode(container, message_keep(values));
		container.name += *container.name == '/';
		if (belongs_to_unit(unit, call, &container))
			list_append(*ret, container);
	}
	return true;
}

bool container_find_all(const char *unit, struct container_list *ret)
{
	_cleanup_(free_call) struct engine_call call = find_call(unit);

	*ret = (struct container_list){0};
	if (!call.engine || is_engine_stopped(&call))
		return true;
	return ask_engine(unit, &call, ENGINE_TIMEOUT_US, ret);
}

/* ---- restart policies ---- */

static bool restarts(const char *policy)
{
	return policy && *policy && strcmp(policy, "no") != 0 && strcmp(policy, "none") != 0 &&
	       strcmp(policy, "never") != 0;
}

const char *container_find_restart_policy(const char *unit)
{
	_cleanup_(free_call) struct engine_call call = find_call(unit);
	const char *option = call.engine ? get_option(&call, "--restart", NULL) : NULL;
	struct container_list containers;

	if (restarts(option))
		return message_format("its command has the restart policy %s", option);
	(void)container_find_all(unit, &containers);
	each_item (container, containers)
		if (restarts(container->restart))
			return message_format("its container %s has the restart policy %s",
					      container->name, container->restart);
	return "";
}

/* ---- the monitor ---- */

bool container_needs_monitor(const char *unit)
{
	_cleanup_(free_call) struct engine_call call = find_call(unit);

	return call.engine &&
	       (call.compose || !*unit_get_string(unit, SERVICE_INTERFACE, "ControlGroup") ||
		strcmp(unit_get_string(unit, SERVICE_INTERFACE, "Type"), "oneshot") == 0);
}

/* Returns the key of the unit's containers (guest.h), or NULL if only the engine knows them. */
static json_t *make_guest_key(const char *unit, const struct engine_call *call)
{
	const char *project = get_option(call, "--project-name", "-p");
	const char *name = get_option(call, "--name", NULL);
	_cleanup_free_ char *directory = NULL;

	if (strcmp(call->engine, "docker") != 0 &&
	    (call->compose || *unit_get_string(unit, SERVICE_INTERFACE, "User")))
		return NULL;
	if (!call->compose)
		return name ? json_sprintf("%s/%s", call->engine, name) : NULL;
	if (project)
		return json_sprintf("project/%s", project);
	directory = resolve_project_directory(unit, call);
	return directory ? json_sprintf("compose%s/%s", directory,
					basename(get_option(call, "--file", "-f") ?: ""))
			 : NULL;
}

enum containers_state container_get_state(const char *unit)
{
	struct container_list containers;

	if (!container_find_all(unit, &containers))
		return CONTAINERS_UNKNOWN;
	each_item (container, containers)
		if (container->pid > 0)
			return CONTAINERS_RUNNING;
	return CONTAINERS_STOPPED;
}

/*
 * Containers serve without their engine, and a restart would need the engine to stop them. Its
 * silence therefore fails the check only if the containers are known to be gone.
 */
static int check_without_engine(const char *unit, const struct engine_call *call)
{
	json_auto_t *key = make_guest_key(unit, call);
	_cleanup_free_ struct guest *guests = NULL;
	size_t n = 0;

	if (!key || guest_find_running(json_string_value(key), &guests, &n) < 0 || n > 0)
		return EXIT_SUCCESS;
	puts("no container of the unit runs, and the container engine has not answered");
	return EXIT_FAILURE;
}

int container_check_main(int argc, char **argv)
{
	_cleanup_(free_call) struct engine_call call = find_call(argc == 2 ? argv[1] : "");
	struct container_list containers = {0};
	bool any_runs = false;

	if (call.engine && (is_engine_stopped(&call) ||
			    !ask_engine(argv[1], &call, CHECK_TIMEOUT_US, &containers)))
		return check_without_engine(argv[1], &call);
	each_item (container, containers) {
		if (strcmp(container->status, "running") == 0) {
			any_runs = true;
		} else if (strcmp(container->status, "exited") != 0 || container->exit_code) {
			printf("container %s does not run (%s, exit code %d)\n", container->name,
			       container->status, (int)container->exit_code);
			return EXIT_FAILURE;
		}
	}
	if (!any_runs)
		puts("no container of the unit runs");
	return any_runs ? EXIT_SUCCESS : EXIT_FAILURE;
}
