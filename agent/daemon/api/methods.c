/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's Varlink API (io.holdfast.Agent): method dispatch and life cycle. */
#include "agent/daemon/api/internal.h"
#include "agent/daemon/api/script.h"

#include "lib/status/event_names.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define METHOD(name) "io.holdfast.Agent." name

/* poll interval while jobs run or replicas are moved */
#define CYCLE_BUSY_US	       (500 * USEC_PER_MSEC)
#define CYCLE_IDLE_US	       (10 * USEC_PER_SEC)
#define CYCLE_HEALTHY_US       (60 * USEC_PER_SEC)
#define PEER_CHECK_FIRST_US    (5 * USEC_PER_SEC)
#define PEER_CHECK_INTERVAL_US (30 * USEC_PER_SEC)

/* ---- methods that the manager handles (agent/manager/main.c) ---- */

static void forward_call_to_manager(struct api *api, struct varlink_call *call, json_t *parameters,
				    enum request_queue queue)
{
	struct manager_request request = {.queue = (uint8_t)queue};

	(void)snprintf(request.method, sizeof request.method, "%s",
		       strrchr(varlink_call_method(call), '.') + 1);
	if (queue != QUEUE_JOB && varlink_call_is_oneway(call))
		varlink_reply(call, NULL); /* the client does not want the result */
	else
		manager_submit_request(api->manager, call, &request, json_incref(parameters));
}

static void forward_short_query(struct varlink_call *call, json_t *parameters, void *userdata)
{
	forward_call_to_manager(userdata, call, parameters,
				varlink_call_access(call) == VARLINK_ACCESS_ADMIN ? QUEUE_ADMIN
										  : QUEUE_SHORT);
}

static void forward_status_query(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const json_t *lists = field_get_array(parameters, "lists");
	struct api *api = userdata;

	if (api->ctx->config->n_monitors && (!lists || string_array_contains(lists, "monitors")))
		/* refresh the statistics, so that the next query has current figures */
		monitor_stats_refresh(api->monitors);
	forward_short_query(call, parameters, userdata);
}

/*
 * Forwards a VolumeSnapshots query to the manager. The cluster-wide query runs in QUEUE_LONG and
 * itself queries this node's own snapshots. That nested query must use another queue, or the two
 * could deadlock.
 */
static void forward_snapshots_query(struct varlink_call *call, json_t *parameters, void *userdata)
{
	if (field_get_bool(parameters, "local"))
		forward_short_query(call, parameters, userdata);
	else
		forward_call_to_manager(userdata, call, parameters, QUEUE_LONG);
}

static void forward_long_query(struct varlink_call *call, json_t *parameters, void *userdata)
{
	forward_call_to_manager(userdata, call, parameters, QUEUE_LONG);
}

static void forward_job_request(struct varlink_call *call, json_t *parameters, void *userdata)
{
	forward_call_to_manager(userdata, call, parameters, QUEUE_JOB);
}

/* ---- events from clients ---- */

static void method_alert_record(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct event event = context_make_event(api->ctx, field_get_bool(parameters, "sent")
								  ? EVENT_ALERT_SENT
								  : EVENT_ALERT_FAILED);

	event.arg[0] = field_get_bool(parameters, "resolved");
	(void)snprintf(event.text, sizeof event.text, "%s",
		       field_get_string(parameters, "subject"));
	api->ctx->log_event(api->ctx, &event);
	varlink_reply(call, NULL);
	api->ctx->run_iteration(api->ctx);
}

static void method_alert_test(struct varlink_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;
	char incident[16];

	(void)snprintf(incident, sizeof incident, "%02x%08" PRIx32, api->ctx->self,
		       (uint32_t)clock_boottime().us);
	context_log_event(api->ctx, EVENT_ALERT_TEST, 0, 0, incident);
	varlink_reply(call, json_pack("{s:s}", "incident", incident));
	api->ctx->run_iteration(api->ctx);
}

static void method_log_message(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct event event = context_make_event(api->ctx, EVENT_USER_MESSAGE);

	if (field_equals(parameters, "severity", "notice")) {
		event.arg[0] = EVENT_NOTICE;
	} else if (field_equals(parameters, "severity", "warning")) {
		event.arg[0] = EVENT_WARNING;
	} else if (field_equals(parameters, "severity", "error")) {
		event.arg[0] = EVENT_ERROR;
	} else {
		varlink_reply_invalid_param(call, "severity");
		return;
	}
	utf8_format(event.text, sizeof event.text, "%s", field_get_string(parameters, "message"));
	api->ctx->log_event(api->ctx, &event);
	varlink_reply(call, NULL);
	api->ctx->run_iteration(api->ctx);
}

