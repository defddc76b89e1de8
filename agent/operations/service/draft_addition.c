/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Drafts the configuration of `holdfast service add`, and chooses the service's protection. */
#include "agent/operations/service/draft.h"

#include "include/config_mounts.h"
#include "include/ipc/volume.h"
#include "include/net.h"
#include "include/resource_type.h"
#include "lib/config/resource/disk.h"
#include "lib/util/unit_name.h"

#include <arpa/inet.h>
#include <string.h>
#include <sys/param.h>

/* systemd's timeouts must expire before ours, so that systemd has killed the unit by then. */
#define TIMEOUT_MARGIN_S 30U
#define TIMEOUT_MAX_S	 86400U
/* The first check may take this long even if the unit has no start timeout. */
#define FIRST_WAIT_MAX_S     3600U
#define FAILOVER_DELAY_MAX_S 4U
/* A failover costs a service with data its crash recovery, its caches and its unsynced writes. */
#define FAILOVER_DELAY_DATA_S 3U
#define UNITS_MAX	      9

enum mode { MODE_PLAIN, MODE_ISOLATE, MODE_BEST_EFFORT, MODE_CLONE };

struct addition {
	struct drafting d;
	json_t *omitted_timers; /* that were removed from d.in.units */
	/* The floating IP that already has d.in.address, or NULL. The service joins its group. */
	const struct resource_config *joined;
	const char *group, *fip, *disk; /* their names */
	unsigned int last_bind; /* the highest number among the service's bind mounts, or 0 */
};

static unsigned int to_seconds(json_int_t us)
{
	return (unsigned int)MIN((uint64_t)MAX(us, 0) / USEC_PER_SEC, TIMEOUT_MAX_S);
}

static json_t *encode_seconds(unsigned int seconds)
{
	return json_sprintf("%us", MIN(seconds, TIMEOUT_MAX_S));
}

/* These two return NULL for a default, so that the key is left out. */
static json_t *encode_flag(bool value)
{
	return value ? json_true() : NULL;
}

static const char *nonempty(const char *text)
{
	return *text ? text : NULL;
}

/* ---- names ---- */

/* The main unit's object has the plain suffix. Those of the other units have numbers from 2. */
static const char *name_after_unit(const struct drafting *d, const char *unit, const char *suffix)
{
	size_t number = 1;

	if (strcmp(unit, d->in.unit) == 0)
		return message_format("%s%s", d->stem, suffix);
	each_item (entry, d->in.units) {
		number += strcmp(entry->unit, d->in.unit) != 0;
		if (strcmp(entry->unit, unit) == 0)
			break;
	}
	return message_format("%s%s%zu", d->stem, suffix, number);
}

static const char *name_resource(const struct drafting *d, const char *unit)
{
	bool is_main = strcmp(unit, d->in.unit) == 0;

	return name_after_unit(d, unit, is_main ? SERVICE_MAIN_SUFFIX : SERVICE_FURTHER_SUFFIX);
}

/* An object that an earlier service has left to another one may have the usual name. */
static const char *choose_name(const struct drafting *d, enum config_section section,
			       const char *suffix)
{
	const char *name = message_format("%s%s", d->stem, suffix);

	for (unsigned int n = 2; config_find_object(d->config, section, name) >= 0; n++)
		name = message_format("%s%s%u", d->stem, suffix, n);
	return name;
}

static const char *name_bind(const struct drafting *d, size_t number)
{
	return message_format("%s" SERVICE_BIND_SUFFIX "%zu", d->stem, number);
}

/* Names the new disk and bind mounts. A protected service may have some already. */
static void name_storage(struct addition *a)
{
	struct drafting *d = &a->d;

	a->disk = choose_name(d, CONFIG_RESOURCE, SERVICE_DISK_SUFFIX);
	if (!*d->in.mount_point)
		d->in.mount_point = message_format(STORAGE_MOUNT_POINTS "/%s", a->disk);
	for (unsigned int n = 1; n <= d->config->n_resources; n++)
		if (config_find_object(d->config, CONFIG_RESOURCE, name_bind(d, n)) >= 0)
			a->last_bind = n;
}

