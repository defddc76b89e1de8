/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Attaches programs to the ingress and egress hooks of an interface, using tcx if the kernel has it
 * and tc otherwise.
 */
#include "hb/loader/bpf_load.h"

#include "lib/util/errmsg.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>

/* ---- tc: filters in the clsact qdisc; filters of other programs are left alone ---- */

/* Builds libbpf's description of a tc hook. `sz` tells libbpf the size of the struct. */
static struct bpf_tc_hook make_tc_hook(const struct iface_hook *hook)
{
	return (struct bpf_tc_hook){.sz = sizeof(struct bpf_tc_hook),
				    .ifindex = hook->index,
				    .attach_point = hook->egress ? BPF_TC_EGRESS : BPF_TC_INGRESS};
}

static struct bpf_tc_opts make_tc_filter_opts(__u32 handle)
{
	return (struct bpf_tc_opts){
		.sz = sizeof(struct bpf_tc_opts), .handle = handle, .priority = KERNEL_TC_PRIORITY};
}

/* ---- querying ---- */

struct search {
	const struct iface_hook *hook;
	struct hook_state *state;
	/* For each of our possible tc handles, whether another program's filter uses it. */
	bool taken[KERNEL_TC_HANDLES];
	bool found; /* The hook has at least one filter. */
};

/*
 * Examines a tc filter that has Holdfast's priority. If the filter's handle and program name also
 * show that the filter is ours, records the filter in the hook's state and returns true.
 */
static bool record_our_filter(struct search *search, __u32 handle, __u32 id, const char *name)
{
	struct hook_state *state = search->state;

	if (handle - KERNEL_TC_HANDLE >= KERNEL_TC_HANDLES)
		return false;
	if (strncmp(name, KERNEL_PROGRAM_NAME, strlen(KERNEL_PROGRAM_NAME)) != 0) {
		search->taken[handle - KERNEL_TC_HANDLE] = true;
		return false;
	}
	if (state->id) {
		state->spare = id;
		state->spare_handle = handle;
	} else {
		state->id = id;
		state->handle = handle;
	}
	return true;
}

static void parse_filter_options(const struct rtattr *options, __u32 *ret_id, const char **ret_name)
{
	unsigned int left = (unsigned int)RTA_PAYLOAD(options);

	for (const struct rtattr *a = RTA_DATA(options); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
		if (a->rta_type == TCA_BPF_ID)
			memcpy(ret_id, RTA_DATA(a), sizeof *ret_id);
		else if (a->rta_type == TCA_BPF_NAME)
			*ret_name = RTA_DATA(a);
	}
}

/*
 * Records one filter from a netlink dump of a tc hook, and counts the filters that run before ours.
 * The kernel dumps filters in the order in which they run.
 */
static int record_dumped_filter(const struct nlmsghdr *m, void *arg)
{
	const struct tcmsg *t = NLMSG_DATA(m);
	unsigned int left = (unsigned int)TCA_PAYLOAD(m);
	struct search *search = arg;
	const char *kind = "", *name = "";
	__u32 id = 0, chain = 0;

	/* Handle 0 is the head of a filter list, not a filter. */
	if (m->nlmsg_type != RTM_NEWTFILTER || t->tcm_handle == 0)
		return 0;
	search->found = true;
	for (const struct rtattr *a = TCA_RTA(t); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
		if (a->rta_type == TCA_KIND)
			kind = RTA_DATA(a);
		else if (a->rta_type == TCA_CHAIN)
			memcpy(&chain, RTA_DATA(a), sizeof chain);
		else if (a->rta_type == TCA_OPTIONS)
			parse_filter_options(a, &id, &name);
	}
	if (chain != 0)
		return 0;
	if (TC_H_MAJ(t->tcm_info) >> 16 == KERNEL_TC_PRIORITY && strcmp(kind, "bpf") == 0 &&
	    record_our_filter(search, t->tcm_handle, id, name))
		return 0;
	if (!search->state->id)
		search->state->n_ahead++;
	return 0;
}

static int dump_tc_filters(const struct iface_hook *hook, struct search *search)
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

	*search->state = (struct hook_state){};
	return loader_netlink_dump(&request.header, record_dumped_filter, search);
}

