/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Executes one step on the local instance of a clone, as requested by holdfastd (G73 to G89). The
 * state that is saved between steps has these keys:
 *
 *   promoted       the agent was told to promote, and has not demoted since
 *   fell           stopped while promoted, and no node has been promoted since
 *   promoted_one   the promoted node, as last notified to the agent
 *   promotion      the identifier of the last promotion that was notified
 *   active         the nodes with a running instance, as last notified
 *   last_promoted  the last promoted node since this instance started
 *   monitored_us   time of the last successful monitor action
 *   outranked_us   since when another node has had a greater score
 *   agreed         hash of the attributes as last replicated to all members
 *   current_epoch  the epoch in which the attributes were last replicated
 *   notifying      the notifications about a change of the promoted node are incomplete
 *   verified_us    when the replication check last showed this replica to be in sync
 *   storage_full   a member that could not write its state directory at the last replication
 *   silent_us      since when the instance has not answered; 0 if it answers
 *   awaited        the last reconciliation has waited for a silent instance, and got an answer
 *   killed         why the instance was killed, until its stop has reported that
 */
#include "agent/drivers/ocf/io.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* The maximum number of attempts of a start or promotion that waits for other nodes. */
#define TRIES 20
/* For how many of its attempts a promotion waits for the replication positions of other nodes. */
#define POSITION_TRIES 14
#define PAUSE_US       (500 * USEC_PER_MSEC)
/* How long to wait for a node with a higher promotion score to meet its prerequisites. */
#define OUTRANKED_US (5 * USEC_PER_SEC)
/* How long a replica remains promotable while neither the primary nor its node answers. */
#define PRIMARY_SILENT_US (30 * USEC_PER_SEC)

enum {
	AGENT_OK = 0,
	AGENT_FAILED = 1,
	AGENT_STOPPED = 7,
	AGENT_PROMOTED = 8,
	AGENT_DEGRADED = 190,
	AGENT_DEGRADED_PROMOTED = 191
};

static int report_result(const struct ocf *o, int code)
{
	const char *known = getenv(OCF_ENV_WAIT_REASON);

	/* Do not repeat an unchanged reason, which would reach the journal once a second. */
	if (code >= RECONCILE_NO_PROMOTION && known && strcmp(known, o->errmsg) == 0)
		return RECONCILE_UNKNOWN;
	ocf_io_report_reason(o->errmsg);
	return code;
}

static void set_step_state(struct ocf *o, const char *name, json_t *value)
{
	(void)json_object_set_new(o->step_state, name, value);
}

static uint64_t elapsed_since_saved_us(const struct ocf *o, const char *name)
{
	return ocf_io_now_us() - (uint64_t)field_get_int(o->step_state, name);
}

static const char *get_local_attr(const struct ocf *o, const char *name)
{
	return attrs_get(o->values, PERMANENT_ATTR(o->self, name));
}

/* ---- the agent ---- */

static int run_monitor_action(struct ocf *o)
{
	int code = ocf_run_agent(o, "monitor");

	return code == AGENT_DEGRADED		 ? AGENT_OK
	       : code == AGENT_DEGRADED_PROMOTED ? AGENT_PROMOTED
						 : code;
}

/* Converts the result of the agent's monitor action to this program's exit status. */
static int monitor_result_to_exit_status(struct ocf *o, int code, int expected)
{
	if (code == expected)
		return AGENT_OK;
	if (code != AGENT_OK && code != AGENT_PROMOTED)
		return code < RECONCILE_NO_PROMOTION ? code : AGENT_FAILED;
	return report_result(
		o,
		ocf_set_error(o, AGENT_FAILED, "the resource agent reports that the instance is %s",
			      code == AGENT_OK ? "not promoted" : "unexpectedly promoted"));
}

static void run_optional_hook(struct ocf *o, const char *occasion)
{
	if (ocf_io_run_hook(o, occasion) < 0)
		(void)fprintf(stderr, "%s: %s, ignoring\n", occasion, o->errmsg);
}

/* ---- attributes ---- */

static json_int_t hash_attributes(const struct ocf *o)
{
	_cleanup_free_ char *text = attrs_to_string(o->values);

	return text ? (json_int_t)(hash64(0, text, strlen(text)) >> 1) : 0;
}

static bool all_members_answered(const struct ocf *o)
{
	return json_object_size(o->answers) ==
	       json_array_size(field_get_array(o->status, "members"));
}

static bool was_replicated_in_view(const struct ocf *o)
{
	return ocf_view_epoch(OCF_CONTEXT(o)) &&
	       field_get_int(o->step_state, "current_epoch") == ocf_view_epoch(OCF_CONTEXT(o));
}

