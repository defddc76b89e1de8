/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the worker jobs that handle the configuration files, invoking each as the daemon does. */
#include "agent/helpers/worker/worker.h"
#include "agent/daemon/worker_client.h"
#include "include/cluster.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define TEXT                                                             \
	"cluster = { name = \"c\"; detection_time = \"1s\"; };\n"        \
	"agent = { key_file = \"/etc/holdfast/key\"; };\n"               \
	"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; } );\n"    \
	"groups = ( { name = \"g\"; nodes = [ \"n1\" ];\n"               \
	"  accept_split_brain_risk = true; resources = ( {\n"            \
	"    type = \"exec\"; name = \"p\"; stop = [ \"/bin/true\" ];\n" \
	"    start = [ \"/no/such/program\" ]; } ); } );\n"

struct fixture {
	char dir[64], output[4096];
};

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	assert_non_null(f);
	(void)strcpy(f->dir, "/tmp/hf-files-XXXXXX");
	assert_non_null(mkdtemp(f->dir));
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	char command[128];

	(void)snprintf(command, sizeof command, "rm -rf %s", f->dir);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

/*
 * Runs a job in a child process, as agent/daemon/worker_client.c does. Returns its exit code and
 * stores its output in the fixture.
 */
static int run_file_job(struct fixture *f, const char *text, const char *const *args)
{
	int memory = memfd_create("test", MFD_CLOEXEC), argc = 1, status;
	char *argv[8] = {(char *)"--files"};
	ssize_t n = (ssize_t)strlen(text);
	pid_t pid;

	assert_int_equal(write(memory, text, (size_t)n), n);
	for (; args[argc - 1]; argc++)
		argv[argc] = (char *)args[argc - 1];
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		if (dup2(memory, STDIN_FILENO) < 0)
			_exit(99);
		_exit(file_jobs_main(argc, argv));
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	n = pread(memory, f->output, sizeof f->output - 1, 0);
	f->output[n > 0 ? n : 0] = '\0';
	(void)close(memory);
	return WEXITSTATUS(status);
}
#define RUN(f, text, ...) run_file_job(f, text, (const char *const[]){__VA_ARGS__, NULL})

static char *fixture_path(const struct fixture *f, const char *name, char out[128])
{
	(void)snprintf(out, 128, "%s/%s", f->dir, name);
	return out;
}

static void expect_file(const struct fixture *f, const char *name, const char *text, mode_t mode)
{
	char path[128], buf[4096] = "";
	struct stat st;
	FILE *in = fopen(fixture_path(f, name, path), "r");

	assert_non_null(in);
	buf[fread(buf, 1, sizeof buf - 1, in)] = '\0';
	assert_string_equal(buf, text);
	assert_int_equal(fstat(fileno(in), &st), 0);
	assert_int_equal(st.st_mode & 07777, mode);
	(void)fclose(in);
}

static void write_file(const struct fixture *f, const char *name, const char *text, mode_t mode)
{
	char path[128];
	FILE *out = fopen(fixture_path(f, name, path), "w");

	assert_non_null(out);
	(void)fputs(text, out);
	assert_int_equal(fclose(out), 0);
	assert_int_equal(chmod(path, mode), 0);
}

static bool file_exists(const struct fixture *f, const char *name)
{
	char path[128];

	return access(fixture_path(f, name, path), F_OK) == 0;
}

TEST(pending_config_is_saved_and_removed, setup, teardown)
{
	struct fixture *f = *state;

	assert_int_equal(RUN(f, TEXT, "keep", f->dir, "0"), 0);
	expect_file(f, CONFIG_PENDING, TEXT, 0600);
	/* A program that is missing on this machine is reported with its line. */
	assert_non_null(strstr(f->output, "w 5 "));
	assert_non_null(strstr(f->output, "/no/such/program"));
	assert_int_equal(RUN(f, "no configuration", "keep", f->dir, "0"), 1);
	expect_file(f, CONFIG_PENDING, TEXT, 0600);
	assert_int_equal(RUN(f, TEXT "# other\n", "keep", f->dir, "0"), 0);
	expect_file(f, CONFIG_PENDING, TEXT "# other\n", 0600);
	assert_int_equal(RUN(f, "", "forget", f->dir), 0);
	assert_false(file_exists(f, CONFIG_PENDING));
	assert_int_equal(RUN(f, "", "forget", f->dir), 0);
}

