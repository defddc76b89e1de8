/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_KEPT_H
#define HF_AGENT_API_KEPT_H

/* Calls that are answered later, with what is to be known of them until then. All zero: none. */

#include "include/core.h"
#include "include/ctl.h"
#include "include/site.h"

/* ---- command.c ---- */

#define COMMANDS_MAX 32
#define COMMAND_TEXT 160

struct command {
	struct request;
	struct ctl_call *call; /* NULL: a free place, or the client has gone */
	uint64_t token;	       /* 0: a free place */
	uint8_t from;	       /* where the group was */
	bool wait;
	bool accepted; /* and is being followed */
	ha_time accepted_at;
	uint8_t code;		     /* enum answer_code */
	char name[NAME_SIZE + 24];   /* what it is about: "group web", "the cluster" */
	ha_time stuck_since;	     /* a start has failed and nothing is going on; zero: not so */
	char progress[COMMAND_TEXT]; /* told last */
};

struct commands {
	uint64_t last_token;
	ha_time looked_at;
	struct command command[COMMANDS_MAX];
};

/* ---- trial.c ---- */

#define TRIALS_MAX 4

/* A fault that lasts as long as a connection. */
struct trial {
	uint8_t undo;	/* what ends it, an enum request_kind; REQUEST_NONE: a free place */
	uint8_t target; /* node */
	char monitor[NAME_SIZE]; /* of MONITOR_UNFAIL */
	const void *client;	 /* NULL: it has gone */
	uint64_t token;		 /* of the order that is not answered yet; 0: none */
	uint64_t order;		 /* core_newest() with the fault; 0: not known */
	bool ends;		 /* its undoing was ordered */
	ha_time at;		 /* not before */
};

/* ---- config.c ---- */

#define UPLOAD_ID_MAX 64

/* A text that is coming in. One at a time: who comes later takes the place. */
struct upload {
	char id[UPLOAD_ID_MAX + 1];
	char *text;
	size_t n;
};

/* A client that waits for the disk. */
struct ctl_config {
	struct upload upload;
	struct ctl_call *preparing, *installing;
	const void *reserving;		  /* the connection of whoever applies one; NULL: nobody */
	char reserved_by[NAME_SIZE];	  /* the node from which he does */
	char reserved[UPLOAD_ID_MAX + 1]; /* the only text that is taken meanwhile */
	json_t *prepared;		  /* what it will be told */
};

/* ---- fence.c: clients that wait for the end of an order ---- */

#define FENCE_CLIENTS_MAX 32

struct fence_client {
	struct ctl_call *call; /* NULL: a free place */
	bool confirms;	       /* its success is a proof */
};

/* ---- pair*.c ---- */

/* What another site tells of a pair of volumes. */
struct pair_told {
	char uuid[SITE_UUID_SIZE];
	char name[NAME_SIZE]; /* of the volume there */
	uint32_t id;
	uint64_t bytes;
	uint8_t mode; /* enum pair_mode */
	bool wait_when_cut;
	uint64_t changes; /* of `mode` and `wait_when_cut` */
	bool paused;	  /* there */
	bool waiting;	  /* its key is not used yet */
	bool serves;	  /* it is in use there */
	struct pair_term term;
	char refresh[NAME_SIZE], kept[NAME_SIZE]; /* as in struct pair_config; "": none */
	/* of the node that has the volume; 0: not known */
	uint64_t complete_us, behind; /* there is everything up to then; bytes missing */
};

/* What is known of a pair beside the configuration. */
struct pair_live {
	uint32_t id;			/* of the volume here; 0: free */
	char uuid[SITE_UUID_SIZE];	/* of the pair */
	uint8_t state;			/* enum pair_state, by the newest event */
	uint64_t since_us, complete_us; /* of the calendar */
	bool whole;			/* the data here are those of one moment, or can be */
	bool asked;			/* the other site may have been heard (rule Y5) */
	uint8_t served;			/* 1: there, 2: here, as was told last; 0: not yet */
	ha_time gone_since; /* the other site does not know it any more; ZERO: it does */
	/* on the node that has the volume */
	bool heard; /* `word`, from the one that has it there, at: */
	ha_time heard_at;
	struct pair_told told;
	struct pair_word word;
	bool written;	      /* word.alone is no mere possibility */
	char kept[NAME_SIZE]; /* a snapshot of this name has been ordered here */
	ha_time other_since;  /* it is in another state than `state` since then; ZERO: it is not */
	uint8_t other;	      /* which one */
};

/* A client that uses the key of a volume, until its site has told of it. */
#define PAIRINGS_MAX 8
struct pairing {
	struct ctl_call *call; /* NULL: free */
	json_t *parameters;
	ha_time until;
};

/* ---- site.c ---- */

#define SITE_QUESTION_SIZE 64

/* What this node hears of another cluster. */
struct site_heard {
	uint32_t id; /* of the site; 0: free */
	ha_time at;  /* HA_TIME_ZERO: never */
	uint64_t latency_us;
	char version[16];
	char problem[256]; /* why it cannot be reached */
	bool unknown;	   /* it answers, but does not know us */
	bool connected;	   /* by the newest event */
	ha_time change_at; /* when it may change what the configuration says of it */
	ha_time pairs_at;  /* when it has told of its pairs with us; ZERO: never */
	uint8_t n_pairs;
	char question[SITE_QUESTION_SIZE]; /* it needs our word: to be answered; "": no (Z12) */
	bool strange; /* a pair was not understood: the site may have another version */
	struct pair_told pairs[VOLUMES_MAX];
};

/* A client that uses the key of another cluster. */
struct site_pairing {
	struct ctl_call *call; /* NULL: there is none */
	struct site_key key;
	json_t *notes;
	ha_time until;
};

/* ---- active.c ---- */

/* A client that wants this site to be active: the other one is asked to give that away. */
struct role_order {
	struct ctl_call *call; /* NULL: there is none */
	json_t *parameters;
	uint32_t term; /* of the role that it is to change; 0: of any */
	bool said;
	ha_time until;
};

/* ---- script.c ---- */

#define SCRIPTS_MAX	4 /* at once */
#define SCRIPT_NAME_MAX 64

struct script {
	uint32_t job; /* 0: free */
	char name[SCRIPT_NAME_MAX + 1];
	struct ctl_call *call; /* NULL: its client has gone */
};

#endif
