/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The row sections of a vector: groups, resources, nodes, monitors, fences, volumes. Pure. */
#include "hb/internal.h"
#include "util/hash.h"

static inline void code_group(struct codec *c, const struct hb_limits *limits,
			      struct group_intent *intent, struct group_actual *actual)
{
	struct codec_bits flags;
	unsigned int resources;

	if (!codec_need(c, INTENT_BYTES + 7))
		return;
	resources = code_group_intent(c, intent);
	if (!codec_need(c, 11))
		return;
	wire_number(c, &actual->since.us);
	codec_u8(c, &actual->state);
	codec_u8(c, &actual->failed_attempt);
	flags = codec_bits(c);
	codec_bit(c, &flags, &actual->halted);
	codec_bit(c, &flags, &actual->by_monitor);
	_Static_assert(OBSTACLE_COUNT_ <= 8, "three bits do");
	codec_bits_u8(c, &flags, 3, &actual->obstacle);
	codec_bits_u8(c, &flags, 2, &actual->found);
	codec_bits_end(c, &flags);
	codec_check(c, resources <= limits->n_resources &&
			       wire_intent_ok(&intent->version, &intent->request, limits) &&
			       intent->wanted < WANTED_COUNT_ && intent->cause < CAUSE_COUNT_ &&
			       wire_node_or_none(intent->owner, limits) &&
			       wire_node_or_none(intent->target, limits) &&
			       actual->state < GROUP_STATE_COUNT_ &&
			       actual->obstacle < OBSTACLE_COUNT_ && actual->found < FOUND_COUNT_);
}

static inline void code_resource(struct codec *c, struct resource_actual *actual)
{
	if (!codec_need(c, 2))
		return;
	codec_u8(c, &actual->state);
	codec_u8(c, &actual->failures);
	codec_check(c, actual->state < RESOURCE_STATE_COUNT_);
}

static inline void code_node(struct codec *c, const struct hb_limits *limits,
			     struct node_intent *intent)
{
	if (!codec_need(c, INTENT_BYTES + 10))
		return;
	code_node_intent(c, intent);
	codec_check(c, wire_intent_ok(&intent->version, &intent->request, limits) &&
			       wire_number_ok(intent->incarnation) &&
			       intent->wanted < WANTED_COUNT_ &&
			       intent->power < POWER_ACTION_COUNT_);
}

/* Most monitors are well and were never suspended: one byte each. */
static inline void code_monitor(struct codec *c, const struct hb_limits *limits,
				struct monitor_intent *intent, struct monitor_actual *actual)
{
	bool counts = !c->reads && (actual->restarts || actual->failovers);
	bool written = !c->reads && intent->version.epoch;
	struct codec_bits flags = codec_bits(c);

	if (c->reads) {
		*intent = (struct monitor_intent){};
		*actual = (struct monitor_actual){};
	}
	_Static_assert(MONITOR_STATUS_COUNT_ <= 8, "a status fits into three bits");
	codec_bits_u8(c, &flags, 3, &actual->status);
	codec_bit(c, &flags, &actual->final);
	codec_bit(c, &flags, &counts);
	codec_bit(c, &flags, &written);
	codec_bits_end(c, &flags);
	codec_check(c, actual->status < MONITOR_STATUS_COUNT_);
	if (counts) {
		codec_u8(c, &actual->restarts);
		codec_u8(c, &actual->failovers);
		codec_check(c, actual->restarts || actual->failovers);
	}
	if (written && codec_need(c, INTENT_BYTES + 8)) {
		code_monitor_intent(c, intent);
		codec_check(c,
			    intent->version.epoch &&
				    wire_intent_ok(&intent->version, &intent->request, limits) &&
				    wire_members_ok(intent->suspended | intent->failing, limits));
	}
}

/* NODE_NONE and epoch 0 go together; a row that has but one of them goes out, to be refused. */
static bool has_order(const struct fence_row *row)
{
	return row->by != NODE_NONE || row->by_epoch;
}

/* An order names a node and the epoch of a view; what says nothing is not there. */
static inline void code_fence(struct codec *c, const struct hb_limits *limits,
			      struct fence_row *row)
{
	bool ordered = !c->reads && has_order(row), off = !c->reads && row->off;
	struct codec_bits flags = codec_bits(c);

