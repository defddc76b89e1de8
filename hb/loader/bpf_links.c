/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Routing netlink for the BPF loader: listing interfaces, and notifications of changes to them. */
#include "hb/loader/bpf_load.h"
#include "lib/util/address.h"

#include <errno.h>
#include <linux/if_arp.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define REPLY_BYTES 32768
/* The maximum number of netlink datagrams read in one call. The rest wait for the next call. */
#define NOTIFICATIONS_MAX 64
/* The maximum number of attempts at a netlink dump that concurrent changes keep interrupting. */
#define DUMP_TRIES 3

/* ---- dumps ---- */

/*
 * Calls `f` for each message in one datagram of a netlink dump. Returns 1 if more datagrams follow,
 * 0 at the end of the dump, or -errno.
 */
static int process_dump_datagram(const char *reply, size_t n, kernel_message_f *f, void *arg)
{
	const struct nlmsghdr *m = (const struct nlmsghdr *)(const void *)reply;
	int r = 0;

	for (; NLMSG_OK(m, n) && r >= 0; m = NLMSG_NEXT(m, n)) {
		if (m->nlmsg_flags & NLM_F_DUMP_INTR)
			return -EINTR;
		if (m->nlmsg_type == NLMSG_DONE)
			return 0;
		if (m->nlmsg_type == NLMSG_ERROR)
			return ((const struct nlmsgerr *)NLMSG_DATA(m))->error ?: -EPROTO;
		r = f(m, arg);
	}
	return r < 0 ? r : 1;
}

int loader_netlink_dump(const struct nlmsghdr *request, kernel_message_f *f, void *arg)
{
	_cleanup_close_ int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	_cleanup_free_ char *reply = malloc(REPLY_BYTES);
	int r = 1;

	if (fd < 0)
		return -errno;
	if (!reply)
		return -ENOMEM;
	if (send(fd, request, request->nlmsg_len, 0) < 0)
		return -errno;
	while (r > 0) {
		ssize_t n = recv(fd, reply, REPLY_BYTES, 0);

		r = n < 0 ? -errno : process_dump_datagram(reply, (size_t)n, f, arg);
	}
	return r;
}

/* ---- interfaces ---- */

/*
 * Returns whether the interface is a port of a bridge or bond, or an ifb device. Neither kind needs
 * the BPF programs; the packets of an ifb return to the interface from which they were redirected.
 */
static bool is_port_or_ifb(const struct rtattr *info)
{
	unsigned int left = (unsigned int)RTA_PAYLOAD(info);
	bool is_port = false;

	for (const struct rtattr *a = RTA_DATA(info); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
		if (a->rta_type == IFLA_INFO_KIND)
			is_port |= strcmp(RTA_DATA(a), "ifb") == 0;
		else if (a->rta_type == IFLA_INFO_SLAVE_KIND)
			is_port |= interface_is_port(RTA_DATA(a));
	}
	return is_port;
}

static bool is_veth(const struct rtattr *info)
{
	unsigned int left = (unsigned int)RTA_PAYLOAD(info);

	for (const struct rtattr *a = RTA_DATA(info); RTA_OK(a, left); a = RTA_NEXT(a, left))
		if (a->rta_type == IFLA_INFO_KIND)
			return strcmp(RTA_DATA(a), "veth") == 0;
	return false;
}

static int collect_dumped_link(const struct nlmsghdr *m, void *arg)
{
	const struct ifinfomsg *info = NLMSG_DATA(m);
	unsigned int left = (unsigned int)IFLA_PAYLOAD(m);
	struct kernel_links *links = arg;
	struct kernel_link *link;

	if (m->nlmsg_type != RTM_NEWLINK || info->ifi_type == ARPHRD_LOOPBACK)
		return 0;
	if (links->n == links->size) {
		link = reallocarray(links->link, links->size + 64U, sizeof *link);
		if (!link)
			return -ENOMEM;
		links->link = link;
		links->size += 64;
	}
	link = &links->link[links->n++];
	*link = (struct kernel_link){.index = info->ifi_index,
				     .link_layer = info->ifi_type == ARPHRD_ETHER};
	for (const struct rtattr *a = IFLA_RTA(info); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
		if (a->rta_type == IFLA_IFNAME)
			(void)snprintf(link->name, sizeof link->name, "%s", (char *)RTA_DATA(a));
		if (a->rta_type != IFLA_LINKINFO)
			continue;
		link->is_port = is_port_or_ifb(a);
		link->veth = link->container_port = is_veth(a);
	}
	return 0;
}

