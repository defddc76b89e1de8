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
 * The settings of a volume, mostly as strings that are passed to LVM and DRBD commands. Do not
 * rename the fields from `id` to `site_secret` (except `size`): their names are the keys of the
 * settings file.
 */
struct volume {
	char id[12];
	char name[NAME_SIZE];
	char bytes[24];
	char group[VOLUME_LVM_SIZE], pool[VOLUME_LVM_SIZE];
	char here[ADDRESS_SIZE], there[ADDRESS_SIZE]; /* local and peer address, in DRBD's syntax */
	char peer[NAME_SIZE]; /* name of the node that has the other replica */
	char secret[VOLUME_LVM_SIZE];
	uint64_t size; /* `bytes` as a number */
	/*
	 * Identifies the move that brought this replica to this node (U17), or is "0" if it was
	 * never moved.
	 */
	char moved[24];
	char first[2]; /* "1" on exactly one of the two nodes; determines the DRBD node ID */
	/* index of the cluster link that DRBD uses; read by holdfastd after a restart */
	char link[4];
	/*
	 * The settings of the replication to another site, from struct volume_pair. A flag is "1"
	 * if it is set.
	 */
	char told[2];		     /* holdfastd has sent the site replication settings */
	char pair[VOLUME_PAIR_SIZE]; /* UUID of the site replication; "": the volume has none */
	char serves[2], sync[2], wait[2], discard[2], site_first[2];
	char site_secret[VOLUME_LVM_SIZE];
	/* The remaining fields are derived from those above, and are not saved. */
	char resource[24];   /* "hf-7", also the name of the logical volume */
	char minor[12];	     /* minor number of the DRBD device */
	char device[24];     /* path of the DRBD device, such as /dev/drbd7207 */
	char backing[160];   /* path of DRBD's backing device, such as /dev/vg0/hf-7 */
	char dm_name[48];    /* device-mapper name of the device that services use */
	char directory[128]; /* VOLUME_RUN_SUBDIR below the run directory */
	/*
	 * This structure describes the volume's inter-site DRBD resource; see
	 * volume_make_site_resource().
	 */
	bool is_site_resource;
};

/* ---- The settings file of each volume, written by `holdfast-volume watch` ---- */

void volume_init_from_settings(const struct volume_settings *settings,
			       const struct volume_pair *pair, const char *directory,
			       struct volume *ret);
/*
 * Describes the inter-site DRBD resource "hf-7-site" as a struct volume, so that the DRBD functions
 * work on it too. Its backing device is a device-mapper device.
 */
void volume_make_site_resource(const struct volume *volume, struct volume *ret);
/* Writes the settings file. Returns 0 or -errno. */
_must_check_ int volume_write_settings(const struct volume *volume);
/*
 * Reads the volume's settings file. Returns 0 or -errno. If the result is -ENOENT, only the fields
 * that follow from the ID and the name are set.
 */
_must_check_ int volume_read_settings(const char *directory, const char *id, const char *name,
				      struct volume *ret);
void volume_remove_run_files(const struct volume *volume);
/*
 * These functions set and test the stop marker. This file is created when a stop of the volume
 * begins, and removed when the stop succeeds or the volume is started again.
 */
void volume_set_stop_marker(const struct volume *volume, bool stopping);
bool volume_has_stop_marker(const struct volume *volume);
/* Returns whether a stop of the volume is incomplete and no process is working on the volume. */
bool volume_is_stop_abandoned(const char *directory, uint32_t id);
/*
 * Records that the inter-site DRBD resource belongs to the currently configured site replication.
 * Returns 0 or -errno.
 */
_must_check_ int volume_save_replication_uuid(const struct volume *volume);
/*
 * Returns false if the inter-site DRBD resource was created for a site replication other than the
 * configured one.
 */
bool volume_replication_uuid_matches(const struct volume *volume);

/* ---- Locking a volume and running external tools ---- */

