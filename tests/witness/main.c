/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs simulated pairs against a witness:
 *
 *   witness-pairs PAIRS NAME ADDRESS PORT SEED LINKS MONITORS INTERVAL_MS TIMEOUT_MS
 *
 * Each line of input is a command, "VERB PAIR NUMBER", and is answered with one line of JSON.
 * witness_rig.py describes the commands.
 */
#include "tests/witness/pairs.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/hex.h"

#include <assert.h>
#include <jansson.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#define EVENTS_MAX 256

static struct pair *pairs;
static unsigned int n_pairs;
static volatile uint64_t *flood_sent; /* shared with the flooding process */

static json_t *describe_node(const struct pair_node *node)
{
	struct core_peer_info witness = {};
	struct core_cluster_info cluster = {};
	struct core_self_info self = {};

	if (node->core) {
		core_get_self_info(node->core, clock_boottime(), &self);
		core_get_peer_info(node->core, WITNESS, clock_boottime(), &witness);
		core_get_cluster_info(node->core, clock_boottime(), &cluster);
	}
	return json_pack(
		"{s:i, s:I, s:b, s:b, s:i, s:i, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "members",
		(int)self.view.members, "epoch", (json_int_t)self.view.epoch, "runs",
		node->runs_resource, "suspended", cluster.desired.mode == CLUSTER_SUSPENDED,
		"links_from_witness", witness.paths, "links_to_witness",
		node->core ? core_get_working_links(node->core, WITNESS, node->self) : 0,
		"witness_incarnation", (json_int_t)node->witness_incarnation, "starts",
		(json_int_t)node->counters.starts, "stops", (json_int_t)node->counters.stops,
		"witness_losses", (json_int_t)node->counters.witness_losses, "snapshots",
		(json_int_t)node->counters.snapshots, "commands",
		(json_int_t)node->counters.commands, "overlaps", (json_int_t)node->pair->overlaps);
}

static json_t *describe_pair(const struct pair *pair)
{
	return json_pack("[o, o]", describe_node(&pair->nodes[0]), describe_node(&pair->nodes[1]));
}

static json_t *describe_ticket(const struct pair *pair)
{
	char text[WITNESS_TICKET_SIZE];

	witness_encode_ticket(&pair->ticket, text);
	return json_string(text);
}

/* Returns the node's newest heartbeat and a fetch, as an attacker would record them. */
static json_t *capture_datagrams(const struct pair_node *node)
{
	char heartbeat[2 * HB_DATAGRAM_MAX + 1], fetch[2 * HB_DATAGRAM_MAX + 1];
	const struct pair *pair = node->pair;
	uint8_t data[HB_DATAGRAM_MAX];
	size_t n;

	n = witness_encode_heartbeat(&node->sent, 0, &pair->limits, &pair->witness_key, data);
	hex_encode(data, n, heartbeat);
	n = witness_encode_fetch(node->self, &pair->limits, &pair->witness_key, data);
	hex_encode(data, n, fetch);
	return json_pack("{s:s, s:s}", "heartbeat", heartbeat, "fetch", fetch);
}

static void start_flood(struct pair_node *node)
{
	pid_t pid = fork();

	assert(pid >= 0);
	if (pid > 0) {
		node_power_off(node);
		return;
	}
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	/* A real attacker has its own machine, and takes no processor time from the nodes. */
	(void)setpriority(PRIO_PROCESS, 0, 19);
	node_flood(node, flood_sent);
}

static void suspend_cluster(struct pair_node *node)
{
	node_step(node, &(struct core_event){
				.type = CORE_EVENT_REQUEST,
				.request = {.kind = REQUEST_CLUSTER_SUSPEND, .target = NODE_NONE}});
}

