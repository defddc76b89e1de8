/* SPDX-License-Identifier: GPL-3.0-or-later */
/* GetStatus and RatioGet. The rows of the status are made in objects.c and volumes.c. */
#include "manage/question.h"

#include "util/clock.h"

#include <inttypes.h>
#include <stdio.h>

static const char *or_null(const char *text)
{
	return *text ? text : NULL;
}

/* ---- this node ---- */

static json_t *counts_json(const struct board_counts *counts)
{
	json_t *json = json_object();

	for (uint8_t i = 0; i < counts->n; i++)
		(void)json_object_set_new(json, counts->of[i].name,
					  json_integer((json_int_t)counts->of[i].value));
	return json;
}

static json_t *kernel_json(const struct board_kernel *kernel)
{
	json_t *programs = json_array(), *problems = json_array();

	for (uint8_t i = 0; i < kernel->n_programs; i++) {
		const struct hb_kernel_program *p = &kernel->programs[i];

		(void)json_array_append_new(
			programs,
			json_pack("{s:s, s:I, s:I, s:I, s:I, s:I}", "name", p->name, "id",
				  (json_int_t)p->id, "instructions", (json_int_t)p->instructions,
				  "jited_bytes", (json_int_t)p->jited_bytes, "verified",
				  (json_int_t)p->verified, "load_us", (json_int_t)p->load_us));
	}
	for (uint8_t i = 0; i < kernel->n_problems; i++)
		(void)json_array_append_new(problems,
					    json_pack("{s:s, s:o}", "interface",
						      kernel->problems[i].interface, "reason",
						      status_text(kernel->problems[i].text)));
	return status_json(kernel,
			   .state = kernel->on	      ? "on"
				    : kernel->refused ? "refused"
						      : "off",
			   .reason = or_null(kernel->reason), .interfaces = kernel->interfaces,
			   .unenforced = problems, .lease_valid = kernel->lease_valid,
			   .counters = counts_json(&kernel->counts), .programs = programs);
}

static json_t *watchdog_json(const struct board_watchdog *w)
{
	const char *state = !*w->device ? "off"
			    : w->silent ? "silent"
			    : w->armed	? "armed"
					: "refused";

	return status_json(watchdog, .state = state, .device = or_null(w->device),
			   .identity = or_null(w->identity), .timeout_us = w->timeout_us,
			   .text = *w->error	 ? w->error
				   : w->nowayout ? "it cannot be disarmed (nowayout)"
						 : NULL);
}

static json_t *warnings_json(const struct board *board, const struct verdict_facts *facts)
{
	json_t *warnings = json_array();
	char text[VERDICT_TEXT_SIZE];

	for (size_t i = 0; i < board->n_warnings; i++)
		(void)json_array_append_new(warnings, status_text(board->warnings[i]));
	for (uint8_t n = 0; n < facts->n_nodes; n++)
		for (enum network_problem kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++)
			if (verdict_network_warning(facts, n, kind, text))
				(void)json_array_append_new(warnings, status_text(text));
	return warnings;
}

/* ---- the cluster ---- */

/* Normal: all is well; Caution: works, but not as it should; Error: a service is down; Suspend: it
 * may be down, but nothing is done about it. */
static const char *cluster_status(enum verdict_level level, const struct verdict_facts *facts)
{
	if (!facts->quorate || !facts->lease_valid)
		return "Error";
	if (facts->suspended)
		return "Suspend";
	if (level == VERDICT_DOWN)
		return "Error";
	return level == VERDICT_HEALTHY ? "Normal" : "Caution";
}

static json_t *verdict_json(const struct verdict *verdict)
{
	json_t *reasons = json_array();

	for (size_t i = 0; i < verdict->n_reasons; i++)
		(void)json_array_append_new(reasons, status_text(verdict->reasons[i]));
	return status_json(verdict, .level = verdict_level_to_string(verdict->level),
			   .text = verdict->text, .reasons = reasons);
}

static json_t *view_json(const struct config *config, const struct view *view)
{
	if (view->epoch == 0)
		return json_null();
	return status_json(view, .epoch = view->epoch,
			   .coordinator = names_node(config, view->coordinator),
			   .members = status_nodes(config, view->members));
}

static json_t *arbiters_json(const struct question *q)
{
	static const char *const words[] = {[ARBITER_UNKNOWN] = "Unknown",
					    [ARBITER_ANSWERS] = "Normal",
					    [ARBITER_SILENT] = "Error"};
	json_t *arbiters = json_array();
	const struct arbiter_info *all = q->board->arbiters;

	for (const struct arbiter_info *a = all; a < all + q->board->n_arbiters; a++)
		(void)json_array_append_new(
			arbiters,
			status_json(arbiter, .address = a->address, .status = words[a->state],
				    .since_wall_us = a->since_wall_us,
				    .rtt_us = a->answered ? a->rtt_us : STATUS_NONE,
				    .asked = a->asked, .answered = a->answered));
	return arbiters;
}