/* ---- resources ---- */

static void add_resource(struct addition *a, const char *type, const char *name, json_t *keys)
{
	json_t *entry = json_pack("{s:s, s:s}", "type", type, "name", name);

	(void)json_object_update_new(entry, operation_require(keys));
	(void)json_object_update_new(entry, json_pack("{s:s*}", "service", a->d.owner));
	draft_add(&a->d, (struct config_place){CONFIG_RESOURCE, .group = a->group}, entry);
}

static void set_group_key(struct addition *a, const char *key, json_t *value)
{
	draft_set(&a->d, (struct config_place){CONFIG_GROUP, .name = a->group}, key, value);
}

static void add_binds(struct addition *a)
{
	const struct drafting *d = &a->d;
	const char *directory, *top = *d->in.disk ? d->in.mount_point : d->in.storage;

	each_string (directory, d->in.binds) {
		size_t before = a->last_bind + directory_i;
		char copy[COPY_NAME_SIZE] = "";

		(void)layout_name_copy(directory, copy);
		add_resource(a, "bind", name_bind(d, before + 1),
			     json_pack("{s:s, s:o, s:s*}", "mount_point", directory, "source",
				       json_sprintf("%s/" COPIES_DIRECTORY "/%s", top, copy),
				       "depends", before ? name_bind(d, before) : NULL));
	}
}

/* Returns the names of the new resources on which a unit must depend. */
static json_t *add_storage(struct addition *a)
{
	const struct draft_request *in = &a->d.in;
	json_t *names = message_keep(json_array());

	if (*in->disk) {
		/* Neither the lease filter nor a paused watchdog stops the kernel (E38). */
		add_resource(a, "disk", a->disk,
			     json_pack("{s:s, s:s, s:s*, s:o*}", "device", in->disk, "mount_point",
				       in->mount_point, "options", nonempty(in->mount_options),
				       "reservation", encode_flag(!*in->not_reserved_because)));
		strings_append(names, a->disk);
	}
	if (in->replicas.n && !in->volumes_exist)
		return names;
	each_item (replica, in->replicas) {
		const char *volume = message_format("%s" VOLUME_SUFFIX, replica->volume);
		const char *file_system = message_format("%s" FS_SUFFIX, replica->volume);

		add_resource(a, "volume", volume, json_pack("{s:s}", "volume", replica->volume));
		add_resource(a, "disk", file_system,
			     json_pack("{s:s+, s:s, s:s, s:s*}", "device", VOLUME_DEVICES,
				       replica->volume, "mount_point", replica->directory,
				       "depends", volume, "options", nonempty(in->mount_options)));
		strings_append(names, file_system);
	}
	add_binds(a);
	/* Each bind mount depends on the one before it, so a unit needs only the last. */
	if (json_array_size(in->binds))
		strings_append(names, name_bind(&a->d, a->last_bind + json_array_size(in->binds)));
	return names;
}

/*
 * A unit stops before all addresses and disks of its group, so that its clients can finish. The
 * units that it depends on pass their own dependencies on. Returns NULL if there are none.
 */
static json_t *list_dependencies(const struct addition *a, const struct service_unit *unit,
				 const json_t *storage)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts =
		operation_require(config_collect_mounts(a->d.config));
	json_t *names = message_keep(json_array());
	const char *other;

	each_string (other, unit->depends)
		strings_append(names, name_resource(&a->d, other));
	if (json_array_size(names))
		return names;
	if (*a->d.in.address)
		strings_append(names, a->fip);
	strings_add_all(names, storage);
	each_resource (r, a->d.config)
		if (a->joined && r->group == a->joined->group &&
		    json_array_size(names) < DEPS_MAX &&
		    (r->fip || mounts->path[r - a->d.config->resources]))
			strings_add(names, r->name);
	return json_array_size(names) ? names : NULL;
}

