/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_WARNINGS_H
#define HF_AGENT_DRIVERS_POSTGRES_WARNINGS_H

/*
 * The warnings of the local replica, which `holdfast status` shows on all nodes. They are kept in
 * shared memory, so the supervisor and its forked jobs can both set them. Only one process at a
 * time may write a given topic.
 */

#include "include/ipc/postgres.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"

/* Call this before the first fork. Returns 0 or -errno. */
_must_check_ int pg_warnings_init(void);
/*
 * Sets the warning of a topic, truncated to POSTGRES_TEXT_SIZE - 1 characters. Each change is
 * logged as an event, so the text should not contain a value that changes continuously.
 */
__attribute__((format(printf, 2, 3))) void pg_warning_set(enum postgres_warning topic,
							  const char *format, ...);
void pg_warning_clear(enum postgres_warning topic);
/* Logs an automatic action and its reason, in the journal and as an event. */
#define pg_log_action(...)                                   \
	do {                                                 \
		log_notice(__VA_ARGS__);                     \
		pg_warning_set(PG_LAST_ACTION, __VA_ARGS__); \
	} while (0)
/* Copies the current warnings into `report`. */
void pg_warnings_fill_report(struct postgres_report *report);

#endif
