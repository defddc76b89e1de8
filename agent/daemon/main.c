/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Entry point and command line of holdfastd. See holdfastd(8). */
#include "agent/daemon/agent.h"
#include "include/fence.h"
#include "agent/daemon/orphans.h"
#include "agent/daemon/fence/power.h"
#include "agent/daemon/node/realtime.h"
#include "agent/daemon/api/script.h"
#include "include/ipc/admin.h"
#include "lib/startup/hot_restart.h"
#include "agent/daemon/fence/watchdog.h"

#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum action {
	ACTION_RUN,
	ACTION_CLEANUP,
	ACTION_HAND_OVER,
	ACTION_RESET,
	ACTION_HELP,
	ACTION_VERSION,
};

struct arguments {
	enum action action;
	struct agent_options agent;
	char *const *argv;
	char *epoch, *incarnation, *lease; /* unparsed arguments of --reset-state */
};

static const char usage[] =
	"Usage: holdfastd [--config FILE] [--node NAME] [--trace FILE] [--debug]\n"
	"       holdfastd --cleanup [--config FILE]\n"
	"       holdfastd --hand-over [--config FILE]\n"
	"       holdfastd --ebpf-detach\n"
	"       holdfastd --reset-state --epoch N --incarnation N --lease TIME [--config "
	"FILE]\n\n"
	"The Holdfast cluster daemon, which runs on every node.\n"
	"To check a configuration: holdfast config check FILE\n\n"
	"  -c, --config FILE    configuration (default " CONFIG_PATH ")\n"
	"  -n, --node NAME      name of this node (default: the host name)\n"
	"      --foreground     accepted for compatibility; holdfastd never daemonizes\n"
	"      --debug          enable debug logging\n"
	"      --trace FILE     record all decision inputs for later replay\n"
	"      --cleanup        remove floating IPs that holdfastd left behind\n"
	"      --hand-over      hot restart into this version without stopping groups\n"
	"      --ebpf-detach    remove the eBPF programs from all interfaces (uninstall)\n"
	"      --reset-state    replace a damaged or lost state file; read holdfastd(8) first\n"
	"      --epoch N        with --reset-state: highest epoch that other nodes show\n"
	"      --incarnation N  with --reset-state: this node's highest incarnation on other "
	"nodes\n"
	"      --lease TIME     with --reset-state: longest lease that was ever configured\n"
	"  -V, --version        print the version\n"
	"  -h, --help           print this help\n";

enum long_option {
	OPTION_FOREGROUND = 256,
	OPTION_DEBUG,
	OPTION_TRACE,
	OPTION_CLEANUP,
	OPTION_HAND_OVER,
	OPTION_RESET,
	OPTION_EPOCH,
	OPTION_INCARNATION,
	OPTION_LEASE,
};

static const struct option options[] = {
	{"config", required_argument, NULL, 'c'},
	{"node", required_argument, NULL, 'n'},
	{"foreground", no_argument, NULL, OPTION_FOREGROUND},
	{"debug", no_argument, NULL, OPTION_DEBUG},
	{"trace", required_argument, NULL, OPTION_TRACE},
	{"cleanup", no_argument, NULL, OPTION_CLEANUP},
	{"hand-over", no_argument, NULL, OPTION_HAND_OVER},
	{"reset-state", no_argument, NULL, OPTION_RESET},
	{"epoch", required_argument, NULL, OPTION_EPOCH},
	{"incarnation", required_argument, NULL, OPTION_INCARNATION},
	{"lease", required_argument, NULL, OPTION_LEASE},
	{"version", no_argument, NULL, 'V'},
	{"help", no_argument, NULL, 'h'},
	{NULL, 0, NULL, 0},
};

__attribute__((format(printf, 1, 2))) static int report_usage_error(const char *format, ...)
{
	va_list ap;

	(void)fprintf(stderr, "holdfastd: ");
	va_start(ap, format);
	(void)vfprintf(stderr, format, ap);
	va_end(ap);
	(void)fprintf(stderr, "\nTry 'holdfastd --help'.\n");
	return -EINVAL;
}

/* Applies one command-line option to `a`. */
static int parse_option(int option, struct arguments *a)
{
	switch (option) {
	case 'c':
		a->agent.config_path = optarg;
		return 0;
	case 'n':
		a->agent.node = optarg;
		return 0;
	case OPTION_FOREGROUND:
		return 0;
	case OPTION_DEBUG:
		log_set_level(LOG_LEVEL_DEBUG);
		a->agent.debug = true;
		return 0;
	case OPTION_TRACE:
		a->agent.trace_path = optarg;
		return 0;
	case OPTION_CLEANUP:
		a->action = ACTION_CLEANUP;
		return 0;
	case OPTION_HAND_OVER:
		a->action = ACTION_HAND_OVER;
		return 0;
	case OPTION_RESET:
		a->action = ACTION_RESET;
		return 0;
	case OPTION_EPOCH:
		a->epoch = optarg;
		return 0;
	case OPTION_INCARNATION:
		a->incarnation = optarg;
		return 0;
	case OPTION_LEASE:
		a->lease = optarg;
		return 0;
	case 'V':
		a->action = ACTION_VERSION;
		return 0;
	case 'h':
		a->action = ACTION_HELP;
		return 0;
	default:
		/* getopt has printed the error */
		(void)fprintf(stderr, "Try 'holdfastd --help'.\n");
		return -EINVAL;
	}
}

