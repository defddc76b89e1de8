/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the services of a configuration, the edits of `holdfast set`, and violations of rules. */

#include "include/config_services.h"
#include "include/config_settings.h"
#include "include/status.h"
#include "tests/unit/config_text.h"

#define FILE_PATH "tests/fuzz/corpus/settings/file"

static struct config_settings_error error;
static char edited[8192];

static const char *original(void)
{
	return read_file_text(FILE_PATH);
}

/* `line` is as on the command line, with ';' between arguments. A key without '=' is unset. */
static const char *try_edit(const char *text, const char *line)
{
	_cleanup_free_ char *words = strdup(line), *result = NULL;
	char *rest = words;
	struct config_settings_change change = {.object = strsep(&rest, ";")};

	for (char *word; (word = strsep(&rest, ";")); change.n++) {
		change.assignments[change.n].key = strsep(&word, "=");
		change.assignments[change.n].value = word;
	}
	if (config_settings_edit(text, &change, &result, &error) < 0)
		return NULL;
	(void)snprintf(edited, sizeof edited, "%s", result);
	return edited;
}

static const char *edit(const char *text, const char *line)
{
	if (!try_edit(text, line))
		fail_msg("%s: %s", line, error.text);
	return edited;
}

/* Checks that the edit replaces `from` with `to`, and changes no other byte. */
static void assert_replaces(const char *line, const char *from, const char *to)
{
	const char *text = original(), *at = strstr(text, from);
	char expected[sizeof edited];

	assert_non_null(at);
	(void)snprintf(expected, sizeof expected, "%.*s%s%s", (int)(at - text), text, to,
		       at + strlen(from));
	assert_string_equal(edit(text, line), expected);
}

static void assert_refused(const char *line, const char *words)
{
	assert_null(try_edit(original(), line));
	if (!strstr(error.text, words))
		fail_msg("%s: %s", line, error.text);
}

static void assert_value(const char *text, const char *object, const char *key, const char *value)
{
	struct config *config = load_valid_config(text);
	json_auto_t *keys = config_settings_describe(config, object, &error);
	const json_t *entry;
	const char *found = "(no such key)";
	size_t i;

	json_array_foreach (keys, i, entry)
		if (field_equals(entry, "key", key))
			found = field_get_string(entry, "value");
	assert_string_equal(found, value);
	config_free(config);
}

/* ---- services ---- */

TEST(record_of_a_service_covers_its_present_and_later_parts)
{
	const char *text = edit(edit(original(), "nginx;service=front"), "front;service_id=a1");

	text = edit(text, "front;address=10.0.0.7/24,10.0.0.8/24;check=tcp:80");
	assert_value(text, "web-ip2", "service", "front");
	text = edit(text, "front;service=www");
	assert_value(text, "www", "service_id", "a1");
	assert_value(text, "web-ip2", "service", "www");
	assert_null(strstr(text, "\"front\""));
	assert_null(strstr(edit(text, "www;service"), "service ="));
	assert_null(strstr(edited, "service_id"));
}

static const char *list_members(const struct config *config, const char *name)
{
	static char text[256];
	struct config_service service;
	int n = 0;

	assert_true(config_find_service(config, name, &service));
	for (uint16_t r = 0; r < config->n_resources; r++)
		if (config_service_has_resource(config, &service, r))
			n += sprintf(text + n, "%s ", config->resources[r].name);
	for (uint16_t m = 0; m < config->n_monitors; m++)
		if (config_service_has_monitor(config, &service, m))
			n += sprintf(text + n, "%s ", config->monitors[m].name);
	return text;
}

TEST(services_are_named_after_their_units_or_groups)
{
	struct config *config = load_valid_config(original());
	struct config_service service;
	char names[4 * SERVICE_NAME_SIZE];
	int n = 0;

	for (size_t cursor = 0; config_next_service(config, &cursor, &service);)
		n += sprintf(names + n, "%s ", service.name);
	assert_string_equal(names, "nginx memcached postfix router ");
	assert_string_equal(list_members(config, "nginx.service"),
			    "web-ip nginx-service nginx-unit2 nginx-check ");
	assert_string_equal(list_members(config, "memcached"), "web-ip cache ");
	assert_string_equal(list_members(config, "postfix@-"),
			    "postfix-ip postfix-service postfix-check postfix-alive ");
	assert_string_equal(list_members(config, "router"), "wan lan agent ");
	assert_false(config_find_service(config, "php-fpm", &service));
	config_free(config);
}

/* ---- the text ---- */

