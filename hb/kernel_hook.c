/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The hooks of interfaces, one each way: at tcx where the kernel has it, else at tc. */
#include "hb/kernel.h"

#include "util/why.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>

/* ---- tc: filters in clsact. Those of others are left alone ---- */

/* libbpf reads `sz` bytes. */
static struct bpf_tc_hook libbpf_hook(const struct kernel_hook *hook)
{
	return (struct bpf_tc_hook){.sz = sizeof(struct bpf_tc_hook),
				    .ifindex = hook->index,
				    .attach_point = hook->egress ? BPF_TC_EGRESS : BPF_TC_INGRESS};
}

static struct bpf_tc_opts our_filter(__u32 handle)
{
	return (struct bpf_tc_opts){
		.sz = sizeof(struct bpf_tc_opts), .handle = handle, .priority = KERNEL_TC_PRIORITY};
}

/* ---- what is there ---- */

struct search {
	const struct kernel_hook *hook; /* NULL: any filter counts */
	struct kernel_seat *seat;
	bool taken[KERNEL_TC_HANDLES]; /* by others */
	bool found;		       /* any filter at all */
};

/* One of ours by handle, priority and name. */
static bool note_ours(struct search *search, __u32 handle, __u32 id, const char *name)
{
	struct kernel_seat *seat = search->seat;

	if (handle - KERNEL_TC_HANDLE >= KERNEL_TC_HANDLES)
		return false;
	if (strncmp(name, KERNEL_PROGRAM_NAME, strlen(KERNEL_PROGRAM_NAME)) != 0) {
		search->taken[handle - KERNEL_TC_HANDLE] = true;
		return false;
	}
	if (seat->id) {
		seat->spare = id;
		seat->spare_handle = handle;
	} else {
		seat->id = id;
		seat->handle = handle;
	}
	return true;
}

static void read_options(const struct rtattr *options, __u32 *ret_id, const char **ret_name)
{
	unsigned int left = (unsigned int)RTA_PAYLOAD(options);

	for (const struct rtattr *a = RTA_DATA(options); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
		if (a->rta_type == TCA_BPF_ID)
			memcpy(ret_id, RTA_DATA(a), sizeof *ret_id);
		else if (a->rta_type == TCA_BPF_NAME)
			*ret_name = RTA_DATA(a);
	}
}

/* Filters come in the order in which they run. */
static int note_filter(const struct nlmsghdr *m, void *arg)
{
	const struct tcmsg *t = NLMSG_DATA(m);
	unsigned int left = (unsigned int)TCA_PAYLOAD(m);
	struct search *search = arg;
	const char *kind = "", *name = "";
	__u32 id = 0, chain = 0;

	if (m->nlmsg_type != RTM_NEWTFILTER || t->tcm_handle == 0) /* the head of a list */
		return 0;
	search->found = true;
	for (const struct rtattr *a = TCA_RTA(t); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
		if (a->rta_type == TCA_KIND)
			kind = RTA_DATA(a);
		else if (a->rta_type == TCA_CHAIN)
			memcpy(&chain, RTA_DATA(a), sizeof chain);
		else if (a->rta_type == TCA_OPTIONS)
			read_options(a, &id, &name);
	}
	if (chain != 0)
		return 0;
	if (TC_H_MAJ(t->tcm_info) >> 16 == KERNEL_TC_PRIORITY && strcmp(kind, "bpf") == 0 &&
	    note_ours(search, t->tcm_handle, id, name))
		return 0;
	if (!search->seat->id)
		search->seat->before++;
	return 0;
}

