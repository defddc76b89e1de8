/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node's part in a change of the configuration (apply.h has the picture), in three parts:
 *
 *   1. What a new one costs (rules C4, J7 to J9): whether this process can take it, or only its
 *      successor, or none while the cluster runs. config_stops.c says what has to stop first.
 *   2. Its life: it is checked and kept, told to the core as ready, agreed on, and, once
 *      agent/swap.c has put it in force, written to the file. People may change that by hand.
 *   3. The methods that bring it, from ConfigReserve to ConfigCommit. Begin to read there.
 */
#include "agent/api/internal.h"

#include "agent/files/files.h"
#include "include/config_key.h"
#include "include/config_take.h"
#include "include/copies.h"
#include "include/deciders.h"
#include "include/disk_audit.h"
#include "include/net.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#define MANAGED_BEGIN	 "managed = {" /* of what agents write */
#define DISK_LIMIT_US	 (30 * USEC_PER_SEC)
#define APPLY_AGAIN_US	 (USEC_PER_SEC)
#define INSTALL_AGAIN_US (30 * USEC_PER_SEC)
#define CALM_US		 (500 * USEC_PER_MSEC) /* an editor writes more than once */
#define ANSWER_GRACE_US	 (500 * USEC_PER_MSEC)
#define CHECK_US	 (30 * USEC_PER_SEC)
#define GET_PART	 (32 * 1024)

/* ---- which process can take it ---- */

/* core_regroups() of `config`. */
static int apply_regroups(const struct host *host, const struct config *config)
{
	_cleanup_free_ struct core_config *next = calloc(1, sizeof *next);

	if (!next)
		return -ENOMEM;
	config_to_core(config, host->self, next);
	return core_regroups(host->core, next);
}

/* The nodes that `config` removes. */
static node_mask apply_removes(const struct host *host, const struct config *config)
{
	const struct config *from = host->config;
	node_mask mask = 0;

	for (uint8_t n = 0; n < from->n_nodes && n < config->n_nodes; n++)
		mask |= !from->nodes[n].removed && config->nodes[n].removed ? node_bit(n) : 0;
	return mask;
}

/* The cluster service has stopped here; this agent runs. */
static bool apply_has_stopped(const struct host *host)
{
	struct core_self_info self = {0};

	if (host->core)
		core_self_info(host->core, clock_boot(), &self);
	return self.mode == NODE_MODE_STOPPED;
}

/* Rule J8. Who has just stopped is still in the view for a moment. */
static bool may_still_run(const struct host *host, node_mask removed)
{
	struct core_peer_info info;
	unsigned int n;

	node_mask_for_each (n, removed) {
		core_peer_info(host->core, (uint8_t)n, clock_boot(), &info);
		if (info.state != PEER_LEFT && info.proof == PROOF_NOT_CONFIRMED)
			return true;
	}
	return false;
}

/* Rule J9: a node outside the view is not known to be off. That its lease ended is not enough. */
static bool is_any_on(const struct host *host)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_self_info(host->core, clock_boot(), &self);
	for (uint8_t n = 0; self.view.epoch && n < host->config->n_nodes; n++) {
		if (node_mask_has(self.view.members, n) || host->config->nodes[n].removed)
			continue;
		core_peer_info(host->core, n, clock_boot(), &info);
		if (!proof_is_off(info.proof))
			return true;
	}
	return false;
}

/* Why `takeover` cannot change while groups run (rule J9). */
static const char *no_takeover(const struct config *from, const struct config *to)
{
	for (uint8_t n = 0; from->takeover == TAKEOVER_FENCE && n < from->n_nodes; n++)
		if (n < to->n_nodes && from->nodes[n].n_fence_levels &&
		    !to->nodes[n].n_fence_levels)
			return "takeover can change while groups run if the nodes keep their "
			       "fencing devices. Remove these with another holdfast config apply";
	return "takeover can change while groups run, but not together with nodes or votes";
}

/* Why a successor cannot take other nodes, votes, links or takeover while groups run; NULL: it can.
 */
static const char *no_successor(const struct apply *a, const struct config *config)
{
	int r;

	if (!a->host->core)
		return NULL; /* said when it begins */
	if (apply_has_stopped(a->host))
		return "";
	if (host_restart_obstacle(a->host))
		return host_restart_obstacle(a->host);
	if (!a->lasts)
		return "groups would stop: kernel support does not protect all floating IPs here";
	r = apply_regroups(a->host, config);
	if (r == -EBUSY)
		return "the nodes that are up now would not have a majority of the votes";
	if (r == -EADDRINUSE)
		return may_still_run(a->host, apply_removes(a->host, config)) ? APPLY_MAY_STILL_RUN
									      : NULL;
	if (r < 0 && config->takeover != a->host->config->takeover)
		return no_takeover(a->host->config, config);
	if (config->takeover != a->host->config->takeover && is_any_on(a->host))
		return "a node cannot be reached, and may still have power. Start it; or, if it "
		       "is off: "
		       "holdfast fence confirm NODE";
	return r < 0 ? "this cannot change while groups run. One vote or node at a time can, but "
		       "not if one node alone is the majority"
		     : NULL;
}

