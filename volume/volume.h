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
	char lower[160];   /* /dev/vg0/hf-7 */
	char top[48];	   /* the device mapper's name of what people use */
	char folder[128];  /* VOLUME_FOLDER below the run directory */
	bool between;	   /* it is the resource between the sites: see volume_between() */
};

/* ---- work.c: what `holdfast-volume watch` tells the others, a file for each volume ---- */

void volume_describe(const struct volume_settings *settings, const struct volume_pair *pair,
		     const char *folder, struct volume *ret);
/* The resource "hf-7-site", between the sites, as a volume of its own: what drbd.c does works on
 * it, too. Its `lower` is a device of the device mapper. */
void volume_between(const struct volume *volume, struct volume *ret);
/* -errno */
_must_check_ int volume_write(const struct volume *volume);
/* -ENOENT: it is not known here; then only what its id and name tell is there. */
_must_check_ int volume_read(const char *folder, const char *id, const char *name,
			     struct volume *ret);
void volume_forget(const struct volume *volume);
/* The stop of this volume has begun, and has not ended well, nor was it started since. */
void volume_mark_stop(const struct volume *volume, bool stops);
bool volume_stops(const struct volume *volume);
/* Likewise, and nobody works on it. */
bool volume_is_left(const char *folder, uint32_t id);
/* The resource between the sites is made for the present pair. -errno */
_must_check_ int volume_note_pair(const struct volume *volume);
/* False: it was made for another one. */
bool volume_is_of_pair(const struct volume *volume);

/* ---- work.c: locks and programs ---- */

struct work {
	const struct volume *v;
	/* The lock is the standard input of each program: who takes it next knows that none of an
	 * earlier one, which may have been killed, is still at work in the kernel. */
	int lock;
	/* In place of `lock` for programs that may wait for the volume's writes. What ends that
	 * wait (`thaws`) does not take this one, or each would wait for the other (rule U9c). */
	int io_lock;
	bool thaws;
	/* It ends the wait for the other site (rule Y9). Its programs may hang in the copies below,
	 * so they get io_lock as ever; but if somebody else has that, they do without. */
	bool thaws_site;
	bool hung;		    /* the last program was ended by its time limit */
	bool force;		    /* also if something is lost by it */
	const char *path;	    /* where a snapshot is to be mounted; NULL: it is not */
	char why[PROC_TEXT_SIZE];   /* of the last failure: a sentence for people */
	char ended[PROC_TEXT_SIZE]; /* the processes that a stop has ended, for people; "": none */
	char said[16384];	    /* by the last program, with a NUL */
};

/* Waits until nobody else works on it, for `limit_us` at most. False: `why` says so. */
bool work_begin(struct work *work, uint64_t limit_us);
void work_end(struct work *work);

#define WORK_US	     (10 * USEC_PER_SEC) /* limit of one program; of a slow one: */
#define WORK_LONG_US (60 * USEC_PER_SEC)

