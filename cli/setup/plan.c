/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Chooses the heartbeat links of a new cluster, and formats its configuration. */
#include "cli/setup/internal.h"

#include "lib/util/confwrite.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- links ---- */

bool plan_is_same_network(const struct machine_address *a, const struct machine_address *b)
{
	int family = strchr(a->text, ':') ? AF_INET6 : AF_INET;
	uint8_t x[16], y[16];
	unsigned int full_bytes = a->prefix / 8, rest = a->prefix % 8;

	if (inet_pton(family, a->text, x) != 1 || inet_pton(family, b->text, y) != 1 ||
	    memcmp(x, y, full_bytes) != 0)
		return false;
	return rest == 0 || (x[full_bytes] ^ y[full_bytes]) >> (8 - rest) == 0;
}

/*
 * Returns the index of the machine's address that is in the same network as `first`, an address of
 * the first machine, or -ENOENT. An address that is identical on both machines is skipped, because
 * it belongs to a host-local network for containers or virtual machines.
 */
static int find_address_on_network(const struct machine *machine,
				   const struct machine_address *first)
{
	bool joined_here = strcmp(first->text, machine->local_address) == 0;

	for (uint8_t i = 0; i < machine->n_addresses; i++) {
		const struct machine_address *a = &machine->address[i];

		if (joined_here
			    ? strcmp(a->text, machine->remote_address) == 0
			    : strcmp(a->text, first->text) != 0 && plan_is_same_network(first, a))
			return i;
	}
	return -ENOENT;
}

/*
 * Returns whether a link that was already chosen uses the same interface as this address. Two such
 * links would fail together.
 */
static bool has_link_on_interface(const struct cluster_plan *plan, const struct machine *machine,
				  int address)
{
	for (uint8_t k = 0; k < plan->n_links; k++)
		if (machine->link[k] != LINK_ABSENT &&
		    strcmp(machine->address[machine->link[k]].interface,
			   machine->address[address].interface) == 0)
			return true;
	return false;
}

/*
 * Returns whether this address depends on the same network device as a link that was already
 * chosen, so that both would fail together. This is not obvious to the administrator, so an
 * explanation is stored in plan->skipped.
 */
static bool shares_device_with_link(struct cluster_plan *plan, const struct machine *machine,
				    int address)
{
	const struct machine_address *candidate = &machine->address[address];

	for (uint8_t k = 0; k < plan->n_links; k++) {
		if (machine->link[k] == LINK_ABSENT ||
		    !(candidate->shares & 1U << machine->link[k]))
			continue;
		(void)snprintf(plan->skipped, sizeof plan->skipped,
			       "%s of %s is not used for heartbeats: it depends on the same device "
			       "as %s, so both would fail together",
			       candidate->interface, machine->name,
			       machine->address[machine->link[k]].interface);
		return true;
	}
	return false;
}

static void try_address_as_heartbeat_link(struct cluster_plan *plan, uint8_t address)
{
	int found[NODES_MAX] = {address}, n_present = 0;

	for (uint8_t n = 0; n < plan->n_nodes; n++) {
		if (n > 0)
			found[n] = find_address_on_network(&plan->node[n],
							   &plan->node[0].address[address]);
		/* A witness needs only the first link, so the others keep their cable. */
		if (found[n] < 0 && plan->node[n].witness && plan->n_links > 0)
			found[n] = LINK_ABSENT;
		else if (found[n] < 0 || has_link_on_interface(plan, &plan->node[n], found[n]))
			return;
		else
			n_present++;
	}
	if (n_present < 2)
		return;
	for (uint8_t n = 0; n < plan->n_nodes; n++)
		if (found[n] != LINK_ABSENT &&
		    shares_device_with_link(plan, &plan->node[n], found[n]))
			return;
	for (uint8_t n = 0; n < plan->n_nodes; n++)
		plan->node[n].link[plan->n_links] = (uint8_t)found[n];
	plan->n_links++;
}

int plan_choose_links(struct cluster_plan *plan)
{
	const struct machine *first = &plan->node[0];

	plan->n_links = 0;
	plan->skipped[0] = '\0';
	/*
	 * Start with the address that the other machines used to join, because it is known to work.
	 */
	for (int pass = 0; pass < 2; pass++)
		for (uint8_t i = 0; i < first->n_addresses && plan->n_links < LINKS_MAX; i++)
			if (pass ||
			    strcmp(first->address[i].text, plan->node[1].local_address) == 0)
				try_address_as_heartbeat_link(plan, i);
	return plan->n_links ? 0 : -ENOENT;
}

void plan_drop_link(struct cluster_plan *plan, uint8_t link)
{
	plan->n_links--;
	for (uint8_t n = 0; n < plan->n_nodes; n++)
		memmove(&plan->node[n].link[link], &plan->node[n].link[link + 1],
			plan->n_links - link);
}

