/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Orders to fence: of the core (one level each, it decides what follows), by hand (level by level)
 * and of final actions of this server. An order of the core goes before one by hand.
 */
#include "agent/fence/fence.h"

#include "agent/fence/internal.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define ON_US	       (3 * USEC_PER_SEC)  /* after it was read off */
#define EARLY_APART_US (10 * USEC_PER_SEC) /* readings of one that is late again and again */
#define AGAIN_US       USEC_PER_SEC	   /* readings while an order waits */
#define ON_AGAIN_US    (5 * USEC_PER_SEC)  /* after a failure to switch on; doubles */
#define ON_TRIES       6
#define DRAIN_TIMEOUTS 3 /* a device is assumed to queue a command for at most so many */

int fencing_new(struct host *host, struct fencing **ret)
{
	struct fencing *fencing = calloc(1, sizeof *fencing);
	int r;

	if (!fencing)
		return -ENOMEM;
	fencing->host = host;
	fencing->job_ended = fence_job_ended;
	fencing->peers_at = fencing->settle_at = fencing->power_test.due = HA_TIME_NEVER;
	fencing->share_at = fencing->save_at = HA_TIME_NEVER;
	fencing->jitter = (uint32_t)getpid() * 2654435761U + host->self;
	r = fence_check_rebuild(fencing);
	if (r < 0) {
		(void)fencing_free(fencing);
		return r;
	}
	*ret = fencing;
	return 0;
}

struct fencing *fencing_free(struct fencing *fencing)
{
	if (!fencing)
		return NULL;
	while (fencing->jobs)
		fence_job_free(fencing, fencing->jobs);
	fence_history_done(fencing);
	free(fencing->devices);
	free(fencing);
	return NULL;
}

/* The core trusts no level after its start and after a change of the configuration. */
static void resume_verification(struct fencing *fencing)
{
	for (uint8_t n = 0; n < fencing->host->config->n_nodes; n++)
		fence_check_publish(fencing, n);
	for (uint8_t n = 0; n < fencing->host->config->n_nodes; n++) {
		fence_share_take_tests(fencing, n);
		if (fence_unverified_levels(fencing, n))
			fence_check_soon(fencing, n);
	}
	fencing_peers_changed(fencing);
	fence_share_changed(fencing);
	fencing->save_at = clock_boot();
}

void fencing_start(struct fencing *fencing, struct hb_lan *lan, struct files *files)
{
	fencing->lan = lan;
	fencing->files = files;
	fence_verify_load(fencing);
	for (uint8_t n = 0; n < NODES_MAX; n++)
		for (uint8_t l = 0; l < fencing->targets[n].n_levels; l++) {
			const struct fence_evidence *known =
				&fencing->targets[n].levels[l].evidence;

			for (uint8_t i = 0; i < known->n_devices; i++)
				fence_device_at(fencing, n, l, i)->verification = known->device[i];
		}
	resume_verification(fencing);
}

void fencing_reload(struct fencing *fencing)
{
	int r;

	for (struct fence_job *job = fencing->jobs; job; job = job->next) {
		job->stale = true;
		if (job->kind == FENCE_JOB_CHECK)
			proc_job_end(fencing->host->jobs, job->number);
	}
	memset(fencing->early, 0, sizeof fencing->early);
	r = fence_check_rebuild(fencing);
	if (r < 0)
		log_warning("cannot check the fencing devices: %s", strerror(-r));
	resume_verification(fencing);
}

static uint64_t incarnation_of(const struct host *host, uint8_t target)
{
	struct core_peer_info info;

	if (target == host->self)
		return 0;
	core_peer_info(host->core, target, clock_boot(), &info);
	return info.incarnation;
}

/* ---- switching on again (rule X7b) ---- */

static void plan_on(struct fencing *fencing, uint8_t target, uint8_t level, uint64_t us)
{
	fencing->targets[target].on_level = level;
	fencing->on_at[target] =
		ha_time_max(ha_time_add(clock_boot(), us), fencing->targets[target].drained_at);
}