TEST(install_keeps_previous_file, setup, teardown)
{
	struct fixture *f = *state;
	struct config_applied applied;
	char conf[128];

	(void)fixture_path(f, "conf", conf);
	write_file(f, "conf", "old\n", 0640);
	write_file(f, "conf.previous", "older\n", 0600);
	write_file(f, "conf.new", "of a run that was cut short\n", 0600);
	assert_int_equal(RUN(f, TEXT, "keep", f->dir, "0"), 0);
	assert_int_equal(RUN(f, TEXT, "install", f->dir, conf, "7", "00000000deadbeef", "123"), 0);
	expect_file(f, "conf", TEXT, 0640);
	expect_file(f, "conf.previous", "old\n", 0640);
	assert_false(file_exists(f, "conf.new"));
	assert_false(file_exists(f, CONFIG_PENDING));
	assert_int_equal(worker_read_applied_marker(f->dir, &applied), 0);
	assert_int_equal(applied.generation, 7);
	assert_int_equal(applied.hash, 0xdeadbeef);
	assert_int_equal(applied.wall_us, 123);
	/* The first configuration of a node has no predecessor. */
	(void)fixture_path(f, "fresh", conf);
	assert_int_equal(RUN(f, TEXT, "install", f->dir, conf, "8", "00000000deadbeef", "123"), 0);
	expect_file(f, "fresh", TEXT, 0600);
	assert_false(file_exists(f, "fresh.previous"));
}

/* If the path is a symlink, its target is replaced and the link is kept. */
TEST(install_follows_symlink, setup, teardown)
{
	struct fixture *f = *state;
	char conf[128], target[128];
	struct stat st;

	write_file(f, "real", "old\n", 0600);
	assert_int_equal(symlink(fixture_path(f, "real", target), fixture_path(f, "conf", conf)),
			 0);
	assert_int_equal(RUN(f, TEXT, "install", f->dir, conf, "1", "0000000000000001", "1"), 0);
	assert_int_equal(lstat(conf, &st), 0);
	assert_true(S_ISLNK(st.st_mode));
	expect_file(f, "real", TEXT, 0600);
	expect_file(f, "real.previous", "old\n", 0600);
}

TEST(failed_job_changes_nothing, setup, teardown)
{
	struct fixture *f = *state;
	char conf[128];

	assert_int_equal(RUN(f, TEXT, "keep", "/no/such/directory", "0"), 1);
	assert_non_null(strstr(f->output, "cannot write config.pending in /no/such/directory: "));
	assert_int_equal(
		RUN(f, "", "install", f->dir, fixture_path(f, "conf", conf), "1", "1", "1"), 1);
	assert_string_equal(f->output, "the configuration is empty");
	/* A failed install leaves the existing file unchanged. */
	write_file(f, "conf", "old\n", 0600);
	assert_int_equal(RUN(f, TEXT, "install", f->dir, "/no/such/directory/conf", "1", "1", "1"),
			 1);
	assert_non_null(strstr(f->output, "cannot write /no/such/directory/conf: No such file"));
	expect_file(f, "conf", "old\n", 0600);
	assert_int_equal(RUN(f, TEXT, "fetch", fixture_path(f, "agent.sock", conf), "n2", "1"), 1);
	assert_string_equal(f->output, "No such file or directory");
	/* Only the daemon uses this command line, so invalid arguments simply yield EX_USAGE. */
	assert_int_equal(RUN(f, TEXT, "keep"), 64);
	assert_int_equal(RUN(f, TEXT, "frobnicate", f->dir), 64);
}

TEST(applied_file_parsing, setup, teardown)
{
	static const struct {
		const char *text;
		int result;
	} rows[] = {
		{"generation 1\nhash 00000000000000ff\nwall_us 5\n", 0},
		{"generation 1\nhash 00000000000000ff\nwall_us 5", -EBADMSG},
		{"generation 1\nhash\nwall_us 5\n", -EBADMSG},
		{"generation 1\nhash 00000000000000FF\nwall_us 5\n", -EBADMSG},
		{"generation 1\nhash 00000000000000ff\nwall_us 5\nmore 1\n", -EBADMSG},
		{"generation 18446744073709551615\nhash 1\nwall_us 5\n", -EBADMSG},
		{"", -EBADMSG},
	};
	struct fixture *f = *state;
	struct config_applied applied;

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		assert_int_equal(worker_parse_applied_marker(rows[i].text, &applied),
				 rows[i].result);
	assert_int_equal(worker_read_applied_marker(f->dir, &applied), -ENOENT);
	write_file(f, CONFIG_APPLIED, "rubbish", 0600);
	assert_int_equal(worker_read_applied_marker(f->dir, &applied), -EBADMSG);
}
