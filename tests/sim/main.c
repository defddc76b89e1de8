/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-sim: command line, worker processes and summary output of the cluster simulator. */
#include "tests/sim/shrink.h"

#include <errno.h>
#include <getopt.h>
#include <malloc.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define JOBS_MAX   64
#define TAIL_LINES 70
#define EXIT_USAGE 64
#define HOUR_US	   3.6e9

static const char usage[] =
	"holdfast-sim: simulates clusters of real cores and checks the invariants\n"
	"  --seed N         the first schedule (default 1)\n"
	"  --runs N         how many (default 1)\n"
	"  --jobs N         processes (default: one a processor)\n"
	"  --theme NAME     storm network crash stall disk command resource leave fence replay\n"
	"                   calm; default: drawn from the seed\n"
	"  --calm           no loss, duplicates and jitter in the background\n"
	"  --kernel         only what the BPF datapath is about\n"
	"  --no-kernel      nobody has the BPF datapath\n"
	"  --fence          only clusters with devices to switch nodes off\n"
	"  --storage        with --fence: the devices cut off storage, and the node keeps running\n"
	"  --fenced-groups  with --fence: takeover by lease, but programs wait for fencing (Q8)\n"
	"  --lying          with --fence: some devices are connected to something else\n"
	"  --enabled        programs also run since the boot of each node, as systemd starts them\n"
	"  --by-hand        an administrator starts and stops programs in maintenance mode\n"
	"  --handover       an administrator removes a running resource in maintenance mode\n"
	"  --failing        all starts or stops of a resource fail for a while, on several nodes\n"
	"  --every-step     check every step for lost wake-ups; combines with other options\n"
	"  --clones         programs run on all nodes, and are promoted where their group is\n"
	"  --isolated       the kernel ends what programs do with the lease; no watchdog does\n"
	"  --parking        like --isolated, and most groups are parked instead of stopped\n"
	"  --far-witness    witnesses have only one of the links, with delay and loss\n"
	"  --keyless        a witness without the cluster key; combines with most others\n"
	"  --hostile-witness  like --keyless, and an attacker controls the witness\n"
	"  --reach          the links of clients come and go, and some stay away\n"
	"  --unfiltered     some kernels keep an address after the lease has ended\n"
	"  --system-disk    nodes report the failures of their state directories (G100)\n"
	"  --offload        offload the heartbeats of idle daemons; combines with other options\n"
	"  --regroup        votes, nodes and takeover change all the time\n"
	"  --margins        with --regroup: the margin for watchdogs changes instead of takeover\n"
	"  --departures     all nodes but one leave; combines with others\n"
	"  --manual         two nodes in manual mode; combines with others\n"
	"  --cuts            only sets of cuts between healthy nodes; 1 to 378: all of three\n"
	"  --two            two nodes with an arbiter; 1 to 448: all sets of cuts\n"
	"  --disk           two or four nodes with a quorum disk; 1 to 320: all sets of cuts\n"
	"  --volumes        replicated volumes, on two nodes each\n"
	"  --databases      a database with two to five replicas\n"
	"  --sites          two clusters of three nodes, one active, and etcd between them\n"
	"  --until US       faults end at this time, if not earlier\n"
	"  --keep LIST      only these faults, as 0,3,4 or none\n"
	"  --trace          one line an event, to standard output; --trace=all: datagrams too\n"
	"  --seeds FILE     run the schedules that the lines of FILE name instead\n"
	"  --no-shrink      do not make a failing schedule smaller\n"
	"  --flaps N        one cluster, N membership flaps, memory must stay flat\n"
	"  --crowd N        so many nodes with 50 groups start together: how soon all serve\n"
	"                   with --until: the run ends at that time\n"
	"  --verbose        more figures\n";

struct options {
	struct schedule_options schedule;
	uint64_t runs, flaps, crowd;
	unsigned int jobs;
	bool trace, datagrams, shrink, verbose;
	const char *seeds;
};

