/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A PostgreSQL on both nodes of its group, which is the primary where the group is
 * (docs/postgres.md). The work is done by a program of its own (postgres/). */
#include "include/postgres.h"
#include "include/disk.h"
#include "resource/env.h"
#include "resource/types.h"
#include "util/hash.h"
#include "util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define OURS 0x80000000U /* no volume has such an id */

struct postgres_own {
	char *data_directory, *config_file, *user;
	uint16_t port;
	uint32_t id;
	uint64_t standby_timeout_us;
};

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("data_directory", path), OWN(postgres_own, data_directory), .required = true,
	 .help = "data directory of PostgreSQL, the same on both nodes"},
	{KEY("config_file", path), OWN(postgres_own, config_file)},
	{KEY("port", number16), OWN(postgres_own, port), .min = 1, .max = UINT16_MAX,
	 .fallback = "5432"},
	{KEY("user", account), OWN(postgres_own, user), .fallback = "postgres"},
	{KEY("id", number32), OWN(postgres_own, id), .max = INT32_MAX, .fallback = "0"},
	{KEY("standby_timeout", duration), OWN(postgres_own, standby_timeout_us), .live = true,
	 .min = MS(500), .max = HOURS(1), .fallback = "3s"},
	RESOURCE_LIMITS(SECONDS(15), HOURS(24), "30m"),
	{.name = NULL},
};
/* clang-format on */

/* Another name or data directory gives another id: nobody knows then which copy was the newest. */
static struct database_config database(const struct resource_config *r)
{
	const struct postgres_own *own = r->own;
	uint32_t id = crc32c(own->id, r->name, strlen(r->name));

	return (struct database_config){
		.id = OURS | crc32c(id, own->data_directory, strlen(own->data_directory)),
		.timeout_us = own->standby_timeout_us};
}

static bool is_plain(const char *path)
{
	return !path || (!strpbrk(path, "'\\") && path[strlen(path) - 1] != '/');
}

static void check(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct postgres_own *own = r->own;

	if (!is_plain(own->data_directory) || !is_plain(own->config_file))
		config_error(
			report, CONFIG_RESOURCE, r,
			"data_directory and config_file must not end with /, or contain ' or \\");
	if (!is_plain(config->run_directory) || strchr(config->run_directory, ' '))
		config_error(report, CONFIG_RESOURCE, r,
			     "needs a run_directory without blanks, ' and \\, or / at its end");
	for (uint16_t i = 0; i < index; i++) {
		const struct resource_config *other = &config->resources[i];
		const struct postgres_own *theirs = other->own;
		const struct group_config *a = &config->groups[r->group];
		const struct group_config *b = &config->groups[other->group];

		if (other->type == r->type &&
		    (memchr(b->nodes, a->nodes[0], b->n_nodes) ||
		     memchr(b->nodes, a->nodes[1], b->n_nodes)) &&
		    (theirs->port == own->port ||
		     strcmp(theirs->data_directory, own->data_directory) == 0))
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same port or data_directory",
				     other->name);
	}
}

static bool always(const struct resource_config *)
{
	return true;
}

static int run(const struct resource_order *order)
{
	static const char *const verbs[] = {"start", "stop", "promote", "demote"};
	const struct config *config = resources_host(order->resources)->config;
	const struct postgres_own *own = order->own;
	struct env_builder b = env_begin(NULL); /* arguments are made as environments are */
	char **argv, **env = exec_env_new(&order->context), path[PATH_MAX] = "";
	struct proc_program program = {.env = env, .mark = DISK_REASON};
	int r = program_find(POSTGRES_PROGRAM, path);

	env_add(&b, "%s", path);
	env_add(&b, "%s", verbs[2 * order->role + order->stop]);
	env_add(&b, "name=%s", order->config->name);
	env_add(&b, "node=%s", config->nodes[order->context.node].name);
	env_add(&b, "run_directory=%s", config->run_directory);
	env_add(&b, "data_directory=%s", own->data_directory);
	env_add(&b, "port=%u", own->port);
	env_add(&b, "user=%s", own->user);
	env_add(&b, "id=%" PRIu32, database(order->config).id);
	if (own->config_file)
		env_add(&b, "config_file=%s", own->config_file);
	if (order->context.alone)
		env_add(&b, "alone=true");
	if (order->context.force)
		env_add(&b, "force=true");
	if (order->context.urgent)
		env_add(&b, "urgent=true");
	program.argv = argv = env_end(&b);
	if (r >= 0)
		r = argv ? resources_run_program(order, &program) : -ENOMEM;
	(void)exec_env_free(env);
	(void)exec_env_free(argv);
	return r;
}

const struct resource_type resource_postgres = {
	.name = "postgres",
	.keys = keys,
	.own_size = sizeof(struct postgres_own),
	.check = check,
	.database = database,
	.lets_go = always, /* whoever has lost it acknowledges no commit (rule U21) */
	.promotes = always,
	.run = run,
	.cannot = {"cannot run " POSTGRES_PROGRAM, "cannot run " POSTGRES_PROGRAM},
	.kill = resources_end_program,
	.by_processes = always,
};
