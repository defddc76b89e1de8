/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_ALERT_SETTINGS_H
#define HF_AGENT_DAEMON_ALERT_SETTINGS_H

#include "include/config.h"

/*
 * Writes the recipients of alerts to the file "alerts" beside the daemon's socket, or removes it if
 * there are none. systemd runs holdfast-notify while that file exists (docs/design/alerts.md).
 */
void alert_settings_publish(const struct config *config);

#endif
