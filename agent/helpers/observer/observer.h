/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_OBSERVER_OBSERVER_H
#define HF_AGENT_HELPERS_OBSERVER_OBSERVER_H

/*
 * The parts of `holdfast-tool observe`, which finds the data that services write outside their
 * groups' storage (G16d; docs/design/applications.md). This code runs as root and may block. It
 * reads only metadata, because the services' accounts control the files.
 */

#include "agent/operations/steps/application.h"
#include "include/config_mounts.h"
#include "include/event.h"

#include <limits.h>
#include <sys/types.h>

/* An observed unit. The constant data belong to the daemon's latest request. */
struct observed_service {
	const char *resource, *unit;
	/* The mount points of its group, and the directories that were accepted as local. */
	const json_t *exempt;
	json_t *profile_values; /* owned; NULL until the profile is needed */
	struct profile profile; /* points into those values */
};

/* ---- tracer.c ---- */

struct tracer;

/* A file that a unit has written. */
struct traced_file {
	uint64_t unit; /* see tracer_identify_unit() */
	dev_t device;
	ino_t inode;	  /* 0: any regular file with this path counts */
	const char *path; /* from the root of its file system */
};

/* The object file of bpf/writes.bpf.c. */
extern const unsigned char writes_bpf_object[];
extern const size_t writes_bpf_object_bytes;

/* Starts tracing, which lasts until this process exits. Returns NULL with the reason otherwise. */
struct tracer *tracer_start(char ret_reason[static EVENT_TEXT_SIZE]);
/* Returns a number other than 0 that stands for the unit. */
uint64_t tracer_identify_unit(const char *unit);
/* These two replace the earlier list. */
void tracer_set_units(struct tracer *tracer, const struct observed_service *services, size_t n);
void tracer_skip_devices(struct tracer *tracer, const dev_t *devices, size_t n);
/*
 * Calls `visit` for each file that was written at least `age_us` ago and still has a name, and
 * forgets it. Renews the budgets (bpf/layout.h).
 */
void tracer_collect(struct tracer *tracer, uint64_t age_us,
		    void (*visit)(const struct traced_file *file, void *userdata), void *userdata);

/* ---- local_mounts.c ---- */

struct local_mount {
	dev_t device;
	char *root, *target; /* as in /proc/self/mountinfo, but "" for "/" */
	bool stays_behind;   /* It is neither the cluster's storage, nor shared, nor in memory. */
};

struct local_mounts {
	struct local_mount *entries;
	size_t n;
	dev_t *cluster_devices; /* mounted on the cluster's mount points */
	size_t n_cluster_devices;
	bool has_zfs;
};

/* Reads the mount table. `cluster_mount_points` is an array of strings. */
void local_mounts_read(const json_t *cluster_mount_points, struct local_mounts *ret);
void local_mounts_free(struct local_mounts *mounts);
/*
 * Stores the path by which this node reaches the file. Returns false if the file is gone, or if it
 * would not stay behind in a move.
 */
bool local_mounts_find_path(const struct local_mounts *mounts, const struct traced_file *file,
			    char ret[static PATH_MAX]);
/* Returns whether `path`, which contains no links, is on a file system that stays behind. */
bool local_mounts_contain(const struct local_mounts *mounts, const char *path);

/* ---- rules.c ---- */

enum write_kind {
	WRITE_HARMLESS, /* a log, a runtime file, a declared cache, or an exempt path */
	WRITE_DOUBTFUL, /* Only its path suggests a cache or a log. It is mentioned once. */
	WRITE_DATA,
};

/* Decides by the path and by service->profile. */
enum write_kind rules_classify(const struct observed_service *service, const char *file);
/* Returns whether the file is in the unit's CacheDirectory=. False if systemd does not answer. */
bool rules_is_cache_of_unit(const char *unit, const char *file);
/* Returns whether the path is one of service->exempt, or inside one. */
bool rules_is_exempt(const struct observed_service *service, const char *path);
/*
 * Stores the directory that the administrator should move or accept, which is the file itself if
 * that is in a directory such as /etc. The result fits into an event, and contains no comma and no
 * apostrophe, so that a command can name it.
 */
void rules_choose_directory(const struct observed_service *service, const char *file,
			    char ret[static EVENT_TEXT_SIZE]);

/* ---- findings.c ---- */

#define FINDINGS_PER_UNIT 16 /* of each kind */

struct finding {
	char *unit;
	char *file;   /* the first one that was seen */
	char *extent; /* the longest path that contains all files that were seen */
	char directory[EVENT_TEXT_SIZE];
	enum write_kind kind; /* not WRITE_HARMLESS */
	bool is_new;	      /* The daemon has not been told yet. */
};

struct findings {
	struct finding *entries; /* oldest first */
	size_t n;
	bool unsaved;
	int save_error; /* of the last attempt, or 0 */
};

/* Appends the findings in a file of findings_save(). A missing or damaged file has none. */
void findings_load(struct findings *findings, const char *path);
/* Writes the file if the findings have changed. After an error, the next call tries again. */
void findings_save(struct findings *findings, const char *path);
/* Returns whether a finding of the unit, of at least this kind, contains the file. */
bool findings_cover(const struct findings *findings, const char *unit, enum write_kind kind,
		    const char *file);
/* Adds the file to the extent of the unit's finding of data that contains it, if there is one. */
void findings_extend(struct findings *findings, const char *unit, const char *file);
/* Copies the arguments, and removes the findings inside `directory` that the new one replaces. */
void findings_add(struct findings *findings, const char *unit, enum write_kind kind,
		  const char *directory, const char *file);
void findings_remove(struct findings *findings, size_t index);

/* ---- observer.c ---- */

/* The subcommand `observe` runs until the daemon ends it (include/ipc/observer.h). */
int observer_main(int argc, char **argv);

#endif