static int clear_container_port_flag(const struct nlmsghdr *m, void *arg)
{
	const struct ifaddrmsg *address = NLMSG_DATA(m);
	struct kernel_links *links = arg;

	if (m->nlmsg_type != RTM_NEWADDR ||
	    (address->ifa_family == AF_INET6 && address->ifa_scope == RT_SCOPE_LINK))
		return 0;
	for (unsigned int i = 0; i < links->n; i++)
		if (links->link[i].index == (int)address->ifa_index)
			links->link[i].container_port = false;
	return 0;
}

/*
 * Marks the veth interfaces that lead to containers. A veth is assumed to lead to a container if it
 * has only link-local addresses. If the addresses cannot be read, no interface is marked, which
 * only makes attaching slower.
 */
static void find_container_ports(struct kernel_links *links)
{
	const struct {
		struct nlmsghdr header;
		struct ifaddrmsg address;
	} request = {.header = {.nlmsg_len = sizeof request,
				.nlmsg_type = RTM_GETADDR,
				.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP}};
	int r = 0;

	for (unsigned int i = 0; i < links->n; i++)
		r = links->link[i].veth ? -EINTR : r;
	for (int i = 0; i < DUMP_TRIES && r == -EINTR; i++)
		r = loader_netlink_dump(&request.header, clear_container_port_flag, links);
	for (unsigned int i = 0; r < 0 && i < links->n; i++)
		links->link[i].container_port = false;
}

void loader_free_links(struct kernel_links *links)
{
	free(links->link);
	*links = (struct kernel_links){};
}

int loader_list_links(struct kernel_links *ret)
{
	struct {
		struct nlmsghdr header;
		struct ifinfomsg info;
		struct rtattr mask;
		__u32 mask_value;
	} request = {
		.header = {.nlmsg_len = sizeof request,
			   .nlmsg_type = RTM_GETLINK,
			   .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
		.mask = {.rta_len = RTA_LENGTH(sizeof(__u32)), .rta_type = IFLA_EXT_MASK},
		.mask_value = RTEXT_FILTER_SKIP_STATS,
	};
	int r = -EINTR;

	*ret = (struct kernel_links){};
	for (int i = 0; i < DUMP_TRIES && r == -EINTR; i++) {
		ret->n = 0;
		r = loader_netlink_dump(&request.header, collect_dumped_link, ret);
	}
	if (r < 0)
		loader_free_links(ret);
	else
		find_container_ports(ret);
	return r;
}

/* ---- notifications ---- */

int loader_open_notifications(void)
{
	struct sockaddr_nl us = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_LINK | RTMGRP_TC};
	_cleanup_close_ int fd =
		socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

	if (fd < 0 || bind(fd, (struct sockaddr *)&us, sizeof us) < 0)
		return -errno;
	return TAKE_FD(fd);
}

void hb_bpf_mark_iface_changed(struct hb_bpf *kernel, int index)
{
	for (unsigned int i = 0; i < kernel->n_touched; i++)
		if (kernel->touched[i] == index)
			return;
	if (kernel->n_touched < KERNEL_TOUCHED_MAX)
		kernel->touched[kernel->n_touched++] = index;
	else
		kernel->touched_more = true;
}

static void process_link_notifications(struct hb_bpf *kernel, const char *buffer, size_t n)
{
	const struct nlmsghdr *m = (const struct nlmsghdr *)(const void *)buffer;

	for (; NLMSG_OK(m, n); m = NLMSG_NEXT(m, n)) {
		if (m->nlmsg_type == RTM_NEWLINK || m->nlmsg_type == RTM_DELLINK)
			hb_bpf_mark_iface_changed(
				kernel, ((const struct ifinfomsg *)NLMSG_DATA(m))->ifi_index);
		else if (m->nlmsg_len >= NLMSG_LENGTH(sizeof(struct tcmsg)))
			hb_bpf_mark_iface_changed(
				kernel, ((const struct tcmsg *)NLMSG_DATA(m))->tcm_ifindex);
	}
}

bool hb_bpf_read_iface_changes(struct hb_bpf *kernel)
{
	for (int i = 0; i < NOTIFICATIONS_MAX; i++) {
		ssize_t n = recv(kernel->notify_fd, kernel->notify_buffer,
				 sizeof kernel->notify_buffer, 0);

		if (n >= 0)
			process_link_notifications(kernel, kernel->notify_buffer, (size_t)n);
		else if (errno == ENOBUFS)
			kernel->touched_more = true;
		else
			break;
	}
	return kernel->n_touched > 0 || kernel->touched_more;
}

int hb_bpf_notification_fd(const struct hb_bpf *kernel)
{
	return kernel->notify_fd;
}
