/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The client side of a configuration transaction: prepare on each node, then commit. */
#include "include/config_client.h"

#include "lib/varlink/internal.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define CALL_TIMEOUT_US (5 * USEC_PER_SEC)
/*
 * The maximum size, after JSON encoding, of the part of the configuration text that one message
 * carries.
 */
#define CHUNK_BYTES	   (VARLINK_MESSAGE_MAX - 4096)
#define PREPARE_TIMEOUT_US 40000000ULL
/* How long to keep trying to connect to a node that must take part in the transaction. */
#define CONNECT_RETRY_US    (10 * USEC_PER_SEC)
#define CONNECT_INTERVAL_MS 100
#define GROUP_TIMEOUT_US    (300 * USEC_PER_SEC)
#define HANGING_US	    (10 * USEC_PER_SEC)
#define COMMIT_TIMEOUT_US   (60 * USEC_PER_SEC)
#define INSTALL_TIMEOUT_US  (40 * USEC_PER_SEC)
/* How long to wait for all nodes to use the new configuration. */
#define APPLY_WAIT_US (60 * USEC_PER_SEC)
#define POLL_MS	      50

__attribute__((format(printf, 4, 5))) static int set_txn_error(struct transaction *t, int r,
							       const char *error_id,
							       const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(t->errmsg, sizeof t->errmsg, format, args);
	va_end(args);
	t->error_id = error_id;
	return r;
}

/* ---- calls ---- */

static void format_call_error(struct txn_participant *node, const char *method, int r)
{
	const char *message, *error;

	if (r != -EREMOTEIO) {
		(void)snprintf(node->error, sizeof(node->error), "%s: %s", method, strerror(-r));
		return;
	}
	error = varlink_client_error(node->client);
	message = field_get_string(varlink_client_error_parameters(node->client), "message");
	if (!*message && strstr(error, "PermissionDenied"))
		message = "permission denied: you are not allowed to change the configuration";
	else if (!*message && strstr(error, "Method"))
		message = "its version of holdfastd does not support this command";
	else if (!*message)
		message = error;
	(void)snprintf(node->error, sizeof(node->error), "%s", message);
}

/*
 * Calls a method on one node of the transaction. Returns 0 and, unless `ret` is NULL, stores the
 * reply in *ret. On failure, returns -errno with a message in node->error. Takes ownership of
 * `parameters`.
 */
static int call_participant(struct txn_participant *node, const char *method, json_t *parameters,
			    uint64_t timeout_us, json_t **ret)
{
	json_t *reply = NULL;
	int r;

	if (!node->client) {
		json_decref(parameters);
		return -ENOTCONN;
	}
	r = varlink_client_call(node->client, method, parameters, timeout_us, &reply);
	if (r < 0) {
		format_call_error(node, method, r);
		return r;
	}
	if (ret)
		*ret = reply;
	else
		json_decref(reply);
	return 0;
}

static int connect_participant(const struct transaction *t, struct txn_participant *node)
{
	const char *host = node->self ? t->host : node->name;
	int r;

	node->client = varlink_client_free(node->client);
	node->error[0] = '\0';
	r = host ? varlink_client_connect_host(t->socket, host, node->error, &node->client)
		 : varlink_client_connect(t->socket, &node->client);
	if (r < 0 && !node->error[0])
		(void)snprintf(node->error, sizeof(node->error), "%s", strerror(-r));
	return r;
}

static int fetch_config_state(struct txn_participant *node)
{
	json_t *reply = NULL;
	int r = call_participant(node, "ConfigState", NULL, CALL_TIMEOUT_US, &reply);

	if (r < 0)
		return r;
	json_decref(node->state);
	node->state = reply;
	return 0;
}

