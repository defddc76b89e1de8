/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The life of a new configuration in this agent (apply.h has the picture): it is checked and kept,
 * told to the core as ready, agreed on, and, once agent/swap.c has put it in force, written to the
 * file. That file is watched, too: people may change it by hand.
 */
#include "agent/apply/apply.h"

#include "agent/files/files.h"
#include "include/config_key.h"
#include "include/config_take.h"
#include "include/deciders.h"
#include "include/net.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#define MANAGED_BEGIN	 "managed = {" /* of what agents write */
#define DISK_LIMIT_US	 (30 * USEC_PER_SEC)
#define APPLY_AGAIN_US	 (USEC_PER_SEC)
#define INSTALL_AGAIN_US (30 * USEC_PER_SEC)
#define CALM_US		 (500 * USEC_PER_MSEC) /* an editor writes more than once */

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
	free(a->pending_text);
	a->pending_text = NULL;
	free(a->pending_reasons);
	a->pending_reasons = NULL;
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

bool apply_agreed(const struct apply *a)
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

void apply_give_up(struct apply *a)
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
	char deciders[12], generation[24];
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

	(void)snprintf(deciders, sizeof deciders, "%u",
		       config_new_deciders(a->host->config, a->pending));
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
		apply_kept_fn installed = a->installed;

		a->installed = NULL;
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

int apply_install(struct apply *a, uint64_t generation, apply_kept_fn installed, void *userdata)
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

void apply_check_edits(const struct apply *a, struct config_report *report)
{
	if (a->edited && a->file_hash != a->pending->hash)
		config_report_warning(report, 0,
				      "%s was changed by hand on this node. That is not in force, "
				      "and is replaced now",
				      a->path);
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
