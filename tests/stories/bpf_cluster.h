/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_BPF_CLUSTER_H
#define HF_TEST_STORY_BPF_CLUSTER_H

/* C helpers for bpf_cluster.words, which simulate the BPF datapath. */
#include "tests/unit/core_fixture.h"

/*
 * Gives read and write access to struct kernels (tests/unit/core_kernel.h), as in
 * `kernels().off[n2]`.
 */
#define kernels(w) (*(w)->kernels)

static inline void add_kernels(struct world *w)
{
	w->kernels = calloc(1, sizeof *w->kernels);
	assert_non_null(w->kernels);
}

/* Returns the generation of the lease in the kernel of `node`. */
static inline uint64_t generation_of(const struct world *w, uint8_t node)
{
	return lease_unpack_generation(w->kernels->node[node].lease);
}

/* Writes the lease into the map, as the daemon does. */
static inline void write_lease(struct world *w, uint8_t node, uint64_t generation,
			       uint64_t until_us, uint64_t epoch)
{
	lease_publish(&w->kernels->node[node], generation, until_us, epoch, epoch);
}

/*
 * Builds a probe without sending it. The core nevertheless assumes that the probe and its lease
 * grant were sent.
 */
static inline struct bpf_probe_request probe(const struct world *w, uint8_t from, uint8_t to)
{
	struct bpf_probe_request p;

	core_build_probe(w->core[from], to, w->now, &p);
	return p;
}

/* Returns the grants that the core of `node` delegates to its kernel. */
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
