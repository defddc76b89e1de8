/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The checks before root trusts a file or a directory, and before it hands work to another account
 * (holdfast-security(7)).
 */
#include "agent/drivers/postgres/account.h"
#include "fence/run/unit.h"
#include "lib/startup/path_perms.h"
#include "lib/util/log.h"
#include "lib/util/secret.h"
#include "tests/unit/step_fixture.h"

#include <grp.h>

static int setup(void **)
{
	root_scratch_new("/srv");
	log_set_output(fopen("/dev/null", "we"));
	return 0;
}

/* ---- files and directories ---- */

/* Creates the file a/b/file and the link via/link to it, and then runs `change`. */
static void prepare(const char *change)
{
	shell_in_scratch("rm -rf a via; mkdir -p a/b via; echo secret >a/b/file; "
			 "chmod 600 a/b/file; ln -s ../a/b/file via/link; %s",
			 change);
}

static bool is_trusted(const char *name, bool secret)
{
	char real[PATH_MAX], errmsg[SECRET_ERRMSG_SIZE];

	return secret_check_path_perms(in_scratch(name), secret, real, errmsg) == 0;
}

/* pytest, all cases: root */

TEST(file_is_trusted_only_if_root_alone_can_change_it, setup, root_scratch_remove)
{
	static const struct {
		const char *change;
		bool as_program, as_secret;
	} rows[] = {
		{"true", true, true},
		{"chmod 1777 a/b", true, true},
		{"chmod g+r a/b/file", true, false},
		{"chmod o+r a/b/file", true, false},
		{"chmod g+w a/b/file", false, false},
		{"chmod o+w a/b/file", false, false},
		{"chmod 1602 a/b/file", false, false},
		{"chown nobody a/b/file", false, false},
		{"chown nobody a/b", false, false},
		{"chown nobody a", false, false},
		{"chown nobody a; chmod +t a", false, false},
		{"chmod g+w a/b", false, false},
		{"chmod o+w a", false, false},
		{"rm a/b/file; mkfifo -m 600 a/b/file", false, false},
		{"rm a/b/file", false, false},
	};
	static const char *const names[] = {"a/b/file", "via/link"};
	char text[PATH_MAX], errmsg[SECRET_ERRMSG_SIZE], value[SECRET_SIZE];

	EACH (row, rows) {
		prepare(row->change);
		EACH (name, names) {
			const char *path = in_scratch(*name);
			bool runs = fence_unit_find_agent(path, text, errmsg, sizeof errmsg) == 0;
			bool reads = secret_read_file(path, value, errmsg) == 0;

			if (is_trusted(*name, false) != row->as_program ||
			    runs != row->as_program || is_trusted(*name, true) != row->as_secret ||
			    reads != row->as_secret)
				fail_msg("%s after %s", *name, row->change);
		}
	}
}

TEST(link_that_an_account_can_replace_is_not_trusted, setup, root_scratch_remove)
{
	prepare("chown nobody via");
	assert_true(is_trusted("a/b/file", true));
	assert_false(is_trusted("via/link", false));
}

TEST(directory_is_trusted_only_if_root_alone_can_change_it, setup, root_scratch_remove)
{
	static const char *const changes[] = {"chown nobody a/b", "chown nobody a", "chmod g+w a/b",
					      "chmod 1777 a/b", "rm -r a/b; touch a/b"};
	char errmsg[SECRET_ERRMSG_SIZE];

	prepare("chmod 1777 a");
	assert_int_equal(secret_check_dir_perms(in_scratch("a/b"), errmsg), 0);
	assert_int_equal(secret_check_dir_perms(".", errmsg), -EINVAL);
	EACH (change, changes) {
		prepare(*change);
		if (secret_check_dir_perms(in_scratch("a/b"), errmsg) != -EINVAL)
			fail_msg("after %s", *change);
	}
}

