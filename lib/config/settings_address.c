/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The key `address` of a service: its floating IPs, and the checks that use them. */
#include "lib/config/settings.h"

#include "include/resource_type.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#define ADDRESS_SIZE (INET6_ADDRSTRLEN + sizeof "/128")

static const char *format_host(const struct net_fip_config *fip, char ret[ADDRESS_SIZE])
{
	return inet_ntop(fip->family, &fip->address, ret, ADDRESS_SIZE);
}

static bool is_address_of(const struct config *config, const struct config_service *service,
			  uint16_t resource)
{
	return config->resources[resource].fip &&
	       config_service_has_resource(config, service, resource);
}

static void get_addresses(const struct config *config, const struct settings_object *object,
			  struct settings_list *ret)
{
	const struct config_service *service = &object->service;

	ret->buffer = calloc(GROUPS_MAX, ADDRESS_SIZE);
	for (uint16_t r = 0; ret->buffer && r < config->n_resources && ret->n < GROUPS_MAX; r++) {
		const struct net_fip_config *fip = config->resources[r].fip;
		char *text = ret->buffer + ret->n * ADDRESS_SIZE;

		if (!is_address_of(config, service, r))
			continue;
		(void)format_host(fip, text);
		if (fip->prefix)
			(void)snprintf(text + strlen(text), sizeof "/128", "/%u", fip->prefix);
		settings_list_add(ret, text);
	}
}

/* Returns whether the first `n` bytes of `text` are the address, in any notation. */
static bool is_same_host(const struct net_fip_config *fip, const char *text, size_t n)
{
	struct in6_addr parsed;
	char host[ADDRESS_SIZE];

	(void)snprintf(host, sizeof host, "%.*s", (int)n, text);
	return inet_pton(fip->family, host, &parsed) == 1 &&
	       memcmp(&parsed, &fip->address, fip->family == AF_INET ? 4 : 16) == 0;
}

int config_find_floating_ip(const struct config *config, const char *text)
{
	for (uint16_t r = 0; r < config->n_resources; r++)
		if (config->resources[r].fip &&
		    is_same_host(config->resources[r].fip, text, strcspn(text, "/")))
			return r;
	return -ENOENT;
}

/* ---- the checks ---- */

/* `url` must contain "://". *ret_n is the length of the host, which includes any brackets. */
static const char *find_url_host(const char *url, size_t *ret_n)
{
	const char *host = strstr(url, "://") + strlen("://");

	*ret_n = *host == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":/?");
	return host;
}

static bool is_url_host(const struct net_fip_config *fip, const char *url)
{
	size_t n;
	const char *host = find_url_host(url, &n);

	return *host == '[' ? is_same_host(fip, host + 1, n - 2) : is_same_host(fip, host, n);
}

static bool connects_to(const struct monitor_config *m, const struct net_fip_config *fip)
{
	if (m->url)
		return is_url_host(fip, m->url);
	return m->address && is_same_host(fip, m->address, strlen(m->address));
}

bool settings_url_has_own_address(const struct settings_edit *edit, const char *url)
{
	for (uint16_t r = 0; r < edit->config->n_resources; r++)
		if (is_address_of(edit->config, &edit->object.service, r) &&
		    is_url_host(edit->config->resources[r].fip, url))
			return true;
	return false;
}

static int redirect_monitor(struct settings_edit *edit, const struct monitor_config *m,
			    const char *address)
{
	const struct settings_target target = {CONFIG_MONITOR, m};
	bool is_ipv6 = strchr(address, ':');
	_cleanup_free_ char *url = NULL;
	char host[ADDRESS_SIZE];
	const char *old;
	size_t n;

	(void)snprintf(host, sizeof host, "%.*s", (int)strcspn(address, "/"), address);
	if (!m->url)
		return settings_write(edit, target, "address", host);
	old = find_url_host(m->url, &n);
	if (asprintf(&url, "%.*s%s%s%s%s", (int)(old - m->url), m->url, is_ipv6 ? "[" : "", host,
		     is_ipv6 ? "]" : "", old + n) < 0) {
		url = NULL;
		return settings_refuse(edit, "out of memory");
	}
	return settings_write(edit, target, "url", url);
}

static bool mentions_host(const char *text, const char *host)
{
	for (const char *at = text; (at = strstr(at, host)); at++)
		if ((at == text || !strchr("0123456789.", at[-1])) &&
		    (!at[strlen(host)] || !strchr("0123456789abcdef", at[strlen(host)])))
			return true;
	return false;
}

