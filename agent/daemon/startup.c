/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Start-up and teardown of the daemon. Every error that prevents a start is logged. */
#include "agent/daemon/agent.h"
#include "agent/daemon/alert_settings.h"
#include "agent/daemon/api/config_txn.h"
#include "agent/daemon/peer/arbiter_ping.h"
#include "agent/daemon/peer/proxy_client.h"
#include "agent/daemon/site/site_client.h"
#include "agent/daemon/storage/qdisk_client.h"
#include "agent/daemon/site/etcd_client.h"
#include "agent/daemon/fence/fence.h"
#include "agent/daemon/worker_client.h"
#include "agent/daemon/orphans.h"
#include "agent/daemon/node/disk_copy.h"
#include "lib/startup/node_name.h"
#include "lib/startup/path_perms.h"
#include "agent/daemon/node/port_conflict.h"
#include "agent/daemon/node/bpf.h"
#include "lib/startup/hot_restart.h"
#include "agent/daemon/resource/recovery_hook.h"
#include "include/ipc/manager.h"
#include "include/ipc/worker.h"
#include "agent/daemon/fence/watchdog.h"
#include "agent/daemon/node/realtime.h"

#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_WAIT_US (2 * USEC_PER_SEC)

/* ---- configuration ---- */

static int load_startup_config(struct agent *agent)
{
	struct config_txn_params apply = {.ctx = &agent->ctx, .path = agent->options->config_path};
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	int r;

	if (!report)
		return -ENOMEM;
	r = agent_load_config(agent->options->config_path, true, &agent->ctx.config, report, &text);
	if (r == -EINVAL)
		agent->ctx.config = config_free(agent->ctx.config);
	if (r >= 0 || r == -EINVAL)
		r = agent_match_config_to_leftovers(agent->options->config_path, &agent->ctx.config,
						    &text);
	if (r < 0)
		return r;
	r = node_name_find(agent->ctx.config, agent->options->config_path, agent->options->node);
	if (r == -EADDRNOTAVAIL)
		(void)sleep(1); /* systemd starts the daemon again, and would flood the journal. */
	if (r < 0)
		return r;
	agent->ctx.self = (uint8_t)r;
	r = worker_client_new(&agent->ctx, &agent->files);
	restart_check_init(&agent->prereqs.restart, &agent->ctx, agent->files,
			   agent->options->config_path);
	system_disk_init(&agent->prereqs.system_disk, &agent->ctx, agent->files);
	agent->prereqs.hardware.ctx = &agent->ctx;
	agent->prereqs.hardware.worker = agent->files;
	agent->prereqs.fill = (struct fill_monitor){.ctx = &agent->ctx, .worker = agent->files};
	agent->prereqs.scan.files = apply.files = agent->files;
	return r < 0 ? r : config_txn_new(&apply, TAKE_PTR(text), &agent->config_txn);
}

/* ---- files ---- */

static int open_state_store(struct agent *agent, struct durable_state *ret_state, bool *ret_first)
{
	const struct config *config = agent->ctx.config;
	char error[STORE_ERROR_SIZE] = "";
	int r;

	r = path_perms_check_all(config, agent->options->config_path);
	if (r < 0)
		return r;
	r = store_new(&(struct store_config){.directory = config->state_directory,
					     .ring_records = config->event_records},
		      &agent->store, ret_state, error);
	if (r < 0) {
		log_err("%s", error[0] ? error : strerror(-r));
		return r;
	}
	*ret_first = ret_state->generation == 0;
	return 0;
}

static int start_helper_processes(struct agent *agent)
{
	const struct proc_fork_server work = {
		.argv = {WORKER_PROGRAM, work_form, agent->options->debug ? "--debug" : NULL}};
	int r = proc_jobs_new(agent->ctx.event, AGENT_PRIORITY_EXEC,
			      agent->ctx.config->run_directory, &agent->ctx.jobs);

	if (r >= 0)
		r = proc_jobs_new_fork_server(agent->ctx.event, AGENT_PRIORITY_EXEC, &work,
					      &agent->ctx.worker);
	if (r < 0)
		log_err("cannot start the helper process that runs external programs: %s",
			strerror(-r));
	else
		r = recovery_hook_start_monitors(&agent->ctx, &agent->monitors);
	agent->prereqs.monitors = agent->monitors;
	if (r >= 0)
		r = fencing_new(&agent->ctx, &agent->fencing);
	return r;
}