static int query_tc_hook(const struct iface_hook *hook, struct hook_state *ret)
{
	struct search search = {.state = ret};
	int r = dump_tc_filters(hook, &search);

	if (r < 0 || ret->id)
		return r;
	ret->n_ahead = 0; /* The count is meaningless if our filter is not attached. */
	while (ret->handle < KERNEL_TC_HANDLES && search.taken[ret->handle])
		ret->handle++;
	if (ret->handle == KERNEL_TC_HANDLES)
		return -EEXIST;
	ret->handle += KERNEL_TC_HANDLE;
	return 0;
}

/* ---- attaching and removing tc filters ---- */

/*
 * Checks that the interface has a separate egress hook. Returns 0 if it does, -ENOTUNIQ if it does
 * not, or another -errno. The hook is missing if other software has installed an `ingress` qdisc in
 * place of clsact. That qdisc has only one filter list, so an egress filter added to it would see
 * incoming packets.
 */
static int check_separate_egress_hook(const struct iface_hook *hook)
{
	struct iface_hook in = *hook;
	struct hook_state state_in, state_out;
	int r;

	if (!hook->egress)
		return 0;
	in.egress = false;
	r = query_tc_hook(&in, &state_in);
	if (r >= 0)
		r = query_tc_hook(hook, &state_out);
	if (r < 0)
		return r;
	return state_in.id && state_in.id == state_out.id ? -ENOTUNIQ : 0;
}

/*
 * Attaches a program as a tc filter, replacing our previous filter, if any. Returns 0 or -errno,
 * which is -ENOTUNIQ if the interface has no separate egress hook.
 */
static int attach_tc_filter(const struct iface_hook *hook, const struct hook_state *state,
			    int program_fd)
{
	struct bpf_tc_hook at = make_tc_hook(hook);
	struct bpf_tc_opts filter = make_tc_filter_opts(state->handle);
	int r;

	if (!state->id) {
		r = bpf_tc_hook_create(&at);
		if (r < 0 && r != -EEXIST)
			return r;
	}
	r = check_separate_egress_hook(hook);
	if (r < 0)
		return r;
	/* Discard libbpf's warning that the clsact qdisc already exists. */
	loader_reset_libbpf_log();
	filter.prog_fd = program_fd;
	filter.flags = state->id ? BPF_TC_F_REPLACE : 0;
	return bpf_tc_attach(&at, &filter);
}

static int remove_tc_filter(const struct iface_hook *hook, __u32 handle)
{
	struct bpf_tc_hook at = make_tc_hook(hook);
	struct bpf_tc_opts filter = make_tc_filter_opts(handle);
	int r = bpf_tc_detach(&at, &filter);

	return r == -ENOENT || r == -ENODEV ? 0 : r;
}

/*
 * Makes our tc filter run before all others of its priority. The kernel puts a new filter first, so
 * the program is attached again under the other of our two handles, and the old filter is then
 * removed.
 */
static int move_tc_filter_first(const struct iface_hook *hook, const struct hook_state *state,
				int program_fd)
{
	struct hook_state next = {.handle = 2 * KERNEL_TC_HANDLE + 1 - state->handle};
	int r = attach_tc_filter(hook, &next, program_fd);

	return r < 0 ? r : remove_tc_filter(hook, state->handle);
}

static int detach_tc_filter_and_qdisc(const struct iface_hook *hook, __u32 handle)
{
	struct iface_hook other = *hook;
	struct bpf_tc_hook at = make_tc_hook(hook);
	struct hook_state ignored;
	struct search search = {.state = &ignored};
	int r = remove_tc_filter(hook, handle);

	other.egress = !other.egress;
	if (r < 0 || dump_tc_filters(hook, &search) < 0 || dump_tc_filters(&other, &search) < 0 ||
	    search.found)
		return r;
	at.attach_point = BPF_TC_INGRESS | BPF_TC_EGRESS;
	r = bpf_tc_hook_destroy(&at);
	return r == -ENOENT || r == -EINVAL ? 0 : r;
}

/* ---- tcx ---- */

/*
 * The tcx hooks (Linux 6.6) run before all tc filters and need no qdisc. Programs are attached to
 * them without a BPF link, so that they outlive the daemon just as tc filters do. Raw system calls
 * are used, because libbpf and the kernel headers of Debian 12 predate tcx.
 */

