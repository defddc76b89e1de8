/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests loading a configuration, deriving values, and ordering resources. test_config_golden covers
 * the diagnostics for bad files. tests/stories/config_*.story covers the effects of a file and of
 * changes to it.
 */

#include "include/resource.h"
#include "tests/unit/config_text.h"

/* clang-format off */
#define CLUSTER "cluster = { name = \"demo\"; };\n"
#define NODES \
	"nodes = ( { name = \"n1\"; links = \"10.0.0.1\"; votes = 2; },\n" \
	"          { name = \"n2\"; links = \"10.0.0.2\"; votes = 3; },\n" \
	"          { name = \"n3\"; links = \"10.0.0.3\"; votes = 3; },\n" \
	"          { name = \"w\"; links = \"10.0.0.4\"; witness = true; } );\n"
#define EXEC(name, more) \
	"{ type = \"exec\"; name = \"" name "\"; start = [ \"/bin/true\" ];\n" \
	"  stop = [ \"/bin/true\" ]; " more " }"
#define LATE \
	"depends = \"early\"; start_retries = 2; start_timeout = \"3s\"; stop_timeout = \"4s\";"
#define GROUPS \
	"groups = ( { name = \"g1\"; nodes = \"n3\"; resources = (\n" \
	EXEC("late", LATE) ",\n" EXEC("early", "") ",\n" EXEC("free", "") " ); },\n" \
	"{ name = \"g2\"; autostart = false; accept_split_brain_risk = true; resources = (\n" \
	"  { type = \"fip\"; name = \"ip\"; address = \"10.0.0.9/24\"; } ); } );\n"
#define MONITORS \
	"monitors = ( { type = \"fip\"; name = \"m1\"; resource = \"ip\"; critical = true;\n" \
	"    restarts = 3; failovers = 2; before_final = [ \"/bin/true\" ]; },\n" \
	"  { type = \"process\"; name = \"m2\"; process = \"app\"; target = \"g1\";\n" \
	"    nodes = \"n3\"; timing = \"always\"; final_action = \"reboot\"; },\n" \
	"  { type = \"userspace\"; name = \"m3\"; recovery = \"node\"; } );\n"
#define WAITING \
	"groups = ( { name = \"a\"; failover = \"manual\"; failback = \"auto\";\n" \
	"    failover_limit = 0; start_after = [ \"c\", \"b\" ];\n" \
	"    start_after_same_node = true; start_wait = \"7s\";\n" \
	"    start_wait_timeout = \"continue\"; stop_after = \"c\"; stop_wait = \"8s\";\n" \
	"    stop_wait_on = [ \"group\", \"cluster\" ]; failover_window = \"9s\"; },\n" \
	"  { name = \"b\"; nodes = \"n1\"; resources = ( { type = \"systemd\"; name = \"u\";\n" \
	"      unit = \"x.service\"; stop_retries = 4; failovers = 5;\n" \
	"      final_action_on_last_node = true;\n" \
	"      on_start_failure = \"stop-group\";\n" \
	"      on_stop_failure = \"panic\"; } ); },\n" \
	"  { name = \"c\"; nodes = \"n1\"; }, { name = \"d\"; } );\n" \
	"exclusions = ( { name = \"x\"; kind = \"absolute\"; groups = [ \"b\", \"d\" ]; } );\n"
/* clang-format on */

/* ---- timing ---- */

