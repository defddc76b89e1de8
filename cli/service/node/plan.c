/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Computes the configuration that `holdfast service add` or `service remove` applies. */
#include "cli/service/node/migrate.h"
#include "cli/tool/tools.h"
#include "include/config.h"
#include "include/config_mounts.h"
#include "include/ipc/volume.h"
#include "include/net.h"
#include "include/resource_type.h"
#include "include/status.h"
#include "lib/config/resource/disk.h"
#include "lib/util/confwrite.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>
#include <sys/param.h>

/* The objects of a service are named after its unit, with these suffixes. */
#define UNIT_SUFFIX    "-service"
#define FURTHER_SUFFIX "-unit" /* followed by a digit, for each unit but the main one */
#define ADDRESS_SUFFIX "-ip"
#define DISK_SUFFIX    "-disk"
#define BIND_SUFFIX    "-dir" /* followed by a number */
/* These two follow the name of a volume. */
#define VOLUME_SUFFIX "-vol"
#define FS_SUFFIX     "-fs"
#define CHECK_SUFFIX  "-check"
#define ALIVE_SUFFIX  "-alive" /* the monitor of a unit's containers */

/* systemd's timeouts must expire before ours, so that systemd has killed the unit by then. */
#define TIMEOUT_MARGIN_S 30U
#define TIMEOUT_MAX_S	 86400U
/* The first check may take this long even if the unit has no start timeout. */
#define FIRST_WAIT_MAX_S     3600U
#define FAILOVER_DELAY_MAX_S 4U
/* A failover costs a service with data its crash recovery, its caches and its unsynced writes. */
#define FAILOVER_DELAY_DATA_S 3U
#define UNITS_MAX	      9
#define SEPARATOR	      ",\n\t\t" /* between resources */

enum mode { MODE_PLAIN, MODE_ISOLATE, MODE_BEST_EFFORT, MODE_CLONE };

struct service {
	const char *text; /* the active configuration, which `config` is parsed from */
	struct config *config;
	const char *unit, *address, *disk, *mount_point, *url; /* "" if not given */
	unsigned int start_limit_s, stop_limit_s; /* the unit's own timeouts; 0: unknown */
	bool read_only_shares, local_data;
	const char *progress_timeout; /* of new monitors, or NULL */
	const json_t *input;
	struct config_mounts *mounts; /* of `config` */
	char name[NAME_SIZE - sizeof UNIT_SUFFIX + 1];
	/* The floating IP that already has `address`, or NULL. The service joins its group. */
	const struct resource_config *fip;
	char disk_name[NAME_SIZE];
	char default_mount_point[sizeof STORAGE_MOUNT_POINTS + NAME_SIZE];
	unsigned int last_bind; /* the highest number among the service's bind mounts, or 0 */
	char errmsg[CONFIG_EDIT_ERRMSG_SIZE];
};

static json_t *make_error(const char *name, json_t *message)
{
	return json_pack("{s:{s:s, s:o}}", "error", "name", name, "message", message);
}

static void derive_name(struct service *s, const char *unit)
{
	size_t n = (size_t)((strrchr(unit, '.') ?: strchr(unit, '\0')) - unit);

	for (size_t i = 0; i < n && i < sizeof s->name - 1; i++)
		s->name[i] = isalnum((unsigned char)unit[i]) || unit[i] == '_' ? unit[i] : '-';
}

/* Returns 0 for the main unit, and a number from 2 for each further one. */
static size_t get_unit_number(const struct service *s, const char *unit)
{
	const json_t *entry;
	size_t number = 1;

	field_each (entry, s->input, "units") {
		number += !field_equals(entry, "unit", s->unit);
		if (field_equals(entry, "unit", unit))
			break;
	}
	return strcmp(unit, s->unit) == 0 ? 0 : number;
}

static const char *name_resource(const struct service *s, const char *unit,
				 char ret[static NAME_SIZE])
{
	size_t number = get_unit_number(s, unit);

	if (number)
		(void)snprintf(ret, NAME_SIZE, "%s" FURTHER_SUFFIX "%zu", s->name, number % 10);
	else
		(void)snprintf(ret, NAME_SIZE, "%s" UNIT_SUFFIX, s->name);
	return ret;
}

static const char *name_monitor(const struct service *s, const char *unit, const char *suffix,
				char ret[static NAME_SIZE])
{
	(void)snprintf(ret, NAME_SIZE, "%s%s%.0u", s->name, suffix,
		       (unsigned int)get_unit_number(s, unit) % 10);
	return ret;
}

static const struct resource_config *find_unit(const struct config *config, const char *unit)
{
	const struct resource_config *r;

	for (size_t i = 0; (r = config_get_object(config, CONFIG_RESOURCE, i)); i++)
		if (r->type->get_unit && strcmp(r->type->get_unit(r), unit) == 0)
			return r;
	return NULL;
}

static const struct resource_config *find_fip(const struct config *config, const char *address)
{
	_cleanup_free_ char *text = check_alloc(strndup(address, strcspn(address, "/")));
	int family = strchr(text, ':') ? AF_INET6 : AF_INET;
	const struct resource_config *r;
	struct in6_addr ip;

	if (inet_pton(family, text, &ip) != 1)
		return NULL;
	for (size_t i = 0; (r = config_get_object(config, CONFIG_RESOURCE, i)); i++)
		if (r->fip && r->fip->family == family &&
		    memcmp(&r->fip->address, &ip, family == AF_INET ? 4 : 16) == 0)
			return r;
	return NULL;
}

static void remove_entry(char **text, const char *group, const char *list, const char *name)
{
	_cleanup_free_ char *old = *text;

	*text = old ? config_text_remove_entry(old, group, list, name) : NULL;
}

static unsigned int get_seconds(const json_t *input, const char *key)
{
	return (unsigned int)MIN((uint64_t)field_get_int(input, key) / USEC_PER_SEC, TIMEOUT_MAX_S);
}

