/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast config check` and `holdfast fence test`: whether the fence agents of this machine take
 * what they are given. */
#include "fence/tool.h"

#include <errno.h>
#include <string.h>

struct inspection {
	const struct fence_device_config *device;
	bool refused; /* it can never fence a node */
	struct config_report *report;
};

static void report_problem(const char *problem, void *userdata)
{
	const struct inspection *i = userdata;

	config_report_add(i->report, !i->refused, i->device->line, "device \"%s\": %s",
			  i->device->name, problem);
}

/* As fence_metadata_check() wants it. */
static unsigned int plugs_of(const struct config *config, uint8_t device)
{
	unsigned int with = 0, without = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t l = 0; l < config->nodes[n].n_fence_levels; l++) {
			const struct fence_level_config *level = &config->nodes[n].fence[l];

			for (uint8_t i = 0; i < level->n_devices; i++) {
				if (level->devices[i].device != device)
					continue;
				with += level->devices[i].plug != NULL;
				without += level->devices[i].plug == NULL;
			}
		}
	if (with == 0)
		return 0;
	return without == 0 ? 2 : 1;
}

static int read_of(struct inspection *i, struct fence_metadata *meta)
{
	const char *agent = i->device->agent;
	char path[PATH_MAX], why[FENCE_METADATA_WHY];
	int r = fence_unit_find_agent(agent, path, why, sizeof why);

	/* one that is not here was named already */
	if (r == -ENOENT || (r >= 0 && access(path, X_OK) < 0))
		return -ENOENT;
	if (r >= 0) {
		r = fence_metadata_read(path, meta, why);
		/* its `off` would never count (fence/tool.c) */
		i->refused = r < 0 && fence_unit_kind(agent) == FENCE_UNIT_FOREIGN;
	}
	if (r < 0)
		report_problem(r == -ENOMEM ? "no memory" : why, i);
	return r;
}

void fence_inspect(const struct config *config, struct config_report *report)
{
	_cleanup_free_ struct fence_metadata *meta = calloc(1, sizeof *meta);
	const struct fence_device_config *devices = config->fencing.devices;
	bool done[FENCE_DEVICES_MAX] = {false};

	for (uint8_t i = 0; meta && i < config->fencing.n_devices; i++) {
		struct inspection of = {&devices[i], false, report};
		int r = done[i] ? -EALREADY : read_of(&of, meta);

		for (uint8_t k = i; r >= 0 && k < config->fencing.n_devices; k++) {
			if (strcmp(devices[k].agent, devices[i].agent) != 0)
				continue;
			const char *refusal =
				fence_metadata_refusal(meta, &devices[k], plugs_of(config, k) > 0);

			done[k] = true;
			of.device = &devices[k];
			of.refused = refusal;
			if (refusal)
				report_problem(refusal, &of);
			else
				fence_metadata_check(meta, of.device, plugs_of(config, k),
						     report_problem, &of);
		}
	}
}

int fence_test_main(int argc, char **argv)
{
	return fence_tool_run(argc, argv, fence_metadata_check);
}
