/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The unprivileged process that handles one connection with another site. The connection is either
 * inbound, or opened by us to exchange state or forward DRBD data.
 */
#include "agent/helpers/site/internal.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>

/* The first line of a connection states its purpose. */
#define SITE_TALK "talk\n"
/*
 * Requests a state exchange with the node that uses a volume. The UUID of the site replication
 * follows.
 */
#define SITE_PAIR  "pair "
#define SITE_CARRY "carry " /* Requests forwarding of DRBD data. The replication's UUID follows. */

struct sockaddr_in site_loopback_address(const struct site_volume *volume, uint16_t port)
{
	return (struct sockaddr_in){.sin_family = AF_INET,
				    .sin_addr.s_addr = htonl(volume->loopback),
				    .sin_port = htons(port)};
}

/* ---- Inbound: an authenticated site may call only the methods meant for sites ---- */

static int find_site_psk(struct relay *relay, const char *identity, size_t n,
			 uint8_t ret[PROXY_SECRET_BYTES])
{
	/* static is safe, because this process has only one connection */
	static char origin[NAME_SIZE];
	const struct site_settings *settings = &relay->sites->settings;
	bool first;
	int i = site_find_by_psk_identity(settings, identity, n, ret, &first);

	if (i < 0) {
		(void)snprintf(relay->errmsg, sizeof relay->errmsg,
			       "its key does not belong to a paired site");
		return i;
	}
	relay->slot->node = (uint8_t)i;
	(void)snprintf(origin, sizeof origin, "%s%u", first ? "first-" : "site-",
		       settings->site[i].id);
	relay->origin = origin;
	return 0;
}

/*
 * Claims a slot for an inbound connection. Returns false if the site has too many connections. The
 * process marks its own slot before it counts the used slots, so that two processes cannot both
 * take the last free slot.
 */
static bool claim_inbound_slot(const struct relay *relay)
{
	unsigned int n = 0;

	relay->slot->state = SLOT_AUTHENTICATED;
	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		const struct conn_slot *p = &relay->proxy->shared->slot[i];

		n += p->kind == RELAY_ACCEPT && p->state == SLOT_AUTHENTICATED && !p->volume &&
		     p->node == relay->slot->node;
	}
	return n <= SITE_INBOUND_MAX;
}

/*
 * Returns the volume whose replication UUID follows `prefix` in `line`. Returns NULL unless this
 * node currently replicates that volume with the calling site.
 */
static const struct site_volume *find_requested_volume(const struct relay *relay, const char *line,
						       const char *prefix)
{
	const struct site_settings *s = &relay->sites->settings;
	size_t n = strlen(prefix);

	for (uint8_t i = 0; strncmp(line, prefix, n) == 0 && i < SITE_VOLUMES_MAX; i++)
		if (s->volume[i].id && s->volume[i].site == relay->slot->node &&
		    strcmp(s->volume[i].uuid, line + n) == 0)
			return &s->volume[i];
	return NULL;
}

static void forward_to_local_drbd(struct relay *relay, const struct site_volume *volume)
{
	struct sockaddr_in from = site_loopback_address(volume, 0),
			   drbd = site_loopback_address(volume, volume->port);
	int r = relay->local.fd = endpoint_start_connect(&from, &drbd, sizeof drbd);

	if (r >= 0)
		r = relay_wait_ready(relay, &relay->local, POLLOUT);
	if (r < 0)
		relay_send_error(relay, "agent", "its replica is not ready: %s", strerror(-r));
	else if (relay_send_all(relay, &relay->remote, "ok\n", 3) >= 0)
		site_forward_drbd(relay);
}

/*
 * Serves an authenticated inbound connection. Its first line says whether it is for a state
 * exchange or for DRBD data.
 */
