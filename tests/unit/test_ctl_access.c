/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who may do what at the control socket, and how many are served. */
#include "tests/unit/as_root.h"
#include "tests/unit/ctl_world.h"

/* Skips a test that becomes other users. */
static void need_root(void)
{
	if (geteuid() != 0)
		skip();
}

TEST(slots, setup, teardown)
{
	struct fixture *f = *state;
	struct raw raw[CTL_CLIENTS_MAX], late;

	for (size_t i = 0; i < CTL_CLIENTS_MAX; i++) {
		raw[i] = raw_connect();
		run_until_clients(f, i + 1);
	}
	late = raw_connect();
	expect_reply(f, &late, "{\"error\":\"io.holdfast.Agent.Busy\",\"parameters\":{}}");
	expect_end(f, &late);
	raw_close(&late);
	for (size_t i = 0; i < CTL_CLIENTS_MAX; i++) {
		raw_send_text(f, &raw[i], "{\"method\":\"io.test.Echo\"}");
		expect_reply(f, &raw[i], "{\"parameters\":{}}");
	}
	for (size_t i = 0; i < CTL_CLIENTS_MAX; i++)
		raw_close(&raw[i]);
	run_until_clients(f, 0);
}

static bool may(struct ctl_client *client, const char *method, const char *needs, const char *group)
{
	const json_t *parameters;
	json_t *reply;
	int r = ctl_client_call(client, method, NULL, GENEROUS_US, &reply);

	if (r == 0) {
		json_decref(reply);
		return true;
	}
	parameters = ctl_client_error_parameters(client);
	if (r != -EREMOTEIO ||
	    strcmp(ctl_client_error(client), "io.holdfast.Agent.PermissionDenied") != 0 ||
	    strcmp(json_string_value(json_object_get(parameters, "needs")), needs) != 0 ||
	    strcmp(json_string_value(json_object_get(parameters, "group")), group) != 0)
		_exit(98);
	return false;
}

/* Exit code: 1 may view, 2 may operate, 4 may change the configuration. */
static int child_rights(void)
{
	struct ctl_client *client;
	int rights = 0;

	if (ctl_client_connect(path, &client) < 0)
		return 97;
	rights += may(client, "io.test.View", "view", VIEW_GROUP) ? 1 : 0;
	rights += may(client, "io.test.Operate", "operate", OPERATE_GROUP) ? 2 : 0;
	rights += may(client, "io.test.Admin", "admin", ADMIN_GROUP) ? 4 : 0;
	if (!may(client, "io.test.Echo", "", ""))
		return 96;
	ctl_client_free(client);
	return rights;
}

static int lower(struct ctl_client *client, const char *access, const char *origin, json_int_t uid)
{
	json_t *reply;
	int r = ctl_client_call(
		client, "io.test.Lower",
		json_pack("{s:s, s:s, s:I}", "access", access, "origin", origin, "uid", uid),
		GENEROUS_US, &reply);

	if (r == 0)
		json_decref(reply);
	return r;
}

/* For people: by its user, or by the name that it gave. */
static bool is_called(struct ctl_client *client, const char *giver)
{
	json_t *reply;
	bool so;

	if (ctl_client_call(client, "io.test.Who", NULL, GENEROUS_US, &reply) < 0)
		return false;
	so = strcmp(json_string_value(json_object_get(reply, "giver")), giver) == 0;
	json_decref(reply);
	return so;
}

static int introduce(struct ctl_client *client, const char *user)
{
	json_t *reply;
	int r = ctl_client_call(client, "io.test.Introduce", json_pack("{s:s}", "user", user),
				GENEROUS_US, &reply);

	if (r == 0)
		json_decref(reply);
	return r;
}

