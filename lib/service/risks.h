/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_SERVICE_RISKS_H
#define HF_LIB_SERVICE_RISKS_H

#include "lib/service/message.h"

/*
 * Appends to `lines` the settings of the unit that lose acknowledged writes. `reports` has the
 * reply of each of the `nodes` to the step "test-durability", and is changed. Nodes with the same
 * findings share a heading. Returns whether a finding must be corrected.
 */
bool risks_describe(const char *unit, const json_t *nodes, struct durability_report *reports,
		    json_t *lines);

#endif
