/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The methods GetStatus and RatioGet. The list entries are built in agent/manager/status_objects.c
 * and agent/manager/status_volumes.c.
 */
#include "agent/manager/request.h"

#include "lib/util/clock.h"

#include <inttypes.h>
#include <stdio.h>

static const char *null_if_empty(const char *text)
{
	return *text ? text : NULL;
}

/* ---- this node ---- */

static json_t *counters_to_json(const struct shm_counters *counts)
{
	json_t *json = json_object();

	for (uint8_t i = 0; i < counts->n; i++)
		(void)json_object_set_new(json, counts->entries[i].name,
					  json_integer((json_int_t)counts->entries[i].value));
	return json;
}

static json_t *bpf_status_to_json(const struct shm_bpf *kernel)
{
	json_t *programs = json_array(), *problems = json_array();

	for (uint8_t i = 0; i < kernel->n_programs; i++) {
		const struct hb_bpf_program_info *p = &kernel->programs[i];

		(void)json_array_append_new(
			programs,
			json_pack("{s:s, s:I, s:I, s:I, s:I, s:I}", "name", p->name, "id",
				  (json_int_t)p->id, "instructions", (json_int_t)p->instructions,
				  "jited_bytes", (json_int_t)p->jited_bytes, "verified",
				  (json_int_t)p->verified, "load_us", (json_int_t)p->load_us));
	}
	for (uint8_t i = 0; i < kernel->n_problems; i++)
		(void)json_array_append_new(
			problems,
			json_pack("{s:s, s:o}", "interface", kernel->problems[i].interface,
				  "reason", status_string_to_json(kernel->problems[i].text)));
	return status_json(ebpf,
			   .state = kernel->on	      ? "on"
				    : kernel->refused ? "refused"
						      : "off",
			   .reason = null_if_empty(kernel->reason),
			   .interfaces = kernel->interfaces, .unenforced = problems,
			   .lease_valid = kernel->lease_valid,
			   .counters = counters_to_json(&kernel->counts), .programs = programs);
}

static json_t *watchdog_to_json(const struct shm_watchdog *w)
{
	const char *state = !*w->device	  ? "off"
			    : w->expiring ? "expiring"
			    : w->armed	  ? "armed"
					  : "refused";

	return status_json(watchdog, .state = state, .device = null_if_empty(w->device),
			   .identity = null_if_empty(w->identity), .timeout_us = w->timeout_us,
			   .text = *w->error	 ? w->error
				   : w->nowayout ? "it cannot be disarmed (nowayout)"
						 : NULL);
}

static json_t *warnings_to_json(const struct status_shm *shm, const struct health_input *facts)
{
	json_t *warnings = json_array();
	char text[HEALTH_TEXT_SIZE];

	for (size_t i = 0; i < shm->n_warnings; i++)
		(void)json_array_append_new(warnings, status_string_to_json(shm->warnings[i]));
	for (uint8_t n = 0; n < facts->n_nodes; n++)
		for (enum network_problem kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++)
			if (health_format_network_warning(facts, n, kind, text))
				(void)json_array_append_new(warnings, status_string_to_json(text));
	return warnings;
}

/* ---- the cluster ---- */

/*
 * Returns the cluster's overall status: "Normal" if it is healthy, "Caution" if it is degraded,
 * "Error" if a service is down, and "Maintenance" in maintenance mode. In that mode, a service may
 * be down without being recovered.
 */
static const char *cluster_status_name(const struct health_report *verdict,
				       const struct health_input *facts)
{
	if (!facts->quorate || !facts->lease_valid)
		return "Error";
	if (facts->suspended)
		return "Maintenance";
	if (verdict->level == HEALTH_DOWN)
		return "Error";
	return verdict->all_working ? "Normal" : "Caution";
}

