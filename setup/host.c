/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast setup`: asks, waits for the other machines, tests what will carry the cluster, and has
 * all of them write the same files. Until then nothing is changed anywhere. */
#include "setup/internal.h"

#include "include/config.h"
#include "include/hb.h"
#include "util/address.h"
#include "util/echo.h"
#include "util/file.h"
#include "util/log.h"
#include "util/parse.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>

#define CALL_US	       (30 * USEC_PER_SEC)
#define CLOCK_LIMIT_US (5 * (int64_t)USEC_PER_SEC)
#define QUICK_ASKS_MS  24 /* nearly the rate of both nodes together, with PLAN_QUICK */
#define QUICK_PERCENT  95

struct host {
	const struct options *options;
	struct plan plan;
	struct ctl_client *client[NODES_MAX]; /* by node; this one has none */
	uint64_t wanted;		      /* nodes */
	char gateway[INET6_ADDRSTRLEN], interface[IF_NAMESIZE];
	char why[SETUP_WHY];
};

/* ---- questions ---- */

static int take_cluster(struct plan *plan, const char *answer, char why[SETUP_WHY])
{
	if (parse_name(answer) < 0)
		return say_why(
			why, SETUP_WHY, -EINVAL,
			"\"%.100s\" is not a name: 1 to 31 of the characters A-Z a-z 0-9 _ - .",
			answer);
	memcpy(plan->cluster, answer, strlen(answer) + 1);
	return 0;
}

static int take_address(struct plan *plan, const char *answer, char why[SETUP_WHY])
{
	int r = 0;

	if (!*answer)
		return say_why(why, SETUP_WHY, -EINVAL,
			       "no free address was found for clients. Name one, or none: --ip "
			       "ADDRESS, --ip none");
	if (strcmp(answer, "none") == 0)
		answer = "";
	else
		r = vacant_check(answer, why);
	if (r >= 0)
		(void)snprintf(plan->address, sizeof plan->address, "%s", answer);
	return r;
}

static int take_arbiter(struct plan *plan, const char *answer, char why[SETUP_WHY])
{
	struct sockaddr_storage to;
	unsigned int percent;

	if (!*answer)
		return say_why(
			why, SETUP_WHY, -EINVAL,
			"no gateway answers ping. Name another address outside both nodes that "
			"always does (--arbiter ADDRESS), or the BMC of this machine (--bmc "
			"ADDRESS)");
	plan->fence = strcmp(answer, "bmc") == 0;
	plan->arbiter[0] = '\0';
	if (plan->fence)
		return 0;
	if (address_parse(answer, &to) < 0)
		return say_why(why, SETUP_WHY, -EINVAL, "\"%.100s\" is neither an address nor bmc",
			       answer);
	for (uint8_t i = 0; i < plan->node[0].n_addresses; i++)
		if (strcmp(plan->node[0].address[i].text, answer) == 0)
			return say_why(why, SETUP_WHY, -EINVAL,
				       "%s is an address of this machine. The arbiter must be "
				       "outside both nodes",
				       answer);
	percent = echo_percent(&to, QUICK_ASKS_MS);
	if (percent == 0)
		return say_why(why, SETUP_WHY, -EINVAL,
			       "%s does not answer ping. The arbiter must do that always", answer);
	plan->arbiter_is_quick = percent >= QUICK_PERCENT;
	(void)snprintf(plan->arbiter, sizeof plan->arbiter, "%s", answer);
	return 0;
}

/* The address that others are told: where the gateway is, or else the first. */
static const struct own_address *main_address(const struct host *host)
{
	const struct machine *self = &host->plan.node[0];

	for (uint8_t i = 0; i < self->n_addresses; i++)
		if (strcmp(self->address[i].interface, host->interface) == 0)
			return &self->address[i];
	return &self->address[0];
}

static int ask_cluster(struct host *host)
{
	struct question q = {"cluster", "Name of the cluster", NULL, "", take_cluster};

	(void)snprintf(q.proposal, sizeof q.proposal, "%.23s-cluster", host->plan.node[0].name);
	return ask(host->options, &q, &host->plan, host->why);
}

static int ask_address(struct host *host)
{
	struct question q = {"ip", "Floating IP for clients, or none", NULL, "", take_address};

	if (!options_value(host->options, "ip") && vacant_find(main_address(host), q.proposal) < 0)
		q.proposal[0] = '\0';
	return ask(host->options, &q, &host->plan, host->why);
}

/* What shows a node that cannot reach the other one that it may go on. */
static int ask_arbiter(struct host *host)
{
	const char *bmc = options_value(host->options, "bmc") ? "bmc" : NULL;
	struct question q = {"arbiter",
			     "Arbiter: an address outside both nodes that always answers ping, or "
			     "bmc to switch nodes off by their BMC",
			     bmc, "", take_arbiter};
	struct sockaddr_storage gateway;

	if (host->wanted > 2) { /* the majority goes on */
		host->plan.fence = bmc;
		return 0;
	}
	if (!bmc && !options_value(host->options, "arbiter") && *host->gateway &&
	    address_parse(host->gateway, &gateway) >= 0 && echo_answers(&gateway))
		(void)snprintf(q.proposal, sizeof q.proposal, "%s", host->gateway);
	return ask(host->options, &q, &host->plan, host->why);
}

static int ask_all(struct host *host)
{
	const char *nodes = options_value(host->options, "nodes");
	int r;

	host->wanted = 2;
	if (nodes && parse_u64(nodes, 2, NODES_MAX, &host->wanted) < 0)
		return say_why(host->why, SETUP_WHY, -EINVAL,
			       "--nodes: a cluster has 2 to %d nodes", NODES_MAX);
	r = ask_cluster(host);
	if (r >= 0)
		r = ask_address(host);
	if (r >= 0)
		r = ask_arbiter(host);
	if (r >= 0 && host->plan.fence)
		r = bmc_ask(host->options, &host->plan.node[0].bmc, host->why);
	return r;
}

/* ---- the other machines ---- */

static int call(struct host *host, uint8_t node, const char *method, json_t *parameters,
		json_t **ret)
{
	int r = door_call(host->client[node], method, parameters, ret);

	return r < 0 ? door_failed(host->client[node], host->plan.node[node].name, r, host->why)
		     : 0;
}

/* Why a machine cannot be the next node. */
static int look_at(struct host *host, const struct machine *machine)
{
	const struct plan *plan = &host->plan;

	for (uint8_t n = 0; n < plan->n_nodes; n++)
		if (strcmp(plan->node[n].name, machine->name) == 0)
			return say_why(host->why, SETUP_WHY, -EINVAL,
				       "there is a node %s already. Give the machine at %s another "
				       "name: hostnamectl set-hostname NAME",
				       machine->name, machine->there);
	return 0;
}

static void compare_clocks(const struct machine *machine)
{
	int64_t ahead_us = machine->ahead_us;
	char text[DURATION_STRLEN];

	if (ahead_us > -CLOCK_LIMIT_US && ahead_us < CLOCK_LIMIT_US)
		return;
	format_time_span(text, (uint64_t)(ahead_us < 0 ? -(ahead_us + 1) : ahead_us));
	log_warning(
		"the clock of %s is %s %s that of this machine. The cluster works all the same, "
		"but its events have wrong times. On both: timedatectl set-ntp true",
		machine->name, text, ahead_us < 0 ? "behind" : "ahead of");
}

/* Takes the visitor over. Why it was turned away is in host->why. */
static int welcome(struct host *host, struct visitor *visitor)
{
	const struct plan *plan = &host->plan;
	struct machine *machine = &host->plan.node[plan->n_nodes];
	json_t *about = json_pack("{s:s, s:b}", "cluster", plan->cluster, "fence", plan->fence);
	int r = door_describe(visitor, about, &plan->node[0], machine, host->why);

	if (r >= 0)
		r = look_at(host, machine);
	if (r >= 0) {
		compare_clocks(machine);
		host->client[host->plan.n_nodes++] = TAKE_PTR(visitor->client);
		(void)printf("%s has joined from %s\n", machine->name, machine->there);
	} else {
		door_turn_away(visitor->client, host->why);
		visitor->client = ctl_client_free(visitor->client);
	}
	return r;
}

/* One that cannot be taken costs its code, and nothing else. */
static int invite(struct host *host)
{
	struct visitor visitor = {0};
	int r = door_invite(host->wanted == 2 ? "the other node" : "one of the other nodes",
			    main_address(host)->text, SETUP_PORT, &visitor, host->why);

	if (r >= 0 && welcome(host, &visitor) < 0)
		log_err("%s", host->why);
	return r;
}

/* ---- tests ---- */

/* Both sides send at the same time. */
static int probe_links(struct host *host, uint8_t node, struct trial probe[LINKS_MAX])
{
	json_t *links = json_array(), *reply = NULL;
	uint64_t cookie = 0;
	int r;

	(void)!getrandom(&cookie, sizeof cookie, 0);
	cookie >>= 1; /* JSON has no greater numbers */
	for (uint8_t k = 0; k < host->plan.n_links; k++) {
		probe[k] = (struct trial){0};
		(void)snprintf(probe[k].here, sizeof probe[k].here, "%s",
			       plan_link(&host->plan, 0, k));
		(void)snprintf(probe[k].there, sizeof probe[k].there, "%s",
			       plan_link(&host->plan, node, k));
		(void)json_array_append_new(links, json_pack("{s:s, s:s}", "here", probe[k].there,
							     "there", probe[k].here));
	}
	r = ctl_client_call_more(
		host->client[node], SETUP_INTERFACE "Probe",
		json_pack("{s:I, s:o}", "cookie", (json_int_t)cookie, "links", links));
	if (r >= 0) {
		network_probe(probe, host->plan.n_links, cookie);
		r = ctl_client_next(host->client[node], CALL_US, &reply);
	}
	for (uint8_t k = 0; r >= 0 && k < host->plan.n_links; k++)
		probe[k].heard = probe[k].heard &&
				 json_is_true(json_array_get(json_object_get(reply, "heard"), k));
	json_decref(reply);
	return r < 0 ? door_failed(host->client[node], host->plan.node[node].name, r, host->why)
		     : 0;
}

/* Links that carry no heartbeats are left out, as long as one does. */
static int test_links(struct host *host, uint8_t node)
{
	struct plan *plan = &host->plan;
	struct trial probe[LINKS_MAX];
	int r = probe_links(host, node, probe);

	for (uint8_t k = plan->n_links; r >= 0 && k-- > 0;) {
		(void)printf("network %s - %s: %s\n", probe[k].here, probe[k].there,
			     probe[k].heard ? "works" : "no heartbeats pass");
		if (probe[k].heard)
			continue;
		if (plan->n_links == 1)
			return say_why(
				host->why, SETUP_WHY, -EHOSTUNREACH,
				"no heartbeats pass between %s and %s. Let UDP port %d pass "
				"through the firewalls of both machines, then run this again",
				probe[k].here, probe[k].there, SETUP_HEARTBEATS);
		plan_drop_link(plan, k);
	}
	return r;
}

/* A machine is switched off by another one. */
static int examine_bmc(struct host *host, uint8_t node, bmc_step_fn *step, const char *method)
{
	struct bmc *bmc = &host->plan.node[node].bmc;
	json_t *reply = NULL;
	int r;

	if (node > 0)
		return step(bmc, host->why);
	r = call(host, 1, method, json_pack("{s:o}", "bmc", bmc_print(bmc)), &reply);
	if (r >= 0 && bmc_parse(json_object_get(reply, "bmc"), bmc) < 0)
		r = say_why(host->why, SETUP_WHY, -EBADMSG, "the answer of %s cannot be read",
			    host->plan.node[1].name);
	json_decref(reply);
	return r;
}

static int test_bmc(struct host *host, uint8_t node)
{
	const struct machine *machine = &host->plan.node[node];
	int r = examine_bmc(host, node, bmc_detect, SETUP_INTERFACE "DetectBmc");

	if (r >= 0)
		r = bmc_trust(host->options, &machine->bmc, machine->name, host->why);
	if (r >= 0)
		r = examine_bmc(host, node, bmc_test, SETUP_INTERFACE "TestBmc");
	if (r >= 0)
		(void)printf("BMC of %s: answers (%s)\n", machine->name,
			     bmc_is_redfish(&machine->bmc) ? "Redfish" : "IPMI");
	return r;
}

static int test_all(struct host *host)
{
	struct plan *plan = &host->plan;
	int r = plan_links(plan);

	if (r < 0)
		return say_why(host->why, SETUP_WHY, r,
			       "these machines have no network in common that all of them are in");
	if (plan->skipped[0])
		(void)printf("%s\n", plan->skipped);
	for (uint8_t n = 1; n < plan->n_nodes && r >= 0; n++)
		r = test_links(host, n);
	for (uint8_t n = 0; plan->fence && n < plan->n_nodes && r >= 0; n++)
		r = test_bmc(host, n);
	return r;
}

/* ---- files ---- */

static int make_key(json_t *files, char why[SETUP_WHY])
{
	static const char path[] = SETUP_FOLDER "/" SETUP_KEY ".setup";
	_cleanup_free_ char *text = NULL;
	char error[HB_ERROR_SIZE] = "";
	size_t n = 0;
	int r;

	(void)unlink(path); /* of a run that was cut short */
	r = hb_keys_generate(path, false, error);
	if (r >= 0)
		r = file_load(path, 4096, &text, &n, &(mode_t){0});
	(void)unlink(path);
	if (r < 0)
		return say_why(why, SETUP_WHY, r, "cannot make a key: %s",
			       *error ? error : strerror(-r));
	return json_object_set_new(files, SETUP_KEY, json_string(text));
}

static int make_config(const struct plan *plan, json_t *files, char why[SETUP_WHY])
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = plan_print(plan);
	struct config *config = NULL;
	int r = report && text ? config_load_text(SETUP_CONFIG, text, &config, report) : -ENOMEM;

	(void)config_free(config);
	if (r < 0 && report)
		config_report_write(report, SETUP_CONFIG, stderr);
	if (r < 0)
		return say_why(why, SETUP_WHY, r,
			       "the configuration of the new cluster has errors: see above");
	return json_object_set_new(files, SETUP_CONFIG, json_string(text));
}

/* Each node may have to switch off any other one. */
static void add_secrets(const struct plan *plan, json_t *files)
{
	char name[32], line[SETUP_ANSWER_SIZE + 1];

	for (uint8_t n = 0; plan->fence && n < plan->n_nodes; n++) {
		(void)snprintf(name, sizeof name, "bmc%u.secret", n + 1U);
		(void)snprintf(line, sizeof line, "%s\n", plan->node[n].bmc.password);
		(void)json_object_set_new(files, name, json_string(line));
	}
}

/* The others first: who sees the connection end before it is told to start takes its files back. */
static int write_files(struct host *host)
{
	json_t *files = json_object(), *reply = NULL;
	int r = make_key(files, host->why);

	if (r >= 0)
		r = make_config(&host->plan, files, host->why);
	add_secrets(&host->plan, files);
	for (uint8_t n = 1; n < host->plan.n_nodes && r >= 0; n++) {
		r = call(host, n, SETUP_INTERFACE "Write", json_pack("{s:O}", "files", files),
			 &reply);
		json_decref(reply);
		reply = NULL;
	}
	if (r >= 0)
		r = install_files(files, host->why);
	json_decref(files);
	return r;
}

/* From here on the cluster is there: what fails is mended where it failed. */
static int start_all(struct host *host)
{
	int r = 0;

	(void)printf("key and configuration are written on all nodes\n");
	for (uint8_t n = 1; n < host->plan.n_nodes; n++) {
		json_t *reply = NULL;

		if (call(host, n, SETUP_INTERFACE "Start", NULL, &reply) < 0) {
			r = -EIO;
			log_err("%s. If " SETUP_FOLDER "/" SETUP_CONFIG
				" is missing there, copy it "
				"and " SETUP_FOLDER "/" SETUP_KEY
				" from this machine. Then, there: "
				"systemctl enable --now holdfast",
				host->why);
		}
		json_decref(reply);
	}
	host->why[0] = '\0';
	return install_start(host->why) < 0 ? -EIO : r;
}

/* ---- all of it ---- */

static int run(struct host *host)
{
	int r = machine_look(true, &host->plan.node[0], host->why);

	if (r < 0)
		return r;
	host->plan.n_nodes = 1;
	machine_gateway(host->gateway, host->interface);
	r = ask_all(host);
	if (r >= 0)
		install_firewall(host->options);
	while (r >= 0 && host->plan.n_nodes < host->wanted)
		r = invite(host);
	if (r >= 0)
		r = test_all(host);
	if (r >= 0)
		r = write_files(host);
	for (uint8_t n = 1; r < 0 && n < host->plan.n_nodes; n++)
		door_turn_away(host->client[n], host->why);
	return r < 0 ? r : start_all(host);
}

int setup_main(const struct options *options)
{
	struct host *host = calloc(1, sizeof *host);
	int r;

	if (!host)
		return EX_OSERR;
	host->options = options;
	r = run(host);
	if (r < 0 && host->why[0])
		log_err("%s", host->why);
	for (uint8_t n = 1; n < NODES_MAX; n++)
		(void)ctl_client_free(host->client[n]);
	explicit_bzero(host, sizeof *host);
	free(host);
	return r == -EPERM ? EX_NOPERM : r == -ETIMEDOUT ? 124 : r < 0 ? EXIT_FAILURE : EX_OK;
}
