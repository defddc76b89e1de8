/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_SERVICE_SERVICE_H
#define HF_CLI_SERVICE_SERVICE_H

/*
 * The parts of `holdfast service add` (docs/design/applications.md). service.c has the commands and
 * the plan, nodes.c inspects and prepares the nodes, disk.c deals with the shared disk,
 * migration.h declares the move of data, and start.c follows the start.
 */

#include "cli/cli.h"
#include "lib/service/message.h"
#include "cli/service/migration.h"
#include "lib/util/time.h"

#define SERVICE_UNIT_SIZE 256
#define SERVICE_LINE_SIZE 600

#define SERVICE_OTHER_PROTECTION \
	"Enable the watchdog with 'holdfast set cluster watchdog=true', and do not pass --isolate"

/* One unit on one node. */
struct instance {
	const char *node, *unit;
	bool launcher; /* The unit only starts others. */
	bool running;
	bool mounted;		   /* --mount-point is mounted on the node. */
	bool claim, disable, stop; /* the steps that service_prepare_nodes() will run */
};

struct instance_list {
	struct instance *items;
	size_t n;
};

/* Its strings and arrays last until the command ends. */
struct service {
	struct cli *cli;
	char name[SERVICE_UNIT_SIZE]; /* the first unit as the administrator has named it */
	const char *unit;	      /* the unit that does the work for that name */
	struct resolution resolved;
	const json_t *omitted_timers; /* that a plan has removed from resolved.units, or NULL */
	const char *old_text;	      /* the configuration from which the plan was made */
	/* The active configuration while the manual mode of `old_text` is not yet on, or NULL. */
	const char *arbiter_text;
	const char *new_text;	 /* the configuration with the service; NULL before that */
	const char *mount_point; /* of --mount-point, or NULL */
	struct plan_request request;
	struct plan plan;
	struct health_check check; /* the protocol and port of --check, if present */
	bool unchecked;		   /* --check none */
	bool local_data;	   /* --local-data without directories */
	bool accepts_data_loss;
	json_t *risks; /* the lines that name what --accept-data-loss has accepted */

	struct migration *migration;	    /* NULL unless data move to a disk or volume */
	struct service_volume_list volumes; /* that earlier commands have created for it */
	bool chooses_directories; /* The search for data must not resolve an account's links. */

	/* What the inspection of the nodes has found. */
	bool joins_group;	/* the address belongs to a group that already runs */
	bool had_leak;		/* that group had a leak before */
	bool needs_host_mounts; /* a node cannot give the unit its own mount namespace */
	const char *running_on; /* the node whose running instance is kept, or NULL */
	const char *advice;	/* from the application's profile, or NULL */
	json_t *data;		/* the paths that stay behind when the service moves */
	json_t *used;		/* further directories in which it has files */
	json_t *writable;	/* further directories that its accounts can write */
	bool runs_as_root;
	struct instance_list instances;
	unsigned int problems;

	ha_time began;	       /* when the command began to change the nodes */
	uint64_t timeout_us;   /* for the start */
	const char *node;      /* where the service has started, or NULL */
	bool declines_restart; /* --no-restart */
	bool interrupted;
	bool stopped_group; /* A protected service was stopped to move its data. */
	char failure[SERVICE_LINE_SIZE];
};

static inline bool service_is_clone(const struct service *s)
{
	return strcmp(s->plan.protection, "clone") == 0;
}

/* ---- service.c ---- */

/* Sets s->plan to the removal of the service, which all nodes have validated. Exits on an error. */
void service_plan_removal(struct service *s);

/* ---- handover.c ---- */

/* Carries out `service remove --keep-running`, or its --dry-run. Exits on an error. */
struct handover service_hand_over(struct service *s, const struct cli_args *args);

/* ---- step.c ---- */

/* Returns a service about which nothing is known yet. */
struct service service_new(struct cli *cli);
/* The encoding of a message would change any other text. */
bool service_is_utf8(const char *text);
/* Replaces s->plan with the output of holdfast-tool's `subcommand`. Exits on an error. */
void service_make_plan(struct service *s, const char *subcommand);
/* Returns the planned resource of a unit, or NULL if the service has no such unit. */
const char *service_find_resource(const struct service *s, const char *unit);
/* Returns whether the plan relies on isolation, as opposed to having it only for parking (K26). */
bool service_relies_on_isolation(const struct service *s);
/* Returns whether the plan has isolation, but the service could be added without it. */
bool service_can_forgo_isolation(const struct service *s);
void service_print_protection(const struct service *s, FILE *out);
/* Leaves optional isolation out of all later plans. Only the first reason is kept. */
void service_forgo_isolation(struct service *s, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/*
 * Runs another holdfast command with --json, and returns its output. On a failure, returns NULL;
 * the message of that command is in `err`.
 */
json_t *service_run_command(struct cli *cli, const char *const words[], FILE *err);
/* When the messages of `config apply` are printed. */
enum apply_output {
	PRINT_ALWAYS,
	PRINT_ON_FAILURE, /* It would warn that a removal reverts the last change. */
};
/* Runs `config apply` with one `option`, or NULL. Returns as service_run_command() does. */
json_t *service_apply_text(struct cli *cli, const char *text, const char *option,
			   enum apply_output output);
/* Ignores the managed part, which `config apply` never overwrites. */
bool service_is_config_active(struct cli *cli, const char *expected);

/*
 * Calls UnitStep on `node`, or on this node if that is NULL. Takes ownership of `input`, which may
 * be NULL. Returns the step's output, or NULL after printing the error.
 */
const json_t *service_run_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input);
/* Likewise, but prints no error. A node may be down, or lack the step in its version. */
const json_t *service_try_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input);
/* Runs the step "inspect". The state is not `present` after an error, which was printed. */
struct unit_state service_inspect_unit(const struct service *s, const char *node, const char *unit);
/* Returns the floating IP without its prefix length, or "". */
const char *service_get_floating_ip(const struct service *s);
/* A signal stays pending until the next safe point, and cannot interrupt the undoing. */
void service_defer_signals(void);
/* Returns true, with s->failure, if a signal has asked the command to end. */
bool service_is_interrupted(struct service *s);

