/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/ocf/promotion.h"

#include "include/ipc/ocf.h"

#include <stdio.h>
#include <string.h>

#define SCORE_MAX 1000000 /* the numeric value of Pacemaker's score INFINITY */

/* ---- what the core knows ---- */

static bool is_listed(const json_t *object, const char *list, const char *node)
{
	return string_array_contains(field_get_array(object, list), node);
}

json_int_t ocf_view_epoch(const struct ocf_context *ctx)
{
	return field_get_int(ctx->status, "epoch");
}

bool ocf_is_member(const struct ocf_context *ctx, const char *node)
{
	return is_listed(ctx->status, "members", node);
}

const char *ocf_promoted_node(const struct ocf_context *ctx)
{
	return field_get_string(ctx->status, "promoted");
}

bool ocf_is_demoting(const struct ocf_context *ctx, const char *node)
{
	return *node && field_equals(ctx->status, "demoting", node);
}

const char *ocf_promoting_node(const struct ocf_context *ctx)
{
	return field_get_string(ctx->status, "promoting");
}

bool ocf_is_instance_active(const struct ocf_context *ctx, const char *node)
{
	return is_listed(ctx->status, "active", node);
}

const json_t *ocf_core_record(const struct ocf_context *ctx)
{
	const json_t *record = json_object_get(ctx->status, "record");

	return json_is_object(record) ? record : NULL;
}

bool ocf_is_behind(const struct ocf_context *ctx, const char *node)
{
	return ocf_core_record(ctx) && !is_listed(ocf_core_record(ctx), "in_sync", node);
}

bool ocf_is_last_owner(const struct ocf_context *ctx, const char *node)
{
	return field_equals(ocf_core_record(ctx), "last_owner", node);
}

bool ocf_attrs_reach_record(const struct ocf_context *ctx)
{
	const json_t *record = ocf_core_record(ctx);

	return record && !field_get_bool(record, "maybe_stale") &&
	       !log_position_before(attrs_get_sequence(ctx->values),
				    ocf_sequence_from_json(record, "acknowledged"));
}

/* ---- positions (G83, G85) ---- */

#define RECORD_RUNNING	" running "
#define RECORD_FINAL	" final "
#define RECORD_OUTDATED " outdated "

bool ocf_get_position_record(const struct ocf_context *ctx, struct position_record *ret)
{
	const char *text = attrs_get(ctx->values, PERMANENT_ATTR("", ATTR_RECORD));
	size_t n;

	*ret = (struct position_record){0};
	if (!text)
		return false;
	n = strcspn(text, " ");
	(void)snprintf(ret->node, sizeof ret->node, "%.*s", (int)n, text);
	ret->final = strncmp(text + n, RECORD_FINAL, strlen(RECORD_FINAL)) == 0;
	ret->outdated = strncmp(text + n, RECORD_OUTDATED, strlen(RECORD_OUTDATED)) == 0;
	(void)position_parse(text[n] ? strchr(text + n + 1, ' ') : NULL, &ret->position);
	return true;
}

static void store_record_text(json_t *values, const char *text, json_int_t epoch)
{
	const char *before = attrs_get(values, PERMANENT_ATTR("", ATTR_RECORD));

	if (before && strcmp(before, text) == 0)
		return;
	attrs_set(values, PERMANENT_ATTR("", ATTR_RECORD), text, epoch);
	attrs_advance_sequence(values, epoch);
}

void ocf_set_position_record(json_t *values, const char *node, bool final, const char *position,
			     json_int_t epoch)
{
	char text[ATTR_NAME_MAX + sizeof RECORD_RUNNING + POSITION_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%s%s%s", node, final ? RECORD_FINAL : RECORD_RUNNING,
		       position);
	store_record_text(values, text, epoch);
}

void ocf_set_outdated_record(json_t *values, const struct position_record *record, json_int_t epoch)
{
	char text[ATTR_NAME_MAX + sizeof RECORD_OUTDATED + POSITION_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%s" RECORD_OUTDATED "%s", record->node,
		       record->position.text);
	store_record_text(values, text, epoch);
}

