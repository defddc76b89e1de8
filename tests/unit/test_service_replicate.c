/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add --replicate` (docs/design/applications.md, "Moving data to the storage").
 * The real command runs the real steps, mkfs.ext4 and rsync. The volume is a loop device, and each
 * of the nodes n1 and n2 has its own /run/srv and its own units. The daemon and systemd are faked.
 */
#include "agent/operations/service/service.h"
#include "include/ipc/volume.h"
#include "include/proc.h"
#include "lib/util/program.h"
#include "tests/unit/loop_device.h"
#include "tests/unit/planner_fixture.h"
#include "tests/unit/step_fixture.h"

#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#define UNIT	  "app.service"
#define DIRECTORY "/run/srv/data"
#define DEVICE	  VOLUME_DEVICES "app-data"
#define GUARDS	  "units/" UNIT ".d/holdfast-data+*.conf"
#define COPY	  "mounted/.holdfast/run-srv-data"
/* The command ends with this code when it applies the configuration that starts the service. */
#define APPLIED	    100
#define NOSYMFOLLOW 0x2000 /* a flag of statvfs() that glibc lacks */

/* The command and each step run in child processes, so this is in shared memory. */
static struct world {
	/* The situation. */
	const char *unit;
	bool is_protected;	    /* the service is in the cluster already */
	const char *owner;	    /* where the cluster runs it */
	const char *owner_later;    /* the same after the first pass */
	const char *last_writes;    /* a shell command that the service runs while it stops */
	const char *during_pass[2]; /* shell commands that run just before and after rsync */
	int disturbed_pass;	    /* 1 or 2: the pass of `during_pass` */
	const char *keeps_running;  /* a node on which the stop has no effect */
	const char *failing_step;   /* as in `log` */
	int rsync_status[2];	    /* of each pass, if not 0 */
	bool copy_is_terminated;    /* in its last pass */
	bool config_is_refused;
	const char *notes_after_plan; /* of a volume that appears during the prompt */
	bool has_volume;       /* The group has mounted the volume, and --replicate is not given. */
	const char *more_data; /* the value of --data */
	bool finds_no_data;    /* --replicate names no directory, and the search finds none */

	/* The state of the cluster. */
	char notes[256]; /* of the volume; empty if it does not exist */
	bool running;
	bool copy_succeeded;
	unsigned int passes;
	unsigned long source_flags, target_flags; /* of the mounts that rsync has used */
	char log[4096];				  /* steps and commands, each followed by ";" */
	int loop;
} * w;

/* ---- systemd, and the programs on a node ---- */

__typeof__(application_run) __real_application_run;
__typeof__(proc_run_command) __real_proc_run_command;
__typeof__(poll) __real_poll;

static const char *get_word(const json_t *command, size_t i)
{
	return json_string_value(json_array_get(command, i)) ?: "";
}

/* Runs `holdfast-tool copy` to its end, as the arguments of systemd-run describe it. */
static void run_transient_unit(const json_t *command)
{
	size_t n = json_array_size(command);
	pid_t pid = must_fork();

	if (pid != 0) {
		w->copy_succeeded = wait_exit_code(pid) == 0;
		return;
	}
	for (size_t i = 0; i < n; i++) {
		const char *word = get_word(command, i);

		if (strstr(word, "--setenv="))
			(void)putenv(format_text("%s", strchr(word, '=') + 1));
		if (strstr(word, "StandardOutput=append:") &&
		    !freopen(strchr(word, ':') + 1, "a", stdout))
			abort();
	}
	(void)dup2(STDOUT_FILENO, STDERR_FILENO);
	program_invocation_short_name = (char *)"holdfast";
	exit(migrate_copy_main(1, NULL));
}

FAKE(bool, application_run)
(const json_t *command, const char *user, uint64_t timeout_us, bool with_errors, char **ret_output)
{
	if (strstr(get_word(command, 0), "wipefs") || strstr(get_word(command, 0), "/bin/mount"))
		return __real_application_run(command, user, timeout_us, with_errors, ret_output);
	if (strstr(get_word(command, 0), "systemd-run"))
		run_transient_unit(command);
	*ret_output = strdup("");
	return true;
}

FAKE(const char *, unit_get_string)(const char *, const char *, const char *)
{
	return w->copy_succeeded ? "exited" : "failed";
}

FAKE(int, program_find_executable)(const char *name, char ret[PATH_MAX])
{
	(void)strcpy(ret, name);
	return 0;
}

static unsigned long get_mount_flags(const char *path)
{
	struct statvfs st;

	return statvfs(path, &st) == 0 ? st.f_flag : 0;
}

/* The copy has covered /tmp, and sees the node's directory only under its usual name. */
static void disturb_pass(const char *command)
{
	if ((int)w->passes == w->disturbed_pass && command &&
	    !succeeds("set -e; cd " DIRECTORY "; %s", command))
		abort();
}

FAKE(int, proc_run_command)(const struct proc_program *program, struct proc_output *output)
{
	size_t n = 0;
	int status;

	if (strcmp(program->argv[0], "rsync") != 0)
		return __real_proc_run_command(program, output);
	while (program->argv[n])
		n++;
	w->source_flags = get_mount_flags(program->argv[n - 2]);
	w->target_flags = get_mount_flags(program->argv[n - 1]);
	w->passes++;
	if (!w->running && w->copy_is_terminated)
		_exit(0); /* For systemd, SIGTERM is a successful end. */
	disturb_pass(w->during_pass[0]);
	status = __real_proc_run_command(program, output);
	disturb_pass(w->during_pass[1]);
	return status ?: w->rsync_status[!w->running];
}

/* ---- the nodes ---- */

static json_t *run_step_on_node(const json_t *call)
{
	const char *node = field_get_string(call, "node");

	if (unshare(CLONE_NEWNS) < 0 ||
	    mount(in_scratch(node), "/run/srv", NULL, MS_BIND | MS_REC, NULL) < 0 ||
	    mount("/run/srv/units", "/etc/systemd/system", NULL, MS_BIND, NULL) < 0)
		abort();
	return migrate_run_step(w->unit, field_get_string(call, "step"),
				json_object_get(call, "input"));
}

static json_t *run_node_step(const char *node, const char *step, json_t *input)
{
	json_auto_t *call =
		json_pack("{s:s, s:s, s:o}", "node", node, "step", step, "input", input);

	return run_step_in_child(run_step_on_node, call);
}

/* Logs a step or a command, and returns whether it may succeed. */
static bool begin_step(const char *first, const char *second)
{
	const char *name = format_text("%s %s", first, second);
	size_t n = strlen(w->log);

	(void)snprintf(w->log + n, sizeof w->log - n, "%s;", name);
	return !w->failing_step || strcmp(name, w->failing_step) != 0;
}

static void stop_service(void)
{
	if (w->running && w->last_writes &&
	    !succeeds("set -e; cd %s/n1/data; %s", scratch, w->last_writes))
		abort();
	w->running = false;
}

static json_t *answer_unit_step(const char *node, const char *step, json_t *input)
{
	if (!begin_step(node, step))
		return json_pack("{s:s}", "failure", "the test has failed this step");
	if (strcmp(step, "inspect") == 0)
		return json_pack("{s:b}", "running",
				 strcmp(node, w->keeps_running
						      ?: w->running ? "n1"
								    : "") == 0);
	if (strcmp(step, "find-data") == 0)
		return json_pack("{s:[]}", "data");
	if (strcmp(step, "stop") == 0)
		stop_service();
	else if (strcmp(step, "start") == 0)
		w->running = true;
	else
		return run_node_step(node, step, input);
	return json_pack("{s:b}", "done", true);
}

/* ---- the daemon ---- */

static json_t *list_volumes(void)
{
	if (!*w->notes)
		return json_pack("{s:[]}", "volumes");
	return json_pack("{s:[{s:s, s:s, s:s, s:[{s:s}, {s:s}]}]}", "volumes", "name", "app-data",
			 "group", "app-data", "notes", w->notes, "replicas", "node", "n1", "node",
			 "n2");
}

/* Logs a command as "stop app". */
static json_t *answer_command(const char *method, const char *object)
{
	const char *verb = strstr(method, "Stop")    ? "stop"
			   : strstr(method, "Start") ? "start"
						     : "move";

	if (!begin_step(verb, object))
		return NULL;
	if (strcmp(object, "app") == 0 && strcmp(verb, "stop") == 0)
		stop_service();
	if (strcmp(object, "app") == 0 && strcmp(verb, "start") == 0)
		w->running = true;
	return json_object();
}

static json_t *answer_call(const char *node, const char *method, json_t *parameters)
{
	const json_t *object =
		json_object_get(parameters, "group") ?: json_object_get(parameters, "resource");

	if (strcmp(method, "UnitStep") == 0)
		return json_pack("{s:o?}", "output",
				 answer_unit_step(node, field_get_string(parameters, "step"),
						  json_object_get(parameters, "input")));
	if (strcmp(method, "GetStatus") == 0)
		return json_pack("{s:{s:s, s:b, s:[{s:s}], s:[{s:s, s:s, s:s}]}}", "status", "self",
				 "n1", "quorate", true, "nodes", "name", "n1", "groups", "name",
				 "app", "status", "Online", "current",
				 w->passes && w->owner_later ? w->owner_later : w->owner);
	if (object)
		return answer_command(method, json_string_value(object));
	if (!begin_step("call", method))
		return NULL;
	if (strcmp(method, "VolumeList") == 0)
		return list_volumes();
	if (strcmp(method, "StorageCheck") == 0)
		return json_pack("{s:{s:i}}", "output", "free_bytes", 1 << 30);
	if (strcmp(method, "JobGet") == 0)
		return json_pack("{s:{s:s}}", "job", "state", "succeeded");
	if (strcmp(method, "VolumeDelete") == 0)
		*w->notes = '\0';
	if (json_object_get(parameters, "notes"))
		(void)strcpy(w->notes, field_get_string(parameters, "notes"));
	return json_object();
}

static bool apply_text(const char *)
{
	if (!w->config_is_refused)
		_exit(APPLIED);
	return false;
}

FAKE(bool, draft_addition)(struct operation *op, const struct draft_request *, struct draft *ret)
{
	*ret = service_of(op)->draft;
	ret->text = "new";
	return true;
}

FAKE(bool, draft_is_applied)(struct operation *, const struct draft_request *, bool)
{
	return false;
}

/* Skips the command's pauses. */
FAKE(int, poll)(struct pollfd *fds, nfds_t n, int timeout_ms)
{
	return n ? __real_poll(fds, n, timeout_ms) : 0;
}

/* ---- the fixture ---- */

/* The kernel releases the device when w->loop is closed, even after a crash. */
static void attach_volume(void)
{
	struct loop_info64 info = {.lo_flags = LO_FLAGS_AUTOCLEAR};
	struct stat st;

	shell_in_scratch("truncate -s 16M volume");
	shell("$ATTACH %s/volume >%s/device", scratch, scratch);
	w->loop = open(strtok(scratch_read("device"), "\n"), O_RDWR | O_CLOEXEC);
	assert_int_equal(ioctl(w->loop, LOOP_SET_STATUS64, &info), 0);
	assert_int_equal(fstat(w->loop, &st), 0);
	cover_directory("/dev");
	shell("mkdir -p " VOLUME_DEVICES " && mknod -m 666 /dev/null c 1 3 && "
	      "mknod /dev/urandom c 1 9");
	assert_int_equal(mknod(DEVICE, S_IFBLK | 0600, st.st_rdev), 0);
}

static int setup(void **)
{
	w = mmap(NULL, sizeof *w, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(w != MAP_FAILED);
	*w = (struct world){.unit = UNIT, .owner = "n1", .running = true};
	root_scratch_new("/run");
	attach_volume();
	shell_in_scratch(
		"mkdir -p /run/holdfast /run/srv mounted n1/units n2/units n1/data n2/data;"
		"echo first >n1/data/table");
	return 0;
}

static int teardown(void **state)
{
	(void)close(w->loop);
	(void)munmap(w, sizeof *w);
	return umount2("/dev", MNT_DETACH) | root_scratch_remove(state);
}

static void plan_replication(struct operation *op, struct plan *plan)
{
	struct service *s = service_of(op);

	s->unit = w->unit;
	list_append(s->resolved.units, (struct service_unit){.unit = s->unit});
	list_append(s->instances,
		    (struct instance){
			    .node = "n1", .unit = s->unit, .running = w->running, .stop = true});
	s->draft.nodes = json_pack("[s, s]", "n1", "n2");
	s->draft.stem = s->draft.group = "app";
	s->draft.volume_group = "vg";
	s->draft.is_protected = w->is_protected;
	if (w->has_volume) {
		list_append(s->draft.disks,
			    (struct planned_disk){.device = DEVICE,
						  .mount_point = in_scratch("mounted")});
		list_append(s->draft.resources,
			    (struct planned_unit){.unit = s->unit, .resource = "app"});
	}
	service_read_storage_options(s);
	service_plan_migration(s);
	if (w->notes_after_plan)
		(void)strcpy(w->notes, w->notes_after_plan);
	service_add_steps(s, plan);
}

/* Runs the command with --from NODE, unless that is NULL. Returns its messages. */
static const char *replicate_from(const char *node, int wanted_code)
{
	const char *line = w->has_volume      ? ""
			   : w->finds_no_data ? "--replicate"
					      : "--replicate=" DIRECTORY;

	if (node)
		line = format_text("%s --from=%s", line, node);
	if (w->more_data)
		line = format_text("%s --data=%s", line, w->more_data);
	*w->log = '\0';
	w->passes = 0;
	return expect_operation(plan_replication, line, wanted_code);
}

static const char *replicate(int wanted_code)
{
	return replicate_from(NULL, wanted_code);
}

static bool exists(const char *name)
{
	return access(in_scratch(name), F_OK) == 0;
}

static const char *read_guards(const char *node)
{
	shell_in_scratch("cat %s/" GUARDS " >guards", node);
	return scratch_read("guards");
}

static void mount_volume(void)
{
	assert_int_equal(mount(DEVICE, in_scratch("mounted"), "ext4", MS_RDONLY, NULL), 0);
}

static void unmount_volume(void)
{
	assert_int_equal(umount(in_scratch("mounted")), 0);
}

/* Compares the names, types, owners, modes, links, times and contents of all files. */
static void expect_volume_to_equal(const char *directory)
{
	mount_volume();
	shell_in_scratch("list() { cd $1; find . -printf '%%p %%y %%U:%%G %%m %%l ' "
			 "\\( -type f -printf '%%n %%T@' -o -true \\) -printf '\\n' | sort; "
			 "find . -type f -exec cksum {} + | sort; }; "
			 "(list %s) >wanted; (list " COPY ") | diff wanted -",
			 directory);
	unmount_volume();
	assert_has(w->notes, "\"complete\":true");
}

/* The service runs on its original again, and nothing of the attempt is left. */
static void expect_undone(const char *message)
{
	assert_has(replicate(OPERATION_FAILED), message);
	assert_true(exists("n1/data/table") && !exists("n1/data" ORIGINAL_SUFFIX));
	assert_false(exists("n1/units/" UNIT ".d") || exists("n2/units/" UNIT ".d"));
	assert_true(w->running);
	assert_string_equal(w->notes, "");
}

/* ---- the copy ---- */

/* pytest, all cases: root */

TEST(volume_has_the_last_writes_of_the_service, setup, teardown)
{
	for (int is_protected = 0; is_protected < 2; is_protected++) {
		shell_in_scratch("rm -rf n1/data* n?/units/*; mkdir n1/data; cd n1/data; "
				 "for f in table deleted log turns; do echo first >$f; done");
		*w = (struct world){.unit = UNIT, .loop = w->loop, .owner = "n1", .running = true};
		w->is_protected = is_protected;
		/* The file "table" keeps its size and its time. */
		w->last_writes = "touch -r table time; echo later >table; touch -r time table; "
				 "rm deleted turns; mkdir turns; echo more >>log; echo new >new";
		(void)replicate(APPLIED);
		assert_string_equal(scratch_read("n1/data" ORIGINAL_SUFFIX "/table"), "later\n");
		expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
	}
}

TEST(copy_keeps_owners_modes_links_and_attributes, setup, teardown)
{
	/* user::rw- user:1:r-- group::--- mask::r-- other::--- */
	static const uint32_t acl[] = {2,   0x60001, ~0U, 0x40002, 1,  0x00004,
				       ~0U, 0x40010, ~0U, 0x00020, ~0U};
	char value[sizeof acl];

	shell_in_scratch("echo secret >secret; cd n1/data; mkdir -m 2750 sub; ln table sub/hard; "
			 "ln -s %s/secret link; ln -s %s up; mkfifo fifo; truncate -s 32M sparse; "
			 "touch .hidden; chown -h 1234:5678 . link sub table; chmod 710 .",
			 scratch, scratch);
	assert_int_equal(setxattr(in_scratch("n1/data/table"), "trusted.a", "b", 1, 0), 0);
	assert_int_equal(setxattr(in_scratch("n1/data/table"), "system.posix_acl_access", acl,
				  sizeof acl, 0),
			 0);
	(void)replicate(APPLIED);
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
	mount_volume();
	assert_int_equal(getxattr(in_scratch(COPY "/table"), "trusted.a", value, 1), 1);
	assert_int_equal(
		getxattr(in_scratch(COPY "/table"), "system.posix_acl_access", value, sizeof value),
		sizeof acl);
	unmount_volume();

	/* The service's account must not be able to redirect root's rsync with a link. */
	assert_true(w->source_flags & w->target_flags & NOSYMFOLLOW);
	assert_true(w->source_flags & w->target_flags & ST_NODEV);
	assert_true(w->source_flags & ST_RDONLY);
	shell_in_scratch("test \"$(stat -c '%%u:%%g %%a' n1/data)\" = '1234:5678 710'");
}

TEST(originals_are_kept_and_units_need_the_volume, setup, teardown)
{
	shell_in_scratch("echo standby >n2/data/table; mkdir n2/data" ORIGINAL_SUFFIX);
	(void)replicate_from("n1", APPLIED);
	assert_string_equal(scratch_read("n1/data" ORIGINAL_SUFFIX "/table"), "first\n");
	assert_string_equal(scratch_read("n2/data" ORIGINAL_SUFFIX "2/table"), "standby\n");
	shell_in_scratch("rmdir n1/data n2/data");
	assert_has(read_guards("n1"), "\nConditionPathIsMountPoint=" DIRECTORY "\n");
	assert_has(read_guards("n2"), "\nConditionPathIsMountPoint=" DIRECTORY "\n");
}

TEST(several_directories_share_one_volume, setup, teardown)
{
	shell_in_scratch("mkdir -p n1/a-b n1/a/b; echo one >n1/a-b/file; echo two >n1/a/b/file");
	w->more_data = "/run/srv/a-b,/run/srv/a/b," DIRECTORY "/inside";
	shell_in_scratch("mkdir n2/a");
	(void)replicate(APPLIED);
	assert_null(strstr(strstr(w->log, "VolumeCreate") + 1, "VolumeCreate"));
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
	mount_volume();
	shell_in_scratch(
		"cd mounted/.holdfast; test $(stat -c %%a .) = 700; test $(ls | wc -l) = 3; "
		"grep -q one run-srv-a%%2db/file; grep -q two run-srv-a-b/file");
	unmount_volume();
}

TEST(directory_is_added_to_the_volume_of_a_protected_service, setup, teardown)
{
	w->is_protected = w->has_volume = true;
	w->more_data = DIRECTORY;
	w->last_writes = "echo later >table";
	assert_has(replicate(OPERATION_FAILED), "is not mounted");
	shell_in_scratch("mkfs.ext4 -q " DEVICE "; mount " DEVICE " mounted; touch mounted/old; "
			 "chown nobody mounted");
	assert_has(replicate(OPERATION_FAILED), "an account other than root");
	shell_in_scratch("chown root mounted");
	(void)replicate(APPLIED);
	assert_lacks(w->log, "VolumeCreate");
	assert_true(exists("mounted/old") && exists("n1/data" ORIGINAL_SUFFIX "/table"));
	assert_string_equal(scratch_read(COPY "/table"), "later\n");
	unmount_volume();
}

/* ---- before the point of no return ---- */

TEST(another_writer_fails_the_last_pass, setup, teardown)
{
	_cleanup_close_ int writer = open(in_scratch("n1/data/table"), O_WRONLY | O_CLOEXEC);

	expect_undone("still writes");
}

/*
 * Field case root-5. rsync reads the owner of a file before its content, so an account that
 * exchanges two names in between would own the content of another account's file.
 */
TEST(any_change_fails_the_last_pass, setup, teardown)
{
	static const char *const changes[][2] = {
		{"mv a/sub/file a/sub/away", "mv a/sub/away a/sub/file"},
		{"mv a away", "mv away a"},
		{"cd a; mv sub away; mkdir sub", "cd a; rmdir sub; mv away sub"},
		{NULL, "touch -r table a/sub/file"},
		{NULL, "chmod 600 a/sub/file"},
	};

	shell_in_scratch("mkdir -p n1/data/a/sub; touch n1/data/a/sub/file");
	w->disturbed_pass = 2;
	EACH (change, changes) {
		memcpy(w->during_pass, *change, sizeof w->during_pass);
		expect_undone("has changed");
	}
}

/* The files keep their change times when their directories are renamed. */
TEST(directories_that_were_exchanged_in_the_first_pass_are_copied_again, setup, teardown)
{
	static const char exchange[] = "mv own away; mv other own; mv away other";

	shell_in_scratch("cd n1/data; mkdir -p own/sub other/sub; echo public >own/sub/file; "
			 "echo secret >other/sub/file; touch -d @0 */sub/file; chown nobody .");
	/* The last pass would otherwise copy the files again because they are new. */
	(void)sleep(4);
	w->disturbed_pass = 1;
	w->during_pass[0] = w->during_pass[1] = exchange;
	(void)replicate(APPLIED);
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

TEST(full_volume_fails_the_last_pass, setup, teardown)
{
	w->last_writes = "head -c 17M /dev/urandom >large";
	expect_undone("cannot copy");
}

TEST(terminated_copy_is_not_complete, setup, teardown)
{
	w->copy_is_terminated = true;
	expect_undone("cannot copy");
}

TEST(only_the_first_pass_may_miss_files, setup, teardown)
{
	for (int status = 23; status <= 24; status++) {
		w->rsync_status[0] = w->rsync_status[1] = status;
		expect_undone("cannot copy");
		assert_int_equal(w->passes, 2);
	}
}

TEST(last_pass_needs_a_service_that_has_stopped_everywhere, setup, teardown)
{
	w->keeps_running = "n1";
	expect_undone("has not stopped on n1");
	w->keeps_running = "n2";
	expect_undone("has not stopped on n2");
	w->keeps_running = NULL;
	w->failing_step = "n2 inspect";
	expect_undone("has not stopped on n2");
}

TEST(last_pass_needs_the_guard_on_every_node, setup, teardown)
{
	w->failing_step = "n2 add-guard";
	expect_undone("without its storage");
}

TEST(copy_needs_the_volume_on_the_source_node, setup, teardown)
{
	w->failing_step = "move app-data";
	expect_undone("cannot use volume");
	assert_int_equal(w->passes, 0);
}

TEST(service_that_has_moved_meanwhile_is_not_switched, setup, teardown)
{
	w->is_protected = true;
	w->owner_later = "n2";
	expect_undone("has moved");
}

TEST(volume_that_another_command_has_created_meanwhile_is_not_touched, setup, teardown)
{
	w->notes_after_plan = "{\"unit\": \"app.service\"}";
	assert_non_null(strstr(replicate(OPERATION_FAILED), "has changed meanwhile"));
	assert_string_equal(w->notes, w->notes_after_plan);
	assert_int_equal(w->passes, 0);
}

/* ---- after the point of no return ---- */

static void expect_only_the_volume_to_count(void)
{
	assert_has(replicate(OPERATION_FAILED), "its data have moved");
	assert_false(w->running);
	assert_true(*w->notes);
	assert_has(read_guards("n1"), "complete=yes");
	assert_has(read_guards("n2"), "complete=yes");
}

TEST(complete_volume_is_neither_deleted_nor_copied_again, setup, teardown)
{
	w->failing_step = "n1 set-aside";
	expect_only_the_volume_to_count();
	w->failing_step = "n2 set-aside";
	expect_only_the_volume_to_count();
	w->failing_step = NULL;
	w->config_is_refused = true;
	expect_only_the_volume_to_count();
	w->config_is_refused = false;
	(void)replicate(APPLIED);
	assert_int_equal(w->passes, 0);
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

/* A package upgrade has renamed the unit, after the service was removed from the cluster. */
TEST(renamed_unit_keeps_the_data_of_its_former_name, setup, teardown)
{
	(void)replicate(APPLIED);
	shell_in_scratch("echo outdated >n1/data/table");
	w->unit = "app2.service";
	(void)replicate(APPLIED);
	assert_int_equal(w->passes, 0);
	assert_has(w->notes, "app2.service");
	shell_in_scratch("grep -q complete=yes n2/units/app2.service.d/*.conf");
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

TEST(guards_outweigh_notes_that_say_that_the_volume_is_incomplete, setup, teardown)
{
	w->failing_step = "call VolumeModify";
	expect_only_the_volume_to_count();
	assert_true(exists("n1/data/table"));

	w->failing_step = NULL;
	(void)replicate(APPLIED);
	assert_int_equal(w->passes, 0);
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

TEST(node_refuses_to_delete_a_complete_copy, setup, teardown)
{
	(void)replicate(APPLIED);
	json_auto_t *reply =
		run_node_step("n1", "begin-copy",
			      json_pack("{s:s, s:s, s:b, s:b}", "directory", DIRECTORY, "device",
					DEVICE, "replace", true, "discard", true));

	assert_has(field_get_string(reply, "failure"), "will not be deleted");
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

/* Without its guards, nothing says whether the copy or the original is current. */
TEST(copy_that_no_guard_accounts_for_is_not_replaced, setup, teardown)
{
	(void)replicate(APPLIED);
	shell_in_scratch("rm n?/" GUARDS "; echo other >n1/data/table");
	assert_has(replicate(OPERATION_FAILED), "already has the directory .holdfast/run-srv-data");
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

/* The runner dies before each record of its journal in turn. */
TEST(move_is_finished_or_undone_wherever_its_runner_dies, setup, teardown)
{
	for (int is_protected = 0; is_protected < 2; is_protected++) {
		unsigned int finished = 0, undone = 0;
		const char *messages;

		for (int n = 2;; n++) {
			shell_in_scratch("rm -rf n1/data* n?/units/*; mkdir n1/data; "
					 "echo first >n1/data/table");
			*w = (struct world){
				.unit = UNIT, .loop = w->loop, .owner = "n1", .running = true};
			w->is_protected = is_protected;
			w->last_writes = "echo later >table";
			reset_runner_world();
			runner_world->dies_at = n;
			if (run_planner(plan_replication, "--replicate=" DIRECTORY, &messages) !=
			    RUNNER_KILLED)
				break;
			if (run_planner(NULL, "", &messages) == APPLIED) {
				finished++;
				assert_string_equal(
					scratch_read("n1/data" ORIGINAL_SUFFIX "/table"),
					"later\n");
				expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
				continue;
			}
			undone++;
			assert_true(w->running && !*w->notes && exists("n1/data/table"));
			assert_false(exists("n1/units/" UNIT ".d") ||
				     exists("n2/units/" UNIT ".d"));
		}
		assert_true(finished > 0 && undone > 3);
	}
}

/* ---- notes that an operator has written (field case root-4) ---- */

static void forge_notes(const char *directory, bool complete)
{
	(void)snprintf(w->notes, sizeof w->notes,
		       "{\"unit\":\"" UNIT "\",\"directory\":\"%s\",\"complete\":%s}", directory,
		       complete ? "true" : "false");
}

static void expect_notes_to_be_refused(const char *message)
{
	assert_has(replicate(OPERATION_FAILED), message);
	assert_true(exists("n1/data/table") && exists("n1/other/file") && exists("n2/other/file"));
	assert_int_equal(w->passes, 0);
	assert_true(w->running);
}

TEST(notes_alone_select_no_directory_and_skip_no_copy, setup, teardown)
{
	shell_in_scratch("mkdir n1/other n2/other; touch n1/other/file n2/other/file");
	forge_notes("/run/srv/other", true);
	expect_notes_to_be_refused("neither node has");
	forge_notes("/run/srv/other", false);
	expect_notes_to_be_refused("unfinished copy");
	forge_notes(DIRECTORY, true);
	expect_notes_to_be_refused("neither node has");
}

TEST(notes_cannot_redirect_an_interrupted_command, setup, teardown)
{
	shell_in_scratch("mkdir n1/other n2/other; touch n1/other/file n2/other/file");
	w->failing_step = "n1 set-aside";
	expect_only_the_volume_to_count();
	w->failing_step = NULL;
	w->running = true;
	forge_notes("/run/srv/other", true);
	expect_notes_to_be_refused("neither node has");
}

TEST(notes_cannot_complete_a_copy_whose_last_pass_has_failed, setup, teardown)
{
	w->copy_is_terminated = true;
	w->failing_step = "n1 undo-copy";
	(void)replicate(OPERATION_FAILED);
	assert_lacks(read_guards("n1"), "complete");
	w->failing_step = NULL;
	w->copy_is_terminated = false;
	(void)strcpy(w->notes, "{\"unit\":\"" UNIT "\",\"complete\":true}");
	shell_in_scratch("echo later >n1/data/table");
	(void)replicate(APPLIED);
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

/* An earlier version has mounted one volume on each directory. */
TEST(volume_of_one_directory_is_used_again, setup, teardown)
{
	shell_in_scratch("mkdir n1/other n2/other n1/units/" UNIT
			 ".d; touch n1/other/file n2/other/file;"
			 "cd n1/units/" UNIT ".d; touch holdfast-app-data.unfinished; printf "
			 "'# Written by Holdfast.\\n[Unit]\\nConditionPathIsMountPoint=" DIRECTORY
			 "\\n' >holdfast-app-data.conf");
	forge_notes(DIRECTORY, true);
	expect_notes_to_be_refused("says that it is not");
	shell_in_scratch("rm n1/units/*/*.unfinished");
	forge_notes("/run/srv/other", true);
	expect_notes_to_be_refused("neither node has");
	forge_notes(DIRECTORY, true);
	(void)replicate(APPLIED);
	assert_int_equal(w->passes, 0);
	assert_lacks(w->log, "VolumeCreate");
	assert_true(exists("n1/data" ORIGINAL_SUFFIX "/table"));
}

TEST(repetition_finds_the_directory_of_a_complete_volume, setup, teardown)
{
	w->failing_step = "n2 set-aside";
	expect_only_the_volume_to_count();
	w->failing_step = NULL;
	w->finds_no_data = true;
	shell_in_scratch("rm n2/" GUARDS);
	(void)replicate(APPLIED);
	assert_has(read_guards("n2"), "complete=yes");
	expect_volume_to_equal("n1/data" ORIGINAL_SUFFIX);
}

/* ---- the choice of the data ---- */

TEST(data_come_from_the_only_node_that_has_any, setup, teardown)
{
	shell_in_scratch("mv n1/data/table n2/data");
	(void)replicate(APPLIED);
	expect_volume_to_equal("n2/data" ORIGINAL_SUFFIX);
}

TEST(administrator_chooses_between_two_nodes_with_data, setup, teardown)
{
	shell_in_scratch("echo other >n2/data/table");
	assert_has(replicate(OPERATION_USAGE), "--from");
	assert_int_equal(w->passes, 0);
	(void)replicate_from("n2", APPLIED);
	expect_volume_to_equal("n2/data" ORIGINAL_SUFFIX);
}

TEST(data_of_a_protected_service_come_from_its_owner, setup, teardown)
{
	shell_in_scratch("echo other >n2/data/table");
	w->is_protected = true;
	w->owner = "n2";
	assert_has(replicate_from("n1", OPERATION_FAILED), "runs on n2");
	(void)replicate(APPLIED);
	expect_volume_to_equal("n2/data" ORIGINAL_SUFFIX);
}

TEST(empty_directory_of_the_owner_hides_no_data_of_a_standby, setup, teardown)
{
	w->is_protected = true;
	w->owner = "n2";
	assert_has(replicate(OPERATION_FAILED), "holdfast group move app n1");
	(void)replicate_from("n2", APPLIED);
}

/* The status may have reported the files of n1 before a failover. */
TEST(directory_that_two_nodes_have_written_is_added_only_with_its_source, setup, teardown)
{
	shell_in_scratch("echo other >n2/data/table");
	w->is_protected = true;
	w->owner = "n2";
	w->more_data = DIRECTORY;
	assert_has(replicate(OPERATION_FAILED), "has files on n2, and some on n1");
	assert_int_equal(w->passes, 0);
	(void)replicate_from("n2", APPLIED);
}

TEST(missing_or_emptied_directory_is_not_taken_for_the_data, setup, teardown)
{
	shell_in_scratch("mv n1/data n1/data" ORIGINAL_SUFFIX);
	assert_has(replicate(OPERATION_FAILED), "does not exist");
	shell_in_scratch("mkdir n1/data");
	assert_has(replicate(OPERATION_FAILED), "is empty");
}

/* ---- single steps ---- */

/* Returns the field `key` of the step's reply on n1, or "". */
static const char *ask_n1(const char *step, const char *path, const char *key)
{
	json_auto_t *reply = run_node_step("n1", step,
					   json_pack("{s:s, s:s, s:s}", "directory", path, "device",
						     path, "volume", "app-data"));

	assert_non_null(reply);
	return format_text("%s", field_get_string(reply, key));
}

TEST(directory_that_an_account_can_replace_is_not_used, setup, teardown)
{
	static const char *const steps[] = {"begin-copy", "set-aside", "add-guard"};
	static const char *const paths[] = {DIRECTORY "/sub", DIRECTORY "/link",
					    DIRECTORY "/link/sub", "/run/srv/alias"};

	shell_in_scratch("cd n1; mkdir -p data/sub private/sub; ln -s ../private data/link; "
			 "ln -s data alias; chown -hR nobody data");
	EACH (path, paths) {
		assert_string_equal(ask_n1("inspect-directory", *path, "directory"), DIRECTORY);
		EACH (step, steps)
			assert_has(ask_n1(*step, *path, "failure"), "leads to");
	}
}

TEST(directories_that_the_node_needs_are_refused, setup, teardown)
{
	static const struct {
		const char *path, *failure;
	} rows[] = {
		{"/etc", "contains /etc/holdfast"},   {"/var/lib", "contains /var/lib/holdfast"},
		{"/usr", "contains /usr/libexec"},    {"/run/srv/units/../data", "is mounted"},
		{"/run/srv/data/sub", "is mounted"},  {"/run/srv/shared", "all users share"},
		{"/run/srv/file", "is no directory"}, {"/run/srv/two\nlines", "character"},
		{"data", "not an absolute path"},
	};

	shell_in_scratch("cd n1; mkdir data/sub; mount -t tmpfs test data/sub; "
			 "mkdir -m 1777 shared; touch file");
	EACH (row, rows)
		assert_has(ask_n1("inspect-directory", row->path, "failure"), row->failure);
}

TEST(only_an_empty_and_unused_disk_becomes_a_volume_group, setup, teardown)
{
	static const char *const steps[] = {"inspect-empty-disk", "use-empty-disk"};
	int holder = open(DEVICE, O_RDONLY | O_EXCL | O_CLOEXEC);

	EACH (step, steps)
		assert_has(ask_n1(*step, DEVICE, "failure"), strerror(EBUSY));
	(void)close(holder);
	EACH (step, steps) {
		assert_string_equal(ask_n1(*step, DEVICE, "failure"), "");
		assert_has(ask_n1(*step, in_scratch("volume"), "failure"), "as a disk");
	}
	shell("mkfs.ext4 -q " DEVICE);
	EACH (step, steps)
		assert_has(ask_n1(*step, DEVICE, "failure"), "is not empty");
}

static json_t *search_disk(const json_t *input)
{
	const struct storage_request request = message_decode(storage_request, input);

	return message_json(disk_search,
			    .found = application_search_disk("", request.device, request.files));
}

/* Another node may have the disk mounted, so a replay of its journal would corrupt it. */
TEST(search_for_hidden_files_does_not_write_to_the_disk, setup, teardown)
{
	json_auto_t *input = json_pack("{s:s, s:[s]}", "device", DEVICE, "files", "table");
	json_auto_t *reply = NULL;

	shell_in_scratch("mkfs.ext4 -q -d n1/data " DEVICE "; "
			 "debugfs -w -R 'feature needs_recovery' " DEVICE " >/dev/null 2>&1; "
			 "cksum <" DEVICE " >before");
	reply = run_step_in_child(search_disk, input);
	assert_true(field_get_bool(reply, "found"));
	shell_in_scratch("cksum <" DEVICE " | cmp - before");
}