static int parse_arguments(int argc, char **argv, struct arguments *a)
{
	int option, r;

	while ((option = getopt_long(argc, argv, "c:n:Vh", options, NULL)) >= 0) {
		r = parse_option(option, a);
		if (r < 0 || a->action == ACTION_HELP || a->action == ACTION_VERSION)
			return r;
	}
	if (optind < argc)
		return report_usage_error("unexpected argument \"%s\"", argv[optind]);
	if (a->action == ACTION_RESET && (!a->epoch || !a->incarnation || !a->lease))
		return report_usage_error("%s", "--reset-state needs --epoch, --incarnation and "
						"--lease: see RECOVERY in holdfastd(8)");
	return 0;
}

/*
 * Executes the daemon again with the same arguments. The process ID, which the service manager
 * watches, stays the same.
 */
static int reexec_daemon(char *const *argv)
{
	/* the kernel appends this to /proc/self/exe after an upgrade has replaced the executable */
	static const char deleted[] = " (deleted)";
	char self[PATH_MAX] = "";
	size_t n;

	if (readlink("/proc/self/exe", self, sizeof self - 1) < 0)
		return AGENT_EXIT_FAILURE;
	n = strlen(self);
	if (n > sizeof deleted && strcmp(self + n - (sizeof deleted - 1), deleted) == 0)
		self[n - (sizeof deleted - 1)] = '\0';
	realtime_disable();
	(void)execv(self, argv);
	log_err("cannot restart %s: %s", self, strerror(errno));
	return AGENT_EXIT_FAILURE;
}

static int run_daemon(const struct arguments *a)
{
	struct agent *agent = NULL;
	int r, code;

	r = agent_new(&a->agent, &agent);
	if (r < 0)
		return agent_exit_code(r);
	code = poll_run_main_loop(agent);
	if (code == AGENT_EXIT_REEXEC)
		watchdog_keep_across_exec(&agent->watchdog);
	(void)agent_free(agent);
	return code == AGENT_EXIT_REEXEC ? reexec_daemon(a->argv) : code;
}

/* Executes holdfast-once (include/ipc/admin.h). Returns only on failure. */
static void exec_admin_tool(char **argv)
{
	char path[PATH_MAX];
	int r = program_find_executable(ADMIN_PROGRAM, path);

	argv[0] = (char *)ADMIN_PROGRAM;
	if (r >= 0 && execv(path, argv) < 0)
		r = -errno;
	log_err("cannot run " ADMIN_PROGRAM ": %s. Reinstall Holdfast", strerror(-r));
}

static int exec_admin_action(const char *option, const struct arguments *a)
{
	char abi_hash[ABI_HASH_SIZE];
	char *argv[] = {NULL,	  (char *)option, abi_hash, (char *)a->agent.config_path,
			a->epoch, a->incarnation, a->lease, NULL};

	(void)snprintf(abi_hash, sizeof abi_hash, ABI_HASH_FORMAT, hot_restart_abi_hash());
	exec_admin_tool(argv);
	return AGENT_EXIT_FAILURE;
}

/*
 * Helper programs that are built into this executable. The first command-line argument selects the
 * helper, which receives the remaining arguments.
 */
static const struct {
	const char *option;
	int (*main)(int argc, char **argv);
} tools[] = {
	{"--power", power_main},
	{"--fence", fence_level_main},
	{"--ebpf-detach", bpf_detach_main},
};

int main(int argc, char **argv)
{
	struct arguments a = {.agent.config_path = CONFIG_PATH, .argv = argv};

	log_set_name("holdfastd");
	/* if SIGCHLD were ignored, waiting for children would fail */
	(void)signal(SIGCHLD, SIG_DFL);
	if (file_ensure_stdio_open() < 0)
		return AGENT_EXIT_FAILURE;
	/*
	 * holdfast-once implements these options. The daemon invokes them through its own
	 * executable, so that the search for holdfast-once happens in this child process. The
	 * search can block on a hung disk.
	 */
	if (argc > 1 && strcmp(argv[1], "--script") == 0) {
		exec_admin_tool(argv);
		return SCRIPT_ERROR_EXEC;
	}
	if (argc > 1 && strcmp(argv[1], "--fence") == 0 && strcmp(argv[argc - 1], "test") == 0) {
		exec_admin_tool(argv);
		return AGENT_EXIT_FAILURE;
	}
	for (size_t i = 0; argc > 1 && i < sizeof tools / sizeof *tools; i++)
		if (strcmp(argv[1], tools[i].option) == 0)
			return tools[i].main(argc - 1, argv + 1);
	if (parse_arguments(argc, argv, &a) < 0)
		return AGENT_EXIT_USAGE;
	/* same umask as under systemd, so that the API server can reach the socket */
	(void)umask(022);
	switch (a.action) {
	case ACTION_HELP:
		(void)fputs(usage, stdout);
		return fflush(stdout) == 0 ? AGENT_EXIT_OK : AGENT_EXIT_FAILURE;
	case ACTION_VERSION:
		(void)printf("holdfastd %s\n", HOLDFAST_VERSION);
		return fflush(stdout) == 0 ? AGENT_EXIT_OK : AGENT_EXIT_FAILURE;
	case ACTION_CLEANUP:
		return agent_exit_code(agent_cleanup_fips(a.agent.config_path));
	case ACTION_HAND_OVER:
		return exec_admin_action("--hand-over", &a);
	case ACTION_RESET:
		return exec_admin_action("--reset-state", &a);
	case ACTION_RUN:
		return run_daemon(&a);
	default:
		return AGENT_EXIT_FAILURE;
	}
}
