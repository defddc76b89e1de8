/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The key `check` of a service, which stands for its monitor. */
#include "lib/config/settings.h"

#include "include/config_mounts.h"
#include "include/config_values.h"
#include "include/resource_type.h"
#include "lib/util/dialog.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <string.h>

#define CHECK_FORMS "a URL, a protocol such as smtp:587, tcp:PORT, a program, or none"

static bool asks_the_service(const struct monitor_config *m)
{
	return m->type == MONITOR_HTTP || m->type == MONITOR_TCP || m->type == MONITOR_UDP ||
	       m->type == MONITOR_SCRIPT;
}

static const char *name_check(const struct config *config, const struct config_service *service,
			      char ret[NAME_SIZE])
{
	bool is_valid = parse_object_name(service->name) >= 0;

	(void)snprintf(ret, NAME_SIZE, "%.25s" SERVICE_CHECK_SUFFIX,
		       is_valid ? service->name : config->resources[service->resource].name);
	return ret;
}

static bool checks_further_unit(const struct config *config, const struct config_service *service,
				const struct monitor_config *m)
{
	return m->recovery == RECOVER_RESOURCE && service->resource != UINT16_MAX &&
	       m->target != service->resource &&
	       config_service_has_unit(config, service, m->target);
}

/* Returns how many monitors may be meant. *ret is one of them, or NULL. */
static unsigned int find_check(const struct config *config, const struct config_service *service,
			       const struct monitor_config **ret)
{
	char name[NAME_SIZE];
	unsigned int n = 0;

	*ret = NULL;
	(void)name_check(config, service, name);
	for (uint16_t i = 0; i < config->n_monitors; i++) {
		const struct monitor_config *m = &config->monitors[i];

		if (!config_service_has_monitor(config, service, i) || !asks_the_service(m) ||
		    strstr(m->name, SERVICE_ALIVE_SUFFIX) ||
		    checks_further_unit(config, service, m))
			continue;
		*ret = m;
		n++;
		if (strcmp(m->name, name) == 0)
			return 1;
	}
	return n;
}

char *config_describe_check(const struct monitor_config *m)
{
	char *text = NULL;

	if (m->type == MONITOR_HTTP)
		return config_hide_url_path(m->url);
	if (m->type == MONITOR_SCRIPT && m->command)
		return strdup(m->command[0]);
	if (m->type != MONITOR_TCP && m->type != MONITOR_UDP)
		return strdup(config_monitor_type_to_string(m->type));
	if (asprintf(&text, "%s:%u", m->protocol ?: config_monitor_type_to_string(m->type),
		     m->port) < 0)
		return NULL;
	return text;
}

static void get_check(const struct config *config, const struct settings_object *object,
		      struct settings_list *ret)
{
	const struct config_service *service = &object->service;
	const struct monitor_config *m;

	if (find_check(config, service, &m) > 0 && m->command)
		ret->buffer =
			settings_format_value(config, (struct settings_target){CONFIG_MONITOR, m},
					      config_key_find(CONFIG_MONITOR, m, "command"));
	else if (m)
		ret->buffer = m->url ? strdup(m->url) : config_describe_check(m);
	settings_list_add(ret, ret->buffer ?: "none");
}

/* ---- setting the key ---- */

/* The type of a monitor, and the keys of that type. */
struct check {
	enum monitor_type type;
	struct config_assignment keys[3];
	char port[8], address[INET6_ADDRSTRLEN];
};

/* Prefers the address that the old check has used, since the service is known to answer there. */
static void choose_address(const struct settings_edit *edit, const struct monitor_config *old,
			   char ret[INET6_ADDRSTRLEN])
{
	(void)snprintf(ret, INET6_ADDRSTRLEN, "%s",
		       old && old->address ? old->address : "127.0.0.1");
	for (uint16_t r = 0; !(old && old->address) && r < edit->config->n_resources; r++) {
		const struct net_fip_config *fip = edit->config->resources[r].fip;

		if (fip && config_service_has_resource(edit->config, &edit->object.service, r)) {
			(void)inet_ntop(fip->family, &fip->address, ret, INET6_ADDRSTRLEN);
			return;
		}
	}
}

static int parse_check(struct settings_edit *edit, const char *value,
		       const struct monitor_config *old, struct check *ret)
{
	const char *colon = strchrnul(value, ':');
	const struct dialog_protocol *protocol;
	bool is_program = value[strspn(value, "'\"")] == '/';
	uint64_t port;
	char word[32];

	if (edit->is_delegated && is_program)
		return settings_need_root(edit, "only root may choose a program as a check");
	if (edit->is_delegated && strstr(value, "://") &&
	    !settings_url_has_own_address(edit, value))
		return settings_need_root(
			edit, "only root may choose a URL whose host is not an address of %s",
			edit->object.service.name);
	if (is_program) {
		*ret = (struct check){.type = MONITOR_SCRIPT, .keys = {{"command", value}}};
		return 0;
	}
	if (strstr(value, "://")) {
		*ret = (struct check){.type = MONITOR_HTTP, .keys = {{"url", value}}};
		return 0;
	}
	(void)snprintf(word, sizeof word, "%.*s", (int)(colon - value), value);
	protocol = dialog_find_protocol(word);
	port = protocol ? protocol->port : 0;
	if ((!protocol && strcmp(word, "tcp") != 0) ||
	    (*colon && parse_u64(colon + 1, 1, UINT16_MAX, &port) < 0) || port == 0)
		return settings_refuse(edit, "check must be " CHECK_FORMS);
	*ret = (struct check){.type = protocol && protocol->udp ? MONITOR_UDP : MONITOR_TCP,
			      .keys = {{"address", ret->address},
				       {"port", ret->port},
				       {"protocol", protocol ? protocol->name : NULL}}};
	(void)snprintf(ret->port, sizeof ret->port, "%u", (uint16_t)port);
	choose_address(edit, old, ret->address);
	return 0;
}

