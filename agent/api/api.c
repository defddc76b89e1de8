/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/api/internal.h"
#include "agent/api/script.h"

#include "report/names.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define METHOD(name) "io.holdfast.Agent." name

#define ROUND_US       (500 * USEC_PER_MSEC) /* while jobs run, or copies move */
#define ROUND_CALM_US  (10 * USEC_PER_SEC)
#define ROUND_WELL_US  (60 * USEC_PER_SEC)
#define REACH_FIRST_US (5 * USEC_PER_SEC)
#define REACH_US       (30 * USEC_PER_SEC)

/* ---- methods that the manager answers (manage/main.c) ---- */

static void ask(struct api *api, struct ctl_call *call, json_t *parameters, enum lane lane)
{
	struct asking asking = {.lane = (uint8_t)lane};

	(void)snprintf(asking.method, sizeof asking.method, "%s",
		       strrchr(ctl_call_method(call), '.') + 1);
	if (lane != LANE_ORDER && ctl_call_is_oneway(call))
		ctl_reply(call, NULL); /* nobody wants to know */
	else
		manager_ask(api->manager, call, &asking, json_incref(parameters));
}

static void ask_short(struct ctl_call *call, json_t *parameters, void *userdata)
{
	ask(userdata, call, parameters,
	    ctl_call_access(call) == CTL_ACCESS_ADMIN ? LANE_ADMIN : LANE_SHORT);
}

static void ask_status(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const json_t *lists = field_array(parameters, "lists");
	struct api *api = userdata;

	if (api->host->config->n_monitors && (!lists || names_have(lists, "monitors")))
		monitor_stats_refresh(api->monitors); /* for who looks again */
	ask_short(call, parameters, userdata);
}

/* Those of this node are asked for by a long question, which must not wait for itself. */
static void ask_snapshots(struct ctl_call *call, json_t *parameters, void *userdata)
{
	if (field_bool(parameters, "own"))
		ask_short(call, parameters, userdata);
	else
		ask(userdata, call, parameters, LANE_LONG);
}

static void ask_long(struct ctl_call *call, json_t *parameters, void *userdata)
{
	ask(userdata, call, parameters, LANE_LONG);
}

static void ask_order(struct ctl_call *call, json_t *parameters, void *userdata)
{
	ask(userdata, call, parameters, LANE_ORDER);
}

/* ---- all methods ---- */

