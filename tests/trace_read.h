/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_TRACE_READ_H
#define HF_TEST_TRACE_READ_H

/* Reads traces, for replay. docs/design/trace.md describes the format. */
#include "agent/daemon/trace/format.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

struct trace_reader {
	struct codec r;
	void *map; /* NULL if the caller owns the data */
	size_t map_bytes;
	struct trace_scratch scratch;
	struct core_config config; /* from the newest configuration entry */
	bool orphans[RESOURCES_MAX];
};

/* One entry of a trace. Its pointers are valid until the next call of trace_read_entry(). */
struct trace_entry {
	ha_time now;
	const struct core_config *config; /* if set, call core_reconfigure() */
	bool sent;			  /* if set, call core_build_heartbeat() */
	/* Otherwise, pass this event to core_step(). */
	struct core_event event;
};

/*
 * Reads the kind and the body of the next entry. Returns 1 for an entry, 0 at the end or for a
 * truncated entry, or -EBADMSG.
 */
static inline int read_entry_frame(struct codec *r, uint8_t *ret_kind, struct codec *ret_body)
{
	uint32_t n;

	if (codec_bytes_left(r) < TRACE_HEADER_BYTES)
		return 0;
	*ret_kind = codec_get_u8(r);
	n = codec_get_u32(r);
	if (n > TRACE_ENTRY_MAX)
		return -EBADMSG;
	if (n > codec_bytes_left(r))
		return 0;
	*ret_body = codec_reader(codec_advance(r, n), n);
	return 1;
}

static inline bool is_fully_decoded(const struct codec *body)
{
	return !body->failed && codec_bytes_left(body) == 0;
}

/* ---- validation of values that core_new() does not check itself ---- */

static inline bool is_recovery_target_valid(const struct core_config *config,
					    const struct core_monitor_config *m)
{
	switch ((enum recovery_target)m->recovery) {
	case RECOVER_NOTHING:
	case RECOVER_NODE:
		return true;
	case RECOVER_RESOURCE:
		return m->target < config->n_resources;
	case RECOVER_GROUP:
		return m->target < config->n_groups;
	default:
		return false;
	}
}

static inline bool are_monitors_valid(const struct core_config *config)
{
	for (uint16_t i = 0; i < config->n_monitors; i++) {
		const struct core_monitor_config *m = &config->monitors[i];

		if (!is_recovery_target_valid(config, m) || m->final >= FINAL_ACTION_COUNT_ ||
		    (m->gated_group >= config->n_groups && m->gated_group != UINT16_MAX) ||
		    (m->active_group >= config->n_groups && m->active_group != UINT16_MAX) ||
		    (m->active_resource >= config->n_resources && m->active_resource != UINT16_MAX))
			return false;
	}
	return true;
}

/*
 * Returns whether the indices that this kind of request uses are in range. The other indices may
 * have any value.
 */
static inline bool is_request_valid(const struct hb_limits *limits, const struct core_event *event)
{
	switch ((enum request_kind)event->request.kind) {
	case REQUEST_GROUP_START:
	case REQUEST_GROUP_STOP:
	case REQUEST_GROUP_MOVE:
	case REQUEST_GROUP_PAUSE:
	case REQUEST_GROUP_SUSPEND:
	case REQUEST_GROUP_RESUME:
	case REQUEST_GROUP_CLEAR_LEAK:
		return event->request.group < limits->n_groups;
	case REQUEST_RESOURCE_START:
	case REQUEST_RESOURCE_STOP:
		return event->request.object < limits->n_resources;
	case REQUEST_MONITOR_SUSPEND:
	case REQUEST_MONITOR_RESUME:
	case REQUEST_MONITOR_FAIL:
	case REQUEST_MONITOR_UNFAIL:
		return event->request.object < limits->n_monitors;
	case REQUEST_VOLUME_PROMOTE:
		return event->request.object < limits->n_volumes &&
		       event->request.target < limits->n_nodes;
	case REQUEST_NODE_START:
	case REQUEST_NODE_STOP:
	case REQUEST_NODE_SHUTDOWN:
	case REQUEST_NODE_REBOOT:
	case REQUEST_FENCE_CONFIRM:
	case REQUEST_FORCE_QUORUM:
	case REQUEST_NODE_STANDBY:
	case REQUEST_NODE_UNSTANDBY:
	case REQUEST_NODE_SUSPEND:
	case REQUEST_NODE_RESUME:
		return event->request.target < limits->n_nodes;
	case REQUEST_NONE:
	case REQUEST_CLUSTER_START:
	case REQUEST_CLUSTER_STOP:
	case REQUEST_CLUSTER_SUSPEND:
	case REQUEST_CLUSTER_RESUME:
	case REQUEST_CLUSTER_SHUTDOWN:
	case REQUEST_CLUSTER_REBOOT:
	case REQUEST_RATIO_SET:
	case REQUEST_RATIO_RESET:
	case REQUEST_CONFIG:
	case REQUEST_SITE_PROMOTE:
	case REQUEST_SITE_DEMOTE:
		return true;
	case REQUEST_KIND_COUNT_:
	default:
		return false;
	}
}

