/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the OCF resource type: agent paths, environment, metadata and configuration checks. */
#include "lib/resource/ocf.h"

#include "lib/resource/env.h"
#include "lib/resource/inspect/ocf_metadata.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

TEST(agent_name_maps_to_path)
{
	static const struct {
		const char *agent, *path; /* path is NULL if the name is invalid */
	} table[] = {
		{"heartbeat:IPaddr2", OCF_AGENT_DIR "/heartbeat/IPaddr2"},
		{"ocf:heartbeat:IPaddr2", OCF_AGENT_DIR "/heartbeat/IPaddr2"},
		{"linbit:drbd", OCF_AGENT_DIR "/linbit/drbd"},
		{"heartbeat:oracle-11.2_x", OCF_AGENT_DIR "/heartbeat/oracle-11.2_x"},
		{"", NULL},
		{"heartbeat", NULL},
		{":IPaddr2", NULL},
		{"heartbeat:", NULL},
		{"../..:bin", NULL},
		{"heartbeat:..", NULL},
		{"heartbeat:a/b", NULL},
		{"heartbeat:a b", NULL},
		{"heartbeat:a:b", NULL},
		{"heartbeat:.hidden", NULL},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		char path[OCF_PATH_SIZE] = "untouched";
		int r = ocf_agent_path(table[i].agent, path);

		assert_int_equal(r, table[i].path ? 0 : -EINVAL);
		assert_string_equal(path, table[i].path ? table[i].path : "untouched");
	}
}

TEST(path_too_long)
{
	char agent[512] = "heartbeat:", path[OCF_PATH_SIZE] = "untouched";

	memset(agent + 10, 'x', 300);
	assert_int_equal(ocf_agent_path(agent, path), -EINVAL);
	assert_string_equal(path, "untouched");
}

static const char *find_env_value(char *const *env, const char *name)
{
	size_t n = strlen(name);

	for (size_t i = 0; env[i]; i++)
		if (strncmp(env[i], name, n) == 0 && env[i][n] == '=')
			return env[i] + n + 1;
	return NULL;
}

TEST(environment)
{
	static char ip[] = "ip=10.0.0.9", mask[] = "cidr_netmask=24",
		    agent[] = "ocf:heartbeat:IPaddr2";
	char *parameters[] = {ip, mask, NULL};
	static char secret[] = "pin=/etc/pin";
	char *files[] = {secret, NULL}, **secrets = NULL;
	struct ocf_priv priv = {.agent = agent, .parameters = parameters, .secrets = files};
	struct resource_config r = {.name = "vip", .priv = &priv};
	char **env = ocf_env_new(
		&r, 20000000, NULL,
		exec_env_new(&(struct exec_context){.group = "web", .resource = "vip"}));

	assert_non_null(env);
	assert_string_equal(find_env_value(env, "CLP_GROUPNAME"), "web");
	assert_string_equal(find_env_value(env, "OCF_ROOT"), "/usr/lib/ocf");
	assert_string_equal(find_env_value(env, "OCF_RESOURCE_INSTANCE"), "vip");
	assert_string_equal(find_env_value(env, "OCF_RESOURCE_TYPE"), "IPaddr2");
	assert_string_equal(find_env_value(env, "OCF_RESOURCE_PROVIDER"), "heartbeat");
	assert_string_equal(find_env_value(env, "OCF_RESKEY_ip"), "10.0.0.9");
	assert_string_equal(find_env_value(env, "OCF_RESKEY_cidr_netmask"), "24");
	assert_string_equal(find_env_value(env, "OCF_RESKEY_CRM_meta_timeout"), "20000");
	assert_null(find_env_value(env, "OCF_RESKEY_pin"));
	secrets = ocf_secrets_new(&r);
	assert_non_null(secrets);
	assert_string_equal(find_env_value(secrets, "OCF_RESKEY_pin"), "/etc/pin");
	assert_null(exec_env_free(secrets));
	assert_null(exec_env_free(env));
}

