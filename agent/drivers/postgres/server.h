/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_SERVER_H
#define HF_AGENT_DRIVERS_POSTGRES_SERVER_H

/* The PostgreSQL server of one replica: its programs, its configuration and its process. */

#include "include/ipc/postgres.h"
#include "include/proc.h"
#include "agent/drivers/postgres/limits.h"
#include "agent/drivers/postgres/pgdata.h"
#include "agent/drivers/postgres/primary.h"

#define SERVER_ROLE	   "holdfast" /* the role with which one replica connects to the other */
#define STANDBY_NAMES_SIZE (16 + POSTGRES_PEERS_MAX * (NAME_SIZE + 16))
/*
 * If this file exists in the runtime directory, it replaces the administrator's postgresql.conf
 * (U44).
 */
#define SERVER_FALLBACK_FILE "fallback.conf"

/* Time for the postmaster's children to exit after a crash or an immediate shutdown (U45c). */
#define SERVER_QUIT_US (500 * USEC_PER_MSEC)

/* The configuration of the local instance. The strings are valid for the life of the process. */
struct pg_instance {
	const char *name, *node, *user;
	const char *config_file; /* NULL: the default location */
	/* directory for generated files, below the run directory */
	char runtime_dir[PATH_MAX / 2];
	uint16_t port;
	struct pgdata data;
};

/* The settings that change while the server runs. */
struct server_settings {
	unsigned int version; /* the major version of PostgreSQL */
	struct commit_rule rule;
	const char *source;  /* address of the primary to stream from; NULL: none */
	bool use_slot;	     /* The primary has a replication slot for this node (U42). */
	bool failover_slots; /* There are logical slots to synchronize (U43). */
	bool may_sync_slots; /* Synchronizing would not drop the last copy of a slot (U43). */
	bool promoted;
	bool just_demoted;     /* The new primary's commits are waiting for this standby (U46). */
	bool hold_wal;	       /* No WAL may be removed (U40). */
	bool pause_archiving;  /* The next primary will archive the remaining WAL (U46). */
	bool restore_unlogged; /* The files of unlogged tables were saved (U47). */
};

struct pg_server {
	struct proc_watch process;
	/* when a stopping server gets a stronger signal; NEVER: not stopping */
	ha_time escalate_at;
	/* when the postmaster's children are killed; zero: not scheduled; NEVER: already done */
	ha_time kill_children_at;
	/* when a fast shutdown next ends the connections that have sent nothing */
	ha_time end_silent_at;
	int signal; /* the last signal sent */
	bool own_certificate;
	/* limits such as max_connections, raised to the primary's values (U55) */
	struct pg_limits overrides;
	char *settings;	    /* the configuration text last written */
	char hba[PATH_MAX]; /* path of pg_hba.conf */
	time_t hba_at;	    /* change time of pg_hba.conf */
};

/* Returns the path of the administrator's postgresql.conf. */
void pg_server_find_config_file(const struct pg_instance *instance, char ret[static PATH_MAX]);
/*
 * Reads a setting from the administrator's configuration. The result is "" if that file is invalid,
 * which the server reports when it starts.
 */
void pg_server_query_setting(const struct pg_instance *instance, const char *name,
			     char ret[static PATH_MAX]);
/* Finds a PostgreSQL program of the given major version. Returns 0 or -ENOENT. */
_must_check_ int pg_server_find_program(unsigned int version, const char *name,
					char ret[static PATH_MAX]);
/* Formats a commit rule as a value of synchronous_standby_names. */
void pg_server_format_standby_names(const struct postgres_directive *directive,
				    struct commit_rule rule, char ret[static STANDBY_NAMES_SIZE]);
/*
 * Formats the libpq connection string for the server at `address`. It does not contain the secret.
 */
void pg_server_format_conninfo(const struct pg_instance *instance, const char *address, char *ret,
			       size_t size);

/*
 * Writes the settings and, if they have changed, makes a running server reload them. Returns 0 or
 * -errno.
 */
_must_check_ int pg_server_write_config(struct pg_server *server,
					const struct pg_instance *instance,
					const struct postgres_directive *directive,
					const struct server_settings *settings);
