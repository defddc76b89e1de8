/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parser of etcd's replies and of the record in etcd that two sites share. For every
 * accepted reply, the client must be able to build a valid next request.
 */
#include "include/ipc/etcd.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	static const struct etcd_settings settings = {
		.pair = "33333333-3333-4333-8333-333333333333",
		.site = {"11111111-1111-4111-8111-111111111111",
			 "22222222-2222-4222-8222-222222222222"},
		.fails_over = true,
		.writer = 5};
	struct etcd_round round = {.kind = ETCD_ROUND, .write = true};
	struct etcd_state state = {0};
	char *text = strndup((const char *)data, n), *next;
	json_t *json;
	int r = etcd_parse_txn_reply(&settings, text, &state);

	free(text);
	assert(r == 0 || r == 1 || r == -EBADMSG);
	if (r < 0)
		return 0;
	assert(memchr(state.errmsg, '\0', sizeof state.errmsg));
	(void)etcd_may_fail_over(&settings, &state, 1000);
	round.record = state.record;
	next = etcd_format_txn(&settings, &round, &state, 1000);
	json = json_loads(next, 0, NULL);
	assert(json);
	json_decref(json);
	free(next);
	return 0;
}
