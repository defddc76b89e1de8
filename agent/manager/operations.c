/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs `holdfast` as root for a client that is not an administrator, after lib/config/operation.c
 * has permitted the command line (docs/design/delegation.md).
 */
#include "agent/manager/config_job.h"

#include "include/config_operation.h"
#include "lib/util/clock.h"
#include "lib/util/delegation.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>

#define RESULT_MAX (1024 * 1024)
#define OUTPUT_MAX (32 * 1024) /* Of longer output, a client gets the end. */
#define WORDS_MAX  (CONFIG_ASSIGNMENTS_MAX + 8)
/* A node also leaves the cluster while its daemon restarts. */
#define NODE_LOST_US (20 * USEC_PER_SEC)

struct run {
	struct request_context *req;
	struct operation operation;
	const char *object;
	char config_hash[17], base[17];
	int result, output; /* the command's standard output and standard error */
};

/* ---- permission ---- */

static const char *format_command(const struct run *run, bool hide_secrets)
{
	return run->operation.words
		       ? exit_if_null(operation_format_command(&run->operation, hide_secrets))
		       : NULL;
}

static _Noreturn void refuse(const struct run *run, const char *name, const char *message)
{
	agent_conn_reply_to_client(json_pack("{s:s?, s:{s:s, s:o}}", "command",
					     format_command(run, false), "error", "name", name,
					     "message", status_string_to_json(message)));
	_exit(EXIT_SUCCESS);
}

static void check_role(const struct run *run)
{
	const char *group = run->req->config->configure_group;
	char message[200];

	if (!run->operation.type || !run->operation.type->configures || run->req->admin)
		return;
	if (!group) {
		refuse(run, "NeedsRoot",
		       "only root may change the configuration, because cluster.configure_group is "
		       "not set");
	} else if (!agent_conn_is_client_in_group(group)) {
		(void)snprintf(message, sizeof message,
			       "only root and the local members of the system group %s may change "
			       "the configuration",
			       group);
		refuse(run, "NeedsRoot", message);
	}
}

/* Returns only if the client may run the command. */
static struct run prepare_run(struct request_context *req)
{
	const char *base = param_optional_string(req, "base");
	struct run run = {.req = req, .object = param_required_string(req, "object")};
	struct config_settings_error error;
	int r = operation_prepare(req->config, req->config_text, req->parameters, &run.operation,
				  &error);

	(void)snprintf(run.config_hash, sizeof run.config_hash, "%016" PRIx64, req->config->hash);
	(void)request_format_base(req, run.base);
	check_role(&run);
	if (base && strcmp(base, run.base) != 0)
		refuse(&run, "Conflict",
		       "nothing was changed, because another command has changed the configuration "
		       "meanwhile");
	if (r < 0)
		refuse(&run, error.name, error.text);
	return run;
}

/* ---- the command ---- */

/* `option` may be NULL. Returns whether the command has succeeded. */
static bool run_command(const struct run *run, const char *option)
{
	const char *argv[WORDS_MAX] = {"holdfast", "--json", "--socket",
				       run->req->config->socket_path};
	int input = open("/dev/null", O_RDONLY | O_CLOEXEC), r;
	char reason[PROGRAM_REASON_SIZE];
	size_t n = 4, i;
	json_t *word;

	json_array_foreach (run->operation.words, i, word)
		argv[n++] = json_string_value(word);
	argv[n] = option;
	(void)snprintf(reason, VARLINK_REQUESTER_SIZE, "%s %s", run->operation.type->name,
		       run->object);
	varlink_set_audit_context(run->req->requester, reason);
	if (input < 0 || run->result < 0 || run->output < 0 || !delegation_enter(run->config_hash))
		fail_exit("failed", "cannot create the files for the command's output");
	r = program_run_and_wait((char *const *)(uintptr_t)argv, input, run->result, run->output);
	if (r < 0)
		fail_exit("failed", "cannot run holdfast: %s", program_strerror(r, reason));
	return r == 0;
}

/* Returns the complete lines. A descriptor of -1 has none. */
static json_t *read_output(int fd)
{
	static char text[OUTPUT_MAX + 1];
	off_t size = lseek(fd, 0, SEEK_END), start = size > OUTPUT_MAX ? size - OUTPUT_MAX : 0;
	ssize_t n = pread(fd, text, OUTPUT_MAX, start);
	json_t *lines = json_array();

	text[n > 0 ? n : 0] = '\0';
	for (char *rest = text, *line; (line = strsep(&rest, "\n")) && rest;)
		if (*line && (start == 0 || line != text))
			(void)json_array_append_new(lines, status_string_to_json(line));
	return lines;
}

