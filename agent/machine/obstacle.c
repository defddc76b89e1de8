/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/obstacle.h"

#include "agent/machine/kernel.h"
#include "agent/machine/missing.h"
#include "report/names.h"
#include "util/clock.h"
#include "util/hash.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define SETTLE_US (20 * USEC_PER_MSEC) /* word of changes comes in swarms */
/* How long a link has to be back before a group comes for it: its own may be back, too. Twice as
 * long each time that it is lost again so soon, up to REFUSED_US. */
#define BACK_US	   (300 * USEC_PER_MSEC)
#define AGAIN_US   (60 * USEC_PER_SEC)
#define REFUSED_US (300 * USEC_PER_SEC)

struct finding {
	enum group_obstacle obstacle;
	uint64_t lost_us, gone_us; /* where the group runs: as in struct reach */
	char text[EVENT_TEXT_SIZE];
	uint32_t waits; /* a checksum of the text, if an instance waits: that is told again */
};

static void note(struct finding *finding, enum group_obstacle obstacle, const char *text)
{
	if (obstacle <= finding->obstacle)
		return; /* the worst one is told */
	finding->obstacle = obstacle;
	(void)snprintf(finding->text, sizeof finding->text, "%.*s", EVENT_TEXT_SIZE - 1, text);
}

/* A link leads to the floating IP, or none is asked for. */
static bool is_linked(const struct obstacles *o, const struct net_fip_config *fip,
		      const struct net_place *place)
{
	if (!fip->link_timeout_us)
		return true;
	for (size_t i = 0; fip->uplinks && fip->uplinks[i]; i++)
		if (net_has_link(o->net, fip->uplinks[i]))
			return true;
	return !fip->uplinks && net_has_link(o->net, place->interface);
}

static void describe_loss(const struct reach *reach, const struct resource_config *r,
			  const struct net_place *place, char text[EVENT_TEXT_SIZE])
{
	char *const own[] = {(char *)place->interface, NULL};
	char *const *uplinks = r->fip->uplinks ? r->fip->uplinks : own;
	int n;

	if (place->text[0] || !reach->lost) {
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s",
			       reach->lost ? place->text : "its floating IP was lost just now");
		return;
	}
	n = snprintf(text, EVENT_TEXT_SIZE, "%.40s: no link on", r->name);
	for (size_t i = 0; uplinks[i] && n < EVENT_TEXT_SIZE; i++)
		n += snprintf(text + n, EVENT_TEXT_SIZE - (size_t)n, "%s %s", i ? "," : "",
			      uplinks[i]);
}

/* A link_timeout of 0 is about links only: an address that is away for a moment moves nothing. */
static uint64_t patience_us(const struct net_fip_config *fip)
{
	return fip->link_timeout_us ? fip->link_timeout_us : BACK_US;
}

/*
 * What would move a group has to last first: a loss where it runs, a return elsewhere. What lets it
 * stay counts at once.
 */
static bool is_unreached(struct obstacles *o, uint16_t i, bool here, ha_time now)
{
	const struct reach *reach = &o->reach[i];
	uint64_t us = here ? patience_us(o->host->config->resources[i].fip) : reach->hold_us;
	ha_time at = ha_time_add(reach->since, us);
	bool waits = here == reach->lost && !ha_time_reached(at, now);

	if (waits)
		o->look_at = ha_time_min(o->look_at, at);
	return here ? reach->lost && !waits : reach->lost || waits;
}

static void note_change(struct reach *reach, bool lost, ha_time now)
{
	bool again = lost && ha_time_since(now, reach->since) < AGAIN_US;

	if (lost)
		reach->hold_us = again ? 2 * reach->hold_us : BACK_US;
	if (reach->hold_us < BACK_US)
		reach->hold_us = BACK_US;
	if (reach->hold_us > REFUSED_US)
		reach->hold_us = REFUSED_US;
	reach->gone_us = !lost && reach->since.us ? ha_time_since(now, reach->since) : 0;
	reach->lost = lost;
	reach->since = now;
}

/* An address that others keep removing, or the kernel refuses, until its group has to go, counts as
 * unreached for long after the group has gone, too. */