/* Saves the outcome of a replication in the step state, and returns its result `r`. */
static int finish_replication(struct ocf *o, int r)
{
	const char *node;
	json_t *storage;

	(void)json_object_del(o->step_state, "storage_full");
	json_object_foreach (o->answers, node, storage)
		if (json_integer_value(storage) != STORAGE_DURABLE)
			set_step_state(o, "storage_full", json_string(node));
	set_step_state(o, "agreed",
		       json_integer(r >= 0 && all_members_answered(o) ? hash_attributes(o) : 0));
	if (r < 0)
		attr_sync_load_local(o); /* discard the change, which was not replicated */
	else
		set_step_state(o, "current_epoch", json_integer(ocf_view_epoch(OCF_CONTEXT(o))));
	return r;
}

static int replicate_attrs(struct ocf *o, change_fn *change)
{
	return finish_replication(o, attr_sync_replicate(o, change, NULL));
}

/* Whether the core's record names a newer state, or on the primary an older one (G72). */
static bool differs_from_core_record(const struct ocf *o)
{
	struct log_position published =
		ocf_sequence_from_json(ocf_core_record(OCF_CONTEXT(o)), "acknowledged");

	return o->promotable && (!ocf_attrs_reach_record(OCF_CONTEXT(o)) ||
				 (ocf_is_last_owner(OCF_CONTEXT(o), o->self) &&
				  log_position_before(published, attrs_get_sequence(o->values))));
}

/*
 * Applies `change`, if given, and replicates the attributes. Other nodes are contacted only if the
 * view or the attributes have changed.
 */
static int replicate_attrs_if_changed(struct ocf *o, change_fn *change)
{
	attr_sync_load_local(o);
	attr_sync_forget_absent_nodes(o); /* The wait for an owner ends without a new view. */
	if (change)
		(void)change(o, NULL);
	if (was_replicated_in_view(o) && !differs_from_core_record(o) &&
	    hash_attributes(o) == field_get_int(o->step_state, "agreed"))
		return 0;
	return replicate_attrs(o, change);
}

/*
 * Like replicate_attrs_if_changed(), but stores the change locally before replicating it. The
 * primary uses this for changes that can only prevent promotions, which are safe without a quorum.
 * Even if the replication fails or is aborted, other nodes see the change when they next contact
 * this node.
 */
static int replicate_restriction(struct ocf *o, change_fn *change)
{
	if (attr_sync_update_local(o, change, NULL) < 0)
		return replicate_attrs(o, change);
	return replicate_attrs_if_changed(o, change);
}

static int record_instance_stopped(struct ocf *o, const void *)
{
	if (get_local_attr(o, ATTR_UP))
		attrs_clear_transient(o->values, o->self, ocf_view_epoch(OCF_CONTEXT(o)));
	return 0;
}

/*
 * Records in the attributes that the local instance is being started. Fails with -EAGAIN while
 * another instance still replicates from the local one, because that replica could copy incomplete
 * data from the restarting instance (G79).
 */
static int record_instance_started(struct ocf *o, const void *)
{
	const char *promoted = o->promotable ? ocf_promoted_node(OCF_CONTEXT(o)) : "";
	const json_t *name;
	size_t i;

	attrs_clear_transient(o->values, o->self, ocf_view_epoch(OCF_CONTEXT(o)));
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		const char *follows = attrs_get(o->values, TRANSIENT_ATTR(node, ATTR_FOLLOWS));

		if (follows && strcmp(follows, o->self) == 0)
			return ocf_set_error(o, -EAGAIN,
					     "node %s still replicates from this instance", node);
	}
	if (*promoted)
		attrs_set(o->values, TRANSIENT_ATTR(o->self, ATTR_FOLLOWS), promoted,
			  ocf_view_epoch(OCF_CONTEXT(o)));
	attrs_set(o->values, PERMANENT_ATTR(o->self, ATTR_UP), "1", ocf_view_epoch(OCF_CONTEXT(o)));
	return 0;
}

/*
 * On the primary: makes the sequence number high enough for replicas to join with it (G75). Also
 * deletes the mark of a restored node, which has left the in-sync set while it was absent (BK8).
 */
static int admit_replicas(struct ocf *o, const void *)
{
	const struct ocf_context *context = OCF_CONTEXT(o);

	if (!ocf_is_last_owner(context, o->self) ||
	    strcmp(ocf_promoted_node(context), o->self) != 0)
		return 0;
	attrs_set(o->values, PERMANENT_ATTR("", OCF_ATTR_RESTORED), NULL, ocf_view_epoch(context));
	if (log_position_before(attrs_get_sequence(o->values),
				ocf_sequence_from_json(ocf_core_record(context), "required")))
		attrs_advance_sequence(o->values, ocf_view_epoch(context));
	return 0;
}

/*
 * Starts a new generation of the attributes (the key "era"), which supersedes all earlier ones
 * (G78). The number is based on the wall clock, so that it also exceeds the generations that absent
 * nodes hold.
 */