/* null: there is none. */
static json_t *disk_json(const struct question *q)
{
	static const char *const words[DISK_STATE_COUNT_] = {[DISK_STATE_STARTING] = "Unknown",
							     [DISK_STATE_WORKS] = "Normal",
							     [DISK_STATE_LOST] = "Error",
							     [DISK_STATE_TAKEN] = "Error"};
	const struct quorum_disk_config *disk = &q->config->quorum_disk;
	struct core_disk_info info;
	node_mask voted_for;

	core_disk_info(q->core, q->now, &info);
	if (info.state == DISK_STATE_NONE)
		return json_null();
	voted_for = info.holders | (info.held ? node_bit(q->self) : 0);
	return status_json(
		quorum_disk, .device = disk->device, .id = disk->id,
		.status = words[q->facts->disk.state], .problem = verdict_why_no_disk(q->facts),
		.voted_for = status_nodes(q->config, voted_for), .vote = info.held,
		.vote_left_us = info.held ? info.hold_left_us : 0, .timeout_us = disk->timeout_us,
		.answered_us = info.answered_us == UINT64_MAX ? STATUS_NONE : info.answered_us,
		.round_us = info.round_us ? info.round_us : STATUS_NONE);
}

static uint64_t lease_left_us(const struct core_self_info *self, const struct question *q)
{
	if (self->lease_until.us == UINT64_MAX) /* alone a quorum: it needs nobody's grant */
		return q->config->timing.lease_us;
	return self->lease_valid ? ha_time_since(self->lease_until, q->now) : 0;
}

/* All but the lists of objects. */
static json_t *head_json(const struct question *q)
{
	const struct config *config = q->config;
	const struct timing_config *timing = &config->timing;
	const struct board *board = q->board;
	char hash[17], pending[17] = "";
	struct core_self_info self;
	struct core_cluster_info cluster;
	struct verdict verdict;

	core_self_info(q->core, q->now, &self);
	core_cluster_info(q->core, q->now, &cluster);
	verdict_judge(q->facts, &verdict);
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, config->hash);
	if (board->pending_hash)
		(void)snprintf(pending, sizeof pending, "%016" PRIx64, board->pending_hash);
	return status_json(
		cluster, .cluster = config->cluster_name, .self = config->nodes[q->self].name,
		.version = HOLDFAST_VERSION, .now_wall_us = q->board->wall_us,
		.status = cluster_status(verdict.level, q->facts),
		.mode = cluster.intent.mode == CLUSTER_SUSPENDED ? "suspended" : "running",
		.verdict = verdict_json(&verdict), .warnings = warnings_json(board, q->facts),
		.view = view_json(config, &self.view), .quorate = self.quorate,
		.votes_total = self.votes_total, .votes_view = self.votes_view, .tie = self.tie,
		.lease_by_half = self.lease_by_half, .lease_valid = self.lease_valid,
		.lease_left_us = lease_left_us(&self, q), .warm = self.warm,
		.interval_us = timing->interval_us, .timeout_us = timing->timeout_us,
		.lease_us = timing->lease_us, .stall_timeout_us = timing->stall_timeout_us,
		.ratio = cluster.intent.ratio > 1 ? cluster.intent.ratio : 1,
		.ratio_left_us = cluster.ratio_left_us, .timeout_in_force_us = cluster.timeout_us,
		.lease_in_force_us = cluster.lease_us, .config_hash = hash,
		.config_generation = cluster.intent.config_generation,
		.config_applied_wall_us = board->applied_wall_us,
		.config_pending = or_null(pending),
		.config_problem = or_null(board->config_problem), .store_ok = !self.store_failed,
		.realtime = board->realtime, .arbiters = arbiters_json(q),
		.quorum_disk = disk_json(q), .alone = self.alone,
		.memory_locked = board->memory_locked, .fencing = status_fencing(q),
		.watchdog = watchdog_json(&board->watchdog), .kernel = kernel_json(&board->kernel),
		.counters = status_json(counters, .refused = counts_json(&board->refused),
					.events_lost = board->events_lost,
					.loop_late_us_max = board->late_us_max));
}

/* ---- the methods ---- */

json_t *answer_status(struct question *q)
{
	const json_t *only = given(q, "lists");
	const struct config *config = q->config;
	const struct {
		const char *name;
		size_t n;
		status_row *row;
	} lists[] = {
		{"servers", config_count_nodes(config), status_server},
		{"groups", config->n_groups, status_group},
		{"resources", config->n_resources, status_resource},
		{"monitors", config->n_monitors, status_monitor},
		{"exclusions", config->n_exclusions, status_exclusion},
		{"volumes", config->n_volumes, status_volume},
		{"databases", config->n_databases, status_database},
	};
	json_t *status = or_end(head_json(q));

	if (only && !json_is_array(only))
		refuse_invalid("lists");
	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		if (!only || names_have(only, lists[i].name))
			(void)json_object_set_new(status, lists[i].name,
						  status_rows(q, lists[i].n, lists[i].row));
	return json_pack("{s:o}", "status", status);
}

json_t *answer_ratio(struct question *q)
{
	struct core_cluster_info info;

	core_cluster_info(q->core, q->now, &info);
	return json_pack("{s:i, s:I, s:I, s:I}", "ratio",
			 info.intent.ratio > 1 ? (int)info.intent.ratio : 1, "left_us",
			 (json_int_t)info.ratio_left_us, "timeout_us", (json_int_t)info.timeout_us,
			 "lease_us", (json_int_t)info.lease_us);
}
