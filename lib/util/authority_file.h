/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_AUTHORITY_FILE_H
#define HF_LIB_UTIL_AUTHORITY_FILE_H

/*
 * The file of the cluster's certificate authority: its private key and its certificate, in PEM
 * format. It lies beside the cluster key, and has the suffix of the files that a new node receives.
 */

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define AUTHORITY_FILE	   "authority.secret"
#define AUTHORITY_FILE_MAX (48 * 1024)

static inline char *authority_format_path(const char *cluster_key, char ret[static PATH_MAX])
{
	const char *slash = strrchr(cluster_key, '/');

	(void)snprintf(ret, PATH_MAX, "%.*s" AUTHORITY_FILE,
		       slash ? (int)(slash + 1 - cluster_key) : 0, cluster_key);
	return ret;
}

#endif
