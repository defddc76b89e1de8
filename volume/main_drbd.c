/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-drbd: the kernel runs it for DRBD, by a link in the folder of our volumes. What it asks
 * about others' resources is for drbdadm, as if we were not there. */
#include "include/proc.h"
#include "volume/helper.h"

#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define DRBDADM	   "/sbin/drbdadm"
#define KEEP_US	   (10 * USEC_PER_SEC)
#define EXIT_USAGE 64

/* The other copy, or site, is about to overwrite this one: its last whole state is kept (U14), if
 * there is room. That must not keep it from being brought up to date. */
static void snapshot_before_resync(const char *directory, uint32_t id, bool site)
{
	char program[PATH_MAX], id_arg[24], path[PATH_MAX + 8];
	char keep_copy[] = "keep", keep_site[] = "keep-site";
	char *argv[] = {program, site ? keep_site : keep_copy, id_arg, path, NULL};
	const struct proc_program keep = {
		.argv = argv, .env = environ, .shares_process_group = true, .timeout_us = KEEP_US};
	struct proc_watch watch;

	if (program_find_executable(VOLUME_PROGRAM, program) < 0)
		return;
	(void)snprintf(id_arg, sizeof id_arg, "id=%u", id);
	(void)snprintf(path, sizeof path, "folder=%s", directory);
	proc_watch_start(&watch, &keep, NULL);
	proc_watch_wait(&watch);
}

int main(int argc, char **argv)
{
	char directory[PATH_MAX];
	char *slash;
	uint32_t id;
	bool site;
	int r;

	if (argc < 3 || !strchr(argv[0], '/')) {
		(void)fputs("The kernel runs holdfast-drbd for DRBD: see holdfast.conf(5).\n",
			    stderr);
		return EXIT_USAGE;
	}
	(void)snprintf(directory, sizeof directory, "%s", argv[0]);
	slash = strrchr(directory, '/');
	*slash = '\0';
	r = drbd_helper_handle_request(directory, argv[1], argv[2], &id, &site);
	if (r == -ENOENT) {
		argv[0] = (char[]){DRBDADM};
		(void)execv(DRBDADM, argv);
		return 1;
	}
	if (strcmp(argv[1], "before-resync-target") == 0)
		snapshot_before_resync(directory, id, site);
	return r;
}
