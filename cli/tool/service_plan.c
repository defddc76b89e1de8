/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Computes the configuration that `holdfast service add` or `service remove` applies. */
#include "agent/operations/steps/migrate.h"
#include "cli/tool/tools.h"
#include "include/config.h"
#include "include/config_mounts.h"
#include "include/config_services.h"
#include "include/config_settings.h"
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
#define DISK_SUFFIX "-disk"
#define BIND_SUFFIX "-dir" /* followed by a number */
/* These two follow the name of a volume. */
#define VOLUME_SUFFIX "-vol"
#define FS_SUFFIX     "-fs"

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
	struct plan_request in;
	struct config *config;			  /* parsed from in.text */
	struct config_mounts *mounts;		  /* of `config` */
	unsigned int start_limit_s, stop_limit_s; /* the unit's own timeouts; 0: unknown */
	const char *progress_timeout;		  /* of new monitors, or NULL */
	json_t *omitted_timers;			  /* that were removed from in.units */
	char name[NAME_SIZE - sizeof SERVICE_MAIN_SUFFIX + 1];
	/* The floating IP that already has in.address, or NULL. The service joins its group. */
	const struct resource_config *fip;
	char disk_name[NAME_SIZE];
	unsigned int last_bind; /* the highest number among the service's bind mounts, or 0 */
	char errmsg[CONFIG_EDIT_ERRMSG_SIZE];
};

/* Replies with the error `name` and a message in the style of printf(), and exits. */
#define refuse(name, ...) reply_with_error(name, message_format(__VA_ARGS__))

static _Noreturn void reply_with_error(const char *name, const char *message)
{
	exit(step_reply(json_pack("{s:{s:s, s:o}}", "error", "name", name, "message",
				  status_string_to_json(message))));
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
	size_t number = 1;

	if (strcmp(unit, s->in.unit) == 0)
		return 0;
	each_item (entry, s->in.units) {
		if (strcmp(entry->unit, s->in.unit) != 0)
			number++;
		if (strcmp(entry->unit, unit) == 0)
			break;
	}
	return number;
}

static const char *name_resource(const struct service *s, const char *unit,
				 char ret[static NAME_SIZE])
{
	size_t number = get_unit_number(s, unit);

	if (number)
		(void)snprintf(ret, NAME_SIZE, "%s" SERVICE_FURTHER_SUFFIX "%zu", s->name,
			       number % 10);
	else
		(void)snprintf(ret, NAME_SIZE, "%s" SERVICE_MAIN_SUFFIX, s->name);
	return ret;
}

static const char *name_monitor(const struct service *s, const char *unit, const char *suffix,
				char ret[static NAME_SIZE])
{
	size_t number = get_unit_number(s, unit);

	if (number)
		(void)snprintf(ret, NAME_SIZE, "%s%s%zu", s->name, suffix, number % 10);
	else
		(void)snprintf(ret, NAME_SIZE, "%s%s", s->name, suffix);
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

static unsigned int to_seconds(json_int_t us)
{
	return (unsigned int)MIN((uint64_t)MAX(us, 0) / USEC_PER_SEC, TIMEOUT_MAX_S);
}

/* Returns NULL with s->errmsg if `text` is NULL, because an edit has failed, or is invalid. */
static struct config *parse_edited_text(struct service *s, const char *text)
{
	struct config *config = NULL;

	(void)snprintf(s->errmsg, sizeof s->errmsg, "its entries were not found in the file");
	if (!text || edit_parse_config(text, &config, s->errmsg) < 0)
		return NULL;
	return config;
}

/* ---- service add ---- */

/*
 * The jobs of a timer cannot be isolated, and a protected service gets no further units. A timer
 * that the administrator has not named must not make the command fail for either reason.
 */
static void omit_optional_timers(struct service *s)
{
	struct service_unit_list kept = {0};

	each_item (entry, s->in.units)
		if (entry->optional && strcmp(entry->unit, s->in.unit) != 0 &&
		    !find_unit(s->config, entry->unit))
			strings_append(s->omitted_timers, entry->unit);
	each_item (entry, s->in.units) {
		if (string_array_contains(s->omitted_timers, entry->unit))
			continue;
		for (size_t i = json_array_size(entry->depends); i-- > 0;)
			if (string_array_contains(s->omitted_timers,
						  strings_get(entry->depends, i)))
				(void)json_array_remove(entry->depends, i);
		list_append(kept, *entry);
	}
	s->in.units = kept;
}

static void print_list_entry(const char *name, const char *suffix, unsigned int *n, FILE *out)
{
	confwrite_print(out, (*n)++ ? ", \"%s%s\"" : "\n\t\t  depends = [ \"%s%s\"", name, suffix);
}

/* Returns the volumes of --replicate, once they exist. */
static struct planned_volume_list get_replicas(const struct service *s)
{
	return s->in.volumes_exist ? s->in.replicas : (struct planned_volume_list){0};
}

/* Returns the directories to bind, once the file system for them can be configured. */
static const json_t *get_binds(const struct service *s)
{
	if (s->in.replicas.n && !s->in.volumes_exist)
		return NULL;
	return s->in.binds;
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
	if (!*s->in.mount_point)
		s->in.mount_point = message_format(STORAGE_MOUNT_POINTS "/%s", s->disk_name);
	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++)
		s->last_bind = MAX(s->last_bind, get_bind_number(s, r));
}

