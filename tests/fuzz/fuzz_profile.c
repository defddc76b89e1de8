/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the parser of application profiles. It returns a profile with units, or a message. */
#include "agent/operations/steps/application.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
const char *__lsan_default_suppressions(void);

/* Suppresses a known leak in libconfig; see fuzz_config.c. */
const char *__lsan_default_suppressions(void)
{
	return "leak:libconfig.so\n";
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	char errmsg[PROFILE_ERRMSG_SIZE] = "";
	json_auto_t *profile = profile_parse(text, errmsg);

	assert(profile ? json_is_array(json_object_get(profile, "units")) : errmsg[0] != '\0');
	return 0;
}
