/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_SERVICE_DRAFT_H
#define HF_AGENT_OPERATIONS_SERVICE_DRAFT_H

/*
 * A draft is the configuration that `service add` or `service remove` would apply, with the facts
 * that follow from it (lib/service/fields.h). This code asks no node, and changes nothing.
 */

#include "agent/operations/plan.h"
#include "include/config_editor.h"
#include "include/config_services.h"
#include "lib/service/layout.h"
#include "lib/service/message.h"

/* Each returns false with op->failure. The draft lasts until the process exits. */
typedef bool draft_fn(struct operation *op, const struct draft_request *request, struct draft *ret);
draft_fn draft_addition, draft_removal;
/* Adds what is known only when the service runs: its start time, and the checks that it passes. */
draft_fn draft_completion;
/* Returns whether request->text has the units already, or for a move of data their directories. */
bool draft_is_applied(struct operation *op, const struct draft_request *request, bool is_move);

/* ---- for those three (draft.c) ---- */

/* The resources of a volume have its name and these suffixes. */
#define VOLUME_SUFFIX "-vol"
#define FS_SUFFIX     "-fs"

struct drafting {
	struct operation *op;
	struct draft_request in;
	const struct config *config; /* of in.text */
	char *text;		     /* with the edits so far; NULL once one has failed */
	/* New objects are named after this. */
	char stem[NAME_SIZE - sizeof SERVICE_MAIN_SUFFIX + 1];
	const char *owner; /* their key `service`, or NULL if nothing is recorded */
};

#define draft_refuse(d, name, ...) operation_fail((d)->op, OPERATION_FAILED, name, __VA_ARGS__)

bool draft_begin(struct drafting *d, struct operation *op, const struct draft_request *request);
/* Discards all edits. */
void draft_restart(struct drafting *d);
/* These take ownership of the value, which may be NULL for draft_set(). */
void draft_set(struct drafting *d, struct config_place place, const char *key, json_t *value);
void draft_add(struct drafting *d, struct config_place place, json_t *keys);
void draft_remove(struct drafting *d, struct config_place place);
/* Returns the edited configuration, or NULL with op->failure. */
const struct config *draft_parse(struct drafting *d);

const struct resource_config *draft_find_unit(const struct config *config, const char *unit);
/* Sets `stem` and `owner` for the service that has `unit`, and returns that service. */
struct config_service draft_adopt_service(struct drafting *d, const struct resource_config *unit);
/* Returns the names of the nodes that can run the group. */
json_t *draft_list_nodes(const struct config *config, uint16_t group);

#define each_resource(r, config)                                    \
	for (const struct resource_config *r = (config)->resources; \
	     r < (config)->resources + (config)->n_resources; r++)

#endif