/* ---- service add ---- */

static void print_list_entry(const char *name, const char *suffix, unsigned int *n, FILE *out)
{
	confwrite_print(out, (*n)++ ? ", \"%s%s\"" : "\n\t\t  depends = [ \"%s%s\"", name, suffix);
}

/* Returns the entries of --replicate, once their volumes exist. */
static const json_t *get_replica(const struct service *s, size_t i)
{
	return field_get_bool(s->input, "volumes_exist")
		       ? json_array_get(field_get_array(s->input, "replicas"), i)
		       : NULL;
}

/* Returns the directories to bind, once the file system for them can be configured. */
static const json_t *get_binds(const struct service *s)
{
	if (json_array_size(field_get_array(s->input, "replicas")) && !get_replica(s, 0))
		return NULL;
	return field_get_array(s->input, "binds");
}

static const char *name_bind(const struct service *s, size_t number, char ret[static NAME_SIZE])
{
	(void)snprintf(ret, NAME_SIZE, "%s" BIND_SUFFIX "%u", s->name, (unsigned int)number % 1000);
	return ret;
}

/* Returns the number of a bind mount of the service, or 0 for any other resource. */
static unsigned int get_bind_number(const struct service *s, const struct resource_config *r)
{
	size_t n = strlen(s->name);

	if (r->type != &resource_bind || strncmp(r->name, s->name, n) != 0 ||
	    strncmp(r->name + n, BIND_SUFFIX, strlen(BIND_SUFFIX)) != 0)
		return 0;
	return (unsigned int)strtoul(r->name + n + strlen(BIND_SUFFIX), NULL, 10);
}

/* Names the new disk and bind mounts. A protected service may have some already. */
static void name_storage(struct service *s)
{
	const struct resource_config *r;

	(void)snprintf(s->disk_name, sizeof s->disk_name, "%s" DISK_SUFFIX, s->name);
	for (char n = '2';
	     n <= '9' && config_find_object(s->config, CONFIG_RESOURCE, s->disk_name) >= 0; n++)
		(void)snprintf(s->disk_name, sizeof s->disk_name, "%s" DISK_SUFFIX "%c", s->name,
			       n);
	(void)snprintf(s->default_mount_point, sizeof s->default_mount_point,
		       STORAGE_MOUNT_POINTS "/%s", s->disk_name);
	if (!*s->mount_point)
		s->mount_point = s->default_mount_point;
	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++)
		s->last_bind = MAX(s->last_bind, get_bind_number(s, r));
}

/* Each bind mount depends on the one before it, so a unit needs only the last. */
static void print_storage_dependencies(const struct service *s, unsigned int *n, FILE *out)
{
	size_t n_binds = json_array_size(get_binds(s));
	char name[NAME_SIZE];

	if (*s->disk)
		print_list_entry(s->disk_name, "", n, out);
	for (size_t i = 0; get_replica(s, i); i++)
		print_list_entry(field_get_string(get_replica(s, i), "volume"), FS_SUFFIX, n, out);
	if (n_binds)
		print_list_entry(name_bind(s, s->last_bind + n_binds, name), "", n, out);
}

static void print_mount_options(const struct service *s, FILE *out)
{
	if (*field_get_string(s->input, "mount_options"))
		confwrite_print(out, " options = \"%s\";",
				field_get_string(s->input, "mount_options"));
}

static void print_replica(const struct service *s, const json_t *replica, FILE *out)
{
	const char *name = field_get_string(replica, "volume");

	confwrite_print(out,
			"{ type = \"volume\"; name = \"%s" VOLUME_SUFFIX
			"\"; volume = \"%s\"; },\n\t\t"
			"{ type = \"disk\"; name = \"%s" FS_SUFFIX "\"; device = \"" VOLUME_DEVICES
			"%s\";\n\t\t  "
			"mount_point = \"%s\"; depends = \"%s" VOLUME_SUFFIX "\";",
			name, name, name, name, field_get_string(replica, "directory"), name);
	print_mount_options(s, out);
	confwrite_print(out, " }" SEPARATOR);
}

static void print_bind(const struct service *s, size_t i, FILE *out)
{
	const char *directory = json_string_value(json_array_get(get_binds(s), i)) ?: "";
	char name[NAME_SIZE], copy[COPY_NAME_SIZE] = "";

	(void)migrate_name_copy(directory, copy);
	confwrite_print(out,
			"{ type = \"bind\"; name = \"%s\"; mount_point = \"%s\";\n\t\t  "
			"source = \"%s/" COPIES_DIRECTORY "/%s\";",
			name_bind(s, s->last_bind + i + 1, name), directory,
			*s->disk ? s->mount_point : field_get_string(s->input, "storage"), copy);
	if (s->last_bind + i)
		confwrite_print(out, " depends = \"%s\";", name_bind(s, s->last_bind + i, name));
	confwrite_print(out, " }" SEPARATOR);
}

/* Ends each resource with SEPARATOR. */
static void print_storage(const struct service *s, bool reserved, FILE *out)
{
	if (*s->disk) {
		confwrite_print(out,
				"{ type = \"disk\"; name = \"%s\"; device = \"%s\"; "
				"mount_point = \"%s\";",
				s->disk_name, s->disk, s->mount_point);
		print_mount_options(s, out);
		/* The lease filter does not stop the kernel's writes to the disk (E5). */
		confwrite_print(out,
				reserved ? " reservation = true; }" SEPARATOR : " }" SEPARATOR);
	}
	for (size_t i = 0; get_replica(s, i); i++)
		print_replica(s, get_replica(s, i), out);
	for (size_t i = 0; i < json_array_size(get_binds(s)); i++)
		print_bind(s, i, out);
}

/*
 * A unit stops before all addresses and disks of its group, so that its clients can finish. The
 * units that it depends on pass their own dependencies on.
 */
