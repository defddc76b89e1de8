/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Health checks for replicated volumes: whether their data is safe, and where it is
 * (docs/design/volumes.md).
 */
#include "agent/manager/report/health.h"

#include "lib/util/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *health_volume_type_name(const struct health_volume *volume)
{
	return volume->database ? "database" : "volume";
}

/* Returns the `holdfast` subcommand that manages this volume or database. */
static const char *get_cli_command_name(const struct health_volume *volume)
{
	return volume->database ? "postgres" : "volume";
}

/* ---- State of a replica ---- */

/* DRBD's progress is 100 % when there is no resync. */
bool health_is_resyncing(const struct health_volume *volume, uint8_t node)
{
	const struct volume_observed *on = &volume->on[node];

	return on->percent && (volume->database || on->percent < 100);
}

const char *health_replica_state_name(const struct health_input *input,
				      const struct health_volume *volume, uint8_t node)
{
	const struct volume_observed *on = &volume->on[node];
	bool current = node_mask_has(volume->desired.up_to_date, node);

	/*
	 * A database replica that is recorded as up to date still counts as stale if its WAL
	 * position rules out its promotion (U29).
	 */
	if (on->database.position.timeline && !volume->maybe_stale)
		current &= node_mask_has(volume->up_to_date, node);

	if (!input->nodes[node].member || input->nodes[node].state == PEER_UNREACHABLE)
		return current || volume->never_used ? "unknown" : "stale";
	switch ((enum replica_state)on->replica_state) {
	case REPLICA_CONSISTENT:
		return current || volume->never_used ? "in-sync" : "stale";
	case REPLICA_PARTIAL:
		return "syncing";
	case REPLICA_OUTDATED:
		return health_is_resyncing(volume, node) ? "syncing" : "stale";
	case REPLICA_FAILED:
		return "failed";
	case REPLICA_SPLIT_BRAIN:
		return "split";
	case REPLICA_ROLLED_BACK:
		return "rolled-back";
	case REPLICA_NONE:
		return "missing";
	case REPLICA_UNKNOWN:
	case REPLICA_STATE_COUNT_:
	default:
		return "unknown";
	}
}

node_mask health_get_uncounted_replicas(const struct health_volume *volume)
{
	return node_mask_count(volume->up_to_date) > 1 ? volume->reserves : 0;
}

const char *health_format_wal_position(struct log_position position,
				       char ret[static HEALTH_POSITION_SIZE])
{
	(void)snprintf(ret, HEALTH_POSITION_SIZE, "%" PRIX64 "/%" PRIX32 " on timeline %" PRIu32,
		       position.lsn >> 32, (uint32_t)position.lsn, position.timeline);
	return position.timeline ? ret : NULL;
}

/* ---- Problems ---- */

static bool can_node_host_groups(const struct health_input *input, uint8_t node)
{
	return input->nodes[node].usable && input->nodes[node].hosts;
}

static node_mask get_replicas_in_state(const struct health_volume *volume, enum replica_state state)
{
	node_mask found = 0;
	unsigned int n;

	node_mask_for_each (n, volume->replicas)
		if (volume->on[n].replica_state == state)
			found |= node_bit(n);
	return found;
}

/* Formats a text such as "syncing, 43 %, 2 min left", to go in parentheses. */
static void format_resync_progress(const struct health_volume *volume, uint8_t node,
				   const char *state, char text[HEALTH_NAMES_SIZE])
{
	char left[DURATION_STRLEN], percent[16] = "";

	if (health_is_resyncing(volume, node))
		(void)snprintf(percent, sizeof percent, ", %u %%", volume->on[node].percent);
	(void)snprintf(text, HEALTH_NAMES_SIZE, "%s%s%s%s", state, percent,
		       volume->left_us && *percent ? ", " : "",
		       volume->left_us && *percent ? format_time_span(left, volume->left_us) : "");
	if (volume->left_us && *percent)
		(void)snprintf(text + strlen(text), HEALTH_NAMES_SIZE - strlen(text), " left");
}

