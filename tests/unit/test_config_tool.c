/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests configuration files on disk: the problems that config_load() detects, and `config check`.
 */

#include "include/config_values.h"
#include "include/config_tiebreakers.h"
#include "include/resource.h"
#include "lib/resource/driver.h"
#include "lib/util/hostname.h"
#include "tests/unit/as_root.h"
#include "tests/unit/config_text.h"
#include "cli/tool/tools.h"
#include "lib/util/redact.h"

#include <jansson.h>
#include <sys/stat.h>
#include <sysexits.h>

#define GOOD "cluster = { name = \"demo\"; };\nnodes = ( { name = \"n1\"; } );\n"
#define PROGRAMS                                                                           \
	GOOD "groups = ( { name = \"g\"; resources = ( { type = \"exec\"; name = \"x\";\n" \
	     " start = [ \"/nowhere/start\" ]; stop = [ \"/bin/true\" ]; } ); } );\n"

static char directory[] = "/tmp/test-config-XXXXXX";
static char path[64], out_path[64], err_path[64];

static int make_directory(void **state)
{
	(void)state;
	if (!mkdtemp(directory))
		return -1;
	snprintf(path, sizeof path, "%s/conf", directory);
	snprintf(out_path, sizeof out_path, "%s/out", directory);
	snprintf(err_path, sizeof err_path, "%s/err", directory);
	return 0;
}

static int remove_directory(void **state)
{
	(void)state;
	(void)unlink(path);
	(void)unlink(out_path);
	(void)unlink(err_path);
	return rmdir(directory);
}

static void write_config_bytes(const void *data, size_t n, mode_t mode)
{
	FILE *out = fopen(path, "w");

	assert_non_null(out);
	assert_int_equal(fwrite(data, 1, n, out), n);
	assert_int_equal(fclose(out), 0);
	assert_int_equal(chmod(path, mode), 0);
}

static void write_config_text(const char *text)
{
	write_config_bytes(text, strlen(text), 0600);
}

/*
 * When holdfastd loads a configuration, advisory warnings are omitted. Errors are reported even if
 * warnings have already filled the report.
 */
TEST(daemon_gets_errors_but_no_advice)
{
	static const char text[] = "cluster = { name = \"c\"; }; nodes = ( { name = \"n1\"; } );\n"
				   "groups = ( { name = \"empty\"; } );\n";
	_cleanup_free_ char *lines = NULL;
	struct config *config = NULL;

	assert_true(config_load_validated_text(text, &config, &report) == 0 && report.n == 0);
	while (!report.truncated)
		config_validate(config, &report);
	config_report_error(&report, 1, "lost");
	lines = config_report_to_lines(&report);
	memset(&report, 0, sizeof report);
	config_report_add_lines(&report, lines);
	assert_true(report.errors == 1 && report_contains("without resources does nothing"));
	assert_int_equal(config_load_validated_text("nodes = 1;", &config, &report), -EINVAL);
	assert_non_null(
		strstr(config_report_first_error(&report, (char[CONFIG_BRIEF_SIZE]){0}), "line"));
	(void)config_free(config);
}

TEST(load_reports_file_problems)
{
	struct config *config = NULL;
	char *text = NULL;

	write_config_text(GOOD);
	assert_int_equal(config_load_with_text(path, &config, &report, &text), 0);
	assert_string_equal(text, GOOD);
	free(text);
	assert_int_equal(report.n, 0);
	assert_string_equal(config->cluster_name, "demo");
	config = config_free(config);

	write_config_bytes(GOOD, strlen(GOOD), 0620);
	assert_int_equal(config_load(path, &config, &report), 0);
	assert_int_equal(report.n, 1);
	assert_true(report_contains("other users can change this file"));
	config = config_free(config);

	write_config_text(PROGRAMS);
	assert_int_equal(config_load(path, &config, &report), 0);
	assert_int_equal(report.n, 1);
	assert_true(
		report_contains("start = \"/nowhere/start\" cannot be executed on this machine"));
	config = config_free(config);

	write_config_bytes(GOOD "\0", sizeof GOOD, 0600);
	assert_int_equal(config_load(path, &config, &report), -EINVAL);
	assert_true(report_contains("NUL byte"));
	assert_int_equal(config_load("/nowhere/conf", &config, &report), -ENOENT);
	assert_true(report_contains("cannot read this file: No such file"));
	assert_int_equal(config_load(directory, &config, &report), -EISDIR);
	assert_null(config);
}

