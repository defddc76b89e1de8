/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Serves the configuration and the output of `holdfast report` to API clients. Both are available
 * without quorum.
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

#define CONFIG_TIMEOUT_US (10 * USEC_PER_SEC)
#define REPORT_MAX	  (64 * 1024 * 1024)

void rest_handle_config(struct request *r)
{
	const struct operate_call call = {.method = "GetConfig", .timeout_us = CONFIG_TIMEOUT_US};
	json_t *reply = rest_query_agent_throttled(r->gateway, &call, &r->failure);

	if (field_get_bool(reply, "hidden"))
		r->result = json_pack("{s:s}", "text", field_get_string(reply, "text"));
	else if (reply)
		(void)failure_set(
			&r->failure, FAILURE_RIGHT,
			"the configuration is not shown because it would include secrets: the API "
			"server's user is a member of admin_group");
	json_decref(reply);
}

/*
 * Runs holdfast-tool to create the report. Returns the tool's exit status or -errno. Must be called
 * without the gateway lock.
 */
static int create_report(const char *socket, char **ret_data, size_t *ret_n)
{
	_cleanup_close_ int fd = memfd_create("holdfast-report", MFD_CLOEXEC);
	char option[PATH_MAX];
	char *argv[] = {(char *)"holdfast-tool", (char *)"report", (char *)"file=-", option, NULL};
	int r;

	(void)snprintf(option, sizeof option, "socket=%s", socket);
	r = fd < 0 ? -errno : program_run_and_wait(argv, STDIN_FILENO, fd, -1);
	if (r != 0)
		return r;
	if (lseek(fd, 0, SEEK_END) > REPORT_MAX)
		return -EFBIG;
	return lseek(fd, 0, SEEK_SET) < 0 ? -errno : file_read_all(fd, REPORT_MAX, ret_data, ret_n);
}

struct MHD_Response *rest_handle_report(struct request *r)
{
	struct gateway *g = r->gateway;
	char reason[PROGRAM_REASON_SIZE], *data = NULL;
	size_t n = 0;
	int e;

	if (g->creating_report) {
		(void)failure_set(&r->failure, FAILURE_FULL, "another report is being created");
		return NULL;
	}
	g->creating_report = true;
	gateway_unlock();
	e = create_report(g->config->socket, &data, &n);
	gateway_lock();
	g->creating_report = false;
	if (e != 0)
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "holdfast report failed: %s",
				  e < 0 ? program_strerror(e, reason)
					: "see journalctl -u holdfast-rest");
	rest_log_operation(r, r->path);
	return e == 0 ? http_text_response(data, n, "application/gzip") : NULL;
}
