/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_DISK_COPY_H
#define HF_AGENT_DAEMON_NODE_DISK_COPY_H

#include "include/config.h"

/*
 * Checks that this machine was not booted from a copy of the disk of a running node (P8), and
 * records its MAC addresses for the next start. Call this before the first heartbeat is sent; it
 * may block. Returns 0, or -EPERM after logging that the original is running.
 */
_must_check_ int disk_copy_check(const struct config *config, uint8_t self);

#endif
