/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Encodes and decodes the body of a heartbeat datagram, which consists of the sender's identity and
 * a series of sections (docs/design/wire.md). A heartbeat that is too large for one datagram is
 * split into several, called parts. These functions perform no I/O.
 */
#include "hb/internal.h"

#include "include/request.h"
#include "lib/util/hash.h"

/* ---- the sections in every datagram: header, peers, request and replies ---- */

static inline void codec_node_mask(struct codec *c, const struct hb_limits *limits, node_mask *mask)
{
	codec_u32(c, mask);
	codec_validate(c, wire_is_valid_node_mask(*mask, limits));
}

/*
 * Encodes or decodes a membership view. Its coordinator must be one of its members. A view without
 * members means that the node has no view, or has discarded it (rule V6).
 */
static inline void codec_view(struct codec *c, const struct hb_limits *limits, struct view *view)
{
	wire_codec_bounded_u64(c, &view->epoch);
	codec_node_mask(c, limits, &view->members);
	codec_u8(c, &view->coordinator);
	codec_validate(c, view->members ? view->epoch != 0 &&
						  node_mask_has(view->members, view->coordinator)
					: wire_is_node_or_none(view->coordinator, limits));
}

static inline void codec_header_flags(struct codec *c, struct heartbeat_header *header)
{
	struct codec_bits flags = codec_bits_begin(c);

	codec_bit(c, &flags, &header->startup_done);
	codec_bit(c, &flags, &header->store_failed);
	codec_bit(c, &flags, &header->agreed);
	codec_bit(c, &flags, &header->holds_nothing);
	codec_bit(c, &flags, &header->lost_state);
	codec_bit(c, &flags, &header->never_joined);
	codec_bit(c, &flags, &header->qdisk_ok);
	codec_bit(c, &flags, &header->etcd_ok);
	codec_bits_end(c, &flags);
}

bool wire_needs_site_format(const struct heartbeat_header *header)
{
	return header->site_lease_left || header->etcd_ok ||
	       cluster_needs_site_format(&header->cluster) ||
	       cluster_needs_voter_format(&header->cluster) ||
	       header->request.kind == REQUEST_SITE_PROMOTE ||
	       header->request.kind == REQUEST_SITE_DEMOTE;
}

static inline void codec_heartbeat_header(struct codec *c, const struct hb_limits *limits,
					  struct heartbeat_header *header)
{
	struct cluster_desired *cluster = &header->cluster;
	bool sites = c->is_reader ? codec_bytes_left(c) != HB_HEADER_OLD_BYTES
				  : wire_needs_site_format(header);
	bool voters = c->is_reader ? codec_bytes_left(c) == HB_HEADER_VOTERS_BYTES
				   : cluster_needs_voter_format(cluster);

	if (!codec_reserve(c, voters  ? HB_HEADER_VOTERS_BYTES
			      : sites ? HB_HEADER_BYTES
				      : HB_HEADER_OLD_BYTES))
		return;
	wire_codec_bounded_u64(c, &header->stamp.us);
	codec_u64(c, &header->config_hash);
	codec_u64(c, &header->safety_hash);
	codec_u64(c, &header->objects_hash);
	codec_u64(c, &header->pending_hash);
	wire_codec_bounded_u64(c, &header->promised);
	codec_view(c, limits, &header->accepted);
	codec_view(c, limits, &header->installed);
	codec_node_mask(c, limits, &header->proposed);
	codec_node_mask(c, limits, &header->quarantined);
	codec_node_mask(c, limits, &header->released);
	codec_u16(c, &header->left_out_epochs);
	wire_codec_bounded_u64(c, &header->lease_us);
	wire_codec_bounded_u64(c, &header->lease_epoch);
	wire_codec_bounded_u64(c, &header->timeout_us);
	codec_u64(c, &header->ratio_left_us);
	if (sites)
		codec_u16(c, &header->site_lease_left);
	else if (c->is_reader)
		header->site_lease_left = 0;
	codec_cluster_record(c, cluster, sites);
	codec_cluster_voters(c, cluster, voters);
	codec_validate(c, header->ratio_left_us <= RATIO_TIME_MAX_US &&
				  wire_is_valid_record_header(&cluster->version, &cluster->request,
							      limits) &&
				  cluster->mode < CLUSTER_MODE_COUNT_ &&
				  cluster->ratio <= RATIO_MAX &&
				  wire_is_valid_number(cluster->config_generation) &&
				  cluster->site < SITE_ROLE_COUNT_);
	codec_u64(c, &header->desired_digest);
	codec_u64(c, &header->durable_digest);
	codec_u64(c, &header->observed_digest);
	codec_u8(c, &header->mode);
	/*
	 * Reject NODE_MODE_UNKNOWN. It stands for a node that has never been seen, so no node
	 * reports it about itself.
	 */
	codec_validate(c, header->mode > NODE_MODE_UNKNOWN && header->mode < NODE_MODE_COUNT_);
	codec_header_flags(c, header);
	codec_validate(c, sites || !header->etcd_ok);
}

/*
 * Encodes or decodes the sender's entries about its peers. If `continuation` is set, the entries
 * are omitted, because the first datagram of the heartbeat already has them. In a large cluster,
 * repeating them would leave little space for records.
 */
static inline void codec_peer_entries(struct codec *c, const struct hb_limits *limits,
				      struct heartbeat_header *header, bool continuation)
{
	node_mask reachable = 0, grant = 0;

	for (unsigned int i = 0; !c->is_reader && i < header->n_peers; i++) {
		reachable |= header->peer[i].reachable ? node_bit(i) : 0;
		grant |= header->peer[i].grant ? node_bit(i) : 0;
	}
	codec_u8(c, &header->n_peers);
	codec_node_mask(c, limits, &reachable);
	codec_node_mask(c, limits, &grant);
	codec_validate(c, header->n_peers > 0 && header->n_peers <= limits->n_nodes &&
				  (uint64_t)(reachable | grant) >> header->n_peers == 0);
	if (c->is_reader ? codec_bytes_left(c) == 0 : continuation)
		return;
	for (unsigned int i = 0; !c->failed && i < NODES_MAX && i < header->n_peers; i++) {
		struct peer_entry *p = &header->peer[i];

		if (!codec_reserve(c, PEER_BYTES))
			return;
		wire_codec_bounded_u64(c, &p->incarnation);
		wire_codec_bounded_u64(c, &p->stamp.us);
		codec_u32(c, &p->age_us);
		codec_u32(c, &p->grant_expiry_us);
		codec_u8(c, &p->paths);
		if (!c->is_reader)
			continue;
		p->reachable = node_mask_has(reachable, i);
		p->grant = node_mask_has(grant, i);
	}
}