#define MISSING_PROGRAMS                                                                      \
	"agent = { power_command = \"/bin/echo\"; };\n" GOOD                                  \
	"groups = ( { name = \"g\"; resources = (\n"                                          \
	"  { type = \"ocf\"; name = \"x\"; agent = \"heartbeat:No-Such-Agent\"; } ); } );\n"  \
	"monitors = ( { type = \"script\"; name = \"m\"; command = [ \"/nowhere/check\" ];\n" \
	"  before_restart = [ \"/nowhere/a\" ]; before_failover = [ \"/nowhere/b\" ];\n"      \
	"  before_final = [ \"/bin/true\" ]; } );\n"

/* A program that is missing here may exist on another node, so this is only a warning. */
TEST(missing_programs_are_warnings)
{
	struct config *config = NULL;
	char *text = NULL;

	write_config_text(MISSING_PROGRAMS);
	assert_int_equal(config_load_with_text(path, &config, &report, &text), 0);
	assert_string_equal(text, MISSING_PROGRAMS);
	free(text);
	assert_int_equal(report.n, 5);
	assert_int_equal(report.errors, 0);
	assert_true(report_contains("power_command = \"/bin/echo\" replaces the real"));
	assert_true(report_contains("resource \"x\": agent \"heartbeat:No-Such-Agent\""));
	assert_true(report_contains(
		"/usr/lib/ocf/resource.d/heartbeat/No-Such-Agent, which cannot be executed on this "
		"machine: No such file"));
	assert_true(
		report_contains("monitor \"m\": command = \"/nowhere/check\" cannot be executed"));
	assert_true(report_contains("monitor \"m\": before_restart = \"/nowhere/a\""));
	assert_true(report_contains("monitor \"m\": before_failover = \"/nowhere/b\""));
	report.n = 0;
	config_check_local_machine(config, 0602, &report);
	assert_int_equal(report.n, 6);
	assert_true(report_contains("other users can change this file"));
	config = config_free(config);
}

TEST(secret_parameter_names)
{
	static const char *const secret[] = {
		"password", "passwd",	  "snmp_priv_passwd", "passphrase", "Community", "api_key",
		"apikey",   "secret_key", "hexadecimal_kg",   "k_g",	    "apitoken"};
	static const char *const plain[] = {
		"ip",	      "key",	       "key_value", "password_file", "plug",
		"token_file", "passwd_script", "username",  "identity_file"};

	for (size_t i = 0; i < sizeof secret / sizeof *secret; i++)
		assert_true(redact_classify_name(secret[i], strlen(secret[i])) == SECRECY_CERTAIN);
	for (size_t i = 0; i < sizeof plain / sizeof *plain; i++)
		assert_false(redact_classify_name(plain[i], strlen(plain[i])) == SECRECY_CERTAIN);
}

/*
 * A secret file that is missing or readable by others on this machine causes a warning, not an
 * error.
 */
TEST(secret_file_problems_are_warnings)
{
	char file[] = "/tmp/test-secret-XXXXXX", text[512];
	int fd = mkstemp(file);
	struct config *config;

	assert_true(fd >= 0);
	(void)close(fd);
	(void)snprintf(text, sizeof text,
		       GOOD "fencing = { devices = ( { name = \"a\"; agent = \"/bin/true\"; "
			    "secrets = { password = \"%s\"; x = \"/none/such\"; y = \"/\"; }; }, "
			    "{ name = \"b\"; agent = \"fence_none_such\"; } ); };\n",
		       file);
	config = load_valid_config(text);
	assert_int_equal(chmod(file, 0640), 0);
	memset(&report, 0, sizeof report);
	config_check_local_machine(config, 0600, &report);
	assert_int_equal(report.errors, 0);
	assert_int_equal(report.n, 4);
	assert_true(report_contains("other users can read"));
	assert_true(report_contains("/none/such: No such file"));
	assert_true(report_contains("not a regular file"));
	assert_true(
		report_contains("agent = \"fence_none_such\" cannot be executed on this machine"));
	assert_int_equal(chmod(file, 0600), 0);
	memset(&report, 0, sizeof report);
	config_check_local_machine(config, 0600, &report);
	assert_false(report_contains("other users can read"));
	config_free(config);
	(void)unlink(file);
}

