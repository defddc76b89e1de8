/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CLI_H
#define HF_CLI_CLI_H

/*
 * Definitions shared by all commands: output streams, exit codes, commands and options. cli.c has
 * the helpers, cmdline.c parses the command line, and commands.c has the command table.
 *
 * An error normally prints a message and exits the process, so a command frees only memory that it
 * allocates repeatedly. A command that must clean up or try alternatives sets `keep_going`.
 */

#include "include/varlink.h"
#include "include/find_member.h"

#include <stdio.h>

/*
 * Exit codes of the holdfast command. They must not change, because scripts depend on them (see
 * EXIT STATUS in holdfast(8)).
 */
enum cli_exit {
	CLI_OK = 0,	  /* The cluster is healthy, or the command succeeded. */
	CLI_FAILED = 1,	  /* The cluster is degraded or in maintenance, or the command failed. */
	CLI_DOWN = 2,	  /* A service is down, or there is no quorum. */
	CLI_NO_AGENT = 3, /* The agent cannot be reached. */
	CLI_USAGE = 64,
	CLI_DENIED = 77,
	CLI_TIMEOUT = 124,
};

struct cli {
	FILE *in, *out, *err;
	bool interactive; /* `in` is a terminal, so prompts can be answered. */
	bool terminal;	  /* `out` is a terminal that supports control sequences. */
	bool color, json;
	bool json_lines; /* Print each JSON object on a single line, for streaming. */
	const char *socket;
	const char *host; /* Node whose agent is called; NULL for the local one. */
	struct varlink_member
		member;	     /* Storage for the `host` chosen by call_redirect_to_member(). */
	const char *command; /* Name of the command for messages, such as "group start". */
	/*
	 * If set, cli_report_error() returns instead of exiting, and failed calls to the agent
	 * return NULL.
	 */
	bool keep_going;
	enum cli_exit failure; /* Exit code of the latest error. */
	/* The nearest name to an unknown one, which a NoSuch... error suggests; or NULL. */
	const char *meant_name;
};

struct cli_option {
	const char *name; /* Long name, without the leading "--". */
	char letter;	  /* Letter of the short option, or 0 if there is none. */
	/*
	 * Name of the option's argument, or NULL if it takes none. A leading '=', as in "=S", makes
	 * the argument optional.
	 */
	const char *argument;
	const char *help;
};

#define CLI_OPTIONS_MAX 24
/* Maximum number of positional arguments. `holdfast import` may take one file per node. */
#define CLI_ARGS_MAX 33

struct cli_args {
	const struct cli_option *options;
	/*
	 * The value of each entry of `options`: NULL if the option is absent, "" if it was given
	 * without an argument.
	 */
	const char *value[CLI_OPTIONS_MAX];
	const char *arg[CLI_ARGS_MAX]; /* Positional arguments; NULL for those not given. */
	const void *userdata;	       /* Copied from the command table. */
};

typedef enum cli_exit cli_function(struct cli *cli, const struct cli_args *args);

struct cli_command {
	const char *name; /* One or two words, such as "status" or "group start". */
	/*
	 * The argument synopsis for the help, such as "GROUP [NODE]". Shell completion uses these
	 * placeholders to decide which names to offer.
	 */
	const char *arguments;
	unsigned int args_min, args_max;
	const char *summary;		  /* One-line description for the help. */
	const char *details;		  /* Additional text for --help, or NULL. */
	const struct cli_option *options; /* Terminated by a NULL name; may be NULL. */
	cli_function *run;
	const void *userdata; /* Distinguishes commands that share the same function. */
};

/* Parses and runs a command line, then exits. */
_Noreturn void cli_main(char **argv, FILE *in, FILE *out, FILE *err);
/* Like cli_main(), but in a child process. Waits for it and returns its exit code. */
enum cli_exit cli_run_command_line_in_child(char **argv, FILE *in, FILE *out, FILE *err);
/*
 * Runs a command function in a child process and returns its exit code. SIGINT, SIGTERM and SIGHUP
 * are forwarded to the child.
 *
 * If a signal was forwarded or has killed the child, the parent raises the same signal once the
 * child has ended. However, if `return_on_failure` is set and the child exits with an error, this
 * function returns instead, so that the caller can report the state that was left behind.
 */
enum cli_exit cli_run_function_in_child(struct cli *cli, cli_function *run,
					const struct cli_args *args, bool return_on_failure);
/*
 * cli_capture_open() opens a temporary file for a child's output. cli_capture_finish() closes it
 * and returns the text, which the caller frees. Both return NULL if out of memory.
 */
FILE *cli_capture_open(void);
char *cli_capture_finish(FILE *f);

/* The command table, terminated by a NULL name, and the options common to all commands. */
extern const struct cli_command cli_commands[];
extern const struct cli_option cli_common_options[];

/* ---- Help and completion (help.c, complete.c) ---- */

/* Returns the current name for the first word of a command, which may be an older alias. */
const char *cli_resolve_alias(const char *word);
/*
 * Returns true if the command's name is "first" or "first second". If `second` is NULL, any second
 * word matches.
 */
bool cli_command_matches(const struct cli_command *command, const char *first, const char *second);
/* Returns the command that the words name in full, or NULL. Either word may be NULL. */
const struct cli_command *cli_find_command(const char *first, const char *second);
/* Returns the option that `arg` names, as "--name", "--name=value" or "-n", or NULL. */
const struct cli_option *cli_find_option(const struct cli_option *options, const char *arg);
void cli_print_overview(FILE *f);
void cli_print_command_help(FILE *f, const struct cli_command *command);
/* These functions exit with a usage error that suggests what the user may have meant. */
_Noreturn void cli_fail_unknown_command(struct cli *cli, const char *first, const char *second);
_Noreturn void cli_fail_unknown_option(struct cli *cli, const struct cli_command *command,
				       const char *arg);