static void print_dependencies(const struct service *s, const json_t *unit, FILE *out)
{
	const struct resource_config *r;
	char name[NAME_SIZE];
	const json_t *other;
	unsigned int n = 0;

	field_each (other, unit, "depends")
		print_list_entry(name_resource(s, json_string_value(other), name), "", &n, out);
	if (n == 0) {
		if (*s->address)
			print_list_entry(s->fip ? s->fip->name : s->name,
					 s->fip ? "" : ADDRESS_SUFFIX, &n, out);
		print_storage_dependencies(s, &n, out);
		for (size_t i = 0; s->fip && (r = config_get_object(s->config, CONFIG_RESOURCE, i));
		     i++)
			if (r != s->fip && r->group == s->fip->group && n < DEPS_MAX &&
			    (r->fip || s->mounts->path[i]))
				print_list_entry(r->name, "", &n, out);
	}
	if (n)
		confwrite_print(out, " ];");
}

/* Prints the key local_directories with the paths of `unit`, which may be NULL, and the input. */
static void print_local_directories(const struct service *s, const struct resource_config *unit,
				    FILE *out)
{
	json_auto_t *paths = json_array();
	const json_t *path;

	for (char **old = unit ? unit->local_directories : NULL; old && *old; old++)
		(void)json_array_append_new(paths, json_string(*old));
	field_each (path, s->input, "local_directories")
		if (!string_array_contains(paths, json_string_value(path)))
			(void)json_array_append_new(paths, json_deep_copy(path));
	for (size_t i = 0; (path = json_array_get(paths, i)); i++)
		confwrite_print(out, i ? ", \"%s\"" : "local_directories = [ \"%s\"",
				json_string_value(path));
	confwrite_print(out, " ]; ");
}

static void print_unit(const struct service *s, const json_t *unit, enum mode mode, FILE *out)
{
	const char *id = field_get_string(unit, "unit");
	char name[NAME_SIZE];

	confwrite_print(out, "{ type = \"systemd\"; name = \"%s\"; unit = \"%s\";",
			name_resource(s, id, name), id);
	if (mode == MODE_ISOLATE || mode == MODE_BEST_EFFORT)
		confwrite_print(out, " isolate_on_quorum_loss = true;");
	if (mode == MODE_BEST_EFFORT)
		confwrite_print(out, " best_effort_isolation = true;");
	if (mode == MODE_ISOLATE && s->read_only_shares)
		confwrite_print(out, " read_only_shares = true;");
	if (s->local_data && strcmp(id, s->unit) == 0)
		confwrite_print(out, " local_data = true;");
	if (json_object_get(s->input, "local_directories") && strcmp(id, s->unit) == 0) {
		confwrite_print(out, "\n\t\t  ");
		print_local_directories(s, NULL, out);
	}
	if (mode == MODE_CLONE)
		confwrite_print(out, " clone = true;");
	else
		print_dependencies(s, unit, out);
	/* systemd applies the stop timeout to the stop command, and again to the signal. */
	if (s->start_limit_s && s->stop_limit_s)
		confwrite_print(out, "\n\t\t  start_timeout = \"%us\"; stop_timeout = \"%us\";",
				MIN(s->start_limit_s + TIMEOUT_MARGIN_S, TIMEOUT_MAX_S),
				MIN(2 * s->stop_limit_s + TIMEOUT_MARGIN_S, TIMEOUT_MAX_S));
	confwrite_print(out, " }");
}

static void print_resources(const struct service *s, enum mode mode, FILE *out)
{
	const json_t *unit;

	if (*s->address && !s->fip) {
		confwrite_print(
			out, "{ type = \"fip\"; name = \"%s" ADDRESS_SUFFIX "\"; address = \"%s\";",
			s->name, s->address);
		if (mode == MODE_CLONE)
			confwrite_print(out, " depends = \"%s" UNIT_SUFFIX "\";", s->name);
		confwrite_print(out, " },\n\t\t");
	}
	print_storage(s, mode == MODE_ISOLATE, out);
	field_each (unit, s->input, "units") {
		if (unit_i)
			confwrite_print(out, ",\n\t\t");
		print_unit(s, unit, mode, out);
	}
}

static const char *get_group_name(const struct service *s)
{
	return s->fip ? s->config->groups[s->fip->group].name : s->name;
}

/* `check` has the type of the monitor and that type's keys. */
static void print_check(const json_t *check, FILE *out)
{
	static const char *const keys[] = {"url",    "address", "protocol", "send",
					   "expect", "quit",	"user"};
	const json_t *word;

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (*field_get_string(check, keys[i])) {
			(void)fprintf(out, " %s = ", keys[i]);
			confwrite_print(out, "\"%s\";", field_get_string(check, keys[i]));
		}
	if (field_get_int(check, "port"))
		confwrite_print(out, " port = %u;", (unsigned int)field_get_int(check, "port"));
	field_each (word, check, "command")
		confwrite_print(out, word_i ? ", \"%s\"" : " command = [ \"%s\"",
				json_string_value(word));
	if (json_object_get(check, "command"))
		confwrite_print(out, " ];");
}

static char *add_monitor(const struct service *s, const char *unit, bool clone, const json_t *check,
			 const char *text)
{
	_cleanup_free_ char *entry = NULL;
	char monitor[NAME_SIZE], resource[NAME_SIZE];
	size_t size;
	FILE *out = check_alloc(open_memstream(&entry, &size));

	/* The other instance of a clone already runs, so moving the group is the faster repair. */
	confwrite_print(out, "{ type = \"%s\"; name = \"%s\"; target = \"%s\";",
			field_get_string(check, "type"),
			name_monitor(s, unit,
				     field_get_bool(check, "alive") ? ALIVE_SUFFIX : CHECK_SUFFIX,
				     monitor),
			clone ? get_group_name(s) : name_resource(s, unit, resource));
	print_check(check, out);
	/* Most servers log each connection, so an automatic check runs less often. */
	confwrite_print(out, field_equals(check, "type", "http")
				     ? "\n\t  interval = \"5s\"; timeout = \"4s\";"
				     : "\n\t  interval = \"15s\"; timeout = \"8s\";");
	confwrite_print(out, " retries = 2; restarts = %u; first_wait = \"%us\";",
			(unsigned int)!clone,
			clone ? 10 : MIN(MAX(s->start_limit_s, 10), FIRST_WAIT_MAX_S));
	if (s->progress_timeout && !clone)
		confwrite_print(out, "\n\t  progress_timeout = \"%s\";", s->progress_timeout);
	confwrite_print(out, " }");
	(void)check_alloc(fclose(out) == 0 ? entry : NULL);
	return config_text_add_entry(text, NULL, "monitors", entry);
}