static int read_filters(const struct kernel_hook *hook, struct search *search)
{
	struct {
		struct nlmsghdr header;
		struct tcmsg tc;
	} request = {
		.header = {.nlmsg_len = sizeof request,
			   .nlmsg_type = RTM_GETTFILTER,
			   .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
		.tc = {.tcm_family = AF_UNSPEC,
		       .tcm_ifindex = hook->index,
		       .tcm_parent = TC_H_MAKE(TC_H_CLSACT,
					       hook->egress ? TC_H_MIN_EGRESS : TC_H_MIN_INGRESS)},
	};

	*search->seat = (struct kernel_seat){};
	return kernel_dump(&request.header, note_filter, search);
}

static int kernel_tc_look(const struct kernel_hook *hook, struct kernel_seat *ret)
{
	struct search search = {.seat = ret};
	int r = read_filters(hook, &search);

	if (r < 0 || ret->id)
		return r;
	ret->before = 0; /* nothing runs before a filter that is not there */
	while (ret->handle < KERNEL_TC_HANDLES && search.taken[ret->handle])
		ret->handle++;
	if (ret->handle == KERNEL_TC_HANDLES)
		return -EEXIST;
	ret->handle += KERNEL_TC_HANDLE;
	return 0;
}

/* ---- changes ---- */

/*
 * An `ingress` qdisc of others is in the place of clsact and has one list of filters, whichever way
 * is asked for: what is put there for the way out would see what comes in.
 */
static int check_two_ways(const struct kernel_hook *hook)
{
	struct kernel_hook in = *hook;
	struct kernel_seat seat_in, seat_out;
	int r;

	if (!hook->egress)
		return 0;
	in.egress = false;
	r = kernel_tc_look(&in, &seat_in);
	if (r >= 0)
		r = kernel_tc_look(hook, &seat_out);
	if (r < 0)
		return r;
	return seat_in.id && seat_in.id == seat_out.id ? -ENOTUNIQ : 0;
}

/* -ENOTUNIQ: there is no hook of its own for what goes out. */
static int kernel_tc_attach(const struct kernel_hook *hook, const struct kernel_seat *seat,
			    int program_fd)
{
	struct bpf_tc_hook at = libbpf_hook(hook);
	struct bpf_tc_opts filter = our_filter(seat->handle);
	int r;

	if (!seat->id) {
		r = bpf_tc_hook_create(&at);
		if (r < 0 && r != -EEXIST)
			return r;
	}
	r = check_two_ways(hook);
	if (r < 0)
		return r;
	kernel_error_begin(); /* that there is a clsact is no failure */
	filter.prog_fd = program_fd;
	filter.flags = seat->id ? BPF_TC_F_REPLACE : 0;
	return bpf_tc_attach(&at, &filter);
}

static int remove_filter(const struct kernel_hook *hook, __u32 handle)
{
	struct bpf_tc_hook at = libbpf_hook(hook);
	struct bpf_tc_opts filter = our_filter(handle);
	int r = bpf_tc_detach(&at, &filter);

	return r == -ENOENT || r == -ENODEV ? 0 : r;
}

/* A new filter comes before all of its priority: it takes the other handle, the old one goes. */
static int kernel_tc_raise(const struct kernel_hook *hook, const struct kernel_seat *seat,
			   int program_fd)
{
	struct kernel_seat next = {.handle = 2 * KERNEL_TC_HANDLE + 1 - seat->handle};
	int r = kernel_tc_attach(hook, &next, program_fd);

	return r < 0 ? r : remove_filter(hook, seat->handle);
}

static int kernel_tc_detach(const struct kernel_hook *hook, __u32 handle)
{
	struct kernel_hook other = *hook;
	struct bpf_tc_hook at = libbpf_hook(hook);
	struct kernel_seat ignored;
	struct search search = {.seat = &ignored};
	int r = remove_filter(hook, handle);

	other.egress = !other.egress;
	if (r < 0 || read_filters(hook, &search) < 0 || read_filters(&other, &search) < 0 ||
	    search.found)
		return r;
	at.attach_point = BPF_TC_INGRESS | BPF_TC_EGRESS;
	r = bpf_tc_hook_destroy(&at);
	return r == -ENOENT || r == -EINVAL ? 0 : r;
}

/* ---- tcx ---- */

/*
 * Programs at tcx (Linux 6.6), which runs before all filters of tc and needs no qdisc. Attached
 * without a link, so that they outlive us as filters do. By plain system calls: the libbpf and the
 * kernel headers of Debian 12 do not know it.
 */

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

static int kernel_tcx_detach(const struct kernel_hook *hook, __u32 id)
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

/*
 * Moves our program before all others; at no time is none of ours there. A program is at a hook
 * only once: its twin for other devices keeps its place meanwhile.
 */
static int kernel_tcx_raise(const struct kernel_hook *hook, const struct kernel_seat *seat,
			    int program_fd, int twin_fd)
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

/* ---- either of them ---- */

static bool is_there(const struct kernel_hook *hook)
{
	char name[IF_NAMESIZE];

	return if_indextoname((unsigned int)hook->index, name) != NULL;
}

static struct kernel_hook kernel_hook_of(const struct kernel_link *link, bool egress)
{
	struct kernel_hook hook = {.index = link->index,
				   .link_layer = link->link_layer,
				   .veth = link->veth,
				   .container_port = link->container_port,
				   .egress = egress};

	memcpy(hook.name, link->name, sizeof hook.name);
	return hook;
}

int kernel_hooks_both(const struct kernel_link *link, kernel_hook_f *f, void *arg,
		      char error[HB_ERROR_SIZE])
{
	for (int i = 0; i < 2; i++) {
		struct kernel_hook hook = kernel_hook_of(link, i > 0);
		int r = f(&hook, arg, error);

		if (r < 0)
			return is_there(&hook) ? r : 0;
	}
	return 1;
}

int kernel_hooks_each(kernel_hook_f *f, void *arg, char error[HB_ERROR_SIZE])
{
	char detail[HB_ERROR_SIZE];
	struct kernel_links links;
	int n = 0, failure = kernel_links_read(&links);

	if (failure < 0)
		return kernel_error(error, failure, "cannot list the interfaces");
	for (unsigned int i = 0; i < links.n; i++) {
		int r = kernel_hooks_both(&links.link[i], f, arg, detail);

		n += r > 0 ? 1 : 0;
		if (r >= 0 || failure < 0)
			continue;
		failure = r;
		memcpy(error, detail, HB_ERROR_SIZE);
	}
	kernel_links_done(&links);
	return failure < 0 ? failure : n;
}

/* `known`: one of ours, which need not be looked at; 0: none. */
static int look(const struct kernel_hook *hook, __u32 known, struct kernel_seat *ret)
{
	int r = kernel_tcx_look(hook, known, ret);

	return r == -EINVAL ? kernel_tc_look(hook, ret) : r;
}

/* On a kernel with tcx, a veth may have our filter at tc instead (K13a). */
static bool has_tc_filter(const struct kernel_hook *hook, struct kernel_seat *ret)
{
	return kernel_tc_look(hook, ret) >= 0 && ret->id && check_two_ways(hook) != -ENOTUNIQ;
}

int kernel_hook_query(const struct kernel_hook *hook)
{
	struct kernel_seat seat, tc = {0};
	int r = look(hook, 0, &seat);

	if (r >= 0 && seat.tcx && !seat.id && has_tc_filter(hook, &tc))
		return (int)tc.id;
	return r < 0 ? r : (int)seat.id;
}

static int fail(const struct kernel_hook *hook, int r, const char *what, char error[HB_ERROR_SIZE])
{
	const char *way = hook->egress ? "out" : "in";
	const char *others = r == -EBUSY ? "another program keeps putting its packet filter first"
			     : r == -ENOTUNIQ
				     ? "only incoming packets are filtered, due to an ingress qdisc"
				     : NULL;
	char sentence[160];

	if (others)
		return say_why(error, HB_ERROR_SIZE, r, "%s: %s", hook->name, others);
	(void)snprintf(sentence, sizeof sentence, "%s: %s on the way %s", hook->name, what, way);
	return kernel_error(error, r, sentence);
}

static int remove_seat(const struct kernel_hook *hook, const struct kernel_seat *seat, bool spare)
{
	if (seat->tcx)
		return kernel_tcx_detach(hook, spare ? seat->spare : seat->id);
	return kernel_tc_detach(hook, spare ? seat->spare_handle : seat->handle);
}

static int put(const struct kernel_hook *hook, const struct kernel_seat *seat,
	       const struct kernel_programs *programs)
{
	if (!seat->before)
		return seat->tcx ? kernel_tcx_attach(hook, seat, programs->fd)
				 : kernel_tc_attach(hook, seat, programs->fd);
	return seat->tcx ? kernel_tcx_raise(hook, seat, programs->fd, programs->twin_fd)
			 : kernel_tc_raise(hook, seat, programs->fd);
}

static int remove_ours(const struct kernel_hook *hook, const struct kernel_seat *seat)
{
	int r = seat->spare ? remove_seat(hook, seat, true) : 0;

	return r >= 0 && seat->id ? remove_seat(hook, seat, false) : r;
}

/* Returns KERNEL_HOOK_..., or -errno. */
static int attach_at(const struct kernel_hook *hook, const struct kernel_seat *seat,
		     const struct kernel_programs *programs)
{
	int r = 0;

	if (seat->spare) /* of an agent that was killed while it changed places */
		r = remove_seat(hook, seat, true);
	if (r >= 0 && seat->id == programs->id && seat->id && !seat->before)
		return KERNEL_HOOK_KEPT;
	if (r >= 0 && seat->id && seat->before && !programs->may_raise)
		r = -EBUSY;
	if (r >= 0)
		r = put(hook, seat, programs);
	if (r < 0)
		return r;
	return seat->id && seat->before ? KERNEL_HOOK_RAISED : KERNEL_HOOK_PUT;
}

/*
 * Attaching at tcx, and deleting an interface with a program there, each wait for an RCU grace
 * period under the rtnl lock. tc does neither, so a container port is filtered there, as long as no
 * other program runs earlier at tcx and tc has room (K13a).
 */
static int attach_with_tcx(const struct kernel_hook *hook, const struct kernel_seat *tcx,
			   const struct kernel_programs *programs)
{
	struct kernel_seat tc = {0};
	int r = -EOPNOTSUPP, removed = 0;

	if (hook->container_port && !tcx->id && !tcx->before && kernel_tc_look(hook, &tc) >= 0)
		r = attach_at(hook, &tc, programs);
	if (r >= 0)
		return r;
	kernel_error_begin();
	r = attach_at(hook, tcx, programs);
	if (r >= 0 && hook->veth && has_tc_filter(hook, &tc))
		removed = remove_ours(hook, &tc);
	return removed < 0 ? removed : r;
}

int kernel_hook_attach(const struct kernel_hook *hook, const struct kernel_programs *programs,
		       char error[HB_ERROR_SIZE])
{
	struct kernel_seat seat;
	int r = look(hook, programs->id, &seat);

	kernel_error_begin(); /* what the query said is no failure */
	if (r < 0)
		return fail(hook, r,
			    r == -EEXIST ? "another program has the place of our packet filter"
					 : "cannot read the packet filters",
			    error);
	r = seat.tcx ? attach_with_tcx(hook, &seat, programs) : attach_at(hook, &seat, programs);
	return r < 0 ? fail(hook, r, "cannot attach our program", error) : r;
}

int kernel_hook_detach(const struct kernel_hook *hook, void *, char error[HB_ERROR_SIZE])
{
	struct kernel_seat seat;
	int r = look(hook, 0, &seat);

	kernel_error_begin();
	if (r == -EEXIST) /* both handles are of others */
		return 0;
	if (r >= 0)
		r = remove_ours(hook, &seat);
	if (r >= 0 && seat.tcx && has_tc_filter(hook, &seat))
		r = remove_ours(hook, &seat);
	return r < 0 ? fail(hook, r, "cannot detach our program", error) : 0;
}
