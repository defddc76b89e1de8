/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Implements agent/drivers/ocf/io.h with simulated disks, daemons, agents and checks. */
#include "tests/sim/ocf/world.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct world world;
static char reported_reason[OCF_ERRMSG_SIZE];

static struct node *find_node(const char *name)
{
	return &world.nodes[name[1] - '1'];
}

static struct ocf make_ocf(const struct node *n)
{
	return (struct ocf){.resource = "db",
			    .self = n->name,
			    .state_directory = "state",
			    .run_directory = "run",
			    .promotable = true};
}

/* ---- disks ---- */

char *ocf_io_read(const struct ocf *o, enum ocf_file file)
{
	const char *text = find_node(o->self)->files[file];

	return text ? strdup(text) : NULL;
}

void ocf_io_remove(const struct ocf *o, enum ocf_file file)
{
	free(TAKE_PTR(find_node(o->self)->files[file]));
}

bool ocf_io_has_space(const struct ocf *o)
{
	return find_node(o->self)->disk == DISK_OK;
}

int ocf_io_write(struct ocf *o, enum ocf_file file, const char *text)
{
	if (file >= OCF_FILE_PERMANENT && !ocf_io_has_space(o))
		return -ENOSPC;
	ocf_io_remove(o, file);
	find_node(o->self)->files[file] = strdup(text);
	return 0;
}

int ocf_io_lock(struct ocf *, int *ret_fd)
{
	*ret_fd = -1;
	return 0;
}

/* ---- holdfastd ---- */

bool world_has_quorum(void)
{
	int members = 0;

	for_each_node (n)
		members += n->member;
	return 2 * members > NODES;
}

static void add_name_if(json_t *list, const struct node *n, bool condition)
{
	if (condition)
		(void)json_array_append_new(list, json_string(n->name));
}

static unsigned int bit_of(const struct node *n)
{
	return 1U << (n - world.nodes);
}

bool world_can_commit(void)
{
	int stores = 0;

	/* The state file is written in place, so a full disk does not matter. */
	for_each_node (n)
		stores += n->member && n->disk != DISK_READ_ONLY;
	return 2 * stores > NODES;
}

static void spread_record(void)
{
	struct record newest = {0};
	struct log_position acknowledged = {0};

	for_each_node (n) {
		if (n->member && n->record.version >= newest.version)
			newest = n->record;
		if (n->member && log_position_before(acknowledged, n->record.acknowledged))
			acknowledged = n->record.acknowledged;
	}
	newest.acknowledged = acknowledged;
	for_each_node (n) {
		if (n->member)
			n->record = newest;
		if (n->member && n->disk != DISK_READ_ONLY)
			n->stored_record = newest;
	}
}

static void change_record(struct node *owner, unsigned int behind)
{
	static unsigned int version;

	if (owner->record.last_owner == owner && owner->record.behind == behind)
		return;
	owner->record = (struct record){++version, behind, owner, owner->record.acknowledged};
	spread_record();
}

static bool is_serving(void)
{
	return world.owner && strcmp(world.role, "promoted") == 0;
}

void world_update_record(void)
{
	const struct log_position view = {.timeline = (uint32_t)world.epoch};
	unsigned int behind;

	if (!world_has_quorum())
		return;
	spread_record();
	if (log_position_before(world.required, view))
		world.required = view;
	if (!world.owner || !world.owner->member)
		return;
	behind = world.owner->record.behind;
	for_each_node (n)
		behind |= is_serving() && !(n->member && n->up) ? bit_of(n) : 0;
	change_record(world.owner, behind & ~bit_of(world.owner));
}

static void apply_report(struct node *from, const json_t *report)
{
	struct log_position sequence = ocf_sequence_from_json(report, "sequence");
	unsigned int behind = from->record.behind;

	if (field_equals(report, "kind", OCF_REPORT_PUBLISHED)) {
		if (from->record.last_owner == from &&
		    log_position_before(from->record.acknowledged, sequence))
			from->record.acknowledged = sequence;
	} else if (!from->member || !world.owner) {
		return;
	} else if (field_equals(report, "kind", OCF_REPORT_VERIFIED)) {
		if (is_serving() && !log_position_before(sequence, world.required))
			change_record(world.owner, behind & ~bit_of(from));
	} else if (from == world.owner) {
		for_each_node (n)
			if (!string_array_contains(field_get_array(report, "nodes"), n->name))
				behind |= bit_of(n);
		world.required = sequence;
		change_record(from, behind & ~bit_of(from));
	}
	world_update_record();
}

