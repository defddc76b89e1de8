/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * For `holdfast config check` and `holdfast fence test`: checks that the fence agents on this
 * machine accept their parameters.
 */
#include "fence/run/level.h"

#include <errno.h>
#include <string.h>

struct inspection {
	const struct fence_device_config *device;
	bool unusable; /* the device can never fence a node, which is an error */
	struct config_report *report;
};

static void report_problem(const char *problem, void *userdata)
{
	const struct inspection *i = userdata;

	config_report_add(i->report, !i->unusable, i->device->line, "device \"%s\": %s",
			  i->device->name, problem);
}

/*
 * Examines the fencing levels that use the device. Returns 0 if none of them specifies a plug, 1 if
 * some do, and 2 if all do.
 */
static unsigned int classify_plug_usage(const struct config *config, uint8_t device)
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

static int read_agent_metadata(struct inspection *i, struct fence_metadata *meta)
{
	const char *agent = i->device->agent;
	char path[PATH_MAX], errmsg[FENCE_METADATA_ERRMSG_SIZE];
	int r = fence_unit_find_agent(agent, path, errmsg, sizeof errmsg);

	/* A missing agent has already been reported. */
	if (r == -ENOENT || (r >= 0 && access(path, X_OK) < 0))
		return -ENOENT;
	if (r >= 0) {
		r = fence_metadata_read(path, meta, errmsg);
		/*
		 * A third-party agent without readable metadata is unusable, because its "off"
		 * would never count as confirmed (fence/run/level.c).
		 */
		i->unusable = r < 0 && fence_unit_classify_agent(agent) == FENCE_UNIT_THIRD_PARTY;
	}
	if (r < 0)
		report_problem(r == -ENOMEM ? "out of memory" : errmsg, i);
	return r;
}

void fence_check_device_parameters(const struct config *config, struct config_report *report)
{
	_cleanup_free_ struct fence_metadata *meta = calloc(1, sizeof *meta);
	const struct fence_device_config *devices = config->fencing.devices;
	bool done[FENCE_DEVICES_MAX] = {false};

	for (uint8_t i = 0; meta && i < config->fencing.n_devices; i++) {
		struct inspection inspection = {&devices[i], false, report};
		int r = done[i] ? -EALREADY : read_agent_metadata(&inspection, meta);

		for (uint8_t k = i; r >= 0 && k < config->fencing.n_devices; k++) {
			if (strcmp(devices[k].agent, devices[i].agent) != 0)
				continue;
			const char *refusal = fence_metadata_unusable_reason(
				meta, &devices[k], classify_plug_usage(config, k) > 0);

			done[k] = true;
			inspection.device = &devices[k];
			inspection.unusable = refusal;
			if (refusal)
				report_problem(refusal, &inspection);
			else
				fence_metadata_check_device(meta, inspection.device,
							    classify_plug_usage(config, k),
							    report_problem, &inspection);
		}
	}
}

int fence_test_main(int argc, char **argv)
{
	return fence_level_run_argv(argc, argv, fence_metadata_check_device);
}