void fence_on_failed(struct fencing *fencing, uint8_t node, uint8_t level, const char *text)
{
	struct fence_target *target = &fencing->targets[node];
	struct core_peer_info info;

	if (fence_peer_is_heard(fencing, node, &info))
		return;
	(void)snprintf(target->on_failure, sizeof target->on_failure, "%s",
		       *text ? text : "no answer");
	if (target->on_tries + 1 < ON_TRIES)
		plan_on(fencing, node, level, ON_AGAIN_US << target->on_tries++);
}

static void on_ended(struct fencing *fencing, const struct fence_job *job)
{
	if (job->end.ok)
		fencing->targets[job->target].on_failure[0] = '\0';
	else if (!job->stale)
		fence_on_failed(fencing, job->target, job->level, job->end.text);
}

/*
 * If "off" had to be repeated, the device may have been slow rather than deaf. The last command
 * may then take as long as the first one did, and must not find the node booting.
 */
static void note_off(struct fencing *fencing, uint8_t node, uint8_t level, ha_time last_command)
{
	uint64_t most_us =
		DRAIN_TIMEOUTS * config_fence_level_us(fencing->host->config, node, level);
	struct fence_target *target = &fencing->targets[node];
	uint64_t us = ha_time_since(clock_boot(), target->first_off[level]);

	target->on_tries = 0;
	target->drained_at = HA_TIME_ZERO;
	if (target->first_off[level].us)
		target->drained_at =
			ha_time_add(last_command, (us < most_us ? us : most_us) + ON_US);
	memset(target->first_off, 0, sizeof target->first_off);
}

static void off_ended(struct fencing *fencing, const struct fence_job *job)
{
	ha_time *first = &fencing->targets[job->target].first_off[job->level];

	fencing->on_at[job->target] = HA_TIME_ZERO;
	if (job->end.ok && !job->stale)
		fence_verify_confirmed(fencing, job->target, job->level, job->incarnation);
	if (job->end.ok)
		note_off(fencing, job->target, job->level, job->started);
	else if (!first->us)
		*first = job->started;
}

/* ---- orders of the core ---- */

void fence_answer_core(struct host *host, uint32_t operation, uint8_t result, const char *text)
{
	host->post(host,
		   &(struct core_event){
			   .type = CORE_EVENT_FENCE_DONE,
			   .fence_done = {.operation = operation, .result = result, .text = text}});
}

static void core_ended(struct fencing *fencing, const struct fence_job *job, uint8_t result)
{
	if (job->end.ok)
		result = RESOURCE_RESULT_OK;
	else if (result != RESOURCE_RESULT_TIMEOUT)
		result = RESOURCE_RESULT_FAILED;
	fence_answer_core(fencing->host, job->core_operation, result, job->end.text);
	if (job->verb == FENCE_VERB_OFF)
		off_ended(fencing, job);
	else
		on_ended(fencing, job);
	fence_history_add(fencing, job);
}

static void core_order(struct fencing *fencing, const struct core_action *action)
{
	static const char postponed[] =
		"postponed, because the device may still have a repeated \"off\" in its queue";
	const struct fence_job job = {
		.kind = FENCE_JOB_CORE,
		.core_operation = action->fence.operation,
		.verb = action->fence.order == FENCE_ORDER_ON ? FENCE_VERB_ON : FENCE_VERB_OFF,
		.target = action->fence.target,
		.level = action->fence.level,
		.incarnation = incarnation_of(fencing->host, action->fence.target),
	};
	char text[FENCE_TEXT];
	int r;

	if (job.verb == FENCE_VERB_ON &&
	    ha_time_before(clock_boot(), fencing->targets[job.target].drained_at)) {
		plan_on(fencing, job.target, job.level, 0);
		(void)snprintf(fencing->targets[job.target].on_failure, FENCE_TEXT, "%s",
			       postponed);
		fence_answer_core(fencing->host, job.core_operation, RESOURCE_RESULT_FAILED,
				  postponed);
		return;
	}
	fence_check_stop(fencing);
	fencing->on_at[job.target] = HA_TIME_ZERO;
	for (struct fence_job *other = fencing->jobs; other; other = other->next)
		if ((other->kind == FENCE_JOB_HAND || other->kind == FENCE_JOB_LOOK) &&
		    other->target == job.target) {
			other->stale = true;
			proc_job_end(fencing->host->jobs, other->number);
		}
	r = fence_job_start(fencing, &job);
	if (r >= 0)
		return;
	(void)snprintf(text, sizeof text, "cannot start a process: %s", strerror(-r));
	fence_answer_core(fencing->host, action->fence.operation, RESOURCE_RESULT_FAILED, text);
}

