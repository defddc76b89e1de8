/* SPDX-License-Identifier: GPL-3.0-or-later */
/* GetStatus and RatioGet. */
#include "agent/apply/apply.h"
#include "agent/api/answer.h"
#include "agent/api/fence.h"
#include "agent/api/internal.h"
#include "agent/api/jobs.h"
#include "agent/machine/kernel.h"

#include "util/clock.h"

#include <inttypes.h>
#include <stdio.h>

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

static json_t *counters_json(const struct api *api)
{
	json_t *refused = json_object();

	for (int r = HB_OK + 1; r < HB_REFUSAL_COUNT_; r++)
		(void)json_object_set_new(
			refused, hb_refusal_to_string((enum hb_refusal)r),
			json_integer((json_int_t)hb_lan_refused(api->lan, (enum hb_refusal)r)));
	return status_json(counters, .refused = refused,
			   .events_lost = store_events_lost(api->store),
			   .loop_late_us_max = api->late_us_max);
}

static json_t *arbiters_json(const struct api *api)
{
	static const char *const words[] = {[ARBITER_UNKNOWN] = "Unknown",
					    [ARBITER_ANSWERS] = "Normal",
					    [ARBITER_SILENT] = "Error"};
	json_t *arbiters = json_array();
	struct arbiter_info info;

	for (size_t i = 0; arbiters_info(api->arbiters, i, &info); i++)
		(void)json_array_append_new(
			arbiters,
			status_json(arbiter, .address = info.address, .status = words[info.state],
				    .since_wall_us = info.since_wall_us,
				    .rtt_us = info.answered ? info.rtt_us : STATUS_NONE,
				    .asked = info.asked, .answered = info.answered));
	return arbiters;
}

/* null: there is none. */
static json_t *disk_json(const struct api *api, ha_time now)
{
	static const char *const words[DISK_STATE_COUNT_] = {[DISK_STATE_STARTING] = "Unknown",
							     [DISK_STATE_WORKS] = "Normal",
							     [DISK_STATE_LOST] = "Error",
							     [DISK_STATE_TAKEN] = "Error"};
	const struct quorum_disk_config *disk = &api->host->config->quorum_disk;
	struct core_disk_info info;
	node_mask voted_for;

	core_disk_info(api->host->core, now, &info);
	if (info.state == DISK_STATE_NONE)
		return json_null();
	voted_for = info.holders | (info.held ? node_bit(api->host->self) : 0);
	return status_json(
		quorum_disk, .device = disk->device, .id = disk->id,
		.status = words[api->facts->disk.state], .problem = verdict_why_no_disk(api->facts),
		.voted_for = status_nodes(api->host->config, voted_for), .vote = info.held,
		.vote_left_us = info.held ? info.hold_left_us : 0, .timeout_us = disk->timeout_us,
		.answered_us = info.answered_us == UINT64_MAX ? STATUS_NONE : info.answered_us,
		.round_us = info.round_us ? info.round_us : STATUS_NONE);
}

static json_t *warnings_json(struct api *api)
{
	json_t *warnings = json_array(), *manager = manager_missing(api, clock_boot());

	for (size_t i = 0; i < api->warnings->n; i++)
		(void)json_array_append_new(warnings, status_text(api->warnings->text[i]));
	if (api->apply->edited)
		(void)json_array_append_new(
			warnings, json_sprintf("%s was changed by hand and is not in force. To "
					       "apply it: holdfast config apply %s",
					       api->apply->path, api->apply->path));
	if (manager)
		(void)json_array_append_new(warnings, manager);
	return warnings;
}

/* A node, or something of the group, has failed. Planned moves do not count. */
static void count_failover(struct api *api, const struct event *event)
{
	static const bool counts[CAUSE_COUNT_] = {
		[CAUSE_FAILOVER] = true, [CAUSE_FAILURE] = true, [CAUSE_MONITOR] = true,
		[CAUSE_GATE] = true,	 [CAUSE_LINK] = true,
	};

	if (event->id == EVENT_GROUP_PLACED && event->node != NODE_NONE &&
	    event->group < GROUPS_MAX && event->arg[0] < CAUSE_COUNT_ && counts[event->arg[0]])
		api->failovers[event->group]++;
}

void status_heard(struct api *api, const struct event *event, const struct event_record *record)
{
	if (event->origin == api->host->self)
		monitors_heard(api, event, record->wall_us);
	count_failover(api, event);
	volumes_heard(api, event);
	pairs_heard(api, event, record);
	jobs_heard(api->jobs, event, record);
}

static uint64_t lease_left_us(const struct core_self_info *self, const struct config *config,
			      ha_time now)
{
	if (self->lease_until.us == UINT64_MAX) /* alone a quorum: it needs nobody's grant */
		return config->timing.lease_us;
	return self->lease_valid ? ha_time_since(self->lease_until, now) : 0;
}

