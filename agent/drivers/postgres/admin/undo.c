/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Records the state of a node before `postgres create`, and restores it after a failure (U52). */
#include "agent/drivers/postgres/admin/step.h"
#include "agent/drivers/postgres/adopt.h"
#include "agent/drivers/postgres/unlogged.h"
#include "agent/drivers/postgres/warnings.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#define STOP_WAIT_S 60

/* The files that the supervisor changes or creates. */
static const char *const saved_files[] = {"start.conf", "postgresql.auto.conf", "postmaster.opts",
					  "standby.signal"};
#define SAVED_FILES (sizeof saved_files / sizeof *saved_files)

static char *get_original_path(const struct pg_step *step, const char *name)
{
	return strcmp(name, "start.conf") == 0
		       ? step_format("%s/%s", step_get_parent(step_get_config_file(step)), name)
		       : step_get_data_path(step, name);
}

static char *get_backup_path(const struct pg_step *step, const char *name)
{
	return step_format("%s/saved-%s", step->instance.runtime_dir, name);
}

static void remove_file(struct pg_step *step, const char *path)
{
	if (unlink(path) < 0 && errno != ENOENT)
		step_add_problem(step, "cannot remove %s: %s", path, strerror(errno));
}

/* Copies the file `from` to `to`. If `from` does not exist, removes `to`. */
static void mirror_file(struct pg_step *step, const char *from, const char *to)
{
	const char *present = step_read_file(to), *text = step_read_file(from);

	if (!text && errno != ENOENT)
		step_add_problem(step, "cannot read %s: %s", from, strerror(errno));
	else if (!text)
		remove_file(step, to);
	else if (!present || strcmp(present, text) != 0)
		(void)step_write_file(step, to, text);
}

static json_int_t get_inode(const char *path)
{
	struct stat st;

	return stat(path, &st) < 0 ? 0 : (json_int_t)st.st_ino;
}

/* ---- before the creation ---- */

static void describe_running_server(struct pg_step *step, pid_t pid)
{
	const char *cgroup = step_read_file(step_format("/proc/%d/cgroup", (int)pid));
	const char *unit = cgroup ? strrchr(cgroup, '/') : NULL;
	char log[PATH_MAX];
	struct stat st;

	step_set_output(step, "running", json_true());
	if (unit)
		step_set_output(step, "unit", json_stringn(unit + 1, strcspn(unit + 1, "\n")));
	if (realpath(step_format("/proc/%d/fd/2", (int)pid), log) && stat(log, &st) == 0 &&
	    S_ISREG(st.st_mode) && access(log, W_OK) == 0)
		step_set_output(step, "log", json_string(log));
}

void step_save_state(struct pg_step *step)
{
	const struct pgdata *data = &step->instance.data;
	int r = pg_adopt_set_permitted(&step->instance, field_get_bool(step->input, "adopt"));
	pid_t pid = step_find_server(step);

	if (r < 0)
		step_add_problem(step, "cannot write to the run directory: %s", strerror(-r));
	for (size_t i = 0; i < SAVED_FILES; i++)
		mirror_file(step, get_original_path(step, saved_files[i]),
			    get_backup_path(step, saved_files[i]));
	(void)step_write_file(step, get_backup_path(step, "state"), "");
	step_set_output(step, "inode",
			json_integer(pgdata_is_empty(data) ? 0 : get_inode(data->path)));
	if (pid)
		describe_running_server(step, pid);
}

/* ---- after a success ---- */

/*
 * Drops the replication slots that the adopted standbys used before, which would otherwise retain
 * WAL forever.
 */
void step_finish_creation(struct pg_step *step)
{
	PGconn *conn =
		json_array_size(field_get_array(step->input, "slots")) ? step_connect(step) : NULL;
	const json_t *slot;

	field_each (slot, conn ? step->input : NULL, "slots")
		step_append_rows(
			step, "notes",
			step_query(step, conn,
				   "SELECT 'dropped the former replication slot ' || slot_name, "
				   "pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
				   "WHERE slot_name = $1 AND slot_type = 'physical' AND NOT active",
				   json_string_value(slot)));
	PQfinish(conn);
	remove_file(step, get_backup_path(step, "state"));
	for (size_t i = 0; i < SAVED_FILES; i++)
		remove_file(step, get_backup_path(step, saved_files[i]));
}

/* ---- after a failure ---- */

static bool is_supervised_server_running(const struct pg_step *step)
{
	const char *options = step_read_file(step_get_data_path(step, "postmaster.opts"));

	return step_find_server(step) && options && strstr(options, step->instance.runtime_dir);
}

