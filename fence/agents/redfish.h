/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_REDFISH_H
#define HF_FENCE_AGENTS_REDFISH_H

/*
 * The parts of fence_holdfast_redfish that do no I/O: its parameters, and the parsers of what a BMC
 * sends. The protocol is DMTF DSP0266; the resources are described in DSP0268.
 */

#include "fence/agents/https_host.h"

#include <jansson.h>

#define REDFISH_PATH_SIZE  256	/* maximum size of a URL path on the BMC */
#define REDFISH_TOKEN_SIZE 2048 /* maximum size of a session token; some are long JSON web tokens */
#define REDFISH_TEXT_SIZE  128	/* maximum size kept of a text from the BMC */
/* maximum size of a reply; a ComputerSystem resource has about 10 KiB */
#define REDFISH_BODY_MAX (1024U * 1024U)

/* ---- redfish_settings.c ---- */

/* The authentication methods, in the order of the options of the parameter `auth`. */
enum redfish_auth { REDFISH_AUTH_AUTO, REDFISH_AUTH_BASIC, REDFISH_AUTH_SESSION };

struct redfish_settings {
	char host[HTTPS_HOST_SIZE];   /* "host:port" as in a URL */
	char root[REDFISH_PATH_SIZE]; /* the service root, without a trailing slash */
	/*
	 * URL path of the computer system, without a trailing slash. If it is "", the BMC must
	 * manage exactly one system.
	 */
	char system[REDFISH_PATH_SIZE];
	const char *username, *password;
	const char *ca_file; /* NULL: the system's trust store, unless `pin` or `insecure` is set */
	/* the pinned public key, in the format of CURLOPT_PINNEDPUBLICKEY; NULL: none */
	const char *pin;
	bool insecure;
	enum redfish_auth auth;
	uint64_t connect_us, reply_us;
};

#define FENCE_REDFISH_PARAMS 15
extern const struct fence_param fence_redfish_params[FENCE_REDFISH_PARAMS];

/*
 * Parses and validates the parameters. `ret` is written only on success, and keeps pointers into
 * `args`. Every error is permanent.
 */
_must_check_ int redfish_parse_settings(const struct fence_args *args, struct redfish_settings *ret,
					struct fence_error *error);

/* ---- redfish_reply.c ---- */

/*
 * Converts a Redfish link or a Location header to a path on `host`. Returns -EXDEV if the link
 * points to another host or scheme, to which the credentials must never be sent. Returns -EINVAL if
 * the link is NULL, malformed or too long.
 */
_must_check_ int redfish_link_to_path(const char *host, const char *link,
				      char ret[REDFISH_PATH_SIZE]);
/* The first value of each HTTP header, or "". A value that fills its buffer is too long for use. */
struct redfish_headers {
	char location[REDFISH_TOKEN_SIZE + 1], token[REDFISH_TOKEN_SIZE + 1];
};
/* Takes one line of `n` bytes from the head of an HTTP reply. A status line clears `headers`. */
void redfish_collect_header(const char *line, size_t n, struct redfish_headers *headers);
/* Returns whether `path` belongs to another member of the collection that contains `system`. */
bool redfish_is_other_system(const char *system, const char *path);

/*
 * Parses the body of a reply. The buffer may be modified. Returns a JSON object that the caller
 * owns, or NULL if the body is not a JSON object or has an ambiguous power state. The functions
 * below accept NULL.
 */
json_t *redfish_parse_body(char *body, size_t n);
/*
 * Returns the string member `key` of `object`, or NULL if there is none or it contains a NUL. The
 * string belongs to `object`.
 */
const char *redfish_get_string(const json_t *object, const char *key);

enum redfish_state {
	REDFISH_STATE_UNKNOWN, /* missing, null, unrecognized or not trustworthy */
	REDFISH_STATE_ON,
	REDFISH_STATE_OFF,
	REDFISH_STATE_POWERING_ON,
	REDFISH_STATE_POWERING_OFF,
	REDFISH_STATE_PAUSED,
};

enum redfish_reset {
	REDFISH_RESET_FORCE_OFF,
	REDFISH_RESET_ON,
	REDFISH_RESET_FORCE_ON,
	REDFISH_RESET_FORCE_RESTART,
	REDFISH_RESET_POWER_CYCLE,
	REDFISH_RESET_NMI,
	REDFISH_RESET_GRACEFUL_SHUTDOWN,
	REDFISH_RESET_COUNT
};
/* Returns the corresponding value of ResetType. */
const char *redfish_reset_name(enum redfish_reset reset);

/* A ComputerSystem resource. All texts are printable; "" means that the BMC sent none. */
struct redfish_system {
	enum redfish_state state;
	/* the power state as the BMC reported it, for messages */
	char state_text[REDFISH_TEXT_SIZE];
	/* path to which the reset action is posted; "": there is no usable one */
	char reset[REDFISH_PATH_SIZE];
	/* supported reset types, as bits of enum redfish_reset; all if the BMC lists none */
	unsigned int resets;
	/* path of the ActionInfo that lists them, if the system itself does not; otherwise "" */
	char reset_info[REDFISH_PATH_SIZE];
	char chassis[REDFISH_PATH_SIZE]; /* path of its first chassis, or "" */
	char uuid[REDFISH_TEXT_SIZE], serial[REDFISH_TEXT_SIZE], name[REDFISH_TEXT_SIZE];
};

/*
 * Parses the reply of `host` to a GET of `path`. Fails unless the reply describes the computer
 * system at that path, because a chassis and the BMC itself have a power state too.
 */
_must_check_ int redfish_system_parse(const json_t *json, const char *host, const char *path,
				      struct redfish_system *ret, struct fence_error *error);
/* Returns the reset types that an ActionInfo resource lists, as in struct redfish_system. */
unsigned int redfish_parse_reset_info(const json_t *json);
/* Extracts the path from a link, which is an object with "@odata.id". `link` may be NULL. */
bool redfish_get_link(const json_t *link, const char *host, char ret[REDFISH_PATH_SIZE]);
/*
 * Extracts the path of the only member of a collection of systems. Fails unless there is exactly
 * one member.
 */
_must_check_ int redfish_get_only_system(const json_t *json, const char *host,
					 char ret[REDFISH_PATH_SIZE], struct fence_error *error);

/*
 * Extracts the most specific message from an error reply or a task, as printable text. `ret` is ""
 * if there is none.
 */
void redfish_extract_message(const json_t *json, char ret[REDFISH_TEXT_SIZE]);
/* Returns whether an error reply says that the BMC has no free session. */
bool redfish_is_session_limit(const json_t *json);
/* Returns whether an error reply says that the BMC does not support the requested value. */
bool redfish_is_unsupported_value(const json_t *json);
/*
 * Returns whether the reply of a Redfish task monitor, with this HTTP status, says that the
 * operation has failed.
 */
bool redfish_task_failed(long status, const json_t *json);

#endif
