/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_STEPS_H
#define HF_AGENT_OPERATIONS_STEPS_STEPS_H

/*
 * The subcommands of holdfast-tool that holdfastd and systemd run on a node. Each gets its own name
 * as argv[0], and returns an exit code from sysexits.h.
 */

/*
 * The subcommand `unit` reads the parameters of the method UnitStep, and prints its output
 * (step.c).
 */
int unit_step_main(int argc, char **argv);
/*
 * The subcommand `containers UNIT` fails if no container of the unit runs, or if one is paused or
 * has ended with an error. Monitors in users' configurations call it, so it must stay compatible.
 */
int container_check_main(int argc, char **argv);
/* `copy-stamp SOCKET UNIT` advances the stamp of a timer to that of the other nodes (G39d). */
int timer_copy_stamp_main(int argc, char **argv);
/*
 * `copy` copies a directory to a disk or volume, or deletes that copy. $COPY has the input of the
 * step "begin-copy".
 */
int migrate_copy_main(int argc, char **argv);
/* `follow` keeps the files of standbys in step (include/ipc/follower.h). */
int follower_main(int argc, char **argv);

#endif