static const struct ctl_method methods[] = {
	{METHOD("Lower"), CTL_ACCESS_NONE, ctl_lower},
	{METHOD("Introduce"), CTL_ACCESS_VIEW, ctl_introduce},
	{METHOD("GetStatus"), CTL_ACCESS_VIEW, ask_status},
	{METHOD("GetConfig"), CTL_ACCESS_VIEW, ask_long},
	{METHOD("GetEvents"), CTL_ACCESS_VIEW, ask_long},
	{METHOD("Explain"), CTL_ACCESS_VIEW, ask_long},
	{METHOD("GetFailovers"), CTL_ACCESS_VIEW, ask_long},
	{METHOD("GetSettings"), CTL_ACCESS_VIEW, ask_long},
	{METHOD("RatioGet"), CTL_ACCESS_VIEW, ask_short},
	{METHOD("GroupStart"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("GroupStop"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("GroupPause"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("GroupMove"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ResourceStart"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ResourceStop"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("MonitorSuspend"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("MonitorResume"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("MonitorFail"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("MonitorUnfail"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ServerStart"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ServerStop"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ServerShutdown"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ServerReboot"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ClusterStart"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ClusterStop"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ClusterShutdown"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ClusterReboot"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ClusterSuspend"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ClusterResume"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("RatioSet"), CTL_ACCESS_OPERATE, ctl_ratio_set},
	{METHOD("RatioReset"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("FenceStatus"), CTL_ACCESS_VIEW, ask_short},
	{METHOD("FenceHistory"), CTL_ACCESS_VIEW, ctl_fence_history},
	{METHOD("FenceTest"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FencePowerTest"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceOff"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceOn"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceReset"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceCycle"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceConfirm"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("ScriptRun"), CTL_ACCESS_OPERATE, ctl_script_run},
	{METHOD("VolumeList"), CTL_ACCESS_VIEW, ask_short},
	{METHOD("VolumeCreate"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("VolumeModify"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("VolumeDelete"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("VolumeRestore"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("VolumeMove"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("VolumeSnapshot"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("VolumeSnapshots"), CTL_ACCESS_VIEW, ask_snapshots},
	{METHOD("VolumePromote"), CTL_ACCESS_OPERATE, ctl_command},
	{METHOD("VolumeHeal"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("VolumeStep"), CTL_ACCESS_ADMIN, ctl_volume_step},
	{METHOD("PairStart"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("PairComplete"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("PairModify"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("PairSwitch"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("PairRemove"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("SiteList"), CTL_ACCESS_VIEW, ask_short},
	{METHOD("SiteStart"), CTL_ACCESS_OPERATE, ctl_site_start},
	{METHOD("SiteComplete"), CTL_ACCESS_OPERATE, ctl_site_complete},
	{METHOD("SiteRemove"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("SiteStatus"), CTL_ACCESS_VIEW, ctl_site_status},
	{METHOD("SitePromote"), CTL_ACCESS_OPERATE, ctl_site_order},
	{METHOD("SiteDemote"), CTL_ACCESS_OPERATE, ctl_site_order},
	{METHOD("SiteSwitch"), CTL_ACCESS_OPERATE, ctl_site_order},
	{METHOD("SiteFailover"), CTL_ACCESS_OPERATE, ctl_site_failover},
	{METHOD("PeerTalk"), CTL_ACCESS_NONE, ctl_peer_talk},
	{METHOD("PeerDemote"), CTL_ACCESS_NONE, ctl_peer_demote},
	{METHOD("PeerPair"), CTL_ACCESS_NONE, ctl_peer_pair},
	{METHOD("PeerHello"), CTL_ACCESS_NONE, ctl_peer_hello},
	{METHOD("PeerTerm"), CTL_ACCESS_NONE, ctl_peer_term},
	{METHOD("JobGet"), CTL_ACCESS_VIEW, ask_short},
	{METHOD("JobList"), CTL_ACCESS_VIEW, ask_short},
	{METHOD("AccountAdd"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("AccountRemove"), CTL_ACCESS_OPERATE, ask_order},
	{METHOD("AccountList"), CTL_ACCESS_VIEW, ask_short},
	{METHOD("OcfLook"), CTL_ACCESS_ADMIN, ctl_ocf_look},
	{METHOD("OcfExchange"), CTL_ACCESS_ADMIN, ctl_ocf_exchange},
	{METHOD("ConfigState"), CTL_ACCESS_VIEW, ctl_config_state},
	{METHOD("ConfigPut"), CTL_ACCESS_ADMIN, ctl_config_put},
	{METHOD("ConfigPrepare"), CTL_ACCESS_ADMIN, ctl_config_prepare},
	{METHOD("ConfigReserve"), CTL_ACCESS_ADMIN, ctl_config_reserve},
	{METHOD("ConfigForget"), CTL_ACCESS_ADMIN, ctl_config_forget},
	{METHOD("ConfigCommit"), CTL_ACCESS_ADMIN, ctl_config_commit},
	{METHOD("ConfigInstall"), CTL_ACCESS_ADMIN, ctl_config_install},
	{METHOD("ConfigGet"), CTL_ACCESS_ADMIN, ctl_config_get},
	{NULL, CTL_ACCESS_NONE, NULL},
};

static void on_gone(struct ctl_call *call, void *userdata)
{
	struct api *api = userdata;

	volumes_forget(api->volumes, call);
	if (!manager_gone(api->manager, call) && !sites_gone(api, call) &&
	    !active_gone(api, call) && !scripts_gone(api, call) && !ctl_config_gone(api, call) &&
	    !ctl_fence_gone(api, call) && !exchanges_gone(api, call))
		commands_gone(api, call);
}

static void on_client_gone(const void *client, void *userdata)
{
	trials_client_gone(userdata, client);
	ctl_config_client_gone(userdata, client);
}

/* Who asked for a change: the events that follow say what came of it. */
static void on_changing(const struct ctl_call *call, const char *method, void *)
{
	const char *name = strrchr(method, '.'), *origin = ctl_call_origin(call);

	name = name ? name + 1 : method;
	if (origin)
		log_info("command %s by user %u on node %s", name, (unsigned int)ctl_call_uid(call),
			 origin);
	else
		log_info("command %s by user %u (process %d)", name,
			 (unsigned int)ctl_call_uid(call), (int)ctl_call_pid(call));
}

/* ---- life cycle ---- */

/* Which jobs there are, and how pairs of volumes stand, by the events of former agents. */
static void recall(struct api *api)
{
	const struct event_record *record = NULL;

	while ((record = store_event_after(api->store, record ? record->number : 0))) {
		struct event event = names_now(record, api->host->config);

		jobs_heard(api, &event, record);
		pairs_heard(api, &event, record);
	}
}

int ctl_start(struct api *api)
{
	struct ctl_server_config config = {
		.path = api->host->config->socket_path,
		.methods = methods,
		.userdata = api,
		.changing = on_changing,
		.call_gone = on_gone,
		.client_gone = on_client_gone,
	};
	int r;

	for (size_t i = 0; i < CTL_ACCESS_COUNT_; i++)
		config.group[i] = api->host->config->access_group[i];
	api->reach_at = ha_time_add(clock_boot(), REACH_FIRST_US);
	r = board_open(api);
	if (r >= 0)
		r = manager_new(api, &api->manager);
	if (r >= 0)
		r = ctl_server_new(api->host->event, &config, &api->ctl);
	if (r == -EADDRINUSE)
		log_err("another holdfastd is running and uses %s", api->host->config->socket_path);
	else if (r < 0)
		log_err("cannot listen on %s: %s", api->host->config->socket_path, strerror(-r));
	if (r < 0)
		return r;
	api->board->groups = *ctl_server_groups(api->ctl);
	recall(api);
	return 0;
}

/* How often the manager is to look at jobs and volumes, and at the line for `systemctl status`
 * (manage/jobs.c); 0: there is no need. */
static uint64_t round_us(const struct api *api)
{
	const struct config *config = api->host->config;
	const struct board *board = api->board;
	uint64_t us = 0;

	if (notify_is_heard(api->notify))
		us = board->signs.news != api->round_news ? USEC_PER_SEC
		     : api->well			  ? ROUND_WELL_US
							  : ROUND_CALM_US;
	for (size_t i = 0; i < board->n_jobs; i++)
		if (board->jobs[i].state == JOB_RUNNING)
			return ROUND_US;
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		if (config->volumes[i].from)
			return ROUND_US;
		if (config->volumes[i].deleted_s && (!us || us > ROUND_CALM_US))
			us = ROUND_CALM_US;
	}
	return us;
}

static void begin_round(struct api *api, ha_time now)
{
	uint64_t since_us = ha_time_since(now, api->round_at);
	uint64_t us = since_us < ROUND_US ? 0 : round_us(api);

	if (!us || since_us < us || manager_works_in(api->manager, LANE_ROUND))
		return;
	api->round_at = now;
	api->round_news = api->board->signs.news;
	manager_ask(api->manager, NULL, &(struct asking){.method = "round", .lane = LANE_ROUND},
		    NULL);
}

static void begin_reach(struct api *api, ha_time now)
{
	if (!ha_time_reached(api->reach_at, now) || manager_works_in(api->manager, LANE_REACH))
		return;
	api->reach_at = ha_time_add(now, REACH_US);
	manager_ask(api->manager, NULL, &(struct asking){.method = "reach", .lane = LANE_REACH},
		    NULL);
}

void api_progress(struct api *api, ha_time now)
{
	trials_progress(api, now);
	sites_progress(api, now);
	pairs_progress(api, now);
	active_progress(api, now);
	begin_round(api, now);
	begin_reach(api, now);
	manager_dispatch(api->manager, now);
}

ha_time api_deadline(const struct api *api)
{
	return manager_deadline(api->manager);
}

void ctl_stop(struct api *api)
{
	/* The server first: it reports every kept call as gone. */
	api->ctl = ctl_server_free(api->ctl);
	api->manager = manager_free(api->manager);
	ctl_config_done(&api->ctl_config);
	exchanges_done(api);
	board_close(api);
}
