/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_HOSTNAME_H
#define HF_LIB_UTIL_HOSTNAME_H

/*
 * Converts host names to node names and link addresses. A running cluster must not depend on a name
 * server, so host names are resolved once, when an administrator submits a configuration.
 */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>

#define HOSTNAME_SIZE 256

/*
 * Returns whether `text` is a syntactically valid host name. A mistyped IP address does not
 * qualify.
 */
bool hostname_is_valid(const char *text);
/*
 * Shortens a host name in place if it is too long for a node name. The domain is dropped; if that
 * is not enough, the end is replaced with a checksum. Configuration files store the result, so the
 * rule must never change.
 */
void hostname_to_node_name(char *name);
/* Gets the default node name of this machine. Returns 0 or -errno. */
_must_check_ int hostname_get_node_name(char ret[HOSTNAME_SIZE]);

/*
 * Resolves a host name that must have exactly one address, preferring IPv4 to IPv6. May block.
 * Returns NULL on success, or a static error message.
 */
const char *hostname_resolve(const char *name, char ret[HOSTNAME_SIZE]);

/* Called for each host name that is replaced or cannot be resolved, with a message for the user. */
typedef void hostname_report_fn(bool failed, unsigned int line, const char *message,
				void *userdata);
/*
 * Rewrites the configuration in *text, which must be an allocated string. Host names in `links` are
 * replaced with their addresses, and overlong node names are shortened. Line numbers are preserved.
 * Name resolution may block. Returns 0, -ENOMEM, or -EINVAL if a failure was reported.
 */
_must_check_ int hostname_replace_in_config(char **text, hostname_report_fn *report,
					    void *userdata);

#endif
