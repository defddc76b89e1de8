/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes a remote site's report about itself and its replicated volumes. Accepted values must be
 * safe to store in a configuration, and accepted numbers must be too small to cause an overflow.
 */
#include "agent/daemon/site/methods.h"
#include "agent/manager/config_job.h"
#include "lib/util/parse.h"
#include "tests/unit/fake.h"

#include <assert.h>
#include <setjmp.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static jmp_buf rejected;

/* Replaces the real function, which exits the process. */
FAKE(void, fail_exit)(const char *, const char *, ...)
{
	longjmp(rejected, 1);
}

/*
 * Runs the configuration job that the daemon starts when the remote site has used its pairing key.
 */
static void check_site_update(json_t *report)
{
	static struct config config = {.n_sites = 1};
	struct site_config *const site = &config.sites[0];
	const struct request_context q = {.parameters = report};
	struct sockaddr_storage address;

	*site = (struct site_config){.id = 7};
	if (json_object_set_new(report, "secret", json_string("sealed")) < 0)
		return;
	if (setjmp(rejected))
		return;
	site_edit_update_identity(&(struct config_job){.id = 7, .req = &q}, &config);
	assert(parse_object_name(site->name) >= 0 && site_is_valid_uuid(site->cluster_uuid));
	assert(site->port > 0 && site->addresses[0]);
	for (size_t i = 0; site->addresses[i]; i++)
		assert(site_parse_endpoint(site->addresses[i], &address) >= 0);
}

/* Processes the report both as the source and as the target of the replication. */
static void check_pair_report(const struct pair_report *remote_pair)
{
	const struct pair_remote_state remote = {
		.term = remote_pair->term, .eligible = true, .wants_source = true};

	assert(site_is_valid_uuid(remote_pair->uuid) && parse_object_name(remote_pair->name) >= 0);
	assert(remote_pair->mode <= PAIR_SNAPSHOTS_ONLY && remote_pair->bytes <= INT64_MAX);
	assert(!*remote_pair->kept || parse_object_name(remote_pair->kept) >= 0);
	assert(!*remote_pair->refresh || parse_object_name(remote_pair->refresh) >= 0);
	for (int i = 0; i < 2; i++) {
		struct pair_local_state local = {.term = {.number = 3, .source = i}};
		enum pair_step step = pair_next_step(&local, &remote);

		pair_apply_step(&local, &remote, step);
		assert(local.term.number >= 3 || step == PAIR_IDLE);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct remote_site_state *received = calloc(1, sizeof *received);
	json_t *report = json_loadb((const char *)data, n, 0, NULL);

	pair_parse_remote_list(received, json_object_get(report, "pairs"), (ha_time){.us = 1});
	assert(received->n_pairs <= VOLUMES_MAX);
	for (uint8_t i = 0; i < received->n_pairs; i++)
		check_pair_report(&received->pairs[i]);
	check_site_update(report);
	json_decref(report);
	free(received);
	return 0;
}