/* Sets pending_reasons, and who can take what is pending. */
static int apply_judge(struct apply *a, const struct config *config)
{
	_cleanup_free_ char *all = config_restart_reasons(a->host->config, config, false);
	_cleanup_free_ char *hard = config_restart_reasons(a->host->config, config, true);
	const char *why = all && *all && hard && !*hard ? no_successor(a, config) : "";

	a->pending_removes_us = node_mask_has(apply_removes(a->host, config), a->host->self);
	if (a->pending_removes_us) { /* it is written here, and that was all (J8) */
		a->pending_reasons = strdup("");
		return a->pending_reasons ? 0 : -ENOMEM;
	}

	if (!all || !hard)
		return -ENOMEM;
	a->pending_successor = *all && !why;
	a->pending_restart = *all && why;
	if (!a->pending_restart)
		a->pending_reasons = strdup("");
	else if (asprintf(&a->pending_reasons, "%s%s%s", all, why, *why ? "\n" : "") < 0)
		a->pending_reasons = NULL;
	return a->pending_reasons ? 0 : -ENOMEM;
}

/* ---- what went wrong ---- */

/* Shown in the status for as long as it holds; an event once for each generation and reason. */
void apply_problem(struct apply *a, uint64_t generation, uint64_t hash, const char *why)
{
	bool same = a->problem_said == generation && strcmp(a->problem, why) == 0;

	(void)snprintf(a->problem, sizeof a->problem, "%s", why);
	if (same)
		return;
	a->problem_said = generation;
	host_say(a->host,
		 hash == a->host->config->hash ? EVENT_CONFIG_UNWRITTEN : EVENT_CONFIG_FAILED,
		 generation, hash, why);
}

static void clear_problem(struct apply *a)
{
	a->problem[0] = '\0';
	a->problem_said = 0;
}

/* ---- what is pending ---- */

static void drop_pending(struct apply *a)
{
	a->pending = config_free(a->pending);
	free(TAKE_PTR(a->pending_text));
	free(TAKE_PTR(a->pending_reasons));
	a->pending_successor = a->pending_removes_us = a->handing_on = a->given_up = false;
	a->pending_until = HA_TIME_NEVER;
	a->state = APPLY_NONE;
	a->kept = NULL;
	a->due = false;
}

static void tell_none(struct host *host)
{
	host->post(host, &(struct core_event){.type = CORE_EVENT_CONFIG_READY});
}

static void tell_ready(struct apply *a)
{
	struct core_event event = {.type = CORE_EVENT_CONFIG_READY};
	int r = apply_regroups(a->host, a->pending);

	if ((r < 0 && r != -EADDRINUSE) || a->pending_removes_us)
		return; /* told when it can be */
	event.config_ready.hash = a->pending->hash;
	event.config_ready.given_up = a->given_up;
	event.config_ready.regroups = r || a->pending_successor; /* one after the other */
	event.config_ready.fences = a->host->config->takeover != a->pending->takeover;
	event.config_ready.removes = apply_removes(a->host, a->pending);
	a->host->post(a->host, &event);
}

static void ignore(void *, bool ok, const char *answer, size_t)
{
	if (!ok)
		log_warning("%s", answer);
}

/* The cluster has agreed on what is pending: it cannot be forgotten any more. */
static bool apply_agreed(const struct apply *a)
{
	struct core_cluster_info info;

	if (!a->pending || !a->host->core)
		return false;
	core_cluster_info(a->host->core, clock_boot(), &info);
	return info.intent.config_hash == a->pending->hash &&
	       info.intent.config_hash != a->host->config->hash;
}

static bool is_told(const struct apply *a)
{
	return a->state == APPLY_READY && !a->pending_restart &&
	       a->pending->hash != a->host->config->hash;
}

static void remove_kept(struct apply *a)
{
	const struct files_job job = {
		.lane = FILES_DISK,
		.limit_us = DISK_LIMIT_US,
		.args = {"forget", a->host->config->state_directory},
		.done = ignore,
		.userdata = a,
	};
	int r = files_run(a->files, &job);

	if (r < 0)
		log_warning("cannot remove " CONFIG_PENDING ": %s", strerror(-r));
}

void apply_forget(struct apply *a)
{
	apply_kept_fn kept = a->kept;

	if (a->state == APPLY_NONE)
		return;
	drop_pending(a);
	tell_none(a->host);
	remove_kept(a);
	if (kept)
		kept(a->kept_userdata, false, "it was dropped meanwhile");
}

/* Whoever wanted it applied has gone, perhaps with the word that the cluster agrees on it: it is
 * kept, but not agreed on any more (rule C7). */
static void apply_give_up(struct apply *a)
{
	if (a->state == APPLY_NONE || a->given_up)
		return;
	a->given_up = true;
	if (is_told(a))
		tell_ready(a);
}

/* ---- preparing ---- */

static void check_interface(const struct apply *a, const struct config *config, uint16_t index,
			    struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct group_config *g = &config->groups[r->group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == a->host->self && r->fip && r->fip->interface[0] &&
		    !net_has_interface(a->net, r->fip->interface))
			config_report_error(report, r->line,
					    "resource \"%s\": there is no interface \"%s\" on this "
					    "server",
					    r->name, r->fip->interface);
}

/* Counts as an error of the new text: what this node does not have. */
static void check_here(const struct apply *a, const struct config *config,
		       struct config_report *report)
{
	const struct host *host = a->host;
	const char *self = host->config->nodes[host->self].name;
	int n = config_find_node(config, self);

	if (n < 0 && config_find_place(config, self) >= 0) {
		if (!apply_has_stopped(host))
			config_report_error(report, 0,
					    "it removes node %s, which runs. Use: holdfast node "
					    "remove %s",
					    self, self);
		return;
	}
	if (n < 0) {
		config_report_error(
			report, 0,
			"nodes: \"%s\" is missing. To remove it: holdfast node remove %s. "
			"To rename it: remove it, and add it by its new name",
			self, self);
		return;
	}
	config_check_own_watchdog(config, host->config, report);
	config_check_storage(host->config, config, host->self, report);
	for (uint16_t i = 0; n == host->self && i < config->n_resources; i++)
		check_interface(a, config, i, report);
}

