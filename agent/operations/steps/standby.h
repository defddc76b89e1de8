/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_STANDBY_H
#define HF_AGENT_OPERATIONS_STEPS_STANDBY_H

/*
 * Compares a service on a standby with the owner's, rehearses its start, and copies its
 * configuration (G16c; docs/design/applications.md). The conventions are those of application.h.
 */

#include "agent/operations/steps/application.h"
#include "lib/util/digest.h"
#include "lib/util/time.h"

#include <limits.h>

/* Half of a SHA-256 digest, in hexadecimal digits. */
#define FINGERPRINT_SIZE (DIGEST_BYTES + 1)
/* Of a larger file, only the size and this many bytes are compared, and it is not copied. */
#define CONTENT_MAX ((size_t)4 << 20)

/* What holdfastd adds if the standbys follow the owner (G16f); otherwise `self` is NULL. */
struct following {
	const char *self; /* the name of this node */
	bool is_owner;
	const json_t *peers; /* the other nodes of the group that are members */
	json_t *addresses;   /* for each node of the group, those of its links */
	const json_t *content_paths;
	/* At most one is not NULL. They mean that `unit` stands for a database, or for the node. */
	const json_t *database, *access_groups;
};

/* What holdfastd knows about the resource of a unit. The lists end with NULL. */
struct standby {
	const char *unit;
	struct profile profile;
	const char *owner; /* the other node on which the group is online, or "" */
	/* With `service sync --from`, the node that takes the owner's part; otherwise NULL. */
	const char *source;
	const char *socket, *run_directory, *state_directory, *key_file; /* of the daemon */
	char **mounts;	       /* the resolved mount points of all groups */
	char **addresses;      /* the floating IPs of the group */
	char **units;	       /* all service units that the cluster manages */
	char **compared_paths; /* further files of the service, which an administrator has named */
	char **local_directories; /* of the group: each node keeps its own */
	struct following following;
	bool clone;	  /* the unit runs on all nodes */
	bool has_storage; /* its data can be on a disk or volume of the group */
	bool provided;	  /* an earlier resource may create what the unit needs (G16a) */
	bool requested;	  /* by an administrator's command, and not by the daemon's timer */
};

static inline bool standby_is_unit(const struct standby *s)
{
	return !s->following.database && !s->following.access_groups;
}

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
bool place_is_mount_point(const struct place *place);
/* Completes a path that may be relative to the unit's working directory. Returns `ret`. */
const char *unit_make_full_path(const char *unit, const char *path, char ret[static PATH_MAX]);
/* Stores the script that the unit passes to an interpreter. Returns false if it has none. */
bool unit_find_script(const char *unit, char ret[static PATH_MAX]);
struct stat;
/* Returns `writer` together with the accounts that can change a file with this status. */
uid_t place_add_writers(uid_t writer, const struct stat *st);

/* A new file inherits the SELinux label of its directory, which a confined service may not read. */
#define LABEL_SIZE 256
/* Stores the label of a name, without following a link. It is empty if the name has none. */
void label_get(const char *path, char ret[static LABEL_SIZE]);
/* Sets a label, unless it is empty. `fd` may have O_PATH. Returns 0 or -errno. */
int label_set(int fd, const char *label);

/* ---- entry.c ---- */

enum entry_type { ENTRY_ABSENT, ENTRY_FILE, ENTRY_DIRECTORY, ENTRY_LINK };

/* What is compared of a name. */
struct entry {
	enum entry_type type;
	mode_t mode;
	/* Nodes may number an account differently. One without a name is given as in "#801". */
	char user[LOGIN_NAME_MAX], group[LOGIN_NAME_MAX];
	char content[1024]; /* the fingerprint of a file, or the target of a link */
};

struct content {
	char *data; /* ends with a NUL; NULL unless the entry is a file */
	size_t n;
};

