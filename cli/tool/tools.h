/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TOOL_TOOLS_H
#define HF_CLI_TOOL_TOOLS_H

#include "lib/util/alloc.h"

#include <jansson.h>

/*
 * The subcommands of holdfast-tool. Each gets its own name as argv[0], and returns an exit code
 * from sysexits.h unless noted otherwise.
 */

/*
 * `check FILE [--print|--json|--file|"" [PRESENT]]` validates a configuration file. It prints each
 * problem to standard error as "file:line: error: text", and the expected failover times to
 * standard output.
 *
 * --print prints the resolved configuration instead of the times. --json prints all results as one
 * JSON object. --file is like --json but skips the checks that inspect this machine. PRESENT is a
 * file with the configuration that the local holdfastd is running. If the subcommand is called as
 * `check-without-disks`, a missing shared disk is only a warning.
 */
#define CHECK_EXIT_ERRORS 2
int config_check_main(int argc, char **argv);
/*
 * The subcommand `diff` reads two configurations as {"from": TEXT, "to": TEXT} from standard input,
 * and prints {"differences": [LINE, ...]}.
 */
int config_diff_main(int argc, char **argv);
/*
 * The subcommand `install FILE [CONFIG]` validates FILE and replaces CONFIG with it, provided that
 * no agent is running.
 */
int config_install_main(int argc, char **argv);
/*
 * The subcommand `fence-agents` prints the table of known fence agents as {NAME: {"off", "version",
 * "behaviour", "advice"}, ...}.
 */
int fence_agents_main(int argc, char **argv);

/*
 * The subcommand `simulate [json] [OPTION=VALUE]...` takes the options of `holdfast simulate`, and
 * reads {"config": TEXT, "status": STATUS} from standard input.
 */
int simulate_main(int argc, char **argv);

/*
 * The subcommands `report`, `backup` and `restore` take the options of those commands, and "file",
 * as OPTION=VALUE. They return the exit codes of holdfast(8).
 */
int archive_report_main(int argc, char **argv);
int archive_backup_main(int argc, char **argv);
int archive_restore_main(int argc, char **argv);

#endif
