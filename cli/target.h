/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TARGET_H
#define HF_CLI_TARGET_H

/* The agents of all servers, for commands that have to ask each of them. */

#include "cli/cli.h"

#define TARGETS_MAX	32
#define TARGET_ERROR	(CTL_HOST_ERROR_SIZE + 64)
#define CONFIG_TEXT_MAX (1024 * 1024)

struct target {
	char name[64];
	bool self;		   /* the agent that is asked first */
	bool in_cluster;	   /* by its word: it takes part, so it must be reached */
	struct ctl_client *client; /* NULL: it cannot be reached, and error says why */
	bool reserved;		   /* for the configuration that comes by this connection */
	json_t *status;		   /* its own, without lists; NULL likewise */
	bool applied;		   /* it works by the new configuration */
	json_t *prepared;	   /* the reply of ConfigPrepare */
	int result;		   /* of targets_prepare() */
	char id[32];		   /* of what is reserved */
	char error[TARGET_ERROR];
};

struct targets {
	size_t n;
	struct target of[TARGETS_MAX];
	json_t *status; /* of the agent that is asked first */
};

/* Asks for the status of each. */
_must_check_ enum cli_exit targets_find(struct cli *cli, struct targets *ret);
void targets_done(struct targets *targets);

/* Does something with each target from `first` on, all at the same time: only with what is its own,
 * and without a word to the user. */
typedef void (*target_fn)(struct cli *cli, struct target *target, void *userdata);
void targets_each(struct cli *cli, struct targets *targets, size_t first, target_fn fn,
		  void *userdata);

/* 0 with *ret (may be NULL), or -errno and a sentence in target->error. Takes over `parameters`. */
_must_check_ int target_call(struct target *target, const char *method, json_t *parameters,
			     uint64_t timeout_us, json_t **ret);
/* The connection anew, and a new status: of an agent that was started again. */
_must_check_ int target_reconnect(struct cli *cli, struct target *target);
/* A new status. */
_must_check_ int target_refresh(struct target *target);
/* By its own word, asked for now: the cluster service does not run there. */
bool target_has_stopped(struct target *target);
/* UTF-8. */
struct config_text {
	char *text;
	size_t n;
	const char *base; /* it is only what agents write, made of the configuration with this
			   * hash; NULL: a file */
};
/*
 * Hands a text over to all at the same time, and has it checked and kept: see `result` of each.
 * Nobody else's is taken there until targets_done(). The first one that is there decides whose turn
 * it is (C1), and is returned: if it refuses, no other one is asked.
 */
struct target *targets_prepare(struct cli *cli, struct targets *targets, struct config_text *text);

/* The whole text of the configuration that the agent works by, for the caller to free. */
_must_check_ enum cli_exit config_get_text(struct cli *cli, char **ret, size_t *ret_n);
/* The configuration in force as holdfast-tool WORD changes it, which is told `key`: `value`.
 * *ret, the caller's, has it as "text". */
_must_check_ enum cli_exit config_ask_changed(struct cli *cli, const char *word, const char *key,
					      const char *value, json_t **ret);
/* Applies a text as a person would: every node checks it, and what runs goes on. */
enum cli_exit config_apply_text(const struct cli *cli, const char *text);

/* The text of a file; CLI_FAILED with a message if it cannot be sent. */
_must_check_ enum cli_exit config_read_file(struct cli *cli, const char *path, char **ret,
					    size_t *ret_n);

/* How much of a text goes in one message: JSON makes up to six bytes of one. */
size_t target_part(const char *text, size_t n);

#endif
