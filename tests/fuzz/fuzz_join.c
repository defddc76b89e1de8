/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes two parsers: for the join code that an administrator enters, and for the description that
 * a joining machine sends. Accepted input must be unchanged after it is printed and parsed again.
 */
#include "cli/setup/internal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void fuzz_join_code(const char *text)
{
	char code[CODE_SIZE], again[CODE_SIZE];

	if (join_code_parse(text, code) < 0)
		return;
	assert(strlen(code) == CODE_SIZE - 1);
	assert(join_code_parse(code, again) == 0 && strcmp(code, again) == 0);
}

static void fuzz_machine_info(const char *text)
{
	json_t *json = json_loads(text, 0, NULL), *printed;
	struct machine machine = {0}, again = {0};

	if (machine_from_json(json, &machine) >= 0) {
		assert(machine.name[0] && machine.n_addresses <= ADDRESSES_MAX);
		printed = machine_to_json(&machine);
		assert(machine_from_json(printed, &again) >= 0);
		assert(strcmp(machine.name, again.name) == 0 &&
		       machine.n_addresses == again.n_addresses);
		json_decref(printed);
	}
	json_decref(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	char *text = strndup((const char *)data, n);

	fuzz_join_code(text);
	fuzz_machine_info(text);
	free(text);
	return 0;
}