struct volume_op {
	const struct volume *v;
	/*
	 * Descriptor of the volume's lock. Each tool inherits the descriptor as its standard input,
	 * so the lock stays held until the tool exits, even if this process is killed. The next
	 * holder can thus be sure that no earlier tool is still running.
	 */
	int lock;
	/*
	 * Descriptor of a second lock, which is passed instead of `lock` to tools that may block on
	 * the volume's suspended writes. A step that unblocks those writes (`unfreezes`) does not
	 * take this lock, because waiting for the lock would deadlock (U9c).
	 */
	int io_lock;
	bool unfreezes;
	/*
	 * Set if this operation releases writes that are waiting for the other site (Y9). The
	 * operation must not wait for `io_lock`, whose holder may be blocked in those writes. If
	 * `io_lock` is free, the operation still takes it, because its own tools can block on the
	 * replication within the cluster.
	 */
	bool unfreezes_site;
	bool timed_out;	   /* the last tool was killed by its timeout */
	bool force;	   /* proceed even if data are lost */
	bool needs_resync; /* the watcher has seen DRBD withhold writes from the peer (U11c) */
	/* the stamp that the cluster remembers, if the replica's is lower; otherwise 0 */
	uint64_t required_stamp;
	bool needs_zeroing;	     /* a new thick replica must be zeroed (U1b) */
	bool incomplete;	     /* the step has made progress, and must be repeated */
	const char *path;	     /* where to mount a snapshot; may be NULL */
	char errmsg[PROC_TEXT_SIZE]; /* describes the last failure */
	/* A message that names the processes that a stop has terminated; "": there were none. */
	char killed_text[PROC_TEXT_SIZE];
	char output[16384]; /* output of the last tool, NUL-terminated */
};

/* Takes the locks of the volume, waiting for at most `limit_us`. */
bool volume_op_lock(struct volume_op *op, uint64_t limit_us);
void volume_op_unlock(struct volume_op *op);

/* timeout of one tool; TOOL_LONG_TIMEOUT_US is for slow tools */
#define TOOL_TIMEOUT_US	     (10 * USEC_PER_SEC)
#define TOOL_LONG_TIMEOUT_US (60 * USEC_PER_SEC)

/*
 * The drbdsetup option that passes the shared secret. A command that contains this option is sent
 * over netlink instead of running drbdsetup.
 */
#define DRBD_SECRET "--shared-secret="
/* Runs a tool. Returns its exit status or -errno, like proc_run_command(). */
int volume_op_run_tool(struct volume_op *op, uint64_t limit_us, const char *const argv[]);
/*
 * Runs a tool, and returns true if it exits with 0. Otherwise sets `errmsg` to `error_prefix`
 * followed by the tool's error message.
 */
bool volume_op_run_checked(struct volume_op *op, const char *error_prefix,
			   const char *const argv[]);