TEST(only_the_value_changes)
{
	assert_replaces("web;failback=manual", "\"auto\" /* on purpose */;",
			"\"manual\" /* on purpose */;");
	assert_replaces("nginx;interval=10s", "interval = \"5s\"", "interval = \"10s\"");
	assert_replaces("nginx;check_interval=10s", "interval = \"5s\"", "interval = \"10s\"");
	assert_replaces("n2;fence_delay=2s", "\"10.0.0.2\"; }",
			"\"10.0.0.2\"; fence_delay = \"2s\"; }");
	assert_replaces("cluster;flap_limit=5", "\"demo\"; }", "\"demo\"; flap_limit = 5; }");
	assert_replaces("router;parameters.state=/run/b", "/run/a", "/run/b");
}

TEST(new_key_follows_the_layout)
{
	assert_replaces("nginx;autostart=no", "\t\t);\n\t},\n",
			"\t\t);\n\t\tautostart = false;\n\t},\n");
	assert_replaces("web;comment=say \"a\\b\"", "\t\t);\n\t},\n",
			"\t\t);\n\t\tcomment = \"say \\\"a\\\\b\\\"\";\n\t},\n");
}

TEST(unset_keeps_comments)
{
	assert_replaces("web;nodes", "nodes = [ \"n1\", \"n2\", \"n3\" ]; # n3 is slow",
			"# n3 is slow");
	assert_replaces("web;failover_limit", "\t\tfailover_limit = 3;\n", "");
	assert_replaces("web;start_wait", "", "");
}

TEST(keys_may_be_valid_only_together)
{
	assert_refused("cluster;timeout=3s", "lease");
	assert_value(edit(original(), "cluster;timeout=3s;lease=4s"), "cluster", "timeout", "3s");
}

TEST(key_of_a_service_finds_its_object)
{
	assert_value(edit(original(), "nginx;start_timeout=7s"), "nginx-service", "start_timeout",
		     "7s");
	assert_value(edited, "web-ip", "start_timeout", "15s");
	assert_value(edit(original(), "postfix;retries=7"), "postfix-alive", "retries", "7");
	assert_value(edited, "postfix-check", "retries", "7");
	assert_value(edited, "nginx-check", "retries", "2");
	assert_value(edit(original(), "nginx;interface=eth1"), "web-ip", "interface", "eth1");
	assert_refused("router;interface=eth1", "both wan and lan");
}

TEST(further_unit_has_its_own_name_and_keeps_its_check)
{
	assert_value(edit(original(), "php-fpm;start_timeout=7s"), "nginx-unit2", "start_timeout",
		     "7s");
	edit(edit(original(), "nginx-check;target=nginx-unit2"), "nginx;retries=5");
	memcpy(strstr(edited, "nginx-check"), "other", strlen("other"));
	assert_value(edit(edited, "nginx;check=tcp:80"), "nginx-check", "target", "nginx-service");
	assert_value(edited, "other-check", "url", "http://10.0.0.100:8080/ok");
}

TEST(errors_name_the_nearest_word)
{
	assert_refused("ngnix;ban=n1", "Did you mean 'nginx'?");
	assert_refused("nginx;intervak=1s", "Did you mean 'interval'?");
	assert_refused("nginx;ban=m1", "Did you mean 'n1'?");
	assert_refused("nginx;apart=postfx", "Did you mean 'postfix'?");
	assert_refused("zzz;a=b", "holdfast service list");
	assert_refused("nginx;retries=many", "retries must be a number");
	assert_refused("nginx;interval=soon", "interval");
	assert_refused("nginx;name=other", "config edit");
	assert_refused("n1;witness_key=00", "config edit");
	assert_refused("nginx-check;url", "needs a value");
	assert_refused("nginx;ban=n1;ban=n2", "given twice");
	assert_refused("nginx;address+=10.0.0.9", "give the whole list");
	assert_refused("router;parameters.a b=1", "has no key");
	assert_refused("nginx;comment=a\nb", "control characters");
}

TEST(a_check_is_renamed)
{
	assert_replaces("nginx-check;name=alive", "\"nginx-check\"", "\"alive\"");
	assert_value(edit(original(), "nginx-check;name=alive;retries=5"), "alive", "retries", "5");
	assert_refused("nginx-check;name=postfix-check", "exists already");
	assert_refused("nginx-check;name", "a name must have");
	assert_refused("nginx-check;type=tcp", "add it again");
	assert_refused("nginx;name=shop", "service=NAME");
}

TEST(one_address_changes_as_it_would_in_the_list)
{
	assert_value(edit(original(), "postfix-ip;address=10.0.0.9/24"), "postfix-check", "address",
		     "10.0.0.9");
	/* A new name spares the group its restart. */
	assert_replaces("lan;address=10.0.1.2/24", "\"lan\"; address = \"10.0.1.1/24",
			"\"router-ip\"; address = \"10.0.1.2/24");
}