/* Returns the JSON that the command has printed, or NULL. */
static json_t *read_result(int fd)
{
	char *text = NULL;
	size_t n;

	if (lseek(fd, 0, SEEK_SET) < 0 || file_read_all(fd, RESULT_MAX, &text, &n) < 0)
		return NULL;
	return json_loadb(text, n, JSON_DISABLE_EOF_CHECK, NULL);
}

/* Returns the fields "output", and "result" or "error" if the command has printed them. */
static json_t *describe_outcome(int result_fd, int output_fd)
{
	json_t *result = read_result(result_fd), *error = json_object_get(result, "error");

	return exit_if_null(json_pack("{s:o, s:o*, s:O*}", "output", read_output(output_fd),
				      "result", error ? NULL : result, "error", error));
}

/* Some commands fail without an error object, after a line that gives the reason. */
static const char *explain_failure(const json_t *outcome)
{
	const json_t *lines = field_get_array(outcome, "output");
	const char *message = field_get_string(field_get_object(outcome, "error"), "message");

	if (*message)
		return message;
	return json_string_value(json_array_get(lines, json_array_size(lines) - 1))
		       ?: "the command has ended without a message";
}

json_t *handle_operation_plan(struct request_context *req)
{
	struct run run;
	json_t *reply;
	bool is_query, ok = true;

	agent_conn_enter_queue(QUEUE_PLAN);
	if (request_client_disconnected(req))
		_exit(EXIT_SUCCESS);
	state_copy_refresh(req);
	run = prepare_run(req);
	is_query = run.operation.type->job == JOB_NONE;
	run.result = memfd_create("holdfast-result", MFD_CLOEXEC);
	run.output = memfd_create("holdfast-output", MFD_CLOEXEC);
	if (is_query || run.operation.type->has_dry_run)
		ok = run_command(&run, is_query ? NULL : "--dry-run");
	reply = describe_outcome(run.result, run.output);
	/* A query has a result even if its exit status reports findings. */
	if (!ok && !json_object_get(reply, "error") && !json_object_get(reply, "result"))
		(void)json_object_set_new(reply, "error",
					  json_pack("{s:s, s:s}", "name", "Error", "message",
						    explain_failure(reply)));
	(void)json_object_update_new(
		reply,
		json_pack("{s:s, s:s}", "command", format_command(&run, false), "base", run.base));
	return reply;
}

/* ---- jobs ---- */

/*
 * The files NUMBER.command, NUMBER.result and NUMBER.output describe a job. Its process locks the
 * file NUMBER.end, and finally writes a line into it: the reason of the failure, or nothing. The
 * job thus outlives a restart of the daemon, which a change of the watchdog causes.
 */

