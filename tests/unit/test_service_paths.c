/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * How root treats paths that another account controls, in `holdfast service check` and `sync`
 * (G16c). In each test, "private" belongs to root and "home" to the account "nobody".
 */
#include "agent/operations/steps/standby.h"
#include "lib/util/hex.h"
#include "tests/unit/action_log.h"
#include "tests/unit/fake.h"
#include "tests/unit/step_fixture.h"

#include <sys/xattr.h>

#define NOBODY	   65534
#define OWNER_TEXT "from the owner\n" /* the content of each file on the owner */

static char *mounts[] = {(char *)"/srv/test/disk", NULL};

static int setup(void **)
{
	root_scratch_new("/srv");
	shell_in_scratch("mkdir private home etc disk state; echo secret >private/key; "
			 "chmod 600 private/key; ln -s ../private home/link; "
			 "ln -s ../private/key home/key; chown -hR nobody home");
	return 0;
}

static void expect_private_untouched(void)
{
	shell_in_scratch("test \"$(find private -printf '%%p %%U %%m,')\" = "
			 "'private 0 755,private/key 0 600,'");
	assert_string_equal(scratch_read("private/key"), "secret\n");
}

/* ---- opening a path ---- */

static int open_place(const char *name, struct place *ret)
{
	int r = place_open(mounts, in_scratch(name), ret);

	place_close(ret);
	return r;
}

/* pytest, all cases: root */

TEST(link_is_followed_only_if_root_alone_controls_it, setup, root_scratch_remove)
{
	static const char *const refused[] = {
		"home/link/key",     /* the account's link */
		"home/roots/key",    /* root's link, which the account can replace */
		"home/sub/link/key", /* likewise, by renaming root's directory */
		"etc/theirs/key",    /* the account's link in root's directory */
		"group/link/key",      "world/link/key", "etc/via-home/key",
		"home/../private/key", "etc/loop/key",
	};
	static const char *const followed[] = {"etc/relative/key", "etc/absolute/key",
					       "etc/../private/key", "./private//key"};
	struct place p;

	shell_in_scratch(
		"mkdir home/sub; mkdir -m 775 group; mkdir -m 1757 world; "
		"for l in home/roots home/sub/link etc/theirs group/link world/link "
		"etc/absolute; do ln -s $PWD/private $l; done; chown -h nobody etc/theirs; "
		"cd etc; ln -s ../private relative; ln -s ../home/link via-home; "
		"ln -s loop loop");
	EACH (name, refused)
		if (open_place(*name, &p) != -ELOOP)
			fail_msg("%s was not refused", *name);
	EACH (name, followed) {
		assert_int_equal(open_place(*name, &p), 0);
		assert_string_equal(p.path, in_scratch("private/key"));
	}
	assert_int_equal(open_place("home/..", &p), -EINVAL);
	assert_int_equal(place_open(mounts, "srv/test/etc", &p), -EINVAL);
}

TEST(place_knows_who_can_change_its_directories, setup, root_scratch_remove)
{
	static const struct {
		const char *name;
		uid_t writer;
	} rows[] = {
		{"private/file", ROOT_ONLY},
		{"home", ROOT_ONLY},
		{"home/file", NOBODY},
		{"home/roots/file", NOBODY},
		{"home/own/file", NOBODY},
		{"home/other/file", MANY_WRITERS},
		{"group/file", MANY_WRITERS},
		{"world/file", MANY_WRITERS},
		{"group/own/file", MANY_WRITERS},
	};
	struct place p;

	shell_in_scratch("mkdir -m 775 group; mkdir -m 757 world; "
			 "mkdir home/roots home/own home/other group/own; "
			 "chown nobody home/own group/own; chown 1 home/other");
	EACH (row, rows) {
		assert_int_equal(open_place(row->name, &p), 0);
		if (p.writer != row->writer)
			fail_msg("%s has the writer %u", row->name, p.writer);
	}
}

TEST(disks_of_the_cluster_are_not_entered, setup, root_scratch_remove)
{
	struct place p;

	shell_in_scratch("ln -s ../disk etc/link; mkdir disk2");
	assert_int_equal(open_place("disk", &p), -EXDEV);
	assert_int_equal(open_place("disk/file", &p), -EXDEV);
	assert_int_equal(open_place("etc/link/file", &p), -EXDEV);
	assert_int_equal(open_place("disk2/file", &p), 0);
}

