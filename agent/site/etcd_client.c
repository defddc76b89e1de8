/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Supervises the process that asks etcd which site is active (include/ipc/etcd.h). */
#include "agent/site/etcd_client.h"

#include "agent/daemon/supervise.h"
#include "agent/site/site_client.h"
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

static void post_site_record(struct etcd_client_process *l, const struct etcd_reply *reply)
{
	const struct core_event event = {
		.type = CORE_EVENT_SITE_RECORD,
		.site_record = {.round = reply->round,
				.result = reply->result,
				.written = reply->written,
				.auto_failover = reply->fails_over,
				.record = reply->record,
				.text = *reply->text ? reply->text : NULL}};

	l->cycle = 0;
	l->ctx->post_event(l->ctx, &event);
}

static void fail_etcd_cycle(struct etcd_client_process *l, int result, const char *errmsg)
{
	struct etcd_reply reply = {.round = l->cycle, .result = result};

	(void)snprintf(reply.text, sizeof reply.text, "%s", errmsg);
	memcpy(l->reply.text, reply.text, sizeof l->reply.text);
	l->reply.result = result;
	if (l->cycle)
		post_site_record(l, &reply);
}

static void finish_failover_setting(struct etcd_client_process *l, const char *problem)
{
	etcd_client_done_fn *done = l->done;

	l->done = NULL;
	if (done)
		done(l->userdata, problem);
}

static bool on_helper_message(void *userdata)
{
	struct etcd_client_process *l = userdata;
	struct etcd_reply reply;
	ssize_t n = recv(l->process.fd, &reply, sizeof reply, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	reply.text[sizeof reply.text - 1] = '\0';
	if (n != (ssize_t)sizeof reply)
		return true;
	if (reply.kind == ETCD_FAILOVER) {
		finish_failover_setting(l, reply.result < 0 ? reply.text : NULL);
	} else if (l->cycle && reply.round == l->cycle) {
		l->reply = reply;
		post_site_record(l, &reply);
	}
	l->ctx->run_iteration(l->ctx);
	return true;
}

void etcd_client_start_cycle(struct etcd_client_process *l, const struct core_action *action)
{
	const struct etcd_round request = {.kind = ETCD_ROUND,
					   .round = action->site.round,
					   .write = action->site.write,
					   .record = action->site.record};

	etcd_client_run_timers(l, clock_boottime());
	l->cycle = request.round;
	l->sent = clock_boottime();
	if (l->process.fd < 0)
		fail_etcd_cycle(l, -ENOTCONN,
				*l->reply.text ? l->reply.text : "holdfast-etcd is not running");
	else if (send(l->process.fd, &request, sizeof request, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		fail_etcd_cycle(l, -errno, strerror(errno));
}

int etcd_client_set_failover_off(struct etcd_client_process *l, bool off, etcd_client_done_fn *done,
				 void *userdata)
{
	const struct etcd_round request = {.kind = ETCD_FAILOVER, .off = off};

	if (l->done)
		return -EBUSY;
	if (l->process.fd < 0)
		return -ENOTCONN;
	if (send(l->process.fd, &request, sizeof request, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return -errno;
	l->done = done;
	l->userdata = userdata;
	return 0;
}

const struct etcd_reply *etcd_client_last_reply(const struct etcd_client_process *l)
{
	return &l->reply;
}

/* ---- settings ---- */

static int send_current_settings(const struct etcd_client_process *l)
{
	struct etcd_settings settings = {.writer = l->writer};

	site_client_derive_etcd_secret(l->sites, config_get_paired_site(l->ctx->config),
				       settings.secret);
	return etcd_send_settings(l->process.fd, l->ctx->config, &settings);
}

static int on_helper_starting(void *userdata)
{
	return send_current_settings(userdata);
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	struct etcd_client_process *l = userdata;

	if (pause_us < PAUSE_MAX_US)
		context_log_event(l->ctx, EVENT_ETCD_HELPER_EXITED, pause_us, 0, errmsg);
	fail_etcd_cycle(l, -EPIPE, errmsg);
	finish_failover_setting(l, errmsg);
}

/* ---- life cycle ---- */

static bool is_etcd_needed(const struct etcd_client_process *l)
{
	return l->ctx->config->site.etcd && config_get_paired_site(l->ctx->config);
}

/*
 * Returns the deadline of the outstanding request. The deadline matters only if the helper hangs
 * and misses its own timeouts. The request then fails, and the core starts a new request.
 */
static ha_time cycle_timeout_at(const struct etcd_client_process *l)
{
	return l->cycle ? ha_time_add(l->sent, l->ctx->config->site.lease_us) : HA_TIME_NEVER;
}

ha_time etcd_client_deadline(const struct etcd_client_process *l)
{
	return is_etcd_needed(l)
		       ? ha_time_min(supervise_next_start_time(&l->process), cycle_timeout_at(l))
		       : HA_TIME_NEVER;
}

void etcd_client_run_timers(struct etcd_client_process *l, ha_time now)
{
	if (ha_time_reached(cycle_timeout_at(l), now))
		fail_etcd_cycle(l, -ETIMEDOUT, "holdfast-etcd does not respond");
	if (is_etcd_needed(l))
		supervise_start_if_due(&l->process, now);
}

void etcd_client_reload(struct etcd_client_process *l)
{
	if (l->process.fd >= 0 && (!is_etcd_needed(l) || send_current_settings(l) < 0))
		supervise_close_socket(&l->process);
}

int etcd_client_process_new(struct daemon_context *ctx, const struct site_client *sites,
			    struct etcd_client_process **ret)
{
	struct etcd_client_process *l = calloc(1, sizeof *l);

	if (!l)
		return -ENOMEM;
	if (getrandom(&l->writer, sizeof l->writer, 0) != (ssize_t)sizeof l->writer) {
		free(l);
		return -EIO;
	}
	l->writer >>= 2; /* the random writer ID must fit into a JSON integer */
	l->ctx = ctx;
	l->sites = sites;
	l->argv[0] = l->program;
	l->process = (struct supervised_helper){.ctx = ctx,
						.name = "etcd",
						.argv = l->argv,
						.pause_first_us = PAUSE_FIRST_US,
						.pause_max_us = PAUSE_MAX_US,
						.userdata = l,
						.on_starting = on_helper_starting,
						.on_message = on_helper_message,
						.on_exited = on_helper_exited,
						.fd = -1};
	*ret = l;
	if (program_find_executable(ETCD_PROGRAM, l->program) < 0 && ctx->config->site.etcd)
		ctx->warn(ctx, ETCD_PROGRAM " is not installed, so this site cannot become active");
	return 0;
}

struct etcd_client_process *etcd_client_process_free(struct etcd_client_process *l)
{
	if (!l)
		return NULL;
	supervise_close_socket(&l->process);
	free(l);
	return NULL;
}
