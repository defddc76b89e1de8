/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From the command line to a running loop, and back; what stops a start is said in a sentence. */
#include "agent/agent.h"
#include "agent/api/apply.h"
#include "agent/peers/arbiter.h"
#include "agent/peers/channel.h"
#include "agent/peers/sites.h"
#include "agent/peers/disk_link.h"
#include "agent/peers/etcd.h"
#include "agent/fence/fence.h"
#include "agent/files/files.h"
#include "agent/leftover.h"
#include "agent/machine/places.h"
#include "agent/machine/ports.h"
#include "agent/machine/kernel.h"
#include "agent/resume.h"
#include "agent/stage.h"
#include "agent/work.h"
#include "agent/guard/watchdog.h"
#include "agent/machine/realtime.h"

#include "util/clock.h"
#include "util/hash.h"
#include "util/log.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define STORE_WAIT_US  (2 * USEC_PER_SEC)
#define HOST_NAME_SIZE 256

/* ---- configuration ---- */

static int find_self(struct agent *agent)
{
	char host[HOST_NAME_SIZE];
	const char *name = agent->options->node;
	int n;

	if (!name) {
		if (gethostname(host, sizeof host) < 0)
			return -errno;
		host[sizeof host - 1] = '\0';
		name = host;
	}
	n = config_find_node(agent->host.config, name);
	if (n < 0 && config_find_place(agent->host.config, name) >= 0) {
		log_err("this node, %s, was removed from cluster %s, so holdfastd does not run "
			"here. To let it in again, run on a node of that cluster: holdfast node "
			"add",
			name, agent->host.config->cluster_name);
		return -EINVAL;
	}
	if (n < 0) {
		log_err("%s has no node named \"%s\"%s", agent->options->config_path, name,
			agent->options->node
				? ""
				: " (the host name). Give its name with --node, or rename it");
		return -EINVAL;
	}
	agent->host.self = (uint8_t)n;
	return 0;
}

static int read_config(struct agent *agent)
{
	struct apply_config apply = {.host = &agent->host, .path = agent->options->config_path};
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	int r;

	if (!report)
		return -ENOMEM;
	r = agent_load_config(agent->options->config_path, true, &agent->host.config, report,
			      &text);
	if (r < 0)
		return r;
	r = find_self(agent);
	if (r >= 0)
		r = files_new(&agent->host, &agent->files);
	agent->obstacles.missing.files = apply.files = agent->files;
	return r < 0 ? r : apply_new(&apply, TAKE_PTR(text), &agent->apply);
}

/* ---- files ---- */

static int open_files(struct agent *agent, struct durable_state *ret_state, bool *ret_first)
{
	const struct config *config = agent->host.config;
	char error[STORE_ERROR_SIZE] = "";
	int r;

	r = places_check(config, agent->options->config_path);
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

static int start_processes(struct agent *agent)
{
	const struct proc_resident work = {
		.argv = {WORK_PROGRAM, work_form, agent->options->debug ? "--debug" : NULL}};
	int r = proc_jobs_new(agent->host.event, AGENT_PRIORITY_EXEC,
			      agent->host.config->run_directory, &agent->host.jobs);

	if (r >= 0)
		r = proc_jobs_new_resident(agent->host.event, AGENT_PRIORITY_EXEC, &work,
					   &agent->host.work);
	if (r < 0)
		log_err("cannot start the process that starts programs: %s", strerror(-r));
	else
		r = stage_new(&agent->host, &agent->monitors);
	if (r >= 0)
		r = fencing_new(&agent->host, &agent->fencing);
	return r;
}

/* ---- network ---- */

static int open_net(struct agent *agent)
{
	int r = net_new(&agent->net);

	agent->kernel.net = agent->obstacles.net = agent->obstacles.conflicts.net = agent->net;
	agent->apply->net = agent->net;
	if (r < 0)
		log_err("cannot open netlink for floating IPs: %s", strerror(-r));
	else
		network_init(&agent->network, &agent->host, agent->net, &agent->kernel);
	return r;
}

static int open_heartbeat(struct agent *agent)
{
	_cleanup_free_ struct hb_lan_config *lan = calloc(1, sizeof *lan);
	const struct config *config = agent->host.config;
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
		.n_volumes = config_core_volumes(config),
		.objects_hash = config->objects_hash,
	};
	lan->self = agent->host.self;
	lan->n_links = config->n_links;
	lan->port = config->port;
	lan->timeout_us = config->timing.timeout_us;
	lan->late_percent = config->timing.late_percent;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		memcpy(lan->address[n], config->nodes[n].link, sizeof lan->address[n]);
	r = agent_load_keys(config->key_file, &lan->keys);
	if (r < 0)
		return r;
	r = hb_lan_new(lan, &agent->lan, error);
	if (r < 0)
		log_err("%s", error[0] ? error : strerror(-r));
	agent->ports.lan = agent->lan;
	if (r >= 0)
		r = ports_check(&agent->ports);
	if (r >= 0)
		r = channel_new(&agent->host, &lan->keys, &agent->channel);
	if (r >= 0)
		r = sites_new(&agent->host, &lan->keys, &agent->sites);
	if (r >= 0)
		r = etcd_link_new(&agent->host, agent->sites, &agent->etcd);
	if (r >= 0)
		r = volumes_new(&agent->host, &lan->keys, &agent->volumes);
	if (r >= 0)
		r = databases_new(&agent->host, &lan->keys, &agent->databases);
	hb_keys_wipe(&lan->keys);
	return r;
}

