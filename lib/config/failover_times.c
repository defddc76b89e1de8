/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Computes and prints the failover times that result from a configuration when a node is lost
 * (protocol.md D3, V3, Q1).
 */
#include "lib/config/internal.h"
#include "include/pair.h"
#include "include/resource_type.h"
#include "lib/util/parse.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

/*
 * The typical duration of a view change. A node sends a heartbeat as soon as its state changes, so
 * a view change takes only a few one-way trips on a LAN.
 */
#define VIEW_TYPICAL_US (2 * USEC_PER_MSEC)

/*
 * Returns the best, typical and worst time from a node's failure until a timer of length `after`
 * expires. The timer starts at the last heartbeat received, which was sent up to one interval
 * before the failure.
 */
static struct config_span span_after_last_heartbeat(uint64_t after, uint64_t interval)
{
	return (struct config_span){
		.best_us = after > interval ? after - interval : 0,
		.typical_us = after > interval / 2 ? after - interval / 2 : 0,
		.worst_us = after,
	};
}

/*
 * Estimates of how long fencing takes: a BMC or PDU needs a few seconds. The cluster status shows
 * how long the last fencing actually took.
 */
#define FENCE_BEST_US	 (1 * USEC_PER_SEC)
#define FENCE_TYPICAL_US (5 * USEC_PER_SEC)

/*
 * Computes how long it takes until a failed node has been fenced, assuming the node that is slowest
 * to fence (rules X7 and X10).
 */
static void compute_fence_times(const struct config *config, struct config_failover_times *times)
{
	bool tie = config_fencing_breaks_tie(config) && config_is_even_split_possible(config);
	uint64_t tries = config->fencing.retries + 1U, first = 0, last = 0, before = 0, delay = 0;
	struct config_span *fenced = &times->fenced;

	for (uint8_t i = 0; i < config->n_nodes; i++) {
		uint64_t all = 0, others = 0;

		for (uint8_t l = 0; l < config->nodes[i].n_fence_levels; l++) {
			others = all;
			all += tries * config_fence_level_timeout_us(config, i, l);
		}
		before = MAX(before, others);
		first = MAX(first, tries * config_fence_level_timeout_us(config, i, 0));
		last = MAX(last, all);
		delay = MAX(delay, config->nodes[i].fence_delay_us);
	}
	*fenced = times->view;
	fenced->best_us += first < FENCE_BEST_US ? first : FENCE_BEST_US;
	fenced->typical_us += first < FENCE_TYPICAL_US ? first : FENCE_TYPICAL_US;
	if (tie) {
		/*
		 * Include priority_delay in the typical case too. This setting delays the fencing
		 * of the node that runs more groups, and that is usually the node whose failure
		 * needs a failover.
		 */
		fenced->typical_us += CONFIG_FENCE_GRACE_US + config->fencing.priority_us;
		fenced->worst_us += CONFIG_FENCE_GRACE_US + config->fencing.priority_us + delay;
	}
	times->last_level = *fenced;
	/*
	 * Each fencing level that does not respond uses up its whole timeout before the next one is
	 * tried.
	 */
	times->last_level.typical_us += before;
	times->last_level.worst_us += last;
	fenced->worst_us += first;
}

/*
 * Estimates for the lock on the quorum disk. Acquiring the lock takes two rounds of disk I/O, and
 * may first have to wait for a round that is in progress. In the worst case, each round takes as
 * long as the interval between rounds.
 */
#define ROUND_TYPICAL_US    (10 * USEC_PER_MSEC)
#define CLAIM_ROUNDS	    3
#define LOCK_TIMEOUT_ROUNDS 5

/*
 * Returns whether losing one node can leave exactly half of the votes, so that the quorum disk
 * decides whether the remaining nodes continue.
 */
static bool qdisk_breaks_tie(const struct config *config)
{
	uint32_t total = 0, most = 0;

	for (uint8_t i = 0; i < config->n_nodes; i++) {
		total += config->nodes[i].votes;
		most = config->nodes[i].votes > most ? config->nodes[i].votes : most;
	}
	return config_has_quorum_disk(config) && 2 * most == total;
}

/*
 * Adds the time needed to acquire the quorum disk lock to the failover times. This includes two
 * heartbeat intervals that a standby node waits before claiming the lock, to give the active node
 * priority (docs/design/disk.md, B10a).
 */