static bool request_has_force_flag(uint8_t kind)
{
	return kind == REQUEST_NODE_STOP || kind == REQUEST_NODE_SHUTDOWN ||
	       kind == REQUEST_NODE_REBOOT || kind == REQUEST_SITE_PROMOTE ||
	       kind == REQUEST_NODE_STANDBY;
}

/*
 * Encodes or decodes one 16-bit operand of a request. If the request uses the operand (`named`),
 * its value must be below `limit`. An unused operand must be 0.
 */
static void codec_request_operand(struct codec *c, bool named, uint16_t *v, unsigned int limit)
{
	uint16_t none = 0;

	codec_u16(c, named || c->is_reader ? v : &none);
	codec_validate(c, *v < (named ? limit : 1));
}

/*
 * Encodes or decodes a request that a node forwards to the coordinator. Fields that this kind of
 * request does not use are sent as 0.
 */
static void codec_request(struct codec *c, const struct hb_limits *limits, struct request *request)
{
	enum request_object_type object_type;
	uint16_t objects;
	/* Whether this kind of request has a force flag, which is carried in the `ratio` field. */
	bool force;

	codec_request_id(c, &request->id);
	codec_u8(c, &request->kind);
	codec_u8(c, &request->target);
	object_type = request_kind_object_type(request->kind);
	force = request_has_force_flag(request->kind);
	objects = object_type == REQUEST_ON_MONITOR  ? limits->n_monitors
		  : object_type == REQUEST_ON_VOLUME ? limits->n_volumes
						     : limits->n_resources;
	codec_request_operand(c, object_type == REQUEST_ON_GROUP, &request->group,
			      limits->n_groups);
	codec_request_operand(c,
			      object_type == REQUEST_ON_RESOURCE ||
				      object_type == REQUEST_ON_MONITOR ||
				      object_type == REQUEST_ON_VOLUME,
			      &request->object, objects);
	/*
	 * The timeout multiplier and its duration are not range-checked here. The coordinator
	 * rejects invalid values with REPLY_BAD_VALUE.
	 */
	codec_request_operand(c, force || request->kind == REQUEST_RATIO_SET, &request->ratio,
			      force ? 2 : UINT16_MAX + 1);
	codec_u64(c, &request->value);
	codec_validate(c, wire_is_valid_request_id(&request->id, limits) &&
				  request->kind != REQUEST_NONE &&
				  request->kind < REQUEST_KIND_COUNT_ &&
				  !request_kind_is_local(request->kind) &&
				  wire_is_node_or_none(request->target, limits));
}

static void codec_request_reply(struct codec *c, const struct hb_limits *limits,
				struct request_reply *reply)
{
	codec_request_id(c, &reply->id);
	codec_u8(c, &reply->code);
	codec_validate(c, wire_is_valid_request_id(&reply->id, limits) && reply->code < REPLY_HELD);
}

/* The largest cluster omits this section, which would leave no space for the largest record. */
static size_t continuity_section_size(const struct heartbeat_header *header)
{
	return header->knows_continuity && header->n_peers < NODES_MAX ? SECTION_BYTES + 1 : 0;
}

static size_t hardware_section_size(const struct heartbeat_header *header)
{
	return header->hardware && header->n_peers < NODES_MAX ? SECTION_BYTES + 1 : 0;
}

static size_t snapshot_section_size(const struct heartbeat_header *header)
{
	return header->snapshot.number > 0 ? SECTION_BYTES + SNAPSHOT_ID_BYTES : 0;
}

/*
 * Returns the maximum number of request replies in one datagram. The limit is lower in very large
 * clusters, to leave space for the largest record.
 */
static unsigned int max_replies_per_part(const struct heartbeat_header *header)
{
	size_t used = WIRE_ORIGIN_BYTES + SECTION_BYTES + HB_HEADER_BYTES + SECTION_BYTES +
		      PEERS_FIXED_BYTES + header->n_peers * (size_t)PEER_BYTES + SECTION_BYTES +
		      SECTION_BYTES + RECORDS_FIXED_BYTES + GROUP_RECORD_MAX +
		      continuity_section_size(header) + hardware_section_size(header);
	size_t n;

	if (cluster_needs_voter_format(&header->cluster))
		used += CLUSTER_VOTERS_BYTES;
	if (header->request.kind != REQUEST_NONE)
		used += SECTION_BYTES + REQUEST_BYTES;
	n = used < HB_BODY_MAX ? (HB_BODY_MAX - used) / WIRE_REPLY_BYTES : 0;
	return n < HB_REPLIES_PER_PART ? (unsigned int)n : HB_REPLIES_PER_PART;
}

/*
 * Encodes as many request replies as fit into one datagram. Later datagrams continue with the
 * remaining replies, in round-robin order.
 */
static void encode_replies(struct codec *c, const struct heartbeat_header *header,
			   const struct hb_limits *limits, struct hb_cursor *cursor)
{
	unsigned int max = max_replies_per_part(header),
		     i = cursor->reply < header->n_replies ? cursor->reply : 0;
	unsigned int end = header->n_replies - i < max ? header->n_replies : i + max;
	uint8_t *section;

	if (i < end) {
		section = wire_section_begin(c, SECTION_REPLIES);
		for (; i < end; i++)
			codec_request_reply(c, limits, codec_unconst(&header->replies[i]));
		wire_section_end(c, section);
	}
	if (!c->failed)
		cursor->reply = end < header->n_replies ? (uint8_t)end : 0;
}

static void decode_replies(struct codec *c, const struct hb_limits *limits,
			   struct heartbeat_header *ret)
{
	size_t n = codec_bytes_left(c) / WIRE_REPLY_BYTES;

	codec_validate(c, n >= 1 && n <= max_replies_per_part(ret) && n <= limits->n_nodes);
	for (size_t i = 0; !c->failed && i < n; i++)
		codec_request_reply(c, limits, &ret->replies[i]);
	ret->n_replies = c->failed ? 0 : (uint8_t)n;
}

