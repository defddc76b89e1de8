/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_SITES_H
#define HF_SIM_SITES_H

/*
 * Two clusters of three nodes, of which one is active, with a record in etcd between them
 * (docs/sites.md). Each is a world of its own; both see the same true time.
 */

#include <stdbool.h>
#include <stdint.h>

struct core_action;
struct sim_event;
struct node;
struct schedule;
struct world;

/* What makes a cluster one of the two. */
void schedule_make_site(struct schedule *s);
/* As world_run(), of the first one; the other one follows from the same seed. */
bool sim_sites_run(struct world *w, const struct schedule *s);
void sim_sites_send_etcd_request(struct world *w, struct node *n, const struct core_action *action);
void sim_sites_handle_event(struct world *w, const struct sim_event *e);
/* Never do both answer for a group. */
void sim_sites_check_single_owner(struct world *w);

#endif
