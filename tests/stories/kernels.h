/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_KERNELS_H
#define HF_TEST_STORY_KERNELS_H

/* What stories need of the kernel path: behind kernels.words. */
#include "tests/unit/core_world.h"

/* `kernels().off[n2]`: struct kernels (tests/unit/core_kernel.h), to read and to set. */
#define kernels(w) (*(w)->kernels)

static inline void add_kernels(struct world *w)
{
	w->kernels = calloc(1, sizeof *w->kernels);
	assert_non_null(w->kernels);
}

/* Of the lease in the kernel of `node`. */
static inline uint64_t generation_of(const struct world *w, uint8_t node)
{
	return lease_unpack_generation(w->kernels->node[node].lease);
}

/* As an agent does it. */
static inline void write_lease(struct world *w, uint8_t node, uint64_t generation,
			       uint64_t until_us, uint64_t epoch)
{
	lease_publish(&w->kernels->node[node], generation, until_us, epoch, epoch);
}

/* It is made, which counts as a question and a grant, but not sent. */
static inline struct bpf_probe_request probe(const struct world *w, uint8_t from, uint8_t to)
{
	struct bpf_probe_request p;

	core_build_probe(w->core[from], to, w->now, &p);
	return p;
}

/* What the core of `node` lets its kernel grant. */
static inline struct delegation delegation(const struct world *w, uint8_t node)
{
	struct delegation d;

	core_get_delegation(w->core[node], &d);
	return d;
}

static struct delegation noted_delegation;

static inline void note_delegation(const struct world *w, uint8_t node)
{
	noted_delegation = delegation(w, node);
}

static inline bool delegation_is_as_noted(const struct world *w, uint8_t node)
{
	struct delegation d = delegation(w, node);

	return memcmp(&d, &noted_delegation, sizeof d) == 0;
}

#endif