TEST(shared_name_needs_its_kind)
{
	assert_refused("n3;comment=x", "monitor:n3 or node:n3");
	assert_value(edit(original(), "monitor:n3;comment=x"), "monitor:n3", "comment", "x");
}

/* ---- shortcuts ---- */

TEST(checks_follow_a_changed_address)
{
	edit(original(), "nginx;address=10.0.0.110/24");
	assert_value(edited, "nginx", "address", "10.0.0.110/24");
	assert_value(edited, "nginx", "check", "http://10.0.0.110:8080/ok");
	edit(original(), "postfix;address=fd00::1/64");
	assert_value(edited, "postfix-check", "address", "fd00::1");
	edit(edit(original(), "nginx;address=fd00::2/64"), "nginx;address=10.0.0.7/24");
	assert_value(edited, "nginx", "check", "http://10.0.0.7:8080/ok");
	assert_replaces("nginx;address=10.0.0.100", "", "");
}

TEST(addresses_are_added_and_removed)
{
	edit(original(), "nginx;address=10.0.0.9/24,10.0.0.100/24");
	assert_value(edited, "web-ip", "address", "10.0.0.100/24");
	assert_value(edited, "web-ip2", "address", "10.0.0.9/24");
	edit(edited, "nginx;address=10.0.0.9/24");
	assert_value(edited, "nginx", "address", "10.0.0.9/24");
	assert_value(edited, "nginx", "check", "http://10.0.0.9:8080/ok");
	assert_value(edited, "nginx-service", "depends", "web-ip2");
	assert_refused("nginx;address", "monitor nginx-check checks 10.0.0.100");
	assert_value(edit(original(), "nginx;check;address=none"), "nginx", "address", "");
	assert_value(edited, "nginx-service", "depends", "");
	assert_value(edit(edited, "nginx;address=10.0.0.7/24,10.0.0.8/24"), "nginx-service",
		     "depends", "web-ip");
}

TEST(replaced_further_address_is_a_new_resource)
{
	char both[sizeof edited];

	(void)strcpy(both, edit(original(), "nginx;address=10.0.0.100/24,10.0.0.9/24"));
	edit(edit(both, "web-ip2;interface=eth1"), "nginx;address=10.0.0.100/24,10.0.0.8/24");
	assert_null(strstr(edited, "web-ip2"));
	assert_value(edited, "web-ip3", "address", "10.0.0.8/24");
	assert_value(edited, "web-ip3", "interface", "eth1");
	/* The unit depends on the first address, and must restart with it. */
	assert_value(edit(both, "nginx;address=10.0.0.7/24,10.0.0.9/24"), "web-ip", "address",
		     "10.0.0.7/24");
}

TEST(check_changes_its_kind_and_keeps_its_timers)
{
	edit(original(), "nginx;check=smtp:587");
	assert_value(edited, "nginx", "check", "smtp:587");
	assert_value(edited, "nginx-check", "address", "10.0.0.100");
	assert_value(edited, "nginx", "interval", "5s");
	assert_value(edit(edited, "nginx;check=/bin/test -e /run/ok"), "nginx", "command",
		     "/bin/test -e /run/ok");
	assert_value(edit(edited, "nginx;check=none"), "nginx", "check", "none");
	edit(original(), "memcached;interval=20s;check=tcp:11211");
	assert_value(edited, "memcached-check", "target", "cache");
	assert_value(edited, "memcached", "interval", "20s");
	assert_value(edited, "memcached", "progress_timeout", "1m");
	assert_refused("memcached;interval=20s", "has no health check");
	assert_value(edit(original(), "postfix;check"), "postfix-alive", "retries", "0");
	assert_refused("nginx;check=tcp", "check must be");
}

TEST(only_a_redirected_check_needs_a_trial)
{
	struct config *from = load_valid_config(original());
	struct config *slower = load_valid_config(edit(original(), "nginx;interval=1m"));
	struct config *other = load_valid_config(edit(original(), "nginx;status=204"));
	_cleanup_free_ char *entry = config_format_changed_check(from, other, 0);

	assert_null(config_format_changed_check(from, slower, 0));
	assert_null(config_format_changed_check(from, other, 1));
	assert_non_null(strstr(entry, "status = 204;"));
	assert_null(strstr(entry, "target"));
	config_free(from);
	config_free(slower);
	config_free(other);
}

TEST(ban_keeps_the_order_of_the_other_nodes)
{
	assert_value(edit(original(), "nginx;ban=n1;nodes=n3,n1,n2"), "nginx", "nodes", "n3,n2");
	assert_value(edited, "nginx", "ban", "n1");
	assert_value(edit(edited, "nginx;ban"), "nginx", "nodes", "n3,n2,n1");
	assert_refused("nginx;ban=n1,n2,n3", "no node would be left");
}

