/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lists and aborts TCP connections through sock_diag(7) and netfilter's connection tracking. */
#include "lib/net/tcp_kernel.h"

#include "include/ipc/tcp.h"
#include "lib/util/file.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/socket.h>

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

/* ---- netlink ---- */

#define NETLINK_BUFFER_BYTES 32768 /* the largest datagram of a dump */

struct bytes {
	const uint8_t *data;
	size_t size;
};

struct netlink_request {
	int protocol;
	uint16_t type;
	struct bytes payload;
	/* Receives each message of a dump. NULL requests an acknowledgement instead of a dump. */
	void (*on_message)(struct bytes message, const struct netlink_request *request);
	void (*on_socket)(const struct tcp_socket *, void *);
	void (*on_connection)(const struct tcp_connection *, void *);
	void *userdata;
};

static int read_netlink_replies(int fd, const struct netlink_request *request)
{
	/* Not static, because `on_message` may send another request. */
	_Alignas(struct nlmsghdr) uint8_t buffer[NETLINK_BUFFER_BYTES];

	for (;;) {
		ssize_t left = recv(fd, buffer, sizeof buffer, 0);

		if (left < 0 && errno != EINTR)
			return -errno;
		for (struct nlmsghdr *m = (struct nlmsghdr *)buffer; NLMSG_OK(m, left);
		     m = NLMSG_NEXT(m, left)) {
			struct bytes payload = {NLMSG_DATA(m), m->nlmsg_len - NLMSG_HDRLEN};
			int error = 0;

			if (m->nlmsg_type == NLMSG_DONE || m->nlmsg_type == NLMSG_ERROR) {
				if (payload.size >= sizeof error)
					memcpy(&error, payload.data, sizeof error);
				return error < 0 ? error : 0;
			}
			if (request->on_message)
				request->on_message(payload, request);
		}
	}
}

/* *fd is the socket for the request's protocol. It is opened on first use, and stays open. */
static int call_netlink(int *fd, const struct netlink_request *request)
{
	struct nlmsghdr header = {.nlmsg_len = (uint32_t)NLMSG_LENGTH(request->payload.size),
				  .nlmsg_type = request->type,
				  .nlmsg_flags = NLM_F_REQUEST |
						 (request->on_message ? NLM_F_DUMP : NLM_F_ACK)};
	struct iovec parts[] = {{&header, sizeof header},
				{(void *)request->payload.data, request->payload.size}};
	int r;

	if (*fd < 0)
		*fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, request->protocol);
	if (*fd < 0 || sendmsg(*fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, 0) < 0)
		return -errno;
	r = read_netlink_replies(*fd, request);
	if (r < 0 &&
	    request->on_message) { /* The rest of the dump would answer the next request. */
		(void)close(*fd);
		*fd = -1;
	}
	return r;
}

/* Returns the payload of the first attribute of this type, or no bytes. */
static struct bytes find_attribute(struct bytes list, unsigned int type)
{
	struct nlattr a;

	for (size_t at = 0; at + sizeof a <= list.size; at += (size_t)NLA_ALIGN(a.nla_len)) {
		memcpy(&a, list.data + at, sizeof a);
		if (a.nla_len < sizeof a || a.nla_len > list.size - at)
			break;
		if ((unsigned int)(a.nla_type & NLA_TYPE_MASK) == type)
			return (struct bytes){list.data + at + sizeof a, a.nla_len - sizeof a};
	}
	return (struct bytes){0};
}

static bool read_attribute(struct bytes list, unsigned int type, void *ret, size_t size)
{
	struct bytes value = find_attribute(list, type);

	if (!value.data || value.size != size)
		return false;
	memcpy(ret, value.data, size);
	return true;
}

/* ---- sockets ---- */

static int sock_diag_fd = -1;

static void on_socket_message(struct bytes message, const struct netlink_request *request)
{
	struct inet_diag_msg m;
	struct tcp_socket s;

	if (message.size < sizeof m)
		return;
	memcpy(&m, message.data, sizeof m);
	/* A dual-stack listener's IPv4 clients already have the form that tcp_ip_from() returns. */
	s = (struct tcp_socket){
		.connection = {.local = tcp_ip_from(m.idiag_family, m.id.idiag_src),
			       .remote = tcp_ip_from(m.idiag_family, m.id.idiag_dst),
			       .local_port = m.id.idiag_sport,
			       .remote_port = m.id.idiag_dport},
		.state = m.idiag_state,
		.family = m.idiag_family,
		.id = m.id,
		.has_file = m.idiag_inode != 0,
		.has_timer = m.idiag_timer != 0,
		.retries = m.idiag_retrans,
		.unacknowledged = m.idiag_wqueue};
	(void)read_attribute((struct bytes){message.data + sizeof m, message.size - sizeof m},
			     INET_DIAG_CGROUP_ID, &s.cgroup, sizeof s.cgroup);
	request->on_socket(&s, request->userdata);
}

