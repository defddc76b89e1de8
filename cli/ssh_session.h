/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_SSH_SESSION_H
#define HF_CLI_SSH_SESSION_H

/* Commands that are entered over SSH to a floating IP, which the command itself may move. */

#include "cli/cli.h"

/*
 * If this process belongs to such a session, prints a warning and blocks SIGHUP and SIGPIPE, so
 * that the command can finish without its terminal. Does nothing if holdfastd does not answer.
 */
void ssh_session_prepare_for_loss(struct cli *cli);
/* Returns whether that session has ended. Always false if no warning was printed. */
bool ssh_session_is_lost(const struct cli *cli);

#endif
