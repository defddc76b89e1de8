/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Executes one step on the local instance of a clone, as requested by holdfastd (G73 to G77). The
 * state that is saved between steps has these keys:
 *
 *   promoted       the agent was told to promote, and has not demoted since
 *   fell           stopped while promoted, and no node has been promoted since
 *   promoted_one   the promoted node, as last notified to the agent
 *   active         the nodes with a running instance, as last notified
 *   last_promoted  the last promoted node since this instance started
 *   monitored_us   time of the last successful monitor action
 *   outranked_us   since when another node has had a greater score
 *   agreed         hash of the attributes as last replicated to all members
 */
#include "agent/resource/ocf/ocf.h"

#include "include/proc.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- running the agent in the environment that Pacemaker would provide ---- */

/* The action that a notification is about, and its node. */
struct notify_operation {
	const char *action, *node;
};

#define META "OCF_RESKEY_CRM_meta_"
/* directory of the replacements for Pacemaker's tools, next to this program */
#define TOOLS_DIRECTORY "pacemaker"
#define LIST_SIZE	2048

static void set_meta_variable(const char *name, const char *value)
{
	char variable[128];

	(void)snprintf(variable, sizeof variable, META "%s", name);
	(void)setenv(variable, value, 1);
}

static void set_meta_number(const char *name, size_t n)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%zu", n);
	set_meta_variable(name, text);
}

/*
 * Sets Pacemaker's clone variables, and puts our replacements for its tools into PATH. Returns 0 or
 * -errno.
 */
static int prepare_agent_environment(struct ocf *o)
{
	char tools[PATH_MAX], path[2 * PATH_MAX];
	const char *before = getenv("PATH");
	const json_t *node;
	size_t i;
	int r = program_find_executable(TOOLS_DIRECTORY, tools);

	if (r < 0)
		return ocf_set_error(o, r, "the Holdfast directory %s is not installed",
				     TOOLS_DIRECTORY);
	(void)snprintf(path, sizeof path, "%s:%s", tools, before ? before : "/usr/bin");
	if (setenv("PATH", path, 1) < 0 || setenv("HA_SBIN_DIR", tools, 1) < 0 ||
	    setenv("SHELL", "/bin/bash", 1) < 0 || /* ocf-shellfuncs passes bash syntax to $SHELL */
	    setenv("OCF_RESKEY_crm_feature_set", "3.16.2", 1) < 0)
		return ocf_set_error(o, -ENOMEM, "out of memory");
	json_array_foreach (o->nodes, i, node)
		if (strcmp(json_string_value(node), o->self) == 0)
			set_meta_number("clone", i);
	set_meta_number("clone_max", json_array_size(o->nodes));
	set_meta_number("clone_node_max", 1);
	set_meta_variable("globally_unique", "false");
	set_meta_variable("notify", "true");
	if (!o->promotable)
		return 0;
	set_meta_number("master_max", 1);
	set_meta_number("master_node_max", 1);
	set_meta_number("promoted_max", 1);
	set_meta_number("promoted_node_max", 1);
	return 0;
}

/*
 * Copies the agent's output to standard error. The agent itself writes to a pipe, as it does under
 * Pacemaker.
 */
static void forward_to_stderr(const char *data, size_t n, void *)
{
	(void)fwrite(data, 1, n, stderr);
}

/*
 * Runs one action of the agent. Returns the agent's exit status, or 1 if it did not exit normally.
 * The monitor action is given an interval, because the agent would otherwise take it for a probe
 * and reset its promotion score.
 */
static int run_agent_action(struct ocf *o, const char *action)
{
	const char *interval = strcmp(action, "monitor") == 0 ? getenv(OCF_ENV_MONITOR) : NULL;
	char *argv[] = {o->agent, (char *)(uintptr_t)action, NULL};
	struct proc_program program = {
		.argv = argv, .dies_with_parent = true, .shares_process_group = true};
	struct proc_watch watch;

	set_meta_variable("interval", interval ? interval : "0");
	if (o->promotable)
		set_meta_variable("role", field_get_bool(o->step_state, "promoted") ? "Promoted"
										    : "Unpromoted");
	program.env = environ;
	proc_watch_start(&watch, &program, &(struct proc_output){.on_data = forward_to_stderr});
	proc_watch_wait(&watch);
	if (watch.result.outcome == PROC_EXITED)
		return watch.result.code;
	(void)fprintf(stderr, OCF_REASON "%s\n", watch.result.text);
	return 1;
}

