/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node's part in a configuration change (see the diagram in agent/daemon/api/config_txn.h).
 * The file has two parts.
 *
 * The first follows a new configuration as it is validated, saved, agreed on by the cluster,
 * activated and written to the file. It also detects manual edits of that file.
 *
 * The second implements the API methods, from ConfigReserve to ConfigCommit. Start reading there.
 */
#include "agent/daemon/api/internal.h"

#include "agent/daemon/api/config_restart.h"
#include "lib/startup/load_files.h"
#include "agent/daemon/worker_client.h"
#include "include/config_client.h"
#include "include/config_key.h"
#include "include/config_values.h"
#include "include/config_tiebreakers.h"
#include "lib/util/clock.h"
#include "lib/util/conftext.h"
#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#define DISK_TIMEOUT_US	  (30 * USEC_PER_SEC)
#define ACTIVATE_RETRY_US (USEC_PER_SEC)
#define INSTALL_RETRY_US  (30 * USEC_PER_SEC)
/* delay before rereading the file, because editors write it more than once */
#define EDIT_DEBOUNCE_US (500 * USEC_PER_MSEC)
#define REPLY_GRACE_US	 (500 * USEC_PER_MSEC)
#define GET_CHUNK_SIZE	 (32 * 1024)

/* ---- errors ---- */

void config_txn_report_problem(struct config_txn *txn, uint64_t generation, uint64_t hash,
			       const char *errmsg)
{
	bool same = txn->problem_generation == generation && strcmp(txn->problem, errmsg) == 0;

	(void)snprintf(txn->problem, sizeof txn->problem, "%s", errmsg);
	if (same)
		return;
	txn->problem_generation = generation;
	context_log_event(txn->ctx,
			  hash == txn->ctx->config->hash ? EVENT_CONFIG_UNWRITTEN
							 : EVENT_CONFIG_FAILED,
			  generation, hash, errmsg);
}

static void clear_problem(struct config_txn *txn)
{
	txn->problem[0] = '\0';
	txn->problem_generation = 0;
}

/* ---- the pending configuration ---- */

static void free_pending_config(struct config_txn *txn)
{
	config_proposal_free(&txn->pending);
	txn->installed_for_restart = txn->abandoned = txn->discards_missed = false;
	txn->pending_until = HA_TIME_NEVER;
	txn->state = CONFIG_TXN_NONE;
	txn->on_saved = NULL;
	txn->due = false;
}

static void post_no_config_ready(struct daemon_context *ctx)
{
	ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_CONFIG_READY});
}

static void mark_affected_groups(const struct config *from, const struct config *to,
				 struct core_event *event)
{
	for (uint16_t i = 0; i < from->n_resources; i++) {
		uint16_t g = from->resources[i].group;

		if (config_classify_change(from, to, i) != CONFIG_RESOURCE_UNCHANGED)
			event->config_ready.affected_groups[g / 64] |= 1ULL << g % 64;
	}
}

static void post_config_ready(struct config_txn *txn)
{
	struct core_event event = {.type = CORE_EVENT_CONFIG_READY};
	int r = config_restart_check_members(txn->ctx, txn->pending.config);

	if ((r < 0 && r != -EADDRINUSE) || txn->pending.removes_us)
		/*
		 * Do not report the configuration as ready while this node cannot apply its
		 * membership change.
		 */
		return;
	event.config_ready.hash = txn->pending.config->hash;
	event.config_ready.abandoned = txn->abandoned;
	/*
	 * Treat a hot restart like a membership change: the core allows only one of the two
	 * operations at a time. The survivor of a pair restarts alone, and needs its tie-breaker
	 * meanwhile (J10).
	 */
	event.config_ready.changes_members =
		r || (txn->pending.hot_restart &&
		      !config_restart_replaces_only_peer(txn->ctx, txn->pending.config));
	event.config_ready.changes_takeover =
		config_changes_takeover(txn->ctx->config, txn->pending.config);
	event.config_ready.removes = config_restart_removed_nodes(txn->ctx, txn->pending.config) |
				     config_restart_replaced_nodes(txn->ctx, txn->pending.config);
	mark_affected_groups(txn->ctx->config, txn->pending.config, &event);
	txn->ctx->post_event(txn->ctx, &event);
}

static void log_job_failure(void *, bool ok, const char *reply, size_t)
{
	if (!ok)
		log_warning("%s", reply);
}

/*
 * Returns whether the cluster has agreed on the pending configuration, which can then no longer be
 * discarded.
 */
static bool is_pending_config_agreed(const struct config_txn *txn)
{
	return txn->pending.config && txn->ctx->core &&
	       config_proposal_is_agreed(txn->ctx, txn->pending.config);
}

/* Returns whether the cluster has agreed on a later configuration, whose text this node lacks. */
static bool has_missed_change(const struct config_txn *txn)
{
	struct core_cluster_info cluster;

	core_get_cluster_info(txn->ctx->core, clock_boottime(), &cluster);
	return cluster.desired.config_hash &&
	       cluster.desired.config_hash != txn->ctx->config->hash &&
	       cluster.desired.config_generation > txn->generation_max &&
	       !is_pending_config_agreed(txn);
}

static bool should_announce_pending(const struct config_txn *txn)
{
	return txn->state == CONFIG_TXN_READY && !txn->pending.restart &&
	       txn->pending.config->hash != txn->ctx->config->hash;
}