static json_t *make_url_check(const struct service *s)
{
	return check_alloc(json_pack("{s:s, s:s}", "type", "http", "url", s->url));
}

/* Returns the new text, or NULL if the entry of the group was not found. */
static char *add_service_to_text(const struct service *s, enum mode mode)
{
	_cleanup_free_ char *entry = NULL, *text = NULL;
	json_auto_t *check = make_url_check(s);
	size_t size;
	FILE *out = check_alloc(open_memstream(&entry, &size));

	if (!s->fip)
		confwrite_print(out, "{ name = \"%s\"; resources = (\n\t\t", s->name);
	print_resources(s, mode, out);
	if (!s->fip)
		confwrite_print(out, " ); }");
	(void)check_alloc(fclose(out) == 0 ? entry : NULL);
	text = s->fip ? config_text_add_entry(s->text, get_group_name(s), "resources", entry)
		      : config_text_add_entry(s->text, NULL, "groups", entry);
	return text && *s->url ? add_monitor(s, s->unit, mode == MODE_CLONE, check, text)
			       : TAKE_PTR(text);
}

static const char *name_protection(const struct config *config, const struct resource_config *r)
{
	if (r->everywhere)
		return "clone";
	if (config_is_group_unenforced(config, r->group) || config_count_nodes(config) == 1)
		return "none";
	if (config_group_needs_watchdog(config, r->group))
		return "watchdog";
	if (config->takeover == TAKEOVER_FENCE)
		return "fencing";
	return r->isolated && !r->best_effort_isolation ? "isolation" : "watchdog";
}

static json_t *describe_plan(const struct config *config, const char *unit, const char *text)
{
	const struct resource_config *r = find_unit(config, unit);
	const struct group_config *group = &config->groups[r->group];
	struct config_failover_times times;
	json_t *nodes = json_array();
	char reason[CONFIG_OBSTACLE_SIZE];
	const char *obstacle = config_can_lose_quorum(config)
				       ? config_find_parking_obstacle(config, r->group, reason)
				       : NULL;
	uint64_t delay_us =
		config_find_delay_obstacle(config, r->group) ? 0 : group->failover_delay_us;
	uint64_t pause_us =
		config->timing.timeout_us - config->timing.interval_us * 3 / 2 + delay_us;

	config_compute_failover_times(config, &times);
	for (uint8_t i = 0; i < group->n_nodes; i++)
		(void)json_array_append_new(nodes,
					    json_string(config->nodes[group->nodes[i]].name));
	return json_pack(
		"{s:s, s:s, s:s, s:o, s:s, s:b, s:I, s:b, s:s?, s:I, s:I}", "text", text, "group",
		group->name, "resource", r->name, "nodes", nodes, "protection",
		name_protection(config, r), "isolated", r->isolated, "failover_us",
		(json_int_t)config_group_takeover_time(config, r->group, &times).typical_us,
		"waits_for_watchdog", config_watchdog_enforces(config), "restarts_because",
		obstacle, "failover_delay_us", (json_int_t)delay_us, "tolerated_pause_us",
		(json_int_t)pause_us);
}

static json_t *describe_disk(const struct resource_config *r)
{
	const struct disk_priv *priv = r->priv;
	struct shared_disk disk;

	(void)r->type->shared_disk(r, &disk);
	return json_pack("{s:s, s:s, s:s, s:s?}", "resource", r->name, "device", disk.device,
			 "mount_point", priv->mount_point, "options", priv->options);
}

/* Lists the "disks" that the group has already, and the "new_disk" of --disk. */
static void describe_storage(const struct service *s, const struct config *config, uint16_t group,
			     json_t *plan)
{
	json_t *disks = json_array();
	const struct resource_config *r;

	for (size_t i = 0; (r = config_get_object(config, CONFIG_RESOURCE, i)); i++) {
		if (r->group != group || r->type != &resource_disk)
			continue;
		if (config_find_object(s->config, CONFIG_RESOURCE, r->name) >= 0)
			(void)json_array_append_new(disks, describe_disk(r));
		else if (!disk_is_on_volume(r->priv))
			(void)json_object_set_new(plan, "new_disk", describe_disk(r));
	}
	(void)json_object_set_new(plan, "disks", disks);
}

/* Adds what only the command itself needs to a plan. */
static void describe_group(const struct service *s, const struct config *config, json_t *plan)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts =
		check_alloc(config_collect_mounts(config));
	json_t *points = json_array(), *resources = json_object();
	const struct resource_config *main_unit = find_unit(config, s->unit);
	uint16_t group = main_unit->group;
	const json_t *unit;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group && mounts->path[i])
			(void)json_array_append_new(points, json_string(mounts->path[i]));
	field_each (unit, s->input, "units") {
		const char *id = field_get_string(unit, "unit");

		(void)json_object_set_new(resources, id, json_string(find_unit(config, id)->name));
	}
	field_each (unit, s->input, "replicas")
		if (!string_array_contains(points, field_get_string(unit, "directory")))
			(void)json_array_append(points, json_object_get(unit, "directory"));
	field_each (unit, s->input, "binds")
		if (!string_array_contains(points, json_string_value(unit)))
			(void)json_array_append_new(points, json_deep_copy(unit));
	describe_storage(s, config, group, plan);
	(void)json_object_update_new(plan,
				     json_pack("{s:o, s:o, s:s, s:s*, s:b}", "mount_points", points,
					       "resources", resources, "stem", s->name,
					       "volume_group", config->storage.volume_group,
					       "best_effort", main_unit->best_effort_isolation));
	if (*field_get_string(plan, "restarts_because") && !main_unit->isolated &&
	    json_object_get(s->input, "not_isolated_because"))
		(void)json_object_set(plan, "restarts_because",
				      json_object_get(s->input, "not_isolated_because"));
}

