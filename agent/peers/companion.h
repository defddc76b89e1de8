/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_COMPANION_H
#define HF_AGENT_PEERS_COMPANION_H

/*
 * A program of ours that runs for as long as the agent does. Its standard input is one end of a
 * SOCK_SEQPACKET, and it ends when that does. If it ends by itself it is started again, after a
 * pause that grows with each time.
 */

#include "agent/host.h"

struct companion {
	/* from who has it */
	struct host *host;
	const char *name;  /* of its lines in the journal */
	char *const *argv; /* with its path, by program_find(); "": it is not installed */
	uint64_t pause_first_us, pause_max_us;
	void *userdata;
	/* `fd` is open, and the program about to start: it finds there what is sent now. -errno: it
	 * is started later. */
	int (*opened)(void *userdata);
	/* A message waits at `fd`. False: it is the end. NULL: the program never says anything. */
	bool (*spoke)(void *userdata);
	/* The process has ended, or could not be started. */
	void (*ended)(void *userdata, uint64_t pause_us, const char *why);

	int fd; /* our end; -1: it does not run, which is how it begins */

	/* private */
	sd_event_source *source;
	uint32_t job; /* 0: it does not run */
	ha_time started, start_at;
	uint64_t pause_us;
};

/* When the process is to be started, and its start. */
ha_time companion_deadline(const struct companion *companion);
void companion_dispatch(struct companion *companion, ha_time now);
/* Closes our end: the program ends, and is started again unless the agent ends too. */
void companion_close(struct companion *companion);
/* Ends a program that may hang; it is started again. */
void companion_end(struct companion *companion);

#endif
