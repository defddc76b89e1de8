/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `drbdsetup connect` of DRBD 8.4 and `net-options` of 9 without that program, which takes the
 * secret of a link as an argument: every user of the node can read those. This tells the kernel the
 * same (linux/drbd_genl.h). */
#include "volume/volume.h"

#include "util/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/genetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* of DRBD's answers */
#define GOOD	101
#define CHANGED 4 /* 1 to 4: success of a change of state */
#define UNKNOWN INT32_MIN

enum { CONNECT = 10, NET_OPTIONS = 29 };
enum { CONTEXT = 2, OPTIONS = 5 };
/* of the context */
enum { RESOURCE = 2, HERE = 3, THERE = 4, NODE_OF_9 = 6 };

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

/* Errors that people can do something about. The first line counts. */
static const struct {
	int32_t code;
	const char *text;
} refusals[] = {{102, "another resource of DRBD has this node's address"},
		{103, "another resource of DRBD has the address of the other copy"},
		{120, "the kernel lacks hmac(sha256)"},
		{125, "it has a connection already"}};

struct drbd_header {
	uint32_t minor;
	int32_t code; /* of the answer */
};

/* Each put_*() returns 0 if it has added its part to the message. */

static int put_address(struct nl_msg *m, int type, const char *text)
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

static int put_option(struct nl_msg *m, const char *word)
{
	uint64_t number;

	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		const char *value = word + strlen(options[i].word);

		if (strncmp(word, options[i].word, strlen(options[i].word)) != 0)
			continue;
		if (options[i].is == TEXT)
			return nla_put_string(m, options[i].type, value);
		if (options[i].is == FLAG)
			return nla_put_u8(m, options[i].type, 1);
		if (options[i].is == PROTOCOL) /* "A" is 1 */
			return nla_put_u32(m, options[i].type, (uint32_t)(*value - 'A' + 1));
		return parse_u64(value, 0, UINT32_MAX, &number) < 0
			       ? -EINVAL
			       : nla_put_u32(m, options[i].type, (uint32_t)number);
	}
	return -EINVAL;
}

/* "connect RESOURCE HERE THERE OPTION..." or "net-options RESOURCE NODE OPTION..." */
static int put_command(struct nl_msg *m, char **words)
{
	bool connects = strcmp(*words++, "connect") == 0;
	const struct genlmsghdr generic = {.cmd = connects ? CONNECT : NET_OPTIONS, .version = 1};
	const struct drbd_header header = {.minor = UINT32_MAX};
	struct nlattr *context, *more;
	uint64_t node;
	int r = nlmsg_append(m, (void *)(uintptr_t)&generic, sizeof generic, NLMSG_ALIGNTO);

	r |= nlmsg_append(m, (void *)(uintptr_t)&header, sizeof header, NLMSG_ALIGNTO);
	context = nla_nest_start(m, CONTEXT);
	r |= nla_put_string(m, RESOURCE, *words++);
	if (connects) {
		r |= put_address(m, HERE, *words++);
		r |= put_address(m, THERE, *words++);
	} else {
		r |= parse_u64(*words++, 0, 31, &node) < 0
			     ? -EINVAL
			     : nla_put_u32(m, NODE_OF_9, (uint32_t)node);
	}
	r |= context ? nla_nest_end(m, context) : -EMSGSIZE;
	more = nla_nest_start(m, OPTIONS);
	while (*words)
		r |= put_option(m, *words++);
	return r | (more ? nla_nest_end(m, more) : -EMSGSIZE);
}

/* ---- to the kernel, which answers at once ---- */

#define ANSWER_SIZE 8192

/* NULL: errno */
static struct nlmsghdr *ask(int fd, struct nl_msg *question, void *answer)
{
	struct nlmsghdr *h = answer;
	ssize_t n = send(fd, nlmsg_hdr(question), nlmsg_hdr(question)->nlmsg_len, 0);

	if (n >= 0)
		n = recv(fd, answer, ANSWER_SIZE, 0);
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

/* The kernel's number for DRBD's messages. 0: errno; ENOENT: its module is not loaded. */
static uint16_t find_family(int fd, void *answer)
{
	struct genlmsghdr generic = {.cmd = CTRL_CMD_GETFAMILY, .version = 1};
	struct nl_msg *m = nlmsg_alloc_simple(GENL_ID_CTRL, NLM_F_REQUEST);
	struct nlmsghdr *h = NULL;
	struct nlattr *id = NULL;

	if (m && nlmsg_append(m, &generic, sizeof generic, NLMSG_ALIGNTO) == 0 &&
	    nla_put_string(m, CTRL_ATTR_FAMILY_NAME, "drbd") == 0)
		h = ask(fd, m, answer);
	if (h)
		id = nlmsg_find_attr(h, GENL_HDRLEN, CTRL_ATTR_FAMILY_ID);
	nlmsg_free(m);
	return id ? nla_get_u16(id) : 0;
}

/* DRBD's answer. UNKNOWN: errno. */
static int32_t tell(int fd, char **words)
{
	_Alignas(struct nlmsghdr) uint8_t answer[ANSWER_SIZE];
	uint16_t family = find_family(fd, answer);
	struct nl_msg *m = family ? nlmsg_alloc_simple(family, NLM_F_REQUEST) : NULL;
	struct drbd_header header = {.code = UNKNOWN};
	struct nlmsghdr *h = NULL;

	if (m && put_command(m, words) < 0)
		errno = EINVAL;
	else if (m)
		h = ask(fd, m, answer);
	if (h && nlmsg_datalen(h) >= (int)(GENL_HDRLEN + sizeof header))
		memcpy(&header, (uint8_t *)nlmsg_data(h) + GENL_HDRLEN, sizeof header);
	nlmsg_free(m);
	return header.code;
}

int netlink_run(int, char **argv)
{
	_cleanup_close_ int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC);
	int32_t code = fd < 0 ? UNKNOWN : tell(fd, argv + 1);

	if (code == GOOD || (code > 0 && code <= CHANGED))
		return 0;
	for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
		if (code == refusals[i].code)
			(void)fprintf(stderr, "%s\n", refusals[i].text);
	if (code == UNKNOWN)
		(void)fprintf(stderr, "%s\n",
			      errno == ENOENT ? "DRBD is not loaded" : strerror(errno));
	else
		(void)fprintf(stderr, "DRBD refuses it with number %d\n", (int)code);
	return 1;
}