/* ---- core ---- */

static int make_trace(struct agent *agent, const struct core_config *config,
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
	memcpy(start->leftovers, resources_leftovers(agent->resources),
	       config->n_resources * sizeof(bool));
	r = trace_new(agent->options->trace_path, start, &agent->trace);
	if (r < 0)
		log_err("cannot write %s: %s", agent->options->trace_path, strerror(-r));
	return r;
}

static int make_core(struct agent *agent, struct core_config *config,
		     const struct durable_state *durable)
{
	struct core *core = NULL;
	ha_time now = clock_boot();
	int r;

	config->kernel = agent->kernel.programs != NULL;
	r = core_new(config, durable, resources_leftovers(agent->resources), now, &core);
	if (r < 0) {
		log_err("the configuration cannot be used: %s", strerror(-r));
		return r;
	}
	agent->host.core = resume_place(agent->resume, core, config->config_hash);
	if (agent->stays_stopped) /* also if this start fails */
		resume_note_stopped(agent->resume, RESUME_STOPS);
	return agent->options->trace_path ? make_trace(agent, config, durable, now) : 0;
}

static int start_api(struct agent *agent)
{
	agent->api = (struct api){
		.host = &agent->host,
		.apply = agent->apply,
		.fencing = agent->fencing,
		.lan = agent->lan,
		.arbiters = agent->arbiters,
		.disk = agent->disk,
		.monitors = agent->monitors,
		.volumes = agent->volumes,
		.databases = agent->databases,
		.sites = agent->sites,
		.etcd = agent->etcd,
		.notify = agent->notify,
		.store = agent->store,
		.kernel = &agent->kernel,
		.obstacles = &agent->obstacles,
		.network = &agent->network,
		.watchdog = &agent->watchdog,
		.resources = agent->resources,
		.warnings = &agent->warnings,
	};
	return ctl_start(&agent->api);
}

static int make_parts(struct agent *agent)
{
	int r;

	agent->records.store = agent->store;
	agent->records.notify = agent->notify;
	agent->records.lan = agent->lan;
	r = record_begin(&agent->records);
	return r < 0 ? r : step_init(agent);
}

/* ---- standing risks ---- */

static void protect(struct agent *agent)
{
	int r = 0;

	if (agent->host.config->realtime)
		r = realtime_schedule();
	agent->api.realtime = agent->host.config->realtime && r >= 0;
	if (r < 0) {
		host_say(&agent->host, EVENT_NO_REALTIME, (uint64_t)-r, 0, strerror(-r));
		agent->host.warn(&agent->host,
				 "no real-time priority (%s): heartbeats may be late under load",
				 strerror(-r));
	}
	r = agent->host.config->realtime ? realtime_lock_memory() : 0;
	agent->api.memory_locked = agent->host.config->realtime && r >= 0;
	if (r < 0) {
		host_say(&agent->host, EVENT_NO_MEMLOCK, (uint64_t)-r, 0, strerror(-r));
		agent->host.warn(
			&agent->host,
			"memory is not locked (%s): heartbeats may be late when the node swaps",
			strerror(-r));
	}
}

static void say_started(struct agent *agent)
{
	struct event event = host_event(&agent->host,
					agent->resumed ? EVENT_AGENT_RESUMED : EVENT_AGENT_STARTED);

	if (agent->not_resumed[0])
		host_say(&agent->host, EVENT_AGENT_NOT_RESUMED, 0, 0, agent->not_resumed);

	event.node = agent->host.self;
	event.arg[0] = agent->records.incarnation;
	event.arg[1] = (uint64_t)getpid();
	(void)snprintf(event.text, sizeof event.text, "%sversion %s",
		       agent->stays_stopped ? "the node stays stopped, as ordered; "
		       : !agent->resumed    ? ""
		       : agent->replaces    ? "replaced by "
					    : "it was killed; ",
		       HOLDFAST_VERSION);
	agent->host.record(&agent->host, &event);
}

