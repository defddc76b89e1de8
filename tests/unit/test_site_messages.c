/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the messages about the roles of two sites (Z1, Z10, Z12). The core is faked. */
#include "agent/daemon/site/methods.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static struct config config = {.n_sites = 1, .sites = {{.id = 1}}};
static struct daemon_context context = {.config = &config};
static struct api api = {.ctx = &context};
static struct core_site_info site;
static struct peer_site_report posted;
static uint64_t incarnation;

FAKE(void, core_get_site_info)(const struct core *, ha_time, struct core_site_info *ret)
{
	*ret = site;
}

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = (struct core_self_info){.incarnation = incarnation};
}

static void record_event(struct daemon_context *, const struct core_event *event)
{
	posted = event->site_report;
}

static void skip_iteration(struct daemon_context *)
{
}

static int setup(void **)
{
	config.managed.uuid = format_text("a");
	config.sites[0].cluster_uuid = format_text("b");
	context.post_event = record_event;
	context.run_iteration = skip_iteration;
	site = (struct core_site_info){.role = SITE_ACTIVE, .term = 2, .durable = true};
	return 0;
}

/* Returns the core's view of a message in which the other site grants the lease `request`. */
static struct peer_site_report receive_grant(const char *request)
{
	json_auto_t *message = json_pack("{s:{s:s, s:i, s:{s:s, s:i}}}", "role", "is",
					 site_role_to_string(SITE_PASSIVE), "term", 2,
					 "stays_passive", "asked", request, "us", 5000);

	posted = (struct peer_site_report){0};
	site_role_on_message(&api, &config.sites[0], message);
	assert_int_equal(posted.term, 2);
	return posted;
}

TEST(role_is_announced_only_after_it_is_saved, setup)
{
	json_auto_t *message = json_object();

	site.durable = false;
	site_role_add_to_message(&api, &config.sites[0], message);
	assert_null(json_object_get(message, "role"));
	site.durable = true;
	site_role_add_to_message(&api, &config.sites[0], message);
	assert_non_null(json_object_get(message, "role"));
}

TEST(grant_counts_only_for_the_daemon_that_asked, setup)
{
	json_auto_t *message = json_object();
	const char *request;

	site.needs_peer_lease = true;
	site_role_add_to_message(&api, &config.sites[0], message);
	request = json_string_value(json_object_get(json_object_get(message, "role"), "asks"));
	assert_int_equal(receive_grant(request).peer_lease_us, 5000);
	context.self = 1;
	assert_int_equal(receive_grant(request).peer_lease_us, 0);
	context.self = 0;
	incarnation++;
	assert_int_equal(receive_grant(request).peer_lease_us, 0);
}

TEST(other_site_lacks_data_while_this_site_is_the_source, setup)
{
	config.n_pairs = config.n_volumes = 1;
	config.n_resources = config.n_groups = 1;
	(void)strcpy(config.pairs[0].name, "v");
	(void)strcpy(config.volumes[0].name, "v");
	config.groups[0].site = true;
	assert_true(receive_grant("").has_all_data);
	config.pairs[0].source = true;
	assert_false(receive_grant("").has_all_data);
}
