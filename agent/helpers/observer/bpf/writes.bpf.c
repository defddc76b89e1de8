/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Records the files whose pages a unit makes dirty (G16d). hf_record_write() runs for every process
 * of the machine, so it only notes the inode. hf_find_path() runs later, at the observer's request.
 * By then, a temporary file is gone, or has its final name.
 */
#include <stddef.h>
#include <linux/bpf.h>
#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>

#include "agent/helpers/observer/bpf/layout.h"

#define CGROUP_DEPTH_MAX 16
#define ANCESTORS_MAX	 8
#define PATH_DEPTH_MAX	 64

char LICENSE[] SEC("license") = "GPL";

/* The fields of the kernel that are read. libbpf finds their offsets in the running kernel. */
#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)
struct kernfs_node {
	const char *name;
	__u64 id;
};
struct cgroup_subsys_state {
	struct cgroup *cgroup;
	struct cgroup_subsys_state *parent;
};
struct cgroup {
	struct cgroup_subsys_state self;
	struct kernfs_node *kn;
};
struct css_set {
	struct cgroup *dfl_cgrp;
};
struct task_struct {
	struct css_set *cgroups;
	struct task_struct *real_parent;
};
struct hlist_node {
	struct hlist_node *next;
};
struct hlist_head {
	struct hlist_node *first;
};
struct qstr {
	const unsigned char *name;
};
struct dentry {
	struct dentry *d_parent;
	struct qstr d_name;
	struct hlist_node d_alias;
};
struct dentry___with_named_union {
	union {
		struct hlist_node d_alias;
	} d_u;
};
struct super_block {
	__u32 s_dev;
};
struct inode {
	unsigned long i_ino;
	__u32 i_generation;
	struct super_block *i_sb;
	struct hlist_head i_dentry;
};
struct address_space {
	struct inode *host;
};
#pragma clang attribute pop

