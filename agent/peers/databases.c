/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/databases.h"

#include "include/channel.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/digest.h"
#include "util/hash.h"
#include "util/hex.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#define CONNECT_US (20 * USEC_PER_MSEC)

/* Of the clearance, what changes by itself. */
struct news {
	uint32_t chosen, change;
	uint8_t heard; /* bit by link */
	bool there, follow, old, doubt, go_on;
	uint8_t padding[2];
};

struct copy {
	struct databases *all;
	uint32_t id; /* 0: this place is free */
	int fd;	     /* with its keeper; -1: none */
	sd_event_source *source;
	ha_time tried;
	struct postgres_report report;	 /* COPY_UNKNOWN: nothing yet */
	struct copy_clearance clearance; /* of the core */
	struct news told;
	bool stale; /* all of it is to be told again */
};

struct databases {
	struct host *host;
	struct channel_secret secret;
	struct copy copies[VOLUMES_MAX];
};

/* ---- which there are ---- */

static const uint8_t *nodes_of(const struct config *config, const struct database_config *database)
{
	return config->groups[config->resources[database->resource].group].nodes;
}

static bool is_here(const struct host *host, const struct database_config *database)
{
	return memchr(nodes_of(host->config, database), host->self, VOLUME_COPIES);
}

/* The other node of a database that has a copy here. */
static uint8_t other_of(const struct host *host, const struct database_config *database)
{
	const uint8_t *nodes = nodes_of(host->config, database);

	return nodes[nodes[0] == host->self];
}

/* NULL: it is gone, or has no copy here any more. */
static const struct database_config *config_of(const struct copy *copy)
{
	const struct host *host = copy->all->host;

	for (uint8_t i = 0; i < host->config->n_databases; i++)
		if (host->config->databases[i].id == copy->id &&
		    is_here(host, &host->config->databases[i]))
			return &host->config->databases[i];
	return NULL;
}

static struct copy *find_copy(const struct databases *d, uint32_t id)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++)
		if (d->copies[i].id == id)
			return (struct copy *)(uintptr_t)&d->copies[i];
	return NULL;
}

/* ---- from the keeper ---- */

/* There is no link that would have to be cut first (rule U21): each clearance is carried out. */
static void tell_core(const struct copy *copy)
{
	const struct database_config *database = config_of(copy);
	const struct postgres_report *r = &copy->report;
	struct host *host = copy->all->host;
	uint8_t other = other_of(host, database);
	bool in_sync = r->in_sync && strcmp(r->other, host->config->nodes[other].name) == 0;

	host->post(host,
		   &(struct core_event){
			   .type = CORE_EVENT_VOLUME,
			   .volume = {.volume = config_database_volume(host->config, database),
				      .copy = r->copy,
				      .percent = r->percent,
				      .frozen = r->frozen,
				      .ahead = r->ahead,
				      .serves = true,
				      .change = r->change,
				      .clearance = copy->clearance.number,
				      .in_sync = in_sync ? node_bit(other) : 0,
				      .promoted = r->promoted ? node_bit(host->self) : 0,
				      .wall_s = clock_wall_us() / USEC_PER_SEC}});
}

static void take_report(struct copy *copy, const struct postgres_report *report)
{
	struct postgres_report last = copy->report;
	struct host *host = copy->all->host;
	struct event event =
		host_event(host, *report->problem ? EVENT_DATABASE_PROBLEM : EVENT_DATABASE_WORKS);

	copy->report = *report;
	if (last.copy != report->copy || last.change != report->change ||
	    last.percent != report->percent || last.promoted != report->promoted ||
	    last.in_sync != report->in_sync)
		tell_core(copy);
	if (strcmp(last.problem, report->problem) == 0)
		return;
	event.resource = config_of(copy)->resource;
	event.group = host->config->resources[event.resource].group;
	(void)snprintf(event.text, sizeof event.text, "%s", report->problem);
	host->record(host, &event);
}

static void hang_up(struct copy *copy)
{
	copy->source = sd_event_source_disable_unref(copy->source);
	if (copy->fd >= 0)
		(void)close(TAKE_FD(copy->fd));
}

