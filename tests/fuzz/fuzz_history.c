/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the history file, and a peer's history in its field "reply". Accepted input must be safe
 * to report, and must be accepted again.
 */
#include "agent/manager/report/history.h"

#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	const struct history_query query = {.ignored = "app", .until_us = EVENT_TIME_MAX};
	_cleanup_free_ struct history *history = calloc(2, sizeof *history);
	json_auto_t *json = json_loadb((const char *)data, n, 0, NULL), *encoded = NULL;
	char text[TIMELINE_TEXT_SIZE];
	struct history_totals totals;

	assert(history);
	if (history_decode(json, history) < 0)
		return 0;
	encoded = history_encode(history);
	assert(history_decode(encoded, history + 1) == 0);
	assert(history[1].n_entries == history->n_entries);
	(void)history_import(history, json_object_get(json, "reply"), 1000);
	history_finish(history);
	history_sum(history, &query, &totals);
	for (size_t i = 0; i < history->n_entries; i++)
		history_describe(&history->entries[i], text);
	return 0;
}
