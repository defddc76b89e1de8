/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * protection-matrix: checks that adding a second link, a watchdog or fencing never gives a fault a
 * second owner, and never turns a fault that was survived into one that needs an administrator.
 *
 *   protection-matrix [--quick] [--print] [--part I/N]
 *   protection-matrix --trace CELL           the history of one cell, by its printed number
 *
 * --quick takes only an isolated service on physical machines, and devices that need 7 s. With
 * --part, N processes share the work, and I counts from 0.
 */
#include "tests/sim/matrix/matrix.h"

#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
/* A dead client port of the owner may cost this much more than its power cut. */
#define DEAD_PORT_EXTRA_US USEC_PER_SEC

static const struct single_fault faults[] = {
	{"the owner loses power", POWER_CUT, OWNER, 0},
	{"the owner's client port forwards nothing", DEAD_PORT, OWNER, CLIENT_LINK},
	{"the standby loses power", POWER_CUT, STANDBY, 0},
	{"the witness loses power", POWER_CUT, WITNESS, 0},
	{"the owner loses power with its BMC", POWER_CUT_WITH_BMC, OWNER, 0},
	{"the standby loses power with its BMC", POWER_CUT_WITH_BMC, STANDBY, 0},
	{"the owner shuts down", SHUTDOWN, OWNER, 0},
	{"the standby shuts down", SHUTDOWN, STANDBY, 0},
	{"the owner's daemon crashes", DAEMON_CRASH, OWNER, 0},
	{"the standby's daemon crashes", DAEMON_CRASH, STANDBY, 0},
	{"the owner's daemon hangs", DAEMON_HANG, OWNER, 0},
	{"the standby's daemon hangs", DAEMON_HANG, STANDBY, 0},
	{"the owner is paused", MACHINE_PAUSE, OWNER, 0},
	{"the standby is paused", MACHINE_PAUSE, STANDBY, 0},
	{"the standby's client port forwards nothing", DEAD_PORT, STANDBY, CLIENT_LINK},
	{"the witness's client port forwards nothing", DEAD_PORT, WITNESS, CLIENT_LINK},
	{"the owner's second port forwards nothing", DEAD_PORT, OWNER, SECOND_LINK},
	{"the standby's second port forwards nothing", DEAD_PORT, STANDBY, SECOND_LINK},
	{"the witness's second port forwards nothing", DEAD_PORT, WITNESS, SECOND_LINK},
	{"the clients' network fails", DEAD_NETWORK, OWNER, CLIENT_LINK},
	{"the second network fails", DEAD_NETWORK, OWNER, SECOND_LINK},
	{"the first link between the hosts is cut", CUT_BETWEEN_HOSTS, OWNER, CLIENT_LINK},
	{"the owner's BMC is unreachable", DEAD_BMC_PORT, OWNER, 0},
	{"the gateway fails", DEAD_GATEWAY, OWNER, 0},
	{"the owner loses the quorum disk", DEAD_DISK_PATH, OWNER, 0},
	{"the standby loses the quorum disk", DEAD_DISK_PATH, STANDBY, 0},
	{"the quorum disk fails", DEAD_DISK, OWNER, 0},
};
enum { OWNER_POWER_CUT, OWNER_DEAD_PORT };

static const int power_off_times_s[] = {NO_FENCING, 7, 0, 20, 60};
#define QUICK_TIMES 2

/* The clusters that differ only in their protections are a family. */
#define FAMILIES (TIE_COUNT_ * SERVICE_KIND_COUNT_ * 2)
#define MEMBERS	 (LINKS_COUNT_ * 2 * COUNT(power_off_times_s))

struct totals {
	unsigned int cells, comparisons, excused, ways_out, failures;
};

static struct cluster get_cluster(size_t family, size_t member)
{
	return (struct cluster){.tie_breaker = (enum tie_breaker)(family % TIE_COUNT_),
				.service =
					(enum service)(family / TIE_COUNT_ % SERVICE_KIND_COUNT_),
				.is_virtual = family / TIE_COUNT_ / SERVICE_KIND_COUNT_,
				.links = (enum links)(member % LINKS_COUNT_),
				.watchdog = member / LINKS_COUNT_ % 2,
				.power_off_s = power_off_times_s[member / LINKS_COUNT_ / 2]};
}

static void print_cell(size_t family, size_t member, size_t fault, const char *text)
{
	const struct cluster c = get_cluster(family, member);

	printf("%zu: %s; %s: %s\n", (family * MEMBERS + member) * COUNT(faults) + fault,
	       cluster_describe(&c), faults[fault].name, text);
}

static void print_outcome(size_t family, size_t member, size_t fault, const struct outcome *o)
{
	char text[256];

	if (o->survived)
		(void)snprintf(text, sizeof text, "down for %.2f s%s", (double)o->downtime_us / 1e6,
			       o->two_owners ? ", two owners" : "");
	else
		(void)snprintf(text, sizeof text, "needs '%s'", o->command);
	print_cell(family, member, fault, text);
}

/* ---- the rule ---- */

/* Whether `more` has every protection of `less`. */
static bool has_protections_of(const struct cluster *more, const struct cluster *less)
{
	return (less->links == ONE_LINK || less->links == more->links) &&
	       (!less->watchdog || more->watchdog) &&
	       (less->power_off_s == NO_FENCING || less->power_off_s == more->power_off_s);
}