/* A server ends with its keeper; its data stay what they were. */
static int on_message(sd_event_source *, int, uint32_t, void *userdata)
{
	struct copy *copy = userdata;
	struct postgres_report report = copy->report;
	json_t *json = NULL;
	int r = postgres_receive(copy->fd, &json);

	if (r == -EAGAIN)
		return 0;
	if (r < 0 || postgres_report_from_json(json, &report) < 0) {
		hang_up(copy);
		report.promoted = report.in_sync = report.frozen = false;
		report.behind_bytes = -1;
	}
	json_decref(json);
	take_report(copy, &report);
	copy->all->host->turn(copy->all->host);
	return 0;
}

/* ---- to the keeper ---- */

static struct news gather(const struct copy *copy, const struct database_config *database,
			  ha_time now)
{
	const struct host *host = copy->all->host;
	uint8_t other = other_of(host, database);
	struct core_volume_info info;
	struct core_self_info self;
	const struct request_id *by = &info.intent.request;
	bool known;

	core_self_info(host->core, now, &self);
	core_volume_info(host->core, config_database_volume(host->config, database), &info);
	known = self.view.epoch && info.intent.version.epoch == self.view.epoch && !info.doubt;
	if (!known) /* what goes on is left as it is, and nothing is overwritten */
		return (struct news){.heard = copy->told.heard,
				     .chosen = copy->told.chosen,
				     .there = !self.view.epoch ||
					      node_mask_has(self.view.members, other),
				     .follow = copy->told.follow && !info.doubt &&
					       copy->report.behind_bytes >= 0,
				     .doubt = self.view.epoch && info.doubt &&
					      node_mask_has(self.view.members, other)};
	return (struct news){
		.heard = core_paths(host->core, host->self, other) &
			 core_paths(host->core, other, host->self),
		.there = node_mask_has(self.view.members, other),
		.follow = node_mask_has(self.view.members, other) && info.intent.by == other,
		.old = !node_mask_has(info.intent.current, host->self),
		.chosen = by->number ? 1U | (uint32_t)hash64_u64(hash64_u64(by->node, by->number),
								 by->incarnation)
				     : 0,
		.go_on = copy->clearance.go_on,
		.change = copy->clearance.go_on ? copy->clearance.change : 0};
}

/* Links that work come first, of these the ones that clients do not use (rule U9b). */
static void put_addresses(const struct host *host, uint8_t other, uint8_t heard,
			  struct postgres_clearance *ret)
{
	const struct config *config = host->config;
	uint8_t links[LINKS_MAX], n = 0;
	uint8_t all = config_copy_links(config, &(struct volume_config){.nodes = {other}}, links);

	for (int works = 1; works >= 0; works--)
		for (uint8_t i = 0; i < all; i++)
			if ((heard >> links[i] & 1) == works)
				address_text(&config->nodes[other].link[links[i]],
					     ret->theirs[n++]);
	for (uint8_t i = 0; i < config->n_links; i++)
		address_text(&config->nodes[host->self].link[i], ret->ours[i]);
}

static void tell_keeper(struct copy *copy, const struct database_config *database,
			const struct news *news)
{
	const struct databases *d = copy->all;
	uint8_t other = other_of(d->host, database), digest[DIGEST_BYTES];
	struct postgres_clearance clearance = {
		.timeout_ms = (uint32_t)(database->timeout_us / USEC_PER_MSEC),
		.there = news->there,
		.follow = news->follow,
		.old = news->old,
		.chosen = news->chosen,
		.doubt = news->doubt,
		.go_on = news->go_on,
		.change = news->change};

	memcpy(clearance.other, d->host->config->nodes[other].name, sizeof clearance.other);
	put_addresses(d->host, other, news->heard, &clearance);
	digest_hmac(d->secret.bytes, sizeof d->secret.bytes, &copy->id, sizeof copy->id, digest);
	hex_write(digest, POSTGRES_SECRET_SIZE / 2, clearance.secret);
	copy->stale = postgres_send(copy->fd, postgres_clearance_to_json(&clearance)) < 0;
	copy->told = *news;
	explicit_bzero(clearance.secret, sizeof clearance.secret);
}