static json_t *health_to_json(const struct request_context *req,
			      const struct health_report *verdict)
{
	json_t *reasons = json_array();

	for (size_t i = 0; i < verdict->n_reasons; i++)
		(void)json_array_append_new(reasons, status_string_to_json(verdict->reasons[i]));
	return status_json(verdict, .level = health_level_to_string(verdict->level),
			   .at_risk = verdict->level == HEALTH_AT_RISK,
			   .config_limited = verdict->level == HEALTH_LIMITED,
			   .text = verdict->text, .reasons = reasons,
			   .problems = problems_to_json(req, verdict));
}

static json_t *view_to_json(const struct config *config, const struct view *view)
{
	if (view->epoch == 0)
		return json_null();
	return status_json(view, .epoch = view->epoch,
			   .coordinator = config_node_name(config, view->coordinator),
			   .members = status_node_names_json(config, view->members));
}

static json_t *arbiters_to_json(const struct request_context *req)
{
	static const char *const state_names[] = {[ARBITER_UNKNOWN] = "Unknown",
						  [ARBITER_REACHABLE] = "Normal",
						  [ARBITER_UNREACHABLE] = "Error"};
	json_t *arbiters = json_array();
	const struct arbiter_info *all = req->shm->arbiters;

	for (const struct arbiter_info *a = all; a < all + req->shm->n_arbiters; a++)
		(void)json_array_append_new(
			arbiters,
			status_json(arbiter, .address = a->address, .status = state_names[a->state],
				    .since_wall_us = a->since_wall_us,
				    .rtt_us = a->n_replies ? a->rtt_us : STATUS_NONE,
				    .pings = a->n_probes, .replies = a->n_replies));
	return arbiters;
}

/* Returns the status of the quorum disk, or JSON null if there is none. */
static json_t *qdisk_to_json(const struct request_context *req)
{
	static const char *const state_names[QDISK_STATE_COUNT_] = {
		[QDISK_STATE_STARTING] = "Unknown",
		[QDISK_STATE_OK] = "Normal",
		[QDISK_STATE_LOST] = "Error",
		[QDISK_STATE_SLOT_CONFLICT] = "Error"};
	const struct quorum_disk_config *disk = &req->config->quorum_disk;
	struct core_disk_info info;
	node_mask voted_for;

	core_get_disk_info(req->core, req->now, &info);
	if (info.state == QDISK_STATE_NONE)
		return json_null();
	voted_for = info.holders | (info.locked ? node_bit(req->self) : 0);
	return status_json(
		quorum_disk, .device = disk->device, .id = disk->id,
		.status = state_names[req->health->disk.state],
		.problem = health_qdisk_problem(req->health),
		.voted_for = status_node_names_json(req->config, voted_for), .vote = info.locked,
		.vote_left_us = info.locked ? info.lock_left_us : 0, .timeout_us = disk->timeout_us,
		.response_age_us =
			info.since_success_us == UINT64_MAX ? STATUS_NONE : info.since_success_us,
		.round_us = info.round_us ? info.round_us : STATUS_NONE);
}

static uint64_t lease_left_us(const struct core_self_info *self, const struct request_context *req)
{
	/*
	 * This node has quorum by itself, so its lease never expires. Report the full lease time.
	 */
	if (self->lease_until.us == UINT64_MAX)
		return req->config->timing.lease_us;
	return self->lease_valid ? ha_time_since(self->lease_until, req->now) : 0;
}

