/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_NEIGHBOUR_H
#define HF_REST_NEIGHBOUR_H

/*
 * The gateways of the other nodes, as a browser sees them that came to this one: where its page
 * goes on when this node is lost, and from which pages it may be asked. Pure. `status` is that of
 * this node, NULL if there is none; `host` the header of the request: "n1.example.com:29009".
 */

#include <jansson.h>
#include <stdbool.h>

#define PEER_URL_SIZE 300

/*
 * "https://n2.example.com:29009". If `host` has the name of this node, with that of the other one
 * in its place; if it is an address of this node, the other one's on the same link. False: it is
 * neither.
 */
bool peer_origin_build_url(const json_t *status, const char *scheme, const char *host, const char *node,
		   char ret[PEER_URL_SIZE]);

enum origin_kind { ORIGIN_FOREIGN, ORIGIN_SELF, ORIGIN_PEER };
/* Whose page sends a request: `origin` is its header. */
enum origin_kind peer_origin_classify(const json_t *status, const char *scheme, const char *host,
				   const char *origin);

#endif