#define ADM(name, more)                                                                         \
	"{ type = \"exec\"; name = \"" name "\"; start = [ \"/usr/sbin/drbdadm\", "             \
	"\"primary\", \"r0\" ]; stop = [ \"/usr/sbin/drbdadm\", \"secondary\", \"r0\" ]; " more \
	"}"

/*
 * A DRBD configuration that still names Pacemaker's fence-peer handler causes a warning, because
 * DRBD would freeze I/O once Pacemaker is gone.
 */
TEST(warns_of_crm_fence_peer_handler)
{
	static const struct {
		const char *line;
		bool bad;
	} cases[] = {{"fence-peer \"/usr/lib/drbd/crm-fence-peer.9.sh\";", true},
		     {"# fence-peer \"/usr/lib/drbd/crm-fence-peer.9.sh\";", false},
		     {"fence-peer \"/usr/local/sbin/own\";", false}};
	char other[sizeof path + 8];
	struct config *config = NULL;

	(void)snprintf(other, sizeof other, "%s/r0.res", directory);
	write_config_text(GOOD "groups = ( { name = \"g\"; resources = ( " ADM(
		"db", "start_retries = 20; ") " ); } );\n");
	assert_int_equal(config_load(path, &config, &report), 0);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		FILE *f = fopen(other, "we");

		assert_non_null(f);
		(void)fprintf(f, "resource r0 {\n handlers {\n  %s\n }\n}\n", cases[i].line);
		assert_int_equal(fclose(f), 0);
		report.n = 0;
		resource_check_drbd_config(config, directory, &report);
		assert_int_equal(report.n, cases[i].bad);
		assert_int_equal(report_contains("resource \"db\": DRBD calls crm-fence-peer"),
				 cases[i].bad);
	}
	assert_int_equal(unlink(other), 0);
	resource_check_drbd_config(config, "/nowhere", &report);
	assert_int_equal(report.n, 0);
	config = config_free(config);
}

/*
 * A DRBD resource without start_retries causes a warning. DRBD refuses to promote while it still
 * considers the peer alive, even if Holdfast has already fenced that node.
 */
TEST(warns_of_drbd_without_start_retries)
{
	struct config *config = NULL;

	write_config_text(GOOD
			  "groups = ( { name = \"g\"; resources = ( " ADM("db", "") " ); } );\n");
	assert_int_equal(config_load(path, &config, &report), 0);
	report.n = 0;
	resource_check_drbd_config(config, "/nowhere", &report);
	assert_int_equal(report.n, 1);
	assert_true(
		report_contains("the other node has failed, and the resource cannot start until "
				"then. Add start_retries = 20"));
	config = config_free(config);
}

/*
 * config_load() must not check the quorum disk's device: the daemon may read its configuration
 * before udev has found the disk, and reports a missing disk itself.
 */
TEST(quorum_device_is_checked_separately)
{
	struct config *config = NULL;

	write_config_text(
		"cluster = { name = \"c\"; };\n"
		"quorum_disk = { device = \"/nowhere/disk\"; id = \"0123456789abcdef\"; };\n"
		"nodes = ( { name = \"a\"; links = [ \"10.0.0.1\" ]; },\n"
		"  { name = \"b\"; links = [ \"10.0.0.2\" ]; } );\n");
	assert_int_equal(config_load(path, &config, &report), 0);
	assert_false(report_contains("/nowhere/disk"));
	config_check_quorum_device(config, &report);
	assert_true(
		report_contains("\"/nowhere/disk\" cannot be used on this machine: No such file"));
	resource_check_quorum_disk(config, false, &report); /* There is no label to read. */
	assert_int_equal(report.n, 1);
	config = config_free(config);
}

