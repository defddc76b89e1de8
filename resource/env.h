/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_ENV_H
#define HF_RESOURCE_ENV_H

/* Environments of programs, "NAME=value" each; exec_env_new() makes what all have. */

#include "include/resource.h"

#define EXEC_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

struct env_builder {
	char **env;
	size_t n;
	bool failed;
};
/* `base` is taken over; NULL: nothing yet. */
struct env_builder env_builder_init(char **base);
void env_add(struct env_builder *b, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Allocated NULL-terminated vector; NULL: -ENOMEM, and nothing is left of it. */
char **env_builder_finish(struct env_builder *b);

/* For the tables in tests. */
const char *exec_env_clp_event(uint8_t cause);
const char *exec_env_clp_factor(const struct exec_context *context);

#endif
