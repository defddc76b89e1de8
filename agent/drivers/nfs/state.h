/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_NFS_STATE_H
#define HF_AGENT_DRIVERS_NFS_STATE_H

/*
 * The recovery state in an nfs resource's state_directory:
 *
 *   scope      the NFSv4 server scope (NF2)
 *   nfsdcld/   nfsdcld's database of NFSv4 clients (NF3)
 *   statd/     rpc.statd's records of the NFSv3 clients that hold locks, in sm/
 *   notify/    the records of earlier servers, until a grace period has been completed (NF5)
 *   restarts   the state number of the last notification
 *
 * Functions that return a negative errno have printed the reason. Every function refuses a
 * `directory` that a user other than root could modify or replace (NF8).
 */

#include "lib/util/cleanup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#define NFS_STATE_CLD	"nfsdcld"
#define NFS_STATE_STATD "statd"
#define NFS_SCOPE_SIZE	(HOST_NAME_MAX + 1)
#define NFS_CLIENTS_MAX 65536

#define NFS_STATE_ERRMSG_SIZE 640

/*
 * Returns whether the existing part of the absolute path `directory` violates NF8. If so, `errmsg`
 * has the reason and the fix. With `ancestors_only`, `directory` itself is not checked.
 */
bool nfs_state_is_exposed(const char *directory, bool ancestors_only,
			  char errmsg[static NFS_STATE_ERRMSG_SIZE]);

/*
 * Creates whatever is missing in `directory`, moves the records of rpc.statd to notify/, and reads
 * the scope. rpc.statd must not be running.
 */
_must_check_ int nfs_state_prepare(const char *directory, char ret_scope[static NFS_SCOPE_SIZE]);
/*
 * Reads the distinct addresses in notify/ into an array that the caller frees. Returns their
 * number. Records without a usable address are counted in *ret_invalid.
 */
_must_check_ int nfs_state_load_clients(const char *directory, struct sockaddr_storage **ret,
					unsigned int *ret_invalid);
/* Durably advances the state number, which is odd and differs from all earlier ones. */
_must_check_ int nfs_state_advance_number(const char *directory, uint32_t *ret);
/* Deletes the records in notify/. */
void nfs_state_forget_clients(const char *directory);

/*
 * Returns the monitored host in one line of a record of rpc.statd, or NULL if the line is
 * malformed. Modifies `line`, and the result points into it.
 */
const char *nfs_state_parse_record(char *line);

#endif
