/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_IPC_FOLLOWER_H
#define HF_INCLUDE_IPC_FOLLOWER_H

/*
 * holdfastd and `holdfast-tool follow`, which keeps the files of standbys in step (G16f), exchange
 * JSON objects over a SOCK_SEQPACKET socket.
 *
 * The daemon sends {"resource", "unit", "generation", "context"} whenever the owner or the members
 * of a followed resource change. A new generation ends all resources of the earlier ones.
 *
 * The follower sends {"resource", "state", "text"} when the state of a resource changes, and
 * {"resource", "copied"} with a description of what it has copied.
 */

/* These stand in place of a unit's name. The resource of the node's own files is "". */
#define FOLLOWED_DATABASE_SUFFIX ".database" /* after the name of the resource */
#define FOLLOWED_NODE		 "holdfast.node"

#define FOLLOWER_MESSAGE_SIZE (128 * 1024)

/* What a node reports about its files of a service, in ascending order of weight. */
enum files_state {
	FILES_UNREPORTED,
	FILES_IN_STEP,
	/* An owner has changes that a standby may lack, or a standby is catching up. */
	FILES_PENDING,
	FILES_BEHIND,	/* A standby cannot take a change of the owner. */
	FILES_CONFLICT, /* A standby has an edit that the owner lacks. */
};

#endif
