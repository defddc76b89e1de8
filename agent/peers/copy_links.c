/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/copy_links.h"

#include "include/copies.h"
#include "util/clock.h"
#include "util/file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NOTE_MAX 4096

/* The place of a volume, or that of one that is gone: there are as many as volumes. */
static size_t find(struct copy_links *links, const struct host *host, uint32_t id)
{
	size_t free = 0;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (links->volume[i].id == id)
			return i;
		if (config_volume_by_id(host->config, links->volume[i].id) < 0)
			free = i;
	}
	links->volume[free].id = id;
	links->volume[free].may = false;
	links->volume[free].choice = (struct copy_link){0};
	return free;
}

uint8_t copy_links_get(struct copy_links *links, const struct host *host, uint32_t id)
{
	return links->volume[find(links, host, id)].choice.link;
}

void copy_links_allow(struct copy_links *links, const struct host *host, uint32_t id, bool may)
{
	links->volume[find(links, host, id)].may = may;
}

/* The copy says that it is there, so nothing but the link keeps it from being connected. */
static bool can_connect(uint8_t copy)
{
	return copy == COPY_WHOLE || copy == COPY_OLD || copy == COPY_PARTIAL;
}

/* The link that an agent has told last since this node was booted, from 1; 0: none. */
static uint8_t read_former(const struct host *host, uint32_t id)
{
	static const char key[] = "\nlink=";
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	const char *line;
	uint8_t link;
	size_t n;

	(void)snprintf(path, sizeof path, "%s/" VOLUME_FOLDER "/%" PRIu32 VOLUME_NOTE,
		       host->config->run_directory, id);
	if (file_load(path, NOTE_MAX, &text, &n, NULL) < 0)
		return 0;
	line = strstr(text, key);
	link = line ? (uint8_t)strtoul(line + strlen(key), NULL, 10) : 0;
	explicit_bzero(text, n); /* it has the secret of the link */
	return link;
}

bool copy_links_choose(struct copy_links *links, const struct host *host, uint8_t index,
		       const struct volume_report *report)
{
	const struct volume_config *volume = &host->config->volumes[index];
	size_t i = find(links, host, volume->id);
	struct copy_link_facts facts = {.connected = report && report->connected,
					.leads = volume->nodes[0] == host->self};
	uint8_t self = host->self, other = volume->nodes[facts.leads];
	struct core_volume_info info;
	struct core_peer_info peer;

	facts.n = config_copy_links(host->config, volume, facts.links);
	facts.apart = report && report->copy != COPY_UNKNOWN && !report->connected;
	if (!links->volume[i].choice.chosen)
		facts.former = read_former(host, volume->id);
	if (host->core) {
		facts.hears = core_paths(host->core, self, other);
		facts.heard = facts.hears & core_paths(host->core, other, self);
		core_peer_info(host->core, other, clock_boot(), &peer);
		facts.silence_us = peer.silence_us;
		facts.late = peer.silence_us > 2 * host->config->timing.interval_us;
		core_volume_info(host->core, index, &info);
		facts.tries = links->volume[i].may && can_connect(info.on[self].copy) &&
			      can_connect(info.on[other].copy);
	}
	return copy_link_choose(&links->volume[i].choice, &facts, clock_boot());
}