TEST(load_fifo_does_not_hang)
{
	struct config *config = NULL;

	assert_int_equal(unlink(path), 0);
	assert_int_equal(mkfifo(path, 0600), 0);
	assert_int_equal(config_load(path, &config, &report), -EINVAL);
	assert_true(report_contains("\"cluster\" is missing"));
	assert_int_equal(unlink(path), 0);
}

TEST(load_too_large)
{
	size_t n = CONFIG_FILE_MAX + 10;
	struct config *config = NULL;
	char *text = malloc(n);

	assert_non_null(text);
	memset(text, ' ', n);
	write_config_bytes(text, n, 0600);
	free(text);
	assert_int_equal(config_load(path, &config, &report), -EINVAL);
	assert_true(report_contains("is larger than 1048576 bytes"));
}

/* Runs `config check` with stdout and stderr redirected to files. */
static int run_config_check(const char *file, const char *how)
{
	char *argv[] = {(char *)"check", (char *)(uintptr_t)file, (char *)(uintptr_t)how, NULL};
	int out = dup(STDOUT_FILENO), err = dup(STDERR_FILENO), r;

	fflush(NULL);
	assert_non_null(freopen(out_path, "w", stdout));
	assert_non_null(freopen(err_path, "w", stderr));
	r = config_check_main(how ? 3 : 2, argv);
	fflush(NULL);
	assert_true(dup2(out, STDOUT_FILENO) >= 0 && dup2(err, STDERR_FILENO) >= 0);
	close(out);
	close(err);
	return r;
}

#define NODE(n) "{ name = \"n" n "\"; links = [ \"10.0.0." n "\" ]; }"
#define NODES	"nodes = ( " NODE("1") ", " NODE("2") ", " NODE("3") " );\n"
#define WITH_VOLUME(group)                                                     \
	NODES "storage = { volume_group = \"" group "\"; };\n"                 \
	      "managed = { uuid = \"0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60\";\n" \
	      " last_id = 7; };\nvolumes = ( { name = \"db\"; id = 7;\n"       \
	      " size = \"8MiB\"; nodes = [ \"n1\", \"n2\" ]; } );\n"
#define VOLUMES(group) "cluster = { name = \"demo\"; };\n" WITH_VOLUME(group)

TEST(volume_group_change_is_rejected)
{
	static const char *const groups[] = {VOLUMES("nowhere0"), VOLUMES("nowhere1")};
	char present[80], *how = (char *)"";
	char *argv[] = {(char *)"check", path, how, present, NULL};
	struct config *from = NULL, *to = NULL;

	snprintf(present, sizeof present, "%s/present", directory);
	for (size_t i = 0; i < 2; i++) {
		write_config_text(groups[0]);
		assert_int_equal(rename(path, present), 0);
		write_config_text(groups[i]);
		fflush(NULL);
		assert_int_equal(config_check_main(4, argv), i ? CHECK_EXIT_ERRORS : 0);
	}
	(void)unlink(present);
	assert_int_equal(config_load_text("from", groups[0], &from, &report), 0);
	assert_int_equal(config_load_text("to", groups[1], &to, &report), 0);
	report = (struct config_report){0};
	config_check_storage_change(from, to, 2, &report); /* This node has no replica. */
	assert_int_equal(report.errors, 0);
	config_check_storage_change(from, to, 1, &report);
	assert_true(
		report_contains("would hide the data of volume \"db\", which is in volume group "
				"\"nowhere0\""));
	from->n_volumes = 0;
	report = (struct config_report){0};
	config_check_storage_change(from, to, 1, &report);
	assert_int_equal(report.errors, 0);
	(void)config_free(from);
	(void)config_free(to);
}

