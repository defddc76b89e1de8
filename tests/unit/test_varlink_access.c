/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the permissions and the connection limits of the control socket. */
#include "tests/unit/as_root.h"
#include "tests/unit/varlink_fixture.h"

/* Skips the test unless it can run as other users. */
static void need_root(void)
{
	if (geteuid() != 0)
		skip();
}

TEST(client_limit, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct raw raw[VARLINK_CLIENTS_MAX], late;

	for (size_t i = 0; i < VARLINK_CLIENTS_MAX; i++) {
		raw[i] = raw_connect();
		run_until_clients(f, i + 1);
	}
	late = raw_connect();
	expect_reply(f, &late, "{\"error\":\"io.holdfast.Agent.Busy\",\"parameters\":{}}");
	expect_disconnect(f, &late);
	raw_close(&late);
	for (size_t i = 0; i < VARLINK_CLIENTS_MAX; i++) {
		raw_send_text(f, &raw[i], "{\"method\":\"io.test.Echo\"}");
		expect_reply(f, &raw[i], "{\"parameters\":{}}");
	}
	for (size_t i = 0; i < VARLINK_CLIENTS_MAX; i++)
		raw_close(&raw[i]);
	run_until_clients(f, 0);
}

static bool is_call_permitted(struct varlink_client *client, const char *method, const char *needs,
			      const char *group)
{
	const json_t *parameters;
	json_t *reply;
	int r = varlink_client_call(client, method, NULL, TEST_TIMEOUT_US, &reply);

	if (r == 0) {
		json_decref(reply);
		return true;
	}
	parameters = varlink_client_error_parameters(client);
	if (r != -EREMOTEIO ||
	    strcmp(varlink_client_error(client), "io.holdfast.Agent.PermissionDenied") != 0 ||
	    strcmp(json_string_value(json_object_get(parameters, "needs")), needs) != 0 ||
	    strcmp(json_string_value(json_object_get(parameters, "group")), group) != 0)
		_exit(98);
	return false;
}

/*
 * Tests this process's permissions. The exit code is a bit mask: 1 may view, 2 may operate, 4 may
 * change the configuration.
 */
static int child_rights(void)
{
	struct varlink_client *client;
	int rights = 0;

	if (varlink_client_connect(path, &client) < 0)
		return 97;
	rights += is_call_permitted(client, "io.test.View", "view", VIEW_GROUP) ? 1 : 0;
	rights += is_call_permitted(client, "io.test.Operate", "operate", OPERATE_GROUP) ? 2 : 0;
	rights += is_call_permitted(client, "io.test.Admin", "admin", ADMIN_GROUP) ? 4 : 0;
	if (!is_call_permitted(client, "io.test.Echo", "", ""))
		return 96;
	varlink_client_free(client);
	return rights;
}

static int lower_access(struct varlink_client *client, const char *access, const char *origin,
			json_int_t uid)
{
	json_t *reply;
	int r = varlink_client_call(
		client, "io.test.Lower",
		json_pack("{s:s, s:s, s:I}", "access", access, "origin", origin, "uid", uid),
		TEST_TIMEOUT_US, &reply);

	if (r == 0)
		json_decref(reply);
	return r;
}

/*
 * Checks the human-readable name of the requester, which combines the client's Unix user with the
 * name that the client has supplied.
 */
static bool has_requester_name(struct varlink_client *client, const char *requester)
{
	json_t *reply;
	bool matches;

	if (varlink_client_call(client, "io.test.Who", NULL, TEST_TIMEOUT_US, &reply) < 0)
		return false;
	matches = strcmp(json_string_value(json_object_get(reply, "giver")), requester) == 0;
	json_decref(reply);
	return matches;
}

static int introduce_user(struct varlink_client *client, const char *user)
{
	json_t *reply;
	int r = varlink_client_call(client, "io.test.Introduce", json_pack("{s:s}", "user", user),
				    TEST_TIMEOUT_US, &reply);

	if (r == 0)
		json_decref(reply);
	return r;
}

/*
 * Tests lowering a connection's access level. The exit code is 0, or the number of the check that
 * failed.
 */
