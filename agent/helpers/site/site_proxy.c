/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The listener of the site proxy. It applies the settings from holdfastd, accepts connections and
 * starts outbound ones. It exits together with holdfastd.
 */
#include "agent/helpers/site/internal.h"

#include "lib/util/backoff.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"
#include "lib/util/port.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>

#define SITES_PORT SITE_VOLUMES_MAX
_Static_assert(SITES_PORT < PROXY_PORTS, "a port for each volume, and one more");

/* ---- connections ---- */

/*
 * Returns whether a child process may identify itself to holdfastd as `origin`. The name of any
 * site is allowed. A stricter check would gain nothing, because each child knows the keys of all
 * sites.
 */
static bool is_origin_allowed(enum relay_kind kind, const char *origin)
{
	static const char *const prefixes[] = {"site-", "first-", "pair-"};
	uint64_t id;

	if (kind == RELAY_DIAL)
		return strcmp(origin, SITE_SYNC_ORIGIN) == 0;
	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
		if (strncmp(origin, prefixes[i], strlen(prefixes[i])) == 0)
			return parse_u64(origin + strlen(prefixes[i]), 1, UINT32_MAX, &id) >= 0;
	return false;
}

static int accept_site_connection(struct proxy *proxy, size_t, int fd,
				  const struct sockaddr_storage *from)
{
	struct conn_slot info = {.kind = RELAY_ACCEPT, .node = NODE_NONE};

	proxy_format_address(from, info.address);
	proxy_limit_handshakes(proxy, &info);
	return relay_spawn(proxy, fd, &info, site_run_inbound_relay);
}

/*
 * Returns whether an outbound state exchange with `site` is running. `volume` is the volume's index
 * plus 1, or 0 for the exchange about the site itself.
 */
static bool has_sync_relay(const struct site_proxy *sites, uint8_t site, uint8_t volume)
{
	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		const struct conn_slot *p = &sites->proxy.shared->slot[i];

		if (p->kind == RELAY_DIAL && p->state != SLOT_FREE && !p->is_drbd &&
		    p->node == site && p->volume == volume)
			return true;
	}
	return false;
}

static void start_sync_relay_if_due(struct site_proxy *sites, uint8_t site, uint8_t volume,
				    ha_time now)
{
	const struct conn_slot info = {.kind = RELAY_DIAL, .node = site, .volume = volume};
	ha_time *at = volume ? &sites->pair_at[volume - 1] : &sites->sync_at[site];
	int r;

	if (sites->settings.site[site].n_addresses == 0 || has_sync_relay(sites, site, volume) ||
	    !ha_time_reached(*at, now))
		return;
	*at = ha_time_add(now, SITE_RETRY_US);
	r = relay_spawn(&sites->proxy, -1, &info, site_run_sync_relay);
	if (r < 0)
		log_warning("site: cannot start a process for a connection: %s", strerror(-r));
}

/* ---- volumes ---- */

/*
 * Accepts a connection from the local DRBD and starts forwarding it to the other site. During the
 * backoff after a slow link, the connection is closed instead, which is safe because DRBD retries
 * every few seconds.
 */
static int accept_drbd_connection(struct proxy *proxy, size_t i, int fd,
				  const struct sockaddr_storage *)
{
	struct site_proxy *sites = (struct site_proxy *)proxy;
	const struct conn_slot info = {.kind = RELAY_DIAL,
				       .node = sites->settings.volume[i].site,
				       .volume = (uint8_t)(i + 1),
				       .is_drbd = true};

	if (ha_time_reached(sites->slow[i].until, clock_boottime()))
		return relay_spawn(proxy, fd, &info, site_run_drbd_relay);
	(void)close(fd);
	return 0;
}

/*
 * Adds up the statistics of a volume's DRBD connections, of which there are two: one for data and
 * one for urgent messages. Returns false if there is no connection.
 */
static bool sum_transfer_stats(const struct site_proxy *sites, uint8_t volume,
			       struct site_transfer_stats *stats)
{
	bool found = false;

	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		const struct conn_slot *p = &sites->proxy.shared->slot[i];

