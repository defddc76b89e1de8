/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Units of systemd, as a type of resources. */
#include "resource/env.h"
#include "resource/mounts.h"
#include "resource/systemd.h"
#include "resource/types.h"

#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>

#define DESCRIPTORS_INSPECTED 128

struct unit_own {
	char *unit;    /* "nginx.service" */
	bool isolated; /* rule K18 */
};

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("unit", unit), OWN(unit_own, unit), .required = true,
	 .help = "name of the unit, such as nginx.service"},
	{KEY("isolate_on_quorum_loss", bool), OWN(unit_own, isolated), .fallback = "false"},
	RESOURCE_EVERYWHERE,
	RESOURCE_VERIFY_STOP,
	RESOURCE_LIMITS(SECONDS(1), HOURS(24), "90s"),
	{.name = NULL},
};
/* clang-format on */

/* Rule K18. */
static bool isolated(const struct resource_config *r)
{
	return ((const struct unit_own *)r->own)->isolated;
}

static bool is_service(const char *unit)
{
	const char *end = strrchr(unit, '.');

	return !end || strcmp(end, ".service") == 0;
}

static void check(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const char *unit = ((const struct unit_own *)r->own)->unit;

	if (strcmp(unit, "holdfast.service") == 0)
		config_error(
			report, CONFIG_RESOURCE, r,
			"unit \"holdfast.service\" is Holdfast itself, which systemd starts on "
			"each node. Remove this resource");
	if (isolated(r) && config->kernel_support == KERNEL_SUPPORT_OFF)
		config_error(
			report, CONFIG_RESOURCE, r,
			"isolate_on_quorum_loss is done by the kernel. Remove kernel_support = "
			"\"off\"");
	if (isolated(r) && r->everywhere)
		config_error(report, CONFIG_RESOURCE, r,
			     "isolate_on_quorum_loss would cut off a unit that runs on all nodes "
			     "anyway. Remove one of the two");
	if (isolated(r) && !is_service(unit))
		config_error(report, CONFIG_RESOURCE, r,
			     "isolate_on_quorum_loss is for services: unit \"%.100s\" has no "
			     "processes of its own",
			     unit);
	for (uint16_t k = 0; k < index; k++) {
		const struct resource_config *other = &config->resources[k];

		if (other->type == r->type &&
		    strcmp(((const struct unit_own *)other->own)->unit, unit) == 0)
			config_error(report, CONFIG_RESOURCE, r,
				     "unit \"%.100s\" is already started and stopped by resource "
				     "\"%s\"",
				     unit, other->name);
	}
}

static bool need(const struct resource_config *r, unsigned int i,
		 char ret[static RESOURCE_NEED_SIZE])
{
	(void)snprintf(ret, RESOURCE_NEED_SIZE, "unit %s", ((const struct unit_own *)r->own)->unit);
	return i == 0;
}

static void done(uint32_t operation, uint8_t result, const char *text, void *userdata)
{
	resources_done(userdata, operation, result, text);
}

/* The resource whose unit it is; UINT16_MAX: it is in no configuration any more. */
static uint16_t find(const struct resources *resources, const char *unit)
{
	const struct config *config = resources_host(resources)->config;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].type == &resource_systemd &&
		    strcmp(((const struct unit_own *)config->resources[i].own)->unit, unit) == 0)
			return i;
	return UINT16_MAX;
}

static void lost(const char *unit, const char *text, void *userdata)
{
	const struct resource_host *host = resources_host(userdata);
	uint16_t index = find(userdata, unit);

	if (index == UINT16_MAX)
		return;
	resources_lost(userdata, resources_number(userdata, index), text);
	host->turn(host->userdata);
}

static void changed(const char *unit, void *userdata)
{
	uint16_t index = find(userdata, unit);

	if (index != UINT16_MAX)
		resources_touched(userdata, index);
}

/*
 * RestrictAddressFamilies= does not apply to a command with the prefix "+", another drop-in can
 * override it, and the unit may have been started without it. Servers open such sockets early, and
 * the daemon must not spend long here, so only the first descriptors are inspected.
 */