/* Changes a key of the group, unless the result conflicts with the administrator's own values. */
static void try_group_key(char **text, const char *group, const char *key, const char *value)
{
	char setting[64], errmsg[CONFIG_EDIT_ERRMSG_SIZE];
	_cleanup_free_ char *changed = NULL;
	struct config *next = NULL;

	(void)snprintf(setting, sizeof setting, "%s = \"%s\"; ", key, value);
	changed = config_text_replace_key(*text, group, NULL, key, setting);
	if (!changed || edit_parse_config(changed, &next, errmsg) < 0)
		return;
	(void)config_free(next);
	free(*text);
	*text = TAKE_PTR(changed);
}

/*
 * Sets park_timeout if the group can be parked, and raises failover_delay to what this service
 * needs. A pause is worth waiting for about as long as the service would need to start elsewhere,
 * but a service without data gains from that only if it can resume (L34).
 */
static void set_waiting_keys(struct service *s, char **text, bool has_data, unsigned int start_s)
{
	struct config *config = NULL;
	char delay[16];

	if (!*text || edit_parse_config(*text, &config, s->errmsg) < 0)
		return;
	const struct resource_config *unit = find_unit(config, s->unit);
	const struct group_config *group = &config->groups[unit->group];
	bool parks = config_can_lose_quorum(config) && config_can_park_group(config, unit->group);
	bool waits = parks || (has_data && !field_get_bool(s->input, "delay_needs_parking"));
	unsigned int delay_s =
		MAX(MIN(start_s, FAILOVER_DELAY_MAX_S), has_data ? FAILOVER_DELAY_DATA_S : 0);

	(void)snprintf(delay, sizeof delay, "%us", delay_s);
	if (parks && !group->park_timeout_us)
		try_group_key(text, group->name, "park_timeout", "1m");
	if (waits && !unit->everywhere && group->n_nodes > 1 &&
	    delay_s * USEC_PER_SEC > group->failover_delay_us &&
	    !config_find_delay_obstacle(config, unit->group))
		try_group_key(text, group->name, "failover_delay", delay);
	(void)config_free(config);
}

static bool moves_data(const struct service *s)
{
	return json_object_get(s->input, "replicas") || json_object_get(s->input, "binds");
}

/* Returns the plan, or NULL with the reason in s->errmsg. */
static json_t *try_mode(struct service *s, enum mode mode)
{
	_cleanup_free_ char *text = add_service_to_text(s, mode);
	struct config *next = NULL;
	json_t *plan;

	/* The first start copies or recovers data, and that load may cost the node a lease. */
	if (*s->disk || moves_data(s))
		set_waiting_keys(s, &text, true, 0);
	(void)snprintf(s->errmsg, sizeof s->errmsg,
		       "cannot find group %s in the configuration file", get_group_name(s));
	if (!text || edit_parse_config(text, &next, s->errmsg) < 0)
		return NULL;
	plan = describe_plan(next, s->unit, text);
	describe_group(s, next, plan);
	(void)config_free(next);
	if (*s->url)
		(void)json_object_set_new(plan, "monitor",
					  json_sprintf("%s" CHECK_SUFFIX, s->name));
	return plan;
}

/* Makes a configured unit depend on the new file systems too. */
static void add_storage_dependencies(const struct service *s, const struct resource_config *unit,
				     char **text)
{
	const char *group = s->config->groups[unit->group].name;
	_cleanup_free_ char *old = *text, *setting = NULL, *next = NULL;
	unsigned int n = 0;
	size_t size;
	FILE *out = check_alloc(open_memstream(&setting, &size));

	for (uint8_t i = 0; i < unit->n_deps; i++) {
		const struct resource_config *r = &s->config->resources[unit->deps[i]];

		if (!s->last_bind || get_bind_number(s, r) != s->last_bind ||
		    !json_array_size(get_binds(s)))
			print_list_entry(r->name, "", &n, out);
	}
	print_storage_dependencies(s, &n, out);
	confwrite_print(out, " ]; ");
	(void)check_alloc(fclose(out) == 0 ? setting : NULL);
	next = old ? config_text_replace_key(old, group, unit->name, "depends",
					     setting + strspn(setting, "\n\t "))
		   : NULL;
	*text = next && !s->local_data
			? config_text_replace_key(next, group, unit->name, "local_data", "")
			: TAKE_PTR(next);
}

/* Returns whether `name` is that of the service, followed by `suffix` and a digit. */
static bool is_numbered(const struct service *s, const char *name, const char *suffix)
{
	size_t n = strlen(s->name), k = strlen(suffix);

	return strncmp(name, s->name, n) == 0 && strncmp(name + n, suffix, k) == 0 &&
	       isdigit((unsigned char)name[n + k]) && !name[n + k + 1];
}

static bool is_unit_of_service(const struct service *s, const struct resource_config *r,
			       const struct resource_config *unit)
{
	return r == unit || (r->group == unit->group && r->type->get_unit &&
			     is_numbered(s, r->name, FURTHER_SUFFIX));
}