static void note_reach(struct reach *reach, const struct net_fip_config *fip, bool linked,
		       int error, ha_time now)
{
	bool refused = error < 0 && error != -ENODEV && error != -ENETDOWN;

	if (reach->lost == linked)
		note_change(reach, !linked, now);
	if (refused && ha_time_since(now, reach->since) >= patience_us(fip))
		reach->hold_us = REFUSED_US;
}

/* What clients have missed where the group runs, also if it was too short to move it. */
static void note_outage(struct reach *reach, bool here, ha_time now, struct finding *finding)
{
	uint64_t lost_us = reach->lost && reach->since.us ? ha_time_since(now, reach->since) : 0;

	if (here && lost_us > finding->lost_us)
		finding->lost_us = lost_us;
	if (here && reach->gone_us > finding->gone_us)
		finding->gone_us = reach->gone_us;
	reach->gone_us = 0;
}

/* Nothing else ends its addresses in time, and nobody has accepted that. */
static bool relies_on_kernel(const struct config *config, uint16_t group)
{
	return config_group_needs_kernel(config, group) &&
	       !config->groups[group].accept_split_brain_risk &&
	       !config_group_unenforced(config, group) && !config_watchdog_enforces(config);
}

/* `here`: its group runs here, or is about to. */
static void look_at_address(struct obstacles *o, uint16_t i, bool here, ha_time now,
			    struct finding *finding)
{
	const struct host *host = o->host;
	const struct resource_config *r = &host->config->resources[i];
	char text[EVENT_TEXT_SIZE], why[HB_PROBLEM_SIZE];
	struct net_place place;
	int error = net_fip_place(o->net, r->fip, &place);

	/* What it depends on may bring the interface. */
	if (error < 0 && r->n_deps > 0 &&
	    core_resource_state(host->core, i, host->self) != RESOURCE_ONLINE)
		return;
	if (error < 0 && !here)
		note(finding, OBSTACLE_MISSING, place.text);
	note_reach(&o->reach[i], r->fip, error >= 0 && is_linked(o, r->fip, &place), error, now);
	note_outage(&o->reach[i], here, now, finding);
	if (is_unreached(o, i, here, now)) {
		describe_loss(&o->reach[i], r, &place, text);
		note(finding, OBSTACLE_LINK, text);
	}
	if (here && net_fip_lacks_route(o->net, i))
		note(finding, OBSTACLE_ROUTE, net_fip_lacks_route(o->net, i));
	if (error >= 0 && relies_on_kernel(host->config, r->group) &&
	    !kernel_enforces_on(o->kernel, place.link, why))
		note(finding, OBSTACLE_LEASE, why);
}

static bool may_run_here(const struct host *host, const struct group_config *group)
{
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (group->nodes[i] == host->self)
			return true;
	return false;
}

/* Rule G44: the instance of a resource that runs on all nodes does not run here. */
static void note_instance(const struct obstacles *o, uint16_t i, struct finding *finding)
{
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "resource %s does not run there: %.50s",
		       o->host->config->resources[i].name,
		       resources_instance_problem(o->conflicts.resources, i));
	note(finding, OBSTACLE_MISSING, text);
}

/* Rule G48: the instance here must not be promoted yet. */
static void note_wait(const struct obstacles *o, uint16_t i, struct finding *finding)
{
	char text[2 * EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "resource %s: %s", o->host->config->resources[i].name,
		       resources_instance_waits(o->conflicts.resources, i));
	note(finding, OBSTACLE_MISSING, text);
}

/* The other nodes take over on the assumption that the watchdog has reset this node (rule W6). */
static void note_watchdog(const struct obstacles *o, uint16_t g, struct finding *finding)
{
	char text[2 * EVENT_TEXT_SIZE];

	if (!o->watchdog_error || !*o->watchdog_error ||
	    !config_group_needs_watchdog(o->host->config, g))
		return;
	(void)snprintf(text, sizeof text, "its watchdog fails: %s", o->watchdog_error);
	note(finding, OBSTACLE_LEASE, text);
}