/*
 * Encodes the header, peers and request sections of a heartbeat, followed by the replies starting
 * at index cursor->reply.
 */
static _codec_fast_ void encode_header_sections(struct codec *c,
						const struct heartbeat_header *header,
						const struct hb_limits *limits,
						struct hb_cursor *cursor)
{
	struct codec w = codec_writer(c->at, codec_bytes_left(c));
	struct heartbeat_header *source = codec_unconst(header);
	uint8_t *section = wire_section_begin(&w, SECTION_HEADER);

	codec_heartbeat_header(&w, limits, source);
	wire_section_end(&w, section);
	section = wire_section_begin(&w, SECTION_PEERS);
	codec_peer_entries(&w, limits, source, cursor->use_continuation && cursor->part > 0);
	wire_section_end(&w, section);
	if (header->request.kind != REQUEST_NONE) {
		section = wire_section_begin(&w, SECTION_REQUEST);
		codec_request(&w, limits, &source->request);
		wire_section_end(&w, section);
	}
	encode_replies(&w, header, limits, cursor);
	c->at = w.at;
	c->failed = c->failed || w.failed;
}

/* Returns whether every node ID in the heartbeat header is below limits->n_nodes. */
static bool are_node_ids_in_range(const struct heartbeat_header *header,
				  const struct hb_limits *limits)
{
	return wire_is_valid_node_mask(header->accepted.members | header->installed.members |
					       header->proposed | header->quarantined |
					       header->released | header->cluster.voters |
					       header->cluster.next_voters,
				       limits) &&
	       wire_is_node_or_none(header->accepted.coordinator, limits) &&
	       wire_is_node_or_none(header->installed.coordinator, limits) &&
	       wire_is_valid_request_id(&header->cluster.request, limits);
}

static void restrict_view_to_our_nodes(struct view *view, const struct hb_limits *limits)
{
	view->members &= node_bit(limits->n_nodes) - 1;
	if (view->coordinator >= limits->n_nodes)
		view->coordinator = NODE_NONE;
}

/*
 * Adapts the header from a sender whose configuration has more or fewer nodes than ours. Only the
 * information about nodes that this node also knows is kept (rule J1).
 */
static void restrict_header_to_our_nodes(struct heartbeat_header *header,
					 const struct hb_limits *limits)
{
	if (limits->n_nodes < NODES_MAX) {
		restrict_view_to_our_nodes(&header->accepted, limits);
		restrict_view_to_our_nodes(&header->installed, limits);
	}
	header->proposed = header->quarantined = header->released = 0;
	header->cluster.request.node = NODE_NONE;
}

static bool validate_header_node_ids(struct heartbeat_header *header,
				     const struct hb_limits *limits)
{
	const struct hb_limits own = {.n_nodes = header->n_peers};

	if (!are_node_ids_in_range(header, &own))
		return false;
	if (header->n_peers != limits->n_nodes)
		restrict_header_to_our_nodes(header, limits);
	return true;
}

/* Decodes one header, peers, request or replies section. */
static _codec_fast_ bool decode_header_section(const uint8_t *data, size_t n, unsigned int type,
					       const struct hb_limits *limits,
					       struct heartbeat_header *ret)
{
	const struct hb_limits any = {.n_nodes = NODES_MAX};
	struct codec r = codec_reader(data, n);

	switch (type) {
	case SECTION_HEADER:
		codec_heartbeat_header(&r, &any, ret);
		break;
	case SECTION_PEERS:
		codec_peer_entries(&r, &any, ret, false);
		codec_validate(&r, validate_header_node_ids(ret, limits));
		break;
	case SECTION_REQUEST:
		codec_request(&r, limits, &ret->request);
		break;
	case SECTION_REPLIES:
	default:
		decode_replies(&r, limits, ret);
	}
	return !r.failed && codec_bytes_left(&r) == 0;
}

/* ---- record sections: groups, resources, nodes, monitors, fences, volumes ---- */

static inline void codec_group_entry(struct codec *c, const struct hb_limits *limits,
				     struct group_desired *desired, struct group_observed *observed)
{
	struct codec_bits flags;
	unsigned int resources;

	if (!codec_reserve(c, RECORD_HEADER_BYTES + 7))
		return;
	resources = codec_group_record(c, desired);
	if (!codec_reserve(c, 11))
		return;
	wire_codec_bounded_u64(c, &observed->since.us);
	flags = codec_bits_begin(c);
	codec_bits_u8(c, &flags, 6, &observed->state);
	codec_bits_u8(c, &flags, 2, &observed->leak);
	codec_bits_end(c, &flags);
	codec_u8(c, &observed->failed_attempt);
	flags = codec_bits_begin(c);
	codec_bit(c, &flags, &observed->halted);
	codec_bit(c, &flags, &observed->by_monitor);
	_Static_assert(PREREQ_COUNT_ <= 8, "three bits do");
	codec_bits_u8(c, &flags, 3, &observed->unmet_prereq);
	codec_bits_u8(c, &flags, 2, &observed->unmanaged);
	codec_bits_end(c, &flags);
	codec_validate(c, resources <= limits->n_resources &&
				  wire_is_valid_record_header(&desired->version, &desired->request,
							      limits) &&
				  desired->target_state < TARGET_STATE_COUNT_ &&
				  desired->cause < CAUSE_COUNT_ &&
				  wire_is_node_or_none(desired->owner, limits) &&
				  wire_is_node_or_none(desired->target, limits) &&
				  observed->state < GROUP_STATE_COUNT_ &&
				  observed->leak < LEAK_KIND_COUNT_ &&
				  desired->leak_on <= limits->n_nodes &&
				  observed->unmet_prereq < PREREQ_COUNT_ &&
				  observed->unmanaged < UNMANAGED_COUNT_);
}

static inline void codec_resource_entry(struct codec *c, struct resource_observed *observed)
{
	if (!codec_reserve(c, 2))
		return;
	codec_u8(c, &observed->state);
	codec_u8(c, &observed->failures);
	codec_validate(c, observed->state < RESOURCE_STATE_COUNT_);
}