#define OWN_PATHS                                                                   \
	"# Written by 'holdfast config apply': the paths and the watchdog of this " \
	"node\n"                                                                    \
	"# were kept, the rest is as in the file that was applied.\n"

/* The text as this node keeps it: with other paths than the distributed one it has to be written
 * anew. */
static char *own_text(struct config *config, const struct config *own, const char *text)
{
	_cleanup_free_ char *printed = NULL;
	char *ret = NULL;
	int changed = config_keep_own(config, own);

	if (changed < 0)
		return NULL;
	if (changed == 0)
		return strdup(text);
	printed = config_print_file(config);
	if (!printed || asprintf(&ret, "%s%s", OWN_PATHS, printed) < 0)
		return NULL;
	return ret;
}

static void on_kept(void *userdata, bool ok, const char *answer, size_t)
{
	struct apply *a = userdata;
	apply_kept_fn kept = a->kept;

	a->keeps--;
	if (a->state != APPLY_KEEPING || a->keeps > 0)
		return; /* of one that was forgotten meanwhile */
	a->kept = NULL;
	if (ok) {
		a->state = APPLY_READY;
		if (is_told(a))
			tell_ready(a);
	} else {
		drop_pending(a);
	}
	kept(a->kept_userdata, ok, answer);
}

/* Only what agents write is new. False without memory to know it. */
static bool is_by_people_same(const char *a, const char *b)
{
	_cleanup_free_ char *one = config_join(a, MANAGED_BEGIN);
	_cleanup_free_ char *other = config_join(b, MANAGED_BEGIN);

	return one && other && strcmp(one, other) == 0;
}

static int keep(struct apply *a)
{
	const struct config *in_force = a->host->config;
	char disks[DISK_AUDIT_LIST_SIZE] = "", deciders[12 + sizeof disks], generation[24];
	struct files_job job = {
		.lane = FILES_DISK,
		.limit_us = DISK_LIMIT_US,
		.args = {"keep", a->host->config->state_directory, deciders},
		.text = a->pending_text,
		.n = strlen(a->pending_text),
		.done = on_kept,
		.userdata = a,
	};
	_cleanup_free_ char *texts = NULL;
	int r;

	/* A node that catches up cannot refuse, and must not wait for its storage. */
	if (!apply_agreed(a))
		disk_audit_list_changes(in_force, a->pending, in_force->nodes[a->host->self].name,
					disks);
	(void)snprintf(deciders, sizeof deciders, "%u%s", config_new_deciders(in_force, a->pending),
		       disks);
	if (a->former && !is_by_people_same(a->text, a->pending_text)) { /* it may be an old copy */
		(void)snprintf(generation, sizeof generation, "%" PRIu64, a->generation);
		r = asprintf(&texts, "%s%c%s%c%s", a->pending_text, '\0', a->text, '\0', a->former);
		if (r < 0)
			return -ENOMEM;
		job.args[3] = generation;
		job.text = texts;
		job.n = (size_t)r;
	}
	r = files_run(a->files, &job);
	if (r >= 0)
		a->keeps++;
	return r;
}

/* Loads `text`, checks it against this node, and makes it apply->pending. -EINVAL: `report` says
 * why not. */
static int take_text(struct apply *a, const char *text, struct config_report *report)
{
	struct config *config = NULL;
	int r = config_take_text(text, &config, report);

	if (r < 0)
		return r;
	check_here(a, config, report);
	config_report_sort(report);
	if (report->errors) {
		(void)config_free(config);
		return -EINVAL;
	}
	drop_pending(a);
	a->pending = config;
	a->pending_text = own_text(config, a->host->config, text);
	if (!a->pending_text || apply_judge(a, config) < 0) {
		drop_pending(a);
		return -ENOMEM;
	}
	return 0;
}

int apply_prepare(struct apply *a, const char *text, struct config_report *report,
		  apply_kept_fn kept, void *userdata)
{
	bool told = a->state == APPLY_READY;
	int r;

	memset(report, 0, sizeof *report);
	if (a->state == APPLY_KEEPING || a->due || apply_agreed(a))
		return -EBUSY;
	r = take_text(a, text, report);
	if (r < 0)
		return r;
	if (told)
		tell_none(a->host); /* until the new one is on disk */
	a->state = APPLY_KEEPING;
	a->kept = kept;
	a->kept_userdata = userdata;
	a->pending_until = ha_time_add(clock_boot(), APPLY_PENDING_US);
	r = keep(a);
	if (r < 0)
		drop_pending(a);
	return r;
}

/* ---- writing the file ---- */

static void on_installed(void *userdata, bool ok, const char *answer, size_t)
{
	struct apply *a = userdata;

	a->installing = false;
	if (a->installed) {
		apply_kept_fn installed = TAKE_PTR(a->installed);

		installed(a->installed_userdata, ok, answer);
		return;
	}
	if (ok) {
		log_notice("the new configuration is in %s, the old one in %s.previous", a->path,
			   a->path);
		if (!a->install_due)
			clear_problem(a);
		return;
	}
	/* It is in force all the same, and after a restart it is applied again. */
	apply_problem(a, a->generation, a->host->config->hash, answer);
	a->install_due = true;
	a->install_at = ha_time_add(clock_boot(), INSTALL_AGAIN_US);
}

