/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_OBSERVER_BPF_LAYOUT_H
#define HF_AGENT_HELPERS_OBSERVER_BPF_LAYOUT_H

/* The keys and values of the maps in writes.bpf.c. */

#include <linux/types.h>

#define WRITES_NAME_SIZE 256 /* of a unit or of one component of a path, with its NUL */
#define WRITES_PATH_SIZE 4096

/* The capacities of the maps. */
#define WRITES_UNITS_MAX   512
#define WRITES_DEVICES_MAX 512
#define WRITES_CGROUPS_MAX 1024
#define WRITES_FILES_MAX   8192
#define WRITES_BUDGETS_MAX 4096

/* Between two collections, further files are not recorded. This bounds the cost of a busy unit. */
#define WRITES_PER_DIRECTORY 64
#define WRITES_PER_UNIT	     1024

/* The kernel reuses the memory and the number of an inode, but with another generation. */
struct written_file {
	__u64 inode; /* the kernel's address of the inode, which may have been freed since */
	__u64 number;
	__u32 generation;
	__u32 device; /* in the kernel's encoding: major << 20 | minor */
};

struct first_write {
	__u64 at_ns; /* CLOCK_BOOTTIME */
	__u64 unit;  /* the value of the unit's entry in the map hf_units */
};

struct write_budget_key {
	__u64 unit;
	__u64 directory; /* the kernel's address of its dentry, or 0 for the whole unit */
};

/* The names from a file up to the root of its file system, each followed by a NUL. */
struct reversed_path {
	char names[WRITES_PATH_SIZE + WRITES_NAME_SIZE];
};

#endif