#define ARGV(...)		((const char *const[]){__VA_ARGS__, NULL})
#define RUN_TOOL(op, what, ...) volume_op_run_checked(op, what, ARGV(__VA_ARGS__))
/* Formats `errmsg`, and returns false. */
bool volume_op_fail(struct volume_op *op, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/*
 * Opens a file with O_DIRECT, or without it on in-memory file systems, which do not support it.
 * Returns the descriptor, or -1 with errno set.
 */
int volume_open_direct(const char *path, int flags);

/* ---- DRBD commands over netlink ---- */

/*
 * Executes "drbdsetup connect" or "drbdsetup net-options" without passing the secret to another
 * program. Returns an exit status.
 */
int drbd_netlink_main(int argc, char **argv);

/* ---- DRBD ---- */

bool drbd_is_version_84(void);
bool drbd_is_version_9(void);
/* Queries the full state of the resource. */
bool drbd_query_state(struct volume_op *op, struct drbd_state *ret);
/*
 * Like drbd_query_state(), but faster. It does not fill in `split`, `idle` and `behind_kib`, and
 * sets `frozen` also if an administrator has suspended I/O.
 */
bool drbd_query_state_fast(struct volume_op *op, struct drbd_state *ret);
/*
 * Sets *ret to whether the replica was written without its peer, which DRBD shows by a bitmap UUID
 * (U8).
 */
bool drbd_was_written_without_peer(struct volume_op *op, const struct drbd_state *state, bool *ret);
/* Writes new DRBD metadata. Use this only for a replica that holds no data yet. */
bool drbd_create_metadata(struct volume_op *op);
/*
 * Checks whether the metadata of the inter-site resource belong to the configured site replication.
 * Returns 1 for a match, 0 for a mismatch (which requires a full resync), or -1 on error.
 */
int drbd_check_site_metadata_uuid(struct volume_op *op);
bool drbd_write_site_metadata_uuid(struct volume_op *op);
/* Brings the resource up with its disk, but does not connect it. */
bool drbd_bring_up(struct volume_op *op);
bool drbd_take_down(struct volume_op *op);
/*
 * Connects to the peer. If `discard` is set, the peer overwrites this replica regardless of its
 * contents.
 */
bool drbd_connect(struct volume_op *op, bool discard);
/*
 * Disconnects from the peer. If `force` is set, the peer is not informed. Without `force`, the peer
 * may continue standalone, and this replica becomes outdated.
 */
bool drbd_disconnect(struct volume_op *op, bool force);
/* Sets *ret to whether the connection uses addresses other than the configured ones. */
bool drbd_is_readdressed(struct volume_op *op, bool *ret);
bool drbd_promote(struct volume_op *op, bool force);
bool drbd_demote(struct volume_op *op);
/*
 * Returns whether the metadata were just created, and the replica has never been connected to a
 * peer.
 */
bool drbd_has_fresh_metadata(struct volume_op *op);
/*
 * Sets the DRBD protocol towards the other site. The protocol is synchronous if the configuration
 * requests synchronous site replication or if `force_sync` is set. In all other cases it is
 * asynchronous.
 */
bool drbd_set_protocol(struct volume_op *op, bool force_sync);
/* Sets whether writes block while the other site is disconnected (Y9). */
bool drbd_set_fencing_policy(struct volume_op *op);
/* Waits a few seconds for DRBD to connect to the other site. */
bool drbd_wait_connected(struct volume_op *op);
/*
 * Ensures that the other site has all writes on its disk. The volume must have no active writers.
 */
bool drbd_flush_to_remote_site(struct volume_op *op);
/*
 * Waits until another process has closed the connection to the other site. The calling process does
 * not disconnect by itself, because that could hang (Y3c).
 */
bool drbd_wait_disconnected(struct volume_op *op);
/* Resumes I/O, so that the writes that DRBD has suspended complete. */
bool drbd_resume_io(struct volume_op *op);
/*
 * Like drbd_resume_io(), but detaches the disk first, so that the suspended writes do not persist
 * (U7).
 */
bool drbd_detach_and_resume_io(struct volume_op *op);
/* Declares two empty, connected replicas consistent. */
bool drbd_skip_initial_sync(struct volume_op *op);
/* Begins a full resync to the peer. For DRBD 8.4 only. */
bool drbd_invalidate_peer(struct volume_op *op);
/* Begins a full resync from the peer. */
bool drbd_invalidate(struct volume_op *op);
/*
 * Starts a new data generation, so that DRBD's UUIDs show that the replica was written without its
 * peer. For DRBD 8.4 only, while disconnected.
 */
bool drbd_new_current_uuid(struct volume_op *op);
/*
 * Enlarges the DRBD device as far as both replicas allow. Call this on the node where the volume is
 * promoted.
 */
bool drbd_resize(struct volume_op *op);

/* ---- LVM ---- */

/* Returns `bytes` plus the size of the metadata of one DRBD resource (U1). */
uint64_t volume_size_with_metadata(uint64_t bytes);
#define LVM_SIZES 32
/* Stores in `ret` the sizes in bytes that the volume has had, and their number in *ret_n. */
bool lvm_get_size_history(struct volume_op *op, uint64_t ret[static LVM_SIZES], size_t *ret_n);

/* The logical volume with a replica's stamp has the replica's name plus this suffix (U18). */
#define STAMP_SUFFIX "-stamp"
#define STAMP_BYTES  8192

/*
 * Creates the replica and its stamp's volume, completes an interrupted creation, or enlarges it. If
 * zeroing takes long, prints "zeroed PERCENT" and fails with `incomplete` set.
 */
bool lvm_ensure_replica(struct volume_op *op);
/* Makes the next lvm_ensure_replica() write new DRBD metadata. DRBD must be down by then. */
bool lvm_mark_replica_unfinished(struct volume_op *op);
/*
 * Marks a logical volume that is left from an earlier replica for reinitialization. Sets *ret if
 * lvm_ensure_replica() will write new metadata over it.
 */
bool lvm_invalidate_old_replica(struct volume_op *op, bool *ret);
/* Returns whether the volume group has enough space to enlarge the volume to `bytes`. */
bool lvm_has_space_to_grow(struct volume_op *op, uint64_t bytes);
/* Returns whether the volume group exists and has room for a new replica of this volume. */
bool lvm_has_space_for_replica(struct volume_op *op);
/* Returns the largest logical sector size of the volume group's disks, or 0 if it is unknown. */
uint64_t lvm_get_sector_size(struct volume_op *op);
struct byte_range {
	uint64_t begin, end;
};
/* Finds the ranges of the volume that held DRBD's own metadata before the volume grew (U19). */
bool lvm_find_former_metadata(struct volume_op *op, struct byte_range ret[static LVM_SIZES],
			      size_t *ret_n);
/* `result` is the `name` of VOLUME_STORE_VERIFICATION. */
bool lvm_store_verification(struct volume_op *op, const char *result);
/* Prints the line "verified SECONDS DIFFERING_BYTES" to standard output. */
bool lvm_print_verification(struct volume_op *op);
#define LVM_PATH 200
/* Removes the replica with its stamp and all its snapshots. */
bool lvm_remove_replica(struct volume_op *op);
bool lvm_create_snapshot(struct volume_op *op, const char *name);
bool lvm_remove_snapshot(struct volume_op *op, const char *name);
/*
 * Stores in *ret the size that the volume had when the snapshot was made, or 0 if that is not
 * recorded.
 */
bool lvm_get_snapshot_size(struct volume_op *op, const char *name, uint64_t *ret);
/* Activates a snapshot, and returns its device in `ret`. */
bool lvm_activate_snapshot(struct volume_op *op, const char *name, char ret[static LVM_PATH]);
/* Prints lines "snapshot NAME SECONDS BYTES" to standard output. */
bool lvm_print_snapshots(struct volume_op *op);
/*
 * Gets the size and the free space, in bytes, of the volume group or thin pool. Returns false if
 * they are unknown.
 */
bool lvm_get_free_space(struct volume_op *op, uint64_t *ret_bytes, uint64_t *ret_free);

/* ---- The public device, which is the device that services use (U1) ---- */

bool dm_device_exists(const struct volume *volume);
/* Returns whether the link to the volume's device exists in VOLUME_DEVICES. */
bool dm_device_is_published(const struct volume *volume);
/*
 * Maps the volume's public device, which services open, onto this DRBD device and creates a link in
 * VOLUME_DEVICES. The mapping can be changed while the public device is in use. `capacity_kib` is
 * the size of the DRBD device, or 0 if unknown.
 */
bool dm_device_map_and_publish(struct volume_op *op, uint64_t capacity_kib);
/* Like dm_device_map_and_publish(), but does not create the link. */
bool dm_device_map(struct volume_op *op, uint64_t capacity_kib);
/*
 * Removes the device that services use, and terminates the processes that have it open. If `urgent`
 * is set, they are killed at once.
 */
bool dm_device_remove(struct volume_op *op, bool urgent);
bool dm_device_grow(struct volume_op *op);
/*
 * Calls `act` until it succeeds, terminating the processes that have the device `path` open if
 * necessary. Fails if the kernel itself uses the device, or if the device does not exist.
 */
bool dm_device_retry_killing_users(struct volume_op *op, const char *path, bool urgent,
				   bool (*act)(struct volume_op *op));
/*
 * Calls `act` while new requests are held back and the local disk is quiet, and returns its result
 * (U9d). If that state is not reached within 2 s, `act` is called anyway.
 */
bool dm_device_run_quiesced(struct volume_op *op, bool (*act)(struct volume_op *op));
/* Resumes writes that a killed process has left suspended. */
void dm_device_resume_if_left_suspended(struct volume_op *op);
/* Suspends writes until standard input is closed, for at most 2 s (U14). Returns an exit status. */
int dm_device_suspend_for_snapshot(struct volume_op *op);
#define DM_PATH_SIZE 80
void dm_device_path(const struct volume *volume, char ret[static DM_PATH_SIZE]);

/* ---- The inter-site DRBD resource, which lies below the public device (Y3 to Y9) ---- */

/*
 * Applies the latest site replication settings on the node where the volume is promoted, and
 * creates or removes the device that services use accordingly. `lower` is the DRBD state of the
 * local replica.
 */
bool site_apply_replication_settings(struct volume_op *op, const struct drbd_state *lower);
/*
 * Returns whether site_apply_replication_settings() can be skipped, because the volume is not
 * replicated to another site and the device that services use already exists.
 */
bool site_needs_no_setup(const struct volume *volume);
/*
 * Takes the inter-site DRBD resource down. The device on top of it must already have been removed
 * or remapped.
 */
bool site_remove_resource(struct volume_op *op, bool urgent);
/* Queries the state of the inter-site resource, if it exists. */
bool site_query_drbd(struct volume_op *op, struct drbd_state *ret, bool *ret_ahead);
bool site_connect_resource(struct volume_op *op);
bool site_disconnect_resource(struct volume_op *op);
/*
 * Like drbd_flush_to_remote_site() and drbd_wait_disconnected(), if the inter-site resource exists.
 */
bool site_flush_writes(struct volume_op *op);
bool site_wait_disconnected(struct volume_op *op);
/* Kills the processes whose writes wait for the other site, and then releases those writes. */
bool site_abort_blocked_writes(struct volume_op *op);
/*
 * Saves the local data as a snapshot, if they are consistent, before a resync from the other site
 * overwrites them.
 */
bool site_snapshot_before_resync(struct volume_op *op);
/*
 * Returns whether the local data are inconsistent because a resync from the other site is
 * incomplete.
 */
bool site_is_inconsistent(struct volume_op *op);
/*
 * Replaces inconsistent data with the snapshot that was taken before the resync (Y7). This may take
 * hours, and does not block other operations on the volume.
 */
bool site_restore_snapshot(struct volume_op *op);
/*
 * Takes the lock for restoring a snapshot. While it is held, no other restore can run and the
 * inter-site resource cannot be started. Returns a lock descriptor, or -1 if another process holds
 * the lock.
 */
int site_lock_for_restore(struct volume_op *op);
/* Enlarges all devices that are stacked on the replica to the volume's configured size. */
bool site_grow_resource(struct volume_op *op);

/* ---- Using snapshots (U14a) ---- */

/* Mounts the snapshot `name` read-only on op->path. */
bool snapshot_mount_readonly(struct volume_op *op, const char *name);
/* Writes the snapshot's data into the volume, which must be promoted here and unused. */
bool snapshot_roll_back_volume(struct volume_op *op, const char *name);

/* ---- Processes that use the volume ---- */

/*
 * Kills all processes that use the volume or a file system on it, including those blocked in a
 * write. Fails if the kernel itself may be using the volume, as for NFS or iSCSI, because the
 * kernel would acknowledge the aborted writes to its clients.
 */
bool volume_kill_users(struct volume_op *op);

/* ---- Operations of a resource of type volume. An int result is an exit status. ---- */

struct start_stop_options {
	/* start without the peer, which the cluster has recorded as disconnected (U6) */
	bool standalone;
	bool force;  /* start although the replica is not consistent (U12) */
	bool urgent; /* for a stop: kill the processes that use the volume at once */
};
int volume_start_resource(struct volume_op *op, const struct start_stop_options *options);
int volume_stop_resource(struct volume_op *op, const struct start_stop_options *options);
/*
 * Kills the processes whose writes wait for the other site, and releases those writes. A stop calls
 * this before it waits for the volume's locks, because a tool that hangs in such a write holds
 * io_lock (U9c).
 */
void volume_unblock_before_stop(struct volume_op *op);
/*
 * Completes a stop of the volume that failed or was killed, unless the volume has been started
 * since.
 */
bool volume_finish_abandoned_stop(struct volume_op *op);
int volume_probe_in_use(struct volume_op *op);
int volume_check_health(struct volume_op *op);
/*
 * Kills the processes whose writes DRBD has suspended, and ends those writes. This is used when
 * holdfastd does not allow the writes to complete without the peer (U7).
 */
bool volume_abort_blocked_writes(struct volume_op *op);

/* ---- Actions that print a JSON object, with "failure" on error, and return an exit status ---- */

/* Prints "checksums", one for each of the VOLUME_CHECKSUM_PARTS parts of the range (U19). */
int inspect_print_checksums(struct volume_op *op, uint64_t offset, uint64_t bytes);
/*
 * Prints "free_bytes", "sector_bytes", "uuid" and "drbd_9", if this node could create a replica of
 * the volume (U1a). Without a volume group, only the tools are checked.
 */
int inspect_print_storage(struct volume_op *op);

/* ---- `holdfast-volume watch` ---- */

/*
 * Manages all replicas on this node until holdfastd closes the socket `daemon_fd`. Returns 0 or
 * -errno.
 */
_must_check_ int volume_run_watcher(const char *directory, int daemon_fd);

/* ---- disconnect.c ---- */

/* Disconnects by force. On the owner, writes pause meanwhile (U9d). */
bool volume_disconnect(struct volume_op *op);
/* Like volume_disconnect(), but first gives a promoted peer 2 s to disconnect. */
bool volume_disconnect_after_owner(struct volume_op *op);
/* Does the latter if the connection uses addresses other than the configured ones. */
bool volume_disconnect_if_readdressed(struct volume_op *op);

#endif
