/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The privileged half: which gateway runs when, and with which settings. */
#include "rest/keeper_internal.h"

#include "rest/listen.h"
#include "util/clock.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <systemd/sd-daemon.h>

static void reload(struct keeper *k);
static void start_again(struct keeper *k);

#define DAY_US (24 * 3600 * USEC_PER_SEC)

int keeper_arm(struct keeper *k, sd_event_source **source, uint64_t us,
	       sd_event_time_handler_t handler, void *userdata)
{
	*source = sd_event_source_disable_unref(*source);
	return sd_event_add_time_relative(k->event, source, CLOCK_BOOTTIME, us, USEC_PER_MSEC,
					  handler, userdata);
}

static void tell_serving(const struct keeper *k)
{
	const struct rest_config *config = k->settings->config;
	char name[LISTEN_NAME_SIZE];

	(void)sd_notifyf(0, "READY=1\nSTATUS=Serving %s on %s", config->https ? "https" : "http",
			 listen_name(config, config->port, name));
}

static bool has_gateway(const struct keeper *k)
{
	for (const struct gateway_process *g = k->gateways; g; g = g->next)
		if (g->state != GATEWAY_ENDING)
			return true;
	return false;
}

/* ---- reload ---- */

static void reload_done(struct keeper *k)
{
	k->successor = settings_free(k->successor);
	tell_serving(k);
	if (k->reload)
		reload(k);
}

static void reload(struct keeper *k)
{
	int r;

	k->reload = !k->ready || k->successor;
	if (k->reload || k->stopping)
		return;
	(void)sd_notify(0, "RELOADING=1\nSTATUS=Reading the settings");
	r = settings_load(k->options->config_path, k->settings, &k->successor);
	if (r >= 0)
		r = keeper_start_gateway(k, k->successor);
	if (r >= 0)
		return;
	log_err("cannot reload: the old settings stay in use (%s)", strerror(-r));
	reload_done(k);
}

/* ---- gateways come and go ---- */

static void take_over(struct keeper *k, struct gateway_process *successor)
{
	for (struct gateway_process *g = k->gateways; g; g = g->next)
		if (g != successor)
			keeper_end_gateway(g);
	(void)settings_free(k->settings);
	k->settings = TAKE_PTR(k->successor);
	successor->successor = false;
}

void keeper_gateway_ready(struct gateway_process *g)
{
	struct keeper *k = g->keeper;
	char name[LISTEN_NAME_SIZE];

	g->state = GATEWAY_SERVING;
	g->deadline = sd_event_source_disable_unref(g->deadline);
	k->restart = sd_event_source_disable_unref(k->restart);
	if (g->successor)
		take_over(k, g);
	keeper_hear_gateway(g);
	log_info("serving %s on %s", k->settings->config->https ? "https" : "http",
		 listen_name(k->settings->config, k->settings->config->port, name));
	k->ready = true;
	reload_done(k);
}

/* A gateway may run for months. */
static int on_day(sd_event_source *, uint64_t, void *userdata)
{
	struct keeper *k = userdata;

	certificate_look(k->settings->config, &k->settings->certificate);
	return keeper_arm(k, &k->look, DAY_US, on_day, k);
}

static int on_restart(sd_event_source *, uint64_t, void *userdata)
{
	struct keeper *k = userdata;
	int r;

	k->restart = sd_event_source_disable_unref(k->restart);
	r = has_gateway(k) ? 0 : keeper_start_gateway(k, k->settings);
	if (r < 0) {
		log_err("cannot start a gateway: %s", strerror(-r));
		start_again(k);
	}
	return 0;
}

static void start_again(struct keeper *k)
{
	const struct keeper_options *o = k->options;

	if (k->pause_us == 0)
		k->pause_us = o->pause_first_us;
	else
		k->pause_us = 2 * k->pause_us < o->pause_max_us ? 2 * k->pause_us : o->pause_max_us;
	(void)sd_notify(0, "STATUS=The gateway has ended and is being restarted");
	if (keeper_arm(k, &k->restart, k->pause_us, on_restart, k) < 0)
		(void)sd_event_exit(k->event, EXIT_FAILURE);
}

static void tell_death(const struct gateway_process *was, int code)
{
	const char *when = was->state == GATEWAY_STARTING ? " before it was ready" : "";

	if (code > 128)
		log_err("gateway %d was ended by signal %d (%s)%s", (int)was->pid, code - 128,
			strsignal(code - 128), when);
	else
		log_err("gateway %d has ended with status %d%s", (int)was->pid, code, when);
}

