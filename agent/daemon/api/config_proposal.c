/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/api/config_proposal.h"

#include "agent/daemon/api/config_restart.h"
#include "agent/daemon/api/config_txn.h"
#include "agent/daemon/fence/watchdog.h"
#include "include/config_key.h"
#include "include/config_replicas.h"
#include "include/config_tiebreakers.h"
#include "include/config_values.h"
#include "include/disk_audit.h"
#include "include/net.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/conftext.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- reload, hot restart or cluster stop ---- */

static int classify_change(const struct config_txn *txn, struct config_proposal *p)
{
	const struct config *config = p->config;
	_cleanup_free_ char *all = config_list_restart_reasons(txn->ctx->config, config, false);
	_cleanup_free_ char *hard = config_list_restart_reasons(txn->ctx->config, config, true);
	const char *errmsg =
		all && *all && hard && !*hard
			? config_restart_find_blocker(txn->ctx, config, txn->survives_restart)
			: "";

	p->removes_us =
		node_mask_has(config_restart_removed_nodes(txn->ctx, config), txn->ctx->self);
	if (p->removes_us) { /* this node only writes the file and exits (J8) */
		p->reasons = strdup("");
		return p->reasons ? 0 : -ENOMEM;
	}

	if (!all || !hard)
		return -ENOMEM;
	p->hot_restart = *all && !errmsg;
	p->restart = *all && errmsg;
	if (!p->restart)
		p->reasons = strdup("");
	else if (asprintf(&p->reasons, "%s%s%s", all, errmsg, *errmsg ? "\n" : "") < 0)
		p->reasons = NULL;
	return p->reasons ? 0 : -ENOMEM;
}

/* ---- checks on this node ---- */

bool config_proposal_is_agreed(const struct daemon_context *ctx, const struct config *config)
{
	struct core_cluster_info info;

	core_get_cluster_info(ctx->core, clock_boottime(), &info);
	return info.desired.config_hash == config->hash && config->hash != ctx->config->hash &&
	       !info.config_replaced;
}

static void warn_of_unusable_address(const struct resource_config *resource, const char *reason,
				     struct config_report *report)
{
	config_warning(report, CONFIG_RESOURCE, resource, "this node cannot use the new address %s",
		       reason);
	config_report_set_code(report, CONFIG_PROBLEM_UNUSABLE_ADDRESS);
}

/* A missing subnet is no error, because the network may be changed after the configuration. */
static void check_fip_interface_exists(const struct config_txn *txn, const struct config *config,
				       uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct group_config *g = &config->groups[r->group];
	struct net_fip_location location;

	if (!r->fip || !memchr(g->nodes, txn->ctx->self, g->n_nodes))
		return;
	if (r->fip->interface[0] && !net_has_interface(txn->net, r->fip->interface))
		config_report_error(report, r->line,
				    "resource \"%s\": there is no interface \"%s\" on this node",
				    r->name, r->fip->interface);
	else if (!config_has_address(txn->ctx->config, r->fip) &&
		 net_fip_locate(txn->net, r->fip, &location) == -ENODEV)
		warn_of_unusable_address(r, location.text, report);
}

/* Whether `config` enables the cluster's watchdog, and the nodes can still refuse it (W7). */
static bool enables_watchdog(const struct daemon_context *ctx, const struct config *config)
{
	return config->cluster_watchdog.device && !ctx->config->cluster_watchdog.device &&
	       ctx->core && !config_proposal_is_agreed(ctx, config);
}

/* Only a node that takes part in the change can test its device. */
static void check_hosts_are_members(const struct daemon_context *ctx, struct config_report *report)
{
	struct core_peer_info info;

	for (uint8_t n = 0; n < ctx->config->n_nodes; n++) {
		const struct node_config *node = &ctx->config->nodes[n];

		core_get_peer_info(ctx->core, n, clock_boottime(), &info);
		if (n != ctx->self && !node->witness && !node->removed && info.state != PEER_MEMBER)
			config_report_error(
				report, 0,
				"cluster: the watchdog of %s cannot be tested while that "
				"node is unreachable or stopped. Start it first",
				node->name);
	}
}

/*
 * Adds an error to `report` for each requirement of the new configuration that this node does not
 * meet.
 */
static void check_config_for_this_node(const struct config_txn *txn, const struct config *config,
				       struct config_report *report)
{
	const struct daemon_context *ctx = txn->ctx;
	const char *self = ctx->config->nodes[ctx->self].name;
	int n = config_find_node(config, self);

