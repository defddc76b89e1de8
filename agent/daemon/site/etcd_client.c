/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Supervises the process that asks etcd which site is active (include/ipc/etcd.h). */
#include "agent/daemon/site/etcd_client.h"

#include "agent/daemon/supervise.h"
#include "agent/daemon/site/site_client.h"
#include "lib/util/clock.h"
#include "lib/util/program.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (200 * USEC_PER_MSEC)
#define PAUSE_MAX_US   (5 * USEC_PER_SEC)

struct etcd_client_process {
	struct daemon_context *ctx;
	const struct site_client *sites;
	char program[PATH_MAX]; /* path of the helper program; "" if it is not installed */
	uint64_t writer;
	char *argv[2];
	struct supervised_helper process;
	uint32_t cycle; /* number of the request that awaits a reply; 0: none */
	ha_time sent;
	struct etcd_reply reply; /* the helper's newest reply */
	/* callback of a pending etcd_client_set_failover_off(); NULL: none */
	etcd_client_done_fn *done;
	void *userdata;
};

/* ---- requests and replies ---- */

static void post_site_record(struct etcd_client_process *etcd, const struct etcd_reply *reply)
{
	const struct core_event event = {
		.type = CORE_EVENT_SITE_RECORD,
		.site_record = {.round = reply->round,
				.result = reply->result,
				.written = reply->written,
				.auto_failover = reply->fails_over,
				.record = reply->record,
				.text = *reply->text ? reply->text : NULL}};

	etcd->cycle = 0;
	etcd->ctx->post_event(etcd->ctx, &event);
}

static void fail_etcd_cycle(struct etcd_client_process *etcd, int result, const char *errmsg)
{
	struct etcd_reply reply = {.round = etcd->cycle, .result = result};

	(void)snprintf(reply.text, sizeof reply.text, "%s", errmsg);
	memcpy(etcd->reply.text, reply.text, sizeof etcd->reply.text);
	etcd->reply.result = result;
	if (etcd->cycle)
		post_site_record(etcd, &reply);
}

static void finish_failover_setting(struct etcd_client_process *etcd, const char *problem)
{
	etcd_client_done_fn *done = etcd->done;

	etcd->done = NULL;
	if (done)
		done(etcd->userdata, problem);
}

