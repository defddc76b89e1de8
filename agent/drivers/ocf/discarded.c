/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the data of a former primary that a failover would discard, and reports them (G90). The
 * agent's hook knows the files and the meaning of an offset.
 */
#include "agent/drivers/ocf/io.h"
#include "lib/util/time.h"

#include <stdlib.h>
#include <string.h>

#define REPORT_TIMEOUT_US (5 * USEC_PER_SEC)
#define NOTHING_MISSING	  "none"

void discarded_mark_former_primary(struct ocf *o)
{
	bool forced = ocf_has_admin_override(OCF_CONTEXT(o), o->self);
	struct position_record record;
	const json_t *name;
	size_t i;

	if (!getenv(OCF_ENV_HOOK) || !ocf_get_position_record(OCF_CONTEXT(o), &record))
		return;
	if (!forced && record.final && position_contains(&o->position, &record.position))
		return;
	/* A forced promotion may also discard what a more recent replica has. */
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);

		if (strcmp(node, o->self) == 0)
			attrs_set(o->values, PERMANENT_ATTR(node, ATTR_SUCCESSOR), NULL,
				  ocf_view_epoch(OCF_CONTEXT(o)));
		else if ((forced || strcmp(node, record.node) == 0) &&
			 !attrs_get(o->values, PERMANENT_ATTR(node, ATTR_SUCCESSOR)))
			attrs_set(o->values, PERMANENT_ATTR(node, ATTR_SUCCESSOR),
				  *o->check_error ? POSITION_UNKNOWN : o->position.text,
				  ocf_view_epoch(OCF_CONTEXT(o)));
	}
}

int discarded_keep(struct ocf *o, bool is_running)
{
	const struct attr_setting done = {{LIFETIME_FOREVER, o->self, ATTR_SUCCESSOR}, NULL};
	const char *successor = attrs_get(o->values, &done.name);
	int r;

	if (!successor || !getenv(OCF_ENV_HOOK))
		return 0;
	(void)setenv(OCF_ENV_SUCCESSOR, successor, true);
	r = ocf_io_run_hook(o, is_running ? "keep-running" : "keep-stopped");
	(void)unsetenv(OCF_ENV_SUCCESSOR);
	if (r < 0 || !*o->hook_output) /* The hook needs the other state of the instance. */
		return r;
	if (strcmp(o->hook_output, NOTHING_MISSING) != 0)
		json_decref(
			ocf_io_call(o, NULL, "OcfReport",
				    json_pack("{s:s, s:s, s:[i, i], s:o}", "resource", o->resource,
					      "kind", OCF_REPORT_DISCARDED, "sequence", 0, 0,
					      "text", status_string_to_json(o->hook_output)),
				    REPORT_TIMEOUT_US));
	return attr_sync_update_local(o, attr_change_set, &done);
}