/* Returns the main unit of the service that has `unit`, and sets s->name after it. */
static const struct resource_config *find_main_unit(struct service *s,
						    const struct resource_config *unit)
{
	const struct resource_config *r;
	char given[sizeof s->name];

	memcpy(given, s->name, sizeof given);
	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++) {
		const char *suffix = strrchr(r->name, '-');

		if (!r->type->get_unit || !suffix || strcmp(suffix, UNIT_SUFFIX) != 0)
			continue;
		(void)snprintf(s->name, sizeof s->name, "%.*s", (int)(suffix - r->name), r->name);
		if (is_unit_of_service(s, unit, r))
			return r;
	}
	memcpy(s->name, given, sizeof given);
	return unit;
}

/* Any unit of a service may use its data, so one name stands for all. The main unit comes first. */
static json_t *list_units_of_service(const struct service *s,
				     const struct resource_config *main_unit)
{
	json_t *units = json_pack("[s]", main_unit->type->get_unit(main_unit));
	const struct resource_config *r;
	const json_t *entry;

	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++) {
		bool wanted = is_unit_of_service(s, r, main_unit);

		field_each (entry, s->input, "units")
			wanted |= find_unit(s->config, field_get_string(entry, "unit")) == r;
		if (wanted && r != main_unit)
			(void)json_array_append_new(units, json_string(r->type->get_unit(r)));
	}
	return units;
}

static bool group_has_device(const struct config *config, uint16_t group, const char *device)
{
	const struct resource_config *r;

	for (size_t i = 0; (r = config_get_object(config, CONFIG_RESOURCE, i)); i++)
		if (r->group == group && r->type == &resource_disk &&
		    strcmp(((const struct disk_priv *)r->priv)->device, device) == 0)
			return true;
	return false;
}

/* Returns the new text, or NULL if the entry of the group was not found. */
static char *add_storage_to_text(const struct service *s, const struct resource_config *unit)
{
	_cleanup_free_ char *resources = NULL;
	size_t size;
	FILE *out = check_alloc(open_memstream(&resources, &size));

	print_storage(s, unit->isolated && !unit->best_effort_isolation, out);
	(void)check_alloc(fclose(out) == 0 ? resources : NULL);
	resources[size - strlen(SEPARATOR)] = '\0';
	return config_text_add_entry(s->text, s->config->groups[unit->group].name, "resources",
				     resources);
}

/* Returns the new text, or NULL if the entry of the unit was not found. */
static char *add_local_directories(const struct service *s, const struct resource_config *unit,
				   const char *text)
{
	_cleanup_free_ char *setting = NULL;
	size_t size;
	FILE *out = check_alloc(open_memstream(&setting, &size));

	print_local_directories(s, unit, out);
	(void)check_alloc(fclose(out) == 0 ? setting : NULL);
	return config_text_replace_key(text, s->config->groups[unit->group].name, unit->name,
				       "local_directories", setting);
}

/* Plans the move of data for a service that the cluster already runs. */
static json_t *plan_move(struct service *s, const struct resource_config *named)
{
	const struct resource_config *main_unit = find_main_unit(s, named);
	const char *group = s->config->groups[main_unit->group].name;
	_cleanup_free_ char *text = NULL;
	struct config *next = NULL;
	const json_t *entry;
	bool adds_storage;
	json_t *plan;

	if (group_has_device(s->config, main_unit->group, s->disk))
		s->disk = "";
	name_storage(s);
	adds_storage = *s->disk || get_replica(s, 0) || json_array_size(get_binds(s));
	text = adds_storage ? add_storage_to_text(s, main_unit) : check_alloc(strdup(s->text));
	field_each (entry, s->input, "units") {
		const struct resource_config *unit =
			find_unit(s->config, field_get_string(entry, "unit"));

		if (!unit || unit->group != main_unit->group || unit->everywhere)
			return make_error("NotChanged",
					  json_sprintf("%s is a clone, or is not in group %s",
						       field_get_string(entry, "unit"), group));
		if (adds_storage)
			add_storage_dependencies(s, unit, &text);
	}
	if (text && json_object_get(s->input, "local_directories")) {
		_cleanup_free_ char *old = text;

		text = add_local_directories(s, main_unit, old);
	}
	set_waiting_keys(s, &text, true, 0);
	(void)snprintf(s->errmsg, sizeof s->errmsg, "its entries were not found in the file");
	if (!text || edit_parse_config(text, &next, s->errmsg) < 0)
		return make_error("NotChanged", status_string_to_json(s->errmsg));
	plan = describe_plan(next, s->unit, text);
	describe_group(s, next, plan);
	(void)config_free(next);
	(void)json_object_set_new(plan, "protected", json_true());
	(void)json_object_set_new(plan, "service_units", list_units_of_service(s, main_unit));
	return plan;
}

/* Plans --local-data=DIR for a service that the cluster already runs. */
static json_t *plan_acceptance(struct service *s, const struct resource_config *unit)
{
	_cleanup_free_ char *text = add_local_directories(s, unit, s->text);
	struct config *next = NULL;
	json_t *plan;

	(void)snprintf(s->errmsg, sizeof s->errmsg, "its entries were not found in the file");
	if (!text || edit_parse_config(text, &next, s->errmsg) < 0)
		return make_error("NotChanged", status_string_to_json(s->errmsg));
	plan = describe_plan(next, s->unit, text);
	(void)config_free(next);
	(void)json_object_set_new(plan, "only_accepts", json_true());
	return plan;
}

/*
 * Returns the plan with best-effort isolation if that lets the group be parked (K26), and otherwise
 * `plain`. Takes ownership of `plain`.
 */
static json_t *isolate_for_parking(struct service *s, json_t *plain)
{
	json_auto_t *isolated = NULL;

	if (!*field_get_string(plain, "restarts_because") ||
	    field_equals(plain, "protection", "none"))
		return plain;
	isolated = try_mode(s, MODE_BEST_EFFORT);
	if (!isolated || *field_get_string(isolated, "restarts_because"))
		return plain;
	json_decref(plain);
	return TAKE_PTR(isolated);
}