/* Each bind mount depends on the one before it, so a unit needs only the last. */
static void print_storage_dependencies(const struct service *s, unsigned int *n, FILE *out)
{
	size_t n_binds = json_array_size(get_binds(s));
	char name[NAME_SIZE];

	if (*s->in.disk)
		print_list_entry(s->disk_name, "", n, out);
	each_item (replica, get_replicas(s))
		print_list_entry(replica->volume, FS_SUFFIX, n, out);
	if (n_binds)
		print_list_entry(name_bind(s, s->last_bind + n_binds, name), "", n, out);
}

static void print_mount_options(const struct service *s, FILE *out)
{
	if (*s->in.mount_options)
		confwrite_print(out, " options = \"%s\";", s->in.mount_options);
}

static void print_replica(const struct service *s, const struct planned_volume *replica, FILE *out)
{
	const char *name = replica->volume;

	confwrite_print(out,
			"{ type = \"volume\"; name = \"%s" VOLUME_SUFFIX
			"\"; volume = \"%s\"; },\n\t\t"
			"{ type = \"disk\"; name = \"%s" FS_SUFFIX "\"; device = \"" VOLUME_DEVICES
			"%s\";\n\t\t  "
			"mount_point = \"%s\"; depends = \"%s" VOLUME_SUFFIX "\";",
			name, name, name, name, replica->directory, name);
	print_mount_options(s, out);
	confwrite_print(out, " }" SEPARATOR);
}

static void print_bind(const struct service *s, size_t i, FILE *out)
{
	const char *directory = strings_get(get_binds(s), i);
	char name[NAME_SIZE], copy[COPY_NAME_SIZE] = "";

	(void)migrate_name_copy(directory, copy);
	confwrite_print(out,
			"{ type = \"bind\"; name = \"%s\"; mount_point = \"%s\";\n\t\t  "
			"source = \"%s/" COPIES_DIRECTORY "/%s\";",
			name_bind(s, s->last_bind + i + 1, name), directory,
			*s->in.disk ? s->in.mount_point : s->in.storage, copy);
	if (s->last_bind + i)
		confwrite_print(out, " depends = \"%s\";", name_bind(s, s->last_bind + i, name));
	confwrite_print(out, " }" SEPARATOR);
}

/* Ends each resource with SEPARATOR. */
static void print_storage(const struct service *s, FILE *out)
{
	if (*s->in.disk) {
		confwrite_print(out,
				"{ type = \"disk\"; name = \"%s\"; device = \"%s\"; "
				"mount_point = \"%s\";",
				s->disk_name, s->in.disk, s->in.mount_point);
		print_mount_options(s, out);
		/* Neither the lease filter nor a paused watchdog stops the kernel (E38). */
		if (!*s->in.not_reserved_because)
			confwrite_print(out, " reservation = true;");
		confwrite_print(out, " }" SEPARATOR);
	}
	each_item (replica, get_replicas(s))
		print_replica(s, replica, out);
	for (size_t i = 0; i < json_array_size(get_binds(s)); i++)
		print_bind(s, i, out);
}

/*
 * A unit stops before all addresses and disks of its group, so that its clients can finish. The
 * units that it depends on pass their own dependencies on.
 */