static int begin_attribute_generation(struct ocf *o, const void *)
{
	json_int_t next = field_get_int(o->values, "era") + 1;
	json_int_t now = (json_int_t)(clock_wall_us() / USEC_PER_SEC);

	(void)json_object_set_new(o->values, "era", json_integer(now > next ? now : next));
	return 0;
}

/*
 * Asks the core to add this replica to the in-sync set. This requires that the node it replicates
 * from is still the primary, and that no node has marked this instance as down.
 */
static void join_in_sync_set(struct ocf *o, struct log_position sequence)
{
	const char *promoted = ocf_promoted_node(OCF_CONTEXT(o));

	if (ocf_is_behind(OCF_CONTEXT(o), o->self) && *promoted &&
	    field_equals(o->step_state, "promoted_one", promoted) && get_local_attr(o, ATTR_UP))
		attr_sync_report_verified(o, sequence);
}

/* ---- may this instance be promoted? ---- */

/*
 * Returns whether the group was moved deliberately, which is assumed if the previously promoted
 * node is healthy. Promotion scores do not apply then (G77).
 */
static bool group_was_moved_deliberately(const struct ocf *o)
{
	const char *last = field_get_string(o->step_state, "last_promoted");

	return *last && !field_get_bool(o->step_state, "fell") &&
	       ocf_is_member(OCF_CONTEXT(o), last) &&
	       !string_array_contains(field_get_array(o->status, "failed_on"), last);
}

static bool better_candidate_exists(struct ocf *o, bool include_blocked)
{
	bool failed = field_get_bool(o->step_state, "fell");
	const char *better = *ocf_promoted_node(OCF_CONTEXT(o)) || group_was_moved_deliberately(o)
				     ? NULL
				     : ocf_find_better_candidate(OCF_CONTEXT(o), o->self, failed,
								 include_blocked);

	if (better && failed)
		(void)ocf_set_error(
			o, 0, "the promoted instance has failed, and %s can be promoted", better);
	else if (better)
		(void)ocf_set_error(o, 0, "the resource agent gives %s a higher promotion score",
				    better);
	return better;
}

static bool newer_candidate_exists(struct ocf *o)
{
	const char *newer = ocf_find_newer_candidate(OCF_CONTEXT(o), o->self);

	if (newer)
		(void)ocf_set_error(o, 0, "node %s has a more recent replication position", newer);
	return newer;
}

static void describe_stale_position(struct ocf *o)
{
	struct position_record record;

	(void)ocf_get_position_record(OCF_CONTEXT(o), &record);
	if (*o->check_error)
		(void)ocf_set_error(o, 0, "%s", o->check_error);
	else if (record.outdated)
		(void)ocf_set_error(
			o, 0, "data may lack writes that node %s acknowledged but did not record",
			record.node);
	else if (replication_may_have_missed_record(o) || o->position.unknown)
		(void)ocf_set_error(
			o, 0, "replica restarted and may lack writes that node %s acknowledged",
			record.node);
	else
		(void)ocf_set_error(
			o, 0, "the replica is stale: it lacks writes that node %s acknowledged",
			record.node);
}

static enum promotability check_local_promotability(struct ocf *o)
{
	static const char *const reasons[] = {
		[UNPROMOTABLE_BANNED] = "banned by its resource agent, see holdfast-ocf(8)",
		[UNPROMOTABLE_STOPPED] =
			"the instance is being restarted because its node had left the cluster",
		[UNPROMOTABLE_RESTORED] =
			"restored from a backup and may be stale; see holdfast-ocf promote",
		[UNPROMOTABLE_NO_SCORE] = "waiting for the resource agent to set a promotion score",
		[UNPROMOTABLE_LOW_SCORE] =
			"the resource agent does not allow promotion; the data may be stale"};
	enum promotability state;

	/* New attributes arrive before the core learns their number, so read them last. */
	attr_sync_load_local(o);
	state = ocf_check_promotability(OCF_CONTEXT(o), o->self);
	if (state == UNPROMOTABLE_BEHIND || state == UNPROMOTABLE_UNINFORMED)
		(void)attr_sync_describe_missing_state(o);
	else if (state == UNPROMOTABLE_POSITION)
		describe_stale_position(o);
	else if (state != PROMOTABLE)
		(void)ocf_set_error(o, 0, "%s", reasons[state]);
	return state;
}

/*
 * Publishes the local position while no node is promoted (G85). Agents stop replicating when they
 * are notified of a demotion, so that notification is delayed until the former primary's last
 * writes have arrived (G86).
 */
static int publish_position(struct ocf *o)
{
	(void)replication_read_position(o);
	if (!replication_is_catching_up(o) && ocf_send_missed_notifications(o))
		(void)replication_read_position(o);
	return replicate_attrs_if_changed(o, replication_publish_position);
}

