/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The decisions of `holdfast service add` and `service remove` that protect data
 * (docs/design/applications.md): the planned configuration, the findings on a node, and the
 * command's checks of those findings. The daemon and systemd are faked.
 */
#include "agent/operations/service/service.h"
#include "lib/resource/isolation.h"
#include "tests/unit/planner_fixture.h"
#include "tests/unit/step_fixture.h"

#define UNIT "hf-test.service"

/* Returns the value of JSON text that has apostrophes in place of quotation marks. */
static json_t *parse_json(const char *text)
{
	char *copy = format_text("%s", text);
	json_t *value;

	for (char *c = copy; (c = strchr(c, '\''));)
		*c = '"';
	value = json_loads(copy, 0, NULL);
	if (!value)
		fail_msg("invalid JSON: %s", copy);
	return value;
}

static json_t *run_tool_main(const json_t *input)
{
	const struct draft_request request = message_decode(draft_request, input);
	draft_fn *make = field_equals(input, "subcommand", "add-service")      ? draft_addition
			 : field_equals(input, "subcommand", "remove-service") ? draft_removal
									       : draft_completion;
	int fd = memfd_create("input", MFD_CLOEXEC);
	struct operation op = {0};
	struct draft draft;

	if (field_equals(input, "subcommand", "unit")) {
		if (json_dumpfd(input, fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0 ||
		    dup2(fd, STDIN_FILENO) < 0)
			abort();
		exit(unit_step_main(1, NULL));
	}
	if (make(&op, &request, &draft))
		return message_encode(draft, &draft);
	return json_pack("{s:O}", "error", op.failure);
}

/* Runs a step, or makes a draft from the configuration `text`. The caller frees the reply. */
static json_t *run_tool(const char *subcommand, const char *text, const char *fields)
{
	json_auto_t *input = parse_json(format_text("{'subcommand': '%s', 'name': '" UNIT
						    "', 'unit': '" UNIT "', "
						    "'units': [{'unit': '" UNIT "'}], %s}",
						    subcommand, fields));
	json_t *reply;

	(void)json_object_set_new(input, "text", json_string(text));
	reply = run_step_in_child(run_tool_main, input);
	assert_non_null(reply);
	return reply;
}

/* ---- the plan ---- */

#define NODES                                                       \
	"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; },\n" \
	"  { name = \"n2\"; links = [ \"10.0.0.2\" ]; }"
#define WITH_ARBITER "cluster = { name = \"c\"; arbiter = \"10.0.0.254\"; };\n" NODES " );\n"
#define WITH_WITNESS                           \
	"cluster = { name = \"c\"; };\n" NODES \
	",\n  { name = \"n3\"; links = [ \"10.0.0.3\" ]; witness = true; } );\n"
#define WITH_WATCHDOG WITH_WITNESS "agent = { watchdog = { device = \"/dev/watchdog\"; }; };\n"
#define ADDRESS	      "'address': '10.0.0.100/24'"
#define DISK	      "'disk': '/dev/disk/by-id/wwn-1', 'mount_point': '/srv/data'"
#define PLAIN_DISK    DISK ", 'not_reserved_because': 'it has no reservations'"
#define BINDS	      "'disk': '/dev/disk/by-id/wwn-1', 'binds': ['/var/lib/a-b', '/srv/c']"

static const char *replace_all(const char *text, const char *old, const char *new)
{
	for (const char *at; (at = strstr(text, old));)
		text = format_text("%.*s%s%s", (int)(at - text), text, new, at + strlen(old));
	return text;
}

/*
 * Returns the planned configuration, with each resource on one line, or the name and the message of
 * the error.
 */
static const char *plan(const char *subcommand, const char *text, const char *fields)
{
	json_auto_t *reply = run_tool(subcommand, text, fields);
	const json_t *error = field_get_object(reply, "error");

	text = replace_all(field_get_string(reply, "text"), "\n\t\t  ", " ");
	return format_text("%s%s %s", replace_all(text, "\n      ", " "),
			   field_get_string(error, "name"), field_get_string(error, "text"));
}

TEST(isolated_service_cannot_write_to_disks_or_shares)
{
	const char *text = plan("add-service", WITH_WITNESS,
				ADDRESS ", " DISK ", 'isolate': true, 'read_only_shares': true");

	assert_has(text, "isolate_on_quorum_loss = true;");
	assert_has(text, "read_only_shares = true;");
	assert_has(text, "reservation = true;");
	assert_has(text, "depends = [ \"hf-test-ip\", \"hf-test-disk\" ];");
}

TEST(accepted_directories_are_added_to_the_earlier_ones)
{
	const char *text =
		plan("add-service", WITH_WATCHDOG, ADDRESS ", 'local_directories': ['/srv/a']");

	text = plan("add-service", text, "'local_directories': ['/srv/b c', '/srv/a']");
	assert_has(text, "local_directories = [ \"/srv/a\", \"/srv/b c\" ];");
	assert_has(plan("add-service", text, "'local_directories': ['/srv/a/../b']"), "NotChanged");
}

#define WITH_TIMER(optional)                                                    \
	ADDRESS ", 'units': [{'unit': 'job.timer', 'optional': " optional "}, " \
		"{'unit': '" UNIT "', 'depends': ['job.timer']}]"

TEST(timer_that_was_not_named_does_not_prevent_isolation)
{
	json_auto_t *offered = run_tool("add-service", WITH_WITNESS, WITH_TIMER("true"));
	const char *text =
		plan("add-service", WITH_WITNESS, WITH_TIMER("true") ", 'isolate': true");

	assert_true(message_decode(draft, offered).needs_isolation);
	assert_string_equal(strings_get(message_decode(draft, offered).omitted_timers, 0),
			    "job.timer");
	assert_has(text, "depends = [ \"hf-test-ip\" ];");
	assert_lacks(text, "job.timer");
	assert_has(plan("add-service", text, WITH_TIMER("true") ", " BINDS), "hf-test-dir2");
	assert_has(plan("add-service", WITH_WATCHDOG, WITH_TIMER("true")), "job.timer");
	assert_has(plan("add-service", WITH_WITNESS, WITH_TIMER("false") ", 'isolate': true"),
		   "cannot be isolated");
}

TEST(service_that_must_run_only_once_needs_more_than_an_arbiter)
{
	static const char *const refused[] = {
		ADDRESS ", 'isolate': true", ADDRESS ", " DISK, ADDRESS ", " DISK ", 'clone': true",
		ADDRESS ", 'binds': []",     "'clone': false",	ADDRESS ", 'manual_mode': true"};

	EACH (fields, refused)
		assert_has(plan("add-service", WITH_ARBITER, *fields), "manual_mode = true;");
	assert_has(plan("add-service", WITH_ARBITER, ADDRESS ", 'clone': true"), "clone = true;");
}

TEST(removal_keeps_the_resources_that_the_administrator_has_added)
{
	static const char *const others[] = {
		"type = \"disk\"; device = \"/dev/disk/by-id/wwn-2\"; mount_point = \"/srv/b\"; "
		"reservation = true;",
		"type = \"systemd\"; unit = \"other.service\"; isolate_on_quorum_loss = true;",
	};
	const char *added =
		plan("add-service", WITH_WITNESS, ADDRESS ", " DISK ", 'isolate': true");
	const char *first = strstr(added, "{ type = ");

	assert_non_null(first);
	assert_lacks(plan("remove-service", added, "'clone': false"), "hf-test");
	EACH (other, others) {
		const char *text = format_text("%.*s{ name = \"other\"; %s },\n%s",
					       (int)(first - added), added, *other, first);

		text = plan("remove-service", text, "'clone': false");
		assert_has(text, *other);
		assert_lacks(text, UNIT);
		assert_lacks(text, "hf-test-disk");
	}
}

/* ---- the parts of a service ---- */

#define RECORDED   ", 'isolate': true, 'service_id': 'a1'"
#define SERVICE_B  ", 'name': 'b.service', 'unit': 'b.service', 'units': [{'unit': 'b.service'}]"
#define ANY	   "'clone': false"
#define FURTHER_IP "{ type = \"fip\"; name = \"%s\"; address = \"10.0.0.101/24\"; %s },\n"

static const char *insert_resource(const char *text, const char *entry)
{
	const char *first = strstr(text, "{ type = ");

	assert_non_null(first);
	return format_text("%.*s%s%s", (int)(first - text), text, entry, first);
}

static void expect_only_the_cluster(const char *text)
{
	assert_has(text, "cluster = ");
	assert_lacks(text, "type = ");
}

TEST(service_with_a_further_address_is_removed_whole)
{
	static const char *const records[] = {", 'isolate': true", RECORDED};
	static const char *const names[] = {"hf-test-ip2", "vip"};

	EACH (record, records)
		EACH (name, names) {
			const char *text = plan(
				"add-service", WITH_WITNESS,
				format_text(ADDRESS ", 'url': 'http://10.0.0.100/'%s", *record));

			assert_true(!strstr(text, "service_id") == (record == records));
			text = plan("remove-service",
				    insert_resource(text, format_text(FURTHER_IP, *name, "")), ANY);
			expect_only_the_cluster(text);
			assert_has(plan("add-service", text, ADDRESS RECORDED),
				   "name = \"hf-test-ip\"");
		}
}

/* A load balancer would otherwise keep sending clients to a node without the service. */
TEST(probe_port_leaves_with_its_service)
{
	const char *text = plan("add-service", WITH_WITNESS, ADDRESS RECORDED);

	text = insert_resource(text, "{ type = \"probe_port\"; name = \"p\"; port = 9000; },\n");
	expect_only_the_cluster(plan("remove-service", text, ANY));
}

TEST(recorded_service_keeps_its_parts_under_any_names)
{
	const char *text = plan("add-service", WITH_WITNESS,
				ADDRESS ", " BINDS ", 'url': 'http://10.0.0.100/'" RECORDED);

	text = replace_all(text, "\"hf-test-", "\"x-");
	text = replace_all(text, "x-service", "main");
	text = replace_all(text, "name = \"hf-test\"", "name = \"front\"");
	expect_only_the_cluster(plan("remove-service", text, ANY));
	expect_only_the_cluster(plan("remove-service", text, "'unit': 'alias.service'"));
}

TEST(shared_address_leaves_with_the_last_service)
{
	const char *both = plan("add-service", WITH_WITNESS, ADDRESS ", " DISK RECORDED), *text;

	both = plan("add-service", both, ADDRESS SERVICE_B RECORDED);
	text = plan("remove-service", both, ANY);
	assert_lacks(text, UNIT);
	assert_has(text, "10.0.0.100");
	assert_has(text, "hf-test-disk");
	assert_has(plan("add-service", text, "'address': '10.0.0.101/24'" RECORDED), "hf-test-ip2");
	expect_only_the_cluster(plan("remove-service", text, ANY SERVICE_B));
	expect_only_the_cluster(
		plan("remove-service", plan("remove-service", both, ANY SERVICE_B), ANY));
}

TEST(group_that_was_written_by_hand_keeps_its_own_address)
{
	const char *text =
		plan("add-service",
		     WITH_WITNESS "groups = ( { name = \"web\"; resources = ( { type = \"fip\"; "
				  "name = \"ip\"; address = \"10.0.0.100/24\"; } ); } );\n",
		     ADDRESS RECORDED);

	text = insert_resource(text, format_text(FURTHER_IP, "web-ip", "service = \"hf-test\";"));
	text = plan("remove-service", text, ANY);
	assert_has(text, "10.0.0.100");
	assert_lacks(text, "10.0.0.101");
	expect_only_the_cluster(plan("remove-service", text, "'name': 'web.service'"));
}

TEST(service_cannot_span_two_groups)
{
	const char *text = plan("add-service", WITH_WITNESS, ADDRESS RECORDED);

	text = plan("add-service", text, "'address': '10.0.0.101/24'" SERVICE_B RECORDED);
	text = replace_all(text, "service = \"b\"", "service = \"hf-test\"");
	assert_has(plan("remove-service", text, ANY), "must be in one group");
}

TEST(added_services_cause_no_advice_to_spread_the_groups)
{
	static struct config_report report;
	const char *text = WITH_WITNESS;
	struct config *config;

	for (int i = 0; i < 4; i++)
		text = plan("add-service", text,
			    format_text("'name': 's%d.service', 'unit': 's%d.service', "
					"'units': [{'unit': 's%d.service'}], 'isolate': true",
					i, i, i));
	assert_int_equal(config_load_text("", text, &config, &report), 0);
	assert_int_equal(config->n_groups, 4);
	for (size_t i = 0; i < report.n; i++)
		assert_lacks(report.problem[i].text, "all start on");
	(void)config_free(config);
}

#define VOLUME                                        \
	"storage = { volume_group = \"vg\"; };\n"     \
	"managed = { uuid = \"0\"; last_id = 1; };\n" \
	"volumes = ( { name = \"v\"; id = 1; size = \"8MiB\"; nodes = [ \"n1\", \"n2\" ]; } );\n"

TEST(directories_are_bound_from_one_disk)
{
	json_auto_t *reply =
		run_tool("add-service", WITH_WITNESS, ADDRESS ", " BINDS ", 'isolate': true");
	const char *text = field_get_string(reply, "text");

	assert_has(text,
		   "source = \"/var/lib/holdfast-data/hf-test-disk/.holdfast/var-lib-a%2db\";");
	assert_has(text, "depends = [ \"hf-test-ip\", \"hf-test-disk\", \"hf-test-dir2\" ];");
	assert_has(text, "park_timeout");
	assert_true(string_array_contains(field_get_array(reply, "mount_points"), "/srv/c"));

	text = plan("add-service", text,
		    "'binds': ['/srv/d'], 'storage': '/var/lib/holdfast-data/hf-test-disk'");
	assert_has(text, "srv-d\"; depends = \"hf-test-dir2\";");
	assert_has(text, "\"hf-test-disk\", \"hf-test-dir3\" ];");
	assert_lacks(plan("remove-service", text, "'clone': false"), "hf-test");
}

TEST(directories_are_bound_from_one_volume_once_it_exists)
{
	static const char fields[] =
		ADDRESS ", 'isolate': true, 'binds': ['/srv/a', '/srv/b'], "
			"'replicas': [{'volume': 'v', 'directory': '/var/lib/holdfast-data/v'}], "
			"'storage': '/var/lib/holdfast-data/v'";
	const char *text = plan("add-service", WITH_WITNESS VOLUME,
				format_text("%s, 'volumes_exist': true", fields));

	assert_has(text, "source = \"/var/lib/holdfast-data/v/.holdfast/srv-b\";");
	assert_has(text, "\"v-fs\", \"hf-test-dir2\" ];");
	assert_has(plan("add-service", WITH_WITNESS, fields), "depends = [ \"hf-test-ip\" ];");
}

#define COMPLETE(text, fields) plan("complete-service", text, fields)

TEST(service_with_data_waits_for_a_paused_node_even_if_it_cannot_be_parked)
{
	const char *plain = plan("add-service", WITH_WITNESS, ADDRESS ", 'isolate': true");
	const char *disk = plan("add-service", WITH_WATCHDOG, ADDRESS ", " PLAIN_DISK);

	assert_has(COMPLETE(plain, "'has_data': true"), "failover_delay = \"3s\";");
	assert_has(COMPLETE(plain, "'has_data': true"), "park_timeout = \"1m\";");
	assert_lacks(COMPLETE(plain, "'has_data': false"), "failover_delay");
	assert_has(disk, "failover_delay = \"3s\";");
	assert_lacks(disk, "park_timeout");
	disk = plan("add-service", WITH_WITNESS, ADDRESS ", " DISK ", 'isolate': true");
	assert_has(disk, "park_timeout");
}

TEST(failover_delay_follows_the_services_of_the_group)
{
	const char *text = plan("add-service", WITH_WITNESS, ADDRESS ", 'isolate': true");
	const char *first = strstr(text, "{ type = ");

	text = format_text(
		"%.*s{ name = \"ip\"; type = \"fip\"; address = \"10.0.0.101/24\"; },\n%s",
		(int)(first - text), text, first);
	text = COMPLETE(text, "'start_us': 2000000");
	assert_has(text, "failover_delay = \"2s\";");
	assert_has(COMPLETE(text, "'start_us': 1000000"), "failover_delay = \"2s\";");
	assert_has(COMPLETE(text, "'start_us': 9000000"), "failover_delay = \"4s\";");
	assert_lacks(plan("remove-service", text, "'clone': false"), "failover_delay");
}

/* G18a */
TEST(service_has_one_limit_for_its_restarts)
{
	static const char fields[] = ADDRESS ", 'isolate': true, 'url': 'http://10.0.0.100/'";
	static const char own_limit[] =
		WITH_WITNESS "groups = ( { name = \"web\"; resources = ( { type = \"fip\"; name = "
			     "\"ip\"; address = \"10.0.0.100/24\"; start_retries = 2; } ); } );\n";
	const char *text = plan("add-service", WITH_WITNESS, fields);

	assert_has(text, "restarts = 1;");
	assert_lacks(strstr(text, "monitors"), "restarts");
	text = plan("add-service", own_limit, fields);
	assert_ptr_equal(strstr(text, "restarts"), strstr(strstr(text, "monitors"), "restarts"));
	assert_has(text, "restarts = 1;");
}

#define DECLINED    "'not_isolated_because': 'of an option'"
#define BEST_EFFORT "isolate_on_quorum_loss = true; best_effort_isolation = true;"
#define FENCED_NODE(n)                                        \
	"{ name = \"n" n "\"; links = [ \"10.0.0." n "\" ]; " \
	"fence = ( { devices = \"pdu:" n "\"; } ); }"
#define WITH_FENCING(third_node)                                                     \
	"cluster = { name = \"c\"; takeover = \"fence\"; };\n"                       \
	"fencing = { devices = ( { name = \"pdu\"; agent = \"/bin/true\"; } ); };\n" \
	"nodes = ( " FENCED_NODE("1") ", " FENCED_NODE("2") third_node " );\n"

#define NO_RESTART "'no_restart': true"

TEST(isolation_is_preferred_to_the_watchdog_where_it_works)
{
	static const char *const needs_watchdog[] = {ADDRESS ", " DECLINED, ADDRESS ", " DISK,
						     ADDRESS ", " NO_RESTART, WITH_TIMER("true")};
	json_auto_t *reply = run_tool("add-service", WITH_WATCHDOG, ADDRESS);

	assert_string_equal(field_get_string(reply, "protection"), "isolation");
	assert_true(field_get_bool(reply, "prefers_isolation"));
	assert_false(field_get_bool(reply, "waits_for_watchdog"));
	EACH (fields, needs_watchdog) {
		json_auto_t *other = run_tool("add-service", WITH_WATCHDOG, *fields);

		assert_string_equal(field_get_string(other, "protection"), "watchdog");
	}
}

/* K26, W3 */
TEST(service_is_isolated_in_addition_to_its_watchdog)
{
	json_auto_t *isolated = run_tool("add-service", WITH_WATCHDOG, ADDRESS ", " NO_RESTART);
	json_auto_t *plain = run_tool("add-service", WITH_WATCHDOG, ADDRESS ", " DECLINED);
	const char *text = field_get_string(isolated, "text");

	assert_has(text, BEST_EFFORT);
	assert_has(COMPLETE(text, "'has_data': false"), "park_timeout");
	assert_lacks(field_get_string(plain, "text"), "isolat");
	assert_string_equal(field_get_string(plain, "restarts_because"), "of an option");
	assert_string_equal(field_get_string(isolated, "protection"), "watchdog");
	assert_true(field_get_bool(isolated, "waits_for_watchdog"));
	assert_int_equal(field_get_int(isolated, "failover_us"),
			 field_get_int(plain, "failover_us"));
}

static const char *add_second_service(const char *first_fields)
{
	json_auto_t *first = run_tool("add-service", WITH_WATCHDOG, first_fields);

	return plan("add-service", field_get_string(first, "text"),
		    ADDRESS ", 'name': 'b.service', 'unit': 'b.service', "
			    "'units': [{'unit': 'b.service'}]");
}

TEST(service_is_isolated_unasked_only_if_its_group_can_then_be_parked)
{
	assert_has(add_second_service(ADDRESS ", " NO_RESTART),
		   "unit = \"b.service\"; " BEST_EFFORT);
	assert_has(add_second_service(ADDRESS ", " DECLINED), "unit = \"b.service\"; depends");
	assert_lacks(plan("add-service", WITH_WATCHDOG, ADDRESS ", " PLAIN_DISK), "isolat");
	assert_has(plan("add-service", WITH_WATCHDOG, ADDRESS ", " DISK), BEST_EFFORT);
	assert_has(plan("add-service", WITH_WATCHDOG, ADDRESS ", 'binds': [], " NO_RESTART),
		   BEST_EFFORT);
	assert_has(plan("add-service", WITH_FENCING(", " FENCED_NODE("3")), ADDRESS), BEST_EFFORT);
	assert_has(plan("add-service", WITH_FENCING(""), ADDRESS), "unit = \"" UNIT "\"; depends");
}

TEST(disk_is_reserved_with_every_protection_unless_a_node_cannot_reserve_it)
{
	assert_has(plan("add-service", WITH_WATCHDOG, ADDRESS ", " DISK), "reservation = true;");
	assert_has(plan("add-service", WITH_FENCING(""), ADDRESS ", " DISK), "reservation = true;");
	assert_lacks(plan("add-service", WITH_WATCHDOG, ADDRESS ", " PLAIN_DISK), "reservation");
}

TEST(service_that_joins_a_reserved_disk_is_isolated_in_addition_to_its_watchdog)
{
	const char *text = plan(
		"add-service",
		WITH_WATCHDOG "groups = ( { name = \"data\"; resources = (\n"
			      "{ type = \"fip\"; name = \"ip\"; address = \"10.0.0.100/24\"; },\n"
			      "{ type = \"disk\"; name = \"disk\"; mount_point = \"/srv\";\n"
			      "device = \"/dev/disk/by-id/wwn-1\"; reservation = true; } ); } );\n",
		ADDRESS ", " NO_RESTART);

	assert_has(text, BEST_EFFORT);
	assert_has(COMPLETE(text, "'has_data': true"), "park_timeout");
}

/* ---- the findings on a node ---- */

static struct node {
	const char *setting, *program; /* the unit's only command */
	bool delegates, has_containers, commands_fail;
	const char *profile, *container; /* as JSON, or NULL */
} node;

static int reset_node(void **)
{
	node = (struct node){.setting = ""};
	return 0;
}

FAKE(bool, unit_has_command)
(const char *, const char *setting, bool (*matches)(const char *, const char *))
{
	return strcmp(setting, node.setting) == 0 && matches(node.program, node.program);
}

FAKE(int, sd_bus_get_property_trivial)
(sd_bus *, const char *, const char *, const char *, const char *property, sd_bus_error *, char,
 void *ret)
{
	if (strcmp(property, "Delegate") == 0)
		*(int *)ret = node.delegates;
	return 0;
}

FAKE(const char *, unit_get_string)(const char *, const char *, const char *property)
{
	return strcmp(property, "FragmentPath") == 0 ? "/lib/systemd/system/" UNIT : "";
}

FAKE(sd_bus *, unit_get_bus)(void)
{
	return NULL;
}

FAKE(json_t *, unit_get_list)(const char *, const char *, const char *)
{
	return json_array();
}

FAKE(json_t *, unit_list_launchers)(const char *)
{
	return json_array();
}

FAKE(json_t *, unit_list_processes)(const char *)
{
	return json_array();
}

FAKE(bool, unit_is_running)(const char *)
{
	return false;
}

FAKE(bool, unit_is_enabled)(const char *)
{
	return false;
}

FAKE(int, isolation_open_unit_cgroup)(const char *, pid_t *)
{
	return -ESRCH;
}

FAKE(struct profile, profile_find)(const char *, bool)
{
	return message_empty(profile);
}

FAKE(bool, container_is_engine_unit)(const char *)
{
	return node.has_containers;
}

FAKE(bool, container_find_all)(const char *, struct container_list *ret)
{
	*ret = (struct container_list){0};
	if (node.container)
		list_append(*ret,
			    message_decode(container, message_keep(parse_json(node.container))));
	return node.container;
}

static const char *command_user; /* of the latest command */

FAKE(bool, application_run)(const json_t *, const char *user, uint64_t, bool, char **ret_output)
{
	command_user = user ?: "root";
	*ret_output = strdup("");
	return !node.commands_fail;
}

/* K24: a stop command would get writable shares, and a unit's own mounts would be hidden. */
TEST(unit_that_needs_the_mounts_of_the_host_is_recognized)
{
	static const struct {
		struct node node;
		bool allowed;
	} rows[] = {
		{{.setting = "ExecStart", .program = "/usr/bin/server"}, true},
		{{.setting = "ExecStop", .program = "/bin/kill"}, true},
		{{.setting = "ExecStop", .program = "/usr/bin/flush"}, false},
		{{.setting = "ExecStopPost", .program = "/usr/bin/flush"}, false},
		{{.setting = "ExecStartPre", .program = "/bin/mount"}, false},
		{{.setting = "ExecStart", .program = "/bin/mount"}, false},
		{{.setting = "", .delegates = true}, false},
	};

	EACH (row, rows) {
		json_auto_t *reply = NULL;

		node = row->node;
		reply = run_tool("unit", "", "'step': 'inspect'");
		if (field_get_bool(reply, "allows_private_mounts") != row->allowed)
			fail_msg("row %td", row - rows);
	}
}

static const char *find_data(void)
{
	json_auto_t *values = node.profile ? parse_json(node.profile) : NULL;
	const struct profile profile = message_decode(profile, values);
	const json_t *found = application_find_data(UNIT, &profile, &(struct data_request){0}).data;

	command_user = command_user ?: "";
	return keep_until_exit(json_dumps(found, 0));
}

TEST(search_for_data_runs_no_command_as_root, reset_node)
{
	static const char *const profiles[] = {NULL, "{'data_command': ['list']}"};

	EACH (profile, profiles) {
		node.profile = *profile;
		command_user = NULL;
		assert_string_equal(find_data(), "[]");
		assert_string_equal(command_user, "nobody");
	}
}

TEST(data_that_cannot_be_located_count_as_local, reset_node)
{
	node.has_containers = true;
	assert_has(find_data(), "has not answered");
	node.container = format_text("{'mounts': [{'RW': true, 'Name': '%064d'}]}", 0);
	assert_has(find_data(), "anonymous volume");
	node.container = "{}";
	assert_string_equal(find_data(), "[]");
	node.profile = "{'data_command': ['list']}";
	node.commands_fail = true;
	assert_has(find_data(), "data_command has failed");
}

/* ---- the command's checks of the nodes n1 and n2 ---- */

static const struct situation {
	/* Changes to the default replies, as {"NODE STEP": FIELDS}. null means no reply. */
	const char *replies;
	const char *message; /* a part of the command's output */
	bool has_disk;
	const char *owner; /* of the group's floating IP */
} * situation;

static json_t *answer_call(const char *node_name, const char *method, json_t *input)
{
	const char *step = format_text("%s %s", node_name, field_get_string(input, "step"));
	json_t *changes = json_object_get(parse_json(situation->replies), step);
	json_t *reply = parse_json("{'load_state': 'loaded', 'allows_private_mounts': true, "
				   "'done': true}");

	if (strcmp(method, "GetStatus") == 0)
		return parse_json(format_text(
			"{'status': {'self': 'n1', "
			"'groups': [{'name': 'app', 'status': 'Online', 'current': '%s'}], "
			"'nodes': [{'name': 'n1', 'can_host': true}, "
			"{'name': 'n2', 'can_host': true}]}}",
			situation->owner ?: ""));
	(void)json_object_update(reply, changes);
	return json_is_null(changes) ? NULL : json_pack("{s:o}", "output", reply);
}

static bool apply_text(const char *)
{
	return false;
}

FAKE(bool, runner_is_interrupted)(struct operation *)
{
	return false;
}

static void check_and_prepare_nodes(struct operation *op, struct plan *plan)
{
	struct service *s = service_of(op);

	s->unit = UNIT;
	s->mount_point = situation->has_disk ? "/srv/data" : NULL;
	list_append(s->resolved.units, (struct service_unit){.unit = UNIT});
	s->draft = message_decode(
		draft, parse_json("{'nodes': ['n1', 'n2'], 'group': 'app', 'isolated': true}"));
	service_check_nodes(s);
	(void)service_print_preparations(s, plan->lines);
	plan_add_line(plan->lines, "%s mounts.", s->needs_host_mounts ? "Host" : "Private");
	if (!service_prepare_nodes(s))
		service_refuse(s, "%s", s->failure);
}

static void expect_outcome(const struct situation *row, int wanted)
{
	situation = row;
	assert_has(expect_operation(check_and_prepare_nodes, "", wanted), row->message);
}

#define RUNS	  "{'running': true}"
#define HAS_FILES "'n2 survey-files': {'files': ['table']}"

TEST(service_whose_data_would_be_lost_is_refused)
{
	static const struct situation refused[] = {
		{"{'n2 find-data': {'data': ['/srv/orders']}}", .message = "would stay behind"},
		{"{'n2 find-data': null}", .message = "n2: cannot check"},
		{"{'n2 inspect': " RUNS "}", "runs here without the disk", .has_disk = true},
		{"{" HAS_FILES "}", "has no copy of them", .has_disk = true},
		{"{" HAS_FILES ", 'n2 search-disk': null}", "cannot be compared", .has_disk = true},
		{"{'n2 survey-files': null}", "nothing was changed", .has_disk = true},
		{"{'n2 resolve-accounts': null}", "nothing was changed", .has_disk = true},
		{"{'n1 survey-files': {'accounts': {'user db': true}}, "
		 "'n1 resolve-accounts': {'ids': {'user db': 101}}, "
		 "'n2 resolve-accounts': {'ids': {'user db': 102}}}",
		 "user db has the ID 102", .has_disk = true},
	};

	EACH (row, refused)
		expect_outcome(row, OPERATION_FAILED);
	expect_outcome(&(struct situation){"{" HAS_FILES ", 'n2 search-disk': {'found': true}}", "",
					   .has_disk = true},
		       OPERATION_OK);
}

TEST(service_that_could_run_twice_is_refused)
{
	static const struct situation refused[] = {
		{"{'n2 inspect': null}", .message = "n2: cannot check"},
		{"{'n2 inspect': {'leak': 'a raw socket'}}", .message = "isolated: a raw socket"},
		{"{'n2 inspect': {'no_isolation': 'a helper'}}", .message = "isolated: a helper"},
		{"{'n2 inspect': {'started_by': ['a.timer']}}", .message = "is started by a.timer"},
		{"{'n2 find-data': {'restart_policy': 'always'}}", .message = "a second copy"},
		{"{'n2 inspect': {'enabled': true}, 'n2 disable': {'done': false}}",
		 .message = "cannot disable"},
		{"{'n1 inspect': " RUNS ", 'n2 inspect': " RUNS ", 'n2 stop': null}",
		 .message = "cannot stop"},
	};

	EACH (row, refused)
		expect_outcome(row, OPERATION_FAILED);
}

TEST(instance_with_the_data_is_not_stopped)
{
	expect_outcome(&(struct situation){"{'n2 inspect': " RUNS "}", "its floating IP is on n1",
					   .owner = "n1"},
		       OPERATION_FAILED);
	expect_outcome(&(struct situation){"{'n1 inspect': " RUNS ", "
					   "'n2 inspect': {'running': true, 'mounted': true}}",
					   "On n1, " UNIT " will be stopped", .has_disk = true},
		       OPERATION_OK);
}

TEST(one_node_that_needs_the_mounts_of_the_host_decides)
{
	static const struct situation rows[] = {
		{"{}", .message = "Private mounts"},
		{"{'n1 inspect': {'allows_private_mounts': false}}", .message = "Host mounts"},
		{"{'n2 inspect': {'allows_private_mounts': false}}", .message = "Host mounts"},
	};

	EACH (row, rows)
		expect_outcome(row, OPERATION_OK);
}
