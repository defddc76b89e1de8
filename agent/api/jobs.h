/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_JOBS_H
#define HF_AGENT_API_JOBS_H

/*
 * Orders that go on without who gave them (docs/volumes.md, H1): every node knows them all by their
 * events, and how far they are by the state of the cluster. So any node answers for them, also when
 * the one that was asked has gone.
 */

#include "agent/api/internal.h"

struct order;

enum job_state { JOB_RUNNING, JOB_SUCCEEDED, JOB_FAILED, JOB_STATE_COUNT_ };

struct job {
	uint64_t number; /* of its first event at the node that was asked x NODES_MAX + that node */
	uint8_t kind;	 /* enum job_kind */
	uint8_t state;	 /* enum job_state */
	uint8_t percent;
	uint32_t id;	/* of the volume or site */
	uint64_t value; /* as in struct order */
	uint64_t uid;
	uint64_t life;	      /* incarnation of the node that was asked */
	bool reached;	      /* an event says so */
	bool past;	      /* it began before this process */
	char from[NAME_SIZE]; /* node of the user */
	char object[EVENT_TEXT_SIZE];
	char message[EVENT_TEXT_SIZE]; /* why it has failed */
	uint64_t began_wall_us, ended_wall_us;
};

/* How far it is now, by the state of the cluster: JOB_FAILED with the reason. */
typedef enum job_state job_look(struct api *api, const struct job *job, uint8_t *ret_percent,
				char why[static EVENT_TEXT_SIZE]);
job_look volume_job_look, move_job_look, pair_job_look;

struct jobs;
/* Reads from the store's events which jobs there are, and how pairs of volumes stand. */
_must_check_ int jobs_open(struct api *api, struct jobs **ret);
struct jobs *jobs_close(struct jobs *jobs);
void jobs_heard(struct jobs *jobs, const struct event *event, const struct event_record *record);
/* Begins a job for `order`, and returns its number. */
uint64_t jobs_begin(struct api *api, const struct order *order);
/* Ends a job: failed for the reason `why`, or done if that is NULL. */
void jobs_end(struct api *api, uint64_t number, const char *why);
/* Ends those that are done or cannot be, and replies to who waits for them. */
void jobs_progress(struct jobs *jobs, ha_time now);
/* The client has gone. False: it waits for none. */
bool jobs_gone(struct jobs *jobs, const struct ctl_call *call);

#endif