/* ---- reading on the owner ---- */

static struct entry read_entry(const char *name)
{
	_cleanup_(place_close) struct place p = {.directory = -1};

	assert_int_equal(place_open(mounts, in_scratch(name), &p), 0);
	return entry_read(&p, NULL);
}

TEST(entry_describes_a_link_and_not_its_target, setup, root_scratch_remove)
{
	const struct entry link = read_entry("home/key");

	assert_int_equal(link.type, ENTRY_LINK);
	assert_string_equal(link.content, "../private/key");
	shell_in_scratch("mkfifo home/fifo; touch home/program; chmod 6755 home/program");
	assert_int_equal(read_entry("home/fifo").type, ENTRY_ABSENT);
	assert_int_equal(read_entry("home/program").mode, 0755);
}

/* Nodes of other versions send this form, and the IDs of accepted findings are derived from it. */
TEST(files_keep_their_form_on_the_wire)
{
	json_auto_t *sent =
		parse_json("{'/a': {'type': 'file', 'mode': 420, 'user': 'root', 'group': 801, "
			   "'content': '1', 'listing': {'argument': true, 'referenced': true, "
			   "'ancestor': false, 'guessed': true, 'mount': '/a'}}, '/b': null, "
			   "'/c': {'type': 'link', 'mode': 511, 'user': 801, 'group': 'root', "
			   "'content': 'a'}}");
	_cleanup_(file_list_free) struct file_list list = {0};
	json_auto_t *again = NULL;

	file_list_add_json(&list, sent);
	again = file_list_to_json(&list);
	assert_string_equal(format_json(again), format_json(sent));
}

static json_t *send_file(const json_t *input)
{
	return sync_read_file(&(struct standby){.mounts = mounts}, input);
}

/* Returns the owner's reply to a standby that expects `content`, which the caller frees. */
static json_t *request_file(const char *name, const char *content)
{
	char fingerprint[FINGERPRINT_SIZE];
	json_auto_t *input = NULL;

	fingerprint_data(content, strlen(content), fingerprint);
	input = json_pack("{s:s, s:s}", "path", in_scratch(name), "content", fingerprint);
	return run_step_in_child(send_file, input);
}

static void expect_not_sent(const char *name, const char *content, const char *failure)
{
	json_auto_t *reply = request_file(name, content);

	assert_has(field_get_string(reply, "failure"), failure);
}

TEST(owner_sends_only_the_file_that_was_compared, setup, root_scratch_remove)
{
	/* user::rw- user:1:r-- group::--- mask::r-- other::--- */
	static const uint32_t acl[] = {2,   0x60001, ~0U, 0x40002, 1,  4,
				       ~0U, 0x40010, ~0U, 0x20,	   ~0U};
	json_auto_t *reply = request_file("private/key", "secret\n");

	assert_string_equal(field_get_string(reply, "data"), "7365637265740a");
	expect_not_sent("private/key", "older\n", "has changed");
	expect_not_sent("home/key", "secret\n", "has changed");
	expect_not_sent("home/link/key", "secret\n", "has changed");
	assert_int_equal(
		setxattr(in_scratch("private/key"), "system.posix_acl_access", acl, sizeof acl, 0),
		0);
	expect_not_sent("private/key", "secret\n", "has an ACL");
}

/* ---- writing on a standby ---- */

FAKE(json_t *, owner_run_step)(const struct standby *, const char *, json_t *input)
{
	char text[2 * sizeof OWNER_TEXT];

	json_decref(input);
	hex_encode(OWNER_TEXT, strlen(OWNER_TEXT), text);
	return json_pack("{s:s}", "data", text);
}

static bool rejects_copies;

static bool may_keep_copies(const struct standby *, void *)
{
	return !rejects_copies;
}

