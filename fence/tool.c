/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is done to a level, and what counts (rule X7a). Every doubt is "failed". */
#include "fence/tool.h"

#include "include/config_key.h"
#include "include/config_take.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/parse.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sysexits.h>

#define ARENA_SIZE (256U * 1024)
#define PAUSE_MS   500 /* between rounds of readings */

struct level {
	const struct fence_task *task;
	struct fence_work *work;
	struct fence_metadata *meta; /* of one unit at a time */
	struct fence_metadata_reading reading[FENCE_LEVEL_DEVICES_MAX];
	struct fence_end end;
	unsigned int identifies;		     /* units whose agents offer "identify" */
	uint64_t status_us[FENCE_LEVEL_DEVICES_MAX]; /* duration of the last check's "status" */
};

/* ---- words ---- */

static unsigned int all_units(const struct fence_work *work)
{
	return (1U << work->n) - 1;
}

/* Adds "device:plug: text" to the text of the result. */
static void add_text(struct level *level, size_t i, const char *text)
{
	const struct fence_unit *unit = &level->work->unit[i];
	char *at = level->end.text;
	size_t n = strlen(at);

	(void)snprintf(at + n, sizeof level->end.text - n, "%s%s%s%.32s: %s", n ? "; " : "",
		       unit->device->name, unit->plug ? ":" : "", unit->plug ? unit->plug : "",
		       text);
}

/* False, with the texts of those of the last step that are not ok. */
static bool failed(struct level *level, unsigned int mask, const char *step)
{
	struct fence_work *work = level->work;

	for (size_t i = 0; i < work->n; i++) {
		char text[FENCE_TEXT + 32];

		if (!(mask & 1U << i) || work->result[i].ok)
			continue;
		(void)snprintf(text, sizeof text, "%s: %s", step, work->result[i].text);
		add_text(level, i, text);
	}
	return false;
}

static bool refuse(struct level *level, size_t i, const char *text)
{
	add_text(level, i, text);
	return false;
}

/* ---- steps ---- */

static bool do_some(struct level *level, const char *action, unsigned int mask)
{
	const struct fence_action some = {.name = action, .extra = "", .mask = mask};

	return fence_work_run(level->work, &some) || failed(level, mask, action);
}

/* The units that cut off storage. */
static unsigned int storage_units(const struct fence_work *work)
{
	unsigned int mask = 0;

	for (size_t i = 0; i < work->n; i++)
		if (work->unit[i].device->cuts == FENCE_CUTS_STORAGE)
			mask |= 1U << i;
	return mask;
}

static unsigned int readable(const struct fence_work *work)
{
	unsigned int mask = 0;

	for (size_t i = 0; i < work->n; i++)
		if (work->unit[i].kind != FENCE_UNIT_SCRIPT)
			mask |= 1U << i;
	return mask;
}

static bool read_all(struct level *level)
{
	const struct fence_action status = {
		.name = "status", .extra = "", .mask = readable(level->work), .reads = true};

	return fence_work_run(level->work, &status);
}

/* What the last readings said: off only if all that can be read say so. */
static enum fence_power_word power_of(const struct fence_work *work)
{
	unsigned int mask = readable(work);
	enum fence_power_word all = mask ? FENCE_READ_OFF : FENCE_READ_UNKNOWN;

	for (size_t i = 0; i < work->n; i++) {
		if (!(mask & 1U << i))
			continue;
		if (work->result[i].power == FENCE_READ_ON)
			return FENCE_READ_ON;
		if (work->result[i].power == FENCE_READ_UNKNOWN)
			all = FENCE_READ_UNKNOWN;
	}
	return all;
}

/* Readings of all, in rounds: one in which all say off, all of it after the last order. */
static bool read_until_off(struct level *level, ha_time until)
{
	struct fence_work *work = level->work;
	/* by their newest answers: the last question may come too late */
	bool on[FENCE_LEVEL_DEVICES_MAX] = {false};

	for (;;) {
		bool answered = read_all(level);
		struct pollfd ended = {.fd = work->signals, .events = POLLIN};
		ha_time next = ha_time_add(clock_boot(), PAUSE_MS * USEC_PER_MSEC);

		level->end.power = power_of(work);
		for (size_t i = 0; i < work->n; i++)
			if (work->result[i].power != FENCE_READ_UNKNOWN)
				on[i] = work->result[i].power == FENCE_READ_ON;
		if (answered && level->end.power == FENCE_READ_OFF)
			return true;
		if (work->ended || !ha_time_before(next, until))
			break;
		work->ended = poll(&ended, 1, PAUSE_MS) > 0;
	}
	for (size_t i = 0; i < work->n; i++)
		if (on[i])
			add_text(level, i, "told to switch off, but still on");
	return failed(level, readable(work), "status");
}

