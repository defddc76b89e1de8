/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the removal of secrets from reports. A known secret must be removed whatever text
 * surrounds it (BK2).
 */
#include "include/collect.h"

#include <assert.h>
#include <string.h>

#define SECRET "s3cr3t value"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();
	_cleanup_free_ char *text = n ? strndup((const char *)data, n) : NULL, *result = NULL;

	redactor_add_secret(redactor, SECRET, strlen(SECRET));
	redactor_add_parameter(redactor, text ? text : "");
	redactor_add_arguments(redactor, (char *[]){text, NULL});
	result = redactor_filter_text(redactor, text ? text : "");
	assert(!strstr(result, SECRET));
	return 0;
}