/*
 * Whether the survivor cannot tell this fault from one in which the lost node still runs the group,
 * so that to continue would risk a second owner. docs/design/fencing.md gives the histories.
 */
static bool is_second_owner_the_alternative(const struct cluster *more, const struct cluster *less,
					    const struct single_fault *fault)
{
	if (fault->kind != POWER_CUT_WITH_BMC || less->power_off_s != NO_FENCING ||
	    fault->node != OWNER)
		return false;
	return more->tie_breaker == TIE_ARBITER || more->is_virtual ||
	       (more->service == UNPROTECTED_SERVICE && !more->watchdog);
}

static void compare_members(size_t family, struct outcome outcomes[MEMBERS][COUNT(faults)],
			    size_t more, size_t less, struct totals *totals)
{
	const struct cluster a = get_cluster(family, more), b = get_cluster(family, less);

	for (size_t f = 0; more != less && has_protections_of(&a, &b) && f < COUNT(faults); f++) {
		const struct outcome *with = &outcomes[more][f], *without = &outcomes[less][f];
		bool is_weaker = with->two_owners && !without->two_owners;
		/* A fault that has cost a second owner was not survived. */
		bool needs_person = !with->survived && without->survived && !without->two_owners;

		if (!with->is_valid || !without->is_valid)
			continue;
		totals->comparisons++;
		if (!is_weaker && needs_person &&
		    is_second_owner_the_alternative(&a, &b, &faults[f])) {
			totals->excused++;
		} else if (is_weaker || needs_person) {
			totals->failures++;
			print_cell(family, more, f,
				   is_weaker ? "FAILED: two owners, unlike in"
					     : "FAILED: needs an administrator, unlike in");
			print_outcome(family, less, f, without);
		}
	}
}

static bool is_dead_port_slow(const struct cluster *c, const struct outcome outcomes[COUNT(faults)])
{
	const struct outcome *port = &outcomes[OWNER_DEAD_PORT], *cut = &outcomes[OWNER_POWER_CUT];

	return c->tie_breaker == TIE_WITNESS && c->links != ONE_LINK && port->is_valid &&
	       (!port->survived || port->downtime_us > cut->downtime_us + DEAD_PORT_EXTRA_US);
}

static void check_family(struct world *w, size_t family, size_t members, bool print,
			 struct totals *totals)
{
	static struct outcome outcomes[MEMBERS][COUNT(faults)];

	for (size_t m = 0; m < members; m++) {
		const struct cluster c = get_cluster(family, m);

		for (size_t f = 0; f < COUNT(faults); f++) {
			struct outcome *o = &outcomes[m][f];

			cell_run(w, &c, &faults[f], o);
			totals->cells += o->is_valid;
			totals->ways_out += *o->command && !*o->error;
			totals->failures += *o->error != '\0';
			if (*o->error)
				print_cell(family, m, f, o->error);
			else if (print && o->is_valid)
				print_outcome(family, m, f, o);
		}
		if (is_dead_port_slow(&c, outcomes[m])) {
			totals->failures++;
			print_cell(family, m, OWNER_DEAD_PORT,
				   "FAILED: much slower than a power cut");
		}
	}
	for (size_t more = 0; more < members; more++)
		for (size_t less = 0; less < members; less++)
			compare_members(family, outcomes, more, less, totals);
}

static int trace_cell(struct world *w, size_t number)
{
	size_t fault = number % COUNT(faults), member = number / COUNT(faults) % MEMBERS;
	size_t family = number / COUNT(faults) / MEMBERS % FAMILIES;
	const struct cluster c = get_cluster(family, member);
	struct outcome outcome;

	w->trace.file = stdout;
	cell_run(w, &c, &faults[fault], &outcome);
	print_outcome(family, member, fault, &outcome);
	world_free(w);
	return *outcome.error ? EXIT_FAILURE : EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
	struct world *w = world_new();
	struct totals totals = {0};
	unsigned int part = 0, parts = 1;
	bool print = false, quick = false;

	if (argc == 3 && strcmp(argv[1], "--trace") == 0)
		return trace_cell(w, strtoul(argv[2], NULL, 10));
	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--quick") == 0) {
			quick = true;
		} else if (strcmp(argv[i], "--part") == 0 && i + 1 < argc &&
			   sscanf(argv[++i], "%u/%u", &part, &parts) == 2 && part < parts) {
			continue;
		} else if (strcmp(argv[i], "--print") == 0) {
			print = true;
		} else {
			(void)fputs("usage: protection-matrix [--quick] [--print] [--part I/N] | "
				    "--trace CELL\n",
				    stderr);
			return 64;
		}
	}
	for (size_t family = part; family < FAMILIES; family += parts) {
		const struct cluster c = get_cluster(family, 0);

		if (!quick)
			check_family(w, family, MEMBERS, print, &totals);
		else if (c.service == ISOLATED_SERVICE && !c.is_virtual)
			check_family(w, family, (size_t)LINKS_COUNT_ * 2 * QUICK_TIMES, print,
				     &totals);
	}
	printf("matrix: %u cells, %u comparisons, %u excused by a second owner, %u restored by the "
	       "status's command, %u failures\n",
	       totals.cells, totals.comparisons, totals.excused, totals.ways_out, totals.failures);
	world_free(w);
	return totals.failures ? EXIT_FAILURE : EXIT_SUCCESS;
}