static void remove_pending_file(struct config_txn *txn)
{
	const struct worker_job job = {
		.queue = WORKER_QUEUE_DISK,
		.limit_us = DISK_TIMEOUT_US,
		.args = {"forget", txn->ctx->config->state_directory},
		.done = log_job_failure,
		.userdata = txn,
	};
	int r = worker_submit_job(txn->files, &job);

	if (r < 0)
		log_warning("cannot remove " CONFIG_PENDING ": %s", strerror(-r));
}

void config_txn_discard(struct config_txn *txn)
{
	config_txn_done_fn on_saved = txn->on_saved;

	if (txn->state == CONFIG_TXN_NONE)
		return;
	free_pending_config(txn);
	post_no_config_ready(txn->ctx);
	remove_pending_file(txn);
	if (on_saved)
		on_saved(txn->on_saved_userdata, false, "the pending configuration was discarded");
}

/*
 * Marks the pending configuration as abandoned because its client has disconnected. The
 * configuration is kept, since a commit may already be in progress, but no new commit of it may
 * begin (C7).
 */
static void abandon_pending_config(struct config_txn *txn)
{
	if (txn->state == CONFIG_TXN_NONE || txn->abandoned)
		return;
	txn->abandoned = true;
	if (should_announce_pending(txn))
		post_config_ready(txn);
}

/* ---- preparing a new configuration ---- */

static void on_pending_saved(void *userdata, bool ok, const char *reply, size_t)
{
	struct config_txn *txn = userdata;
	config_txn_done_fn on_saved = txn->on_saved;

	txn->n_saving--;
	if (txn->state != CONFIG_TXN_SAVING || txn->n_saving > 0)
		return; /* the result is for a text that was discarded meanwhile */
	txn->on_saved = NULL;
	if (ok) {
		txn->state = CONFIG_TXN_READY;
		if (should_announce_pending(txn))
			post_config_ready(txn);
	} else {
		free_pending_config(txn);
	}
	on_saved(txn->on_saved_userdata, ok, reply);
}

static int start_saving_pending(struct config_txn *txn)
{
	const struct worker_job job = {.args = {"keep", txn->ctx->config->state_directory},
				       .done = on_pending_saved,
				       .userdata = txn};
	int r = config_proposal_submit(txn, &txn->pending, job);

	if (r >= 0)
		txn->n_saving++;
	return r;
}

/* Returns the result of config_proposal_load(). */
static int load_text_as_pending(struct config_txn *txn, const char *text,
				struct config_report *report)
{
	struct config_proposal proposal;
	int r = config_proposal_load(txn, text, report, &proposal);

	if (r < 0)
		return r;
	free_pending_config(txn);
	txn->pending = proposal;
	return 0;
}

int config_txn_set_pending(struct config_txn *txn, const char *text, struct config_report *report,
			   config_txn_done_fn on_saved, void *userdata)
{
	bool was_ready = txn->state == CONFIG_TXN_READY;
	int r;

	memset(report, 0, sizeof *report);
	if (txn->state == CONFIG_TXN_SAVING || txn->due || is_pending_config_agreed(txn))
		return -EBUSY;
	r = load_text_as_pending(txn, text, report);
	if (r < 0)
		return r;
	if (was_ready)
		/*
		 * Withdraw the replaced pending configuration from the core. The new one is
		 * reported as ready once it is on disk.
		 */
		post_no_config_ready(txn->ctx);
	txn->state = CONFIG_TXN_SAVING;
	txn->on_saved = on_saved;
	txn->on_saved_userdata = userdata;
	txn->pending_until = ha_time_add(clock_boottime(), CONFIG_TXN_PENDING_US);
	config_witness_recheck(txn);
	r = start_saving_pending(txn);
	if (r < 0)
		free_pending_config(txn);
	return r;
}

/* ---- writing the file ---- */

static void on_config_file_written(void *userdata, bool ok, const char *reply, size_t)
{
	struct config_txn *txn = userdata;

	txn->installing = false;
	if (txn->on_installed) {
		config_txn_done_fn installed = TAKE_PTR(txn->on_installed);

		installed(txn->on_installed_userdata, ok, reply);
		return;
	}
	if (ok) {
		log_notice("the new configuration was written to %s; the old file was saved as "
			   "%s.previous",
			   txn->path, txn->path);
		if (!txn->install_due)
			clear_problem(txn);
		return;
	}
	/*
	 * Writing the file failed, but the configuration stays active. Report the problem and try
	 * again later.
	 */
	config_txn_report_problem(txn, txn->generation, txn->ctx->config->hash, reply);
	txn->install_due = true;
	txn->install_at = ha_time_add(clock_boottime(), INSTALL_RETRY_US);
}

static int start_install_job(struct config_txn *txn, const char *text, uint64_t generation,
			     uint64_t hash)
{
	char numbers[3][24];
	const struct worker_job job = {
		.queue = WORKER_QUEUE_DISK,
		.limit_us = DISK_TIMEOUT_US,
		.args = {txn->install_managed ? "change" : "install",
			 txn->ctx->config->state_directory, txn->path, numbers[0], numbers[1],
			 numbers[2]},
		.text = text,
		.n = strlen(text),
		.done = on_config_file_written,
		.userdata = txn,
	};

	(void)snprintf(numbers[0], sizeof numbers[0], "%" PRIu64, generation);
	(void)snprintf(numbers[1], sizeof numbers[1], "%016" PRIx64, hash);
	(void)snprintf(numbers[2], sizeof numbers[2], "%" PRIu64, txn->install_wall_us);
	return worker_submit_job(txn->files, &job);
}

