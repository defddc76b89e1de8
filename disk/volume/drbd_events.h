/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_VOLUME_DRBD_EVENTS_H
#define HF_DISK_VOLUME_DRBD_EVENTS_H

/*
 * Parses the output of `drbdsetup events2` for DRBD 8.4 and 9. The output begins with the full
 * state and continues with one line for each change. DRBD resources that are not Holdfast's are
 * ignored. This module does no I/O.
 */

#include <stdbool.h>
#include <stdint.h>

/* DRBD's disk states, from worst to best. */
enum drbd_disk_state {
	DRBD_DISKLESS,
	DRBD_DISK_TRANSIENT, /* Attaching, Detaching or Negotiating */
	DRBD_DISK_FAILED,
	DRBD_INCONSISTENT,
	DRBD_OUTDATED,
	DRBD_DISK_UNKNOWN, /* the state of the peer's disk while there is no connection */
	DRBD_CONSISTENT, /* the disk has not been compared with the peer's since it was attached */
	DRBD_UP_TO_DATE,
};

enum drbd_link_state {
	DRBD_STANDALONE, /* disconnected, and not trying to connect */
	DRBD_CONNECTING,
	DRBD_CONNECTED,
};

enum drbd_resync_state {
	RESYNC_OFF,
	RESYNC_ESTABLISHED,
	RESYNC_TARGET,
	RESYNC_SOURCE,
	RESYNC_OTHER
};

/* The state of one DRBD resource on this node. It is all zeros if the resource does not exist. */
struct drbd_state {
	bool up;
	/* whether this node is Primary, and whether the peer is known to be Primary */
	bool promoted, peer_promoted;
	bool frozen;	/* I/O is suspended because the peer was lost and may still be running */
	bool split;	/* split brain: the replicas have diverged and refuse to connect */
	bool verifying; /* an administrator runs DRBD's own verification */
	/* no requests are pending on the disk; known only with `drbdsetup events2 --statistics` */
	bool idle;
	enum drbd_disk_state disk, peer_disk;
	enum drbd_link_state link;
	enum drbd_resync_state resync;
	uint64_t behind_kib; /* amount of data that is out of sync; needs --statistics */
	uint64_t size_kib;   /* size of the DRBD device; needs --statistics */
};

enum drbd_event_result {
	DRBD_EVENT_IGNORED,
	DRBD_EVENT_CHANGE, /* the line has changed the state that the callback `find` returned */
	DRBD_EVENT_INITIAL_DONE, /* the initial state is complete */
	DRBD_EVENT_LOST,	 /* events were lost; the state must be read again */
};

/*
 * Returns the volume ID of the resource "hf-ID" or the inter-site resource "hf-ID-site", or 0 for
 * any other name.
 */
uint32_t drbd_parse_resource_name(const char *name, bool *ret_site);

/*
 * Applies one line of `drbdsetup events2` to the state of a resource. The line is modified in
 * place. `find` returns the state to update for a resource, or NULL to ignore that resource.
 */
enum drbd_event_result drbd_apply_event_line(char *line,
					     struct drbd_state *(*find)(uint32_t id, bool site,
									void *userdata),
					     void *userdata);

#define DRBD_TOKEN_SIZE 72

/*
 * Holds the addresses that DRBD currently uses for a connection. They may differ from the
 * configured addresses, and DRBD 8.4 needs the current addresses to disconnect.
 */
struct drbd_path {
	/* addresses such as "ipv4:10.0.0.1:7507", or "" if not set */
	char local[DRBD_TOKEN_SIZE], remote[DRBD_TOKEN_SIZE];
	char secret[DRBD_TOKEN_SIZE];
};
/* Parses the output of `drbdsetup show` for one resource. The text is modified in place. */
void drbd_parse_show_addresses(char *text, struct drbd_path *ret);

/*
 * Parses the entry of a device in /proc/drbd, which only DRBD 8.4 has. The entry lacks the size and
 * the resync progress. Returns false if there is no entry.
 */
bool drbd_parse_proc_entry(const char *text, const char *minor, struct drbd_state *ret);

#endif
