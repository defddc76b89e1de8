/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The table of the daemon's modules. The event loop uses it to run their timers and to pass them a
 * new configuration or new keys. Modules do not know struct agent, so each table entry is a small
 * adapter function.
 *
 * Modules are created and destroyed in agent/daemon/startup.c, in the order of their dependencies.
 */
#include "agent/daemon/modules.h"

#include "agent/daemon/agent.h"
#include "agent/daemon/alert_settings.h"
#include "agent/daemon/api/config_txn.h"
#include "agent/daemon/api/handler.h"
#include "agent/daemon/fence/fence.h"
#include "agent/daemon/peer/arbiter_ping.h"
#include "agent/daemon/peer/proxy_client.h"
#include "agent/daemon/storage/qdisk_client.h"
#include "agent/daemon/site/etcd_client.h"
#include "agent/daemon/site/site_client.h"

/* Any operation may be NULL. agent/daemon/modules.h describes when each is called. */
struct module_ops {
	ha_time (*deadline)(const struct agent *agent);
	void (*run_timers)(struct agent *agent, ha_time now);
	void (*reload)(struct agent *agent);
	void (*set_keys)(struct agent *agent, const struct hb_keys *keys);
};

static ha_time get_arbiter_deadline(const struct agent *agent)
{
	return arbiters_deadline(agent->arbiters);
}

static void run_arbiter_timers(struct agent *agent, ha_time now)
{
	arbiters_send_due_pings(agent->arbiters, now);
}

static void reload_arbiter_config(struct agent *agent)
{
	arbiters_reload(agent->arbiters);
}

static ha_time get_bpf_deadline(const struct agent *agent)
{
	return datapath_deadline(&agent->bpf);
}

static void run_bpf_timers(struct agent *agent, ha_time now)
{
	datapath_check_attachments(&agent->bpf, now);
}

static void set_bpf_keys(struct agent *agent, const struct hb_keys *keys)
{
	datapath_set_keys(&agent->bpf, keys);
}

static ha_time get_bgp_deadline(const struct agent *agent)
{
	return bgp_client_deadline(agent->prereqs.bgp);
}

static void run_bgp_timers(struct agent *agent, ha_time now)
{
	bgp_client_run_timers(agent->prereqs.bgp, now);
}

static void reload_bgp_config(struct agent *agent)
{
	bgp_client_reload(agent->prereqs.bgp);
}

static ha_time get_proxy_deadline(const struct agent *agent)
{
	return proxy_client_deadline(agent->proxy);
}

static void run_proxy_timers(struct agent *agent, ha_time now)
{
	proxy_client_update(agent->proxy, now);
}

static void reload_proxy_config(struct agent *agent)
{
	proxy_client_reload(agent->proxy);
}

static void set_proxy_keys(struct agent *agent, const struct hb_keys *keys)
{
	proxy_client_set_keys(agent->proxy, keys);
}

static ha_time get_tcp_deadline(const struct agent *agent)
{
	return tcp_client_deadline(agent->tcp);
}

static void run_tcp_timers(struct agent *agent, ha_time now)
{
	tcp_client_run_timers(agent->tcp, now);
}

static ha_time get_site_deadline(const struct agent *agent)
{
	return site_client_deadline(agent->sites);
}

static void run_site_timers(struct agent *agent, ha_time now)
{
	site_client_start_if_due(agent->sites, now);
}

static void reload_site_config(struct agent *agent)
{
	site_client_reload(agent->sites);
}

static void set_site_keys(struct agent *agent, const struct hb_keys *keys)
{
	site_client_set_keys(agent->sites, keys);
}

static ha_time get_etcd_deadline(const struct agent *agent)
{
	return etcd_client_deadline(agent->etcd);
}

static void run_etcd_timers(struct agent *agent, ha_time now)
{
	etcd_client_run_timers(agent->etcd, now);
}

static void reload_etcd_config(struct agent *agent)
{
	etcd_client_reload(agent->etcd);
}

/*
 * Reloads the etcd client's credentials on SIGHUP. The client does not use the cluster keys, so
 * that argument is ignored.
 */
static void reload_etcd_credentials(struct agent *agent, const struct hb_keys *)
{
	etcd_client_reload(agent->etcd);
}

static ha_time get_qdisk_deadline(const struct agent *agent)
{
	return qdisk_client_deadline(agent->qdisk);
}

static void run_qdisk_timers(struct agent *agent, ha_time now)
{
	qdisk_client_start_if_due(agent->qdisk, now);
}

static ha_time get_volume_deadline(const struct agent *agent)
{
	return volumes_deadline(agent->volumes);
}

static void run_volume_timers(struct agent *agent, ha_time now)
{
	volumes_run_timers(agent->volumes, now);
}

static void reload_volume_config(struct agent *agent)
{
	volumes_reload(agent->volumes);
}

static void set_volume_keys(struct agent *agent, const struct hb_keys *keys)
{
	volumes_set_keys(agent->volumes, keys);
}

static void reload_postgres_config(struct agent *agent)
{
	databases_reload(agent->databases);
}

static void set_postgres_keys(struct agent *agent, const struct hb_keys *keys)
{
	databases_set_keys(agent->databases, keys);
}

