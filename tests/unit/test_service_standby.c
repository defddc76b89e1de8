/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps that decide which files `holdfast service sync` replaces or removes on a standby
 * (G16c), and those that ask a container engine. The owner's replies, the list of the local files,
 * systemd and all commands are faked.
 */
#include "agent/operations/steps/standby.h"
#include "include/varlink.h"
#include "tests/unit/action_log.h"
#include "tests/unit/fake.h"
#include "tests/unit/step_fixture.h"

#include <grp.h>
#include <pwd.h>
#include <systemd/sd-daemon.h>

#define UNIT "hf-test.service"

static struct node {
	/* The owner's replies to the first call, to the second page and to a look-up, or NULL. */
	const char *description, *second_page, *look_up;
	const char *times; /* the owner's reply to "describe-times", or NULL */
	const char *mount; /* of the standby's file, or NULL */
	bool too_many_files, generated;
	bool fails_test, copies_fail_test;
	const char *command; /* ExecStart= */
	const char *user;    /* User= */
	const char *output;  /* of each command; NULL: the command fails */
} node;

/* The standby has the file "conf". */
static int setup(void **)
{
	node = (struct node){.command = "server", .user = ""};
	clear_actions();
	if (scratch_new(NULL) != 0)
		return -1;
	scratch_write("conf", "standby\n", 0644);
	return 0;
}

/* ---- the surroundings of the steps ---- */

FAKE(int, sd_booted)(void)
{
	return 1;
}

FAKE(sd_bus *, unit_get_bus)(void)
{
	return NULL;
}

FAKE(struct profile, profile_find)(const char *, bool)
{
	return message_empty(profile);
}

FAKE(bool, unit_is_running)(const char *)
{
	return false;
}

FAKE(const char *, unit_get_string)(const char *unit, const char *, const char *property)
{
	if (strcmp(unit, UNIT) == 0 && strcmp(property, "LoadState") == 0)
		return "loaded";
	return strcmp(property, "User") == 0 ? node.user : "";
}

FAKE(json_t *, unit_get_list)(const char *, const char *, const char *)
{
	return json_array();
}

FAKE(json_t *, unit_list_processes)(const char *)
{
	return json_array();
}

FAKE(json_t *, unit_list_start_words)(const char *)
{
	json_t *words = json_array();

	for (char *rest = format_text("%s", node.command), *word; (word = strsep(&rest, " "));)
		(void)json_array_append_new(words, json_string(word));
	return words;
}

FAKE(bool, application_run)
(const json_t *command, const char *user, uint64_t, bool, char **ret_output)
{
	const char *words = format_json(command);

	log_action("run as %s", user ?: "root");
	if (strstr(words, "hostile"))
		log_action("with the words %s", words);
	*ret_output = strdup(node.output ?: "");
	return node.output;
}

/* Skips the measurement of the unit's activity. */
FAKE(int, usleep)(useconds_t)
{
	return 0;
}

FAKE(struct finding *, rehearse_start)(const struct standby *, const struct manifest *)
{
	return node.fails_test ? finding_new(FINDING_OBSTACLE, "it fails the test") : NULL;
}

FAKE(void, manifest_collect)(const struct standby *, struct manifest *ret)
{
	struct file *file;

	*ret = (struct manifest){.packages = json_object(), .truncated = node.too_many_files};
	file = file_list_add(&ret->files, in_scratch("conf"));
	file->entry.type = ENTRY_FILE;
	file->listed = node.mount;
	file->generated = node.generated;
	(void)snprintf(file->mount, sizeof file->mount, "%s", node.mount ?: "");
}

FAKE(bool, sync_apply)
(const struct standby *s, const struct file_list *wanted,
 bool (*may_keep)(const struct standby *, void *), void *userdata, char ret[static PATH_MAX])
{
	for (size_t i = 0; i < wanted->n; i++)
		log_action("%s %s", wanted->files[i]->entry.type == ENTRY_ABSENT ? "remove" : "add",
			   basename(wanted->files[i]->path));
	*ret = '\0';
	node.fails_test = node.copies_fail_test;
	return may_keep(s, userdata);
}