/*
 * Publishes the local replication position, and checks that the other nodes' positions are known
 * well enough to decide on a promotion (G85). Returns 0, or -EAGAIN if the caller must retry.
 */
static int collect_positions(struct ocf *o)
{
	struct position_record record;
	enum data_evidence evidence;
	const char *awaited;

	if (publish_position(o) < 0)
		return -EAGAIN;
	evidence = ocf_get_data_evidence(OCF_CONTEXT(o), o->self);
	if (evidence == DATA_COMPLETE || ocf_has_admin_override(OCF_CONTEXT(o), o->self))
		return 0;
	if (replication_is_catching_up(o))
		return ocf_set_error(
			o, -EAGAIN,
			"the replica has not yet received the last writes of the former primary");
	if (evidence == DATA_STALE)
		return 0;
	/*
	 * Wait for the demoted primary's node, which may be the only one that knows the primary's
	 * final position.
	 */
	if (ocf_get_position_record(OCF_CONTEXT(o), &record) &&
	    ocf_is_member(OCF_CONTEXT(o), record.node) && !json_object_get(o->answers, record.node))
		return ocf_set_error(o, -EAGAIN, "cannot query the replication position of node %s",
				     record.node);
	awaited = ocf_find_unreported_node(OCF_CONTEXT(o));
	if (awaited &&
	    (o->attempt < POSITION_TRIES ||
	     (evidence == DATA_PRESUMED && ocf_is_instance_active(OCF_CONTEXT(o), awaited))))
		return ocf_set_error(o, -EAGAIN, "waiting for the replication position of node %s",
				     awaited);
	return 0;
}

/*
 * Checks, using the attributes of all members, that this node may be promoted (G76). Returns 0 if
 * it may, -EAGAIN if that is not decided yet, or another -errno.
 */
static int check_promotion_allowed(struct ocf *o)
{
	int r = replicate_attrs(o, NULL);
	const char *chosen;
	enum promotability state;

	if (r < 0)
		return r == -ESTALE ? r : -EAGAIN;
	if (o->check && collect_positions(o) < 0)
		return -EAGAIN;
	state = check_local_promotability(o);
	if ((state != PROMOTABLE && state != UNPROMOTABLE_NO_SCORE) || newer_candidate_exists(o) ||
	    better_candidate_exists(o, false))
		return -EPERM;
	(void)ocf_send_missed_notifications(o);
	if (state == PROMOTABLE)
		return 0;
	chosen = ocf_find_better_candidate(OCF_CONTEXT(o), o->self, true, true);
	if (chosen)
		return ocf_set_error(o, -EPERM, "the resource agent has chosen %s for promotion",
				     chosen);
	return run_monitor_action(o) == AGENT_OK ? -EAGAIN : -EPERM;
}

static int try_record_start_on_members(struct ocf *o)
{
	int r = replicate_attrs(o, record_instance_started);

	return !o->promotable ? 0 : r < 0 && r != -ESTALE ? -EAGAIN : r;
}

static int retry_while_eagain(struct ocf *o, int (*attempt)(struct ocf *o))
{
	for (o->attempt = 0;; o->attempt++) {
		int r = attempt(o);

		if (r != -EAGAIN || o->attempt + 1 == TRIES)
			return r;
		ocf_io_sleep(PAUSE_US);
	}
}

/* ---- start, stop, promote and demote ---- */

/*
 * Demotes the local instance. A service that is stopped afterwards counts as demoted, because some
 * agents demote that way. If `records` is true, the replication position is recorded twice: before
 * the demotion, in case it fails, and afterwards, when no more writes can follow (G86).
 */
static int demote_and_record(struct ocf *o, bool records)
{
	bool promoted = field_get_bool(o->step_state, "promoted");
	int code = AGENT_OK;

	if (records && replication_read_position(o))
		(void)replicate_restriction(o, replication_record_demotion);
	if (promoted) {
		ocf_notify_local_action(o, "pre", "demote");
		code = ocf_run_local_action(o, "demote");
	}
	if (code != AGENT_OK)
		return code;
	code = run_monitor_action(o);
	if (code != AGENT_STOPPED && code != AGENT_OK)
		return monitor_result_to_exit_status(o, code, AGENT_OK);
	set_step_state(o, "promoted", json_false());
	set_step_state(o, "monitored_us", json_integer(0));
	/*
	 * Skip the post-demote notification if the service has stopped or was never promoted. In
	 * the second case, it would make the agent stop replicating.
	 */
	if (code != AGENT_OK || !promoted)
		return AGENT_OK;
	if (records) {
		(void)replication_read_position(o);
		(void)replicate_restriction(o, replication_record_demotion);
	}
	ocf_notify_local_action(o, "post", "demote");
	return AGENT_OK;
}

