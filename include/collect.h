/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_COLLECT_H
#define HF_INCLUDE_COLLECT_H

/*
 * Collects one node's part of a report or a backup (docs/design/backup.md). These functions block.
 * If memory runs out, they terminate the process, because continuing could leave a secret
 * unredacted.
 */

#include "include/config.h"
#include "lib/util/redact.h"

#define CONFIG_DIRECTORY "/etc/holdfast"
/*
 * The maximum size of a file in a backup, in bytes. The limit ensures that the encoded file fits
 * into one Varlink reply.
 */
#define BACKUP_FILE_MAX (1024 * 1024)

/* ---- removing secrets (BK2) ---- */

/*
 * Returns a new redactor with the secret files in CONFIG_DIRECTORY, and those of `config` unless it
 * is NULL. Needs root.
 */
struct redactor *collect_load_secrets(const struct config *config);
/* Filters all strings in `json` in place. */
void collect_filter_json(const struct redactor *redactor, json_t *json);

/* ---- collecting ---- */

struct collector {
	/*
	 * Called for each collected item, which is one reply of GetReport or GetBackup
	 * (io.holdfast.Agent.varlink). The callback takes ownership of `item`.
	 */
	void (*emit)(json_t *item, void *userdata);
	void *userdata;
	struct redactor *redactor; /* Removes secrets from reports; backups keep them. */
};

enum diagnostics {
	DIAGNOSTICS_BASIC = 1,	  /* versions, Holdfast's journal, network and storage */
	DIAGNOSTICS_KERNEL = 2,	  /* the kernel log, which only administrators may see */
	DIAGNOSTICS_FIREWALL = 4, /* needs CAP_NET_ADMIN, which the manager does not have */
	DIAGNOSTICS_SERVICES = 8, /* the output of services, at an administrator's request (BK9) */
};
#define REPORT_SERVICES_FILE "services-unfiltered.txt"

/* Removes the secrets from `text` and adds the result to the file `name` in the report. */
void collect_text(const struct collector *c, const char *name, const char *text);
/* Emits the configuration without comments, command arguments and agent parameters. */
void collect_public_config(const struct collector *c, const struct config *config);
/*
 * Runs the diagnostic commands selected by `which`, a mask of enum diagnostics. Each command has a
 * timeout of 10 s.
 */
void collect_diagnostics(const struct collector *c, unsigned int which);
/* Emits the files that a backup needs besides the configuration itself, including secrets. */
void collect_backup_files(const struct collector *c, const struct config *config);
/* Returns the bytes as a new JSON string of hexadecimal digits. */
json_t *collect_encode_bytes(const char *data, size_t n);
/* Returns whether the normalized absolute `path` is `directory` or lies below it. */
bool collect_path_is_within(const char *path, const char *directory);

#endif
