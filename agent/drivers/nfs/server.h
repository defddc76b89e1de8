/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_NFS_SERVER_H
#define HF_AGENT_DRIVERS_NFS_SERVER_H

/*
 * The actions of holdfast-nfs (docs/design/nfs.md). A function that returns a negative errno has
 * already printed the reason with nfs_fail().
 */

#include "include/ipc/disk.h"
#include "include/ipc/nfs.h"
#include "lib/config/resource/nfs_export.h"

#include <limits.h>
#include <sys/socket.h>

#define NFS_EXPORTS_DIRECTORY "/etc/exports.d"
#define NFS_EXPORTS_FILE      NFS_EXPORTS_DIRECTORY "/holdfast.exports"
/* The end of the path of the pipe between nfsd and nfsdcld. */
#define NFS_CLD_PIPE "/nfsd/cld"
/* The fsid of the export that only the health check uses. */
#define NFS_CHECK_FSID 0x48464e53

/* The arguments of the program. The strings point into argv. */
struct nfs_server {
	const char *run_directory, *state_directory;
	unsigned int lease_s, grace_s;
	struct nfs_export exports[NFS_EXPORTS_MAX];
	size_t n_exports;
	const char **mount_points; /* of the group's disks; NULL-terminated */
	struct sockaddr_storage addresses[NFS_ADDRESSES_MAX];
	size_t n_addresses;
};

/* Prints the reason for the daemon, and evaluates to the negative errno `r`. */
#define nfs_fail(r, format, ...)                                               \
	({                                                                     \
		int _error = (r);                                              \
		(void)fprintf(stderr, DISK_REASON format "\n", ##__VA_ARGS__); \
		_error;                                                        \
	})

/* Starts the server, after stopping any NFS server that runs on this node. */
_must_check_ int nfs_server_start(const struct nfs_server *server);
/* Returns 0 only if the kernel confirms that no server thread and no daemon is left (NF7). */
_must_check_ int nfs_server_stop(void);
/* Returns the number of nfsd threads, or a negative errno without printing a reason. */
_must_check_ int nfs_server_count_threads(void);
/* Prints a line if the visible part of the path of state_directory would prevent a start (NF8). */
void nfs_server_inspect_state(const struct nfs_server *server);
/* Runs the daemons of NFS_UNIT. Returns when one of them exits. */
_must_check_ int nfs_server_run_standby(void);

/* Checks the running server with real requests, and waits up to `timeout_s` for replies (NF6). */
_must_check_ int nfs_check_server(const struct nfs_server *server, unsigned int timeout_s);
/* Reads the table of live exports. `ret` is indexed like server->exports. */
_must_check_ int nfs_load_export_entries(const struct nfs_server *server,
					 struct nfs_export_entries ret[static NFS_EXPORTS_MAX]);
/* Checks that each export of `server` is live with its configured options (NF4). */
_must_check_ int nfs_check_exports(const struct nfs_server *server);
/* Prints one line for each setting of this node that would harm the server. */
void nfs_check_node(void);

#endif