/* Builds the status without the lists of objects. */
static json_t *cluster_summary_to_json(const struct request_context *req)
{
	const struct config *config = req->config;
	const struct timing_config *timing = &config->timing;
	const struct status_shm *shm = req->shm;
	char hash[17], pending[17] = "";
	struct core_self_info self;
	struct core_cluster_info cluster;
	struct health_report verdict;

	core_get_self_info(req->core, req->now, &self);
	core_get_cluster_info(req->core, req->now, &cluster);
	health_input_predict_failovers(req);
	health_evaluate(req->health, &verdict);
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, request_get_visible_hash(req));
	if (shm->pending_hash)
		(void)snprintf(pending, sizeof pending, "%016" PRIx64,
			       req->admin ? shm->pending_hash : 0);
	return status_json(
		cluster, .cluster = config->cluster_name, .self = config->nodes[req->self].name,
		.version = HOLDFAST_VERSION, .now_wall_us = req->shm->wall_us,
		.status = cluster_status_name(&verdict, req->health),
		.mode = cluster.desired.mode == CLUSTER_SUSPENDED ? "maintenance" : "running",
		.verdict = health_to_json(req, &verdict),
		.warnings = warnings_to_json(shm, req->health),
		.view = view_to_json(config, &self.view), .quorate = self.quorate,
		.votes_total = self.votes_total, .votes_view = self.votes_view,
		.voters = self.voters ? status_node_names_json(config, self.voters) : json_null(),
		.even_split = self.even_split, .lease_by_even_split = self.lease_by_even_split,
		.lease_valid = self.lease_valid, .lease_left_us = lease_left_us(&self, req),
		.startup_done = self.startup_done, .interval_us = timing->interval_us,
		.timeout_us = timing->timeout_us, .lease_us = timing->lease_us,
		.stall_timeout_us = timing->stall_timeout_us,
		.ratio = cluster.desired.ratio > 1 ? cluster.desired.ratio : 1,
		.ratio_left_us = cluster.ratio_left_us, .timeout_in_force_us = cluster.timeout_us,
		.lease_in_force_us = cluster.lease_us, .config_hash = hash,
		.config_generation = cluster.desired.config_generation,
		.config_applied_wall_us = shm->applied_wall_us,
		.config_pending = null_if_empty(pending),
		.config_problem = null_if_empty(shm->config_problem),
		.store_ok = !self.store_failed, .realtime = shm->realtime,
		.arbiters = arbiters_to_json(req), .quorum_disk = qdisk_to_json(req),
		.arbiter_quorum = self.arbiter_quorum, .memory_locked = shm->memory_locked,
		.fencing = status_fencing_to_json(req),
		.watchdog = watchdog_to_json(&shm->watchdog), .ebpf = bpf_status_to_json(&shm->bpf),
		.counters = status_json(counters, .refused = counters_to_json(&shm->dropped),
					.events_lost = shm->events_lost,
					.loop_late_us_max = shm->late_us_max));
}

/* ---- the methods ---- */

json_t *handle_get_status(struct request_context *req)
{
	const json_t *only = param_get(req, "lists");
	const struct config *config = req->config;
	const struct {
		const char *name;
		size_t n;
		status_entry_fn *to_json;
	} lists[] = {
		{"nodes", config_count_nodes(config), status_node_to_json},
		{"groups", config->n_groups, status_group_to_json},
		{"resources", config->n_resources, status_resource_to_json},
		{"monitors", config->n_monitors, status_monitor_to_json},
		{"exclusions", config->n_exclusions, status_exclusion_to_json},
		{"volumes", config->n_volumes, status_volume_to_json},
		{"databases", config->n_databases, status_database_to_json},
	};
	json_t *status = exit_if_null(cluster_summary_to_json(req));

	if (only && !json_is_array(only))
		fail_exit_invalid_param("lists");
	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		if (!only || string_array_contains(only, lists[i].name))
			(void)json_object_set_new(
				status, lists[i].name,
				status_list_to_json(req, lists[i].n, lists[i].to_json));
	if (string_array_contains(only, "services"))
		(void)json_object_set_new(status, "services", status_services_to_json(req));
	return json_pack("{s:o}", "status", status);
}

json_t *handle_ratio_get(struct request_context *req)
{
	struct core_cluster_info info;

	core_get_cluster_info(req->core, req->now, &info);
	return json_pack("{s:i, s:I, s:I, s:I}", "ratio",
			 info.desired.ratio > 1 ? (int)info.desired.ratio : 1, "left_us",
			 (json_int_t)info.ratio_left_us, "timeout_us", (json_int_t)info.timeout_us,
			 "lease_us", (json_int_t)info.lease_us);
}
