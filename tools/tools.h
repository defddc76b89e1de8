/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TOOLS_TOOLS_H
#define HF_TOOLS_TOOLS_H

#include <err.h>
#include <sysexits.h>

/* The end of memory is the end of the program, which holds nothing that must be put in order. Other
 * errors that cannot be mended end it by errx(). */
static inline void *check_alloc(void *memory)
{
	if (!memory)
		err(EX_OSERR, "cannot go on");
	return memory;
}

/* What holdfast-tool can do. Each gets its own word as argv[0] and returns an exit code, one of
 * sysexits.h where nothing else is said. */

/*
 * check FILE [--print|--json|--file|"" [PRESENT]]: every problem on standard error as "file:line:
 * error: text", the time budget on standard output; with --print the resolved configuration
 * instead, with --json one object with all of it, with --file the same without asking this machine.
 * PRESENT: a file with what holdfastd here runs with. Called as "check-without-disks", it only
 * warns of a shared disk that does not exist.
 */
#define CHECK_EXIT_ERRORS 2
int config_check_main(int argc, char **argv);
/* diff: {"from": TEXT, "to": TEXT} from standard input, {"differences": [LINE, ...]} as answer. */
int config_diff_main(int argc, char **argv);
/* remove: {"text": TEXT, "node": NAME} from standard input, {"text": TEXT} without it as answer. */
int edit_remove_node_main(int argc, char **argv);
/* storage: {"text": TEXT, "storage": "GROUP" or "GROUP/POOL"}: with these for volumes; "": TEXT has
 * them, or cannot have volumes. */
int edit_set_storage_main(int argc, char **argv);
/* group: {"text": TEXT, "group": ENTRY}: with one more group. */
int edit_add_group_main(int argc, char **argv);
/* install FILE [CONFIG]: a checked file takes the place of CONFIG where no agent runs. */
int config_install_main(int argc, char **argv);

/* simulate [json] [OPTION=VALUE]...: the options of `holdfast simulate`. Reads {"config": TEXT,
 * "status": STATUS} from standard input. */
int simulate_main(int argc, char **argv);

#endif
