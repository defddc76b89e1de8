/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_SUPERVISE_H
#define HF_AGENT_DAEMON_SUPERVISE_H

/*
 * Supervises a helper program that runs for as long as the daemon does. Its standard input is one
 * end of a SOCK_SEQPACKET socket pair, and it exits when that is closed. If it exits by itself, it
 * is restarted with exponential backoff.
 */

#include "agent/daemon/context.h"

struct supervised_helper {
	/* Set by the owner. */
	struct daemon_context *ctx;
	const char *name; /* its name in the journal */
	/* argv[0] is the path from program_find_executable(); "": not installed */
	char *const *argv;
	uint64_t pause_first_us, pause_max_us;
	void *userdata;
	/*
	 * Called when `fd` is open and the program is about to start; it will receive anything sent
	 * now. Returning -errno postpones the start.
	 */
	int (*on_starting)(void *userdata);
	/*
	 * Called when `fd` is readable. Returns false at end of input. NULL if the program never
	 * sends anything.
	 */
	bool (*on_message)(void *userdata);
	/* Called when the process has exited or could not be started. */
	void (*on_exited)(void *userdata, uint64_t pause_us, const char *why);

	int fd; /* our end of the socket; -1 while it is not running, also initially */

	/* Private. */
	sd_event_source *source;
	uint32_t job; /* 0: not running */
	ha_time started, start_at;
	uint64_t pause_us;
};

/*
 * supervise_next_start_time() returns when the process is due to start, and
 * supervise_start_if_due() starts it then.
 */
ha_time supervise_next_start_time(const struct supervised_helper *helper);
void supervise_start_if_due(struct supervised_helper *helper, ha_time now);
/* Closes our end. The program exits, and is restarted unless the daemon exits too. */
void supervise_close_socket(struct supervised_helper *helper);
/* Terminates a program that may hang. It is restarted. */
void supervise_terminate_helper(struct supervised_helper *helper);

#endif