void step_get_timeline(struct pg_step *step)
{
	const char *text;
	struct pgdata_record record;

	for (int i = 0; i < STOP_WAIT_S * 10 && is_supervised_server_running(step); i++)
		(void)poll(NULL, 0, 100);
	if (is_supervised_server_running(step))
		step_add_problem(step, "PostgreSQL has not stopped within %d s", STOP_WAIT_S);
	text = step_read_file(step_format("%s.holdfast", step->instance.data.path));
	step_set_output(step, "usable",
			json_boolean(text && pgdata_parse_record(text, &record) >= 0 &&
				     record.state >= DATA_CONSISTENT));
	step_set_output(step, "timeline",
			json_integer(pgdata_newest_timeline(&step->instance.data)));
}

static char *find_renamed_directory(const struct pgdata *data, json_int_t inode)
{
	const char *parent = step_get_parent(data->path),
		   *prefix = step_format("%s.kept-", data->path);
	DIR *dir = opendir(parent);
	const struct dirent *entry;
	char *found = NULL;

	while (dir && (entry = readdir(dir))) {
		char *path = step_format("%s/%s", parent, entry->d_name);

		if (strncmp(path, prefix, strlen(prefix)) == 0 && get_inode(path) == inode)
			found = path;
	}
	if (dir)
		(void)closedir(dir);
	return found;
}

/*
 * Puts the original data directory back. It is swapped with the base backup, so that no data are
 * deleted.
 */
static bool restore_data_directory(struct pg_step *step, json_int_t inode)
{
	const struct pgdata *data = &step->instance.data;
	const char *kept = find_renamed_directory(data, inode);

	if (get_inode(data->path) == inode)
		return true;
	if (kept && rename(kept, data->path) == 0)
		return true;
	if (kept && renameat2(AT_FDCWD, kept, AT_FDCWD, data->path, RENAME_EXCHANGE) == 0) {
		step_add_note(step, "the base backup is now in %s, and can be removed", kept);
		return true;
	}
	step_add_problem(step, "cannot restore the original %s: %s", data->path,
			 strerror(kept ? errno : ENOENT));
	return false;
}

static void remove_hba_block(struct pg_step *step)
{
	const struct step_config config = step_get_config(step);
	char *path,
		*text = step_read_setting(&config, "hba_file", &path) ? step_read_file(path) : NULL;

	if (text && pg_server_remove_hba_block(text))
		(void)step_write_file(step, path, text);
}

void step_restore_files(struct pg_step *step)
{
	const struct pgdata *data = &step->instance.data;
	json_int_t inode = field_get_int(step->input, "inode");

	if (access(get_backup_path(step, "state"), F_OK) < 0) {
		step_add_problem(
			step, "the files saved for the rollback are missing, possibly because the "
			      "node was rebooted");
		return;
	}
	if (inode && !restore_data_directory(step, inode))
		return;
	if (pg_warnings_init() < 0 || !pg_unlogged_release(&step->instance))
		step_add_note(step, "unlogged tables could not be restored, and are empty");
	remove_hba_block(step);
	remove_file(step, step_format("%s.holdfast", data->path));
	if (!inode && !pgdata_is_empty(data))
		step_add_note(step, "the base backup remains in %s, and can be removed",
			      data->path);
	/*
	 * Restore the saved files only if the node had data before (`inode` is not 0). On a node
	 * that had no data, the base backup stays, and needs its standby.signal so that it cannot
	 * start as a second primary.
	 */
	for (size_t i = 0; inode && i < SAVED_FILES; i++)
		mirror_file(step, get_backup_path(step, saved_files[i]),
			    get_original_path(step, saved_files[i]));
}

/*
 * Starts the original server again. It uses `pg_ctl restart`, which unlike `start` reuses the
 * options in postmaster.opts.
 */
void step_start_server(struct pg_step *step)
{
	const struct pgdata *data = &step->instance.data;
	const char *log = field_get_string(step->input, "log");
	char program[PATH_MAX], *error;

	log = *log ? log : step_get_data_path(step, "postmaster.log");
	if (!step_find_server(step) &&
	    (pg_server_find_program(pgdata_major_version(data), "pg_ctl", program) < 0 ||
	     !step_run_program((const char *[]){program, "restart", "-D", data->path, "-l", log,
						"--timeout=600", NULL},
			       &error)))
		step_add_problem(step, "PostgreSQL did not restart. Its log is %s", log);
}

void step_drop_objects(struct pg_step *step)
{
	PGconn *conn = step_connect(step);

	if (conn)
		(void)step_query(
			step, conn,
			"DO $$ BEGIN PERFORM pg_drop_replication_slot(slot_name) FROM "
			"pg_replication_slots WHERE slot_name ~ '^holdfast_' AND slot_type = "
			"'physical' AND NOT active; "
			"IF NOT pg_is_in_recovery() AND to_regrole('" SERVER_ROLE
			"') IS NOT NULL THEN "
			"REASSIGN OWNED BY " SERVER_ROLE " TO CURRENT_USER; "
			"DROP OWNED BY " SERVER_ROLE "; DROP ROLE " SERVER_ROLE "; END IF; END $$",
			NULL);
	PQfinish(conn);
}
