/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Programs as filters of tc, in clsact, where there is no tcx. Others' filters are left alone. */
#include "hb/kernel.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <string.h>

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

static int look(const struct kernel_hook *hook, struct search *search)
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

int kernel_tc_look(const struct kernel_hook *hook, struct kernel_seat *ret)
{
	struct search search = {.seat = ret};
	int r = look(hook, &search);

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

int kernel_tc_attach(const struct kernel_hook *hook, const struct kernel_seat *seat, int program_fd)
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
int kernel_tc_raise(const struct kernel_hook *hook, const struct kernel_seat *seat, int program_fd)
{
	struct kernel_seat next = {.handle = 2 * KERNEL_TC_HANDLE + 1 - seat->handle};
	int r = kernel_tc_attach(hook, &next, program_fd);

	return r < 0 ? r : remove_filter(hook, seat->handle);
}

int kernel_tc_detach(const struct kernel_hook *hook, __u32 handle)
{
	struct kernel_hook other = *hook;
	struct bpf_tc_hook at = libbpf_hook(hook);
	struct kernel_seat ignored;
	struct search search = {.seat = &ignored};
	int r = remove_filter(hook, handle);

	other.egress = !other.egress;
	if (r < 0 || look(hook, &search) < 0 || look(&other, &search) < 0 || search.found)
		return r;
	at.attach_point = BPF_TC_INGRESS | BPF_TC_EGRESS;
	r = bpf_tc_hook_destroy(&at);
	return r == -ENOENT || r == -EINVAL ? 0 : r;
}
