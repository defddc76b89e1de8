/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_POSTGRES_H
#define HF_INCLUDE_POSTGRES_H

/*
 * A PostgreSQL with a synchronous standby (docs/postgres.md): how the agent, resources of type
 * postgres and the program `holdfast-postgres` (postgres/) agree. To the core it is a volume: it
 * decides which copy is used, and when writes may go on without the other one.
 *
 * On each of the two nodes a *keeper* runs the server. It outlives the agent, which may come back
 * as another version: so each message at its socket, a SOCK_SEQPACKET, is a JSON object, with the
 * members of the structs below.
 */

#include "include/cluster.h"

#include <jansson.h>
#include <netinet/in.h>

#define POSTGRES_PROGRAM "holdfast-postgres"
/* Below the run directory: NAME.sock, for root alone, and a folder NAME of the server's user. */
#define POSTGRES_DIRECTORY	      "postgres"
#define POSTGRES_MESSAGE_SIZE 2048
#define POSTGRES_TEXT_SIZE    96 /* as that of an event */
#define POSTGRES_SECRET_SIZE  33

/* From the agent: when it has connected, and after each change. */
struct postgres_directive {
	char peer[NAME_SIZE]; /* the node that has the other copy */
	/* Its addresses, the best one first, and those of this node; "": there are fewer. */
	char peer_addresses[LINKS_MAX][INET6_ADDRSTRLEN], local_addresses[LINKS_MAX][INET6_ADDRSTRLEN];
	char secret[POSTGRES_SECRET_SIZE]; /* by which the copies know each other: hexadecimal */
	uint32_t timeout_ms;		   /* for which writes wait for a standby that hangs */
	bool peer_is_member;			   /* the other node is a member of the cluster */
	bool follow;	 /* the other node was given the database last (rule U23) */
	bool stale;	 /* the row does not name this copy as current (rule U3) */
	uint32_t chosen; /* not 0: a person chose its data, by the command of this number (U12) */
	bool newest_unknown;	 /* nobody remembers which copy is the newest (rule U11) */
	/* Writes need not wait for the other copy. Void unless `change` is that of the newest
	 * report (rule U4). */
	bool allow_async;
	uint32_t change;
};

/* From the keeper: after the first clearance, and after each change. */
struct postgres_report {
	char peer[NAME_SIZE]; /* whom `in_sync` is about */
	uint8_t replica_state;	       /* enum copy_state */
	uint8_t percent;       /* done of a new copy; else 0 */
	uint32_t change;       /* a new number whenever `other` or one of the next four changes */
	bool promoted;
	bool in_sync;	      /* the other copy has each acknowledged transaction, and will have */
	bool frozen;	      /* commits wait */
	bool ahead;	      /* this copy may have acknowledged what the other one lacks */
	int64_t behind_bytes; /* that the standby lacks of the log; -1: not known */
	char problem[POSTGRES_TEXT_SIZE]; /* for people; "": none */
};

/* ctl/postgres.c. New objects, NULL without memory. -EINVAL: it is no such message. */
json_t *postgres_directive_to_json(const struct postgres_directive *clearance);
int postgres_directive_from_json(const json_t *json, struct postgres_directive *ret);
json_t *postgres_report_to_json(const struct postgres_report *report);
int postgres_report_from_json(const json_t *json, struct postgres_report *ret);

/* Never waits, and takes `json` over. -errno. */
int postgres_send_message(int fd, json_t *json);
/* One message, the caller's. -EAGAIN: none is there yet; another -errno: none will come. */
int postgres_receive_message(int fd, json_t **ret);
/* Connects with the keeper of this database; the descriptor never waits. -errno. */
int postgres_connect_supervisor(const char *run_directory, const char *name);
/* Listens as the keeper of this database, in the place of a former one. -errno. */
int postgres_listen_for_agent(const char *run_directory, const char *name);

#endif