static void write_active_config_file(struct config_txn *txn, ha_time now)
{
	int r;

	if (!txn->install_due || txn->installing)
		return;
	r = start_install_job(txn, txn->text, txn->generation, txn->ctx->config->hash);
	if (r < 0) {
		txn->install_at = ha_time_add(now, INSTALL_RETRY_US);
		return;
	}
	txn->install_due = false;
	txn->installing = true;
}

/* Starts writing the pending configuration to the file, and calls `on_done` afterwards. */
static int write_pending_config_file(struct config_txn *txn, uint64_t generation,
				     config_txn_done_fn on_done, void *userdata)
{
	int r;

	if (txn->state != CONFIG_TXN_READY)
		return -ENOENT;
	if (txn->installing)
		return -EBUSY;
	txn->install_wall_us = clock_wall_us();
	txn->install_managed = false;
	config_version_store(txn, txn->pending.text, generation, txn->pending.config->hash,
			     txn->install_wall_us);
	r = start_install_job(txn, txn->pending.text, generation, txn->pending.config->hash);
	if (r < 0)
		return r;
	txn->installing = true;
	txn->on_installed = on_done;
	txn->on_installed_userdata = userdata;
	return 0;
}

/* ---- activating an agreed configuration ---- */

void config_txn_on_agreed(struct config_txn *txn, const struct core_action *action)
{
	if (txn->state != CONFIG_TXN_READY || txn->pending.config->hash != action->config.hash) {
		config_txn_report_problem(txn, action->config.generation, action->config.hash,
					  "the new configuration is missing on this node");
		return; /* the configuration will be fetched from a peer */
	}
	txn->due = true;
	txn->due_generation = action->config.generation;
	txn->due_hash = action->config.hash;
	txn->due_at = HA_TIME_ZERO;
}

bool config_txn_is_due(const struct config_txn *txn, ha_time now)
{
	return txn->due && ha_time_reached(txn->due_at, now);
}

static void on_restart_config_written(void *userdata, bool ok, const char *reply)
{
	struct config_txn *txn = userdata;

	txn->installed_for_restart = ok;
	txn->due_at = HA_TIME_ZERO;
	if (!ok)
		config_txn_retry_later(txn, clock_boottime(), reply);
}

bool config_txn_prepare_restart(struct config_txn *txn, ha_time now)
{
	if (txn->installed_for_restart)
		return true;
	txn->due_at = HA_TIME_NEVER;
	if (write_pending_config_file(txn, txn->due_generation, on_restart_config_written, txn) < 0)
		txn->due_at = ha_time_add(now, ACTIVATE_RETRY_US);
	return false;
}

void config_txn_complete(struct config_txn *txn, ha_time now)
{
	uint64_t generation = txn->due_generation;

	txn->install_managed = conftext_admin_parts_equal(txn->text, txn->pending.text);

	free(txn->previous_text);
	txn->previous_text = txn->text;
	txn->ctx->config_text = txn->text = TAKE_PTR(txn->pending.text);
	txn->generation = txn->generation_max = generation;
	free_pending_config(txn);
	clear_problem(txn);
	context_log_event(txn->ctx, EVENT_CONFIG_APPLIED, generation, txn->ctx->config->hash, "");
	txn->install_wall_us = txn->wall_us = clock_wall_us();
	txn->install_due = true;
	token_memory_update(&txn->tokens, txn->ctx->config, txn->files);
	config_witness_recheck(txn);
	write_active_config_file(txn, now);
	config_version_store(txn, txn->text, generation, txn->ctx->config->hash, txn->wall_us);
}

void config_txn_retry_later(struct config_txn *txn, ha_time now, const char *errmsg)
{
	config_txn_report_problem(txn, txn->due_generation, txn->due_hash, errmsg);
	txn->due_at = ha_time_add(now, ACTIVATE_RETRY_US);
}

static void on_removal_config_written(void *userdata, bool ok, const char *errmsg)
{
	struct config_txn *txn = userdata;

	if (ok)
		txn->reexec_at = HA_TIME_ZERO;
	else
		log_err("this node was removed, but its configuration file cannot be updated: %s",
			errmsg);
}

/*
 * Makes this node exit once the cluster has agreed on its removal (J8). Until that agreement, the
 * node can still be started again. The daemon writes the new configuration, which excludes this
 * node, and restarts itself. The restarted daemon logs the removal and exits.
 */
static void finish_own_removal(struct config_txn *txn, ha_time now)
{
	struct core_cluster_info info;

	if (!txn->pending.removes_us || txn->state != CONFIG_TXN_READY ||
	    !is_pending_config_agreed(txn))
		return;
	core_get_cluster_info(txn->ctx->core, now, &info);
	if (write_pending_config_file(txn, info.desired.config_generation,
				      on_removal_config_written, txn) >= 0)
		txn->pending.removes_us = false; /* prevents a second run of this function */
}

/* ---- detecting manual edits that have not been applied (C9) ---- */