FAKE(int, varlink_client_connect_host)
(const char *, const char *, char[VARLINK_HOST_ERROR_SIZE], struct varlink_client **)
{
	return 0;
}

FAKE(int, varlink_client_call)
(struct varlink_client *, const char *, json_t *parameters, uint64_t, json_t **ret)
{
	const json_t *input = field_get_object(parameters, "input");
	const char *output = json_object_get(input, "paths")	? node.look_up
			     : json_object_get(input, "offset") ? node.second_page
								: node.description;

	if (field_equals(parameters, "step", "describe-times"))
		output = node.times;
	*ret = output ? json_pack("{s:o}", "output", parse_json(output)) : NULL;
	return output ? 0 : -ETIMEDOUT;
}

static json_t *run_standby_step(const json_t *parameters)
{
	return standby_run_step(UNIT, field_get_string(parameters, "step"), parameters);
}

/* The cluster has a disk on the directory "disk". The caller frees the reply. */
static json_t *run_step(const char *step, const char *input)
{
	json_auto_t *parameters =
		parse_json(format_text("{'step': '%s', 'input': {%s}, 'context': {'owner': 'n1', "
				       "'state_directory': '%s', 'run_directory': '%s', "
				       "'mount_points': ['%s']}}",
				       step, input, scratch, scratch, in_scratch("disk")));
	json_t *reply;

	clear_actions();
	reply = run_step_in_child(run_standby_step, parameters);
	assert_non_null(reply);
	return reply;
}

static const char *run_step_for_text(const char *step, const char *input)
{
	json_auto_t *reply = run_step(step, input);

	return format_json(reply);
}

/* ---- the comparison with the owner ---- */

/* Returns the member of a manifest for the owner's file `name`. */
static const char *owner_file(const char *name, const char *content)
{
	return format_text("'%s': {'type': 'file', 'mode': 420, 'content': '%s'}", in_scratch(name),
			   content);
}

static const char *describe_files(const char *files)
{
	return format_text("{'fingerprint': 'first', 'files': {%s}}", files);
}

static const char *compare_files(void)
{
	return run_step_for_text("check-standby", "'only_files': true");
}

/* Returns the input that selects the first finding. */
static const char *select_first_finding(void)
{
	json_auto_t *reply = run_step("check-standby", "'only_files': true");
	const json_t *finding = json_array_get(field_get_array(reply, "findings"), 0);

	assert_non_null(finding);
	return format_text("'ids': ['%s']", field_get_string(finding, "id"));
}

TEST(sync_copies_only_the_selected_files, setup, scratch_remove)
{
	node.description = describe_files(
		format_text("%s, %s", owner_file("a", "1"), owner_file("conf", "2")));
	(void)run_step_for_text("sync-standby", select_first_finding());
	assert_string_equal(actions, "add a\n");
	assert_lacks(
		run_step_for_text("check-standby", format_text("'paths': ['%s']", in_scratch("a"))),
		"conf");
}

TEST(copies_that_fail_the_test_stay_only_if_the_previous_files_failed_too, setup, scratch_remove)
{
	const char *ids;

	node.description = describe_files(owner_file("conf", "1"));
	ids = select_first_finding();
	node.copies_fail_test = true;
	assert_has(run_step_for_text("sync-standby", ids), "'failure'");
	node.fails_test = true;
	assert_has(run_step_for_text("sync-standby", ids), "'backup'");
}

TEST(file_that_has_changed_since_the_preview_is_not_copied, setup, scratch_remove)
{
	const char *ids;

	node.description = describe_files(owner_file("conf", "1"));
	ids = select_first_finding();
	node.description = describe_files(owner_file("conf", "2"));
	assert_has(run_step_for_text("sync-standby", ids), "have changed meanwhile");
	node.description = describe_files(owner_file("conf", "1"));
	scratch_write("conf", "edited\n", 0644);
	assert_has(run_step_for_text("sync-standby", ids), "have changed meanwhile");
	assert_string_equal(actions, "");
}