/* The first unit with the agent of this one. */
static size_t same_agent(const struct fence_work *work, size_t i)
{
	size_t k = 0;

	while (strcmp(work->unit[k].path, work->unit[i].path) != 0)
		k++;
	return k;
}

/* Our agents switch power, so "off" does not wait for their metadata. A check reads them too. */
static bool needs_metadata(const struct level *level, size_t i)
{
	enum fence_unit_kind kind = level->work->unit[i].kind;

	return same_agent(level->work, i) == i &&
	       (kind == FENCE_UNIT_FOREIGN ||
		(kind == FENCE_UNIT_OWN && level->task->verb == FENCE_VERB_CHECK));
}

/* Notes what the metadata of unit i, which were read last, offer; returns why they refuse it. */
static const char *take_metadata(struct level *level, size_t i)
{
	const struct fence_unit *unit = &level->work->unit[i];

	if (unit->device->check_identity && fence_metadata_offers(level->meta, FENCE_META_IDENTIFY))
		level->identifies |= 1U << i;
	return fence_metadata_refusal(level->meta, unit->device, unit->plug);
}

/* Whether an agent switches power is in its metadata, which are read while it works. */
static void begin_asking(struct level *level)
{
	struct fence_work *work = level->work;

	for (size_t i = 0; i < work->n; i++)
		if (needs_metadata(level, i))
			fence_metadata_begin(&level->reading[i], work->unit[i].path,
					     ha_time_since(work->until, clock_boot()) + 1);
}

/* False, with the texts of those devices with the agent of unit i that it refuses. */
static bool judge_agent(struct level *level, size_t i)
{
	struct fence_work *work = level->work;
	bool ok = true;

	for (size_t k = i; k < work->n; k++) {
		const char *refusal = same_agent(work, k) == i ? take_metadata(level, k) : NULL;

		if (refusal)
			ok = refuse(level, k, refusal);
	}
	return ok;
}

/* Whether all foreign agents cut what their devices are configured to cut; in any doubt not.
 * `good`: the work has succeeded; if not, the result is false anyway. */
static bool cut_power(struct level *level, bool good)
{
	struct fence_work *work = level->work;
	bool ok = good;

	for (size_t i = 0; i < work->n; i++) {
		char why[FENCE_METADATA_WHY] = "";

		if (!needs_metadata(level, i))
			continue;
		if (!good)
			proc_watch_kill(&level->reading[i].process);
		if (fence_metadata_end(&level->reading[i], level->meta, why) < 0)
			ok = good ? refuse(level, i, why) : false;
		else if (good && !judge_agent(level, i))
			ok = false;
	}
	return ok;
}

static bool confirm_off(struct level *level)
{
	const struct fence_task *task = level->task;
	struct fence_work *work = level->work;
	ha_time until = ha_time_add(clock_boot(),
				    config_fence_level_us(task->config, task->target, task->level));

	if (!do_some(level, "off", all_units(work)))
		return false;
	/* Our agents have read "off" twice themselves; of several devices one may be on again. */
	if (work->n == 1 && work->unit[0].kind != FENCE_UNIT_FOREIGN) {
		level->end.power = FENCE_READ_OFF;
		return true;
	}
	if (!readable(work)) {
		level->end.power = FENCE_READ_OFF; /* their word is all there is */
		return true;
	}
	return read_until_off(level, ha_time_min(until, work->until));
}

static bool switch_off(struct level *level)
{
	begin_asking(level);
	if (!cut_power(level, confirm_off(level)))
		return false;
	if (storage_units(level->work) == all_units(level->work))
		add_text(level, 0, "cut off from its storage; the node itself runs on");
	return true;
}

/* Rule X14: a node gets its storage back by itself, and never its power. */
static bool switch_on(struct level *level)
{
	const struct fence_task *task = level->task;
	unsigned int storage = storage_units(level->work), all = all_units(level->work);

	if (!do_some(level, "on", task->self == task->target ? storage : all & ~storage))
		return false;
	level->end.power = FENCE_READ_ON;
	return true;
}

static bool look(struct level *level)
{
	bool ok = read_all(level);

	level->end.power = power_of(level->work);
	if (!readable(level->work))
		return refuse(level, 0, "a script cannot tell whether the power is on");
	return ok || failed(level, readable(level->work), "status");
}