static int install(struct apply *a, const char *text, uint64_t generation, uint64_t hash)
{
	char numbers[3][24];
	const struct files_job job = {
		.lane = FILES_DISK,
		.limit_us = DISK_LIMIT_US,
		.args = {a->install_managed ? "change" : "install",
			 a->host->config->state_directory, a->path, numbers[0], numbers[1],
			 numbers[2]},
		.text = text,
		.n = strlen(text),
		.done = on_installed,
		.userdata = a,
	};

	(void)snprintf(numbers[0], sizeof numbers[0], "%" PRIu64, generation);
	(void)snprintf(numbers[1], sizeof numbers[1], "%016" PRIx64, hash);
	(void)snprintf(numbers[2], sizeof numbers[2], "%" PRIu64, a->install_wall_us);
	return files_run(a->files, &job);
}

static void write_file(struct apply *a, ha_time now)
{
	int r;

	if (!a->install_due || a->installing)
		return;
	r = install(a, a->text, a->generation, a->host->config->hash);
	if (r < 0) {
		a->install_at = ha_time_add(now, INSTALL_AGAIN_US);
		return;
	}
	a->install_due = false;
	a->installing = true;
}

/* Writes what is pending to the file; `installed` follows. */
static int apply_install(struct apply *a, uint64_t generation, apply_kept_fn installed,
			 void *userdata)
{
	int r;

	if (a->state != APPLY_READY)
		return -ENOENT;
	if (a->installing)
		return -EBUSY;
	a->install_wall_us = clock_wall_us();
	a->install_managed = false;
	r = install(a, a->pending_text, generation, a->pending->hash);
	if (r < 0)
		return r;
	a->installing = true;
	a->installed = installed;
	a->installed_userdata = userdata;
	return 0;
}

/* ---- the cluster has agreed ---- */

void apply_action(struct apply *a, const struct core_action *action)
{
	if (a->state != APPLY_READY || a->pending->hash != action->config.hash) {
		apply_problem(a, action->config.generation, action->config.hash,
			      "the new configuration is missing on this node");
		return; /* it is fetched, like by a node that was away */
	}
	a->due = true;
	a->due_generation = action->config.generation;
	a->due_hash = action->config.hash;
	a->due_at = HA_TIME_ZERO;
}

bool apply_is_due(const struct apply *a, ha_time now)
{
	return a->due && ha_time_reached(a->due_at, now);
}

static void on_handed_on(void *userdata, bool ok, const char *answer)
{
	struct apply *a = userdata;

	a->handing_on = ok;
	a->due_at = HA_TIME_ZERO;
	if (!ok)
		apply_failed(a, clock_boot(), answer);
}

bool apply_hand_on(struct apply *a, ha_time now)
{
	if (a->handing_on)
		return true;
	a->due_at = HA_TIME_NEVER;
	if (apply_install(a, a->due_generation, on_handed_on, a) < 0)
		a->due_at = ha_time_add(now, APPLY_AGAIN_US);
	return false;
}

void apply_done(struct apply *a, ha_time now)
{
	uint64_t generation = a->due_generation;

	a->install_managed = is_by_people_same(a->text, a->pending_text);

	free(a->former);
	a->former = a->text;
	a->host->text = a->text = TAKE_PTR(a->pending_text);
	a->generation = a->generation_max = generation;
	drop_pending(a);
	clear_problem(a);
	host_say(a->host, EVENT_CONFIG_APPLIED, generation, a->host->config->hash, "");
	a->install_wall_us = a->wall_us = clock_wall_us();
	a->install_due = true;
	write_file(a, now);
}

void apply_failed(struct apply *a, ha_time now, const char *why)
{
	apply_problem(a, a->due_generation, a->due_hash, why);
	a->due_at = ha_time_add(now, APPLY_AGAIN_US);
}

static void on_removed(void *userdata, bool ok, const char *why)
{
	struct apply *a = userdata;

	if (ok)
		a->again_at = HA_TIME_ZERO;
	else
		log_err("this node was removed, but its configuration file cannot say so: %s", why);
}

/* A removed node ends only when the cluster has agreed: until then it can be started again. The
 * configuration without it is written, and the next process says so and ends (rule J8). */
static void end_removed(struct apply *a, ha_time now)
{
	struct core_cluster_info info;

	if (!a->pending_removes_us || a->state != APPLY_READY || !apply_agreed(a))
		return;
	core_cluster_info(a->host->core, now, &info);
	if (apply_install(a, info.intent.config_generation, on_removed, a) >= 0)
		a->pending_removes_us = false; /* once */
}

/* ---- a file that people have changed by hand, and that is not in force (rule C9) ---- */

static void on_compared(void *userdata, bool ok, const char *answer, size_t)
{
	struct apply *a = userdata;

	if (!ok || files_parse_hash(answer, &a->file_hash) < 0)
		a->file_hash = 0;
	a->edited = a->file_hash != a->host->config->hash && !a->install_due && !a->installing;
}

/* Compares the file by what it says, not by its bytes: a changed comment changes nothing. */
static void look_at_file(struct apply *a, ha_time now)
{
	const struct files_job job = {
		.lane = FILES_DISK,
		.limit_us = DISK_LIMIT_US,
		.args = {"hash", a->path},
		.text = a->text,
		.n = strlen(a->text),
		.done = on_compared,
		.userdata = a,
	};

	if (!ha_time_reached(a->look_at, now))
		return;
	a->look_at = HA_TIME_NEVER;
	if (files_run(a->files, &job) < 0)
		a->look_at = ha_time_add(now, DISK_LIMIT_US);
}

static int on_change(sd_event_source *, const struct inotify_event *event, void *userdata)
{
	struct apply *a = userdata;

	if (event->len == 0 || strcmp(event->name, strrchr(a->path, '/') + 1) != 0)
		return 0;
	a->look_at = ha_time_add(clock_boot(), CALM_US);
	a->host->turn(a->host);
	return 0;
}