/* Reports the replica on `node` if it is not fit to take over. */
static void check_replica_in_sync(const struct health_input *input,
				  const struct health_volume *volume, uint8_t node,
				  struct health_report *report)
{
	const char *name = input->nodes[node].name,
		   *state = health_replica_state_name(input, volume, node);
	char how[HEALTH_NAMES_SIZE];

	if (!input->nodes[node].member)
		return; /* An absent node is reported elsewhere. */
	if (strcmp(state, "in-sync") == 0) {
		/*
		 * A database standby with a problem may be unable to take over, although it is in
		 * sync.
		 */
		if (volume->database && volume->problem[node])
			health_add(report, PROBLEM_REPLICA_UNUSABLE, volume->name,
				   "database %s has a problem on %s: %s", volume->name, name,
				   volume->problem[node]);
		else if (volume->problem[node])
			health_add(report, PROBLEM_VOLUME_WARNING, volume->name,
				   "volume %s has a problem on %s: %s", volume->name, name,
				   volume->problem[node]);
		return;
	}
	if (node_mask_has(health_get_uncounted_replicas(volume), node) && !volume->problem[node])
		return;
	if (strcmp(state, "syncing") == 0 && !volume->database && volume->on[node].percent == 100)
		state = "incomplete";
	format_resync_progress(volume, node, state, how);
	health_add(report, PROBLEM_REPLICA_UNUSABLE, volume->name,
		   "%s %s %s: the replica on %s cannot be used (%s)%s%s",
		   health_volume_type_name(volume), volume->name,
		   node_mask_count(volume->up_to_date) > 1 ? "lacks a standby"
							   : "has only one replica in sync",
		   name, how, volume->problem[node] ? ": " : "",
		   volume->problem[node] ? volume->problem[node] : "");
}

/*
 * Reports that the replica which has, or may have, the newest data is unusable, although its node
 * is available.
 */
static void report_unusable_newest_data(const struct health_input *input,
					const struct health_volume *volume, uint8_t node,
					uint8_t other, struct health_report *report)
{
	const char *problem = volume->problem[node];
	char remedy[2 * NAME_SIZE + 128] = "";

	if (volume->database && volume->on[node].replica_state == REPLICA_OUTDATED) {
		health_add_blocker(
			report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			"database %s: the data on %s was replaced, for example by a restore\n"
			"To use that data, run: holdfast postgres promote %s %s "
			"--accept-data-loss",
			volume->name, input->nodes[node].name, volume->name,
			input->nodes[node].name);
		return;
	}
	if (!volume->database && !problem && volume->on[node].replica_state <= REPLICA_NONE) {
		health_add(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "volume %s waits for %s to attach the replica with the newest data",
			   volume->name, input->nodes[node].name);
		return;
	}
	if (other != NODE_NONE)
		(void)snprintf(remedy, sizeof remedy,
			       "\nIf that replica cannot be repaired: holdfast %s promote %s %s "
			       "--accept-data-loss",
			       get_cli_command_name(volume), volume->name,
			       input->nodes[other].name);
	health_add_blocker(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "%s %s: the newest data is on %s and cannot be used%s%s%s",
			   health_volume_type_name(volume), volume->name, input->nodes[node].name,
			   problem ? ": " : "", problem ? problem : "", remedy);
}

/*
 * Reports that the only available replica is stale, so that an administrator may have to decide
 * whether to use it (U5).
 */
static void report_stale_replica(const struct health_input *input,
				 const struct health_volume *volume, node_mask newest, uint8_t node,
				 struct health_report *report)
{
	bool half = volume->on[node].replica_state == REPLICA_PARTIAL;
	char names[HEALTH_NAMES_SIZE], since[DURATION_STRLEN];

