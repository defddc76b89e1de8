/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_FOOTPRINT_H
#define HF_AGENT_RESOURCE_FOOTPRINT_H

/*
 * The footprint of a resource: the mounts, addresses and processes that the kernel shows for it
 * (rules G33 to G35, docs/resource-agents.md). Every action may block, so holdfastd runs
 * footprint_main() as a job (agent/resource/verify.c).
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
 *   sessions=true            the resource has no reaper: `after` reports its login sessions
 *   word=TEXT                a parameter or argument of the resource; may be repeated
 *   script=PATH              the program that starts the resource
 *   others=LINES             mount points and addresses that other resources declare
 *   window=MICROSECONDS      how long after `before` a new item can be due to the start
 */

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define FOOTPRINT_REASON "reason: " /* starts the line on standard error that has the evidence */

/* Exit statuses other than 0. */
enum { FOOTPRINT_ERROR = 1, FOOTPRINT_PRESENT = 2 };

int footprint_main(int argc, char **argv);

/* The numbers are in records, which the next version of holdfastd reads: only append. */
enum footprint_kind {
	FOOTPRINT_MOUNT,
	FOOTPRINT_AUTOMOUNT,
	FOOTPRINT_ADDRESS,
	FOOTPRINT_SESSION, /* of logind, opened by su, runuser or sudo, with processes */
	FOOTPRINT_KINDS
};

/* A mount, an address or a session. Paths keep the octal escapes of /proc/self/mountinfo. */
struct footprint_item {
	enum footprint_kind kind;
	const char *name;   /* the mount point, the address, or the cgroup of the session */
	const char *source; /* of a mount; of an address: its family, or "-" if it is link-local */
	uint64_t id;	    /* the device number of the file system, or the interface index */
	uint64_t block;	    /* the block device of a mount; 0: none, or not looked up */
	uint64_t sequence;  /* its diskseq, which differs when the number is reused; 0: unknown */
	bool named;	    /* the configuration or the script of the resource contains `name` */
	bool baseline;	    /* it existed before the start, and is not part of the footprint */
	bool candidate; /* not recorded: a writable mount, static address or untracked session */
};

/* Parse one line of /proc/self/mountinfo, and one of a record. The line is modified, and the
 * strings of *ret point into it. They return false if the line is malformed. */
bool footprint_parse_mount(char *line, struct footprint_item *ret);
bool footprint_parse_record(char *line, struct footprint_item *ret);

#endif
