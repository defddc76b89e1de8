/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The manager's methods that can destroy the data of a volume (docs/design/volumes.md). The volume
 * db has replicas on n1 and n2. The cluster's state, the other daemons and the transaction are
 * faked, so the outcome of a request is a refusal, the steps of the nodes, or a new configuration.
 */
#include "agent/manager/config_job.h"
#include "include/config_client.h"
#include "tests/unit/action_log.h"
#include "tests/unit/config_text.h"
#include "tests/unit/fake.h"

#define N1	  0
#define N2	  1
#define N3	  2
#define LONG_AGO  "\"2020-01-01T00:00:00Z\""
#define THIN	  "thin = true;"
#define DELETED	  "deleted = " LONG_AGO ";"
#define PAIR_UUID "8b0f1e1c-6f0e-4d7b-9a52-0a3d6f4b1c2d"
#define ACCEPT	  ", 'accept_data_loss': true"

static struct health_input health;
static struct status_shm shm;
static struct health_volume *const db = &health.volumes[0];
static struct health_group *const group = &health.groups[0];
static struct shm_pair *const pair = &shm.volumes[0].pair;
static struct remote_site_state *const far = &shm.sites[0];

static struct cluster {
	const char *nodes;	  /* of the volume; NULL: n1 and n2 */
	const char *volume_keys;  /* further keys of the volume, or NULL */
	const char *pair_keys;	  /* NULL: the volume is not paired with the site "far" */
	bool used_by_web;	  /* an administrator's group has a resource for the volume */
	bool client_is_gone;	  /* the administrator has interrupted the command */
	const char *failing_step; /* as in "n2 snapshot" */
	json_int_t n2_snapshot_later_us;
	void (*while_queued)(void); /* changes the state while the request waits in a queue */
} cluster;

/* Both replicas are in sync, and the group is stopped. */
static int setup(void **)
{
	cluster = (struct cluster){0};
	memset(&health, 0, sizeof health);
	memset(&shm, 0, sizeof shm);
	health.quorate = true;
	health.n_groups = 1;
	for (int n = N1; n <= N3; n++) {
		(void)sprintf(health.nodes[n].name, "n%d", n + 1);
		health.nodes[n].member = true;
		health.nodes[n].state = PEER_MEMBER;
	}
	db->replicas = db->up_to_date = db->desired.up_to_date = node_bit(N1) | node_bit(N2);
	db->on[N1].replica_state = db->on[N2].replica_state = REPLICA_CONSISTENT;
	group->current = NODE_NONE;
	return 0;
}

static void run_group_on(uint8_t node)
{
	group->wanted = true;
	group->current = node;
	group->state = GROUP_ONLINE;
}

static const char *format_config(void)
{
	const char *web = "groups = ( { name = \"web\"; resources = (\n"
			  "  { type = \"volume\"; name = \"data\"; volume = \"db\"; } ); } );\n";
	const char *pairs = format_text("pairs = ( { name = \"db\"; site = \"far\"; "
					"uuid = \"" PAIR_UUID "\"; term = 4; %s } );\n",
					cluster.pair_keys ?: "");

	return format_text(
		"cluster = { name = \"near\"; };\n"
		"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; },\n"
		"  { name = \"n2\"; links = [ \"10.0.0.2\" ]; },\n"
		"  { name = \"n3\"; links = [ \"10.0.0.3\" ]; } );\n"
		"storage = { volume_group = \"vg0\"; thin_pool = \"pool\"; };\n"
		"site = { address = \"10.0.0.50\"; };\n"
		"%s"
		"managed = { uuid = \"0\"; last_id = 2; };\n"
		"volumes = ( { name = \"db\"; id = 1; size = \"8MiB\"; nodes = [ %s ]; %s } );\n"
		"sites = ( { name = \"far\"; id = 2; uuid = \"1\"; cluster_uuid = \"2\"; } );\n"
		"%s",
		cluster.used_by_web ? web : "", cluster.nodes ?: "\"n1\", \"n2\"",
		cluster.volume_keys ?: "", cluster.pair_keys ? pairs : "");
}

/* ---- the manager's surroundings ---- */

FAKE(void, state_copy_refresh)(struct request_context *)
{
	if (cluster.while_queued)
		cluster.while_queued();
}

FAKE(bool, request_client_disconnected)(const struct request_context *)
{
	return cluster.client_is_gone;
}

