/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-operation plans and runs the changes of a cluster (docs/design/changes.md). */
#include "agent/operations/internal.h"

#include "lib/util/file.h"
#include "lib/util/secret.h"

#include <string.h>
#include <sysexits.h>

static _Noreturn void plan_and_run(struct operation *op)
{
	const struct planner *planner = catalog_find_planner(op->name);
	struct plan plan = {.steps = operation_require(json_array()),
			    .lines = operation_require(json_array()),
			    .details = operation_require(json_array()),
			    .option = "yes"};

	if (!planner)
		operation_refuse(op, OPERATION_USAGE, "Usage", "there is no operation '%s'",
				 op->name);
	if (!planner->loads_cluster && !cluster_load(op))
		operation_exit(op);
	planner->plan(op, &plan);
	runner_start(op, &plan);
}

int main(int argc, char **argv)
{
	static struct operation op;
	char id[JOURNAL_ID_LENGTH + 1];

	runner_find_step = catalog_find_step;
	if (file_ensure_stdio_open() < 0)
		return EX_OSERR;
	if (argc == 4 && strcmp(argv[1], "watch") == 0 && fgets(id, sizeof id, stdin))
		return watcher_run(argv[2], argv[3], id);
	if (argc == 2 && strcmp(argv[1], "run") == 0 && client_read_request(&op)) {
		if (json_object_get(op.input, "password"))
			secret_harden_process();
		plan_and_run(&op);
	}
	(void)fputs(OPERATION_PROGRAM
		    " is an internal helper of holdfast(8); do not run it directly\n",
		    stderr);
	return EX_USAGE;
}
