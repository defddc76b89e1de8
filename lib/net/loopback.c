/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Access to the host addresses of the loopback interface. */
#include "lib/net/loopback.h"

#include "lib/net/netlink.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_addr.h>
#include <string.h>

struct ip_list {
	struct net_ip *ips;
	size_t n;
};

static int collect_expiring_address(const struct nlmsghdr *message, void *arg)
{
	struct ip_list *list = arg;
	struct net_address entry;
	struct net_ip *more;

	if (!message) {
		list->n = 0;
		return 0;
	}
	if (netlink_parse_address(message, &entry) < 0 || entry.link != LOOPBACK_INDEX ||
	    entry.prefix != net_ip_bits(entry.ip.family) || entry.flags & IFA_F_PERMANENT)
		return 0;
	more = reallocarray(list->ips, list->n + 1, sizeof *more);
	if (!more)
		return -ENOMEM;
	list->ips = more;
	more[list->n++] = entry.ip;
	return 0;
}

int loopback_list_expiring_addresses(struct net_ip **ret)
{
	_cleanup_(netlink_close) struct netlink netlink = {0};
	struct ip_list list = {0};
	int r = netlink_open_requests(&netlink);

	if (r >= 0)
		r = netlink_dump_addresses(&netlink, AF_UNSPEC, LOOPBACK_INDEX,
					   collect_expiring_address, &list);
	if (r < 0) {
		free(list.ips);
		return r;
	}
	*ret = list.ips;
	return (int)list.n;
}

int loopback_remove_address(const struct net_ip *ip)
{
	const struct net_address entry = {.link = LOOPBACK_INDEX,
					  .ip = *ip,
					  .subnet = *ip,
					  .prefix = net_ip_bits(ip->family)};
	_cleanup_(netlink_close) struct netlink netlink = {0};
	int r = netlink_open_requests(&netlink);

	return r < 0 ? r : netlink_address_delete(&netlink, &entry);
}

/* `accepted` lists the sufficient values, which have one digit each. The first one is written. */
static int require_sysctl(const char *path, const char *accepted)
{
	_cleanup_close_ int fd = -1;
	char value[16];

	if (file_read_line(path, value, sizeof value) && strlen(value) == 1 &&
	    strchr(accepted, *value))
		return 0;
	fd = open(path, O_WRONLY | O_CLOEXEC);
	return fd < 0 ? -errno : file_write_all(fd, accepted, 1);
}

int loopback_hide_from_arp(void)
{
	int r = require_sysctl("/proc/sys/net/ipv4/conf/all/arp_ignore", "128");

	return r < 0 ? r : require_sysctl("/proc/sys/net/ipv4/conf/all/arp_announce", "2");
}