	(void)health_format_node_names(input, newest, names);
	if (half && volume->database) { /* PostgreSQL cannot start on a partial replica. */
		health_add_blocker(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
				   "database %s: the replica on %s is incomplete\nStart %s, or, if "
				   "that is impossible, restore a backup: man holdfast-postgres",
				   volume->name, input->nodes[node].name, names);
		return;
	}
	health_add_blocker(
		report, PROBLEM_DATA_UNAVAILABLE, volume->name,
		"%s %s: the replica on %s %s%s%s, %s %s newer data\nStart %s, or, if that "
		"is impossible: holdfast %s promote %s %s --accept-data-loss",
		health_volume_type_name(volume), volume->name, input->nodes[node].name,
		half		      ? "is incomplete"
		: volume->maybe_stale ? "may be stale"
				      : "is stale",
		volume->stale_us ? " for " : "",
		volume->stale_us ? format_time_span(since, volume->stale_us) : "", names,
		volume->maybe_stale ? "may have" : "has", names, get_cli_command_name(volume),
		volume->name, input->nodes[node].name);
}

/*
 * Returns the replicas whose final WAL position is known. If there are any, *ret_best is the most
 * advanced one.
 */
static node_mask find_final_positions(const struct health_volume *volume, unsigned int *ret_best)
{
	struct log_position best = {0};
	node_mask known = 0;
	unsigned int n;

	*ret_best = 0;
	node_mask_for_each (n, volume->replicas) {
		if (volume->on[n].database.position.timeline)
			known |= node_bit(n);
		if (log_position_before(best, volume->on[n].database.position)) {
			best = volume->on[n].database.position;
			*ret_best = n;
		}
	}
	return known;
}

/*
 * Helps to choose a replica if the cluster has lost its record of a database. Returns false, and
 * reports nothing, until a replica has reported its position.
 */
static bool report_positions_to_choose_from(const struct health_input *input,
					    const struct health_volume *volume,
					    struct health_report *report)
{
	char position[HEALTH_POSITION_SIZE], names[HEALTH_NAMES_SIZE];
	unsigned int best;
	node_mask known = find_final_positions(volume, &best);

	if (!known)
		return false;
	(void)health_format_wal_position(volume->on[best].database.position, position);
	if (known == volume->replicas)
		health_add_blocker(
			report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			"database %s: it is unknown which replica has all commits\n"
			"For their WAL positions: holdfast postgres list. To use the most "
			"advanced one: holdfast postgres promote %s %s --accept-data-loss",
			volume->name, volume->name, input->nodes[best].name);
	else
		health_add(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "database %s: it is unknown which replica has all commits. The WAL of "
			   "%s ends at %s\nWait for the position of %s, or accept a possible "
			   "loss: holdfast postgres promote %s %s --accept-data-loss",
			   volume->name, input->nodes[best].name, position,
			   health_format_node_names(input, volume->replicas & ~known, names),
			   volume->name, input->nodes[best].name);
	return true;
}

/*
 * Reports that the comparison of WAL positions forbids a promotion (U29, U30), and names the most
 * advanced replica. Returns false, and reports nothing, if the list of up-to-date replicas may
 * itself be stale, or if none of them has reported a WAL position.
 */
static bool report_refused_promotion(const struct health_input *input,
				     const struct health_volume *volume,
				     struct health_report *report)
{
	unsigned int node;
	node_mask missing = volume->desired.up_to_date & volume->replicas &
			    ~find_final_positions(volume, &node);
	struct log_position best = volume->on[node].database.position,
			    needed = volume->desired.acknowledged;
	char names[HEALTH_NAMES_SIZE] = "";

