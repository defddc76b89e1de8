/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_SITE_H
#define HF_AGENT_API_SITE_H

/* Other clusters inside: site.c has what people ask for, peer.c what clusters tell each other. */

#include "agent/api/order.h"

#define SITE_SILENT_US (10 * USEC_PER_SEC) /* then a site counts as disconnected */

/* By name or id; -ENOENT. */
_must_check_ int site_find(const struct config *config, const char *name);
_must_check_ int site_by_id(const struct config *config, uint32_t id);
/* What is heard of the site `id`; a new entry if there is none. Never NULL. */
struct site_heard *site_heard(struct api *api, uint32_t id);
bool site_is_connected(const struct site_heard *heard, ha_time now);

/* What another site says of itself, into the configuration: name, addresses, port, uuid. */
_must_check_ int site_take(struct order *order, const struct config *config,
			   struct site_config *site);
/* Who asks, as the process has found by his key, of a site that is paired; -1: it is nobody, and
 * the call has been answered. */
int site_caller(const struct api *api, struct ctl_call *call);

/* ---- active.c: which of two sites is active ---- */

/* Adds what this cluster is to what it says of itself; takes in what the other one says. */
void active_tell(struct api *api, const struct site_config *site, json_t *say);
/* How long until it is to say that again. */
unsigned int active_pause_ms(const struct api *api);
/* The core hears the other site at once: another configuration may be in force afterwards. */
void active_heard(struct api *api, const struct site_config *site, const json_t *said);
/* What PeerDemote is to be called with now, for an order of here; NULL: nothing. */
json_t *active_say(struct api *api, const struct site_config *site);
/* Takes the other site's answer to PeerDemote. False: no such answer is awaited. */
bool active_answered(struct api *api, const struct site_config *site, const json_t *parameters);
void active_progress(struct api *api, ha_time now);
bool active_gone(struct api *api, const struct ctl_call *call);

/* ---- role_order.c: an order about the roles that the other site has to decide ---- */

/* `term`: of the role that it is to change; 0: of any. */
void role_order_ask(struct api *api, struct ctl_call *call, json_t *parameters, uint32_t term);
/* Ends the order, and returns its call, to be answered. NULL: there is none. */
struct ctl_call *role_order_end(struct api *api);
/* Asks the other site for a promotion that, as the core has found, only it can carry out. False:
 * the command is no such one. */
bool role_order_pass_on(struct api *api, struct ctl_call *call, const struct command *command,
			enum answer_code code);
/* Says why an order about the sites was refused. False: it is for a reason that any order has. */
bool role_order_refuse(const struct api *api, struct ctl_call *call, uint8_t kind,
		       enum answer_code code);

/* The answer to the key that somebody here uses (PeerPair), or why there is none. */
void site_answered(struct api *api, const json_t *parameters);

#endif