static void compute_qdisk_times(const struct config *config, struct config_failover_times *times)
{
	const struct timing_config *t = &config->timing;
	uint64_t hold = config->quorum_disk.timeout_us,
		 claim = hold * CLAIM_ROUNDS / LOCK_TIMEOUT_ROUNDS;

	times->view.typical_us += 2 * t->interval_us + 2 * ROUND_TYPICAL_US;
	times->view.worst_us += 2 * t->interval_us + claim;
	/* The wait for another node's disk lock to expire (rule B6, item 1). */
	times->disk_lock_wait_us = hold + hold * t->drift_ppm / 1000000 + t->lease_margin_us;
	times->solo_start_us =
		MAX(t->startup_wait_us, times->disk_lock_wait_us + t->timeout_us + claim) +
		t->interval_us;
}

static bool all_groups_have_fip(const struct config *config)
{
	for (uint16_t g = 0; g < config->n_groups; g++) {
		bool found = false;

		for (uint16_t i = 0; i < config->n_resources; i++)
			found |= config->resources[i].group == g && config->resources[i].fip;
		if (!found)
			return false;
	}
	return true;
}

/*
 * Returns how long a node probes for a floating IP before it takes the address over (rules A5, A6).
 * Probing takes `rounds` rounds, but never less than one lease duration. The last round claims the
 * address.
 */
static uint64_t fip_probing_duration_us(const struct timing_config *t, uint64_t lease,
					uint64_t rounds)
{
	uint64_t round = pair_probe_interval_us(t->timeout_us), claim = MAX(round, t->interval_us);
	uint64_t before = lease > claim ? (lease - claim + round - 1) / round : 0;

	return MAX(rounds - 1, before) * round + claim;
}

/*
 * Computes the takeover times of a two-node cluster with an arbiter. Probing for the floating IPs
 * starts when the first heartbeat is overdue (rule A9). In the worst case, only the peer notices
 * the loss of heartbeats, and reports the loss one timeout later.
 */
static void compute_arbiter_times(const struct config *config, uint64_t lease,
				  struct config_failover_times *times)
{
	const struct timing_config *t = &config->timing;
	uint64_t probing = fip_probing_duration_us(t, lease, PAIR_ROUNDS_CLEAN);
	uint64_t sweep = MAX(PAIR_ROUNDS_CLEAN, PAIR_ROUNDS_A_GROUP * config->n_groups);
	/*
	 * If a group has no floating IP to probe, its takeover also waits for the heartbeat timeout
	 * (rule A5).
	 */
	uint64_t noticed = all_groups_have_fip(config) ? 0 : t->timeout_us;

	times->lease.best_us = noticed + probing + t->interval_us / 4;
	times->lease.typical_us = noticed + probing + t->interval_us * 3 / 4;
	times->lease.worst_us = t->timeout_us + probing + 2 * t->interval_us;
	times->solo_start_us = t->startup_wait_us + t->timeout_us +
			       fip_probing_duration_us(t, lease, sweep) + 3 * t->interval_us;
}

void config_compute_failover_times(const struct config *config, struct config_failover_times *ret)
{
	const struct timing_config *t = &config->timing;
	uint64_t lease = t->lease_us + t->lease_us * t->drift_ppm / 1000000 + t->lease_margin_us;
	struct config_failover_times times = {0};

	times.detection = span_after_last_heartbeat(t->timeout_us, t->interval_us);
	/*
	 * In the worst case, the periodic check for timeouts ran just before the timeout expired.
	 */
	times.detection.worst_us += t->interval_us;
	times.view = times.detection;
	times.view.typical_us += VIEW_TYPICAL_US;
	/* The worst case assumes that the view proposal and its acceptance are each lost once. */
	times.view.worst_us += 2 * t->interval_us;
	if (qdisk_breaks_tie(config))
		compute_qdisk_times(config, &times);
	times.lease = span_after_last_heartbeat(lease, t->interval_us);
	if (config_has_arbiter(config))
		compute_arbiter_times(config, lease, &times);
	times.takeover.best_us = MAX(times.view.best_us, times.lease.best_us);
	times.takeover.typical_us = MAX(times.view.typical_us, times.lease.typical_us);
	/*
	 * The worst case assumes that the heartbeat that assigns the group to its new owner is lost
	 * once.
	 */
	times.takeover.worst_us = MAX(times.view.worst_us, times.lease.worst_us) + t->interval_us;
	if (config->takeover == TAKEOVER_FENCE || config_has_group_needing_fencing(config))
		compute_fence_times(config, &times);
	if (config->takeover == TAKEOVER_FENCE) {
		times.takeover = times.fenced;
		times.takeover.worst_us = times.last_level.worst_us + t->interval_us;
	}
	*ret = times;
}

