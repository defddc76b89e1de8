/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_PRIVSEP_INTERNAL_H
#define HF_REST_PRIVSEP_INTERNAL_H

/*
 * State of the privileged parent, shared by rest/privsep.c and its test. A gateway process goes
 * through these states:
 *
 *   fork --> STARTING --ready--> SERVING --successor ready, or stop--> ENDING --> exit
 *               `------------------ stop ------------------------------^
 *
 * A gateway that exits without being told to is restarted after a delay.
 */

#include "rest/privsep.h"
#include "rest/login_cache.h"
#include "rest/settings.h"
#include "lib/util/log.h"
#include "lib/util/time.h"

#include <systemd/sd-event.h>

struct privsep_options {
	const char *config_path;
	int (*gateway)(const struct gateway_params *start);
	uint64_t ready_us; /* Time limit from the fork until a gateway serves. */
	uint64_t drain_us; /* Time limit for a gateway to finish its open requests. */
	/*
	 * The restart delay starts at the minimum and doubles up to the maximum. It is reset once a
	 * gateway has run for as long as the maximum.
	 */
	uint64_t backoff_min_us, backoff_max_us;
	uint64_t login_us;
};

#define LOCKOUT_KEY_SIZE 32 /* Same size as the HMAC's output. */
#define PRIVSEP_SIGNALS	 3  /* TERM, INT, HUP */

enum gateway_state { GATEWAY_STARTING, GATEWAY_SERVING, GATEWAY_ENDING };

struct gateway_process {
	struct privsep *parent;
	struct gateway_process *next;
	enum gateway_state state;
	bool successor; /* The process was started with the settings of a pending reload. */
	pid_t pid;
	int fd; /* Our end of the socket pair. */
	ha_time started;
	sd_event_source *requests, *child, *deadline;
};

struct login {
	struct privsep *parent;
	struct gateway_process *gateway; /* The requesting gateway, or NULL if it has exited. */
	uint32_t id;
	pid_t pid;	/* 0 marks a free slot. */
	bool timed_out; /* The process was killed because it timed out. */
	/* Identifies the attempt for the lockout if the password is wrong. */
	struct client_source source;
	uint64_t user;
	uint32_t guess;
	sd_event_source *child, *deadline;
};

struct privsep {
	const struct privsep_options *options;
	sd_event *event;
	struct settings *settings; /* The active settings. */
	/* Settings of a reload until their gateway is ready; otherwise NULL. */
	struct settings *successor;
	struct gateway_process *gateways;
	struct login logins[PRIVSEP_LOGINS_MAX];
	/*
	 * Shared by all gateways, so that failure counts survive a gateway restart and another
	 * user's login from the same address.
	 */
	struct lockout lockout;
	uint8_t lockout_key[LOCKOUT_KEY_SIZE];
	struct log_ratelimit malformed;
	sd_event_source *signals[PRIVSEP_SIGNALS], *restart;
	sd_event_source *certificate_timer; /* Checks the certificate's expiry daily. */
	uint64_t backoff_us;
	bool ready;  /* At least one gateway has become ready. */
	bool reload; /* A reload was requested while none could be started. */
	bool stopping;
};

int privsep_run_with_options(const struct privsep_options *options);
/* Starts a login check. The caller wipes `request`, and the child process wipes its own copy. */
void privsep_start_login_check(struct gateway_process *g, struct login_request *request);
/* Called when gateway `g` has exited. */
void privsep_detach_logins(struct privsep *k, const struct gateway_process *g);

#endif
