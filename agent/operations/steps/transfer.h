/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_TRANSFER_H
#define HF_AGENT_OPERATIONS_STEPS_TRANSFER_H

/* A copy first gathers all contents in a spool, a file without a name that only root can read. */

#include "agent/operations/steps/standby.h"

#define ACCESS_ACL "system.posix_acl_access"
/* In Base64, this much fits into the output of a step. */
#define TRANSFER_BYTES ((size_t)33 * 1024)

/* All that is needed to write a name, so that no later pass needs the owner. */
struct copy {
	const char *path;
	struct entry entry;
	int spool;
	off_t offset; /* of the content in the spool */
	uint64_t size;
	char label[LABEL_SIZE];
	struct timespec mtime;
	uint64_t stamp; /* of the file that the copy replaces */
	bool checks_stamp, may_use_reserve;
	bool stays;	   /* The name was left as it is, without an error of its own. */
	bool skips_sync;   /* The whole file system is synced afterwards. */
	const char *error; /* why the name is not changed, or NULL */
	bool is_outdated;  /* The error is that the file has changed on one of the nodes. */
};

/* Sets `error` to the path and the two texts, unless the copy has failed already. */
void copy_fail(struct copy *copy, const char *problem, const char *detail);
void copy_fail_as_outdated(struct copy *copy);

/* Returns a new string in Base64. */
json_t *transfer_encode(const void *data, size_t n);
/* Appends the bytes of such a string, and a NUL. Returns false if it is invalid. */
bool transfer_decode(const json_t *text, struct content *content);
/* Returns whether the file system of `fd` keeps its reserve after it has taken `bytes`. */
bool transfer_has_room(int fd, uint64_t bytes);
/* Fills the spool, and checks each content against its fingerprint. */
void transfer_fetch(const struct standby *s, struct copy *copies, size_t n);
/* The step with which the owner sends as many files as fit into a reply. */
json_t *transfer_read_files(const struct standby *s, const json_t *input);

#endif
