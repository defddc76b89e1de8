/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the removal of secrets from reports. A known secret must be removed whatever text
 * surrounds it (BK2).
 */
#include "include/collect.h"

#include "lib/util/quote.h"

#include <assert.h>
#include <string.h>

#define SECRET "s3cr3t value"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();
	_cleanup_free_ char *text = n ? strndup((const char *)data, n) : NULL, *result = NULL;
	_cleanup_free_ char *public = NULL, *json = quote_hide_in_json(text ?: "");
	char quotation[32];

	redactor_add_secret(redactor, SECRET, strlen(SECRET));
	redactor_add_parameter(redactor, text ? text : "");
	redactor_add_arguments(redactor, (char *[]){text, NULL});
	result = redactor_filter_text(redactor, text ? text : "");
	assert(!strstr(result, SECRET));
	assert(!strstr(json, QUOTE_OPEN));
	quote_program_output(quotation, sizeof quotation, text ?: "");
	quote_clean_text(quotation, sizeof quotation);
	public = quote_hide_in_text(quotation);
	assert(!*public || strcmp(public, QUOTE_HIDDEN) == 0);
	return 0;
}
