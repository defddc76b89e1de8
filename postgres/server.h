/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_SERVER_H
#define HF_POSTGRES_SERVER_H

/* The PostgreSQL server of one copy: its programs, its settings, its process. */

#include "include/postgres.h"
#include "include/proc.h"
#include "postgres/data.h"

#define SERVER_ROLE "holdfast" /* as whom one copy connects to the other */

/* What the configuration says of it. The texts last. */
struct place {
	const char *name, *node, *user;
	const char *config_file;   /* NULL: where it usually is */
	char folder[PATH_MAX / 2]; /* in the run directory, for what we write */
	uint16_t port;
	struct data data;
};

/* What we tell a server that runs. */
struct server_settings {
	bool waits;	    /* commits, for the standby */
	const char *source; /* address of the primary to stream from; NULL: none */
};

struct server {
	struct proc_watch process;
	ha_time end_by; /* it is told to end, and is pressed then; NEVER: it is not */
	int signal;	/* that it was sent last */
	bool own_certificate;
	char *settings;	    /* as written last */
	char hba[PATH_MAX]; /* pg_hba.conf, */
	time_t hba_at;	    /* and when it was changed last */
};

/* One of PostgreSQL's programs, of that major version. -ENOENT. */
_must_check_ int server_program(unsigned int version, const char *name, char ret[static PATH_MAX]);
/* The value of synchronous_standby_names that makes commits wait. */
void server_standby_names(const char *other, char ret[static NAME_SIZE + 32]);
/* The words for libpq that lead to the server at this address, without its secret. */
void server_address(const struct place *place, const char *address, char *ret, size_t size);

/* Writes the settings, and has a server that runs read them if they have changed. -errno. */
_must_check_ int server_configure(struct server *server, const struct place *place,
				  const struct postgres_clearance *clearance,
				  const struct server_settings *settings);
/* The secret, for libpq. -errno. */
_must_check_ int server_keep_secret(const struct place *place,
				    const struct postgres_clearance *clearance);
/* Lets the other copy in, and takes out of the files of people what would overrule us. -errno. */
_must_check_ int server_prepare(struct server *server, const struct place *place,
				const struct postgres_clearance *clearance);
/* pg_hba.conf was changed since server_prepare(), as by a tool that writes the whole file, and has
 * been left alone for a moment. */
bool server_hba_was_edited(const struct server *server);
/* pg_hba.conf with `lines` in the place of our former ones, before all others. NULL: no memory. */
char *server_put_block(const char *text, const char *lines);

/* Before a start: makes a certificate if people have not set TLS up. -errno. */
_must_check_ int server_find_certificate(struct server *server, const struct place *place);
/* Starts the server as a standby. A failure is an end like others. */
void server_start(struct server *server, const struct place *place);
/* `urgent`: without a checkpoint, and without waiting for the standby. */
void server_stop(struct server *server, bool urgent);
/* True: it has just ended. */
bool server_serve(struct server *server);
/* The process of a server on these data, whoever has started it; 0: there is none. `ret_sockets`:
 * the folder of its socket, "" while it has none. */
pid_t server_find(const struct place *place, char ret_sockets[static PATH_MAX]);
/* It says that it takes connections: its recovery has come far enough. */
bool server_is_ready(const struct place *place);

#endif
