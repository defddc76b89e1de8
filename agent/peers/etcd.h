/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_ETCD_H
#define HF_AGENT_PEERS_ETCD_H

/* The agent's hold on the process that asks etcd which site is active (include/etcd.h). It runs
 * where the configuration has an etcd, and another site is paired. */

#include "agent/host.h"
#include "include/etcd.h"

struct etcd_link;
struct site_process;

_must_check_ int etcd_link_new(struct host *host, const struct site_process *sites,
			       struct etcd_link **ret);
struct etcd_link *etcd_link_free(struct etcd_link *link);
/* host->config is another one now, or the key of the cluster. */
void etcd_link_reload(struct etcd_link *link);
ha_time etcd_link_deadline(const struct etcd_link *link);
void etcd_link_dispatch(struct etcd_link *link, ha_time now);

/* In holdfast-work (agent/files_main.c), for it waits: one round that writes nothing. */
bool etcd_answers(const struct config *config, char why[static ETCD_TEXT_SIZE]);
/* `settings` has `writer` and `secret`; the rest is filled in, and all is wiped afterwards. */
_must_check_ int etcd_send_settings(int fd, const struct config *config,
				    struct etcd_settings *settings);

/* CORE_ACTION_SITE. */
void etcd_link_round(struct etcd_link *link, const struct core_action *action);

/* What was heard last; `text`: what is wrong, or "". */
const struct etcd_reply *etcd_link_reply(const struct etcd_link *link);

/* Switches failover by itself off, or on again, at both sites (rule Z8). The callback comes once:
 * `problem` NULL: done. -EBUSY: another one is under way; -ENOTCONN: the process does not run. */
typedef void etcd_link_done(void *userdata, const char *problem);
_must_check_ int etcd_link_set_off(struct etcd_link *link, bool off, etcd_link_done *done,
				   void *userdata);

#endif