/* A check of the old address would fail, and restart the service. `address` may be NULL. */
static int redirect_monitors(struct settings_edit *edit, const struct net_fip_config *old,
			     const char *address)
{
	char host[ADDRESS_SIZE];
	int r = 0;

	(void)format_host(old, host);
	for (uint16_t i = 0; r >= 0 && i < edit->config->n_monitors; i++) {
		const struct monitor_config *m = &edit->config->monitors[i];

		for (char *const *word = m->command; word && *word; word++)
			if (mentions_host(*word, host))
				return settings_refuse(edit,
						       "the command of monitor %s contains %s. "
						       "Change both with: holdfast config edit",
						       m->name, host);
		if (!connects_to(m, old))
			continue;
		if (!address)
			return settings_refuse(edit,
					       "monitor %s checks %s. Change or remove that check "
					       "first",
					       m->name, host);
		r = redirect_monitor(edit, m, address);
	}
	return r;
}

/* ---- the resources ---- */

static int change_address(struct settings_edit *edit, const struct resource_config *resource,
			  const char *address)
{
	const struct net_fip_config *old = resource->fip;
	bool is_same = is_same_host(old, address, strcspn(address, "/"));
	int r;

	if (is_same && !strchr(address, '/'))
		return 0;
	r = settings_write(edit, (struct settings_target){CONFIG_RESOURCE, resource}, "address",
			   address);
	return r < 0 || is_same ? r : redirect_monitors(edit, old, address);
}

static bool is_referenced(const struct config *config, uint16_t resource)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		for (uint8_t k = 0; k < config->resources[i].n_deps; k++)
			if (config->resources[i].deps[k] == resource)
				return true;
	for (uint16_t i = 0; i < config->n_monitors; i++) {
		const struct monitor_config *m = &config->monitors[i];

		if (m->resource == resource ||
		    (m->recovery == RECOVER_RESOURCE && m->target == resource))
			return true;
	}
	return false;
}

/* `number` is that of the previous new address, or 0. */
static const char *choose_name(const struct config *config, const char *group, unsigned int *number,
			       char ret[NAME_SIZE])
{
	char suffix[16] = "";

	do {
		if (++*number > 1)
			(void)snprintf(suffix, sizeof suffix, "%u", *number);
		(void)snprintf(ret, NAME_SIZE, "%.24s" SERVICE_ADDRESS_SUFFIX "%.4s", group,
			       suffix);
	} while (config_find_resource(config, ret) >= 0);
	return ret;
}

/*
 * A changed resource restarts its group, but a removed and an added address do not. A further
 * address that is replaced therefore gets a new name.
 */
static int rename_if_further(struct settings_edit *edit, uint16_t index, const char *address,
			     unsigned int *number)
{
	const struct resource_config *resource = &edit->config->resources[index];
	char name[NAME_SIZE];

	if (is_same_host(resource->fip, address, strcspn(address, "/")) ||
	    is_referenced(edit->config, index))
		return 0;
	return settings_write(edit, (struct settings_target){CONFIG_RESOURCE, resource}, "name",
			      choose_name(edit->config, edit->config->groups[resource->group].name,
					  number, name));
}

/* Any other assignment restarts the group anyway, and needs the present name. */
int settings_change_address(struct settings_edit *edit, const struct resource_config *resource,
			    const char *address)
{
	const struct config *config = edit->config;
	const struct resource_config *first = config->resources;
	int r = change_address(edit, resource, address);

	while (!first->fip || first->group != resource->group)
		first++;
	if (r < 0 || first == resource || edit->change->n > 1)
		return r;
	return rename_if_further(edit, (uint16_t)(resource - config->resources), address,
				 &(unsigned int){0});
}

/*
 * `gone` has the names of all resources that are removed. What has waited for one of them waits for
 * `heir` instead, unless that is NULL, because it may bind to that address.
 */
static int move_dependencies(struct settings_edit *edit, const struct settings_list *gone,
			     const char *heir)
{
	const struct config *config = edit->config;
	int r = 0;

	for (uint16_t i = 0; r >= 0 && i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];
		struct settings_list kept = {};

		for (uint8_t k = 0; k < resource->n_deps; k++)
			if (!settings_list_has(gone, config->resources[resource->deps[k]].name))
				settings_list_add(&kept, config->resources[resource->deps[k]].name);
		if (kept.n == resource->n_deps || settings_list_has(gone, resource->name))
			continue;
		if (heir)
			settings_list_add(&kept, heir);
		r = settings_list_write(edit, (struct settings_target){CONFIG_RESOURCE, resource},
					"depends", &kept);
	}
	return r;
}

