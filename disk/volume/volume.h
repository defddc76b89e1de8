/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_VOLUME_VOLUME_H
#define HF_DISK_VOLUME_VOLUME_H

/*
 * Operations on the local replica of one volume. Each function runs the tools of LVM, DRBD and the
 * device mapper in sequence, each with a timeout. Unless stated otherwise, a bool result is false
 * on failure, with the reason in `errmsg`.
 */

#include "include/ipc/disk.h"
#include "include/proc.h"
#include "include/ipc/volume.h"
#include "disk/volume/drbd_events.h"

#define ADDRESS_SIZE 72

/*
 * A volume, mostly in the form of the strings that are passed to the tools. The names of the fields
 * from `id` to `site_secret`, except `size`, are the keys of the settings file and must not change.
 */
struct volume {
	char id[12];
	char name[NAME_SIZE];
	char bytes[24];
	char group[VOLUME_LVM_SIZE], pool[VOLUME_LVM_SIZE];
	char here[ADDRESS_SIZE], there[ADDRESS_SIZE]; /* local and peer address, in DRBD's syntax */
	char peer[NAME_SIZE];			      /* the other node */
	char secret[VOLUME_LVM_SIZE];
	uint64_t size;	/* `bytes` as a number */
	char moved[24]; /* number of the move that brought this replica here (U17); "0": none */
	char first[2];	/* "1" on exactly one of the two nodes */
	char link[4];	/* saved for the next daemon */
	/* Site replication, from struct volume_pair. Flags are "1" if set. */
	char told[2];		     /* holdfastd has sent these settings */
	char pair[VOLUME_PAIR_SIZE]; /* "": not paired */
	char serves[2], sync[2], wait[2], discard[2], site_first[2];
	char site_secret[VOLUME_LVM_SIZE];
	/* Derived from the above. */
	char resource[24];   /* "hf-7", also the name of the logical volume */
	char minor[12];	     /* of the DRBD device */
	char device[24];     /* /dev/drbd7207 */
	char backing[160];   /* /dev/vg0/hf-7 */
	char dm_name[48];    /* device-mapper name of the public device */
	char directory[128]; /* VOLUME_RUN_SUBDIR below the run directory */
	/* describes the inter-site resource; see volume_make_site_resource() */
	bool is_site_resource;
};

/* ---- The settings file of each volume, written by `holdfast-volume watch` ---- */

void volume_init_from_settings(const struct volume_settings *settings,
			       const struct volume_pair *pair, const char *directory,
			       struct volume *ret);
/*
 * Describes the inter-site resource "hf-7-site" as a volume, so that the DRBD functions work on it
 * too. Its backing device belongs to the device mapper.
 */
void volume_make_site_resource(const struct volume *volume, struct volume *ret);
/* Writes the settings file. Returns 0 or -errno. */
_must_check_ int volume_write_settings(const struct volume *volume);
/*
 * Reads the settings file. With -ENOENT, only the fields that follow from the ID and the name are
 * set.
 */
_must_check_ int volume_read_settings(const char *directory, const char *id, const char *name,
				      struct volume *ret);
void volume_remove_run_files(const struct volume *volume);
/* The stop marker exists if a stop has begun, has not succeeded, and no start has followed. */
void volume_set_stop_marker(const struct volume *volume, bool stopping);
bool volume_has_stop_marker(const struct volume *volume);
/* Whether the stop marker exists and no process is working on the volume. */
bool volume_is_stop_abandoned(const char *directory, uint32_t id);
/* Records that the inter-site resource belongs to the current pair. Returns 0 or -errno. */
_must_check_ int volume_record_pair_uuid(const struct volume *volume);
/* Returns false if the inter-site resource was created for another pair. */
bool volume_pair_uuid_matches(const struct volume *volume);

/* ---- Locks and tools ---- */