void fencing_action(struct fencing *fencing, const struct core_action *action)
{
	if (fence_power_test_holds(fencing, action))
		return;
	if (action->type == CORE_ACTION_FENCE) {
		if (action->fence.order == FENCE_ORDER_LOOK)
			fencing_waits(fencing, action->fence.target);
		else
			core_order(fencing, action);
		return;
	}
	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind == FENCE_JOB_CORE && job->core_operation == action->fence.operation)
			proc_job_end(fencing->host->jobs, job->number);
}

/* ---- by hand ---- */

static void say_command(struct host *host, const struct fence_job *job, enum command_word word,
			const struct fence_end *end)
{
	struct event event = host_event(host, EVENT_FENCE_COMMAND);

	if (job->verb > FENCE_VERB_TEST || (job->verb == FENCE_VERB_TEST && word == COMMAND_BEGUN))
		return;
	event.node = job->target;
	event.arg[0] = job->verb;
	event.arg[1] = word;
	event.arg[2] = end ? end->took_us : 0;
	if (end)
		(void)snprintf(event.text, sizeof event.text, "%.95s", end->text);
	else
		(void)snprintf(event.text, sizeof event.text, "by user %u",
			       (unsigned int)job->order.uid);
	host->record(host, &event);
}

static bool looks_at_all(enum fence_verb verb)
{
	return verb == FENCE_VERB_TEST || verb == FENCE_VERB_STATUS;
}

/* All levels: off only if none is on, and one is off. */
static uint8_t join_power(uint8_t a, uint8_t b)
{
	if (a == FENCE_READ_ON || b == FENCE_READ_ON)
		return FENCE_READ_ON;
	return a == FENCE_READ_OFF || b == FENCE_READ_OFF ? FENCE_READ_OFF : FENCE_READ_UNKNOWN;
}

/* Never a level that is known to be wrong, and an unverified one only if none is trusted (X16). */
static bool may_cut(const struct fencing *fencing, uint8_t target, uint8_t level)
{
	enum fence_verification grade = fence_level_grade(fencing, target, level);
	unsigned int all = (1U << fencing->host->config->nodes[target].n_fence_levels) - 1;

	return fence_is_trusted(grade) ||
	       (grade == FENCE_UNVERIFIED && fence_unverified_levels(fencing, target) == all);
}

/* The first level from `level` on that an order may use. */
static uint8_t usable_level(const struct fencing *fencing, const struct fence_job *job,
			    uint8_t level)
{
	bool cuts = job->kind == FENCE_JOB_HAND && job->verb != FENCE_VERB_ON &&
		    !looks_at_all(job->verb);

	while (cuts && level < fencing->host->config->nodes[job->target].n_fence_levels &&
	       !may_cut(fencing, job->target, level))
		level++;
	return level;
}

/* Goes on with the next level, if the order needs one. False: the order ends with this level. */
static bool next_level(struct fencing *fencing, struct fence_job *job)
{
	struct fence_job next = {
		.kind = job->kind,
		.verb = job->verb,
		.target = job->target,
		.level = usable_level(fencing, job, (uint8_t)(job->level + 1)),
		.order = job->order,
		.began = job->began,
		.incarnation = job->incarnation,
		.all_ok = job->all_ok,
		.power = job->power,
	};

	if (job->stale || (job->end.ok && !looks_at_all(job->verb)) ||
	    next.level >= fencing->host->config->nodes[job->target].n_fence_levels)
		return false;
	memcpy(next.failure, job->failure, sizeof next.failure);
	return fence_job_start(fencing, &next) >= 0;
}

