/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores the journals of operations, and starts a watcher for each one that is open
 * (docs/design/changes.md). Their contents are the runner's business.
 */
#include "agent/manager/changes.h"

#include "include/ipc/operation.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

/* A node that was away must be able to learn that an operation has ended. */
#define KEEP_ENDED_S (90 * 86400)

static const char *format_record_path(const struct request_context *req, const char *id,
				      const char *suffix, char ret[PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/" JOURNAL_DIRECTORY "/%s%s", req->config->state_directory,
		       id, suffix);
	return ret;
}

static const char *format_lock_path(const struct request_context *req, const char *id,
				    const char *suffix, char ret[PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s" JOURNAL_LOCKS_SUFFIX "/%s%s", req->config->socket_path,
		       id, suffix);
	return ret;
}

#define record_path(req, id, suffix) format_record_path(req, id, suffix, (char[PATH_MAX]){})
#define lock_path(req, id, suffix)   format_lock_path(req, id, suffix, (char[PATH_MAX]){})

static bool begins_with_id(const char *text)
{
	return strspn(text, "0123456789abcdef") == JOURNAL_ID_LENGTH;
}

static const char *read_id(const struct request_context *req)
{
	const char *id = param_required_string(req, "id");

	if (!begins_with_id(id) || id[JOURNAL_ID_LENGTH])
		fail_exit_invalid_param("id");
	return id;
}

static json_t *load_record(const struct request_context *req, const char *id)
{
	return json_load_file(record_path(req, id, ".ended"), 0, NULL)
		       ?: json_load_file(record_path(req, id, ".open"), 0, NULL);
}

/*
 * The runner may be any administrator. Nobody else can open its lock, because the directory cannot
 * be listed, and the name is random.
 */
static void create_lock(const struct request_context *req, const char *id)
{
	const mode_t mask = umask(0);
	_cleanup_close_ int fd = -1;

	(void)mkdir(lock_path(req, "", ""), 0711);
	fd = open(lock_path(req, id, ""), O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0444);
	if (fd < 0)
		fail_exit("failed", "cannot create %s: %s", lock_path(req, id, ""),
			  strerror(errno));
	(void)umask(mask);
}

static bool is_locked(const char *path)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0;
}

/*
 * The watcher detaches itself, and ends at once if there is another one. Every user can read its
 * command line, so it gets the ID on its standard input.
 */
static void start_watcher(const struct request_context *req, const char *id)
{
	const char *argv[] = {OPERATION_PROGRAM, "watch", req->config->socket_path,
			      record_path(req, "", ""), NULL};
	_cleanup_close_ int in = -1, out = -1;
	char reason[PROGRAM_REASON_SIZE];
	int r;

	if (is_locked(lock_path(req, id, ".watch")))
		return;
	create_lock(req, id);
	in = file_create_memfd("journal", id, strlen(id));
	out = open("/dev/null", O_WRONLY | O_CLOEXEC);
	r = in < 0 ? in : program_run_and_wait((char *const *)(uintptr_t)argv, in, out, -1);
	if (r < 0)
		fail_exit("failed", "cannot run " OPERATION_PROGRAM ": %s",
			  program_strerror(r, reason));
}

void journals_look_after(const struct request_context *req)
{
	DIR *directory = opendir(record_path(req, "", ""));

	for (struct dirent *entry; directory && (entry = readdir(directory));) {
		char *suffix = entry->d_name + JOURNAL_ID_LENGTH;
		struct stat st;

		if (!begins_with_id(entry->d_name))
			continue;
		if (strcmp(suffix, ".open") == 0) {
			*suffix = '\0';
			start_watcher(req, entry->d_name);
		} else if (fstatat(dirfd(directory), entry->d_name, &st, 0) == 0 &&
			   time(NULL) - st.st_mtime > KEEP_ENDED_S) {
			(void)unlinkat(dirfd(directory), entry->d_name, 0);
		}
	}
	if (directory)
		(void)closedir(directory);
}

/* Of two runners with the same term, the first one to arrive wins. */
static bool is_superseded(const json_t *record, const json_t *stored)
{
	json_int_t term = field_get_int(record, "term"),
		   stored_term = field_get_int(stored, "term");

	if (field_get_bool(stored, "ended"))
		return !json_equal(record, stored);
	return term < stored_term ||
	       (term == stored_term &&
		!field_equals(stored, "node", field_get_string(record, "node")));
}

static void store_record(const struct request_context *req, const char *id, const json_t *record)
{
	_cleanup_free_ char *text = exit_if_null(json_dumps(record, JSON_COMPACT));
	int r = file_write_atomic(record_path(req, id, ".open"), text, strlen(text), NULL);

	if (r < 0)
		fail_exit("store-failed", "cannot write in %s: %s", record_path(req, "", ""),
			  strerror(-r));
}

static void close_record(const struct request_context *req, const char *id)
{
	(void)rename(record_path(req, id, ".open"), record_path(req, id, ".ended"));
	(void)unlink(lock_path(req, id, ""));
	(void)unlink(lock_path(req, id, ".watch"));
}

json_t *handle_journal_put(struct request_context *req)
{
	const json_t *record = param_get(req, "journal");
	const char *id = read_id(req);
	json_auto_t *stored = NULL;
	_cleanup_close_ int directory = -1;

	if (record && !json_is_object(record))
		fail_exit_invalid_param("journal");
	(void)mkdir(record_path(req, "", ""), 0700);
	directory = open(record_path(req, "", ""), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0 || flock(directory, LOCK_EX) < 0)
		fail_exit("store-failed", "cannot open %s: %s", record_path(req, "", ""),
			  strerror(errno));
	stored = load_record(req, id);
	if (!record) {
		create_lock(req, id);
		return json_pack("{s:b}", "superseded", false);
	}
	if (is_superseded(record, stored))
		return json_pack("{s:b}", "superseded", true);
	if (field_get_int(record, "term") > field_get_int(stored, "term") ||
	    field_get_int(record, "sequence") > field_get_int(stored, "sequence"))
		store_record(req, id, record);
	if (field_get_bool(record, "ended"))
		close_record(req, id);
	else
		start_watcher(req, id);
	return json_pack("{s:b}", "superseded", false);
}

json_t *handle_get_journal(struct request_context *req)
{
	const char *id = read_id(req);

	return json_pack("{s:o*, s:b}", "journal", load_record(req, id), "has_runner",
			 is_locked(lock_path(req, id, "")));
}