static json_t *plan_addition(struct service *s, const char *wanted)
{
	enum mode mode = strcmp(wanted, "isolate") == 0 ? MODE_ISOLATE
			 : strcmp(wanted, "clone") == 0 ? MODE_CLONE
							: MODE_PLAIN;
	bool arbiter = config_has_arbiter(s->config);
	const json_t *unit;
	json_t *plan;

	if (moves_data(s) && find_unit(s->config, s->unit))
		return plan_move(s, find_unit(s->config, s->unit));
	if (json_object_get(s->input, "local_directories") && find_unit(s->config, s->unit))
		return plan_acceptance(s, find_unit(s->config, s->unit));
	name_storage(s);
	field_each (unit, s->input, "units") {
		const char *id = field_get_string(unit, "unit");
		const struct resource_config *existing = find_unit(s->config, id);

		if (existing)
			return make_error("Exists",
					  json_sprintf("%s is already resource %s of group %s", id,
						       existing->name,
						       s->config->groups[existing->group].name));
		if (mode == MODE_ISOLATE && strcmp(strrchr(id, '.') ?: "", ".timer") == 0)
			return make_error(
				"NotChanged",
				json_sprintf("the jobs of %s cannot be isolated. Set up fencing "
					     "or watchdogs, or run that timer on all nodes. See "
					     "\"Timers and other jobs\" in the service guide",
					     id));
		if (unit_i == UNITS_MAX)
			return make_error("NotChanged",
					  json_sprintf("a service can have at most %d units. Use "
						       "holdfast config edit",
						       UNITS_MAX));
	}
	if (arbiter && (mode == MODE_ISOLATE || *s->disk || moves_data(s) || !*s->address))
		return make_error("NeedsWitness",
				  json_sprintf("with only an arbiter, both nodes could run %s at "
					       "once. Add a witness first: "
					       "run 'holdfast node add' here, "
					       "and 'holdfast join --witness' on a third machine",
					       s->unit));
	plan = try_mode(s, mode);
	if (plan && mode == MODE_PLAIN && !json_object_get(s->input, "not_isolated_because"))
		return isolate_for_parking(s, plan);
	if (!plan && mode == MODE_PLAIN &&
	    (plan = try_mode(s, arbiter ? MODE_CLONE : MODE_ISOLATE)))
		(void)json_object_set_new(plan, "needs",
					  json_string(arbiter ? "clone" : "isolate"));
	return plan ?: make_error("NotChanged", status_string_to_json(s->errmsg));
}

/* A host that is busy during the one measured start must not delay every later failover. */
static unsigned int get_own_start_s(const json_t *input)
{
	json_int_t us = field_get_int(input, "start_us") - field_get_int(input, "contention_us");

	return (unsigned int)MIN((uint64_t)MAX(us, 0) / USEC_PER_SEC, TIMEOUT_MAX_S);
}

/* Adds what is known only when the service runs: its start time, and the checks that it passes. */
static json_t *plan_completion(struct service *s)
{
	const struct resource_config *unit = find_unit(s->config, s->unit);
	bool has_data = field_get_bool(s->input, "has_data");
	json_auto_t *checks = json_deep_copy(field_get_object(s->input, "checks"));
	_cleanup_free_ char *text = NULL;
	struct config *next = NULL;
	char name[NAME_SIZE];
	json_t *plan, *check;
	const char *id;

	if (!unit)
		return make_error("NoSuchService",
				  json_string("the service was removed meanwhile"));
	s->progress_timeout = has_data ? "10m" : "1m";
	text = check_alloc(strdup(s->text));
	set_waiting_keys(s, &text, has_data, get_own_start_s(s->input));
	if (*s->url && has_data && !unit->everywhere) {
		remove_entry(&text, NULL, "monitors", name_monitor(s, s->unit, CHECK_SUFFIX, name));
		(void)json_object_set_new(checks, s->unit, make_url_check(s));
	}
	json_object_foreach (checks, id, check) {
		_cleanup_free_ char *old = text;

		text = old ? add_monitor(s, id, unit->everywhere, check, old) : NULL;
	}
	json_object_foreach (json_object_get(s->input, "container_checks"), id, check) {
		_cleanup_free_ char *old = text;

		(void)json_object_set_new(check, "alive", json_true());
		text = old ? add_monitor(s, id, unit->everywhere, check, old) : NULL;
	}
	(void)snprintf(s->errmsg, sizeof s->errmsg, "its entries were not found in the file");
	if (!text || edit_parse_config(text, &next, s->errmsg) < 0)
		return make_error("NotChanged", status_string_to_json(s->errmsg));
	plan = describe_plan(next, s->unit, text);
	describe_group(s, next, plan);
	(void)config_free(next);
	return plan;
}

/* ---- service remove ---- */

static bool has_suffix(const struct resource_config *r, const char *name, const char *suffix)
{
	return strncmp(r->name, name, strlen(name)) == 0 &&
	       strcmp(r->name + strlen(name), suffix) == 0;
}

/*
 * Finds the resource of a unit, or of the name that `service add` was given, which may have been an
 * alias. Sets s->name to the name after which the service's objects are named.
 */
