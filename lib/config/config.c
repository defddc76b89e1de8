/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Builds a configuration from text, derives its default times, and frees it. */
#include "lib/config/internal.h"
#include "include/config_values.h"
#include "include/resource_type.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* Frees the values that were allocated for the object's keys. */
static void free_object_fields(enum config_section section, void *object)
{
	const struct config_key *key = NULL;

	while ((key = config_key_next(section, object, key)))
		if (key->type && key->type->free)
			key->type->free(config_get_field(key, object));
	if (section == CONFIG_RESOURCE)
		free(((struct resource_config *)object)->priv);
}

struct config *config_free(struct config *config)
{
	void *object;

	if (!config)
		return NULL;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (size_t i = 0; (object = config_get_object(&config->nodes[n], CONFIG_LEVEL, i));
		     i++)
			free_object_fields(CONFIG_LEVEL, object);
	for (enum config_section s = CONFIG_FILE; s < CONFIG_SECTION_COUNT_; s++)
		/*
		 * Free a single-instance section even if it appears to be absent, because a failed
		 * parse may have allocated some of its fields.
		 */
		if (!config_section_is_list(s))
			free_object_fields(s, config);
		else
			for (size_t i = 0;
			     s != CONFIG_LEVEL && (object = config_get_object(config, s, i)); i++)
				free_object_fields(s, object);
	free(config);
	return NULL;
}

static void config_freep(struct config **config)
{
	(void)config_free(*config);
}

/* ---- default times, all derived from the detection time ---- */

#define SMALL_CLUSTER_NODES 8

static void set_default_u64(uint64_t *field, uint64_t v)
{
	if (*field == 0)
		*field = v;
}

static void set_default_u32(uint32_t *field, uint32_t v)
{
	if (*field == 0)
		*field = v;
}

/*
 * Returns the default failure detection time, which is normally 1 s. A shorter time would gain
 * little where fencing or starting services takes seconds, and would cause too many heartbeats in a
 * large cluster.
 *
 * A small cluster with majority quorum that runs only floating IPs and isolated services gets
 * 250 ms, unless the file sets the interval, timeout or lease. A false failover is safe and brief
 * in such a cluster. It is also unlikely, because the BPF responder answers heartbeat probes even
 * while the daemon is delayed.
 */
static uint64_t default_detection_us(const struct config *config)
{
	const struct timing_config *t = &config->timing;

	if (t->interval_us || t->timeout_us || t->lease_us)
		return USEC_PER_SEC;
	if (config->takeover != TAKEOVER_LEASE || config_has_quorum_disk(config) ||
	    config_has_arbiter(config) || config->kernel_support == KERNEL_SUPPORT_OFF ||
	    config_count_nodes(config) > SMALL_CLUSTER_NODES ||
	    config_has_group_needing_fencing(config))
		return USEC_PER_SEC;
	for (uint16_t i = 0; i < config->n_resources; i++)
		/* An administrator chooses isolation for the sake of a fast failover. */
		if (!resource_starts_quickly(&config->resources[i]) &&
		    !config_relies_on_isolation(&config->resources[i]))
			return USEC_PER_SEC;
	return MS(250);
}

/*
 * Returns the default heartbeat interval. A few heartbeats per timeout are enough, because a node
 * immediately asks its peer for a heartbeat that is overdue (protocol.md, D6).
 */
static uint64_t default_interval_us(uint64_t detection_us)
{
	uint64_t us = MAX(detection_us / 10, MS(50)), max_us = detection_us / 5;

	return MAX(CONFIG_INTERVAL_MIN, MIN(MIN(us, max_us), CONFIG_INTERVAL_MAX));
}

void config_derive_timing(struct timing_config *t)
{
	uint64_t d = t->detection_us;

	set_default_u64(&t->interval_us, default_interval_us(d));
	set_default_u64(&t->timeout_us, d);
	set_default_u64(&t->stall_timeout_us, MAX(SECONDS(5), t->timeout_us));
	/*
	 * The lease is longer than the heartbeat timeout, so that a node whose heartbeats are late
	 * is detected as failed before its lease expires. The lease is only slightly longer,
	 * because a takeover has to wait for the lease to expire.
	 */
	set_default_u64(&t->lease_us, d + MAX(t->interval_us, d / 5));
	set_default_u64(&t->lease_margin_us, MAX(MS(2), t->lease_us / 20));
	set_default_u32(&t->drift_ppm, CONFIG_DRIFT_PPM);
	set_default_u64(&t->startup_wait_us, MAX(SECONDS(10), 10 * d));
	set_default_u64(&t->request_timeout_us, MAX(SECONDS(10), 5 * d));
	set_default_u32(&t->late_percent, CONFIG_LATE_PERCENT);
	set_default_u32(&t->flap_limit, CONFIG_FLAP_LIMIT);
	set_default_u64(&t->flap_window_us, MAX(SECONDS(60), 60 * d));
	set_default_u64(&t->failure_expiry_us, MAX(SECONDS(60), 60 * d));
	set_default_u64(&t->quarantine_us, MAX(SECONDS(30), 30 * d));
	set_default_u64(&t->quarantine_max_us, MAX(SECONDS(30 * 60), t->quarantine_us));
}

/* ---- loading ---- */

#define WATCHDOG_TIMEOUT_US SECONDS(5)

void config_resolve_watchdog(struct config *config)
{
	const struct watchdog_config *shared = &config->cluster_watchdog;

	config->watchdog = config->agent_watchdog;
	if (!shared->device)
		return;
	/* A node may name its own device, but all nodes derive the margin from one timeout (W7). */
	if (!config->watchdog.device)
		config->watchdog.device = shared->device;
	config->watchdog.timeout_us = shared->timeout_us ?: WATCHDOG_TIMEOUT_US;
	config->watchdog.line = config_cluster_key_line(config, "watchdog");
}

int config_build_from_text(const char *text, const struct config_checker *checker,
			   struct config **ret, struct config_report *report)
{
	_cleanup_(config_freep) struct config *config = calloc(1, sizeof *config);
	unsigned int parts = 0;
	uint64_t min_margin;

	memset(report, 0, sizeof *report);
	if (!config) {
		config_report_error(report, 0, "out of memory");
		return -ENOMEM;
	}
	if (config_parse(text, checker, config, report, &parts) < 0)
		return -EINVAL;
	config_resolve_watchdog(config);
	if (config->timing.detection_us == 0)
		config->timing.detection_us = default_detection_us(config);
	config_derive_timing(&config->timing);
	min_margin = config_watchdog_margin_us(config, &config->watchdog);
	if (config_cluster_key_line(config, "lease_margin") == 0 &&
	    config->timing.lease_margin_us < min_margin)
		config->timing.lease_margin_us = min_margin;
	if (checker)
		checker->check(config, parts, report);
	if (report->errors == 0 && config_compute_hashes(config) < 0)
		config_report_error(report, 0, "out of memory");
	config_report_sort(report);
	if (report->errors)
		return -EINVAL;
	*ret = TAKE_PTR(config);
	return 0;
}

int config_load_validated_text(const char *text, struct config **ret, struct config_report *report)
{
	return config_build_from_text(text, NULL, ret, report);
}
