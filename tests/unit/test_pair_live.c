/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a node knows of a pair of volumes, beside what is configured. */
#include "agent/api/pair.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* Terms begin anew with each pair: an old one would give the volume to the other site. */
TEST(next_pair)
{
	struct api *api = calloc(1, sizeof *api);
	struct host *host = calloc(1, sizeof *host);
	struct config *c = calloc(1, sizeof *c);
	char first[] = "0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60";
	char second[] = "b3368a67-85da-4512-85f3-64268f8c96d0";
	struct pair_live *live;

	assert_true(api && host && c);
	api->host = host;
	host->config = c;
	c->n_volumes = c->n_pairs = 1;
	c->volumes[0].id = 7;
	(void)snprintf(c->volumes[0].name, NAME_SIZE, "db");
	(void)snprintf(c->pairs[0].name, NAME_SIZE, "db");
	c->pairs[0].uuid = first;
	live = pair_live(api, 7);
	live->heard = true;
	live->word.term = (struct pair_term){.number = 5, .source = true};
	assert_ptr_equal(pair_live(api, 7), live);
	assert_true(live->heard);
	assert_int_equal(pair_newest(api, &c->pairs[0]).number, 5);

	c->n_pairs = 0;
	assert_ptr_equal(pair_live(api, 7), live);
	c->n_pairs = 1;
	c->pairs[0].uuid = second;
	assert_int_equal(pair_newest(api, &c->pairs[0]).number, 0);
	assert_false(pair_live(api, 7)->heard);
	free(c);
	free(host);
	free(api);
}

/* Another site tells numbers that nothing can follow, or claims a volume that was offered to a
 * third one: it was told of that, too, but not of the key. */
TEST(liar)
{
	struct api *api = calloc(1, sizeof *api);
	struct host *host = calloc(1, sizeof *host);
	struct config *c = calloc(1, sizeof *c);
	struct site_heard *heard;
	char uuid[] = "0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60";
	struct pair_told *told;

	assert_true(api && host && c);
	api->host = host;
	host->config = c;
	c->n_volumes = c->n_pairs = c->n_sites = 1;
	c->volumes[0].id = 7;
	c->sites[0].id = 3;
	(void)snprintf(c->volumes[0].name, NAME_SIZE, "db");
	(void)snprintf(c->sites[0].name, NAME_SIZE, "b");
	c->pairs[0] = (struct pair_config){
		.name = "db", .site = "b", .uuid = uuid, .term = 4, .changes = 2};
	heard = site_heard(api, 3);
	heard->n_pairs = 1;
	told = &heard->pairs[0];

	memcpy(told->uuid, uuid, sizeof uuid);
	told->term.number = 5;
	assert_int_equal(pair_newest(api, &c->pairs[0]).number, 5);
	told->term.number = INT64_MAX;
	assert_int_equal(pair_newest(api, &c->pairs[0]).number, 0);
	assert_true(pair_is_far(&c->pairs[0], told));

	pair_offered(uuid, told->uuid);
	assert_string_not_equal(told->uuid, uuid);
	assert_true(site_uuid_valid(told->uuid));
	assert_null(pair_told_by(api, &c->sites[0], uuid)); /* as if it had used the key */
	told->waiting = true;
	assert_ptr_equal(pair_told_by(api, &c->sites[0], uuid), told); /* who has the key sees it */
	free(c);
	free(host);
	free(api);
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