	if (c->reads)
		*row = (struct fence_row){.by = NODE_NONE};
	_Static_assert(FENCE_STATE_COUNT_ <= 8 && FENCE_CHECK_COUNT_ <= 8, "three bits do");
	codec_bits_u8(c, &flags, 3, &row->state);
	codec_bits_u8(c, &flags, 3, &row->check);
	codec_bit(c, &flags, &ordered);
	codec_bit(c, &flags, &off);
	codec_bits_end(c, &flags);
	codec_check(c, row->state < FENCE_STATE_COUNT_ && row->check < FENCE_CHECK_COUNT_);
	if (ordered) {
		wire_number(c, &row->by_epoch);
		codec_u8(c, &row->by);
		codec_check(c, row->by_epoch && row->by < limits->n_nodes);
	}
	if (off) {
		wire_number(c, &row->off);
		codec_check(c, row->off);
	}
}

static inline void code_volume(struct codec *c, const struct hb_limits *limits,
			       struct volume_intent *intent, struct volume_actual *actual)
{
	struct codec_bits flags;

	if (!codec_need(c, INTENT_BYTES + 44))
		return;
	code_volume_intent(c, intent);
	wire_number(c, &actual->word);
	codec_u64(c, &actual->lost_s);
	codec_u32(c, &actual->with);
	codec_u8(c, &actual->percent);
	flags = codec_bits(c);
	_Static_assert(COPY_STATE_COUNT_ <= 8 && DOUBT_COUNT_ <= 4, "three and two bits do");
	codec_bits_u8(c, &flags, 3, &actual->copy);
	codec_bits_u8(c, &flags, 2, &actual->doubt);
	codec_bits_end(c, &flags);
	codec_check(c, wire_intent_ok(&intent->version, &intent->request, limits) &&
			       wire_members_ok(intent->current | actual->with, limits) &&
			       wire_node_or_none(intent->by, limits) &&
			       wire_number_ok(intent->word) && actual->percent <= 100 &&
			       actual->copy < COPY_STATE_COUNT_ && actual->doubt < DOUBT_COUNT_);
}

/* A row of a vector; a reader's rows lie in the memory that its caller gave it. */
static inline void code_row(struct codec *c, enum wire_section type, const struct hb_limits *limits,
			    const struct vector *v, unsigned int i)
{
	switch ((unsigned int)type) {
	case SECTION_GROUPS:
		code_group(c, limits, codec_source(&v->group_intents[i]),
			   codec_source(&v->group_actuals[i]));
		break;
	case SECTION_RESOURCES:
		code_resource(c, codec_source(&v->resource_actuals[i]));
		break;
	case SECTION_NODES:
		code_node(c, limits, codec_source(&v->node_intents[i]));
		break;
	case SECTION_MONITORS:
		code_monitor(c, limits, codec_source(&v->monitor_intents[i]),
			     codec_source(&v->monitor_actuals[i]));
		break;
	case SECTION_VOLUMES:
		code_volume(c, limits, codec_source(&v->volume_intents[i]),
			    codec_source(&v->volume_actuals[i]));
		break;
	case SECTION_FENCES:
	default:
		code_fence(c, limits, codec_source(&v->fences[i]));
	}
}

/* Whether any fence row says something: else none is sent. */
static bool fences_say(const struct vector *v)
{
	for (unsigned int i = 0; i < v->n_fences; i++) {
		const struct fence_row *row = &v->fences[i];

		if (row->state || row->check || row->off || has_order(row))
			return true;
	}
	return false;
}

/* Where a vector says which rows it has, and how many there may be. */
struct range {
	uint16_t *first, *n;
	uint16_t limit;
};

static struct range range_of(enum wire_section type, const struct hb_limits *limits,
			     struct vector *v)
{
	switch ((unsigned int)type) {
	case SECTION_GROUPS:
		return (struct range){&v->first_group, &v->n_groups, limits->n_groups};
	case SECTION_RESOURCES:
		return (struct range){&v->first_resource, &v->n_resources, limits->n_resources};
	case SECTION_NODES:
		return (struct range){&v->first_node, &v->n_nodes, limits->n_nodes};
	case SECTION_MONITORS:
		return (struct range){&v->first_monitor, &v->n_monitors, limits->n_monitors};
	case SECTION_VOLUMES:
		return (struct range){&v->first_volume, &v->n_volumes, limits->n_volumes};
	case SECTION_FENCES:
	default:
		return (struct range){&v->first_fence, &v->n_fences, limits->n_nodes};
	}
}

unsigned int wire_row_count(enum wire_section type, const struct hb_limits *limits,
			    const struct vector *v)
{
	return type == SECTION_FENCES && !fences_say(v)
		       ? 0
		       : *range_of(type, limits, codec_source(v)).n;
}

/* The first row from `i` on that is wanted, or `n`. */
static unsigned int next_row(const struct hb_rows *only, enum wire_section type, unsigned int i,
			     unsigned int n)
{
	while (only && i < n && !(only->bits[type - SECTION_GROUPS][i / 64] & 1ULL << i % 64))
		i++;
	return i;
}