TEST(check_text_output)
{
	char expect[200];

	write_config_text(GOOD);
	assert_int_equal(run_config_check(path, NULL), 0);
	assert_string_equal(read_file_text(err_path), "");
	assert_non_null(strstr(read_file_text(out_path), "Failover times of cluster \"demo\""));
	assert_int_equal(run_config_check(path, "--print"), 0);
	assert_non_null(strstr(read_file_text(out_path), "detection_time = \"250ms\";"));

	write_config_text(PROGRAMS);
	assert_int_equal(run_config_check(path, NULL), 0); /* A warning does not fail the check. */
	snprintf(expect, sizeof expect, "%s:3: warning: resource \"x\"", path);
	assert_ptr_equal(strstr(read_file_text(err_path), expect), read_file_text(err_path));

	write_config_text(GOOD "colour = 1;\n");
	assert_int_equal(run_config_check(path, NULL), CHECK_EXIT_ERRORS);
	snprintf(expect, sizeof expect, "%s:3: error: the configuration: unknown key \"colour\"",
		 path);
	assert_non_null(strstr(read_file_text(err_path), expect));
	assert_string_equal(read_file_text(out_path), "");
	assert_int_equal(run_config_check("/nowhere/conf", NULL), EX_NOINPUT);
	assert_non_null(strstr(read_file_text(err_path), "/nowhere/conf: error: cannot read"));
}

TEST(check_json_output)
{
	const char *file, *severity, *text;
	int valid, errors, line;
	json_int_t worst;
	json_t *root;

	write_config_text(PROGRAMS);
	assert_int_equal(run_config_check(path, "--json"), 0);
	root = json_loads(read_file_text(out_path), 0, NULL);
	assert_non_null(root);
	assert_int_equal(json_unpack(root, "{s:s, s:b, s:i, s:[{s:s, s:i, s:s}], s:{s:{s:I}}}",
				     "file", &file, "valid", &valid, "errors", &errors, "problems",
				     "severity", &severity, "line", &line, "text", &text, "budget",
				     "takeover", "worst_us", &worst),
			 0);
	assert_string_equal(file, path);
	assert_int_equal(valid, 1);
	assert_int_equal(errors, 0);
	assert_string_equal(severity, "warning");
	assert_int_equal(line, 3);
	assert_int_equal(worst, 1400000);
	json_decref(root);

	write_config_text("cluster = 1;\n");
	assert_int_equal(run_config_check(path, "--json"), CHECK_EXIT_ERRORS);
	assert_string_equal(read_file_text(err_path), "");
	root = json_loads(read_file_text(out_path), 0, NULL);
	assert_non_null(root);
	assert_int_equal(json_unpack(root, "{s:b, s:i}", "valid", &valid, "errors", &errors), 0);
	assert_int_equal(valid, 0);
	assert_int_equal(errors, 2);
	assert_null(json_object_get(root, "budget"));
	json_decref(root);
	assert_int_equal(run_config_check("/nowhere/conf", "--json"), EX_NOINPUT);
}

int main(void)
{
	return tests_run(make_directory, remove_directory);
}

TEST(missing_interface_is_reported_on_a_node)
{
	static const char text[] =
		"cluster = { name = \"c\"; };\n"
		"nodes = ( { name = \"n1\"; links = [ \"192.0.2.1\" ]; } );\n"
		"monitors = ( { name = \"good\"; type = \"link\"; interface = \"lo\"; },\n"
		"{ name = \"typo\"; type = \"link\"; interface = \"eht0\"; } );\n";
	static struct config_report problems;
	struct config *loaded = NULL;
	char name[HOSTNAME_SIZE];

	assert_int_equal(config_load_text("t", text, &loaded, &problems), 0);
	assert_int_equal(hostname_get_node_name(name), 0);
	memcpy(loaded->nodes[0].name, name, strlen(name) + 1);
	assert_int_equal(config_find_local_node(loaded), 0);
	problems.n = 0;
	config_check_interfaces(loaded, &problems);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.problem[0].text, "no interface \"eht0\""));
	(void)config_free(loaded);
}
