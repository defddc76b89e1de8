/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_VOLUMES_H
#define HF_AGENT_PEERS_VOLUMES_H

/*
 * This node's copies of replicated volumes (docs/volumes.md), seen from the agent.
 * `holdfast-volume watch` looks after them: it is told what the configuration wants and what the
 * core allows, and says what DRBD does, to the core and for the status. Nothing here waits for it.
 */

#include "agent/host.h"
#include "include/hb.h"
#include "include/volume.h"

struct volumes;
_must_check_ int volumes_new(struct daemon_context *ctx, const struct hb_keys *keys, struct volumes **ret);
/* `left`: in good order, so that other copies know that this one goes; waits for that, but not
 * long. */
struct volumes *volumes_free(struct volumes *volumes, bool left);
/* The key file was read again. */
void volumes_set_keys(struct volumes *volumes, const struct hb_keys *keys);
/* host->config is another one now. */
void volumes_reload(struct volumes *volumes);

/* CORE_ACTION_VOLUME. */
void volumes_apply_directive(struct volumes *volumes, const struct core_action *action);

/* What another site has to do with a volume that has a copy here: to be called again and again,
 * since only changes are told. `wanted`: programs of this site are to use it. */
void volumes_set_pair_state(struct volumes *volumes, const struct volume_pair *pair, bool wanted);
/* How its end here stands, on the node that has it promoted; NULL: that is not known. */
const struct volume_pair_report *volumes_get_pair_report(struct volumes *volumes, uint32_t id);

/* The volume is promoted here, and has got the data of its snapshot `back` (rule U14a). */
bool volumes_is_snapshot_restored(struct volumes *volumes, uint32_t id);

/* What was said last of the copy here, by the volume's id; NULL: nothing. */
const struct volume_report *volumes_get_report(const struct volumes *volumes, uint32_t id);
/* Snapshot `i` of the copy here of volume `id`; NULL: there are fewer. */
const struct volume_snapshot *volumes_get_snapshot(const struct volumes *volumes, uint32_t id,
					       size_t i);
/* Why nothing is known of any copy, since the program does not run; "": no such problem. */
const char *volumes_helper_error(const struct volumes *volumes);

/* `problem` is a sentence if it is not `good`. */
typedef void volumes_done_fn(void *userdata, bool good, const char *problem);
/* Carries out the order at the copy here; its kind and number are filled in. -errno: it is not
 * sent, and no answer follows. */
_must_check_ int volumes_send_command(struct volumes *volumes, const struct volume_command *command,
			       volumes_done_fn *done, void *userdata);
/* Nobody waits for these answers any more. */
void volumes_cancel_callbacks(struct volumes *volumes, const void *userdata);

/* A link to another node went down or came back. */
void volumes_links_changed(struct volumes *volumes, ha_time now);
ha_time volumes_deadline(const struct volumes *volumes);
void volumes_run_timers(struct volumes *volumes, ha_time now);

#endif
