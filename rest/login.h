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
 * These functions convert between login result bits and the exit status of the password-checking
 * process. The status encodes both the result and its bitwise complement, so that a stray exit(0)
 * or exit(1), for example in a PAM module, decodes as LOGIN_UNKNOWN and never as a success.
 */
int login_to_exit_status(uint32_t bits);
uint32_t login_from_exit_status(int status);

#endif