TEST(daemon_refuses_each_of_its_paths_that_an_account_owns, setup, root_scratch_remove)
{
	static const char *const names[] = {"conf", "key", "state", "run", "sockets"};
	static struct config config;

	config.key_file = in_scratch("key");
	config.state_directory = in_scratch("state");
	config.run_directory = in_scratch("run");
	config.socket_path = in_scratch("sockets/agent.sock");
	shell_in_scratch("touch conf key; mkdir sockets");
	EACH (name, names) {
		assert_int_equal(path_perms_check_all(&config, in_scratch("conf")), 0);
		shell_in_scratch("chown nobody %s", *name);
		assert_int_equal(path_perms_check_all(&config, in_scratch("conf")), -EPERM);
		shell_in_scratch("chown root %s", *name);
	}
}

/* ---- the account of PostgreSQL (U50) ---- */

/* Switches to the input's "user", and returns the "error" or the resulting "ids". */
static json_t *enter_account(const json_t *input)
{
	struct pg_instance instance = {.name = "db", .user = field_get_string(input, "user")};
	char errmsg[POSTGRES_TEXT_SIZE];
	uid_t uid[3];
	gid_t gid[3], groups[8] = {0};
	int n;

	if (unshare(CLONE_NEWNS) < 0 || mount(in_scratch("etc"), "/etc", NULL, MS_BIND, NULL) < 0 ||
	    setgroups(1, (gid_t[]){999}) < 0 || pg_account_create_socket_directory(scratch) < 0)
		abort();
	if (pg_account_enter(&instance, scratch, "admins", errmsg) < 0)
		return json_pack("{s:s}", "error", errmsg);
	(void)getresuid(&uid[0], &uid[1], &uid[2]);
	(void)getresgid(&gid[0], &gid[1], &gid[2]);
	n = getgroups(COUNT(groups), groups);
	return json_pack("{s:o}", "ids",
			 json_sprintf("user %u %u %u, group %u %u %u, %d groups %u %u", uid[0],
				      uid[1], uid[2], gid[0], gid[1], gid[2], n, groups[0],
				      groups[1]));
}

/* `group` is the only line of /etc/group. Returns the field `key` of enter_account(). */
static const char *switch_to(const char *user, const char *group, const char *key)
{
	json_auto_t *input = json_pack("{s:s}", "user", user), *reply = NULL;

	(void)mkdir(in_scratch("etc"), 0755);
	scratch_write("etc/nsswitch.conf", "passwd: files\ngroup: files\n", 0644);
	scratch_write("etc/passwd", "db:x:500:600::/:\ntoor:x:0:600::/:\n", 0644);
	scratch_write("etc/group", format_text("%s\n", group), 0644);
	reply = run_step_in_child(enter_account, input);
	return format_text("%s", field_get_string(reply, key));
}

TEST(postgres_keeps_no_id_of_root, setup, root_scratch_remove)
{
	assert_string_equal(switch_to("db", "ssl-cert:x:700:db", "ids"),
			    "user 500 500 500, group 600 600 600, 2 groups 600 700");
}

TEST(postgres_refuses_privileged_accounts, setup, root_scratch_remove)
{
	static const char *const groups[] = {"root",	    "sudo",    "wheel",	 "disk",
					     "kmem",	    "shadow",  "docker", "lxd",
					     "incus-admin", "libvirt", "admins"};

	assert_has(switch_to("toor", "", "error"), "UID 0");
	assert_has(switch_to("db", "disk:x:600:", "error"), "group disk");
	EACH (group, groups)
		assert_has(switch_to("db", format_text("%s:x:700:db", *group), "error"),
			   format_text("group %s", *group));
}

TEST(postgres_does_not_gain_the_target_of_a_link, setup, root_scratch_remove)
{
	shell_in_scratch("mkdir private " POSTGRES_DIRECTORY "; "
			 "ln -s ../private " POSTGRES_DIRECTORY "/db");
	assert_has(switch_to("db", "", "error"), "run directory");
	shell_in_scratch("test $(stat -c %%u private) = 0");
}