static bool get_position(const struct ocf_context *ctx, const char *node, struct position *ret)
{
	return position_parse(attrs_get(ctx->values, TRANSIENT_ATTR(node, ATTR_POSITION)), ret);
}

/*
 * Returns whether all instances are empty, for example after a cache without persistence has
 * restarted.
 */
static bool are_all_instances_empty(const struct ocf_context *ctx)
{
	struct position position;
	const json_t *name;

	field_each (name, ctx->status, "nodes")
		if (!get_position(ctx, json_string_value(name), &position) || !position.empty)
			return false;
	return true;
}

enum data_evidence ocf_get_data_evidence(const struct ocf_context *ctx, const char *node)
{
	struct position_record record;
	struct position position;

	if (!field_get_bool(ctx->status, "checked"))
		return DATA_UNRECORDED;
	if (!get_position(ctx, node, &position))
		return DATA_UNREPORTED;
	if (!ocf_get_position_record(ctx, &record))
		return DATA_UNRECORDED;
	if (record.outdated && strcmp(node, record.node) != 0)
		return DATA_STALE;
	if (position_contains(&position, &record.position))
		return record.final ? DATA_COMPLETE : DATA_VERIFIED;
	if (strcmp(node, record.node) != 0)
		return DATA_STALE;
	if (are_all_instances_empty(ctx))
		return DATA_PRESUMED;
	if (position.empty && !record.position.empty)
		return DATA_STALE;
	return position.unknown || !record.position.n_points ? DATA_PRESUMED : DATA_STALE;
}

static bool is_node_available(const struct ocf_context *ctx, const char *node)
{
	return is_listed(ctx->status, "available", node);
}

const char *ocf_find_unreported_node(const struct ocf_context *ctx)
{
	const json_t *name;

	field_each (name, ctx->status, "nodes") {
		const char *node = json_string_value(name);

		if (node && is_node_available(ctx, node) && !ocf_is_behind(ctx, node) &&
		    ocf_get_data_evidence(ctx, node) == DATA_UNREPORTED)
			return node;
	}
	return NULL;
}

static bool has_newer_data(const struct ocf_context *ctx, const char *node, const char *than)
{
	enum data_evidence evidence = ocf_get_data_evidence(ctx, node);
	struct position a, b;

	if (!get_position(ctx, node, &a) || !get_position(ctx, than, &b))
		return false;
	if (evidence != ocf_get_data_evidence(ctx, than))
		return evidence > ocf_get_data_evidence(ctx, than);
	if (evidence == DATA_UNRECORDED && a.empty != b.empty)
		return b.empty;
	return position_contains(&a, &b) && !position_contains(&b, &a);
}

/* ---- which node may be promoted? (G76, G77) ---- */

/*
 * Stores the node's promotion score in *ret, or returns false if the node has none. A value that is
 * not a number counts as 0.
 */
static bool get_promotion_score(const struct ocf_context *ctx, const char *node, long *ret)
{
	char name[ATTR_NAME_MAX];
	const char *text;

	(void)snprintf(name, sizeof name, SCORE_PREFIX "%s", ctx->resource);
	text = attrs_get(ctx->values, TRANSIENT_ATTR(node, name));
	if (!text)
		text = attrs_get(ctx->values, PERMANENT_ATTR(node, name));
	if (!text)
		return false;
	*ret = strcasecmp(text + (*text == '+'), "INFINITY") == 0 ? SCORE_MAX
								  : strtol(text, NULL, 10);
	return true;
}

bool ocf_has_admin_override(const struct ocf_context *ctx, const char *node)
{
	return field_get_bool(ocf_core_record(ctx), "forced") && !ocf_is_behind(ctx, node) &&
	       !field_get_bool(ocf_core_record(ctx), "maybe_stale");
}

enum promotability ocf_check_promotability(const struct ocf_context *ctx, const char *node)
{
	enum data_evidence evidence = ocf_get_data_evidence(ctx, node);
	const json_t *record = ocf_core_record(ctx);
	long score = 0;

