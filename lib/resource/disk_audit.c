/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs `holdfast-disk audit` for the shared disks of a configuration, and decides which findings
 * are errors (docs/design/disk-paths.md). The daemon never runs the audit when it loads
 * a configuration, because a node must be able to boot and restart while its storage is
 * unavailable.
 */
#include "include/disk_audit.h"

#include "include/ipc/disk.h"
#include "lib/resource/disk.h"
#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/util/clock.h"
#include "lib/util/program.h"

#include <inttypes.h>
#include <stdio.h>

#define PARALLEL    8
#define OUTPUT_SIZE 16384
#define CHECK_US    (60 * USEC_PER_SEC)
/*
 * Time limits for auditing the resources and the quorum disk when a configuration is applied. Both
 * audits are part of one job, which the daemon ends after 30 s.
 */
#define APPLY_US  (20 * USEC_PER_SEC)
#define QUORUM_US (10 * USEC_PER_SEC)

enum audit_mode {
	/* the check runs outside the cluster, where device names may mean other disks */
	CHECK_ELSEWHERE,
	CHECK_ON_NODE,
	CHECK_WITHOUT_DISKS, /* the check runs on a node whose storage may be disconnected */
	APPLY, /* a new or changed disk is being applied, and groups will be stopped for it */
};

struct audit_job {
	const struct resource_config *resource; /* NULL: the quorum disk */
	enum audit_mode mode;
	struct proc_watch watch;
	struct proc_output output;
	char text[OUTPUT_SIZE];
};

/* ---- one audit ---- */

/* Starts the audit program with the arguments in `b`, and frees the arguments. */
static void start_audit_job(struct audit_job *job, struct env_builder *b, uint64_t limit_us)
{
	char **argv = env_builder_finish(b);
	const struct proc_program program = {
		.argv = argv, .timeout_us = limit_us, .dies_with_parent = true};

	job->output = (struct proc_output){
		.discard_stderr = true, .data = job->text, .size = sizeof job->text - 1};
	job->watch = (struct proc_watch){.result.outcome = PROC_NOT_RUN};
	if (argv)
		proc_watch_start(&job->watch, &program, &job->output);
	(void)exec_env_free(argv);
}

static struct env_builder begin_audit_argv(const char *program, const char *device,
					   uint64_t timeout_us)
{
	struct env_builder b = env_builder_init(NULL);

	env_add(&b, "%s", program);
	env_add(&b, "audit");
	env_add(&b, "device=%s", device);
	env_add(&b, "timeout_us=%" PRIu64, timeout_us);
	return b;
}

/*
 * Returns whether `r` depends, directly or indirectly, on a resource of this type. A NULL `type`
 * matches every resource type that could create a device, for example by logging in to an iSCSI
 * target or running cryptsetup.
 */
static bool depends_on_type(const struct config *config, const struct resource_config *r,
			    const struct resource_type *type)
{
	bool reached[RESOURCES_MAX] = {false};
	size_t index = (size_t)(r - config->resources);

	reached[index] = true;
	for (size_t i = index + 1; i-- > 0;) { /* dependencies have lower indexes */
		const struct resource_config *at = &config->resources[i];

		if (!reached[i])
			continue;
		if (at != r && (type ? at->type == type : !at->fip && at->type != &resource_disk))
			return true;
		for (uint8_t k = 0; k < at->n_deps; k++)
			reached[at->deps[k]] = true;
	}
	return false;
}

static bool is_finding_fatal(const struct config *config, const struct resource_config *r,
			     enum disk_finding kind, enum audit_mode mode)
{
	bool may_appear = r && (depends_on_type(config, r, NULL) ||
				config->groups[r->group].n_start_after > 0);

	if (mode == CHECK_ELSEWHERE || kind == DISK_FINDING_ADVICE)
		return false;
	if (kind == DISK_FINDING_UNUSABLE)
		return true;
	/* An existing group keeps running, and the status reports it (E38). */
	if (kind == DISK_FINDING_EXPOSED)
		return mode == APPLY;
	if (mode == CHECK_WITHOUT_DISKS)
		return false;
	return r && !may_appear && (kind == DISK_FINDING_MISSING || mode == APPLY);
}

static void add_finding(const struct config *config, const struct audit_job *job,
			enum disk_finding kind, const char *text, struct config_report *report)
{
	const struct resource_config *r = job->resource;
	enum audit_mode mode = job->mode;
	bool warning = !is_finding_fatal(config, r, kind, mode);
	const char *where =
		mode == CHECK_ELSEWHERE ? "applies only if this machine is a cluster node: " : "";