static int child_lower(void)
{
	struct varlink_client *client;
	json_t *reply;

	if (varlink_client_connect(path, &client) < 0)
		return 1;
	if (lower_access(client, "root", "node2", 5) == 0 ||
	    lower_access(client, "view", "../x", 5) == 0 ||
	    lower_access(client, "view", "", 5) == 0 ||
	    lower_access(client, "view", "node2", -1) == 0 ||
	    lower_access(client, "view", "node2", UINT32_MAX) == 0)
		return 2;
	if (!has_requester_name(client, "root"))
		return 7;
	if (!is_call_permitted(client, "io.test.Admin", "", "") ||
	    lower_access(client, "view", "node2", 5) != 0)
		return 3;
	if (is_call_permitted(client, "io.test.Operate", "operate", OPERATE_GROUP) ||
	    !is_call_permitted(client, "io.test.View", "", ""))
		return 4;
	if (lower_access(client, "admin", "node3", 0) != -EREMOTEIO)
		return 5;
	if (varlink_client_call(client, "io.test.Who", NULL, TEST_TIMEOUT_US, &reply) < 0 ||
	    json_integer_value(json_object_get(reply, "uid")) != 5 ||
	    json_integer_value(json_object_get(reply, "pid")) != 0 ||
	    strcmp(json_string_value(json_object_get(reply, "access")), "view") != 0 ||
	    strcmp(json_string_value(json_object_get(reply, "origin")), "node2") != 0)
		return 6;
	json_decref(reply);
	if (!has_requester_name(client, "user 5 on node2") || introduce_user(client, "") == 0 ||
	    introduce_user(client, "alice") != 0 ||
	    !has_requester_name(client, "user 5 on node2 for alice") ||
	    is_call_permitted(client, "io.test.Operate", "operate", OPERATE_GROUP))
		return 8;
	varlink_client_free(client);
	return 0;
}

/* An operator tries to have commands attributed to another user. */
static int child_impersonate(void)
{
	struct varlink_client *client;

	if (varlink_client_connect(path, &client) < 0)
		return 1;
	if (introduce_user(client, "alice\nroot") == 0 || introduce_user(client, "alice") != 0)
		return 2;
	if (!has_requester_name(client, "user 65534 for alice"))
		return 3;
	varlink_client_free(client);
	return 0;
}

/* Only root may act on behalf of another user, regardless of the caller's own access level. */
static int child_cannot_lower(void)
{
	struct varlink_client *client;

	if (varlink_client_connect(path, &client) < 0)
		return 1;
	if (lower_access(client, "view", "node2", 0) != -EREMOTEIO ||
	    strcmp(varlink_client_error(client), "io.holdfast.Agent.PermissionDenied") != 0)
		return 2;
	varlink_client_free(client);
	return 0;
}

/* pytest: root */
TEST(only_root_can_act_for_others, server_setup, server_teardown)
{
	struct fixture *f = *state;
	const struct group *group = getgrnam(OPERATE_GROUP);

	need_root();
	assert_non_null(group);
	assert_int_equal(run_as(f, 0, (gid_t[]){0}, 1, child_lower), 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){group->gr_gid}, 1, child_cannot_lower), 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){group->gr_gid}, 1, child_impersonate), 0);
}

/* pytest: root */
TEST(access_level_by_group, server_setup, server_teardown)
{
	struct fixture *f = *state;
	const struct group *group;
	gid_t operate, view, admin, many[200];

	need_root();
	group = getgrnam(OPERATE_GROUP);
	assert_non_null(group);
	operate = group->gr_gid;
	group = getgrnam(ADMIN_GROUP);
	assert_non_null(group);
	admin = group->gr_gid;
	group = getgrnam(VIEW_GROUP);
	assert_non_null(group);
	view = group->gr_gid;
	for (gid_t i = 0; i < 200; i++)
		many[i] = 70000 + i;

	assert_int_equal(run_as(f, 0, (gid_t[]){0}, 1, child_rights), 7);
	assert_int_equal(run_as(f, 0, (gid_t[]){NOBODY}, 1, child_rights), 7);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){NOBODY}, 1, child_rights), 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){0, 0}, 2, child_rights), 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){view}, 1, child_rights), 1);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){operate}, 1, child_rights), 3);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){NOBODY, view}, 2, child_rights), 1);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){NOBODY, operate}, 2, child_rights), 3);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){NOBODY, view, operate}, 3, child_rights), 3);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){operate, view}, 2, child_rights), 3);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){admin}, 1, child_rights), 7);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){operate, admin, view}, 3, child_rights), 7);
	assert_int_equal(run_as(f, NOBODY, many, 200, child_rights), 0);
	many[199] = view;
	assert_int_equal(run_as(f, NOBODY, many, 200, child_rights), 1);
	many[150] = operate;
	assert_int_equal(run_as(f, NOBODY, many, 200, child_rights), 3);
}

/*
 * Opens as many connections as possible. The exit code is the number that are served
 * simultaneously.
 */
static int child_count_connections(void)
{
	struct varlink_client *client[VARLINK_CLIENTS_MAX];
	int served = 0;

	for (int i = 0; i < VARLINK_CLIENTS_MAX; i++) {
		json_t *reply;
		int r;

		if (varlink_client_connect(path, &client[i]) < 0)
			return 97;
		r = varlink_client_call(client[i], "io.test.Echo", NULL, TEST_TIMEOUT_US, &reply);
		if (r == 0) {
			json_decref(reply);
			served++;
		} else if (r != -EREMOTEIO ||
			   strcmp(varlink_client_error(client[i]), "io.holdfast.Agent.Busy") != 0) {
			return 98;
		}
	}
	for (int i = 0; i < VARLINK_CLIENTS_MAX; i++)
		varlink_client_free(client[i]);
	return served;
}