static json_t *apply_changes(const json_t *changes)
{
	const struct standby s = {
		.unit = "app.service", .state_directory = in_scratch("state"), .mounts = mounts};
	_cleanup_(file_list_free) struct file_list wanted = {0};
	json_auto_t *files = json_deep_copy(changes);
	char backup[PATH_MAX];

	file_list_add_json(&wanted, files);
	(void)sync_apply(&s, &wanted, may_keep_copies, NULL, backup);
	return json_object();
}

/* Returns the owner's entry for a name of the account "nobody". */
static json_t *make_entry(const char *type, int mode)
{
	char content[FINGERPRINT_SIZE] = "target";

	if (strcmp(type, "file") == 0)
		fingerprint_data(OWNER_TEXT, strlen(OWNER_TEXT), content);
	return json_pack("{s:s, s:i, s:s, s:i, s:s}", "type", type, "mode", mode, "user", "nobody",
			 "group", 1234, "content", content);
}

/* Takes ownership of `wanted`, which is NULL for a removal. Returns the failure, or "". */
static const char *sync_path(const char *name, json_t *wanted)
{
	json_auto_t *changes = json_pack("{s:o?}", in_scratch(name), wanted);
	json_auto_t *reply = run_step_in_child(apply_changes, changes);

	assert_non_null(reply);
	return format_text("%s", field_get_string(reply, "failure"));
}

static void expect_status(const char *name, uid_t uid, gid_t gid, mode_t mode)
{
	struct stat st;

	assert_int_equal(lstat(in_scratch(name), &st), 0);
	assert_int_equal(st.st_uid, uid);
	assert_int_equal(st.st_gid, gid);
	assert_int_equal(st.st_mode, mode);
}

TEST(copy_gets_the_owner_and_mode_of_its_original, setup, root_scratch_remove)
{
	assert_string_equal(sync_path("etc/file", make_entry("file", 0640)), "");
	assert_string_equal(sync_path("etc/directory", make_entry("directory", 0750)), "");
	assert_string_equal(sync_path("etc/link", make_entry("link", 0777)), "");
	assert_string_equal(scratch_read("etc/file"), OWNER_TEXT);
	expect_status("etc/file", NOBODY, 1234, S_IFREG | 0640);
	expect_status("etc/directory", NOBODY, 1234, S_IFDIR | 0750);
	expect_status("etc/link", NOBODY, 1234, S_IFLNK | 0777);
}

TEST(rejected_copies_are_undone, setup, root_scratch_remove)
{
	shell_in_scratch("echo own >etc/file; chmod 604 etc/file; touch -d @1000 etc/file");
	rejects_copies = true;
	assert_string_equal(sync_path("etc/file", make_entry("file", 0640)), "");
	assert_string_equal(sync_path("etc/file", NULL), "");
	assert_string_equal(sync_path("etc/new", make_entry("file", 0640)), "");
	rejects_copies = false;
	assert_string_equal(scratch_read("etc/file"), "own\n");
	expect_status("etc/file", 0, 0, S_IFREG | 0604);
	shell_in_scratch("test ! -e etc/new && test $(stat -c %%Y etc/file) = 1000");
}

/* A new file inherits the default ACL of its directory, and chmod would put that into effect. */
TEST(copy_inherits_no_acl, setup, root_scratch_remove)
{
	/* user::rwx user:1:rwx group::--- mask::rwx other::--- */
	static const uint32_t acl[] = {2,   0x70001, ~0U, 0x70002, 1,  4,
				       ~0U, 0x70010, ~0U, 0x20,	   ~0U};
	static const char *const types[] = {"file", "directory"};

	assert_int_equal(
		setxattr(in_scratch("etc"), "system.posix_acl_default", acl, sizeof acl, 0), 0);
	EACH (type, types) {
		assert_string_equal(sync_path("etc/new", make_entry(*type, 0750)), "");
		assert_true(getxattr(in_scratch("etc/new"), "system.posix_acl_access", NULL, 0) <
			    0);
	}
}

TEST(nothing_is_copied_into_a_directory_that_cannot_be_restricted, setup, root_scratch_remove)
{
	json_auto_t *changes =
		json_pack("{s:o, s:o}", in_scratch("home/roots"), make_entry("directory", 0700),
			  in_scratch("home/roots/key"), make_entry("file", 0644));
	json_auto_t *reply = NULL;

	shell_in_scratch("mkdir -m 755 home/roots; touch home/roots/file");
	reply = run_step_in_child(apply_changes, changes);
	assert_has(field_get_string(reply, "failure"), strerror(EPERM));
	shell_in_scratch("test ! -e home/roots/key");
}

