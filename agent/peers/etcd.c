/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/etcd.h"

#include "agent/peers/companion.h"
#include "agent/peers/sites.h"
#include "util/clock.h"
#include "util/program.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (200 * USEC_PER_MSEC)
#define PAUSE_MAX_US   (5 * USEC_PER_SEC)

struct etcd_link {
	struct host *host;
	const struct site_process *sites;
	char program[PATH_MAX]; /* "": it is not installed */
	uint64_t writer;
	char *argv[2];
	struct companion process;
	uint32_t round; /* not answered yet; 0: none */
	ha_time sent;
	struct etcd_reply reply; /* the newest */
	etcd_link_done *done;	 /* of who switches failover; NULL: nobody does */
	void *userdata;
};

/* ---- what is asked, and answered ---- */

static void tell_core(struct etcd_link *l, const struct etcd_reply *reply)
{
	const struct core_event event = {
		.type = CORE_EVENT_SITE_RECORD,
		.site_record = {.round = reply->round,
				.result = reply->result,
				.written = reply->written,
				.fails_over = reply->fails_over,
				.record = reply->record,
				.text = *reply->text ? reply->text : NULL}};

	l->round = 0;
	l->host->post(l->host, &event);
}

static void fail_round(struct etcd_link *l, int result, const char *why)
{
	struct etcd_reply reply = {.round = l->round, .result = result};

	(void)snprintf(reply.text, sizeof reply.text, "%s", why);
	memcpy(l->reply.text, reply.text, sizeof l->reply.text);
	l->reply.result = result;
	if (l->round)
		tell_core(l, &reply);
}

static void end_switch(struct etcd_link *l, const char *problem)
{
	etcd_link_done *done = l->done;

	l->done = NULL;
	if (done)
		done(l->userdata, problem);
}

static bool on_message(void *userdata)
{
	struct etcd_link *l = userdata;
	struct etcd_reply reply;
	ssize_t n = recv(l->process.fd, &reply, sizeof reply, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	reply.text[sizeof reply.text - 1] = '\0';
	if (n != (ssize_t)sizeof reply)
		return true;
	if (reply.kind == ETCD_FAILOVER) {
		end_switch(l, reply.result < 0 ? reply.text : NULL);
	} else if (l->round && reply.round == l->round) {
		l->reply = reply;
		tell_core(l, &reply);
	}
	l->host->turn(l->host);
	return true;
}

void etcd_link_round(struct etcd_link *l, const struct core_action *action)
{
	const struct etcd_round round = {.kind = ETCD_ROUND,
					 .round = action->site.round,
					 .write = action->site.write,
					 .record = action->site.record};

	etcd_link_dispatch(l, clock_boot());
	l->round = round.round;
	l->sent = clock_boot();
	if (l->process.fd < 0)
		fail_round(l, -ENOTCONN,
			   *l->reply.text ? l->reply.text
					  : "the process that asks it does not run");
	else if (send(l->process.fd, &round, sizeof round, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		fail_round(l, -errno, strerror(errno));
}

int etcd_link_set_off(struct etcd_link *l, bool off, etcd_link_done *done, void *userdata)
{
	const struct etcd_round round = {.kind = ETCD_FAILOVER, .off = off};

	if (l->done)
		return -EBUSY;
	if (l->process.fd < 0)
		return -ENOTCONN;
	if (send(l->process.fd, &round, sizeof round, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return -errno;
	l->done = done;
	l->userdata = userdata;
	return 0;
}

const struct etcd_reply *etcd_link_reply(const struct etcd_link *l)
{
	return &l->reply;
}

/* ---- settings ---- */

static int send_own(const struct etcd_link *l)
{
	struct etcd_settings settings = {.writer = l->writer};

	sites_record_secret(l->sites, config_partner(l->host->config), settings.secret);
	return etcd_send_settings(l->process.fd, l->host->config, &settings);
}

static int on_opened(void *userdata)
{
	return send_own(userdata);
}

static void on_ended(void *userdata, uint64_t pause_us, const char *why)
{
	struct etcd_link *l = userdata;

	if (pause_us < PAUSE_MAX_US)
		host_say(l->host, EVENT_ETCD_ENDED, pause_us, 0, why);
	fail_round(l, -EPIPE, why);
	end_switch(l, why);
}

/* ---- life cycle ---- */

static bool is_wanted(const struct etcd_link *l)
{
	return l->host->config->site.etcd && config_partner(l->host->config);
}

/* One that hangs beyond its own limits is as good as none: the core is told, and asks again. */
static ha_time late_at(const struct etcd_link *l)
{
	return l->round ? ha_time_add(l->sent, l->host->config->site.lease_us) : HA_TIME_NEVER;
}

ha_time etcd_link_deadline(const struct etcd_link *l)
{
	return is_wanted(l) ? ha_time_min(companion_deadline(&l->process), late_at(l))
			    : HA_TIME_NEVER;
}

void etcd_link_dispatch(struct etcd_link *l, ha_time now)
{
	if (ha_time_reached(late_at(l), now))
		fail_round(l, -ETIMEDOUT, "the process that asks it does not respond");
	if (is_wanted(l))
		companion_dispatch(&l->process, now);
}

void etcd_link_reload(struct etcd_link *l)
{
	if (l->process.fd >= 0 && (!is_wanted(l) || send_own(l) < 0))
		companion_close(&l->process);
}

int etcd_link_new(struct host *host, const struct site_process *sites, struct etcd_link **ret)
{
	struct etcd_link *l = calloc(1, sizeof *l);

	if (!l)
		return -ENOMEM;
	if (getrandom(&l->writer, sizeof l->writer, 0) != (ssize_t)sizeof l->writer) {
		free(l);
		return -EIO;
	}
	l->writer >>= 2; /* JSON has no larger integers */
	l->host = host;
	l->sites = sites;
	l->argv[0] = l->program;
	l->process = (struct companion){.host = host,
					.name = "etcd",
					.argv = l->argv,
					.pause_first_us = PAUSE_FIRST_US,
					.pause_max_us = PAUSE_MAX_US,
					.userdata = l,
					.opened = on_opened,
					.spoke = on_message,
					.ended = on_ended,
					.fd = -1};
	*ret = l;
	if (program_find(ETCD_PROGRAM, l->program) < 0 && host->config->site.etcd)
		host->warn(host, ETCD_PROGRAM " is not installed: this site can never be active");
	return 0;
}

struct etcd_link *etcd_link_free(struct etcd_link *l)
{
	if (!l)
		return NULL;
	companion_close(&l->process);
	free(l);
	return NULL;
}