static void print_dependencies(const struct service *s, const struct service_unit *unit, FILE *out)
{
	const struct resource_config *r;
	char name[NAME_SIZE];
	const char *other;
	unsigned int n = 0;

	each_string (other, unit->depends)
		print_list_entry(name_resource(s, other, name), "", &n, out);
	if (n == 0) {
		if (*s->in.address)
			print_list_entry(s->fip ? s->fip->name : s->name,
					 s->fip ? "" : SERVICE_ADDRESS_SUFFIX, &n, out);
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
	const char *path;

	for (char **old = unit ? unit->local_directories : NULL; old && *old; old++)
		strings_append(paths, *old);
	strings_add_all(paths, s->in.local_directories);
	each_string (path, paths)
		confwrite_print(out, path_i ? ", \"%s\"" : "local_directories = [ \"%s\"", path);
	confwrite_print(out, " ]; ");
}

static void print_unit(const struct service *s, const struct service_unit *unit, enum mode mode,
		       FILE *out)
{
	const char *id = unit->unit;
	char name[NAME_SIZE];

	confwrite_print(out, "{ type = \"systemd\"; name = \"%s\"; unit = \"%s\";",
			name_resource(s, id, name), id);
	if (mode == MODE_ISOLATE || mode == MODE_BEST_EFFORT)
		confwrite_print(out, " isolate_on_quorum_loss = true;");
	if (mode == MODE_BEST_EFFORT)
		confwrite_print(out, " best_effort_isolation = true;");
	if (mode == MODE_ISOLATE && s->in.read_only_shares)
		confwrite_print(out, " read_only_shares = true;");
	if (s->in.local_data && strcmp(id, s->in.unit) == 0)
		confwrite_print(out, " local_data = true;");
	if (s->in.local_directories && strcmp(id, s->in.unit) == 0) {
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
	if (*s->in.address && !s->fip) {
		confwrite_print(out,
				"{ type = \"fip\"; name = \"%s" SERVICE_ADDRESS_SUFFIX
				"\"; address = \"%s\";",
				s->name, s->in.address);
		if (mode == MODE_CLONE)
			confwrite_print(out, " depends = \"%s" SERVICE_MAIN_SUFFIX "\";", s->name);
		confwrite_print(out, " },\n\t\t");
	}
	print_storage(s, out);
	each_item (unit, s->in.units) {
		if (unit != s->in.units.items)
			confwrite_print(out, ",\n\t\t");
		print_unit(s, unit, mode, out);
	}
}

static const char *get_group_name(const struct service *s)
{
	return s->fip ? s->config->groups[s->fip->group].name : s->name;
}

/* Prints the keys that the type of the monitor needs. */
static void print_check(const struct health_check *check, FILE *out)
{
	const char *const keys[][2] = {{"url", check->url},	      {"address", check->address},
				       {"protocol", check->protocol}, {"send", check->send},
				       {"expect", check->expect},     {"quit", check->quit},
				       {"user", check->user}};
	const char *word;

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (*keys[i][1]) {
			(void)fprintf(out, " %s = ", keys[i][0]);
			confwrite_print(out, "\"%s\";", keys[i][1]);
		}
	if (check->port)
		confwrite_print(out, " port = %u;", (unsigned int)check->port);
	each_string (word, check->command)
		confwrite_print(out, word_i ? ", \"%s\"" : " command = [ \"%s\"", word);
	if (check->command)
		confwrite_print(out, " ];");
}

/* Returns whether the group's resources or monitors limit their restarts with their own keys. */
static bool has_own_restart_limits(const struct config *config, uint16_t group)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group && config->resources[i].start_retries)
			return true;
	for (uint16_t i = 0; i < config->n_monitors; i++)
		if (config->monitors[i].recovery != RECOVER_NOTHING &&
		    config_get_monitor_group(config, &config->monitors[i]) == group)
			return true;
	return false;
}

/*
 * Returns whether the group's key `restarts` applies to the service. That key is not added to a
 * group in which it would override the administrator's own limits (G18a).
 */
static bool uses_group_restart_limit(const struct service *s)
{
	const struct resource_config *member = find_unit(s->config, s->in.unit) ?: s->fip;

	if (member && s->config->groups[member->group].limits_restarts)
		return true;
	return !find_unit(s->config, s->in.unit) &&
	       !(member && has_own_restart_limits(s->config, member->group));
}

static void add_monitor(const struct service *s, const struct planned_check *planned, bool clone,
			char **text)
{
	const struct health_check *check = &planned->check;
	const char *unit = planned->unit;
	_cleanup_free_ char *old = *text, *entry = NULL;
	char monitor[NAME_SIZE], resource[NAME_SIZE];
	size_t size;
	FILE *out = check_alloc(open_memstream(&entry, &size));

	/* The other instance of a clone already runs, so moving the group is the faster repair. */
	confwrite_print(
		out, "{ type = \"%s\"; name = \"%s\"; target = \"%s\";", check->type,
		name_monitor(s, unit,
			     planned->of_containers ? SERVICE_ALIVE_SUFFIX : SERVICE_CHECK_SUFFIX,
			     monitor),
		clone ? get_group_name(s) : name_resource(s, unit, resource));
	print_check(check, out);
	/* Most servers log each connection, so an automatic check runs less often. */
	confwrite_print(out, strcmp(check->type, "http") == 0
				     ? "\n\t  interval = \"5s\"; timeout = \"4s\";"
				     : "\n\t  interval = \"15s\"; timeout = \"8s\";");
	confwrite_print(out, " retries = 2; first_wait = \"%us\";",
			clone ? 10 : MIN(MAX(s->start_limit_s, 10), FIRST_WAIT_MAX_S));
	if (!clone && !uses_group_restart_limit(s))
		confwrite_print(out, " restarts = 1;");
	if (s->progress_timeout && !clone)
		confwrite_print(out, "\n\t  progress_timeout = \"%s\";", s->progress_timeout);
	confwrite_print(out, " }");
	(void)check_alloc(fclose(out) == 0 ? entry : NULL);
	*text = old ? config_text_add_entry(old, NULL, "monitors", entry) : NULL;
}

static void add_url_monitor(const struct service *s, bool clone, char **text)
{
	struct planned_check planned = {.unit = s->in.unit, .check = message_empty(health_check)};

	planned.check.type = "http";
	planned.check.url = s->in.url;
	add_monitor(s, &planned, clone, text);
}

/* Replaces a key of the group. The text becomes NULL if the entry of the group is not found. */
static void replace_group_key(char **text, const char *group, const char *key, const char *setting)
{
	_cleanup_free_ char *old = *text;

	*text = old ? config_text_replace_key(old, group, NULL, key, setting) : NULL;
}