/* Returns true if a retry would get the same error. Timeouts and busy conditions are temporary. */
static bool is_permanent_error(const struct varlink_client *client, int r)
{
	const json_t *p = client ? varlink_client_error_parameters(client) : NULL;

	return client && r == -EREMOTEIO && !field_equals(p, "outcome", "busy") &&
	       !field_equals(p, "outcome", "not-ready") && !field_equals(p, "outcome", "timeout") &&
	       !field_equals(p, "outcome", "no-quorum");
}

/*
 * Calls a method on the node that the client contacted first. The call uses a new connection,
 * because the existing connection may hold the transaction's reservation, or may have been closed
 * by a restart of the daemon.
 */
static int call_entry_node(struct transaction *t, const char *method, json_t *parameters,
			   uint64_t timeout_us, json_t **ret)
{
	struct txn_participant first = {.self = true};
	int r = connect_participant(t, &first);

	if (r < 0)
		json_decref(parameters);
	else
		r = call_participant(&first, method, parameters, timeout_us, ret);
	(void)varlink_client_free(t->client);
	t->client = first.client;
	t->permanent_error = is_permanent_error(first.client, r);
	return r < 0 ? set_txn_error(t, r, NULL, "%s", first.error) : 0;
}

/* ---- Parallel calls to all nodes ---- */

/*
 * A function that is run for each node in a thread of its own. It may therefore modify only `node`.
 */
typedef void participant_fn(const struct transaction *t, struct txn_participant *node);

struct participant_task {
	const struct transaction *t;
	struct txn_participant *node;
	participant_fn *fn;
	pthread_t thread;
	bool has_thread;
};

static void *run_participant_task(void *userdata)
{
	const struct participant_task *task = userdata;

	task->fn(task->t, task->node);
	return NULL;
}

/*
 * Runs `fn` for all nodes in parallel, with one thread per node, because most of the time is spent
 * waiting for replies.
 */
static void for_each_node_parallel(struct transaction *t, participant_fn *fn)
{
	struct participant_task tasks[CONFIG_TXN_NODES_MAX];

	/*
	 * Use a single malloc arena. The threads allocate little, so an arena for each would only
	 * waste memory.
	 */
	(void)mallopt(M_ARENA_MAX, 1);
	for (size_t i = 0; i < t->n; i++) {
		struct participant_task *e = &tasks[i];

		*e = (struct participant_task){.t = t, .node = &t->nodes[i], .fn = fn};
		e->has_thread = pthread_create(&e->thread, NULL, run_participant_task, e) == 0;
		if (!e->has_thread)
			(void)run_participant_task(e);
	}
	for (size_t i = 0; i < t->n; i++)
		if (tasks[i].has_thread)
			(void)pthread_join(tasks[i].thread, NULL);
}

/*
 * Returns whether this node must take part in the transaction. Every running node must take part,
 * so that no node misses the change. A node counts as running if it is the entry node (the one that
 * the client contacted), or if the entry node receives its heartbeats.
 */
static bool must_node_take_part_in_txn(const json_t *server)
{
	static const char *const states[] = {"member", "stalled", "reachable", "isolated",
					     "quarantined"};

	for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++)
		if (field_equals(server, "state", states[i]))
			return true;
	return field_get_bool(server, "self");
}

/*
 * Connects to a node and fetches its configuration state. For a node that must take part, failed
 * connections are retried for a while, because a newly started daemon sends heartbeats shortly
 * before it accepts commands from other nodes.
 */
static void connect_with_retry(const struct transaction *t, struct txn_participant *node)
{
	ha_time end = ha_time_add(clock_boottime(), CONNECT_RETRY_US);
	int r = connect_participant(t, node);

	while (r < 0 && r != -ENXIO && node->in_cluster && ha_time_before(clock_boottime(), end)) {
		(void)poll(NULL, 0, CONNECT_INTERVAL_MS);
		r = connect_participant(t, node);
	}
	if (r >= 0 && fetch_config_state(node) < 0)
		node->client = varlink_client_free(node->client);
}