uint64_t config_group_max_start_us(const struct config *config, uint16_t group, bool *ret_programs)
{
	/* One pass is enough, because a resource's dependencies have lower indexes. */
	uint64_t end[RESOURCES_MAX] = {0}, last = 0, slowest_us = 0;

	*ret_programs = false;
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != group)
			continue;
		for (uint8_t k = 0; k < resource->n_deps; k++)
			end[i] = MAX(end[i], end[resource->deps[k]]);
		end[i] += resource->start_timeout_us * (resource->start_retries + 1U);
		last = MAX(last, end[i]);
		*ret_programs |= !resource_starts_quickly(resource);
		if (!resource->fip)
			slowest_us = MAX(slowest_us, resource->start_timeout_us);
	}
	return last + slowest_us * config->groups[group].restarts;
}

/* Prints milliseconds with one decimal: "1261.2". */
static void print_ms(uint64_t us, FILE *out)
{
	uint64_t tenths = (us + 50) / 100;

	(void)fprintf(out, " %9" PRIu64 ".%" PRIu64, tenths / 10, tenths % 10);
}

static void print_best_typical_worst(const char *label, const struct config_span *span, FILE *out)
{
	(void)fprintf(out, "  %-46s", label);
	print_ms(span->best_us, out);
	print_ms(span->typical_us, out);
	print_ms(span->worst_us, out);
}

static void print_best_typical_worst_line(const char *label, const struct config_span *span,
					  FILE *out)
{
	print_best_typical_worst(label, span, out);
	(void)fputc('\n', out);
}

static void print_node_failure_times(const struct config *config,
				     const struct config_failover_times *times, FILE *out)
{
	char label[80], text[DURATION_STRLEN];

	(void)fprintf(out, "%-48s %11s %11s %11s\n", "Time after a node failure (ms)", "best",
		      "typical", "worst");
	(void)snprintf(label, sizeof label, "failure is detected (timeout %s)",
		       format_duration(text, config->timing.timeout_us));
	print_best_typical_worst_line(label, &times->detection, out);
	print_best_typical_worst_line("remaining nodes form a new membership", &times->view, out);
	if (config->takeover == TAKEOVER_FENCE) {
		print_best_typical_worst_line("first fencing level confirms power off",
					      &times->fenced, out);
		print_best_typical_worst_line("last fencing level confirms (if others fail)",
					      &times->last_level, out);
	} else {
		print_best_typical_worst_line(config_has_arbiter(config)
						      ? "floating IPs have not answered probes"
						      : "lease of the failed node expires",
					      &times->lease, out);
	}
	print_best_typical_worst_line("groups start on other nodes", &times->takeover, out);
	if (config_is_manual_mode(config))
		(void)fputs("  in manual mode, the owner's groups also wait for holdfast cluster "
			    "force-quorum\n",
			    out);
	if (config->takeover == TAKEOVER_FENCE)
		(void)fprintf(
			out,
			"  the best and typical times assume common fencing devices; groups stay "
			"down until fencing succeeds\n");
}

struct config_span config_group_takeover_time(const struct config *config, uint16_t group,
					      const struct config_failover_times *times)
{
	uint64_t us = config_find_delay_obstacle(config, group)
			      ? 0
			      : config->groups[group].failover_delay_us;
	const struct config_span *t = &times->takeover, *view = &times->view;
	const struct config_span fenced = {times->fenced.best_us, times->fenced.typical_us,
					   times->last_level.worst_us + config->timing.interval_us};

	if (config_group_needs_fencing(config, group))
		t = &fenced;
	/* The delay begins with the new view. The lease expires meanwhile, but fencing waits. */
	if (config_fences_for_group(config, group))
		view = t;
	return (struct config_span){MAX(t->best_us, view->best_us + us),
				    MAX(t->typical_us, view->typical_us + us),
				    MAX(t->worst_us, view->worst_us + us)};
}