/* A worker's results, in memory shared with the parent. */
struct worker {
	struct sim_stats stats;
	uint64_t seed;
	bool violated, finished;
	char violation[512];
	pid_t pid;
};

struct pool {
	uint64_t next_run; /* index of the next unclaimed schedule; atomic */
	struct worker workers[JOBS_MAX];
};

static int parse_number(const char *text, uint64_t *ret)
{
	char *end;

	errno = 0;
	*ret = strtoull(text, &end, 0);
	return errno || end == text || *end || *text == '-' ? -EINVAL : 0;
}

static int parse_keep_list(const char *text, uint64_t *ret)
{
	uint64_t keep = 0;

	while (strcmp(text, "none") != 0) {
		char *end;
		unsigned long bit = strtoul(text, &end, 10);

		if (end == text || bit >= FAULTS_MAX || (*end && *end != ','))
			return -EINVAL;
		keep |= 1ULL << bit;
		if (!*end)
			break;
		text = end + 1;
	}
	*ret = keep;
	return 0;
}

enum {
	OPTION_SEED = 256,
	OPTION_RUNS,
	OPTION_JOBS,
	OPTION_THEME,
	OPTION_CALM,
	OPTION_KERNEL,
	OPTION_NO_KERNEL,
	OPTION_FENCE,
	OPTION_FENCED_GROUPS,
	OPTION_LYING,
	OPTION_STORAGE,
	OPTION_ENABLED,
	OPTION_BY_HAND,
	OPTION_HANDOVER,
	OPTION_FAILING,
	OPTION_EVERY_STEP,
	OPTION_ISOLATED,
	OPTION_PARKING,
	OPTION_FAR_WITNESS,
	OPTION_KEYLESS,
	OPTION_HOSTILE_WITNESS,
	OPTION_CLONES,
	OPTION_REACH,
	OPTION_UNFILTERED,
	OPTION_SYSTEM_DISK,
	OPTION_OFFLOAD,
	OPTION_MEMBER_CHANGE,
	OPTION_MARGINS,
	OPTION_DEPARTURES,
	OPTION_MANUAL,
	OPTION_CUTS,
	OPTION_TWO,
	OPTION_DISK,
	OPTION_VOLUMES,
	OPTION_DATABASES,
	OPTION_SITES,
	OPTION_UNTIL,
	OPTION_KEEP,
	OPTION_TRACE,
	OPTION_SEEDS,
	OPTION_NO_SHRINK,
	OPTION_FLAPS,
	OPTION_CROWD,
	OPTION_VERBOSE,
	OPTION_HELP
};