/* ---- notifications ---- */

static bool is_node_promoted(const struct ocf *o, const char *node)
{
	return strcmp(node, o->self) == 0 ? field_get_bool(o->step_state, "promoted")
					  : strcmp(node, ocf_promoted_node(OCF_CONTEXT(o))) == 0;
}

/*
 * Returns whether the node belongs in the list of unpromoted instances that is passed to the agent.
 * During a demotion, every node that could be promoted next is listed, even if its state is unknown
 * here. The reason is that the pgsql agent forgets that it was promoted if it sees no unpromoted
 * instance.
 */
static bool is_node_unpromoted(const struct ocf *o, const char *node,
			       const struct notify_operation *operation)
{
	if (is_node_promoted(o, node))
		return false;
	return ocf_is_instance_active(OCF_CONTEXT(o), node) ||
	       (strcmp(operation->action, "demote") == 0 && strcmp(node, operation->node) != 0 &&
		!attrs_get(o->values, PERMANENT_ATTR(node, ATTR_BEHIND)));
}

static bool is_in_notify_list(const struct ocf *o, const char *list, const char *node,
			      const struct notify_operation *operation)
{
	if (strcmp(list, "master") == 0 || strcmp(list, "promoted") == 0)
		return is_node_promoted(o, node);
	if (strcmp(list, "slave") == 0 || strcmp(list, "unpromoted") == 0)
		return o->promotable && is_node_unpromoted(o, node, operation);
	if (strcmp(list, "active") == 0)
		return ocf_is_instance_active(OCF_CONTEXT(o), node);
	if (strcmp(list, "inactive") == 0)
		return !ocf_is_instance_active(OCF_CONTEXT(o), node);
	if (strcmp(list, "available") == 0)
		return ocf_is_member(OCF_CONTEXT(o), node);
	return strcmp(list, "all") == 0 ||
	       (strcmp(list, operation->action) == 0 && strcmp(node, operation->node) == 0);
}

static void append_to_list(char list[static LIST_SIZE], const char *item)
{
	size_t n = strlen(list);

	(void)snprintf(list + n, LIST_SIZE - n, "%s%s", n ? " " : "", item);
}

/*
 * Sets Pacemaker's variables notify_LIST_uname and notify_LIST_resource for one list of nodes. An
 * empty list is represented by one space.
 */
static void set_notify_list_variables(const struct ocf *o, const char *list,
				      const struct notify_operation *operation)
{
	char nodes[LIST_SIZE] = "", instances[LIST_SIZE] = "", name[96];
	const json_t *node;
	size_t i;

	json_array_foreach (o->nodes, i, node) {
		if (!is_in_notify_list(o, list, json_string_value(node), operation))
			continue;
		append_to_list(nodes, json_string_value(node));
		(void)snprintf(name, sizeof name, "%s:%zu", o->resource, i);
		append_to_list(instances, name);
	}
	(void)snprintf(name, sizeof name, "notify_%s_uname", list);
	set_meta_variable(name, *nodes ? nodes : " ");
	(void)snprintf(name, sizeof name, "notify_%s_resource", list);
	set_meta_variable(name, *instances ? instances : " ");
}

/*
 * Sets the notification variables and runs the agent's notify action, whose result is ignored, as
 * in Pacemaker. `type` is "pre" or "post". If `type` is NULL, only the variables are set, for use
 * by the operation itself.
 */
