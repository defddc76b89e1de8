/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What another site says of itself and of pairs of volumes. Whatever it is, what is taken of it can
 * stand in a configuration, and is no number that cannot be calculated with. */
#include "agent/api/internal.h"
#include "manage/order.h"
#include "util/parse.h"
#include "tests/unit/fake.h"

#include <assert.h>
#include <setjmp.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static jmp_buf refused;

/* In the place of the one that ends the process. */
FAKE(void, refuse)(const char *, const char *, ...)
{
	longjmp(refused, 1);
}

/* As the order that the agent gives when the other site has used its key. */
static void check_site(json_t *said)
{
	static struct config config = {.n_sites = 1};
	struct site_config *const site = &config.sites[0];
	const struct question q = {.parameters = said};
	struct sockaddr_storage place;

	*site = (struct site_config){.id = 7};
	if (json_object_set_new(said, "secret", json_string("sealed")) < 0)
		return;
	if (setjmp(refused))
		return;
	site_update(&(struct order){.id = 7, .q = &q}, &config);
	assert(parse_name(site->name) >= 0 && site_uuid_valid(site->cluster_uuid));
	assert(site->port > 0 && site->addresses[0]);
	for (size_t i = 0; site->addresses[i]; i++)
		assert(site_place_parse(site->addresses[i], &place) >= 0);
}

/* As it would be answered, by who has the volume in use and by who has not. */
static void check_pair(const struct pair_told *told)
{
	const struct pair_word theirs = {.term = told->term, .able = true, .wants = true};

	assert(site_uuid_valid(told->uuid) && parse_name(told->name) >= 0);
	assert(told->mode <= PAIR_SNAPSHOTS_ONLY && told->bytes <= INT64_MAX);
	assert(!*told->kept || parse_name(told->kept) >= 0);
	assert(!*told->refresh || parse_name(told->refresh) >= 0);
	for (int i = 0; i < 2; i++) {
		struct pair_own own = {.term = {.number = 3, .source = i}};
		enum pair_step step = pair_next(&own, &theirs);

		pair_write(&own, &theirs, step);
		assert(own.term.number >= 3 || step == PAIR_REST);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct site_heard *heard = calloc(1, sizeof *heard);
	json_t *said = json_loadb((const char *)data, n, 0, NULL);

	pairs_hear(heard, json_object_get(said, "pairs"), (ha_time){.us = 1});
	assert(heard->n_pairs <= VOLUMES_MAX);
	for (uint8_t i = 0; i < heard->n_pairs; i++)
		check_pair(&heard->pairs[i]);
	check_site(said);
	json_decref(said);
	free(heard);
	return 0;
}
