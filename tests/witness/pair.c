/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One simulated pair: the part of holdfastd that a witness can observe. */
#include "tests/witness/pairs.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/digest.h"

#include <assert.h>
#include <stdio.h>
#include <sys/epoll.h>

#define PENDING_MAX 256

/* An event that an action has caused. It is delivered after the remaining actions of that step. */
struct pending_event {
	struct pair_node *node;
	struct core_event event;
	size_t n; /* For a heartbeat: the length of `datagram`. */
	uint8_t datagram[HB_DATAGRAM_MAX];
};

static struct pending_event pending[PENDING_MAX];
static size_t first_pending, n_pending;

static void fill_timing(const struct pairs_options *options, struct core_config *config)
{
	config->interval_us = options->interval_us;
	config->timeout_us = options->timeout_us;
	config->lease_us = options->timeout_us;
	config->lease_margin_us = 20 * USEC_PER_MSEC;
	config->drift_ppm = 1000;
	config->late_percent = 80;
	config->startup_wait_us = 2 * options->timeout_us;
	config->request_timeout_us = 60 * USEC_PER_SEC;
	config->flap_limit = 8;
	config->flap_window_us = USEC_PER_SEC;
	config->quarantine_us = config->quarantine_max_us = USEC_PER_SEC;
}

/* Returns a static configuration with one group, which runs on either data node. */
static const struct core_config *make_config(const struct pairs_options *options, uint8_t self)
{
	static struct core_config config;

	config = (struct core_config){
		.n_nodes = DATA_NODES + 1,
		.self = self,
		.n_links = options->n_links,
		.n_groups = 1,
		.n_resources = 1,
		.n_monitors = options->n_monitors,
		.takeover = TAKEOVER_LEASE,
		.config_hash = 1,
		.safety_hash = 2,
		.objects_hash = 3,
		.nodes = {{.name = "n1", .votes = 1, .hosts = true},
			  {.name = "n2", .votes = 1, .hosts = true},
			  {.name = "w", .votes = 1, .keyless = true}},
		.groups = {{.name = "web", .autostart = true, .n_nodes = 2, .nodes = {0, 1}}},
		.resources = {{.name = "server",
			       .start_timeout_us = 60 * USEC_PER_SEC,
			       .stop_timeout_us = 60 * USEC_PER_SEC}},
	};
	fill_timing(options, &config);
	for (uint16_t i = 0; i < options->n_monitors; i++) {
		(void)snprintf(config.monitors[i].name, NAME_SIZE, "monitor-%u", i);
		config.monitors[i].active_group = config.monitors[i].active_resource = UINT16_MAX;
	}
	return &config;
}

static void make_key(const char *purpose, unsigned int seed, unsigned int index,
		     struct hb_keys *ret)
{
	uint8_t key[DIGEST_BYTES];
	char text[64];

	(void)snprintf(text, sizeof text, "%s %u %u", purpose, seed, index);
	digest_sha256(text, strlen(text), key);
	hb_keys_from_bytes(key, ret);
}

void pair_init(struct pair *pair, const struct pairs_options *options, unsigned int index,
	       int epoll_fd)
{
	pair->options = options;
	pair->epoll_fd = epoll_fd;
	make_key("cluster", options->seed, index, &pair->cluster_keys);
	make_key("witness", options->seed, index, &pair->witness_key);
	(void)snprintf(pair->ticket.cluster_name, NAME_SIZE, "%s", options->name);
	memcpy(pair->ticket.key, pair->witness_key.key[0], HB_KEY_BYTES);
	witness_settings_from_config(make_config(options, 0), WITNESS, &pair->ticket.settings);
	pair->limits = witness_get_limits(options->name, &pair->ticket.settings);
	pair->limits.n_groups = pair->limits.n_resources = 1;
	pair->limits.n_monitors = options->n_monitors;
	for (uint8_t n = 0; n < DATA_NODES; n++) {
		pair->nodes[n].pair = pair;
		pair->nodes[n].self = n;
		for (uint8_t k = 0; k < LINKS_MAX; k++)
			pair->nodes[n].fd[k] = -1;
		node_open_sockets(&pair->nodes[n]);
	}
}

int pair_connect(const struct pair *pair)
{
	const struct sockaddr_storage *address = &pair->options->witness;
	int fd = socket(address->ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), r;

	assert(fd >= 0);
	/* A connected socket ignores replies that come from another address of the witness. */
	r = connect(fd, (const struct sockaddr *)address, address_size(address));
	assert(r == 0);
	return fd;
}