	if (n < 0 && config_find_node_slot(config, self) >= 0) {
		if (!config_restart_is_node_stopped(ctx))
			config_report_error(
				report, 0,
				"the new configuration removes node %s, which is running. Use: "
				"holdfast node remove %s",
				self, self);
		return;
	}
	if (n < 0) {
		config_report_error(report, 0,
				    "nodes: \"%s\" is missing. To remove it: holdfast node remove "
				    "%s. To rename a node, remove it and add it under its new name",
				    self, self);
		return;
	}
	config_check_local_watchdog(config, ctx->config, report);
	/* The daemon that is restarted for this change would refuse to run (W1). */
	if (txn->watchdog && *txn->watchdog->error && config_relies_on_watchdogs(config) &&
	    !config_relies_on_watchdogs(ctx->config))
		config_report_error(report, 0, "groups would need this node's watchdog, but %s",
				    txn->watchdog->error);
	if (enables_watchdog(ctx, config) && !config_restart_is_node_stopped(ctx))
		check_hosts_are_members(ctx, report);
	config_check_storage_change(ctx->config, config, ctx->self, report);
	/* A node that is starting or catching up cannot refuse the change any more. */
	if (ctx->core && !config_proposal_is_agreed(ctx, config))
		config_restart_check_endpoints(ctx, config, report);
	/* A starting daemon knows no interfaces yet. Its predecessor has checked them (C5). */
	for (uint16_t i = 0; txn->net && n == ctx->self && i < config->n_resources; i++)
		check_fip_interface_exists(txn, config, i, report);
}

#define OWN_PATHS                                                                   \
	"# Written by 'holdfast config apply': the paths and the watchdog of this " \
	"node\n"                                                                    \
	"# were kept, the rest is as in the file that was applied.\n"

/*
 * Returns the configuration text that this node stores; the caller frees it. If the node's local
 * paths differ from the paths in the distributed `text`, a new text with the local paths is
 * generated.
 */
static char *text_with_local_settings(struct config *config, const struct config *local,
				      const char *text)
{
	_cleanup_free_ char *printed = NULL;
	char *ret = NULL;
	int changed = config_keep_local_settings(config, local);

	if (changed < 0)
		return NULL;
	if (changed == 0)
		return strdup(text);
	printed = config_print_file(config);
	if (!printed || asprintf(&ret, "%s%s", OWN_PATHS, printed) < 0)
		return NULL;
	return ret;
}

void config_proposal_free(struct config_proposal *p)
{
	(void)config_free(p->config);
	free(p->text);
	free(p->reasons);
	*p = (struct config_proposal){0};
}

int config_proposal_load(const struct config_txn *txn, const char *text,
			 struct config_report *report, struct config_proposal *ret)
{
	struct config_proposal p = {0};
	int r = config_load_validated_text(text, &p.config, report);

	if (r < 0)
		return r;
	check_config_for_this_node(txn, p.config, report);
	config_report_sort(report);
	r = -EINVAL;
	if (!report->errors) {
		p.text = text_with_local_settings(p.config, txn->ctx->config, text);
		r = p.text ? classify_change(txn, &p) : -ENOMEM;
	}
	if (r < 0)
		config_proposal_free(&p);
	*ret = p;
	return r;
}

int config_proposal_submit(const struct config_txn *txn, const struct config_proposal *p,
			   struct worker_job job)
{
	const struct config *active = txn->ctx->config;
	char disks[DISK_AUDIT_LIST_SIZE] = "", changes[12 + sizeof disks], generation[24];
	_cleanup_free_ char *texts = NULL;
	unsigned int to_test = config_changed_tiebreakers(active, p->config);
	size_t n_args = job.args[1] ? 2 : 1;
	int r;

	job.queue = WORKER_QUEUE_DISK;
	job.limit_us = CONFIG_CHECK_TIMEOUT_US;
	job.args[n_args++] = changes;
	job.text = p->text;
	job.n = strlen(p->text);
	/*
	 * Skip the disk checks if the cluster has already agreed on the change. A node that is
	 * catching up cannot reject the change, and must not wait for its storage.
	 */
	if (!txn->ctx->core || !config_proposal_is_agreed(txn->ctx, p->config))
		disk_audit_list_changes(active, p->config, active->nodes[txn->ctx->self].name,
					disks);
	/* A device that this daemon has open is known to work, and cannot be opened twice. */
	if (enables_watchdog(txn->ctx, p->config) && !active->nodes[txn->ctx->self].witness &&
	    !(txn->watchdog && watchdog_is_open(txn->watchdog)))
		to_test |= TIEBREAKER_WATCHDOG;
	(void)snprintf(changes, sizeof changes, "%u%s", to_test, disks);
	/*
	 * Also pass the active and the previous text, so that the worker can warn if the
	 * administrator has edited an outdated copy of the file.
	 */
	if (txn->previous_text && !conftext_admin_parts_equal(txn->text, p->text)) {
		(void)snprintf(generation, sizeof generation, "%" PRIu64, txn->generation);
		r = asprintf(&texts, "%s%c%s%c%s", p->text, '\0', txn->text, '\0',
			     txn->previous_text);
		if (r < 0)
			return -ENOMEM;
		job.args[n_args] = generation;
		job.text = texts;
		job.n = (size_t)r;
	}
	return worker_submit_job(txn->files, &job);
}