static void finish(struct fencing *fencing, struct fence_job *job)
{
	struct fence_end *end = &job->end;

	if (looks_at_all(job->verb)) {
		end->ok = job->all_ok;
		end->power = job->power;
		if (job->failure[0])
			memcpy(end->text, job->failure, sizeof end->text);
	}
	end->took_us = ha_time_since(clock_boot(), job->began);
	if (job->kind == FENCE_JOB_HAND)
		say_command(fencing->host, job,
			    !end->ok			  ? COMMAND_FAILED
			    : job->verb == FENCE_VERB_OFF ? COMMAND_CONFIRMED
							  : COMMAND_DONE,
			    end);
	if (job->order.end)
		job->order.end(end, job->order.userdata);
}

/* Tells the core that the target was off at some time after `since`, by its first level. */
static void prove(struct host *host, uint8_t target, uint64_t incarnation, ha_time since)
{
	const struct core_event event = {.type = CORE_EVENT_FENCED,
					 .fenced = {target, incarnation, since}};

	host->post(host, &event);
}

/* The node is to stay off (rule X12). An unverified level has switched, but proves nothing. */
static void switched_off_by_hand(struct fencing *fencing, struct fence_job *job)
{
	const struct core_event event = {
		.type = CORE_EVENT_FENCED,
		.fenced = {job->target, job->incarnation, job->began, true, job->level}};

	fencing->on_at[job->target] = HA_TIME_ZERO;
	if (!job->stale && fence_is_trusted(fence_level_grade(fencing, job->target, job->level))) {
		fencing->host->post(fencing->host, &event);
		fence_verify_confirmed(fencing, job->target, job->level, job->incarnation);
		return;
	}
	job->end.ok = false;
	job->end.power = FENCE_READ_UNKNOWN;
	(void)snprintf(job->end.text, sizeof job->end.text,
		       "the devices read off, but they are not verified. Check the machine, then "
		       "run: holdfast fence confirm %s",
		       names_node(fencing->host->config, job->target));
}

static void hand_ended(struct fencing *fencing, struct fence_job *job)
{
	if (job->kind == FENCE_JOB_HAND && job->verb == FENCE_VERB_OFF && job->end.ok)
		switched_off_by_hand(fencing, job);
	if (job->verb == FENCE_VERB_ON && job->end.ok)
		on_ended(fencing, job);
	if (job->verb == FENCE_VERB_TEST && !job->stale) { /* the status must not contradict it */
		fence_check_judge(fencing, job);
		fence_check_soon(fencing, job->target);
	}
	if (job->all_ok && !job->end.ok)
		memcpy(job->failure, job->end.text, sizeof job->failure);
	job->all_ok = job->all_ok && job->end.ok;
	job->power = join_power(job->power, job->end.power);
	if (!looks_at_all(job->verb))
		fence_history_add(fencing, job);
	if (!next_level(fencing, job))
		finish(fencing, job);
}

#define refuse(why, error, ...) say_why(why, FENCE_WHY, -(error), __VA_ARGS__)

static int begin(struct fencing *fencing, struct fence_job *job, char why[FENCE_WHY])
{
	ha_time now = clock_boot();
	int r;

	job->began = now;
	job->all_ok = true;
	job->incarnation = incarnation_of(fencing->host, job->target);
	fence_check_stop(fencing);
	r = fence_job_start(fencing, job);
	return r < 0 ? refuse(why, -r, "cannot start a process: %s", strerror(-r)) : 0;
}

int fencing_order(struct fencing *fencing, const struct fence_order_by_hand *order,
		  char why[FENCE_WHY])
{
	const char *name = names_node(fencing->host->config, order->target);
	struct fence_job job = {.kind = FENCE_JOB_HAND,
				.verb = order->verb,
				.target = order->target,
				.order = *order};
	int r;

	if (!name || order->verb >= FENCE_VERB_DIAG)
		return refuse(why, EINVAL, "there is no such node or command");
	if (order->target == fencing->host->self &&
	    (!looks_at_all(order->verb) || order->power_test))
		return refuse(why, EINVAL,
			      "%s is this node. Run the command on another node, or use 'holdfast "
			      "server shutdown' or 'reboot'",
			      name);
	if (fencing->host->config->nodes[order->target].n_fence_levels == 0)
		return refuse(why, ENODEV, "no fencing device is configured for %s", name);
	if (fence_job_find(fencing, order->target) ||
	    fence_power_test_switches(fencing, order->target))
		return refuse(why, EBUSY, "%s is already being fenced or checked", name);
	if (order->power_test)
		return fence_power_test_begin(fencing, order, why);
	job.level = usable_level(fencing, &job, 0);
	if (job.level == fencing->host->config->nodes[order->target].n_fence_levels)
		return refuse(
			why, ENODEV,
			"no fencing device of %s is trusted, and they could switch off another "
			"machine. Check: holdfast fence status %s",
			name, name);
	r = begin(fencing, &job, why);
	if (r >= 0)
		say_command(fencing->host, &job, COMMAND_BEGUN, NULL);
	return r;
}