static void say_risks(struct host *host)
{
	for (uint16_t g = 0; g < host->config->n_groups; g++) {
		const char *name = host->config->groups[g].name;
		struct event event = host_event(host, EVENT_UNSAFE_CONFIG);

		if (!config_group_unenforced(host->config, g))
			continue;
		event.group = g;
		(void)snprintf(event.text, sizeof event.text,
			       "group %s could run on two nodes after a failure", name);
		host->record(host, &event);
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
	(void)sigaddset(&set, SIGUSR2);
	(void)sigprocmask(SIG_BLOCK, &set, NULL); /* cannot fail with valid arguments */
	(void)signal(SIGPIPE, SIG_IGN);
}

/* Goes on with the core of a killed agent (rule K16). False: this is a cold start. */
static bool go_on(struct agent *agent, const struct core_config *config,
		  const struct durable_state *state)
{
	struct resume_lease lease;
	bool stopped = resume_was_stopped(agent->resume);
	const char *refused = resume_begin(agent->resume, config, state, &lease);

	if (!refused && agent->options->trace_path)
		refused = "a trace begins with a start";
	if (!refused &&
	    kernel_resume(&agent->kernel, lease.incarnation, lease.until, lease.number) < 0)
		refused = "the node had lost quorum, or its kernel support";
	if (refused) {
		resume_end(agent->resume);
		agent->stays_stopped = stopped;
		if (!stopped)
			(void)snprintf(agent->not_resumed, sizeof agent->not_resumed, "%s",
				       refused);
		return false;
	}
	agent->host.core = resume_go_on(agent->resume);
	agent->replaces = lease.handed_over;
	return true;
}

/* Begins with a core: where a killed agent was, or anew. */
static int begin(struct agent *agent, const struct durable_state *state)
{
	_cleanup_free_ struct core_config *config = calloc(1, sizeof *config);
	struct core_self_info info;
	bool was_alone;
	int r;

	if (!config)
		return -ENOMEM;
	config_to_core(agent->host.config, agent->host.self, config);
	config->config_generation = agent->apply->generation;
	config->kernel = true; /* no core is resumed without the kernel path */
	agent->resume = resume_open(agent->host.config->run_directory);
	if (!agent->resume)
		return -ENOMEM;
	agent->api.core_fd = resume_fd(agent->resume);
	was_alone = resume_was_alone(agent->resume);
	agent->resumed = go_on(agent, config, state);
	r = agent->resumed ? 0 : leftover_find(agent);
	if (r >= 0)
		r = make_parts(agent);
	if (r >= 0 && !agent->resumed)
		r = make_core(agent, config, state);
	if (r < 0)
		return r;
	resume_note_text(agent->resume, agent->host.text);
	core_self_info(agent->host.core, clock_boot(), &info);
	record_life(&agent->records, info.incarnation);
	if (agent->resumed)
		resource_resume(agent);
	else
		resource_look(agent);
	if (was_alone && !agent->resumed && !agent->stays_stopped)
		agent->host.post(&agent->host, &(struct core_event){.type = CORE_EVENT_WAS_ALONE});
	if (agent->stays_stopped)
		agent->host.post(&agent->host,
				 &(struct core_event){.type = CORE_EVENT_STAY_STOPPED});
	fencing_start(agent->fencing, agent->lan, agent->files);
	resource_report_macs(agent);
	return 0;
}

/* The processes for disk and programs first, while little is open. Real-time priority last: they
 * must not inherit it, and nothing slow may run with it. */
static int start(struct agent *agent)
{
	_cleanup_free_ struct durable_state *state = calloc(1, sizeof *state);
	bool first = false;
	int r;

	if (!state)
		return -ENOMEM;
	r = read_config(agent);
	if (r >= 0)
		r = open_files(agent, state, &first);
	if (r >= 0)
		r = sd_event_new(&agent->host.event);
	if (r >= 0)
		r = start_processes(agent);
	if (r >= 0)
		r = notify_new(&agent->notify);
	agent->watchdog.notify = agent->notify;
	agent->power.fencing = agent->fencing;
	if (r >= 0)
		r = open_net(agent);
	if (r >= 0)
		r = arbiters_new(&agent->host, agent->net, &agent->arbiters);
	if (r >= 0)
		r = disk_link_new(&agent->host, &agent->disk);
	disk_link_persisted(agent->disk, state);
	if (r >= 0)
		r = resource_new(agent);
	if (r >= 0)
		r = open_heartbeat(agent);
	if (r >= 0)
		r = start_api(agent);
	/* From here on no other agent runs on this node: its kernel path and its addresses would
	 * be taken away. */
	if (r >= 0)
		r = begin(agent, first ? NULL : state);
	if (r >= 0)
		r = loop_init(agent);
	/* the last step that may fail: a later failure would leave the watchdog ticking */
	if (r >= 0)
		r = watchdog_start(&agent->watchdog);
	if (r < 0)
		return r;
	apply_started(agent->apply);
	swap_find_warnings(agent, true);
	say_started(agent);
	ports_say(&agent->ports);
	kernel_say(&agent->kernel);
	say_risks(&agent->host);
	protect(agent);
	return 0;
}

static void warn(struct host *host, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	warnings_add(&agent_of(host)->warnings, format, ap);
	va_end(ap);
}

/* Hands the host to the modules that need no more than that to begin with. */
static void give_host(struct agent *agent)
{
	struct host *host = &agent->host;

	host->turn = loop_turn;
	host->warn = warn;
	agent->kernel.host = agent->ports.host = agent->stages.host = agent->roles.host = host;
	agent->obstacles.host = agent->obstacles.missing.host = agent->obstacles.conflicts.host =
		host;
	storage_init(&agent->obstacles.storage, host, &agent->obstacles.look_at);
	agent->obstacles.kernel = agent->obstacles.conflicts.kernel = &agent->kernel;
	agent->watchdog.host = agent->power.host = agent->records.host = host;
	agent->power.watchdog = &agent->watchdog;
	agent->obstacles.watchdog_error = agent->watchdog.error;
}

int agent_new(const struct agent_options *options, struct agent **ret)
{
	struct agent *agent = calloc(1, sizeof *agent);
	int r;

	if (!agent) {
		log_err("no memory");
		return -ENOMEM;
	}
	agent->options = options;
	give_host(agent);
	agent->kernel.lease_until = HA_TIME_ZERO;
	block_signals();
	r = start(agent);
	if (r < 0) {
		if (r == -ENOMEM)
			log_err("no memory");
		(void)agent_free(agent);
		return r;
	}
	*ret = agent;
	return 0;
}

static bool holds_nothing(const struct agent *agent)
{
	struct core_self_info self = {0};

	if (agent->host.core)
		core_self_info(agent->host.core, clock_boot(), &self);
	return self.holds_nothing;
}

struct agent *agent_free(struct agent *agent)
{
	if (!agent)
		return NULL;
	resume_end(agent->resume);
	if (agent->host.core)
		resources_stop_addresses(agent->resources);
	watchdog_end(&agent->watchdog, agent->left);
	if (agent->left && holds_nothing(agent))
		kernel_release(&agent->kernel);
	if (agent->store && agent->host.core && agent->records.replicate)
		agent->host.publish(&agent->host);
	ctl_stop(&agent->api);
	agent->monitors = monitor_free(agent->monitors);
	agent->fencing = fencing_free(agent->fencing);
	agent->channel = channel_free(agent->channel);
	agent->sites = sites_free(agent->sites);
	agent->etcd = etcd_link_free(agent->etcd);
	agent->arbiters = arbiters_free(agent->arbiters);
	agent->disk = disk_link_free(agent->disk);
	storage_done(&agent->obstacles.storage);
	agent->volumes = volumes_free(agent->volumes, agent->left);
	agent->databases = databases_free(agent->databases);
	agent->resources = resources_free(agent->resources);
	agent->host.jobs = proc_jobs_free(agent->host.jobs);
	agent->host.work = proc_jobs_free(agent->host.work);
	kernel_stop(&agent->kernel);
	agent->lan = hb_lan_free(agent->lan);
	agent->net = net_free(agent->net);
	agent->records.replicate = replicate_free(agent->records.replicate);
	agent->store = store_free(agent->store, STORE_WAIT_US);
	agent->trace = trace_free(agent->trace);
	agent->resume = resume_free(agent->resume);
	agent->notify = notify_free(agent->notify);
	agent->apply = apply_free(agent->apply);
	agent->files = files_free(agent->files);
	sd_event_unref(agent->host.event);
	warnings_done(&agent->warnings);
	queue_done(&agent->queue);
	free(agent->actions);
	free(agent->more_actions);
	agent->host.config = config_free(agent->host.config);
	free(agent);
	return NULL;
}
