/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_VOLUME_METHODS_H
#define HF_AGENT_DAEMON_STORAGE_VOLUME_METHODS_H

/* The daemon's methods for volumes. */

#include "agent/daemon/api/handler.h"

varlink_handler method_volume_step;

#endif
