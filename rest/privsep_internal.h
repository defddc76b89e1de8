/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_PRIVSEP_INTERNAL_H
#define HF_REST_PRIVSEP_INTERNAL_H

/*
 * State of the privileged parent process, shared by rest/privsep.c and its test. Its unprivileged
 * child that serves HTTP is called the gateway process. A gateway that exits without being told to
 * is restarted after a delay. Each gateway goes through these states:
 *
 * fork --> STARTING --ready--> SERVING --successor ready, or stop--> ENDING --> exit
 *             `------------------ stop ------------------------------^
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
	uint64_t ready_us; /* Time within which a new gateway process must be ready to serve. */
	uint64_t drain_us; /* Time limit for a gateway to finish its open requests. */
	/*
	 * The restart delay starts at the minimum and doubles up to the maximum. It is reset once a
	 * gateway has run for as long as the maximum.
	 */
	uint64_t backoff_min_us, backoff_max_us;
	uint64_t login_us;
};

#define LOCKOUT_KEY_SIZE 32 /* Same size as the HMAC's output. */
#define PRIVSEP_SIGNALS	 3  /* Number of signals handled: SIGTERM, SIGINT and SIGHUP. */

enum gateway_state { GATEWAY_STARTING, GATEWAY_SERVING, GATEWAY_ENDING };

struct gateway_process {
	struct privsep *parent;
	struct gateway_process *next;
	enum gateway_state state;
	/* This process is to replace the running gateway, and uses the reloaded settings. */
	bool successor;
	pid_t pid;
	int fd; /* Our end of the socket pair. */
	ha_time started;
	sd_event_source *requests, *child, *deadline;
};

struct login {
	struct privsep *parent;
	struct gateway_process *gateway; /* The requesting gateway, or NULL if it has exited. */
	uint32_t id;
	pid_t pid;	/* PID of the process that checks the login, or 0 if the slot is free. */
	bool timed_out; /* The process was killed because it timed out. */
	/*
	 * The client address and the hashes of the user name and password. They are needed to count
	 * a failed login towards a lockout.
	 */
	struct client_source source;
	uint64_t user;
	uint32_t guess;
	sd_event_source *child, *deadline;
};

struct privsep {
	const struct privsep_options *options;
	sd_event *event;
	struct settings *settings; /* The active settings. */
	/* Reloaded settings whose gateway process is not ready yet, or NULL. */
	struct settings *successor;
	struct gateway_process *gateways;
	struct login logins[PRIVSEP_LOGINS_MAX];
	/*
	 * Counts of failed logins, kept here as well so that a lockout survives a restart of the
	 * HTTP process. These counts only expire; a successful login does not reset them.
	 */
	struct lockout lockout;
	uint8_t lockout_key[LOCKOUT_KEY_SIZE];
	struct log_ratelimit malformed;
	sd_event_source *signals[PRIVSEP_SIGNALS], *restart;
	sd_event_source *certificate_timer; /* Checks the certificate, at least daily. */
	sd_event_source *directory_watch;   /* On the directory of the cluster key. */
	uint64_t backoff_us;
	bool ready; /* At least one gateway has become ready. */
	/* A reload was requested during startup or another reload, and will run afterwards. */
	bool reload;
	bool stopping;
};

int privsep_run_with_options(const struct privsep_options *options);
/*
 * Forks a child process that checks a password for gateway `g`. The caller wipes `request`, and the
 * child wipes its own copy.
 */
void privsep_start_login_check(struct gateway_process *g, struct login_request *request);
/* Detaches the running login checks from gateway `g`, which has exited. */
void privsep_detach_logins_from_gateway(struct privsep *privsep, const struct gateway_process *g);

#endif
