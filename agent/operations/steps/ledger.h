/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_LEDGER_H
#define HF_AGENT_OPERATIONS_STEPS_LEDGER_H

/*
 * A node's ledger lists the files of a service that standbys follow (G16f). Each file has a version
 * vector, which tells an outdated copy from an edit without comparing the nodes' clocks. All memory
 * lasts until the process exits.
 */

#include "agent/operations/steps/watch.h"

enum record_flag {
	RECORD_CONTENT = 1 << 0, /* static content, and not configuration */
	RECORD_TOP = 1 << 1,	 /* a directory whose whole tree is listed */
	/* These four are as in struct file. */
	RECORD_ANCESTOR = 1 << 2,
	RECORD_REFERENCED = 1 << 3,
	RECORD_GUESSED = 1 << 4,
	RECORD_GENERATED = 1 << 5,
	/* Its tree is missing or its file system is unmounted. The record has its last state. */
	RECORD_UNAVAILABLE = 1 << 6,
	RECORD_OPAQUE = 1 << 7,	  /* The node does not list this name or anything below it. */
	RECORD_PACKAGED = 1 << 8, /* The file is as this node's version of its package ships it. */
};

/* A record of the type ENTRY_ABSENT stands for a deletion. No string is NULL. */
struct record {
	const char *path;
	const char *user, *group, *content; /* as in struct entry */
	/* "NODE=TIME " for the last edit on each node; "" for a file that nobody has edited. */
	const char *version;
	const char *mount; /* as in struct file */
	/* If the text names a node, its fingerprint without this node's name and addresses. */
	const char *neutral;
	uint64_t type, mode, flags, size;
	/* The nodes that the text names, and those whose address it has, by their order. */
	uint64_t names, addresses;
	uint64_t stamp;	       /* see entry_stamp() */
	uint64_t seen_wall_us; /* when this node has last read the file */
};

#define LEDGER_RECORDS_MAX 1000000

struct ledger {
	struct record *records;
	size_t n, room;
	bool exists; /* It was read from a file. */
};

/* ---- ledger.c ---- */

const char *ledger_keep_data(const char *data, size_t n);
const char *ledger_keep_text(const char *text);
struct record *ledger_append(struct ledger *ledger, struct record record);
void ledger_sort(struct ledger *ledger);
/* These need a sorted ledger, and return NULL if it has no such record. */
struct record *ledger_find(const struct ledger *ledger, const char *path);
/* Returns the nearest record above `path` that is no deletion and has all of the `flags`. */
struct record *ledger_find_above(const struct ledger *ledger, const char *path, uint64_t flags);

/* The records point into `data`, which a NUL must follow. Returns false if it is damaged. */
bool ledger_parse(const char *data, size_t n, struct ledger *ret);
void record_write(const struct record *record, FILE *out);
/* A missing or damaged file gives an empty ledger. */
struct ledger ledger_load(const char *path);
void ledger_save(const struct ledger *ledger, const char *path);

struct entry record_get_entry(const struct record *record);
void record_set_entry(struct record *record, const struct entry *entry);
bool record_has_same_entry(const struct record *a, const struct record *b);

/* Two nodes exchange only the buckets whose digests differ. */
#define LEDGER_BUCKETS	    1024
#define BUCKET_DIGEST_BYTES 8
struct ledger_digests {
	uint8_t buckets[LEDGER_BUCKETS][BUCKET_DIGEST_BYTES];
	char all[FINGERPRINT_SIZE];
	char configuration[FINGERPRINT_SIZE]; /* of the records that are not content */
};
size_t ledger_get_bucket(const char *path);
void ledger_compute_digests(const struct ledger *ledger, struct ledger_digests *ret);

/* Returns whether `later` has every edit of `earlier`. Equal versions include each other. */
bool version_includes(const char *later, const char *earlier);
/* Returns the version after an edit on `node`. */
const char *version_add_edit(const char *version, const char *node, uint64_t now_wall_us);
uint64_t version_get_newest_time(const char *version);

/* ---- scan.c ---- */

/* Returns the path of a file of the unit below the state directory or the run directory. */
const char *scan_get_path(const struct standby *s, const char *directory, const char *suffix);
/* Waits until no other process changes the ledger or the files. The lock ends with the process. */
void scan_lock(const struct standby *s);
void scan_unlock(void);
/* Compares the files with the stored ledger, records the edits, and stores the result. */
struct ledger scan_refresh(const struct standby *s);
/* Returns the record of a path that the ledger lacks. */
struct record scan_probe(const struct standby *s, const char *path, bool is_content);
/* Returns whether the files of the configuration are still those of the ledger. */
bool scan_is_configuration_current(const struct standby *s, const struct ledger *ledger);

/* ---- content.c ---- */

/* Appends the static content, and reads only the files whose stamps differ from those in `old`. */
void content_collect(const struct standby *s, const struct manifest *manifest,
		     const struct ledger *old, struct ledger *ret);
/* Returns whether this node keeps the path out of the copy. */
bool content_is_excluded(const struct standby *s, const char *path);
/* Returns whether a directory is or should be the top of static content. */
bool content_is_root(const char *path);

/* ---- host_names.c ---- */

/* Sets `names`, `addresses` and `neutral` from the text of a file. */
void host_names_find(const struct standby *s, const char *text, struct record *record);
/* Returns the bit of a node in those fields. */
uint64_t host_names_get_bit(const struct standby *s, const char *node);

/* ---- exchange.c ---- */

/* The other node's records in the buckets that differ. In the others, they equal ours. */
struct remote_ledger {
	struct ledger differing;
	bool differs[LEDGER_BUCKETS];
	const char *configuration; /* its digest */
};
/* Returns NULL, or why the ledger is unknown. With `refresh`, the other node scans first. */
const char *exchange_fetch(const struct standby *s, const struct ledger *ours, bool refresh,
			   struct remote_ledger *ret);
/* The steps with which the other node answers. */
json_t *exchange_describe_ledger(const struct standby *s, const json_t *input);
json_t *exchange_describe_page(const struct standby *s, const json_t *input);

/* ---- divergence.c ---- */

enum verdict {
	VERDICT_IGNORE,	  /* The automatic copy does not deal with this path. */
	VERDICT_COPY,	  /* The owner's state includes all edits of this node. */
	VERDICT_OWN,	  /* The files differ only by their hosts or their packages. */
	VERDICT_HELD,	  /* A copy would be unsafe. */
	VERDICT_CONFLICT, /* This node has an edit that the owner lacks. */
};

struct divergence {
	struct record ours, theirs;
	enum verdict verdict;
	const char *reason; /* follows the path in a message, from VERDICT_OWN on */
};

struct divergences {
	struct divergence *items; /* sorted by path */
	size_t n;
	bool has_adopted; /* Versions in `ours` were changed. */
};

/* Judges each path that differs. Where the files are equal, `ours` adopts the other's version. */
struct divergences divergence_find_all(const struct standby *s, struct ledger *ours,
				       const struct remote_ledger *theirs);
struct divergence *divergence_find(const struct divergences *all, const char *path);
/* Returns whether a copy would only open a directory to more accounts. */
bool divergence_opens(const struct divergence *d);
void divergences_free(const struct divergences *all);

/* ---- follow.c ---- */

/* One pass of the follower. Returns "state", "text", and perhaps "copied". */
json_t *follow_run_pass(const struct standby *s, const json_t *input);
/* The step with which the owner tests its configuration for a standby. */
json_t *follow_test_configuration(const struct standby *s, const json_t *input);

#endif
