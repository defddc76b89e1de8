/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_VOLUME_VOLUME_H
#define HF_VOLUME_VOLUME_H

/*
 * Work on the copy of one volume on this node: each call runs programs of LVM, DRBD and the device
 * mapper, one after the other, and each of them with a time limit.
 */

#include "include/disk.h"
#include "include/proc.h"
#include "include/volume.h"
#include "volume/events.h"

#define ADDRESS_SIZE 72

/* A volume, mostly as the texts that programs get as arguments. */
struct volume {
	char id[12];
	char name[NAME_SIZE];
	char bytes[24];
	char group[VOLUME_LVM_SIZE], pool[VOLUME_LVM_SIZE];
	char here[ADDRESS_SIZE], there[ADDRESS_SIZE]; /* as DRBD has addresses */
	char peer[NAME_SIZE];			      /* the other node */
	char secret[VOLUME_LVM_SIZE];
	uint64_t size;	/* `bytes` */
	char moved[24]; /* number of the move that brought this copy here (rule U17); "0": none */
	char first[2];	/* "1": of the two nodes this one does what only one should */
	char link[4];	/* for the next agent */
	/* what another site has to do with it (struct volume_pair); "1": so it is */
	char told[2];		     /* the agent has said so */
	char pair[VOLUME_PAIR_SIZE]; /* "": it is not paired */
	char serves[2], sync[2], wait[2], discard[2], site_first[2];
	char site_secret[VOLUME_LVM_SIZE];
	/* made of these */
	char resource[24]; /* "hf-7", also the name of the logical volume */
	char minor[12];	   /* of its device */
	char device[24];   /* /dev/drbd7207 */
	char backing[160];   /* /dev/vg0/hf-7 */
	char dm_name[48];	   /* the device mapper's name of what people use */
	char directory[128];  /* VOLUME_FOLDER below the run directory */
	bool is_site_resource;	   /* it is the resource between the sites: see volume_between() */
};

/* ---- work.c: what `holdfast-volume watch` tells the others, a file for each volume ---- */

void volume_init_from_settings(const struct volume_settings *settings, const struct volume_pair *pair,
		     const char *directory, struct volume *ret);
/* The resource "hf-7-site", between the sites, as a volume of its own: what drbd.c does works on
 * it, too. Its `lower` is a device of the device mapper. */
void volume_make_site_resource(const struct volume *volume, struct volume *ret);
/* -errno */
_must_check_ int volume_write_settings(const struct volume *volume);
/* -ENOENT: it is not known here; then only what its id and name tell is there. */
_must_check_ int volume_read_settings(const char *directory, const char *id, const char *name,
			     struct volume *ret);
void volume_remove_run_files(const struct volume *volume);
/* The stop of this volume has begun, and has not ended well, nor was it started since. */
void volume_set_stop_marker(const struct volume *volume, bool stopping);
bool volume_has_stop_marker(const struct volume *volume);
/* Likewise, and nobody works on it. */
bool volume_is_stop_abandoned(const char *directory, uint32_t id);
/* The resource between the sites is made for the present pair. -errno */
_must_check_ int volume_record_pair_uuid(const struct volume *volume);
/* False: it was made for another one. */
bool volume_pair_uuid_matches(const struct volume *volume);

/* ---- work.c: locks and programs ---- */

struct volume_op {
	const struct volume *v;
	/* The lock is the standard input of each program: who takes it next knows that none of an
	 * earlier one, which may have been killed, is still at work in the kernel. */
	int lock;
	/* In place of `lock` for programs that may wait for the volume's writes. What ends that
	 * wait (`thaws`) does not take this one, or each would wait for the other (rule U9c). */
	int io_lock;
	bool unfreezes;
	/* It ends the wait for the other site (rule Y9). Its programs may hang in the copies below,
	 * so they get io_lock as ever; but if somebody else has that, they do without. */
	bool unfreezes_site;
	bool timed_out;		    /* the last program was ended by its time limit */
	bool force;		    /* also if something is lost by it */
	const char *path;	    /* where a snapshot is to be mounted; NULL: it is not */
	char errmsg[PROC_TEXT_SIZE];   /* of the last failure: a sentence for people */
	char killed_text[PROC_TEXT_SIZE]; /* the processes that a stop has ended, for people; "": none */
	char output[16384];	    /* by the last program, with a NUL */
};

