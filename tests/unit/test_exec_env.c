/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the environment that the programs of exec resources receive. */
#include "lib/resource/env.h"
#include "tests/unit/test.h"

#include <string.h>

static const char *find_variable(char **env, const char *name)
{
	size_t n = strlen(name);

	for (; *env; env++)
		if (strncmp(*env, name, n) == 0 && (*env)[n] == '=')
			return *env + n + 1;
	return NULL;
}

TEST(clusterpro_variables)
{
	struct exec_context context = {
		.group = "web", .resource = "nginx", .cause = CAUSE_FAILOVER, .priority = 2};
	char **env = exec_env_new(&context);

	assert_non_null(env);
	assert_string_equal(find_variable(env, "CLP_EVENT"), "FAILOVER");
	assert_string_equal(find_variable(env, "CLP_SERVER"), "OTHER");
	assert_string_equal(find_variable(env, "CLP_GROUPNAME"), "web");
	assert_string_equal(find_variable(env, "CLP_RESNAME"), "nginx");
	assert_string_equal(find_variable(env, "CLP_DISK"), "SUCCESS");
	assert_string_equal(find_variable(env, "CLP_PRIORITY"), "2");
	assert_string_equal(find_variable(env, "CLP_OSNAME"), "Linux");
	assert_string_equal(find_variable(env, "CLP_VERSION_FULL"), HOLDFAST_VERSION);
	assert_string_equal(find_variable(env, "CLP_VERSION_MAJOR"), "0");
	assert_non_null(find_variable(env, "PATH"));
	assert_null(find_variable(env, "CLP_FACTOR")); /* Set only for stops. */
	exec_env_free(env);
	context.stop = true;
	context.priority = 1;
	context.user = "www";
	env = exec_env_new(&context);
	assert_non_null(env);
	assert_string_equal(find_variable(env, "CLP_SERVER"), "HOME");
	assert_string_equal(find_variable(env, "CLP_FACTOR"), "GROUPFAILOVER");
	assert_string_equal(find_variable(env, "USER"), "www");
	exec_env_free(env);
}

TEST(clp_factor_and_event_values)
{
	static const struct {
		struct exec_context context;
		const char *factor;
	} cases[] = {
		{{.cause = CAUSE_ADMIN}, "GROUPSTOP"},
		{{.cause = CAUSE_ADMIN, .wanted_online = true}, "GROUPMOVE"},
		{{.cause = CAUSE_FAILURE, .wanted_online = true}, "GROUPFAILOVER"},
		{{.cause = CAUSE_LEAVE, .wanted_online = true}, "SERVERSHUTDOWN"},
		{{.cause = CAUSE_START, .leaving = true}, "SERVERSHUTDOWN"},
		{{.cause = CAUSE_START, .restart = true, .wanted_online = true}, "RESOURCERESTART"},
		{{.cause = CAUSE_START, .urgent = true}, "GROUPFAILOVER"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		assert_string_equal(exec_env_clp_factor(&cases[i].context), cases[i].factor);
	assert_string_equal(exec_env_clp_event(CAUSE_START), "START");
	assert_string_equal(exec_env_clp_event(CAUSE_ADMIN), "START");
	assert_string_equal(exec_env_clp_event(CAUSE_FAILURE), "FAILOVER");
	assert_string_equal(exec_env_clp_event(CAUSE_LEAVE), "FAILOVER");
}