static void add_unit(struct addition *a, const struct service_unit *unit, enum mode mode,
		     const json_t *storage)
{
	const struct draft_request *in = &a->d.in;
	unsigned int start_s = to_seconds(in->start_limit_us),
		     stop_s = to_seconds(in->stop_limit_us);
	bool is_main = strcmp(unit->unit, in->unit) == 0, has_limits = start_s && stop_s;
	bool follows = in->follow_owner && unit_name_has_type(unit->unit, ".service");
	/* clang-format off */
	json_t *keys = json_pack(
		"{s:s, s:o*, s:o*, s:o*, s:o*, s:o*, s:O*, s:o*, s:O*, s:o*, s:o*, s:s*}",
		"unit", unit->unit,
		"isolate_on_quorum_loss",
			encode_flag(mode == MODE_ISOLATE || mode == MODE_BEST_EFFORT),
		"best_effort_isolation", encode_flag(mode == MODE_BEST_EFFORT),
		"read_only_shares", encode_flag(mode == MODE_ISOLATE && in->read_only_shares),
		"follow_owner", encode_flag(follows),
		"local_data", encode_flag(is_main && in->local_data),
		"local_directories", is_main ? in->local_directories : NULL,
		"clone", encode_flag(mode == MODE_CLONE),
		"depends", mode == MODE_CLONE ? NULL : list_dependencies(a, unit, storage),
		"start_timeout", has_limits ? encode_seconds(start_s + TIMEOUT_MARGIN_S) : NULL,
		/* systemd applies the stop timeout to the stop command, and again to the signal. */
		"stop_timeout", has_limits ? encode_seconds(2 * stop_s + TIMEOUT_MARGIN_S) : NULL,
		"service_id", is_main ? nonempty(in->service_id) : NULL);
	/* clang-format on */

	add_resource(a, "systemd", name_resource(&a->d, unit->unit), keys);
}

/* ---- monitors ---- */