static void connect_all_nodes(struct transaction *t)
{
	const json_t *server;

	field_each (server, t->status, "nodes") {
		struct txn_participant *node = &t->nodes[t->n];

		if (t->n == CONFIG_TXN_NODES_MAX)
			break;
		if (!status_node_runs_daemon(server))
			continue; /* A witness gets its settings from the coordinator (WT8). */
		t->n++;
		(void)snprintf(node->name, sizeof node->name, "%s",
			       field_get_string(server, "name"));
		node->self = field_get_bool(server, "self");
		node->in_cluster = must_node_take_part_in_txn(server);
	}
	for_each_node_parallel(t, connect_with_retry);
}

/* ---- Prepare phase ---- */

size_t config_txn_chunk_length(const char *text, size_t n)
{
	size_t fits = 0, bytes = 0;

	while (fits < n) {
		unsigned char c = (unsigned char)text[fits];
		bool is_short = c == '\n' || c == '\t' || c == '"' || c == '\\';

		bytes += is_short ? 2 : c < ' ' || c > '~' ? 6 : 1;
		if (bytes > CHUNK_BYTES)
			break;
		fits++;
	}
	return utf8_prefix_length(text, n, fits);
}

static int send_config_text(const struct transaction *t, struct txn_participant *node)
{
	const char *text = t->text;
	size_t at = 0, n = strlen(text);

	do {
		size_t part = config_txn_chunk_length(text + at, n - at);
		int r = call_participant(node, "ConfigPut",
					 json_pack("{s:s, s:I, s:s%}", "id", t->id, "offset",
						   (json_int_t)at, "text", text + at, part),
					 CALL_TIMEOUT_US, NULL);

		if (r < 0)
			return r;
		at += part;
	} while (at < n);
	return 0;
}

static void reserve_node(const struct transaction *t, struct txn_participant *node)
{
	if (!node->client || node->reserved)
		return;
	node->result = call_participant(node, "ConfigReserve", json_pack("{s:s}", "id", t->id),
					CALL_TIMEOUT_US, NULL);
	node->reserved = node->result >= 0;
}

static void prepare_node(const struct transaction *t, struct txn_participant *node)
{
	reserve_node(t, node);
	if (node->reserved)
		node->result = send_config_text(t, node);
	if (node->reserved && node->result >= 0)
		node->result = call_participant(node, "ConfigPrepare",
						json_pack("{s:s, s:s*, s:o*}", "id", t->id, "base",
							  t->base, "discard_missed",
							  t->discards_missed ? json_true() : NULL),
						PREPARE_TIMEOUT_US, &node->prepared);
}

static void check_on_node(const struct transaction *t, struct txn_participant *node)
{
	size_t at = 0, n = strlen(t->text);

	do {
		size_t part = config_txn_chunk_length(t->text + at, n - at);
		_cleanup_json_ json_t *reply = NULL;

		node->result = call_participant(node, "ConfigCheck",
						json_pack("{s:s%, s:b}", "text", t->text + at, part,
							  "partial", at + part < n),
						PREPARE_TIMEOUT_US, &reply);
		at += part;
		if (at == n)
			node->prepared = json_incref(json_object_get(reply, "result"));
	} while (node->result >= 0 && at < n);
}

/* Merges the string array `from[name]` into the JSON array `into`, skipping duplicates. */
static void merge_string_array(json_t *into, const json_t *from, const char *name)
{
	json_t *text;

	field_each (text, from, name)
		if (!string_array_contains(into, json_string_value(text)))
			(void)json_array_append(into, text);
}

/*
 * Records an error or warning that a node has found in the new configuration. A problem that
 * several nodes report is recorded only once.
 */