static const struct resource_config *find_service(struct service *s)
{
	const struct resource_config *unit = find_unit(s->config, s->unit), *r;
	size_t n;

	for (size_t i = 0; !unit && (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++)
		if (r->type->get_unit && has_suffix(r, s->name, UNIT_SUFFIX))
			unit = r;
	n = unit ? strlen(unit->name) : 0;
	if (n >= sizeof UNIT_SUFFIX &&
	    strcmp(unit->name + n - strlen(UNIT_SUFFIX), UNIT_SUFFIX) == 0)
		(void)snprintf(s->name, sizeof s->name, "%.*s", (int)(n - strlen(UNIT_SUFFIX)),
			       unit->name);
	return unit;
}

/* Returns whether the resource starts or mounts a volume that --replicate has created. */
static bool is_replica_of_service(const struct service *s, const struct resource_config *r)
{
	const json_t *replica;

	field_each (replica, s->input, "replicas")
		if (has_suffix(r, field_get_string(replica, "volume"), VOLUME_SUFFIX) ||
		    has_suffix(r, field_get_string(replica, "volume"), FS_SUFFIX))
			return true;
	return false;
}

static bool is_storage_of_service(const struct service *s, const struct resource_config *r)
{
	return has_suffix(r, s->name, DISK_SUFFIX) || is_numbered(s, r->name, DISK_SUFFIX) ||
	       get_bind_number(s, r);
}

/* Returns whether the group has only the resources that `service add` creates for `unit`. */
static bool is_group_of_service(const struct service *s, const struct resource_config *unit)
{
	const struct resource_config *r;

	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++)
		if (r->group == unit->group && !is_unit_of_service(s, r, unit) &&
		    !is_replica_of_service(s, r) && !has_suffix(r, s->name, ADDRESS_SUFFIX) &&
		    !is_storage_of_service(s, r))
			return false;
	return true;
}

static bool is_monitor_of_service(const struct service *s, const struct monitor_config *m,
				  const struct resource_config *unit, bool whole_group)
{
	const struct config *config = s->config;
	char name[NAME_SIZE];

	(void)snprintf(name, sizeof name, "%s" CHECK_SUFFIX, s->name);
	return config_get_monitor_group(config, m) == unit->group &&
	       (whole_group || strcmp(m->name, name) == 0 ||
		is_numbered(s, m->name, CHECK_SUFFIX) ||
		(m->recovery == RECOVER_RESOURCE &&
		 is_unit_of_service(s, &config->resources[m->target], unit)));
}

static bool is_resource_of_service(const struct service *s, const struct resource_config *r,
				   const struct resource_config *unit)
{
	return is_unit_of_service(s, r, unit) || is_replica_of_service(s, r) ||
	       (r->group == unit->group && is_storage_of_service(s, r));
}

/* Whether only addresses remain in the group when the service is removed. */
static bool is_last_service(const struct service *s, const struct resource_config *unit)
{
	const struct resource_config *r;

	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++)
		if (r->group == unit->group && !r->fip && !is_resource_of_service(s, r, unit))
			return false;
	return true;
}

static json_t *plan_removal(struct service *s)
{
	const struct config *config = s->config;
	const struct resource_config *unit = find_service(s), *r;
	_cleanup_free_ char *text = check_alloc(strdup(s->text));
	json_auto_t *units = json_array();
	const struct monitor_config *m;
	struct config *next = NULL;
	const char *group;
	bool whole;

	if (!unit)
		return make_error("NoSuchService",
				  json_sprintf("%s is not a resource of the cluster. To list the "
					       "resources: holdfast resource list",
					       s->unit));
	group = config->groups[unit->group].name;
	whole = is_group_of_service(s, unit);
	for (size_t i = 0; (m = config_get_object(config, CONFIG_MONITOR, i)); i++)
		if (is_monitor_of_service(s, m, unit, whole))
			remove_entry(&text, NULL, "monitors", m->name);
	if (whole)
		remove_entry(&text, NULL, "groups", group);
	for (size_t i = 0; (r = config_get_object(config, CONFIG_RESOURCE, i)); i++) {
		if (is_unit_of_service(s, r, unit))
			(void)json_array_append_new(units, json_string(r->type->get_unit(r)));
		if (!whole && is_resource_of_service(s, r, unit))
			remove_entry(&text, group, "resources", r->name);
	}
	/* The delay was chosen for a service. An address gains nothing from it. */
	if (text && !whole && is_last_service(s, unit)) {
		_cleanup_free_ char *old = text;

		text = config_text_replace_key(old, group, NULL, "failover_delay", "");
	}
	(void)snprintf(s->errmsg, sizeof s->errmsg, "its entries were not found in the file");
	if (!text || edit_parse_config(text, &next, s->errmsg) < 0)
		return make_error("NotChanged",
				  json_sprintf("cannot remove %s: %s. Use holdfast config edit",
					       s->unit, s->errmsg));
	(void)config_free(next);
	return json_pack("{s:s, s:s, s:s, s:b, s:O}", "text", text, "group", group, "resource",
			 unit->name, "removes_group", whole, "units", units);
}

static json_t *make_plan(struct service *s, const char *subcommand)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts =
		check_alloc(config_collect_mounts(s->config));

	s->mounts = mounts;
	s->fip = find_fip(s->config, s->address);
	if (strcmp(subcommand, "add-service") == 0)
		return plan_addition(s, field_get_string(s->input, "mode"));
	return strcmp(subcommand, "complete-service") == 0 ? plan_completion(s) : plan_removal(s);
}

int service_plan_main(int argc, char **argv)
{
	json_auto_t *input = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL, *reply = NULL;
	struct service s = {.text = field_get_string(input, "text"),
			    .unit = field_get_string(input, "unit"),
			    .address = field_get_string(input, "address"),
			    .disk = field_get_string(input, "disk"),
			    .mount_point = field_get_string(input, "mount_point"),
			    .start_limit_s = get_seconds(input, "start_limit_us"),
			    .stop_limit_s = get_seconds(input, "stop_limit_us"),
			    .read_only_shares = field_get_bool(input, "read_only_shares"),
			    .local_data = field_get_bool(input, "local_data"),
			    .input = input,
			    .url = field_get_string(input, "check")};

	if (!*s.text || !*s.unit)
		return EX_USAGE;
	derive_name(&s, field_get_string(input, "name"));
	if (edit_parse_config(s.text, &s.config, s.errmsg) < 0)
		reply = make_error("NotChanged", status_string_to_json(s.errmsg));
	else
		reply = make_plan(&s, argv[0]);
	(void)config_free(s.config);
	return json_dumpf(reply, stdout, JSON_ENSURE_ASCII) < 0 || fflush(stdout) != 0 ? EX_IOERR
										       : EX_OK;
}
