/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_RUN_OUTPUT_H
#define HF_FENCE_RUN_OUTPUT_H

/* Interprets the output of a fence agent, and removes secrets from it. Pure. */

#include "include/proc.h"

#define FENCE_SECRETS_MAX 64

/* Values that are never shown. */
struct fence_secrets {
	size_t n;
	const char *value[FENCE_SECRETS_MAX];
};

/*
 * Copies the last non-empty line as printable text, with every secret masked; "" if there is none.
 * A line whose beginning was lost is not shown, because it may begin within a secret.
 */
void fence_output_last_line(const struct proc_output *output, const struct fence_secrets *secrets,
			    char *text, size_t size);
/* The same for any text. */
void fence_redact_last_line(const char *data, size_t n, const struct fence_secrets *secrets,
			    char *text, size_t size);
/* Copies the value of the first line "key=value", cleaned in the same way; "" if there is none. */
void fence_output_get_value(const struct proc_output *output, const struct fence_secrets *secrets,
			    const char *key, char *text, size_t size);
/*
 * Whether the output is empty or contains the word "off". A `status` action that exits with 2 for
 * another reason, such as a syntax error in a script, always prints something.
 */
bool fence_output_allows_off(const struct proc_output *output);

#endif
