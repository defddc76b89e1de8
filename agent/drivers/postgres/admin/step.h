/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_ADMIN_STEP_H
#define HF_AGENT_DRIVERS_POSTGRES_ADMIN_STEP_H

/*
 * A step is the part of an administrative command that runs on one node
 * (docs/design/postgres-admin.md, which lists the inputs and outputs). Each step has its own
 * short-lived process, so it may block and frees no memory.
 */

#include "agent/drivers/postgres/prober.h"
#include "include/status.h"

struct pg_step {
	struct pg_instance instance;
	const json_t *input;
	json_t *output; /* always has the arrays "problems" and "notes" */
	int supervisor; /* connection to the supervisor, only for a restart; otherwise negative */
};

typedef void pg_step_fn(struct pg_step *step);
pg_step_fn step_check_primary, step_check_standby;
pg_step_fn step_save_state, step_get_timeline, step_restore_files, step_start_server,
	step_drop_objects, step_finish_creation;
pg_step_fn step_check_settings, step_write_settings, step_get_pending, step_restart_server;

/* Reads a step from standard input, runs it and prints its output. Returns the exit status. */
int step_main(void);

/* ---- step.c ---- */

/* Returns a formatted string, and exits if out of memory. */
__attribute__((format(printf, 1, 2), returns_nonnull)) char *step_format(const char *format, ...);
/* Appends `text` to the output array `list`, with unprintable characters replaced. */
void step_append(struct pg_step *step, const char *list, const char *text);
/* A problem makes the command fail. A note is only shown. */
#define step_add_problem(step, ...) step_append(step, "problems", step_format(__VA_ARGS__))
#define step_add_note(step, ...)    step_append(step, "notes", step_format(__VA_ARGS__))
/* Sets a field of the output, and takes ownership of `value`. */
void step_set_output(struct pg_step *step, const char *name, json_t *value);
/* Returns the contents of a file, or NULL with errno set. */
char *step_read_file(const char *path);
/* Replaces a file atomically, following a symbolic link. Adds a problem if it returns false. */
bool step_write_file(struct pg_step *step, const char *path, const char *text);
char *step_get_parent(const char *path);
char *step_get_data_path(const struct pg_step *step, const char *name);
char *step_get_config_file(const struct pg_step *step);
/* Returns the PID of the server that runs on the data directory, or 0. */
pid_t step_find_server(const struct pg_step *step);
/* Returns the port of the running server, or 0. */
uint16_t step_get_server_port(const struct pg_step *step);
/* Connects to a database of the running server. The caller checks PQstatus(). */
PGconn *step_try_connect(const struct pg_step *step, const char *database);
/* Connects to the database "postgres", or adds a problem and returns NULL. */
PGconn *step_connect(struct pg_step *step);
/*
 * Runs a statement, with `parameter` (or NULL) as $1. On failure, adds a problem to the output and
 * returns a result without rows.
 */
PGresult *step_query(struct pg_step *step, PGconn *conn, const char *sql, const char *parameter);
/* Appends the first column of each row to the output array `list`. */
void step_append_rows(struct pg_step *step, const char *list, const PGresult *rows);
/* Runs a program. *ret_text is its output after success, and otherwise its error message. */
bool step_run_program(const char *const argv[], char **ret_text);

/* A configuration that `postgres -C` can evaluate without a running server. */
struct step_config {
	unsigned int version;
	const char *file, *directory;
	bool force_directory; /* ignore the data_directory that the file sets */
};
struct step_config step_get_config(const struct pg_step *step);
/* Reads a setting with `postgres -C`. *ret_text is its value or, on failure, the error message. */
bool step_read_setting(const struct step_config *config, const char *name, char **ret_text);

/* ---- check_node.c ---- */

/* Checks the owner and permissions of the data directory and of its parent. */
void step_check_directories(struct pg_step *step);
/* Checks the directories, programs and network of a node that will run this major version. */
void step_check_node(struct pg_step *step, unsigned int version);
/* Checks the configuration files. Returns false if PostgreSQL cannot read them. */
bool step_check_config_files(struct pg_step *step, const struct step_config *config);
/* Returns the /proc directories of this user's processes called `name`, outside containers. */
json_t *step_find_processes(const char *name);

/* ---- settings.c ---- */

/* Returns true if Holdfast overrides the setting or depends on its value. */
bool step_is_managed_setting(const char *name);
/*
 * Returns the text of postgresql.auto.conf with `changes` applied, or NULL if out of memory. The
 * caller frees it. `changes` maps names to strings, or to null for removal.
 */
char *step_edit_auto_conf(const char *text, json_t *changes);
/*
 * Checks that the server could start and replicate with `changes` applied, and adds a problem to
 * the output if not (U54). `changes` may be NULL.
 */
void step_try_settings(struct pg_step *step, json_t *changes);

#endif
