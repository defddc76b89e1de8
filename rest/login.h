/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_LOGIN_H
#define HF_REST_LOGIN_H

/*
 * Checks one login with PAM. This runs in a separate process because a PAM module may hang, sleep
 * or crash.
 */

#include "rest/privsep.h"

/* Returns a mask of enum login_result_bits. Blocks, and wipes the password. */
uint32_t login_check_password(const struct rest_config *config, struct login_request *question);

/*
 * These functions convert between login result bits and the exit status of the checking process.
 * The status holds the result and its complement, so that an exit caused by a PAM module, a shell
 * or a sanitizer decodes as LOGIN_UNKNOWN.
 */
int login_to_exit_status(uint32_t bits);
uint32_t login_from_exit_status(int status);

#endif