/*
 * Prints the completions of the last of `words`, a NULL-terminated command line without the program
 * name. Each line is a candidate, optionally followed by a tab and a description. The single line
 * ":files" asks the shell to complete a file name.
 */
enum cli_exit cli_complete(struct cli *cli, char *const *words);

/* Returns the rest of a synopsis after its first placeholder, unless that one can repeat. */
const char *cli_skip_placeholder(const char *arguments);

/* ---- The names of services (names.c) ---- */

/* Replaces each name of a service in `args` with the object that its placeholder asks for. */
void cli_resolve_names(struct cli *cli, const struct cli_command *command, struct cli_args *args);

/* Returns the value of the command's option `name`, or NULL if the option was not given. */
const char *cli_option_value(const struct cli_args *args, const char *name);
static inline bool cli_has_option(const struct cli_args *args, const char *name)
{
	return cli_option_value(args, name);
}
/*
 * These functions parse an option's value as a number or a duration, and exit with a usage error if
 * it is invalid. A duration without a unit is in seconds.
 */
uint64_t cli_option_number(struct cli *cli, const struct cli_args *args, const char *name);
uint64_t cli_option_duration_us(struct cli *cli, const struct cli_args *args, const char *name,
				uint64_t default_us);
/*
 * Returns the time since 1970 that the option names, as an age or a date, or 0 without the option.
 * `hint` is appended to the usage error.
 */
int64_t cli_option_wall_us(struct cli *cli, const struct cli_args *args, const char *name,
			   const char *hint);

/*
 * Makes this process and its children report errors with the exit codes of the clp* commands: 3
 * without quorum, and 4 if the agent cannot be reached.
 */
void cli_use_compat_exit_codes(void);
_Noreturn void cli_flush_and_exit(struct cli *cli, enum cli_exit code);
/*
 * Prints an error, also as JSON with --json, and exits with `code`. `error_id` is a stable name for
 * the error.
 */
void cli_fail_exit(struct cli *cli, enum cli_exit code, const char *error_id, const char *format,
		   ...) __attribute__((noreturn, format(printf, 4, 5)));
/* Prints a usage error with a pointer to --help, and exits. */
void cli_usage_error(struct cli *cli, const char *format, ...)
	__attribute__((noreturn, format(printf, 2, 3)));
/* Like cli_fail_exit() and cli_flush_and_exit(), but return `code` if `keep_going` is set. */
enum cli_exit cli_report_error(struct cli *cli, enum cli_exit code, const char *error_id,
			       const char *format, ...) __attribute__((format(printf, 4, 5)));
enum cli_exit cli_exit_unless_keep_going(struct cli *cli, enum cli_exit code);
/*
 * Both functions return a copy of `cli` with `keep_going` set. cli_copy_quiet() also suppresses
 * error messages.
 */
struct cli cli_copy_nonfatal(const struct cli *cli);
struct cli cli_copy_quiet(const struct cli *cli);

/*
 * Returns the stream for progress messages. With --json, standard output is reserved for the
 * result.
 */
static inline FILE *cli_progress_stream(const struct cli *cli)
{
	return cli->json ? cli->err : cli->out;
}
/* Prints {"schema": 1, ...fields of `object`} and returns CLI_OK. Takes ownership of `object`. */
enum cli_exit cli_print_json(struct cli *cli, json_t *object);

/* ---- The --watch option ---- */

/*
 * Calls `draw` once. With --watch, redraws periodically until a signal arrives or the output is
 * closed.
 */
enum cli_exit cli_show_once_or_periodically(struct cli *cli, const struct cli_args *args,
					    cli_function *draw);

/* ---- Functions that implement the commands ---- */

cli_function cli_show_status, cli_list_objects, cli_show_events, cli_explain_failover, cli_simulate,
	cli_group_is_active;
cli_function cli_run_change_command, cli_set_timeout_ratio, cli_show_timeout_ratio, cli_script_run;
cli_function cli_alert_test;
cli_function cli_cluster_force_quorum, cli_show_availability;
cli_function cli_node_standby, cli_set_maintenance_mode, cli_restart, cli_config_edit;
cli_function cli_fence_status, cli_fence_history, cli_fence_test, cli_fence_power_command,
	cli_fence_confirm_node_off;
cli_function cli_site_pair, cli_site_list, cli_site_remove, cli_site_status, cli_site_promote,
	cli_site_set_auto_failover;
cli_function cli_volume_create, cli_volume_resize, cli_volume_snapshot, cli_volume_list_snapshots,
	cli_volume_move, cli_volume_delete, cli_volume_restore, cli_volume_promote_stale_replica,
	cli_volume_verify, cli_volume_heal_split_brain, cli_volume_pair,
	cli_volume_pause_replication, cli_volume_resume_replication, cli_volume_switch_site,
	cli_volume_unpair;
cli_function cli_config_check, cli_config_apply, cli_config_export, cli_config_diff,
	cli_config_show;
cli_function cli_service_check, cli_service_sync;
cli_function cli_service_list, cli_service_restart, cli_set;
cli_function cli_token_create, cli_token_list, cli_token_revoke;
cli_function cli_postgres_create, cli_postgres_promote;
/* Table formats of `postgres list` and `node list`, passed to cli_list_objects(). */
extern const struct render_kind cli_databases, cli_nodes;
cli_function cli_disk_init, cli_disk_show, cli_disk_wipe;
cli_function cli_import_config, cli_observe_other_cluster, cli_cutover_cluster_manager,
	cli_may_reboot, cli_generate_cluster_key, cli_print_version, cli_print_help;

#endif