TEST(timing_derived_from_detection_time)
{
	struct timing_config t = {.detection_us = 30000};

	config_derive_timing(&t);
	assert_int_equal(t.interval_us, 10000);
	assert_int_equal(t.timeout_us, 30000);
	assert_int_equal(t.stall_timeout_us, 5000000);
	assert_int_equal(t.lease_us, 40000);
	assert_int_equal(t.lease_margin_us, 2000);
	assert_int_equal(t.startup_wait_us, 10000000);

	t = (struct timing_config){.detection_us = 250000};
	config_derive_timing(&t);
	assert_int_equal(t.interval_us, 50000);
	assert_int_equal(t.lease_us, 300000);

	t = (struct timing_config){.detection_us = 1000000};
	config_derive_timing(&t);
	assert_int_equal(t.interval_us, 100000);
	assert_int_equal(t.timeout_us, 1000000);
	assert_int_equal(t.lease_us, 1200000);
	assert_int_equal(t.lease_margin_us, 60000);
	assert_int_equal(t.drift_ppm, 1000);
	assert_int_equal(t.startup_wait_us, 10000000);
	assert_int_equal(t.request_timeout_us, 10000000);
	assert_int_equal(t.late_percent, 80);
	assert_int_equal(t.flap_limit, 3);
	assert_int_equal(t.flap_window_us, 60000000);
	assert_int_equal(t.quarantine_us, 30000000);
	assert_int_equal(t.quarantine_max_us, 1800000000);

	t = (struct timing_config){.detection_us = 600000000};
	config_derive_timing(&t);
	assert_int_equal(t.interval_us, 60000000);
	assert_int_equal(t.lease_us, 720000000);
	assert_int_equal(t.stall_timeout_us, 600000000);
	assert_int_equal(t.quarantine_us, 18000000000);
	assert_int_equal(t.quarantine_max_us, 18000000000);
}

TEST(explicit_timing_is_kept)
{
	const struct timing_config set = {{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14}, 15};
	struct timing_config t = set;

	config_derive_timing(&t);
	assert_memory_equal(&t, &set, sizeof t);
}

/*
 * For every detection_time, the derived values are consistent and within the ranges of their keys.
 */
TEST(derived_timing_is_always_valid)
{
	struct config *config = load_valid_config(CLUSTER "nodes = ( { name = \"n1\"; } );\n");

	for (uint64_t d = 30000; d <= 600000000; d += d / 50 + 7) {
		const struct config_key *key;

		config->timing = (struct timing_config){.detection_us = d};
		config_derive_timing(&config->timing);
		memset(&report, 0, sizeof report);
		config_check_timing(config, &report);
		assert_int_equal(report.n, 0);
		for (key = config_section_keys[CONFIG_CLUSTER]; key->name; key++) {
			const uint64_t *v = (const void *)((char *)config + key->offset);

			if (key->type != &config_type_duration)
				continue;
			if (*v < key->min || *v > key->max)
				fail_msg("%s = %llu us with detection_time %llu us", key->name,
					 (unsigned long long)*v, (unsigned long long)d);
		}
	}
	config_free(config);
}

TEST(default_values)
{
	struct config *config = load_valid_config(CLUSTER "nodes = ( { name = \"n1\"; } );\n");
	struct timing_config derived = {.detection_us = 250000};

	config_derive_timing(&derived);
	assert_memory_equal(&config->timing, &derived, sizeof derived);
	assert_int_equal(config->port, 7410);
	assert_int_equal(config->takeover, TAKEOVER_LEASE);
	assert_int_equal(config->kernel_support, KERNEL_SUPPORT_AUTO);
	assert_string_equal(config->key_file, "/etc/holdfast/key");
	assert_string_equal(config->state_directory, "/var/lib/holdfast");
	assert_string_equal(config->run_directory, "/run/holdfast");
	assert_string_equal(config->socket_path, "/run/holdfast/agent.sock");
	assert_string_equal(config->access_group[VARLINK_ACCESS_OPERATE], "holdfast");
	assert_string_equal(config->access_group[VARLINK_ACCESS_VIEW], "holdfast-view");
	assert_true(config->realtime);
	assert_int_equal(config->event_records, 8192);
	config_free(config);
}

/*
 * The expected failover times were computed by hand, to expose a term that is omitted or counted
 * twice.
 */
TEST(failover_time_estimates)
{
	struct config *config = load_valid_config(CLUSTER NODES GROUPS);
	struct config_failover_times times;
	bool programs;

	config_compute_failover_times(config, &times);
	assert_int_equal(times.detection.best_us, 900000);
	assert_int_equal(times.detection.typical_us, 950000);
	assert_int_equal(times.detection.worst_us, 1100000);
	assert_int_equal(times.view.worst_us, 1300000);
	assert_int_equal(times.lease.worst_us, 1200000 + 1200 + 60000);
	assert_int_equal(times.lease.best_us, 1161200);
	assert_int_equal(times.takeover.best_us, 1161200);
	assert_int_equal(times.takeover.worst_us, 1400000);
	/*
	 * The resource "early" (30 min) starts before "late" (3 s, up to three times), and "free"
	 * starts in parallel.
	 */
	assert_int_equal(config_group_max_start_us(config, 0, &programs), 1809000000);
	assert_true(programs);
	assert_int_equal(config_group_max_start_us(config, 1, &programs), 15000000);
	assert_false(programs);
	config_free(config);
}

