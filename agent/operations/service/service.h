/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_SERVICE_SERVICE_H
#define HF_AGENT_OPERATIONS_SERVICE_SERVICE_H

/*
 * The parts of `holdfast service add` and `service remove` (docs/design/applications.md). A
 * function that plans exits if it refuses. One that belongs to a step returns false with
 * s->failure, so that the runner can undo the operation. `out` is a list of lines, such as
 * plan->lines.
 */

#include "agent/operations/service/draft.h"
#include "agent/operations/service/migration.h"
#include "lib/util/format.h"
#include "lib/util/time.h"
#include "lib/util/unit_name.h"

#define SERVICE_OTHER_PROTECTION \
	"Enable the watchdog with 'holdfast set cluster watchdog=true', and do not pass --isolate"

/* Its strings and arrays last until the process exits. */
struct service {
	struct service_state; /* The journal has this part. The rest is empty after a resumption. */
	struct operation *op;
	struct migration *migration; /* NULL unless data move to a disk or volume */

	/* For the plan. */
	const char *mount_point;	    /* of --mount-point, or NULL */
	struct service_volume_list volumes; /* that earlier commands have created for it */
	const json_t *omitted_timers;	    /* that a draft has removed from resolved.units */
	bool accepts_data_loss;
	bool chooses_directories; /* The search for data must not resolve an account's links. */
	json_t *risks;		  /* the lines that name what --accept-data-loss has accepted */

	/* What the inspection of the nodes has found. */
	bool needs_host_mounts; /* A node cannot give the unit its own mount namespace. */
	const char *advice;	/* from the application's profile, or NULL */
	json_t *data;		/* the paths that stay behind when the service moves */
	json_t *used;		/* further directories in which it has files */
	json_t *writable;	/* further directories that its accounts can write */
	bool runs_as_root;
	unsigned int problems;

	ha_time began;	  /* when the start began */
	const char *node; /* where the service has started, or NULL */
	bool interrupted, timed_out;
	const char *failure;
};

static inline bool service_is_clone(const struct service *s)
{
	return strcmp(s->draft.protection, "clone") == 0;
}

#define service_refuse(s, ...) \
	operation_refuse((s)->op, OPERATION_FAILED, "CheckFailed", __VA_ARGS__)
#define service_refuse_usage(s, ...) \
	operation_refuse((s)->op, OPERATION_USAGE, "Usage", __VA_ARGS__)
#define service_fail(s, ...)   ((s)->failure = message_format(__VA_ARGS__), false)
#define service_warn(s, ...)   operation_say((s)->op, OPERATION_NOTICE, __VA_ARGS__)
#define service_report(s, ...) operation_say((s)->op, OPERATION_PROGRESS, __VA_ARGS__)

/* ---- service.c ---- */

/* Returns the service of this process, which a resumed operation reads from its journal. */
struct service *service_of(struct operation *op);
/* Sets s->name from the arguments of the command, and returns the names of all their units. */
json_t *service_read_units(struct service *s);
/* Writes the state to the journal. A change that must be undone follows this call. */
void service_save(struct service *s);
/* Replaces s->draft with one that is based on `text`. Sets op->failure too if it fails. */
bool service_try_draft(struct service *s, draft_fn *make, const char *text);
/* For planners: drafts the addition again from the same text. */
void service_redraft(struct service *s);
/* Drafts from the text that is now in force, and applies the result. */
bool service_apply_draft(struct service *s, draft_fn *make);
/* Sets op->result, with the fields that all results have. Takes ownership of `fields`. */
void service_set_result(const struct service *s, json_t *fields, bool applied);
/* Returns the planned resource of a unit, or NULL if the service has no such unit. */
const char *service_find_resource(const struct service *s, const char *unit);
/* Returns whether the draft relies on isolation, as opposed to having it only for parking (K26). */
bool service_relies_on_isolation(const struct service *s);
/* Returns whether the draft has isolation, but the service could be added without it. */
bool service_can_forgo_isolation(const struct service *s);
/* Leaves optional isolation out of all later drafts. Only the first reason is kept. */
void service_forgo_isolation(struct service *s, const char *reason);
const char *service_describe_protection(const struct service *s);
/* Returns the floating IP without its prefix length, or "". */
const char *service_get_floating_ip(const struct service *s);

/* Returns a copy of the operation, for a call whose failure must not replace op->failure. */
static inline struct operation service_begin_attempt(const struct service *s)
{
	struct operation attempt = *s->op;

	attempt.failure = NULL;
	return attempt;
}
/* Reports the failure of the attempt as a notice, unless `succeeded`, which it returns. */
bool service_note_failure(const struct service *s, const struct operation *attempt, bool succeeded);
/* Like cluster_call(), but reports an error as a notice. */
const json_t *service_call(const struct service *s, const char *node, const char *method,
			   json_t *parameters, uint64_t timeout_us);
/* Gives a command such as "GroupStop" for the object of that kind, and reports an error. */
bool service_command(const struct service *s, const char *method, const char *kind,
		     const char *name);
/*
 * Calls UnitStep on `node`. Takes ownership of `input`, which may be NULL. Returns the step's
 * output, or NULL after reporting the error.
 */