static int open_job_directory(const struct request_context *req)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s.jobs", req->config->socket_path);
	(void)mkdir(path, 0700);
	return open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static int open_job_file(int directory, uint64_t job, const char *type, int flags)
{
	char name[64];

	(void)snprintf(name, sizeof name, "%" PRIu64 ".%s", job, type);
	return openat(directory, name, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

static const struct job *find_job(const struct request_context *req, uint64_t number)
{
	for (size_t i = 0; i < req->shm->n_jobs; i++)
		if (req->shm->jobs[i].number == number)
			return &req->shm->jobs[i];
	return NULL;
}

/* A job that is newer than our copy of the list has a higher number than `own`. */
static void delete_files_of_dropped_jobs(const struct request_context *req, int directory,
					 uint64_t own)
{
	DIR *listing = fdopendir(dup(directory));

	for (const struct dirent *entry; listing && (entry = readdir(listing));) {
		uint64_t number = strtoull(entry->d_name, NULL, 10);

		if (number && number < own && !find_job(req, number))
			(void)unlinkat(directory, entry->d_name, 0);
	}
	if (listing)
		(void)closedir(listing);
}

/* This catches a repeated click. The commands themselves handle any other overlap. */
static void refuse_duplicate(const struct run *run)
{
	const struct status_shm *shm = run->req->shm;

	for (const struct job *job = shm->jobs; job < shm->jobs + shm->n_jobs; job++)
		if (job->state == JOB_RUNNING && job->kind == run->operation.type->job &&
		    strcmp(job->object, run->object) == 0)
			refuse(run, "Busy", "the same operation is already in progress");
}

json_t *handle_operation_start(struct request_context *req)
{
	struct run run = prepare_run(req);
	const int flags = O_RDWR | O_CREAT | O_TRUNC;
	int directory = open_job_directory(req), end;
	const char *failure = "";
	uint64_t job;

	if (run.operation.type->job == JOB_NONE)
		refuse(&run, "Usage", "a query cannot be started as a job");
	/* The other nodes would neither learn of the job nor end it. */
	if (!req->health->quorate)
		refuse(&run, "NoQuorum", "this node has no quorum. Use another node");
	refuse_duplicate(&run);
	job = agent_conn_begin_job(run.operation.type->job, run.object, 0, 0);
	end = open_job_file(directory, job, "end", flags);
	(void)flock(end, LOCK_EX);
	state_copy_refresh(req);
	delete_files_of_dropped_jobs(req, directory, job);
	(void)dprintf(open_job_file(directory, job, "command", flags), "%s\n",
		      format_command(&run, true));
	run.result = open_job_file(directory, job, "result", flags);
	run.output = open_job_file(directory, job, "output", flags);
	agent_conn_reply_to_client(json_pack("{s:s, s:I}", "command", format_command(&run, false),
					     "job", (json_int_t)job));
	agent_conn_enter_queue(QUEUE_WAITING);
	agent_conn_outlive_daemon();
	if (!run_command(&run, run.operation.type->confirmation))
		failure = explain_failure(describe_outcome(run.result, run.output));
	(void)dprintf(end, "%s\n", failure);
	agent_conn_end_job(job, failure);
	return NULL;
}

json_t *handle_operation_get(struct request_context *req)
{
	uint64_t job = param_optional_number(req, "job", 0);
	int directory = open_job_directory(req);
	json_t *command = read_output(open_job_file(directory, job, "command", O_RDONLY)), *reply;

	if (!find_job(req, job) || json_array_size(command) == 0)
		fail_exit_with_error("NoSuchJob", json_pack("{s:I}", "job", (json_int_t)job));
	reply = describe_outcome(open_job_file(directory, job, "result", O_RDONLY),
				 open_job_file(directory, job, "output", O_RDONLY));
	(void)json_object_set(reply, "command", json_array_get(command, 0));
	return reply;
}

static struct job_progress read_progress_of_own_job(const struct request_context *req,
						    const struct job *job)
{
	_cleanup_close_ int directory = open_job_directory(req);
	_cleanup_close_ int end = open_job_file(directory, job->number, "end", O_RDONLY);
	char line[sizeof job->message] = "";

	if (end >= 0 && flock(end, LOCK_SH | LOCK_NB) < 0)
		return job_progress_make(false, 0);
	if (end < 0 || read(end, line, sizeof line - 1) <= 0)
		return job_progress_failed("its process has exited; it may have taken effect");
	line[strcspn(line, "\n")] = '\0';
	return *line ? job_progress_failed("%s", line) : job_progress_make(true, 0);
}

static bool is_node_of_job_lost(const struct request_context *req, const struct job *job,
				uint8_t node)
{
	for (uint8_t link = 0; link < LINKS_MAX; link++) {
		ha_time heard = req->shm->nodes[node].links[link].last_received;

		if (heard.us && ha_time_since(req->shm->links_at, heard) < NODE_LOST_US)
			return false;
	}
	/* This daemon may have restarted too, and not have received a heartbeat yet. */
	return clock_wall_us() > job->began_wall_us + NODE_LOST_US;
}

/* Only a node that is responsible for the job acts on this result. */
struct job_progress operation_job_progress(const struct request_context *req, const struct job *job)
{
	uint8_t origin = (uint8_t)(job->number % NODES_MAX);

	if (job->process_running)
		return job_progress_make(false, 0);
	if (origin == req->self)
		return read_progress_of_own_job(req, job);
	if (!is_node_of_job_lost(req, job, origin))
		return job_progress_make(false, 0);
	return job_progress_failed("%s has left the cluster; it may have taken effect",
				   config_node_name(req->config, origin) ?: "its node");
}