static bool has_storage(const struct config *config, uint16_t group)
{
	for (uint16_t r = 0; r < config->n_resources; r++)
		if (config->resources[r].group == group &&
		    config_get_mount_point(&config->resources[r]))
			return true;
	return false;
}

/* The timers are those of `service add`. A clone's group moves instead of restarting. */
static int add_monitor(struct settings_edit *edit, const char *name, enum monitor_type type)
{
	const struct config_service *service = &edit->object.service;
	const struct resource_config *resources = edit->config->resources;
	bool has_unit = service->resource != UINT16_MAX, is_http = type == MONITOR_HTTP;
	bool is_clone = has_unit && resources[service->resource].everywhere;
	bool needs_limit = !is_clone && !edit->config->groups[service->group].limits_restarts;
	bool watches_unit = has_unit && !is_clone;
	const char *progress = has_storage(edit->config, service->group) ? "10m" : "1m";
	json_t *keys = json_pack("{s:s, s:s, s:s, s:s, s:s, s:i, s:s, s:o*, s:s*, s:s*}", "type",
				 config_monitor_type_to_string(type), "name", name, "target",
				 watches_unit ? resources[service->resource].name
					      : settings_get_name(edit->object.target),
				 "interval", is_http ? "5s" : "15s", "timeout",
				 is_http ? "4s" : "8s", "retries", 2, "first_wait", "90s",
				 "restarts", needs_limit ? json_integer(1) : NULL,
				 "progress_timeout", watches_unit ? progress : NULL, "service",
				 config_service_get_record(service));

	return settings_check_edit(
		edit, config_editor_add(&edit->text,
					(struct config_place){.section = CONFIG_MONITOR}, keys));
}

/* The keys that all monitors have stay, and so do a URL's `host` and a program's `user`. */
static int remove_type_keys(struct settings_edit *edit, const struct monitor_config *old,
			    enum monitor_type type)
{
	const struct settings_target target = {CONFIG_MONITOR, old};
	int r = 0;

	if (old->type == type && (type == MONITOR_HTTP || type == MONITOR_SCRIPT))
		return 0;
	for (const struct config_key *key = config_monitor_types[old->type].keys;
	     r >= 0 && key->name; key++)
		r = settings_write_key(edit, target, key, NULL);
	return r < 0 ? r
		     : settings_write(edit, target, "type", config_monitor_type_to_string(type));
}

static int set_check(struct settings_edit *edit, const char *value)
{
	const struct monitor_config *old;
	struct monitor_config next = {};
	struct check check = {};
	int r;

	if (find_check(edit->config, &edit->object.service, &old) > 1)
		return settings_refuse(edit,
				       "%s has several checks. Name one of them, as in: holdfast "
				       "set %s",
				       edit->object.service.name, old->name);
	if (!value || strcmp(value, "none") == 0)
		return old ? settings_remove(edit, (struct settings_target){CONFIG_MONITOR, old})
			   : 0;
	r = parse_check(edit, value, old, &check);
	if (r < 0)
		return r;
	next.type = check.type;
	if (old)
		memcpy(next.name, old->name, sizeof next.name);
	else
		(void)name_check(edit->config, &edit->object.service, next.name);
	if (!old && config_find_monitor(edit->config, next.name) >= 0)
		return settings_refuse(edit, "another monitor is called %s already", next.name);
	memcpy(edit->replaced_check, next.name, sizeof next.name);
	r = old ? remove_type_keys(edit, old, check.type)
		: add_monitor(edit, next.name, check.type);
	for (size_t i = 0; r >= 0 && i < 3 && check.keys[i].key; i++)
		r = settings_write(edit, (struct settings_target){CONFIG_MONITOR, &next},
				   check.keys[i].key, check.keys[i].value);
	return r;
}

const struct settings_shortcut settings_check_key = {
	.name = "check",
	.section = CONFIG_GROUP,
	.expects = CHECK_FORMS,
	.help = "The health check: a URL, a protocol, tcp:PORT, a program or none.",
	.creates_objects = true,
	.set = set_check,
	.get = get_check};

/* ---- trials ---- */

static char *format_check(const struct config *config, const struct monitor_config *m)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	struct config_printer printer = {.config = config, .out = open_memstream(&text, &size)};

	if (!printer.out)
		return NULL;
	(void)fputs("{ ", printer.out);
	config_print_key(&printer, config_key_find(CONFIG_MONITOR, m, "name"), m, 0);
	config_print_key(&printer, config_key_find(CONFIG_MONITOR, m, "type"), m, 0);
	config_print_key(&printer, config_key_find(CONFIG_MONITOR, m, "timeout"), m, 0);
	for (const struct config_key *key = config_monitor_types[m->type].keys; key->name; key++)
		config_print_key(&printer, key, m, 0);
	(void)fputc('}', printer.out);
	return fclose(printer.out) == 0 ? TAKE_PTR(text) : NULL;
}

char *config_format_changed_check(const struct config *from, const struct config *to,
				  uint16_t monitor)
{
	const struct monitor_config *m = &to->monitors[monitor];
	int old = config_find_monitor(from, m->name);
	_cleanup_free_ char *before = NULL, *after = NULL;

	/* The first needs its resource, and the second would open a watchdog. */
	if (m->type == MONITOR_FIP || m->type == MONITOR_USERSPACE)
		return NULL;
	after = format_check(to, m);
	if (old >= 0)
		before = format_check(from, &from->monitors[old]);
	return before && after && strcmp(before, after) == 0 ? NULL : TAKE_PTR(after);
}
