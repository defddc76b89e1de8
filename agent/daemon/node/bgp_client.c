/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's side of holdfast-bgp (docs/design/bgp.md). */
#include "agent/daemon/node/bgp_client.h"

#include "agent/daemon/supervise.h"
#include "include/ipc/bgp.h"
#include "lib/util/clock.h"
#include "lib/util/errmsg.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (100 * USEC_PER_MSEC)
#define PAUSE_MAX_US   (5 * USEC_PER_SEC)
/* This exceeds the time that the helper can spend waiting for hung routing daemons. */
#define SILENCE_LIMIT_US (BGP_REPORT_INTERVAL_US + 13 * USEC_PER_SEC)
#define REPORTS_PER_READ 64

struct bgp_client {
	struct daemon_context *ctx;
	struct bpf_datapath *bpf;
	ha_time *check_at;
	struct supervised_helper process;
	char program[PATH_MAX], run_directory[PATH_MAX];
	char *argv[4];
	struct bgp_settings settings;
	bool has_report;
	struct bgp_report report;
	ha_time report_due; /* the helper is restarted if it has not reported by then */
	char failure[EVENT_TEXT_SIZE];
};

static void collect_settings(struct bgp_client *c)
{
	const struct config *config = c->ctx->config;
	struct bgp_addresses *routed = &c->settings.routed;

	c->settings.realtime = config->realtime;
	routed->n = 0;
	for (uint16_t i = 0; i < config->n_resources && routed->n < NET_FIPS_MAX; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;
		const struct group_config *group = &config->groups[config->resources[i].group];

		if (fip && fip->routed && memchr(group->nodes, c->ctx->self, group->n_nodes))
			routed->list[routed->n++] = net_ip_from(fip->family, &fip->address);
	}
}

static int send_settings(void *userdata)
{
	struct bgp_client *c = userdata;
	int fd = datapath_share_lease(c->bpf);

	c->report_due = ha_time_add(clock_boottime(), SILENCE_LIMIT_US);
	return fd < 0 ? fd
		      : file_send_with_fds(c->process.fd, &c->settings, sizeof c->settings,
					   (struct passed_fds){1, {fd}});
}

static void store_report(struct bgp_client *c, const struct bgp_report *report)
{
	const ha_time now = clock_boottime();

	if (!c->has_report || c->failure[0] || !bgp_report_equal(report, &c->report))
		*c->check_at = now;
	c->report = *report;
	c->has_report = true;
	c->failure[0] = '\0';
	c->report_due = ha_time_add(now, ha_time_scale(SILENCE_LIMIT_US, c->ctx->timeout_ratio));
}

/* Reads all queued reports, because only the last one is current. Returns false at end of input. */
static bool receive_reports(struct bgp_client *c)
{
	for (int i = 0; i < REPORTS_PER_READ; i++) {
		struct bgp_report report;
		ssize_t n = recv(c->process.fd, &report, sizeof report, MSG_DONTWAIT | MSG_TRUNC);

		if (n != sizeof report)
			return n < 0 && errno == EAGAIN;
		store_report(c, &report);
	}
	return true;
}

static bool on_helper_message(void *userdata)
{
	struct bgp_client *c = userdata;
	bool open = receive_reports(c);

	if (ha_time_reached(*c->check_at, clock_boottime()))
		c->ctx->run_iteration(c->ctx);
	return open;
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *why)
{
	struct bgp_client *c = userdata;

	c->report_due = HA_TIME_NEVER;
	if (c->settings.routed.n == 0)
		return;
	if (pause_us < PAUSE_MAX_US)
		log_warning(BGP_PROGRAM " exited (%s). Restarting it", why);
	(void)snprintf(c->failure, sizeof c->failure, BGP_PROGRAM " exited: %s", why);
	*c->check_at = clock_boottime();
}

int bgp_client_new(struct daemon_context *ctx, struct bpf_datapath *bpf, ha_time *check_at,
		   struct bgp_client **ret)
{
	struct bgp_client *c = calloc(1, sizeof *c);

	if (!c)
		return -ENOMEM;
	c->ctx = ctx;
	c->bpf = bpf;
	c->check_at = check_at;
	c->report_due = HA_TIME_NEVER;
	c->argv[0] = c->program;
	c->argv[1] = (char *)"watch";
	c->argv[2] = c->run_directory;
	c->process = (struct supervised_helper){.ctx = ctx,
						.name = "bgp",
						.argv = c->argv,
						.pause_first_us = PAUSE_FIRST_US,
						.pause_max_us = PAUSE_MAX_US,
						.userdata = c,
						.on_starting = send_settings,
						.on_message = on_helper_message,
						.on_exited = on_helper_exited,
						.fd = -1};
	(void)snprintf(c->run_directory, sizeof c->run_directory, "%s", ctx->config->run_directory);
	if (program_find_executable(BGP_PROGRAM, c->program) < 0) {
		c->program[0] = '\0';
		(void)snprintf(c->failure, sizeof c->failure, BGP_PROGRAM " is not installed");
	}
	collect_settings(c);
	*ret = c;
	return 0;
}

