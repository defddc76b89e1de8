/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CLI_H
#define HF_CLI_CLI_H

/*
 * What all commands share: where to print, the exit codes, commands and their options. cli.c has
 * what they call, run.c finds the one that is meant, commands.c has the table of them.
 *
 * A command works from top to bottom. What goes wrong is said, and ends the process. So a command
 * frees only what it gets again and again. One that has something to put back, or more to try,
 * sets `goes_on`.
 */

#include "include/ctl.h"
#include "include/member.h"

#include <stdio.h>

/* Stable: scripts depend on them (holdfast(8), EXIT STATUS). */
enum cli_exit {
	CLI_OK = 0,	  /* healthy; done */
	CLI_FAILED = 1,	  /* degraded; the command failed */
	CLI_DOWN = 2,	  /* a service is down */
	CLI_UNSAFE = 3,	  /* unprotected, or no quorum */
	CLI_NO_AGENT = 4, /* the agent cannot be reached */
	CLI_USAGE = 64,
	CLI_DENIED = 77,
	CLI_TIMEOUT = 124,
};

struct cli {
	FILE *in, *out, *err;
	bool interactive; /* a person answers questions on `in` */
	bool terminal;	  /* `out` is one that obeys control sequences */
	bool color, json;
	bool json_lines; /* each JSON text on one line, for streams */
	const char *socket;
	const char *host;	  /* ask the agent of this server; NULL: of this node */
	struct varlink_member member; /* `host` by call_member() */
	const char *command;	  /* "group start", for messages */
	bool keep_going;		  /* cli_trouble() returns, and calls that fail return NULL */
	enum cli_exit failure;	  /* of the newest trouble */
};

struct cli_option {
	const char *name;     /* without "--" */
	char letter;	      /* 0: none */
	const char *argument; /* NULL: takes none; "=S": may be given with '=' */
	const char *help;
};

#define CLI_OPTIONS_MAX 24
#define CLI_ARGS_MAX	33 /* a file of each node, and one more */

struct cli_args {
	const struct cli_option *options;
	const char *value[CLI_OPTIONS_MAX]; /* NULL: not given; "": without an argument */
	const char *arg[CLI_ARGS_MAX];	    /* NULL: not given */
	const void *userdata;		    /* as in the table of commands */
};

typedef enum cli_exit cli_function(struct cli *cli, const struct cli_args *args);

struct cli_command {
	const char *name;      /* "status", "group start" */
	const char *arguments; /* as shown, "NAME [SERVER]" */
	unsigned int args_min, args_max;
	const char *summary;		  /* one line */
	const char *details;		  /* for --help, or NULL */
	const struct cli_option *options; /* ended by a NULL name; NULL: none */
	cli_function *run;
	const void *userdata; /* what tells it from others that are run by the same function */
};

/* The whole program but for main(). */
_Noreturn void cli_main(char **argv, FILE *in, FILE *out, FILE *err);
/* The same in a process of its own, which is waited for. */
enum cli_exit cli_run_in_child(char **argv, FILE *in, FILE *out, FILE *err);
/* That process gets our signals, and one that ends it ends us. If it only fails after such a
 * signal, a caller who `tells` what is left goes on. */
enum cli_exit cli_call_in_child(struct cli *cli, cli_function *run, const struct cli_args *args,
			bool return_on_failure);
/* A file for what such a process prints; and its text, which closes it. NULL: no memory. */
FILE *cli_capture_open(void);
char *cli_capture_finish(FILE *f);

/* All commands, ended by a NULL name, and the options each of them has. */
extern const struct cli_command cli_commands[];
extern const struct cli_option cli_common_options[];

/* The value of an option of the command: NULL if it was not given. */
const char *cli_option_value(const struct cli_args *args, const char *name);
static inline bool cli_has_option(const struct cli_args *args, const char *name)
{
	return cli_option_value(args, name);
}
/* Numbers and times of options; a wrong one ends the command. A time without unit is in seconds. */
uint64_t cli_option_number(struct cli *cli, const struct cli_args *args, const char *name);
uint64_t cli_option_duration_us(struct cli *cli, const struct cli_args *args, const char *name,
		  uint64_t default_us);

_Noreturn void cli_flush_and_exit(struct cli *cli, enum cli_exit code);
/* Says what went wrong, to people and with --json to programs, and ends with `code`. `word` is a
 * stable name of the error. */
void cli_fail_exit(struct cli *cli, enum cli_exit code, const char *error_id, const char *format, ...)
	__attribute__((noreturn, format(printf, 4, 5)));
/* A wrong command line: with a hint on --help. */
void cli_usage_error(struct cli *cli, const char *format, ...)
	__attribute__((noreturn, format(printf, 2, 3)));
/* As cli_fail() and cli_end(), but with `goes_on` they return `code`. */
enum cli_exit cli_report_error(struct cli *cli, enum cli_exit code, const char *error_id, const char *format,
			  ...) __attribute__((format(printf, 4, 5)));
enum cli_exit cli_exit_or_return(struct cli *cli, enum cli_exit code);
/* Copies of `cli` that go on after a trouble; the second one says nothing of it. */
struct cli cli_copy_nonfatal(const struct cli *cli);
struct cli cli_copy_quiet(const struct cli *cli);

/* Where a command says how far it is: with --json standard output is for the result alone. */
static inline FILE *cli_progress_stream(const struct cli *cli)
{
	return cli->json ? cli->err : cli->out;
}
/* Prints {"schema": 1, ...members of `object`}; takes over `object`. Returns CLI_OK. */
enum cli_exit cli_print_json(struct cli *cli, json_t *object);

/* ---- the option --watch, in status.c ---- */

/* Shows the picture once; with --watch again and again, drawn over the one before, until a signal
 * or the end of the output. */
enum cli_exit cli_show_or_watch(struct cli *cli, const struct cli_args *args, cli_function *draw);

/* ---- the commands, each in the file of its name ---- */

cli_function cli_show_status, cli_list_objects, cli_show_events, cli_explain_failover, cli_failover_drill, cli_simulate;
cli_function cli_run_change_command, cli_toratio_set, cli_toratio_show, cli_script_run;
cli_function cli_fence_status, cli_fence_history, cli_fence_test, cli_fence_power_command,
	cli_fence_confirm;
cli_function cli_site_pair, cli_site_list, cli_site_remove, cli_site_status, cli_site_promote,
	cli_site_failover;
cli_function cli_volume_create, cli_volume_resize, cli_volume_snapshot, cli_volume_list_snapshots,
	cli_volume_move, cli_volume_delete, cli_volume_restore, cli_volume_promote, cli_volume_heal_split_brain,
	cli_volume_pair, cli_volume_pause, cli_volume_resume, cli_volume_switch_site, cli_volume_unpair;
cli_function cli_config_check, cli_config_apply, cli_config_export, cli_config_diff,
	cli_config_show;
cli_function cli_postgres_create, cli_postgres_promote;
extern const struct render_kind cli_databases; /* for cli_list() */
cli_function cli_disk_init, cli_disk_show, cli_disk_wipe;
cli_function cli_import_config, cli_observe_other_cluster, cli_changeover, cli_may_reboot, cli_generate_cluster_key, cli_print_version,
	cli_print_help;

#endif