FAKE(void, fail_exit)(const char *answer, const char *format, ...)
{
	log_action("refused %s: %s", answer, format);
	_exit(0);
}

FAKE(json_t *, status_list_to_json)(const struct request_context *, size_t, status_entry_fn *)
{
	return json_array();
}

FAKE(int, config_txn_prepare)(struct transaction *t)
{
	log_action("configuration %s", t->text);
	_exit(0);
}

struct varlink_client {
	char node[NAME_SIZE];
	bool step_fails;
};

FAKE(int, varlink_client_connect_host)
(const char *, const char *node, char[VARLINK_HOST_ERROR_SIZE], struct varlink_client **ret)
{
	*ret = calloc(1, sizeof **ret);
	(void)strcpy((*ret)->node, node);
	return 0;
}

FAKE(struct varlink_client *, varlink_client_free)(struct varlink_client *client)
{
	free(client);
	return NULL;
}

FAKE(int, varlink_client_call_more)(struct varlink_client *client, const char *, json_t *parameters)
{
	const char *step = format_text("%s %s", client->node, field_get_string(parameters, "step"));

	log_action("%s%s", step, field_get_bool(parameters, "force") ? " by force" : "");
	client->step_fails = strcmp(step, cluster.failing_step ?: "") == 0;
	return 0;
}

FAKE(int, varlink_client_next_reply)(struct varlink_client *client, uint64_t, json_t **)
{
	return client->step_fails ? -ETIMEDOUT : 1;
}

/* Answers VolumeSnapshots. To StorageCheck, this reply means that the node cannot tell. */
FAKE(int, varlink_client_call)
(struct varlink_client *client, const char *, json_t *, uint64_t, json_t **ret)
{
	json_int_t later_us = strcmp(client->node, "n2") == 0 ? cluster.n2_snapshot_later_us : 0;

	*ret = json_pack("{s:[{s:i, s:s, s:I}]}", "snapshots", "id", 1, "name", "monday",
			 "created_wall_us", 1 + later_us);
	return 0;
}

/* ---- requests ---- */

/* Runs a request on the node `health.self`, and returns its actions. */
static const char *request(manager_handler_fn *handle, const char *fields)
{
	const char *text = format_config();
	struct config *config = load_valid_config(text);
	json_auto_t *parameters = parse_json(format_text("{'volume': 'db'%s}", fields));
	struct request_context req = {.id = 1,
				      .parameters = parameters,
				      .config = config,
				      .config_text = text,
				      .shm = &shm,
				      .health = &health,
				      .self = health.self,
				      .now = {3600 * USEC_PER_SEC}};
	pid_t pid;

	clear_actions();
	pid = must_fork();
	if (pid == 0) {
		(void)handle(&req);
		_exit(0);
	}
	(void)config_free(config);
	assert_int_equal(wait_exit_code(pid), 0);
	return actions;
}

/* Asserts that a request is refused before any other action. */
#define assert_refused(outcome, answer) \
	assert_has(format_text("first %s", outcome), "first refused " answer ":")

/* The part of the periodic cycle that continues a move or a deletion. */
static json_t *continue_volume_job(struct request_context *req)
{
	config_edit_fn *edit = volume_move_next_edit(req, 0) ?: volume_deleted_next_edit(req, 0);
	struct config_job job = {.id = 1, .value = req->config->volumes[0].moved_s};

	if (edit)
		config_job_apply(req, &job, edit);
	return NULL;
}

/* ---- deleting and resizing ---- */

TEST(volume_does_not_change_without_quorum, setup)
{
	health.quorate = false;
	assert_refused(request(handle_volume_delete, ""), "no-quorum");
}

TEST(deleted_volume_keeps_its_data_unless_it_is_purged, setup)
{
	assert_has(request(handle_volume_delete, ", 'purge': false"), "deleted = ");
	assert_lacks(actions, "purged = ");
	assert_has(request(handle_volume_delete, ", 'purge': true"), "purged = ");
	cluster.volume_keys = DELETED;
	assert_refused(request(handle_volume_delete, ", 'forget': true"), "in-use");
	assert_refused(request(handle_volume_create, ", 'name': 'db', 'bytes': 1"), "exists");
	cluster.volume_keys = DELETED "purged = " LONG_AGO ";";
	assert_refused(request(handle_volume_restore, ""), "offline");
}