static void method_operation_record(struct varlink_call *call, json_t *parameters, void *userdata)
{
	static const char *const states[] = {"running", "finished", "undone", "failed"};
	struct api *api = userdata;
	struct event event;
	unsigned int i = 0;

	while (i < 3 && !field_equals(parameters, "state", states[i]))
		i++;
	event = context_make_event(api->ctx, (enum event_id)(EVENT_OPERATION_RESUMED + i));
	utf8_format(event.text, sizeof event.text, "%s", field_get_string(parameters, "text"));
	api->ctx->log_event(api->ctx, &event);
	varlink_reply(call, NULL);
	api->ctx->run_iteration(api->ctx);
}

static void method_drill_record(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct event event = context_make_event(api->ctx, field_get_bool(parameters, "passed")
								  ? EVENT_DRILL_PASSED
								  : EVENT_DRILL_FAILED);
	int group = api_get_object_param(api->ctx->config, call, parameters, "group");

	if (group < 0 || !api_get_number_param(call, parameters, "outage_us", 0, &event.arg[0]))
		return;
	event.group = (uint16_t)group;
	utf8_format(event.text, sizeof event.text, "reported by %s",
		    varlink_call_format_requester(call, (char[VARLINK_REQUESTER_SIZE]){}));
	api->ctx->log_event(api->ctx, &event);
	varlink_reply(call, NULL);
	api->ctx->run_iteration(api->ctx);
}

/* ---- method table ---- */

