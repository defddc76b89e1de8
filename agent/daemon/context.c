/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Functions on the context that the daemon passes to each of its modules. */
#include "agent/daemon/context.h"

#include "lib/util/clock.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/*
 * Returns whether an upgrade has replaced this daemon's executable. Packages request a hot restart
 * after each upgrade. If the old daemon is still running, the new version has probably rejected the
 * saved state, so the next restart would be a cold start.
 */
static bool is_executable_replaced(void)
{
	char path[PATH_MAX] = "";

	return readlink("/proc/self/exe", path, sizeof path - 1) > 0 && strstr(path, " (deleted)");
}

const char *context_restart_blocker(const struct daemon_context *ctx)
{
	if (!getenv("INVOCATION_ID"))
		return "this change requires a restart of holdfastd, which is not managed by "
		       "systemd on this node";
	if (is_executable_replaced())
		return "this change requires a restart of holdfastd, but an upgrade is pending on "
		       "this node. First run: holdfastd --hand-over";
	if (core_lease_needs_daemon(ctx->core))
		return "this change requires a restart of holdfastd, and groups could stop while "
		       "the other node is unreachable";
	return NULL;
}

struct event context_make_event(const struct daemon_context *ctx, enum event_id id)
{
	struct core_self_info self;
	ha_time now = clock_boottime();
	struct event event = {
		.at = now,
		.id = (uint16_t)id,
		.origin = ctx->self,
		.node = ctx->self,
		.group = UINT16_MAX,
		.resource = UINT16_MAX,
	};

	if (ctx->core) {
		core_get_self_info(ctx->core, now, &self);
		event.epoch = self.view.epoch;
	}
	return event;
}

void context_log_event(struct daemon_context *ctx, enum event_id id, uint64_t arg0, uint64_t arg1,
		       const char *text)
{
	struct event event = context_make_event(ctx, id);

	event.arg[0] = arg0;
	event.arg[1] = arg1;
	(void)snprintf(event.text, sizeof event.text, "%.*s", EVENT_TEXT_SIZE - 1, text);
	ctx->log_event(ctx, &event);
}

uint8_t context_get_working_links(const struct daemon_context *ctx, uint8_t peer)
{
	return core_get_working_links(ctx->core, ctx->self, peer) &
	       core_get_working_links(ctx->core, peer, ctx->self);
}

uint8_t context_find_dead_links(const struct daemon_context *ctx, uint8_t peer, uint8_t previous,
				ha_time now)
{
	const uint8_t working = context_get_working_links(ctx, peer);
	const uint8_t dead = (uint8_t)(((1U << ctx->config->n_links) - 1) & ~working);
	struct core_peer_info info;

	if (!dead || !working)
		return 0;
	if (dead == previous)
		return dead;
	/* The links of a peer that has died time out at slightly different moments. */
	core_get_peer_info(ctx->core, peer, now, &info);
	return info.silence_us < ctx->config->timing.timeout_us / 2 ? dead : dead & previous;
}