/* ---- network ---- */

static int open_netlink(struct agent *agent)
{
	int r = net_new(&agent->net);

	agent->bpf.net = agent->prereqs.net = agent->prereqs.conflicts.net = agent->net;
	agent->config_txn->net = agent->net;
	agent->prereqs.scan.net = agent->net;
	agent->config_txn->watchdog = &agent->watchdog;
	if (r < 0)
		log_err("cannot open netlink for floating IPs: %s", strerror(-r));
	else
		network_init(&agent->network, &agent->ctx, agent->net, &agent->bpf);
	return r;
}

void agent_record_identity(struct agent *agent, const struct hb_keys *keys)
{
	struct daemon_identity *identity = &agent->identity;

	memcpy(identity->node, agent->ctx.config->nodes[agent->ctx.self].name, NAME_SIZE);
	identity->named_by_option = agent->options->node != NULL;
	for (uint8_t i = 0; i < HB_KEYS_MAX; i++)
		identity->key_ids[i] = keys->id[i < keys->n ? i : 0];
	if (agent->hot_restart)
		hot_restart_record_identity(agent->hot_restart, identity);
}

static void describe_peers(const struct config *config, struct hb_udp_config *lan)
{
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		const struct node_config *node = &config->nodes[n];

		memcpy(lan->address[n], node->link, sizeof lan->address[n]);
		if (!config_is_keyless(config, n))
			continue;
		lan->witness[n].port = node->witness_port;
		memcpy(lan->witness[n].key, node->witness_key, sizeof lan->witness[n].key);
	}
}

static int start_cluster_transports(struct agent *agent)
{
	_cleanup_free_ struct hb_udp_config *lan = calloc(1, sizeof *lan);
	const struct config *config = agent->ctx.config;
	char error[HB_ERROR_SIZE] = "";
	int r;

	if (!lan)
		return -ENOMEM;
	lan->limits = (struct hb_limits){
		.cluster_id =
			hash64(HASH64_INIT, config->cluster_name, strlen(config->cluster_name)),
		.n_nodes = config->n_nodes,
		.n_groups = config->n_groups,
		.n_resources = config->n_resources,
		.n_monitors = config->n_monitors,
		.n_volumes = config_count_core_volumes(config),
		.objects_hash = config->objects_hash,
	};
	lan->self = agent->ctx.self;
	lan->n_links = config->n_links;
	lan->port = config->port;
	lan->timeout_us = config->timing.timeout_us;
	lan->late_percent = config->timing.late_percent;
	describe_peers(config, lan);
	r = agent_load_keys(config->key_file, &lan->keys);
	if (r < 0)
		return r;
	event_cipher_set_keys(&agent->event_log.cipher, &lan->keys);
	r = hb_udp_new(lan, &agent->lan, error);
	if (r < 0)
		log_err("%s", error[0] ? error : strerror(-r));
	agent->ports.lan = agent->config_txn->lan = agent->lan;
	if (r >= 0)
		r = port_conflict_detect(&agent->ports);
	if (r >= 0)
		r = proxy_client_new(&agent->ctx, &lan->keys, &agent->proxy);
	if (r >= 0)
		r = site_client_new(&agent->ctx, &lan->keys, &agent->sites);
	if (r >= 0)
		r = etcd_client_process_new(&agent->ctx, agent->sites, &agent->etcd);
	if (r >= 0)
		r = volumes_new(&agent->ctx, &lan->keys, &agent->volumes);
	if (r >= 0)
		r = databases_new(&agent->ctx, &lan->keys, &agent->databases);
	if (r >= 0)
		alert_settings_publish(agent->ctx.config);
	agent_record_identity(agent, &lan->keys);
	hb_keys_wipe(&lan->keys);
	return r;
}

/* ---- core ---- */

static int open_trace_file(struct agent *agent, const struct core_config *config,
			   const struct durable_state *durable, ha_time now)
{
	_cleanup_free_ struct trace_start *start = calloc(1, sizeof *start);
	int r;

	if (!start)
		return -ENOMEM;
	start->config = *config;
	start->now = now;
	start->has_durable = durable != NULL;
	if (durable)
		start->durable = *durable;
	memcpy(start->orphans, resources_get_orphans(agent->resources),
	       config->n_resources * sizeof(bool));
	r = trace_new(agent->options->trace_path, start, &agent->trace);
	if (r < 0)
		log_err("cannot write %s: %s", agent->options->trace_path, strerror(-r));
	return r;
}