TEST(replaced_and_removed_files_have_a_private_backup, setup, root_scratch_remove)
{
	shell_in_scratch("umask 077; echo one >etc/replaced; echo two >etc/removed");
	assert_string_equal(sync_path("etc/replaced", make_entry("file", 0644)), "");
	assert_string_equal(sync_path("etc/removed", NULL), "");
	shell_in_scratch(
		"test ! -e etc/removed; cd state/service-backups; "
		"grep -qx one */srv/test/etc/replaced; grep -qx two */srv/test/etc/removed; "
		"test $(stat -c %%a */srv/test/etc/removed) = 600");
	expect_status("state/service-backups", 0, 0, S_IFDIR | 0700);
}

TEST(nothing_changes_without_a_backup_and_the_right_content, setup, root_scratch_remove)
{
	json_t *changed = make_entry("file", 0644), *foreign = make_entry("file", 0644);

	(void)json_object_set_new(changed, "content", json_string("another fingerprint"));
	assert_has(sync_path("private/key", changed), "has changed");
	(void)json_object_set_new(foreign, "user", json_string("no-such-account"));
	assert_has(sync_path("private/key", foreign), "does not exist");
	foreign = make_entry("file", 0644);
	(void)json_object_set_new(foreign, "group", json_string("no-such-group"));
	assert_has(sync_path("private/key", foreign), "does not exist");
	expect_private_untouched();

	shell_in_scratch("echo own >etc/file; touch state/service-backups");
	assert_has(sync_path("etc/file", make_entry("file", 0644)), "cannot create");
	assert_string_equal(scratch_read("etc/file"), "own\n");
}

TEST(large_file_has_a_whole_backup, setup, root_scratch_remove)
{
	shell_in_scratch("truncate -s %zu large; echo end >>large; cp large etc", CONTENT_MAX);
	assert_string_equal(sync_path("etc/large", make_entry("file", 0644)), "");
	shell_in_scratch("cmp large state/service-backups/*/srv/test/etc/large");
}

TEST(nothing_is_written_through_a_linked_directory, setup, root_scratch_remove)
{
	/* Root's own link would lead to a file that has no backup. */
	static const char *const names[] = {"home/link/key", "home/link/new", "etc/link/key"};
	static const char *const types[] = {"file", "link", "directory"};

	shell_in_scratch("ln -s ../private etc/link");
	EACH (name, names) {
		EACH (type, types)
			assert_has(sync_path(*name, make_entry(*type, 0755)), "symbolic link");
		(void)sync_path(*name, NULL);
	}
	expect_private_untouched();
	assert_has(sync_path("disk/file", make_entry("file", 0644)), "cannot change");
	shell_in_scratch("rmdir disk");
}

TEST(link_in_place_of_a_file_is_replaced_and_not_followed, setup, root_scratch_remove)
{
	static const char *const links[] = {"ln -s ../private/key", "ln -s ../private",
					    "ln private/key"};
	static const char *const types[] = {"file", "link", "directory"};

	EACH (link, links) {
		EACH (type, types) {
			shell_in_scratch("rm -rf home/name home/.holdfast-sync~; %s home/name; "
					 "%s home/.holdfast-sync~",
					 *link, *link);
			assert_string_equal(sync_path("home/name", make_entry(*type, 0777)), "");
			expect_private_untouched();
		}
	}
}

/* The account may act between any two system calls of root. This is its move after one of them. */
static const char *after_mkdir, *after_unlink, *after_symlink, *after_stat;
__typeof__(fstatat) __real_fstatat;
__typeof__(mkdirat) __real_mkdirat;
__typeof__(unlinkat) __real_unlinkat;
__typeof__(symlinkat) __real_symlinkat;

static int let_account_act(const char *command, int result)
{
	if (command)
		(void)succeeds("cd %s/home; %s", scratch, command);
	return result;
}

