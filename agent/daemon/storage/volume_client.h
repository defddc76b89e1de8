/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_VOLUME_CLIENT_H
#define HF_AGENT_DAEMON_STORAGE_VOLUME_CLIENT_H

/*
 * The daemon's side of the local replicas of volumes (docs/design/volumes.md). The helper
 * `holdfast-volume watch` manages the replicas. The daemon sends the helper the replica settings
 * and the core's decisions, such as whether a replica may connect to its peer. The helper reports
 * DRBD's state. Nothing here waits for the helper.
 */

#include "agent/daemon/context.h"
#include "include/hb.h"
#include "include/ipc/volume.h"

struct volumes;
_must_check_ int volumes_new(struct daemon_context *ctx, const struct hb_keys *keys,
			     struct volumes **ret);
/*
 * Frees `volumes` and returns NULL. `left` is true if the node has left the cluster gracefully. In
 * that case, this function first waits briefly for the local replicas to disconnect cleanly from
 * their peers.
 */
struct volumes *volumes_free(struct volumes *volumes, bool left);
/* Call this after the key file was reloaded. */
void volumes_set_keys(struct volumes *volumes, const struct hb_keys *keys);
/* Call this after a configuration change. */
void volumes_reload(struct volumes *volumes);

/*
 * Tells the helper whether a replica may connect to its peer, and whether it may write without the
 * peer (CORE_ACTION_VOLUME).
 */
void volumes_apply_directive(struct volumes *volumes, const struct core_action *action);

/*
 * Sets the desired state of a local volume's site replication. Call this repeatedly; only changes
 * are sent to the helper. `wanted` says that services at this site should use the volume.
 */
void volumes_set_pair_state(struct volumes *volumes, const struct volume_pair *pair, bool wanted);
/*
 * Returns the state of the local end of the volume's site replication, or NULL if it is unknown. It
 * is known only on the node where the volume is promoted.
 */
const struct volume_pair_report *volumes_get_pair_report(struct volumes *volumes, uint32_t id);

/*
 * Returns true if the volume is promoted here and the snapshot that was requested in
 * volume_pair.rollback has been restored (U14a).
 */
bool volumes_is_snapshot_restored(struct volumes *volumes, uint32_t id);

/* Returns the last report on the local replica of volume `id`, or NULL. */
const struct volume_report *volumes_get_report(const struct volumes *volumes, uint32_t id);
/* Returns snapshot `i` of the local replica of volume `id`, or NULL if `i` is out of range. */
const struct volume_snapshot *volumes_get_snapshot(const struct volumes *volumes, uint32_t id,
						   size_t i);
/* Returns why the helper is not running, or "". */
const char *volumes_helper_error(const struct volumes *volumes);

/*
 * Callback for the result of volumes_send_command(). If the command has failed, `problem` is the
 * error message.
 */
typedef void volumes_done_fn(void *userdata, bool good, const char *problem);
/*
 * Sends a command for the local replica to the helper, filling in its kind and number. Returns 0,
 * or -errno if the command was not sent; `done` is then not called.
 */
_must_check_ int volumes_send_command(struct volumes *volumes, const struct volume_command *command,
				      volumes_done_fn *done, void *userdata);
/* Cancels the callbacks with `userdata`. */
void volumes_cancel_callbacks(struct volumes *volumes, const void *userdata);

/* Call this when a link to another node went down or came back. */
void volumes_links_changed(struct volumes *volumes, ha_time now);
ha_time volumes_deadline(const struct volumes *volumes);
void volumes_run_timers(struct volumes *volumes, ha_time now);

#endif
