/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_KEPT_H
#define HF_AGENT_API_KEPT_H

/* Calls that are answered later, with what is to be known of them until then. All zero: none. */

#include "include/core.h"
#include "include/ctl.h"
#include "include/manager.h"
#include "include/pairs.h"

/* ---- command.c ---- */

#define COMMANDS_MAX 32

/* A command that the core has not answered yet. */
struct pending_command {
	struct command command;
	struct varlink_call *call; /* NULL: the client has gone */
	uint64_t token;	       /* 0: a free place */
};

/* ---- trial.c ---- */

#define INJECTIONS_MAX 4

/* A fault that lasts as long as a connection. */
struct fault_injection {
	uint8_t undo;	/* what ends it, an enum request_kind; REQUEST_NONE: a free place */
	uint8_t target; /* node */
	char monitor[NAME_SIZE]; /* of MONITOR_UNFAIL */
	const void *client;	 /* NULL: it has gone */
	uint64_t token;		 /* of the order that is not answered yet; 0: none */
	uint64_t request_seq;		 /* core_newest() with the fault; 0: not known */
	bool undoing;		 /* its undoing was ordered */
	ha_time retry_at;		 /* not before */
};

/* ---- config.c ---- */

#define UPLOAD_ID_MAX 64

/* A text that is coming in. One at a time: who comes later takes the place. */
struct config_upload {
	char id[UPLOAD_ID_MAX + 1];
	char *text;
	size_t n;
};

/* A client that waits for the disk. */
struct config_calls {
	struct config_upload upload;
	struct varlink_call *checking, *preparing, *installing;
	char *unchecked;	     /* the text that holdfast-work checks; NULL: none */
	uint64_t base_hash;	     /* the hash of what was in force when that text was made */
	bool from_admin;		     /* that text is a file, not an order */
	const void *reserving_client;	     /* the connection of whoever applies one; NULL: nobody */
	char reserved_by[NAME_SIZE]; /* the node from which he does */
	char reserved_id[UPLOAD_ID_MAX + 1]; /* the only text that is taken meanwhile */
	json_t *prepared;		  /* what it will be told */
};

/* ---- fence.c: clients that wait for the end of an order ---- */

#define FENCE_CLIENTS_MAX 32

struct fence_client {
	struct varlink_call *call; /* NULL: a free place */
	bool confirms;	       /* its success is a proof */
};

/* ---- pair*.c ---- */

/* What is known of a pair beside the configuration. */
struct pair_runtime {
	uint32_t id;			/* of the volume here; 0: free */
	char uuid[SITE_UUID_SIZE];	/* of the pair */
	uint8_t state;			/* enum pair_state, by the newest event */
	uint64_t since_us, complete_us; /* of the calendar */
	bool consistent;			/* the data here are those of one moment, or can be */
	bool startup_done;			/* the other site may have been heard (rule Y5) */
	uint8_t last_source;			/* 1: there, 2: here, as was told last; 0: not yet */
	ha_time gone_since; /* the other site does not know it any more; ZERO: it does */
	/* on the node that has the volume */
	bool has_remote; /* `word`, from the one that has it there, at: */
	ha_time remote_at;
	struct pair_report remote_config;
	struct pair_remote_state remote;
	bool remote_written;	      /* word.alone is no mere possibility */
	char last_snapshot[NAME_SIZE]; /* a snapshot of this name has been ordered here */
	ha_time candidate_since;  /* it is in another state than `state` since then; ZERO: it is not */
	uint8_t candidate;	      /* which one */
};

/* ---- site.c ---- */

/* A client that uses the key of another cluster. */
struct site_pairing {
	struct varlink_call *call; /* NULL: there is none */
	struct site_key key;
	json_t *notes;
	ha_time until;
};

/* ---- active.c ---- */

/* A client that wants this site to be active: the other one is asked to give that away. */
struct remote_demotion {
	struct varlink_call *call; /* NULL: there is none */
	bool wait, accepts_loss;
	uint32_t term; /* of the role that it is to change; 0: of any */
	bool sent;
	ha_time until;
};

/* ---- script.c ---- */

#define SCRIPTS_MAX	4 /* at once */
#define SCRIPT_NAME_MAX 64

struct script {
	uint32_t job; /* 0: free */
	char name[SCRIPT_NAME_MAX + 1];
	struct varlink_call *call; /* NULL: its client has gone */
};

#endif