static void send_notification(struct ocf *o, const char *type,
			      const struct notify_operation *operation)
{
	static const char *const lists[] = {"start",  "stop",	  "promote",   "demote",
					    "master", "promoted", "slave",     "unpromoted",
					    "active", "inactive", "available", "all"};

	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		set_notify_list_variables(o, lists[i], operation);
	if (!type)
		return;
	set_meta_variable("notify_type", type);
	set_meta_variable("notify_operation", operation->action);
	(void)run_agent_action(o, "notify");
	(void)unsetenv(META "notify_type");
	(void)unsetenv(META "notify_operation");
}

static bool notify_agent_of_remote_action(struct ocf *o, const char *action, const char *node)
{
	if (!*node || strcmp(node, o->self) == 0)
		return false;
	send_notification(o, "pre", &(struct notify_operation){action, node});
	send_notification(o, "post", &(struct notify_operation){action, node});
	return true;
}

/*
 * Returns the node to report to the agent as promoted, or "". A node that is being demoted still
 * counts, because it may still be sending its data.
 */
static const char *get_promoted_for_notify(const struct ocf *o)
{
	const char *was = field_get_string(o->step_state, "promoted_one");

	if (!o->promotable)
		return "";
	return ocf_is_demoting(OCF_CONTEXT(o), was) ? was : ocf_promoted_node(OCF_CONTEXT(o));
}

/*
 * Records which instances are running and promoted, as the state of which the agent has been
 * notified.
 */
static void record_notified_state(struct ocf *o)
{
	const char *promoted = o->promotable ? ocf_promoted_node(OCF_CONTEXT(o)) : "";
	json_t *active = json_array(), *node;
	size_t i;

	json_array_foreach (o->nodes, i, node)
		if (ocf_is_instance_active(OCF_CONTEXT(o), json_string_value(node)))
			(void)json_array_append(active, node);
	(void)json_object_set_new(o->step_state, "active", active);
	(void)json_object_set_new(o->step_state, "promoted_one",
				  json_string(get_promoted_for_notify(o)));
	if (!*promoted)
		return;
	(void)json_object_set_new(o->step_state, "last_promoted", json_string(promoted));
	(void)json_object_del(o->step_state, "fell");
}

/*
 * Records the promoted node from which the local instance replicates, or "" for none (G79). Returns
 * 0 or -errno.
 */
static int record_followed_node(struct ocf *o, const char *node)
{
	return attr_sync_update_local(
		o, attr_change_set,
		&(struct attr_setting){{LIFETIME_REBOOT, o->self, ATTR_FOLLOWS},
				       *node ? node : NULL});
}

/*
 * Notifies the agent of the changes on other nodes since the last notification, in the order that
 * Pacemaker uses. Returns true if there were any changes.
 */
static bool send_missed_notifications(struct ocf *o)
{
	const char *old_promoted = field_get_string(o->step_state, "promoted_one");
	const char *new_promoted = get_promoted_for_notify(o);
	bool other = strcmp(old_promoted, new_promoted) != 0,
	     any = other && notify_agent_of_remote_action(o, "demote", old_promoted);
	const json_t *name;
	size_t i;

	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool active = ocf_is_instance_active(OCF_CONTEXT(o), node);

		if (active != string_array_contains(field_get_array(o->step_state, "active"), node))
			any |= notify_agent_of_remote_action(o, active ? "start" : "stop", node);
	}
	if (record_followed_node(o, new_promoted) < 0)
		return any; /* the notifications are repeated next time */
	any |= other && notify_agent_of_remote_action(o, "promote", new_promoted);
	record_notified_state(o);
	return any;
}

/* maximum number of attempts of a start or promotion that waits for other nodes */
#define TRIES	 20
#define PAUSE_US (500 * USEC_PER_MSEC)
/* How long to wait for a node with a higher promotion score to meet its prerequisites. */
#define OUTRANKED_US (5 * USEC_PER_SEC)

enum {
	AGENT_OK = 0,
	AGENT_FAILED = 1,
	AGENT_STOPPED = 7,
	AGENT_PROMOTED = 8,
	AGENT_DEGRADED = 190,
	AGENT_DEGRADED_PROMOTED = 191
};

