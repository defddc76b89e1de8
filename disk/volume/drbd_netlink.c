/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Implements `drbdsetup connect` for DRBD 8.4 and `net-options` for DRBD 9 directly over netlink
 * (linux/drbd_genl.h). drbdsetup itself is not used, because it takes the shared secret on the
 * command line, where every user of the node could read it.
 */
#include "disk/volume/volume.h"

#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/genetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* Result codes of DRBD. */
#define REPLY_OK	    101
#define REPLY_STATE_CHANGED 4 /* the codes 1 to 4 mean a successful state change */
#define REPLY_MISSING	    INT32_MIN

enum { CONNECT = 10, NET_OPTIONS = 29 };
enum { CONTEXT = 2, OPTIONS = 5 };
/* The netlink attributes that identify the resource and the connection. */
enum { RESOURCE = 2, LOCAL_ADDRESS = 3, PEER_ADDRESS = 4, PEER_NODE_ID = 6 };

static const struct {
	const char *word;
	uint16_t type;
	enum { TEXT, NUMBER, PROTOCOL, FLAG } is;
} options[] = {
	{DRBD_SECRET, 1, TEXT},		 {"--cram-hmac-alg=", 2, TEXT},
	{"--protocol=", 6, PROTOCOL},	 {"--connect-int=", 7, NUMBER},
	{"--timeout=", 8, NUMBER},	 {"--ping-int=", 9, NUMBER},
	{"--ping-timeout=", 10, NUMBER}, {"--ko-count=", 13, NUMBER},
	{"--discard-my-data", 25, FLAG},
};

/*
 * Messages for the DRBD errors that an administrator can act on. Such a message is printed first,
 * because only the first line of the output is reported.
 */
static const struct {
	int32_t code;
	const char *text;
} known_errors[] = {{102, "another DRBD resource uses this node's address"},
		    {103, "another DRBD resource uses the peer's address"},
		    {120, "the kernel lacks hmac(sha256)"},
		    {125, "it is already connected"}};

struct drbd_header {
	uint32_t minor;
	int32_t code; /* result code in a reply */
};

/*
 * Adds an address such as "ipv4:10.0.0.1:7507" to a netlink message. Like the following functions,
 * it returns 0 on success.
 */

static int put_address_attr(struct nl_msg *m, int type, const char *text)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
	const char *colon = strrchr(text, ':');
	char host[INET6_ADDRSTRLEN];
	uint64_t port;

	if (!colon || parse_u64(colon + 1, 1, UINT16_MAX, &port) < 0)
		return -EINVAL;
	v4.sin_port = v6.sin6_port = htons((uint16_t)port);
	if (sscanf(text, "ipv4:%45[^:]", host) == 1 && inet_pton(AF_INET, host, &v4.sin_addr) == 1)
		return nla_put(m, type, sizeof v4, &v4);
	if (sscanf(text, "ipv6:[%45[^]]", host) == 1 &&
	    inet_pton(AF_INET6, host, &v6.sin6_addr) == 1)
		return nla_put(m, type, sizeof v6, &v6);
	return -EINVAL;
}

static int put_option_attr(struct nl_msg *m, const char *arg)
{
	uint64_t number;

	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		const char *value = arg + strlen(options[i].word);

		if (strncmp(arg, options[i].word, strlen(options[i].word)) != 0)
			continue;
		if (options[i].is == TEXT)
			return nla_put_string(m, options[i].type, value);
		if (options[i].is == FLAG)
			return nla_put_u8(m, options[i].type, 1);
		/* the protocols A, B and C are encoded as 1, 2 and 3 */
		if (options[i].is == PROTOCOL)
			return nla_put_u32(m, options[i].type, (uint32_t)(*value - 'A' + 1));
		return parse_u64(value, 0, UINT32_MAX, &number) < 0
			       ? -EINVAL
			       : nla_put_u32(m, options[i].type, (uint32_t)number);
	}
	return -EINVAL;
}

/*
 * Builds a netlink request from the drbdsetup arguments "connect RESOURCE LOCAL_ADDRESS
 * PEER_ADDRESS OPTION..." or "net-options RESOURCE NODE OPTION...".
 */