struct volume_op {
	const struct volume *v;
	/*
	 * Each tool gets the lock as its standard input. The next holder therefore knows that no
	 * tool of an earlier, possibly killed, process is still running in the kernel.
	 */
	int lock;
	/*
	 * Replaces `lock` for tools that may block on the volume's writes. A step that unblocks
	 * them (`unfreezes`) does not take this lock, which would deadlock (U9c).
	 */
	int io_lock;
	bool unfreezes;
	/*
	 * The step ends the wait for the other site (Y9). Its tools may hang in the replicas below,
	 * so they get io_lock as usual, but run without it if another process holds it.
	 */
	bool unfreezes_site;
	bool timed_out;		     /* the last tool was killed by its timeout */
	bool force;		     /* proceed even if data are lost */
	const char *path;	     /* where to mount a snapshot; may be NULL */
	char errmsg[PROC_TEXT_SIZE]; /* describes the last failure */
	/* names the processes that a stop has terminated; "": none */
	char killed_text[PROC_TEXT_SIZE];
	char output[16384]; /* of the last tool, NUL-terminated */
};

/* Takes the locks of the volume, waiting for at most `limit_us`. */
bool volume_op_lock(struct volume_op *work, uint64_t limit_us);
void volume_op_unlock(struct volume_op *work);

#define TOOL_TIMEOUT_US	     (10 * USEC_PER_SEC) /* for one tool; the next is for slow ones */
#define TOOL_LONG_TIMEOUT_US (60 * USEC_PER_SEC)

/*
 * The option with the shared secret. A command that contains it is sent over netlink, without
 * running a program.
 */
#define DRBD_SECRET "--shared-secret="
/* Runs a tool. Returns its exit status or -errno, like proc_run_command(). */
int volume_op_run_tool(struct volume_op *work, uint64_t limit_us, const char *const argv[]);
/*
 * Runs a tool, and returns true if it exits with 0. Otherwise `errmsg` is the prefix plus the
 * tool's reason.
 */
bool volume_op_run_checked(struct volume_op *work, const char *error_prefix,
			   const char *const argv[]);