/* If the file cannot be watched, nobody is warned of changes by hand, and that is all. */
static void watch_file(struct apply *a)
{
	char folder[PATH_MAX];
	int r;

	(void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(a->path, '/') - a->path),
		       a->path);
	r = sd_event_add_inotify(a->host->event, &a->watch, *folder ? folder : "/",
				 IN_CLOSE_WRITE | IN_MOVED_TO, on_change, a);
	if (r < 0)
		log_warning("cannot watch %s: %s", a->path, strerror(-r));
}

/* ---- time ---- */

ha_time apply_deadline(const struct apply *a)
{
	ha_time at = a->fetching ? HA_TIME_NEVER : a->fetch_at;

	at = ha_time_min(ha_time_min(at, a->again_at), a->look_at);
	if (a->state == APPLY_READY)
		at = ha_time_min(at, a->pending_until);
	if (a->due)
		at = ha_time_min(at, a->due_at);
	if (a->install_due && !a->installing)
		at = ha_time_min(at, a->install_at);
	return at;
}

bool apply_dispatch(struct apply *a, ha_time now)
{
	if (a->state == APPLY_READY && ha_time_reached(a->pending_until, now)) {
		if (apply_agreed(a)) {
			a->pending_until = ha_time_add(now, APPLY_PENDING_US);
		} else {
			log_notice("discarding a new configuration that was never applied");
			apply_forget(a);
		}
	}
	if (ha_time_reached(a->install_at, now))
		write_file(a, now);
	look_at_file(a, now);
	apply_look_for_newer(a, now);
	end_removed(a, now);
	return ha_time_reached(a->again_at, now);
}

/* ---- life cycle ---- */

/* What was ready when the last agent ended: the cluster may have agreed on it since. */
static int load_pending(struct apply *a)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	int r;

	if (!report)
		return -ENOMEM;
	if (snprintf(path, sizeof path, "%s/" CONFIG_PENDING, a->host->config->state_directory) >=
	    (int)sizeof path)
		return 0;
	if (access(path, F_OK) < 0)
		return 0;
	r = config_text_load(path, &text, &(mode_t){0}, report);
	if (r >= 0)
		r = files_check_now(path, text, report);
	if (r >= 0)
		r = take_text(a, text, report);
	if (r == -ENOMEM || r == -ENOEXEC)
		return r;
	if (r < 0 || a->pending->hash == a->host->config->hash || a->pending_restart) {
		drop_pending(a);
		(void)unlink(path); /* of no use, and replaced by the next one anyway */
		return 0;
	}
	a->state = APPLY_READY;
	a->given_up = true;
	a->pending_until = ha_time_add(clock_boot(), APPLY_PENDING_US);
	return 0;
}

static int find_path(const char *given, char path[PATH_MAX])
{
	char folder[PATH_MAX / 2];

	if (given[0] == '/')
		return snprintf(path, PATH_MAX, "%s", given) >= PATH_MAX ? -ENAMETOOLONG : 0;
	if (!getcwd(folder, sizeof folder))
		return -errno;
	return snprintf(path, PATH_MAX, "%s/%s", folder, given) >= PATH_MAX ? -ENAMETOOLONG : 0;
}

/* Without a time of its own (some images have none) the file counts as written now. */
static uint64_t written_wall_us(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0 || st.st_mtim.tv_sec <= 0)
		return clock_wall_us();
	return (uint64_t)st.st_mtim.tv_sec * USEC_PER_SEC + (uint64_t)st.st_mtim.tv_nsec / 1000;
}

/* What is known of the configuration that the agent starts with. */
static void look_back(struct apply *a)
{
	struct config_applied last;
	int r = files_read_applied(a->host->config->state_directory, &last);

	a->wall_us = written_wall_us(a->path);
	if (r == -EBADMSG)
		log_warning(CONFIG_APPLIED " in %s is damaged, ignoring",
			    a->host->config->state_directory);
	if (r < 0)
		return;
	a->generation_max = last.generation;
	if (last.hash == a->host->config->hash) {
		a->generation = last.generation;
		a->wall_us = last.wall_us;
		return;
	}
	log_notice("%s was changed since configuration %" PRIu64 " was applied", a->path,
		   last.generation);
}

int apply_new(const struct apply_config *config, char *text, struct apply **ret)
{
	struct apply *a = calloc(1, sizeof *a);
	int r;

	if (!a) {
		free(text);
		return -ENOMEM;
	}
	*ret = a;
	a->host = config->host;
	a->files = config->files;
	a->host->text = a->text = text;
	a->pending_until = a->due_at = a->install_at = a->again_at = a->look_at = HA_TIME_NEVER;
	a->fetch_at = ha_time_add(clock_boot(), APPLY_LOOK_US);
	r = find_path(config->path, a->path);
	if (r < 0)
		return r;
	look_back(a);
	return load_pending(a);
}

void apply_started(struct apply *a)
{
	watch_file(a);
	if (a->state == APPLY_READY)
		tell_ready(a);
}

struct apply *apply_free(struct apply *a)
{
	if (!a)
		return NULL;
	drop_pending(a);
	sd_event_source_disable_unref(a->watch);
	free(a->former);
	free(a->text);
	free(a);
	return NULL;
}

/* ---- clients that bring one ---- */

static void drop_upload(struct upload *upload)
{
	free(upload->text);
	*upload = (struct upload){0};
}

void ctl_config_done(struct ctl_config *c)
{
	drop_upload(&c->upload);
	free(TAKE_PTR(c->unchecked));
	json_decref(TAKE_PTR(c->prepared));
}

bool ctl_config_gone(struct api *api, const struct ctl_call *call)
{
	struct ctl_config *c = &api->ctl_config;

	if (c->checking == call)
		c->checking = NULL;
	else if (c->preparing == call)
		c->preparing = NULL;
	else if (c->installing == call)
		c->installing = NULL;
	else
		return false;
	return true;
}

