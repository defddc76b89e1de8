/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Passes arbitrary JSON as a Status to every renderer of the CLI. No renderer may crash or print
 * terminal control characters.
 */
#include "cli/render/render.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const all[])(const struct render *render, const json_t *status) = {
		render_health_report, render_overview,	    render_status_summary,
		render_group_map,     render_heartbeat_map, render_monitor_map,
		render_config_list,   render_fence_status,  render_fence_history,
		render_quorum_disk};
	json_t *status = json_loadb((const char *)data, size, 0, NULL);
	char *text = NULL;
	size_t n = 0;
	const struct render render = {.out = open_memstream(&text, &n)};

	assert(render.out);
	for (size_t i = 0; status && i < sizeof(all) / sizeof(*all); i++)
		all[i](&render, status);
	assert(fclose(render.out) == 0);
	for (size_t i = 0; i < n; i++)
		assert(text[i] == '\n' || ((uint8_t)text[i] >= 0x20 && text[i] != 0x7f));
	free(text);
	json_decref(status);
	return 0;
}