static inline void codec_node_entry(struct codec *c, const struct hb_limits *limits,
				    struct node_desired *desired)
{
	if (!codec_reserve(c, RECORD_HEADER_BYTES + 10))
		return;
	codec_node_record(c, desired);
	codec_validate(c,
		       wire_is_valid_record_header(&desired->version, &desired->request, limits) &&
			       wire_is_valid_number(desired->incarnation) &&
			       desired->target_state < TARGET_STATE_COUNT_ &&
			       desired->power < POWER_ACTION_COUNT_);
}

/*
 * Encodes or decodes the record of one monitor. Optional fields are omitted, so that a healthy
 * monitor that has never been suspended takes only one byte.
 */
static inline void codec_monitor_entry(struct codec *c, const struct hb_limits *limits,
				       struct monitor_desired *desired,
				       struct monitor_observed *observed)
{
	bool counts = !c->is_reader && (observed->restarts || observed->failovers);
	bool written = !c->is_reader && desired->version.epoch;
	struct codec_bits flags = codec_bits_begin(c);

	if (c->is_reader) {
		*desired = (struct monitor_desired){};
		*observed = (struct monitor_observed){};
	}
	_Static_assert(MONITOR_STATUS_COUNT_ <= 8, "a status fits into three bits");
	codec_bits_u8(c, &flags, 3, &observed->status);
	codec_bit(c, &flags, &observed->final);
	codec_bit(c, &flags, &counts);
	codec_bit(c, &flags, &written);
	codec_bits_end(c, &flags);
	codec_validate(c, observed->status < MONITOR_STATUS_COUNT_);
	if (counts) {
		codec_u8(c, &observed->restarts);
		codec_u8(c, &observed->failovers);
		codec_validate(c, observed->restarts || observed->failovers);
	}
	if (written && codec_reserve(c, RECORD_HEADER_BYTES + 8)) {
		codec_monitor_record(c, desired);
		codec_validate(c, desired->version.epoch &&
					  wire_is_valid_record_header(&desired->version,
								      &desired->request, limits) &&
					  wire_is_valid_node_mask(
						  desired->suspended | desired->failing, limits));
	}
}

/*
 * Returns whether the record contains a request to fence the node. A valid request has both an
 * executor and an epoch. Either field suffices here, so that a malformed request is encoded and
 * rejected by the receiver rather than silently dropped.
 */
static bool has_fence_request(const struct fence_target_record *record)
{
	return record->executor != NODE_NONE || record->executor_epoch;
}

/*
 * Encodes or decodes the fencing record of one node. If fencing has been requested, the record
 * names the executing node and the epoch of a view. Fields that are not set are omitted.
 */
static inline void codec_fence_entry(struct codec *c, const struct hb_limits *limits,
				     struct fence_target_record *record)
{
	bool ordered = !c->is_reader && has_fence_request(record),
	     off = !c->is_reader && record->off_incarnation;
	struct codec_bits flags = codec_bits_begin(c);

	if (c->is_reader)
		*record = (struct fence_target_record){.executor = NODE_NONE};
	_Static_assert(FENCE_STATE_COUNT_ <= 8 && FENCE_CHECK_COUNT_ <= 8, "three bits do");
	codec_bits_u8(c, &flags, 3, &record->state);
	codec_bits_u8(c, &flags, 3, &record->check);
	codec_bit(c, &flags, &ordered);
	codec_bit(c, &flags, &off);
	codec_bits_end(c, &flags);
	codec_validate(c, record->state < FENCE_STATE_COUNT_ && record->check < FENCE_CHECK_COUNT_);
	if (ordered) {
		wire_codec_bounded_u64(c, &record->executor_epoch);
		codec_u8(c, &record->executor);
		codec_validate(c, record->executor_epoch && record->executor < limits->n_nodes);
	}
	if (off) {
		wire_codec_bounded_u64(c, &record->off_incarnation);
		codec_validate(c, record->off_incarnation);
	}
}

static bool has_database_fields(const struct volume_desired *desired,
				const struct volume_observed *observed)
{
	return desired->history || desired->acknowledged.timeline ||
	       observed->database.position.timeline || database_observed_flags(&observed->database);
}

static void codec_database_fields(struct codec *c, struct volume_desired *desired,
				  struct volume_observed *observed)
{
	struct codec_bits flags;

	codec_database_record(c, desired);
	codec_log_position(c, &observed->database.position);
	flags = codec_bits_begin(c);
	codec_bit(c, &flags, &observed->database.verified);
	codec_bit(c, &flags, &observed->database.primary);
	codec_bit(c, &flags, &observed->database.diverged);
	codec_bit(c, &flags, &observed->database.readable);
	codec_bit(c, &flags, &observed->database.lacks_standby);
	codec_bit(c, &flags, &observed->database.has_slots);
	codec_bit(c, &flags, &observed->database.has_space);
	codec_bits_end(c, &flags);
	codec_validate(c, has_database_fields(desired, observed));
}

static inline void codec_volume_entry(struct codec *c, const struct hb_limits *limits,
				      struct volume_desired *desired,
				      struct volume_observed *observed)
{
	bool database = !c->is_reader && has_database_fields(desired, observed);
	bool stamps = !c->is_reader && (desired->stamps[0] || desired->stamps[1]);
	struct codec_bits flags;

	if (c->is_reader) {
		memset(desired, 0, sizeof *desired);
		memset(observed, 0, sizeof *observed);
	}
	if (!codec_reserve(c, RECORD_HEADER_BYTES + 44))
		return;
	codec_volume_record(c, desired);
	wire_codec_bounded_u64(c, &observed->report_seq);
	codec_u64(c, &observed->lost_s);
	codec_u32(c, &observed->in_sync);
	codec_u8(c, &observed->percent);
	flags = codec_bits_begin(c);
	_Static_assert(REPLICA_STATE_COUNT_ <= 8 && MAYBE_STALE_COUNT_ <= 4,
		       "three and two bits do");
	codec_bits_u8(c, &flags, 3, &observed->replica_state);
	codec_bits_u8(c, &flags, 2, &observed->maybe_stale);
	codec_bit(c, &flags, &database);
	codec_bit(c, &flags, &stamps);
	codec_bits_end(c, &flags);
	if (database)
		codec_database_fields(c, desired, observed);
	if (stamps) {
		codec_replica_stamps(c, desired);
		codec_validate(c, !database && (desired->stamps[0] || desired->stamps[1]));
	}
	codec_validate(
		c,
		wire_is_valid_record_header(&desired->version, &desired->request, limits) &&
			wire_is_valid_node_mask(desired->up_to_date | observed->in_sync, limits) &&
			wire_is_node_or_none(desired->last_owner, limits) &&
			wire_is_valid_number(desired->report_seq) && observed->percent <= 100 &&
			observed->replica_state < REPLICA_STATE_COUNT_ &&
			observed->maybe_stale < MAYBE_STALE_COUNT_);
}