/* Our own agents' `monitor` is their `status`, but the Redfish one also looks for ForceOff. */
static bool check(struct level *level)
{
	struct fence_work *work = level->work;
	struct fence_action monitor = {.name = "monitor", .extra = ""};

	for (size_t i = 0; i < work->n; i++)
		if (work->unit[i].kind != FENCE_UNIT_OWN ||
		    config_fence_agent_is(work->unit[i].device, "fence_holdfast_redfish"))
			monitor.mask |= 1U << i;
	if (monitor.mask && !fence_work_run(work, &monitor))
		return failed(level, monitor.mask, "monitor");
	if (readable(work) && !look(level))
		return false;
	for (size_t i = 0; i < work->n; i++)
		level->status_us[i] = readable(work) & 1U << i ? work->result[i].took_us : 0;
	return true;
}

static bool identify(struct level *level)
{
	const struct fence_action action = {
		.name = "identify", .extra = "", .mask = level->identifies, .identifies = true};

	return fence_work_run(level->work, &action) || failed(level, action.mask, action.name);
}

/*
 * Adds a failed step "timing" for each unit whose timeout is too short to confirm "off".
 * That takes up to four sessions, each as long as a "status": the agents of fence-agents read the
 * state, switch, and read it again, and then we read it. Ours need three.
 */
static bool check_timing(struct level *level)
{
	struct fence_work *work = level->work;
	bool ok = true;

	for (size_t i = 0; i < work->n; i++) {
		const struct fence_unit *unit = &work->unit[i];
		unsigned int sessions = unit->kind == FENCE_UNIT_OWN && work->n == 1 ? 3 : 4;
		uint64_t needed_us = sessions * level->status_us[i];
		struct fence_result *r = &work->result[i];

		if (needed_us <= unit->device->timeout_us)
			continue;
		*r = (struct fence_result){0};
		(void)snprintf(r->text, sizeof r->text,
			       "the timeout of %g s is too short: reading the power state took "
			       "%.1f s, so switching off needs about %.1f s. Set timeout = \"%us\"",
			       (double)unit->device->timeout_us / USEC_PER_SEC,
			       (double)level->status_us[i] / USEC_PER_SEC,
			       (double)needed_us / USEC_PER_SEC,
			       (unsigned int)(needed_us * 3 / 2 / USEC_PER_SEC + 1));
		fence_work_say(work, i, "timing");
		ok = refuse(level, i, r->text);
	}
	return ok;
}

/* Finds a device whose "off" would not count, in good time. */
static bool periodic_check(struct level *level)
{
	begin_asking(level);
	if (!cut_power(level, check(level)) || !identify(level))
		return false;
	/* The failed step marks the device, but the readings of a slow device are still true. */
	(void)check_timing(level);
	return true;
}

/* ---- what an agent offers ---- */

static bool ask(struct level *level, size_t i)
{
	struct fence_result *r = &level->work->result[i];
	char why[FENCE_METADATA_WHY] = "no memory";
	ha_time begin = clock_boot();
	int ret = fence_metadata_read(level->work->unit[i].path, level->meta, why);

	*r = (struct fence_result){.ok = ret >= 0, .took_us = ha_time_since(clock_boot(), begin)};
	fence_text_clean(why, ret < 0 ? strlen(why) : 0, &level->work->secrets, r->text,
			 sizeof r->text);
	if (ret >= 0)
		return true;
	fence_work_say(level->work, i, "metadata");
	return refuse(level, i, r->text);
}

struct found {
	struct level *level;
	size_t unit;
};

static void take_problem(const char *problem, void *userdata)
{
	struct found *found = userdata;
	struct fence_result *r = &found->level->work->result[found->unit];

	if (r->ok) /* the first one */
		(void)snprintf(r->text, sizeof r->text, "%s", problem);
	r->ok = false;
	add_text(found->level, found->unit, problem);
}

static bool test(struct level *level)
{
	struct fence_work *work = level->work;
	bool ok = true;

	for (size_t i = 0; i < work->n && !work->ended; i++) {
		struct found found = {level, i};
		const char *refusal;

		if (!ask(level, i)) {
			ok = false;
			continue;
		}
		refusal = take_metadata(level, i);
		if (refusal)
			take_problem(refusal, &found);
		level->task->check(level->meta, work->unit[i].device, work->unit[i].plug ? 2 : 0,
				   take_problem, &found);
		ok = ok && work->result[i].ok;
		fence_work_say(work, i, "metadata");
	}
	return ok && check(level) && identify(level) && check_timing(level);
}

/* reset and cycle of one device, as far as its agent has them: by its action, or by a reboot that
 * the device does by itself. False: it has neither. */
