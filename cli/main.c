/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/cli.h"

int main(int, char **argv)
{
	cli_run(argv, stdin, stdout, stderr);
}
