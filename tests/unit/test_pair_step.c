/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests what the daemon decides for a volume that is replicated to another site (Y3 to Y9). The
 * core, the volume helper and the site proxy are faked.
 */
#include "tests/unit/api_fixture.h"
#include "tests/unit/fake.h"

static char uuid[] = "0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60";
static struct config config;
static struct pair_config *const pair = &config.pairs[0];

/* The inputs of the decisions. */
static struct core_volume_info info;
static struct volume_report replica;
static struct volume_pair_report report;
/* The decisions. */
static struct volume_pair directive;
static size_t n_proxied;

FAKE(void, core_get_volume_info)(const struct core *, uint8_t, struct core_volume_info *ret)
{
	*ret = info;
}

FAKE(const struct volume_report *, volumes_get_report)(const struct volumes *, uint32_t)
{
	return &replica;
}

FAKE(const struct volume_pair_report *, volumes_get_pair_report)(struct volumes *, uint32_t)
{
	return &report;
}

FAKE(void, volumes_set_pair_state)(struct volumes *, const struct volume_pair *to, bool)
{
	directive = *to;
}

FAKE(void, site_client_set_volumes)(struct site_client *, const uint32_t *, size_t n)
{
	n_proxied = n;
}

FAKE(void, site_client_derive_drbd_secret)
(const struct site_client *, const struct site_config *, const char *, char ret[SITE_VOLUME_SECRET])
{
	*ret = '\0';
}

FAKE(void, pair_reconcile_with_remote)(struct api *, ha_time)
{
}

FAKE(void, pair_track_state)
(struct api *, uint8_t, const struct pair_config *, const struct pair_local_state *, ha_time)
{
}

/* Volume 7 is promoted on this node, and this site is its source in term 4. */
static int setup(void **)
{
	static struct daemon_context host = {.config = &config};

	config = (struct config){
		.n_volumes = 1,
		.volumes = {{.name = "db", .id = 7, .n_nodes = 1}},
		.n_sites = 1,
		.sites = {{.name = "b", .id = 3, .uuid = uuid}},
		.site.start_wait_us = USEC_PER_SEC,
		.n_pairs = 1,
		.pairs = {{.name = "db", .site = "b", .uuid = uuid, .term = 4, .source = true}}};
	init_idle_api(&host);
	info = (struct core_volume_info){0};
	replica = (struct volume_report){.promoted = true};
	report = (struct volume_pair_report){.up = true};
	return 0;
}

/* Runs the next periodic update. */
static void update(void)
{
	pair_update_all(&api, ha_time_add(api.pairs_at, 1));
}

TEST(source_is_stopped_only_when_the_other_site_has_all_writes, setup)
{
	struct pair_local_state local;

	pair->until_s = 1;
	info.quiesced = true;
	assert_true(pair_get_local_side(&api, pair, &local));
	assert_false(local.stopped);
	report.in_sync = true;
	assert_true(pair_get_local_side(&api, pair, &local));
	assert_true(local.stopped);
	report.serves = true;
	assert_true(pair_get_local_side(&api, pair, &local));
	assert_false(local.stopped);
}

TEST(former_source_does_not_start_with_stale_data, setup)
{
	struct remote_site_state *remote = site_get_remote_state(&api, 3);

	info.at_other_site = true;
	update();
	assert_false(directive.serves); /* The other site has not reported yet (Y5). */
	remote->pairs_at.us = 1;
	remote->n_pairs = 1;
	memcpy(remote->pairs[0].uuid, uuid, sizeof uuid);
	remote->pairs[0].term = (struct pair_term){.number = 5, .source = true};
	update();
	assert_false(directive.serves);
	remote->pairs[0].term = (struct pair_term){.number = 4};
	update();
	assert_true(directive.serves);
}

TEST(diverged_data_are_discarded_only_when_overridden, setup)
{
	pair->source = false;
	report.split = true;
	update();
	assert_false(directive.discard);
	pair->over = true;
	update();
	assert_true(directive.discard);
	pair->source = true;
	update();
	assert_false(directive.discard);
}

/* The proxy could otherwise send buffered writes after another node has taken the volume over. */
TEST(proxy_drops_a_volume_with_suspended_writes, setup)
{
	update();
	assert_int_equal(n_proxied, 1);
	replica.frozen = true;
	update();
	assert_int_equal(n_proxied, 0);
}