TEST(volume_that_is_used_or_paired_is_not_deleted, setup)
{
	cluster.used_by_web = true;
	assert_refused(request(handle_volume_delete, ", 'purge': true"), "in-use");
	cluster = (struct cluster){.pair_keys = "source = true;"};
	assert_refused(request(handle_volume_delete, ", 'purge': true"), "paired");
}

/* A wall clock that has jumped must not end the retention, and neither may the uptime alone. */
TEST(retention_must_have_expired_by_both_clocks, setup)
{
	cluster.volume_keys = DELETED;
	shm.volumes[0].deleted_us = 7 * 3600 * USEC_PER_SEC;
	assert_string_equal(request(continue_volume_job, ""), "");
	shm.volumes[0].deleted_us = 9 * 3600 * USEC_PER_SEC;
	assert_has(request(continue_volume_job, ""), "purged = ");
	cluster.volume_keys = "deleted = \"2099-01-01T00:00:00Z\";";
	assert_string_equal(request(continue_volume_job, ""), "");
}

static json_t *undo_failed_creation(struct request_context *req)
{
	const struct job job = {.kind = JOB_VOLUME_CREATE, .id = 1};
	config_edit_fn *undo = volume_job_progress(req, &job).undo;

	if (undo)
		config_job_apply(req, &(struct config_job){.id = 1}, undo);
	return NULL;
}

TEST(failed_creation_deletes_only_a_volume_that_was_never_used, setup)
{
	db->on[N2].replica_state = REPLICA_NONE;
	db->problem[N2] = "no space";
	assert_string_equal(request(undo_failed_creation, ""), "");
	db->never_used = true;
	assert_has(request(undo_failed_creation, ""), "deleted = ");
}

TEST(volume_does_not_shrink, setup)
{
	assert_refused(request(handle_volume_modify, ", 'bytes': 4194304"), "too-small");
}

/* ---- snapshots (U14) ---- */

#define MONDAY ", 'snapshot': 'monday'"

TEST(snapshot_is_taken_of_current_replicas_while_writes_are_suspended, setup)
{
	cluster.volume_keys = THIN;
	run_group_on(N2);
	assert_string_equal(request(handle_volume_snapshot, ""),
			    "n2 hold\nn1 snapshot\nn2 snapshot\nn2 go-on\n");
	db->up_to_date = db->desired.up_to_date = node_bit(N2);
	assert_string_equal(request(handle_volume_snapshot, ""),
			    "n2 hold\nn2 snapshot\nn2 go-on\n");
}

TEST(failed_snapshot_resumes_writes_and_is_removed, setup)
{
	cluster = (struct cluster){.volume_keys = THIN, .failing_step = "n1 snapshot"};
	run_group_on(N2);
	assert_has(request(handle_volume_snapshot, ""),
		   "n2 go-on\nn1 remove\nn2 remove\nrefused failed");
}

TEST(rollback_first_saves_the_current_data_on_each_replica, setup)
{
	cluster.volume_keys = THIN;
	assert_has(request(handle_volume_restore, MONDAY),
		   "n1 check\nn2 check\nn1 snapshot\nn2 snapshot\nconfiguration");
	assert_has(actions, "rollback_snapshot = \"monday\"");
	cluster.failing_step = "n2 snapshot";
	assert_lacks(request(handle_volume_restore, MONDAY), "configuration");
}

/* U14b */
TEST(rollback_needs_the_same_snapshot_on_both_replicas, setup)
{
	cluster = (struct cluster){.volume_keys = THIN,
				   .n2_snapshot_later_us = 2 * VOLUME_SNAPSHOT_APART_US};
	assert_has(request(handle_volume_restore, MONDAY), "n2 check\nrefused failed");
}

static void start_group_on_n2(void)
{
	run_group_on(N2);
}

TEST(volume_that_is_used_or_paired_is_not_rolled_back, setup)
{
	cluster = (struct cluster){.volume_keys = THIN, .pair_keys = "source = true;"};
	assert_refused(request(handle_volume_restore, MONDAY), "paired");
	cluster = (struct cluster){.volume_keys = THIN, .while_queued = start_group_on_n2};
	assert_refused(request(handle_volume_restore, MONDAY), "group-running");
	cluster.while_queued = NULL;
	group->wanted = true; /* The group is about to start. */
	assert_refused(request(handle_volume_restore, MONDAY), "group-running");
	group->wanted = false;
	group->current = N1; /* The group is still stopping. */
	assert_refused(request(handle_volume_restore, MONDAY), "group-running");
}

