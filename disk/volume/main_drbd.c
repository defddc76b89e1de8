/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-drbd is DRBD's usermode helper. The kernel runs it through a link in the run directory
 * of the volumes. Requests about resources that are not ours are passed on to drbdadm.
 */
#include "include/proc.h"
#include "disk/volume/drbd_helper.h"

#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define DRBDADM	   "/sbin/drbdadm"
#define KEEP_US	   (10 * USEC_PER_SEC)
#define EXIT_USAGE 64

/*
 * Takes a snapshot of the replica's last consistent state, if there is space, before the peer or
 * the other site overwrites it in a resync (U14). A failure is ignored, because it must not prevent
 * the resync.
 */
static void snapshot_before_resync(const char *directory, uint32_t id, bool site)
{
	char program[PATH_MAX], id_arg[24], path[PATH_MAX + sizeof "directory="];
	char keep_copy[] = "keep", keep_site[] = "keep-site";
	char *argv[] = {program, site ? keep_site : keep_copy, id_arg, path, NULL};
	const struct proc_program keep = {
		.argv = argv, .env = environ, .shares_process_group = true, .timeout_us = KEEP_US};
	struct proc_watch watch;

	if (program_find_executable(VOLUME_PROGRAM, program) < 0)
		return;
	(void)snprintf(id_arg, sizeof id_arg, "id=%u", id);
	(void)snprintf(path, sizeof path, "directory=%s", directory);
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
