/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The process: its settings, which the agent sends, who may come in, and whom it talks to. It ends
 * with the agent. */
#include "ctl/site/internal.h"

#include "util/backoff.h"
#include "util/clock.h"
#include "util/parse.h"
#include "util/port.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>

#define SITES_PORT SITE_VOLUMES_MAX
_Static_assert(SITES_PORT < CARRIER_PORTS, "a port for each volume, and one more");

/* ---- connections ---- */

/* As whom a process may speak to the agent. It knows the keys of all sites, so any will do. */
static bool vouches(enum relay_kind kind, const char *origin)
{
	static const char *const words[] = {"site-", "first-", "pair-"};
	uint64_t id;

	if (kind == RELAY_DIAL)
		return strcmp(origin, SITE_TALKS) == 0;
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strncmp(origin, words[i], strlen(words[i])) == 0)
			return parse_u64(origin + strlen(words[i]), 1, UINT32_MAX, &id) >= 0;
	return false;
}

static int accept_site(struct carrier *carrier, size_t, int fd, const struct sockaddr_storage *from)
{
	struct place about = {.kind = RELAY_ACCEPT, .node = NODE_NONE};

	channel_address_text(from, about.address);
	relay_limit_begun(carrier, &about);
	return relay_start(carrier, fd, &about, site_accept);
}

/* `volume`: from 1; 0: about the site itself. */
static bool is_talking(const struct sites *sites, uint8_t site, uint8_t volume)
{
	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		const struct place *p = &sites->carrier.shared->place[i];

		if (p->kind == RELAY_DIAL && p->state != PLACE_FREE && !p->carries &&
		    p->node == site && p->volume == volume)
			return true;
	}
	return false;
}

static void talk_to(struct sites *sites, uint8_t site, uint8_t volume, ha_time now)
{
	const struct place about = {.kind = RELAY_DIAL, .node = site, .volume = volume};
	ha_time *at = volume ? &sites->pair_at[volume - 1] : &sites->talk_at[site];
	int r;

	if (sites->settings.site[site].n_addresses == 0 || is_talking(sites, site, volume) ||
	    !ha_time_reached(*at, now))
		return;
	*at = ha_time_add(now, SITE_AGAIN_US);
	r = relay_start(&sites->carrier, -1, &about, site_talk);
	if (r < 0)
		log_warning("site: cannot start a process for a connection: %s", strerror(-r));
}

/* ---- volumes ---- */

/* DRBD tries again by itself, every few seconds. */
static int accept_drbd(struct carrier *carrier, size_t i, int fd, const struct sockaddr_storage *)
{
	struct sites *sites = (struct sites *)carrier;
	const struct place about = {.kind = RELAY_DIAL,
				    .node = sites->settings.volume[i].site,
				    .volume = (uint8_t)(i + 1),
				    .carries = true};

	if (ha_time_reached(sites->slow[i].until, clock_boot()))
		return relay_start(carrier, fd, &about, site_carry);
	(void)close(fd);
	return 0;
}

/* DRBD has two connections, one for what is urgent: here is what has come by both. */
static bool add_up(const struct sites *sites, uint8_t volume, struct site_carried *told)
{
	bool carries = false;

	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		const struct place *p = &sites->carrier.shared->place[i];

		if (!p->carries || p->volume != volume || p->state == PLACE_FREE)
			continue;
		if (!carries || p->carried.complete_us < told->complete_us)
			told->complete_us = p->carried.complete_us;
		told->written += p->carried.written;
		told->waiting += p->carried.waiting;
		told->behind += p->carried.behind;
		carries = true;
	}
	return carries;
}

static void tell(const struct sites *sites, uint8_t volume, bool full)
{
	struct site_carried told = {.id = sites->settings.volume[volume - 1].id, .full = full};

	if (add_up(sites, volume, &told) || full)
		(void)send(sites->settings_fd, &told, sizeof told,
			   MSG_DONTWAIT | MSG_NOSIGNAL); /* else next time */
}

/* A link that is too slow for what is written gets a pause, which is longer each time. */
static void on_gone(struct carrier *carrier, const struct place *p)
{
	struct sites *sites = (struct sites *)carrier;
	ha_time now = clock_boot();
	uint64_t *pause;

	if (!p->carries || !p->volume || p->volume > SITE_VOLUMES_MAX)
		return;
	pause = &sites->slow[p->volume - 1].pause_us;
	tell(sites, p->volume, p->carried.full);
	if (ha_time_since(now, p->since) > SLOW_MAX_US)
		*pause = 0;
	if (!p->carried.full)
		return;
	*pause = backoff_next_us(*pause, SLOW_FIRST_US, SLOW_MAX_US);
	sites->slow[p->volume - 1].until = ha_time_add(now, *pause);
}