/* Returns whether the group's resources or monitors limit their restarts with their own keys. */
static bool has_own_restart_limits(const struct config *config, uint16_t group)
{
	each_resource (r, config)
		if (r->group == group && r->start_retries)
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
static bool uses_group_restart_limit(const struct addition *a)
{
	const struct config *config = a->d.config;
	const struct resource_config *unit = draft_find_unit(config, a->d.in.unit);
	const struct resource_config *member = unit ?: a->joined;

	if (member && config->groups[member->group].limits_restarts)
		return true;
	return !unit && !(member && has_own_restart_limits(config, member->group));
}

/* `progress_timeout` may be NULL. */
static void add_monitor(struct addition *a, const struct planned_check *planned, bool clone,
			const char *progress_timeout)
{
	struct drafting *d = &a->d;
	const char *suffix = planned->of_containers ? SERVICE_ALIVE_SUFFIX : SERVICE_CHECK_SUFFIX;
	const char *name = name_after_unit(d, planned->unit, suffix);
	unsigned int wait_s = MIN(MAX(to_seconds(d->in.start_limit_us), 10), FIRST_WAIT_MAX_S);
	/* Most servers log each connection, so an automatic check runs less often. */
	bool is_http = strcmp(planned->check.type, "http") == 0;
	/* An unknown server may limit connections. Mumble bans a client after 10 in two minutes. */
	const char *interval = strcmp(planned->check.protocol ?: "", "any") == 0 ? "20s" : "15s";
	json_t *keys;

	/* An operation that was resumed may have added it already. */
	if (config_find_object(d->config, CONFIG_MONITOR, name) >= 0 && d->op->is_resumed)
		return;
	/* The other instance of a clone already runs, so moving the group is the faster repair. */
	keys = json_pack("{s:s, s:s, s:s}", "type", planned->check.type, "name", name, "target",
			 clone ? a->group : name_resource(d, planned->unit));
	(void)json_object_update_new(keys, message_encode(health_check, &planned->check));
	(void)json_object_del(keys, "refusal");
	if (!planned->check.port)
		(void)json_object_del(keys, "port");
	(void)json_object_update_new(
		keys,
		json_pack("{s:s, s:s, s:i, s:o, s:o*, s:s*, s:s*}", "interval",
			  is_http ? "5s" : interval, "timeout", is_http ? "4s" : "8s", "retries", 2,
			  "first_wait", encode_seconds(clone ? 10 : wait_s), "restarts",
			  clone || uses_group_restart_limit(a) ? NULL : json_integer(1),
			  "progress_timeout", clone ? NULL : progress_timeout, "service",
			  d->owner));
	draft_add(d, (struct config_place){.section = CONFIG_MONITOR}, keys);
}

/* ---- the facts that follow from a draft ---- */

static void describe_failover(const struct config *config, uint16_t group, struct draft *draft)
{
	struct config_failover_times times;
	char reason[CONFIG_OBSTACLE_SIZE];

	config_compute_failover_times(config, &times);
	draft->failover_us =
		(json_int_t)config_group_takeover_time(config, group, &times).typical_us;
	draft->waits_for_watchdog = config_watchdog_enforces(config);
	draft->is_manual = config_is_manual_mode(config);
	if (!config_find_delay_obstacle(config, group))
		draft->failover_delay_us = (json_int_t)config->groups[group].failover_delay_us;
	draft->tolerated_pause_us =
		(json_int_t)(config->timing.timeout_us - config->timing.interval_us * 3 / 2) +
		draft->failover_delay_us;
	if (config_can_lose_quorum(config))
		draft->restarts_because =
			message_keep_text(config_find_parking_obstacle(config, group, reason));
}

static struct planned_disk describe_disk(const struct resource_config *r)
{
	const struct disk_priv *priv = r->priv;
	struct shared_disk disk;

	(void)r->type->shared_disk(r, &disk);
	return (struct planned_disk){.present = true,
				     .resource = r->name,
				     .device = message_keep_text(disk.device),
				     .mount_point = priv->mount_point ?: "",
				     .options = priv->options ?: ""};
}

static void describe_storage(const struct drafting *d, const struct config *config, uint16_t group,
			     struct draft *draft)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts =
		operation_require(config_collect_mounts(config));

	draft->volume_group = config->storage.volume_group ?: "";
	draft->thin_pool = config->storage.thin_pool ?: "";
	draft->mount_points = message_keep(json_array());
	draft->foreign_mount_points = message_keep(json_array());
	each_resource (r, config) {
		const char *path = mounts->path[r - config->resources];

		if (path)
			strings_append(r->group == group ? draft->mount_points
							 : draft->foreign_mount_points,
				       path);
		if (r->group != group || r->type != &resource_disk)
			continue;
		if (config_find_object(d->config, CONFIG_RESOURCE, r->name) >= 0)
			list_append(draft->disks, describe_disk(r));
		else if (!disk_is_on_volume(r->priv))
			draft->new_disk = describe_disk(r);
	}
	if (draft->new_disk.present)
		draft->reservation = (struct reservation_request){
			.present = true,
			.device = draft->new_disk.device,
			.cluster = config->cluster_name,
			.foreign_devices =
				operation_require(disk_list_foreign_devices(config, group))};
	each_item (replica, d->in.replicas)
		strings_add(draft->mount_points, replica->directory);
	strings_add_all(draft->mount_points, d->in.binds);
}

/* Leaves *ret as it is if the edited text is invalid. */
static bool finish(struct addition *a, struct draft *ret)
{
	struct drafting *d = &a->d;
	const struct config *config = draft_parse(d);
	const struct resource_config *unit = config ? draft_find_unit(config, d->in.unit) : NULL;

	if (!unit)
		return false;
	*ret = message_empty(draft);
	ret->text = d->text;
	ret->group = config->groups[unit->group].name;
	ret->resource = unit->name;
	ret->omitted_timers = a->omitted_timers;
	ret->kept_units = d->in.units;
	ret->stem = message_keep_text(d->stem);
	ret->protection = config_name_protection(config, unit);
	ret->isolated = unit->isolated;
	ret->best_effort = unit->best_effort_isolation;
	ret->nodes = draft_list_nodes(config, unit->group);
	each_item (entry, d->in.units) {
		const struct resource_config *r = draft_find_unit(config, entry->unit);

		if (r)
			list_append(ret->resources, (struct planned_unit){.unit = entry->unit,
									  .resource = r->name});
	}
	describe_failover(config, unit->group, ret);
	describe_storage(d, config, unit->group, ret);
	if (*ret->restarts_because && !ret->isolated && *d->in.not_isolated_because)
		ret->restarts_because = d->in.not_isolated_because;
	return true;
}

