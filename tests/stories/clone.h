/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_CLONE_H
#define HF_TEST_STORY_CLONE_H

/* Fixture: one instance of a clone, and the input that its daemon provides. */
#include "include/clone.h"

static struct clone_instance instance, *const w = &instance;
static struct clone_input FACTS;
static ha_time NOW;

#define reset(i)	(*(i) = (struct clone_instance){0})
#define next(i)		clone_next_step(i, &FACTS, NOW)
#define done(i, ok)	clone_on_operation_done(i, ok, NOW)
#define was_promoted(i) clone_on_instance_exit(i, NOW)

static inline void story_end(bool failed)
{
	(void)failed;
}

#endif