	if (r)
		config_report_add(report, warning, r->line, "resource \"%s\": %s%s", r->name, where,
				  text);
	/*
	 * A missing quorum disk is skipped here, because config_check_quorum_device() reports it.
	 */
	else if (kind != DISK_FINDING_MISSING)
		config_report_add(report, warning, config->quorum_disk.line, "quorum_disk: %s%s",
				  where, text);
}

static void collect_audit_findings(const struct config *config, struct audit_job *job,
				   enum audit_mode mode, struct config_report *report)
{
	char *line = job->text, *end;

	job->mode = mode;
	proc_watch_wait(&job->watch);
	job->text[job->output.n] = '\0';
	for (; (end = strchr(line, '\n')); line = end + 1) {
		*end = '\0';
		if (line[0] && line[1] == ' ')
			add_finding(config, job, (enum disk_finding)line[0], line + 2, report);
	}
	if (proc_succeeded(&job->watch.result))
		return;
	(void)snprintf(job->text, sizeof job->text,
		       "the storage check did not finish (%s). Look for a disk without a working "
		       "path (multipath -ll), and try again",
		       job->watch.result.text);
	add_finding(config, job, DISK_FINDING_UNKNOWN, job->text, report);
}

/* ---- resources ---- */

static bool may_run_on(const struct config *config, const struct resource_config *r,
		       const char *node)
{
	const struct group_config *group = &config->groups[r->group];

	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (strcmp(config->nodes[group->nodes[i]].name, node) == 0)
			return true;
	return false;
}

static bool is_shared_disk(const struct config *config, const struct resource_config *r)
{
	return r->type == &resource_disk && !disk_is_on_volume(r->priv) &&
	       !depends_on_type(config, r, &resource_volume);
}

static void add_exposure_arguments(struct env_builder *b, const struct config *config,
				   const struct resource_config *r, const struct node_config *node)
{
	static const char *const machines[] = {[MACHINE_DETECTED] = "",
					       [MACHINE_PHYSICAL] = "physical",
					       [MACHINE_VIRTUAL] = "virtual"};
	_cleanup_free_ char *others = disk_list_foreign_devices(config, r->group);

	b->failed |= !others;
	env_add(b, "cluster=%s", config->cluster_name);
	env_add(b, "node=%s", node->name);
	env_add(b, "machine=%s", machines[node->machine]);
	env_add(b, "exposed=%s", config_is_disk_exposed(config, r) ? "true" : "false");
	env_add(b, "others=%s", others ?: "");
}

static bool is_exposed_agent(const struct config *config, const struct resource_config *r)
{
	return r->type->get_mounted_device && config_is_disk_exposed(config, r);
}

static void start_agent_audit(struct audit_job *job, const char *program,
			      const struct config *config, const struct resource_config *r)
{
	const int node = config_find_local_node(config);
	struct env_builder b = begin_audit_argv(program, r->type->get_mounted_device(r), 0);

	env_add(&b, "foreign=true");
	if (node >= 0)
		add_exposure_arguments(&b, config, r, &config->nodes[node]);
	job->resource = r;
	start_audit_job(job, &b, APPLY_US);
}

static void start_resource_audit(struct audit_job *job, const char *program,
				 const struct config *config, const struct resource_config *r,
				 ha_time deadline)
{
	const int node = config_find_local_node(config);
	const struct disk_priv *priv = r->priv;
	uint64_t left_us = ha_time_since(deadline, clock_boottime());
	char need[RESOURCE_PREREQ_SIZE];
	/*
	 * For UUID= or LABEL=, use the udev link, because a search with libblkid would read every
	 * disk.
	 */
	const char *device =
		r->type->get_prerequisite(r, 0, need) ? need + strlen("device ") : priv->device;
	struct env_builder b = begin_audit_argv(program, device, r->stop_timeout_us);

	env_add(&b, "lvm=%s", priv->lvm ? "true" : "false");
	env_add(&b, "reservation=%s", priv->reservation ? "true" : "false");
	if (node >= 0)
		add_exposure_arguments(&b, config, r, &config->nodes[node]);
	job->resource = r;
	start_audit_job(job, &b, left_us ?: 1);
}

static void audit_resources(const struct config *config, const bool selected[RESOURCES_MAX],
			    enum audit_mode mode, struct config_report *report)
{
	ha_time deadline = ha_time_add(clock_boottime(), mode == APPLY ? APPLY_US : CHECK_US);
	_cleanup_free_ struct audit_job *jobs = calloc(PARALLEL, sizeof *jobs);
	char program[PATH_MAX];