/* ---- nodes.c ---- */

/* Sets s->resolved and s->unit for the array `names`. Exits on an error. */
void service_resolve_units(struct service *s, json_t *names);
/* Inspects all nodes. Prints their problems and exits if there are any. */
void service_check_nodes(struct service *s);
/*
 * Adds the service's data on the node to s->data, and reports a restart policy of its containers in
 * s->problems. Returns false if the node cannot tell.
 */
bool service_find_data(struct service *s, const char *node);
/* Prints s->data, and the ways to keep it. */
void service_print_data_advice(const struct service *s);
/* Prints the changes that service_prepare_nodes() would make, and returns their number. */
size_t service_print_preparations(const struct service *s, FILE *out);
/* Disables the units and stops the surplus instances. Returns false with s->failure. */
bool service_prepare_nodes(struct service *s);
/* Enables and starts what was enabled and ran before. The cluster must not manage the units. */
void service_restore_nodes(const struct service *s);
/* Removes the files that service_prepare_nodes() has written for s->plan.units. */
void service_release_units(const struct service *s);
bool service_group_has_leak(const struct service *s, const json_t *status);

/* ---- local_data.c ---- */

/* Reads the value of --local-data, or NULL, into s->local_data and s->request. */
void service_read_local_data_option(struct service *s, const char *value);
/* Prints the plan's part about the data. The next two functions each print a piece of that. */
void service_print_data(const struct service *s, FILE *out);
void service_print_local_directories(const struct service *s, FILE *out);
void service_print_writable_directories(const struct service *s, FILE *out);
/* Applies the plan of --local-data=DIR for a protected service. Exits on an error. */
void service_accept_local_directories(const struct service *s);

/* ---- disk.c ---- */

/* Plans again if a node cannot reserve the new disk. Exits if a node cannot tell (E38). */
void service_choose_reservation(struct service *s);
void service_print_reservation(const struct service *s, FILE *out);
/*
 * Reports in s->problems the files that the disk would hide, and the accounts whose IDs differ. For
 * data that still need a disk, it only prints those accounts.
 */
void service_check_disk(struct service *s);

/* ---- durability.c ---- */

/* Exits if a takeover could lose acknowledged writes, unless that is accepted. Sets s->risks. */
void service_check_durability(struct service *s);
/* Keeps the later checks of the standbys from reporting the accepted settings. */
void service_record_accepted_risks(const struct service *s);
/* Prints the corrections for a unit that already runs in `group`, which is from the status. */
void service_print_unsafe_settings(struct cli *cli, const json_t *group, const char *unit,
				   FILE *out);
void service_print_accepted_risks(const struct service *s, FILE *out);

/* ---- limits.c ---- */

/* Returns the keys of the unit's profile that concern its storage and its limits. */
struct profile service_read_profile(const struct service *s, const char *unit);
bool service_is_unknown_application(const char *unit, const struct profile *profile);
bool service_has_mount_option(const char *options, const char *option);
/* Gives the plan the mount options that the profiles of the units ask for. */
void service_choose_mount_options(struct service *s);
/* Prints the limits in those profiles, and the options that a disk of the group lacks. */
void service_print_limits(const struct service *s, FILE *out);

/* ---- lock.c ---- */

/* Exits if another `service add` is changing the nodes. The lock ends with this process. */
void service_lock_additions(const struct service *s);

/* ---- restart.c ---- */

bool service_needs_restart(const struct service *s);
/* Exits if --no-restart contradicts the plan. */
void service_check_declined_restart(const struct service *s);
/* Prints whether the service will be restarted, and the order of its units. */
void service_print_start(const struct service *s, FILE *out);
/* Says what --no-restart has left untested. */
void service_print_untested_start(const struct service *s, FILE *out);
/* Restarts each unit once. Returns false after printing the error. */
bool service_restart_units(const struct service *s);

/* ---- start.c ---- */

/* Carries out the plan until the service answers. Undoes all changes and exits on a failure. */
void service_carry_out_plan(struct service *s);

#endif