#define TCX_INGRESS 46 /* This and the next value are from the kernel's enum bpf_attach_type. */
#define TCX_EGRESS  47
#define TCX_REPLACE (1U << 2) /* The kernel's flag BPF_F_REPLACE. */
/*
 * The kernel's flag BPF_F_BEFORE. If no reference program is given, the flag places the new program
 * before all others.
 */
#define TCX_BEFORE (1U << 3)
#define TCX_MAX	   64 /* The maximum number of programs attached to one tcx hook. */

/* These two structs mirror union bpf_attr of Linux 6.6. */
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

static __u32 tcx_attach_type(const struct iface_hook *hook)
{
	return hook->egress ? TCX_EGRESS : TCX_INGRESS;
}

static int call_bpf_syscall(int command, void *attr, size_t size)
{
	return syscall(SYS_bpf, command, attr, size) < 0 ? -errno : 0;
}

/*
 * Returns 1 if the BPF program with this ID is Holdfast's, 0 if it is not or has just been
 * unloaded, or -errno if it cannot be inspected.
 */
static int is_our_program(__u32 id)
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

int loader_query_tcx_hook(const struct iface_hook *hook, __u32 known, struct hook_state *ret)
{
	__u32 ids[TCX_MAX];
	struct tcx_query query = {.ifindex = (__u32)hook->index,
				  .type = tcx_attach_type(hook),
				  .ids = (uintptr_t)ids,
				  .n = TCX_MAX};
	int r = getenv(KERNEL_NO_TCX) ? -EINVAL
				      : call_bpf_syscall(BPF_PROG_QUERY, &query, sizeof query);

	*ret = (struct hook_state){.tcx = true};
	if (r == -ENODEV || r == -ENOENT)
		return 0;
	/*
	 * EPERM occurs in containers. Holdfast cannot have attached a tcx program there either, so
	 * report tcx as unsupported.
	 */
	if (r == -EPERM)
		return -EINVAL;
	for (__u32 i = 0; r >= 0 && i < query.n && i < TCX_MAX; i++) {
		r = known && ids[i] == known ? 1 : is_our_program(ids[i]);
		if (r > 0 && !ret->id)
			ret->id = ids[i];
		else if (r > 0)
			ret->spare = ids[i];
		else if (!ret->id)
			ret->n_ahead++;
	}
	return r < 0 ? r : 0;
}

static int attach_tcx_program(const struct iface_hook *hook, int program_fd, __u32 replaced)
{
	_cleanup_close_ int fd = replaced ? bpf_prog_get_fd_by_id(replaced) : -1;
	struct tcx_attach attr = {.ifindex = (__u32)hook->index,
				  .program_fd = (__u32)program_fd,
				  .type = tcx_attach_type(hook),
				  .flags = replaced ? TCX_REPLACE : TCX_BEFORE,
				  .replace_fd = replaced ? (__u32)fd : 0};

	if (replaced && fd < 0)
		return -errno;
	return call_bpf_syscall(BPF_PROG_ATTACH, &attr, sizeof attr);
}

static int detach_tcx_program(const struct iface_hook *hook, __u32 id)
{
	_cleanup_close_ int fd = bpf_prog_get_fd_by_id(id);
	struct tcx_attach attr = {.ifindex = (__u32)hook->index,
				  .program_fd = (__u32)fd,
				  .type = tcx_attach_type(hook)};
	int r = fd < 0 ? -errno : call_bpf_syscall(BPF_PROG_DETACH, &attr, sizeof attr);

	return r == -ENOENT || r == -ENODEV ? 0 : r;
}

int loader_attach_tcx(const struct iface_hook *hook, const struct hook_state *state, int program_fd)
{
	return attach_tcx_program(hook, program_fd, state->id);
}

/*
 * Moves our program ahead of all others on a tcx hook. The program must be detached first, because
 * it cannot be attached to one hook twice. Meanwhile, a placeholder filters the traffic. Each
 * direction has two programs, for devices with and without a link-layer header, and the unused
 * program serves as the placeholder.
 */