/*
 * Demotes the local instance. A node that has lost its lease skips recording the position, because
 * the demotion must finish before the watchdog expires.
 */
static int demote_instance(struct ocf *o)
{
	return demote_and_record(o, o->check && field_get_bool(o->step_state, "promoted") &&
					    ocf_view_epoch(OCF_CONTEXT(o)) &&
					    ocf_is_last_owner(OCF_CONTEXT(o), o->self));
}

static int start_instance(struct ocf *o)
{
	int code;

	if (ocf_io_run_hook(o, "before-start") < 0 ||
	    retry_while_eagain(o, try_record_start_on_members) < 0 || discarded_keep(o, false) < 0)
		return report_result(o, AGENT_FAILED);
	(void)json_object_del(o->step_state, "last_promoted");
	(void)ocf_record_promotion_id(o);
	ocf_record_notified_state(o);
	code = ocf_run_local_action(o, "start");
	if (code != AGENT_OK)
		return code;
	run_optional_hook(o, "after-start");
	if (discarded_keep(o, true) < 0)
		return report_result(o, AGENT_FAILED);
	ocf_notify_local_action(o, "post", "start");
	code = run_monitor_action(o);
	if (code != AGENT_PROMOTED || !o->promotable)
		return monitor_result_to_exit_status(o, code, AGENT_OK);
	/* The service was already running as a primary before Holdfast started it. */
	set_step_state(o, "promoted", json_true());
	return demote_and_record(o, false);
}

static int stop_instance(struct ocf *o)
{
	bool promoted = field_get_bool(o->step_state, "promoted");
	int code;

	/*
	 * Skip the pre-stop notification for a promoted instance, because a failover may be waiting
	 * for the stop.
	 */
	if (!promoted)
		ocf_notify_local_action(o, "pre", "stop");
	code = ocf_run_local_action(o, "stop");
	/* A kill proves nothing. The agent must still confirm that the instance is gone (G89). */
	if (code != AGENT_OK && o->killed)
		code = ocf_run_local_action(o, "stop");
	if (code != AGENT_OK)
		return code;
	if (json_object_get(o->step_state, "killed"))
		ocf_io_report_reason(field_get_string(o->step_state, "killed"));
	(void)json_object_del(o->step_state, "killed");
	(void)json_object_del(o->step_state, "awaited");
	replication_set_silent(o, 0);
	/*
	 * Record that the instance no longer replicates. If recording fails, the next periodic
	 * check tries again.
	 */
	(void)ocf_record_followed_node(o, "");
	if (promoted)
		set_step_state(o, "fell", json_true());
	set_step_state(o, "promoted", json_false());
	return AGENT_OK;
}

static int try_record_promotion(struct ocf *o)
{
	int r;

	/*
	 * Do not record the promotion if the server has just died. Its position would be recorded
	 * as unknown, which would make all replicas stale.
	 */
	if (o->check && !replication_read_position(o) && run_monitor_action(o) != AGENT_PROMOTED)
		return -EIO;
	/* With a check, the replicas must first show that they follow this node (G84). */
	r = attr_sync_commit(o, o->check, replication_record_promotion, NULL);
	return finish_replication(o, r) < 0 ? -EAGAIN : 0;
}

static int try_begin_attribute_generation(struct ocf *o)
{
	return replicate_attrs(o, begin_attribute_generation) < 0 ? -EAGAIN : 0;
}

static int promote_instance(struct ocf *o)
{
	int code, r;

	if (ocf_has_admin_override(OCF_CONTEXT(o), o->self) &&
	    retry_while_eagain(o, try_begin_attribute_generation) < 0)
		return report_result(o, OCF_PROMOTION_REFUSED);
	if (retry_while_eagain(o, check_promotion_allowed) < 0)
		return report_result(o, OCF_PROMOTION_REFUSED);
	ocf_notify_local_action(o, "pre", "promote");
	set_step_state(o, "promoted", json_true());
	if (ocf_save_step_state(o) < 0)
		return report_result(o, AGENT_FAILED);
	/* The core has the last word. The node's lease may have expired meanwhile (G42, G76). */
	ocf_refresh_status(o);
	if (!field_get_bool(ocf_core_record(OCF_CONTEXT(o)), "may_promote"))
		return report_result(o, ocf_set_error(o, OCF_PROMOTION_REFUSED,
						      "%s before the promotion",
						      ocf_view_epoch(OCF_CONTEXT(o))
							      ? "the replication state changed"
							      : "the node lost quorum"));
	code = ocf_run_local_action(o, "promote");
	if (code != AGENT_OK)
		return code;
	run_optional_hook(o, "after-promote");
	ocf_notify_local_action(o, "post", "promote");
	r = retry_while_eagain(o, try_record_promotion);
	if (r < 0)
		return report_result(o, r == -EAGAIN ? OCF_PROMOTION_REFUSED : AGENT_FAILED);
	set_step_state(o, "last_promoted", json_string(o->self));
	set_step_state(o, "monitored_us", json_integer(0));
	(void)json_object_del(o->step_state, "fell");
	return AGENT_OK;
}

