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
enum disk {
	DISK_NONE, /* Diskless */
	DISK_BUSY, /* Attaching, Detaching, Negotiating: soon it is another one */
	DISK_FAILED_,
	DISK_PARTIAL, /* Inconsistent */
	DISK_OLD,     /* Outdated */
	DISK_UNKNOWN, /* of the other copy: not connected */
	DISK_ALONE,  /* Consistent: whole, and it has not met the other one since it was attached */
	DISK_NEWEST, /* UpToDate */
};

enum link {
	LINK_NONE,  /* StandAlone: it does not try either */
	LINK_TRIES, /* to connect */
	LINK_UP,
};

enum resync { RESYNC_OFF, RESYNC_SAME, RESYNC_TO_HERE, RESYNC_FROM_HERE, RESYNC_OTHER };

/* One resource on this node. All zeros: there is none. */
struct drbd {
	bool up;
	bool promoted, there; /* here; and at the other node, as far as it is heard */
	bool frozen;	      /* writes wait for a word about the other copy */
	bool split;	      /* both were written without each other: they will not connect */
	bool idle;	      /* its disk owes no answer; with --statistics */
	enum disk disk, other_disk;
	enum link link;
	enum resync resync;
	uint64_t behind_kib; /* to be copied; with --statistics */
	uint64_t size_kib;   /* of the device; likewise */
};

enum events_news {
	EVENTS_NOTHING,
	EVENTS_CHANGE, /* of the resource that `find` was asked for last */
	EVENTS_KNOWN,  /* the first state is complete */
	EVENTS_LOST,   /* some changes were not told: all has to be read again */
};

/* The resource of a volume is "hf-ID", and "hf-ID-site" the one between sites. 0: it is neither. */
uint32_t events_id(const char *name, bool *ret_site);

/* Takes one line, which it cuts into words. `find`: where the state of a resource is kept; NULL: of
 * this one nowhere. */
enum events_news events_take(char *line,
			     struct drbd *(*find)(uint32_t id, bool site, void *userdata),
			     void *userdata);

/* How a resource was told to reach the other copy. The configuration may say something else by now,
 * and 8.4 cuts a connection only for who names its addresses. */
#define EVENTS_WORD 72
struct drbd_path {
	char here[EVENTS_WORD], there[EVENTS_WORD]; /* "ipv4:10.0.0.1:7507"; "": it was not */
	char secret[EVENTS_WORD];
};
/* Of what `drbdsetup show` prints of one resource, which it cuts into words. */
void events_take_path(char *text, struct drbd_path *ret);

/* What /proc/drbd, which 8.4 alone has, says of a device, but for its size and resync. False:
 * nothing. */
bool events_take_file(const char *text, const char *minor, struct drbd *ret);

#endif
