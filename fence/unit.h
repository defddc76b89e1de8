/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_UNIT_H
#define HF_FENCE_UNIT_H

/* One device of a level, made ready for its fence agent: program, parameters, secrets. It reads
 * files, so it is for processes that may wait. */

#include "include/config.h"
#include "fence/output.h"
#include "util/secret.h"

enum fence_unit_kind {
	FENCE_UNIT_THIRD_PARTY,
	FENCE_UNIT_OWN,	   /* fence_holdfast_*: its `off` is confirmed by two readings */
	FENCE_UNIT_SCRIPT, /* fence_holdfast_script: its word is all there is */
};

#define FENCE_INPUT_MAX	  (32U * 1024)	     /* fits into a pipe, so that writing it never waits */
#define FENCE_OUTPUT_MAX (4U * 1024 * 1024) /* more than any fence agent has to say */
extern char *const fence_environment[4];

struct fence_unit {
	const struct fence_device_config *device;
	const char *plug; /* NULL: none */
	enum fence_unit_kind kind;
	char path[PATH_MAX];
	const char *body; /* what the agent reads behind the action, in the arena */
};

enum fence_unit_kind fence_unit_classify_agent(const char *agent);
/* The program of an agent: a name, or an absolute path. -errno with a sentence. */
_must_check_ int fence_unit_find_agent(const char *agent, char ret_path[PATH_MAX], char *errmsg,
				       size_t size);
/*
 * Fills `path`, `kind` and `body` of a unit whose device and plug are given, and adds its secrets.
 * `nodename`: of the server it is about; `self`: of this one. `inband`: both are the same, by its
 * own BMC (the unit's address is left out). -errno with a sentence.
 */
struct fence_unit_target {
	const char *nodename, *self;
	bool inband;
};
_must_check_ int fence_unit_prepare(struct fence_unit *unit, const struct fence_unit_target *target,
				    struct secret_arena *arena, struct fence_secrets *secrets,
				    char errmsg[SECRET_ERRMSG_SIZE]);
/* The unit is our IPMI agent, which can reach this server's own BMC without a network. */
bool fence_unit_supports_inband(const struct fence_unit *unit);

#endif
