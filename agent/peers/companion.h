/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_COMPANION_H
#define HF_AGENT_PEERS_COMPANION_H

/*
 * A program of ours that runs for as long as the agent does. Its standard input is one end of a
 * SOCK_SEQPACKET, and it ends when that does. If it ends by itself it is started again, after a
 * pause that grows with each time.
 */

#include "agent/host.h"

struct supervised_helper {
	/* from who has it */
	struct daemon_context *ctx;
	const char *name;  /* of its lines in the journal */
	char *const *argv; /* with its path, by program_find(); "": it is not installed */
	uint64_t pause_first_us, pause_max_us;
	void *userdata;
	/* `fd` is open, and the program about to start: it finds there what is sent now. -errno: it
	 * is started later. */
	int (*on_starting)(void *userdata);
	/* A message waits at `fd`. False: it is the end. NULL: the program never says anything. */
	bool (*on_message)(void *userdata);
	/* The process has ended, or could not be started. */
	void (*on_exited)(void *userdata, uint64_t pause_us, const char *why);

	int fd; /* our end; -1: it does not run, which is how it begins */

	/* private */
	sd_event_source *source;
	uint32_t job; /* 0: it does not run */
	ha_time started, start_at;
	uint64_t pause_us;
};

/* When the process is to be started, and its start. */
ha_time supervise_next_start_time(const struct supervised_helper *companion);
void supervise_start_if_due(struct supervised_helper *companion, ha_time now);
/* Closes our end: the program ends, and is started again unless the agent ends too. */
void supervise_close_socket(struct supervised_helper *companion);
/* Ends a program that may hang; it is started again. */
void supervise_terminate_helper(struct supervised_helper *companion);

#endif
