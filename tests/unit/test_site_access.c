/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the decisions of the site proxy about keys, origins, volumes and ports (Y2, Y3). The
 * listener and TLS are fakes; tests/unit/test_site_proxy.c tests complete sites.
 */
#include "agent/helpers/site/internal.h"

#include "lib/util/port.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#define SITE_UUID   "1cea1362-4c8f-461a-be72-74566a953d2f"
#define VOLUME_UUID "0b1c2d3e-4f50-4172-8394-a5b6c7d8e9fa"

static struct site_proxy sites;
static struct proxy_shared shared;
static struct {
	bool low_ports_need_root;
	unsigned int n_killed;
	const char *request; /* the first line from the other site */
	bool connected;	     /* The relay has tried to reach DRBD or the daemon. */
} fake;

/* Keeps the callbacks, so that the tests can act as the listener. */
FAKE(int, proxy_run_listener)(struct proxy *proxy, int)
{
	sites.proxy = (struct proxy){.apply_settings = proxy->apply_settings,
				     .is_origin_allowed = proxy->is_origin_allowed,
				     .shared = &shared};
	return 0;
}

FAKE(void, proxy_set_port)(struct proxy *proxy, size_t port, const struct proxy_port *next)
{
	proxy->port[port] = *next;
}

FAKE(bool, port_needs_root)(uint16_t)
{
	return fake.low_ports_need_root;
}

FAKE(void, relay_kill)(struct proxy *, struct conn_slot *)
{
	fake.n_killed++;
}

FAKE(int, tcp_enable_keepalive)(int)
{
	return 0;
}

FAKE(int, tls_accept)(struct relay *, tls_find_key_fn *)
{
	return 0;
}

FAKE(ssize_t, relay_read_line)(struct relay *, struct endpoint *, char, char **ret)
{
	*ret = format_text("%s", fake.request);
	return (ssize_t)strlen(*ret);
}

FAKE(void, relay_send_error)(struct relay *, const char *, const char *, ...)
{
}

FAKE(bool, relay_connect_agent)(struct relay *, struct endpoint *)
{
	fake.connected = true;
	return false;
}

FAKE(int, endpoint_start_connect)(const void *, const void *, socklen_t)
{
	fake.connected = true;
	return -ECONNREFUSED;
}

static void apply_settings(void)
{
	assert_int_equal(sites.proxy.apply_settings(&sites.proxy), 0);
}

/* Prepares settings with two sites, and a volume that is replicated to the first. */
static int setup(void **)
{
	memset(&fake, 0, sizeof fake);
	memset(&shared, 0, sizeof shared);
	sites = (struct site_proxy){
		.new_settings = {
			.buffer_mib = 1,
			.n = 2,
			.site = {{.id = 5, .state = SITE_PAIRED}, {.id = 6, .state = SITE_PAIRED}},
			.volume = {{.id = 50, .uuid = VOLUME_UUID, .proxy_port = 700}}}};
	fake.low_ports_need_root = true;
	return site_proxy_run(-1);
}

/* ---- keys ---- */

static struct tls_key make_client_key(enum site_state state, bool made_here)
{
	const struct site_link link = {.uuid = SITE_UUID,
				       .state = (uint8_t)state,
				       .made_here = made_here,
				       .secret = {1},
				       .bootstrap_secret = {2}};
	struct tls_key key;

	site_make_client_psk(&link, &key);
	return key;
}

/* Returns whether the site that has issued the pairing key accepts `key`. */
static bool issuer_accepts(enum site_state state, struct tls_key key, bool *ret_first)
{
	static struct site_settings settings = {.n = 1,
						.site = {{.uuid = SITE_UUID,
							  .made_here = true,
							  .secret = {1},
							  .bootstrap_secret = {2}}}};
	uint8_t bytes[SITE_SECRET_BYTES];

	settings.site[0].state = (uint8_t)state;
	return site_find_by_psk_identity(&settings, key.identity, strlen(key.identity), bytes,
					 ret_first) == 0 &&
	       memcmp(bytes, key.bytes, sizeof bytes) == 0;
}

TEST(pairing_key_serves_only_for_pairing)
{
	bool first = false;

	assert_true(issuer_accepts(SITE_OFFERED, make_client_key(SITE_USING, false), &first));
	assert_true(first);
	assert_false(issuer_accepts(SITE_PAIRED, make_client_key(SITE_USING, false), &first));
}

TEST(each_direction_has_its_own_key)
{
	const struct tls_key own = make_client_key(SITE_PAIRED, true),
			     other = make_client_key(SITE_PAIRED, false);
	bool first;

	assert_true(issuer_accepts(SITE_PAIRED, other, &first));
	assert_false(issuer_accepts(SITE_PAIRED, own, &first));
	assert_memory_not_equal(own.bytes, other.bytes, sizeof own.bytes);
}

/* ---- relays ---- */

/* A relay that reads from the network must not pose as a node or as an outbound relay. */
TEST(inbound_relay_may_name_only_a_site_as_its_origin, setup)
{
	static const char *const refused[] = {SITE_SYNC_ORIGIN, "node1", "site-", "site-0", ""};

	assert_non_null(sites.proxy.is_origin_allowed);
	assert_true(sites.proxy.is_origin_allowed(RELAY_ACCEPT, "site-5"));
	EACH (origin, refused)
		assert_false(sites.proxy.is_origin_allowed(RELAY_ACCEPT, *origin));
	assert_false(sites.proxy.is_origin_allowed(RELAY_DIAL, "site-5"));
}

static bool is_request_served(uint8_t site, const char *request)
{
	static struct relay relay;

	shared.slot[0] = (struct conn_slot){.kind = RELAY_ACCEPT, .node = site};
	relay = (struct relay){.sites = &sites, .slot = &shared.slot[0]};
	fake.request = request;
	fake.connected = false;
	site_run_inbound_relay(&relay);
	return fake.connected;
}

TEST(site_reaches_only_its_own_volume_by_its_uuid, setup)
{
	static const char *const purposes[] = {"carry", "pair"};

	apply_settings();
	EACH (purpose, purposes) {
		assert_true(is_request_served(0, format_text("%s " VOLUME_UUID, *purpose)));
		assert_false(is_request_served(1, format_text("%s " VOLUME_UUID, *purpose)));
		assert_false(is_request_served(0, format_text("%s " SITE_UUID, *purpose)));
		assert_false(is_request_served(0, format_text("%s ", *purpose)));
	}
}

TEST(stream_ends_when_its_volume_is_removed, setup)
{
	apply_settings();
	shared.slot[0] = (struct conn_slot){.state = SLOT_AUTHENTICATED, .volume = 1};
	apply_settings();
	assert_int_equal(fake.n_killed, 0);
	sites.new_settings.volume[0] = (struct site_volume){0};
	apply_settings();
	assert_int_equal(fake.n_killed, 1);
}

TEST(volume_is_not_replicated_over_a_port_that_any_user_may_take, setup)
{
	apply_settings();
	assert_non_null(sites.proxy.port[0].accepted);
	fake.low_ports_need_root = false;
	sites.new_settings.volume[0].proxy_port++;
	apply_settings();
	assert_null(sites.proxy.port[0].accepted);
}