void ctl_config_client_gone(struct api *api, const void *client)
{
	if (api->ctl_config.reserving != client)
		return;
	api->ctl_config.reserving = NULL;
	apply_give_up(api->apply);
	api->host->turn(api->host);
}

static const char *string_of(json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

/* ---- ConfigReserve, ConfigPut ---- */

static void refuse_reserved(const struct api *api, struct ctl_call *call)
{
	ctl_refuse(call, "busy",
		   "another 'config apply' is under way, on node %s. Wait until it has ended",
		   api->ctl_config.reserved_by);
}

static bool is_id(const char *id)
{
	return id && *id && strlen(id) <= UPLOAD_ID_MAX;
}

/* Groups may be stopped for a client's text: no other text replaces it until the client goes. */
void ctl_config_reserve(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *id = string_of(parameters, "id"), *origin = ctl_call_origin(call);
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;

	if (!is_id(id)) {
		ctl_reply_invalid(call, "id");
	} else if (c->reserving && c->reserving != ctl_call_client(call)) {
		refuse_reserved(api, call);
	} else {
		c->reserving = ctl_call_client(call);
		(void)snprintf(c->reserved, sizeof c->reserved, "%s", id);
		(void)snprintf(c->reserved_by, sizeof c->reserved_by, "%s",
			       origin ? origin : api->host->config->nodes[api->host->self].name);
		ctl_reply(call, NULL);
	}
}

static int add_part(struct upload *upload, const char *text, size_t n)
{
	char *more;

	if (n > APPLY_TEXT_MAX - upload->n)
		return -EFBIG;
	more = realloc(upload->text, upload->n + n + 1);
	if (!more)
		return -ENOMEM;
	upload->text = more;
	memcpy(more + upload->n, text, n + 1);
	upload->n += n;
	return 0;
}

void ctl_config_put(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct upload *upload = &api->ctl_config.upload;
	const char *id = string_of(parameters, "id"), *text = string_of(parameters, "text");
	uint64_t offset;
	int r;

	if (!is_id(id) || !text) {
		ctl_reply_invalid(call, text ? "id" : "text");
		return;
	}
	if (api->ctl_config.reserving && strcmp(id, api->ctl_config.reserved) != 0) {
		refuse_reserved(api, call);
		return;
	}
	if (!ctl_get_number(call, parameters, "offset", UINT64_MAX, &offset))
		return;
	if (offset == 0) {
		drop_upload(upload);
		(void)snprintf(upload->id, sizeof upload->id, "%s", id);
	}
	if (strcmp(upload->id, id) != 0 || offset != upload->n) {
		ctl_refuse(call, "busy", "another configuration is being sent to this node");
		return;
	}
	r = add_part(upload, text, strlen(text));
	if (r == -EFBIG) {
		drop_upload(upload);
		ctl_refuse(call, "too-long", "a configuration has at most 1 MiB");
		return;
	}
	ctl_reply_checked(call, r < 0 ? NULL : json_pack("{s:I}", "size", (json_int_t)upload->n));
}

/* ---- ConfigPrepare ---- */

/* Returns `list`. */
static json_t *add_problems(json_t *list, const struct config_report *report)
{
	for (size_t i = 0; i < report->n; i++) {
		const struct config_problem *p = &report->problem[i];

		(void)json_array_append_new(list, json_pack("{s:I, s:b, s:s}", "line",
							    (json_int_t)p->line, "warning",
							    p->warning, "text", p->text));
	}
	return list;
}

/* An array of the lines of a text. */
static json_t *lines_json(const char *text)
{
	json_t *list = text ? json_array() : NULL;

	while (list && *text) {
		size_t n = strcspn(text, "\n");
		char *line = strndup(text, n);

		if (json_array_append_new(list, status_text(line)) < 0) {
			json_decref(list);
			list = NULL;
		}
		free(line);
		text += n + (text[n] == '\n');
	}
	return list;
}

static json_t *affected_json(const struct config *from, const struct config *to)
{
	uint8_t affected[GROUPS_MAX / 8];
	json_t *list = json_array();

	config_affected(from, to, affected);
	for (uint16_t g = 0; list && g < from->n_groups; g++)
		if (affected[g / 8] & 1U << g % 8)
			(void)json_array_append_new(list, json_string(from->groups[g].name));
	return list;
}

static json_t *prepared_json(const struct api *api, const struct config_report *report)
{
	const struct config *to = api->apply->pending;
	char hash[24];

	(void)snprintf(hash, sizeof hash, "%016" PRIx64, to->hash);
	return json_pack("{s:s, s:b, s:I, s:o, s:o, s:o}", "hash", hash, "removed",
			 api->apply->pending_removes_us, "generation",
			 (json_int_t)api->apply->generation_max, "problems",
			 add_problems(json_array(), report), "affected",
			 affected_json(api->host->config, to), "restart",
			 lines_json(api->apply->pending_reasons));
}

/* Adds the lines of `found` to the problems. False: an error is among them. */
static bool add_found(json_t *prepared, const char *found)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);

	if (!report)
		return false;
	config_report_add_lines(report, found);
	add_problems(json_object_get(prepared, "problems"), report);
	return report->errors == 0;
}

