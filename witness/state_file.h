/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_STATE_FILE_H
#define HF_WITNESS_STATE_FILE_H

/*
 * The state directory of the witness service. It has one subdirectory for each cluster, whose name
 * is the cluster's id, with a state file and a file of encrypted configurations (WT14). All paths
 * are relative to the state directory, which is the working directory of the process.
 */

#include "include/ipc/witness.h"
#include "include/witness_wire.h"
#include "witness/sockets.h"

#include <dirent.h>

#define WITNESS_FILE_MAX (4096 + 1024 + WITNESS_SEALED_MAX + 8192)

/* An id is the cluster's name, a dot and the key id, because two clusters may have one name. */
#define WITNESS_ID_SIZE (NAME_SIZE + 9)

#define WITNESS_SAVED_ROUTES_MAX 16

/* The last route of one link to a data node. */
struct witness_saved_route {
	uint8_t node, link;
	struct witness_route route;
};

/* The contents of a state file. */
struct witness_file {
	struct witness_ticket ticket; /* with the newest settings */
	bool has_state;		      /* False until the cluster's core has run. */
	struct witness_saved_route routes[WITNESS_SAVED_ROUTES_MAX];
	uint8_t n_routes;
	struct snapshot_label label;
	const uint8_t *sealed; /* After decoding, points into the file's bytes. */
	uint32_t n_sealed;
	struct durable_state durable;
};

/* Returns the length, or -EMSGSIZE. */
_must_check_ int witness_file_encode(const struct witness_file *file,
				     uint8_t out[WITNESS_FILE_MAX]);
/* Returns 0, -EBADMSG for a damaged file, or -EPROTONOSUPPORT if a newer version wrote it. */
_must_check_ int witness_file_decode(const uint8_t *data, size_t n, struct witness_file *ret);

/* The agreed configuration, and the one that may replace it. */
#define WITNESS_COPIES		2
#define WITNESS_COPIES_FILE_MAX (64 + WITNESS_COPIES * WITNESS_TRANSFER_MAX)

/* An unused entry has no bytes. Returns the length, or -EMSGSIZE. */
_must_check_ int witness_copies_encode(const struct config_copy copies[WITNESS_COPIES],
				       uint8_t out[WITNESS_COPIES_FILE_MAX]);
/* The results are those of witness_file_decode(). The copies point into `data`. */
_must_check_ int witness_copies_decode(const uint8_t *data, size_t n,
				       struct config_copy ret[WITNESS_COPIES]);

enum witness_file_kind { WITNESS_FILE_STATE, WITNESS_FILE_COPIES };

void witness_file_format_id(const struct witness_ticket *ticket, char ret[WITNESS_ID_SIZE]);
bool witness_file_is_id(const char *text);

/* The following functions may block on the disk. They return 0 or -errno. */

/* These read a file of a cluster. The caller frees *ret_data. */
_must_check_ int witness_file_read(const char *id, char **ret_data, size_t *ret_n);
_must_check_ int witness_copies_read(const char *id, char **ret_data, size_t *ret_n);
/* Replaces a file atomically and durably. Fails if the cluster has been removed. */
_must_check_ int witness_file_write(const char *id, enum witness_file_kind kind,
				    const uint8_t *data, size_t n);
/* Creates the cluster's directory if necessary. An existing state file is kept as a backup. */
_must_check_ int witness_file_create(const char *id, const uint8_t *data, size_t n);
/* Deletes the cluster's directory. */
_must_check_ int witness_file_remove(const char *id);

struct witness_id_list {
	struct dirent **entries; /* sorted; d_name is the id */
	int n;
};
_must_check_ int witness_file_list_ids(struct witness_id_list *ret);
void witness_id_list_done(struct witness_id_list *list);

/*
 * Makes `path` the working directory, and with `create` creates it first. A process of root then
 * continues as the directory's owner, so that it leaves no files that the service cannot replace,
 * and so that the service's account gains nothing by planting a symbolic link.
 */
_must_check_ int witness_enter_state_dir(const char *path, bool create);

#endif