static const struct option long_options[] = {
	{"seed", required_argument, NULL, OPTION_SEED},
	{"runs", required_argument, NULL, OPTION_RUNS},
	{"jobs", required_argument, NULL, OPTION_JOBS},
	{"theme", required_argument, NULL, OPTION_THEME},
	{"calm", no_argument, NULL, OPTION_CALM},
	{"kernel", no_argument, NULL, OPTION_KERNEL},
	{"no-kernel", no_argument, NULL, OPTION_NO_KERNEL},
	{"fence", no_argument, NULL, OPTION_FENCE},
	{"fenced-groups", no_argument, NULL, OPTION_FENCED_GROUPS},
	{"lying", no_argument, NULL, OPTION_LYING},
	{"storage", no_argument, NULL, OPTION_STORAGE},
	{"enabled", no_argument, NULL, OPTION_ENABLED},
	{"by-hand", no_argument, NULL, OPTION_BY_HAND},
	{"handover", no_argument, NULL, OPTION_HANDOVER},
	{"failing", no_argument, NULL, OPTION_FAILING},
	{"every-step", no_argument, NULL, OPTION_EVERY_STEP},
	{"isolated", no_argument, NULL, OPTION_ISOLATED},
	{"parking", no_argument, NULL, OPTION_PARKING},
	{"far-witness", no_argument, NULL, OPTION_FAR_WITNESS},
	{"keyless", no_argument, NULL, OPTION_KEYLESS},
	{"hostile-witness", no_argument, NULL, OPTION_HOSTILE_WITNESS},
	{"clones", no_argument, NULL, OPTION_CLONES},
	{"reach", no_argument, NULL, OPTION_REACH},
	{"unfiltered", no_argument, NULL, OPTION_UNFILTERED},
	{"system-disk", no_argument, NULL, OPTION_SYSTEM_DISK},
	{"offload", no_argument, NULL, OPTION_OFFLOAD},
	{"regroup", no_argument, NULL, OPTION_MEMBER_CHANGE},
	{"margins", no_argument, NULL, OPTION_MARGINS},
	{"departures", no_argument, NULL, OPTION_DEPARTURES},
	{"manual", no_argument, NULL, OPTION_MANUAL},
	{"cuts", no_argument, NULL, OPTION_CUTS},
	{"two", no_argument, NULL, OPTION_TWO},
	{"disk", no_argument, NULL, OPTION_DISK},
	{"volumes", no_argument, NULL, OPTION_VOLUMES},
	{"databases", no_argument, NULL, OPTION_DATABASES},
	{"sites", no_argument, NULL, OPTION_SITES},
	{"until", required_argument, NULL, OPTION_UNTIL},
	{"keep", required_argument, NULL, OPTION_KEEP},
	{"trace", optional_argument, NULL, OPTION_TRACE},
	{"seeds", required_argument, NULL, OPTION_SEEDS},
	{"no-shrink", no_argument, NULL, OPTION_NO_SHRINK},
	{"flaps", required_argument, NULL, OPTION_FLAPS},
	{"crowd", required_argument, NULL, OPTION_CROWD},
	{"verbose", no_argument, NULL, OPTION_VERBOSE},
	{"help", no_argument, NULL, OPTION_HELP},
	{0},
};

static bool *flag_for_option(struct options *o, int option)
{
	return option == OPTION_ENABLED		? &o->schedule.enabled
	       : option == OPTION_BY_HAND	? &o->schedule.by_hand
	       : option == OPTION_HANDOVER	? &o->schedule.handover
	       : option == OPTION_FAILING	? &o->schedule.failing
	       : option == OPTION_EVERY_STEP	? &o->schedule.every_step
	       : option == OPTION_CLONES	? &o->schedule.clones
	       : option == OPTION_ISOLATED	? &o->schedule.isolated
	       : option == OPTION_PARKING	? &o->schedule.parking
	       : option == OPTION_FAR_WITNESS	? &o->schedule.far_witness
	       : option == OPTION_KEYLESS	? &o->schedule.keyless
	       : option == OPTION_REACH		? &o->schedule.client_links
	       : option == OPTION_UNFILTERED	? &o->schedule.unfiltered
	       : option == OPTION_SYSTEM_DISK	? &o->schedule.system_disks
	       : option == OPTION_OFFLOAD	? &o->schedule.offload
	       : option == OPTION_DEPARTURES	? &o->schedule.departures
	       : option == OPTION_MANUAL	? &o->schedule.manual_mode
	       : option == OPTION_FENCED_GROUPS ? &o->schedule.fenced_groups
	       : option == OPTION_LYING		? &o->schedule.miswired
	       : option == OPTION_STORAGE	? &o->schedule.storage_fencing
	       : option == OPTION_MARGINS	? &o->schedule.margins
	       : option == OPTION_MEMBER_CHANGE ? &o->schedule.member_changes
						: NULL;
}

