/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_PENDING_H
#define HF_AGENT_DAEMON_API_PENDING_H

/* State of calls that are answered later. A structure that is all zero is unused. */

#include "include/core.h"
#include "include/varlink.h"
#include "include/ipc/admin.h"
#include "include/ipc/manager.h"
#include "include/site_pairs.h"

/* ---- agent/daemon/api/command.c ---- */

#define COMMANDS_MAX 32

/* A command that the core has not answered yet. */
struct pending_command {
	struct command command;
	struct varlink_call *call; /* NULL: the client has disconnected */
	uint64_t token;		   /* 0: the slot is free */
	ha_time held_since;	   /* It awaits the gate (G120). Zero: the core has the command. */
};

/* ---- agent/daemon/api/fault_inject.c ---- */

#define INJECTIONS_MAX 4

/* An injected fault, which lasts as long as its client's connection. */
struct fault_injection {
	uint8_t undo;	/* enum request_kind that ends the fault; REQUEST_NONE: the slot is free */
	uint8_t target; /* index of the affected node */
	char monitor[NAME_SIZE]; /* name of the monitor, for REQUEST_MONITOR_UNFAIL */
	const void *client;	 /* NULL: the client has disconnected */
	uint64_t token;		 /* identifies the request that awaits the core's result; 0: none */
	/* core_get_request_revision() after the injection, to detect later commands; 0: unknown */
	uint64_t request_seq;
	bool undoing;	  /* the undo request has been submitted */
	ha_time retry_at; /* earliest time of the next undo attempt */
};

/* ---- agent/daemon/api/config_txn.c ---- */

#define UPLOAD_ID_MAX 64

/*
 * A configuration text that is being uploaded. Only one upload can be in progress, so a new upload
 * replaces the previous one.
 */
struct config_upload {
	char id[UPLOAD_ID_MAX + 1];
	char *text;
	size_t n;
};

/* Configuration calls that wait for the disk or the worker. */
#define CONFIG_CHECKS_MAX 4

/* A dry run (agent/daemon/api/config_check.c). The slot is free without `client` and `working`. */
struct config_check {
	const struct config_txn *txn;
	const void *client;
	struct varlink_call *call; /* NULL: no call is waiting */
	bool working;		   /* A job of the worker refers to this slot. */
	struct config_upload upload;
	json_t *reply;
};

struct config_calls {
	struct config_upload upload;
	struct varlink_call *checking, *preparing, *installing;
	char *unchecked;      /* the text that holdfast-work is validating; NULL: none */
	uint64_t base_hash;   /* hash of the configuration that `unchecked` is based on */
	bool from_admin;      /* the text comes from an administrator, not from a manager job */
	bool discards_missed; /* the parameter discard_missed that came with `unchecked` */
	/* connection of the client that is applying a configuration; NULL: none */
	const void *reserving_client;
	char reserved_by[NAME_SIZE]; /* the node on which the reserving client runs */
	/* ID of the only upload that is accepted during the reservation */
	char reserved_id[UPLOAD_ID_MAX + 1];
	json_t *prepared; /* the reply to send for the call in `preparing` */
};

/* ---- agent/daemon/api/fence_methods.c: clients that wait for a fence request ---- */

#define FENCE_CLIENTS_MAX 32

struct fence_client {
	struct varlink_call *call; /* NULL: the slot is free */
	bool confirms;		   /* a successful request confirms that the target node is off */
};

/* ---- volumes that are replicated to another site ---- */

/* The runtime state of a volume's replication to another site (a pair). */
struct pair_runtime {
	uint32_t id;		   /* ID of the local volume; 0: the slot is free */
	char uuid[SITE_UUID_SIZE]; /* identifies the site replication */
	uint8_t state;		   /* enum pair_state, from the newest event */
	/*
	 * wall-clock times at which the state last changed, and at which the replicas were last in
	 * sync
	 */
	uint64_t since_us, complete_us;
	bool consistent;   /* the local data is consistent, or can be made so */
	bool startup_done; /* the start-up wait for the other site is over (Y5) */
	/* replication source last logged: 0 none, 1 the other site, 2 this site */
	uint8_t last_source;
	/* when the other site stopped listing this replication; zero while it is listed */
	ha_time gone_since;
	/* The remaining fields are used only on the node that uses the volume. */
	/*
	 * `remote` is valid: it was received from the node that uses the volume at the other site
	 */
	bool has_remote;
	ha_time remote_at;
	struct pair_report remote_config;
	struct pair_remote_state remote;
	/* the other site is known to have written to its replica independently */
	bool remote_written;
	char last_snapshot[NAME_SIZE]; /* the last snapshot that was requested here */
	/* when `candidate` began to differ from `state`; zero while they are equal */
	ha_time candidate_since;
	uint8_t candidate; /* the observed state, which replaces `state` once it is stable */
};

/* ---- agent/daemon/site/pair_methods.c ---- */

/* A pending SiteComplete call, which uses the pairing key of another cluster. */
struct site_pairing {
	struct varlink_call *call; /* the waiting call; NULL if there is none */
	struct site_key key;
	json_t *notes;
	ha_time until;
};

/* ---- agent/daemon/site/role_methods.c ---- */

/* A pending call to promote this site, which waits for the other site to demote itself. */
struct remote_demotion {
	struct varlink_call *call; /* the waiting call; NULL if there is none */
	bool wait, accepts_loss;
	uint32_t term; /* the site term that the request applies to; 0: any term */
	bool sent;
	ha_time until;
};

/* ---- agent/daemon/api/steps.c ---- */

#define STEPS_MAX 8

struct step {
	uint32_t job;		   /* 0: the slot is free */
	const char *program;	   /* static name of the helper */
	int output;		   /* the memory file that receives the output */
	struct varlink_call *call; /* NULL: the client has disconnected */
};

/* ---- agent/daemon/api/script.c ---- */

#define SCRIPTS_MAX 4 /* maximum number of scripts that run at the same time */

struct script {
	uint32_t job; /* 0: the slot is free */
	char name[SCRIPT_NAME_MAX + 1];
	struct varlink_call *call; /* NULL: the client has disconnected */
};

#endif