struct bgp_client *bgp_client_free(struct bgp_client *c)
{
	if (!c)
		return NULL;
	supervise_close_socket(&c->process);
	free(c);
	return NULL;
}

ha_time bgp_client_deadline(const struct bgp_client *c)
{
	if (c->settings.routed.n == 0)
		return HA_TIME_NEVER;
	return ha_time_min(c->report_due, supervise_next_start_time(&c->process));
}

void bgp_client_run_timers(struct bgp_client *c, ha_time now)
{
	if (!ha_time_reached(bgp_client_deadline(c), now))
		return;
	supervise_start_if_due(&c->process, now);
	/* The daemon itself may have been stalled, with reports waiting in the socket. */
	if (c->process.fd >= 0)
		(void)receive_reports(c);
	if (ha_time_reached(c->report_due, now)) {
		c->report_due = HA_TIME_NEVER;
		supervise_terminate_helper(&c->process);
	}
}

void bgp_client_reload(struct bgp_client *c)
{
	collect_settings(c);
	if (c->settings.routed.n == 0) {
		c->has_report = false;
		c->report.frozen = false;
		supervise_close_socket(&c->process);
	} else if (c->process.fd >= 0 && send_settings(c) < 0) {
		supervise_terminate_helper(&c->process);
	}
}

/*
 * Returns whether the group was unreachable on this node before the daemon's hot restart. That
 * result stands until the first report, or the restart would attract the group.
 */
static bool was_unreachable(const struct daemon_context *ctx, uint16_t group)
{
	struct core_group_info info;

	core_get_group_info(ctx->core, group, clock_boottime(), &info);
	return info.local_unmet_prereq == PREREQ_NO_LINK;
}

int bgp_client_check_address(const struct bgp_client *c, const struct resource_config *resource,
			     bool here, char ret_text[static NET_TEXT_SIZE])
{
	const struct net_ip ip = net_ip_from(resource->fip->family, &resource->fip->address);
	const char *problem = c->report.problem[bgp_family_from_af(ip.family)];
	char text[NET_IP_STRLEN];

	if (!c->has_report)
		return was_unreachable(c->ctx, resource->group)
			       ? set_errmsg(ret_text, NET_TEXT_SIZE, -ENETDOWN,
					    "the state of the BGP sessions is not known yet")
			       : 0;
	if (problem[0])
		return set_errmsg(ret_text, NET_TEXT_SIZE, -ENETDOWN, "%.*s", NET_TEXT_SIZE - 1,
				  problem);
	if (bgp_addresses_contain(&c->report.unannounced, &ip))
		return set_errmsg(ret_text, NET_TEXT_SIZE, -EADDRNOTAVAIL,
				  "no BGP session announces %s; check the export filter",
				  net_ip_format(text, &ip));
	/* This result hides the less severe report of the stale route, so it names that too. */
	if (c->report.frozen && !here && bgp_addresses_contain(&c->report.stale, &ip))
		return set_errmsg(ret_text, NET_TEXT_SIZE, -ENETDOWN,
				  "restart FRR: it still attracts the traffic for %s",
				  net_ip_format(text, &ip));
	/* The owner's route still works. Moving the group away would turn it into a black hole. */
	if (c->report.frozen && !here)
		return set_errmsg(ret_text, NET_TEXT_SIZE, -ENETDOWN, BGP_FROZEN_TEXT);
	return 0;
}

bool bgp_client_has_stale_route(const struct bgp_client *c, const struct net_fip_config *fip,
				char ret_text[static EVENT_TEXT_SIZE])
{
	const struct net_ip ip = net_ip_from(fip->family, &fip->address);
	char text[NET_IP_STRLEN];

	if (!c->has_report || !bgp_addresses_contain(&c->report.stale, &ip))
		return false;
	(void)snprintf(ret_text, EVENT_TEXT_SIZE,
		       "BGP announces %s from a node that does not hold it",
		       net_ip_format(text, &ip));
	return true;
}

const char *bgp_client_get_failure(const struct bgp_client *c)
{
	return c->failure[0] ? c->failure : c->report.frozen ? BGP_FROZEN_TEXT : NULL;
}