static int apply_option(struct options *o, int option)
{
	bool *flag = flag_for_option(o, option);
	uint64_t number;

	if (flag) {
		*flag = true;
		return 0;
	}
	switch (option) {
	case OPTION_SEED:
		return parse_number(optarg, &o->schedule.seed);
	case OPTION_RUNS:
		return parse_number(optarg, &o->runs);
	case OPTION_JOBS:
		if (parse_number(optarg, &number) < 0 || number == 0 || number > JOBS_MAX)
			return -EINVAL;
		o->jobs = (unsigned int)number;
		return 0;
	case OPTION_THEME:
		o->schedule.theme = theme_from_string(optarg);
		return o->schedule.theme < 0 ? -EINVAL : 0;
	case OPTION_CALM:
		o->schedule.calm = true;
		return 0;
	case OPTION_KERNEL:
		o->schedule.kernel = true;
		return 0;
	case OPTION_NO_KERNEL:
		o->schedule.no_kernel = true;
		return 0;
	case OPTION_FENCE:
		o->schedule.fence = true;
		return 0;
	case OPTION_CUTS:
		o->schedule.cuts = true;
		return 0;
	case OPTION_TWO:
		o->schedule.arbiter = true;
		return 0;
	case OPTION_DISK:
		o->schedule.disk = true;
		return 0;
	case OPTION_DATABASES:
		o->schedule.volumes = o->schedule.databases = true;
		return 0;
	case OPTION_VOLUMES:
		o->schedule.volumes = true;
		return 0;
	case OPTION_HOSTILE_WITNESS:
		o->schedule.keyless = o->schedule.hostile_witness = true;
		return 0;
	case OPTION_SITES:
		o->schedule.sites = true;
		return 0;
	case OPTION_UNTIL:
		return parse_number(optarg, &o->schedule.until_us);
	case OPTION_KEEP:
		return parse_keep_list(optarg, &o->schedule.keep);
	case OPTION_TRACE:
		o->trace = true;
		o->datagrams = optarg && strcmp(optarg, "all") == 0;
		return optarg && !o->datagrams ? -EINVAL : 0;
	case OPTION_SEEDS:
		o->seeds = optarg;
		return 0;
	case OPTION_NO_SHRINK:
		o->shrink = false;
		return 0;
	case OPTION_FLAPS:
	case OPTION_CROWD:
		return parse_number(optarg, option == OPTION_FLAPS ? &o->flaps : &o->crowd);
	case OPTION_VERBOSE:
		o->verbose = true;
		return 0;
	default:
		return -EINVAL;
	}
}

static int parse_options(int argc, char **argv, struct options *o)
{
	int option;

	optind = 0;
	while ((option = getopt_long(argc, argv, "", long_options, NULL)) != -1) {
		if (apply_option(o, option) < 0)
			return -EINVAL;
	}
	/* A cluster with a witness has no tie-breaker (WT1), and --cuts has no witnesses. */
	if (o->schedule.keyless && (o->schedule.arbiter || o->schedule.disk ||
				    o->schedule.manual_mode || o->schedule.cuts))
		return -EINVAL;
	return optind == argc ? 0 : -EINVAL;
}

/* ---- parallel runs ---- */

/*
 * Runs schedules in a worker process. Workers claim schedules one at a time, because run times
 * differ by a factor of a thousand.
 */
static void run_worker(const struct options *o, struct pool *pool, struct worker *self)
{
	static struct schedule schedule;
	struct schedule_options options = o->schedule;
	struct world *w = world_new();
	uint64_t i;

	while ((i = __atomic_fetch_add(&pool->next_run, 1, __ATOMIC_RELAXED)) < o->runs) {
		options.seed = o->schedule.seed + i;
		self->seed = options.seed;
		shrink_arm_cpu_limit();
		schedule_generate(&options, &schedule);
		if (!world_run_schedule(w, &schedule)) {
			self->violated = true;
			memcpy(self->violation, w->violation, sizeof(self->violation));
			break;
		}
		self->stats = w->stats;
	}
	self->finished = true;
	world_free(w);
}

