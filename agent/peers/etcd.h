/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_ETCD_H
#define HF_AGENT_PEERS_ETCD_H

/* The agent's hold on the process that asks etcd which site is active (include/etcd.h). It runs
 * where the configuration has an etcd, and another site is paired. */

#include "agent/host.h"
#include "include/etcd.h"

struct etcd_client_process;
struct site_client;

_must_check_ int etcd_client_process_new(struct daemon_context *ctx, const struct site_client *sites,
			       struct etcd_client_process **ret);
struct etcd_client_process *etcd_client_process_free(struct etcd_client_process *link);
/* host->config is another one now, or the key of the cluster. */
void etcd_client_reload(struct etcd_client_process *link);
ha_time etcd_client_deadline(const struct etcd_client_process *link);
void etcd_client_run_timers(struct etcd_client_process *link, ha_time now);

/* In holdfast-work (agent/files_main.c), for it waits: one round that writes nothing. */
bool etcd_is_reachable(const struct config *config, char errmsg[static ETCD_TEXT_SIZE]);
/* `settings` has `writer` and `secret`; the rest is filled in, and all is wiped afterwards. */
_must_check_ int etcd_send_settings(int fd, const struct config *config,
				    struct etcd_settings *settings);

/* CORE_ACTION_SITE. */
void etcd_client_start_cycle(struct etcd_client_process *link, const struct core_action *action);

/* What was heard last; `text`: what is wrong, or "". */
const struct etcd_reply *etcd_client_last_reply(const struct etcd_client_process *link);

/* Switches failover by itself off, or on again, at both sites (rule Z8). The callback comes once:
 * `problem` NULL: done. -EBUSY: another one is under way; -ENOTCONN: the process does not run. */
typedef void etcd_client_done_fn(void *userdata, const char *problem);
_must_check_ int etcd_client_set_failover_off(struct etcd_client_process *link, bool off, etcd_client_done_fn *done,
				   void *userdata);

#endif