static int print_reason_and_return_code(const struct ocf *o, int code)
{
	const char *known = getenv(OCF_ENV_WAIT_REASON);

	/* Do not repeat an unchanged reason, which would reach the journal once a second. */
	if (code >= RECONCILE_NO_PROMOTION && known && strcmp(known, o->errmsg) == 0)
		return RECONCILE_UNKNOWN;
	(void)fprintf(stderr, OCF_REASON "%s\n", o->errmsg);
	return code;
}

static void set_step_state(struct ocf *o, const char *name, json_t *value)
{
	(void)json_object_set_new(o->step_state, name, value);
}

static uint64_t elapsed_since_saved_us(const struct ocf *o, const char *name)
{
	return clock_boottime().us - (uint64_t)field_get_int(o->step_state, name);
}

static const char *get_local_attr(const struct ocf *o, const char *name)
{
	return attrs_get(o->values, PERMANENT_ATTR(o->self, name));
}

static void set_permanent_attr(struct ocf *o, const char *node, const char *name, const char *text)
{
	attrs_set(o->values, PERMANENT_ATTR(node, name), text, ocf_view_epoch(OCF_CONTEXT(o)));
}

/* ---- the agent ---- */

static int run_monitor_action(struct ocf *o)
{
	int code = run_agent_action(o, "monitor");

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
	return print_reason_and_return_code(
		o, ocf_set_error(o, AGENT_FAILED, "its agent reports that it is %s",
				 code == AGENT_OK ? "not promoted" : "unexpectedly promoted"));
}

static int run_local_action(struct ocf *o, const char *action)
{
	send_notification(o, NULL, &(struct notify_operation){action, o->self});
	return run_agent_action(o, action);
}

static void notify_local_action(struct ocf *o, const char *type, const char *action)
{
	send_notification(o, type, &(struct notify_operation){action, o->self});
}

/* ---- attributes ---- */

static json_int_t hash_attributes(const struct ocf *o)
{
	_cleanup_free_ char *text = attrs_to_string(o->values);

	return text ? (json_int_t)(hash64(0, text, strlen(text)) >> 1) : 0;
}

static int replicate_attrs(struct ocf *o, change_fn *change)
{
	int r = attr_sync_replicate(o, change, NULL);

	if (r >= 0)
		set_step_state(o, "agreed", json_integer(hash_attributes(o)));
	else
		attr_sync_load_local(o); /* discard the change that was not replicated */
	return r;
}

/*
 * Applies `change`, if given, and replicates the attributes. Other nodes are contacted only if the
 * view or the attributes have changed.
 */
static int replicate_attrs_if_changed(struct ocf *o, change_fn *change)
{
	attr_sync_load_local(o);
	if (change)
		(void)change(o, NULL);
	if (ocf_attrs_still_current(OCF_CONTEXT(o)) &&
	    hash_attributes(o) == field_get_int(o->step_state, "agreed"))
		return 0;
	return replicate_attrs(o, change);
}

static int record_instance_stopped(struct ocf *o, const void *)
{
	if (get_local_attr(o, ATTR_UP))
		attrs_clear_transient(o->values, o->self, ocf_view_epoch(OCF_CONTEXT(o)));
	return 0;
}

/*
 * Records in the attributes that the local instance is being started. Fails with -EAGAIN while
 * another instance still replicates from this one, because it could copy incomplete data from the
 * restarting instance (G79).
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
					     "%s still considers this instance promoted", node);
	}
	if (*promoted)
		attrs_set(o->values, TRANSIENT_ATTR(o->self, ATTR_FOLLOWS), promoted,
			  ocf_view_epoch(OCF_CONTEXT(o)));
	set_permanent_attr(o, o->self, ATTR_UP, "1");
	return 0;
}

/*
 * Records the promotion of this node in the attributes, and marks every node without a running
 * instance as having stale data (ATTR_BEHIND, G75).
 */
