/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Jobs that verify a driver's result against the kernel's mounts, addresses and processes (rules
 * G33 to G35). Each job is one stage of an operation, and counts towards that operation's timeout.
 *
 * A start runs the stage "before", then the driver, and after a success the stage "after". A stop
 * runs the driver, and after a success the stage "verify". A probe runs the driver, and then the
 * stage "probe" unless the driver found the resource running.
 *
 * For an isolated resource, "after" also checks the isolation, and "recheck" repeats that check
 * while the resource runs (K18). A finding is reported as a leak, and fails no operation (K23).
 */
#include "include/config_guests.h"
#include "lib/resource/env.h"
#include "lib/resource/footprint.h"
#include "lib/resource/run_marker.h"
#include "lib/resource/internal.h"
#include "lib/resource/isolation.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/mountinfo.h"
#include "lib/util/utf8.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define OBSERVE_US	    (5 * USEC_PER_SEC)
#define VERIFY_US	    (20 * USEC_PER_SEC)
#define RECHECK_INTERVAL_US (20 * USEC_PER_SEC)
#define FIRST_RECHECK_US    (2 * USEC_PER_SEC)
#define RECHECK_PAUSE_US    (3 * USEC_PER_SEC) /* The mounts of a container host change often. */
#define RECHECK_ACCURACY_US (50 * USEC_PER_MSEC)
/*
 * A new mount or address is attributed to a resource's start if it appears within the resource's
 * timeouts plus this margin. The margin allows for a daemon restart.
 */
#define WINDOW_US (60 * USEC_PER_SEC)
/* How long a stop waits for unsent data, with and without a lease (G99). */
#define DRAIN_US	(2 * USEC_PER_SEC)
#define URGENT_DRAIN_US (100 * USEC_PER_MSEC)

static struct verification **get_verification_slot(struct resources *r, uint16_t index)
{
	return &r->verifications[r->runs[index].number];
}

/* ---- arguments ---- */

static const char *get_configured_mount_point(const struct resource_config *config)
{
	for (const struct config_key *key = config->type->keys; key->name; key++)
		if (strcmp(key->name, "mount_point") == 0)
			return *(char *const *)((const char *)config->priv + key->offset);
	return NULL;
}

static bool option_declares_footprint_item(const char *option)
{
	return strncmp(option, "mount=", 6) == 0 || strncmp(option, "address=", 8) == 0 ||
	       strncmp(option, "cgroup=", 7) == 0;
}

/* Returns whether the resource has a guest. */
static bool add_guest_options(const struct resource_config *config, struct env_builder *b)
{
	struct resource_guests guests;
	size_t first = b->n;
	bool found;

	config_get_guests(config, &guests);
	for (char *const *key = guests.declared; key && *key; key++)
		if (strcmp(*key, GUESTS_NONE) != 0)
			env_add(b, "guest=%s", *key);
	if (*guests.agent_key)
		env_add(b, "guest=%s", guests.agent_key);
	if (guests.domain_file)
		env_add(b, "domain=%s", guests.domain_file);
	found = b->n > first;
	if (guests.declared)
		env_add(b, "only_guests=true");
	return found;
}

/* Prints the mount points and addresses that `config` declares, one per line. */
static void print_declared_items(const struct resources *r, const struct resource_config *config,
				 FILE *out)
{
	const char *point = get_configured_mount_point(config);
	struct env_builder b = env_builder_init(NULL);
	char text[INET6_ADDRSTRLEN];
	char **options;

	if (point)
		(void)fprintf(out, "%s\n", point);
	if (config->fip && inet_ntop(config->fip->family, &config->fip->address, text, sizeof text))
		(void)fprintf(out, "%s\n", text);
	if (resource_get_driver(&r->ctx, config)->footprint)
		resource_get_driver(&r->ctx, config)->footprint(config, NULL, &b);
	options = env_builder_finish(&b);
	for (char **at = options; at && *at; at++)
		if (option_declares_footprint_item(*at))
			(void)fprintf(out, "%s\n", strchr(*at, '=') + 1);
	(void)exec_env_free(options);
}

static void add_other_resources_option(const struct resources *r, const struct config *config,
				       uint16_t index, struct env_builder *b)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	for (uint16_t i = 0; out && i < config->n_resources; i++)
		if (i != index)
			print_declared_items(r, &config->resources[i], out);
	if (out && fclose(out) == 0)
		env_add(b, "others=%s", text);
	else
		b->failed = true;
}