static void serve_site_request(struct relay *relay)
{
	const struct site_volume *sync_volume, *data_volume;
	char *line = NULL, origin[NAME_SIZE];

	relay_set_timeout(relay, PROXY_LINE_US);
	if (relay_read_line(relay, &relay->remote, '\n', &line) < 0)
		return;
	sync_volume = find_requested_volume(relay, line, SITE_PAIR);
	data_volume = find_requested_volume(relay, line, SITE_CARRY);
	if (sync_volume) {
		(void)snprintf(origin, sizeof origin, "pair-%u", sync_volume->id);
		relay->origin = origin;
	}
	if (sync_volume || data_volume)
		relay->slot->volume = (uint8_t)((sync_volume ? sync_volume : data_volume) -
						relay->sites->settings.volume + 1);
	if (data_volume)
		forward_to_local_drbd(relay, data_volume);
	else if (!sync_volume && strcmp(line, "talk") != 0)
		relay_send_error(relay, "no-such-node", "the volume is not on this node");
	else if (relay_connect_agent(relay, &relay->local))
		relay_forward_until_closed(relay);
}

void site_run_inbound_relay(struct relay *relay)
{
	if (tcp_enable_keepalive(relay->remote.fd) < 0)
		return; /* The peer has disconnected. */
	if (tls_accept(relay, find_site_psk) < 0)
		proxy_log_ratelimited(&relay->proxy->shared->unknown_peers, LOG_LEVEL_WARNING,
				      "site: connection from %s refused: %s", relay->slot->address,
				      relay->errmsg);
	else if (!claim_inbound_slot(relay))
		relay_send_error(relay, "busy", "%s has too many connections from this site",
				 relay->proxy->name);
	else
		serve_site_request(relay);
}

/* ---- Outbound: the site's addresses are tried in order ---- */

/* Sends the purpose of the connection, and waits for the other site to accept or reject it. */
static int send_open_request(struct relay *relay, const char *line)
{
	char *reply = NULL;
	ssize_t n = relay_exchange_line(relay, line, &reply);
	int r = n < 0 ? (int)n : line_parse_reply(reply, (size_t)n);

	if (r < 0)
		(void)snprintf(relay->errmsg, sizeof relay->errmsg, "%s",
			       n >= 0 && r == -EREMOTEIO ? reply : "it sent an invalid reply");
	return r;
}

/*
 * Connects relay->remote to `site` and sends the opening `line`. Returns 0, -EKEYREJECTED if the
 * site replies but does not know our key, or another -errno. The details of a failure are in
 * relay->attempts.
 */
static int connect_to_site(struct relay *relay, const struct site_link *site, const char *line)
{
	bool rejected = false;

	for (uint8_t i = 0; i < site->n_addresses; i++) {
		int r = relay_connect_tcp(relay, NULL, &site->address[i]);
		char address[PROXY_ADDRESS_SIZE];
		struct tls_key key;

		if (r >= 0) {
			site_make_client_psk(site, &key);
			r = tls_connect(relay, &key);
			explicit_bzero(key.bytes, sizeof key.bytes);
		}
		if (r >= 0 && send_open_request(relay, line) >= 0)
			return 0;
		rejected |= r == -EKEYREJECTED;
		proxy_format_address(&site->address[i], address);
		relay_record_failed_attempt(relay, address);
	}
	return rejected ? -EKEYREJECTED : -EHOSTUNREACH;
}

void site_run_drbd_relay(struct relay *relay)
{
	const struct site_settings *s = &relay->sites->settings;
	const struct site_volume *volume = &s->volume[relay->slot->volume - 1];
	char line[PROXY_LINE_MAX];

	(void)snprintf(line, sizeof line, SITE_CARRY "%s\n", volume->uuid);
	if (connect_to_site(relay, &s->site[volume->site], line) >= 0)
		site_forward_drbd(relay);
}

/* ---- State exchange ---- */

/*
 * In a state exchange, the local holdfastd supplies a call, a daemon of the other site replies, and
 * the reply is passed back to the local holdfastd. This repeats for as long as the connection
 * lasts.
 */

/*
 * Calls `method` on the connection `end` and returns the reply, which may be an error reply. If no
 * reply arrives, returns NULL and sets relay->errmsg.
 */
