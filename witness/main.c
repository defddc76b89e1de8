/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of holdfast-witness: the service, and the commands that manage it. */
#include "lib/util/address.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"
#include "witness/commands.h"
#include "witness/service.h"

#include <getopt.h>
#include <sys/stat.h>

static const char help[] =
	"Usage: holdfast-witness [COMMAND] [OPTION...]\n"
	"\n"
	"Gives a vote to any number of Holdfast clusters, without their keys.\n"
	"\n"
	"Commands:\n"
	"  run               run the service in the foreground (default)\n"
	"  add [FILE]        serve the cluster whose ticket is in FILE or on standard input\n"
	"  remove CLUSTER    stop serving a cluster, and delete its state\n"
	"  status            list the clusters, and when each node was last heard\n"
	"\n"
	"Options:\n"
	"  --state-dir DIR   the state directory (default: " WITNESS_STATE_DIR ")\n"
	"  --port PORT       for run: the UDP port (default: 7414)\n"
	"  --listen ADDRESS  for run: the local address (default: all, IPv4 and IPv6)\n"
	"  --json            for add, remove and status: print JSON\n"
	"  -V, --version     print the version\n"
	"  -h, --help        show this help\n"
	"\n"
	"Exit status: 0 success, 1 failure or a cluster that is not healthy, 3 the service\n"
	"cannot be queried, 64 usage error, 77 permission denied, 124 timeout.\n";

struct command_line {
	struct witness_options options;
	struct sockaddr_storage address; /* AF_UNSPEC: all */
	uint16_t port;
	bool has_run_options;
};

static _Noreturn void exit_with_usage_error(const char *message, const char *word)
{
	log_err("%s%s. For help: holdfast-witness --help", message, word);
	exit(WITNESS_EXIT_USAGE);
}

static void parse_options(int argc, char **argv, struct command_line *line)
{
	static const struct option options[] = {
		{"state-dir", required_argument, NULL, 'd'},
		{"port", required_argument, NULL, 'p'},
		{"listen", required_argument, NULL, 'l'},
		{"json", no_argument, NULL, 'j'},
		{"version", no_argument, NULL, 'V'},
		{"help", no_argument, NULL, 'h'},
		{},
	};
	uint64_t port;
	int letter;

	while ((letter = getopt_long(argc, argv, ":Vh", options, NULL)) != -1) {
		switch (letter) {
		case 'd':
			line->options.state_dir = optarg;
			break;
		case 'p':
			if (parse_u64(optarg, 1, UINT16_MAX, &port) < 0)
				exit_with_usage_error("--port needs a number up to 65535, not ",
						      optarg);
			line->port = (uint16_t)port;
			line->has_run_options = true;
			break;
		case 'l':
			if (address_parse(optarg, &line->address) < 0)
				exit_with_usage_error("--listen needs an IP address, not ", optarg);
			line->has_run_options = true;
			break;
		case 'j':
			line->options.json = true;
			break;
		case 'V':
			puts("holdfast-witness " HOLDFAST_VERSION);
			exit(WITNESS_EXIT_OK);
		case 'h':
			(void)fputs(help, stdout);
			exit(WITNESS_EXIT_OK);
		case ':':
			exit_with_usage_error("a value is missing after ", argv[optind - 1]);
		default:
			exit_with_usage_error("unknown option ", argv[optind - 1]);
		}
	}
}

static enum witness_exit run_service(const struct command_line *line)
{
	enum witness_exit code;

	log_set_output(NULL);
	code = witness_command_enter_state_dir(line->options.state_dir, true);
	if (code != WITNESS_EXIT_OK)
		return code;
	if (witness_service_run(&line->address, line->port) < 0)
		return WITNESS_EXIT_FAILED;
	return WITNESS_EXIT_OK;
}

/* `words` has the command and its arguments, and ends with NULL. */
static enum witness_exit run_command(char **words, struct command_line *line)
{
	const char *command = words[0];
	bool takes_argument;

	if (!command)
		return run_service(line);
	takes_argument = strcmp(command, "add") == 0 || strcmp(command, "remove") == 0;
	if (!takes_argument && strcmp(command, "run") != 0 && strcmp(command, "status") != 0)
		exit_with_usage_error("unknown command ", command);
	if (words[1] && (!takes_argument || words[2]))
		exit_with_usage_error("too many arguments for ", command);
	line->options.argument = words[1];
	if (strcmp(command, "run") == 0)
		return run_service(line);
	if (line->has_run_options)
		exit_with_usage_error("--port and --listen do not apply to ", command);
	if (strcmp(command, "add") == 0)
		return witness_command_add(&line->options);
	if (strcmp(command, "status") == 0)
		return witness_command_status(&line->options);
	if (!line->options.argument)
		exit_with_usage_error("the name of a cluster is missing after ", command);
	return witness_command_remove(&line->options);
}

int main(int argc, char **argv)
{
	struct command_line line = {.port = WITNESS_DEFAULT_PORT};
	const char *state_dir = secure_getenv(WITNESS_STATE_DIR_VARIABLE);
	enum witness_exit code;

	if (file_ensure_stdio_open() < 0)
		return WITNESS_EXIT_FAILED;
	(void)umask(077);
	log_set_name("holdfast-witness");
	log_set_output(stderr);
	line.options.state_dir = state_dir ? state_dir : WITNESS_STATE_DIR;
	parse_options(argc, argv, &line);
	code = run_command(argv + optind, &line);
	if (fflush(stdout) != 0 && code == WITNESS_EXIT_OK)
		return WITNESS_EXIT_FAILED;
	return (int)code;
}
