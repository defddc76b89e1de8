/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests what the plan of a configuration change says about the cost of a new protection. */
#include "agent/operations/cost.h"

#include "include/config.h"
#include "tests/unit/support.h"

#define FENCING "fencing = { devices = ( { name = \"pdu\"; agent = \"fence_apc\"; } ); };\n"

static struct config *load(const char *cluster, bool fenced)
{
	static struct config_report report;
	struct config *config = NULL;
	const char *text = format_text(
		"cluster = { name = \"c\"; %s };\n%s"
		"nodes = ( { name = \"a\"; links = [ \"10.0.0.1\" ]; %s },\n"
		"{ name = \"b\"; links = [ \"10.0.0.2\" ]; %s },\n"
		"{ name = \"c\"; links = [ \"10.0.0.3\" ]; } );\n"
		"groups = ( { name = \"web\"; nodes = [ \"a\", \"b\" ]; resources = (\n"
		"{ type = \"fip\"; name = \"ip\"; address = \"10.0.0.9/24\"; } ); } );\n",
		cluster, fenced ? FENCING : "",
		fenced ? "fence = ( { devices = \"pdu:1\"; } );" : "",
		fenced ? "fence = ( { devices = \"pdu:2\"; } );" : "");

	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	return config;
}

static const char *describe(const char *cluster, bool fenced)
{
	struct config *from = load("", false), *to = load(cluster, fenced);
	json_auto_t *lines = cost_describe_new_protections(from, to);
	_cleanup_free_ char *text = json_dumps(lines, 0);

	(void)config_free(from);
	(void)config_free(to);
	return format_text("%s", text);
}

TEST(each_new_protection_states_its_cost)
{
	assert_string_equal(describe("detection_time = \"5s\";", false), "[]");
	assert_non_null(strstr(describe("", true), "adds 0 s"));
	assert_non_null(strstr(describe("watchdog = true;", false), "hangs for 5s"));
	assert_non_null(strstr(describe("takeover = \"fence\";", true), "of group web"));
	assert_non_null(strstr(describe("takeover = \"fence\";", true), "fence confirm"));
}
