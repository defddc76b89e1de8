/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_ROWS_H
#define HF_ROWS_H

/*
 * How rows of intents are written down: alike in heartbeats (docs/wire.md), in the state file
 * (docs/disk-formats.md) and in traces. Layout only: which values are in range is for the reader
 * to know, who has the number of nodes and resources.
 */

#include "include/cluster.h"
#include "util/codec.h"

static inline void code_version(struct codec *c, struct version *v)
{
	codec_u64(c, &v->epoch);
	codec_u32(c, &v->counter);
}

static inline void code_request_id(struct codec *c, struct request_id *id)
{
	codec_u64(c, &id->incarnation);
	codec_u32(c, &id->number);
	codec_u8(c, &id->node);
}

/* Format versions from before there were sites cannot tell of them, nor that nodes change. */
static inline bool cluster_says_site(const struct cluster_intent *row)
{
	return row->site || row->site_term || row->regroups || row->fences;
}

/* `sites`: in a format that has them. */
static inline void code_cluster_intent(struct codec *c, struct cluster_intent *row, bool sites)
{
	uint8_t modes =
		(uint8_t)(row->site << 4 | row->regroups << 3 | row->fences << 2 | row->mode);

	code_version(c, &row->version);
	code_request_id(c, &row->request);
	codec_u8(c, &modes);
	if (c->reads) {
		row->mode = modes & 3;
		row->fences = modes >> 2 & 1;
		row->regroups = modes >> 3 & 1;
		row->site = modes >> 4;
	}
	codec_u16(c, &row->ratio);
	codec_u64(c, &row->config_generation);
	codec_u64(c, &row->config_hash);
	codec_check(c, sites || !(row->site || row->regroups || row->fences));
	if (sites)
		codec_u32(c, &row->site_term);
	else if (c->reads)
		row->site_term = 0;
}

/* The bytes of `stopped` up to the last one that is not 0. */
static inline uint8_t count_stopped(const struct group_intent *row)
{
	uint64_t word;
	size_t n = sizeof row->stopped;

	for (; n > 0; n -= sizeof word) {
		memcpy(&word, row->stopped + n - sizeof word, sizeof word);
		if (word)
			break;
	}
	while (n > 0 && !row->stopped[n - 1])
		n--;
	return (uint8_t)n;
}

/* The bits of `stopped` without the zeros at their end, so that one state has one form. Returns how
 * many resources there must be at least. */
static inline unsigned int code_stopped(struct codec *c, struct group_intent *row)
{
	uint8_t n = c->reads ? 0 : count_stopped(row);
	unsigned int last;

	codec_u8(c, &n);
	if (c->reads)
		memset(row->stopped, 0, sizeof row->stopped);
	codec_check(c, n <= sizeof row->stopped);
	if (n == 0 || n > sizeof row->stopped)
		return 0;
	codec_bytes(c, row->stopped, n);
	last = row->stopped[n - 1];
	codec_check(c, last > 0);
	return last ? 8U * n + 24U - (unsigned int)__builtin_clz(last) : 0;
}

/* Returns what code_stopped() does. */
static inline unsigned int code_group_intent(struct codec *c, struct group_intent *row)
{
	uint8_t wanted = (uint8_t)(row->wanted | row->paused << 1);

	code_version(c, &row->version);
	code_request_id(c, &row->request);
	codec_u8(c, &wanted);
	if (c->reads) {
		row->paused = wanted == (WANTED_ONLINE | 1 << 1);
		row->wanted = row->paused ? (uint8_t)WANTED_ONLINE : wanted;
	}
	codec_u8(c, &row->owner);
	codec_u8(c, &row->target);
	codec_u8(c, &row->cause);
	codec_u8(c, &row->attempt);
	codec_u8(c, &row->failovers);
	return code_stopped(c, row);
}

static inline void code_node_intent(struct codec *c, struct node_intent *row)
{
	code_version(c, &row->version);
	code_request_id(c, &row->request);
	codec_u64(c, &row->incarnation);
	codec_u8(c, &row->wanted);
	codec_u8(c, &row->power);
}

static inline void code_monitor_intent(struct codec *c, struct monitor_intent *row)
{
	code_version(c, &row->version);
	code_request_id(c, &row->request);
	codec_u32(c, &row->suspended);
	codec_u32(c, &row->failing);
}

static inline void code_volume_intent(struct codec *c, struct volume_intent *row)
{
	code_version(c, &row->version);
	code_request_id(c, &row->request);
	codec_u32(c, &row->current);
	codec_u8(c, &row->by);
	codec_u64(c, &row->word);
	codec_u64(c, &row->lost_s);
	codec_bool(c, &row->force);
}

#endif
