/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Encodes RPC calls and decodes their replies. */
#include "agent/drivers/nfs/rpc.h"

#include <errno.h>
#include <netinet/in.h>

#define PROGRAM_PORTMAPPER 100000
#define PROGRAM_NFS	   100003
#define NOBODY		   65534

enum { MESSAGE_CALL, MESSAGE_REPLY };
enum { FLAVOR_NONE, FLAVOR_SYS };
enum { ACCEPT_SUCCESS, ACCEPT_PROG_UNAVAIL, ACCEPT_PROG_MISMATCH };
enum { PROCEDURE_NULL = 0, PORTMAPPER_QUERY = 3, STATUS_NOTIFY = 6 };
enum { NFS3_GETATTR = 1, NFS4_COMPOUND = 1, NFS4_OP_GETATTR = 9, NFS4_OP_PUTFH = 22 };
#define NFS4_ATTRIBUTE_TYPE (1U << 1)

static void put_words(struct codec *c, const uint32_t *words, size_t n)
{
	for (size_t i = 0; i < n; i++)
		codec_put_u32(c, words[i]);
}
#define PUT_WORDS(c, ...)                             \
	put_words(c, (const uint32_t[]){__VA_ARGS__}, \
		  sizeof((const uint32_t[]){__VA_ARGS__}) / sizeof(uint32_t))

static void put_opaque(struct codec *c, const void *data, size_t n)
{
	codec_put_u32(c, (uint32_t)n);
	codec_put_bytes(c, data, n);
	codec_zeros(c, -n % 4);
}

/* Returns a reader for a variable-length opaque value or string, and skips its padding. */
static struct codec get_opaque(struct codec *c)
{
	size_t n = codec_get_u32(c);
	struct codec value = codec_slice(c, n);

	(void)codec_advance(c, -n % 4);
	return value;
}

static struct codec begin_call(struct rpc_message *m, uint32_t xid, uint32_t program,
			       uint32_t version, uint32_t procedure)
{
	struct codec c = codec_writer(m->data, sizeof m->data);

	PUT_WORDS(&c, xid, MESSAGE_CALL, 2, program, version, procedure);
	if (program == PROGRAM_NFS) /* length, stamp, empty host name, user, group, no groups */
		PUT_WORDS(&c, FLAVOR_SYS, 20, 0, 0, NOBODY, NOBODY, 0);
	else
		PUT_WORDS(&c, FLAVOR_NONE, 0);
	PUT_WORDS(&c, FLAVOR_NONE, 0);
	return c;
}

static struct rpc_message finish_call(struct rpc_message *m, const struct codec *c)
{
	m->n = c->failed ? 0 : (size_t)(c->at - m->data);
	return *m;
}

struct rpc_message rpc_encode_port_query(uint32_t xid, int family, uint32_t program)
{
	struct rpc_message m = {0};
	struct codec c = begin_call(&m, xid, PROGRAM_PORTMAPPER, family == AF_INET ? 2 : 3,
				    PORTMAPPER_QUERY);

	PUT_WORDS(&c, program, 1);
	if (family == AF_INET) {
		PUT_WORDS(&c, IPPROTO_UDP, 0);
	} else {
		put_opaque(&c, "udp6", 4);
		PUT_WORDS(&c, 0, 0); /* no address and no owner */
	}
	return finish_call(&m, &c);
}

struct rpc_message rpc_encode_status_ping(uint32_t xid)
{
	struct rpc_message m = {0};
	struct codec c = begin_call(&m, xid, RPC_PROGRAM_STATUS, 1, PROCEDURE_NULL);

	return finish_call(&m, &c);
}

struct rpc_message rpc_encode_notify(uint32_t xid, const char *server, uint32_t state)
{
	struct rpc_message m = {0};
	struct codec c = begin_call(&m, xid, RPC_PROGRAM_STATUS, 1, STATUS_NOTIFY);

	put_opaque(&c, server, strlen(server));
	codec_put_u32(&c, state);
	return finish_call(&m, &c);
}

struct rpc_message rpc_encode_getattr(uint32_t xid, uint32_t version, uint32_t fsid)
{
	/*
	 * A Linux file handle: version 1, no authentication, a numeric fsid in host byte order, and
	 * the root of the export. The format is stable, because clients keep handles indefinitely.
	 */
	uint8_t handle[8] = {1, 0, 1, 0};
	struct rpc_message m = {0};
	struct codec c = begin_call(&m, xid, PROGRAM_NFS, version,
				    version == 3 ? NFS3_GETATTR : NFS4_COMPOUND);

	memcpy(handle + 4, &fsid, sizeof fsid);
	if (version == 4) /* no tag, minor version 0, two operations */
		PUT_WORDS(&c, 0, 0, 2, NFS4_OP_PUTFH);
	put_opaque(&c, handle, sizeof handle);
	if (version == 4)
		PUT_WORDS(&c, NFS4_OP_GETATTR, 1, NFS4_ATTRIBUTE_TYPE);
	return finish_call(&m, &c);
}

int rpc_decode_reply(const struct rpc_message *reply, uint32_t xid, struct codec *ret_results)
{
	struct codec c = codec_reader(reply->data, reply->n);
	uint32_t status;

	codec_validate(&c, codec_get_u32(&c) == xid);
	codec_validate(&c, codec_get_u32(&c) == MESSAGE_REPLY);
	if (codec_get_u32(&c) != 0 && !c.failed)
		return -EACCES;
	(void)codec_get_u32(&c); /* the verifier's flavor and body */
	(void)get_opaque(&c);
	status = codec_get_u32(&c);
	*ret_results = c;
	if (c.failed)
		return -EBADMSG;
	if (status == ACCEPT_PROG_UNAVAIL || status == ACCEPT_PROG_MISMATCH)
		return -EPROTONOSUPPORT;
	return status == ACCEPT_SUCCESS ? 0 : -EIO;
}

/* A universal address ends with ".HIGH.LOW", the two bytes of the port in decimal. */
static uint16_t parse_universal_port(struct codec text)
{
	unsigned int high = 0, low = 0, dots = 0;

	while (codec_bytes_left(&text) > 0) {
		uint8_t c = codec_get_u8(&text);

		if (c == '.') {
			high = low;
			low = 0;
			dots++;
		} else {
			low = c >= '0' && c <= '9' && low <= UINT8_MAX ? low * 10 + c - '0'
								       : UINT8_MAX + 1;
		}
	}
	return dots >= 2 && high <= UINT8_MAX && low <= UINT8_MAX ? (uint16_t)(high << 8 | low) : 0;
}

uint16_t rpc_decode_port(struct codec *results, int family)
{
	uint32_t port;

	if (family != AF_INET)
		return parse_universal_port(get_opaque(results));
	port = codec_get_u32(results);
	return port <= UINT16_MAX ? (uint16_t)port : 0;
}