	if (volume->maybe_stale || missing == (volume->desired.up_to_date & volume->replicas))
		return false;
	if (missing)
		(void)health_format_node_names(input, missing, names);
	health_add_blocker(
		report, PROBLEM_DATA_UNAVAILABLE, volume->name,
		"database %s is not promoted: its most advanced replica, on %s, %s "
		"acknowledged commits\n"
		"%s%s, or accept the loss: holdfast postgres promote %s %s --accept-data-loss",
		volume->name, input->nodes[node].name,
		log_position_before(best, needed) ? "lacks" : "may lack",
		missing ? "Start or repair " : "Restore the missing WAL", names, volume->name,
		input->nodes[node].name);
	return true;
}

/*
 * Reports a node in `newest` whose daemon runs, but which is rejoining or has no lease. Advice to
 * accept a loss of data would be wrong then. Returns false if there is no such node.
 */
static bool report_returning_node(const struct health_input *input,
				  const struct health_volume *volume, node_mask newest,
				  struct health_report *report)
{
	unsigned int n;

	node_mask_for_each (n, newest) {
		const struct health_node *node = &input->nodes[n];

		if (!node->member && node->state != PEER_REACHABLE &&
		    node->state != PEER_QUARANTINED)
			continue;
		health_add(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "%s %s waits for %s, which %s the newest data but cannot run groups at "
			   "present",
			   health_volume_type_name(volume), volume->name, node->name,
			   volume->maybe_stale ? "may have" : "has");
		return true;
	}
	return false;
}

static void report_no_usable_replica(const struct health_input *input,
				     const struct health_volume *volume,
				     struct health_report *report)
{
	node_mask newest = volume->desired.up_to_date & volume->replicas, available = 0;
	unsigned int n;
	uint8_t other;

	node_mask_for_each (n, volume->replicas)
		if (can_node_host_groups(input, (uint8_t)n))
			available |= node_bit(n);
	if (!newest || volume->maybe_stale)
		newest = volume->replicas & ~available;
	if (!newest && volume->maybe_stale) {
		if (report_positions_to_choose_from(input, volume, report))
			return;
		health_add(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "%s %s: it is unknown which replica is the newest. The group will "
			   "start once the replicas %s\nTo choose a replica now: holdfast %s "
			   "promote %s NODE --accept-data-loss",
			   health_volume_type_name(volume), volume->name,
			   volume->database ? "are found to be identical"
					    : "have been compared automatically",
			   get_cli_command_name(volume), volume->name);
		return;
	}
	other = available & ~newest ? (uint8_t)node_mask_first(available & ~newest) : NODE_NONE;
	/* A member that cannot run groups yet is probably starting. */
	node_mask_for_each (n, newest)
		if (!volume->database && input->nodes[n].member &&
		    volume->on[n].replica_state <= REPLICA_NONE)
			available |= node_bit(n);
	if (newest & available)
		report_unusable_newest_data(
			input, volume, (uint8_t)node_mask_first(newest & available), other, report);
	else if (newest && available && !report_returning_node(input, volume, newest, report))
		report_stale_replica(input, volume, newest, other, report);
}

/*
 * Reports the replicas whose stamps are behind, and the way to continue (U18). Returns false if
 * there are none.
 */
