/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Issues the ticket with which holdfast-witness serves a cluster, and tests a new witness with real
 * heartbeats before the cluster depends on it (docs/design/witness.md).
 */
#include "cli/setup/internal.h"

#include "include/config.h"
#include "include/config_values.h"
#include "include/witness_wire.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/errmsg.h"
#include "lib/util/hex.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/random.h>
#include <sysexits.h>

#define TEST_ROUNDS   25
#define TEST_ROUND_MS 200

/* ---- tickets ---- */

int witness_generate_key(char ret[WITNESS_KEY_TEXT_SIZE], char errmsg[SETUP_ERRMSG_SIZE])
{
	uint8_t key[CONFIG_WITNESS_KEY_BYTES];

	if (getrandom(key, sizeof key, 0) != sizeof key)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
				  "cannot generate random numbers");
	hex_encode(key, sizeof key, ret);
	explicit_bzero(key, sizeof key);
	return 0;
}

/* Returns 0, -ENOENT if the configuration has no witness with its own key, or -ENOMEM. */
static int build_ticket(const struct config *config, struct witness_ticket *ret)
{
	_cleanup_free_ struct core_config *core = malloc(sizeof *core);
	node_mask keyless = config_get_keyless_nodes(config);
	uint8_t witness;

	if (!core)
		return -ENOMEM;
	if (!keyless)
		return -ENOENT;
	witness = (uint8_t)node_mask_first(keyless);
	memset(ret, 0, sizeof *ret);
	(void)snprintf(ret->cluster_name, sizeof ret->cluster_name, "%s", config->cluster_name);
	memcpy(ret->key, config->nodes[witness].witness_key, sizeof ret->key);
	config_to_core(config, witness, core);
	witness_settings_from_config(core, witness, &ret->settings);
	return 0;
}

static int read_ticket_from_config(const char *path, struct witness_ticket *ret,
				   char errmsg[SETUP_ERRMSG_SIZE])
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	char error[CONFIG_BRIEF_SIZE];
	struct config *config = NULL;
	int r;

	if (!report)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -ENOMEM, "out of memory");
	r = config_load(path, &config, report);
	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "%.200s: %s", path,
				  config_report_first_error(report, error));
	r = build_ticket(config, ret);
	(void)config_free(config);
	if (r == -ENOENT)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r,
				  "no node in %.200s has a witness_key. To add a witness: holdfast "
				  "node add --witness",
				  path);
	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "out of memory");
	return 0;
}

/* Prints one JSON object with either `ticket` or `error`, for `holdfast config ticket`. */
int witness_ticket_main(const struct setup_options *options)
{
	const char *path = setup_get_option(options, "file");
	char text[WITNESS_TICKET_SIZE], errmsg[SETUP_ERRMSG_SIZE];
	struct witness_ticket ticket;
	json_auto_t *reply = NULL;

	if (!path)
		return EX_USAGE;
	if (read_ticket_from_config(path, &ticket, errmsg) < 0) {
		reply = json_pack("{s:{s:s, s:s}}", "error", "name", "NoTicket", "message", errmsg);
	} else {
		witness_encode_ticket(&ticket, text);
		reply = json_pack("{s:s}", "ticket", text);
	}
	if (json_dumpf(reply, stdout, JSON_ENSURE_ASCII) < 0 || fflush(stdout) != 0)
		return EX_IOERR;
	return EX_OK;
}

/* ---- the calls to the witness's machine ---- */

static int call_witness(const struct new_witness *w, const char *method, json_t *parameters,
			char errmsg[SETUP_ERRMSG_SIZE])
{
	json_auto_t *reply = NULL;
	int r = join_call_machine(w->client, method, parameters, &reply);

	return r < 0 ? join_format_call_error(w->client, w->name, r, errmsg) : 0;
}

static int send_ticket(const struct new_witness *w, const struct witness_ticket *ticket,
		       char errmsg[SETUP_ERRMSG_SIZE])
{
	char text[WITNESS_TICKET_SIZE];

	witness_encode_ticket(ticket, text);
	return call_witness(w, SETUP_INTERFACE "AddTicket", json_pack("{s:s}", "ticket", text),
			    errmsg);
}

/* Parses the new configuration and builds its ticket. The caller frees *ret_config in any case. */
static int load_ticket(const struct new_witness *w, struct config **ret_config,
		       struct witness_ticket *ret, char errmsg[SETUP_ERRMSG_SIZE])
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	int r;

	if (!report)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -ENOMEM, "out of memory");
	r = config_load_text(SETUP_CONFIG, w->config_text, ret_config, report);
	if (r >= 0)
		r = build_ticket(*ret_config, ret);
	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "cannot issue a ticket for %s: %s",
				  w->name, strerror(-r));
	return 0;
}

int witness_hand_over_ticket(const struct new_witness *w, char errmsg[SETUP_ERRMSG_SIZE])
{
	struct witness_ticket ticket;
	struct config *config = NULL;
	int r = load_ticket(w, &config, &ticket, errmsg);

	(void)config_free(config);
	if (r < 0)
		return r;
	return send_ticket(w, &ticket, errmsg);
}

/* ---- testing the service ---- */