/* ---- content ---- */

TEST(resources_sorted_by_dependency)
{
	struct config *config = load_valid_config(CLUSTER NODES GROUPS);

	assert_int_equal(config->n_resources, 4);
	assert_string_equal(config->resources[0].name, "early");
	assert_string_equal(config->resources[1].name, "late");
	assert_string_equal(config->resources[2].name, "free");
	assert_string_equal(config->resources[3].name, "ip");
	assert_int_equal(config->resources[1].n_deps, 1);
	assert_int_equal(config->resources[1].deps[0], 0);
	config_free(config);
}

TEST(lookup_by_name_and_index)
{
	struct config *config = load_valid_config(CLUSTER NODES GROUPS);
	struct event_names names;
	char address[INET6_ADDRSTRLEN];

	assert_int_equal(config_find_node(config, "n2"), 1);
	assert_int_equal(config_find_node(config, "n"), -ENOENT);
	assert_int_equal(config_find_group(config, "g2"), 1);
	assert_int_equal(config_find_group(config, "n1"), -ENOENT);
	names = config_event_names(config);
	assert_string_equal(config_node_name(config, 1), "n2");
	assert_null(config_node_name(config, NODE_NONE));
	assert_string_equal(config_format_link(&config->nodes[1].link[0], address), "10.0.0.2");
	assert_string_equal(config_format_link(&config->nodes[1].link[1], address), "");
	assert_string_equal(event_resolve_object_name(&names, NAMED_GROUP, 1), "g2");
	assert_null(event_resolve_object_name(&names, NAMED_MONITOR, UINT16_MAX));
	config_free(config);
}

TEST(conversion_to_core_config)
{
	struct config *config = load_valid_config(CLUSTER NODES GROUPS);
	static struct core_config core;

	memset(&core, 0xff, sizeof core);
	config_to_core(config, 2, &core);
	assert_int_equal(core.n_nodes, 4);
	assert_int_equal(core.self, 2);
	assert_int_equal(core.n_links, 1);
	assert_int_equal(core.n_groups, 2);
	assert_int_equal(core.n_resources, 4);
	assert_int_equal(core.takeover, TAKEOVER_LEASE);
	assert_true(core.config_hash == config->hash && core.safety_hash == config->safety_hash);
	assert_int_equal(core.lease_us, 1200000);
	assert_int_equal(core.stall_timeout_us, 5000000);
	assert_int_equal(core.quarantine_max_us, 1800000000);
	assert_string_equal(core.nodes[1].name, "n2");
	assert_int_equal(core.nodes[1].votes, 3);
	assert_true(core.nodes[1].hosts);
	assert_false(core.nodes[3].hosts);
	assert_int_equal(core.groups[0].n_nodes, 1);
	assert_int_equal(core.groups[0].nodes[0], 2);
	assert_true(core.groups[0].autostart);
	assert_false(core.groups[1].autostart);
	assert_int_equal(core.groups[1].n_nodes, 3); /* All nodes except the witness. */
	assert_string_equal(core.resources[1].name, "late");
	assert_false(core.resources[1].address);
	assert_int_equal(core.resources[1].start_retries, 2);
	assert_int_equal(core.resources[1].deps[0], 0);
	assert_int_equal(core.resources[1].start_timeout_us, 3000000);
	assert_int_equal(core.resources[1].stop_timeout_us, 4000000);
	assert_true(core.resources[3].address);
	assert_int_equal(core.resources[3].group, 1);
	config_free(config);
}

#define PURPOSE_IP "{ name = \"ip\"; type = \"fip\"; address = \"10.0.0.100/24\"; }, "
#define PURPOSE_UNIT(name, suffix, deps) \
	"{ name = \"" name "\"; type = \"systemd\"; unit = \"" name "." suffix "\"; " deps " }"
#define PURPOSE_OCF(name) "{ name = \"" name "\"; type = \"ocf\"; agent = \"heartbeat:" name "\"; }"