static void add_validation_problem(struct transaction *t, const struct txn_participant *node,
				   const json_t *problem)
{
	const char *text = field_get_string(problem, "text");
	json_int_t line = field_get_int(problem, "line");
	bool warning = field_get_bool(problem, "warning");
	json_t *code = json_object_get(problem, "code"), *existing;

	for (size_t i = 0; (existing = json_array_get(t->problems, i)); i++) {
		if (field_get_int(existing, "line") != line ||
		    !field_equals(existing, "text", text))
			continue;
		/* A node of version 0.11.0 sends no code. */
		if (code)
			(void)json_object_set(existing, "code", code);
		return;
	}
	(void)json_array_append_new(t->problems, json_pack("{s:s, s:I, s:b, s:s, s:O*}", "node",
							   node->name, "line", line, "warning",
							   warning, "text", text, "code", code));
	if (!warning && !*t->errmsg)
		(void)set_txn_error(t, -EINVAL, "NotPrepared", "%s: %s", node->name, text);
}

/*
 * Merges a node's ConfigPrepare reply into the transaction. Returns false if the node blocks the
 * transaction.
 */
static bool collect_prepare_result(struct transaction *t, struct txn_participant *node)
{
	const char *hash = field_get_string(node->prepared, "hash");
	const json_t *problem;

	if (!node->client && !node->in_cluster)
		/* A node that is down fetches the new configuration when it rejoins. */
		return true;
	node->failed = !node->prepared;
	if (node->failed) {
		t->permanent_error |= is_permanent_error(node->client, node->result);
		if (!*t->errmsg)
			(void)set_txn_error(t, -EINVAL, "NotPrepared", "%s: %s", node->name,
					    node->error);
		return false;
	}
	field_each (problem, node->prepared, "problems")
		add_validation_problem(t, node, problem);
	if (field_get_bool(node->prepared, "replaces") && !t->replaces_node) {
		_cleanup_json_ json_t *error = json_pack(
			"{s:s}", "text",
			"the name or address of an unreachable node cannot change. Start the node "
			"first, or for a new machine, use: holdfast node replace NODE");

		add_validation_problem(t, node, error);
		hash = "";
	}
	t->permanent_error |= !*hash;
	if (!*hash)
		return false;
	(void)snprintf(t->hash, sizeof t->hash, "%s", hash);
	merge_string_array(t->affected, node->prepared, "affected");
	merge_string_array(t->fips, node->prepared, "removed_fips");
	merge_string_array(t->restart, node->prepared, "restart");
	return true;
}

/* With `leave_running`, nothing is stopped in a group in maintenance mode (C4a). */
static bool is_handed_over(const struct transaction *t, const char *group)
{
	return t->leave_running &&
	       field_get_bool(field_find_by_name(t->status, "groups", group), "maintenance");
}

static void find_affected_running_groups(struct transaction *t)
{
	json_t *name;

	for (size_t i = json_array_size(t->affected); i-- > 0;)
		if (is_handed_over(t, json_string_value(json_array_get(t->affected, i))))
			(void)json_array_remove(t->affected, i);
	for (size_t i = json_array_size(t->fips); i-- > 0;) {
		const json_t *fip = field_find_by_name(
			t->status, "resources", json_string_value(json_array_get(t->fips, i)));

		if (is_handed_over(t, field_get_string(fip, "group")))
			(void)json_array_remove(t->fips, i);
	}
	for (size_t i = 0; (name = json_array_get(t->affected, i)); i++) {
		const json_t *group =
			field_find_by_name(t->status, "groups", json_string_value(name));

		if (!field_equals(group, "status", "Offline") ||
		    field_equals(group, "target_state", "online"))
			(void)json_array_append(t->running, name);
	}
}

static bool is_permission_denied(const struct txn_participant *node)
{
	return node->result == -EREMOTEIO && strcmp(varlink_client_error(node->client),
						    VARLINK_INTERFACE "PermissionDenied") == 0;
}

/*
 * Passes the connection to the caller, which reads the permission error from it. Trying other nodes
 * is pointless, because permissions are the same on all nodes.
 */
static int report_permission_denied(struct transaction *t, struct txn_participant *node)
{
	t->client = TAKE_PTR(node->client);
	return set_txn_error(t, -EREMOTEIO, NULL, "%s", node->error);
}