/* The local machine in the role of a data node, for as long as it takes to get one reply. */
struct heartbeat_test {
	struct hb_limits limits;
	struct hb_keys key;
	struct heartbeat_header header;
	struct heartbeat_records records; /* scratch space for decoding */
};

static void prepare_test(const struct witness_ticket *ticket, uint8_t self,
			 struct heartbeat_test *ret)
{
	const struct witness_settings *settings = &ticket->settings;
	const struct view no_view = {.coordinator = NODE_NONE};

	ret->limits = witness_get_limits(ticket->cluster_name, settings);
	hb_keys_from_bytes(ticket->key, &ret->key);
	ret->header = (struct heartbeat_header){.node = self,
						.incarnation = 1,
						.mode = NODE_MODE_STARTING,
						.config_hash = settings->config_hash,
						.safety_hash = settings->safety_hash,
						.objects_hash = settings->objects_hash,
						.accepted = no_view,
						.installed = no_view,
						.lease_us = settings->timing.lease_us,
						.timeout_us = settings->timing.timeout_us,
						.cluster.request.node = NODE_NONE,
						.n_peers = settings->n_nodes};
}

/* Sends one heartbeat on a connected socket. Returns whether an authentic datagram came back. */
static bool exchange_heartbeat(struct heartbeat_test *test, int fd, uint8_t link)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};
	uint8_t data[HB_DATAGRAM_MAX];
	struct hb_decoded decoded;
	size_t size;
	ssize_t n;

	test->header.sequence++;
	test->header.stamp = clock_boottime();
	size = witness_encode_heartbeat(&test->header, link, &test->limits, &test->key, data);
	(void)send(fd, data, size, 0);
	if (poll(&p, 1, TEST_ROUND_MS) <= 0)
		return false;
	n = recv(fd, data, sizeof data, MSG_DONTWAIT);
	if (n < 0) {
		/* An ICMP error arrives at once, and the service may still be starting. */
		(void)poll(NULL, 0, TEST_ROUND_MS);
		return false;
	}
	return hb_wire_decode(&(struct hb_datagram){data, (size_t)n}, &test->limits, &test->key,
			      &test->records, &decoded) == HB_OK;
}

static bool does_link_work(struct heartbeat_test *test, const struct node_config *self,
			   const struct node_config *witness, uint8_t link)
{
	struct sockaddr_storage from = self->link[link], to = witness->link[link];
	_cleanup_close_ int fd = socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	address_set_port(&from, 0);
	address_set_port(&to, witness->witness_port);
	if (fd < 0 || bind(fd, (const struct sockaddr *)&from, address_size(&from)) < 0 ||
	    connect(fd, (const struct sockaddr *)&to, address_size(&to)) < 0)
		return false;
	for (int round = 0; round < TEST_ROUNDS; round++)
		if (exchange_heartbeat(test, fd, link))
			return true;
	return false;
}

static int test_links(const struct new_witness *w, const struct config *config,
		      const struct witness_ticket *ticket, char errmsg[SETUP_ERRMSG_SIZE])
{
	_cleanup_free_ struct heartbeat_test *test = calloc(1, sizeof *test);
	const struct node_config *witness = &config->nodes[ticket->settings.self];
	int self = config_find_node(config, w->local_name);
	char address[INET6_ADDRSTRLEN];
	bool any_works = false;

	if (!test || self < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -ENOENT,
				  "cannot test %s, because this machine is not node %s", w->name,
				  w->local_name);
	prepare_test(ticket, (uint8_t)self, test);
	for (uint8_t k = 0; k < config->n_links; k++) {
		if (!witness->link[k].ss_family || !config->nodes[self].link[k].ss_family)
			continue;
		bool works = does_link_work(test, &config->nodes[self], witness, k);

		(void)printf("witness at %s: %s\n", address_format(&witness->link[k], address),
			     works ? "answers" : "does not answer");
		any_works |= works;
	}
	if (!any_works)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EHOSTUNREACH,
			"holdfast-witness on %s does not answer heartbeats. Open UDP port "
			"%u in its firewall, and join again",
			w->name, witness->witness_port);
	return 0;
}

/* The witness remembers the incarnations that it has seen (P6), so the test uses another key. */
static int test_with_temporary_key(const struct new_witness *w, const struct config *config,
				   struct witness_ticket *ticket, char errmsg[SETUP_ERRMSG_SIZE])
{
	int r;

	if (getrandom(ticket->key, sizeof ticket->key, 0) != sizeof ticket->key)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
				  "cannot generate random numbers");
	r = send_ticket(w, ticket, errmsg);
	if (r < 0)
		return r;
	r = test_links(w, config, ticket, errmsg);
	if (r < 0)
		return r; /* The machine removes the ticket when it is refused. */
	return call_witness(w, SETUP_INTERFACE "RemoveTicket", NULL, errmsg);
}

int witness_test_service(const struct new_witness *w, char errmsg[SETUP_ERRMSG_SIZE])
{
	struct witness_ticket ticket;
	struct config *config = NULL;
	int r = load_ticket(w, &config, &ticket, errmsg);

	if (r >= 0)
		r = test_with_temporary_key(w, config, &ticket, errmsg);
	(void)config_free(config);
	return r;
}