static bool report_rolled_back_replicas(const struct health_input *input,
					const struct health_volume *volume,
					const struct health_group *g, struct health_report *report)
{
	node_mask behind = get_replicas_in_state(volume, REPLICA_ROLLED_BACK),
		  others = volume->replicas & ~behind;
	char names[HEALTH_NAMES_SIZE], other[HEALTH_NAMES_SIZE];
	bool in_use = g && node_mask_has(behind, g->current);
	const char *problem;

	if (!behind)
		return false;
	(void)health_format_node_names(input, behind, names);
	(void)health_format_node_names(input, others, other);
	problem = volume->problem[node_mask_first(behind)];
	if (problem)
		health_add(report, PROBLEM_REPLICA_UNUSABLE, volume->name,
			   "volume %s: cannot check or repair the replica on %s: %s", volume->name,
			   input->nodes[node_mask_first(behind)].name, problem);
	if (in_use)
		health_add(report, PROBLEM_REPLICAS_DIVERGED, volume->name,
			   "volume %s is in use on %s, whose disk was rolled back and may lack "
			   "acknowledged writes\nStop group %s, then choose a replica: holdfast "
			   "volume heal %s --keep NODE",
			   volume->name, input->nodes[g->current].name, g->name, volume->name);
	else if ((volume->up_to_date & others) && volume->desired.request.number)
		health_add(report, PROBLEM_REPLICAS_DIVERGED, volume->name,
			   "volume %s: the replica on %s differs from the replica that an "
			   "administrator chose after a disk rollback\n"
			   "To overwrite it: holdfast volume heal %s --keep %s",
			   volume->name, names, volume->name, other);
	else if (volume->up_to_date & others)
		health_add(report, PROBLEM_REPLICAS_DIVERGED, volume->name,
			   "volume %s has only one replica in sync: the disk of %s was rolled "
			   "back. A full resync follows, unless that disk has writes that %s "
			   "lacks\n"
			   "In that case, run: holdfast volume heal %s --keep NODE",
			   volume->name, names, other, volume->name);
	else if ((others & volume->desired.up_to_date) && !(input->quorate && volume->maybe_stale))
		health_add_blocker(
			report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			"volume %s: the disk of %s was rolled back and may lack acknowledged "
			"writes\nStart %s, or, if that is impossible: holdfast volume "
			"promote %s %s --accept-data-loss",
			volume->name, names, other, volume->name, names);
	else
		health_add_blocker(
			report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			"volume %s: the disk of %s was rolled back, and no replica is known "
			"to have all acknowledged writes\n"
			"Choose a replica: holdfast volume promote %s NODE --accept-data-loss",
			volume->name, names, volume->name);
	return true;
}

static void check_site_replication(const struct health_volume *volume, struct health_report *report)
{
	static const char *const reasons[PAIR_STATE_COUNT_] = {
		[PAIR_STATE_PAUSED] = "replication is paused\nTo continue: holdfast volume resume ",
		[PAIR_STATE_CUT] = "the replication link is down",
		[PAIR_STATE_SLOW] = "the link cannot keep up with the writes",
		[PAIR_STATE_TAKEN_OVER] =
			"this site took over the volume, and the other site has not reconnected",
		[PAIR_STATE_BROKEN] = "the volume has a different size at that site",
	};
	char old[DURATION_STRLEN];

	if (volume->pair == PAIR_STATE_SPLIT)
		health_add(report, PROBLEM_REPLICAS_DIVERGED, volume->name,
			   "volume %s has different data at this site and at site %s: both were "
			   "written independently (split brain)\n"
			   "Decide which site has the right data, and replace the other replica: "
			   "holdfast volume heal %s --keep SITE",
			   volume->name, volume->site, volume->name);
	else if (reasons[volume->pair])
		health_add(report, PROBLEM_SITE_OUT_OF_SYNC, volume->name,
			   "volume %s and its replica at another site (%s) are out of sync%s%s: "
			   "%s%s",
			   volume->name, volume->site, volume->pair_old_us ? " for " : "",
			   volume->pair_old_us ? format_time_span(old, volume->pair_old_us) : "",
			   reasons[volume->pair],
			   volume->pair == PAIR_STATE_PAUSED ? volume->name : "");
}

/*
 * Returns whether the group is blocked because a replica cannot be inspected, so that it is unknown
 * which replica has the newest data.
 */
static bool is_replica_check_failing(const struct health_input *input,
				     const struct health_volume *volume, uint8_t blocked)
{
	unsigned int n;

	if (blocked != GROUP_BLOCK_UNCHECKED)
		return false;
	node_mask_for_each (n, volume->replicas)
		if (can_node_host_groups(input, (uint8_t)n) && volume->problem[n])
			return true;
	return false;
}