TEST(snapshot_of_a_pending_rollback_is_not_deleted, setup)
{
	cluster.volume_keys = THIN "rollback_snapshot = \"monday\";";
	assert_refused(request(handle_volume_snapshot, ", 'name': 'monday', 'delete': true"),
		       "in-use");
}

/* ---- split brain between the nodes (U13) ---- */

#define KEEP_N1 ", 'keep': 'n1'"

static int setup_split_brain(void **)
{
	(void)setup(NULL);
	cluster.volume_keys = THIN;
	db->on[N1].replica_state = db->on[N2].replica_state = REPLICA_SPLIT_BRAIN;
	return 0;
}

TEST(heal_discards_only_the_other_replica, setup_split_brain)
{
	assert_string_equal(request(handle_volume_heal, KEEP_N1), "n2 discard\nn1 keep\n");
	assert_string_equal(request(handle_volume_heal, ", 'keep': 'n2'"), "n1 discard\nn2 keep\n");
	assert_refused(request(handle_volume_heal, ", 'keep': 'n3'"), "bad-target");
}

TEST(heal_without_a_snapshot_needs_consent, setup_split_brain)
{
	cluster.volume_keys = NULL;
	assert_refused(request(handle_volume_heal, KEEP_N1), "data-loss");
	assert_string_equal(request(handle_volume_heal, KEEP_N1 ACCEPT),
			    "n2 discard by force\nn1 keep\n");
}

TEST(heal_does_not_keep_an_outdated_replica, setup_split_brain)
{
	db->desired.up_to_date = node_bit(N2);
	assert_refused(request(handle_volume_heal, KEEP_N1 ACCEPT), "in-use");
	db->desired.up_to_date = db->replicas;
	db->on[N1].replica_state = REPLICA_ROLLED_BACK;
	assert_refused(request(handle_volume_heal, KEEP_N1 ACCEPT), "data-loss");
}

TEST(heal_overwrites_neither_a_sound_replica_nor_one_in_use, setup)
{
	cluster.volume_keys = THIN;
	assert_refused(request(handle_volume_heal, KEEP_N1), "nothing-to-do");
	db->difference = "one block";
	assert_has(request(handle_volume_heal, KEEP_N1), "n2 overwrite\n");
	cluster.while_queued = start_group_on_n2;
	assert_refused(request(handle_volume_heal, KEEP_N1), "in-use");
}

/* ---- moving the replica of n2 to n3 (U17) ---- */

#define MOVING	 "from = \"n2\"; to = \"n3\"; moved = " LONG_AGO ";"
#define N2_TO_N3 ", 'from': 'n2', 'to': 'n3'"

TEST(move_needs_a_remaining_replica_that_is_in_sync_and_in_use, setup)
{
	run_group_on(N2);
	assert_refused(request(handle_volume_move, N2_TO_N3), "in-use");
	run_group_on(N1);
	assert_has(request(handle_volume_move, N2_TO_N3), "to = \"n3\"");
	db->up_to_date = node_bit(N2);
	assert_refused(request(handle_volume_move, N2_TO_N3), "data-loss");
}

TEST(old_replica_is_not_replaced_while_it_alone_is_in_sync, setup)
{
	cluster.volume_keys = MOVING;
	health.self = N3;
	shm.volumes[0].report.replica_state = REPLICA_PARTIAL;
	shm.volumes[0].report.bytes = 8 << 20;
	run_group_on(N1);
	assert_has(request(continue_volume_job, ""), "[ \"n1\", \"n3\" ]");
	run_group_on(N2);
	db->up_to_date = node_bit(N2);
	assert_string_equal(request(continue_volume_job, ""), "");
}

static int setup_syncing_move(void **)
{
	(void)setup(NULL);
	cluster = (struct cluster){.nodes = "\"n1\", \"n3\"", .volume_keys = MOVING};
	health.self = N3;
	db->replicas = node_bit(N1) | node_bit(N3);
	return 0;
}

TEST(old_replica_is_removed_only_when_both_others_are_in_sync, setup_syncing_move)
{
	db->up_to_date = node_bit(N1);
	assert_string_equal(request(continue_volume_job, ""), "");
	health.self = N2;
	assert_string_equal(request(continue_volume_job, ""), "");
	health.self = N3;
	db->up_to_date = db->replicas;
	assert_has(request(continue_volume_job, ""), "from = \"n2\"");
	assert_lacks(actions, "to = ");
}

