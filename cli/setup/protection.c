/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Chooses the protections of a new cluster that depend on its hardware (X44). */
#include "cli/setup/internal.h"

#include "lib/util/errmsg.h"
#include "lib/util/file.h"
#include "lib/util/watchdog.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define DETECT_US      (10 * USEC_PER_SEC)
#define NOT_VIRTUAL    1 /* the exit status of systemd-detect-virt */
#define WATCHDOG_S     5 /* the default of watchdog_timeout */
#define WATCHDOG_SYSFS "/sys/class/watchdog/watchdog0/"

/* ---- this machine ---- */

/* A machine of an unknown kind counts as virtual, which is the safe side. */
static bool detect_physical(void)
{
	char *argv[] = {(char *)"systemd-detect-virt", (char *)"--vm", (char *)"--quiet", NULL};
	const struct proc_program program = {.argv = argv, .timeout_us = DETECT_US};
	struct proc_output output = {.discard_stderr = true};

	return proc_run_command(&program, &output) == NOT_VIRTUAL;
}

static bool has_line(const char *path, const char *text)
{
	char line[64];

	return file_read_line(path, line, sizeof line) && strcmp(line, text) == 0;
}

/*
 * softdog dies with the kernel, and an emulated device pauses with its machine. One that cannot be
 * stopped would reset the machine after `systemctl stop holdfast`.
 */
static bool is_worth_enabling_unasked(const struct machine *machine)
{
	return machine->is_physical && !has_line(WATCHDOG_SYSFS "identity", "Software Watchdog") &&
	       !has_line(WATCHDOG_SYSFS "nowayout", "1") && !has_line(WATCHDOG_IPMI_NOWAYOUT, "Y");
}

static bool test_watchdog(const struct machine *machine, const char *requested)
{
	const struct watchdog_times times = {.timeout_s = WATCHDOG_S, .max_s = WATCHDOG_S};
	char error[WATCHDOG_ERRMSG_SIZE];

	if (requested ? strcmp(requested, "none") == 0
		      : !is_worth_enabling_unasked(machine) || access(SETUP_WATCHDOG, F_OK) < 0)
		return false;
	if (watchdog_is_usable(requested ?: SETUP_WATCHDOG, times, error))
		return true;
	(void)printf("the watchdog of %s cannot be used: %s\n", machine->name, error);
	return false;
}

int protection_inspect_machine(const struct setup_options *options, const char *watchdog,
			       struct machine *machine, char errmsg[SETUP_ERRMSG_SIZE])
{
	const char *kind = setup_get_option(options, "machine");

	if (kind && strcmp(kind, "physical") != 0 && strcmp(kind, "virtual") != 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "--machine must be physical or virtual");
	if (watchdog && strcmp(watchdog, "none") != 0 &&
	    (*watchdog != '/' || strlen(watchdog) >= SETUP_ANSWER_SIZE))
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "--watchdog takes none, or a path such as " SETUP_WATCHDOG);
	machine->is_physical = kind ? strcmp(kind, "physical") == 0 : detect_physical();
	machine->identity = fence_identity_read_local();
	machine->has_watchdog = test_watchdog(machine, watchdog);
	return 0;
}

/* ---- the identity of a BMC ---- */

static const struct machine *find_earlier_user_of_bmc(const struct cluster_plan *plan, uint8_t node)
{
	const struct bmc *bmc = &plan->node[node].bmc;

	for (const struct machine *m = plan->node; m < plan->node + node; m++)
		if (strcmp(m->bmc.ip, bmc->ip) == 0 && strcmp(m->bmc.system, bmc->system) == 0)
			return m;
	return NULL;
}

static enum fence_match match_bmc(const struct cluster_plan *plan, uint8_t node, uint8_t *ret_other)
{
	const struct bmc *bmc = &plan->node[node].bmc;
	const struct fence_identity reported = fence_identity_parse(bmc->uuid, bmc->serial, "");
	struct fence_identity machines[NODES_MAX] = {0};

	for (uint8_t n = 0; n < plan->n_nodes; n++)
		machines[n] = plan->node[n].identity;
	return fence_identity_match(&reported, false, machines, node, ret_other);
}

