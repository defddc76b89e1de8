/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Programs: one that starts, one that stops. */
#include "resource/env.h"
#include "resource/types.h"

struct exec_own {
	char **start, **stop;
	char **promote, **demote; /* both or none */
	char *user;		  /* NULL: root */
	bool watch_processes;
};

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("start", command), OWN(exec_own, start), BESIDE(exec_own, user),
	 .min = 1, .max = CONFIG_ARGV_MAX,
	 .required = true, .help = "program that starts the resource, with arguments"},
	{KEY("stop", command), OWN(exec_own, stop), BESIDE(exec_own, user),
	 .min = 1, .max = CONFIG_ARGV_MAX,
	 .required = true, .help = "program that stops the resource, with arguments"},
	RESOURCE_EVERYWHERE,
	{KEY("promote", command), OWN(exec_own, promote), BESIDE(exec_own, user),
	 .min = 1, .max = CONFIG_ARGV_MAX},
	{KEY("demote", command), OWN(exec_own, demote), BESIDE(exec_own, user),
	 .min = 1, .max = CONFIG_ARGV_MAX},
	{KEY("user", account), OWN(exec_own, user)},
	{KEY("watch_processes", bool), OWN(exec_own, watch_processes), .live = true,
	 .fallback = "true"},
	RESOURCE_VERIFY_STOP,
	RESOURCE_LIMITS(MS(100), HOURS(24), "30m"),
	{.name = NULL},
};
/* clang-format on */

static bool need(const struct resource_config *r, unsigned int i,
		 char ret[static RESOURCE_NEED_SIZE])
{
	const struct exec_own *own = r->own;
	char *const *const argv[] = {own->start, own->stop, own->promote, own->demote};

	if (i >= (own->promote && own->demote ? 4 : 2))
		return false;
	(void)snprintf(ret, RESOURCE_NEED_SIZE, "program %s", argv[i][0]);
	return true;
}

static void check(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct exec_own *own = r->own;

	if (!own->promote != !own->demote)
		config_error(report, CONFIG_RESOURCE, r, "%s is missing: set both or neither",
			     own->promote ? "demote" : "promote");
	else if (own->promote && !r->everywhere)
		config_error(report, CONFIG_RESOURCE, r,
			     "promote is for a resource that runs on all nodes. Set everywhere = "
			     "true, or remove promote and demote");
}

static bool promotes(const struct resource_config *resource)
{
	return ((const struct exec_own *)resource->own)->promote;
}

/* ---- work ---- */

static int run(const struct resource_order *order)
{
	const struct exec_own *own = order->own;
	struct exec_context context = order->context;
	char *const *const argv[] = {own->start, own->stop, own->promote, own->demote};
	struct proc_program program = {.argv = argv[2 * order->role + order->stop],
				       .user = own->user};
	char **env;
	int r;

	context.user = own->user;
	program.env = env = exec_env_new(&context);
	r = resources_run_program(order, &program);
	(void)exec_env_free(env);
	return r;
}

static bool by_processes(const struct resource_config *resource)
{
	return ((const struct exec_own *)resource->own)->watch_processes;
}

static void footprint(const struct resource_config *resource, const void *,
		      struct env_builder *options)
{
	const struct exec_own *own = resource->own;
	char *const *command = own->promote ? own->promote : own->start;

	env_add(options, "script=%s", command[0]);
	for (char *const *word = command + 1; *word; word++)
		env_add(options, "word=%s", *word);
}

const struct resource_type resource_exec = {
	.name = "exec",
	.keys = keys,
	.own_size = sizeof(struct exec_own),
	.check = check,
	.need = need,
	.promotes = promotes,
	.run = run,
	.cannot = {"cannot start a process", "cannot start a process"},
	.kill = resources_end_program,
	.by_processes = by_processes,
	.footprint = footprint,
};