/* ---- reconciliation: the periodic check of the instance ---- */

static int reconcile_stopped_instance(struct ocf *o)
{
	int r = replicate_attrs_if_changed(o, record_instance_stopped);

	if (!o->promotable)
		return RECONCILE_READY;
	if (r < 0 || check_local_promotability(o) == UNPROMOTABLE_BANNED ||
	    ocf_io_run_hook(o, "before-start") < 0)
		return report_result(o, RECONCILE_NO_START);
	return report_result(
		o, ocf_set_error(o, RECONCILE_NO_PROMOTION, "the instance has not started yet"));
}

/*
 * Returns whether the agent's monitor action should run now. While no node is promoted, or this
 * node's data are stale, the action runs at every opportunity, because agents need several runs on
 * all nodes before they set a promotion score.
 */
static bool is_monitor_due(const struct ocf *o)
{
	const char *interval = getenv(OCF_ENV_MONITOR);

	if (o->promotable &&
	    (!*ocf_promoted_node(OCF_CONTEXT(o)) || ocf_is_behind(OCF_CONTEXT(o), o->self)))
		return true;
	return !field_get_int(o->step_state, "monitored_us") ||
	       elapsed_since_saved_us(o, "monitored_us") / USEC_PER_MSEC >=
		       strtoull(interval ? interval : "0", NULL, 10);
}

/* A new silence ends the reconciliation, so that the status shows it at once (G89). */
static bool has_become_silent(const struct ocf *o)
{
	return replication_is_silent(o) && !o->was_silent;
}

static int monitor_instance(struct ocf *o)
{
	int expected = field_get_bool(o->step_state, "promoted") ? AGENT_PROMOTED : AGENT_OK;
	uint64_t began_us = ocf_io_now_us();
	int code = has_become_silent(o) ? AGENT_FAILED : run_monitor_action(o);

	if (has_become_silent(o))
		return RECONCILE_SILENT;
	code = monitor_result_to_exit_status(o, code, expected);
	if (code != AGENT_OK)
		return code;
	set_step_state(o, "monitored_us", json_integer((json_int_t)began_us));
	/* The instance has answered the agent, so it is the check that hangs. */
	if (replication_is_silent(o))
		set_step_state(o, "silent_us", json_integer((json_int_t)ocf_io_now_us()));
	return AGENT_OK;
}

static int notify_and_monitor(struct ocf *o)
{
	const struct log_position sequence = attrs_get_sequence(o->values);
	int code;

	if (!ocf_send_missed_notifications(o) && !is_monitor_due(o))
		return AGENT_OK;
	code = monitor_instance(o);
	if (code != AGENT_OK || o->check)
		return code;
	/*
	 * If the attributes cannot be sent to the other nodes, the next periodic check tries again.
	 */
	if (replicate_attrs_if_changed(o, NULL) >= 0)
		join_in_sync_set(o, sequence);
	return code;
}

/* In maintenance mode, the agent is not run, because an administrator may be using the service. */
static bool is_in_maintenance(const struct ocf *o)
{
	return field_get_bool(o->status, "maintenance");
}

static int check_ready_for_promotion(struct ocf *o)
{
	enum promotability state = check_local_promotability(o);
	bool include_blocked = !field_get_int(o->step_state, "outranked_us") ||
			       elapsed_since_saved_us(o, "outranked_us") < OUTRANKED_US;

	if (state == UNPROMOTABLE_NO_SCORE &&
	    (*ocf_promoted_node(OCF_CONTEXT(o)) || group_was_moved_deliberately(o)))
		return RECONCILE_READY;
	if (state != PROMOTABLE || newer_candidate_exists(o))
		return report_result(o, RECONCILE_NO_PROMOTION);
	if (!better_candidate_exists(o, true))
		set_step_state(o, "outranked_us", json_integer(0));
	else if (!field_get_int(o->step_state, "outranked_us"))
		set_step_state(o, "outranked_us", json_integer((json_int_t)ocf_io_now_us()));
	return better_candidate_exists(o, include_blocked)
		       ? report_result(o, RECONCILE_NO_PROMOTION)
		       : RECONCILE_READY;
}

/*
 * Monitors the promoted instance and records its position (G83). If the replication check fails,
 * the agent's monitor action is run to tell a dead server from a broken check. The position record
 * of a dead server is left unchanged.
 */
