/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* Tests how the API server interprets the result of PAM authentication. */
#include "tests/unit/rest_users.h"

#include "rest/login.h"
#include "lib/util/log.h"

#include <time.h>

#define READ	(LOGIN_PASSWORD_OK | LOGIN_MAY_READ)
#define OPERATE (READ | LOGIN_MAY_OPERATE)

static uint32_t try_login(const char *service, const char *user, const char *password)
{
	static char *readers[] = {"no-such-group", "holdfast-view", NULL};
	static char *operators[] = {"holdfast", NULL};
	struct rest_config config = {.read_groups = readers, .operate_groups = operators};
	struct login_request q = {.id = 1, .source = "192.0.2.1"};
	char copy[64];
	uint32_t bits;

	snprintf(copy, sizeof copy, "%s", service);
	config.pam_service = copy;
	snprintf(q.user, sizeof q.user, "%s", user);
	snprintf(q.password, sizeof q.password, "%s", password);
	bits = login_check_password(&config, &q);
	for (size_t i = 0; i < sizeof q.password; i++)
		assert_int_equal(q.password[i], 0);
	return bits;
}

TEST(account_states_and_groups)
{
	static const struct {
		const char *user, *password;
		uint32_t bits;
	} cases[] = {
		{"first", PASSWORD, OPERATE},
		{"first", "wrong", 0},
		{"first", "right hors", 0},
		{"first", PASSWORD " ", 0},
		{"first", "", 0},
		{"second", PASSWORD, OPERATE},
		{"viewer", PASSWORD, READ},
		{"guest", PASSWORD, 0},
		{"locked", PASSWORD, 0},
		{"expired", PASSWORD, 0},
		{"expired", "wrong", 0},
		{"renew", PASSWORD, 0},
		{"open", "", 0}, /* rejected although the PAM service has nullok */
		{"open", PASSWORD, 0},
		{"stranger", PASSWORD, LOGIN_NO_USER},
		{"root", "*", 0},
		{"first\n", PASSWORD, 0},
		{"fir\x1b[1mst", PASSWORD, 0},
		{"First", PASSWORD, LOGIN_NO_USER},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		uint32_t bits = try_login("holdfast-rest", cases[i].user, cases[i].password);

		if (bits != cases[i].bits)
			fail_msg("%s, %s: %u", cases[i].user, cases[i].password, bits);
	}
}

/* Uses pam_debug to return each result that a module can give. */
TEST(pam_return_codes)
{
	static const struct {
		const char *auth, *account;
		uint32_t bits;
	} cases[] = {
		{"success", "success", OPERATE},
		{"auth_err", "success", 0},
		{"user_unknown", "success", 0},
		{"maxtries", "success", 0},
		{"perm_denied", "success", 0},
		{"cred_insufficient", "success", 0},
		{"authinfo_unavail", "success", LOGIN_UNKNOWN},
		{"abort", "success", LOGIN_UNKNOWN},
		{"system_err", "success", LOGIN_UNKNOWN},
		{"service_err", "success", LOGIN_UNKNOWN},
		{"success", "acct_expired", 0},
		{"success", "new_authtok_reqd", 0},
		{"success", "authtok_expired", 0},
		{"success", "perm_denied", 0},
		{"success", "authinfo_unavail", LOGIN_UNKNOWN},
		{"success", "system_err", LOGIN_UNKNOWN},
	};
	char text[200];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		uint32_t bits;

		snprintf(text, sizeof text,
			 "auth required pam_debug.so auth=%s\n"
			 "account required pam_debug.so acct=%s\n",
			 cases[i].auth, cases[i].account);
		write_users_file("pam.d/debug", text);
		bits = try_login("debug", "first", PASSWORD);
		if (bits != cases[i].bits)
			fail_msg("%s, %s: %u", cases[i].auth, cases[i].account, bits);
	}
}

TEST(pam_service_configurations)
{
	char text[300];

	/* For a missing service, PAM falls back to the service "other". */
	assert_int_equal(try_login("missing", "first", PASSWORD), 0);
	write_users_file("pam.d/broken",
			 "auth required pam_no_such_module.so\naccount required pam_unix.so\n");
	assert_int_equal(try_login("broken", "first", PASSWORD), LOGIN_UNKNOWN);

	/* Not every module honours PAM_DISALLOW_NULL_AUTHTOK. */
	write_users_file("pam.d/permit",
			 "auth required pam_permit.so\naccount required pam_permit.so\n");
	assert_int_equal(try_login("permit", "first", "any"), OPERATE);
	assert_int_equal(try_login("permit", "first", ""), 0);

	/* Modules receive the client's address and the password. */
	write_users_file_mode(
		"look",
		"#!/bin/sh\nread password\n"
		"[ \"$PAM_RHOST $PAM_USER $password\" = '192.0.2.1 first right horse' ]\n",
		0755);
	snprintf(text, sizeof text,
		 "auth required pam_exec.so quiet expose_authtok %s\n"
		 "account required pam_permit.so\n",
		 users_path("look"));
	write_users_file("pam.d/look", text);
	assert_int_equal(try_login("look", "first", PASSWORD), OPERATE);
	/* pam_exec denies access with a system error. */
	assert_int_equal(try_login("look", "second", PASSWORD), LOGIN_UNKNOWN);
}

TEST(result_survives_exit_status_encoding)
{
	static const uint32_t results[] = {
		0, READ, OPERATE, LOGIN_NO_USER, LOGIN_UNKNOWN, OPERATE | LOGIN_MAY_CONFIGURE};
	unsigned int good = 0;

	for (size_t i = 0; i < sizeof results / sizeof *results; i++)
		assert_int_equal(login_from_exit_status(login_to_exit_status(results[i])),
				 results[i]);
	for (int status = 0; status < 256; status++)
		good += login_from_exit_status(status) != LOGIN_UNKNOWN;
	assert_int_equal(good, 5);
	/*
	 * The usual exit statuses of shells, programs and sanitizers must not be mistaken for a
	 * login result.
	 */
	for (int status = 0; status < 80; status++)
		assert_int_equal(login_from_exit_status(status), LOGIN_UNKNOWN);
}

int main(void)
{
	if (!users_allowed())
		return 77;
	return tests_run(users_setup, users_teardown);
}
