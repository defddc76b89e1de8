/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Derives what each resource is for from its type and its dependencies (G20a). */
#include "include/resource_type.h"
#include "lib/config/internal.h"

static enum resource_purpose get_purpose_of_type(const struct resource_config *r)
{
	if (!r->type)
		return PURPOSE_AUXILIARY;
	return r->type->get_purpose ? r->type->get_purpose(r) : r->type->purpose;
}

/* Whatever a disk depends on is a storage layer, even a script that opens a LUKS mapping. */
static void mark_storage_layers(struct core_config *core)
{
	for (uint16_t i = core->n_resources; i-- > 0;) {
		const struct core_resource_config *r = &core->resources[i];

		for (uint8_t d = 0; r->purpose == PURPOSE_STORAGE && d < r->n_deps; d++)
			if (core->resources[r->deps[d]].purpose == PURPOSE_SERVICE)
				core->resources[r->deps[d]].purpose = PURPOSE_STORAGE;
	}
}

/*
 * If a dependency ties services of a group to a floating IP, clients use those services, and the
 * group's other programs only assist them.
 */
static void mark_auxiliary_programs(struct core_config *core)
{
	bool tied[RESOURCES_MAX] = {false}, group_has_tied[GROUPS_MAX] = {false};
	struct core_resource_config *r = core->resources;

	for (uint16_t i = 0; i < core->n_resources; i++)
		for (uint8_t d = 0; d < r[i].n_deps; d++) {
			tied[i] |= r[r[i].deps[d]].address;
			tied[r[i].deps[d]] |= r[i].address;
		}
	for (uint16_t i = 0; i < core->n_resources; i++)
		group_has_tied[r[i].group] |= tied[i] && r[i].purpose == PURPOSE_SERVICE;
	for (uint16_t i = 0; i < core->n_resources; i++)
		if (r[i].purpose == PURPOSE_SERVICE && group_has_tied[r[i].group] && !tied[i])
			r[i].purpose = PURPOSE_AUXILIARY;
}

void config_derive_purposes(const struct config *config, struct core_config *core)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		core->resources[i].purpose = get_purpose_of_type(&config->resources[i]);
	mark_storage_layers(core);
	mark_auxiliary_programs(core);
}