static bool forget(struct fence_order_by_hand *order, const void *userdata)
{
	if (order->userdata != userdata)
		return false;
	order->step = NULL;
	order->end = NULL;
	order->userdata = NULL;
	return true;
}

bool fencing_forget(struct fencing *fencing, const void *userdata)
{
	bool found = forget(&fencing->power_test.order, userdata);

	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind != FENCE_JOB_SELF && forget(&job->order, userdata))
			found = true;
	return found;
}

int fencing_self(struct fencing *fencing, enum fence_verb verb,
		 void (*done)(const struct fence_end *end, void *userdata), void *userdata)
{
	const struct host *host = fencing->host;
	struct fence_job job = {.kind = FENCE_JOB_SELF,
				.verb = verb,
				.target = host->self,
				.order = {.end = done, .userdata = userdata}};
	char why[FENCE_WHY];

	if (host->config->nodes[host->self].n_fence_levels == 0)
		return -ENODEV;
	return begin(fencing, &job, why);
}

/* ---- while an order waits (rule X10a) ---- */

static void look(struct fencing *fencing, uint8_t target, enum fence_verb verb, bool early)
{
	const struct fence_job job = {
		.kind = FENCE_JOB_LOOK,
		.verb = verb,
		.target = target,
		.level = verb == FENCE_VERB_ON ? fencing->targets[target].on_level : 0,
		.early = early,
		.began = clock_boot(),
		.incarnation = incarnation_of(fencing->host, target)};
	int r;

	fence_check_stop(fencing);
	r = fence_job_start(fencing, &job);
	if (r < 0)
		log_warning("cannot start a process: %s", strerror(-r));
}

static bool can_look(const struct fencing *fencing, uint8_t target)
{
	const struct config *config = fencing->host->config;

	return config->nodes[target].n_fence_levels &&
	       !(config_storage_levels(config, target) & 1) &&
	       fence_is_trusted(fence_level_grade(fencing, target, 0)) &&
	       !fence_power_test_switches(fencing, target);
}

/* The target was read off, and is switched on again as after an order (X7b), but not at once: what
 * is taken over needs this node's processors now. */
static void conclude(struct fencing *fencing, uint8_t target, uint64_t incarnation, ha_time since)
{
	prove(fencing->host, target, incarnation, since);
	fence_verify_confirmed(fencing, target, 0, incarnation);
	if (fencing->host->config->fencing.off)
		return;
	if (!fencing->targets[target].on_failure[0])
		fencing->targets[target].on_tries = 0;
	plan_on(fencing, target, 0, ON_US);
}

void fencing_late(struct fencing *fencing, uint8_t target)
{
	struct fence_early *early = &fencing->early[target];
	ha_time now = clock_boot();

	if (!config_fence_tie(fencing->host->config) || !can_look(fencing, target) ||
	    fence_job_find(fencing, target) ||
	    (early->began.us && ha_time_since(now, early->began) < EARLY_APART_US))
		return;
	*early = (struct fence_early){.began = now};
	look(fencing, target, FENCE_VERB_STATUS, true);
}

/* An early reading that said off, and began after all that was heard of the target. */
static bool is_read_off(const struct fencing *fencing, uint8_t target)
{
	const struct fence_early *early = &fencing->early[target];
	ha_time now = clock_boot();
	struct core_peer_info info;

	core_peer_info(fencing->host->core, target, now, &info);
	return early->off && info.incarnation == early->incarnation &&
	       ha_time_since(now, early->began) <= info.silence_us;
}