/* The wait takes at most half of the remaining time, so that it cannot make the stop time out. */
static void add_drain_option(const struct resource_config *config, const struct driver_run *run,
			     struct env_builder *b)
{
	uint64_t used_us = ha_time_since(clock_boottime(), run->began);
	uint64_t left_us =
		used_us < config->stop_timeout_us ? config->stop_timeout_us - used_us : 0;
	uint64_t wait_us = run->urgent ? URGENT_DRAIN_US : DRAIN_US;

	if (!run->stop || resource_is_plain_clone(config))
		return;
	env_add(b, "drain=%" PRIu64, wait_us < left_us / 2 ? wait_us : left_us / 2);
	env_add(b, "since=%" PRIu64, run->stop_began.us);
	if (run->contained && config->isolated)
		env_add(b, "contained=true");
}

static bool checks_isolation(const struct resource_config *config, enum verify_stage stage)
{
	return config->isolated && (stage == STAGE_AFTER || stage == STAGE_RECHECK);
}

static void add_isolation_arguments(const struct resources *r, const struct resource_config *config,
				    struct env_builder *b)
{
	char filter[PATH_MAX], errmsg[EVENT_TEXT_SIZE];
	int k = r->ctx.get_lease_filter(filter, errmsg, r->ctx.userdata);

	/* A failed pin says nothing about the service. With "/", the job has no result. */
	env_add(b, "%s", k == -EOPNOTSUPP ? "" : k < 0 ? "/" : filter);
	env_add(b, "%s", config->type->get_unit ? config->type->get_unit(config) : "");
	env_add(b, "%s", config->read_only_shares ? "ro" : "");
}

/*
 * Builds the arguments of a verification job, or returns NULL if memory is short. Sets
 * *ret_declares if the resource declares a mount, an address, a cgroup or a guest.
 */
static char **build_footprint_argv(struct resources *r, uint16_t index, enum verify_stage stage,
				   bool *ret_declares)
{
	static const char *const actions[] = {"before", "after",  "verify",
					      "probe",	"forget", "recheck"};
	const struct config *config = r->ctx.config;
	const struct resource_config *resource = resources_config_at(r, index);
	struct env_builder b = env_builder_init(NULL);
	size_t first;

	if (checks_isolation(resource, stage))
		add_isolation_arguments(r, resource, &b);
	env_add(&b, "%s", actions[stage]);
	env_add(&b, "%s", config->run_directory);
	env_add(&b, "%s", resource->name);
	env_add(&b, "%s", config->groups[resource->group].name);
	first = b.n;
	/*
	 * A demoted clone instance keeps running, so the mounts and addresses that it declares may
	 * remain.
	 */
	if (stage != STAGE_VERIFY || !r->runs[index].role_change)
		resource_get_driver(&r->ctx, resource)
			->footprint(resource, find_driver_state(r, resource->type), &b);
	for (size_t i = first; !b.failed && i < b.n; i++)
		*ret_declares |= option_declares_footprint_item(b.env[i]);
	*ret_declares |= add_guest_options(resource, &b);
	env_add(&b, "window=%" PRIu64,
		resource->start_timeout_us + resource->stop_timeout_us + (uint64_t)WINDOW_US);
	add_drain_option(resource, &r->runs[index], &b);
	if (r->runs[index].urgent)
		env_add(&b, "urgent=true");
	if (stage == STAGE_VERIFY || checks_isolation(resource, stage))
		add_other_resources_option(r, config, index, &b);
	return env_builder_finish(&b);
}

/* ---- the end of a stage ---- */

/* Keeps the driver's text, which may be the only record of an action such as a kill (I6). */
static void append_remark(struct verification *v, const char *remark)
{
	char earlier[sizeof v->text];

	memcpy(earlier, v->text, sizeof earlier);
	utf8_format(v->text, sizeof v->text, "%s%s%s", earlier, *earlier ? "; " : "", remark);
}

/*
 * Sets the result of a stop from the exit of its verification job. A stop that cannot be verified
 * counts as failed.
 */
static void evaluate_stop_verification(struct verification *v, const struct proc_result *end)
{
	bool present =
		end->outcome == PROC_EXITED && end->code == FOOTPRINT_PRESENT && end->has_reason;

	if (end->outcome != PROC_EXITED || end->code != 0)
		v->result = end->aborted ? RESOURCE_RESULT_TIMEOUT : RESOURCE_RESULT_FAILED;
	if (present)
		(void)snprintf(v->text, sizeof v->text, "%s", end->text);
	else if (v->result != RESOURCE_RESULT_OK)
		(void)snprintf(v->text, sizeof v->text, "the stop cannot be verified: %.60s",
			       end->aborted ? "the check did not finish in time" : end->text);
	else if (end->has_reason)
		append_remark(v, end->text);
}