const char *plan_get_link_address(const struct cluster_plan *plan, uint8_t node, uint8_t link)
{
	const struct machine *machine = &plan->node[node];

	return machine->link[link] == LINK_ABSENT ? "" : machine->address[machine->link[link]].text;
}

/* A virtual machine can be paused, and a half of the nodes needs fencing to continue alone. */
bool plan_takes_over_by_fencing(const struct cluster_plan *plan)
{
	bool has_witness = false, has_virtual = false;

	for (const struct machine *m = plan->node; m < plan->node + plan->n_nodes; m++) {
		has_witness |= m->witness;
		has_virtual |= !m->witness && !m->is_physical;
	}
	return plan->fence && (has_virtual || (!has_witness && plan->n_nodes % 2 == 0));
}

/* ---- Formatting holdfast.conf ---- */

static void print_fence_devices(const struct cluster_plan *plan, FILE *out)
{
	(void)fputs("fencing = {\n\tdevices = (\n", out);
	for (uint8_t n = 0; n < plan->n_nodes; n++) {
		const struct bmc *bmc = &plan->node[n].bmc;

		if (plan->node[n].witness)
			continue;
		if (n > 0) /* The first machine is never a witness. */
			(void)fputs(",\n", out);
		confwrite_print(out, "\t\t{ name = \"bmc%u\"; agent = \"%s\";", n + 1U,
				bmc_fence_agent_name(bmc));
		if (bmc->ignores_identity)
			(void)fputs(" check_identity = false;", out);
		confwrite_print(out, "\n\t\t  parameters = { ip = \"%s\"; username = \"%s\";",
				bmc->ip, bmc->username);
		if (*bmc->flags)
			confwrite_print(out, " workaround_flags = \"%s\";", bmc->flags);
		if (*bmc->system)
			confwrite_print(out, "\n\t\t    systems_uri = \"%s\";", bmc->system);
		if (*bmc->pin)
			confwrite_print(out, "\n\t\t    ssl_pin = \"%s\";", bmc->pin);
		confwrite_print(out,
				" };\n\t\t  secrets = { password = \"" SETUP_DIRECTORY
				"/bmc%u.secret\"; }; }",
				n + 1U);
	}
	(void)fputs("\n\t);\n};\n", out);
}

static void print_node_entries(const struct cluster_plan *plan, FILE *out)
{
	(void)fputs("nodes = (\n", out);
	for (uint8_t n = 0; n < plan->n_nodes; n++) {
		confwrite_print(out, "\t{ name = \"%s\"; links = [", plan->node[n].name);
		for (uint8_t k = 0; k < plan->n_links; k++)
			confwrite_print(out, k ? ", \"%s\"" : " \"%s\"",
					plan_get_link_address(plan, n, k));
		(void)fputs(" ];", out);
		if (plan->node[n].witness)
			confwrite_print(out, " witness = true; witness_key = \"%s\";",
					plan->witness_key);
		else if (plan->fence)
			confwrite_print(
				out,
				"\n\t  machine = \"%s\"; fence = ( { devices = \"bmc%u\"; } );",
				plan->node[n].is_physical ? "physical" : "virtual", n + 1U);
		(void)fputs(n + 1 < plan->n_nodes ? " },\n" : " }\n", out);
	}
	(void)fputs(");\n", out);
}

char *plan_format_config(const struct cluster_plan *plan)
{
	const bool arbiter_decides = *plan->arbiter && !plan->fence;
	char *text = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&text, &n);

	if (!out)
		return NULL;
	confwrite_print(
		out,
		"# Written by holdfast setup. All keys: holdfast.conf(5). To change it, edit a "
		"copy and run\n# holdfast config apply COPY\n"
		"cluster = { name = \"%s\"; share_node_files = true;",
		plan->cluster);
	if (*plan->arbiter)
		confwrite_print(out, " arbiter = \"%s\";", plan->arbiter);
	if (arbiter_decides && plan->arbiter_is_fast)
		confwrite_print(out, " detection_time = \"%s\";", PLAN_FAST_DETECTION);
	if (*plan->watchdog)
		confwrite_print(out, " watchdog = \"%s\";", plan->watchdog);
	(void)fputs(plan_takes_over_by_fencing(plan) ? " takeover = \"fence\"; };\n" : " };\n",
		    out);
	if (plan->fence)
		print_fence_devices(plan, out);
	print_node_entries(plan, out);
	if (*plan->address)
		confwrite_print(out,
				"groups = (\n\t{ name = \"main\"; resources = (\n"
				"\t\t{ type = \"fip\"; name = \"main-ip\"; address = \"%s\"; }\n"
				"\t); ",
				plan->address);
	if (*plan->address)
		(void)fputs(plan->n_nodes > 2 || arbiter_decides ? "park_timeout = \"1m\"; }\n);\n"
								 : "}\n);\n",
			    out);
	return fclose(out) == 0 ? text : NULL;
}
