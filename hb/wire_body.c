/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The body of a vector's datagram: its origin and its sections (docs/wire.md). Pure. */
#include "hb/internal.h"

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

_codec_fast_ size_t hb_wire_body_encode(const struct vector *v, const struct hb_limits *limits,
					struct hb_cursor *cursor, uint8_t *out, size_t size)
{
	struct codec c = codec_writer(out, size);

	code_origin(&c, codec_source(&v->head), &cursor->part);
	wire_put_head(&c, &v->head, limits, cursor);
	if (c.bad)
		return 0;
	wire_put_rows(&c, v, limits, cursor);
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
	/* The head comes first, or the vector is refused in the end. Types from SECTION_END_ on are
	 * of a newer minor version. */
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
