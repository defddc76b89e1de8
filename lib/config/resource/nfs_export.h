/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_NFS_EXPORT_H
#define HF_LIB_CONFIG_RESOURCE_NFS_EXPORT_H

/*
 * One element of the `exports` key of an nfs resource. The syntax is a subset of a line in
 * exports(5): "PATH CLIENT(OPTION,...) ...".
 */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stdio.h>

#define NFS_EXPORT_SIZE	       512 /* of the whole text, including the NUL */
#define NFS_EXPORT_ERRMSG_SIZE 200

struct nfs_export {
	char path[NFS_EXPORT_SIZE];
	const char *clients; /* the text after the path; points into the parsed text */
	bool has_async;	     /* a client has the option `async` */
	bool has_host_name;  /* a client is a host name, a wildcard domain or a netgroup */
};

/* Parses and validates `text`. Returns 0, or -EINVAL with the reason and the fix in `errmsg`. */
_must_check_ int nfs_export_parse(const char *text, struct nfs_export *ret,
				  char errmsg[static NFS_EXPORT_ERRMSG_SIZE]);

struct nfs_export_client {
	char name[NFS_EXPORT_SIZE];
	char options[3 * NFS_EXPORT_SIZE]; /* separated by commas */
};

/*
 * Reads the client at *at, which starts as export->clients, and advances *at. Returns false after
 * the last client. Each client gets the options that a failover needs: an `fsid` that is the same
 * on all nodes unless it has one, and `mountpoint` (NF4).
 */
bool nfs_export_next_client(const struct nfs_export *export, const char *mount_point,
			    const char **at, struct nfs_export_client *ret);

/* Writes a parsed export as one line for exports(5), with those options. */
void nfs_export_print(const struct nfs_export *export, const char *mount_point, FILE *out);

/* The numbers of live exports of one directory. exportfs keeps one entry for each client. */
struct nfs_export_entries {
	unsigned int own;     /* with the `fsid` and `mountpoint` of nfs_export_next_client() */
	unsigned int foreign; /* the others, which come from /etc/exports or a manual command */
};

/* Counts the entries for the export's path in `table`, the text of /var/lib/nfs/etab. */
struct nfs_export_entries nfs_export_count_entries(const struct nfs_export *export,
						   const char *table);

/*
 * Returns whether `path` is absolute, has no empty, "." or ".." component, and has no character
 * with a special meaning in exports(5).
 */
bool nfs_is_plain_path(const char *path);
/* Returns whether `path` is `directory` or is below it. Neither may end with a slash. */
bool nfs_path_is_within(const char *path, const char *directory);

#endif
