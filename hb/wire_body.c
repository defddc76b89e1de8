/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The body of a vector's datagram: its origin and its sections (docs/wire.md). Pure. */
#include "hb/internal.h"

#include "include/request.h"
#include "util/hash.h"

/* ---- the sections that every part carries: head, peers, request, answers ---- */

static inline void code_members(struct codec *c, const struct hb_limits *limits, node_mask *mask)
{
	codec_u32(c, mask);
	codec_check(c, wire_members_ok(*mask, limits));
}

/* A view is coordinated by one of its members; one without members is none, or was voided (V6). */
static inline void code_view(struct codec *c, const struct hb_limits *limits, struct view *view)
{
	wire_number(c, &view->epoch);
	code_members(c, limits, &view->members);
	codec_u8(c, &view->coordinator);
	codec_check(c, view->members
			       ? view->epoch != 0 && node_mask_has(view->members, view->coordinator)
			       : wire_node_or_none(view->coordinator, limits));
}

static inline void code_flags(struct codec *c, struct vector_head *head)
{
	struct codec_bits flags = codec_bits(c);

	codec_bit(c, &flags, &head->warm);
	codec_bit(c, &flags, &head->store_failed);
	codec_bit(c, &flags, &head->agreed);
	codec_bit(c, &flags, &head->empty);
	codec_bit(c, &flags, &head->forgetful);
	codec_bit(c, &flags, &head->blank);
	codec_bit(c, &flags, &head->on_disk);
	codec_bit(c, &flags, &head->on_record);
	codec_bits_end(c, &flags);
}

bool wire_says_site(const struct vector_head *head)
{
	return head->site_left || head->on_record || cluster_says_site(&head->cluster) ||
	       head->request.kind == REQUEST_SITE_PROMOTE ||
	       head->request.kind == REQUEST_SITE_DEMOTE;
}

static inline void code_head(struct codec *c, const struct hb_limits *limits,
			     struct vector_head *head)
{
	struct cluster_intent *cluster = &head->cluster;
	bool sites = c->reads ? codec_left(c) != HEAD_OLD_BYTES : wire_says_site(head);

	if (!codec_need(c, sites ? HEAD_BYTES : HEAD_OLD_BYTES))
		return;
	wire_number(c, &head->stamp.us);
	codec_u64(c, &head->config_hash);
	codec_u64(c, &head->safety_hash);
	codec_u64(c, &head->objects_hash);
	codec_u64(c, &head->pending_hash);
	wire_number(c, &head->promised);
	code_view(c, limits, &head->accepted);
	code_view(c, limits, &head->installed);
	code_members(c, limits, &head->wanted);
	code_members(c, limits, &head->quarantined);
	code_members(c, limits, &head->released);
	codec_u16(c, &head->left_out);
	wire_number(c, &head->lease_us);
	wire_number(c, &head->lease_epoch);
	wire_number(c, &head->timeout_us);
	codec_u64(c, &head->ratio_left_us);
	if (sites)
		codec_u16(c, &head->site_left);
	else if (c->reads)
		head->site_left = 0;
	code_cluster_intent(c, cluster, sites);
	codec_check(c, head->ratio_left_us <= RATIO_TIME_MAX_US &&
			       wire_intent_ok(&cluster->version, &cluster->request, limits) &&
			       cluster->mode < CLUSTER_MODE_COUNT_ && cluster->ratio <= RATIO_MAX &&
			       wire_number_ok(cluster->config_generation) &&
			       cluster->site < SITE_ROLE_COUNT_);
	codec_u64(c, &head->intent_digest);
	codec_u64(c, &head->durable_digest);
	codec_u64(c, &head->actual_digest);
	codec_u8(c, &head->mode);
	/* NODE_MODE_UNKNOWN means never heard: nobody says it of itself. */
	codec_check(c, head->mode > NODE_MODE_UNKNOWN && head->mode < NODE_MODE_COUNT_);
	code_flags(c, head);
	codec_check(c, sites || !head->on_record);
}

/* Lean: without the entries, which part 0 has. With many nodes they leave little room for rows. */
static inline void code_peers(struct codec *c, const struct hb_limits *limits,
			      struct vector_head *head, bool lean)
{
	node_mask heard = 0, grant = 0;

