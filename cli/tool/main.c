/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-tool performs the file operations of holdfast(8). The first argument selects the
 * subcommand.
 */
#include "agent/helpers/observer/observer.h"
#include "agent/operations/steps/steps.h"
#include "cli/tool/tools.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const struct {
	const char *word;
	int (*run)(int argc, char **argv);
} tools[] = {
	{"check", config_check_main},
	{"check-without-disks", config_check_main},
	{"diff", config_diff_main},
	{"install", config_install_main},
	{"simulate", simulate_main},
	{"report", archive_report_main},
	{"backup", archive_backup_main},
	{"restore", archive_restore_main},
	{"fence-agents", fence_agents_main},
	{"unit", unit_step_main},
	{"containers", container_check_main},
	{"copy-stamp", timer_copy_stamp_main},
	{"copy", migrate_copy_main},
	{"observe", observer_main},
	{"follow", follower_main},
};

int main(int argc, char **argv)
{
	log_set_name("holdfast");
	log_set_output(stderr);
	program_invocation_short_name = (char *)"holdfast"; /* Prefix of errx() messages. */
	if (file_ensure_stdio_open() < 0)
		return EX_OSERR;
	for (size_t i = 0; argc > 1 && i < sizeof tools / sizeof *tools; i++)
		if (strcmp(argv[1], tools[i].word) == 0)
			return tools[i].run(argc - 1, argv + 1);
	(void)fputs("holdfast-tool is an internal helper of holdfast(8); do not run it directly\n",
		    stderr);
	return EX_USAGE;
}