/* Returns the new text, or NULL if the entry of the group was not found. */
static char *add_service_to_text(const struct service *s, enum mode mode)
{
	_cleanup_free_ char *entry = NULL;
	char *text;
	size_t size;
	FILE *out = check_alloc(open_memstream(&entry, &size));

	if (!s->fip)
		confwrite_print(out, "{ name = \"%s\"; resources = (\n\t\t", s->name);
	print_resources(s, mode, out);
	if (!s->fip)
		confwrite_print(out, " ); }");
	(void)check_alloc(fclose(out) == 0 ? entry : NULL);
	text = s->fip ? config_text_add_entry(s->in.text, get_group_name(s), "resources", entry)
		      : config_text_add_entry(s->in.text, NULL, "groups", entry);
	if (mode != MODE_CLONE && uses_group_restart_limit(s) &&
	    !(s->fip && s->config->groups[s->fip->group].limits_restarts))
		replace_group_key(&text, get_group_name(s), "restarts", "restarts = 1; ");
	if (*s->in.url)
		add_url_monitor(s, mode == MODE_CLONE, &text);
	return text;
}

static void describe_failover(const struct config *config, uint16_t group, struct plan *plan)
{
	struct config_failover_times times;
	char reason[CONFIG_OBSTACLE_SIZE];

	config_compute_failover_times(config, &times);
	plan->failover_us =
		(json_int_t)config_group_takeover_time(config, group, &times).typical_us;
	plan->waits_for_watchdog = config_watchdog_enforces(config);
	plan->is_manual = config_is_manual_mode(config);
	if (!config_find_delay_obstacle(config, group))
		plan->failover_delay_us = (json_int_t)config->groups[group].failover_delay_us;
	plan->tolerated_pause_us =
		(json_int_t)(config->timing.timeout_us - config->timing.interval_us * 3 / 2) +
		plan->failover_delay_us;
	if (config_can_lose_quorum(config))
		plan->restarts_because =
			message_keep_text(config_find_parking_obstacle(config, group, reason));
}

static struct planned_disk describe_disk(const struct resource_config *r)
{
	const struct disk_priv *priv = r->priv;
	struct shared_disk disk;

	(void)r->type->shared_disk(r, &disk);
	return (struct planned_disk){.present = true,
				     .resource = message_keep_text(r->name),
				     .device = message_keep_text(disk.device),
				     .mount_point = message_keep_text(priv->mount_point),
				     .options = message_keep_text(priv->options)};
}

static void describe_storage(const struct service *s, const struct config *config, uint16_t group,
			     struct plan *plan)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts =
		check_alloc(config_collect_mounts(config));
	const struct resource_config *r;

	plan->volume_group = message_keep_text(config->storage.volume_group);
	plan->thin_pool = message_keep_text(config->storage.thin_pool);
	plan->mount_points = message_keep(json_array());
	plan->foreign_mount_points = message_keep(json_array());
	for (size_t i = 0; (r = config_get_object(config, CONFIG_RESOURCE, i)); i++) {
		if (mounts->path[i])
			strings_append(r->group == group ? plan->mount_points
							 : plan->foreign_mount_points,
				       mounts->path[i]);
		if (r->group != group || r->type != &resource_disk)
			continue;
		if (config_find_object(s->config, CONFIG_RESOURCE, r->name) >= 0)
			list_append(plan->disks, describe_disk(r));
		else if (!disk_is_on_volume(r->priv))
			plan->new_disk = describe_disk(r);
	}
	if (plan->new_disk.present) {
		_cleanup_free_ char *foreign =
			check_alloc(disk_list_foreign_devices(config, group));

		plan->reservation = (struct reservation_request){
			.present = true,
			.device = plan->new_disk.device,
			.cluster = message_keep_text(config->cluster_name),
			.foreign_devices = message_keep_text(foreign)};
	}
	each_item (replica, s->in.replicas)
		strings_add(plan->mount_points, replica->directory);
	strings_add_all(plan->mount_points, s->in.binds);
}

static struct plan describe_plan(const struct service *s, const struct config *config)
{
	const struct resource_config *main_unit = find_unit(config, s->in.unit);
	const struct group_config *group = &config->groups[main_unit->group];
	struct plan plan = message_empty(plan);

	plan.group = message_keep_text(group->name);
	plan.resource = message_keep_text(main_unit->name);
	plan.omitted_timers = s->omitted_timers;
	plan.kept_units = s->in.units;
	plan.stem = message_keep_text(s->name);
	plan.protection = config_name_protection(config, main_unit);
	plan.isolated = main_unit->isolated;
	plan.best_effort = main_unit->best_effort_isolation;
	plan.nodes = message_keep(json_array());
	for (uint8_t i = 0; i < group->n_nodes; i++)
		strings_append(plan.nodes, config->nodes[group->nodes[i]].name);
	each_item (entry, s->in.units) {
		const struct resource_config *r = find_unit(config, entry->unit);

		if (r)
			list_append(plan.resources,
				    (struct planned_unit){.unit = entry->unit,
							  .resource = message_keep_text(r->name)});
	}
	describe_failover(config, main_unit->group, &plan);
	describe_storage(s, config, main_unit->group, &plan);
	if (*plan.restarts_because && !plan.isolated && *s->in.not_isolated_because)
		plan.restarts_because = s->in.not_isolated_because;
	return plan;
}

/* Stores the plan for an edited text. Returns false with s->errmsg. */
static bool try_text(struct service *s, const char *text, struct plan *ret)
{
	struct config *next = parse_edited_text(s, text);

	if (!next)
		return false;
	*ret = describe_plan(s, next);
	ret->text = message_keep_text(text);
	(void)config_free(next);
	return true;
}