FAKE(int, mkdirat)(int directory, const char *name, mode_t mode)
{
	return let_account_act(after_mkdir, __real_mkdirat(directory, name, mode));
}

FAKE(int, unlinkat)(int directory, const char *name, int flags)
{
	return let_account_act(after_unlink, __real_unlinkat(directory, name, flags));
}

FAKE(int, symlinkat)(const char *target, int directory, const char *name)
{
	return let_account_act(after_symlink, __real_symlinkat(target, directory, name));
}

FAKE(int, fstatat)(int directory, const char *name, struct stat *st, int flags)
{
	return let_account_act(after_stat, __real_fstatat(directory, name, st, flags));
}

TEST(file_that_is_exchanged_before_it_is_opened_is_not_read, setup, root_scratch_remove)
{
	static const char *const commands[] = {"ln -sf ../private/key name",
					       "rm name; mkfifo name"};

	EACH (command, commands) {
		struct entry entry;

		shell_in_scratch("rm -f home/name; touch home/name");
		after_stat = *command;
		entry = read_entry("home/name");
		after_stat = NULL;
		assert_int_equal(entry.type, ENTRY_ABSENT);
	}
}

TEST(backup_does_not_follow_a_link_that_it_has_saved, setup, root_scratch_remove)
{
	json_auto_t *changes =
		json_pack("{s:n, s:n}", in_scratch("home/name"), in_scratch("home/name/sub/file"));
	json_auto_t *reply = NULL;

	shell_in_scratch("ln -s $PWD/private home/name; chown -h nobody home/name");
	after_symlink = "rm name; mkdir -p name/sub; touch name/sub/file";
	reply = run_step_in_child(apply_changes, changes);
	after_symlink = NULL;
	assert_has(field_get_string(reply, "failure"), "nothing was changed");
	expect_private_untouched();
}

TEST(name_that_is_exchanged_during_the_copy_is_refused, setup, root_scratch_remove)
{
	static const struct {
		const char **when, *command, *type;
	} rows[] = {
		{&after_mkdir, "rmdir name; ln -s ../empty name", "directory"},
		{&after_unlink, "ln -s ../private/key .holdfast-sync~", "file"},
		{&after_unlink, "ln ../private/key .holdfast-sync~", "file"},
		{&after_symlink, "ln -f ../private/key .holdfast-sync~", "link"},
	};

	shell_in_scratch("mkdir empty");
	EACH (row, rows) {
		const char *failure;

		shell_in_scratch("rm -f home/name home/.holdfast-sync~");
		*row->when = row->command;
		failure = sync_path("home/name", make_entry(row->type, 0777));
		*row->when = NULL;
		assert_has(failure, "cannot change");
		expect_private_untouched();
		expect_status("empty", 0, 0, S_IFDIR | 0755);
	}
}

TEST(account_does_not_gain_a_directory_of_root_with_files, setup, root_scratch_remove)
{
	shell_in_scratch("mkdir -m 700 home/roots home/empty home/own; "
			 "touch home/roots/file home/own/file; chown nobody home/own");
	assert_has(sync_path("home/roots", make_entry("directory", 0755)), strerror(EPERM));
	expect_status("home/roots", 0, 0, S_IFDIR | 0700);
	assert_string_equal(sync_path("home/empty", make_entry("directory", 0755)), "");
	assert_string_equal(sync_path("home/own", make_entry("directory", 0755)), "");
}

/* ---- the files of a service, and its configuration test ---- */

static const char *unit_user = "", *unit_command = "[]";
static bool has_dynamic_user;
static unsigned int transient_units;

FAKE(const char *, unit_get_string)(const char *, const char *, const char *property)
{
	if (strcmp(property, "LoadState") == 0)
		return "loaded";
	if (strcmp(property, "Result") == 0)
		return "success";
	if (strcmp(property, "WorkingDirectory") == 0)
		return "-/srv/test/etc";
	return strcmp(property, "User") == 0 ? unit_user : "";
}

FAKE(bool, unit_get_bool)(const char *, const char *property)
{
	return strcmp(property, "DynamicUser") == 0 && has_dynamic_user;
}

FAKE(json_t *, unit_get_list)(const char *, const char *, const char *)
{
	return json_array();
}