		if (!p->is_drbd || p->volume != volume || p->state == SLOT_FREE)
			continue;
		if (!found || p->stats.complete_us < stats->complete_us)
			stats->complete_us = p->stats.complete_us;
		stats->written += p->stats.written;
		stats->queued += p->stats.queued;
		stats->behind += p->stats.behind;
		found = true;
	}
	return found;
}

static void send_transfer_stats(const struct site_proxy *sites, uint8_t volume, bool full)
{
	struct site_transfer_stats stats = {.id = sites->settings.volume[volume - 1].id,
					    .full = full};

	/* If sending fails, the next report replaces this one. */
	if (sum_transfer_stats(sites, volume, &stats) || full)
		(void)send(sites->settings_fd, &stats, sizeof stats, MSG_DONTWAIT | MSG_NOSIGNAL);
}

/*
 * Handles the exit of a process that forwarded DRBD data. If the link was too slow for the write
 * rate, reconnecting is delayed with exponential backoff.
 */
static void on_relay_exit(struct proxy *proxy, const struct conn_slot *p)
{
	struct site_proxy *sites = (struct site_proxy *)proxy;
	ha_time now = clock_boottime();
	uint64_t *pause;

	if (!p->is_drbd || !p->volume || p->volume > SITE_VOLUMES_MAX)
		return;
	pause = &sites->slow[p->volume - 1].pause_us;
	send_transfer_stats(sites, p->volume, p->stats.full);
	if (ha_time_since(now, p->since) > SLOW_MAX_US)
		*pause = 0;
	if (!p->stats.full)
		return;
	*pause = backoff_next_us(*pause, SLOW_FIRST_US, SLOW_MAX_US);
	sites->slow[p->volume - 1].until = ha_time_add(now, *pause);
}

static void configure_volume_port(struct site_proxy *sites, uint8_t i,
				  const struct site_volume *volume)
{
	struct proxy_port port = {.accepted = volume->id ? accept_drbd_connection : NULL,
				  .impact = "a volume cannot be replicated to the other site"};

	sites->slow[i].pause_us = 0;
	sites->slow[i].until = sites->pair_at[i] = HA_TIME_ZERO;
	if (volume->id && volume->proxy_port < IPPORT_RESERVED &&
	    !port_needs_root(volume->proxy_port)) {
		log_err("site: replication to other sites is disabled because any local user "
			"could read or modify its traffic. Set "
			"net.ipv4.ip_unprivileged_port_start above %u, then restart holdfastd",
			volume->proxy_port);
		port.accepted = NULL;
	}
	*(struct sockaddr_in *)&port.address = site_loopback_address(volume, volume->proxy_port);
	proxy_set_port(&sites->proxy, i, &port);
}

/* ---- Timer ---- */

static void on_periodic_timer(struct proxy *proxy, ha_time now)
{
	struct site_proxy *sites = (struct site_proxy *)proxy;

	for (uint8_t i = 0; i < sites->settings.n; i++)
		start_sync_relay_if_due(sites, i, 0, now);
	for (uint8_t i = 0; i < SITE_VOLUMES_MAX; i++) {
		if (!sites->settings.volume[i].id)
			continue;
		start_sync_relay_if_due(sites, sites->settings.volume[i].site, (uint8_t)(i + 1),
					now);
		send_transfer_stats(sites, (uint8_t)(i + 1), false);
	}
	proxy->timer_at = ha_time_add(now, SITE_TIMER_US);
}

static bool is_same_site(const struct site_link *a, const struct site_link *b)
{
	return a->id == b->id && strcmp(a->uuid, b->uuid) == 0 && a->state == b->state &&
	       a->made_here == b->made_here && a->n_addresses == b->n_addresses &&
	       memcmp(a->address, b->address, sizeof a->address) == 0 &&
	       memcmp(a->secret, b->secret, sizeof a->secret) == 0 &&
	       memcmp(a->bootstrap_secret, b->bootstrap_secret, sizeof a->bootstrap_secret) == 0;
}

