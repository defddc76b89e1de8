/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_HTTPS_HOST_H
#define HF_FENCE_AGENTS_HTTPS_HOST_H

/* Converts the parameters `ip` and `ipport` to the host part of a URL, without any I/O. */

#include "fence/agents/agent_main.h"

#define HTTPS_HOST_SIZE 280 /* size of the string "host:port" */

/* `ip` is a hostname or an address. Returns 0, or a permanent error if it is malformed. */
_must_check_ int https_format_host(const char *ip, unsigned int port, char ret[HTTPS_HOST_SIZE],
				   struct fence_error *error);

#endif