/* ---- parking and the failover delay ---- */

/* Changes a key of the group, unless the result conflicts with the administrator's own values. */
static void try_group_key(struct addition *a, const char *key, json_t *value)
{
	char *before = operation_require(strdup(a->d.text));

	set_group_key(a, key, value);
	if (!draft_parse(&a->d))
		a->d.text = before;
}

/*
 * Sets park_timeout if the group can be parked, and raises failover_delay to what this service
 * needs. A pause is worth waiting for about as long as the service would need to start elsewhere,
 * but a service without data gains from that only if it can resume (L34).
 */
static void set_waiting_keys(struct addition *a, bool has_data, unsigned int start_s)
{
	const struct config *config = draft_parse(&a->d);

	if (!config)
		return;
	const struct resource_config *unit = draft_find_unit(config, a->d.in.unit);
	const struct group_config *group = &config->groups[unit->group];
	bool parks = config_can_lose_quorum(config) && config_can_park_group(config, unit->group);
	unsigned int delay_s =
		MAX(MIN(start_s, FAILOVER_DELAY_MAX_S), has_data ? FAILOVER_DELAY_DATA_S : 0);

	if (parks && !group->park_timeout_us)
		try_group_key(a, "park_timeout", json_string("1m"));
	if ((parks || has_data) && !unit->everywhere && group->n_nodes > 1 &&
	    delay_s * USEC_PER_SEC > group->failover_delay_us &&
	    !config_find_delay_obstacle(config, unit->group))
		try_group_key(a, "failover_delay", encode_seconds(delay_s));
}

/* ---- a new service ---- */

static bool moves_data(const struct draft_request *in)
{
	return in->replicas.n || in->binds;
}

static bool try_mode(struct addition *a, enum mode mode, struct draft *ret)
{
	struct drafting *d = &a->d;
	struct planned_check of_url = {.unit = d->in.unit, .check = message_empty(health_check)};
	const json_t *storage;

	draft_restart(d);
	if (!a->joined)
		draft_add(d, (struct config_place){.section = CONFIG_GROUP},
			  json_pack("{s:s}", "name", a->group));
	if (mode != MODE_CLONE && uses_group_restart_limit(a) &&
	    !(a->joined && d->config->groups[a->joined->group].limits_restarts))
		set_group_key(a, "restarts", json_integer(1));
	if (*d->in.address && !a->joined)
		add_resource(a, "fip", a->fip,
			     json_pack("{s:s, s:s*}", "address", d->in.address, "depends",
				       mode == MODE_CLONE ? name_resource(d, d->in.unit) : NULL));
	storage = add_storage(a);
	each_item (unit, d->in.units)
		add_unit(a, unit, mode, storage);
	of_url.check.type = "http";
	of_url.check.url = d->in.url;
	if (*d->in.url)
		add_monitor(a, &of_url, mode == MODE_CLONE, NULL);
	/* The first start copies or recovers data, and that load may cost the node a lease. */
	if (*d->in.disk || moves_data(&d->in))
		set_waiting_keys(a, true, 0);
	if (!finish(a, ret))
		return false;
	if (*d->in.url)
		ret->monitor = name_after_unit(d, d->in.unit, SERVICE_CHECK_SUFFIX);
	return true;
}

static bool has_timer(const struct draft_request *in)
{
	each_item (entry, in->units)
		if (unit_name_has_type(entry->unit, ".timer"))
			return true;
	return false;
}

