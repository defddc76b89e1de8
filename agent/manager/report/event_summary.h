/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_REPORT_EVENT_SUMMARY_H
#define HF_AGENT_MANAGER_REPORT_EVENT_SUMMARY_H

/*
 * Decides which events a listing can omit. Every node logs each step of a failover from its own
 * point of view. Timelines need that detail, but a listing for an administrator should show each
 * occurrence only once.
 */

#include "include/store.h"

/* Reads the record at a position of the log. Returns false if there is none. */
typedef bool event_reader_fn(const void *log, uint64_t position, struct event_record *ret);

/*
 * Returns whether `record`, at `position` in the log, can be omitted from a listing. That applies
 * to an intermediate step, a symptom of a node failure that is already reported, and a duplicate
 * from another node. An event of severity "error" is never omitted.
 */
bool event_is_minor(const struct event_record *record, uint64_t position, event_reader_fn *reader,
		    const void *log);

#endif
