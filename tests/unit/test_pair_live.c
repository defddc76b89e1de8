/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a node knows of a pair of volumes, beside what is configured. */
#include "tests/unit/api_world.h"

#include <errno.h>

static char uuid[] = "0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60";
static char other_uuid[] = "b3368a67-85da-4512-85f3-64268f8c96d0";
static struct config config;
static struct pair_config *const pair = &config.pairs[0];

/* The volume 7 is paired with one at the site 3. */
static int begin(void **)
{
	static struct host host = {.config = &config};

	config = (struct config){
		.n_volumes = 1,
		.volumes = {{.name = "db", .id = 7}},
		.n_sites = 1,
		.sites = {{.name = "b", .id = 3, .uuid = uuid}},
		.n_pairs = 1,
		.pairs = {{.name = "db", .site = "b", .uuid = uuid, .term = 4, .changes = 2}}};
	api_begin(&host);
	return 0;
}

TEST(configured, begin)
{
	assert_int_equal(site_by_id(&config, 3), 0);
	assert_int_equal(site_by_id(&config, 7), -ENOENT);
	assert_ptr_equal(pair_find(&config, 7), pair);
	assert_null(pair_find(&config, 3));
	assert_string_equal(pair_mode_word(PAIR_SNAPSHOTS_ONLY), "SnapshotsOnly");
	pair->until_s = 1;
	assert_false(pair_written(pair).leaving); /* only the source can */
	pair->source = true;
	assert_true(pair_written(pair).leaving);
	assert_int_equal(pair_written(pair).term.number, 4);
}

TEST(connected)
{
	static struct site_heard heard;

	assert_false(site_is_connected(&heard, (ha_time){1})); /* just after the boot */
	heard.at.us = 1;
	assert_true(site_is_connected(&heard, (ha_time){SITE_SILENT_US}));
	assert_false(site_is_connected(&heard, (ha_time){SITE_SILENT_US + 1}));
}

/* A key tells who has made it, and is good for a while; a site that has used it stays. */
TEST(key, begin)
{
	struct site_config *site = &config.sites[0];
	_cleanup_free_ char *text = NULL;
	struct site_key key;

	config.managed.uuid = other_uuid;
	config.site.address = (char[]){"10.0.0.1"};
	config.site.port = 4711;
	(void)strcpy(config.cluster_name, "a");
	site_make_key(&config, site, (uint8_t[SITE_SECRET_BYTES]){1}, &key);
	text = site_key_print(&key);
	assert_int_equal(site_key_parse(text, &key), 0);
	assert_int_equal(key.id, 3);
	assert_string_equal(key.uuid, uuid);
	assert_string_equal(key.cluster, other_uuid);
	assert_string_equal(key.address, "10.0.0.1:4711");
	site->key_until_s = 5;
	assert_true(site_is_valid(site, 5 * USEC_PER_SEC));
	assert_false(site_is_valid(site, 6 * USEC_PER_SEC));
	site->cluster_uuid = other_uuid;
	assert_true(site_is_valid(site, 6 * USEC_PER_SEC));
}

/* Terms begin anew with each pair: an old one would give the volume to the other site. */
TEST(next_pair, begin)
{
	struct pair_live *live = pair_live(&api, 7);

	live->heard = true;
	live->word.term = (struct pair_term){.number = 5, .source = true};
	assert_ptr_equal(pair_live(&api, 7), live);
	assert_true(live->heard);
	assert_int_equal(pair_newest(&api, pair).number, 5);

	config.n_pairs = 0;
	assert_ptr_equal(pair_live(&api, 7), live);
	config.n_pairs = 1;
	pair->uuid = other_uuid;
	assert_int_equal(pair_newest(&api, pair).number, 0);
	assert_false(pair_live(&api, 7)->heard);
}

/* Another site tells numbers that nothing can follow, or claims a volume that was offered to a
 * third one: it was told of that, too, but not of the key. */
TEST(liar, begin)
{
	struct site_heard *heard = site_heard(&api, 3);
	struct pair_told *told = &heard->pairs[0];

	heard->n_pairs = 1;
	memcpy(told->uuid, uuid, sizeof uuid);
	told->term.number = 5;
	assert_int_equal(pair_newest(&api, pair).number, 5);
	told->term.number = INT64_MAX;
	assert_int_equal(pair_newest(&api, pair).number, 0);
	assert_true(pair_is_far(pair, told));

	pair_offered(uuid, told->uuid);
	assert_string_not_equal(told->uuid, uuid);
	assert_true(site_uuid_valid(told->uuid));
	assert_null(site_pair_told(heard, uuid)); /* as if it had used the key */
	told->waiting = true;
	assert_ptr_equal(site_pair_told(heard, uuid), told); /* who has the key sees it */
}

/* Who reads of a split has to stop services at once: that needs evidence. */
TEST(split)
{
	/* this site was in use when the other one was made the source */
	const struct pair_own own = {.term = {.number = 1, .source = true}, .alone = true};
	struct pair_live live = {.heard = true, .word.term = {.number = 2, .source = true}};
	struct volume_pair_report report = {.up = true, .ahead = true};

	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_POSSIBLE);
	report.written = true;
	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_CERTAIN);
	report = (struct volume_pair_report){.up = true, .split = true}; /* DRBD has compared */
	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_CERTAIN);
	live.heard = false;
	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_CERTAIN);
	report.split = false;
	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_NONE);
}

/* The same, seen by the one that was made the source. */
TEST(split_there)
{
	const struct pair_own own = {.term = {.number = 2, .source = true}};
	const struct volume_pair_report report = {.up = true};
	struct pair_live live = {.heard = true,
				 .word = {.term = {.number = 1, .source = true}, .alone = true}};

	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_POSSIBLE);
	live.written = true;
	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_CERTAIN);
	live.written = live.word.alone = false; /* it has stopped, and had written nothing */
	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_NONE);
	live.word.term.number = 2; /* persons have made each of them the source */
	assert_int_equal(pair_split(&live, &report, &own), PAIR_SPLIT_CERTAIN);
}