#define ARGV(...)		  ((const char *const[]){__VA_ARGS__, NULL})
#define RUN_TOOL(work, what, ...) volume_op_run_checked(work, what, ARGV(__VA_ARGS__))
/* Formats `errmsg`, and returns false. */
bool volume_op_fail(struct volume_op *work, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* ---- DRBD commands over netlink ---- */

/*
 * Executes "drbdsetup connect" or "drbdsetup net-options" without passing the secret to another
 * program. Returns an exit status.
 */
int drbd_netlink_main(int argc, char **argv);

/* ---- DRBD ---- */

bool drbd_is_version_84(void);
/* Queries the full state of the resource. */
bool drbd_query_state(struct volume_op *work, struct drbd_state *ret);
/*
 * Faster, but leaves out `split`, `idle` and `behind_kib`. `frozen` is also set if an administrator
 * has suspended I/O.
 */
bool drbd_query_state_fast(struct volume_op *work, struct drbd_state *ret);
/*
 * Sets *ret if there is a bitmap UUID, which means that the replica was written without its peer
 * (U8).
 */
bool drbd_is_ahead(struct volume_op *work, const struct drbd_state *state, bool *ret);
/* Only for a replica that holds no data yet. */
bool drbd_create_metadata(struct volume_op *work);
/*
 * Checks whether the inter-site metadata belong to this pair; if not, all data must be copied
 * again. Returns 1 if they do, 0 if not, or -1 on error.
 */
int drbd_check_pair_metadata(struct volume_op *work);
bool drbd_tag_metadata_with_pair(struct volume_op *work);
/* Brings the resource up with its disk, but does not connect it. */
bool drbd_bring_up(struct volume_op *work);
bool drbd_take_down(struct volume_op *work);
/* With `discard`, this replica is overwritten regardless of its contents. */
bool drbd_connect(struct volume_op *work, bool discard);
/*
 * With `force`, the peer is not informed. Without it, the peer may continue standalone, and this
 * replica becomes outdated.
 */
bool drbd_disconnect(struct volume_op *work, bool force);
/* Disconnects if the connection uses other addresses than the configured ones. */
bool drbd_disconnect_if_readdressed(struct volume_op *w);
bool drbd_promote(struct volume_op *work, bool force);
bool drbd_demote(struct volume_op *work);
/* Whether the metadata were just created, and the replica has never met a peer. */
bool drbd_has_fresh_metadata(struct volume_op *work);
/*
 * Selects synchronous replication to the other site if the pair is configured so, or with
 * `force_sync`.
 */
bool drbd_set_protocol(struct volume_op *work, bool force_sync);
/* Sets whether writes block while the other site is disconnected (Y9). */
bool drbd_set_fencing_policy(struct volume_op *work);
/* Waits a few seconds for the connection. */
bool drbd_wait_connected(struct volume_op *work);
/*
 * Ensures that the other site has all writes on its disk. The volume must have no active writers.
 */
bool drbd_flush_to_remote_site(struct volume_op *work);
/*
 * Waits until another party has closed the connection, because disconnecting from here may hang
 * (Y3c).
 */
bool drbd_wait_disconnected(struct volume_op *work);
/* Lets the blocked writes complete. */
bool drbd_resume_io(struct volume_op *work);
/* The same for writes that must not persist: the disk is detached first (U7). */
bool drbd_detach_and_resume_io(struct volume_op *work);
/* Declares two empty, connected replicas consistent. */
bool drbd_skip_initial_sync(struct volume_op *work);
/* DRBD 8.4: begins a full resync to the peer. */
bool drbd_invalidate_peer(struct volume_op *work);
/* DRBD 8.4, while disconnected: makes the generation UUIDs show standalone writes. */
bool drbd_new_current_uuid(struct volume_op *work);
/* On the promoted node: grows the device as far as both replicas allow. */
bool drbd_resize(struct volume_op *work);

/* ---- LVM ---- */

/* Returns `bytes` plus the size of the metadata of one DRBD resource (U1). */
uint64_t volume_size_with_metadata(uint64_t bytes);
#define LVM_SIZES 32
/* Returns all sizes that the volume has had. */
bool lvm_get_size_history(struct volume_op *work, uint64_t ret[static LVM_SIZES], size_t *ret_n);

/* Creates the replica, completes an interrupted creation, or enlarges it. */
bool lvm_ensure_replica(struct volume_op *work);
/* Sets *ret if lvm_ensure_replica() will write new metadata over an old replica. */
bool lvm_invalidate_old_replica(struct volume_op *work, bool *ret);
/* Whether the volume group has enough space to enlarge the volume to `bytes`. */
bool lvm_has_space_to_grow(struct volume_op *w, uint64_t bytes);
#define LVM_PATH 200
/* Removes the replica with all its snapshots. */
bool lvm_remove_replica(struct volume_op *work);
bool lvm_create_snapshot(struct volume_op *work, const char *name);
bool lvm_remove_snapshot(struct volume_op *work, const char *name);
/* Returns the size of the volume when the snapshot was made, or 0 if that is not recorded. */
bool lvm_get_snapshot_size(struct volume_op *work, const char *name, uint64_t *ret);
/* Activates a snapshot, and returns its device in `ret`. */
bool lvm_activate_snapshot(struct volume_op *work, const char *name, char ret[static LVM_PATH]);
/* Prints lines "snapshot NAME SECONDS BYTES" to standard output. */
bool lvm_print_snapshots(struct volume_op *work);
/*
 * Returns the size and free space of the volume group or thin pool, or false if they are unknown.
 */
bool lvm_get_free_space(struct volume_op *work, uint64_t *ret_bytes, uint64_t *ret_free);

/* ---- The public device (U1) ---- */

bool dm_device_exists(const struct volume *volume);
/*
 * Whether the link below VOLUME_DEVICES exists: the device was published, and not withdrawn since.
 */
bool dm_device_is_published(const struct volume *volume);
/*
 * Maps the public device onto this DRBD device, even while it is in use. `capacity_kib` is DRBD's
 * size, or 0 if unknown.
 */
bool dm_device_map_and_publish(struct volume_op *work, uint64_t capacity_kib);
/* The same, without creating the public link. */
bool dm_device_map(struct volume_op *work, uint64_t capacity_kib);
/* Removes the public device, and terminates its users; with `urgent`, at once. */
bool dm_device_remove(struct volume_op *work, bool urgent);
bool dm_device_grow(struct volume_op *work);
/*
 * Calls `act` until it succeeds, and terminates the processes that have the device `path` open.
 * Fails if the kernel uses the device, or if it does not exist.
 */
bool dm_device_retry_killing_users(struct volume_op *work, const char *path, bool urgent,
				   bool (*act)(struct volume_op *work));
/* Resumes writes that a killed dm_device_suspend_for_snapshot() has left suspended. */
void dm_device_resume_if_abandoned(struct volume_op *work);
/* Suspends writes until standard input is closed, for at most 2 s (U14). Returns an exit status. */
int dm_device_suspend_for_snapshot(struct volume_op *work);
#define DM_PATH_SIZE 80
void dm_device_path(const struct volume *volume, char ret[static DM_PATH_SIZE]);

/* ---- The inter-site resource, below the public device (Y3 to Y9) ---- */

/*
 * Applies the latest site replication settings on the node where the volume is promoted, and
 * creates or removes the public device accordingly. `lower` is the state of the local replica.
 */
bool site_apply_pair_settings(struct volume_op *work, const struct drbd_state *lower);
/* Whether the volume has its device and no site replication, so that there is nothing to set up. */
bool site_needs_no_setup(const struct volume *volume);
/* Takes the inter-site resource down. No device may be stacked on it any more. */
bool site_remove_resource(struct volume_op *work, bool urgent);
/* Queries the state of the inter-site resource, if it exists. */
bool site_query_drbd(struct volume_op *work, struct drbd_state *ret, bool *ret_ahead);
bool site_connect_resource(struct volume_op *work);
bool site_disconnect_resource(struct volume_op *work);
/*
 * Like drbd_flush_to_remote_site() and drbd_wait_disconnected(), if the inter-site resource exists.
 */
bool site_flush_writes(struct volume_op *work);
bool site_wait_disconnected(struct volume_op *work);
/* Ends the writes that wait for the other site, and kills the writers. */
bool site_abort_blocked_writes(struct volume_op *work);
/*
 * Called before the other site overwrites the local data. Saves them as a snapshot if they are
 * consistent.
 */
bool site_snapshot_before_resync(struct volume_op *work);
/* Whether a resync from the other site is incomplete. */
bool site_is_inconsistent(struct volume_op *work);
/*
 * Replaces the inconsistent data with the saved snapshot (Y7). This may take hours, and blocks no
 * other step.
 */
bool site_restore_snapshot(struct volume_op *work);
/*
 * Excludes a second restore, and a start of the resource during one. Returns a lock descriptor, or
 * -1 if another process holds the lock.
 */
int site_lock_for_restore(struct volume_op *work);
/* Grows all layers above the replica to the configured size. */
bool site_grow_resource(struct volume_op *work);

/* ---- Using snapshots (U14a) ---- */

/* Mounts the snapshot read-only on the operation's `path`. */
bool snapshot_mount_readonly(struct volume_op *work, const char *name);
/* Writes the snapshot's data into the volume, which must be promoted here and unused. */
bool snapshot_roll_back_volume(struct volume_op *work, const char *name);

/* ---- Users ---- */

/*
 * Kills all users of the volume or of a file system on it, including blocked writers. Fails if the
 * kernel itself may be using it, because it would acknowledge the writes to its clients.
 */
bool volume_kill_users(struct volume_op *work);

/* ---- Operations of a resource of type volume. An int result is an exit status. ---- */

struct start_stop_options {
	bool standalone; /* the peer is disconnected, and the replica record says so (U6) */
	bool force;	 /* start although the replica is not consistent (U12) */
	bool urgent;	 /* stop: kill the users at once */
};
int sim_volume_promote(struct volume_op *work, const struct start_stop_options *options);
int sim_volume_demote(struct volume_op *work, const struct start_stop_options *options);
/*
 * Called before a stop waits for the locks. Ends the writes that wait for the other site and kills
 * the writers, because a tool that hangs in them holds io_lock (U9c).
 */
void volume_unblock_before_stop(struct volume_op *work);
/* Completes an unfinished stop, unless the volume was started since. */
bool volume_finish_abandoned_stop(struct volume_op *work);
int volume_probe_in_use(struct volume_op *work);
int volume_check_health(struct volume_op *work);
/* Ends writes that wait for a directive that will not come, and kills the writers (U7). */
bool volume_abort_blocked_writes(struct volume_op *work);

/* ---- `holdfast-volume watch` ---- */

/* Runs until holdfastd closes the socket. Returns 0 or -errno. */
_must_check_ int volume_run_watcher(const char *directory, int daemon_fd);

#endif