/* pytest: root */
TEST(client_limit_per_user, server_setup, server_teardown)
{
	struct fixture *f = *state;
	const struct group *group;
	gid_t view;

	need_root();
	group = getgrnam(VIEW_GROUP);
	assert_non_null(group);
	view = group->gr_gid;
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){view}, 1, child_count_connections),
			 VARLINK_CLIENTS_UID_MAX);
	run_until_clients(f, 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){NOBODY}, 1, child_count_connections),
			 VARLINK_CLIENTS_NO_ACCESS_MAX);
	run_until_clients(f, 0);
	assert_int_equal(run_as(f, 0, (gid_t[]){0}, 1, child_count_connections),
			 VARLINK_CLIENTS_MAX);
	run_until_clients(f, 0);
}

/* Opens `n` connections as user `uid`, checks that they are served, and leaves them open. */
static void hold_connections(uid_t uid, int n)
{
	for (int i = 0; i < n; i++) {
		struct varlink_client *client;
		json_t *reply;

		if (seteuid(uid) < 0 || varlink_client_connect(path, &client) < 0 ||
		    seteuid(0) < 0 ||
		    varlink_client_call(client, "io.test.Echo", NULL, TEST_TIMEOUT_US, &reply) < 0)
			_exit(98);
		json_decref(reply);
	}
}

/* Two users take all available slots. Other users must still be served. */
static int child_exhaust_slots(void)
{
	hold_connections(5001, VARLINK_CLIENTS_UID_MAX);
	hold_connections(5002,
			 VARLINK_CLIENTS_MAX - VARLINK_CLIENTS_ROOT - VARLINK_CLIENTS_UID_MAX);
	for (uid_t uid = 5003; uid < 5013; uid++)
		hold_connections(uid, 2);
	return 0;
}

/* pytest: root */
TEST(two_users_cannot_lock_out_others, server_setup, server_teardown)
{
	struct fixture *f = *state;
	const struct group *group = getgrnam(VIEW_GROUP);

	need_root();
	assert_non_null(group);
	assert_int_equal(run_as(f, 0, (gid_t[]){group->gr_gid}, 1, child_exhaust_slots), 0);
	run_until_clients(f, 0);
}

TEST(highest_group_access_wins, server_setup, server_teardown)
{
	const struct varlink_groups groups = {.by_access = {[VARLINK_ACCESS_VIEW] = {true, 20},
							    [VARLINK_ACCESS_OPERATE] = {true, 10},
							    [VARLINK_ACCESS_ADMIN] = {true, 30}}};
	const struct varlink_groups none = {0};
	const gid_t gids[] = {1, 20, 10, 20, 30, 10};

	assert_int_equal(varlink_access_for_user(&groups, 5, gids, 1), VARLINK_ACCESS_NONE);
	assert_int_equal(varlink_access_for_user(&groups, 5, gids, 2), VARLINK_ACCESS_VIEW);
	assert_int_equal(varlink_access_for_user(&groups, 5, gids, 3), VARLINK_ACCESS_OPERATE);
	assert_int_equal(varlink_access_for_user(&groups, 5, gids, 4), VARLINK_ACCESS_OPERATE);
	assert_int_equal(varlink_access_for_user(&groups, 5, gids, 6), VARLINK_ACCESS_ADMIN);
	assert_int_equal(varlink_access_for_user(&groups, 0, gids, 0), VARLINK_ACCESS_ADMIN);
	/* If no group was found, GID 0 must not match by accident. */
	assert_int_equal(varlink_access_for_user(&none, 5, (gid_t[]){0}, 1), VARLINK_ACCESS_NONE);
}

TEST(access_level_names, server_setup, server_teardown)
{
	for (unsigned int i = VARLINK_ACCESS_VIEW; i < VARLINK_ACCESS_COUNT_; i++)
		assert_int_equal(varlink_access_from_string(varlink_access_to_string(i)), i);
	assert_null(varlink_access_to_string(VARLINK_ACCESS_NONE));
	assert_int_equal(varlink_access_from_string("root"), VARLINK_ACCESS_NONE);
	assert_int_equal(varlink_access_from_string(NULL), VARLINK_ACCESS_NONE);
}

/* The server starts even if the configured groups do not exist. */
TEST(server_starts_with_missing_groups, server_setup, server_teardown)
{
	struct fixture *f = *state;
	struct varlink_server_config config = test_config(f);
	struct varlink_groups groups;

	f->server = varlink_server_free(f->server);
	config.group[VARLINK_ACCESS_OPERATE] = "no-such-group-here";
	config.group[VARLINK_ACCESS_VIEW] = "";
	assert_int_equal(varlink_server_new(f->event, &config, &f->server), 0);
	varlink_groups_load(&groups, config.group);
	assert_false(groups.by_access[VARLINK_ACCESS_VIEW].exists ||
		     groups.by_access[VARLINK_ACCESS_OPERATE].exists);
	assert_true(groups.by_access[VARLINK_ACCESS_ADMIN].exists);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}