static const struct varlink_method methods[] = {
	{METHOD("DropPrivileges"), VARLINK_ACCESS_NONE, varlink_handle_lower_access},
	{METHOD("SetLogin"), VARLINK_ACCESS_NONE, varlink_handle_set_login},
	{METHOD("SetRequester"), VARLINK_ACCESS_VIEW, varlink_handle_introduce},
	{METHOD("GetStatus"), VARLINK_ACCESS_VIEW, forward_status_query},
	{METHOD("GetConfig"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("GetPrediction"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("GetEvents"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("Explain"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("GetFailovers"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("GetAvailability"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("GetSettings"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("GetReport"), VARLINK_ACCESS_OPERATE, forward_long_query},
	{METHOD("GetBackup"), VARLINK_ACCESS_ADMIN, forward_long_query},
	{METHOD("RatioGet"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("GroupStart"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("GroupStop"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("GroupRestart"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("GroupPause"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("GroupMove"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ResourceStart"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ResourceStop"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ResourceRestart"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("MonitorSuspend"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("MonitorResume"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("MonitorFail"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("MonitorUnfail"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeStart"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeStop"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeShutdown"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeReboot"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ClusterStart"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ClusterStop"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ClusterShutdown"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ClusterReboot"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ClusterForceQuorum"), VARLINK_ACCESS_OPERATE, method_force_quorum},
	{METHOD("GetQuorumPlan"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("ClusterMaintenanceOn"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ClusterMaintenanceOff"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeStandby"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeUnstandby"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeMaintenanceOn"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("NodeMaintenanceOff"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("GroupMaintenanceOn"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("GroupMaintenanceOff"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("MaintenanceExchange"), VARLINK_ACCESS_ADMIN, forward_short_query},
	{METHOD("GroupClearLeak"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("RatioSet"), VARLINK_ACCESS_OPERATE, method_ratio_set},
	{METHOD("RatioReset"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("FenceStatus"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("FenceHistory"), VARLINK_ACCESS_VIEW, method_fence_history},
	{METHOD("FenceTest"), VARLINK_ACCESS_OPERATE, method_fence_action},
	{METHOD("FencePowerTest"), VARLINK_ACCESS_OPERATE, method_fence_action},
	{METHOD("FenceOff"), VARLINK_ACCESS_OPERATE, method_fence_action},
	{METHOD("FenceOn"), VARLINK_ACCESS_OPERATE, method_fence_action},
	{METHOD("FenceReset"), VARLINK_ACCESS_OPERATE, method_fence_action},
	{METHOD("FenceCycle"), VARLINK_ACCESS_OPERATE, method_fence_action},
	{METHOD("FenceConfirm"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("ScriptRun"), VARLINK_ACCESS_OPERATE, method_script_run},
	{METHOD("AlertTest"), VARLINK_ACCESS_OPERATE, method_alert_test},
	{METHOD("AlertRecord"), VARLINK_ACCESS_ADMIN, method_alert_record},
	{METHOD("LogMessage"), VARLINK_ACCESS_ADMIN, method_log_message},
	{METHOD("VolumeList"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("VolumeCreate"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("VolumeModify"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("VolumeDelete"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("VolumeRestore"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("VolumeMove"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("VolumeSnapshot"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("VolumeSnapshots"), VARLINK_ACCESS_VIEW, forward_snapshots_query},
	{METHOD("VolumePromote"), VARLINK_ACCESS_OPERATE, method_core_command},
	{METHOD("VolumeHeal"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("VolumeStep"), VARLINK_ACCESS_ADMIN, method_volume_step},
	{METHOD("VolumeChecksums"), VARLINK_ACCESS_ADMIN, method_volume_checksums},
	{METHOD("StorageCheck"), VARLINK_ACCESS_ADMIN, method_storage_check},
	{METHOD("PairStart"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("PairComplete"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("PairModify"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("PairSwitch"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("PairRemove"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("SiteList"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("SiteStart"), VARLINK_ACCESS_OPERATE, method_site_start_pairing},
	{METHOD("SiteComplete"), VARLINK_ACCESS_OPERATE, method_site_complete_pairing},
	{METHOD("SiteRemove"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("SiteStatus"), VARLINK_ACCESS_VIEW, method_site_status},
	{METHOD("SitePromote"), VARLINK_ACCESS_OPERATE, method_site_change_role},
	{METHOD("SiteDemote"), VARLINK_ACCESS_OPERATE, method_site_change_role},
	{METHOD("SiteSwitch"), VARLINK_ACCESS_OPERATE, method_site_change_role},
	{METHOD("SiteFailover"), VARLINK_ACCESS_OPERATE, method_site_set_failover},
	{METHOD("PeerExchange"), VARLINK_ACCESS_NONE, method_peer_talk},
	{METHOD("PeerDemote"), VARLINK_ACCESS_NONE, method_peer_demote},
	{METHOD("PeerPair"), VARLINK_ACCESS_NONE, method_peer_pair},
	{METHOD("PeerHello"), VARLINK_ACCESS_NONE, method_peer_hello},
	{METHOD("PeerTerm"), VARLINK_ACCESS_NONE, method_peer_term},
	{METHOD("JobGet"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("JobList"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("AccountAdd"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("AccountRemove"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("AccountList"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("OperationPlan"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("OperationStart"), VARLINK_ACCESS_OPERATE, forward_job_request},
	{METHOD("OperationGet"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("OperationRecord"), VARLINK_ACCESS_ADMIN, method_operation_record},
	{METHOD("JournalPut"), VARLINK_ACCESS_ADMIN, forward_short_query},
	{METHOD("GetJournal"), VARLINK_ACCESS_ADMIN, forward_short_query},
	{METHOD("SecretPut"), VARLINK_ACCESS_ADMIN, forward_short_query},
	{METHOD("GetConfigLog"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("GetConfigVersion"), VARLINK_ACCESS_ADMIN, forward_short_query},
	{METHOD("GetKeys"), VARLINK_ACCESS_VIEW, forward_long_query},
	{METHOD("UnitList"), VARLINK_ACCESS_OPERATE, forward_long_query},
	{METHOD("DrillRecord"), VARLINK_ACCESS_OPERATE, method_drill_record},
	{METHOD("TokenCreate"), VARLINK_ACCESS_ADMIN, forward_job_request},
	{METHOD("TokenRevoke"), VARLINK_ACCESS_ADMIN, forward_job_request},
	{METHOD("TokenList"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("AuthorityGet"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("AuthorityPut"), VARLINK_ACCESS_ADMIN, forward_long_query},
	{METHOD("SessionEnd"), VARLINK_ACCESS_OPERATE, forward_long_query},
	{METHOD("SessionList"), VARLINK_ACCESS_VIEW, forward_short_query},
	{METHOD("DatabaseStep"), VARLINK_ACCESS_ADMIN, method_database_step},
	{METHOD("UnitStep"), VARLINK_ACCESS_ADMIN, method_unit_step},
	{METHOD("MonitorTry"), VARLINK_ACCESS_ADMIN, method_monitor_try},
	{METHOD("OcfGetContext"), VARLINK_ACCESS_ADMIN, method_ocf_get_context},
	{METHOD("OcfReport"), VARLINK_ACCESS_ADMIN, method_ocf_report},
	{METHOD("OcfExchange"), VARLINK_ACCESS_ADMIN, method_ocf_exchange},
	{METHOD("ConfigState"), VARLINK_ACCESS_VIEW, method_config_state},
	{METHOD("ConfigCheck"), VARLINK_ACCESS_ADMIN, method_config_check},
	{METHOD("ConfigPut"), VARLINK_ACCESS_ADMIN, method_config_put},
	{METHOD("ConfigPrepare"), VARLINK_ACCESS_ADMIN, method_config_prepare},
	{METHOD("ConfigReserve"), VARLINK_ACCESS_ADMIN, method_config_reserve},
	{METHOD("ConfigForget"), VARLINK_ACCESS_ADMIN, method_config_forget},
	{METHOD("ConfigCommit"), VARLINK_ACCESS_ADMIN, method_config_commit},
	{METHOD("ConfigInstall"), VARLINK_ACCESS_ADMIN, method_config_install},
	{METHOD("ConfigGet"), VARLINK_ACCESS_ADMIN, method_config_get},
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

static void on_call_abandoned(struct varlink_call *call, void *userdata)
{
	struct api *api = userdata;

	if (logins_drop_call(api, call))
		return;
	volumes_cancel_callbacks(api->volumes, call);
	if (!manager_drop_call(api->manager, call) && !site_pairing_drop_call(api, call) &&
	    !site_role_drop_call(api, call) && !script_drop_call(api, call) &&
	    !config_txn_drop_call(api, call) && !fence_methods_drop_call(api, call) &&
	    !ocf_exchange_drop_call(api, call) && !step_drop_call(api, call) &&
	    !config_check_drop_call(api, call))
		command_drop_call(api, call);
}

static void on_client_disconnected(const void *client, void *userdata)
{
	fault_inject_on_disconnect(userdata, client);
	config_check_on_disconnect(userdata, client);
	config_txn_on_disconnect(userdata, client);
}

void api_log_command(const struct varlink_call *call)
{
	const char *method = varlink_call_method(call), *typed = varlink_call_command(call);
	const char *name = strrchr(method, '.') ? strrchr(method, '.') + 1 : method;
	char requester[VARLINK_REQUESTER_SIZE];

	log_info("command %s (uid %u, pid %d) by %s%s%s", name,
		 (unsigned int)varlink_call_uid(call), (int)varlink_call_pid(call),
		 varlink_call_format_requester(call, requester), *typed ? ": holdfast " : "",
		 typed);
}

/* holdfast-ocf and the runner call their methods all the time, and UnitStep decides by its step. */
static void log_modifying_call(const struct varlink_call *call, const char *method, void *)
{
	const char *name = strrchr(method, '.');

	name = name ? name + 1 : method;
	if (strncmp(name, "Ocf", 3) != 0 && !strstr(name, "Journal") && !strstr(name, "Exchange") &&
	    strcmp(name, "UnitStep") != 0)
		api_log_command(call);
}

/* ---- life cycle ---- */

/*
 * Restores the list of jobs and the states of site replications from the events that previous
 * daemons have logged.
 */
static void replay_stored_events(struct api *api)
{
	const struct event_record *record = NULL;

	while ((record = store_event_after(api->store, record ? record->number : 0))) {
		struct event event = event_names_map_to_config(record, api->ctx->config);

		jobs_apply_event(api, &event, record);
		pair_apply_event(api, &event, record);
	}
}

int api_start(struct api *api)
{
	struct varlink_server_config config = {
		.path = api->ctx->config->socket_path,
		.methods = methods,
		.userdata = api,
		.on_write_call = log_modifying_call,
		.look_up_login = logins_look_up,
		.on_call_aborted = on_call_abandoned,
		.on_disconnect = on_client_disconnected,
	};
	int r;

	for (size_t i = 0; i < VARLINK_ACCESS_COUNT_; i++)
		config.group[i] = api->ctx->config->access_group[i];
	api->peer_check_at = ha_time_add(clock_boottime(), PEER_CHECK_FIRST_US);
	r = status_shm_open(api);
	if (r >= 0)
		r = manager_new(api, &api->manager);
	if (r >= 0)
		r = varlink_server_new(api->ctx->event, &config, &api->ctl);
	if (r == -EADDRINUSE)
		log_err("another holdfastd is running and uses %s", api->ctx->config->socket_path);
	else if (r < 0)
		log_err("cannot listen on %s: %s", api->ctx->config->socket_path, strerror(-r));
	if (r < 0)
		return r;
	api->shm->groups = *varlink_server_groups(api->ctl);
	replay_stored_events(api);
	return 0;
}

/*
 * Returns the interval of the manager's periodic cycle, or 0 if no cycle is needed. The cycle polls
 * jobs and volumes, and updates the status line for `systemctl status`
 * (agent/manager/job_progress.c).
 */
static uint64_t manager_cycle_interval_us(const struct api *api)
{
	const struct config *config = api->ctx->config;
	const struct status_shm *shm = api->shm;
	uint64_t us = 0;

	if (notify_has_service_manager(api->notify))
		us = shm->seqlock.event_count != api->cycle_event_count ? USEC_PER_SEC
		     : api->healthy					? CYCLE_HEALTHY_US
									: CYCLE_IDLE_US;
	for (size_t i = 0; i < shm->n_jobs; i++)
		if (shm->jobs[i].state == JOB_RUNNING)
			return CYCLE_BUSY_US;
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		if (config->volumes[i].from)
			return CYCLE_BUSY_US;
		if (config->volumes[i].deleted_s && (!us || us > CYCLE_IDLE_US))
			us = CYCLE_IDLE_US;
	}
	return us;
}

static void start_manager_cycle_if_due(struct api *api, ha_time now)
{
	uint64_t since_us = ha_time_since(now, api->cycle_at);
	uint64_t us = since_us < CYCLE_BUSY_US ? 0 : manager_cycle_interval_us(api);

	if (!us || since_us < us || manager_queue_is_busy(api->manager, QUEUE_CYCLE))
		return;
	api->cycle_at = now;
	api->cycle_event_count = api->shm->seqlock.event_count;
	manager_submit_request(api->manager, NULL,
			       &(struct manager_request){.method = "round", .queue = QUEUE_CYCLE},
			       NULL);
}

static void start_peer_check_if_due(struct api *api, ha_time now)
{
	if (!ha_time_reached(api->peer_check_at, now) ||
	    manager_queue_is_busy(api->manager, QUEUE_PEER_CHECK))
		return;
	api->peer_check_at = ha_time_add(now, PEER_CHECK_INTERVAL_US);
	manager_submit_request(
		api->manager, NULL,
		&(struct manager_request){.method = "reach", .queue = QUEUE_PEER_CHECK}, NULL);
}

/* A node that was down or cut off must learn of the logouts that it has missed. */
static void start_session_exchange_if_due(struct api *api, ha_time now)
{
	node_mask peers = 0;

	for (uint8_t n = 0; n < api->ctx->config->n_nodes; n++) {
		struct core_peer_info info;

		core_get_peer_info(api->ctx->core, n, now, &info);
		if (info.state == PEER_MEMBER || info.paths)
			peers |= node_bit(n);
	}
	api->session_peers &= peers;
	if (peers == api->session_peers || manager_queue_is_busy(api->manager, QUEUE_PEER_CHECK))
		return;
	api->session_peers = peers;
	manager_submit_request(
		api->manager, NULL,
		&(struct manager_request){.method = "sessions", .queue = QUEUE_PEER_CHECK}, NULL);
}

static void start_history_update_if_due(struct api *api, ha_time now)
{
	uint64_t count = api->shm->seqlock.event_count;
	uint64_t us = count != api->history_event_count ? USEC_PER_SEC : MANAGER_HISTORY_US;

	if (ha_time_since(now, api->history_at) < us ||
	    manager_queue_is_busy(api->manager, QUEUE_HISTORY))
		return;
	api->history_at = now;
	api->history_event_count = count;
	manager_submit_request(
		api->manager, NULL,
		&(struct manager_request){.method = "history", .queue = QUEUE_HISTORY}, NULL);
}

void api_run_pending_work(struct api *api, ha_time now)
{
	fault_inject_undo_abandoned(api, now);
	command_release_held(api, now);
	site_pairing_run_timers(api, now);
	pair_update_all(api, now);
	site_role_run_timers(api, now);
	start_manager_cycle_if_due(api, now);
	start_session_exchange_if_due(api, now);
	start_peer_check_if_due(api, now);
	start_history_update_if_due(api, now);
	manager_dispatch(api->manager, now);
}

ha_time api_deadline(const struct api *api)
{
	return manager_deadline(api->manager);
}

void api_stop(struct api *api)
{
	/*
	 * Free the Varlink server first, because it reports each pending call as abandoned to the
	 * other modules.
	 */
	api->ctl = varlink_server_free(api->ctl);
	api->manager = manager_free(api->manager);
	config_check_free_all(api);
	config_calls_free(&api->config_calls);
	ocf_exchange_free_all(api);
	logins_free_all(api);
	status_shm_close(api);
}
