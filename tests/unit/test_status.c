/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Compares the table of status fields with the varlink interface, and tests encoding and reading a
 * status.
 */
#include "include/status.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

extern const char agent_varlink[]; /* lib/varlink/io.holdfast.Agent.varlink */

/* ---- the field table ---- */

static const struct {
	const char *type;
	const struct status_field *fields;
} objects[] = {
	{"Status", fields_of_cluster},	    {"Verdict", fields_of_verdict},
	{"Problem", fields_of_problem},	    {"View", fields_of_view},
	{"Node", fields_of_node},	    {"Link", fields_of_link},
	{"Group", fields_of_group},	    {"Resource", fields_of_resource},
	{"Monitor", fields_of_monitor},	    {"MonitorStatistics", fields_of_statistics},
	{"Exclusion", fields_of_exclusion}, {"Service", fields_of_service},
	{"Volume", fields_of_volume},	    {"Replica", fields_of_replica},
	{"Pair", fields_of_pair},	    {"Job", fields_of_job},
	{"Token", fields_of_token},	    {"QuorumDisk", fields_of_quorum_disk},
	{"Fencing", fields_of_fencing},	    {"Watchdog", fields_of_watchdog},
	{"Ebpf", fields_of_ebpf},	    {"Counters", fields_of_counters},
};

/* Returns the varlink type of the field, or NULL if any type is allowed. */
static const char *expected_type(const struct status_field *field)
{
	switch (field->type) {
	case STATUS_TEXT:
	case STATUS_STATE:
		return "string";
	case STATUS_FLAG:
		return "bool";
	case STATUS_JSON:
		return NULL;
	case STATUS_NUMBER:
	case STATUS_US:
	case STATUS_MS:
	case STATUS_LEFT:
	case STATUS_BYTES:
	case STATUS_WALL:
	default:
		return "int";
	}
}

static const struct status_field *find_field(const struct status_field *fields, const char *name)
{
	while (fields->name && strcmp(fields->name, name) != 0)
		fields++;
	return fields->name ? fields : NULL;
}

/*
 * Returns the number of members of the type. The object lists are skipped, because they are added
 * to the status separately.
 */
static size_t check_varlink_type(const char *type, const struct status_field *fields)
{
	static const char *const lists[] = {"nodes",	  "groups",  "resources", "monitors",
					    "exclusions", "volumes", "databases", "services"};
	char start[64], name[64], kind[64];
	size_t n = 0, skip = 0;
	const char *at;

	snprintf(start, sizeof start, "\ntype %s (\n", type);
	at = strstr(agent_varlink, start);
	assert_non_null(at);
	for (at += strlen(start); *at != ')'; at += strcspn(at, "\n") + 1) {
		const struct status_field *field;
		const char *want;

		if (sscanf(at, " %63[a-z_0-9]: %63[^,\n]", name, kind) != 2)
			continue; /* a comment */
		field = find_field(fields, name);
		if (!field && skip < sizeof lists / sizeof *lists &&
		    strcmp(name, lists[skip]) == 0) {
			skip++;
			continue;
		}
		if (!field)
			fail_msg("%s.%s is not in include/schema/status.h", type, name);
		want = expected_type(field);
		if (want && strcmp(kind + (kind[0] == '?'), want) != 0)
			fail_msg("%s.%s: %s there, %s in the table", type, name, kind, want);
		n++;
	}
	return n;
}

TEST(field_table_matches_varlink_interface)
{
	for (size_t i = 0; i < sizeof objects / sizeof *objects; i++) {
		size_t n = 0, listed = check_varlink_type(objects[i].type, objects[i].fields);

		for (const struct status_field *f = objects[i].fields; f->name; f++)
			n += f->offset != STATUS_ALSO;
		if (n != listed)
			fail_msg("%s has %zu members, the table %zu", objects[i].type, listed, n);
	}
}

/* ---- writing ---- */

TEST(encode_status_objects)
{
	json_t *json = status_json(resource, .name = "web", .status = "Online", .type = "\xff\x01",
				   .stopped = true, .nodes = json_pack("[s]", "n1"),
				   .standby = json_array());
	json_t *want = json_pack("{s:s, s:s, s:n, s:s, s:n, s:n, s:i, s:b, s:[s], s:[], s:n, s:n}",
				 "name", "web", "status", "Online", "current", "type", "?\x01",
				 "comment", "group", "check_age_us", 0, "stopped", 1, "nodes", "n1",
				 "standby", "provides", "virtual_mac");

	assert_non_null(want);
	(void)json_object_update_new(want, json_pack("{s:i, s:i, s:i, s:i}", "size_bytes", 0,
						     "available_bytes", 0, "used_percent", 0,
						     "full_in_us", 0));
	assert_true(json_equal(json, want));
	json_decref(json);
	json_decref(want);
	/* If a list could not be allocated, no object is returned and nothing leaks. */
	assert_null(status_encode_object(fields_of_exclusion,
					 &(struct status_exclusion){.name = "apart"}));
	json = status_json(view, .epoch = STATUS_NONE, .members = json_array());
	assert_true(json_is_null(json_object_get(json, "epoch")));
	json_decref(json);
	json = status_string_to_json("a\xc3\xa4\xc3");
	assert_string_equal(json_string_value(json), "a\xc3\xa4?");
	json_decref(json);
}

/* ---- reading ---- */

TEST(json_field_accessors)
{
	json_t *json =
		json_pack("{s:[{s:s, s:i}, {s:s, s:f}], s:[s, s], s:b, s:{}}", "rows", "name", "a",
			  "n", 3, "name", "b", "n", 1.5, "names", "x", "y", "yes", 1, "object");
	const json_t *row;
	size_t n = 0;

	field_each (row, json, "rows") {
		assert_int_equal(row_i, n++);
		assert_true(field_equals(row, "name", n == 1 ? "a" : "b"));
	}
	assert_int_equal(n, 2);
	assert_null(row);
	assert_int_equal(field_get_int(field_find_by_name(json, "rows", "a"), "n"), 3);
	assert_true(field_get_double(field_find_by_name(json, "rows", "b"), "n") > 1.4);
	assert_null(field_find_by_name(json, "rows", "c"));
	assert_true(string_array_contains(field_get_array(json, "names"), "y"));
	assert_false(string_array_contains(field_get_array(json, "names"), "z"));
	assert_true(field_get_bool(json, "yes"));
	assert_non_null(field_get_object(json, "object"));
	/* A field that is missing or has another type reads as empty. */
	assert_null(field_get_object(json, "rows"));
	assert_null(field_get_array(json, "object"));
	assert_string_equal(field_get_string(json, "yes"), "");
	assert_int_equal(field_get_int(NULL, "n"), 0);
	assert_false(string_array_contains(NULL, "x"));
	json_decref(json);
}