int tcp_kernel_list_sockets(uint32_t states, void (*fn)(const struct tcp_socket *, void *),
			    void *userdata)
{
	/*
	 * TCPDIAG_GETSOCK lists both IP versions in one walk of the kernel's hash table, whereas
	 * SOCK_DIAG_BY_FAMILY needs two.
	 */
	const struct inet_diag_req filter = {.idiag_states = states};

	return call_netlink(
		&sock_diag_fd,
		&(struct netlink_request){.protocol = NETLINK_SOCK_DIAG,
					  .type = TCPDIAG_GETSOCK,
					  .payload = {(const void *)&filter, sizeof filter},
					  .on_message = on_socket_message,
					  .on_socket = fn,
					  .userdata = userdata});
}

int tcp_kernel_abort_socket(const struct tcp_socket *s)
{
	/* The cookie in the ID protects a later connection with the same addresses and ports. */
	const struct inet_diag_req_v2 target = {
		.sdiag_family = s->family, .sdiag_protocol = IPPROTO_TCP, .id = s->id};
	int r = call_netlink(
		&sock_diag_fd,
		&(struct netlink_request){.protocol = NETLINK_SOCK_DIAG,
					  .type = SOCK_DESTROY,
					  .payload = {(const void *)&target, sizeof target}});

	return r == -ESTALE ? -ENOENT : r;
}

int tcp_kernel_read_counters(struct tcp_counters *ret)
{
	static const char label[] = "\nTcp: 1 "; /* The first value, RtoAlgorithm, is always 1. */
	enum { ACTIVE_OPENS = 3, PASSIVE_OPENS = 4, CURR_ESTAB = 7, FIELDS };
	_cleanup_free_ char *text = NULL;
	uint64_t field[FIELDS];
	size_t n;
	char *at;
	int r = file_load("/proc/self/net/snmp", 16384, &text, &n, NULL);

	if (r < 0)
		return r;
	at = strstr(text, label);
	if (!at)
		return -EBADMSG;
	at += strlen(label);
	for (size_t i = 0; i < FIELDS; i++)
		field[i] = strtoull(at, &at, 10);
	*ret = (struct tcp_counters){field[ACTIVE_OPENS], field[PASSIVE_OPENS], field[CURR_ESTAB]};
	return 0;
}

/* ---- connection tracking ---- */

/* Without a reply, the entry may stem from a stray segment, such as the answer to a tickle. */
#define FORWARDED_STATUS (IPS_DST_NAT | IPS_SEEN_REPLY)

bool tcp_kernel_tracks_connections(void)
{
	char count[24];

	return file_read_line("/proc/sys/net/netfilter/nf_conntrack_count", count, sizeof count) &&
	       strcmp(count, "0") != 0;
}

static bool read_tracked_address(struct bytes addresses, unsigned int v4, unsigned int v6,
				 struct in6_addr *ret)
{
	struct in_addr ip;

	if (!read_attribute(addresses, v4, &ip, sizeof ip))
		return read_attribute(addresses, v6, ret, sizeof *ret);
	*ret = tcp_ip_from(AF_INET, &ip);
	return true;
}

static void on_tracking_message(struct bytes message, const struct netlink_request *request)
{
	struct tcp_connection c = {.forwarded = true};
	struct bytes all, tuple, addresses, ports, tcp;
	uint32_t status;
	uint8_t state;

	if (message.size < sizeof(struct nfgenmsg))
		return;
	all = (struct bytes){message.data + sizeof(struct nfgenmsg),
			     message.size - sizeof(struct nfgenmsg)};
	tcp = find_attribute(find_attribute(all, CTA_PROTOINFO), CTA_PROTOINFO_TCP);
	if (!read_attribute(all, CTA_STATUS, &status, sizeof status) ||
	    (ntohl(status) & FORWARDED_STATUS) != FORWARDED_STATUS ||
	    !read_attribute(tcp, CTA_PROTOINFO_TCP_STATE, &state, sizeof state) ||
	    state < TCP_CONNTRACK_ESTABLISHED || state > TCP_CONNTRACK_CLOSE_WAIT)
		return;
	tuple = find_attribute(all, CTA_TUPLE_ORIG);
	addresses = find_attribute(tuple, CTA_TUPLE_IP);
	ports = find_attribute(tuple, CTA_TUPLE_PROTO);
	if (read_tracked_address(addresses, CTA_IP_V4_DST, CTA_IP_V6_DST, &c.local) &&
	    read_tracked_address(addresses, CTA_IP_V4_SRC, CTA_IP_V6_SRC, &c.remote) &&
	    read_attribute(ports, CTA_PROTO_DST_PORT, &c.local_port, sizeof c.local_port) &&
	    read_attribute(ports, CTA_PROTO_SRC_PORT, &c.remote_port, sizeof c.remote_port))
		request->on_connection(&c, request->userdata);
}