static int build_drbd_request(struct nl_msg *m, char **args)
{
	bool connects = strcmp(*args++, "connect") == 0;
	const struct genlmsghdr generic = {.cmd = connects ? CONNECT : NET_OPTIONS, .version = 1};
	const struct drbd_header header = {.minor = UINT32_MAX};
	struct nlattr *context, *more;
	uint64_t node;
	int r = nlmsg_append(m, (void *)(uintptr_t)&generic, sizeof generic, NLMSG_ALIGNTO);

	r |= nlmsg_append(m, (void *)(uintptr_t)&header, sizeof header, NLMSG_ALIGNTO);
	context = nla_nest_start(m, CONTEXT);
	r |= nla_put_string(m, RESOURCE, *args++);
	if (connects) {
		r |= put_address_attr(m, LOCAL_ADDRESS, *args++);
		r |= put_address_attr(m, PEER_ADDRESS, *args++);
	} else {
		r |= parse_u64(*args++, 0, 31, &node) < 0
			     ? -EINVAL
			     : nla_put_u32(m, PEER_NODE_ID, (uint32_t)node);
	}
	r |= context ? nla_nest_end(m, context) : -EMSGSIZE;
	more = nla_nest_start(m, OPTIONS);
	while (*args)
		r |= put_option_attr(m, *args++);
	return r | (more ? nla_nest_end(m, more) : -EMSGSIZE);
}

/* ---- talking to the kernel, which replies at once ---- */

#define REPLY_SIZE 8192

/* Sends a netlink request and returns the reply. On failure, returns NULL and sets errno. */
static struct nlmsghdr *netlink_round_trip(int fd, struct nl_msg *request, void *reply)
{
	struct nlmsghdr *h = reply;
	ssize_t n = send(fd, nlmsg_hdr(request), nlmsg_hdr(request)->nlmsg_len, 0);

	if (n >= 0)
		n = recv(fd, reply, REPLY_SIZE, 0);
	if (n < 0)
		return NULL;
	errno = EBADMSG;
	if (!nlmsg_ok(h, (int)n) || nlmsg_datalen(h) < (int)sizeof(int))
		return NULL;
	if (h->nlmsg_type != NLMSG_ERROR)
		return h;
	errno = -((const struct nlmsgerr *)nlmsg_data(h))->error;
	return NULL;
}

/*
 * Returns DRBD's generic netlink family, or 0 with errno set. ENOENT means that the module is not
 * loaded.
 */
static uint16_t resolve_drbd_family(int fd, void *reply)
{
	struct genlmsghdr generic = {.cmd = CTRL_CMD_GETFAMILY, .version = 1};
	struct nl_msg *m = nlmsg_alloc_simple(GENL_ID_CTRL, NLM_F_REQUEST);
	struct nlmsghdr *h = NULL;
	struct nlattr *id = NULL;

	if (m && nlmsg_append(m, &generic, sizeof generic, NLMSG_ALIGNTO) == 0 &&
	    nla_put_string(m, CTRL_ATTR_FAMILY_NAME, "drbd") == 0)
		h = netlink_round_trip(fd, m, reply);
	if (h)
		id = nlmsg_find_attr(h, GENL_HDRLEN, CTRL_ATTR_FAMILY_ID);
	nlmsg_free(m);
	return id ? nla_get_u16(id) : 0;
}

/* Returns DRBD's result code, or REPLY_MISSING with errno set. */
static int32_t send_drbd_command(int fd, char **args)
{
	_Alignas(struct nlmsghdr) uint8_t reply[REPLY_SIZE];
	uint16_t family = resolve_drbd_family(fd, reply);
	struct nl_msg *m = family ? nlmsg_alloc_simple(family, NLM_F_REQUEST) : NULL;
	struct drbd_header header = {.code = REPLY_MISSING};
	struct nlmsghdr *h = NULL;

	if (m && build_drbd_request(m, args) < 0)
		errno = EINVAL;
	else if (m)
		h = netlink_round_trip(fd, m, reply);
	if (h && nlmsg_datalen(h) >= (int)(GENL_HDRLEN + sizeof header))
		memcpy(&header, (uint8_t *)nlmsg_data(h) + GENL_HDRLEN, sizeof header);
	nlmsg_free(m);
	return header.code;
}

int drbd_netlink_main(int, char **argv)
{
	_cleanup_close_ int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC);
	int32_t code = fd < 0 ? REPLY_MISSING : send_drbd_command(fd, argv + 1);

	if (code == REPLY_OK || (code > 0 && code <= REPLY_STATE_CHANGED))
		return 0;
	for (size_t i = 0; i < sizeof known_errors / sizeof *known_errors; i++)
		if (code == known_errors[i].code)
			(void)fprintf(stderr, "%s\n", known_errors[i].text);
	if (code == REPLY_MISSING)
		(void)fprintf(stderr, "%s\n",
			      errno == ENOENT ? "DRBD is not loaded" : strerror(errno));
	else
		(void)fprintf(stderr, "DRBD returned error code %d\n", (int)code);
	return 1;
}
