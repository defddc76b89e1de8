/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One number, the detection time, gives all others. */
#include "config/internal.h"
#include "include/resource.h"

#define NODES_FEW 8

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

	return clamp_u64(us < most ? us : most, CONFIG_INTERVAL_MIN, CONFIG_INTERVAL_MAX);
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