void node_open_sockets(struct pair_node *node)
{
	for (uint8_t k = 0; k < node->pair->options->n_links; k++) {
		struct epoll_event event = {.events = EPOLLIN, .data.ptr = node};
		int fd = pair_connect(node->pair);
		int r = epoll_ctl(node->pair->epoll_fd, EPOLL_CTL_ADD, fd, &event);

		assert(r == 0);
		if (node->fd[k] >= 0)
			(void)close(node->fd[k]);
		node->fd[k] = fd;
	}
}

void node_power_on(struct pair_node *node)
{
	int r;

	assert(!node->core);
	r = core_new(make_config(node->pair->options, node->self), node->disk, NULL,
		     clock_boottime(), &node->core);
	assert(r == 0);
	node->offer.size = 0;
	node_step(node, &(struct core_event){.type = CORE_EVENT_TICK});
}

void node_power_off(struct pair_node *node)
{
	node->core = core_free(node->core);
	node->runs_resource = false;
}

/* ---- actions ---- */

static struct pending_event *add_pending_event(struct pair_node *node, struct core_event event)
{
	struct pending_event *entry = &pending[(first_pending + n_pending) % PENDING_MAX];

	assert(n_pending < PENDING_MAX);
	n_pending++;
	entry->node = node;
	entry->event = event;
	return entry;
}

static struct pair_node *get_other_node(const struct pair_node *node)
{
	return &node->pair->nodes[1 - node->self];
}

static void send_heartbeat(struct pair_node *node)
{
	const struct heartbeat *heartbeat = core_build_heartbeat(node->core, clock_boottime());
	const struct pair *pair = node->pair;
	struct hb_cursor cursor = {};

	node->sent = heartbeat->header;
	do {
		struct pending_event *part = add_pending_event(
			get_other_node(node), (struct core_event){.type = CORE_EVENT_HEARTBEAT});

		part->n = hb_wire_encode_heartbeat(heartbeat, &pair->limits, &pair->cluster_keys,
						   &cursor, part->datagram);
	} while (cursor.part > 0);
	for (uint8_t k = 0; k < pair->options->n_links; k++) {
		uint8_t datagram[HB_DATAGRAM_MAX];
		size_t n = witness_encode_heartbeat(&node->sent, k, &pair->limits,
						    &pair->witness_key, datagram);

		(void)send(node->fd[k], datagram, n, 0);
	}
}

static bool is_chunk_lost(const struct pair *pair)
{
	return (unsigned long)random() % 100 < pair->chunk_loss_percent;
}

static void send_offer(struct pair_node *node, bool repeat)
{
	static struct witness_snapshot snapshot;
	static uint8_t sealed[WITNESS_SEALED_MAX];
	const struct pair *pair = node->pair;
	struct snapshot_offer offer;
	size_t n;

	if (!repeat || node->offer.size == 0) {
		core_get_snapshot_offer(node->core, WITNESS, &offer, &snapshot);
		n = witness_seal_snapshot(&snapshot, pair->limits.cluster_id, &pair->cluster_keys,
					  sealed);
		witness_prepare_offer(node->self, &offer, sealed, n, &node->offer);
	}
	for (unsigned int i = witness_count_chunks(&node->offer); i > 0; i--) {
		uint8_t datagram[HB_DATAGRAM_MAX];

		n = witness_encode_next_chunk(&node->offer, &pair->limits, &pair->witness_key,
					      datagram);
		if (!is_chunk_lost(pair))
			(void)send(node->fd[0], datagram, n, 0);
	}
}

static void send_fetch(const struct pair_node *node)
{
	uint8_t datagram[HB_DATAGRAM_MAX];
	size_t n = witness_encode_fetch(node->self, &node->pair->limits, &node->pair->witness_key,
					datagram);

	(void)send(node->fd[0], datagram, n, 0);
}

static void write_disk(struct pair_node *node)
{
	if (!node->disk)
		node->disk = malloc(sizeof *node->disk);
	assert(node->disk);
	core_get_durable_state(node->core, node->disk);
	(void)add_pending_event(
		node, (struct core_event){.type = CORE_EVENT_PERSISTED,
					  .persisted.generation = node->disk->generation});
}

static void switch_resource(struct pair_node *node, const struct core_action *action)
{
	node->runs_resource = action->type == CORE_ACTION_RESOURCE_START;
	if (node->runs_resource)
		node->counters.starts++;
	else
		node->counters.stops++;
	if (node->runs_resource && get_other_node(node)->runs_resource)
		node->pair->overlaps++;
	(void)add_pending_event(
		node, (struct core_event){.type = CORE_EVENT_RESOURCE_DONE,
					  .resource_done = {.operation = action->resource.operation,
							    .result = RESOURCE_RESULT_OK}});
}

