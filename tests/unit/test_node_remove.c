/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the conditions under which `node remove` makes a plan. */
#include "agent/operations/settings/settings.h"
#include "tests/unit/planner_fixture.h"

#define TEXT                                                                             \
	"cluster = { name = \"demo\"; arbiter = \"10.0.0.254\"; };\n"                    \
	"nodes = ( { name = \"alpha\"; links = \"10.0.0.1\"; },\n"                       \
	"  { name = \"beta\"; links = \"10.0.0.2\"; },\n"                                \
	"  { name = \"gamma\"; links = \"10.0.0.3\"; } );\n"                             \
	"storage = { volume_group = \"vg0\"; };\n"                                       \
	"managed = { uuid = \"0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60\"; last_id = 7; };\n" \
	"volumes = ( { name = \"db\"; id = 7; size = \"8MiB\";\n"                        \
	"  nodes = [ \"alpha\", \"beta\" ]; deleted = \"2026-01-01T00:00:00Z\"; %s } );\n"

static const char *node_state, *volume_keys;

static json_t *answer_call(const char *, const char *method, json_t *parameters)
{
	json_t *status = json_load_file("tests/golden/cli/node-down.json", 0, NULL);

	if (strcmp(method, "VolumeDelete") == 0)
		(void)snprintf(runner_world->text, sizeof runner_world->text, "forgot %s",
			       field_get_string(parameters, "volume"));
	(void)json_object_set_new(json_array_get(json_object_get(status, "nodes"), 0), "state",
				  json_string(node_state));
	return strcmp(method, "GetStatus") == 0 ? json_pack("{s:o}", "status", status) : NULL;
}

static bool apply_text(const char *)
{
	return false;
}

static void plan_removal(struct operation *op, struct plan *plan)
{
	op->text = format_text(TEXT, volume_keys);
	op->config = cluster_parse(op, op->text);
	plan_node_remove(op, plan);
}

TEST(node_that_may_run_groups_is_not_removed)
{
	static const char *const states[] = {"unreachable", "unknown", "mismatch"};

	volume_keys = "";
	for (size_t i = 0; i < sizeof states / sizeof *states; i++) {
		node_state = states[i];
		assert_has(expect_operation(plan_removal, "alpha --yes", OPERATION_FAILED),
			   "may still be running groups");
	}
}

TEST(only_a_purged_replica_leaves_with_its_node)
{
	node_state = "member";
	volume_keys = "";
	assert_has(expect_operation(plan_removal, "alpha --yes", OPERATION_FAILED),
		   "alpha has a replica of volume db");
	volume_keys = "purged = \"2026-01-01T00:00:00Z\";";
	assert_has(expect_operation(plan_removal, "alpha --yes", OPERATION_FAILED),
		   "VolumeDelete has failed");
	assert_string_equal(runner_world->text, "forgot 7");
}