/* `heir` is a remaining address, or NULL. */
static int remove_address(struct settings_edit *edit, const struct resource_config *resource,
			  const char *heir)
{
	int r = redirect_monitors(edit, resource->fip, heir);

	return r < 0 ? r
		     : settings_remove(edit, (struct settings_target){CONFIG_RESOURCE, resource});
}

static int add_dependency(struct settings_edit *edit, const struct resource_config *resource,
			  const char *name)
{
	struct settings_list names = {};

	for (uint8_t k = 0; k < resource->n_deps; k++)
		settings_list_add(&names, edit->config->resources[resource->deps[k]].name);
	settings_list_add(&names, name);
	return settings_list_write(edit, (struct settings_target){CONFIG_RESOURCE, resource},
				   "depends", &names);
}

/*
 * A unit depends on its first address, as after `service add`. It gets no dependency on a further
 * one, which starts at the same time, because that would restart it. The address of a clone depends
 * on the clone.
 */
static int add_address(struct settings_edit *edit, const char *address, bool is_first,
		       unsigned int *number)
{
	const struct config_service *service = &edit->object.service;
	const struct config_place place = {CONFIG_RESOURCE, NULL,
					   settings_get_name(edit->object.target)};
	const struct resource_config *main_resource =
		service->resource != UINT16_MAX ? &edit->config->resources[service->resource]
						: NULL;
	const char *clone = main_resource && main_resource->everywhere ? main_resource->name : NULL;
	char name[NAME_SIZE];
	int r = settings_check_edit(
		edit,
		config_editor_add(&edit->text, place,
				  json_pack("{s:s, s:s, s:s, s:s*, s:s*}", "type", "fip", "name",
					    choose_name(edit->config, place.group, number, name),
					    "address", address, "depends", clone, "service",
					    config_service_get_record(service))));

	if (r < 0 || !is_first || !main_resource || clone)
		return r;
	return add_dependency(edit, main_resource, name);
}

/* Gives each resource without an address the first free one, or its own if `must_match`. */
static void assign_addresses(const struct settings_edit *edit, struct settings_list *free_addresses,
			     bool must_match, const char *assigned[RESOURCES_MAX])
{
	for (uint16_t r = 0; r < edit->config->n_resources; r++) {
		if (!is_address_of(edit->config, &edit->object.service, r))
			continue;
		for (size_t i = 0; !assigned[r] && i < free_addresses->n; i++) {
			const char *word = free_addresses->words[i];

			if (word && (!must_match || is_same_host(edit->config->resources[r].fip,
								 word, strcspn(word, "/"))))
				assigned[r] = TAKE_PTR(free_addresses->words[i]);
		}
	}
}

static int set_addresses(struct settings_edit *edit, const char *value)
{
	_cleanup_list_ struct settings_list addresses = {};
	const char *assigned[RESOURCES_MAX] = {}, *heir;
	struct settings_list gone = {};
	unsigned int number = 0;
	const struct resource_config *kept = NULL; /* the first one whose address stays */
	bool has_address = false;
	int r = settings_list_parse(edit, value && strcmp(value, "none") == 0 ? NULL : value, ", ",
				    &addresses);

	if (r < 0)
		return r;
	heir = addresses.n ? addresses.words[0] : NULL;
	assign_addresses(edit, &addresses, true, assigned);
	for (uint16_t i = 0; !kept && i < edit->config->n_resources; i++)
		kept = assigned[i] ? &edit->config->resources[i] : NULL;
	assign_addresses(edit, &addresses, false, assigned);
	for (uint16_t i = 0; r >= 0 && i < edit->config->n_resources; i++) {
		const struct resource_config *resource = &edit->config->resources[i];

		if (assigned[i]) {
			has_address = true;
			r = change_address(edit, resource, assigned[i]);
			if (r >= 0 && kept)
				r = rename_if_further(edit, i, assigned[i], &number);
		} else if (is_address_of(edit->config, &edit->object.service, i)) {
			settings_list_add(&gone, resource->name);
			r = remove_address(edit, resource, heir);
		}
	}
	for (size_t i = 0; r >= 0 && i < addresses.n; i++)
		if (addresses.words[i])
			r = add_address(edit, addresses.words[i], !has_address && i == 0, &number);
	return r < 0 ? r
		     : move_dependencies(edit, &gone, kept && !kept->n_deps ? kept->name : NULL);
}

const struct settings_shortcut settings_address_key = {
	.name = "address",
	.section = CONFIG_GROUP,
	.expects = "floating IPs with commas, such as 10.0.0.100/24",
	.help = "The floating IPs, with commas, such as 10.0.0.100/24.",
	.creates_objects = true,
	.set = set_addresses,
	.get = get_addresses};