static void look_at_group(struct obstacles *o, uint16_t g, ha_time now)
{
	bool listed = may_run_here(o->host, &o->host->config->groups[g]);
	struct finding finding = {.obstacle = OBSTACLE_NONE};
	struct core_group_info info;

	core_group_info(o->host->core, g, now, &info);
	conflicts_await(&o->conflicts, g,
			info.intent.wanted == WANTED_ONLINE && info.state != GROUP_ONLINE &&
				(node_mask_has(info.failed_on, o->host->self) ||
				 info.current == o->host->self));
	for (uint16_t i = 0; i < o->host->config->n_resources; i++) {
		const struct resource_config *r = &o->host->config->resources[i];

		bool here = info.current == o->host->self;

		if (r->group != g)
			continue;
		if (r->fip && conflicts_any(&o->conflicts, i, info.intent.wanted == WANTED_OFFLINE))
			note(&finding, OBSTACLE_CONFLICT, "");
		if (!listed)
			continue;
		if (r->fip)
			look_at_address(o, i, here, now, &finding);
		else if (storage_obstacle(&o->storage, i, here))
			note(&finding, OBSTACLE_MISSING, storage_obstacle(&o->storage, i, here));
		else if (!here && resources_instance_problem(o->conflicts.resources, i))
			note_instance(o, i, &finding);
		else if (missing_text(&o->missing, i, here))
			note(&finding, here ? OBSTACLE_FULL : OBSTACLE_MISSING,
			     missing_text(&o->missing, i, here));
		if (!here && resources_instance_waits(o->conflicts.resources, i)) {
			note_wait(o, i, &finding);
			finding.waits = crc32c(0, finding.text, strlen(finding.text));
		}
	}
	if (listed)
		note_watchdog(o, g, &finding);
	bool over = finding.obstacle == OBSTACLE_NONE && !finding.lost_us && finding.gone_us;
	if (finding.obstacle == info.local_obstacle && !over && finding.waits == o->said[g] &&
	    (o->told || finding.obstacle == OBSTACLE_NONE))
		return;
	if (info.obstacle[o->host->self] == OBSTACLE_IN_USE)
		return; /* worse than all others, and known to the core by itself (rule G30) */
	o->said[g] = finding.waits;
	uint64_t unreached_us = over ? finding.gone_us : 0;
	if (finding.obstacle == OBSTACLE_LINK)
		unreached_us = finding.lost_us;
	if (finding.obstacle == OBSTACLE_CONFLICT)
		conflicts_explain(&o->conflicts, g, finding.text);
	o->host->post(o->host,
		      &(struct core_event){.type = CORE_EVENT_OBSTACLE,
					   .obstacle = {.group = g,
							.obstacle = (uint8_t)finding.obstacle,
							.unreached_us = unreached_us,
							.text = finding.text}});
}

void obstacles_look(struct obstacles *o)
{
	ha_time now = clock_boot();

	o->look_at = HA_TIME_NEVER;
	missing_look(&o->missing, now);
	storage_check(&o->storage, now);
	conflicts_look(&o->conflicts);
	for (uint16_t g = 0; g < o->host->config->n_groups; g++)
		look_at_group(o, g, now);
	o->told = true;
}

void obstacles_changed(struct obstacles *o, ha_time now)
{
	o->look_at = ha_time_min(o->look_at, ha_time_add(now, SETTLE_US));
}

void obstacles_recall(struct obstacles *o, struct store *store)
{
	const struct event_record *record = store_event_after(store, 0);

	for (; record; record = store_event_after(store, record->number)) {
		struct event event = names_now(record, o->host->config);

		obstacles_note(o, &event);
		storage_hear_event(&o->storage, &event);
	}
}

void obstacles_reload(struct obstacles *o)
{
	memset(o->words, 0, sizeof o->words);
	memset(o->reach, 0, sizeof o->reach);
	memset(o->said, 0, sizeof o->said);
	o->told = false;
	conflicts_reload(&o->conflicts);
	storage_reload(&o->storage);
	memset(o->missing.text, 0, sizeof o->missing.text);
	o->missing.look_at = HA_TIME_ZERO;
}
