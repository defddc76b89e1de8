/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of the holdfast command. */
#include "cli/cli.h"

#include <signal.h>

int main(int, char **argv)
{
	/*
	 * Reset SIGCHLD, because an inherited SIG_IGN would make the kernel discard the exit
	 * statuses of children.
	 */
	(void)signal(SIGCHLD, SIG_DFL);
	cli_main(argv, stdin, stdout, stderr);
}