/* `expected` has a letter for each resource: a(uxiliary), d(isk) or s(ervice). */
static void assert_purposes(const char *resources, const char *expected)
{
	static struct core_config core;
	char text[2048], found[8] = "";

	(void)snprintf(text, sizeof text,
		       CLUSTER NODES "groups = ( { name = \"g\"; accept_split_brain_risk = true; "
				     "resources = ( %s ); } );",
		       resources);
	struct config *config = load_valid_config(text);
	config_to_core(config, 0, &core);
	for (uint16_t i = 0; i < core.n_resources; i++)
		found[i] = "ads"[core.resources[i].purpose];
	config_free(config);
	assert_string_equal(found, expected);
}

TEST(purposes_follow_from_types_and_dependencies)
{
	assert_purposes(
		PURPOSE_IP PURPOSE_UNIT("x", "service", "") "," PURPOSE_UNIT("web", "service", ""),
		"ass");
	assert_purposes(PURPOSE_IP PURPOSE_UNIT("x", "service", "") "," PURPOSE_UNIT(
				"web", "service", "depends = \"ip\";"),
			"aas");
	assert_purposes(PURPOSE_UNIT("luks", "service", "") "," PURPOSE_UNIT("srv", "mount",
									     "depends = \"luks\";"),
			"dd");
	assert_purposes(
		PURPOSE_OCF("IPaddr2") "," PURPOSE_OCF("LVM-activate") "," PURPOSE_OCF("nginx"),
		"ads");
}

TEST(monitors_to_core)
{
	struct config *config = load_valid_config(CLUSTER NODES GROUPS MONITORS);
	static struct core_config core;

	config_to_core(config, 0, &core);
	assert_true(core.objects_hash == config->objects_hash && core.objects_hash != 0);
	assert_int_equal(core.n_monitors, 3);
	assert_string_equal(core.monitors[0].name, "m1");
	assert_int_equal(core.monitors[0].nodes, 7); /* All nodes except the witness. */
	assert_int_equal(core.monitors[0].active_resource, 3);
	assert_int_equal(core.monitors[0].active_group, UINT16_MAX);
	assert_int_equal(core.monitors[0].recovery, RECOVER_RESOURCE);
	assert_int_equal(core.monitors[0].target, 3);
	assert_int_equal(core.monitors[0].restarts, 3);
	assert_int_equal(core.monitors[0].failovers, 2);
	assert_int_equal(core.monitors[0].scripts, 1 << RECOVERY_FINAL);
	assert_int_equal(core.monitors[0].script_timeout_us, 180000000);
	assert_true(core.monitors[0].critical);
	assert_false(core.monitors[0].gate);
	assert_int_equal(config_get_monitor_group(config, &config->monitors[0]),
			 core.monitors[0].gated_group);
	assert_int_equal(config->monitors[0].resource, 3);
	assert_int_equal(core.monitors[1].nodes, 4);
	assert_int_equal(core.monitors[1].active_resource, UINT16_MAX);
	assert_int_equal(core.monitors[1].active_group, UINT16_MAX);
	assert_int_equal(core.monitors[1].recovery, RECOVER_GROUP);
	assert_int_equal(core.monitors[1].target, 0);
	assert_int_equal(core.monitors[1].failovers, FAILOVERS_NODES);
	assert_int_equal(core.monitors[1].final, FINAL_REBOOT);
	assert_int_equal(core.monitors[2].recovery, RECOVER_NODE);
	assert_int_equal(config_find_monitor(config, "m3"), 2);
	assert_int_equal(config_find_resource(config, "ip"), 3);
	assert_string_equal(config_monitor_type_to_string(config->monitors[1].type), "process");
	config_free(config);
}

TEST(only_disks_have_mount_point)
{
	struct config *config = load_valid_config(
		CLUSTER NODES "groups = ( { name = \"g\"; accept_split_brain_risk = true; "
			      "resources = ( { type = \"disk\"; name = \"d\"; "
			      "device = \"/dev/vg/d\"; mount_point = \"/srv/d\"; },\n"
			      "  { type = \"fip\"; name = \"ip\"; "
			      "address = \"10.0.0.9/24\"; } ); } );");

	assert_string_equal(
		config_get_mount_point(&config->resources[config_find_resource(config, "d")]),
		"/srv/d");
	assert_null(config_get_mount_point(&config->resources[config_find_resource(config, "ip")]));
	config_free(config);
}