/*
 * Replaces the watchdog or fencing (Q8) by isolation if that spares the wait for them. A shared
 * disk may lose its reservation (E7), and a running instance would need a restart.
 */
static bool prefer_isolation(struct addition *a, struct draft *draft)
{
	const struct draft_request *in = &a->d.in;
	bool is_fenced = strcmp(draft->protection, "fencing") == 0;
	struct draft isolated;

	if ((!is_fenced && strcmp(draft->protection, "watchdog") != 0) ||
	    *in->not_isolated_because || *in->disk || in->no_restart || has_timer(in))
		return false;
	if (!try_mode(a, MODE_ISOLATE, &isolated) || isolated.waits_for_watchdog ||
	    (is_fenced && strcmp(isolated.protection, "isolation") != 0))
		return false;
	*draft = isolated;
	draft->prefers_isolation = true;
	return true;
}

/* Adds best-effort isolation if that lets the group be parked (K26). */
static void isolate_for_parking(struct addition *a, struct draft *draft)
{
	struct draft isolated;

	if (*a->d.in.not_isolated_because || !*draft->restarts_because ||
	    strcmp(draft->protection, "none") == 0)
		return;
	if (try_mode(a, MODE_BEST_EFFORT, &isolated) && !*isolated.restarts_because)
		*draft = isolated;
}

/*
 * The jobs of a timer cannot be isolated, and a protected service gets no further units. A timer
 * that the administrator has not named must not make the command fail for either reason.
 */
static void omit_optional_timers(struct addition *a)
{
	struct draft_request *in = &a->d.in;
	struct service_unit_list kept = {0};

	each_item (entry, in->units)
		if (entry->optional && strcmp(entry->unit, in->unit) != 0 &&
		    !draft_find_unit(a->d.config, entry->unit))
			strings_append(a->omitted_timers, entry->unit);
	each_item (entry, in->units) {
		if (string_array_contains(a->omitted_timers, entry->unit))
			continue;
		for (size_t i = json_array_size(entry->depends); i-- > 0;)
			if (string_array_contains(a->omitted_timers,
						  strings_get(entry->depends, i)))
				(void)json_array_remove(entry->depends, i);
		list_append(kept, *entry);
	}
	in->units = kept;
}

static bool choose_protection(struct addition *a, struct draft *ret)
{
	const struct draft_request *in = &a->d.in;

	if (in->isolate || in->clone)
		return try_mode(a, in->isolate ? MODE_ISOLATE : MODE_CLONE, ret);
	if (try_mode(a, MODE_PLAIN, ret)) {
		if (!prefer_isolation(a, ret))
			isolate_for_parking(a, ret);
		return true;
	}
	if (config_has_arbiter(a->d.config)) {
		ret->needs_clone = try_mode(a, MODE_CLONE, ret);
		return ret->needs_clone;
	}
	omit_optional_timers(a);
	ret->needs_isolation = try_mode(a, MODE_ISOLATE, ret);
	return ret->needs_isolation;
}

static bool check_new_units(const struct drafting *d)
{
	each_item (entry, d->in.units) {
		const struct resource_config *existing = draft_find_unit(d->config, entry->unit);

		if (existing)
			return draft_refuse(d, "Exists", "%s is already resource %s of group %s",
					    entry->unit, existing->name,
					    d->config->groups[existing->group].name);
		if (d->in.isolate && unit_name_has_type(entry->unit, ".timer"))
			return draft_refuse(
				d, "NotChanged",
				"the jobs of %s cannot be isolated. Enable the watchdog, or run "
				"that timer on all nodes. See \"Timers and other jobs\" in the "
				"service guide",
				entry->unit);
	}
	if (d->in.units.n > UNITS_MAX)
		return draft_refuse(d, "NotChanged",
				    "a service can have at most %d units. Use holdfast config edit",
				    UNITS_MAX);
	return true;
}

