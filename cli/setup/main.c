/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of holdfast-setup. */
#include "cli/setup/internal.h"

#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/secret.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>

/* Appends the system directories to PATH, which lacks them in a root shell opened by su(1). */
static void append_system_dirs_to_path(void)
{
	const char *path = getenv("PATH");
	char text[4096];

	(void)snprintf(text, sizeof text, "%s%s/usr/sbin:/usr/bin:/sbin:/bin", path ? path : "",
		       path && *path ? ":" : "");
	(void)setenv("PATH", text, 1);
}

int main(int argc, char **argv)
{
	struct setup_options options = {.argv = argv + (argc > 1 ? 2 : 1)};
	const char *command = argc > 1 ? argv[1] : "";

	log_set_name("holdfast");
	log_set_output(stderr);
	if (file_ensure_stdio_open() < 0)
		return EX_OSERR;
	secret_harden_process();
	if (strcmp(command, "tunnel") == 0)
		return tunnel_main();
	/* Other services must be able to enter the directory even if root has a stricter umask. */
	(void)umask(022);
	(void)signal(SIGPIPE, SIG_IGN);
	append_system_dirs_to_path();
	options.interactive = isatty(STDIN_FILENO) && !setup_get_option(&options, "yes");
	if (strcmp(command, "setup") == 0)
		return setup_main(&options);
	if (strcmp(command, "join") == 0)
		return join_main(&options);
	if (strcmp(command, "replace") == 0)
		return node_replace_main(&options);
	if (strcmp(command, "add") == 0)
		return node_add_main(&options);
	if (strcmp(command, "authority") == 0)
		return authority_renew_main(&options);
	if (strcmp(command, "ticket") == 0)
		return witness_ticket_main(&options);
	(void)fputs("holdfast-setup is an internal helper of holdfast(8); do not run it directly\n",
		    stderr);
	return EX_USAGE;
}