/*
 * Reserves the first reachable node for this transaction. That reservation acts as a cluster-wide
 * lock, because a transaction must obtain it before reserving any other node (rule C1).
 */
static int reserve_first_node(struct transaction *t)
{
	struct txn_participant *first = t->nodes;

	while (first + 1 < t->nodes + t->n && !first->client)
		first++;
	reserve_node(t, first);
	if (first->result >= 0)
		return 0;
	t->permanent_error = is_permanent_error(first->client, first->result);
	if (is_permission_denied(first))
		return report_permission_denied(t, first);
	first->failed = true;
	return set_txn_error(t, -EBUSY, "NotPrepared", "%s: %s", first->name, first->error);
}

/*
 * A node that was away during a change can fetch it only from a node that has it. Until then, a new
 * configuration from that node would undo the change on all nodes (C2).
 */
static int check_missed_change(struct transaction *t)
{
	const struct txn_participant *behind = NULL, *current = NULL;

	for (const struct txn_participant *node = t->nodes; node < t->nodes + t->n; node++)
		if (node->client && !field_get_bool(node->state, "outdated"))
			current = node;
		else if (node->client && node->self)
			behind = node;
	if (!behind)
		return 0;
	if (current)
		return set_txn_error(t, -EAGAIN, "Conflict",
				     "nothing was changed, because %s has missed a change of the "
				     "configuration, and has not fetched it yet. Repeat the "
				     "command, or run it on %s",
				     behind->name, current->name);
	t->discards_missed = t->may_discard_missed;
	t->permanent_error = !t->may_discard_missed;
	return t->may_discard_missed ? 0
				     : set_txn_error(t, -ESTALE, "Conflict",
						     CONFIG_ERROR_MISSED_CHANGE, behind->name);
}

static int begin_transaction(struct transaction *t)
{
	t->problems = json_array();
	t->affected = json_array();
	t->running = json_array();
	t->fips = json_array();
	t->restart = json_array();
	connect_all_nodes(t);
	return check_missed_change(t);
}

int config_txn_check(struct transaction *t)
{
	bool ok = true;
	int r = begin_transaction(t);

	if (r < 0)
		return r;
	for_each_node_parallel(t, check_on_node);
	for (struct txn_participant *node = t->nodes; node < t->nodes + t->n; node++) {
		if (is_permission_denied(node))
			return report_permission_denied(t, node);
		ok = collect_prepare_result(t, node) && ok;
	}
	find_affected_running_groups(t);
	t->error_id = "NotPrepared";
	return ok ? 0 : -EINVAL;
}

int config_txn_prepare(struct transaction *t)
{
	unsigned long long random = 0;
	bool ok = true;
	int r;

	if (getrandom(&random, sizeof random, 0) != sizeof random)
		return set_txn_error(t, -EIO, "Error", "cannot generate random numbers");
	(void)snprintf(t->id, sizeof t->id, "%016llx", random);
	r = begin_transaction(t) ?: reserve_first_node(t);
	if (r < 0)
		return r;
	for_each_node_parallel(t, prepare_node);
	for (size_t i = 0; i < t->n; i++)
		ok = collect_prepare_result(t, &t->nodes[i]) && ok;
	find_affected_running_groups(t);
	t->error_id = "NotPrepared";
	return ok ? 0 : -EINVAL;
}

/* ---- Checks before the commit ---- */

bool config_txn_is_noop(const struct transaction *t)
{
	for (size_t i = 0; i < t->n; i++) {
		const struct txn_participant *node = &t->nodes[i];

		if (node->client && !field_equals(node->state, "hash", t->hash))
			return false;
	}
	return !t->discards_missed;
}

/* Queries every reachable node, and returns true if none of them runs the cluster service. */
static bool are_all_nodes_stopped(struct transaction *t)
{
	for (size_t i = 0; i < t->n; i++)
		if (t->nodes[i].client && (fetch_config_state(&t->nodes[i]) < 0 ||
					   !field_get_bool(t->nodes[i].state, "stopped")))
			return false;
	return true;
}