/* Returns whether a server could start with `file` and postgresql.auto.conf. Blocks. */
bool pg_server_is_config_valid(const struct pg_instance *instance, const char *file);
/* Writes the password file for libpq. Returns 0 or -errno. */
_must_check_ int pg_server_write_passfile(const struct pg_instance *instance,
					  const struct postgres_directive *directive);
/*
 * Edits the administrator's files: allows the other nodes in pg_hba.conf, removes settings that
 * would override Holdfast's, and disables Debian's start at boot. Returns 0 or -errno.
 */
_must_check_ int pg_server_adjust_admin_files(struct pg_server *server,
					      const struct pg_instance *instance,
					      const struct postgres_directive *directive);
/*
 * Whether pg_hba.conf has changed since pg_server_adjust_admin_files(), for example by a
 * configuration management tool, and has then been stable for a moment.
 */
bool pg_server_hba_was_edited(const struct pg_server *server);
/*
 * Removes the replication settings that ALTER SYSTEM has stored, because they would override ours,
 * and reloads the server if there were any. Returns 0 or -errno.
 */
int pg_server_clean_auto_conf(const struct pg_server *server, const struct pg_instance *instance);
/*
 * Overrides a `wal_keep_size` in postgresql.auto.conf while Holdfast holds unarchived WAL (U40), or
 * removes the override. Returns 1 if the file was changed and the server must reload it, 0 if not,
 * or -errno.
 */
_must_check_ int pg_server_override_wal_keep_size(const struct pg_instance *instance, bool hold);
/*
 * Returns an allocated copy of the pg_hba.conf text with `lines` at the top. The lines that
 * Holdfast added earlier are removed. Returns NULL if memory is short.
 */
char *pg_server_replace_hba_block(const char *text, const char *lines);
/* Removes the lines that Holdfast added to pg_hba.conf. Returns false if there are none. */
bool pg_server_remove_hba_block(char *text);

/* Creates a certificate in the runtime directory, unless it exists. Returns 0 or -errno. */
_must_check_ int pg_server_create_certificate(const struct pg_instance *instance);
/* Formats the lines of postgresql.conf that enable TLS with that certificate. */
#define TLS_SETTINGS_SIZE (PATH_MAX + 128)
void pg_server_format_tls_settings(const struct pg_instance *instance,
				   char ret[static TLS_SETTINGS_SIZE]);
/*
 * Called before a start: creates a certificate unless the administrator has set up TLS. Returns 0
 * or -errno.
 */
_must_check_ int pg_server_ensure_certificate(struct pg_server *server,
					      const struct pg_instance *instance);
/* Starts the server as a standby. A failure to start looks like any other exit. */
void pg_server_start(struct pg_server *server, const struct pg_instance *instance);
/* Begins a shutdown. If `urgent`, it skips the checkpoint and does not wait for the standby. */
void pg_server_stop(struct pg_server *server, bool urgent);
/*
 * Call this repeatedly while the postmaster waits for its children to quit. Returns true once, when
 * their time is up and they have been killed (U45c).
 */
bool pg_server_kill_slow_children(struct pg_server *server);
/* Sends a stronger signal if the shutdown takes too long. Never blocks. */
void pg_server_escalate(struct pg_server *server);
/* Advances a shutdown, and escalates a slow one. Returns true if the server has just exited. */
bool pg_server_poll_exit(struct pg_server *server);
/*
 * Returns the PID of any server running on these data, including one that we did not start, or 0.
 * `ret_sockets` receives the server's socket directory, or "" while there is none.
 */
pid_t pg_server_find_postmaster(const struct pg_instance *instance,
				char ret_sockets[static PATH_MAX]);
/*
 * Lets PostgreSQL start although postmaster.pid is empty, or has a PID that now belongs to another
 * process (U58). Call it just before exec, because it changes the environment.
 */
void pg_server_ignore_stale_lock(const char *data_directory);
/* Whether the server reports that its recovery has advanced far enough to accept connections. */
bool pg_server_is_ready(const struct pg_instance *instance);

#endif