/*
 * Encodes or decodes the i-th record of a section. A decoded record is stored in the caller's
 * buffer, to which `v` points.
 */
static inline void codec_record_by_type(struct codec *c, enum wire_section type,
					const struct hb_limits *limits, const struct heartbeat *v,
					unsigned int i)
{
	switch ((unsigned int)type) {
	case SECTION_GROUPS:
		codec_group_entry(c, limits, codec_unconst(&v->desired_groups[i]),
				  codec_unconst(&v->observed_groups[i]));
		break;
	case SECTION_RESOURCES:
		codec_resource_entry(c, codec_unconst(&v->observed_resources[i]));
		break;
	case SECTION_NODES:
		codec_node_entry(c, limits, codec_unconst(&v->desired_nodes[i]));
		break;
	case SECTION_MONITORS:
		codec_monitor_entry(c, limits, codec_unconst(&v->desired_monitors[i]),
				    codec_unconst(&v->observed_monitors[i]));
		break;
	case SECTION_VOLUMES:
		codec_volume_entry(c, limits, codec_unconst(&v->desired_volumes[i]),
				   codec_unconst(&v->observed_volumes[i]));
		break;
	case SECTION_FENCES:
	default:
		codec_fence_entry(c, limits, codec_unconst(&v->fences[i]));
	}
}

/*
 * Returns whether the heartbeat has a non-empty fencing record. If all records are empty, the fence
 * section is omitted.
 */
static bool has_fence_information(const struct heartbeat *v)
{
	for (unsigned int i = 0; i < v->n_fences; i++) {
		const struct fence_target_record *record = &v->fences[i];

		if (record->state || record->check || record->off_incarnation ||
		    has_fence_request(record))
			return true;
	}
	return false;
}

/*
 * Describes which records of one section a heartbeat holds. `first` and `n` point to the
 * heartbeat's fields for the first index and the count, and `limit` is the number of such objects
 * in the configuration.
 */
struct range {
	uint16_t *first, *n;
	uint16_t limit;
};

static struct range get_section_record_range(enum wire_section type, const struct hb_limits *limits,
					     struct heartbeat *v)
{
	switch ((unsigned int)type) {
	case SECTION_GROUPS:
		return (struct range){&v->first_group, &v->n_groups, limits->n_groups};
	case SECTION_RESOURCES:
		return (struct range){&v->first_resource, &v->n_resources, limits->n_resources};
	case SECTION_NODES:
		return (struct range){&v->first_node, &v->n_nodes, limits->n_nodes};
	case SECTION_MONITORS:
		return (struct range){&v->first_monitor, &v->n_monitors, limits->n_monitors};
	case SECTION_VOLUMES:
		return (struct range){&v->first_volume, &v->n_volumes, limits->n_volumes};
	case SECTION_FENCES:
	default:
		return (struct range){&v->first_fence, &v->n_fences, limits->n_nodes};
	}
}

static unsigned int count_section_records(enum wire_section type, const struct hb_limits *limits,
					  const struct heartbeat *v)
{
	return type == SECTION_FENCES && !has_fence_information(v)
		       ? 0
		       : *get_section_record_range(type, limits, codec_unconst(v)).n;
}

/*
 * Returns the index of the first record from `i` on that is in the set `only`, or `n` if there is
 * none. If `only` is NULL, all records count.
 */
static unsigned int next_selected_record(const struct hb_record_set *only, enum wire_section type,
					 unsigned int i, unsigned int n)
{
	while (only && i < n && !(only->bits[type - SECTION_GROUPS][i / 64] & 1ULL << i % 64))
		i++;
	return i;
}

/* Encodes as many records of one section as fit. Returns true if all were written. */
static inline bool encode_record_section(struct codec *c, enum wire_section type,
					 const struct hb_limits *limits, const struct heartbeat *v,
					 struct hb_cursor *cursor)
{
	struct range range = get_section_record_range(type, limits, codec_unconst(v));
	unsigned int n = count_section_records(type, limits, v);
	unsigned int first = next_selected_record(cursor->only, type, cursor->record, n), i = first;
	struct codec w = *c;
	uint8_t *length;

	cursor->record = (uint16_t)first;
	if (i >= n)
		return true;
	length = wire_section_begin(&w, type);
	codec_put_u16(&w, (uint16_t)(*range.first + i));
	for (; i < n && next_selected_record(cursor->only, type, i, i + 1) == i; i++) {
		struct codec before = w;

		codec_record_by_type(&w, type, limits, v, i);
		if (w.failed) {
			w = before;
			break;
		}
	}
	if (i == first) /* Not even one record fits. */
		return false;
	wire_section_end(&w, length);
	*c = w;
	/*
	 * A section can hold only consecutive records, so any after a gap must go into the next
	 * datagram.
	 */
	cursor->record = (uint16_t)next_selected_record(cursor->only, type, i, n);
	return cursor->record >= n;
}

/* Returns the version of the record's desired state, or NULL if it has none. */
static const struct record_version *get_record_version(enum wire_section type,
						       const struct heartbeat *v, unsigned int i)
{
	switch ((unsigned int)type) {
	case SECTION_GROUPS:
		return &v->desired_groups[i].version;
	case SECTION_NODES:
		return &v->desired_nodes[i].version;
	case SECTION_MONITORS:
		return &v->desired_monitors[i].version;
	case SECTION_VOLUMES:
		return &v->desired_volumes[i].version;
	default:
		return NULL;
	}
}

/*
 * Returns a hash with which the sender detects changes to record `i`. It covers only what this node
 * has written: the observed state and, on the coordinator, the desired state. Changes learned from
 * other nodes thus cause no extra datagrams.
 */