TEST(groups_to_core)
{
	struct config *config = load_valid_config(CLUSTER NODES WAITING);
	static struct core_config core;
	const struct core_group_config *a = &core.groups[0];
	const struct core_resource_config *u = &core.resources[0];

	config_to_core(config, 0, &core);
	assert_true(a->failover_manual && a->failback && a->start_same_node);
	assert_true(a->start_wait_continue);
	assert_int_equal(a->failover_limit, 0);
	assert_int_equal(a->failover_window_us, 9000000);
	assert_int_equal(a->n_start_after, 2);
	assert_int_equal(a->start_after[0], 2);
	assert_int_equal(a->start_after[1], 1);
	assert_int_equal(a->n_stop_after, 1);
	assert_int_equal(a->stop_after[0], 2);
	assert_int_equal(a->start_wait_us, 7000000);
	assert_int_equal(a->stop_wait_us, 8000000);
	assert_int_equal(a->stop_wait_when, STOP_WAIT_CLUSTER | STOP_WAIT_GROUP);
	assert_false(core.groups[1].failover_manual || core.groups[1].failback);
	assert_int_equal(core.groups[1].failover_limit, 5);
	assert_int_equal(core.groups[1].stop_wait_when, STOP_WAIT_CLUSTER);
	assert_int_equal(u->stop_retries, 4);
	assert_int_equal(u->failovers, 5);
	assert_int_equal(u->start_final, FINAL_STOP_GROUP);
	assert_int_equal(u->stop_final, FINAL_PANIC);
	assert_true(u->final_alone);
	assert_int_equal(u->start_timeout_us, 90000000);
	assert_int_equal(core.n_exclusions, 1);
	assert_true(core.exclusions[0].absolute);
	assert_int_equal(core.exclusions[0].groups[0], 10);
	assert_string_equal(config->resources[0].type->name, "systemd");
	config_free(config);
}

/* The maximum number of monitors loads, and each keeps its own name and settings. */
TEST(maximum_number_of_monitors)
{
	static struct core_config core;
	struct config *config;
	char *text = NULL, *print;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	assert_non_null(out);
	fprintf(out, "%s%s%smonitors = (\n", CLUSTER, NODES, GROUPS);
	for (unsigned int i = 0; i < MONITORS_MAX; i++)
		fprintf(out,
			"%s{ name = \"m%u\"; type = \"tcp\"; address = \"10.0.0.1\"; port = %u; "
			"interval = \"1s\"; target = \"g1\"; }\n",
			i ? "," : "", i, i + 1);
	fputs(");\n", out);
	assert_int_equal(fclose(out), 0);
	config = load_valid_config(text);
	config_to_core(config, 0, &core);
	assert_int_equal(core.n_monitors, MONITORS_MAX);
	assert_string_equal(core.monitors[MONITORS_MAX - 1].name, "m511");
	assert_int_equal(config->monitors[MONITORS_MAX - 1].port, MONITORS_MAX);
	/* The monitor runs on the nodes that may host its group. */
	assert_int_equal(core.monitors[0].nodes, 4);
	print = config_print(config);
	assert_non_null(print);
	assert_true(strlen(print) < CONFIG_FILE_MAX);
	free(print);
	free(text);
	config_free(config);
}

/* config_validate() covers all sections, even in a struct that did not come from the parser. */
TEST(check_works_on_modified_struct)
{
	struct config *config = load_valid_config(CLUSTER NODES GROUPS);

	config->timing.lease_us = 1;
	config->takeover = TAKEOVER_FENCE;
	memcpy(config->groups[1].name, "g1", 3);
	memset(&report, 0, sizeof report);
	config_validate(config, &report);
	assert_true(report_contains("lease = \"1us\" must be at least \"1s\""));
	assert_true(report_contains("without a fencing device"));
	assert_true(report_contains("group \"g1\": the group in line"));
	config_free(config);
}

/* ---- hashes ---- */

/*
 * Default values must not affect the hash. Otherwise a later version that adds a key would compute
 * a different hash for the same file.
 */