/* Before the secret of a link. A command with this word is done by netlink.c, not by a program. */
#define DRBD_SECRET "--shared-secret="
/* The exit status, or -errno as proc_run(). */
int work_run(struct work *work, uint64_t limit_us, const char *const argv[]);
/* True: exit status 0. Else `why` is `what` and the reason that the program gave. */
bool work_do(struct work *work, const char *what, const char *const argv[]);
#define WORDS(...)	    ((const char *const[]){__VA_ARGS__, NULL})
#define DO(work, what, ...) work_do(work, what, WORDS(__VA_ARGS__))
/* Returns false. */
bool work_fail(struct work *work, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---- netlink.c ---- */

/* "drbdsetup connect" and "drbdsetup net-options" with a secret among the words, which no other
 * program is told. An exit status. */
int netlink_run(int argc, char **argv);

/* ---- drbd.c ---- */

bool drbd_is_84(void);
/* False: nobody knows. */
bool drbd_look(struct work *work, struct drbd *ret);
/* The same without what `split`, `idle` and `behind_kib` say, and faster. `frozen`: also by a
 * person. */
bool drbd_glance(struct work *work, struct drbd *ret);
/* A bitmap UUID is set: it was written without the other copy (rule U8). False: nobody knows. */
bool drbd_is_ahead(struct work *work, const struct drbd *state, bool *ret);
/* On a copy that holds nothing yet. */
bool drbd_write_metadata(struct work *work);
/* Between sites: the metadata are for this pair, whose data have to be copied anew if there are
 * none. 1: they are there; 0: not; -1: nobody knows. */
int drbd_find_metadata(struct work *work);
bool drbd_mark_metadata(struct work *work);
/* Brings the resource up with its disk, but does not connect it. */
bool drbd_up(struct work *work);
bool drbd_down(struct work *work);
/* `discard`: this copy is to be overwritten, whatever is in it. */
bool drbd_connect(struct work *work, bool discard);
/* `force`: the other copy is not told. Without it the other may go on alone, and this one is
 * old. */
bool drbd_cut(struct work *work, bool force);
/* Cuts it if it was made with other addresses than those that the configuration has now. */
bool drbd_renew(struct work *w);
bool drbd_promote(struct work *work, bool force);
bool drbd_demote(struct work *work);
/* The metadata of this copy were made just now: it has met nobody yet. */
bool drbd_is_new(struct work *work);
/* Whether each write waits for the other site, as the pair wants it, or `always`. */
bool drbd_set_protocol(struct work *work, bool always);
/* Whether writes wait while it is not connected to the other site (rule Y9). */
bool drbd_set_waiting(struct work *work);
/* Returns soon after it is connected. */
bool drbd_await_link(struct work *work);
/* Nobody writes any more, and the other site has all that was written on its disk. */
bool drbd_settle(struct work *work);
/* Waits until somebody else has cut the connection: to cut it from here may hang (rule Y3c). */
bool drbd_await_cut(struct work *work);
/* Writes that wait are acknowledged. */
bool drbd_go_on(struct work *work);
/* The same for writes that must not count: the disk is detached first (rule U7). */
bool drbd_let_go(struct work *work);
/* Two empty copies that are connected are complete. */
bool drbd_declare_empty(struct work *work);
/* Of 8.4: begins to copy all data to the other node. */
bool drbd_overwrite_other(struct work *work);
/* Of 8.4, when it is cut off: its numbers say from now on that it was written alone. */
bool drbd_go_ahead(struct work *work);
/* Where it is promoted: as large as both copies allow. */
bool drbd_grow(struct work *work);

/* ---- lvm.c ---- */

/* `bytes` and the metadata of one resource of DRBD (rule U1). */
uint64_t volume_room(uint64_t bytes);
#define LVM_SIZES 32
/* The sizes that the volume has had until now. */
bool lvm_sizes(struct work *work, uint64_t ret[static LVM_SIZES], size_t *ret_n);

/* Makes the copy, or what an earlier call has left to do; enlarges it. */
bool lvm_make(struct work *work);
/* `ret`: lvm_make() will write new metadata on what is there of a former copy. */
bool lvm_begin_anew(struct work *work, bool *ret);
/* Whether the volume group has room to enlarge the volume to `bytes`. */
bool lvm_fits(struct work *w, uint64_t bytes);
#define LVM_PATH 200
/* With all its snapshots. */
bool lvm_remove(struct work *work);
bool lvm_snapshot(struct work *work, const char *name);
bool lvm_remove_snapshot(struct work *work, const char *name);
/* The size of the volume when the snapshot was made; 0: the snapshot does not say. */
bool lvm_snapshot_size(struct work *work, const char *name, uint64_t *ret);
/* Makes it readable, as the device `ret`. */
bool lvm_open_snapshot(struct work *work, const char *name, char ret[static LVM_PATH]);
/* Lines "snapshot NAME SECONDS BYTES" to standard output. */
bool lvm_list(struct work *work);
/* Of the volume group, or of the thin pool. False: it is not known. */
bool lvm_room(struct work *work, uint64_t *ret_bytes, uint64_t *ret_free);

/* ---- top.c: the device that people use (rule U1) ---- */

bool top_exists(const struct volume *volume);
/* The link below VOLUME_DEVICES is there: the device was made for people, and not taken away. */
bool top_is_meant(const struct volume *volume);
/* Puts it on this DRBD device, also while it is in use. `room_kib`: DRBD's size; 0: not known. */
bool top_make(struct work *work, uint64_t room_kib);
/* The same without the name by which people find it. */
bool top_prepare(struct work *work, uint64_t room_kib);
/* Whoever uses it is ended. `urgent`: at once. */
bool top_remove(struct work *work, bool urgent);
bool top_grow(struct work *work);
/* Calls `act` until it is true, and ends whoever has the device `path` open. False: the kernel uses
 * the device, or there is none. */
bool top_free(struct work *work, const char *path, bool urgent, bool (*act)(struct work *work));
/* Lets writes go on that a top_hold() which was killed has left suspended. */
void top_end_hold(struct work *work);
/* Holds writes until our standard input is closed, for 2 s at most (rule U14). An exit status. */
int top_hold(struct work *work);
#define TOP_SIZE 80
void top_path(const struct volume *volume, char ret[static TOP_SIZE]);

/* ---- site.c: the resource between two sites (rules Y3 to Y9), below the top device ---- */

/* Makes what the agent has said last of the other site, where the volume is promoted; with the
 * device for programs, or without one. `lower`: its copy here. */
bool site_arrange(struct work *work, const struct drbd *lower);
/* The volume has its device, and nothing to do with another site: nothing is left to be done. */
bool site_is_arranged(const struct volume *volume);
/* Takes it down, when nothing is on it any more. */
bool site_remove(struct work *work, bool urgent);
/* The state of the resource between the sites, if it is there. */
bool site_query_drbd(struct work *work, struct drbd *ret, bool *ret_ahead);
bool site_connect(struct work *work);
bool site_cut(struct work *work);
/* As drbd_settle(), drbd_await_cut(), if it is there. */
bool site_settle(struct work *work);
bool site_await_cut(struct work *work);
/* Writes that wait for the other site end, with whoever waits. */
bool site_let_go(struct work *work);
/* What is here is about to be overwritten by the other site: it is kept if it is whole. */
bool site_keep(struct work *work);
/* Only a part of the other site's data is here. */
bool site_is_half(struct work *work);
/* The state that was kept takes the place of the half that is here (rule Y7). That may take hours,
 * and holds up nothing else. */
bool site_restore(struct work *work);
/* Locks out a second writer of old data, and a start of the resource meanwhile: a descriptor. -1:
 * somebody else has the lock. */
int site_lock(struct work *work);
/* All above the copy is as large as the volume should be. */
bool site_grow(struct work *work);

/* ---- back.c: data of a snapshot (rule U14a) ---- */

/* Mounts it at work->path. */
bool snapshot_mount(struct work *work, const char *name);
/* Writes them into the volume, which is promoted here and in nobody's use. */
bool snapshot_write_back(struct work *work, const char *name);

/* ---- users.c ---- */

/* Kills whoever uses the volume, or a file system on it, also those whose writes wait. False: the
 * kernel itself may use it, and would tell others that a write has succeeded. */
bool users_end(struct work *work);

/* ---- start.c: for resources of type volume. They return exit statuses ---- */

struct start {
	bool alone;  /* the other copy is cut off, and the row says so (U6) */
	bool force;  /* though it is not whole (U12) */
	bool urgent; /* stop: at once */
};
int volume_start(struct work *work, const struct start *how);
int volume_stop(struct work *work, const struct start *how);
/* Before a stop waits for the locks: ends writes that wait for the other site, with whoever waits,
 * since a program that hangs in them keeps io_lock (rule U9c). */
void volume_clear_way(struct work *work);
/* What a stop has left to do, if nobody has started it since. */
bool volume_give_up(struct work *work);
int volume_find(struct work *work);
int volume_look(struct work *work);
/* Writes that wait for a word that will not come end, with whoever waits (rule U7). False:
 * `why`. */
bool volume_let_go(struct work *work);

/* ---- watch.c ---- */

/* Until the agent closes its socket. -errno. */
_must_check_ int volume_watch(const char *folder, int agent);

#endif
