/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds missing prerequisites of groups on this node (G16): programs, OCF agents, systemd units,
 * devices, and free space on the file systems of running groups.
 */
#include "agent/node/prereq_client.h"

#include "agent/daemon/worker_client.h"
#include "include/config_key.h"
#include "include/resource.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

#define SCAN_INTERVAL_US (60 * USEC_PER_SEC)
/* scan interval if there are file systems that may fill up */
#define SPACE_INTERVAL_US  (10 * USEC_PER_SEC)
#define RESCAN_INTERVAL_US (5 * USEC_PER_SEC) /* scan interval while a prerequisite is missing */
#define SCAN_TIMEOUT_US	   (20 * USEC_PER_SEC)

static void print_resource_needs(const struct resource_config *r, uint16_t i, FILE *out)
{
	char need[RESOURCE_PREREQ_SIZE];

	for (unsigned int k = 0; r->type->get_prerequisite && r->type->get_prerequisite(r, k, need);
	     k++)
		(void)fprintf(out, "%u %s\n", i, need);
}

static void print_isolation_need(const struct resource_config *r, uint16_t i, FILE *out)
{
	if (r->isolated)
		(void)fprintf(out, "%u isolation %s\n", i,
			      r->type->get_unit ? r->type->get_unit(r) : "");
}

/*
 * Builds the request text for the scan; the caller frees it. Resources with dependencies are
 * skipped, because a dependency such as a file system may provide what they need.
 */
static char *build_scan_request(struct prereq_scan *m)
{
	const struct config *config = m->ctx->config;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const char *mounted = config_get_mount_point(&config->resources[i]);

		if (mounted)
			m->scan_at = ha_time_min(m->scan_at,
						 ha_time_add(clock_boottime(), SPACE_INTERVAL_US));
		m->space_checked[i] =
			mounted &&
			core_get_resource_state(m->ctx->core, i, m->ctx->self) == RESOURCE_ONLINE;
		if (m->space_checked[i])
			(void)fprintf(out, "%u room %s\n", i, mounted);
		else if (config->resources[i].n_deps == 0)
			print_resource_needs(&config->resources[i], i, out);
		print_isolation_need(&config->resources[i], i, out);
	}
	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}

static void parse_scan_reply_line(struct prereq_scan *m, char *line)
{
	char *rest = line;
	const char *number = strsep(&rest, " ");
	uint64_t i;

	if (rest && parse_u64(number, 0, m->ctx->config->n_resources - 1U, &i) >= 0)
		(void)snprintf(m->text[i], EVENT_TEXT_SIZE, "%s", rest);
}

static void on_scan_reply(void *userdata, bool ok, const char *reply, size_t n)
{
	struct prereq_scan *m = userdata;
	_cleanup_free_ char *text = ok ? strndup(reply, n) : NULL;
	char *rest = text, *line;

	m->in_progress = false;
	if (m->hash != m->ctx->config->hash)
		/* discard the reply, because the configuration has changed since the scan began */
		return;
	if (!text) {
		log_debug("cannot check the programs that groups require: %s", reply);
		return;
	}
	memset(m->text, 0, sizeof m->text);
	if (*text)
		m->scan_at = ha_time_add(clock_boottime(), RESCAN_INTERVAL_US);
	while ((line = strsep(&rest, "\n")))
		parse_scan_reply_line(m, line);
}

void prereq_scan_start_if_due(struct prereq_scan *m, ha_time now)
{
	struct worker_job job = {.queue = WORKER_QUEUE_DISK,
				 .limit_us = SCAN_TIMEOUT_US,
				 .args = {"missing"},
				 .done = on_scan_reply,
				 .userdata = m};
	_cleanup_free_ char *request = NULL;

	if (m->in_progress || !ha_time_reached(m->scan_at, now))
		return;
	m->scan_at = ha_time_add(now, SCAN_INTERVAL_US);
	request = build_scan_request(m);
	if (!request || !*request)
		return;
	job.text = request;
	job.n = strlen(request);
	m->hash = m->ctx->config->hash;
	/* if the job cannot be submitted, the scan is retried at scan_at */
	m->in_progress = worker_submit_job(m->files, &job) >= 0;
}

const char *prereq_scan_get_message(const struct prereq_scan *m, uint16_t resource, bool runs)
{
	const char *text = m->text[resource];

	return *text && m->space_checked[resource] == runs ? text : NULL;
}
