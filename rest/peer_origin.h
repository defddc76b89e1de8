/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_PEER_ORIGIN_H
#define HF_REST_PEER_ORIGIN_H

/*
 * Computes the URLs of the other nodes' API servers, as seen by a browser that has reached this
 * node. They determine where the web UI reconnects if this node fails, and which origins may send
 * requests.
 *
 * In both functions, `status` is the local node's status or NULL, and `host` is the request's Host
 * header, such as "n1.example.com:29009".
 */

#include <jansson.h>
#include <stdbool.h>

#define PEER_URL_SIZE 300

/*
 * Builds the URL of `node`, such as "https://n2.example.com:29009". If `host` starts with the local
 * node's name, that name is replaced by `node`. If `host` is an address of the local node, the
 * other node's address on the same link is used. In any other case, returns false.
 */
bool peer_origin_build_url(const json_t *status, const char *scheme, const char *host,
			   const char *node, char ret[PEER_URL_SIZE]);

enum origin_kind { ORIGIN_FOREIGN, ORIGIN_SELF, ORIGIN_PEER };
/* Classifies the Origin header of a request. */
enum origin_kind peer_origin_classify(const json_t *status, const char *scheme, const char *host,
				      const char *origin);

#endif