const json_t *service_run_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input);
/* Likewise, but reports no error. A node may be down, or lack the step in its version. */
const json_t *service_try_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input);
/* Runs the step "inspect". The state is not `present` after an error, which was reported. */
struct unit_state service_inspect_unit(const struct service *s, const char *node, const char *unit);
/* Returns the present status of the service's group, or NULL. */
const json_t *service_fetch_group(const struct service *s);
/* Returns true, with s->failure, if the user has asked the command to end. */
bool service_is_interrupted(struct service *s);

/* ---- nodes.c ---- */

/* Sets s->request.service_id if every node can read the record of a service. */
void service_choose_identity(struct service *s);
/* Sets s->resolved and s->unit for the array `names`. */
void service_resolve_units(struct service *s, json_t *names);
/* Inspects all nodes, and reports their problems. */
void service_check_nodes(struct service *s);
/*
 * Adds the service's data on the node to s->data, and reports a restart policy of its containers in
 * s->problems. Returns false if the node cannot tell.
 */
bool service_find_data(struct service *s, const char *node);
/* Reports s->data, and the ways to keep it. */
void service_advise_on_data(const struct service *s);
/* Describes the changes of service_prepare_nodes(), and returns whether there are any. */
bool service_print_preparations(const struct service *s, json_t *out);
/* Disables the units and stops the surplus instances. */
bool service_prepare_nodes(struct service *s);
/* Enables and starts what was enabled and ran before. The cluster must not manage the units. */
void service_restore_nodes(const struct service *s);
/* For a node that service_restore_nodes() has not reached. Returns false with s->failure. */
bool service_restore_own_node(struct service *s);
bool service_group_has_leak(const struct service *s, const json_t *status);

/* ---- revert.c ---- */

/* Waits until the service works on the storage. `since` is the last event before its start. */
bool service_verify_move(struct service *s, json_int_t since);
/* Returns whether service_revert_move() can undo this command's move of data. */
bool service_can_revert_move(const struct service *s);
/* Starts the service on its original directories again. This can be repeated. */
bool service_revert_move(struct service *s);

/* ---- local_data.c ---- */

/* With the bare option, accepts the directories in s->data. Later ones are still reported. */
void service_accept_found_data(struct service *s);
/* Reads the value of --local-data, or NULL, into s->local_data and s->request. */
void service_read_local_data_option(struct service *s, const char *value);
/* Adds the plan's part about the data. The next two functions each add a piece of that. */
void service_print_data(const struct service *s, struct plan *plan);
void service_print_local_directories(const struct service *s, json_t *out);
/* `caveats` receives the limits of the search. */
void service_print_writable_directories(const struct service *s, json_t *out, json_t *caveats);

/* ---- disk.c ---- */

/* Drafts again if a node cannot reserve the new disk. Refuses if a node cannot tell (E38). */
void service_choose_reservation(struct service *s);
void service_print_reservation(const struct service *s, json_t *out);
/*
 * Reports in s->problems the files that the disk would hide, and the accounts whose IDs differ. For
 * data that still need a disk, it only names those accounts.
 */
void service_check_disk(struct service *s);

/* ---- durability.c ---- */

/* Refuses if a takeover could lose acknowledged writes, unless that is accepted. Sets s->risks. */
void service_check_durability(struct service *s);
/* Keeps the later checks of the standbys from reporting the accepted settings. */
void service_record_accepted_risks(const struct service *s);

/* ---- limits.c ---- */

/* Returns the keys of the unit's profile that concern its storage and its limits. */
struct profile service_read_profile(const struct service *s, const char *unit);
bool service_is_unknown_application(const char *unit, const struct profile *profile);
bool service_has_mount_option(const char *options, const char *option);
/* Gives the draft the mount options that the profiles of the units ask for. */
void service_choose_mount_options(struct service *s);
/* Describes the limits in those profiles, and the options that a disk of the group lacks. */
void service_print_limits(const struct service *s, json_t *out);

/* ---- lock.c ---- */

/* Returns false, with op->failure, if another `service add` is changing the nodes. */
bool service_lock_additions(const struct service *s);

/* ---- restart.c ---- */

/* Returns whether the cluster finds the service running, instead of starting it. */
bool service_is_adopted(const struct service *s);
bool service_needs_restart(const struct service *s);
/* Refuses if --no-restart contradicts the draft. */
void service_check_declined_restart(const struct service *s);
/* Says whether the service will be restarted, and in which order its units start. */
void service_print_start(const struct service *s, struct plan *plan);
/* Restarts each unit once. Returns false after reporting the error. */
bool service_restart_units(const struct service *s);

/* ---- start.c ---- */

/* Waits until the configured service answers, and adds what that has shown to s->request. */
bool service_follow_start(struct service *s, json_int_t since);
json_int_t service_get_last_event(const struct service *s);
/* Shows the journal of a start that has failed. */
void service_diagnose(const struct service *s);
/* Adds the checks that have passed, and the keys for parking. */
void service_complete_configuration(struct service *s);

/* ---- add.c and add_steps.c ---- */

/* Returns the fields of the result, without the configuration, which may contain secrets. */
json_t *service_describe_addition(const struct service *s, const char *node);
void service_add_steps(struct service *s, struct plan *plan);

/* ---- remove.c and handover.c ---- */

/* Sets s->draft to the removal of the service. */
void service_draft_removal(struct service *s);
void service_plan_handover(struct service *s, struct plan *plan);

#endif