void keeper_gateway_gone(struct keeper *k, const struct gateway_process *was, int code)
{
	if (was->state != GATEWAY_ENDING)
		tell_death(was, code);
	if (k->stopping) {
		if (!k->gateways)
			(void)sd_event_exit(k->event, EXIT_SUCCESS);
		return;
	}
	if (!k->ready) { /* the service manager shall know that it does not work */
		(void)sd_event_exit(k->event, code > 0 && code < 128 ? code : EXIT_FAILURE);
		return;
	}
	if (was->successor) {
		log_err("cannot reload: the old settings stay in use. To see why: "
			"holdfast-rest --check");
		reload_done(k);
	}
	if (ha_time_since(clock_boot(), was->started) >= k->options->pause_max_us)
		k->pause_us = 0;
	if (!has_gateway(k) && !k->restart)
		start_again(k);
}

/* ---- signals ---- */

static int on_reload(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	reload(userdata);
	return 0;
}

/* A socket listens as long as anybody has it; the gateway closes its own. */
static void stop_listening(struct settings *settings)
{
	for (size_t i = 0; settings && i < REST_PORTS; i++)
		if (settings->listen_fd[i] >= 0)
			(void)close(TAKE_FD(settings->listen_fd[i]));
}

/* Who says it twice does not want to wait. */
static int on_stop(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	struct keeper *k = userdata;

	if (!k->stopping)
		(void)sd_notify(0, "STOPPING=1\nSTATUS=Finishing open requests");
	for (struct gateway_process *g = k->gateways; g; g = g->next) {
		if (k->stopping)
			(void)kill(g->pid, SIGKILL);
		keeper_end_gateway(g);
	}
	k->stopping = true;
	stop_listening(k->settings);
	stop_listening(k->successor);
	k->restart = sd_event_source_disable_unref(k->restart);
	return k->gateways ? 0 : sd_event_exit(k->event, EXIT_SUCCESS);
}

static int watch_signals(struct keeper *k)
{
	static const struct {
		int signal;
		sd_event_signal_handler_t handler;
	} handlers[KEEPER_SIGNALS] = {{SIGTERM, on_stop}, {SIGINT, on_stop}, {SIGHUP, on_reload}};
	sigset_t blocked;
	int r = 0;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)sigemptyset(&blocked);
	(void)sigaddset(&blocked, SIGCHLD);
	for (size_t i = 0; i < KEEPER_SIGNALS; i++)
		(void)sigaddset(&blocked, handlers[i].signal);
	if (sigprocmask(SIG_BLOCK, &blocked, NULL) < 0)
		return -errno;
	for (size_t i = 0; i < KEEPER_SIGNALS && r >= 0; i++)
		r = sd_event_add_signal(k->event, &k->signals[i], handlers[i].signal,
					handlers[i].handler, k);
	return r;
}

/* ---- from beginning to end ---- */

static int run(struct keeper *k)
{
	/* Not the default one: a gateway asks for that, and must not get ours. */
	int r = sd_event_new(&k->event);

	if (r >= 0)
		r = watch_signals(k);
	if (r >= 0)
		r = keeper_start_gateway(k, k->settings);
	if (r >= 0)
		r = keeper_arm(k, &k->look, DAY_US, on_day, k);
	if (r >= 0)
		r = sd_event_loop(k->event);
	if (r < 0)
		log_err("ends: %s", strerror(-r));
	return r < 0 ? EXIT_FAILURE : r;
}

static void release(struct keeper *k)
{
	for (struct gateway_process *g = k->gateways, *next; g; g = next) { /* after an error */
		next = g->next;
		(void)kill(g->pid, SIGKILL);
		sd_event_source_disable_unref(g->questions);
		sd_event_source_disable_unref(g->child);
		sd_event_source_disable_unref(g->deadline);
		(void)waitpid(g->pid, NULL, 0);
		(void)close(g->fd);
		free(g);
	}
	logins_kill(k);
	for (size_t i = 0; i < KEEPER_SIGNALS; i++)
		sd_event_source_disable_unref(k->signals[i]);
	sd_event_source_disable_unref(k->restart);
	sd_event_source_disable_unref(k->look);
	sd_event_unref(k->event);
	(void)settings_free(k->settings);
	(void)settings_free(k->successor);
}

int keeper_run_with(const struct keeper_options *options)
{
	struct keeper k = {.options = options};
	int r, code;

	if (geteuid() != 0) {
		log_err("only root can ask about users and read the key of the certificate");
		return EX_NOPERM;
	}
	if (getrandom(k.lockout_key, sizeof k.lockout_key, 0) != sizeof k.lockout_key)
		return EX_OSERR;
	r = settings_load(options->config_path, NULL, &k.settings);
	if (r < 0)
		return settings_exit_code(r);
	code = run(&k);
	release(&k);
	return code;
}

int keeper_run(const char *config_path, int (*gateway)(const struct gateway_start *start))
{
	const struct keeper_options options = {
		.config_path = config_path,
		.gateway = gateway,
		.ready_us = 30 * USEC_PER_SEC,
		.drain_us = 35 * USEC_PER_SEC, /* the gateway cuts off after 30 s itself */
		.pause_first_us = USEC_PER_SEC,
		.pause_max_us = 60 * USEC_PER_SEC,
		.login_us = KEEPER_LOGIN_US,
	};

	return keeper_run_with(&options);
}
