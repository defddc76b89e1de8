/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the editor of postgresql.auto.conf and the parser of pg_controldata's output. No value may
 * extend beyond its own line, so removing a setting must leave no trace of it.
 */
#include "agent/drivers/postgres/admin/step.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	_cleanup_free_ char *with = NULL, *without = NULL, *removed = NULL;
	json_t *set, *reset = json_pack("{s:n}", "work_mem");

	assert(text);
	set = json_pack("{s:o}", "work_mem", json_string_nocheck(text));
	with = step_edit_auto_conf(text, set);
	without = step_edit_auto_conf(text, reset);
	removed = with ? step_edit_auto_conf(with, reset) : NULL;
	assert(without && removed && strcmp(without, removed) == 0);
	json_decref(set);
	json_decref(reset);
	(void)pg_limits_parse_control_data(text);
	(void)pg_server_remove_hba_block(text);
	return 0;
}