static int reconcile_primary(struct ocf *o)
{
	bool failed = o->check && !replication_read_position(o);
	bool due = is_in_maintenance(o) || ocf_send_missed_notifications(o) || is_monitor_due(o);
	bool went_back = o->check && replication_primary_went_back(o);
	bool urgent = o->check && replication_record_is_urgent(o);
	int code = AGENT_OK;

	if (is_in_maintenance(o) && (failed || went_back)) {
		/* The server is left alone, so it may go on acknowledging writes. */
		(void)replicate_restriction(o, replication_mark_record_outdated);
		return RECONCILE_UNKNOWN;
	}
	if (went_back)
		return report_result(
			o, ocf_set_error(o, AGENT_FAILED,
					 "the primary has lost writes that it acknowledged"));
	if (!is_in_maintenance(o) && (due || failed))
		code = monitor_instance(o);
	if (code != AGENT_OK)
		return code;
	/*
	 * Force the attributes to be sent to all members even if unchanged. The replies show
	 * whether a member's disk is full.
	 */
	if (due)
		(void)json_object_del(o->step_state, "agreed");
	if (o->check && (due || urgent))
		(void)replicate_restriction(o, replication_record_position);
	else if (due)
		(void)replicate_attrs(o, NULL);
	if (!json_object_get(o->step_state, "storage_full"))
		return RECONCILE_READY;
	return report_result(o, ocf_set_error(o, RECONCILE_STORAGE_FULL,
					      "the state directory of node %s is full or read-only",
					      field_get_string(o->step_state, "storage_full")));
}

/*
 * Runs the periodic check of a replica while another node is promoted. Used for clones that have a
 * replication check (G84).
 */
static int reconcile_replica(struct ocf *o)
{
	const char *waits = getenv(OCF_ENV_WAIT_REASON);
	char primary[ATTR_NAME_MAX], reason[OCF_ERRMSG_SIZE];
	bool was_ready = !waits || !*waits;
	struct log_position sequence;
	int r;

	/*
	 * Report the replica as not ready before notifying the agent, because a notification can
	 * take as long as a resync.
	 */
	if (was_ready && check_local_promotability(o) == UNPROMOTABLE_BEHIND)
		return report_result(o, RECONCILE_NO_PROMOTION);
	(void)snprintf(primary, sizeof primary, "%s", ocf_promoted_node(OCF_CONTEXT(o)));
	r = is_in_maintenance(o) ? AGENT_OK : notify_and_monitor(o);
	if (r != AGENT_OK)
		return r;
	sequence = attrs_get_sequence(o->values);
	r = replication_verify_replica(o, primary);
	memcpy(reason, o->errmsg, sizeof reason);
	(void)replicate_attrs_if_changed(o, replication_publish_sync_state);
	if (o->verified)
		join_in_sync_set(o, sequence);
	/*
	 * Discard the result if the primary has changed meanwhile. A switchover may be in progress,
	 * and this node must remain eligible as its target.
	 */
	if (strcmp(primary, ocf_promoted_node(OCF_CONTEXT(o))) != 0)
		return RECONCILE_UNKNOWN;
	if (r >= 0)
		return check_ready_for_promotion(o);
	/*
	 * Tolerate a broken replication link for a while if the primary's node does not answer
	 * either. That node may have died, and this replica must stay ready for the failover.
	 */
	if (r == -ENOLINK && o->answers && !json_object_get(o->answers, primary) &&
	    elapsed_since_saved_us(o, "verified_us") < ocf_scale(PRIMARY_SILENT_US))
		return RECONCILE_UNKNOWN;
	return report_result(o, ocf_set_error(o, RECONCILE_NO_PROMOTION, "%s", reason));
}

/*
 * Runs the periodic check of an instance while no node is promoted. Used for clones that have a
 * replication check (G85).
 */
static int reconcile_candidate(struct ocf *o)
{
	struct position_record record;
	const char *next;
	int code;

	(void)ocf_get_position_record(OCF_CONTEXT(o), &record);
	if (is_in_maintenance(o) || ocf_is_demoting(OCF_CONTEXT(o), record.node))
		return RECONCILE_UNKNOWN;
	if (publish_position(o) < 0)
		return report_result(o, RECONCILE_NO_PROMOTION);
	code = monitor_instance(o);
	if (code != AGENT_OK)
		return code;
	(void)replicate_attrs_if_changed(o, NULL); /* The monitor may have set a score. */
	ocf_refresh_status(o);
	next = *ocf_promoted_node(OCF_CONTEXT(o)) ? ocf_promoted_node(OCF_CONTEXT(o))
						  : ocf_promoting_node(OCF_CONTEXT(o));
	if (*ocf_promoted_node(OCF_CONTEXT(o)) || (*next && strcmp(next, record.node) != 0))
		return report_result(o, ocf_set_error(o, RECONCILE_NO_PROMOTION,
						      "not in sync with node %s yet", next));
	return replication_is_catching_up(o) ? RECONCILE_UNKNOWN : check_ready_for_promotion(o);
}

