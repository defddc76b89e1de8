/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A small event-based XML reader on top of libexpat. */
#include "lib/util/xml.h"

#include <errno.h>
#include <expat.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define DEPTH_MAX 32

/* Expat 2.9 deprecates XML_GetCurrentLineNumber(); older versions lack its replacement. */
#if XML_MAJOR_VERSION == 2 && XML_MINOR_VERSION < 9
#define XML_GetCurrentLineNumber64 XML_GetCurrentLineNumber
#endif

unsigned int xml_current_line(const struct xml *xml)
{
	return (unsigned int)XML_GetCurrentLineNumber64(xml->parser);
}

void xml_abort_parse(struct xml *xml, const char *format, ...)
{
	va_list ap;

	if (xml->failed)
		return;
	va_start(ap, format);
	(void)vsnprintf(xml->errmsg, xml->errmsg_size, format, ap);
	va_end(ap);
	xml->failed = true;
	xml->line = xml_current_line(xml);
	(void)XML_StopParser(xml->parser, XML_FALSE);
}

const char *xml_get_attribute(const char **attributes, const char *name)
{
	for (size_t i = 0; attributes[i]; i += 2)
		if (strcmp(attributes[i], name) == 0)
			return attributes[i + 1];
	return NULL;
}

bool xml_attribute_is_true(const char **attributes, const char *name)
{
	const char *value = xml_get_attribute(attributes, name);

	return value && (strcmp(value, "1") == 0 || strcmp(value, "true") == 0);
}

static void on_element_start(void *user, const XML_Char *tag, const XML_Char **attributes)
{
	struct xml *xml = user;

	if (xml->failed)
		return;
	if (++xml->depth > DEPTH_MAX)
		xml_abort_parse(xml, "elements are nested more than %d deep", DEPTH_MAX);
	else if (xml->depth == 1 && strcmp(tag, xml->root) != 0)
		xml_abort_parse(xml, "the outermost element is not <%s>", xml->root);
	else
		xml->begin(xml, tag, attributes);
}

static void on_element_end(void *user, const XML_Char *tag)
{
	struct xml *xml = user;

	xml->depth--;
	if (!xml->failed && xml->end)
		xml->end(xml, tag);
}

static void on_character_data(void *user, const XML_Char *text, int n)
{
	struct xml *xml = user;

	if (!xml->failed && xml->text)
		xml->text(xml, text, (size_t)n);
}

static void on_doctype(void *user, const XML_Char *, const XML_Char *, const XML_Char *,
		       int internal)
{
	if (internal) /* An internal subset could define entities that expand without bound. */
		xml_abort_parse(user,
				"declarations in a document type (<!DOCTYPE ...>) are not allowed");
}

int xml_parse(struct xml *xml, const char *root, const char *text, size_t n)
{
	const char *begin = memmem(text, n, "<?xml", 5);

	xml->root = root;
	xml->depth = 0;
	xml->failed = false;
	xml->parser = XML_ParserCreate(xml->encoding);
	if (!xml->parser)
		return -ENOMEM;
	n -= begin ? (size_t)(begin - text) : 0;
	XML_SetUserData(xml->parser, xml);
	XML_SetElementHandler(xml->parser, on_element_start, on_element_end);
	XML_SetCharacterDataHandler(xml->parser, on_character_data);
	XML_SetStartDoctypeDeclHandler(xml->parser, on_doctype);
	if (n > INT_MAX)
		xml_abort_parse(xml, "it is too long");
	else if (XML_Parse(xml->parser, begin ? begin : text, (int)n, XML_TRUE) != XML_STATUS_OK)
		xml_abort_parse(xml, "this is not XML: %s",
				XML_ErrorString(XML_GetErrorCode(xml->parser)));
	XML_ParserFree(xml->parser);
	return xml->failed ? -EBADMSG : 0;
}