static const struct resource_config *find_fip(const struct config *config, const char *address)
{
	const char *host = message_format("%.*s", (int)strcspn(address, "/"), address);
	int family = strchr(host, ':') ? AF_INET6 : AF_INET;
	struct in6_addr ip;

	if (inet_pton(family, host, &ip) != 1)
		return NULL;
	each_resource (r, config)
		if (r->fip && r->fip->family == family &&
		    memcmp(&r->fip->address, &ip, family == AF_INET ? 4 : 16) == 0)
			return r;
	return NULL;
}

static bool draft_new_service(struct addition *a, struct draft *ret)
{
	struct drafting *d = &a->d;
	const struct config *config = d->config;

	d->owner = *d->in.service_id ? d->stem : NULL;
	a->joined = find_fip(config, d->in.address);
	a->group = a->joined ? config->groups[a->joined->group].name
			     : choose_name(d, CONFIG_GROUP, "");
	a->fip = a->joined ? a->joined->name
			   : choose_name(d, CONFIG_RESOURCE, SERVICE_ADDRESS_SUFFIX);
	name_storage(a);
	if (!check_new_units(d))
		return false;
	if (choose_protection(a, ret))
		return true;
	if (*d->in.not_reserved_because && config->takeover == TAKEOVER_LEASE &&
	    !config->watchdog.device)
		return draft_refuse(
			d, "NotChanged",
			"nothing was changed, because isolation protects only a disk that "
			"is reserved, and %s. Virtual machines need fencing. On physical "
			"machines, run: holdfast set cluster watchdog=true",
			d->in.not_reserved_because);
	return false;
}

/* ---- a service that the cluster already runs ---- */

static struct config_service adopt_service(struct addition *a, const struct resource_config *unit)
{
	a->group = a->d.config->groups[unit->group].name;
	return draft_adopt_service(&a->d, unit);
}

static void set_unit_key(struct addition *a, const struct resource_config *unit, const char *key,
			 json_t *value)
{
	draft_set(&a->d, (struct config_place){CONFIG_RESOURCE, unit->name, a->group}, key, value);
}

static void add_local_directories(struct addition *a, const struct resource_config *unit)
{
	json_t *paths = json_array();

	for (char **old = unit->local_directories; old && *old; old++)
		strings_append(paths, *old);
	strings_add_all(paths, a->d.in.local_directories);
	set_unit_key(a, unit, "local_directories", paths);
}

static void depend_on_storage(struct addition *a, const struct resource_config *unit,
			      const json_t *storage)
{
	const struct drafting *d = &a->d;
	const char *replaced = json_array_size(d->in.binds) ? name_bind(d, a->last_bind) : "";
	json_t *names = json_array();

	for (uint8_t i = 0; i < unit->n_deps; i++)
		if (strcmp(d->config->resources[unit->deps[i]].name, replaced) != 0)
			strings_append(names, d->config->resources[unit->deps[i]].name);
	strings_add_all(names, storage);
	set_unit_key(a, unit, "depends", names);
	if (!d->in.local_data)
		set_unit_key(a, unit, "local_data", NULL);
}

static bool draft_move(struct addition *a, const struct resource_config *named, struct draft *ret)
{
	struct drafting *d = &a->d;
	const struct config_service service = adopt_service(a, named);
	const struct resource_config *main_unit = &d->config->resources[service.resource];
	/* Any unit of a service may use its data, so one name stands for all. */
	json_t *units = message_keep(json_pack("[s]", main_unit->type->get_unit(main_unit)));
	const json_t *storage;

	each_resource (r, d->config) {
		if (r->group == service.group && r->type == &resource_disk &&
		    strcmp(((const struct disk_priv *)r->priv)->device, d->in.disk) == 0)
			d->in.disk = "";
		if (config_service_has_unit(d->config, &service,
					    (uint16_t)(r - d->config->resources)))
			strings_add(units, r->type->get_unit(r));
	}
	name_storage(a);
	storage = add_storage(a);
	each_item (entry, d->in.units) {
		const struct resource_config *unit = draft_find_unit(d->config, entry->unit);

		if (!unit || unit->group != service.group || unit->everywhere)
			return draft_refuse(d, "NotChanged", "%s is a clone, or is not in group %s",
					    entry->unit, a->group);
		strings_add(units, entry->unit);
		if (json_array_size(storage))
			depend_on_storage(a, unit, storage);
	}
	if (d->in.local_directories)
		add_local_directories(a, main_unit);
	set_waiting_keys(a, true, 0);
	ret->is_protected = finish(a, ret);
	ret->units = units;
	return ret->is_protected;
}