static bool has_found_item(const struct proc_result *end)
{
	return end->outcome == PROC_EXITED && end->code == FOOTPRINT_PRESENT;
}

static void evaluate_stage_result(const struct resource_config *config, struct verification *v,
				  const struct proc_result *end)
{
	if (v->stage == STAGE_VERIFY) {
		evaluate_stop_verification(v, end);
	} else if (v->stage == STAGE_PROBE && has_found_item(end)) {
		v->result = RESOURCE_RESULT_OK;
		(void)snprintf(v->text, sizeof v->text, "%s", end->text);
	} else if (v->stage == STAGE_PROBE && !proc_succeeded(end)) {
		v->result = RESOURCE_RESULT_UNCONFIRMED;
		(void)snprintf(v->text, sizeof v->text, "cannot verify that it is stopped: %.60s",
			       end->text);
	} else if (v->stage == STAGE_BEFORE && v->aborted) {
		v->result = RESOURCE_RESULT_TIMEOUT;
		(void)snprintf(v->text, sizeof v->text,
			       "the operation was cancelled before it began");
	} else if (v->stage == STAGE_BEFORE && !proc_succeeded(end) && config->verify_stop) {
		/* Without the baseline, the stop could not tell what this start has added. */
		v->aborted = true;
		v->result = RESOURCE_RESULT_FAILED;
		(void)snprintf(v->text, sizeof v->text,
			       "cannot list the mounts and addresses before the start: %.40s",
			       end->aborted ? "the time limit has passed" : end->text);
	} else if ((v->stage == STAGE_AFTER || v->stage == STAGE_FORGET) && proc_succeeded(end) &&
		   end->has_reason) {
		append_remark(v, end->text);
		log_warning("resource %s: %s", config->name, end->text);
	} else if (!proc_succeeded(end) && !v->aborted) {
		log_warning("cannot inspect the mounts and addresses of resource %s: %s",
			    config->name, end->text);
	}
}

static enum isolation_result get_isolation_result(const struct proc_result *end)
{
	return end->outcome == PROC_EXITED && end->code <= ISOLATION_INACTIVE
		       ? (enum isolation_result)end->code
		       : ISOLATION_UNKNOWN;
}

static void post_leak(struct resources *r, uint16_t index, const struct proc_result *end)
{
	enum isolation_result result = get_isolation_result(end);
	char text[EVENT_TEXT_SIZE];
	struct core_event event = {.type = CORE_EVENT_LEAK, .leak = {index, LEAK_NONE, end->text}};

	r->runs[index].contained = result == ISOLATION_OK;
	if (result != ISOLATION_OK)
		event.leak.kind = result == ISOLATION_BYPASSED ? LEAK_PROVEN : LEAK_TEMPORARY;
	if (result == ISOLATION_UNKNOWN) {
		(void)snprintf(text, sizeof text, "the check has failed: %.70s", end->text);
		event.leak.text = text;
	}
	r->ctx.post(&event, r->ctx.userdata);
}

static void recheck_by(struct resources *r, ha_time latest)
{
	uint64_t due;

	if (r->recheck_timer && sd_event_source_get_time(r->recheck_timer, &due) >= 0 &&
	    due > latest.us)
		(void)sd_event_source_set_time(r->recheck_timer, latest.us);
}

/* The start fails only if nothing shows that the service runs at all. */
static void evaluate_isolated_start(struct resources *r, uint16_t index, struct verification *v,
				    const struct proc_result *end)
{
	const struct resource_config *config = resources_config_at(r, index);
	enum isolation_result result = get_isolation_result(end);

	if (v->aborted && result == ISOLATION_UNKNOWN) {
		v->result = RESOURCE_RESULT_TIMEOUT;
		(void)snprintf(v->text, sizeof v->text, "isolation unverified: %.70s", end->text);
	} else if (result == ISOLATION_INACTIVE ||
		   (result == ISOLATION_EMPTY && !config->type->get_unit)) {
		v->result = RESOURCE_RESULT_FAILED;
		(void)snprintf(v->text, sizeof v->text, "%s", end->text);
	} else {
		if (result == ISOLATION_OK)
			evaluate_stage_result(config, v, end);
		post_leak(r, index, end);
		/* A wrapper script may begin its real work only after this check. */
		r->first_recheck_at = ha_time_add(clock_boottime(), FIRST_RECHECK_US);
		recheck_by(r, r->first_recheck_at);
	}
}

