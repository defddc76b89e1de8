/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Prepares one device or plug of a fencing level for its fence agent. */
#include "fence/run/unit.h"
#include "fence/run/metadata.h"
#include "include/fence_agents.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

char *const fence_environment[4] = {(char[]){"PATH=/usr/sbin:/usr/bin:/sbin:/bin"},
				    (char[]){"HOME=/root"}, (char[]){"LC_ALL=C.UTF-8"}};

static const char *agent_base_name(const char *agent)
{
	const char *slash = strrchr(agent, '/');

	return slash ? slash + 1 : agent;
}

static bool is_holdfast_agent(const char *agent)
{
	static const char own[] = "fence_holdfast_";

	return strncmp(agent_base_name(agent), own, sizeof own - 1) == 0;
}

enum fence_unit_kind fence_unit_classify_agent(const char *agent)
{
	const char *name = agent_base_name(agent);

	if (strcmp(name, "fence_holdfast_script") == 0)
		return FENCE_UNIT_SCRIPT;
	/*
	 * This agent does not switch power. Treat it like a third-party agent, so that its metadata
	 * are checked.
	 */
	if (strcmp(name, "fence_holdfast_scsi") == 0)
		return FENCE_UNIT_THIRD_PARTY;
	return is_holdfast_agent(agent) ? FENCE_UNIT_OWN : FENCE_UNIT_THIRD_PARTY;
}

bool fence_unit_supports_inband(const struct fence_unit *unit)
{
	return strcmp(agent_base_name(unit->device->agent), "fence_holdfast_ipmi") == 0;
}

int fence_unit_find_agent(const char *agent, char ret_path[PATH_MAX], char *errmsg, size_t size)
{
	static const char *const directories[] = {"/usr/libexec/holdfast", "/usr/sbin"};
	char path[PATH_MAX], text[SECRET_ERRMSG_SIZE] = "";
	int r = -ENOENT;

	if (agent[0] == '/') {
		r = secret_check_path_perms(agent, false, ret_path, text);
		(void)snprintf(errmsg, size, "%s", text);
		return r;
	}
	for (size_t i = 0; i < sizeof directories / sizeof *directories; i++) {
		(void)snprintf(path, sizeof path, "%s/%s", directories[i], agent);
		if (access(path, F_OK) < 0)
			continue;
		r = secret_check_path_perms(path, false, ret_path, text);
		(void)snprintf(errmsg, size, "%s", text);
		return r;
	}
	(void)snprintf(errmsg, size, "there is no fence agent %.60s in %s or %s", agent,
		       directories[0], directories[1]);
	return r;
}

/* ---- parameters ---- */

/* Builds the agent's standard input in the protected memory for secrets. */
struct input_builder {
	struct secret_arena *arena;
	size_t begin;
	bool full;
};

static void append_input_bytes(struct input_builder *lines, const char *data, size_t n)
{
	struct secret_arena *arena = lines->arena;

	if (lines->full || arena->size - arena->used <= n) {
		lines->full = true;
		return;
	}
	memcpy(arena->data + arena->used, data, n);
	arena->used += n;
}

static void append_input_line(struct input_builder *lines, const char *pair)
{
	append_input_bytes(lines, pair, strlen(pair));
	append_input_bytes(lines, "\n", 1);
}

static bool pair_has_name(const char *pair, const char *name)
{
	size_t n = strlen(name);

	return strncmp(pair, name, n) == 0 && pair[n] == '=';
}

/*
 * Returns whether a configured parameter must not be passed to the agent. The action is always
 * omitted. The plug is omitted if the fencing level overrides it, and the BMC's address is omitted
 * for in-band access.
 */
static bool is_parameter_omitted(const struct fence_unit *unit,
				 const struct fence_unit_target *target, const char *pair)
{
	if (unit->plug && (pair_has_name(pair, "plug") || pair_has_name(pair, "port")))
		return true;
	if (pair_has_name(pair, "action") || pair_has_name(pair, "option"))
		return true;
	return target->inband && (pair_has_name(pair, "ip") || pair_has_name(pair, "ipaddr") ||
				  pair_has_name(pair, "ipport") || pair_has_name(pair, "inband"));
}

/*
 * The ClusterLabs library takes most switches for true whenever they are present, so false ones
 * must be omitted (X27). Only the metadata tell a switch from a number. Reading them delays
 * fencing, so *ret remains NULL unless a parameter looks false.
 */
static int read_metadata_for_switches(const struct fence_unit *unit, struct fence_metadata **ret,
				      char errmsg[SECRET_ERRMSG_SIZE])
{
	char text[FENCE_METADATA_ERRMSG_SIZE] = "out of memory";
	bool needed = false;
	int r;

	for (char *const *p = unit->device->parameters; p && *p; p++)
		needed = needed || fence_value_is_false(*p + strcspn(*p, "=") + 1);
	if (!needed || is_holdfast_agent(unit->device->agent))
		return 0;
	*ret = calloc(1, sizeof **ret);
	r = *ret ? fence_metadata_read(unit->path, *ret, text) : -ENOMEM;
	return r < 0 ? set_errmsg(errmsg, SECRET_ERRMSG_SIZE, r, "%s", text) : 0;
}