static struct pool *map_shared_pool(void)
{
	void *p = mmap(NULL, sizeof(struct pool), PROT_READ | PROT_WRITE,
		       MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	return p == MAP_FAILED ? NULL : p;
}

/*
 * Waits for all workers. If one fails, terminates the others and returns the index of the failed
 * one. Otherwise returns -1.
 */
static int wait_for_workers(struct worker *workers, unsigned int jobs)
{
	int failed = -1, status;
	pid_t pid;

	while ((pid = wait(&status)) > 0 || errno == EINTR) {
		for (unsigned int j = 0; pid > 0 && j < jobs; j++) {
			if (workers[j].pid != pid)
				continue;
			workers[j].pid = 0;
			if (failed < 0 && (workers[j].violated || !workers[j].finished))
				failed = (int)j;
		}
		for (unsigned int j = 0; failed >= 0 && j < jobs; j++)
			if (workers[j].pid)
				(void)kill(workers[j].pid, SIGTERM);
	}
	return failed;
}

static void accumulate_stats(struct sim_stats *sum, const struct sim_stats *c)
{
	sum->schedules += c->schedules;
	sum->steps += c->steps;
	sum->datagrams += c->datagrams;
	sum->simulated_us += c->simulated_us;
	sum->views += c->views;
	sum->starts += c->starts;
	sum->stops += c->stops;
	sum->failovers += c->failovers;
	sum->urgent_stops += c->urgent_stops;
	sum->parked += c->parked;
	sum->resumed += c->resumed;
	sum->voters_reduced += c->voters_reduced;
	sum->quorums_forced += c->quorums_forced;
	sum->snapshots_taken += c->snapshots_taken;
	sum->snapshots_fetched += c->snapshots_fetched;
	sum->invalid_seals += c->invalid_seals;
	sum->refusals += c->refusals;
	sum->restarts += c->restarts;
	sum->commands += c->commands;
	sum->accepted += c->accepted;
	sum->resets += c->resets;
	sum->conflicts += c->conflicts;
	sum->quarantines += c->quarantines;
	sum->overlaps += c->overlaps;
	sum->probes += c->probes;
	sum->probe_replies += c->probe_replies;
	sum->interrupted_steps += c->interrupted_steps;
	sum->wakeups += c->wakeups;
	sum->stalls += c->stalls;
	sum->fence_requests += c->fence_requests;
	sum->fenced += c->fenced;
	sum->fence_cancels += c->fence_cancels;
	sum->powered_on += c->powered_on;
	sum->confirms += c->confirms;
	sum->even_split_views += c->even_split_views;
	sum->fence_races += c->fence_races;
	sum->hot_restarts += c->hot_restarts;
	sum->disks_replaced += c->disks_replaced;
	if (c->longest_double_us > sum->longest_double_us)
		sum->longest_double_us = c->longest_double_us;
	if (c->worst_recovery > sum->worst_recovery) {
		sum->worst_recovery = c->worst_recovery;
		sum->worst_seed = c->worst_seed;
	}
}

static double children_cpu_seconds(void)
{
	struct rusage u = {0};

	(void)getrusage(RUSAGE_CHILDREN, &u);
	return (double)u.ru_utime.tv_sec + (double)u.ru_utime.tv_usec / 1e6 +
	       (double)u.ru_stime.tv_sec + (double)u.ru_stime.tv_usec / 1e6;
}

static void print_summary(const struct options *o, const struct sim_stats *c,
			  unsigned int violations)
{
	double hours = (double)c->simulated_us / HOUR_US, cpu = children_cpu_seconds();

	if (o->verbose)
		printf("  %llu steps, %llu datagrams, %llu views, %llu starts, %llu stops (%llu "
		       "urgent), %llu failovers,\n  %llu refusals, %llu restarts, %llu watchdog "
		       "resets, %llu commands (%llu accepted),\n  %llu conflicts, %llu "
		       "quarantines, %llu instants with two nodes running a group,\n  %llu probes, "
		       "%llu answers taken in, %llu peers found stalled, %llu steps interrupted,"
		       "\n  %llu orders to switch a node off, %llu confirmed, %llu ended, %llu by "
		       "a person, %llu views of half\n  of the votes, %llu halves cut apart in "
		       "peace, %llu killed agents whose successor went on,\n  %llu disks "
		       "replaced, %llu nodes without power switched on, "
		       "%llu sleepers woken by their kernels,\n"
		       "  %llu groups parked, %llu resumed, %llu reductions of the voters,\n"
		       "  %llu quorums forced\n",
		       (unsigned long long)c->steps, (unsigned long long)c->datagrams,
		       (unsigned long long)c->views, (unsigned long long)c->starts,
		       (unsigned long long)c->stops, (unsigned long long)c->urgent_stops,
		       (unsigned long long)c->failovers, (unsigned long long)c->refusals,
		       (unsigned long long)c->restarts, (unsigned long long)c->resets,
		       (unsigned long long)c->commands, (unsigned long long)c->accepted,
		       (unsigned long long)c->conflicts, (unsigned long long)c->quarantines,
		       (unsigned long long)c->overlaps, (unsigned long long)c->probes,
		       (unsigned long long)c->probe_replies, (unsigned long long)c->stalls,
		       (unsigned long long)c->interrupted_steps,
		       (unsigned long long)c->fence_requests, (unsigned long long)c->fenced,
		       (unsigned long long)c->fence_cancels, (unsigned long long)c->confirms,
		       (unsigned long long)c->even_split_views, (unsigned long long)c->fence_races,
		       (unsigned long long)c->hot_restarts, (unsigned long long)c->disks_replaced,
		       (unsigned long long)c->powered_on, (unsigned long long)c->wakeups,
		       (unsigned long long)c->parked, (unsigned long long)c->resumed,
		       (unsigned long long)c->voters_reduced,
		       (unsigned long long)c->quorums_forced);
	if (o->verbose && o->schedule.keyless)
		printf("  %llu snapshots taken, %llu fetched, %llu of them with an invalid seal\n",
		       (unsigned long long)c->snapshots_taken,
		       (unsigned long long)c->snapshots_fetched,
		       (unsigned long long)c->invalid_seals);
	if (o->schedule.arbiter)
		printf("  two nodes answered on one segment for %.3f ms at most\n",
		       (double)c->longest_double_us / 1e3);
	printf("sim: %llu schedules, %.0f h simulated, %.1f h per CPU s, %u violations, worst "
	       "recovery %.2f of bound (seed %llu)\n",
	       (unsigned long long)c->schedules, hours, cpu > 0 ? hours / cpu : 0, violations,
	       c->worst_recovery, (unsigned long long)c->worst_seed);
}

/* Prints the smallest schedule that reproduces the violation, with the end of its trace. */
static void shrink_and_print_failure(const struct options *o, uint64_t seed, const char *program)
{
	struct schedule_options options = o->schedule;
	struct run_outcome outcome;
	char text[512];

	options.seed = seed;
	shrink_run_in_child(&options, &outcome);
	printf("VIOLATION with seed %llu: %s\n", (unsigned long long)seed, outcome.text);
	if (!outcome.violated) {
		printf("it does not come again when run alone\n");
		return;
	}
	if (o->shrink)
		shrink_failing_schedule(&options, &outcome);
	shrink_print_trace_tail(&options, TAIL_LINES, false);
	printf("%s\nreproduce: %s %s --trace\n", outcome.text, program,
	       shrink_format_options(&options, text, sizeof(text)));
}

static int run_seeds_in_parallel(const struct options *o, const char *program)
{
	struct pool *pool = map_shared_pool();
	struct worker *workers;
	struct sim_stats sum = {0};
	int failed;

	if (!pool)
		return EXIT_FAILURE;
	workers = pool->workers;
	(void)fflush(NULL);
	for (unsigned int j = 0; j < o->jobs; j++) {
		pid_t pid = fork(); /* workers[] is shared, so only the parent stores the PID */

		if (pid < 0)
			return EXIT_FAILURE;
		if (pid == 0) {
			run_worker(o, pool, &workers[j]);
			_exit(0);
		}
		workers[j].pid = pid;
	}
	failed = wait_for_workers(workers, o->jobs);
	for (unsigned int j = 0; j < o->jobs; j++)
		accumulate_stats(&sum, &workers[j].stats);
	if (failed >= 0)
		shrink_and_print_failure(o, workers[failed].seed, program);
	print_summary(o, &sum, failed >= 0);
	return failed >= 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* ---- single runs, seed files and special tests ---- */

static int run_single_seed(const struct options *o, const char *program)
{
	static struct schedule schedule;
	struct world *w;
	bool ok;

	if (!o->trace)
		return run_seeds_in_parallel(o, program);
	w = world_new();
	w->trace.file = stdout;
	w->trace.datagrams = o->datagrams;
	setlinebuf(stdout); /* so that a failed assertion loses no buffered trace lines */
	schedule_generate(&o->schedule, &schedule);
	printf("seed %llu, theme %s, %u nodes, %u groups, timeout %.6f s, interval %.6f s\n",
	       (unsigned long long)schedule.seed, theme_to_string(schedule.theme),
	       schedule.config.n_nodes, schedule.config.n_groups,
	       (double)schedule.config.timeout_us / 1e6, (double)schedule.config.interval_us / 1e6);
	ok = world_run_schedule(w, &schedule);
	printf("%s\n", ok ? "no violation" : w->violation);
	world_free(w);
	return ok ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run_seed_file_line(const struct options *o, char *line, const char *program)
{
	struct options line_options = {.runs = 1, .jobs = 1, .shrink = o->shrink};
	char *args[32], *save = NULL;
	int n = 0, r = 0;
	struct run_outcome outcome;

	args[n++] = (char *)program;
	for (char *arg = strtok_r(line, " \t\n", &save); arg && n < 31;
	     arg = strtok_r(NULL, " \t\n", &save))
		args[n++] = arg;
	args[n] = NULL;
	if (n == 1 || args[1][0] == '#')
		return 0;
	line_options.schedule = (struct schedule_options){.theme = -1, .keep = ~0ULL};
	r = parse_options(n, args, &line_options);
	if (r < 0)
		return r;
	shrink_run_in_child(&line_options.schedule, &outcome);
	if (outcome.violated)
		shrink_and_print_failure(&line_options, line_options.schedule.seed, program);
	return outcome.violated ? 2 : 1;
}

static int run_seed_file(const struct options *o, const char *program)
{
	FILE *file = fopen(o->seeds, "re");
	unsigned int done = 0, failed = 0, number = 0;
	char line[512];
	int r = 0;

	if (!file) {
		(void)fprintf(stderr, "%s: %s\n", o->seeds, strerror(errno));
		return EXIT_USAGE;
	}
	while (r >= 0 && fgets(line, sizeof(line), file)) {
		number++;
		r = run_seed_file_line(o, line, program);
		done += r > 0;
		failed += r > 1;
	}
	(void)fclose(file);
	if (r < 0) {
		(void)fprintf(stderr, "%s:%u: not a list of options\n", o->seeds, number);
		return EXIT_USAGE;
	}
	printf("sim: %u kept seeds, %u violations\n", done, failed);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

static uint64_t target_flaps, rss_early, heap_early;

/* Unlike the resident size, this shows a leak of a few bytes. It is 0 with AddressSanitizer. */
static uint64_t allocated_bytes(void)
{
	struct mallinfo2 info = mallinfo2();

	return info.uordblks + info.hblkhd;
}

static uint64_t resident_kib(void)
{
	FILE *file = fopen("/proc/self/statm", "re");
	unsigned long size = 0, resident = 0;

	if (!file || fscanf(file, "%lu %lu", &size, &resident) != 2)
		resident = 0;
	if (file)
		(void)fclose(file);
	return (uint64_t)resident * (uint64_t)sysconf(_SC_PAGESIZE) / 1024;
}

static void sample_early_rss(const struct world *w)
{
	if (!rss_early && w->stats.views > target_flaps / 10) {
		rss_early = resident_kib();
		heap_early = allocated_bytes();
	}
}

static int run_flap_memory_test(const struct options *o)
{
	static struct schedule schedule;
	struct world *w = world_new();
	uint64_t rss, heap;
	bool ok;

	target_flaps = o->flaps;
	w->on_check = sample_early_rss;
	schedule_gen_flap_test(o->flaps, &schedule);
	ok = world_run_schedule(w, &schedule);
	rss = resident_kib();
	heap = allocated_bytes();
	printf("sim: %llu membership flaps, %llu views, "
	       "resident %llu KiB early and %llu KiB late%s%s\n",
	       (unsigned long long)o->flaps, (unsigned long long)w->stats.views,
	       (unsigned long long)rss_early, (unsigned long long)rss, ok ? "" : ", ",
	       ok ? "" : w->violation);
	printf("sim: allocated %llu bytes early and %llu bytes late\n",
	       (unsigned long long)heap_early, (unsigned long long)heap);
	ok = ok && w->stats.views >= o->flaps && rss_early && rss <= rss_early + 256;
	/* The slack is less than one allocation for each flap, whose smallest size is 32 bytes. */
	ok = ok && heap <= heap_early + 8 * o->flaps;
	world_free(w);
	return ok ? EXIT_SUCCESS : EXIT_FAILURE;
}

#define STARTUP_POLL_US	 10000
#define STARTUP_LIMIT_US (3 * USEC_PER_SEC)

/*
 * Returns the time at which all nodes are in one view and all groups run. CPU time is not
 * simulated. The simulation ends at `until_us`, unless that is 0.
 */
static uint64_t measure_startup_time(struct world *w, const struct schedule *schedule,
				     uint64_t until_us)
{
	uint64_t next, converged_at = NEVER, poll_at = 0;
	char reason[200];

	world_start_schedule(w, schedule);
	while (!w->violated && (next = world_next_event_time(w)) != NEVER && next <= w->ends_at) {
		if (until_us && next > until_us)
			break;
		world_process_next_event(w);
		if (converged_at != NEVER || w->now < poll_at)
			continue;
		poll_at = w->now + STARTUP_POLL_US;
		if (recovery_is_complete(w, reason, sizeof reason))
			converged_at = w->now;
	}
	return converged_at;
}

/*
 * Tests that the number of datagrams between each pair of nodes during start-up, apart from
 * periodic heartbeats, does not grow with the size of the cluster.
 */
static int run_startup_scale_test(uint64_t n, uint64_t until_us)
{
	static struct schedule schedule;
	struct world *w = world_new();
	schedule_gen_startup_test((uint8_t)n, &schedule);
	uint64_t converged_at = measure_startup_time(w, &schedule, until_us);
	uint64_t datagrams =
		w->stats.datagrams / (n * (n - 1)) - w->now / schedule.config.interval_us;
	bool ok = !w->violated && converged_at <= STARTUP_LIMIT_US && datagrams <= 200;
	printf("sim: %llu nodes start together: all serve after %llu ms, %llu datagrams from each "
	       "to each besides beats%s\n",
	       (unsigned long long)n, (unsigned long long)(converged_at / USEC_PER_MSEC),
	       (unsigned long long)datagrams, w->violation);
	world_free(w);
	return ok ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
	struct options o = {
		.schedule = {.seed = 1, .theme = -1, .keep = ~0ULL},
		.runs = 1,
		.shrink = true,
	};
	long processors = sysconf(_SC_NPROCESSORS_ONLN);

	/*
	 * Instances of the core are allocated and freed constantly, so keep freed memory in the
	 * process.
	 */
	(void)mallopt(M_MMAP_THRESHOLD, 1 << 30);
	(void)mallopt(M_TRIM_THRESHOLD, 1 << 30);
	o.jobs = processors > 0 && processors < JOBS_MAX ? (unsigned int)processors : 1;
	if (parse_options(argc, argv, &o) < 0) {
		(void)fputs(usage, stderr);
		return EXIT_USAGE;
	}
	if (o.flaps)
		return run_flap_memory_test(&o);
	if (o.crowd > 1 && o.crowd <= NODES_MAX)
		return run_startup_scale_test(o.crowd, o.schedule.until_us);
	if (o.seeds)
		return run_seed_file(&o, argv[0]);
	if (o.runs == 1)
		return run_single_seed(&o, argv[0]);
	return run_seeds_in_parallel(&o, argv[0]);
}
