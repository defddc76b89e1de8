/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_SERVER_H
#define HF_POSTGRES_SERVER_H

/* The PostgreSQL server of one copy: its programs, its settings, its process. */

#include "include/postgres.h"
#include "include/proc.h"
#include "postgres/data.h"

#define SERVER_ROLE "holdfast" /* as whom one copy connects to the other */

/* What the configuration says of it. The texts last. */
struct pg_instance {
	const char *name, *node, *user;
	const char *config_file;   /* NULL: where it usually is */
	char runtime_dir[PATH_MAX / 2]; /* in the run directory, for what we write */
	uint16_t port;
	struct pgdata data;
};

/* What we tell a server that runs. */
struct server_settings {
	bool sync_commit;	    /* commits, for the standby */
	const char *source; /* address of the primary to stream from; NULL: none */
};

struct pg_server {
	struct proc_watch process;
	ha_time escalate_at; /* it is told to end, and is pressed then; NEVER: it is not */
	int signal;	/* that it was sent last */
	bool own_certificate;
	char *settings;	    /* as written last */
	char hba[PATH_MAX]; /* pg_hba.conf, */
	time_t hba_at;	    /* and when it was changed last */
};

/* One of PostgreSQL's programs, of that major version. -ENOENT. */
_must_check_ int pg_server_find_program(unsigned int version, const char *name, char ret[static PATH_MAX]);
/* The value of synchronous_standby_names that makes commits wait. */
void pg_server_format_standby_names(const char *peer, char ret[static NAME_SIZE + 32]);
/* The words for libpq that lead to the server at this address, without its secret. */
void pg_server_format_conninfo(const struct pg_instance *instance, const char *address, char *ret, size_t size);

/* Writes the settings, and has a server that runs read them if they have changed. -errno. */
_must_check_ int pg_server_write_config(struct pg_server *server, const struct pg_instance *instance,
				  const struct postgres_directive *directive,
				  const struct server_settings *settings);
/* The secret, for libpq. -errno. */
_must_check_ int pg_server_write_passfile(const struct pg_instance *instance,
				    const struct postgres_directive *directive);
/* Lets the other copy in, and takes out of the files of people what would overrule us. -errno. */
_must_check_ int pg_server_adjust_admin_files(struct pg_server *server, const struct pg_instance *instance,
				const struct postgres_directive *directive);
/* pg_hba.conf was changed since server_prepare(), as by a tool that writes the whole file, and has
 * been left alone for a moment. */
bool pg_server_hba_was_edited(const struct pg_server *server);
/* pg_hba.conf with `lines` in the place of our former ones, before all others. NULL: no memory. */
char *pg_server_replace_hba_block(const char *text, const char *lines);

/* Before a start: makes a certificate if people have not set TLS up. -errno. */
_must_check_ int pg_server_ensure_certificate(struct pg_server *server, const struct pg_instance *instance);
/* Starts the server as a standby. A failure is an end like others. */
void pg_server_start(struct pg_server *server, const struct pg_instance *instance);
/* `urgent`: without a checkpoint, and without waiting for the standby. */
void pg_server_stop(struct pg_server *server, bool urgent);
/* True: it has just ended. */
bool pg_server_poll_exit(struct pg_server *server);
/* The process of a server on these data, whoever has started it; 0: there is none. `ret_sockets`:
 * the folder of its socket, "" while it has none. */
pid_t pg_server_find_postmaster(const struct pg_instance *instance, char ret_sockets[static PATH_MAX]);
/* It says that it takes connections: its recovery has come far enough. */
bool pg_server_is_ready(const struct pg_instance *instance);

#endif