TEST(no_parameters)
{
	static char agent[] = "heartbeat:Dummy";
	struct ocf_priv priv = {.agent = agent};
	struct resource_config r = {.name = "d", .priv = &priv};
	char **env = ocf_env_new(&r, 1000, NULL, NULL);

	assert_non_null(env);
	assert_string_equal(find_env_value(env, "OCF_RESOURCE_TYPE"), "Dummy");
	assert_string_equal(find_env_value(env, "OCF_RESKEY_CRM_meta_timeout"), "1");
	assert_null(exec_env_free(env));
}

TEST(exit_codes)
{
	assert_string_equal(ocf_exit_to_string(OCF_NOT_RUNNING), "not running");
	for (int code = 0; code <= OCF_NOT_RUNNING; code++)
		assert_non_null(ocf_exit_to_string(code));
	assert_null(ocf_exit_to_string(8));
	assert_null(ocf_exit_to_string(-1));
}

/* ---- metadata ---- */

#define XML(parameters, actions)                                             \
	"warning\n<?xml version=\"1.0\"?>\n"                                 \
	"<!DOCTYPE resource-agent SYSTEM \"ra-api-1.dtd\">\n"                \
	"<resource-agent name=\"x\"><parameters>" parameters "</parameters>" \
	"<actions>" actions "</actions></resource-agent>"

static int parse_metadata(const char *xml, struct ocf_metadata *ret, char errmsg[EVENT_TEXT_SIZE])
{
	return ocf_metadata_parse(xml, strlen(xml), ret, errmsg);
}

TEST(parse_metadata)
{
	static struct ocf_metadata meta;
	char errmsg[EVENT_TEXT_SIZE] = "";

	assert_int_equal(
		parse_metadata(
			XML("<parameter name=\"ip\" required=\"1\"><content type=\"string\"/>"
			    "</parameter><parameter name=\"nic\" required=\"1\">"
			    "<content default=\"eth0\"/></parameter>",
			    "<action name=\"start\" timeout=\"40s\"/>"
			    "<action name=\"stop\" timeout=\"1m\"/>"
			    "<action name=\"monitor\" timeout=\"60s\" depth=\"30\"/>"
			    "<action name=\"monitor\" depth=\"10\" interval=\"2m\" timeout=\"20\"/>"
			    "<action name=\"monitor\" role=\"Promoted\" interval=\"1s\"/>"
			    "<action name=\"monitor\" interval=\"10\" timeout=\"20s\"/>"
			    "<action name=\"monitor\" role=\"Unpromoted\" interval=\"2s\"/>"
			    "<action name=\"validate-all\"/>"),
			&meta, errmsg),
		0);
	assert_int_equal(meta.n_parameters, 2);
	assert_true(meta.parameters[0].required && !meta.parameters[1].required);
	assert_int_equal(meta.start_s, 40);
	assert_int_equal(meta.stop_s, 60);
	assert_true(meta.validates && !meta.by_role);
	/*
	 * Monitor actions without an interval are not periodic, and those with a role are for
	 * promotable clones.
	 */
	assert_int_equal(meta.n_checks, 2);
	assert_int_equal(meta.checks[0].depth, 0);
	assert_int_equal(meta.checks[0].interval_s, 10);
	assert_int_equal(meta.checks[1].depth, 10);
	assert_int_equal(meta.checks[1].interval_s, 120);
	assert_int_equal(meta.checks[1].timeout_s, 20);
}

/*
 * Some agents, such as conntrackd, declare a role for every monitor action. A resource that is not
 * promotable then uses the action for the Unpromoted role.
 */
