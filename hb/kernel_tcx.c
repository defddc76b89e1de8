/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Programs at tcx (Linux 6.6), which runs before all filters of tc and needs no qdisc. Attached
 * without a link, so that they outlive us as filters do. By plain system calls: the libbpf and the
 * kernel headers of Debian 12 do not know it.
 */
#include "hb/kernel.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#define TCX_INGRESS 46 /* enum bpf_attach_type */
#define TCX_EGRESS  47
#define TCX_REPLACE (1U << 2) /* BPF_F_... */
#define TCX_BEFORE  (1U << 3) /* with no program named: before all others */
#define TCX_MAX	    64	      /* programs at a hook */

/* These two as in union bpf_attr of Linux 6.6. */
struct tcx_attach {
	__u32 ifindex;
	__u32 program_fd;
	__u32 type;
	__u32 flags;
	__u32 replace_fd;
	__u32 relative;
	__u64 revision;
};

struct tcx_query {
	__u32 ifindex;
	__u32 type;
	__u32 query_flags;
	__u32 attach_flags;
	__u64 ids;
	__u32 n;
	__u32 pad;
	__u64 program_flags, link_ids, link_flags, revision;
};

static __u32 type_of(const struct kernel_hook *hook)
{
	return hook->egress ? TCX_EGRESS : TCX_INGRESS;
}

static int call(int command, void *attr, size_t size)
{
	return syscall(SYS_bpf, command, attr, size) < 0 ? -errno : 0;
}

/* 1: the program is ours; 0: it is not, or has just gone; -errno: we may not look at it. */
static int is_ours(__u32 id)
{
	struct bpf_prog_info info = {};
	__u32 size = sizeof info;
	_cleanup_close_ int fd = bpf_prog_get_fd_by_id(id);

	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	if (bpf_obj_get_info_by_fd(fd, &info, &size) < 0)
		return -errno;
	return strncmp(info.name, KERNEL_PROGRAM_NAME, strlen(KERNEL_PROGRAM_NAME)) == 0;
}

int kernel_tcx_look(const struct kernel_hook *hook, __u32 known, struct kernel_seat *ret)
{
	__u32 ids[TCX_MAX];
	struct tcx_query query = {.ifindex = (__u32)hook->index,
				  .type = type_of(hook),
				  .ids = (uintptr_t)ids,
				  .n = TCX_MAX};
	int r = getenv(KERNEL_NO_TCX) ? -EINVAL : call(BPF_PROG_QUERY, &query, sizeof query);

	*ret = (struct kernel_seat){.tcx = true};
	if (r == -ENODEV || r == -ENOENT)
		return 0;
	if (r == -EPERM) /* as in a container: then none of ours can be there */
		return -EINVAL;
	for (__u32 i = 0; r >= 0 && i < query.n && i < TCX_MAX; i++) {
		r = known && ids[i] == known ? 1 : is_ours(ids[i]);
		if (r > 0 && !ret->id)
			ret->id = ids[i];
		else if (r > 0)
			ret->spare = ids[i];
		else if (!ret->id)
			ret->before++;
	}
	return r < 0 ? r : 0;
}

static int attach(const struct kernel_hook *hook, int program_fd, __u32 replaced)
{
	_cleanup_close_ int fd = replaced ? bpf_prog_get_fd_by_id(replaced) : -1;
	struct tcx_attach attr = {.ifindex = (__u32)hook->index,
				  .program_fd = (__u32)program_fd,
				  .type = type_of(hook),
				  .flags = replaced ? TCX_REPLACE : TCX_BEFORE,
				  .replace_fd = replaced ? (__u32)fd : 0};

	if (replaced && fd < 0)
		return -errno;
	return call(BPF_PROG_ATTACH, &attr, sizeof attr);
}

int kernel_tcx_detach(const struct kernel_hook *hook, __u32 id)
{
	_cleanup_close_ int fd = bpf_prog_get_fd_by_id(id);
	struct tcx_attach attr = {
		.ifindex = (__u32)hook->index, .program_fd = (__u32)fd, .type = type_of(hook)};
	int r = fd < 0 ? -errno : call(BPF_PROG_DETACH, &attr, sizeof attr);

	return r == -ENOENT || r == -ENODEV ? 0 : r;
}

int kernel_tcx_attach(const struct kernel_hook *hook, const struct kernel_seat *seat,
		      int program_fd)
{
	return attach(hook, program_fd, seat->id);
}

/* A program is at a hook only once: its twin for other devices keeps its place meanwhile. */
int kernel_tcx_raise(const struct kernel_hook *hook, const struct kernel_seat *seat, int program_fd,
		     int twin_fd)
{
	struct kernel_seat twin;
	int r = attach(hook, twin_fd, 0);

	if (r >= 0)
		r = kernel_tcx_detach(hook, seat->id);
	if (r >= 0)
		r = attach(hook, program_fd, 0);
	if (r < 0)
		return r;
	r = kernel_tcx_look(hook, 0, &twin);
	return r < 0 || !twin.spare ? r : kernel_tcx_detach(hook, twin.spare);
}
