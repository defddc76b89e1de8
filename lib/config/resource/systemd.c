/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type systemd: one unit. */
#include "include/config_systemd.h"

#include "include/resource_type.h"
#include "lib/config/resource/nfs.h"

#include <fnmatch.h>
#include <string.h>

#define LOCAL_DIRECTORIES_MAX 64

struct unit_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_systemd.h"
};

static int parse_directory(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	/* The kernel reports paths in this form, and no other would ever match. */
	if (*text != '/' || fnmatch("@(?*/|*//*|*/.?(.)?(/*))", text, FNM_EXTMATCH) == 0)
		return config_set_errmsg(errmsg, "must be a full path without \".\", \"..\" "
						 "or a slash at the end");
	return config_append_string(slot, text);
}

static const struct config_type config_type_directories = {
	.expect = "a list such as [ \"/var/lib/shop/thumbnails\" ]",
	.kinds = KIND_STRING | KIND_LIST,
	.parse = parse_directory,
	.print = config_print_string_list,
	.free = config_free_string_list};

#include "include/schema/as_table.h"
#include "include/schema/resource_systemd.h"

static const char *get_unit(const struct resource_config *r)
{
	return ((const struct unit_priv *)r->priv)->unit;
}

char *const *systemd_get_compared_paths(const struct resource_config *r)
{
	if (r->type != &resource_systemd)
		return NULL;
	return ((const struct unit_priv *)r->priv)->compared_paths;
}

static bool is_service_unit(const char *unit)
{
	const char *end = strrchr(unit, '.');

	return !end || strcmp(end, ".service") == 0;
}

char *const *systemd_get_content_paths(const struct resource_config *r)
{
	if (r->type != &resource_systemd)
		return NULL;
	return ((const struct unit_priv *)r->priv)->content_paths;
}

enum following systemd_get_following(const struct resource_config *r)
{
	if (r->type != &resource_systemd || !is_service_unit(get_unit(r)))
		return FOLLOWING_OFF;
	return (enum following)((const struct unit_priv *)r->priv)->following;
}

bool config_is_observed(const struct config *config, uint16_t resource)
{
	const struct resource_config *r = &config->resources[resource];

	if (r->type != &resource_systemd || r->everywhere || !is_service_unit(get_unit(r)))
		return false;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == r->group && config->resources[i].local_data &&
		    !config->resources[i].local_directories)
			return false;
	return true;
}

static void check_unit_config(const struct config *config, uint16_t index,
			      struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const char *unit = ((const struct unit_priv *)r->priv)->unit;

	if (strcmp(unit, "holdfast.service") == 0)
		config_error(
			report, CONFIG_RESOURCE, r,
			"unit \"holdfast.service\" is Holdfast itself, which systemd starts on "
			"each node. Remove this resource");
	if (strcmp(strrchr(unit, '.') ?: "", ".target") == 0 && !r->everywhere)
		config_error(
			report, CONFIG_RESOURCE, r,
			"unit \"%.100s\" is a target, which shows neither whether its services "
			"run nor whether they have stopped. Add each service as a resource",
			unit);
	nfs_check_unit_resource(config, r, unit, report);
	if (r->isolated && !is_service_unit(unit))
		config_error(
			report, CONFIG_RESOURCE, r,
			"isolate_on_quorum_loss applies only to service units: unit \"%.100s\" "
			"has no processes of its own",
			unit);
	if (r->best_effort_isolation && !r->isolated)
		config_error(report, CONFIG_RESOURCE, r,
			     "best_effort_isolation requires isolate_on_quorum_loss = true");
	if (r->read_only_shares && !r->isolated)
		config_error(report, CONFIG_RESOURCE, r,
			     "read_only_shares requires isolate_on_quorum_loss = true");
	for (uint16_t k = 0; k < index; k++) {
		const struct resource_config *other = &config->resources[k];

		if (other->type == r->type &&
		    strcmp(((const struct unit_priv *)other->priv)->unit, unit) == 0)
			config_error(report, CONFIG_RESOURCE, r,
				     "unit \"%.100s\" is already started and stopped by resource "
				     "\"%s\"",
				     unit, other->name);
	}
}

static bool get_required_unit(const struct resource_config *r, unsigned int i,
			      char ret[static RESOURCE_PREREQ_SIZE])
{
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "unit %s",
		       ((const struct unit_priv *)r->priv)->unit);
	return i == 0;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct unit_priv *priv = r->priv;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "%s", priv->unit);
}

static enum resource_purpose get_purpose(const struct resource_config *r)
{
	const char *suffix = strrchr(get_unit(r), '.') ?: "";

	if (strcmp(suffix, ".mount") == 0)
		return PURPOSE_STORAGE;
	return strcmp(suffix, ".service") == 0 ? PURPOSE_SERVICE : PURPOSE_AUXILIARY;
}

const struct resource_type resource_systemd = {
	.name = "systemd",
	.get_purpose = get_purpose,
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct unit_priv),
	.check = check_unit_config,
	.get_unit = get_unit,
	.get_prerequisite = get_required_unit,
	.has_probe = true,
};