static bool one_action(struct level *level, enum fence_meta_action wanted, struct fence_action *ret)
{
	const struct fence_meta_param *method = fence_metadata_find(level->meta, "method");

	ret->mask = 1;
	ret->extra = "";
	ret->name = fence_verb_to_string(level->task->verb);
	if (fence_metadata_offers(level->meta, wanted))
		return true;
	/* Agents report a refused cycle as a success, so another node is cycled with readings. */
	if (wanted == FENCE_META_CYCLE && level->task->self != level->task->target)
		return false;
	if (wanted == FENCE_META_DIAG || !method ||
	    !fence_metadata_has_option(level->meta, method, "cycle") ||
	    !fence_metadata_offers(level->meta, FENCE_META_REBOOT))
		return false;
	ret->name = "reboot";
	ret->extra = "method=cycle\n";
	return true;
}

/* Off, and then on: all of them are off before anything is switched on. */
static bool off_and_on(struct level *level)
{
	if (level->task->self == level->task->target)
		return refuse(
			level, 0,
			"a node cannot switch itself on again: this needs a single device whose "
			"agent has the action reset, or a reboot with method=cycle");
	return switch_off(level) && switch_on(level);
}

static bool interrupt(struct level *level, enum fence_meta_action wanted)
{
	struct fence_action action;

	if (level->work->n > 1 && wanted == FENCE_META_DIAG)
		return refuse(level, 0, "diag takes a level of one device");
	if (level->work->n > 1)
		return off_and_on(level);
	if (!ask(level, 0))
		return false;
	if (one_action(level, wanted, &action)) {
		if (!fence_work_run(level->work, &action))
			return failed(level, 1, action.name);
		if (action.extra[0])
			add_text(level, 0, "the agent reports success, which was not confirmed");
		return true;
	}
	if (wanted == FENCE_META_DIAG)
		return refuse(level, 0, "its fence agent has no action diag");
	return off_and_on(level);
}

static bool carry_out(struct level *level)
{
	switch (level->task->verb) {
	case FENCE_VERB_OFF:
		return switch_off(level);
	case FENCE_VERB_ON:
		return switch_on(level);
	case FENCE_VERB_RESET:
		return interrupt(level, FENCE_META_RESET);
	case FENCE_VERB_CYCLE:
		return interrupt(level, FENCE_META_CYCLE);
	case FENCE_VERB_DIAG:
		return interrupt(level, FENCE_META_DIAG);
	case FENCE_VERB_TEST:
		return level->task->check && test(level);
	case FENCE_VERB_STATUS:
		return look(level);
	case FENCE_VERB_CHECK:
		return periodic_check(level);
	case FENCE_VERB_COUNT_:
	default:
		return false;
	}
}

/* ---- the whole ---- */

static bool prepare(struct level *level, bool inband)
{
	const struct fence_task *task = level->task;
	const struct fence_level_config *from =
		&task->config->nodes[task->target].fence[task->level];
	const struct fence_unit_for what = {.nodename = task->config->nodes[task->target].name,
					    .self = task->config->nodes[task->self].name,
					    .inband = inband};
	struct fence_work *work = level->work;
	bool ok = true;

	work->arena.used = 0;
	work->secrets.n = 0;
	work->n = config_fence_outlets(task->config, from, work->outlet);
	if (work->n == 0)
		return false; /* the check of the configuration has refused it */
	for (size_t i = 0; i < work->n; i++) {
		char why[SECRET_WHY] = "";
		int r;

		work->unit[i] = (struct fence_unit){
			.device = work->outlet[i].device,
			.plug = work->outlet[i].plug[0] ? work->outlet[i].plug : NULL,
		};
		r = fence_unit_prepare(&work->unit[i], &what, &work->arena, &work->secrets, why);
		if (r >= 0)
			continue;
		ok = false;
		work->result[i] = (struct fence_result){0};
		fence_text_clean(why, strlen(why), &work->secrets, work->result[i].text,
				 sizeof work->result[i].text);
		fence_work_say(work, i, "prepare");
		add_text(level, i, work->result[i].text);
	}
	return ok;
}

/* This server's own BMC is there without a network, too. */
static bool own_bmc(struct level *level)
{
	const struct fence_task *task = level->task;

	return task->self == task->target && level->work->n == 1 &&
	       fence_unit_has_inband(&level->work->unit[0]) && access("/dev/ipmi0", F_OK) == 0;
}

static bool run(struct level *level)
{
	const struct fence_task *task = level->task;

	if (!prepare(level, false))
		return false;
	if (own_bmc(level) && prepare(level, true)) {
		if (carry_out(level))
			return true;
		if (level->work->ended || !prepare(level, false))
			return false;
		level->work->until =
			ha_time_add(clock_boot(), fence_verb_limit_us(task->config, task->target,
								      task->level, task->verb));
	}
	return carry_out(level);
}