static void note_event(struct pair_node *node, const struct event *event)
{
	char text[512];

	if (event->id == EVENT_NODE_UNREACHABLE && event->node == WITNESS)
		node->counters.witness_losses++;
	if (event_get_severity(event) >= EVENT_WARNING)
		(void)fprintf(stderr, "%.3f pair %08x node #%u: %s\n", (double)event->at.us / 1e6,
			      node->pair->witness_key.id[0], node->self,
			      event_format_message(event, NULL, text, sizeof text));
}

static void execute_action(struct pair_node *node, const struct core_action *action)
{
	if (action->type == CORE_ACTION_SEND)
		send_heartbeat(node);
	else if (action->type == CORE_ACTION_PERSIST)
		write_disk(node);
	else if (action->type == CORE_ACTION_RESOURCE_START ||
		 action->type == CORE_ACTION_RESOURCE_STOP)
		switch_resource(node, action);
	else if (action->type == CORE_ACTION_OFFER_SNAPSHOT)
		send_offer(node, action->snapshot.repeat);
	else if (action->type == CORE_ACTION_FETCH_SNAPSHOT)
		send_fetch(node);
	else if (action->type == CORE_ACTION_REPLY && action->reply.code == REPLY_ACCEPTED)
		node->counters.commands++;
	else if (action->type == CORE_ACTION_EVENT)
		note_event(node, &action->event);
}

static void step_once(struct pair_node *node, const struct core_event *event)
{
	static struct core_actions actions;

	if (!node->core)
		return;
	core_step(node->core, event, clock_boottime(), &actions);
	for (size_t i = 0; i < actions.n; i++)
		execute_action(node, &actions.action[i]);
}

static void deliver_pending_event(const struct pending_event *entry)
{
	static struct heartbeat_records records;
	static struct hb_decoded decoded;
	const struct pair *pair = entry->node->pair;
	struct core_event event = entry->event;

	if (event.type == CORE_EVENT_HEARTBEAT) {
		enum hb_drop_reason reason =
			hb_wire_decode(&(struct hb_datagram){entry->datagram, entry->n},
				       &pair->limits, &pair->cluster_keys, &records, &decoded);

		assert(reason == HB_OK);
		event.heartbeat.heartbeat = &decoded.heartbeat;
	}
	step_once(entry->node, &event);
}

void node_step(struct pair_node *node, const struct core_event *event)
{
	step_once(node, event);
	while (n_pending > 0) {
		deliver_pending_event(&pending[first_pending]);
		first_pending = (first_pending + 1) % PENDING_MAX;
		n_pending--;
	}
}

/* ---- datagrams from the witness ---- */

static void receive_chunk(struct pair_node *node, const struct hb_chunk *chunk)
{
	static struct witness_snapshot snapshot;
	struct core_event event = {.type = CORE_EVENT_SNAPSHOT, .snapshot.node = WITNESS};
	const struct pair *pair = node->pair;
	struct sealed_snapshot sealed;
	int r;

	if (is_chunk_lost(pair) || !witness_assemble_chunk(&node->reply, chunk))
		return;
	r = witness_decode_reply(node->reply.data, node->reply.size, &sealed);
	assert(r == 0);
	event.snapshot.id = sealed.id;
	r = witness_unseal_snapshot(&sealed, pair->limits.cluster_id, &pair->cluster_keys,
				    &snapshot);
	if (r == 0) {
		event.snapshot.snapshot = &snapshot;
		node->counters.snapshots++;
	}
	node_step(node, &event);
}

static void receive_datagram(struct pair_node *node, uint8_t link, const struct hb_datagram *bytes)
{
	static struct heartbeat_records records;
	static struct hb_decoded decoded;
	enum hb_drop_reason reason = hb_wire_decode(bytes, &node->pair->limits,
						    &node->pair->witness_key, &records, &decoded);

	assert(reason == HB_OK && decoded.from == WITNESS);
	if (decoded.type == HB_MESSAGE_SNAPSHOT) {
		receive_chunk(node, &decoded.chunk);
		return;
	}
	assert(decoded.type == HB_MESSAGE_HEARTBEAT && decoded.link == link);
	node->witness_snapshot = decoded.heartbeat.header.snapshot;
	node->witness_incarnation = decoded.incarnation;
	node_step(node, &(struct core_event){.type = CORE_EVENT_HEARTBEAT,
					     .heartbeat = {&decoded.heartbeat, link}});
}

void node_receive(struct pair_node *node)
{
	for (uint8_t k = 0; k < node->pair->options->n_links; k++) {
		uint8_t data[HB_DATAGRAM_MAX];
		ssize_t n;

		while ((n = recv(node->fd[k], data, sizeof data, 0)) > 0)
			if (node->core)
				receive_datagram(node, k, &(struct hb_datagram){data, (size_t)n});
	}
}