	for (unsigned int i = 0; !c->reads && i < head->n_peers; i++) {
		heard |= head->peer[i].heard ? node_bit(i) : 0;
		grant |= head->peer[i].grant ? node_bit(i) : 0;
	}
	codec_u8(c, &head->n_peers);
	code_members(c, limits, &heard);
	code_members(c, limits, &grant);
	codec_check(c, head->n_peers > 0 && head->n_peers <= limits->n_nodes &&
			       (uint64_t)(heard | grant) >> head->n_peers == 0);
	if (c->reads ? codec_left(c) == 0 : lean)
		return;
	for (unsigned int i = 0; !c->bad && i < NODES_MAX && i < head->n_peers; i++) {
		struct peer_entry *p = &head->peer[i];

		if (!codec_need(c, PEER_BYTES))
			return;
		wire_number(c, &p->incarnation);
		wire_number(c, &p->stamp.us);
		codec_u32(c, &p->age_us);
		codec_u32(c, &p->clear_us);
		codec_u8(c, &p->paths);
		if (!c->reads)
			continue;
		p->heard = node_mask_has(heard, i);
		p->grant = node_mask_has(grant, i);
	}
}

static bool may_be_forced(uint8_t kind)
{
	return kind == REQUEST_NODE_STOP || kind == REQUEST_NODE_SHUTDOWN ||
	       kind == REQUEST_NODE_REBOOT || kind == REQUEST_SITE_PROMOTE;
}

/* Below `limit`, or 0 if the request does not name it. */
static void code_operand(struct codec *c, bool named, uint16_t *v, unsigned int limit)
{
	uint16_t none = 0;

	codec_u16(c, named || c->reads ? v : &none);
	codec_check(c, *v < (named ? limit : 1));
}

/* Fields that a request of this kind does not name are sent as 0. */
static void code_request(struct codec *c, const struct hb_limits *limits, struct request *request)
{
	enum about about;
	uint16_t objects;
	bool force; /* in the place of the ratio */

	code_request_id(c, &request->id);
	codec_u8(c, &request->kind);
	codec_u8(c, &request->target);
	about = request_about(request->kind);
	force = may_be_forced(request->kind);
	objects = about == ABOUT_MONITOR  ? limits->n_monitors
		  : about == ABOUT_VOLUME ? limits->n_volumes
					  : limits->n_resources;
	code_operand(c, about == ABOUT_GROUP, &request->group, limits->n_groups);
	code_operand(c, about == ABOUT_RESOURCE || about == ABOUT_MONITOR || about == ABOUT_VOLUME,
		     &request->object, objects);
	/* A ratio or time out of range is for the coordinator to answer (ANSWER_BAD_VALUE). */
	code_operand(c, force || request->kind == REQUEST_RATIO_SET, &request->ratio,
		     force ? 2 : UINT16_MAX + 1);
	codec_u64(c, &request->value);
	/* a person's word about a node is taken where it was said (rule X11): nobody forwards it */
	codec_check(c, wire_request_ok(&request->id, limits) && request->kind != REQUEST_NONE &&
			       request->kind < REQUEST_KIND_COUNT_ &&
			       request->kind != REQUEST_FENCE_CONFIRM &&
			       wire_node_or_none(request->target, limits));
}

static void code_answer(struct codec *c, const struct hb_limits *limits, struct answer *answer)
{
	code_request_id(c, &answer->id);
	codec_u8(c, &answer->code);
	codec_check(c, wire_request_ok(&answer->id, limits) && answer->code < ANSWER_CODE_COUNT_);
}

/* With very many nodes the answers make room for the largest row. */
static unsigned int answers_max(const struct vector_head *head)
{
	size_t used = WIRE_ORIGIN_BYTES + SECTION_BYTES + HEAD_BYTES + SECTION_BYTES +
		      PEERS_FIXED_BYTES + head->n_peers * (size_t)PEER_BYTES + SECTION_BYTES +
		      SECTION_BYTES + ROWS_FIXED_BYTES + GROUP_ROW_MAX;
	size_t n;

	if (head->request.kind != REQUEST_NONE)
		used += SECTION_BYTES + REQUEST_BYTES;
	n = used < HB_BODY_MAX ? (HB_BODY_MAX - used) / ANSWER_BYTES : 0;
	return n < HB_ANSWERS_PER_PART ? (unsigned int)n : HB_ANSWERS_PER_PART;
}