static void open_volume(struct sites *sites, uint8_t i, const struct site_volume *volume)
{
	struct port port = {.accepted = volume->id ? accept_drbd : NULL,
			    .harm = "a volume is not copied to another site"};

	sites->slow[i].pause_us = 0;
	sites->slow[i].until = sites->pair_at[i] = HA_TIME_ZERO;
	if (volume->id && volume->carrier < IPPORT_RESERVED && !port_needs_root(volume->carrier)) {
		log_err("site: every user of this node could read and change what is copied to "
			"another site, so nothing is copied there. Set "
			"net.ipv4.ip_unprivileged_port_start above %u, then restart holdfastd",
			volume->carrier);
		port.accepted = NULL;
	}
	*(struct sockaddr_in *)&port.address = site_loopback(volume, volume->carrier);
	carrier_listen(&sites->carrier, i, &port);
}

/* ---- time ---- */

static void look(struct carrier *carrier, ha_time now)
{
	struct sites *sites = (struct sites *)carrier;

	for (uint8_t i = 0; i < sites->settings.n; i++)
		talk_to(sites, i, 0, now);
	for (uint8_t i = 0; i < SITE_VOLUMES_MAX; i++) {
		if (!sites->settings.volume[i].id)
			continue;
		talk_to(sites, sites->settings.volume[i].site, (uint8_t)(i + 1), now);
		tell(sites, (uint8_t)(i + 1), false);
	}
	carrier->look_at = ha_time_add(now, SITE_LOOK_US);
}

static bool same_site(const struct site_link *a, const struct site_link *b)
{
	return a->id == b->id && strcmp(a->uuid, b->uuid) == 0 && a->state == b->state &&
	       a->made_here == b->made_here && a->n_addresses == b->n_addresses &&
	       memcmp(a->address, b->address, sizeof a->address) == 0 &&
	       memcmp(a->secret, b->secret, sizeof a->secret) == 0 &&
	       memcmp(a->first, b->first, sizeof a->first) == 0;
}

static bool same_volume(const struct site_volume *a, const struct site_volume *b)
{
	return a->id == b->id && strcmp(a->uuid, b->uuid) == 0 && a->site == b->site &&
	       a->loopback == b->loopback && a->port == b->port && a->carrier == b->carrier;
}

/* Ends the processes of sites and volumes that are gone or changed: each has the settings of its
 * beginning. */
static void end_former(struct sites *sites, const struct site_settings *now)
{
	const struct site_settings *then = &sites->settings;
	bool same[SITES_MAX + 1] = {false};

	for (uint8_t i = 0; i < now->n; i++) {
		same[i] = i < then->n && same_site(&now->site[i], &then->site[i]);
		if (!same[i])
			sites->talk_at[i] = HA_TIME_ZERO;
	}
	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		struct place *p = &sites->carrier.shared->place[i];

		if (p->state == PLACE_FREE || p->node > SITES_MAX || p->volume > SITE_VOLUMES_MAX ||
		    (same[p->node] && (!p->volume || same_volume(&now->volume[p->volume - 1],
								 &then->volume[p->volume - 1]))))
			continue;
		relay_end(&sites->carrier, p);
	}
}

/* ---- settings ---- */

static bool settings_valid(const struct site_settings *s)
{
	bool ok = s->n <= SITES_MAX + 1 && s->buffer_mib > 0 && is_text(s->cluster, NAME_SIZE) &&
		  is_text(s->agent_socket, CHANNEL_PATH_SIZE);

	for (uint8_t i = 0; ok && i < s->n; i++)
		ok = is_text(s->site[i].uuid, SITE_UUID_SIZE) &&
		     s->site[i].n_addresses <= SITE_ADDRESSES_MAX &&
		     s->site[i].state <= SITE_PAIRED;
	for (uint8_t i = 0; ok && i < SITE_VOLUMES_MAX; i++)
		ok = is_text(s->volume[i].uuid, SITE_UUID_SIZE) &&
		     (!s->volume[i].id || s->volume[i].site < s->n);
	return ok;
}

static int take_settings(struct carrier *carrier)
{
	struct sites *sites = (struct sites *)carrier;
	const struct site_settings *s = &sites->news;
	const struct port port = {.accepted = accept_site,
				  .address = s->address,
				  .harm = "other sites cannot reach this node"};
	bool first = !carrier->port[SITES_PORT].accepted;

	if (!settings_valid(s))
		return -EBADMSG;
	end_former(sites, s);
	if (first)
		carrier->look_at = HA_TIME_ZERO;
	if (first || memcmp(&s->address, &sites->settings.address, sizeof s->address) != 0)
		carrier_listen(carrier, SITES_PORT, &port);
	for (uint8_t i = 0; i < SITE_VOLUMES_MAX; i++)
		if (!same_volume(&s->volume[i], &sites->settings.volume[i]))
			open_volume(sites, i, &s->volume[i]);
	sites->settings = *s;
	return 0;
}

int site_run(int settings_fd)
{
	struct sites sites = {.carrier = {.label = "site",
					  .agent_socket = sites.settings.agent_socket,
					  .name = sites.settings.cluster,
					  .take_news = take_settings,
					  .news = &sites.news,
					  .news_size = sizeof sites.news,
					  .look = look,
					  .gone = on_gone,
					  .vouches = vouches},
			      .settings_fd = settings_fd};
	int code = carrier_run(&sites.carrier, settings_fd);

	explicit_bzero(&sites.settings, sizeof sites.settings);
	return code;
}
