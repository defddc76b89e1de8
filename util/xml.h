/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_XML_H
#define HF_UTIL_XML_H

/* Elements and their attributes, by libexpat. Pure. */

#include "util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>

struct xml {
	/* An element begins, with names and values of its attributes in turn, or ends; and a part
	 * of the text between. The latter two may be NULL. */
	void (*begin)(struct xml *xml, const char *tag, const char **attributes);
	void (*end)(struct xml *xml, const char *tag);
	void (*text)(struct xml *xml, const char *text, size_t n);
	void *userdata;
	const char *encoding; /* whatever the text says; NULL: as it says */
	char *errmsg;	      /* of a refusal; `why_size` bytes */
	size_t errmsg_size;
	unsigned int line; /* where that was */
	/* private */
	const char *root;
	void *parser;
	unsigned int depth;
	bool failed;
};

/* What stands before "<?xml" is left out. -EBADMSG with a sentence, -ENOMEM. */
_must_check_ int xml_parse(struct xml *xml, const char *root, const char *text, size_t n);
/* To be called from `begin`, `end` or `text`: nothing more is read. */
void xml_abort_parse(struct xml *xml, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Where the reader is. */
unsigned int xml_current_line(const struct xml *xml);

/* NULL: it has none. */
const char *xml_get_attribute(const char **attributes, const char *name);
/* An attribute is there, as "1" or "true". */
bool xml_attribute_is_true(const char **attributes, const char *name);

#endif
