/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_SUPERVISE_H
#define HF_AGENT_DAEMON_SUPERVISE_H

/*
 * Supervises a helper program that runs for as long as the daemon does. The helper's standard input
 * is a SOCK_SEQPACKET socket, and the helper exits when the daemon closes the other end. A helper
 * that exits unexpectedly is restarted with exponential backoff.
 */

#include "agent/daemon/context.h"

struct supervised_helper {
	/* The following fields are set by the caller. */
	struct daemon_context *ctx;
	const char *name; /* the helper's name in the journal */
	/*
	 * argv[0] is the path from program_find_executable(), or "" if the program is not installed
	 */
	char *const *argv;
	uint64_t pause_first_us, pause_max_us;
	void *userdata;
	/*
	 * Called when `fd` is open and the program is about to start. The program will receive
	 * anything that is sent on `fd` now. Returning -errno postpones the start.
	 */
	int (*on_starting)(void *userdata);
	/*
	 * Called when `fd` is readable. Returns false at end of input. NULL if the program never
	 * sends anything.
	 */
	bool (*on_message)(void *userdata);
	/* Called when the process has exited or could not be started. */
	void (*on_exited)(void *userdata, uint64_t pause_us, const char *why);

	/* the daemon's end of the socket; -1 initially and while the helper is not running */
	int fd;

	/* The remaining fields are private to agent/daemon/supervise.c. */
	sd_event_source *source;
	uint32_t job; /* ID of the helper's process job; 0: not running */
	ha_time started, start_at;
	uint64_t pause_us;
};

/*
 * supervise_next_start_time() returns when the process is due to start, and
 * supervise_start_if_due() starts it then.
 */
ha_time supervise_next_start_time(const struct supervised_helper *helper);
void supervise_start_if_due(struct supervised_helper *helper, ha_time now);
/*
 * Closes the daemon's end of the socket. The helper then exits, and is restarted unless the daemon
 * exits too.
 */
void supervise_close_socket(struct supervised_helper *helper);
/*
 * Terminates the helper with a signal, so that even a hung helper exits. The helper is restarted
 * afterwards.
 */
void supervise_terminate_helper(struct supervised_helper *helper);

#endif
