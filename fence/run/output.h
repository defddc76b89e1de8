/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_RUN_OUTPUT_H
#define HF_FENCE_RUN_OUTPUT_H

/* Interprets the output of a fence agent, and removes secrets from it. This module does no I/O. */

#include "include/proc.h"

#define FENCE_SECRETS_MAX 64

/* The secret values that must be masked in any output. */
struct fence_secrets {
	size_t n;
	const char *value[FENCE_SECRETS_MAX];
};

/*
 * Copies the last non-empty line of an agent's output to `text`, in printable form and with every
 * secret masked. The result is "" if there is no such line. A line that was truncated at the front
 * is not shown, because it may start with part of a secret that cannot be recognized.
 */
void fence_output_last_line(const struct proc_output *output, const struct fence_secrets *secrets,
			    char *text, size_t size);
/* Like fence_output_last_line(), for `n` bytes of any text. */
void fence_redact_last_line(const char *data, size_t n, const struct fence_secrets *secrets,
			    char *text, size_t size);
/*
 * Copies the value of the first output line "key=value" to `text`, in printable form and with every
 * secret masked. The result is "" if there is no such line.
 */
void fence_output_get_value(const struct proc_output *output, const struct fence_secrets *secrets,
			    const char *key, char *text, size_t size);
/*
 * Returns whether the output is empty or contains the word "off". Only then does exit code 2 of the
 * action `status` mean that the power is off. An agent that exits with 2 for another reason, such
 * as a syntax error in a script, always prints something.
 */
bool fence_output_consistent_with_off(const struct proc_output *output);

#endif