FAKE(json_t *, unit_list_start_words)(const char *)
{
	return parse_json(unit_command);
}

FAKE(sd_bus_message *, unit_open_array)(const char *, const char *, const char *, const char *)
{
	return NULL;
}

FAKE(sd_bus *, unit_get_bus)(void)
{
	return NULL;
}

FAKE(bool, container_is_engine_unit)(const char *)
{
	return false;
}

FAKE(bool, application_run)(const json_t *, const char *, uint64_t, bool, char **ret_output)
{
	*ret_output = strdup("");
	return true;
}

/* Each transient unit starts and succeeds. libsystemd rejects all other calls without a bus. */
FAKE(int, sd_bus_message_new_method_call)
(sd_bus *, sd_bus_message **, const char *, const char *, const char *, const char *)
{
	return 0;
}

FAKE(int, sd_bus_call)(sd_bus *, sd_bus_message *, uint64_t, sd_bus_error *, sd_bus_message **)
{
	transient_units++;
	return 0;
}

FAKE(int, sd_bus_get_property_trivial)
(sd_bus *, const char *, const char *, const char *, const char *, sd_bus_error *, char type,
 void *ret)
{
	if (type == 't')
		*(uint64_t *)ret = 1;
	return 0;
}

static struct profile make_profile(const char *configuration)
{
	return (struct profile){.configuration = message_keep(json_pack("[s]", configuration)),
				.test = message_keep(json_pack("[s]", "check"))};
}

/* Returns whether the standby runs the profile's test on the configuration in etc/app. */
static bool is_configuration_tested(void)
{
	const struct profile profile = make_profile(in_scratch("etc/app"));
	const struct standby s = {.unit = "app.service", .profile = profile, .mounts = mounts};
	_cleanup_(manifest_free) struct manifest manifest = {0};

	transient_units = 0;
	manifest_collect(&s, &manifest);
	free(rehearse_start(&s, &manifest));
	return transient_units >= 2; /* The first unit only tries the unit's settings. */
}

TEST(configuration_is_tested_only_as_an_account_that_trusts_it, setup, root_scratch_remove)
{
	static const struct {
		const char *change;
		bool as_root, as_nobody;
	} rows[] = {
		{"true", true, true},
		{"chown nobody main.conf", false, true},
		{"chown nobody .", false, true},
		{"chown 1 main.conf", false, false},
		{"chmod g+w main.conf", false, false},
		{"chmod o+w .", false, false},
		{"echo include /srv/test/home/missing.conf >main.conf", false, true},
		{"echo include /srv/test/home/link/key >main.conf", false, false},
		{"ln -s /srv/test/home/missing.conf more.conf", false, true},
	};

	EACH (row, rows) {
		shell_in_scratch("rm -rf etc/app; mkdir etc/app; cd etc/app; touch main.conf; %s",
				 row->change);
		unit_user = "";
		if (is_configuration_tested() != row->as_root)
			fail_msg("as root, after %s", row->change);
		unit_user = "nobody";
		if (is_configuration_tested() != row->as_nobody)
			fail_msg("as nobody, after %s", row->change);
	}
	has_dynamic_user = true;
	assert_false(is_configuration_tested());
	has_dynamic_user = false;
}

TEST(account_cannot_add_files_of_root_to_the_configuration, setup, root_scratch_remove)
{
	static const struct {
		const char *change;
		bool listed;
	} rows[] = {
		{"ln -s /srv/test/private/key link", true},
		{"ln -s /srv/test/private/key link; chown -h nobody link", false},
		{"ln -s /srv/test/private/key link; chown nobody .", false},
		{"echo include /srv/test/private/key >main.conf", true},
		{"echo include /srv/test/private/key >main.conf; chown nobody main.conf", false},
		{"echo include /srv/test/private/key >main.conf; chown nobody .", false},
	};
	const struct profile profile = make_profile(in_scratch("etc/app"));
	const struct standby s = {.unit = "app.service", .profile = profile, .mounts = mounts};

	EACH (row, rows) {
		_cleanup_(manifest_free) struct manifest manifest = {0};

		shell_in_scratch("rm -rf etc/app; mkdir etc/app; cd etc/app; %s", row->change);
		manifest_collect(&s, &manifest);
		if (!!file_list_find(&manifest.files, in_scratch("private/key")) != row->listed)
			fail_msg("after %s", row->change);
	}
}