TEST(file_is_removed_only_if_the_owner_says_that_it_lacks_the_file, setup, scratch_remove)
{
	node.description = describe_files("");
	assert_has(compare_files(), "{'compared': false, 'findings': []");
	node.look_up = describe_files("");
	assert_has(compare_files(), "{'compared': true, 'findings': []");
	node.look_up = describe_files(format_text("'%s': null", in_scratch("conf")));
	assert_has(compare_files(), "'action': 'remove'");
}

TEST(owner_does_not_report_a_file_that_it_cannot_read_as_absent, setup, scratch_remove)
{
	const char *paths = format_text("'paths': ['%s', '%s', '%s']", in_scratch("disk/table"),
					in_scratch("fifo"), in_scratch("absent"));

	shell_in_scratch("mkdir disk; touch disk/table; mkfifo fifo");
	assert_string_equal(run_step_for_text("describe", paths),
			    format_text("{'files': {'%s': null}}", in_scratch("absent")));
}

TEST(key_is_only_a_note_if_both_nodes_have_generated_it, setup, scratch_remove)
{
	node.description = describe_files(format_text(
		"'%s': {'type': 'file', 'listing': {'generated': true}}", in_scratch("conf")));
	assert_has(run_step_for_text("summarize-standby", ""), "conf differs");
	node.generated = true;
	assert_has(run_step_for_text("summarize-standby", ""), "'difference': ''");
	assert_has(compare_files(), "'kind': 'note'");
	node.description = describe_files(owner_file("conf", "1"));
	assert_has(run_step_for_text("summarize-standby", ""), "conf differs");
}

TEST(incomplete_list_of_files_is_not_compared, setup, scratch_remove)
{
	node.description = format_text("{'fingerprint': 'first', 'more': true, 'files': {%s}}",
				       owner_file("conf", "1"));
	assert_has(compare_files(), "{'compared': false, 'findings': []");
	node.second_page =
		format_text("{'fingerprint': 'second', 'files': {%s}}", owner_file("a", "1"));
	assert_has(compare_files(), "{'compared': false, 'findings': []");
	node.second_page = describe_files(owner_file("a", "1"));
	assert_has(compare_files(), "'action': 'replace'");
	node.too_many_files = true;
	assert_lacks(compare_files(), "'action'");
}

TEST(files_of_a_disk_that_only_the_owner_has_mounted_are_not_copied, setup, scratch_remove)
{
	shell_in_scratch("mkdir mnt");
	node.look_up = describe_files("");
	node.description =
		describe_files(format_text("'%s': {'type': 'file', 'listing': {'mount': '%s'}}",
					   in_scratch("mnt/table"), in_scratch("mnt")));
	assert_has(compare_files(), "{'compared': true, 'findings': []");
}

TEST(copy_from_a_standby_leaves_a_disk_of_the_owner_alone, setup, scratch_remove)
{
	static const char input[] = "'only_files': true, 'source': 'n2'";

	node.description = describe_files("");
	node.look_up = describe_files(format_text("'%s': null", in_scratch("conf")));
	assert_has(run_step_for_text("check-standby", input), "is not on n2");
	node.mount = scratch;
	assert_has(run_step_for_text("check-standby", input), "'findings': []");
}

/* The owner's clock is `ahead_s` ahead, and its copy of "conf" has these ages. */
static const char *compare_with_ages(int ahead_s, int mtime_age_s, int ctime_age_s)
{
	long long now_us = (time(NULL) + ahead_s) * 1000000LL;

	node.times = format_text("{'now_wall_us': %lld, 'times': {'%s': {'mtime_us': %lld, "
				 "'ctime_us': %lld}}}",
				 now_us, in_scratch("conf"), now_us - mtime_age_s * 1000000LL,
				 now_us - ctime_age_s * 1000000LL);
	return compare_files();
}