static int create_core(struct agent *agent, struct core_config *config,
		       const struct durable_state *durable)
{
	struct core *core = NULL;
	ha_time now = clock_boottime();
	int r;

	config->kernel = agent->bpf.programs != NULL;
	r = core_new(config, durable, resources_get_orphans(agent->resources), now, &core);
	if (r < 0) {
		log_err("the configuration cannot be used: %s", strerror(-r));
		return r;
	}
	agent->ctx.core = hot_restart_store_core(agent->hot_restart, core, config->config_hash);
	/*
	 * An administrator had stopped this node. Record that now, so that the node stays stopped
	 * even if this start-up fails and the daemon is restarted.
	 */
	if (agent->stays_stopped)
		hot_restart_record_stopped(agent->hot_restart, ADMIN_STOP_IN_PROGRESS);
	return agent->options->trace_path ? open_trace_file(agent, config, durable, now) : 0;
}

static int start_api(struct agent *agent)
{
	agent->api = (struct api){
		.ctx = &agent->ctx,
		.config_txn = agent->config_txn,
		.fencing = agent->fencing,
		.lan = agent->lan,
		.arbiters = agent->arbiters,
		.qdisk = agent->qdisk,
		.monitors = agent->monitors,
		.volumes = agent->volumes,
		.databases = agent->databases,
		.sites = agent->sites,
		.etcd = agent->etcd,
		.notify = agent->notify,
		.store = agent->store,
		.bpf = &agent->bpf,
		.prereqs = &agent->prereqs,
		.standby = &agent->prereqs.standby,
		.network = &agent->network,
		.watchdog = &agent->watchdog,
		.resources = agent->resources,
		.warnings = &agent->warnings,
	};
	return api_start(&agent->api);
}

static int init_event_log_and_queue(struct agent *agent)
{
	int r;

	agent->event_log.store = agent->store;
	agent->event_log.notify = agent->notify;
	agent->event_log.lan = agent->lan;
	r = event_log_init(&agent->event_log);
	return r < 0 ? r : loop_init_stepping(agent);
}

/* ---- real-time priority and start-up events ---- */

/* A hot restart must end within stall_timeout, even on an overloaded machine (K16). */
static void boost_hot_restart(const struct config *config)
{
	struct running_daemon_info previous;

	if (config->realtime && !hot_restart_inspect_daemon(config->run_directory, &previous))
		realtime_begin_boost();
}

static void enable_realtime(struct agent *agent)
{
	int r = 0;

	if (agent->ctx.config->realtime)
		r = realtime_enable_scheduling();
	agent->api.realtime = agent->ctx.config->realtime && r >= 0;
	if (r < 0) {
		context_log_event(&agent->ctx, EVENT_NO_REALTIME, (uint64_t)-r, 0, strerror(-r));
		agent->ctx.warn(
			&agent->ctx,
			"cannot set real-time priority (%s): heartbeats may be late under load",
			strerror(-r));
	}
	r = agent->ctx.config->realtime ? realtime_lock_memory() : 0;
	agent->api.memory_locked = agent->ctx.config->realtime && r >= 0;
	if (r < 0) {
		context_log_event(&agent->ctx, EVENT_NO_MEMLOCK, (uint64_t)-r, 0, strerror(-r));
		agent->ctx.warn(
			&agent->ctx,
			"memory is not locked (%s): heartbeats may be late when the node swaps",
			strerror(-r));
	}
}

/* Returns 0 if that is unknown. The history dates a power cut of all nodes by this time. */
static uint64_t time_since_last_run_us(const struct config *config)
{
	uint64_t now_us = clock_wall_us(), written_us;
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof path, "%s/" MANAGER_ALIVE_FILE, config->state_directory);
	if (stat(path, &st) < 0)
		return 0;
	written_us =
		(uint64_t)st.st_mtim.tv_sec * USEC_PER_SEC + (uint64_t)st.st_mtim.tv_nsec / 1000;
	return now_us > written_us ? now_us - written_us : 0;
}