struct verification *verify_collect_job(struct resources *r, uint32_t job,
					const struct proc_result *end)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		struct verification **slot = get_verification_slot(r, i);

		if (!*slot || (*slot)->job != job)
			continue;
		if (checks_isolation(resources_config_at(r, i), (*slot)->stage))
			evaluate_isolated_start(r, i, *slot, end);
		else
			evaluate_stage_result(resources_config_at(r, i), *slot, end);
		return TAKE_PTR(*slot);
	}
	return NULL;
}

/* ---- the beginning of a stage ---- */

char *resources_find_bus_variable(void)
{
	static const char prefix[] = "DBUS_SYSTEM_BUS_ADDRESS=";
	char **variable = environ;

	while (*variable && strncmp(*variable, prefix, strlen(prefix)) != 0)
		variable++;
	return *variable;
}

/* Returns the number of the job, 0 if there is nothing to verify, or -errno. */
static int start_job(struct resources *r, uint16_t index, enum verify_stage stage,
		     proc_done_fn *done)
{
	bool declares = false, isolation = checks_isolation(resources_config_at(r, index), stage);
	char **argv = build_footprint_argv(r, index, stage, &declares);
	const struct proc_program program = {
		.name = "verify",
		.argv = argv,
		.env = (char *[]){resources_find_bus_variable(), NULL},
		.entry = isolation ? r->ctx.check_isolation : footprint_main,
		.reason_prefix = FOOTPRINT_REASON,
		.reason_on_success = true,
		.timeout_us = stage == STAGE_VERIFY || isolation
				      ? ha_time_scale(VERIFY_US, r->ratio)
				      : OBSERVE_US,
		.dies_with_parent = true};
	int k = argv ? 0 : -ENOMEM;

	if (k == 0 && (stage != STAGE_PROBE || declares))
		k = proc_job_start(r->ctx.jobs, &program, done, r);
	(void)exec_env_free(argv);
	return k;
}

/*
 * Starts the verification job for one stage of an operation. Returns 1 if the job was started, 0 if
 * there is nothing to verify, or -errno.
 */
static int start_verification_job(struct resources *r, uint16_t index,
				  const struct verification *initial)
{
	_cleanup_free_ struct verification *v = malloc(sizeof *v);
	int k = v ? start_job(r, index, initial->stage, r->on_verified) : -ENOMEM;

	if (k <= 0)
		return k;
	*v = *initial;
	v->job = (uint32_t)k;
	v->operation = r->runs[index].operation;
	verify_cancel_job(r, r->runs[index].number);
	*get_verification_slot(r, index) = TAKE_PTR(v);
	return 1;
}

/*
 * Returns whether the mounts and addresses that this operation creates must be recorded. For a
 * clone, that is needed only for a promotion, because its instances run on all nodes without
 * conflict.
 */
static bool needs_footprint_record(const struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);

	return resource_get_driver(&r->ctx, config)->footprint &&
	       (!config->everywhere || r->runs[index].role_change);
}

bool verify_before_start(struct resources *r, uint16_t index, const struct resource_command *cmd)
{
	const struct verification v = {.stage = STAGE_BEFORE, .cmd = *cmd};

	return !cmd->stop && needs_footprint_record(r, index) &&
	       start_verification_job(r, index, &v) > 0;
}

int verify_driver_result(struct resources *r, uint16_t index, uint8_t result, const char *text)
{
	const struct resource_config *config = resources_config_at(r, index);
	const struct driver_run *run = &r->runs[index];
	struct verification v = {.result = result};
	int k;

	if (!resource_get_driver(&r->ctx, config)->footprint)
		return 0;
	(void)snprintf(v.text, sizeof v.text, "%s", text ? text : "");
	if (run->operation & OPERATION_PROBE) {
		/*
		 * Double-check a "not running" result against the kernel's mounts and addresses.
		 * Skip that if the daemon started the resource: it has then failed and will be
		 * stopped anyway.
		 */
		v.stage = STAGE_PROBE;
		return result != RESOURCE_RESULT_OK && config->verify_stop && !config->everywhere &&
		       !run_marker_exists(r->marker_dir_fd, config->name) &&
		       start_verification_job(r, index, &v) > 0;
	}
	if (result != RESOURCE_RESULT_OK)
		return 0;
	if (!run->stop && !run->demote) {
		v.stage = STAGE_AFTER;
		k = needs_footprint_record(r, index) ? start_verification_job(r, index, &v) : 0;
		return k < 0 && !config->isolated ? 0 : k;
	}
	v.stage = config->verify_stop ? STAGE_VERIFY : STAGE_FORGET;
	k = start_verification_job(r, index, &v);
	return k < 0 && !config->verify_stop ? 0 : k;
}

