/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which commands the configure role may run (docs/design/delegation.md). */

#include "include/config_operation.h"
#include "tests/unit/config_text.h"

#define FILE_PATH "tests/fuzz/corpus/settings/file"

static char text[8192];
static struct config *config;

static void load(void)
{
	struct config_settings_change change = {
		.object = "cluster", .assignments = {{"offered_units", "redis,web@a"}}, .n = 1};
	_cleanup_free_ char *edited = NULL;
	struct config_settings_error error;

	if (config)
		return;
	assert_int_equal(config_settings_edit(read_file_text(FILE_PATH), &change, &edited, &error),
			 0);
	(void)snprintf(text, sizeof text, "%s", edited);
	config = load_valid_config(text);
}

/* Returns the command, after the name of the error if it is refused. Frees `options`. */
static const char *judge(const char *name, const char *object, json_t *options)
{
	static char verdict[2048];
	json_auto_t *request = json_pack("{s:s, s:s, s:o}", "operation", name, "object", object,
					 "options", options);
	struct config_settings_error error;
	_cleanup_free_ char *command = NULL;
	struct operation operation;
	int r;

	load();
	assert_non_null(request);
	r = operation_prepare(config, text, request, &operation, &error);
	if (operation.words)
		command = operation_format_command(&operation, false);
	json_decref(operation.words);
	(void)snprintf(verdict, sizeof verdict, "%s%s%s", r < 0 ? error.name : "",
		       r < 0 && command ? ": " : "", command ?: "");
	return verdict;
}

/* `options` is JSON, with ' in place of ". */
static void assert_verdict(const char *name, const char *object, const char *options,
			   const char *expected)
{
	_cleanup_free_ char *json = strdup(options);

	for (char *at = json; (at = strchr(at, '\''));)
		*at = '"';
	assert_string_equal(judge(name, object, json_loads(json, JSON_ALLOW_NUL, NULL)), expected);
}

static bool needs_root(const char *object, const char *key, const char *value)
{
	const char *verdict = judge("set", object, json_pack("{s:{s:s?}}", "values", key, value));

	return strncmp(verdict, "NeedsRoot", strlen("NeedsRoot")) == 0;
}

TEST(permitted_requests_become_commands)
{
	assert_verdict("service add", "redis", "{'address': '10.0.0.9/24', 'local_data': true}",
		       "holdfast service add redis --address=10.0.0.9/24 --local-data");
	assert_verdict("service add", "web@a.service", "{'clone': false, 'check': 'tcp:80'}",
		       "holdfast service add web@a.service --check=tcp:80");
	assert_verdict("set", "nginx", "{'values': {'nodes': 'n2,n1', 'comment': 'a b'}}",
		       "holdfast set nginx nodes=n2,n1 'comment=a b'");
	assert_verdict("set", "nginx", "{'values': {'failback': null}}",
		       "holdfast unset nginx failback");
	assert_verdict("volume resize", "data", "{'size': '2G'}", "holdfast volume resize data 2G");
}

TEST(only_offered_units_can_be_protected)
{
	static const char *const units[] = {"ssh", "redis.socket", "web@b", "web@", "Redis"};

	for (size_t i = 0; i < sizeof units / sizeof *units; i++)
		if (strncmp(judge("service add", units[i], json_object()), "NeedsRoot", 9) != 0)
			fail_msg("%s", units[i]);
	assert_verdict("service check", "ssh", "{}", "NoSuchObject: holdfast service check ssh");
	assert_verdict("service sync", "ssh", "{}", "NoSuchObject: holdfast service sync ssh");
}

TEST(paths_disks_and_programs_need_root)
{
	assert_verdict("service add", "redis", "{'data': '/etc'}",
		       "NeedsRoot: holdfast service add redis --data=/etc");
	assert_verdict("service add", "redis", "{'disk': '/dev/sdb'}",
		       "NeedsRoot: holdfast service add redis --disk=/dev/sdb");
	assert_verdict("service add", "redis", "{'empty_disk': 'sdb'}",
		       "NeedsRoot: holdfast service add redis --empty-disk=sdb");
	assert_verdict("service add", "redis", "{'check': 'http://other/'}",
		       "NeedsRoot: holdfast service add redis --check=http://other/");
	assert_true(needs_root("nginx", "check", "/bin/true"));
	assert_true(needs_root("cluster", "watchdog", "/dev/sda"));
	assert_true(needs_root("cluster", "watchdog", "false"));
	assert_true(needs_root("cluster", "watchdog", NULL));
}

