/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type ocf: a program that implements the OCF Resource Agent API 1.1. */
#include "lib/config/resource/ocf.h"

#include "include/config_guests.h"

#include <errno.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

static bool is_valid_agent_name(const char *s, size_t n)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-.+";

	return n > 0 && s[0] != '.' && strspn(s, allowed) >= n;
}

int ocf_split_agent_name(const char *agent, const char **ret_provider, int *ret_n,
			 const char **ret_name)
{
	const char *colon;

	if (strncmp(agent, "ocf:", 4) == 0)
		agent += 4;
	colon = strchr(agent, ':');
	if (!colon || !is_valid_agent_name(agent, (size_t)(colon - agent)) ||
	    !is_valid_agent_name(colon + 1, strlen(colon + 1)))
		return -EINVAL;
	*ret_provider = agent;
	*ret_n = (int)(colon - agent);
	*ret_name = colon + 1;
	return 0;
}

int ocf_agent_path(const char *agent, char ret[static OCF_PATH_SIZE])
{
	char path[OCF_PATH_SIZE];
	const char *provider, *name;
	int n, r = ocf_split_agent_name(agent, &provider, &n, &name);

	if (r < 0)
		return r;
	if (snprintf(path, sizeof path, OCF_AGENT_DIR "/%.*s/%s", n, provider, name) >=
	    (int)sizeof path)
		return -EINVAL;
	memcpy(ret, path, sizeof path);
	return 0;
}

static int parse_agent_name(const struct config_slot *slot, const char *text,
			    struct config_errmsg *err)
{
	char path[OCF_PATH_SIZE];

	if (ocf_agent_path(text, path) < 0)
		return config_set_errmsg(
			err, "must be the provider and name of a resource agent, such as "
			     "\"heartbeat:IPaddr2\" or \"ocf:heartbeat:Dummy\"");
	return config_set_text(slot, strncmp(text, "ocf:", 4) == 0 ? text + 4 : text);
}

static void check_agent_installed(const struct config_slot *slot, struct config_report *report)
{
	const char *agent = *(char **)slot->field;
	char path[OCF_PATH_SIZE];

	if (ocf_agent_path(agent, path) >= 0 && access(path, X_OK) < 0)
		config_warning(report, slot->section, slot->object,
			       "agent \"%.100s\" needs %s, which cannot be executed on this "
			       "machine: %s",
			       agent, path, strerror(errno));
}

static const struct config_type agent_name = {.expect = "the name of a resource agent in quotes",
					      .kinds = KIND_STRING,
					      .parse = parse_agent_name,
					      .check_local = check_agent_installed,
					      .print = config_print_text,
					      .free = config_free_text};

#include "include/schema/as_table.h"
#include "include/schema/resource_ocf.h"

static bool get_required_agent(const struct resource_config *r, unsigned int i,
			       char ret[static RESOURCE_PREREQ_SIZE])
{
	char path[OCF_PATH_SIZE] = "";

	if (i > 0 || ocf_agent_path(((const struct ocf_priv *)r->priv)->agent, path) < 0)
		return false;
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "program %s", path);
	return true;
}

static bool is_promotable(const struct resource_config *resource)
{
	return ((const struct ocf_priv *)resource->priv)->promotable;
}

bool ocf_uses_agent(const struct ocf_priv *priv, const char *name)
{
	const char *colon = priv->agent ? strrchr(priv->agent, ':') : NULL;

	return colon && strcmp(colon + 1, name) == 0;
}

const char *ocf_get_shipped_check(const struct ocf_priv *priv)
{
	if (ocf_uses_agent(priv, "redis"))
		return "holdfast-replication-redis";
	return ocf_uses_agent(priv, "mariadb") ? "holdfast-replication-mariadb" : NULL;
}

/*
 * The lease filter contains a promoted instance only if a process does all its work. Holdfast knows
 * that only for this agent; another may, for example, promote a storage array (L42).
 */
static bool is_contained(const struct resource_config *resource)
{
	return is_promotable(resource) && ocf_uses_agent(resource->priv, "redis");
}

static enum clone_replication get_replication(const struct resource_config *resource)
{
	const struct ocf_priv *priv = resource->priv;

	if (!priv->promotable)
		return REPLICATION_NONE;
	return priv->replication_check || ocf_get_shipped_check(priv) ? REPLICATION_CHECKED
								      : REPLICATION_UNVERIFIED;
}

static void check_ocf_config(const struct config *config, uint16_t index,
			     struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct ocf_priv *priv = r->priv;

	if (priv->replication_check && !(r->everywhere && priv->promotable))
		config_error(report, CONFIG_RESOURCE, r,
			     "replication_check applies only to a promotable clone. Set clone "
			     "and promotable to true, or remove replication_check");
	if (r->everywhere && (priv->check_interval_s || priv->check_timeout_s))
		config_error(report, CONFIG_RESOURCE, r,
			     "check_interval and check_timeout do not apply to a clone. Use "
			     "monitor_interval");
	ocf_check_faults(config, index, report);
}

const char *ocf_get_parameter(const struct resource_config *resource, const char *name)
{
	char *const *parameters = ((const struct ocf_priv *)resource->priv)->parameters;
	size_t n = strlen(name);

	for (size_t i = 0; parameters && parameters[i]; i++)
		if (strncmp(parameters[i], name, n) == 0 && parameters[i][n] == '=')
			return parameters[i] + n + 1;
	return NULL;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct ocf_priv *priv = r->priv;
	const char *value = NULL;

	/* The standard agents use these parameters for an address and for a mount point. */
	for (char **p = priv->parameters; p && *p; p++)
		if (strncmp(*p, "ip=", 3) == 0 || strncmp(*p, "directory=", 10) == 0)
			value = strchr(*p, '=') + 1;
	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "%s%s%s", priv->agent, value ? " " : "",
		       value ?: "");
}

/* OCF metadata does not say what an agent is for, so the standard agents are known by name. */
static enum resource_purpose get_purpose(const struct resource_config *r)
{
	static const char storage[] = "*:@(Filesystem*|LVM*|Raid1|mdraid|crypt|iscsi|ZFS|drbd)";
	static const char auxiliary[] =
		"*:@(IP*addr*|Route|SendArp|iface-*|portblock|MailTo|symlink)";
	const char *agent = ((const struct ocf_priv *)r->priv)->agent;

	if (fnmatch(storage, agent, FNM_EXTMATCH) == 0)
		return PURPOSE_STORAGE;
	return fnmatch(auxiliary, agent, FNM_EXTMATCH) == 0 ? PURPOSE_AUXILIARY : PURPOSE_SERVICE;
}

const struct resource_type resource_ocf = {
	.name = "ocf",
	.get_purpose = get_purpose,
	.get_mounted_device = ocf_get_mounted_device,
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct ocf_priv),
	.check = check_ocf_config,
	.get_prerequisite = get_required_agent,
	.is_contained = is_contained,
	.is_promotable = is_promotable,
	.get_replication = get_replication,
	.has_monitor = true,
	.has_probe = true,
	.has_reconcile = true,
};