/* Returns whether the volume has never been used and its replicas do not exist yet. */
static bool is_being_created(const struct health_volume *volume)
{
	unsigned int n;

	node_mask_for_each (n, volume->replicas)
		if (volume->problem[n])
			return false;
	return volume->never_used && !volume->up_to_date && !volume->deleted && !volume->database;
}

bool health_is_new_database(const struct health_volume *volume)
{
	unsigned int n;

	node_mask_for_each (n, volume->replicas)
		if (volume->on[n].replica_state == REPLICA_CONSISTENT)
			return false;
	return volume->database && volume->desired.last_owner == NODE_NONE &&
	       !volume->desired.report_seq && !volume->desired.request.number;
}

bool health_group_awaits_volume(const struct health_input *input, const struct health_group *g)
{
	for (uint8_t i = 0; g->blocked == GROUP_BLOCK_UNCHECKED && i < input->n_volumes; i++)
		if (input->volumes[i].group == g - input->groups &&
		    is_being_created(&input->volumes[i]))
			return true;
	return false;
}

unsigned int health_get_creation_percent(const struct health_volume *volume)
{
	unsigned int n, lowest = 100;

	node_mask_for_each (n, get_replicas_in_state(volume, REPLICA_NONE))
		if (volume->on[n].percent && volume->on[n].percent < lowest)
			lowest = volume->on[n].percent;
	return lowest;
}

static void report_volume_creation(const struct health_input *input,
				   const struct health_volume *volume, struct health_report *report)
{
	char names[HEALTH_NAMES_SIZE], percent[16] = "";
	node_mask away = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		away |= input->nodes[n].member ? 0 : volume->replicas & node_bit(n);
	if (health_get_creation_percent(volume) < 100)
		(void)snprintf(percent, sizeof percent, " (%u %%)",
			       health_get_creation_percent(volume));
	health_add(report, PROBLEM_VOLUME_CREATING, volume->name,
		   "volume %s is being created%s%s%s", volume->name, percent,
		   away ? ", which waits for node " : "",
		   away ? health_format_node_names(input, away, names) : "");
}

/*
 * Reports a database that has no data yet. Returns whether further checks make sense: false if the
 * database has no data, or if its group is stopped, since stopped database servers report no state.
 */
static bool check_database_initialized(const struct health_volume *volume,
				       const struct health_group *g, struct health_report *report)
{
	if (!g || !g->wanted)
		return false;
	if (!health_is_new_database(volume))
		return true;
	health_add_blocker(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "database %s has no data yet\n"
			   "Run on the node that has the initial data: holdfast postgres create %s",
			   volume->name, volume->name);
	return false;
}

/* Explains what an administrator must do if a database could have a primary, but has none. */
static bool report_missing_primary(const struct health_input *input,
				   const struct health_volume *volume, const struct health_group *g,
				   struct health_report *report)
{
	unsigned int n;

	node_mask_for_each (n, volume->replicas)
		if (volume->on[n].database.primary)
			return false;
	if (g->in_maintenance) {
		health_add_blocker(
			report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			"database %s has no primary, and none is promoted in maintenance "
			"mode. A server that is started by hand is read-only\n"
			"To get a primary, end maintenance mode",
			volume->name);
		return true;
	}
	if (!g->blocked || !volume->up_to_date || (volume->up_to_date & ~volume->out_of_service))
		return false;
	n = node_mask_first(volume->up_to_date);
	health_add_blocker(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "database %s has no primary: only a node that is out of service has all "
			   "commits\nTo use it: holdfast %s %s",
			   volume->name,
			   input->nodes[n].standby ? "node unstandby" : "maintenance off --node",
			   input->nodes[n].name);
	return true;
}

void health_check_volume(const struct health_input *input, const struct health_volume *volume,
			 struct health_report *report)
{
	const struct health_group *g =
		volume->group < input->n_groups ? &input->groups[volume->group] : NULL;
	node_mask split = get_replicas_in_state(volume, REPLICA_SPLIT_BRAIN);
	char names[HEALTH_NAMES_SIZE];
	unsigned int n;

