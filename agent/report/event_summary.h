/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REPORT_EVENT_SUMMARY_H
#define HF_AGENT_REPORT_EVENT_SUMMARY_H

/*
 * Decides which events a listing can omit. Every node logs each step of a failover as it sees it,
 * which a timeline needs. An administrator wants one line for each fact.
 */

#include "include/store.h"

/* Reads the record at a position of the log. Returns false if there is none. */
typedef bool event_reader_fn(const void *log, uint64_t position, struct event_record *ret);

/*
 * Returns whether `record`, which is at `position` of the log, adds nothing to the events around
 * it: it is an intermediate step, a symptom of a reported node failure, or another node's report of
 * the same fact. An event of severity "error" is never minor.
 */
bool event_is_minor(const struct event_record *record, uint64_t position, event_reader_fn *reader,
		    const void *log);

#endif