static int move_tcx_program_first(const struct iface_hook *hook, const struct hook_state *state,
				  int program_fd, int placeholder_fd)
{
	struct hook_state placeholder;
	int r = attach_tcx_program(hook, placeholder_fd, 0);

	if (r >= 0)
		r = detach_tcx_program(hook, state->id);
	if (r >= 0)
		r = attach_tcx_program(hook, program_fd, 0);
	if (r < 0)
		return r;
	r = loader_query_tcx_hook(hook, 0, &placeholder);
	return r < 0 || !placeholder.spare ? r : detach_tcx_program(hook, placeholder.spare);
}

/* ---- common to tc and tcx ---- */

static bool interface_exists(const struct iface_hook *hook)
{
	char name[IF_NAMESIZE];

	return if_indextoname((unsigned int)hook->index, name) != NULL;
}

static struct iface_hook make_hook_for_link(const struct kernel_link *link, bool egress)
{
	struct iface_hook hook = {.index = link->index,
				  .link_layer = link->link_layer,
				  .veth = link->veth,
				  .container_port = link->container_port,
				  .egress = egress};

	memcpy(hook.name, link->name, sizeof hook.name);
	return hook;
}

int loader_for_both_hooks(const struct kernel_link *link, kernel_hook_f *f, void *arg,
			  char error[HB_ERROR_SIZE])
{
	for (int i = 0; i < 2; i++) {
		struct iface_hook hook = make_hook_for_link(link, i > 0);
		int r = f(&hook, arg, error);

		if (r < 0)
			return interface_exists(&hook) ? r : 0;
	}
	return 1;
}

int loader_for_each_hook(kernel_hook_f *f, void *arg, char error[HB_ERROR_SIZE])
{
	char detail[HB_ERROR_SIZE];
	struct kernel_links links;
	int n = 0, failure = loader_list_links(&links);

	if (failure < 0)
		return loader_format_error(error, failure, "cannot list the interfaces");
	for (unsigned int i = 0; i < links.n; i++) {
		int r = loader_for_both_hooks(&links.link[i], f, arg, detail);

		n += r > 0 ? 1 : 0;
		if (r >= 0 || failure < 0)
			continue;
		failure = r;
		memcpy(error, detail, HB_ERROR_SIZE);
	}
	loader_free_links(&links);
	return failure < 0 ? failure : n;
}

/*
 * Finds our program on a hook, through tcx if the kernel supports it and otherwise through tc.
 * `known` is the ID of a program that is known to be ours, or 0.
 */
static int query_hook_state(const struct iface_hook *hook, __u32 known, struct hook_state *ret)
{
	int r = loader_query_tcx_hook(hook, known, ret);

	return r == -EINVAL ? query_tc_hook(hook, ret) : r;
}

/*
 * Returns whether our program is attached to the hook as a tc filter. Even on a kernel with tcx,
 * that can be the case on a veth interface (rule K13a).
 */
static bool has_tc_filter(const struct iface_hook *hook, struct hook_state *ret)
{
	return query_tc_hook(hook, ret) >= 0 && ret->id &&
	       check_separate_egress_hook(hook) != -ENOTUNIQ;
}

int loader_get_hook_program_id(const struct iface_hook *hook)
{
	struct hook_state state, tc = {0};
	int r = query_hook_state(hook, 0, &state);

	if (r >= 0 && state.tcx && !state.id && has_tc_filter(hook, &tc))
		return (int)tc.id;
	return r < 0 ? r : (int)state.id;
}

static int format_hook_error(const struct iface_hook *hook, int r, const char *step,
			     char error[HB_ERROR_SIZE])
{
	const char *direction = hook->egress ? "out" : "in";
	const char *others = r == -EBUSY ? "another program keeps inserting a packet filter ahead "
					   "of Holdfast's"
			     : r == -ENOTUNIQ
				     ? "only incoming packets are filtered, due to an ingress qdisc"
				     : NULL;
	char message[160];

	if (others)
		return set_errmsg(error, HB_ERROR_SIZE, r, "%s: %s", hook->name, others);
	(void)snprintf(message, sizeof message, "%s: %s (%sbound)", hook->name, step, direction);
	return loader_format_error(error, r, message);
}

static int detach_hook_program(const struct iface_hook *hook, const struct hook_state *state,
			       bool spare)
{
	if (state->tcx)
		return detach_tcx_program(hook, spare ? state->spare : state->id);
	return detach_tc_filter_and_qdisc(hook, spare ? state->spare_handle : state->handle);
}