static void log_daemon_started(struct agent *agent)
{
	struct event event = context_make_event(
		&agent->ctx, agent->hot_restarted ? EVENT_AGENT_RESUMED : EVENT_AGENT_STARTED);

	if (agent->cold_start_reason[0])
		context_log_event(&agent->ctx, EVENT_AGENT_NOT_RESUMED, 0, 0,
				  agent->cold_start_reason);

	event.node = agent->ctx.self;
	event.arg[0] = agent->event_log.incarnation;
	event.arg[1] = (uint64_t)getpid();
	if (!agent->hot_restarted)
		event.arg[2] = time_since_last_run_us(agent->ctx.config);
	(void)snprintf(event.text, sizeof event.text, "%sversion %s",
		       agent->stays_stopped    ? "the cluster service remains stopped; "
		       : !agent->hot_restarted ? ""
		       : agent->handed_over    ? "replaced by "
					       : "it was killed; ",
		       HOLDFAST_VERSION);
	agent->ctx.log_event(&agent->ctx, &event);
}

static void log_unsafe_groups(struct daemon_context *ctx)
{
	for (uint16_t g = 0; g < ctx->config->n_groups; g++) {
		const char *name = ctx->config->groups[g].name;
		struct event event = context_make_event(ctx, EVENT_UNSAFE_CONFIG);

		if (!config_is_group_unenforced(ctx->config, g))
			continue;
		event.group = g;
		(void)snprintf(event.text, sizeof event.text,
			       "group %s could run on two nodes after a failure", name);
		ctx->log_event(ctx, &event);
	}
}

/* ---- life cycle ---- */

static void block_signals(void)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGHUP);
	(void)sigaddset(&set, SIGUSR1);
	(void)sigaddset(&set, SIGUSR2);
	(void)sigprocmask(SIG_BLOCK, &set, NULL); /* cannot fail with valid arguments */
	(void)signal(SIGPIPE, SIG_IGN);
}

/* Continues with the core of a killed daemon (K16). Returns false if this is a cold start. */
static bool try_hot_restart(struct agent *agent, const struct core_config *config,
			    const struct durable_state *state)
{
	struct hot_restart_lease lease;
	bool stopped = hot_restart_was_stopped(agent->hot_restart);
	const char *blocker = hot_restart_try_restore(agent->hot_restart, config, state, &lease);

	if (!blocker && agent->options->trace_path)
		blocker = "--trace requires a cold start";
	if (!blocker &&
	    datapath_resume_lease(&agent->bpf, lease.incarnation, lease.until, lease.number) < 0)
		blocker = "the node had lost quorum or its eBPF lease filter";
	if (blocker) {
		hot_restart_invalidate(agent->hot_restart);
		agent->stays_stopped = stopped;
		if (!stopped)
			(void)snprintf(agent->cold_start_reason, sizeof agent->cold_start_reason,
				       "%s", blocker);
		return false;
	}
	agent->ctx.core = hot_restart_adopt_core(agent->hot_restart);
	agent->handed_over = lease.handed_over;
	return true;
}

