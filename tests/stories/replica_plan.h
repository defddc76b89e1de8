/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_REPLICA_PLAN_H
#define HF_TEST_STORY_REPLICA_PLAN_H

/* Fixture: the local replica of volume 7, as the volume helper sees it. */
#include "disk/volume/plan.h"

#include <string.h>

#define MIB (1 << 20)

static struct replica copy, *const w = &copy;
static struct volume_report TOLD, FORMER;
static struct volume_pair_report PAIR;

#define forget(c) (*(c) = (struct replica){0})
#define news(c)	  plan_compare_reports(&FORMER, &TOLD)

static inline struct drbd_state *find(uint32_t id, bool site, void *userdata)
{
	return id == 7 && !site ? userdata : NULL;
}

static inline enum drbd_event_result take(struct replica *c, const char *event)
{
	char line[512];

	return drbd_apply_event_line(strcpy(line, event), find, &c->drbd);
}

static inline bool is_blank(const struct replica *c)
{
	static const struct drbd_state none;

	return memcmp(&c->drbd, &none, sizeof none) == 0;
}

static inline void story_end(bool failed)
{
	(void)failed;
	forget(w);
}

#endif