TEST(a_check_requests_only_the_own_address)
{
	static const char *const foreign[] = {
		"http://10.0.0.101/",
		"http://localhost/",
		"http://10.0.0.100.example/",
		"http://10.0.0.100@example/",
		"http://10.0.0.100:80@example/",
	};

	assert_false(needs_root("nginx", "check", "http://10.0.0.100:81/health"));
	for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++) {
		const char *verdict = judge("set", "nginx",
					    json_pack("{s:{s:s}}", "values", "check", foreign[i]));

		if (strncmp(verdict, "holdfast", strlen("holdfast")) == 0)
			fail_msg("%s", verdict);
	}
}

static void edit_as_root(const char *object, const char *key, const char *value)
{
	struct config_settings_change change = {
		.object = object, .assignments = {{key, value}}, .n = 1};
	_cleanup_free_ char *edited = NULL;
	struct config_settings_error error;

	if (config_settings_edit(text, &change, &edited, &error) < 0)
		fail_msg("%s", error.text);
	(void)snprintf(text, sizeof text, "%s", edited);
	config_free(config);
	config = load_valid_config(text);
}

TEST(a_hidden_path_stays_on_its_address)
{
	assert_true(needs_root("nginx", "address", "10.0.0.110/24"));
	assert_false(needs_root("nginx", "address", "10.0.0.100/24,10.0.0.110/24"));
	assert_verdict("set", "nginx",
		       "{'values': {'address': '10.0.0.110', 'check': 'http://10.0.0.110/a'}}",
		       "holdfast set nginx address=10.0.0.110 check=http://10.0.0.110/a");
	assert_verdict("set", "nginx", "{'values': {'check': 'http://10.0.0.100/(hidden)'}}",
		       "InvalidSetting: holdfast set nginx 'check=http://10.0.0.100/(hidden)'");
}

TEST(a_hidden_request_stays_on_its_address_and_port)
{
	load();
	edit_as_root("postfix", "check", "tcp:25");
	edit_as_root("postfix", "expect", "250");
	edit_as_root("postfix", "send", "SECRET");
	assert_true(needs_root("postfix", "address", "10.0.0.111/24"));
	assert_false(needs_root("postfix", "interval", "9s"));
	assert_verdict("set", "postfix", "{'values': {'address': '10.0.0.111', 'check': 'tcp:26'}}",
		       "holdfast set postfix address=10.0.0.111 check=tcp:26");
	config = config_free(config);
}

TEST(an_error_does_not_quote_a_hidden_path)
{
	json_auto_t *request = json_pack("{s:s, s:s, s:{s:{s:s}}}", "operation", "set", "object",
					 "nginx", "options", "values", "address", "fe80::5");
	struct config_settings_error error;
	struct operation operation;

	load();
	edit_as_root("nginx", "check", "http://10.0.0.100/SECRET");
	assert_true(operation_prepare(config, text, request, &operation, &error) < 0);
	assert_null(strstr(error.text, "SECRET"));
	json_decref(operation.words);
	config = config_free(config);
}

/* FNV-1a can be run backwards, and its lowest bit is the parity of the text's lowest bits. */
TEST(the_hash_is_not_linear_while_the_role_is_on)
{
	unsigned int seen = 0;

	load();
	edit_as_root("cluster", "configure_group", "holdfast-configure");
	for (char comment[] = "0"; *comment < 'z'; *comment += 2) {
		edit_as_root("nginx", "comment", comment);
		seen |= 1U << (config->hash & 1);
	}
	assert_int_equal(seen, 3);
	config = config_free(config);
}

TEST(decisions_of_root_cannot_be_undone)
{
	load();
	assert_verdict("service sync", "nginx", "{'replace_newer': true}",
		       "NeedsRoot: holdfast service sync nginx --replace-newer");
	assert_true(needs_root("nginx", "address", "10.0.0.100/1"));
	assert_true(needs_root("monitor:n3", "interval", "1h"));

	edit_as_root("postfix", "apart", "router");
	assert_false(needs_root("postfix", "apart", NULL));
	edit_as_root("apart1", "kind", "absolute");
	assert_true(needs_root("postfix", "apart", NULL));

	edit_as_root("postfix", "start_after", "web");
	assert_true(needs_root("postfix", "start_after", NULL));

	edit_as_root("postfix", "check", "/bin/true");
	assert_true(needs_root("postfix", "check", NULL));
	assert_true(needs_root("postfix", "check", "smtp"));

	edit_as_root("postfix-ip", "check", "0");
	assert_true(needs_root("postfix", "address", "10.0.0.111/24"));

	assert_false(needs_root("cluster", "watchdog", "true"));
	edit_as_root("cluster", "watchdog", "/dev/watchdog1");
	assert_true(needs_root("cluster", "watchdog", "true"));
	config = config_free(config);
}

