/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_ONCE_H
#define HF_AGENT_ONCE_H

/*
 * What holdfastd does once, and no running agent needs, is done by another program
 * (docs/decisions/024-once.md). It takes the place of a process of holdfastd:
 *
 *   holdfast-once --hand-over FORM CONFIG
 *   holdfast-once --reset-state FORM CONFIG EPOCH INCARNATION LEASE
 *   holdfast-once --script ...        agent/api/script.h
 *   holdfast-once --fence ... test    include/fence.h
 *
 * FORM is resume_form() of that holdfastd: the program judges in its name whether it could go on.
 * An agent that was not handed over yet starts scripts and tests by a newer program, so their
 * arguments must stay as they are. So must those by which an agent that starts has a text checked:
 *
 *   holdfast-once --check NAME        the text is its input, config_report_to_lines() its output
 */

#include <inttypes.h>

#define ADMIN_PROGRAM   "holdfast-once"
#define ABI_HASH_FORMAT      "%016" PRIx64
#define ABI_HASH_SIZE 17

/* The agent that runs here ends for one of this build, which goes on where it was: the groups keep
 * running. `config`: the hash of the file, which that one will read. -errno. */
int hot_restart_running_daemon(const char *run_directory, uint64_t config);

#endif