static bool has_packet_socket(pid_t process, char why[static EVENT_TEXT_SIZE])
{
	for (int fd = 0; fd < DESCRIPTORS_INSPECTED; fd++) {
		char path[48], target[8], protocol[32] = "";

		(void)snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)process, fd);
		/* getxattr() on anything but a socket could wait for a disk */
		if (readlink(path, target, sizeof target) != sizeof target ||
		    memcmp(target, "socket:[", sizeof target) != 0 ||
		    getxattr(path, "system.sockprotoname", protocol, sizeof protocol - 1) < 0 ||
		    (strcmp(protocol, "PACKET") != 0 && strcmp(protocol, "XDP") != 0))
			continue;
		(void)snprintf(why, EVENT_TEXT_SIZE,
			       "it has a socket of family AF_%.6s, which bypasses the lease filter",
			       protocol);
		return true;
	}
	return false;
}

static bool holds(uint32_t process, char why[static EVENT_TEXT_SIZE], void *userdata)
{
	const struct resource_host *host = resources_host(userdata);

	return host->holds((pid_t)process, why, host->userdata) &&
	       !mounts_find_shared((pid_t)process, why) && !has_packet_socket((pid_t)process, why);
}

static int begin(struct resources *resources, void **ret_state)
{
	const struct resource_host *host = resources_host(resources);
	const struct systemd_config config = {.folder = SYSTEMD_FOLDER,
					      .event = host->event,
					      .priority = host->priority,
					      .done = done,
					      .lost = lost,
					      .holds = holds,
					      .changed = changed,
					      .userdata = resources};

	return systemd_new(&config, (struct systemd **)ret_state);
}

static void end(void *state)
{
	(void)systemd_free(state);
}

static void watch(const struct resource_order *order)
{
	const struct unit_own *own = order->own;

	if (order->stop) {
		systemd_unwatch(order->state, order->number);
		return;
	}
	systemd_watch(order->state, order->number, own->unit);
	if (own->isolated)
		systemd_watch_held(order->state, order->number);
}

static int run(const struct resource_order *order)
{
	const struct resource_host *host = resources_host(order->resources);
	const struct unit_own *own = order->own;
	char program[PATH_MAX] = "", why[EVENT_TEXT_SIZE] = "", text[EVENT_TEXT_SIZE];

	if (own->isolated && !order->stop && host->offer(program, why, host->userdata) < 0) {
		(void)snprintf(text, sizeof text, "cannot be isolated: %.70s", why);
		resources_ended(order->resources, order->number, false, text);
		return 0;
	}
	watch(order);
	return systemd_run_held(order->state, order->operation, own->unit, order->stop,
				own->isolated ? program : NULL);
}

static int end_job(const struct resource_order *order)
{
	systemd_kill(order->state, order->operation);
	return 0;
}

static int look_at(const struct resource_order *order)
{
	const struct resource_host *host = resources_host(order->resources);
	char program[PATH_MAX] = "", why[EVENT_TEXT_SIZE] = "";
	const struct unit_own *own = order->own;

	watch(order);
	/* systemd is told of the program now, not when somebody waits for the start */
	if (own->isolated && host->offer(program, why, host->userdata) >= 0)
		return systemd_look_held(order->state, order->operation, own->unit, program);
	return systemd_look(order->state, order->operation, own->unit);
}

static void footprint(const struct resource_config *, const void *state,
		      struct env_builder *options)
{
	const char *cgroup = state ? systemd_remaining_cgroup(state) : NULL;

	env_add(options, "sessions=true");
	if (cgroup)
		env_add(options, "cgroup=%s", cgroup);
}

const struct resource_type resource_systemd = {
	.name = "systemd",
	.keys = keys,
	.own_size = sizeof(struct unit_own),
	.check = check,
	.isolated = isolated,
	.need = need,
	.begin = begin,
	.end = end,
	.run = run,
	.cannot = {"cannot reach systemd", "cannot reach systemd"},
	.kill = end_job,
	.look = look_at,
	.footprint = footprint,
};