TEST(the_replicas_of_a_database_need_root)
{
	(void)snprintf(text, sizeof text, "%.*s", (int)sizeof text - 1,
		       read_file_text("tests/compat/samples/postgres.conf"));
	edit_as_root("n3", "witness", "false");
	assert_false(needs_root("db", "nodes", "n2,n1"));
	assert_true(needs_root("db", "nodes", "n1,n2,n3"));
	edit_as_root("db", "nodes", "n1,n2,n3");
	assert_true(needs_root("db", "ban", "n2"));
	config = config_free(config);
}

TEST(a_value_cannot_become_an_option)
{
	assert_verdict("drill", "nginx2", "{}", "NoSuchObject: holdfast drill nginx2");
	assert_verdict("volume resize", "data", "{}", "Usage");
	assert_verdict("drill", "--help", "{}", "Usage");
	assert_verdict("drill", "a b", "{}", "Usage");
	assert_verdict("drill", "nginx", "{'socket': '/tmp/x'}", "Usage");
	assert_verdict("drill", "nginx", "{'back': 'yes'}", "Usage");
	assert_verdict("volume resize", "data", "{'size': '--force'}", "Usage");
	assert_verdict("set", "nginx", "{'values': {'--force': ''}}", "Usage");
	assert_verdict("set", "nginx", "{'values': {'comment=a': 'b'}}", "Usage");
	assert_verdict("set", "nginx", "{'values': {'comment': 'a\\u0000b'}}", "Usage");
	assert_verdict("set", "nginx", "{'values': {'comment': 'a\\nb'}}", "Usage");
	assert_verdict("set", "nginx", "{'values': {'comment': 'a', 'ban': null}}", "Usage");
	assert_verdict("config apply", "nginx", "{}", "Usage");
}

/* A key is missing from this list until its effect has been checked against the design. */
static bool is_expected_to_be_delegable(const char *key)
{
	static const char *const keys[] = {
		"address",    "apart",		"ban",	    "check",	      "comment",
		"failback",   "failback_delay", "failover", "failover_delay", "failovers",
		"first_wait", "interval",	"nodes",    "restarts",	      "retries",
		"timeout",    "together",
	};
	const char *dot = strrchr(key, '.');

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (strcmp(dot ? dot + 1 : key, keys[i]) == 0)
			return true;
	return false;
}

static size_t assert_other_keys_need_root(const char *kind, const char *name)
{
	struct config_settings_error error;
	json_auto_t *keys = NULL;
	const json_t *entry;
	char object[80];
	size_t i;

	(void)snprintf(object, sizeof object, "%s%s", kind, name);
	keys = config_settings_describe(config, object, &error);
	assert_non_null(keys);
	json_array_foreach (keys, i, entry) {
		const char *key = json_string_value(json_object_get(entry, "key"));
		/* The role may enable the watchdog. */
		const char *values[] = {strcmp(key, "watchdog") == 0 ? "0" : "1",
					json_string_value(json_object_get(entry, "value")), NULL};

		for (size_t v = 0; !is_expected_to_be_delegable(key) && v < 3; v++) {
			const char *verdict = judge(
				"set", object, json_pack("{s:{s:s?}}", "values", key, values[v]));

			if (strncmp(verdict, "holdfast", strlen("holdfast")) == 0)
				fail_msg("the role may run: %s", verdict);
		}
	}
	return i;
}

TEST(all_other_keys_of_all_objects_need_root)
{
	size_t n;

	load();
	n = assert_other_keys_need_root("", "cluster") +
	    assert_other_keys_need_root("service:", "nginx") +
	    assert_other_keys_need_root("node:", "n1");
	for (size_t i = 0; i < config->n_groups; i++)
		n += assert_other_keys_need_root("group:", config->groups[i].name);
	for (size_t i = 0; i < config->n_resources; i++)
		n += assert_other_keys_need_root("resource:", config->resources[i].name);
	for (size_t i = 0; i < config->n_monitors; i++)
		n += assert_other_keys_need_root("monitor:", config->monitors[i].name);
	assert_true(n > 300);
	/* These names are delegable only for a service, or for a group. */
	assert_true(needs_root("resource:web-ip", "address", "10.0.0.7/24"));
	assert_true(needs_root("monitor:postfix-check", "address", "192.0.2.1"));
	assert_true(needs_root("monitor:n3", "nodes", "n1"));
}

TEST(the_path_of_a_url_can_be_hidden)
{
	json_auto_t *words = json_pack("[s, s, s]", "set", "it's", "check=http://10.0.0.1/key");
	_cleanup_free_ char *command =
		operation_format_command(&(struct operation){.words = words}, true);

	assert_non_null(strstr(command, "holdfast set 'it'\\''s' "));
	assert_non_null(strstr(command, "http://10.0.0.1/"));
	assert_null(strstr(command, "key"));
}
