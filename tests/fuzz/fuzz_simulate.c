/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the saved state that the simulate command reads, which may be arbitrary JSON. */
#include "cli/simulate/simulate.h"

#include <stdlib.h>

static const char conf[] =
	"cluster = { name = \"t\"; };\n"
	"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; },\n"
	"  { name = \"n2\"; links = [ \"10.0.0.2\" ]; },\n"
	"  { name = \"n3\"; links = [ \"10.0.0.3\" ]; } );\n"
	"groups = ( { name = \"web\"; accept_split_brain_risk = true; resources = (\n"
	"  { type = \"fip\"; name = \"ip\"; address = \"10.0.0.100/24\"; interface = \"eth0\"; }\n"
	"  ); } );\n"
	"monitors = ( { name = \"watch\"; type = \"fip\"; resource = \"ip\"; } );\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct config *config;
	static struct cluster_snapshot seed;
	json_t *json;

	if (!config) {
		static struct config_report report;

		if (config_load_text("fuzz", conf, &config, &report) < 0)
			abort();
	}
	json = json_loadb((const char *)data, size, 0, NULL);
	if (json && !simulate_load_state(config, json, &seed)) {
		struct simulate_scenario query = {.horizon_us = 1000000, .down = 1};
		struct simulate_result result;

		if (simulate_run_scenario(config, &seed, &query, &result) >= 0)
			free(result.lines);
	}
	json_decref(json);
	return 0;
}