/* Field case data-3. The standby's file has just been changed. */
TEST(newer_copy_is_found_whatever_the_clocks_say, setup, scratch_remove)
{
	static const int offsets_s[] = {0, 86400, -86400};

	shell_in_scratch("touch -d '1 hour ago' conf");
	node.description = describe_files(owner_file("conf", "1"));
	assert_lacks(compare_files(), "'newer'");
	EACH (offset_s, offsets_s) {
		assert_has(compare_with_ages(*offset_s, 3700, 100), "'newer': true");
		assert_has(compare_with_ages(*offset_s, 3500, -100), "'newer': false");
		/* One of the nodes has restored an old file. */
		assert_lacks(compare_with_ages(*offset_s, 3700, -100), "'newer'");
		assert_lacks(compare_with_ages(*offset_s, 3500, 100), "'newer'");
	}
}

TEST(new_mode_and_new_name_count_as_edits, setup, scratch_remove)
{
	char content[FINGERPRINT_SIZE];

	shell_in_scratch("touch -d '1 day ago' conf");
	fingerprint_data("standby\n", strlen("standby\n"), content);
	node.description = describe_files(owner_file("conf", content));
	assert_has(compare_with_ages(0, 100, 100), "'newer': true");
	assert_has(compare_with_ages(0, 100, -100), "'newer': false");

	/* The owner reports the times of the directory from which it may have removed the file. */
	node.description = describe_files("");
	node.look_up = describe_files(format_text("'%s': null", in_scratch("conf")));
	assert_has(compare_with_ages(0, 100, 100), "'newer': true");
	assert_lacks(compare_with_ages(0, -100, -100), "'newer'");
}

TEST(file_that_is_unchanged_since_the_nodes_matched_is_no_edit, setup, scratch_remove)
{
	shell_in_scratch("sleep 0.05");
	node.description = node.look_up = describe_files("");
	assert_has(compare_files(), "'findings': []");
	node.look_up = describe_files(format_text("'%s': null", in_scratch("conf")));
	assert_has(compare_with_ages(0, -100, -100), "'newer': false");
	assert_lacks(run_step_for_text("check-standby", "'source': 'n3'"), "'newer'");
	shell_in_scratch("chmod 600 conf");
	assert_lacks(compare_files(), "'newer'");
}

/* The owner has the file "keys/a", and its directory with these attributes. */
static void describe_key_directory(int mode, const char *user, const char *group)
{
	shell_in_scratch("chmod 755 .");
	node.look_up = describe_files("");
	node.description = describe_files(
		format_text("'%s': {'type': 'directory', 'mode': %d, 'user': '%s', 'group': '%s', "
			    "'content': '', 'listing': {'ancestor': true}}, %s",
			    in_scratch("keys"), mode, user, group, owner_file("keys/a", "1")));
}

/* Field case root-3. */
TEST(directory_that_admits_more_accounts_than_the_owners_is_a_difference, setup, scratch_remove)
{
	const char *user = format_text("%s", getpwuid(getuid())->pw_name);
	const char *group = format_text("%s", getgrgid(getgid())->gr_name);
	const struct {
		int mode_here, mode_there;
		const char *group_there;
		bool differs;
	} rows[] = {
		{0755, 0700, group, true},   {0711, 0710, group, true},
		{0750, 0750, "keys", true},  {0775, 0755, group, true},
		{0750, 0700, group, true},   {0700, 0755, group, false},
		{0750, 0750, group, false},  {0755, 0755, "keys", false},
		{0700, 0750, "keys", false},
	};

	EACH (row, rows) {
		shell_in_scratch("mkdir -p keys; chmod %o keys", row->mode_here);
		describe_key_directory(row->mode_there, user, row->group_there);
		if (!!strstr(compare_files(), "admits more accounts") != row->differs)
			fail_msg("%o here, %o there", row->mode_here, row->mode_there);
	}
}