static ha_time get_config_deadline(const struct agent *agent)
{
	return config_txn_deadline(agent->config_txn);
}

static void run_config_timers(struct agent *agent, ha_time now)
{
	token_memory_enforce(&agent->config_txn->tokens, agent->ctx.config,
			     agent->config_txn->files, agent->api.manager, now);
	if (!config_txn_run_timers(agent->config_txn, now))
		return;
	agent->restarts_for_config = true;
	/* This fails only if the event loop has already ended. */
	(void)sd_event_exit(agent->ctx.event, AGENT_EXIT_REEXEC);
}

static ha_time get_fencing_deadline(const struct agent *agent)
{
	return fencing_deadline(agent->fencing);
}

static void run_fencing_timers(struct agent *agent, ha_time now)
{
	fencing_run_timers(agent->fencing, now);
}

static void reload_fencing_config(struct agent *agent)
{
	fencing_reload(agent->fencing);
}

static ha_time get_power_deadline(const struct agent *agent)
{
	return power_deadline(&agent->power);
}

static void run_power_timers(struct agent *agent, ha_time now)
{
	power_retry_if_due(&agent->power, now);
}

static ha_time get_monitor_deadline(const struct agent *agent)
{
	return monitor_deadline(agent->monitors);
}

static void run_monitor_timers(struct agent *agent, ha_time now)
{
	if (ha_time_reached(monitor_deadline(agent->monitors), now))
		monitor_run_timers(agent->monitors, now);
}

static ha_time get_event_sync_deadline(const struct agent *agent)
{
	return event_sync_deadline(agent->event_log.sync);
}

static void run_event_sync_timers(struct agent *agent, ha_time now)
{
	if (ha_time_reached(event_sync_deadline(agent->event_log.sync), now))
		event_sync_run_timers(agent->event_log.sync, now);
}

static ha_time get_api_deadline(const struct agent *agent)
{
	return api_deadline(&agent->api);
}

/*
 * Modules are called in the order of this table, which therefore also determines the order of the
 * events that they post.
 */
static void reload_alert_settings(struct agent *agent)
{
	alert_settings_publish(agent->ctx.config);
}

static const struct module_ops module_table[] = {
	{.reload = reload_alert_settings},
	{.deadline = get_arbiter_deadline,
	 .run_timers = run_arbiter_timers,
	 .reload = reload_arbiter_config},
	{.deadline = get_bpf_deadline, .run_timers = run_bpf_timers, .set_keys = set_bpf_keys},
	{.deadline = get_bgp_deadline, .run_timers = run_bgp_timers, .reload = reload_bgp_config},
	{.deadline = get_proxy_deadline,
	 .run_timers = run_proxy_timers,
	 .reload = reload_proxy_config,
	 .set_keys = set_proxy_keys},
	{.deadline = get_tcp_deadline, .run_timers = run_tcp_timers},
	{.deadline = get_site_deadline,
	 .run_timers = run_site_timers,
	 .reload = reload_site_config,
	 .set_keys = set_site_keys},
	{.deadline = get_etcd_deadline,
	 .run_timers = run_etcd_timers,
	 .reload = reload_etcd_config,
	 .set_keys = reload_etcd_credentials},
	{.deadline = get_qdisk_deadline, .run_timers = run_qdisk_timers},
	{.deadline = get_volume_deadline,
	 .run_timers = run_volume_timers,
	 .reload = reload_volume_config,
	 .set_keys = set_volume_keys},
	{.reload = reload_postgres_config, .set_keys = set_postgres_keys},
	{.deadline = get_config_deadline, .run_timers = run_config_timers},
	{.reload = resource_report_macs},
	{.deadline = get_fencing_deadline,
	 .run_timers = run_fencing_timers,
	 .reload = reload_fencing_config},
	{.deadline = get_power_deadline, .run_timers = run_power_timers},
	{.deadline = get_monitor_deadline, .run_timers = run_monitor_timers},
	{.deadline = get_event_sync_deadline, .run_timers = run_event_sync_timers},
	{.deadline = get_api_deadline},
};

#define N_MODULES (sizeof module_table / sizeof *module_table)

ha_time modules_next_deadline(const struct agent *agent)
{
	ha_time earliest = HA_TIME_NEVER;

	for (size_t i = 0; i < N_MODULES; i++)
		if (module_table[i].deadline)
			earliest = ha_time_min(earliest, module_table[i].deadline(agent));
	return earliest;
}

void modules_run_timers(struct agent *agent, ha_time now)
{
	for (size_t i = 0; i < N_MODULES; i++)
		if (module_table[i].run_timers)
			module_table[i].run_timers(agent, now);
}

void modules_reload_config(struct agent *agent)
{
	for (size_t i = 0; i < N_MODULES; i++)
		if (module_table[i].reload)
			module_table[i].reload(agent);
}

void modules_set_keys(struct agent *agent, const struct hb_keys *keys)
{
	event_cipher_set_keys(&agent->event_log.cipher, keys);
	for (size_t i = 0; i < N_MODULES; i++)
		if (module_table[i].set_keys)
			module_table[i].set_keys(agent, keys);
}
