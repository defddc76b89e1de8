/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_INSTANCE_H
#define HF_TEST_STORY_INSTANCE_H

/* The instance of a service that runs on all nodes, and what its agent knows. */
#include "include/instance.h"

static struct instance instance, *const w = &instance;
static struct instance_facts FACTS;
static ha_time NOW;

#define reset(i)	(*(i) = (struct instance){0})
#define next(i)		instance_next(i, &FACTS, NOW)
#define done(i, ok)	instance_done(i, ok, NOW)
#define was_promoted(i) instance_lost(i, NOW)

static inline void story_end(bool failed)
{
	(void)failed;
}

#endif