/* Exit code: 0, or the number of the check that failed. */
static int child_lower(void)
{
	struct ctl_client *client;
	json_t *reply;

	if (ctl_client_connect(path, &client) < 0)
		return 1;
	if (lower(client, "root", "node2", 5) == 0 || lower(client, "view", "../x", 5) == 0 ||
	    lower(client, "view", "", 5) == 0 || lower(client, "view", "node2", -1) == 0 ||
	    lower(client, "view", "node2", UINT32_MAX) == 0)
		return 2;
	if (!is_called(client, "root"))
		return 7;
	if (!may(client, "io.test.Admin", "", "") || lower(client, "view", "node2", 5) != 0)
		return 3;
	if (may(client, "io.test.Operate", "operate", OPERATE_GROUP) ||
	    !may(client, "io.test.View", "", ""))
		return 4;
	if (lower(client, "admin", "node3", 0) != -EREMOTEIO)
		return 5;
	if (ctl_client_call(client, "io.test.Who", NULL, GENEROUS_US, &reply) < 0 ||
	    json_integer_value(json_object_get(reply, "uid")) != 5 ||
	    json_integer_value(json_object_get(reply, "pid")) != 0 ||
	    strcmp(json_string_value(json_object_get(reply, "access")), "view") != 0 ||
	    strcmp(json_string_value(json_object_get(reply, "origin")), "node2") != 0)
		return 6;
	json_decref(reply);
	if (!is_called(client, "user 5 on node2") || introduce(client, "") == 0 ||
	    introduce(client, "alice") != 0 || !is_called(client, "alice (user 5 on node2)") ||
	    may(client, "io.test.Operate", "operate", OPERATE_GROUP))
		return 8;
	ctl_client_free(client);
	return 0;
}

/* An operator who would like his orders to be another one's. */
static int child_signs(void)
{
	struct ctl_client *client;

	if (ctl_client_connect(path, &client) < 0)
		return 1;
	if (introduce(client, "alice\nroot") == 0 || introduce(client, "alice") != 0)
		return 2;
	if (!is_called(client, "alice (user 65534)"))
		return 3;
	ctl_client_free(client);
	return 0;
}

/* Whoever is not root cannot speak for others, whatever it may do itself. */
static int child_cannot_lower(void)
{
	struct ctl_client *client;

	if (ctl_client_connect(path, &client) < 0)
		return 1;
	if (lower(client, "view", "node2", 0) != -EREMOTEIO ||
	    strcmp(ctl_client_error(client), "io.holdfast.Agent.PermissionDenied") != 0)
		return 2;
	ctl_client_free(client);
	return 0;
}

/* pytest: root */
TEST(lower, setup, teardown)
{
	struct fixture *f = *state;
	const struct group *group = getgrnam(OPERATE_GROUP);

	need_root();
	assert_non_null(group);
	assert_int_equal(run_as(f, 0, (gid_t[]){0}, 1, child_lower), 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){group->gr_gid}, 1, child_cannot_lower), 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){group->gr_gid}, 1, child_signs), 0);
}

/* pytest: root */
TEST(permissions, setup, teardown)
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

/* How many connections of one process are served at the same time. */
static int child_hoard(void)
{
	struct ctl_client *client[CTL_CLIENTS_MAX];
	int served = 0;

	for (int i = 0; i < CTL_CLIENTS_MAX; i++) {
		json_t *reply;
		int r;

		if (ctl_client_connect(path, &client[i]) < 0)
			return 97;
		r = ctl_client_call(client[i], "io.test.Echo", NULL, GENEROUS_US, &reply);
		if (r == 0) {
			json_decref(reply);
			served++;
		} else if (r != -EREMOTEIO ||
			   strcmp(ctl_client_error(client[i]), "io.holdfast.Agent.Busy") != 0) {
			return 98;
		}
	}
	for (int i = 0; i < CTL_CLIENTS_MAX; i++)
		ctl_client_free(client[i]);
	return served;
}

/* pytest: root */
TEST(slots_of_users, setup, teardown)
{
	struct fixture *f = *state;
	const struct group *group;
	gid_t view;

	need_root();
	group = getgrnam(VIEW_GROUP);
	assert_non_null(group);
	view = group->gr_gid;
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){view}, 1, child_hoard), CTL_CLIENTS_UID_MAX);
	run_until_clients(f, 0);
	assert_int_equal(run_as(f, NOBODY, (gid_t[]){NOBODY}, 1, child_hoard),
			 CTL_CLIENTS_STRANGER_MAX);
	run_until_clients(f, 0);
	assert_int_equal(run_as(f, 0, (gid_t[]){0}, 1, child_hoard), CTL_CLIENTS_MAX);
	run_until_clients(f, 0);
}

