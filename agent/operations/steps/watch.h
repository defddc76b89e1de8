/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_WATCH_H
#define HF_AGENT_OPERATIONS_STEPS_WATCH_H

/* What starts a pass of the follower (G16f). Outside a pass, no watch is added. */

#include "agent/operations/steps/standby.h"

#define FOLLOW_DIRECTORY "follow"	    /* in the state directory and in the run directory */
#define SLOW_US		 (2 * USEC_PER_SEC) /* A standby reports a pass that takes longer. */

/* A pass begins with the follower's inotify descriptor, and adds "watches" to its result. */
void watch_begin(int descriptor);
void watch_describe(json_t *result);
/* Starts the next pass when the directory changes, or if `name` is not NULL, that name in it. */
void watch_directory(int directory, const char *name);
/* Likewise when a match of the pattern appears, or a missing directory above it. */
void watch_pattern(const struct standby *s, const char *pattern);
/* This step makes the follower start a pass, and waits until it has reported a state. */
json_t *watch_wake(const struct standby *s, const json_t *input);

#endif