/*
 * A stopped cluster writes no record from which an absent node could learn of the change, and that
 * node might not even reach the others afterwards (C10).
 */
static int check_all_nodes_answer(struct transaction *t)
{
	for (struct txn_participant *node = t->nodes; node < t->nodes + t->n; node++) {
		if (fetch_config_state(node) >= 0)
			continue;
		t->permanent_error = true;
		return set_txn_error(
			t, -EHOSTUNREACH, "NotInstalled",
			"nothing was changed: %s is unreachable, and could not catch up with this "
			"change. Start holdfastd there. If the node is lost, stop holdfastd on all "
			"others, and run on each: holdfast config apply --offline FILE",
			node->name);
	}
	return 0;
}

int config_txn_check_restart(struct transaction *t)
{
	char reasons[512] = "";

	if (json_array_size(t->restart) == 0)
		return 0;
	if (are_all_nodes_stopped(t))
		return check_all_nodes_answer(t);
	for (size_t i = 0; i < json_array_size(t->restart); i++) {
		size_t n = strlen(reasons);

		(void)snprintf(reasons + n, sizeof(reasons) - n, "%s%s", i ? ", " : "",
			       json_string_value(json_array_get(t->restart, i)));
	}
	t->permanent_error = true;
	return set_txn_error(
		t, -EBUSY, "MustStop",
		"this change cannot be applied while the cluster is running (%s). Stop the "
		"cluster with 'holdfast cluster stop', then apply the configuration; the cluster "
		"service restarts automatically",
		reasons);
}

/* ---- groups ---- */

static bool is_rejected_with(const struct transaction *t, int r, const char *answer)
{
	return r == -EREMOTEIO && t->client &&
	       field_equals(varlink_client_error_parameters(t->client), "outcome", answer);
}

/*
 * Calls a method, and retries for up to 5 s while the answer is "not-ready". The coordinator learns
 * from heartbeats that the nodes are prepared, so the coordinator may get this information later
 * than the client.
 */
static int call_retrying_while_not_ready(struct transaction *t, const char *method,
					 json_t *parameters)
{
	ha_time end = ha_time_add(clock_boottime(), 5 * USEC_PER_SEC);
	_cleanup_json_ json_t *owned = parameters;

	for (;;) {
		int r = call_entry_node(t, method, json_incref(owned), COMMIT_TIMEOUT_US, NULL);

		if (!is_rejected_with(t, r, "not-ready") || !ha_time_before(clock_boottime(), end))
			return r;
		(void)poll(NULL, 0, 5 * POLL_MS);
	}
}

/*
 * Returns whether the cluster status shows that the group has not finished stopping. A stop that
 * has failed counts as finished once no other resource of the group is still stopping. A clone
 * counts as stopped only when its instances on the other nodes have stopped too.
 */
static bool is_group_stopping(const json_t *status, const char *name)
{
	const json_t *group = field_find_by_name(status, "groups", name), *resource;

	if (!group)
		return false;
	field_each (resource, status, "resources")
		if (field_equals(resource, "group", name) &&
		    (field_equals(resource, "status", "Offline Pending") ||
		     json_array_size(field_get_array(resource, "standby")) > 0))
			return true;
	return !field_equals(group, "status", "Offline") && !field_equals(group, "status", "Error");
}

/*
 * Waits until the group has stopped or failed to stop. holdfastd then decides whether the
 * configuration can be applied.
 */
static int wait_for_group_stop(struct transaction *t, const char *name, uint64_t timeout_us)
{
	ha_time end = ha_time_add(clock_boottime(), timeout_us);

	while (!t->interrupted && ha_time_before(clock_boottime(), end)) {
		_cleanup_json_ json_t *reply = NULL;
		int r = call_entry_node(t, "GetStatus",
					json_pack("{s:[s, s]}", "lists", "groups", "resources"),
					CALL_TIMEOUT_US, &reply);

		if (r < 0 || !is_group_stopping(field_get_object(reply, "status"), name))
			return r;
		(void)poll(NULL, 0, POLL_MS);
	}
	return 0;
}

