/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast setup` prompts for the settings, waits for the other machines, tests the links and
 * BMCs, and has all machines write the same files. Nothing is changed before that last step.
 */
#include "cli/setup/internal.h"

#include "include/config.h"
#include "include/hb.h"
#include "lib/util/address.h"
#include "lib/util/authority_file.h"
#include "lib/util/echo.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>

#define CALL_US	       (30 * USEC_PER_SEC)
#define CLOCK_LIMIT_US (5 * (int64_t)USEC_PER_SEC)
/*
 * Ping interval for testing whether the arbiter rate-limits ICMP. It approximates the load that two
 * nodes generate when detection_time is PLAN_FAST_DETECTION.
 */
#define FAST_PING_MS	   24
#define FAST_REPLY_PERCENT 95

struct setup_state {
	const struct setup_options *options;
	struct cluster_plan plan;
	/* Connections to the joined machines, indexed by node; NULL for the local one. */
	struct varlink_client *client[NODES_MAX];
	uint64_t node_count; /* Number of nodes that the cluster will have. */
	char gateway[INET6_ADDRSTRLEN], interface[IF_NAMESIZE];
	char errmsg[SETUP_ERRMSG_SIZE];
};

/* ---- Prompts ---- */

static int parse_cluster_name(struct cluster_plan *plan, const char *answer,
			      char errmsg[SETUP_ERRMSG_SIZE])
{
	if (parse_object_name(answer) < 0)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"\"%.100s\" is not a valid name: use 1 to 31 letters, digits, '_', '-' or "
			"'.'",
			answer);
	memcpy(plan->cluster, answer, strlen(answer) + 1);
	return 0;
}

static int parse_floating_ip(struct cluster_plan *plan, const char *answer,
			     char errmsg[SETUP_ERRMSG_SIZE])
{
	int r = 0;

	if (!*answer)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "no free address was found for the floating IP. Use --ip "
				  "ADDRESS or --ip none");
	if (strcmp(answer, "none") == 0)
		answer = "";
	else
		r = network_check_address_free(answer, errmsg);
	if (r >= 0)
		(void)snprintf(plan->address, sizeof plan->address, "%s", answer);
	return r;
}

static int parse_and_test_arbiter(struct cluster_plan *plan, const char *answer,
				  char errmsg[SETUP_ERRMSG_SIZE])
{
	struct sockaddr_storage to;
	unsigned int percent;

	if (!*answer)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"no gateway responded to ping, so the cluster has no tie-breaker. Specify "
			"the address of a third device that is always reachable (--arbiter "
			"ADDRESS), or the BMC of this machine (--bmc ADDRESS)");
	plan->fence = strcmp(answer, "bmc") == 0;
	plan->arbiter[0] = '\0';
	if (plan->fence)
		return 0;
	if (address_parse(answer, &to) < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "\"%.100s\" is neither an address nor the word 'bmc'", answer);
	for (uint8_t i = 0; i < plan->node[0].n_addresses; i++)
		if (strcmp(plan->node[0].address[i].text, answer) == 0)
			return set_errmsg(
				errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				"%s is an address of this machine. The arbiter must be a third "
				"device, such as the gateway",
				answer);
	percent = echo_measure_reply_rate(&to, FAST_PING_MS);
	if (percent == 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "%s does not answer ping. The arbiter must always be reachable",
				  answer);
	plan->arbiter_is_fast = percent >= FAST_REPLY_PERCENT;
	(void)snprintf(plan->arbiter, sizeof plan->arbiter, "%s", answer);
	return 0;
}

/*
 * Returns the local address to show in the join command. This is the address of the interface that
 * leads to the default gateway, or otherwise the machine's first address.
 */
static const struct machine_address *get_address_for_join_command(const struct setup_state *setup)
{
	const struct machine *self = &setup->plan.node[0];

	for (uint8_t i = 0; i < self->n_addresses; i++)
		if (strcmp(self->address[i].interface, setup->interface) == 0)
			return &self->address[i];
	return &self->address[0];
}

static int prompt_cluster_name(struct setup_state *setup)
{
	struct setup_prompt q = {"cluster", "Name of the cluster", NULL, "", parse_cluster_name};

	(void)snprintf(q.default_answer, sizeof q.default_answer, "%.23s-cluster",
		       setup->plan.node[0].name);
	return prompt_until_valid(setup->options, &q, &setup->plan, setup->errmsg);
}

static int prompt_floating_ip(struct setup_state *setup)
{
	struct setup_prompt q = {"ip", "Floating IP for clients, or none", NULL, "",
				 parse_floating_ip};

	if (!setup_get_option(setup->options, "ip") &&
	    network_find_free_address(get_address_for_join_command(setup), q.default_answer) < 0)
		q.default_answer[0] = '\0';
	return prompt_until_valid(setup->options, &q, &setup->plan, setup->errmsg);
}

/* Asks for the tiebreaker, which lets one of two nodes continue when they lose contact. */
static int prompt_arbiter(struct setup_state *setup)
{
	const char *bmc = setup_get_option(setup->options, "bmc") ? "bmc" : NULL;
	struct setup_prompt q = {
		"arbiter",
		"Arbiter: the address of a third device that always answers ping, or 'bmc' to "
		"fence nodes through their BMCs",
		bmc, "", parse_and_test_arbiter};
	struct sockaddr_storage gateway;
	int r;

	/* A cluster of more than two nodes needs no arbiter, because a majority decides. */
	if (setup->node_count > 2) {
		setup->plan.fence = bmc;
		return 0;
	}
	if (!setup_get_option(setup->options, "arbiter") && *setup->gateway &&
	    address_parse(setup->gateway, &gateway) >= 0 && echo_is_reachable(&gateway))
		(void)snprintf(q.default_answer, sizeof q.default_answer, "%s", setup->gateway);
	r = prompt_until_valid(setup->options, &q, &setup->plan, setup->errmsg);
	setup->plan.fence |= bmc != NULL;
	/* With fencing it has no vote, but shows which node's clients are cut off (A23). */
	if (setup->plan.fence && !*setup->plan.arbiter)
		memcpy(setup->plan.arbiter, q.default_answer, sizeof setup->plan.arbiter);
	return r;
}

static int prompt_cluster_settings(struct setup_state *setup)
{
	const char *nodes = setup_get_option(setup->options, "nodes");
	unsigned int minimum = setup_get_option(setup->options, "witness") ? 3 : 2;
	int r;

	setup->node_count = minimum;
	if (nodes && parse_u64(nodes, minimum, NODES_MAX, &setup->node_count) < 0)
		return set_errmsg(setup->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "--nodes: a cluster must have %u to %d nodes%s", minimum,
				  NODES_MAX, minimum > 2 ? ", including the witness" : "");
	r = protection_inspect_machine(setup->options, setup_get_option(setup->options, "watchdog"),
				       &setup->plan.node[0], setup->errmsg);
	if (r >= 0)
		r = prompt_cluster_name(setup);
	if (r >= 0)
		r = prompt_floating_ip(setup);
	if (r >= 0)
		r = prompt_arbiter(setup);
	if (r >= 0 && setup->plan.fence)
		r = bmc_prompt_settings(setup->options, &setup->plan.node[0].bmc, setup->errmsg);
	return r;
}

/* ---- The joining machines ---- */

static int call_joined_node(struct setup_state *setup, uint8_t node, const char *method,
			    json_t *parameters, json_t **ret)
{
	int r = join_call_machine(setup->client[node], method, parameters, ret);

	return r < 0 ? join_format_call_error(setup->client[node], setup->plan.node[node].name, r,
					      setup->errmsg)
		     : 0;
}

static int check_node_name_unique(struct setup_state *setup, const struct machine *machine)
{
	const struct cluster_plan *plan = &setup->plan;

	for (uint8_t n = 0; n < plan->n_nodes; n++)
		if (strcmp(plan->node[n].name, machine->name) == 0)
			return set_errmsg(
				setup->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				"node %s already exists. Give the machine at %s another name: "
				"hostnamectl set-hostname NAME",
				machine->name, machine->remote_address);
	return 0;
}

/* Returns the index of the witness among the joined machines, or 0 if there is none. */
static uint8_t find_witness(const struct cluster_plan *plan)
{
	for (uint8_t n = 1; n < plan->n_nodes; n++)
		if (plan->node[n].witness)
			return n;
	return 0;
}

static int check_witness_is_useful(struct setup_state *setup, const struct machine *machine)
{
	if (setup->node_count == 2)
		return set_errmsg(setup->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "%s cannot be a witness, because the cluster needs two nodes "
				  "beside it. Use: holdfast setup --witness",
				  machine->name);
	if (find_witness(&setup->plan))
		return set_errmsg(setup->errmsg, SETUP_ERRMSG_SIZE, -EEXIST,
				  "the cluster already has a witness. Join %s without --witness",
				  machine->name);
	return 0;
}

/* With --witness, the last code is that of the witness. */
static bool is_witness_next(const struct setup_state *setup)
{
	return setup_get_option(setup->options, "witness") &&
	       setup->plan.n_nodes + 1U == setup->node_count;
}

/*
 * The machine states its own role, so one that is meant to be the witness could ask for the cluster
 * key. The administrator decides, with --witness, --yes or an answer.
 */
static int check_role(struct setup_state *setup, const struct machine *machine)
{
	char prompt[SETUP_ANSWER_SIZE], line[SETUP_ANSWER_SIZE] = "";

	if (setup_get_option(setup->options, "witness"))
		return machine->witness == is_witness_next(setup)
			       ? 0
			       : set_errmsg(setup->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
					    "%s has used the code of %s. Run each printed command "
					    "on the machine that it names",
					    machine->name,
					    machine->witness ? "a node" : "the witness");
	if (machine->witness || setup->node_count == 2 || find_witness(&setup->plan) ||
	    !setup->options->interactive)
		return 0;
	(void)snprintf(prompt, sizeof prompt,
		       "%s at %s asks to be a node, not the witness. Give it the cluster key, and "
		       "so root access to all nodes? [y/N]",
		       machine->name, machine->remote_address);
	if (prompt_read_line(prompt, false, line) >= 0 && (*line == 'y' || *line == 'Y'))
		return 0;
	return set_errmsg(setup->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			  "%s was not admitted as a node. To make it the witness, run 'holdfast "
			  "join' there with --witness and the next code",
			  machine->name);
}

static void warn_about_clock_skew(const struct machine *machine)
{
	int64_t ahead_us = machine->ahead_us;
	char text[DURATION_STRLEN];

	if (ahead_us > -CLOCK_LIMIT_US && ahead_us < CLOCK_LIMIT_US)
		return;
	format_time_span(text, (uint64_t)(ahead_us < 0 ? -(ahead_us + 1) : ahead_us));
	log_warning(
		"the clock of %s is %s %s that of this machine. The cluster will work, but event "
		"timestamps will be wrong. On both machines, run: timedatectl set-ntp true",
		machine->name, text, ahead_us < 0 ? "behind" : "ahead of");
}

/*
 * Checks a joining machine and adds it to the plan. Takes ownership of its connection. If the
 * machine is rejected, returns a negative errno and leaves the reason in setup->errmsg.
 */
static int admit_joiner(struct setup_state *setup, struct join_connection *joiner)
{
	const struct cluster_plan *plan = &setup->plan;
	struct machine *machine = &setup->plan.node[plan->n_nodes];
	json_t *parameters =
		json_pack("{s:s, s:b, s:s*}", "cluster", plan->cluster, "fence", plan->fence,
			  "watchdog", setup_get_option(setup->options, "watchdog"));
	int r = join_fetch_machine_info(joiner, parameters, &plan->node[0], machine, setup->errmsg);

	if (r >= 0)
		r = check_node_name_unique(setup, machine);
	if (r >= 0)
		r = check_role(setup, machine);
	if (r >= 0 && machine->witness)
		r = check_witness_is_useful(setup, machine);
	if (r >= 0) {
		warn_about_clock_skew(machine);
		setup->client[setup->plan.n_nodes++] = TAKE_PTR(joiner->client);
		(void)printf("%s has joined from %s%s\n", machine->name, machine->remote_address,
			     machine->witness ? " as the witness" : "");
	} else {
		join_reject_machine(joiner->client, setup->errmsg);
		joiner->client = varlink_client_free(joiner->client);
	}
	return r;
}

/*
 * Shows a join code and waits for one machine. If that machine is rejected, its code is used up but
 * setup continues.
 */
static int invite_next_node(struct setup_state *setup)
{
	struct join_connection joiner = {0};
	const struct invitation invitation = {.target = is_witness_next(setup) ? "the witness"
							: setup->node_count == 2
								? "the other node"
								: "one of the other nodes",
					      .address = get_address_for_join_command(setup)->text,
					      .port = SETUP_PORT,
					      .witness = is_witness_next(setup)};
	int r = join_invite_machine(&invitation, &joiner, setup->errmsg);

	if (r >= 0 && admit_joiner(setup, &joiner) < 0)
		log_err("%s", setup->errmsg);
	return r;
}

/* ---- Testing links and BMCs ---- */

/*
 * Tests the `n` heartbeat links to `node` whose numbers are in `link`. This machine and that node
 * send probes to each other at the same time.
 */
static int probe_node_links(struct setup_state *setup, uint8_t node, const uint8_t *link, uint8_t n,
			    struct link_probe probe[LINKS_MAX])
{
	json_t *links = json_array(), *reply = NULL;
	uint64_t cookie = 0;
	int r;

	(void)!getrandom(&cookie, sizeof cookie, 0);
	cookie >>= 1; /* Clear the top bit, because JSON integers are signed. */
	for (uint8_t k = 0; k < n; k++) {
		probe[k] = (struct link_probe){0};
		(void)snprintf(probe[k].local, sizeof probe[k].local, "%s",
			       plan_get_link_address(&setup->plan, 0, link[k]));
		(void)snprintf(probe[k].remote, sizeof probe[k].remote, "%s",
			       plan_get_link_address(&setup->plan, node, link[k]));
		(void)json_array_append_new(links, json_pack("{s:s, s:s}", "here", probe[k].remote,
							     "there", probe[k].local));
	}
	r = varlink_client_call_more(
		setup->client[node], SETUP_INTERFACE "Probe",
		json_pack("{s:I, s:o}", "cookie", (json_int_t)cookie, "links", links));
	if (r >= 0) {
		network_probe_links(probe, n, cookie);
		r = varlink_client_next_reply(setup->client[node], CALL_US, &reply);
	}
	for (uint8_t k = 0; r >= 0 && k < n; k++)
		probe[k].reachable =
			probe[k].reachable &&
			json_is_true(json_array_get(json_object_get(reply, "heard"), k));
	json_decref(reply);
	return r < 0 ? join_format_call_error(setup->client[node], setup->plan.node[node].name, r,
					      setup->errmsg)
		     : 0;
}

/* Returns whether some node, such as a witness, has no link except `link`. */
static bool is_only_link_of_a_node(const struct cluster_plan *plan, uint8_t link)
{
	for (uint8_t node = 0; node < plan->n_nodes; node++) {
		bool has_other = false;

		for (uint8_t k = 0; k < plan->n_links; k++)
			has_other |= k != link && *plan_get_link_address(plan, node, k);
		if (!has_other)
			return true;
	}
	return false;
}

/* Drops the links on which heartbeats do not pass. Fails if a node would be left without one. */
static int test_heartbeat_links(struct setup_state *setup, uint8_t node)
{
	struct cluster_plan *plan = &setup->plan;
	struct link_probe probe[LINKS_MAX];
	uint8_t link[LINKS_MAX] = {0}, n = 0;
	int r;

	for (uint8_t k = 0; k < plan->n_links; k++)
		if (*plan_get_link_address(plan, node, k))
			link[n++] = k;
	r = probe_node_links(setup, node, link, n, probe);
	for (uint8_t k = n; r >= 0 && k-- > 0;) {
		(void)printf("network %s - %s: %s\n", probe[k].local, probe[k].remote,
			     probe[k].reachable ? "works" : "heartbeats are blocked");
		if (probe[k].reachable)
			continue;
		if (is_only_link_of_a_node(plan, link[k]))
			return set_errmsg(
				setup->errmsg, SETUP_ERRMSG_SIZE, -EHOSTUNREACH,
				"heartbeats are blocked between %s and %s. Open UDP port %d in "
				"the firewalls of both machines, then run this command again",
				probe[k].local, probe[k].remote, SETUP_HEARTBEAT_PORT);
		plan_drop_link(plan, link[k]);
	}
	return r;
}

/*
 * Checks the BMC of `node` from another machine, because a node is always fenced by its peers. The
 * BMCs of joined machines are checked locally, with `step`. The local machine's BMC is checked by
 * calling `method` on the first joined machine that may learn its password.
 */
static int run_bmc_check_from_other_node(struct setup_state *setup, uint8_t node, bmc_step_fn *step,
					 const char *method)
{
	struct bmc *bmc = &setup->plan.node[node].bmc;
	uint8_t peer = find_witness(&setup->plan) == 1 ? 2 : 1;
	json_t *reply = NULL;
	int r;

	if (node > 0)
		return step(bmc, setup->errmsg);
	r = call_joined_node(setup, peer, method, json_pack("{s:o}", "bmc", bmc_to_json(bmc)),
			     &reply);
	if (r >= 0 && bmc_from_json(json_object_get(reply, "bmc"), bmc) < 0)
		r = set_errmsg(setup->errmsg, SETUP_ERRMSG_SIZE, -EBADMSG, "invalid reply from %s",
			       setup->plan.node[peer].name);
	json_decref(reply);
	return r;
}

static int test_node_bmc(struct setup_state *setup, uint8_t node)
{
	const struct machine *machine = &setup->plan.node[node];
	int r = run_bmc_check_from_other_node(setup, node, bmc_detect_protocol,
					      SETUP_INTERFACE "DetectBmc");

	if (r >= 0)
		r = bmc_confirm_certificate(setup->options, &machine->bmc, machine->name,
					    setup->errmsg);
	if (r >= 0)
		r = run_bmc_check_from_other_node(setup, node, bmc_test_access,
						  SETUP_INTERFACE "TestBmc");
	if (r >= 0)
		(void)printf("BMC of %s: reachable (%s)\n", machine->name,
			     bmc_is_redfish(&machine->bmc) ? "Redfish" : "IPMI");
	return r < 0 ? r
		     : protection_settle_identity(setup->options, &setup->plan, node,
						  setup->errmsg);
}

static int test_links_and_bmcs(struct setup_state *setup)
{
	struct cluster_plan *plan = &setup->plan;
	int r = plan_choose_links(plan);

	if (r < 0)
		return set_errmsg(setup->errmsg, SETUP_ERRMSG_SIZE, r,
				  "these machines have no network in common");
	if (plan->skipped[0])
		(void)printf("%s\n", plan->skipped);
	for (uint8_t n = 1; n < plan->n_nodes && r >= 0; n++)
		if (!plan->node[n].witness)
			r = test_heartbeat_links(setup, n);
	for (uint8_t n = 0; plan->fence && n < plan->n_nodes && r >= 0; n++)
		if (!plan->node[n].witness)
			r = test_node_bmc(setup, n);
	return r;
}

/* ---- Generating and distributing the files ---- */

static int generate_cluster_key(json_t *files, char errmsg[SETUP_ERRMSG_SIZE])
{
	static const char path[] = SETUP_DIRECTORY "/" SETUP_KEY ".setup";
	_cleanup_free_ char *text = NULL;
	char error[HB_ERROR_SIZE] = "";
	size_t n = 0;
	int r;

	(void)unlink(path); /* An interrupted run may have left this file behind. */
	r = hb_keys_generate(path, false, error);
	if (r >= 0)
		r = file_load(path, 4096, &text, &n, &(mode_t){0});
	(void)unlink(path);
	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "cannot generate a key: %s",
				  *error ? error : strerror(-r));
	return json_object_set_new(files, SETUP_KEY, json_string(text));
}

static int generate_config_and_authority(const struct cluster_plan *plan, json_t *files,
					 char errmsg[SETUP_ERRMSG_SIZE])
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = plan_format_config(plan);
	struct config *config = NULL;
	int r = report && text ? config_load_text(SETUP_CONFIG, text, &config, report) : -ENOMEM;
	json_auto_t *authority =
		r < 0 ? NULL : authority_generate(config, plan->node, plan->n_nodes, NULL);

	(void)config_free(config);
	if (r < 0 && report)
		config_report_write(report, SETUP_CONFIG, stderr);
	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r,
				  "the configuration of the new cluster has errors: see above");
	if (json_object_set(files, AUTHORITY_FILE, authority) < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
				  "cannot generate the certificate authority");
	return json_object_set_new(files, SETUP_CONFIG, json_string(text));
}

/*
 * Adds one password file per BMC to `files`. Every node gets all password files, because each node
 * may have to fence any other node.
 */
static void add_bmc_password_files(const struct cluster_plan *plan, json_t *files)
{
	char name[32], line[SETUP_ANSWER_SIZE + 1];

	for (uint8_t n = 0; plan->fence && n < plan->n_nodes; n++) {
		if (plan->node[n].witness)
			continue;
		(void)snprintf(name, sizeof name, "bmc%u.secret", n + 1U);
		(void)snprintf(line, sizeof line, "%s\n", plan->node[n].bmc.password);
		(void)json_object_set_new(files, name, json_string(line));
	}
}

static int test_and_admit_witness(struct setup_state *setup, const json_t *files)
{
	uint8_t n = find_witness(&setup->plan);
	const struct new_witness witness = {
		.name = setup->plan.node[n].name,
		.client = setup->client[n],
		.config_text = json_string_value(json_object_get(files, SETUP_CONFIG)),
		.local_name = setup->plan.node[0].name};
	int r = witness_test_service(&witness, setup->errmsg);

	if (r < 0)
		return r;
	return witness_hand_over_ticket(&witness, setup->errmsg);
}

/*
 * Generates the key, the configuration and the password files, and writes them on all machines. The
 * local machine writes last, because the other machines roll back automatically: they remove the
 * files if the connection closes before they are told to start.
 */
static int write_files_on_all_nodes(struct setup_state *setup)
{
	json_t *files = json_object(), *reply = NULL;
	int r = generate_cluster_key(files, setup->errmsg);

	if (r >= 0)
		r = witness_generate_key(setup->plan.witness_key, setup->errmsg);
	if (r >= 0)
		r = generate_config_and_authority(&setup->plan, files, setup->errmsg);
	if (r >= 0 && find_witness(&setup->plan))
		r = test_and_admit_witness(setup, files);
	add_bmc_password_files(&setup->plan, files);
	for (uint8_t n = 1; n < setup->plan.n_nodes && r >= 0; n++) {
		if (setup->plan.node[n].witness)
			continue;
		r = call_joined_node(setup, n, SETUP_INTERFACE "Write",
				     json_pack("{s:O}", "files", files), &reply);
		json_decref(reply);
		reply = NULL;
	}
	if (r >= 0)
		r = install_files(files, setup->errmsg);
	json_decref(files);
	return r;
}

/*
 * Starts holdfastd on all nodes. The cluster exists at this point, so a failure is not rolled back;
 * the administrator must repair it on the affected node.
 */
static int start_all_nodes(struct setup_state *setup)
{
	int r = 0;

	(void)printf("wrote the cluster key and the configuration on all nodes\n");
	for (uint8_t n = 1; n < setup->plan.n_nodes; n++) {
		json_t *reply = NULL;
		int started = call_joined_node(setup, n, SETUP_INTERFACE "Start", NULL, &reply);

		json_decref(reply);
		if (started >= 0)
			continue;
		r = -EIO;
		if (setup->plan.node[n].witness)
			log_err("%s. To let it join again: holdfast node replace %s", setup->errmsg,
				setup->plan.node[n].name);
		else
			log_err("%s. If " SETUP_DIRECTORY "/" SETUP_CONFIG
				" is missing on that node, copy it and " SETUP_DIRECTORY
				"/" SETUP_KEY " from this "
				"machine. Then run on that node: systemctl enable --now holdfast",
				setup->errmsg);
	}
	setup->errmsg[0] = '\0';
	return install_start_service(setup->errmsg) < 0 ? -EIO : r;
}

/* ---- The command ---- */

static int create_cluster(struct setup_state *setup)
{
	int r = machine_inspect_local(true, &setup->plan.node[0], setup->errmsg);

	if (r < 0)
		return r;
	setup->plan.n_nodes = 1;
	machine_find_gateway(setup->gateway, setup->interface);
	r = prompt_cluster_settings(setup);
	if (r >= 0)
		install_firewall_service(setup->options, &setup->plan.node[0]);
	while (r >= 0 && setup->plan.n_nodes < setup->node_count)
		r = invite_next_node(setup);
	if (r >= 0)
		r = test_links_and_bmcs(setup);
	if (r >= 0)
		r = protection_choose_watchdog(setup->options, &setup->plan, setup->errmsg);
	if (r >= 0)
		r = write_files_on_all_nodes(setup);
	if (r >= 0)
		protection_print_costs(&setup->plan);
	for (uint8_t n = 1; r < 0 && n < setup->plan.n_nodes; n++)
		join_reject_machine(setup->client[n], setup->errmsg);
	return r < 0 ? r : start_all_nodes(setup);
}

int setup_main(const struct setup_options *options)
{
	struct setup_state *setup = calloc(1, sizeof *setup);
	int r;

	if (!setup)
		return EX_OSERR;
	setup->options = options;
	r = create_cluster(setup);
	if (r < 0 && setup->errmsg[0])
		log_err("%s", setup->errmsg);
	for (uint8_t n = 1; n < NODES_MAX; n++)
		(void)varlink_client_free(setup->client[n]);
	explicit_bzero(setup, sizeof *setup);
	free(setup);
	return r == -EPERM ? EX_NOPERM : r == -ETIMEDOUT ? 124 : r < 0 ? EXIT_FAILURE : EX_OK;
}
