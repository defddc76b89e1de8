/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs the replication check of a promotable clone, and maintains the attributes that hold
 * positions (G82 to G86). agent/drivers/ocf/promotion.c compares the positions.
 */
#include "agent/drivers/ocf/io.h"
#include "lib/util/time.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* How long a connected replica may lag behind the recorded position and still count as in sync. */
#define LAG_TOLERANCE_US (3 * USEC_PER_SEC)

static void set_attr(struct ocf *o, const struct attr_name *name, const char *text)
{
	attrs_set(o->values, name, text, ocf_view_epoch(OCF_CONTEXT(o)));
}

bool replication_is_silent(const struct ocf *o)
{
	return o->check && field_get_int(o->step_state, "silent_us");
}

void replication_set_silent(struct ocf *o, uint64_t since_us)
{
	if (replication_is_silent(o) == (since_us != 0))
		return;
	(void)json_object_set_new(o->step_state, "silent_us", json_integer((json_int_t)since_us));
	/* Save at once, because holdfastd may abort this process while it waits for an answer. */
	if (ocf_save_step_state(o) < 0)
		(void)fprintf(stderr, "%s, ignoring\n", o->errmsg);
}

bool replication_read_position(struct ocf *o)
{
	uint64_t began_us = ocf_io_now_us();
	char text[POSITION_TEXT_SIZE];
	int r = ocf_io_run_check(o, text);

	replication_set_silent(o, r == -ETIME ? began_us : 0);
	if (!position_parse(r < 0 ? NULL : text, &o->position) && r >= 0)
		r = ocf_set_error(o, -EINVAL, "the replication check printed no valid position");
	o->check_error[0] = '\0';
	if (r < 0)
		memcpy(o->check_error, o->errmsg, sizeof o->check_error);
	return r >= 0;
}

/* ---- on the primary ---- */

static void write_record(struct ocf *o, bool final)
{
	/*
	 * If the replication check has failed, record the position as unknown. No replica can match
	 * that position, so all replicas become stale.
	 */
	const char *position = *o->check_error ? POSITION_UNKNOWN : o->position.text;
	json_int_t epoch = ocf_view_epoch(OCF_CONTEXT(o));
	struct position_record last;

	if (ocf_get_position_record(OCF_CONTEXT(o), &last) && strcmp(last.node, o->self) == 0 &&
	    position_returned_to_history(&o->position, &last.position))
		ocf_set_outdated_record(o->values, &last, epoch);
	else
		ocf_set_position_record(o->values, o->self, final, position, epoch);
}

int replication_record_position(struct ocf *o, const void *)
{
	write_record(o, false);
	return 0;
}

int replication_mark_record_outdated(struct ocf *o, const void *)
{
	struct position_record record;

	if (!ocf_get_position_record(OCF_CONTEXT(o), &record))
		write_record(o, false);
	else if (strcmp(record.node, o->self) == 0)
		ocf_set_outdated_record(o->values, &record, ocf_view_epoch(OCF_CONTEXT(o)));
	return 0;
}

/* The sequence number is unique to a promotion, because each promotion advances it. */
static void write_promotion_id(struct ocf *o)
{
	struct log_position sequence = attrs_get_sequence(o->values);
	char text[48];

	(void)snprintf(text, sizeof text, "%" PRIu32 ".%" PRIu64, sequence.timeline, sequence.lsn);
	set_attr(o, PERMANENT_ATTR("", ATTR_PROMOTION), text);
}

int replication_record_promotion(struct ocf *o, const void *)
{
	const json_t *name;
	size_t i;

	write_promotion_id(o);
	set_attr(o, PERMANENT_ATTR("", OCF_ATTR_RESTORED), NULL);
	if (!o->check) {
		/*
		 * No replication check is configured, so delete the position record. It would be
		 * out of date if a check were configured again later.
		 */
		set_attr(o, PERMANENT_ATTR("", ATTR_RECORD), NULL);
		return 0;
	}
	discarded_mark_former_primary(o);
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);

		set_attr(o, TRANSIENT_ATTR(node, ATTR_POSITION), NULL);
		set_attr(o, TRANSIENT_ATTR(node, ATTR_LAGGING), NULL);
	}
	write_record(o, false);
	return 0;
}

