/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of the holdfast command. */
#include "cli/cli.h"

#include <signal.h>

int main(int, char **argv)
{
	(void)signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would discard exit statuses */
	cli_main(argv, stdin, stdout, stderr);
}