static int record_promotion(struct ocf *o, const void *)
{
	const json_t *name;
	size_t i;

	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);

		set_permanent_attr(o, node, ATTR_OVERRIDE, NULL);
		if (strcmp(node, o->self) == 0)
			set_permanent_attr(o, node, ATTR_BEHIND, NULL);
		else if (!ocf_is_instance_active(OCF_CONTEXT(o), node) ||
			 !attrs_get(o->values, PERMANENT_ATTR(node, ATTR_UP)))
			set_permanent_attr(o, node, ATTR_BEHIND, o->self);
	}
	return 0;
}

/*
 * Removes this node's mark for stale data (ATTR_BEHIND). The mark stays if the node from which this
 * instance replicates is no longer promoted, or has again run without this instance.
 */
static int clear_stale_data_attribute(struct ocf *o, const void *)
{
	const char *promoted = ocf_promoted_node(OCF_CONTEXT(o));

	if (*promoted && field_equals(o->step_state, "promoted_one", promoted) &&
	    get_local_attr(o, ATTR_UP))
		set_permanent_attr(o, o->self, ATTR_BEHIND, NULL);
	return 0;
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
	       !string_array_contains(
		       field_get_array(ocf_group_status(OCF_CONTEXT(o)), "failed_on"), last);
}

static bool better_candidate_exists(struct ocf *o, bool include_blocked)
{
	bool failed = field_get_bool(o->step_state, "fell");
	const char *better = *ocf_promoted_node(OCF_CONTEXT(o)) || group_was_moved_deliberately(o)
				     ? NULL
				     : ocf_find_better_candidate(OCF_CONTEXT(o), o->self, failed,
								 include_blocked);

	if (better && failed)
		(void)ocf_set_error(o, 0, "it has failed, and %s can be promoted", better);
	else if (better)
		(void)ocf_set_error(o, 0, "its agent gives %s a higher promotion score", better);
	return better;
}

static enum promotability check_local_promotability(struct ocf *o)
{
	static const char *const reasons[] = {
		[UNPROMOTABLE_BANNED] = "its agent has banned it, see holdfast-ocf(8)",
		[UNPROMOTABLE_STOPPED] = "its node was out of the cluster, so it is restarted",
		[UNPROMOTABLE_NO_SCORE] = "waiting for its agent to set a promotion score",
		[UNPROMOTABLE_LOW_SCORE] =
			"its agent does not allow promotion; its data may be stale"};
	enum promotability state = ocf_check_promotability(OCF_CONTEXT(o), o->self);

	if (state == UNPROMOTABLE_BEHIND)
		(void)ocf_set_error(o, 0, "its data is older than that of node %s",
				    get_local_attr(o, ATTR_BEHIND));
	else if (state != PROMOTABLE)
		(void)ocf_set_error(o, 0, "%s", reasons[state]);
	return state;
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
	state = check_local_promotability(o);
	if ((state != PROMOTABLE && state != UNPROMOTABLE_NO_SCORE) ||
	    better_candidate_exists(o, false))
		return -EPERM;
	(void)send_missed_notifications(o);
	if (state == PROMOTABLE)
		return 0;
	chosen = ocf_find_better_candidate(OCF_CONTEXT(o), o->self, true, true);
	if (chosen)
		return ocf_set_error(o, -EPERM, "its agent has chosen %s", chosen);
	return run_monitor_action(o) == AGENT_OK ? -EAGAIN : -EPERM;
}

static int try_record_start_on_members(struct ocf *o)
{
	int r = replicate_attrs(o, record_instance_started);

	return !o->promotable ? 0 : r < 0 && r != -ESTALE ? -EAGAIN : r;
}

static int retry_while_eagain(struct ocf *o, int (*attempt)(struct ocf *o))
{
	int r = attempt(o);

	for (int i = 1; r == -EAGAIN && i < TRIES; i++) {
		(void)usleep(PAUSE_US);
		r = attempt(o);
	}
	return r;
}

/* ---- the four steps ---- */

/*
 * Demotes the local instance. Some agents stop the service to demote it; the next periodic check
 * detects that.
 */