/* Field case data-6. */
TEST(files_that_the_command_names_are_compared_but_not_copied_unasked, setup, root_scratch_remove)
{
	static const char *const words[] = {"/srv/test/etc/script",
					    "script",
					    "./script",
					    "--run=script",
					    "--run=/srv/test/etc/script",
					    "-f/srv/test/etc/script",
					    "link"};
	const struct standby s = {.unit = "app.service", .mounts = mounts};

	shell_in_scratch("echo include /srv/test/private/key >etc/script; ln -s script etc/link");
	EACH (word, words) {
		_cleanup_(manifest_free) struct manifest manifest = {0};
		const struct file *script;

		unit_command =
			format_text("['/bin/sh', '%s', '/srv/test/private', '/srv/test/home/key', "
				    "'/srv/test/home/link/key']",
				    *word);
		manifest_collect(&s, &manifest);
		unit_command = "[]";
		script = file_list_find(&manifest.files, in_scratch("etc/script"));
		if (!script || !script->guessed)
			fail_msg("with %s", *word);
		assert_null(file_list_find(&manifest.files, in_scratch("private/key")));
	}
}

TEST(local_file_that_the_command_names_is_not_compared, setup, root_scratch_remove)
{
	char *local[] = {format_text("%s", in_scratch("etc")), NULL};
	const struct standby s = {.unit = "app.service",
				  .profile = make_profile(in_scratch("etc/app")),
				  .mounts = mounts,
				  .local_directories = local};
	_cleanup_(manifest_free) struct manifest manifest = {0};

	shell_in_scratch("mkdir etc/app; touch etc/app/main.conf etc/state");
	unit_command = "['/bin/sh', '/srv/test/etc/state']";
	manifest_collect(&s, &manifest);
	unit_command = "[]";
	assert_null(file_list_find(&manifest.files, in_scratch("etc/state")));
	assert_non_null(file_list_find(&manifest.files, in_scratch("etc/app/main.conf")));
}

static struct listening_socket listener;

FAKE(struct listening_socket_list, application_list_listeners)(const char *)
{
	return (struct listening_socket_list){&listener, 1};
}

static json_t *list_files_in_etc(const json_t *compared)
{
	const struct profile profile = make_profile("/etc/app");
	char *added[] = {(char *)(uintptr_t)json_string_value(compared), NULL};
	const struct standby s = {.unit = "app.service",
				  .profile = profile,
				  .mounts = mounts,
				  .compared_paths = added};
	struct manifest manifest;

	if (unshare(CLONE_NEWNS) < 0 || mount(in_scratch("etc"), "/etc", NULL, MS_BIND, NULL) < 0)
		abort();
	manifest_collect(&s, &manifest);
	return file_list_to_json(&manifest.files);
}

/* Field case data-11. */
TEST(only_keys_on_which_no_client_relies_count_as_generated, setup, root_scratch_remove)
{
	static const char control[] = "/etc/app/control.key";
	static const char snakeoil[] = "/etc/ssl/private/ssl-cert-snakeoil.key";
	static const struct {
		const char *path, *change, *added;
		int port;
		bool generated;
	} rows[] = {
		{control, "true", NULL, 53, true},
		{control, "echo '# key control.key' >>main.conf", NULL, 53, true},
		{control, "echo key control.key >>main.conf", NULL, 53, false},
		{control, "echo key control.key >more.conf; chown nobody more.conf", NULL, 53,
		 false},
		{control, "ln -s control.key current", NULL, 53, false},
		{control, "touch -d yesterday control.key", NULL, 53, false},
		{control, "sed -i s/BEGIN/BEGIN\\ OPENSSH/ control.key", NULL, 53, false},
		{control, "true", control, 53, false},
		{"/etc/app/keys/a", "mkdir keys; cp control.key keys/a", NULL, 53, false},
		{snakeoil, "true", NULL, 80, true},
		{snakeoil, "true", NULL, 443, false},
		{snakeoil, "true", snakeoil, 80, false},
		{snakeoil, "echo key control.key >>main.conf", NULL, 443, true},
	};

	EACH (row, rows) {
		json_auto_t *added = json_string(row->added), *files = NULL;
		const json_t *listing;

		shell_in_scratch("cd etc; rm -rf app; mkdir -p app ssl/private; cd app; "
				 "echo -----BEGIN PRIVATE KEY----- | tee control.key >../..%s; "
				 "echo key %s >main.conf; %s",
				 snakeoil, snakeoil, row->change);
		listener.port = row->port;
		files = run_step_in_child(list_files_in_etc, added);
		listing = field_get_object(field_get_object(files, row->path), "listing");
		if (!listing || field_get_bool(listing, "generated") != row->generated)
			fail_msg("%s on port %d after %s", row->path, row->port, row->change);
	}
}

