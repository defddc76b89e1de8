/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_RUN_METADATA_H
#define HF_FENCE_RUN_METADATA_H

/*
 * The metadata of a fence agent, in the XML format of FenceAgentAPI.md. The functions in the first
 * part of this header do no I/O.
 */

#include "include/config.h"
#include "include/proc.h"

#define FENCE_METADATA_MAX	   (512U * 1024)
#define FENCE_METADATA_NAME	   64
#define FENCE_METADATA_ERRMSG_SIZE 240

enum fence_meta_action {
	FENCE_META_OFF,
	FENCE_META_REBOOT,
	FENCE_META_STATUS,
	FENCE_META_RESET,
	FENCE_META_CYCLE,
	FENCE_META_DIAG,
	FENCE_META_IDENTIFY,
	FENCE_META_ACTION_COUNT_
};

enum fence_meta_kind {
	FENCE_META_STRING,
	FENCE_META_BOOLEAN,
	FENCE_META_INTEGER,
	FENCE_META_SECOND,
	FENCE_META_SELECT
};

struct fence_meta_param {
	char name[FENCE_METADATA_NAME], obsoletes[FENCE_METADATA_NAME];
	bool required, deprecated, has_default, default_is_true;
	enum fence_meta_kind kind;
	/* the parameter's choices, as a range in fence_metadata.options */
	uint16_t first_option, n_options;
};

#define FENCE_META_PARAMS_MAX  256
#define FENCE_META_OPTIONS_MAX 512

struct fence_metadata {
	uint16_t n_params, n_options;
	unsigned int actions; /* bit mask of enum fence_meta_action */
	/* the agent cuts off access rather than power; a returning node must run "on" */
	bool isolates;
	struct fence_meta_param params[FENCE_META_PARAMS_MAX];
	char options[FENCE_META_OPTIONS_MAX][FENCE_METADATA_NAME];
};

/*
 * Parses the XML metadata of a fence agent. Returns 0, -ENOMEM, or -EBADMSG with a message in
 * `errmsg`. *ret is written only on success.
 */
_must_check_ int fence_metadata_parse(const char *xml, size_t n, struct fence_metadata *ret,
				      char errmsg[FENCE_METADATA_ERRMSG_SIZE]);
bool fence_metadata_has_action(const struct fence_metadata *meta, enum fence_meta_action action);
/* Returns the parameter of this name, or NULL. */
const struct fence_meta_param *fence_metadata_find_param(const struct fence_metadata *meta,
							 const char *name);
/*
 * Returns whether "name=value" sets a boolean parameter to false, and the default of that parameter
 * is not true (X27).
 */
bool fence_metadata_is_needless_false(const struct fence_metadata *meta, const char *pair);
/* Returns whether `value` is among the choices of `param`. */
bool fence_metadata_has_option(const struct fence_metadata *meta,
			       const struct fence_meta_param *param, const char *value);

typedef void (*fence_metadata_report_fn)(const char *problem, void *userdata);
/*
 * Reports every problem with the parameters of a device: unknown names, invalid values, and missing
 * required parameters. `plugs` describes the fencing levels that use the device: 0 if none of them
 * specifies a plug, 1 if some do, and 2 if all do.
 */
typedef void fence_metadata_check_fn(const struct fence_metadata *meta,
				     const struct fence_device_config *device, unsigned int plugs,
				     fence_metadata_report_fn say, void *userdata);
fence_metadata_check_fn fence_metadata_check_device;

/*
 * Returns why a device with this agent cannot fence a node as configured, or NULL. An agent that
 * does not switch power, or that ignores its plug, never confirms that a node is off. `plug` is set
 * if a fencing level names a plug of the device.
 */
const char *fence_metadata_unusable_reason(const struct fence_metadata *meta,
					   const struct fence_device_config *device, bool plug);

/* ---- The following functions run the agent, and may block ---- */

/* The state of a metadata query that runs in the background. */
struct fence_metadata_reader {
	struct proc_watch process;
	struct proc_output output;
};
void fence_metadata_read_start(struct fence_metadata_reader *reader, const char *path,
			       uint64_t limit_us);
/* Waits for the metadata and parses them. Returns the same errors as fence_metadata_read(). */
_must_check_ int fence_metadata_read_finish(struct fence_metadata_reader *reader,
					    struct fence_metadata *ret,
					    char errmsg[FENCE_METADATA_ERRMSG_SIZE]);

/* Runs the agent and parses its metadata. Returns 0, or -errno with a message in `errmsg`. */
_must_check_ int fence_metadata_read(const char *path, struct fence_metadata *ret,
				     char errmsg[FENCE_METADATA_ERRMSG_SIZE]);

#endif