static void reply_prepared(void *userdata, bool ok, const char *found)
{
	struct api *api = userdata;
	struct ctl_call *call = TAKE_PTR(api->ctl_config.preparing);
	json_t *prepared = TAKE_PTR(api->ctl_config.prepared);

	if (ok && prepared && !add_found(prepared, found)) {
		(void)json_object_set_new(prepared, "hash", json_string(""));
		apply_forget(api->apply);
	}
	if (!call) { /* the client has gone: nobody will ask for the rest */
		json_decref(prepared);
		apply_forget(api->apply);
	} else if (ok) {
		ctl_reply_checked(call, prepared);
	} else {
		json_decref(prepared);
		ctl_refuse(call, "store-failed", "%s", found);
	}
}

static void reply_problems(struct ctl_call *call, const struct config_report *report)
{
	ctl_reply_checked(call,
			  json_pack("{s:s, s:b, s:i, s:o, s:[], s:[]}", "hash", "", "removed", 0,
				    "generation", 0, "problems", add_problems(json_array(), report),
				    "affected", "restart"));
}

/*
 * What this node is to have. Who brings a file does not change what agents write in it; an order of
 * an agent changes nothing else, and must be made of what is in force. NULL: no memory.
 */
static char *whole_text(const struct api *api, const char *base)
{
	const char *text = api->ctl_config.upload.text;

	return base ? config_join(api->apply->text, text) : config_join(text, api->apply->text);
}

/* The configuration that the text was made of (`base`) is no longer in force. */
static bool is_outdated(const struct api *api, const char *base)
{
	uint64_t hash;

	return base && (files_parse_hash(base, &hash) < 0 || hash != api->host->config->hash);
}

static void refuse_prepare(struct ctl_call *call, int error)
{
	if (error == -ESTALE)
		ctl_refuse(call, "busy", "the configuration has changed meanwhile");
	else if (error == -EBUSY)
		ctl_refuse(call, "busy", "another configuration is being applied on this node");
	else
		ctl_refuse(call, "failed", "%s", strerror(-error));
}

/* Warns the person who applies what is pending, if the file here was changed by hand. */
static void check_edits(const struct apply *a, struct config_report *report)
{
	if (a->edited && a->file_hash != a->pending->hash)
		config_report_warning(report, 0,
				      "%s was changed by hand on this node. That is not in force, "
				      "and is replaced now",
				      a->path);
}

static void on_checked(void *userdata, bool ok, const char *problems, size_t)
{
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = TAKE_PTR(c->unchecked);
	struct ctl_call *call = TAKE_PTR(c->checking);
	int r;

	if (!call)
		return; /* the client has gone */
	if (!ok || !report) {
		ctl_refuse(call, "store-failed", "%s", report ? problems : "no memory");
		return;
	}
	config_report_add_lines(report, problems);
	if (c->made_of != api->host->config->hash)
		r = -ESTALE;
	else
		r = report->errors ? -EINVAL
				   : apply_prepare(api->apply, text, report, reply_prepared, api);
	if (r == -EINVAL) {
		reply_problems(call, report);
	} else if (r < 0) {
		refuse_prepare(call, r);
	} else {
		if (c->by_people)
			check_edits(api->apply, report);
		c->preparing = call;
		json_decref(c->prepared);
		c->prepared = prepared_json(api, report);
	}
}

/* This process reads the text only when holdfast-work has found no error in it. */
static int have_checked(struct api *api, struct ctl_call *call, const char *base)
{
	struct ctl_config *c = &api->ctl_config;
	_cleanup_free_ char *text = whole_text(api, base);
	const struct files_job job = {.lane = FILES_DISK,
				      .limit_us = CHECK_US,
				      .args = {"check"},
				      .text = text,
				      .n = text ? strlen(text) : 0,
				      .done = on_checked,
				      .userdata = api};
	int r = text ? files_run(api->apply->files, &job) : -ENOMEM;

	if (r < 0)
		return r;
	c->checking = call;
	c->unchecked = TAKE_PTR(text);
	c->made_of = api->host->config->hash;
	c->by_people = !base;
	return 0;
}

void ctl_config_prepare(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;
	const char *id = string_of(parameters, "id"), *base = string_of(parameters, "base");
	int r;

	if (!id || !c->upload.text || strcmp(id, c->upload.id) != 0) {
		ctl_reply_invalid(call, "id");
		return;
	}
	if (is_outdated(api, base))
		r = -ESTALE;
	else if (c->unchecked || api->apply->state == APPLY_KEEPING)
		r = -EBUSY;
	else
		r = have_checked(api, call, base);
	drop_upload(&c->upload);
	if (r < 0)
		refuse_prepare(call, r);
}

/* Not left to the manager: one that is broken on some node would keep all from a change. */
void ctl_config_state(struct ctl_call *call, json_t *, void *userdata)
{
	const struct api *api = userdata;
	const struct host *host = api->host;
	struct core_cluster_info cluster;
	struct core_peer_info self;
	char hash[17];

	core_cluster_info(host->core, clock_boot(), &cluster);
	core_peer_info(host->core, host->self, clock_boot(), &self);
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, host->config->hash);
	ctl_reply_checked(call, json_pack("{s:s, s:I, s:o, s:b}", "hash", hash, "generation",
					  (json_int_t)cluster.intent.config_generation, "problem",
					  status_text(api->apply->problem), "stopped",
					  self.phase == NODE_MODE_STOPPED));
}

void ctl_config_forget(struct ctl_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;

	if (apply_agreed(api->apply)) {
		ctl_refuse(call, "busy", "the cluster is already changing to this configuration");
		return;
	}
	apply_forget(api->apply);
	ctl_reply(call, NULL);
	api->host->turn(api->host);
}

/* ---- ConfigCommit, ConfigInstall ---- */

/* Reads the parameter "hash". False: it is no hash, and the call has been answered. */
static bool read_hash(struct ctl_call *call, json_t *parameters, uint64_t *ret)
{
	const char *text = string_of(parameters, "hash");

	if (text && files_parse_hash(text, ret) >= 0)
		return true;
	ctl_reply_invalid(call, "hash");
	return false;
}