	if (volume->deleted)
		return;
	/* A node without quorum fences no peer for a rolled-back replica (U5), and must say why. */
	if (!input->quorate) {
		(void)report_rolled_back_replicas(input, volume, g, report);
		return;
	}
	check_site_replication(volume, report);
	if (volume->restore_snapshot && g && g->wanted)
		health_add(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "volume %s is being rolled back to snapshot %s. Its group starts "
			   "afterwards",
			   volume->name, volume->restore_snapshot);
	if (volume->lacks_standby)
		health_add_blocker(
			report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			"commits in database %s are blocked until a standby is available, "
			"because synchronous_strict is set\n"
			"Start a standby, or turn that setting off",
			volume->name);
	else if (volume->frozen)
		health_add(report, PROBLEM_DATA_UNAVAILABLE, volume->name,
			   "writes to %s %s are blocked: a replica has just been lost, and the "
			   "cluster has not yet agreed to continue without it",
			   health_volume_type_name(volume), volume->name);
	/* DRBD may see a split brain too, but `volume heal` cannot keep a rolled-back replica. */
	if (report_rolled_back_replicas(input, volume, g, report))
		return;
	if (split) {
		health_add(report, PROBLEM_REPLICAS_DIVERGED, volume->name,
			   "the replicas of volume %s differ, according to %s: each was written "
			   "independently (split brain)\nDecide which node has the right data, "
			   "and replace the other replica: holdfast volume heal %s --keep NODE",
			   volume->name, health_format_node_names(input, split, names),
			   volume->name);
		return;
	}
	if (volume->difference)
		health_add(
			report, PROBLEM_REPLICAS_DIVERGED, volume->name,
			"volume %s: %s\nFind out which disk is damaged, and keep the other one: "
			"holdfast volume heal %s --keep NODE. If you have replaced that disk, run: "
			"holdfast volume verify",
			volume->name, volume->difference, volume->name);
	if (volume->database && (!check_database_initialized(volume, g, report) ||
				 report_missing_primary(input, volume, g, report)))
		return;
	if (g && health_group_awaits_volume(input, g)) {
		report_volume_creation(input, volume, report);
		return;
	}
	if (g && !volume->up_to_date &&
	    (g->blocked == GROUP_BLOCK_DATA ||
	     is_replica_check_failing(input, volume, g->blocked))) {
		if (!report_refused_promotion(input, volume, report))
			report_no_usable_replica(input, volume, report);
		return;
	}
	node_mask_for_each (n, volume->replicas)
		check_replica_in_sync(input, volume, (uint8_t)n, report);
}

static void report_database_warnings(const struct health_input *input,
				     const struct health_volume *volume,
				     struct health_report *report)
{
	for (uint8_t i = 0; i < volume->n_warnings; i++) {
		const struct health_node *node = &input->nodes[volume->warning_nodes[i]];

		if (node->member)
			health_add(report, PROBLEM_DATABASE_WARNING, volume->name,
				   "database %s on %s: %s", volume->name, node->name,
				   volume->warnings[i]);
	}
}

void health_check_all_volumes(const struct health_input *input, struct health_report *report)
{
	for (const struct health_node *n = input->nodes; n < input->nodes + input->n_nodes; n++)
		if (n->pool_warning && n->member)
			health_add(
				report, PROBLEM_POOL_FULL, n->name,
				"on %s, %s. If it fills up, the replicas in it will fail\nEnlarge "
				"it with lvextend, or remove snapshots: holdfast volume snapshot "
				"NAME SNAPSHOT --delete",
				n->name, n->pool_warning);
	for (uint8_t i = 0; i < input->n_volumes; i++)
		health_check_volume(input, &input->volumes[i], report);
	for (uint8_t i = 0; i < input->n_volumes; i++)
		report_database_warnings(input, &input->volumes[i], report);
}
