/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast postgres create` (docs/design/postgres-admin.md, U50 to U53). op->notes also has the
 * "primary", "timeout_us", and what "save-state" has returned for each node, as "saved".
 */
#include "agent/operations/postgres/postgres.h"

#include "agent/operations/capabilities.h"
#include "include/config_editor.h"
#include "include/ipc/postgres.h"
#include "lib/util/parse.h"

#include <poll.h>
#include <string.h>
#include <sys/random.h>

#define COMMAND_TIMEOUT_US (60 * USEC_PER_SEC)
#define FAILURE_TIMEOUT_US (30 * USEC_PER_SEC)
#define UNDO_GUIDE	   "See \"Removing a database from Holdfast\" in the PostgreSQL guide"

#define refuse_usage(op, ...) operation_refuse(op, OPERATION_USAGE, "Usage", __VA_ARGS__)

/*
 * Copies only the named fields, so that one step's untrusted output cannot inject other fields into
 * the next step's input.
 */
static json_t *copy_fields(json_t *to, const json_t *from, const char *const names[])
{
	for (; *names; names++)
		if (json_object_get(from, *names))
			(void)json_object_set(to, *names, json_object_get(from, *names));
	return to;
}

static bool is_node_online(const json_t *status, const char *name)
{
	const json_t *node = field_find_by_name(status, "nodes", name);

	return field_equals(node, "state", "member") && field_equals(node, "mode", "online");
}

/* ---- saving the state of the servers, and returning to it (U52) ---- */

static bool save_state(struct operation *op, const json_t *arguments)
{
	static const char *const kept[] = {"running", "inode", "unit", "log", NULL};
	json_t *saved = json_array();
	const char *node;

	each_string (node, postgres_get_nodes(op)) {
		json_t *adopt = json_array_get(field_get_array(arguments, "adopt"), node_i);
		const json_t *output = postgres_run_step(
			op, node, "save-state", json_pack("{s:b}", "adopt", json_is_true(adopt)));

		(void)json_array_append_new(saved, copy_fields(json_object(), output, kept));
	}
	(void)json_object_set_new(op->notes, "saved", saved);
	return !postgres_count_problems() ||
	       postgres_fail(op, "CheckFailed", "nothing was changed");
}

/* A standby that was promoted has a later timeline, and may have the only copy of some commits. */
static void check_primary_is_newest(struct operation *op)
{
	json_int_t timeline = 0;
	const char *node;

	each_string (node, postgres_get_nodes(op)) {
		const json_t *output = postgres_run_step(op, node, "get-timeline", NULL);

		if (node_i == 0)
			timeline = field_get_int(output, "timeline");
		else if (field_get_bool(output, "usable") &&
			 field_get_int(output, "timeline") > timeline)
			postgres_add_problem(
				"%s: this standby has been promoted and now has newer data than "
				"the original primary",
				node);
	}
}

static void restore_node(struct operation *op, const char *node, const json_t *saved)
{
	static const char *const steps[] = {"restore-files", "start-server", "drop-objects"};
	size_t problems = postgres_count_problems();
	size_t n = field_get_bool(saved, "running") ? sizeof steps / sizeof *steps : 1;

	for (size_t i = 0; i < n && postgres_count_problems() == problems; i++)
		(void)postgres_run_step(
			op, node, steps[i],
			copy_fields(json_object(), saved,
				    (const char *[]){"inode", "unit", "log", NULL}));
}

/* The runner calls this only once the database has left the configuration. */
static bool restore_state(struct operation *op, const json_t *)
{
	size_t problems = postgres_count_problems();
	const char *node;

	if (!field_get_bool(op->notes, "has_started") && !commit_has_applied(op))
		return true;
	check_primary_is_newest(op);
	if (postgres_count_problems() > problems)
		return postgres_fail(op, "UndoFailed", "the servers remain stopped. " UNDO_GUIDE);
	each_string (node, postgres_get_nodes(op))
		restore_node(op, node, json_array_get(field_get_array(op->notes, "saved"), node_i));
	if (postgres_count_problems() > problems)
		return postgres_fail(op, "UndoFailed",
				     "the previous state is only partly restored. " UNDO_GUIDE);
	return !postgres_fail(op, "Undone",
			      "the database was not created. The previous state is restored");
}

/* ---- waiting until the standbys are in sync ---- */

/* Returns the failure that the status shows, or NULL. The caller frees it. */
static json_t *find_failure(const json_t *status, const json_t *database, const json_t *group)
{
	const json_t *obstacle = json_array_get(field_get_array(group, "unmet_prerequisites"), 0);
	const json_t *replica;

	if (!database)
		return json_string("the status of the database is not available");
	field_each (replica, database, "replicas")
		if (*field_get_string(replica, "problem") && !field_get_int(replica, "percent"))
			return json_sprintf("%s: %s", field_get_string(replica, "node"),
					    field_get_string(replica, "problem"));
	if (obstacle)
		return json_sprintf("%s: %s", field_get_string(obstacle, "node"),
				    field_get_string(obstacle, "reason"));
	if (!field_equals(group, "status", "Online") &&
	    !field_equals(group, "status", "Online Pending"))
		return json_sprintf("group %s has not started", field_get_string(group, "name"));
	field_each (replica, database, "replicas")
		if (field_equals(replica, "state", "unknown") ||
		    !is_node_online(status, field_get_string(replica, "node")))
			return json_sprintf("%s: the replica is not reporting its state",
					    field_get_string(replica, "node"));
	return NULL;
}

/*
 * Reports the progress of the replicas, and asks a new database to use the chosen one as its
 * primary. A refusal may be temporary. If it persists, the group does not start.
 */
static void follow_replicas(struct operation *op, const json_t *database,
			    json_int_t shown[static NODES_MAX])
{
	const char *chosen = field_get_string(op->notes, "primary");
	const json_t *replica;

	field_each (replica, database, "replicas") {
		json_int_t percent = field_get_int(replica, "percent");

		if (!field_get_bool(database, "created") && field_equals(replica, "node", chosen) &&
		    field_equals(replica, "state", "stale"))
			json_decref(cluster_try(op, postgres_get_host(op, chosen), "VolumePromote",
						json_pack("{s:s, s:s, s:b}", "volume",
							  field_get_string(op->notes, "database"),
							  "node", chosen, "accept_data_loss", true),
						COMMAND_TIMEOUT_US));
		if (replica_i >= NODES_MAX || percent <= shown[replica_i])
			continue;
		shown[replica_i] = percent;
		operation_say(op, OPERATION_PROGRESS, "copying to %s: %lld %%",
			      field_get_string(replica, "node"), percent);
	}
}

/* Another primary may have commits of its own, and an absent node cannot be restored. */
static bool can_undo(const struct operation *op, const json_t *status)
{
	return json_object_get(op->notes, "saved") && !field_get_bool(op->notes, "primary_moved") &&
	       is_node_online(status, field_get_string(op->notes, "primary"));
}

/*
 * Gives up once the time in a failed state adds up to the timeout. Time without a failure is not
 * limited, because a checkpoint, a base backup and a recovery can each take hours.
 */
static bool wait_for_database(struct operation *op, const json_t *)
{
	json_int_t shown[NODES_MAX] = {0}, failing_us = 0;

	(void)json_object_set_new(op->notes, "has_started", json_true());
	operation_say(op, OPERATION_PROGRESS, "starting the primary and waiting for the standbys");
	for (;; (void)poll(NULL, 0, POSTGRES_POLL_MS)) {
		json_auto_t *status = cluster_get_status(op), *failure = NULL;
		json_t *database = field_find_by_name(status, "databases",
						      field_get_string(op->notes, "database"));
		const json_t *group =
			field_find_by_name(status, "groups", field_get_string(database, "group"));
		const char *primary = field_get_string(database, "current");

		if (field_equals(database, "status", "Normal") &&
		    field_equals(group, "status", "Online"))
			return json_object_set(op->result, "database", database) == 0;
		if (*primary && !field_equals(op->notes, "primary", primary) &&
		    !field_get_bool(op->notes, "primary_moved")) {
			(void)json_object_set_new(op->notes, "primary_moved", json_true());
			runner_save_notes(op);
		}
		follow_replicas(op, database, shown);
		failure = find_failure(status, database, group);
		failing_us += failure ? POSTGRES_POLL_MS * (json_int_t)USEC_PER_MSEC : 0;
		if (runner_is_interrupted(op))
			return false;
		if (failing_us < field_get_int(op->notes, "timeout_us"))
			continue;
		postgres_add_problem("%s", json_string_value(failure));
		if (!can_undo(op, status))
			return true;
		operation_say(op, OPERATION_PROGRESS,
			      "creation failed; restoring the previous state");
		return operation_fail(op, OPERATION_FAILED, "Incomplete", "%s",
				      json_string_value(failure));
	}
}

static void report_result(const struct operation *op, const json_t *database)
{
	const char *primary = field_get_string(database, "current");
	json_auto_t *standbys = json_array();
	const json_t *replica;

	field_each (replica, database, "replicas")
		if (!field_equals(replica, "node", primary))
			strings_append(standbys, field_get_string(replica, "node"));
	operation_say(op, OPERATION_PLAN, "database %s runs on %s, with %s on %s.",
		      field_get_string(database, "name"), primary,
		      json_array_size(standbys) > 1 ? "synchronous standbys"
						    : "a synchronous standby",
		      strings_join(standbys, ", "));
	operation_say(
		op, OPERATION_PLAN,
		"Add your clients to pg_hba.conf on every node. To try a switchover: holdfast "
		"group move %s --wait",
		field_get_string(database, "group"));
}

static bool finish_creation(struct operation *op, const json_t *arguments)
{
	const char *node, *problem;

	if (op->is_resumed && !json_object_get(op->result, "database"))
		(void)wait_for_database(op, NULL);
	if (!json_object_get(op->result, "database"))
		return postgres_fail(
			op, "Incomplete",
			"the database is not ready yet. Holdfast keeps trying; repeat this command "
			"to watch the progress");
	each_string (node, postgres_get_nodes(op))
		(void)postgres_run_step(op, node, "finish-creation", json_deep_copy(arguments));
	each_string (problem, postgres_get_problems())
		operation_say(op, OPERATION_NOTICE, "warning: %s", problem);
	report_result(op, json_object_get(op->result, "database"));
	return true;
}

enum { SAVE, WAIT, FINISH, COUNT_ };

const struct step_type postgres_create_step_types[COUNT_ + 1] = {
	[SAVE] = {"postgres-save-state", save_state, .undo = restore_state},
	[WAIT] = {"postgres-wait", .run = wait_for_database},
	[FINISH] = {"postgres-finish", finish_creation, .is_final = true},
};

/* ---- the planner (U50, U51) ---- */

struct creation {
	struct operation *op;
	const char *name, *user, *address, *read_address;
	json_t *nodes;
	json_t *checked;	      /* the output of each node's check, by its name */
	const json_t *primary;	      /* that of the first node */
	const char *parking_obstacle; /* why the group cannot be parked, or NULL */
};

static void choose_nodes(const struct creation *c)
{
	struct operation *op = c->op;
	const char *list = operation_get_option(op, "standby");
	const char *self = field_get_string(op->status, "self");
	_cleanup_free_ char *copy = list ? strdup(list) : NULL;
	const json_t *node;

	if (!field_get_bool(field_find_by_name(op->status, "nodes", self), "can_host"))
		operation_refuse(
			op, OPERATION_FAILED, "IsWitness",
			"node %s cannot run groups. Run this command on the node that has the data",
			self);
	strings_append(c->nodes, self);
	for (char *rest = copy, *name; (name = strsep(&rest, ","));) {
		if (!field_get_bool(field_find_by_name(op->status, "nodes", name), "can_host") ||
		    string_array_contains(c->nodes, name))
			refuse_usage(
				op,
				"--standby: '%s' must name a node that can run groups, is not the "
				"primary, and is listed only once",
				name);
		strings_append(c->nodes, name);
	}
	field_each (node, op->status, "nodes")
		if (!list && field_get_bool(node, "can_host"))
			strings_add(c->nodes, field_get_string(node, "name"));
	if (json_array_size(c->nodes) < 2 ||
	    json_array_size(c->nodes) > (list ? POSTGRES_PEERS_MAX + 1 : 2))
		refuse_usage(
			op,
			"--standby needs the names of 1 to %d other nodes that can run groups, "
			"such as n2,n3",
			POSTGRES_PEERS_MAX);
}

static void check_address_syntax(struct operation *op, const char *option, const char *address)
{
	if (!*address || address[strspn(address, "0123456789abcdefABCDEF.:/")])
		refuse_usage(op, "--%s needs a floating IP, such as 10.0.0.100/24", option);
}

static void check_all_nodes(struct creation *c)
{
	struct operation *op = c->op;
	json_t *input = json_pack("{s:O, s:s, s:[s, s*], s:O*}", "nodes", c->nodes, "user", c->user,
				  "floating_ips", c->address, c->read_address, "data_directory",
				  json_object_get(op->input, "data_directory"));
	json_t *primary;
	const char *node;

	(void)json_object_set_new(op->notes, "input", input);
	each_string (node, c->nodes)
		if (!is_node_online(op->status, node))
			postgres_add_problem("%s: the node is not online", node);
	c->primary = primary =
		postgres_run_step(op, strings_get(c->nodes, 0), "check-primary", NULL);
	if (!*field_get_string(primary, "data_directory") &&
	    !postgres_fail(op, "NoData", "nothing was changed"))
		operation_exit(op);
	(void)copy_fields(input, primary,
			  (const char *[]){"data_directory", "config_file", "port", NULL});
	each_string (node, c->nodes)
		(void)json_object_set(
			c->checked, node,
			node_i == 0 ? primary
				    : postgres_run_step(op, node, "check-standby",
							json_pack("{s:O}", "primary", primary)));
}

static json_t *describe_resources(const struct creation *c)
{
	const char *file = field_get_string(c->primary, "config_file");
	json_int_t port = field_get_int(c->primary, "port");
	bool is_strict = operation_has_option(c->op, "strict");
	uint32_t id = 0;

	if (getrandom(&id, sizeof id, 0) < 0)
		operation_refuse(c->op, OPERATION_FAILED, "Error",
				 "cannot generate random numbers");
	const bool follows = capabilities_of_all_nodes(c->op).follows_owner;
	/* clang-format off */
	return json_pack("[{s:s, s:s, s:s, s:s*, s:o*, s:s*, s:o*, s:o*, s:i},"
			 " {s:s, s:s+, s:s, s:s}]",
			 "type", "postgres", "name", c->name,
			 "data_directory", field_get_string(c->primary, "data_directory"),
			 "config_file", *file ? file : NULL,
			 "port", port != POSTGRES_DEFAULT_PORT ? json_integer(port) : NULL,
			 "user", strcmp(c->user, "postgres") != 0 ? c->user : NULL,
			 "synchronous_strict", is_strict ? json_true() : NULL,
			 "follow_owner", follows ? json_true() : NULL,
			 "id", (int)(id % 1000000000U),
			 "type", "fip", "name", c->name, "-ip", "address", c->address,
			 "depends", c->name);
	/* clang-format on */
}

/*
 * Returns the new text, or NULL. There is no failover_delay, because the failover to a synchronous
 * standby loses no commit.
 */
static char *add_groups(const struct creation *c)
{
	const struct config_place groups = {.section = CONFIG_GROUP};
	const char *park_timeout = c->parking_obstacle ? NULL : "1m";
	char *text = operation_require(strdup(c->op->text));
	int r = config_editor_add(&text, groups,
				  json_pack("{s:s, s:O, s:s*, s:o}", "name", c->name, "nodes",
					    c->nodes, "park_timeout", park_timeout, "resources",
					    describe_resources(c)));

	if (r >= 0 && c->read_address)
		r = config_editor_add(&text, groups,
				      json_pack("{s:s+, s:s, s:O, s:s*, s:[{s:s, s:s+, s:s}]}",
						"name", c->name, "-ro", "standby_of", c->name,
						"nodes", c->nodes, "park_timeout", park_timeout,
						"resources", "type", "fip", "name", c->name,
						"-ro-ip", "address", c->read_address));
	return r < 0 ? NULL : text;
}

static const char *draft_configuration(struct creation *c)
{
	static char obstacle[CONFIG_OBSTACLE_SIZE];
	const char *text = add_groups(c);
	const struct config *config = text ? cluster_parse(c->op, text) : NULL;

	if (!config) {
		postgres_add_problem("the cluster configuration would be invalid: %s",
				     operation_get_cause(c->op));
		return NULL;
	}
	c->parking_obstacle = config_find_parking_obstacle(
		config, (uint16_t)config_find_object(config, CONFIG_GROUP, c->name), obstacle);
	/* park_timeout would only cause a warning. */
	return c->parking_obstacle ? add_groups(c) : text;
}

static const char *describe_standby(const json_t *checked)
{
	if (field_get_bool(checked, "adopt"))
		return "the existing standby will keep its data and will be restarted";
	if (field_get_bool(checked, "empty"))
		return "a standby will be created from a base backup";
	return "the data directory will be renamed and replaced by a base backup";
}

static void print_plan(const struct creation *c, struct plan *plan)
{
	json_t *out = plan->lines;
	const json_t *table;
	const char *node;

	plan_add_line(out, "On %s, PostgreSQL %lld will be restarted as the primary.",
		      strings_get(c->nodes, 0), field_get_int(c->primary, "version"));
	plan_add_line(out, "  data directory  %s", field_get_string(c->primary, "data_directory"));
	plan_add_line(out, "  configuration   %s",
		      field_get_string(c->primary, "effective_config_file"));
	plan_add_line(out, "  user            %s", c->user);
	plan_add_line(out, "  floating IP     %s, port %lld", c->address,
		      field_get_int(c->primary, "port"));
	if (c->read_address)
		plan_add_line(out, "  read-only IP    %s", c->read_address);
	each_string (node, c->nodes)
		if (node_i > 0)
			plan_add_line(out, "On %s, %s.", node,
				      describe_standby(json_object_get(c->checked, node)));
	plan_add_line(out, "Holdfast will then manage these servers, and they will listen on all "
			   "addresses.");
	if (c->parking_obstacle)
		plan_add_line(out, "A loss of quorum will restart the primary, because %s.",
			      c->parking_obstacle);
	if (operation_has_option(c->op, "strict"))
		plan_add_line(out,
			      "In strict mode, commits wait until the first standby is ready.");
	if (json_array_size(field_get_array(c->primary, "unlogged"))) {
		plan_add_line(out,
			      "Every switchover and failover empties these unlogged tables and "
			      "sequences.");
		plan_add_line(out, "To keep a table, first run ALTER TABLE ... SET LOGGED.");
	}
	field_each (table, c->primary, "unlogged")
		plan_add_line(out, "  %s", json_string_value(table) ?: "");
}

static void plan_new_database(struct operation *op, struct plan *plan, const char *name)
{
	/* The owner of the data directory could redirect that path to another user's (U50). */
	struct creation c = {.op = op,
			     .name = name,
			     .user = operation_get_option(op, "user") ?: "postgres",
			     .address = field_get_string(op->input, "address"),
			     .read_address = operation_get_option(op, "read-only-address"),
			     .nodes = json_array(),
			     .checked = json_object()};
	json_t *adopt = json_array(), *slots = json_array();
	const char *text, *node;

	choose_nodes(&c);
	check_address_syntax(op, "address", c.address);
	if (c.read_address)
		check_address_syntax(op, "read-only-address", c.read_address);
	check_all_nodes(&c);
	text = draft_configuration(&c);
	if (postgres_count_problems() &&
	    !postgres_fail(op, "CheckFailed",
			   "nothing was changed. Correct these problems, and repeat this command"))
		operation_exit(op);
	each_string (node, c.nodes) {
		const json_t *checked = json_object_get(c.checked, node);

		(void)json_array_append_new(adopt, json_boolean(field_get_bool(checked, "adopt")));
		if (node_i > 0)
			(void)json_array_extend(slots, json_object_get(checked, "slots"));
	}
	print_plan(&c, plan);
	plan_add_step(plan, &postgres_create_step_types[SAVE], json_pack("{s:o}", "adopt", adopt));
	(void)plan_add_commit(op, plan, (struct commit){.text = text, .is_quiet = true});
	plan_add_step(plan, &postgres_create_step_types[WAIT], NULL);
	plan_add_step(plan, &postgres_create_step_types[FINISH],
		      json_pack("{s:o}", "slots", slots));
	plan->question = message_format("Create database %s", name);
	op->result = json_object();
	if (!operation_has_option(op, "dry-run"))
		return;
	plan_add_line(plan->lines, "All checks passed. Nothing was changed.");
	op->result = json_pack("{s:s, s:o}", "user", c.user, "nodes", c.checked);
}

void plan_postgres_create(struct operation *op, struct plan *plan)
{
	const char *name = operation_get_argument(op, 0) ?: "db";
	const char *self = field_get_string(op->status, "self");
	const json_t *database = field_find_by_name(op->status, "databases", name);

	if (op->host)
		refuse_usage(op, "run this command on the node that has the data, without --host");
	if (parse_object_name(name) < 0)
		refuse_usage(op, "'%s' is not a valid group name", name);
	op->notes = json_pack("{s:s, s:s, s:I}", "database", name, "primary", self, "timeout_us",
			      (json_int_t)operation_get_timeout_us(op, FAILURE_TIMEOUT_US));
	if (!database) {
		plan_new_database(op, plan, name);
		return;
	}
	if (operation_has_option(op, "dry-run"))
		operation_refuse(op, OPERATION_FAILED, "Exists", "database %s exists already",
				 name);
	/* The administrator may have repeated the command on a node that does not have the data. */
	if (!field_get_bool(database, "created")) {
		operation_say(op, OPERATION_NOTICE,
			      "Database %s will use the data on %s. On the other nodes, the data "
			      "directory is renamed, and replaced by a base backup.",
			      name, self);
		plan->question = "Use these data";
	}
	plan_add_step(plan, &postgres_create_step_types[WAIT], NULL);
	plan_add_step(plan, &postgres_create_step_types[FINISH], NULL);
}