/*
 * Returns whether the quorum disk slots in the event are valid. The limits are the same as when the
 * slots are read from the disk.
 */
static inline bool are_qdisk_slots_valid(const struct hb_limits *limits, const struct core_event *e)
{
	for (uint8_t n = 0; n < limits->n_nodes && e->disk.result >= 0; n++) {
		const struct qdisk_heartbeat *b = &e->disk.slots[n];

		if (b->incarnation > EPOCH_MAX || b->number > EPOCH_MAX || b->claim > EPOCH_MAX ||
		    b->lock_us > EPOCH_MAX / RATIO_MAX || b->renewal > EPOCH_MAX ||
		    b->epoch > EPOCH_MAX || b->installed > EPOCH_MAX || b->mode >= NODE_MODE_COUNT_)
			return false;
	}
	return true;
}

/* Returns whether all objects to which the event refers exist. */
static inline bool is_event_valid(const struct hb_limits *limits, const struct core_event *e)
{
	switch ((unsigned int)e->type) {
	case CORE_EVENT_HEARTBEAT:
		return e->heartbeat.link < LINKS_MAX;
	case CORE_EVENT_REQUEST:
		return (e->request.target < limits->n_nodes || e->request.target == NODE_NONE) &&
		       is_request_valid(limits, e);
	case CORE_EVENT_PROBE_REPLY:
		return e->probe.reply.from < limits->n_nodes && e->probe.link < LINKS_MAX;
	case CORE_EVENT_BPF_STATE:
		return e->kernel.refused_epoch == 0 || e->kernel.refused_by < limits->n_nodes;
	case CORE_EVENT_RESOURCE_LOST:
		return e->resource_lost.resource < limits->n_resources;
	case CORE_EVENT_MONITOR:
		return e->monitor.monitor < limits->n_monitors &&
		       e->monitor.status >= MONITOR_NORMAL && e->monitor.status <= MONITOR_ERROR;
	case CORE_EVENT_FENCE_CHECK:
		return e->fence_check.target < limits->n_nodes &&
		       e->fence_check.check < FENCE_CHECK_COUNT_;
	case CORE_EVENT_PREREQ:
		return e->prereq.group < limits->n_groups && e->prereq.prereq < PREREQ_COUNT_;
	case CORE_EVENT_CLIENT_LINKS:
		return e->client_links.group < limits->n_groups;
	case CORE_EVENT_HOLD:
		return e->hold.group < limits->n_groups && e->hold.node < limits->n_nodes;
	case CORE_EVENT_STORAGE:
		return e->storage.group < limits->n_groups &&
		       e->storage.access < STORAGE_ACCESS_COUNT_;
	case CORE_EVENT_SYSTEM_DISK:
		return e->system_disk.state < SYSTEM_DISK_COUNT_;
	case CORE_EVENT_HARDWARE:
		return e->hardware.state < HARDWARE_COUNT_;
	case CORE_EVENT_LEAK:
		return e->leak.resource < limits->n_resources;
	case CORE_EVENT_RESERVATION:
		return e->reservation.resource < limits->n_resources;
	case CORE_EVENT_UPGRADE:
		return e->upgrade.resource < limits->n_resources;
	case CORE_EVENT_UNMANAGED:
		return e->unmanaged.resource < limits->n_resources &&
		       e->unmanaged.unmanaged <= UNMANAGED_STANDBY;
	case CORE_EVENT_DISK:
		return are_qdisk_slots_valid(limits, e);
	case CORE_EVENT_ADDRESS_PROBED:
		return e->asked.result < ADDRESS_PROBE_RESULT_COUNT_;
	case CORE_EVENT_VOLUME:
		return e->volume.volume < limits->n_volumes &&
		       e->volume.state < REPLICA_STATE_COUNT_ && e->volume.percent <= 100;
	case CORE_EVENT_SITE_REPORT:
		return e->site_report.role < SITE_ROLE_COUNT_ &&
		       e->site_report.peer_lease_us <= EPOCH_MAX;
	case CORE_EVENT_SITE_RECORD:
		return e->site_record.record.wait_us <= EPOCH_MAX;
	default:
		return true;
	}
}