static void append_agent_parameters(const struct fence_unit *unit,
				    const struct fence_metadata *meta,
				    const struct fence_unit_target *target,
				    struct input_builder *lines)
{
	/*
	 * Do not pass `nodename` to fence_pve, which takes it to mean the Proxmox host rather than
	 * the node to fence.
	 */
	if (!config_fence_agent_is(unit->device, "fence_pve")) {
		append_input_bytes(lines, "nodename=", 9);
		append_input_line(lines, target->nodename);
	}
	if (is_holdfast_agent(unit->device->agent)) {
		append_input_bytes(lines, "server_local=", 13);
		append_input_line(lines, target->self);
	}
	if (unit->plug) {
		append_input_bytes(lines, "plug=", 5);
		append_input_line(lines, unit->plug);
	}
	if (target->inband)
		append_input_line(lines, "inband=1");
	for (char *const *p = unit->device->parameters; p && *p; p++)
		if (!is_parameter_omitted(unit, target, *p) &&
		    !(meta && fence_metadata_is_needless_false(meta, *p)))
			append_input_line(lines, *p);
}

/* ---- secrets ---- */

#define fail_invalid(why, ...) set_errmsg(why, SECRET_ERRMSG_SIZE, -EINVAL, __VA_ARGS__)

/* Reads the first line of a file directly into the protected memory for secrets. */
static int read_secret_file(const char *path, struct secret_arena *arena, const char **ret,
			    char errmsg[SECRET_ERRMSG_SIZE])
{
	char *value = arena->data + arena->used;
	int r;

	if (arena->size - arena->used < SECRET_SIZE)
		return fail_invalid(errmsg, "too many secrets are configured for the fencing "
					    "device");
	r = secret_read_file(path, value, errmsg);
	if (r < 0)
		return r;
	arena->used += strlen(value) + 1;
	*ret = value;
	return 0;
}

/*
 * Reads the secret for each configured "name=file" into the arena. The agent's input lines are
 * built afterwards, because they must be contiguous in the arena.
 */
static int load_secrets(const struct fence_unit *unit, struct secret_arena *arena,
			struct fence_secrets *secrets, const char **values,
			char errmsg[SECRET_ERRMSG_SIZE])
{
	char *const *pairs = unit->device->secrets;
	int r;

	for (size_t i = 0; pairs && pairs[i]; i++) {
		const char *file = strchr(pairs[i], '=');

		if (!file || i == FENCE_PARAMETERS_MAX || secrets->n == FENCE_SECRETS_MAX)
			return fail_invalid(errmsg, "too many secrets are configured for the "
						    "fencing device");
		r = read_secret_file(file + 1, arena, &values[i], errmsg);
		if (r < 0)
			return r;
		secrets->value[secrets->n++] = values[i];
	}
	return 0;
}

int fence_unit_prepare(struct fence_unit *unit, const struct fence_unit_target *target,
		       struct secret_arena *arena, struct fence_secrets *secrets,
		       char errmsg[SECRET_ERRMSG_SIZE])
{
	const char *values[FENCE_PARAMETERS_MAX] = {NULL};
	char *const *pairs = unit->device->secrets;
	struct input_builder lines = {.arena = arena};
	_cleanup_free_ struct fence_metadata *meta = NULL;
	char reason[FENCE_REJECTION_SIZE];
	int r;

	/* An earlier version may have validated the configuration (X25). */
	if (fence_agent_is_rejected(unit->device, reason))
		return fail_invalid(errmsg, "%s", reason);
	r = fence_unit_find_agent(unit->device->agent, unit->path, errmsg, SECRET_ERRMSG_SIZE);
	if (r >= 0)
		r = read_metadata_for_switches(unit, &meta, errmsg);
	if (r < 0)
		return r;
	unit->kind = fence_unit_classify_agent(unit->device->agent);
	r = load_secrets(unit, arena, secrets, values, errmsg);
	if (r < 0)
		return r;
	lines.begin = arena->used;
	append_agent_parameters(unit, meta, target, &lines);
	for (size_t i = 0; pairs && pairs[i] && values[i]; i++) {
		append_input_bytes(&lines, pairs[i], strcspn(pairs[i], "=") + 1);
		append_input_line(&lines, values[i]);
	}
	append_input_bytes(&lines, "", 1);
	if (lines.full || arena->used - lines.begin > FENCE_INPUT_MAX - FENCE_CALL_MAX)
		return fail_invalid(errmsg, "the device parameters are too long");
	unit->body = arena->data + lines.begin;
	return 0;
}
