/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_LOGIN_H
#define HF_REST_LOGIN_H

/* The process that asks PAM about one user. A module may hang, sleep or crash in it. */

#include "rest/keeper.h"

/* enum login_answer_bits. Blocks. The password is wiped. */
uint32_t login_check_password(const struct rest_config *config, struct login_request *question);

/*
 * The bits as an exit status, and back. It holds them twice, so that the status of a module that
 * ends the process, of a shell or of a sanitizer is no answer: LOGIN_UNKNOWN.
 */
int login_to_exit_status(uint32_t bits);
uint32_t login_from_exit_status(int status);

#endif
