/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_VOLUME_EVENTS_H
#define HF_VOLUME_EVENTS_H

/*
 * What `drbdsetup events2` prints, of DRBD 8.4 and 9: the whole state first, then each change of
 * it. Only resources of ours count. Pure.
 */

#include <stdbool.h>
#include <stdint.h>

/* As DRBD has them: the higher the better. */
enum drbd_disk_state {
	DRBD_DISKLESS, /* Diskless */
	DRBD_DISK_TRANSIENT, /* Attaching, Detaching, Negotiating: soon it is another one */
	DRBD_DISK_FAILED,
	DRBD_INCONSISTENT, /* Inconsistent */
	DRBD_OUTDATED,     /* Outdated */
	DRBD_DISK_UNKNOWN, /* of the other copy: not connected */
	DRBD_CONSISTENT,  /* Consistent: whole, and it has not met the other one since it was attached */
	DRBD_UP_TO_DATE, /* UpToDate */
};

enum drbd_link_state {
	DRBD_STANDALONE,  /* StandAlone: it does not try either */
	DRBD_CONNECTING, /* to connect */
	DRBD_CONNECTED,
};

enum drbd_resync_state { RESYNC_OFF, RESYNC_ESTABLISHED, RESYNC_TARGET, RESYNC_SOURCE, RESYNC_OTHER };

/* One resource on this node. All zeros: there is none. */
struct drbd_state {
	bool up;
	bool promoted, peer_promoted; /* here; and at the other node, as far as it is heard */
	bool frozen;	      /* writes wait for a word about the other copy */
	bool split;	      /* both were written without each other: they will not connect */
	bool idle;	      /* its disk owes no answer; with --statistics */
	enum drbd_disk_state disk, peer_disk;
	enum drbd_link_state link;
	enum drbd_resync_state resync;
	uint64_t behind_kib; /* to be copied; with --statistics */
	uint64_t size_kib;   /* of the device; likewise */
};

enum drbd_event_result {
	DRBD_EVENT_IGNORED,
	DRBD_EVENT_CHANGE, /* of the resource that `find` was asked for last */
	DRBD_EVENT_INITIAL_DONE,  /* the first state is complete */
	DRBD_EVENT_LOST,   /* some changes were not told: all has to be read again */
};

/* The resource of a volume is "hf-ID", and "hf-ID-site" the one between sites. 0: it is neither. */
uint32_t drbd_parse_resource_name(const char *name, bool *ret_site);

/* Takes one line, which it cuts into words. `find`: where the state of a resource is kept; NULL: of
 * this one nowhere. */
enum drbd_event_result drbd_apply_event_line(char *line,
			     struct drbd_state *(*find)(uint32_t id, bool site, void *userdata),
			     void *userdata);

/* How a resource was told to reach the other copy. The configuration may say something else by now,
 * and 8.4 cuts a connection only for who names its addresses. */
#define DRBD_TOKEN_SIZE 72
struct drbd_path {
	char local[DRBD_TOKEN_SIZE], remote[DRBD_TOKEN_SIZE]; /* "ipv4:10.0.0.1:7507"; "": it was not */
	char secret[DRBD_TOKEN_SIZE];
};
/* Of what `drbdsetup show` prints of one resource, which it cuts into words. */
void drbd_parse_show_addresses(char *text, struct drbd_path *ret);

/* What /proc/drbd, which 8.4 alone has, says of a device, but for its size and resync. False:
 * nothing. */
bool drbd_parse_proc_entry(const char *text, const char *minor, struct drbd_state *ret);

#endif
