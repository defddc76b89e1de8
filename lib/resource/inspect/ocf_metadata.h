/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_INSPECT_OCF_METADATA_H
#define HF_LIB_RESOURCE_INSPECT_OCF_METADATA_H

/*
 * The metadata of an OCF agent: its parameters, and the timeouts and intervals of its actions.
 * Reading the metadata can be slow, so only processes that are allowed to block may read it.
 */

#include "include/resource.h"

#define OCF_PARAMETERS_MAX 256
#define OCF_NAME_SIZE	   64
#define OCF_METADATA_MAX   (512U * 1024)

struct ocf_parameter {
	char name[OCF_NAME_SIZE];
	bool required; /* the parameter is required and has no default */
};

struct ocf_metadata {
	uint16_t n_parameters;
	struct ocf_parameter parameters[OCF_PARAMETERS_MAX];
	/* timeouts that the agent recommends, in seconds; 0: not specified */
	uint32_t start_s, stop_s;
	uint8_t n_checks;
	/* the recurring monitor actions, the quickest first */
	struct resource_check checks[RESOURCE_CHECKS_MAX];
	/* every monitor action of the agent has a role, so the agent is meant for clones */
	bool by_role;
	bool promotes;
	bool validates; /* the agent implements the action validate-all */
};

/*
 * Parses the XML metadata of an agent, without any I/O. Returns 0, or -EBADMSG or -ENOMEM with a
 * message in `errmsg`.
 */
_must_check_ int ocf_metadata_parse(const char *xml, size_t n, struct ocf_metadata *ret,
				    char errmsg[static EVENT_TEXT_SIZE]);
/*
 * Runs the meta-data action of the agent at `path` and waits for it. Returns 0, or -errno with a
 * message in `errmsg`.
 */
_must_check_ int ocf_metadata_read(const char *path, struct ocf_metadata *ret,
				   char errmsg[static EVENT_TEXT_SIZE]);

#endif
