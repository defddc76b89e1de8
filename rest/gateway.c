/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Startup, main loop and shutdown of the API server's unprivileged HTTP process. */
#include "rest/gateway.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>

int gateway_run_iteration(struct gateway *g, uint64_t timeout_us)
{
	int r = sd_event_prepare(g->event);

	if (r == 0) {
		gateway_unlock();
		r = sd_event_wait(g->event, timeout_us);
		gateway_lock();
	}
	return r > 0 ? sd_event_dispatch(g->event) : r;
}

/* ---- Timer ---- */

static int on_deadline_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct gateway *g = userdata;
	ha_time now = clock_boottime();

	auth_expire_pending_logins(g->auth, now);
	listener_expire_connections(g, now);
	if (g->draining && (g->n_connections == 0 || ha_time_reached(g->drain_until, now)))
		return sd_event_exit(g->event, 0);
	if (g->n_connections > 0 || g->draining)
		gateway_arm_timer(g);
	return 0;
}

/* ---- Shutdown ---- */

static int on_sigterm(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct gateway *g = userdata;

	if (g->draining)
		return 0;
	g->draining = true;
	g->drain_until = ha_time_add(clock_boottime(), DRAIN_US);
	listener_start_draining(g);
	if (g->n_connections == 0)
		return sd_event_exit(g->event, 0);
	gateway_arm_timer(g);
	return 0;
}

/* ---- Startup ---- */

static int setup_signal_handlers(struct gateway *g)
{
	sigset_t set;
	int r;

	(void)signal(SIGPIPE, SIG_IGN);
	/*
	 * Only the parent process handles SIGHUP and SIGINT, even if a terminal sends them to both
	 * processes.
	 */
	(void)signal(SIGHUP, SIG_IGN);
	(void)signal(SIGINT, SIG_IGN);
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	if (sigprocmask(SIG_BLOCK, &set, NULL) < 0)
		return -errno;
	r = sd_event_add_signal(g->event, NULL, SIGTERM, on_sigterm, g);
	return r;
}

int gateway_init(struct gateway *g, const struct gateway_params *start)
{
	static const struct http_calls calls = {.connection = listener_on_mhd_notify,
						.request = request_on_mhd_access,
						.completed = request_on_mhd_completed};
	int r;

	*g = (struct gateway){.config = start->config,
			      .parent_fd = start->parent_fd,
			      .certificate = start->certificate};
	memcpy(g->listen_fd, start->listen_fd, sizeof g->listen_fd);
	r = sd_event_new(&g->event);

	if (r >= 0)
		r = setup_signal_handlers(g);
	if (r >= 0)
		r = sd_event_add_time_relative(g->event, &g->tick, CLOCK_MONOTONIC, TICK_US, 0,
					       on_deadline_timer, g);
	if (r >= 0)
		r = auth_new(g, start->token_key, &g->auth);
	if (r >= 0)
		r = http_start_daemons(g, start, &calls);
	if (r >= 0)
		r = listener_start_accepting(g);
	return r;
}

/*
 * Tells the parent that this process is ready to serve. During a reload, the parent stops the old
 * HTTP process only after this message.
 */
static int notify_parent_ready(const struct gateway *g)
{
	const struct login_reply ready = {.id = 0};

	return send(g->parent_fd, &ready, sizeof ready, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

void gateway_cleanup(struct gateway *g)
{
	for (size_t i = 0; i < REST_PORTS; i++)
		g->accept[i] = sd_event_source_disable_unref(g->accept[i]);
	http_stop_daemons(g);
	g->auth = auth_free(g->auth);
	json_decref(g->tokens.list);
	live_cleanup(&g->live);
	status_cache_wait_for_refresh(&g->status);
	status_cache_cleanup(&g->status);
	json_decref(g->roles.json);
	sd_event_source_disable_unref(g->tick);
	sd_event_unref(g->event);
}

int gateway_main(const struct gateway_params *start)
{
	struct gateway g;
	int r, code = 1;

	/* Use one malloc arena, because per-thread arenas would retain a lot of freed memory. */
	(void)mallopt(M_ARENA_MAX, 1);
	r = gateway_init(&g, start);

	if (r >= 0)
		r = notify_parent_ready(&g);
	gateway_lock();
	while (r >= 0 && sd_event_get_state(g.event) != SD_EVENT_FINISHED)
		r = gateway_run_iteration(&g, UINT64_MAX);
	gateway_unlock();
	if (r >= 0)
		r = sd_event_get_exit_code(g.event, &code);
	if (r < 0)
		log_err("the API server is exiting: %s", strerror(-r));
	/*
	 * If connections remain, their threads may still be blocked, so the cleanup is left to
	 * process exit.
	 */
	if (g.n_connections == 0)
		gateway_cleanup(&g);
	return code;
}