static int demote_instance(struct ocf *o)
{
	int code = AGENT_OK;

	if (field_get_bool(o->step_state, "promoted")) {
		notify_local_action(o, "pre", "demote");
		code = run_local_action(o, "demote");
	}
	if (code != AGENT_OK)
		return code;
	code = run_monitor_action(o);
	if (code != AGENT_STOPPED && code != AGENT_OK)
		return monitor_result_to_exit_status(o, code, AGENT_OK);
	set_step_state(o, "promoted", json_false());
	set_step_state(o, "monitored_us", json_integer(0));
	if (code == AGENT_OK)
		notify_local_action(o, "post", "demote");
	return AGENT_OK;
}

static int start_instance(struct ocf *o)
{
	int code;

	if (retry_while_eagain(o, try_record_start_on_members) < 0)
		return print_reason_and_return_code(o, AGENT_FAILED);
	(void)json_object_del(o->step_state, "last_promoted");
	record_notified_state(o);
	code = run_local_action(o, "start");
	if (code != AGENT_OK)
		return code;
	notify_local_action(o, "post", "start");
	code = run_monitor_action(o);
	if (code != AGENT_PROMOTED || !o->promotable)
		return monitor_result_to_exit_status(o, code, AGENT_OK);
	/* the service was already running promoted, outside Holdfast */
	set_step_state(o, "promoted", json_true());
	return demote_instance(o);
}

static int stop_instance(struct ocf *o)
{
	bool promoted = field_get_bool(o->step_state, "promoted");
	int code;

	if (!promoted) /* skip this if promoted, because another node may be waiting for the stop */
		notify_local_action(o, "pre", "stop");
	code = run_local_action(o, "stop");
	if (code != AGENT_OK)
		return code;
	(void)record_followed_node(o, ""); /* if this fails, the next periodic check repeats it */
	if (promoted)
		set_step_state(o, "fell", json_true());
	set_step_state(o, "promoted", json_false());
	return AGENT_OK;
}

static int promote_instance(struct ocf *o)
{
	int code;

	if (retry_while_eagain(o, check_promotion_allowed) < 0)
		return print_reason_and_return_code(o, AGENT_FAILED);
	notify_local_action(o, "pre", "promote");
	set_step_state(o, "promoted", json_true());
	if (ocf_save_step_state(o) < 0)
		return print_reason_and_return_code(o, AGENT_FAILED);
	ocf_refresh_status(o); /* the node's lease may have expired meanwhile (G42) */
	if (!ocf_view_epoch(OCF_CONTEXT(o)) ||
	    !field_equals(ocf_group_status(OCF_CONTEXT(o)), "owner", o->self))
		return print_reason_and_return_code(
			o, ocf_set_error(o, AGENT_FAILED,
					 "the node lost quorum before it was promoted"));
	code = run_local_action(o, "promote");
	if (code != AGENT_OK)
		return code;
	notify_local_action(o, "post", "promote");
	for (int i = 1; replicate_attrs(o, record_promotion) < 0; i++) {
		if (i == TRIES)
			return print_reason_and_return_code(o, AGENT_FAILED);
		(void)usleep(PAUSE_US);
	}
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
	if (r < 0 || check_local_promotability(o) == UNPROMOTABLE_BANNED)
		return print_reason_and_return_code(o, RECONCILE_NO_START);
	return print_reason_and_return_code(
		o, ocf_set_error(o, RECONCILE_NO_PROMOTION, "it has not started yet"));
}

/*
 * Returns whether the agent's monitor action should run now. While no node is promoted, or this
 * node's data are stale, it runs at every opportunity, because agents need several runs on all
 * nodes before they set a promotion score.
 */
static bool is_monitor_due(const struct ocf *o)
{
	const char *interval = getenv(OCF_ENV_MONITOR);

	if (o->promotable &&
	    (!*ocf_promoted_node(OCF_CONTEXT(o)) || get_local_attr(o, ATTR_BEHIND)))
		return true;
	return !field_get_int(o->step_state, "monitored_us") ||
	       elapsed_since_saved_us(o, "monitored_us") / USEC_PER_MSEC >=
		       strtoull(interval ? interval : "0", NULL, 10);
}

