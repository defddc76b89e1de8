/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_FOOTPRINT_H
#define HF_LIB_RESOURCE_FOOTPRINT_H

/*
 * The footprint of a resource: the mounts, addresses and processes that the kernel shows for it
 * (rules G33 to G35, docs/resource-agents.md). Every action may block, so holdfastd runs
 * footprint_main() as a job (lib/resource/verify.c).
 *
 * Arguments: ACTION RUN_DIRECTORY RESOURCE GROUP [NAME=VALUE...]
 *
 *   before  notes the mounts and addresses that exist before a start
 *   after   records those that the start has added
 *   verify  fails if a part of the footprint remains after a stop, and else deletes the record
 *   probe   fails if a declared part of the footprint exists
 *   forget  deletes the record
 *
 *   mount=PATH, device=SPEC  declared: a mount point, and the device that belongs on it
 *   address=IP, nic=NAME     declared: an address, and the interface if one is configured
 *   cgroup=PATH              declared: the cgroup of a unit; `verify` terminates its processes
 *   urgent=true              these processes are killed without a grace period
 *   sessions=UNIT            the resource has no reaper: `after` reports its login sessions
 *   guest=KEY                declared: a virtual machine or container; may be repeated
 *   domain=PATH              declared: the libvirt domain that this file defines
 *   only_guests=true         a recorded guest counts only if it is still declared
 *   word=TEXT                a parameter or argument of the resource; may be repeated
 *   script=PATH              the program that starts the resource
 *   others=LINES             mount points and addresses that other resources declare
 *   window=MICROSECONDS      how long after `before` a new item can be due to the start
 *   drain=MICROSECONDS       `verify` and `forget` discard unsent data after this wait (G99)
 *   since=MICROSECONDS       with `drain`: the time at which the stop began (G99b)
 *   contained=true           with `drain`: the last check has found the resource isolated
 */

#include "include/proc.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* prefix of the line on standard error that says what was found */
#define FOOTPRINT_REASON "reason: "

/* Exit statuses other than 0. */
enum { FOOTPRINT_ERROR = 1, FOOTPRINT_PRESENT = 2 };

int footprint_main(int argc, char **argv);
/*
 * Looks for a mounted disk, an address or a login session that the resource's start has added. The
 * lease filter does not stop any of them (K18). `argv` is as for footprint_main(). Returns 0,
 * FOOTPRINT_PRESENT with a description in `ret`, or -errno.
 */
int footprint_find_recorded_item(char **argv, char ret[static PROC_TEXT_SIZE]);

/*
 * These values are stored in footprint files, which the next version of holdfastd reads. Add new
 * values only at the end.
 */
enum footprint_kind {
	FOOTPRINT_MOUNT,
	FOOTPRINT_AUTOMOUNT,
	FOOTPRINT_ADDRESS,
	/* a logind session that was opened by su, runuser or sudo and has processes */
	FOOTPRINT_SESSION,
	/* a virtual machine or container; `name` is its cgroup or "-", and `source` is its key */
	FOOTPRINT_GUEST,
	FOOTPRINT_KINDS
};

/*
 * One item of a resource's footprint: a mount, an IP address, a login session or a guest. Paths
 * keep the octal escapes of /proc/self/mountinfo.
 */
struct footprint_item {
	enum footprint_kind kind;
	const char *name; /* the mount point, the address, or the cgroup of the session */
	/* the source of a mount, or the family of an address ("-" if it is link-local) */
	const char *source;
	uint64_t id;	/* the device number of the file system, or the interface index */
	uint64_t block; /* the block device of a mount; 0: none, or not looked up */
	/* diskseq of `block`, which changes if the device number is reused; 0: unknown */
	uint64_t sequence;
	bool named; /* the configuration or the script of the resource contains `name` */
	/* the item existed before the resource started, and is not part of its footprint */
	bool baseline;
	/*
	 * The item could belong to a resource: it is a writable mount, a static address or an
	 * untracked session. This flag is not saved.
	 */
	bool candidate;
};

/*
 * Parse one line of /proc/self/mountinfo and one line of a footprint file, respectively. The line
 * is modified, and the strings of *ret point into it. Both functions return false if the line is
 * malformed.
 */
bool footprint_parse_mount(char *line, struct footprint_item *ret);
bool footprint_parse_record(char *line, struct footprint_item *ret);

#endif
