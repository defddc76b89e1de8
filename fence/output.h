/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_OUTPUT_H
#define HF_FENCE_OUTPUT_H

/* What a fence agent prints, and what of it may be shown. Pure. */

#include "include/proc.h"

#define FENCE_SECRETS_MAX 64

/* Values that are never shown. */
struct fence_secrets {
	size_t n;
	const char *value[FENCE_SECRETS_MAX];
};

/*
 * The last line that is not empty, as printable text with each secret blanked out; "" if there is
 * none. Whatever was cut off in front, perhaps within a secret, is not shown.
 */
void fence_output_last_line(const struct proc_output *output, const struct fence_secrets *secrets,
		       char *text, size_t size);
/* The same for any text: of several lines the last one. */
void fence_redact_last_line(const char *data, size_t n, const struct fence_secrets *secrets, char *text,
		      size_t size);
/* The value of the first line "key=value", cleaned like the above; "" if there is none. */
void fence_output_get_value(const struct proc_output *output, const struct fence_secrets *secrets,
			const char *key, char *text, size_t size);
/* The output has the word "off", or is empty. A `status` that ends with 2 for another reason (a
 * shell or an interpreter that found a mistake does so) always prints something. */
bool fence_output_allows_off(const struct proc_output *output);

#endif