static void on_config_file_hashed(void *userdata, bool ok, const char *reply, size_t)
{
	struct config_txn *txn = userdata;

	if (!ok || worker_parse_config_hash(reply, &txn->file_hash) < 0)
		txn->file_hash = 0;
	txn->edited =
		txn->file_hash != txn->ctx->config->hash && !txn->install_due && !txn->installing;
}

/*
 * Starts a job that checks the configuration file for manual edits. It compares the parsed
 * configuration rather than the bytes, so a changed comment does not count as an edit.
 */
static void check_file_for_edits(struct config_txn *txn, ha_time now)
{
	const struct worker_job job = {
		.queue = WORKER_QUEUE_DISK,
		.limit_us = DISK_TIMEOUT_US,
		.args = {"hash", txn->path},
		.text = txn->text,
		.n = strlen(txn->text),
		.done = on_config_file_hashed,
		.userdata = txn,
	};

	if (!ha_time_reached(txn->file_check_at, now))
		return;
	txn->file_check_at = HA_TIME_NEVER;
	if (worker_submit_job(txn->files, &job) < 0)
		txn->file_check_at = ha_time_add(now, DISK_TIMEOUT_US);
}

static int on_config_file_changed(sd_event_source *, const struct inotify_event *event,
				  void *userdata)
{
	struct config_txn *txn = userdata;

	if (event->len == 0 || strcmp(event->name, strrchr(txn->path, '/') + 1) != 0)
		return 0;
	txn->file_check_at = ha_time_add(clock_boottime(), EDIT_DEBOUNCE_US);
	txn->ctx->run_iteration(txn->ctx);
	return 0;
}

/*
 * Watches the configuration file with inotify. A failure is not fatal: it only disables the warning
 * about manual edits.
 */
static void watch_config_file(struct config_txn *txn)
{
	char directory[PATH_MAX];
	int r;

	(void)snprintf(directory, sizeof directory, "%.*s",
		       (int)(strrchr(txn->path, '/') - txn->path), txn->path);
	r = sd_event_add_inotify(txn->ctx->event, &txn->watch, *directory ? directory : "/",
				 IN_CLOSE_WRITE | IN_MOVED_TO, on_config_file_changed, txn);
	if (r < 0)
		log_warning("cannot watch %s: %s", txn->path, strerror(-r));
}

/* ---- timers ---- */

ha_time config_txn_deadline(const struct config_txn *txn)
{
	ha_time at = txn->fetching ? HA_TIME_NEVER : txn->fetch_at;

	at = ha_time_min(ha_time_min(at, txn->reexec_at), txn->file_check_at);
	at = ha_time_min(at, txn->witness_copy.check_at);
	if (txn->state == CONFIG_TXN_READY)
		at = ha_time_min(at, txn->pending_until);
	if (txn->due)
		at = ha_time_min(at, txn->due_at);
	if (txn->install_due && !txn->installing)
		at = ha_time_min(at, txn->install_at);
	return at;
}

bool config_txn_run_timers(struct config_txn *txn, ha_time now)
{
	if (txn->state == CONFIG_TXN_READY && ha_time_reached(txn->pending_until, now)) {
		if (is_pending_config_agreed(txn)) {
			txn->pending_until = ha_time_add(now, CONFIG_TXN_PENDING_US);
		} else {
			log_notice("discarding a pending configuration that was never applied");
			config_txn_discard(txn);
		}
	}
	if (ha_time_reached(txn->install_at, now))
		write_active_config_file(txn, now);
	check_file_for_edits(txn, now);
	config_fetch_if_outdated(txn, now);
	config_witness_run_timers(txn, now);
	finish_own_removal(txn, now);
	return ha_time_reached(txn->reexec_at, now);
}

/* ---- life cycle ---- */

/*
 * Loads the configuration that was pending when the previous daemon exited. The cluster may have
 * agreed on it since.
 */
static int load_saved_pending_config(struct config_txn *txn)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	int r;

	if (!report)
		return -ENOMEM;
	if (snprintf(path, sizeof path, "%s/" CONFIG_PENDING, txn->ctx->config->state_directory) >=
	    (int)sizeof path)
		return 0;
	if (access(path, F_OK) < 0)
		return 0;
	r = config_text_load(path, &text, &(mode_t){0}, report);
	if (r >= 0)
		r = worker_check_config_sync(path, text, report);
	if (r >= 0)
		r = load_text_as_pending(txn, text, report);
	if (r == -ENOMEM || r == -ENOEXEC)
		return r;
	if (r < 0 || txn->pending.config->hash == txn->ctx->config->hash || txn->pending.restart) {
		free_pending_config(txn);
		/*
		 * The saved file is obsolete. A failure to remove it is harmless, because the next
		 * pending configuration overwrites it.
		 */
		(void)unlink(path);
		return 0;
	}
	txn->state = CONFIG_TXN_READY;
	txn->abandoned = true;
	txn->pending_until = ha_time_add(clock_boottime(), CONFIG_TXN_PENDING_US);
	return 0;
}

static int make_absolute_path(const char *input, char path[PATH_MAX])
{
	char directory[PATH_MAX / 2];

	if (input[0] == '/')
		return snprintf(path, PATH_MAX, "%s", input) >= PATH_MAX ? -ENAMETOOLONG : 0;
	if (!getcwd(directory, sizeof directory))
		return -errno;
	return snprintf(path, PATH_MAX, "%s/%s", directory, input) >= PATH_MAX ? -ENAMETOOLONG : 0;
}