static _Noreturn void refuse_plan(const struct service *s)
{
	if (*s->in.not_reserved_because && s->config->takeover == TAKEOVER_LEASE &&
	    !s->config->watchdog.device)
		refuse("NotChanged",
		       "nothing was changed, because isolation protects only a disk that is "
		       "reserved, and %s. Virtual machines need fencing. On physical machines, "
		       "run: holdfast set cluster watchdog=true",
		       s->in.not_reserved_because);
	refuse("NotChanged", "%s", s->errmsg);
}

static struct plan plan_text(struct service *s, const char *text)
{
	struct plan plan;

	if (!try_text(s, text, &plan))
		refuse_plan(s);
	return plan;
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
	const struct resource_config *unit = find_unit(config, s->in.unit);
	const struct group_config *group = &config->groups[unit->group];
	bool parks = config_can_lose_quorum(config) && config_can_park_group(config, unit->group);
	bool waits = parks || has_data;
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
	return s->in.replicas.n || s->in.binds;
}

/* Returns false with s->errmsg. */
static bool try_mode(struct service *s, enum mode mode, struct plan *ret)
{
	_cleanup_free_ char *text = add_service_to_text(s, mode);

	if (!text)
		refuse("NotChanged", "cannot find group %s in the configuration file",
		       get_group_name(s));
	/* The first start copies or recovers data, and that load may cost the node a lease. */
	if (*s->in.disk || moves_data(s))
		set_waiting_keys(s, &text, true, 0);
	if (!try_text(s, text, ret))
		return false;
	if (*s->in.url)
		ret->monitor = message_format("%s" SERVICE_CHECK_SUFFIX, s->name);
	return true;
}

static struct plan plan_mode(struct service *s, enum mode mode)
{
	struct plan plan;

	if (!try_mode(s, mode, &plan))
		refuse_plan(s);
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
	*text = next && !s->in.local_data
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
			     is_numbered(s, r->name, SERVICE_FURTHER_SUFFIX));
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

		if (!r->type->get_unit || !suffix || strcmp(suffix, SERVICE_MAIN_SUFFIX) != 0)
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

	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++) {
		bool wanted = is_unit_of_service(s, r, main_unit);

		each_item (entry, s->in.units)
			wanted |= find_unit(s->config, entry->unit) == r;
		if (wanted && r != main_unit)
			strings_append(units, r->type->get_unit(r));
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

	print_storage(s, out);
	(void)check_alloc(fclose(out) == 0 ? resources : NULL);
	resources[size - strlen(SEPARATOR)] = '\0';
	return config_text_add_entry(s->in.text, s->config->groups[unit->group].name, "resources",
				     resources);
}

/* The text becomes NULL if the entry of the unit is not found. */
static void add_local_directories(const struct service *s, const struct resource_config *unit,
				  char **text)
{
	const char *group = s->config->groups[unit->group].name;
	_cleanup_free_ char *old = *text, *setting = NULL;
	size_t size;
	FILE *out = check_alloc(open_memstream(&setting, &size));

	print_local_directories(s, unit, out);
	(void)check_alloc(fclose(out) == 0 ? setting : NULL);
	*text = old ? config_text_replace_key(old, group, unit->name, "local_directories", setting)
		    : NULL;
}

/* Plans the move of data for a service that the cluster already runs. */
static struct plan plan_move(struct service *s, const struct resource_config *named)
{
	const struct resource_config *main_unit = find_main_unit(s, named);
	const char *group = s->config->groups[main_unit->group].name;
	_cleanup_free_ char *text = NULL;
	struct plan plan;
	bool adds_storage;

	if (group_has_device(s->config, main_unit->group, s->in.disk))
		s->in.disk = "";
	name_storage(s);
	adds_storage = *s->in.disk || get_replicas(s).n || json_array_size(get_binds(s));
	text = adds_storage ? add_storage_to_text(s, main_unit) : check_alloc(strdup(s->in.text));
	each_item (entry, s->in.units) {
		const struct resource_config *unit = find_unit(s->config, entry->unit);

		if (!unit || unit->group != main_unit->group || unit->everywhere)
			refuse("NotChanged", "%s is a clone, or is not in group %s", entry->unit,
			       group);
		if (adds_storage)
			add_storage_dependencies(s, unit, &text);
	}
	if (s->in.local_directories)
		add_local_directories(s, main_unit, &text);
	set_waiting_keys(s, &text, true, 0);
	plan = plan_text(s, text);
	plan.is_protected = true;
	plan.units = message_keep(list_units_of_service(s, main_unit));
	return plan;
}

/* Plans --local-data=DIR for a service that the cluster already runs. */
static struct plan plan_acceptance(struct service *s, const struct resource_config *unit)
{
	_cleanup_free_ char *text = check_alloc(strdup(s->in.text));
	struct plan plan;

	add_local_directories(s, unit, &text);
	plan = plan_text(s, text);
	plan.only_accepts = true;
	return plan;
}

/*
 * Replaces the watchdog or fencing (Q8) by isolation if that spares the wait for them. A shared
 * disk may lose its reservation (E7), and a running instance would need a restart.
 */