/* Answers that do not fit take turns from one part to the next. */
static void put_answers(struct codec *c, const struct vector_head *head,
			const struct hb_limits *limits, struct hb_cursor *cursor)
{
	unsigned int most = answers_max(head),
		     i = cursor->answer < head->n_answers ? cursor->answer : 0;
	unsigned int end = head->n_answers - i < most ? head->n_answers : i + most;
	uint8_t *section;

	if (i < end) {
		section = wire_section_begin(c, SECTION_ANSWERS);
		for (; i < end; i++)
			code_answer(c, limits, codec_source(&head->answers[i]));
		wire_section_end(c, section);
	}
	if (!c->bad)
		cursor->answer = end < head->n_answers ? (uint8_t)end : 0;
}

static void get_answers(struct codec *c, const struct hb_limits *limits, struct vector_head *ret)
{
	size_t n = codec_left(c) / ANSWER_BYTES;

	codec_check(c, n >= 1 && n <= answers_max(ret) && n <= limits->n_nodes);
	for (size_t i = 0; !c->bad && i < n; i++)
		code_answer(c, limits, &ret->answers[i]);
	ret->n_answers = c->bad ? 0 : (uint8_t)n;
}

/* Head, peers, request and answers from cursor->answer on. */
static _codec_fast_ void wire_put_head(struct codec *c, const struct vector_head *head,
				       const struct hb_limits *limits, struct hb_cursor *cursor)
{
	struct codec w = codec_writer(c->at, codec_left(c));
	struct vector_head *source = codec_source(head);
	uint8_t *section = wire_section_begin(&w, SECTION_HEAD);

	code_head(&w, limits, source);
	wire_section_end(&w, section);
	section = wire_section_begin(&w, SECTION_PEERS);
	code_peers(&w, limits, source, cursor->lean && cursor->part > 0);
	wire_section_end(&w, section);
	if (head->request.kind != REQUEST_NONE) {
		section = wire_section_begin(&w, SECTION_REQUEST);
		code_request(&w, limits, &source->request);
		wire_section_end(&w, section);
	}
	put_answers(&w, head, limits, cursor);
	c->at = w.at;
	c->bad = c->bad || w.bad;
}

/* What names a node must name one that there is, for the sender too. */
static bool fits(const struct vector_head *head, const struct hb_limits *limits)
{
	return wire_members_ok(head->accepted.members | head->installed.members | head->wanted |
				       head->quarantined | head->released,
			       limits) &&
	       wire_node_or_none(head->accepted.coordinator, limits) &&
	       wire_node_or_none(head->installed.coordinator, limits) &&
	       wire_request_ok(&head->cluster.request, limits);
}

static void reduce_view(struct view *view, const struct hb_limits *limits)
{
	view->members &= node_bit(limits->n_nodes) - 1;
	if (view->coordinator >= limits->n_nodes)
		view->coordinator = NODE_NONE;
}

/* A sender with more or fewer nodes: of what it says only those count that are here too (J1). */
static void reduce(struct vector_head *head, const struct hb_limits *limits)
{
	if (limits->n_nodes < NODES_MAX) {
		reduce_view(&head->accepted, limits);
		reduce_view(&head->installed, limits);
	}
	head->wanted = head->quarantined = head->released = 0;
	head->cluster.request.node = NODE_NONE;
}

static bool judge(struct vector_head *head, const struct hb_limits *limits)
{
	const struct hb_limits own = {.n_nodes = head->n_peers};

	if (!fits(head, &own))
		return false;
	if (head->n_peers != limits->n_nodes)
		reduce(head, limits);
	return true;
}

