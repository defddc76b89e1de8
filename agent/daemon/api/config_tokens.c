/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/api/config_tokens.h"

#include "agent/daemon/api/handler.h"
#include "agent/daemon/worker_client.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ID_DIGITS	16
#define LINE_SIZE	(ID_DIGITS + 1)
#define SAVE_TIMEOUT_US (30 * USEC_PER_SEC)
#define RETRY_US	(10 * USEC_PER_SEC)

/* `text` begins with a hash in hexadecimal. */
static uint64_t parse_token_id(const char *text)
{
	char digits[ID_DIGITS + 1];

	(void)snprintf(digits, sizeof digits, "%.*s", ID_DIGITS, text);
	return strtoull(digits, NULL, 16);
}

static bool has_id(const uint64_t *ids, size_t n, uint64_t id)
{
	for (size_t i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

static void note_active_tokens(struct token_memory *memory, const struct config *config)
{
	memory->n_active = config->n_tokens;
	for (size_t i = 0; i < memory->n_active; i++)
		memory->active[i] = parse_token_id(config->tokens[i].hash);
}

static void remember_revocation(struct token_memory *memory, uint64_t id)
{
	if (has_id(memory->revoked, memory->n_revoked, id))
		return;
	if (memory->n_revoked == REVOKED_TOKENS_MAX)
		memmove(memory->revoked, memory->revoked + 1, --memory->n_revoked * sizeof id);
	memory->revoked[memory->n_revoked++] = id;
	memory->is_unsaved = true;
}

void token_memory_load(struct token_memory *memory, const struct config *config)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	size_t n = 0;
	int r;

	note_active_tokens(memory, config);
	(void)snprintf(path, sizeof path, "%s/" REVOKED_TOKENS_FILE, config->state_directory);
	r = file_load(path, REVOKED_TOKENS_MAX * LINE_SIZE, &text, &n, NULL);
	if (r < 0 && r != -ENOENT)
		log_warning("cannot read %s: %s; continuing", path, strerror(-r));
	for (size_t at = 0; r >= 0 && at + LINE_SIZE <= n; at += LINE_SIZE)
		memory->revoked[memory->n_revoked++] = parse_token_id(text + at);
}

static void on_memory_saved(void *userdata, bool ok, const char *reply, size_t)
{
	struct token_memory *memory = userdata;

	if (!ok)
		log_warning("%s", reply);
	memory->is_unsaved |= !ok;
}

static void save_memory(struct token_memory *memory, const struct config *config,
			struct worker_client *files)
{
	char text[REVOKED_TOKENS_MAX * LINE_SIZE + 1];
	const struct worker_job job = {.queue = WORKER_QUEUE_DISK,
				       .limit_us = SAVE_TIMEOUT_US,
				       .args = {"tokens", config->state_directory},
				       .text = text,
				       .n = memory->n_revoked * LINE_SIZE,
				       .done = on_memory_saved,
				       .userdata = memory};

	if (!memory->is_unsaved)
		return;
	for (size_t i = 0; i < memory->n_revoked; i++)
		(void)snprintf(text + i * LINE_SIZE, LINE_SIZE + 1, "%016" PRIx64 "\n",
			       memory->revoked[i]);
	memory->is_unsaved = worker_submit_job(files, &job) < 0;
}

void token_memory_update(struct token_memory *memory, const struct config *config,
			 struct worker_client *files)
{
	uint64_t before[TOKENS_MAX];
	size_t n = memory->n_active;

	memcpy(before, memory->active, sizeof before);
	note_active_tokens(memory, config);
	for (size_t i = 0; i < n; i++)
		if (!has_id(memory->active, memory->n_active, before[i]))
			remember_revocation(memory, before[i]);
	save_memory(memory, config, files);
	memory->retry_at = HA_TIME_ZERO;
}

void token_memory_enforce(struct token_memory *memory, const struct config *config,
			  struct worker_client *files, struct manager *manager, ha_time now)
{
	if (!ha_time_reached(memory->retry_at, now) || manager_is_changing_config(manager))
		return;
	memory->retry_at = ha_time_add(now, RETRY_US);
	save_memory(memory, config, files);
	for (uint8_t i = 0; i < config->n_tokens; i++) {
		const struct token_config *token = &config->tokens[i];

		if (!has_id(memory->revoked, memory->n_revoked, parse_token_id(token->hash)))
			continue;
		manager_start_job(
			manager, "TokenRevoke", 0,
			json_pack("{s:s, s:s}", "name", token->name, "hash", token->hash));
		return;
	}
}
