/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_SERVICE_NODE_STANDBY_H
#define HF_CLI_SERVICE_NODE_STANDBY_H

/*
 * Compares a service on a standby with the owner's, rehearses its start, and copies its
 * configuration (G16c; docs/design/applications.md). The conventions are those of application.h.
 */

#include "cli/service/node/application.h"
#include "lib/util/digest.h"
#include "lib/util/time.h"

#include <limits.h>

/* Half of a SHA-256 digest, in hexadecimal digits. */
#define FINGERPRINT_SIZE (DIGEST_BYTES + 1)
/* Of a larger file, only the size and this many bytes are compared, and it is not copied. */
#define CONTENT_MAX ((size_t)4 << 20)

struct standby {
	const char *unit;
	const json_t *profile; /* or NULL */
	/*
	 * What holdfastd knows about the unit's resource:
	 *
	 *   owner            the other node on which the group is online, or null
	 *   socket, run_directory, state_directory, key_file  the daemon's paths
	 *   mount_points     of all groups
	 *   addresses        the floating IPs of the group
	 *   units            all service units that the cluster manages
	 *   compared_paths   further files of the service, which an administrator has named
	 *   clone            the unit runs on all nodes
	 *   provided         an earlier resource may create what the unit needs (G16a)
	 */
	const json_t *context;
	char **mounts;	/* the resolved mount points; ends with NULL */
	bool requested; /* by an administrator's command, and not by the daemon's timer */
	/* With `service sync --from`, the node that takes the owner's part; otherwise NULL. */
	const char *source;
};

/* ---- standby.c ---- */

bool standby_has_step(const char *step);
json_t *standby_run_step(const char *unit, const char *step, const json_t *parameters);

/* ---- owner.c ---- */

/*
 * Runs a step on the owner, and takes ownership of `input`. Returns NULL if the owner does not
 * answer, and {"failure": TEXT} if its step has failed.
 */
json_t *owner_run_step(const struct standby *s, const char *step, json_t *input);
/*
 * Returns the owner's "files" (a manifest), "packages", "accounts", "listeners" and "process", or
 * fails as owner_run_step() does. `files` is this node's manifest.
 */
json_t *owner_fetch_description(const struct standby *s, const json_t *files);
/*
 * Adds the owner's entries for the paths that only `ours` lists to the manifest `theirs`, with null
 * for a name that the owner certainly lacks. Returns false if the owner does not answer.
 */
bool owner_look_up(const struct standby *s, json_t *ours, json_t *theirs);
/* The step with which the owner answers these two requests, in pages. */
json_t *owner_describe(const struct standby *s, const json_t *input);
/* Returns {"uid", "gid"} of an account, which is empty if the account does not exist. */
json_t *account_describe(const char *name);
/* Stores a fingerprint of a process's program and arguments. Returns false if it has none. */
bool process_get_fingerprint(pid_t pid, char ret[static FINGERPRINT_SIZE]);

/* ---- safe_path.c ---- */

/* A name in a directory that was reached without following another account's link. */
struct place {
	int directory;	     /* O_PATH */
	char path[PATH_MAX]; /* of the name, with the links in its directories resolved */
	const char *name;    /* points into `path` */
	/* Who else than root can change the directories: ROOT_ONLY, one user ID or MANY_WRITERS. */
	uid_t writer;
	size_t mount_length; /* of the innermost mount point among the directories; 0 for "/" */
};
#define ROOT_ONLY    ((uid_t)0)
#define MANY_WRITERS ((uid_t)-1)

/*
 * Opens the directory of an absolute path. Returns 0, -ELOOP for a link that another account
 * controls, -EXDEV if the path leads into one of the `mounts`, or another -errno. Call
 * place_close() in any case.
 */
int place_open(char *const *mounts, const char *path, struct place *ret);
void place_close(const struct place *place);
bool path_is_mount_point(const char *path);
struct stat;
/* Returns `writer` together with the accounts that can change a file with this status. */
uid_t place_add_writers(uid_t writer, const struct stat *st);

/* A new file inherits the SELinux label of its directory, which a confined service may not read. */
#define LABEL_SIZE 256
/* Stores the label of a name, without following a link. It is empty if the name has none. */
void label_get(const char *path, char ret[static LABEL_SIZE]);
/* Sets a label, unless it is empty. `fd` may have O_PATH. Returns 0 or -errno. */
int label_set(int fd, const char *label);

/*
 * Reads the entry of a manifest for a place: {"type": "file", "directory" or "link", "mode",
 * "user", "group", "content"}, where "content" is a fingerprint or the target of a link. Returns
 * NULL for other types and for a missing name. If `ret_data` is not NULL, it receives the content
 * of a file, which the caller frees, and *ret_n its length.
 */
json_t *place_read_entry(const struct place *place, char **ret_data, size_t *ret_n);
void fingerprint_data(const void *data, size_t n, char ret[static FINGERPRINT_SIZE]);
/* The order of the keys of objects does not matter. */
void fingerprint_json(const json_t *value, char ret[static FINGERPRINT_SIZE]);

/* ---- manifest.c ---- */

struct manifest {
	/*
	 * The entries of the service's files by path. Each also has an object "listing":
	 *
	 *   referenced  the path is listed only because another file names it or is inside it
	 *   ancestor    it is a directory above another entry; it must exist, and be no more open
	 *   argument    the unit's command names it
	 *   guessed     it may belong to other software, and is copied only if it is named
	 *   mount       its mount point, unless that is the root
	 */
	json_t *files;
	json_t *packages; /* the version of each package, by name */
	uid_t writer;	  /* of the configuration, as in struct place */
	bool truncated;	  /* the files are too many or too large, and `files` lacks some */
};
void manifest_collect(const struct standby *s, struct manifest *ret);
void manifest_free(const struct manifest *manifest);
/*
 * Returns the full paths in the text of a configuration file, which is modified, as the keys of an
 * object. The value is true if the text includes that path.
 */
json_t *manifest_find_references(char *text);

/* ---- newer.c ---- */

/* The step with which the owner reports when files were changed. */
json_t *newer_read_times(const struct standby *s, const json_t *input);
/* Returns the time that a change to a file would get now, or an earlier one. */
struct timespec newer_read_file_clock(void);
/* Remembers until the next boot that the files were equal to the owner's at that time. */
void newer_record_match(const struct standby *s, struct timespec at);
/*
 * Adds "newer" to each finding about a file: true if this node has the later edit, and false if a
 * copy undoes no edit. The field stays absent if neither is known. If the times show the later
 * edit, "edited_wall_us" has its time by this node's clock.
 */
void newer_mark_findings(const struct standby *s, const json_t *findings);

/* ---- rehearse.c ---- */

/*
 * Returns {"text", "detail"} if the start of the unit would fail here, {"text", "note": true} if a
 * part of the rehearsal was left out, or NULL. Only administrators may see "detail". The test of
 * the configuration runs as root only if the check is `requested`.
 */
json_t *rehearse_start(const struct standby *s, const struct manifest *manifest);

/* ---- sync.c ---- */

/* The step with which the owner sends a part of a file. */
json_t *sync_read_file(const struct standby *s, const json_t *input);
/*
 * Replaces files with the owner's. `changes` is an array of {"path", "wanted"} in the order of the
 * paths, where "wanted" is the owner's entry or absent. Returns the directory of the backup.
 */
json_t *sync_apply(const struct standby *s, const json_t *changes);

#endif