/* Special files and unreadable names are absent. The caller frees the content, if it wants one. */
struct entry entry_read(const struct place *place, struct content *ret);
struct entry entry_read_path(const struct standby *s, const char *path, struct content *ret);
void content_free(const struct content *content);
/* Like entry_read(), but the fingerprint covers a file of any size. */
struct entry entry_read_whole(const struct place *place);
/* Opens a regular file for reading, and stores its status. Returns -1 for anything else. */
int place_open_file(const struct place *place, struct stat *ret);
/* A stamp changes with each change to a file, and is 0 for a name that does not exist. */
uint64_t entry_stamp(const struct stat *st);
uint64_t entry_read_stamp(const struct standby *s, const char *path);
/* Returns whether an account has a permission on our directory that it lacks on theirs. */
bool entry_admits_more(const struct entry *ours, const struct entry *theirs);
bool entry_equal(const struct entry *a, const struct entry *b);
/* Fails the step if a query for an account, begun with errno at 0, has had no answer. */
void account_require_answer(const void *account);
/* Returns {"uid", "gid"} of an account, which is empty if the account does not exist. */
json_t *account_describe(const char *name);
/* Returns whether only root can enter one of the directories above `path` on this node. */
bool standby_is_below_private_directory(const struct standby *s, const char *path);
/* Returns NULL for an absent entry. */
json_t *entry_to_json(const struct entry *entry);

#define PATH_LENGTH_MAX 300

struct file {
	struct entry entry;
	bool listed;	 /* false: only the other node has listed it, so the rest is unknown */
	bool referenced; /* it is listed only because another file names it or is inside it */
	bool ancestor;	 /* a directory above another file, which must exist and be no more open */
	bool argument;	 /* the unit's command names it */
	bool guessed;	 /* it may belong to other software, and is copied only if it is named */
	bool generated;	 /* the node's own key or certificate, on which no client relies */
	/* Only the file's own node knows these three. */
	bool named;	/* by an administrator, the unit or another file, and not only found */
	bool is_pem;	/* it has a key or a certificate for TLS */
	bool has_key;	/* it has such a private key */
	uint64_t stamp; /* for an automatic copy: of the file that it may replace */
	char mount[PATH_LENGTH_MAX + 1]; /* its mount point, or "" for the root */
	char path[];
};

/* Sorted by path. */
struct file_list {
	struct file **files;
	size_t n;
};
/* Returns NULL if the list lacks the path. */
struct file *file_list_find(const struct file_list *list, const char *path);
/* Returns the file with this path, which is absent if it is new. */
struct file *file_list_add(struct file_list *list, const char *path);
void file_list_free(const struct file_list *list);
/* Convert from and to the object that nodes exchange, whose keys are the paths. */
void file_list_add_json(struct file_list *list, json_t *files);
json_t *file_list_to_json(const struct file_list *list);

void fingerprint_data(const void *data, size_t n, char ret[static FINGERPRINT_SIZE]);
bool fingerprint_range(int fd, off_t offset, uint64_t size, char ret[static FINGERPRINT_SIZE]);
/* For the content of a file. Leaves out the lines that Holdfast writes on each node. */
void fingerprint_file(const char *name, const struct content *content,
		      char ret[static FINGERPRINT_SIZE]);
/* The order of the keys of objects does not matter. */
void fingerprint_json(const json_t *value, char ret[static FINGERPRINT_SIZE]);

/* ---- manifest.c ---- */

struct manifest {
	struct file_list files;
	json_t *packages; /* the version of each package by name, as the owner sends them */
	json_t *served;	  /* the directories that root's configuration names as a document root */
	uid_t writer;	  /* of the configuration, as in struct place */
	bool lacks_packages; /* Their versions are unknown. */
	bool truncated;	     /* the files are too many or too large, and `files` lacks some */
};
void manifest_collect(const struct standby *s, struct manifest *ret);
void manifest_free(const struct manifest *manifest);
/* Returns whether the name is that of a log, or of a file that an editor or a package leaves. */
bool manifest_is_leftover(const char *name);
/* Calls `found` for each full path in the text of a configuration file, which is modified. */
void manifest_find_references(char *text,
			      void (*found)(const char *path, bool included, void *userdata),
			      void *userdata);

struct manifest_line {
	const struct file *file;
	unsigned int number;
	const char *text; /* without the indentation and without the mark of a comment */
	bool is_comment;
};
/* Reads the files again. Another account may have written the lines. */
void manifest_for_each_line(const struct standby *s, const struct file_list *list,
			    void (*fn)(const struct manifest_line *line, void *userdata),
			    void *userdata);

/* ---- generated.c ---- */

bool generated_is_placeholder(const char *path);
/* Sets `generated` of each file. */
void generated_mark_files(const struct standby *s, const struct file_list *list);

