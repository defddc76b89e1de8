/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_SITES_H
#define HF_SIM_SITES_H

/*
 * Two clusters of three nodes, one of them active, that share a record in etcd
 * (docs/design/sites.md). Each cluster is a separate world, and both have the same true time.
 */

#include <stdbool.h>
#include <stdint.h>

struct core_action;
struct sim_event;
struct node;
struct schedule;
struct world;

/* Adapts a schedule so that its cluster is one of two sites. */
void schedule_make_site(struct schedule *s);
/*
 * Runs the schedule as the first site, like world_run_schedule(). The second site is generated from
 * the same seed.
 */
bool sim_sites_run(struct world *w, const struct schedule *s);
/* Sends the etcd request of CORE_ACTION_SITE. Its reply or timeout follows as an event. */
void sim_sites_send_etcd_request(struct world *w, struct node *n, const struct core_action *action);
void sim_sites_handle_event(struct world *w, const struct sim_event *e);
/* Checks that the two sites never serve the same group. */
void sim_sites_check_single_owner(struct world *w);

#endif