	if (attrs_get(ctx->values, PERMANENT_ATTR(node, ATTR_BANNED)))
		return UNPROMOTABLE_BANNED;
	if (!attrs_get(ctx->values, PERMANENT_ATTR(node, ATTR_UP)))
		return UNPROMOTABLE_STOPPED;
	if (ocf_has_admin_override(ctx, node))
		return PROMOTABLE;
	if (attrs_get(ctx->values, PERMANENT_ATTR("", OCF_ATTR_RESTORED)))
		return UNPROMOTABLE_RESTORED;
	if (ocf_is_behind(ctx, node) && !field_get_bool(record, "maybe_stale"))
		return UNPROMOTABLE_BEHIND;
	/* If the attributes show a primary that the core does not know, its record was lost. */
	if (!ocf_attrs_reach_record(ctx) ||
	    (field_get_bool(record, "unused") && attrs_get_sequence(ctx->values).timeline))
		return UNPROMOTABLE_UNINFORMED;
	if (evidence <= DATA_STALE && !*ocf_promoted_node(ctx))
		return UNPROMOTABLE_POSITION;
	/*
	 * Without a promotion score, the replication position decides. This is needed for the
	 * mariadb agent, which sets a score on only one node.
	 */
	if (!get_promotion_score(ctx, node, &score))
		return evidence >= DATA_PRESUMED ? PROMOTABLE : UNPROMOTABLE_NO_SCORE;
	return score > 0 ? PROMOTABLE : UNPROMOTABLE_LOW_SCORE;
}

static bool has_unmet_prerequisite(const struct ocf_context *ctx, const char *node)
{
	return is_listed(ctx->status, "blocked", node);
}

const char *ocf_find_intact_instance(const struct ocf_context *ctx, const char *node)
{
	const char *primary = ocf_promoted_node(ctx);
	const json_t *name;

	if (strcmp(primary, node) != 0)
		return *primary && !has_unmet_prerequisite(ctx, primary) ? primary : NULL;
	field_each (name, ctx->status, "nodes") {
		const char *other = json_string_value(name);

		if (other && strcmp(other, node) != 0 && ocf_is_instance_active(ctx, other) &&
		    is_node_available(ctx, other) && !has_unmet_prerequisite(ctx, other))
			return other;
	}
	return NULL;
}

/*
 * Returns whether the node could be promoted and the coordinator could assign the group to it. A
 * node that fails this test will not be promoted, so callers must not wait for it.
 */
static bool is_promotion_candidate(const struct ocf_context *ctx, const char *node,
				   bool include_blocked)
{
	return ocf_is_instance_active(ctx, node) && is_node_available(ctx, node) &&
	       (include_blocked || !has_unmet_prerequisite(ctx, node)) &&
	       ocf_check_promotability(ctx, node) == PROMOTABLE;
}

const char *ocf_find_newer_candidate(const struct ocf_context *ctx, const char *node)
{
	const json_t *name;

	if (ocf_has_admin_override(ctx, node))
		return NULL;
	field_each (name, ctx->status, "nodes") {
		const char *other = json_string_value(name);

		if (other && is_promotion_candidate(ctx, other, true) &&
		    has_newer_data(ctx, other, node))
			return other;
	}
	return NULL;
}

const char *ocf_find_better_candidate(const struct ocf_context *ctx, const char *node, bool failed,
				      bool include_blocked)
{
	const char *best = NULL;
	const json_t *name;
	long best_score = 0;

	if (ocf_has_admin_override(ctx, node))
		return NULL;
	if (!failed)
		(void)get_promotion_score(ctx, node, &best_score);
	field_each (name, ctx->status, "nodes") {
		const char *other = json_string_value(name);
		long score = 0;

		if (other && strcmp(other, node) != 0 &&
		    is_promotion_candidate(ctx, other, include_blocked) &&
		    !ocf_find_newer_candidate(ctx, other) &&
		    get_promotion_score(ctx, other, &score) && score > best_score) {
			best = other;
			best_score = score;
		}
	}
	return best;
}