	if (!jobs || program_find_executable(DISK_PROGRAM, program) < 0)
		return;
	for (uint16_t i = 0; i < config->n_resources;) {
		size_t n = 0;

		for (; i < config->n_resources && n < PARALLEL; i++)
			if (selected[i] && is_shared_disk(config, &config->resources[i]))
				start_resource_audit(&jobs[n++], program, config,
						     &config->resources[i], deadline);
			else if (selected[i] && is_exposed_agent(config, &config->resources[i]))
				start_agent_audit(&jobs[n++], program, config,
						  &config->resources[i]);
		for (size_t k = 0; k < n; k++)
			collect_audit_findings(config, &jobs[k], mode, report);
	}
}

static void audit_quorum_disk(const struct config *config, enum audit_mode mode,
			      struct config_report *report)
{
	const struct quorum_disk_config *disk = &config->quorum_disk;
	struct audit_job job = {0};
	char program[PATH_MAX];
	struct env_builder b;

	if (!disk->device || program_find_executable(DISK_PROGRAM, program) < 0)
		return;
	b = begin_audit_argv(program, disk->device, disk->timeout_us);
	env_add(&b, "quorum=true");
	start_audit_job(&job, &b, QUORUM_US);
	collect_audit_findings(config, &job, mode, report);
}

/* ---- config check ---- */

void disk_audit_all(const struct config *config, bool needs_disks, struct config_report *report)
{
	int node = config_find_local_node(config);
	enum audit_mode mode = node < 0	     ? CHECK_ELSEWHERE
			       : needs_disks ? CHECK_ON_NODE
					     : CHECK_WITHOUT_DISKS;
	bool selected[RESOURCES_MAX] = {false};

	for (uint16_t i = 0; i < config->n_resources; i++)
		selected[i] = node < 0 ||
			      may_run_on(config, &config->resources[i], config->nodes[node].name);
	audit_quorum_disk(config, mode, report);
	audit_resources(config, selected, mode, report);
}

/* ---- config apply ---- */

static bool is_declared_physical(const struct config *config, const char *node)
{
	int index = config_find_node(config, node);

	return index >= 0 && config->nodes[index].machine == MACHINE_PHYSICAL;
}

static bool is_disk_unchanged(const struct config *from, const struct config *to,
			      const struct resource_config *r, const char *node)
{
	int index = config_find_resource(from, r->name);
	const struct resource_config *old = index >= 0 ? &from->resources[index] : NULL;
	const struct disk_priv *new_priv = r->priv, *old_priv;

	if (!old || old->type != r->type || !may_run_on(from, old, node))
		return false;
	if (config_is_disk_exposed(to, r) && !is_declared_physical(to, node) &&
	    (!config_is_disk_exposed(from, old) || is_declared_physical(from, node)))
		return false;
	if (r->type != &resource_disk)
		return true;
	old_priv = old->priv;
	return strcmp(old_priv->device, new_priv->device) == 0 && old_priv->lvm == new_priv->lvm &&
	       (old_priv->reservation || !new_priv->reservation);
}

void disk_audit_list_changes(const struct config *from, const struct config *to, const char *node,
			     char ret[static DISK_AUDIT_LIST_SIZE])
{
	const struct quorum_disk_config *old_disk = &from->quorum_disk,
					*new_disk = &to->quorum_disk;
	size_t n = 0;

	ret[0] = '\0';
	if (new_disk->device && (strcmp(old_disk->id, new_disk->id) != 0 ||
				 old_disk->timeout_us != new_disk->timeout_us))
		n += (size_t)snprintf(ret, DISK_AUDIT_LIST_SIZE, ",q");
	for (uint16_t i = 0; i < to->n_resources; i++) {
		const struct resource_config *r = &to->resources[i];

		if ((r->type == &resource_disk || is_exposed_agent(to, r)) &&
		    may_run_on(to, r, node) && !is_disk_unchanged(from, to, r, node))
			n += (size_t)snprintf(ret + n, DISK_AUDIT_LIST_SIZE - n, ",%u", i);
	}
}

void disk_audit_changes(const struct config *config, const char *list, struct config_report *report)
{
	bool selected[RESOURCES_MAX] = {false};

	for (const char *at = list; (at = strchr(at, ','));) {
		unsigned long index = strtoul(++at, NULL, 10);

		if (*at == 'q')
			audit_quorum_disk(config, APPLY, report);
		else if (index < config->n_resources)
			selected[index] = true;
	}
	audit_resources(config, selected, APPLY, report);
}
