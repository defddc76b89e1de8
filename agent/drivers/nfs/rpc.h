/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_NFS_RPC_H
#define HF_AGENT_DRIVERS_NFS_RPC_H

/*
 * Encoding of the few ONC RPC calls (RFC 5531) that holdfast-nfs makes, and decoding of their
 * replies. Replies can come from any NFS client. This module does no I/O.
 */

#include "lib/util/cleanup.h"
#include "lib/util/codec.h"

#define RPC_PORTMAPPER_PORT 111
#define RPC_NFS_PORT	    2049
#define RPC_PROGRAM_NLM	    100021
#define RPC_PROGRAM_STATUS  100024
#define RPC_MESSAGE_SIZE    512

struct rpc_message {
	uint8_t data[RPC_MESSAGE_SIZE];
	size_t n;
};

/*
 * Asks a portmapper for the UDP port of version 1 of `program`. The call is GETPORT over IPv4, and
 * GETADDR over IPv6 (RFC 1833). `family` is AF_INET or AF_INET6.
 */
struct rpc_message rpc_encode_port_query(uint32_t xid, int family, uint32_t program);
/* Calls the null procedure of the status monitor, rpc.statd. */
struct rpc_message rpc_encode_status_ping(uint32_t xid);
/* Tells a status monitor that `server` has restarted and now has the number `state` (SM_NOTIFY). */
struct rpc_message rpc_encode_notify(uint32_t xid, const char *server, uint32_t state);
/* Asks for the attributes of the root of the export with this numeric fsid. `version` is 3 or 4. */
struct rpc_message rpc_encode_getattr(uint32_t xid, uint32_t version, uint32_t fsid);

/*
 * Decodes the header of a reply, and sets *ret_results to a reader that points into `reply`.
 * Returns 0, -EBADMSG if the message is not a reply to `xid`, -EACCES if the call was denied,
 * -EPROTONOSUPPORT if the program or its version is not available, or -EIO.
 */
_must_check_ int rpc_decode_reply(const struct rpc_message *reply, uint32_t xid,
				  struct codec *ret_results);
/* Decodes the results of a port query. Returns 0 if they contain no valid port. */
uint16_t rpc_decode_port(struct codec *results, int family);

#endif
