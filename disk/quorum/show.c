/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Shows the contents of a quorum disk, for `holdfast disk status` and `disk dump`. Unreadable parts
 * are marked as unreadable; nothing here makes a decision.
 */
#include "disk/quorum/quorum.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

struct names {
	/* the names that the nodes have written into their own slots */
	char by_node[NODES_MAX][NAME_SIZE];
};

static void collect_node_names(struct names *names, const struct qdisk_newest slots[NODES_MAX])
{
	for (unsigned int node = 0; node < NODES_MAX; node++) {
		const char *writer = slots[node].record.writer;

		if (*writer)
			memcpy(names->by_node[node], writer, NAME_SIZE);
		else
			(void)snprintf(names->by_node[node], NAME_SIZE, "node %u", node + 1);
	}
}

/* ---- one record ---- */

static json_t *heartbeat_to_json(const struct qdisk_heartbeat *b, const struct names *names)
{
	static const char *const modes[] = {
		[NODE_MODE_UNKNOWN] = "unknown", [NODE_MODE_STARTING] = "starting",
		[NODE_MODE_ONLINE] = "online",	 [NODE_MODE_STOPPING] = "stopping",
		[NODE_MODE_STOPPED] = "stopped",
	};
	json_t *reachable = json_array();
	unsigned int node;

	node_mask_for_each (node, b->reachable)
		(void)json_array_append_new(reachable, json_string(names->by_node[node]));
	return json_pack("{s:s, s:o, s:b, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "mode",
			 modes[b->mode], "reachable_nodes", reachable, "no_groups", b->empty,
			 "eligible", b->eligible, "vote_us", (json_int_t)b->lock_us, "claim",
			 (json_int_t)b->claim, "renewal", (json_int_t)b->renewal, "incarnation",
			 (json_int_t)b->incarnation, "number", (json_int_t)b->number, "epoch",
			 (json_int_t)b->epoch, "installed", (json_int_t)b->installed);
}

static json_t *state_to_json(const uint8_t bytes[STATE_SLOT_BYTES])
{
	static struct durable_state state;
	json_t *groups = json_array();

	if (state_decode_slot(bytes, &state) < 0)
		return json_pack("{s:o, s:s}", "groups", groups, "problem",
				 "from a different Holdfast version");
	for (unsigned int g = 0; g < state.n_groups; g++) {
		const struct group_desired *record = &state.desired_groups[g];
		bool owned = record->owner < state.n_nodes;

		(void)json_array_append_new(
			groups, json_pack("{s:s, s:b, s:s}", "name", state.group_names[g],
					  "should_run", record->target_state == TARGET_ONLINE,
					  "node", owned ? state.node_names[record->owner] : ""));
	}
	return json_pack("{s:o, s:I, s:I}", "groups", groups, "generation",
			 (json_int_t)state.generation, "incarnation",
			 (json_int_t)state.incarnation);
}

static json_t *record_to_json(enum qdisk_record_kind kind, const struct qdisk_record *record,
			      const uint8_t *bank, const struct names *names)
{
	json_t *o = json_pack("{s:s, s:s, s:I, s:I, s:I}", "condition", "valid", "written_by",
			      record->writer, "written_wall_us", (json_int_t)record->wall_us,
			      "timeout_us", (json_int_t)record->timeout_us, "serial",
			      (json_int_t)record->serial);
	json_t *more;

	if (kind == QDISK_KIND_SLOT)
		more = heartbeat_to_json(&record->heartbeat, names);
	else if (kind == QDISK_KIND_STATE)
		more = state_to_json(bank + QDISK_BLOCK);
	else
		more = json_pack("{s:s, s:I}", "sent_by", names->by_node[record->pill.by],
				 "incarnation", (json_int_t)record->pill.incarnation);
	(void)json_object_update(o, more);
	json_decref(more);
	return o;
}

/* ---- all records ---- */

