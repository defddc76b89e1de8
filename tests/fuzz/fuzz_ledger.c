/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the ledger of followed files. Each record that is parsed can be found. */
#include "agent/operations/steps/ledger.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = check_alloc(calloc(1, size + 1));
	struct ledger ledger;

	memcpy(text, data, size);
	if (!ledger_parse(text, size, &ledger))
		return 0;
	for (size_t i = 0; i < ledger.n; i++) {
		const struct record *record = &ledger.records[i];

		assert(ledger_find(&ledger, record->path) == record);
		assert(version_includes(record->version, ""));
		(void)version_get_newest_time(record->version);
		(void)record_get_entry(record);
	}
	return 0;
}
