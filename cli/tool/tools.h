/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TOOL_TOOLS_H
#define HF_CLI_TOOL_TOOLS_H

#include <err.h>
#include <sysexits.h>

/*
 * Exits if an allocation has failed; this program has nothing to clean up. Other fatal errors use
 * errx().
 */
static inline void *check_alloc(void *memory)
{
	if (!memory)
		err(EX_OSERR, "cannot go on");
	return memory;
}

/*
 * The subcommands of holdfast-tool. Each gets its own name as argv[0], and returns an exit code
 * from sysexits.h unless noted otherwise.
 */

/*
 * check FILE [--print|--json|--file|"" [PRESENT]]: every problem on standard error as "file:line:
 * error: text", the time budget on standard output; with --print the resolved configuration
 * instead, with --json one object with all of it, with --file the same without asking this machine.
 * PRESENT: a file with what holdfastd here runs with. Called as "check-without-disks", it only
 * warns of a shared disk that does not exist.
 */
#define CHECK_EXIT_ERRORS 2
int config_check_main(int argc, char **argv);
/*
 * diff reads {"from": TEXT, "to": TEXT} from standard input and prints {"differences": [LINE,
 * ...]}.
 */
int config_diff_main(int argc, char **argv);
/*
 * remove reads {"text": TEXT, "node": NAME} from standard input and prints {"text": TEXT} without
 * that node.
 */
int edit_remove_node_main(int argc, char **argv);
/*
 * storage reads {"text": TEXT, "storage": "GROUP" or "GROUP/POOL"} and prints the text with that
 * volume storage. The result is "" if TEXT already has it or cannot have volumes.
 */
int edit_set_storage_main(int argc, char **argv);
/* group reads {"text": TEXT, "group": ENTRY} and prints the text with that group added. */
int edit_add_group_main(int argc, char **argv);
/*
 * install FILE [CONFIG] validates FILE and replaces CONFIG with it, provided that no agent is
 * running.
 */
int config_install_main(int argc, char **argv);

/*
 * simulate [json] [OPTION=VALUE]... takes the options of `holdfast simulate`, and reads {"config":
 * TEXT, "status": STATUS} from standard input.
 */
int simulate_main(int argc, char **argv);

#endif