static void find_keeper(struct copy *copy, const struct database_config *database, ha_time now)
{
	const struct host *host = copy->all->host;
	int fd;

	if (ha_time_since(now, copy->tried) < CONNECT_US)
		return;
	copy->tried = now;
	fd = postgres_connect(host->config->run_directory,
			      host->config->resources[database->resource].name);
	copy->fd = fd < 0 ? -1 : fd;
	copy->stale = true;
	if (fd >= 0 &&
	    (sd_event_add_io(host->event, &copy->source, fd, EPOLLIN, on_message, copy) < 0 ||
	     sd_event_source_set_priority(copy->source, AGENT_PRIORITY_STORE) < 0))
		hang_up(copy);
}

/* People restore backups while the group is stopped: the next keeper says what is there then. */
static void forget_stopped(struct copy *copy, const struct database_config *database, ha_time now)
{
	const struct host *host = copy->all->host;
	struct core_volume_info volume;
	struct core_group_info group;

	core_group_info(host->core, host->config->resources[database->resource].group, now, &group);
	core_volume_info(host->core, config_database_volume(host->config, database), &volume);
	if (group.intent.wanted != WANTED_OFFLINE || !node_mask_has(volume.complete, host->self))
		return;
	copy->report.copy = COPY_UNKNOWN;
	tell_core(copy);
}

void databases_settle(struct databases *d, ha_time now)
{
	for (size_t i = 0; d->host->config->n_databases && d->host->core && i < VOLUMES_MAX; i++) {
		struct copy *copy = &d->copies[i];
		const struct database_config *database = copy->id ? config_of(copy) : NULL;
		struct news news;

		if (database && copy->fd < 0)
			find_keeper(copy, database, now);
		if (database && copy->fd < 0 && copy->report.copy == COPY_WHOLE)
			forget_stopped(copy, database, now);
		if (!database || copy->fd < 0)
			continue;
		news = gather(copy, database, now);
		if (copy->stale || memcmp(&news, &copy->told, sizeof news) != 0)
			tell_keeper(copy, database, &news);
	}
}

void databases_allow(struct databases *d, const struct core_action *action)
{
	const struct config *config = d->host->config;
	struct copy *copy =
		find_copy(d, config->databases[action->volume.volume - config->n_volumes].id);

	if (!copy)
		return;
	copy->clearance = action->volume;
	if (copy->report.copy != COPY_UNKNOWN)
		tell_core(copy);
}

/* ---- life cycle ---- */

void databases_reload(struct databases *d)
{
	const struct config *config = d->host->config;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		struct copy *copy = &d->copies[i];

		copy->stale = true;
		if (copy->id && config_of(copy))
			continue;
		hang_up(copy);
		*copy = (struct copy){.all = d, .fd = -1};
	}
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (is_here(d->host, &config->databases[i]) &&
		    !find_copy(d, config->databases[i].id))
			find_copy(d, 0)->id = config->databases[i].id;
}

void databases_keys(struct databases *d, const struct hb_keys *keys)
{
	char purpose[NAME_SIZE + 16];

	(void)snprintf(purpose, sizeof purpose, "databases of %s", d->host->config->cluster_name);
	channel_secret_derive(keys->key[0], keys->id[0], purpose, &d->secret);
	databases_reload(d);
}

int databases_new(struct host *host, const struct hb_keys *keys, struct databases **ret)
{
	struct databases *d = calloc(1, sizeof *d);

	if (!d)
		return -ENOMEM;
	d->host = host;
	for (size_t i = 0; i < VOLUMES_MAX; i++)
		d->copies[i].fd = -1;
	databases_keys(d, keys);
	*ret = d;
	return 0;
}

struct databases *databases_free(struct databases *d)
{
	for (size_t i = 0; d && i < VOLUMES_MAX; i++)
		hang_up(&d->copies[i]);
	if (d)
		explicit_bzero(d, sizeof *d);
	free(d);
	return NULL;
}

const struct postgres_report *databases_report(const struct databases *d, uint32_t id)
{
	const struct copy *copy = find_copy(d, id);

	return copy && copy->report.copy != COPY_UNKNOWN ? &copy->report : NULL;
}