/* Field case data-11. */
TEST(setting_of_the_address_is_named, setup, root_scratch_remove)
{
	static const char *const rows[][3] = {
		{"127.0.0.1", "# Listen on localhost\nServerName localhost\nListen localhost:631",
		 "'Listen' in /srv/test/etc/app/a.conf, line 3"},
		{"127.0.0.1", "-m 64\n-l 127.0.0.1", "'-l' in"},
		{"127.0.0.1", "relay=127.0.0.1\ndc_local_interfaces=127.0.0.1",
		 "'dc_local_interfaces'"},
		{"127.0.0.1", "db_host = db\n#listen_addresses = localhost", "'listen_addresses'"},
		{"0.0.0.0", "# Bind to any address\n  # interface: 192.0.2.1", "'interface' in"},
		{"127.0.0.1", "password = s3cret", "/srv/test/etc/app/a.conf"},
	};
	const struct profile profile = make_profile(in_scratch("etc/app"));
	const struct standby s = {.unit = "app.service", .profile = profile, .mounts = mounts};

	shell_in_scratch("mkdir etc/app");
	EACH (row, rows) {
		json_auto_t *reply = NULL;

		scratch_write("etc/app/a.conf", (*row)[1], 0644);
		listener.address = (*row)[0];
		reply = setting_find_address(&s, NULL);
		assert_has(field_get_string(reply, "setting"), (*row)[2]);
	}
}

/* A directory such as /root may be all that protects a file. */
TEST(manifest_has_every_directory_above_its_files, setup, root_scratch_remove)
{
	const struct profile profile = make_profile(in_scratch("etc/app"));
	const struct standby s = {.unit = "app.service", .profile = profile, .mounts = mounts};
	_cleanup_(manifest_free) struct manifest manifest = {0};

	shell_in_scratch("mkdir etc/app; touch etc/app/a");
	manifest_collect(&s, &manifest);
	assert_non_null(file_list_find(&manifest.files, in_scratch("etc")));
	assert_non_null(file_list_find(&manifest.files, "/srv"));
}

/* ---- local profiles, whose commands root runs ---- */

static json_t *find_local_profile(const json_t *)
{
	if (unshare(CLONE_NEWNS) < 0 || mount(in_scratch("etc"), "/etc", NULL, MS_BIND, NULL) < 0)
		abort();
	return profile_load("app.service", false);
}

TEST(profile_that_an_account_can_change_is_refused, setup, root_scratch_remove)
{
	static const char *const changes[] = {
		"true",
		"chown nobody app.conf",
		"chmod g+w app.conf",
		"chmod o+w app.conf",
		"chown nobody .",
		"chmod o+w ..",
		"mv app.conf a; ln -s a app.conf",
	};

	EACH (change, changes) {
		json_auto_t *reply = NULL;

		shell_in_scratch("rm -rf etc/holdfast; mkdir -p etc/holdfast/profiles; "
				 "cd etc/holdfast/profiles; "
				 "echo 'units = [\"app.service\"];' >app.conf; %s",
				 *change);
		reply = run_step_in_child(find_local_profile, NULL);
		if (change == changes)
			assert_non_null(json_object_get(reply, "units"));
		else
			assert_has(field_get_string(reply, "failure"), "must belong to root");
	}
}