static uint32_t hash_locally_written_state(enum wire_section type, const struct hb_limits *limits,
					   const struct heartbeat *v, unsigned int i)
{
	/*
	 * The size in bytes of the observed state at the end of an encoded record, by record type.
	 */
	static const size_t own[SECTION_END_] = {[SECTION_GROUPS] = 11};
	const struct record_version *version = get_record_version(type, v, i);
	const struct view *view = &v->header.installed;
	uint8_t record[GROUP_RECORD_MAX];
	struct codec w = codec_writer(record, sizeof record);
	size_t from = 0, n;

	codec_record_by_type(&w, type, limits, v, i);
	n = (size_t)(w.at - record);
	if (version && !(view->epoch && view->coordinator == v->header.node &&
			 version->epoch == view->epoch)) {
		if (type == SECTION_MONITORS)
			n -= version->epoch ? RECORD_HEADER_BYTES + 8 : 0;
		else if (type == SECTION_VOLUMES)
			from = RECORD_HEADER_BYTES + 22;
		else
			from = n - own[type];
	}
	return (uint32_t)hash64(HASH64_INIT, record + from, n - from);
}

static inline void decode_records(struct codec *c, enum wire_section type,
				  const struct hb_limits *limits, struct heartbeat *ret)
{
	struct range range = get_section_record_range(type, limits, ret);
	unsigned int max, n = 0;

	codec_u16(c, range.first);
	max = *range.first < range.limit ? (unsigned int)range.limit - *range.first : 0;
	for (; n < max && codec_bytes_left(c) > 0 && !c->failed; n++)
		codec_record_by_type(c, type, limits, ret, n);
	codec_validate(c, n > 0);
	*range.n = (uint16_t)n;
}

/* Encodes as many records as fit, and advances the cursor. */
static _codec_fast_ void encode_record_sections(struct codec *c, const struct heartbeat *v,
						const struct hb_limits *limits,
						struct hb_cursor *cursor)
{
	struct codec w = codec_writer(c->at, codec_bytes_left(c));

	if (cursor->section < SECTION_GROUPS)
		cursor->section = SECTION_GROUPS;
	while (cursor->section < SECTION_END_ &&
	       encode_record_section(&w, cursor->section, limits, v, cursor)) {
		cursor->section++;
		cursor->record = 0;
	}
	c->at = w.at;
}

/* Decodes one section into the record buffers that *ret points to. */
static _codec_fast_ bool decode_record_section(const uint8_t *data, size_t n, unsigned int type,
					       const struct hb_limits *limits,
					       struct heartbeat *ret)
{
	struct codec r = codec_reader(data, n);

	/* Passing constants lets the compiler generate a specialized loop for each record type. */
	if (type == SECTION_GROUPS)
		decode_records(&r, SECTION_GROUPS, limits, ret);
	else if (type == SECTION_RESOURCES)
		decode_records(&r, SECTION_RESOURCES, limits, ret);
	else if (type == SECTION_MONITORS)
		decode_records(&r, SECTION_MONITORS, limits, ret);
	else
		decode_records(&r, type, limits, ret);
	return !r.failed && codec_bytes_left(&r) == 0;
}

/* ---- the whole body ---- */

/*
 * Each datagram must have space for at least one record of any type, so that encoding always makes
 * progress.
 */
_Static_assert(HB_BODY_MAX - WIRE_ORIGIN_BYTES - (SECTION_BYTES + HB_HEADER_BYTES) -
			       (SECTION_BYTES + PEERS_FIXED_BYTES + NODES_MAX * PEER_BYTES) -
			       (SECTION_BYTES + REQUEST_BYTES) -
			       (SECTION_BYTES + WIRE_REPLY_BYTES) >=
		       SECTION_BYTES + RECORDS_FIXED_BYTES + GROUP_RECORD_MAX,
	       "the largest head, one answer and one row fit");

static void codec_sender_and_sequence(struct codec *c, struct heartbeat_header *header,
				      uint16_t *part)
{
	codec_u8(c, &header->node);
	wire_codec_bounded_u64(c, &header->incarnation);
	wire_codec_bounded_u64(c, &header->sequence);
	codec_u16(c, part);
	/* Incarnation 0 is reserved for a node that was never seen. */
	codec_validate(c, header->incarnation > 0 && *part < HB_PARTS_MAX);
}

/*
 * Returns the encoded size of the section with the sender's MAC addresses. Returns 0 in very large
 * clusters, which omit the section to leave space for the largest record.
 */
static size_t mac_section_size(const struct heartbeat_header *header)
{
	if (header->macs.n == 0 || header->n_peers > NODES_MAX / 2)
		return 0;
	return SECTION_BYTES + (size_t)header->macs.n * MAC_LIST_BYTES;
}

static void encode_mac_section(struct codec *c, const struct mac_list *list)
{
	uint8_t *section = wire_section_begin(c, SECTION_MACS);

	for (uint8_t i = 0; i < list->n; i++)
		codec_put_bytes(c, list->mac[i], MAC_LIST_BYTES);
	wire_section_end(c, section);
}

static bool decode_mac_section(const uint8_t *data, size_t n, struct heartbeat_header *ret)
{
	if (n == 0 || n % MAC_LIST_BYTES != 0 || n > sizeof ret->macs.mac)
		return false;
	memcpy(ret->macs.mac, data, n);
	ret->macs.n = (uint8_t)(n / MAC_LIST_BYTES);
	return mac_section_size(ret) > 0;
}

static void encode_continuity_section(struct codec *c, const struct heartbeat_header *header)
{
	uint8_t *section = wire_section_begin(c, SECTION_CONTINUITY);

	codec_put_u8(c, (uint8_t)(header->system_disk << 1 | header->may_continue));
	wire_section_end(c, section);
}

static bool decode_continuity_section(const uint8_t *data, size_t n, struct heartbeat_header *ret)
{
	if (n != 1 || data[0] >> 1 >= SYSTEM_DISK_COUNT_)
		return false;
	ret->knows_continuity = true;
	ret->may_continue = data[0] & 1;
	ret->system_disk = data[0] >> 1;
	return continuity_section_size(ret) > 0;
}

static void encode_hardware_section(struct codec *c, const struct heartbeat_header *header)
{
	uint8_t *section = wire_section_begin(c, SECTION_HARDWARE);

	codec_put_u8(c, header->hardware);
	wire_section_end(c, section);
}

static bool decode_hardware_section(const uint8_t *data, size_t n, struct heartbeat_header *ret)
{
	if (n != 1 || data[0] >= HARDWARE_COUNT_)
		return false;
	ret->hardware = data[0];
	return hardware_section_size(ret) > 0;
}