static void print_parking(const struct config *config, uint16_t i, FILE *out)
{
	const struct group_config *group = &config->groups[i];
	char text[DURATION_STRLEN], reason[CONFIG_OBSTACLE_SIZE];
	const char *obstacle = config_find_parking_obstacle(config, i, reason);

	if (!config_can_lose_quorum(config))
		return;
	if (obstacle)
		(void)fprintf(out, "    restarts after any loss of quorum, because %s\n", obstacle);
	else if (group->park_timeout_us)
		(void)fprintf(
			out, "    continues without a restart after a loss of quorum of up to %s\n",
			format_duration(text, group->park_timeout_us));
	else
		(void)fprintf(out,
			      "    restarts after any loss of quorum. "
			      "To avoid that, set park_timeout = \"1m\"%s\n",
			      config_find_delay_obstacle(config, i)
				      ? ""
				      : ",\n    and for a service that starts slowly also "
					"failover_delay = \"4s\"");
}

static void print_group_downtime(const struct config *config, uint16_t i,
				 const struct config_failover_times *times, FILE *out)
{
	const struct group_config *group = &config->groups[i];
	char text[DURATION_STRLEN];
	bool programs;
	uint64_t limit = config_group_max_start_us(config, i, &programs);

	if (group->n_nodes < 2) {
		(void)fprintf(out, "  %-46s no other node can run this group\n", group->name);
		return;
	}
	const struct config_span takeover = config_group_takeover_time(config, i, times);

	print_best_typical_worst(group->name, &takeover, out);
	if (programs)
		(void)fprintf(out, "  + service start time, at most %s",
			      format_duration(text, limit));
	(void)fputc('\n', out);
	print_parking(config, i, out);
}

static void print_group_names(const struct config *config, const uint16_t *groups, uint8_t n,
			      FILE *out)
{
	for (uint8_t k = 0; k < n; k++)
		(void)fprintf(out, "%s %s", k ? "," : "", config->groups[groups[k]].name);
}

/*
 * Prints which groups wait for other groups before they start. These waits add to the failover
 * times, because start ordering (rule G13) also applies to failovers.
 */
static void print_start_waits(const struct config *config, FILE *out)
{
	const struct group_config *group;
	char text[DURATION_STRLEN];

	for (size_t i = 0; (group = config_get_object(config, CONFIG_GROUP, i)); i++) {
		if (group->n_start_after == 0)
			continue;
		(void)fprintf(out, "  %s starts when these groups are online%s:", group->name,
			      group->start_same_node ? " on the same node" : "");
		print_group_names(config, group->start_after, group->n_start_after, out);
		(void)fprintf(out, "; after %s the start %s\n",
			      format_duration(text, group->start_wait_us),
			      group->start_wait_continue ? "continues without them"
							 : "is cancelled");
	}
}

static void print_stop_waits(const struct config *config, FILE *out)
{
	const struct group_config *group;
	char text[DURATION_STRLEN];

	for (size_t i = 0; (group = config_get_object(config, CONFIG_GROUP, i)); i++) {
		if (group->n_stop_after == 0)
			continue;
		(void)fprintf(out,
			      "  %s waits for these groups to stop first, if they are also "
			      "stopping:",
			      group->name);
		print_group_names(config, group->stop_after, group->n_stop_after, out);
		(void)fprintf(out, "; after %s it stops anyway\n",
			      format_duration(text, group->stop_wait_us));
	}
}

static void print_arbiter_times(const struct config *config, FILE *out)
{
	struct config_failover_times times;
	char text[DURATION_STRLEN];

	config_compute_failover_times(config, &times);
	(void)fprintf(
		out,
		"  a node that starts alone runs the groups within %s, if an arbiter answers\n"
		"  if both nodes reach an arbiter but cannot reach each other, "
		"both run the groups\n",
		format_time_span(text, times.solo_start_us));
}

static void print_qdisk_times(const struct config *config, FILE *out)
{
	struct config_failover_times times;
	char text[DURATION_STRLEN];

	config_compute_failover_times(config, &times);
	if (!times.disk_lock_wait_us || config->takeover == TAKEOVER_FENCE)
		return;
	(void)fprintf(out,
		      "  a node that starts alone runs the groups within %s, if it can use the "
		      "quorum disk\n",
		      format_time_span(text, times.solo_start_us));
	(void)fprintf(
		out,
		"  if a node fails while it holds the quorum disk lock, failover takes %s longer\n",
		format_time_span(text, times.disk_lock_wait_us));
}

