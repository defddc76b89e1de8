/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_REDFISH_CLIENT_H
#define HF_FENCE_AGENTS_REDFISH_CLIENT_H

/* HTTPS requests to one BMC over a persistent connection: TLS, authentication and redirects. */

#include "fence/agents/redfish.h"

#include <curl/curl.h>

/*
 * The connection to one BMC. The caller zeroes it and fills in `settings`; the first request
 * connects.
 */
struct redfish_client {
	struct redfish_settings settings;
	CURL *curl;
	struct redfish_headers headers; /* of the last reply */
	bool use_session;		/* the BMC has rejected HTTP Basic authentication */
	/*
	 * The BMC has closed a connection during a command, so each command now opens a new
	 * connection.
	 */
	bool no_reuse;
	/* the session's authentication token; "" if no session is open */
	char token[REDFISH_TOKEN_SIZE];
	char session[REDFISH_PATH_SIZE]; /* path of the open session */
};

struct redfish_request {
	const char *path;
	const char *body; /* JSON text of a POST; NULL: a GET */
	/*
	 * If not NULL, the path of the computer system. A redirect to any other system is then
	 * rejected.
	 */
	const char *system;
	ha_time until; /* the time at which the request is abandoned */
};

/* What is known about a request that got no reply. */
enum redfish_delivery {
	REDFISH_NOT_SENT,
	/* the BMC closed a reused connection, perhaps without reading the request */
	REDFISH_MAYBE_LOST,
	REDFISH_SENT,
};

struct redfish_reply {
	long status;  /* HTTP status */
	json_t *json; /* the parsed body; NULL if it is not a JSON object */
	/* path from the Location header; "": none, or it names another host */
	char location[REDFISH_PATH_SIZE];
	enum redfish_delivery delivery;
};
void redfish_reply_clear(struct redfish_reply *reply);

/*
 * Sends an authenticated request, and follows redirects within the BMC. Returns 0 for a reply with
 * any HTTP status but 401. `reply` must be zeroed or hold an earlier reply, and the caller must
 * clear it, even after an error. Error messages name the BMC. Errors due to a wrong certificate or
 * wrong credentials are marked as permanent.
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
 * Prints the public key pin, the fingerprint and the subject of the BMC's TLS certificate. It does
 * not verify the certificate, and therefore sends no credentials. `client` must be unused, and
 * cannot be used again.
 */
_must_check_ int redfish_print_certificate(struct redfish_client *client, ha_time until, FILE *out,
					   struct fence_error *error);

/* Logs out if a session is open, which takes at most two seconds, and disconnects. */
void redfish_client_close(struct redfish_client *client);

#endif
