/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lets the stories about leaks imitate a peer with version 0.9.0 (K23). */
#ifndef HF_TEST_STORY_LEAK_H
#define HF_TEST_STORY_LEAK_H

#include "agent/core/state.h"
#include "tests/unit/core_fixture.h"

/* Lasts until the next heartbeat of `peer` reaches `node`. */
static inline void regard_as_old(struct world *w, uint8_t node, uint8_t peer)
{
	w->core[node]->peers[peer].header.peer[peer].age_us &=
		~connectivity_pack((struct connectivity){.knows_leaks = true});
}

#endif