/* Every member could take the pending configuration now (rule C4). False: the call is answered. */
static bool all_can_take(const struct api *api, struct ctl_call *call, bool leave)
{
	struct core_self_info self;
	char why[APPLY_PROBLEM];
	unsigned int n;

	core_self_info(api->host->core, clock_boot(), &self);
	node_mask_for_each (n, self.view.members) {
		if (apply_can_take(api->host, api->apply->pending, (uint8_t)n, leave, why))
			continue;
		ctl_refuse(call, "group-running", "%s", why);
		return false;
	}
	return true;
}

/*
 * Rule C8. A node that is away goes on by the former arbiter, if it lives: then this node must not
 * go by another one. False: the call has been answered.
 */
static bool may_change_arbiter(const struct api *api, struct ctl_call *call)
{
	const struct config *config = api->host->config;
	struct core_peer_info info;

	if (!config_has_arbiter(config) ||
	    !(config_new_deciders(config, api->apply->pending) & DECIDER_ARBITER))
		return true;
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		core_peer_info(api->host->core, n, clock_boot(), &info);
		if (n == api->host->self || config->nodes[n].removed || info.state == PEER_MEMBER ||
		    info.state == PEER_LEFT || proof_is_off(info.proof))
			continue;
		ctl_refuse(call, "unproven",
			   "node %s is unreachable, and may still use the former "
			   "arbiter. Start it; or, if it has no power: holdfast fence "
			   "confirm %s",
			   config->nodes[n].name, config->nodes[n].name);
		return false;
	}
	return true;
}

void ctl_config_commit(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct apply *a = api->apply;
	uint64_t hash;
	bool leave, wait;

	if (!read_hash(call, parameters, &hash) ||
	    !ctl_get_flag(call, parameters, "leave_running", &leave) ||
	    !ctl_get_flag(call, parameters, "wait", &wait))
		return;
	if (a->state != APPLY_READY || a->pending->hash != hash || a->pending_restart) {
		ctl_refuse(call, "not-ready",
			   "this node does not have the new configuration ready");
		return;
	}
	if (!all_can_take(api, call, leave) || !may_change_arbiter(api, call))
		return;
	command_enter(api, call,
		      (struct command){.kind = REQUEST_CONFIG,
				       .target = NODE_NONE,
				       .group = UINT16_MAX,
				       .object = UINT16_MAX,
				       .value = hash,
				       .wait = wait});
}

bool ctl_config_is_awaited(const struct api *api)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++)
		if (api->entered[i].call && api->entered[i].command.kind == REQUEST_CONFIG)
			return true;
	return false;
}

static void reply_installed(void *userdata, bool ok, const char *why)
{
	struct api *api = userdata;
	struct ctl_call *call = TAKE_PTR(api->ctl_config.installing);

	if (!ok) {
		log_err("cannot install the new configuration: %s", why);
		if (call)
			ctl_refuse(call, "store-failed", "%s", why);
		return;
	}
	if (call)
		ctl_reply(call, NULL);
	log_notice("restarting with the new configuration");
	/* The answer may have a way to go through the channel, which ends with this agent. */
	api->apply->again_at = ha_time_add(clock_boot(), ANSWER_GRACE_US);
	api->host->turn(api->host);
}

void ctl_config_install(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct apply *a = api->apply;
	struct core_self_info self;
	uint64_t hash, generation;
	int r;

	if (!read_hash(call, parameters, &hash) ||
	    !ctl_get_number(call, parameters, "generation", 0, &generation))
		return;
	if (generation == 0 || generation > EPOCH_MAX) {
		ctl_reply_invalid(call, "generation");
		return;
	}
	core_self_info(api->host->core, clock_boot(), &self);
	if (self.mode != NODE_MODE_STOPPED) {
		ctl_refuse(call, "running",
			   "the cluster service is running here. Stop it first: holdfast cluster "
			   "stop");
		return;
	}
	if (a->state != APPLY_READY || a->pending->hash != hash) {
		ctl_refuse(call, "not-ready",
			   "this node does not have the new configuration ready");
		return;
	}
	r = apply_install(api->apply, generation, reply_installed, api);
	if (r < 0)
		ctl_refuse(call, "failed", "%s", strerror(-r));
	else
		api->ctl_config.installing = call;
}

/* ---- ConfigGet ---- */

void ctl_config_get(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct apply *a = api->apply;
	bool any = json_is_null(json_object_get(parameters, "hash")) ||
		   !json_object_get(parameters, "hash");
	uint64_t hash = api->host->config->hash, at;
	const char *text = a->text;
	size_t n;
	json_t *reply;
	char hex[24];

	if ((!any && !read_hash(call, parameters, &hash)) ||
	    !ctl_get_number(call, parameters, "offset", 0, &at))
		return;
	if (hash != api->host->config->hash)
		text = a->state == APPLY_READY && a->pending->hash == hash ? a->pending_text : NULL;
	if (!text) {
		ctl_refuse(call, "no-such-configuration", "this node does not have it");
		return;
	}
	n = strlen(text);
	if (at > n) {
		ctl_reply_invalid(call, "offset");
		return;
	}
	(void)snprintf(hex, sizeof hex, "%016" PRIx64, hash);
	reply = json_pack("{s:s%, s:I, s:s}", "text", text + at,
			  utf8_part(text + at, n - at, GET_PART), "total", (json_int_t)n, "hash",
			  hex);
	if (reply)
		ctl_reply(call, reply);
	else
		ctl_refuse(call, "not-utf-8", "the file is not UTF-8, or there is no memory");
}