int tcp_kernel_list_forwarded(void (*fn)(const struct tcp_connection *, void *), void *userdata)
{
	static int fd = -1;
	/* Kernels before 5.15 ignore this filter. */
	const struct {
		struct nfgenmsg header;
		struct nlattr attribute;
		uint32_t status;
	} filter = {{.nfgen_family = AF_UNSPEC, .version = NFNETLINK_V0},
		    {sizeof(struct nlattr) + sizeof(uint32_t), CTA_STATUS},
		    htonl(FORWARDED_STATUS)};

	return call_netlink(&fd, &(struct netlink_request){
					 .protocol = NETLINK_NETFILTER,
					 .type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
					 .payload = {(const void *)&filter, sizeof filter},
					 .on_message = on_tracking_message,
					 .on_connection = fn,
					 .userdata = userdata});
}

struct flow_deletion {
	bool (*filter)(const struct udp_flow *, const void *);
	const void *userdata;
	int error;
};

static void on_flow_message(struct bytes message, const struct netlink_request *request)
{
	static int fd = -1; /* The socket of the dump is busy. */
	struct flow_deletion *deletion = request->userdata;
	struct bytes all, tuple;
	struct udp_flow flow;
	uint8_t protocol;
	uint32_t status;
	int r;

	if (message.size < sizeof(struct nfgenmsg))
		return;
	all = (struct bytes){message.data + sizeof(struct nfgenmsg),
			     message.size - sizeof(struct nfgenmsg)};
	tuple = find_attribute(all, CTA_TUPLE_ORIG);
	if (!read_attribute(find_attribute(tuple, CTA_TUPLE_PROTO), CTA_PROTO_NUM, &protocol,
			    sizeof protocol) ||
	    protocol != IPPROTO_UDP || !read_attribute(all, CTA_STATUS, &status, sizeof status) ||
	    !read_tracked_address(find_attribute(tuple, CTA_TUPLE_IP), CTA_IP_V4_DST, CTA_IP_V6_DST,
				  &flow.destination))
		return;
	flow.forwarded = ntohl(status) & IPS_DST_NAT;
	flow.replied = ntohl(status) & IPS_SEEN_REPLY;
	if (!deletion->filter(&flow, deletion->userdata))
		return;
	/* The dumped entry identifies itself by its tuple, zone and ID. */
	r = call_netlink(&fd, &(struct netlink_request){.protocol = NETLINK_NETFILTER,
							.type = NFNL_SUBSYS_CTNETLINK << 8 |
								IPCTNL_MSG_CT_DELETE,
							.payload = message});
	if (r < 0 && r != -ENOENT)
		deletion->error = r;
}

int tcp_kernel_delete_udp_flows(bool (*filter)(const struct udp_flow *, const void *),
				const void *userdata)
{
	static int fd = -1;
	const struct nfgenmsg header = {.nfgen_family = AF_UNSPEC, .version = NFNETLINK_V0};
	struct flow_deletion deletion = {filter, userdata, 0};
	int r = call_netlink(&fd, &(struct netlink_request){
					  .protocol = NETLINK_NETFILTER,
					  .type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
					  .payload = {(const void *)&header, sizeof header},
					  .on_message = on_flow_message,
					  .userdata = &deletion});

	return r < 0 ? r : deletion.error;
}

/* ---- addresses ---- */

static bool has_address(const struct ifaddrs *interface, const struct in6_addr *ip)
{
	const void *address = interface->ifa_addr;
	int family = address ? interface->ifa_addr->sa_family : AF_UNSPEC;
	struct in6_addr found;

	if (family == AF_INET)
		found = tcp_ip_from(family, &((const struct sockaddr_in *)address)->sin_addr);
	else if (family == AF_INET6)
		found = ((const struct sockaddr_in6 *)address)->sin6_addr;
	else
		return false;
	return IN6_ARE_ADDR_EQUAL(&found, ip);
}

struct tcp_placement tcp_kernel_locate_address(const struct ifaddrs *interfaces,
					       const struct in6_addr *ip)
{
	struct tcp_placement place = {.routed = true};

	for (const struct ifaddrs *i = interfaces; i; i = i->ifa_next) {
		if (!has_address(i, ip))
			continue;
		place.copies++;
		place.routed &= (i->ifa_flags & (IFF_LOOPBACK | IFF_NOARP)) != 0;
		if (!IN6_IS_ADDR_V4MAPPED(ip))
			place.interface = if_nametoindex(i->ifa_name);
	}
	return place;
}
