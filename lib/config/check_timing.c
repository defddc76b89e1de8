/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks that the configured times for heartbeats, the watchdog and site failover are consistent.
 */
#include "lib/config/internal.h"
#include "lib/util/parse.h"

#include <inttypes.h>

/* ---- heartbeats and leases ---- */

struct bound {
	/* `key` names the setting being checked. Its limit is derived from the setting `other`. */
	const char *key, *other;
	uint64_t value, limit, other_value;
	bool is_upper;
	const char *reason;
};

static void check_timing_bound(const struct config *config, const struct bound *bound,
			       struct config_report *report)
{
	char value[DURATION_STRLEN], limit[DURATION_STRLEN], other[DURATION_STRLEN];
	unsigned int line = config_cluster_key_line(config, bound->key);

	if (bound->is_upper ? bound->value <= bound->limit : bound->value >= bound->limit)
		return;
	/* Report the line of whichever of the two keys is set in the file. */
	if (line == 0)
		line = config_cluster_key_line(config, bound->other);
	config_report_error(
		report, line, "cluster: %s = \"%s\" must be at %s \"%s\" with %s = \"%s\": %s",
		bound->key, format_duration(value, bound->value),
		bound->is_upper ? "most" : "least", format_duration(limit, bound->limit),
		bound->other, format_duration(other, bound->other_value), bound->reason);
}

static void check_late_heartbeat_threshold(const struct config *config,
					   struct config_report *report)
{
	const struct timing_config *t = &config->timing;
	uint64_t minimum = t->interval_us * 100 / t->timeout_us + 1;

	if (t->late_percent >= minimum)
		return;
	config_report_error(report, config_cluster_key_line(config, "late_warning"),
			    "cluster: late_warning = \"%" PRIu32 "%%\" must be at least "
			    "\"%" PRIu64
			    "%%\", or heartbeats that arrive on time are reported as late",
			    t->late_percent, minimum);
}

void config_check_timing(const struct config *config, struct config_report *report)
{
	const struct timing_config *t = &config->timing;
	const struct bound bounds[] = {
		{"interval", "detection_time", t->interval_us, CONFIG_INTERVAL_MIN, t->detection_us,
		 false, "shorter intervals are not supported"},
		{"interval", "detection_time", t->interval_us, CONFIG_INTERVAL_MAX, t->detection_us,
		 true, "longer intervals are not supported"},
		{"timeout", "interval", t->timeout_us, 3 * t->interval_us, t->interval_us, false,
		 "one or two lost heartbeats must not count as a failure"},
		{"stall_timeout", "timeout", t->stall_timeout_us, t->timeout_us, t->timeout_us,
		 false, "other nodes cannot detect an unresponsive holdfastd any sooner"},
		{"lease", "timeout", t->lease_us, t->timeout_us, t->timeout_us, false,
		 "a node must not stop its groups before it is considered failed"},
		{"lease", "timeout", t->lease_us, 10 * t->timeout_us, t->timeout_us, true,
		 "every failover waits until the lease has expired"},
		{"startup_wait", "timeout", t->startup_wait_us, 3 * t->timeout_us, t->timeout_us,
		 false, "nodes that start together need that long to find each other"},
		{"request_timeout", "lease", t->request_timeout_us, 2 * t->lease_us, t->lease_us,
		 false, "otherwise a command could time out while a node failure is being handled"},
		{"flap_window", "timeout", t->flap_window_us, t->flap_limit * 2 * t->timeout_us,
		 t->timeout_us, false, "flap_limit could never be reached within a shorter window"},
		{"quarantine", "timeout", t->quarantine_us, t->timeout_us, t->timeout_us, false,
		 "a shorter quarantine has no effect"},
		{"quarantine_max", "quarantine", t->quarantine_max_us, t->quarantine_us,
		 t->quarantine_us, false,
		 "the maximum quarantine cannot be shorter than the initial quarantine"},
	};

	for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
		check_timing_bound(config, &bounds[i], report);
	check_late_heartbeat_threshold(config, report);
}

/* ---- the watchdog ---- */

void config_check_watchdog(const struct config *config, struct config_report *report)
{
	uint64_t minimum = config_watchdog_margin_us(config, &config->watchdog);
	char is[DURATION_STRLEN], must[DURATION_STRLEN], timeout[DURATION_STRLEN];
	unsigned int line = config_cluster_key_line(config, "lease_margin");

	if (!config->watchdog.device)
		return;
	if (config->watchdog.timeout_us % USEC_PER_SEC)
		config_report_error(report, config->watchdog.line,
				    "watchdog: timeout = \"%s\" must be a whole number of seconds",
				    format_duration(timeout, config->watchdog.timeout_us));
	if (config->timing.lease_margin_us < minimum)
		config_report_error(
			report, line ? line : config->watchdog.line,
			"cluster: lease_margin = \"%s\" is too short: groups could start "
			"elsewhere before the watchdog has reset a node that hangs. Set "
			"lease_margin = \"%s\" on all nodes, or lower the watchdog timeout "
			"(\"%s\")",
			format_duration(is, config->timing.lease_margin_us),
			format_duration(must, minimum),
			format_duration(timeout, config->watchdog.timeout_us));
}

/* ---- two sites ---- */

static void check_site_failover(const struct config *config, struct config_report *report)
{
	const struct local_site_config *site = &config->site;
	uint64_t wait = config_site_takeover_wait_us(config);
	char is[DURATION_STRLEN], must[DURATION_STRLEN];

	if (site->failover_manual)
		return;
	if (!site->etcd)
		config_report_error(
			report, site->line,
			"site: failover = \"auto\" needs etcd: otherwise a site cannot tell if "
			"the other site is down. Set etcd, or remove failover");
	else if (site->failover_after_us < wait)
		config_report_error(report, site->line,
				    "site: failover_after = \"%s\" must be at least \"%s\", "
				    "because an unreachable site may stay active that long",
				    format_duration(is, site->failover_after_us),
				    format_duration(must, wait));
}

void config_check_sites(const struct config *config, struct config_report *report)
{
	const struct local_site_config *site = &config->site;

	if (site->address)
		check_site_failover(config, report);
	if (site->address && !site->etcd_user != !site->etcd_password_file)
		config_report_error(report, site->line,
				    "site: etcd_user and etcd_password_file must be set together");
	for (uint16_t g = 0; !site->address && g < config->n_groups; g++)
		if (config->groups[g].site)
			config_error(report, CONFIG_GROUP, &config->groups[g],
				     "site = \"active\" needs another site. Add site = { address = "
				     "\"ADDRESS\"; }; to the file, then pair the clusters with "
				     "holdfast site pair");
}
