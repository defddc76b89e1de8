/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/ocf/io.h"

#include "include/proc.h"
#include "include/varlink.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/program.h"
#include "lib/util/quote.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/statvfs.h>

/* The directory next to this program that holds the replacements for Pacemaker's tools. */
#define TOOLS_DIRECTORY "pacemaker"
/* How often to check, while waiting for another node, whether that node has failed. */
#define RECHECK_MS 500

/* ---- files ---- */

static char *format_path(const struct ocf *o, enum ocf_file file, char ret[static PATH_MAX])
{
	static const char *const suffixes[OCF_FILE_COUNT_] = {
		[OCF_FILE_STEP_STATE] = "memory",
		[OCF_FILE_TRANSIENT] = "reboot",
		[OCF_FILE_UNSAVED] = "unsaved",
		[OCF_FILE_PERMANENT] = "forever",
	};

	(void)snprintf(ret, PATH_MAX, "%s/ocf-%s.%s",
		       file >= OCF_FILE_PERMANENT ? o->state_directory : o->run_directory,
		       o->resource, suffixes[file]);
	return ret;
}

char *ocf_io_read(const struct ocf *o, enum ocf_file file)
{
	char path[PATH_MAX], *text = NULL;
	size_t n;

	return file_load(format_path(o, file, path), OCF_VALUES_MAX + 1, &text, &n, NULL) < 0
		       ? NULL
		       : text;
}