/*
 * Returns the file's modification time in microseconds, or the current time if the file has none,
 * as in some system images.
 */
static uint64_t file_mtime_us(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0 || st.st_mtim.tv_sec <= 0)
		return clock_wall_us();
	return (uint64_t)st.st_mtim.tv_sec * USEC_PER_SEC + (uint64_t)st.st_mtim.tv_nsec / 1000;
}

/* Determines the generation and time of the configuration that the daemon starts with. */
static void load_applied_generation(struct config_txn *txn)
{
	struct config_applied last;
	int r = worker_read_applied_marker(txn->ctx->config->state_directory, &last);

	txn->wall_us = file_mtime_us(txn->path);
	if (r == -EBADMSG)
		log_warning(CONFIG_APPLIED " in %s is damaged, ignoring",
			    txn->ctx->config->state_directory);
	if (r < 0)
		return;
	txn->generation_max = last.generation;
	if (last.hash == txn->ctx->config->hash) {
		txn->generation = last.generation;
		txn->wall_us = last.wall_us;
		return;
	}
	log_notice("%s was changed since configuration %" PRIu64 " was applied", txn->path,
		   last.generation);
}

int config_txn_new(const struct config_txn_params *config, char *text, struct config_txn **ret)
{
	struct config_txn *txn = calloc(1, sizeof *txn);
	int r;

	if (!txn) {
		free(text);
		return -ENOMEM;
	}
	*ret = txn;
	txn->ctx = config->ctx;
	txn->files = config->files;
	txn->ctx->config_text = txn->text = text;
	txn->pending_until = txn->due_at = txn->install_at = txn->reexec_at = txn->file_check_at =
		HA_TIME_NEVER;
	txn->fetch_at = ha_time_add(clock_boottime(), CONFIG_FETCH_POLL_US);
	r = make_absolute_path(config->path, txn->path);
	if (r < 0)
		return r;
	load_applied_generation(txn);
	token_memory_load(&txn->tokens, txn->ctx->config);
	return load_saved_pending_config(txn);
}

void config_txn_start(struct config_txn *txn)
{
	watch_config_file(txn);
	config_version_store(txn, txn->text, txn->generation_max, txn->ctx->config->hash,
			     txn->wall_us);
	txn->file_check_at =
		clock_boottime(); /* The daemon may not have started from the file (G38). */
	if (txn->state == CONFIG_TXN_READY)
		post_config_ready(txn);
}

struct config_txn *config_txn_free(struct config_txn *txn)
{
	if (!txn)
		return NULL;
	free_pending_config(txn);
	sd_event_source_disable_unref(txn->watch);
	free(txn->unchecked_text);
	free(txn->previous_text);
	free(txn->text);
	free(txn);
	return NULL;
}

/* ---- clients that apply a configuration ---- */

static void free_upload(struct config_upload *upload)
{
	free(upload->text);
	*upload = (struct config_upload){0};
}

void config_calls_free(struct config_calls *c)
{
	free_upload(&c->upload);
	free(TAKE_PTR(c->unchecked));
	json_decref(TAKE_PTR(c->prepared));
}

bool config_txn_drop_call(struct api *api, const struct varlink_call *call)
{
	struct config_calls *c = &api->config_calls;

	if (c->checking == call)
		c->checking = NULL;
	else if (c->preparing == call)
		c->preparing = NULL;
	else if (c->installing == call)
		c->installing = NULL;
	else
		return false;
	return true;
}

void config_txn_on_disconnect(struct api *api, const void *client)
{
	if (api->config_calls.reserving_client != client)
		return;
	api->config_calls.reserving_client = NULL;
	abandon_pending_config(api->config_txn);
	api->ctx->run_iteration(api->ctx);
}