TEST(move_is_not_reversed_while_the_new_replica_has_the_data, setup_syncing_move)
{
	db->up_to_date = node_bit(N3);
	run_group_on(N3);
	assert_refused(request(handle_volume_move, ", 'from': 'n3', 'to': 'n2'"), "data-loss");
}

/* ---- the other site (Y3 to Y9) ---- */

static void connect_far_site(void)
{
	far->at = (ha_time){3600 * USEC_PER_SEC};
	far->n_pairs = 1;
	(void)strcpy(far->pairs[0].uuid, PAIR_UUID);
	(void)strcpy(far->pairs[0].name, "db");
}

static const char *join_pair(const char *fields)
{
	const struct pair_key key = {"10.1.0.50", 1, "db", PAIR_UUID};

	connect_far_site();
	far->pairs[0].waiting = true;
	pair_hash_offered_uuid(PAIR_UUID, far->pairs[0].uuid);
	return request(
		handle_pair_complete,
		format_text(", 'key': '%s'%s", keep_until_exit(pair_key_format(&key)), fields));
}

#define OVERWRITE ", 'overwrite': true"

TEST(pairing_overwrites_a_volume_only_with_consent, setup)
{
	assert_refused(join_pair(""), "data-loss");
	assert_has(join_pair(OVERWRITE), "target = true");
	cluster.client_is_gone = true;
	assert_refused(join_pair(OVERWRITE), "failed");
}

TEST(pairing_does_not_overwrite_a_volume_in_use, setup)
{
	cluster.used_by_web = true;
	run_group_on(N1);
	assert_refused(join_pair(OVERWRITE), "in-use");
}

/* This site is the target, and has lost the connection to the source. */
static int setup_target(void **)
{
	(void)setup(NULL);
	cluster = (struct cluster){.volume_keys = "target = true;", .pair_keys = ""};
	*pair = (struct shm_pair){.state = PAIR_STATE_CUT, .consistent = true, .newest_term = 7};
	return 0;
}

TEST(forced_takeover_needs_consent_and_a_consistent_replica, setup_target)
{
	assert_refused(request(handle_pair_switch, ""), "data-loss");
	assert_has(request(handle_pair_switch, ACCEPT), "source = true");
	pair->consistent = false;
	assert_refused(request(handle_pair_switch, ACCEPT), "data-loss");
}

TEST(forced_takeover_has_the_newest_term_and_spares_the_data_of_the_other_site, setup_target)
{
	assert_has(request(handle_pair_switch, ACCEPT), "term = 8");
	assert_lacks(actions, "overwrite = true");
}

TEST(volume_that_the_other_site_serves_is_not_taken_over, setup_target)
{
	connect_far_site();
	far->pairs[0].serves = true;
	assert_refused(request(handle_pair_switch, ACCEPT), "in-use");
}

TEST(automatic_takeover_checks_its_conditions_again, setup_target)
{
	assert_has(request(handle_pair_auto_takeover, ""), "source = true");
	pair->consistent = false;
	assert_refused(request(handle_pair_auto_takeover, ""), "data-loss");
	pair->consistent = true;
	cluster.while_queued = connect_far_site;
	assert_refused(request(handle_pair_auto_takeover, ""), "in-use");
}

TEST(target_is_used_only_through_a_switch_or_after_unpairing, setup_target)
{
	assert_refused(request(handle_volume_modify, ", 'target': false"), "paired");
	assert_refused(request(handle_site_remove, ", 'site': 'far'"), "paired");
}

TEST(heal_between_sites_discards_only_the_data_of_the_other_choice, setup_target)
{
	assert_refused(request(handle_volume_heal, ", 'keep': 'near'" ACCEPT), "nothing-to-do");
	pair->state = PAIR_STATE_SPLIT;
	assert_refused(request(handle_pair_switch, ACCEPT), "busy");
	assert_has(request(handle_volume_heal, ", 'keep': 'near'"), "overwrite = true");
	assert_lacks(actions, "discard_local");
	assert_refused(request(handle_volume_heal, ", 'keep': 'far'"), "data-loss");
	assert_has(request(handle_volume_heal, ", 'keep': 'far'" ACCEPT), "discard_local = true");
	assert_lacks(actions, "overwrite = true");
}