static void encode_snapshot_section(struct codec *c, const struct heartbeat_header *header)
{
	uint8_t *section = wire_section_begin(c, SECTION_SNAPSHOT);

	wire_codec_snapshot_id(c, NODES_MAX, codec_unconst(&header->snapshot));
	wire_section_end(c, section);
}

/* A witness has no request or replies. In the largest cluster, this section needs their space. */
static bool decode_snapshot_section(const uint8_t *data, size_t n, struct heartbeat_header *ret)
{
	struct codec r = codec_reader(data, n);

	wire_codec_snapshot_id(&r, ret->n_peers, &ret->snapshot);
	return !r.failed && n == SNAPSHOT_ID_BYTES && ret->snapshot.number > 0 &&
	       ret->request.kind == REQUEST_NONE && ret->n_replies == 0;
}

_codec_fast_ size_t hb_wire_body_encode(const struct heartbeat *v, const struct hb_limits *limits,
					struct hb_cursor *cursor, uint8_t *out, size_t size)
{
	size_t reserved = mac_section_size(&v->header) + continuity_section_size(&v->header) +
			  snapshot_section_size(&v->header) + hardware_section_size(&v->header);
	struct codec c = codec_writer(out, size > reserved ? size - reserved : 0);

	codec_sender_and_sequence(&c, codec_unconst(&v->header), &cursor->part);
	encode_header_sections(&c, &v->header, limits, cursor);
	if (c.failed)
		return 0;
	encode_record_sections(&c, v, limits, cursor);
	c = codec_writer(c.at, reserved);
	if (mac_section_size(&v->header))
		encode_mac_section(&c, &v->header.macs);
	if (continuity_section_size(&v->header))
		encode_continuity_section(&c, &v->header);
	if (snapshot_section_size(&v->header))
		encode_snapshot_section(&c, &v->header);
	if (hardware_section_size(&v->header))
		encode_hardware_section(&c, &v->header);
	if (cursor->section == SECTION_END_)
		*cursor = (struct hb_cursor){.reply = cursor->reply};
	else
		cursor->part++;
	return (size_t)(c.at - out);
}

bool wire_is_continuation(const uint8_t *body, size_t n)
{
	struct codec c = codec_reader(body, n);

	(void)codec_advance(&c, WIRE_ORIGIN_BYTES + 1);
	(void)codec_advance(&c, codec_get_u16(&c));
	return codec_get_u8(&c) == SECTION_PEERS && codec_get_u16(&c) == PEERS_FIXED_BYTES;
}

bool wire_decode_link(const uint8_t *body, size_t n, uint8_t *ret)
{
	struct codec c = codec_reader(body, n);

	*ret = 0;
	(void)codec_advance(&c, WIRE_ORIGIN_BYTES);
	while (codec_bytes_left(&c) > 0) {
		unsigned int type = codec_get_u8(&c);
		struct codec section = codec_slice(&c, codec_get_u16(&c));

		if (type != SECTION_LINK)
			continue;
		codec_u8(&section, ret);
		return !section.failed && codec_bytes_left(&section) == 0 && *ret < LINKS_MAX;
	}
	return true;
}

/*
 * Returns whether a section refers to groups, resources, monitors or volumes by index. Such a
 * section cannot be interpreted if the sender's configuration lists different objects (rule C3).
 */
static bool section_has_object_indexes(unsigned int type)
{
	return type == SECTION_REQUEST || type == SECTION_GROUPS || type == SECTION_RESOURCES ||
	       type == SECTION_MONITORS || type == SECTION_VOLUMES;
}

static bool decode_section(const uint8_t *data, size_t n, unsigned int type,
			   const struct hb_limits *limits, struct heartbeat *ret)
{
	if (type == SECTION_MACS)
		return decode_mac_section(data, n, &ret->header);
	if (type == SECTION_CONTINUITY)
		return decode_continuity_section(data, n, &ret->header);
	if (type == SECTION_SNAPSHOT)
		return decode_snapshot_section(data, n, &ret->header);
	if (type == SECTION_HARDWARE)
		return decode_hardware_section(data, n, &ret->header);
	/*
	 * Skip sections that cannot be interpreted. Such a section either comes from a newer minor
	 * version, or refers to nodes or objects that the sender has configured differently. This
	 * test relies on the header section coming first, which decode_all_sections() checks.
	 */
	if (type >= SECTION_END_ ||
	    (type > SECTION_PEERS && ret->header.n_peers != limits->n_nodes) ||
	    (section_has_object_indexes(type) && ret->header.objects_hash != limits->objects_hash))
		return true;
	return type < SECTION_GROUPS ? decode_header_section(data, n, type, limits, &ret->header)
				     : decode_record_section(data, n, type, limits, ret);
}

/*
 * Decodes all sections of a heartbeat, and returns false if any is invalid or a required one is
 * missing. The section types must be in ascending order, which rules out duplicates and lets a
 * newer minor version append sections of its own.
 */
static bool decode_all_sections(struct codec *c, const struct hb_limits *limits,
				struct heartbeat *ret)
{
	const unsigned int needed = 1U << SECTION_HEADER | 1U << SECTION_PEERS;
	unsigned int last = 0, seen = 0;

	while (codec_bytes_left(c) > 0) {
		unsigned int type = codec_get_u8(c);
		size_t n = codec_get_u16(c);
		const uint8_t *data = codec_advance(c, n);

		if (!data || type <= last || !decode_section(data, n, type, limits, ret))
			return false;
		last = type;
		seen |= type <= SECTION_PEERS ? 1U << type : 0;
	}
	return !c->failed && (seen & needed) == needed;
}

_codec_fast_ bool hb_wire_body_decode(const uint8_t *data, size_t n, const struct hb_limits *limits,
				      struct heartbeat_records *records, struct heartbeat *ret)
{
	struct codec c = codec_reader(data, n);
	uint16_t part;