static const char *get_string_param(json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

/* ---- ConfigReserve, ConfigPut ---- */

static void reject_as_reserved(const struct api *api, struct varlink_call *call)
{
	api_reject_call(call, "busy",
			"another 'config apply' is in progress on node %s. Wait until it finishes",
			api->config_calls.reserved_by);
}

static bool is_valid_upload_id(const char *id)
{
	return id && *id && strlen(id) <= UPLOAD_ID_MAX;
}

/*
 * Handles ConfigReserve, which reserves this node for one client's configuration change. Groups may
 * be stopped for that change, so no other configuration may replace it until the client
 * disconnects.
 */
void method_config_reserve(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *id = get_string_param(parameters, "id"), *origin = varlink_call_origin(call);
	struct api *api = userdata;
	struct config_calls *c = &api->config_calls;

	if (!is_valid_upload_id(id)) {
		varlink_reply_invalid_param(call, "id");
	} else if (c->reserving_client && c->reserving_client != varlink_call_client(call)) {
		reject_as_reserved(api, call);
	} else {
		c->reserving_client = varlink_call_client(call);
		(void)snprintf(c->reserved_id, sizeof c->reserved_id, "%s", id);
		(void)snprintf(c->reserved_by, sizeof c->reserved_by, "%s",
			       origin ? origin : api->ctx->config->nodes[api->ctx->self].name);
		varlink_reply(call, NULL);
	}
}

int config_upload_append(struct config_upload *upload, const char *text, size_t n)
{
	char *more;

	if (n > CONFIG_TXN_TEXT_MAX - upload->n)
		return -EFBIG;
	more = realloc(upload->text, upload->n + n + 1);
	if (!more)
		return -ENOMEM;
	upload->text = more;
	memcpy(more + upload->n, text, n + 1);
	upload->n += n;
	return 0;
}

void method_config_put(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct config_upload *upload = &api->config_calls.upload;
	const char *id = get_string_param(parameters, "id"),
		   *text = get_string_param(parameters, "text");
	uint64_t offset;
	int r;

	if (!is_valid_upload_id(id) || !text) {
		varlink_reply_invalid_param(call, text ? "id" : "text");
		return;
	}
	if (api->config_calls.reserving_client && strcmp(id, api->config_calls.reserved_id) != 0) {
		reject_as_reserved(api, call);
		return;
	}
	if (!api_get_number_param(call, parameters, "offset", UINT64_MAX, &offset))
		return;
	if (offset == 0) {
		free_upload(upload);
		(void)snprintf(upload->id, sizeof upload->id, "%s", id);
	}
	if (strcmp(upload->id, id) != 0 || offset != upload->n) {
		api_reject_call(call, "busy", "another configuration is being sent to this node");
		return;
	}
	r = config_upload_append(upload, text, strlen(text));
	if (r == -EFBIG) {
		free_upload(upload);
		api_reject_call(call, "too-long", "the configuration must not exceed 1 MiB");
		return;
	}
	api_reply_or_oom(call, r < 0 ? NULL : json_pack("{s:I}", "size", (json_int_t)upload->n));
}

/* ---- ConfigPrepare ---- */

static void send_prepare_reply(void *userdata, bool ok, const char *found)
{
	struct api *api = userdata;
	struct varlink_call *call = TAKE_PTR(api->config_calls.preparing);
	json_t *prepared = TAKE_PTR(api->config_calls.prepared);

	if (ok && prepared && !config_proposal_add_problems(prepared, found))
		config_txn_discard(api->config_txn);
	if (!call) { /* the client has disconnected and will not commit */
		json_decref(prepared);
		config_txn_discard(api->config_txn);
	} else if (ok) {
		api_reply_or_oom(call, prepared);
	} else {
		json_decref(prepared);
		api_reject_call(call, "store-failed", "%s", found);
	}
}

/*
 * Returns the complete new configuration text, or NULL if out of memory. A manager job (`base` is
 * set) supplies only the section that Holdfast maintains, and an administrator supplies only the
 * rest. The other part is taken from the active configuration. A missed change may have revoked any
 * token, so none survives when that change is discarded (C2).
 */
static char *merge_upload_with_active(const struct api *api, const char *base, bool discard_missed)
{
	const char *text = api->config_calls.upload.text;

	if (discard_missed && api->ctx->config->n_tokens)
		return config_text_without_tokens(text, api->ctx->config);
	return base ? config_replace_managed_part(api->config_txn->text, text)
		    : config_replace_managed_part(text, api->config_txn->text);
}

/*
 * Returns whether an upload was derived from a configuration that is no longer active. `base` is
 * the hash of that configuration, or NULL.
 */
static bool is_base_config_outdated(const struct api *api, const char *base)
{
	uint64_t hash;

	return base &&
	       (worker_parse_config_hash(base, &hash) < 0 || hash != api->ctx->config->hash);
}

static void reject_prepare_call(struct varlink_call *call, int error)
{
	if (error == -ESTALE)
		api_reject_call(call, "busy", "the configuration has changed in the meantime");
	else if (error == -EBUSY)
		api_reject_call(call, "busy",
				"another configuration is being applied on this node");
	else
		api_reject_call(call, "failed", "%s", strerror(-error));
}

static void note_author(struct config_txn *txn, const struct varlink_call *call)
{
	txn->author.hash = txn->pending.config->hash;
	(void)varlink_call_format_requester(call, txn->author.name);
	(void)snprintf(txn->author.command, sizeof txn->author.command, "%s",
		       varlink_call_command(call));
}

static void on_upload_validated(void *userdata, bool ok, const char *problems, size_t)
{
	struct api *api = userdata;
	struct config_calls *c = &api->config_calls;
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = TAKE_PTR(c->unchecked);
	struct varlink_call *call = TAKE_PTR(c->checking);
	int r;

	if (!call)
		return; /* the client has disconnected */
	if (!ok || !report) {
		api_reject_call(call, "store-failed", "%s", report ? problems : "out of memory");
		return;
	}
	config_report_add_lines(report, problems);
	if (c->base_hash != api->ctx->config->hash)
		r = -ESTALE;
	else
		r = report->errors ? -EINVAL
				   : config_txn_set_pending(api->config_txn, text, report,
							    send_prepare_reply, api);
	if (r == -EINVAL) {
		api_reply_or_oom(call, config_proposal_errors_to_json(report));
	} else if (r < 0) {
		reject_prepare_call(call, r);
	} else {
		if (c->from_admin)
			config_proposal_warn_of_edits(api->config_txn, &api->config_txn->pending,
						      report);
		api->config_txn->discards_missed = c->discards_missed;
		note_author(api->config_txn, call);
		c->preparing = call;
		json_decref(c->prepared);
		c->prepared =
			config_proposal_to_json(api->config_txn, &api->config_txn->pending, report);
	}
}

/*
 * Sends the uploaded text to holdfast-work for validation. The daemon parses the text itself only
 * after the validation has passed. Returns 0 or -errno.
 */
static int start_upload_validation(struct api *api, struct varlink_call *call, const char *base,
				   bool discard_missed)
{
	struct config_calls *c = &api->config_calls;
	_cleanup_free_ char *text = merge_upload_with_active(api, base, discard_missed);
	const struct worker_job job = {.queue = WORKER_QUEUE_DISK,
				       .limit_us = CONFIG_CHECK_TIMEOUT_US,
				       .args = {"check"},
				       .text = text,
				       .n = text ? strlen(text) : 0,
				       .done = on_upload_validated,
				       .userdata = api};
	int r = text ? worker_submit_job(api->config_txn->files, &job) : -ENOMEM;

	if (r < 0)
		return r;
	c->checking = call;
	c->unchecked = TAKE_PTR(text);
	c->base_hash = api->ctx->config->hash;
	c->from_admin = !base;
	c->discards_missed = discard_missed;
	return 0;
}

void method_config_prepare(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct config_calls *c = &api->config_calls;
	const char *id = get_string_param(parameters, "id"),
		   *base = get_string_param(parameters, "base");
	bool discard_missed;
	int r;

	if (!id || !c->upload.text || strcmp(id, c->upload.id) != 0) {
		varlink_reply_invalid_param(call, "id");
		return;
	}
	if (!api_get_flag_param(call, parameters, "discard_missed", &discard_missed))
		return;
	if (is_base_config_outdated(api, base))
		r = -ESTALE;
	else if (c->unchecked || api->config_txn->state == CONFIG_TXN_SAVING)
		r = -EBUSY;
	else
		r = start_upload_validation(api, call, base, discard_missed && !base);
	free_upload(&c->upload);
	if (r < 0)
		reject_prepare_call(call, r);
}

/*
 * Handles ConfigState, which returns the hash and generation of the configuration. The daemon
 * answers this itself, because a broken manager on one node would otherwise block all configuration
 * changes.
 */
void method_config_state(struct varlink_call *call, json_t *, void *userdata)
{
	const struct api *api = userdata;
	const struct daemon_context *ctx = api->ctx;
	struct core_cluster_info cluster;
	struct core_peer_info self;
	char hash[17];

	core_get_cluster_info(ctx->core, clock_boottime(), &cluster);
	core_get_peer_info(ctx->core, ctx->self, clock_boottime(), &self);
	/* Other clients could test their guesses of a secret against the hash. */
	(void)snprintf(hash, sizeof hash, "%016" PRIx64,
		       varlink_call_access(call) == VARLINK_ACCESS_ADMIN ? ctx->config->hash : 0);
	api_reply_or_oom(call, json_pack("{s:s, s:I, s:o, s:b, s:b}", "hash", hash, "generation",
					 (json_int_t)cluster.desired.config_generation, "problem",
					 status_string_to_json(api->config_txn->problem), "stopped",
					 self.phase == NODE_MODE_STOPPED, "outdated",
					 has_missed_change(api->config_txn)));
}

void method_config_forget(struct varlink_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;

	if (is_pending_config_agreed(api->config_txn)) {
		api_reject_call(call, "busy", "the cluster is already applying this configuration");
		return;
	}
	config_txn_discard(api->config_txn);
	varlink_reply(call, NULL);
	api->ctx->run_iteration(api->ctx);
}

/* ---- ConfigCommit, ConfigInstall ---- */

/* Reads the parameter "hash". If it is invalid, rejects the call and returns false. */
static bool get_hash_param(struct varlink_call *call, json_t *parameters, uint64_t *ret)
{
	const char *text = get_string_param(parameters, "hash");

	if (text && worker_parse_config_hash(text, ret) >= 0)
		return true;
	varlink_reply_invalid_param(call, "hash");
	return false;
}

/*
 * Checks that every member could activate the pending configuration now (C4). Returns false after
 * rejecting the call.
 */
static bool all_members_can_apply(const struct api *api, struct varlink_call *call,
				  bool leave_running)
{
	struct core_self_info self;
	char errmsg[CONFIG_TXN_ERROR_SIZE];
	enum leave_running leave = LEAVE_NOTHING;
	unsigned int n;

	/* The successor of a hot restart would not know the resources that it must release. */
	if (leave_running)
		leave = api->config_txn->pending.hot_restart ? LEAVE_STUCK : LEAVE_HANDED_OVER;
	core_get_self_info(api->ctx->core, clock_boottime(), &self);
	node_mask_for_each (n, self.view.members & config_get_daemon_nodes(api->ctx->config)) {
		if (config_txn_node_can_apply(api->ctx, api->config_txn->pending.config, (uint8_t)n,
					      leave, errmsg))
			continue;
		api_reject_call(call, "group-running", "%s", errmsg);
		return false;
	}
	return true;
}

/*
 * Returns whether the arbiter may be changed now, and rejects the call if not. The change is unsafe
 * while an unreachable node may still be alive, because that node would keep using the old arbiter
 * (C8).
 */
static bool may_change_arbiter(const struct api *api, struct varlink_call *call)
{
	const struct config *config = api->ctx->config;
	struct core_peer_info info;

	if (!config_has_arbiter(config) ||
	    !(config_changed_tiebreakers(config, api->config_txn->pending.config) &
	      TIEBREAKER_ARBITER))
		return true;
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		core_get_peer_info(api->ctx->core, n, clock_boottime(), &info);
		if (n == api->ctx->self || config->nodes[n].removed || info.state == PEER_MEMBER ||
		    info.state == PEER_LEFT || down_implies_stopped(info.down_confirmation))
			continue;
		api_reject_call(
			call, "not-confirmed-down",
			"node %s is unreachable, and may still use the previous arbiter. Start "
			"it, or if it is powered off, run: holdfast fence confirm %s",
			config->nodes[n].name, config->nodes[n].name);
		return false;
	}
	return true;
}