/* One section of rows, as far as it fits. True when all of them are written. */
static inline bool put_rows(struct codec *c, enum wire_section type, const struct hb_limits *limits,
			    const struct vector *v, struct hb_cursor *cursor)
{
	struct range range = range_of(type, limits, codec_source(v));
	unsigned int n = wire_row_count(type, limits, v);
	unsigned int first = next_row(cursor->only, type, cursor->row, n), i = first;
	struct codec w = *c;
	uint8_t *length;

	cursor->row = (uint16_t)first;
	if (i >= n)
		return true;
	length = wire_section_begin(&w, type);
	codec_put_u16(&w, (uint16_t)(*range.first + i));
	for (; i < n && next_row(cursor->only, type, i, i + 1) == i; i++) {
		struct codec before = w;

		code_row(&w, type, limits, v, i);
		if (w.bad) {
			w = before;
			break;
		}
	}
	if (i == first) /* not one */
		return false;
	wire_section_end(&w, length);
	*c = w;
	cursor->row = (uint16_t)next_row(cursor->only, type, i, n); /* a part has no gap */
	return cursor->row >= n;
}

/* Of a row's intent; NULL: it has none. */
static const struct version *version_of(enum wire_section type, const struct vector *v,
					unsigned int i)
{
	switch ((unsigned int)type) {
	case SECTION_GROUPS:
		return &v->group_intents[i].version;
	case SECTION_NODES:
		return &v->node_intents[i].version;
	case SECTION_MONITORS:
		return &v->monitor_intents[i].version;
	case SECTION_VOLUMES:
		return &v->volume_intents[i].version;
	default:
		return NULL;
	}
}

uint32_t wire_row_hash(enum wire_section type, const struct hb_limits *limits,
		       const struct vector *v, unsigned int i)
{
	/* in rows that begin with the intent: how many bytes of the node's own state follow it */
	static const size_t own[SECTION_END_] = {[SECTION_GROUPS] = 11, [SECTION_VOLUMES] = 22};
	const struct version *version = version_of(type, v, i);
	const struct view *view = &v->head.installed;
	uint8_t row[GROUP_ROW_MAX];
	struct codec w = codec_writer(row, sizeof row);
	size_t from = 0, n;

	code_row(&w, type, limits, v, i);
	n = (size_t)(w.at - row);
	if (version &&
	    !(view->epoch && view->coordinator == v->head.node && version->epoch == view->epoch)) {
		if (type == SECTION_MONITORS)
			n -= version->epoch ? INTENT_BYTES + 8 : 0;
		else
			from = n - own[type];
	}
	return (uint32_t)hash64(HASH64_INIT, row + from, n - from);
}

static inline void get_rows(struct codec *c, enum wire_section type, const struct hb_limits *limits,
			    struct vector *ret)
{
	struct range range = range_of(type, limits, ret);
	unsigned int most, n = 0;

	codec_u16(c, range.first);
	most = *range.first < range.limit ? (unsigned int)range.limit - *range.first : 0;
	for (; n < most && codec_left(c) > 0 && !c->bad; n++)
		code_row(c, type, limits, ret, n);
	codec_check(c, n > 0);
	*range.n = (uint16_t)n;
}

_codec_fast_ void wire_put_rows(struct codec *c, const struct vector *v,
				const struct hb_limits *limits, struct hb_cursor *cursor)
{
	struct codec w = codec_writer(c->at, codec_left(c));

	if (cursor->section < SECTION_GROUPS)
		cursor->section = SECTION_GROUPS;
	while (cursor->section < SECTION_END_ && put_rows(&w, cursor->section, limits, v, cursor)) {
		cursor->section++;
		cursor->row = 0;
	}
	c->at = w.at;
}

_codec_fast_ bool wire_get_rows(const uint8_t *data, size_t n, unsigned int type,
				const struct hb_limits *limits, struct vector *ret)
{
	struct codec r = codec_reader(data, n);

	/* Constants, so that the compiler makes a loop of its own for each kind of rows. */
	if (type == SECTION_GROUPS)
		get_rows(&r, SECTION_GROUPS, limits, ret);
	else if (type == SECTION_RESOURCES)
		get_rows(&r, SECTION_RESOURCES, limits, ret);
	else if (type == SECTION_MONITORS)
		get_rows(&r, SECTION_MONITORS, limits, ret);
	else
		get_rows(&r, type, limits, ret);
	return !r.bad && codec_left(&r) == 0;
}