static bool is_same_volume(const struct site_volume *a, const struct site_volume *b)
{
	return a->id == b->id && strcmp(a->uuid, b->uuid) == 0 && a->site == b->site &&
	       a->loopback == b->loopback && a->port == b->port && a->proxy_port == b->proxy_port;
}

/*
 * Kills the relays of sites and volumes that were removed or changed, because a relay keeps the
 * settings it was forked with.
 */
static void kill_outdated_relays(struct site_proxy *sites, const struct site_settings *next)
{
	const struct site_settings *old = &sites->settings;
	bool same[SITES_MAX + 1] = {false};

	for (uint8_t i = 0; i < next->n; i++) {
		same[i] = i < old->n && is_same_site(&next->site[i], &old->site[i]);
		if (!same[i])
			sites->sync_at[i] = HA_TIME_ZERO;
	}
	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		struct conn_slot *p = &sites->proxy.shared->slot[i];

		if (p->state == SLOT_FREE || p->node > SITES_MAX || p->volume > SITE_VOLUMES_MAX ||
		    (same[p->node] && (!p->volume || is_same_volume(&next->volume[p->volume - 1],
								    &old->volume[p->volume - 1]))))
			continue;
		relay_kill(&sites->proxy, p);
	}
}

/* ---- settings ---- */

static bool are_settings_valid(const struct site_settings *s)
{
	bool ok = s->n <= SITES_MAX + 1 && s->buffer_mib > 0 &&
		  proxy_is_nul_terminated(s->cluster, NAME_SIZE) &&
		  proxy_is_nul_terminated(s->agent_socket, PROXY_PATH_SIZE);

	for (uint8_t i = 0; ok && i < s->n; i++)
		ok = proxy_is_nul_terminated(s->site[i].uuid, SITE_UUID_SIZE) &&
		     s->site[i].n_addresses <= SITE_ADDRESSES_MAX &&
		     s->site[i].state <= SITE_PAIRED;
	for (uint8_t i = 0; ok && i < SITE_VOLUMES_MAX; i++)
		ok = proxy_is_nul_terminated(s->volume[i].uuid, SITE_UUID_SIZE) &&
		     (!s->volume[i].id || s->volume[i].site < s->n);
	return ok;
}

static int apply_settings(struct proxy *proxy)
{
	struct site_proxy *sites = (struct site_proxy *)proxy;
	const struct site_settings *s = &sites->new_settings;
	const struct proxy_port port = {.accepted = accept_site_connection,
					.address = s->address,
					.impact = "other sites cannot reach this node"};
	bool first = !proxy->port[SITES_PORT].accepted;

	if (!are_settings_valid(s))
		return -EBADMSG;
	kill_outdated_relays(sites, s);
	if (first)
		proxy->timer_at = HA_TIME_ZERO;
	if (first || memcmp(&s->address, &sites->settings.address, sizeof s->address) != 0)
		proxy_set_port(proxy, SITES_PORT, &port);
	for (uint8_t i = 0; i < SITE_VOLUMES_MAX; i++)
		if (!is_same_volume(&s->volume[i], &sites->settings.volume[i]))
			configure_volume_port(sites, i, &s->volume[i]);
	sites->settings = *s;
	return 0;
}

int site_proxy_run(int settings_fd)
{
	struct site_proxy sites = {.proxy = {.label = "site",
					     .agent_socket = sites.settings.agent_socket,
					     .name = sites.settings.cluster,
					     .apply_settings = apply_settings,
					     .new_settings = &sites.new_settings,
					     .settings_size = sizeof sites.new_settings,
					     .on_timer = on_periodic_timer,
					     .on_child_exit = on_relay_exit,
					     .is_origin_allowed = is_origin_allowed},
				   .settings_fd = settings_fd};
	int code = proxy_run_listener(&sites.proxy, settings_fd);

	explicit_bzero(&sites.settings, sizeof sites.settings);
	return code;
}