/* Waits until nobody else works on it, for `limit_us` at most. False: `why` says so. */
bool volume_op_lock(struct volume_op *work, uint64_t limit_us);
void volume_op_unlock(struct volume_op *work);

#define TOOL_TIMEOUT_US	     (10 * USEC_PER_SEC) /* limit of one program; of a slow one: */
#define TOOL_LONG_TIMEOUT_US (60 * USEC_PER_SEC)

/* Before the secret of a link. A command with this word is done by netlink.c, not by a program. */
#define DRBD_SECRET "--shared-secret="
/* The exit status, or -errno as proc_run(). */
int volume_op_run_tool(struct volume_op *work, uint64_t limit_us, const char *const argv[]);
/* True: exit status 0. Else `why` is `what` and the reason that the program gave. */
bool volume_op_run_checked(struct volume_op *work, const char *error_prefix, const char *const argv[]);
#define ARGV(...)	    ((const char *const[]){__VA_ARGS__, NULL})
#define RUN_TOOL(work, what, ...) volume_op_run_checked(work, what, ARGV(__VA_ARGS__))
/* Returns false. */
bool volume_op_fail(struct volume_op *work, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---- netlink.c ---- */

/* "drbdsetup connect" and "drbdsetup net-options" with a secret among the words, which no other
 * program is told. An exit status. */
int drbd_netlink_main(int argc, char **argv);

/* ---- drbd.c ---- */

bool drbd_is_version_84(void);
/* False: nobody knows. */
bool drbd_query_state(struct volume_op *work, struct drbd_state *ret);
/* The same without what `split`, `idle` and `behind_kib` say, and faster. `frozen`: also by a
 * person. */
bool drbd_query_state_fast(struct volume_op *work, struct drbd_state *ret);
/* A bitmap UUID is set: it was written without the other copy (rule U8). False: nobody knows. */
bool drbd_is_ahead(struct volume_op *work, const struct drbd_state *state, bool *ret);
/* On a copy that holds nothing yet. */
bool drbd_create_metadata(struct volume_op *work);
/* Between sites: the metadata are for this pair, whose data have to be copied anew if there are
 * none. 1: they are there; 0: not; -1: nobody knows. */
int drbd_check_pair_metadata(struct volume_op *work);
bool drbd_tag_metadata_with_pair(struct volume_op *work);
/* Brings the resource up with its disk, but does not connect it. */
bool drbd_bring_up(struct volume_op *work);
bool drbd_take_down(struct volume_op *work);
/* `discard`: this copy is to be overwritten, whatever is in it. */
bool drbd_connect(struct volume_op *work, bool discard);
/* `force`: the other copy is not told. Without it the other may go on alone, and this one is
 * old. */
bool drbd_disconnect(struct volume_op *work, bool force);
/* Cuts it if it was made with other addresses than those that the configuration has now. */
bool drbd_disconnect_if_readdressed(struct volume_op *w);
bool drbd_promote(struct volume_op *work, bool force);
bool drbd_demote(struct volume_op *work);
/* The metadata of this copy were made just now: it has met nobody yet. */
bool drbd_has_fresh_metadata(struct volume_op *work);
/* Whether each write waits for the other site, as the pair wants it, or `always`. */
bool drbd_set_protocol(struct volume_op *work, bool force_sync);
/* Whether writes wait while it is not connected to the other site (rule Y9). */
bool drbd_set_fencing_policy(struct volume_op *work);
/* Returns soon after it is connected. */
bool drbd_wait_connected(struct volume_op *work);
/* Nobody writes any more, and the other site has all that was written on its disk. */
bool drbd_flush_to_remote_site(struct volume_op *work);
/* Waits until somebody else has cut the connection: to cut it from here may hang (rule Y3c). */
bool drbd_wait_disconnected(struct volume_op *work);
/* Writes that wait are acknowledged. */
bool drbd_resume_io(struct volume_op *work);
/* The same for writes that must not count: the disk is detached first (rule U7). */
bool drbd_detach_and_resume_io(struct volume_op *work);
/* Two empty copies that are connected are complete. */
bool drbd_skip_initial_sync(struct volume_op *work);
/* Of 8.4: begins to copy all data to the other node. */
bool drbd_invalidate_peer(struct volume_op *work);
/* Of 8.4, when it is cut off: its numbers say from now on that it was written alone. */
bool drbd_new_current_uuid(struct volume_op *work);
/* Where it is promoted: as large as both copies allow. */
bool drbd_resize(struct volume_op *work);

/* ---- lvm.c ---- */

/* `bytes` and the metadata of one resource of DRBD (rule U1). */
uint64_t volume_size_with_metadata(uint64_t bytes);
#define LVM_SIZES 32
/* The sizes that the volume has had until now. */
bool lvm_get_size_history(struct volume_op *work, uint64_t ret[static LVM_SIZES], size_t *ret_n);

/* Makes the copy, or what an earlier call has left to do; enlarges it. */
bool lvm_ensure_replica(struct volume_op *work);
/* `ret`: lvm_make() will write new metadata on what is there of a former copy. */
bool lvm_invalidate_old_replica(struct volume_op *work, bool *ret);
/* Whether the volume group has room to enlarge the volume to `bytes`. */
bool lvm_has_space_to_grow(struct volume_op *w, uint64_t bytes);
#define LVM_PATH 200
/* With all its snapshots. */
bool lvm_remove_replica(struct volume_op *work);
bool lvm_create_snapshot(struct volume_op *work, const char *name);
bool lvm_remove_snapshot(struct volume_op *work, const char *name);
/* The size of the volume when the snapshot was made; 0: the snapshot does not say. */
bool lvm_get_snapshot_size(struct volume_op *work, const char *name, uint64_t *ret);
/* Makes it readable, as the device `ret`. */
bool lvm_activate_snapshot(struct volume_op *work, const char *name, char ret[static LVM_PATH]);
/* Lines "snapshot NAME SECONDS BYTES" to standard output. */
bool lvm_print_snapshots(struct volume_op *work);
/* Of the volume group, or of the thin pool. False: it is not known. */
bool lvm_get_free_space(struct volume_op *work, uint64_t *ret_bytes, uint64_t *ret_free);

/* ---- top.c: the device that people use (rule U1) ---- */

bool dm_device_exists(const struct volume *volume);
/* The link below VOLUME_DEVICES is there: the device was made for people, and not taken away. */
bool dm_device_is_published(const struct volume *volume);
/* Puts it on this DRBD device, also while it is in use. `room_kib`: DRBD's size; 0: not known. */
bool dm_device_map_and_publish(struct volume_op *work, uint64_t capacity_kib);
/* The same without the name by which people find it. */
bool dm_device_map(struct volume_op *work, uint64_t capacity_kib);
/* Whoever uses it is ended. `urgent`: at once. */
bool dm_device_remove(struct volume_op *work, bool urgent);
bool dm_device_grow(struct volume_op *work);
/* Calls `act` until it is true, and ends whoever has the device `path` open. False: the kernel uses
 * the device, or there is none. */
bool dm_device_retry_killing_users(struct volume_op *work, const char *path, bool urgent, bool (*act)(struct volume_op *work));
/* Lets writes go on that a top_hold() which was killed has left suspended. */
void dm_device_resume_if_abandoned(struct volume_op *work);
/* Holds writes until our standard input is closed, for 2 s at most (rule U14). An exit status. */
int dm_device_suspend_for_snapshot(struct volume_op *work);
#define DM_PATH_SIZE 80
void dm_device_path(const struct volume *volume, char ret[static DM_PATH_SIZE]);

/* ---- site.c: the resource between two sites (rules Y3 to Y9), below the top device ---- */

/* Makes what the agent has said last of the other site, where the volume is promoted; with the
 * device for programs, or without one. `lower`: its copy here. */
bool site_apply_pair_settings(struct volume_op *work, const struct drbd_state *lower);
/* The volume has its device, and nothing to do with another site: nothing is left to be done. */
bool site_needs_no_setup(const struct volume *volume);
/* Takes it down, when nothing is on it any more. */
bool site_remove_resource(struct volume_op *work, bool urgent);
/* The state of the resource between the sites, if it is there. */
bool site_query_drbd(struct volume_op *work, struct drbd_state *ret, bool *ret_ahead);
bool site_connect_resource(struct volume_op *work);
bool site_disconnect_resource(struct volume_op *work);
/* As drbd_settle(), drbd_await_cut(), if it is there. */
bool site_flush_writes(struct volume_op *work);
bool site_wait_disconnected(struct volume_op *work);
/* Writes that wait for the other site end, with whoever waits. */
bool site_abort_blocked_writes(struct volume_op *work);
/* What is here is about to be overwritten by the other site: it is kept if it is whole. */
bool site_snapshot_before_resync(struct volume_op *work);
/* Only a part of the other site's data is here. */
bool site_is_inconsistent(struct volume_op *work);
/* The state that was kept takes the place of the half that is here (rule Y7). That may take hours,
 * and holds up nothing else. */
bool site_restore_snapshot(struct volume_op *work);
/* Locks out a second writer of old data, and a start of the resource meanwhile: a descriptor. -1:
 * somebody else has the lock. */
int site_lock_for_restore(struct volume_op *work);
/* All above the copy is as large as the volume should be. */
bool site_grow_resource(struct volume_op *work);

/* ---- back.c: data of a snapshot (rule U14a) ---- */

/* Mounts it at work->path. */
bool snapshot_mount_readonly(struct volume_op *work, const char *name);
/* Writes them into the volume, which is promoted here and in nobody's use. */
bool snapshot_roll_back_volume(struct volume_op *work, const char *name);

/* ---- users.c ---- */

/* Kills whoever uses the volume, or a file system on it, also those whose writes wait. False: the
 * kernel itself may use it, and would tell others that a write has succeeded. */
bool volume_kill_users(struct volume_op *work);

/* ---- start.c: for resources of type volume. They return exit statuses ---- */

struct start_stop_options {
	bool standalone;  /* the other copy is cut off, and the row says so (U6) */
	bool force;  /* though it is not whole (U12) */
	bool urgent; /* stop: at once */
};
int sim_volume_promote(struct volume_op *work, const struct start_stop_options *options);
int sim_volume_demote(struct volume_op *work, const struct start_stop_options *options);
/* Before a stop waits for the locks: ends writes that wait for the other site, with whoever waits,
 * since a program that hangs in them keeps io_lock (rule U9c). */
void volume_unblock_before_stop(struct volume_op *work);
/* What a stop has left to do, if nobody has started it since. */
bool volume_finish_abandoned_stop(struct volume_op *work);
int volume_probe_in_use(struct volume_op *work);
int volume_check_health(struct volume_op *work);
/* Writes that wait for a word that will not come end, with whoever waits (rule U7). False:
 * `why`. */
bool volume_abort_blocked_writes(struct volume_op *work);

/* ---- watch.c ---- */

/* Until the agent closes its socket. -errno. */
_must_check_ int volume_run_watcher(const char *directory, int daemon_fd);

#endif
