/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_OCF_METADATA_H
#define HF_RESOURCE_OCF_METADATA_H

/* What an OCF agent says of itself: its parameters, and how long and how often its actions are to
 * run. Reading it may take long: it is for processes that may wait. */

#include "include/resource.h"

#define OCF_PARAMETERS_MAX 256
#define OCF_NAME_SIZE	   64
#define OCF_METADATA_MAX   (512U * 1024)

struct ocf_parameter {
	char name[OCF_NAME_SIZE];
	bool required; /* and has no default */
};

struct ocf_metadata {
	uint16_t n_parameters;
	struct ocf_parameter parameters[OCF_PARAMETERS_MAX];
	uint32_t start_s, stop_s; /* time limits; 0: it says none */
	uint8_t n_checks;
	struct resource_check checks[RESOURCE_CHECKS_MAX]; /* the quickest first */
	bool by_role; /* it only monitors what has a role: it is for another kind of resource */
	bool promotes;
	bool validates; /* it can check its parameters */
};

/* Pure. -EBADMSG with a sentence, -ENOMEM. */
_must_check_ int ocf_metadata_parse(const char *xml, size_t n, struct ocf_metadata *ret,
				    char errmsg[static EVENT_TEXT_SIZE]);
/* Runs the agent, by its path, and waits for it. -errno with a sentence. */
_must_check_ int ocf_metadata_read(const char *path, struct ocf_metadata *ret,
				   char errmsg[static EVENT_TEXT_SIZE]);

#endif