/* All but the lists of objects. */
static json_t *head_json(struct api *api)
{
	const struct config *config = api->host->config;
	const struct timing_config *timing = &config->timing;
	const struct apply *apply = api->apply;
	char hash[17], pending[17] = "";
	ha_time now = clock_boot();
	struct core_self_info self;
	struct core_cluster_info cluster;
	struct verdict verdict;

	core_self_info(api->host->core, now, &self);
	core_cluster_info(api->host->core, now, &cluster);
	facts_collect(api, now);
	verdict_judge(api->facts, &verdict);
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, config->hash);
	if (apply->state == APPLY_READY && !apply->given_up)
		(void)snprintf(pending, sizeof pending, "%016" PRIx64, apply->pending->hash);
	return status_json(
		cluster, .cluster = config->cluster_name,
		.self = config->nodes[api->host->self].name, .version = HOLDFAST_VERSION,
		.now_wall_us = clock_wall_us(), .status = cluster_status(verdict.level, api->facts),
		.mode = cluster.intent.mode == CLUSTER_SUSPENDED ? "suspended" : "running",
		.verdict = verdict_json(&verdict), .warnings = warnings_json(api),
		.view = view_json(config, &self.view), .quorate = self.quorate,
		.votes_total = self.votes_total, .votes_view = self.votes_view, .tie = self.tie,
		.lease_by_half = self.lease_by_half, .lease_valid = self.lease_valid,
		.lease_left_us = lease_left_us(&self, config, now), .warm = self.warm,
		.interval_us = timing->interval_us, .timeout_us = timing->timeout_us,
		.lease_us = timing->lease_us, .stall_timeout_us = timing->stall_timeout_us,
		.ratio = cluster.intent.ratio > 1 ? cluster.intent.ratio : 1,
		.ratio_left_us = cluster.ratio_left_us, .timeout_in_force_us = cluster.timeout_us,
		.lease_in_force_us = cluster.lease_us, .config_hash = hash,
		.config_generation = cluster.intent.config_generation,
		.config_applied_wall_us = apply->wall_us,
		.config_pending = *pending ? pending : NULL,
		.config_problem = *apply->problem ? apply->problem : NULL,
		.store_ok = !self.store_failed, .realtime = api->realtime,
		.arbiters = arbiters_json(api), .quorum_disk = disk_json(api, now),
		.alone = self.alone, .memory_locked = api->memory_locked,
		.fencing = status_fencing(api, now), .watchdog = status_watchdog(api, now),
		.kernel = kernel_status(api->kernel), .counters = counters_json(api));
}

/* ---- GetStatus ---- */

#define PIECE_ROWS 4 /* a server of many takes 0.2 ms */

static size_t count_rows(const struct config *config, unsigned int list)
{
	const size_t n[] = {config_count_nodes(config), config->n_groups,     config->n_resources,
			    config->n_monitors,		config->n_exclusions, config->n_volumes,
			    config->n_databases};

	return n[list];
}

static const struct {
	const char *name;
	json_t *(*row)(struct api *api, size_t i, ha_time now);
} lists[] = {{"servers", status_server},       {"groups", status_group},
	     {"resources", status_resource},   {"monitors", status_monitor},
	     {"exclusions", status_exclusion}, {"volumes", status_volume},
	     {"databases", status_database}};
#define LISTS (sizeof lists / sizeof *lists)

struct status_answer {
	struct ctl_answer answer;
	bool wanted[LISTS];
	unsigned int list;
	size_t row; /* of the list: the next one */
};

/* The next row, or the end of a list. */
static void add_row(struct api *api, struct status_answer *status)
{
	struct ctl_answer *answer = &status->answer;

	if (!status->wanted[status->list]) {
		status->list++;
		return;
	}
	if (status->row == 0) {
		answer_add_text(answer, ",\"");
		answer_add_text(answer, lists[status->list].name);
		answer_add_text(answer, "\":[");
	}
	if (status->row < count_rows(api->host->config, status->list)) {
		answer_add_text(answer, status->row ? "," : "");
		answer_add_json(answer, lists[status->list].row(api, status->row, clock_boot()));
		status->row++;
		return;
	}
	answer_add_text(answer, "]");
	status->row = 0;
	status->list++;
}

/* One piece of the status: first the head, then a few rows of the lists at a time. */
static enum answer_state status_piece(struct api *api, struct ctl_answer *answer)
{
	struct status_answer *status = (struct status_answer *)answer;

	if (answer->n == 0) {
		answer_add_text(answer, "{\"status\":");
		answer_add_open(answer, head_json(api));
		return ANSWER_MORE;
	}
	for (int i = 0; i < PIECE_ROWS && status->list < LISTS; i++)
		add_row(api, status);
	if (status->list < LISTS && !answer->no_memory)
		return ANSWER_MORE;
	answer_add_text(answer, "}}");
	return answer_reply(answer);
}

static void status_restart(struct ctl_answer *answer)
{
	struct status_answer *status = (struct status_answer *)answer;

	status->list = 0;
	status->row = 0;
}

void ctl_get_status(struct ctl_call *call, json_t *parameters, void *userdata)
{
	static const struct answer_kind kind = {.piece = status_piece, .restart = status_restart};
	const json_t *only = json_object_get(parameters, "lists");
	struct status_answer status = {0};

	if (only && !json_is_null(only) && !json_is_array(only)) {
		ctl_reply_invalid(call, "lists");
		return;
	}
	for (size_t i = 0; i < LISTS; i++)
		status.wanted[i] = !json_is_array(only) || names_have(only, lists[i].name);
	answers_begin(userdata, call, &kind, &status, sizeof status);
}

void ctl_ratio_get(struct ctl_call *call, json_t *, void *userdata)
{
	const struct api *api = userdata;
	struct core_cluster_info info;

	core_cluster_info(api->host->core, clock_boot(), &info);
	ctl_reply_checked(call, json_pack("{s:i, s:I, s:I, s:I}", "ratio",
					  info.intent.ratio > 1 ? (int)info.intent.ratio : 1,
					  "left_us", (json_int_t)info.ratio_left_us, "timeout_us",
					  (json_int_t)info.timeout_us, "lease_us",
					  (json_int_t)info.lease_us));
}