void method_config_commit(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config_txn *txn = api->config_txn;
	uint64_t hash;
	bool leave_running, wait;

	if (!get_hash_param(call, parameters, &hash) ||
	    !api_get_flag_param(call, parameters, "leave_running", &leave_running) ||
	    !api_get_flag_param(call, parameters, "wait", &wait))
		return;
	if (txn->state != CONFIG_TXN_READY || txn->pending.config->hash != hash ||
	    txn->pending.restart) {
		api_reject_call(call, "not-ready",
				"this node has not received and validated the new configuration");
		return;
	}
	/* The node may have learnt of the change only since the client asked for its state. */
	if (has_missed_change(txn) && !txn->discards_missed) {
		api_reject_call(call, "missed-change", CONFIG_ERROR_MISSED_CHANGE,
				api->ctx->config->nodes[api->ctx->self].name);
		return;
	}
	if (!all_members_can_apply(api, call, leave_running) || !may_change_arbiter(api, call))
		return;
	command_submit(api, call,
		       (struct command){.kind = REQUEST_CONFIG,
					.target = NODE_NONE,
					.group = UINT16_MAX,
					.object = UINT16_MAX,
					.value = hash,
					.wait = wait});
}

bool config_txn_has_waiting_client(const struct api *api)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++)
		if (api->pending_commands[i].call &&
		    api->pending_commands[i].command.kind == REQUEST_CONFIG)
			return true;
	return false;
}

