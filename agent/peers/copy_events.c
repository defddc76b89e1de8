/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/copy_events.h"

#include "agent/peers/copy_links.h"

/* That a volume has grown is told by the node that has it in use, or by each if none has. */
static void say_size(struct host *host, uint8_t index, uint64_t before,
		     const struct volume_report *r)
{
	if (before && r->bytes > before && (r->promoted || !r->there))
		host_say(host, EVENT_VOLUME_GROWN, index, r->bytes, "");
}

/* Both nodes notice a split; the one with the first copy says it. One that looks for the first time
 * has said it before. */
static void say_split(struct host *host, uint8_t index, uint8_t before, uint8_t now)
{
	if (before == now || before == COPY_UNKNOWN || now == COPY_UNKNOWN ||
	    copy_links_own(host, &host->config->volumes[index]) != 0)
		return;
	if (now == COPY_SPLIT)
		host_say(host, EVENT_VOLUME_SPLIT, index, 0, "");
	else if (before == COPY_SPLIT)
		host_say(host, EVENT_VOLUME_HEALED, index, 0, "");
}

void copy_events_say(struct host *host, uint8_t index, const struct volume_report *before,
		     const struct volume_report *now)
{
	if (copy_links_own(host, &host->config->volumes[index]) < 0)
		return; /* one that comes or goes is not one of the volume's */
	say_size(host, index, before->bytes, now);
	say_split(host, index, before->copy, now->copy);
}
