/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Entry point of holdfast-once (see include/ipc/admin.h). It implements commands such as `holdfastd
 * --hand-over`, so it logs under the name "holdfastd".
 */
#include "lib/startup/load_files.h"
#include "agent/helpers/admin/admin.h"
#include "lib/startup/hot_restart.h"
#include "include/config_values.h"
#include "include/fence.h"
#include "include/store.h"

#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum argument {
	ARG_OPTION = 1,
	ARG_ABI_HASH,
	ARG_CONFIG,
	ARG_EPOCH,
	ARG_INCARNATION,
	ARG_LEASE,
	ARG_COUNT
};

/* Prints an error and returns false if an argument is invalid. */
static bool parse_reset_options(char *const *argv, struct state_reset_options *ret)
{
	if (parse_u64(argv[ARG_EPOCH], 1, EPOCH_MAX, &ret->epoch) < 0)
		(void)fputs("holdfastd: --epoch needs a positive number\n", stderr);
	else if (parse_u64(argv[ARG_INCARNATION], 1, EPOCH_MAX, &ret->incarnation) < 0)
		(void)fputs("holdfastd: --incarnation needs a positive number\n", stderr);
	else if (parse_duration_us(argv[ARG_LEASE], &ret->lease_max_us) < 0 ||
		 ret->lease_max_us == 0)
		(void)fprintf(stderr, "holdfastd: --lease needs a duration like 2s, not \"%s\"\n",
			      argv[ARG_LEASE]);
	else
		return true;
	(void)fputs("Try 'holdfastd --help'.\n", stderr);
	return false;
}

static int reset_state_file(const struct config *config, const struct state_reset_options *reset)
{
	_cleanup_free_ struct durable_state *state = calloc(1, sizeof *state);
	char error[STORE_ERROR_SIZE] = "";
	int r;

	if (!state)
		return AGENT_EXIT_FAILURE;
	r = state_reset(config->state_directory, NULL, reset, state, error);
	if (r < 0) {
		log_err("%s", error[0] ? error : strerror(-r));
		/* -EEXIST means that the state file is intact, so there is nothing to recover. */
		return r == -EEXIST ? AGENT_EXIT_USAGE : agent_exit_code(r);
	}
	log_notice("wrote a new state file (incarnation %" PRIu64 ", epoch %" PRIu64
		   "). To start this node: systemctl start holdfast",
		   state->incarnation, state->epoch_reserve);
	return AGENT_EXIT_OK;
}

/* Resets the state file, or requests a hot restart if `reset` is NULL. */
static int run_reset_or_hot_restart(const char *config_path,
				    const struct state_reset_options *reset)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	struct config *config = NULL;
	int r, code;

	/* An administrator reads these lines, even when a package manager collects them. */
	log_set_output(stderr);
	r = report ? agent_load_config(config_path, true, &config, report, &text) : -ENOMEM;
	if (r < 0)
		return agent_exit_code(r);
	code = reset ? reset_state_file(config, reset)
		     : agent_exit_code(hot_restart_running_daemon(config, config_path));
	(void)config_free(config);
	return code;
}

static int validate_config_from_stdin(const char *name)
{
	static struct config_report report;
	_cleanup_free_ char *text = NULL, *lines = NULL;
	struct config *config = NULL;
	size_t n;
	int r;

	if (file_read_all(STDIN_FILENO, 2 * CONFIG_FILE_MAX + 2, &text, &n) < 0)
		return AGENT_EXIT_FAILURE;
	r = config_load_text(name, text, &config, &report);
	(void)config_free(config);
	lines = r < 0 ? config_report_to_lines(&report) : NULL;
	if (lines)
		(void)fputs(lines, stdout);
	return agent_exit_code(r);
}

int main(int argc, char **argv)
{
	const char *option = argc > ARG_OPTION ? argv[ARG_OPTION] : "";
	struct state_reset_options reset = {0};
	char abi_hash[ABI_HASH_SIZE];

	log_set_name("holdfastd");
	if (strcmp(option, "--script") == 0)
		return script_main(argc - 1, argv + 1);
	if (strcmp(option, "--fence") == 0)
		return fence_test_main(argc - 1, argv + 1);
	if (argc == 3 && strcmp(option, "--check") == 0)
		return validate_config_from_stdin(argv[2]);
	if (argc == 4 && strcmp(option, "--check-restart") == 0)
		return successor_print_problem(argv[2], argv[3]);
	(void)snprintf(abi_hash, sizeof abi_hash, ABI_HASH_FORMAT, hot_restart_abi_hash());
	if (argc > ARG_CONFIG && strcmp(argv[ARG_ABI_HASH], abi_hash) != 0) {
		log_err(ADMIN_PROGRAM " does not match the version of holdfastd; nothing was "
				      "changed. Reinstall Holdfast");
		return AGENT_EXIT_FAILURE;
	}
	if (argc > ARG_CONFIG && strcmp(option, "--hand-over") == 0)
		return run_reset_or_hot_restart(argv[ARG_CONFIG], NULL);
	if (argc == ARG_COUNT && strcmp(option, "--reset-state") == 0)
		return parse_reset_options(argv, &reset)
			       ? run_reset_or_hot_restart(argv[ARG_CONFIG], &reset)
			       : AGENT_EXIT_USAGE;
	(void)fputs(ADMIN_PROGRAM
		    " is an internal helper of holdfastd(8); do not run it directly\n",
		    stderr);
	return AGENT_EXIT_USAGE;
}
