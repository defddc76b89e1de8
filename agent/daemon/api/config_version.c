/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Hands each configuration that this node runs to the worker, which keeps it for `config log`. */
#include "agent/daemon/api/config_txn.h"

#include "include/status.h"
#include "lib/util/log.h"

#include <inttypes.h>
#include <string.h>

#define DISK_TIMEOUT_US (30 * USEC_PER_SEC)

static void on_stored(void *, bool ok, const char *reply, size_t)
{
	if (!ok)
		log_warning("this configuration will be missing in 'config log': %s", reply);
}

static json_t *text_or_nothing(const char *text)
{
	return text && *text ? status_string_to_json(text) : NULL;
}

void config_version_store(struct config_txn *txn, const char *text, uint64_t generation,
			  uint64_t hash, uint64_t wall_us)
{
	/* A text that was fetched from a peer is not the one that a client has prepared here. */
	const struct config_author *author = txn->author.hash == hash ? &txn->author : NULL;
	json_auto_t *header =
		json_pack("{s:I, s:o, s:I, s:o*, s:o*}", "generation", (json_int_t)generation,
			  "hash", json_sprintf("%016" PRIx64, hash), "wall_us", (json_int_t)wall_us,
			  "author", text_or_nothing(author ? author->name : NULL), "command",
			  text_or_nothing(author ? author->command : NULL));
	_cleanup_free_ char *line = json_dumps(header, JSON_COMPACT), *file = NULL;
	struct worker_job job = {.queue = WORKER_QUEUE_DISK,
				 .limit_us = DISK_TIMEOUT_US,
				 .args = {"version", txn->ctx->config->state_directory},
				 .done = on_stored};
	int r = line ? asprintf(&file, "# %s\n%s", line, text) : -1;

	txn->author.hash = 0;
	if (r < 0) {
		file = NULL;
		on_stored(NULL, false, "out of memory", 0);
		return;
	}
	job.text = file;
	job.n = (size_t)r;
	r = worker_submit_job(txn->files, &job);
	if (r < 0)
		on_stored(NULL, false, strerror(-r), 0);
}
