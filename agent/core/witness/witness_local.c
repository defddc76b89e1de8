/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Creates the core of a witness, and decides on the offers that it gets (WT2, WT4, WT8). */
#include "agent/core/state.h"
#include "include/witness.h"

#include <errno.h>

/* Copies field by field, so that equal settings give configurations with equal bytes. */
static void copy_timing(const struct core_timing *timing, struct core_config *ret)
{
	ret->interval_us = timing->interval_us;
	ret->timeout_us = timing->timeout_us;
	ret->stall_timeout_us = timing->stall_timeout_us;
	ret->lease_us = timing->lease_us;
	ret->lease_margin_us = timing->lease_margin_us;
	ret->drift_ppm = timing->drift_ppm;
	ret->late_percent = timing->late_percent;
	ret->startup_wait_us = timing->startup_wait_us;
	ret->request_timeout_us = timing->request_timeout_us;
	/* `flap_limit` stays 0, because a witness imposes no quarantine (WT1). */
}

/* Stores a new configuration in *ret, which the caller frees. */
static int build_config(const struct witness_settings *settings, struct core_config **ret)
{
	struct core_config *config;

	if (settings->n_nodes > NODES_MAX || settings->self >= settings->n_nodes ||
	    !settings->nodes[settings->self].keyless || settings->takeover > TAKEOVER_LEASE)
		return -EINVAL;
	config = calloc(1, sizeof *config);
	if (!config)
		return -ENOMEM;
	copy_timing(&settings->timing, config);
	config->site_lease_us = settings->site_lease_us;
	config->site_margin_us = settings->site_margin_us;
	config->config_hash = settings->config_hash;
	config->safety_hash = settings->safety_hash;
	config->objects_hash = settings->objects_hash;
	config->config_generation = settings->config_generation;
	config->n_nodes = settings->n_nodes;
	config->self = settings->self;
	config->n_links = settings->n_links;
	config->takeover = settings->takeover;
	for (uint8_t n = 0; n < settings->n_nodes; n++) {
		const struct witness_node *node = &settings->nodes[n];

		memcpy(config->nodes[n].name, node->name, strnlen(node->name, NAME_SIZE - 1));
		config->nodes[n].votes = node->votes;
		config->nodes[n].hosts = node->hosts;
		config->nodes[n].keyless = node->keyless;
		config->nodes[n].removed = node->removed;
	}
	*ret = config;
	return 0;
}

int core_witness_new(const struct witness_settings *settings, const struct snapshot_label *label,
		     const struct durable_state *durable, ha_time now, struct core **ret)
{
	_cleanup_free_ struct core_config *config = NULL;
	int r = build_config(settings, &config);

	if (r < 0)
		return r;
	r = core_new(config, durable, NULL, now, ret);
	if (r < 0)
		return r;
	if (label)
		records_set_label(*ret, label);
	return 0;
}

/* Whether the offered snapshot contains all records of the present one (WT4). */
static bool does_offer_supersede(const struct core *c, const struct snapshot_offer *offer)
{
	const struct snapshot_id *held = &c->witness.label.id, *offered = &offer->label.id;

	if (offer->witness_incarnation != local_hb(c)->incarnation || !offered->number)
		return false;
	if (held->number && held->node == offered->node &&
	    held->incarnation == offered->incarnation)
		return held->number < offered->number;
	return snapshot_id_equal(held, &offer->base);
}

/* Returns 1 if the core has been replaced, 0 if it has these settings already, or -errno. */
static int adopt_settings(struct core **core, const struct witness_settings *settings)
{
	_cleanup_free_ struct core_config *config = NULL;
	struct core *next;
	int r = build_config(settings, &config);

	if (r < 0)
		return r;
	/* A witness has no objects, and they are the bulk of the struct. */
	if (memcmp((const void *)config, (const void *)&(*core)->cfg,
		   offsetof(struct core_config, groups)) == 0)
		return 0;
	r = core_reconfigure(*core, config, &next);
	if (r < 0)
		return r;
	(void)core_free(*core);
	*core = next;
	return 1;
}

int core_witness_take_offer(struct core **core, const struct snapshot_offer *offer)
{
	struct core *c;
	int r;

	if (!does_offer_supersede(*core, offer))
		return 0;
	r = adopt_settings(core, &offer->settings);
	if (r == -EBUSY || r == -EADDRINUSE)
		return 0;
	if (r < 0)
		return r;
	c = *core;
	if (offer->label.digest != c->witness.label.digest)
		core_set_pending(c, TODO_PERSIST);
	else
		c->witness.unsaved = true;
	records_set_label(c, &offer->label);
	core_set_pending(c, TODO_SEND);
	return 1;
}

const struct snapshot_label *core_witness_get_label(const struct core *c)
{
	return &c->witness.label;
}

void core_witness_get_settings(const struct core *c, struct witness_settings *ret)
{
	witness_settings_from_config(&c->cfg, c->self, ret);
}
