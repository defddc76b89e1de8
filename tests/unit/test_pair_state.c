/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests a node's runtime state for a pair of volumes replicated between sites. */
#include "tests/unit/api_fixture.h"

#include <errno.h>

static char uuid[] = "0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60";
static char other_uuid[] = "b3368a67-85da-4512-85f3-64268f8c96d0";
static struct config config;
static struct pair_config *const pair = &config.pairs[0];

/* Creates a configuration in which volume 7 is paired with a volume at site 3. */
static int setup(void **)
{
	static struct daemon_context host = {.config = &config};

	config = (struct config){
		.n_volumes = 1,
		.volumes = {{.name = "db", .id = 7}},
		.n_sites = 1,
		.sites = {{.name = "b", .id = 3, .uuid = uuid}},
		.n_pairs = 1,
		.pairs = {{.name = "db", .site = "b", .uuid = uuid, .term = 4, .changes = 2}}};
	init_idle_api(&host);
	return 0;
}

TEST(config_lookups, setup)
{
	assert_int_equal(site_find_by_id(&config, 3), 0);
	assert_int_equal(site_find_by_id(&config, 7), -ENOENT);
	assert_ptr_equal(pair_find_by_volume_id(&config, 7), pair);
	assert_null(pair_find_by_volume_id(&config, 3));
	assert_string_equal(pair_mode_name(PAIR_SNAPSHOTS_ONLY), "SnapshotsOnly");
	pair->until_s = 1;
	/* only the source site can be in the leaving state */
	assert_false(pair_state_from_config(pair).leaving);
	pair->source = true;
	assert_true(pair_state_from_config(pair).leaving);
	assert_int_equal(pair_state_from_config(pair).term.number, 4);
}

TEST(site_disconnects_after_timeout)
{
	static struct remote_site_state remote_site;

	assert_false(site_is_connected(&remote_site, (ha_time){1})); /* right after boot */
	remote_site.at.us = 1;
	assert_true(site_is_connected(&remote_site, (ha_time){SITE_TIMEOUT_US}));
	assert_false(site_is_connected(&remote_site, (ha_time){SITE_TIMEOUT_US + 1}));
}

/*
 * A pairing key identifies the site that issued it, and has an expiry time. Expiry does not affect
 * a site that has already used the key.
 */
TEST(pairing_key_contents_and_expiry, setup)
{
	struct site_config *site = &config.sites[0];
	_cleanup_free_ char *text = NULL;
	struct site_key key;

	config.managed.uuid = other_uuid;
	config.site.address = (char[]){"10.0.0.1"};
	config.site.port = 4711;
	(void)strcpy(config.cluster_name, "a");
	site_build_pairing_key(&config, site, (uint8_t[SITE_SECRET_BYTES]){1}, &key);
	text = site_key_format(&key);
	assert_int_equal(site_key_parse(text, &key), 0);
	assert_int_equal(key.id, 3);
	assert_string_equal(key.uuid, uuid);
	assert_string_equal(key.cluster, other_uuid);
	assert_string_equal(key.address, "10.0.0.1:4711");
	site->key_until_s = 5;
	assert_true(site_is_paired_or_pending(site, 5 * USEC_PER_SEC));
	assert_false(site_is_paired_or_pending(site, 6 * USEC_PER_SEC));
	site->cluster_uuid = other_uuid;
	assert_true(site_is_paired_or_pending(site, 6 * USEC_PER_SEC));
}

/*
 * The term number is reset whenever replication between sites is set up again. A term left over
 * from an earlier pairing would hand the volume to the other site.
 */
TEST(new_pair_resets_term, setup)
{
	struct pair_runtime *live = pair_get_runtime(&api, 7);

	live->has_remote = true;
	live->remote.term = (struct pair_term){.number = 5, .source = true};
	assert_ptr_equal(pair_get_runtime(&api, 7), live);
	assert_true(live->has_remote);
	assert_int_equal(pair_newest_remote_term(&api, pair).number, 5);

	config.n_pairs = 0;
	assert_ptr_equal(pair_get_runtime(&api, 7), live);
	config.n_pairs = 1;
	pair->uuid = other_uuid;
	assert_int_equal(pair_newest_remote_term(&api, pair).number, 0);
	assert_false(pair_get_runtime(&api, 7)->has_remote);
}

/*
 * False claims of a malicious site are ignored. The site either reports a term too large to
 * increment, or claims a volume that was offered to a third site. In the second case it has seen
 * the offer but does not have the pairing key.
 */
TEST(untrusted_remote_claims_are_ignored, setup)
{
	struct remote_site_state *remote_site = site_get_remote_state(&api, 3);
	struct pair_report *remote = &remote_site->pairs[0];

	remote_site->n_pairs = 1;
	memcpy(remote->uuid, uuid, sizeof uuid);
	remote->term.number = 5;
	assert_int_equal(pair_newest_remote_term(&api, pair).number, 5);
	remote->term.number = INT64_MAX;
	assert_int_equal(pair_newest_remote_term(&api, pair).number, 0);
	assert_true(pair_report_is_too_far_ahead(pair, remote));

	pair_hash_offered_uuid(uuid, remote->uuid);
	assert_string_not_equal(remote->uuid, uuid);
	assert_true(site_is_valid_uuid(remote->uuid));
	/* The malicious site pretends to have used the key. */
	assert_null(site_find_pair_report(remote_site, uuid));
	remote->waiting = true;
	/* The holder of the key can see the offer. */
	assert_ptr_equal(site_find_pair_report(remote_site, uuid), remote);
}

/*
 * A split brain is reported as certain only if there is evidence for it, because the report
 * requires the administrator to stop services at once.
 */
TEST(split_brain_seen_by_old_source)
{
	/*
	 * This site was still using the volume when the other site was made the replication source.
	 */
	const struct pair_local_state local = {.term = {.number = 1, .source = true},
					       .diverged = true};
	struct pair_runtime live = {.has_remote = true,
				    .remote.term = {.number = 2, .source = true}};
	struct volume_pair_report report = {.up = true, .ahead = true};

	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_POSSIBLE);
	report.written = true;
	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_CERTAIN);
	report = (struct volume_pair_report){.up = true, .split = true}; /* detected by DRBD */
	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_CERTAIN);
	live.has_remote = false;
	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_CERTAIN);
	report.split = false;
	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_NONE);
}

/*
 * Tests split-brain detection at a site that was made the replication source while the other site
 * was still using the volume.
 */
TEST(split_brain_seen_by_new_source)
{
	const struct pair_local_state local = {.term = {.number = 2, .source = true}};
	const struct volume_pair_report report = {.up = true};
	struct pair_runtime live = {
		.has_remote = true,
		.remote = {.term = {.number = 1, .source = true}, .diverged = true}};

	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_POSSIBLE);
	live.remote_written = true;
	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_CERTAIN);
	/* The old source has stopped without writing. */
	live.remote_written = live.remote.diverged = false;
	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_NONE);
	live.remote.term.number = 2; /* administrators have made both sites the source */
	assert_int_equal(pair_detect_split(&live, &report, &local), PAIR_SPLIT_CERTAIN);
}
