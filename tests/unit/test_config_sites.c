/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The configuration of two sites of which one is active (docs/sites.md). */

#include "include/config.h"
#include "tests/unit/test.h"
#include "util/clock.h"

#include <stdio.h>
#include <string.h>

#define HERE  "11111111-1111-4111-8111-111111111111"
#define THERE "22222222-2222-4222-8222-222222222222"
#define PAIR  "33333333-3333-4333-8333-333333333333"

static struct config_report report;

/* `site`: keys of that section. NULL: it is refused. */
static struct config *load(const char *site, bool paired)
{
	struct config *config = NULL;
	char text[4096];

	(void)snprintf(text, sizeof text,
		       "cluster = { name = \"c\"; arbiter = \"192.0.2.1\"; };\n"
		       "nodes = ( { name = \"a\"; links = [ \"192.0.2.11\" ]; },\n"
		       "  { name = \"b\"; links = [ \"192.0.2.12\" ]; } );\n"
		       "%s\n"
		       "groups = ( { name = \"web\"; site = \"active\"; resources = (\n"
		       "  { type = \"fip\"; name = \"ip\"; address = \"192.0.2.50/24\"; } ); } );\n"
		       "managed = { uuid = \"" HERE "\"; last_id = 1; };\n%s",
		       site,
		       paired ? "sites = ( { name = \"d\"; id = 1; uuid = \"" PAIR
				"\"; cluster_uuid = \"" THERE "\"; } );\n"
			      : "");
	return config_load_text("test", text, &config, &report) < 0 ? NULL : config;
}

static bool says(const char *words)
{
	for (size_t i = 0; i < report.n; i++)
		if (strstr(report.problem[i].text, words))
			return true;
	return false;
}

TEST(with_etcd)
{
	struct config *c = load("site = { address = \"192.0.2.10\"; lease = \"10s\";\n"
				"  etcd = [ \"https://192.0.2.20:2379\" ]; };",
				true);
	static struct core_config core;

	assert_non_null(c);
	assert_string_equal(config_partner(c)->name, "d");
	assert_true(says("etcd asks for no login") && !says("not encrypted"));
	assert_true(config_group_by_site(c, 0));
	/* and what goes on without an agent, and clocks */
	assert_true(config_site_wait_us(c) > 10 * USEC_PER_SEC + c->timing.stall_timeout_us);
	config_to_core(c, 0, &core);
	assert_true(core.site && core.groups[0].site && !core.site_odd);
	assert_int_equal(core.site_lease_us, 10 * USEC_PER_SEC);
	(void)config_free(c);
}

TEST(without_etcd)
{
	struct config *c = load("site = { address = \"192.0.2.10\"; };", true);

	assert_non_null(c);
	assert_false(config_group_by_site(c, 0));
	(void)config_free(c);
	c = load("site = { address = \"192.0.2.10\"; };", false);
	assert_non_null(c);
	assert_null(config_partner(c));
	assert_true(says("paired with another one"));
	(void)config_free(c);
}

TEST(refused)
{
	assert_null(load("", true));
	assert_true(says("needs another site"));
	assert_null(load("site = { address = \"192.0.2.10\"; failover = \"auto\"; };", true));
	assert_true(says("needs etcd"));
	assert_null(load("site = { address = \"192.0.2.10\"; failover = \"auto\"; failover_after = "
			 "\"5s\"; etcd = [ \"http://192.0.2.20:2379\" ]; };",
			 true));
	assert_true(says("must be at least") && says("is not encrypted"));
	assert_null(load("site = { address = \"192.0.2.10\"; etcd = [ \"192.0.2.20\" ]; };", true));
	assert_true(says("must be a URL"));
}