static json_t *execute_command(const char *verb, struct pair *pair, unsigned int number)
{
	struct pair_node *node = &pair->nodes[number % DATA_NODES];

	if (strcmp(verb, "status") == 0)
		return describe_pair(pair);
	if (strcmp(verb, "ticket") == 0)
		return describe_ticket(pair);
	if (strcmp(verb, "capture") == 0)
		return capture_datagrams(node);
	if (strcmp(verb, "flood-count") == 0)
		return json_integer((json_int_t)*flood_sent);
	if (strcmp(verb, "on") == 0)
		node_power_on(node);
	else if (strcmp(verb, "off") == 0)
		node_power_off(node);
	else if (strcmp(verb, "wipe") == 0)
		free(TAKE_PTR(node->disk));
	else if (strcmp(verb, "move") == 0)
		node_open_sockets(node);
	else if (strcmp(verb, "suspend") == 0)
		suspend_cluster(node);
	else if (strcmp(verb, "loss") == 0)
		pair->chunk_loss_percent = number;
	else if (strcmp(verb, "flood") == 0)
		start_flood(node);
	else
		abort();
	return json_true();
}

/* The client waits for each answer, so one read returns one line. */
static void serve_command(void)
{
	char line[128] = {}, *rest;
	unsigned long pair, number;
	json_t *answer;

	if (read(STDIN_FILENO, line, sizeof line - 1) <= 0)
		exit(EXIT_SUCCESS);
	rest = strchr(line, ' ');
	assert(rest);
	*rest++ = '\0';
	pair = strtoul(rest, &rest, 10);
	number = strtoul(rest, NULL, 10);
	assert(pair < n_pairs);
	answer = execute_command(line, &pairs[pair], (unsigned int)number);
	(void)json_dumpf(answer, stdout, JSON_ENCODE_ANY);
	putchar('\n');
	(void)fflush(stdout);
	json_decref(answer);
}

static ha_time run_timers(void)
{
	ha_time next = HA_TIME_NEVER, now = clock_boottime();

	for (unsigned int i = 0; i < n_pairs * DATA_NODES; i++) {
		struct pair_node *node = &pairs[i / DATA_NODES].nodes[i % DATA_NODES];

		if (node->core && ha_time_reached(core_next_deadline(node->core), now))
			node_step(node, &(struct core_event){.type = CORE_EVENT_TICK});
	}
	for (unsigned int i = 0; i < n_pairs * DATA_NODES; i++) {
		const struct pair_node *node = &pairs[i / DATA_NODES].nodes[i % DATA_NODES];

		if (node->core)
			next = ha_time_min(next, core_next_deadline(node->core));
	}
	return next;
}

static _Noreturn void run_event_loop(int epoll_fd)
{
	for (;;) {
		struct epoll_event events[EVENTS_MAX];
		ha_time next = run_timers();
		int n = epoll_wait(epoll_fd, events, EVENTS_MAX,
				   ha_time_poll_timeout_ms(next, clock_boottime()));

		for (int i = 0; i < n; i++) {
			if (events[i].data.ptr)
				node_receive(events[i].data.ptr);
			else
				serve_command();
		}
		(void)usleep(1000); /* Many pairs are cheaper in batches. */
	}
}

static unsigned int parse_number(const char *text)
{
	return (unsigned int)strtoul(text, NULL, 10);
}

int main(int argc, char **argv)
{
	static struct pairs_options options;
	int epoll_fd = epoll_create1(EPOLL_CLOEXEC), r;

	assert(argc == 10 && epoll_fd >= 0);
	n_pairs = parse_number(argv[1]);
	options.name = argv[2];
	r = address_parse(argv[3], &options.witness);
	assert(r == 0);
	address_set_port(&options.witness, (uint16_t)parse_number(argv[4]));
	options.seed = parse_number(argv[5]);
	options.n_links = (uint8_t)parse_number(argv[6]);
	options.n_monitors = (uint16_t)parse_number(argv[7]);
	options.interval_us = parse_number(argv[8]) * USEC_PER_MSEC;
	options.timeout_us = parse_number(argv[9]) * USEC_PER_MSEC;
	flood_sent = mmap(NULL, sizeof *flood_sent, PROT_READ | PROT_WRITE,
			  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pairs = calloc(n_pairs, sizeof *pairs);
	assert(pairs && flood_sent != MAP_FAILED);
	for (unsigned int i = 0; i < n_pairs; i++)
		pair_init(&pairs[i], &options, i, epoll_fd);
	r = epoll_ctl(epoll_fd, EPOLL_CTL_ADD, STDIN_FILENO,
		      &(struct epoll_event){.events = EPOLLIN});
	assert(r == 0);
	run_event_loop(epoll_fd);
}
