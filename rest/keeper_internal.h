/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_KEEPER_INTERNAL_H
#define HF_REST_KEEPER_INTERNAL_H

/*
 * Shared by keeper.c and its test.
 *
 *	fork ──> STARTING ──ready──> SERVING ──successor is ready, stop──> ENDING ──> gone
 *	            └──── stop ─────────────────────────────────────────────^
 *
 * Whoever goes without having been told to has died, and is followed by another one after a pause.
 */

#include "rest/keeper.h"
#include "rest/known.h"
#include "rest/settings.h"
#include "util/log.h"
#include "util/time.h"

#include <systemd/sd-event.h>

struct privsep_options {
	const char *config_path;
	int (*gateway)(const struct gateway_params *start);
	uint64_t ready_us; /* from the fork until a gateway serves */
	uint64_t drain_us; /* until it has ended what it had begun */
	/* Before one that died is followed: from the first, doubled each time, to the longest; from
	 * the first again once it has run for as long as the longest. */
	uint64_t backoff_min_us, backoff_max_us;
	uint64_t login_us;
};

#define LOCKOUT_KEY_SIZE 32 /* as long as what it makes */
#define PRIVSEP_SIGNALS	 3  /* TERM, INT, HUP */

enum gateway_state { GATEWAY_STARTING, GATEWAY_SERVING, GATEWAY_ENDING };

struct gateway_process {
	struct privsep *parent;
	struct gateway_process *next;
	enum gateway_state state;
	bool successor; /* made of keeper->successor, the settings of a reload */
	pid_t pid;
	int fd; /* our end */
	ha_time started;
	sd_event_source *requests, *child, *deadline;
};

struct login {
	struct privsep *parent;
	struct gateway_process *gateway; /* who asked; NULL: it has gone */
	uint32_t id;
	pid_t pid; /* 0: free */
	bool timed_out; /* and killed for it */
	/* what is counted if it was wrong */
	struct client_source source;
	uint64_t user;
	uint32_t guess;
	sd_event_source *child, *deadline;
};

struct privsep {
	const struct privsep_options *options;
	sd_event *event;
	struct settings *settings;  /* in force */
	struct settings *successor; /* of a reload, until their gateway is ready; else NULL */
	struct gateway_process *gateways;
	struct login logins[PRIVSEP_LOGINS_MAX];
	/* For all gateways: who guesses is counted on when another one begins, and
	 * when somebody else has logged in from his address. */
	struct lockout lockout;
	uint8_t lockout_key[LOCKOUT_KEY_SIZE];
	struct log_ratelimit malformed;
	sd_event_source *signals[PRIVSEP_SIGNALS], *restart;
	sd_event_source *certificate_timer; /* at the certificate, every day */
	uint64_t backoff_us;
	bool ready;  /* some gateway has served */
	bool reload; /* asked for while it could not be done */
	bool stopping;
};

int privsep_run_with_options(const struct privsep_options *options);
/* The caller wipes the question, the process that it is for its own copy. */
void privsep_start_login_check(struct gateway_process *g, struct login_request *request);
void privsep_detach_logins(struct privsep *k, const struct gateway_process *g); /* it has gone */

#endif