/*
 * Stops a floating IP as for a restart, so that the cluster starts it again if no commit follows
 * (C7, G49).
 */
static int stop_removed_fip(struct transaction *t, const char *name)
{
	int r = call_entry_node(
		t, "ResourceStop",
		json_pack("{s:s, s:b, s:b}", "resource", name, "wait", true, "restart", true),
		GROUP_TIMEOUT_US, NULL);

	return is_rejected_with(t, r, "nothing-to-do") ? 0 : r;
}

static int stop_affected_groups(struct transaction *t)
{
	int r = 0;

	for (size_t i = 0; i < json_array_size(t->running) && r >= 0 && !t->interrupted; i++) {
		const char *name = json_string_value(json_array_get(t->running, i));
		bool online = field_equals(field_find_by_name(t->status, "groups", name),
					   "target_state", "online");

		if (online)
			r = call_retrying_while_not_ready(t, "GroupPause",
							  json_pack("{s:s}", "group", name));
		/*
		 * If the group was already told to stop before this transaction, that stop may be
		 * hanging, so use a shorter timeout.
		 */
		if (r >= 0)
			r = wait_for_group_stop(t, name, online ? GROUP_TIMEOUT_US : HANGING_US);
	}
	for (size_t i = 0; i < json_array_size(t->fips) && r >= 0 && !t->interrupted; i++)
		r = stop_removed_fip(t, json_string_value(json_array_get(t->fips, i)));
	if (r >= 0 && t->interrupted)
		return set_txn_error(
			t, -EINTR, "Interrupted",
			"interrupted: the configuration was not changed. Groups that were stopped "
			"for the change are being restarted");
	return r;
}

/* ---- applying ---- */

static bool is_node_expected_to_apply(const struct transaction *t,
				      const struct txn_participant *node)
{
	return node->prepared && (t->restarted || node->in_cluster);
}

static void poll_config_applied(const struct transaction *t, struct txn_participant *node)
{
	int r;

	if (node->applied || !is_node_expected_to_apply(t, node))
		return;
	r = t->restarted ? -ENOTCONN : fetch_config_state(node);
	/* Reconnect, because the daemon may have restarted with the new configuration. */
	if (r < 0 && connect_participant(t, node) >= 0)
		r = fetch_config_state(node);
	node->applied = r >= 0 && field_equals(node->state, "hash", t->hash);
}

static int wait_until_all_applied(struct transaction *t)
{
	ha_time end = ha_time_add(clock_boottime(), APPLY_WAIT_US);
	const struct txn_participant *missing = NULL;

	do {
		missing = NULL;
		for_each_node_parallel(t, poll_config_applied);
		for (size_t i = 0; i < t->n; i++) {
			const struct txn_participant *node = &t->nodes[i];

			if (is_node_expected_to_apply(t, node) && !node->applied)
				missing = node;
		}
		if (!missing)
			return 0;
		(void)poll(NULL, 0, POLL_MS);
	} while (ha_time_before(clock_boottime(), end));
	return set_txn_error(t, -ETIMEDOUT, "NotApplied",
			     "node %s is not using the new configuration yet: %s%s", missing->name,
			     missing->error, field_get_string(missing->state, "problem"));
}

/* A text that happens to equal the missed one was agreed long ago, and needs no commit. */
static bool has_caught_up(struct transaction *t)
{
	for (struct txn_participant *node = t->nodes; node < t->nodes + t->n; node++)
		if (node->self)
			return fetch_config_state(node) >= 0 &&
			       field_equals(node->state, "hash", t->hash) &&
			       !field_get_bool(node->state, "outdated");
	return false;
}

/*
 * Commits the configuration while the cluster is running, after stopping the affected groups. These
 * groups restart automatically, whether the commit succeeds or not (rule C7).
 */
