/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the selected replication link of each local volume, and collects the input for
 * agent/daemon/storage/link_select.h.
 */
#include "agent/daemon/storage/replica_links.h"

#include "include/config_replicas.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define STATE_FILE_MAX 4096

/*
 * Returns the volume's slot, reusing the slot of a removed volume if necessary. There is a slot for
 * every volume.
 */
static size_t find_or_add_volume_slot(struct replica_links *links, const struct daemon_context *ctx,
				      uint32_t id)
{
	size_t slot = 0;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (links->volume[i].id == id)
			return i;
		if (config_find_volume_by_id(ctx->config, links->volume[i].id) < 0)
			slot = i;
	}
	links->volume[slot].id = id;
	links->volume[slot].may_connect = false;
	links->volume[slot].choice = (struct link_selection){0};
	return slot;
}

uint8_t replica_links_get(struct replica_links *links, const struct daemon_context *ctx,
			  uint32_t id)
{
	return links->volume[find_or_add_volume_slot(links, ctx, id)].choice.link;
}

void replica_links_allow_connect(struct replica_links *links, const struct daemon_context *ctx,
				 uint32_t id, bool may_connect)
{
	links->volume[find_or_add_volume_slot(links, ctx, id)].may_connect = may_connect;
}

/*
 * Returns whether a replica in this state is present, so that only a link problem could keep it
 * from connecting.
 */
static bool replica_can_connect(uint8_t state)
{
	return state == REPLICA_CONSISTENT || state == REPLICA_OUTDATED || state == REPLICA_PARTIAL;
}

/* Returns the last link that a daemon selected since this node booted, 1-based, or 0. */
static uint8_t read_previous_link(const struct daemon_context *ctx, uint32_t id)
{
	static const char key[] = "\nlink=";
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	const char *line;
	uint8_t link;
	size_t n;

	(void)snprintf(path, sizeof path,
		       "%s/" VOLUME_RUN_SUBDIR "/%" PRIu32 VOLUME_SETTINGS_SUFFIX,
		       ctx->config->run_directory, id);
	if (file_load(path, STATE_FILE_MAX, &text, &n, NULL) < 0)
		return 0;
	line = strstr(text, key);
	link = line ? (uint8_t)strtoul(line + strlen(key), NULL, 10) : 0;
	explicit_bzero(text, n); /* the file contains the link's secret */
	return link;
}

bool replica_links_select(struct replica_links *links, const struct daemon_context *ctx,
			  uint8_t index, const struct volume_report *report)
{
	const struct volume_config *volume = &ctx->config->volumes[index];
	size_t i = find_or_add_volume_slot(links, ctx, volume->id);
	struct link_select_input input = {.connected = report && report->connected,
					  .is_leader = volume->nodes[0] == ctx->self};
	uint8_t self = ctx->self, other = volume->nodes[input.is_leader];
	struct core_volume_info info;
	struct core_peer_info peer;

	input.n = config_rank_replica_links(ctx->config, volume, input.links);
	input.disconnected =
		report && report->replica_state != REPLICA_UNKNOWN && !report->connected;
	if (!links->volume[i].choice.chosen)
		input.previous = read_previous_link(ctx, volume->id);
	if (ctx->core) {
		input.receiving = core_get_working_links(ctx->core, self, other);
		input.working = input.receiving & core_get_working_links(ctx->core, other, self);
		core_get_peer_info(ctx->core, other, clock_boottime(), &peer);
		input.silence_us = peer.silence_us;
		input.late = peer.silence_us > 2 * ctx->config->timing.interval_us;
		core_get_volume_info(ctx->core, index, &info);
		input.should_connect = links->volume[i].may_connect &&
				       replica_can_connect(info.on[self].replica_state) &&
				       replica_can_connect(info.on[other].replica_state);
	}
	return link_select_update(&links->volume[i].choice, &input, clock_boottime());
}
