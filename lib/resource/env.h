/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_ENV_H
#define HF_LIB_RESOURCE_ENV_H

/*
 * Builds vectors of strings: environments ("NAME=value") and argument lists. exec_env_new() creates
 * the variables common to all programs.
 */

#include "include/resource.h"

#define EXEC_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

struct env_builder {
	char **env;
	size_t n;
	bool failed;
};
/*
 * Returns a builder that appends to the vector `base` and takes ownership of it. `base` may be
 * NULL.
 */
struct env_builder env_builder_init(char **base);
void env_add(struct env_builder *b, const char *format, ...) __attribute__((format(printf, 2, 3)));
/*
 * Returns the NULL-terminated vector, to be freed with exec_env_free(). If an allocation has failed
 * along the way, frees the vector and returns NULL.
 */
char **env_builder_finish(struct env_builder *b);

/*
 * Return the values of the environment variables CLP_EVENT and CLP_FACTOR, which tell a CLUSTERPRO
 * script why it is run. Exported for tests.
 */
const char *exec_env_clp_event(uint8_t cause);
const char *exec_env_clp_factor(const struct exec_context *context);

#endif