static void send_install_reply(void *userdata, bool ok, const char *errmsg)
{
	struct api *api = userdata;
	struct varlink_call *call = TAKE_PTR(api->config_calls.installing);

	if (!ok) {
		log_err("cannot install the new configuration: %s", errmsg);
		if (call)
			api_reject_call(call, "store-failed", "%s", errmsg);
		return;
	}
	if (call)
		varlink_reply(call, NULL);
	log_notice("restarting with the new configuration");
	/*
	 * Delay the restart, because the reply may still have to pass through the proxy, which
	 * exits with this daemon.
	 */
	api->config_txn->reexec_at = ha_time_add(clock_boottime(), REPLY_GRACE_US);
	api->ctx->run_iteration(api->ctx);
}

void method_config_install(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config_txn *txn = api->config_txn;
	struct core_self_info self;
	uint64_t hash, generation;
	int r;

	if (!get_hash_param(call, parameters, &hash) ||
	    !api_get_number_param(call, parameters, "generation", 0, &generation))
		return;
	if (generation == 0 || generation > EPOCH_MAX) {
		varlink_reply_invalid_param(call, "generation");
		return;
	}
	core_get_self_info(api->ctx->core, clock_boottime(), &self);
	if (self.mode != NODE_MODE_STOPPED) {
		api_reject_call(call, "running",
				"the cluster service is running on this node. Stop it first: "
				"holdfast cluster stop");
		return;
	}
	if (txn->state != CONFIG_TXN_READY || txn->pending.config->hash != hash) {
		api_reject_call(call, "not-ready",
				"this node has not received and validated the new configuration");
		return;
	}
	r = write_pending_config_file(api->config_txn, generation, send_install_reply, api);
	if (r < 0)
		api_reject_call(call, "failed", "%s", strerror(-r));
	else
		api->config_calls.installing = call;
}

/* ---- ConfigGet ---- */

void method_config_get(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config_txn *txn = api->config_txn;
	bool any = json_is_null(json_object_get(parameters, "hash")) ||
		   !json_object_get(parameters, "hash");
	uint64_t hash = api->ctx->config->hash, at;
	const char *text = txn->text;
	size_t n;
	json_t *reply;
	char hex[24];

	if ((!any && !get_hash_param(call, parameters, &hash)) ||
	    !api_get_number_param(call, parameters, "offset", 0, &at))
		return;
	if (hash != api->ctx->config->hash)
		text = txn->state == CONFIG_TXN_READY && txn->pending.config->hash == hash
			       ? txn->pending.text
			       : NULL;
	if (!text) {
		api_reject_call(call, "no-such-configuration",
				"this node does not have the requested configuration");
		return;
	}
	n = strlen(text);
	if (at > n) {
		varlink_reply_invalid_param(call, "offset");
		return;
	}
	(void)snprintf(hex, sizeof hex, "%016" PRIx64, hash);
	reply = json_pack("{s:s%, s:I, s:s}", "text", text + at,
			  utf8_prefix_length(text + at, n - at, GET_CHUNK_SIZE), "total",
			  (json_int_t)n, "hash", hex);
	if (reply)
		varlink_reply(call, reply);
	else
		api_reject_call(call, "not-utf-8",
				"the file is not valid UTF-8, or memory is exhausted");
}