int replication_record_demotion(struct ocf *o, const void *)
{
	struct position_record record;

	/* If the next primary has already written its position record, do not overwrite it. */
	if (ocf_get_position_record(OCF_CONTEXT(o), &record) && strcmp(record.node, o->self) == 0 &&
	    !position_went_back(&o->position, &record.position))
		write_record(o, !field_get_bool(o->step_state, "promoted"));
	return 0;
}

bool replication_primary_went_back(const struct ocf *o)
{
	struct position_record record;

	return ocf_get_position_record(OCF_CONTEXT(o), &record) &&
	       strcmp(record.node, o->self) == 0 &&
	       position_went_back(&o->position, &record.position);
}

bool replication_record_is_urgent(const struct ocf *o)
{
	struct position_record record;
	const json_t *name;
	size_t i;

	json_array_foreach (o->nodes, i, name)
		if (attrs_get(o->values, TRANSIENT_ATTR(json_string_value(name), ATTR_LAGGING)) ||
		    ocf_is_behind(OCF_CONTEXT(o), json_string_value(name)))
			return true;
	return !ocf_get_position_record(OCF_CONTEXT(o), &record) || record.outdated ||
	       record.position.empty != o->position.empty ||
	       !position_contains(&o->position, &record.position);
}

/* ---- on a replica, while another node is promoted ---- */

int replication_verify_replica(struct ocf *o, const char *primary)
{
	struct position_record record;
	/*
	 * Read the position record before running the check. In the opposite order, the record
	 * could include writes that the replica has had no time to receive.
	 */
	bool recorded = ocf_get_position_record(OCF_CONTEXT(o), &record) &&
			strcmp(record.node, primary) == 0 && record.position.n_points;
	uint64_t verified_us = (uint64_t)field_get_int(o->step_state, "verified_us");

	o->verified = false;
	if (!replication_read_position(o))
		return -EIO;
	if (!o->position.link_up)
		return ocf_set_error(o, -ENOLINK, "not in sync: replication from node %s is down",
				     primary);
	if (!recorded || record.outdated)
		return ocf_set_error(o, -ENODATA,
				     "not in sync: the replication position of node %s is unknown",
				     primary);
	o->verified = position_contains(&o->position, &record.position);
	if (o->verified) {
		(void)json_object_set_new(o->step_state, "verified_us",
					  json_integer((json_int_t)ocf_io_now_us()));
		return 0;
	}
	if (verified_us && ocf_io_now_us() - verified_us < LAG_TOLERANCE_US &&
	    !ocf_is_behind(OCF_CONTEXT(o), o->self))
		return 0;
	return ocf_set_error(o, -ESTALE, "not in sync: the replica lags behind node %s", primary);
}

int replication_publish_sync_state(struct ocf *o, const void *)
{
	set_attr(o, TRANSIENT_ATTR(o->self, ATTR_POSITION), NULL);
	set_attr(o, TRANSIENT_ATTR(o->self, ATTR_LAGGING), o->verified ? NULL : "1");
	return 0;
}

/* ---- on every instance, while no node is promoted ---- */

bool replication_may_have_missed_record(const struct ocf *o)
{
	struct position_record record;

	return ocf_get_position_record(OCF_CONTEXT(o), &record) && !record.final &&
	       !ocf_is_member(OCF_CONTEXT(o), record.node) &&
	       !field_get_int(o->step_state, "verified_us");
}

int replication_publish_position(struct ocf *o, const void *)
{
	bool usable = !*o->check_error && !replication_may_have_missed_record(o);

	set_attr(o, TRANSIENT_ATTR(o->self, ATTR_POSITION),
		 usable ? o->position.text : POSITION_NONE);
	return 0;
}

bool replication_is_catching_up(const struct ocf *o)
{
	struct position_record record;

	return ocf_get_position_record(OCF_CONTEXT(o), &record) && record.final &&
	       record.position.n_points && ocf_is_instance_active(OCF_CONTEXT(o), record.node) &&
	       o->position.link_up && !position_contains(&o->position, &record.position);
}