TEST(together_and_apart_are_states)
{
	assert_value(edit(original(), "postfix;together=nginx"), "postfix", "together", "web");
	assert_string_equal(edit(edited, "postfix;together"), original());
	assert_refused("nginx;together=memcached", "always share a node");
	assert_null(
		try_edit(edit(original(), "postfix;start_after=router"), "postfix;together=web"));

	assert_value(edit(original(), "postfix;apart=nginx,router"), "router", "apart", "postfix");
	assert_value(edit(edited, "postfix;apart=nginx"), "router", "apart", "");
	assert_value(edited, "postfix", "apart", "web");
	edit(edited, "apart1;groups=web,postfix,router");
	assert_value(edit(edited, "postfix;apart"), "router", "apart", "web");
}

TEST(rules_that_contradict_each_other_are_refused)
{
	static const char *const orders[][3] = {
		{"postfix;together=web", "web;comment", "postfix;apart=web"},
		{"postfix;together=web", "web;comment", "web;apart=postfix"},
		{"postfix;apart=web", "web;comment", "web;together=postfix"},
		{"postfix;together=web", "router;apart=postfix", "router;together=web"},
	};

	for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
		assert_null(
			try_edit(edit(edit(original(), orders[i][0]), orders[i][1]), orders[i][2]));
		assert_non_null(strstr(error.text, "both together and apart"));
	}
	edit(edit(original(), "postfix;together=web"), "postfix;together=;apart=web");
}

/* ---- rules as states ---- */

enum { WEB, POSTFIX, ROUTER };

static enum violation_kind judge(const char *text, uint16_t group, uint8_t web, uint8_t postfix)
{
	struct config *config = load_valid_config(text);
	const uint8_t placement[GROUPS_MAX] = {web, postfix, NODE_NONE};
	enum violation_kind kind = config_find_violation(config, placement, group).kind;

	config_free(config);
	return kind;
}

TEST(each_rule_is_judged_on_the_placement)
{
	assert_int_equal(judge(edit(original(), "web;ban=n1"), WEB, 0, 0), VIOLATION_BANNED);
	assert_int_equal(judge(edited, WEB, 1, 0), VIOLATION_NONE);
	assert_int_equal(judge(edited, WEB, NODE_NONE, 0), VIOLATION_NONE);
	edit(original(), "postfix;together=web");
	assert_int_equal(judge(edited, POSTFIX, 0, 1), VIOLATION_SEPARATED);
	assert_int_equal(judge(edited, WEB, 0, 1), VIOLATION_NONE);
	assert_int_equal(judge(edited, POSTFIX, NODE_NONE, 1), VIOLATION_NONE);
	assert_int_equal(judge(edit(original(), "postfix;apart=web"), WEB, 1, 1),
			 VIOLATION_DISCOURAGED);
	assert_int_equal(judge(edit(edited, "apart1;kind=absolute"), WEB, 1, 1),
			 VIOLATION_EXCLUDED);
	assert_int_equal(judge(edited, WEB, 1, 2), VIOLATION_NONE);
}

TEST(only_a_changed_rule_is_newly_violated)
{
	const uint8_t placement[GROUPS_MAX] = {0, 0, 0};
	struct config *one = load_valid_config(edit(original(), "router;apart=postfix"));
	struct config *both = load_valid_config(edit(original(), "router;apart=postfix,web"));

	assert_false(config_adds_violation(both, placement, one, placement, ROUTER));
	assert_true(config_adds_violation(one, placement, both, placement, ROUTER));
	assert_false(config_adds_violation(one, placement, both, placement, POSTFIX));
	config_free(one);
	config_free(both);
}

TEST(correction_takes_colocated_groups_along_and_breaks_no_other_rule)
{
	struct config *config = load_valid_config(
		edit(edit(edit(original(), "postfix;together=web"), "postfix;apart=router"),
		     "web;ban=n1"));
	uint8_t placement[GROUPS_MAX] = {0, 0, 1};

	assert_int_equal(config_plan_correction(config, placement, WEB, 0b001), NODE_NONE);
	assert_int_equal(config_plan_correction(config, placement, WEB, 0b111), 2);
	assert_memory_equal(placement, ((uint8_t[]){2, 2, 1}), 3);
	/* A ban weighs more than the wish to keep groups apart. */
	placement[WEB] = placement[POSTFIX] = 0;
	assert_int_equal(config_plan_correction(config, placement, WEB, 0b011), 1);
	config_free(config);
}