TEST(defaults_are_not_hashed)
{
	static const char set[] = CLUSTER NODES GROUPS MONITORS;
	struct config *config = load_valid_config(set);
	const struct config_key *key;
	const void *object;

	for (int section = 0; section < CONFIG_SECTION_COUNT_; section++) {
		for (size_t i = 0; (object = config_get_object(config, section, i)); i++) {
			for (key = NULL; (key = config_key_next(section, object, key));) {
				struct config_printer printer = {.config = config,
								 .omit_defaults = true};
				size_t size;

				printer.out = open_memstream(&printer.text, &size);
				config_print_key(&printer, key, object, 0);
				assert_int_equal(fclose(printer.out), 0);
				if (size && key->default_value && !strstr(set, key->name))
					fail_msg("default %s: %s", key->default_value,
						 printer.text);
				free(printer.text);
			}
		}
	}
	config_free(config);
}

/* ---- reports ---- */

#define SLOW "cluster = { name = \"c\"; detection_time = \"1s\"; };\n"

/* The list of differences is bounded and says how many were omitted. */
TEST(long_diff_is_truncated)
{
	struct config *from = load_valid_config(SLOW NODES), *to;
	char *text = NULL, *differences;
	size_t size, lines = 0;
	FILE *out = open_memstream(&text, &size);

	(void)fputs(SLOW NODES "groups = ( ", out);
	for (int g = 0; g < 16; g++) {
		(void)fprintf(out,
			      "%s{ name = \"g%d\"; nodes = [ \"n1\" ]; "
			      "accept_split_brain_risk = true; resources = ( ",
			      g ? ", " : "", g);
		for (int i = 0; i < 32; i++)
			(void)fprintf(out,
				      "%s{ type = \"exec\"; name = \"r%d-%d\"; start = [ \"/a\" ]; "
				      "stop = [ \"/b\" ]; }",
				      i ? ", " : "", g, i);
		(void)fputs(" ); }", out);
	}
	(void)fputs(" );\nmonitors = ( ", out);
	for (int m = 0; m < MONITORS_MAX; m++)
		(void)fprintf(out, "%s{ name = \"m%d\"; type = \"script\"; command = [ \"/a\" ]; }",
			      m ? ", " : "", m);
	(void)fputs(" );\n", out);
	assert_int_equal(fclose(out), 0);
	to = load_valid_config(text);
	differences = config_format_differences(from, to);
	for (const char *s = differences; *s; s++)
		lines += *s == '\n';
	assert_int_equal(lines, CONFIG_DIFFERENCES_MAX + 1);
	assert_non_null(strstr(differences, "and 40 more differences\n"));
	free(differences);
	free(text);
	config_free(from);
	config_free(to);
}

TEST(report_is_bounded_and_sanitized)
{
	memset(&report, 0, sizeof report);
	for (unsigned int i = 0; i < CONFIG_PROBLEMS_MAX + 5; i++)
		config_report_error(&report, 100 - i, "%0999d\x1b", 1);
	assert_int_equal(report.n, CONFIG_PROBLEMS_MAX);
	assert_int_equal(report.errors, CONFIG_PROBLEMS_MAX + 5);
	assert_true(report.truncated);
	config_report_sort(&report);
	for (size_t i = 1; i < report.n; i++)
		assert_true(report.problem[i - 1].line < report.problem[i].line);
	config_report_add(&report, true, 0, "more");
	assert_int_equal(report.errors, CONFIG_PROBLEMS_MAX + 5);

	memset(&report, 0, sizeof report);
	config_report_warning(&report, 7, "quoted \x1b[31m \xff");
	assert_string_equal(report.problem[0].text, "quoted ?[31m ?");
	assert_int_equal(report.errors, 0);
}

TEST(file_size_limit)
{
	char *text = malloc(CONFIG_FILE_MAX + 2);
	struct config *config = NULL;

	assert_non_null(text);
	memset(text, '\n', CONFIG_FILE_MAX + 1);
	text[CONFIG_FILE_MAX + 1] = '\0';
	assert_int_equal(config_load_text("big.conf", text, &config, &report), -EINVAL);
	assert_true(report_contains("big.conf is larger than 1048576 bytes"));
	memcpy(text, CLUSTER, strlen(CLUSTER));
	text[CONFIG_FILE_MAX] = '\0';
	assert_int_equal(config_load_text("big.conf", text, &config, &report), -EINVAL);
	/* This time the file is parsed, and is rejected for its content. */
	assert_true(report_contains("key \"nodes\" is missing"));
	assert_null(config);
	free(text);
}
