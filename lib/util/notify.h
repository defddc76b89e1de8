/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_NOTIFY_H
#define HF_LIB_UTIL_NOTIFY_H

/*
 * Non-blocking messages to the service manager and the journal. The functions of libsystemd can
 * block, and a hung service manager or journal must not stop the heartbeats. Messages that cannot
 * be sent immediately are dropped.
 */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>

struct notify;

/*
 * Connects to the service manager ($NOTIFY_SOCKET) and to the journal. If either is not available,
 * messages to it are discarded. Returns 0 or -ENOMEM. Free the result with notify_free().
 */
_must_check_ int notify_new(struct notify **ret);
struct notify *notify_free(struct notify *notify);

/* Sends lines such as "READY=1" or "STATUS=..." to the service manager. */
void notify_service_manager(struct notify *notify, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Returns true if we are connected to a service manager. */
bool notify_has_service_manager(const struct notify *notify);

/*
 * Like notify_service_manager(), but also passes a descriptor. The caller keeps ownership of `fd`.
 */
void notify_service_manager_fd(struct notify *notify, const char *text, int fd);

struct notify_field {
	const char *name;
	const char *value; /* The field is omitted if this is NULL. */
};
/*
 * Sends one journal entry. Returns -ENOTCONN if there is no journal, -EAGAIN if its queue is full,
 * and -EMSGSIZE if the entry is too large.
 */
_must_check_ int notify_journal(struct notify *notify, const struct notify_field *fields, size_t n);

#endif
