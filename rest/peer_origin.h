/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_PEER_ORIGIN_H
#define HF_REST_PEER_ORIGIN_H

/*
 * URLs of the other nodes' gateways, as seen by a browser that reached this one. They determine
 * where the web UI reconnects if this node fails, and which origins may send requests. Pure
 * functions. `status` is the local status or NULL, and `host` is the Host header, such as
 * "n1.example.com:29009".
 */

#include <jansson.h>
#include <stdbool.h>

#define PEER_URL_SIZE 300

/*
 * Builds a URL such as "https://n2.example.com:29009". If `host` starts with this node's name, that
 * is replaced by `node`. If it is an address of this node, the other node's address on the same
 * link is used. Otherwise returns false.
 */
bool peer_origin_build_url(const json_t *status, const char *scheme, const char *host,
			   const char *node, char ret[PEER_URL_SIZE]);

enum origin_kind { ORIGIN_FOREIGN, ORIGIN_SELF, ORIGIN_PEER };
/* Classifies the Origin header of a request. */
enum origin_kind peer_origin_classify(const json_t *status, const char *scheme, const char *host,
				      const char *origin);

#endif