/* Reads one section: head, peers, request or answers. */
static _codec_fast_ bool wire_get_head(const uint8_t *data, size_t n, unsigned int type,
				       const struct hb_limits *limits, struct vector_head *ret)
{
	const struct hb_limits any = {.n_nodes = NODES_MAX};
	struct codec r = codec_reader(data, n);

	switch (type) {
	case SECTION_HEAD:
		code_head(&r, &any, ret);
		break;
	case SECTION_PEERS:
		code_peers(&r, &any, ret, false);
		codec_check(&r, judge(ret, limits));
		break;
	case SECTION_REQUEST:
		code_request(&r, limits, &ret->request);
		break;
	case SECTION_ANSWERS:
	default:
		get_answers(&r, limits, ret);
	}
	return !r.bad && codec_left(&r) == 0;
}

/* ---- the sections of rows: groups, resources, nodes, monitors, fences, volumes ---- */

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

/* How many rows a section has. */
static unsigned int wire_row_count(enum wire_section type, const struct hb_limits *limits,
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

/* A hash of what in row `i` is this node's to tell: its own state, and an intent that it wrote. */
static uint32_t wire_row_hash(enum wire_section type, const struct hb_limits *limits,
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

/* As many rows as fit; advances the cursor. */
static _codec_fast_ void wire_put_rows(struct codec *c, const struct vector *v,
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

/* One section of rows, into the memory that *ret points to. */
static _codec_fast_ bool wire_get_rows(const uint8_t *data, size_t n, unsigned int type,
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

/* ---- the whole body ---- */

/* Each part has room for at least one row of any kind, so that a cursor always advances. */
_Static_assert(HB_BODY_MAX - WIRE_ORIGIN_BYTES - (SECTION_BYTES + HEAD_BYTES) -
			       (SECTION_BYTES + PEERS_FIXED_BYTES + NODES_MAX * PEER_BYTES) -
			       (SECTION_BYTES + REQUEST_BYTES) - (SECTION_BYTES + ANSWER_BYTES) >=
		       SECTION_BYTES + ROWS_FIXED_BYTES + GROUP_ROW_MAX,
	       "the largest head, one answer and one row fit");

static void code_origin(struct codec *c, struct vector_head *head, uint16_t *part)
{
	codec_u8(c, &head->node);
	wire_number(c, &head->incarnation);
	wire_number(c, &head->sequence);
	codec_u16(c, part);
	codec_check(c, head->incarnation > 0 && *part < HB_PARTS_MAX); /* 0: never heard */
}

/* The entries of very many nodes leave no room for this section beside the largest row. */
static size_t macs_bytes(const struct vector_head *head)
{
	if (head->macs.n == 0 || head->n_peers > NODES_MAX / 2)
		return 0;
	return SECTION_BYTES + (size_t)head->macs.n * MAC_LIST_BYTES;
}

static void put_macs(struct codec *c, const struct mac_list *list)
{
	uint8_t *section = wire_section_begin(c, SECTION_MACS);

	for (uint8_t i = 0; i < list->n; i++)
		codec_put_bytes(c, list->mac[i], MAC_LIST_BYTES);
	wire_section_end(c, section);
}

static bool get_macs(const uint8_t *data, size_t n, struct vector_head *ret)
{
	if (n == 0 || n % MAC_LIST_BYTES != 0 || n > sizeof ret->macs.mac)
		return false;
	memcpy(ret->macs.mac, data, n);
	ret->macs.n = (uint8_t)(n / MAC_LIST_BYTES);
	return macs_bytes(ret) > 0;
}

_codec_fast_ size_t hb_wire_body_encode(const struct vector *v, const struct hb_limits *limits,
					struct hb_cursor *cursor, uint8_t *out, size_t size)
{
	size_t reserved = macs_bytes(&v->head);
	struct codec c = codec_writer(out, size > reserved ? size - reserved : 0);

	code_origin(&c, codec_source(&v->head), &cursor->part);
	wire_put_head(&c, &v->head, limits, cursor);
	if (c.bad)
		return 0;
	wire_put_rows(&c, v, limits, cursor);
	if (reserved) {
		c = codec_writer(c.at, reserved);
		put_macs(&c, &v->head.macs);
	}
	if (cursor->section == SECTION_END_)
		*cursor = (struct hb_cursor){.answer = cursor->answer};
	else
		cursor->part++;
	return (size_t)(c.at - out);
}

bool wire_is_lean(const uint8_t *body, size_t n)
{
	struct codec c = codec_reader(body, n);

	(void)codec_take(&c, WIRE_ORIGIN_BYTES + 1);
	(void)codec_take(&c, codec_get_u16(&c));
	return codec_get_u8(&c) == SECTION_PEERS && codec_get_u16(&c) == PEERS_FIXED_BYTES;
}

/* Sections with indexes, which mean other things if the sender has other objects (rule C3). */
static bool is_of_objects(unsigned int type)
{
	return type == SECTION_REQUEST || type == SECTION_GROUPS || type == SECTION_RESOURCES ||
	       type == SECTION_MONITORS || type == SECTION_VOLUMES;
}

static bool get_section(const uint8_t *data, size_t n, unsigned int type,
			const struct hb_limits *limits, struct vector *ret)
{
	if (type == SECTION_MACS)
		return get_macs(data, n, &ret->head);
	/* The head comes first, or the vector is refused in the end. Higher types are of a newer
	 * minor version. */
	if (type >= SECTION_END_ ||
	    (type > SECTION_PEERS && ret->head.n_peers != limits->n_nodes) ||
	    (is_of_objects(type) && ret->head.objects_hash != limits->objects_hash))
		return true;
	return type < SECTION_GROUPS ? wire_get_head(data, n, type, limits, &ret->head)
				     : wire_get_rows(data, n, type, limits, ret);
}

/* Section types ascend: that finds repeated ones, and lets a newer minor version append its own. */
static bool get_sections(struct codec *c, const struct hb_limits *limits, struct vector *ret)
{
	const unsigned int needed = 1U << SECTION_HEAD | 1U << SECTION_PEERS;
	unsigned int last = 0, seen = 0;

	while (codec_left(c) > 0) {
		unsigned int type = codec_get_u8(c);
		size_t n = codec_get_u16(c);
		const uint8_t *data = codec_take(c, n);

		if (!data || type <= last || !get_section(data, n, type, limits, ret))
			return false;
		last = type;
		seen |= type <= SECTION_PEERS ? 1U << type : 0;
	}
	return !c->bad && (seen & needed) == needed;
}

_codec_fast_ bool hb_wire_body_decode(const uint8_t *data, size_t n, const struct hb_limits *limits,
				      struct vector_rows *rows, struct vector *ret)
{
	struct codec c = codec_reader(data, n);
	uint16_t part;

	code_origin(&c, &ret->head, &part);
	if (c.bad || ret->head.node >= limits->n_nodes)
		return false;
	ret->head.request = (struct request){};
	ret->head.n_peers = ret->head.n_answers = 0;
	ret->head.objects_hash = 0;
	ret->head.macs = (struct mac_list){};
	ret->first_group = ret->n_groups = 0;
	ret->first_resource = ret->n_resources = 0;
	ret->first_node = ret->n_nodes = 0;
	ret->first_monitor = ret->n_monitors = 0;
	ret->first_fence = ret->n_fences = 0;
	ret->first_volume = ret->n_volumes = 0;
	ret->group_intents = rows->group_intents;
	ret->group_actuals = rows->group_actuals;
	ret->resource_actuals = rows->resource_actuals;
	ret->node_intents = rows->node_intents;
	ret->monitor_intents = rows->monitor_intents;
	ret->monitor_actuals = rows->monitor_actuals;
	ret->fences = rows->fences;
	ret->volume_intents = rows->volume_intents;
	ret->volume_actuals = rows->volume_actuals;
	return get_sections(&c, limits, ret) && (part > 0 || !wire_is_lean(data, n));
}

/* ---- which rows go to whom ---- */

/*
 * Which rows of a vector go to whom. Each part repeats the head, so with many nodes there is little
 * room for rows beside it, and all rows of all nodes to all nodes are more than they can take in.
 * So who lacks rows gets all; others get what has changed, at once and with the next beats; and all
 * rows go round, a part with each beat, for what was lost all the same. Pure.
 */

enum stage { STAGE_WHOLE, STAGE_CHANGED, STAGE_TURN, STAGE_END_ };

static bool is_empty(const struct hb_rows *rows)
{
	static const struct hb_rows none;

	return memcmp(rows, &none, sizeof none) == 0;
}

static void note_section(struct hb_teller *t, enum wire_section type, const struct vector *v,
			 const struct hb_limits *limits)
{
	unsigned int s = type - SECTION_GROUPS, n = wire_row_count(type, limits, v);

	for (unsigned int i = 0; i < n; i++) {
		uint32_t hash = wire_row_hash(type, limits, v, i);

		if (hash == t->told[s][i])
			continue;
		t->told[s][i] = hash;
		if (t->begun)
			t->changed[t->beat].bits[s][i / 64] |= 1ULL << i % 64;
	}
}

static void note_changes(struct hb_teller *t, const struct vector *v,
			 const struct hb_limits *limits)
{
	const struct vector_head *h = &v->head;
	uint64_t digest =
		hash64_mix(hash64_mix(h->intent_digest, h->actual_digest), h->installed.epoch);

	for (unsigned int type = SECTION_GROUPS; type < SECTION_END_; type++)
		/* no digest covers the fence rows; they are few */
		if (type == SECTION_FENCES || digest != t->digest || !t->begun)
			note_section(t, type, v, limits);
	t->digest = digest;
	t->begun = true;
	t->recent = (struct hb_rows){};
	for (unsigned int b = 0; b < HB_TELL_BEATS; b++)
		for (unsigned int s = 0; s < HB_ROW_SECTIONS; s++)
			for (unsigned int i = 0; i < RESOURCES_MAX / 64; i++)
				t->recent.bits[s][i] |= t->changed[b].bits[s][i];
}

void hb_tell_begin(struct hb_teller *t, const struct vector *v, const struct hb_limits *limits,
		   const struct hb_telling *telling)
{
	/* one part is the least that anybody gets */
	node_mask whole = t->small ? telling->to : telling->to & telling->whole;
	node_mask others = telling->to & ~whole;
	bool changed = false;

	if (others) {
		note_changes(t, v, limits);
		changed = !is_empty(&t->recent);
	}
	t->to[STAGE_WHOLE] = whole;
	t->to[STAGE_CHANGED] = changed ? others : 0;
	t->to[STAGE_TURN] = !changed || telling->beat ? others : 0;
	t->stage = STAGE_WHOLE;
	t->lean = telling->lean;
	t->part = t->n = 0;
	if (!telling->beat)
		return;
	t->beat = (uint8_t)((t->beat + 1) % HB_TELL_BEATS);
	t->changed[t->beat] = (struct hb_rows){};
}

/* The part that was made last ended the stage. */
static bool is_over(struct hb_teller *t)
{
	const struct hb_cursor *c = t->stage == STAGE_TURN ? &t->turn : &t->parts;

	if (t->n == 0)
		return false;
	t->answer = c->answer;
	if (t->stage == STAGE_WHOLE && !c->section)
		t->small = t->n == 1;
	if (t->stage == STAGE_TURN && t->from_start)
		t->small = !c->section;
	return t->stage == STAGE_TURN || !c->section;
}

struct hb_cursor *hb_tell_next(struct hb_teller *t, node_mask *ret_to)
{
	struct hb_cursor *c;

	while (t->stage < STAGE_END_ && (!t->to[t->stage] || is_over(t))) {
		if (t->stage == STAGE_WHOLE)
			t->part = 0; /* the other receivers count parts from here */
		t->stage++;
		t->n = 0;
	}
	if (t->stage == STAGE_END_)
		return NULL;
	c = t->stage == STAGE_TURN ? &t->turn : &t->parts;
	if (t->n == 0 && t->stage != STAGE_TURN)
		*c = (struct hb_cursor){.only = t->stage == STAGE_CHANGED ? &t->recent : NULL};
	if (t->n == 0)
		t->from_start = !c->section;
	c->answer = t->answer;
	c->part = t->part++;
	c->lean = t->lean;
	t->n++;
	*ret_to = t->to[t->stage];
	return c;
}