TEST(metadata_with_roles_only)
{
	static struct ocf_metadata meta;
	char errmsg[EVENT_TEXT_SIZE] = "";

	assert_int_equal(
		parse_metadata(XML("",
				   "<action name=\"monitor\" role=\"Unpromoted\" interval=\"20s\"/>"
				   "<action name=\"monitor\" role=\"Promoted\" interval=\"10s\"/>"),
			       &meta, errmsg),
		0);
	assert_true(meta.by_role);
	assert_int_equal(meta.n_checks, 1);
	assert_int_equal(meta.checks[0].interval_s, 20);
}

TEST(invalid_metadata_is_rejected)
{
	static const char *const bad[] = {"",
					  "usage: x {start|stop}",
					  "<a/>",
					  "<resource-agent>",
					  "<!DOCTYPE a [<!ENTITY b \"c\">]><resource-agent/>",
					  XML("<parameter/>", "")};
	static struct ocf_metadata meta;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		char errmsg[EVENT_TEXT_SIZE] = "";

		assert_int_equal(parse_metadata(bad[i], &meta, errmsg), -EBADMSG);
		assert_true(errmsg[0]);
	}
}

/* ---- config check ---- */

/* Uses the resource agents installed on this machine, and is skipped if there are none. */
TEST(config_check_uses_agent_metadata)
{
	static const char text[] =
		"cluster = { name = \"c\"; };\n"
		"nodes = ( { name = \"n1\"; links = [\"10.0.0.1\"]; } );\n"
		"groups = ( { name = \"g\"; accept_split_brain_risk = true; resources = (\n"
		"{ type = \"ocf\"; name = \"a\"; agent = \"heartbeat:IPaddr2\";"
		" parameters = { ipp = \"10.0.0.9\"; }; },\n"
		"{ type = \"ocf\"; name = \"b\"; agent = \"heartbeat:Dummy\";"
		" start_timeout = \"5s\"; },\n"
		"{ type = \"ocf\"; name = \"c\"; agent = \"heartbeat:Dummy\"; } ); } );\n";
	static const struct {
		unsigned int line;
		const char *text;
	} expected[] = {
		{4, "has no parameter ipp. Did you mean ip?"},
		{4, "needs the parameter ip"},
		{5, "advises at least 20 s"},
	};
	static struct config_report report;
	struct config *config = NULL;
	size_t found = 0;

	if (access(OCF_AGENT_DIR "/heartbeat/IPaddr2", X_OK) < 0)
		skip();
	/* This directory is normally created at boot, but not in a container. */
	(void)!mkdir("/run/resource-agents", 0755);
	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	report = (struct config_report){0};
	resource_check_on_machine(config, &report);
	for (size_t i = 0; i < report.n; i++) {
		print_message("  %u: %s\n", report.problem[i].line, report.problem[i].text);
		assert_true(report.problem[i].warning);
		for (size_t k = 0; k < sizeof expected / sizeof *expected; k++)
			found += report.problem[i].line == expected[k].line &&
				 strstr(report.problem[i].text, expected[k].text);
	}
	assert_int_equal(found, 3);
	assert_int_equal(report.n, 3);
	(void)config_free(config);
}

/*
 * Every resource type that declares health checks implements them. The monitor process relies on
 * this without checking for NULL.
 */
TEST(checked_types_have_health_check)
{
	for (size_t i = 0; resource_types[i]; i++)
		assert_int_equal(resource_get_monitor_ops(resource_types[i]) != NULL,
				 resource_types[i]->has_monitor);
}

/* resource_get_driver() relies on this, and so does code that sees only the type. */
TEST(every_type_has_a_matching_driver)
{
	size_t i = 0;

	for (; resource_types[i]; i++) {
		const struct resource_driver *driver = resource_drivers[i];

		assert_non_null(driver);
		assert_ptr_equal(driver->type, resource_types[i]);
		assert_int_equal(driver->probe != NULL, resource_types[i]->has_probe);
		assert_int_equal(driver->reconcile != NULL, resource_types[i]->has_reconcile);
	}
	assert_null(resource_drivers[i]);
}