/* ---- setting.c ---- */

/* The step "find-setting". */
json_t *setting_find_address(const struct standby *s, const json_t *input);

/* ---- findings.c ---- */

enum finding_kind { FINDING_OBSTACLE, FINDING_DIFFERENCE, FINDING_NOTE, FINDING_RISK };
enum action { ACTION_NONE, ACTION_ADD, ACTION_REMOVE, ACTION_REPLACE };
enum edit {
	EDIT_UNKNOWN,
	EDIT_HERE,    /* this node has the later edit */
	EDIT_NOT_HERE /* a copy from the owner undoes no edit */
};

#define DETAIL_MAX 600

struct finding {
	enum finding_kind kind;
	char text[PATH_LENGTH_MAX + 200];
	char detail[DETAIL_MAX + 1]; /* for administrators only */
	/*
	 * Stands for the finding with the states of both nodes, in either order, so an acceptance
	 * outlasts a move but not a further change.
	 */
	char id[FINGERPRINT_SIZE];
	char acceptance_id[FINGERPRINT_SIZE]; /* unless empty, an acceptance stores this instead */
	bool accepted;
	bool rehearsed; /* The rehearsal of the start has found it. */

	const struct file *file; /* the owner's, if the finding is about a file; otherwise NULL */
	enum action action;	 /* of a copy from the owner */
	bool same_content;	 /* only the owner or the mode differs */
	bool exposes;		 /* the directory admits more accounts than the owner's */
	bool opens;		 /* a copy would open the directory to more accounts */
	enum edit edit;
	bool has_versions;	/* The ledgers have decided `edit`. */
	int64_t edited_wall_us; /* of the later edit by this node's clock, if the times show it */
};

