/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_REFS_H
#define HF_INCLUDE_CONFIG_REFS_H

/* Lists the files that a configuration refers to. */

#include "include/config.h"

enum config_ref {
	CONFIG_REF_SECRET_FILE, /* the path of a key or a password */
	CONFIG_REF_PUBLIC_FILE, /* the path of a certificate */
	CONFIG_REF_PROGRAM,	/* the path or name of a program */
};

/*
 * The callback of config_visit_refs(). `value` is never NULL, and belongs to the configuration. The
 * same value may be passed more than once.
 */
typedef void config_ref_fn(enum config_ref kind, const char *value, void *userdata);
void config_visit_refs(const struct config *config, config_ref_fn *visit, void *userdata);

#endif