static void print_site_times(const struct config *config, FILE *out)
{
	const struct local_site_config *site = &config->site;
	char a[DURATION_STRLEN], b[DURATION_STRLEN];

	if (!site->address || !site->etcd)
		return;
	(void)fprintf(out,
		      "  this site stays active for %s after losing contact with both etcd and the "
		      "other site; the other site can take over after %s\n",
		      format_duration(a, site->lease_us),
		      format_time_span(b, config_site_takeover_wait_us(config)));
	if (!site->failover_manual)
		(void)fprintf(
			out,
			"  if the active site fails, its groups start at the other site within "
			"%s\n",
			format_time_span(a, site->failover_after_us + site->lease_us));
}

static void print_other_timeouts(const struct config *config, FILE *out)
{
	const struct timing_config *t = &config->timing;
	char a[DURATION_STRLEN], b[DURATION_STRLEN];
	uint32_t check_ms = 0;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].fip && config->resources[i].fip->check_ms > check_ms)
			check_ms = config->resources[i].fip->check_ms;
	(void)fprintf(out, "Other times\n");
	(void)fprintf(out, "  a heartbeat is sent every %s, and is reported as late after %s\n",
		      format_duration(a, t->interval_us),
		      format_duration(b, t->timeout_us * t->late_percent / 100));
	(void)fprintf(out,
		      "  a lease lasts %s; clocks may differ by %" PRIu32 " ppm; lease_margin is "
		      "%s\n",
		      format_duration(a, t->lease_us), t->drift_ppm,
		      format_duration(b, t->lease_margin_us));
	if (config->kernel_support != KERNEL_SUPPORT_OFF)
		(void)fprintf(out,
			      "  if holdfastd is killed or hangs, groups keep running for %s, then "
			      "fail over\n",
			      format_duration(a, t->stall_timeout_us));
	if (config->watchdog.device)
		(void)fprintf(
			out,
			"  if holdfastd does not recover within %s, the watchdog resets the node\n",
			format_duration(a, config->watchdog.timeout_us));
	(void)fprintf(out, "  when the cluster starts, it waits up to %s for missing nodes\n",
		      format_duration(a, t->startup_wait_us));
	if (config_has_arbiter(config))
		print_arbiter_times(config, out);
	print_qdisk_times(config, out);
	print_site_times(config, out);
	if (check_ms)
		(void)fprintf(
			out,
			"  except during a failover, duplicate address detection delays the start "
			"of a floating IP by %" PRIu32 " ms\n",
			check_ms);
	print_start_waits(config, out);
	print_stop_waits(config, out);
	(void)fprintf(out, "  a command succeeds or fails within %s\n",
		      format_duration(a, t->request_timeout_us));
	(void)fprintf(out, "  a node that fails %" PRIu32 " times within %s is quarantined for %s",
		      t->flap_limit, format_duration(a, t->flap_window_us),
		      format_duration(b, t->quarantine_us));
	(void)fprintf(out, ", then twice as long each time, up to %s\n",
		      format_duration(a, t->quarantine_max_us));
}

char *config_format_failover_times(const struct config *config)
{
	struct config_failover_times times;
	char text[DURATION_STRLEN];
	char *ret = NULL;
	size_t size;
	FILE *out = open_memstream(&ret, &size);

	if (!out)
		return NULL;
	config_compute_failover_times(config, &times);
	(void)fprintf(out, "Failover times of cluster \"%s\" with detection_time = \"%s\"\n\n",
		      config->cluster_name, format_duration(text, config->timing.detection_us));
	if (config_count_nodes(config) > 1)
		print_node_failure_times(config, &times, out);
	else
		(void)fprintf(out, "One node: no failover is possible.\n");
	if (config->n_groups)
		(void)fprintf(out, "\nDowntime of each group when its node fails (ms)\n");
	for (uint16_t i = 0; i < config->n_groups; i++)
		print_group_downtime(config, i, &times, out);
	(void)fputc('\n', out);
	print_other_timeouts(config, out);
	if (fclose(out) != 0) {
		free(ret);
		return NULL;
	}
	return ret;
}