void config_proposal_warn_of_edits(const struct config_txn *txn, const struct config_proposal *p,
				   struct config_report *report)
{
	if (!txn->edited || txn->file_hash == p->config->hash)
		return;
	config_report_warning(report, 0,
			      "%s has manual edits on this node that were never applied; they are "
			      "being overwritten",
			      txn->path);
	config_report_set_code(report, CONFIG_PROBLEM_MANUAL_EDITS);
}

/* ---- replies ---- */

/* Appends the problems in `report` to the JSON array `list`, and returns `list`. */
static json_t *append_problems_json(json_t *list, const struct config_report *report)
{
	for (size_t i = 0; i < report->n; i++) {
		const struct config_problem *p = &report->problem[i];

		(void)json_array_append_new(list, json_pack("{s:I, s:b, s:s, s:s*}", "line",
							    (json_int_t)p->line, "warning",
							    p->warning, "text", p->text, "code",
							    config_problem_code_names[p->code]));
	}
	return list;
}

static json_t *text_lines_to_json(const char *text)
{
	json_t *list = text ? json_array() : NULL;

	while (list && *text) {
		size_t n = strcspn(text, "\n");
		char *line = strndup(text, n);

		if (json_array_append_new(list, status_string_to_json(line)) < 0) {
			json_decref(list);
			list = NULL;
		}
		free(line);
		text += n + (text[n] == '\n');
	}
	return list;
}

static json_t *affected_groups_to_json(const struct config *from, const struct config *to)
{
	uint8_t affected[GROUPS_MAX / 8];
	json_t *list = json_array();

	config_find_affected_groups(from, to, affected);
	for (uint16_t g = 0; list && g < from->n_groups; g++)
		if (affected[g / 8] & 1U << g % 8)
			(void)json_array_append_new(list, json_string(from->groups[g].name));
	return list;
}

/* Lists the floating IPs that must stop although their groups keep running. */
static json_t *removed_fips_to_json(const struct config *from, const struct config *to)
{
	uint8_t affected[GROUPS_MAX / 8];
	json_t *list = json_array();

	config_find_affected_groups(from, to, affected);
	for (uint16_t i = 0; list && i < from->n_resources; i++) {
		uint16_t g = from->resources[i].group;

		if (!(affected[g / 8] & 1U << g % 8) && config_removes_single_fip(from, to, i))
			(void)json_array_append_new(list, json_string(from->resources[i].name));
	}
	return list;
}

json_t *config_proposal_to_json(const struct config_txn *txn, const struct config_proposal *p,
				const struct config_report *report)
{
	const struct config *to = p->config;
	char hash[24];

	(void)snprintf(hash, sizeof hash, "%016" PRIx64, to->hash);
	return json_pack("{s:s, s:b, s:I, s:o, s:o, s:o, s:o, s:o*}", "hash", hash, "removed",
			 p->removes_us, "generation", (json_int_t)txn->generation_max, "problems",
			 append_problems_json(json_array(), report), "affected",
			 affected_groups_to_json(txn->ctx->config, to), "restart",
			 text_lines_to_json(p->reasons), "removed_fips",
			 removed_fips_to_json(txn->ctx->config, to), "replaces",
			 p->hot_restart && config_restart_replaced_nodes(txn->ctx, to) ? json_true()
										       : NULL);
}

bool config_proposal_add_problems(json_t *prepared, const char *found)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);

	if (report) {
		config_report_add_lines(report, found);
		append_problems_json(json_object_get(prepared, "problems"), report);
	}
	if (report && !report->errors)
		return true;
	(void)json_object_set_new(prepared, "hash", json_string(""));
	return false;
}

json_t *config_proposal_errors_to_json(const struct config_report *report)
{
	return json_pack("{s:s, s:b, s:i, s:o, s:[], s:[]}", "hash", "", "removed", 0, "generation",
			 0, "problems", append_problems_json(json_array(), report), "affected",
			 "restart");
}
