/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type exec: a service that is started and stopped by configured commands. */
#include "lib/config/resource/exec.h"

#include "include/config_guests.h"

#include "include/schema/as_table.h"
#include "include/schema/resource_exec.h"

static bool get_required_program(const struct resource_config *r, unsigned int i,
				 char ret[static RESOURCE_PREREQ_SIZE])
{
	const struct exec_priv *priv = r->priv;
	char *const *const argv[] = {priv->start, priv->stop, priv->promote, priv->demote};

	if (i >= (priv->promote && priv->demote ? 4 : 2))
		return false;
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "program %s", argv[i][0]);
	return true;
}

static void check_exec_config(const struct config *config, uint16_t index,
			      struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct exec_priv *priv = r->priv;

	if (!priv->promote != !priv->demote)
		config_error(report, CONFIG_RESOURCE, r,
			     "%s is missing: set both promote and demote, or neither",
			     priv->promote ? "demote" : "promote");
	else if (priv->promote && !r->everywhere)
		config_error(report, CONFIG_RESOURCE, r,
			     "promote requires a clone. Set clone = true, or remove promote "
			     "and demote");
	if (priv->status && r->everywhere)
		config_error(
			report, CONFIG_RESOURCE, r,
			"a clone cannot have a status command. Remove status, and use a monitor");
}

static bool has_status_command(const struct resource_config *resource)
{
	return ((const struct exec_priv *)resource->priv)->status;
}

static bool is_promotable(const struct resource_config *resource)
{
	return ((const struct exec_priv *)resource->priv)->promote;
}

static const char *get_user(const struct resource_config *resource)
{
	return ((const struct exec_priv *)resource->priv)->user;
}

static char *const *get_start_command(const struct resource_config *resource, bool promote)
{
	const struct exec_priv *priv = resource->priv;

	return promote ? priv->promote : priv->start;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct exec_priv *priv = r->priv;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "%s", priv->start[0]);
}

const struct resource_type resource_exec = {
	.name = "exec",
	.purpose = PURPOSE_SERVICE,
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct exec_priv),
	.check = check_exec_config,
	.get_prerequisite = get_required_program,
	.is_promotable = is_promotable,
	.output_user = get_user,
	.start_command = get_start_command,
	.has_probe = true,
	.can_probe = has_status_command,
};
