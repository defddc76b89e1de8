/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/api/fence.h"
#include "agent/api/answer.h"
#include "agent/api/jobs.h"
#include "agent/api/order.h"
#include "agent/api/script.h"
#include "agent/api/site.h"
#include "agent/api/trial.h"

#include "util/log.h"

#include <errno.h>
#include <string.h>

#define METHOD(name) "io.holdfast.Agent." name

static const struct ctl_method methods[] = {
	{METHOD("Lower"), CTL_ACCESS_NONE, ctl_lower},
	{METHOD("Introduce"), CTL_ACCESS_VIEW, ctl_introduce},
	{METHOD("GetStatus"), CTL_ACCESS_VIEW, ctl_get_status},
	{METHOD("GetConfig"), CTL_ACCESS_VIEW, ctl_ask_manager},
	{METHOD("GetEvents"), CTL_ACCESS_VIEW, ctl_ask_manager},
	{METHOD("Explain"), CTL_ACCESS_VIEW, ctl_ask_manager},
	{METHOD("GetFailovers"), CTL_ACCESS_VIEW, ctl_ask_manager},
	{METHOD("GetWaits"), CTL_ACCESS_VIEW, ctl_get_waits},
	{METHOD("GetSettings"), CTL_ACCESS_VIEW, ctl_ask_manager},
	{METHOD("RatioGet"), CTL_ACCESS_VIEW, ctl_ratio_get},
	{METHOD("GroupStart"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("GroupStop"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("GroupPause"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("GroupMove"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ResourceStart"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ResourceStop"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("MonitorSuspend"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("MonitorResume"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("MonitorFail"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("MonitorUnfail"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ServerStart"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ServerStop"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ServerShutdown"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ServerReboot"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ClusterStart"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ClusterStop"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ClusterShutdown"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ClusterReboot"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ClusterSuspend"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ClusterResume"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("RatioSet"), CTL_ACCESS_OPERATE, ctl_ratio_set},
	{METHOD("RatioReset"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("FenceStatus"), CTL_ACCESS_VIEW, ctl_fence_status},
	{METHOD("FenceHistory"), CTL_ACCESS_VIEW, ctl_fence_history},
	{METHOD("FenceTest"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceOff"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceOn"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceReset"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceCycle"), CTL_ACCESS_OPERATE, ctl_fence_order},
	{METHOD("FenceConfirm"), CTL_ACCESS_OPERATE, ctl_order},
	{METHOD("ScriptRun"), CTL_ACCESS_OPERATE, ctl_script_run},
	{METHOD("VolumeList"), CTL_ACCESS_VIEW, ctl_volume_list},
	{METHOD("VolumeCreate"), CTL_ACCESS_OPERATE, ctl_volume_order},
	{METHOD("VolumeModify"), CTL_ACCESS_OPERATE, ctl_volume_modify},
	{METHOD("VolumeDelete"), CTL_ACCESS_OPERATE, ctl_volume_order},
	{METHOD("VolumeRestore"), CTL_ACCESS_OPERATE, ctl_volume_restore},
	{METHOD("VolumeMove"), CTL_ACCESS_OPERATE, ctl_volume_move},
	{METHOD("VolumeSnapshot"), CTL_ACCESS_OPERATE, ctl_volume_snapshot},
	{METHOD("VolumeSnapshots"), CTL_ACCESS_VIEW, ctl_volume_snapshots},
	{METHOD("VolumePromote"), CTL_ACCESS_OPERATE, ctl_volume_promote},
	{METHOD("VolumeHeal"), CTL_ACCESS_OPERATE, ctl_volume_heal},
	{METHOD("VolumeStep"), CTL_ACCESS_ADMIN, ctl_volume_step},
	{METHOD("PairStart"), CTL_ACCESS_OPERATE, ctl_pair_start},
	{METHOD("PairComplete"), CTL_ACCESS_OPERATE, ctl_pair_complete},
	{METHOD("PairModify"), CTL_ACCESS_OPERATE, ctl_pair_modify},
	{METHOD("PairSwitch"), CTL_ACCESS_OPERATE, ctl_pair_switch},
	{METHOD("PairRemove"), CTL_ACCESS_OPERATE, ctl_pair_remove},
	{METHOD("SiteList"), CTL_ACCESS_VIEW, ctl_site_list},
	{METHOD("SiteStart"), CTL_ACCESS_OPERATE, ctl_site_start},
	{METHOD("SiteComplete"), CTL_ACCESS_OPERATE, ctl_site_complete},
	{METHOD("SiteRemove"), CTL_ACCESS_OPERATE, ctl_site_remove},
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
	{METHOD("JobGet"), CTL_ACCESS_VIEW, ctl_job_get},
	{METHOD("JobList"), CTL_ACCESS_VIEW, ctl_job_list},
	{METHOD("AccountAdd"), CTL_ACCESS_OPERATE, ctl_account_add},
	{METHOD("AccountRemove"), CTL_ACCESS_OPERATE, ctl_account_remove},
	{METHOD("AccountList"), CTL_ACCESS_VIEW, ctl_account_list},
	{METHOD("OcfExchange"), CTL_ACCESS_ADMIN, ctl_ocf_exchange},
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
	if (!orders_gone(api->orders, call) && !sites_gone(api, call) && !pairs_gone(api, call) &&
	    !active_gone(api, call) && !jobs_gone(api->jobs, call) && !answers_gone(api, call) &&
	    !scripts_gone(api, call) && !ctl_config_gone(api, call) && !ctl_fence_gone(api, call) &&
	    !manager_gone(api, call) && !exchanges_gone(api, call))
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
	r = answers_new(api, &api->answers);
	if (r >= 0)
		r = jobs_open(api, &api->jobs);
	if (r >= 0)
		r = orders_new(api, &api->orders);
	if (r >= 0)
		r = ctl_server_new(api->host->event, &config, &api->ctl);
	if (r == -EADDRINUSE)
		log_err("another holdfastd is running and uses %s", api->host->config->socket_path);
	else if (r < 0)
		log_err("cannot listen on %s: %s", api->host->config->socket_path, strerror(-r));
	return r;
}

void api_progress(struct api *api, ha_time now)
{
	trials_progress(api, now);
	orders_progress(api->orders, now);
	jobs_progress(api->jobs, now);
	volumes_keep(api, now);
	volumes_move(api, now);
	sites_progress(api, now);
	pairs_progress(api, now);
	active_progress(api, now);
}

void ctl_stop(struct api *api)
{
	/* The server first: it reports every kept call as gone. */
	api->ctl = ctl_server_free(api->ctl);
	api->answers = answers_free(api);
	api->orders = orders_free(api->orders);
	api->jobs = jobs_close(api->jobs);
	ctl_config_done(&api->ctl_config);
	manager_done(api);
	exchanges_done(api);
}