/* So many connections of a user, who are served and stay. */
static void hold(uid_t uid, int n)
{
	for (int i = 0; i < n; i++) {
		struct ctl_client *client;
		json_t *reply;

		if (seteuid(uid) < 0 || ctl_client_connect(path, &client) < 0 || seteuid(0) < 0 ||
		    ctl_client_call(client, "io.test.Echo", NULL, GENEROUS_US, &reply) < 0)
			_exit(98);
		json_decref(reply);
	}
}

/* Two users take all that there is; others are served all the same. */
static int child_crowd(void)
{
	hold(5001, CTL_CLIENTS_UID_MAX);
	hold(5002, CTL_CLIENTS_MAX - CTL_CLIENTS_ROOT - CTL_CLIENTS_UID_MAX);
	for (uid_t uid = 5003; uid < 5013; uid++)
		hold(uid, 2);
	return 0;
}

/* pytest: root */
TEST(crowd, setup, teardown)
{
	struct fixture *f = *state;
	const struct group *group = getgrnam(VIEW_GROUP);

	need_root();
	assert_non_null(group);
	assert_int_equal(run_as(f, 0, (gid_t[]){group->gr_gid}, 1, child_crowd), 0);
	run_until_clients(f, 0);
}

TEST(groups, setup, teardown)
{
	const struct ctl_groups groups = {.of = {[CTL_ACCESS_VIEW] = {true, 20},
						 [CTL_ACCESS_OPERATE] = {true, 10},
						 [CTL_ACCESS_ADMIN] = {true, 30}}};
	const struct ctl_groups none = {0};
	const gid_t gids[] = {1, 20, 10, 20, 30, 10};

	assert_int_equal(ctl_groups_access(&groups, 5, gids, 1), CTL_ACCESS_NONE);
	assert_int_equal(ctl_groups_access(&groups, 5, gids, 2), CTL_ACCESS_VIEW);
	assert_int_equal(ctl_groups_access(&groups, 5, gids, 3), CTL_ACCESS_OPERATE);
	assert_int_equal(ctl_groups_access(&groups, 5, gids, 4), CTL_ACCESS_OPERATE);
	assert_int_equal(ctl_groups_access(&groups, 5, gids, 6), CTL_ACCESS_ADMIN);
	assert_int_equal(ctl_groups_access(&groups, 0, gids, 0), CTL_ACCESS_ADMIN);
	/* No group was found: gid 0 must not match by accident. */
	assert_int_equal(ctl_groups_access(&none, 5, (gid_t[]){0}, 1), CTL_ACCESS_NONE);
}

TEST(access_words, setup, teardown)
{
	for (unsigned int i = CTL_ACCESS_VIEW; i < CTL_ACCESS_COUNT_; i++)
		assert_int_equal(ctl_access_from_string(ctl_access_to_string(i)), i);
	assert_null(ctl_access_to_string(CTL_ACCESS_NONE));
	assert_int_equal(ctl_access_from_string("root"), CTL_ACCESS_NONE);
	assert_int_equal(ctl_access_from_string(NULL), CTL_ACCESS_NONE);
}

/* Groups that do not exist: it serves all the same. */
TEST(missing_groups, setup, teardown)
{
	struct fixture *f = *state;
	struct ctl_server_config config = test_config(f);
	struct ctl_groups groups;

	f->server = ctl_server_free(f->server);
	config.group[CTL_ACCESS_OPERATE] = "no-such-group-here";
	config.group[CTL_ACCESS_VIEW] = "";
	assert_int_equal(ctl_server_new(f->event, &config, &f->server), 0);
	ctl_groups_load(&groups, config.group);
	assert_false(groups.of[CTL_ACCESS_VIEW].known || groups.of[CTL_ACCESS_OPERATE].known);
	assert_true(groups.of[CTL_ACCESS_ADMIN].known);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}