static int open_signals(void)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGHUP);
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int work_through(const struct fence_task *task, struct fence_work *work)
{
	_cleanup_free_ struct fence_metadata *meta = calloc(1, sizeof *meta);
	struct level level = {.task = task, .work = work, .meta = meta};
	ha_time begin = clock_boot();
	bool ok;

	work->out = task->out;
	work->patience = task->verb == FENCE_VERB_TEST ? FENCE_TEST_PATIENCE : 1;
	work->until = ha_time_add(
		begin, fence_verb_limit_us(task->config, task->target, task->level, task->verb));
	work->signals = open_signals();
	ok = meta && work->signals >= 0 && run(&level);
	if (work->ended)
		(void)snprintf(level.end.text, sizeof level.end.text, "was stopped");
	proc_kill_tree(getpid());
	level.end.took_us = ha_time_since(clock_boot(), begin);
	if (!ok && task->verb == FENCE_VERB_OFF && level.end.power == FENCE_READ_OFF)
		level.end.power = FENCE_READ_UNKNOWN;
	fence_work_end(work,
		       !ok			      ? "failed"
		       : task->verb == FENCE_VERB_OFF ? "confirmed"
						      : "done",
		       &level.end);
	if (work->signals >= 0)
		(void)close(work->signals);
	return ok ? EXIT_SUCCESS : EXIT_FAILURE;
}

int fence_tool_do(const struct fence_task *task)
{
	struct secret_arena arena = {0}, secrets = {0};
	int r, code = EXIT_FAILURE;

	secret_guard_process();
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	/* What agents print may have secrets in it: the whole of it is where those are. */
	r = secret_arena_open(&arena, sizeof(struct fence_work));
	if (r >= 0)
		r = secret_arena_open(&secrets, ARENA_SIZE);
	if (r >= 0) {
		struct fence_work *work = (struct fence_work *)(void *)arena.data;

		work->arena = secrets;
		code = work_through(task, work);
	} else {
		log_err("no memory: %s", strerror(-r));
	}
	secret_arena_close(&secrets);
	secret_arena_close(&arena);
	return code;
}

/* ---- command line ---- */

/* As agent/fence/job.c writes it. */
enum { CONFIG = 2, SELF = 4, TARGET, LEVEL, ORDER, ARGUMENTS };

static int find(const char *what, const char *name, int index)
{
	if (index < 0)
		log_err("there is no %s \"%s\"", what, name);
	return index;
}

static int make_task(char **argv, const struct config *config, struct fence_task *task)
{
	int self = find("node", argv[SELF], config_find_node(config, argv[SELF]));
	int target = find("node", argv[TARGET], config_find_node(config, argv[TARGET]));
	int verb = find("order", argv[ORDER], fence_verb_from_string(argv[ORDER]));
	uint64_t level;

	if (self < 0 || target < 0 || verb < 0)
		return -EINVAL;
	if (parse_u64(argv[LEVEL], 1, config->nodes[target].n_fence_levels, &level) < 0) {
		log_err("node %s has no level %s of fencing devices", argv[TARGET], argv[LEVEL]);
		return -EINVAL;
	}
	task->config = config;
	task->self = (uint8_t)self;
	task->target = (uint8_t)target;
	task->level = (uint8_t)(level - 1);
	task->verb = (enum fence_verb)verb;
	task->out = STDOUT_FILENO;
	return 0;
}

int fence_tool_run(int argc, char **argv, fence_metadata_check_fn *check_fn)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	struct config *config = NULL;
	char why[CONFIG_BRIEF_SIZE];
	struct fence_task task = {.check = check_fn};
	int r, code = EX_USAGE;

	if (!report || argc != ARGUMENTS || strcmp(argv[1], "--config") != 0 ||
	    strcmp(argv[3], "--node") != 0)
		return EX_USAGE;
	r = config_text_load(argv[CONFIG], &text, &(mode_t){0}, report);
	if (r >= 0) /* the text in force, so it has been checked */
		r = config_take_text(text, &config, report);
	if (r < 0) {
		log_err("%s: %s", argv[CONFIG], config_report_brief(report, why));
		return EX_CONFIG;
	}
	if (make_task(argv, config, &task) >= 0)
		code = fence_tool_do(&task);
	(void)config_free(config);
	return code;
}

int fence_tool_main(int argc, char **argv)
{
	return fence_tool_run(argc, argv, NULL);
}
