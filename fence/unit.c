/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "fence/unit.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

char *const fence_environment[4] = {(char[]){"PATH=/usr/sbin:/usr/bin:/sbin:/bin"},
				    (char[]){"HOME=/root"}, (char[]){"LC_ALL=C.UTF-8"}};

static const char *base_name(const char *agent)
{
	const char *slash = strrchr(agent, '/');

	return slash ? slash + 1 : agent;
}

static bool is_own(const char *agent)
{
	static const char own[] = "fence_holdfast_";

	return strncmp(base_name(agent), own, sizeof own - 1) == 0;
}

enum fence_unit_kind fence_unit_kind(const char *agent)
{
	const char *name = base_name(agent);

	if (strcmp(name, "fence_holdfast_script") == 0)
		return FENCE_UNIT_SCRIPT;
	if (strcmp(name, "fence_holdfast_scsi") ==
	    0) /* it switches no power, as its metadata say */
		return FENCE_UNIT_FOREIGN;
	return is_own(agent) ? FENCE_UNIT_OWN : FENCE_UNIT_FOREIGN;
}

bool fence_unit_has_inband(const struct fence_unit *unit)
{
	return strcmp(base_name(unit->device->agent), "fence_holdfast_ipmi") == 0;
}

int fence_unit_find_agent(const char *agent, char ret_path[PATH_MAX], char *why, size_t size)
{
	static const char *const folders[] = {"/usr/libexec/holdfast", "/usr/sbin"};
	char path[PATH_MAX], text[SECRET_WHY];
	int r = -ENOENT;

	if (agent[0] == '/') {
		r = secret_path_check(agent, false, ret_path, text);
		(void)snprintf(why, size, "%s", text);
		return r;
	}
	for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
		(void)snprintf(path, sizeof path, "%s/%s", folders[i], agent);
		if (access(path, F_OK) < 0)
			continue;
		r = secret_path_check(path, false, ret_path, text);
		(void)snprintf(why, size, "%s", text);
		return r;
	}
	(void)snprintf(why, size, "there is no fence agent %.60s in %s or %s", agent, folders[0],
		       folders[1]);
	return r;
}

/* ---- parameters ---- */

/* Lines for the agent, in the arena. */
struct lines {
	struct secret_arena *arena;
	size_t begin;
	bool full;
};

static void add_bytes(struct lines *lines, const char *data, size_t n)
{
	struct secret_arena *arena = lines->arena;

	if (lines->full || arena->size - arena->used <= n) {
		lines->full = true;
		return;
	}
	memcpy(arena->data + arena->used, data, n);
	arena->used += n;
}

static void add_line(struct lines *lines, const char *pair)
{
	add_bytes(lines, pair, strlen(pair));
	add_bytes(lines, "\n", 1);
}

static bool is_named(const char *pair, const char *name)
{
	size_t n = strlen(name);

	return strncmp(pair, name, n) == 0 && pair[n] == '=';
}

/* Parameters that are not passed on: action, a plug given otherwise, inband the BMC's address. */
static bool left_out(const struct fence_unit *unit, const struct fence_unit_for *what,
		     const char *pair)
{
	if (unit->plug && (is_named(pair, "plug") || is_named(pair, "port")))
		return true;
	if (is_named(pair, "action") || is_named(pair, "option"))
		return true;
	return what->inband && (is_named(pair, "ip") || is_named(pair, "ipaddr") ||
				is_named(pair, "ipport") || is_named(pair, "inband"));
}

static void add_parameters(const struct fence_unit *unit, const struct fence_unit_for *what,
			   struct lines *lines)
{
	/* To fence_pve, `nodename` is the Proxmox host and not the target. */
	if (!config_fence_agent_is(unit->device, "fence_pve")) {
		add_bytes(lines, "nodename=", 9);
		add_line(lines, what->nodename);
	}
	if (is_own(unit->device->agent)) {
		add_bytes(lines, "server_local=", 13);
		add_line(lines, what->self);
	}
	if (unit->plug) {
		add_bytes(lines, "plug=", 5);
		add_line(lines, unit->plug);
	}
	if (what->inband)
		add_line(lines, "inband=1");
	for (char *const *p = unit->device->parameters; p && *p; p++)
		if (!left_out(unit, what, *p))
			add_line(lines, *p);
}

/* ---- secrets ---- */

#define refuse(why, ...) say_why(why, SECRET_WHY, -EINVAL, __VA_ARGS__)

/* The first line of the file, straight into the arena. */
static int read_secret(const char *path, struct secret_arena *arena, const char **ret,
		       char why[SECRET_WHY])
{
	char *value = arena->data + arena->used;
	int r;

	if (arena->size - arena->used < SECRET_SIZE)
		return refuse(why, "there are too many secrets");
	r = secret_read(path, value, why);
	if (r < 0)
		return r;
	arena->used += strlen(value) + 1;
	*ret = value;
	return 0;
}

/* "name=file": its value is kept, and its line added later, for the arena has both in a row. */
static int load_secrets(const struct fence_unit *unit, struct secret_arena *arena,
			struct fence_secrets *secrets, const char **values, char why[SECRET_WHY])
{
	char *const *pairs = unit->device->secrets;
	int r;

	for (size_t i = 0; pairs && pairs[i]; i++) {
		const char *file = strchr(pairs[i], '=');

		if (!file || i == FENCE_PARAMETERS_MAX || secrets->n == FENCE_SECRETS_MAX)
			return refuse(why, "there are too many secrets");
		r = read_secret(file + 1, arena, &values[i], why);
		if (r < 0)
			return r;
		secrets->value[secrets->n++] = values[i];
	}
	return 0;
}

int fence_unit_prepare(struct fence_unit *unit, const struct fence_unit_for *what,
		       struct secret_arena *arena, struct fence_secrets *secrets,
		       char why[SECRET_WHY])
{
	const char *values[FENCE_PARAMETERS_MAX] = {NULL};
	char *const *pairs = unit->device->secrets;
	struct lines lines = {.arena = arena};
	int r = fence_unit_find_agent(unit->device->agent, unit->path, why, SECRET_WHY);

	if (r < 0)
		return r;
	unit->kind = fence_unit_kind(unit->device->agent);
	r = load_secrets(unit, arena, secrets, values, why);
	if (r < 0)
		return r;
	lines.begin = arena->used;
	add_parameters(unit, what, &lines);
	for (size_t i = 0; pairs && pairs[i] && values[i]; i++) {
		add_bytes(&lines, pairs[i], strcspn(pairs[i], "=") + 1);
		add_line(&lines, values[i]);
	}
	add_bytes(&lines, "", 1);
	if (lines.full || arena->used - lines.begin > FENCE_INPUT_MAX - 64)
		return refuse(why, "its parameters are too long");
	unit->body = arena->data + lines.begin;
	return 0;
}