static bool prefer_isolation(struct service *s, struct plan *plan)
{
	bool is_fenced = strcmp(plan->protection, "fencing") == 0;
	struct plan isolated;

	if ((!is_fenced && strcmp(plan->protection, "watchdog") != 0) ||
	    *s->in.not_isolated_because || *s->in.disk || s->in.no_restart)
		return false;
	each_item (entry, s->in.units)
		if (unit_has_suffix(entry->unit, ".timer"))
			return false;
	if (!try_mode(s, MODE_ISOLATE, &isolated) || isolated.waits_for_watchdog ||
	    (is_fenced && strcmp(isolated.protection, "isolation") != 0))
		return false;
	*plan = isolated;
	plan->prefers_isolation = true;
	return true;
}

/* Adds best-effort isolation to the plan if that lets the group be parked (K26). */
static void isolate_for_parking(struct service *s, struct plan *plan)
{
	struct plan isolated;

	if (*s->in.not_isolated_because || !*plan->restarts_because ||
	    strcmp(plan->protection, "none") == 0)
		return;
	if (try_mode(s, MODE_BEST_EFFORT, &isolated) && !*isolated.restarts_because)
		*plan = isolated;
}

static void check_new_units(const struct service *s)
{
	each_item (entry, s->in.units) {
		const struct resource_config *existing = find_unit(s->config, entry->unit);

		if (existing)
			refuse("Exists", "%s is already resource %s of group %s", entry->unit,
			       existing->name, s->config->groups[existing->group].name);
		if (s->in.isolate && unit_has_suffix(entry->unit, ".timer"))
			refuse("NotChanged",
			       "the jobs of %s cannot be isolated. Enable the watchdog, or "
			       "run that timer on all nodes. See \"Timers and other jobs\" in the "
			       "service guide",
			       entry->unit);
	}
	if (s->in.units.n > UNITS_MAX)
		refuse("NotChanged",
		       "a service can have at most %d units. Use holdfast config edit", UNITS_MAX);
}

/* With an arbiter, both nodes could run the service at once, which only a clone tolerates (A1). */
static bool needs_manual_mode(const struct service *s, bool is_protected)
{
	return config_has_arbiter(s->config) &&
	       (s->in.manual_mode || moves_data(s) ||
		(!is_protected && (s->in.isolate || *s->in.disk || !*s->in.address)));
}

static struct plan plan_manual_mode(const struct service *s)
{
	_cleanup_free_ char *text = edit_enable_manual_mode(s->in.text);

	if (!text)
		refuse("NeedsWitness",
		       "with only an arbiter, both nodes could run %s at once. Set up fencing, a "
		       "witness or a quorum disk, or add manual_mode = true to the section "
		       "cluster: holdfast config edit",
		       s->in.unit);
	return (struct plan){.text = message_keep_text(text), .needs_manual_mode = true};
}

static struct plan plan_addition(struct service *s)
{
	const struct resource_config *existing = find_unit(s->config, s->in.unit);
	bool arbiter = config_has_arbiter(s->config);
	struct plan plan;

	if (needs_manual_mode(s, existing))
		return plan_manual_mode(s);
	if (existing || s->in.isolate)
		omit_optional_timers(s);
	if (existing && moves_data(s))
		return plan_move(s, existing);
	if (existing && s->in.local_directories)
		return plan_acceptance(s, existing);
	name_storage(s);
	check_new_units(s);
	if (s->in.isolate)
		return plan_mode(s, MODE_ISOLATE);
	if (s->in.clone)
		return plan_mode(s, MODE_CLONE);
	if (try_mode(s, MODE_PLAIN, &plan)) {
		if (!prefer_isolation(s, &plan))
			isolate_for_parking(s, &plan);
	} else if (arbiter) {
		plan = plan_mode(s, MODE_CLONE);
		plan.needs_clone = true;
	} else {
		omit_optional_timers(s);
		plan = plan_mode(s, MODE_ISOLATE);
		plan.needs_isolation = true;
	}
	return plan;
}

/* Adds what is known only when the service runs: its start time, and the checks that it passes. */
static struct plan plan_completion(struct service *s)
{
	const struct resource_config *unit = find_unit(s->config, s->in.unit);
	/* A host that is busy during the one measured start must not delay every later failover. */
	unsigned int start_s = to_seconds(s->in.start_us - s->in.contention_us);
	_cleanup_free_ char *text = NULL;
	char name[NAME_SIZE];

	if (!unit)
		refuse("NoSuchService", "the service was removed meanwhile");
	s->progress_timeout = s->in.has_data ? "10m" : "1m";
	text = check_alloc(strdup(s->in.text));
	set_waiting_keys(s, &text, s->in.has_data, start_s);
	if (*s->in.url && s->in.has_data && !unit->everywhere) {
		remove_entry(&text, NULL, "monitors",
			     name_monitor(s, s->in.unit, SERVICE_CHECK_SUFFIX, name));
		add_url_monitor(s, false, &text);
	}
	each_item (check, s->in.checks)
		add_monitor(s, check, unit->everywhere, &text);
	return plan_text(s, text);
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
	const struct resource_config *unit = find_unit(s->config, s->in.unit), *r;
	size_t n;