/* The caller frees the finding. */
struct finding *finding_new(enum finding_kind kind, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* `subject` says what was compared, without naming a node. */
void finding_make_id(const char *subject, const json_t *ours, const json_t *theirs,
		     char ret[static FINGERPRINT_SIZE]);
/* Returns the IDs of the accepted findings. */
json_t *findings_load_accepted(const struct standby *s);
/* Adds the "ids" of the input to them. */
void findings_accept(const struct standby *s, const json_t *input);
/* Returns the first of `n` findings and their number, as a text that fits into an event. */
json_t *standby_summarize(const char *text, size_t n);
bool standby_is_accepted(const struct standby *s, const char *path, const struct entry *ours,
			 const struct entry *theirs);

/* ---- standby.c ---- */

bool standby_has_step(const char *step);
json_t *standby_run_step(const char *unit, const char *step, const json_t *parameters);

/* ---- trial.c ---- */

/* Files that pass on their own node can fail here, above all if only some of them are copied. */
struct copy_trial {
	bool changes_units, has_passed; /* The latter is about the files before the copy. */
	const char *obstacle;		/* with the copies, or "" */
};
/* Returns why the unit would not start with this node's present files, or "". */
const char *trial_find_obstacle(const struct standby *s);
struct copy_trial trial_begin(const struct standby *s, const struct file_list *wanted);
/* For the field `may_keep` of a struct sync_job. */
bool trial_may_keep_copies(const struct standby *s, void *trial);
/* Call this after the previous files were restored. */
void trial_reload_changed_units(const struct copy_trial *trial);
/* Makes what runs on this node use the copies. A clone is only reloaded, and only if it can be. */
void trial_activate(const struct standby *s, const struct file_list *copied);

/* ---- risk.c ---- */

/*
 * Returns the lines in which the profile's script names settings that lose acknowledged writes.
 * The caller owns the result.
 */
json_t *risk_test_settings(const struct standby *s, const struct manifest *manifest);
/* Likewise for the owner's settings. Returns NULL if they are unknown. */
json_t *risk_ask_owner(const struct standby *s);
/* The step with which the owner answers. */
json_t *risk_describe(const struct standby *s, const json_t *input);

/* ---- owner.c ---- */

/*
 * Runs a step on the owner, and takes ownership of `input`. Returns NULL if the owner does not
 * answer, and {"failure": TEXT} if its step has failed.
 */
json_t *owner_run_step(const struct standby *s, const char *step, json_t *input);
/*
 * Returns the owner's "packages", "accounts", "listeners" and "process", or fails as
 * owner_run_step() does. Adds its files to `theirs`.
 */
json_t *owner_fetch_description(const struct standby *s, const struct file_list *ours,
				struct file_list *theirs);
/*
 * Adds the owner's entries for the paths that only `ours` lists to `theirs`. An absent entry means
 * that the owner certainly lacks the name. Returns false if the owner does not answer.
 */
bool owner_look_up(const struct standby *s, const struct file_list *ours, struct file_list *theirs);
/* The step with which the owner answers these two requests, in pages. */
json_t *owner_describe(const struct standby *s, const json_t *input);
/* Stores a fingerprint of a process's program and arguments. Returns false if it has none. */
bool process_get_fingerprint(pid_t pid, char ret[static FINGERPRINT_SIZE]);

/* ---- newer.c ---- */

/* The step with which the owner reports when files were changed. */
json_t *newer_read_times(const struct standby *s, const json_t *input);
/* Returns the time that a change to a file would get now, or an earlier one. */
struct timespec newer_read_file_clock(void);
/* Remembers until the next boot that the files were equal to the owner's at that time. */
void newer_record_match(const struct standby *s, struct timespec at);
/* Sets `edit` and `edited_wall_us` of those findings that have an action. */
void newer_mark_findings(const struct standby *s, struct finding *const *findings, size_t n);

/* ---- rehearse.c ---- */

/*
 * Returns an obstacle if the start of the unit would fail here, a note if a part of the rehearsal
 * was left out, or NULL. The test of the configuration runs as root only if it is `requested`.
 */
struct finding *rehearse_start(const struct standby *s, const struct manifest *manifest);
/* The numbers pass between nodes. A service without a test passes. */
enum test_result { TEST_INCONCLUSIVE, TEST_PASSED, TEST_FAILED };
/* Runs the test of the configuration on the owner, where only its success is a pass (G16f). */
enum test_result rehearse_test_conclusively(const struct standby *s,
					    const struct manifest *manifest);

/* ---- client_rules.c: the files of a replicated PostgreSQL database that standbys follow ---- */

/* Returns the paths, or an empty array while the server has no configuration. */
json_t *client_rules_list(const struct standby *s);
enum test_result client_rules_test(const struct standby *s);
void client_rules_reload(const struct standby *s);

/* ---- node_files.c: the settings of the node itself, outside the cluster's configuration ---- */

/* Returns patterns. */
json_t *node_files_list(void);
enum test_result node_files_test(const struct manifest *manifest);
/* Returns the package that must be installed before this file is copied, or NULL. */
const char *node_files_find_missing_package(const char *path);
/* Starts, stops or restarts the units that the copies concern. */
void node_files_activate(const struct file_list *copied);
/* The step that lists the programs and accounts on which this node's settings rely. */
json_t *node_files_describe_needs(const struct standby *s, const json_t *input);
/* Returns what this node lacks of such a list, as a phrase, or "". */
const char *node_files_find_unmet_needs(const json_t *needs);

/* ---- sync.c ---- */

/* The step with which the owner sends a part of a file to a node with version 0.11.0. */
json_t *sync_read_file(const struct standby *s, const json_t *input);

struct sync_job {
	const struct file_list *wanted;
	/* If this returns false after the copy, the previous files are restored. May be NULL. */
	bool (*may_keep)(const struct standby *s, void *userdata);
	void *userdata;
	bool is_automatic; /* It replaces only files with the expected stamps. */
	bool is_partial;   /* The files do not belong together, so an error stops only its own. */

	char backup[PATH_MAX]; /* the directory with the previous files, or "" */
	const char *error;     /* or NULL */
	bool is_outdated;      /* The error is only that a file has changed meanwhile. */
	bool has_begun, was_undone, has_failed_directory;
	size_t n_changed;
	const char *first_changed;
};
/* Makes this node's files like the wanted ones. */
void sync_run(const struct standby *s, struct sync_job *job);
/* Removes the backups of automatic copies after a week, or a day if space is short. */
void sync_remove_old_backups(const struct standby *s);
/* sync_run() for a command: an error fails the step. Returns false if the copy was undone. */
bool sync_apply(const struct standby *s, const struct file_list *wanted,
		bool (*may_keep)(const struct standby *s, void *userdata), void *userdata,
		char ret_backup[static PATH_MAX]);

#endif