static int notify_and_monitor(struct ocf *o)
{
	bool promoted = field_get_bool(o->step_state, "promoted");
	ha_time began = clock_boottime();
	int code;

	if (!send_missed_notifications(o) && !is_monitor_due(o))
		return AGENT_OK;
	code = monitor_result_to_exit_status(o, run_monitor_action(o),
					     promoted ? AGENT_PROMOTED : AGENT_OK);
	if (code != AGENT_OK)
		return code;
	set_step_state(o, "monitored_us", json_integer((json_int_t)began.us));
	/* If replication fails, the next periodic check repeats it. */
	(void)replicate_attrs_if_changed(o, promoted ? NULL : clear_stale_data_attribute);
	return AGENT_OK;
}

static int check_ready_for_promotion(struct ocf *o)
{
	enum promotability state = check_local_promotability(o);
	bool include_blocked = !field_get_int(o->step_state, "outranked_us") ||
			       elapsed_since_saved_us(o, "outranked_us") < OUTRANKED_US;

	if (state == UNPROMOTABLE_NO_SCORE &&
	    (*ocf_promoted_node(OCF_CONTEXT(o)) || group_was_moved_deliberately(o)))
		return RECONCILE_READY;
	if (state != PROMOTABLE)
		return print_reason_and_return_code(o, RECONCILE_NO_PROMOTION);
	if (!better_candidate_exists(o, true))
		set_step_state(o, "outranked_us", json_integer(0));
	else if (!field_get_int(o->step_state, "outranked_us"))
		set_step_state(o, "outranked_us", json_integer((json_int_t)clock_boottime().us));
	return better_candidate_exists(o, include_blocked)
		       ? print_reason_and_return_code(o, RECONCILE_NO_PROMOTION)
		       : RECONCILE_READY;
}

static int reconcile_running_instance(struct ocf *o)
{
	bool promoted = field_get_bool(o->step_state, "promoted");
	bool serves =
		promoted && field_equals(ocf_group_status(OCF_CONTEXT(o)), "wanted", "online");
	int r = replicate_attrs_if_changed(o, serves ? record_promotion : NULL), code;
	enum promotability state;

	if (o->promotable && r < 0 && !ocf_attrs_still_current(OCF_CONTEXT(o)))
		return r == -ENOLINK || r == -EAGAIN
			       ? RECONCILE_UNKNOWN
			       : print_reason_and_return_code(o, RECONCILE_NO_START);
	/* in maintenance mode, an administrator may be working on the service */
	if (field_get_bool(o->status, "suspended"))
		return o->promotable ? check_ready_for_promotion(o) : RECONCILE_READY;
	state = o->promotable ? check_local_promotability(o) : PROMOTABLE;
	if (state == UNPROMOTABLE_STOPPED || state == UNPROMOTABLE_BANNED)
		return print_reason_and_return_code(o, AGENT_FAILED);
	code = notify_and_monitor(o);
	return code != AGENT_OK || !o->promotable || promoted ? code : check_ready_for_promotion(o);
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
	bool reconciles = strncmp(step, "tend", 4) == 0;
	size_t i = 0;
	int code;

	while (i < sizeof steps / sizeof *steps && strcmp(steps[i].name, step) != 0)
		i++;
	if (i == sizeof steps / sizeof *steps)
		return print_reason_and_return_code(
			o, ocf_set_error(o, AGENT_FAILED, "there is no step %s", step));
	if (prepare_agent_environment(o) < 0)
		return print_reason_and_return_code(o,
						    reconciles ? RECONCILE_NO_START : AGENT_FAILED);
	ocf_load_step_state(o);
	attr_sync_load_local(o);
	ocf_refresh_status(o);
	if (reconciles && !ocf_view_epoch(OCF_CONTEXT(o)))
		return RECONCILE_UNKNOWN;
	code = steps[i].run(o);
	if (ocf_save_step_state(o) < 0)
		(void)fprintf(stderr, "%s, ignoring\n", o->errmsg);
	return code;
}