int ocf_io_write(struct ocf *o, enum ocf_file file, const char *text)
{
	char path[PATH_MAX];
	int r = file_write_atomic(format_path(o, file, path), text, strlen(text), NULL);

	return r < 0 ? ocf_set_error(o, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

void ocf_io_remove(const struct ocf *o, enum ocf_file file)
{
	char path[PATH_MAX];

	(void)unlink(format_path(o, file, path));
}

bool ocf_io_has_space(const struct ocf *o)
{
	struct statvfs fs;

	/*
	 * Some file systems report a total size of 0. Reserved blocks count as free, because root
	 * may use them.
	 */
	return access(o->state_directory, W_OK) == 0 && statvfs(o->state_directory, &fs) == 0 &&
	       (!fs.f_blocks || fs.f_bfree * fs.f_frsize > (uint64_t)OCF_VALUES_MAX) &&
	       (!fs.f_files || fs.f_ffree);
}

int ocf_io_lock(struct ocf *o, int *ret_fd)
{
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/ocf-%s.lock", o->run_directory, o->resource);
	fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0 || flock(fd, LOCK_EX) < 0)
		return ocf_set_error(o, -EIO, "cannot lock %s: %s", path, strerror(errno));
	*ret_fd = TAKE_FD(fd);
	return 0;
}

/* ---- holdfastd ---- */

static json_t *call_local_daemon(const struct ocf *o, const char *method, json_t *parameters,
				 uint64_t timeout_us)
{
	struct varlink_client *client = NULL;
	json_t *reply = NULL;

	if (varlink_client_connect(o->socket, &client) < 0)
		json_decref(parameters);
	else if (varlink_client_call(client, method, parameters, timeout_us, &reply) < 0)
		reply = NULL;
	(void)varlink_client_free(client);
	return reply;
}

json_t *ocf_io_peek_status(const struct ocf *o)
{
	_cleanup_json_ json_t *reply = call_local_daemon(
		o, "OcfGetContext", json_pack("{s:s}", "resource", o->resource), USEC_PER_SEC);

	return json_incref(json_object_get(reply, "context"));
}

static bool has_left_view(const struct ocf *o, const char *node)
{
	_cleanup_json_ json_t *status = ocf_io_peek_status(o);

	return status && !ocf_is_member(&(struct ocf_context){.status = status}, node);
}

/*
 * Waits for a node's reply. Gives up when that node leaves the view, because a failover may be
 * waiting for this process.
 */
static json_t *await_reply(const struct ocf *o, struct varlink_client *client, const char *node,
			   uint64_t timeout_us)
{
	ha_time deadline = ha_time_add(clock_boottime(), timeout_us);
	json_t *reply = NULL;
	int r;

	do
		r = varlink_client_next_reply(client, RECHECK_MS * USEC_PER_MSEC, &reply);
	while (r == -ETIMEDOUT && !ha_time_reached(deadline, clock_boottime()) &&
	       !has_left_view(o, node));
	return r > 0 ? reply : NULL;
}

json_t *ocf_io_call(const struct ocf *o, const char *node, const char *method, json_t *parameters,
		    uint64_t timeout_us)
{
	char error[VARLINK_HOST_ERROR_SIZE];
	struct varlink_client *client = NULL;
	json_t *reply = NULL;

	if (!node)
		return call_local_daemon(o, method, parameters, timeout_us);
	if (varlink_client_connect_host(o->socket, node, error, &client) < 0)
		json_decref(parameters);
	else if (varlink_client_call_more(client, method, parameters) >= 0)
		reply = await_reply(o, client, node, timeout_us);
	(void)varlink_client_free(client);
	return reply;
}

void ocf_io_report_reason(const char *reason)
{
	(void)fprintf(stderr, OCF_REASON QUOTE_EXEMPT "%s\n", reason);
}

/* ---- programs ---- */

int ocf_io_provide_tools(struct ocf *o)
{
	char tools[PATH_MAX], path[2 * PATH_MAX];
	const char *before = getenv("PATH");
	int r = program_find_executable(TOOLS_DIRECTORY, tools);

	if (r < 0)
		return ocf_set_error(o, r, "the Holdfast directory %s is not installed",
				     TOOLS_DIRECTORY);
	(void)snprintf(path, sizeof path, "%s:%s", tools, before ? before : "/usr/bin");
	if (setenv("PATH", path, 1) < 0 || setenv("HA_SBIN_DIR", tools, 1) < 0 ||
	    setenv("SHELL", "/bin/bash", 1) < 0 || /* ocf-shellfuncs passes bash syntax to $SHELL */
	    setenv("OCF_RESKEY_crm_feature_set", "3.16.2", 1) < 0)
		return ocf_set_error(o, -ENOMEM, "out of memory");
	return 0;
}

int ocf_io_run_check(struct ocf *o, char ret[static POSITION_TEXT_SIZE])
{
	const struct proc_program program = {.argv = o->check,
					     .env = environ,
					     .timeout_us = ocf_scale(OCF_CHECK_TIMEOUT_US),
					     .dies_with_parent = true};
	struct proc_output output = {
		.inherit_stderr = true, .data = ret, .size = POSITION_TEXT_SIZE - 1};
	struct proc_watch watch;

	proc_watch_start(&watch, &program, &output);
	proc_watch_wait(&watch);
	ret[output.n] = '\0';
	if (!proc_succeeded(&watch.result))
		return ocf_set_error(o, watch.result.aborted ? -ETIME : -EIO,
				     "the replication check failed: %s", watch.result.text);
	if (output.total != strlen(ret))
		return ocf_set_error(o, -E2BIG,
				     "the output of the replication check is too long or "
				     "contains a NUL byte");
	return 0;
}

int ocf_io_run_hook(struct ocf *o, const char *occasion)
{
	char *argv[] = {getenv(OCF_ENV_HOOK), (char *)(uintptr_t)occasion, NULL};
	const struct proc_program program = {.argv = argv,
					     .env = environ,
					     .timeout_us = ocf_scale(OCF_CHECK_TIMEOUT_US),
					     .dies_with_parent = true};
	char text[OCF_ERRMSG_SIZE] = "";
	struct proc_output output = {.inherit_stderr = true, .data = text, .size = sizeof text - 1};
	struct proc_result end;

	if (!argv[0])
		return 0;
	end = proc_run_and_wait(&program, &output);
	if (proc_succeeded(&end)) {
		(void)snprintf(o->hook_output, sizeof o->hook_output, "%.*s",
			       (int)strcspn(text, "\n"), text);
		return 0;
	}
	if (!text[0])
		return ocf_set_error(o, -EIO, "the %s hook failed: %s", occasion, end.text);
	return ocf_set_error(o, -EIO, "%.*s", (int)strcspn(text, "\n"), text);
}

/* ---- time ---- */

uint64_t ocf_io_now_us(void)
{
	return clock_boottime().us;
}

void ocf_io_sleep(uint64_t us)
{
	(void)usleep((useconds_t)us);
}