/* Decodes a configuration entry into the reader. */
static inline bool read_config_entry(struct trace_reader *reader, struct codec *body,
				     ha_time *ret_now)
{
	memset(&reader->config, 0, sizeof reader->config);
	memset(reader->orphans, 0, sizeof reader->orphans);
	codec_u64(body, &ret_now->us);
	trace_serialize_config(body, &reader->config, reader->orphans, &reader->scratch.limits);
	return is_fully_decoded(body) && are_monitors_valid(&reader->config);
}

static inline int read_start_entries(struct trace_reader *reader, struct trace_start *start)
{
	struct codec body, ahead;
	uint8_t kind;

	codec_magic(&reader->r, TRACE_MAGIC);
	if (reader->r.failed || read_entry_frame(&reader->r, &kind, &body) != 1 ||
	    kind != TRACE_KIND_CONFIG || !read_config_entry(reader, &body, &start->now))
		return -EBADMSG;
	start->config = reader->config;
	memcpy(start->orphans, reader->orphans, sizeof start->orphans);
	ahead = reader->r;
	if (read_entry_frame(&ahead, &kind, &body) != 1 || kind != TRACE_KIND_DURABLE)
		return 0;
	trace_serialize_durable_state(&body, &start->durable);
	if (!is_fully_decoded(&body))
		return -EBADMSG;
	start->has_durable = true;
	reader->r = ahead;
	return 0;
}

/*
 * Opens a trace in memory, which must outlive the reader, and fills *ret_start. Returns 0, -ENOMEM,
 * or -EBADMSG if the data is not a valid trace. Free the reader with trace_close().
 */
static inline int trace_open_bytes(const uint8_t *data, size_t n, struct trace_start *ret_start,
				   struct trace_reader **ret)
{
	_cleanup_free_ struct trace_start *start = calloc(1, sizeof *start);
	_cleanup_free_ struct trace_reader *reader = calloc(1, sizeof *reader);
	int r;

	if (!start || !reader)
		return -ENOMEM;
	reader->r = codec_reader(data, n);
	r = read_start_entries(reader, start);
	if (r < 0)
		return r;
	*ret_start = *start;
	*ret = TAKE_PTR(reader);
	return 0;
}

/* Like trace_open_bytes(), for a file. May also return any other -errno. */
static inline int trace_open(const char *path, struct trace_start *ret_start,
			     struct trace_reader **ret)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;
	void *map;
	int r;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (st.st_size <= 0)
		return -EBADMSG;
	map = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	if (map == MAP_FAILED)
		return -errno;
	r = trace_open_bytes(map, (size_t)st.st_size, ret_start, ret);
	if (r < 0) {
		(void)munmap(map, (size_t)st.st_size);
		return r;
	}
	(*ret)->map = map;
	(*ret)->map_bytes = (size_t)st.st_size;
	return 0;
}

static inline struct trace_reader *trace_close(struct trace_reader *reader)
{
	if (reader && reader->map)
		(void)munmap(reader->map, reader->map_bytes);
	free(reader);
	return NULL;
}

/*
 * Reads the next entry. Returns 1 on success, 0 at the end of the trace, or -EBADMSG. A truncated
 * last entry counts as the end.
 */
static inline int trace_read_entry(struct trace_reader *reader, struct trace_entry *ret)
{
	struct trace_entry entry = {0};
	struct codec body;
	uint8_t kind;
	int r = read_entry_frame(&reader->r, &kind, &body);

	if (r <= 0)
		return r;
	if (kind == TRACE_KIND_CONFIG) {
		if (!read_config_entry(reader, &body, &entry.now))
			return -EBADMSG;
		entry.config = &reader->config;
	} else if (kind == TRACE_KIND_EVENT) {
		codec_u64(&body, &entry.now.us);
		trace_serialize_event(&body, &reader->scratch, &entry.event);
		if (!is_fully_decoded(&body) ||
		    !is_event_valid(&reader->scratch.limits, &entry.event))
			return -EBADMSG;
	} else if (kind == TRACE_KIND_SENT) {
		codec_u64(&body, &entry.now.us);
		entry.sent = true;
		if (!is_fully_decoded(&body))
			return -EBADMSG;
	} else {
		return -EBADMSG;
	}
	*ret = entry;
	return 1;
}

#endif
