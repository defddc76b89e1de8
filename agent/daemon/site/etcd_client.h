/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_SITE_ETCD_CLIENT_H
#define HF_AGENT_DAEMON_SITE_ETCD_CLIENT_H

/*
 * Supervises the helper process that asks etcd which site is active (include/ipc/etcd.h). The
 * helper runs only if etcd is configured and another site is paired.
 */

#include "agent/daemon/context.h"
#include "include/ipc/etcd.h"

struct etcd_client_process;
struct site_client;

_must_check_ int etcd_client_process_new(struct daemon_context *ctx,
					 const struct site_client *sites,
					 struct etcd_client_process **ret);
struct etcd_client_process *etcd_client_process_free(struct etcd_client_process *etcd);
/* Call this after the configuration or the cluster key has changed. */
void etcd_client_reload(struct etcd_client_process *etcd);
ha_time etcd_client_deadline(const struct etcd_client_process *etcd);
void etcd_client_run_timers(struct etcd_client_process *etcd, ha_time now);

/*
 * Executes CORE_ACTION_SITE: asks the helper to read, and possibly write, the etcd record that says
 * which site is active.
 */
void etcd_client_start_cycle(struct etcd_client_process *etcd, const struct core_action *action);

/* Returns the helper's last reply. Its `text` describes a problem with etcd, or is "". */
const struct etcd_reply *etcd_client_last_reply(const struct etcd_client_process *etcd);

/*
 * etcd_client_set_failover_off() disables or enables automatic failover at both sites (Z8). It
 * calls `done` once, with `problem` NULL on success. Returns -EBUSY if such a change is in
 * progress, or -ENOTCONN if the process is not running.
 */
typedef void etcd_client_done_fn(void *userdata, const char *problem);
_must_check_ int etcd_client_set_failover_off(struct etcd_client_process *etcd, bool off,
					      etcd_client_done_fn *done, void *userdata);

#endif
