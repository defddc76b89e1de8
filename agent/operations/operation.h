/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_OPERATION_H
#define HF_AGENT_OPERATIONS_OPERATION_H

/*
 * What planners and steps use to talk to the client and to the cluster (docs/design/changes.md).
 * A process runs one operation, and frees only what it allocates repeatedly.
 */

#include "include/config.h"
#include "include/ipc/operation.h"
#include "include/status.h"
#include "include/varlink.h"

#define OPERATION_CALL_US (5 * USEC_PER_SEC) /* for a call that a daemon answers from memory */

struct operation {
	/* The request. A resumed operation has no client, and only the first two. */
	const char *name;   /* such as "service add" */
	const char *socket; /* of the local daemon */
	const char *host;   /* the node to ask about the cluster, or NULL for the local one */
	const json_t *arguments, *options, *input;
	bool is_interactive;
	bool is_resumed;

	/*
	 * The cluster as the planner sees it. A resumed operation has the text that it began with.
	 */
	const char *text;
	const struct config *config;
	const json_t *status;

	json_t *notes;	 /* What steps tell later steps and their undo. The journal has it. */
	json_t *result;	 /* what --json prints */
	json_t *failure; /* the message OPERATION_ERROR for the latest failure, or NULL */
	struct journal *journal; /* NULL before the first step */
	void (*release)(
		void); /* Frees the nodes that are reserved, before the exit. May be NULL. */
};

/* Returns `memory`, or exits if it is NULL. */
void *operation_require(void *memory);

/* ---- the request (client.c) ---- */

/* Returns NULL past the last argument. */
const char *operation_get_argument(const struct operation *op, size_t i);
/* Returns NULL if the option is absent, and "" if it has no value. */
const char *operation_get_option(const struct operation *op, const char *name);
static inline bool operation_has_option(const struct operation *op, const char *name)
{
	return operation_get_option(op, name);
}
uint64_t operation_get_timeout_us(const struct operation *op, uint64_t default_us);

/* ---- messages to the client (client.c), which may have left ---- */

void operation_send(const struct operation *op, enum operation_message kind, json_t *fields);
/* Sends one line, without a line break. */
void operation_say(const struct operation *op, enum operation_message kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* For planners. Exits unless the user agrees, or has passed `option`, such as "yes". */
void operation_ask(struct operation *op, const char *option, const char *question);

/* ---- failures (client.c) ---- */

/* Sets op->failure, and returns false. `name` is stable, as in "CheckFailed". */
bool operation_fail(struct operation *op, enum operation_exit code, const char *name,
		    const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Returns the text of op->failure. */
const char *operation_get_cause(const struct operation *op);
/* Reports op->failure, or else op->result, and exits. Steps return instead, so that undo runs. */
_Noreturn void operation_exit(struct operation *op);
/* For planners: operation_fail() and operation_exit(). */
#define operation_refuse(op, ...)                      \
	do {                                           \
		(void)operation_fail(op, __VA_ARGS__); \
		operation_exit(op);                    \
	} while (0)

/* ---- calls to the daemons (cluster.c) ---- */

/* Connects to `node`, or to op->host if that is NULL. Returns NULL with op->failure. */
struct varlink_client *cluster_connect(struct operation *op, const char *node);
/*
 * Calls a method on `node`, or on op->host if that is NULL. Takes ownership of `parameters`.
 * Returns a new reference to the reply, or NULL. Only the first of the two sets op->failure.
 */
json_t *cluster_call(struct operation *op, const char *node, const char *method, json_t *parameters,
		     uint64_t timeout_us);
json_t *cluster_try(const struct operation *op, const char *node, const char *method,
		    json_t *parameters, uint64_t timeout_us);
/* Sets op->failure for the error `r` of a call on `client`, which may be NULL. Returns false. */
bool cluster_fail_call(struct operation *op, const struct varlink_client *client, int r);

/* A step of agent/operations/steps/, which runs as root on one node. */
struct node_step {
	const char *unit, *name;
	json_t *input; /* The call takes ownership. */
};

/* Like cluster_try() with the method UnitStep, but returns the step's output. */
json_t *cluster_try_step(const struct operation *op, const char *node, struct node_step step,
			 uint64_t timeout_us);
/* Returns a new reference to the present status, or NULL. */
json_t *cluster_get_status(const struct operation *op);
/* Returns the active text, which the caller frees, or NULL with op->failure. */
char *cluster_get_text(struct operation *op);
/* Returns the text with this number or hash from the history of any node, or NULL. */
const char *cluster_find_version(const struct operation *op, const json_t *status,
				 const char *version);
/* Sets op->text, op->config and op->status. Returns false with op->failure. */
bool cluster_load(struct operation *op);
/* Sets only op->status, which needs no administrator. */
bool cluster_load_status(struct operation *op);
/* Returns the parsed text, or NULL with its first error in op->failure. */
struct config *cluster_parse(struct operation *op, const char *text);
/*
 * Gives a command such as GroupMove, waits for its end, and reports its progress after `subject`,
 * such as "group web". Takes ownership of `parameters`. Returns false with op->failure.
 */
bool cluster_command(struct operation *op, const char *method, const char *subject,
		     json_t *parameters);
/* Likewise for a group. `node` may be NULL. */
bool cluster_command_group(struct operation *op, const char *method, const char *group,
			   const char *node);
/* Returns the node on which the group serves, or NULL. */
const char *cluster_find_owner(const json_t *status, const char *group);
/*
 * Returns the simulator's result for the present state, or NULL. `text` replaces the configuration,
 * and `fault` is an option such as "leave=n1". Either may be NULL.
 */
json_t *cluster_simulate(const struct operation *op, const char *text, const char *fault);

#endif