static bool on_helper_message(void *userdata)
{
	struct etcd_client_process *etcd = userdata;
	struct etcd_reply reply;
	ssize_t n = recv(etcd->process.fd, &reply, sizeof reply, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	reply.text[sizeof reply.text - 1] = '\0';
	if (n != (ssize_t)sizeof reply)
		return true;
	if (reply.kind == ETCD_FAILOVER) {
		finish_failover_setting(etcd, reply.result < 0 ? reply.text : NULL);
	} else if (etcd->cycle && reply.round == etcd->cycle) {
		etcd->reply = reply;
		post_site_record(etcd, &reply);
	}
	etcd->ctx->run_iteration(etcd->ctx);
	return true;
}

void etcd_client_start_cycle(struct etcd_client_process *etcd, const struct core_action *action)
{
	const struct etcd_round request = {.kind = ETCD_ROUND,
					   .round = action->site.round,
					   .write = action->site.write,
					   .record = action->site.record};

	etcd_client_run_timers(etcd, clock_boottime());
	etcd->cycle = request.round;
	etcd->sent = clock_boottime();
	if (etcd->process.fd < 0)
		fail_etcd_cycle(etcd, -ENOTCONN,
				*etcd->reply.text ? etcd->reply.text
						  : "holdfast-etcd is not running");
	else if (send(etcd->process.fd, &request, sizeof request, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		fail_etcd_cycle(etcd, -errno, strerror(errno));
}

int etcd_client_set_failover_off(struct etcd_client_process *etcd, bool off,
				 etcd_client_done_fn *done, void *userdata)
{
	const struct etcd_round request = {.kind = ETCD_FAILOVER, .off = off};

	if (etcd->done)
		return -EBUSY;
	if (etcd->process.fd < 0)
		return -ENOTCONN;
	if (send(etcd->process.fd, &request, sizeof request, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return -errno;
	etcd->done = done;
	etcd->userdata = userdata;
	return 0;
}

const struct etcd_reply *etcd_client_last_reply(const struct etcd_client_process *etcd)
{
	return &etcd->reply;
}

/* ---- settings ---- */

static int send_current_settings(const struct etcd_client_process *etcd)
{
	struct etcd_settings settings = {.writer = etcd->writer};

	site_client_derive_etcd_secret(etcd->sites, config_get_paired_site(etcd->ctx->config),
				       settings.secret);
	return etcd_send_settings(etcd->process.fd, etcd->ctx->config, &settings);
}

static int on_helper_starting(void *userdata)
{
	return send_current_settings(userdata);
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	struct etcd_client_process *etcd = userdata;

	if (pause_us < PAUSE_MAX_US)
		context_log_event(etcd->ctx, EVENT_ETCD_HELPER_EXITED, pause_us, 0, errmsg);
	fail_etcd_cycle(etcd, -EPIPE, errmsg);
	finish_failover_setting(etcd, errmsg);
}

/* ---- life cycle ---- */

static bool is_etcd_needed(const struct etcd_client_process *etcd)
{
	return etcd->ctx->config->site.etcd && config_get_paired_site(etcd->ctx->config);
}

/*
 * Returns the deadline of the outstanding request. The deadline matters only if the helper hangs
 * and misses its own timeouts. The request then fails, and the core starts a new request.
 */
static ha_time cycle_timeout_at(const struct etcd_client_process *etcd)
{
	return etcd->cycle ? ha_time_add(etcd->sent, etcd->ctx->config->site.lease_us)
			   : HA_TIME_NEVER;
}

ha_time etcd_client_deadline(const struct etcd_client_process *etcd)
{
	return is_etcd_needed(etcd) ? ha_time_min(supervise_next_start_time(&etcd->process),
						  cycle_timeout_at(etcd))
				    : HA_TIME_NEVER;
}

void etcd_client_run_timers(struct etcd_client_process *etcd, ha_time now)
{
	if (ha_time_reached(cycle_timeout_at(etcd), now))
		fail_etcd_cycle(etcd, -ETIMEDOUT, "holdfast-etcd does not respond");
	if (is_etcd_needed(etcd))
		supervise_start_if_due(&etcd->process, now);
}

void etcd_client_reload(struct etcd_client_process *etcd)
{
	if (etcd->process.fd >= 0 && (!is_etcd_needed(etcd) || send_current_settings(etcd) < 0))
		supervise_close_socket(&etcd->process);
}

int etcd_client_process_new(struct daemon_context *ctx, const struct site_client *sites,
			    struct etcd_client_process **ret)
{
	struct etcd_client_process *etcd = calloc(1, sizeof *etcd);

	if (!etcd)
		return -ENOMEM;
	if (getrandom(&etcd->writer, sizeof etcd->writer, 0) != (ssize_t)sizeof etcd->writer) {
		free(etcd);
		return -EIO;
	}
	etcd->writer >>= 2; /* the random writer ID must fit into a JSON integer */
	etcd->ctx = ctx;
	etcd->sites = sites;
	etcd->argv[0] = etcd->program;
	etcd->process = (struct supervised_helper){.ctx = ctx,
						   .name = "etcd",
						   .argv = etcd->argv,
						   .pause_first_us = PAUSE_FIRST_US,
						   .pause_max_us = PAUSE_MAX_US,
						   .userdata = etcd,
						   .on_starting = on_helper_starting,
						   .on_message = on_helper_message,
						   .on_exited = on_helper_exited,
						   .fd = -1};
	*ret = etcd;
	if (program_find_executable(ETCD_PROGRAM, etcd->program) < 0 && ctx->config->site.etcd)
		ctx->warn(ctx, ETCD_PROGRAM " is not installed, so this site cannot become active");
	return 0;
}

struct etcd_client_process *etcd_client_process_free(struct etcd_client_process *etcd)
{
	if (!etcd)
		return NULL;
	supervise_close_socket(&etcd->process);
	free(etcd);
	return NULL;
}