	codec_sender_and_sequence(&c, &ret->header, &part);
	if (c.failed || ret->header.node >= limits->n_nodes)
		return false;
	ret->header.request = (struct request){};
	ret->header.n_peers = ret->header.n_replies = 0;
	ret->header.objects_hash = 0;
	ret->header.macs = (struct mac_list){};
	ret->header.knows_continuity = ret->header.may_continue = false;
	ret->header.system_disk = SYSTEM_DISK_UNKNOWN;
	ret->header.hardware = HARDWARE_ABSENT;
	ret->header.snapshot = (struct snapshot_id){};
	ret->first_group = ret->n_groups = 0;
	ret->first_resource = ret->n_resources = 0;
	ret->first_node = ret->n_nodes = 0;
	ret->first_monitor = ret->n_monitors = 0;
	ret->first_fence = ret->n_fences = 0;
	ret->first_volume = ret->n_volumes = 0;
	ret->desired_groups = records->desired_groups;
	ret->observed_groups = records->observed_groups;
	ret->observed_resources = records->observed_resources;
	ret->desired_nodes = records->desired_nodes;
	ret->desired_monitors = records->desired_monitors;
	ret->observed_monitors = records->observed_monitors;
	ret->fences = records->fences;
	ret->desired_volumes = records->desired_volumes;
	ret->observed_volumes = records->observed_volumes;
	return decode_all_sections(&c, limits, ret) && (part > 0 || !wire_is_continuation(data, n));
}

/* ---- choosing the records for each recipient ---- */

/*
 * The three ways in which records are sent, in the order in which they are used for one heartbeat.
 * Every datagram repeats the header, so with many nodes little space is left for records, and
 * always sending all records to all nodes would overload them.
 *
 * - STAGE_FULL: peers that lack records get all of them.
 * - STAGE_CHANGED: the other peers get the changed records, immediately and again with
 *   the next few heartbeats.
 * - STAGE_ROTATION: with each periodic heartbeat, those peers also get the next datagram
 *   of a continuous cycle through all records, which repairs any remaining loss.
 */

enum stage { STAGE_FULL, STAGE_CHANGED, STAGE_ROTATION, STAGE_END_ };

static bool is_record_set_empty(const struct hb_record_set *records)
{
	static const struct hb_record_set none;

	return memcmp(records, &none, sizeof none) == 0;
}

static void mark_changed_records_in_section(struct hb_tx_state *t, enum wire_section type,
					    const struct heartbeat *v,
					    const struct hb_limits *limits)
{
	unsigned int s = type - SECTION_GROUPS, n = count_section_records(type, limits, v);

	for (unsigned int i = 0; i < n; i++) {
		uint32_t hash = hash_locally_written_state(type, limits, v, i);

		if (hash == t->last_sent[s][i])
			continue;
		t->last_sent[s][i] = hash;
		if (t->initialized)
			t->changed[t->period].bits[s][i / 64] |= 1ULL << i % 64;
	}
}

static void track_changed_records(struct hb_tx_state *t, const struct heartbeat *v,
				  const struct hb_limits *limits)
{
	const struct heartbeat_header *h = &v->header;
	uint64_t digest =
		hash64_mix(hash64_mix(h->desired_digest, h->observed_digest), h->installed.epoch);

	for (unsigned int type = SECTION_GROUPS; type < SECTION_END_; type++)
		/*
		 * Skip the comparison if the digest shows that no record has changed. Fencing and
		 * volume records are always compared, because the digest does not fully cover them.
		 */
		if (type == SECTION_FENCES || type == SECTION_VOLUMES || digest != t->digest ||
		    !t->initialized)
			mark_changed_records_in_section(t, type, v, limits);
	t->digest = digest;
	t->initialized = true;
	t->recent = (struct hb_record_set){};
	for (unsigned int b = 0; b < HB_TX_REPEAT_COUNT; b++)
		for (unsigned int s = 0; s < HB_RECORD_SECTIONS; s++)
			for (unsigned int i = 0; i < RESOURCES_MAX / 64; i++)
				t->recent.bits[s][i] |= t->changed[b].bits[s][i];
}

void hb_tx_plan_heartbeat(struct hb_tx_state *t, const struct heartbeat *v,
			  const struct hb_limits *limits, const struct hb_tx_targets *targets)
{
	/* If all records fit into one datagram, every peer gets them all. */
	node_mask full = t->fits_one_part ? targets->to : targets->to & targets->full;
	node_mask others = targets->to & ~full;
	bool changed = false;

	if (others) {
		track_changed_records(t, v, limits);
		changed = !is_record_set_empty(&t->recent);
	}
	t->to[STAGE_FULL] = full;
	t->to[STAGE_CHANGED] = changed ? others : 0;
	t->to[STAGE_ROTATION] = !changed || targets->periodic ? others : 0;
	t->stage = STAGE_FULL;
	t->part = t->n = 0;
	if (!targets->periodic)
		return;
	t->period = (uint8_t)((t->period + 1) % HB_TX_REPEAT_COUNT);
	t->changed[t->period] = (struct hb_record_set){};
}

/*
 * Returns whether all datagrams of the current stage (all records, changed records, or rotation)
 * have been encoded. Also notes whether all records have fitted into one datagram.
 */
static bool is_tx_stage_finished(struct hb_tx_state *t)
{
	const struct hb_cursor *c = t->stage == STAGE_ROTATION ? &t->rotation : &t->parts;

	if (t->n == 0)
		return false;
	t->reply = c->reply;
	if (t->stage == STAGE_FULL && !c->section)
		t->fits_one_part = t->n == 1;
	if (t->stage == STAGE_ROTATION && t->from_start)
		t->fits_one_part = !c->section;
	return t->stage == STAGE_ROTATION || !c->section;
}

struct hb_cursor *hb_tx_next_part(struct hb_tx_state *t, node_mask *ret_to)
{
	struct hb_cursor *c;

	while (t->stage < STAGE_END_ && (!t->to[t->stage] || is_tx_stage_finished(t))) {
		if (t->stage == STAGE_FULL)
			/*
			 * The remaining stages send to other peers, so the numbering of datagrams
			 * restarts at 0.
			 */
			t->part = 0;
		t->stage++;
		t->n = 0;
	}
	if (t->stage == STAGE_END_)
		return NULL;
	c = t->stage == STAGE_ROTATION ? &t->rotation : &t->parts;
	if (t->n == 0 && t->stage != STAGE_ROTATION)
		*c = (struct hb_cursor){.only = t->stage == STAGE_CHANGED ? &t->recent : NULL};
	if (t->n == 0)
		t->from_start = !c->section;
	c->reply = t->reply;
	c->part = t->part++;
	c->use_continuation = true;
	t->n++;
	*ret_to = t->to[t->stage];
	return c;
}
