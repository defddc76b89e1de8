/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_SERVICE_MIGRATION_H
#define HF_AGENT_OPERATIONS_SERVICE_MIGRATION_H

/*
 * The move of a service's directories to a disk or volume (docs/design/applications.md). The
 * strings and JSON values live until the command ends.
 */

#include "include/cluster.h"
#include "include/ipc/volume.h"
#include "lib/service/layout.h"
#include "lib/service/message.h"

#include <string.h>

#define DIRECTORIES_MAX 16

struct service;

/* A volume that `service add` has created. */
struct service_volume {
	const char *name;
	struct volume_notes notes;
	bool in_use; /* by another group than its own */
	bool thin;
	json_int_t bytes;
	const char *nodes[2]; /* that have a replica */
};

struct service_volume_list {
	struct service_volume *items;
	size_t n;
};

struct data_directory {
	const char *path;
	struct directory_contents contents[NODES_MAX]; /* by the index in migration.nodes */
	bool attempted;				       /* The storage may have a part of it. */
	bool guarded;	  /* A guard exists, so a finished copy on the storage is from this move. */
	bool complete;	  /* Only the copy counts. */
	json_int_t since; /* when the first pass began, in seconds by the clock of the source */
};

enum storage_kind {
	STORAGE_OF_GROUP,   /* a file system that the group already mounts */
	STORAGE_NEW_DISK,   /* --disk */
	STORAGE_NEW_VOLUME, /* --replicate */
};

struct migration {
	enum storage_kind kind;
	const char *device;
	const char *mount_point; /* with STORAGE_OF_GROUP; otherwise NULL */

	/* All nodes of the group, or the two with a replica of a new volume. */
	const char *nodes[NODES_MAX];
	size_t n_nodes;
	size_t source; /* the index of the node whose data count */

	struct data_directory directories[DIRECTORIES_MAX];
	size_t n_directories;
	bool only_named; /* The other data of a protected service stay where they are. */
	bool abandoned;	 /* All nodes have removed their guards. */

	/* With STORAGE_NEW_VOLUME. `volume` is "" if no directory needs one. */
	char volume[NAME_SIZE], volume_device[sizeof VOLUME_DEVICES + NAME_SIZE];
	json_int_t volume_bytes;
	bool volume_exists, volume_complete;
	const char *volume_group, *empty_disk;
	bool lacks_group[2]; /* The volume group must be created on `empty_disk`. */
	bool snapshots;	     /* --snapshots: the volume is thin */
	const char *thin_pool;
	bool lacks_pool[2];	 /* The pool must be created on that node. */
	json_int_t pool_bytes;	 /* of such a pool */
	json_t *planned_volumes; /* the cluster's volumes on which the plan is based */

	/* The unused, complete volumes of one directory each. */
	struct service_volume_list direct_volumes;
};

static inline bool service_is_volume(const char *device)
{
	return strncmp(device, VOLUME_DEVICES, strlen(VOLUME_DEVICES)) == 0;
}

/* ---- directories.c: these exit if they refuse ---- */

/* Sets s->migration if the options ask for a move. Needs s->request. */
void service_read_storage_options(struct service *s);
/* Fills in s->migration and the input of the plan, or clears it if there is nothing to move. */
void service_plan_migration(struct service *s);
void service_print_migration(const struct service *s, json_t *out);
/* Adds "volumes" and "moved_data" to the result of --json. */
void service_describe_migration(const struct service *s, json_t *result);
/* Reports the options that would move s->data. */
void service_advise_on_storage(const struct service *s);

/* ---- earlier.c: what earlier commands have left ---- */

/* One entry stands for all guards of a directory. It is complete if any of them is. */
struct guards {
	struct guard_list own;	   /* of the units of the service */
	struct guard_list foreign; /* of other units, such as the service under an earlier name */
	const char *silent_node;   /* one that has not answered, or NULL */
};

/* Reads the guards on all nodes of the plan, except those of directories that the plan mounts. */
struct guards service_read_pending_guards(const struct service *s);
/* Returns whether one of the two directories contains the other. */
bool service_paths_overlap(const char *a, const char *b);
/* Exits with the options that continue the move of this directory. */
_Noreturn void service_refuse_guard(const struct service *s, const struct guard *guard);
/* For a command without --replicate: exits if the unit's data were copied to a volume. */
void service_refuse_unused_volumes(const struct service *s);
/* For a command that moves nothing: likewise for any storage. */
void service_refuse_unused_copies(const struct service *s);
/* Exits if a directory in s->data, or one that is accepted as local, has a newer copy. */
void service_refuse_outdated_originals(const struct service *s);
/*
 * For `service remove`: returns whether there is a move to undo, and then sets s->migration. It
 * sets op->failure if a move must not be undone.
 */
bool service_find_unfinished_copy(struct service *s);
/* For `service remove`: says where the data of the removed service are. */
void service_print_kept_data(const struct service *s, const char *unit);

/* ---- replicas.c: these exit if they refuse ---- */

/* The fields are empty if the notes of a volume are not ours. */
struct volume_notes service_parse_notes(const char *text);
/* Returns the reply of VolumeList. A planner exits if there is none, and a step gets NULL. */
const json_t *service_fetch_volumes(const struct service *s);
/* Returns the volumes whose notes name the unit. */
struct service_volume_list service_list_volumes(const struct service *s, const char *unit);
void service_use_volume(struct migration *m, const char *name);
/* Takes over the volumes that an earlier run has left. */
void service_adopt_volumes(struct service *s);
/* Whether a volume was created, deleted or given other notes since service_adopt_volumes(). */
bool service_volumes_have_changed(const struct service *s);
/* Takes over the volume of another unit's guard, if that volume exists and is unused. */
void service_adopt_volume_of_guard(struct service *s, const struct guard *guard);
void service_name_volume(struct service *s);
void service_size_volume(struct service *s);
/* Adds up the directories that still need a copy. */
struct directory_contents service_sum_contents(const struct migration *m, size_t node);

/* ---- migrate.c: a bool result is false with s->failure ---- */

struct saved_migration service_save_migration(const struct service *s);
/* Sets s->migration from s->saved_migration, for a resumed operation. */
void service_restore_migration(struct service *s);
/*
 * Runs one pass of a copy on `node` to its end, and stores the `since` for the next pass. A signal
 * can interrupt a copy, but not its deletion. An error is printed.
 */
bool service_run_copy(struct service *s, const char *node, const struct copy_job *job,
		      json_int_t *ret_since);
/* Creates a new volume, and runs the first pass of the copy. */
bool service_copy_while_running(struct service *s);
/* Stops the units of a protected service, and leaves the rest of its group running. */
bool service_stop_units(struct service *s);
/* Guards the stopped units, and runs the last pass. */
bool service_copy_last_changes(struct service *s);
/* Makes the copy the only data that count. This can be repeated, but not undone. */
bool service_switch_to_storage(struct service *s);
/* Returns whether a copy may have newer data than its original. s->migration may be NULL. */
bool service_has_moved_data(const struct service *s);
/* Returns whether no directory needs a copy any more. */
bool service_has_complete_data(const struct service *s);
/* Ends the incomplete copies and removes their guards, so that the service can start again. */
void service_abandon_copies(struct service *s);
/* Deletes those copies, or their new volume. Counts in s->problems what is left. */
void service_delete_copies(struct service *s);

#endif