static json_t *call_varlink_method(struct relay *relay, struct endpoint *end, const char *method,
				   json_t *parameters)
{
	json_auto_t *reply = NULL;
	int r;

	relay_set_timeout(relay, PROXY_LINE_US);
	r = relay_send_json(relay, end,
			    json_pack("{s:s, s:o}", "method", method, "parameters", parameters));
	if (r >= 0)
		r = relay_receive_json(relay, end, &reply);
	if (json_is_object(reply))
		return TAKE_PTR(reply);
	(void)snprintf(relay->errmsg, sizeof relay->errmsg, "%s",
		       r == -ETIMEDOUT	  ? "it does not answer"
		       : r == -ECONNRESET ? "it closed the connection"
		       : r < 0		  ? strerror(-r)
					  : "invalid Varlink reply");
	return NULL;
}

/* Waits until the next round is due. Returns false if either side has disconnected. */
static bool wait_for_next_sync(struct relay *relay, json_int_t ms)
{
	struct pollfd ends[] = {{.fd = relay->remote.fd, .events = POLLIN},
				{.fd = relay->local.fd, .events = POLLIN}};

	return poll(ends, 2, ms > 0 && ms < 60000 ? (int)ms : 1000) == 0;
}

/*
 * Returns the volume that this connection is for. Call this only for a connection that belongs to a
 * volume.
 */
static const struct site_volume *get_relay_volume(const struct relay *relay)
{
	return &relay->sites->settings.volume[relay->slot->volume - 1];
}

/*
 * Passes the result of the last remote call to the local holdfastd, and returns the next call to
 * make, or NULL. Takes ownership of `result`.
 */
static json_t *fetch_next_peer_call(struct relay *relay, const struct site_link *site,
				    json_t *result)
{
	json_t *reply;

	(void)json_object_set_new(result, "site", json_integer(site->id));
	if (relay->slot->volume)
		(void)json_object_set_new(result, "volume",
					  json_integer(get_relay_volume(relay)->id));
	reply = call_varlink_method(relay, &relay->local, VARLINK_INTERFACE "PeerExchange", result);
	if (json_is_object(json_object_get(json_object_get(reply, "parameters"), "request")))
		return reply;
	json_decref(reply);
	return NULL;
}

/*
 * Performs one round of the state exchange and waits for the next. Returns false when the exchange
 * has ended.
 */
static bool run_sync_round(struct relay *relay, const struct site_link *site, json_t **result)
{
	json_auto_t *next_call = fetch_next_peer_call(relay, site, TAKE_PTR(*result));
	const json_t *parameters = json_object_get(next_call, "parameters");
	const char *method = json_string_value(json_object_get(parameters, "method"));
	json_int_t wait_ms = json_integer_value(json_object_get(parameters, "wait_ms"));
	ha_time start = clock_boottime();
	uint64_t took_us;
	json_t *reply;

	if (!method)
		return false;
	reply = call_varlink_method(relay, &relay->remote, method,
				    json_incref(json_object_get(parameters, "request")));
	took_us = ha_time_since(clock_boottime(), start);
	*result = reply ? json_pack("{s:o, s:I}", "reply", reply, "latency_us", (json_int_t)took_us)
			: json_pack("{s:s}", "error", relay->errmsg);
	return reply && wait_for_next_sync(relay, wait_ms);
}

void site_run_sync_relay(struct relay *relay)
{
	const struct site_link *site = &relay->sites->settings.site[relay->slot->node];
	char line[PROXY_LINE_MAX] = SITE_TALK;
	json_t *result;
	int r;

	if (relay->slot->volume)
		(void)snprintf(line, sizeof line, SITE_PAIR "%s\n", get_relay_volume(relay)->uuid);
	relay->origin = SITE_SYNC_ORIGIN;
	if (!relay_connect_agent(relay, &relay->local))
		return; /* holdfastd is exiting, so this process exits too. */
	r = connect_to_site(relay, site, line);
	if (r >= 0) {
		result = json_object();
		while (run_sync_round(relay, site, &result))
			;
		if (!result)
			return;
	} else {
		result = json_pack("{s:s, s:b}", "error", relay->attempts, "unknown",
				   r == -EKEYREJECTED);
	}
	json_decref(fetch_next_peer_call(relay, site, result));
}