static int attach_or_move_first(const struct iface_hook *hook, const struct hook_state *state,
				const struct hook_programs *programs)
{
	if (!state->n_ahead)
		return state->tcx ? loader_attach_tcx(hook, state, programs->fd)
				  : attach_tc_filter(hook, state, programs->fd);
	return state->tcx
		       ? move_tcx_program_first(hook, state, programs->fd, programs->placeholder_fd)
		       : move_tc_filter_first(hook, state, programs->fd);
}

static int detach_our_programs(const struct iface_hook *hook, const struct hook_state *state)
{
	int r = state->spare ? detach_hook_program(hook, state, true) : 0;

	return r >= 0 && state->id ? detach_hook_program(hook, state, false) : r;
}

/*
 * Makes sure that our current program is attached to the hook and runs before all others. Returns a
 * KERNEL_HOOK_... value that says what had to be done, or -errno.
 */
static int ensure_attached_first(const struct iface_hook *hook, const struct hook_state *state,
				 const struct hook_programs *programs)
{
	int r = 0;

	/*
	 * Remove a second program of ours, left by a daemon that was killed while moving its
	 * program to the front.
	 */
	if (state->spare)
		r = detach_hook_program(hook, state, true);
	if (r >= 0 && state->id == programs->id && state->id && !state->n_ahead)
		return KERNEL_HOOK_KEPT;
	if (r >= 0 && state->id && state->n_ahead && !programs->may_move_first)
		r = -EBUSY;
	if (r >= 0)
		r = attach_or_move_first(hook, state, programs);
	if (r < 0)
		return r;
	return state->id && state->n_ahead ? KERNEL_HOOK_MOVED_FIRST : KERNEL_HOOK_ATTACHED;
}

/*
 * Attaches our program on a kernel that supports tcx. tcx is the default, but it slows down
 * containers: both attaching to a veth and deleting it later wait for an RCU grace period under the
 * RTNL lock. A container's veth therefore gets a tc filter instead. tcx is still used if another
 * tcx program would run before that filter, or if the filter cannot be attached (rule K13a).
 */
static int attach_choosing_tc_or_tcx(const struct iface_hook *hook, const struct hook_state *tcx,
				     const struct hook_programs *programs)
{
	struct hook_state tc = {0};
	int r = -EOPNOTSUPP, removed = 0;

	if (hook->container_port && !tcx->id && !tcx->n_ahead && query_tc_hook(hook, &tc) >= 0)
		r = ensure_attached_first(hook, &tc, programs);
	if (r >= 0)
		return r;
	loader_reset_libbpf_log();
	r = ensure_attached_first(hook, tcx, programs);
	if (r >= 0 && hook->veth && has_tc_filter(hook, &tc))
		removed = detach_our_programs(hook, &tc);
	return removed < 0 ? removed : r;
}

int loader_attach_hook(const struct iface_hook *hook, const struct hook_programs *programs,
		       char error[HB_ERROR_SIZE])
{
	struct hook_state state;
	int r = query_hook_state(hook, programs->id, &state);

	loader_reset_libbpf_log(); /* Discard libbpf's messages from the query. */
	if (r < 0)
		return format_hook_error(hook, r,
					 r == -EEXIST
						 ? "other programs use the tc filter handles that "
						   "Holdfast needs"
						 : "cannot read the packet filters",
					 error);
	r = state.tcx ? attach_choosing_tc_or_tcx(hook, &state, programs)
		      : ensure_attached_first(hook, &state, programs);
	return r < 0 ? format_hook_error(hook, r, "cannot attach the BPF program", error) : r;
}

int loader_detach_hook(const struct iface_hook *hook, void *, char error[HB_ERROR_SIZE])
{
	struct hook_state state;
	int r = query_hook_state(hook, 0, &state);

	loader_reset_libbpf_log();
	/*
	 * EEXIST means that other software occupies both tc handles that Holdfast could use, so no
	 * program of ours is attached.
	 */
	if (r == -EEXIST)
		return 0;
	if (r >= 0)
		r = detach_our_programs(hook, &state);
	if (r >= 0 && state.tcx && has_tc_filter(hook, &state))
		r = detach_our_programs(hook, &state);
	return r < 0 ? format_hook_error(hook, r, "cannot detach the BPF program", error) : 0;
}