/* With an arbiter, both nodes could run the service at once, which only a clone tolerates (A1). */
static bool needs_manual_mode(const struct drafting *d, bool is_protected)
{
	return config_has_arbiter(d->config) &&
	       (d->in.manual_mode || moves_data(&d->in) ||
		(!is_protected && (d->in.isolate || *d->in.disk || !*d->in.address)));
}

static bool draft_manual_mode(struct drafting *d, struct draft *ret)
{
	const struct config *config;

	draft_set(d, (struct config_place){.section = CONFIG_CLUSTER}, "manual_mode", json_true());
	config = draft_parse(d);
	if (!config || !config_is_manual_mode(config))
		return draft_refuse(
			d, "NeedsWitness",
			"with only an arbiter, both nodes could run %s at once. Set up "
			"fencing, a witness or a quorum disk, or add manual_mode = true "
			"to the section cluster: holdfast config edit",
			d->in.unit);
	*ret = message_empty(draft);
	ret->text = d->text;
	ret->needs_manual_mode = true;
	return true;
}

bool draft_addition(struct operation *op, const struct draft_request *request, struct draft *ret)
{
	struct addition a = {.omitted_timers = message_keep(json_array())};
	const struct resource_config *existing;

	if (!draft_begin(&a.d, op, request))
		return false;
	existing = draft_find_unit(a.d.config, request->unit);
	if (needs_manual_mode(&a.d, existing))
		return draft_manual_mode(&a.d, ret);
	if (existing || request->isolate)
		omit_optional_timers(&a);
	if (existing && moves_data(request))
		return draft_move(&a, existing, ret);
	if (!existing || !request->local_directories)
		return draft_new_service(&a, ret);
	(void)adopt_service(&a, existing);
	add_local_directories(&a, existing);
	ret->only_accepts = finish(&a, ret);
	return ret->only_accepts;
}

bool draft_is_applied(struct operation *op, const struct draft_request *request, bool is_move)
{
	const struct config *config = cluster_parse(op, request->text);
	const char *directory = json_array_size(request->binds) || !request->replicas.n
					? strings_get(request->binds, 0)
					: request->replicas.items[0].directory;

	if (!config || !is_move)
		return config && draft_find_unit(config, request->unit);
	each_resource (r, config)
		if (config_get_mount_point(r) && strcmp(config_get_mount_point(r), directory) == 0)
			return true;
	return false;
}

bool draft_completion(struct operation *op, const struct draft_request *request, struct draft *ret)
{
	const char *progress_timeout = request->has_data ? "10m" : "1m";
	const struct resource_config *unit;
	struct addition a = {0};

	if (!draft_begin(&a.d, op, request))
		return false;
	unit = draft_find_unit(a.d.config, request->unit);
	if (!unit)
		return draft_refuse(&a.d, "NoSuchService", "the service was removed meanwhile");
	(void)adopt_service(&a, unit);
	/* The running service may have shown further data. */
	if (request->local_data) {
		add_local_directories(&a, unit);
		set_unit_key(&a, unit, "local_data", json_true());
	}
	/* A host that is busy during the one measured start must not delay every later failover. */
	set_waiting_keys(&a, request->has_data,
			 to_seconds(request->start_us - request->contention_us));
	if (*request->url && request->has_data && !unit->everywhere)
		draft_set(&a.d,
			  (struct config_place){CONFIG_MONITOR,
						.name = name_after_unit(&a.d, request->unit,
									SERVICE_CHECK_SUFFIX)},
			  "progress_timeout", json_string(progress_timeout));
	each_item (check, request->checks)
		add_monitor(&a, check, unit->everywhere, progress_timeout);
	return finish(&a, ret);
}
