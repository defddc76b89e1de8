/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_REDACT_H
#define HF_LIB_UTIL_REDACT_H

/* Decides which values may be secret, and removes them from text (BK2, BK10, BK11). */

#include <stdbool.h>
#include <stddef.h>

#define REDACTED "(hidden)"

/* What the name of a parameter or an option says about its value, in increasing secrecy. */
enum secrecy {
	SECRECY_PUBLIC,	 /* Known to be harmless, such as "ip". Only these are shown to viewers. */
	SECRECY_UNKNOWN, /* Every name that is in no list. */
	SECRECY_LIKELY,	 /* Ends like "db_pass", but may also be "bypass". */
	SECRECY_CERTAIN, /* Such as "password". The value must not be in the configuration. */
};
/* `name` has `n` bytes. */
enum secrecy redact_classify_name(const char *name, size_t n);

/*
 * A set of secret values. A child process shares it with its parent, so the child can add the
 * secrets that it reads. All functions accept NULL. A redactor that is NULL or has overflowed
 * hides everything.
 */
struct redactor;

/* Returns NULL if memory runs out. */
struct redactor *redactor_new(void);
/* Wipes and frees *redactor, and sets it to NULL. */
void redactor_freep(struct redactor **redactor);
/* Keeps the redactor out of the processes that are forked from now on. */
void redactor_stop_sharing(struct redactor *redactor);

/* Adds at most `n` bytes of `secret`, without surrounding white space. */
void redactor_add_secret(struct redactor *redactor, const char *secret, size_t n);
/* Adds the possible secrets in an agent's parameter, which has the form "name=value". */
void redactor_add_parameter(struct redactor *redactor, const char *parameter);
/* Adds the possible secrets in a NULL-terminated list of command arguments. */
void redactor_add_arguments(struct redactor *redactor, char *const *arguments);

/*
 * Returns a copy of `text` in which REDACTED replaces the redactor's secrets and text that looks
 * like a secret, and quotations are hidden. The caller frees it. Returns NULL if memory runs out.
 */
char *redactor_filter_text(const struct redactor *redactor, const char *text);

/* A caller that must truncate a line before filtering it needs a buffer of this size. */
#define REDACT_LINE_SIZE 4096
/*
 * Filters a line of a program's output, and stores it as a quotation (lib/util/quote.h) in the
 * `size` bytes of `ret`. Only the first half of REDACT_LINE_SIZE bytes can appear in the result,
 * because the caller may have cut a secret.
 */
void redactor_filter_line(const struct redactor *redactor, const char *line, char *ret,
			  size_t size);

#endif