static json_t *build_record(const struct node *self, struct log_position sequence)
{
	const struct record *record = &self->record;
	bool owns = world.owner == self && self->member && world_has_quorum();
	json_t *in_sync = json_array();

	for_each_node (n)
		add_name_if(in_sync, n, n->hosts && !(record->behind & bit_of(n)));
	return json_pack("{s:o, s:s?, s:o, s:o, s:b, s:b}", "in_sync", in_sync, "last_owner",
			 record->last_owner ? record->last_owner->name : NULL, "acknowledged",
			 ocf_sequence_to_json(record->acknowledged), "required",
			 ocf_sequence_to_json(world.required), "committed",
			 owns && world_can_commit(), "may_promote",
			 owns && !log_position_before(sequence, record->acknowledged));
}

static json_t *build_context(const struct node *self, struct log_position sequence)
{
	json_t *context = json_pack("{s:i, s:b, s:o}", "epoch",
				    self->member && world_has_quorum() ? world.epoch : 0, "checked",
				    true, "record", build_record(self, sequence));

	for_each_node (n) {
		const struct {
			const char *list;
			bool listed;
		} lists[] = {{"members", n->member},
			     {"absent", !n->member && n != world.awaited},
			     {"nodes", n->hosts},
			     {"available", n->member && !n->failed},
			     {"failed_on", n->failed},
			     {"blocked", !n->ready && n != world.owner},
			     {"active", n->member && (n->up || n == world.owner)}};

		for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
			if (n == world.nodes)
				(void)json_object_set_new(context, lists[i].list, json_array());
			add_name_if(json_object_get(context, lists[i].list), n, lists[i].listed);
		}
	}
	if (world.owner)
		(void)json_object_set_new(context, world.role, json_string(world.owner->name));
	return context;
}

bool world_is_in_sync(const struct node *n)
{
	return !(n->record.behind & bit_of(n));
}

json_t *ocf_io_call(const struct ocf *o, const char *node, const char *method, json_t *parameters,
		    uint64_t)
{
	_cleanup_json_ json_t *owned = parameters;
	struct node *from = find_node(o->self), *to = node ? find_node(node) : from;
	_cleanup_(ocf_cleanup) struct ocf peer = make_ocf(to);
	const char *text = field_get_string(owned, "values");
	_cleanup_free_ char *reply = NULL;

	world_update_record();
	if (strcmp(method, "OcfGetContext") == 0)
		return json_pack("{s:o}", "context",
				 build_context(from, ocf_sequence_from_json(owned, "sequence")));
	if (strcmp(method, "OcfReport") == 0) {
		apply_report(from, owned);
		return json_object();
	}
	if (from != to && (from->channel_down || to->channel_down))
		return NULL;
	reply = attr_sync_receive(&peer, text, strlen(text));
	return json_pack("{s:s}", "values", reply);
}

void ocf_io_report_reason(const char *reason)
{
	(void)snprintf(reported_reason, sizeof reported_reason, "%s", reason);
}

int world_run_step(struct node *n, const char *step)
{
	static char *check[] = {NULL};
	_cleanup_(ocf_cleanup) struct ocf o = make_ocf(n);
	int code;

	o.check = check;
	o.nodes = json_array();
	for_each_node (other)
		add_name_if(o.nodes, other, other->hosts);
	(void)setenv(OCF_ENV_WAIT_REASON, n->wait_reason, 1);
	reported_reason[0] = '\0';
	n->in_step = true;
	code = ocf_run_step(&o, step);
	n->in_step = false;
	if (world.verbose)
		printf("    %s at write %u: %s -> %d %s\n", n->name, n->head, step, code,
		       code ? reported_reason : "");
	return code;
}

void world_stop_instance(struct node *n)
{
	(void)world_run_step(n, "stop");
	n->up = n->ready = false;
	n->wait_reason[0] = '\0';
	if (world.owner == n)
		world.owner = NULL;
}

