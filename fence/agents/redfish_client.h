/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_REDFISH_CLIENT_H
#define HF_FENCE_AGENTS_REDFISH_CLIENT_H

/* HTTPS requests to one BMC over a persistent connection: TLS, authentication and redirects. */

#include "fence/agents/redfish.h"

#include <curl/curl.h>

#define REDFISH_TOKEN_SIZE 2048 /* bytes of a session token; some are JSON web tokens */

/* Zero it and fill in `settings`; the first request connects. */
struct redfish_client {
	struct redfish_settings settings;
	CURL *curl;
	bool use_session;		 /* the BMC has rejected HTTP Basic authentication */
	bool no_reuse;			 /* it has closed a connection during a command */
	char token[REDFISH_TOKEN_SIZE];	 /* "": no session is open */
	char session[REDFISH_PATH_SIZE]; /* path of the open session */
};

struct redfish_request {
	const char *path;
	const char *body;   /* JSON text of a POST; NULL: a GET */
	const char *system; /* a redirect must not lead to a sibling of this path; NULL: no limit */
	ha_time until;	    /* the request is abandoned then */
};

/* What is known about a request that got no reply. */
enum redfish_delivery {
	REDFISH_NOT_SENT,
	REDFISH_MAYBE_LOST, /* the BMC closed a reused connection, perhaps without reading it */
	REDFISH_SENT,
};

struct redfish_reply {
	long status;			  /* HTTP status */
	json_t *json;			  /* NULL: the body is not a JSON object */
	char location[REDFISH_PATH_SIZE]; /* "": no Location header that names this BMC */
	enum redfish_delivery delivery;
};
void redfish_reply_clear(struct redfish_reply *reply);

/*
 * Sends an authenticated request, and follows redirects within the BMC. Returns 0 for a reply of
 * any status but 401. `reply` must be zeroed or hold an earlier reply; the caller clears it, also
 * after an error. Errors name the BMC, and are final for wrong certificates and credentials.
 */
_must_check_ int redfish_send_request(struct redfish_client *client,
				      const struct redfish_request *request,
				      struct redfish_reply *reply, struct fence_error *error);
/* Describes in `error` an unsuccessful `reply` to the request named `what`. Returns -EIO. */
int redfish_fail_with_reply(const struct redfish_client *client, const char *what,
			    const struct redfish_reply *reply, struct fence_error *error);
/* Like redfish_extract_message(), but the result is "" if the reply quotes the password. */
void redfish_reply_message(const struct redfish_client *client, const struct redfish_reply *reply,
			   char ret[REDFISH_TEXT_SIZE]);

/*
 * Prints the pin, fingerprint and subject of the certificate of a Redfish service. It verifies
 * nothing and therefore sends no credentials. `client` must be unused, and cannot be used again.
 */
_must_check_ int redfish_print_certificate(struct redfish_client *client, ha_time until, FILE *out,
					   struct fence_error *error);

/* Logs out if a session is open, which takes at most two seconds, and disconnects. */
void redfish_client_close(struct redfish_client *client);

#endif