	for (size_t i = 0; !unit && (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++)
		if (r->type->get_unit && has_suffix(r, s->name, SERVICE_MAIN_SUFFIX))
			unit = r;
	n = unit ? strlen(unit->name) : 0;
	if (n >= sizeof SERVICE_MAIN_SUFFIX &&
	    strcmp(unit->name + n - strlen(SERVICE_MAIN_SUFFIX), SERVICE_MAIN_SUFFIX) == 0)
		(void)snprintf(s->name, sizeof s->name, "%.*s",
			       (int)(n - strlen(SERVICE_MAIN_SUFFIX)), unit->name);
	return unit;
}

/* Returns whether the resource starts or mounts a volume that --replicate has created. */
static bool is_replica_of_service(const struct service *s, const struct resource_config *r)
{
	each_item (replica, s->in.replicas)
		if (has_suffix(r, replica->volume, VOLUME_SUFFIX) ||
		    has_suffix(r, replica->volume, FS_SUFFIX))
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
		    !is_replica_of_service(s, r) &&
		    !has_suffix(r, s->name, SERVICE_ADDRESS_SUFFIX) && !is_storage_of_service(s, r))
			return false;
	return true;
}

static bool is_monitor_of_service(const struct service *s, const struct monitor_config *m,
				  const struct resource_config *unit, bool whole_group)
{
	const struct config *config = s->config;
	char name[NAME_SIZE];

	(void)snprintf(name, sizeof name, "%s" SERVICE_CHECK_SUFFIX, s->name);
	return config_get_monitor_group(config, m) == unit->group &&
	       (whole_group || strcmp(m->name, name) == 0 ||
		is_numbered(s, m->name, SERVICE_CHECK_SUFFIX) ||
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

/* Whether only addresses and storage remain in the group when the service is removed. */
static bool is_only_user_of_group(const struct service *s, const struct resource_config *unit)
{
	const struct resource_config *r;

	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++)
		if (r->group == unit->group && !r->fip && r->type != &resource_disk &&
		    r->type != &resource_bind && r->type != &resource_volume &&
		    !is_unit_of_service(s, r, unit))
			return false;
	return true;
}

static void plan_kept_address(const struct resource_config *r, struct plan *plan)
{
	char text[INET6_ADDRSTRLEN] = "";

	if (r->fip->routed || r->fip->has_virtual_mac || r->fip->n_routes || r->fip->source)
		refuse("NotChanged",
		       "floating IP %s has routes, a virtual MAC address or a BGP announcement, "
		       "which need Holdfast. Remove those keys, or leave out --keep-running",
		       r->name);
	(void)inet_ntop(r->fip->family, &r->fip->address, text, sizeof text);
	list_append(plan->addresses, (struct kept_address){.address = message_keep_text(text)});
}

/* The copy is made beside the directory, so the parent must be on the node's own disk. */
static void plan_returned_directory(const struct service *s, const char *directory,
				    struct plan *plan)
{
	for (uint16_t i = 0; i < s->config->n_resources; i++) {
		const char *other = s->mounts->path[i];

		if (other && (config_path_is_inside(other, directory) ||
			      config_path_is_inside(directory, other)))
			refuse("NotChanged",
			       "the cluster mounts both %s and %s, so it cannot copy their data "
			       "back. Copy them yourself, and leave out --keep-running",
			       directory, other);
	}
	strings_append(plan->mount_points, directory);
}

static bool is_volume_mounted(const struct service *s, const struct resource_config *volume)
{
	const struct resource_config *r;

	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++) {
		const struct disk_priv *disk = r->priv;

		if (r->type == &resource_disk && disk_is_on_volume(disk) &&
		    volume->volume < s->config->n_volumes &&
		    strcmp(disk->device + strlen(VOLUME_DEVICES),
			   s->config->volumes[volume->volume].name) == 0)
			return true;
	}
	return false;
}

/* Adds what the service's node must keep to the plan of a removal. */
static void plan_handover(const struct service *s, const struct resource_config *unit,
			  struct plan *plan)
{
	const struct group_config *group = &s->config->groups[unit->group];
	const struct resource_config *r;

	plan->stem = message_keep_text(s->name);
	plan->nodes = message_keep(json_array());
	plan->mount_points = message_keep(json_array());
	for (uint8_t i = 0; i < group->n_nodes; i++)
		strings_append(plan->nodes, s->config->nodes[group->nodes[i]].name);
	for (size_t i = 0; (r = config_get_object(s->config, CONFIG_RESOURCE, i)); i++) {
		const char *path = config_get_mount_point(r);
		bool leaves = plan->removes_group || is_resource_of_service(s, r, unit);

		if (r->group != unit->group ||
		    (path && config_path_is_within(path, STORAGE_MOUNT_POINTS)))
			continue;
		if (!leaves && r->type == &resource_disk)
			refuse("NotChanged",
			       "disk %s would stay with the other services of group %s, but %s may "
			       "need it. Leave out --keep-running",
			       r->name, group->name, s->in.unit);
		if (!leaves)
			continue;
		plan->has_clone |= r->everywhere;
		if (r->fip)
			plan_kept_address(r, plan);
		else if (path)
			plan_returned_directory(s, path, plan);
		else if (r->type->get_unit)
			list_append(plan->resources,
				    (struct planned_unit){.unit = r->type->get_unit(r),
							  .resource = r->name});
		else if (!is_volume_mounted(s, r))
			refuse("NotChanged",
			       "%s may use %s without a file system, so its data cannot be copied "
			       "back. Copy them yourself, and leave out --keep-running",
			       s->in.unit, r->name);
	}
}