/*
 * Runs only the monitor action, during which a hung instance is killed (G89). The regular work is
 * left to the next reconciliation, because both together could exceed the timeout on a slow server.
 */
static int await_silent_instance(struct ocf *o)
{
	int code = monitor_instance(o);

	if (code != AGENT_OK)
		return code;
	set_step_state(o, "awaited", json_true());
	return RECONCILE_UNKNOWN;
}

static int reconcile_checked_instance(struct ocf *o)
{
	bool awaited = field_get_bool(o->step_state, "awaited");
	int code;

	if (o->was_silent && !awaited && !is_in_maintenance(o))
		return await_silent_instance(o);
	/* Another timeout is then no new silence, so a slow primary still updates its record. */
	o->was_silent |= awaited;
	(void)json_object_del(o->step_state, "awaited");
	if (field_get_bool(o->step_state, "promoted"))
		code = reconcile_primary(o);
	else
		code = *ocf_promoted_node(OCF_CONTEXT(o)) ? reconcile_replica(o)
							  : reconcile_candidate(o);
	if (code == RECONCILE_READY && o->position.writes_failing)
		return report_result(o, ocf_set_error(o, RECONCILE_STORAGE_FULL,
						      "the instance cannot write; check its disk"));
	if (!replication_is_silent(o) || (code != RECONCILE_READY && code < RECONCILE_NO_PROMOTION))
		return code;
	return report_result(o,
			     ocf_set_error(o, RECONCILE_SILENT,
					   "the instance does not answer the replication check"));
}

static int reconcile_running_instance(struct ocf *o)
{
	bool promoted = field_get_bool(o->step_state, "promoted");
	enum promotability state;
	int r;

	if (!o->promotable) {
		(void)replicate_attrs_if_changed(o, NULL);
		return is_in_maintenance(o) ? RECONCILE_READY : notify_and_monitor(o);
	}
	r = replicate_attrs_if_changed(o, promoted ? admit_replicas : NULL);
	if (r < 0 && !was_replicated_in_view(o))
		return r == -ENOLINK || r == -EAGAIN ? RECONCILE_UNKNOWN
						     : report_result(o, RECONCILE_NO_START);
	state = check_local_promotability(o);
	if (state == UNPROMOTABLE_STOPPED || state == UNPROMOTABLE_BANNED)
		return report_result(o,
				     is_in_maintenance(o) ? RECONCILE_NO_PROMOTION : AGENT_FAILED);
	/* A notification makes the instance follow the new primary, which replaces its data. */
	if (!promoted && !is_in_maintenance(o) && discarded_keep(o, true) < 0)
		return report_result(o, AGENT_FAILED);
	if (o->check)
		return reconcile_checked_instance(o);
	if (promoted)
		return reconcile_primary(o);
	r = is_in_maintenance(o) ? AGENT_OK : notify_and_monitor(o);
	return r != AGENT_OK ? r : check_ready_for_promotion(o);
}

int ocf_run_step(struct ocf *o, const char *step)
{
	static const struct {
		const char *name;
		int (*run)(struct ocf *o);
	} steps[] = {{"start", start_instance},
		     {"stop", stop_instance},
		     {"promote", promote_instance},
		     {"demote", demote_instance},
		     {"tend", reconcile_running_instance},
		     {"tend-stopped", reconcile_stopped_instance}};
	size_t i = 0;
	int code;

	while (i < sizeof steps / sizeof *steps && strcmp(steps[i].name, step) != 0)
		i++;
	if (i == sizeof steps / sizeof *steps)
		return report_result(o, ocf_set_error(o, AGENT_FAILED, "unknown step %s", step));
	o->starts = steps[i].run == start_instance;
	o->stops = steps[i].run == stop_instance || steps[i].run == demote_instance;
	o->reconciles = strncmp(step, "tend", 4) == 0;
	if (ocf_prepare_agent(o) < 0)
		return report_result(o, o->reconciles ? RECONCILE_NO_START : AGENT_FAILED);
	ocf_load_step_state(o);
	attr_sync_load_local(o);
	ocf_refresh_status(o);
	if (o->reconciles && !ocf_view_epoch(OCF_CONTEXT(o)))
		return RECONCILE_UNKNOWN;
	o->was_silent = replication_is_silent(o);
	code = steps[i].run(o);
	if (o->killed && steps[i].run != stop_instance)
		code = report_result(o, ocf_set_error(o, AGENT_FAILED, "%s",
						      field_get_string(o->step_state, "killed")));
	if (ocf_save_step_state(o) < 0)
		(void)fprintf(stderr, "%s, ignoring\n", o->errmsg);
	return code;
}