static int commit_to_running_cluster(struct transaction *t)
{
	int r = stop_affected_groups(t);

	if (r < 0)
		return r;
	r = call_retrying_while_not_ready(
		t, "ConfigCommit",
		json_pack("{s:s, s:b}", "hash", t->hash, "leave_running", t->leave_running));
	if (t->discards_missed && is_rejected_with(t, r, "not-ready") && has_caught_up(t))
		r = 0;
	/*
	 * A commit may still take effect if its answer was lost, or if the quorum was lost while it
	 * was pending.
	 */
	t->commit_sent =
		r != -EREMOTEIO || is_rejected_with(t, r, "timeout") ||
		(is_rejected_with(t, r, "no-quorum") && field_get_bool(t->status, "quorate"));
	return r < 0 ? r : wait_until_all_applied(t);
}

/*
 * Returns the generation number for the new configuration, which is higher than any that a node has
 * reported.
 */
static json_int_t next_config_generation(const struct transaction *t)
{
	json_int_t generation = 0;

	for (size_t i = 0; i < t->n; i++) {
		const struct txn_participant *node = &t->nodes[i];
		json_int_t applied = field_get_int(node->prepared, "generation");
		json_int_t agreed = field_get_int(node->state, "generation");

		generation = applied > generation ? applied : generation;
		generation = agreed > generation ? agreed : generation;
	}
	return generation + 1;
}

/*
 * Installs the configuration on each node while the cluster is stopped. The node that the client
 * contacted comes last, because it proxies the connections to the others.
 */
static int commit_to_stopped_cluster(struct transaction *t)
{
	json_int_t generation = next_config_generation(t);
	/* A node may have failed or started while the administrator was reading the prompt. */
	int r = check_all_nodes_answer(t) ?: config_txn_check_restart(t);

	if (r < 0)
		return r;
	t->commit_sent = t->restarted = true;
	for (int last = 0; last < 2; last++) {
		for (struct txn_participant *node = t->nodes; node < t->nodes + t->n; node++) {
			if (!node->prepared || node->self != (last == 1))
				continue;
			node->result = call_participant(
				node, "ConfigInstall",
				json_pack("{s:s, s:I}", "hash", t->hash, "generation", generation),
				INSTALL_TIMEOUT_US, NULL);
			/*
			 * A reset connection is not a failure, because the daemon may have exited
			 * in order to restart. wait_until_all_applied() checks that node
			 * afterwards.
			 */
			node->failed = node->result < 0 && node->result != -ECONNRESET;
			if (node->failed)
				r = set_txn_error(t, -EIO, "NotInstalled", "%s: %s", node->name,
						  node->error);
		}
	}
	return r < 0 ? r : wait_until_all_applied(t);
}

int config_txn_commit(struct transaction *t)
{
	return json_array_size(t->restart) > 0 ? commit_to_stopped_cluster(t)
					       : commit_to_running_cluster(t);
}

/* ---- Cleanup ---- */

/*
 * Tells a node to discard the configuration that it has prepared. Errors are ignored, because the
 * node also discards it by itself after a timeout.
 */
static void discard_prepared_config(const struct transaction *, struct txn_participant *node)
{
	if (node->reserved && node->prepared)
		(void)call_participant(node, "ConfigForget", NULL, CALL_TIMEOUT_US, NULL);
}

void config_txn_cleanup(struct transaction *t)
{
	if (!t->commit_sent)
		for_each_node_parallel(t, discard_prepared_config);
	for (size_t i = 0; i < t->n; i++) {
		(void)varlink_client_free(t->nodes[i].client);
		json_decref(t->nodes[i].state);
		json_decref(t->nodes[i].prepared);
	}
	json_decref(t->status);
	json_decref(t->problems);
	json_decref(t->affected);
	json_decref(t->running);
	json_decref(t->fips);
	json_decref(t->restart);
	(void)varlink_client_free(t->client);
	*t = (struct transaction){0};
}