int protection_settle_identity(const struct setup_options *options, struct cluster_plan *plan,
			       uint8_t node, char errmsg[SETUP_ERRMSG_SIZE])
{
	const struct machine *earlier = find_earlier_user_of_bmc(plan, node);
	const char *name = plan->node[node].name;
	struct bmc *bmc = &plan->node[node].bmc;
	char question[SETUP_ANSWER_SIZE];
	uint8_t other;
	enum fence_match match = match_bmc(plan, node, &other);

	if (earlier || other != NODE_NONE)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "the BMC at %s is that of %s, not of %s. Check --bmc on both "
				  "machines",
				  bmc->ip, earlier ? earlier->name : plan->node[other].name, name);
	if (match == FENCE_MATCH_YES) {
		(void)printf("BMC of %s: reports the identity of that machine\n", name);
		return 0;
	}
	(void)printf("BMC of %s: its identifiers (UUID %s, serial number %s) %s\n", name,
		     *bmc->uuid ? bmc->uuid : "none", *bmc->serial ? bmc->serial : "none",
		     match == FENCE_MATCH_NO
			     ? "both differ from those of that machine"
			     : "neither prove nor disprove that it controls that machine");
	(void)snprintf(question, sizeof question,
		       "Fencing through the wrong BMC powers off another machine, and can let two "
		       "nodes serve. Is %s the BMC of %s?",
		       bmc->ip, name);
	if (!prompt_confirm(options, question, !options->interactive && match != FENCE_MATCH_NO))
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -ECANCELED,
			"the BMC at %s was not confirmed as that of %s. Correct --bmc, or "
			"confirm it in an interactive setup",
			bmc->ip, name);
	bmc->ignores_identity = match == FENCE_MATCH_NO;
	return 0;
}

/* ---- the watchdog ---- */

int protection_choose_watchdog(const struct setup_options *options, struct cluster_plan *plan,
			       char errmsg[SETUP_ERRMSG_SIZE])
{
	const char *requested = setup_get_option(options, "watchdog");
	const struct machine *lacking = NULL;
	bool any = false;

	for (const struct machine *m = plan->node; m < plan->node + plan->n_nodes; m++) {
		any |= m->has_watchdog;
		lacking = m->witness || m->has_watchdog ? lacking : m;
	}
	if (lacking && requested && strcmp(requested, "none") != 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -ENODEV,
				  "%s cannot use the watchdog %s: see the output on that machine",
				  lacking->name, requested);
	if (lacking && any)
		(void)printf("no watchdog is enabled, because %s has none\n", lacking->name);
	if (!lacking && (requested || prompt_confirm(options,
						     "Every node has a watchdog, which can reset a "
						     "node that hangs. Enable it?",
						     true)))
		(void)snprintf(plan->watchdog, sizeof plan->watchdog, "%s",
			       requested ?: SETUP_WATCHDOG);
	return 0;
}

/* ---- costs ---- */

static void print_cost_of_fencing(const struct cluster_plan *plan)
{
	const unsigned int delay_s = (CONFIG_FENCE_GRACE_US + CONFIG_FENCE_AUTO_US) / USEC_PER_SEC;

	if (!plan_takes_over_by_fencing(plan)) {
		(void)printf("fencing adds 0 s to the failover of floating IPs and of isolated or "
			     "watchdog-protected services.\n"
			     "  Other services wait until the BMC has switched their node off.\n");
		return;
	}
	(void)printf("every failover waits for the BMC. After a power cut, that adds about 1 s.\n"
		     "  If a node hangs, it adds the time that its BMC takes to switch off, up to "
		     "20 s.\n");
	if (plan->n_nodes % 2 == 0)
		(void)printf(
			"  If exactly half of the nodes are lost in that way, it adds %u s more, "
			"until the BMCs are measured.\n",
			delay_s);
	(void)printf(
		"  If a BMC fails together with its node, the failover waits for 'holdfast fence "
		"confirm'.\n"
		"  Physical machines with a witness (holdfast setup --witness) avoid all of "
		"this.\n");
}

void protection_print_costs(const struct cluster_plan *plan)
{
	if (plan->fence)
		print_cost_of_fencing(plan);
	if (*plan->watchdog)
		(void)printf(
			"the watchdog resets a node whose holdfastd hangs for %u s. It adds 0 s "
			"to every failover,\n"
			"  and %u s once a service relies on it instead of isolation.\n",
			(unsigned int)WATCHDOG_S, 2U * (unsigned int)WATCHDOG_S);
}