/* Reads one bank and converts it to JSON. Returns NULL if the bank was never written. */
static json_t *bank_to_json(struct qdisk_device *disk, enum qdisk_record_kind kind, uint64_t at,
			    const struct names *names)
{
	struct qdisk_record record;

	if (qdisk_read(disk, at, disk->data, qdisk_bank_size(kind)) < 0)
		return json_pack("{s:s, s:s}", "condition", "unreadable", "problem", disk->errmsg);
	switch (qdisk_decode_record(disk->label.id, kind, disk->data, &record)) {
	case QDISK_RECORD_VALID:
		return record_to_json(kind, &record, disk->data, names);
	case QDISK_RECORD_DAMAGED:
		return json_pack("{s:s}", "condition", "damaged");
	case QDISK_RECORD_EMPTY:
	default:
		return NULL;
	}
}

static json_t *all_banks_to_json(struct qdisk_device *disk, const struct names *names)
{
	static const char *const what[] = {[QDISK_KIND_SLOT] = "slot",
					   [QDISK_KIND_PILL] = "poison-pill",
					   [QDISK_KIND_STATE] = "state"};
	json_t *banks = json_array();

	for (unsigned int i = 0; i < NODES_MAX * QDISK_KIND_COUNT_ * 2; i++) {
		enum qdisk_record_kind kind = i / 2 % QDISK_KIND_COUNT_;
		unsigned int node = i / 2 / QDISK_KIND_COUNT_;
		json_t *o = bank_to_json(disk, kind, qdisk_bank_offset(kind, node, i % 2), names);

		if (!o)
			continue;
		(void)json_object_set_new(o, "node", json_string(names->by_node[node]));
		(void)json_object_set_new(o, "kind", json_string(what[kind]));
		(void)json_object_set_new(o, "bank", json_integer(i % 2 + 1));
		(void)json_array_append_new(banks, o);
	}
	return banks;
}

/*
 * Converts the heartbeat slots of all nodes to JSON. `result` has the outcome of each read; the
 * slots are read one by one, so that an unreadable sector affects only one node.
 */
static json_t *node_slots_to_json(const struct qdisk_newest slots[NODES_MAX],
				  const int result[NODES_MAX], const struct names *names)
{
	json_t *nodes = json_array();

	for (unsigned int node = 0; node < NODES_MAX; node++) {
		json_t *o;

		if (result[node] < 0)
			o = json_pack("{s:s}", "condition", "unreadable");
		else if (slots[node].status == QDISK_RECORD_VALID)
			o = record_to_json(QDISK_KIND_SLOT, &slots[node].record, NULL, names);
		else if (slots[node].status == QDISK_RECORD_DAMAGED)
			o = json_pack("{s:s}", "condition", "damaged");
		else
			continue;
		(void)json_object_set_new(o, "name", json_string(names->by_node[node]));
		(void)json_array_append_new(nodes, o);
	}
	return nodes;
}

static int read_disk_as_json(struct qdisk_device *disk, bool all, json_t **ret)
{
	static struct qdisk_newest slots[NODES_MAX];
	int result[NODES_MAX], r = qdisk_open(disk, O_RDONLY);
	char id[QDISK_ID_SIZE];
	struct names names;

	if (r >= 0)
		r = qdisk_read_label(disk);
	if (r < 0)
		return r;
	for (unsigned int node = 0; node < NODES_MAX; node++) {
		memset(&slots[node], 0, sizeof slots[node]);
		result[node] = qdisk_read_newest_record(disk, QDISK_KIND_SLOT, node, &slots[node]);
	}
	collect_node_names(&names, slots);
	*ret = json_pack("{s:s, s:s, s:s, s:I, s:I, s:o}", "name", disk->label.name, "cluster",
			 disk->label.cluster, "id", qdisk_format_id(id, disk->label.id), "bytes",
			 (json_int_t)disk->label.bytes, "now_wall_us", (json_int_t)clock_wall_us(),
			 all ? "records" : "nodes",
			 all ? all_banks_to_json(disk, &names)
			     : node_slots_to_json(slots, result, &names));
	return *ret ? 0 : -ENOMEM;
}

int qdisk_dump_json(struct qdisk_device *disk, bool all, json_t **ret)
{
	int r = read_disk_as_json(disk, all, ret);

	qdisk_close(disk);
	return r;
}