void fencing_waits(struct fencing *fencing, uint8_t target)
{
	struct fence_job *job = fence_job_find(fencing, target);
	struct fence_early *early = &fencing->early[target];

	if (!can_look(fencing, target))
		return;
	if (job) {
		job->early = false; /* it counts when it ends */
	} else if (is_read_off(fencing, target)) {
		early->off = false; /* once: it may be on by the next time */
		conclude(fencing, target, early->incarnation, early->began);
	} else {
		look(fencing, target, FENCE_VERB_STATUS, false);
	}
}

static void say_on(struct fencing *fencing, uint8_t target, uint8_t level, int word,
		   const char *text)
{
	struct event event = host_event(fencing->host, EVENT_FENCE_ON);

	event.node = target;
	event.arg[0] = (uint64_t)word;
	event.arg[1] = level + 1U;
	(void)snprintf(event.text, sizeof event.text, "%.95s", text);
	fencing->host->record(fencing->host, &event);
}

/* Not in maintenance mode nor after an administrator's word, and not against a newer order. */
static bool may_switch_on(const struct fencing *fencing, uint8_t target, uint8_t level)
{
	const struct host *host = fencing->host;
	struct core_cluster_info cluster;
	struct core_fence_info info;

	core_cluster_info(host->core, clock_boot(), &cluster);
	core_fence_info(host->core, target, clock_boot(), &info);
	return level < host->config->nodes[target].n_fence_levels &&
	       !(config_storage_levels(host->config, target) & 1U << level) &&
	       cluster.intent.mode != CLUSTER_SUSPENDED && !info.confirmed_by_person &&
	       info.state != FENCE_RUNNING;
}

void fence_switch_on(struct fencing *fencing, uint8_t target)
{
	uint8_t level = fencing->targets[target].on_level;

	fencing->on_at[target] = HA_TIME_ZERO;
	if (!may_switch_on(fencing, target, level))
		return;
	say_on(fencing, target, level, SWITCHING_ON, "");
	look(fencing, target, FENCE_VERB_ON, false);
}

static bool order_waits(const struct fencing *fencing, uint8_t target)
{
	struct core_fence_info info;

	core_fence_info(fencing->host->core, target, clock_boot(), &info);
	return info.state == FENCE_DELAYED;
}

void fence_look_again(struct fencing *fencing, uint8_t target)
{
	fencing->look_at[target] = HA_TIME_ZERO;
	if (can_look(fencing, target) && order_waits(fencing, target))
		look(fencing, target, FENCE_VERB_STATUS, false);
}

static void look_ended(struct fencing *fencing, const struct fence_job *job)
{
	bool off = job->end.ok && job->end.power == FENCE_READ_OFF;

	if (job->stale)
		return;
	if (job->verb == FENCE_VERB_ON)
		on_ended(fencing, job);
	if (job->verb != FENCE_VERB_STATUS)
		say_on(fencing, job->target, job->level,
		       job->end.ok ? SWITCHED_ON : NOT_SWITCHED_ON, job->end.text);
	else if (off && job->early)
		fencing->early[job->target] =
			(struct fence_early){job->began, job->incarnation, true};
	else if (off)
		conclude(fencing, job->target, job->incarnation, job->began);
	else if (order_waits(fencing, job->target)) /* it may have lost its power just then */
		fencing->look_at[job->target] = ha_time_add(clock_boot(), AGAIN_US);
}

/* ---- ends ---- */

void fence_job_ended(struct fencing *fencing, struct fence_job *job, uint8_t result)
{
	switch (job->kind) {
	case FENCE_JOB_CORE:
		core_ended(fencing, job, result);
		break;
	case FENCE_JOB_CHECK:
		fence_check_ended(fencing, job);
		break;
	case FENCE_JOB_LOOK:
		look_ended(fencing, job);
		break;
	case FENCE_JOB_POWER_TEST:
		fence_power_test_job_ended(fencing, job);
		break;
	case FENCE_JOB_HAND:
	case FENCE_JOB_SELF:
	default:
		hand_ended(fencing, job);
		break;
	}
}