#define DEFINE_MAP(name, kind, key_type, value_type, capacity) \
	struct {                                               \
		__uint(type, BPF_MAP_TYPE_##kind);             \
		__uint(max_entries, capacity);                 \
		__type(key, key_type);                         \
		__type(value, value_type);                     \
	} name SEC(".maps")

struct unit_name {
	char text[WRITES_NAME_SIZE];
};

/* The observer writes these: its root cgroup's ID, its units, and the devices to leave out. */
DEFINE_MAP(hf_root, ARRAY, __u32, __u64, 1);
DEFINE_MAP(hf_units, HASH, struct unit_name, __u64, WRITES_UNITS_MAX);
DEFINE_MAP(hf_skipped, HASH, __u32, __u32, WRITES_DEVICES_MAX);
/* The observer empties these at each collection: the unit of each cgroup, and the counters. */
DEFINE_MAP(hf_cgroups, HASH, __u64, __u64, WRITES_CGROUPS_MAX);
DEFINE_MAP(hf_budgets, HASH, struct write_budget_key, __u32, WRITES_BUDGETS_MAX);
/* The results. */
DEFINE_MAP(hf_files, HASH, struct written_file, struct first_write, WRITES_FILES_MAX);
DEFINE_MAP(hf_path, ARRAY, __u32, struct reversed_path, 1);

static __always_inline int is_slice(const char *name, struct unit_name *buffer)
{
	long size = bpf_probe_read_kernel_str(buffer->text, sizeof buffer->text, name);
	char end[sizeof ".slice"] = {0};

	if (size < (long)sizeof end)
		return 0;
	bpf_probe_read_kernel(end, sizeof end, name + size - sizeof end);
	return end[0] == '.' && end[1] == 's' && end[2] == 'l' && end[3] == 'i' && end[4] == 'c' &&
	       end[5] == 'e';
}

/*
 * As in systemd, a process belongs to the uppermost of its cgroups that is not a slice. A unit is
 * thus known by its name from its first write on, and a container's unit of that name is not it.
 */
static __always_inline __u64 find_unit_by_name(struct cgroup *cgroup)
{
	__u32 zero = 0;
	const __u64 *root = bpf_map_lookup_elem(&hf_root, &zero), *unit;
	const char *uppermost = NULL;
	struct unit_name key;

	for (int depth = 0; root && cgroup && depth < CGROUP_DEPTH_MAX; depth++) {
		const char *name = BPF_CORE_READ(cgroup, kn, name);

		if (BPF_CORE_READ(cgroup, kn, id) == *root) {
			__builtin_memset(&key, 0, sizeof key);
			bpf_probe_read_kernel_str(key.text, sizeof key.text, uppermost);
			unit = bpf_map_lookup_elem(&hf_units, &key);
			return unit ? *unit : 0;
		}
		if (!is_slice(name, &key))
			uppermost = name;
		cgroup = BPF_CORE_READ(cgroup, self.parent, cgroup);
	}
	return 0;
}

static __always_inline int is_login_session(struct cgroup *cgroup)
{
	static const char prefix[] = "session-";
	char name[sizeof prefix] = {0};
	int same = 1;

	bpf_probe_read_kernel_str(name, sizeof name, BPF_CORE_READ(cgroup, kn, name));
	for (unsigned int i = 0; i < sizeof prefix - 1; i++)
		same &= name[i] == prefix[i];
	return same;
}

/* Returns the cgroup of the current process or, in a login session, that of its server (G39e). */
static __always_inline struct cgroup *find_cgroup_of_service(void)
{
	struct task_struct *task = (struct task_struct *)bpf_get_current_task();
	struct cgroup *own = BPF_CORE_READ(task, cgroups, dfl_cgrp), *cgroup = own;

	if (!is_login_session(own))
		return own;
	for (int i = 0; i < ANCESTORS_MAX && cgroup == own; i++) {
		task = BPF_CORE_READ(task, real_parent);
		cgroup = BPF_CORE_READ(task, cgroups, dfl_cgrp);
	}
	return cgroup;
}

/* Returns the unit of the current process, or 0 if it is not observed. */
static __always_inline __u64 find_unit(void)
{
	__u64 cgroup = bpf_get_current_cgroup_id(), unit;
	const __u64 *known = bpf_map_lookup_elem(&hf_cgroups, &cgroup);

	if (known)
		return *known;
	unit = find_unit_by_name(find_cgroup_of_service());
	bpf_map_update_elem(&hf_cgroups, &cgroup, &unit, BPF_ANY);
	return unit;
}

/* Returns the newest name of the inode, or NULL. */
static __always_inline struct dentry *find_dentry(struct inode *inode)
{
	char *alias = (char *)BPF_CORE_READ(inode, i_dentry.first);
	struct dentry___with_named_union *older = NULL;
	struct dentry *newer = NULL;

	if (!alias)
		return NULL;
	if (bpf_core_field_exists(older->d_u))
		return (struct dentry *)(alias - bpf_core_field_offset(older->d_u.d_alias));
	return (struct dentry *)(alias - bpf_core_field_offset(newer->d_alias));
}

/* Counts one file. A lost update only lets another file in. */
static __always_inline int take_budget(__u64 unit, struct dentry *directory, __u32 limit)
{
	struct write_budget_key key = {.unit = unit, .directory = (__u64)directory};
	__u32 *used = bpf_map_lookup_elem(&hf_budgets, &key), one = 1;

	if (!used)
		return bpf_map_update_elem(&hf_budgets, &key, &one, BPF_ANY) == 0;
	if (*used >= limit)
		return 0;
	*used += 1;
	return 1;
}

/* The tracepoint writeback_dirty_folio(folio, mapping), which runs in the writing process. */
SEC("raw_tp")
int hf_record_write(struct bpf_raw_tracepoint_args *context)
{
	struct address_space *mapping = (struct address_space *)context->args[1];
	struct first_write write = {.unit = find_unit()};
	struct written_file file;
	struct dentry *dentry;
	struct inode *inode;

	if (!write.unit)
		return 0;
	inode = BPF_CORE_READ(mapping, host);
	file.device = BPF_CORE_READ(inode, i_sb, s_dev);
	if (bpf_map_lookup_elem(&hf_skipped, &file.device))
		return 0;
	file.inode = (__u64)inode;
	file.number = BPF_CORE_READ(inode, i_ino);
	file.generation = BPF_CORE_READ(inode, i_generation);
	if (bpf_map_lookup_elem(&hf_files, &file))
		return 0;
	/* The metadata of a file system have no dentry. */
	dentry = find_dentry(inode);
	if (!dentry ||
	    !take_budget(write.unit, BPF_CORE_READ(dentry, d_parent), WRITES_PER_DIRECTORY) ||
	    !take_budget(write.unit, NULL, WRITES_PER_UNIT))
		return 0;
	write.at_ns = bpf_ktime_get_boot_ns();
	bpf_map_update_elem(&hf_files, &file, &write, BPF_NOEXIST);
	return 0;
}

/*
 * Takes the address, number and generation of a recorded inode. Stores its present path in hf_path
 * and returns the number of bytes, or 0. Nothing keeps the inode in memory. The reads cannot fault,
 * but may find garbage, so the observer verifies the path.
 */
SEC("raw_tp")
int hf_find_path(struct bpf_raw_tracepoint_args *context)
{
	struct inode *inode = (struct inode *)context->args[0];
	struct dentry *dentry = find_dentry(inode);
	__u32 zero = 0;
	struct reversed_path *path = bpf_map_lookup_elem(&hf_path, &zero);
	__u64 used = 0;

	if (!path || !dentry || BPF_CORE_READ(inode, i_ino) != context->args[1] ||
	    BPF_CORE_READ(inode, i_generation) != context->args[2])
		return 0;
	for (int depth = 0; depth < PATH_DEPTH_MAX && used < WRITES_PATH_SIZE; depth++) {
		struct dentry *parent = BPF_CORE_READ(dentry, d_parent);
		long size;

		if (parent == dentry)
			return (int)used;
		size = bpf_probe_read_kernel_str(path->names + used, WRITES_NAME_SIZE,
						 BPF_CORE_READ(dentry, d_name.name));
		if (size <= 0)
			return 0;
		used += (__u64)size;
		dentry = parent;
	}
	return 0;
}