static int restore_or_create_core(struct agent *agent, const struct durable_state *state)
{
	_cleanup_free_ struct core_config *config = calloc(1, sizeof *config);
	struct core_self_info info;
	bool was_alone;
	int r;

	if (!config)
		return -ENOMEM;
	config_to_core(agent->ctx.config, agent->ctx.self, config);
	config->config_generation = agent->config_txn->generation_max;
	config->kernel = true; /* a hot restart requires the BPF datapath */
	agent->hot_restart = hot_restart_open(agent->ctx.config->run_directory);
	if (!agent->hot_restart)
		return -ENOMEM;
	agent->api.core_fd = hot_restart_state_fd(agent->hot_restart);
	was_alone = hot_restart_was_peerless(agent->hot_restart);
	agent->hot_restarted = try_hot_restart(agent, config, state);
	r = agent->hot_restarted ? 0 : orphans_clean_at_cold_start(agent);
	if (r >= 0)
		r = init_event_log_and_queue(agent);
	if (r >= 0 && !agent->hot_restarted)
		r = create_core(agent, config, state);
	if (r < 0)
		return r;
	hot_restart_record_config(agent->hot_restart, agent->ctx.config_text);
	hot_restart_record_identity(agent->hot_restart, &agent->identity);
	agent_save_active_config(agent->ctx.config->run_directory, agent->ctx.config_text);
	core_get_self_info(agent->ctx.core, clock_boottime(), &info);
	event_log_set_incarnation(&agent->event_log, info.incarnation);
	if (agent->hot_restarted)
		resource_adopt_after_restart(agent);
	else
		resource_probe_all(agent);
	/* The previous daemon may have failed to restore this node's storage access (X14). */
	if (agent->hot_restarted)
		fencing_on_lease_regained(agent->fencing, &agent->bpf.lease_until);
	if (was_alone && !agent->hot_restarted && !agent->stays_stopped)
		agent->ctx.post_event(&agent->ctx,
				      &(struct core_event){.type = CORE_EVENT_PEER_WAS_ABSENT});
	if (agent->stays_stopped)
		agent->ctx.post_event(&agent->ctx,
				      &(struct core_event){.type = CORE_EVENT_STAY_STOPPED});
	fencing_start(agent->fencing, agent->lan, agent->files);
	resource_report_macs(agent);
	return 0;
}

/*
 * Starts all modules in dependency order. The helper processes for disk writes and external
 * programs are started first, while few descriptors are open. Real-time priority is enabled last,
 * so that neither the helpers nor slow start-up work run at that priority.
 */
static int start_all_modules(struct agent *agent)
{
	_cleanup_free_ struct durable_state *state = calloc(1, sizeof *state);
	bool first = false;
	int r;

	if (!state)
		return -ENOMEM;
	r = load_startup_config(agent);
	if (r >= 0)
		boost_hot_restart(agent->ctx.config);
	if (r >= 0)
		r = open_state_store(agent, state, &first);
	if (r >= 0)
		r = disk_copy_check(agent->ctx.config, agent->ctx.self);
	if (r >= 0)
		node_name_remember(agent->ctx.config, agent->ctx.self);
	if (r >= 0)
		r = sd_event_new(&agent->ctx.event);
	if (r >= 0)
		r = start_helper_processes(agent);
	if (r >= 0)
		r = notify_new(&agent->notify);
	agent->watchdog.notify = agent->notify;
	agent->power.fencing = agent->fencing;
	if (r >= 0)
		r = open_netlink(agent);
	if (r >= 0)
		r = arbiters_new(&agent->ctx, agent->net, &agent->arbiters);
	if (r >= 0)
		r = bgp_client_new(&agent->ctx, &agent->bpf, &agent->prereqs.check_at,
				   &agent->prereqs.bgp);
	if (r >= 0)
		r = qdisk_client_new(&agent->ctx, &agent->qdisk);
	qdisk_client_set_local_state(agent->qdisk, state);
	if (r >= 0)
		r = resource_ops_init(agent);
	if (r >= 0)
		r = start_cluster_transports(agent);
	if (r >= 0)
		r = start_api(agent);
	/*
	 * Binding the API socket has proved that no other daemon runs on this node. Without that
	 * proof, the next step could remove the BPF programs and addresses of a running daemon.
	 */
	if (r >= 0)
		r = restore_or_create_core(agent, first ? NULL : state);
	if (r >= 0)
		r = loop_init(agent);
	/*
	 * This must be the last step that can fail: a later failure would leave the watchdog armed.
	 */
	if (r >= 0)
		r = watchdog_start(&agent->watchdog);
	if (r < 0)
		return r;
	config_txn_start(agent->config_txn);
	reload_collect_warnings(agent, true);
	log_daemon_started(agent);
	port_conflict_log(&agent->ports);
	datapath_log_start_result(&agent->bpf);
	log_unsafe_groups(&agent->ctx);
	enable_realtime(agent);
	return 0;
}

static void add_status_warning(struct daemon_context *ctx, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	warnings_add(&agent_from_context(ctx)->warnings, format, ap);
	va_end(ap);
}

/*
 * Gives the modules that are embedded in struct agent their pointers to the context and to each
 * other.
 */