void world_reconcile(struct node *n)
{
	int code;

	if (!n->hosts || !n->member || n->in_step)
		return;
	code = world_run_step(n, n->up ? "tend" : "tend-stopped");
	if (code == RECONCILE_UNKNOWN)
		return;
	n->ready = code == RECONCILE_READY || code == RECONCILE_STORAGE_FULL;
	memcpy(n->wait_reason, reported_reason, sizeof n->wait_reason);
	if (code != RECONCILE_READY && code < RECONCILE_NO_PROMOTION) {
		world_stop_instance(n);
	} else if (!n->up && code != RECONCILE_NO_START) {
		n->up = world_run_step(n, "start") == 0;
		n->wait_reason[0] = '\0';
	}
}

uint64_t ocf_io_now_us(void)
{
	return world.now_us;
}

/* Lets the other nodes run while a step of holdfast-ocf sleeps. */
void ocf_io_sleep(uint64_t us)
{
	static bool nested;

	world.now_us += us;
	world_replicate();
	if (nested)
		return;
	nested = true;
	for_each_node (n)
		world_reconcile(n);
	nested = false;
}

/* ---- the service ---- */

bool world_has_write(const struct node *n, unsigned int write)
{
	unsigned int at = n->head;

	while (at > write)
		at = world.writes[at].parent;
	return at == write;
}

static bool is_connected(const struct node *n)
{
	return n->running && n->member && n->link != LINK_DOWN && n->source && n->source->running &&
	       n->source->member;
}

void world_replicate(void)
{
	for_each_node (n)
		if (is_connected(n) && n->link == LINK_OK) {
			n->head = n->source->head;
			n->position_lost = false;
		}
}

int ocf_io_provide_tools(struct ocf *)
{
	return 0;
}

int ocf_io_run_hook(struct ocf *, const char *)
{
	return 0;
}

static bool variable_equals(const char *name, const char *text)
{
	const char *value = getenv(name);

	return value && strcmp(value, text) == 0;
}

static void follow_primary(struct node *n)
{
	n->source = world.owner && world.owner != n && world.owner->writable ? world.owner : NULL;
}

/*
 * Simulates the agent's monitor action. As in the redis agent, the action ignores the replication
 * state and gives every node the same promotion score.
 */
static int run_monitor(const struct node *n)
{
	_cleanup_(ocf_cleanup) struct ocf tool = make_ocf(n);
	const struct attr_setting score = {{LIFETIME_REBOOT, n->name, SCORE_PREFIX "db"}, "1"};

	if (!n->running)
		return 7;
	if (attr_sync_update_local(&tool, attr_change_set, &score) < 0)
		return 1;
	return n->writable ? 8 : 0;
}

int ocf_io_run_agent(struct ocf *o, const char *action)
{
	struct node *n = find_node(o->self);

	if (strcmp(action, "monitor") == 0)
		return run_monitor(n);
	if (strcmp(action, "start") == 0) {
		n->running = true;
		n->position_lost = world.restart_loses_position;
		follow_primary(n);
	} else if (strcmp(action, "stop") == 0) {
		n->running = n->writable = false;
	} else if (!n->running) {
		return 7;
	} else if (strcmp(action, "promote") == 0) {
		check_promotion(n);
		world.stream++;
		n->writable = true;
		n->position_lost = false;
		n->source = NULL;
	} else if (strcmp(action, "demote") == 0) {
		n->writable = false;
	} else if (variable_equals("OCF_RESKEY_CRM_meta_notify_operation", "demote")) {
		n->source = NULL;
	} else if (variable_equals("OCF_RESKEY_CRM_meta_notify_operation", "promote")) {
		follow_primary(n);
	}
	return 0;
}

int ocf_io_run_check(struct ocf *o, char ret[static POSITION_TEXT_SIZE])
{
	const struct node *n = find_node(o->self);
	const char *key = "position";
	unsigned int stream = UINT32_MAX;
	FILE *f;

	if (!n->running || n->check_fails)
		return ocf_set_error(o, -EIO, "the replication check failed");
	f = fmemopen(ret, POSITION_TEXT_SIZE, "w");
	if (!f)
		return -ENOMEM;
	fprintf(f, "link=%s %s %s", is_connected(n) ? "up" : "down", n->head ? "" : "data=empty",
		n->position_lost ? POSITION_UNKNOWN : "");
	for (unsigned int at = n->head; !n->position_lost && stream; at = world.writes[at].parent) {
		if (world.writes[at].stream != stream)
			fprintf(f, " %s=s%u:%u", key, world.writes[at].stream, at);
		stream = world.writes[at].stream;
		key = "history";
	}
	return fclose(f) == 0 ? 0 : -EIO;
}
