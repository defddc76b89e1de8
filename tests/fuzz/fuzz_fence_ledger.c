/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes three parsers: for the saved verification results of fence devices, for a peer's report of
 * such results, and for the output of a fence agent's "identify" action.
 */
#include "agent/daemon/fence/ledger.h"
#include "fence/run/output.h"
#include "lib/util/utf8.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_ledger(const char *data, size_t size)
{
	static struct fence_ledger ledger;
	static char text[FENCE_LEDGER_SIZE];

	if (fence_ledger_parse(data, size, &ledger) < 0)
		return;
	for (size_t i = 0; i < ledger.n_levels; i++)
		if (fence_evidence_grade(&ledger.levels[i].evidence) >= FENCE_VERIFICATION_COUNT_)
			abort();
	fence_ledger_format(&ledger, text);
	if (strlen(text) != size)
		abort();
}

static void fuzz_peer_report(const uint8_t *data, size_t size)
{
	uint8_t again[FENCE_REPORT_SIZE];
	struct fence_report report;
	size_t n;

	if (fence_report_decode(data, size, &report) < 0)
		return;
	n = fence_report_encode(&report, again);
	if (n > size || memcmp(again, data, n) != 0)
		abort();
}

static void fuzz_identity(const char *data, size_t size)
{
	static const struct fence_secrets secrets;
	static struct fence_identity nodes[NODES_MAX];
	char kept[512], uuid[80], serial[80];
	struct proc_output output = {.data = kept, .size = sizeof kept};
	uint8_t other;

	proc_output_append(&output, data, size);
	fence_output_get_value(&output, &secrets, "uuid", uuid, sizeof uuid);
	fence_output_get_value(&output, &secrets, "serial", serial, sizeof serial);
	nodes[0] = fence_identity_parse(uuid, serial, "");
	if (!utf8_is_printable(uuid) || !utf8_is_printable(serial) ||
	    fence_identity_match(&nodes[0], true, nodes, 0, &other) == FENCE_MATCH_NO)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	fuzz_ledger((const char *)data, size);
	fuzz_peer_report(data, size);
	fuzz_identity((const char *)data, size);
	return 0;
}