static void connect_modules_to_context(struct agent *agent)
{
	struct daemon_context *ctx = &agent->ctx;

	ctx->run_iteration = loop_run_iteration;
	ctx->warn = add_status_warning;
	agent->bpf.ctx = agent->ports.ctx = agent->recovery_hooks.ctx = agent->roles.ctx = ctx;
	agent->prereqs.ctx = agent->prereqs.scan.ctx = agent->prereqs.conflicts.ctx = ctx;
	agent->prereqs.standby.ctx = ctx;
	agent->prereqs.observer.ctx = agent->prereqs.follower.ctx = ctx;
	path_monitor_init(&agent->prereqs.storage, ctx, &agent->prereqs.check_at);
	agent->prereqs.bpf = agent->prereqs.conflicts.bpf = &agent->bpf;
	agent->watchdog.ctx = agent->power.ctx = agent->event_log.ctx = ctx;
	agent->power.watchdog = &agent->watchdog;
	agent->prereqs.watchdog_error = agent->watchdog.error;
}

int agent_new(const struct agent_options *options, struct agent **ret)
{
	struct agent *agent = calloc(1, sizeof *agent);
	int r;

	if (!agent) {
		log_err("out of memory");
		return -ENOMEM;
	}
	agent->options = options;
	connect_modules_to_context(agent);
	agent->bpf.lease_until = HA_TIME_ZERO;
	block_signals();
	r = start_all_modules(agent);
	realtime_end_boost();
	if (r < 0) {
		if (r == -ENOMEM)
			log_err("out of memory");
		(void)agent_free(agent);
		return r;
	}
	*ret = agent;
	return 0;
}

static bool node_runs_nothing(const struct agent *agent)
{
	struct core_self_info self = {0};

	if (agent->ctx.core)
		core_get_self_info(agent->ctx.core, clock_boottime(), &self);
	return self.holds_nothing;
}

struct agent *agent_free(struct agent *agent)
{
	if (!agent)
		return NULL;
	hot_restart_invalidate(agent->hot_restart);
	if (agent->ctx.core)
		resources_stop_all_fips(agent->resources);
	watchdog_shutdown(&agent->watchdog, agent->left);
	if (agent->left && node_runs_nothing(agent))
		datapath_release_units(&agent->bpf);
	if (agent->store && agent->ctx.core && agent->event_log.sync)
		agent->ctx.publish_events(&agent->ctx);
	api_stop(&agent->api);
	agent->monitors = monitor_free(agent->monitors);
	agent->fencing = fencing_free(agent->fencing);
	agent->proxy = proxy_client_free(agent->proxy);
	agent->tcp = tcp_client_free(agent->tcp);
	agent->sites = site_client_free(agent->sites);
	agent->etcd = etcd_client_process_free(agent->etcd);
	agent->arbiters = arbiters_free(agent->arbiters);
	agent->prereqs.bgp = bgp_client_free(agent->prereqs.bgp);
	agent->qdisk = qdisk_client_free(agent->qdisk);
	path_monitor_destroy(&agent->prereqs.storage);
	fill_monitor_destroy(&agent->prereqs.fill);
	agent->volumes = volumes_free(agent->volumes, agent->left);
	agent->databases = databases_free(agent->databases);
	if (agent->prereqs.standby_units.is_current)
		standby_units_lower_all(&agent->prereqs.standby_units, agent->ctx.config);
	agent->resources = resources_free(agent->resources);
	agent->ctx.jobs = proc_jobs_free(agent->ctx.jobs);
	follower_client_destroy(&agent->prereqs.follower);
	agent->ctx.worker = proc_jobs_free(agent->ctx.worker);
	datapath_stop(&agent->bpf);
	agent->lan = hb_udp_free(agent->lan);
	agent->net = net_free(agent->net);
	agent->event_log.sync = event_sync_free(agent->event_log.sync);
	agent->store = store_free(agent->store, STORE_WAIT_US);
	agent->trace = trace_free(agent->trace);
	agent->hot_restart = hot_restart_free(agent->hot_restart);
	agent->notify = notify_free(agent->notify);
	agent->config_txn = config_txn_free(agent->config_txn);
	agent->files = worker_client_free(agent->files);
	sd_event_unref(agent->ctx.event);
	warnings_cleanup(&agent->warnings);
	event_queue_destroy(&agent->queue);
	free(agent->actions);
	free(agent->more_actions);
	agent->ctx.config = config_free(agent->ctx.config);
	free(agent);
	return NULL;
}
