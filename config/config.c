/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loading of a configuration from beginning to end. */
#include "config/internal.h"
#include "include/config_take.h"

#include <errno.h>
#include <string.h>

/* What its keys allocated. */
static void free_fields(enum config_section section, void *object)
{
	const struct config_key *key = NULL;

	while ((key = config_key_next(section, object, key)))
		if (key->type && key->type->free)
			key->type->free(config_field(key, object));
	if (section == CONFIG_RESOURCE)
		free(((struct resource_config *)object)->own);
}

struct config *config_free(struct config *config)
{
	void *object;

	if (!config)
		return NULL;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (size_t i = 0; (object = config_object(&config->nodes[n], CONFIG_LEVEL, i));
		     i++)
			free_fields(CONFIG_LEVEL, object);
	for (enum config_section s = CONFIG_FILE; s < CONFIG_SECTION_COUNT_; s++)
		if (!config_section_is_list(s)) /* also of one that is not whole */
			free_fields(s, config);
		else
			for (size_t i = 0;
			     s != CONFIG_LEVEL && (object = config_object(config, s, i)); i++)
				free_fields(s, object);
	free(config);
	return NULL;
}

static void config_freep(struct config **config)
{
	(void)config_free(*config);
}

/* ---- loading ---- */

int config_make(const char *text, const struct config_checker *checker, struct config **ret,
		struct config_report *report)
{
	_cleanup_(config_freep) struct config *config = calloc(1, sizeof *config);
	unsigned int parts = 0;
	uint64_t least;

	memset(report, 0, sizeof *report);
	if (!config) {
		config_report_error(report, 0, "out of memory");
		return -ENOMEM;
	}
	if (config_parse(text, checker, config, report, &parts) < 0)
		return -EINVAL;
	if (config->timing.detection_us == 0)
		config->timing.detection_us = config_usual_detection_us(config);
	config_derive_timing(&config->timing);
	least = config_watchdog_margin_us(config, &config->watchdog);
	if (config_key_line(config, "lease_margin") == 0 && config->timing.lease_margin_us < least)
		config->timing.lease_margin_us = least;
	if (checker)
		checker->check(config, parts, report);
	if (report->errors == 0 && config_fill_hashes(config) < 0)
		config_report_error(report, 0, "out of memory");
	config_report_sort(report);
	if (report->errors)
		return -EINVAL;
	*ret = TAKE_PTR(config);
	return 0;
}

int config_take_text(const char *text, struct config **ret, struct config_report *report)
{
	return config_make(text, NULL, ret, report);
}
