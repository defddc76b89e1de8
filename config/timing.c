/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One number, the detection time, gives all others; and whether those that are set fit together. */
#include "config/internal.h"
#include "include/resource.h"
#include "util/parse.h"

#include <inttypes.h>

#define INTERVAL_MIN MS(10)
#define INTERVAL_MAX SECONDS(60)
#define NODES_FEW    8

static uint64_t max_u64(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

static uint64_t clamp_u64(uint64_t v, uint64_t min, uint64_t max)
{
	return v < min ? min : v > max ? max : v;
}

static void set_default(uint64_t *field, uint64_t v)
{
	if (*field == 0)
		*field = v;
}

static void set_default32(uint32_t *field, uint32_t v)
{
	if (*field == 0)
		*field = v;
}

/*
 * Short where a failover that was not needed costs little, and nothing but our own kernel programs
 * has to answer in time: floating IPs, and a majority that decides. What else a failover does takes
 * seconds anyway (start programs, switch a machine off), and many nodes would send each other too
 * many heartbeats. Who sets single times sets them for 1 s.
 */
uint64_t config_usual_detection_us(const struct config *config)
{
	const struct timing_config *t = &config->timing;

	if (t->interval_us || t->timeout_us || t->lease_us)
		return USEC_PER_SEC;
	if (config->takeover != TAKEOVER_LEASE || config_has_quorum_disk(config) ||
	    config_has_arbiter(config) || config->kernel_support == KERNEL_SUPPORT_OFF ||
	    config_count_nodes(config) > NODES_FEW)
		return USEC_PER_SEC;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (!resource_is_brief(&config->resources[i]))
			return USEC_PER_SEC;
	return MS(250);
}

/* A missing heartbeat is asked for again at once (protocol.md, D6), so a few do. */
static uint64_t usual_interval_us(uint64_t detection_us)
{
	uint64_t us = max_u64(detection_us / 10, MS(50)), most = detection_us / 5;

	return clamp_u64(us < most ? us : most, INTERVAL_MIN, INTERVAL_MAX);
}

void config_derive_timing(struct timing_config *t)
{
	uint64_t d = t->detection_us;

	set_default(&t->interval_us, usual_interval_us(d));
	set_default(&t->timeout_us, d);
	set_default(&t->stall_timeout_us, max_u64(SECONDS(5), t->timeout_us));
	/* Longer than the silence that counts as failure, so that detection and not the lease is
	 * what a node with late beats runs into; by little, since a takeover waits for it. */
	set_default(&t->lease_us, d + max_u64(t->interval_us, d / 5));
	set_default(&t->lease_margin_us, max_u64(MS(2), t->lease_us / 20));
	set_default32(&t->drift_ppm, CONFIG_DRIFT_PPM);
	set_default(&t->startup_wait_us, max_u64(SECONDS(10), 10 * d));
	set_default(&t->request_timeout_us, max_u64(SECONDS(10), 5 * d));
	set_default32(&t->late_percent, CONFIG_LATE_PERCENT);
	set_default32(&t->flap_limit, CONFIG_FLAP_LIMIT);
	set_default(&t->flap_window_us, max_u64(SECONDS(60), 60 * d));
	set_default(&t->failure_expiry_us, max_u64(SECONDS(60), 60 * d));
	set_default(&t->quarantine_us, max_u64(SECONDS(30), 30 * d));
	set_default(&t->quarantine_max_us, max_u64(SECONDS(30 * 60), t->quarantine_us));
}

struct bound {
	const char *key, *other; /* `other` gives the limit */
	uint64_t value, limit, other_value;
	bool most; /* the limit is an upper one */
	const char *why;
};

static void check_bound(const struct config *config, const struct bound *bound,
			struct config_report *report)
{
	char value[DURATION_STRLEN], limit[DURATION_STRLEN], other[DURATION_STRLEN];
	unsigned int line = config_key_line(config, bound->key);

	if (bound->most ? bound->value <= bound->limit : bound->value >= bound->limit)
		return;
	/* One of the two was set: that is the line to show. */
	if (line == 0)
		line = config_key_line(config, bound->other);
	config_report_error(report, line,
			    "cluster: %s = \"%s\" must be at %s \"%s\" with %s = \"%s\": %s",
			    bound->key, format_duration(value, bound->value),
			    bound->most ? "most" : "least", format_duration(limit, bound->limit),
			    bound->other, format_duration(other, bound->other_value), bound->why);
}

static void check_late_warning(const struct config *config, struct config_report *report)
{
	const struct timing_config *t = &config->timing;
	uint64_t least = t->interval_us * 100 / t->timeout_us + 1;

	if (t->late_percent >= least)
		return;
	config_report_error(report, config_key_line(config, "late_warning"),
			    "cluster: late_warning = \"%" PRIu32 "%%\" must be at least \"%" PRIu64
			    "%%\", or heartbeats that are in time count as late",
			    t->late_percent, least);
}

void config_check_timing(const struct config *config, struct config_report *report)
{
	const struct timing_config *t = &config->timing;
	const struct bound bounds[] = {
		{"interval", "detection_time", t->interval_us, INTERVAL_MIN, t->detection_us, false,
		 "shorter intervals are not supported"},
		{"interval", "detection_time", t->interval_us, INTERVAL_MAX, t->detection_us, true,
		 "longer intervals are not supported"},
		{"timeout", "interval", t->timeout_us, 3 * t->interval_us, t->interval_us, false,
		 "one or two lost heartbeats must not count as a failure"},
		{"stall_timeout", "timeout", t->stall_timeout_us, t->timeout_us, t->timeout_us,
		 false, "other nodes do not notice earlier that holdfastd is not responding"},
		{"lease", "timeout", t->lease_us, t->timeout_us, t->timeout_us, false,
		 "a node must not stop its groups before it counts as failed"},
		{"lease", "timeout", t->lease_us, 10 * t->timeout_us, t->timeout_us, true,
		 "every failover waits until the lease has expired"},
		{"startup_wait", "timeout", t->startup_wait_us, 3 * t->timeout_us, t->timeout_us,
		 false, "nodes that start together need that long to find each other"},
		{"request_timeout", "lease", t->request_timeout_us, 2 * t->lease_us, t->lease_us,
		 false, "commands must not fail because one node fails"},
		{"flap_window", "timeout", t->flap_window_us, t->flap_limit * 2 * t->timeout_us,
		 t->timeout_us, false, "a node cannot fail flap_limit times in a shorter time"},
		{"quarantine", "timeout", t->quarantine_us, t->timeout_us, t->timeout_us, false,
		 "a shorter quarantine has no effect"},
		{"quarantine_max", "quarantine", t->quarantine_max_us, t->quarantine_us,
		 t->quarantine_us, false,
		 "the longest quarantine cannot be shorter than the first"},
	};

	for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
		check_bound(config, &bounds[i], report);
	check_late_warning(config, report);
}
