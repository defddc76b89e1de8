/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_XML_H
#define HF_LIB_UTIL_XML_H

/* A small event-based XML reader on top of libexpat. It performs no I/O. */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>

struct xml {
	/*
	 * Callbacks for the start of an element (`attributes` alternates names and values), its
	 * end, and a piece of character data. The last two may be NULL.
	 */
	void (*begin)(struct xml *xml, const char *tag, const char **attributes);
	void (*end)(struct xml *xml, const char *tag);
	void (*text)(struct xml *xml, const char *text, size_t n);
	void *userdata;
	const char *encoding; /* Overrides the encoding that the document declares, unless NULL. */
	char *errmsg;	      /* Buffer of `errmsg_size` bytes for the error message. */
	size_t errmsg_size;
	unsigned int line; /* The line at which the error occurred. */
	/* The remaining fields are private to the parser. */
	const char *root;
	void *parser;
	unsigned int depth;
	bool failed;
};

/*
 * Parses a document whose outermost element is `root`. Text before "<?xml" is skipped. Returns 0,
 * -EBADMSG with a message, or -ENOMEM.
 */
_must_check_ int xml_parse(struct xml *xml, const char *root, const char *text, size_t n);
/* Stops parsing with an error message. Call it from one of the callbacks. */
void xml_abort_parse(struct xml *xml, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Returns the line that is being parsed. */
unsigned int xml_current_line(const struct xml *xml);

/* Returns the value of an attribute, or NULL if it is absent. */
const char *xml_get_attribute(const char **attributes, const char *name);
/* Returns true if the attribute has the value "1" or "true". */
bool xml_attribute_is_true(const char **attributes, const char *name);

#endif