TEST(file_is_not_copied_into_a_directory_that_is_too_open, setup, scratch_remove)
{
	const char *input =
		format_text("'only_files': true, 'paths': ['%s']", in_scratch("keys/a"));
	json_auto_t *reply = NULL;
	const char *ids;

	shell_in_scratch("mkdir -m 755 keys");
	describe_key_directory(0700, "root", "root");
	reply = run_step("check-standby", input);
	ids = format_text(
		"'ids': ['%s']",
		field_get_string(json_array_get(field_get_array(reply, "findings"), 0), "id"));
	assert_has(run_step_for_text("sync-standby", ids), "admits more accounts");
	assert_string_equal(actions, "");
	shell_in_scratch("chmod 700 keys");
	describe_key_directory(0700, getpwuid(getuid())->pw_name, "root");
	(void)run_step_for_text("sync-standby", ids);
	assert_string_equal(actions, "add a\n");
}

/* The IDs would let any user confirm a guess of a secret in a file. */
TEST(accepted_findings_are_private, setup, scratch_remove)
{
	mode_t old = umask(0);
	struct stat st;

	(void)run_step_for_text("accept-findings", "'ids': ['1']");
	(void)umask(old);
	assert_int_equal(stat(in_scratch("accepted-" UNIT), &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
}

/* ---- containers and health checks ---- */

static const char *find_restart_policy(const char *command, const char *output)
{
	node.command = command;
	node.output = output;
	return container_find_restart_policy(UNIT);
}

/* With a restart policy, the engine would start a second copy on a standby. */
TEST(restart_policy_is_found_wherever_it_is_set, setup, scratch_remove)
{
	static const char existing[] = "{\"name\": \"/app\", \"restart\": \"unless-stopped\"}";
	static const char of_project[] = "{\"name\": \"/a\", \"restart\": \"always\", \"labels\": "
					 "{\"com.docker.compose.project\": \"shop\"}}";

	assert_has(find_restart_policy("docker run --restart=always image", ""), "always");
	assert_has(find_restart_policy("docker start app", existing), "unless-stopped");
	assert_has(find_restart_policy("docker compose -p shop up", of_project), "always");
	assert_string_equal(find_restart_policy("docker run --restart no --name b image", existing),
			    "");
}

TEST(engine_that_does_not_answer_is_not_taken_for_an_empty_one, setup, scratch_remove)
{
	struct container_list containers;

	node.command = "docker start app";
	assert_false(container_find_all(UNIT, &containers));
}

TEST(container_that_runs_on_a_standby_is_an_obstacle, setup, scratch_remove)
{
	node.command = "docker start app";
	node.output = "{\"name\": \"app\", \"pid\": 0}";
	assert_has(run_step_for_text("summarize-standby", ""), "'obstacle': ''");
	node.output = "{\"name\": \"app\", \"pid\": 7}";
	assert_has(run_step_for_text("summarize-standby", ""), "runs outside the unit");
	node.output = NULL;
	assert_has(run_step_for_text("summarize-standby", ""),
		   "engine of " UNIT " does not answer");
}

/* Each account has its own Podman containers. */
TEST(engine_is_asked_as_the_user_of_the_unit, setup, scratch_remove)
{
	node.user = "app";
	(void)find_restart_policy("/home/app/podman-compose up", "");
	assert_string_equal(actions, "run as app\n");
}

/* Field case root-1: the unit runs as root, but its command changes to another account. */
TEST(no_word_of_a_command_line_is_executed, setup, scratch_remove)
{
	static const char *const commands[] = {
		"runuser -u app -- /home/hostile/docker-compose up",
		"setpriv --reuid app /home/hostile/docker compose up",
		"su app -c docker compose --file /home/hostile/compose.yml start",
		"sudo -u app /home/hostile/podman run image",
	};

	EACH (command, commands) {
		clear_actions();
		(void)find_restart_policy(*command, "");
		assert_string_equal(actions, "run as root\n");
	}
}

TEST(check_command_is_tried_as_the_user_that_the_profile_names, setup, scratch_remove)
{
	json_auto_t *values = parse_json("{'check': {'command': ['probe'], 'user': 'app'}}");
	const struct profile profile = message_decode(profile, values);
	const struct check_request request = message_empty(check_request);
	struct check_report found;

	node.output = "";
	found = application_find_check(UNIT, &profile, &request, setting_mentions_port);
	assert_string_equal(actions, "run as app\n");
	assert_string_equal(found.check.user, "app");
}
