/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/missing.h"

#include "agent/files/files.h"
#include "include/config_key.h"
#include "include/resource.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

#define LOOK_US	 (60 * USEC_PER_SEC)
#define ROOM_US	 (10 * USEC_PER_SEC) /* if there are disks that may fill up */
#define SOON_US	 (5 * USEC_PER_SEC)  /* while something is missing */
#define LIMIT_US (20 * USEC_PER_SEC)

static void ask_for(const struct resource_config *r, uint16_t i, FILE *out)
{
	char need[RESOURCE_NEED_SIZE];

	for (unsigned int k = 0; r->type->need && r->type->need(r, k, need); k++)
		(void)fprintf(out, "%u %s\n", i, need);
}

/* What another resource of the group may bring, with a file system say, is not missed. */
static char *make_question(struct missing *m)
{
	const struct config *config = m->host->config;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const char *mounted = config_mount_point(&config->resources[i]);

		if (mounted)
			m->look_at = ha_time_min(m->look_at, ha_time_add(clock_boot(), ROOM_US));
		m->room[i] = mounted && core_resource_state(m->host->core, i, m->host->self) ==
						RESOURCE_ONLINE;
		if (m->room[i])
			(void)fprintf(out, "%u room %s\n", i, mounted);
		else if (config->resources[i].n_deps == 0)
			ask_for(&config->resources[i], i, out);
	}
	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}

static void take_line(struct missing *m, char *line)
{
	char *rest = line;
	const char *number = strsep(&rest, " ");
	uint64_t i;

	if (rest && parse_u64(number, 0, m->host->config->n_resources - 1U, &i) >= 0)
		(void)snprintf(m->text[i], EVENT_TEXT_SIZE, "%s", rest);
}

static void answered(void *userdata, bool ok, const char *answer, size_t n)
{
	struct missing *m = userdata;
	_cleanup_free_ char *text = ok ? strndup(answer, n) : NULL;
	char *rest = text, *line;

	m->asked = false;
	if (m->hash != m->host->config->hash)
		return; /* resources have other numbers now */
	if (!text) {
		log_debug("cannot look for programs that groups need: %s", answer);
		return;
	}
	memset(m->text, 0, sizeof m->text);
	if (*text)
		m->look_at = ha_time_add(clock_boot(), SOON_US);
	while ((line = strsep(&rest, "\n")))
		take_line(m, line);
}

void missing_look(struct missing *m, ha_time now)
{
	struct files_job job = {.lane = FILES_DISK,
				.limit_us = LIMIT_US,
				.args = {"missing"},
				.done = answered,
				.userdata = m};
	_cleanup_free_ char *question = NULL;

	if (m->asked || !ha_time_reached(m->look_at, now))
		return;
	m->look_at = ha_time_add(now, LOOK_US);
	question = make_question(m);
	if (!question || !*question)
		return;
	job.text = question;
	job.n = strlen(question);
	m->hash = m->host->config->hash;
	m->asked = files_run(m->files, &job) >= 0; /* else it is tried again at look_at */
}

const char *missing_text(const struct missing *m, uint16_t resource, bool runs)
{
	const char *text = m->text[resource];

	return *text && m->room[resource] == runs ? text : NULL;
}