bool verify_abort_job(struct resources *r, uint16_t index, uint32_t operation)
{
	struct verification *v = *get_verification_slot(r, index);

	if (!v || v->operation != operation)
		return false;
	v->aborted = true;
	proc_job_abort(r->ctx.jobs, v->job);
	return true;
}

bool verify_defer_failure_report(struct resources *r, uint16_t index, const char *text)
{
	struct verification *v = *get_verification_slot(r, index);

	if (!v || v->stage != STAGE_AFTER)
		return false;
	v->lost = true;
	(void)snprintf(v->lost_text, sizeof v->lost_text, "%s", text ? text : "");
	return true;
}

void verify_cancel_job(struct resources *r, uint16_t number)
{
	_cleanup_free_ struct verification *v = TAKE_PTR(r->verifications[number]);

	if (v)
		proc_job_abort(r->ctx.jobs, v->job);
}

/* ---- the periodic check of isolated resources ---- */

/*
 * An inconclusive check is no evidence of a change, and the next check follows soon. The watch of
 * an inactive unit decides whether it has failed.
 */
static void on_recheck_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;
	enum isolation_result result = get_isolation_result(end);

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		if (r->runs[i].recheck_job != job)
			continue;
		r->runs[i].recheck_job = 0;
		if (result == ISOLATION_UNKNOWN)
			log_warning("cannot check the isolation of resource %s: %s",
				    resources_config_at(r, i)->name, end->text);
		else if (result != ISOLATION_INACTIVE)
			post_leak(r, i, end);
	}
	r->ctx.process_events(r->ctx.userdata);
}

/* An administrator may have restarted a service without the filter, or mounted shared storage. */
static int on_recheck_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct resources *r = userdata;

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		const struct resource_config *config = resources_config_at(r, i);
		struct driver_run *run = &r->runs[i];
		int job;

		if (!config->isolated || run->operation || run->stop || run->recheck_job ||
		    !run_marker_exists(r->marker_dir_fd, config->name))
			continue;
		job = start_job(r, i, STAGE_RECHECK, on_recheck_done);
		run->recheck_job = job < 0 ? 0 : (uint32_t)job;
	}
	r->recheck_timer = sd_event_source_disable_unref(r->recheck_timer);
	r->rechecked_at = clock_boottime();
	verify_schedule_rechecks(r);
	if (ha_time_before(r->rechecked_at, r->first_recheck_at))
		recheck_by(r, r->first_recheck_at);
	return 0;
}

void verify_recheck_soon(struct resources *r)
{
	recheck_by(r, ha_time_add(r->rechecked_at, RECHECK_PAUSE_US));
}

static int on_mounts_changed(sd_event_source *, int, uint32_t, void *userdata)
{
	verify_recheck_soon(userdata);
	return 0;
}

/*
 * The table is never read here, because that can block. EPOLLPRI would get lost: the kernel reports
 * it once, to the poll() with which the daemon waits for its event loop.
 */
static int watch_mounts(struct resources *r)
{
	int fd = open(MOUNTINFO_SELF, O_RDONLY | O_CLOEXEC), k;

	if (fd < 0)
		return -errno;
	k = sd_event_add_io(r->ctx.event, &r->mount_watch, fd, EPOLLIN | EPOLLET, on_mounts_changed,
			    r);
	if (k < 0) {
		(void)close(fd);
		return k;
	}
	r->rechecked_at = clock_boottime(); /* The first event comes at once, without a change. */
	(void)sd_event_source_set_io_fd_own(r->mount_watch, true);
	return sd_event_source_set_priority(r->mount_watch, r->ctx.priority);
}

void verify_schedule_rechecks(struct resources *r)
{
	bool needed = false;

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		needed |= resources_config_at(r, i)->isolated;
	if (!needed)
		r->mount_watch = sd_event_source_disable_unref(r->mount_watch);
	else if (!r->mount_watch && watch_mounts(r) < 0)
		log_warning("cannot watch the mounts; a new share is found by the periodic check");
	if (needed && !r->recheck_timer &&
	    (sd_event_add_time_relative(r->ctx.event, &r->recheck_timer, CLOCK_BOOTTIME,
					RECHECK_INTERVAL_US, RECHECK_ACCURACY_US, on_recheck_timer,
					r) < 0 ||
	     sd_event_source_set_priority(r->recheck_timer, r->ctx.priority) < 0))
		log_err("out of memory; cannot watch the isolation of resources");
}