/* An exclusion has no meaning without the group. If this fails, the removal reports the rule. */
static void leave_exclusions(char **text, const char *group)
{
	const struct config_settings_change change = {
		.object = message_format("group:%s", group), .assignments = {{"apart"}}, .n = 1};
	struct config_settings_error error;
	char *edited;

	if (config_settings_edit(*text, &change, &edited, &error) < 0)
		return;
	free(*text);
	*text = edited;
}

/* Only the administrator knows whether another group can do without this one. */
static void refuse_if_followed(const struct config *config, uint16_t leader)
{
	for (uint16_t g = 0; g < config->n_groups; g++) {
		const struct group_config *group = &config->groups[g];

		for (uint8_t i = 0; i < group->n_start_after; i++)
			if (group->start_after[i] == leader)
				refuse("NotChanged",
				       "group %s starts after group %s. End that rule first: "
				       "holdfast unset %s %s",
				       group->name, config->groups[leader].name, group->name,
				       group->start_same_node ? "together" : "start_after");
	}
}

static void refuse_if_further_unit(const struct service *s, const struct resource_config *unit)
{
	uint16_t index = (uint16_t)(unit - s->config->resources);
	struct config_service owner;

	for (size_t cursor = 0; config_next_service(s->config, &cursor, &owner);)
		if (owner.resource != UINT16_MAX && owner.resource != index &&
		    config_service_has_unit(s->config, &owner, index))
			refuse("NotChanged",
			       "%s is part of the service %s. Remove that service, and add it "
			       "again without this unit",
			       s->in.unit, owner.name);
}

static struct plan plan_removal(struct service *s)
{
	const struct config *config = s->config;
	const struct resource_config *unit = find_service(s), *r;
	_cleanup_free_ char *text = check_alloc(strdup(s->in.text));
	json_t *units = message_keep(json_array());
	const struct monitor_config *m;
	struct config *next;
	const char *group;
	struct plan plan;
	bool whole;

	if (!unit)
		refuse("NoSuchService",
		       "%s is not a resource of the cluster. To list the services: "
		       "holdfast service list",
		       s->in.unit);
	group = config->groups[unit->group].name;
	/* A service that keeps running needs the addresses and disks that it has used. */
	whole = is_group_of_service(s, unit) ||
		(s->in.keep_running && is_only_user_of_group(s, unit));
	if (whole) {
		refuse_if_followed(config, unit->group);
		leave_exclusions(&text, group);
	}
	for (size_t i = 0; (m = config_get_object(config, CONFIG_MONITOR, i)); i++)
		if (is_monitor_of_service(s, m, unit, whole))
			remove_entry(&text, NULL, "monitors", m->name);
	if (whole)
		remove_entry(&text, NULL, "groups", group);
	for (size_t i = 0; (r = config_get_object(config, CONFIG_RESOURCE, i)); i++) {
		if (is_unit_of_service(s, r, unit))
			strings_append(units, r->type->get_unit(r));
		if (!whole && is_resource_of_service(s, r, unit))
			remove_entry(&text, group, "resources", r->name);
	}
	/* These keys were chosen for a service. An address gains nothing from them. */
	if (!whole && is_last_service(s, unit)) {
		replace_group_key(&text, group, "failover_delay", "");
		replace_group_key(&text, group, "restarts", "");
	}
	next = parse_edited_text(s, text);
	if (!next) {
		refuse_if_further_unit(s, unit);
		refuse("NotChanged", "cannot remove %s: %s. Use holdfast config edit", s->in.unit,
		       s->errmsg);
	}
	(void)config_free(next);
	plan = (struct plan){.text = message_keep_text(text),
			     .group = group,
			     .resource = unit->name,
			     .removes_group = whole,
			     .units = units};
	if (s->in.keep_running)
		plan_handover(s, unit, &plan);
	return plan;
}

static struct plan make_plan(struct service *s, const char *subcommand)
{
	if (strcmp(subcommand, "add-service") == 0)
		return plan_addition(s);
	if (strcmp(subcommand, "complete-service") == 0)
		return plan_completion(s);
	return plan_removal(s);
}

int service_plan_main(int argc, char **argv)
{
	json_auto_t *input = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL;
	struct service s = {.in = message_decode(plan_request, input)};
	struct plan plan;
	json_t *reply;

	if (!*s.in.text || !*s.in.unit)
		return EX_USAGE;
	if (edit_parse_config(s.in.text, &s.config, s.errmsg) < 0)
		refuse("NotChanged", "%s", s.errmsg);
	s.mounts = check_alloc(config_collect_mounts(s.config));
	s.fip = find_fip(s.config, s.in.address);
	s.start_limit_s = to_seconds(s.in.start_limit_us);
	s.stop_limit_s = to_seconds(s.in.stop_limit_us);
	s.omitted_timers = message_keep(json_array());
	derive_name(&s, s.in.name);
	plan = make_plan(&s, argv[0]);
	reply = message_encode(plan, &plan);
	config_free_mounts(&s.mounts);
	(void)config_free(s.config);
	return step_reply(reply);
}
